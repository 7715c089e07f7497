package change

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A strong table lock has two parts. A lock on the table's descriptor orders the strong locks in the cluster, and does not affect
// other users. A catalog.TableLock on every node blocks the conflicting uses. The lock is granted when the transactions that
// already use the table in such a way have ended.

// Level is one of PostgreSQL's modes of table locks. The zero value is none of them.
type Level uint8

// The levels, in the order of PostgreSQL's manual.
const (
	AccessShareLock Level = iota + 1
	RowShareLock
	RowExclusiveLock
	ShareUpdateExclusiveLock
	ShareLock
	ShareRowExclusiveLock
	ExclusiveLock
	AccessExclusiveLock
)

// levelEffect describes the effect of a Level.
type levelEffect struct {
	// words is the spelling of the level in LOCK TABLE. name is its spelling in pg_locks.
	words, name string
	// descriptor is the lock on the descriptor's row, or none. The five strong levels conflict with each other, except SHARE with
	// itself. A statement that changes the descriptor always takes kv.LockUpdate.
	descriptor kv.LockStrength
	// use is the mode in which the transaction itself uses the table, for the levels that do not lock the descriptor.
	use catalog.UseMode
	// If excludes is set, other transactions must not use the table in the mode from or a stronger one.
	excludes bool
	from     catalog.UseMode
}

// levels has the conflicts of table 13.2 in PostgreSQL's manual.
var levels = [...]levelEffect{
	AccessShareLock:          {words: "ACCESS SHARE", name: "AccessShareLock", use: catalog.UseRead},
	RowShareLock:             {words: "ROW SHARE", name: "RowShareLock", use: catalog.UseLock},
	RowExclusiveLock:         {words: "ROW EXCLUSIVE", name: "RowExclusiveLock", use: catalog.UseWrite},
	ShareUpdateExclusiveLock: {words: "SHARE UPDATE EXCLUSIVE", name: "ShareUpdateExclusiveLock", descriptor: kv.LockNoKeyUpdate},
	ShareLock:                {words: "SHARE", name: "ShareLock", descriptor: kv.LockShare, excludes: true, from: catalog.UseWrite},
	ShareRowExclusiveLock:    {words: "SHARE ROW EXCLUSIVE", name: "ShareRowExclusiveLock", descriptor: kv.LockUpdate, excludes: true, from: catalog.UseWrite},
	ExclusiveLock:            {words: "EXCLUSIVE", name: "ExclusiveLock", descriptor: kv.LockUpdate, excludes: true, from: catalog.UseLock},
	AccessExclusiveLock:      {words: "ACCESS EXCLUSIVE", name: "AccessExclusiveLock", descriptor: kv.LockUpdate, excludes: true, from: catalog.UseRead},
}

// LevelNamed returns the level for a mode of LOCK TABLE.
func LevelNamed(words string) (Level, error) {
	if i := slices.IndexFunc(levels[:], func(m levelEffect) bool { return m.words == words }); i > 0 {
		return Level(i), nil
	}
	return 0, sqlstate.Unsupported("LOCK TABLE ... IN %s MODE", words)
}

// locker contains the methods of a transaction that LOCK TABLE needs in addition to catalog.Txn.
type locker interface {
	// LockKey locks a key without reading it, so it does not fix the transaction's snapshot.
	LockKey(ctx context.Context, key []byte, lock kv.LockStrength, wait kv.WaitPolicy) error
	// UnlockSince releases the locks that were taken after Control.Meta had the sequence number seq.
	UnlockSince(ctx context.Context, seq uint32) error
}

