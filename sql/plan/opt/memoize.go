package opt

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// memoWorthMisses is the fraction of cache misses above which a cache is not worth its cost.
const memoWorthMisses = 0.9

// memoize adds a cache to a query that runs for each outer row, if the outer values that it depends on probably repeat. calls is
// the number of outer rows, or 0 if unknown. single says that at most one row of the result is read.
func (o *optimizer) memoize(p *phys, n plan.Node, calls float64, single bool) *phys {
	free := slices.Sorted(maps.Keys(plan.FreeColumns(n)))
	if len(free) == 0 || o.cfg.Disable.Memoize || plan.PhysTraits(p.node).Any(expr.Unrepeatable) {
		return p
	}
	misses := min(o.distort(o.misses(free, calls), 2), 1)
	if misses > memoWorthMisses {
		return p
	}
	node := &plan.PMemoize{Input: p.node, Single: single}
	for _, id := range free {
		node.Keys = append(node.Keys, o.lower(o.md.Ref(id), layout{}))
	}
	b := p.base()
	node.PhysBase = o.baseOf(p.cols(), b.Rows, b.Startup, misses*runCost(p.node)+costMemo)
	return &phys{node: node, order: p.order}
}

// misses estimates the fraction of calls in which the outer columns have values that no earlier call had.
func (o *optimizer) misses(columns []plan.ColID, calls float64) float64 {
	outerRow := o.outer[len(o.outer)-1]
	if len(outerRow) == 0 {
		return 1 // there is a single outer row for each run of the enclosing query
	}
	if calls == 0 {
		// If the outer row is from a single table, use the size of that table. Otherwise nothing is known.
		var rel *plan.Relation
		for id := range outerRow {
			r := o.md.Columns[id].Rel
			if r == nil || r.Table == nil || rel != nil && r != rel {
				return 0.5
			}
			rel = r
		}
		if rel == nil {
			return 0.5
		}
		calls = o.est.tableRows(rel)
	}
	values := 1.0
	for _, id := range columns {
		if _, ok := outerRow[id]; ok { // ignore columns of outer levels, which change less often
			values *= o.est.distinct(id, calls)
		}
	}
	return min(values/calls, 1)
}

// runCost returns the cost of running a plan again for another outer row.
func runCost(n plan.PhysNode) float64 {
	if _, ok := n.(*plan.PMemoize); ok {
		return n.Phys().Total // this cost already includes costRun for each miss
	}
	return costRun + n.Phys().Total
}
