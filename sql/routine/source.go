package routine

import (
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// source returns the rows of a running statement of a routine.
type source struct {
	host *Host
	// cursor is nil for a statement without a plan. All its rows are in ahead.
	cursor  *exec.Cursor
	mem     *memory.Account
	columns []types.Field
	// ofLoop means that a FOR loop reads the rows.
	ofLoop bool
	// withoutResult is the statement if it returns no rows, such as an INSERT without RETURNING. Otherwise it is nil.
	withoutResult ast.Statement
	// The next rows are those of ahead, then those of batch from position at, and then those of cursor.
	ahead []types.Row
	batch *types.Batch
	at    int
}

// A loop reads as many rows in advance as PostgreSQL does. This matters for a query that locks rows or has effects.
const (
	loopRowsFirst = 10
	loopRows      = 50
)

// aheadBytesMax limits the memory for the rows that readAndSuspend reads in advance.
const aheadBytesMax = 256 << 10

// writes reports whether the statement changes data. It then runs to completion, even if the routine needs only its first row.
func (r *source) writes() bool { return r.cursor != nil && r.cursor.Plan().Writes() }

// wants announces that n more rows will be read. 0 means all. See exec.Cursor.
func (r *source) wants(n int64) {
	if r.cursor != nil {
		r.cursor.Wants(n)
	}
}

// wantsForEffects is like wants, but only if the number of computed rows can be observed.
func (r *source) wantsForEffects(n int64) {
	if r.cursor != nil && !r.writes() && !r.isPure() {
		r.cursor.Wants(n)
	}
}

// next returns the next row, or nil at the end.
func (r *source) next() (types.Row, error) {
	if len(r.ahead) == 0 {
		return r.fetch()
	}
	row := r.ahead[0]
	r.ahead[0], r.ahead = nil, r.ahead[1:]
	return row, nil
}

// fetch returns the row after those of ahead, or nil at the end.
func (r *source) fetch() (_ types.Row, err error) {
	if r.cursor == nil {
		return nil, nil
	}
	for r.batch == nil || r.at >= r.batch.Len() {
		if r.batch, err = r.cursor.Next(); err != nil || r.batch == nil {
			return nil, err
		}
		r.at = 0
	}
	row := r.batch.ReadRow(make(types.Row, 0, len(r.batch.Cols)), r.batch.RowAt(r.at))[:len(r.columns)]
	r.at++
	return row, r.host.EvalContext().Meter.CloneParts(row)
}

// each calls f for all rows, or only for the first one.
func (r *source) each(onlyFirst bool, f func(types.Row) error) error {
	if onlyFirst {
		r.wantsForEffects(1)
	} else {
		r.wants(0)
	}
	for {
		row, err := r.next()
		if row == nil || err != nil {
			return err
		}
		switch err := f(row); {
		case err != nil || onlyFirst && !r.writes():
			return err
		case onlyFirst:
			return r.drain()
		}
	}
}

// drain runs a plan to its end, and ignores its rows.
func (r *source) drain() error {
	r.wants(0)
	for {
		if batch, err := r.cursor.Next(); batch == nil || err != nil {
			return err
		}
	}
}

// readAhead computes the next n rows. It computes only one if the query is pure, because the number then makes no difference.
func (r *source) readAhead(n int) error {
	if r.cursor == nil {
		return nil
	}
	r.host.UpdateNested(r.cursor.Eval())
	if r.isPure() {
		n = 1
	}
	for ; n > 0; n-- {
		r.cursor.Wants(int64(n))
		row, err := r.fetch()
		if row == nil || err != nil {
			return err
		}
		r.ahead = append(r.ahead, row)
	}
	return nil
}

// isPure reports whether the query neither locks nor changes anything.
func (r *source) isPure() bool {
	p := r.cursor.Plan()
	return p.ReadOnly && !p.MayCallUserCode() && !p.Traits.Any(p.Effects())
}

// readAndSuspend computes the first n rows, and then suspends the query. A stable function needs no suspension, because its statements
// neither write nor take a snapshot.
//
// Suspend may wait for the clocks of other nodes. So a pure query first reads further, in the hope that it ends.
func (r *source) readAndSuspend(n int, volatile bool) error {
	if err := r.readAhead(n); r.cursor == nil || !volatile || err != nil {
		return err
	}
	for size := int64(0); r.isPure() && len(r.ahead) < types.BatchSize && size < aheadBytesMax; {
		row, err := r.fetch()
		if txn.Retryable(err) {
			return err
		}
		if row == nil || err != nil {
			break // the cursor returns the error again when the row is needed
		}
		r.ahead, size = append(r.ahead, row), size+run.RowSize(row)
	}
	r.unread()
	return r.cursor.Suspend()
}

// unread gives the rest of the batch back to the cursor.
func (r *source) unread() {
	if r.batch != nil {
		r.cursor.Unread(r.batch.From(r.at))
		r.batch = nil
	}
}

// detach computes all remaining rows. They stay valid after the end of the transaction.
func (r *source) detach() error {
	if r.cursor == nil {
		return nil
	}
	r.unread()
	r.host.UpdateNested(r.cursor.Eval())
	return r.cursor.Detach()
}

func (r *source) close() {
	if r.cursor != nil {
		r.cursor.Close()
		r.mem.Close()
	}
}
