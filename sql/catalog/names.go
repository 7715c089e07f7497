package catalog

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file resolves names through the search path, and returns the names of objects as a session sees them.

// Name is the name of an object, which may be qualified. Missing parts are empty. Offset is its byte offset in the statement, or
// -1.
type Name struct {
	Database, Schema, Name string
	Offset                 int
}

// String returns the name as in PostgreSQL's messages, without quotes.
func (n Name) String() string {
	s := n.Name
	if n.Schema != "" {
		s = n.Schema + "." + s
	}
	if n.Database != "" {
		s = n.Database + "." + s
	}
	return s
}

// SearchPath determines where unqualified names are looked up.
type SearchPath struct {
	// Database is the session's database.
	Database ID
	// Schemas is the value of search_path, including "$user". pg_catalog is searched first unless it is listed.
	Schemas []string
	// User is the schema name that replaces "$user".
	User string
	// Role is the role that looks up the names. It finds only objects in schemas on which it has the privilege USAGE. If Role is
	// 0, all objects are found.
	Role ID
	// TempSchema is the session's schema of temporary tables, or 0. It is searched first unless it is listed.
	TempSchema ID
	// Session is nil without a session. Temporary objects are then stored like others.
	Session *TempSession
	// Skipped is a relation that unqualified names do not find, or 0.
	Skipped ID
}

// CreatesTemporary reports whether new objects with unqualified names are temporary, even if TempSchema does not exist yet.
func (p SearchPath) CreatesTemporary() bool { return len(p.Schemas) > 0 && p.Schemas[0] == tempAlias }

// lookup finds a name in the transaction's changes, in the snapshot or, if it is in neither, in the key space. If the object is
// unreadable, the cause of the error is an *Unreadable.
func (c *Collection) lookup(ctx context.Context, k nameKey) (nameTarget, bool, error) {
	t, ok, err := c.find(ctx, k)
	if err == nil && ok {
		err = c.checkReadable(t)
	}
	return t, ok, err
}

// lookupAs returns the object of type D with a name, or nil if there is none.
func lookupAs[D Descriptor](ctx context.Context, c *Collection, k nameKey) (d D, err error) {
	t, ok, err := c.lookup(ctx, k)
	if ok && err == nil {
		d, _ = c.ByID(t.id).(D)
	}
	return d, err
}

// known returns the object with a name, or nil. Unlike lookup, it does not read the key space.
func (c *Collection) known(k nameKey) Descriptor {
	t, changed := c.names[k]
	if !changed {
		t, _ = readsOf(c).name(c.snapshot(), k)
	}
	return c.ByID(t.id)
}

func (c *Collection) find(ctx context.Context, k nameKey) (nameTarget, bool, error) {
	if t, ok := c.names[k]; ok {
		return t, t.id != 0, nil
	}
	if t, ok := readsOf(c).name(c.snapshot(), k); ok {
		return t, !c.Path.hides(c.snapshot().ByID(cmp.Or(t.table, t.id))), nil
	}
	if c.txn == nil || c.historical != nil || c.Path.isTemp(k.parent) {
		return nameTarget{}, false, nil
	}
	// A read would fix the snapshot of the transaction. After LOCK TABLE, for example, it would then miss the rows of the previous holder.
	reader := c.txn
	if c.db != nil && reader.Control().BeforeFirstSnapshot() {
		reader = PastTxn{Sender: c.db, At: c.db.Now()}
	}
	_, ok, err := reader.Get(ctx, k.key(), kv.LockNone)
	if err != nil || !ok {
		return nameTarget{}, false, err
	}
	// Another node has committed the object, and this node's snapshot does not have it yet.
	if err := c.src.Refresh(ctx); err != nil {
		return nameTarget{}, false, err
	}
	t, ok := readsOf(c).name(c.snapshot(), k)
	return t, ok, nil
}

// Database returns the database with the name. The error is 3D000 if there is none.
func (c *Collection) Database(ctx context.Context, name string) (*Database, error) {
	if db, err := lookupAs[*Database](ctx, c, nameKey{0, ClassDatabase, name}); db != nil || err != nil {
		return db, err
	}
	return nil, sqlstate.New(sqlstate.InvalidCatalogName, "database %q does not exist", name)
}

// CurrentDatabase returns the session's database, or nil if it has been dropped.
func (c *Collection) CurrentDatabase() *Database {
	db, _ := c.ByID(c.Path.Database).(*Database)
	return db
}

