package schemachange

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A partition has its own copy of every index, foreign key, row trigger and check constraint of its parent. These copies are
// called parts. The field Parent of a part contains the OID of the original. Check constraints are matched by name instead.
//
// Only inherit creates parts. If a table had a matching object before it was attached, that object becomes the part. A statement
// that adds something to a partitioned table changes only this table, and then calls passDown.

// alteration returns an alteration of the table with the given ID.
func (x *statement) alteration(id catalog.ID) (*alteration, error) {
	t, err := x.mutableTable(id)
	if err != nil {
		return nil, err
	}
	a := &alteration{x: x, t: t, old: t.Clone().(*catalog.Table), compute: map[catalog.AttNum]expr.Expr{}}
	a.schema, _ = x.coll.ByID(t.Schema).(*catalog.Schema)
	return a, nil
}

// passDown adds missing parts to the partitions of a table, at all levels. before is the table as it was before the statement.
// Indexes that already existed get no parts: if one has none, it was created with ON ONLY and waits for ALTER INDEX ... ATTACH
// PARTITION.
func (x *statement) passDown(before *catalog.Table, right childRight) error {
	return x.eachPartition(before.ID, func(parent *catalog.Table, part catalog.ID) error {
		if !lacksParts(x.coll.Table(part), parent, before) {
			return nil
		}
		if _, err := x.child(part, right); err != nil {
			return err
		}
		a, err := x.alteration(part)
		if err != nil {
			return err
		}
		if err := a.inherit(parent, before); err != nil {
			return err
		}
		if err := a.finish(); err != nil {
			return err
		}
		return x.passDown(a.old, right)
	})
}

// lacksParts reports whether inherit would change a partition.
func lacksParts(t, parent, before *catalog.Table) bool {
	for px := range parent.AllIndexes {
		if lacksIndex(t, px, before) {
			return true
		}
	}
	return slices.ContainsFunc(parent.Checks, func(k catalog.Check) bool {
		return !k.NoInherit && !slices.ContainsFunc(t.Checks, func(o catalog.Check) bool { return o.Name == k.Name && o.Inherited })
	}) || slices.ContainsFunc(parent.Triggers, func(g catalog.Trigger) bool { return lacksTrigger(t, &g) }) ||
		slices.ContainsFunc(parent.ForeignKeys, func(fk catalog.ForeignKey) bool { return lacksForeignKey(t, &fk) })
}

func lacksIndex(t *catalog.Table, px *catalog.Index, before *catalog.Table) bool {
	return !px.Hidden && !hasPart(t, px.OID) && (before == nil || before.IndexByOID(px.OID) == nil)
}

func lacksTrigger(t *catalog.Table, g *catalog.Trigger) bool {
	return g.Type&catalog.TriggerRow != 0 && !slices.ContainsFunc(t.Triggers, func(o catalog.Trigger) bool { return o.Parent == g.OID })
}

func lacksForeignKey(t *catalog.Table, fk *catalog.ForeignKey) bool {
	return !slices.ContainsFunc(t.ForeignKeys, func(o catalog.ForeignKey) bool { return o.Parent == fk.OID })
}

// eachPartition calls fn for the partitions in the current version of a table.
func (x *statement) eachPartition(id catalog.ID, fn func(parent *catalog.Table, part catalog.ID) error) error {
	t := x.coll.Table(id)
	if t == nil || !t.Partitioned() {
		return nil
	}
	for _, p := range t.Partitioning.Partitions {
		if x.coll.Table(p.Table) == nil {
			return errUnreadableChild(p.Table)
		}
		if err := fn(t, p.Table); err != nil {
			return err
		}
	}
	return nil
}

