package builtins

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/normalform"
)

// text1 defines a function from text to text.
func text1(name string, f func(string) string) *expr.Function {
	return fn1(name, text, text, func(_ *ctx, a datum) (datum, error) { return str(f(a.Str())), nil })
}

// textMap defines a function that converts each character independently.
func textMap(name string, f func(string) string) *expr.Function {
	return fn1(name, text, text, func(ec *ctx, a datum) (datum, error) { return mapText(ec, a.Str(), f) })
}

// mapText applies f to the text piece by piece, so that it can be interrupted.
func mapText(ec *ctx, s string, f func(string) string) (datum, error) {
	if len(s) <= pieceBytes {
		return str(f(s)), nil
	}
	if err := checkRoom(ec, int64(len(s))); err != nil {
		return null, err
	}
	out := make([]byte, 0, len(s))
	err := eachPiece(ec, s, func(piece string) { out = longbytes.AppendString(out, f(piece)) })
	return types.NewBytes(out), err
}

// charAt returns the byte position of the n-th character, or len(s) if s is shorter.
func charAt(s string, n int) int {
	if n <= 0 {
		return 0
	}
	for i := range s {
		if n == 0 {
			return i
		}
		n--
	}
	return len(s)
}

// charLen returns the number of characters in a text, which is valid UTF-8.
func charLen(s string) int {
	const highBits = 0x8080808080808080
	n := len(s)
	// Subtract the continuation bytes, 10xxxxxx, eight bytes at a time.
	for ; len(s) >= 8; s = s[8:] {
		w := binary.LittleEndian.Uint64([]byte(s[:8]))
		n -= bits.OnesCount64(w &^ (w << 1) & highBits)
	}
	for i := range len(s) {
		if !utf8.RuneStart(s[i]) {
			n--
		}
	}
	return n
}

// substring returns n characters of s, beginning at the 1-based position start. If hasLen is false, it returns the rest of the
// text. Positions before the first character count towards n.
func substring(s string, start int64, n int64, hasLen bool) (string, error) {
	from, to, err := substringBounds(len(s), start, n, hasLen)
	if from >= to {
		return "", err
	}
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			rest := s[charAt(s, from):]
			return rest[:charAt(rest, to-from)], nil
		}
	}
	return s[from:to], nil // all characters are single bytes
}

// substrBytes is like substring for bytea.
func substrBytes(b []byte, start, n int64, hasLen bool) ([]byte, error) {
	from, to, err := substringBounds(len(b), start, n, hasLen)
	return b[from:to], err
}

// substringBounds converts the arguments of substring to positions from 0 to size.
func substringBounds(size int, start, n int64, hasLen bool) (from, to int, err error) {
	position := func(p int64) int { return int(min(max(p-1, 0), int64(size))) }
	switch {
	case !hasLen:
		return position(start), size, nil
	case n < 0:
		return 0, 0, errf(sqlstate.SubstringError, "negative substring length not allowed")
	}
	return position(start), position(start + n), nil
}

func lowerASCII(s string) string { return swapCase(s, 'A', 'Z') }
func upperASCII(s string) string { return swapCase(s, 'a', 'z') }

// swapCase changes the case of the ASCII letters from first to last.
func swapCase(s string, first, last rune) string {
	return strings.Map(func(r rune) rune {
		if r >= first && r <= last {
			return r ^ ('a' - 'A')
		}
		return r
	}, s)
}

func initcapFunction(last rune) *expr.Function {
	return fn1("initcap", text, text, func(ec *ctx, a datum) (datum, error) { return initcap(ec, a, last) })
}

// initcap capitalises each word. Words are sequences of letters and digits up to the character last.
func initcap(ec *ctx, a datum, last rune) (datum, error) {
	word := false
	capital := func(r rune) rune {
		was := word
		word = r <= last && (unicode.IsLetter(r) || unicode.IsDigit(r))
		if !word {
			return r
		}
		if was {
			return unicode.ToLower(r)
		}
		return unicode.ToUpper(r)
	}
	return mapText(ec, a.Str(), func(piece string) string { return strings.Map(capital, piece) })
}

