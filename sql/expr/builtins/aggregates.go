package builtins

import (
	"math"
	"math/bits"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// agg defines an aggregate that returns NULL for no rows.
func agg(name string, ret *types.T, as []*types.T, f func(*expr.Call) expr.AggState) *expr.Function {
	return &expr.Function{Name: name, Kind: expr.AggregateFunction, Ret: ret, Args: as, Agg: f, NotStrict: true,
		NoRows: expr.NullForNoRows}
}

// counting marks an aggregate that counts rows.
func counting(f *expr.Function) *expr.Function {
	f.NoRows, f.Counts, f.NeverFails = expr.ZeroForNoRows, true, true
	return f
}

func aggregateFunctions() []*expr.Function {
	f := []*expr.Function{
		counting(agg("count", int8, nil, func(*expr.Call) expr.AggState { return &countState{star: true} })),
		counting(agg("count", int8, args(any_), func(*expr.Call) expr.AggState { return &countState{} })),
		neverFails(agg("sum", int8, args(int2), func(*expr.Call) expr.AggState { return &intSumState{} })),
		neverFails(agg("sum", int8, args(int4), func(*expr.Call) expr.AggState { return &intSumState{} })),
		neverFails(agg("sum", numeric, args(int8), func(*expr.Call) expr.AggState { return &wideSumState{} })),
		neverFails(agg("sum", numeric, args(numeric), func(*expr.Call) expr.AggState { return &numericSumState{} })),
		agg("sum", float4, args(float4), func(*expr.Call) expr.AggState { return &floatSumState{single: true} }),
		agg("sum", float8, args(float8), func(*expr.Call) expr.AggState { return &floatSumState{} }),
		agg("sum", interval, args(interval), func(*expr.Call) expr.AggState { return newStates[intervalSum]() }),
		agg("sum", types.Money, args(types.Money), func(*expr.Call) expr.AggState { return newStates[moneySum]() }),
		neverFails(agg("avg", numeric, args(int2), func(*expr.Call) expr.AggState { return &wideSumState{avg: true} })),
		neverFails(agg("avg", numeric, args(int4), func(*expr.Call) expr.AggState { return &wideSumState{avg: true} })),
		neverFails(agg("avg", numeric, args(int8), func(*expr.Call) expr.AggState { return &wideSumState{avg: true} })),
		neverFails(agg("avg", numeric, args(numeric), func(*expr.Call) expr.AggState { return &numericSumState{avg: true} })),
		agg("avg", float8, args(float4), func(*expr.Call) expr.AggState { return &floatSumState{avg: true} }),
		agg("avg", float8, args(float8), func(*expr.Call) expr.AggState { return &floatSumState{avg: true} }),
		agg("avg", interval, args(interval), func(*expr.Call) expr.AggState { return newStates[intervalAvg]() }),
	}
	for _, t := range args(int2, int4, int8, oid, float4, float8, numeric, text, bpchar, date, time_, timetz, timestamp, timestamptz,
		interval, inet, types.PgLSN, types.Xid8, types.Money, types.Tid, bytea, anyarray, anyenum) {
		f = append(f, MinMax(t)...)
	}
	return append(append(f, statisticAggregates()...), collectingAggregates()...)
}

func groupOf(groups []uint32, i int) int {
	if groups == nil {
		return 0
	}
	return int(groups[i])
}

// grow extends a slice with zero values to length n. It at least doubles the capacity when it must allocate.
func grow[S any](s []S, n int) []S {
	old := len(s)
	switch {
	case n <= old:
		return s
	case n > cap(s):
		return append(s, make([]S, max(n-old, old))...)[:n]
	}
	clear(s[old:n])
	return s[:n]
}

// countState implements count(*) and count(x).
type countState struct {
	star bool
	n    []int64
}

func (s *countState) Grow(n int) { s.n = grow(s.n, n) }

func (s *countState) Add(_ *ctx, g int, a []datum) error {
	if s.star || !a[0].IsNull() {
		s.n[g]++
	}
	return nil
}

func (s *countState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	noNulls := s.star || !a[0].HasNulls
	if groups == nil && noNulls {
		if sel != nil {
			n = len(sel)
		}
		s.n[0] += int64(n)
		return nil
	}
	if noNulls && sel == nil {
		for _, g := range groups[:n] {
			s.n[g]++
		}
		return nil
	}
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		if noNulls || !a[0].IsNull(i) {
			s.n[groupOf(groups, i)]++
		}
	}
	return nil
}

