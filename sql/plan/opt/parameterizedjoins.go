package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// parameterizedRows is the maximum number of left rows for a parameterized join.
	parameterizedRows = 1000
	// parameterizedCost is the minimum cost of the right side. Below it, planning the right side a second time is not worth the
	// effort.
	parameterizedCost = 200
)

// parameterizedJoin joins a query by running it once for each left row. The join conditions are pushed down into the query, where
// they can use indexes. This is cheap if there are few left rows, and each needs a small part of a large query. It returns nil if
// the join does not allow this.
func (o *optimizer) parameterizedJoin(n *plan.Join, l *phys, rl *leaf, right float64, out plan.ColSet) *phys {
	if rl.scan != nil || n.Kind == plan.FullJoin || n.NullAware || len(n.On) == 0 || right < parameterizedCost || !o.applies(rule.ParameterizedJoins) ||
		l.rows() > parameterizedRows || o.cfg.Disable.NestLoop || anyVolatile(n.Right) || slices.ContainsFunc(n.On, plan.HasSubquery) {
		return nil
	}
	node := o.rules.normalize(n.Right, n.On)
	req := &request{cols: plan.ColSet{}}
	if n.Kind == plan.SemiJoin || n.Kind == plan.AntiJoin {
		node = &plan.Limit{Input: node, Count: expr.NewConst(types.Int8, types.NewInt(1))}
	} else {
		req = o.leafRequest(rl, out)
	}
	return o.lateralJoin(n.Kind, l, node, req, nil, out)
}
