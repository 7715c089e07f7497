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
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// The rows of a change have references in place of their external values (package rowenc), until a step needs them. A reference that
// reaches the writer is copied to the new row. So a statement neither reads nor writes the large values that it does not use.

// setOld decodes the stored row into old, which becomes the old row of the change.
func (c *change) setOld(old types.Row, value []byte) error {
	codec := c.from.w.codec
	c.old, c.stored = old, nil
	err := codec.DecodeRow(old, c.key, value)
	if rowenc.HasReferences(value) {
		c.stored = slices.Clone(old)
	}
	codec.ClearDropped(old)
	return err
}

// differsFrom reports whether a stored row is another version than the old row.
func (c *change) differsFrom(value []byte) (bool, error) {
	other := change{from: c.from, key: c.key}
	if err := other.setOld(make(types.Row, len(c.old)), value); err != nil {
		return false, err
	}
	a, b := c.old, other.old
	if c.stored != nil {
		a, b = c.stored, other.stored
	}
	return !slices.EqualFunc(a, b, types.Identical), nil
}

// load loads the wanted columns of the old row, and of the new row where it has kept them.
func (p *pipeline) load(c *change, wanted func(ord int) bool) error {
	if c.stored == nil {
		return nil
	}
	if err := p.r.LoadValues(c.old, wanted); err != nil {
		if retry, ok := errors.AsType[*kv.RetryError](err); ok && retry.Reason == kv.RetryWriteTooOld {
			return cmp.Or(p.checkOld(c), err) // only a function of the statement can have changed the locked row
		}
		return err
	}
	for ord, d := range c.row {
		if d.IsExternal() {
			c.row[ord] = c.old[ord]
		}
	}
	return nil
}

func checksRead(ord int, lists ...[]plan.Check) bool {
	return slices.ContainsFunc(slices.Concat(lists...), func(k plan.Check) bool { return plan.ReadsColumn(k.Expr, ord) })
}

func setReads(set []plan.Computed, ord int) bool {
	return slices.ContainsFunc(set, func(s plan.Computed) bool { return plan.ReadsColumn(s.Expr, ord) || plan.ReadsColumn(s.Shared, ord) })
}

// loadUsed loads the columns that expressions, constraints and triggers use. Transition tables get whole rows.
func (p *pipeline) loadUsed(c *change) error {
	if c.stored == nil {
		return nil
	}
	t, n, event := c.from, c.from.w.plan, c.event()
	if err := p.checkOldForTriggers(t.w.t, c.key, event); err != nil { // the values of a changed row may be gone
		return err
	}
	keepsRows := func(g catalog.Trigger) bool { return g.Type&event != 0 && (g.OldTable != "" || g.NewTable != "") }
	whole := slices.ContainsFunc(n.Table.Triggers, keepsRows) || slices.ContainsFunc(t.w.named.Triggers, keepsRows)
	exprs := slices.Clone(n.Returning)
	for _, lv := range n.Above {
		whole, exprs = whole || slices.ContainsFunc(lv.Table.Triggers, keepsRows), append(exprs, lv.Keys...)
	}
	return p.load(c, func(ord int) bool {
		return whole || inConstraint(n.Table, n.Table.Columns[ord].Num) || t.triggersRead(event, ord) ||
			slices.Contains(n.Versions.Old, ord) || slices.Contains(n.Versions.New, ord) ||
			slices.ContainsFunc(exprs, func(e expr.Expr) bool { return plan.ReadsColumn(e, ord) }) ||
			event == catalog.TriggerUpdate && (setReads(t.regenerated, ord) || checksRead(ord, n.Checks, t.updatePolicies, t.views))
	})
}

// triggersRead reports whether a row trigger of an event may use a column. A constraint trigger may use any, because its function can be
// replaced while it is deferred.
func (t *target) triggersRead(event catalog.TriggerType, ord int) bool {
	w := t.w
	for i := range w.t.Triggers {
		if g := &w.t.Triggers[i]; w.firesForRows(g, event) && concerns(w.t, g, event, t.set) && (g.Constraint != nil || w.triggerReads(g, ord)) {
			return true
		}
	}
	return false
}

// triggerReads is like Triggers.Reads. The rest of the statement runs the same version of the function, because a newer one could need
// values that were not loaded.
func (w *writer) triggerReads(g *catalog.Trigger, ord int) bool {
	e := TriggerEvent{Table: w.t, Trigger: g, Function: w.pinned[g.OID]}
	reads := w.r.Triggers.Reads(&e, ord)
	if w.pinned == nil {
		w.pinned = make(map[catalog.ID]*catalog.Function)
	}
	w.pinned[g.OID] = e.Function
	return reads
}

// loadIndexed loads the columns of the index entries that change, and those that the journal needs. If the primary key changes, all
// values move to new keys.
func (p *pipeline) loadIndexed(c *change) error {
	if c.stored == nil || c.moves() { // leave has loaded all
		return nil
	}
	w, old, row := c.from.w, c.old, c.row
	followed, err := w.isFollowed()
	if err != nil {
		return err
	}
	return p.load(c, func(ord int) bool {
		for i, ords := range w.indexOrds {
			if slices.Contains(ords, ord) && !w.unaffected(i, old, row) {
				return true
			}
		}
		return row != nil && !identicalIn(w.primaryOrds, old, row) || followed && w.recordsAllValues(old, row)
	})
}

// writeExternal writes the external values of the new row, and deletes those of the old one. old and stored are as in change. row is
// the new row, and values are the result of its Externalize.
func (w *writer) writeExternal(old, stored, row types.Row, values []rowenc.ExternalValue) error {
	for ord, was := range stored {
		if !was.IsExternal() || row != nil && row[ord].IsExternal() {
			continue
		}
		key := was.External().Key
		i := slices.IndexFunc(values, func(v rowenc.ExternalValue) bool { return bytes.Equal(v.Key, key) })
		if i < 0 {
			if err := w.removeEntry(key); err != nil {
				return err
			}
			continue
		}
		v := values[i]
		values = slices.Delete(values, i, i+1)
		if v.Hash == was.External().Hash { // many clients set each column
			before := types.Row{old[ord]}
			if err := w.r.LoadValues(before, run.All); err != nil {
				return err
			}
			if types.Identical(before[0], row[ord]) {
				continue
			}
		}
		if err := w.put(key, v.Data); err != nil {
			return aboutValue(err, v)
		}
	}
	for _, v := range values {
		if err := w.insertKey(v.Key, v.Data, false); err != nil {
			return aboutValue(err, v)
		}
	}
	return nil
}

// aboutValue corrects the error for a value that is too large. The transaction takes each key with its value for a row.
func aboutValue(err error, v rowenc.ExternalValue) error {
	if e, ok := errors.AsType[*kv.TooLargeError](err); ok && e.Size == int64(len(v.Key)+v.Size) {
		return &kv.TooLargeError{What: "value", Size: int64(v.Size), Limit: e.Limit - int64(len(v.Key))}
	}
	return err
}

// inConstraint reports whether a key, a foreign key or an exclusion constraint uses a column.
func inConstraint(t *catalog.Table, num catalog.AttNum) bool {
	for x := range t.AllIndexes {
		if (x.Unique || x.Constraint != 0) && x.Uses(num) {
			return true
		}
	}
	return slices.ContainsFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return slices.Contains(fk.Columns, num) })
}

// oneOf returns a test for the given columns.
func oneOf(nums []catalog.AttNum) func(catalog.AttNum) bool {
	return func(num catalog.AttNum) bool { return slices.Contains(nums, num) }
}
