package object

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/search"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// CreateExtension executes CREATE EXTENSION.
func CreateExtension(x *change.Txn, stmt *ast.CreateExtension) error {
	if err := control.CheckName("extension", stmt.Name); err != nil {
		return err
	}
	if e, err := lockExtension(x, stmt.Name); err != nil {
		return err
	} else if e != nil {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", stmt.Name))
	}
	if x.Session.Installing != 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "nested CREATE EXTENSION is not supported")
	}
	in, version := installer{x: x}, (*string)(nil)
	for i, o := range stmt.Options {
		if slices.ContainsFunc(stmt.Options[:i], func(p ast.Option) bool { return p.Name == o.Name }) {
			return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options").At(int(o.Pos))
		}
		switch o.Name {
		case "schema":
			in.schema = change.OptionText(o.Value)
		case "version":
			version = new(change.OptionText(o.Value))
		case "cascade":
			in.cascade = true
		}
	}
	_, err := in.create(stmt.Name, version)
	return err
}

// installer installs and updates extensions for one statement.
type installer struct {
	x *change.Txn
	// schema and cascade are the options of CREATE EXTENSION.
	schema  string
	cascade bool
	// waiting are the extensions that require the present one.
	waiting []string
}

// lockExtension returns an extension of the database, or nil. Others can neither create nor drop it until the transaction ends.
func lockExtension(x *change.Txn, name string) (*catalog.Extension, error) {
	if catalog.IsBuiltinExtension(name) {
		return catalog.BuiltinExtensions[0], nil
	}
	id, err := x.Catalog.LockName(x.Ctx, x.Catalog.Path.Database, catalog.ClassExtension, name)
	if id == 0 || err != nil {
		return nil, err
	}
	d, err := x.Catalog.Shared(x.Ctx, id) // others can still use the extension for new objects
	e, _ := d.(*catalog.Extension)
	return e, err
}

// availableVersion returns an available extension, and the version that a statement asks for or the default one.
func availableVersion(x *change.Txn, name string, wanted *string) (*control.Extension, string, error) {
	files, err := catalog.FindExtension(x.Node.Config.Extensions, name)
	switch {
	case err != nil:
		return nil, "", err
	case files == nil:
		return nil, "", sqlstate.New(sqlstate.FeatureNotSupported, "extension %q is not available", name).
			WithHint("An extension in SQL or PL/pgSQL must first be copied to the node's --extension-dir. Extensions in C are not supported.")
	case wanted != nil:
		return files, *wanted, control.CheckName("version", *wanted)
	case files.DefaultVersion == "":
		return nil, "", sqlstate.New(sqlstate.InvalidParameterValue, "version to install must be specified")
	}
	return files, files.DefaultVersion, control.CheckName("version", files.DefaultVersion)
}

// create installs an extension that the database does not have.
func (in installer) create(name string, wanted *string) (*catalog.Extension, error) {
	x := in.x
	files, version, err := availableVersion(x, name, wanted)
	if err != nil {
		return nil, err
	}
	path := files.InstallPath(version)
	if path == nil {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "extension %q has no installation script nor update path for version %q", name, version)
	}
	p, err := files.At(path[0])
	if err != nil {
		return nil, err
	}
	sc, err := in.targetSchema(name, p)
	if err != nil {
		return nil, err
	}
	if sc.Temporary() { // its name would be hidden from other sessions
		return nil, sqlstate.Unsupported("an extension in a temporary schema")
	}
	required, err := in.require(name, p)
	if err != nil {
		return nil, err
	}
	if err := mayInstall(x, "create", name, p); err != nil {
		return nil, err
	}
	e := &catalog.Extension{Release: path[0],
		Name: name, Database: x.Catalog.Path.Database, Schema: sc.ID, Owner: x.Session.UserID(), Comment: p.Comment}
	if !files.HasScripts() {
		return e, createBundled(x, e, sc)
	}
	e.Script = &catalog.ExtensionScript{Relocatable: p.Relocatable, Requires: p.Requires, NoRelocate: p.NoRelocate}
	if err := x.PutNew(e); err != nil {
		return nil, err
	}
	if err := runScript(x, e, files, "", p, required); err != nil {
		return nil, err
	}
	return e, in.update(e.ID, files, path)
}

// mayInstall returns an error if the role may not run a script. verb is "create" or "update".
func mayInstall(x *change.Txn, verb, name string, p control.Properties) error {
	switch {
	case x.Superuser() || !p.Superuser:
	case !p.Trusted:
		return change.Denied("permission denied to %s extension %q", verb, name).WithHint("Must be superuser to %s this extension.", verb)
	case !x.Holds(x.Catalog.CurrentDatabase(), catalog.PrivCreate):
		return change.Denied("permission denied to %s extension %q", verb, name).
			WithHint("Must have CREATE privilege on current database to %s this extension.", verb)
	}
	x.MarkAuthorized()
	return nil
}

