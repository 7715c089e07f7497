package exec

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// mergeOp applies the actions of MERGE to the rows of its input, one after the other. It locks each target row before changing
// it. If the row has changed since it was read, the conditions are evaluated again. If the row no longer satisfies the join
// condition, both the target row and the source row count as not matched.
type mergeOp struct {
	changeOp
	n     *plan.PMerge
	stats *MergeStats
	// changed holds the keys of the rows that the command has updated or deleted.
	changed map[string]bool
	// parts holds the partitions of a partitioned table by ID. It is nil for other tables.
	parts map[catalog.ID]mergeInto
	// inserts holds new rows until their keys have been checked together. into[i] is the table of inserts[i].
	inserts []types.Row
	into    []mergeInto
	// insertBytes is the size of inserts.
	insertBytes int64
	// snapshot is a timestamp at which the input is valid.
	snapshot hlc.Timestamp
}

// mergeInto is a table whose rows are changed, with its plan and writer.
type mergeInto struct {
	w *writer
	n *plan.PMerge
}

// MergeStats counts the rows that MERGE has changed or skipped.
type MergeStats struct{ Inserted, Updated, Deleted, Skipped int64 }

func newMerge(r *run, in operator, n *plan.PMerge) *mergeOp {
	o := &mergeOp{n: n, changeOp: changeOp{r: r, in: in, ret: newReturning(r, n.Returning, n.Types())}, stats: &MergeStats{}, changed: make(map[string]bool)}
	if n.Instead {
		o.w = &writer{r: r, w: &n.TableWrite, t: n.Table}
	} else {
		o.w = r.writer(&n.TableWrite)
	}
	r.writes.hide = r.writes.hide || r.mayReread()
	if s := r.stat(n); s != nil {
		s.Merge = o.stats
	}
	if n.Parts != nil || n.Table.Partitioned() {
		o.parts = make(map[catalog.ID]mergeInto, len(n.Parts))
		for _, p := range n.Parts {
			w := r.writer(&p.TableWrite)
			w.noteSetColumns(p.Sets())
			o.parts[p.Table.ID] = mergeInto{w, p}
		}
	}
	return o
}

func (o *mergeOp) execute() error {
	var events []catalog.TriggerType
	for _, e := range []catalog.TriggerType{catalog.TriggerInsert, catalog.TriggerUpdate, catalog.TriggerDelete} {
		if o.n.Does(e) {
			events = append(events, e)
		}
	}
	if err := o.w.aroundStatement(o.n.Sets(), events...); err != nil {
		return err
	}
	// Read the whole input before the actions can alter the tables below it.
	store := newPagedStore(o.r, o.n.Input.Phys().Types())
	defer store.reset()
	if err := store.addAll(o.in); err != nil {
		return err
	}
	if o.n.Instead {
		return o.mergeInstead(store)
	}
	o.snapshot = o.r.txn().ReadTimestamp()
	t := &targetRows{r: o.r, store: store, codec: o.w.codec, old: o.n.Old, rowKey: o.n.RowKey, xmin: o.n.Xmin, target: make(types.Row, len(o.n.Old))}
	t.tables = targetTables(o.parts, func(p mergeInto) (*writer, []int) { return p.w, p.n.Old })
	size := lockChunk
	if len(o.w.t.Triggers) > 0 || slices.ContainsFunc(o.n.Parts, func(p *plan.PMerge) bool { return len(p.Table.Triggers) > 0 }) {
		size = 1 // triggers of a row must see the changes of the rows before it
	}
	for from := 0; from < store.len(); from += size {
		if err := o.chunk(t, from, min(from+size, store.len())); err != nil {
			return err
		}
		if err := o.r.canceled(); err != nil {
			return err
		}
	}
	return nil
}

