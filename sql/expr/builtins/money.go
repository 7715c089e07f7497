package builtins

import (
	"math"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// A value of type money is a number of cents (see sql/types/money.go).

var errMoneyRange = sqlstate.New(sqlstate.NumericOutOfRange, "money out of range")

// wholeCents rounds the result of an operator to cents.
func wholeCents(f float64) (datum, error) {
	f = math.RoundToEven(f)
	if !(f >= math.MinInt64 && f < -math.MinInt64) {
		return null, errMoneyRange
	}
	return types.NewInt(int64(f)), nil
}

func checkedCents(f func(a, b int64) (int64, bool)) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		c, ok := f(a.Int(), b.Int())
		if !ok {
			return null, errMoneyRange
		}
		return types.NewInt(c), nil
	}
}

func moneyOperators() []*expr.Operator {
	money := types.Money
	ops := []*expr.Operator{
		op2("+", money, money, money, checkedCents(addInt)),
		op2("-", money, money, money, checkedCents(subInt)),
		op2("/", money, money, float8, func(_ *ctx, a, b datum) (datum, error) {
			if b.Int() == 0 {
				return null, expr.ErrDivisionByZero
			}
			return types.NewFloat(float64(a.Int()) / float64(b.Int())), nil
		}),
	}
	for _, t := range args(int2, int4, int8) {
		ops = append(ops, op2("*", money, t, money, checkedCents(mulInt)), op2("*", t, money, money, checkedCents(mulInt)),
			op2("/", money, t, money, func(_ *ctx, a, b datum) (datum, error) {
				if b.Int() == 0 {
					return null, expr.ErrDivisionByZero
				}
				if b.Int() == -1 && a.Int() == math.MinInt64 {
					return null, errMoneyRange // PostgreSQL 15 has no check, and reports the processor's exception as 22P01
				}
				return types.NewInt(a.Int() / b.Int()), nil
			}))
	}
	for _, t := range args(float4, float8) {
		ops = append(ops,
			op2("*", money, t, money, func(_ *ctx, a, b datum) (datum, error) { return wholeCents(float64(a.Int()) * b.Float()) }),
			op2("*", t, money, money, func(_ *ctx, a, b datum) (datum, error) { return wholeCents(a.Float() * float64(b.Int())) }),
			op2("/", money, t, money, func(_ *ctx, a, b datum) (datum, error) {
				if b.Float() == 0 {
					return null, expr.ErrDivisionByZero
				}
				return wholeCents(float64(a.Int()) / b.Float())
			}))
	}
	return ops
}

func moneyFunctions() []*expr.Function {
	return []*expr.Function{
		fn1("cash_words", text, types.Money, func(_ *ctx, a datum) (datum, error) { return str(moneyInWords(a.Int())), nil }),
	}
}

// moneyInWords returns an amount such as "One hundred twenty three dollars and forty five cents".
func moneyInWords(cents int64) string {
	var b strings.Builder
	amount := uint64(cents)
	if cents < 0 {
		b.WriteString("minus ")
		amount = -amount
	}
	dollars := amount / 100
	unit := uint64(1e15)
	for _, name := range []string{" quadrillion ", " trillion ", " billion ", " million ", " thousand ", ""} {
		if n := dollars / unit % 1000; n > 0 {
			b.WriteString(numberInWords(n) + name)
		}
		unit /= 1000
	}
	if dollars == 0 {
		b.WriteString("zero")
	}
	count := func(n uint64, unit string) string {
		if n == 1 {
			return " " + unit
		}
		return " " + unit + "s"
	}
	b.WriteString(count(dollars, "dollar") + " and " + numberInWords(amount%100) + count(amount%100, "cent"))
	s := b.String()
	return strings.ToUpper(s[:1]) + s[1:]
}

var smallNumbers = strings.Fields("zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen " +
	"seventeen eighteen nineteen twenty thirty forty fifty sixty seventy eighty ninety")

// numberInWords returns the English words for a number below 1000. PostgreSQL puts "and" only before numbers below 20.
func numberInWords(n uint64) string {
	tens := func(n uint64) string {
		switch {
		case n <= 20:
			return smallNumbers[n]
		case n%10 == 0:
			return smallNumbers[18+n/10]
		}
		return smallNumbers[18+n/10] + " " + smallNumbers[n%10]
	}
	hundreds, rest := n/100, n%100
	switch {
	case hundreds == 0:
		return tens(rest)
	case rest == 0:
		return smallNumbers[hundreds] + " hundred"
	case rest < 20:
		return smallNumbers[hundreds] + " hundred and " + tens(rest)
	}
	return smallNumbers[hundreds] + " hundred " + tens(rest)
}

// moneySum implements sum(money).
type moneySum struct{ cents, n int64 }

func (s *moneySum) add(_ *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	return s.plus(a[0].Int(), 1)
}

func (s *moneySum) plus(cents, n int64) error {
	sum, ok := addInt(s.cents, cents)
	if !ok {
		return errMoneyRange
	}
	s.cents, s.n = sum, s.n+n
	return nil
}

func (s *moneySum) result(*ctx) (datum, error) {
	if s.n == 0 {
		return null, nil
	}
	return types.NewInt(s.cents), nil
}

func (s *moneySum) partial(dst []byte) ([]byte, bool) {
	return appendI64(appendI64(dst, s.cents), s.n), true
}

func (s *moneySum) merge(_ *ctx, src []byte) ([]byte, error) {
	in := readPartial(src)
	if cents, n := in.integer(), in.integer(); in.Err() == nil {
		in.Fail(s.plus(cents, n))
	}
	return in.end()
}

func (s *moneySum) size() int64 { return 16 }
