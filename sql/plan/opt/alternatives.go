package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// alternatives holds the plans for a set of relations that may be part of the best complete plan. One is the cheapest. Others
// cost more, but their order saves a sort or allows a merge join (the "interesting orders" of Selinger et al.). Others return
// their first rows earlier, which matters if not all rows are read.
type alternatives struct {
	goal *goal
	set  relSet
	list []*phys
}

// goal holds the criteria by which the plans of a join group are compared.
type goal struct {
	o *optimizer
	// order is the order that the nodes above request. keys are the columns that joins above compare for equality.
	order []plan.SortKey
	keys  plan.ColSet
	// partners has, for each column, the relations of the group that are joined on this column.
	partners map[plan.ColID]relSet
	// fraction is the fraction of the result that will probably be read.
	fraction float64
}

func (g *goal) alternatives(set relSet) *alternatives { return &alternatives{goal: g, set: set} }

// price returns the cost of the rows that will probably be read.
func (g *goal) price(startup, total float64) float64 { return startup + g.fraction*(total-startup) }

// useful returns the prefix of an order that may help the nodes above.
func (a *alternatives) useful(order ordering) ordering {
	compared := func(id plan.ColID) bool { return a.goal.partners[id]&^a.set != 0 || a.goal.keys.Has(id) }
	n := 0
	for n < len(order) && (compared(order[n].ID) || slices.ContainsFunc(order[n].equal, compared)) {
		n++
	}
	return order[:max(n, order.common(a.goal.order))]
}

// accepts reports whether a plan with this cost and order is better than the existing plans in at least one respect.
func (a *alternatives) accepts(startup, total, rows float64, order ordering) bool {
	price := a.goal.price(startup, total)
	order = a.useful(order)
	for _, p := range a.list {
		b := p.base()
		if b.Total <= total && a.goal.price(b.Startup, b.Total) <= price && p.order.covers(order) ||
			b.Total+a.goal.o.sorting(rows) <= price {
			return false
		}
	}
	return true
}

// add adds a plan and removes the plans that it makes useless.
func (a *alternatives) add(p *phys) {
	b := p.base()
	if !a.accepts(b.Startup, b.Total, b.Rows, p.order) {
		return
	}
	old := a.list
	a.list = []*phys{p}
	for _, q := range old {
		if c := q.base(); a.accepts(c.Startup, c.Total, c.Rows, q.order) {
			a.list = append(a.list, q)
		}
	}
}

// cheapest returns the plan with the lowest cost for all rows.
func cheapest(list []*phys) *phys {
	return slices.MinFunc(list, func(a, b *phys) int {
		switch {
		case a.cost() < b.cost():
			return -1
		case a.cost() > b.cost():
			return 1
		}
		return 0
	})
}

// choose returns the best plan for a request. A plan in another order also needs a sort, or a hash table for grouping. Both must
// read all rows first.
func (o *optimizer) choose(list []*phys, req *request) *phys {
	var best *phys
	least := 0.0
	for _, p := range list {
		b := p.base()
		cost := b.Total
		switch {
		case req.grouping && !o.cfg.Disable.HashAgg:
			if p.order.grouping(req.order) == nil {
				cost += b.Rows * costHashBuild
			}
		case !p.order.satisfies(req.order):
			cost += o.sorting(b.Rows)
		case req.limit > 0 && b.Rows > req.limit:
			cost = p.costOfFirst(req.limit)
		}
		if best == nil || cost < least {
			best, least = p, cost
		}
	}
	return best
}

// planAll returns the plans of a node that may be the best input for a join.
func (o *optimizer) planAll(n plan.Node, req *request) []*phys {
	if j, ok := n.(*plan.Join); ok {
		return o.planJoin(j, req)
	}
	if s, conds := scanOf(n); s != nil && s.Rel.Table != nil {
		return o.scanAll(s, conds, req)
	}
	if len(req.order) == 0 {
		return []*phys{o.plan(n, req)}
	}
	out := []*phys{o.plan(n, &request{cols: req.cols})}
	if p := o.secondAttempt(func() *phys { return o.plan(n, req) }); p != nil && p.order.satisfies(req.order) {
		out = append(out, p)
	}
	return out
}

// scanAll returns several ways to read a table: the cheapest one, and the cheapest one for each useful order. An order is useful
// if it is requested, or if a merge join needs it.
func (o *optimizer) scanAll(n *plan.Scan, conds []expr.Expr, req *request) []*phys {
	plain := &request{cols: req.cols}
	if len(req.order) == 0 {
		plain.limit = req.limit
	}
	out := []*phys{o.planScan(n, conds, plain)}
	add := func(order []plan.SortKey) {
		if slices.ContainsFunc(out, func(p *phys) bool { return p.order.satisfies(order) }) {
			return
		}
		r := &request{cols: req.cols, order: order, limit: req.limit}
		if p := o.planScan(n, conds, r); len(p.order) > 0 {
			out = append(out, p)
		}
	}
	if len(req.order) > 0 {
		add(req.order)
	}
	if len(req.keys) == 0 {
		return out
	}
	for x := range n.Rel.Table.AllIndexes {
		if order := o.keyOrder(n.Rel, x, req.keys); len(order) > 0 {
			if req.backward != order[0].Desc {
				for i := range order {
					order[i].Desc, order[i].NullsFirst = !order[i].Desc, !order[i].NullsFirst
				}
			}
			add(order)
		}
	}
	return out
}

