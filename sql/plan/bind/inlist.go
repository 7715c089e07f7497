package bind

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// The types of x IN (list) decide its result. For a column r of type real, r IN (0.1, 0.5) compares reals, but r IN (0.1, n) compares r with
// 0.1 in double precision. As in PostgreSQL, the items without columns of the query get a common type with x, if there are several.
// Each other item is compared with x on its own.

// inList is the list of x IN (...).
type inList struct {
	x     expr.Expr
	items []expr.Expr
	// shared has the positions of the items that have the common type t. It is nil if there is no such type.
	shared []int
	t      *types.T
}

// newInList finds the common type. written has the syntax of the items.
func newInList(s *types.Settings, x expr.Expr, items []expr.Expr, written []ast.Expr, own ownColumns) *inList {
	l, ts := &inList{x: x, items: items}, []*types.T{x.Type()}
	for i, item := range items {
		if !plan.Contains(item, own.readBy) || !namesColumn(written[i]) { // the result of count(*) is a column only to the binder
			l.shared, ts = append(l.shared, i), append(ts, item.Type())
		}
	}
	if len(l.shared) > 1 && x.Type().Family != types.FamRecord {
		l.t = expr.ListType(s, ts)
	}
	if l.t == nil {
		l.shared = nil
	}
	return l
}

// namesColumn reports whether e has a name of a column outside of the definitions of windows.
func namesColumn(e ast.Expr) (found bool) {
	ast.Walk(&ast.Target{Expr: e}, func(node any) bool {
		switch n := node.(type) {
		case *ast.ColumnRef, *ast.RowColumn:
			found = true
		case *ast.Star:
			found = found || len(n.Parts) > 0
		case *ast.Window:
			return false
		}
		return !found
	})
	return found
}

// convert gives the shared items their common type. It leaves them alone if this changes no result, so that the test still matches the
// predicates of indexes.
func (l *inList) convert(s *types.Settings) error {
	isInteger := func(t *types.T) bool {
		return t.OID == types.OIDInt2 || t.OID == types.OIDInt4 || t.OID == types.OIDInt8
	}
	from := l.x.Type().Basic()
	matters := func(i int) bool {
		t := l.items[i].Type().Basic()
		if t.OID == types.OIDUnknown {
			return l.t.Basic().OID != from.OID
		}
		return t.OID != from.OID && !(isInteger(t) && isInteger(from))
	}
	if !slices.ContainsFunc(l.shared, matters) {
		return nil
	}
	targets, typed := []*types.T{l.t}, from.OID != types.OIDUnknown
	switch {
	case typed && l.t.OID == types.OIDFloat4 && from.OID != types.OIDFloat4:
		targets = append(targets, types.Float8) // the operator compares other numbers with a real in double precision
	case typed && len(l.shared) == len(l.items) && !slices.ContainsFunc(l.items, func(e expr.Expr) bool { return !expr.IsRowIndependent(e) }):
		return nil // such a list becomes one test, which converts its items itself
	}
	for _, to := range targets {
		l.t = to
		for _, i := range l.shared {
			item, ok, err := expr.Coerce(s, l.items[i], to, types.CastImplicit)
			if err != nil {
				return err
			} else if ok {
				l.items[i] = item
			}
		}
	}
	return nil
}

// parts returns the positions of the items that are bound together. If x is a literal, each part may give it another type.
func (l *inList) parts() [][]int {
	var all []int
	var parts [][]int
	if l.shared != nil {
		parts = append(parts, l.shared)
	}
	isLiteral := l.x.Type().OID == types.OIDUnknown && !plan.Is[*expr.Param](l.x)
	for i := range l.items {
		all = append(all, i)
		if _, isShared := slices.BinarySearch(l.shared, i); isLiteral && !isShared {
			parts = append(parts, []int{i})
		}
	}
	if !isLiteral {
		return [][]int{all}
	}
	return parts
}

// test returns the comparison of x with the items of a part.
func (l *inList) test(s *types.Settings, registry *expr.Registry, part []int, not bool) (expr.Expr, error) {
	items := lists.Map(part, func(i int) expr.Expr { return l.items[i] })
	if !slices.Equal(part, l.shared) || !suitArrayScan(items) {
		return registry.NewIn(s, l.x, items, not)
	}
	elems, err := expr.CoerceAll(s, "IN", items, l.t)
	if err != nil {
		return nil, err
	}
	op := "="
	if not {
		op = "<>"
	}
	return registry.NewScalarArray(s, op, l.x, &expr.ArrayExpr{Elems: elems, T: types.ArrayOf(l.t)}, not)
}

// suitArrayScan reports whether items such as $1 and f() should become an array, which an index scan can use. NewIn handles lists of literals.
func suitArrayScan(items []expr.Expr) bool {
	unfit := func(e expr.Expr) bool {
		return !expr.IsRowIndependent(e) || e.Type().IsArray() || e.Type().Family == types.FamRecord
	}
	return !slices.ContainsFunc(items, unfit) && slices.ContainsFunc(items, func(e expr.Expr) bool { return !plan.Is[*expr.Const](e) })
}

// ownColumns identifies the columns of the query that contains a list.
type ownColumns struct {
	level   *level
	md      *plan.Metadata
	routine *RoutineScope
}

// readBy reports whether the node e of an expression reads one of the columns.
func (o ownColumns) readBy(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.ColumnRef:
		return o.has(plan.ColID(e.Ordinal))
	case *expr.Cast:
		return e.Column != nil && o.readBy(e.Column) // a virtual column
	case *expr.Param:
		return o.routine != nil && o.routine.AreRows
	case *expr.Subquery:
		root := e.Plan.(*plan.Subplan).Root
		return e.Correlated && slices.ContainsFunc(slices.Collect(maps.Keys(plan.FreeColumns(root))), o.has) || o.virtualIn(root)
	}
	return false
}

// virtualIn reports whether a subquery reads one of the virtual columns. A constant one is not among its free columns.
func (o ownColumns) virtualIn(n plan.Node) (found bool) {
	isOwn := func(e expr.Expr) bool {
		q, ok := e.(*expr.Subquery)
		id := virtualColumn(e)
		return id != plan.NoCol && o.level.defines(id) || ok && o.virtualIn(q.Plan.(*plan.Subplan).Root)
	}
	if !o.md.HasCollations {
		return false
	}
	plan.EachExpr(n, func(e expr.Expr) { found = found || plan.Contains(e, isOwn) })
	return found || slices.ContainsFunc(n.Inputs(), o.virtualIn)
}

// has reports whether a column belongs to the query, and not to an enclosing one. The VALUE of a domain counts as a parameter.
func (o ownColumns) has(id plan.ColID) bool {
	if c := &o.md.Columns[id]; c.Rel == nil && c.Name == DomainValue && o.level.clause == inCheck ||
		c.Rel != nil && c.Rel.Table != nil && c.Rel.Table.Name == catalog.ValueRowName {
		return false
	}
	for up := o.level.parent; up != nil; up = up.parent {
		if up.defines(id) {
			return false
		}
	}
	return true
}

// defines reports whether a column belongs to a FROM item of the level, or is the result of one of its aggregates or GROUPING calls.
func (lv *level) defines(id plan.ColID) bool {
	inItem := func(it *nsItem) bool { return slices.ContainsFunc(it.cols, func(c nsCol) bool { return c.id == id }) }
	return slices.ContainsFunc(lv.items, inItem) ||
		slices.ContainsFunc(lv.aggs, func(a plan.AggItem) bool { return a.ID == id }) ||
		slices.ContainsFunc(lv.grouping, func(u groupingUse) bool { return u.id == id })
}
