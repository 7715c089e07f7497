package hstore

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the conversions from and to arrays, and to sets.

var errDimensions = errShape("wrong number of array subscripts")

func errShape(message string) error { return sqlstate.New(sqlstate.ArraySubscriptError, "%s", message) }

// fromTexts returns an hstore with n pairs, which at provides.
func fromTexts(ec *expr.EvalContext, n int, at func(i int) (key, value types.Datum)) (types.Datum, error) {
	b := builder{meter: ec.Meter}
	for i := range n {
		key, value := at(i)
		if key.IsNull() {
			return types.Null, errNullKey
		}
		if err := b.add(pairOf(key.Str(), value)); err != nil {
			return types.Null, err
		}
	}
	return b.datum()
}

// fromArray converts an array in which keys and values alternate.
func fromArray(ec *expr.EvalContext, array types.Datum) (types.Datum, error) {
	a := array.Array()
	switch {
	case len(a.Dims) > 2:
		return types.Null, errDimensions
	case len(a.Dims) == 2 && a.Dims[1].Len != 2:
		return types.Null, errShape("array must have two columns")
	case len(a.Elems)%2 != 0:
		return types.Null, errShape("array must have even number of elements")
	}
	return fromTexts(ec, len(a.Elems)/2, func(i int) (key, value types.Datum) { return a.Elems[2*i], a.Elems[2*i+1] })
}

// fromArrays converts an array of keys and an array of values. If the second array is NULL, all values are NULL.
func fromArrays(ec *expr.EvalContext, keys, values types.Datum) (types.Datum, error) {
	if keys.IsNull() {
		return types.Null, nil
	}
	k := keys.Array()
	switch {
	case len(k.Dims) > 1 || !values.IsNull() && len(values.Array().Dims) > 1:
		return types.Null, errDimensions
	case values.IsNull():
		return fromTexts(ec, len(k.Elems), func(i int) (key, value types.Datum) { return k.Elems[i], types.Null })
	case !slices.Equal(k.Dims, values.Array().Dims):
		return types.Null, errShape("arrays must have same bounds")
	}
	return fromTexts(ec, len(k.Elems), func(i int) (key, value types.Datum) { return k.Elems[i], values.Array().Elems[i] })
}

func makeDatums(ec *expr.EvalContext, n int) ([]types.Datum, error) {
	if err := ec.Room(int64(n) * types.Null.Size()); err != nil {
		return nil, err
	}
	return make([]types.Datum, n), ec.Step(n)
}

// parts selects the keys, the values, or both.
type parts struct{ keys, values bool }

var onlyKeys, onlyValues, keysAndValues = parts{keys: true}, parts{values: true}, parts{true, true}

func (ps parts) append(dst []types.Datum, p pair) []types.Datum {
	if ps.keys {
		dst = append(dst, types.NewString(p.key))
	}
	if ps.values {
		dst = append(dst, p.datum())
	}
	return dst
}

// array returns the parts of all pairs as an array with one dimension.
func (ps parts) array(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
	r := read(h)
	n := r.len()
	if ps == keysAndValues {
		n *= 2
	}
	elems, err := makeDatums(ec, n)
	if err != nil {
		return types.Null, err
	}
	elems = elems[:0]
	for _, p := range r.all {
		elems = ps.append(elems, p)
		if err := ec.Step(1); err != nil {
			return types.Null, err
		}
	}
	return types.NewArrayDatum(types.NewArray(types.Text, elems)), nil
}

// toMatrix returns an array with a row for each pair.
func toMatrix(ec *expr.EvalContext, h types.Datum) (types.Datum, error) {
	d, err := keysAndValues.array(ec, h)
	if n := read(h).len(); err == nil && n > 0 {
		d.Array().Dims = []types.ArrayDim{{Len: int32(n), Lower: 1}, {Len: 2, Lower: 1}}
	}
	return d, err
}

// set returns a row with the parts of each pair.
func (ps parts) set(_ *expr.EvalContext, _ *expr.Call, args []types.Datum) (expr.SetIter, error) {
	return &pairSet{pairs: read(args[0]), parts: ps}, nil
}

type pairSet struct {
	pairs reader
	parts parts
	next  int
	row   types.Row
}

// Next implements expr.SetIter.
func (s *pairSet) Next() (types.Row, bool, error) {
	if s.next == s.pairs.len() {
		return nil, false, nil
	}
	s.row = s.parts.append(s.row[:0], s.pairs.pair(s.next))
	s.next++
	return s.row, true, nil
}
