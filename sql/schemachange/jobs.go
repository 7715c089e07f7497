package schemachange

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// sweepInterval is the interval at which a node looks for abandoned jobs.
	sweepInterval = 5 * time.Second
	// guardPeriod is the minimum age at which the data of an abandoned job.Guard are deleted. Its transaction may still be
	// committing, and then needs these data.
	guardPeriod = 10 * time.Minute
	// otherPoll is the interval at which a statement checks its job after another process has claimed it.
	otherPoll = 200 * time.Millisecond
	// cleanupTimeout limits the cleanup after a failed statement.
	cleanupTimeout = 30 * time.Second
)

// clearBatch is the number of spans that one request deletes.
const clearBatch = 200

// BeforeCommit adds a job to a transaction that has dropped data. The job deletes the data. The session calls BeforeCommit before
// it commits a transaction that has changed the catalog.
func (e *Executor) BeforeCommit(ctx context.Context, coll *catalog.Collection) error {
	dropped, err := e.dropAtCommit(ctx, coll)
	if err != nil {
		return err
	}
	if err := e.dateNewIndexes(ctx, coll); err != nil {
		return err
	}
	spans := garbage(coll)
	for _, t := range dropped {
		spans = append(spans, t.Span())
	}
	if len(spans) == 0 {
		return nil
	}
	j, err := e.jobs.New(ctx, job.Clear, spans...)
	if err != nil {
		return err
	}
	e.jobs.Attach(coll, j)
	return coll.Txn().Put(ctx, j.Key(), j.Encode())
}

// dateNewIndexes sets Table.ValidFrom for indexes that a transaction with a fixed snapshot has built. Their entries are writes of
// the transaction, so older snapshots lack them. The statement could not set it, because the snapshot of the transaction is older
// too.
func (e *Executor) dateNewIndexes(ctx context.Context, coll *catalog.Collection) error {
	if t, ok := coll.Txn().(snapshotKeeper); !ok || !t.KeepsSnapshot() {
		return nil
	}
	var indexed []*catalog.Table
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		old, _ := was.(*catalog.Table)
		t, _ := is.(*catalog.Table)
		if old != nil && t != nil && old.Primary.ID == t.Primary.ID && slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool {
			return !slices.ContainsFunc(old.Indexes, func(y catalog.Index) bool { return x.ID == y.ID })
		}) {
			indexed = append(indexed, t.Clone().(*catalog.Table))
		}
		return true
	})
	for _, t := range indexed {
		t.ValidFrom = e.cfg.DB.Now()
		if err := coll.Put(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// Guard ensures that data in spans are deleted if the transaction does not commit. These data are written outside of the
// transaction, but only its commit makes them reachable. The caller must call Guard before it writes them.
func (e *Executor) Guard(ctx context.Context, coll *catalog.Collection, spans []keys.Span) error {
	j, err := e.jobs.New(ctx, job.Guard, spans...)
	if err != nil {
		return err
	}
	e.jobs.Attach(coll, j)
	return e.jobs.Write(ctx, j)
}

// garbage returns the spans of indexes that are unreachable after the transaction's commit.
func garbage(coll *catalog.Collection) []keys.Span {
	var out []keys.Span
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		if u, ok := was.(*catalog.Unreadable); ok && is == nil {
			if span, ok := u.Span(); ok {
				out = append(out, span)
			}
			return true
		}
		old, ok := was.(*catalog.Table)
		if !ok {
			return true
		}
		now, ok := is.(*catalog.Table)
		if !ok {
			out = append(out, old.Span())
			return true
		}
		live := map[uint32]bool{}
		for ix := range now.AllIndexes {
			live[ix.ID] = true
		}
		for ix := range old.AllIndexes {
			if !live[ix.ID] {
				out = append(out, old.IndexSpan(ix))
			}
		}
		return true
	})
	return out
}

// reachable reports whether the node's catalog snapshot contains the object or index of a span.
func (e *Executor) reachable(span keys.Span) bool {
	if db, ok := catalog.LargeObjectDatabase(span.Start); ok {
		return e.cfg.Source.Snapshot().ByID(db) != nil
	}
	if id, ok := objectOfRow(span.Start); ok {
		return e.cfg.Source.Snapshot().ByID(id) != nil
	}
	id, rest, ok := keys.DecodeTable(span.Start)
	if !ok || catalog.ID(id) < catalog.FirstUserID {
		return true // not data of a table
	}
	d := e.cfg.Source.Snapshot().ByID(catalog.ID(id))
	t, ok := d.(*catalog.Table)
	if !ok {
		return d != nil // an unreadable descriptor may still refer to the data
	}
	if len(rest) < 4 {
		return true
	}
	for ix := range t.AllIndexes {
		if ix.ID == binary.BigEndian.Uint32(rest) {
			return true
		}
	}
	return false
}

