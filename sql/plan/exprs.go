package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
)

// This file has searches in the expressions of plans.

// Is reports whether an expression has the type T.
func Is[T expr.Expr](e expr.Expr) bool {
	_, ok := e.(T)
	return ok
}

// Contains reports whether match is true for e or one of its parts. It does not look into subqueries. e may be nil.
func Contains(e expr.Expr, match func(expr.Expr) bool) (found bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		found = found || match(e)
		return !found
	})
	return found
}

// HasSubquery reports whether an expression contains a subquery.
func HasSubquery(e expr.Expr) bool { return Contains(e, Is[*expr.Subquery]) }

// EachSubquery calls fn for the subqueries in the expressions of a physical node. It does not look into subqueries or inputs.
func EachSubquery(n PhysNode, fn func(*expr.Subquery)) {
	EachPhysExpr(n, func(e expr.Expr) {
		expr.Walk(e, func(e expr.Expr) bool {
			if s, ok := e.(*expr.Subquery); ok {
				fn(s)
			}
			return true
		})
	})
}

// TreeContains is like Contains for all expressions of a physical node and its inputs.
func TreeContains(n PhysNode, match func(expr.Expr) bool) (found bool) {
	EachPhysExpr(n, func(e expr.Expr) { found = found || Contains(e, match) })
	return found || slices.ContainsFunc(n.Kids(), func(k PhysNode) bool { return TreeContains(k, match) })
}

// Equality returns e as a call if it is a comparison with =.
func Equality(e expr.Expr) (*expr.Call, bool) {
	c, ok := e.(*expr.Call)
	return c, ok && c.Op != nil && c.Op.Compare == expr.CmpEQ
}

// ReadsColumn reports whether an expression of a physical plan may use the input column at a position. e may be nil.
func ReadsColumn(e expr.Expr, at int) bool {
	return e != nil && Contains(e, func(e expr.Expr) bool {
		q, isQuery := e.(*expr.Subquery)
		c, isColumn := e.(*expr.ColumnRef)
		return isQuery && q.Correlated || isColumn && c.Ordinal == at
	})
}
