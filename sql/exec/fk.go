package exec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// As in PostgreSQL, foreign keys are processed when the statement has made all of its changes. First the actions of changed
// referenced rows run, which may change more rows. Then new references are checked.
//
// The other table of a foreign key is locked only when a check or an action needs its rows. It may have changed since the statement was
// planned. A check then reads the current version (Host.UseForCheck), and an action gets a new plan (writerFor). The foreign key itself
// cannot have been dropped by another transaction, because that locks both tables.

// fkQueue holds the checks and actions that run at the end of a statement.
type fkQueue struct {
	r       *run
	checks  []fkCheck
	actions []fkAction
	uniques []uniqueCheck
	// seen has the position in checks for the values of each check, unless there are only a few.
	seen map[string]int
	// keyMem is the last key of a probe. Its spare capacity is the rest of a block of keyBlockBytes.
	keyMem        []byte
	keyBlockBytes int
	batch         actionBatch
	// replanned has the results of Host.PlanActions by referenced table.
	replanned map[catalog.ID]*plan.TableWrite
}

// fkCheck is a row whose values must exist in the referenced table.
type fkCheck struct {
	related map[catalog.ID]*plan.TableWrite
	table   *catalog.Table
	fk      *catalog.ForeignKey
	values  []types.Datum
	// rowKeys are the keys of the rows that have got the values. The check is void if none of them has the values any more, because
	// each later change queues its own check. rowKeys is nil if the rows cannot change before the check.
	rowKeys [][]byte
	// late means that the row has probably changed, so this is tested first. Other checks test it only before they fail.
	late bool
	// moved means that only the primary key of the row has changed. PostgreSQL has no such check, so it does not wait for table locks.
	moved bool
}

// fkAction is a referenced row whose key was changed or deleted. old is the row before the change. updated is the row after the
// change, or nil if the row was deleted. Both have only the referenced columns.
type fkAction struct {
	w            *plan.TableWrite
	in           catalog.InboundKey
	old, updated types.Row
}

// event returns the kind of change that an action makes to the referencing rows.
func (a *fkAction) event(action catalog.FKAction) catalog.TriggerType {
	if action == catalog.FKCascade && a.updated == nil {
		return catalog.TriggerDelete
	}
	return catalog.TriggerUpdate
}

// queueAction queues the action of a foreign key for a row of w's table. updated is nil if the row was deleted.
func (q *fkQueue) queueAction(w *plan.TableWrite, in catalog.InboundKey, old, updated types.Row) {
	a := fkAction{w: w, in: in}
	var columns []catalog.AttNum
	if fk := a.foreignKey(); fk != nil && fk.NotEnforced {
		return
	} else if fk != nil {
		columns = fk.RefColumns
	}
	referenced := func(row types.Row) types.Row {
		if row == nil {
			return nil
		}
		key := make(types.Row, len(row))
		for _, n := range columns {
			ord := w.Table.MustOrdinal(n)
			key[ord] = row[ord].Clone()
		}
		return key
	}
	a.old, a.updated = referenced(old), referenced(updated)
	q.actions = append(q.actions, a)
}

func (q *fkQueue) inserted(w *writer, row types.Row) error {
	if w.excludes {
		if err := q.exclude(w, nil, row); err != nil {
			return err
		}
	}
	if w.triggersOff() {
		return nil
	}
	for i := range w.t.ForeignKeys {
		if err := q.check(w, &w.t.ForeignKeys[i], row, false); err != nil {
			return err
		}
	}
	if w.deferrable {
		return q.written(w, nil, row)
	}
	return nil
}

// triggersOff reports whether foreign keys and deferrable unique or exclusion constraints are not enforced. PostgreSQL enforces
// them with triggers, so a setting that disables triggers also disables them.
func (w *writer) triggersOff() bool { return w.t.TriggersOff || w.r.c.Replica }

