package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// catalogLookup joins a catalog relation by looking up its rows for each left row. Without this rule, the join would compute the
// complete catalog relation. It returns nil if the conditions do not determine one of the relation's keys.
func (o *optimizer) catalogLookup(kind plan.JoinKind, l *phys, rl *leaf, on []expr.Expr, need plan.ColSet) *phys {
	if !o.applies(rule.CatalogLookups) {
		return nil
	}
	keys := rl.scan.Rel.Source.(*catalog.Virtual).Keys
	if !slices.ContainsFunc(o.indexes.sargs(rl.scan.Rel, on), func(s sarg) bool {
		return s.op == expr.CmpEQ && len(s.values) == 1 && slices.Contains(keys, s.ord)
	}) {
		return nil
	}
	// Put the join conditions first: a key from the left row usually finds fewer rows than a constant.
	right := &plan.Filter{Input: rl.scan, Conds: append(slices.Clone(on), rl.conds...)}
	return o.lateralJoin(kind, l, right, o.leafRequest(rl, need), nil, need)
}
