package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
)

// Tables that inherit from the target of a statement are planned like partitions. A descendant may have more columns than the
// target.

// descendants adds Relations for r's table and all tables that inherit from it, directly or not. Rows in temporary tables of
// other sessions do not count.
func (b *binder) descendants(r *plan.Relation, writes bool) error {
	if r.Only || len(r.Table.InheritedBy) == 0 {
		return nil
	}
	tables := []*catalog.Table{r.Table}
	for i := 0; i < len(tables); i++ {
		for _, id := range tables[i].InheritedBy {
			if slices.ContainsFunc(tables, func(t *catalog.Table) bool { return t.ID == id }) {
				continue // it has several parents
			}
			if t := b.cat.Table(id); t != nil && b.cat.OtherTemp(t) {
				continue
			}
			t, err := b.partitionTable(id)
			if err != nil {
				return err
			}
			tables = append(tables, t)
		}
	}
	for _, t := range tables {
		c := &plan.Relation{ID: len(b.md.Relations), Source: t, Table: t, Alias: r.Alias, Cols: columnsOf(t, r.Cols, r.Table), Only: true}
		b.md.Relations = append(b.md.Relations, c)
		for i := range t.Columns {
			col := &t.Columns[i]
			switch id := c.Cols[i]; {
			case id != plan.NoCol:
				b.md.Columns[id].NotNull = b.md.Columns[id].NotNull && (col.NotNull || col.Hidden)
			case writes && !col.Dropped:
				c.Cols[i] = b.newColumn(plan.Column{Name: c.Table.Columns[i].Name, T: c.Table.Columns[i].Type, Rel: c, Ord: i})
			}
		}
		b.indexExprs(c)
		r.Partitions = append(r.Partitions, c)
	}
	return nil
}

// descend adds the descendants of the target to w.Parts, after the target itself.
func (b *binder) descend(w *plan.TargetWrite) error {
	if w.Rel.Table.Partitioned() {
		return nil
	}
	for _, c := range w.Rel.Partitions {
		part := *w
		part.Parts = nil
		if t := c.Table; t.ID != w.Rel.Table.ID {
			rel := &plan.Relation{ID: len(b.md.Relations), Source: t, Table: t, Alias: t.Name, Cols: columnsOf(t, w.New, w.Rel.Table), Access: w.Rel.Access}
			for i := range t.Columns {
				if col := &t.Columns[i]; rel.Cols[i] == plan.NoCol && !col.Dropped {
					rel.Cols[i] = b.newColumn(plan.Column{Name: col.Name, T: col.Type, Rel: rel, Ord: i})
				}
			}
			part = plan.TargetWrite{Rel: rel, New: rel.Cols}
			if err := b.fillWrite(&part, w.Related); err != nil {
				return err
			}
		}
		w.Parts = append(w.Parts, &part)
	}
	return nil
}
