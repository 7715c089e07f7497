package clone

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file copies whole databases (see copy.go). CREATE DATABASE x TEMPLATE y takes the data of y at one timestamp while others
// use y. A schema change of a table in y waits for the statement, as it waits for any transaction that uses the table. So does a
// change of a type. Most rows are not copied, but shared (branch.go).

// Template names the database that CREATE DATABASE copies. At is a time in the past, or zero for the present.
type Template struct {
	Name string
	At   hlc.Timestamp
	// whole gives the copy the owner, privileges, settings and options of the database itself. It needs At.
	whole bool
}

// LocaleFunc returns the locale of a new database, given that of its template.
type LocaleFunc func(catalog.DatabaseLocale) (catalog.DatabaseLocale, error)

// CopyDatabase copies the objects of a template to a new database, which already has an ID.
func CopyDatabase(x *change.Txn, template Template, to *catalog.Database, locale LocaleFunc) error {
	if template.At != 0 {
		if !x.Superuser() { // the copy has the owners and privileges of the past
			return change.Denied("must be superuser to copy a database with AS OF SYSTEM TIME")
		}
		past := ownOrigin{txn: catalog.PastTxn{Sender: x.Node.Config.DB, At: template.At}, pastCounters: true}
		return copyForeign(x, past, func(m *foreignCopy) error { return m.copyPastDatabase(template, to, locale) })
	}
	// Other nodes may have created objects that this node's catalog snapshot does not have.
	if err := x.Node.Config.Source.Sync(x.Ctx); err != nil {
		return err
	}
	from, err := x.Catalog.Database(x.Ctx, template.Name)
	if err != nil {
		return errNoTemplate(template.Name)
	}
	if !from.Template && !x.Owns(&from.Header) {
		return change.Denied("permission denied to copy database %q", template.Name)
	}
	c := newCopy(x, x.Catalog.WithPath(catalog.SearchPath{Database: from.ID}))
	if c.objects, err = useDatabase(x, from.ID); err != nil {
		return err
	}
	if err := checkNoTemporaryTypes(x.Catalog, from); err != nil {
		return err
	}
	if err := c.defineDatabase(from, to, locale); err != nil {
		return err
	}
	if t := c.dependsOnOIDs; t != nil { // a copy of the past or of a backup only warns, because it may be the last chance for the data
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot copy database %q, because table %q depends on the numbers of OIDs", from.Name, t.Name).
			WithDetail("The objects of a copy have new OIDs, so values of types such as regclass would refer to the wrong objects.").
			WithHint("Use pg_dump, which copies such values by name.")
	}
	store := func() error { return c.putDatabase(to) }
	if has, err := c.hasData(from); err != nil {
		return err
	} else if !has {
		return store()
	}
	at := x.Node.Config.DB.Now()
	if present := x.Node.Config.Present; present != nil {
		if at, err = present(x.Ctx); err != nil {
			return err
		}
	}
	origin := ownOrigin{txn: catalog.PastTxn{Sender: x.Node.Config.DB, At: at}}
	return c.fillFromTemplate(from, to, at, func() error {
		return c.copyDatabaseData(x.Ctx, origin, from.ID, func(catalog.Descriptor) error { return nil })
	}, store)
}

func errNoTemplate(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidCatalogName, "template database %q does not exist", name)
}

// copyPastDatabase is CopyDatabase for a time in the past.
func (m *foreignCopy) copyPastDatabase(template Template, to *catalog.Database, locale LocaleFunc) error {
	x := m.x
	m.past, m.fallbackOwner = true, x.Session.UserID()
	from := databaseNamed(m.catalog, template.Name)
	if from == nil {
		return errNoTemplate(template.Name).WithDetail("No database had this name at the requested time.")
	}
	permanent, _ := objectsOf(m.catalog, from.ID)
	if err := m.adoptDatabase(from, permanent); err != nil {
		return err
	}
	last := len(m.objects) - 1
	from, m.objects = m.objects[last].(*catalog.Database), m.objects[:last]
	if err := checkNoTemporaryTypes(m.catalog, from); err != nil {
		return err
	}
	if err := m.defineDatabase(from, to, locale); err != nil {
		return err
	}
	if template.whole {
		own, _ := catalog.Renumber(from, m.ids, m.newValue)
		db := own.(*catalog.Database)
		to.Owner, to.Grants, to.Comment = db.Owner, db.Grants, db.Comment
		to.Settings, to.ConnLimit, to.NoConnections = db.Settings, db.ConnLimit, db.NoConnections
	}
	// If the template was a branch and has been dropped, the node no longer knows it.
	rows := from.Branch.Sender(x.Node.Config.DB, x.Node.Config.Clock)
	m.origin = ownOrigin{txn: catalog.PastTxn{Sender: rows, At: template.At}, pastCounters: true}
	return m.fillFromTemplate(from, to, template.At, func() error { return m.copyForeignData(from.ID) }, func() error {
		if err := m.lockRoles(); err != nil { // large objects may have added roles
			return err
		}
		return m.putDatabase(to)
	})
}

