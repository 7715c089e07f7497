package explain

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

func hasSubplan(n plan.PhysNode) (found bool) {
	plan.EachPhysExpr(n, func(x expr.Expr) { found = found || plan.HasSubquery(x) })
	return found
}

// initPlans calls printNode to print a node's own lines. It then prints the subqueries of the node's expressions. For the first
// reader of a WITH query it also prints that query.
func (e *explainer) initPlans(n plan.PhysNode, at int, printNode func()) {
	var subs []*expr.Subquery
	plan.EachSubquery(n, func(s *expr.Subquery) {
		subs = append(subs, s)
		e.number(s)
	})
	printNode()
	if c, ok := n.(*plan.PCTEScan); ok && !e.shown[c.CTE] {
		e.shown[c.CTE] = true
		if c.CTE.Rec == nil {
			e.node(c.CTE.Plan, body(at)+2, "CTE "+c.CTE.Name)
		} else {
			e.line(at, "CTE %s", c.CTE.Name)
			b := *c.CTE.Plan.Phys()
			e.head(&hashNode{PhysBase: b}, body(at)+2, "", "Recursive Union")
			e.node(c.CTE.Plan, body(body(at)+2), "")
			e.node(c.CTE.Rec, body(body(at)+2), "")
		}
	}
	in := n.Phys().Cols
	if kids := n.Kids(); len(kids) > 0 {
		in = kids[0].Phys().Cols
	}
	agg, _ := n.(*plan.PAggregate)
	for _, s := range subs {
		in := in
		if agg != nil && containsSubquery(agg.Having, s) {
			in = agg.Cols
		}
		name := "SubPlan "
		if !s.Correlated {
			name = "InitPlan "
		}
		e.outer = append(e.outer, in)
		e.node(s.Plan.(*plan.Subplan).Phys, body(at)+2, name+strconv.Itoa(e.subNos[s.ID]))
		e.outer = e.outer[:len(e.outer)-1]
	}
}

func containsSubquery(es []expr.Expr, s *expr.Subquery) bool {
	return slices.ContainsFunc(es, func(e expr.Expr) bool { return plan.Contains(e, func(x expr.Expr) bool { return x == expr.Expr(s) }) })
}

func (e *explainer) number(s *expr.Subquery) int {
	if _, ok := e.subNos[s.ID]; !ok {
		e.subNos[s.ID] = len(e.subNos) + 1
	}
	return e.subNos[s.ID]
}
