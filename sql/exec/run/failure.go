package run

import (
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
// without errors pays nothing. An INSERT reads all rows of its projections, so their other errors may wait too.

// IsDataError reports whether err has an SQLSTATE of class 22, and does not come from user code.
func IsDataError(err error) bool {
	return err != nil && strings.HasPrefix(string(sqlstate.CodeOf(err)), "22") && types.InvalidInput(err) != nil
}

// MayEvaluateAgain reports whether a second evaluation of expressions would repeat their error, and have no other effect.
func MayEvaluateAgain(cause error, exprs ...expr.Expr) bool {
	const unrepeatable = expr.RunsSubquery | expr.CallsUserCode | expr.ChecksDomain | expr.HasEffects | expr.ReadsSequence
	return IsDataError(cause) && !slices.ContainsFunc(exprs, unrepeatable.In)
}

// filterBeforeError is called after a condition has failed for b. It selects the rows before the first failing one that satisfy the
// condition, and returns the error of that row. If the row cannot be found, it selects no rows.
func filterBeforeError(ec *expr.EvalContext, cond expr.Expr, b *types.Batch, cause error) error {
	kept := []uint16{}
	if MayEvaluateAgain(cause, cond) {
		one := &types.Batch{Cols: b.Cols, N: b.N}
		for k := range b.Len() {
			one.Sel = append(one.SelBuffer(), uint16(b.RowAt(k)))
			if err := expr.Filter(ec, cond, one); err != nil {
				if !IsDataError(err) {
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

// Prefetcher reads in advance what a condition will need for the rows of a batch.
type Prefetcher func(*types.Batch) error

// ApplyCondition narrows b by condition i. prefetchers is nil, or has an element for each condition, which may be nil. After an error,
// b has the rows before the failing one.
func ApplyCondition(ec *expr.EvalContext, conds []expr.Expr, prefetchers []Prefetcher, i int, b *types.Batch) error {
	if prefetchers != nil && prefetchers[i] != nil {
		if err := prefetchers[i](b); err != nil {
			b.Sel = b.SelBuffer()
			return err
		}
	}
	if err := expr.Filter(ec, conds[i], b); err != nil {
		return filterBeforeError(ec, conds[i], b, err)
	}
	return nil
}
