package exec

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// PostgreSQL computes one row at a time. So a client gets the rows before a failing row, and a reader that stops before this row
// sees no error. Scans, filters and projections imitate this: they return the rows of the batch before the failing one, and the
// error with the next call.
//
// Only a data error in expressions without side effects may wait. A reader may stop early, and then nothing would undo the writes
// of the failing row. Any other error drops the whole batch. A second evaluation, row by row, finds the failing row. So a statement
// without errors pays nothing.

func isDataError(err error) bool { return strings.HasPrefix(string(sqlstate.CodeOf(err)), "22") }

// mayEvaluateAgain reports whether a second evaluation of expressions would repeat their error, and have no other effect.
func mayEvaluateAgain(cause error, exprs ...expr.Expr) bool {
	return isDataError(cause) && !slices.ContainsFunc(exprs, (expr.RunsSubquery|expr.CallsUserCode|expr.HasEffects|expr.ReadsSequence).In)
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
				if !isDataError(err) {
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
func (p *projectOp) rowsBeforeError(b *types.Batch, cause error) (*types.Batch, error) {
	if p.effects || b.Len() < 2 || !mayEvaluateAgain(cause, p.exprs...) {
		return nil, cause
	}
	n, err := p.eachRow(b)
	if n == 0 || err == nil || !isDataError(err) {
		return nil, cmp.Or(err, cause)
	}
	p.failure, p.out.Sel = err, make([]uint16, n)
	for k := range n {
		p.out.Sel[k] = uint16(b.RowAt(k))
	}
	return &p.out, nil
}
