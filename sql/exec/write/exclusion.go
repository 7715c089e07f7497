package write

import (
	"bytes"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// An exclusion constraint forbids two rows that are related by all of its operators, for example the same room and overlapping
// times. Conflicting rows have neither equal nor adjacent keys, so there is no common index entry on which their transactions
// could meet. Instead they meet on a key without a value (rowenc.Codec.ExclusionLock). It consists of the leading values that the
// constraint compares with =. A writer first locks this key, and holds the lock until its transaction ends. It then looks for
// conflicts among the existing rows. So two bookings of the same room wait for each other, and bookings of different rooms do
// not.
//
// rowenc.Codec.ExclusionSpans returns the spans to search. As in PostgreSQL, the search follows the write of each row. So the
// changes are valid in the order of the journal, and a subscriber can apply them one by one. A deferrable constraint, which a
// subscriber does not check, waits for the end of the statement or the transaction. A batch of new rows may replace its
// searches by a common one (exclusionbatch.go).

// exclude checks the exclusion constraint of index i for a row that has been written, or queues the check. If old is not nil, the row
// has replaced it.
func (q *constraintQueue) exclude(w *writer, i int, old, row types.Row) error {
	values, err := w.newlyExcluding(i, old, row)
	if values == nil || err != nil || q.exclusionsProven && !w.t.Indexes[i].Deferrable {
		return err
	}
	u := uniqueCheck{w: w.plan, index: i, row: run.CloneRow(row)}
	if u.key, err = w.codec.ExclusionLock(u.of(), values); err != nil {
		return err
	}
	own, err := w.entry(i, row)
	if err != nil {
		return err
	}
	if u.subject = bytes.Clone(own.key); !u.of().Deferrable {
		return q.excluded(u)
	}
	q.queueUnique(u)
	return nil
}

// newlyExcluding is like excluding, but also returns nil if index i needs no check for the change from old to row. old may be nil.
func (w *writer) newlyExcluding(i int, old, row types.Row) ([]types.Datum, error) {
	x := &w.t.Indexes[i]
	values, err := w.excluding(i, row)
	// A check finds its row by the primary key, so a row that gets another key needs a new check.
	if values == nil || old == nil || w.changesPrimaryKey(old, row) ||
		slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Num == 0 }) {
		return values, err
	}
	was, err := w.excluding(i, old)
	if err != nil || slices.EqualFunc(was, values, types.Equal) {
		return nil, err
	}
	return values, nil
}

// excluding returns the values of a row that an exclusion constraint compares, or nil if the row cannot violate it.
func (w *writer) excluding(i int, row types.Row) ([]types.Datum, error) {
	values, err := w.indexedValues(i, row, nil)
	if err == nil {
		err = w.t.Indexes[i].CheckPeriod(w.t, values)
	}
	if err != nil || slices.ContainsFunc(values, types.Datum.IsNull) {
		return nil, err
	}
	return values, nil
}

// excluded verifies that no row conflicts with the row of a check, if that row still exists.
func (q *constraintQueue) excluded(u uniqueCheck) error {
	w := q.r.writer(u.w)
	if _, _, err := q.r.WithWrites().Get(q.r.Ctx, u.key, txn.ForUpdate); err != nil {
		return err
	}
	values, err := w.excluding(u.index, u.row)
	if err != nil {
		return err
	}
	if _, there, err := q.r.WithWrites().Get(q.r.Ctx, u.subject, txn.Locking{}); err != nil {
		return err
	} else if !there {
		return q.checkSuccessor(u, values)
	}
	return q.refuseConflict(u, values)
}

// refuseConflict returns an error if another row conflicts with the values of the row of a check.
func (q *constraintQueue) refuseConflict(u uniqueCheck, values []types.Datum) error {
	w := q.r.writer(u.w)
	metQueued := false
	ignored := func(key []byte) bool {
		queued := q.queuedFor(key) > 0
		metQueued = metQueued || queued
		return queued || bytes.Equal(key, u.subject)
	}
	other, err := w.conflicting(u.index, values, ignored)
	// A queued neighbour may hide a conflict. Its own check would fail, but a trigger could remove both rows before.
	if other == nil && err == nil && metQueued && len(q.r.events) > 0 {
		other, err = w.overlapping(u.index, values, ignored)
	}
	if other == nil || err != nil {
		return err
	}
	x := u.of()
	key, err := w.keyText(x, u.row)
	if err != nil {
		return err
	}
	existing, err := w.keyText(x, other)
	if err != nil {
		return err
	}
	e := sqlstate.New(sqlstate.ExclusionViolation, "conflicting key value violates exclusion constraint %q", x.Name)
	return w.tableError(q.r.withKey(e, w.t, keyColumns(x), key,
		"conflicts with existing key "+existing+".", "Key conflicts with existing key."), "", x.Name)
}

// checkSuccessor runs for a row that has gone before its check. A search for overlaps ends at the neighbours of a range, so the row
// may have hidden its two neighbours from each other. The check therefore passes to one of them.
func (q *constraintQueue) checkSuccessor(u uniqueCheck, values []types.Datum) error {
	w := q.r.writer(u.w)
	spans, err := w.codec.ExclusionSpans(u.of(), values)
	at := slices.IndexFunc(spans, func(s rowenc.ExclusionSpan) bool { return s.First })
	if at < 0 || err != nil {
		return err
	}
	spans[at].Start = u.subject
	queued := func(key []byte) bool { return q.queuedFor(key) > 0 }
	return w.eachRow(u.of(), spans[at], queued, func(key []byte, row types.Row) (more bool, err error) {
		if values, err = w.keyValues(u.index, row, nil); err != nil {
			return false, err
		}
		u.subject, u.row = key, row
		return false, q.refuseConflict(u, values)
	})
}

