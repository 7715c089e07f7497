package sysfunc

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// publicationTables implements pg_get_publication_tables.
func (c *call) publicationTables() ([]types.Row, error) {
	var all []*catalog.Publication
	for _, name := range c.args[0].Array().Elems {
		if name.IsNull() {
			return nil, sqlstate.New(sqlstate.NullValueNotAllowed, "null array element not allowed in this context")
		}
		p, err := c.coll.LookupPublication(c.ec.Ctx, name.Str())
		if err != nil {
			return nil, err
		}
		if p == nil {
			return nil, catalog.UndefinedPublication(name.Str())
		}
		all = append(all, p)
	}
	return system.PublicationTables(c.coll, all), nil
}

// isPublishable implements pg_relation_is_publishable.
func (c *call) isPublishable() (types.Datum, error) {
	if c.coll.ByID(c.id(0)) == nil && c.coll.Owner(c.id(0)) == nil {
		return null, nil
	}
	t := c.coll.Table(c.id(0))
	return types.NewBool(t != nil && t.Publishable()), nil
}

// identityIndex implements pg_get_replica_identity_index.
func (c *call) identityIndex() (types.Datum, error) {
	id := c.id(0)
	if t, ok := c.coll.Owner(id).(*catalog.Table); ok && t.IndexByOID(id) != nil {
		return null, sqlstate.New(sqlstate.WrongObjectType, "\"%s\" is an index", t.IndexByOID(id).Name)
	}
	if _, ok := c.coll.ByID(id).(catalog.Relation); !ok {
		return null, sqlstate.New(sqlstate.UndefinedTable, "could not open relation with OID %d", id)
	}
	if t := c.coll.Table(id); t != nil && t.IdentityKey() != nil {
		return types.NewOID(types.OID(t.IdentityKey().OID)), nil
	}
	return null, nil
}

// publicationMemberAddress finds a table or schema in a publication.
func (c *call) publicationMemberAddress(kind string, names, args []string) (address, error) {
	object, from, err := c.publishedObject(kind, names)
	if err != nil {
		return address{}, err
	}
	p, err := c.coll.LookupPublication(c.ec.Ctx, args[0])
	if err != nil {
		return address{}, err
	}
	if p == nil {
		return address{}, catalog.UndefinedPublication(args[0])
	}
	m := c.coll.Member(p, object)
	if m == nil {
		return address{}, undefinedObject("%s \"%s\" in publication \"%s\" does not exist", kind, names[len(names)-1], p.Name)
	}
	return address{catalog: from, id: m.ID}, nil
}

// publishedObject returns the table or schema with a name, and the system catalog that lists such members of publications.
func (c *call) publishedObject(kind string, names []string) (id catalog.ID, from string, err error) {
	if kind == "publication relation" {
		id, err = c.relation(names)
		return id, "pg_publication_rel", err
	}
	sc, err := c.coll.Schema(c.ec.Ctx, names[0])
	if err != nil {
		return 0, "", err
	}
	return sc.ID, "pg_publication_namespace", nil
}

// identifyPublished completes the names of a member of a publication. from is the system catalog of its object.
func (c *call) identifyPublished(o *identity, from string, object, publication catalog.ID) error {
	of, err := c.identify(c.systemCatalog(from).ID, object, 0)
	if p := c.coll.ByID(publication); p != nil {
		in := " in publication " + p.Head().Name
		o.names, o.args = of.names, []string{p.Head().Name}
		o.text, o.description = of.text+in, "publication of "+of.description+in
	}
	return err
}
