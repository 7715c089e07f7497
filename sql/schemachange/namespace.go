package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (x *statement) createSchema(stmt *ast.CreateSchema) error {
	name := stmt.Name
	if db := x.coll.CurrentDatabase(); db != nil {
		if err := x.require(db, catalog.PrivCreate); err != nil {
			return err
		}
	}
	owner := x.s.UserID()
	if stmt.Authorization.Given() {
		role, err := x.role(stmt.Authorization)
		if err != nil {
			return err
		}
		if owner = role.ID; x.requireMember(owner) != nil {
			return x.requireMember(owner)
		}
		if name == "" {
			name = role.Name
		}
	}
	if strings.HasPrefix(name, "pg_") {
		return sqlstate.New(sqlstate.ReservedName, "unacceptable schema name %q", name).
			WithDetail("The prefix \"pg_\" is reserved for system schemas.")
	}
	id, err := x.coll.SchemaTaken(x.ctx, x.coll.Path.Database, name)
	if err != nil {
		return err
	}
	if id != 0 || name == catalog.InformationSchemaName {
		if stmt.IfNotExists {
			x.notice(sqlstate.DuplicateSchema, "schema %q already exists, skipping", name)
			return nil
		}
		return sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", name)
	}
	sc := &catalog.Schema{Header: catalog.Header{Name: name, Database: x.coll.Path.Database, Owner: owner}}
	if sc.ID, err = x.newID(); err != nil {
		return err
	}
	if err := x.coll.Put(x.ctx, sc); err != nil {
		return err
	}
	if len(stmt.Elements) == 0 {
		return nil
	}
	for _, el := range stmt.Elements {
		if err := placeElement(el, name); err != nil {
			return err
		}
	}
	// The elements are created in the new schema. The names that they use are looked up there first.
	return x.s.Within(sc, func() error {
		for _, el := range elementOrder(stmt.Elements) {
			if ix, ok := el.(*ast.CreateIndex); ok {
				// Build the index in this transaction, because no other transaction sees the table yet.
				err := x.checkMethod(ix)
				if err == nil {
					err = x.createIndexLocked(ix)
				}
				if err != nil {
					return err
				}
				continue
			}
			if err := x.execute(el); err != nil {
				return err
			}
		}
		return nil
	})
}

// placeElement adds the name of the new schema to an element of CREATE SCHEMA. The element must not name another schema.
func placeElement(el ast.Statement, schema string) error {
	var n *ast.ObjectName
	switch el := el.(type) {
	case *ast.CreateSequence:
		n = &el.Name
	case *ast.CreateTable:
		n = &el.Name
	case *ast.CreateView:
		n = &el.Name
	case *ast.CreateIndex:
		n = &el.Table
	case *ast.CreateTrigger:
		n = &el.Table
	default:
		return nil
	}
	if n.Schema != "" && n.Schema != schema {
		return sqlstate.New(sqlstate.InvalidSchemaDefinition, "CREATE specifies a schema (%s) different from the one being created (%s)", n.Schema, schema)
	}
	n.Schema = schema
	return nil
}

// elementOrder sorts the elements of CREATE SCHEMA as PostgreSQL does, so that they can refer to each other regardless of their
// order in the statement.
func elementOrder(elements []ast.Statement) []ast.Statement {
	rank := func(s ast.Statement) int {
		switch s.(type) {
		case *ast.CreateSequence:
			return 0
		case *ast.CreateTable:
			return 1
		case *ast.CreateView:
			return 2
		case *ast.CreateIndex:
			return 3
		case *ast.CreateTrigger:
			return 4
		}
		return 5
	}
	ordered := slices.Clone(elements)
	slices.SortStableFunc(ordered, func(a, b ast.Statement) int { return rank(a) - rank(b) })
	return ordered
}

