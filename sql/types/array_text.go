package types

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

func appendArrayText(dst []byte, t *T, a *Array, s *Settings) []byte {
	elem := a.Elem
	if t.Elem != nil && (elem == nil || t.Elem.OID != elem.OID || elem.IsEnum()) && t.Family == FamArray && t.Elem.Family == elem.Family {
		elem = t.Elem
	}
	if t.OID == OIDInt2Vector || t.OID == OIDOidVector {
		for i, e := range a.Elems {
			if i > 0 {
				dst = append(dst, ' ')
			}
			dst = strconv.AppendInt(dst, e.Int(), 10)
		}
		return dst
	}
	if len(a.Elems) == 0 {
		return append(dst, '{', '}')
	}
	if slices.ContainsFunc(a.Dims, func(d ArrayDim) bool { return d.Lower != 1 }) {
		for _, d := range a.Dims {
			dst = strconv.AppendInt(append(dst, '['), int64(d.Lower), 10)
			dst = strconv.AppendInt(append(dst, ':'), int64(d.Lower+d.Len-1), 10)
			dst = append(dst, ']')
		}
		dst = append(dst, '=')
	}
	at, m, delimiter := 0, s.MeterOrNil(), elem.delimiter()
	var level func(dim int)
	level = func(dim int) {
		dst = append(dst, '{')
		for i := range int(a.Dims[dim].Len) {
			if i > 0 {
				dst = append(dst, delimiter)
			}
			if dim+1 < len(a.Dims) {
				if level(dim + 1); m != nil && m.failed != nil {
					return
				}
				continue
			}
			e := a.Elems[at]
			at++
			if e.IsNull() {
				dst = append(dst, "NULL"...)
				continue
			}
			start := len(dst)
			dst = appendText(dst, elem, e, s)
			if !m.extend(dst, len(dst)-start) {
				return
			}
			if arrayNeedsQuotes(dst[start:], delimiter) {
				dst = quoteInPlace(dst, start, '\\', m)
			}
		}
		dst = append(dst, '}')
	}
	level(0)
	return dst
}

func arrayNeedsQuotes(b []byte, delimiter byte) bool {
	if len(b) == 0 || len(b) == 4 && strings.EqualFold(stringOf(b), "null") {
		return true
	}
	for _, c := range b {
		if c == '"' || c == '\\' || c == '{' || c == '}' || c == delimiter || isSpace(c) {
			return true
		}
	}
	return false
}

// quoteInPlace puts dst[start:] in double quotes. It writes the escape character before each quote and backslash. If escape is 0,
// it doubles each quote and backslash instead.
func quoteInPlace(dst []byte, start int, escape byte, m *Meter) []byte {
	size := len(dst)
	more := 2
	for _, c := range dst[start:] {
		if c == '"' || c == '\\' {
			more++
		}
	}
	if !m.extend(dst, more) {
		return dst
	}
	dst = longbytes.Grow(dst, more)[:size+more]
	to := len(dst) - 1
	dst[to] = '"'
	for from := size - 1; from >= start; from-- { // backwards, because the text moves to the right
		c := dst[from]
		to--
		dst[to] = c
		if c == '"' || c == '\\' {
			to--
			dst[to] = escape
			if escape == 0 {
				dst[to] = c
			}
		}
	}
	dst[start] = '"'
	return dst
}

func appendRecordText(dst []byte, t *T, r *Record, s *Settings) []byte {
	m := s.MeterOrNil()
	dst = append(dst, '(')
	for i, f := range r.Fields {
		if i > 0 {
			dst = append(dst, ',')
		}
		if f.IsNull() {
			continue
		}
		ft := r.FieldType(t, i)
		start := len(dst)
		dst = appendText(dst, ft, f, s)
		if !m.extend(dst, len(dst)-start) {
			return dst
		}
		quote := len(dst) == start
		for _, c := range dst[start:] {
			if c == '"' || c == '\\' || c == '(' || c == ')' || c == ',' || isSpace(c) {
				quote = true
				break
			}
		}
		if quote {
			dst = quoteInPlace(dst, start, 0, m)
		}
	}
	return append(dst, ')')
}

func errArrayLiteral(text, detail string) error { return malformed("array", text, detail) }

func parseArrayText(t *T, text string, s *Settings) (Datum, error) {
	if t.OID == OIDInt2Vector || t.OID == OIDOidVector {
		var elems []Datum
		for f := range strings.FieldsSeq(text) {
			d, err := ParseText(t.Elem, f, s)
			if err == nil {
				elems, err = appendMetered(s.MeterOrNil(), elems, d)
			}
			if err != nil {
				return Null, err
			}
		}
		return NewArrayDatum(NewVector(t.Elem, elems)), nil
	}
	p := arrayParser{text: text, s: text, elem: t.Elem, delimiter: t.Elem.delimiter(), settings: s}
	a, err := p.parse()
	if err != nil {
		return Null, err
	}
	return NewArrayDatum(a), nil
}

