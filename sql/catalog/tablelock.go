package catalog

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
)

// This file implements locks on whole tables. The weak locks that every statement needs are only counted (use.go). They conflict
// only with the strong modes of LOCK TABLE and with schema changes.
//
// A transaction that needs a strong lock first registers it on every node. This blocks new transactions that want to use the
// table in a conflicting mode. It then waits for the transactions that already use it in such a mode. PostgreSQL's fast path for
// relation locks works similarly within one machine.

// UseMode is the way in which a transaction uses a table. A mode includes all smaller ones.
type UseMode uint8

// The modes correspond to PostgreSQL's table locks.
const (
	// UseDefinition is the use of a table's definition without access to its rows. An example is a table that a foreign key
	// connects with a modified table. Only schema changes conflict with it.
	UseDefinition UseMode = iota
	UseRead               // ACCESS SHARE
	UseLock               // ROW SHARE: locks rows
	UseWrite              // ROW EXCLUSIVE: changes rows
	useModes
)

// TableLock blocks transactions on this node from using a table in mode From or a stronger one.
type TableLock struct {
	From UseMode
	// Holder is the transaction that holds the lock.
	Holder kv.TxnMeta
	// collection is the holder's Collection, or nil if its session is on another node. A lock does not block its own holder.
	collection *Collection
}

// tableLocks are the locks on one table on this node. All versions of the table share them.
type tableLocks struct {
	// blockedFrom is the weakest mode that a lock blocks, or useModes if there are no locks. A locker lowers it before it counts
	// the conflicting users. See tableRuntime.state.
	blockedFrom atomic.Uint32
	mu          sync.Mutex
	held        []*TableLock
	// changed is closed and replaced when a lock is released, or when a transaction stops using the table while there are locks.
	changed chan struct{}
}

func newTableLocks() *tableLocks {
	l := &tableLocks{changed: make(chan struct{})}
	l.blockedFrom.Store(uint32(useModes))
	return l
}

func (l *tableLocks) signalLocked() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// userLeft is called when a transaction has stopped using the table.
func (l *tableLocks) userLeft() {
	if l.blockedFrom.Load() < uint32(useModes) {
		l.mu.Lock()
		l.signalLocked()
		l.mu.Unlock()
	}
}

// await waits until ready returns true. It calls ready after each change.
func (l *tableLocks) await(ctx context.Context, ready func() bool) error {
	for {
		l.mu.Lock()
		changed := l.changed
		l.mu.Unlock()
		if ready() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// admits reports whether the locks allow c to use the table in a mode.
func (l *tableLocks) admits(c *Collection, mode UseMode) bool {
	if uint32(mode) < l.blockedFrom.Load() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(l.held, func(k *TableLock) bool { return k.collection != c && mode >= k.From })
}

// updateBlockedLocked derives blockedFrom from the locks.
func (l *tableLocks) updateBlockedLocked() {
	open := useModes
	for _, k := range l.held {
		open = min(open, k.From)
	}
	l.blockedFrom.Store(uint32(open))
}

// Lock blocks others from using the table on this node in the given mode or a stronger one, until Unlock. collection is the
// holder's Collection, or nil if its session is on another node.
func (t *Table) Lock(from UseMode, holder kv.TxnMeta, collection *Collection) *TableLock {
	holder.Anchor, holder.IgnoredSeqs, holder.Siblings = nil, nil, nil
	k := &TableLock{From: from, Holder: holder, collection: collection}
	l := t.rt.locks
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = append(l.held, k)
	l.updateBlockedLocked()
	return k
}

// Unlock releases a lock on the table.
func (t *Table) Unlock(k *TableLock) {
	l := t.rt.locks
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.held, k); i >= 0 {
		l.held = slices.Delete(l.held, i, i+1)
	}
	l.updateBlockedLocked()
	l.signalLocked()
}

// AwaitUsers waits until no transaction except the caller's uses any version of the table in the given mode or a stronger one.
// The caller must have locked the table.
func (t *Table) AwaitUsers(ctx context.Context, caller *Collection, from UseMode) error {
	return t.rt.locks.await(ctx, func() bool { return !t.UsedFrom(caller, from) })
}

// Admits reports whether the locks currently allow c to use the table in a mode.
func (t *Table) Admits(c *Collection, mode UseMode) bool {
	return t.rt.locks.admits(c, mode) && (t.Current() || c.Locks.SchemaLocked(t) || c.Locks.usesBefore(t))
}

// UsedFrom reports whether another transaction uses the table in the given mode or a stronger one. caller is the Collection of
// the calling transaction, or nil.
func (t *Table) UsedFrom(caller *Collection, from UseMode) bool {
	for v := t; v != nil; v = v.rt.previous.Load() {
		limit := int64(0)
		if caller != nil {
			if mode, ok := caller.Locks.use(v); ok && mode >= from {
				limit = 1
			}
		}
		if v.rt.count(from) > limit {
			return true
		}
	}
	return false
}

// Holders returns the transactions that block others from using the table on this node. They hold a table lock or a schema lock.
func (t *Table) Holders() []kv.TxnMeta {
	var out []kv.TxnMeta
	if h := t.rt.schemaLocker.Load(); h != nil && t.rt.state.Load() == useSchemaLocked {
		out = append(out, *h)
	}
	l := t.rt.locks
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.held {
		out = append(out, k.Holder)
	}
	return out
}

// Waits tells the deadlock detector which transactions wait for tables.
type Waits interface {
	// Await calls wait, in which txn waits for other transactions. The function others returns these transactions, and the
	// detector can call it at any time. If txn is the victim of a deadlock, the detector cancels the context of wait, and the
	// error is a *kv.DeadlockError.
	Await(ctx context.Context, txn *kv.TxnMeta, table ID, others func() []kv.TxnMeta, wait func(context.Context) error) error
	// Users returns the transactions on this node that use a table in the given mode or a stronger one.
	Users(table ID, from UseMode) []kv.TxnMeta
}

// TableLockInfo describes a table lock that a transaction holds or waits for.
type TableLockInfo struct {
	Table ID `json:"table"`
	// Mode is PostgreSQL's name of the mode, such as ShareLock.
	Mode    string `json:"mode"`
	Granted bool   `json:"granted"`
}

// HeldTableLock is a table lock of a transaction.
type HeldTableLock struct {
	TableLockInfo
	// Excludes means that the lock blocks others from using the table in mode From or a stronger one.
	Excludes bool
	From     UseMode
	// Seq is the transaction's sequence number at which the lock was acquired. Release releases the lock.
	Seq     uint32
	Release func()
}

// useNames are the names of the modes of use in pg_locks.
var useNames = [useModes]string{UseRead: "AccessShareLock", UseLock: "RowShareLock", UseWrite: "RowExclusiveLock"}
