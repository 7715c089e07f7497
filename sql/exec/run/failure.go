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
// An error may wait only if the failing row has left no effects, because a reader that stops early would never undo them. There are two
// ways to find this row:
//
//   - Built-in expressions without side effects run a second time, row by row. So a statement without errors pays nothing.
//   - A user's function must not run twice. If the reader may stop early, a condition calls the function for one row at a time, and undoes
//     the call that fails. A projection calls it only for the rows that the reader wants.
//
// Any other error drops the whole batch. An INSERT is an exception: it reads all rows of its projections, so all the errors that its rows cause may wait.

// notRepeatable marks the expressions that must not run again, and whose effects no savepoint around a call would undo.
const notRepeatable = expr.RunsSubquery | expr.HasEffects | expr.ReadsSequence

// IsDataError reports whether err has an SQLSTATE of class 22, and does not come from user code.
func IsDataError(err error) bool {
	return err != nil && strings.HasPrefix(string(sqlstate.CodeOf(err)), "22") && types.InvalidInput(err) != nil
}

// MayEvaluateAgain reports whether a second evaluation of expressions would repeat their error, and have no other effect.
func MayEvaluateAgain(cause error, exprs ...expr.Expr) bool {
	return IsDataError(cause) && !slices.ContainsFunc(exprs, (notRepeatable|expr.MayRunUserCode).In)
}

// filterEachRow selects the rows of b that satisfy a condition, one at a time. After an error that may wait, b has those before the failing
// row. After any other error, it has none.
func filterEachRow(ec *expr.EvalContext, cond expr.Expr, b *types.Batch) (err error) {
	defer ec.Tentatively()()
	kept, one := []uint16{}, &types.Batch{Cols: b.Cols, N: b.N}
	for k := range b.Len() {
		one.Sel = append(one.SelBuffer(), uint16(b.RowAt(k)))
		if err = expr.Filter(ec, cond, one); err != nil {
			break
		}
		kept = append(kept, one.Sel...)
	}
	// The failing call has been undone, so its error may wait whichever code a function has chosen.
	if b.Sel = kept; err != nil && sqlstate.CodeOf(err).DependsOnCluster() {
		b.Sel = kept[:0]
	}
	return err
}

// Prefetcher reads in advance what a condition will need for the rows of a batch.
type Prefetcher func(*types.Batch) error

// ApplyCondition narrows b by condition i. prefetchers is nil, or has an element for each condition, which may be nil. wanted is the demand
// of the reader. After an error, b has the rows before the failing one, or none.
func ApplyCondition(ec *expr.EvalContext, conds []expr.Expr, prefetchers []Prefetcher, i int, b *types.Batch, wanted Demand) error {
	if prefetchers != nil && prefetchers[i] != nil {
		if err := prefetchers[i](b); err != nil {
			b.Sel = b.SelBuffer()
			return err
		}
	}
	cond := conds[i]
	if wanted.Rows > 0 && !wanted.All && b.Len() > 1 && expr.MayRunUserCode.In(cond) && !notRepeatable.In(cond) {
		return filterEachRow(ec, cond, b)
	}
	err := expr.Filter(ec, cond, b)
	if err == nil {
		return nil
	}
	if MayEvaluateAgain(err, cond) {
		if again := filterEachRow(ec, cond, b); again != nil {
			return again
		}
	}
	b.Sel = b.SelBuffer()
	return err
}
