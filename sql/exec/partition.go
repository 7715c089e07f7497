package exec

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// selectPartitions marks the partitions that an execution has to read, based on the present values of parameters and outer rows.
func selectPartitions(ec *expr.EvalContext, p *plan.PartitionPrune) ([]bool, error) {
	scheme, err := partitioning.Of(p.Table)
	if err != nil {
		return nil, err
	}
	conds := make([]partitioning.Cond, len(p.Conds))
	for i, c := range p.Conds {
		conds[i] = partitioning.Cond{Key: c.Key, Op: c.Op, IsNull: c.IsNull}
		for _, e := range c.Values {
			d, err := e.Eval(ec, nil)
			if err != nil {
				return nil, err
			}
			conds[i].Values = append(conds[i].Values, d)
		}
		if c.Array != nil {
			d, err := c.Array.Eval(ec, nil)
			if err != nil {
				return nil, err
			}
			if !d.IsNull() {
				conds[i].Values = d.Array().Elems
			}
		}
	}
	return scheme.Select(conds), nil
}

// partitionAt returns the position of the partition to which a row belongs at one level, or -1 if there is none.
func (r *run) partitionAt(lv *plan.PartitionLevel, row types.Row) (int, error) {
	scheme := r.schemes[lv.Table]
	if scheme == nil {
		var err error
		if scheme, err = partitioning.Router(lv.Table, r.ec); err != nil {
			return 0, err
		}
		if r.schemes == nil {
			r.schemes = make(map[*catalog.Table]*partitioning.Scheme)
		}
		r.schemes[lv.Table] = scheme
	}
	key, err := r.evalKeys(lv, row)
	if err != nil {
		return 0, err
	}
	return scheme.Route(key)
}

func (r *run) evalKeys(lv *plan.PartitionLevel, row types.Row) ([]types.Datum, error) {
	if err := lv.Refusals.Of(r.owner); err != nil {
		return nil, err
	}
	key := make([]types.Datum, len(lv.Keys))
	for i, k := range lv.Keys {
		var err error
		if key[i], err = k.Eval(r.ec, row); err != nil {
			return nil, err
		}
	}
	return key, nil
}

// route returns the partition to which a row of a partitioned table belongs.
func (w *writer) route(row types.Row) (catalog.ID, error) {
	if err := w.withinBounds(row); err != nil {
		return 0, err
	}
	for id := w.t.ID; ; {
		i := slices.IndexFunc(w.w.Levels, func(lv plan.PartitionLevel) bool { return lv.Table.ID == id })
		if i < 0 {
			return id, nil
		}
		lv := &w.w.Levels[i]
		at, err := w.r.partitionAt(lv, row)
		if err != nil {
			return 0, err
		}
		if at < 0 || lv.Table.Partitioning.Partitions[at].Detaching && !lv.ToDetaching {
			return 0, w.noPartition(lv, row)
		}
		id = lv.Table.Partitioning.Partitions[at].Table
	}
}

func (w *writer) noPartition(lv *plan.PartitionLevel, row types.Row) error {
	key, err := w.r.evalKeys(lv, row)
	if err != nil {
		return err
	}
	x := &catalog.Index{Columns: lv.Table.Partitioning.Keys}
	at := &writer{r: w.r, t: lv.Table}
	e := sqlstate.New(sqlstate.CheckViolation, "no partition of relation %q found for row", lv.Table.Name)
	if w.r.c.maySelect(w.t, keyColumns(x)...) {
		names, values := at.columnsText(x, key)
		e = e.WithDetail("Partition key of the failing row contains (%s) = (%s).", names, values)
	}
	return tableError(w.r, lv.Table, e, "", "")
}

// belongs reports whether a row is within the partition bounds of the table. It is true if the table is not a partition.
func (w *writer) belongs(row types.Row) (bool, error) {
	for i := range w.w.Above {
		lv := &w.w.Above[i]
		if at, err := w.r.partitionAt(lv, row); err != nil || at != lv.At {
			return false, err
		}
	}
	return true, nil
}

// withinBounds returns an error if a row belongs to another partition.
func (w *writer) withinBounds(row types.Row) error {
	ok, err := w.belongs(row)
	if ok || err != nil {
		return err
	}
	return w.tableError(w.withRow(sqlstate.New(sqlstate.CheckViolation, "new row for relation %q violates partition constraint", w.t.Name), row), "", "")
}

// levelOf returns the level of table t among the ancestors of the writer's table, or nil if t is not an ancestor.
func (w *writer) levelOf(t *catalog.Table) *plan.PartitionLevel {
	if i := slices.IndexFunc(w.w.Above, func(lv plan.PartitionLevel) bool { return lv.Table.ID == t.ID }); i >= 0 {
		return &w.w.Above[i]
	}
	return nil
}

