package types

import (
	"math"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Datum holds money as a number of cents. The text has the form of the "C" locale: $1,234.56 or -$1,234.56.

const blanks = " \t\n\v\f\r"

func appendMoney(dst []byte, cents int64) []byte {
	amount := uint64(cents)
	if cents < 0 {
		dst = append(dst, '-')
		amount = -amount
	}
	digits := strconv.FormatUint(amount/100, 10)
	dst = append(dst, '$')
	for i, c := range []byte(digits) {
		if i > 0 && (len(digits)-i)%3 == 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, c)
	}
	return append2(append(dst, '.'), int(amount%100))
}

// parseMoney reads an amount such as 1234.5, -$1,234.50, ($1,234.50) or 1,234.50-. It ignores commas and rounds to cents.
func parseMoney(text string) (Datum, error) {
	s := strings.TrimLeft(text, blanks)
	negative := false
	skipSymbol := func() { s = strings.TrimLeft(strings.TrimPrefix(s, "$"), blanks) }
	skipSymbol()
	if s != "" && strings.Contains("-(+", s[:1]) {
		negative = s[0] != '+'
		s = s[1:]
	}
	skipSymbol()
	// cents is the negative amount, because the smallest int64 has no positive counterpart.
	cents, decimals := int64(0), -1 // decimals is -1 before the decimal point
	outOfRange := func() error {
		return sqlstate.New(sqlstate.NumericOutOfRange, "value \"%s\" is out of range for type money", text)
	}
	shift := func(digit int64) bool {
		if cents < (math.MinInt64+digit)/10 {
			return false
		}
		cents = cents*10 - digit
		return true
	}
	for ; s != ""; s = s[1:] {
		switch c := s[0]; {
		case isDigit(c) && decimals < 2:
			if !shift(int64(c - '0')) {
				return Null, outOfRange()
			}
			if decimals >= 0 {
				decimals++
			}
			continue
		case c == '.' && decimals < 0:
			decimals = 0
			continue
		case c == ',':
			continue
		}
		break
	}
	if s != "" && s[0] >= '5' && isDigit(s[0]) {
		if cents == math.MinInt64 {
			return Null, outOfRange()
		}
		cents--
	}
	for range 2 - max(decimals, 0) {
		if !shift(0) {
			return Null, outOfRange()
		}
	}
	for _, c := range []byte(strings.TrimLeft(s, "0123456789")) {
		switch {
		case c == '-':
			negative = true
		case c != ')' && c != '+' && c != '$' && !isSpace(c):
			return Null, errInvalidInput("money", text)
		}
	}
	if !negative {
		if cents == math.MinInt64 {
			return Null, outOfRange()
		}
		cents = -cents
	}
	return NewInt(cents), nil
}

func castIntToMoney(_ *Settings, d Datum, _, _ *T, _ bool) (Datum, error) {
	if d.Int() > math.MaxInt64/100 || d.Int() < math.MinInt64/100 {
		return Null, errOutOfRange("bigint")
	}
	return NewInt(d.Int() * 100), nil
}

func castNumericToMoney(s *Settings, d Datum, _, _ *T, explicit bool) (Datum, error) {
	cents, err := d.Numeric().Mul(NumericFromInt(100))
	if err != nil {
		return Null, err
	}
	return castNumericToInt(s, NewNumeric(cents), NumericT, Int8, explicit)
}

func castMoneyToNumeric(_ *Settings, d Datum, _, _ *T, _ bool) (Datum, error) {
	return NewNumeric(NumericFromParts(d.Int(), 2)), nil
}
