package regex

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// charSet is a set of characters.
type charSet struct {
	ranges  [][2]rune // inclusive
	classes []class
	// except are classes whose complement belongs to the set, from \W and similar escapes in brackets.
	except     []class
	negated    bool
	noLineFeed bool
	fold       bool // the set also contains the other case of its characters
	alphabet   Alphabet
}

// class is a named class of characters.
type class uint8

const (
	classAlnum class = iota
	classAlpha
	classASCII
	classBlank
	classCntrl
	classDigit
	classGraph
	classLower
	classPrint
	classPunct
	classSpace
	classUpper
	classXdigit
	classWord
)

var classNames = []string{"alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper", "xdigit", "word"}

var classOfEscape = map[rune]class{'d': classDigit, 's': classSpace, 'w': classWord}

// Alphabet says which characters the classes contain. Each provider of collations has its own rules. For example, the Malayalam
// digit U+0D67 is a letter for the C library, a digit for ICU, and neither in the collation pg_c_utf8.
type Alphabet uint8

// The alphabets.
const (
	Libc        Alphabet = iota // the GNU C library
	ASCII                       // only ASCII characters have a case or are letters, spaces and so on
	POSIX                       // the collation pg_c_utf8: the POSIX-compatible classes of Unicode Technical Standard #18
	UnicodeFast                 // the collation pg_unicode_fast: the standard classes of Unicode Technical Standard #18
	ICU                         // the collations of ICU
)

// classTests defines the classes that depend on the alphabet.
type classTests struct{ alpha, digit, graph, lower, print, punct, space, upper func(rune) bool }

var alphabets = [...]classTests{
	Libc:  libcClasses,
	ASCII: libcClasses, // class.has rejects the other characters
	POSIX: {
		alpha: Alphabetic, digit: isASCIIDigit, graph: isVisible, lower: isLowercase, print: isVisibleOrBlank, space: unicode.IsSpace, upper: isUppercase,
		punct: func(r rune) bool { return unicode.In(r, unicode.P, unicode.S) && !Alphabetic(r) },
	},
	UnicodeFast: {
		alpha: Alphabetic, digit: unicode.IsDigit, graph: isVisible, lower: isLowercase, print: isVisibleOrBlank, space: unicode.IsSpace, upper: isUppercase,
		punct: unicode.IsPunct,
	},
	ICU: {
		alpha: unicode.IsLetter, digit: unicode.IsDigit, lower: unicode.IsLower, punct: unicode.IsPunct, upper: unicode.IsUpper,
		graph: func(r rune) bool { return isVisible(r) && !unicode.Is(unicode.Cf, r) },
		print: func(r rune) bool { return !unicode.In(r, unicode.Cc, unicode.Cf, unicode.Co, unicode.Cn) },
		space: func(r rune) bool { return unicode.IsSpace(r) || r >= 0x1c && r <= 0x1f },
	},
}

var libcClasses = classTests{
	alpha: isLibcAlpha, digit: isASCIIDigit, graph: isLibcGraph, print: isVisibleOrBlank, space: isLibcSpace,
	lower: func(r rune) bool { return isLowercase(r) || unicode.ToUpper(r) != r },
	punct: func(r rune) bool { return isLibcGraph(r) && !isLibcAlpha(r) && !isASCIIDigit(r) },
	upper: func(r rune) bool { return isUppercase(r) || unicode.ToLower(r) != r },
}

func (c class) has(r rune, a Alphabet) bool {
	if a == ASCII && r >= utf8.RuneSelf && c != classCntrl { // the control characters are the same in all collations
		return false
	}
	is := &alphabets[a]
	switch c {
	case classAlnum:
		return is.alpha(r) || is.digit(r)
	case classAlpha:
		return is.alpha(r)
	case classASCII:
		return r < utf8.RuneSelf
	case classBlank:
		return r == ' ' || r == '\t'
	case classCntrl:
		return unicode.IsControl(r)
	case classDigit:
		return is.digit(r)
	case classGraph:
		return is.graph(r)
	case classLower:
		return is.lower(r)
	case classPrint:
		return is.print(r)
	case classPunct:
		return is.punct(r)
	case classSpace:
		return is.space(r)
	case classUpper:
		return is.upper(r)
	case classXdigit:
		return isASCIIDigit(r) || r|0x20 >= 'a' && r|0x20 <= 'f'
	}
	return is.alpha(r) || is.digit(r) || r == '_'
}

// Alphabetic reports whether r has Unicode's property Alphabetic.
func Alphabetic(r rune) bool {
	if r < utf8.RuneSelf {
		return r|0x20 >= 'a' && r|0x20 <= 'z'
	}
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic, unicode.Other_Lowercase, unicode.Other_Uppercase)
}

func isASCIIDigit(r rune) bool     { return r >= '0' && r <= '9' }
func isLowercase(r rune) bool      { return unicode.In(r, unicode.Ll, unicode.Other_Lowercase) }
func isUppercase(r rune) bool      { return unicode.In(r, unicode.Lu, unicode.Other_Uppercase) }
func isVisible(r rune) bool        { return !unicode.In(r, unicode.Cc, unicode.Cn, unicode.White_Space) }
func isVisibleOrBlank(r rune) bool { return isVisible(r) || unicode.Is(unicode.Zs, r) }
func isLibcAlpha(r rune) bool      { return Alphabetic(r) || r >= utf8.RuneSelf && unicode.IsDigit(r) }
func isLibcGraph(r rune) bool      { return isVisibleOrBlank(r) && !isLibcSpace(r) }

// isLibcSpace excludes the control character NEL and the spaces that forbid a line break.
func isLibcSpace(r rune) bool {
	return unicode.IsSpace(r) && r != 0x85 && r != 0xa0 && r != 0x2007 && r != 0x202f
}

