package write

import (
	"cmp"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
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
	// nulls has the deferred foreign keys whose check was skipped, because a new row had NULL. PostgreSQL queues a check for such a row
	// too. The list only makes ALTER TABLE and TRUNCATE fail as they do there.
	nulls []tableConstraint
	// all is the mode set by SET CONSTRAINTS ALL. named holds the modes set since then for single constraints, by OID.
	all   deferral
	named map[catalog.ID]deferral
	// voidable has the foreign keys for which the transaction has queued a check that can become void.
	voidable []catalog.ID
	// running has the checks and triggers that the active calls of run have taken.
	running []*Deferred
}

// tableConstraint identifies a constraint and its table.
type tableConstraint struct{ table, constraint catalog.ID }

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
	// key is the key that the check locks. subject is the same for a unique constraint, and the key of the row's entry for an exclusion
	// constraint.
	key, subject []byte
	row          types.Row
	// values are those that an exclusion constraint compares.
	values []types.Datum
}

// Pending reports whether there are checks or triggers to run at commit.
func (d *Deferred) Pending() bool {
	return len(d.checks)+len(d.actions)+len(d.uniques)+len(d.triggers) > 0
}

// events returns the number of deferred checks that may call functions or take locks. It leaves out triggers, which
// State.deferTrigger checks.
func (d *Deferred) events() int { return len(d.checks) + len(d.actions) }

// PendingOnAny reports whether PendingOn is true for some table.
func (d *Deferred) PendingOnAny() bool { return d.Pending() || len(d.nulls) > 0 }

// PendingOn reports whether there are pending checks or triggers of a table.
func (d *Deferred) PendingOn(table catalog.ID) bool {
	return slices.ContainsFunc(d.checks, func(c fkCheck) bool { return c.table.ID == table }) ||
		slices.ContainsFunc(d.triggers, func(e TriggerEvent) bool { return e.Table.ID == table }) ||
		slices.ContainsFunc(d.actions, func(a fkAction) bool { return cmp.Or(a.partition, a.w.Table.ID) == table }) ||
		slices.ContainsFunc(d.uniques, func(u uniqueCheck) bool { return u.w.Table.ID == table }) ||
		slices.ContainsFunc(d.nulls, func(c tableConstraint) bool { return c.table == table }) ||
		slices.ContainsFunc(d.running, func(taken *Deferred) bool { return taken.PendingOn(table) })
}

// Reset discards all state, at the end of the transaction.
func (d *Deferred) Reset() { *d = Deferred{voidable: d.voidable[:0]} }

// Mark returns a copy of the state for a savepoint. A rollback to the savepoint assigns the copy back.
func (d *Deferred) Mark() Deferred {
	m := *d
	m.checks, m.actions, m.uniques = slices.Clip(m.checks), slices.Clip(m.actions), slices.Clip(m.uniques)
	m.triggers, m.nulls, m.named = slices.Clip(m.triggers), slices.Clip(m.nulls), maps.Clone(m.named)
	return m
}

