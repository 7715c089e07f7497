package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A partition has a Relation of its own, but its columns share the ColIDs of the partitioned table. So the statement's
// conditions, values and RETURNING list apply to each partition without changes. Lowering the plan maps the ColIDs to positions
// in the partition's rows, where the columns may have another order.

// PartitionLevel is one partitioned table on the path from the root table to the partition of a row.
type PartitionLevel struct {
	Table *catalog.Table
	// Keys is the partition key, as expressions over the row.
	Keys []expr.Expr
	// Refusals says which roles must not evaluate Keys.
	Refusals Refusals
	// At is the position of a partition in Table's list of partitions. This partition is the statement's target or contains it.
	// At is only set in TargetWrite.Above.
	At int
	// Ords has the row's ordinal for each column of Table, or -1 if the row does not have the column.
	Ords []int
}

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
func columnsOf(t *catalog.Table, cols []ColID, source *catalog.Table) []ColID {
	out := make([]ColID, len(t.Columns))
	for i, ord := range source.ColumnsIn(t) {
		out[i] = NoCol
		if ord >= 0 {
			out[i] = cols[ord]
		}
	}
	return out
}

// partitions adds Relations for the partitions of r's table, or for the tables that inherit from it.
func (b *binder) partitions(r *Relation, writes bool) error {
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
	if r.only {
		return nil
	}
	for _, p := range r.Table.Partitioning.Partitions {
		t, err := b.partitionTable(p.Table)
		if err != nil {
			return err
		}
		c := &Relation{ID: len(b.md.Relations), Source: t, Table: t, Alias: r.Alias, Cols: columnsOf(t, r.Cols, r.Table)}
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

// Divided reports whether the relation's rows are read from the relations in Partitions.
func (r *Relation) Divided() bool { return r.Table.Partitioned() || len(r.Partitions) > 0 }

// Inherited reports whether the relation also has the rows of tables that inherit from its table. The unique keys and the
// statistics of the table then do not apply to all rows.
func (r *Relation) Inherited() bool { return len(r.Partitions) > 0 && !r.Table.Partitioned() }

// Partition returns the relation of a partition. It has the hidden columns that the statement uses of the partitioned table.
func (r *Relation) Partition(i int) *Relation {
	c := *r.Partitions[i]
	c.hidden = r.hidden
	return &c
}

// ForPart returns the target for one partition. It combines part with the policy checks, view checks and RETURNING list of the
// statement, whose expressions fn maps.
func (w *TargetWrite) ForPart(part *TargetWrite, fn func(expr.Expr) expr.Expr) *TargetWrite {
	said := TargetWrite{RowChecks: w.RowChecks, ViewChecks: w.ViewChecks, Returning: w.Returning}
	said = said.mapExprs(fn)
	out, rel := *part, *part.Rel
	rel.hidden = w.Rel.hidden
	out.Rel, out.RowChecks, out.ViewChecks, out.Returning = &rel, said.RowChecks, said.ViewChecks, said.Returning
	return &out
}

// partitionLevel binds the partition key of t over a row. written is t or the partition that gets the row.
func (b *binder) partitionLevel(t *catalog.Table, row []ColID, written *catalog.Table) (lv PartitionLevel, err error) {
	lv = PartitionLevel{Table: t, Keys: make([]expr.Expr, len(t.Partitioning.Keys))}
	for i, k := range t.Partitioning.Keys {
		if k.Expr == nil {
			lv.Keys[i] = b.md.Ref(row[t.MustOrdinal(k.Num)])
			continue
		}
		lv.Keys[i], err = b.refusable(written, &lv.Refusals, func() (expr.Expr, error) {
			return b.stored(k.Expr.SQL, inIndexPred, t, rowItem(t, t.Name, row, nil))
		})
		if err != nil {
			return lv, err
		}
	}
	return lv, nil
}

// above finds the partitioned tables that contain the target. New rows must be within the target's bounds, and foreign keys can
// reference the tables above it.
func (b *binder) above(w *TargetWrite) error {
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
		lv.At = slices.IndexFunc(up.Partitioning.Partitions, func(p catalog.Partition) bool { return p.Table == below.ID })
		w.Above = append(w.Above, lv)
		below = up
	}
	return nil
}

// divide adds the levels and partitions of a partitioned target to w.
func (b *binder) divide(w *TargetWrite, t *catalog.Table, row []ColID) error {
	lv, err := b.partitionLevel(t, row, t)
	if err != nil {
		return err
	}
	w.Levels = append(w.Levels, lv)
	for _, p := range t.Partitioning.Partitions {
		c, err := b.partitionTable(p.Table)
		if err != nil {
			return err
		}
		cols := columnsOf(c, row, t)
		part := &TargetWrite{Rel: &Relation{ID: len(b.md.Relations), Source: c, Table: c, Alias: c.Name, Cols: cols, Access: w.Rel.Access}, New: cols}
		w.Related[c.ID] = part
		if !c.Partitioned() {
			w.Parts = append(w.Parts, part)
		} else if err := b.divide(w, c, cols); err != nil {
			return err
		}
	}
	return nil
}