func (s *countState) Result(_ *ctx, g int) (datum, error) { return types.NewInt(s.n[g]), nil }
func (s *countState) Reset(g int)                         { s.n[g] = 0 }
func (s *countState) Size() int64                         { return int64(cap(s.n)) * 8 }

func (s *countState) AppendPartial(dst []byte, g int) ([]byte, bool) {
	return appendI64(dst, s.n[g]), true
}

func (s *countState) MergePartial(_ *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	s.n[g] += in.integer()
	return in.end()
}

// intValues are the states of an aggregate function whose state is one integer for each group.
type intValues struct {
	values []int64
	seen   []bool // the group has a value
}

func (s *intValues) Grow(n int) { s.values, s.seen = grow(s.values, n), grow(s.seen, n) }

func (s *intValues) Result(_ *ctx, g int) (datum, error) {
	if !s.seen[g] {
		return null, nil
	}
	return types.NewInt(s.values[g]), nil
}

func (s *intValues) Reset(g int) { s.values[g], s.seen[g] = 0, false }
func (s *intValues) Size() int64 { return int64(cap(s.values)) * 9 }

func (s *intValues) AppendPartial(dst []byte, g int) ([]byte, bool) {
	return appendI64(appendFlag(dst, s.seen[g]), s.values[g]), true
}

// intSumState implements sum(int2) and sum(int4), which return bigint.
type intSumState struct{ intValues }

func (s *intSumState) add(g int, x int64) error {
	c, ok := addInt(s.values[g], x)
	if !ok {
		return errInt8Range
	}
	s.values[g], s.seen[g] = c, true
	return nil
}

func (s *intSumState) Add(_ *ctx, g int, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	return s.add(g, a[0].Int())
}

func (s *intSumState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	v := a[0]
	if groups == nil && !v.HasNulls && !v.Const {
		sum, n := sumOf(v, sel, n)
		if n == 0 {
			return nil
		}
		return s.add(0, sum)
	}
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		if v.IsNull(i) {
			continue
		}
		if err := s.add(groupOf(groups, i), intAt(v, i)); err != nil {
			return err
		}
	}
	return nil
}

// sumOf returns the sum and the number of the selected values, which have at most 32 bits. The sum of a batch fits 64 bits.
func sumOf(v *types.Vec, sel []uint16, n int) (sum int64, count int) {
	if sel == nil {
		for _, x := range v.Ints[:n] {
			sum += x
		}
		return sum, n
	}
	for _, i := range sel {
		sum += v.Ints[i]
	}
	return sum, len(sel)
}

func intAt(v *types.Vec, i int) int64 {
	if v.Const {
		return v.Ints[0]
	}
	return v.Ints[i]
}

func floatAt(v *types.Vec, i int) float64 {
	if v.Const {
		return v.Floats[0]
	}
	return v.Floats[i]
}

func (s *intSumState) MergePartial(_ *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	if seen, x := in.flag(), in.integer(); seen && in.Err() == nil {
		in.Fail(s.add(g, x))
	}
	return in.end()
}

// wideSumState implements sum(int8), and avg for all integer types. It has a 128-bit sum and a count.
type wideSumState struct {
	avg    bool
	hi     []int64
	lo     []uint64
	counts []int64
}

func (s *wideSumState) Grow(n int) {
	s.hi, s.lo, s.counts = grow(s.hi, n), grow(s.lo, n), grow(s.counts, n)
}

func (s *wideSumState) add(g int, x int64, count int64) {
	lo, carry := bits.Add64(s.lo[g], uint64(x), 0)
	s.hi[g] += x>>63 + int64(carry)
	s.lo[g] = lo
	s.counts[g] += count
}

func (s *wideSumState) Add(_ *ctx, g int, a []datum) error {
	if !a[0].IsNull() {
		s.add(g, a[0].Int(), 1)
	}
	return nil
}

func (s *wideSumState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	v := a[0]
	if groups == nil && !v.HasNulls && !v.Const && v.T.Len <= 4 {
		sum, n := sumOf(v, sel, n)
		s.add(0, sum, int64(n))
		return nil
	}
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		if !v.IsNull(i) {
			s.add(groupOf(groups, i), intAt(v, i), 1)
		}
	}
	return nil
}

func (s *wideSumState) Result(_ *ctx, g int) (datum, error) {
	if s.counts[g] == 0 {
		return null, nil
	}
	sum := types.NumericFromInt128(s.hi[g], s.lo[g])
	if !s.avg {
		return types.NewNumeric(sum), nil
	}
	q, err := sum.Div(types.NumericFromInt(s.counts[g]))
	return types.NewNumeric(q), err
}

