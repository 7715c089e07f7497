package types

import (
	"encoding/hex"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Datum holds a macaddr as its six bytes and a macaddr8 as its eight bytes.

func appendMacaddr(dst, addr []byte) []byte {
	const digits = "0123456789abcdef"
	for i, b := range addr {
		if i > 0 {
			dst = append(dst, ':')
		}
		dst = append(dst, digits[b>>4], digits[b&15])
	}
	return dst
}

// parseMacaddr reads six bytes in any of PostgreSQL's formats: 08:00:2b:01:02:03, 08002b:010203, 0800.2b01.0203 or 08002b010203.
// A hyphen can replace each separator.
func parseMacaddr(text string) (Datum, error) {
	s := strings.TrimSpace(text)
	for _, g := range []struct {
		sep  string
		size int
	}{{":", 2}, {"-", 2}, {":", 6}, {"-", 6}, {".", 4}, {"-", 4}, {"", 12}} {
		if b, ok := macBytes(s, g.sep, g.size); ok {
			return NewBytes(b), nil
		}
	}
	return Null, errInvalidInput("macaddr", text)
}

// macBytes reads a macaddr whose groups have n hexadecimal digits each. If n is 2, a group may also have one digit.
func macBytes(s, sep string, n int) ([]byte, bool) {
	groups := []string{s}
	if sep != "" {
		groups = strings.Split(s, sep)
	}
	if len(groups) != 12/n {
		return nil, false
	}
	digits := ""
	for _, g := range groups {
		if n == 2 && len(g) == 1 {
			g = "0" + g
		}
		if len(g) != n {
			return nil, false
		}
		digits += g
	}
	out, err := hex.DecodeString(digits)
	return out, err == nil
}

// parseMacaddr8 reads eight bytes, or six bytes and inserts ff:fe in the middle. All separators must be the same.
func parseMacaddr8(text string) (Datum, error) {
	s := strings.TrimSpace(text)
	var out []byte
	var sep byte
	for i := 0; i < len(s); {
		if i > 0 && (s[i] == ':' || s[i] == '-' || s[i] == '.') {
			if sep != 0 && sep != s[i] {
				return Null, errInvalidInput("macaddr8", text)
			}
			sep = s[i]
			i++
		}
		if i+1 >= len(s) || quote.HexDigit(s[i]) < 0 || quote.HexDigit(s[i+1]) < 0 || len(out) == 8 {
			return Null, errInvalidInput("macaddr8", text)
		}
		out = append(out, byte(quote.HexDigit(s[i])<<4|quote.HexDigit(s[i+1])))
		i += 2
	}
	switch len(out) {
	case 8:
		return NewBytes(out), nil
	case 6:
		return NewBytes(append(out[:3:3], append([]byte{0xff, 0xfe}, out[3:]...)...)), nil
	}
	return Null, errInvalidInput("macaddr8", text)
}

func castMacaddrTo8(_ *Settings, d Datum, _, _ *T, _ bool) (Datum, error) {
	b := d.Bytes()
	return NewBytes([]byte{b[0], b[1], b[2], 0xff, 0xfe, b[3], b[4], b[5]}), nil
}

func castMacaddr8To6(_ *Settings, d Datum, _, _ *T, _ bool) (Datum, error) {
	b := d.Bytes()
	if b[3] != 0xff || b[4] != 0xfe {
		return Null, sqlstate.New(sqlstate.NumericOutOfRange, "macaddr8 data out of range to convert to macaddr").
			WithHint("Only addresses that have FF and FE as values in the 4th and 5th bytes from the left, for example xx:xx:xx:ff:fe:xx:xx:xx, are eligible to be converted from macaddr8 to macaddr.")
	}
	return NewBytes([]byte{b[0], b[1], b[2], b[5], b[6], b[7]}), nil
}
