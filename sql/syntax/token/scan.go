package token

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Kind is the kind of a token. The kind of a punctuation character is the character itself.
type Kind uint8

// The kinds of tokens, besides punctuation.
const (
	EOF      Kind = iota
	Error         // a lexical error; the scanner stops there
	Ident         // a word: keyword (Token.Keyword) or unquoted name
	Quoted        // a "quoted" name
	String        // '...', E'...', U&'...', $$...$$
	National      // N'...'
	Bits          // B'...'
	Hex           // X'...'
	Integer       // 42, 0x2A, 4_200
	Float         // 4.2, 1e9
	Param         // $1
	Op            // an operator other than those below
	Cast          // ::
	Assign        // :=
	Arrow         // =>
	Dots          // ..
)

// Token is a lexical token. text is the name, the decoded string, the number or the operator.
type Token struct {
	Kind    Kind
	Keyword Keyword
	// Match is the index of the matching bracket, CASE or END (see matchBrackets). It is 0 for all other tokens.
	Match    int32
	Pos, End int32
	Text     string
}

// NameLenMax is the maximum length of a name in bytes (NAMEDATALEN - 1). Longer names are truncated.
const NameLenMax = 63

// Scanner splits text into tokens by PostgreSQL's lexical rules. The model is src/backend/parser/scan.l.
type Scanner struct {
	Src string
	Pos int
	Err *sqlstate.Error
	Cut []string // truncated names, in full
	// backslashes means that standard_conforming_strings is off. Only Conform sets it.
	backslashes bool
}

func isIdentStart(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c >= 0x80
}

func isIdentPart(c byte) bool {
	return isIdentStart(c) || c >= '0' && c <= '9' || c == '$'
}

// IsDigit reports whether c is a decimal digit.
func IsDigit(c byte) bool { return c >= '0' && c <= '9' }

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

func (s *Scanner) peekAt(i int) byte {
	if i < len(s.Src) {
		return s.Src[i]
	}
	return 0
}

// fail records a lexical error and returns the token that represents it.
func (s *Scanner) fail(pos int, format string, args ...any) Token {
	return s.failWith(pos, sqlstate.New(sqlstate.SyntaxError, format, args...).At(pos))
}

// failWith is like fail for an error that is already made. pos is the start of the token.
func (s *Scanner) failWith(pos int, err *sqlstate.Error) Token {
	s.Err = err
	s.Pos = len(s.Src)
	return Token{Kind: Error, Pos: int32(pos), End: int32(len(s.Src))}
}

// skipSpace skips white space and comments. It returns false for an unterminated comment.
func (s *Scanner) skipSpace() bool {
	for s.Pos < len(s.Src) {
		c := s.Src[s.Pos]
		switch {
		case isSpace(c):
			s.Pos++
		case c == '-' && s.peekAt(s.Pos+1) == '-':
			s.Pos += 2
			for s.Pos < len(s.Src) && s.Src[s.Pos] != '\n' && s.Src[s.Pos] != '\r' {
				s.Pos++
			}
		case c == '/' && s.peekAt(s.Pos+1) == '*':
			start := s.Pos
			depth := 1
			s.Pos += 2
			for depth > 0 {
				if s.Pos+1 >= len(s.Src) {
					s.Pos = start
					return false
				}
				switch {
				case s.Src[s.Pos] == '/' && s.Src[s.Pos+1] == '*':
					depth++
					s.Pos += 2
				case s.Src[s.Pos] == '*' && s.Src[s.Pos+1] == '/':
					depth--
					s.Pos += 2
				default:
					s.Pos++
				}
			}
		default:
			return true
		}
	}
	return true
}

