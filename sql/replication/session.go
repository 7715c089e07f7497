package replication

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Host is the SQL session that uses slots.
type Host interface {
	// Present returns a timestamp that is not in the future, and not before any commit in the cluster that has already ended.
	Present() (hlc.Timestamp, error)
	// BindFilter binds the row filter of a publication.
	BindFilter(coll *catalog.Collection, t *catalog.Table, stored string) (expr.Expr, error)
	// EvalContext evaluates filters. Its settings determine the text of values.
	EvalContext() *expr.EvalContext
	// Reserve accounts for memory until release is called.
	Reserve(bytes int64) (release func(), err error)
	// LockTimeout returns the setting lock_timeout.
	LockTimeout() time.Duration
}

// Config configures a Session.
type Config struct {
	Host     Host
	Slots    *slot.Store
	Journals *Journals
	Catalog  catalog.Source
	Database catalog.ID
	// PID identifies the session in the slots that it holds.
	PID uint32
}

// Session uses slots for one SQL session. The caller checks privileges. Only Status is safe for concurrent use.
type Session struct {
	cfg Config
	// temporary has the leases of the session's temporary slots, by name.
	temporary map[string]*slot.Lease
	// sender is set during START_REPLICATION.
	sender atomic.Pointer[sender]
}

// NewSession returns a Session. The caller must close it.
func NewSession(cfg Config) *Session { return &Session{cfg: cfg} }

// Close removes the temporary slots.
func (s *Session) Close(ctx context.Context) {
	for _, l := range s.temporary {
		_ = l.Release(ctx) // if this fails, the slot is removed after the end of its lease
	}
	s.temporary = nil
}

// Create creates a slot, and returns its position. It ignores c.Snapshot.
func (s *Session) Create(ctx context.Context, c *CreateSlot) (slot.LSN, error) {
	if err := slot.CheckName(c.Name); err != nil {
		return 0, err
	}
	if _, err := pluginNamed(c.Plugin); err != nil {
		return 0, err
	}
	if c.TwoPhase {
		return 0, errTwoPhase()
	}
	// The slot is temporary until it has its position. So it disappears if this node dies before then.
	st := s.cfg.Slots
	l, err := st.Create(ctx, slot.Slot{Name: c.Name, Plugin: c.Plugin, Database: s.cfg.Database, Temporary: true}, slot.After(st.DB.Now()), s.cfg.PID)
	if err != nil {
		return 0, err
	}
	at, err := s.start(ctx, l)
	if err == nil && !c.Temporary {
		err = l.Persist(ctx)
	}
	if err != nil || !c.Temporary {
		// Ignore a failed release. A persistent slot exists nevertheless, and its lease expires by itself.
		_ = l.Release(ctx)
		return at, err
	}
	if old := s.temporary[c.Name]; old != nil {
		_ = old.Release(ctx) // fails, because the slot was gone
	} else if s.temporary == nil {
		s.temporary = map[string]*slot.Lease{}
	}
	s.temporary[c.Name] = l
	return at, nil
}

// start gives a new slot its position.
func (s *Session) start(ctx context.Context, l *slot.Lease) (slot.LSN, error) {
	if err := s.useJournal(ctx, l, s.cfg.Host.LockTimeout()); err != nil {
		return 0, err
	}
	now, err := s.cfg.Host.Present()
	if err != nil {
		return 0, err
	}
	at := slot.After(now)
	if err := s.closeHistory(ctx, l, at); err != nil {
		return 0, err
	}
	l.Advance(slot.Progress{Confirmed: at})
	return at, l.Save(ctx)
}

var errLockTimeout = sqlstate.New(sqlstate.LockNotAvailable, "canceling statement due to lock timeout")

// useJournal lets a slot read the journal from now on. It waits for the transactions that have left out changes. timeout limits this
// wait, unless it is 0.
func (s *Session) useJournal(ctx context.Context, l *slot.Lease, timeout time.Duration) error {
	wait := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		wait, cancel = context.WithTimeoutCause(ctx, timeout, errLockTimeout)
		defer cancel()
	}
	if err := s.cfg.Journals.follow(wait, l.Slot()); err != nil {
		return cmp.Or(context.Cause(wait), err)
	}
	now, err := s.cfg.Host.Present()
	if err != nil {
		return err
	}
	return l.UseJournal(ctx, now)
}

// closeHistory ensures that no further transaction that a slot would send commits before a position. It reads the history at one
// timestamp, which pushes the writers to later timestamps.
func (s *Session) closeHistory(ctx context.Context, l *slot.Lease, at slot.LSN) error {
	cfg := s.streamConfig(l, at-1)
	cfg.Tables = func(*catalog.Collection, *catalog.Table) bool { return true }
	_, err := logical.NewStream(cfg).Read(ctx, at.Snapshot(), logical.Discard)
	return err
}

// windowBytes is the memory of a stream for the changes of one window.
const windowBytes = 8 << 20

// streamConfig returns the configuration of a slot's stream, without its tables.
func (s *Session) streamConfig(l *slot.Lease, from slot.LSN) logical.Config {
	return logical.Config{
		DB: s.cfg.Slots.DB, History: s.cfg.Slots.History, Catalog: s.cfg.Catalog,
		Database: s.cfg.Database, After: from.Snapshot(), Journal: l.Slot().Journal, WindowBytes: windowBytes,
	}
}

