package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// createExtension executes CREATE EXTENSION.
func (x *statement) createExtension(stmt *ast.CreateExtension) error {
	available := catalog.FindAvailableExtension(stmt.Name)
	if available == nil {
		return sqlstate.Unsupported("extension %q", stmt.Name)
	}
	e := &catalog.Extension{Release: available.Release,
		Header: catalog.Header{Name: stmt.Name, Database: x.coll.Path.Database, Owner: x.s.UserID(), Comment: available.Comment}}
	id, err := x.coll.LockExtensionName(x.ctx, stmt.Name)
	if err != nil {
		return err
	}
	if catalog.IsBuiltinExtension(stmt.Name) {
		id = catalog.BuiltinExtensions[0].ID
	}
	if id != 0 && stmt.IfNotExists {
		x.notice(sqlstate.DuplicateObject, "extension %q already exists, skipping", stmt.Name)
		return nil
	} else if id != 0 {
		return sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", stmt.Name)
	}
	if available.Untrusted && !x.superuser() {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to create extension %q", stmt.Name).
			WithHint("Must be superuser to create this extension.")
	}
	if x.require(x.coll.CurrentDatabase(), catalog.PrivCreate) != nil {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to create extension %q", stmt.Name).
			WithHint("Must have CREATE privilege on current database to create this extension.")
	}
	sc, err := x.extensionSchema(stmt, e)
	if err != nil {
		return err
	}
	e.Schema = sc.ID
	for _, name := range available.Requires {
		if err := x.requireExtension(name, stmt); err != nil {
			return err
		}
	}
	if f := x.extensionClash(e); f != nil {
		return errFunctionExists(f)
	}
	if o := x.operatorClash(e); o != nil {
		return errOperatorExists(o)
	}
	if e.ID, err = x.newID(); err != nil {
		return err
	}
	if err := x.coll.Put(x.ctx, e); err != nil {
		return err
	}
	for _, d := range available.Dictionaries {
		if err := x.createExtensionDictionary(e, sc, d); err != nil {
			return err
		}
	}
	return nil
}

// requireExtension makes sure that the database has an extension that stmt needs. With CASCADE, it creates a missing one.
func (x *statement) requireExtension(name string, stmt *ast.CreateExtension) error {
	if id, err := x.coll.LockExtensionName(x.ctx, name); err != nil {
		return err
	} else if id != 0 {
		_, err := x.lock(id) // a concurrent DROP must see the new extension
		return err
	}
	if !slices.ContainsFunc(stmt.Options, func(o ast.Option) bool { return o.Name == "cascade" }) {
		return sqlstate.New(sqlstate.UndefinedObject, "required extension %q is not installed", name).
			WithHint("Use CREATE EXTENSION ... CASCADE to install required extensions too.")
	}
	x.notice(sqlstate.SuccessfulCompletion, "installing required extension %q", name)
	options := slices.DeleteFunc(slices.Clone(stmt.Options), func(o ast.Option) bool { return o.Name == "version" })
	return x.createExtension(&ast.CreateExtension{Pos: stmt.Pos, Name: name, Options: options})
}

// extensionClash returns a user-defined function with the schema and signature of a function of e, or nil.
func (x *statement) extensionClash(e *catalog.Extension) *catalog.Function {
	for d := range x.coll.All {
		if f, ok := d.(*catalog.Function); ok && x.extensionHas(e, f) {
			return f
		}
	}
	return nil
}

// extensionHas reports whether e has a function with the schema and signature of f.
func (x *statement) extensionHas(e *catalog.Extension, f *catalog.Function) bool {
	functions := x.s.PlanContext().Registry.Extensions[e.Name]
	return f.Schema == e.Schema && functions != nil && slices.ContainsFunc(functions.Functions(f.Name), func(own *expr.Function) bool {
		return slices.EqualFunc(own.Args, f.InputTypes(), func(a, b *types.T) bool { return a.OID == b.OID })
	})
}

// signatureTaken locks the signature of f. It returns the function or extension that has it in the schema of f, or 0.
func (x *statement) signatureTaken(f *catalog.Function) (catalog.ID, error) {
	if id, err := x.coll.FunctionTaken(x.ctx, f); id != 0 || err != nil {
		return id, err
	}
	for name, functions := range x.s.PlanContext().Registry.Extensions {
		if len(functions.Functions(f.Name)) == 0 {
			continue
		}
		if e, err := x.coll.LookupExtension(x.ctx, name); err != nil {
			return 0, err
		} else if e != nil && x.extensionHas(e, f) {
			return e.ID, nil
		}
	}
	return 0, nil
}