// check queues the check of a row's reference. moved means that the row's primary key has changed and the reference has not. An
// action of the same statement may still change the reference, so the check is skipped if the row changes again.
func (q *fkQueue) check(w *writer, fk *catalog.ForeignKey, row types.Row, moved bool) error {
	var few [4]types.Datum
	values, nulls := types.Row(few[:0]), 0
	for i, n := range fk.Columns {
		if values = append(values, row[w.t.MustOrdinal(n)]); values[i].IsNull() {
			nulls++
		}
	}
	if fk.NotEnforced || nulls == len(values) || nulls > 0 && !fk.MatchFull {
		return nil
	}
	deferred := q.r.defers(fk.OID, fk.Deferrable, fk.Deferred)
	c := fkCheck{related: w.w.Related, table: w.t, fk: fk, late: deferred || moved, moved: moved && !deferred}
	if c.late || q.r.mayChangeWrittenRows() {
		rowKey, err := w.codec.AppendRowKey(nil, row)
		if err != nil {
			return err
		}
		c.rowKeys = [][]byte{rowKey}
	}
	// Each distinct value is checked only once. For the few checks of a single row, the map would cost more than it can save.
	if !c.late && len(q.checks) >= len(w.t.ForeignKeys) {
		k := binary.LittleEndian.AppendUint32(q.keyBuffer(), uint32(fk.OID))
		for i, d := range values {
			k = appendMemoKey(k, w.t.Column(fk.Columns[i]).Type, d)
		}
		if at, ok := q.seen[string(k)]; ok {
			if c.rowKeys == nil {
				return nil
			}
			const sliceBytes = 24
			q.checks[at].rowKeys = append(q.checks[at].rowKeys, c.rowKeys[0])
			return q.r.c.Mem.Grow(sliceBytes + int64(len(c.rowKeys[0])))
		}
		if q.seen == nil {
			q.seen = make(map[string]int)
		}
		q.seen[string(k)] = len(q.checks)
	}
	if c.values = cloneRow(values); deferred {
		q.r.c.Deferred.checks = append(q.r.c.Deferred.checks, c)
	} else {
		q.checks = append(q.checks, c)
	}
	return nil
}

// mayChangeWrittenRows reports whether a row that the statement writes can change again before its checks: by the action of a foreign
// key, a function or a trigger. Only a plain INSERT has none of them.
func (r *run) mayChangeWrittenRows() bool {
	insert, ok := r.plan.Root.(*plan.PInsert)
	return !ok || insert.Conflict != nil && insert.Conflict.DoUpdate || r.plan.CallsMayWrite || r.writes.hide
}

func (q *fkQueue) deleted(w *writer, row types.Row) {
	if w.triggersOff() {
		return
	}
	q.keyDeleted(w, row)
	for i := range w.w.Above {
		for lv, n := &w.w.Above[i], 0; n < len(lv.Table.Inbound); n++ {
			q.queueAction(w.w.Related[lv.Table.ID], lv.Table.Inbound[n], raised(lv.Ords, row), nil)
		}
	}
}

// keyDeleted queues the actions of foreign keys that reference the table of a deleted row itself, not an ancestor of it.
func (q *fkQueue) keyDeleted(w *writer, row types.Row) {
	if w.triggersOff() {
		return
	}
	for _, in := range w.t.Inbound {
		q.queueAction(w.w, in, row, nil)
	}
}

