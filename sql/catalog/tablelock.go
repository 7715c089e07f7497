package catalog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file implements locks on whole tables. The weak locks that every statement needs are only counted (use.go). They conflict
// only with the strong locks of LOCK TABLE and of schema changes.
//
// A transaction that needs a strong lock first registers it on every node. This blocks new transactions that want to use the
// table in a conflicting mode. It then waits for the transactions that already use it in such a mode. PostgreSQL's fast path for
// relation locks works similarly within one machine.

// UseMode is the way in which a transaction uses a table. A mode includes all smaller ones.
type UseMode uint8

// The modes correspond to PostgreSQL's table locks.
const (
	// UseDefinition is the use of a table's definition without access to its rows. An example is a table that a foreign key
	// connects with a modified table. Only the strongest changes of a partitioned table conflict with it.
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
	// own has the holder's locks, or is nil if its session is on another node. A lock does not block its own holder.
	own *Locks
	on  *tableLocks
}

// tableLocks are the locks on one table on this node. All versions of the table share them.
type tableLocks struct {
	// blockedFrom is the weakest mode that a lock blocks, or useModes if there are no locks. A locker lowers it before it counts
	// the conflicting users. See tableRuntime.users.
	blockedFrom atomic.Uint32
	mu          sync.Mutex
	held        []*TableLock
	// heldUntil[mode] is a time by which all released locks that blocked this mode had been granted (TableLock.Unlock). See Locks.AdoptUses.
	heldUntil [useModes]hlc.Timestamp
	// New users wait for unlocked, and lockers wait for left. With one signal, each user that leaves would wake all new ones.
	unlocked, left signal
}

func newTableLocks() *tableLocks {
	l := new(tableLocks)
	l.blockedFrom.Store(uint32(useModes))
	return l
}

// signal wakes the goroutines that wait for a kind of event. The zero value is ready for use.
type signal struct {
	// next is closed by the next event. It is nil if no goroutine has waited since the last one.
	next atomic.Pointer[chan struct{}]
}

// raise must follow each event.
func (s *signal) raise() {
	if c := s.next.Load(); c != nil && s.next.CompareAndSwap(c, nil) {
		close(*c)
	}
}