// Drop removes a slot of any database.
func (s *Session) Drop(ctx context.Context, c *DropSlot) error {
	defer s.cfg.Journals.slotDropped()
	if l := s.temporary[c.Name]; l != nil {
		delete(s.temporary, c.Name)
		return l.Release(ctx)
	}
	return s.cfg.Slots.Drop(ctx, c.Name, c.Wait)
}

// use calls fn while the session has the lease of a slot, and the memory for a stream.
func (s *Session) use(ctx context.Context, name string, fn func(*slot.Lease) error) (err error) {
	release, err := s.cfg.Host.Reserve(windowBytes)
	if err != nil {
		return err
	}
	defer release()
	l := s.temporary[name]
	if l == nil {
		if l, err = s.cfg.Slots.Acquire(ctx, name, s.cfg.PID); err != nil {
			return err
		}
		// A position that is not stored only causes duplicates, and a lease that is not released expires.
		defer func() { _ = l.Release(ctx) }()
	}
	if l.Slot().Database != s.cfg.Database {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "replication slot \"%s\" was not created in this database", name)
	}
	if err := l.Check(ctx); err != nil {
		return err
	}
	return fn(l)
}

// Advance moves a slot to a position, but not beyond the present. It returns the new position.
func (s *Session) Advance(ctx context.Context, name string, to slot.LSN) (slot.LSN, error) {
	now, err := s.cfg.Host.Present()
	if err != nil {
		return 0, err
	}
	to = min(to, slot.After(now))
	return to, s.use(ctx, name, func(l *slot.Lease) error {
		switch at := l.Slot(); {
		case to < at.Confirmed:
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot advance replication slot to %s, minimum is %s", to, at.Confirmed)
		case to > at.Needed:
			if err := s.closeHistory(ctx, l, to); err != nil {
				return err
			}
		}
		l.Advance(slot.Progress{Confirmed: to})
		return l.Save(ctx)
	})
}

// Read describes a call of pg_logical_slot_get_changes or a similar function.
type Read struct {
	Slot    string
	Options []Option
	// UpTo is the last position. Count ends the call at the first commit after so many messages. 0 means no limit.
	UpTo  slot.LSN
	Count int64
	// Binary permits plug-ins whose messages are not text. Consume moves the slot.
	Binary, Consume bool
}

var errEnough = errors.New("replication: enough messages")

// Read passes the messages from the position of a slot up to the present to sink.
func (s *Session) Read(ctx context.Context, r *Read, sink func(*Message) error) error {
	limit, err := s.cfg.Host.Present()
	if err != nil {
		return err
	}
	if r.UpTo != 0 {
		limit = min(limit, r.UpTo.Snapshot())
	}
	return s.use(ctx, r.Slot, func(l *slot.Lease) error {
		if name := l.Slot().Plugin; plugins[name].binary && !r.Binary {
			return sqlstate.New(sqlstate.FeatureNotSupported, "logical decoding output plugin \"%s\" produces binary output, but the function expects textual data", name).
				WithHint("Use pg_logical_slot_get_binary_changes or pg_logical_slot_peek_binary_changes.")
		}
		c, err := s.newCursor(l, 0, r.Options)
		if err != nil {
			return err
		}
		defer c.decoder.close()
		count := int64(0)
		c.decoder.sink = func(m *Message) error {
			if m.Data != nil {
				if err := sink(m); err != nil {
					return err
				}
				count++
			}
			if m.Kind != MessageCommit || r.Count <= 0 || count < r.Count {
				return nil
			}
			limit = m.Commit
			return errEnough
		}
		for err == nil && c.stream.Resolved() < limit {
			_, err = c.stream.Read(ctx, limit, &c.decoder)
			err = c.explain(ctx, err)
		}
		if err != nil && !errors.Is(err, errEnough) {
			return err
		}
		if !r.Consume {
			return nil
		}
		l.Advance(slot.Progress{Confirmed: slot.After(limit)})
		return l.Save(ctx)
	})
}

// cursor reads from a slot.
type cursor struct {
	lease   *slot.Lease
	stream  *logical.Stream
	decoder decoder
}

// newCursor returns a cursor at the position of the slot, or at from if this is later. The caller sets the sink of its decoder,
// and closes the decoder.
func (s *Session) newCursor(l *slot.Lease, from slot.LSN, options []Option) (*cursor, error) {
	kind, err := pluginNamed(l.Slot().Plugin)
	if err != nil {
		return nil, err
	}
	p, err := kind.start(s.cfg.Host, options)
	if err != nil {
		return nil, err
	}
	cfg := s.streamConfig(l, max(from, l.Slot().Start(p.selection())))
	cfg.Tables, cfg.Journaled = p.selects, p.journaled
	return &cursor{lease: l, stream: logical.NewStream(cfg), decoder: decoder{host: s.cfg.Host, plugin: p}}, nil
}

// position returns the position up to which all windows have been read.
func (c *cursor) position() slot.LSN { return slot.After(c.stream.Resolved()) }

// explain converts an error about garbage-collected history into the error for a lost slot.
func (c *cursor) explain(ctx context.Context, err error) error {
	if _, gone := errors.AsType[*kv.BeforeGCError](err); !gone {
		return err
	}
	s := c.lease.Slot()
	if c.position() >= s.Needed { // otherwise the slot still serves its last selection
		_ = c.lease.Invalidate(ctx) // if this fails, the next consumer gets the same error
	}
	return slot.LostError(s.Name)
}
