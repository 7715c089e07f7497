package table

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// DETACH PARTITION CONCURRENTLY has three steps, none of which blocks the users of the parent:
//
//  1. A transaction verifies that no foreign key references the partition's rows, and marks it (catalog.Partition.Detaching).
//     Statements on the parent now ignore the partition. Only a transaction that has already read it, and needs repeatable reads,
//     continues to see it (catalog.Collection.ReadsDetaching).
//  2. The statement waits for the transactions that use an earlier version of the parent.
//  3. Another transaction verifies the foreign keys again, because those transactions may have added references. It locks
//     the partition, and detaches it.
//
// If the statement ends during step 2, the mark stays. DETACH PARTITION FINALIZE executes the last two steps.

// detachPartition executes ALTER TABLE ... DETACH PARTITION.
func detachPartition(x *change.Txn, id catalog.ID, act *ast.AlterAction) error {
	parent := x.Catalog.Table(id)
	t, err := x.Catalog.ResolveTable(x.Ctx, bind.ObjectName(act.Ref))
	if err != nil {
		return change.WithoutPosition(err)
	}
	if t.Parent != id {
		return errNotPartitionOf(parent, t)
	}
	switch act.Value {
	case "finalize":
		if !x.MayCommitInSteps() {
			if err := x.Node.Drain(x.Ctx, id, x.Catalog.Locks.Timeout); err != nil {
				return err
			}
			return detach(x, id, t.ID, true)
		}
		if err := detachable(parent, t, true); err != nil {
			return err
		}
		return finishDetach(x, id, t.ID)
	case "concurrently":
		if !x.Session.RunAlone() {
			return sqlstate.New(sqlstate.ActiveSQLTransaction, "ALTER TABLE ... DETACH CONCURRENTLY cannot run inside a transaction block")
		}
		if parent.DefaultPartition() != 0 {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot detach partitions concurrently when a default partition exists")
		}
		if x.Events.Watched {
			break
		}
		if err := x.InSeparateTxn(change.Mode{}, func(y *change.Txn) error { return beginDetach(y, id, t.ID) }); err != nil {
			return err
		}
		return finishDetach(x, id, t.ID)
	}
	return detach(x, id, t.ID, false)
}

func errNotPartitionOf(parent, t *catalog.Table) error {
	return sqlstate.New(sqlstate.UndefinedTable, "relation %q is not a partition of relation %q", t.Name, parent.Name)
}

const finalizeHint = "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending detach operation."

// detachable returns an error unless t is a partition of parent, and is being detached exactly if pending is set.
func detachable(parent, t *catalog.Table, pending bool) error {
	switch p := parent.PartitionOf(t.ID); {
	case p == nil:
		return errNotPartitionOf(parent, t)
	case pending && !p.Detaching:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot complete detaching partition %q", t.Name).
			WithDetail("There's no pending concurrent detach.")
	case !pending && p.Detaching:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot detach partition %q", t.Name).
			WithDetail("The partition is being detached concurrently or has an unfinished detach.").WithHint(finalizeHint)
	}
	return nil
}

// beginDetach executes step 1.
func beginDetach(x *change.Txn, parentID, id catalog.ID) error {
	x.MarkAuthorized()
	parent, err := x.LockTable(parentID)
	if err != nil {
		return err
	}
	t, err := x.LockTable(id)
	if err != nil {
		return err
	}
	for _, p := range parent.Partitioning.Partitions {
		if other := x.Catalog.Table(p.Table); p.Detaching && other != nil {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "partition %q already pending detach in partitioned table \"%s.%s\"",
				other.Name, x.Catalog.SchemaName(parent.Schema), parent.Name).WithHint(finalizeHint)
		}
	}
	if err := detachable(parent, t, false); err != nil {
		return err
	}
	// Wait for the writers of the referencing tables, so that the partition is not hidden while it has references.
	if err := eachReference(x, parent, func(_, from *catalog.Table, _ *catalog.ForeignKey) error {
		return x.Node.LockTable(x.Ctx, x.Catalog, from.ID, change.ShareLock, false)
	}); err != nil {
		return err
	}
	if err := x.CatchUp(x.Node.Config.DB.Now()); err != nil {
		return err
	}
	if err := unreferenced(x, parent, t); err != nil {
		return err
	}
	parent.PartitionOf(id).Detaching = true
	return x.Catalog.Put(x.Ctx, parent)
}

// finishDetach executes steps 2 and 3. If the partition has got a reference, it stays attached and loses its mark.
func finishDetach(x *change.Txn, parentID, id catalog.ID) error {
	if err := x.Node.Drain(x.Ctx, parentID, x.Catalog.Locks.Timeout); err != nil {
		return err
	}
	var violation error
	err := x.InSeparateTxn(change.Mode{}, func(y *change.Txn) error {
		y.MarkAuthorized()
		violation = nil
		err := detach(y, parentID, id, true)
		if sqlstate.CodeOf(err) != sqlstate.ForeignKeyViolation {
			return err
		}
		violation = err
		parent, err := y.LockTable(parentID)
		if err != nil {
			return err
		}
		parent.PartitionOf(id).Detaching = false
		return y.Catalog.Put(y.Ctx, parent)
	})
	return cmp.Or(err, violation)
}

// Attached returns a table and its descendants, without the partitions that are being detached from them.
func Attached(x *change.Txn, t *catalog.Table) []*catalog.Table {
	family, hidden := x.Catalog.WithChildren(t), map[catalog.ID]bool{}
	for _, parent := range family { // parents come before their partitions
		if parent.Partitioned() {
			for _, p := range parent.Partitioning.Partitions {
				hidden[p.Table] = p.Detaching || hidden[parent.ID]
			}
		}
	}
	return slices.DeleteFunc(family, func(t *catalog.Table) bool { return hidden[t.ID] })
}

