package change

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
)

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
	if lifts := coll.Locks.TakeLifts(); len(lifts) > 0 {
		runLifts(context.WithoutCancel(ctx), lifts)
	} else if e.Config.Peers != nil && replaces(coll) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), liftTimeout)
		defer cancel()
		if err := e.Config.Peers.TakeUp(ctx); err != nil {
			e.Log.Warn("some nodes have not confirmed a schema change, so they may see it some seconds late", "error", err)
		}
	}
	if jobs := e.Queue.Take(coll); len(jobs) > 0 && e.Ctx.Err() == nil {
		e.Go(func() { e.finishJobs(jobs) })
	}
	return nil
}

// replaces reports whether other nodes might use outdated definitions until they have the changes: an earlier version of an
// object, or another function or operator of the same name. A new schema also counts, because nodes skip "$user" in the search path
// if they know no such schema. Other new objects are no problem, because nodes look up unknown names.
func replaces(coll *catalog.Collection) (is bool) {
	coll.EachChange(func(was, now catalog.Descriptor) bool {
		switch now := now.(type) {
		case *catalog.Schema:
			is = was != nil || !now.Temporary()
		case *catalog.Function, *catalog.Operator, *catalog.OperatorGroup, *catalog.Cast, *catalog.EventTrigger, *catalog.Publication,
			*catalog.PublicationMember:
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
	e.Config.Peers.Keep(coll.Locks.Holder(), coll.PreparedTables())
	coll.Locks.TakeLifts() // Peers.Decided releases the locks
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

// CommitAfter prevents the transaction from committing before a timestamp.
func (x *Txn) CommitAfter(ts hlc.Timestamp) error {
	if t, ok := x.Catalog.Txn().(windowed); ok {
		t.SetWindow(ts, 0) // for a transaction that keeps its snapshot; the commit sets the end of the window
	}
	return x.CatchUp(ts)
}
