package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// noteNarrowed records the fraction of a column's distinct values that remain after the conditions of a leaf. Joins on the column
// use it for their estimate. Otherwise a restriction that transitiveConditions has copied to the other side of an equality
// would count twice.
func (est *estimator) noteNarrowed(l *leaf) {
	if l.scan == nil || !est.applies(rule.NarrowedColumns) {
		return
	}
	for i, c := range l.conds {
		id, ok := constraint(c)
		if !ok {
			continue
		}
		if est.narrow == nil {
			est.narrow = make(map[plan.ColID]float64)
		}
		// Estimate all conditions on the column together, because two bounds make a range.
		own := []expr.Expr{c}
		for j, d := range l.conds {
			if other, ok := constraint(d); ok && j != i && other == id {
				own = append(own, d)
			}
		}
		est.narrow[id] = est.conjunction(own)
	}
}
