package write

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Foreign keys are processed when the statement has made all of its changes (after.go).
//
// The other table of a foreign key is locked only when a check or an action needs its rows. It may have changed since the statement was
// planned. A check then reads the current version (Host.UseForCheck), and an action gets a new plan (writerFor). The foreign key itself
// cannot have been dropped by another transaction, because that locks both tables.

// constraintQueue holds what runs at the end of a statement: the actions and checks of foreign keys, and the checks of deferrable
// unique and exclusion constraints.
type constraintQueue struct {
	r       *State
	checks  []fkCheck
	actions []fkAction
	uniques []uniqueCheck
	// fired is the number of State.events that runQueues has fired.
	fired int
	// exclusionsProven is set while the pipeline writes a batch that conflictFree has accepted.
	exclusionsProven bool
	// subjects counts the uniques by subject. It is nil until queuedFor needs it.
	subjects map[string]int
	// due is the argument of the running checkReferencesUpTo. early has the checks of its batch that have failed before their turn.
	// repeated has the checks that run again, in the order of their new turns.
	due             int
	early, repeated []fkCheck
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
	turn    int // see after.go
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
	// failedEarly means that the check has failed before its turn.
	failedEarly bool
	// onlyLocks means that the check cannot fail. The reference is unchanged, and the check replaces no earlier one.
	onlyLocks bool
	// seq is the number of the transaction's last write when the check was queued.
	seq uint32
}

// fkAction is a referenced row whose key was changed or deleted. old is the row before the change. updated is the row after the
// change, or nil if the row was deleted. Both have only the referenced columns.
type fkAction struct {
	turn         int // see after.go
	w            *plan.TableWrite
	in           catalog.InboundKey
	old, updated types.Row
	// partition is the row's own table if w is one of its ancestors, and the row has not moved. PostgreSQL queues the event there.
	partition catalog.ID
}

// event returns the kind of change that an action makes to the referencing rows.
func (a *fkAction) event(action catalog.FKAction) catalog.TriggerType {
	if action == catalog.FKCascade && a.updated == nil {
		return catalog.TriggerDelete
	}
	return catalog.TriggerUpdate
}