// mergeRow is an input row with the action to apply.
type mergeRow struct {
	action *plan.PMergeAction
	// then is the action for the source row, if a concurrent change has separated it from the target row.
	then *plan.PMergeAction
	at   int // number of the row in the input
	// key is the key of the locked target row. value is its content at the time of the lock, or nil if the row has been deleted.
	key, value []byte
	version    hlc.Timestamp
	// same means that no other transaction has changed the row since it was read, so the action stays the same. value is then nil.
	same bool
	// unread means that the row has changed, but there was no room for its value. value is then nil.
	unread bool
}

// chunk locks the target rows of the input rows from..to-1 and applies the actions.
func (o *mergeOp) chunk(t *targetRows, from, to int) error {
	rows := make([]mergeRow, to-from)
	var locked [2][]*mergeRow // the rows that keep their keys, and those that may lose them
	for i := range rows {
		key, matched := t.row(from + i)
		a, err := o.choose(o.match(t.input), t.input)
		if err != nil {
			return err
		}
		rows[i].action, rows[i].at = a, from+i
		if !matched || a == nil || a.Event == 0 {
			continue
		}
		if o.changed[string(key)] {
			return errMergedTwice()
		}
		rows[i].key = bytes.Clone(key)
		strong := 0
		if changesKey(a) {
			strong = 1
		}
		locked[strong] = append(locked[strong], &rows[i])
	}
	for strong, list := range locked {
		if err := o.lock(t, list, lockFor(strong == 1)); err != nil {
			return err
		}
	}
	var fresh types.Row
	for i := range rows {
		t.row(from + i)
		fresh = sizedRow(fresh, len(t.old))
		m := &rows[i]
		if m.key != nil {
			if o.changed[string(m.key)] || o.r.writes.hasRow(m.key) {
				return errMergedTwice()
			}
			if err := o.lookAgain(t, m, fresh); err != nil {
				return err
			}
		}
		if err := o.do(m.action, m.key, t); err != nil {
			return err
		}
		if m.then != nil {
			if err := o.do(m.then, nil, t); err != nil {
				return err
			}
		}
	}
	return o.flush()
}

