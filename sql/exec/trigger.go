package exec

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Triggers calls trigger functions.
type Triggers interface {
	// Wants evaluates the WHEN condition of a trigger. For an AFTER trigger it is called when the event happens, not when the
	// trigger fires.
	Wants(e *TriggerEvent) (bool, error)
	// Fire calls the trigger function. It returns the new content of Row or, for a deletion, of Old. If it returns nil, the row
	// must not be changed.
	Fire(e *TriggerEvent) (types.Row, error)
	// ReadsXmin reports whether a trigger may use the system column xmin, which costs a read for each old row.
	ReadsXmin(t *catalog.Table, g *catalog.Trigger) bool
}

// rolePinner is implemented by Triggers that may defer an event in a security-restricted operation.
type rolePinner interface {
	// PinRole sets e.Role. It is called when the event happens.
	PinRole(e *TriggerEvent)
}

// TriggerEvent is an event for which a trigger fires.
type TriggerEvent struct {
	Table   *catalog.Table
	Trigger *catalog.Trigger
	// Event is TriggerInsert, TriggerUpdate, TriggerDelete or TriggerTruncate of package catalog.
	Event catalog.TriggerType
	// Old and Row are the row before and after the event. Either may be nil.
	Old, Row types.Row
	// Changed is set for AFTER triggers.
	Changed *ChangedRows
	// Author is the role that has made the change. An AFTER trigger runs as this role. It is 0 for other triggers.
	Author catalog.ID
	// Role is the result of rolePinner, which replaces Author.
	Role catalog.ID
	// oldXmin and newXmin are the system column xmin of the rows. They are 0 unless Triggers.ReadsXmin has asked for them.
	oldXmin, newXmin uint32
}

// SystemColumns returns the values of catalog.SystemColumns for the old or the new row, or nil if the event has no such row. A new
// row has no table and no place before it is written.
func (e *TriggerEvent) SystemColumns(old bool) (types.Row, error) {
	row, xmin := e.Row, e.newXmin
	if old {
		row, xmin = e.Old, e.oldXmin
	}
	if row == nil {
		return nil, nil
	}
	zero := types.NewInt(0)
	tid, table := types.NewTid([]byte{0xff, 0xff, 0xff, 0xff, 0, 0}), zero
	if old || e.Trigger.Type&catalog.TriggerBefore == 0 {
		codec := codecOf(e.Table)
		key, err := codec.AppendRowKey(nil, row)
		if err != nil {
			return nil, err
		}
		tid, table = codec.hidden(plan.CtidOrd, key), codec.hidden(plan.TableOIDOrd, key)
	}
	return types.Row{tid, types.NewInt(int64(xmin)), zero, zero, zero, table}, nil
}

// noteXmin prepares the system column xmin for the row triggers of a change, if one of them reads it. It returns the value for old,
// and keeps it for afterRow. old may be nil.
func (w *writer) noteXmin(event catalog.TriggerType, old types.Row) (xmin uint32, err error) {
	if w.xminEvents.asked&event == 0 {
		w.xminEvents.asked |= event
		for i := range w.t.Triggers {
			if g := &w.t.Triggers[i]; g.Type&event != 0 && g.Type&catalog.TriggerRow != 0 && g.Firing.In(w.r.c.Replica) && w.r.c.Triggers.ReadsXmin(w.t, g) {
				w.xminEvents.read, w.stamps = w.xminEvents.read|event, true
			}
		}
	}
	if w.xminEvents.read&event == 0 || old == nil {
		return 0, nil
	}
	key, err := w.codec.AppendRowKey(nil, old)
	if err != nil {
		return 0, err
	}
	err = w.r.withWrites().GetMany(w.r.ctx, [][]byte{key}, txn.Locking{}, func(_ int, value []byte, ts hlc.Timestamp) error {
		if value == nil {
			return nil // another trigger has deleted the row
		}
		stamp, ok, err := w.codec.Stamp(value)
		switch {
		case ok:
			xmin = stamp
		case ts != 0:
			xmin = rowenc.VersionXID(ts)
		default:
			xmin = w.r.txn().XID()
		}
		return err
	})
	if w.xminEvents.old == nil {
		w.xminEvents.old = map[string]uint32{}
	}
	w.xminEvents.old[string(key)] = xmin
	const entryBytes = 32
	return xmin, cmp.Or(err, w.r.c.triggerMemory().Grow(entryBytes+int64(len(key))))
}

// xminEvents is the state of noteXmin for one statement.
type xminEvents struct {
	// asked are the kinds of changes whose triggers have been examined. read are those for which a trigger reads xmin.
	asked, read catalog.TriggerType
	// old has the values of the rows by their keys, from beforeRow until afterRow.
	old map[string]uint32
}

