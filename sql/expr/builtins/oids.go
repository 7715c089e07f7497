package builtins

import (
	_ "embed"
	"fmt"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// functionOIDTable has a line for each function: PostgreSQL's OID and the Signature.
//
//go:embed function_oids.txt
var functionOIDTable string

// operatorOIDTable has a line for each operator: PostgreSQL's OID, name(left,right), and the OID and name of its function. The left
// type of a prefix operator is 0.
//
//go:embed operator_oids.txt
var operatorOIDTable string

// SetOIDs gives functions the OIDs that they have in PostgreSQL. A function that PostgreSQL lacks gets 0.
func SetOIDs(functions []*expr.Function) {
	oids := make(map[string]types.OID)
	for line := range strings.Lines(functionOIDTable) {
		oid, signature, _ := strings.Cut(strings.TrimSpace(line), " ")
		n, err := strconv.ParseUint(oid, 10, 32)
		if err != nil {
			panic("builtins: bad line in function_oids.txt: " + line)
		}
		oids[signature] = types.OID(n)
	}
	for _, f := range functions {
		f.OID = oids[Signature(f)]
	}
}

// numberOperators sets the OIDs of operators to those of PostgreSQL. It returns the functions of the operators, which can also be
// called by name, such as int4pl for + of integers.
func numberOperators(operators []*expr.Operator) []*expr.Function {
	byKey := make(map[string]*expr.Operator, len(operators))
	for _, o := range operators {
		byKey[operatorKey(o)] = o
	}
	var functions []*expr.Function
	seen := map[types.OID]bool{}
	for line := range strings.Lines(operatorOIDTable) {
		var id, of types.OID
		var key, name string
		if n, _ := fmt.Sscan(line, &id, &key, &of, &name); n < 4 || byKey[key] == nil {
			continue
		}
		o := byKey[key]
		o.OID = id
		if !seen[of] { // several operators may share a function
			seen[of] = true
			f := *o.Fn
			f.Name, f.OID, f.Compares = name, of, o.Compare
			functions = append(functions, &f)
		}
	}
	return functions
}
