package object

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/search"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// CreateExtension executes CREATE EXTENSION.
func CreateExtension(x *change.Txn, stmt *ast.CreateExtension) error {
	available := catalog.FindAvailableExtension(stmt.Name)
	if available == nil {
		return sqlstate.Unsupported("extension %q", stmt.Name)
	}
	e := &catalog.Extension{Release: available.Release,
		Header: catalog.Header{Name: stmt.Name, Database: x.Catalog.Path.Database, Owner: x.Session.UserID(), Comment: available.Comment}}
	id, err := x.Catalog.LockName(x.Ctx, x.Catalog.Path.Database, catalog.ClassExtension, stmt.Name)
	if err != nil {
		return err
	}
	if catalog.IsBuiltinExtension(stmt.Name) {
		id = catalog.BuiltinExtensions[0].ID
	}
	if id != 0 {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", stmt.Name))
	}
	if available.Untrusted && !x.Superuser() {
		return change.Denied("permission denied to create extension %q", stmt.Name).
			WithHint("Must be superuser to create this extension.")
	}
	if x.Require(x.Catalog.CurrentDatabase(), catalog.PrivCreate) != nil {
		return change.Denied("permission denied to create extension %q", stmt.Name).
			WithHint("Must have CREATE privilege on current database to create this extension.")
	}
	sc, err := extensionSchema(x, stmt, e)
	if err != nil {
		return err
	}
	e.Schema = sc.ID
	for _, name := range available.Requires {
		if err := requireExtension(x, name, stmt); err != nil {
			return err
		}
	}
	if f := extensionClash(x, e); f != nil {
		return function.ErrFunctionExists(f)
	}
	if o := operatorClash(x, e); o != nil {
		return function.ErrOperatorExists(o)
	}
	if err := x.PutNew(e); err != nil {
		return err
	}
	for _, d := range available.Dictionaries {
		if err := search.CreateExtensionDictionary(x, e, sc, d); err != nil {
			return err
		}
	}
	return nil
}

// requireExtension makes sure that the database has an extension that stmt needs. With CASCADE, it creates a missing one.
func requireExtension(x *change.Txn, name string, stmt *ast.CreateExtension) error {
	if id, err := x.Catalog.LockName(x.Ctx, x.Catalog.Path.Database, catalog.ClassExtension, name); err != nil {
		return err
	} else if id != 0 {
		_, err := x.Lock(id) // a concurrent DROP must see the new extension
		return err
	}
	if !slices.ContainsFunc(stmt.Options, func(o ast.Option) bool { return o.Name == "cascade" }) {
		return sqlstate.New(sqlstate.UndefinedObject, "required extension %q is not installed", name).
			WithHint("Use CREATE EXTENSION ... CASCADE to install required extensions too.")
	}
	x.Notice(sqlstate.SuccessfulCompletion, "installing required extension %q", name)
	options := slices.DeleteFunc(slices.Clone(stmt.Options), func(o ast.Option) bool { return o.Name == "version" })
	return CreateExtension(x, &ast.CreateExtension{Pos: stmt.Pos, Name: name, Options: options})
}

// extensionClash returns a user-defined function with the schema and signature of a function of e, or nil.
func extensionClash(x *change.Txn, e *catalog.Extension) *catalog.Function {
	for f := range catalog.Referring[*catalog.Function](x.Catalog, e.Database) {
		if function.ExtensionHas(x, e, f) {
			return f
		}
	}
	return nil
}

// operatorClash is like extensionClash for operators.
func operatorClash(x *change.Txn, e *catalog.Extension) *catalog.Operator {
	for o := range catalog.Referring[*catalog.Operator](x.Catalog, e.Schema) {
		if o.Schema == e.Schema && function.HasOperator(x, e.Name, o) {
			return o
		}
	}
	return nil
}

// extensionSchema validates the options and returns the schema for the objects of an extension.
func extensionSchema(x *change.Txn, stmt *ast.CreateExtension, e *catalog.Extension) (*catalog.Schema, error) {
	var schema string
	for _, o := range stmt.Options {
		s, _ := o.Value.(*ast.String)
		switch {
		case o.Name == "schema":
			schema = s.Value
		case o.Name == "version" && s != nil && s.Value != e.Release:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "extension %q has no installation script nor update path for version %q", stmt.Name, s.Value)
		}
	}
	if schema == "" {
		return x.Catalog.CreationSchema(x.Ctx)
	}
	sc, err := x.Catalog.LookupSchema(x.Ctx, schema)
	if err == nil && sc == nil {
		err = sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", schema)
	}
	return sc, err
}

// UpdateExtension executes ALTER EXTENSION ... UPDATE. Each extension has only one version, so nothing changes.
func UpdateExtension(x *change.Txn, stmt *ast.UpdateExtension) error {
	e := catalog.BuiltinExtensions[0]
	if !catalog.IsBuiltinExtension(stmt.Name) {
		id, err := auth.ObjectID(x, ast.ObjectExtension, ast.ObjectName{Pos: ast.NoPos, Name: stmt.Name})
		if err != nil {
			return err
		}
		e = x.Catalog.ByID(id).(*catalog.Extension)
	}
	if err := x.RequireOwner(e); err != nil {
		return err
	}
	if stmt.Version != nil && *stmt.Version != e.Release {
		return sqlstate.New(sqlstate.InvalidParameterValue, "extension %q has no update path from version %q to version %q", e.Name, e.Release, *stmt.Version)
	}
	x.Notice(sqlstate.SuccessfulCompletion, "version %q of extension %q is already installed", e.Release, e.Name)
	return nil
}

// moveExtension executes ALTER EXTENSION ... SET SCHEMA.
func moveExtension(x *change.Txn, stmt *ast.AlterSchema) error {
	if catalog.IsBuiltinExtension(stmt.Object.Name) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "extension %q does not support SET SCHEMA", stmt.Object.Name)
	}
	id, err := auth.ObjectID(x, stmt.Kind, stmt.Object)
	if err != nil {
		return err
	}
	d, err := x.Mutable(id)
	if err != nil {
		return err
	}
	if err := x.RequireOwner(d); err != nil {
		return err
	}
	to, err := x.TargetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: stmt.Schema, Name: stmt.Object.Name})
	if err != nil {
		return err
	}
	e := d.(*catalog.Extension)
	if err := x.MayMove(e.Schema, to); err != nil {
		return err
	}
	if err := search.MoveDictionaries(x, e, to); err != nil {
		return err
	}
	moves := e.Schema != to.ID
	e.Schema = to.ID
	if f := extensionClash(x, e); f != nil && moves {
		return function.ErrFunctionInSchema(x, f)
	}
	if o := operatorClash(x, e); o != nil && moves {
		return function.ErrOperatorInSchema(o, to)
	}
	return x.Catalog.Put(x.Ctx, e)
}
