package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// rowBound returns the bound of the first column in a comparison of rows. The binder replaces (a, b) > (1, 2) by
// a > 1 OR a = 1 AND b > 2, which implies a >= 1. Applications use such conditions to continue a list after its last row.
//
// cond is the index of the condition. The functions are those of sargs.
func rowBound(or *expr.BoolOp, cond int, column func(expr.Expr) (int, bool), fixed func(expr.Expr) bool, typeOf func(int) *types.T) []sarg {
	first, ok := or.Args[0].(*expr.Call)
	if !ok || first.Op == nil || first.Op.Compare == expr.CmpNone { // such as an operator with one operand
		return nil
	}
	s := sarg{cond: cond, value: first.Args[1]}
	switch first.Op.Compare {
	case expr.CmpGT, expr.CmpGE:
		s.op = expr.CmpGE
	case expr.CmpLT, expr.CmpLE:
		s.op = expr.CmpLE
	default:
		return nil
	}
	if s.ord, ok = column(first.Args[0]); !ok || !fixed(s.value) || !sameFamily(s.value, typeOf(s.ord)) {
		return nil
	}
	value := plan.ExprKey(s.value)
	for _, a := range or.Args[1:] {
		found := false
		for _, c := range expr.Conjuncts(a) {
			eq, isEquality := plan.Equality(c)
			if !isEquality {
				continue
			}
			ord, is := column(eq.Args[0])
			found = found || is && ord == s.ord && plan.ExprKey(eq.Args[1]) == value
		}
		if !found {
			return nil
		}
	}
	return []sarg{s}
}
