package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// pushesDown reports whether conditions on the result of n may be tested below it. Each function in this file pushes conditions
// below one kind of node.
func (nz *normalizer) pushesDown(n plan.Node) bool {
	switch n.(type) {
	case *plan.Filter, *plan.Join, *plan.CTEScan, *plan.Scan:
		return true
	}
	return nz.applies(rule.PushDownConditions)
}

// maxSubstituted is the number of nodes that may replace the columns of a condition. Without a limit, a condition would double in
// size below each subquery that uses a column twice.
const maxSubstituted = 10_000

// staysSmall reports whether the items may replace their columns in e.
func staysSmall(e expr.Expr, items map[plan.ColID]expr.Expr) bool {
	size := 0
	plan.FreeOf(e, func(id plan.ColID) {
		if _, renames := items[id].(*expr.ColumnRef); !renames {
			expr.Walk(items[id], func(expr.Expr) bool {
				size++
				return size <= maxSubstituted
			})
		}
	})
	return size <= maxSubstituted
}

func (nz *normalizer) normalizeProject(n *plan.Project, conds []expr.Expr) plan.Node {
	items := make(map[plan.ColID]expr.Expr, len(n.Items))
	for _, it := range n.Items {
		items[it.ID] = it.Expr
	}
	subst := func(id plan.ColID) expr.Expr { return items[id] }
	// Do not push down conditions on volatile or expensive items, which would then be computed twice.
	below, above := partition(conds, func(e expr.Expr) bool {
		ok := !expr.Has(e, expr.Varies) && staysSmall(e, items)
		plan.FreeOf(e, func(id plan.ColID) {
			if x := items[id]; x != nil && expr.Has(x, expr.Immovable) {
				ok = false
			}
		})
		return ok
	})
	for i, e := range below {
		below[i] = plan.Substitute(e, subst)
	}
	c := &plan.Project{Input: n.Input, Items: plan.MapItems(n.Items, nz.fold)}
	c.Items, c.Input = nz.scalarJoinItems(c.Items, c.Input)
	c.Input = nz.normalize(c.Input, below)
	return filter(nz.mergeProjections(c), above)
}

func (nz *normalizer) normalizeAggregate(n *plan.Aggregate, conds []expr.Expr) plan.Node {
	keys := make(map[plan.ColID]expr.Expr)
	if n.Sets == nil {
		for _, k := range n.Keys {
			if !expr.Has(k.Expr, expr.Immovable) {
				keys[k.ID] = k.Expr
			}
		}
	}
	own := plan.ColumnsOf(n)
	below, above := partition(conds, func(e expr.Expr) bool {
		if len(keys) == 0 || expr.Has(e, expr.Varies) || !cheap(e) { // testing e for each group is cheaper, as there are fewer groups than rows
			return false
		}
		ok := staysSmall(e, keys) && !expr.Has(e, expr.SeesImage)
		plan.FreeOf(e, func(id plan.ColID) {
			if own.Has(id) && keys[id] == nil {
				ok = false
			}
		})
		return ok
	})
	for i, e := range below {
		below[i] = plan.Substitute(e, func(id plan.ColID) expr.Expr { return keys[id] })
	}
	c := plan.MapExprs(n, nz.fold).(*plan.Aggregate)
	c.Input = nz.normalize(n.Input, below)
	return filter(c, above)
}

func (nz *normalizer) normalizeSetOp(n *plan.SetOp, conds []expr.Expr) plan.Node {
	side := func(cols []plan.ColID) func(plan.ColID) expr.Expr {
		m := make(map[plan.ColID]plan.ColID, len(cols))
		for i, c := range n.Cols {
			m[c] = cols[i]
		}
		return func(id plan.ColID) expr.Expr {
			if r, ok := m[id]; ok {
				return nz.md.Ref(r)
			}
			return nil
		}
	}
	groups := n.Kind != plan.Union || !n.All
	below, above := partition(conds, (expr.Immovable | expr.SeesImage.If(groups)).NotIn)
	var l, r []expr.Expr
	for _, e := range below {
		l = append(l, plan.Substitute(e, side(n.LeftCols)))
		r = append(r, plan.Substitute(e, side(n.RightCols)))
	}
	c := *n
	c.Left = nz.normalize(n.Left, l)
	c.Right = nz.normalize(n.Right, r)
	return filter(&c, above)
}