// inherit adds missing parts to a partition. If the partition is not new, before is the parent as it was before the statement.
func (a *alteration) inherit(parent, before *catalog.Table) error {
	if err := a.inheritIndexes(parent, before); err != nil {
		return err
	}
	x, t := a.x, a.t
	for _, k := range parent.Checks {
		if k.NoInherit {
			continue
		}
		if i := slices.IndexFunc(t.Checks, func(o catalog.Check) bool { return o.Name == k.Name }); i >= 0 {
			t.Checks[i].Inherited = true
			continue
		}
		var err error
		if k.OID, err = x.newID(); err != nil {
			return err
		}
		k.Expr, k.Inherited, k.Comment = *moved(&k.Expr, parent, t), true, ""
		t.Checks = append(t.Checks, k)
		if !k.NotValid {
			a.check.Checks = append(a.check.Checks, backfill.Check{Name: k.Name})
			if err := a.rebind(&a.check.Checks[len(a.check.Checks)-1]); err != nil {
				return err
			}
		}
	}
	if err := a.inheritTriggers(parent); err != nil {
		return err
	}
	for _, fk := range parent.ForeignKeys {
		a.inheritForeignKey(parent, fk)
	}
	return nil
}

func (a *alteration) inheritIndexes(parent, before *catalog.Table) error {
	x, t := a.x, a.t
	for px := range parent.AllIndexes {
		if !lacksIndex(t, px, before) {
			continue
		}
		if ix := samePart(parent, px, t); ix != nil && (before != nil || catalog.IndexValid(x.coll.Table, t, ix)) {
			ix.Parent = px.OID
			continue
		}
		ix, err := x.indexPart(parent, px, t)
		if err != nil {
			return err
		}
		if ix.Constraint == 'p' {
			if t.PrimaryKey() != nil {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "multiple primary keys for table %q are not allowed", t.Name)
			}
			for _, k := range ix.Columns {
				if c := t.Column(k.Num); !c.NotNull {
					c.NotNull = true
					a.check.NotNull = append(a.check.NotNull, c.Num)
				}
			}
			if ix.CanCluster() {
				t.Primary = *ix
				t.Columns = slices.DeleteFunc(t.Columns, func(c catalog.Column) bool { return c.Num == catalog.RowIDNum })
				a.rewrite = true
				continue
			}
		}
		t.Indexes = append(t.Indexes, *ix)
		a.indexes = append(a.indexes, ix.OID)
	}
	return nil
}

// hasPart reports whether a partition has its part of an index.
func hasPart(t *catalog.Table, index catalog.ID) bool {
	for ix := range t.AllIndexes {
		if ix.Parent == index {
			return true
		}
	}
	return false
}

// samePart returns an index of t that can become the part of the parent's index px, or nil if there is none.
func samePart(parent *catalog.Table, px *catalog.Index, t *catalog.Table) *catalog.Index {
	for ix := range t.AllIndexes {
		if ix.Parent == 0 && !ix.State.Changing() && isPart(parent, px, t, ix) {
			return ix
		}
	}
	return nil
}

// isPart reports whether an index of a partition has the same definition as a new part of px would have.
func isPart(parent *catalog.Table, px *catalog.Index, t *catalog.Table, ix *catalog.Index) bool {
	same := func(a, b *catalog.Expr) bool {
		return (a == nil) == (b == nil) && (a == nil || a.SQL == moved(b, parent, t).SQL)
	}
	return !ix.Hidden && ix.Unique == px.Unique && ix.Deferrable == px.Deferrable && ix.Method == px.Method &&
		(px.Constraint == 0 || ix.Constraint == px.Constraint) && same(ix.Predicate, px.Predicate) && slices.Equal(ix.Include, t.NumsOf(parent, px.Include)) &&
		slices.EqualFunc(ix.Columns, px.Columns, func(c, p catalog.IndexColumn) bool {
			return same(c.Expr, p.Expr) && c.OpClass == p.OpClass && c.Collation == p.Collation &&
				(p.Num == 0 || t.NumsOf(parent, []catalog.AttNum{p.Num})[0] == c.Num)
		})
}

