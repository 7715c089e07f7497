package schemachange

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// statement is the execution of one DDL statement.
type statement struct {
	e    *Executor
	s    Session
	coll *catalog.Collection
	ctx  context.Context

	// direct means that data of new indexes may be written outside of the transaction. This requires that the transaction's
	// snapshot can move forward to see them.
	direct bool
	// schemaLockWait limits the wait for other users of a table. If it is 0, lock_timeout applies.
	schemaLockWait time.Duration
	// callsRoutines means that a bound expression calls user-defined functions. Only a session can run them.
	callsRoutines bool
	// unlocked means that the statement changes tables without a schema lock, in a step of an online change.
	unlocked bool
	// inheriting means that a partition is changed because its parent is.
	inheriting bool
	// replacesTrigger means that the statement is CREATE OR REPLACE TRIGGER, which also replaces the triggers of partitions.
	replacesTrigger bool
	// retyping means that a typed table is changed because its type is.
	retyping bool
	// watched means that event triggers fire for the statement. They belong to the session's transaction, so the statement must not
	// commit parts of its work separately.
	watched bool
	// tag is the tag of the statement for event triggers. dropped has the objects that DROP has removed, if the statement is watched.
	tag     string
	dropped []droppedPart
	// authorized means that the privileges on the named objects have been checked.
	authorized bool
}

// snapshotKeeper is a transaction that may have to keep its snapshot, as at REPEATABLE READ.
type snapshotKeeper interface{ KeepsSnapshot() bool }

// Execute runs a statement in the session's transaction. Errors are *sqlstate.Error with PostgreSQL's text, or control errors of
// the layers below.
func (e *Executor) Execute(ctx context.Context, s Session, stmt ast.Statement) error {
	x := &statement{e: e, s: s, coll: s.Catalog(), ctx: ctx}
	t, ok := x.coll.Txn().(snapshotKeeper)
	x.direct = ok && !t.KeepsSnapshot()
	var frozen *catalog.Collection
	x.tag = eventTag(stmt)
	if x.watched = x.tag != "" && x.watches(x.tag); x.watched {
		if err := x.fire(&catalog.Event{Name: commandStart, Tag: x.tag}); err != nil {
			return err
		}
		frozen = x.coll.Frozen()
	}
	start, before := e.cfg.Source.Snapshot(), changes(x.coll)
	if err := x.execute(stmt); err != nil {
		return err
	}
	if err := x.checkChanges(before); err != nil {
		return err
	}
	if err := x.verifyDependencies(stmt, start, before); err != nil {
		return err
	}
	if err := x.retype(); err != nil || !x.watched {
		return err
	}
	if err := x.fireDrop(stmt, frozen); err != nil {
		return err
	}
	return x.fire(&catalog.Event{Name: commandEnd, Tag: x.tag})
}

// mayCommitInSteps reports whether the statement may commit parts of its work separately.
func (x *statement) mayCommitInSteps() bool { return !x.watched && x.s.Alone() }