// defineDatabase completes the descriptor of the new database, and creates the copies of the objects.
func (c *objectCopy) defineDatabase(from, to *catalog.Database, locale LocaleFunc) (err error) {
	x := c.x
	tabledef.CopyPlacement(from, to)
	if to.Locale, err = locale(from.Locale); err != nil {
		return err
	}
	// Indexes, partitions and constraints depend on the locale.
	if !to.Locale.SameRules(from.Locale) && slices.ContainsFunc(c.objects, func(d catalog.Descriptor) bool {
		return d.DescKind() == catalog.KindTable || d.DescKind() == catalog.KindType
	}) {
		return sqlstate.New(sqlstate.InvalidParameterValue, "new collation is incompatible with the collation of the template database").
			WithHint("Use the same collation as in the template database, or use template0 as template.")
	}
	c.ids[from.ID], c.space.Database = to.ID, to.ID
	if err := c.renumber(true); err != nil {
		return err
	}
	to.PublicSchema = c.ids[from.PublicSchema]
	for _, g := range from.Defaults {
		if g.OID, err = x.NewID(); err != nil {
			return err
		}
		to.Defaults = append(to.Defaults, g)
	}
	return nil
}

// putDatabase stores a new database and the copies.
func (c *objectCopy) putDatabase(db *catalog.Database) error {
	if err := c.x.Catalog.Put(c.x.Ctx, db); err != nil {
		return err
	}
	return c.put()
}

// useDatabase returns the objects of a database. Its tables and types cannot change until the transaction ends, so they describe
// all rows that the copy reads.
func useDatabase(x *change.Txn, id catalog.ID) ([]catalog.Descriptor, error) {
	for {
		objects, _ := objectsOf(x.Catalog, id)
		if current, err := lockTypes(x, objects); err != nil {
			return nil, err
		} else if !current {
			continue
		}
		var tables []*catalog.Table
		for _, d := range objects {
			if t, ok := d.(*catalog.Table); ok {
				tables = append(tables, t)
			}
		}
		if ok, err := x.Catalog.Use(x.Ctx, tables...); ok || err != nil {
			return objects, err
		}
	}
}

// lockTypes keeps others from changing the types in a list. It reports whether the list has their newest versions.
func lockTypes(x *change.Txn, objects []catalog.Descriptor) (current bool, _ error) {
	own := map[catalog.ID]bool{}
	for _, is := range x.Catalog.EachChange {
		if is != nil {
			own[is.Head().ID] = true
		}
	}
	for _, d := range objects {
		if t, ok := d.(*catalog.Type); ok && !own[t.ID] {
			if now, err := x.Catalog.Shared(x.Ctx, t.ID); err != nil || now == nil || now.Head().Version != t.Version {
				return false, err
			}
		}
	}
	return true, nil
}

// objectsOf returns the objects of a database, except subscriptions. The temporary schemas and their objects are listed apart.
func objectsOf(in catalog.Searchable, db catalog.ID) (permanent, temporary []catalog.Descriptor) {
	isTemporary := map[catalog.ID]bool{}
	for sc := range catalog.Referring[*catalog.Schema](in, db) {
		isTemporary[sc.ID] = sc.Temporary()
	}
	for d := range catalog.Referring[catalog.Descriptor](in, db) {
		switch h := d.Head(); {
		case h.Database != db || d.DescKind() == catalog.KindSubscription:
		case isTemporary[h.ID] || isTemporary[h.Schema]:
			temporary = append(temporary, d)
		default:
			permanent = append(permanent, d)
		}
	}
	return permanent, temporary
}

// checkNoTemporaryTypes returns an error if a table or type of a template refers to a temporary object. The copy
// would lack this object, and could not be read or dropped.
func checkNoTemporaryTypes(in catalog.Searchable, db *catalog.Database) error {
	for schema := range catalog.Referring[*catalog.Schema](in, db.ID) {
		if !schema.Temporary() {
			continue
		}
		for temporary := range catalog.Referring[catalog.Descriptor](in, schema.ID) {
			if temporary.Head().Schema != schema.ID {
				continue
			}
			ids := slices.Collect(catalog.IDs(temporary))
			for d := range catalog.Referring[catalog.Descriptor](in, ids...) {
				if kind := d.DescKind(); (kind == catalog.KindTable || kind == catalog.KindType) && d.Head().Database == db.ID && d.Head().Schema != schema.ID &&
					slices.ContainsFunc(catalog.References(d), func(id catalog.ID) bool { return slices.Contains(ids, id) }) {
					return sqlstate.New(sqlstate.ObjectInUse, "source database %q is being accessed by other users", db.Name).
						WithDetail("The %s depends on the temporary %s.", named(d), named(temporary))
				}
			}
		}
	}
	return nil
}

var errFound = errors.New("schemachange: found")

