package change

import (
	"context"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// expectedPeriod is the time within which an expected transaction must commit. If the commit fails, all statements refresh the catalog for
	// this long.
	expectedPeriod = 2 * time.Second
	// commitTimeMin is the part of this period that must be left after all nodes have answered.
	commitTimeMin = 500 * time.Millisecond
	// PreparedPeriod limits COMMIT PREPARED of a schema change, because a prepared transaction has no deadline for its timestamp. If it were too
	// short, a fail-over would fail the commit. After a failed commit, all statements refresh the catalog for about this long.
	PreparedPeriod = time.Minute
)

// ExpectCommit keeps statements from reading the rows of a transaction with the definitions from before it. See "Changes with rows" in
// package lease. The session calls it before each attempt to commit. The result is the last timestamp at which the transaction may commit,
// or 0 if there is no limit.
func (e *Node) ExpectCommit(ctx context.Context, coll *catalog.Collection) (deadline hlc.Timestamp, err error) {
	if !mustBeExpected(coll) {
		return 0, nil
	}
	present, deadline, err := e.expect(ctx, coll.Locks.Holder().ID, expectedPeriod)
	if err == nil && coll.Locks.MayHaveWrittenAny() {
		coll.Txn().CommitNotBefore(present)
	}
	return deadline, err
}

// CheckPreparable refuses a transaction that ExpectPrepared cannot protect. A prepared SERIALIZABLE transaction may commit in the past, below
// the snapshots of statements that have their plans already.
func CheckPreparable(coll *catalog.Collection) error {
	if coll.MayCommitInPast() && coll.Locks.MayHaveWrittenAny() && mustBeExpected(coll) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot PREPARE a SERIALIZABLE transaction that has changed both rows and existing definitions").
			WithHint("Use REPEATABLE READ, or change the definitions in a separate transaction.")
	}
	return nil
}

// ExpectPrepared corresponds to ExpectCommit for COMMIT PREPARED of a schema change. After an error, the transaction stays prepared. The
// caller must commit within PreparedPeriod.
func (e *Node) ExpectPrepared(ctx context.Context, p *catalog.Prepared) error {
	_, _, err := e.expect(ctx, p.ID, takeUpTimeout+PreparedPeriod+expectedPeriod)
	return err
}

// expect makes all nodes expect a commit up to deadline. present is above all snapshots that they have taken before.
func (e *Node) expect(ctx context.Context, id kv.TxnID, period time.Duration) (present, deadline hlc.Timestamp, err error) {
	ctx, cancel := context.WithTimeout(ctx, takeUpTimeout)
	defer cancel()
	for ; ; period *= 2 { // a slow node can use up the period
		deadline = e.Config.DB.Now().Add(period)
		e.Config.Source.Expect(id, deadline)
		if !e.Config.Source.Alone() {
			if err := e.Config.Peers.Expect(ctx, id, deadline); err != nil {
				return 0, 0, err
			}
		}
		if present, err = e.Config.Clock.Present(ctx); err != nil || present.Add(commitTimeMin) <= deadline {
			return present, deadline, err
		}
	}
}

// mustBeExpected reports whether a plan from before the transaction could misread rows that it sees after the commit. A change of an enum
// counts even without rows, because other transactions can store a new label at once.
//
// A table with an exclusive lock does not count, because its readers wait. Nor does a new object, although it can hide another one in the search
// path. PostgreSQL has the same race there, and most migrations thus need no further round trip.
func mustBeExpected(coll *catalog.Collection) bool {
	if !coll.HasChanges() || coll.Temps().OnlyPrivate() {
		return false
	}
	for was := range coll.EachChange {
		if t, ok := was.(*catalog.Type); ok && t.SQLType().IsEnum() {
			return true
		}
	}
	return coll.Locks.MayHaveWrittenAny() && changesUnlocked(coll)
}

// changesUnlocked reports whether statements may still run with the earlier version of an object that the transaction has changed, as after REVOKE.
func changesUnlocked(coll *catalog.Collection) bool {
	for was := range coll.EachChange {
		if was != nil && !coll.Locks.Excludes(was.Head().ID, catalog.UseRead) {
			return true
		}
	}
	return false
}

