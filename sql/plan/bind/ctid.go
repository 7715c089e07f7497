package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// refusePages keeps x, which was bound from e, from silently selecting no rows or all rows by the page of their ctid. It adds a check
// to the values that x tests for equality with ctid, so that all plans refuse them. types.OrderTids covers the other comparisons.
func (b *binder) refusePages(e ast.Expr, x expr.Expr) error {
	switch e.(type) {
	case *ast.And, *ast.Or, *ast.Not: // the operands were checked when they were bound
		return nil
	}
	return b.checkTids(x)
}

// checkTids adds the check to x and to the comparisons into which a list, a row or CASE was expanded.
func (b *binder) checkTids(x expr.Expr) error {
	var parts []expr.Expr
	var operands []*expr.Expr
	switch e := x.(type) {
	case *expr.Call:
		if isTidEquality(e.Op) || combinesTids(e) {
			operands = []*expr.Expr{&e.Args[0], &e.Args[1]}
		}
	case *expr.ScalarArray:
		if isTidEquality(e.Op) {
			operands = []*expr.Expr{&e.Left, &e.Right}
		}
	case *expr.IsDistinct:
		parts = []expr.Expr{e.Eq}
	case *expr.NullIf:
		parts = []expr.Expr{e.Eq}
	case *expr.Subquery:
		parts = []expr.Expr{e.Test}
	case *expr.BoolOp:
		parts = e.Args
	case *expr.Case:
		for i := 0; e.Operand != nil && i < len(e.Whens); i++ {
			parts = append(parts, e.Whens[i].Cond)
		}
	case *expr.InList:
		for i := 0; i < len(e.List) && e.Arg.Type().OID == types.OIDTid && b.readsCtid(); i++ {
			if err := types.CheckRowTid(e.List[i]); err != nil {
				return err
			}
		}
	case *expr.Cast: // (ctid::text::point)[0] is the usual way to get the page
		if text, ok := e.Arg.(*expr.Cast); ok && e.T.OID == types.Point.OID && text.Arg.Type().OID == types.OIDTid && b.readsCtid() {
			return types.NoPagesError()
		}
	}
	for _, part := range parts {
		if err := b.checkTids(part); err != nil {
			return err
		}
	}
	for _, operand := range operands {
		if err := b.requireRowTid(operand); err != nil {
			return err
		}
	}
	return nil
}

// requireRowTid adds the check to a tid or an array of them, unless it cannot meet a ctid or is one itself.
func (b *binder) requireRowTid(x *expr.Expr) (err error) {
	if !b.isCtid(*x) && b.readsCtid() {
		*x, err = b.pc.Registry.Call(b.s, "spanlite_row_tid", []expr.Expr{*x}, expr.CallOptions{})
	}
	return err
}

// readsCtid reports whether the statement has used ctid so far. Any tid can then be one, after a UNION or a function.
func (b *binder) readsCtid() bool {
	return slices.ContainsFunc(b.md.Columns, func(c plan.Column) bool { return c.IsCtid })
}

// combinesTids reports whether c is a built-in function of two tids or arrays of them, such as tideq, array_position or &&.
func combinesTids(c *expr.Call) bool {
	hasTids := func(x expr.Expr) bool {
		t := x.Type()
		return t.OID == types.OIDTid && c.Op == nil || t.IsArray() && t.Elem.OID == types.OIDTid
	}
	return len(c.Args) >= 2 && hasTids(c.Args[0]) && hasTids(c.Args[1]) && c.Fn.Routine == nil
}

func isTidEquality(op *expr.Operator) bool {
	return op != nil && (op.Compare == expr.CmpEQ || op.Compare == expr.CmpNE) && op.Left.OID == types.OIDTid
}

// isCtid reports whether x is known to be the ctid of a row, or an array of them.
func (b *binder) isCtid(x expr.Expr) bool {
	switch e := x.(type) {
	case *expr.ColumnRef:
		return e.T.OID == types.OIDTid && e.Ordinal < len(b.md.Columns) && b.md.Columns[e.Ordinal].IsCtid
	case *expr.Subquery:
		cols := e.Plan.(*plan.Subplan).Cols
		return e.T.OID != types.OIDBool && b.md.Columns[cols[0]].IsCtid
	}
	return false
}
