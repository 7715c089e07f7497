package catalog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
	"unsafe"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/tick"
)

// Locks has the uses and table locks of one transaction.
type Locks struct {
	txn Txn
	// Waits registers the transaction's waits for tables with the deadlock detector. Timeout limits each wait if it is not
	// zero. The session sets both.
	Waits   Waits
	Timeout time.Duration
	// Time is the clock for Timeout.
	Time *tick.Clock
	// delegate is set in a remote executor (Locks.Delegate).
	delegate delegate
	// mu protects used, locks, wanted, altered, id and began. Other sessions read these fields to find out for which transactions they
	// wait. Only the session's own goroutine changes the fields, so it may read them without the lock.
	mu    sync.Mutex
	used  []tableUse
	locks []HeldTableLock
	// wanted is the lock for which the transaction waits, or the zero value.
	wanted TableLockInfo
	// altered are the relations that the transaction changes (see noteAltered).
	altered map[ID]bool
	id      kv.TxnID
	began   hlc.Timestamp
	// written are the tables whose rows the transaction has written after it has changed their descriptors. Such writes are not
	// in used.
	written []ID
	// wroteLargeObject is set by NoteLargeObjectWrite.
	wroteLargeObject bool
	// asFirstRead caches the results of AsFirstRead.
	asFirstRead map[*Table]*Table
	// lift releases table locks on the other nodes. It gets their functions HeldTableLock.Lift.
	lift func([]func(context.Context))
	// atRelease are functions that Release calls.
	atRelease []func()
	// waited is the result of Waited.
	waited int
}

type tableUse struct {
	t    *Table
	mode UseMode
}

// MissRowsOf reports whether the transaction has read a version of a table that lacks some of the table's rows in s, for example those of
// a new partition.
func (l *Locks) MissRowsOf(s *Snapshot) bool {
	return slices.ContainsFunc(l.used, func(u tableUse) bool {
		if u.mode == UseDefinition || !u.t.Superseded() {
			return false
		}
		now, ok := s.ByID(u.t.ID).(*Table)
		return ok && !hasSameKeys(u.t, now)
	})
}

// UseSuperseded reports whether the transaction uses a table that has a newer version.
func (l *Locks) UseSuperseded() bool {
	return slices.ContainsFunc(l.used, func(u tableUse) bool { return u.t.Superseded() })
}

// use returns the mode in which the transaction uses a table version.
func (l *Locks) use(t *Table) (mode UseMode, ok bool) {
	for i := range l.used {
		if l.used[i].t == t {
			return l.used[i].mode, true
		}
	}
	return 0, false
}

func (l *Locks) setUse(t *Table, mode UseMode) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.used {
		if l.used[i].t == t {
			l.used[i].mode = mode
			return
		}
	}
	l.used = append(l.used, tableUse{t, mode})
}

// begin starts to use t in a mode, after waiting for conflicting table locks. It returns false if t is not the current version.
func (l *Locks) begin(ctx context.Context, t *Table, mode UseMode) (bool, error) {
	for !l.tryBegin(t, mode) {
		if t.Superseded() {
			return false, nil
		}
		if err := l.awaitAdmission(ctx, t, mode); err != nil {
			return false, err
		}
	}
	return true, nil
}

func (l *Locks) tryBegin(t *Table, mode UseMode) bool {
	if !t.begin(l, mode) {
		return false
	}
	if before, used := l.use(t); used {
		t.rt.end(before)
	}
	l.setUse(t, mode)
	return true
}

// endStandIns ends the uses of views and sequences in l.used[kept:]. It reports whether there were any.
func (l *Locks) endStandIns(kept int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.used)
	rest := slices.DeleteFunc(l.used[kept:], func(u tableUse) bool {
		if u.t.rt.standsIn {
			u.t.rt.end(u.mode)
		}
		return u.t.rt.standsIn
	})
	l.used = l.used[:kept+len(rest)]
	return len(l.used) < before
}

func (l *Locks) awaitAdmission(ctx context.Context, t *Table, mode UseMode) error {
	l.waited++
	defer l.Want(t.ID, useNames[max(mode, UseRead)])()
	ctx, cancel := LimitWait(ctx, l.Time, t.ID, l.Timeout)
	defer cancel()
	w := l.Waiter(ctx)
	w.Tentative = l.delegate.giveUp != nil
	err := w.await(ctx, t, &t.rt.locks.unlocked, func() []kv.TxnMeta { return t.blockers(l, mode) }, func() bool { return t.Admits(l, mode) })
	if w.Tentative && errors.Is(err, ErrBusy) {
		return l.delegate.giveUp()
	}
	return err
}

// WouldWaitToRead reports whether a lock of another transaction keeps the readers of a table waiting.
func (l *Locks) WouldWaitToRead(t *Table) bool { return t.rt != nil && !t.Admits(l, UseRead) }

