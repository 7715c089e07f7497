package write

import (
	"bytes"
	"cmp"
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
// The search reads the newest committed rows, and locks none of them. This is enough, because a transaction cannot commit a row
// that enters the constraint for a room without the lock of this room. The earlier holders of the lock have ended, so the search sees
// their rows. Later holders wait, and will see the new row. While the lock is held, other transactions can only take rows away, which
// causes no conflict. SERIALIZABLE cannot read beyond its snapshot, so its search locks what it reads, and fails if that is newer.
//
// rowenc.Codec.ExclusionSpans returns the spans to search. As in PostgreSQL, the search follows the write of each row. So the
// changes are valid in the order of the journal, and a subscriber can apply them one by one. A deferrable constraint, which a
// subscriber does not check, waits for the end of the statement or the transaction. A batch of new rows may replace its
// searches by a common one (exclusionbatch.go).

// exclude checks the exclusion constraint of index i for a row that has been written, or queues the check. If old is not nil, the row
// has replaced it.
func (q *constraintQueue) exclude(w *writer, i int, old types.Row, row rowImage) error {
	if q.exclusionsProven && !w.t.Indexes[i].Deferrable {
		return nil
	}
	values, err := w.newlyExcluding(i, old, row)
	if values == nil || err != nil {
		return err
	}
	u := uniqueCheck{w: w.plan, index: i, row: types.CloneRow(row.row), values: types.CloneRow(values)}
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
func (w *writer) newlyExcluding(i int, old types.Row, row rowImage) ([]types.Datum, error) {
	x := &w.t.Indexes[i]
	if x.KeepsValues && w.unaffected(i, old, row.row) {
		return nil, nil
	}
	values, err := w.excluding(i, row)
	// A check finds its row by the primary key, so a row that gets another key needs a new check.
	if values == nil || old == nil || w.changesPrimaryKey(old, row.row) || x.KeepsValues ||
		slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Num == 0 }) {
		return values, err
	}
	was, err := w.excluding(i, rowImage{row: old})
	if err != nil || slices.EqualFunc(was, values, types.Equal) {
		return nil, err
	}
	return values, nil
}

// excluding returns the values of a row that an exclusion constraint compares, or nil if the row cannot violate it.
func (w *writer) excluding(i int, row rowImage) ([]types.Datum, error) {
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
	w, values := q.r.writer(u.w), u.values
	c, err := w.findConflict(u.index, u.key, func(s conflictSearch) (*clash, error) {
		if _, there, err := q.r.WithWrites().Get(q.r.Ctx, u.subject, txn.Locking{}); err != nil {
			return nil, err
		} else if !there {
			return q.searchSuccessor(s, u.subject, values)
		}
		return q.searchAround(s, indexedRow{entry: u.subject, row: u.row}, values)
	})
	if c == nil || err != nil {
		return err
	}
	x := u.of()
	key, err := w.keyText(x, c.checked.row)
	if err != nil {
		return err
	}
	existing, err := w.keyText(x, c.other.row)
	if err != nil {
		return err
	}
	e := sqlstate.New(sqlstate.ExclusionViolation, "conflicting key value violates exclusion constraint %q", x.Name)
	return w.tableError(q.r.withKey(e, w.t, keyColumns(x), key,
		"conflicts with existing key "+existing+".", "Key conflicts with existing key."), "", x.Name)
}

// indexedRow is a row with its key and the key of its index entry. The row of a check needs no key, since no other transaction can write it.
type indexedRow struct {
	entry, key []byte
	row        types.Row
}

// clash is a pair of rows that violate a constraint.
type clash struct{ checked, other indexedRow }

