package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// distinctLookups adds a plan for a semi join that starts with the right side. The plan looks up the left rows by the distinct
// keys of the right side. This is cheap if there are few keys, as in DELETE ... WHERE id IN (SELECT ... LIMIT 1000). All
// conditions must be equalities with right columns, and an index must support them.
func (o *optimizer) distinctLookups(a *alternatives, ll *leaf, r *phys, semi *joining) {
	if ll.scan == nil || !o.applies(rule.DistinctLookups) {
		return
	}
	right := plan.ColSet{}
	for _, c := range r.cols() {
		right.Add(c.ID)
	}
	node := &plan.PAggregate{Strategy: plan.AggHashed, Input: r.node}
	var cols []plan.PhysCol
	for _, e := range semi.on {
		c, ok := plan.Equality(e)
		if !ok {
			return
		}
		keys := 0
		for i, arg := range c.Args {
			ref, ok := stripRelabel(arg).(*expr.ColumnRef)
			if ok && right.Has(plan.ColID(ref.Ordinal)) && !plan.Mentions(c.Args[1-i], right) {
				node.Keys = append(node.Keys, o.lower(ref, r.layout()))
				cols = append(cols, o.physCol(plan.ColID(ref.Ordinal)))
				keys++
			}
		}
		if keys != 1 {
			return
		}
	}
	if len(cols) == 0 {
		return
	}
	cost := r.cost() + r.rows()*costCond
	node.PhysBase = o.baseOf(cols, r.rows(), cost, cost)
	l := &phys{node: node}
	j := &joining{kind: plan.InnerJoin, on: semi.on, rows: semi.rows, need: semi.need}
	if ll.virtual {
		if p := o.catalogLookup(j.kind, l, ll, j.on, j.need); p != nil {
			a.add(p)
		}
		return
	}
	for _, w := range o.lookups(l, ll, j.on, j.need) {
		o.lookupJoin(a, j, l, ll, w, nil)
	}
}