// appendRepeated appends n copies of s.
func appendRepeated(ec *ctx, dst []byte, s string, n int) ([]byte, error) {
	rest := n * len(s)
	if rest == 0 {
		return dst, nil
	}
	piece := strings.Repeat(s, min(n, 1+pieceBytes/len(s)))
	if dst == nil {
		if len(piece) == rest {
			return str(piece).Bytes(), nil
		}
		dst = make([]byte, 0, rest)
	}
	for rest > 0 {
		k := min(rest, len(piece))
		dst = longbytes.AppendString(dst, piece[:k])
		if err := ec.Step(k); err != nil {
			return nil, err
		}
		rest -= k
	}
	return dst, nil
}

// pad implements lpad and rpad. It cuts a text that has more than n characters.
func pad(ec *ctx, s string, n int64, fill string, left bool) (datum, error) {
	if n <= 0 {
		return str(""), nil
	}
	if n > fieldMax/4 {
		return null, errTooLong
	}
	have := int64(charLen(s))
	if have >= n || fill == "" {
		return str(s[:charAt(s, int(min(n, have)))]), nil
	}
	runes := []rune(fill[:charAt(fill, int(n-have))])
	size := int64(len(s)) + (n-have)*int64(utf8.UTFMax)
	if len(runes) == len(fill) {
		size = int64(len(s)) + n - have
	}
	if err := checkRoom(ec, size+4*int64(len(runes))); err != nil {
		return null, err
	}
	b := make([]byte, 0, size)
	if !left {
		b = longbytes.AppendString(b, s)
	}
	for i := range int(n - have) {
		b = utf8.AppendRune(b, runes[i%len(runes)])
		if i%pieceBytes == 0 {
			if err := ec.Step(pieceBytes); err != nil {
				return null, err
			}
		}
	}
	if left {
		b = longbytes.AppendString(b, s)
	}
	return types.NewBytes(b), nil
}

// splitPart returns the n-th field. Negative numbers count from the end.
func splitPart(ec *ctx, s, sep string, n int64) (string, error) {
	if n == 0 {
		return "", errZeroField
	}
	if s == "" {
		return "", nil
	}
	if sep == "" {
		if n == 1 || n == -1 {
			return s, nil
		}
		return "", nil
	}
	for n < -1 {
		i := strings.LastIndex(s, sep)
		if i < 0 {
			return "", nil
		}
		s = s[:i]
		if n++; ec.Step(10) != nil {
			return "", ec.Canceled()
		}
	}
	if n == -1 {
		if i := strings.LastIndex(s, sep); i >= 0 {
			return s[i+len(sep):], nil
		}
		return s, nil
	}
	for {
		part, rest, found := strings.Cut(s, sep)
		switch {
		case n == 1:
			return part, nil
		case !found:
			return "", nil
		}
		s = rest
		if n--; ec.Step(10) != nil {
			return "", ec.Canceled()
		}
	}
}

// translate replaces each character in from by the one at the same position in to. It removes the character if to is shorter.
func translate(ec *ctx, s, from, to string) (datum, error) {
	m := make(map[rune]rune)
	target := []rune(to)
	i := 0
	for _, r := range from {
		if err := ec.Step(10); err != nil {
			return null, err
		}
		if _, ok := m[r]; !ok {
			m[r] = -1
			if i < len(target) {
				m[r] = target[i]
			}
		}
		i++
	}
	replace := func(r rune) rune {
		if t, ok := m[r]; ok {
			return t
		}
		return r
	}
	return mapText(ec, s, func(piece string) string { return strings.Map(replace, piece) })
}

