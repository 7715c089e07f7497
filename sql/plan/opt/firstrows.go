package opt

import (
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

const (
	// cursorShare is the fraction of a cursor's rows that will probably be read. It is the default of PostgreSQL's
	// cursor_tuple_fraction.
	cursorShare = 0.1
	// cursorFirstPage is the maximum number of rows that a scan reads for the first FETCH.
	cursorFirstPage = 100
)

// firstRows returns the plan for the query of a cursor. all is the best plan for all rows. If that needs much work before its first
// row, as a sort does, another plan may be better.
func (o *optimizer) firstRows(root plan.Node, cols []plan.ColID, all *phys) *phys {
	if !o.applies(rule.FirstRows) || all.rows() <= cursorFirstPage || all.base().Startup <= cursorShare*all.cost() {
		return all
	}
	limit := cursorShare * all.rows()
	p := o.plan(root, &request{cols: plan.SetOf(cols), limit: limit})
	if p.costOfFirst(limit) >= all.costOfFirst(limit) {
		return all
	}
	eachScan(p.node, func(s *plan.PTableScan) { s.Limit = min(s.Limit, cursorFirstPage) })
	return p
}