// await waits until ready returns true. It calls ready after each event.
func (s *signal) await(ctx context.Context, ready func() bool) error {
	for {
		c := s.next.Load()
		if c == nil {
			fresh := make(chan struct{})
			s.next.CompareAndSwap(nil, &fresh)
			continue
		}
		if ready() {
			return nil
		}
		select {
		case <-*c:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// updateBlockedLocked derives blockedFrom from the locks.
func (l *tableLocks) updateBlockedLocked() {
	open := useModes
	for _, k := range l.held {
		open = min(open, k.From)
	}
	l.blockedFrom.Store(uint32(open))
}

// Lock blocks others from using any version of the table on this node in the given mode or a stronger one. own has the holder's
// locks, or is nil if its session is on another node.
func (t *Table) Lock(from UseMode, holder kv.TxnMeta, own *Locks) *TableLock {
	holder.Anchor, holder.IgnoredSeqs, holder.Siblings = nil, nil, nil
	l := t.rt.locks
	k := &TableLock{From: from, Holder: holder, own: own, on: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = append(l.held, k)
	l.updateBlockedLocked()
	return k
}

// Unlock releases the lock. heldAt is a time of the hybrid logical clock that is not before the grant of the lock, or 0 if the lock was
// never granted. A later time than necessary is safe, but can make a statement run twice (Locks.AdoptUses).
func (k *TableLock) Unlock(heldAt hlc.Timestamp) {
	l := k.on
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.held, k); i >= 0 {
		l.held = slices.Delete(l.held, i, i+1)
	}
	for mode := k.From; mode < useModes; mode++ {
		l.heldUntil[mode] = max(l.heldUntil[mode], heldAt)
	}
	l.updateBlockedLocked()
	l.unlocked.raise()
}

// blockedAfter reports whether a released lock that blocked this mode may have been granted after ts.
func (l *tableLocks) blockedAfter(mode UseMode, ts hlc.Timestamp) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.heldUntil[mode] > ts
}

// Admits reports whether the locks on the table allow the transaction of own to use it in a mode.
func (t *Table) Admits(own *Locks, mode UseMode) bool {
	return uint32(mode) < t.rt.locks.blockedFrom.Load() || len(t.blockers(own, mode)) == 0
}

// blockers returns the holders of the locks that keep the transaction of own from using the table in a mode. A lock that waits for
// this transaction does not block it. blockers is safe for concurrent use.
func (t *Table) blockers(own *Locks, mode UseMode) (out []kv.TxnMeta) {
	l := t.rt.locks
	l.mu.Lock()
	held := slices.Clone(l.held)
	l.mu.Unlock()
	for _, k := range held {
		if k.own != own && mode >= k.From && !own.IsAmong(Users{Table: t.ID, From: k.From}) && !own.passesAsDelegate(t.ID, k) {
			out = append(out, k.Holder)
		}
	}
	return out
}

// Users selects the transactions that use a table in the mode From or a stronger one. Messages between nodes contain it.
type Users struct {
	Table ID      `json:"table"`
	From  UseMode `json:"from,omitempty"`
	// If Below is not 0, only the users of versions below it count.
	Below uint32 `json:"version"`
	// If BeganBy is not 0, only the transactions of sessions count, and only if they had begun by this time.
	BeganBy hlc.Timestamp `json:"began_by,omitempty"`
}

func (u Users) includes(version *Table) bool { return u.Below == 0 || version.Version < u.Below }

// InUse reports whether one of the users remains on this node, except for the waiter. t is the newest version of their table.
func (t *Table) InUse(u Users, w Waiter) bool {
	for v := t; v != nil; v = v.rt.previous.Load() {
		others := v.rt.count(u.From)
		if w.own != nil {
			if mode, ok := w.own.use(v); ok && mode >= u.From {
				others--
			}
		}
		if others > 0 && u.includes(v) {
			return u.BeganBy == 0 || len(w.others(u)) > 0
		}
	}
	return false
}

// AwaitUsers waits until InUse returns false.
func (t *Table) AwaitUsers(ctx context.Context, u Users, w Waiter) error {
	return w.await(ctx, t, &t.rt.locks.left, func() []kv.TxnMeta { return w.others(u) }, func() bool { return !t.InUse(u, w) })
}

// Waiter is a transaction that waits for a table. The zero value is background work, which the deadlock detector does not know.
type Waiter struct {
	Txn   kv.TxnMeta
	Waits Waits
	// Yields means that the transaction can give up all its locks on the table and its descriptor. If a transaction that waits
	// for these locks is part of a deadlock, the wait ends with ErrBusy.
	Yields bool
	// Tentative means that the transaction can give up the whole attempt. Any deadlock with this wait ends it with ErrBusy.
	Tentative bool
	// own has the uses of the transaction, or is nil if its session is on another node.
	own *Locks
}

// others returns the transactions of sessions that u selects, except for the waiter.
func (w Waiter) others(u Users) []kv.TxnMeta {
	if w.Waits == nil {
		return nil
	}
	return slices.DeleteFunc(w.Waits.Users(u), func(t kv.TxnMeta) bool { return t.ID == w.Txn.ID })
}

// await waits until ready returns true. Meanwhile the deadlock detector knows that w waits for the transactions that others
// returns.
func (w Waiter) await(ctx context.Context, t *Table, event *signal, others func() []kv.TxnMeta, ready func() bool) error {
	if ready() {
		return nil
	}
	wait := func(ctx context.Context) error { return event.await(ctx, ready) }
	if w.Waits == nil || w.Txn.ID == (kv.TxnID{}) {
		return wait(ctx)
	}
	return w.Waits.Await(ctx, w, t.ID, others, wait)
}

// Caller is the session on whose behalf work runs outside of the session's transaction, such as an online change. It is the zero value
// for background work.
//
// It travels in the context, because the parts in between serve the whole node. For example, CREATE INDEX CONCURRENTLY passes through
// its job, the backfill and the locks of other nodes. Each of them starts transactions with the node's DB.
type Caller struct {
	// Session is the ID under which the separate transactions appear, for example in pg_blocking_pids.
	Session uint64
	// Waiter is the session's transaction. The waits of the work count as its waits.
	Waiter Waiter
	// NoFastPaths turns the shortcuts of a single node off (lease.Source.Sole).
	NoFastPaths bool
}

// CallerKey is the key of a Caller in a context.
type CallerKey struct{}

// CallerOf returns the value for CallerKey, or the zero value.
func CallerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(CallerKey{}).(Caller)
	return c
}

// Waits tells the deadlock detector which transactions wait for tables.
type Waits interface {
	// Await calls wait, in which w waits for other transactions. The function others returns these transactions, and the
	// detector can call it at any time. If w is the victim of a deadlock, the detector cancels the context of wait, and the
	// error is a *kv.DeadlockError or ErrBusy.
	Await(ctx context.Context, w Waiter, table ID, others func() []kv.TxnMeta, wait func(context.Context) error) error
	// Users returns the transactions of this node's sessions that u selects.
	Users(u Users) []kv.TxnMeta
}

// ErrBusy ends an attempt to lock a table while other transactions still use it.
var ErrBusy = errors.New("catalog: other transactions use the table")

// LockTimeout returns the error for a wait for a table that has reached lock_timeout.
func LockTimeout(table ID) error {
	return &kv.LockNotAvailableError{TimedOut: true, Conflict: kv.Conflict{Key: keys.TablePrefix(nil, uint32(table))}}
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
	Table ID
	// Mode is as in TableLockInfo.
	Mode string
	// Lock is the lock on this node, or nil if the mode blocks no users. Lift releases the lock on the other nodes. It may be nil.
	Lock *TableLock
	Lift func(context.Context)
	// Granted is a time by which all conflicting users had ended. It is 0 if Lock is nil.
	Granted hlc.Timestamp
}

// useNames are the names of the modes of use in pg_locks.
var useNames = [useModes]string{UseRead: "AccessShareLock", UseLock: "RowShareLock", UseWrite: "RowExclusiveLock"}
