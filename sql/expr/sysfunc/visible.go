package sysfunc

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// visible implements pg_table_is_visible and similar functions. It returns NULL if the object is not of the kind that the
// function checks.
func (f Functions) visible(ec *expr.EvalContext, coll *catalog.Collection, name string, args []types.Datum) (types.Datum, error) {
	id := catalog.ID(args[0].OID())
	d, owner := coll.Object(ec.Ctx, id), coll.Owner(id)
	switch name {
	case "pg_table_is_visible":
		if _, ok := f.names().RegName(types.Regclass, types.OID(id)); !ok {
			return null, nil
		}
		ok, err := coll.Visible(ec.Ctx, id)
		return types.NewBool(ok), err
	case "pg_type_is_visible":
		switch {
		case types.ByOID(types.OID(id)) != nil:
			return types.True, nil
		case coll.TypeByOID(types.OID(id)) == nil:
			return null, nil
		}
		ok, err := coll.Visible(ec.Ctx, id)
		return types.NewBool(ok), err
	case "pg_collation_is_visible":
		c := coll.CollationByID(id)
		if c == nil {
			return null, nil
		}
		found, err := coll.LookupCollation(ec.Ctx, catalog.Name{Name: c.Name, Offset: -1})
		return types.NewBool(found == c), err
	case "pg_ts_config_is_visible", "pg_ts_dict_is_visible":
		if coll.TextSearch(id) == nil {
			return null, nil
		}
		ok, err := coll.Visible(ec.Ctx, id)
		return types.NewBool(ok), err
	case "pg_function_is_visible":
		if u, ok := d.(*catalog.Function); ok {
			found, err := coll.AllFunctions(ec.Ctx, "", u.Name)
			return types.NewBool(slices.ContainsFunc(found, func(o *catalog.Function) bool { return o.ID == id })), err
		}
	case "pg_opclass_is_visible", "pg_opfamily_is_visible":
		if _, ok := d.(*catalog.OperatorGroup); ok {
			ok, err := coll.Visible(ec.Ctx, id)
			return types.NewBool(ok), err
		}
	case "pg_operator_is_visible":
		if o, ok := d.(*catalog.Operator); ok {
			return types.NewBool(operatorVisible(f.host, coll, o)), nil
		}
	case "pg_statistics_obj_is_visible":
		t, ok := owner.(*catalog.Table)
		if !ok {
			return null, nil
		}
		i := slices.IndexFunc(t.Statistics, func(s catalog.Statistics) bool { return s.OID == id })
		if i < 0 {
			return null, nil
		}
		path, err := coll.SearchSchemas(ec.Ctx, false)
		return types.NewBool(slices.ContainsFunc(path, func(sc *catalog.Schema) bool { return sc.ID == t.Statistics[i].Schema })), err
	}
	if id >= catalog.FirstUserID {
		return null, nil
	}
	return types.True, nil // built-in objects are visible, because pg_catalog is always in the search path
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
