package change

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Txn is a transaction as one DDL statement uses it. It resolves names, takes locks, checks rights and follows dependencies.
type Txn struct {
	Node    *Node
	Session *Session
	Catalog *catalog.Collection
	Ctx     context.Context
	// direct means that data of new indexes may be written outside of the transaction. This requires that the transaction's
	// snapshot can move forward to see them.
	direct bool
	mode   Mode
	// Copies in other modes share the following fields.
	Events *events
	// authorized means that the privileges on the named objects have been checked.
	authorized *bool
}

// Mode restricts what a transaction does. The zero value is for ordinary statements.
type Mode struct {
	// NoSchemaLocks means that tables are changed while others use them, as in a step of an online change.
	NoSchemaLocks bool
	// LockWait limits the wait for other users of a table. If it is 0, lock_timeout applies.
	LockWait time.Duration
	// NoRoutines makes the binding of a call of a user-defined function fail with errNeedsSession. Such a function runs in the
	// session's transaction, so it would wait for the locks of a separate one.
	NoRoutines bool
}

// events is the state of a statement for event triggers.
type events struct {
	// Watched means that event triggers fire for the statement. They belong to the session's transaction, so the statement must not
	// commit parts of its work separately.
	Watched bool
	// Tag is the tag of the statement. dropped has the objects that DROP has removed, if the statement is watched.
	Tag     string
	Dropped []DroppedPart
}

// NewTxn returns the transaction of a catalog for one statement. s is nil if the statement binds no expressions.
func (e *Node) NewTxn(ctx context.Context, s *Session, coll *catalog.Collection) *Txn {
	t, ok := coll.Txn().(snapshotKeeper)
	return &Txn{Node: e, Session: s, Catalog: coll, Ctx: ctx, direct: ok && !t.KeepsSnapshot(), Events: new(events), authorized: new(bool)}
}

// In returns the same transaction in another mode.
func (x *Txn) In(mode Mode) *Txn {
	y := *x
	y.mode = mode
	return &y
}

// Authorize records that the privileges on the objects that the statement names have been checked.
func (x *Txn) Authorize() { *x.authorized = true }

// Apart runs fn in a separate transaction of the same session, and commits it.
func (x *Txn) Apart(mode Mode, fn func(*Txn) error) error {
	return x.Node.Transact(x.Ctx, x.Session, func(y *Txn) error { return fn(y.In(mode)) })
}

// ApartOrHere is like apart, but runs fn in this transaction if it calls user-defined functions.
func (x *Txn) ApartOrHere(mode Mode, fn func(*Txn) error) error {
	mode.NoRoutines = true
	if err := x.Apart(mode, fn); err != ErrNeedsSession {
		return err
	}
	return fn(x)
}

// Execute runs another statement as a part of this one.
func (x *Txn) Execute(stmt ast.Statement) error { return x.Node.dispatcher.Execute(x, stmt) }

// snapshotKeeper is a transaction that may have to keep its snapshot, as at REPEATABLE READ.
type snapshotKeeper interface{ KeepsSnapshot() bool }

// MayCommitInSteps reports whether the statement may commit parts of its work separately.
func (x *Txn) MayCommitInSteps() bool { return !x.Events.Watched && x.Session.Alone() }

// AfterCommit publishes the changes of a committed transaction on this node and informs the others. It also starts the deletion
// of data of dropped objects in the background.
//
// The session calls it before coll.Release, which releases the schema locks. When it returns, new statements on all nodes use the
// new version of a changed object. The error is nil once the changes are published on this node. Other nodes that cannot be
// reached find the changes themselves.
func (e *Node) AfterCommit(ctx context.Context, coll *catalog.Collection) error {
	if !coll.HasChanges() {
		return nil
	}
	if err := e.Config.Source.Publish(ctx, coll.Changes()); err != nil {
		e.Log.Warn("a committed schema change cannot be announced, so nodes see it some seconds late", "error", err)
	}
	if lifts := e.takeLifts(coll); len(lifts) > 0 {
		runLifts(context.WithoutCancel(ctx), lifts)
	} else if e.Config.Peers != nil && replaces(coll) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTimeout)
		defer cancel()
		if err := e.Config.Peers.TakeUp(ctx); err != nil {
			e.Log.Warn("some nodes have not confirmed a schema change, so they may see it some seconds late", "error", err)
		}
	}
	if jobs := e.Queue.Take(coll); len(jobs) > 0 {
		if e.Ctx.Err() == nil {
			e.Go(func() { e.finishJobs(jobs) })
		}
	}
	return nil
}

// replaces reports whether other nodes might use outdated definitions until they have the changes: an earlier version of an
// object, or another function or operator of the same name. New objects alone are no problem, because nodes look up unknown
// names.
func replaces(coll *catalog.Collection) (is bool) {
	coll.EachChange(func(was, now catalog.Descriptor) bool {
		switch now.(type) {
		case *catalog.Function, *catalog.Operator, *catalog.OperatorGroup, *catalog.Cast, *catalog.EventTrigger, *catalog.Publication:
			is = true
		default:
			is = was != nil
		}
		return !is
	})
	return is
}

