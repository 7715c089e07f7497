package btreegist

import (
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// distanceNames has the names of the functions that implement <->, by the type of their operands.
var distanceNames = map[types.OID]string{
	types.OIDInt2: "int2_dist", types.OIDInt4: "int4_dist", types.OIDInt8: "int8_dist", types.OIDFloat4: "float4_dist",
	types.OIDFloat8: "float8_dist", types.OIDMoney: "cash_dist", types.OIDOid: "oid_dist", types.OIDDate: "date_dist",
	types.OIDTime: "time_dist", types.OIDTimestamp: "ts_dist", types.OIDTimestampTZ: "tstz_dist", types.OIDInterval: "interval_dist",
}

// distanceOperators returns the operators <-> of btree_gist. Each subtracts the lesser operand from the greater one, with the
// built-in operator -.
func distanceOperators() []*expr.Operator {
	subtractOIDs := func(_ *expr.EvalContext, a, b types.Datum) (types.Datum, error) { // there is no built-in operator
		return types.NewInt(a.Int() - b.Int()), nil
	}
	out := []*expr.Operator{distance(expr.Infix("-", types.Oid, types.Oid, types.Oid, subtractOIDs))}
	for _, o := range builtins.Registry().Operators("-") {
		if o.Left != nil && o.Left.OID == o.Right.OID && distanceNames[o.Left.OID] != "" {
			out = append(out, distance(o))
		}
	}
	return out
}

func distanceFunctions() (functions []*expr.Function) {
	for _, o := range distanceOperators() {
		functions = append(functions, o.Fn)
	}
	return functions
}

// distance returns the operator <-> for the operand type of minus.
func distance(minus *expr.Operator) *expr.Operator {
	t := minus.Left
	infinite := func(d types.Datum) bool { return d.Int() == math.MinInt64 || d.Int() == math.MaxInt64 }
	o := expr.Infix("<->", t, t, minus.Fn.Ret, func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
		if types.Compare(a, b) < 0 {
			a, b = b, a
		}
		if (t.OID == types.OIDTimestamp || t.OID == types.OIDTimestampTZ) && (infinite(a) || infinite(b)) {
			return types.NewInterval(types.InfiniteInterval(1)), nil
		}
		return minus.Fn.Fn2(ec, a, b)
	})
	o.Fn.Name = distanceNames[t.OID]
	return o
}
