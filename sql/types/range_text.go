package types

import (
	"strings"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The text form of a range is "[lower,upper)" or "empty". Bounds are quoted if necessary. The binary forms are:
//
//	range       flags (1 byte), then each finite bound after its length (i32)
//	multirange  number of ranges (i32), then each range after its length (i32)

// The flags of a range's binary form.
const (
	rangeEmpty    = 0x01
	rangeLowerInc = 0x02
	rangeUpperInc = 0x04
	rangeLowerInf = 0x08
	rangeUpperInf = 0x10
)

func appendRangeText(dst []byte, of *RangeOf, r *Range, s *Settings) []byte {
	if r.Empty {
		return append(dst, "empty"...)
	}
	bound := func(d Datum) {
		if d.IsNull() {
			return
		}
		start := len(dst)
		dst = appendText(dst, of.Subtype, d, s)
		quote := len(dst) == start
		for _, c := range dst[start:] {
			quote = quote || strings.IndexByte(`"\()[],`, c) >= 0 || isSpace(c)
		}
		if quote {
			dst = quoteInPlace(dst, start, 0, s.MeterOrNil())
		}
	}
	if r.LowerInc {
		dst = append(dst, '[')
	} else {
		dst = append(dst, '(')
	}
	bound(r.Lower)
	dst = append(dst, ',')
	bound(r.Upper)
	if r.UpperInc {
		return append(dst, ']')
	}
	return append(dst, ')')
}

func appendMultirangeText(dst []byte, of *RangeOf, m *Multirange, s *Settings) []byte {
	dst = append(dst, '{')
	for i := range m.Ranges {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendRangeText(dst, of, &m.Ranges[i], s)
	}
	return append(dst, '}')
}

func malformed(what, text, detail string) error {
	return sqlstate.New(sqlstate.InvalidTextRepresentation, "malformed %s literal: \"%s\"", what, text).WithDetail("%s", detail)
}

func parseRange(t *T, text string, s *Settings) (Datum, error) {
	refuse := func(detail string) (Datum, error) { return Null, malformed("range", text, detail) }
	in := trimLeftSpace(text)
	if len(in) >= 5 && strings.EqualFold(in[:5], "empty") {
		if trimLeftSpace(in[5:]) != "" {
			return refuse("Junk after \"empty\" key word.")
		}
		return NewRangeDatum(&Range{Empty: true}), nil
	}
	var r Range
	if in == "" || in[0] != '[' && in[0] != '(' {
		return refuse("Missing left parenthesis or bracket.")
	}
	r.LowerInc = in[0] == '['
	in = in[1:]
	var bounds [2]string
	var infinite [2]bool
	for i := range bounds {
		n := 0
		bounds[i], infinite[i], n = boundText(in)
		if n < 0 {
			return refuse("Unexpected end of input.")
		}
		in = in[n:]
		if i == 0 {
			if in[0] != ',' {
				return refuse("Missing comma after lower bound.")
			}
			in = in[1:]
		}
	}
	switch in[0] {
	case ']':
		r.UpperInc = true
	case ')':
	default:
		return refuse("Too many commas.")
	}
	if trimLeftSpace(in[1:]) != "" {
		return refuse("Junk after right parenthesis or bracket.")
	}
	for i, to := range []*Datum{&r.Lower, &r.Upper} {
		if infinite[i] {
			continue
		}
		var err error
		if *to, err = ParseText(t.Ranges.Subtype, bounds[i], s); err != nil {
			return Null, err
		}
	}
	r, err := t.Ranges.MakeRange(r)
	return NewRangeDatum(&r), err
}

func trimLeftSpace(s string) string {
	for s != "" && isSpace(s[0]) {
		s = s[1:]
	}
	return s
}

// boundText reads a bound up to the comma or bracket after it. n is the length of the bound, or -1 if there is no comma or
// bracket.
func boundText(in string) (text string, infinite bool, n int) {
	if in != "" && strings.IndexByte(",)]", in[0]) >= 0 {
		return "", true, 0
	}
	var out []byte
	quoted := false
	for i := 0; i < len(in); i++ {
		c := in[i]
		switch {
		case !quoted && (c == ',' || c == ')' || c == ']'):
			return stringOf(out), false, i
		case c == '\\':
			if i++; i == len(in) {
				return "", false, -1
			}
			out = longbytes.AppendByte(out, in[i])
		case c == '"' && !quoted:
			quoted = true
		case c == '"' && i+1 < len(in) && in[i+1] == '"':
			out = longbytes.AppendByte(out, c)
			i++
		case c == '"':
			quoted = false
		default:
			out = longbytes.AppendByte(out, c)
		}
	}
	return "", false, -1
}

func parseMultirange(t *T, text string, s *Settings) (Datum, error) {
	refuse := func(detail string) (Datum, error) { return Null, malformed("multirange", text, detail) }
	in := trimLeftSpace(text)
	if in == "" || in[0] != '{' {
		return refuse("Missing left brace.")
	}
	in = trimLeftSpace(in[1:])
	var rs []Range
	for first := true; ; first = false {
		switch {
		case in == "":
			return refuse("Unexpected end of input.")
		case in[0] == '}' && (first || len(rs) > 0):
			if trimLeftSpace(in[1:]) != "" {
				return refuse("Junk after closing right brace.")
			}
			return NewMultirangeOf(rs), nil
		case first:
		case in[0] == ',':
			in = trimLeftSpace(in[1:])
		default:
			return refuse("Expected comma or end of multirange.")
		}
		n := rangeLength(in)
		switch {
		case in == "" || n < 0:
			return refuse("Unexpected end of input.")
		case n == 0:
			return refuse("Expected range start.")
		}
		d, err := parseRange(t.Ranges.Range, in[:n], s)
		if err == nil {
			rs, err = appendMetered(s.MeterOrNil(), rs, *d.Range())
		}
		if err != nil {
			return Null, err
		}
		in = trimLeftSpace(in[n:])
	}
}

// rangeLength returns the length of the range at the start of the text. It returns 0 if there is no range, and -1 if the range
// has no end.
func rangeLength(in string) int {
	if len(in) >= 5 && strings.EqualFold(in[:5], "empty") {
		return 5
	}
	if in == "" || in[0] != '[' && in[0] != '(' {
		return 0
	}
	quoted := false
	for i := 1; i < len(in); i++ {
		switch c := in[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ']' || c == ')'):
			return i + 1
		}
	}
	return -1
}