// hasData reports whether a template has tables, sequences or large objects.
func (c *objectCopy) hasData(from *catalog.Database) (bool, error) {
	if slices.ContainsFunc(c.objects, func(d catalog.Descriptor) bool {
		return d.DescKind() == catalog.KindTable || d.DescKind() == catalog.KindSequence
	}) {
		return true, nil
	}
	err := c.x.Catalog.LargeObjects().All(c.x.Ctx, from.ID, func(*catalog.LargeObject) error { return errFound })
	if err == errFound {
		return true, nil
	}
	return false, err
}

// fillFromTemplate is like fill, but first lets the new database share what it can of the template's rows at a timestamp.
func (c *objectCopy) fillFromTemplate(from, to *catalog.Database, at hlc.Timestamp, write, store func() error) error {
	if !c.x.Session.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE DATABASE cannot run inside a transaction block").
			WithDetail("The template database %q has tables, sequences or large objects.", from.Name)
	}
	if err := c.share(from, to, at); err != nil {
		return err
	}
	return c.fill(write, store)
}

// copyDatabaseData is like copyData, and also copies the large objects of a database. They keep their IDs, which rows refer to.
// adapt may change their owners and privileges.
func (c *objectCopy) copyDatabaseData(ctx context.Context, from Origin, db catalog.ID, adapt func(catalog.Descriptor) error) error {
	return c.copyData(ctx, from, func(out *backfill.Copier) error {
		for _, span := range catalog.LargeObjectSpans(db) {
			err := from.Scan(ctx, span, func(key, value []byte) error {
				key, value, err := catalog.MoveLargeObjectRow(key, value, c.space.Database, adapt)
				if err != nil {
					return err
				}
				return out.Put(key, value)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// restoreDatabase copies a database of a backup. as is its new name.
func (m *foreignCopy) restoreDatabase(from *catalog.Database, as string) error {
	x := m.x
	if id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassDatabase, as); err != nil {
		return err
	} else if id != 0 {
		return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", as)
	}
	objects, temporary := objectsOf(m.catalog, from.ID)
	if checkNoTemporaryTypes(m.catalog, from) != nil {
		objects = append(objects, temporary...) // see dropTemporary
	}
	if err := m.adoptDatabase(from, objects); err != nil {
		return err
	}
	if err := m.renumber(true); err != nil {
		return err
	}
	m.space.Database = m.ids[from.ID]
	m.copyOf(from.ID).Head().Name = as
	m.noteOIDs()
	return m.fill(func() error { return m.copyForeignData(from.ID) }, func() error {
		if err := m.lockRoles(); err != nil { // large objects may have added roles
			return err
		}
		if err := m.put(); err != nil {
			return err
		}
		return m.dropTemporary()
	})
}

// dropTemporary drops the copies of temporary schemas, as the end of their sessions would. This also removes the permanent columns
// that have temporary types.
func (m *foreignCopy) dropTemporary() error {
	for _, d := range m.copies {
		if sc, ok := d.(*catalog.Schema); ok && sc.Temporary() {
			m.x.Catalog.Path.Database = sc.Database
			if err := m.x.DropWithDependents(sc); err != nil {
				return err
			}
		}
	}
	return nil
}

// adoptDatabase chooses objects of a database, and the database itself as the last one. Their roles must have counterparts.
func (m *foreignCopy) adoptDatabase(from *catalog.Database, objects []catalog.Descriptor) error {
	m.objects = append(objects, from)
	if err := m.adoptRoles(); err != nil {
		return err
	}
	for _, d := range m.objects {
		for _, id := range catalog.References(d) {
			if _, isRole := m.catalog.ByID(id).(*catalog.Role); isRole && !m.hasRole(id) {
				return m.errNoRole(id, d)
			}
		}
	}
	return nil
}

// copyForeignData copies the data of a database and the files of its dictionaries.
func (m *foreignCopy) copyForeignData(db catalog.ID) error {
	if err := m.copyDictionaryFiles(); err != nil {
		return err
	}
	return m.copyDatabaseData(m.x.Ctx, m.origin, db, m.adoptLargeObject)
}

// adoptLargeObject replaces the roles of a large object by their counterparts.
func (m *foreignCopy) adoptLargeObject(d catalog.Descriptor) error {
	if err := m.adoptOwner(d); err != nil {
		return err
	}
	h := d.Head()
	h.Grants = m.adoptGrants(h.Grants, h.Owner)
	h.Owner = m.roleFor(h.Owner)
	for i := range h.Grants {
		g := &h.Grants[i]
		g.Grantee, g.Grantor = m.roleFor(g.Grantee), m.roleFor(g.Grantor)
	}
	return nil
}

// databaseNamed returns the database with a name, or nil.
func databaseNamed(s *catalog.Snapshot, name string) *catalog.Database {
	for d := range s.All {
		if db, ok := d.(*catalog.Database); ok && db.Name == name {
			return db
		}
	}
	return nil
}
