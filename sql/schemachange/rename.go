package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (x *statement) rename(stmt *ast.Rename) error {
	name := bind.ObjectName(stmt.Object)
	missing := func(code sqlstate.Code, what string) error {
		if stmt.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "%s %q does not exist, skipping", what, name.String())
			return nil
		}
		return sqlstate.New(code, "%s %q does not exist", what, name.String())
	}
	switch stmt.Kind {
	case ast.ObjectTable, ast.ObjectView, ast.ObjectSequence, ast.ObjectMaterializedView, ast.ObjectIndex:
		t, ix, err := x.coll.ResolveIndex(x.ctx, name)
		if err != nil {
			return err
		}
		if ix != nil {
			if err := x.requireIndexOwner(t, ix); err != nil {
				return err
			}
			return x.renameIndex(t, ix.OID, stmt.New)
		}
		rel, err := x.coll.LookupRelation(x.ctx, name)
		if err != nil {
			return err
		}
		if rel == nil {
			if err := x.notComposite(name, stmt.Kind); err != nil {
				return err
			}
			return missing(sqlstate.UndefinedTable, "relation")
		}
		if stmt.Kind != ast.ObjectTable && stmt.Kind != ast.ObjectIndex { // ALTER TABLE also renames other kinds of relations
			if err := requireKind(rel, stmt.Kind); err != nil {
				return err
			}
		}
		return x.renameRelation(rel, stmt)
	case ast.ObjectColumn:
		if t, err := x.coll.LookupComposite(x.ctx, name); err != nil || t != nil || stmt.Of == ast.ObjectType {
			return x.renameAttribute(stmt)
		}
		rel, err := x.coll.LookupRelation(x.ctx, name)
		if err != nil {
			return err
		}
		if rel == nil {
			return missing(sqlstate.UndefinedTable, "relation")
		}
		if err := x.requireOwner(rel); err != nil {
			return err
		}
		t, ok := rel.(*catalog.Table)
		if !ok {
			return x.renameColumn(rel, stmt.Old, stmt.New)
		}
		if t.OfType != 0 {
			return sqlstate.New(sqlstate.WrongObjectType, "cannot rename column of typed table")
		}
		if stmt.Only && len(t.ChildrenOf()) > 0 {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "inherited column %q must be renamed in child tables too", stmt.Old)
		}
		return x.renameColumns(t, stmt.Old, stmt.New)
	case ast.ObjectConstraint:
		if oid, err := x.coll.LookupOID(x.ctx, name); err != nil {
			return err
		} else if oid == 0 && stmt.IfExists {
			return missing(sqlstate.UndefinedTable, "relation")
		}
		t, err := x.coll.ResolveTable(x.ctx, name)
		if err != nil {
			return err
		}
		if err := x.requireOwner(t); err != nil {
			return err
		}
		return x.renameConstraints(t, stmt)
	case ast.ObjectPolicy:
		return unplaced(x.renamePolicy(stmt))
	case ast.ObjectStatistics:
		return x.renameStatistics(stmt.Object, stmt.New, "")
	case ast.ObjectCollation:
		return x.renameCollation(stmt.Object, stmt.New, "")
	case ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
		return x.renameTextSearch(textSearchKind(stmt.Kind), stmt.Object, stmt.New, "")
	case ast.ObjectSubscription:
		return x.renameSubscription(stmt)
	case ast.ObjectRule:
		return x.renameRule(stmt)
	case ast.ObjectTrigger:
		return x.renameTrigger(stmt)
	case ast.ObjectEventTrigger:
		return x.renameEventTrigger(stmt)
	case ast.ObjectPublication:
		return x.renamePublication(stmt)
	case ast.ObjectSchema:
		return x.renameSchema(stmt)
	case ast.ObjectDatabase:
		db, err := x.coll.Database(x.ctx, stmt.Object.Name)
		if err != nil {
			return err
		}
		if err := x.requireOwner(db); err != nil {
			return err
		}
		if err := x.requireCreateDB("rename database"); err != nil {
			return err
		}
		if db.ID == x.coll.Path.Database {
			return sqlstate.New(sqlstate.FeatureNotSupported, "current database cannot be renamed")
		}
		id, err := x.coll.DatabaseTaken(x.ctx, stmt.New)
		if err != nil {
			return err
		}
		if id != 0 {
			return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", stmt.New)
		}
		return x.setName(db.ID, stmt.New)
	case ast.ObjectRole:
		return x.renameRole(stmt)
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return x.changeFunction(stmt.Kind, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args}, func(f *catalog.Function) error {
			f.Name = stmt.New
			return nil
		})
	case ast.ObjectDomainConstraint:
		return x.renameDomainConstraint(stmt)
	case ast.ObjectType, ast.ObjectDomain:
		d, err := x.namedType(name, false)
		if err != nil {
			return err
		}
		if d == nil {
			return missing(sqlstate.UndefinedObject, "type")
		}
		if err := x.requireOwner(d); err != nil {
			return err
		}
		if _, err := x.claimName(d.Schema, stmt.New, false); err != nil {
			return err
		}
		return x.setName(d.ID, stmt.New)
	}
	return unsupportedAt(stmt.Pos, "ALTER %s RENAME", stmt.Kind)
}

