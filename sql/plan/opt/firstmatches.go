package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// A semi or anti join only needs to know whether a row has a partner.

// manyMatches is the number of rows for a key from which a search for the first one may be cheaper than a look-up of all.
const manyMatches = 10

// needsOneEntry reports whether a lookup join reads only the first index entry for each key.
func (o *optimizer) needsOneEntry(j *joining, w *lookup) bool {
	return j.onlyLeft() && w.covering && len(w.rest) == 0 && o.applies(rule.FirstMatches)
}

// firstMatch plans a semi or anti join whose look-ups would find many rows and test them. It scans the right table for each left
// row, up to the first partner. It returns nil for other joins.
func (o *optimizer) firstMatch(j *joining, l *phys, rl *leaf, ways []*lookup) *phys {
	few := func(w *lookup) bool {
		return w.unique || o.needsOneEntry(j, w) || o.est.tableRows(rl.scan.Rel)*w.sel < manyMatches
	}
	if !j.onlyLeft() || len(ways) == 0 || slices.ContainsFunc(ways, few) || !o.applies(rule.FirstMatches) {
		return nil
	}
	return o.scanForEach(j, l, rl, rl.scan)
}

// missingShare is the assumed fraction of outer rows for which a filter finds nothing.
const missingShare = 0.1

// filtersByOuterRow reports whether one of the conditions of a scan depends on an outer row. A scan with a limit then reads all
// of its rows for each outer row without a partner, however common partners are otherwise.
func (o *optimizer) filtersByOuterRow(rel *plan.Relation, conds []expr.Expr) (found bool) {
	if len(o.outer) == 0 || !o.applies(rule.FirstMatches) {
		return false
	}
	own := plan.ColumnsOf(&plan.Scan{Rel: rel})
	for _, c := range conds {
		plan.FreeOf(c, func(id plan.ColID) { found = found || !own.Has(id) })
	}
	return found
}
