package exec

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A correlated subquery or a LATERAL join runs once for each outer row. If its tables are on other nodes, each run would need its own
// round trips. So an operator first makes dry runs for a whole batch of outer rows:
//
//  1. The query runs for each row, with operators of its own. Its reads go to a run.ReadCache, and find nothing where that has no answer.
//  2. One round reads all that was missing.
//  3. These steps repeat until nothing is missing. Each repetition gets one dependent read further.
//
// The real runs then find their reads in the cache. The results and errors of a dry run are discarded, so it only chooses what is read
// early. The statement does not write, and the transaction keeps the early reads valid like any others. So no result changes.

// dryRunsMax limits the repetitions for one batch.
const dryRunsMax = 8

// dryRun prepares the correlated queries of an operator. They are in exprs, or lateral is such a query.
type dryRun struct {
	r       *execution
	exprs   []expr.Expr
	lateral plan.PhysNode
	// tables are the tables that the queries read.
	tables []run.TableSpans
}

// newDryRun returns the dry run for expressions, or nil if they need or permit none.
func newDryRun(r *execution, exprs ...expr.Expr) (d *dryRun) {
	correlated := func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		return ok && q.Correlated
	}
	for _, e := range exprs {
		if !plan.Contains(e, correlated) {
			continue
		}
		if d == nil {
			d = &dryRun{r: r}
		}
		if known := len(d.tables); d.permitsExpr(e) {
			d.exprs = append(d.exprs, e)
		} else {
			d.tables = d.tables[:known]
		}
	}
	return d
}

// Prefetchers returns the dry run for each condition, or nil if no condition has one.
func (r *execution) Prefetchers(conds []expr.Expr) (list []run.Prefetcher) {
	for i, c := range conds {
		if d := newDryRun(r, c); d != nil {
			if list == nil {
				list = make([]run.Prefetcher, len(conds))
			}
			list[i] = d.prepare
		}
	}
	return list
}

// lateralDryRun is like newDryRun for the right side of a LATERAL join.
func lateralDryRun(r *execution, right plan.PhysNode) *dryRun {
	if d := (&dryRun{r: r, lateral: right}); d.permits(right) {
		return d
	}
	return nil
}

// permits reports whether a plan may run on incomplete data, and adds its tables. It must end soon on any rows, read only through
// indexes, and call no user-defined functions.
func (d *dryRun) permits(n plan.PhysNode) bool {
	ok := true
	switch n := n.(type) {
	case *plan.PTableScan:
		ok = n.Bounds != nil && !n.Bounds.MaySeek() && n.Lock == nil && n.Index.StoredAsBTree()
		d.addTable(n.Table)
	case *plan.PLookupJoin:
		d.addTable(n.Table)
	case *plan.PAggregate:
		ok = !slices.ContainsFunc(n.Aggs, func(a plan.AggCall) bool { return a.Call.OwnTraits().Any(forbidsDryRun) })
	case *plan.PSort:
		ok = !n.Nearest
	case *plan.PValues, *plan.PFilter, *plan.PProject, *plan.PLimit, *plan.PDistinct, *plan.PMemoize, *plan.PAppend,
		*plan.PNestLoop, *plan.PHashJoin, *plan.PMergeJoin:
	default:
		return false
	}
	plan.EachPhysExpr(n, func(e expr.Expr) { ok = ok && d.permitsExpr(e) })
	return ok && !slices.ContainsFunc(n.Kids(), func(k plan.PhysNode) bool { return !d.permits(k) })
}

const forbidsDryRun = expr.MayRunUserCode | expr.CallsVolatile

func (d *dryRun) permitsExpr(e expr.Expr) bool {
	return !plan.Contains(e, func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		return e.OwnTraits().Any(forbidsDryRun) || ok && !d.permits(q.Plan.(*plan.Subplan).Phys)
	})
}

func (d *dryRun) addTable(t *catalog.Table) {
	start := keys.TablePrefix(nil, uint32(t.ID))
	d.tables = append(d.tables, run.TableSpans{All: keys.Span{Start: start, End: keys.PrefixEnd(start)}, Rows: t.IndexSpan(&t.Primary)})
}

// prepare reads what the queries will need for the outer rows in b. d may be nil.
func (d *dryRun) prepare(b *types.Batch) error {
	if d == nil || b.Len() < 2 || !d.worthwhile() {
		return nil
	}
	r := d.r
	if r.Cache == nil {
		r.Cache = run.NewReadCache(&r.State)
	}
	r.Cache.MakeRoom()
	for range dryRunsMax {
		if more, err := r.Cache.Collect(d.tables, func() error { return d.run(b) }); !more || err != nil {
			return err
		}
	}
	return nil
}

// worthwhile reports whether a dry run is permitted and can save round trips.
func (d *dryRun) worthwhile() bool {
	r := d.r
	if !r.Batches || len(d.tables) == 0 || !r.OnlyReads() {
		return false
	}
	t := r.WithWrites()
	return r.ForceParallel || slices.ContainsFunc(d.tables, func(s run.TableSpans) bool { return !t.Local(s.All.Start, s.All.End, true) })
}

// run runs the queries once for each row of b. It fails only if the statement is cancelled.
func (d *dryRun) run(b *types.Batch) error {
	r, ec := d.r, d.r.Eval
	shared := *r.Env
	shared.Changes = new(stats.Changes)
	c := Context{Context: run.Context{Env: &shared, Statement: r.Statement}, Options: write.Options{Session: r.c.Session}, remote: r.c.remote}
	c.Txn.From, c.FastPaths = r.Cache, run.FastPaths{}
	dry := &execution{subs: make([]*subState, len(r.subs))}
	defer func(outer context.Context) { ec.Ctx = outer }(ec.Ctx)
	dry.start(r.Ctx, &c, r.Plan)
	var lateral subState
	defer func(runner expr.SubqueryRunner) {
		lateral.close()
		dry.closeSubqueries()
		ec.Subqueries = runner
	}(ec.Subqueries)
	ec.Subqueries = dry
	defer ec.Tentatively()()
	var row types.Row
	for k := range b.Len() {
		row = b.ReadRow(row[:0], b.RowAt(k))
		for _, e := range d.exprs {
			_, _ = e.Eval(ec, row)
		}
		if d.lateral != nil {
			_ = dry.runCorrelated(ec, &lateral, d.lateral, row, func(types.Row) (bool, error) { return true, nil })
		}
		if err := r.Canceled(); err != nil {
			return err
		}
	}
	return nil
}