func (x *statement) setName(id catalog.ID, name string) error {
	d, err := x.mutable(id)
	if err != nil {
		return err
	}
	d.Head().Name = name
	return x.coll.Put(x.ctx, d)
}

func (x *statement) renameRelation(rel catalog.Relation, stmt *ast.Rename) error {
	h := rel.Head()
	if rel.DescKind() == catalog.KindVirtual {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", h.Name)
	}
	if err := x.requireOwner(rel); err != nil {
		return err
	}
	if container := x.container(rel); container != nil {
		if err := x.require(container, catalog.PrivCreate); err != nil {
			return err
		}
	}
	if _, err := x.claimName(h.Schema, stmt.New, false); err != nil {
		return err
	}
	d, err := x.mutable(h.ID)
	if err != nil {
		return err
	}
	d.Head().Name = stmt.New
	return x.coll.Put(x.ctx, d)
}

func (x *statement) renameIndex(old *catalog.Table, oid catalog.ID, name string) error {
	if _, err := x.claimName(old.Schema, name, false); err != nil {
		return err
	}
	t, err := x.mutableTable(old.ID)
	if err != nil {
		return err
	}
	if ix := t.IndexByOID(oid); ix != nil {
		ix.Name = name
	}
	return x.coll.Put(x.ctx, t)
}

// renameConstraints renames a constraint of a table. It also renames an inherited check constraint in the children.
func (x *statement) renameConstraints(t *catalog.Table, stmt *ast.Rename) error {
	i := slices.IndexFunc(t.Checks, func(k catalog.Check) bool { return k.Name == stmt.Old })
	if i < 0 || t.Checks[i].NoInherit {
		return x.renameConstraint(t, stmt.Old, stmt.New)
	}
	if stmt.Only && len(t.ChildrenOf()) > 0 {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "inherited constraint %q must be renamed in child tables too", stmt.Old)
	}
	tree, err := x.lockFamily(t.ID)
	if err != nil {
		return err
	}
	for _, c := range tree {
		for _, p := range x.coll.ParentsOf(c) {
			if !slices.ContainsFunc(tree, func(t *catalog.Table) bool { return t.ID == p.ID }) && slices.ContainsFunc(p.Checks, func(k catalog.Check) bool { return k.Name == stmt.Old && !k.NoInherit }) {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot rename inherited constraint %q", stmt.Old)
			}
		}
	}
	for _, c := range tree {
		if err := x.renameConstraint(c, stmt.Old, stmt.New); err != nil {
			return err
		}
	}
	return nil
}

func (x *statement) renameConstraint(old *catalog.Table, from, to string) error {
	if ix := old.IndexByName(from); ix != nil && ix.Constraint != 0 {
		return x.renameIndex(old, ix.OID, to)
	}
	t, err := x.mutableTable(old.ID)
	if err != nil {
		return err
	}
	if constraintNamed(t, to) {
		return duplicateConstraint(t, to)
	}
	for i := range t.Checks {
		if t.Checks[i].Name == from {
			t.Checks[i].Name = to
			return x.coll.Put(x.ctx, t)
		}
	}
	for i := range t.ForeignKeys {
		if t.ForeignKeys[i].Name == from {
			t.ForeignKeys[i].Name = to
			return x.coll.Put(x.ctx, t)
		}
	}
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", from, t.Name)
}

// renameColumns renames a column of a table and its children.
func (x *statement) renameColumns(t *catalog.Table, from, to string) error {
	tree, err := x.lockFamily(t.ID)
	if err != nil {
		return err
	}
	for _, c := range tree {
		for _, p := range x.coll.ParentsOf(c) {
			if _, _, ok := p.ColumnByName(from); ok && !slices.ContainsFunc(tree, func(t *catalog.Table) bool { return t.ID == p.ID }) {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot rename inherited column %q", from)
			}
		}
	}
	for _, c := range tree {
		if err := x.renameColumn(x.coll.Table(c.ID), from, to); err != nil {
			return err
		}
	}
	return nil
}

func (x *statement) renameColumn(rel catalog.Relation, from, to string) error {
	h := rel.Head()
	d, err := x.mutable(h.ID)
	if err != nil {
		return err
	}
	var cols []catalog.Column
	switch d := d.(type) {
	case *catalog.Table:
		cols = d.Columns
	case *catalog.View:
		cols = d.Columns
	default:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot rename columns of relation %q", h.Name)
	}
	at := slices.IndexFunc(cols, func(c catalog.Column) bool { return c.Name == from && !c.Dropped && !c.Hidden })
	if at < 0 {
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", from)
	}
	if slices.ContainsFunc(cols, func(c catalog.Column) bool { return c.Name == to && !c.Dropped }) {
		return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", to, h.Name)
	}
	if _, table := d.(*catalog.Table); table && catalog.SystemColumn(to) != nil {
		return sqlstate.New(sqlstate.DuplicateColumn, "column name %q conflicts with a system column name", to)
	}
	cols[at].Name = to
	return x.coll.Put(x.ctx, d)
}