// AdmitsAll reports whether the transaction could use each table in its mode without a wait. The arguments are those of Collection.UseAs.
func (l *Locks) AdmitsAll(modes []UseMode, tables []*Table) bool {
	for i, t := range tables {
		mode := UseRead
		if modes != nil {
			mode = modes[i]
		}
		if t.rt != nil && !t.Admits(l, mode) {
			return false
		}
	}
	return true
}

// Waited returns how often a use of a table has had to wait for a lock.
func (l *Locks) Waited() int { return l.waited }

// IsAmong reports whether the transaction is one of the users. It is safe for concurrent use.
func (l *Locks) IsAmong(users Users) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return (users.BeganBy == 0 || l.began <= users.BeganBy) &&
		slices.ContainsFunc(l.used, func(u tableUse) bool { return u.t.ID == users.Table && u.mode >= users.From && users.includes(u.t) })
}

// MayHaveWritten reports whether the transaction may have changed rows of a table, or the place where they are stored.
func (l *Locks) MayHaveWritten(id ID) bool {
	return l.IsAmong(Users{Table: id, From: UseWrite}) || slices.Contains(l.written, id) || l.Excludes(id, UseWrite)
}

// MayHaveWrittenAny reports whether the transaction may have changed the rows of any table, or a large object.
func (l *Locks) MayHaveWrittenAny() bool {
	return l.wroteLargeObject || len(l.written) > 0 || slices.ContainsFunc(l.used, func(u tableUse) bool { return u.mode == UseWrite })
}

// NoteLargeObjectWrite records that the transaction has changed a large object, which belongs to no table.
func (l *Locks) NoteLargeObjectWrite() { l.wroteLargeObject = true }

// Uses are the uses and table locks of a transaction at a savepoint.
type Uses struct {
	used []tableUse
	// locks is the number of table locks.
	locks int
}

// MemoryBytes returns the size of the mark, which grows with the number of used tables.
func (m Uses) MemoryBytes() int64 { return int64(cap(m.used)) * int64(unsafe.Sizeof(tableUse{})) }

// MarkUses returns the current uses, for RollbackUses and RollbackTableLocks.
func (l *Locks) MarkUses() Uses { return Uses{slices.Clone(l.used), len(l.locks)} }

// Keeping returns a mark like to, for which RollbackUses also keeps the present uses of tables, up to the given modes.
func (l *Locks) Keeping(to Uses, modes []UseMode, tables []*Table) Uses {
	to.used = slices.Clone(to.used)
	for _, u := range l.used {
		i := slices.IndexFunc(tables, func(t *Table) bool { return t.ID == u.t.ID })
		if i < 0 {
			continue
		}
		u.mode = min(u.mode, modes[i])
		if at := slices.IndexFunc(to.used, func(m tableUse) bool { return m.t == u.t }); at >= 0 {
			to.used[at].mode = max(to.used[at].mode, u.mode)
		} else {
			to.used = append(to.used, u)
		}
	}
	return to
}

// RollbackUses ends the uses that began after a mark was created, and restores the earlier modes of the others.
func (l *Locks) RollbackUses(to Uses) {
	mark := to.used
	l.mu.Lock()
	defer l.mu.Unlock()
	kept := l.used[:0]
	for _, u := range l.used {
		i := slices.IndexFunc(mark, func(m tableUse) bool { return m.t == u.t })
		switch {
		case i < 0:
			u.t.rt.end(u.mode)
			continue
		case mark[i].mode < u.mode:
			u.t.rt.weaken(u.mode, mark[i].mode)
			u.mode = mark[i].mode
		}
		kept = append(kept, u)
	}
	clear(l.used[len(kept):])
	l.used = kept
}

// Detach moves the uses and table locks of l to new Locks, so that l.Release no longer ends them. Release is the only
// method of the result that may be called.
func (l *Locks) Detach() *Locks {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &Locks{used: l.used, locks: l.locks, lift: l.lift, atRelease: l.atRelease}
	l.used, l.locks, l.atRelease = nil, nil, nil
	return d
}

// AtRelease registers a function that Release calls after it has released the table locks.
func (l *Locks) AtRelease(f func()) { l.atRelease = append(l.atRelease, f) }

// meta returns the transaction as others identify it, or the zero value.
func (l *Locks) meta() kv.TxnMeta { return *ControlOf(l.txn).Meta() }

// Waiter returns the transaction as a waiter. If l.Waits is nil, its waits count as those of CallerOf(ctx).Waiter.
func (l *Locks) Waiter(ctx context.Context) Waiter {
	w := Waiter{Txn: l.meta(), Waits: l.Waits}
	if l.Waits == nil {
		w = CallerOf(ctx).Waiter
	}
	w.own = l
	return w
}

// LimitWait returns a context that ends with LockTimeout after d, unless d is 0.
func LimitWait(ctx context.Context, clock *tick.Clock, table ID, d time.Duration) (context.Context, context.CancelFunc) {
	if d <= 0 {
		return ctx, func() {}
	}
	return clock.WithTimeoutCause(ctx, d, LockTimeout(table))
}

