package object

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/datatype"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/publish"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/schemachange/view"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Drop runs DROP for objects in a database.
func Drop(x *change.Txn, stmt *ast.Drop) error {
	switch stmt.Kind {
	case ast.ObjectIndex:
		if stmt.Concurrently {
			switch {
			case len(stmt.Names) > 1:
				return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support dropping multiple objects")
			case stmt.Cascade:
				return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support CASCADE")
			case !x.Session.RunAlone():
				return sqlstate.New(sqlstate.ActiveSQLTransaction, "DROP INDEX CONCURRENTLY cannot run inside a transaction block")
			}
		}
		return table.DropIndexes(x, stmt)
	case ast.ObjectPolicy:
		return view.DropPolicy(x, stmt)
	case ast.ObjectTrigger:
		return table.DropTrigger(x, stmt)
	case ast.ObjectSubscription:
		return publish.DropSubscription(x, stmt)
	case ast.ObjectRule:
		return view.DropRule(x, stmt)
	case ast.ObjectStatistics:
		return tabledef.DropStatistics(x, stmt)
	}
	d := x.NewDropper()
	for _, n := range stmt.Names {
		obj, err := dropTarget(x, stmt, n)
		if err != nil {
			return err
		}
		if obj == nil {
			continue
		}
		if err := x.RequireDropper(obj); err != nil {
			return err
		}
		switch obj.(type) {
		case *catalog.Type, *catalog.Schema, *catalog.Collation, *catalog.TextSearchConfig, *catalog.TextSearchDict, *catalog.OperatorGroup,
			*catalog.Publication, *catalog.Extension:
			// Mutable waits for statements that are about to use the object. The objects that they create are then found as
			// dependents.
			if _, err := x.Attempt.Mutable(x, obj.Head().ID); err != nil {
				return err
			}
		}
		d.Target(obj)
	}
	if len(d.Targets) == 0 {
		return nil
	}
	first := d.Targets[0]
	if err := d.FindDependents(); err != nil {
		return err
	}
	what := ""
	if len(stmt.Names) == 1 {
		what = x.Describe(first)
	}
	return d.Run(stmt.Cascade, what)
}

// RemoveAll removes the parts that d has found. Components of objects that stay come first.
func RemoveAll(d *change.Dropper) error {
	function.Record(d)
	for _, p := range d.Parts {
		if p.Kind != change.WholeObject && !d.Seen[change.PartKey{ID: p.Obj.Head().ID}] {
			if err := removePart(d, p); err != nil && !droppedMeanwhile(d, p, err) {
				return err
			}
		}
	}
	for _, p := range d.Parts {
		if p.Kind != change.WholeObject {
			continue
		}
		if err := unlinkTable(d, p.Obj); err != nil {
			return err
		}
	}
	var objects []catalog.Descriptor // read before any is removed, because one may be the type of another's column
	for _, p := range d.Parts {
		if p.Kind == change.WholeObject {
			now, err := mutable(d, p.Obj)
			if err != nil && !droppedMeanwhile(d, p, err) {
				return err
			}
			if err == nil && now != nil {
				objects = append(objects, now)
			}
		}
	}
	for _, obj := range objects {
		if err := remove(d, obj); err != nil {
			return err
		}
	}
	return nil
}

// droppedMeanwhile reports whether err means that another transaction has dropped the object of a dependent part. The statement then
// skips the part. FindDependents has locked neither temporary tables nor the objects that lose only a component.
func droppedMeanwhile(d *change.Dropper, p change.Part, err error) bool {
	x, code := d.Txn, sqlstate.CodeOf(err)
	if code != sqlstate.UndefinedTable && code != sqlstate.UndefinedObject || slices.Contains(d.Targets, p.Obj) {
		return false
	}
	return x.Node.Config.Source.Refresh(x.Ctx) == nil && x.Catalog.ByID(p.Obj.Head().ID) == nil
}

