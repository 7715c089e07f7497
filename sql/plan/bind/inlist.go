package bind

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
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

// newInList finds the common type. written has the syntax of the items. isOwn reports whether a column belongs to the query that contains the list.
func newInList(s *types.Settings, x expr.Expr, items []expr.Expr, written []ast.Expr, isOwn func(plan.ColID) bool) inList {
	readsOwn := func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.ColumnRef:
			return isOwn(plan.ColID(e.Ordinal))
		case *expr.Subquery:
			return e.Correlated && slices.ContainsFunc(slices.Collect(maps.Keys(plan.FreeColumns(e.Plan.(*plan.Subplan).Root))), isOwn)
		}
		return false
	}
	l, ts := inList{x: x, items: items}, []*types.T{x.Type()}
	for i, item := range items {
		if !plan.Contains(item, readsOwn) || !namesColumn(written[i]) { // the result of count(*) is a column only to the binder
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

func namesColumn(e ast.Expr) (found bool) {
	ast.EachNode(&ast.Target{Expr: e}, func(node any) {
		switch n := node.(type) {
		case *ast.ColumnRef, *ast.RowColumn:
			found = true
		case *ast.Star:
			found = found || len(n.Parts) > 0
		}
	})
	return found
}

// convert gives the shared items their common type. It leaves them alone if this changes no result, so that the test still matches the
// predicates of indexes.
func (l inList) convert(s *types.Settings) error {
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
	case typed && !slices.ContainsFunc(l.items, func(e expr.Expr) bool { return !expr.IsRowIndependent(e) }):
		return nil // such a list becomes one test, which converts its items itself
	}
	for _, to := range targets {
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
func (l inList) parts() [][]int {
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

// owns reports whether a column belongs to this query, and not to an enclosing one. The VALUE of a domain counts as a parameter.
func (l *level) owns(md *plan.Metadata, id plan.ColID) bool {
	if c := &md.Columns[id]; c.Rel == nil && c.Name == DomainValue && l.clause == inCheck ||
		c.Rel != nil && c.Rel.Table != nil && c.Rel.Table.Name == catalog.ValueRowName {
		return false
	}
	for up := l.parent; up != nil; up = up.parent {
		for _, it := range up.items {
			if slices.ContainsFunc(it.cols, func(c nsCol) bool { return c.id == id }) {
				return false
			}
		}
	}
	return true
}
