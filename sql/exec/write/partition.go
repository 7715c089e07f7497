package write

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// partitionAt returns the position of the partition to which a row belongs at one level, or -1 if there is none.
func (r *State) partitionAt(lv *plan.PartitionLevel, row types.Row) (int, error) {
	scheme := r.schemes[lv.Table]
	if scheme == nil {
		var err error
		if scheme, err = partitioning.Router(lv.Table, r.Eval); err != nil {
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

func (r *State) evalKeys(lv *plan.PartitionLevel, row types.Row) ([]types.Datum, error) {
	if err := lv.Refusals.Of(r.owner); err != nil {
		return nil, err
	}
	key := make([]types.Datum, len(lv.Keys))
	for i, k := range lv.Keys {
		var err error
		if key[i], err = k.Eval(r.Eval, row); err != nil {
			return nil, err
		}
	}
	return key, nil
}

// partitionFor returns the partition to which a row of a partitioned table belongs.
func (w *writer) partitionFor(row types.Row) (catalog.ID, error) {
	if err := w.withinBounds(row); err != nil {
		return 0, err
	}
	for id := w.t.ID; ; {
		i := slices.IndexFunc(w.plan.Levels, func(lv plan.PartitionLevel) bool { return lv.Table.ID == id })
		if i < 0 {
			return id, nil
		}
		lv := &w.plan.Levels[i]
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
	if w.r.maySelect(w.t, keyColumns(x)...) {
		names, values := at.columnsText(x, key)
		e = e.WithDetail("Partition key of the failing row contains (%s) = (%s).", names, values)
	}
	return tableError(w.r, lv.Table, e, "", "")
}

// belongs reports whether a row is within the partition bounds of the table. It is true if the table is not a partition.
func (w *writer) belongs(row types.Row) (bool, error) {
	for i := range w.plan.Above {
		lv := &w.plan.Above[i]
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
	if i := slices.IndexFunc(w.plan.Above, func(lv plan.PartitionLevel) bool { return lv.Table.ID == t.ID }); i >= 0 {
		return &w.plan.Above[i]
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

// rowsIn returns the rows of a change with the columns of an ancestor of its tables. A row outside of the ancestor is nil.
func (c *change) rowsIn(ancestor *catalog.Table) (old, row types.Row) {
	convert := func(t *target, row types.Row) types.Row {
		if t == nil {
			return nil
		}
		if !ancestor.Partitioned() {
			return raised(t.w.t.ColumnsIn(ancestor), row)
		}
		if lv := t.w.levelOf(ancestor); lv != nil {
			return raised(lv.Ords, row)
		}
		return nil
	}
	return convert(c.from, c.old), convert(c.to, c.row)
}

// route replaces the partitioned table c.to by the partition to which c.row belongs.
func (p *pipeline) route(c *change) error {
	top := c.to.w
	id, err := top.partitionFor(c.row)
	if err != nil {
		return err
	}
	if c.to = p.parts[id]; p.parts == nil { // the action of a foreign key has no checks of its own
		c.to = &target{w: p.r.writerBelow(top.t, top.plan.Related[id])}
	}
	row := make(types.Row, len(c.to.w.t.Columns))
	for i, ord := range c.to.w.levelOf(top.t).Ords {
		if ord >= 0 {
			row[ord] = c.row[i]
		}
	}
	c.row = row
	return c.to.w.usePartition()
}

// ErrPartitionChanged means that a statement has routed a row to a partition that has changed since the statement was planned.
var ErrPartitionChanged = fmt.Errorf("a partition has changed: %w", &kv.RetryError{Reason: kv.RetrySerializable})

// usePartition registers a partition to which the statement has routed a row, if the plan permits this so late (see
// plan.Physical.EarlyUses).
func (w *writer) usePartition() error {
	if w.used || w.r.Plan.EarlyUses == nil {
		return nil
	}
	t := w.r.WithWrites()
	snapshot := t.ReadTimestamp()
	ok, err := w.r.Host.UseLate(w.plan, false)
	if err == nil && (!ok || t.ReadTimestamp() != snapshot) {
		return ErrPartitionChanged
	}
	w.used = err == nil
	return err
}

// leave reports whether an updated row goes to another partition. It then gives the row to the table that routes it.
func (p *pipeline) leave(c *change) (leaves bool, err error) {
	w, top := c.from.w, p.root
	if stays, err := w.belongs(c.row); stays || err != nil {
		return false, err
	}
	switch err = p.load(c, run.All); {
	case err == nil && p.router != nil:
		top, err = p.router()
	case err != nil && sqlstate.CodeOf(err) == sqlstate.TriggeredDataChange: // PostgreSQL notices the change only in the delete
		err = cmp.Or(p.checkOldForTriggers(w.t, c.key, catalog.TriggerDelete), errAlreadyModified("deleted"))
	}
	if err != nil {
		return false, err
	}
	if err := assign(p.r.Eval, c.row, w.plan.Generated, c.row); err != nil { // the triggers of the insert see these values
		return false, err
	}
	clearVirtual(w.t, c.row)
	if top.w.t.ID == w.t.ID {
		return false, w.withinBounds(c.row)
	}
	c.via, c.to, c.row = top.w.t, top, raised(w.levelOf(top.w.t).Ords, c.row)
	if p.batches || c.keysLocked {
		return true, nil
	}
	c.keysLocked = true // before the triggers of the delete fire
	return true, p.r.lockForUpdate([][]byte{c.key}, ignoreValue)
}

// checkNotMoved returns an error if a BEFORE trigger of the parent has moved a new row out of its partition.
func (w *writer) checkNotMoved(g *catalog.Trigger, row types.Row) error {
	if ok, err := w.belongs(row); ok || err != nil {
		return err
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported").
		WithDetail("Before executing trigger %q, the row was to be in partition \"%s.%s\".", g.Name, w.r.Host.SchemaName(w.t.Schema), w.t.Name)
}

// mayLeave returns an error if a foreign key forbids moving a row to another partition of top. This is the case if the key
// is enforced and references a table between the partition and top, as in PostgreSQL.
func (w *writer) mayLeave(top *catalog.Table) error {
	enforced := func(in catalog.InboundKey) bool {
		fk := (&fkAction{w: w.plan, in: in}).foreignKey()
		return fk == nil || !fk.NotEnforced // the key of an unreadable table may be enforced
	}
	for i := range w.plan.Above {
		t := w.plan.Above[i].Table
		if t.ID == top.ID {
			break
		}
		if slices.ContainsFunc(t.Inbound, enforced) {
			return sqlstate.New(sqlstate.FeatureNotSupported,
				"cannot move tuple across partitions when a non-root ancestor of the source partition is directly referenced in a foreign key").
				WithDetail("A foreign key points to ancestor %q but not the root ancestor %q.", t.Name, top.Name).
				WithHint("Consider defining the foreign key on table %q.", top.Name)
		}
	}
	return nil
}