func (x *statement) execute(stmt ast.Statement) error {
	switch stmt := stmt.(type) {
	case *ast.CreateTable:
		return x.createTable(stmt)
	case *ast.CreateTableAs:
		return x.createTableAs(stmt)
	case *ast.RefreshMaterializedView:
		return x.refresh(stmt)
	case *ast.CreateView:
		return x.createView(stmt)
	case *ast.CreateSchema:
		return x.createSchema(stmt)
	case *ast.CreateDatabase:
		return x.createDatabase(stmt)
	case *ast.DropDatabase:
		return x.dropDatabase(stmt)
	case *ast.CreateEnum:
		return x.createEnum(stmt)
	case *ast.AlterEnum:
		return x.alterEnum(stmt)
	case *ast.CreateComposite:
		return unplaced(x.createComposite(stmt))
	case *ast.CreateRange:
		return x.createRange(stmt)
	case *ast.AlterComposite:
		return x.alterComposite(stmt)
	case *ast.CreateDomain:
		return unplaced(x.createDomain(stmt))
	case *ast.AlterDomain:
		return unplaced(x.alterDomain(stmt))
	case *ast.CreateFunction:
		return x.createFunction(stmt)
	case *ast.CreateAggregate:
		return unplaced(x.createAggregate(stmt))
	case *ast.AlterFunction:
		return x.changeFunction(stmt.Kind, stmt.Name, stmt.Args, func(f *catalog.Function) error {
			if f.Aggregate != nil {
				return sqlstate.New(sqlstate.WrongObjectType, "%q is an aggregate function", f.Name)
			}
			if err := x.functionOptions(f, stmt.Options); err != nil {
				return err
			}
			return x.functionSettings(f, stmt.Settings)
		})
	case *ast.Rename:
		return x.rename(stmt)
	case *ast.AlterSchema:
		return x.setSchema(stmt)
	case *ast.AlterOwner:
		return x.alterOwner(stmt)
	case *ast.Comment:
		return x.comment(stmt)
	case *ast.CreateRole:
		return x.createRole(stmt)
	case *ast.AlterRole:
		return x.alterRole(stmt)
	case *ast.DropRole:
		return x.dropRole(stmt)
	case *ast.GrantRole:
		return x.grantRole(stmt)
	case *ast.Grant:
		return x.grant(stmt)
	case *ast.AlterDefaultPrivileges:
		return x.alterDefaultPrivileges(stmt)
	case *ast.ReassignOwned:
		return x.reassignOwned(stmt)
	case *ast.DropOwned:
		return x.dropOwned(stmt)
	case *ast.AlterSetting:
		return x.alterSetting(stmt)
	case *ast.AlterDatabase:
		return x.alterDatabase(stmt)
	case *ast.CreateSequence:
		return x.createSequence(stmt)
	case *ast.AlterSequence:
		return x.alterSequence(stmt)
	case *ast.Drop:
		return x.drop(stmt)
	case *ast.Undrop:
		return x.undrop(stmt)
	case *ast.Truncate:
		return x.truncate(stmt)
	case *ast.AlterTable:
		return x.alterTable(stmt)
	case *ast.CreateIndex:
		return x.createIndex(stmt)
	case *ast.Reindex:
		return x.reindex(stmt)
	case *ast.Cluster:
		return x.cluster(stmt)
	case *ast.CreatePolicy:
		return unplaced(x.policy(stmt))
	case *ast.CreateCollation:
		return x.createCollation(stmt)
	case *ast.CreateBaseType:
		return unplaced(x.createBaseType(stmt))
	case *ast.CreateOperatorGroup:
		return unplaced(x.createOperatorGroup(stmt))
	case *ast.AlterOperatorGroup:
		return unplaced(x.alterOperatorGroup(stmt))
	case *ast.CreateCast:
		return unplaced(x.createCast(stmt))
	case *ast.CreateOperator:
		return unplaced(x.createOperator(stmt))
	case *ast.AlterOperator:
		return unplaced(x.alterOperator(stmt))
	case *ast.AlterCollation:
		return x.refreshCollation(stmt)
	case *ast.CreateTextSearch:
		return x.createTextSearch(stmt)
	case *ast.AlterTextSearchDict:
		return x.alterTextSearchDict(stmt)
	case *ast.AlterTextSearchConfig:
		return x.alterTextSearchConfig(stmt)
	case *ast.CreateStatistics:
		return unplaced(x.createStatistics(stmt))
	case *ast.CreateSubscription:
		return x.createSubscription(stmt)
	case *ast.AlterSubscription:
		return x.alterSubscription(stmt)
	case *ast.CreateRule:
		return x.createRule(stmt)
	case *ast.CreateTrigger:
		return x.createTrigger(stmt)
	case *ast.CreateEventTrigger:
		return unplaced(x.createEventTrigger(stmt))
	case *ast.AlterEventTrigger:
		return x.alterEventTrigger(stmt)
	case *ast.CreatePublication:
		return x.createPublication(stmt)
	case *ast.AlterPublication:
		return x.alterPublication(stmt)
	case *ast.CreateExtension:
		return x.createExtension(stmt)
	case *ast.UpdateExtension:
		return x.updateExtension(stmt)
	}
	return sqlstate.Unsupported("%s", stmt.Tag())
}