func createBundled(x *change.Txn, e *catalog.Extension, sc *catalog.Schema) error {
	if f := extensionClash(x, e); f != nil {
		return function.ErrFunctionExists(f)
	}
	if o := operatorClash(x, e); o != nil {
		return function.ErrOperatorExists(o)
	}
	available := catalog.FindAvailableExtension(e.Name)
	if available.Private {
		for _, f := range catalog.ObjectsOf[*catalog.Function](e, "") {
			f = catalog.Clone(f)
			f.Grants = []catalog.Grant{{Grantee: f.OwnerID(), Grantor: f.OwnerID(), Privileges: catalog.PrivExecute}}
			e.Alter(f)
		}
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

// require returns the extensions that another one needs. With CASCADE, it creates the missing ones.
func (in installer) require(name string, p control.Properties) (required []*catalog.Extension, err error) {
	in.waiting = append(slices.Clip(in.waiting), name)
	for _, other := range p.Requires {
		e, err := lockExtension(in.x, other)
		switch {
		case err != nil:
			return nil, err
		case e != nil:
		case !in.cascade:
			missing := sqlstate.New(sqlstate.UndefinedObject, "required extension %q is not installed", other)
			if in.x.Events.Tag != "ALTER EXTENSION" {
				missing = missing.WithHint("Use CREATE EXTENSION ... CASCADE to install required extensions too.")
			}
			return nil, missing
		case slices.Contains(in.waiting, other):
			return nil, sqlstate.New(sqlstate.InvalidRecursion, "cyclic dependency detected between extensions %q and %q", other, name)
		default:
			in.x.Notice(sqlstate.SuccessfulCompletion, "installing required extension %q", other)
			if e, err = in.create(other, nil); err != nil {
				return nil, err
			}
		}
		required = append(required, e)
	}
	return required, nil
}

// targetSchema returns the schema for the objects of an extension. It creates one that the control file demands.
func (in installer) targetSchema(name string, p control.Properties) (*catalog.Schema, error) {
	x := in.x
	if in.schema != "" {
		sc, err := x.Catalog.Schema(x.Ctx, in.schema)
		switch {
		case err != nil || p.Schema == "":
			return sc, change.WithoutPosition(err)
		case p.Schema != in.schema && !in.cascade:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "extension %q must be installed in schema %q", name, p.Schema)
		}
	}
	if p.Schema == "" {
		return x.Catalog.CreationSchema(x.Ctx)
	}
	if sc, err := x.Catalog.LookupSchema(x.Ctx, p.Schema); sc != nil || err != nil {
		return sc, err
	}
	if err := CreateSchema(x, &ast.CreateSchema{Pos: ast.NoPos, Name: p.Schema}); err != nil {
		return nil, err
	}
	return x.Catalog.Schema(x.Ctx, p.Schema)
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

// UpdateExtension executes ALTER EXTENSION ... UPDATE.
func UpdateExtension(x *change.Txn, stmt *ast.UpdateExtension) error {
	if x.Session.Installing != 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "nested ALTER EXTENSION is not supported")
	}
	e, err := ownExtension(x, stmt.Name)
	if err != nil {
		return err
	}
	files, version, err := availableVersion(x, e.Name, stmt.Version)
	if err != nil {
		return err
	}
	if !files.HasScripts() && stmt.Version == nil { // the code is that of this release, whichever one has created the extension
		version = e.Release
	}
	if version == e.Release {
		x.Notice(sqlstate.SuccessfulCompletion, "version %q of extension %q is already installed", e.Release, e.Name)
		return nil
	}
	path := files.UpdatePath(e.Release, version)
	if path == nil || e.Script == nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, "extension %q has no update path from version %q to version %q", e.Name, e.Release, version)
	}
	return installer{x: x}.update(e.ID, files, path)
}

// ownExtension locks an extension that the role must own.
func ownExtension(x *change.Txn, name string) (*catalog.Extension, error) {
	e := catalog.BuiltinExtensions[0]
	if !catalog.IsBuiltinExtension(name) {
		id, err := auth.ObjectID(x, ast.ObjectExtension, ast.ObjectName{Pos: ast.NoPos, Name: name})
		if err != nil {
			return nil, err
		}
		if err := x.RequireOwner(x.Catalog.ByID(id)); err != nil {
			return nil, err
		}
		d, err := x.Lock(id)
		if err != nil {
			return nil, err
		}
		e = d.(*catalog.Extension)
	}
	return e, x.RequireOwner(e)
}

// update leads an extension through the versions of a path. It has the first one already.
func (in installer) update(id catalog.ID, files *control.Extension, path []string) error {
	x := in.x
	for i, version := range path[1:] {
		p, err := files.At(version)
		if err != nil {
			return err
		}
		required, err := in.require(files.Name, p)
		if err != nil {
			return err
		}
		if err := mayInstall(x, "update", files.Name, p); err != nil {
			return err
		}
		if !files.HasScripts() {
			return change.Update(x, id, func(e *catalog.Extension) { e.Release = version })
		}
		err = change.Update(x, id, func(e *catalog.Extension) {
			e.Release, e.Script.Relocatable, e.Script.Requires, e.Script.NoRelocate = version, p.Relocatable, p.Requires, p.NoRelocate
		})
		if err != nil {
			return err
		}
		if err := runScript(x, x.Catalog.ByID(id).(*catalog.Extension), files, path[i], p, required); err != nil {
			return err
		}
	}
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
	if e.Schema != to.ID {
		if err := moveMembers(x, e, to); err != nil {
			return err
		}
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