func (q *fkQueue) updated(w *writer, old, row types.Row) error {
	if w.excludes {
		if err := q.exclude(w, old, row); err != nil {
			return err
		}
	}
	if w.triggersOff() {
		return nil
	}
	differs := func(n catalog.AttNum) bool {
		ord := w.t.MustOrdinal(n)
		return differ(old[ord], row[ord])
	}
	for i := range w.t.ForeignKeys {
		fk := &w.t.ForeignKeys[i]
		changed := slices.ContainsFunc(fk.Columns, differs)
		// Check the reference again if the primary key has changed. A transaction that deletes the referenced row may be waiting
		// for the lock on the row's old key, and would not find the new one. A deferred check also finds its row by the primary
		// key.
		moved := !changed && w.changesPrimaryKey(old, row)
		if changed || moved {
			if err := q.check(w, fk, row, moved); err != nil {
				return err
			}
		}
	}
	if w.deferrable {
		if err := q.written(w, old, row); err != nil {
			return err
		}
	}
	if err := q.keyUpdated(w.w, old, row); err != nil {
		return err
	}
	for i := range w.w.Above {
		if lv := &w.w.Above[i]; len(lv.Table.Inbound) > 0 {
			if err := q.keyUpdated(w.w.Related[lv.Table.ID], raised(lv.Ords, old), raised(lv.Ords, row)); err != nil {
				return err
			}
		}
	}
	return nil
}

// keyUpdated queues the actions of foreign keys that reference an updated row.
func (q *fkQueue) keyUpdated(w *plan.TableWrite, old, row types.Row) error {
	t := w.Table
	for _, in := range t.Inbound {
		child := w.Related[in.Table]
		if child == nil {
			if changesKeys(t, old, row) { // one of these is the referenced key
				return unreadableChild(t, in)
			}
			continue
		}
		fk := child.Table.ForeignKeyByOID(in.Constraint)
		if fk == nil {
			continue
		}
		if changes(t, fk.RefColumns, old, row) {
			q.queueAction(w, in, old, row)
		}
	}
	return nil
}

// unreadableChild returns the error for removing a key that may be referenced by a table whose definition cannot be read.
func unreadableChild(t *catalog.Table, in catalog.InboundKey) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the table with OID %d, which references table %q, cannot be read", in.Table, t.Name)
}

// changes reports whether two versions of a row are not identical in one of the columns. As in PostgreSQL, ON UPDATE actions also
// run if the new key is equal to the old one but looks different.
func changes(t *catalog.Table, columns []catalog.AttNum, old, row types.Row) bool {
	return slices.ContainsFunc(columns, func(n catalog.AttNum) bool {
		ord := t.MustOrdinal(n)
		return !types.Identical(old[ord], row[ord])
	})
}

// differ reports whether two values are not equal. NULL is equal to NULL.
func differ(a, b types.Datum) bool {
	return a.IsNull() != b.IsNull() || !a.IsNull() && !types.Equal(a, b)
}

// order sorts the actions of rows that have changed at the same time, so that they can run one after the other. rows has the actions
// of each row, and together they are the end of q.actions. If one row takes the key of another, all actions of that other row must
// run first. A referencing row would otherwise follow both changes, possibly through different foreign keys.
//
// No such order exists if rows exchange their keys. With ON UPDATE CASCADE that is a unique violation, as it always is in PostgreSQL.
func (q *fkQueue) order(rows [][]fkAction) error {
	leaving := map[string]int{} // the row that gives up a key
	for i, actions := range rows {
		for j := range actions {
			if key := actions[j].referenced(actions[j].old); key != "" {
				leaving[key] = i
			}
		}
	}
	if len(leaving) < 2 {
		return nil
	}
	// This is a depth-first search. next is the action of a row on the path that is examined next.
	var sorted []fkAction
	next, done := make([]int, len(rows)), make([]bool, len(rows))
	for first := range rows {
		for path := []int{first}; !done[first]; {
			i := path[len(path)-1]
			if next[i] == len(rows[i]) {
				sorted, done[i], path = append(sorted, rows[i]...), true, path[:len(path)-1]
				continue
			}
			a := &rows[i][next[i]]
			next[i]++
			switch holder, ok := leaving[a.referenced(a.updated)]; {
			case !ok || holder == i || done[holder]:
			case next[holder] > 0: // it is on the path
				return q.r.writer(a.w).duplicate(a.w.Table.IndexByOID(a.foreignKey().RefIndex), a.updated)
			default:
				path = append(path, holder)
			}
		}
	}
	copy(q.actions[len(q.actions)-len(sorted):], sorted)
	return nil
}

