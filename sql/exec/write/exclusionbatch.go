package write

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// The check of an exclusion constraint needs several round trips for each row. So before the pipeline writes a batch of new rows to a
// remote table, it tries to prove in four round trips that none of them conflicts. The rows then skip their checks. If the proof fails,
// it releases its locks, and each row is checked as usual. So the errors and the waits keep the order of the rows.
//
// The proof first takes the locks that the checks would take, without waiting. It then reads the newest entries around the new rows.
// These reads need no locks, for the reason that exclusion.go gives.
//
// The proof cannot replace the search for one row. That search must name the conflicting row, wait for its writer, and skip the entries
// whose checks are still queued. The proof just gives up in all these cases. Nor does it use the prefetch (prefetch.go), which releases the
// locks that no row has read. The rows of a proven batch read nothing, and must keep all locks.

// candidate is a new row with the values that the exclusion constraint of an index compares.
type candidate struct {
	w      *writer
	index  int
	values []types.Datum
}

func (c *candidate) of() *catalog.Index { return &c.w.t.Indexes[c.index] }

func (c *candidate) conflicts(other []types.Datum) (bool, error) {
	return c.w.plan.Exclusions[c.index].Conflict(c.w.r.Eval, c.values, other)
}

// mayProve reports whether a change may be part of a batch for conflictFree. A function that writes could add a conflicting row after
// the proof. A SERIALIZABLE transaction cannot read beyond its snapshot. The proof computes the values of stored rows, which an index
// with kept values forbids.
func (r *State) mayProve(c *change) bool {
	return c.from == nil && c.to.w.excludes && !c.to.w.incomplete && !c.to.w.excludesByKept && r.Batches && !r.Plan.Traits.Any(expr.MayWrite) &&
		r.Txn.Isolation() != kv.Serializable && r.remote(c.to.w.t)
}