// takeXmin returns the value that noteXmin has kept for a row, or 0. old may be nil.
func (w *writer) takeXmin(old types.Row) (uint32, error) {
	if old == nil || len(w.xminEvents.old) == 0 {
		return 0, nil
	}
	key, err := w.codec.AppendRowKey(nil, old)
	xmin := w.xminEvents.old[string(key)]
	delete(w.xminEvents.old, string(key))
	return xmin, err
}

// ChangedRows holds the transition tables of a statement for one table and kind of change. It keeps rows only if a trigger uses
// them.
type ChangedRows struct {
	Old, New         []types.Row
	keepOld, keepNew bool
}

// tableEvent identifies a table and a kind of change.
type tableEvent struct {
	table catalog.ID
	event catalog.TriggerType
}

// fire calls a trigger if its condition is true. Otherwise it returns the row unchanged.
func (c *Context) fire(e *TriggerEvent) (next types.Row, err error) {
	if wants, err := c.wants(e); err != nil || !wants {
		next = e.Row
		if next == nil {
			next = e.Old
		}
		return next, err
	}
	return c.Triggers.Fire(e)
}

func (c *Context) wants(e *TriggerEvent) (bool, error) {
	if e.Trigger.When == nil {
		return true, nil
	}
	return c.Triggers.Wants(e)
}

// triggerMemory returns the account for the rows that triggers need. They may outlive an execution of a Load.
func (c *Context) triggerMemory() *memory.Account {
	if c.Load != nil {
		return c.Load.Mem
	}
	return c.Mem
}

// beforeRow runs the BEFORE triggers of a change. They may modify row. ok is false if the row must not be changed.
func (w *writer) beforeRow(event catalog.TriggerType, old, row types.Row) (ok bool, err error) {
	if len(w.t.Triggers) == 0 {
		return true, nil
	}
	xmin, err := w.noteXmin(event, old)
	if err != nil {
		return false, err
	}
	for g := range w.t.TriggersFor(catalog.TriggerBefore|catalog.TriggerRow|event, w.r.c.Replica) {
		if !concerns(w.t, g, event, w.set) {
			continue
		}
		if row != nil { // generated columns are computed after all triggers have run
			for _, g := range w.w.Generated {
				row[g.Ord] = types.Null
			}
		}
		next, err := w.r.c.fire(&TriggerEvent{Table: w.t, Trigger: g, Event: event, Old: old, Row: row, oldXmin: xmin})
		if err != nil || next == nil {
			return false, err
		}
		if row != nil {
			copy(row, next)
			clearVirtual(w.t, row)
		}
	}
	return true, nil
}

// firesBefore reports whether a table has a BEFORE trigger for one of the events.
func firesBefore(t *catalog.Table, events catalog.TriggerType) bool {
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Type&catalog.TriggerBefore != 0 && g.Type&events != 0 {
			return true
		}
	}
	return false
}

// concerns reports whether a trigger fires for an event. A trigger for UPDATE OF fires only if one of its columns is set, or
// is generated from such a column. As in PostgreSQL, all generated columns count if a BEFORE trigger may change the row.
func concerns(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType, set []int) bool {
	isSet := func(n catalog.AttNum) bool { return slices.Contains(set, t.MustOrdinal(n)) }
	changesRow := func(o catalog.Trigger) bool {
		return o.Type.Is(catalog.TriggerBefore | catalog.TriggerRow | catalog.TriggerUpdate)
	}
	return event != catalog.TriggerUpdate || g.Columns == nil || slices.ContainsFunc(g.Columns, func(n catalog.AttNum) bool {
		from := t.Column(n).Generated
		return isSet(n) || from != nil && (slices.ContainsFunc(from.Columns, isSet) || slices.ContainsFunc(t.Triggers, changesRow))
	})
}

