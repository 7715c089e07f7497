package clone

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file copies whole databases (see copy.go). CREATE DATABASE x TEMPLATE y reads the data of y at one timestamp while others
// use y. A schema change of a table in y waits for the copy, as it waits for any transaction that uses the table. So does a
// change of a type.

// CopyDatabase copies the objects of a template to a new database, which already has an ID. locale returns the locale of
// the new database, given that of the template.
func CopyDatabase(x *change.Txn, template string, to *catalog.Database, locale func(catalog.DatabaseLocale) (catalog.DatabaseLocale, error)) error {
	// Other nodes may have created objects that this node's catalog snapshot does not have.
	if err := x.Node.Config.Source.Sync(x.Ctx); err != nil {
		return err
	}
	from, err := x.Catalog.Database(x.Ctx, template)
	if err != nil {
		return sqlstate.New(sqlstate.InvalidCatalogName, "template database %q does not exist", template)
	}
	if !from.Template && !x.Owns(&from.Header) {
		return change.Denied("permission denied to copy database %q", template)
	}
	tabledef.CopyPlacement(from, to)
	c := newCopy(x)
	if c.objects, err = useDatabase(x, from.ID); err != nil {
		return err
	}
	if from.ID == catalog.DatabaseTemplate0 && from.PublicSchema == catalog.ClusterSettings {
		// Earlier releases gave this schema the ID of the cluster's settings, so the first ALTER SYSTEM replaced it.
		public := catalog.NewPublicSchema()
		public.ID, public.Database = from.PublicSchema, from.ID
		c.objects = []catalog.Descriptor{public}
	}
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
	if err := c.renumber(); err != nil {
		return err
	}
	to.PublicSchema = c.ids[from.PublicSchema]
	for _, g := range from.Defaults {
		if g.OID, err = x.NewID(); err != nil {
			return err
		}
		to.Defaults = append(to.Defaults, g)
	}
	return c.fillFromTemplate(from, func() error {
		if err := x.Catalog.Put(x.Ctx, to); err != nil {
			return err
		}
		return c.put()
	})
}

// useDatabase returns the objects of a database. Its tables and types cannot change until the transaction ends, so they describe
// all rows that the copy reads.
func useDatabase(x *change.Txn, id catalog.ID) ([]catalog.Descriptor, error) {
	for {
		objects := objectsOf(x.Catalog, id)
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

// objectsOf returns the objects of a database that a copy has. It leaves out temporary objects and subscriptions.
func objectsOf(in catalog.Searchable, db catalog.ID) (objects []catalog.Descriptor) {
	var temporary []catalog.ID
	for d := range catalog.Referring[catalog.Descriptor](in, db) {
		if d.Head().Database != db || d.DescKind() == catalog.KindSubscription {
			continue
		}
		if sc, ok := d.(*catalog.Schema); ok && sc.Temporary() {
			temporary = append(temporary, sc.ID)
		} else {
			objects = append(objects, d)
		}
	}
	// This is done last, because an object can come before its schema.
	return slices.DeleteFunc(objects, func(d catalog.Descriptor) bool { return slices.Contains(temporary, d.Head().Schema) })
}

var errFound = errors.New("schemachange: found")

// fillFromTemplate copies the data of a template, if it has any. Then it calls store.
func (c *objectCopy) fillFromTemplate(from *catalog.Database, store func() error) error {
	x := c.x
	hasData := slices.ContainsFunc(c.objects, func(d catalog.Descriptor) bool {
		return d.DescKind() == catalog.KindTable || d.DescKind() == catalog.KindSequence
	})
	if !hasData {
		if err := x.Catalog.LargeObjects().All(x.Ctx, from.ID, func(*catalog.LargeObject) error { return errFound }); err == nil {
			return store()
		} else if err != errFound {
			return err
		}
	}
	if !x.Session.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "CREATE DATABASE cannot run inside a transaction block").
			WithDetail("The template database %q has tables, sequences or large objects.", from.Name)
	}
	attempts := 0
	return c.fill(func() error {
		return x.Node.Config.DB.Run(x.Ctx, func(ctx context.Context, txn catalog.Txn) error {
			if attempts++; attempts > 1 {
				// This attempt reads at a later timestamp, at which some rows of the previous one may no longer exist.
				if err := clearCopy(ctx, x.Node, c.space); err != nil {
					return err
				}
			}
			return c.copyDatabaseData(ctx, ownOrigin{txn}, from.ID, func(catalog.Descriptor) error { return nil })
		})
	}, store)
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
func (m *foreignCopy) restoreDatabase(name, as string) error {
	x := m.x
	from := databaseNamed(m.catalog, name)
	if from == nil {
		return sqlstate.New(sqlstate.InvalidCatalogName, "database %q is not in the backup", name)
	}
	if id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassDatabase, as); err != nil {
		return err
	} else if id != 0 {
		return sqlstate.New(sqlstate.DuplicateDatabase, "database %q already exists", as)
	}
	m.objects = append(objectsOf(m.catalog, from.ID), from)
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
	if err := m.renumber(); err != nil {
		return err
	}
	m.space.Database = m.ids[from.ID]
	m.copyOf(from.ID).Head().Name = as
	m.noteOIDs()
	write := func() error {
		if err := m.copyDictionaryFiles(); err != nil {
			return err
		}
		return m.copyDatabaseData(x.Ctx, m.origin, from.ID, m.adoptLargeObject)
	}
	return m.fill(write, func() error {
		if err := m.lockRoles(); err != nil { // large objects may have added roles
			return err
		}
		return m.put()
	})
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
