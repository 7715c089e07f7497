package regex

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Flags are the options of a regular expression.
type Flags struct {
	Fold        bool // ignore case
	LineDot     bool // . and [^x] do not match a line feed
	LineAnchors bool // ^ and $ also match at line breaks
	Expanded    bool // white space and comments are ignored
	Alphabet    Alphabet
	Syntax      Syntax
}

// Syntax is the syntax of a regular expression.
type Syntax uint8

// The syntaxes.
const (
	Advanced Syntax = iota
	Extended        // POSIX ERE; a backslash only escapes special characters
	Basic           // POSIX BRE
	Literal         // no special characters
)

// Set applies an option letter. It returns false if the letter is unknown.
func (f *Flags) Set(letter rune) bool {
	switch letter {
	case 'b':
		f.Syntax = Basic
	case 'e':
		f.Syntax = Extended
	case 'q':
		f.Syntax = Literal
	case 'i':
		f.Fold = true
	case 'c':
		f.Fold = false
	case 'n', 'm':
		f.LineDot, f.LineAnchors = true, true
	case 's':
		f.LineDot, f.LineAnchors = false, false
	case 'p':
		f.LineDot, f.LineAnchors = true, false
	case 'w':
		f.LineDot, f.LineAnchors = false, true
	case 'x':
		f.Expanded = true
	case 't':
		f.Expanded = false
	default:
		return false
	}
	return true
}

// SyntaxError is a syntax error with PostgreSQL's message.
type SyntaxError string

func (e SyntaxError) Error() string { return string(e) }

const (
	errPattern   SyntaxError = "invalid regexp (reg version 0.8)"
	errCollating SyntaxError = "invalid collating element"
	errClass     SyntaxError = "invalid character class"
	errEscape    SyntaxError = `invalid escape \ sequence`
	errBackref   SyntaxError = "invalid backreference number"
	errBrackets  SyntaxError = "brackets [] not balanced"
	errParens    SyntaxError = "parentheses () not balanced"
	errBraces    SyntaxError = "braces {} not balanced"
	errCount     SyntaxError = "invalid repetition count(s)"
	errRange     SyntaxError = "invalid character range"
	errOperand   SyntaxError = "quantifier operand invalid"
	errOption    SyntaxError = "invalid embedded option"
	errTooBig    SyntaxError = "regular expression is too complex"
)

// tokenKind is the kind of a token.
type tokenKind uint8

const (
	tokEnd    tokenKind = iota
	tokSet              // one character of the set token.set
	tokRepeat           // a quantifier with min, max and prefer
	tokOpen             // ( or, if capture is not set, (?:
	tokClose
	tokOr
	tokAssert // the constraint token.cond, such as ^ or \y
	tokLook   // start of a look-around of the kind token.cond
	tokBackref
)

type token struct {
	kind     tokenKind
	set      charSet
	min, max int // counts of a quantifier; a negative max means unbounded
	prefer   traits
	capture  bool
	cond     condKind
	group    int // number of a back reference
	char     rune
}

// lexer splits a regular expression into tokens.
type lexer struct {
	s     string
	i     int
	f     Flags
	last  token
	begun bool
	// groups is the number of groups opened so far. It decides whether \12 is a reference to group 12.
	groups int
}

// prefix parses the optional start of an expression: a director such as ***= and embedded options.
func (l *lexer) prefix() {
	if l.f.Syntax == Literal {
		return
	}
	if rest, ok := strings.CutPrefix(l.s, "***"); ok {
		switch {
		case strings.HasPrefix(rest, "="):
			l.i, l.f.Syntax = 4, Literal
			return
		case strings.HasPrefix(rest, ":"):
			l.i, l.f.Syntax = 4, Advanced
		case strings.HasPrefix(rest, "?"):
			fail(errPattern)
		default:
			fail(errOperand)
		}
	}
	rest := l.s[l.i:]
	if l.f.Syntax != Advanced || len(rest) < 3 || rest[:2] != "(?" || !isLetter(rest[2]) {
		return
	}
	for l.i += 2; l.i < len(l.s) && isLetter(l.s[l.i]); l.i++ {
		if !l.f.Set(rune(l.s[l.i])) {
			fail(errOption)
		}
	}
	if !l.eat(")") {
		fail(errOption)
	}
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }
func isDigit(c byte) bool  { return c >= '0' && c <= '9' }

