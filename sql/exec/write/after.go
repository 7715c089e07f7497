package write

import (
	"math"

	"github.com/spanlite/spanlite/sql/catalog"
)

// As in PostgreSQL, the work after the changes of a statement follows the order of the rows. The foreign keys and deferrable constraints
// of a row come before its AFTER triggers. Changes by the actions of foreign keys add their work at the end.
//
// State.events has the triggers. Each entry of the constraintQueue has a turn, which is the position of the trigger that follows it.
// Entries with the same turn share round trips. A reference is also checked before its turn, because its lock keeps a success valid.

// lastTurn comes after all triggers.
const lastTurn = math.MaxInt

// turn returns the turn of a check or an action that is queued now.
func (r *State) turn() int {
	if r.Load != nil {
		return len(r.Load.events) + len(r.events)
	}
	return len(r.events)
}

// Finish runs the checks, the actions of foreign keys and the AFTER triggers of the statement.
func (r *State) Finish() (err error) {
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

// runQueues alternates between the constraints and the triggers until both queues are empty.
func (r *State) runQueues() error {
	if err := r.runConstraints(0); err != nil || len(r.events) == 0 {
		return err
	}
	if err := r.verifyClaims(); err != nil {
		return err
	}
	// The triggers of the outermost statement can share round trips: they reserve numbers, and leave their claims to it.
	outermost := !r.firing
	if outermost {
		r.firing, r.claimed = true, true
		defer func() {
			r.firing = false
			r.Host.Firing(0, 0)
		}()
	}
	for i := 0; i < len(r.events); i++ {
		if outermost {
			r.Host.Firing(i, len(r.events)-i)
		}
		if err := r.fireQueued(&r.events[i]); err != nil {
			return err
		}
		if err := r.runConstraints(i + 1); err != nil {
			return err
		}
	}
	r.events, r.rows = nil, nil
	return r.verifyClaims()
}

// runConstraints runs the actions and checks that come before the trigger at a position, or all of them if there is no such trigger.
func (r *State) runConstraints(turn int) error {
	if err := r.constraints.runActionsUpTo(turn); err != nil {
		return err
	}
	if turn == len(r.events) {
		turn = lastTurn
	}
	return r.constraints.runChecksUpTo(turn)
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

// runActionsUpTo runs the actions whose turn has come, including those that they queue.
func (q *constraintQueue) runActionsUpTo(turn int) error {
	for {
		n := 0
		for n < min(len(q.actions), q.batchSize()) && q.actions[n].turn <= turn {
			n++
		}
		if n == 0 {
			return nil
		}
		batch := q.actions[:n]
		q.actions = q.actions[n:]
		if err := q.runActions(batch); err != nil {
			return err
		}
	}
}

// runChecksUpTo runs the checks whose turn has come. A later reference that fails in the same batch stays in the queue.
func (q *constraintQueue) runChecksUpTo(turn int) error {
	for q.turn = turn; len(q.checks) > 0 && q.checks[0].turn <= turn; {
		n := min(len(q.checks), q.batchSize())
		q.early, q.seen = q.early[:0], nil
		if err := q.verify(q.checks[:n]); err != nil {
			return err
		}
		q.checks = q.checks[n-len(q.early):]
		copy(q.checks, q.early)
	}
	for ; len(q.uniques) > 0 && q.uniques[0].turn <= turn; q.uniques = q.uniques[1:] {
		if err := q.checkUnique(q.uniques[0]); err != nil {
			return err
		}
	}
	return nil
}

// checkUnique checks a deferrable unique or exclusion constraint, or leaves it to the end of the transaction.
func (q *constraintQueue) checkUnique(u uniqueCheck) error {
	switch x := u.of(); {
	// The check of an exclusion constraint evaluates its expressions. So it must not leave a security-restricted operation.
	case q.r.defers(x.ConstraintOID, x.Deferrable, x.Deferred) && !(x.Excludes() && q.r.Restricted):
		q.r.Deferred.uniques = append(q.r.Deferred.uniques, u)
		return nil
	case x.Excludes():
		return q.excluded(u)
	}
	return q.alone(u)
}