func (s *wideSumState) Reset(g int) { s.hi[g], s.lo[g], s.counts[g] = 0, 0, 0 }
func (s *wideSumState) Size() int64 { return int64(cap(s.hi)) * 24 }

func (s *wideSumState) AppendPartial(dst []byte, g int) ([]byte, bool) {
	return appendI64(appendI64(appendI64(dst, s.hi[g]), int64(s.lo[g])), s.counts[g]), true
}

func (s *wideSumState) MergePartial(_ *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	if hi, lo, n := in.integer(), in.Uint(8), in.integer(); in.Err() == nil {
		sum, carry := bits.Add64(s.lo[g], lo, 0)
		s.hi[g] += hi + int64(carry)
		s.lo[g] = sum
		s.counts[g] += n
	}
	return in.end()
}

// numericSumState implements sum(numeric) and avg(numeric).
type numericSumState struct {
	avg    bool
	sum    []types.Numeric
	counts []int64
}

func (s *numericSumState) Grow(n int) { s.sum, s.counts = grow(s.sum, n), grow(s.counts, n) }

func (s *numericSumState) add(g int, x types.Numeric, n int64) error {
	sum, err := s.sum[g].Add(x)
	s.sum[g] = sum
	s.counts[g] += n
	return err
}

func (s *numericSumState) Add(_ *ctx, g int, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	return s.add(g, a[0].Numeric(), 1)
}

func (s *numericSumState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	v := a[0]
	for _, i := range expr.Selected(sel, n) {
		if v.IsNull(int(i)) {
			continue
		}
		g, x := groupOf(groups, int(i)), v.Datums[i].Numeric()
		if sum, ok := s.sum[g].AddSmall(x); ok {
			s.sum[g] = sum
			s.counts[g]++
		} else if err := s.add(g, x, 1); err != nil {
			return err
		}
	}
	return nil
}

func (s *numericSumState) Result(_ *ctx, g int) (datum, error) {
	if s.counts[g] == 0 {
		return null, nil
	}
	if !s.avg {
		return types.NewNumeric(s.sum[g]), nil
	}
	q, err := s.sum[g].Div(types.NumericFromInt(s.counts[g]))
	return types.NewNumeric(q), err
}

func (s *numericSumState) Reset(g int) { s.sum[g], s.counts[g] = types.Numeric{}, 0 }
func (s *numericSumState) Size() int64 { return int64(cap(s.sum)) * 32 }

func (s *numericSumState) AppendPartial(dst []byte, g int) ([]byte, bool) {
	return appendText(appendI64(dst, s.counts[g]), s.sum[g].String()), true
}

func (s *numericSumState) MergePartial(_ *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	if n, x := in.integer(), in.numeric(types.ParseNumeric); in.Err() == nil {
		in.Fail(s.add(g, x, n))
	}
	return in.end()
}

// floatSumState implements sum and avg of floats. As in PostgreSQL, avg keeps the sum and adds values in the order of the rows.
type floatSumState struct {
	avg, single bool
	sum         []float64
	counts      []int64
}

func (s *floatSumState) Grow(n int) { s.sum, s.counts = grow(s.sum, n), grow(s.counts, n) }

func (s *floatSumState) add(g int, x float64, n int64) error {
	sum := s.sum[g] + x
	if s.single {
		sum = float64(float32(sum))
	}
	if math.IsInf(sum, 0) && !math.IsInf(x, 0) && !math.IsInf(s.sum[g], 0) {
		return errOverflow
	}
	s.sum[g] = sum
	s.counts[g] += n
	return nil
}

func (s *floatSumState) Add(_ *ctx, g int, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	return s.add(g, a[0].Float(), 1)
}

func (s *floatSumState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	v := a[0]
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		if v.HasNulls && v.IsNull(i) {
			continue
		}
		if err := s.add(groupOf(groups, i), floatAt(v, i), 1); err != nil {
			return err
		}
	}
	return nil
}

func (s *floatSumState) Result(_ *ctx, g int) (datum, error) {
	switch {
	case s.counts[g] == 0:
		return null, nil
	case s.avg:
		return types.NewFloat(s.sum[g] / float64(s.counts[g])), nil
	}
	return types.NewFloat(s.sum[g]), nil
}

func (s *floatSumState) Reset(g int) { s.sum[g], s.counts[g] = 0, 0 }
func (s *floatSumState) Size() int64 { return int64(cap(s.sum)) * 16 }

func (s *floatSumState) AppendPartial(dst []byte, g int) ([]byte, bool) {
	return appendI64(appendI64(dst, int64(math.Float64bits(s.sum[g]))), s.counts[g]), true
}

