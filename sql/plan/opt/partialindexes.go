package opt

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// impliesPredicate reports whether the conditions imply the predicate of a partial index. This is so if each conjunct of the
// predicate is implied by one of the conditions (plan.Implies). A conjunct IS NOT NULL is also implied by a condition that
// rejects NULL.
func (im *indexMatcher) impliesPredicate(rel *plan.Relation, x *catalog.Index, conds []expr.Expr) bool {
	pred := rel.IndexPredicates[x.ID]
	if pred == nil || !im.applies(rule.PartialIndexes) {
		return false
	}
	for _, p := range expr.Conjuncts(pred) {
		found := false
		for _, c := range conds {
			if plan.Implies(c, p) {
				found = true
				break
			}
			// column = 1 implies column IS NOT NULL.
			if n, ok := p.(*expr.IsNull); ok && n.Not {
				if ref, ok := n.Arg.(*expr.ColumnRef); ok && rejectsNull(c, plan.SetOf([]plan.ColID{plan.ColID(ref.Ordinal)})) {
					found = true
					break
				}
			}
		}
		if !found {
			return false
		}
	}
	return true
}
