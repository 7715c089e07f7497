package object

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// This file runs the scripts of extensions, and maintains their members. Each statement of a script is an ordinary statement. While
// change.Session.Installing is set, the objects that it creates become members of the extension.

// echo matches the lines with which scripts refuse to run in psql.
var echo = regexp.MustCompile(`(?m)^\\echo.*$`)

// runScript runs the script that leads to the version of e. from is the previous version, or empty.
func runScript(x *change.Txn, e *catalog.Extension, files *control.Extension, from string, p control.Properties, required []*catalog.Extension) error {
	file, raw, err := files.Script(from, e.Release)
	if err != nil {
		return err
	}
	encoding := charset.ByName(cmp.Or(p.Encoding, "UTF8"))
	if encoding == nil {
		return sqlstate.New(sqlstate.UndefinedObject, "%q is not a valid encoding name", p.Encoding)
	}
	if raw, err = encoding.Decode(raw); err != nil {
		return err
	}
	if err := cmp.Or(encoding.Check(), sqlstate.CheckUTF8(raw)); err != nil {
		return err
	}
	text, err := expand(x, echo.ReplaceAllString(string(raw), ""), e, p, required)
	if err != nil {
		return err
	}
	// The path has only schemas that the extension needs, and temporary objects come last. So nobody can inject objects from elsewhere.
	path := []string{quote.Ident(x.Catalog.SchemaName(e.Schema))}
	for _, other := range required {
		if other.Schema != catalog.SchemaPgCatalog {
			path = append(path, quote.Ident(x.Catalog.SchemaName(other.Schema)))
		}
	}
	settings := []catalog.Param{
		{Name: "search_path", Value: strings.Join(append(path, "pg_temp"), ", ")},
		{Name: "check_function_bodies", Value: "off"}, {Name: "standard_conforming_strings", Value: "on"},
	}
	if level, _ := x.Session.EvalContext().Session.Setting("client_min_messages"); level != "error" {
		settings = append(settings, catalog.Param{Name: "client_min_messages", Value: "warning"})
	}
	x.Events.Scripted = true
	return x.Session.RunScript(&change.Script{Extension: e.ID, File: file, Text: text, Settings: settings, AsRoot: p.Superuser && !x.Superuser()})
}

