package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// inlineQueries removes calls such as to_tsquery('cat') from the FROM clause below a projection or an aggregation, and replaces
// their columns by the calls. A join with such a call is the usual way to name the query of a full-text search.
func (nz *normalizer) inlineQueries(n plan.Node) plan.Node {
	switch n.(type) {
	case *plan.Project, *plan.Aggregate:
	default:
		return n
	}
	for {
		in, query := withoutQuery(n.Inputs()[0])
		if query == nil || !nz.applies(rule.InlineQueries) {
			return n
		}
		n = plan.SubstituteNode(plan.WithInputs(n, []plan.Node{in}), func(id plan.ColID) expr.Expr {
			if id == query.Cols[0] {
				return query.Call
			}
			return nil
		})
	}
}

// withoutQuery removes one such call from a tree of filters and joins. query is nil if there is none. A call on the nullable side of
// an outer join stays, because its column may be NULL.
func withoutQuery(n plan.Node) (rest plan.Node, query *plan.FuncItem) {
	switch n := n.(type) {
	case *plan.Filter:
		if in, query := withoutQuery(n.Input); query != nil {
			return plan.WithInputs(n, []plan.Node{in}), query
		}
	case *plan.Join:
		sides := n.Inputs()
		for i, side := range sides {
			if n.Kind != plan.InnerJoin && (n.Kind != plan.LeftJoin || i > 0) {
				break
			}
			if query := fixedQuery(side); query != nil && n.Kind == plan.InnerJoin {
				return filter(sides[1-i], n.On), query
			}
			if in, query := withoutQuery(side); query != nil {
				changed := []plan.Node{n.Left, n.Right}
				changed[i] = in
				return plan.WithInputs(n, changed), query
			}
		}
	}
	return n, nil
}

// inlinedNodesMax limits the size of an inlined call. A call can use the query of an earlier one several times, so a chain of calls
// would grow exponentially.
const inlinedNodesMax = 64

// fixedQuery returns the function of n, if n has a single row with a tsquery that is the same during the whole statement.
func fixedQuery(n plan.Node) *plan.FuncItem {
	s, ok := n.(*plan.FuncScan)
	if !ok || len(s.Funcs) != 1 || s.Ordinality != plan.NoCol {
		return nil
	}
	f := &s.Funcs[0]
	if f.Call.Type().OID != types.OIDTSQuery || expr.Has(f.Call, expr.PerRow|expr.CallsUserCode|expr.NotScalar) {
		return nil
	}
	nodes := 0
	expr.Walk(f.Call, func(e expr.Expr) bool {
		nodes++
		return nodes <= inlinedNodesMax
	})
	if nodes > inlinedNodesMax {
		return nil
	}
	return f
}