// Next returns the next token. At the end of the text it returns EOF.
func (s *Scanner) Next() Token {
	if !s.skipSpace() {
		return s.fail(s.Pos, "unterminated /* comment at or near \"%s\"", s.Src[s.Pos:])
	}
	if s.Pos >= len(s.Src) {
		return Token{Kind: EOF, Pos: int32(len(s.Src)), End: int32(len(s.Src))}
	}
	start := s.Pos
	c := s.Src[start]
	switch {
	case isIdentStart(c):
		if s.peekAt(start+1) == '\'' {
			switch c {
			case 'e', 'E':
				s.Pos = start + 1
				return s.str(start, String, true)
			case 'b', 'B':
				s.Pos = start + 1
				return s.bits(start, Bits)
			case 'x', 'X':
				s.Pos = start + 1
				return s.bits(start, Hex)
			case 'n', 'N':
				s.Pos = start + 1
				return s.str(start, National, s.backslashes)
			}
		}
		if (c == 'u' || c == 'U') && s.peekAt(start+1) == '&' {
			switch s.peekAt(start + 2) {
			case '\'':
				if s.backslashes {
					return s.failWith(start, errUnsafeUnicode().At(start))
				}
				s.Pos = start + 2
				return s.unicode(start, s.str(start, String, false))
			case '"':
				s.Pos = start + 2
				return s.unicode(start, s.quoted(start))
			}
		}
		return s.word(start)
	case IsDigit(c), c == '.' && IsDigit(s.peekAt(start+1)):
		return s.number(start)
	case c == '\'':
		return s.str(start, String, s.backslashes)
	case c == '"':
		return s.quoted(start)
	case c == '$':
		return s.dollar(start)
	case c == '(', c == ')', c == '[', c == ']', c == ',', c == ';':
		s.Pos++
		return s.make(Kind(c), start, "")
	case c == '.':
		if s.peekAt(start+1) == '.' {
			s.Pos += 2
			return s.make(Dots, start, "")
		}
		s.Pos++
		return s.make('.', start, "")
	case c == ':':
		switch s.peekAt(start + 1) {
		case ':':
			s.Pos += 2
			return s.make(Cast, start, "")
		case '=':
			s.Pos += 2
			return s.make(Assign, start, "")
		}
		s.Pos++
		return s.make(':', start, "")
	case isOpChar(c):
		return s.operator(start)
	}
	_, n := utf8.DecodeRuneInString(s.Src[start:])
	s.Pos += n
	return s.make(Kind('?'), start, "")
}

func (s *Scanner) make(kind Kind, start int, text string) Token {
	return Token{Kind: kind, Pos: int32(start), End: int32(s.Pos), Text: text}
}