// overlay replaces n characters of s, beginning at the 1-based position from.
func overlay(s, with string, from, n int64) (datum, error) {
	if from <= 0 {
		return null, errf(sqlstate.SubstringError, "negative substring length not allowed")
	}
	head, err := substring(s, 1, from-1, true)
	if err != nil {
		return null, err
	}
	tail, err := substring(s, from+n, 0, false)
	return types.NewBytes(longbytes.Concat(str(head).Bytes(), str(with).Bytes(), str(tail).Bytes())), err
}

// overlayBytes implements overlay for bytea.
func overlayBytes(_ *ctx, a []datum) (datum, error) {
	with, from := a[1].Bytes(), a[2].Int()
	n := int64(len(with))
	if len(a) > 3 {
		n = a[3].Int()
	}
	if from <= 0 {
		return null, errf(sqlstate.SubstringError, "negative substring length not allowed")
	}
	head, err := substrBytes(a[0].Bytes(), 1, from-1, true)
	if err != nil {
		return null, err
	}
	tail, err := substrBytes(a[0].Bytes(), from+n, 0, false)
	return types.NewBytes(longbytes.Concat(head, with, tail)), err
}

// encode implements encode(bytes, format).
func encode(b []byte, format string) ([]byte, error) {
	switch strings.ToLower(format) {
	case "hex":
		out := make([]byte, 2*len(b))
		hex.Encode(out, b)
		return out, nil
	case "base64":
		const line = 57 // the bytes in 76 characters, the maximum length of a line in MIME
		out := make([]byte, 0, base64.StdEncoding.EncodedLen(len(b))+len(b)/line)
		for ; len(b) > line; b = b[line:] {
			out = append(base64.StdEncoding.AppendEncode(out, b[:line]), '\n')
		}
		return base64.StdEncoding.AppendEncode(out, b), nil
	case "escape":
		var out []byte
		for piece := range slices.Chunk(b, pieceBytes) {
			out = longbytes.Grow(out, 4*len(piece))
			for _, c := range piece {
				switch {
				case c == 0 || c >= 0x80:
					out = append(out, '\\', '0'+c>>6, '0'+c>>3&7, '0'+c&7)
				case c == '\\':
					out = append(out, '\\', '\\')
				default:
					out = append(out, c)
				}
			}
		}
		return out, nil
	}
	return nil, errArgument("unrecognized encoding: \"%s\"", format)
}

func dropSpace(r rune) rune {
	if r == ' ' || r == '\n' || r == '\t' || r == '\r' {
		return -1
	}
	return r
}

// decode implements decode(text, format).
func decode(s, format string) ([]byte, error) {
	switch strings.ToLower(format) {
	case "hex":
		clean := strings.Map(dropSpace, s)
		for _, r := range clean {
			if !strings.ContainsRune("0123456789abcdefABCDEF", r) {
				return nil, errArgument("invalid hexadecimal digit: \"%c\"", r)
			}
		}
		b := make([]byte, len(clean)/2)
		if _, err := hex.Decode(b, str(clean).Bytes()); err != nil {
			return nil, errArgument("invalid hexadecimal data: odd number of digits")
		}
		return b, nil
	case "base64":
		clean := strings.Map(dropSpace, s)
		b := make([]byte, base64.StdEncoding.DecodedLen(len(clean)))
		n, err := base64.StdEncoding.Decode(b, str(clean).Bytes())
		if err != nil {
			if i, ok := err.(base64.CorruptInputError); ok && int(i) < len(clean) && !strings.ContainsRune("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=", rune(clean[i])) {
				return nil, errArgument("invalid symbol \"%c\" found while decoding base64 sequence", clean[i])
			}
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid base64 end sequence").
				WithHint("Input data is missing padding, is truncated, or is otherwise corrupted.")
		}
		return b[:n], nil
	case "escape":
		d, err := types.ParseText(bytea, strings.ReplaceAll(s, `\x`, `\\x`), types.DefaultSettings())
		if err != nil {
			return nil, err
		}
		return d.Bytes(), nil
	}
	return nil, errArgument("unrecognized encoding: \"%s\"", format)
}

