package write

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// As in PostgreSQL, the work after the changes of a statement follows the order of the rows. Changes by the actions of foreign keys add
// their work at the end.
//
// PostgreSQL implements foreign keys and deferrable constraints by triggers, and fires the triggers of a row in the order of their names.
// So a trigger "Audit" sees the rows that ON DELETE CASCADE is about to delete, and a trigger "audit" does not.
//
// A turn is a position in this order. Each change gets the next turnsPerChange turns of the session. Its actions, checks and triggers carry
// their turns in their queues. Within a turn, the triggers come last. A reference is also checked before its turn, because its lock keeps
// a success valid. So the checks share a round trip, and then the actions share theirs.

// lastTurn comes after all changes.
const lastTurn = math.MaxInt

// These are the beginnings of the names that PostgreSQL gives to the triggers of constraints, in their order.
const (
	primaryKeyTrigger = "PK_ConstraintTrigger"
	foreignKeyTrigger = "RI_ConstraintTrigger"
	uniqueTrigger     = "Unique_ConstraintTrigger" // also for exclusion constraints
)

// turnsPerChange counts a turn for each of these names, and one for the triggers before them.
const turnsPerChange = 4

// turnOf returns the turn of the trigger with a name, for the current change. r.turn is the last turn of this change.
func (r *State) turnOf(trigger string) int {
	switch {
	case trigger < primaryKeyTrigger:
		return r.turn - 3
	case trigger < foreignKeyTrigger:
		return r.turn - 2
	case trigger < uniqueTrigger:
		return r.turn - 1
	}
	return r.turn
}

// queueWork queues the checks, actions and AFTER triggers of a written change. A move to another partition takes separate turns for a
// delete, an insert, and the actions for the ancestors.
func (r *State) queueWork(c *change) error {
	err := c.collectInAncestors()
	if err == nil && c.from != nil && c.from != c.to {
		err = r.queueDelete(c)
	}
	if err == nil && c.to != nil {
		err = r.queueNewRow(c)
	}
	if err != nil || c.from == nil {
		return err
	}
	if c.moves() {
		if err := c.from.w.mayLeave(c.via); err != nil { // as in PostgreSQL, the faults of the new row come first
			return err
		}
		r.turn += turnsPerChange
	}
	return r.constraints.queueAncestorActions(c)
}

// queueDelete queues the work for a row that leaves its table, once.
func (r *State) queueDelete(c *change) error {
	if c.deleteQueued {
		return nil
	}
	c.deleteQueued = true
	r.turn += turnsPerChange
	if err := r.constraints.queueOwnActions(c, nil); err != nil {
		return err
	}
	return c.from.afterRow(catalog.TriggerDelete, c.old, nil, c.oldXmin)
}

// queueNewRow queues the work for a row that has entered a table, or has changed within it.
func (r *State) queueNewRow(c *change) error {
	r.turn += turnsPerChange
	if err := r.constraints.checkNew(c.to.w, c.replaced().row, c.after()); err != nil {
		return err
	}
	if c.from != c.to {
		return c.to.afterRow(catalog.TriggerInsert, nil, c.row, 0)
	}
	if err := r.constraints.queueOwnActions(c, c.row); err != nil {
		return err
	}
	return c.to.afterRow(catalog.TriggerUpdate, c.old, c.row, c.oldXmin)
}

// queueEvents queues AFTER STATEMENT triggers behind all work so far.
func (r *State) queueEvents(events ...TriggerEvent) {
	for _, e := range events {
		e.turn = r.turn
		r.events = append(r.events, e)
	}
}

// Finish runs the checks, the actions of foreign keys and the AFTER triggers of the statement.
func (r *State) Finish() (err error) {
	r.passDeferred()
	if r.Load != nil {
		err = r.Load.add(r)
	} else {
		err = r.runQueues()
	}
	if err == nil && r.Restricted && r.Deferred.events() > r.deferred {
		err = errDeferredInRestricted()
	}
	if err != nil {
		return r.firstError(err)
	}
	return r.finishClaims()
}

// runQueues alternates between the constraints and the triggers until both queues are empty. They hold the work of a statement, or the
// deferred work of a transaction.
func (r *State) runQueues() error {
	defer r.passDeferred() // for the actions of foreign keys
	q := &r.constraints
	q.fired = 0
	if err := r.runConstraints(); err != nil || len(r.events) == 0 {
		return err
	}
	if err := r.verifyClaims(); err != nil {
		return err
	}
	// The triggers of the outermost statement can share round trips: they reserve numbers, and leave their claims to it.
	outermost := !r.firing && !r.late
	if outermost {
		r.firing, r.claimed = true, true
		defer func() {
			r.firing = false
			r.Host.Firing(0, 0)
		}()
	}
	for q.fired < len(r.events) {
		if outermost {
			r.Host.Firing(q.fired, len(r.events)-q.fired)
		}
		if err := r.fireQueued(&r.events[q.fired]); err != nil {
			return err
		}
		q.fired++
		if err := r.runConstraints(); err != nil {
			return err
		}
	}
	r.events, r.rows = nil, nil
	return r.verifyClaims()
}

