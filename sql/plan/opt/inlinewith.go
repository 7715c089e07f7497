package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// inlineWith returns the query for a reference to a WITH query, or nil if the WITH query has to run separately.
func (nz *normalizer) inlineWith(n *plan.CTEScan) plan.Node {
	c := n.CTE
	if c.Modifies {
		return nil
	}
	// A correlated query cannot run separately. Each reference runs a copy, so all copies must give the same rows.
	correlated := len(plan.FreeColumns(c.Plan)) > 0
	if correlated && c.Refs > 1 {
		eachNode(c.Plan, func(n plan.Node) {
			plan.EachExpr(n, func(e expr.Expr) {
				if volatile(e) {
					panic(sqlstate.Unsupported("a second reference to WITH query %q", c.Name).
						WithDetail("The query calls a volatile function, and uses a column of an enclosing query.").
						WithHint("Call the function outside of the WITH query, or declare it STABLE."))
				}
			})
		})
	}
	if c.Rec != nil {
		return nil
	}
	if !correlated && (c.Refs != 1 || c.Materialize == 1 || anyVolatile(c.Plan) || !nz.applies(rule.InlineWith)) {
		return nil
	}
	nz.countNodes(1) // each reference to a correlated query becomes a copy
	p := &plan.Project{Input: c.Plan}
	for i, id := range n.Cols {
		p.Items = append(p.Items, plan.Item{ID: id, Expr: nz.md.Ref(c.Cols[i])})
	}
	if c.Refs > 1 {
		// All copies have the same inner columns. OFFSET 0 keeps the rules from substituting them into the expressions above, where
		// the columns of another copy would hide them.
		return &plan.Limit{Input: p, Offset: expr.NewConst(types.Int8, types.NewInt(0))}
	}
	return p
}

func anyVolatile(n plan.Node) bool {
	_, found := n.(*plan.LockRows)
	plan.EachExpr(n, func(e expr.Expr) { found = found || plan.Contains(e, callsVolatile) })
	return found || slices.ContainsFunc(n.Inputs(), anyVolatile)
}