// foreignKey returns the constraint of the action, or nil if it was dropped.
func (a *fkAction) foreignKey() *catalog.ForeignKey {
	if child := a.w.Related[a.in.Table]; child != nil {
		return child.Table.ForeignKeyByOID(a.in.Constraint)
	}
	return nil
}

// referenced identifies the constraint and the referenced key in row, which is a.old or a.updated. It is empty if no change can cascade
// from or to this key.
func (a *fkAction) referenced(row types.Row) string {
	fk, t := a.foreignKey(), a.w.Table
	if row == nil || fk == nil || fk.OnUpdate != catalog.FKCascade {
		return ""
	}
	x, codec := t.IndexByOID(fk.RefIndex), codecOf(t)
	if x == nil {
		return ""
	}
	key := binary.LittleEndian.AppendUint32(nil, uint32(fk.OID))
	for i, c := range x.Columns {
		d := row[t.MustOrdinal(c.Num)]
		if d.IsNull() {
			return ""
		}
		key = codec.appendKey(key, x, i, fk.Key(slices.Index(fk.RefColumns, c.Num), d))
	}
	return string(key)
}

// run runs all actions and then all checks.
func (q *fkQueue) run() error {
	for len(q.actions) > 0 {
		n := min(len(q.actions), q.batchSize())
		batch := q.actions[:n]
		q.actions = q.actions[n:]
		if err := q.runActions(batch); err != nil {
			return err
		}
	}
	checks := q.checks
	q.checks, q.seen = nil, nil
	for len(checks) > 0 {
		n := min(len(checks), q.batchSize())
		if err := q.verify(checks[:n]); err != nil {
			return err
		}
		checks = checks[n:]
	}
	uniques := q.uniques
	q.uniques = nil
	for _, u := range uniques {
		x := u.of()
		excludes := x.Excludes()
		// The check of an exclusion constraint evaluates its expressions. So it must not leave a security-restricted operation.
		if q.r.defers(x.ConstraintOID, x.Deferrable, x.Deferred) && !(excludes && q.r.c.Restricted) {
			q.r.c.Deferred.uniques = append(q.r.c.Deferred.uniques, u)
		} else if excludes {
			if err := q.excluded(u); err != nil {
				return err
			}
		} else if err := q.alone(u); err != nil {
			return err
		}
	}
	return nil
}

// keyText prints a key as "(columns)=(values)".
func (q *fkQueue) keyText(t *catalog.Table, nums []catalog.AttNum, values []types.Datum) string {
	return "(" + columnNames(t, nums) + ")=(" + q.valuesText(t, nums, values) + ")"
}

func columnNames(t *catalog.Table, cols []catalog.AttNum) string {
	names := make([]string, len(cols))
	for i, n := range cols {
		names[i] = t.Column(n).Name
	}
	return strings.Join(names, ", ")
}

func (q *fkQueue) valuesText(t *catalog.Table, cols []catalog.AttNum, values []types.Datum) string {
	out := make([]string, len(values))
	for i, d := range values {
		if d.IsNull() {
			out[i] = "null"
			continue
		}
		out[i] = types.ShownText(t.Column(cols[i]).Type, d, q.r.ec.Settings, types.LargeBytes)
	}
	return strings.Join(out, ", ")
}

// removedKey returns the old values of the referenced columns. It returns nil if one is NULL, because no row can refer to it.
func (a *fkAction) removedKey(fk *catalog.ForeignKey) []types.Datum {
	values := make([]types.Datum, len(fk.RefColumns))
	for i, n := range fk.RefColumns {
		if values[i] = a.old[a.w.Table.MustOrdinal(n)]; values[i].IsNull() {
			return nil
		}
	}
	return values
}

