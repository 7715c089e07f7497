package vector

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// A total is the state of sum and avg for one group.
type total struct {
	count float64
	sums  []float64 // empty before the first value
}

// add adds another total.
func (t *total) add(u total) error {
	t.count += u.count
	if len(t.sums) == 0 || len(u.sums) == 0 {
		t.sums = append(t.sums, u.sums...)
		return nil
	}
	if err := checkExpectedDims(len(t.sums), len(u.sums)); err != nil {
		return err
	}
	for i, x := range u.sums {
		t.sums[i] += x
		if math.IsInf(t.sums[i], 0) {
			return errOverflow
		}
	}
	return nil
}

// totalOf returns the total of one value. It uses the memory of scratch.
func (k dense) totalOf(value []byte, scratch []float64) total {
	sums := slices.Grow(scratch[:0], k.dims(value))[:k.dims(value)]
	for i := range sums {
		sums[i] = float64(k.at(value, i))
	}
	return total{1, sums}
}

// average returns the mean of the values in a total, or NULL if there are none.
func (k dense) average(t total) (types.Datum, error) {
	if t.count == 0 {
		return types.Null, nil
	}
	return datumOf(k.build(len(t.sums), func(i int) (float32, error) { return float32(t.sums[i] / t.count), nil }))
}

// aggregates returns sum and avg.
func (k dense) aggregates() []*expr.Function {
	define := func(name string, isSum bool) *expr.Function {
		return &expr.Function{Name: name, Kind: expr.AggregateFunction, Ret: k.sqlType(), Args: []*types.T{k.sqlType()}, NotStrict: true,
			Agg: func(*expr.Call) expr.AggState { return &aggregateState{kind: k, isSum: isSum} }}
	}
	return []*expr.Function{define("sum", true), define("avg", false)}
}

// aggregateState implements expr.AggState for sum and avg.
type aggregateState struct {
	kind dense
	// isSum says that the aggregate is sum. Like the operator +, it rounds after each step and does not count.
	isSum    bool
	groups   []total
	sumCount int       // number of sums in all groups
	scratch  []float64 // memory for the next addend
}

// Grow implements expr.AggState.
func (s *aggregateState) Grow(n int) {
	s.groups = append(s.groups, make([]total, max(n-len(s.groups), 0))...)
}

func (s *aggregateState) add(ec *expr.EvalContext, group int, u total) error {
	t := &s.groups[group]
	s.scratch = u.sums
	if s.isSum && len(t.sums) > 0 && len(u.sums) > 0 {
		if err := s.kind.checkSameDims(len(t.sums), len(u.sums)); err != nil {
			return err
		}
	}
	before := len(t.sums)
	if err := t.add(u); err != nil {
		return err
	}
	s.sumCount += len(t.sums) - before
	for i := 0; s.isSum && i < len(t.sums); i++ {
		x, err := s.kind.result(float32(t.sums[i]))
		if err != nil {
			return err
		}
		t.sums[i] = float64(x)
	}
	return ec.Step(len(t.sums))
}

// Add implements expr.AggState.
func (s *aggregateState) Add(ec *expr.EvalContext, group int, args []types.Datum) error {
	if args[0].IsNull() {
		return nil
	}
	return s.add(ec, group, s.kind.totalOf(args[0].Bytes(), s.scratch))
}

// AddBatch implements expr.AggState.
func (s *aggregateState) AddBatch(ec *expr.EvalContext, groups []uint32, args []*types.Vec, sel []uint16, n int) error {
	for _, i := range expr.Selected(sel, n) {
		group := 0
		if groups != nil {
			group = int(groups[i])
		}
		if err := s.Add(ec, group, []types.Datum{args[0].Get(int(i))}); err != nil {
			return err
		}
	}
	return nil
}

// Result implements expr.AggState.
func (s *aggregateState) Result(ec *expr.EvalContext, group int) (types.Datum, error) {
	t := s.groups[group]
	if s.isSum {
		t.count = min(t.count, 1) // so that average does not divide
	}
	if err := ec.Step(len(t.sums)); err != nil {
		return types.Null, err
	}
	return s.kind.average(t)
}

