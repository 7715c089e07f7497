package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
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
	known := true
	expr.Walk(e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Param:
			known, est.guessed = false, true
		case *expr.ColumnRef, *expr.OuterRef, *expr.Subquery, *expr.CaseOperand:
			known = false
		default:
			if f := expr.FunctionOf(e); f != nil && (f.Volatility == expr.Volatile || f.Routine != nil || f.AsksSession || f.Kind != expr.ScalarFunction) {
				known = false
			}
		}
		return known
	})
	if !known || !est.applies(rule.EstimatedValues) {
		return types.Null, false
	}
	d, err := e.Eval(est.cfg.Eval, nil)
	return d, err == nil
}

// skewed is the factor by which the frequency of a value must differ from the average for a plan to depend on the value.
const skewed = 10

// guessEqual marks the plan as guessed if a column is compared with a parameter and some of its values are much more or much less
// common than others.
func (est *estimator) guessEqual(id plan.ColID, value expr.Expr) {
	st, _ := est.column(id)
	if st == nil || len(st.Common) == 0 {
		return
	}
	if average := st.EqualUnknown(); st.Common[0].Freq > skewed*average || st.EqualRarest()*skewed < average {
		est.estimated(value)
	}
}
