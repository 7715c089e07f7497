package expr

import (
	"github.com/spanlite/spanlite/sql/types"
)

// The binder turns the constructs of SQL/JSON into calls of syntax functions (Registry.Syntax), whose clauses are constant arguments:
//
//	is_json      value, JSONFlags
//	json         text; it checks that the keys are unique
//	json_scalar  value
//	json_object  JSONFlags, keys and values in turn
//	json_array   JSONFlags, elements
//	json_exists, json_value, json_query, json_table
//	             document, number of variables, a name and a value for each variable, the arguments of one or more JSONQuery
//
// json_table has a JSONQuery for its path, then one for each of its own columns, and then the same for each nested path.

// JSONFlags are the clauses of a construct.
type JSONFlags int64

// The flags.
const (
	JSONAbsentOnNull JSONFlags = 1 << iota
	JSONUniqueKeys
	JSONBinary     // the constructor builds a jsonb
	JSONOnlyObject // IS JSON OBJECT
	JSONOnlyArray
	JSONOnlyScalar
	JSONWrapAlways
	JSONWrapSeveral // WITH CONDITIONAL WRAPPER
	JSONOmitQuotes

	// A JSONQuery has one of the following flags, or none if it computes JSON_QUERY.

	JSONTestsExistence
	JSONGetsScalar
	JSONNumbersRows
	JSONMakesRows

	// JSONNested times the number of enclosing paths is added to the flags of a path that makes rows.
	JSONNested
)

// Arg returns the flags as an argument.
func (f JSONFlags) Arg() Expr { return NewConst(types.Int8, types.NewInt(int64(f))) }

// The positions of the arguments of a JSONQuery. Each behavior has its keywords, followed by its value.
const (
	JSONArgFlags = iota
	JSONArgPath
	JSONArgColumn
	JSONArgType
	JSONArgOnEmpty
	_
	JSONArgOnError
	_
	JSONQueryArgs // the number of arguments
)

// JSONQuery applies a path to a document. It describes a query function, or a path or column of JSON_TABLE.
type JSONQuery struct {
	Flags            JSONFlags
	Path             Expr
	Column           string // empty outside of JSON_TABLE
	T                *types.T
	OnEmpty, OnError JSONBehavior
}

// JSONBehavior is a clause ON EMPTY or ON ERROR.
type JSONBehavior struct {
	// Keywords is ERROR, DEFAULT, EMPTY ARRAY and so on.
	Keywords string
	// Value is nil for NULL. The function converts a jsonb or a boolean to the type of the result, and checks the constraints of a domain.
	Value Expr
}

// Args returns the arguments that represent the query in a call.
func (q *JSONQuery) Args() []Expr {
	word := func(s string) Expr { return NewConst(types.Text, types.NewString(s)) }
	args := []Expr{q.Flags.Arg(), q.Path, word(q.Column), &Const{T: q.T}}
	for _, b := range []JSONBehavior{q.OnEmpty, q.OnError} {
		if b.Value == nil {
			b.Value = &Const{T: types.JSONB}
		}
		args = append(args, word(b.Keywords), Defer(b.Value))
	}
	return args
}
