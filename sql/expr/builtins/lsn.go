package builtins

import (
	"math/big"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// numericOfLSN returns a position in the log as a number.
func numericOfLSN(d datum) types.Numeric { return types.NumericFromInt128(0, d.Uint64()) }

// lsnOfNumeric returns the position in the log with a number, which it rounds. verb describes the operation in error messages.
func lsnOfNumeric(v types.Numeric, verb string) (datum, error) {
	switch {
	case v.IsNaN():
		return null, errf(sqlstate.FeatureNotSupported, "cannot %s pg_lsn", verb)
	case v.IsInf():
		return null, errf(sqlstate.FeatureNotSupported, "cannot convert infinity to pg_lsn")
	}
	n, ok := new(big.Int).SetString(v.Round(0).String(), 10)
	if !ok || !n.IsUint64() {
		return null, errArgument("pg_lsn out of range")
	}
	return types.NewUint64(n.Uint64()), nil
}

func lsnFunctions() []*expr.Function {
	return []*expr.Function{
		fn1("pg_lsn", types.PgLSN, numeric, func(_ *ctx, a datum) (datum, error) {
			return lsnOfNumeric(a.Numeric(), "convert NaN to")
		}),
	}
}

func lsnOperators() []*expr.Operator {
	plus := func(_ *ctx, a, b datum) (datum, error) {
		v, err := numericOfLSN(a).Add(b.Numeric())
		if err != nil {
			return null, err
		}
		return lsnOfNumeric(v, "add NaN to")
	}
	return []*expr.Operator{
		op2("+", types.PgLSN, numeric, types.PgLSN, plus),
		op2("+", numeric, types.PgLSN, types.PgLSN, func(ec *ctx, a, b datum) (datum, error) { return plus(ec, b, a) }),
		op2("-", types.PgLSN, numeric, types.PgLSN, func(_ *ctx, a, b datum) (datum, error) {
			v, err := numericOfLSN(a).Sub(b.Numeric())
			if err != nil {
				return null, err
			}
			return lsnOfNumeric(v, "subtract NaN from")
		}),
		op2("-", types.PgLSN, types.PgLSN, numeric, distanceOfLSNs),
	}
}

func distanceOfLSNs(_ *ctx, a, b datum) (datum, error) {
	v, err := numericOfLSN(a).Sub(numericOfLSN(b))
	return types.NewNumeric(v), err
}
