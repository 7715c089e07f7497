package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// inlineWith returns the query for a reference to a WITH query, or nil if the WITH query has to run separately.
func (nz *normalizer) inlineWith(n *plan.CTEScan) plan.Node {
	c := n.CTE
	if c.Rec != nil || c.Modifies {
		return nil
	}
	// A correlated query cannot run separately.
	correlated := len(plan.FreeColumns(c.Plan)) > 0
	if !correlated && (c.Refs != 1 || c.Materialize == 1 || anyVolatile(c.Plan) || !nz.applies(rule.InlineWith)) {
		return nil
	}
	nz.countNode() // each reference to a correlated query becomes a copy
	p := &plan.Project{Input: c.Plan}
	for i, id := range n.Cols {
		p.Items = append(p.Items, plan.Item{ID: id, Expr: nz.md.Ref(c.Cols[i])})
	}
	return p
}

func anyVolatile(n plan.Node) bool {
	_, found := n.(*plan.LockRows)
	plan.EachExpr(n, func(e expr.Expr) { found = found || plan.Contains(e, callsVolatile) })
	return found || slices.ContainsFunc(n.Inputs(), anyVolatile)
}
