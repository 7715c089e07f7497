package bind

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// refusePages keeps a new node from silently selecting no rows by the page of their ctid. It adds a check to the values that the
// node tests for equality with ctid, so that all plans refuse them. types.OrderTids covers the other comparisons.
func (b *binder) refusePages(x expr.Expr) (err error) {
	switch e := x.(type) {
	case *expr.Call:
		if e.Op != nil && e.Op.Compare == expr.CmpEQ {
			return b.checkTids(&e.Args[0], &e.Args[1])
		}
	case *expr.ScalarArray:
		if e.Op.Compare == expr.CmpEQ {
			return b.checkTids(&e.Left, &e.Right)
		}
	case *expr.InList:
		for i := 0; err == nil && i < len(e.List) && b.isCtid(e.Arg); i++ {
			err = types.CheckRowTid(e.List[i])
		}
	case *expr.Subquery:
		fields := []expr.Expr{e.Test}
		if row, ok := e.Test.(*expr.BoolOp); ok {
			fields = row.Args
		}
		for i := 0; err == nil && i < len(fields); i++ {
			err = b.refusePages(fields[i])
		}
	case *expr.Cast: // (ctid::text::point)[0] is the usual way to get the page
		if text, ok := e.Arg.(*expr.Cast); ok && e.T.OID == types.Point.OID && b.isCtid(text.Arg) {
			return types.NoPagesError()
		}
	}
	return err
}

// checkTids adds the check to one of two operands if only the other one is ctid.
func (b *binder) checkTids(l, r *expr.Expr) (err error) {
	if b.isCtid(*r) {
		l, r = r, l
	}
	if b.isCtid(*l) && !b.isCtid(*r) {
		*r, err = b.pc.Registry.Call(b.s, "spanlite_row_tid", []expr.Expr{*r}, expr.CallOptions{})
	}
	return err
}

func (b *binder) isCtid(x expr.Expr) bool {
	ref, ok := x.(*expr.ColumnRef)
	return ok && ref.T.OID == types.OIDTid && ref.Ordinal < len(b.md.Columns) && b.md.Columns[ref.Ordinal].Rel != nil &&
		b.md.Columns[ref.Ordinal].Ord == plan.CtidOrd
}
