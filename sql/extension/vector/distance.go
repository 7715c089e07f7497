package vector

import (
	"encoding/binary"
	"math"
	"math/bits"
	"sync"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/search/hnsw"
	"github.com/spanlite/spanlite/sql/types"
)

// A metric computes a number from the elements of two vectors that have the same dimensions. As in pgvector, sums have single precision.
// The kernels are those of the index, so both agree on the order of rows.
type metric func(a, b []float32) float64

func l2Squared(a, b []float32) float64    { return float64(hnsw.Euclidean.RawDistance(a, b)) }
func l2Distance(a, b []float32) float64   { return math.Sqrt(l2Squared(a, b)) }
func l1Distance(a, b []float32) float64   { return float64(hnsw.Taxicab.RawDistance(a, b)) }
func innerProduct(a, b []float32) float64 { return -negativeInnerProduct(a, b) }
func negativeInnerProduct(a, b []float32) float64 {
	return float64(hnsw.InnerProduct.RawDistance(a, b))
}

// cosineDistance returns NaN if a vector is zero.
func cosineDistance(a, b []float32) float64 {
	return 1 - clampCosine(innerProduct(a, b)/math.Sqrt(innerProduct(a, a)*innerProduct(b, b)))
}

// sphericalDistance returns the angle between two unit vectors, from 0 to 1.
func sphericalDistance(a, b []float32) float64 {
	return math.Acos(clampCosine(innerProduct(a, b))) / math.Pi
}

// clampCosine removes the effect of rounding errors on the range of a cosine.
func clampCosine(x float64) float64 { return max(-1, min(x, 1)) }

// operands has the decoded arguments of a metric.
type operands struct{ a, b []float32 }

// operandPool lets a distance be computed without allocation.
var operandPool = sync.Pool{New: func() any { return new(operands) }}

// distance returns a function that applies a metric to two values.
func (k dense) distance(name string, m metric) *expr.Function {
	apply := func(ec *expr.EvalContext, o *operands) (float64, error) {
		if err := k.checkSameDims(len(o.a), len(o.b)); err != nil {
			return 0, err
		}
		return m(o.a, o.b), ec.Step(len(o.a))
	}
	f := expr.Func2(name, types.Float8, k.sqlType(), k.sqlType(), func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
		o := operandPool.Get().(*operands)
		defer operandPool.Put(o)
		o.a, o.b = k.decode(o.a[:0], a.Bytes()), k.decode(o.b[:0], b.Bytes())
		x, err := apply(ec, o)
		return types.NewFloat(x), err
	})
	f.Batch = func(ec *expr.EvalContext, args []*types.Vec, sel []uint16, n int, out *types.Vec) (err error) {
		o := operandPool.Get().(*operands)
		defer operandPool.Put(o)
		o.a, o.b = o.a[:0], o.b[:0]
		for _, i := range expr.Selected(sel, n) {
			if out.IsNull(int(i)) {
				continue
			}
			o.a, o.b = k.decodeRow(o.a, args[0], i), k.decodeRow(o.b, args[1], i)
			if out.Floats[i], err = apply(ec, o); err != nil {
				return err
			}
		}
		return nil
	}
	return f
}

// decodeRow returns the elements of row i. previous is empty, or the result for an earlier row of the column. decodeRow reuses its
// memory, and decodes a constant only once.
func (k dense) decodeRow(previous []float32, column *types.Vec, i uint16) []float32 {
	switch {
	case !column.Const:
		return k.decode(previous[:0], column.Bytes[i])
	case len(previous) == 0:
		return k.decode(previous, column.Bytes[0])
	}
	return previous
}

// sparseDistance is like dense.distance for sparsevec.
func sparseDistance(name string, m metric) *expr.Function {
	return expr.Func2(name, types.Float8, sparsevecType, sparsevecType, func(ec *expr.EvalContext, x, y types.Datum) (types.Datum, error) {
		a, b := sparse(x.Bytes()), sparse(y.Bytes())
		if err := sparseKind.checkSameDims(a.dims(), b.dims()); err != nil {
			return types.Null, err
		}
		o := operandPool.Get().(*operands)
		defer operandPool.Put(o)
		o.align(a, b)
		return types.NewFloat(m(o.a, o.b)), ec.Step(len(o.a))
	})
}

// align decodes two sparse vectors without the dimensions in which both are zero. These do not change any metric.
func (o *operands) align(a, b sparse) {
	xs, ys := o.a[:0], o.b[:0]
	for x, y := a.next(), b.next(); x.index != noIndex || y.index != noIndex; {
		switch {
		case x.index < y.index:
			xs, ys, x = append(xs, x.x), append(ys, 0), a.next()
		case x.index > y.index:
			xs, ys, y = append(xs, 0), append(ys, y.x), b.next()
		default:
			xs, ys, x, y = append(xs, x.x), append(ys, y.x), a.next(), b.next()
		}
	}
	o.a, o.b = xs, ys
}

// bitDistance returns a function of two bit strings. f gets the number of ones in their AND (both) and in their OR (either).
func bitDistance(name string, f func(both, either int) float64) *expr.Function {
	return expr.Func2(name, types.Float8, types.Bit, types.Bit, func(ec *expr.EvalContext, x, y types.Datum) (types.Datum, error) {
		a, b := x.Bytes(), y.Bytes()
		if len(a) != len(b) {
			return types.Null, errData("different bit lengths %d and %d", len(a), len(b))
		}
		both, either := countOnes(a, b)
		return types.NewFloat(f(both, either)), ec.Step(len(a))
	})
}

// countOnes returns the number of ones in a AND b, and in a OR b. A bit string has the digit 0 or 1 in each byte.
func countOnes(a, b []byte) (both, either int) {
	const lowBits = 0x0101010101010101
	for ; len(a) >= 8; a, b = a[8:], b[8:] {
		x, y := binary.LittleEndian.Uint64(a)&lowBits, binary.LittleEndian.Uint64(b)&lowBits
		both, either = both+bits.OnesCount64(x&y), either+bits.OnesCount64(x|y)
	}
	for i := range a {
		both, either = both+int(a[i]&b[i]&1), either+int((a[i]|b[i])&1)
	}
	return both, either
}

func hammingDistance(both, either int) float64 { return float64(either - both) }

func jaccardDistance(both, either int) float64 {
	if both == 0 {
		return 1
	}
	return 1 - float64(both)/float64(either)
}