func (x *statement) renameSchema(stmt *ast.Rename) error {
	sc, err := x.coll.Schema(x.ctx, stmt.Object.Name)
	if err != nil {
		return err
	}
	if err := x.requireOwner(sc); err != nil {
		return err
	}
	if db := x.coll.CurrentDatabase(); db != nil {
		if err := x.require(db, catalog.PrivCreate); err != nil {
			return err
		}
	}
	if strings.HasPrefix(stmt.New, "pg_") {
		return sqlstate.New(sqlstate.ReservedName, "unacceptable schema name %q", stmt.New).
			WithDetail("The prefix \"pg_\" is reserved for system schemas.")
	}
	id, err := x.coll.SchemaTaken(x.ctx, x.coll.Path.Database, stmt.New)
	if err != nil {
		return err
	}
	if id != 0 {
		return sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", stmt.New)
	}
	var members []catalog.ID
	for d := range x.coll.All {
		if d.Head().Schema == sc.ID {
			members = append(members, d.Head().ID)
		}
	}
	if err := x.setName(sc.ID, stmt.New); err != nil {
		return err
	}
	for _, id := range members {
		if _, ok := x.coll.ByID(id).(*catalog.Type); ok { // a type contains the name of its schema (catalog.Type.SQLType)
			d, err := x.mutable(id)
			if err != nil {
				return err
			}
			if err := x.coll.Put(x.ctx, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// setSchema executes ALTER ... SET SCHEMA.
func (x *statement) setSchema(stmt *ast.AlterSchema) error {
	if stmt.Kind == ast.ObjectStatistics {
		return x.renameStatistics(stmt.Object, "", stmt.Schema)
	}
	if stmt.Kind == ast.ObjectCollation {
		return x.renameCollation(stmt.Object, "", stmt.Schema)
	}
	if kind := textSearchKind(stmt.Kind); kind != 0 {
		return x.renameTextSearch(kind, stmt.Object, "", stmt.Schema)
	}
	if stmt.Kind == ast.ObjectExtension {
		return x.moveExtension(stmt)
	}
	name := bind.ObjectName(stmt.Object)
	if stmt.IfExists {
		if oid, err := x.coll.LookupOID(x.ctx, name); err != nil {
			return err
		} else if oid == 0 {
			x.notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", name.String())
			return nil
		}
	}
	to, err := x.targetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: stmt.Schema, Name: stmt.Object.Name})
	if err != nil {
		return err
	}
	if stmt.Kind == ast.ObjectOperator {
		return x.moveOperator(stmt, to)
	}
	if isRoutine(stmt.Kind) {
		return x.changeFunction(stmt.Kind, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args}, func(f *catalog.Function) error {
			if err := x.mayMove(f.Schema, to); err != nil {
				return err
			}
			f.Schema = to.ID
			return nil
		})
	}
	var target catalog.Descriptor
	if stmt.Kind == ast.ObjectType || stmt.Kind == ast.ObjectDomain {
		t, err := x.namedType(name, false)
		if err != nil {
			return err
		}
		if t == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", name.String())
		}
		target = t
	} else {
		rel, err := x.coll.LookupRelation(x.ctx, name)
		if err != nil {
			return err
		}
		if rel != nil {
			target = rel
		}
	}
	if target == nil {
		if err := x.notComposite(name, stmt.Kind); err != nil {
			return err
		}
		return catalog.UndefinedRelation(name)
	}
	if err := x.requireOwner(target); err != nil {
		return err
	}
	if seq, ok := target.(*catalog.Sequence); ok && seq.OwnedBy.Table != 0 {
		return x.belongsToTable(seq, "cannot move an owned sequence into another schema")
	}
	if err := x.mayMove(target.Head().Schema, to); err != nil {
		return err
	}
	if target.Head().Schema == to.ID {
		return nil
	}
	move := func(id catalog.ID) error {
		d, err := x.mutable(id)
		if err != nil {
			return err
		}
		if taken, err := x.coll.NameTaken(x.ctx, to.ID, d.Head().Name); err != nil {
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
					if _, err := x.claimName(to.ID, ix.Name, false); err != nil {
						return err
					}
				}
			}
		}
		d.Head().Schema = to.ID
		return x.coll.Put(x.ctx, d)
	}
	id := target.Head().ID
	if err := move(id); err != nil {
		return err
	}
	var owned []catalog.ID
	for d := range x.coll.All {
		if seq, ok := d.(*catalog.Sequence); ok && seq.OwnedBy.Table == id {
			owned = append(owned, seq.ID)
		}
	}
	for _, id := range owned {
		if err := move(id); err != nil {
			return err
		}
	}
	return nil
}