// detach makes a partition an independent table. pending says whether the statement completes a concurrent detach.
func detach(x *change.Txn, parentID, id catalog.ID, pending bool) error {
	level := alterActions[ast.DetachPartition].lock
	if pending { // the users of the parent ignore the partition already
		level = change.ShareUpdateExclusiveLock
	}
	parent, err := x.AtLevel(level).MutableTable(parentID)
	if err != nil {
		return err
	}
	t, err := x.MutableTable(id)
	if err != nil {
		return err
	}
	if err := detachable(parent, t, pending); err != nil {
		return err
	}
	if err := unreferenced(x, parent, t); err != nil {
		return err
	}
	RemovePartition(x, parent, id)
	if err := x.Catalog.Put(x.Ctx, parent); err != nil {
		return err
	}
	tabledef.KeepPlacement(x, t)
	ForgetParent(t)
	var triggers []catalog.ID
	for _, g := range t.Triggers {
		if g.Parent != 0 {
			triggers = append(triggers, g.OID)
		}
	}
	if err := x.Catalog.Put(x.Ctx, t); err != nil {
		return err
	}
	for _, g := range triggers {
		if err := DropTriggerPart(x, id, g); err != nil {
			return err
		}
	}
	return passIdentities(x, id)
}

// RemovePartition removes a partition from the list of its parent, whose invalid indexes stay invalid. The catalog must still have the
// partition. The caller writes parent.
func RemovePartition(x *change.Txn, parent *catalog.Table, id catalog.ID) {
	for ix := range parent.AllIndexes {
		ix.AwaitsAttach = !ix.Hidden && !catalog.IndexValid(x.Catalog.Table, parent, ix)
	}
	parent.Partitioning.Partitions = slices.DeleteFunc(parent.Partitioning.Partitions, func(p catalog.Partition) bool { return p.Table == id })
}

// ForgetParent makes the indexes and constraints of a former partition its own. The caller handles the parts of triggers.
func ForgetParent(t *catalog.Table) {
	t.Parent = 0
	for ix := range t.AllIndexes {
		ix.Parent = 0
	}
	for _, c := range t.Live {
		c.Required.NotLocal = false
		ForgetIdentity(c)
	}
	for i := range t.Checks {
		t.Checks[i].Inherited = false
	}
	for i := range t.ForeignKeys {
		t.ForeignKeys[i].Parent = 0
	}
}

// eachReference calls fn for the foreign keys that reference parent or one of its ancestors. from is a table with rows.
func eachReference(x *change.Txn, parent *catalog.Table, fn func(ancestor, from *catalog.Table, fk *catalog.ForeignKey) error) error {
	for ancestor := parent; ancestor != nil; ancestor = x.Catalog.Table(ancestor.Parent) {
		for _, in := range ancestor.Inbound {
			from := x.Catalog.Table(in.Table)
			if from == nil || from.Partitioned() {
				continue
			}
			if fk := from.ForeignKeyByOID(in.Constraint); fk != nil && !fk.NotEnforced {
				if err := fn(ancestor, from, fk); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// unreferenced returns an error if a row of the partition t is referenced through a foreign key on one of t's parents.
func unreferenced(x *change.Txn, parent, t *catalog.Table) error {
	return eachReference(x, parent, func(ancestor, from *catalog.Table, fk *catalog.ForeignKey) error {
		return unreferencedBy(x, ancestor, t, from, fk)
	})
}

// unreferencedBy is like unreferenced, but checks a single foreign key, which references ancestor.
func unreferencedBy(x *change.Txn, ancestor, t, from *catalog.Table, fk *catalog.ForeignKey) error {
	ix := ancestor.IndexByOID(fk.RefIndex)
	values := make([]types.Datum, len(fk.Columns))
	return backfill.Scan(x.Ctx, x.Catalog.Txn(), from, func(n catalog.AttNum) bool { return slices.Contains(fk.Columns, n) }, func(row types.Row) error {
		for i, n := range fk.Columns {
			d := row[from.MustOrdinal(n)]
			if d.IsNull() {
				return nil
			}
			key, ok, err := fk.Types(i, from, ancestor).Referenced(x.Session.EvalContext().Settings, d)
			if !ok {
				return err
			}
			values[i] = key
		}
		leaf, leafIndex, columns, err := partitioning.LocateAny(ancestor, ix, fk.RefColumns, values, x.Catalog.Table)
		up := leaf
		for up != nil && up.ID != t.ID {
			up = x.Catalog.Table(up.Parent)
		}
		if up == nil || err != nil {
			return err
		}
		if !fk.Period { // the referenced row need not exist, for example if the constraint is NOT VALID
			key, err := backfill.ReferencedKey(leaf, leafIndex, columns, fk, values)
			if err != nil {
				return err
			}
			if _, exists, err := x.Catalog.Txn().Get(x.Ctx, key, kv.LockNone); !exists || err != nil {
				return err
			}
		}
		names, text := backfill.KeyText(ancestor, fk.RefColumns, values, x.Session.EvalContext().Settings)
		e := sqlstate.New(sqlstate.ForeignKeyViolation, "removing partition %q violates foreign key constraint %q", t.Name, fk.Name).
			WithDetail("Key (%s)=(%s) is still referenced from table %q.", names, text, from.Name)
		e.Schema, e.Table, e.Constraint = x.Catalog.SchemaName(from.Schema), from.Name, fk.Name
		return e
	})
}
