package table

import (
	"context"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A partition has its own copy of every index, foreign key, row trigger and check constraint of its parent. These copies are
// called parts. The field Parent of a part contains the OID of the original. Check constraints are matched by name instead.
//
// Only inherit and inheritForeignKeys create parts. If a table had a matching object before it was attached, that object becomes the part. A statement
// that adds something to a partitioned table changes only this table, and then calls PassDown.

// alteration returns an alteration of the table with the given ID.
func alteration(x *change.Txn, id catalog.ID) (*Alteration, error) {
	t, err := x.MutableTable(id)
	if err != nil {
		return nil, err
	}
	a := &Alteration{Txn: x, T: t, old: catalog.Clone(t), compute: map[catalog.AttNum]expr.Expr{}}
	a.schema, _ = x.Catalog.ByID(t.Schema).(*catalog.Schema)
	return a, nil
}

// PassDown adds missing parts to the partitions of a table, at all levels. before is the table as it was before the statement.
// Indexes that already existed get no parts: if one has none, it was created with ON ONLY and waits for ALTER INDEX ... ATTACH
// PARTITION.
func PassDown(x *change.Txn, before *catalog.Table) error {
	return passDownAs(x, before, x.RequireOwner, false)
}

// passDownAs is like PassDown for a statement that needs another right on the partitions. If replace is set, the parts of triggers
// replace triggers of the same name.
func passDownAs(x *change.Txn, before *catalog.Table, right change.ChildRight, replace bool) error {
	return eachPartition(x, before.ID, func(parent *catalog.Table, part catalog.ID) error {
		if !lacksParts(x.Catalog.Table(part), parent, before) {
			return nil
		}
		if _, err := x.Child(part, right); err != nil {
			return err
		}
		a, err := alteration(x, part)
		if err != nil {
			return err
		}
		a.replacesTriggers = replace
		if err := a.inherit(parent, before); err != nil {
			return err
		}
		if err := a.inheritForeignKeys(parent); err != nil {
			return err
		}
		if err := a.finish(); err != nil {
			return err
		}
		return passDownAs(x, a.old, right, replace)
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
		slices.ContainsFunc(parent.ForeignKeys, func(fk catalog.ForeignKey) bool { return lacksForeignKey(t, &fk) || lacksValidation(t, &fk) })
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

// lacksValidation reports whether a foreign key is valid and the partition's part of it is not.
func lacksValidation(t *catalog.Table, fk *catalog.ForeignKey) bool {
	return !fk.NotValid && slices.ContainsFunc(t.ForeignKeys, func(o catalog.ForeignKey) bool { return o.Parent == fk.OID && o.NotValid })
}

// eachPartition calls fn for the partitions in the current version of a table.
func eachPartition(x *change.Txn, id catalog.ID, fn func(parent *catalog.Table, part catalog.ID) error) error {
	t := x.Catalog.Table(id)
	if t == nil || !t.Partitioned() {
		return nil
	}
	for _, p := range t.Partitioning.Partitions {
		if x.Catalog.Table(p.Table) == nil {
			return change.ErrUnreadableChild(p.Table)
		}
		if err := fn(t, p.Table); err != nil {
			return err
		}
	}
	return nil
}

// inherit adds missing parts to a partition, except for foreign keys. If the partition is not new, before is the parent as it was
// before the statement.
func (a *Alteration) inherit(parent, before *catalog.Table) error {
	if err := a.inheritIndexes(parent, before); err != nil {
		return err
	}
	t := a.T
	for _, k := range parent.Checks {
		if k.NoInherit {
			continue
		}
		if own := t.CheckByName(k.Name); own != nil {
			if before != nil && !own.Inherited {
				k.Expr = *tabledef.Moved(&k.Expr, parent, t)
				if err := tabledef.MergeCheck(a.Txn, t, own, &k, false); err != nil {
					return err
				}
			}
			own.Inherited = true
			continue
		}
		k.Expr, k.Inherited = *tabledef.Moved(&k.Expr, parent, t), true
		if err := a.addCheckCopy(k); err != nil {
			return err
		}
	}
	return a.inheritTriggers(parent)
}

func (a *Alteration) inheritForeignKeys(parent *catalog.Table) error {
	for _, fk := range parent.ForeignKeys {
		if err := a.inheritForeignKey(parent, fk); err != nil {
			return err
		}
	}
	return nil
}

// addCheckCopy adds a copy of a parent's check constraint, whose expression already refers to the table.
func (a *Alteration) addCheckCopy(k catalog.Check) error {
	if err := a.Txn.NewIDs(&k.OID); err != nil {
		return err
	}
	k.Comment = ""
	a.T.Checks = append(a.T.Checks, k)
	if k.NotValid {
		return nil
	}
	return a.verifyLater(k.Name)
}

func (a *Alteration) inheritIndexes(parent, before *catalog.Table) error {
	x, t := a.Txn, a.T
	for px := range parent.AllIndexes {
		if !lacksIndex(t, px, before) {
			continue
		}
		// As in PostgreSQL, only a new primary key of the parent accepts a UNIQUE constraint.
		suits := func(ix *catalog.Index) bool {
			return before != nil || catalog.IndexValid(x.Catalog.Table, t, ix) && (px.Constraint == 0 || ix.Constraint == px.Constraint)
		}
		if ix := tabledef.SamePart(parent, px, t, suits); ix != nil {
			ix.Parent = px.OID
			continue
		}
		ix, err := tabledef.IndexPart(x, parent, px, t)
		if err != nil {
			return err
		}
		if ix.Constraint == 'p' {
			if t.PrimaryKey() != nil {
				return tabledef.MultiplePrimaryKeys(t)
			}
			if ix.CanCluster() {
				a.cluster(*ix)
				continue
			}
		}
		t.Indexes = append(t.Indexes, *ix)
		if !invariant.Mutated(invariant.SkipPartitionIndexes) {
			a.indexes = append(a.indexes, ix.OID)
		}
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

// createPartitionedIndex creates an index of a partitioned table. First it builds the indexes of large partitions online, one
// after the other. Then it creates the index of the parent, which uses them as its parts. If that fails, it drops the indexes of
// the partitions. After a crash these remain, and the next attempt uses them.
func createPartitionedIndex(x *change.Txn, t *catalog.Table, stmt *ast.CreateIndex) error {
	var parts, made []*ast.CreateIndex
	exists := false
	err := x.InSeparateTxn(change.Mode{}, func(y *change.Txn) (err error) { // a transaction, because index.New allocates IDs
		parts = nil
		if stmt.Name != "" {
			if ok, err := y.ClaimName(t.Schema, stmt.Name, stmt.IfNotExists); !ok {
				exists = true
				return err
			}
		}
		px, err := index.New(y, catalog.Clone(t), stmt)
		if err != nil || stmt.Only {
			return err
		}
		if err := y.RequireChildren(y.Catalog.WithPartitions(t)[1:]); err != nil {
			return err
		}
		return y.EachLeaf(t, func(leaf *catalog.Table) error {
			if small, err := y.IsSmall(leaf); small || err != nil || tabledef.SamePart(t, px, leaf, nil) != nil {
				return err
			}
			part, err := tabledef.IndexPart(y, t, px, leaf)
			if err != nil {
				return err
			}
			own := *stmt
			own.Name, own.IfNotExists = part.Name, false
			own.Table = ast.ObjectName{Pos: ast.NoPos, Schema: y.Catalog.SchemaName(leaf.Schema), Name: leaf.Name}
			parts = append(parts, &own)
			return nil
		})
	})
	if exists || err != nil {
		return err
	}
	for _, part := range parts {
		if err := CreateIndex(x, part); err != nil {
			return withoutIndexes(x, made, err)
		}
		made = append(made, part)
	}
	if err := x.InSeparateTxnIfPossible(change.Mode{}, func(y *change.Txn) error { return CreateIndexLocked(y, stmt) }); err != nil {
		return withoutIndexes(x, made, err)
	}
	return nil
}

// withoutIndexes drops the indexes that a failed statement has created, and returns the statement's error.
func withoutIndexes(x *change.Txn, made []*ast.CreateIndex, cause error) error {
	if len(made) == 0 {
		return cause
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.Ctx), CleanupTimeout)
	defer cancel()
	drop := &ast.Drop{Pos: ast.NoPos, Kind: ast.ObjectIndex, IfExists: true}
	for _, ix := range made {
		drop.Names = append(drop.Names, ast.ObjectName{Pos: ast.NoPos, Schema: ix.Table.Schema, Name: ix.Name})
	}
	if err := x.Node.Transact(ctx, x.Session, func(y *change.Txn) error { return DropIndexes(y, drop) }); err != nil {
		const left = "a failed CREATE INDEX has left indexes on some partitions; drop them with DROP INDEX"
		x.Node.Log.Warn(left, "error", err)
		x.Warning(sqlstate.CodeOf(err), left)
	}
	return cause
}

// inheritForeignKey gives the partition its part of fk. The part must be valid if fk is.
func (a *Alteration) inheritForeignKey(parent *catalog.Table, fk catalog.ForeignKey) error {
	t := a.T
	if lacksForeignKey(t, &fk) {
		if err := a.matchForeignKey(parent, fk); err != nil {
			return err
		}
	}
	for i := range t.ForeignKeys {
		if o := &t.ForeignKeys[i]; o.Parent == fk.OID && o.NotValid && !fk.NotValid {
			o.NotValid, a.verified = false, append(a.verified, o.OID)
		}
	}
	return nil
}

// matchForeignKey uses a matching foreign key as the partition's part of fk. If there is none, it schedules a new one.
func (a *Alteration) matchForeignKey(parent *catalog.Table, fk catalog.ForeignKey) error {
	t, part := a.T, fk
	part.Parent, part.Comment = fk.OID, ""
	part.Columns, part.SetColumns = t.NumsOf(parent, fk.Columns), t.NumsOf(parent, fk.SetColumns)
	for i := range t.ForeignKeys {
		o := &t.ForeignKeys[i]
		if o.RefTable != part.RefTable || !slices.Equal(o.Columns, part.Columns) || !slices.Equal(o.RefColumns, part.RefColumns) {
			continue
		}
		if o.Parent == 0 && o.NotEnforced != fk.NotEnforced {
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "constraint %q enforceability conflicts with constraint %q on relation %q", fk.Name, o.Name, t.Name)
		}
		if o.Parent == 0 && o.OnUpdate == part.OnUpdate && o.OnDelete == part.OnDelete && o.MatchFull == part.MatchFull && o.Period == part.Period && o.Deferrable == part.Deferrable && o.Deferred == part.Deferred {
			o.Parent = fk.OID
			return nil
		}
	}
	a.parts = append(a.parts, part)
	return nil
}

// addForeignKeyPart adds a partition's part of a foreign key. The rows of the partition have already been written.
func (a *Alteration) addForeignKeyPart(fk catalog.ForeignKey) error {
	x, t := a.Txn, a.T
	if err := x.NewIDs(&fk.OID); err != nil {
		return err
	}
	if change.ConstraintNamed(t, fk.Name) {
		base := fk.Name
		for n := 1; change.ConstraintNamed(t, fk.Name); n++ {
			fk.Name = catalog.MakeName(base, "", strconv.Itoa(n))
		}
	}
	t.ForeignKeys = append(t.ForeignKeys, fk)
	if fk.RefTable != t.ID {
		if _, err := x.ReferencedTable(fk.RefTable); err != nil {
			return err
		}
	}
	err := updateLinked(x.AtLevel(change.ShareRowExclusiveLock), t, fk.RefTable, func(ref *catalog.Table) {
		ref.Inbound = append(ref.Inbound, catalog.InboundKey{Table: t.ID, Constraint: fk.OID})
	})
	if err != nil || fk.NotValid {
		return err
	}
	return backfill.ValidateForeignKey(x.Ctx, x.Rows(), t, &fk)
}

func (a *Alteration) inheritTriggers(parent *catalog.Table) error {
	t := a.T
	for _, g := range parent.Triggers {
		if !lacksTrigger(t, &g) {
			continue
		}
		if there := t.TriggerByName(g.Name); there != nil {
			if !a.replacesTriggers || there.Constraint != nil {
				return duplicateTrigger(t, g.Name)
			}
			t.Triggers = slices.DeleteFunc(t.Triggers, func(o catalog.Trigger) bool { return o.Name == g.Name })
		}
		part := g
		part.Parent, part.Comment = g.OID, ""
		if g.Columns != nil {
			part.Columns = t.NumsOf(parent, g.Columns)
		}
		part.When = tabledef.Moved(g.When, parent, t)
		var err error
		if part.OID, err = a.Txn.NewID(); err != nil {
			return err
		}
		if g.Constraint != nil {
			k := *g.Constraint
			if k.OID, err = a.Txn.NewID(); err != nil {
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
func dropTriggerPartsOf(x *change.Txn, id, trigger catalog.ID) error {
	return eachPartition(x, id, func(_ *catalog.Table, part catalog.ID) error {
		for _, g := range x.Catalog.Table(part).Triggers {
			if g.Parent == trigger {
				return DropTriggerPart(x, part, g.OID)
			}
		}
		return nil
	})
}

// editTriggerParts changes the parts of a row trigger of a partitioned table.
func editTriggerParts(x *change.Txn, id, trigger catalog.ID, edit func(*catalog.Table, *catalog.Trigger) error) error {
	return eachPartition(x, id, func(_ *catalog.Table, part catalog.ID) error {
		isPart := func(g catalog.Trigger) bool { return g.Parent == trigger }
		if !slices.ContainsFunc(x.Catalog.Table(part).Triggers, isPart) {
			return nil
		}
		if _, err := x.Child(part, x.RequireOwner); err != nil {
			return err
		}
		t, err := x.MutableTable(part)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(t.Triggers, isPart)
		own := t.Triggers[i].OID
		if err := edit(t, &t.Triggers[i]); err != nil {
			return err
		}
		if err := x.Catalog.Put(x.Ctx, t); err != nil {
			return err
		}
		return editTriggerParts(x, part, own, edit)
	})
}

// DropTriggerPart drops the part of a row trigger from a table and its partitions.
func DropTriggerPart(x *change.Txn, id, trigger catalog.ID) error {
	if err := x.UpdateTable(id, func(t *catalog.Table) { RemovePart(t, change.TriggerPart, trigger) }); err != nil {
		return err
	}
	return dropTriggerPartsOf(x, id, trigger)
}

// dropIndexParts drops the parts of an index of a partitioned table, and with cascade their users. what names the index in messages.
func dropIndexParts(x *change.Txn, id, index catalog.ID, what string, cascade bool) error {
	return eachPartition(x, id, func(_ *catalog.Table, part catalog.ID) error {
		t, err := x.MutableTable(part)
		if err != nil {
			return err
		}
		var own catalog.Index
		for ix := range t.AllIndexes {
			if ix.Parent == index {
				own = *ix
			}
		}
		if own.Parent == 0 {
			return nil
		}
		if own.Constraint != 0 { // the parent's index has adopted a key of the partition
			key := "constraint " + own.Name + " on table " + x.Catalog.QualifiedName(x.Ctx, t.Head())
			if !cascade {
				return change.ErrDependents(what, []string{key + " depends on " + what})
			}
			x.NoteCascade([]string{"drop cascades to " + key})
			drop := &ast.AlterAction{Kind: ast.DropConstraint, Name: own.Name, Cascade: true}
			return ApplyActions(x, &ast.AlterTable{Actions: []*ast.AlterAction{drop}}, part, FromParent)
		}
		if err := dropKeyUsers(x, t, &own, what, x.DescribeIndex(t, &own), cascade); err != nil {
			return err
		}
		RemovePart(t, change.IndexPart, own.OID)
		if err := x.Catalog.Put(x.Ctx, t); err != nil {
			return err
		}
		return dropIndexParts(x, part, own.OID, what, cascade)
	})
}

// alterPartitions repeats the actions of ALTER TABLE on the partitions, as far as they recurse. Then PassDown adds the
// partitions' parts of new constraints.
func alterPartitions(x *change.Txn, stmt *ast.AlterTable, before *catalog.Table) error {
	id := before.ID
	err := eachPartition(x, id, func(parent *catalog.Table, part catalog.ID) error {
		r := recursion{x: x, stmt: stmt, before: before, partitioned: parent}
		return r.alterChild(part, stmt.Actions)
	})
	if err != nil {
		return err
	}
	return PassDown(x, before)
}

// partConstraint returns the name of a partition's part of a constraint, or "" if it has none.
func partConstraint(t, part *catalog.Table, name string) string {
	if ix := t.IndexByName(name); ix != nil && ix.Constraint != 0 {
		for px := range part.AllIndexes {
			if px.Parent == ix.OID {
				return px.Name
			}
		}
	}
	if fk := t.ForeignKeyByName(name); fk != nil {
		for _, p := range part.ForeignKeys {
			if p.Parent == fk.OID {
				return p.Name
			}
		}
	}
	if own := part.CheckByName(name); own != nil && own.Inherited && t.CheckByName(name) != nil {
		return name
	}
	return ""
}

// leavePartitions completes an ALTER TABLE ONLY that has dropped constraints of a partitioned table. The partitions lose their parts of
// keys and foreign keys. They keep checks and NOT NULL constraints as their own.
func leavePartitions(x *change.Txn, stmt *ast.AlterTable, before *catalog.Table) error {
	keys := slices.DeleteFunc(slices.Clone(stmt.Actions), func(act *ast.AlterAction) bool {
		return act.Kind != ast.DropConstraint || before.CheckByName(act.Name) != nil || before.NotNullByName(act.Name) != nil
	})
	return eachPartition(x, before.ID, func(parent *catalog.Table, part catalog.ID) error {
		r := recursion{x: x, stmt: stmt, before: before, partitioned: parent}
		if err := r.alterChild(part, keys); err != nil {
			return err
		}
		return storeOwn(x, part)
	})
}