// indexPart returns a new part of an index for a partition.
func (x *statement) indexPart(parent *catalog.Table, px *catalog.Index, t *catalog.Table) (*catalog.Index, error) {
	ix := *px
	ix.Parent, ix.Comment, ix.ConstraintComment, ix.Clustered, ix.ReplicaIdentity = px.OID, "", "", false, false
	ix.Include = t.NumsOf(parent, px.Include)
	ix.Columns = slices.Clone(px.Columns)
	ix.Predicate = moved(px.Predicate, parent, t)
	var label []string
	for i := range ix.Columns {
		c := &ix.Columns[i]
		c.Expr = moved(c.Expr, parent, t)
		if c.Num != 0 {
			c.Num = t.NumsOf(parent, []catalog.AttNum{c.Num})[0]
			label = distinctLabel(label, t.Column(c.Num).Name)
			continue
		}
		e, err := x.tree(t, c.Expr)
		if err != nil {
			return nil, err
		}
		label = distinctLabel(label, labelOf(e))
	}
	for _, n := range ix.Include {
		label = distinctLabel(label, t.Column(n).Name)
	}
	if err := coversPartitionKey(t, &ix); err != nil {
		return nil, err
	}
	names, word := strings.Join(label, "_"), "idx"
	switch px.Constraint {
	case 'p':
		names, word = "", "pkey"
	case 'u':
		word = "key"
	}
	var err error
	if ix.Name, err = x.chooseName(t.Schema, t.Name, names, word, func(n string) bool { return n == t.Name || constraintNamed(t, n) || t.IndexByName(n) != nil }); err != nil {
		return nil, err
	}
	if ix.OID, err = x.newID(); err != nil {
		return nil, err
	}
	if px.Constraint != 0 {
		ix.ConstraintOID, err = x.newID()
	}
	ix.ID = uint32(ix.OID)
	return &ix, err
}

// createPartitionedIndex creates an index of a partitioned table. First it builds the indexes of large partitions online, one
// after the other. Then it creates the index of the parent, which uses them as its parts. If that fails, it drops the indexes of
// the partitions. After a crash these remain, and the next attempt uses them.
func (x *statement) createPartitionedIndex(t *catalog.Table, stmt *ast.CreateIndex) error {
	var parts, made []*ast.CreateIndex
	exists := false
	err := x.e.transact(x.ctx, x.s, func(y *statement) (err error) { // a transaction, because newIndex allocates IDs
		if parts = nil; stmt.Name != "" {
			if ok, err := y.claimName(t.Schema, stmt.Name, stmt.IfNotExists); !ok {
				exists = true
				return err
			}
		}
		px, err := y.newIndex(t.Clone().(*catalog.Table), stmt)
		if err != nil || stmt.Only {
			return err
		}
		if err := y.requireChildren(y.coll.WithPartitions(t)[1:]); err != nil {
			return err
		}
		return y.eachLeaf(t, func(leaf *catalog.Table) error {
			if small, err := y.small(leaf); small || err != nil || samePart(t, px, leaf) != nil {
				return err
			}
			part, err := y.indexPart(t, px, leaf)
			if err != nil {
				return err
			}
			own := *stmt
			own.Name, own.IfNotExists = part.Name, false
			own.Table = ast.ObjectName{Pos: ast.NoPos, Schema: y.coll.SchemaName(leaf.Schema), Name: leaf.Name}
			parts = append(parts, &own)
			return nil
		})
	})
	if exists || err != nil {
		return err
	}
	for _, part := range parts {
		if err := x.createIndex(part); err != nil {
			return x.withoutIndexes(made, err)
		}
		made = append(made, part)
	}
	if err := x.e.transact(x.ctx, x.s, func(y *statement) error { return y.createIndexLocked(stmt) }); err != nil {
		return x.withoutIndexes(made, err)
	}
	return nil
}

// withoutIndexes drops the indexes that a failed statement has created, and returns the statement's error.
func (x *statement) withoutIndexes(made []*ast.CreateIndex, cause error) error {
	if len(made) == 0 {
		return cause
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.ctx), cleanupTimeout)
	defer cancel()
	drop := &ast.Drop{Pos: ast.NoPos, Kind: ast.ObjectIndex, IfExists: true}
	for _, ix := range made {
		drop.Names = append(drop.Names, ast.ObjectName{Pos: ast.NoPos, Schema: ix.Table.Schema, Name: ix.Name})
	}
	if err := x.e.transact(ctx, x.s, func(y *statement) error { return y.dropIndexes(drop) }); err != nil {
		x.e.log.Warn("a failed CREATE INDEX has left indexes on some partitions; drop them with DROP INDEX", "error", err)
	}
	return cause
}

