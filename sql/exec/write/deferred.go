package write

import (
	"bytes"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Deferred holds the pending checks of deferred constraints of a transaction, and the effect of SET CONSTRAINTS. The zero value
// is ready for a new transaction.
//
// A check remembers a row and its values. At the end of the transaction it first tests whether the row still exists with these
// values. If the row has been deleted, changed again or rolled back to a savepoint, the check does nothing, as in PostgreSQL's
// queue of trigger events.
type Deferred struct {
	checks  []fkCheck
	actions []fkAction
	uniques []uniqueCheck
	// triggers are the pending events of deferred constraint triggers.
	triggers []TriggerEvent
	// all is the mode set by SET CONSTRAINTS ALL. named holds the modes set since then for single constraints, by OID.
	all   deferral
	named map[catalog.ID]deferral
	// voidable has the foreign keys for which the transaction has queued a check that can become void.
	voidable []catalog.ID
}

// deferral is the mode of a deferrable constraint: when it is checked.
type deferral uint8

const (
	asDeclared deferral = iota
	deferred
	immediate
)

// uniqueCheck is a written row whose key must be unique at the end of the transaction. The entries of a deferrable constraint
// contain the primary key, so duplicates can exist until then.
type uniqueCheck struct {
	turn  int // see after.go
	w     *plan.TableWrite
	index int // position in Table.Indexes
	key   []byte
	row   types.Row
}

// Pending reports whether there are checks or triggers to run at commit.
func (d *Deferred) Pending() bool {
	return len(d.checks)+len(d.actions)+len(d.uniques)+len(d.triggers) > 0
}

// events returns the number of deferred checks that may call functions or take locks. It leaves out triggers, which
// State.deferTrigger checks.
func (d *Deferred) events() int { return len(d.checks) + len(d.actions) }

// PendingOn reports whether there are pending checks or triggers of a table.
func (d *Deferred) PendingOn(table catalog.ID) bool {
	return slices.ContainsFunc(d.checks, func(c fkCheck) bool { return c.table.ID == table }) ||
		slices.ContainsFunc(d.triggers, func(e TriggerEvent) bool { return e.Table.ID == table }) ||
		slices.ContainsFunc(d.actions, func(a fkAction) bool { return a.w.Table.ID == table }) ||
		slices.ContainsFunc(d.uniques, func(u uniqueCheck) bool { return u.w.Table.ID == table })
}

// Reset discards all state, at the end of the transaction.
func (d *Deferred) Reset() { *d = Deferred{voidable: d.voidable[:0]} }

// Mark returns a copy of the state for a savepoint. A rollback to the savepoint assigns the copy back.
func (d *Deferred) Mark() Deferred {
	m := *d
	m.checks, m.actions, m.uniques = slices.Clip(m.checks), slices.Clip(m.actions), slices.Clip(m.uniques)
	m.triggers, m.named = slices.Clip(m.triggers), maps.Clone(m.named)
	return m
}

// Set implements SET CONSTRAINTS. If oids is nil, it applies to ALL.
func (d *Deferred) Set(oids []catalog.ID, isDeferred bool) {
	to := immediate
	if isDeferred {
		to = deferred
	}
	if oids == nil {
		d.all, d.named = to, nil
		return
	}
	if d.named == nil {
		d.named = make(map[catalog.ID]deferral)
	}
	for _, oid := range oids {
		d.named[oid] = to
	}
}

// defers reports whether a constraint is checked at the end of the transaction.
func (d *Deferred) defers(oid catalog.ID, deferrable, initially bool) bool {
	if !deferrable {
		return false
	}
	to := d.named[oid]
	if to == asDeclared {
		to = d.all
	}
	return to == deferred || to == asDeclared && initially
}

// Check runs all checks, at commit. Triggers run first, because they may satisfy checks or defer more of them.
func (d *Deferred) Check(r *State) error {
	for d.Pending() {
		if events := d.triggers; len(events) > 0 {
			d.triggers = nil
			if err := r.fireAll(events); err != nil {
				return err
			}
			continue
		}
		q := constraintQueue{checks: d.checks, actions: d.actions, uniques: d.uniques}
		d.checks, d.actions, d.uniques = nil, nil, nil
		if err := q.runDeferred(r); err != nil {
			return err
		}
	}
	return nil
}

// CheckImmediate runs the checks of constraints that are no longer deferred.
func (d *Deferred) CheckImmediate(r *State) error {
	var events, wait []TriggerEvent
	for _, e := range d.triggers {
		if k := e.Trigger.Constraint; d.defers(k.OID, k.Deferrable, k.Deferred) {
			wait = append(wait, e)
		} else {
			events = append(events, e)
		}
	}
	d.triggers = wait
	if err := r.fireAll(events); err != nil {
		return err
	}
	var q constraintQueue
	var left Deferred
	for _, k := range d.checks {
		if d.defers(k.fk.OID, k.fk.Deferrable, k.fk.Deferred) {
			left.checks = append(left.checks, k)
		} else {
			q.checks = append(q.checks, k)
		}
	}
	for _, a := range d.actions {
		if fk := a.foreignKey(); fk != nil && d.defers(fk.OID, fk.Deferrable, fk.Deferred) {
			left.actions = append(left.actions, a)
		} else {
			q.actions = append(q.actions, a)
		}
	}
	for _, u := range d.uniques {
		if x := u.of(); d.defers(x.ConstraintOID, x.Deferrable, x.Deferred) {
			left.uniques = append(left.uniques, u)
		} else {
			q.uniques = append(q.uniques, u)
		}
	}
	d.checks, d.actions, d.uniques = left.checks, left.actions, left.uniques
	return q.runDeferred(r)
}

// defers reports whether the execution leaves a constraint to the end of the transaction.
func (r *State) defers(oid catalog.ID, deferrable, initially bool) bool {
	return !r.late && r.Deferred.defers(oid, deferrable, initially)
}

// runDeferred runs a queue of deferred checks.
func (q *constraintQueue) runDeferred(r *State) error {
	if len(q.checks)+len(q.actions)+len(q.uniques) == 0 {
		return nil
	}
	r.late, q.r = true, r
	if r.Virtual.Catalog != nil && r.Virtual.Catalog.HasChanges() {
		q.checks = slices.DeleteFunc(slices.Clone(q.checks), func(k fkCheck) bool { // the key may have been dropped since
			t := r.Virtual.Catalog.Table(k.table.ID)
			return t != nil && t.ForeignKeyByOID(k.fk.OID) == nil
		})
	}
	r.constraints = *q
	return r.runConstraints(len(r.events))
}

func (u *uniqueCheck) of() *catalog.Index { return &u.w.Table.Indexes[u.index] }

// isVoid reports whether all rows of a check have been deleted, or have other values by now. It removes the leading ones from c.
func (q *constraintQueue) isVoid(c *fkCheck) (bool, error) {
	row := make(types.Row, len(c.table.Columns))
rows:
	for ; len(c.rowKeys) > 0; c.rowKeys = c.rowKeys[1:] {
		key := c.rowKeys[0]
		value, ok, err := q.r.WithWrites().Get(q.r.Ctx, key, txn.Locking{})
		if err != nil {
			return false, err
		}
		if !ok {
			continue
		}
		if err := q.r.DecodeKeys(c.table, row, key, value, oneOf(c.fk.Columns)); err != nil {
			return false, err
		}
		for i, n := range c.fk.Columns {
			if differ(row[c.table.MustOrdinal(n)], c.values[i]) {
				continue rows
			}
		}
		return false, nil
	}
	return c.rowKeys != nil, nil
}

// written queues the checks of the deferrable unique constraints for a row. If old is not nil, the row has replaced it.
func (q *constraintQueue) written(w *writer, old, row types.Row) error {
	for i := range w.t.Indexes {
		x := &w.t.Indexes[i]
		if !x.Deferrable || x.Constraint == 0 || x.Excludes() || !x.State.WritesInserts() {
			continue
		}
		key, err := w.constraintKey(i, row)
		if err != nil {
			return err
		}
		was, err := w.constraintKey(i, old)
		if err != nil {
			return err
		}
		if key != nil && !slices.Equal(was, key) {
			q.queueUnique(uniqueCheck{turn: q.r.turn, w: w.plan, index: i, key: key, row: run.CloneRow(row)})
		}
	}
	return nil
}

// constraintKey returns the prefix of a row's entry in index i that must be unique. It returns nil if row is nil or cannot violate
// the constraint.
func (w *writer) constraintKey(i int, row types.Row) ([]byte, error) {
	x := &w.t.Indexes[i]
	values, err := w.indexedValues(i, row, nil)
	if values == nil || err != nil || !x.NullsNotDistinct && slices.ContainsFunc(values, types.Datum.IsNull) {
		return nil, err
	}
	key := keys.IndexPrefix(nil, uint32(w.t.ID), x.ID)
	for j, d := range values {
		key = w.codec.AppendKey(key, x, j, d)
	}
	return key, nil
}

// alone verifies that no other row has the key of a check. It locks the bare key, which has no value, so that transactions that
// write rows with the same key wait for each other.
//
// As in PostgreSQL, the violation belongs to the later of two rows. So the rows of the next fkBatchMax checks do not count.
func (q *constraintQueue) alone(u uniqueCheck) error {
	if _, _, err := q.r.WithWrites().Get(q.r.Ctx, u.key, txn.ForUpdate); err != nil {
		return err
	}
	rows, later := 0, q.uniques[:min(len(q.uniques), fkBatchMax)]
	span := rowenc.ExclusionSpan{Start: u.key, End: keys.PrefixEnd(u.key)}
	return q.r.eachInSpan(q.r.WithWrites().View, span, txn.ForUpdate, func(_, _ []byte) (more bool, err error) {
		if rows++; rows == 1 {
			return true, nil
		}
		i := slices.IndexFunc(later, func(other uniqueCheck) bool { return bytes.Equal(other.key, u.key) })
		if i < 0 {
			return false, q.r.writer(u.w).duplicate(u.of(), u.row)
		}
		later = later[i+1:]
		return true, nil
	})
}
