// Package builtins defines PostgreSQL's functions, operators, aggregates and window functions, as far as Spanlite has them. There
// is one file for each family.
//
// A family is a Go function that returns a table of definitions. Registry collects the tables, looks up PostgreSQL's OIDs in
// function_oids.txt and operator_oids.txt, and indexes the definitions. The command sql/catalog/system/gen has written these files.
// They list everything that PostgreSQL 18 has. Extensions add their functions through package extension.
//
// The function behind an operator, such as jsonb_concat for ||, needs no definition. Registry derives it from the operator.
//
// A definition has the name, the argument types, the result type and the implementation. By default, a function is immutable and
// strict, which means that it returns NULL if an argument is NULL.
//
// Other packages know a function only by its expr.Properties, which its definition sets.
//
// Functions that need the catalog, other sessions or the cluster are not here. The packages that have this state define them with
// expr.SystemFunc, and sql.Registry adds them.
//
// # How it is tested
//
// testdata has thousands of expressions with PostgreSQL's answers, and the rows of pg_proc for every function here. known.txt
// lists the intended differences.
//
// # Not done here
//
// The functions for XML are missing. Functions compare texts by bytes. For other collations, the binder replaces them by those of collation.go.
package builtins

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Registry returns the registry of all built-in functions and operators. It is built once and immutable.
var Registry = sync.OnceValue(func() *expr.Registry {
	functions := slices.Concat(
		arithmeticFunctions(), mathFunctions(), stringFunctions(), collationFunctions(), likeFunctions(), regexpFunctions(),
		datetimeFunctions(), formattingFunctions(), arrayFunctions(), jsonFunctions(), jsonAggregates(), jsonPathFunctions(), enumFunctions(),
		bitFunctions(), encodingFunctions(), sendFunctions(), networkFunctions(), macaddrFunctions(), moneyFunctions(),
		lsnFunctions(), rowTidFunctions(), shapeFunctions(), languageFunctions(), documentFunctions(), headlineFunctions(), textSearchFunctions(),
		triggerFunctions(), settingFunctions(), sequenceFunctions(), systemFunctions(), snapshotFunctions(),
		hashFunctions(), setFunctions(), rangeFunctions(), aggregateFunctions(), aggregateSteps(), windowFunctions(),
		randomFunctions(), uuidFunctions(), arrayOrderFunctions(), zonedFunctions(), unicodeFunctions(), typeIOFunctions(), pickingAggregates(),
	)
	operators := slices.Concat(
		comparisonOperators(), arithmeticOperators(), datetimeOperators(), stringOperators(), likeOperators(),
		regexpOperators(), arrayOperators(), jsonOperators(), jsonPathOperators(), bitOperators(), networkOperators(),
		macaddrOperators(), moneyOperators(), lsnOperators(), shapeOperators(), textSearchOperators(), rangeOperators(),
	)
	SetOIDs(functions)
	named := map[types.OID]bool{}
	for _, f := range functions {
		named[f.OID] = true
	}
	for _, f := range numberOperators(operators) {
		if !named[f.OID] {
			functions = append(functions, f)
		}
	}
	return expr.NewRegistry(functions, operators).WithSyntax(sqlJSONFunctions())
})

// Signature returns name(oid,oid...) with the OIDs of the declared arguments.
func Signature(f *expr.Function) string {
	var b strings.Builder
	b.WriteString(f.Name)
	b.WriteByte('(')
	for i, a := range f.Args {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.Itoa(int(a.OID)))
	}
	b.WriteByte(')')
	return b.String()
}

func operatorKey(o *expr.Operator) string {
	left := 0
	if o.Left != nil {
		left = int(o.Left.OID)
	}
	return o.Name + "(" + strconv.Itoa(left) + "," + strconv.Itoa(int(o.Right.OID)) + ")"
}