// removePart removes a component of an object that stays, such as a column of a table.
func removePart(d *change.Dropper, p change.Part) error {
	x, id := d.Txn, p.Obj.Head().ID
	if x.Catalog.ByID(id) == nil {
		return nil // the removal of a column has cascaded to this object, such as a materialized view
	}
	if _, ok := p.Obj.(*catalog.Type); ok {
		return datatype.RemoveAttribute(x, p)
	}
	if p.Kind == change.ColumnPart {
		if t := x.Catalog.Table(id); t != nil && t.Column(p.Column).Dropped {
			return nil
		}
		// The columns of children depend on the same object, so each is a part of its own.
		return table.ApplyActions(x, &ast.AlterTable{Pos: ast.NoPos, Kind: ast.ObjectTable, Only: true, Actions: []*ast.AlterAction{
			{Pos: ast.NoPos, Kind: ast.DropColumn, Name: p.Name, Cascade: true}}}, id, table.FromParent)
	}
	switch p.Kind {
	case change.DefaultPart, change.TriggerPart, change.RulePart:
		return x.ChangeWritten(id, func(t *catalog.Table) error {
			if p.Kind == change.DefaultPart {
				t.Column(p.Column).Default, t.Column(p.Column).DefaultOID = nil, 0
				return nil
			}
			table.RemovePart(t, p.Kind, p.ID)
			return nil
		})
	}
	t, err := x.MutableTable(id)
	if err != nil {
		return err
	}
	switch fk := t.ForeignKeyByOID(p.ID); {
	case p.Kind == change.ForeignKeyPart && fk == nil:
		return nil
	case p.Kind == change.ForeignKeyPart && !d.Seen[change.PartKey{ID: fk.RefTable}]:
		// The referenced table remains, and only a partition of it is dropped.
		if err := table.DropForeignKey(x, t, *fk); err != nil {
			return err
		}
	default:
		table.RemovePart(t, p.Kind, p.ID)
	}
	return x.Catalog.Put(x.Ctx, t)
}

// unlinkTable removes the references to a dropped table from its parents, and from the tables that its foreign keys reference.
func unlinkTable(d *change.Dropper, obj catalog.Descriptor) error {
	var referenced []catalog.ID
	id := obj.Head().ID
	switch obj := obj.(type) {
	case *catalog.Table:
		if obj.Parent != 0 && !d.Seen[change.PartKey{ID: obj.Parent}] {
			if err := d.Txn.UpdateTable(obj.Parent, func(parent *catalog.Table) { table.RemovePartition(d.Txn, parent, id) }); err != nil {
				return err
			}
		}
		for _, parent := range obj.InheritsFrom {
			if !d.Seen[change.PartKey{ID: parent}] {
				if err := table.LeaveParent(d.Txn, id, parent); err != nil {
					return err
				}
			}
		}
		for _, fk := range obj.ForeignKeys {
			if !slices.Contains(referenced, fk.RefTable) {
				referenced = append(referenced, fk.RefTable)
			}
		}
	case *catalog.Unreadable:
		for t := range catalog.Referring[*catalog.Table](d.Txn.Catalog, id) {
			if slices.ContainsFunc(t.Inbound, func(in catalog.InboundKey) bool { return in.Table == id }) {
				referenced = append(referenced, t.ID)
			}
		}
	}
	for _, r := range referenced {
		if d.Seen[change.PartKey{ID: r}] {
			continue
		}
		if err := d.Txn.UpdateTable(r, func(ref *catalog.Table) {
			ref.Inbound = slices.DeleteFunc(ref.Inbound, func(in catalog.InboundKey) bool { return in.Table == id })
		}); err != nil {
			return err
		}
	}
	return nil
}

// mutable returns an object for removal, or nil if it is gone.
func mutable(d *change.Dropper, obj catalog.Descriptor) (catalog.Descriptor, error) {
	if _, ok := obj.(*catalog.Table); ok {
		return d.Txn.MutableTable(obj.Head().ID)
	}
	switch d.Txn.Catalog.ByID(obj.Head().ID).(type) {
	case *catalog.View, *catalog.Sequence:
		return d.Txn.Mutable(obj.Head().ID)
	}
	return d.Txn.Attempt.Mutable(d.Txn, obj.Head().ID)
}

// remove removes a whole object.
func remove(d *change.Dropper, obj catalog.Descriptor) error {
	x, id := d.Txn, obj.Head().ID
	if o, ok := obj.(*catalog.Operator); ok {
		if err := function.UnlinkOperator(x, o); err != nil {
			return err
		}
	}
	if db := x.Catalog.CurrentDatabase(); db != nil && db.PublicSchema == id {
		if err := change.Update(x, db.ID, func(db *catalog.Database) { db.PublicSchema = 0 }); err != nil {
			return err
		}
	}
	return x.Catalog.Remove(x.Ctx, obj)
}