// findConflict takes the lock of ExclusionLock for index i, and returns the result of a search under this lock.
//
// A conflicting row may be about to go: another transaction may have deleted it, or moved it out of the constraint's WHERE. As in
// PostgreSQL, findConflict waits for that transaction. It gives up its new locks meanwhile, so that the other one can book the room
// again. This is safe, because the check then starts anew, and only a search under the lock can accept a row.
func (w *writer) findConflict(i int, lock []byte, search func(conflictSearch) (*clash, error)) (*clash, error) {
	ctx, t := w.r.Ctx, w.r.WithWrites()
	var awaited [][]byte
	for {
		locks := []txn.Read{{Key: lock, Lock: txn.ForUpdate, NoValue: true}}
		if err := t.From.ReadKeys(ctx, t.At, locks, txn.KeyOptions{}); err != nil {
			return nil, err
		}
		before := t.Meta().Seq
		c, err := conflictSearch{w, i, t.AtNewest()}.atOneTime(search)
		if c == nil || err != nil {
			return nil, err
		}
		rows := slices.DeleteFunc([][]byte{c.other.key, c.checked.key}, func(key []byte) bool {
			return key == nil || slices.ContainsFunc(awaited, func(a []byte) bool { return bytes.Equal(a, key) })
		})
		if len(rows) == 0 {
			return c, nil
		}
		if err := cmp.Or(t.UnlockSince(ctx, before), t.UnlockReads(ctx, locks)); err != nil {
			return nil, err
		}
		// A read with reserveKey waits only for writers. It locks the key only if the row has gone.
		wait, newest := []txn.Read{{Key: rows[0], Lock: reserveKey}}, t.AtNewest()
		if err := newest.From.ReadKeys(ctx, newest.At, wait, txn.KeyOptions{}); err != nil {
			return nil, err
		}
		if err := t.UnlockReads(ctx, wait); err != nil {
			return nil, err
		}
		awaited = append(awaited, rows[0])
	}
}

// searchAround searches for another row that conflicts with the values of a row.
func (q *constraintQueue) searchAround(s conflictSearch, checked indexedRow, values []types.Datum) (*clash, error) {
	metQueued := false
	ignored := func(key []byte) bool {
		queued := q.queuedFor(key) > 0
		metQueued = metQueued || queued
		return queued || bytes.Equal(key, checked.entry)
	}
	c, err := s.conflicting(values, ignored)
	// A queued neighbour may hide a conflict. Its own check would fail, but a trigger could remove both rows before.
	if c == nil && err == nil && metQueued && len(q.r.events) > 0 {
		c, err = s.overlapping(values, ignored)
	}
	if c != nil {
		c.checked = checked
	}
	return c, err
}

// searchSuccessor runs for a row that has gone before its check. A search for overlaps ends at the neighbours of a range, so the row
// may have hidden its two neighbours from each other. The check therefore passes to one of them.
func (q *constraintQueue) searchSuccessor(s conflictSearch, entry []byte, values []types.Datum) (*clash, error) {
	spans, err := s.w.codec.ExclusionSpans(s.of(), values)
	at := slices.IndexFunc(spans, func(s rowenc.ExclusionSpan) bool { return s.First })
	if at < 0 || err != nil {
		return nil, err
	}
	spans[at].Start = entry
	var c *clash
	queued := func(key []byte) bool { return q.queuedFor(key) > 0 }
	err = s.eachRow(spans[at], queued, func(next indexedRow) (more bool, err error) {
		if values, err = s.valuesOf(next); values != nil && err == nil {
			c, err = q.searchAround(s, next, values)
		}
		return false, err
	})
	return c, err
}

// conflictSearch reads the index of an exclusion constraint. Its user must hold the lock on the key of ExclusionLock.
type conflictSearch struct {
	w     *writer
	index int
	t     run.Txn
}

func (s conflictSearch) of() *catalog.Index { return &s.w.t.Indexes[s.index] }

// valuesOf returns the values of a row that eachRow has found.
func (s conflictSearch) valuesOf(r indexedRow) ([]types.Datum, error) {
	if !s.of().KeepsValues {
		return s.w.keyValues(s.index, r.row, nil)
	}
	v, err := s.w.storedImage(s.t, s.index, r.row, r.key)
	if err != nil {
		return nil, err
	}
	return s.w.indexedValues(s.index, v, nil)
}