func (l *lexer) eat(s string) bool {
	if !strings.HasPrefix(l.s[l.i:], s) {
		return false
	}
	l.i += len(s)
	return true
}

func (l *lexer) rune() rune {
	r, n := utf8.DecodeRuneInString(l.s[l.i:])
	l.i += n
	return r
}

// skip skips white space and comments in the expanded syntax.
func (l *lexer) skip() {
	for l.f.Expanded && l.f.Syntax != Literal && l.i < len(l.s) {
		r, n := utf8.DecodeRuneInString(l.s[l.i:])
		switch {
		case classSpace.has(r, l.f.Alphabet):
			l.i += n
		case r == '#':
			if end := strings.IndexByte(l.s[l.i:], '\n'); end >= 0 {
				l.i += end
			} else {
				l.i = len(l.s)
			}
		default:
			return
		}
	}
}

func (l *lexer) char(r rune) token { return token{kind: tokSet, set: oneChar(r), char: r} }

func (l *lexer) next() token {
	l.last = l.scan()
	l.begun = true
	return l.last
}

func (l *lexer) scan() token {
	l.skip()
	if l.i >= len(l.s) {
		return token{kind: tokEnd}
	}
	r := l.rune()
	switch l.f.Syntax {
	case Literal:
		return l.char(r)
	case Basic:
		return l.basic(r)
	}
	switch r {
	case '|':
		return token{kind: tokOr}
	case '*':
		return l.repeat(0, -1)
	case '+':
		return l.repeat(1, -1)
	case '?':
		return l.repeat(0, 1)
	case '{':
		l.skip()
		if l.i < len(l.s) && isDigit(l.s[l.i]) {
			return l.bound("}")
		}
		return l.char(r)
	case '(':
		return l.open()
	case ')':
		return token{kind: tokClose}
	case '\\':
		if l.i >= len(l.s) {
			fail(errEscape)
		}
		if l.f.Syntax == Extended {
			return l.char(l.rune())
		}
		return l.escape()
	}
	return l.common(r)
}

// common parses a token that all syntaxes except Literal have in common.
func (l *lexer) common(r rune) token {
	switch r {
	case '[':
		if l.eat("[:<:]]") {
			return token{kind: tokAssert, cond: wordStart}
		}
		if l.eat("[:>:]]") {
			return token{kind: tokAssert, cond: wordEnd}
		}
		return token{kind: tokSet, set: l.bracket()}
	case '.':
		return token{kind: tokSet, set: charSet{negated: true, noLineFeed: l.f.LineDot}}
	case '^':
		if l.f.LineAnchors {
			return token{kind: tokAssert, cond: lineStart}
		}
		return token{kind: tokAssert, cond: textStart}
	case '$':
		if l.f.LineAnchors {
			return token{kind: tokAssert, cond: lineEnd}
		}
		return token{kind: tokAssert, cond: textEnd}
	}
	return l.char(r)
}

// basic parses a token of the POSIX basic syntax. Most special characters need a backslash there.
func (l *lexer) basic(r rune) token {
	first := !l.begun || l.last.kind == tokOpen
	switch r {
	case '*':
		if first || l.last.kind == tokAssert && l.last.cond == textStart {
			return l.char(r)
		}
		return token{kind: tokRepeat, max: -1, prefer: long}
	case '^':
		if !first {
			return l.char(r)
		}
	case '$':
		l.skip()
		if l.i < len(l.s) && !strings.HasPrefix(l.s[l.i:], `\)`) {
			return l.char(r)
		}
	case '\\':
		if l.i >= len(l.s) {
			fail(errEscape)
		}
		switch r = l.rune(); {
		case r == '{':
			return l.bound(`\}`)
		case r == '(':
			return token{kind: tokOpen, capture: true}
		case r == ')':
			return token{kind: tokClose}
		case r == '<':
			return token{kind: tokAssert, cond: wordStart}
		case r == '>':
			return token{kind: tokAssert, cond: wordEnd}
		case r >= '1' && r <= '9':
			return token{kind: tokBackref, group: int(r - '0')}
		}
		return l.char(r)
	}
	return l.common(r)
}

// repeat returns the token of a quantifier. A question mark after the quantifier selects the shortest match.
func (l *lexer) repeat(lo, hi int) token {
	t := token{kind: tokRepeat, min: lo, max: hi, prefer: long}
	if l.f.Syntax == Advanced && l.eat("?") {
		t.prefer = short
	}
	return t
}

// countMax is the maximum count in {m,n}.
const countMax = 255

