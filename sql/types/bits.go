package types

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Datum holds a bit string (bit, bit varying) as its digits, one byte each. Comparing them as text gives PostgreSQL's order, so
// indexes, hashes and operators need no code of their own. The price is eight times the memory.

// parseBits reads the content of B'101', or hexadecimal digits after an x.
func parseBits(text string) (Datum, error) {
	digits, hex := text, false
	if text != "" {
		switch text[0] {
		case 'b', 'B':
			digits = text[1:]
		case 'x', 'X':
			digits, hex = text[1:], true
		}
	}
	return BitsOfDigits(digits, hex)
}

// BitsOfDigits returns the bit string of binary or hexadecimal digits.
func BitsOfDigits(digits string, hex bool) (Datum, error) {
	out := make([]byte, 0, len(digits))
	for i, r := range digits {
		switch {
		case hex && r < 0x80 && quote.HexDigit(digits[i]) >= 0:
			n := quote.HexDigit(digits[i])
			out = append(out, '0'+byte(n>>3&1), '0'+byte(n>>2&1), '0'+byte(n>>1&1), '0'+byte(n&1))
		case hex:
			return Null, sqlstate.New(sqlstate.InvalidTextRepresentation, "\"%c\" is not a valid hexadecimal digit", r)
		case r == '0' || r == '1':
			out = append(out, byte(r))
		default:
			return Null, sqlstate.New(sqlstate.InvalidTextRepresentation, "\"%c\" is not a valid binary digit", r)
		}
	}
	return NewBytes(out), nil
}

// appendBitsBinary appends the number of bits (u32) and then the bits, eight to a byte, most significant bit first.
func appendBitsBinary(dst, digits []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(digits)))
	for ; len(digits) > 0; digits = digits[min(8, len(digits)):] {
		var b byte
		for i, d := range digits[:min(8, len(digits))] {
			b |= (d - '0') << (7 - i)
		}
		dst = append(dst, b)
	}
	return dst
}

func parseBitsBinary(buf []byte) (Datum, error) {
	if len(buf) < 4 {
		return Null, ErrShort
	}
	n, data := int(binary.BigEndian.Uint32(buf)), buf[4:]
	if n > math.MaxInt32 {
		return Null, errBinary("invalid length in external bit string")
	}
	if err := CheckSize(data, (n+7)/8); err != nil {
		return Null, err
	}
	out := make([]byte, n)
	for i := range out {
		out[i] = '0' + data[i/8]>>(7-i%8)&1
	}
	return NewBytes(out), nil
}

// coerceBits gives a bit string the length of its type. Only explicit casts truncate or pad.
func coerceBits(d Datum, t *T, explicit bool) (Datum, error) {
	n, bits := int(t.Typmod), d.Str()
	switch {
	case len(bits) == n || t.OID == OIDVarbit && len(bits) < n:
		return d, nil
	case !explicit && t.OID == OIDVarbit:
		return Null, sqlstate.New(sqlstate.StringRightTruncation, "bit string too long for type bit varying(%d)", n)
	case !explicit:
		return Null, sqlstate.New(sqlstate.StringDataLengthMismatch, "bit string length %d does not match type bit(%d)", len(bits), n)
	case len(bits) > n:
		return NewString(bits[:n]), nil
	}
	return NewString(bits + strings.Repeat("0", n-len(bits))), nil
}

// castIntToBits returns the lowest bits of an integer, as many as the type has.
func castIntToBits(_ *Settings, d Datum, _, to *T, _ bool) (Datum, error) {
	out := make([]byte, max(int(to.Typmod), 1))
	v := d.Int()
	for i := len(out) - 1; i >= 0; i-- {
		out[i] = '0' + byte(v&1)
		v >>= 1
	}
	return NewBytes(out), nil
}

func castBitsToInt(_ *Settings, d Datum, _, to *T, _ bool) (Datum, error) {
	size, name := 32, "integer"
	if to.OID == OIDInt8 {
		size, name = 64, "bigint"
	}
	if len(d.Bytes()) > size {
		return Null, errOutOfRange(name)
	}
	var v uint64
	for _, c := range d.Bytes() {
		v = v<<1 | uint64(c-'0')
	}
	if size == 32 {
		return NewInt(int64(int32(uint32(v)))), nil
	}
	return NewInt(int64(v)), nil
}
