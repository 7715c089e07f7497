package object

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/clone"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/publish"
	"github.com/spanlite/spanlite/sql/schemachange/search"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// CreateSchema runs CREATE SCHEMA and the statements in it.
func CreateSchema(x *change.Txn, stmt *ast.CreateSchema) error {
	name := stmt.Name
	if db := x.Catalog.CurrentDatabase(); db != nil {
		if err := x.Require(db, catalog.PrivCreate); err != nil {
			return err
		}
	}
	owner := x.Session.UserID()
	if stmt.Authorization.Given() {
		role, err := x.Role(stmt.Authorization)
		if err != nil {
			return err
		}
		if err := x.RequireSetRole(role.ID); err != nil {
			return err
		}
		owner, name = role.ID, cmp.Or(name, role.Name)
	}
	id, err := lockSchemaName(x, name)
	if err != nil {
		return err
	}
	if id != 0 || name == catalog.InformationSchemaName {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", name))
	}
	sc := &catalog.Schema{Name: name, Database: x.Catalog.Path.Database, Owner: owner}
	if err := x.PutNew(sc); err != nil {
		return err
	}
	elements, err := placeElements(stmt.Elements, name)
	if len(elements) == 0 || err != nil {
		return err
	}
	// The elements are created in the new schema. The names that they use are looked up there first.
	return x.Session.Within(sc, func() error {
		for _, el := range elements {
			var err error
			if ix, ok := el.(*ast.CreateIndex); !ok {
				err = x.Execute(el)
			} else if err = index.CheckMethod(x, ix); err == nil {
				err = table.CreateIndexLocked(x, ix) // in this transaction, because no other one sees the table yet
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// lockSchemaName locks a new name for a schema. It returns the schema that has this name, or 0.
func lockSchemaName(x *change.Txn, name string) (catalog.ID, error) {
	if strings.HasPrefix(name, "pg_") {
		return 0, sqlstate.New(sqlstate.ReservedName, "unacceptable schema name %q", name).
			WithDetail("The prefix \"pg_\" is reserved for system schemas.")
	}
	return x.Catalog.LockName(x.Ctx, x.Catalog.Path.Database, catalog.ClassSchema, name)
}

// placeElements adds the name of the new schema to the elements of CREATE SCHEMA. They must not name another schema. It returns them
// in PostgreSQL's order, so that they can refer to each other regardless of their order in the statement.
func placeElements(elements []ast.Statement, schema string) ([]ast.Statement, error) {
	var sequences, tables, views, indexes, triggers, others []ast.Statement
	for _, el := range elements {
		var n *ast.ObjectName
		switch el := el.(type) {
		case *ast.CreateSequence:
			n, sequences = &el.Name, append(sequences, el)
		case *ast.CreateTable:
			n, tables = &el.Name, append(tables, el)
		case *ast.CreateView:
			n, views = &el.Name, append(views, el)
		case *ast.CreateIndex:
			n, indexes = &el.Table, append(indexes, el)
		case *ast.CreateTrigger:
			n, triggers = &el.Table, append(triggers, el)
		default:
			others = append(others, el)
			continue
		}
		if n.Schema != "" && n.Schema != schema {
			return nil, sqlstate.New(sqlstate.InvalidSchemaDefinition, "CREATE specifies a schema (%s) different from the one being created (%s)", n.Schema, schema)
		}
		n.Schema = schema
	}
	return slices.Concat(sequences, tables, views, indexes, triggers, others), nil
}

// CreateDatabase runs CREATE DATABASE.
func CreateDatabase(x *change.Txn, stmt *ast.CreateDatabase) error {
	if err := x.RequireCreateDB("create database"); err != nil {
		return err
	}
	id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassDatabase, stmt.Name)
	if err != nil {
		return err
	}
	if id != 0 {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", stmt.Name))
	}
	db := &catalog.Database{Name: stmt.Name, Owner: x.Session.UserID(), ConnLimit: -1}
	template := "template1"
	for _, o := range stmt.Options {
		switch value := change.OptionText(o.Value); o.Name {
		case "owner":
			role, err := x.Catalog.Role(x.Ctx, value)
			if err != nil {
				return err
			}
			if err := x.RequireSetRole(role.ID); err != nil {
				return err
			}
			db.Owner = role.ID
		case "encoding":
			if v := strings.ToLower(strings.ReplaceAll(value, "-", "")); v != "utf8" && v != "unicode" && v != "default" {
				return change.UnsupportedAt(o.Pos, "encoding %q", value)
			}
		case "template":
			if o.Value != nil {
				template = value
			}
		default:
			if _, err := auth.DatabaseOption(db, o); err != nil {
				return err
			}
		}
	}
	if db.ID, err = x.NewID(); err != nil {
		return err
	}
	source := clone.Template{Name: template}
	if stmt.AsOf != nil {
		if source.At, err = x.Session.PastTime(stmt.AsOf); err != nil {
			return err
		}
	}
	return clone.CopyDatabase(x, source, db, func(of catalog.DatabaseLocale) (catalog.DatabaseLocale, error) {
		return search.DatabaseLocale(x, stmt.Options, of)
	})
}

// DropDatabase runs DROP DATABASE.
func DropDatabase(x *change.Txn, stmt *ast.DropDatabase) error {
	id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassDatabase, stmt.Name)
	if err != nil {
		return err
	}
	if id == 0 {
		return x.IfExists(stmt.IfExists, sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", stmt.Name))
	}
	old := x.Catalog.ByID(id)
	if old == nil {
		return sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", stmt.Name)
	}
	if err := x.RequireOwner(old); err != nil {
		return err
	}
	if id == x.Catalog.Path.Database {
		return sqlstate.New(sqlstate.ObjectInUse, "cannot drop the currently open database")
	}
	if _, err := droppedWith(x, old); err != nil { // so that FORCE ends no session in vain
		return err
	}
	if !stmt.Force {
		if err := checkNoActiveSlots(x, old.Head()); err != nil {
			return err
		}
	}
	// The sessions must end before the database is locked, because one of them may have the lock.
	if err := x.Session.Vacate(x.Ctx, old.Head(), stmt.Force); err != nil {
		return err
	}
	db, err := x.Mutable(id)
	if err != nil {
		return err
	}
	members, err := droppedWith(x, db)
	if err != nil {
		return err
	}
	// Read all descriptors before the first one is removed, because reading a table also reads the types of its columns.
	for i, m := range members {
		if members[i], err = x.Catalog.Mutable(x.Ctx, m.Head().ID); err != nil {
			return err
		}
	}
	for _, d := range members {
		if d == nil {
			continue // removed with the temporary tables of a session that has ended
		}
		if err := x.Catalog.Remove(x.Ctx, d); err != nil {
			return err
		}
	}
	if err := x.Catalog.LargeObjects().All(x.Ctx, id, func(o *catalog.LargeObject) error { return x.Catalog.LargeObjects().Remove(x.Ctx, o) }); err != nil {
		return err
	}
	if err := auth.ForgetDatabase(x, id); err != nil {
		return err
	}
	// Sessions may have logged in while the statement waited for locks.
	if err := x.Session.Vacate(x.Ctx, old.Head(), stmt.Force); err != nil {
		return err
	}
	return x.Catalog.Remove(x.Ctx, db)
}

// droppedWith returns the objects of a database. It returns an error if the database is a template or has a subscription.
func droppedWith(x *change.Txn, db catalog.Descriptor) (members []catalog.Descriptor, err error) {
	if d, ok := db.(*catalog.Database); ok && d.Template {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot drop a template database")
	}
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, db.Head().ID) {
		if d.Head().Database == db.Head().ID {
			members = append(members, d)
		}
	}
	return members, publish.CheckNoSubscriptions(db.Head().Name, members)
}

// checkNoActiveSlots returns an error if a consumer uses a replication slot of a database.
func checkNoActiveSlots(x *change.Txn, db *catalog.Header) error {
	n, err := x.Session.ActiveSlots(x.Ctx, db.ID)
	if err != nil || n == 0 {
		return err
	}
	e := sqlstate.New(sqlstate.ObjectInUse, "database %q is used by an active logical replication slot", db.Name)
	if n == 1 {
		return e.WithDetail("There is 1 active slot.")
	}
	return e.WithDetail("There are %d active slots.", n)
}
