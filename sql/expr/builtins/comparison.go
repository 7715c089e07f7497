package builtins

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// comparisonOperators returns the operators =, <>, <, <=, > and >= for every type that has an order, and for pairs of number
// types that compare without conversion. Dates are compared with timestamps through implicit casts.
func comparisonOperators() []*expr.Operator {
	var ops []*expr.Operator
	add := func(l, r *types.T, which ...expr.CompareOp) {
		for _, op := range which {
			ops = append(ops, comparison(op, l, r))
		}
	}
	ints := args(int2, int4, int8)
	floats := args(float4, float8)
	for _, l := range ints {
		for _, r := range ints {
			ops = append(ops, Comparisons(l, r)...)
		}
	}
	for _, l := range floats {
		for _, r := range floats {
			ops = append(ops, Comparisons(l, r)...)
		}
	}
	for _, t := range args(boolean, char, numeric, text, name, bpchar, bytea, oid, date, time_, timetz, timestamp, timestamptz, interval,
		uuid, jsonb, inet, types.Bit, types.Varbit, types.Macaddr, types.Macaddr8, types.PgLSN, types.Xid8, types.Money, types.Tid, types.TSVector, types.TSQuery, types.OidVector, anyarray, anyenum, types.AnyRange, types.AnyMultirange, record) {
		ops = append(ops, Comparisons(t, t)...)
	}
	// Without these, a text would be cut to the length of a name before the comparison.
	ops = slices.Concat(ops, Comparisons(name, text), Comparisons(text, name))
	add(types.Xid, types.Xid, expr.CmpEQ, expr.CmpNE)
	add(types.Xid, int4, expr.CmpEQ, expr.CmpNE)
	add(types.Cid, types.Cid, expr.CmpEQ)
	add(types.Aclitem, types.Aclitem, expr.CmpEQ)
	// The operators of the *_pattern_ops classes compare bytes and ignore the collation. Here all comparisons do so.
	for name, op := range map[string]expr.CompareOp{"~<~": expr.CmpLT, "~<=~": expr.CmpLE, "~>~": expr.CmpGT, "~>=~": expr.CmpGE} {
		for _, t := range args(text, bpchar) {
			ops = append(ops, op2(name, t, t, boolean, func(_ *ctx, a, b datum) (datum, error) {
				return types.NewBool(op.Holds(types.Compare(a, b))), nil
			}))
		}
	}
	// These compare the stored bytes of rows. REFRESH MATERIALIZED VIEW CONCURRENTLY finds changed rows with them.
	for name, op := range map[string]expr.CompareOp{"*=": expr.CmpEQ, "*<>": expr.CmpNE, "*<": expr.CmpLT, "*<=": expr.CmpLE, "*>": expr.CmpGT, "*>=": expr.CmpGE} {
		o := op2(name, record, record, boolean, func(_ *ctx, a, b datum) (datum, error) {
			c, err := types.CompareImages(a.Record(), b.Record())
			return types.NewBool(op.Holds(c)), err
		})
		o.Fn.SeesImage = true
		ops = append(ops, o)
	}
	return ops
}

// Comparisons returns the operators =, <>, <, <=, > and >= for two types of the same family.
func Comparisons(left, right *types.T) []*expr.Operator {
	var ops []*expr.Operator
	for op := expr.CmpEQ; op <= expr.CmpGE; op++ {
		ops = append(ops, comparison(op, left, right))
	}
	return ops
}

func comparison(op expr.CompareOp, l, r *types.T) *expr.Operator {
	f := fn2(op.String(), boolean, l, r, compareFn(op, l.Family))
	if l.OID == types.OIDTid && op >= expr.CmpLT {
		f.Fn2 = func(_ *ctx, a, b datum) (datum, error) {
			c, err := types.OrderTids(a, b, op.Holds)
			return types.NewBool(op.Holds(c)), err
		}
	} else if l.Family == r.Family {
		f.Batch = expr.CompareKernel(op, l.Family)
	}
	return &expr.Operator{Name: op.String(), Left: l, Right: r, Fn: f, Compare: op,
		Commutator: op.Commuted().String(), Negator: op.Negated().String()}
}

// compareFn returns a function that compares two values of a family. Integers and strings have a fast path, because they are
// compared most often.
func compareFn(op expr.CompareOp, fam types.Family) func(*ctx, datum, datum) (datum, error) {
	switch fam {
	case types.FamInt, types.FamBool:
		switch op {
		case expr.CmpEQ:
			return func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(a.Int() == b.Int()), nil }
		case expr.CmpLT:
			return func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(a.Int() < b.Int()), nil }
		case expr.CmpGT:
			return func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(a.Int() > b.Int()), nil }
		}
	case types.FamString:
		if op == expr.CmpEQ {
			return func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(a.Str() == b.Str()), nil }
		}
		return func(_ *ctx, a, b datum) (datum, error) {
			return types.NewBool(op.Holds(bytes.Compare(a.Bytes(), b.Bytes()))), nil
		}
	}
	if fam == types.FamRecord {
		return func(_ *ctx, a, b datum) (datum, error) {
			c, err := types.CompareRows(a.Record(), b.Record(), op == expr.CmpEQ || op == expr.CmpNE)
			return types.NewBool(op.Holds(c)), err
		}
	}
	return func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(op.Holds(types.Compare(a, b))), nil }
}

// rowTidFunctions returns the checks of the values that a statement compares with ctid. They return their argument.
func rowTidFunctions() []*expr.Function {
	tids := types.ArrayOf(types.Tid)
	return []*expr.Function{
		fn1("spanlite_row_tid", types.Tid, types.Tid, func(_ *ctx, a datum) (datum, error) { return a, types.CheckRowTid(a) }),
		fn1("spanlite_row_tid", tids, tids, func(_ *ctx, a datum) (_ datum, err error) {
			for _, tid := range a.Array().Elems {
				if err == nil && !tid.IsNull() {
					err = types.CheckRowTid(tid)
				}
			}
			return a, err
		}),
	}
}