func digest(name string, f func() hash.Hash) *expr.Function {
	return fn1(name, bytea, bytea, func(ec *ctx, a datum) (datum, error) {
		b, err := sum(ec, f(), a.Bytes())
		return types.NewBytes(b), err
	})
}

// sum returns the hash of b. It works in pieces, so that it can be interrupted.
func sum(ec *ctx, h hash.Hash, b []byte) ([]byte, error) {
	for piece := range slices.Chunk(b, pieceBytes) {
		h.Write(piece)
		if err := ec.Step(len(piece)); err != nil {
			return nil, err
		}
	}
	return h.Sum(nil), nil
}

var errFormatArgument = errArgument("format specifies argument 0, but arguments are numbered from 1")

// unistr decodes the escapes \XXXX, \+XXXXXX, \uXXXX and \UXXXXXXXX. Two escapes can form a surrogate pair of UTF-16.
func unistr(s string) (string, error) {
	var out []byte
	first := rune(0) // the first half of a surrogate pair
	errPair := errf(sqlstate.SyntaxError, "invalid Unicode surrogate pair")
	for i := 0; i < len(s); {
		if s[i] != '\\' || i+1 < len(s) && s[i+1] == '\\' {
			if first != 0 {
				return "", errPair
			}
			out = longbytes.AppendByte(out, s[i])
			if s[i] == '\\' {
				i++
			}
			i++
			continue
		}
		n, skip := 4, 1
		if i+1 < len(s) {
			switch s[i+1] {
			case '+':
				n, skip = 6, 2
			case 'u':
				skip = 2
			case 'U':
				n, skip = 8, 2
			}
		}
		if i+skip+n > len(s) {
			return "", errUnicodeEscape
		}
		v, err := strconv.ParseUint(s[i+skip:i+skip+n], 16, 32)
		if err != nil {
			return "", errUnicodeEscape
		}
		if v == 0 || v > unicode.MaxRune {
			return "", errArgument("invalid Unicode code point: %04X", v)
		}
		r := rune(v)
		second := r >= 0xdc00 && r <= 0xdfff
		switch {
		case second != (first != 0):
			return "", errPair
		case second:
			out, first = utf8.AppendRune(out, utf16.DecodeRune(first, r)), 0
		case utf16.IsSurrogate(r):
			first = r
		default:
			out = utf8.AppendRune(out, r)
		}
		i += skip + n
	}
	if first != 0 {
		return "", errPair
	}
	return types.NewBytes(out).Str(), nil
}

func normalForm(form string) (norm.Form, error) {
	switch strings.ToUpper(form) {
	case "NFC":
		return norm.NFC, nil
	case "NFD":
		return norm.NFD, nil
	case "NFKC":
		return norm.NFKC, nil
	case "NFKD":
		return norm.NFKD, nil
	}
	return 0, errArgument("invalid normalization form: %s", form)
}

// normalize converts a text to a normal form of Unicode.
func normalize(ec *ctx, form norm.Form, s string) (string, error) {
	return normalform.String(form, s, func(n int64) error { return cmp.Or(ec.Canceled(), checkSize(ec, n)) })
}

// textForm returns the text of a value for concat and format.
func textForm(ec *ctx, t *types.T, d datum) (string, error) {
	if t.OID == types.OIDBpchar {
		return d.Str(), nil
	}
	return types.LongTextOf(t, d, ec.Settings)
}

// castText returns the result of a cast to text. For booleans and char(n), it differs from the output text.
func castText(ec *ctx, t *types.T, d datum) (string, error) {
	if types.HasCast(t.Basic().OID, types.OIDText) {
		if cast, _, _ := types.FindCast(t, text); cast != nil {
			s, err := cast(ec.Settings, d, t, text, true)
			return s.Str(), err
		}
	}
	return types.LongTextOf(t, d, ec.Settings)
}

