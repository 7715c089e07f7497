package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// Sorted grouping, DISTINCT and window functions return rows before they have read all of their input. The functions in this file
// compute request.limit for this input, so that it can choose an index that has the order. 0 means all rows.

// groupedLimit returns the number of input rows that have the first limit groups, and the first row of the next group.
func (o *optimizer) groupedLimit(input plan.Node, keys []plan.Item, limit float64) float64 {
	if limit == 0 || !o.applies(rule.PushDownLimits) {
		return 0
	}
	keys = slices.Clone(keys)
	for i, k := range keys {
		if ref, ok := k.Expr.(*expr.ColumnRef); ok {
			keys[i].Expr = o.md.Ref(inputColumn(input, plan.ColID(ref.Ordinal)))
		}
	}
	rows := o.est.estimateRows(input)
	return fewerThan(limit*rows/o.est.groups(keys, rows)+1, rows)
}

// windowLimit returns the number of input rows for the first rows of a window. keys are its sort keys, of which the first parts are
// those of PARTITION BY.
func (o *optimizer) windowLimit(n *plan.Window, keys []plan.SortKey, parts int, req *request) float64 {
	if req.limit == 0 || !orderedBy(keys).satisfies(req.order) || !o.applies(rule.PushDownLimits) {
		return 0
	}
	if slices.ContainsFunc(n.Funcs, plan.WindowItem.ReadsPartition) {
		keys = keys[:min(parts, len(keys))]
	}
	if len(keys) == 0 {
		return 0
	}
	rows := o.est.estimateRows(n.Input)
	return fewerThan(req.limit+o.est.peers(n.Input, keys, rows)+1, rows)
}

// fewerThan returns limit if it is less than rows, and otherwise 0.
func fewerThan(limit, rows float64) float64 {
	if limit < rows {
		return limit
	}
	return 0
}
