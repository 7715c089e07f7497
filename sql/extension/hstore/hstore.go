// Package hstore is the extension hstore. Its type holds a set of pairs. Each pair has a distinct key, and a value that may be NULL.
// Keys and values are texts:
//
//	SELECT 'colour=>red, size=>NULL'::hstore -> 'colour';  -- red
//
// A value of the type is a store (value.go). Its pairs are sorted, so a reader finds a key by binary search and copies nothing. A
// store never changes. All functions that return one collect its pairs in a builder, which sorts them and enforces the limits of
// the statement.
//
// GIN and GiST indexes have the same keys (index.go). They are exact, while the GiST index of PostgreSQL has lossy signatures.
package hstore

import (
	"bytes"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes hstore.
var Extension = &extension.Extension{
	Name: "hstore", Version: "1.8", Comment: "data type for storing sets of (key, value) pairs",
	Since: clusterversion.Extensions,
	Types: []*types.T{hstore},
	Casts: []types.CastDefinition{
		cast(texts, hstore, fromArray),
		cast(hstore, types.JSON, strict.json),
		cast(hstore, types.JSONB, strict.jsonb),
	},
	Functions: functions,
	Operators: operators,
	Classes:   []*inverted.Class{class, class.As(catalog.MethodGiST, "gist_hstore_ops", true, inverted.SignatureLength)},
}

var hstore = types.Define(types.OIDExtensions+10, "hstore", &types.Definition{
	Parse: parse, Format: format, Receive: receive, Send: send,
	Ordered: true, BtreeClass: "btree_hstore_ops", HashClass: "hash_hstore_ops", HashInput: image,
	Subscript: &types.Subscript{Key: text, Value: text, Get: subscript, Set: assign},
})

var boolean, text, texts = types.Bool, types.Text, types.TextArray

func cast(from, to *types.T, convert func(*expr.EvalContext, types.Datum) (types.Datum, error)) types.CastDefinition {
	return types.CastDefinition{From: from, To: to, Context: types.CastExplicit,
		Fn: func(s *types.Settings, d types.Datum, _, _ *types.T, _ bool) (types.Datum, error) {
			return convert(&expr.EvalContext{Settings: s}, d)
		}}
}

// infixes are the operators with two operands, and the names of the functions that do the same.
func infixes() []infix {
	return []infix{
		{expr.Infix("->", hstore, text, text, fetch), "fetchval"},
		{expr.Infix("->", hstore, texts, texts, fetchAll), "slice_array"},
		{expr.Infix("?", hstore, text, boolean, exists), "exist"},
		{expr.Infix("?|", hstore, texts, boolean, existsAny), "exists_any"},
		{expr.Infix("?&", hstore, texts, boolean, existsAll), "exists_all"},
		{commutes(expr.Infix("@>", hstore, hstore, boolean, contains), "<@"), "hs_contains"},
		{commutes(expr.Infix("<@", hstore, hstore, boolean, contained), "@>"), "hs_contained"},
		{expr.Infix("-", hstore, text, hstore, deleteKey), "delete"},
		{expr.Infix("-", hstore, texts, hstore, deleteKeys), "delete"},
		{expr.Infix("-", hstore, hstore, hstore, deletePairs), "delete"},
		{expr.Infix("||", hstore, hstore, hstore, concat), "hs_concat"},
		{&expr.Operator{Name: "#=", Left: types.AnyElement, Right: hstore,
			Fn: nullable(expr.FuncCall("#=", types.AnyElement, []*types.T{types.AnyElement, hstore}, populateRecord))}, "populate_record"},
	}
}

type infix struct {
	operator *expr.Operator
	function string
}

func commutes(o *expr.Operator, with string) *expr.Operator {
	o.Commutator = with
	return o
}

func nullable(f *expr.Function) *expr.Function {
	f.NotStrict = true
	return f
}

// functionOf returns the function of an operator under another name.
func functionOf(o *expr.Operator, name string) *expr.Function {
	f := *o.Fn
	f.Name = name
	return &f
}

func operators() []*expr.Operator {
	all := []*expr.Operator{expr.Prefix("%%", hstore, texts, keysAndValues.array), expr.Prefix("%#", hstore, texts, toMatrix)}
	for _, i := range infixes() {
		all = append(all, i.operator)
	}
	for _, o := range builtins.Comparisons(hstore, hstore) {
		if o.Compare != expr.CmpEQ && o.Compare != expr.CmpNE {
			o.Name, o.Commutator, o.Negator = "#"+o.Name+"#", "#"+o.Commutator+"#", "#"+o.Negator+"#"
			all = append(all, o)
		}
	}
	return all
}

func functions() []*expr.Function {
	one := []*types.T{hstore}
	each := expr.SetFunc("each", types.RecordT, one, keysAndValues.set)
	each.ArgNames, each.RetFields = []string{"hs"}, []types.Field{{Name: "key", Type: text}, {Name: "value", Type: text}}
	all := []*expr.Function{
		nullable(expr.Func2("hstore", hstore, text, text, fromPair)),
		nullable(expr.Func2("tconvert", hstore, text, text, fromPair)),
		nullable(expr.Func2("hstore", hstore, texts, texts, fromArrays)),
		expr.Func1("hstore", hstore, texts, fromArray),
		nullable(expr.FuncCall("hstore", hstore, []*types.T{types.RecordT}, fromRecord)),

		expr.Func2("isexists", boolean, hstore, text, exists),
		expr.Func2("defined", boolean, hstore, text, defined),
		expr.Func2("isdefined", boolean, hstore, text, defined),
		expr.Func2("slice", hstore, hstore, texts, slice),

		expr.Func1("akeys", texts, hstore, onlyKeys.array),
		expr.Func1("avals", texts, hstore, onlyValues.array),
		expr.Func1("hstore_to_array", texts, hstore, keysAndValues.array),
		expr.Func1("hstore_to_matrix", texts, hstore, toMatrix),
		expr.SetFunc("skeys", text, one, onlyKeys.set),
		expr.SetFunc("svals", text, one, onlyValues.set),
		each,

		expr.Func1("hstore_to_json", types.JSON, hstore, strict.json),
		expr.Func1("hstore_to_json_loose", types.JSON, hstore, loose.json),
		expr.Func1("hstore_to_jsonb", types.JSONB, hstore, strict.jsonb),
		expr.Func1("hstore_to_jsonb_loose", types.JSONB, hstore, loose.jsonb),
	}
	for _, i := range infixes() {
		all = append(all, functionOf(i.operator, i.function))
	}
	return append(all, supportFunctions()...)
}

// supportFunctions returns the functions with which PostgreSQL implements the type and its operator classes.
func supportFunctions() []*expr.Function {
	all := []*expr.Function{
		expr.Func1("hstore_in", hstore, types.Cstring, func(ec *expr.EvalContext, s types.Datum) (types.Datum, error) {
			return types.ParseText(hstore, s.Str(), ec.Settings)
		}),
		expr.Func1("hstore_out", types.Cstring, hstore, func(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
			s, err := types.LongTextOf(hstore, h, ec.Settings)
			return types.NewString(s), err
		}),
		expr.Func1("hstore_send", types.Bytea, hstore, func(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
			if err := ec.Room(h.Size()); err != nil {
				return types.Null, err
			}
			return types.NewBytes(send(make([]byte, 0, len(h.Bytes())), h.Bytes())), nil
		}),
		// Version 2 is the format of all values that PostgreSQL has written since release 9.0.
		expr.Func1("hstore_version_diag", types.Int4, hstore, func(*expr.EvalContext, types.Datum) (types.Datum, error) {
			return types.NewInt(2), nil
		}),
		expr.Func2("hstore_cmp", types.Int4, hstore, hstore, func(_ *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
			return types.NewInt(int64(bytes.Compare(a.Bytes(), b.Bytes()))), nil
		}),
		expr.Func1("hstore_hash", types.Int4, hstore, func(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
			sum, err := hash(ec, h, types.NewInt(0))
			return types.NewInt(int64(int32(sum.Int()))), err
		}),
		expr.Func2("hstore_hash_extended", types.Int8, hstore, types.Int8, hash),
	}
	names := map[string]string{"=": "eq", "<>": "ne", "<": "lt", "<=": "le", ">": "gt", ">=": "ge"}
	for _, o := range builtins.Comparisons(hstore, hstore) {
		all = append(all, functionOf(o, "hstore_"+names[o.Name]))
	}
	return all
}

func hash(ec *expr.EvalContext, h, seed types.Datum) (types.Datum, error) {
	if err := ec.Room(h.Size()); err != nil {
		return types.Null, err
	}
	return types.NewInt(int64(types.StableHash(hstore, h, uint64(seed.Int())))), nil
}