// Short names for the types in the tables.
var (
	boolean, char, name             = types.Bool, types.Char, types.Name
	int2, int4, int8                = types.Int2, types.Int4, types.Int8
	float4, float8, numeric         = types.Float4, types.Float8, types.NumericT
	text, bpchar, bytea             = types.Text, types.Bpchar, types.Bytea
	date, time_, timetz             = types.Date, types.Time, types.TimeTZT
	timestamp, timestamptz          = types.Timestamp, types.TimestampTZ
	interval, uuid, json, jsonb     = types.IntervalT, types.UUID, types.JSON, types.JSONB
	oid, regclass, regtype          = types.Oid, types.Regclass, types.Regtype
	record, void, any_              = types.RecordT, types.Void, types.Any
	anyelement, anyarray            = types.AnyElement, types.AnyArray
	anycompatible, anycompatiblearr = types.AnyCompatible, types.AnyCompatibleArray
	anyenum, inet, cidr             = types.AnyEnum, types.Inet, types.Cidr
	textArray                       = types.TextArray
)

type (
	datum = types.Datum
	ctx   = expr.EvalContext
)

var null = types.Null

func args(ts ...*types.T) []*types.T { return ts }

// fn0 defines a function without arguments. It is stable unless marked otherwise.
func fn0(name string, ret *types.T, f func(*ctx) (datum, error)) *expr.Function {
	return &expr.Function{Name: name, Ret: ret, FnN: func(ec *ctx, _ *expr.Call, _ []datum) (datum, error) { return f(ec) }}
}

// Short names for the constructors of package expr.
var (
	fn1, fn2, fnN, fnC = expr.Func1, expr.Func2, expr.FuncN, expr.FuncCall
	op1, op2, setFn    = expr.Prefix, expr.Infix, expr.SetFunc
)

// stable marks a function as stable.
func stable(f *expr.Function) *expr.Function {
	f.Volatility = expr.Stable
	return f
}

// checksDomains marks a function that tests the constraints of domains, although the type of its result has none.
func checksDomains(f *expr.Function) *expr.Function {
	f.Calls |= expr.ChecksDomain
	return f
}

// bySettings marks a function as stable because it depends on the settings of the session, and on nothing else.
func bySettings(f *expr.Function) *expr.Function {
	f.SettingsOnly = true
	return stable(f)
}

// collated says how a function depends on the collation of its arguments. inLocale is Properties.InLocale.
func collated(use expr.CollationUse, inLocale string, f *expr.Function) *expr.Function {
	f.UsesCollation, f.InLocale = use, inLocale
	return f
}

// with sets the properties of a function that has none yet. opWith does the same for an operator.
func with(p expr.Properties, f *expr.Function) *expr.Function {
	f.Properties = p
	return f
}

func opWith(p expr.Properties, o *expr.Operator) *expr.Operator {
	o.Fn.Properties = p
	return o
}

func volatile(f *expr.Function) *expr.Function {
	f.Volatility = expr.Volatile
	return f
}

// nullable marks a function that is called with NULL arguments.
func nullable(f *expr.Function) *expr.Function {
	f.NotStrict = true
	return f
}

// variadic marks the last parameter as variadic.
func variadic(f *expr.Function) *expr.Function {
	f.Variadic = true
	return f
}

// named sets the names of the parameters for named notation.
func named(f *expr.Function, names ...string) *expr.Function {
	f.ArgNames = names
	return f
}

// defaults sets default values for the last parameters.
func defaults(f *expr.Function, values ...datum) *expr.Function {
	f.Defaults = values
	return f
}

// op2C defines an infix operator that needs the resolved types of its call.
func op2C(name string, l, r, ret *types.T, f func(*ctx, *expr.Call, []datum) (datum, error)) *expr.Operator {
	return &expr.Operator{Name: name, Left: l, Right: r, Fn: fnC(name, ret, args(l, r), f)}
}

// commutes sets the commutator of an operator, and returns the operator. An index needs it if the column is the right operand.
func commutes(commutator string, o *expr.Operator) *expr.Operator {
	o.Commutator = commutator
	return o
}

func str(s string) datum { return types.NewString(s) }

func errf(code sqlstate.Code, format string, a ...any) *sqlstate.Error {
	return sqlstate.New(code, format, a...)
}

func float4Datum(f float32) datum { return types.NewFloat(float64(f)) }

// errArgument returns the error 22023 with the given message.
func errArgument(format string, a ...any) *sqlstate.Error {
	return errf(sqlstate.InvalidParameterValue, format, a...)
}
