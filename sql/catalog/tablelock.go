package catalog

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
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

func (l *tableLocks) settleLocked() {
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
	l.settleLocked()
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
	l.settleLocked()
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

// await calls wait. Until it returns, the deadlock detector knows that the transaction waits for those that the function others
// returns.
func (l *Locks) await(ctx context.Context, t *Table, others func() []kv.TxnMeta, wait func(context.Context) error) error {
	if l.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, l.Timeout, &kv.LockNotAvailableError{TimedOut: true, Conflict: kv.Conflict{Key: t.Span().Start}})
		defer cancel()
	}
	m, ok := l.txn.(interface{ Meta() *kv.TxnMeta })
	if l.Waits == nil || !ok {
		return wait(ctx)
	}
	return l.Waits.Await(ctx, m.Meta(), t.ID, others, wait)
}

// AwaitOthers calls wait, in which the transaction waits for users of a table. These are the transactions on this node that use
// it in the given mode or a stronger one.
func (l *Locks) AwaitOthers(ctx context.Context, t *Table, from UseMode, wait func(context.Context) error) error {
	return l.await(ctx, t, func() []kv.TxnMeta {
		if l.Waits == nil {
			return nil
		}
		return l.Waits.Users(t.ID, from)
	}, wait)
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

// AddTableLock adds a lock that the transaction is about to acquire. Its Release function or ReleaseTableLocks releases it.
func (l *Locks) AddTableLock(k HeldTableLock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.locks = append(l.locks, k)
}

// GrantTableLock marks the last added lock as granted.
func (l *Locks) GrantTableLock() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.locks[len(l.locks)-1].Granted = true
}

// TableLocks returns the transaction's table locks. It is safe for concurrent use.
func (l *Locks) TableLocks() (out []TableLockInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.locks {
		out = append(out, k.TableLockInfo)
	}
	return out
}

// useNames are the names of the modes of use in pg_locks.
var useNames = [useModes]string{UseRead: "AccessShareLock", UseLock: "RowShareLock", UseWrite: "RowExclusiveLock"}

// RelationLocks returns the rows of pg_locks for the transaction: those of LOCK TABLE, of schema changes and of the tables that it
// uses. It is safe for concurrent use.
func (l *Locks) RelationLocks() []TableLockInfo {
	out := l.TableLocks()
	seen := map[TableLockInfo]bool{}
	for _, k := range out {
		seen[k] = true
	}
	add := func(id ID, mode string) {
		if k := (TableLockInfo{Table: id, Mode: mode, Granted: true}); mode != "" && !seen[k] {
			out, seen[k] = append(out, k), true
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.used {
		add(u.t.ID, useNames[u.mode])
	}
	for id, exclusive := range l.altered {
		if exclusive {
			add(id, "AccessExclusiveLock")
		} else {
			add(id, "ShareUpdateExclusiveLock") // the lock on the descriptor
		}
	}
	return out
}

// noteAltered records that the transaction changes a relation. exclusive means that no other transaction can use the relation.
func (l *Locks) noteAltered(id ID, exclusive bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.altered == nil {
		l.altered = map[ID]bool{}
	}
	l.altered[id] = l.altered[id] || exclusive
}

// Holder identifies the transaction by its ID and start time. It is safe for concurrent use.
func (l *Locks) Holder() kv.TxnMeta {
	l.mu.Lock()
	defer l.mu.Unlock()
	return kv.TxnMeta{ID: l.id, StartTS: l.began}
}

// setHolder sets the transaction that holds the locks.
func (l *Locks) setHolder(txn Txn) {
	l.txn = txn
	if m, ok := txn.(interface{ Meta() *kv.TxnMeta }); ok {
		l.mu.Lock()
		l.id, l.began = m.Meta().ID, m.Meta().StartTS
		l.mu.Unlock()
	}
}

// ReleaseTableLocks releases the locks that were acquired at sequence number seq or later. It implements ROLLBACK TO SAVEPOINT.
func (l *Locks) ReleaseTableLocks(seq uint32) {
	l.mu.Lock()
	i := slices.IndexFunc(l.locks, func(k HeldTableLock) bool { return k.Seq >= seq })
	if i < 0 {
		l.mu.Unlock()
		return
	}
	fallen := slices.Clone(l.locks[i:])
	clear(l.locks[i:])
	l.locks = l.locks[:i]
	l.mu.Unlock()
	for _, k := range fallen {
		k.Release()
	}
}

// Locks has the uses, table locks and schema locks of one transaction.
type Locks struct {
	src Source
	txn Txn
	// Waits registers the transaction's waits for tables with the deadlock detector. Timeout limits each wait if it is not
	// zero. The session sets both.
	Waits   Waits
	Timeout time.Duration
	// mu protects used, locks, altered, id and began. Other sessions read these fields to find out for which transactions they wait. Only
	// the session's own goroutine changes the fields, so it may read them without the lock.
	mu    sync.Mutex
	used  []tableUse
	locks []HeldTableLock
	// altered are the relations that the transaction changes (see noteAltered).
	altered map[ID]bool
	id      kv.TxnID
	began   hlc.Timestamp
	// schemaLocked are the table versions on which the transaction has a schema lock.
	schemaLocked []*Table
	// handedOver is set by HandOver.
	handedOver bool
	// atRelease are functions that Release calls.
	atRelease []func()
}

// Release ends all uses and releases the schema locks. The session calls it when the transaction has ended and its changes have
// been published.
func (l *Locks) Release() {
	l.ReleaseTableLocks(0)
	l.mu.Lock()
	for i, u := range l.used {
		u.t.rt.end(u.mode)
		l.used[i] = tableUse{}
	}
	l.used, l.altered = l.used[:0], nil
	l.mu.Unlock()
	if len(l.schemaLocked) > 0 {
		for _, t := range l.schemaLocked {
			t.SchemaUnlock()
		}
		l.schemaLocked = nil
		if f, ok := l.src.(interface{ SchemaLockEnded() }); ok {
			f.SchemaLockEnded()
		}
	}
	for _, f := range l.atRelease {
		f()
	}
	l.atRelease = nil
}
