package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
)

// The methods in this file return how a writing statement uses its target and its partitions. A statement must register each table
// before it touches a row there. Otherwise it could run beside CREATE INDEX, and the index would lack its rows.
//
// The plan uses only the definitions of the tables that foreign keys connect with the target. As in PostgreSQL, the execution locks such
// a table when a check or an action needs its rows.

// Uses returns the uses of the target and its related tables. It omits the writes of new rows to partitions unless routed is set.
func (n *PInsert) Uses(routed bool) map[catalog.ID]catalog.UseMode {
	uses := n.targetUses()
	n.addRouted(uses, routed)
	return uses
}

// Uses is like PInsert.Uses. reads has the number of scans of each table in the plan.
func (n *PUpdate) Uses(reads map[catalog.ID]int, routed bool) map[catalog.ID]catalog.UseMode {
	uses, moves := n.targetUses(), false
	for _, part := range n.Parts {
		if !n.prunes(part.Table, reads) {
			uses[part.Table.ID], moves = catalog.UseWrite, moves || n.mayMove(&part.TableWrite, part.Set)
		}
	}
	if moves {
		n.addRouted(uses, routed)
	}
	return uses
}

// MayMove reports whether the statement may move a row to another partition.
func (n *PUpdate) MayMove() bool {
	return slices.ContainsFunc(n.Parts, func(part *PUpdate) bool { return n.mayMove(&part.TableWrite, part.Set) })
}

// Uses is like PUpdate.Uses.
func (n *PDelete) Uses(reads map[catalog.ID]int) map[catalog.ID]catalog.UseMode {
	uses := n.targetUses()
	for _, part := range n.Parts {
		if !n.prunes(part.Table, reads) {
			uses[part.Table.ID] = catalog.UseWrite
		}
	}
	return uses
}

// Uses is like PUpdate.Uses.
func (n *PMerge) Uses(reads map[catalog.ID]int, routed bool) map[catalog.ID]catalog.UseMode {
	if n.Instead {
		return nil
	}
	uses, routes := n.targetUses(), n.Does(catalog.TriggerInsert)
	for _, part := range n.Parts {
		if !n.prunes(part.Table, reads) {
			uses[part.Table.ID] = catalog.UseWrite
			routes = routes || n.Does(catalog.TriggerUpdate) && n.mayMove(&part.TableWrite, part.Sets())
		}
	}
	if routes {
		n.addRouted(uses, routed)
	}
	return uses
}

// LateUses returns the tables that an execution must register before it writes rows of w, and their modes. With routed, they include
// the partitions of w.
func (w *TableWrite) LateUses(routed bool) (modes []catalog.UseMode, tables []*catalog.Table) {
	add := func(t *catalog.Table) { modes, tables = append(modes, catalog.UseWrite), append(tables, t) }
	if routed {
		w.eachPart(add)
	} else {
		add(w.Table)
	}
	// The ancestors must be current too, because ATTACH PARTITION changes the bounds of a default partition in its parent.
	for i := range w.Above {
		modes, tables = append(modes, catalog.UseDefinition), append(tables, w.Above[i].Table)
	}
	return modes, tables
}

// prunes reports whether t is a partition of the target that the plan does not read. The statement then finds no rows to change in t.
func (w *TableWrite) prunes(t *catalog.Table, reads map[catalog.ID]int) bool {
	return w.Table.Partitioned() && !t.Partitioned() && reads[t.ID] == 0
}

// targetUses returns the uses of a statement that writes no partition.
func (w *TableWrite) targetUses() map[catalog.ID]catalog.UseMode {
	uses := make(map[catalog.ID]catalog.UseMode, len(w.Related))
	for id := range w.Related {
		uses[id] = catalog.UseDefinition
	}
	uses[w.Table.ID] = catalog.UseWrite
	return uses
}

// addRouted adds the partitions to which the target routes rows. Unless all is set, it adds only those that are partitioned themselves.
func (w *TableWrite) addRouted(uses map[catalog.ID]catalog.UseMode, all bool) {
	w.eachPart(func(t *catalog.Table) {
		if all || t.Partitioned() {
			uses[t.ID] = catalog.UseWrite
		}
	})
}

// eachPart calls fn for the target, and for the partitions to which it routes rows.
func (w *TableWrite) eachPart(fn func(*catalog.Table)) {
	toDetaching := false
	for _, related := range w.Related {
		toDetaching = toDetaching || slices.ContainsFunc(related.Levels, func(lv PartitionLevel) bool { return lv.ToDetaching })
	}
	var visit func(t *catalog.Table)
	visit = func(t *catalog.Table) {
		fn(t)
		if !t.Partitioned() {
			return
		}
		visitAt := func(at int) {
			p := &t.Partitioning.Partitions[at]
			if part := w.Related[p.Table]; part != nil && (!p.Detaching || toDetaching) {
				visit(part.Table)
			}
		}
		if i := slices.IndexFunc(w.Levels, func(lv PartitionLevel) bool { return lv.Table == t }); i >= 0 {
			for _, at := range w.Levels[i].Bound {
				visitAt(at)
			}
			return
		}
		for at := range t.Partitioning.Partitions {
			visitAt(at)
		}
	}
	visit(w.Table)
}

// beforeUpdate is the type of the triggers that can change any column of an updated row.
const beforeUpdate = catalog.TriggerRow | catalog.TriggerBefore | catalog.TriggerUpdate

// mayMove reports whether assignments to the columns of part may move a row to another partition of the target.
func (w *TableWrite) mayMove(part *TableWrite, set []Computed) bool {
	if !w.Table.Partitioned() {
		return false
	}
	t := part.Table
	if slices.ContainsFunc(t.Triggers, func(g catalog.Trigger) bool { return g.Type&beforeUpdate == beforeUpdate }) {
		return true
	}
	return slices.ContainsFunc(part.Above, func(lv PartitionLevel) bool {
		changes := func(n catalog.AttNum) bool {
			if n <= 0 { // a partition key may use the whole row
				return true
			}
			// Partitions have the names of their parent's columns, but not their numbers.
			c, ord, ok := t.ColumnByName(lv.Table.Column(n).Name)
			return ok && (c.Generated != nil || slices.ContainsFunc(set, func(to Computed) bool { return to.Ord == ord }))
		}
		return slices.ContainsFunc(lv.Table.Partitioning.Keys, func(k catalog.IndexColumn) bool {
			return k.Expr != nil && slices.ContainsFunc(k.Expr.Columns, changes) || k.Expr == nil && changes(k.Num)
		})
	})
}