// conflictFree reports whether changes certainly satisfy all exclusion constraints that are not deferrable. If so, it has their locks.
func (r *State) conflictFree(changes []change) (bool, error) {
	if len(changes) < 2 || slices.ContainsFunc(changes, func(c change) bool { return !r.mayProve(&c) }) {
		return false, nil
	}
	all, err := candidates(changes)
	if err != nil {
		return false, r.unlessRepeated(err)
	}
	locks, conflict, err := conflictAmong(all)
	if conflict || len(locks) == 0 || err != nil {
		return false, r.unlessRepeated(err)
	}
	if locks, err = r.appendKeyLocks(locks, changes); err != nil {
		return false, r.unlessRepeated(err)
	}
	t := r.WithWrites()
	if err := t.From.ReadKeys(r.Ctx, t.At, locks, txn.KeyOptions{Try: true}); err == txn.ErrContended {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if conflict, err = r.mayConflictWithStored(all); !conflict && err == nil {
		return true, nil
	}
	if err := r.unlessRepeated(err); err != nil {
		return false, err
	}
	return false, t.UnlockReads(r.Ctx, locks)
}

// appendKeyLocks adds the unique keys that lockKeys has left to the transaction (newkeys.go). The statement could otherwise wait for the
// key of one row while it holds the locks of later rows.
func (r *State) appendKeyLocks(locks []txn.Read, changes []change) ([]txn.Read, error) {
	for i := 0; i < len(changes) && r.keyCheck != checkFirst; i++ {
		ks, err := changes[i].to.w.uniqueKeys(nil, changes[i].after(), rowImage{})
		if err != nil {
			return nil, err
		}
		for _, k := range ks {
			locks = append(locks, txn.Read{Key: k.key, Lock: txn.ForUpdate, NoValue: true})
		}
	}
	return locks, nil
}

// unlessRepeated drops an error that the check of a single row will report in its turn.
func (r *State) unlessRepeated(err error) error {
	if r.survives(err) {
		return nil
	}
	return err
}

// candidates returns the values that new rows have for their immediate constraints.
func candidates(changes []change) (all []candidate, err error) {
	for i := range changes {
		w := changes[i].to.w
		for j := range w.t.Indexes {
			if x := &w.t.Indexes[j]; !x.Excludes() || x.Deferrable {
				continue
			}
			if values, err := w.excluding(j, changes[i].after()); err != nil {
				return nil, err
			} else if values != nil {
				all = append(all, candidate{w, j, values})
			}
		}
	}
	return all, nil
}

// conflictAmong compares the candidates that need the same lock. If none conflict, it returns the reads that take the locks. It tests
// all pairs, because operators such as <> and && give no order. A batch has at most queueRows rows, which bounds the time.
func conflictAmong(all []candidate) (locks []txn.Read, conflict bool, err error) {
	byLock := map[string][]*candidate{}
	for i := range all {
		c := &all[i]
		key, err := c.w.codec.ExclusionLock(c.of(), c.values)
		if err != nil {
			return nil, false, err
		}
		earlier := byLock[string(key)]
		if earlier == nil {
			locks = append(locks, txn.Read{Key: key, Lock: txn.ForUpdate, NoValue: true})
		}
		for _, other := range earlier {
			if conflict, err := c.conflicts(other.values); conflict || err != nil {
				return nil, conflict, err
			}
		}
		byLock[string(key)] = append(earlier, c)
	}
	return locks, false, nil
}

// mayConflictWithStored searches the existing rows. The caller must hold the locks of the candidates.
func (r *State) mayConflictWithStored(all []candidate) (bool, error) {
	var before, after neighbourSearch
	for i := range all {
		c := &all[i]
		spans, err := c.w.codec.ExclusionSpans(c.of(), c.values)
		if err != nil {
			return true, err
		}
		for _, s := range spans {
			if s.Last {
				before.add(c, s)
			} else {
				after.add(c, s)
			}
		}
	}
	newest := r.WithWrites().AtNewest()
	found, ok, err := after.run(r, newest, false, nil)
	if ok {
		found, ok, err = before.run(r, newest, true, found)
	}
	if !ok {
		return true, err
	}
	return r.neighboursMayConflict(newest, found)
}

// neighbourSearch has the spans to read in one direction.
type neighbourSearch struct {
	spans []keys.Span
	// owners has the candidate of each span whose nearest entry suffices. It has nil for a span that must be empty.
	owners []*candidate
}

// neighbour is an existing row that may conflict with a candidate.
type neighbour struct {
	owner  *candidate
	rowKey []byte
}

func (n *neighbourSearch) add(c *candidate, s rowenc.ExclusionSpan) {
	if !s.First && !s.Last {
		c = nil
	}
	n.spans, n.owners = append(n.spans, keys.Span{Start: s.Start, End: s.End}), append(n.owners, c)
}

// run appends the nearest row of each span to found. ok is false if that is not enough for the proof, or if there is an error.
func (n *neighbourSearch) run(r *State, t run.Txn, reverse bool, found []neighbour) (_ []neighbour, ok bool, err error) {
	var entries kv.Rows
	counts := make([]int, len(n.spans))
	done, _, err := t.ScanMany(r.Ctx, n.spans, txn.ScanOptions{Reverse: reverse, MaxRows: 1}, &entries, counts)
	if done < len(n.spans) || err != nil {
		return nil, false, err
	}
	pos := 0
	for i, c := range n.owners {
		if c == nil && counts[i] > 0 {
			return nil, false, nil
		}
		for range counts[i] {
			key, value, _, next, _ := entries.Next(pos)
			rowKey, err := c.w.codec.RowKeyOfEntry(nil, c.of(), key, value)
			if err != nil {
				return nil, false, err
			}
			found, pos = append(found, neighbour{c, rowKey}), next
		}
	}
	return found, true, nil
}

// neighboursMayConflict tests the rows of the neighbours. An uncertain read moves the timestamp of t, so a neighbour may have gone
// since the search. The entries beyond it were disjoint from it, so they still cannot reach the candidate.
func (r *State) neighboursMayConflict(t run.Txn, found []neighbour) (bool, error) {
	ks := make([][]byte, len(found))
	for i, n := range found {
		ks[i] = n.rowKey
	}
	doubt := false
	err := t.GetMany(r.Ctx, ks, txn.Locking{}, func(i int, stored []byte, _ hlc.Timestamp) (err error) {
		if stored != nil && !doubt {
			doubt, err = found[i].mayConflict(stored)
		}
		return err
	})
	return doubt, err
}

// mayConflict tests the stored row of a neighbour. It gives up at a large value, which it could load only under a lock.
func (n neighbour) mayConflict(stored []byte) (bool, error) {
	c, t := n.owner, n.owner.w.t
	row := make(types.Row, len(t.Columns))
	if err := c.w.codec.DecodeRow(row, n.rowKey, stored); err != nil {
		return false, err
	}
	for ord, col := range t.Live {
		if row[ord].IsExternal() && c.of().Uses(col.Num) {
			return true, nil
		}
	}
	other, err := c.w.excluding(c.index, rowImage{row: row})
	if other == nil || err != nil {
		return false, err
	}
	return c.conflicts(other)
}