// raised converts a row to the columns of an ancestor table. ords has the row's ordinal for each of these columns, or -1. The
// result for nil is nil.
func raised(ords []int, row types.Row) types.Row {
	if row == nil {
		return nil
	}
	out := make(types.Row, len(ords))
	for i, ord := range ords {
		if ord >= 0 {
			out[i] = row[ord]
		}
	}
	return out
}

// lowered converts a row of an ancestor table to the columns of the writer's partition. If the partition has no primary key, the
// row gets a new row ID.
func (w *writer) lowered(lv *plan.PartitionLevel, row types.Row) (types.Row, error) {
	out := make(types.Row, len(w.t.Columns))
	for i, ord := range lv.Ords {
		if ord >= 0 {
			out[ord] = row[i]
		}
	}
	return out, w.assignRowID(out)
}

// ErrPartitionChanged means that a statement has routed a row to a partition that has changed since the statement was planned.
var ErrPartitionChanged = fmt.Errorf("a partition has changed: %w", &kv.RetryError{Reason: kv.RetrySerializable})

// usePartition registers a partition to which the statement has routed a row, if the plan permits this so late (see
// plan.Physical.EarlyUses).
func (w *writer) usePartition() error {
	if w.used || w.r.plan.EarlyUses == nil {
		return nil
	}
	t := w.r.withWrites()
	snapshot := t.ReadTimestamp()
	ok, err := w.r.c.Host.UseLate(w.w, false)
	if err == nil && (!ok || t.ReadTimestamp() != snapshot) {
		return ErrPartitionChanged
	}
	w.used = err == nil
	return err
}

// replaceOrMove is like replace, but moves the row if it now belongs to another partition. router then returns the writer of the
// table that chooses this partition. checks returns the conditions for the new row in a partition, and may be nil. The results are the
// partition and its new row, which is nil if a trigger has prevented the change.
func (w *writer) replaceOrMove(
	router func() (*writer, error), old, row types.Row, oldKey []byte, checks func(in *writer) (policies, views []plan.Check),
) (*writer, types.Row, error) {
	if checks == nil {
		checks = func(*writer) (_, _ []plan.Check) { return nil, nil }
	}
	stays, err := w.belongs(row)
	if err != nil {
		return nil, nil, err
	}
	if stays {
		policies, views := checks(w)
		if ok, err := w.replace(old, row, oldKey, policies, views); !ok || err != nil {
			return nil, nil, err
		}
		return w, row, nil
	}
	top, err := router()
	if err != nil {
		return nil, nil, err
	}
	if top.t.ID == w.t.ID {
		return nil, nil, w.withinBounds(row)
	}
	if ok, err := w.beforeRow(catalog.TriggerUpdate, old, row); !ok {
		return nil, nil, err
	}
	to, now, err := w.leave(top, old, row, func(id catalog.ID) *writer { return w.r.writer(top.w.Related[id]) })
	if now == nil || err != nil {
		return nil, nil, err
	}
	policies, views := checks(to)
	return to, now, w.moveTo(to, old, now, oldKey, policies, views)
}

// moveTo checks the row that leave has returned, and moves it to its partition.
func (w *writer) moveTo(to *writer, old, now types.Row, oldKey []byte, policies, views []plan.Check) error {
	if err := to.complete(now, policies); err != nil {
		return err
	}
	if err := to.checkNewKeys(now, nil); err != nil {
		return err
	}
	if err := to.checkViews(views, now); err != nil {
		return err
	}
	if err := w.unchanged(nil, old, oldKey); err != nil {
		return err
	}
	if err := to.stillAbsent(now, nil); err != nil {
		return err
	}
	if err := w.deleteRow(old, oldKey); err != nil {
		return err
	}
	if err := w.markMoved(oldKey, to); err != nil {
		return err
	}
	if err := to.putRow(now); err != nil {
		return err
	}
	if err := w.recordMove(to, old, now); err != nil {
		return err
	}
	return w.moved(to, old, now)
}