type arrayParser struct {
	text      string
	s         string
	elem      *T
	delimiter byte
	settings  *Settings
	out       *Array
	depth     int // number of dimensions, known after the first innermost brace
}

func (p *arrayParser) skip() { p.s = trimLeftSpace(p.s) }

func (p *arrayParser) parse() (*Array, error) {
	p.out = &Array{Elem: p.elem}
	p.skip()
	var explicit []ArrayDim
	for p.s != "" && p.s[0] == '[' {
		end := strings.IndexByte(p.s, ']')
		if end < 0 {
			return nil, errArrayLiteral(p.text, `Missing "]" after array dimensions.`)
		}
		lo, hi, both := strings.Cut(p.s[1:end], ":")
		if !both {
			lo, hi = "1", lo
		}
		l, err1 := strconv.ParseInt(lo, 10, 32)
		h, err2 := strconv.ParseInt(hi, 10, 32)
		if errors.Is(err1, strconv.ErrRange) || errors.Is(err2, strconv.ErrRange) {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "array bound is out of integer range")
		}
		if err1 != nil || err2 != nil {
			return nil, errArrayLiteral(p.text, `"[" must introduce explicitly-specified array dimensions.`)
		}
		if h == math.MaxInt32 {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "array upper bound is too large: %d", h)
		}
		if h < l {
			return nil, sqlstate.New(sqlstate.ArraySubscriptError, "upper bound cannot be less than lower bound")
		}
		if len(explicit) == arrayMaxDims {
			return nil, errTextDimensions()
		}
		if h-l+1 > arrayMaxElems {
			return nil, errArraySize()
		}
		explicit = append(explicit, ArrayDim{Len: int32(h - l + 1), Lower: int32(l)})
		p.s = p.s[end+1:]
		p.skip()
	}
	if explicit != nil {
		if _, err := CheckDims(explicit); err != nil {
			return nil, err
		}
		if p.s == "" || p.s[0] != '=' {
			return nil, errArrayLiteral(p.text, `Missing "=" after array dimensions.`)
		}
		p.s = p.s[1:]
		p.skip()
	}
	if p.s == "" || p.s[0] != '{' {
		if explicit != nil {
			return nil, errArrayLiteral(p.text, "Array contents must start with \"{\".")
		}
		return nil, errArrayLiteral(p.text, `Array value must start with "{" or dimension information.`)
	}
	dims := make([]int32, 0, 1)
	if err := p.level(0, &dims); err != nil {
		return nil, err
	}
	p.skip()
	if p.s != "" {
		return nil, errArrayLiteral(p.text, "Junk after closing right brace.")
	}
	if len(p.out.Elems) > 0 {
		for _, n := range dims {
			p.out.Dims = append(p.out.Dims, ArrayDim{Len: n, Lower: 1})
		}
	}
	if explicit != nil {
		if len(explicit) != len(p.out.Dims) {
			return nil, errArrayLiteral(p.text, "Specified array dimensions do not match array contents.")
		}
		for i, d := range explicit {
			if d.Len != p.out.Dims[i].Len {
				return nil, errArrayLiteral(p.text, "Specified array dimensions do not match array contents.")
			}
			p.out.Dims[i].Lower = d.Lower
		}
	}
	return p.out, nil
}

const (
	errArrayShape  = "Multidimensional arrays must have sub-arrays with matching dimensions."
	errArrayQuotes = "Incorrectly quoted array element."
)

func errTextDimensions() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "number of array dimensions exceeds the maximum allowed (%d)", arrayMaxDims)
}

// level reads {...} at the given depth. It adds the lengths of the dimensions to dims.
func (p *arrayParser) level(depth int, dims *[]int32) error {
	if depth >= arrayMaxDims {
		return errTextDimensions()
	}
	if p.depth > 0 && depth >= p.depth {
		return errArrayLiteral(p.text, errArrayShape)
	}
	p.s = p.s[1:]
	first := len(*dims) == depth
	if first {
		*dims = append(*dims, 0)
	}
	n := int32(0)
	p.skip()
	if p.s != "" && p.s[0] == '}' {
		p.s = p.s[1:]
		p.depth = cmp.Or(p.depth, depth+1) // elements must be at the depth of an empty array
		if p.depth != depth+1 || !first && (*dims)[depth] != 0 {
			return errArrayLiteral(p.text, errArrayShape)
		}
		return p.settings.MeterOrNil().Step(10)
	}
	for {
		p.skip()
		if p.s == "" {
			return errArrayLiteral(p.text, "Unexpected end of input.")
		}
		if p.s[0] == '{' {
			if err := p.level(depth+1, dims); err != nil {
				return err
			}
		} else {
			if p.depth == 0 {
				p.depth = depth + 1
			}
			if p.depth != depth+1 {
				return errArrayLiteral(p.text, errArrayShape)
			}
			if err := p.element(); err != nil {
				return err
			}
		}
		n++
		p.skip()
		if p.s == "" {
			return errArrayLiteral(p.text, "Unexpected end of input.")
		}
		c := p.s[0]
		p.s = p.s[1:]
		if c == '}' {
			break
		}
		if c != p.delimiter {
			return errArrayLiteral(p.text, "Unexpected array element.")
		}
	}
	if !first && (*dims)[depth] != n {
		return errArrayLiteral(p.text, errArrayShape)
	}
	(*dims)[depth] = n
	return nil
}