func (s *floatSumState) MergePartial(_ *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	if x, n := in.float(), in.integer(); n != 0 && in.Err() == nil {
		in.Fail(s.add(g, x, n))
	}
	return in.end()
}

// extremeState implements min and max for all types with an order.
type extremeState struct {
	max bool
	t   *types.T
	// last says that the last of equal values is the result, as in PostgreSQL. For example, 1.0 and 1.00 are equal but look
	// different.
	last bool
	// first keeps the first value of a group, whatever the others are.
	first bool
	best  []datum
}

// MinMax returns the aggregates min and max for an ordered type.
func MinMax(t *types.T) []*expr.Function {
	least := agg("min", t, args(t), func(c *expr.Call) expr.AggState { return newExtreme(c, false) })
	greatest := agg("max", t, args(t), func(c *expr.Call) expr.AggState { return newExtreme(c, true) })
	least.Extreme, greatest.Extreme = expr.Min, expr.Max
	least.NeverFails, greatest.NeverFails = true, true
	return []*expr.Function{least, greatest}
}

func newExtreme(c *expr.Call, max bool) expr.AggState {
	t := c.Args[0].Type()
	if t.Family == types.FamInt {
		return &intExtremeState{max: max}
	}
	last := t.Family == types.FamNumeric || t.Family == types.FamInterval || t.Family == types.FamFloat
	return &extremeState{max: max, t: t, last: last}
}

func (s *extremeState) Grow(n int) { s.best = grow(s.best, n) }

func (s *extremeState) add(g int, d datum) {
	if b := s.best[g]; !b.IsNull() {
		if s.first {
			return
		}
		c := types.Compare(d, b)
		if c == 0 && !s.last || c != 0 && (c > 0) != s.max {
			return
		}
	}
	s.best[g] = d.Clone()
}

func (s *extremeState) Add(_ *ctx, g int, a []datum) error {
	if !a[0].IsNull() {
		s.add(g, a[0])
	}
	return nil
}

func (s *extremeState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		if d := a[0].Get(i); !d.IsNull() {
			s.add(groupOf(groups, i), d)
		}
	}
	return nil
}

func (s *extremeState) Result(_ *ctx, g int) (datum, error) { return s.best[g], nil }
func (s *extremeState) Reset(g int)                         { s.best[g] = null }

func (s *extremeState) Size() int64 {
	size := int64(0)
	for _, d := range s.best {
		size += d.Size()
	}
	return size
}

func (s *extremeState) AppendPartial(dst []byte, g int) ([]byte, bool) {
	if s.t.ContainsFunc(func(t *types.T) bool { return t.OID == types.OIDRecord }) {
		return dst, false // the fields of an anonymous record may have types that only the catalog knows
	}
	return types.AppendNullable(dst, s.t, s.best[g]), true
}

func (s *extremeState) MergePartial(ec *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	if d := in.datum(ec, s.t); !d.IsNull() {
		s.add(g, d)
	}
	return in.end()
}

// intExtremeState implements min and max for types of FamInt.
type intExtremeState struct {
	intValues
	max bool
}

func (s *intExtremeState) add(g int, x int64) {
	if !s.seen[g] || s.max && x > s.values[g] || !s.max && x < s.values[g] {
		s.values[g], s.seen[g] = x, true
	}
}

func (s *intExtremeState) Add(_ *ctx, g int, a []datum) error {
	if !a[0].IsNull() {
		s.add(g, a[0].Int())
	}
	return nil
}

func (s *intExtremeState) AddBatch(_ *ctx, groups []uint32, a []*types.Vec, sel []uint16, n int) error {
	v := a[0]
	if groups == nil && sel == nil && !v.HasNulls && !v.Const && n > 0 {
		best := v.Ints[0]
		if s.max {
			for _, x := range v.Ints[:n] {
				best = max(best, x)
			}
		} else {
			for _, x := range v.Ints[:n] {
				best = min(best, x)
			}
		}
		s.add(0, best)
		return nil
	}
	for _, row := range expr.Selected(sel, n) {
		i := int(row)
		if !v.IsNull(i) {
			s.add(groupOf(groups, i), intAt(v, i))
		}
	}
	return nil
}

func (s *intExtremeState) MergePartial(_ *ctx, g int, src []byte) ([]byte, error) {
	in := readPartial(src)
	if seen, x := in.flag(), in.integer(); seen && in.Err() == nil {
		s.add(g, x)
	}
	return in.end()
}

func neverFails(f *expr.Function) *expr.Function {
	f.NeverFails = true
	return f
}