// leave prepares the move of a changed row to another partition of top. It returns the writer of that partition, and the row in
// its column order. The row is nil if a trigger prevents the move.
func (w *writer) leave(top *writer, old, row types.Row, part func(catalog.ID) *writer) (*writer, types.Row, error) {
	if err := w.w.Faults.Err(w.t, catalog.TriggerUpdate); err != nil {
		return nil, nil, err
	}
	whole := raised(w.levelOf(top.t).Ords, row)
	id, err := top.route(whole)
	if err != nil {
		return nil, nil, err
	}
	to := part(id)
	if err := w.mayLeave(top.t); err != nil {
		return nil, nil, err
	}
	if err := to.usePartition(); err != nil {
		return nil, nil, err
	}
	key, err := w.codec.AppendRowKey(nil, old)
	if err != nil {
		return nil, nil, err
	}
	if err := w.lockKeys(old, nil, key); err != nil {
		return nil, nil, err
	}
	if ok, err := w.beforeRow(catalog.TriggerDelete, old, nil); !ok {
		return nil, nil, err
	}
	now, err := to.lowered(to.levelOf(top.t), whole)
	if err != nil {
		return nil, nil, err
	}
	if ok, err := to.beforeRow(catalog.TriggerInsert, nil, now); !ok {
		if err == nil { // the trigger prevents only the insertion, as in PostgreSQL
			if err = w.unchanged(nil, old, key); err == nil {
				err = w.remove(old, key)
			}
		}
		return nil, nil, err
	}
	return to, now, nil
}

// mayLeave returns an error if a foreign key forbids moving a row to another partition of top. This is the case if the key
// references a table between the partition and top, as in PostgreSQL.
func (w *writer) mayLeave(top *catalog.Table) error {
	for i := range w.w.Above {
		t := w.w.Above[i].Table
		if t.ID == top.ID {
			break
		}
		if len(t.Inbound) > 0 {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot move tuple across partitions when a non-root ancestor of the source partition is directly referenced in a foreign key").
				WithDetail("A foreign key points to ancestor %q but not the root ancestor %q.", t.Name, top.Name).
				WithHint("Consider defining the foreign key on table %q.", top.Name)
		}
	}
	return nil
}

// moved informs triggers and foreign keys that a row has moved to another partition. They see a deletion in the old partition and
// an insertion in the new one. Foreign keys see a deletion if they reference the old partition, and an update if they reference a
// common ancestor of both.
func (w *writer) moved(to *writer, old, row types.Row) error {
	w.r.c.Changes.Delete(w.t.ID)
	w.r.c.Changes.Insert(to.t.ID)
	if err := w.afterRow(catalog.TriggerDelete, old, nil); err != nil {
		return err
	}
	if err := to.afterRow(catalog.TriggerInsert, nil, row); err != nil {
		return err
	}
	w.r.writes.fk.keyDeleted(w, old)
	for i := range w.w.Above {
		lv := &w.w.Above[i]
		up := to.levelOf(lv.Table)
		if up == nil {
			continue
		}
		if err := w.collect(lv.Table, catalog.TriggerUpdate, func() (types.Row, types.Row) { return raised(lv.Ords, old), raised(up.Ords, row) }); err != nil {
			return err
		}
		if len(lv.Table.Inbound) > 0 && !w.triggersOff() {
			if err := w.r.writes.fk.keyUpdated(w.w.Related[lv.Table.ID], raised(lv.Ords, old), raised(up.Ords, row)); err != nil {
				return err
			}
		}
	}
	return w.r.writes.fk.inserted(to, row)
}

// collect stores a changed row for the transition tables of an ancestor table, if the statement names that table.
func (w *writer) collect(t *catalog.Table, event catalog.TriggerType, rows func() (old, row types.Row)) error {
	all := w.r.writes.begun(t, event)
	if all == nil || !all.keepOld && !all.keepNew {
		return nil
	}
	old, row := rows()
	old, row = cloneRow(old), cloneRow(row)
	if all.keepOld {
		all.Old = append(all.Old, old)
	}
	if all.keepNew {
		all.New = append(all.New, row)
	}
	return w.r.c.triggerMemory().Grow(rowSize(old) + rowSize(row))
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

// tableOf returns the ID of the table to which a row key belongs.
func tableOf(key []byte) catalog.ID {
	id, _, _ := keys.DecodeTable(key)
	return catalog.ID(id)
}

// mergeAppendOp merges the rows of partitions that are sorted in the same way.
type mergeAppendOp struct {
	appendOp
	merge   merger
	started bool
}

// mergeFirstRows is the size of the first batch of a mergeAppendOp. It is small, because a LIMIT often stands above.
const mergeFirstRows = 16

func (m *mergeAppendOp) Open() error {
	m.merge.heads, m.merge.rowsMax, m.started = nil, mergeFirstRows, false
	return m.appendOp.Open()
}

func (m *mergeAppendOp) Next() (*types.Batch, error) {
	if !m.started {
		m.started = true
		for i := range m.ins {
			if m.skip != nil && m.skip[i] {
				continue
			}
			in, err := m.input(i)
			if err != nil {
				return nil, err
			}
			if err := m.merge.add(&mergeHead{in: in}); err != nil {
				return nil, err
			}
		}
		m.merge.start()
	}
	return m.merge.next()
}