// queueAction queues the action of a foreign key for a row of w's table. updated is nil if the row was deleted.
func (q *constraintQueue) queueAction(w *plan.TableWrite, in catalog.InboundKey, old, updated types.Row) {
	a := fkAction{turn: q.r.turnOf(foreignKeyTrigger), w: w, in: in}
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

// queueOwnActions queues the actions of the foreign keys that reference the table of the old row. row is nil if the row leaves it.
func (q *constraintQueue) queueOwnActions(c *change, row types.Row) error {
	if c.from.w.triggersOff() {
		return nil
	}
	return q.queueActions(c.from.w.plan, c.old, row)
}

// queueAncestorActions does the same for the partitioned tables above. For a common ancestor, a move is an update.
func (q *constraintQueue) queueAncestorActions(c *change) (err error) {
	n, queued := c.from.w.plan, len(q.actions)
	for i := 0; i < len(n.Above) && err == nil && !c.from.w.triggersOff(); i++ {
		if t := n.Above[i].Table; len(t.Inbound) > 0 {
			old, row := c.rowsIn(t)
			err = q.queueActions(n.Related[t.ID], old, row)
		}
	}
	for i := queued; i < len(q.actions) && (c.to == nil || c.to.w == c.from.w); i++ {
		q.actions[i].partition = n.Table.ID
	}
	return err
}

// checkNew checks the exclusion constraints for a written row, and queues its other checks. old is the row that it replaces, or nil.
func (q *constraintQueue) checkNew(w *writer, old types.Row, now rowImage) error {
	row := now.row
	if w.excludes || w.deferrable {
		if err := q.checkIndexes(w, old, now, true); err != nil {
			return err
		}
		if err := q.checkIndexes(w, old, now, false); err != nil {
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
		changed := old == nil || slices.ContainsFunc(fk.Columns, differs)
		// Check the reference again if the primary key has changed. A transaction that deletes the referenced row may be waiting
		// for the lock on the row's old key, and would not find the new one. A deferred check also finds its row by the primary
		// key.
		if changed || w.changesPrimaryKey(old, row) {
			if err := q.check(w, fk, row, old == nil, !changed); err != nil {
				return err
			}
		}
	}
	return nil
}

// triggersOff reports whether foreign keys and deferrable unique or exclusion constraints are not enforced. PostgreSQL enforces
// them with triggers, so a setting that disables triggers also disables them.
func (w *writer) triggersOff() bool { return w.t.TriggersOff || w.r.Replica }

// check queues the check of a row's reference. moved means that the row's primary key has changed and the reference has not. An
// action of the same statement may still change the reference, so the check is skipped if the row changes again.
func (q *constraintQueue) check(w *writer, fk *catalog.ForeignKey, row types.Row, inserted, moved bool) error {
	if fk.NotEnforced {
		return nil
	}
	var few [4]types.Datum
	values, nulls := types.Row(few[:0]), 0
	for i, n := range fk.Columns {
		if values = append(values, row[w.t.MustOrdinal(n)]); values[i].IsNull() {
			nulls++
		}
	}
	deferred := q.r.defers(fk.OID, fk.Deferrable, fk.Deferred)
	if nulls == len(values) || nulls > 0 && !fk.MatchFull {
		if null := (tableConstraint{w.t.ID, fk.OID}); inserted && deferred && !slices.Contains(q.r.Deferred.nulls, null) {
			q.r.Deferred.nulls = append(q.r.Deferred.nulls, null)
		}
		return nil
	}
	c := fkCheck{turn: q.r.turnOf(foreignKeyTrigger), related: w.plan.Related, table: w.t, fk: fk, late: deferred || moved, moved: moved && !deferred}
	if c.late || q.r.mayChangeWrittenRows() {
		rowKey, err := w.codec.AppendRowKey(nil, row)
		if err != nil {
			return err
		}
		c.rowKeys, c.seq = [][]byte{rowKey}, q.r.Txn.Meta().Seq
		switch d := q.r.Deferred; {
		case slices.Contains(d.voidable, fk.OID):
		case moved:
			c.onlyLocks = true
		default:
			d.voidable = append(d.voidable, fk.OID)
		}
	}
	// Each distinct value is checked only once. For the few checks of a single row, the map would cost more than it can save.
	if !c.late && len(q.checks) >= len(w.t.ForeignKeys) {
		k := binary.LittleEndian.AppendUint32(q.keyBuffer(), uint32(fk.OID))
		for i, d := range values {
			k = types.AppendNullable(k, w.t.Column(fk.Columns[i]).Type, d)
		}
		if at, ok := q.seen[string(k)]; ok {
			if c.rowKeys == nil {
				return nil
			}
			const sliceBytes = 24
			q.checks[at].rowKeys = append(q.checks[at].rowKeys, c.rowKeys[0])
			return q.r.Mem.Grow(sliceBytes + int64(len(c.rowKeys[0])))
		}
		if q.seen == nil {
			q.seen = make(map[string]int)
		}
		q.seen[string(k)] = len(q.checks)
	}
	if c.values = types.CloneRow(values); deferred {
		q.r.Deferred.checks = append(q.r.Deferred.checks, c)
	} else {
		q.checks = append(q.checks, c)
	}
	return nil
}

// mayChangeWrittenRows reports whether a row that the statement writes can change again before its checks: by the action of a foreign
// key, a function or a trigger. Only a plain INSERT has none of them.
func (r *State) mayChangeWrittenRows() bool {
	insert, ok := r.Plan.Root.(*plan.PInsert)
	return !ok || insert.Conflict != nil && insert.Conflict.DoUpdate || r.Plan.CallsMayWrite || r.Hide
}

// queueActions queues the actions of the foreign keys that reference a changed row. row is nil for a delete.
func (q *constraintQueue) queueActions(w *plan.TableWrite, old, row types.Row) error {
	t := w.Table
	for _, in := range t.Inbound {
		child := w.Related[in.Table]
		if child == nil {
			if row == nil || changesKeys(t, old, row) { // one of these is the referenced key
				return unreadableChild(t, in)
			}
			continue
		}
		fk := child.Table.ForeignKeyByOID(in.Constraint)
		if fk == nil {
			continue
		}
		if row == nil || changes(t, fk.RefColumns, old, row) {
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

// foreignKey returns the constraint of the action, or nil if it was dropped.
func (a *fkAction) foreignKey() *catalog.ForeignKey {
	if child := a.w.Related[a.in.Table]; child != nil {
		return child.Table.ForeignKeyByOID(a.in.Constraint)
	}
	return nil
}

// keyText prints a key as "(columns)=(values)".
func (q *constraintQueue) keyText(t *catalog.Table, nums []catalog.AttNum, values []types.Datum) string {
	return "(" + columnNames(t, nums) + ")=(" + q.valuesText(t, nums, values) + ")"
}

func columnNames(t *catalog.Table, cols []catalog.AttNum) string {
	names := make([]string, len(cols))
	for i, n := range cols {
		names[i] = t.Column(n).Name
	}
	return strings.Join(names, ", ")
}

func (q *constraintQueue) valuesText(t *catalog.Table, cols []catalog.AttNum, values []types.Datum) string {
	out := make([]string, len(values))
	for i, d := range values {
		if d.IsNull() {
			out[i] = "null"
			continue
		}
		out[i] = types.ShownText(t.Column(cols[i]).Type, d, q.r.Eval.Settings, types.LargeBytes)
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
func (q *constraintQueue) act(a fkAction) error {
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
			q.r.Deferred.actions = append(q.r.Deferred.actions, a)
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
	child, fk = w.plan, w.t.ForeignKeyByOID(fk.OID)
	if fk == nil || w.t.Partitioned() {
		return nil // each partition has its own action
	}
	from, _ := declared(child.Related, child.Table, fk)
	apply, ruled := q.changeRows, from.HasRules(a.event(action), q.r.Replica)
	if ruled {
		apply = q.changeByStatement
	}
	events := a.event(action)
	if events == catalog.TriggerUpdate && from != child.Table {
		events |= catalog.TriggerDelete | catalog.TriggerInsert // the rows may move to other partitions
	}
	// The code of rules and triggers may wait for any row, and so may the check of an exclusion constraint.
	if ruled || from.HasTrigger(catalog.TriggerBefore, events) || child.Table.HasTrigger(catalog.TriggerBefore, events) || w.excludes && events != catalog.TriggerDelete {
		if err := q.r.stopPrefetch(); err != nil {
			return err
		}
	}
	err = q.r.asOwner(from, func() error { return apply(a, child, fk, action, values) })
	if err != nil || action != catalog.FKSetDefault && !ruled {
		return err
	}
	// The rows still refer to the removed key if the default equals this key, or if a rule has replaced the action.
	return q.refuse(a, child.Table, fk, values, true)
}

// hasNewPartitions reports whether a function of the statement has added partitions to a referencing table. They have no actions,
// although their rows may refer to the removed keys.
func (q *constraintQueue) hasNewPartitions(planned *catalog.Table) bool {
	coll := q.r.Virtual.Catalog
	if !planned.Partitioned() || q.r.late || coll == nil || !coll.Locks.Alters(planned.ID) {
		return false
	}
	now := coll.Table(planned.ID)
	return now != nil && now != planned && slices.ContainsFunc(now.Partitioning.Partitions, func(p catalog.Partition) bool {
		return !slices.ContainsFunc(planned.Partitioning.Partitions, func(was catalog.Partition) bool { return was.Table == p.Table })
	})
}

// writerFor registers a table that an action changes, and returns its writer. routed is as in Host.UseLate.
func (q *constraintQueue) writerFor(a fkAction, id catalog.ID, routed bool) (*writer, error) {
	parent := a.w.Table
	for {
		planned := cmp.Or(q.replanned[parent.ID], a.w).Related[id]
		if planned == nil {
			return nil, unreadableChild(parent, a.in)
		}
		w := q.r.writer(planned)
		if ok, err := q.r.Host.UseLate(w.plan, routed); ok || err != nil {
			return w, err
		}
		if err := q.r.Canceled(); err != nil {
			return nil, err
		}
		fresh, err := q.r.Host.PlanActions(parent)
		if err != nil {
			return nil, err
		}
		if q.replanned == nil {
			q.replanned = make(map[catalog.ID]*plan.TableWrite)
		}
		q.replanned[parent.ID] = fresh
	}
}

// refuse returns an error if rows refer to a removed key. If replaced is set, the key may exist again in another row, and then
// there is no error.
func (q *constraintQueue) refuse(a fkAction, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum, replaced bool) error {
	parent := a.w.Table
	sought := values
	keyExists := func() (bool, error) {
		return q.hasKey(&fkCheck{related: a.w.Related, fk: fk, values: values}, parent)
	}
	// NO ACTION allows the removal if the key exists again. That lookup costs a round trip after a spill. So it comes last if the early
	// search has found no reference. A partitioned child skips it, because each partition has its own action.
	keyLast := replaced && !fk.Period && (child.Partitioned() || q.batch.seemsUnreferenced())
	if fk.Period {
		var err error
		if sought, err = q.lostPeriod(a, fk, values); sought == nil || err != nil {
			return err
		}
	} else if replaced && !keyLast {
		if found, err := keyExists(); found || err != nil {
			return err
		}
	}
	child, err := q.r.Host.UseForCheck(child)
	if child == nil || err != nil {
		return err
	}
	if fk = child.ForeignKeyByOID(fk.OID); fk == nil || child.Partitioned() {
		return nil // the transaction has dropped the foreign key, or each partition has its own action
	}
	referenced := false
	err = q.eachReference(parent, child, fk, sought, kv.LockKeyShare, 1, func() {}, func(_, _ []byte) error {
		referenced = true
		return nil
	})
	if !referenced || err != nil {
		return err
	}
	if keyLast {
		if found, err := keyExists(); found || err != nil {
			return err
		}
	}
	from, fk := declared(a.w.Related, child, fk)
	e := sqlstate.New(sqlstate.ForeignKeyViolation,
		"update or delete on table %q violates foreign key constraint %q on table %q", parent.Name, fk.Name, from.Name)
	what := "is still referenced from table \"" + from.Name + "\"."
	if !replaced {
		e = sqlstate.New(sqlstate.RestrictViolation,
			"update or delete on table %q violates RESTRICT setting of foreign key constraint %q on table %q", parent.Name, fk.Name, from.Name)
		what = "is referenced from table \"" + from.Name + "\"."
	}
	return tableError(q.r, from, q.r.withKey(e, parent, fk.RefColumns, q.keyText(parent, fk.RefColumns, values), what, "Key "+what), "", fk.Name)
}

// changeRows deletes or updates the rows that refer to a removed key.
func (q *constraintQueue) changeRows(a fkAction, child *plan.TableWrite, fk *catalog.ForeignKey, action catalog.FKAction, values []types.Datum) error {
	w := q.r.writer(child)
	hits := run.NewPagedStore(q.r.State, []*types.T{types.Bytea, types.Bytea}) // keys and encoded rows
	defer hits.Reset()
	event := a.event(action)
	keysChange := event == catalog.TriggerDelete || slices.ContainsFunc(fk.Columns, child.Table.InKey)
	err := q.eachReference(a.w.Table, child.Table, fk, values, lockFor(keysChange).Strength, 0, hits.Reset, func(key, value []byte) error {
		return hits.AddRow(types.Row{types.NewBytes(key), types.NewBytes(value)})
	})
	if err != nil {
		return err
	}
	// The statement's plan does not list the tables of its actions as written. Functions must not rebuild, attach or detach them meanwhile.
	active := q.r.Active
	defer func(outer int) { *active = (*active)[:outer] }(len(*active))
	if w.asAction == nil {
		w.asAction = writingPlan(child, false)
	}
	*active = append(*active, w.asAction)
	top, topKey := declared(child.Related, child.Table, fk)
	p := pipeline{r: q.r, root: a.target(q.r.writerBelow(top, child), fk), began: beginning{seq: q.r.Txn.Meta().Seq}, readAt: q.r.ForeignWrites()}
	if len(top.Triggers) > 0 {
		if p.ended, err = a.target(q.r.writer(child.Related[top.ID]), topKey).aroundStatement(event); err != nil {
			return err
		}
	}
	var routed *plan.TableWrite
	p.router = func() (*target, error) { // rows move only below the table that has declared the foreign key
		w, err := q.writerFor(a, top.ID, true)
		if err == nil && w.plan != routed {
			routed, *active = w.plan, append(*active, writingPlan(w.plan, true))
		}
		return &target{w: w}, err
	}
	for i := 0; i < hits.Len() && err == nil; i++ {
		c := change{from: p.root, key: hits.Get(i, 0).Bytes(), keysLocked: keysChange}
		if err = c.setOld(make(types.Row, len(w.t.Columns)), hits.Get(i, 1).Bytes()); err == nil && event == catalog.TriggerUpdate {
			c.to, c.row = p.root, slices.Clone(c.old)
			err = q.newValues(a, child, fk, action, c.row)
		}
		if err == nil {
			_, err = p.apply(c)
		}
	}
	return p.end(err)
}

// writingPlan returns an element for State.Active that marks the tables of LateUses as written.
func writingPlan(w *plan.TableWrite, routed bool) *plan.Physical {
	_, tables := w.LateUses(routed)
	return &plan.Physical{Tables: tables, Uses: slices.Repeat([]catalog.UseMode{catalog.UseWrite}, len(tables))}
}

// target returns the referencing table of a foreign key as the action writes it. Policies and views do not apply to actions.
func (a *fkAction) target(w *writer, fk *catalog.ForeignKey) *target {
	t := &target{w: w}
	for _, n := range fk.Columns {
		if a.sets(fk, n) {
			t.set = append(t.set, plan.Computed{Ord: w.t.MustOrdinal(n)})
		}
	}
	t.regenerated = regenerated(w.plan, t.set)
	return t
}

// sets reports whether an action that updates rows assigns a column of the foreign key.
func (a *fkAction) sets(fk *catalog.ForeignKey, column catalog.AttNum) bool {
	return a.updated != nil || len(fk.SetColumns) == 0 || slices.Contains(fk.SetColumns, column)
}

// newValues sets the referencing columns of a row as the action requires.
func (q *constraintQueue) newValues(a fkAction, child *plan.TableWrite, fk *catalog.ForeignKey, action catalog.FKAction, row types.Row) (err error) {
	for i, n := range fk.Columns {
		if !a.sets(fk, n) {
			continue
		}
		ord := child.Table.MustOrdinal(n)
		row[ord] = types.Null
		switch action {
		case catalog.FKCascade:
			key := a.updated[a.w.Table.MustOrdinal(fk.RefColumns[i])]
			row[ord], err = fk.Types(i, child.Table, a.w.Table).Cascaded(q.r.Eval.Settings, key)
		case catalog.FKSetDefault:
			if err := child.Refusals.Defaults.Of(q.r.owner); err != nil {
				return err
			}
			if k := slices.IndexFunc(child.Defaults, func(d plan.Computed) bool { return d.Ord == ord }); k >= 0 {
				row[ord], err = child.Defaults[k].Expr.Eval(q.r.Eval, nil)
			}
		}
		if err == nil && action != catalog.FKSetDefault { // a default includes the cast to the column's type
			err = q.r.Eval.CheckDomain(child.Table.Columns[ord].Type, row[ord])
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
// If a row leaves its key while eachReference waits for it, it may have got another primary key. The page may then have had the row
// twice, or a later page may miss it. So eachReference calls forget and searches again.
func (q *constraintQueue) eachReference(
	parent, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum, strength kv.LockStrength, limit int,
	forget func(), fn func(key, value []byte) error,
) error {
	for {
		err := q.tryEachReference(parent, child, fk, values, strength, limit, fn)
		if err != errRowLeft {
			return err
		}
		if err := q.r.Canceled(); err != nil {
			return err
		}
		forget()
	}
}

var errRowLeft = errors.New("write: a referencing row has left its key")

// tryEachReference is one search of eachReference.
func (q *constraintQueue) tryEachReference(
	parent, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum, strength kv.LockStrength, limit int,
	fn func(key, value []byte) error,
) error {
	x, prefix := q.indexFor(parent, child, fk, values)
	scan := txn.ScanOptions{MaxBytes: run.PageBytesMax}
	if limit > 0 && x != nil && !fk.Period {
		scan.MaxRows = int64(limit)
	}
	var page referencePage
	var ahead bool
	var err error
	span := keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
	if x == nil {
		span = rowenc.RowSpan(child)
	}
	if x != nil || !fk.Period {
		if page, ahead, err = q.pageAhead(child, fk, x, span.Start, limit == 1 && !fk.Period); err != nil {
			return err
		}
	}
	x = cmp.Or(x, &child.Primary)
	row := make(types.Row, len(child.Columns))
	refers := func(key, value []byte) (bool, error) {
		err := q.r.DecodeKeys(child, row, key, value, oneOf(fk.Columns))
		for i, n := range fk.Columns {
			d := row[child.MustOrdinal(n)]
			if err != nil || d.IsNull() {
				return false, err
			}
			if i == fk.Equalities() {
				return types.OverlapAny(types.RangesOf(d), types.RangesOf(values[i])), nil
			}
			d, ok, err := fk.Types(i, child, parent).Referenced(q.r.Eval.Settings, d)
			if !ok || !types.Equal(fk.Key(i, d), fk.Key(i, values[i])) {
				return false, err
			}
		}
		return true, nil
	}
	var entries kv.Rows
	lock, count := txn.Locking{Strength: strength, NoWrite: strength == kv.LockKeyShare}, 0
	for start, end := span.Start, span.End; start != nil; start, ahead = bytes.Clone(page.resume), false {
		if !ahead {
			entries.Reset()
			t := q.r.WithWrites().AtNewest()
			page.resume, err = t.Scan(q.r.Ctx, start, end, scan, &entries)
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
		rowKeys, left := page.rowKeys, false
		lock.Since = page.readAt
		err = q.lockReferences(rowKeys, lock, func(i int, value []byte, ts hlc.Timestamp) (err error) {
			if limit > 0 && count >= limit {
				return nil
			}
			ok := value != nil
			if ok {
				ok, err = refers(rowKeys[i], value)
			}
			if !ok && ts > lock.Since && q.r.Txn.Isolation() == kv.RepeatableRead {
				return &kv.RetryError{Reason: kv.RetryWriteTooOld, RetryTS: ts, Conflict: kv.Conflict{Key: rowKeys[i], Since: ts}}
			}
			left = left || value == nil && ts > lock.Since
			if !ok || err != nil {
				return err
			}
			count++
			return fn(rowKeys[i], value)
		})
		if err != nil || limit > 0 && count >= limit {
			return err
		}
		if left {
			return errRowLeft
		}
	}
	return nil
}

// lockReferences locks referencing rows. At REPEATABLE READ, a row that is newer than the snapshot cannot be changed. But it still
// forbids the removal of its key, so a mere check locks it at the present time.
func (q *constraintQueue) lockReferences(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if !lock.NoWrite || q.r.Txn.Isolation() != kv.RepeatableRead || len(ks) == 0 {
		return q.r.getMany(ks, lock, f)
	}
	if err := q.r.stopPrefetch(); err != nil {
		return err
	}
	return q.r.WithWrites().AtNewest().GetMany(q.r.Ctx, ks, lock, f)
}

// indexFor returns an index of child that begins with the foreign key's columns, and the key prefix of the values in it. No index
// helps if the values need a conversion, because several values of child may then refer to the same key.
func (q *constraintQueue) indexFor(parent, child *catalog.Table, fk *catalog.ForeignKey, values []types.Datum) (*catalog.Index, []byte) {
	for i := range fk.Columns {
		if !fk.Types(i, child, parent).Direct() {
			return nil, nil
		}
	}
	codec := run.CodecOf(child)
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
			if run.OutOfRange(x.Columns[i].Type, child, x.Columns[i].Num, values[at]) != 0 {
				// The column cannot hold the value, so return a prefix without entries.
				return x, append(prefix, 0xff)
			}
			prefix = codec.AppendKey(prefix, x, i, fk.Key(at, values[at]))
		}
		if ok {
			return x, prefix
		}
	}
	return nil, nil
}

// declared returns the table and foreign key as originally declared. The key of a partition may be inherited from an ancestor.
func declared(related map[catalog.ID]*plan.TableWrite, t *catalog.Table, fk *catalog.ForeignKey) (*catalog.Table, *catalog.ForeignKey) {
	for fk.Parent != 0 && related[t.Parent] != nil {
		up := related[t.Parent].Table
		above := up.ForeignKeyByOID(fk.Parent)
		if above == nil {
			break
		}
		t, fk = up, above
	}
	return t, fk
}
