package parser

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// tokenKind is the kind of a token. The kind of a punctuation character is the character itself.
type tokenKind uint8

const (
	tEOF      tokenKind = iota
	tError              // a lexical error; the scanner stops there
	tIdent              // a word: keyword (token.kw) or unquoted name
	tQuoted             // a "quoted" name
	tString             // '...', E'...', U&'...', $$...$$
	tNational           // N'...'
	tBits               // B'...'
	tHex                // X'...'
	tInteger            // 42, 0x2A, 4_200
	tFloat              // 4.2, 1e9
	tParam              // $1
	tOp                 // an operator other than those below
	tCast               // ::
	tAssign             // :=
	tArrow              // =>
	tDots               // ..
)

// token is a lexical token. text is the name, the decoded string, the number or the operator.
type token struct {
	kind tokenKind
	kw   keyword
	// match is the index of the matching bracket, CASE or END (see matchBrackets). It is 0 for all other tokens.
	match    int32
	pos, end int32
	text     string
}

// nameLenMax is the maximum length of a name in bytes (NAMEDATALEN - 1). Longer names are truncated.
const nameLenMax = 63

// scanner splits text into tokens by PostgreSQL's lexical rules. The model is src/backend/parser/scan.l.
type scanner struct {
	src string
	pos int
	err *sqlstate.Error
	cut []string // truncated names, in full
	// backslashes means that standard_conforming_strings is off. Only Conform sets it.
	backslashes bool
}

func isIdentStart(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c >= 0x80
}