// word scans an unquoted name or keyword and converts ASCII letters to lower case, as PostgreSQL does for UTF-8.
func (s *Scanner) word(start int) Token {
	i := start
	upper := false
	for i < len(s.Src) && isIdentPart(s.Src[i]) {
		if s.Src[i]-'A' < 26 {
			upper = true
		}
		i++
	}
	s.Pos = i
	text := s.Src[start:i]
	t := s.make(Ident, start, text)
	if upper {
		// Avoid an allocation for keywords, which are often in upper case.
		var buf [keywordLenMax]byte
		if len(text) <= len(buf) {
			t.Keyword = lookupKeyword(string(appendFolded(buf[:0], text)))
		}
		if t.Keyword == NoKeyword {
			t.Text = s.cutName(FoldASCII(text))
			return t
		}
	} else {
		t.Keyword = lookupKeyword(text)
	}
	if t.Keyword == NoKeyword {
		t.Text = s.cutName(text)
	} else {
		t.Text = Keywords[t.Keyword].Word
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

// FoldASCII converts the ASCII letters of s to lower case.
func FoldASCII(s string) string {
	return string(appendFolded(make([]byte, 0, len(s)), s))
}

// cutName truncates a name to NameLenMax bytes at the end of a character, and records the original name.
func (s *Scanner) cutName(name string) string {
	if len(name) <= NameLenMax {
		return name
	}
	s.Cut = append(s.Cut, name)
	return CutName(name)
}

// CutName returns a name truncated to the maximum length.
func CutName(name string) string { return sqlstate.Clip(name, NameLenMax) }

func (s *Scanner) quoted(start int) Token {
	i := s.Pos + 1
	from := i
	var b strings.Builder
	for {
		j := strings.IndexByte(s.Src[i:], '"')
		if j < 0 {
			return s.fail(start, "unterminated quoted identifier at or near \"%s\"", s.Src[start:])
		}
		i += j
		if s.peekAt(i+1) != '"' {
			break
		}
		b.WriteString(s.Src[from : i+1])
		i += 2
		from = i
	}
	text := s.Src[from:i]
	if b.Len() > 0 {
		b.WriteString(text)
		text = b.String()
	}
	s.Pos = i + 1
	if text == "" {
		return s.fail(start, "zero-length delimited identifier at or near \"%s\"", s.Src[start:s.Pos])
	}
	if s.Src[start] == '"' { // U& names are truncated after decoding
		text = s.cutName(text)
	}
	return s.make(Quoted, start, text)
}

// str scans a quoted string at s.pos. Adjacent strings are combined if the white space between them contains a newline.
func (s *Scanner) str(start int, kind Kind, escapes bool) Token {
	var b strings.Builder
	simple := ""
	for {
		i := s.Pos + 1
		from := i
		for {
			if i >= len(s.Src) {
				return s.fail(start, "unterminated quoted string at or near \"%s\"", s.Src[start:])
			}
			c := s.Src[i]
			if c == '\'' {
				if s.peekAt(i+1) != '\'' {
					break
				}
				b.WriteString(s.Src[from : i+1])
				i += 2
				from = i
				continue
			}
			if c == '\\' && escapes {
				b.WriteString(s.Src[from:i])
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
		s.Pos = i + 1
		if b.Len() == 0 {
			simple = s.Src[from:i]
		} else {
			b.WriteString(s.Src[from:i])
		}
		end := s.Pos
		if !s.skipBlank() || s.peekAt(s.Pos) != '\'' {
			s.Pos = end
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
func (s *Scanner) skipBlank() (newline bool) {
	for s.Pos < len(s.Src) {
		c := s.Src[s.Pos]
		switch {
		case isSpace(c):
			if c == '\n' || c == '\r' {
				newline = true
			}
			s.Pos++
		case c == '-' && s.peekAt(s.Pos+1) == '-':
			for s.Pos < len(s.Src) && s.Src[s.Pos] != '\n' && s.Src[s.Pos] != '\r' {
				s.Pos++
			}
		default:
			return newline
		}
	}
	return newline
}

// escape decodes the backslash sequence at i of an E'...' string into b. It returns the offset after the sequence.
func (s *Scanner) escape(i int, b *strings.Builder) (int, *sqlstate.Error) {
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
			v = v*8 + int(s.Src[j]-'0')
			j++
		}
		return j, s.putByte(byte(v), b)
	case 'x':
		v, j := 0, i+2
		for j < i+4 && quote.HexDigit(s.peekAt(j)) >= 0 {
			v = v*16 + quote.HexDigit(s.Src[j])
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
			if s.Src[j+1] == 'U' {
				m = 8
			}
			if low, ok := s.hexRune(j+2, m); ok && low >= 0xDC00 && low < 0xE000 {
				r = utf16.DecodeRune(r, low)
				j += 2 + m
			}
		}
		switch {
		case r >= 0xDC00 && r < 0xE000:
			return 0, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode surrogate pair at or near \"%s\"", s.Src[i:j]).At(i)
		case r >= 0xD800 && r < 0xDC00: // the second half of the pair is missing, so the error is after this escape
			end := j
			for end < len(s.Src) && (end == j || s.Src[end] != '\\' && s.Src[end] != '\'' && s.Src[j] != '\'') {
				end++
			}
			return 0, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode surrogate pair at or near \"%s\"", s.Src[j:end]).At(j)
		}
		if r == 0 || r > utf8.MaxRune {
			return 0, sqlstate.New(sqlstate.SyntaxError, "invalid Unicode escape value").At(i)
		}
		b.WriteRune(r)
		return j, nil
	default:
		if i+1 >= len(s.Src) {
			return i + 1, nil // the caller reports the unterminated string
		}
		_, n := utf8.DecodeRuneInString(s.Src[i+1:])
		b.WriteString(s.Src[i+1 : i+1+n])
		return i + 1 + n, nil
	}
	return i + 2, nil
}

func (s *Scanner) putByte(c byte, b *strings.Builder) *sqlstate.Error {
	if c == 0 {
		return sqlstate.New(sqlstate.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\": 0x00")
	}
	b.WriteByte(c)
	return nil
}

func (s *Scanner) hexRune(i, n int) (rune, bool) {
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
func (s *Scanner) unicode(start int, t Token) Token {
	if t.Kind == Error {
		return t
	}
	esc := byte('\\')
	end := s.Pos
	if s.skipSpace() && isIdentStart(s.peekAt(s.Pos)) {
		if w := s.word(s.Pos); w.Keyword == UESCAPE {
			if !s.skipSpace() || s.peekAt(s.Pos) != '\'' {
				return s.fail(s.Pos, "UESCAPE must be followed by a simple string literal at or near \"%s\"", s.Src[min(s.Pos, len(s.Src)):min(s.Pos+1, len(s.Src))])
			}
			at := s.Pos
			u := s.str(at, String, false)
			if u.Kind == Error {
				return u
			}
			if len(u.Text) != 1 || quote.HexDigit(u.Text[0]) >= 0 || u.Text[0] == '+' || u.Text[0] == '\'' || u.Text[0] == '"' || isSpace(u.Text[0]) {
				return s.fail(at, "invalid Unicode escape character at or near \"%s\"", s.Src[at:u.End])
			}
			esc = u.Text[0]
			end = s.Pos
		}
	}
	s.Pos = end
	var b strings.Builder
	in := t.Text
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
		sub := Scanner{Src: in}
		n, from := 4, i+1
		if sub.peekAt(i+1) == '+' {
			n, from = 6, i+2
		}
		r, ok := sub.hexRune(from, n)
		if !ok {
			t := s.fail(at(i), "invalid Unicode escape")
			s.Err = s.Err.WithHint(`Unicode escapes must be \XXXX or \+XXXXXX.`)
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
	if t.Kind == Quoted {
		text = s.cutName(text)
	}
	return s.make(t.Kind, start, text)
}

func (s *Scanner) bits(start int, kind Kind) Token {
	t := s.str(start, kind, false)
	if t.Kind == Error {
		return t
	}
	for i := range len(t.Text) {
		c := t.Text[i]
		switch {
		case kind == Bits && c != '0' && c != '1':
			return s.failWith(start, sqlstate.New(sqlstate.InvalidTextRepresentation, "\"%c\" is not a valid binary digit", c).At(start))
		case kind == Hex && quote.HexDigit(c) < 0:
			return s.failWith(start, sqlstate.New(sqlstate.InvalidTextRepresentation, "\"%c\" is not a valid hexadecimal digit", c).At(start))
		}
	}
	return t
}

// number scans a numeric literal. The text of its token is decimal and has no underscores.
func (s *Scanner) number(start int) Token {
	if base, _ := quote.CutBase(s.Src[start:]); base != 10 {
		return s.prefixedInteger(start, base)
	}
	digitsEnd := func(i int) int { return i + quote.DigitsLen(s.Src[i:], 10) }
	i := digitsEnd(start)
	kind := Integer
	if s.peekAt(i) == '.' && s.peekAt(i+1) != '.' {
		kind, i = Float, digitsEnd(i+1)
	}
	if c := s.peekAt(i); c == 'e' || c == 'E' {
		j := i + 1
		if c := s.peekAt(j); c == '+' || c == '-' {
			j++
		}
		if IsDigit(s.peekAt(j)) {
			kind, i = Float, digitsEnd(j)
		}
	}
	if isIdentStart(s.peekAt(i)) {
		junk := s.wordEnd(i)
		if c := s.peekAt(junk); junk == i+1 && s.Src[i]|0x20 == 'e' && (c == '+' || c == '-') {
			junk++ // an exponent without digits
		}
		return s.fail(start, "trailing junk after numeric literal at or near \"%s\"", s.Src[start:junk])
	}
	s.Pos = i
	return s.make(kind, start, strings.ReplaceAll(s.Src[start:i], "_", ""))
}

// prefixedInteger scans an integer that begins with 0x, 0o or 0b.
func (s *Scanner) prefixedInteger(start, base int) Token {
	s.Pos = s.wordEnd(start)
	text := s.Src[start:s.Pos]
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
	return s.make(Integer, start, n.String())
}

// wordEnd returns the end of the word that continues at i.
func (s *Scanner) wordEnd(i int) int {
	for isIdentPart(s.peekAt(i)) {
		i++
	}
	return i
}

// dollar scans $1 and $tag$...$tag$.
func (s *Scanner) dollar(start int) Token {
	i := start + 1
	if IsDigit(s.peekAt(i)) {
		for IsDigit(s.peekAt(i)) {
			i++
		}
		if isIdentStart(s.peekAt(i)) {
			return s.fail(start, "trailing junk after parameter at or near \"%s\"", s.Src[start:s.wordEnd(i)])
		}
		if _, err := strconv.ParseInt(s.Src[start+1:i], 10, 32); err != nil {
			return s.fail(start, "parameter number too large at or near \"%s\"", s.Src[start:i])
		}
		s.Pos = i
		return s.make(Param, start, s.Src[start+1:i])
	}
	if isIdentStart(s.peekAt(i)) {
		for isIdentPart(s.peekAt(i)) && s.Src[i] != '$' {
			i++
		}
	}
	if s.peekAt(i) != '$' {
		s.Pos = start + 1
		return s.make(Kind('?'), start, "")
	}
	tag := s.Src[start : i+1]
	j := strings.Index(s.Src[i+1:], tag)
	if j < 0 {
		return s.fail(start, "unterminated dollar-quoted string at or near \"%s\"", s.Src[start:])
	}
	s.Pos = i + 1 + j + len(tag)
	return s.make(String, start, s.Src[i+1:i+1+j])
}

// operator scans the longest sequence of operator characters before a comment. Trailing + and - only belong to the operator if it
// contains one of ~!@#^&|`?%. So the SQL standard's a=-1 has the operator =.
func (s *Scanner) operator(start int) Token {
	i := start
	for i < len(s.Src) && isOpChar(s.Src[i]) {
		if i+1 < len(s.Src) && (s.Src[i] == '/' && s.Src[i+1] == '*' || s.Src[i] == '-' && s.Src[i+1] == '-') {
			break
		}
		i++
	}
	n := i - start
	if n > 1 && (s.Src[i-1] == '+' || s.Src[i-1] == '-') && !strings.ContainsAny(s.Src[start:i], "~!@#^&|`?%") {
		for n > 1 && (s.Src[start+n-1] == '+' || s.Src[start+n-1] == '-') {
			n--
		}
	}
	s.Pos = start + n
	text := s.Src[start:s.Pos]
	switch text {
	case "=>":
		return s.make(Arrow, start, text)
	case "!=":
		text = "<>"
	}
	if n > NameLenMax {
		return s.fail(start, "operator too long at or near \"%s\"", text)
	}
	return s.make(Op, start, text)
}

// Ends reports whether t ends the statement.
func (t *Token) Ends() bool { return t.Kind == EOF || t.Kind == ';' }

// IsName reports whether t is a name. Unreserved keywords are always allowed as names. classes are the classes of keywords that
// are also allowed here.
func IsName(t *Token, classes ...Class) bool {
	return t.Kind == Quoted || t.Kind == Ident && (t.Class() == Unreserved || slices.Contains(classes, t.Class()))
}

// Class returns the class of a keyword. It is unreserved for all other tokens.
func (t *Token) Class() Class { return Keywords[t.Keyword].class }
