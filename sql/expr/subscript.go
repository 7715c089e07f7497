package expr

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the subscripts of the types that extensions define (types.Subscript).

// newExtensionSubscript is NewSubscript for the type of an extension.
func newExtensionSubscript(s *types.Settings, arg Expr, index []SubscriptIndex) (Expr, error) {
	t := arg.Type()
	if len(index) != 1 || index[0].Slice {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s allows only one subscript", t.Name)
	}
	def := t.Subscript()
	key, ok, err := Coerce(s, index[0].Upper, def.Key, types.CastAssignment)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "%s subscript must have type %s", t.Name, def.Key)
	}
	return &Subscript{Arg: arg, Index: []SubscriptIndex{{Upper: key}}, T: def.Value}, nil
}

// evalExtension returns container[key]. The container is not NULL.
func (e *Subscript) evalExtension(ec *EvalContext, row types.Row, def *types.Subscript, container types.Datum) (types.Datum, error) {
	key, err := e.Index[0].Upper.Eval(ec, row)
	if err != nil || key.IsNull() {
		return types.Null, err
	}
	return def.Get(container, key), nil
}

// assignExtension implements container[key] = value. newSubscriptAssign describes its arguments.
func assignExtension(ec *EvalContext, c *Call, args []types.Datum) (types.Datum, error) {
	container, value, key := args[0], args[1], args[3]
	if key.IsNull() {
		return types.Null, sqlstate.New(sqlstate.NullValueNotAllowed, "%s subscript in assignment must not be null", c.T.Name)
	}
	return c.T.Subscript().Set(ec.Meter, container, key, value)
}
