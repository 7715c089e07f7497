package catalog

import (
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
)

// Extension is a PostgreSQL extension that is installed in a database.
//
// The functions and operators of a bundled extension are built in (package extension). Their names are found only if they are qualified
// with the extension's schema, or if this schema is in the search path. Other extensions consist of ordinary objects, which scripts
// have created.
type Extension struct {
	Header `d:"1"`
	// Release is pg_extension.extversion.
	Release string `d:"2"`
	// Altered are the functions that statements have changed.
	Altered []AlteredFunction `d:"85"`
	// Script is nil for a bundled extension without a script.
	Script *ExtensionScript `d:"3"`
}

// ExtensionScript is the state of an extension that scripts have installed. The extension needs the files only for updates.
type ExtensionScript struct {
	Relocatable bool `d:"1"`
	// Requires are the names of other extensions. Those in NoRelocate must stay in their schemas.
	Requires   []string `d:"2"`
	NoRelocate []string `d:"3"`
	// Members are dropped only together with the extension, and dumps omit their definitions.
	Members []ExtensionMember `d:"4"`
	// Dumped are the tables and sequences whose data dumps include, with the condition for their rows (pg_extension_config_dump).
	Dumped []DumpedTable `d:"5"`
}

// ExtensionMember is an object of an extension. Grants are the privileges that the scripts have given it (pg_init_privs).
type ExtensionMember struct {
	ID     ID      `d:"1"`
	Grants []Grant `d:"2"`
}

// DumpedTable is an element of ExtensionScript.Dumped.
type DumpedTable struct {
	ID        ID     `d:"1"`
	Condition string `d:"2"`
}

// Member returns the member with an ID, or nil. s may be nil.
func (s *ExtensionScript) Member(id ID) *ExtensionMember {
	if s == nil {
		return nil
	}
	return first(s.Members, func(m *ExtensionMember) bool { return m.ID == id })
}

// Remove ends the membership of an object.
func (s *ExtensionScript) Remove(id ID) {
	s.Members = slices.DeleteFunc(s.Members, func(m ExtensionMember) bool { return m.ID == id })
	s.Dumped = slices.DeleteFunc(s.Dumped, func(t DumpedTable) bool { return t.ID == id })
}

// MemberOf returns the extension whose scripts own an object, or nil.
func MemberOf(in Searchable, id ID) *Extension {
	for e := range Referring[*Extension](in, id) {
		if e.Script.Member(id) != nil {
			return e
		}
	}
	return nil
}

// Relocatable reports whether the extension can move to another schema.
func (e *Extension) Relocatable() bool {
	return !IsBuiltinExtension(e.Name) && (e.Script == nil || e.Script.Relocatable)
}

// FindExtension returns a bundled extension or one in a folder, or nil if neither exists. A bundled one hides files with its name.
func FindExtension(folder control.Folder, name string) (*control.Extension, error) {
	a := FindAvailableExtension(name)
	if a == nil {
		return folder.Read(name)
	}
	p := control.Properties{Comment: a.Comment, Requires: a.Requires, Superuser: true, Trusted: !a.Untrusted, Relocatable: true}
	if IsBuiltinExtension(name) || a.Script != "" {
		p.Relocatable, p.Schema = false, PgCatalogName
	}
	return control.Bundled(name, a.Release, a.Earlier, a.Script, p), nil
}