// AfterCommit publishes the changes of a committed transaction on this node and informs the others. It also starts the deletion
// of data of dropped objects in the background.
//
// The session calls it before coll.Release, which releases the schema locks. When it returns, each new statement on each node sees
// the changes. If it cannot ensure this, it returns a warning for the client. The other nodes then find the changes themselves.
func (e *Node) AfterCommit(ctx context.Context, coll *catalog.Collection) (warning *sqlstate.Error) {
	if !coll.HasChanges() {
		return nil
	}
	if coll.Temps().OnlyPrivate() {
		if err := e.Config.Source.PublishPrivate(coll.Changes()); err != nil {
			coll.Path.Session.Lost(err)
		}
		return nil
	}
	changes := coll.Changes()
	c := commit{txn: coll.Locks.Holder().ID, before: e.Config.DB.Now(), lifts: coll.Locks.TakeLifts()}
	if !e.Config.Source.Alone() {
		c.rows, c.settle = catalog.RowsOf(changes), changesUnlocked(coll)
	}
	err := e.Config.Source.Publish(ctx, changes)
	if err == nil {
		e.Config.Source.Forget(c.txn)
	} else if coll.Path.Session != nil && coll.UsesTemporary() {
		coll.Path.Session.Lost(err)
	}
	var telling sync.WaitGroup // the two ways to tell other nodes share their round trips
	telling.Go(func() {
		if err == nil {
			err = e.Config.Source.Announce(ctx)
		}
		if err != nil {
			e.Log.Warn("a committed schema change cannot be announced, so nodes see it some seconds late", "error", err)
		}
	})
	warning = e.awaitOthers(ctx, c)
	telling.Wait()
	if jobs := e.Queue.Take(coll); len(jobs) > 0 && e.Ctx.Err() == nil {
		e.Go(func() { e.finishJobs(jobs) })
	}
	return warning
}

// takeUpTimeout limits the calls of expect and awaitOthers.
const takeUpTimeout = 10 * time.Second

// commit describes a committed transaction for awaitOthers. rows and lifts may be nil.
type commit struct {
	txn kv.TxnID
	// before is a timestamp above that of the commit.
	before hlc.Timestamp
	rows   map[catalog.ID]catalog.Row
	lifts  []func(context.Context)
	// settle is as in Peers.TakeUp.
	settle bool
}

// awaitOthers waits until each other node has the changes of a commit, or has lost its catalog lease.
//
// A new object needs this wait as much as a changed one. Its name can hide another object in the search path, and a node that
// finds that object has no reason to ask.
func (e *Node) awaitOthers(ctx context.Context, c commit) (warning *sqlstate.Error) {
	calling, cancel := context.WithTimeout(context.WithoutCancel(ctx), takeUpTimeout)
	defer cancel()
	err := e.Config.Peers.TakeUp(calling, c.txn, c.rows, c.settle)
	runLifts(calling, c.lifts)
	if err != nil {
		// A node can keep its lease although it does not answer this one. Its lease says how recent its catalog is.
		if err = e.Config.Source.AwaitAdopted(ctx, c.before); err == nil && c.settle {
			err = kv.Sleep(ctx, hlc.MaxWidth) // the clock uncertainty of that node is unknown
		}
	}
	if err == nil {
		return nil
	}
	e.Log.Warn("some nodes have not confirmed a schema change, so they may see it some seconds late", "error", err)
	return &sqlstate.Error{
		Severity: "WARNING", Code: sqlstate.Warning, Message: "some nodes have not confirmed the schema change",
		Detail: "The transaction has committed, but statements on these nodes may use the earlier definitions for some seconds.",
	}
}

// AfterPrepare keeps the table locks of a prepared transaction until the transaction is decided. The session releases coll as
// usual.
func (e *Node) AfterPrepare(coll *catalog.Collection) {
	e.Config.Peers.Keep(coll.Locks.Holder(), coll.PreparedTables())
	coll.Locks.TakeLifts() // Peers.Decided releases the locks
}

// AfterPrepared corresponds to AfterCommit for a prepared transaction that has committed or rolled back, from any session. The
// next sweep runs its jobs.
func (e *Node) AfterPrepared(ctx context.Context, p *catalog.Prepared) (warning *sqlstate.Error) {
	committed := e.Config.DB.Now()
	if p.Changes {
		err := e.Config.Source.Refresh(context.WithoutCancel(ctx))
		if err == nil {
			e.Config.Source.Forget(p.ID)
			err = e.Config.Source.Announce(ctx)
		}
		if err != nil {
			e.Log.Warn("the schema change of a prepared transaction cannot be announced, so nodes see it some seconds late", "error", err)
		}
	}
	if p.Holds() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTimeout)
		defer cancel()
		e.Config.Peers.Decided(ctx, p.ID)
	}
	if !p.Changes {
		return nil
	}
	return e.awaitOthers(ctx, commit{txn: p.ID, before: committed, settle: true})
}

// AfterUnknown handles a transaction whose commit has an unknown outcome. It keeps the schema locks until the node has read the
// outcome. The session releases coll as usual, which has no effect on these locks.
func (e *Node) AfterUnknown(coll *catalog.Collection) {
	if coll.Temps().OnlyPrivate() || e.Ctx.Err() != nil {
		return
	}
	e.Config.Source.EndSole()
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

// CommitAfter prevents the transaction from committing before a timestamp.
func (x *Txn) CommitAfter(ts hlc.Timestamp) error {
	x.Catalog.Txn().Control().SetWindow(ts, 0) // for a transaction that keeps its snapshot; the commit sets the end of the window
	return x.CatchUp(ts)
}