func isIdentPart(c byte) bool {
	return isIdentStart(c) || c >= '0' && c <= '9' || c == '$'
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isSpace(c byte) bool {
	return c == ' ' || c >= '\t' && c <= '\r' && c != '\v'
}

func isOpChar(c byte) bool {
	switch c {
	case '~', '!', '@', '#', '^', '&', '|', '`', '?', '+', '-', '*', '/', '%', '<', '>', '=':
		return true
	}
	return false
}

func (s *scanner) peekAt(i int) byte {
	if i < len(s.src) {
		return s.src[i]
	}
	return 0
}

// fail records a lexical error and returns the token that represents it.
func (s *scanner) fail(pos int, format string, args ...any) token {
	return s.failWith(pos, sqlstate.New(sqlstate.SyntaxError, format, args...).At(pos))
}

// failWith is like fail for an error that is already made. pos is the start of the token.
func (s *scanner) failWith(pos int, err *sqlstate.Error) token {
	s.err = err
	s.pos = len(s.src)
	return token{kind: tError, pos: int32(pos), end: int32(len(s.src))}
}

// skipSpace skips white space and comments. It returns false for an unterminated comment.
func (s *scanner) skipSpace() bool {
	for s.pos < len(s.src) {
		c := s.src[s.pos]
		switch {
		case isSpace(c):
			s.pos++
		case c == '-' && s.peekAt(s.pos+1) == '-':
			s.pos += 2
			for s.pos < len(s.src) && s.src[s.pos] != '\n' && s.src[s.pos] != '\r' {
				s.pos++
			}
		case c == '/' && s.peekAt(s.pos+1) == '*':
			start := s.pos
			depth := 1
			s.pos += 2
			for depth > 0 {
				if s.pos+1 >= len(s.src) {
					s.pos = start
					return false
				}
				switch {
				case s.src[s.pos] == '/' && s.src[s.pos+1] == '*':
					depth++
					s.pos += 2
				case s.src[s.pos] == '*' && s.src[s.pos+1] == '/':
					depth--
					s.pos += 2
				default:
					s.pos++
				}
			}
		default:
			return true
		}
	}
	return true
}

// next returns the next token. At the end of the text it returns tEOF.
func (s *scanner) next() token {
	if !s.skipSpace() {
		return s.fail(s.pos, "unterminated /* comment at or near \"%s\"", s.src[s.pos:])
	}
	if s.pos >= len(s.src) {
		return token{kind: tEOF, pos: int32(len(s.src)), end: int32(len(s.src))}
	}
	start := s.pos
	c := s.src[start]
	switch {
	case isIdentStart(c):
		if s.peekAt(start+1) == '\'' {
			switch c {
			case 'e', 'E':
				s.pos = start + 1
				return s.str(start, tString, true)
			case 'b', 'B':
				s.pos = start + 1
				return s.bits(start, tBits)
			case 'x', 'X':
				s.pos = start + 1
				return s.bits(start, tHex)
			case 'n', 'N':
				s.pos = start + 1
				return s.str(start, tNational, s.backslashes)
			}
		}
		if (c == 'u' || c == 'U') && s.peekAt(start+1) == '&' {
			switch s.peekAt(start + 2) {
			case '\'':
				if s.backslashes {
					return s.failWith(start, errUnsafeUnicode().At(start))
				}
				s.pos = start + 2
				return s.unicode(start, s.str(start, tString, false))
			case '"':
				s.pos = start + 2
				return s.unicode(start, s.quoted(start))
			}
		}
		return s.word(start)
	case isDigit(c), c == '.' && isDigit(s.peekAt(start+1)):
		return s.number(start)
	case c == '\'':
		return s.str(start, tString, s.backslashes)
	case c == '"':
		return s.quoted(start)
	case c == '$':
		return s.dollar(start)
	case c == '(', c == ')', c == '[', c == ']', c == ',', c == ';':
		s.pos++
		return s.make(tokenKind(c), start, "")
	case c == '.':
		if s.peekAt(start+1) == '.' {
			s.pos += 2
			return s.make(tDots, start, "")
		}
		s.pos++
		return s.make('.', start, "")
	case c == ':':
		switch s.peekAt(start + 1) {
		case ':':
			s.pos += 2
			return s.make(tCast, start, "")
		case '=':
			s.pos += 2
			return s.make(tAssign, start, "")
		}
		s.pos++
		return s.make(':', start, "")
	case isOpChar(c):
		return s.operator(start)
	}
	_, n := utf8.DecodeRuneInString(s.src[start:])
	s.pos += n
	return s.make(tokenKind('?'), start, "")
}

func (s *scanner) make(kind tokenKind, start int, text string) token {
	return token{kind: kind, pos: int32(start), end: int32(s.pos), text: text}
}

// word scans an unquoted name or keyword and converts ASCII letters to lower case, as PostgreSQL does for UTF-8.
func (s *scanner) word(start int) token {
	i := start
	upper := false
	for i < len(s.src) && isIdentPart(s.src[i]) {
		if s.src[i]-'A' < 26 {
			upper = true
		}
		i++
	}
	s.pos = i
	text := s.src[start:i]
	t := s.make(tIdent, start, text)
	if upper {
		// Avoid an allocation for keywords, which are often in upper case.
		var buf [keywordLenMax]byte
		if len(text) <= len(buf) {
			t.kw = lookupKeyword(string(appendFolded(buf[:0], text)))
		}
		if t.kw == noKeyword {
			t.text = s.cutName(foldASCII(text))
			return t
		}
	} else {
		t.kw = lookupKeyword(text)
	}
	if t.kw == noKeyword {
		t.text = s.cutName(text)
	} else {
		t.text = keywords[t.kw].word
	}
	return t
}

func appendFolded(b []byte, s string) []byte {
	for i := range len(s) {
		c := s[i]
		if c-'A' < 26 {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}

func foldASCII(s string) string {
	return string(appendFolded(make([]byte, 0, len(s)), s))
}

// cutName truncates a name to nameLenMax bytes at the end of a character, and records the original name.
func (s *scanner) cutName(name string) string {
	if len(name) <= nameLenMax {
		return name
	}
	s.cut = append(s.cut, name)
	return CutName(name)
}

// CutName returns a name truncated to the maximum length.
func CutName(name string) string { return sqlstate.Clip(name, nameLenMax) }

func (s *scanner) quoted(start int) token {
	i := s.pos + 1
	from := i
	var b strings.Builder
	for {
		j := strings.IndexByte(s.src[i:], '"')
		if j < 0 {
			return s.fail(start, "unterminated quoted identifier at or near \"%s\"", s.src[start:])
		}
		i += j
		if s.peekAt(i+1) != '"' {
			break
		}
		b.WriteString(s.src[from : i+1])
		i += 2
		from = i
	}
	text := s.src[from:i]
	if b.Len() > 0 {
		b.WriteString(text)
		text = b.String()
	}
	s.pos = i + 1
	if text == "" {
		return s.fail(start, "zero-length delimited identifier at or near \"%s\"", s.src[start:s.pos])
	}
	if s.src[start] == '"' { // U& names are truncated after decoding
		text = s.cutName(text)
	}
	return s.make(tQuoted, start, text)
}

// str scans a quoted string at s.pos. Adjacent strings are combined if the white space between them contains a newline.
func (s *scanner) str(start int, kind tokenKind, escapes bool) token {
	var b strings.Builder
	simple := ""
	for {
		i := s.pos + 1
		from := i
		for {
			if i >= len(s.src) {
				return s.fail(start, "unterminated quoted string at or near \"%s\"", s.src[start:])
			}
			c := s.src[i]
			if c == '\'' {
				if s.peekAt(i+1) != '\'' {
					break
				}
				b.WriteString(s.src[from : i+1])
				i += 2
				from = i
				continue
			}
			if c == '\\' && escapes {
				b.WriteString(s.src[from:i])
				n, err := s.escape(i, &b)
				if err != nil {
					return s.failWith(start, err)
				}
				i = n
				from = i
				continue
			}
			i++
		}
		s.pos = i + 1
		if b.Len() == 0 {
			simple = s.src[from:i]
		} else {
			b.WriteString(s.src[from:i])
		}
		end := s.pos
		if !s.skipBlank() || s.peekAt(s.pos) != '\'' {
			s.pos = end
			break
		}
		b.WriteString(simple)
		simple = ""
	}
	text := simple
	if b.Len() > 0 {
		text = b.String()
	}
	if escapes && !utf8.ValidString(text) {
		return s.failWith(start, sqlstate.From(sqlstate.CheckUTF8String(text)))
	}
	return s.make(kind, start, text)
}

// skipBlank skips white space and -- comments between the pieces of a string. A /* comment is not allowed there. It reports
// whether it has skipped a newline.
func (s *scanner) skipBlank() (newline bool) {
	for s.pos < len(s.src) {
		c := s.src[s.pos]
		switch {
		case isSpace(c):
			if c == '\n' || c == '\r' {
				newline = true
			}
			s.pos++
		case c == '-' && s.peekAt(s.pos+1) == '-':
			for s.pos < len(s.src) && s.src[s.pos] != '\n' && s.src[s.pos] != '\r' {
				s.pos++
			}
		default:
			return newline
		}
	}
	return newline
}

// escape decodes the backslash sequence at i of an E'...' string into b. It returns the offset after the sequence.
func (s *scanner) escape(i int, b *strings.Builder) (int, *sqlstate.Error) {
	c := s.peekAt(i + 1)
	switch c {
	case 'b':
		b.WriteByte('\b')
	case 'f':
		b.WriteByte('\f')
	case 'n':
		b.WriteByte('\n')
	case 'r':
		b.WriteByte('\r')
	case 't':
		b.WriteByte('\t')
	case '0', '1', '2', '3', '4', '5', '6', '7':
		v, j := 0, i+1
		for j < i+4 && s.peekAt(j) >= '0' && s.peekAt(j) <= '7' {
			v = v*8 + int(s.src[j]-'0')
			j++
		}
		return j, s.putByte(byte(v), b)
	case 'x':
		v, j := 0, i+2
		for j < i+4 && quote.HexDigit(s.peekAt(j)) >= 0 {
			v = v*16 + quote.HexDigit(s.src[j])
			j++
		}
		if j == i+2 {
			b.WriteByte('x')
			return j, nil
		}
		return j, s.putByte(byte(v), b)
	case 'u', 'U':
		n := 4
		if c == 'U' {
			n = 8
		}
		r, ok := s.hexRune(i+2, n)
		if !ok {
			return 0, sqlstate.New(sqlstate.InvalidEscapeSequence, "invalid Unicode escape").At(i).
				WithHint(`Unicode escapes must be \uXXXX or \UXXXXXXXX.`)
		}
		j := i + 2 + n
		if r >= 0xD800 && r < 0xDC00 && s.peekAt(j) == '\\' && (s.peekAt(j+1) == 'u' || s.peekAt(j+1) == 'U') {
			m := 4
			if s.src[j+1] == 'U' {
				m = 8
			}
			if low, ok := s.hexRune(j+2, m); ok && low >= 0xDC00 && low < 0xE000 {
				r = utf16.DecodeRune(r, low)
				j += 2 + m
			}
		}
		switch {
		case r >= 0xDC00 && r < 0xE000:
			return 0, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode surrogate pair at or near \"%s\"", s.src[i:j]).At(i)
		case r >= 0xD800 && r < 0xDC00: // the second half of the pair is missing, so the error is after this escape
			end := j
			for end < len(s.src) && (end == j || s.src[end] != '\\' && s.src[end] != '\'' && s.src[j] != '\'') {
				end++
			}
			return 0, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode surrogate pair at or near \"%s\"", s.src[j:end]).At(j)
		}
		if r == 0 || r > utf8.MaxRune {
			return 0, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode escape value").At(i)
		}
		b.WriteRune(r)
		return j, nil
	default:
		if i+1 >= len(s.src) {
			return i + 1, nil // the caller reports the unterminated string
		}
		_, n := utf8.DecodeRuneInString(s.src[i+1:])
		b.WriteString(s.src[i+1 : i+1+n])
		return i + 1 + n, nil
	}
	return i + 2, nil
}

func (s *scanner) putByte(c byte, b *strings.Builder) *sqlstate.Error {
	if c == 0 {
		return sqlstate.New(sqlstate.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\": 0x00")
	}
	b.WriteByte(c)
	return nil
}

func (s *scanner) hexRune(i, n int) (rune, bool) {
	var r rune
	for j := i; j < i+n; j++ {
		v := quote.HexDigit(s.peekAt(j))
		if v < 0 || r > 0x10FFFFF {
			return 0, false
		}
		r = r<<4 | rune(v)
	}
	return r, true
}

// unicode decodes the escapes \XXXX and \+XXXXXX of U&'...' and U&"...". UESCAPE after the string sets another escape character.
func (s *scanner) unicode(start int, t token) token {
	if t.kind == tError {
		return t
	}
	esc := byte('\\')
	end := s.pos
	if s.skipSpace() && isIdentStart(s.peekAt(s.pos)) {
		if w := s.word(s.pos); w.kw == kwUescape {
			if !s.skipSpace() || s.peekAt(s.pos) != '\'' {
				return s.fail(s.pos, "UESCAPE must be followed by a simple string literal at or near \"%s\"", s.src[min(s.pos, len(s.src)):min(s.pos+1, len(s.src))])
			}
			at := s.pos
			u := s.str(at, tString, false)
			if u.kind == tError {
				return u
			}
			if len(u.text) != 1 || quote.HexDigit(u.text[0]) >= 0 || u.text[0] == '+' || u.text[0] == '\'' || u.text[0] == '"' || isSpace(u.text[0]) {
				return s.fail(at, "invalid Unicode escape character at or near \"%s\"", s.src[at:u.end])
			}
			esc = u.text[0]
			end = s.pos
		}
	}
	s.pos = end
	var b strings.Builder
	in := t.text
	var high rune
	// Like PostgreSQL, count error positions in the decoded text, after the three characters U&'.
	at := func(i int) int { return start + 3 + i }
	for i := 0; i < len(in); {
		if in[i] != esc {
			if high != 0 {
				return s.fail(at(i), "invalid Unicode surrogate pair")
			}
			b.WriteByte(in[i])
			i++
			continue
		}
		if i+1 < len(in) && in[i+1] == esc {
			b.WriteByte(esc)
			i += 2
			continue
		}
		sub := scanner{src: in}
		n, from := 4, i+1
		if sub.peekAt(i+1) == '+' {
			n, from = 6, i+2
		}
		r, ok := sub.hexRune(from, n)
		if !ok {
			t := s.fail(at(i), "invalid Unicode escape")
			s.err = s.err.WithHint(`Unicode escapes must be \XXXX or \+XXXXXX.`)
			return t
		}
		escape := i
		i = from + n
		switch {
		case high != 0 && r >= 0xDC00 && r < 0xE000:
			b.WriteRune(utf16.DecodeRune(high, r))
			high = 0
		case high != 0 || r >= 0xDC00 && r < 0xE000:
			return s.fail(at(escape), "invalid Unicode surrogate pair")
		case r >= 0xD800 && r < 0xDC00:
			high = r
		case r == 0 || r > utf8.MaxRune:
			return s.fail(at(escape), "invalid Unicode escape value")
		default:
			b.WriteRune(r)
		}
	}
	if high != 0 {
		return s.fail(at(len(in)), "invalid Unicode surrogate pair")
	}
	text := b.String()
	if t.kind == tQuoted {
		text = s.cutName(text)
	}
	return s.make(t.kind, start, text)
}

func (s *scanner) bits(start int, kind tokenKind) token {
	t := s.str(start, kind, false)
	if t.kind == tError {
		return t
	}
	for i := range len(t.text) {
		c := t.text[i]
		switch {
		case kind == tBits && c != '0' && c != '1':
			return s.failWith(start, sqlstate.New(sqlstate.InvalidTextRepresentation, "\"%c\" is not a valid binary digit", c).At(start))
		case kind == tHex && quote.HexDigit(c) < 0:
			return s.failWith(start, sqlstate.New(sqlstate.InvalidTextRepresentation, "\"%c\" is not a valid hexadecimal digit", c).At(start))
		}
	}
	return t
}

// number scans a numeric literal. The text of its token is decimal and has no underscores.
func (s *scanner) number(start int) token {
	if base, _ := quote.CutBase(s.src[start:]); base != 10 {
		return s.prefixedInteger(start, base)
	}
	digitsEnd := func(i int) int { return i + quote.DigitsLen(s.src[i:], 10) }
	i := digitsEnd(start)
	kind := tInteger
	if s.peekAt(i) == '.' && s.peekAt(i+1) != '.' {
		kind, i = tFloat, digitsEnd(i+1)
	}
	if c := s.peekAt(i); c == 'e' || c == 'E' {
		j := i + 1
		if c := s.peekAt(j); c == '+' || c == '-' {
			j++
		}
		if isDigit(s.peekAt(j)) {
			kind, i = tFloat, digitsEnd(j)
		}
	}
	if isIdentStart(s.peekAt(i)) {
		junk := s.wordEnd(i)
		if c := s.peekAt(junk); junk == i+1 && s.src[i]|0x20 == 'e' && (c == '+' || c == '-') {
			junk++ // an exponent without digits
		}
		return s.fail(start, "trailing junk after numeric literal at or near \"%s\"", s.src[start:junk])
	}
	s.pos = i
	return s.make(kind, start, strings.ReplaceAll(s.src[start:i], "_", ""))
}

// prefixedInteger scans an integer that begins with 0x, 0o or 0b.
func (s *scanner) prefixedInteger(start, base int) token {
	s.pos = s.wordEnd(start)
	text := s.src[start:s.pos]
	digits := text[2:]
	switch {
	case digits == "" || digits == "_":
		name := map[int]string{2: "binary", 8: "octal", 16: "hexadecimal"}[base]
		return s.fail(start, "invalid %s integer at or near \"%s\"", name, text)
	case quote.DigitsLen(digits, base) < len(digits):
		return s.fail(start, "trailing junk after numeric literal at or near \"%s\"", text)
	}
	n, ok := quote.Integer(digits, base)
	if !ok {
		return s.failWith(start, sqlstate.New(sqlstate.NumericOutOfRange, "value overflows numeric format").At(start))
	}
	return s.make(tInteger, start, n.String())
}

// wordEnd returns the end of the word that continues at i.
func (s *scanner) wordEnd(i int) int {
	for isIdentPart(s.peekAt(i)) {
		i++
	}
	return i
}

// dollar scans $1 and $tag$...$tag$.
func (s *scanner) dollar(start int) token {
	i := start + 1
	if isDigit(s.peekAt(i)) {
		for isDigit(s.peekAt(i)) {
			i++
		}
		if isIdentStart(s.peekAt(i)) {
			return s.fail(start, "trailing junk after parameter at or near \"%s\"", s.src[start:s.wordEnd(i)])
		}
		if _, err := strconv.ParseInt(s.src[start+1:i], 10, 32); err != nil {
			return s.fail(start, "parameter number too large at or near \"%s\"", s.src[start:i])
		}
		s.pos = i
		return s.make(tParam, start, s.src[start+1:i])
	}
	if isIdentStart(s.peekAt(i)) {
		for isIdentPart(s.peekAt(i)) && s.src[i] != '$' {
			i++
		}
	}
	if s.peekAt(i) != '$' {
		s.pos = start + 1
		return s.make(tokenKind('?'), start, "")
	}
	tag := s.src[start : i+1]
	j := strings.Index(s.src[i+1:], tag)
	if j < 0 {
		return s.fail(start, "unterminated dollar-quoted string at or near \"%s\"", s.src[start:])
	}
	s.pos = i + 1 + j + len(tag)
	return s.make(tString, start, s.src[i+1:i+1+j])
}

// operator scans the longest sequence of operator characters before a comment. Trailing + and - only belong to the operator if it
// contains one of ~!@#^&|`?%. So the SQL standard's a=-1 has the operator =.
func (s *scanner) operator(start int) token {
	i := start
	for i < len(s.src) && isOpChar(s.src[i]) {
		if i+1 < len(s.src) && (s.src[i] == '/' && s.src[i+1] == '*' || s.src[i] == '-' && s.src[i+1] == '-') {
			break
		}
		i++
	}
	n := i - start
	if n > 1 && (s.src[i-1] == '+' || s.src[i-1] == '-') && !strings.ContainsAny(s.src[start:i], "~!@#^&|`?%") {
		for n > 1 && (s.src[start+n-1] == '+' || s.src[start+n-1] == '-') {
			n--
		}
	}
	s.pos = start + n
	text := s.src[start:s.pos]
	switch text {
	case "=>":
		return s.make(tArrow, start, text)
	case "!=":
		text = "<>"
	}
	if n > nameLenMax {
		return s.fail(start, "operator too long at or near \"%s\"", text)
	}
	return s.make(tOp, start, text)
}