func appendRangeBinary(dst []byte, of *RangeOf, r *Range, e *textEncoder) []byte {
	if r.Empty {
		return append(dst, rangeEmpty)
	}
	flags := byte(0)
	for _, f := range []struct {
		set  bool
		flag byte
	}{{r.LowerInc, rangeLowerInc}, {r.UpperInc, rangeUpperInc}, {r.Lower.IsNull(), rangeLowerInf}, {r.Upper.IsNull(), rangeUpperInf}} {
		if f.set {
			flags |= f.flag
		}
	}
	dst = append(dst, flags)
	for _, d := range []Datum{r.Lower, r.Upper} {
		if !d.IsNull() {
			dst = appendSized(dst, of.Subtype, d, e)
		}
	}
	return dst
}

func appendMultirangeBinary(dst []byte, of *RangeOf, m *Multirange, e *textEncoder) []byte {
	dst = be.AppendUint32(dst, uint32(len(m.Ranges)))
	for i := range m.Ranges {
		at := len(dst)
		dst = appendRangeBinary(append(dst, 0, 0, 0, 0), of, &m.Ranges[i], e)
		be.PutUint32(dst[at:], uint32(len(dst)-at-4))
	}
	return dst
}

func parseRangeBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	if len(buf) == 0 {
		return Null, errNoByte()
	}
	flags, in := buf[0], unpack.NewReader(buf[1:], ErrShort)
	r := Range{Empty: flags&rangeEmpty != 0, LowerInc: flags&rangeLowerInc != 0, UpperInc: flags&rangeUpperInc != 0}
	for i, to := range []*Datum{&r.Lower, &r.Upper} {
		if r.Empty || flags&(rangeLowerInf<<i) != 0 {
			continue
		}
		value, err := in.Take(in.Int32()), in.Err()
		if err != nil {
			return Null, err
		}
		if *to, err = ParseBinary(t.Ranges.Subtype, value, s); err != nil {
			return Null, err
		}
	}
	if in.Len() > 0 {
		return Null, ErrTrailing
	}
	r, err := t.Ranges.MakeRange(r)
	return NewRangeDatum(&r), err
}

func parseMultirangeBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	if len(buf) < 4 {
		return Null, ErrShort
	}
	var rs []Range
	in := unpack.NewReader(buf, ErrShort)
	for range in.Uint(4) {
		value, err := in.Take(in.Int32()), in.Err()
		if err != nil {
			return Null, err
		}
		d, err := parseRangeBinary(t.Ranges.Range, value, s)
		if err == nil {
			rs, err = appendMetered(s.MeterOrNil(), rs, *d.Range())
		}
		if err != nil {
			return Null, err
		}
	}
	if in.Len() > 0 {
		return Null, ErrTrailing
	}
	return NewMultirangeOf(rs), nil
}
