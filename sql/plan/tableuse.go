package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
)

// The methods in this file return how a writing statement uses its target, its partitions and the tables that foreign keys connect with
// them. As in PostgreSQL, the statement only conflicts with a lock on a connected table if it may lock or change rows there.
//
// The result must include every table whose rows the execution may touch. Otherwise the statement could run beside CREATE INDEX, and
// the index would lack its rows.

// Uses returns the uses of the target and its related tables. It omits the writes of new rows to partitions unless routed is set.
func (n *PInsert) Uses(routed bool) map[catalog.ID]catalog.UseMode {
	u := n.tableUses()
	u.eachPart(n.Table.ID, func(t *catalog.Table) {
		if routed || t.Partitioned() {
			u.note(t.ID, catalog.UseWrite)
		}
		u.references(t, allColumns)
		if n.Conflict != nil && n.Conflict.DoUpdate {
			u.referencing(t, changedBy(n.Table, n.Conflict.Set, t), onUpdate)
		}
	})
	return u.modes
}

// Uses returns the uses of the target and its related tables. reads has the number of scans of each table in the plan.
func (n *PUpdate) Uses(reads map[catalog.ID]int) map[catalog.ID]catalog.UseMode {
	u := n.tableUses()
	for _, part := range append([]*PUpdate{n}, n.Parts...) {
		if !n.prunes(part.Table, reads) {
			u.updateBelow(n.Table, part.Table, changedBy(part.Table, part.Set, part.Table))
		}
	}
	return u.modes
}

// Uses is like PUpdate.Uses.
func (n *PDelete) Uses(reads map[catalog.ID]int) map[catalog.ID]catalog.UseMode {
	u := n.tableUses()
	for _, part := range append([]*PDelete{n}, n.Parts...) {
		if !n.prunes(part.Table, reads) {
			u.delete(part.Table)
		}
	}
	return u.modes
}

// Uses is like PUpdate.Uses.
func (n *PMerge) Uses(reads map[catalog.ID]int) map[catalog.ID]catalog.UseMode {
	u := n.tableUses()
	if n.Does(catalog.TriggerInsert) {
		u.eachPart(n.Table.ID, u.insert)
	}
	for _, m := range append([]*PMerge{n}, n.Parts...) {
		if n.prunes(m.Table, reads) {
			continue
		}
		u.note(m.Table.ID, catalog.UseWrite)
		if n.Does(catalog.TriggerUpdate) {
			u.updateBelow(n.Table, m.Table, changedBy(m.Table, m.Sets(), m.Table))
		}
		if n.Does(catalog.TriggerDelete) {
			u.delete(m.Table)
		}
	}
	return u.modes
}

// prunes reports whether t is a partition of the target that the plan does not read. The statement then finds no rows to change in t.
func (w *TableWrite) prunes(t *catalog.Table, reads map[catalog.ID]int) bool {
	return w.Table.Partitioned() && !t.Partitioned() && reads[t.ID] == 0
}

// tableUses collects the strongest use of each table.
type tableUses struct {
	related map[catalog.ID]*TableWrite
	modes   map[catalog.ID]catalog.UseMode
	// anyChange has the tables for which changeAnyhow has run. referenced has those that references has noted with their partitions.
	anyChange, referenced map[catalog.ID]bool
	// toDetaching is set if one of the related tables has PartitionLevel.ToDetaching.
	toDetaching bool
}

func (w *TableWrite) tableUses() *tableUses {
	u := &tableUses{related: w.Related, modes: map[catalog.ID]catalog.UseMode{}, anyChange: map[catalog.ID]bool{}, referenced: map[catalog.ID]bool{}}
	for id, related := range w.Related {
		u.modes[id] = catalog.UseDefinition
		u.toDetaching = u.toDetaching || slices.ContainsFunc(related.Levels, func(lv PartitionLevel) bool { return lv.ToDetaching })
	}
	u.modes[w.Table.ID] = catalog.UseWrite
	return u
}

func (u *tableUses) note(id catalog.ID, mode catalog.UseMode) { u.modes[id] = max(u.modes[id], mode) }

// table returns a related table, or nil.
func (u *tableUses) table(id catalog.ID) *catalog.Table {
	if w := u.related[id]; w != nil {
		return w.Table
	}
	return nil
}

// eachPart calls fn for a related table, and for the partitions to which it routes rows.
func (u *tableUses) eachPart(id catalog.ID, fn func(*catalog.Table)) {
	t := u.table(id)
	if t == nil {
		return
	}
	fn(t)
	if t.Partitioned() {
		for _, p := range t.Partitioning.Partitions {
			if !p.Detaching || u.toDetaching {
				u.eachPart(p.Table, fn)
			}
		}
	}
}

