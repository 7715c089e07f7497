package builtins

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// After setseed, the functions in this file return the same numbers as in PostgreSQL.

func randomFunctions() []*expr.Function {
	between := func(t *types.T, f func(*ctx, datum, datum) (datum, error)) *expr.Function {
		return expr.Nondeterministic(named(fn2("random", t, t, t, f), "min", "max"))
	}
	normal := fn2("random_normal", float8, float8, float8, func(ec *ctx, mean, stddev datum) (datum, error) {
		g := generatorOf(ec)
		radius := math.Sqrt(-2 * math.Log(1-g.fraction())) // the method of Box and Muller
		z := radius * math.Sin(2*math.Pi*(1-g.fraction()))
		return types.NewFloat(float64(stddev.Float()*z) + mean.Float()), nil
	})
	return []*expr.Function{
		volatile(fn1("setseed", void, float8, func(ec *ctx, a datum) (datum, error) {
			if x := a.Float(); !(x >= -1 && x <= 1) {
				return null, errArgument("setseed parameter %s is out of allowed range [-1,1]", strconv.FormatFloat(x, 'g', 6, 64))
			}
			if ec.Seed == nil {
				ec.Seed = new(expr.Seed)
			}
			*ec.Seed = Seeded(a.Float())
			return str(""), nil
		})),
		expr.Nondeterministic(fn0("random", float8, func(ec *ctx) (datum, error) { return types.NewFloat(generatorOf(ec).fraction()), nil })),
		between(int4, randomInt), between(int8, randomInt), between(numeric, randomNumeric),
		expr.Nondeterministic(defaults(named(normal, "mean", "stddev"), types.NewFloat(0), types.NewFloat(1))),
	}
}

// generator draws random numbers. With a seed, it is xoroshiro128** (Blackman and Vigna), as in PostgreSQL.
type generator struct{ seed *expr.Seed }

func generatorOf(ec *ctx) generator { return generator{ec.Seed} }

// Seeded returns the state of the generator after setseed. It expands the seed with splitmix64.
func Seeded(seed float64) expr.Seed {
	state := uint64(int64(seed * (1<<52 - 1)))
	split := func() uint64 {
		state += 0x9e3779b97f4a7c15
		z := (state ^ state>>30) * 0xbf58476d1ce4e5b9
		z = (z ^ z>>27) * 0x94d049bb133111eb
		return z ^ z>>31
	}
	return expr.Seed{split(), split()}
}

// next returns 64 random bits.
func (g generator) next() uint64 {
	if !g.seed.IsSet() {
		return rand.Uint64()
	}
	s0, x := g.seed[0], g.seed[0]^g.seed[1]
	*g.seed = expr.Seed{bits.RotateLeft64(s0, 24) ^ x ^ x<<16, bits.RotateLeft64(x, 37)}
	return bits.RotateLeft64(s0*5, 7) * 9
}

// fraction returns a number in [0,1).
func (g generator) fraction() float64 { return float64(g.next()>>12) / (1 << 52) }

// upTo returns a number in [0,n].
func (g generator) upTo(n uint64) uint64 {
	for n > 0 {
		if v := g.next() >> bits.LeadingZeros64(n); v <= n {
			return v
		}
	}
	return 0
}

var errRandomBounds = errArgument("lower bound must be less than or equal to upper bound")

func randomInt(ec *ctx, lo, hi datum) (datum, error) {
	if lo.Int() > hi.Int() {
		return null, errRandomBounds
	}
	return types.NewInt(lo.Int() + int64(generatorOf(ec).upTo(uint64(hi.Int()-lo.Int())))), nil
}

// randomNumeric returns a number between two bounds, with the larger of their scales.
func randomNumeric(ec *ctx, a, b datum) (datum, error) {
	lo, hi := a.Numeric(), b.Numeric()
	for i, bound := range []types.Numeric{lo, hi} {
		switch which := [...]string{"lower", "upper"}[i]; {
		case bound.IsNaN():
			return null, errArgument("%s bound cannot be NaN", which)
		case bound.IsInf():
			return null, errArgument("%s bound cannot be infinity", which)
		}
	}
	width := hi.AddWide(lo.Neg())
	if width.Sign() < 0 {
		return null, errRandomBounds
	}
	scale := int(width.Scale())
	digits := generatorOf(ec).digitsUpTo(strings.TrimLeft(strings.Replace(width.String(), ".", "", 1), "0"), scale)
	digits = strings.Repeat("0", scale+1) + digits
	offset, err := types.ParseNumericWide(digits[:len(digits)-scale] + "." + digits[len(digits)-scale:])
	if err != nil {
		return null, err
	}
	return types.NewNumeric(lo.AddWide(offset)), ec.Step(len(digits))
}

// digitsUpTo returns the decimal digits of a number from 0 to limit, which has no leading zeros. The last scale digits are decimals.
// PostgreSQL stores groups of four digits on both sides of the point, and this determines the pieces that it draws at once.
func (g generator) digitsUpTo(limit string, scale int) string {
	if limit == "" {
		return ""
	}
	const group, piece = 4, 16
	missing := -scale & (group - 1) // in the last group
	limit = strings.Repeat("0", -(len(limit)+missing)&(group-1)) + limit
	head := limit[:min(piece, len(limit))]
	headMax, _ := strconv.ParseUint(head, 10, 64)
	for {
		out := fmt.Appendf(nil, "%0*d", len(head), g.upTo(headMax))
		for len(limit)-len(out) >= piece {
			for v, i := g.upTo(1e16-1), 0; i < piece/group; v, i = v/1e4, i+1 { // the lowest group comes first
				out = fmt.Appendf(out, "%04d", v%1e4)
			}
		}
		for len(out) < len(limit) {
			n := min(group, len(limit)-len(out))
			out = fmt.Appendf(out, "%0*d", n, g.upTo(uint64(math.Pow10(n))-1))
		}
		if string(out) <= limit {
			return string(out)
		}
	}
}