// runConstraints runs the actions and checks that come before the next trigger, or all of them if no trigger is left.
func (r *State) runConstraints() error {
	for q := &r.constraints; ; {
		turn := lastTurn
		if q.fired < len(r.events) { // actions add triggers
			turn = r.events[q.fired].turn
		}
		if len(q.actions) == 0 || q.actions[0].turn > turn {
			return q.runChecksUpTo(turn)
		}
		if err := q.runChecksUpTo(q.actions[0].turn - 1); err != nil {
			return err
		}
		if err := q.runActions(q.takeActions(turn)); err != nil {
			return err
		}
	}
}

// fireQueued fires an AFTER trigger, unless a later part of the statement has replaced it.
func (r *State) fireQueued(e *TriggerEvent) error {
	g := e.Trigger
	if g.Type&catalog.TriggerRow == 0 && e.part != e.Changed.parts {
		return nil
	}
	if key := (tableEvent{e.Table.ID, e.Event}); (g.OldTable != "" || g.NewTable != "") && r.rows[key] == e.Changed {
		delete(r.rows, key) // a transition table must not grow once a trigger has seen it, so later actions begin a new statement
	}
	_, err := r.Triggers.Fire(e)
	return err
}

// takeActions removes a batch of actions from the queue: the first, and those up to a turn that no check precedes.
func (q *constraintQueue) takeActions(turn int) (batch []fkAction) {
	if len(q.checks) > 0 {
		turn = min(turn, q.checks[0].turn)
	}
	if len(q.uniques) > 0 {
		turn = min(turn, q.uniques[0].turn)
	}
	n := 1
	for n < min(len(q.actions), q.batchSize()) && q.actions[n].turn <= turn {
		n++
	}
	batch, q.actions = q.actions[:n], q.actions[n:]
	return batch
}

// runChecksUpTo runs the checks of all constraints whose turn has come.
func (q *constraintQueue) runChecksUpTo(turn int) error {
	for len(q.uniques) > 0 && q.uniques[0].turn <= turn {
		u := q.uniques[0]
		q.uniques = q.uniques[1:]
		q.countSubject(u, -1)
		if err := q.checkReferencesUpTo(u.turn); err != nil {
			return err
		}
		if err := q.checkUnique(u); err != nil {
			return err
		}
	}
	for {
		err := q.checkReferencesUpTo(turn)
		n := q.repeatedUpTo(turn)
		if n == 0 || err != nil {
			return err
		}
		q.checks, q.repeated = slices.Insert(q.checks, 0, q.repeated[:n]...), q.repeated[n:]
	}
}

// checkReferencesUpTo checks the references whose turn has come. A later one that fails in the same batch stays in the queue. It is not
// tried early again, which would take quadratic time.
func (q *constraintQueue) checkReferencesUpTo(turn int) error {
	q.due = turn
	for len(q.checks) > 0 && q.checks[0].turn <= turn {
		n := 1
		for n < min(len(q.checks), q.batchSize()) && (q.checks[n].turn <= turn || !q.checks[n].failedEarly) {
			n++
		}
		q.early, q.seen = q.early[:0], nil
		if err := q.verify(q.checks[:n]); err != nil {
			return err
		}
		q.checks = q.checks[n-len(q.early):] // the early failures replace the end of the batch
		copy(q.checks, q.early)
	}
	return nil
}

// queueUnique queues the check of a deferrable unique or exclusion constraint, for the end of the statement or of the transaction.
func (q *constraintQueue) queueUnique(u uniqueCheck) {
	if u.turn = q.r.turnOf(uniqueTrigger); u.of().Constraint == 'p' {
		u.turn = q.r.turnOf(primaryKeyTrigger)
	}
	// The check of an exclusion constraint evaluates its expressions. So it must not leave a security-restricted operation.
	if x := u.of(); q.r.defers(x.ConstraintOID, x.Deferrable, x.Deferred) && !(x.Excludes() && q.r.Restricted) {
		q.r.Deferred.uniques = append(q.r.Deferred.uniques, u)
	} else {
		q.uniques = append(q.uniques, u)
		q.countSubject(u, 1)
	}
}

// checkUnique runs such a check. A Load keeps the first one that fails, and all later ones, for its end.
func (q *constraintQueue) checkUnique(u uniqueCheck) error {
	load, check, violation := q.r.Load, q.alone, sqlstate.UniqueViolation
	if u.of().Excludes() {
		check, violation = q.excluded, sqlstate.ExclusionViolation
	}
	if load == nil || len(load.checks.uniques) == 0 {
		if err := check(u); err == nil || load == nil || sqlstate.From(err).Code != violation {
			return err
		}
	}
	return load.postponeUnique(u)
}
