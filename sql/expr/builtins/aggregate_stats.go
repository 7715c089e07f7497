package builtins

import (
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// intervalSum implements sum(interval).
type intervalSum struct {
	sum types.Interval
	n   int64
}

func (s *intervalSum) add(_ *ctx, a []datum) (err error) {
	if a[0].IsNull() {
		return nil
	}
	s.n++
	s.sum, err = s.sum.Add(a[0].Interval())
	return err
}

func (s *intervalSum) result(*ctx) (datum, error) {
	if s.n == 0 {
		return null, nil
	}
	return types.NewInterval(s.sum), nil
}

func (s *intervalSum) partial(dst []byte) ([]byte, bool) {
	return types.AppendNullable(appendI64(dst, s.n), interval, types.NewInterval(s.sum)), true
}

func (s *intervalSum) merge(ec *ctx, src []byte) ([]byte, error) {
	in := readPartial(src)
	if n, d := in.integer(), in.datum(ec, interval); !d.IsNull() {
		sum, err := s.sum.Add(d.Interval())
		s.sum, s.n = sum, s.n+n
		in.Fail(err)
	}
	return in.end()
}

func (s *intervalSum) size() int64 { return 24 }

// intervalAvg implements avg(interval).
type intervalAvg struct{ intervalSum }

func (s *intervalAvg) result(*ctx) (datum, error) {
	if s.n == 0 {
		return null, nil
	}
	v, err := s.sum.Div(float64(s.n))
	return types.NewInterval(v), err
}

// moments is the state of variance, stddev and similar aggregates of floats. It uses the running sums of Youngs and Cramer, which
// do not suffer from cancellation as a sum of squares does.
type moments struct {
	kind            statKind
	n, sum, squares float64
}

type statKind uint8

const (
	varPop statKind = iota
	varSamp
	stddevPop
	stddevSamp
)

func (s *moments) add(_ *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	x := a[0].Float()
	s.n++
	s.sum += x
	if s.n > 1 {
		t := x*s.n - s.sum
		s.squares += t * t / (s.n * (s.n - 1))
		if (math.IsInf(s.sum, 0) || math.IsInf(s.squares, 0)) && !math.IsInf(x, 0) && !math.IsNaN(x) {
			if !math.IsInf(s.sum-x, 0) {
				return errOverflow
			}
			s.squares = math.NaN()
		}
	} else if math.IsInf(x, 0) || math.IsNaN(x) {
		s.squares = math.NaN()
	}
	return nil
}

func (s *moments) result(*ctx) (datum, error) {
	pop := s.kind == varPop || s.kind == stddevPop
	if s.n == 0 || !pop && s.n <= 1 {
		return null, nil
	}
	v := s.squares / s.n
	if !pop {
		v = s.squares / (s.n - 1)
	}
	if s.kind == stddevPop || s.kind == stddevSamp {
		v = math.Sqrt(v)
	}
	return types.NewFloat(v), nil
}

func (s *moments) partial(dst []byte) ([]byte, bool) {
	for _, f := range []float64{s.n, s.sum, s.squares} {
		dst = appendI64(dst, int64(math.Float64bits(f)))
	}
	return dst, true
}

func (s *moments) merge(_ *ctx, src []byte) ([]byte, error) {
	in := readPartial(src)
	if n, sum, squares := in.float(), in.float(), in.float(); in.Err() == nil {
		s.combine(n, sum, squares)
	}
	return in.end()
}

// combine adds the values of another state.
func (s *moments) combine(n, sum, squares float64) {
	switch {
	case n == 0:
	case s.n == 0:
		s.n, s.sum, s.squares = n, sum, squares
	default:
		t := s.sum/s.n - sum/n
		s.squares += squares + s.n*n*t*t/(s.n+n)
		s.n, s.sum = s.n+n, s.sum+sum
	}
}

func (s *moments) size() int64 { return 32 }

// numericMoments is the state of variance, stddev and similar aggregates of integers and numeric. It is exact.
type numericMoments struct {
	kind         statKind
	n            int64
	sum, squares types.Numeric
}

func (s *numericMoments) add(_ *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	var x types.Numeric
	if a[0].Family() == types.FamNumeric {
		x = a[0].Numeric()
	} else {
		x = types.NumericFromInt(a[0].Int())
	}
	s.addSums(1, x, x.MulWide(x))
	return nil
}

func (s *numericMoments) addSums(n int64, sum, squares types.Numeric) {
	s.n += n
	s.sum = s.sum.AddWide(sum)
	s.squares = s.squares.AddWide(squares)
}

func (s *numericMoments) result(*ctx) (datum, error) {
	pop := s.kind == varPop || s.kind == stddevPop
	if s.n == 0 || !pop && s.n <= 1 {
		return null, nil
	}
	if !s.sum.IsFinite() {
		return types.NewNumeric(types.NumericNaN), nil
	}
	n := types.NumericFromInt(s.n)
	num := n.MulWide(s.squares).AddWide(s.sum.MulWide(s.sum).Neg())
	if num.Sign() <= 0 {
		return types.NewNumeric(types.NumericFromInt(0)), nil
	}
	den := n
	if !pop {
		den = types.NumericFromInt(s.n - 1)
	}
	v, err := num.Div(n.MulWide(den))
	if err == nil && (s.kind == stddevPop || s.kind == stddevSamp) {
		v, err = v.SqrtTo(int(v.Scale()))
	}
	return types.NewNumeric(v), err
}

func (s *numericMoments) partial(dst []byte) ([]byte, bool) {
	return appendText(appendText(appendI64(dst, s.n), s.sum.String()), s.squares.String()), true
}

func (s *numericMoments) merge(_ *ctx, src []byte) ([]byte, error) {
	in := readPartial(src)
	if n, sum, squares := in.integer(), in.numeric(types.ParseNumericWide), in.numeric(types.ParseNumericWide); in.Err() == nil {
		s.addSums(n, sum, squares)
	}
	return in.end()
}

func (s *numericMoments) size() int64 { return 64 }

// regression is the state of corr, covar_* and regr_*. It also uses the sums of Youngs and Cramer.
type regression struct {
	noPartial
	kind                string
	n, sx, sxx, sy, syy float64
	sxy                 float64
}

func (s *regression) add(_ *ctx, a []datum) error {
	if a[0].IsNull() || a[1].IsNull() {
		return nil
	}
	y, x := a[0].Float(), a[1].Float()
	s.n++
	s.sx += x
	s.sy += y
	if s.n == 1 { // the sums remain 0, or become NaN if a value is infinite or NaN
		s.sxx, s.syy, s.sxy = x-x, y-y, x-x+y-y
	} else {
		tx, ty := x*s.n-s.sx, y*s.n-s.sy
		scale := 1 / (s.n * (s.n - 1))
		s.sxx += tx * tx * scale
		s.syy += ty * ty * scale
		s.sxy += tx * ty * scale
	}
	return nil
}

func (s *regression) result(*ctx) (datum, error) {
	f := func(x float64) (datum, error) { return types.NewFloat(x), nil }
	if s.kind == "regr_count" {
		return types.NewInt(int64(s.n)), nil
	}
	if s.n < 1 || s.kind == "covar_samp" && s.n < 2 {
		return null, nil
	}
	switch s.kind {
	case "regr_sxx":
		return f(s.sxx)
	case "regr_syy":
		return f(s.syy)
	case "regr_sxy":
		return f(s.sxy)
	case "regr_avgx":
		return f(s.sx / s.n)
	case "regr_avgy":
		return f(s.sy / s.n)
	case "covar_pop":
		return f(s.sxy / s.n)
	case "covar_samp":
		return f(s.sxy / (s.n - 1))
	case "corr":
		if s.sxx == 0 || s.syy == 0 {
			return null, nil
		}
		return f(s.sxy / math.Sqrt(s.sxx*s.syy))
	case "regr_r2":
		if s.sxx == 0 {
			return null, nil
		}
		if s.syy == 0 {
			return f(1)
		}
		return f(s.sxy * s.sxy / (s.sxx * s.syy))
	case "regr_slope":
		if s.sxx == 0 {
			return null, nil
		}
		return f(s.sxy / s.sxx)
	}
	if s.sxx == 0 { // regr_intercept
		return null, nil
	}
	return f((s.sy - s.sx*s.sxy/s.sxx) / s.n)
}

func (s *regression) size() int64 { return 64 }

// boolAccumulator implements bool_and, bool_or and every.
type boolAccumulator struct {
	or         bool
	seen, have bool
}

func (s *boolAccumulator) add(_ *ctx, a []datum) error {
	if !a[0].IsNull() {
		s.accumulate(a[0].Bool())
	}
	return nil
}

func (s *boolAccumulator) accumulate(b bool) {
	switch {
	case !s.have:
		s.seen = b
	case s.or:
		s.seen = s.seen || b
	default:
		s.seen = s.seen && b
	}
	s.have = true
}

func (s *boolAccumulator) result(*ctx) (datum, error) {
	if !s.have {
		return null, nil
	}
	return types.NewBool(s.seen), nil
}

func (s *boolAccumulator) partial(dst []byte) ([]byte, bool) {
	return appendFlag(appendFlag(dst, s.have), s.seen), true
}

func (s *boolAccumulator) merge(_ *ctx, src []byte) ([]byte, error) {
	in := readPartial(src)
	if have, b := in.flag(), in.flag(); have && in.Err() == nil {
		s.accumulate(b)
	}
	return in.end()
}

func (s *boolAccumulator) size() int64 { return 3 }

// bitAccumulator implements bit_and, bit_or and bit_xor of integers.
type bitAccumulator struct {
	op   byte
	have bool
	bits int64
}

func (s *bitAccumulator) add(_ *ctx, a []datum) error {
	if !a[0].IsNull() {
		s.accumulate(a[0].Int())
	}
	return nil
}

func (s *bitAccumulator) accumulate(x int64) {
	switch {
	case !s.have:
		s.bits = x
	case s.op == '&':
		s.bits &= x
	case s.op == '|':
		s.bits |= x
	default:
		s.bits ^= x
	}
	s.have = true
}

func (s *bitAccumulator) result(*ctx) (datum, error) {
	if !s.have {
		return null, nil
	}
	return types.NewInt(s.bits), nil
}

func (s *bitAccumulator) partial(dst []byte) ([]byte, bool) {
	return appendI64(appendFlag(dst, s.have), s.bits), true
}

func (s *bitAccumulator) merge(_ *ctx, src []byte) ([]byte, error) {
	in := readPartial(src)
	if have, x := in.flag(), in.integer(); have && in.Err() == nil {
		s.accumulate(x)
	}
	return in.end()
}

func (s *bitAccumulator) size() int64 { return 16 }

// bitStringAccumulator implements bit_and, bit_or and bit_xor of bit strings.
type bitStringAccumulator struct {
	noPartial
	f    func(*ctx, datum, datum) (datum, error)
	bits datum
}

func (s *bitStringAccumulator) add(ec *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	if s.bits.IsNull() {
		s.bits = a[0].Clone()
		return nil
	}
	var err error
	s.bits, err = s.f(ec, s.bits, a[0])
	return err
}

func (s *bitStringAccumulator) result(*ctx) (datum, error) { return s.bits, nil }
func (s *bitStringAccumulator) size() int64                { return 32 + int64(len(s.bits.Bytes())) }

func statisticAggregates() []*expr.Function {
	var f []*expr.Function
	for name, kind := range map[string]statKind{"var_pop": varPop, "var_samp": varSamp, "variance": varSamp,
		"stddev_pop": stddevPop, "stddev_samp": stddevSamp, "stddev": stddevSamp} {
		for _, t := range args(int2, int4, int8, numeric) {
			f = append(f, agg(name, numeric, args(t), func(*expr.Call) expr.AggState { return newStatesOf(numericMoments{kind: kind}) }))
		}
		for _, t := range args(float4, float8) {
			f = append(f, agg(name, float8, args(t), func(*expr.Call) expr.AggState { return newStatesOf(moments{kind: kind}) }))
		}
	}
	for _, name := range []string{"corr", "covar_pop", "covar_samp", "regr_avgx", "regr_avgy", "regr_count", "regr_intercept", "regr_r2",
		"regr_slope", "regr_sxx", "regr_sxy", "regr_syy"} {
		a := agg(name, float8, args(float8, float8), func(*expr.Call) expr.AggState { return newStatesOf(regression{kind: name}) })
		if name == "regr_count" {
			counting(a).Ret = int8
		}
		f = append(f, a)
	}
	for name, or := range map[string]bool{"bool_and": false, "every": false, "bool_or": true} {
		f = append(f, agg(name, boolean, args(boolean), func(*expr.Call) expr.AggState { return newStatesOf(boolAccumulator{or: or}) }))
	}
	for name, op := range map[string]byte{"bit_and": '&', "bit_or": '|', "bit_xor": '#'} {
		for _, t := range args(int2, int4, int8) {
			f = append(f, agg(name, t, args(t), func(*expr.Call) expr.AggState { return newStatesOf(bitAccumulator{op: op}) }))
		}
		combine := map[byte]func(*ctx, datum, datum) (datum, error){'&': andBits, '|': orBits, '#': xorBits}[op]
		f = append(f, agg(name, types.Bit, args(types.Bit), func(*expr.Call) expr.AggState { return newStatesOf(bitStringAccumulator{f: combine}) }))
	}
	return f
}
