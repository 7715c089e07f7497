package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// dateComparisons rewrites the comparison of a date with a constant timestamp as a comparison of two dates. For example, the
// binder compares day < date '2000-01-01' + interval '1 year' as timestamps, but indexes and statistics on day contain dates.
func (nz *normalizer) dateComparisons(e expr.Expr) expr.Expr {
	if !nz.applies(rule.DateComparisons) {
		return e
	}
	switch e := e.(type) {
	case *expr.BoolOp:
		var args []expr.Expr
		for i, a := range e.Args {
			if r := nz.dateComparisons(a); r != a {
				if args == nil {
					args = append(args, e.Args...)
				}
				args[i] = r
			}
		}
		if args != nil {
			return &expr.BoolOp{Op: e.Op, Args: args}
		}
	case *expr.Call:
		if e.Op == nil || e.Op.Compare < expr.CmpLT {
			return e
		}
		day, at, op := e.Args[0], e.Args[1], e.Op.Compare
		if _, ok := day.(*expr.Const); ok {
			day, at, op = at, day, op.Commuted()
		}
		c, isCast := day.(*expr.Cast)
		k, isConst := at.(*expr.Const)
		if !isCast || !isConst || k.Value.IsNull() || c.T.OID != types.OIDTimestamp || c.Arg.Type().OID != types.OIDDate {
			return e
		}
		date := types.TimestampToDate(k.Value.Int())
		if midnight, err := types.DateToTimestamp(date); err != nil || midnight != k.Value.Int() {
			// The constant is later than midnight. So day < constant is also true for the date of the constant itself.
			switch op {
			case expr.CmpLT:
				op = expr.CmpLE
			case expr.CmpGE:
				op = expr.CmpGT
			}
		}
		if r, err := nz.cfg.Registry.Operator(nz.cfg.Eval.Settings, op.String(), c.Arg, expr.NewConst(types.Date, types.NewInt(date))); err == nil {
			return r
		}
	}
	return e
}
