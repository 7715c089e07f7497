package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/search/inverted"
)

// invertedPath returns the path that uses an inverted (GIN) index, or nil if the index does not support any condition. read are the
// columns that the nodes above the scan need.
func (o *optimizer) invertedPath(m *keyMatcher, conds []expr.Expr, read plan.ColSet, tableRows float64) *path {
	if !o.applies(rule.InvertedIndexes) {
		return nil
	}
	all := plan.KeyCond{}
	p := &path{index: m.x, bounds: &plan.Bounds{Keys: &all}, used: map[int]bool{}, served: map[int]bool{}, startup: costSeek}
	var served, tested []expr.Expr
	for i, c := range conds {
		k, ok := m.match(c)
		if ok {
			all.Parts, served = append(all.Parts, k), append(served, c)
		}
		if ok && m.answers(c) {
			p.used[i], p.bounds.Answered = true, append(p.bounds.Answered, c)
			continue
		}
		tested = append(tested, c)
		if ok {
			p.served[i] = true
			p.bounds.Rechecks++
		}
	}
	if served == nil {
		return nil
	}
	p.covering = p.bounds.Answered != nil && m.covers((&request{cols: read}).with(tested...).cols)
	p.sel = o.est.conjunction(served)
	p.rows = max(tableRows*p.sel, 1)
	perRow := costScanRow + p.filterCost(conds)
	if !p.covering {
		perRow += costLookup
	}
	p.cost = costSeek*float64(len(served)) + p.rows*perRow
	if o.cfg.Disable.BitmapScan {
		p.cost += costDisabled
	}
	return p
}

// keyMatcher finds the conditions that an inverted index supports.
type keyMatcher struct {
	rel *plan.Relation
	x   *catalog.Index
	own plan.ColSet
}

func newKeyMatcher(s *plan.Scan, x *catalog.Index) *keyMatcher {
	m := &keyMatcher{rel: s.Rel, x: x, own: plan.SetOf(s.Rel.Cols)}
	s.Rel.EachHidden(func(_ int, id plan.ColID) { m.own.Add(id) })
	return m
}

// answers reports whether the index finds exactly the rows that satisfy a condition.
func (m *keyMatcher) answers(e expr.Expr) bool {
	if !inverted.HasPositions(m.x) {
		return false
	}
	if b, ok := e.(*expr.BoolOp); ok {
		return b.Op != expr.Not && !slices.ContainsFunc(b.Args, func(e expr.Expr) bool { return !m.answers(e) })
	}
	_, ok := m.match(e)
	return ok
}

// covers reports whether the entries have all needed columns of the table. They have only the primary key.
func (m *keyMatcher) covers(need plan.ColSet) bool {
	codec := rowenc.Of(m.rel.Table)
	for ord, id := range m.rel.Cols {
		if id != plan.NoCol && need.Has(id) && !codec.Holds(m.x, ord) {
			return false
		}
	}
	return !needsRow(m.rel, need)
}

func (m *keyMatcher) match(e expr.Expr) (plan.KeyCond, bool) {
	switch e := e.(type) {
	case *expr.Call:
		if e.Op == nil || e.Op.UserDefined || len(e.Args) != 2 {
			break
		}
		k, ok := m.operator(e.Args[0], e.Op.Strategy(), e.Args[1])
		if !ok {
			k, ok = m.operator(e.Args[1], e.Op.Commutator, e.Args[0])
		}
		if f := e.Op.SearchArg; ok && f != nil {
			k.Value = &expr.Call{Fn: f, T: f.Ret, Args: []expr.Expr{k.Value}}
		}
		return k, ok
	case *expr.ScalarArray:
		if !e.All && e.Op.Compare == expr.CmpEQ && sameFamily(e.Left, e.Right.Type().Elem) {
			return m.operator(e.Right, inverted.AnyElement, e.Left)
		}
		if each := expandList(e, maxPointRanges); each != nil {
			return m.match(each)
		}
	case *expr.BoolOp:
		if e.Op == expr.Not {
			break
		}
		k := plan.KeyCond{Any: e.Op == expr.Or}
		for _, a := range e.Args {
			part, ok := m.match(a)
			if ok {
				k.Parts = append(k.Parts, part)
			} else if k.Any {
				return k, false
			}
		}
		return k, len(k.Parts) > 0
	}
	return plan.KeyCond{}, false
}

// operator matches column op value.
func (m *keyMatcher) operator(column expr.Expr, op string, value expr.Expr) (plan.KeyCond, bool) {
	column = stripRelabel(column)
	for i := range m.x.Columns {
		if m.is(column, i) && inverted.Serves(m.x, i, op, value.Type()) && isFixed(value, m.own) {
			return plan.KeyCond{Column: i, Op: op, Value: value}, true
		}
	}
	return plan.KeyCond{}, false
}

// is reports whether e is the i-th column or expression of the index.
func (m *keyMatcher) is(e expr.Expr, i int) bool {
	if c := &m.x.Columns[i]; c.Expr == nil {
		ref, ok := e.(*expr.ColumnRef)
		return ok && plan.ColID(ref.Ordinal) == m.rel.Cols[m.rel.Table.MustOrdinal(c.Num)]
	}
	exprs := m.rel.IndexExprs[m.x.ID]
	return exprs != nil && exprs[i] != nil && expr.Key(stripRelabel(exprs[i])) == expr.Key(e)
}
