package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// rowNumberLimit adds a limit to a window without partitions if one of the conditions above it is like row_number() <= 10. The
// conditions must still be tested.
func (nz *normalizer) rowNumberLimit(w *plan.Window, conds []expr.Expr) plan.Node {
	if len(w.Partition) > 0 || !nz.applies(rule.RowNumberLimits) {
		return w
	}
	for _, e := range conds {
		c, ok := e.(*expr.Call)
		if !ok || c.Op == nil || c.Op.Compare == expr.CmpNone {
			continue
		}
		number, bound, op := c.Args[0], c.Args[1], c.Op.Compare
		if plan.Is[*expr.Const](number) {
			number, bound, op = bound, number, op.Commuted()
		}
		ref, isColumn := number.(*expr.ColumnRef)
		last, isConst := bound.(*expr.Const)
		if !isColumn || !isConst || last.Value.Family() != types.FamInt || op != expr.CmpLT && op != expr.CmpLE && op != expr.CmpEQ {
			continue
		}
		if slices.ContainsFunc(w.Funcs, func(f plan.WindowItem) bool { return f.ID == plan.ColID(ref.Ordinal) && f.Call.Call.Fn.NumbersRows }) {
			return &plan.Limit{Input: w, Count: expr.NewConst(types.Int8, types.NewInt(max(last.Value.Int(), 0)))}
		}
	}
	return w
}