// eachRow calls fn for the entries of index x in a span that are not ignored, until fn returns false. The rows have the values that x uses.
//
// A writer locks only its row, and changes the entries when it commits. So before eachRow waits for a row, it releases the entries
// that it has locked. It repeats the search after the wait.
func (w *writer) eachRow(x *catalog.Index, span rowenc.ExclusionSpan, ignored func(key []byte) bool,
	fn func(key []byte, row types.Row) (more bool, err error)) error {
	t := w.r.WithWrites()
	for {
		var locked []byte
		before := t.Meta().Seq
		err := w.r.eachInSpan(t.View, span, txn.ForUpdate, func(key, value []byte) (bool, error) {
			if ignored(key) {
				return true, nil
			}
			rowKey, err := w.codec.RowKeyOfEntry(nil, x, key, value)
			if err != nil {
				return false, err
			}
			stored, ok, err := t.Get(w.r.Ctx, rowKey, txn.Locking{Strength: kv.LockKeyShare, Wait: kv.WaitError})
			if _, taken := errors.AsType[*kv.LockNotAvailableError](err); taken {
				locked = rowKey
				return false, nil
			} else if !ok || err != nil {
				return true, err
			}
			row := make(types.Row, len(w.t.Columns))
			if err := w.r.DecodeKeys(w.t, row, rowKey, bytes.Clone(stored), x.Uses); err != nil {
				return false, err
			}
			return fn(key, row)
		})
		if locked == nil || err != nil {
			return err
		}
		if err := t.UnlockSince(w.r.Ctx, before); err != nil {
			return err
		}
		if _, _, err := t.Get(w.r.Ctx, locked, txn.Locking{Strength: kv.LockKeyShare}); err != nil {
			return err
		}
	}
}

// conflicting returns a row that conflicts with the given values, or nil if there is none. It skips the entries whose keys are ignored.
// The caller must hold the lock on the key of ExclusionLock.
func (w *writer) conflicting(i int, values []types.Datum, ignored func(key []byte) bool) (types.Row, error) {
	spans, err := w.codec.ExclusionSpans(&w.t.Indexes[i], values)
	if err != nil {
		return nil, err
	}
	return w.conflictIn(spans, i, values, ignored)
}

// overlapping is like conflicting, but searches rowenc.Codec.OverlapSpans. Most of them are empty, which one round trip shows.
func (w *writer) overlapping(i int, values []types.Datum, ignored func(key []byte) bool) (types.Row, error) {
	spans, err := w.codec.OverlapSpans(w.r.Eval.Settings.MeterOrNil(), &w.t.Indexes[i], values)
	if len(spans) == 0 || err != nil {
		return nil, err
	}
	counts := make([]int, len(spans))
	done, _, err := w.r.WithWrites().ScanMany(w.r.Ctx, spans, txn.ScanOptions{MaxBytes: txn.DefaultPageBytes}, new(kv.Rows), counts)
	if err != nil {
		return nil, err
	}
	var filled []rowenc.ExclusionSpan
	for j, s := range spans {
		if counts[j] > 0 || j >= done {
			filled = append(filled, rowenc.ExclusionSpan{Start: s.Start, End: s.End})
		}
	}
	return w.conflictIn(filled, i, values, ignored)
}

// conflictIn returns the first row in some spans of index i that conflicts with the values.
func (w *writer) conflictIn(spans []rowenc.ExclusionSpan, i int, values []types.Datum, ignored func(key []byte) bool) (types.Row, error) {
	for _, span := range spans {
		var found types.Row
		err := w.eachRow(&w.t.Indexes[i], span, ignored, func(_ []byte, row types.Row) (more bool, err error) {
			other, err := w.keyValues(i, row, nil)
			if err != nil {
				return false, err
			}
			conflict, err := w.plan.Exclusions[i].Conflict(w.r.Eval, values, other)
			if conflict {
				found = row
			}
			return !conflict, err
		})
		if found != nil || err != nil {
			return found, err
		}
	}
	return nil, nil
}

// eachInSpan calls fn for each entry in a span until fn returns false.
func (r *State) eachInSpan(t txn.View, span rowenc.ExclusionSpan, lock txn.Locking, fn func(key, value []byte) (bool, error)) error {
	opt := txn.ScanOptions{Lock: lock, Reverse: span.Last, MaxRows: fkBatchMax}
	one := span.First || span.Last
	if one {
		opt.MaxRows = 1
	}
	var page kv.Rows
	start, end := span.Start, span.End
	for {
		page.Reset()
		resume, err := t.Scan(r.Ctx, start, end, opt, &page)
		if err != nil {
			return err
		}
		for pos := 0; ; {
			key, value, _, next, ok := page.Next(pos)
			if !ok {
				break
			}
			pos = next
			if more, err := fn(key, value); !more || err != nil || one {
				return err
			}
		}
		if resume == nil {
			return r.Canceled()
		}
		if span.Last {
			end = slices.Clone(resume)
		} else {
			start = slices.Clone(resume)
		}
	}
}
