package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// isUnused reports whether a join returns each left row once, and the nodes above need no right column. Views and the counting queries
// of ORMs often have such joins.
func (o *optimizer) isUnused(n *plan.Join, need plan.ColSet) bool {
	if n.Kind != plan.LeftJoin || !o.applies(rule.UnusedJoins) {
		return false
	}
	right := newLeaf(n.Right)
	if right.scan == nil || right.virtual || right.cols.Overlaps(need) {
		return false
	}
	conds := slices.Concat(n.On, right.conds)
	if slices.ContainsFunc(conds, expr.Unrepeatable.In) {
		return false
	}
	rel := right.scan.Rel
	ss := slices.DeleteFunc(o.indexes.sargs(rel, conds), func(s sarg) bool { return len(s.values) != 1 })
	for x := range rel.Table.AllIndexes {
		if !x.Unique || x.Deferrable || x.Predicate != nil || !x.State.Readable() {
			continue
		}
		if p := o.indexes.matchIndex(rel, x, ss); p != nil && p.unique {
			return true
		}
	}
	return false
}