func oneChar(r rune) charSet { return charSet{ranges: [][2]rune{{r, r}}} }

func (s *charSet) contains(r rune) bool {
	if s.noLineFeed && r == '\n' {
		return false
	}
	in := s.lists(r)
	if !in && s.fold && (r < utf8.RuneSelf || s.alphabet != ASCII) {
		// A letter matches only if it is a case of the listed one. For example, the dotless i is not a case of I.
		lower, upper := unicode.ToLower(r), unicode.ToUpper(r)
		in = s.lists(lower) && unicode.ToUpper(lower) == r || s.lists(upper) && unicode.ToLower(upper) == r
	}
	return in != s.negated
}

func (s *charSet) lists(r rune) bool {
	for _, b := range s.ranges {
		if r >= b[0] && r <= b[1] {
			return true
		}
	}
	return slices.ContainsFunc(s.classes, func(c class) bool { return c.has(r, s.alphabet) }) ||
		slices.ContainsFunc(s.except, func(c class) bool { return !c.has(r, s.alphabet) })
}

func (s *charSet) equal(o *charSet) bool {
	return s.negated == o.negated && s.noLineFeed == o.noLineFeed && s.fold == o.fold &&
		slices.Equal(s.ranges, o.ranges) && slices.Equal(s.classes, o.classes) && slices.Equal(s.except, o.except)
}

// bracket parses a bracket expression after its opening bracket.
func (l *lexer) bracket() charSet {
	var s charSet
	if l.eat("^") {
		s.negated, s.noLineFeed = true, l.f.LineDot
	}
	for first := true; ; first = false {
		if l.i >= len(l.s) {
			fail(errBrackets)
		}
		if !first && l.eat("]") {
			return s
		}
		lo, single := l.element(&s, first)
		if !strings.HasPrefix(l.s[l.i:], "-") || strings.HasPrefix(l.s[l.i:], "-]") {
			if single {
				s.ranges = append(s.ranges, [2]rune{lo, lo})
			}
			continue
		}
		l.i++
		if !single || l.i >= len(l.s) {
			fail(errRange)
		}
		hi, single := rune('-'), true
		if !l.eat("-") {
			hi, single = l.element(&s, true)
		}
		if !single || hi < lo {
			fail(errRange)
		}
		s.ranges = append(s.ranges, [2]rune{lo, hi})
	}
}

// element parses one element of a bracket expression. It returns a single character, or adds a class to the set.
func (l *lexer) element(s *charSet, first bool) (rune, bool) {
	switch {
	case l.eat("[."):
		return collating(l.named(".]"))
	case l.eat("[="):
		return collating(l.named("=]"))
	case l.eat("[:"):
		i := slices.Index(classNames, l.named(":]"))
		if i < 0 {
			fail(errClass)
		}
		c := class(i)
		if l.f.Fold && (c == classLower || c == classUpper) {
			c = classAlpha // as in PostgreSQL, this includes the letters without a case
		}
		s.classes = append(s.classes, c)
		return 0, false
	}
	r := l.rune()
	if r == '-' && !first && !strings.HasPrefix(l.s[l.i:], "]") {
		fail(errRange) // a-b-c is an error, but a final hyphen is a character
	}
	if r != '\\' || l.f.Syntax != Advanced {
		return r, true
	}
	if l.i >= len(l.s) {
		fail(errEscape)
	}
	t := l.escape()
	switch {
	case t.kind != tokSet:
		fail(errEscape)
	case len(t.set.classes) == 0:
		return t.char, true
	case t.set.negated:
		s.except = append(s.except, t.set.classes...)
	default:
		s.classes = append(s.classes, t.set.classes...)
	}
	return 0, false
}

func (l *lexer) named(closing string) string {
	end := strings.Index(l.s[l.i:], closing)
	if end < 0 {
		fail(errBrackets)
	}
	name := l.s[l.i : l.i+end]
	l.i += end + len(closing)
	return name
}

// collating returns the character for a collating element, which is the character itself or its POSIX name.
func collating(name string) (rune, bool) {
	if r, n := utf8.DecodeRuneInString(name); n == len(name) && n > 0 {
		return r, true
	}
	r, ok := collatingNames[name]
	if !ok {
		fail(errCollating)
	}
	return r, true
}

var collatingNames = func() map[string]rune {
	m := map[string]rune{"DEL": 127}
	for i, name := range strings.Fields("NUL SOH STX ETX EOT ENQ ACK BEL BS HT LF VT FF CR SO SI DLE DC1 DC2 DC3 DC4 NAK SYN ETB CAN EM SUB ESC IS4 IS3 IS2 IS1" +
		" space exclamation-mark quotation-mark number-sign dollar-sign percent-sign ampersand apostrophe left-parenthesis right-parenthesis asterisk plus-sign comma hyphen period slash" +
		" zero one two three four five six seven eight nine colon semicolon less-than-sign equals-sign greater-than-sign question-mark commercial-at") {
		m[name] = rune(i)
	}
	for name, r := range map[string]rune{
		"alert": 7, "backspace": 8, "tab": 9, "newline": 10, "vertical-tab": 11, "form-feed": 12, "carriage-return": 13,
		"hyphen-minus": '-', "full-stop": '.', "solidus": '/',
		"left-square-bracket": '[', "backslash": '\\', "reverse-solidus": '\\', "right-square-bracket": ']', "circumflex": '^', "circumflex-accent": '^',
		"underscore": '_', "low-line": '_', "grave-accent": '`', "left-brace": '{', "left-curly-bracket": '{', "vertical-line": '|',
		"right-brace": '}', "right-curly-bracket": '}', "tilde": '~',
	} {
		m[name] = r
	}
	return m
}()