// ExtensionNames returns the names that FindExtension knows, in order.
func ExtensionNames(folder control.Folder) ([]string, error) {
	names, err := folder.Names()
	for i := range available {
		names = append(names, available[i].Name)
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// AvailableExtension is a bundled extension. Its fields are those of extension.Extension.
type AvailableExtension struct {
	Name, Release, Comment string
	Earlier, Script        string
	Untrusted, Private     bool
	Requires               []string
	Views                  []string
	Templates              []*language.Template
	Dictionaries           []ExtensionDictionary
	// Objects makes its result on the first call. It may be nil.
	Objects func() *ExtensionObjects
}

// ExtensionDictionary is a text search dictionary that belongs to an extension. It has no files.
type ExtensionDictionary struct {
	Name     string
	Template *language.Template
	Options  []Param
}

// Templates returns the text search templates of the extension.
func (e *Extension) Templates() []*language.Template {
	if a := FindAvailableExtension(e.Name); a != nil {
		return a.Templates
	}
	return nil
}

var plpgsql = AvailableExtension{Name: "plpgsql", Release: "1.0", Comment: "PL/pgSQL procedural language"}

// available is sorted by name.
var available = []AvailableExtension{plpgsql}

// RegisterExtension makes an extension available. Only extension.Register calls it, while the program is initialised.
func RegisterExtension(a AvailableExtension) {
	available = append(available, a)
	slices.SortFunc(available, func(a, b AvailableExtension) int { return strings.Compare(a.Name, b.Name) })
}

// FindAvailableExtension returns the bundled extension with a name, or nil. The caller must not change it.
func FindAvailableExtension(name string) *AvailableExtension {
	return first(available, func(e *AvailableExtension) bool { return e.Name == name })
}

// extensionWithView returns the name of the extension that makes a view of pg_catalog visible in its own schema too, or "".
func extensionWithView(view string) string {
	for i := range available {
		if slices.Contains(available[i].Views, view) {
			return available[i].Name
		}
	}
	return ""
}

// BuiltinExtensions are installed in every database. Their objects are in pg_catalog.
var BuiltinExtensions = []*Extension{{Release: plpgsql.Release,
	ID: 13559, Name: plpgsql.Name, Schema: SchemaPgCatalog, Owner: RoleRoot, Comment: plpgsql.Comment}}

// IsBuiltinExtension reports whether an extension is one of BuiltinExtensions.
func IsBuiltinExtension(name string) bool {
	return slices.ContainsFunc(BuiltinExtensions, func(e *Extension) bool { return e.Name == name })
}

// Requires reports whether e needs the extension other.
func (e *Extension) Requires(other *Extension) bool {
	if e.Script != nil {
		return (e.Database == other.Database || IsBuiltinExtension(other.Name)) && slices.Contains(e.Script.Requires, other.Name)
	}
	a := FindAvailableExtension(e.Name)
	return e.Database == other.Database && a != nil && slices.Contains(a.Requires, other.Name)
}

// DescKind returns KindExtension.
func (*Extension) DescKind() Kind { return KindExtension }

// LookupExtension returns the extension with the name in the current database, or nil if there is none.
func (c *Collection) LookupExtension(ctx context.Context, name string) (*Extension, error) {
	k := nameKey{c.Path.Database, ClassExtension, name}
	// The planner asks for each extension that has an operator such as +. So it must not read the key space (see schemaInPath).
	if readsOf(c) != nil && c.known(k) == nil {
		return nil, nil
	}
	return lookupAs[*Extension](ctx, c, k)
}

// HasAlteredFunctions reports whether a statement may have changed a function of an extension in the database.
func (c *Collection) HasAlteredFunctions() (has bool) {
	for e := range changedOf[*Extension](c) {
		if len(e.Altered) > 0 {
			return true
		}
	}
	from := nameItem{nameKey: nameKey{c.Path.Database, ClassExtension, ""}}
	treesOf(c.snapshot()).names.AscendGreaterOrEqual(from, func(it nameItem) bool {
		if it.parent != from.parent || it.class != ClassExtension {
			return false
		}
		e, _ := c.ByID(it.id).(*Extension)
		has = e != nil && len(e.Altered) > 0
		return !has
	})
	return has
}

// ExtensionIn returns the extension if its functions are in the given schema or, if schema is empty, in the search path.
// Otherwise it returns nil.
func (c *Collection) ExtensionIn(ctx context.Context, schema, name string) (*Extension, error) {
	e, err := c.LookupExtension(ctx, name)
	if e == nil || err != nil {
		return nil, err
	}
	if schema != "" {
		sc, err := c.LookupSchema(ctx, schema)
		if sc == nil || err != nil || sc.ID != e.Schema {
			return nil, err
		}
		return e, nil
	}
	path, err := c.SearchSchemas(ctx, true)
	if err != nil || !slices.ContainsFunc(path, func(sc *Schema) bool { return sc.ID == e.Schema }) {
		return nil, err
	}
	return e, nil
}