func (l *lexer) count() int {
	n := 0
	for l.i < len(l.s) && isDigit(l.s[l.i]) {
		if n = n*10 + int(l.s[l.i]-'0'); n > countMax {
			fail(errCount)
		}
		l.i++
	}
	return n
}

// bound parses {m}, {m,} or {m,n} after the opening brace.
func (l *lexer) bound(closing string) token {
	lo := l.count()
	hi, ranged := lo, false
	if l.eat(",") {
		ranged, hi = true, -1
		if l.i < len(l.s) && isDigit(l.s[l.i]) {
			if hi = l.count(); hi < lo {
				fail(errCount)
			}
		}
	}
	if !l.eat(closing) {
		if l.i >= len(l.s) {
			fail(errBraces)
		}
		fail(errCount)
	}
	t := l.repeat(lo, hi)
	if !ranged {
		t.prefer = 0 // {m} has no preference of its own
	}
	return t
}

// open parses a token that begins with a parenthesis.
func (l *lexer) open() token {
	if l.f.Syntax != Advanced || !l.eat("?") {
		return token{kind: tokOpen, capture: true}
	}
	switch {
	case l.eat(":"):
		return token{kind: tokOpen}
	case l.eat("="):
		return token{kind: tokLook, cond: ahead}
	case l.eat("!"):
		return token{kind: tokLook, cond: notAhead}
	case l.eat("<="):
		return token{kind: tokLook, cond: behind}
	case l.eat("<!"):
		return token{kind: tokLook, cond: notBehind}
	case l.eat("#"):
		for l.i < len(l.s) && l.s[l.i] != ')' {
			l.i++
		}
		l.eat(")")
		return l.scan()
	}
	fail(errOperand)
	return token{}
}

// plainEscapes are the escapes for single characters.
var plainEscapes = map[rune]rune{'a': 7, 'b': '\b', 'B': '\\', 'e': 27, 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

// escape parses an escape of the advanced syntax after the backslash.
func (l *lexer) escape() token {
	r := l.rune()
	if r >= utf8.RuneSelf || !isLetter(byte(r)) && !isDigit(byte(r)) {
		return l.char(r)
	}
	if c, ok := plainEscapes[r]; ok {
		return l.char(c)
	}
	switch r {
	case 'A':
		return token{kind: tokAssert, cond: textStart}
	case 'Z':
		return token{kind: tokAssert, cond: textEnd}
	case 'm':
		return token{kind: tokAssert, cond: wordStart}
	case 'M':
		return token{kind: tokAssert, cond: wordEnd}
	case 'y':
		return token{kind: tokAssert, cond: wordBoundary}
	case 'Y':
		return token{kind: tokAssert, cond: notWordBoundary}
	case 'd', 's', 'w':
		return token{kind: tokSet, set: charSet{classes: []class{classOfEscape[r]}}}
	case 'D', 'S', 'W':
		return token{kind: tokSet, set: charSet{classes: []class{classOfEscape[r|0x20]}, negated: true}}
	case 'c':
		if l.i >= len(l.s) {
			fail(errEscape)
		}
		return l.char(l.rune() & 0x1f)
	case 'u':
		return l.char(l.digits(16, 4, 4))
	case 'U':
		return l.char(l.digits(16, 8, 8))
	case 'x':
		return l.char(l.digits(16, 1, 255))
	}
	if !isDigit(byte(r)) {
		fail(errEscape)
	}
	l.i--
	start := l.i
	if r != '0' {
		n := l.digits(10, 1, 255)
		if l.i == start+1 || int(n) <= l.groups {
			return token{kind: tokBackref, group: int(n)}
		}
		l.i = start // there is no such group, so this is an octal number
	}
	c := l.digits(8, 1, 3)
	if c > 0xff {
		l.i--
		c >>= 3
	}
	return l.char(c)
}

func (l *lexer) digits(base, least, most int) rune {
	n, count := 0, 0
	for ; count < most && l.i < len(l.s); count++ {
		d := strings.IndexByte("0123456789abcdef", lowerASCII(l.s[l.i]))
		if d < 0 || d >= base {
			break
		}
		if n = n*base + d; n > unicode.MaxRune {
			fail(errEscape)
		}
		l.i++
	}
	if count < least {
		fail(errEscape)
	}
	return rune(n)
}

func lowerASCII(c byte) byte {
	if c >= 'A' && c <= 'Z' {
		return c | 0x20
	}
	return c
}
