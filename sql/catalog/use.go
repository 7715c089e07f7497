package catalog

import (
	"context"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// tableRuntime contains the mutable state of a published table version.
type tableRuntime struct {
	// state is useCurrent, useSchemaLocked or useSuperseded. To wait until nobody uses the version, a transaction first sets
	// state to useSchemaLocked or useSuperseded, and then reads users. To use the version, Collection.Use first increments users,
	// and then reads state. At least one of them therefore sees the other's change (Dekker's algorithm). This requires
	// sequentially consistent atomics, which Go's are.
	state atomic.Uint32
	// users contains the number of transactions that use this version, by their strongest mode.
	//
	// To change to a stronger mode, a transaction is first added to the new mode and then removed from the old one. Readers sum
	// up from weak to strong modes, so they never miss this transaction. A change to a weaker mode requires locks.mu, which
	// readers hold.
	users [useModes]atomic.Int64
	// committedBy is a time at which the table's ValidFrom had committed, or zero. Snapshot.Date sets it.
	committedBy hlc.Timestamp
	// locks are the locks on the table. All versions share them.
	locks *tableLocks
	// schemaLocker is the transaction that has a schema lock on this version.
	schemaLocker atomic.Pointer[kv.TxnMeta]
	// drained receives a signal when a transaction stops using the version while state is not useCurrent.
	drained chan struct{}
	// previous is the version before this one, if transactions may still use it. Some changes need no schema lock, such as those
	// of comments, privileges and enum labels. They do not wait until the previous version is unused, but the next schema lock
	// does.
	previous atomic.Pointer[Table]
	// aux caches objects that other packages derive from the table, such as row codecs.
	aux [auxSlots]atomic.Value
}

// The states of a published table version.
const (
	useCurrent      uint32 = iota // transactions may use the version
	useSchemaLocked               // a schema lock blocks new users
	useSuperseded                 // the version was replaced or the table was dropped
)

// begin registers the transaction of c as a user. It returns false if c may not use the version now.
func (r *tableRuntime) begin(c *Collection, mode UseMode) bool {
	r.users[mode].Add(1)
	if r.state.Load() == useCurrent && r.locks.admits(c, mode) {
		return true
	}
	r.end(mode)
	return false
}

func (r *tableRuntime) end(mode UseMode) {
	r.users[mode].Add(-1)
	r.locks.userLeft()
	if r.state.Load() != useCurrent {
		select {
		case r.drained <- struct{}{}:
		default:
		}
	}
}

// weaken changes the mode of a user to a weaker one.
func (r *tableRuntime) weaken(from, to UseMode) {
	r.locks.mu.Lock()
	defer r.locks.mu.Unlock()
	r.users[to].Add(1)
	r.users[from].Add(-1)
	r.locks.signalLocked()
}

// count returns the number of users in the given mode or a stronger one.
func (r *tableRuntime) count(from UseMode) (n int64) {
	r.locks.mu.Lock()
	defer r.locks.mu.Unlock()
	for m := from; m < useModes; m++ {
		n += r.users[m].Load()
	}
	return n
}

// SchemaLock blocks new transactions from using this version until SchemaUnlock or Supersede. It reports whether the version was
// current.
func (t *Table) SchemaLock() bool { return t.rt.state.CompareAndSwap(useCurrent, useSchemaLocked) }

// SchemaLockFor is like SchemaLock, and records the transaction for which others will wait.
func (t *Table) SchemaLockFor(holder kv.TxnMeta) bool {
	if !t.SchemaLock() {
		return false
	}
	holder.Anchor, holder.IgnoredSeqs, holder.Siblings = nil, nil, nil
	t.rt.schemaLocker.Store(&holder)
	return true
}

// SchemaUnlock allows transactions to use the version again. It has no effect if the version has been superseded.
func (t *Table) SchemaUnlock() { t.rt.state.CompareAndSwap(useSchemaLocked, useCurrent) }

// Supersede marks the version as replaced. This is final.
func (t *Table) Supersede() { t.rt.state.Store(useSuperseded) }

// Current reports whether new transactions may use the version.
func (t *Table) Current() bool { return t.rt != nil && t.rt.state.Load() == useCurrent }

// Superseded reports whether a newer version has replaced t.
func (t *Table) Superseded() bool { return t.rt != nil && t.rt.state.Load() == useSuperseded }

// Users returns the number of transactions that use this version.
func (t *Table) Users() int64 { return t.rt.count(UseDefinition) }

// AwaitDrained waits until no transaction except the caller's uses this version or an earlier one. caller may be nil. The version
// must have been locked or superseded. Concurrent calls must pass the same caller.
func (t *Table) AwaitDrained(ctx context.Context, caller *Collection) error {
	for v := t; v != nil; v = v.rt.previous.Load() {
		if err := v.awaitDrained(ctx, caller); err != nil {
			return err
		}
	}
	t.rt.previous.Store(nil)
	return nil
}

// AwaitPredecessors waits until no transaction uses an earlier version than the given one. New transactions can use t in the
// meantime.
func (t *Table) AwaitPredecessors(ctx context.Context, version uint32) error {
	for v := t; v != nil; v = v.rt.previous.Load() {
		if v.Version >= version {
			continue
		}
		if err := v.awaitDrained(ctx, nil); err != nil {
			return err
		}
	}
	return nil
}

func (t *Table) awaitDrained(ctx context.Context, caller *Collection) error {
	limit := int64(0)
	if caller != nil && caller.Locks.uses(t) {
		limit = 1
	}
	for t.rt.count(UseDefinition) > limit {
		select {
		case <-t.rt.drained:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	// Another waiter may have received the signal, so pass it on.
	select {
	case t.rt.drained <- struct{}{}:
	default:
	}
	return nil
}

// setPrevious records that old is the version before t, if transactions may still use old.
func (t *Table) setPrevious(old *Table) {
	if old != nil && old.rt != nil {
		t.rt.locks = old.rt.locks
	}
	for old != nil && old.Superseded() && old.Users() == 0 {
		old = old.rt.previous.Load()
	}
	if old == nil || old.rt == nil {
		return
	}
	// Remove unused versions. Superseded versions get no new users.
	for b := old.rt.previous.Load(); b != nil && b.Users() == 0; {
		b = b.rt.previous.Load()
		old.rt.previous.Store(b)
	}
	t.rt.previous.Store(old)
}
