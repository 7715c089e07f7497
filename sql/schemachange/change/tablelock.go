package change

import (
	"cmp"
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// LOCK TABLE works in three steps. The strong modes first lock the table's descriptor, as schema changes do. This orders requests
// for strong locks in the cluster and does not affect other users. Then the table is locked on every node against conflicting
// uses (catalog.TableLock). Finally the statement waits for the transactions that already use the table in a conflicting way.

// tableMode describes the effect of a mode of LOCK TABLE.
type tableMode struct {
	// name is the name of the mode in pg_locks.
	name string
	// descriptor is the lock on the descriptor's row, or none. The five strong modes conflict with each other, except SHARE with
	// itself.
	descriptor kv.LockStrength
	// use is the mode in which the transaction itself uses the table. For LOCK TABLE modes that do not lock the descriptor, this
	// use prevents schema changes.
	use catalog.UseMode
	// If excludes is set, other transactions must not use the table in the mode from or a stronger one.
	excludes bool
	from     catalog.UseMode
}

// tableModes are PostgreSQL's table lock modes, with the conflicts of table 13.2 in its manual.
var tableModes = map[string]tableMode{
	"ACCESS SHARE":           {name: "AccessShareLock", use: catalog.UseRead},
	"ROW SHARE":              {name: "RowShareLock", use: catalog.UseLock},
	"ROW EXCLUSIVE":          {name: "RowExclusiveLock", use: catalog.UseWrite},
	"SHARE UPDATE EXCLUSIVE": {name: "ShareUpdateExclusiveLock", descriptor: kv.LockNoKeyUpdate},
	"SHARE":                  {name: "ShareLock", descriptor: kv.LockShare, excludes: true, from: catalog.UseWrite},
	"SHARE ROW EXCLUSIVE":    {name: "ShareRowExclusiveLock", descriptor: kv.LockUpdate, excludes: true, from: catalog.UseWrite},
	"EXCLUSIVE":              {name: "ExclusiveLock", descriptor: kv.LockUpdate, excludes: true, from: catalog.UseLock},
	"ACCESS EXCLUSIVE":       {name: "AccessExclusiveLock", descriptor: kv.LockUpdate, excludes: true, from: catalog.UseRead},
}

// locker contains the methods of a transaction that LOCK TABLE needs in addition to catalog.Txn.
type locker interface {
	// LockKey locks a key without reading it, so it does not fix the transaction's snapshot.
	LockKey(ctx context.Context, key []byte, lock kv.LockStrength, wait kv.WaitPolicy) error
	Meta() *kv.TxnMeta
}

// LockTable locks a table until the transaction of coll ends or rolls back to an earlier savepoint. mode is a mode of LOCK TABLE.
// With noWait, it returns 55P03 instead of waiting. The strong modes also lock a view, against changes and other strong locks. The
// caller must lock the view's tables to block its readers.
func (e *Node) LockTable(ctx context.Context, coll *catalog.Collection, id catalog.ID, mode string, noWait bool) error {
	m, ok := tableModes[mode]
	if !ok {
		return sqlstate.Unsupported("LOCK TABLE ... IN %s MODE", mode)
	}
	rel := coll.ByID(id)
	t, _ := rel.(*catalog.Table)
	if rel == nil {
		return ErrNoTable(id)
	}
	txn, ok := coll.Txn().(locker)
	if !ok || coll.Original(id) == nil {
		return nil // created by this transaction, so nobody else sees it
	}
	if t == nil {
		m.excludes = false
		if m.descriptor == kv.LockNone {
			return nil
		}
	}
	seq := txn.Meta().Seq
	if m.descriptor != kv.LockNone {
		seq++ // the sequence number of the lock on the descriptor
	}
	held := catalog.HeldTableLock{TableLockInfo: catalog.TableLockInfo{Table: id, Mode: m.name}, Excludes: m.excludes, From: m.from, Seq: seq}
	var undo []func()
	held.Release = func() {
		for _, f := range undo {
			f()
		}
	}
	coll.Locks.AddTableLock(held)
	var err error
	if t == nil {
		err = e.lockDescriptor(ctx, rel, txn, &m, noWait)
	} else {
		err = e.lockTable(ctx, coll, t, txn, &m, noWait, &undo)
	}
	if err != nil {
		coll.Locks.ReleaseTableLocks(seq)
		return err
	}
	coll.Locks.GrantTableLock()
	return nil
}

// lockDescriptor acquires the lock on the descriptor of a relation that a strong mode needs.
func (e *Node) lockDescriptor(ctx context.Context, rel catalog.Descriptor, txn locker, m *tableMode, noWait bool) error {
	wait := kv.WaitBlock
	if noWait {
		wait = kv.WaitError
	}
	if err := txn.LockKey(ctx, catalog.DescriptorKey(rel.Head().ID), m.descriptor, wait); err != nil {
		if _, busy := err.(*kv.LockNotAvailableError); busy && noWait {
			return relationBusy(rel)
		}
		return err
	}
	return e.Config.Source.Refresh(ctx) // a previous holder of the lock may have changed the relation
}

func (e *Node) lockTable(ctx context.Context, coll *catalog.Collection, t *catalog.Table, txn locker, m *tableMode, noWait bool, undo *[]func()) error {
	if m.descriptor != kv.LockNone {
		if err := e.lockDescriptor(ctx, t, txn, m, noWait); err != nil {
			return err
		}
	}
	for {
		if coll.Table(t.ID) == nil {
			return ErrNoTable(t.ID)
		}
		t = coll.Table(t.ID)
		if coll.Original(t.ID) != catalog.Descriptor(t) {
			return nil // changed by this transaction, which already has a schema lock
		}
		if m.descriptor != kv.LockNone {
			break
		}
		if noWait && !t.Admits(coll, m.use) {
			return relationBusy(t)
		}
		if ok, err := coll.UseAs(ctx, []catalog.UseMode{m.use}, []*catalog.Table{t}); err != nil {
			return err
		} else if ok {
			break
		}
	}
	if !m.excludes {
		return nil
	}
	lock := t.Lock(m.from, *txn.Meta(), coll)
	*undo = append(*undo, func() { t.Unlock(lock) })
	if noWait && t.UsedFrom(coll, m.from) {
		return relationBusy(t)
	}
	if err := coll.Locks.AwaitOthers(ctx, t, m.from, func(ctx context.Context) error { return t.AwaitUsers(ctx, coll, m.from) }); err != nil {
		return err
	}
	if err := e.lockElsewhere(ctx, coll, t, txn, m, noWait, undo); err != nil {
		return err
	}
	if noWait {
		if p, err := catalog.PreparedUser(ctx, e.Config.DB, t.ID, m.from, 0); err != nil || p != nil {
			return cmp.Or(err, relationBusy(t))
		}
		return nil
	}
	return coll.Locks.AwaitOthers(ctx, t, m.from, func(ctx context.Context) error {
		return catalog.AwaitPrepared(ctx, e.Config.DB, t.ID, m.from, 0)
	})
}

// lockElsewhere locks a table on the other nodes, and waits for the transactions that use it there.
func (e *Node) lockElsewhere(ctx context.Context, coll *catalog.Collection, t *catalog.Table, txn locker, m *tableMode, noWait bool, undo *[]func()) error {
	if e.Config.Peers == nil {
		return nil
	}
	lift, err := e.Config.Peers.SchemaLock(ctx, SchemaLockRequest{Table: t.ID, Holder: txn.Meta(), Lock: true, From: m.from, NoWait: noWait, Timeout: coll.Locks.Timeout})
	if err != nil {
		if noWait && sqlstate.CodeOf(err) == sqlstate.LockNotAvailable {
			return relationBusy(t)
		}
		return err
	}
	*undo = append(*undo, func() {
		if e.Ctx.Err() != nil || coll.Locks.HandedOver() {
			return
		}
		lifted := make(chan struct{})
		e.Go(func() {
			runLifts(e.Ctx, []func(context.Context){lift})
			close(lifted)
		})
		// Wait a moment for the other nodes. A client that sees the end of the transaction can then use the table on all nodes
		// that answer.
		timer := time.NewTimer(unlockWait)
		defer timer.Stop()
		select {
		case <-lifted:
		case <-timer.C:
		}
	})
	return nil
}

// unlockWait limits how long the end of a transaction waits for other nodes to release its locks.
const unlockWait = time.Second

func relationBusy(rel catalog.Descriptor) error {
	return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation %q", rel.Head().Name)
}