func errUnterminatedFormat() error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "unterminated format() type specifier").WithHint("For a single \"%%\" use \"%%%%\".")
}

// formatString implements format(). It supports %s, %I and %L with positions, widths and the flag -.
func formatString(ec *ctx, c *expr.Call, a []datum) (datum, error) {
	if a[0].IsNull() {
		return null, nil
	}
	argT := make([]*types.T, len(a)-1)
	vals := a[1:]
	for i := range argT {
		argT[i] = c.Args[i+1].Type()
	}
	if c.Variadic && len(vals) > 0 {
		last := vals[len(vals)-1]
		elem := argT[len(argT)-1].Elem
		vals, argT = append([]datum(nil), vals[:len(vals)-1]...), argT[:len(argT)-1]
		if !last.IsNull() {
			for _, e := range last.Array().Elems {
				vals = append(vals, e)
				argT = append(argT, elem)
			}
		}
	}
	var out []byte
	s := a[0].Str()
	next := 0
	number := func(i int) (n, at int) {
		for i < len(s) && s[i] >= '0' && s[i] <= '9' && n < 1<<30 {
			n = n*10 + int(s[i]-'0')
			i++
		}
		return n, i
	}
	for i := 0; i < len(s); {
		plain, _, found := strings.Cut(s[i:], "%")
		if out, i = longbytes.AppendString(out, plain), i+len(plain)+1; !found {
			break
		}
		if i >= len(s) {
			return null, errUnterminatedFormat()
		}
		if s[i] == '%' {
			out = longbytes.AppendByte(out, '%')
			i++
			continue
		}
		position := 0
		if n, at := number(i); at > i && at < len(s) && s[at] == '$' {
			if n == 0 {
				return null, errFormatArgument
			}
			position, i = n, at+1
		}
		leftAlign, width := false, 0
		for i < len(s) && s[i] == '-' {
			leftAlign = true
			i++
		}
		take := func(pos int) (datum, *types.T, error) {
			if pos > 0 {
				next = pos - 1
			}
			if next >= len(vals) {
				return null, nil, errArgument("too few arguments for format()")
			}
			next++
			return vals[next-1], argT[next-1], nil
		}
		if i < len(s) && s[i] == '*' {
			pos := 0
			i++
			if n, at := number(i); at > i && at < len(s) && s[at] == '$' {
				if n == 0 {
					return null, errFormatArgument
				}
				pos, i = n, at+1
			}
			d, t, err := take(pos)
			if err != nil {
				return null, err
			}
			if t.Family != types.FamInt && !d.IsNull() {
				s, err := textForm(ec, t, d)
				if err != nil {
					return null, err
				}
				if d, err = types.ParseText(types.Int4, s, ec.Settings); err != nil {
					return null, err
				}
			}
			width = int(d.Int())
			if width < 0 {
				leftAlign, width = true, -width
			}
		} else {
			width, i = number(i)
		}
		if i >= len(s) {
			return null, errUnterminatedFormat()
		}
		verb := s[i]
		i++
		if verb != 's' && verb != 'I' && verb != 'L' {
			r, _ := utf8.DecodeRuneInString(s[i-1:])
			return null, errArgument("unrecognized format() type specifier \"%c\"", r).
				WithHint("For a single \"%%\" use \"%%%%\".")
		}
		d, t, err := take(position)
		if err != nil {
			return null, err
		}
		field := ""
		if !d.IsNull() {
			if field, err = textForm(ec, t, d); err != nil {
				return null, err
			}
		}
		switch {
		case d.IsNull() && verb == 'I':
			return null, errf(sqlstate.NullValueNotAllowed, "null values cannot be formatted as an SQL identifier")
		case d.IsNull() && verb == 'L':
			field = "NULL"
		case verb == 'I':
			field = quote.Ident(field)
		case verb == 'L':
			var err error
			if field, err = quoteLiteral(ec, field); err != nil {
				return null, err
			}
		}
		if width > fieldMax/4 {
			return null, errTooLong
		}
		fill := max(width-charLen(field), 0)
		if err := checkSize(ec, int64(len(out)+len(field)+fill)); err != nil {
			return null, err
		}
		if leftAlign {
			out = longbytes.AppendString(out, field)
		}
		if out, err = appendRepeated(ec, out, " ", fill); err != nil {
			return null, err
		}
		if !leftAlign {
			out = longbytes.AppendString(out, field)
		}
	}
	return types.NewBytes(out), nil
}