// act runs the referential action of a foreign key for a removed key.
func (q *fkQueue) act(a fkAction) error {
	child := a.w.Related[a.in.Table]
	if child == nil {
		return unreadableChild(a.w.Table, a.in)
	}
	fk := child.Table.ForeignKeyByOID(a.in.Constraint)
	if fk == nil {
		return nil // the foreign key was dropped
	}
	if q.hasNewPartitions(child.Table) {
		return sqlstate.New(sqlstate.ObjectInUse,
			"cannot add a partition to %q because it is being used by active queries in this session", child.Table.Name)
	}
	values := a.removedKey(fk)
	if values == nil {
		return nil
	}
	action := fk.OnDelete
	if a.updated != nil {
		action = fk.OnUpdate
	}
	switch action {
	case catalog.FKNoAction:
		if q.r.defers(fk.OID, fk.Deferrable, fk.Deferred) {
			q.r.c.Deferred.actions = append(q.r.c.Deferred.actions, a)
			return nil
		}
		return q.refuse(a, child.Table, fk, values, true)
	case catalog.FKRestrict:
		return q.refuse(a, child.Table, fk, values, false)
	}
	w, err := q.writerFor(a, a.in.Table, false)
	if err != nil {
		return err
	}
	child, fk = w.w, w.t.ForeignKeyByOID(fk.OID)
	if fk == nil || w.t.Partitioned() {
		return nil // each partition has its own action
	}
	from, _ := declared(child.Related, child.Table, fk)
	change, ruled := q.change, from.HasRules(a.event(action), q.r.c.Replica)
	if ruled {
		change = q.changeByStatement
	}
	events := a.event(action)
	if events == catalog.TriggerUpdate && from != child.Table {
		events |= catalog.TriggerDelete | catalog.TriggerInsert // the rows may move to other partitions
	}
	// The code of rules and triggers may wait for any row, and so may the check of an exclusion constraint.
	if ruled || firesBefore(from, events) || firesBefore(child.Table, events) || w.excludes && events != catalog.TriggerDelete {
		if err := q.r.writes.stopPrefetch(); err != nil {
			return err
		}
	}
	err = q.r.asOwner(from, func() error { return change(a, child, fk, action, values) })
	if err != nil || action != catalog.FKSetDefault && !ruled {
		return err
	}
	// The rows still refer to the removed key if the default equals this key, or if a rule has replaced the action.
	return q.refuse(a, child.Table, fk, values, true)
}

// hasNewPartitions reports whether a function of the statement has added partitions to a referencing table. They have no actions,
// although their rows may refer to the removed keys.
func (q *fkQueue) hasNewPartitions(planned *catalog.Table) bool {
	coll := q.r.c.Virtual.Catalog
	if !planned.Partitioned() || q.r.late || coll == nil || !coll.Locks.Alters(planned.ID) {
		return false
	}
	now := coll.Table(planned.ID)
	return now != nil && now != planned && slices.ContainsFunc(now.Partitioning.Partitions, func(p catalog.Partition) bool {
		return !slices.ContainsFunc(planned.Partitioning.Partitions, func(was catalog.Partition) bool { return was.Table == p.Table })
	})
}

// writerFor registers a table that an action changes, and returns its writer. routed is as in Host.UseLate.
func (q *fkQueue) writerFor(a fkAction, id catalog.ID, routed bool) (*writer, error) {
	parent := a.w.Table
	for {
		planned := cmp.Or(q.replanned[parent.ID], a.w).Related[id]
		if planned == nil {
			return nil, unreadableChild(parent, a.in)
		}
		w := q.r.writer(planned)
		if ok, err := q.r.c.Host.UseLate(w.w, routed); ok || err != nil {
			return w, err
		}
		if err := q.r.canceled(); err != nil {
			return nil, err
		}
		fresh, err := q.r.c.Host.PlanActions(parent)
		if err != nil {
			return nil, err
		}
		if q.replanned == nil {
			q.replanned = make(map[catalog.ID]*plan.TableWrite)
		}
		q.replanned[parent.ID], q.r.writes.writers = fresh, nil // the writers have the earlier plan
	}
}

