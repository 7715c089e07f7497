package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// oneTime separates the conditions that have the same result for all rows of n, such as $1 or an uncorrelated EXISTS.
func (s *shared) oneTime(conds []expr.Expr, n plan.Node) (once, rest []expr.Expr) {
	if len(conds) == 0 {
		return nil, conds
	}
	return s.oneTimeFor(conds, plan.ColumnsOf(n))
}

// oneTimeFor is like oneTime for rows with the given columns.
func (s *shared) oneTimeFor(conds []expr.Expr, cols plan.ColSet) (once, rest []expr.Expr) {
	if !s.applies(rule.OneTimeFilters) {
		return nil, conds
	}
	return partition(conds, func(e expr.Expr) bool { return !plan.Mentions(e, cols) && !expr.Has(e, expr.Varies) })
}

// onlyIf returns a plan that reads in only if the conditions are true. They must not use its columns.
func (o *optimizer) onlyIf(in *phys, conds []expr.Expr) *phys {
	if len(conds) == 0 {
		return in
	}
	node := &plan.PFilter{Input: in.node, Conds: o.lowerFor(0, conds, layout{}), Once: true}
	b, test := in.base(), testCost(node.Conds)
	node.PhysBase = o.baseOf(b.Cols, b.Rows*o.est.conjunction(conds), b.Startup+test, b.Total+test)
	return &phys{node: node, order: in.order}
}

// hasFewRows reports whether testing conditions for each row of a plan costs no more than testing them once.
func hasFewRows(n plan.PhysNode) bool {
	v, ok := n.(*plan.PValues)
	return ok && len(v.Rows) <= 1 || oneAtMost(n)
}
