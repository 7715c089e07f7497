package vector

import (
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// datumOf converts the results of a function that makes a value.
func datumOf[V ~[]byte](value V, err error) (types.Datum, error) { return types.NewBytes(value), err }

// elementwise returns a function that applies f to the corresponding elements of two values.
func (k dense) elementwise(suffix string, f func(x, y float32) (float32, error)) *expr.Function {
	t := k.sqlType()
	return expr.Func2(k.name+suffix, t, t, t, func(ec *expr.EvalContext, x, y types.Datum) (types.Datum, error) {
		a, b := x.Bytes(), y.Bytes()
		if err := cmp.Or(k.checkSameDims(k.dims(a), k.dims(b)), ec.Step(len(a))); err != nil {
			return types.Null, err
		}
		return datumOf(k.build(k.dims(a), func(i int) (float32, error) { return f(k.at(a, i), k.at(b, i)) }))
	})
}

func (k dense) add(x, y float32) (float32, error)      { return k.result(x + y) }
func (k dense) subtract(x, y float32) (float32, error) { return k.result(x - y) }

func (k dense) multiply(x, y float32) (float32, error) {
	product, err := k.result(x * y)
	if product == 0 && x != 0 && y != 0 {
		return 0, errUnderflow
	}
	return product, err
}

// result rounds the result of an operation and checks it for overflow.
func (k dense) result(x float32) (float32, error) {
	x = k.round(x)
	if isInf(x) {
		return x, errOverflow
	}
	return x, nil
}

func (k dense) concat(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	value := slices.Concat(a.Bytes(), b.Bytes())
	return datumOf(value, cmp.Or(k.checkDims(k.dims(value)), ec.Step(len(value))))
}

// subvector returns count elements from a position that begins at 1. It leaves out positions that do not exist.
func (k dense) subvector(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	value, start, count := args[0].Bytes(), args[1].Int()-1, args[2].Int()
	start, end := max(start, 0), min(start+count, int64(k.dims(value)))
	if start >= end {
		return types.Null, k.checkDims(0)
	}
	return types.NewBytes(slices.Clone(value[int(start)*k.width() : int(end)*k.width()])), nil
}

// quantize returns a bit string that has a 1 for each positive element.
func (k dense) quantize(ec *expr.EvalContext, d types.Datum) (types.Datum, error) {
	digits := make([]byte, k.dims(d.Bytes()))
	for i := range digits {
		digits[i] = '0'
		if k.at(d.Bytes(), i) > 0 {
			digits[i] = '1'
		}
	}
	return datumOf(digits, ec.Step(len(digits)))
}

// norm returns the Euclidean length of a value.
func (k dense) norm(value []byte) float64 {
	sum := 0.0
	for i := range k.dims(value) {
		x := float64(k.at(value, i))
		sum += x * x
	}
	return math.Sqrt(sum)
}

// normalize scales a value to the length 1, unless it is zero.
func (k dense) normalize(value []byte) ([]byte, error) {
	norm := k.norm(value)
	if norm == 0 {
		return value, nil
	}
	return k.build(k.dims(value), func(i int) (float32, error) { return float32(float64(k.at(value, i)) / norm), nil })
}

func sparseNorm(value []byte) float64 {
	sum := 0.0
	for i := range sparse(value).len() {
		x := float64(sparse(value).at(i).x)
		sum += x * x
	}
	return math.Sqrt(sum)
}

func normalizeSparse(value []byte) ([]byte, error) {
	norm, entries := sparseNorm(value), sparse(value).entries()
	for i, e := range entries {
		entries[i].x = float32(float64(e.x) / norm)
	}
	return newSparse(sparse(value).dims(), entries)
}
