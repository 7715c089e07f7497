package write

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// change is the change of one row. Its values must stay valid until the pipeline has written or copied it.
type change struct {
	// old is the row before the change, from is its table, and key is its key. The statement has locked the row. All three are nil
	// for an insert.
	old  types.Row
	from *target
	key  []byte
	// stored is old with all its references to external values, or nil if it has none.
	stored types.Row
	// keysLocked says that this lock is FOR UPDATE, which a change of the row's keys needs.
	keysLocked bool
	// row is the row after the change, and to is its table. Both are nil for a delete. prepare may replace them.
	row types.Row
	to  *target
	// input is the row of the statement's query that has caused the change, for RETURNING. position is its number.
	input    types.Row
	position int

	// The pipeline sets the other fields.

	// via is the partitioned table that has routed the row, if it moves.
	via *catalog.Table
	// oldXmin is the system column xmin of the old row, if a trigger reads it.
	oldXmin uint32
	// oldKept is rowImage.kept for old. It is nil until readKept has run. newKept is the same for row (change.after).
	oldKept, newKept []keptValues
	// newKeys are the unique keys that the row takes. checkedAt is the result of State.ForeignWrites when they were read.
	newKeys   []uniqueKey
	checkedAt int
	// vacated says that the old row is already removed (pipeline.vacate). deleteQueued says that queueDelete has run.
	vacated, deleteQueued bool
	// vacatedAt is the sequence number of the transaction after that removal.
	vacatedAt uint32
	// began is txn.Departure.Began. mayHaveMoved says that the transaction may have moved the row to its old key. noteDeparture sets both.
	began        uint32
	mayHaveMoved bool
}

// event returns the kind of the change.
func (c *change) event() catalog.TriggerType {
	switch {
	case c.from == nil:
		return catalog.TriggerInsert
	case c.to == nil:
		return catalog.TriggerDelete
	}
	return catalog.TriggerUpdate
}

// moves reports whether the row goes to another partition.
func (c *change) moves() bool { return c.from != nil && c.to != nil && c.from != c.to }

// replaced returns the old row, unless it is in another table or was already removed.
func (c *change) replaced() rowImage {
	if c.moves() || c.vacated {
		return rowImage{}
	}
	return c.before()
}

// copyValues makes the change independent of the memory of its producer, and returns its size in bytes.
func (c *change) copyValues() int64 {
	c.old, c.row, c.input, c.key = types.CloneRow(c.old), types.CloneRow(c.row), types.CloneRow(c.input), bytes.Clone(c.key)
	c.stored = types.CloneRow(c.stored)
	return run.RowSize(c.stored) + run.RowSize(c.old) + run.RowSize(c.row) + run.RowSize(c.input)
}

// target is a table or partition as one pipeline writes it. It is immutable.
type target struct {
	w *writer
	// oldAt has the input position of each column of a view.
	oldAt []int
	// set has the assignments of updates, which select the triggers for UPDATE OF.
	set []plan.Computed
	// regenerated has the generated columns that an update within the table computes again.
	regenerated []plan.Computed
	// insertPolicies and updatePolicies are the conditions of row-level security for new rows. views are those of WITH CHECK OPTION.
	insertPolicies, updatePolicies, views []plan.Check
}

// newTarget returns the target for a table that a statement names, or for one of its partitions.
func (r *State) newTarget(n *plan.TableWrite, set []plan.Computed, updatePolicies []plan.Check) *target {
	return &target{w: r.writer(n), set: set, regenerated: regenerated(n, set), insertPolicies: n.RowChecks, updatePolicies: updatePolicies, views: n.ViewChecks}
}

// regenerated returns the generated columns that assignments can change. As in PostgreSQL, these are all if there is a BEFORE trigger.
func regenerated(n *plan.TableWrite, set []plan.Computed) (list []plan.Computed) {
	for _, g := range n.Generated {
		affects := func(s plan.Computed) bool { return s.Ord == g.Ord || plan.ReadsColumn(g.Expr, s.Ord) }
		if n.Table.Columns[g.Ord].Virtual || slices.ContainsFunc(set, affects) || n.Table.FiresBeforeRows(catalog.TriggerUpdate) {
			list = append(list, g)
		}
	}
	return list
}

// viewTarget returns the target for a view with INSTEAD OF triggers.
func (r *State) viewTarget(n *plan.TableWrite, oldAt []int, set []plan.Computed) *target {
	return &target{w: &writer{r: r, plan: n, t: n.Table}, oldAt: oldAt, set: set, views: n.ViewChecks}
}

// writeRows writes the rows, their index entries and the journal.
func (c *change) writeRows() error {
	invariant.Check(!c.needsKept(), "a change must read its kept values before it is written")
	if c.from != nil && c.from != c.to && !c.vacated {
		if err := c.from.replace(c.before(), c.stored, c.key, rowImage{}); err != nil {
			return err
		}
	}
	if c.to != nil {
		if err := c.to.replace(c.replaced(), c.stored, c.key, c.after()); err != nil {
			return err
		}
	}
	if c.from == nil {
		return nil
	}
	return c.markDeparture()
}

// count adds a change to the statistics of its tables.
func (c *change) count(counters *stats.Changes) {
	if c.from == c.to {
		counters.Update(c.to.w.t.ID)
		return
	}
	if c.from != nil {
		counters.Delete(c.from.w.t.ID)
	}
	if c.to != nil {
		counters.Insert(c.to.w.t.ID)
	}
}
