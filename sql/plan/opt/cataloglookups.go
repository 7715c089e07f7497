package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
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

// virtualRowsMin is the assumed size of a relation that is not a table, such as a catalog relation of a small database.
const virtualRowsMin = 200

// catalogKinds is the assumed number of values in a column of type "char".
const catalogKinds = 3

// virtualRows estimates the size of a relation that is not a table.
func (est *estimator) virtualRows(r *plan.Relation) float64 {
	v, ok := r.Source.(*catalog.Virtual)
	if !ok || v.RowsPerObject == 0 || est.cfg.CatalogObjects == nil {
		return virtualRowsMin
	}
	return max(v.RowsPerObject*float64(est.cfg.CatalogObjects()), virtualRowsMin)
}

// virtualColumn is like column, for a relation that is not a table. The keys of a large catalog relation have few rows for each value.
func (est *estimator) virtualColumn(c *plan.Column) (*stats.Column, float64) {
	v, _ := c.Rel.Source.(*catalog.Virtual)
	rows := est.virtualRows(c.Rel)
	switch {
	case v == nil || rows == virtualRowsMin:
		return nil, 0
	case c.T.OID == types.OIDChar: // a kind, such as relkind
		return &stats.Column{Type: c.T, Distinct: catalogKinds}, rows
	case !slices.Contains(v.Keys, c.Ord):
		return nil, 0
	}
	return &stats.Column{Type: c.T, Distinct: rows / max(v.RowsPerObject/2, 1)}, rows
}
