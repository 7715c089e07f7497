package builtins

import (
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// A bit string is a text of zeros and ones (see sql/types/bits.go), so text functions implement most of its functions.

// combineBits applies f to the corresponding bits of two strings, which must have the same length.
func combineBits(verb string, f func(a, b byte) byte) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		x, y := a.Bytes(), b.Bytes()
		if len(x) != len(y) {
			return null, errf(sqlstate.StringDataLengthMismatch, "cannot %s bit strings of different sizes", verb)
		}
		out := make([]byte, len(x))
		for i := range x {
			out[i] = '0' + f(x[i]-'0', y[i]-'0')
		}
		return types.NewBytes(out), nil
	}
}

var (
	andBits = combineBits("AND", func(a, b byte) byte { return a & b })
	orBits  = combineBits("OR", func(a, b byte) byte { return a | b })
	xorBits = combineBits("XOR", func(a, b byte) byte { return a ^ b })
)

func notBits(_ *ctx, a datum) (datum, error) {
	return str(strings.Map(func(r rune) rune { return '0' + '1' - r }, a.Str())), nil
}

// shiftBits shifts s to the left by n bits, or to the right if n is negative. The length does not change.
func shiftBits(s string, n int64) string {
	size := int64(len(s))
	switch {
	case n >= size || n <= -size:
		return strings.Repeat("0", len(s))
	case n >= 0:
		return s[n:] + strings.Repeat("0", int(n))
	}
	return strings.Repeat("0", int(-n)) + s[:size+n]
}

func shiftLeftBits(_ *ctx, a, b datum) (datum, error)  { return str(shiftBits(a.Str(), b.Int())), nil }
func shiftRightBits(_ *ctx, a, b datum) (datum, error) { return str(shiftBits(a.Str(), -b.Int())), nil }
func concatBits(_ *ctx, a, b datum) (datum, error)     { return str(a.Str() + b.Str()), nil }

func bitFunctions() []*expr.Function {
	bit := types.Bit
	bitIndex := func(s string, n int64) error {
		if n < 0 || n >= int64(len(s)) {
			return errf(sqlstate.ArraySubscriptError, "bit index %d out of valid range (0..%d)", n, len(s)-1)
		}
		return nil
	}
	size := func(scale int) func(*ctx, datum) (datum, error) {
		return func(_ *ctx, a datum) (datum, error) {
			return types.NewInt(int64((len(a.Bytes()) + scale - 1) / scale)), nil
		}
	}
	overlayBits := func(_ *ctx, a []datum) (datum, error) {
		n := len(a[1].Str())
		if len(a) > 3 {
			n = int(a[3].Int())
		}
		return overlay(a[0].Str(), a[1].Str(), a[2].Int(), int64(n))
	}
	return []*expr.Function{
		fn1("length", int4, bit, size(1)), fn1("bit_length", int4, bit, size(1)), fn1("octet_length", int4, bit, size(8)),
		fn1("bit_count", int8, bit, func(_ *ctx, a datum) (datum, error) { return types.NewInt(int64(strings.Count(a.Str(), "1"))), nil }),
		fn2("position", int4, bit, bit, func(_ *ctx, a, b datum) (datum, error) {
			// Unlike for text, an empty string does not contain an empty string.
			if a.Str() == "" {
				return types.NewInt(0), nil
			}
			return types.NewInt(int64(strings.Index(a.Str(), b.Str())) + 1), nil
		}),
		fn2("substring", bit, bit, int4, func(_ *ctx, a, b datum) (datum, error) {
			s, err := substring(a.Str(), b.Int(), -1, false)
			return str(s), err
		}),
		fnN("substring", bit, args(bit, int4, int4), func(_ *ctx, a []datum) (datum, error) {
			s, err := substring(a[0].Str(), a[1].Int(), a[2].Int(), true)
			return str(s), err
		}),
		fnN("overlay", bit, args(bit, bit, int4, int4), overlayBits), fnN("overlay", bit, args(bit, bit, int4), overlayBits),
		fn2("get_bit", int4, bit, int4, func(_ *ctx, a, b datum) (datum, error) {
			if err := bitIndex(a.Str(), b.Int()); err != nil {
				return null, err
			}
			return types.NewInt(int64(a.Str()[b.Int()] - '0')), nil
		}),
		fnN("set_bit", bit, args(bit, int4, int4), func(_ *ctx, a []datum) (datum, error) {
			if err := bitIndex(a[0].Str(), a[1].Int()); err != nil {
				return null, err
			}
			if a[2].Int() != 0 && a[2].Int() != 1 {
				return null, errArgument("new bit must be 0 or 1")
			}
			out := []byte(a[0].Str())
			out[a[1].Int()] = '0' + byte(a[2].Int())
			return types.NewBytes(out), nil
		}),
	}
}

func bitOperators() []*expr.Operator {
	bit := types.Bit
	return []*expr.Operator{
		op2("&", bit, bit, bit, andBits), op2("|", bit, bit, bit, orBits), op2("#", bit, bit, bit, xorBits), op1("~", bit, bit, notBits),
		op2("<<", bit, int4, bit, shiftLeftBits), op2(">>", bit, int4, bit, shiftRightBits),
		op2("||", types.Varbit, types.Varbit, types.Varbit, concatBits),
	}
}

// combineMacs applies f to the corresponding bytes of two addresses.
func combineMacs(f func(a, b byte) byte) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		out := make([]byte, len(a.Bytes()))
		for i := range out {
			out[i] = f(a.Bytes()[i], b.Bytes()[i])
		}
		return types.NewBytes(out), nil
	}
}

func notMac(ec *ctx, a datum) (datum, error) {
	return combineMacs(func(a, _ byte) byte { return ^a })(ec, a, a)
}

func macaddrFunctions() []*expr.Function {
	var out []*expr.Function
	for _, t := range args(types.Macaddr, types.Macaddr8) {
		out = append(out, fn1("trunc", t, t, func(_ *ctx, a datum) (datum, error) {
			b := make([]byte, len(a.Bytes()))
			copy(b, a.Bytes()[:3])
			return types.NewBytes(b), nil
		}))
	}
	return append(out, fn1("macaddr8_set7bit", types.Macaddr8, types.Macaddr8, func(_ *ctx, a datum) (datum, error) {
		b := []byte(a.Str())
		b[0] |= 2
		return types.NewBytes(b), nil
	}))
}

func macaddrOperators() []*expr.Operator {
	var out []*expr.Operator
	for _, t := range args(types.Macaddr, types.Macaddr8) {
		out = append(out, op1("~", t, t, notMac), op2("&", t, t, t, combineMacs(func(a, b byte) byte { return a & b })),
			op2("|", t, t, t, combineMacs(func(a, b byte) byte { return a | b })))
	}
	return out
}