// AppendPartial implements expr.AggState. It appends the number of sums in 2 bytes, and then the count and the sums in 8 bytes each.
func (s *aggregateState) AppendPartial(dst []byte, group int) ([]byte, bool) {
	t := s.groups[group]
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(t.sums)))
	dst = binary.BigEndian.AppendUint64(dst, math.Float64bits(t.count))
	for _, x := range t.sums {
		dst = binary.BigEndian.AppendUint64(dst, math.Float64bits(x))
	}
	return dst, true
}

// MergePartial implements expr.AggState.
func (s *aggregateState) MergePartial(ec *expr.EvalContext, group int, src []byte) ([]byte, error) {
	if len(src) < 2 || len(src) < 2+8*(1+int(binary.BigEndian.Uint16(src))) {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "malformed partial aggregate state")
	}
	n, src := int(binary.BigEndian.Uint16(src)), src[2:]
	number := func(i int) float64 { return math.Float64frombits(binary.BigEndian.Uint64(src[8*i:])) }
	u := total{number(0), s.scratch[:0]}
	for i := range n {
		u.sums = append(u.sums, number(1+i))
	}
	return src[8*(1+n):], s.add(ec, group, u)
}

// Reset implements expr.AggState.
func (s *aggregateState) Reset(group int) {
	s.sumCount -= len(s.groups[group].sums)
	s.groups[group] = total{}
}

// Size implements expr.AggState.
func (s *aggregateState) Size() int64 {
	return 8*int64(s.sumCount+cap(s.scratch)) + 32*int64(cap(s.groups))
}

// aggregateSteps returns the functions from which pgvector composes avg. Their state is an array with the count and the sums.
func (k dense) aggregateSteps() []*expr.Function {
	state := types.Float8Array
	accumulate, combine, finish := k.name+"_accum", k.name+"_combine", k.name+"_avg"
	return []*expr.Function{
		expr.Func2(accumulate, state, state, k.sqlType(), func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
			t, err := k.readTotal(ec, accumulate, a)
			if err != nil {
				return types.Null, err
			}
			return sumAsArray(t, k.totalOf(b.Bytes(), nil))
		}),
		expr.Func2(combine, state, state, state, func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
			t, errA := k.readTotal(ec, combine, a)
			u, errB := k.readTotal(ec, combine, b)
			if err := cmp.Or(errA, errB); err != nil {
				return types.Null, err
			}
			return sumAsArray(t, u)
		}),
		expr.Func1(finish, k.sqlType(), state, func(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
			t, err := k.readTotal(ec, finish, a)
			if err != nil {
				return types.Null, err
			}
			return k.average(t)
		}),
	}
}

// readTotal returns the total in an array that is an argument of a function.
func (k dense) readTotal(ec *expr.EvalContext, function string, d types.Datum) (total, error) {
	a := d.Array()
	if len(a.Elems) > 1+k.dimsMax {
		return total{}, k.checkDims(len(a.Elems) - 1)
	}
	if len(a.Dims) != 1 || slices.ContainsFunc(a.Elems, types.Datum.IsNull) {
		return total{}, sqlstate.New(sqlstate.InvalidParameterValue, "%s: expected state array", function)
	}
	t := total{a.Elems[0].Float(), make([]float64, len(a.Elems)-1)}
	for i := range t.sums {
		t.sums[i] = a.Elems[1+i].Float()
	}
	return t, ec.Step(len(t.sums))
}

// sumAsArray returns the sum of two totals in the form that readTotal reads.
func sumAsArray(t, u total) (types.Datum, error) {
	if err := t.add(u); err != nil {
		return types.Null, err
	}
	elems := append(make([]types.Datum, 0, 1+len(t.sums)), types.NewFloat(t.count))
	for _, x := range t.sums {
		elems = append(elems, types.NewFloat(x))
	}
	return types.NewArrayDatum(types.NewArray(types.Float8, elems)), nil
}
