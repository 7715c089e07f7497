package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// DropIndexes runs DROP INDEX.
func DropIndexes(x *change.Txn, stmt *ast.Drop) error {
	for _, n := range stmt.Names {
		name := bind.ObjectName(n)
		old, ix, err := x.Catalog.ResolveIndex(x.Ctx, name)
		if err != nil {
			return err
		}
		if ix == nil {
			rel, err := x.Catalog.LookupRelation(x.Ctx, name)
			switch {
			case err != nil:
				return err
			case rel != nil:
				return WrongKind(name.Name, "index", rel.DescKind().String())
			}
			if err := x.NothingToDrop(stmt.IfExists, sqlstate.UndefinedObject, "index", name); err != nil {
				return err
			}
			continue
		}
		oid := ix.OID
		if x.RequireDropper(old) != nil {
			return change.Denied("must be owner of index %s", ix.Name)
		}
		t, err := x.MutableTable(old.ID)
		if err != nil {
			return err
		}
		if ix = t.IndexByOID(oid); ix == nil {
			if err := x.NothingToDrop(stmt.IfExists, sqlstate.UndefinedObject, "index", name); err != nil {
				return err
			}
			continue
		}
		if ix.Parent != 0 {
			whole := ix.Name
			if px := x.Catalog.Table(t.Parent).IndexByOID(ix.Parent); px != nil {
				whole = px.Name
			}
			return change.ErrRequiredBy("index "+ix.Name, "index "+whole)
		}
		if ix.Constraint != 0 {
			return change.ErrRequiredBy("index "+ix.Name, "constraint "+ix.Name+" on table "+x.Catalog.QualifiedName(x.Ctx, t.Head()))
		}
		what := x.DescribeIndex(t, ix)
		if err := dropKeyUsers(x, t, new(*ix), what, what, stmt.Cascade); err != nil {
			return err
		}
		if stmt.Concurrently && t.Partitioned() && !t.Temporary() {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot drop partitioned index %q concurrently", ix.Name)
		}
		RemovePart(t, change.IndexPart, oid)
		if err := x.Catalog.Put(x.Ctx, t); err != nil {
			return err
		}
		if err := dropIndexParts(x, t.ID, oid, what, stmt.Cascade); err != nil {
			return err
		}
	}
	return nil
}

// dropReferences removes the foreign keys that reference an index of t. Without CASCADE, it returns an error if there are any. In
// messages, what is the object that the statement drops, and on is the object on which the foreign keys depend.
func dropReferences(x *change.Txn, t *catalog.Table, index catalog.ID, what, on string, cascade bool) error {
	var details, because []string
	var doomed []catalog.InboundKey
	for _, in := range t.Inbound {
		from := t
		if in.Table != t.ID {
			from = x.Catalog.Table(in.Table)
		}
		if from == nil {
			continue
		}
		if fk := from.ForeignKeyByOID(in.Constraint); fk != nil && fk.RefIndex == index {
			doomed = append(doomed, in)
			if fk.Parent != 0 && referencesIndex(x, t, from.Parent, fk.Parent, index) { // messages name only the whole foreign key
				continue
			}
			details = append(details, "constraint "+fk.Name+" on table "+x.Catalog.QualifiedName(x.Ctx, from.Head())+" depends on "+on)
			because = append(because, "drop cascades to constraint "+fk.Name+" on table "+x.Catalog.QualifiedName(x.Ctx, from.Head()))
		}
	}
	if len(doomed) > 0 && !cascade {
		return change.ErrDependents(what, details)
	}
	x.NoteCascade(because)
	for _, in := range doomed {
		t.Inbound = slices.DeleteFunc(t.Inbound, func(i catalog.InboundKey) bool { return i == in })
		if err := updateLinked(x, t, in.Table, func(from *catalog.Table) { RemovePart(from, change.ForeignKeyPart, in.Constraint) }); err != nil {
			return err
		}
	}
	return nil
}

// referencesIndex reports whether the foreign key of a table references an index of t.
func referencesIndex(x *change.Txn, t *catalog.Table, table, key, index catalog.ID) bool {
	if table != t.ID {
		t = x.Catalog.Table(table)
	}
	return t != nil && slices.ContainsFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.OID == key && fk.RefIndex == index })
}