// LockTable locks a table until the transaction of coll ends or rolls back to an earlier savepoint. As in PostgreSQL, conflicting
// statements queue behind it while it waits. With noWait, it returns 55P03 instead of waiting. For a view, the caller must also
// lock the relations that it reads.
func (e *Node) LockTable(ctx context.Context, coll *catalog.Collection, id catalog.ID, level Level, noWait bool) error {
	m, rel := &levels[level], coll.ByID(id)
	if rel == nil {
		return ErrNoTable(id)
	}
	txn, ok := coll.Txn().(locker)
	if !ok || coll.Original(id) == nil {
		return nil // created by this transaction, so nobody else sees it
	}
	defer coll.Locks.Want(id, m.name)()
	t := e.committed(id)
	private := coll.Temps().IsPrivate(id)
	excludes := !private && t != nil && m.excludes && !coll.Locks.Excludes(id, m.from)
	var err error
	switch {
	case private:
	case excludes:
		err = e.queue(ctx, coll, txn, id, m, noWait)
	case m.descriptor != kv.LockNone:
		err = e.lockDescriptor(ctx, id, txn, m.descriptor, noWait)
	case t == nil:
		return nil
	case noWait && !t.Admits(&coll.Locks, m.use):
		err = catalog.ErrBusy
	default:
		err = coll.UseRelation(ctx, id, m.use)
	}
	switch {
	case errors.Is(err, catalog.ErrBusy):
		return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation %q", rel.Head().Name)
	case err == nil && t != nil && coll.ByID(id) == nil:
		return ErrNoTable(id)
	case err == nil && !excludes:
		coll.Locks.AddTableLock(catalog.HeldTableLock{Table: id, Mode: m.name}, e.lift)
	}
	return err
}

// yieldsMax is how often LOCK TABLE lets its queue pass. A cycle that remains after this is a deadlock.
const yieldsMax = 8

// queue acquires a lock that excludes users, for LockTable. If the transactions that queue behind it are part of a cycle of waits, it
// lets them pass: it releases its locks, and waits for the present users before it blocks new ones again.
func (e *Node) queue(ctx context.Context, coll *catalog.Collection, txn locker, id catalog.ID, m *levelEffect, noWait bool) error {
	locks := &coll.Locks
	r := lockRequest{Table: id, From: m.from, NoWait: noWait, mode: m.name, prepared: m.from, timeout: locks.Timeout}
	holds := slices.ContainsFunc(locks.RelationLocks(), func(k catalog.TableLockInfo) bool { return k.Table == id && k.Granted })
	for yields := 0; ; yields++ {
		seq, w := coll.Txn().Control().Meta().Seq, locks.Waiter(ctx)
		r.Yields = !holds && yields < yieldsMax
		w.Yields = r.Yields
		err := e.lockDescriptor(ctx, id, txn, m.descriptor, noWait)
		if err == nil && e.committed(id) == nil {
			return ErrNoTable(id)
		}
		if err == nil && yields > 0 {
			err = e.drain(ctx, e.present(id, m.from), m.from, w, r.timeout)
		}
		if err == nil {
			err = e.exclude(ctx, locks, r)
		}
		if noWait || !errors.Is(err, catalog.ErrBusy) {
			return err
		}
		if err := txn.UnlockSince(ctx, seq); err != nil {
			return err
		}
	}
}

// AwaitMaintenance waits until no other transaction has a lock that conflicts with ShareUpdateExclusiveLock. It keeps no lock, because
// the lock on the descriptor would also block GRANT and CREATE VIEW. With noWait, it returns false instead of waiting.
func (e *Node) AwaitMaintenance(ctx context.Context, coll *catalog.Collection, id catalog.ID, noWait bool) (bool, error) {
	txn, ok := coll.Txn().(locker)
	if !ok || coll.Temps().IsPrivate(id) {
		return true, nil
	}
	m, seq := &levels[ShareUpdateExclusiveLock], coll.Txn().Control().Meta().Seq
	err := txn.LockKey(ctx, catalog.DescriptorKey(id), m.descriptor, kv.WaitError)
	if _, busy := errors.AsType[*kv.LockNotAvailableError](err); busy {
		if noWait {
			return false, nil
		}
		defer coll.Locks.Want(id, m.name)()
		err = e.lockDescriptor(ctx, id, txn, m.descriptor, false)
	}
	if err != nil {
		return false, err
	}
	return true, txn.UnlockSince(ctx, seq)
}

// lockDescriptor acquires the lock on the descriptor of a relation that a strong level needs.
func (e *Node) lockDescriptor(ctx context.Context, id catalog.ID, txn locker, strength kv.LockStrength, noWait bool) error {
	wait := kv.WaitBlock
	if noWait {
		wait = kv.WaitError
	}
	if err := txn.LockKey(ctx, catalog.DescriptorKey(id), strength, wait); err != nil {
		if _, busy := errors.AsType[*kv.LockNotAvailableError](err); busy && noWait {
			return catalog.ErrBusy
		}
		return err
	}
	return e.Config.Source.RefreshIfBehind(ctx) // a previous holder of the lock may have changed the relation
}

// committed returns catalog.Lockable for the newest committed version of a relation that this node knows.
func (e *Node) committed(id catalog.ID) *catalog.Table {
	return catalog.Lockable(e.Config.Source.Snapshot().ByID(id))
}

