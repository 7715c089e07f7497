// Package hstore is the extension hstore. Its type holds a set of pairs. Each pair has a distinct key, and a value that may be NULL.
// Keys and values are texts:
//
//	SELECT 'colour=>red, size=>NULL'::hstore -> 'colour';  -- red
//
// value.go has the stored format. The pairs are sorted, so a reader finds a key by binary search and copies nothing. Values are
// immutable. A function that returns one collects its pairs in a builder, which sorts them and enforces the limits of the statement.
//
// GIN and GiST indexes have the same keys (index.go). They are exact, while the GiST index of PostgreSQL has lossy signatures.
package hstore

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes hstore.
var Extension = &extension.Extension{
	Name: "hstore", Version: "1.8", Comment: "data type for storing sets of (key, value) pairs",
	Types: []*types.T{hstore},
	Casts: []types.CastDefinition{
		cast(textArray, hstore, fromArray),
		cast(hstore, types.JSON, strict.json),
		cast(hstore, types.JSONB, strict.jsonb),
	},
	Functions: functions,
	Operators: operators,
	Classes:   []*inverted.Class{ginOps, ginOps.As(catalog.MethodGiST, "gist_hstore_ops", true, inverted.SignatureLength)},
}

var hstore = types.Define(types.OIDExtensions+10, "hstore", &types.Definition{
	Parse: parse, Format: format, Receive: receive, Send: send,
	Ordered: true, BtreeClass: "btree_hstore_ops", HashClass: "hash_hstore_ops", HashInput: hashInput,
	Subscript: &types.Subscript{Key: text, Value: text, Get: subscript, Set: assign},
})

var boolean, text, textArray = types.Bool, types.Text, types.TextArray

// cast defines an explicit cast that calls the implementation of a function.
func cast(from, to *types.T, convert func(*expr.EvalContext, types.Datum) (types.Datum, error)) types.CastDefinition {
	return types.CastDefinition{From: from, To: to, Context: types.CastExplicit,
		Fn: func(s *types.Settings, d types.Datum, _, _ *types.T, _ bool) (types.Datum, error) {
			return convert(&expr.EvalContext{Settings: s}, d)
		}}
}

// namedOperators returns the operators whose functions can also be called by name.
func namedOperators() []*expr.Operator {
	infix := func(operator, commutator, function string, right, ret *types.T, f binaryFunc) *expr.Operator {
		return expr.OperatorFor(operator, commutator, expr.Func2(function, ret, hstore, right, f))
	}
	populate := notStrict(expr.FuncCall("populate_record", types.AnyElement, []*types.T{types.AnyElement, hstore}, populateRecord))
	return []*expr.Operator{
		infix("->", "", "fetchval", text, text, fetch),
		infix("->", "", "slice_array", textArray, textArray, fetchAll),
		infix("?", "", "exist", text, boolean, exists),
		infix("?|", "", "exists_any", textArray, boolean, existsAny),
		infix("?&", "", "exists_all", textArray, boolean, existsAll),
		infix("@>", "<@", "hs_contains", hstore, boolean, contains),
		infix("<@", "@>", "hs_contained", hstore, boolean, contained),
		infix("-", "", "delete", text, hstore, deleteKey),
		infix("-", "", "delete", textArray, hstore, deleteKeys),
		infix("-", "", "delete", hstore, hstore, deletePairs),
		infix("||", "", "hs_concat", hstore, hstore, concat),
		expr.OperatorFor("#=", "", populate),
		expr.OperatorFor("%%", "", expr.Func1("hstore_to_array", textArray, hstore, keysAndValues.array)),
		expr.OperatorFor("%#", "", expr.Func1("hstore_to_matrix", textArray, hstore, toMatrix)),
	}
}

// binaryFunc is the implementation of a function with two arguments.
type binaryFunc = func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error)

func notStrict(f *expr.Function) *expr.Function {
	f.NotStrict = true
	return f
}

func operators() []*expr.Operator {
	all := namedOperators()
	// PostgreSQL writes the ordering operators as #<#, #<=#, #># and #>=#.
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
		notStrict(expr.Func2("hstore", hstore, text, text, fromPair)),
		notStrict(expr.Func2("tconvert", hstore, text, text, fromPair)),
		notStrict(expr.Func2("hstore", hstore, textArray, textArray, fromArrays)),
		expr.Func1("hstore", hstore, textArray, fromArray),
		notStrict(expr.FuncCall("hstore", hstore, []*types.T{types.RecordT}, fromRecord)),

		expr.Func2("isexists", boolean, hstore, text, exists),
		expr.Func2("defined", boolean, hstore, text, defined),
		expr.Func2("isdefined", boolean, hstore, text, defined),
		expr.Func2("slice", hstore, hstore, textArray, slice),

		expr.Func1("akeys", textArray, hstore, onlyKeys.array),
		expr.Func1("avals", textArray, hstore, onlyValues.array),
		expr.SetFunc("skeys", text, one, onlyKeys.set),
		expr.SetFunc("svals", text, one, onlyValues.set),
		each,

		expr.Func1("hstore_to_json", types.JSON, hstore, strict.json),
		expr.Func1("hstore_to_json_loose", types.JSON, hstore, loose.json),
		expr.Func1("hstore_to_jsonb", types.JSONB, hstore, strict.jsonb),
		expr.Func1("hstore_to_jsonb_loose", types.JSONB, hstore, loose.jsonb),
	}
	return slices.Concat(all, extension.OperatorFunctions(namedOperators()), supportFunctions())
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
		extension.SendFunction("hstore_send", hstore),
		// Version 2 is the format of all values that PostgreSQL has written since release 9.0.
		expr.Func1("hstore_version_diag", types.Int4, hstore, func(*expr.EvalContext, types.Datum) (types.Datum, error) {
			return types.NewInt(2), nil
		}),
		expr.Func1("hstore_hash", types.Int4, hstore, func(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
			sum, err := hash(ec, h, types.NewInt(0))
			return types.NewInt(int64(int32(sum.Int()))), err
		}),
		expr.Func2("hstore_hash_extended", types.Int8, hstore, types.Int8, hash),
	}
	return append(all, extension.ComparisonFunctions(hstore, types.Compare)...)
}

func hash(ec *expr.EvalContext, h, seed types.Datum) (types.Datum, error) {
	if err := ec.Room(h.Size()); err != nil {
		return types.Null, err
	}
	return types.NewInt(int64(types.StableHash(hstore, h, uint64(seed.Int())))), nil
}
