package hstore

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the functions that make an hstore from the pairs of other hstores.

// filter returns the pairs of r for which keep returns true.
func filter(ec *expr.EvalContext, r reader, keep func(int, pair) bool) (types.Datum, error) {
	b := builder{meter: ec.Meter}
	if err := b.addIf(r, keep); err != nil {
		return types.Null, err
	}
	return b.datum()
}

// filterKeys returns the pairs whose keys are in an array, or the other ones.
func filterKeys(ec *expr.EvalContext, h, keys types.Datum, keepListed bool) (types.Datum, error) {
	r := read(h)
	listed := make([]bool, r.len())
	err := lookUp(ec, r, keys, func(i int, found bool) bool {
		if found {
			listed[i] = true
		}
		return true
	})
	if err != nil {
		return types.Null, err
	}
	return filter(ec, r, func(i int, _ pair) bool { return listed[i] == keepListed })
}

func slice(ec *expr.EvalContext, h, keys types.Datum) (types.Datum, error) {
	return filterKeys(ec, h, keys, true)
}

func deleteKeys(ec *expr.EvalContext, h, keys types.Datum) (types.Datum, error) {
	return filterKeys(ec, h, keys, false)
}

func deleteKey(ec *expr.EvalContext, h, key types.Datum) (types.Datum, error) {
	return filter(ec, read(h), func(_ int, p pair) bool { return p.key != key.Str() })
}

func deletePairs(ec *expr.EvalContext, h, pairs types.Datum) (types.Datum, error) {
	unwanted := read(pairs)
	return filter(ec, read(h), func(_ int, p pair) bool { return !unwanted.has(p) })
}

func always(int, pair) bool { return true }

// concat returns the pairs of both hstores. If both have a key, the second one provides the value.
func concat(ec *expr.EvalContext, first, second types.Datum) (types.Datum, error) {
	b := builder{meter: ec.Meter}
	for _, h := range []types.Datum{second, first} {
		if err := b.addIf(read(h), always); err != nil {
			return types.Null, err
		}
	}
	return b.datum()
}

// assign returns h with a value for a key. h and the value may be NULL.
func assign(m *types.Meter, h, key, value types.Datum) (types.Datum, error) {
	b := builder{meter: m}
	err := b.add(pairOf(key.Str(), value))
	if err == nil && !h.IsNull() {
		err = b.addIf(read(h), always)
	}
	if err != nil {
		return types.Null, err
	}
	return b.datum()
}

func fromPair(ec *expr.EvalContext, key, value types.Datum) (types.Datum, error) {
	if key.IsNull() {
		return types.Null, nil
	}
	return assign(ec.Meter, types.Null, key, value)
}