// inheritForeignKey uses a matching foreign key as the partition's part of fk. If there is none, it schedules a new one.
func (a *alteration) inheritForeignKey(parent *catalog.Table, fk catalog.ForeignKey) {
	t := a.t
	if !lacksForeignKey(t, &fk) {
		return
	}
	part := fk
	part.Parent, part.Comment = fk.OID, ""
	part.Columns, part.SetColumns = t.NumsOf(parent, fk.Columns), t.NumsOf(parent, fk.SetColumns)
	for i := range t.ForeignKeys {
		o := &t.ForeignKeys[i]
		if o.Parent == 0 && o.RefTable == part.RefTable && slices.Equal(o.Columns, part.Columns) && slices.Equal(o.RefColumns, part.RefColumns) &&
			o.OnUpdate == part.OnUpdate && o.OnDelete == part.OnDelete && o.MatchFull == part.MatchFull && o.Deferrable == part.Deferrable && o.Deferred == part.Deferred {
			o.Parent = fk.OID
			return
		}
	}
	a.parts = append(a.parts, part)
}

// addForeignKeyPart adds a partition's part of a foreign key. The rows of the partition have already been written.
func (a *alteration) addForeignKeyPart(fk catalog.ForeignKey) error {
	x, t := a.x, a.t
	var err error
	if fk.OID, err = x.newID(); err != nil {
		return err
	}
	if constraintNamed(t, fk.Name) {
		fk.Name = x.chooseConstraintName(t, columnNames(t, fk.Columns), "fkey")
	}
	ref := t
	if fk.RefTable != t.ID {
		if ref, err = x.mutableTable(fk.RefTable); err != nil {
			return err
		}
	}
	t.ForeignKeys = append(t.ForeignKeys, fk)
	ref.Inbound = append(ref.Inbound, catalog.InboundKey{Table: t.ID, Constraint: fk.OID})
	if ref != t {
		if err := x.coll.Put(x.ctx, ref); err != nil {
			return err
		}
	}
	if fk.NotValid {
		return nil
	}
	return backfill.ValidateForeignKey(x.ctx, x.rows(), t, &fk)
}

func (a *alteration) inheritTriggers(parent *catalog.Table) error {
	t := a.t
	for _, g := range parent.Triggers {
		if !lacksTrigger(t, &g) {
			continue
		}
		if there := t.TriggerByName(g.Name); there != nil {
			if !a.x.replacesTrigger || there.Constraint != nil {
				return duplicateTrigger(t, g.Name)
			}
			t.Triggers = slices.DeleteFunc(t.Triggers, func(o catalog.Trigger) bool { return o.Name == g.Name })
		}
		part := g
		part.Parent, part.Comment = g.OID, ""
		if g.Columns != nil {
			part.Columns = t.NumsOf(parent, g.Columns)
		}
		part.When = moved(g.When, parent, t)
		var err error
		if part.OID, err = a.x.newID(); err != nil {
			return err
		}
		if g.Constraint != nil {
			k := *g.Constraint
			if k.OID, err = a.x.newID(); err != nil {
				return err
			}
			part.Constraint = &k
		}
		t.Triggers = append(t.Triggers, part)
	}
	t.SortTriggers()
	return nil
}

// dropTriggerPartsOf drops the parts of a row trigger of a partitioned table.
func (x *statement) dropTriggerPartsOf(id, trigger catalog.ID) error {
	return x.eachPartition(id, func(_ *catalog.Table, part catalog.ID) error {
		for _, g := range x.coll.Table(part).Triggers {
			if g.Parent == trigger {
				return x.dropTriggerPart(part, g.OID)
			}
		}
		return nil
	})
}

