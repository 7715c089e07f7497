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
// round trips. So an operator first makes dry runs of the runs for a whole batch of outer rows:
//
//  1. The query runs for each row, with operators of its own. Its reads go to a readCache, and find nothing where that has no answer.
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
func newDryRun(r *execution, exprs ...expr.Expr) (h *dryRun) {
	correlated := func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		return ok && q.Correlated
	}
	for _, e := range exprs {
		if !plan.Contains(e, correlated) {
			continue
		}
		if h == nil {
			h = &dryRun{r: r}
		}
		if known := len(h.tables); h.permitsExpr(e) {
			h.exprs = append(h.exprs, e)
		} else {
			h.tables = h.tables[:known]
		}
	}
	return h
}

// Prefetchers returns the dry run for each condition, or nil if no condition has one.
func (r *execution) Prefetchers(conds []expr.Expr) (list []run.Prefetcher) {
	for i, c := range conds {
		if h := newDryRun(r, c); h != nil {
			if list == nil {
				list = make([]run.Prefetcher, len(conds))
			}
			list[i] = h.prepare
		}
	}
	return list
}

// lateralDryRun is like newDryRun for the right side of a LATERAL join.
func lateralDryRun(r *execution, right plan.PhysNode) *dryRun {
	if h := (&dryRun{r: r, lateral: right}); h.permits(right) {
		return h
	}
	return nil
}

// permits reports whether a plan may run on incomplete data, and adds its tables. It must end soon on any rows, read only through
// indexes, and call no user-defined functions.
func (h *dryRun) permits(n plan.PhysNode) bool {
	ok := true
	switch n := n.(type) {
	case *plan.PTableScan:
		ok = n.Bounds != nil && n.Lock == nil && n.Index.StoredAsBTree()
		h.addTable(n.Table)
	case *plan.PLookupJoin:
		h.addTable(n.Table)
	case *plan.PAggregate:
		ok = !slices.ContainsFunc(n.Aggs, func(a plan.AggCall) bool { return a.Call.OwnTraits().Any(forbidsDryRun) })
	case *plan.PSort:
		ok = !n.Nearest
	case *plan.PValues, *plan.PFilter, *plan.PProject, *plan.PLimit, *plan.PDistinct, *plan.PMemoize, *plan.PAppend,
		*plan.PNestLoop, *plan.PHashJoin, *plan.PMergeJoin:
	default:
		return false
	}
	plan.EachPhysExpr(n, func(e expr.Expr) { ok = ok && h.permitsExpr(e) })
	return ok && !slices.ContainsFunc(n.Kids(), func(k plan.PhysNode) bool { return !h.permits(k) })
}

const forbidsDryRun = expr.CallsUserCode | expr.ChecksDomain | expr.CallsVolatile

func (h *dryRun) permitsExpr(e expr.Expr) bool {
	return !plan.Contains(e, func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		return e.OwnTraits().Any(forbidsDryRun) || ok && !h.permits(q.Plan.(*plan.Subplan).Phys)
	})
}

func (h *dryRun) addTable(t *catalog.Table) {
	start := keys.TablePrefix(nil, uint32(t.ID))
	h.tables = append(h.tables, run.TableSpans{All: keys.Span{Start: start, End: keys.PrefixEnd(start)}, Rows: t.IndexSpan(&t.Primary)})
}

// prepare reads what the queries will need for the outer rows in b. h may be nil.
func (h *dryRun) prepare(b *types.Batch) error {
	if h == nil || b.Len() < 2 || !h.worthwhile() {
		return nil
	}
	r := h.r
	if r.Cache == nil {
		r.Cache = run.NewReadCache(&r.State)
	}
	r.Cache.MakeRoom()
	for range dryRunsMax {
		if more, err := r.Cache.Collect(h.tables, func() error { return h.run(b) }); !more || err != nil {
			return err
		}
	}
	return nil
}

// worthwhile reports whether a dry run is permitted and can save round trips.
func (h *dryRun) worthwhile() bool {
	r := h.r
	if !r.Batches || len(h.tables) == 0 || !r.OnlyReads() {
		return false
	}
	t := r.WithWrites()
	return r.ForceParallel || slices.ContainsFunc(h.tables, func(s run.TableSpans) bool { return !t.Local(s.All.Start, s.All.End) })
}

// run runs the queries once for each row of b. It fails only if the statement is cancelled.
func (h *dryRun) run(b *types.Batch) error {
	r, ec := h.r, h.r.Eval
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
	var row types.Row
	for k := range b.Len() {
		row = b.ReadRow(row[:0], b.RowAt(k))
		for _, e := range h.exprs {
			_, _ = e.Eval(ec, row)
		}
		if h.lateral != nil {
			_ = dry.runCorrelated(ec, &lateral, h.lateral, row, func(types.Row) (bool, error) { return true, nil })
		}
		if err := r.Canceled(); err != nil {
			return err
		}
	}
	return nil
}
