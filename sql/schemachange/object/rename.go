package object

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/datatype"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/publish"
	"github.com/spanlite/spanlite/sql/schemachange/search"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/schemachange/view"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Rename runs ALTER ... RENAME.
func Rename(x *change.Txn, stmt *ast.Rename) error {
	name := bind.ObjectName(stmt.Object)
	switch stmt.Kind {
	case ast.ObjectTable, ast.ObjectView, ast.ObjectSequence, ast.ObjectMaterializedView, ast.ObjectIndex:
		t, ix, err := x.Catalog.ResolveIndex(x.Ctx, name)
		if err != nil {
			return err
		}
		if ix != nil {
			if err := x.RequireIndexOwner(t, ix); err != nil {
				return err
			}
			return renameIndex(x, t, ix.OID, stmt.New)
		}
		rel, err := x.Catalog.LookupRelation(x.Ctx, name)
		if err != nil {
			return err
		}
		if rel == nil {
			if err := table.NotComposite(x, name, stmt.Kind); err != nil {
				return err
			}
			return missing(x, stmt.IfExists, name, sqlstate.UndefinedTable, "relation")
		}
		if stmt.Kind != ast.ObjectTable && stmt.Kind != ast.ObjectIndex { // ALTER TABLE also renames other kinds of relations
			if err := change.RequireKind(rel, stmt.Kind); err != nil {
				return err
			}
		}
		return renameRelation(x, rel, stmt)
	case ast.ObjectColumn:
		if t, err := x.Catalog.LookupComposite(x.Ctx, name); err != nil || t != nil || stmt.Of == ast.ObjectType {
			return datatype.RenameAttribute(x, stmt)
		}
		rel, err := x.Catalog.LookupRelation(x.Ctx, name)
		if err != nil {
			return err
		}
		if rel == nil {
			return missing(x, stmt.IfExists, name, sqlstate.UndefinedTable, "relation")
		}
		if err := x.RequireOwner(rel); err != nil {
			return err
		}
		t, ok := rel.(*catalog.Table)
		if !ok {
			return table.RenameColumn(x, rel, stmt.Old, stmt.New)
		}
		if t.OfType != 0 {
			return sqlstate.New(sqlstate.WrongObjectType, "cannot rename column of typed table")
		}
		if stmt.Only && len(t.ChildrenOf()) > 0 {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "inherited column %q must be renamed in child tables too", stmt.Old)
		}
		return table.RenameColumns(x, t, stmt.Old, stmt.New)
	case ast.ObjectConstraint:
		if oid, err := x.Catalog.LookupOID(x.Ctx, name); err != nil {
			return err
		} else if oid == 0 && stmt.IfExists {
			return missing(x, stmt.IfExists, name, sqlstate.UndefinedTable, "relation")
		}
		t, err := x.Catalog.ResolveTable(x.Ctx, name)
		if err != nil {
			return err
		}
		if err := x.RequireOwner(t); err != nil {
			return err
		}
		return renameConstraints(x, t, stmt)
	case ast.ObjectPolicy:
		return change.WithoutPosition(view.RenamePolicy(x, stmt))
	case ast.ObjectStatistics:
		return tabledef.RenameStatistics(x, stmt.Object, stmt.New, "")
	case ast.ObjectCollation:
		return search.RenameCollation(x, stmt.Object, stmt.New, "")
	case ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
		return search.RenameTextSearch(x, change.DescriptorKinds[stmt.Kind], stmt.Object, stmt.New, "")
	case ast.ObjectSubscription:
		return publish.RenameSubscription(x, stmt)
	case ast.ObjectRule:
		return view.RenameRule(x, stmt)
	case ast.ObjectTrigger:
		return table.RenameTrigger(x, stmt)
	case ast.ObjectEventTrigger:
		return function.RenameEventTrigger(x, stmt)
	case ast.ObjectPublication:
		return publish.RenamePublication(x, stmt)
	case ast.ObjectSchema:
		return renameSchema(x, stmt)
	case ast.ObjectDatabase:
		db, err := x.Catalog.Database(x.Ctx, stmt.Object.Name)
		if err != nil {
			return err
		}
		if err := x.RequireOwner(db); err != nil {
			return err
		}
		if err := x.RequireCreateDB("rename database"); err != nil {
			return err
		}
		if db.ID == x.Catalog.Path.Database {
			return sqlstate.New(sqlstate.FeatureNotSupported, "current database cannot be renamed")
		}
		id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassDatabase, stmt.New)
		if err != nil {
			return err
		}
		if id != 0 {
			return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", stmt.New)
		}
		return x.SetName(db.ID, stmt.New)
	case ast.ObjectRole:
		return auth.RenameRole(x, stmt)
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return function.Change(x, stmt.Kind, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args}, func(f *catalog.Function) error {
			f.Name = stmt.New
			return nil
		})
	case ast.ObjectDomainConstraint:
		return datatype.RenameDomainConstraint(x, stmt)
	case ast.ObjectType, ast.ObjectDomain:
		d, err := datatype.NamedType(x, name, false)
		if err != nil {
			return err
		}
		if d == nil {
			return missing(x, stmt.IfExists, name, sqlstate.UndefinedObject, "type")
		}
		if err := x.RequireOwner(d); err != nil {
			return err
		}
		if _, err := x.ClaimName(d.Schema, stmt.New, false); err != nil {
			return err
		}
		return x.SetName(d.ID, stmt.New)
	}
	return change.UnsupportedAt(stmt.Pos, "ALTER %s RENAME", stmt.Kind)
}