// refuse returns an error if rows refer to a removed key. If replaced is set, the key may exist again in another row, and then
// there is no error.
func (q *fkQueue) refuse(a fkAction, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum, replaced bool) error {
	parent := a.w.Table
	sought := values
	if fk.Period {
		var err error
		if sought, err = q.lostPeriod(a, fk, values); sought == nil || err != nil {
			return err
		}
	} else if replaced {
		if found, err := q.hasKey(&fkCheck{related: a.w.Related, fk: fk, values: values}, parent); found || err != nil {
			return err
		}
	}
	child, err := q.r.c.Host.UseForCheck(child)
	if child == nil || err != nil {
		return err
	}
	if fk = child.ForeignKeyByOID(fk.OID); fk == nil || child.Partitioned() {
		return nil // the transaction has dropped the foreign key, or each partition has its own action
	}
	return q.eachReference(parent, child, fk, sought, kv.LockKeyShare, 1, func() {}, func(types.Row, []byte) error {
		from, fk := declared(a.w.Related, child, fk)
		e := sqlstate.New(sqlstate.ForeignKeyViolation,
			"update or delete on table %q violates foreign key constraint %q on table %q", parent.Name, fk.Name, from.Name)
		what := "is still referenced from table \"" + from.Name + "\"."
		if !replaced {
			e = sqlstate.New(sqlstate.RestrictViolation,
				"update or delete on table %q violates RESTRICT setting of foreign key constraint %q on table %q", parent.Name, fk.Name, from.Name)
			what = "is referenced from table \"" + from.Name + "\"."
		}
		return tableError(q.r, from, q.r.c.withKey(e, parent, fk.RefColumns, q.keyText(parent, fk.RefColumns, values), what, "Key "+what), "", fk.Name)
	})
}

// change deletes or updates the rows that refer to a removed key.
func (q *fkQueue) change(a fkAction, child *plan.TableWrite, fk *catalog.ForeignKey, action catalog.FKAction, values []types.Datum) error {
	w := q.r.writer(child)
	hits := newPagedStore(q.r, []*types.T{types.Bytea, types.Bytea}) // keys and encoded rows
	defer hits.reset()
	var value []byte
	err := q.eachReference(a.w.Table, child.Table, fk, values, kv.LockUpdate, 0, hits.reset, func(row types.Row, key []byte) error {
		value = w.codec.AppendRow(value[:0], row)
		return hits.addRow(types.Row{types.NewBytes(key), types.NewBytes(value)})
	})
	if err != nil {
		return err
	}
	router := func() (*writer, error) { // rows move only below the table that has declared the foreign key
		from, _ := declared(child.Related, child.Table, fk)
		return q.writerFor(a, from.ID, true)
	}
	if len(child.Above) > 0 { // triggers must not attach or detach partitions meanwhile
		_, tables := child.LateUses(false)
		active := q.r.c.Active
		*active = append(*active, &plan.Physical{Tables: tables, Uses: slices.Repeat([]catalog.UseMode{catalog.UseWrite}, len(tables))})
		defer func() { *active = (*active)[:len(*active)-1] }()
	}
	var set []plan.Computed
	event := a.event(action)
	if event == catalog.TriggerUpdate {
		for _, n := range fk.Columns {
			set = append(set, plan.Computed{Ord: child.Table.MustOrdinal(n)})
		}
	}
	w.noteSetColumns(set)
	if err := q.aroundAction(child, fk, event); err != nil {
		return err
	}
	for i := range hits.len() {
		key, old := hits.get(i, 0).Bytes(), make(types.Row, len(child.Table.Columns))
		if err := w.codec.DecodeRow(old, key, hits.get(i, 1).Bytes()); err != nil {
			return err
		}
		if event == catalog.TriggerDelete {
			if ok, err := w.beforeRow(event, old, nil); err != nil {
				return err
			} else if !ok {
				continue
			}
			if err := w.unchanged(nil, old, key); err != nil {
				return err
			}
			if err := w.remove(old, key); err != nil {
				return err
			}
			continue
		}
		row := append(types.Row(nil), old...)
		if err := q.newValues(a, child, fk, action, row); err != nil {
			return err
		}
		if _, _, err := w.replaceOrMove(router, old, row, key, nil); err != nil {
			return err
		}
	}
	return nil
}