// Want records that the transaction waits for a lock. TableLocks lists it as not granted until the caller calls done.
func (l *Locks) Want(table ID, mode string) (done func()) {
	set := func(k TableLockInfo) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.wanted = k
	}
	before := l.wanted
	set(TableLockInfo{Table: table, Mode: mode})
	return func() { set(before) }
}

// AddTableLock adds a lock that the transaction has acquired. When locks are released, lift is called with their functions
// HeldTableLock.Lift.
func (l *Locks) AddTableLock(k HeldTableLock, lift func([]func(context.Context))) {
	if k.Lock == nil && l.Holds(k.Table, k.Mode) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.locks, l.lift = append(l.locks, k), lift
}

// Holds reports whether the transaction has a lock with exactly this HeldTableLock.Mode.
func (l *Locks) Holds(table ID, mode string) bool {
	return slices.ContainsFunc(l.locks, func(k HeldTableLock) bool { return k.Table == table && k.Mode == mode })
}

// Excludes reports whether the transaction keeps all others from using a table in a mode.
func (l *Locks) Excludes(table ID, mode UseMode) bool {
	return slices.ContainsFunc(l.locks, func(k HeldTableLock) bool { return k.Table == table && k.Lock != nil && k.Lock.From <= mode })
}

// LastGranted returns the latest HeldTableLock.Granted of the locks on a table, or 0.
func (l *Locks) LastGranted(table ID) (ts hlc.Timestamp) {
	for _, k := range l.locks {
		if k.Table == table {
			ts = max(ts, k.Granted)
		}
	}
	return ts
}

// TakeLifts returns the functions that release the transaction's locks on other nodes. Release no longer calls them.
func (l *Locks) TakeLifts() (lifts []func(context.Context)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.locks {
		if k := &l.locks[i]; k.Lift != nil {
			lifts, k.Lift = append(lifts, k.Lift), nil
		}
	}
	return lifts
}

// TableLocks returns the table locks that the transaction holds or waits for. It is safe for concurrent use.
func (l *Locks) TableLocks() (out []TableLockInfo) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.locks {
		out = append(out, TableLockInfo{Table: k.Table, Mode: k.Mode, Granted: true})
	}
	if l.wanted.Mode != "" {
		out = append(out, l.wanted)
	}
	return out
}

// RelationLocks returns the rows of pg_locks for the transaction: those of LOCK TABLE, of schema changes and of the tables that it
// uses. It is safe for concurrent use.
func (l *Locks) RelationLocks() []TableLockInfo {
	out := l.TableLocks()
	seen, locked := map[TableLockInfo]bool{}, map[ID]bool{}
	for _, k := range out {
		seen[k], locked[k.Table] = true, locked[k.Table] || k.Granted && !slices.Contains(useNames[:], k.Mode)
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
	for id, created := range l.altered {
		if created {
			add(id, "AccessExclusiveLock")
		} else if !locked[id] {
			add(id, "ShareUpdateExclusiveLock") // the lock on the descriptor
		}
	}
	return out
}

// noteAltered records that the transaction changes a relation. created means that no other transaction knows the relation.
func (l *Locks) noteAltered(id ID, created bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.altered == nil {
		l.altered = map[ID]bool{}
	}
	l.altered[id] = l.altered[id] || created
}

// Alters reports whether the transaction has changed a relation.
func (l *Locks) Alters(id ID) bool {
	_, ok := l.altered[id]
	return ok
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
	m := l.meta()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.id, l.began = m.ID, m.StartTS
}

// RollbackTableLocks releases the table locks that were acquired after a mark was created.
func (l *Locks) RollbackTableLocks(to Uses) {
	if len(l.locks) <= to.locks {
		return
	}
	l.mu.Lock()
	released := slices.Clone(l.locks[to.locks:])
	l.locks = slices.Delete(l.locks, to.locks, len(l.locks))
	l.mu.Unlock()
	var lifts []func(context.Context)
	for _, k := range released {
		if k.Lock != nil {
			k.Lock.Unlock(k.Granted)
		}
		if k.Lift != nil {
			lifts = append(lifts, k.Lift)
		}
	}
	if len(lifts) > 0 {
		l.lift(lifts)
	}
}

// Release ends all uses and releases the table locks. The session calls it when the transaction has ended and its changes have
// been published.
func (l *Locks) Release() {
	l.mu.Lock()
	for i, u := range l.used {
		u.t.rt.end(u.mode)
		l.used[i] = tableUse{}
	}
	l.used, l.altered, l.written, l.wroteLargeObject, l.asFirstRead = l.used[:0], nil, nil, false, nil
	l.mu.Unlock()
	l.RollbackTableLocks(Uses{})
	for _, f := range l.atRelease {
		f()
	}
	l.atRelease = nil
}