// AfterPrepare keeps the table locks of a prepared transaction until the transaction is decided. The session releases coll as
// usual.
func (e *Node) AfterPrepare(coll *catalog.Collection) {
	if e.Config.Peers == nil {
		return
	}
	tables := coll.PreparedTables()
	e.Config.Peers.Keep(coll.Locks.Holder(), tables, coll.Locks.HandOver())
	e.takeLifts(coll)
}

// AfterPrepared corresponds to AfterCommit for a prepared transaction that has committed or rolled back, from any session. The
// next sweep runs its jobs.
func (e *Node) AfterPrepared(ctx context.Context, p *catalog.Prepared) {
	if p.Changes {
		err := e.Config.Source.Refresh(context.WithoutCancel(ctx))
		if err == nil {
			err = e.Config.Source.Announce(ctx)
		}
		if err != nil {
			e.Log.Warn("the schema change of a prepared transaction cannot be announced, so nodes see it some seconds late", "error", err)
		}
	}
	if e.Config.Peers != nil && p.Holds() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTimeout)
		defer cancel()
		e.Config.Peers.Decided(ctx, p.ID)
	}
}

// AfterUnknown handles a transaction whose commit has an unknown outcome. It keeps the schema locks until the node has read the
// outcome. The session releases coll as usual, which has no effect on these locks.
func (e *Node) AfterUnknown(coll *catalog.Collection) {
	if !coll.HasChanges() || e.Ctx.Err() != nil {
		return
	}
	held := coll.Locks.Detach()
	e.Go(func() {
		defer held.Release()
		for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
			err := e.Config.Source.Refresh(e.Ctx)
			if err == nil {
				if err = e.Config.Source.Announce(e.Ctx); err == nil {
					return
				}
			}
			timer := time.NewTimer(pause)
			select {
			case <-timer.C:
				e.Log.Warn("the outcome of a schema change cannot be read, so its tables stay locked; the node retries", "error", err)
			case <-e.Ctx.Done():
				timer.Stop()
				return
			}
		}
	})
}

// Unplaced removes the position from an error, for statements where PostgreSQL reports none.
func Unplaced(err error) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || e.ByteOffset == 0 {
		return err
	}
	c := *e
	c.ByteOffset = 0
	return &c
}

// Firings maps the words before TRIGGER and RULE to their meaning.
var Firings = map[string]catalog.Firing{
	"enable": catalog.FiringOrigin, "disable": catalog.FiringDisabled, "enable replica": catalog.FiringReplica, "enable always": catalog.FiringAlways,
}

// Warning sends a WARNING to the client.
func (x *Txn) Warning(code sqlstate.Code, format string, args ...any) {
	e := sqlstate.New(code, format, args...)
	e.Severity = "WARNING"
	x.Session.Notice(e)
}

const (
	// smallRows is the maximum size of a table that a statement changes under a schema lock, which is faster. If the lock is not
	// available within smallSchemaLockWait, the change is made online.
	smallRows           = 1000
	SmallSchemaLockWait = 250 * time.Millisecond
)

// Quickly runs a statement under a schema lock if the table is small. It returns done = false if the table is too large or stays
// in use. The caller then makes the change online.
func (x *Txn) Quickly(t *catalog.Table, fn func(x *Txn) error) (done bool, err error) {
	if small, err := x.Small(t); !small || err != nil {
		return err != nil, err
	}
	err = x.ApartOrHere(Mode{LockWait: SmallSchemaLockWait}, fn)
	if TableInUse(err) {
		return false, nil
	}
	return true, err
}

// TableInUse reports whether a schema lock has failed because the table is in use or a node does not answer. An online change can
// wait in both cases.
func TableInUse(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.LockNotAvailable || code == sqlstate.CannotConnectNow
}

// Small reports whether a table has at most smallRows rows. A temporary table always counts as small, because it has no other users.
func (x *Txn) Small(t *catalog.Table) (bool, error) {
	if t.Persistence == 't' {
		return true, nil
	}
	b := kv.Batch{Header: kv.Header{ReadTS: x.Node.Config.DB.Now()}}
	span := t.IndexSpan(&t.Primary)
	b.Ops = []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, MaxRows: smallRows + 1, Rows: new(kv.Rows)}}
	err := x.Node.Config.DB.Send(x.Ctx, &b)
	return err == nil && b.Ops[0].Rows.Count <= smallRows, err
}

// ErrNeedsSession is the error if a job cannot make a change because it calls user-defined functions. These must run in the
// session's transaction, as the owner of the table. Only CREATE INDEX CONCURRENTLY returns the error to the client.
var ErrNeedsSession = sqlstate.Unsupported("CREATE INDEX CONCURRENTLY with calls of user-defined functions").
	WithHint("Omit CONCURRENTLY. The build then blocks writers.")

// CommitAfter prevents the transaction from committing before a timestamp.
func (x *Txn) CommitAfter(ts hlc.Timestamp) error {
	if t, ok := x.Catalog.Txn().(windowed); ok {
		t.SetWindow(ts, 0) // for a transaction that keeps its snapshot; the commit sets the end of the window
	}
	return x.CatchUp(ts)
}
