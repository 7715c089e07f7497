package write

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A statement in a transaction block may run on another node (package remote), but its deferred checks and triggers run at COMMIT, in the
// client's session. That session keeps its earlier events. The other node gets a Loan, and returns a Loan and the new events.

// Loan has the state of a Session on which the new deferred events of a statement depend.
type Loan struct {
	turn     int
	voidable []catalog.ID
	nulls    []tableConstraint
}

// Code encodes or decodes l.
func (l *Loan) Code(c *kv.Coder) {
	kv.CodeInts(c, &l.turn)
	for i := range kv.CodeList(c, &l.voidable) {
		kv.CodeInts(c, &l.voidable[i])
	}
	for i := range kv.CodeList(c, &l.nulls) {
		kv.CodeInts(c, &l.nulls[i].table, &l.nulls[i].constraint)
	}
}

// MayLend reports whether a Loan has all that a statement needs of d.
func (d *Deferred) MayLend() bool {
	return len(d.uniques) == 0 && d.all == asDeclared && len(d.named) == 0
}

// Lend describes s for another node. The result is valid until s changes.
func (s *Session) Lend() Loan { return Loan{s.turn, s.Deferred.voidable, s.Deferred.nulls} }

// Resume continues from a Loan. added is a result of Rebuild, or zero.
func (s *Session) Resume(l Loan, added Deferred) {
	d := s.Deferred
	s.turn, d.voidable, d.nulls = l.turn, slices.Clone(l.voidable), slices.Clone(l.nulls)
	d.checks, d.actions, d.triggers = append(d.checks, added.checks...), append(d.actions, added.actions...), append(d.triggers, added.triggers...)
}

// Event is a deferred check or trigger, without references to the plan that has caused it.
type Event struct {
	EventCause
	Table *catalog.Table
	// Old and New are rows of Table, or nil. They may lack the columns that the event does not need.
	Old, New types.Row
}

// EventCause is the part of an Event that does not depend on the catalog.
type EventCause struct {
	kind eventKind
	// of is the OID of the foreign key or of the trigger. child is the referencing table of an action.
	of, child catalog.ID
	turn      int
	seq       uint32
	// These fields are as in fkCheck.
	rowKey    []byte
	onlyLocks bool
	// These fields are as in TriggerEvent.
	event            catalog.TriggerType
	author           catalog.ID
	oldXmin, newXmin uint32
}

type eventKind uint8

const (
	checkEvent eventKind = iota
	actionEvent
	triggerEvent
)

// Code encodes or decodes e.
func (e *EventCause) Code(c *kv.Coder) {
	kv.CodeInts(c, (*uint8)(&e.kind), (*uint8)(&e.event))
	kv.CodeInts(c, &e.of, &e.child, &e.author)
	kv.CodeInts(c, &e.turn)
	kv.CodeInts(c, &e.seq, &e.oldXmin, &e.newXmin)
	c.Bytes(&e.rowKey)
	c.Bools(&e.onlyLocks)
}

// Events returns the pending checks and triggers. ok is false if Rebuild could not restore one of them.
func (d *Deferred) Events() (events []Event, ok bool) {
	for _, c := range d.checks {
		row := make(types.Row, len(c.table.Columns))
		for i, n := range c.fk.Columns {
			row[c.table.MustOrdinal(n)] = c.values[i]
		}
		cause := EventCause{kind: checkEvent, of: c.fk.OID, turn: c.turn, seq: c.seq, rowKey: c.rowKeys[0], onlyLocks: c.onlyLocks}
		events = append(events, Event{cause, c.table, nil, row})
	}
	for _, a := range d.actions {
		t := a.w.Table
		if t.Partitioned() || t.Parent != 0 { // the plan of the statement has decided which partitions the check reads
			return nil, false
		}
		events = append(events, Event{EventCause{kind: actionEvent, of: a.in.Constraint, child: a.in.Table, turn: a.turn}, t, a.old, a.updated})
	}
	for _, e := range d.triggers {
		cause := EventCause{kind: triggerEvent, of: e.Trigger.OID, turn: e.turn, seq: e.seq, event: e.Event, author: e.Author, oldXmin: e.oldXmin, newXmin: e.newXmin}
		events = append(events, Event{cause, e.Table, e.Old, e.Row})
	}
	return events, len(d.uniques) == 0
}

// Rebuild turns the result of Events into an argument of Resume. ok is false if the catalog has changed.
func (s *Session) Rebuild(events []Event, snapshot *catalog.Snapshot) (d Deferred, ok bool) {
	for _, e := range events {
		switch e.kind {
		case checkEvent:
			ok = d.addCheck(&e, snapshot)
		case actionEvent:
			ok = s.addAction(&d, &e)
		default:
			ok = d.addTrigger(&e)
		}
		if !ok {
			return d, false
		}
	}
	return d, true
}

func (d *Deferred) addCheck(e *Event, snapshot *catalog.Snapshot) bool {
	fk := e.Table.ForeignKeyByOID(e.of)
	if fk == nil {
		return false
	}
	c := fkCheck{turn: e.turn, table: e.Table, fk: fk, rowKeys: [][]byte{slices.Clone(e.rowKey)}, late: true, onlyLocks: e.onlyLocks, seq: e.seq}
	if n := len(d.checks); n > 0 && d.checks[n-1].fk == fk {
		c.related = d.checks[n-1].related
	} else if ref, ok := snapshot.ByID(fk.RefTable).(*catalog.Table); ok {
		c.related = map[catalog.ID]*plan.TableWrite{ref.ID: {Table: ref}} // a check only reads
	} else {
		return false
	}
	for _, n := range fk.Columns {
		c.values = append(c.values, e.New[e.Table.MustOrdinal(n)])
	}
	d.checks = append(d.checks, c)
	return true
}

func (s *Session) addAction(d *Deferred, e *Event) bool {
	a := fkAction{turn: e.turn, in: catalog.InboundKey{Table: e.child, Constraint: e.of}, old: e.Old, updated: e.New}
	if i := slices.IndexFunc(d.actions, func(a fkAction) bool { return a.w.Table == e.Table }); i >= 0 {
		a.w = d.actions[i].w
	} else if w, err := s.Host.PlanActions(e.Table); err == nil && w.Table == e.Table {
		a.w = w
	} else {
		return false
	}
	d.actions = append(d.actions, a)
	return a.foreignKey() != nil
}

func (d *Deferred) addTrigger(e *Event) bool {
	i := slices.IndexFunc(e.Table.Triggers, func(g catalog.Trigger) bool { return g.OID == e.of })
	if i >= 0 {
		d.triggers = append(d.triggers, TriggerEvent{Table: e.Table, Trigger: &e.Table.Triggers[i], Event: e.event, Old: e.Old, Row: e.New,
			Author: e.author, turn: e.turn, seq: e.seq, oldXmin: e.oldXmin, newXmin: e.newXmin})
	}
	return i >= 0
}
