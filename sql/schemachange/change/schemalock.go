package change

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// MutableTable returns a copy of a table for modification. It first calls SchemaLock, unless the mode has NoSchemaLocks.
func (x *Txn) MutableTable(id catalog.ID) (*catalog.Table, error) {
	if !x.mode.NoSchemaLocks {
		if err := x.SchemaLock(id); err != nil {
			return nil, err
		}
	}
	return x.LockTable(id)
}

// ReferencedTable is like MutableTable for a table that gets an inbound foreign key. It excludes the writers of the table and of its
// partitions.
func (x *Txn) ReferencedTable(id catalog.ID) (*catalog.Table, error) {
	t, err := x.AtLevel(ShareRowExclusiveLock).MutableTable(id)
	if err != nil || !t.Partitioned() || x.mode.NoSchemaLocks {
		return t, err
	}
	for _, p := range t.Partitioning.Partitions {
		if _, err := x.ReferencedTable(p.Table); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// LockTable returns a copy of a table for modification and locks its descriptor. This excludes other schema changes on all nodes,
// but not transactions that use the table. It is sufficient for changes that affect neither the layout of rows nor writes.
func (x *Txn) LockTable(id catalog.ID) (*catalog.Table, error) {
	d, err := x.Attempt.Mutable(x, id)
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
	d, was := x.Catalog.ByID(id), x.Catalog.Original(id)
	return d != nil && (was == nil || d.Head().Version > was.Head().Version)
}

// firstPause is how long the first attempt of a schema change blocks new users of a table while it waits for others.
const firstPause = 50 * time.Millisecond

// SchemaLock locks a relation at the level of the mode, on all nodes. The conflicting transactions have then ended, and
// new ones wait until this transaction ends. Later reads of this transaction see everything that the others have committed. If that
// is impossible, the error is a *kv.RetryError.
//
// SchemaLock blocks nobody while it waits for the present users. Then it blocks new users for a short pause, in which the users
// that have arrived meanwhile can end. If some remain, SchemaLock releases its locks, and starts over with twice the pause. So a
// long transaction causes no queue, and transactions that always overlap cannot starve the change.
//
// referenced are tables that will get an inbound foreign key. SchemaLock gets their locks in the same attempt, so that it holds
// no table while it waits for another.
func (x *Txn) SchemaLock(id catalog.ID, referenced ...catalog.ID) error {
	e, locks := x.Node, &x.Catalog.Locks
	if r := x.Catalog.Running; r != nil {
		r.Tables = append(r.Tables, id)
	}
	var missing []lockRequest
	var granted hlc.Timestamp
	for i, table := range append([]catalog.ID{id}, referenced...) {
		level := cmp.Or(x.mode.Level, AccessExclusiveLock)
		if i > 0 {
			level = ShareRowExclusiveLock
		}
		r, excludes := x.lockRequest(table, level)
		// From this level on, the lock on the descriptor is that of a change.
		held := level >= ShareRowExclusiveLock && locks.Holds(table, r.mode) && x.Catalog.ByID(table) != nil
		if !held && (!excludes || locks.Excludes(table, r.From)) || e.committed(table) == nil {
			if err := x.lockForChange(r); err != nil {
				return err
			}
			if e.committed(table) == nil {
				continue // created by this transaction, so nobody else sees it
			}
		}
		if excludes && !locks.Excludes(table, r.From) {
			missing = append(missing, r)
		} else {
			locks.AddTableLock(catalog.HeldTableLock{Table: table, Mode: r.mode}, e.lift)
			granted = max(granted, locks.LastGranted(table)) // LOCK TABLE does not move the snapshot
		}
	}
	if len(missing) == 0 {
		return x.CatchUp(granted)
	}
	if err := x.excludeAll(missing); err != nil {
		return err
	}
	for _, r := range missing {
		if err := x.Attempt.Recheck(x, r.Table); err != nil {
			return err
		}
	}
	return x.CatchUp(e.Config.DB.Now())
}

// lockRequest returns the request for a schema lock, and whether its level excludes users.
func (x *Txn) lockRequest(id catalog.ID, level Level) (r lockRequest, excludes bool) {
	r.Pause = firstPause
	m := &levels[level]
	r.Table, r.From, r.mode, r.prepared = id, m.from, m.name, m.from
	if m.from == catalog.UseRead {
		r.prepared = catalog.UseDefinition // a prepared transaction may have created a view of the table
		// The writers of a partition rely on the definitions of its ancestors.
		if t := x.Catalog.Table(id); t != nil && t.Partitioned() {
			r.From = catalog.UseDefinition
		}
	}
	return r, m.excludes && !x.Catalog.Temps().IsPrivate(id)
}

// lockForChange locks and reads the descriptor of a request's table.
func (x *Txn) lockForChange(r lockRequest) error {
	defer x.Catalog.Locks.Want(r.Table, r.mode)()
	if d, err := x.Attempt.Mutable(x, r.Table); d == nil || err != nil {
		return cmp.Or(err, ErrNoTable(r.Table))
	}
	return nil
}

// excludeAll repeats attempts until one gets all the locks. It starts no attempt after lockWait has passed.
func (x *Txn) excludeAll(requests []lockRequest) error {
	locks, began := &x.Catalog.Locks, time.Now()
	txn, unlocks := x.Catalog.Txn().(locker)
	for timeout := x.lockWait(); ; {
		mark, seq := locks.MarkUses(), uint32(0)
		if unlocks {
			seq = x.Catalog.Txn().Control().Meta().Seq
		}
		at, err := x.attempt(requests, timeout)
		if !errors.Is(err, catalog.ErrBusy) {
			return err
		}
		locks.RollbackTableLocks(mark)
		if unlocks {
			if err := txn.UnlockSince(x.Ctx, seq); err != nil {
				return err
			}
		}
		// The users of the busy table may have waited for an earlier one, so the next attempt locks it first.
		requests[0], requests[at] = requests[at], requests[0]
		if timeout > 0 {
			if timeout = x.lockWait() - time.Since(began); timeout <= 0 {
				return catalog.LockTimeout(requests[0].Table)
			}
		}
	}
}

// attempt makes one attempt of excludeAll. With an error, it returns the index of the request that has failed.
func (x *Txn) attempt(requests []lockRequest, timeout time.Duration) (at int, err error) {
	e, locks := x.Node, &x.Catalog.Locks
	awaitPresent := func(r *lockRequest) error {
		if r.Pause == 0 {
			return nil
		}
		return e.drain(x.Ctx, e.present(r.Table, r.From), r.prepared, locks.Waiter(x.Ctx), timeout)
	}
	// The descriptor is read only in the last step. A read would make a later attempt fail if another change has come first.
	lockDescriptor := func(r *lockRequest) error {
		if txn, ok := x.Catalog.Txn().(locker); ok {
			return e.lockDescriptor(x.Ctx, r.Table, txn, kv.LockUpdate, false)
		}
		return x.lockForChange(*r)
	}
	exclude := func(r *lockRequest) error {
		if e.committed(r.Table) == nil {
			return ErrNoTable(r.Table)
		}
		began := time.Now()
		r.timeout = timeout
		err := e.exclude(x.Ctx, locks, *r)
		if time.Since(began) >= r.Pause && err != nil { // a cycle of waits ends the pause early
			r.Pause *= 2
		}
		return err
	}
	read := func(r *lockRequest) error {
		if x.Catalog.ByID(r.Table) != nil {
			return nil // the catalog snapshot has had the newest version since lockDescriptor
		}
		return x.lockForChange(*r)
	}
	for _, step := range []func(*lockRequest) error{awaitPresent, lockDescriptor, exclude, read} {
		for i := range requests {
			done := locks.Want(requests[i].Table, requests[i].mode)
			err := step(&requests[i])
			done()
			if err != nil {
				return i, err
			}
		}
	}
	return 0, nil
}

// lockWait returns the limit of a wait for the users of a table, or 0.
func (x *Txn) lockWait() time.Duration {
	mode, session := x.mode.LockWait, x.Catalog.Locks.Timeout
	return min(cmp.Or(mode, session), cmp.Or(session, mode))
}

// AwaitUsers waits for the transactions that use a table now. It blocks nobody.
func (x *Txn) AwaitUsers(id catalog.ID) error {
	if x.Catalog.Temps().IsPrivate(id) {
		return nil
	}
	return x.Node.drain(x.Ctx, x.Node.present(id, catalog.UseRead), catalog.UseRead, x.Catalog.Locks.Waiter(x.Ctx), x.lockWait())
}

// RowsToValidate returns the host with which a constraint of t is validated while others write. All writers must already enforce
// it. ref is the table that a foreign key references, or 0.
//
// The host reads the committed rows at one timestamp, without the writes of this transaction. If the transaction may have written
// one of the tables, RowsToValidate excludes the other writers of t instead.
func (x *Txn) RowsToValidate(t *catalog.Table, ref catalog.ID) (backfill.Host, error) {
	if !t.InRanges() {
		return x.Rows(), nil // nobody else writes
	}
	e, locks := x.Node, &x.Catalog.Locks
	read := []*catalog.Table{t}
	if ref != 0 {
		if err := x.Catalog.UseRelation(x.Ctx, ref, catalog.UseLock); err != nil {
			return nil, err
		}
		for _, part := range x.Catalog.WithPartitions(x.Catalog.Table(ref)) {
			if err := x.Catalog.UseRelation(x.Ctx, part.ID, catalog.UseLock); err != nil {
				return nil, err
			}
			read = append(read, part)
		}
	}
	if err := e.AwaitEnforcement(x.Ctx, t.ID, ref, x.lockWait()); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(read, func(t *catalog.Table) bool { return e.committed(t.ID) == nil || locks.MayHaveWritten(t.ID) }) {
		if err := x.AtLevel(ShareLock).SchemaLock(t.ID); err != nil {
			return nil, err
		}
		return x.Rows(), x.CatchUp(e.Config.DB.Now()) // an earlier lock may predate the end of the drained writers
	}
	return pastRows{x.Rows(), catalog.PastTxn{Sender: e.Config.DB, At: e.Config.DB.Now()}}, nil
}

// pastRows is a host that reads with another transaction.
type pastRows struct {
	RowHost
	txn catalog.Txn
}

func (h pastRows) Txn() catalog.Txn { return h.txn }

// CatchUp moves the transaction's snapshot to now. Scans then see all rows that were committed before the schema lock was
// acquired. At REPEATABLE READ, a transaction may have to keep its snapshot. CatchUp then does nothing, because schema changes
// read the newest rows anyway (txn.Txn.Newest).
func (x *Txn) CatchUp(now hlc.Timestamp) error {
	txn := x.Catalog.Txn()
	if txn.Control().KeepsSnapshot() || txn.ReadTimestamp() >= now {
		return nil
	}
	if err := txn.Control().Advance(x.Ctx); err != nil {
		return err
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
	if x.Catalog.OtherTemp(t) {
		return catalog.ErrOtherTemp()
	}
	for ix := range t.AllIndexes {
		id, err := x.NewID()
		if err != nil {
			return err
		}
		ix.ID, ix.KeepsValues = uint32(id), ix.MustKeepValues(x.Catalog)
	}
	return nil
}
