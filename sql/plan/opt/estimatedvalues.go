package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// estimated returns the value that an expression has now. Estimates use it for expressions such as now() - interval '1 hour',
// whose value can be another one when the plan runs. It returns false if the value depends on rows or parameters, or if only the
// session can compute it. If it depends on parameters, the plan is marked as guessed.
func (est *estimator) estimated(e expr.Expr) (types.Datum, bool) {
	if c, ok := e.(*expr.Const); ok {
		return c.Value, true
	}
	if expr.Has(e, expr.PerRow|expr.ReadsOuterRow|expr.ReadsCaseOperand) {
		return types.Null, false
	}
	traits := expr.TraitsOf(e)
	est.guessed = est.guessed || traits.Any(expr.ReadsParams)
	if traits.Any(expr.ReadsParams|expr.CallsSession|expr.NotScalar) || !est.applies(rule.EstimatedValues) {
		return types.Null, false
	}
	d, err := e.Eval(est.cfg.Eval, nil)
	return d, err == nil
}