// lockRequest is the argument of exclude.
type lockRequest struct {
	SchemaLockRequest
	// mode is the name of the lock in pg_locks.
	mode string
	// prepared is the weakest mode of use by a prepared transaction for which the request waits.
	prepared catalog.UseMode
	// timeout limits the wait, unless it is 0.
	timeout time.Duration
}

// exclude locks a committed table on all nodes, and waits for its conflicting users. The transaction has locked the descriptor.
// No lock remains after an error.
func (e *Node) exclude(ctx context.Context, locks *catalog.Locks, r lockRequest) error {
	ctx, cancel := catalog.LimitWait(ctx, e.Config.Clock.Time(), r.Table, r.timeout)
	defer cancel()
	held, err := e.tryExclude(ctx, locks, r)
	if err == nil {
		held.Granted = e.Config.DB.Now()
		locks.AddTableLock(held, e.lift)
		return nil
	}
	held.Lock.Unlock(0)
	if held.Lift != nil {
		e.lift([]func(context.Context){held.Lift})
	}
	return causeOf(ctx, err)
}

// tryExclude does the work of exclude. It returns the lock also with an error.
func (e *Node) tryExclude(ctx context.Context, locks *catalog.Locks, r lockRequest) (catalog.HeldTableLock, error) {
	t, w := e.committed(r.Table), locks.Waiter(ctx)
	r.Holder, w.Yields, w.Tentative = w.Txn, r.Yields, r.Pause > 0
	held := catalog.HeldTableLock{Table: t.ID, Mode: r.mode, Lock: t.Lock(r.From, w.Txn, locks)}
	// Read the version again, because one that has appeared before the lock may have users.
	t, users := cmp.Or(e.committed(t.ID), t), catalog.Users{Table: t.ID, From: r.From}
	var waits []func(context.Context) error
	if t.InUse(users, w) {
		if r.NoWait {
			return held, catalog.ErrBusy
		}
		waits = append(waits, func(ctx context.Context) error {
			if r.Pause > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeoutCause(ctx, r.Pause, catalog.ErrBusy)
				defer cancel()
			}
			return t.AwaitUsers(ctx, users, w)
		})
	}
	waits = append(waits, func(ctx context.Context) (err error) { // also on a single node, because one that joins must find the lock
		held.Lift, err = e.Config.Peers.SchemaLock(ctx, r.SchemaLockRequest)
		return err
	})
	if err := r.AwaitAll(ctx, waits...); err != nil || e.Config.Source.Sole(ctx) {
		return held, err
	}
	if !r.NoWait && r.Pause == 0 {
		return held, catalog.AwaitPrepared(ctx, e.Config.DB, t.ID, r.prepared, 0)
	}
	if p, err := catalog.PreparedUser(ctx, e.Config.DB, t.ID, r.prepared, 0); p != nil || err != nil {
		return held, cmp.Or(err, catalog.ErrBusy)
	}
	return held, nil
}