// expand replaces the placeholders in a script.
func expand(x *change.Txn, text string, e *catalog.Extension, p control.Properties, required []*catalog.Extension) (string, error) {
	// A placeholder can be within quotes of any kind, so no quoting is safe for these characters.
	const unsafe = `"$'\`
	var pairs []string
	var err error
	name := func(placeholder, value, what string) {
		if pairs = append(pairs, placeholder, quote.Ident(value)); strings.Contains(text, placeholder) && strings.ContainsAny(value, unsafe) {
			err = sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid character in extension %s: must not contain any of \"%s\"", what, unsafe)
		}
	}
	name("@extowner@", x.Catalog.Rights().RoleName(x.Session.UserID()), "owner")
	if !p.Relocatable {
		name("@extschema@", x.Catalog.SchemaName(e.Schema), `"`+e.Name+`" schema`)
	}
	for _, other := range required {
		name("@extschema:"+other.Name+"@", x.Catalog.SchemaName(other.Schema), `"`+other.Name+`" schema`)
	}
	if p.ModulePath != "" {
		pairs = append(pairs, "MODULE_PATHNAME", p.ModulePath)
	}
	return strings.NewReplacer(pairs...).Replace(text), err
}

// installing returns the extension whose script is running, or nil.
func installing(x *change.Txn) *catalog.Extension {
	if x.Session.Installing == 0 {
		return nil
	}
	e, _ := x.Catalog.ByID(x.Session.Installing).(*catalog.Extension)
	return e
}

// CheckIfNotExists keeps IF NOT EXISTS in a script from accepting an object of somebody else, who may have prepared it for an attack.
func CheckIfNotExists(x *change.Txn, stmt ast.Statement) error {
	e := installing(x)
	if e == nil {
		return nil
	}
	var name ast.ObjectName
	var found catalog.Descriptor
	switch s := stmt.(type) {
	case *ast.CreateSchema:
		if sc, _ := x.Catalog.LookupSchema(x.Ctx, s.Name); s.IfNotExists && sc != nil {
			found = sc
		}
	case *ast.CreateCollation:
		if c, _ := x.Catalog.LookupCollation(x.Ctx, inSchema(x, s.Name)); s.IfNotExists && c != nil {
			found = c
		}
	case *ast.CreateTable:
		name = nameIf(s.IfNotExists && s.Persistence != ast.Temporary, s.Name)
	case *ast.CreateTableAs:
		name = nameIf(s.IfNotExists && s.Persistence != ast.Temporary, s.Name)
	case *ast.CreateSequence:
		name = nameIf(s.IfNotExists && s.Persistence != ast.Temporary, s.Name)
	}
	if name.Name != "" {
		if rel, _ := x.Catalog.LookupRelation(x.Ctx, inSchema(x, name)); rel != nil { // the statement itself reports errors
			found = rel
		}
	}
	if found == nil || e.Script.Member(found.Head().ID) != nil {
		return nil
	}
	return errNoMember(x, found, e).
		WithDetail("An extension may only use CREATE ... IF NOT EXISTS to skip object creation if the conflicting object is one that it already owns.")
}

func nameIf(condition bool, name ast.ObjectName) ast.ObjectName {
	if !condition {
		return ast.ObjectName{}
	}
	return name
}

// inSchema qualifies the name of a new object with the schema in which it would be created.
func inSchema(x *change.Txn, n ast.ObjectName) catalog.Name {
	if sc, err := x.Catalog.CreationSchema(x.Ctx); err == nil && n.Schema == "" {
		n.Schema = sc.Name
	}
	return bind.ObjectName(n)
}

func errNoMember(x *change.Txn, d catalog.Descriptor, e *catalog.Extension) *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "%s is not a member of extension %q", x.Describe(d), e.Name)
}

// canBeMember reports whether an extension can own an object.
func canBeMember(x *change.Txn, d catalog.Descriptor) bool {
	switch d := d.(type) {
	case *catalog.Schema:
		return !d.Temporary()
	case *catalog.Extension, *catalog.LanguageGrants, *catalog.Publication, *catalog.PublicationMember, *catalog.Subscription, *catalog.Unreadable:
		return false
	}
	h := d.Head()
	return h.ID >= catalog.FirstUserID && h.Database == x.Catalog.Path.Database && !x.Catalog.IsTemporary(h.Schema)
}

// RecordMembers applies the changes of a statement in a script to the members of its extension.
func RecordMembers(x *change.Txn, stmt ast.Statement, changes *catalog.ChangeSet) error {
	if x.Session.Installing == 0 {
		return nil
	}
	var replaces catalog.Kind
	switch stmt.(type) {
	case *ast.CreateFunction, *ast.CreateAggregate:
		replaces = catalog.KindFunction
	case *ast.CreateView:
		replaces = catalog.KindView
	}
	return change.Edit(x, x.Session.Installing, func(e *catalog.Extension) error {
		s := e.Script
		for was, is := range changes.All {
			if is == nil {
				s.Remove(was.Head().ID)
				continue
			}
			h := is.Head()
			switch m := s.Member(h.ID); {
			case m != nil && (was == nil || !slices.Equal(was.Head().Grants, h.Grants)):
				m.Grants = slices.Clone(h.Grants)
			case m != nil || !canBeMember(x, is):
			case was == nil:
				s.Members = append(s.Members, catalog.ExtensionMember{ID: h.ID, Grants: slices.Clone(h.Grants)})
			case is.DescKind() == replaces, isShell(was) && !isShell(is):
				return errNoMember(x, is, e).WithDetail("An extension is not allowed to replace an object that it does not own.")
			}
		}
		slices.SortFunc(s.Members, func(a, b catalog.ExtensionMember) int { return cmp.Compare(a.ID, b.ID) })
		return nil
	})
}

// isShell reports whether an object is a type or an operator that has only a name so far. CREATE replaces such an object.
func isShell(d catalog.Descriptor) bool {
	switch d := d.(type) {
	case *catalog.Operator:
		return d.Function == 0
	case *catalog.Type:
		return d.Base != nil && d.Base.Like == nil
	}
	return false
}

// AlterExtensionMember executes ALTER EXTENSION ... ADD and DROP.
func AlterExtensionMember(x *change.Txn, stmt *ast.AlterExtensionMember) error {
	switch stmt.Object.Kind {
	case ast.ObjectDatabase, ast.ObjectExtension, ast.ObjectIndex, ast.ObjectPublication, ast.ObjectRole, ast.ObjectStatistics,
		ast.ObjectSubscription, ast.ObjectTablespace:
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot add an object of this type to an extension")
	}
	e, err := ownExtension(x, stmt.Name)
	if err != nil {
		return err
	}
	if e.Script == nil {
		return sqlstate.Unsupported("a change of the members of extension %s", e.Name)
	}
	d, err := findTarget(x, stmt.Object, stmt.Object.Names[0])
	if err != nil {
		return err
	}
	if d.DescKind() == catalog.KindCast {
		err = x.RequireDropper(d)
	} else {
		err = x.RequireOwner(d)
	}
	if err != nil {
		return err
	}
	if d, err = x.Lock(d.Head().ID); err != nil { // it must not join two extensions at once
		return err
	}
	h := d.Head()
	switch owner := catalog.MemberOf(x.Catalog, h.ID); {
	case !stmt.Add && e.Script.Member(h.ID) == nil:
		return errNoMember(x, d, e)
	case !stmt.Add:
		e.Script.Remove(h.ID)
	case owner != nil:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "%s is already a member of extension %q", x.Describe(d), owner.Name)
	case h.ID == e.Schema:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot add schema %q to extension %q because the schema contains the extension", h.Name, e.Name)
	case !canBeMember(x, d):
		return sqlstate.Unsupported("%s as a member of an extension", x.Describe(d))
	default:
		e.Script.Members = append(e.Script.Members, catalog.ExtensionMember{ID: h.ID, Grants: slices.Clone(h.Grants)})
	}
	return x.Catalog.Put(x.Ctx, e)
}

// moveMembers moves the members of an extension, if it can move to another schema.
func moveMembers(x *change.Txn, e *catalog.Extension, to *catalog.Schema) error {
	if e.Script.Member(to.ID) != nil {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot move extension %q into schema %q because the extension contains the schema", e.Name, to.Name)
	}
	cannot := sqlstate.New(sqlstate.FeatureNotSupported, "extension %q does not support SET SCHEMA", e.Name)
	if !e.Relocatable() {
		return cannot
	}
	for other := range catalog.Referring[*catalog.Extension](x.Catalog, e.Database) {
		if other.Script != nil && other.Requires(e) && slices.Contains(other.Script.NoRelocate, e.Name) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot SET SCHEMA of extension %q because other extensions prevent it", e.Name).
				WithDetail("Extension %q requests no relocation of extension %q.", other.Name, e.Name)
		}
	}
	if e.Script == nil {
		return nil
	}
	for _, m := range e.Script.Members {
		d := x.Catalog.ByID(m.ID)
		if d == nil || d.Head().Schema == 0 || d.Head().OwnedBy.Table != 0 { // a sequence moves with its table
			continue
		}
		if d.Head().Schema != e.Schema {
			return cannot.WithDetail("%s is not in the extension's schema %q", x.Describe(d), x.Catalog.SchemaName(e.Schema))
		}
		if err := x.RequireOwner(d); err != nil {
			return err
		}
		if err := moveMember(x, d, to); err != nil {
			return err
		}
	}
	return nil
}

func moveMember(x *change.Txn, d catalog.Descriptor, to *catalog.Schema) error {
	switch d.(type) {
	case catalog.Relation, *catalog.Type:
		return moveRelation(x, d, to)
	}
	d, err := x.Mutable(d.Head().ID)
	if err != nil {
		return err
	}
	d.Head().Schema = to.ID
	switch d := d.(type) {
	case *catalog.Function:
		err = function.CheckMovedFunction(x, d)
	case *catalog.Operator:
		err = function.CheckMovedOperator(x, d, to)
	default:
		var taken bool
		if taken, err = x.Catalog.NamesTaken(x.Ctx, d); taken {
			err = sqlstate.New(sqlstate.DuplicateObject, "%s %q already exists in schema %q", d.DescKind(), d.Head().Name, to.Name)
		}
	}
	if err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, d)
}
