package change

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// liftTimeout limits the time for releasing schema locks on other nodes. A node that does not answer releases its lock itself
// later.
const liftTimeout = 10 * time.Second

// MutableTable returns a copy of a table for modification. It first acquires a schema lock, like PostgreSQL's ACCESS EXCLUSIVE
// lock: all other transactions that use the table have ended, and new ones wait until this transaction ends.
//
// Later reads of this transaction see everything that the others have committed. If that is impossible, the error is a
// *kv.RetryError.
func (x *Txn) MutableTable(id catalog.ID) (*catalog.Table, error) {
	if x.mode.NoSchemaLocks {
		return x.LockTable(id)
	}
	for {
		if err := x.SchemaLock(id); err != nil {
			return nil, err
		}
		t, err := x.LockTable(id)
		if err != nil {
			return nil, err
		}
		if x.Catalog.Original(id) == nil || x.Changed(id) {
			return t, nil // created or changed by this transaction
		}
		cur, _ := x.Node.Config.Source.Snapshot().ByID(id).(*catalog.Table)
		if cur != nil && cur.Version == t.Version && x.Catalog.Locks.SchemaLocked(cur) {
			return t, nil
		}
		// A new version of the table was published after SchemaLock returned. Lock that version.
	}
}

// LockTable returns a copy of a table for modification and locks its descriptor. This excludes other schema changes on all nodes,
// but not transactions that use the table. It is sufficient for changes that affect neither the layout of rows nor writes.
func (x *Txn) LockTable(id catalog.ID) (*catalog.Table, error) {
	d, err := x.Catalog.Mutable(x.Ctx, id)
	if err != nil {
		return nil, err
	}
	t, ok := d.(*catalog.Table)
	if !ok {
		return nil, ErrNoTable(id)
	}
	return t, nil
}

// Changed reports whether the transaction has already changed a descriptor.
func (x *Txn) Changed(id catalog.ID) bool {
	d := x.Catalog.ByID(id)
	return d != nil && d != x.Node.Config.Source.Snapshot().ByID(id)
}

// SchemaLock acquires a schema lock on the committed version of a table, on all nodes, and waits until no other transaction uses
// the table. It locks the descriptor first, so that only one schema change in the cluster does this at a time.
func (x *Txn) SchemaLock(id catalog.ID) error {
	src := x.Node.Config.Source
	if _, err := x.LockTable(id); err != nil {
		return err
	}
	wait := cmp.Or(x.mode.LockWait, x.Catalog.Locks.Timeout)
	ctx := x.Ctx
	if wait > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(x.Ctx, wait, errSchemaLockTimeout)
		defer cancel()
	}
	for {
		t, _ := src.Snapshot().ByID(id).(*catalog.Table)
		if t == nil || x.Catalog.Locks.SchemaLocked(t) {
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
			err = catalog.AwaitPrepared(ctx, x.Node.Config.DB, id, catalog.UseDefinition, 0)
		}
		if err != nil {
			t.SchemaUnlock()
			src.SchemaLockEnded()
			if ctx.Err() != nil && x.Ctx.Err() == nil && (errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)) {
				err = context.Cause(ctx) // the timeout instead of the error that it caused
			}
			return schemaLockError(err, t, wait)
		}
		x.Catalog.Locks.SetSchemaLocked(t)
		return x.CatchUp(x.Node.Config.DB.Now())
	}
}

// awaitOthers waits until no other transaction on any node uses a table. This node has already locked the table.
func (x *Txn) awaitOthers(ctx context.Context, t *catalog.Table) error {
	peers := x.Node.Config.Peers
	drained := func(ctx context.Context) error { return t.AwaitDrained(ctx, x.Catalog) }
	if peers == nil {
		return x.Catalog.Locks.AwaitOthers(ctx, t, catalog.UseDefinition, drained)
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return x.Catalog.Locks.AwaitOthers(groupCtx, t, catalog.UseDefinition, drained) })
	var lift func(context.Context)
	group.Go(func() (err error) {
		holder := x.holder()
		lift, err = peers.SchemaLock(groupCtx, SchemaLockRequest{Table: t.ID, Holder: &holder})
		return err
	})
	err := group.Wait()
	if lift != nil {
		x.Node.noteLift(x.Catalog, lift)
	}
	if err != nil && x.Ctx.Err() != nil {
		return context.Cause(x.Ctx)
	}
	return err
}

