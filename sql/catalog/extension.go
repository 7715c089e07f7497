package catalog

import (
	"context"
	"slices"
)

// Extension is a PostgreSQL extension that is installed in a database. Its functions and operators are built in (package
// builtins). Their names are found only if they are qualified with the extension's schema, or if this schema is in the search
// path.
type Extension struct {
	Header `d:"1"`
	// Release is pg_extension.extversion.
	Release string `d:"2"`
}

// AvailableExtension is an extension that CREATE EXTENSION supports.
type AvailableExtension struct{ Name, Release, Comment string }

// AvailableExtensions are the supported extensions, with the versions of PostgreSQL 15.
var AvailableExtensions = []AvailableExtension{
	{"btree_gin", "1.3", "support for indexing common datatypes in GIN"},
	{"btree_gist", "1.7", "support for indexing common datatypes in GiST"},
	{"citext", "1.6", "data type for case-insensitive character strings"},
	{"fuzzystrmatch", "1.1", "determine similarities and distance between strings"},
	{"pg_stat_statements", "1.10", "track planning and execution statistics of all SQL statements executed"},
	{"pg_trgm", "1.6", "text similarity measurement and index searching based on trigrams"},
	{"pgcrypto", "1.3", "cryptographic functions"},
	{"plpgsql", "1.0", "PL/pgSQL procedural language"},
	{Unaccent, "1.1", "text search dictionary that removes accents"},
	{"uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)"},
}

// BuiltinExtensions are installed in every database. Their objects are in pg_catalog.
var BuiltinExtensions = []*Extension{builtinExtension(13559, "plpgsql")}

// StatementStatistics is the extension for statistics about statements. These are always collected, and their views are in
// pg_catalog. Installing the extension makes the views visible in its schema, too.
const StatementStatistics = "pg_stat_statements"

// Unaccent is the extension that removes accents. It creates a text search dictionary with the same name.
const Unaccent = "unaccent"

func builtinExtension(id ID, name string) *Extension {
	i := slices.IndexFunc(AvailableExtensions, func(a AvailableExtension) bool { return a.Name == name })
	a := &AvailableExtensions[i]
	return &Extension{Header: Header{ID: id, Name: name, Schema: SchemaPgCatalog, Owner: RoleRoot, Comment: a.Comment}, Release: a.Release}
}

// IsBuiltinExtension reports whether an extension is one of BuiltinExtensions.
func IsBuiltinExtension(name string) bool {
	return slices.ContainsFunc(BuiltinExtensions, func(e *Extension) bool { return e.Name == name })
}

// DescKind returns KindExtension.
func (*Extension) DescKind() Kind { return KindExtension }

// Clone implements Descriptor.
func (e *Extension) Clone() Descriptor { return clone(e) }

// LookupExtension returns the extension with the name in the current database, or nil if there is none.
func (c *Collection) LookupExtension(ctx context.Context, name string) (*Extension, error) {
	t, ok, err := c.lookup(ctx, nameKey{c.Path.Database, classExtension, name})
	if !ok || err != nil {
		return nil, err
	}
	e, _ := c.ByID(t.id).(*Extension)
	return e, nil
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

// LockExtensionName locks the name of an extension in the current database. It returns the ID of the extension, or 0 if there is
// none.
func (c *Collection) LockExtensionName(ctx context.Context, name string) (ID, error) {
	return c.lockName(ctx, nameKey{c.Path.Database, classExtension, name})
}
