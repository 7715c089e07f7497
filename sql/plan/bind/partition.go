package bind

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A partition has a Relation of its own, but its columns share the ColIDs of the partitioned table. So the statement's
// conditions, values and RETURNING list apply to each partition without changes. Lowering the plan maps the ColIDs to positions
// in the partition's rows, where the columns may have another order.

// partitionTable returns a partition, or the parent of one, by ID. It records that the statement depends on this table.
func (b *binder) partitionTable(id catalog.ID) (*catalog.Table, error) {
	t := b.cat.Table(id)
	if t == nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the table with OID %d, which belongs to a partitioned table, cannot be read", id)
	}
	b.addRelation(t)
	return t, nil
}

// columnsOf returns the ColIDs for t's columns. cols are the ColIDs for the columns of source, such as t's parent. Columns with
// the same name have the same ColID.
func columnsOf(t *catalog.Table, cols []plan.ColID, source *catalog.Table) []plan.ColID {
	out := make([]plan.ColID, len(t.Columns))
	for i, ord := range source.ColumnsIn(t) {
		out[i] = plan.NoCol
		if ord >= 0 {
			out[i] = cols[ord]
		}
	}
	return out
}

// partitions adds Relations for the partitions of r's table, or for the tables that inherit from it.
func (b *binder) partitions(r *plan.Relation, writes bool) error {
	if r.Table == nil {
		return nil
	}
	if !r.Table.Partitioned() {
		return b.descendants(r, writes)
	}
	lv, err := b.partitionLevel(r.Table, r.Cols, r.Table)
	if err != nil {
		return err
	}
	if lv.Refusals.Of(0) == nil { // a read needs the key only to skip partitions
		r.PartitionKeys = lv.Keys
	}
	if r.Only {
		return nil
	}
	for _, at := range b.md.Partitions.Positions(r.Table) {
		p := &r.Table.Partitioning.Partitions[at]
		t, err := b.partitionTable(p.Table)
		if err != nil {
			return err
		}
		c := &plan.Relation{ID: len(b.md.Relations), Source: t, Table: t, Alias: r.Alias, Position: at, Cols: columnsOf(t, r.Cols, r.Table)}
		c.Detached = p.Detaching && !b.cat.ReadsDetaching(r.Table.ID)
		b.md.Relations = append(b.md.Relations, c)
		b.indexExprs(c)
		if err := b.partitions(c, writes); err != nil {
			return err
		}
		r.Partitions = append(r.Partitions, c)
	}
	return nil
}

// partitionLevel binds the partition key of t over a row. written is t or the partition that gets the row.
func (b *binder) partitionLevel(t *catalog.Table, row []plan.ColID, written *catalog.Table) (lv plan.PartitionLevel, err error) {
	lv = plan.PartitionLevel{Table: t, Keys: make([]expr.Expr, len(t.Partitioning.Keys)), ToDetaching: b.cat.ReadsDetaching(t.ID)}
	for i, k := range t.Partitioning.Keys {
		if k.Expr == nil {
			lv.Keys[i] = b.md.Ref(row[t.MustOrdinal(k.Num)])
			continue
		}
		lv.Keys[i], err = b.refusable(written, &lv.Refusals, func() (expr.Expr, error) {
			return b.stored(k.Expr.SQL, inIndexPred, t, b.rowItem(t, t.Name, row, nil))
		})
		if err != nil {
			return lv, err
		}
	}
	return lv, nil
}

// above finds the partitioned tables that contain the target. New rows must be within the target's bounds, and foreign keys can
// reference the tables above it.
func (b *binder) above(w *plan.TargetWrite) error {
	t := w.Rel.Table
	for below := t; below.Parent != 0; {
		up, err := b.partitionTable(below.Parent)
		if err != nil {
			return err
		}
		lv, err := b.partitionLevel(up, columnsOf(up, w.New, t), t)
		if err != nil {
			return err
		}
		lv.Ords = t.ColumnsIn(up)
		lv.At = up.PositionOf(below.ID)
		w.Above = append(w.Above, lv)
		below = up
	}
	return nil
}

// divide adds the levels and partitions of a partitioned target to w.
func (b *binder) divide(w *plan.TargetWrite, t *catalog.Table, row []plan.ColID) error {
	lv, err := b.partitionLevel(t, row, t)
	if err != nil {
		return err
	}
	if len(t.Inbound) > 0 || b.referencing { // the checks and actions of foreign keys can reach all partitions
		b.md.Partitions.NeedAll(t)
	}
	lv.Bound = b.md.Partitions.Positions(t)
	w.Levels = append(w.Levels, lv)
	for _, at := range lv.Bound {
		c, err := b.partitionTable(t.Partitioning.Partitions[at].Table)
		if err != nil {
			return err
		}
		cols := columnsOf(c, row, t)
		part := &plan.TargetWrite{Rel: &plan.Relation{ID: len(b.md.Relations), Source: c, Table: c, Alias: c.Name, Cols: cols, Access: w.Rel.Access}, New: cols}
		w.Related[c.ID] = part
		if !c.Partitioned() {
			w.Parts = append(w.Parts, part)
		} else if err := b.divide(w, c, cols); err != nil {
			return err
		}
	}
	return nil
}