// atOneTime repeats a search until all its reads have had one timestamp, so that the entries match the rows. An uncertain read moves
// the timestamp.
func (s conflictSearch) atOneTime(search func(conflictSearch) (*clash, error)) (*clash, error) {
	for {
		ts := s.t.ReadTimestamp()
		if c, err := search(s); err != nil || s.t.ReadTimestamp() == ts {
			return c, err
		}
	}
}

// eachRow calls fn for the entries in a span that are not ignored, until fn returns false. The rows have the values that the index uses.
//
// At SERIALIZABLE, it locks the entries and the rows. A writer locks only its row, and changes the entries when it commits. So before
// eachRow waits for a row, it releases the entries that it has locked. It repeats the search after the wait. An upsert follows
// the same rule, but it starts over with all keys of its row, and has its own locks and a prefetch (upserter.upsert).
func (s conflictSearch) eachRow(span rowenc.ExclusionSpan, ignored func(key []byte) bool, fn func(indexedRow) (more bool, err error)) error {
	w, t, x := s.w, s.t, s.of()
	var entryLock, rowLock txn.Locking
	if t.Isolation() == kv.Serializable {
		entryLock, rowLock = txn.ForUpdate, txn.Locking{Strength: kv.LockKeyShare, Wait: kv.WaitError}
	}
	for {
		var locked []byte
		before := t.Meta().Seq
		err := w.r.eachInSpan(t.View, span, entryLock, func(key, value []byte) (bool, error) {
			if ignored(key) {
				return true, nil
			}
			rowKey, err := w.codec.RowKeyOfEntry(nil, x, key, value)
			if err != nil {
				return false, err
			}
			stored, ok, err := t.Get(w.r.Ctx, rowKey, rowLock)
			if _, taken := errors.AsType[*kv.LockNotAvailableError](err); taken && rowLock.Wait == kv.WaitError {
				locked = rowKey
				return false, nil
			} else if !ok || err != nil {
				return true, err
			}
			row := make(types.Row, len(w.t.Columns))
			if err := w.r.DecodeKeys(w.t, row, rowKey, bytes.Clone(stored), x.Uses); err != nil {
				return false, err
			}
			return fn(indexedRow{key, rowKey, row})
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

// conflicting returns a conflict with the given values, or nil if there is none. It skips the entries whose keys are ignored.
func (s conflictSearch) conflicting(values []types.Datum, ignored func(key []byte) bool) (*clash, error) {
	spans, err := s.w.codec.ExclusionSpans(s.of(), values)
	if err != nil {
		return nil, err
	}
	return s.conflictIn(spans, values, ignored)
}

// overlapping is like conflicting, but searches rowenc.Codec.OverlapSpans. Most of them are empty, which one round trip shows.
func (s conflictSearch) overlapping(values []types.Datum, ignored func(key []byte) bool) (*clash, error) {
	r := s.w.r
	spans, err := s.w.codec.OverlapSpans(r.Eval.Settings.MeterOrNil(), s.of(), values)
	if len(spans) == 0 || err != nil {
		return nil, err
	}
	counts := make([]int, len(spans))
	done, _, err := s.t.ScanMany(r.Ctx, spans, txn.ScanOptions{MaxBytes: txn.DefaultPageBytes}, new(kv.Rows), counts)
	if err != nil {
		return nil, err
	}
	var filled []rowenc.ExclusionSpan
	for j, span := range spans {
		if counts[j] > 0 || j >= done {
			filled = append(filled, rowenc.ExclusionSpan{Start: span.Start, End: span.End})
		}
	}
	return s.conflictIn(filled, values, ignored)
}

// conflictIn returns the first conflict with the values in some spans of the index.
func (s conflictSearch) conflictIn(spans []rowenc.ExclusionSpan, values []types.Datum, ignored func(key []byte) bool) (*clash, error) {
	for _, span := range spans {
		var found *clash
		err := s.eachRow(span, ignored, func(other indexedRow) (more bool, err error) {
			theirs, err := s.valuesOf(other)
			if theirs == nil || err != nil {
				return true, err
			}
			conflicts, err := s.w.plan.Exclusions[s.index].Conflict(s.w.r.Eval, values, theirs)
			if conflicts {
				found = &clash{other: other}
			}
			return !conflicts, err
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