// concatAll implements concat.
func concatAll(ec *ctx, c *expr.Call, a []datum) (datum, error) { return joinArgs(ec, c, a, 0, nil) }

// concatWS implements concat_ws, whose first argument is the separator.
func concatWS(ec *ctx, c *expr.Call, a []datum) (datum, error) {
	if a[0].IsNull() {
		return null, nil
	}
	return joinArgs(ec, c, a, 1, a[0].Bytes())
}

// joinArgs joins the texts of the arguments that begin with a[from]. It skips NULLs.
func joinArgs(ec *ctx, c *expr.Call, a []datum, from int, separator []byte) (datum, error) {
	if c.Variadic && a[len(a)-1].IsNull() {
		return null, nil
	}
	var out []byte
	first := true
	err := c.EachArg(a, from, func(t *types.T, d datum) error {
		if d.IsNull() {
			return nil
		}
		if !first {
			out = longbytes.Append(out, separator)
		}
		first = false
		s, err := textForm(ec, t, d)
		if err == nil {
			err = checkSize(ec, int64(len(out)+len(s)))
		}
		if err == nil {
			out = longbytes.AppendString(out, s)
		}
		return err
	})
	return types.NewBytes(out), err
}

func countNulls(wantNull bool) func(*ctx, *expr.Call, []datum) (datum, error) {
	return func(_ *ctx, c *expr.Call, a []datum) (datum, error) {
		if c.Variadic && a[len(a)-1].IsNull() {
			return null, nil
		}
		n := int64(0)
		err := c.EachArg(a, 0, func(_ *types.T, d datum) error {
			if d.IsNull() == wantNull {
				n++
			}
			return nil
		})
		return types.NewInt(n), err
	}
}

// trimFns returns ltrim, rtrim and btrim.
func trimFns() []*expr.Function {
	var f []*expr.Function
	trim := map[string]func(s, cut string) string{
		"ltrim": strings.TrimLeft, "rtrim": strings.TrimRight, "btrim": strings.Trim,
	}
	for name, do := range trim {
		left, right := name != "rtrim", name != "ltrim"
		f = append(f, text1(name, func(s string) string { return do(s, " ") }),
			fn2(name, text, text, text, func(ec *ctx, a, b datum) (datum, error) {
				return trimSet(ec, a.Bytes(), b.Bytes(), left, right, true)
			}),
			fn2(name, bytea, bytea, bytea, func(ec *ctx, a, b datum) (datum, error) {
				return trimSet(ec, a.Bytes(), b.Bytes(), left, right, false)
			}))
	}
	return f
}

// trimSet removes the members of set from the left and right end of s. The members are characters if isText is set, and otherwise
// bytes.
func trimSet(ec *ctx, s, set []byte, left, right, isText bool) (datum, error) {
	for len(s) > 0 && (left || right) {
		n := 1
		if isText && left {
			_, n = utf8.DecodeRune(s)
		} else if isText {
			_, n = utf8.DecodeLastRune(s)
		}
		member, rest := s[:n], s[n:]
		if !left {
			member, rest = s[len(s)-n:], s[:len(s)-n]
		}
		at := bytes.Index(set, member)
		switch {
		case at >= 0:
			s = rest
		case left:
			left = false
		default:
			right = false
		}
		// The search has read set up to the member. It fails at most twice, so a failure (-1) counts as one step.
		if err := ec.Step(at + 2); err != nil {
			return null, err
		}
	}
	return types.NewBytes(s), nil
}