// clear deletes the data of an unreachable span. It first waits until the index is in no node's catalog snapshot, and in no table
// version that a transaction uses.
func (e *Executor) clear(ctx context.Context, j *job.Job) error {
	for _, s := range j.Spans {
		if id, _, ok := keys.DecodeTable(s.Start); ok {
			if err := e.drain(ctx, catalog.ID(id)); err != nil {
				return err
			}
		}
	}
	if err := e.cfg.Source.AwaitAdopted(ctx, e.cfg.DB.Now()); err != nil {
		return err
	}
	for spans := range slices.Chunk(j.Spans, clearBatch) {
		var b kv.Batch
		for _, s := range spans {
			if e.reachable(s) {
				return fmt.Errorf("span at %x is in use and cannot be deleted", s.Start)
			}
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpDeleteRange, Key: s.Start, EndKey: s.End})
		}
		if err := e.cfg.DB.Send(ctx, &b); err != nil {
			return err
		}
	}
	return e.jobs.Delete(ctx, j)
}

// finishJobs runs the jobs of a committed transaction.
func (e *Executor) finishJobs(jobs []*job.Job) {
	for _, j := range jobs {
		var err error
		if j.Kind == job.Clear {
			err = e.clear(e.ctx, j)
		} else {
			err = e.finishGuard(e.ctx, j)
		}
		e.jobs.Release(j)
		if err != nil && e.ctx.Err() == nil {
			e.log.Info("the clean-up after a schema change has failed; the node retries later", "job", j.ID, "error", err)
		}
	}
}

// finishGuard ends the Guard of a committed transaction. It deletes the data of copied tables that the transaction has dropped
// again, or has undone with a savepoint.
func (e *Executor) finishGuard(ctx context.Context, j *job.Job) error {
	needed := func(s keys.Span) bool {
		_, index, _ := keys.DecodeTable(s.Start)
		_, system := objectOfRow(s.Start)
		return len(index) > 0 && !system || e.reachable(s)
	}
	if j.Spans = slices.DeleteFunc(slices.Clone(j.Spans), needed); len(j.Spans) > 0 {
		if err := e.cfg.Source.Refresh(ctx); err != nil { // the commit may not have been published
			return err
		}
		if j.Spans = slices.DeleteFunc(j.Spans, needed); len(j.Spans) > 0 {
			return e.clear(ctx, j)
		}
	}
	return e.jobs.Delete(ctx, j)
}

// sweepLoop calls Sweep periodically until Close. It also discards the cached numbers of dropped objects.
func (e *Executor) sweepLoop() {
	for pruned := time.Now(); ; {
		if err := e.Sweep(e.ctx); err != nil && e.ctx.Err() == nil {
			e.log.Warn("the jobs of schema changes cannot run, so interrupted changes and the deletion of dropped data wait; the node retries", "error", err)
		}
		if time.Since(pruned) > time.Minute {
			e.Counters.Prune(e.cfg.Source.Snapshot())
			pruned = time.Now()
		}
		select {
		case <-tick.After(sweepInterval):
		case <-e.ctx.Done():
			return
		}
	}
}

// Sweep runs the jobs of processes that have stopped, and the jobs of this process that have failed. It starts long jobs without
// waiting for them.
func (e *Executor) Sweep(ctx context.Context) error {
	jobs, err := e.jobs.SchemaChanges(ctx)
	if err != nil || len(jobs) == 0 {
		return err
	}
	var holders []lease.Holder
	for _, j := range jobs {
		if j.Node != e.cfg.Source.Node() && holders == nil {
			if holders, err = e.cfg.Source.Holders(ctx); err != nil {
				return err
			}
		}
	}
	live := func(node keys.NodeID) bool {
		return slices.ContainsFunc(holders, func(h lease.Holder) bool { return h.Node == node })
	}
	jobs = slices.DeleteFunc(jobs, func(j *job.Job) bool { return j.Status == job.Paused || !e.jobs.Abandoned(j, live) })
	if len(jobs) == 0 {
		return nil
	}
	// Data of prepared transactions are not abandoned. If such a transaction commits after this point, the refreshed catalog
	// snapshot shows that its data are reachable.
	prepared, err := catalog.PreparedTransactions(ctx, e.cfg.DB)
	if err != nil {
		return err
	}
	if err := e.cfg.Source.Refresh(ctx); err != nil {
		return err
	}
	now := e.cfg.DB.Now()
	var errs []error
	for _, j := range jobs {
		var err error
		switch {
		case j.Kind == job.Index || j.Kind == job.Constraint:
			err = e.resume(ctx, j)
		case j.Kind == job.Temp:
			if err = e.jobs.Claim(ctx, j); err == nil {
				err = e.dropTemp(ctx, j)
				e.jobs.Release(j)
			}
			if errors.Is(err, job.ErrTaken) {
				err = nil
			}
		case j.Kind == job.Clear:
			err = e.clear(ctx, j)
		case j.Created.Add(guardPeriod) > now:
		case writtenBy(prepared, j.Spans):
		case slices.ContainsFunc(j.Spans, e.reachable):
			err = e.jobs.Delete(ctx, j) // the transaction has committed
		default:
			err = e.clear(ctx, j)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("job %d: %w", j.ID, err))
		}
	}
	return errors.Join(errs...)
}

