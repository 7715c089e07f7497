package exec

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// PostgreSQL computes one row at a time. So a client gets the rows before a failing row, and a reader that stops before this row
// sees no error. Scans, filters and projections imitate this: they return the rows of the batch before the failing one, and the
// error with the next call.
//
// Only errors that depend on the values of the row may wait. A conflict, a cancellation or a lack of memory ends the statement at
// once. The failing row is found by a second evaluation, row by row, so a statement without errors pays nothing.

// isOfClass reports whether the SQLSTATE of err begins with one of the classes.
func isOfClass(err error, classes ...sqlstate.Code) bool {
	code := sqlstate.CodeOf(err)
	return len(code) > 2 && slices.Contains(classes, code[:2])
}

// The classes of errors that depend on the values of a row.
const classCardinality, classData, classConstraint, classPLpgSQL = "21", "22", "23", "P0"

// mayEvaluateAgain reports whether a second evaluation of expressions would repeat their error, and have no other effect.
func mayEvaluateAgain(cause error, exprs ...expr.Expr) bool {
	may := isOfClass(cause, classData)
	for _, e := range exprs {
		expr.Walk(e, func(e expr.Expr) bool {
			f := expr.FunctionOf(e)
			if plan.Is[*expr.Subquery](e) || f != nil && (f.Routine != nil || f.Volatility == expr.Volatile && !f.NoSideEffects) {
				may = false
			}
			return may
		})
	}
	return may
}

// callsVolatileRoutine reports whether e calls a volatile user-defined function outside of its subqueries.
func callsVolatileRoutine(e expr.Expr) (calls bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		f := expr.FunctionOf(e)
		calls = calls || f != nil && f.Routine != nil && f.Volatility == expr.Volatile
		return !calls
	})
	return calls
}

// filterBeforeError is called after a condition has failed for b. It selects the rows before the first failing one that satisfy the
// condition, and returns the error of that row. If the row cannot be found, it selects no rows.
func filterBeforeError(ec *expr.EvalContext, cond expr.Expr, b *types.Batch, cause error) error {
	kept := []uint16{}
	if mayEvaluateAgain(cause, cond) {
		one := &types.Batch{Cols: b.Cols, N: b.N}
		for k := range b.Len() {
			one.Sel = append(one.SelBuffer(), uint16(b.RowAt(k)))
			if err := expr.Filter(ec, cond, one); err != nil {
				if !isOfClass(err, classData) {
					kept = kept[:0]
				}
				b.Sel = kept
				return err
			}
			kept = append(kept, one.Sel...)
		}
	}
	b.Sel = kept[:0]
	return cause
}

// rowsBeforeError is called after the expressions have failed for b. It returns the rows before the first failing one, if it can.
func (p *projectOp) rowsBeforeError(b *types.Batch, err error) (*types.Batch, error) {
	switch {
	case p.byRow:
		// The failing row may have written. Only its error undoes this, so the reader must get that far.
		if !p.all || !isOfClass(err, classCardinality, classData, classConstraint, classPLpgSQL) {
			return nil, err
		}
	case b.Len() > 1 && mayEvaluateAgain(err, p.exprs...):
		again := p.eachRow(b)
		if again == nil || !isOfClass(again, classData) {
			return nil, cmp.Or(again, err)
		}
		err = again
	default:
		return nil, err
	}
	if p.done == 0 {
		return nil, err
	}
	p.failure, p.out.Sel = err, make([]uint16, p.done)
	for k := range p.done {
		p.out.Sel[k] = uint16(b.RowAt(k))
	}
	return &p.out, nil
}
