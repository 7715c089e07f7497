package schemachange

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// liftTimeout limits the time for releasing schema locks on other nodes. A node that does not answer releases its lock itself
// later.
const liftTimeout = 10 * time.Second

// mutableTable returns a copy of a table for modification. It first acquires a schema lock, like PostgreSQL's ACCESS EXCLUSIVE
// lock: all other transactions that use the table have ended, and new ones wait until this transaction ends.
//
// Later reads of this transaction see everything that the others have committed. If that is impossible, the error is a
// *kv.RetryError.
func (x *statement) mutableTable(id catalog.ID) (*catalog.Table, error) {
	if x.unlocked {
		return x.lockTable(id)
	}
	for {
		if err := x.schemaLock(id); err != nil {
			return nil, err
		}
		t, err := x.lockTable(id)
		if err != nil {
			return nil, err
		}
		if x.coll.Original(id) == nil || x.changed(id) {
			return t, nil // created or changed by this transaction
		}
		cur, _ := x.e.cfg.Source.Snapshot().ByID(id).(*catalog.Table)
		if cur != nil && cur.Version == t.Version && x.coll.SchemaLocked(cur) {
			return t, nil
		}
		// A new version of the table was published after schemaLock returned. Lock that version.
	}
}

// lockTable returns a copy of a table for modification and locks its descriptor. This excludes other schema changes on all nodes,
// but not transactions that use the table. It is sufficient for changes that affect neither the layout of rows nor writes.
func (x *statement) lockTable(id catalog.ID) (*catalog.Table, error) {
	d, err := x.coll.Mutable(x.ctx, id)
	if err != nil {
		return nil, err
	}
	t, ok := d.(*catalog.Table)
	if !ok {
		return nil, errNoTable(id)
	}
	return t, nil
}

// changed reports whether the transaction has already changed a descriptor.
func (x *statement) changed(id catalog.ID) bool {
	d := x.coll.ByID(id)
	return d != nil && d != x.e.cfg.Source.Snapshot().ByID(id)
}

// schemaLock acquires a schema lock on the committed version of a table, on all nodes, and waits until no other transaction uses
// the table. It locks the descriptor first, so that only one schema change in the cluster does this at a time.
func (x *statement) schemaLock(id catalog.ID) error {
	src := x.e.cfg.Source
	if _, err := x.lockTable(id); err != nil {
		return err
	}
	wait := x.schemaLockWait
	if wait == 0 {
		wait = x.coll.LockTimeout
	}
	ctx := x.ctx
	if wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(x.ctx, wait, errSchemaLockTimeout)
		defer cancel()
	}
	for {
		t, _ := src.Snapshot().ByID(id).(*catalog.Table)
		if t == nil || x.coll.SchemaLocked(t) {
			return nil // new in this transaction, or already locked by it
		}
		if !t.SchemaLockFor(x.holder()) {
			// Another transaction still holds the schema lock but no longer the lock on the descriptor. So it has ended, and is
			// about to release the schema lock.
			if err := src.AwaitUsable(ctx, t); err != nil {
				return schemaLockError(err, t, wait)
			}
			continue
		}
		err := x.awaitOthers(ctx, t)
		if err == nil {
			err = catalog.AwaitPrepared(ctx, x.e.cfg.DB, id, catalog.UseDefinition, 0)
		}
		if err != nil {
			t.SchemaUnlock()
			src.SchemaLockEnded()
			if ctx.Err() != nil && x.ctx.Err() == nil && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
				err = context.Cause(ctx) // the timeout instead of the error that it caused
			}
			return schemaLockError(err, t, wait)
		}
		x.coll.SetSchemaLocked(t)
		return x.catchUp(x.e.cfg.DB.Now())
	}
}

// awaitOthers waits until no other transaction on any node uses a table. This node has already locked the table.
func (x *statement) awaitOthers(ctx context.Context, t *catalog.Table) error {
	peers := x.e.cfg.Peers
	drained := func(ctx context.Context) error { return t.AwaitDrained(ctx, x.coll) }
	if peers == nil {
		return x.coll.AwaitOthers(ctx, t, catalog.UseDefinition, drained)
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return x.coll.AwaitOthers(groupCtx, t, catalog.UseDefinition, drained) })
	var lift func(context.Context)
	group.Go(func() (err error) {
		holder := x.holder()
		lift, err = peers.SchemaLock(groupCtx, SchemaLockRequest{Table: t.ID, Holder: &holder})
		return err
	})
	err := group.Wait()
	if lift != nil {
		x.e.noteLift(x.coll, lift)
	}
	if err != nil && x.ctx.Err() != nil {
		return context.Cause(x.ctx)
	}
	return err
}

// holder returns the statement's transaction, as other transactions identify it.
func (x *statement) holder() kv.TxnMeta {
	if t, ok := x.coll.Txn().(interface{ Meta() *kv.TxnMeta }); ok {
		return *t.Meta()
	}
	return kv.TxnMeta{}
}

// noteLift stores a function that releases schema locks on other nodes, until the transaction ends.
func (e *Executor) noteLift(coll *catalog.Collection, lift func(context.Context)) {
	e.liftsMu.Lock()
	defer e.liftsMu.Unlock()
	if e.lifts[coll] == nil {
		// After a commit, AfterCommit runs the functions. After a rollback, they run in the background.
		coll.AtRelease(func() {
			if lifts := e.takeLifts(coll); len(lifts) > 0 && e.ctx.Err() == nil && !coll.HandedOver() {
				e.wg.Go(func() { runLifts(e.ctx, lifts) })
			}
		})
	}
	e.lifts[coll] = append(e.lifts[coll], lift)
}

func (e *Executor) takeLifts(coll *catalog.Collection) []func(context.Context) {
	e.liftsMu.Lock()
	defer e.liftsMu.Unlock()
	lifts := e.lifts[coll]
	delete(e.lifts, coll)
	return lifts
}

// runLifts calls the functions that release schema locks on other nodes.
func runLifts(ctx context.Context, lifts []func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, liftTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, lift := range lifts {
		wg.Go(func() { lift(ctx) })
	}
	wg.Wait()
}

var errSchemaLockTimeout = errors.New("schemachange: table is in use by other transactions")

func schemaLockError(err error, t *catalog.Table, wait time.Duration) error {
	if errors.Is(err, errSchemaLockTimeout) {
		return sqlstate.New(sqlstate.LockNotAvailable, "canceling statement due to lock timeout").
			WithDetail("Other transactions kept using relation %q for %s.", t.Name, wait)
	}
	return err
}

// catchUp moves the transaction's snapshot to now. Scans then see all rows that were committed before the schema lock was
// acquired. At REPEATABLE READ, a transaction may have to keep its snapshot. catchUp then does nothing, because schema changes
// read the newest rows anyway (txn.Txn.Newest).
func (x *statement) catchUp(now hlc.Timestamp) error {
	txn := x.coll.Txn()
	if t, ok := txn.(snapshotKeeper); ok && t.KeepsSnapshot() || txn.ReadTimestamp() >= now {
		return nil
	}
	if t, ok := txn.(interface{ Advance(context.Context) error }); ok {
		if err := t.Advance(x.ctx); err != nil {
			return err
		}
	}
	if txn.ReadTimestamp() < now {
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: now}
	}
	return nil
}
