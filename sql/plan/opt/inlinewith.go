package opt

import (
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
	correlated := c.Correlated()
	if correlated && (c.Refs > 1 || c.Repeated) && c.Traits().Any(expr.CallsVolatile) {
		panic(sqlstate.Unsupported("reading WITH query %q more than once", c.Name).
			WithDetail("The query calls a volatile function, and uses a column of an enclosing query.").
			WithHint("Call the function outside of the WITH query, or declare it STABLE."))
	}
	if c.Rec != nil {
		return nil
	}
	if !correlated && (c.Refs != 1 || c.Materialize == 1 || c.Traits().Any(expr.Unrepeatable) || !nz.applies(rule.InlineWith)) {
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
