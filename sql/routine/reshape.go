package routine

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// A routine can change a composite type while its variables have values of that type. The binder takes two types with the same OID
// for the same type, so such a value could be stored with the wrong fields. Statements therefore get the values of
// variables in the present form of their types. A variable itself changes its form only when it is assigned, because the change of
// the type may still be rolled back.

// presentVariables returns the types and values of the variables for a statement. A record without a value has no fields.
func (x *interpreter) presentVariables() (ts []*types.T, values []types.Datum, err error) {
	ts, values = make([]*types.T, len(x.vars)), make([]types.Datum, len(x.vars))
	for i, v := range x.vars {
		ts[i], values[i] = v.t, v.value
		switch {
		case v.t == nil:
			ts[i] = types.NewRecord(nil)
		case v.table == "":
			ts[i] = x.presentType(v.t)
			v.outdated = ts[i] != v.t
			if values[i], err = x.reshape(v.value, v.t, ts[i]); err != nil {
				return nil, nil, err
			}
		}
	}
	return ts, values, nil
}

// update gives an outdated variable the present form of its type.
func (x *interpreter) update(v *variable) error {
	if !v.outdated || v.t == nil {
		return nil
	}
	now := x.presentType(v.t)
	d, err := x.reshape(v.value, v.t, now)
	if err != nil {
		return err
	}
	v.t, v.outdated = now, false
	return x.store(v, d)
}

// changedShape reports whether two types are different definitions of one composite type, or of its array type.
func changedShape(from, to *types.T) bool {
	if from.IsArray() && to.IsArray() {
		from, to = from.Elem, to.Elem
	}
	return from.OID == to.OID && from.Kind == 'c' && !from.SameShape(to)
}

// presentType returns t with the present definitions of the composite types in it.
func (r *Runner) presentType(t *types.T) *types.T {
	inner := t.Basic()
	for inner.IsArray() {
		inner = inner.Elem.Basic()
	}
	switch {
	case inner.Family != types.FamRecord:
	case t.OID == types.OIDRecord:
		fields := slices.Clone(t.Fields)
		for i := range fields {
			fields[i].Type = r.presentType(fields[i].Type)
		}
		if !slices.Equal(fields, t.Fields) {
			return types.NewRecord(fields)
		}
	case catalog.ID(t.OID) >= catalog.FirstUserID:
		if now := r.host.Catalog().TypeByOID(t.OID); now != nil && !now.SameShape(t) {
			return now
		}
	}
	return t
}

// reshape converts a value from one definition of its type to another. New attributes are NULL.
func (x *interpreter) reshape(d types.Datum, from, to *types.T) (types.Datum, error) {
	from, to = from.Basic(), to.Basic()
	switch {
	case d.IsNull() || from.SameShape(to):
		return d, nil
	case from.OID != to.OID:
		return x.convert(d, from, to)
	case d.Family() == types.FamRecord:
		rec := &types.Record{}
		for i, f := range to.Fields {
			if f.Num != 0 {
				i = slices.IndexFunc(from.Fields, func(old types.Field) bool { return old.Num == f.Num || old.Num == 0 && old.Name == f.Name })
			}
			value := types.Null
			if i >= 0 {
				var err error
				if value, err = x.reshape(d.Record().Fields[i], from.Fields[i].Type, f.Type); err != nil {
					return types.Null, err
				}
			}
			rec.Append(f.Name, f.Type, value)
		}
		return types.NewRecordDatum(rec), nil
	case to.IsArray():
		array := &types.Array{Elem: to.Elem, Dims: d.Array().Dims, Elems: slices.Clone(d.Array().Elems)}
		for i := range array.Elems {
			var err error
			if array.Elems[i], err = x.reshape(array.Elems[i], from.Elem, to.Elem); err != nil {
				return types.Null, err
			}
		}
		return types.NewArrayDatum(array), nil
	}
	return x.convert(d, from, to)
}

// checkArguments returns an error if the type of an argument has changed since the call was planned. A body in SQL has no variables
// that could follow the change.
func (r *Runner) checkArguments(f *catalog.Function, c *expr.Call) error {
	for _, a := range c.Args {
		if t := a.Type(); r.presentType(t) != t {
			return sqlstate.New(sqlstate.ObjectInUse, "type %s has changed while function %q uses it", t.Plain(), f.Name)
		}
	}
	return nil
}