// lock locks the target rows, and compares them with the versions that were read. It keeps the values of those that differ, as long as
// they fit into a page.
//
// A version that the transaction itself has written is not a concurrent change. If it differs, a function or trigger of this statement
// has written it, and writer.unchanged refuses the action.
func (o *mergeOp) lock(t *targetRows, rows []*mergeRow, lock txn.Locking) error {
	if len(rows) == 0 {
		return nil
	}
	ks := make([][]byte, len(rows))
	for i, m := range rows {
		ks[i] = m.key
	}
	var fresh types.Row
	room := o.r.keyPageBytes()
	var changed changedKeys
	err := o.r.txn().GetMany(o.r.ctx, ks, lock, func(i int, value []byte, ts hlc.Timestamp) error {
		m := rows[i]
		if ts > o.snapshot {
			changed.add(m.key)
		}
		m.same = ts == 0 // the transaction's own version
		if m.same || value == nil {
			return nil
		}
		t.row(m.at)
		fresh = sizedRow(fresh, len(t.old))
		newer, err := t.refresh(m.key, value, ts, fresh)
		m.same = !newer
		if m.same || err != nil {
			return err
		}
		m.unread = room <= 0
		if !m.unread {
			m.value, m.version, room = longbytes.Append([]byte{}, value), ts, room-len(value)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return changed.check(o.r, o.snapshot)
}

func errMergedTwice() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "MERGE command cannot affect row a second time").
		WithHint("Ensure that not more than one source row matches any one target row.")
}

// changesKey reports whether an action may remove a key that foreign keys reference.
func changesKey(a *plan.PMergeAction) bool {
	return a.KeyChanged || a.Event == catalog.TriggerDelete
}

// match returns the kind of an input row.
func (o *mergeOp) match(in types.Row) plan.Match {
	switch {
	case in[o.n.RowKey].IsNull():
		return plan.SourceOnly
	case o.n.HasSource >= 0 && in[o.n.HasSource].IsNull():
		return plan.TargetOnly
	}
	return plan.Matched
}

// choose returns the first matching action for an input row, or nil if there is none.
func (o *mergeOp) choose(match plan.Match, in types.Row) (*plan.PMergeAction, error) {
	for i := range o.n.Actions {
		a := &o.n.Actions[i]
		if a.Match != match {
			continue
		}
		if a.Cond == nil {
			return a, nil
		}
		if d, err := a.Cond.Eval(o.r.ec, in); err != nil {
			return nil, err
		} else if d.Bool() {
			return a, nil
		}
	}
	return nil, nil
}

// lookAgain chooses the action again if the row changed between the read and the lock.
func (o *mergeOp) lookAgain(t *targetRows, m *mergeRow, fresh types.Row) error {
	if m.unread {
		if err := o.lock(t, []*mergeRow{m}, lockFor(changesKey(m.action))); err != nil {
			return err
		}
		t.row(m.at) // lock has replaced the version that was read
	}
	if m.same {
		return nil
	}
	value := m.value
	m.value = nil // free the memory
	visible := value != nil
	if visible {
		newer, err := t.refresh(m.key, value, m.version, fresh)
		if err != nil || !newer {
			return err
		}
		if visible, err = allTrue(o.r.ec, o.n.Visible, t.input); err != nil {
			return err
		}
	}
	had := changesKey(m.action)
	if err := o.chooseAgain(m, visible, t.input); err != nil || m.action == nil || had || !changesKey(m.action) {
		return err
	}
	return o.r.txn().GetMany(o.r.ctx, [][]byte{m.key}, lockFor(true), func(int, []byte, hlc.Timestamp) error { return nil })
}

// chooseAgain sets the actions for a target row that has changed. visible is false if the row is deleted, or hidden by a policy or a
// view. As in PostgreSQL, the row does not find a new partner in the source.
func (o *mergeOp) chooseAgain(m *mergeRow, visible bool, in types.Row) (err error) {
	hasSource := m.action.Match == plan.Matched
	joined := visible && hasSource
	if joined {
		if joined, err = allTrue(o.r.ec, o.n.On, in); err != nil {
			return err
		}
	}
	if joined {
		m.action, err = o.choose(plan.Matched, in)
		return err
	}
	m.action = nil
	if visible {
		m.action, err = o.choose(plan.TargetOnly, in)
	}
	if hasSource && err == nil {
		m.then, err = o.choose(plan.SourceOnly, in)
	}
	if m.action == nil {
		m.action, m.then = m.then, nil
	}
	return err
}

// do applies an action to the current row. key is the key of the target row.
func (o *mergeOp) do(a *plan.PMergeAction, key []byte, t *targetRows) error {
	if a == nil || a.Event == 0 {
		o.stats.Skipped++
		return nil
	}
	of := mergeInto{o.w, o.n}
	if a.Event != catalog.TriggerInsert {
		of = o.part(tableOf(key))
	}
	next := make(types.Row, len(of.w.t.Columns))
	if a.Event == catalog.TriggerUpdate {
		copy(next, t.target)
	}
	if err := assign(o.r.ec, next, of.n.Actions[a.At].Set, t.input); err != nil {
		return err
	}
	if a.Event == catalog.TriggerInsert {
		return o.insert(cloneRow(next), t.input)
	}
	if changesKey(a) { // write the collected rows first: they may reference the old key, or contain the new one
		if err := o.flush(); err != nil {
			return err
		}
	}
	using := of.n.DeleteUsing
	if a.Event == catalog.TriggerUpdate {
		using = of.n.UpdateUsing
	}
	if err := of.w.checkPolicies(using, t.target, "target row", " (USING expression)"); err != nil {
		return err
	}
	var now rowVersion
	var done bool
	var err error
	if a.Event == catalog.TriggerUpdate {
		now, err = o.update(of, t.target, next, key)
		done = now.row != nil
	} else {
		done, err = of.w.discard(of.n.Old, t.target, key)
	}
	if !done || err != nil {
		o.stats.Skipped++
		return err
	}
	o.changed[string(key)] = true
	return o.report(a.Event, t.input, oldVersion(of.w, &of.n.TableWrite, t.target, t.input), now)
}

// part returns the target or one of its partitions.
func (o *mergeOp) part(id catalog.ID) mergeInto {
	if o.parts == nil {
		return mergeInto{o.w, o.n}
	}
	return o.parts[id]
}

// update replaces a row. The result has no row if a trigger prevents this.
func (o *mergeOp) update(of mergeInto, old, row types.Row, key []byte) (rowVersion, error) {
	if o.parts == nil {
		if ok, err := of.w.replace(old, row, key, of.n.UpdateChecks, of.n.ViewChecks); !ok || err != nil {
			return rowVersion{}, err
		}
		return rowVersion{w: of.w, n: &of.n.TableWrite, row: row}, nil
	}
	to, row, err := of.w.replaceOrMove(func() (*writer, error) { return o.w, nil }, old, row, key, func(in *writer) (_, _ []plan.Check) {
		n := o.parts[in.t.ID].n
		return n.UpdateChecks, n.ViewChecks
	})
	if row == nil || err != nil {
		return rowVersion{}, err
	}
	return rowVersion{w: to, n: &o.parts[to.t.ID].n.TableWrite, row: row}, nil
}

// report counts a change for the command tag and for EXPLAIN, and evaluates RETURNING. Without a row, the change was skipped.
func (o *mergeOp) report(event catalog.TriggerType, in types.Row, old, now rowVersion) error {
	count, name := &o.stats.Inserted, "INSERT"
	switch {
	case old.row == nil && now.row == nil:
		o.stats.Skipped++
		return nil
	case event == catalog.TriggerUpdate:
		count, name = &o.stats.Updated, "UPDATE"
	case event == catalog.TriggerDelete:
		count, name = &o.stats.Deleted, "DELETE"
	}
	*count++
	o.affected++
	return o.ret.addChange(in, old, now, types.NewString(name))
}

// insert adds a row to those that flush writes. in is the input row.
func (o *mergeOp) insert(row, in types.Row) error {
	to := mergeInto{o.w, o.n}
	if o.w.t.Partitioned() {
		id, err := o.w.route(row)
		if err != nil {
			return err
		}
		to = o.parts[id]
		if err := to.w.usePartition(); err != nil {
			return err
		}
		if row, err = to.w.lowered(to.w.levelOf(o.w.t), row); err != nil {
			return err
		}
	} else if err := o.w.assignRowID(row); err != nil {
		return err
	}
	ok, err := to.w.beforeRow(catalog.TriggerInsert, nil, row)
	if err != nil || !ok {
		o.stats.Skipped++
		return err
	}
	if err := to.w.complete(row, to.n.RowChecks); err != nil {
		return err
	}
	o.inserts, o.into = append(o.inserts, row), append(o.into, to)
	o.insertBytes += rowSize(row)
	if o.insertBytes >= batchBytes || o.ret != nil && o.r.plan.CallsMayWrite { // the functions of RETURNING see the written row
		if err := o.flush(); err != nil {
			return err
		}
	}
	return o.report(catalog.TriggerInsert, in, rowVersion{}, rowVersion{w: to.w, n: &to.n.TableWrite, row: row})
}

// flush checks and writes the collected new rows.
func (o *mergeOp) flush() error {
	rows, into := o.inserts, o.into
	o.inserts, o.into, o.insertBytes = o.inserts[:0], o.into[:0], 0
	defer clear(rows) // free the memory
	var ks []uniqueKey
	var err error
	for i, row := range rows {
		if ks, err = into[i].w.uniqueKeys(ks, i, row, nil); err != nil {
			return err
		}
	}
	if err := o.w.checkAbsent(ks, func(i int) types.Row { return rows[i] }); err != nil {
		return err
	}
	for i, row := range rows {
		if err := into[i].w.checkViews(into[i].n.ViewChecks, row); err != nil {
			return err
		}
		if err := into[i].w.insert(row); err != nil {
			return err
		}
	}
	return nil
}