// AwaitAll runs the waits of a request concurrently, and returns the first error. An error cancels the other waits, unless they end
// soon anyway. A cancelled call may reach its node after the release of the lock, which then remains there for some seconds.
func (r SchemaLockRequest) AwaitAll(ctx context.Context, waits ...func(context.Context) error) (first error) {
	if len(waits) == 1 {
		return waits[0](ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, wait := range waits {
		wg.Go(func() {
			err := wait(ctx)
			mu.Lock()
			defer mu.Unlock()
			first = cmp.Or(first, err)
			if endsSoon := errors.Is(err, catalog.ErrBusy) && (r.NoWait || r.Pause > 0); err != nil && !endsSoon {
				cancel()
			}
		})
	}
	wg.Wait()
	return first
}

// causeOf replaces err by the cause of ctx if ctx has ended. It keeps nil, and the errors for which TableInUse is true.
func causeOf(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil && !TableInUse(err) {
		return context.Cause(ctx)
	}
	return err
}

// present selects the users of a table that have begun by now, even if they use the table only later.
func (e *Node) present(table catalog.ID, from catalog.UseMode) catalog.Users {
	return catalog.Users{Table: table, From: from, BeganBy: e.Config.DB.Now()}
}

// Drain waits until no other transaction on any node uses an earlier version of the table than the current one. It fails with
// catalog.LockTimeout after lockTimeout, unless that is 0.
func (e *Node) Drain(ctx context.Context, table catalog.ID, lockTimeout time.Duration) error {
	return e.drainEarlier(ctx, table, catalog.UseDefinition, lockTimeout)
}

// DrainWriters is like Drain, but waits only for writers. The other users of an earlier version cannot begin to write with it.
func (e *Node) DrainWriters(ctx context.Context, table catalog.ID, lockTimeout time.Duration) error {
	if t := e.committed(table); t != nil && t.Partitioned() {
		return e.Drain(ctx, table, lockTimeout) // the writers of a partition use only the definition
	}
	return e.drainEarlier(ctx, table, catalog.UseWrite, lockTimeout)
}

// AwaitEnforcement waits until all writers enforce the constraints of a table. ref is the table that a foreign key references, or 0.
//
// Only an online ADD CONSTRAINT takes no lock, and so leaves writers that do not know the constraint. Its job exists until the constraint
// is valid or removed. The flag job.Drop distinguishes this job from that of VALIDATE CONSTRAINT.
func (e *Node) AwaitEnforcement(ctx context.Context, table, ref catalog.ID, lockTimeout time.Duration) error {
	jobs, err := e.Queue.SchemaChanges(ctx)
	adds := func(j *job.Job) bool { return j.Kind == job.Constraint && j.Table == table && j.Flags&job.Drop != 0 }
	if err != nil || !slices.ContainsFunc(jobs, adds) {
		return err
	}
	if err := e.DrainWriters(ctx, table, lockTimeout); err != nil {
		return err
	}
	return e.DrainWriters(ctx, ref, lockTimeout)
}

func (e *Node) drainEarlier(ctx context.Context, table catalog.ID, from catalog.UseMode, lockTimeout time.Duration) error {
	t := e.committed(table)
	if t == nil {
		return nil
	}
	return e.drain(ctx, catalog.Users{Table: table, From: from, Below: t.Version}, from, catalog.CallerOf(ctx).Waiter, lockTimeout)
}

// drain waits for users on all nodes, and then for the prepared transactions that use the table in the mode prepared or a
// stronger one.
func (e *Node) drain(ctx context.Context, users catalog.Users, prepared catalog.UseMode, w catalog.Waiter, timeout time.Duration) error {
	t := e.committed(users.Table)
	if t == nil || !t.InUse(users, w) && e.Config.Source.Sole(ctx) { // in this order, because a user may be about to be prepared
		return nil
	}
	ctx, cancel := catalog.LimitWait(ctx, e.Config.Clock.Time(), t.ID, timeout)
	defer cancel()
	waits := []func(context.Context) error{
		func(ctx context.Context) error { return t.AwaitUsers(ctx, users, w) },
		func(ctx context.Context) error { return e.Config.Peers.Drain(ctx, users, w) },
	}
	awaitPrepared := func(ctx context.Context) error {
		return catalog.AwaitPrepared(ctx, e.Config.DB, t.ID, prepared, users.Below)
	}
	if users.BeganBy != 0 {
		// The present users need not be exact: a caller that relies on their end also takes a lock. So the waits share their round trip.
		return causeOf(ctx, SchemaLockRequest{}.AwaitAll(ctx, append(waits, awaitPrepared)...))
	}
	err := SchemaLockRequest{}.AwaitAll(ctx, waits...)
	if err == nil {
		err = awaitPrepared(ctx)
	}
	return causeOf(ctx, err)
}

const (
	// liftTimeout limits the time for releasing locks on other nodes. A node that does not answer releases its lock itself later.
	liftTimeout = 10 * time.Second
	// unlockWait limits how long a transaction waits for these releases, unless it has committed a schema change.
	unlockWait = time.Second
)

// lift releases locks on other nodes in the background. It waits a moment for them. A client that sees the end of the transaction can
// then use the tables on all nodes that answer.
func (e *Node) lift(lifts []func(context.Context)) {
	if e.Ctx.Err() != nil {
		return
	}
	lifted := make(chan struct{})
	e.Go(func() {
		runLifts(e.Ctx, lifts)
		close(lifted)
	})
	timer := time.NewTimer(unlockWait)
	defer timer.Stop()
	select {
	case <-lifted:
	case <-timer.C:
	}
}

// runLifts calls the functions that release locks on other nodes.
func runLifts(ctx context.Context, lifts []func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, liftTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for _, lift := range lifts {
		wg.Go(func() { lift(ctx) })
	}
	wg.Wait()
}