func (x *statement) createDatabase(stmt *ast.CreateDatabase) error {
	if err := x.requireCreateDB("create database"); err != nil {
		return err
	}
	id, err := x.coll.DatabaseTaken(x.ctx, stmt.Name)
	if err != nil {
		return err
	}
	if id != 0 {
		if stmt.IfNotExists {
			x.notice(sqlstate.DuplicateDatabase, "database %q already exists, skipping", stmt.Name)
			return nil
		}
		return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", stmt.Name)
	}
	db := &catalog.Database{Header: catalog.Header{Name: stmt.Name, Owner: x.s.UserID()}, ConnLimit: -1}
	template := "template1"
	for _, o := range stmt.Options {
		switch value := optionText(o.Value); o.Name {
		case "owner":
			role, err := x.coll.Role(x.ctx, value)
			if err != nil {
				return err
			}
			if err := x.requireMember(role.ID); err != nil {
				return err
			}
			db.Owner = role.ID
		case "encoding":
			if v := strings.ToLower(strings.ReplaceAll(value, "-", "")); v != "utf8" && v != "unicode" && v != "default" {
				return unsupportedAt(o.Pos, "encoding %q", value)
			}
		case "locale", "lc_collate", "icu_locale":
			if language, _, _ := strings.Cut(value, "."); o.Value != nil && language != "C" && language != "POSIX" {
				x.warning(sqlstate.FeatureNotSupported, "locale %q is ignored; texts without a collation sort by bytes", value)
			}
		case "template":
			if o.Value != nil {
				template = value
			}
		default:
			if _, err := databaseOption(db, o); err != nil {
				return err
			}
		}
	}
	if db.ID, err = x.newID(); err != nil {
		return err
	}
	return x.copyDatabase(template, db)
}

func (x *statement) dropDatabase(stmt *ast.DropDatabase) error {
	id, err := x.coll.DatabaseTaken(x.ctx, stmt.Name)
	if err != nil {
		return err
	}
	if id == 0 {
		if stmt.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "database %q does not exist, skipping", stmt.Name)
			return nil
		}
		return sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", stmt.Name)
	}
	old := x.coll.ByID(id)
	if old == nil {
		return sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", stmt.Name)
	}
	if err := x.requireOwner(old); err != nil {
		return err
	}
	if id == x.coll.Path.Database {
		return sqlstate.New(sqlstate.ObjectInUse, "cannot drop the currently open database")
	}
	if _, err := x.droppedWith(old); err != nil { // so that FORCE ends no session in vain
		return err
	}
	if !stmt.Force {
		if err := x.checkNoActiveSlots(old.Head()); err != nil {
			return err
		}
	}
	// The sessions must end before the database is locked, because one of them may have the lock.
	if err := x.s.Vacate(x.ctx, old.Head(), stmt.Force); err != nil {
		return err
	}
	db, err := x.mutable(id)
	if err != nil {
		return err
	}
	members, err := x.droppedWith(db)
	if err != nil {
		return err
	}
	// Read all descriptors before the first one is removed, because reading a table also reads the types of its columns.
	for i, m := range members {
		if members[i], err = x.coll.Mutable(x.ctx, m.Head().ID); err != nil {
			return err
		}
	}
	for _, d := range members {
		if d == nil {
			continue // removed with the temporary tables of a session that has ended
		}
		if err := x.coll.Remove(x.ctx, d); err != nil {
			return err
		}
	}
	if err := x.coll.LargeObjects(x.ctx, id, func(o *catalog.LargeObject) error { return x.coll.RemoveLargeObject(x.ctx, o) }); err != nil {
		return err
	}
	// Sessions may have logged in while the statement waited for locks.
	if err := x.s.Vacate(x.ctx, old.Head(), stmt.Force); err != nil {
		return err
	}
	return x.coll.Remove(x.ctx, db)
}

// droppedWith returns the objects of a database. It returns an error if the database is a template or has a subscription.
func (x *statement) droppedWith(db catalog.Descriptor) (members []catalog.Descriptor, err error) {
	if d, ok := db.(*catalog.Database); ok && d.Template {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot drop a template database")
	}
	for d := range x.coll.All {
		if d.Head().Database == db.Head().ID {
			members = append(members, d)
		}
	}
	return members, checkNoSubscriptions(db.Head().Name, members)
}

// checkNoActiveSlots returns an error if a consumer uses a replication slot of a database.
func (x *statement) checkNoActiveSlots(db *catalog.Header) error {
	n, err := x.s.ActiveSlots(x.ctx, db.ID)
	if err != nil || n == 0 {
		return err
	}
	e := sqlstate.New(sqlstate.ObjectInUse, "database %q is used by an active logical replication slot", db.Name)
	if n == 1 {
		return e.WithDetail("There is 1 active slot.")
	}
	return e.WithDetail("There are %d active slots.", n)
}