func renameRelation(x *change.Txn, rel catalog.Relation, stmt *ast.Rename) error {
	h := rel.Head()
	if rel.DescKind() == catalog.KindVirtual {
		return change.ErrSystemCatalog(h.Name)
	}
	if err := x.RequireOwner(rel); err != nil {
		return err
	}
	if container := x.Container(rel); container != nil {
		if err := x.Require(container, catalog.PrivCreate); err != nil {
			return err
		}
	}
	if _, err := x.ClaimName(h.Schema, stmt.New, false); err != nil {
		return err
	}
	return x.SetName(h.ID, stmt.New)
}

func renameIndex(x *change.Txn, old *catalog.Table, oid catalog.ID, name string) error {
	if _, err := x.ClaimName(old.Schema, name, false); err != nil {
		return err
	}
	return x.AtLevel(change.ShareUpdateExclusiveLock).UpdateTable(old.ID, func(t *catalog.Table) {
		if ix := t.IndexByOID(oid); ix != nil {
			ix.Name = name
		}
	})
}

// renameConstraints renames a constraint of a table. It also renames an inherited CHECK or NOT NULL constraint in the children.
func renameConstraints(x *change.Txn, t *catalog.Table, stmt *ast.Rename) error {
	column := t.NotNullByName(stmt.Old)
	passes := func(p *catalog.Table) bool {
		if column != nil {
			c, _, ok := p.ColumnByName(column.Name)
			return ok && c.PassesNotNull()
		}
		k := p.CheckByName(stmt.Old)
		return k != nil && !k.NoInherit
	}
	if !passes(t) {
		return renameConstraint(x, t, stmt.Old, stmt.New)
	}
	if stmt.Only && len(t.ChildrenOf()) > 0 {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "inherited constraint %q must be renamed in child tables too", stmt.Old)
	}
	tree, err := x.LockFamily(t.ID)
	if err != nil {
		return err
	}
	for _, c := range tree {
		for _, p := range x.Catalog.ParentsOf(c) {
			if !slices.ContainsFunc(tree, func(t *catalog.Table) bool { return t.ID == p.ID }) && passes(p) {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot rename inherited constraint %q", stmt.Old)
			}
		}
	}
	for _, c := range tree {
		if err := renameConstraint(x, c, stmt.Old, stmt.New); err != nil {
			return err
		}
	}
	return nil
}

func renameConstraint(x *change.Txn, old *catalog.Table, from, to string) error {
	if ix := old.IndexByName(from); ix != nil && ix.Constraint != 0 {
		return renameIndex(x, old, ix.OID, to)
	}
	t, err := x.MutableTable(old.ID)
	if err != nil {
		return err
	}
	if change.ConstraintNamed(t, to) {
		return tabledef.DuplicateConstraint(t, to)
	}
	if k := t.CheckByName(from); k != nil {
		k.Name = to
	} else if c := t.NotNullByName(from); c != nil {
		c.Required.Name = to
	} else if fk := t.ForeignKeyByName(from); fk != nil {
		fk.Name = to
	} else {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", from, t.Name)
	}
	return x.Catalog.Put(x.Ctx, t)
}

func renameSchema(x *change.Txn, stmt *ast.Rename) error {
	sc, err := x.Catalog.Schema(x.Ctx, stmt.Object.Name)
	if err != nil {
		return err
	}
	if err := x.RequireOwner(sc); err != nil {
		return err
	}
	if db := x.Catalog.CurrentDatabase(); db != nil {
		if err := x.Require(db, catalog.PrivCreate); err != nil {
			return err
		}
	}
	if sc.Temporary() {
		return sqlstate.Unsupported("a new name for a temporary schema")
	}
	id, err := lockSchemaName(x, stmt.New)
	if err != nil {
		return err
	}
	if id != 0 {
		return sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", stmt.New)
	}
	// SetName waits for the transactions that add objects to the schema, so it precedes the search for them.
	if err := x.SetName(sc.ID, stmt.New); err != nil {
		return err
	}
	var members []catalog.ID
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, sc.ID) {
		if d.Head().Schema == sc.ID {
			members = append(members, d.Head().ID)
		}
	}
	for _, id := range members {
		if _, ok := x.Catalog.ByID(id).(*catalog.Type); ok { // a type contains the name of its schema (catalog.Type.SQLType)
			if err := x.Touch(id); err != nil {
				return err
			}
		}
	}
	return nil
}