// Role returns the role with the name. The error is 42704 if there is none.
func (c *Collection) Role(ctx context.Context, name string) (*Role, error) {
	if r, err := lookupAs[*Role](ctx, c, nameKey{0, classRole, name}); r != nil || err != nil {
		return r, err
	}
	if r := predefinedRole(func(r *Role) bool { return r.Name == name }); r != nil {
		return r, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", name)
}

// LookupSchema returns the schema with the name in the session's database, or nil if there is none.
func (c *Collection) LookupSchema(ctx context.Context, name string) (*Schema, error) {
	if strings.HasPrefix(name, tempAlias) {
		c.Path.RequireTemp()
	}
	switch name {
	case PgCatalogName:
		return pgCatalogSchema, nil
	case InformationSchemaName:
		return informationSchema, nil
	case tempAlias:
		sc, _ := c.ByID(c.Path.TempSchema).(*Schema)
		return sc, nil
	}
	return lookupAs[*Schema](ctx, c, nameKey{c.Path.Database, ClassSchema, name})
}

// Schema is like LookupSchema, but returns 3F000 if there is none.
func (c *Collection) Schema(ctx context.Context, name string) (*Schema, error) {
	sc, err := c.LookupSchema(ctx, name)
	if err == nil && sc == nil {
		return nil, sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", name)
	}
	return sc, err
}

// SearchSchemas returns the existing schemas of the search path, in order. If implicit is set, it adds the temporary schema and
// pg_catalog if they are searched without being listed, as current_schemas(true) does.
func (c *Collection) SearchSchemas(ctx context.Context, implicit bool) ([]*Schema, error) {
	var out []*Schema
	listed := slices.Contains(c.Path.Schemas, PgCatalogName)
	if implicit {
		sc, ok := c.ByID(c.Path.TempSchema).(*Schema)
		if ok && !slices.Contains(c.Path.Schemas, tempAlias) && !slices.Contains(c.Path.Schemas, sc.Name) {
			out = append(out, sc)
		}
		if !listed {
			out = append(out, pgCatalogSchema)
		}
	}
	for _, name := range c.Path.Schemas {
		sc, err := c.schemaInPath(ctx, name)
		if err != nil {
			return nil, err
		}
		if sc != nil && !slices.Contains(out, sc) && c.mayUse(sc) {
			out = append(out, sc)
		}
	}
	return out, nil
}

// schemaInPath returns the schema for an element of the search path, or nil. "$user" is in the default path and usually does not
// exist, so each new statement would ask the key space for it. That is unnecessary, because each schema change waits until all
// nodes know it.
func (c *Collection) schemaInPath(ctx context.Context, name string) (*Schema, error) {
	var d Descriptor
	switch name {
	case "$user":
		d = c.known(nameKey{c.Path.Database, ClassSchema, c.Path.User})
	case tempAlias: // a search needs no RequireTemp
		d = c.ByID(c.Path.TempSchema)
	default:
		return c.LookupSchema(ctx, name)
	}
	sc, _ := d.(*Schema)
	return sc, nil
}

// mayUse reports whether the role may look up names in a schema.
func (c *Collection) mayUse(sc *Schema) bool {
	if c.Path.Role == 0 || sc == pgCatalogSchema || sc == informationSchema || sc.ID == c.Path.TempSchema {
		return true
	}
	have, _ := c.Rights().Privileges(c.Path.Role, sc)
	return have&PrivUsage != 0
}

// checkUsage returns an error if the role may not look up names in a schema.
func (c *Collection) checkUsage(sc *Schema) error {
	if c.mayUse(sc) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", sc.Name)
}

// SchemasBeforeCatalog returns the schemas that a search path lists before pg_catalog. Usually there are none.
func SchemasBeforeCatalog(path []*Schema) (ids []types.OID) {
	for _, sc := range path[:max(slices.Index(path, pgCatalogSchema), 0)] {
		ids = append(ids, types.OID(sc.ID))
	}
	return ids
}

// CreationSchema returns the schema for new objects with unqualified names: the first existing schema of the search path. The
// error is 3F000 if there is none.
func (c *Collection) CreationSchema(ctx context.Context) (*Schema, error) {
	path, err := c.SearchSchemas(ctx, false)
	if err != nil {
		return nil, err
	}
	if len(path) == 0 {
		return nil, sqlstate.New(sqlstate.InvalidSchemaName, "no schema has been selected to create in")
	}
	return path[0], nil
}

// lookupName resolves a name with the search path. The result is a descriptor, or the table of an index together with the index's
// OID.
func (c *Collection) lookupName(ctx context.Context, name Name) (nameTarget, *Virtual, error) {
	if name.Database != "" {
		if db := c.CurrentDatabase(); db == nil || db.Name != name.Database {
			return nameTarget{}, nil, sqlstate.New(sqlstate.FeatureNotSupported,
				"cross-database references are not implemented: %q", name.String()).At(name.Offset)
		}
	}
	if name.Schema != "" {
		sc, err := c.LookupSchema(ctx, name.Schema)
		if err != nil || sc == nil {
			return nameTarget{}, nil, err
		}
		if err := c.checkUsage(sc); err != nil {
			return nameTarget{}, nil, err
		}
		return c.lookupIn(ctx, sc, name.Name)
	}
	path, err := c.SearchSchemas(ctx, true)
	if err != nil {
		return nameTarget{}, nil, err
	}
	for _, sc := range path {
		t, v, err := c.lookupIn(ctx, sc, name.Name)
		if err != nil || t.id != 0 && t.id != c.Path.Skipped || v != nil {
			return t, v, err
		}
	}
	return nameTarget{}, nil, nil
}

func (c *Collection) lookupIn(ctx context.Context, sc *Schema, name string) (nameTarget, *Virtual, error) {
	if sc == pgCatalogSchema || sc == informationSchema {
		v, _ := c.src.Virtual().Relation(sc.ID, name)
		return nameTarget{}, v, nil
	}
	t, _, err := c.lookup(ctx, nameKey{sc.ID, classRelation, name})
	return t, nil, err
}

// LookupRelation returns the table, view, sequence or virtual relation with the name, or nil if there is none. For an index, the
// error is 42809.
func (c *Collection) LookupRelation(ctx context.Context, name Name) (Relation, error) {
	t, v, err := c.lookupName(ctx, name)
	if err != nil {
		return nil, err
	}
	if v != nil {
		return v, nil
	}
	if t.table != 0 {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is an index", name.Name).At(name.Offset)
	}
	if t.id == 0 {
		if extension := extensionWithView(name.Name); extension != "" && name.Schema != "" && name.Schema != PgCatalogName {
			if e, err := c.ExtensionIn(ctx, name.Schema, extension); e == nil || err != nil {
				return nil, err
			}
			name.Schema = PgCatalogName
			return c.LookupRelation(ctx, name)
		}
		return nil, nil
	}
	rel, ok := c.ByID(t.id).(Relation)
	if !ok {
		return nil, nil // the name belongs to a type
	}
	noteResolved(c.changeSets, t.id)
	return rel, nil
}

// ResolveRelation is like LookupRelation, but returns 42P01 if there is none.
func (c *Collection) ResolveRelation(ctx context.Context, name Name) (Relation, error) {
	rel, err := c.LookupRelation(ctx, name)
	if err == nil && rel == nil {
		if t, err := c.LookupComposite(ctx, name); err != nil || t != nil {
			return nil, cmp.Or(err, error(WrongKind(name.Name, "composite type")))
		}
		return nil, UndefinedRelation(name)
	}
	return rel, err
}

// ResolveTable returns the ordinary table with the name. The error is 42P01 if there is no relation, and 42809 for other kinds of
// relations.
func (c *Collection) ResolveTable(ctx context.Context, name Name) (*Table, error) {
	rel, err := c.ResolveRelation(ctx, name)
	if err != nil {
		return nil, err
	}
	t, ok := rel.(*Table)
	if !ok {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a table", name.Name).At(name.Offset)
	}
	return t, nil
}

// ResolveIndex returns the index with the name and its table, or nil if there is none.
func (c *Collection) ResolveIndex(ctx context.Context, name Name) (*Table, *Index, error) {
	t, _, err := c.lookupName(ctx, name)
	if err != nil || t.table == 0 {
		return nil, nil, err
	}
	tbl := c.Table(t.table)
	if tbl == nil {
		return nil, nil, nil
	}
	noteResolved(c.changeSets, t.table)
	noteResolved(c.changeSets, t.id)
	return tbl, tbl.IndexByOID(t.id), nil
}

// LookupOID returns the OID of the relation or index with the name, as regclass does, or 0 if there is none.
func (c *Collection) LookupOID(ctx context.Context, name Name) (ID, error) {
	t, v, err := c.lookupName(ctx, name)
	if err != nil {
		return 0, err
	}
	return c.relationOID(t, v), nil
}

// OIDIn is like LookupOID, but for one schema. The role does not need USAGE on it.
func (c *Collection) OIDIn(ctx context.Context, sc *Schema, name string) (ID, error) {
	t, v, err := c.lookupIn(ctx, sc, name)
	if err != nil {
		return 0, err
	}
	return c.relationOID(t, v), nil
}

func (c *Collection) relationOID(t nameTarget, v *Virtual) ID {
	switch {
	case v != nil:
		return v.ID
	case t.table == 0 && t.id != 0:
		switch d := c.ByID(t.id).(type) {
		case Relation:
		case *Type:
			if d.Composite == nil {
				return 0
			}
			return d.Composite.RelOID
		default:
			return 0
		}
	case t.table != 0:
		if _, isType := c.ByID(t.table).(*Type); isType {
			return 0
		}
	}
	return t.id
}

// WrongKind returns the error for a relation that an operation cannot open. kind is in the singular.
func WrongKind(name, kind string) *sqlstate.Error {
	plural := kind + "s"
	if kind == "index" {
		plural = "indexes"
	}
	return sqlstate.New(sqlstate.WrongObjectType, "cannot open relation %q", name).WithDetail("This operation is not supported for %s.", plural)
}

// Objects finds descriptors by their IDs, and by those of their parts. Collection implements it.
type Objects interface {
	ByID(ID) Descriptor
	Owner(ID) Descriptor
}

// OpenRelation returns the name of the row of pg_class with an OID, and its kind for WrongKind. If there is no such row, the error has
// the code XX000, as in PostgreSQL.
func OpenRelation(c Objects, id ID) (name, kind string, err error) {
	if rel, ok := c.ByID(id).(Relation); ok {
		return rel.Head().Name, KindName(rel), nil
	}
	owner := c.Owner(id)
	if t := Written(owner); t != nil && t.IndexByOID(id) != nil {
		return t.IndexByOID(id).Name, "index", nil
	}
	if t, ok := owner.(*Type); ok && t.Composite != nil && t.Class().Head().ID == id {
		return t.Name, "composite type", nil
	}
	return "", "", sqlstate.New(sqlstate.InternalError, "could not open relation with OID %d", id)
}

// UndefinedRelation returns the 42P01 error for a name.
func UndefinedRelation(name Name) error {
	return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", name.String()).At(name.Offset)
}

// LookupType returns the user-defined type, array type or row type with the name, or nil if there is none. It does not find
// built-in types. The caller looks these up with types.ByName, before or after this call, depending on the search path.
func (c *Collection) LookupType(ctx context.Context, name Name) (*types.T, error) {
	if t, err := lookupDeclaredType(ctx, c, name); t != nil || err != nil {
		return t, err
	}
	return lookupArrayType(ctx, c, name)
}

// lookupDeclaredType is like LookupType, but finds no array types.
func lookupDeclaredType(ctx context.Context, c *Collection, name Name) (*types.T, error) {
	if t, err := c.extensionType(ctx, name); t != nil || err != nil {
		return t, err
	}
	if t := types.InformationDomain(name.Name); t != nil && name.Schema == InformationSchemaName {
		return t, nil
	} else if at := slices.Index(c.Path.Schemas, InformationSchemaName); t != nil && name.Schema == "" && at >= 0 {
		earlier := c.Path
		earlier.Schemas = earlier.Schemas[:at]
		own, err := lookupDeclaredType(ctx, c.WithPath(earlier), name)
		return cmp.Or(own, t), err
	}
	t, v, err := c.lookupName(ctx, name)
	if err != nil {
		return nil, err
	}
	if v != nil {
		return v.RowType, nil
	}
	if t.table == 0 {
		switch d := c.ByID(t.id).(type) {
		case *Type:
			return d.SQLType(), nil
		case *Table:
			return typeOf(d, d.TypeOID, c.SchemaName), nil
		case *View:
			return typeOf(d, d.TypeOID, c.SchemaName), nil
		}
	} else if d, ok := c.ByID(t.table).(*Type); ok { // a multirange type, which belongs to its range type
		return typeOf(d, t.id, c.SchemaName), nil
	}
	return nil, nil
}

// TypeByOID returns the built-in type, user-defined type or row type with the OID, or nil if there is none.
func (c *Collection) TypeByOID(oid types.OID) *types.T {
	if t := types.ByOID(oid); t != nil {
		return t
	}
	if d := c.typeOwner(oid); d == nil || !c.present(d) {
		return nil
	}
	return c.typeAnywhere(oid)
}

// typeAnywhere is like TypeByOID, but finds types of all databases. It is needed for the columns of a database that is being
// dropped.
func (c *Collection) typeAnywhere(oid types.OID) *types.T {
	if t := types.ByOID(oid); t != nil {
		return t
	}
	return typeOf(c.typeOwner(oid), ID(oid), c.SchemaName)
}

// IsTemporary reports whether a schema contains a session's temporary objects.
func (c *Collection) IsTemporary(schema ID) bool {
	sc, ok := c.anywhere(schema).(*Schema)
	return ok && sc.Temporary()
}

// SchemaName returns the name of a schema, or "" if there is none with the ID.
func (c *Collection) SchemaName(id ID) string {
	if sc, ok := builtinSchema(id).(*Schema); ok {
		return sc.Name
	}
	if sc, ok := c.anywhere(id).(*Schema); ok {
		return sc.Name
	}
	return ""
}

// FullName returns the quoted name of an object, with its schema if it has one.
func (c *Collection) FullName(h *Header) string {
	if h.Schema == 0 {
		return quote.Ident(h.Name)
	}
	return quote.Ident(c.SchemaName(h.Schema)) + "." + quote.Ident(h.Name)
}

// QualifiedName returns the quoted name of an object. It includes the schema unless the search path finds the object without it.
func (c *Collection) QualifiedName(ctx context.Context, h *Header) string {
	if visible, err := c.Visible(ctx, h.ID); err == nil && visible {
		return quote.Ident(h.Name)
	}
	return c.FullName(h)
}

// Visible reports whether an unqualified name finds the relation, index, type or collation with the ID (pg_table_is_visible).
func (c *Collection) Visible(ctx context.Context, id ID) (bool, error) {
	var name string
	if t := types.ByOID(types.OID(id)); t != nil && types.OfExtension(t) != "" {
		if e, err := c.ExtensionIn(ctx, "", types.OfExtension(t)); e == nil {
			return false, err
		}
		found, err := c.extensionType(ctx, Name{Name: t.Name, Offset: -1})
		return found != nil, err
	}
	if t := c.TypeByOID(types.OID(id)); t != nil {
		if other, err := c.extensionType(ctx, Name{Name: t.Name, Offset: -1}); other != nil || err != nil {
			return false, err
		}
	}
	d := c.Object(ctx, id)
	if t := c.TextSearch(id); t != nil {
		d = t
	}
	switch d := d.(type) {
	case *Collation:
		found, err := c.LookupCollation(ctx, Name{Name: d.Name, Offset: -1})
		return found != nil && found.ID == id, err
	case *OperatorGroup:
		found, err := c.LookupOperatorGroup(ctx, d.DescKind(), "", d.Name, d.Method)
		if found == nil && err == nil {
			found, err = c.ExtensionOperatorGroup(ctx, d.DescKind(), "", d.Name, d.Method)
		}
		return found != nil && found.ID == id, err
	case *TextSearchConfig, *TextSearchDict:
		found, err := c.LookupTextSearch(ctx, d.DescKind(), Name{Name: d.Head().Name, Offset: -1})
		if sqlstate.CodeOf(err) == sqlstate.UndefinedObject {
			return false, nil
		}
		return err == nil && found.Head().ID == id, err
	}
	if d == nil {
		switch t := c.Owner(id).(type) {
		case *Table:
			if x := t.IndexByOID(id); x != nil {
				name = x.Name
			} else if id == t.TypeOID {
				id, name = t.ID, t.Name
			}
		case *View:
			id, name = t.ID, t.Name
		case *Type:
			if t.Composite != nil && id == t.Composite.RelOID {
				id, name = t.ID, t.Name
			} else if t.Range != nil && id == t.Range.MultirangeOID {
				name = t.Range.Multirange
			}
		}
	} else {
		name = d.Head().Name
	}
	if name == "" {
		return false, nil
	}
	found, err := c.LookupOIDOrType(ctx, Name{Name: name, Offset: -1})
	return found == id, err
}

// LookupOIDOrType is like LookupOID, but also finds user-defined types.
func (c *Collection) LookupOIDOrType(ctx context.Context, name Name) (ID, error) {
	t, v, err := c.lookupName(ctx, name)
	if v != nil {
		return v.ID, err
	}
	return t.id, err
}

var (
	pgCatalogSchema   = &Schema{ID: SchemaPgCatalog, Name: PgCatalogName, Version: 1, Owner: RoleRoot, Comment: "system catalog schema", Grants: builtinSchemaGrants}
	informationSchema = &Schema{ID: SchemaInformationSchema, Name: InformationSchemaName, Version: 1, Owner: RoleRoot, Grants: builtinSchemaGrants}

	builtinSchemaGrants = append(BuiltinGrants(KindSchema, RoleRoot), Grant{Grantor: RoleRoot, Privileges: PrivUsage})
)

// BuiltinSchemas returns the schemas that every database has and that are not stored: pg_catalog and information_schema.
func BuiltinSchemas() []*Schema { return []*Schema{pgCatalogSchema, informationSchema} }

func builtinSchema(id ID) Descriptor {
	switch id {
	case SchemaPgCatalog:
		return pgCatalogSchema
	case SchemaInformationSchema:
		return informationSchema
	}
	return nil
}
