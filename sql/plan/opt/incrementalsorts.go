package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// presortedMax is the maximum number of leading keys for which incrementalSort asks the input for an order.
const presortedMax = 3

// incrementalSort plans a sort with a limit whose input can only be ordered by the first keys. For example, an index on a serves
// ORDER BY a, b LIMIT 10, because only rows with equal a must be sorted. whole is the plan that sorts all rows. incrementalSort
// returns it unless it finds a cheaper one.
func (o *optimizer) incrementalSort(input plan.Node, req *request, whole *phys, count, offset expr.Expr) *phys {
	if _, sorts := whole.node.(*plan.PSort); !sorts || req.limit == 0 || !o.applies(rule.IncrementalSorts) {
		return whole
	}
	for n := min(len(req.order)-1, presortedMax); n > 0; n-- {
		first := req.order[:n]
		limit := req.limit + o.est.peers(input, first, whole.rows()) + 1 // the next row shows that the last group has ended
		if limit >= whole.rows() {
			break
		}
		in := o.secondAttempt(func() *phys { return o.plan(input, &request{cols: req.cols, order: first, limit: limit}) })
		if in != nil && in.order.satisfies(first) && in.costOfFirst(limit)+o.sorting(limit) < whole.costOfFirst(req.limit) {
			return o.sortGroups(in, req.order, limit-req.limit, count, offset)
		}
	}
	return whole
}

// sortGroups is like sortPhys for an input that is ordered by the first keys. About peers rows are equal in these keys.
func (o *optimizer) sortGroups(in *phys, keys []plan.SortKey, peers float64, count, offset expr.Expr) *phys {
	p := o.sortPhys(in, keys, count, offset)
	if s, ok := p.node.(*plan.PSort); ok && p != in && s.Prefix > 0 {
		s.Startup = in.costOfFirst(peers) + o.sorting(peers)
		s.Total = max(in.cost()+in.rows()/peers*sortCost(peers), s.Startup)
	}
	return p
}

// peers estimates how many of the rows of n have the same values in some columns. Conditions may have removed values rather than
// rows with each value, so the estimate is at least that for the whole table.
func (est *estimator) peers(n plan.Node, keys []plan.SortKey, rows float64) float64 {
	all, groups := rows, 1.0
	for _, k := range keys {
		id := inputColumn(n, k.ID)
		_, table := est.column(id)
		all = max(all, table)
		groups *= est.distinct(id, all)
	}
	return min(max(all/groups, 1), rows)
}

// inputColumn returns the column that the projections on top of n copy to the column id.
func inputColumn(n plan.Node, id plan.ColID) plan.ColID {
	p, ok := n.(*plan.Project)
	if !ok {
		return id
	}
	for _, it := range p.Items {
		if ref, ok := it.Expr.(*expr.ColumnRef); ok && it.ID == id {
			return inputColumn(p.Input, plan.ColID(ref.Ordinal))
		}
	}
	return id
}
