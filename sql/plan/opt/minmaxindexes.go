package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// minMaxByIndex plans SELECT min(x) FROM t as a read of the first index entry. It returns nil if this is not possible.
func (o *optimizer) minMaxByIndex(n *plan.Aggregate, having []expr.Expr, req *request) *phys {
	if !o.applies(rule.MinMaxIndexes) || len(n.Keys) > 0 || n.Sets != nil || len(n.Aggs) == 0 || len(n.Aggs) > 4 {
		return nil
	}
	scan, conds := scanOf(n.Input)
	if scan == nil || scan.Rel.Table == nil || !every(conds, expr.Immovable.NotIn) {
		return nil
	}
	items := make([]plan.Item, 0, len(n.Aggs))
	for _, a := range n.Aggs {
		c := a.Call
		if !c.Call.Fn.IsMinMax() || c.Filter != nil {
			return nil
		}
		ref, ok := stripRelabel(c.Call.Args[0]).(*expr.ColumnRef)
		if !ok || !c.Call.T.Same(c.Call.Args[0].Type()) {
			return nil
		}
		id := plan.ColID(ref.Ordinal)
		col := &o.md.Columns[id]
		if col.Rel != scan.Rel || col.Ord < 0 {
			return nil
		}
		desc := c.Call.Fn.Extreme == expr.Max
		order := []plan.SortKey{{ID: id, Desc: desc, NullsFirst: desc}}
		all := append(conds[:len(conds):len(conds)], &expr.IsNull{Arg: ref, Not: true})
		indexed := func() bool {
			paths := o.paths(scan, all, &request{cols: plan.SetOf([]plan.ColID{id}), order: order})
			return slices.ContainsFunc(paths, func(p *path) bool { return p.ordered })
		}
		if !indexed() {
			// The position of NULLs does not matter, because they are filtered out.
			order[0].NullsFirst = !order[0].NullsFirst
			if !indexed() {
				return nil
			}
		}
		one := expr.NewConst(types.Int8, types.NewInt(1))
		root := &plan.Limit{Count: one, Input: &plan.Sort{Keys: order, Input: filter(scan, all)}}
		sub := &expr.Subquery{Kind: expr.SubScalar, T: c.Call.T, ID: o.md.Subqueries,
			Plan: &plan.Subplan{Root: root, Cols: []plan.ColID{id}, Normal: true}}
		sub.Correlated = len(plan.FreeColumns(root)) > 0
		o.md.Subqueries++
		items = append(items, plan.Item{ID: a.ID, Expr: sub})
	}
	row := &plan.PValues{Rows: [][]expr.Expr{{}}, Together: -1}
	row.PhysBase = o.baseOf(nil, 1, 0, 0.01)
	return o.filterPhys(o.projectPhys(&phys{node: row}, items), having)
}
