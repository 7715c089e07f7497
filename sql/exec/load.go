package exec

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// An INSERT checks its unique keys with locking reads before it writes them. For many rows, this is half of the cost. So a large
// INSERT or COPY writes its keys with txn.Txn.Insert, and learns of duplicates later, but before the end of the statement.

// lateCheckRows is the number of rows after which a statement checks its keys late. Smaller statements can commit in one phase.
const lateCheckRows = 16384

// Load combines several executions of an INSERT into one statement. COPY uses it.
type Load struct {
	// Mem accounts for the rows that the queued checks and triggers need.
	Mem           *Monitor
	rows          map[tableEvent]*ChangedRows
	events, ended []TriggerEvent
	// checks are the checks of constraints that later rows may still satisfy.
	checks fkQueue
	// inserted is the number of rows of the earlier executions.
	inserted int64
	// lastInsert is the last execution that has checked keys late, or nil.
	lastInsert *insertOp
}

// ChecksLate reports whether a unique violation may concern a row of an earlier execution.
func (l *Load) ChecksLate() bool { return l.lastInsert != nil }

// Finish completes the checks of all executions, and runs their AFTER triggers.
func (l *Load) Finish(ctx context.Context, c *Context) error {
	if l.lastInsert != nil {
		if err := l.lastInsert.verifyKeys(); err != nil {
			return err
		}
	}
	if err := l.checks.runAlone(ctx, c, false); err != nil {
		return err
	}
	return fire(c, append(l.events, l.ended...))
}

// postponedBytes is the estimated memory of a postponed check, without its values.
const postponedBytes = 128

// postpone keeps the check of a reference whose row does not exist yet. A later execution may still insert this row.
func (l *Load) postpone(c fkCheck) error {
	l.checks.checks = append(l.checks.checks, c)
	return l.Mem.Grow(postponedBytes + rowSize(c.values))
}

// maybeStartLateChecks reports whether the keys of the next rows are checked late. This is not the case if the plan has
// other writes, because they could depend on a row that turns out to be a duplicate.
func (o *insertOp) maybeStartLateChecks() bool {
	r, rows := o.r, o.affected
	if r.c.Load != nil {
		rows += r.c.Load.inserted
	}
	if !r.writes.checksLate && r.c.LateChecks && rows >= lateCheckRows && o.n.Conflict == nil && !r.writes.hide && !r.plan.CallsMayWrite &&
		!o.triggered() {
		r.writes.checksLate = true
		if r.c.Load != nil {
			r.c.Load.lastInsert = o
		}
	}
	return r.writes.checksLate
}

// finishKeys is called after the last row of an execution, or with its error.
func (o *insertOp) finishKeys(err error) error {
	switch {
	case err != nil:
		return o.explain(err)
	case o.r.c.Load != nil:
		o.r.c.Load.inserted += o.affected
	case o.r.writes.checksLate:
		return o.verifyKeys()
	}
	return nil
}

func (o *insertOp) verifyKeys() error { return o.explain(o.r.txn().VerifyInserts(o.r.ctx)) }

// explain converts a *txn.ExistsError to a unique violation. It returns other errors unchanged.
func (o *insertOp) explain(err error) error {
	e, ok := errors.AsType[*txn.ExistsError](err)
	if !ok {
		return err
	}
	w := o.w
	if o.parts != nil {
		w = o.parts[tableOf(e.Key)].w
	}
	for x := range w.t.AllIndexes {
		if w.t.IndexSpan(x).Contains(e.Key) {
			return w.duplicateEntry(x, e.Key, e.Value)
		}
	}
	return internalError("%v, but is in no index of %q", e, w.t.Name)
}

// duplicateEntry returns the unique violation error for an entry of a row that the statement has written.
func (w *writer) duplicateEntry(x *catalog.Index, entry, value []byte) (err error) {
	key := entry
	if x != &w.t.Primary && value != nil {
		if key, err = w.codec.RowKeyOfEntry(nil, x, entry, value); err != nil {
			return err
		}
		if value, _, err = w.r.txn().Get(w.r.ctx, key, txn.Locking{}); err != nil {
			return err
		}
	}
	if value == nil { // the check of a domain has deleted the row
		return w.tableError(sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", x.Name), "", x.Name)
	}
	row := make(types.Row, len(w.t.Columns))
	if err := w.codec.DecodeRow(row, key, value); err != nil {
		return err
	}
	ks, err := w.uniqueKeys(nil, 0, row, nil)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(ks, func(k uniqueKey) bool { return bytes.Equal(k.key, entry) }) {
		x = &w.t.Primary // a later row with the same primary key has replaced the row
	}
	return w.duplicate(x, row)
}