// keyOrder returns the order of an index up to the first column that is not in keys.
func (o *optimizer) keyOrder(rel *plan.Relation, x *catalog.Index, keys plan.ColSet) []plan.SortKey {
	if !x.StoredAsBTree() {
		return nil
	}
	var order []plan.SortKey
	for _, c := range keyColumns(rel.Table, x) {
		if c.Expr != nil || c.Tree || c.Collated() {
			break
		}
		id := rel.Cols[rel.Table.MustOrdinal(c.Num)]
		if id == plan.NoCol || !keys.Has(id) {
			break
		}
		order = append(order, plan.SortKey{ID: id, Desc: c.Desc, NullsFirst: c.NullsFirst})
	}
	return order
}

// ordering is the known order of a node's rows.
type ordering []orderKey

// orderKey is one key of an ordering. The columns in equal have the same value as the key in every row.
type orderKey struct {
	plan.SortKey
	equal []plan.ColID
}

func orderedBy(keys []plan.SortKey) ordering {
	out := make(ordering, len(keys))
	for i, k := range keys {
		out[i].SortKey = k
	}
	return out
}

// sameAs reports whether a column is the key itself or always equal to it.
func (k *orderKey) sameAs(id plan.ColID) bool { return k.ID == id || slices.Contains(k.equal, id) }

func (k *orderKey) matches(want plan.SortKey) bool {
	return k.Desc == want.Desc && k.NullsFirst == want.NullsFirst && k.sameAs(want.ID)
}

// common returns the length of the longest prefix of want by which the rows are ordered.
func (have ordering) common(want []plan.SortKey) int {
	n := 0
	for n < len(have) && n < len(want) && have[n].matches(want[n]) {
		n++
	}
	return n
}

// satisfies reports whether the rows are sorted by want.
func (have ordering) satisfies(want []plan.SortKey) bool { return have.common(want) == len(want) }

// grouping returns the prefix of the ordering that puts rows with equal keys next to each other. It returns nil if there is none.
func (have ordering) grouping(keys []plan.SortKey) ordering {
	found := plan.ColSet{}
	for i, k := range have {
		own := false
		for _, want := range keys {
			if k.sameAs(want.ID) {
				own = true
				found.Add(want.ID)
			}
		}
		if !own {
			return nil
		}
		if !slices.ContainsFunc(keys, func(k plan.SortKey) bool { return !found.Has(k.ID) }) {
			return have[:i+1]
		}
	}
	return nil
}

// renamed returns the ordering after a projection. Columns that the projection copies are added to equal.
func (have ordering) renamed(items []plan.Item) ordering {
	out := slices.Clone(have)
	for i := range out {
		for _, it := range items {
			if ref, ok := it.Expr.(*expr.ColumnRef); ok && out[i].sameAs(plan.ColID(ref.Ordinal)) && !out[i].sameAs(it.ID) {
				out[i].equal = append(slices.Clone(out[i].equal), it.ID)
			}
		}
	}
	return out
}

// covers reports whether rows in this ordering are also in the ordering want.
func (have ordering) covers(want ordering) bool {
	return len(want) <= len(have) && slices.EqualFunc(have[:len(want)], want, func(h, w orderKey) bool { return h.matches(w.SortKey) })
}

// keptOrder returns the order of a join's result. It is that of the left side, except for a full join, which returns unmatched
// right rows at the end. For an inner join, the ordering also says which columns are equal.
func keptOrder(kind plan.JoinKind, l *phys, lk, rk []expr.Expr) ordering {
	switch kind {
	case plan.FullJoin:
		return nil
	case plan.InnerJoin:
		return l.order.equated(lk, rk)
	}
	return l.order
}

// equated returns the ordering, given that lk[i] = rk[i] for all i.
func (have ordering) equated(lk, rk []expr.Expr) ordering {
	out := have
	for i := range lk {
		l, lok := stripRelabel(lk[i]).(*expr.ColumnRef)
		r, rok := stripRelabel(rk[i]).(*expr.ColumnRef)
		if !lok || !rok {
			continue
		}
		for j := range out {
			if k := &out[j]; k.sameAs(plan.ColID(l.Ordinal)) && !k.sameAs(plan.ColID(r.Ordinal)) {
				if &out[0] == &have[0] {
					out = slices.Clone(have)
				}
				out[j].equal = append(slices.Clone(k.equal), plan.ColID(r.Ordinal))
			}
		}
	}
	return out
}

// orderOf translates an order to the columns in cols. It replaces each other column by one that equals it according to conds. It
// returns nil if there is none.
func orderOf(order []plan.SortKey, cols plan.ColSet, conds []expr.Expr) []plan.SortKey {
	var out []plan.SortKey
	for _, k := range order {
		for _, c := range conds {
			if a, b, ok := equality(c); ok && !cols.Has(k.ID) {
				if a == k.ID && cols.Has(b) {
					k.ID = b
				} else if b == k.ID && cols.Has(a) {
					k.ID = a
				}
			}
		}
		if !cols.Has(k.ID) {
			return nil
		}
		out = append(out, k)
	}
	return out
}
