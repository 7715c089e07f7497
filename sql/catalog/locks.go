package catalog

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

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

type tableUse struct {
	t    *Table
	mode UseMode
}

func (l *Locks) uses(t *Table) bool {
	_, ok := l.use(t)
	return ok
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

// UsesTable reports whether the transaction uses a version of the table in the given mode or a stronger one. It is safe for
// concurrent use.
func (l *Locks) UsesTable(id ID, from UseMode) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.used, func(u tableUse) bool { return u.t.ID == id && u.mode >= from })
}

// usesBefore reports whether the transaction uses an earlier version of t that was replaced without a schema lock. A later schema
// lock on t waits for this transaction, so the transaction must not wait for that lock.
func (l *Locks) usesBefore(t *Table) bool {
	return slices.ContainsFunc(l.used, func(u tableUse) bool { return u.t.ID == t.ID })
}

// MarkUses returns the current uses, for RollbackUses.
func (l *Locks) MarkUses() Uses { return slices.Clone(l.used) }

// RollbackUses ends the uses that began after mark was created, and restores the earlier modes of the others.
func (l *Locks) RollbackUses(mark Uses) {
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

// Detach moves the uses and schema locks of l to new Locks, so that l.Release no longer ends them. Release is the only
// method of the result that may be called.
func (l *Locks) Detach() *Locks {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &Locks{src: l.src, used: l.used, locks: l.locks, schemaLocked: l.schemaLocked, atRelease: l.atRelease}
	l.used, l.locks, l.schemaLocked, l.atRelease = nil, nil, nil, nil
	return d
}

// AtRelease registers a function that Release calls after it has released the schema locks of this node.
func (l *Locks) AtRelease(f func()) { l.atRelease = append(l.atRelease, f) }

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
