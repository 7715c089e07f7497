package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// pullCorrelated removes from a tree the conditions that refer to outer columns, and returns them. ok is false if the tree is
// still correlated.
func (nz *normalizer) pullCorrelated(n plan.Node, outer plan.ColSet) (_ plan.Node, pulled []expr.Expr, ok bool) {
	correlated := false
	for id := range plan.FreeColumns(n) {
		correlated = correlated || outer.Has(id)
	}
	if !correlated {
		return n, nil, true
	}
	switch n := n.(type) {
	case *plan.Filter:
		in, pulled, ok := nz.pullCorrelated(n.Input, outer)
		if !ok {
			return nil, nil, false
		}
		var rest []expr.Expr
		for _, c := range n.Conds {
			if mentions(c, outer) {
				if volatile(c) {
					return nil, nil, false
				}
				pulled = append(pulled, c)
			} else {
				rest = append(rest, c)
			}
		}
		if n.Barrier {
			return &plan.Filter{Input: in, Conds: rest, Barrier: true}, pulled, true
		}
		return filter(in, rest), pulled, true
	case *plan.Project:
		in, pulled, ok := nz.pullCorrelated(n.Input, outer)
		if !ok {
			return nil, nil, false
		}
		for _, it := range n.Items {
			if mentions(it.Expr, outer) {
				return nil, nil, false
			}
		}
		// Pass on the columns that the removed conditions need.
		have := plan.ColSet{}
		c := &plan.Project{Input: in, Items: append([]plan.Item(nil), n.Items...)}
		for _, it := range n.Items {
			have.Add(it.ID)
		}
		produced := plan.SetOf(in.Columns(nil))
		for _, e := range pulled {
			plan.FreeOf(e, func(id plan.ColID) {
				if produced.Has(id) && !have.Has(id) {
					have.Add(id)
					c.Items = append(c.Items, plan.Item{ID: id, Expr: nz.md.Ref(id)})
				}
			})
		}
		return c, pulled, true
	case *plan.Join:
		if n.Kind != plan.InnerJoin {
			if n.Kind == plan.RightJoin || n.Kind == plan.FullJoin {
				return nil, nil, false
			}
			for _, e := range n.On {
				if mentions(e, outer) {
					return nil, nil, false
				}
			}
			for id := range plan.FreeColumns(n.Right) {
				if outer.Has(id) {
					return nil, nil, false
				}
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
		c := &plan.Join{Kind: plan.InnerJoin, Left: l, Right: r}
		pulled := append(p1, p2...)
		for _, e := range n.On {
			if mentions(e, outer) {
				pulled = append(pulled, e)
			} else {
				c.On = append(c.On, e)
			}
		}
		return c, pulled, true
	case *plan.Sort:
		in, pulled, ok := nz.pullCorrelated(n.Input, outer)
		if !ok {
			return nil, nil, false
		}
		return in, pulled, true // the tree becomes an input of a join, which ignores its order
	}
	return nil, nil, false
}