func reverse(ec *ctx, a datum) (datum, error) {
	s := a.Str()
	if err := checkRoom(ec, int64(len(s))); err != nil {
		return null, err
	}
	out := make([]byte, len(s))
	for i := 0; i < len(s); {
		_, n := utf8.DecodeRuneInString(s[i:])
		copy(out[len(s)-i-n:], s[i:i+n])
		i += n
		if err := ec.Step(n); err != nil {
			return null, err
		}
	}
	return types.NewBytes(out), nil
}

var errUnicodeEscape = sqlstate.New(sqlstate.SyntaxError, "invalid Unicode escape").
	WithHint("Unicode escapes must be \\XXXX, \\+XXXXXX, \\uXXXX, or \\UXXXXXXXX.")

// parseIdent splits a qualified name into its parts.
func parseIdent(s string, strict bool) (datum, error) {
	bad := func() *sqlstate.Error { return errArgument("string is not a valid identifier: \"%s\"", s) }
	var parts []datum
	rest := strings.TrimLeft(s, " \t\n")
	for {
		switch {
		case strings.HasPrefix(rest, `"`):
			i := 1
			var b []byte
			for {
				if i >= len(rest) {
					return null, bad().WithDetail("String has unclosed double quotes.")
				}
				if rest[i] == '"' {
					if i+1 < len(rest) && rest[i+1] == '"' {
						i++
					} else {
						break
					}
				}
				b = append(b, rest[i])
				i++
			}
			if len(b) == 0 {
				return null, bad()
			}
			parts = append(parts, types.NewBytes(b))
			rest = rest[i+1:]
		default:
			i := 0
			for i < len(rest) && (rest[i] == '_' || rest[i] >= 0x80 || rest[i]|0x20 >= 'a' && rest[i]|0x20 <= 'z' || i > 0 && (rest[i] >= '0' && rest[i] <= '9' || rest[i] == '$')) {
				i++
			}
			if i == 0 {
				switch {
				case len(parts) > 0 && rest == "":
					return null, bad().WithDetail("No valid identifier after \".\".")
				case strings.HasPrefix(rest, "."):
					return null, bad().WithDetail("No valid identifier before \".\".")
				}
				return null, bad()
			}
			parts = append(parts, str(strings.ToLower(rest[:i])))
			rest = rest[i:]
		}
		rest = strings.TrimLeft(rest, " \t\n")
		if !strings.HasPrefix(rest, ".") {
			break
		}
		rest = strings.TrimLeft(rest[1:], " \t\n")
	}
	if rest != "" && strict {
		return null, bad()
	}
	return types.NewArrayDatum(types.NewArray(text, parts)), nil
}

func concatBytes(ec *ctx, a, b datum) (datum, error) {
	x, y := a.Bytes(), b.Bytes()
	if err := checkRoom(ec, int64(len(x)+len(y))); err != nil {
		return null, err
	}
	return types.NewBytes(longbytes.Concat(x, y)), nil
}

func stringOperators() []*expr.Operator {
	return []*expr.Operator{
		op2("||", text, text, text, concatBytes),
		op2("||", bytea, bytea, bytea, concatBytes),
		op2C("||", text, types.AnyNonArray, text, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			s, err := castText(ec, c.Args[1].Type(), a[1])
			if err != nil {
				return null, err
			}
			return concatBytes(ec, a[0], str(s))
		}),
		op2C("||", types.AnyNonArray, text, text, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			s, err := castText(ec, c.Args[0].Type(), a[0])
			if err != nil {
				return null, err
			}
			return concatBytes(ec, str(s), a[1])
		}),
		opWith(testsPrefix, op2("^@", text, text, boolean, func(_ *ctx, a, b datum) (datum, error) {
			return types.NewBool(strings.HasPrefix(a.Str(), b.Str())), nil
		})),
	}
}