// AfterCommit publishes the changes of a committed transaction on this node and informs the others. It also starts the deletion
// of data of dropped objects in the background.
//
// The session calls it before coll.Release, which releases the schema locks. When it returns, new statements on all nodes use the
// new version of a changed object. The error is nil once the changes are published on this node. Other nodes that cannot be
// reached find the changes themselves.
func (e *Executor) AfterCommit(ctx context.Context, coll *catalog.Collection) error {
	if !coll.HasChanges() {
		return nil
	}
	if err := e.cfg.Source.Publish(ctx, coll.Changes()); err != nil {
		e.log.Warn("a committed schema change cannot be announced, so nodes see it some seconds late", "error", err)
	}
	if lifts := e.takeLifts(coll); len(lifts) > 0 {
		runLifts(context.WithoutCancel(ctx), lifts)
	} else if e.cfg.Peers != nil && replaces(coll) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTimeout)
		defer cancel()
		if err := e.cfg.Peers.TakeUp(ctx); err != nil {
			e.log.Warn("some nodes have not confirmed a schema change, so they may see it some seconds late", "error", err)
		}
	}
	if jobs := e.jobs.Take(coll); len(jobs) > 0 {
		if e.ctx.Err() == nil {
			e.wg.Go(func() { e.finishJobs(jobs) })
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
func (e *Executor) AfterPrepare(coll *catalog.Collection) {
	if e.cfg.Peers == nil {
		return
	}
	tables := coll.PreparedTables()
	e.cfg.Peers.Keep(coll.Holder(), tables, coll.HandOver())
	e.takeLifts(coll)
}

// AfterPrepared corresponds to AfterCommit for a prepared transaction that has committed or rolled back, from any session. The
// next sweep runs its jobs.
func (e *Executor) AfterPrepared(ctx context.Context, p *catalog.Prepared) {
	if p.Changes {
		err := e.cfg.Source.Refresh(context.WithoutCancel(ctx))
		if err == nil {
			err = e.cfg.Source.Announce(ctx)
		}
		if err != nil {
			e.log.Warn("the schema change of a prepared transaction cannot be announced, so nodes see it some seconds late", "error", err)
		}
	}
	if e.cfg.Peers != nil && p.Holds() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTimeout)
		defer cancel()
		e.cfg.Peers.Decided(ctx, p.ID)
	}
}

// AfterUnknown handles a transaction whose commit has an unknown outcome. It keeps the schema locks until the node has read the
// outcome. The session releases coll as usual, which has no effect on these locks.
func (e *Executor) AfterUnknown(coll *catalog.Collection) {
	if !coll.HasChanges() || e.ctx.Err() != nil {
		return
	}
	held := coll.Detach()
	e.wg.Go(func() {
		defer held.Release()
		for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
			err := e.cfg.Source.Refresh(e.ctx)
			if err == nil {
				if err = e.cfg.Source.Announce(e.ctx); err == nil {
					return
				}
			}
			timer := time.NewTimer(pause)
			select {
			case <-timer.C:
				e.log.Warn("the outcome of a schema change cannot be read, so its tables stay locked; the node retries", "error", err)
			case <-e.ctx.Done():
				timer.Stop()
				return
			}
		}
	})
}

// unplaced removes the position from an error, for statements where PostgreSQL reports none.
func unplaced(err error) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || e.ByteOffset == 0 {
		return err
	}
	c := *e
	c.ByteOffset = 0
	return &c
}
