package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// splitDisjunctions derives conditions on single tables from an OR over several tables, and returns them with conds. For example,
// (a.x = 1 AND b.y = 2) OR (a.x = 3 AND b.y = 4) implies a.x = 1 OR a.x = 3.
func (est *estimator) splitDisjunctions(leaves []*leaf, conds []expr.Expr) []expr.Expr {
	if !est.applies(rule.SplitDisjunctions) {
		return conds
	}
	out := conds
	for _, c := range conds {
		or, ok := c.(*expr.BoolOp)
		if !ok || or.Op != expr.Or || expr.Has(or, expr.Immovable) {
			continue
		}
		found := 1.0
		for _, l := range leaves {
			if !plan.Mentions(or, l.cols) {
				continue
			}
			arms := make([]expr.Expr, 0, len(or.Args))
			for _, arm := range or.Args {
				var own []expr.Expr
				for _, e := range expr.Conjuncts(arm) {
					only := true
					plan.FreeOf(e, func(id plan.ColID) { only = only && l.cols.Has(id) })
					if only && plan.Mentions(e, l.cols) {
						own = append(own, e)
					}
				}
				if len(own) == 0 {
					break
				}
				arms = append(arms, expr.Conjunction(own))
			}
			if len(arms) < len(or.Args) {
				continue
			}
			one := &expr.BoolOp{Op: expr.Or, Args: arms}
			if sel := est.selectivity(one); sel < 0.9 {
				out = append(out[:len(out):len(out)], one)
				found *= max(sel, 1e-6)
			}
		}
		if found < 1 {
			if est.residual == nil {
				est.residual = make(map[expr.Expr]float64)
			}
			est.residual[or] = min(est.selectivity(or)/found, 1)
		}
	}
	return out
}