// afterRow queues the AFTER triggers of a change. They fire at the end of the statement or, if they are deferred, of the
// transaction.
func (w *writer) afterRow(event catalog.TriggerType, old, row types.Row) error {
	for i := range w.w.Above {
		lv := &w.w.Above[i]
		if err := w.collect(lv.Table, event, func() (types.Row, types.Row) { return raised(lv.Ords, old), raised(lv.Ords, row) }); err != nil {
			return err
		}
	}
	if p := w.w.Whole; p != nil && !p.Partitioned() && p.ID != w.t.ID {
		err := w.collect(p, event, func() (types.Row, types.Row) {
			ords := w.t.ColumnsIn(p)
			return raised(ords, old), raised(ords, row)
		})
		if err != nil {
			return err
		}
	}
	if len(w.t.Triggers) == 0 {
		return nil
	}
	c := w.r.c
	xmin, err := w.takeXmin(old)
	if err != nil {
		return err
	}
	all, _ := w.r.writes.changed(w.t, event)
	var was, is types.Row
	keep := func() error {
		if was != nil || is != nil {
			return nil
		}
		if old != nil {
			was = cloneRow(old)
		}
		if row != nil {
			is = cloneRow(row)
		}
		return c.triggerMemory().Grow(rowSize(old) + rowSize(row))
	}
	if all.keepOld || all.keepNew {
		if err := keep(); err != nil {
			return err
		}
		if all.keepOld {
			all.Old = append(all.Old, was)
		}
		if all.keepNew {
			all.New = append(all.New, is)
		}
	}
	for g := range w.t.TriggersFor(catalog.TriggerRow|event, w.r.c.Replica) {
		if !concerns(w.t, g, event, w.set) {
			continue
		}
		e := TriggerEvent{Table: w.t, Trigger: g, Event: event, Old: old, Row: row, Changed: all, Author: cmp.Or(w.r.owner, c.Role),
			oldXmin: xmin, newXmin: w.r.txn().XID()}
		if wants, err := c.wants(&e); err != nil {
			return err
		} else if !wants {
			continue
		}
		if err := keep(); err != nil {
			return err
		}
		e.Old, e.Row = was, is
		if k := g.Constraint; k != nil && w.r.defers(k.OID, k.Deferrable, k.Deferred) {
			if err := c.deferTrigger(e); err != nil {
				return err
			}
		} else {
			w.r.writes.events = append(w.r.writes.events, e)
		}
	}
	return nil
}

// deferTrigger leaves an event to the end of the transaction.
func (c *Context) deferTrigger(e TriggerEvent) error {
	if p, ok := c.Triggers.(rolePinner); ok {
		p.PinRole(&e)
	} else if c.Restricted {
		return errDeferredInRestricted()
	}
	c.Deferred.triggers = append(c.Deferred.triggers, e)
	return nil
}

func errDeferredInRestricted() error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot fire deferred trigger within security-restricted operation")
}

// begun returns the ChangedRows that already exist for a table and kind of change, or nil if there are none. For example, there
// are none for a partitioned table if the statement writes to a partition by name.
func (s *writeSet) begun(t *catalog.Table, event catalog.TriggerType) *ChangedRows {
	if l := s.r.c.Load; l != nil {
		return l.rows[tableEvent{t.ID, event}]
	}
	return s.rows[tableEvent{t.ID, event}]
}

// changed returns the ChangedRows for a table and kind of change, and creates it if necessary. begun reports whether it existed
// before.
func (s *writeSet) changed(t *catalog.Table, event catalog.TriggerType) (rows *ChangedRows, begun bool) {
	all := &s.rows
	if l := s.r.c.Load; l != nil {
		all = &l.rows
	}
	key := tableEvent{t.ID, event}
	rows = (*all)[key]
	if rows != nil {
		return rows, true
	}
	rows = &ChangedRows{}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Type&event != 0 && g.Firing.In(s.r.c.Replica) {
			rows.keepOld, rows.keepNew = rows.keepOld || g.OldTable != "", rows.keepNew || g.NewTable != ""
		}
	}
	if *all == nil {
		*all = make(map[tableEvent]*ChangedRows)
	}
	(*all)[key] = rows
	return rows, false
}

// aroundStatement runs the BEFORE STATEMENT triggers and queues the AFTER STATEMENT triggers. The latter run in the reverse order
// of events. set lists the assignments of UPDATE, if that is one of the events. If several parts of a statement make the same
// kind of change to a table, the triggers fire only once.
//
// It fails if the publications of the table forbid one of the events, even if no row is affected.
func (w *writer) aroundStatement(set []plan.Computed, events ...catalog.TriggerType) error {
	for _, event := range events {
		if err := w.w.Faults.Err(w.t, event); err != nil {
			return err
		}
	}
	if len(w.t.Triggers) == 0 {
		return nil
	}
	w.noteSetColumns(set)
	if w.r.plan.NoStatementTriggers {
		return nil
	}
	var ended []TriggerEvent
	for _, event := range events {
		rows, begun := w.r.writes.changed(w.t, event)
		if begun {
			continue
		}
		var after []TriggerEvent
		for g := range w.t.TriggersFor(catalog.TriggerBefore|event, w.r.c.Replica) {
			if concerns(w.t, g, event, w.set) {
				if _, err := w.r.c.fire(&TriggerEvent{Table: w.t, Trigger: g, Event: event}); err != nil {
					return err
				}
			}
		}
		for g := range w.t.TriggersFor(event, w.r.c.Replica) {
			if !concerns(w.t, g, event, w.set) {
				continue
			}
			e := TriggerEvent{Table: w.t, Trigger: g, Event: event, Changed: rows, Author: cmp.Or(w.r.owner, w.r.c.Role)}
			if wants, err := w.r.c.wants(&e); err != nil {
				return err
			} else if wants {
				after = append(after, e)
			}
		}
		ended = append(after, ended...)
	}
	w.r.writes.ended = append(w.r.writes.ended, ended...)
	return nil
}