func (p *arrayParser) element() error {
	m := p.settings.MeterOrNil()
	if err := m.Step(50); err != nil {
		return err
	}
	if n := len(p.out.Elems); n%256 == 255 {
		if err := m.Room(2 * int64(n) * datumSize); err != nil {
			return err
		}
	}
	var buf []byte
	quoted := false
	if p.s[0] == '"' {
		quoted = true
		i := 1
		for {
			if i >= len(p.s) {
				return errArrayLiteral(p.text, "Unexpected end of input.")
			}
			if p.s[i] == '"' {
				break
			}
			if p.s[i] == '\\' && i+1 < len(p.s) {
				i++
			}
			buf = longbytes.AppendByte(buf, p.s[i])
			i++
		}
		p.s = p.s[i+1:]
		if p.skip(); p.s != "" && p.s[0] != p.delimiter && p.s[0] != '}' {
			return errArrayLiteral(p.text, errArrayQuotes)
		}
	} else {
		i, last := 0, 0
		for i < len(p.s) && p.s[i] != p.delimiter && p.s[i] != '}' {
			c := p.s[i]
			if c == '{' {
				return errArrayLiteral(p.text, `Unexpected "{" character.`)
			}
			if c == '"' {
				return errArrayLiteral(p.text, errArrayQuotes)
			}
			if c == '\\' && i+1 < len(p.s) {
				i++
				quoted = true
				buf = longbytes.AppendByte(buf, p.s[i])
				last = len(buf)
				i++
				continue
			}
			buf = longbytes.AppendByte(buf, c)
			if !isSpace(c) {
				last = len(buf)
			}
			i++
		}
		buf = buf[:last]
		p.s = p.s[i:]
		if len(buf) == 0 && !quoted {
			if p.s == "" {
				return errArrayLiteral(p.text, "Unexpected end of input.")
			}
			return errArrayLiteral(p.text, "Unexpected \""+p.s[:1]+"\" character.")
		}
		if !quoted && strings.EqualFold(stringOf(buf), "null") {
			p.out.Elems = append(p.out.Elems, Null)
			return checkNull(p.elem, p.settings)
		}
	}
	d, err := ParseText(p.elem, stringOf(buf), p.settings)
	if err != nil {
		return err
	}
	p.out.Elems = append(p.out.Elems, d)
	return nil
}

func parseRecordText(t *T, text string, s *Settings) (Datum, error) {
	bad := func(detail string) (Datum, error) {
		return Null, malformed("record", text, detail)
	}
	rest := strings.TrimLeft(text, " \t\n\r\v\f")
	if !strings.HasPrefix(rest, "(") {
		return bad("Missing left parenthesis.")
	}
	rest = rest[1:]
	r := &Record{}
	for i, f := range t.Fields {
		if i > 0 {
			if !strings.HasPrefix(rest, ",") {
				return bad("Too few columns.")
			}
			rest = rest[1:]
		}
		d := Null
		if rest != "" && rest[0] != ',' && rest[0] != ')' {
			var buf []byte
			inQuote := false
			k := 0
			for ; k < len(rest) && (inQuote || rest[k] != ',' && rest[k] != ')'); k++ {
				switch c := rest[k]; {
				case c == '\\' && k+1 < len(rest):
					k++
					buf = longbytes.AppendByte(buf, rest[k])
				case c == '"' && inQuote && k+1 < len(rest) && rest[k+1] == '"':
					k++
					buf = longbytes.AppendByte(buf, '"')
				case c == '"':
					inQuote = !inQuote
				default:
					buf = longbytes.AppendByte(buf, c)
				}
			}
			if k >= len(rest) {
				return bad("Unexpected end of input.")
			}
			rest = rest[k:]
			var err error
			if d, err = ParseText(f.Type, stringOf(buf), s); err != nil {
				return Null, err
			}
		} else if err := checkNull(f.Type, s); err != nil {
			return Null, err
		}
		r.Append(f.Name, f.Type, d)
	}
	if rest == "" || rest[0] != ')' {
		return bad("Too many columns.")
	}
	if trimSpace(rest[1:]) != "" {
		return bad("Junk after right parenthesis.")
	}
	return NewRecordDatum(r), nil
}
