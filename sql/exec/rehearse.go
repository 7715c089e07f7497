package exec

import (
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A correlated subquery or a LATERAL join runs once for each outer row. If its tables are on other nodes, each run would need its own
// round trips. So an operator first rehearses the runs for a whole batch of outer rows:
//
//  1. The query runs for each row, with operators of its own. Its reads go to a readCache, and find nothing where that has no answer.
//  2. One round reads all that was missing.
//  3. These steps repeat until nothing is missing. Each repetition gets one dependent read further.
//
// The real runs then find their reads in the cache. The results and errors of a rehearsal are discarded, so it only chooses what is read
// early. The statement does not write, and the transaction keeps the early reads valid like any others. So no result changes.

// rehearsalsMax limits the repetitions for one batch.
const rehearsalsMax = 8

// rehearsal prepares the correlated queries of an operator. They are in exprs, or lateral is such a query.
type rehearsal struct {
	r       *run
	exprs   []expr.Expr
	lateral plan.PhysNode
	// tables are the tables that the queries read.
	tables []tableSpans
}

// tableSpans has the keys of a table with its indexes, and those of its rows alone.
type tableSpans struct{ all, rows keys.Span }

// newRehearsal returns the rehearsal for expressions, or nil if they need or permit none.
func newRehearsal(r *run, exprs ...expr.Expr) (h *rehearsal) {
	correlated := func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		return ok && q.Correlated
	}
	for _, e := range exprs {
		if !plan.Contains(e, correlated) {
			continue
		}
		if h == nil {
			h = &rehearsal{r: r}
		}
		if known := len(h.tables); h.permitsExpr(e) {
			h.exprs = append(h.exprs, e)
		} else {
			h.tables = h.tables[:known]
		}
	}
	return h
}

// conditionRehearsals returns the rehearsal for each condition, or nil if no condition has one.
func conditionRehearsals(r *run, conds []expr.Expr) (list []*rehearsal) {
	for i, c := range conds {
		if h := newRehearsal(r, c); h != nil {
			if list == nil {
				list = make([]*rehearsal, len(conds))
			}
			list[i] = h
		}
	}
	return list
}

// filterRehearsed narrows the selection of b by condition i. rehearsals is the result of conditionRehearsals.
// After an error, b has only rows before the failing one, and the caller may go on with these (failure.go).
func filterRehearsed(ec *expr.EvalContext, conds []expr.Expr, rehearsals []*rehearsal, i int, b *types.Batch) error {
	if rehearsals != nil {
		if err := rehearsals[i].prepare(b); err != nil {
			b.Sel = b.SelBuffer()
			return err
		}
	}
	if err := expr.Filter(ec, conds[i], b); err != nil {
		return filterBeforeError(ec, conds[i], b, err)
	}
	return nil
}

// lateralRehearsal is like newRehearsal for the right side of a LATERAL join.
func lateralRehearsal(r *run, right plan.PhysNode) *rehearsal {
	if h := (&rehearsal{r: r, lateral: right}); h.permits(right) {
		return h
	}
	return nil
}

// permits reports whether a plan may run on incomplete data, and adds its tables. It must end soon on any rows, read only through
// indexes, and call no user-defined functions.
func (h *rehearsal) permits(n plan.PhysNode) bool {
	ok := true
	switch n := n.(type) {
	case *plan.PTableScan:
		ok = n.Bounds != nil && n.Lock == nil && n.Index.StoredAsBTree()
		h.addTable(n.Table)
	case *plan.PLookupJoin:
		h.addTable(n.Table)
	case *plan.PAggregate:
		ok = !slices.ContainsFunc(n.Aggs, func(a plan.AggCall) bool { return a.Call.OwnTraits().Any(forbidsRehearsal) })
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

const forbidsRehearsal = expr.CallsUserCode | expr.ChecksDomain | expr.CallsVolatile

func (h *rehearsal) permitsExpr(e expr.Expr) bool {
	return !plan.Contains(e, func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		return e.OwnTraits().Any(forbidsRehearsal) || ok && !h.permits(q.Plan.(*plan.Subplan).Phys)
	})
}

func (h *rehearsal) addTable(t *catalog.Table) {
	start := keys.TablePrefix(nil, uint32(t.ID))
	h.tables = append(h.tables, tableSpans{keys.Span{Start: start, End: keys.PrefixEnd(start)}, t.IndexSpan(&t.Primary)})
}

// prepare reads what the queries will need for the outer rows in b. h may be nil.
func (h *rehearsal) prepare(b *types.Batch) error {
	if h == nil || b.Len() < 2 || !h.worthwhile() {
		return nil
	}
	r := h.r
	if r.cache == nil {
		r.cache = newReadCache(r)
	}
	r.cache.makeRoom()
	for range rehearsalsMax {
		if more, err := r.cache.collect(h.tables, func() error { return h.run(b) }); !more || err != nil {
			return err
		}
	}
	return nil
}

// worthwhile reports whether a rehearsal is permitted and can save round trips.
func (h *rehearsal) worthwhile() bool {
	r := h.r
	if !r.c.Batches || len(h.tables) == 0 || !r.onlyReads() {
		return false
	}
	t := r.withWrites()
	return r.c.ForceParallel || slices.ContainsFunc(h.tables, func(s tableSpans) bool { return !t.Local(s.all.Start, s.all.End) })
}

// run runs the queries once for each row of b. It fails only if the statement is cancelled.
func (h *rehearsal) run(b *types.Batch) error {
	r, ec := h.r, h.r.ec
	shared := *r.c.env
	shared.Changes = new(stats.Changes)
	c := Context{env: &shared, Statement: r.c.Statement}
	c.Txn.From, c.FastPaths = r.cache, FastPaths{}
	dry := &run{ctx: r.ctx, c: &c, ec: ec, plan: r.plan, subs: make([]*subState, len(r.subs))}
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
		if err := r.canceled(); err != nil {
			return err
		}
	}
	return nil
}