// aroundAction runs the statement triggers of the table on which the foreign key was declared.
func (q *fkQueue) aroundAction(child *plan.TableWrite, fk *catalog.ForeignKey, event catalog.TriggerType) error {
	t, fk := declared(child.Related, child.Table, fk)
	if len(t.Triggers) == 0 {
		return nil
	}
	var set []plan.Computed
	for i := 0; i < len(fk.Columns) && event == catalog.TriggerUpdate; i++ {
		set = append(set, plan.Computed{Ord: t.MustOrdinal(fk.Columns[i])})
	}
	return q.r.writer(child.Related[t.ID]).aroundStatement(set, event)
}

// newValues sets the referencing columns of a row as the action requires.
func (q *fkQueue) newValues(a fkAction, child *plan.TableWrite, fk *catalog.ForeignKey, action catalog.FKAction, row types.Row) (err error) {
	for i, n := range fk.Columns {
		if a.updated == nil && len(fk.SetColumns) > 0 && !slices.Contains(fk.SetColumns, n) {
			continue
		}
		ord := child.Table.MustOrdinal(n)
		row[ord] = types.Null
		switch action {
		case catalog.FKCascade:
			key := a.updated[a.w.Table.MustOrdinal(fk.RefColumns[i])]
			row[ord], err = fk.Types(i, child.Table, a.w.Table).Cascaded(q.r.ec.Settings, key)
		case catalog.FKSetDefault:
			if err := child.Refusals.Defaults.Of(q.r.owner); err != nil {
				return err
			}
			if k := slices.IndexFunc(child.Defaults, func(d plan.Computed) bool { return d.Ord == ord }); k >= 0 {
				row[ord], err = child.Defaults[k].Expr.Eval(q.r.ec, nil)
			}
		}
		if err == nil && action != catalog.FKSetDefault { // a default includes the cast to the column's type
			err = q.r.ec.CheckDomain(child.Table.Columns[ord].Type, row[ord])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// eachReference locks the rows of child whose foreign key has the given values, and calls fn for each. It stops after limit rows,
// unless limit is 0. A period need only overlap. It uses an index that begins with the foreign key's columns if there is one.
//
// The lock on the referenced row prevents new references. But other transactions may have committed references after the
// statement's snapshot and before that lock. So eachReference reads the newest versions instead of the snapshot. At REPEATABLE
// READ, changing a row that is newer than the snapshot fails with 40001.
//
// If a row gets another primary key while eachReference waits for it, eachReference calls forget and searches again. The search does
// not use the statement's snapshot, so the statement need not start over. It could not always do so, for example at the commit.
func (q *fkQueue) eachReference(
	parent, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum, strength kv.LockStrength, limit int,
	forget func(), fn func(types.Row, []byte) error,
) error {
	for {
		err := q.tryEachReference(parent, child, fk, values, strength, limit, fn)
		if !rowHasMoved(err) {
			return err
		}
		if err := q.r.canceled(); err != nil {
			return err
		}
		forget()
	}
}

// tryEachReference is one search of eachReference.
func (q *fkQueue) tryEachReference(parent, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum, strength kv.LockStrength, limit int, fn func(types.Row, []byte) error) error {
	codec := codecOf(child)
	x, prefix := q.indexFor(parent, child, fk, values)
	scan := txn.ScanOptions{MaxBytes: pageBytesMax}
	if limit > 0 && x != nil && !fk.Period {
		scan.MaxRows = int64(limit)
	}
	var page referencePage
	var ahead bool
	var err error
	if x == nil {
		x, prefix = &child.Primary, keys.IndexPrefix(nil, uint32(child.ID), child.Primary.ID)
	} else if page, ahead, err = q.pageAhead(child, fk, x, prefix, limit == 1 && !fk.Period); err != nil {
		return err
	}
	row := make(types.Row, len(child.Columns))
	refers := func(key, value []byte) (bool, error) {
		err := codec.DecodeRow(row, key, value)
		for i, n := range fk.Columns {
			d := row[child.MustOrdinal(n)]
			if err != nil || d.IsNull() {
				return false, err
			}
			if i == fk.Equalities() {
				return types.OverlapAny(types.RangesOf(d), types.RangesOf(values[i])), nil
			}
			d, ok, err := fk.Types(i, child, parent).Referenced(q.r.ec.Settings, d)
			if !ok || !types.Equal(fk.Key(i, d), fk.Key(i, values[i])) {
				return false, err
			}
		}
		return true, nil
	}
	var entries kv.Rows
	lock, count := txn.Locking{Strength: strength, NoWrite: strength == kv.LockKeyShare}, 0
	for start, end := prefix, []byte(keys.PrefixEnd(prefix)); start != nil; start, ahead = bytes.Clone(page.resume), false {
		if !ahead {
			entries.Reset()
			t := q.r.txn().atNewest()
			page.resume, err = t.Scan(q.r.ctx, start, end, scan, &entries)
			page.readAt = t.ReadTimestamp()
			if err == nil {
				page.rowKeys, err = rowKeysOf(child, x, &entries, refers)
			}
		} else if limit == 0 && page.resume == nil {
			err = q.lockAhead(page.rowKeys, lock)
		}
		if err != nil {
			return err
		}
		rowKeys, readAt := page.rowKeys, page.readAt
		var newer changedKeys
		err = q.r.writes.getMany(rowKeys, lock, func(i int, value []byte, ts hlc.Timestamp) (err error) {
			if limit > 0 && count >= limit {
				return nil
			}
			ok := value != nil
			if ok {
				ok, err = refers(rowKeys[i], value)
			}
			if ts > readAt {
				newer.add(rowKeys[i])
			}
			if !ok || err != nil {
				return err
			}
			count++
			return fn(row, rowKeys[i])
		})
		if err != nil || limit > 0 && count >= limit {
			return err
		}
		if err := newer.check(q.r, readAt); err != nil {
			return err
		}
	}
	return nil
}

// indexFor returns an index of child that begins with the foreign key's columns, and the key prefix of the values in it. No index
// helps if the values need a conversion, because several values of child may then refer to the same key.
func (q *fkQueue) indexFor(parent, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum) (*catalog.Index, []byte) {
	for i := range fk.Columns {
		if !fk.Types(i, child, parent).Direct() {
			return nil, nil
		}
	}
	codec := codecOf(child)
	for x := range child.AllIndexes {
		if !x.State.Readable() || x.Predicate != nil || !x.StoredAsBTree() || len(x.Columns) < fk.Equalities() {
			continue
		}
		prefix := []byte(keys.IndexPrefix(nil, uint32(child.ID), x.ID))
		ok := true
		for i := range fk.Equalities() {
			at := -1
			for j, n := range fk.Columns[:fk.Equalities()] {
				if x.Columns[i].Num == n && fk.Finds(j, &x.Columns[i]) {
					at = j
				}
			}
			if at < 0 {
				ok = false
				break
			}
			if outOfRange(x.Columns[i].Type, child, x.Columns[i].Num, values[at]) != 0 {
				// The column cannot hold the value, so return a prefix without entries.
				return x, append(prefix, 0xff)
			}
			prefix = codec.appendKey(prefix, x, i, fk.Key(at, values[at]))
		}
		if ok {
			return x, prefix
		}
	}
	return nil, nil
}