// writtenBy reports whether one of the prepared transactions has changed a table whose data are in the spans.
func writtenBy(list []*catalog.Prepared, spans []keys.Span) bool {
	return slices.ContainsFunc(spans, func(s keys.Span) bool {
		id, _, ok := keys.DecodeTable(s.Start)
		return ok && slices.ContainsFunc(list, func(p *catalog.Prepared) bool {
			return slices.ContainsFunc(p.Tables, func(t catalog.PreparedTable) bool {
				return t.ID == catalog.ID(id) && t.Keeps == catalog.HoldAll
			})
		})
	})
}

// resume claims the job of a process that has stopped, and continues it in the background.
func (e *Executor) resume(ctx context.Context, j *job.Job) error {
	switch err := e.jobs.Claim(ctx, j); {
	case errors.Is(err, job.ErrTaken):
		return nil
	case err != nil:
		return err
	}
	if j.Status == job.Paused {
		e.jobs.Release(j)
		e.log.Warn("an interrupted schema change is paused; resume or cancel its job", "event", "job", "subject", jobName(j), "error", j.Error)
		return nil
	}
	e.log.Info("this node continues an interrupted schema change", "event", "job", "subject", jobName(j), "table", j.Table, "object", j.Object, "rows", j.Rows)
	e.wg.Go(func() {
		defer e.jobs.Release(j)
		if err := e.runJob(e.ctx, j); err != nil && e.ctx.Err() == nil {
			guard.Log(e.log, err, "a schema change, which is undone", "job", j.ID)
			e.log.Warn("an interrupted schema change has failed and is undone; run its statement again", "event", "job", "subject", jobName(j),
				"table", j.Table, "object", j.Object, "error", err)
		}
	})
	return nil
}

// jobName returns the subject of an event about a job.
func jobName(j *job.Job) string { return fmt.Sprintf("job %d", j.ID) }

// runJob runs a job that builds an index or validates a constraint, from its last saved state. If it fails, the incomplete object
// is removed. If the process is stopping, the object stays and another process continues.
func (e *Executor) runJob(ctx context.Context, j *job.Job) error {
	work, undo := e.buildIndex, e.removeIndex
	if j.Kind == job.Constraint {
		work, undo = e.validateConstraint, e.removeConstraint
	}
	var memory Share
	if e.cfg.JobMemory != nil {
		memory = e.cfg.JobMemory()
		defer memory.Forget()
	}
	var err error = sqlstate.New(sqlstate.QueryCanceled, "job %d was cancelled", j.ID)
	if j.Status != job.Cancelling {
		err = guard.Run(func() error {
			return j.Work(ctx, func() error { return work(ctx, j, memory) })
		})
	}
	if err == nil || e.ctx.Err() != nil {
		return err
	}
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if uerr := undo(clean, j); uerr != nil && !errors.Is(uerr, job.ErrTaken) {
		e.log.Warn("a failed schema change cannot be undone yet, so its incomplete index or constraint remains; the node retries", "job", j.ID, "table", j.Table, "object", j.Object, "error", uerr)
	}
	return err
}

// afterStep handles the error of a step of a job. It returns more = true if the job continues with the next step, or repeats a
// step whose outcome is unknown. If another process has the job, it waits until done returns true.
func (e *Executor) afterStep(ctx context.Context, err error, done func() (bool, error)) (more bool, _ error) {
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, job.ErrTaken):
		return false, e.awaitOther(ctx, done)
	case kv.IsAmbiguous(err):
		return true, e.cfg.Source.Refresh(ctx)
	}
	return false, err
}

// awaitOther waits until another process has finished a job.
func (e *Executor) awaitOther(ctx context.Context, done func() (bool, error)) error {
	for {
		if err := e.cfg.Source.Refresh(ctx); err != nil {
			return err
		}
		if ok, err := done(); ok || err != nil {
			return err
		}
		if kv.Sleep(ctx, otherPoll/2+rand.N(otherPoll)) != nil {
			return context.Cause(ctx)
		}
	}
}

// Queue returns the jobs as this process sees them. The node's job.Runner shares it.
func (e *Executor) Queue() *job.Queue { return e.jobs }

// Jobs returns the schema-change jobs of all nodes, with their present steps.
func (e *Executor) Jobs(ctx context.Context) ([]*job.Job, error) {
	jobs, err := e.jobs.SchemaChanges(ctx)
	for _, j := range jobs {
		switch j.Kind {
		case job.Index:
			j.Step = e.stepOf(j)
		case job.Constraint:
			j.Step = "reading rows"
		}
	}
	return jobs, err
}

// stepOf returns the state of a job's index as text.
func (e *Executor) stepOf(j *job.Job) string {
	_, ix, err := e.indexOf(j)
	if err != nil {
		return ""
	}
	switch ix.State {
	case catalog.IndexDeleteOnly:
		return "waiting for transactions from before"
	case catalog.IndexWriteOnly:
		return "entering rows"
	}
	return "waiting for snapshots from before"
}