// noteSetColumns records which columns an UPDATE sets.
func (w *writer) noteSetColumns(set []plan.Computed) {
	w.set = w.set[:0]
	for _, s := range set {
		w.set = append(w.set, s.Ord)
	}
}

// fireAfter runs the AFTER triggers of the statement, first those for rows, then those for the statement.
func (s *writeSet) fireAfter() error {
	events, ended := s.events, s.ended
	s.events, s.ended, s.rows = nil, nil, nil
	if l := s.r.c.Load; l != nil {
		l.events, l.ended = append(l.events, events...), append(l.ended, ended...)
		return nil
	}
	if events = append(events, ended...); len(events) == 0 {
		return nil
	}
	if err := s.verifyClaims(); err != nil {
		return err
	}
	c := s.r.c
	if c.firing {
		return fire(c, events)
	}
	// The triggers of the outermost statement can share round trips: they reserve numbers, and leave their claims to it.
	c.firing, s.claimed = true, true
	defer func() {
		c.firing = false
		c.Host.Firing(0, 0)
	}()
	for i := range events {
		c.Host.Firing(i, len(events)-i)
		if _, err := c.Triggers.Fire(&events[i]); err != nil {
			return s.firstError(err)
		}
	}
	return s.verifyClaims()
}

// fire calls the triggers of the given events.
func fire(c *Context, events []TriggerEvent) error {
	for i := range events {
		if _, err := c.Triggers.Fire(&events[i]); err != nil {
			return err
		}
	}
	return nil
}

// unchanged returns an error if functions or triggers called by the statement have changed a row since it was read. Writing the
// row would undo their change, and leave wrong entries in the indexes. read[i] is -1 if old does not contain column i. If read is
// nil, old contains all columns.
func (w *writer) unchanged(read []int, old types.Row, key []byte) error {
	if !w.r.writes.othersWrote() {
		return nil
	}
	value, ok, err := w.r.withWrites().Get(w.r.ctx, key, lockFor(false))
	if err != nil {
		return err
	}
	now := make(types.Row, len(old))
	if ok {
		if err := w.codec.DecodeRow(now, key, value); err != nil {
			return err
		}
	}
	if ok && !changed(read, old, now) {
		return nil
	}
	change := "updated"
	if w.r.plan.Kind == plan.KindMerge && len(w.t.Triggers) == 0 {
		change = "updated or deleted"
	}
	return errAlreadyModified(change)
}

// errAlreadyModified is the error for a row that a trigger or a function has changed before its statement could. change is "updated"
// or "deleted".
func errAlreadyModified(change string) error {
	return sqlstate.New(sqlstate.TriggeredDataChange, "tuple to be %s was already modified by an operation triggered by the current command", change).
		WithHint("Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
}

// checkKeys checks the unique keys of an updated row if a trigger may have changed them.
func (w *writer) checkKeys(old, row types.Row, key []byte) error {
	if len(w.t.Triggers) == 0 {
		return nil
	}
	if err := w.lockKeys(old, row, key); err != nil {
		return err
	}
	return w.checkNewKeys(row, old)
}

// lockKeys locks a row FOR UPDATE if a trigger may have changed its keys, or if the row leaves the table (row is nil). Without a
// trigger, the statement already holds this lock. With a weaker lock, other transactions could still add references to the old
// keys.
func (w *writer) lockKeys(old, row types.Row, key []byte) error {
	if len(w.t.Triggers) == 0 || row != nil && !changesKeys(w.t, old, row) {
		return nil
	}
	_, _, err := w.r.withWrites().Get(w.r.ctx, key, txn.ForUpdate)
	return err
}

// changesKeys reports whether two versions of a row differ in a column of a unique index. A foreign key may then refer to the old
// version.
func changesKeys(t *catalog.Table, old, row types.Row) bool {
	for ord := range t.Columns {
		if !types.Identical(old[ord], row[ord]) && t.InKey(t.Columns[ord].Num) {
			return true
		}
	}
	return false
}
