package types

import (
	"math"
	"math/big"

	"github.com/cockroachdb/apd/v3"
)

// This file computes with binary floating-point numbers of arbitrary precision. With 100,000 digits, a function takes seconds. So
// each function reports its multiplications to a Meter.

// bitsOf returns the number of bits needed for a number of decimal digits.
func bitsOf(digits int) uint { return uint(float64(digits)*math.Log2(10)) + 8 }

func mathPow10(n int) *big.Int {
	if n >= 0 && n < len(smallPowers) {
		return new(big.Int).Set(&smallPowers[n])
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}

// mathBig returns the signed coefficient as a new number.
func (v Numeric) mathBig() *big.Int { return new(big.Int).Set(v.bigCoef().MathBigInt()) }

// real converts a finite number to a big.Float with the given precision.
func (v Numeric) real(prec uint) *big.Float {
	f := new(big.Float).SetPrec(prec).SetInt(v.mathBig())
	if v.scale > 0 {
		f.Quo(f, new(big.Float).SetPrec(prec).SetInt(mathPow10(int(v.scale))))
	}
	return f
}

// numericFromReal rounds f to the scale, half away from zero. If err is not nil, it returns err.
func numericFromReal(f *big.Float, scale int, err error) (Numeric, error) {
	if err != nil {
		return Numeric{}, err
	}
	negative := f.Signbit()
	x := new(big.Float).Abs(f)
	x.Mul(x, new(big.Float).SetPrec(f.Prec()+64).SetInt(mathPow10(scale)))
	x.Add(x, big.NewFloat(0.5))
	c, _ := x.Int(nil)
	if negative {
		c.Neg(c)
	}
	return numericFromBig(new(apd.BigInt).SetMathBigInt(c), int32(scale)).CheckRange()
}

// expReal returns e to the power of x with a relative precision of prec bits. The precision of x must be prec plus the number of
// bits before its binary point.
func expReal(x *big.Float, prec uint, m *Meter) (*big.Float, error) {
	if x.Sign() == 0 {
		return new(big.Float).SetPrec(prec).SetInt64(1), nil
	}
	// e^x = (e^(x/2^halvings))^(2^halvings). A small argument needs few terms of the series. The numbers of halvings and of terms
	// both grow with the square root of the precision. Each squaring doubles the error.
	small := int(math.Sqrt(float64(prec))) / 2
	halvings := max(x.MantExp(nil)+small, 0)
	work := prec + uint(halvings) + 32
	fixed := new(big.Float).SetPrec(max(work, x.Prec())).SetMantExp(x, int(work)-halvings)
	r, _ := fixed.Int(nil) // x/2^halvings, times 2^work
	term := new(big.Int).Lsh(big.NewInt(1), work)
	sum := new(big.Int).Set(term)
	for n := int64(1); term.Sign() != 0; n++ {
		if err := m.Step(term.BitLen() + 100); err != nil {
			return nil, err
		}
		term.Mul(term, r)
		term.Quo(term.Rsh(term, work), big.NewInt(n))
		sum.Add(sum, term)
	}
	out := new(big.Float).SetPrec(work).SetInt(sum)
	out.SetMantExp(out, -int(work))
	for range halvings {
		if err := m.Step(int(work)); err != nil {
			return nil, err
		}
		out.Mul(out, out)
	}
	return out.SetPrec(prec), nil
}

// lnReal returns the natural logarithm of y with an error below 2^-prec. It begins with an estimate of the result. The precision
// of y must be at least prec bits.
func lnReal(y *big.Float, estimate float64, prec uint, m *Meter) (*big.Float, error) {
	// Halley's method for e^z = y triples the number of correct bits in each step.
	before := uint(max(math.Ilogb(math.Abs(estimate)+1), 0)) + 1 // bits before the point
	steps := []uint{prec}
	for steps[len(steps)-1] > 30 {
		steps = append(steps, steps[len(steps)-1]/3+2)
	}
	z := new(big.Float).SetPrec(prec + before + 32).SetFloat64(estimate)
	for i := len(steps) - 2; i >= 0; i-- {
		work := steps[i] + before + 32
		e, err := expReal(new(big.Float).SetPrec(work).Set(z), work, m)
		if err != nil {
			return nil, err
		}
		target := new(big.Float).SetPrec(work).Set(y)
		change := new(big.Float).SetPrec(work).Sub(target, e)
		change.Quo(change, e.Add(e, target))
		z.Add(z, change.Add(change, change))
	}
	return z, nil
}