// columnSet reports whether a statement may change a column. Partitions have the names of their parent's columns, but not their numbers.
type columnSet func(name string) bool

func allColumns(string) bool { return true }

func (s columnSet) hasAny(t *catalog.Table, nums ...catalog.AttNum) bool {
	return slices.ContainsFunc(nums, func(n catalog.AttNum) bool {
		return n <= 0 || s(t.Column(n).Name) // a partition key may use the whole row
	})
}

// changedBy returns the columns of t that may change with assignments to the columns of target, which is t or one of its ancestors.
func changedBy(target *catalog.Table, set []Computed, t *catalog.Table) columnSet {
	if slices.ContainsFunc(t.Triggers, func(g catalog.Trigger) bool { return g.Type&beforeUpdate == beforeUpdate }) {
		return allColumns
	}
	return func(name string) bool {
		c, _, ok := t.ColumnByName(name)
		return ok && c.Generated != nil || slices.ContainsFunc(set, func(to Computed) bool { return target.Columns[to.Ord].Name == name })
	}
}

// beforeUpdate is the type of the triggers that can change any column of an updated row.
const beforeUpdate = catalog.TriggerRow | catalog.TriggerBefore | catalog.TriggerUpdate

func (u *tableUses) insert(t *catalog.Table) {
	u.note(t.ID, catalog.UseWrite)
	u.references(t, allColumns)
}

func (u *tableUses) delete(t *catalog.Table) {
	u.note(t.ID, catalog.UseWrite)
	u.referencing(t, allColumns, func(fk *catalog.ForeignKey) catalog.FKAction { return fk.OnDelete })
}

func (u *tableUses) update(t *catalog.Table, changed columnSet) {
	u.note(t.ID, catalog.UseWrite)
	u.references(t, changed)
	u.referencing(t, changed, onUpdate)
}

func onUpdate(fk *catalog.ForeignKey) catalog.FKAction { return fk.OnUpdate }

// updateBelow is like update for a statement that names top. It may move rows of t to other partitions of top.
func (u *tableUses) updateBelow(top, t *catalog.Table, changed columnSet) {
	u.update(t, changed)
	for up := u.table(t.Parent); up != nil && top.Partitioned(); up = u.table(up.Parent) {
		if slices.ContainsFunc(up.Partitioning.Keys, func(k catalog.IndexColumn) bool {
			return k.Expr != nil && changed.hasAny(up, k.Expr.Columns...) || k.Expr == nil && changed.hasAny(up, k.Num)
		}) {
			u.changeAnyhow(top)
		}
	}
}

// changeAnyhow adds the uses for any change of the rows of a table and its partitions.
func (u *tableUses) changeAnyhow(top *catalog.Table) {
	if u.anyChange[top.ID] {
		return
	}
	u.anyChange[top.ID] = true
	u.eachPart(top.ID, func(t *catalog.Table) {
		u.update(t, allColumns)
		u.delete(t)
	})
}

// references adds the tables that t references. Their rows are locked if a changed column is part of the foreign key.
func (u *tableUses) references(t *catalog.Table, changed columnSet) {
	for i := range t.ForeignKeys {
		if fk := &t.ForeignKeys[i]; !u.referenced[fk.RefTable] && changed.hasAny(t, fk.Columns...) {
			u.referenced[fk.RefTable] = true
			u.eachPart(fk.RefTable, func(ref *catalog.Table) { u.note(ref.ID, catalog.UseLock) })
		}
	}
}

// referencing adds the tables that reference changed columns of t or of its ancestors. action returns what happens to their rows.
func (u *tableUses) referencing(t *catalog.Table, changed columnSet, action func(*catalog.ForeignKey) catalog.FKAction) {
	for ; t != nil; t = u.table(t.Parent) {
		for _, in := range t.Inbound {
			child := u.table(in.Table)
			if child == nil {
				continue
			}
			switch fk := child.ForeignKeyByOID(in.Constraint); {
			case fk == nil || !changed.hasAny(t, fk.RefColumns...):
			case !action(fk).Changes():
				u.note(in.Table, catalog.UseLock)
			default:
				u.changeAnyhow(child)
				for up := u.table(child.Parent); up != nil; up = u.table(up.Parent) {
					u.changeAnyhow(up) // the action may move rows to other partitions
				}
			}
		}
	}
}
