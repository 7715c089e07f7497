package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// workTables returns the enclosing recursive queries whose working tables a WITH query reads.
func workTables(c *plan.PCTE) []*plan.PCTE {
	var out []*plan.PCTE
	for _, n := range []plan.PhysNode{c.Plan, c.Rec} {
		if n == nil {
			continue
		}
		eachWorkTable(n, func(of *plan.PCTE) {
			if of != c && !slices.Contains(out, of) {
				out = append(out, of)
			}
		})
	}
	return out
}

func readsWorkTable(n plan.PhysNode) bool {
	reads := false
	eachWorkTable(n, func(*plan.PCTE) { reads = true })
	return reads
}

// eachWorkTable calls fn with the recursive query of each working table that a plan reads.
func eachWorkTable(n plan.PhysNode, fn func(*plan.PCTE)) {
	switch n := n.(type) {
	case *plan.PWorkTable:
		fn(n.CTE)
	case *plan.PCTEScan:
		for _, c := range n.CTE.WorkTables {
			fn(c)
		}
	}
	plan.EachSubquery(n, func(s *expr.Subquery) { eachWorkTable(s.Plan.(*plan.Subplan).Phys, fn) })
	for _, k := range n.Kids() {
		eachWorkTable(k, fn)
	}
}
