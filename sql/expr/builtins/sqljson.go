package builtins

import (
	"strconv"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// sqlJSONFunctions returns the functions behind the syntax of SQL/JSON. expr.JSONFlags describes their arguments.
func sqlJSONFunctions() []*expr.Function {
	style := func(a []datum) jsonStyle {
		flags := expr.JSONFlags(a[0].Int())
		return jsonStyle{binary: flags&expr.JSONBinary != 0, absent: flags&expr.JSONAbsentOnNull != 0, unique: flags&expr.JSONUniqueKeys != 0}
	}
	return []*expr.Function{
		fnC("is_json", boolean, nil, isJSON),
		fn1("json", json, text, func(ec *ctx, a datum) (datum, error) { return a, types.ValidateUniqueJSON(a.Str(), ec.Meter) }),
		fnC("json_scalar", json, nil, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			b, err := appendJSON(ec, nil, c.Args[0].Type(), a[0], false)
			return types.NewBytes(b), err
		}),
		nullable(fnC("json_object", any_, nil, func(ec *ctx, c *expr.Call, a []datum) (datum, error) { return buildObject(ec, c, a, 1, style(a)) })),
		nullable(fnC("json_array", any_, nil, func(ec *ctx, c *expr.Call, a []datum) (datum, error) { return buildArray(ec, c, a, 1, style(a)) })),
		nullable(fnC("json_exists", boolean, nil, queryJSON)),
		unfoldable(nullable(fnC("json_value", any_, nil, queryJSON))),
		unfoldable(nullable(fnC("json_query", any_, nil, queryJSON))),
		nullable(setFn("json_table", record, nil, jsonTable)),
	}
}

// jsonAggregates returns json_agg, json_object_agg and their variants.
func jsonAggregates() (out []*expr.Function) {
	for _, t := range []*types.T{json, jsonb} {
		for _, suffix := range []string{"", "_strict", "_unique", "_unique_strict"} {
			style := jsonStyle{binary: t == jsonb, absent: suffix == "_strict" || suffix == "_unique_strict", unique: suffix == "_unique" || suffix == "_unique_strict"}
			out = append(out, agg(t.Name+"_object_agg"+suffix, t, args(any_, any_), func(c *expr.Call) expr.AggState {
				return newStatesOf(jsonObjectAgg{kt: c.Args[0].Type(), vt: c.Args[1].Type(), jsonStyle: style})
			}))
			if !style.unique {
				out = append(out, agg(t.Name+"_agg"+suffix, t, args(anyelement), func(c *expr.Call) expr.AggState {
					return newStatesOf(jsonAgg{t: c.Args[0].Type(), jsonStyle: style})
				}))
			}
		}
	}
	for _, f := range out {
		f.OrderMatters = true
	}
	return out
}

// jsonStyle says how an array or object is built.
type jsonStyle struct {
	binary bool // as jsonb
	absent bool // without the values that are NULL
	unique bool // a repeated key is an error, even if its value is absent
}

// objectBuilder collects the members of an object.
type objectBuilder struct {
	jsonStyle
	members []types.JSONMember // for jsonb
	buf     []byte             // for json: the text between the braces
	keys    map[string]bool    // if the keys must be unique
	held    int64              // the memory of members and keys
}

func errNullKey() error {
	return errf(sqlstate.NullValueNotAllowed, "null value not allowed for object key")
}

// addMember adds a member. Its key is not NULL.
func (o *objectBuilder) addMember(ec *ctx, kt *types.T, k datum, vt *types.T, v datum) error {
	skip := o.absent && v.IsNull()
	if skip && !o.unique {
		return nil
	}
	key, err := jsonKey(ec, kt.Basic(), k)
	if err != nil {
		return err
	}
	if o.unique || o.binary {
		key = longbytes.CloneString(key) // an aggregate keeps it, and it may be a part of the input
	}
	if o.unique {
		if err := o.claim(key); err != nil || skip {
			return err
		}
	}
	if o.binary {
		value, err := toJSONB(ec, vt, v)
		o.held += int64(len(key)+len(value)) + 40
		o.members = append(o.members, types.JSONMember{Key: key, Value: longbytes.Clone(value)})
		return err
	}
	if len(o.buf) > 0 {
		o.buf = append(o.buf, ", "...)
	}
	o.buf, err = appendJSON(ec, append(types.AppendJSONString(o.buf, key), " : "...), vt, v, false)
	return err
}

// claim returns an error if the object has the key already.
func (o *objectBuilder) claim(key string) error {
	switch {
	case o.keys == nil:
		o.keys = map[string]bool{}
	case o.keys[key] && o.binary:
		return errf(sqlstate.DuplicateJSONKey, "duplicate JSON object key value")
	case o.keys[key]:
		return errf(sqlstate.DuplicateJSONKey, "duplicate JSON object key value: %s", string(types.AppendJSONString(nil, key)))
	}
	o.keys[key] = true
	o.held += int64(len(key)) + 40
	return nil
}

// jsonKey returns a value as the key of a member.
func jsonKey(ec *ctx, t *types.T, d datum) (string, error) {
	switch f := d.Family(); {
	case f == types.FamArray || f == types.FamRecord || f == types.FamJSONB || t.OID == types.OIDJSON:
		return "", errArgument("key value must be scalar, not array, composite, or json")
	case t.OID == types.OIDBool:
		return strconv.FormatBool(d.Bool()), nil
	case t.OID == types.OIDDate || t.OID == types.OIDTimestamp || t.OID == types.OIDTimestampTZ:
		return isoText(ec, t, d), nil
	}
	return types.LongTextOf(t, d, ec.Settings)
}

// isJSON implements IS JSON.
func isJSON(ec *ctx, c *expr.Call, a []datum) (datum, error) {
	t, flags := c.Args[0].Type(), expr.JSONFlags(a[1].Int())
	var first byte
	if t.OID == types.OIDJSONB {
		first = "nft0\"[{"[a[0].JSON().Kind()]
	} else {
		first = jsonKind(a[0].Str())
	}
	var err error
	switch {
	case flags&expr.JSONOnlyObject != 0 && first != '{', flags&expr.JSONOnlyArray != 0 && first != '[',
		flags&expr.JSONOnlyScalar != 0 && (first == '{' || first == '['):
		return types.False, nil
	case t.OID == types.OIDJSONB:
	case flags&expr.JSONUniqueKeys != 0:
		err = types.ValidateUniqueJSON(a[0].Str(), ec.Meter)
	case t.OID != types.OIDJSON:
		err = types.ValidateJSON(a[0].Str(), ec.Meter)
	}
	if types.InvalidInput(err) != nil {
		return types.False, nil
	}
	return types.True, err
}

// unfoldable marks a function that converts its result like the input of a type, which may read settings or the time.
func unfoldable(f *expr.Function) *expr.Function {
	f.Calls |= expr.Unfoldable
	return f
}