// operatorClash is like extensionClash for operators.
func (x *statement) operatorClash(e *catalog.Extension) *catalog.Operator {
	for d := range x.coll.All {
		if o, ok := d.(*catalog.Operator); ok && o.Schema == e.Schema && x.hasOperator(e.Name, o) {
			return o
		}
	}
	return nil
}

// hasOperator reports whether an extension has an operator with the signature of o.
func (x *statement) hasOperator(extension string, o *catalog.Operator) bool {
	registry := x.s.PlanContext().Registry.Extensions[extension]
	return registry != nil && slices.ContainsFunc(registry.Operators(o.Name), func(own *expr.Operator) bool {
		return own.Takes(types.OID(o.Left), types.OID(o.Right))
	})
}

// operatorTaken is like signatureTaken for operators.
func (x *statement) operatorTaken(o *catalog.Operator) (catalog.ID, error) {
	if id, err := x.coll.OperatorTaken(x.ctx, o); id != 0 || err != nil {
		return id, err
	}
	for name := range x.s.PlanContext().Registry.Extensions {
		if !x.hasOperator(name, o) {
			continue
		}
		if e, err := x.coll.LookupExtension(x.ctx, name); err != nil {
			return 0, err
		} else if e != nil && e.Schema == o.Schema {
			return e.ID, nil
		}
	}
	return 0, nil
}

// extensionSchema validates the options and returns the schema for the objects of an extension.
func (x *statement) extensionSchema(stmt *ast.CreateExtension, e *catalog.Extension) (*catalog.Schema, error) {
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
		return x.coll.CreationSchema(x.ctx)
	}
	sc, err := x.coll.LookupSchema(x.ctx, schema)
	if err == nil && sc == nil {
		err = sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", schema)
	}
	return sc, err
}

// updateExtension executes ALTER EXTENSION ... UPDATE. Each extension has only one version, so nothing changes.
func (x *statement) updateExtension(stmt *ast.UpdateExtension) error {
	e := catalog.BuiltinExtensions[0]
	if !catalog.IsBuiltinExtension(stmt.Name) {
		id, err := x.objectID(ast.ObjectExtension, ast.ObjectName{Pos: ast.NoPos, Name: stmt.Name})
		if err != nil {
			return err
		}
		e = x.coll.ByID(id).(*catalog.Extension)
	}
	if err := x.requireOwner(e); err != nil {
		return err
	}
	if stmt.Version != nil && *stmt.Version != e.Release {
		return sqlstate.New(sqlstate.InvalidParameterValue, "extension %q has no update path from version %q to version %q", e.Name, e.Release, *stmt.Version)
	}
	x.notice(sqlstate.SuccessfulCompletion, "version %q of extension %q is already installed", e.Release, e.Name)
	return nil
}

// moveExtension executes ALTER EXTENSION ... SET SCHEMA.
func (x *statement) moveExtension(stmt *ast.AlterSchema) error {
	if catalog.IsBuiltinExtension(stmt.Object.Name) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "extension %q does not support SET SCHEMA", stmt.Object.Name)
	}
	id, err := x.objectID(stmt.Kind, stmt.Object)
	if err != nil {
		return err
	}
	d, err := x.mutable(id)
	if err != nil {
		return err
	}
	if err := x.requireOwner(d); err != nil {
		return err
	}
	to, err := x.targetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: stmt.Schema, Name: stmt.Object.Name})
	if err != nil {
		return err
	}
	e := d.(*catalog.Extension)
	if err := x.mayMove(e.Schema, to); err != nil {
		return err
	}
	if err := x.moveDictionaries(e, to); err != nil {
		return err
	}
	moves := e.Schema != to.ID
	e.Schema = to.ID
	if f := x.extensionClash(e); f != nil && moves {
		return x.errFunctionInSchema(f)
	}
	if o := x.operatorClash(e); o != nil && moves {
		return errOperatorInSchema(o, to)
	}
	return x.coll.Put(x.ctx, e)
}
