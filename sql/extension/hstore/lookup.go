package hstore

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the functions that look up keys.

func fetch(_ *expr.EvalContext, h, key types.Datum) (types.Datum, error) {
	return subscript(h, key), nil
}

// fetchAll returns the values for an array of keys. The result has the dimensions of this array.
func fetchAll(ec *expr.EvalContext, h, keys types.Datum) (types.Datum, error) {
	r, out := read(h), *keys.Array()
	var err error
	if out.Elems, err = makeDatums(ec, len(out.Elems)); err != nil {
		return types.Null, err
	}
	size := int64(0) // an array with a repeated key is much larger than its arguments
	for i, key := range keys.Array().Elems {
		if !key.IsNull() {
			out.Elems[i] = r.get(key.Str())
		}
		size += out.Elems[i].Size()
		if err := ec.Step(lookupSteps(key.Str())); err != nil {
			return types.Null, err
		}
	}
	out.Elem = types.Text
	return types.NewArrayDatum(&out), ec.Room(size)
}

func exists(_ *expr.EvalContext, h, key types.Datum) (types.Datum, error) {
	_, ok := read(h).find(key.Str())
	return types.NewBool(ok), nil
}

func defined(_ *expr.EvalContext, h, key types.Datum) (types.Datum, error) {
	return types.NewBool(!read(h).get(key.Str()).IsNull()), nil
}

// lookUp calls reader.find for each key in an array, and passes the results to yield until it returns false. It skips NULL keys.
func lookUp(ec *expr.EvalContext, r reader, keys types.Datum, yield func(i int, found bool) bool) error {
	for _, key := range keys.Array().Elems {
		if err := ec.Step(lookupSteps(key.Str())); err != nil {
			return err
		}
		if !key.IsNull() && !yield(r.find(key.Str())) {
			break
		}
	}
	return nil
}

func existsAny(ec *expr.EvalContext, h, keys types.Datum) (types.Datum, error) {
	some := false
	err := lookUp(ec, read(h), keys, func(_ int, found bool) bool {
		some = found
		return !some
	})
	return types.NewBool(some), err
}

func existsAll(ec *expr.EvalContext, h, keys types.Datum) (types.Datum, error) {
	all := true
	err := lookUp(ec, read(h), keys, func(_ int, found bool) bool {
		all = found
		return all
	})
	return types.NewBool(all), err
}

func contains(ec *expr.EvalContext, whole, part types.Datum) (types.Datum, error) {
	r := read(whole)
	for _, p := range read(part).all {
		if err := ec.Step(lookupSteps(p.key) + p.steps()); err != nil || !r.has(p) {
			return types.False, err
		}
	}
	return types.True, nil
}

func contained(ec *expr.EvalContext, part, whole types.Datum) (types.Datum, error) {
	return contains(ec, whole, part)
}

func subscript(h, key types.Datum) types.Datum { return read(h).get(key.Str()) }
