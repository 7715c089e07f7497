package explain

import (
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
	plan.EachPhysExpr(n, func(x expr.Expr) {
		expr.Walk(x, func(x expr.Expr) bool {
			if s, ok := x.(*expr.Subquery); ok {
				subs = append(subs, s)
				e.number(s)
			}
			return true
		})
	})
	printNode()
	if c, ok := n.(*plan.PCTEScan); ok && !e.shown[c.CTE] {
		e.shown[c.CTE] = true
		if c.CTE.Rec == nil {
			e.node(c.CTE.Plan, body(at)+2, "CTE "+c.CTE.Name, false)
		} else {
			e.line(at, "CTE %s", c.CTE.Name)
			b := *c.CTE.Plan.Phys()
			e.head(&hashNode{PhysBase: b}, body(at)+2, "", "Recursive Union")
			e.node(c.CTE.Plan, body(body(at)+2), "", false)
			e.node(c.CTE.Rec, body(body(at)+2), "", false)
		}
	}
	var in []plan.PhysCol
	if kids := n.Kids(); len(kids) > 0 {
		in = kids[0].Phys().Cols
	} else {
		in = n.Phys().Cols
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
		e.node(s.Plan.(*plan.Subplan).Phys, body(at)+2, name+strconv.Itoa(e.subNos[s.ID]), false)
		e.outer = e.outer[:len(e.outer)-1]
	}
}

func containsSubquery(es []expr.Expr, s *expr.Subquery) bool {
	found := false
	for _, x := range es {
		expr.Walk(x, func(x expr.Expr) bool {
			found = found || x == expr.Expr(s)
			return !found
		})
	}
	return found
}

func (e *explainer) number(s *expr.Subquery) int {
	if e.subNos == nil {
		e.subNos = make(map[int]int)
	}
	if _, ok := e.subNos[s.ID]; !ok {
		e.inits++
		e.subNos[s.ID] = e.inits
	}
	return e.subNos[s.ID]
}
