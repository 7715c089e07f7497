package system

import (
	"slices"
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// operatorKey identifies an operator. The left type of a prefix operator is 0.
type operatorKey struct {
	name        string
	left, right types.OID
}

// operators are the rows of pg_operator in PostgreSQL.
var operators = sync.OnceValue(func() map[operatorKey]types.OID {
	ids := map[operatorKey]types.OID{}
	eachStatic("pg_operator", func(field func(string) string) {
		ids[operatorKey{field("oprname"), oidOf(field("oprleft")), oidOf(field("oprright"))}] = oidOf(field("oid"))
	})
	return ids
})

// OperatorWith returns the built-in operator with the given operand types, or 0 if there is none. It also finds operators that only
// PostgreSQL has.
func OperatorWith(name string, left, right types.OID) types.OID {
	return operators()[operatorKey{name, left, right}]
}

// FunctionWith returns the built-in function with the given argument types, and the type of its result. It returns 0 if there is
// none. It also finds functions that only PostgreSQL has.
func FunctionWith(name string, args []types.OID) (id, result types.OID) {
	for _, id := range FunctionsNamed(name) {
		if p := procs()[id]; slices.Equal(p.args, args) {
			return id, p.result
		}
	}
	return 0, 0
}

// userOperators emits the user-defined operators.
func userOperators(r *reader) {
	eachWithExtensions(r, func(o *catalog.Operator) {
		row := pgOperatorRow{
			oid: oid(o.ID), oprname: text(o.Name), oprnamespace: oid(o.Schema), oprowner: oid(o.OwnerID()), oprkind: char('b'),
			oprcanmerge: boolean(o.Merges), oprcanhash: boolean(o.Hashes), oprleft: oid(o.Left), oprright: oid(o.Right),
			oprresult: oid(o.Result), oprcom: oid(o.Commutator), oprnegate: oid(o.Negator), oprcode: oid(o.Function),
			oprrest: oid(o.Restrict), oprjoin: oid(o.Join),
		}
		if o.Left == 0 {
			row.oprkind = char('l')
		}
		row.emit(r)
	})
}
