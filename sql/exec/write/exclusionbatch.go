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

// The check of an exclusion constraint needs several round trips for each row. So before the pipeline writes a batch of new rows to
// another node, it tries to prove in four rounds that none of them conflicts. The rows then skip their checks. If the proof fails,
// each row is checked as usual, so the errors and their order stay the same.
//
// The proof first takes the locks that the checks would take, without waiting. It then reads the newest entries around the new rows.
// These reads need no locks: the earlier holders of the locks have ended, and later writers must wait and will find the new rows. Other
// transactions can only remove entries. A SERIALIZABLE transaction cannot read beyond its snapshot, so it checks each row.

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

// mayProve reports whether a change may be part of a batch for conflictFree.
func (r *State) mayProve(c *change) bool {
	return c.from == nil && c.to.w.excludes && r.Batches && !r.Plan.Traits.Any(expr.MayWrite) &&
		r.Txn.Isolation() != kv.Serializable && r.remote(c.to.w.t)
}

// conflictFree reports whether changes certainly satisfy all exclusion constraints that are not deferrable. It may leave locks.
func (r *State) conflictFree(changes []change) (bool, error) {
	if len(changes) < 2 || slices.ContainsFunc(changes, func(c change) bool { return !r.mayProve(&c) }) {
		return false, nil
	}
	all, ok, err := candidates(changes)
	if err != nil && r.survives(err) {
		return false, nil // the row reports the error in its turn
	} else if !ok || err != nil {
		return false, err
	}
	if ok, err := r.lockCompatible(all); !ok || err != nil {
		return false, err
	}
	var before, after neighbourSearch
	for i := range all {
		c := &all[i]
		spans, err := c.w.codec.ExclusionSpans(c.of(), c.values)
		if err != nil {
			return false, err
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
		return false, err
	}
	return r.compatibleWith(newest, found)
}

// candidates returns the values that new rows have for their immediate constraints. ok is false if an index is incomplete.
func candidates(changes []change) (all []candidate, ok bool, err error) {
	for i := range changes {
		w := changes[i].to.w
		if w.incomplete {
			return nil, false, nil
		}
		for j := range w.t.Indexes {
			if x := &w.t.Indexes[j]; !x.Excludes() || x.Deferrable {
				continue
			}
			if values, err := w.excluding(j, changes[i].row); err != nil {
				return nil, false, err
			} else if values != nil {
				all = append(all, candidate{w, j, values})
			}
		}
	}
	return all, len(all) > 0, nil
}

// lockCompatible takes the locks of the candidates. It returns false if two of them conflict, or if it would have to wait.
func (r *State) lockCompatible(all []candidate) (bool, error) {
	var reads []txn.Read
	byLock := map[string][]*candidate{}
	for i := range all {
		c := &all[i]
		key, err := c.w.codec.ExclusionLock(c.of(), c.values)
		if err != nil {
			return false, err
		}
		earlier := byLock[string(key)]
		if earlier == nil {
			reads = append(reads, txn.Read{Key: key, Lock: txn.ForUpdate, NoValue: true})
		}
		for _, other := range earlier {
			if conflict, err := c.conflicts(other.values); conflict || err != nil {
				return false, err
			}
		}
		byLock[string(key)] = append(earlier, c)
	}
	t := r.WithWrites()
	err := t.From.ReadKeys(r.Ctx, t.At, reads, txn.KeyOptions{Try: true})
	if err == txn.ErrContended {
		return false, nil
	}
	return err == nil, err
}

// neighbourSearch has the spans to read in one direction.
type neighbourSearch struct {
	spans []keys.Span
	// owners has the candidate of each span whose nearest entry suffices. It has nil for a span that must be empty.
	owners []*candidate
}

// neighbour is an existing row that may conflict with a candidate.
type neighbour struct {
	of     *candidate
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

// compatibleWith reports whether no neighbour conflicts with its candidate. A neighbour may have gone since the search. The entries
// beyond it were disjoint from it, so they still cannot reach the candidate.
func (r *State) compatibleWith(t run.Txn, found []neighbour) (bool, error) {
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
	return !doubt && err == nil, err
}

// mayConflict tests the stored row of a neighbour. It gives up at a large value, which it could load only under a lock.
func (n neighbour) mayConflict(stored []byte) (bool, error) {
	c, t := n.of, n.of.w.t
	row := make(types.Row, len(t.Columns))
	if err := c.w.codec.DecodeRow(row, n.rowKey, stored); err != nil {
		return false, err
	}
	for ord, col := range t.Live {
		if row[ord].IsExternal() && c.of().Uses(col.Num) {
			return true, nil
		}
	}
	other, err := c.w.excluding(c.index, row)
	if other == nil || err != nil {
		return false, err
	}
	return c.conflicts(other)
}
