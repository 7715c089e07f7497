package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// decorrelateRows is the minimum number of outer rows for which it is cheaper to compute a correlated aggregate for all groups at
// once. It is used if nothing is known about the inner query.
const decorrelateRows = 200

// allAtOnce reports whether it is cheaper to compute a correlated aggregate over n for all groups at once than for each outer
// row. Computing it for each outer row is cheaper if there are few outer rows, or if an index finds their groups.
func (nz *normalizer) allAtOnce(n plan.Node, outer plan.ColSet, rows float64) bool {
	if rows < decorrelateRows {
		return false
	}
	l := newLeaf(n)
	if l.scan == nil || l.scan.Rel.Table == nil {
		return true
	}
	var keys []sarg
	for _, s := range nz.indexes.sargs(l.scan.Rel, l.conds) {
		if s.op == expr.CmpEQ && len(s.values) == 1 && plan.Mentions(s.values[0], outer) {
			keys = append(keys, s)
		}
	}
	table := nz.est.tableRows(l.scan.Rel)
	all := table * (costScanRow + costHashBuild + 2*costCond)
	for x := range l.scan.Rel.Table.AllIndexes {
		if !x.State.Readable() || x.Predicate != nil {
			continue
		}
		if p := nz.indexes.matchIndex(l.scan.Rel, x, keys); p != nil && p.bounds != nil {
			perRow := costScanRow
			if x != &l.scan.Rel.Table.Primary {
				perRow += costBatchRead
			}
			if rows*(costRun+costSeek+max(table*p.sel, 1)*perRow) < all {
				return false
			}
		}
	}
	return true
}

// scalarJoins replaces correlated scalar aggregates in conditions by left joins with a grouped aggregate.
func (nz *normalizer) scalarJoins(in plan.Node, conds []expr.Expr) ([]expr.Expr, plan.Node) {
	out := make([]expr.Expr, len(conds))
	_, plain := partition(conds, plan.HasSubquery)
	rows := -1.0
	for i, c := range conds {
		if rows < 0 && plan.HasSubquery(c) {
			rows = nz.est.estimateRows(filter(in, plain))
		}
		out[i], in = nz.scalarJoin(c, in, rows)
	}
	return out, in
}

func (nz *normalizer) scalarJoinItems(items []plan.Item, in plan.Node) ([]plan.Item, plan.Node) {
	out := make([]plan.Item, len(items))
	for i, it := range items {
		out[i].ID = it.ID
		rows := 0.0
		if plan.HasSubquery(it.Expr) {
			rows = nz.est.estimateRows(in)
		}
		out[i].Expr, in = nz.scalarJoin(it.Expr, in, rows)
	}
	return out, in
}

func (nz *normalizer) scalarJoin(e expr.Expr, in plan.Node, rows float64) (expr.Expr, plan.Node) {
	if !plan.HasSubquery(e) {
		return e, in
	}
	e = expr.Transform(e, func(e expr.Expr) expr.Expr {
		s, ok := e.(*expr.Subquery)
		if !ok || s.Kind != expr.SubScalar {
			return e
		}
		x, j := nz.groupSubquery(s, in, rows)
		if j == nil {
			return e
		}
		in = j
		return x
	})
	return e, in
}

// groupSubquery turns (SELECT f(agg) FROM x WHERE x.k = outer.k) into a left join with x grouped by k.
func (nz *normalizer) groupSubquery(s *expr.Subquery, in plan.Node, rows float64) (expr.Expr, plan.Node) {
	if !nz.applies(rule.GroupSubqueries) {
		return nil, nil
	}
	sp := s.Plan.(*plan.Subplan)
	left := plan.ColumnsOf(in)
	free := plan.FreeColumns(sp.Root)
	if len(free) == 0 {
		return nil, nil
	}
	for id := range free {
		if !left.Has(id) {
			return nil, nil
		}
	}
	p, ok := sp.Root.(*plan.Project)
	if !ok || len(sp.Cols) != 1 {
		return nil, nil
	}
	agg, ok := p.Input.(*plan.Aggregate)
	if !ok || len(agg.Keys) > 0 || agg.Sets != nil {
		return nil, nil
	}
	// The join returns NULLs where the subquery would aggregate no rows. empty has the aggregates that must return another value.
	empty := map[plan.ColID]expr.Expr{}
	for _, a := range agg.Aggs {
		d, known := a.Call.Call.Fn.ValueForNoRows()
		if !known {
			return nil, nil
		}
		if !d.IsNull() {
			empty[a.ID] = expr.NewConst(a.Call.Call.T, d)
		}
	}
	// The join also computes groups that no outer row asks for.
	if !nz.allAtOnce(agg.Input, left, rows) || plan.TraitsOf(agg).Any(expr.MayFail|expr.Unrepeatable) {
		return nil, nil
	}
	bad := false
	plan.EachExpr(agg, func(e expr.Expr) { bad = bad || plan.Mentions(e, left) })
	var value expr.Expr
	for _, it := range p.Items {
		if it.ID == sp.Cols[0] {
			value = it.Expr
		}
	}
	if bad || value == nil || expr.Has(value, expr.Immovable) {
		return nil, nil
	}
	right, pulled, ok := nz.pullCorrelated(agg.Input, left)
	if !ok || len(pulled) == 0 {
		return nil, nil
	}
	inner := plan.ColumnsOf(right)
	grouped := &plan.Aggregate{Input: right, Aggs: agg.Aggs, GroupingID: plan.NoCol}
	var on []expr.Expr
	for _, e := range pulled {
		c, ok := plan.Equality(e)
		if !ok {
			return nil, nil
		}
		k := 0
		if plan.Mentions(c.Args[0], left) {
			k = 1
		}
		if plan.Mentions(c.Args[k], left) || plan.Mentions(c.Args[1-k], inner) || !c.Args[k].Type().Orderable() {
			return nil, nil
		}
		id := plan.NoCol
		if ref, ok := c.Args[k].(*expr.ColumnRef); ok {
			id = plan.ColID(ref.Ordinal)
		} else {
			id = nz.md.NewColumn(plan.Column{Name: "?column?", T: c.Args[k].Type()})
		}
		args := []expr.Expr{c.Args[0], c.Args[1]}
		args[k] = nz.md.Ref(id)
		on = append(on, c.WithChildren(args))
		if !slices.ContainsFunc(grouped.Keys, func(have plan.Item) bool { return have.ID == id }) {
			grouped.Keys = append(grouped.Keys, plan.Item{ID: id, Expr: c.Args[k]})
		}
	}
	value = plan.Substitute(value, func(id plan.ColID) expr.Expr {
		if e := empty[id]; e != nil {
			return &expr.Coalesce{Args: []expr.Expr{nz.md.Ref(id), e}, T: e.Type()}
		}
		return nil
	})
	if !value.Type().Identical(s.T) && !value.Type().Same(s.T) {
		return nil, nil
	}
	return value, &plan.Join{Kind: plan.LeftJoin, Left: in, Right: grouped, On: on}
}