// SetSchema executes ALTER ... SET SCHEMA.
func SetSchema(x *change.Txn, stmt *ast.AlterSchema) error {
	switch stmt.Kind {
	case ast.ObjectStatistics:
		return tabledef.RenameStatistics(x, stmt.Object, "", stmt.Schema)
	case ast.ObjectCollation:
		return search.RenameCollation(x, stmt.Object, "", stmt.Schema)
	case ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
		return search.RenameTextSearch(x, change.DescriptorKinds[stmt.Kind], stmt.Object, "", stmt.Schema)
	case ast.ObjectExtension:
		return moveExtension(x, stmt)
	}
	name := bind.ObjectName(stmt.Object)
	if stmt.IfExists {
		if oid, err := x.Catalog.LookupOID(x.Ctx, name); err != nil {
			return err
		} else if oid == 0 {
			return missing(x, true, name, sqlstate.UndefinedTable, "relation")
		}
	}
	to, err := x.TargetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: stmt.Schema, Name: stmt.Object.Name})
	if err != nil {
		return err
	}
	if stmt.Kind == ast.ObjectOperator {
		return function.MoveOperator(x, stmt, to)
	}
	if function.IsRoutine(stmt.Kind) {
		return function.Change(x, stmt.Kind, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args}, func(f *catalog.Function) error {
			if err := x.MayMove(f.Schema, to); err != nil {
				return err
			}
			f.Schema = to.ID
			return nil
		})
	}
	var target catalog.Descriptor
	if stmt.Kind == ast.ObjectType || stmt.Kind == ast.ObjectDomain {
		if rel := relationOfRowType(x, name); rel != nil && stmt.Kind == ast.ObjectType && rel.Head().Schema != to.ID { // the schemas come first
			if err := cmp.Or(x.RequireOwner(rel), x.MayMove(rel.Head().Schema, to)); err != nil {
				return err
			}
		}
		t, err := datatype.NamedType(x, name, false)
		if err != nil {
			return err
		}
		if t == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", name.String())
		}
		target = t
	} else if target, err = x.Catalog.LookupRelation(x.Ctx, name); err != nil {
		return err
	}
	if target == nil {
		if err := table.NotComposite(x, name, stmt.Kind); err != nil {
			return err
		}
		return catalog.UndefinedRelation(name)
	}
	if err := x.RequireOwner(target); err != nil {
		return err
	}
	if seq, ok := target.(*catalog.Sequence); ok && seq.OwnedBy.Table != 0 {
		return tabledef.BelongsToTable(x, seq, "cannot move an owned sequence into another schema")
	}
	if err := x.MayMove(target.Head().Schema, to); err != nil {
		return err
	}
	return moveRelation(x, target, to)
}

// relationOfRowType returns the relation whose row type has a name, or nil.
func relationOfRowType(x *change.Txn, name catalog.Name) catalog.Relation {
	t, _ := x.Catalog.LookupType(x.Ctx, name) // datatype.NamedType reports the error
	if t == nil || t.IsArray() {
		return nil
	}
	rel, _ := x.Catalog.Owner(catalog.ID(t.OID)).(catalog.Relation)
	return rel
}

// moveRelation moves a type, or a relation with its indexes and sequences, to another schema.
func moveRelation(x *change.Txn, target catalog.Descriptor, to *catalog.Schema) error {
	if target.Head().Schema == to.ID {
		return nil
	}
	move := func(id catalog.ID) error {
		d, err := x.Mutable(id)
		if err != nil {
			return err
		}
		if taken, err := x.Catalog.NameTaken(x.Ctx, to.ID, d.Head().Name); err != nil {
			return err
		} else if taken != 0 {
			code, what := sqlstate.DuplicateTable, "relation"
			if d.DescKind() == catalog.KindType {
				code, what = sqlstate.DuplicateObject, "type"
			}
			return sqlstate.New(code, "%s %q already exists in schema %q", what, d.Head().Name, to.Name)
		}
		if t, ok := d.(*catalog.Table); ok {
			for ix := range t.AllIndexes {
				if !ix.Hidden {
					if _, err := x.ClaimName(to.ID, ix.Name, false); err != nil {
						return err
					}
				}
			}
		}
		d.Head().Schema = to.ID
		return x.Catalog.Put(x.Ctx, d)
	}
	if err := move(target.Head().ID); err != nil {
		return err
	}
	for _, id := range tabledef.OwnedSequences(x, target.Head().ID) {
		if err := move(id); err != nil {
			return err
		}
	}
	return nil
}
