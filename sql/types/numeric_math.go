package types

import (
	"math"
	"math/big"

	"github.com/cockroachdb/apd/v3"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The transcendental functions compute in binary floating point (real.go) with guard digits. They round the result to the scale
// that PostgreSQL shows, which depends on the size of the result.

// guardDigits is the number of digits computed beyond those of the result.
const guardDigits = 20

// decimalWeight returns the power of ten of the first digit: 0 for 1 to 9.99, -1 for 0.1 to 0.99.
func (v Numeric) decimalWeight() int {
	if v.Sign() == 0 {
		return 0
	}
	return int(v.Decimal().NumDigits()) - 1 - int(v.scale)
}

func errNegativeLog(v Numeric) error {
	if v.Sign() == 0 {
		return sqlstate.New(sqlstate.InvalidArgForLog, "cannot take logarithm of zero")
	}
	return sqlstate.New(sqlstate.InvalidArgForLog, "cannot take logarithm of a negative number")
}

// Sqrt returns the square root.
func (v Numeric) Sqrt() (Numeric, error) {
	switch {
	case v.IsNaN() || v.IsInf() && v.Sign() > 0:
		return v, nil
	case v.Sign() < 0:
		return Numeric{}, sqlstate.New(sqlstate.InvalidArgForPower, "cannot take square root of a negative number")
	}
	// PostgreSQL computes at least 16 significant digits, based on the weight of the result in base 10000.
	w, _ := v.weight()
	sweight := (w+1)*decDigits/2 - 1
	return v.SqrtTo(min(max(numericMinSigDigits-sweight, int(v.scale), 0), numericMaxPrecision))
}

// SqrtTo returns the square root of a finite number that is not negative. The result has the given scale.
func (v Numeric) SqrtTo(scale int) (Numeric, error) {
	if v.Sign() == 0 {
		return Numeric{scale: int32(scale)}, nil
	}
	// Compute the root of the coefficient with one additional digit, then round.
	c := v.mathBig()
	if shift := 2*(scale+1) - int(v.scale); shift >= 0 {
		c.Mul(c, mathPow10(shift))
	} else {
		c.Quo(c, mathPow10(-shift))
	}
	c = intSqrt(c)
	c.Quo(c.Add(c, big.NewInt(5)), big.NewInt(10))
	return numericFromBig(new(apd.BigInt).SetMathBigInt(c), int32(scale)).CheckRange()
}

// intSqrt returns the floor of the square root of n. big.Int.Sqrt needs many divisions of full length, which cannot be cancelled.
// This function begins Newton's iteration with the root of the upper half of n, so it needs only two or three.
func intSqrt(n *big.Int) *big.Int {
	var root *big.Int
	switch {
	case n.Sign() == 0:
		return new(big.Int)
	case n.BitLen() < 200: // a float has the first 50 bits of the root
		k := uint(max(0, n.BitLen()-99) / 2)
		upper, _ := new(big.Int).Rsh(n, 2*k).Float64()
		root = big.NewInt(int64(math.Sqrt(upper)) + 2)
		root.Lsh(root, k)
	default:
		k := uint(n.BitLen() / 4)
		root = intSqrt(new(big.Int).Rsh(n, 2*k))
		root.Lsh(root.Add(root, big.NewInt(1)), k)
	}
	// The estimate is above the result, so the iteration descends to it.
	for next, rest := new(big.Int), new(big.Int); ; root, next = next, root {
		next.QuoRem(n, root, rest)
		if next.Rsh(next.Add(next, root), 1).Cmp(root) >= 0 {
			return root
		}
	}
}

// numericMaxExponent limits the absolute value of x when Exp and Power compute e^x, as in PostgreSQL.
const numericMaxExponent = 3 * numericMaxResultScale

// tooLargeExponent returns the result of e^f if f is beyond numericMaxExponent: an overflow error, or zero if f is negative.
func tooLargeExponent(f float64) (Numeric, error) {
	if f > 0 {
		return Numeric{}, errNumericOverflow
	}
	return Numeric{scale: numericMaxPrecision}, nil
}

// Exp returns e to the power of v.
func (v Numeric) Exp(m *Meter) (Numeric, error) {
	switch {
	case v.IsNaN() || v.IsInf() && v.Sign() > 0:
		return v, nil
	case v.IsInf():
		return Numeric{}, nil
	}
	f, _ := v.Float64()
	if math.Abs(f) >= numericMaxExponent {
		return tooLargeExponent(f)
	}
	weight := f * math.Log10E
	scale := min(max(numericMinSigDigits-int(weight), int(v.scale), 0), numericMaxPrecision)
	prec := bitsOf(max(scale+int(weight), 1) + guardDigits)
	out, err := expReal(v.real(prec+32), prec, m)
	return numericFromReal(out, scale, err)
}

// lnScale returns the scale with which PostgreSQL shows a natural logarithm.
func (v Numeric) lnScale() int {
	return min(max(numericMinSigDigits-v.lnWeight(), int(v.scale), 0), numericMaxPrecision)
}

// lnWeight estimates the power of ten of the first digit of ln(v).
func (v Numeric) lnWeight() int {
	lo := Numeric{coef: 9, scale: 1}
	hi := Numeric{coef: 11, scale: 1}
	if v.Cmp(lo) >= 0 && v.Cmp(hi) <= 0 {
		// ln(1+x) is about x.
		d, _ := v.Sub(NumericFromInt(1))
		if d.Sign() == 0 {
			return 0
		}
		return d.decimalWeight()
	}
	f, _ := v.lnFloat()
	return int(math.Log10(math.Abs(f)))
}

func (v Numeric) lnFloat() (float64, bool) {
	w := v.decimalWeight()
	m := v.Decimal()
	mant := apd.New(0, 0).Set(m)
	mant.Exponent -= int32(w)
	f, err := mant.Float64()
	return math.Log(f) + float64(w)*math.Ln10, err == nil
}

// roughLog10 returns the decimal logarithm of the absolute value of v, which is not 0. It is exact for powers of ten.
func (v Numeric) roughLog10() float64 {
	w := v.decimalWeight()
	mantissa := apd.New(0, 0).Abs(v.Decimal())
	mantissa.Exponent -= int32(w)
	f, _ := mantissa.Float64()
	switch f {
	case 0.1:
		return float64(w - 1)
	case 1:
		return float64(w)
	}
	return math.Log10(f) + float64(w)
}

// ln returns the natural logarithm with the given number of digits after the point.
func (v Numeric) ln(digits int, m *Meter) (*big.Float, error) {
	approximate, _ := v.lnFloat()
	prec := bitsOf(max(digits, 1))
	return lnReal(v.real(prec+32), approximate, prec, m)
}

// Ln returns the natural logarithm.
func (v Numeric) Ln(m *Meter) (Numeric, error) {
	switch {
	case v.IsNaN() || v.IsInf() && v.Sign() > 0:
		return v, nil
	case v.Sign() <= 0:
		return Numeric{}, errNegativeLog(v)
	}
	scale := v.lnScale()
	out, err := v.ln(scale+guardDigits, m)
	return numericFromReal(out, scale, err)
}

// Log10 returns the logarithm to base 10.
func (v Numeric) Log10(m *Meter) (Numeric, error) { return NumericFromInt(10).Log(v, m) }

// Log returns the logarithm of w to the base v.
func (v Numeric) Log(w Numeric, m *Meter) (Numeric, error) {
	switch {
	case v.IsNaN() || w.IsNaN():
		return NumericNaN, nil
	case v.Sign() <= 0:
		return Numeric{}, errNegativeLog(v)
	case w.Sign() <= 0:
		return Numeric{}, errNegativeLog(w)
	case v.IsInf() && w.IsInf():
		return NumericNaN, nil
	case v.IsInf():
		return Numeric{}, nil
	case w.IsInf():
		return NumericInf, nil
	}
	vWeight := v.lnWeight()
	if err := m.Step(v.bigCoef().BitLen()); err != nil {
		return Numeric{}, err
	}
	wWeight := w.lnWeight()
	if err := m.Step(w.bigCoef().BitLen()); err != nil {
		return Numeric{}, err
	}
	weight := wWeight - vWeight
	scale := min(max(numericMinSigDigits-weight, int(v.scale), int(w.scale), 0), numericMaxPrecision)
	// A divisor below 1 increases the error of the quotient.
	digits := scale + guardDigits + 2*max(-vWeight, 0) + max(wWeight, 0)
	a, err := w.ln(digits, m)
	if err != nil {
		return Numeric{}, err
	}
	b, err := v.ln(digits, m)
	if err != nil {
		return Numeric{}, err
	}
	if b.Sign() == 0 {
		return Numeric{}, errDivisionByZero
	}
	return numericFromReal(a.Quo(a, b), scale, nil)
}

// NumericFactorial returns n!. The caller ensures that n is not negative and that the result fits a numeric.
func NumericFactorial(n int64) Numeric {
	return numericFromBig(new(apd.BigInt).SetMathBigInt(new(big.Int).MulRange(1, n)), 0)
}

// Power returns v to the power of w.
func (v Numeric) Power(w Numeric, m *Meter) (Numeric, error) {
	one := NumericFromInt(1)
	switch {
	case v.IsNaN() || w.IsNaN():
		if v.Cmp(one) == 0 || w.Sign() == 0 && !w.IsNaN() {
			return one, nil
		}
		return NumericNaN, nil
	case v.Sign() == 0 && w.Sign() < 0:
		return Numeric{}, sqlstate.New(sqlstate.InvalidArgForPower, "zero raised to a negative power is undefined")
	case v.Sign() < 0 && w.IsFinite() && w.Trunc(0).Cmp(w) != 0:
		return Numeric{}, sqlstate.New(sqlstate.InvalidArgForPower, "a negative number raised to a non-integer power yields a complex result")
	case v.IsInf() || w.IsInf():
		return v.powerInf(w)
	}
	if n, ok := w.Trunc(0).Int64(); ok && w.Trunc(0).Cmp(w) == 0 && n >= math.MinInt32 && n <= math.MaxInt32 {
		return v.powerInt(n, w.scale, m)
	}
	if v.Sign() == 0 {
		return Numeric{scale: numericMinSigDigits}, nil
	}
	if v.Sign() < 0 { // w is an integer
		out, err := v.Abs().Power(w, m)
		if rest, _ := w.Mod(NumericFromInt(2)); rest.Sign() != 0 {
			out = out.Neg()
		}
		return out, err
	}
	l, ok := v.lnFloat()
	wf, _ := w.Float64()
	if !ok {
		return Numeric{}, errNumericOverflow
	}
	if math.Abs(l*wf) >= numericMaxExponent {
		return tooLargeExponent(l * wf)
	}
	weight := l * wf * math.Log10E
	scale := min(max(numericMinSigDigits-int(weight), int(v.scale), int(w.scale), 0), numericMaxPrecision)
	digits := max(scale+int(weight), 1) + guardDigits
	exponent, err := v.ln(digits+max(w.decimalWeight(), 0)+1, m)
	if err != nil {
		return Numeric{}, err
	}
	exponent.Mul(exponent, w.real(exponent.Prec()))
	out, err := expReal(exponent, bitsOf(digits), m)
	return numericFromReal(out, scale, err)
}

func (v Numeric) powerInf(w Numeric) (Numeric, error) {
	one := NumericFromInt(1)
	abs := v.Abs()
	switch {
	case w.Sign() == 0 || v.Cmp(one) == 0:
		return one, nil
	case w.IsInf():
		c := abs.Cmp(one)
		if c == 0 {
			return one, nil
		}
		if (c > 0) == (w.Sign() > 0) {
			return NumericInf, nil
		}
		return Numeric{}, nil
	case w.Sign() < 0:
		return Numeric{}, nil
	case v.Sign() < 0:
		if m, _ := w.Mod(NumericFromInt(2)); m.Sign() != 0 {
			return NumericNegInf, nil
		}
	}
	return NumericInf, nil
}

// powerInt raises v to an integer power by squaring. The result is exact if the scale allows it.
func (v Numeric) powerInt(n int64, exponentScale int32, m *Meter) (Numeric, error) {
	weight := 0.0
	if v.Sign() != 0 {
		weight = float64(n) * v.roughLog10()
	}
	switch {
	case weight > numericMaxIntDigits:
		return Numeric{}, errNumericOverflow
	case weight+1 < -numericMaxPrecision:
		return Numeric{scale: numericMaxPrecision}, nil
	}
	scale := min(max(numericMinSigDigits-int(weight), int(v.scale), int(exponentScale)), numericMaxPrecision)
	switch {
	case n == 0:
		return NumericFromInt(1).Round(int32(scale)), nil
	case v.Sign() == 0:
		return Numeric{scale: int32(scale)}, nil
	case n == 1: // these two must round exactly
		return v.Round(int32(scale)), nil
	case n == 2:
		return v.MulWide(v).Round(int32(scale)).CheckRange()
	}
	prec := bitsOf(max(scale+int(weight), 1) + guardDigits + int(math.Log10(math.Abs(float64(n))+1)))
	base, out := v.real(prec), new(big.Float).SetPrec(prec).SetInt64(1)
	for k := abs64(n); k > 0; {
		if err := m.Step(int(prec)); err != nil {
			return Numeric{}, err
		}
		if k&1 == 1 {
			out.Mul(out, base)
		}
		if k >>= 1; k > 0 {
			base.Mul(base, base)
		}
	}
	if n < 0 {
		out.Quo(new(big.Float).SetPrec(prec).SetInt64(1), out)
	}
	return numericFromReal(out, scale, nil)
}
