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
	// parameterizedShare is the maximum cost of one run in an inner join, as a fraction of the whole right side. Runs without an
	// index would take quadratic time if there are more left rows than estimated.
	parameterizedShare = 0.05
)

// parameterizedJoin joins a query by running it once for each left row. The join conditions are pushed down into the query, where
// they can use indexes. This is cheap if there are few left rows, and each needs a small part of a large query. It returns nil if
// the join does not allow this.
func (o *optimizer) parameterizedJoin(j *joining, l *phys, rl *leaf, right float64) *phys {
	if rl.scan != nil || j.kind == plan.FullJoin || j.nullAware || len(j.on) == 0 || right < parameterizedCost || !o.applies(rule.ParameterizedJoins) ||
		l.rows() > parameterizedRows || o.cfg.Disable.NestLoop || plan.TraitsOf(rl.node).Any(expr.Unrepeatable) || slices.ContainsFunc(j.on, plan.HasSubquery) {
		return nil
	}
	inner := j.kind == plan.InnerJoin // the search for a join order asks for many such plans
	if inner && (rl.whole != nil || l.rows()*costRun > right || o.effort.nodes >= nodesExpensive) {
		return nil
	}
	node := o.rules.normalize(rl.node, j.on)
	req := &request{cols: plan.ColSet{}}
	if j.onlyLeft() {
		node = &plan.Limit{Input: node, Count: expr.NewConst(types.Int8, types.NewInt(1))}
	} else {
		req = o.leafRequest(rl, j.need)
	}
	p := o.lateralJoin(j.kind, l, node, req, nil, j.need)
	run := p.node.(*plan.PNestLoop).Right
	if m, ok := run.(*plan.PMemoize); ok {
		run = m.Input
	}
	if inner && run.Phys().Total > parameterizedShare*right {
		return nil
	}
	return p
}
