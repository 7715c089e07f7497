package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// pullCorrelated removes from a tree the conditions that refer to outer columns, and returns them. ok is false if the tree is
// still correlated.
func (nz *normalizer) pullCorrelated(n plan.Node, outer plan.ColSet) (_ plan.Node, pulled []expr.Expr, ok bool) {
	if !plan.FreeColumns(n).Overlaps(outer) {
		return n, nil, true
	}
	// A volatile function must be called again for each outer row.
	if plan.OwnTraits(n).Any(expr.Varies) {
		return nil, nil, false
	}
	correlated := func(e expr.Expr) bool { return plan.Mentions(e, outer) }
	switch n := n.(type) {
	case *plan.Filter:
		in, pulled, ok := nz.pullCorrelated(n.Input, outer)
		own, rest := partition(n.Conds, correlated)
		if !ok {
			return nil, nil, false
		}
		pulled = append(pulled, own...)
		if n.Barrier {
			return &plan.Filter{Input: in, Conds: rest, Barrier: true}, pulled, true
		}
		return filter(in, rest), pulled, true
	case *plan.Project:
		in, pulled, ok := nz.pullCorrelated(n.Input, outer)
		if !ok || slices.ContainsFunc(n.Items, func(it plan.Item) bool { return correlated(it.Expr) }) {
			return nil, nil, false
		}
		// Pass on the columns that the removed conditions need.
		c := &plan.Project{Input: in, Items: slices.Clone(n.Items)}
		produced := plan.ColumnsOf(in)
		for _, e := range pulled {
			plan.FreeOf(e, func(id plan.ColID) {
				if produced.Has(id) {
					nz.md.PassOn(c, id)
				}
			})
		}
		return c, pulled, true
	case *plan.Join:
		if n.Kind != plan.InnerJoin {
			if n.Kind == plan.RightJoin || n.Kind == plan.FullJoin || slices.ContainsFunc(n.On, correlated) ||
				plan.FreeColumns(n.Right).Overlaps(outer) {
				return nil, nil, false
			}
			l, pulled, ok := nz.pullCorrelated(n.Left, outer)
			if !ok {
				return nil, nil, false
			}
			c := *n
			c.Left = l
			return &c, pulled, true
		}
		l, p1, ok := nz.pullCorrelated(n.Left, outer)
		if !ok {
			return nil, nil, false
		}
		r, p2, ok := nz.pullCorrelated(n.Right, outer)
		if !ok {
			return nil, nil, false
		}
		own, rest := partition(n.On, correlated)
		return &plan.Join{Kind: plan.InnerJoin, Left: l, Right: r, On: rest}, slices.Concat(p1, p2, own), true
	case *plan.Sort:
		return nz.pullCorrelated(n.Input, outer) // the tree becomes an input of a join, which ignores its order
	}
	return nil, nil, false
}