// holder returns the statement's transaction, as other transactions identify it.
func (x *Txn) holder() kv.TxnMeta {
	if t, ok := x.Catalog.Txn().(interface{ Meta() *kv.TxnMeta }); ok {
		return *t.Meta()
	}
	return kv.TxnMeta{}
}

// noteLift stores a function that releases schema locks on other nodes, until the transaction ends.
func (e *Node) noteLift(coll *catalog.Collection, lift func(context.Context)) {
	e.liftsMu.Lock()
	defer e.liftsMu.Unlock()
	if e.lifts[coll] == nil {
		// After a commit, AfterCommit runs the functions. After a rollback, they run in the background.
		coll.Locks.AtRelease(func() {
			if lifts := e.takeLifts(coll); len(lifts) > 0 && e.Ctx.Err() == nil && !coll.Locks.HandedOver() {
				e.Go(func() { runLifts(e.Ctx, lifts) })
			}
		})
	}
	e.lifts[coll] = append(e.lifts[coll], lift)
}

func (e *Node) takeLifts(coll *catalog.Collection) []func(context.Context) {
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

// CatchUp moves the transaction's snapshot to now. Scans then see all rows that were committed before the schema lock was
// acquired. At REPEATABLE READ, a transaction may have to keep its snapshot. CatchUp then does nothing, because schema changes
// read the newest rows anyway (txn.Txn.Newest).
func (x *Txn) CatchUp(now hlc.Timestamp) error {
	txn := x.Catalog.Txn()
	if t, ok := txn.(snapshotKeeper); ok && t.KeepsSnapshot() || txn.ReadTimestamp() >= now {
		return nil
	}
	if t, ok := txn.(interface{ Advance(context.Context) error }); ok {
		if err := t.Advance(x.Ctx); err != nil {
			return err
		}
	}
	if txn.ReadTimestamp() < now {
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: now}
	}
	return nil
}

// ChangeWritten calls edit to edit the triggers, rules and defaults of a table or view. For a view, edit receives a table
// that stands for it.
func (x *Txn) ChangeWritten(id catalog.ID, edit func(*catalog.Table) error) error {
	return Edit(x, id, func(d catalog.Descriptor) error {
		t := catalog.Written(d)
		err := edit(t)
		if v, ok := d.(*catalog.View); ok {
			v.Triggers, v.Rules = t.Triggers, t.Rules
		}
		return err
	})
}

// WrittenRelation resolves a table or view and checks that the role owns it.
func (x *Txn) WrittenRelation(name ast.ObjectName) (catalog.Relation, error) {
	if name.Schema != "" && name.Schema != "pg_temp" {
		if _, err := x.Catalog.Schema(x.Ctx, name.Schema); err != nil {
			return nil, err
		}
	}
	rel, err := x.Relation(name)
	if err != nil {
		return nil, err
	}
	if catalog.Written(rel) == nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or view", rel.Head().Name)
	}
	return rel, x.RequireOwner(rel)
}

// Renumber gives all indexes of a table new IDs, so that the table is empty.
//
// The IDs come from a counter of the cluster, which skips those with old data. A rollback would reset a counter in the descriptor, but
// it does not remove data that were written outside of the transaction.
func (x *Txn) Renumber(t *catalog.Table) error {
	for ix := range t.AllIndexes {
		id, err := x.NewID()
		if err != nil {
			return err
		}
		ix.ID = uint32(id)
	}
	return nil
}