// renameTriggerParts renames the parts of a row trigger of a partitioned table.
func (x *statement) renameTriggerParts(id, trigger catalog.ID, name string) error {
	return x.eachPartition(id, func(_ *catalog.Table, part catalog.ID) error {
		isPart := func(g catalog.Trigger) bool { return g.Parent == trigger }
		if !slices.ContainsFunc(x.coll.Table(part).Triggers, isPart) {
			return nil
		}
		if _, err := x.child(part, x.requireOwner); err != nil {
			return err
		}
		t, err := x.mutableTable(part)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(t.Triggers, isPart)
		own := t.Triggers[i].OID
		if err := nameTrigger(t, &t.Triggers[i], name); err != nil {
			return err
		}
		if err := x.coll.Put(x.ctx, t); err != nil {
			return err
		}
		return x.renameTriggerParts(part, own, name)
	})
}

// dropTriggerPart drops the part of a row trigger from a table and its partitions.
func (x *statement) dropTriggerPart(id, trigger catalog.ID) error {
	t, err := x.mutableTable(id)
	if err != nil {
		return err
	}
	t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.OID == trigger })
	if err := x.coll.Put(x.ctx, t); err != nil {
		return err
	}
	return x.dropTriggerPartsOf(id, trigger)
}

// dropIndexParts drops the parts of an index of a partitioned table.
func (x *statement) dropIndexParts(id, index catalog.ID) error {
	return x.eachPartition(id, func(_ *catalog.Table, part catalog.ID) error {
		t, err := x.mutableTable(part)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(t.Indexes, func(ix catalog.Index) bool { return ix.Parent == index })
		if i < 0 {
			return nil
		}
		own := t.Indexes[i].OID
		t.Indexes = slices.Delete(t.Indexes, i, i+1)
		if err := x.coll.Put(x.ctx, t); err != nil {
			return err
		}
		return x.dropIndexParts(part, own)
	})
}

// referencing returns the foreign keys that reference a table or one of its parents.
func (x *statement) referencing(t *catalog.Table) []catalog.InboundKey {
	out := slices.Clip(t.Inbound)
	for up := x.coll.Table(t.Parent); up != nil; up = x.coll.Table(up.Parent) {
		out = append(out, up.Inbound...)
	}
	return out
}

// alterPartitions repeats the actions of ALTER TABLE on the partitions, as far as they recurse. Then passDown adds the
// partitions' parts of new constraints.
func (x *statement) alterPartitions(stmt *ast.AlterTable, before *catalog.Table) error {
	id := before.ID
	err := x.eachPartition(id, func(parent *catalog.Table, part catalog.ID) error {
		own := *stmt
		r := recursion{x: x, stmt: stmt, before: before, partitioned: parent}
		var err error
		if own.Actions, err = r.actionsFor(part, stmt.Actions); len(own.Actions) == 0 || err != nil {
			return err
		}
		was := x.inheriting
		x.inheriting = true
		err = x.alterChild(&own, part)
		x.inheriting = was
		return err
	})
	if err != nil {
		return err
	}
	return x.passDown(before, x.requireOwner)
}

// partConstraint returns the name of a partition's part of a constraint, or "" if it has none.
func partConstraint(t, part *catalog.Table, name string) string {
	if ix := t.IndexByName(name); ix != nil {
		for px := range part.AllIndexes {
			if px.Parent == ix.OID {
				return px.Name
			}
		}
	}
	for _, fk := range t.ForeignKeys {
		if fk.Name == name {
			for _, p := range part.ForeignKeys {
				if p.Parent == fk.OID {
					return p.Name
				}
			}
		}
	}
	for _, k := range t.Checks {
		if k.Name == name && slices.ContainsFunc(part.Checks, func(p catalog.Check) bool { return p.Name == name && p.Inherited }) {
			return name
		}
	}
	return ""
}

// partsNotNull returns an error unless a column is NOT NULL in all partitions.
func (a *alteration) partsNotNull(column string) error {
	parts := slices.Clone(a.t.Partitioning.Partitions)
	slices.SortFunc(parts, func(a, b catalog.Partition) int { return cmp.Compare(a.Table, b.Table) }) // oldest first
	for _, p := range parts {
		part := a.x.coll.Table(p.Table)
		if c, _, ok := part.ColumnByName(column); ok && !c.NotNull {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "constraint must be added to child tables too").
				WithDetail("Column %q of relation %q is not already NOT NULL.", column, part.Name).WithHint("Do not specify the ONLY keyword.")
		}
	}
	return nil
}
