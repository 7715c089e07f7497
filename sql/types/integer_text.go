package types

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/cockroachdb/apd/v3"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file reads integers, which may have a base prefix (0x1F, 0o17, 0b101). Single underscores may separate digits (1_000).

func parseInt(text, typeName string, lo, hi int64) (Datum, error) {
	s, neg := cutSign(trimSpace(text))
	base, s := quote.CutBase(s)
	if s == "" {
		return Null, errInvalidInput(typeName, text)
	}
	limit := uint64(hi)
	if neg {
		limit = -uint64(lo)
	}
	n, shiftMax := uint64(0), -uint64(lo)/uint64(base)
	for i := range len(s) {
		digit := int(s[i] - '0')
		if digit > 9 || base != 10 {
			if digit = quote.HexDigit(s[i]); digit < 0 || digit >= base {
				if s[i] == '_' && (i > 0 || base != 10) && i+1 < len(s) && s[i+1] != '_' {
					continue
				}
				return Null, errInvalidInput(typeName, text)
			}
		}
		if n > shiftMax {
			n = math.MaxUint64
			break
		}
		n = n*uint64(base) + uint64(digit)
	}
	switch {
	case n > limit:
		return Null, sqlstate.New(sqlstate.NumericOutOfRange, "value \"%s\" is out of range for type %s", text, typeName)
	case neg:
		return NewInt(-int64(n)), nil
	}
	return NewInt(int64(n)), nil
}

// parseUnsigned reads an OID or the number of a transaction as C's function strtoul does: in octal after 0, and in hexadecimal after
// 0x. A negative number stands for the unsigned one with the same bits.
func parseUnsigned(t *T, text string) (Datum, error) {
	digits, negative := cutSign(trimSpace(text))
	base := 10
	if b, rest := quote.CutBase(digits); b == 16 {
		base, digits = b, rest
	} else if strings.HasPrefix(digits, "0") {
		base = 8
	}
	n, err := strconv.ParseUint(digits, base, 64)
	if negative {
		n = -n
	}
	switch {
	case errors.Is(err, strconv.ErrSyntax):
		return Null, errInvalidInput(t.Name, text)
	case err != nil, t.Len == 4 && n != uint64(uint32(n)) && n != uint64(int32(n)):
		return Null, sqlstate.New(sqlstate.NumericOutOfRange, "value \"%s\" is out of range for type %s", text, t.Name)
	case t.Len == 4:
		return NewInt(int64(uint32(n))), nil
	}
	return NewUint64(n), nil
}

func cutSign(s string) (rest string, negative bool) {
	if s != "" && (s[0] == '-' || s[0] == '+') {
		return s[1:], s[0] == '-'
	}
	return s, false
}

// parseSpelledNumeric reads a number that has a base prefix or underscores. Any other text is invalid.
func parseSpelledNumeric(text string) (Numeric, error) {
	s := trimSpace(text)
	unsigned, negative := cutSign(s)
	if base, digits := quote.CutBase(unsigned); base != 10 {
		if digits == "" || quote.DigitsLen(digits, base) != len(digits) {
			return Numeric{}, errInvalidInput("numeric", text)
		}
		c, ok := quote.Integer(digits, base)
		if !ok {
			return Numeric{}, errNumericOverflow
		}
		if negative {
			c.Neg(c)
		}
		return numericFromBig(new(apd.BigInt).SetMathBigInt(c), 0).CheckRange()
	}
	separated := false
	for i := range len(s) {
		if s[i] == '_' {
			if separated = i > 0 && i+1 < len(s) && isDigit(s[i-1]) && isDigit(s[i+1]); !separated {
				break
			}
		}
	}
	if separated {
		if v, err := ParseNumeric(strings.ReplaceAll(s, "_", "")); err == nil || err == errNumericOverflow {
			return v, err
		}
	}
	return Numeric{}, errInvalidInput("numeric", text)
}
