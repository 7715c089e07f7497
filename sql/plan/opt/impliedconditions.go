package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// impliedConditions derives conditions on the right side of a left join from conditions on the left side. If the join compares
// two columns for equality, a condition on one also applies to the other.
func (nz *normalizer) impliedConditions(toLeft, on []expr.Expr, left, right plan.ColSet) []expr.Expr {
	if !nz.applies(rule.ImpliedConditions) {
		return nil
	}
	var out []expr.Expr
	for _, e := range on {
		a, b, ok := equality(e)
		if !ok {
			continue
		}
		if !left.Has(a) {
			a, b = b, a
		}
		if !left.Has(a) || !right.Has(b) {
			continue
		}
		for _, k := range toLeft {
			if id, ok := constraint(k); ok && id == a {
				out = append(out, nz.withColumn(k, a, b))
			}
		}
	}
	return out
}
