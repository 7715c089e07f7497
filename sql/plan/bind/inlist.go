package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// splitInList divides the items of x IN (list) into parts that are compared separately, and returns their positions.
//
// The types decide the result. For a column r of type real, r IN (0.1, 0.5) compares reals, but r IN (0.1, n) compares r with 0.1 in
// double precision. As in PostgreSQL, the items without columns of the query get a common type with x, if there are several. They are the first
// part, and splitInList may convert them in list. Each other item is a part of its own.
func splitInList(l *level, s *types.Settings, x expr.Expr, list []expr.Expr) ([][]int, error) {
	all := make([]int, len(list))
	for i := range all {
		all[i] = i
	}
	if len(list) < 2 || x.Type().Family == types.FamRecord {
		return [][]int{all}, nil
	}
	var shared []int
	var others [][]int
	ts, varies := []*types.T{x.Type()}, false
	for i, item := range list {
		if independent := expr.IsRowIndependent(item); independent || !l.readsOwnColumns(item) {
			shared, ts, varies = append(shared, i), append(ts, item.Type()), varies || !independent
		} else {
			others = append(others, all[i:i+1])
		}
	}
	t, mismatch := expr.CommonTypeOf("", ts...)
	if len(shared) < 2 || mismatch != nil || t == nil {
		return slices.Collect(slices.Chunk(all, 1)), nil
	}
	// In other cases, the comparison of the part finds the common type itself.
	_, isConst := x.(*expr.Const)
	isLiteral := isConst && x.Type().OID == types.OIDUnknown
	widens := t.OID == types.OIDFloat4 && x.Type().OID != types.OIDUnknown && x.Type().Basic().OID != types.OIDFloat4
	if (varies || isLiteral || widens) && !t.IsArray() && types.ArrayOf(t) != nil {
		targets := []*types.T{t.WithTypmod(-1)}
		if widens { // the operator compares other numbers with a real in double precision
			targets = append(targets, types.Float8)
		}
		for _, to := range targets {
			for _, i := range shared {
				item, ok, err := expr.Coerce(s, list[i], to, types.CastImplicit)
				if err != nil {
					return nil, err
				} else if ok {
					list[i] = item
				}
			}
		}
	}
	return append([][]int{shared}, others...), nil
}

// readsOwnColumns reports whether e reads a column that does not come from an enclosing query.
func (l *level) readsOwnColumns(e expr.Expr) bool {
	isOuter := func(id plan.ColID) bool {
		for up := l.parent; up != nil; up = up.parent {
			for _, it := range up.items {
				if slices.ContainsFunc(it.cols, func(c nsCol) bool { return c.id == id }) {
					return true
				}
			}
		}
		return false
	}
	return plan.Contains(e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.ColumnRef:
			return !isOuter(plan.ColID(e.Ordinal))
		case *expr.Subquery:
			return e.Correlated
		}
		return false
	})
}