// Set implements SET CONSTRAINTS. If oids is nil, it applies to ALL.
func (d *Deferred) Set(oids []catalog.ID, isDeferred bool) {
	to := deferred
	if !isDeferred {
		to = immediate
		takeUnless(&d.nulls, func(c *tableConstraint) bool { return oids != nil && !slices.Contains(oids, c.constraint) })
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

// Check runs all checks and triggers, at commit. The triggers may defer more of them.
func (d *Deferred) Check(r *State) error {
	d.nulls = nil
	for d.Pending() {
		if err := d.run(r, &Deferred{all: immediate}); err != nil {
			return err
		}
	}
	return nil
}

// CheckImmediate runs the checks and triggers of constraints that are no longer deferred.
func (d *Deferred) CheckImmediate(r *State) error { return d.run(r, d) }

// run runs what modes does not defer, in the order of the changes (after.go).
func (d *Deferred) run(r *State, modes *Deferred) error {
	waits := func(fk *catalog.ForeignKey) bool {
		return fk != nil && modes.defers(fk.OID, fk.Deferrable, fk.Deferred)
	}
	due := &Deferred{
		checks:  takeUnless(&d.checks, func(c *fkCheck) bool { return waits(c.fk) }),
		actions: takeUnless(&d.actions, func(a *fkAction) bool { return waits(a.foreignKey()) }),
		uniques: takeUnless(&d.uniques, func(u *uniqueCheck) bool { return modes.defers(u.of().ConstraintOID, true, u.of().Deferred) }),
		triggers: takeUnless(&d.triggers, func(e *TriggerEvent) bool {
			return modes.defers(e.Trigger.Constraint.OID, true, e.Trigger.Constraint.Deferred)
		}),
	}
	defer func(outer []*Deferred) { d.running = outer }(d.running)
	d.running = append(d.running, due)
	r.late, r.constraints = true, constraintQueue{r: r, checks: due.checks, actions: due.actions, uniques: due.uniques}
	r.events = due.triggers
	return r.runQueues()
}

// takeUnless removes and returns the elements of a list that do not wait. It leaves the old array unchanged, which savepoints share.
func takeUnless[T any](list *[]T, waits func(*T) bool) (taken []T) {
	var left []T
	for i := range *list {
		if e := &(*list)[i]; waits(e) {
			left = append(left, *e)
		} else {
			taken = append(taken, *e)
		}
	}
	*list = left
	return taken
}

// defers reports whether the execution leaves a constraint to the end of the transaction.
func (r *State) defers(oid catalog.ID, deferrable, initially bool) bool {
	return !r.late && r.Deferred.defers(oid, deferrable, initially)
}

func (u *uniqueCheck) of() *catalog.Index { return &u.w.Table.Indexes[u.index] }

// isVoid reports whether all rows of a check have been deleted, or have other values by now. It removes the leading ones from c.
// A deferred check is also void if its key has been dropped.
func (q *constraintQueue) isVoid(c *fkCheck) (bool, error) {
	if q.isDropped(c) {
		return true, nil
	}
	for ; len(c.rowKeys) > 0; c.rowKeys = c.rowKeys[1:] {
		value, ok, err := q.r.WithWrites().Get(q.r.Ctx, c.rowKeys[0], txn.Locking{})
		if ok && err == nil {
			ok, err = q.firstRowRefers(c, value)
		}
		if ok || err != nil {
			return false, err
		}
	}
	return c.rowKeys != nil, nil
}

// isDropped reports whether the transaction has dropped the foreign key of a deferred check.
func (q *constraintQueue) isDropped(c *fkCheck) bool {
	coll := q.r.Virtual.Catalog
	if !q.r.late || coll == nil || !coll.HasChanges() {
		return false
	}
	t := coll.Table(c.table.ID)
	return t != nil && t.ForeignKeyByOID(c.fk.OID) == nil
}

// firstRowRefers reports whether the first row of a check still has its values. value is the stored row.
func (q *constraintQueue) firstRowRefers(c *fkCheck, value []byte) (bool, error) {
	row := make(types.Row, len(c.table.Columns))
	if err := q.r.DecodeKeys(c.table, row, c.rowKeys[0], value, oneOf(c.fk.Columns)); err != nil {
		return false, err
	}
	for i, n := range c.fk.Columns {
		if differ(row[c.table.MustOrdinal(n)], c.values[i]) {
			return false, nil
		}
	}
	return true, nil
}

// findLive reads the first row of each late check in one round, because isVoid needs a round trip for each after a spill. It returns the
// checks whose row still has its values, and removes that row from the others.
func (q *constraintQueue) findLive(checks []fkCheck) (map[*fkCheck]bool, error) {
	var late []*fkCheck
	var rowKeys [][]byte
	for i := range checks {
		if c := &checks[i]; c.late && len(c.rowKeys) > 0 && !q.isDropped(c) {
			late, rowKeys = append(late, c), append(rowKeys, c.rowKeys[0])
		}
	}
	if len(late) < 2 {
		return nil, nil
	}
	live := make(map[*fkCheck]bool, len(late))
	return live, q.r.WithWrites().GetMany(q.r.Ctx, rowKeys, txn.Locking{}, func(i int, value []byte, _ hlc.Timestamp) (err error) {
		c := late[i]
		if value != nil {
			live[c], err = q.firstRowRefers(c, value)
		}
		if !live[c] {
			c.rowKeys = c.rowKeys[1:]
		}
		return err
	})
}

// checkIndexes checks the exclusion constraints and the deferrable unique constraints for a written row, or queues the checks. It
// covers either the primary key or all others. If old is not nil, the row has replaced it.
func (q *constraintQueue) checkIndexes(w *writer, old types.Row, row rowImage, primary bool) (err error) {
	for i := 0; i < len(w.t.Indexes) && err == nil; i++ {
		switch x := &w.t.Indexes[i]; {
		case (x.Constraint == 'p') != primary || !x.State.WritesInserts() || x.Deferrable && w.triggersOff():
		case x.Excludes():
			err = q.exclude(w, i, old, row)
		case x.Deferrable && x.Constraint != 0:
			err = q.queueKey(w, i, old, row.row)
		}
	}
	return err
}

// queueKey queues the check of the unique index i, if the row has got a new key there. As in PostgreSQL, a change of any other index
// also repeats a pending check.
func (q *constraintQueue) queueKey(w *writer, i int, old, row types.Row) error {
	key, err := w.constraintKey(i, row)
	if key == nil || err != nil {
		return err
	}
	was, err := w.constraintKey(i, old)
	changed := func(ords []int) bool { return !identicalIn(ords, old, row) }
	if err == nil && (!slices.Equal(was, key) || q.repetitionMatters(&w.t.Indexes[i]) && slices.ContainsFunc(w.indexOrds, changed)) {
		q.queueUnique(uniqueCheck{w: w.plan, index: i, key: key, subject: key, row: types.CloneRow(row)})
	}
	return err
}

// repetitionMatters reports whether a new check of x could run at another time than a pending one. It then runs behind the triggers that
// have been deferred since, or before the end of the calling statement.
func (q *constraintQueue) repetitionMatters(x *catalog.Index) bool {
	r := q.r
	statements := 0
	for _, p := range *r.Active {
		if p.Root != nil || p == r.Plan { // the others come from writingPlan
			statements++
		}
	}
	return len(r.Deferred.uniques) > 0 && len(r.Deferred.triggers) > 0 || statements > 1 && !r.defers(x.ConstraintOID, x.Deferrable, x.Deferred)
}

// constraintKey returns the prefix of a row's entry in index i that must be unique. It returns nil if row is nil or cannot violate
// the constraint.
func (w *writer) constraintKey(i int, row types.Row) ([]byte, error) {
	x := &w.t.Indexes[i]
	values, err := w.indexedValues(i, rowImage{row: row}, nil)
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
func (q *constraintQueue) alone(u uniqueCheck) error {
	if _, _, err := q.r.WithWrites().Get(q.r.Ctx, u.key, txn.ForUpdate); err != nil {
		return err
	}
	rows, span := 0, rowenc.ExclusionSpan{Start: u.key, End: keys.PrefixEnd(u.key)}
	return q.r.eachInSpan(q.r.WithWrites().View, span, txn.ForUpdate, func(_, _ []byte) (more bool, err error) {
		if rows++; rows > 1 && rows > 1+q.queuedFor(u.subject) {
			return false, q.r.writer(u.w).duplicate(u.of(), u.row)
		}
		return true, nil
	})
}

// queuedFor returns the number of queued checks with a subject. As in PostgreSQL, a violation belongs to the later of two rows, so that
// the triggers in between can repair it. So a check ignores the rows whose own checks are still to come.
func (q *constraintQueue) queuedFor(subject []byte) int {
	if q.subjects == nil {
		q.subjects = make(map[string]int)
		for _, u := range q.uniques {
			q.subjects[string(u.subject)]++
		}
	}
	return q.subjects[string(subject)]
}

// countSubject keeps q.subjects up to date.
func (q *constraintQueue) countSubject(u uniqueCheck, n int) {
	if q.subjects != nil {
		q.subjects[string(u.subject)] += n
	}
}
