package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// commonConjuncts splits an OR whose arms share conditions: (a AND b) OR (a AND c) is a AND (b OR c). The shared conditions
// may then choose an index or link two tables. It returns nil if the arms share none.
func (nz *normalizer) commonConjuncts(e expr.Expr) []expr.Expr {
	or, ok := e.(*expr.BoolOp)
	if !ok || or.Op != expr.Or || !nz.applies(rule.CommonConjuncts) {
		return nil
	}
	arms := make([][]expr.Expr, len(or.Args))
	counts := map[string]int{}
	for i, a := range or.Args {
		arms[i] = expr.Conjuncts(a)
		seen := map[string]bool{}
		for _, c := range arms[i] {
			if k := expr.Key(c); !seen[k] {
				seen[k] = true
				counts[k]++
			}
		}
	}
	var common []expr.Expr
	shared := map[string]bool{}
	for _, c := range arms[0] {
		if k := expr.Key(c); counts[k] == len(arms) && !shared[k] {
			shared[k] = true
			common = append(common, c)
		}
	}
	if common == nil {
		return nil
	}
	rest := make([]expr.Expr, 0, len(arms))
	for _, arm := range arms {
		_, left := partition(arm, func(c expr.Expr) bool { return shared[expr.Key(c)] })
		if len(left) == 0 {
			return common // a OR (a AND b) is a
		}
		rest = append(rest, expr.Conjunction(left))
	}
	return append(common, &expr.BoolOp{Op: expr.Or, Args: rest})
}
