package replication

import (
	"context"
	"log/slog"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/replication/slot"
)

// JournalsConfig has what Journals needs of its node.
type JournalsConfig struct {
	Slots   *slot.Store
	Catalog catalog.Source
	Logger  *slog.Logger
	// Transact calls fn in a transaction, and publishes its changes of the catalog.
	Transact func(ctx context.Context, fn func(context.Context, *catalog.Collection) error) error
	// AwaitWriters waits until all nodes have the present catalog, and no open transaction in a database has left out changes because
	// of an earlier one.
	AwaitWriters func(ctx context.Context, database catalog.ID) error
}

// Journals turns the journals of databases on and off, and trims them. Each node has one. It is safe for concurrent use.
type Journals struct {
	cfg JournalsConfig
	// dropped gets a value when a slot has been dropped.
	dropped chan struct{}
}

// NewJournals returns the Journals of a node. The node must call Run.
func NewJournals(cfg JournalsConfig) *Journals {
	return &Journals{cfg: cfg, dropped: make(chan struct{}, 1)}
}

// follow turns on the journal for a slot. When it returns, each transaction that can still commit records the changes that the
// slot needs. The slot must have been stored.
func (j *Journals) follow(ctx context.Context, s slot.Slot) error {
	if err := j.cfg.Catalog.Refresh(ctx); err != nil {
		return err
	}
	needed := plugins[s.Plugin].follows
	if d, ok := j.cfg.Catalog.Snapshot().ByID(s.Database).(*catalog.Database); !ok || d.Followed < needed {
		err := j.edit(ctx, s.Database, func(_ context.Context, _ catalog.Txn, was catalog.Followed) (catalog.Followed, error) {
			return max(was, needed), nil
		})
		if err != nil {
			return err
		}
	}
	if err := j.cfg.AwaitWriters(ctx, s.Database); err != nil {
		return err
	}
	return catalog.AwaitPreparedIn(ctx, j.cfg.Slots.DB, s.Database)
}

// followedChange returns the new value of catalog.Database.Followed. The transaction has locked the descriptor.
type followedChange func(ctx context.Context, txn catalog.Txn, was catalog.Followed) (catalog.Followed, error)

// edit changes which tables of a database are followed.
func (j *Journals) edit(ctx context.Context, database catalog.ID, change followedChange) error {
	return j.cfg.Transact(ctx, func(ctx context.Context, coll *catalog.Collection) error {
		locked, err := coll.Mutable(ctx, database)
		d, ok := locked.(*catalog.Database)
		if !ok || err != nil {
			return err
		}
		was := d.Followed
		if d.Followed, err = change(ctx, coll.Txn(), was); err != nil || d.Followed == was {
			return err
		}
		return coll.PutCopy(ctx, d)
	})
}

// neededBy returns which tables of a database the slots need to follow.
func neededBy(slots []*slot.Slot, database catalog.ID) (needed catalog.Followed) {
	for _, s := range slots {
		if s.Database == database && !s.Lost {
			needed = max(needed, plugins[s.Plugin].follows)
		}
	}
	return needed
}

const (
	// reviewInterval is the time between two rounds of Run.
	reviewInterval = time.Minute
	// unfollowTimeout limits the wait for the descriptor of a database.
	unfollowTimeout = 5 * time.Second
)

// Run trims the journals, and turns off those that no slot needs. It returns when ctx ends. While no database has a journal, it sends
// no requests.
func (j *Journals) Run(ctx context.Context) {
	ticker := time.NewTicker(reviewInterval)
	defer ticker.Stop()
	for empty := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-j.dropped:
		}
		followed := j.followedDatabases()
		if empty && followed == nil {
			continue
		}
		// The next round repeats what fails.
		j.unfollow(ctx, followed)
		var err error
		if empty, err = journal.Trim(ctx, j.cfg.Slots.DB); err != nil && ctx.Err() == nil {
			j.cfg.Logger.Info("the journal of changes could not be trimmed; this node tries again in a minute", "error", err)
		}
		empty = empty && followed == nil
	}
}

func (j *Journals) slotDropped() {
	select {
	case j.dropped <- struct{}{}:
	default:
	}
}

func (j *Journals) followedDatabases() (list []*catalog.Database) {
	for d := range catalog.Referring[*catalog.Database](j.cfg.Catalog.Snapshot(), 0) {
		if d.Followed != catalog.FollowedNone {
			list = append(list, d)
		}
	}
	return list
}

// unfollow turns off the journal for the tables that no slot follows any more.
func (j *Journals) unfollow(ctx context.Context, databases []*catalog.Database) {
	if databases == nil {
		return
	}
	slots, err := j.cfg.Slots.List(ctx)
	if err != nil {
		return
	}
	for _, d := range databases {
		if neededBy(slots, d.ID) >= d.Followed {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, unfollowTimeout)
		_ = j.edit(ctx, d.ID, func(ctx context.Context, txn catalog.Txn, was catalog.Followed) (catalog.Followed, error) {
			// A new slot is either in this list, or is stored after the commit and then sees the change.
			slots, err := slot.LockAll(ctx, txn)
			return min(was, neededBy(slots, d.ID)), err
		})
		cancel()
	}
}
