package sysfunc

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// visibility reports whether the name of an object finds it without a schema. It returns NULL if the object is not of the kind that
// it checks.
type visibility func(*call, catalog.ID) (types.Datum, error)

// isVisible implements pg_table_is_visible and similar functions.
func isVisible(visible visibility) body {
	return func(c *call) (types.Datum, error) { return visible(c, c.id(0)) }
}

// builtinVisible is for objects without a descriptor. They are visible, because pg_catalog is always in the search path.
func (c *call) builtinVisible(id catalog.ID) (types.Datum, error) {
	if id >= catalog.FirstUserID {
		return null, nil
	}
	return types.True, nil
}

// onPath is for an object that exists, and that its name alone identifies in a schema.
func (c *call) onPath(id catalog.ID) (types.Datum, error) {
	ok, err := c.coll.Visible(c.ec.Ctx, id)
	return types.NewBool(ok), err
}

func (c *call) tableVisible(id catalog.ID) (types.Datum, error) {
	if _, name := classByOID(c.coll, id); name == "" {
		return null, nil
	}
	return c.onPath(id)
}

func (c *call) typeVisible(id catalog.ID) (types.Datum, error) {
	switch t := types.ByOID(types.OID(id)); {
	case t != nil && cmp.Or(t.Elem, t).Schema == catalog.InformationSchemaName:
		return types.NewBool(slices.Contains(c.coll.Path.Schemas, catalog.InformationSchemaName)), nil
	case t != nil && types.OfExtension(t) == "":
		return types.True, nil
	case t == nil && c.coll.TypeByOID(types.OID(id)) == nil:
		return null, nil
	}
	return c.onPath(id)
}

func (c *call) collationVisible(id catalog.ID) (types.Datum, error) {
	collation := c.coll.CollationByID(id)
	if collation == nil {
		return null, nil
	}
	found, err := c.coll.LookupCollation(c.ec.Ctx, catalog.Name{Name: collation.Name, Offset: -1})
	return types.NewBool(found != nil && found.ID == id), err
}

func (c *call) textSearchVisible(id catalog.ID) (types.Datum, error) {
	if c.coll.TextSearch(id) == nil {
		return null, nil
	}
	return c.onPath(id)
}

func (c *call) templateVisible(id catalog.ID) (types.Datum, error) {
	t := catalog.TextSearchTemplate(id)
	if t == nil {
		return null, nil
	}
	found, _, err := c.coll.LookupTemplate(c.ec.Ctx, catalog.Name{Name: t.Name, Offset: -1})
	if sqlstate.CodeOf(err) == sqlstate.UndefinedObject {
		return types.False, nil
	}
	return types.NewBool(found == t), err
}

func (c *call) functionVisible(id catalog.ID) (types.Datum, error) {
	if u, ok := c.coll.Object(c.ec.Ctx, id).(*catalog.Function); ok {
		found, err := c.coll.AllFunctions(c.ec.Ctx, "", u.Name)
		return types.NewBool(!c.names().hidden(u) && slices.ContainsFunc(found, func(o *catalog.Function) bool { return o.ID == id })), err
	}
	return c.builtinVisible(id)
}

func (c *call) operatorGroupVisible(id catalog.ID) (types.Datum, error) {
	if _, ok := c.coll.Object(c.ec.Ctx, id).(*catalog.OperatorGroup); ok {
		return c.onPath(id)
	}
	return c.builtinVisible(id)
}

func (c *call) operatorVisible(id catalog.ID) (types.Datum, error) {
	if o, ok := c.coll.Object(c.ec.Ctx, id).(*catalog.Operator); ok {
		return types.NewBool(operatorVisible(c.host, c.coll, o)), nil
	}
	return c.builtinVisible(id)
}

func (c *call) statisticsVisible(id catalog.ID) (types.Datum, error) {
	t, ok := c.coll.Owner(id).(*catalog.Table)
	if !ok {
		return null, nil
	}
	s := t.StatisticsByOID(id)
	if s == nil {
		return null, nil
	}
	path, err := c.coll.SearchSchemas(c.ec.Ctx, false)
	return types.NewBool(slices.ContainsFunc(path, func(sc *catalog.Schema) bool { return sc.ID == s.Schema })), err
}

// operatorVisible reports whether the name of a user-defined operator finds it without a schema, if the operands have exactly its
// types.
func operatorVisible(host Host, coll *catalog.Collection, o *catalog.Operator) bool {
	var left *types.T
	if o.Left != 0 {
		left = coll.TypeByOID(types.OID(o.Left))
	}
	if right := coll.TypeByOID(types.OID(o.Right)); right == nil || !catalog.IsExtensionObject(o.ID) && host.Registry().HasOperator(o.Name, left, right) {
		return false
	}
	found, err := coll.AllOperators(host.Context(), "", o.Name)
	return err == nil && slices.ContainsFunc(found, func(p *catalog.Operator) bool { return p.ID == o.ID })
}
