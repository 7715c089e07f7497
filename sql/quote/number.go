package quote

import (
	"math/big"
	"math/bits"
	"strings"
)

// This file has the notation of integers that literals and the input of types share.

// CutBase removes the prefix 0x, 0o or 0b from the text of an integer. The base is 10 if there is no prefix.
func CutBase(s string) (base int, rest string) {
	if len(s) >= 2 && s[0] == '0' {
		switch s[1] {
		case 'x', 'X':
			return 16, s[2:]
		case 'o', 'O':
			return 8, s[2:]
		case 'b', 'B':
			return 2, s[2:]
		}
	}
	return 10, s
}

// DigitsLen returns the length of the digits at the start of s. An underscore may precede each digit, except the first decimal one.
func DigitsLen(s string, base int) int {
	for n := 0; ; n++ {
		end := n
		if n < len(s) && s[n] == '_' && (n > 0 || base != 10) {
			n++
		}
		if n == len(s) || HexDigit(s[n]) < 0 || HexDigit(s[n]) >= base {
			return end
		}
	}
}

// integerBitsMax is slightly more than the bits of the largest numeric. It bounds the time of a conversion.
const integerBitsMax = 436_000

// Integer returns the value of digits in the base 2, 8 or 16, which DigitsLen has accepted. ok is false if no type can hold it.
func Integer(digits string, base int) (n *big.Int, ok bool) {
	digits = strings.TrimLeft(digits, "0_")
	if (len(digits)-strings.Count(digits, "_"))*bits.TrailingZeros(uint(base)) > integerBitsMax {
		return nil, false
	}
	return new(big.Int).SetString("0"+strings.ReplaceAll(digits, "_", ""), base)
}
