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
	alphabet   alphabet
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

// alphabet says which characters the classes contain.
type alphabet uint8

const (
	alphabetPOSIX   alphabet = iota
	alphabetASCII            // Flags.ASCII
	alphabetUnicode          // Flags.Unicode
)

func (f Flags) alphabet() alphabet {
	switch {
	case f.ASCII:
		return alphabetASCII
	case f.Unicode:
		return alphabetUnicode
	}
	return alphabetPOSIX
}

// Alphabetic reports whether r has Unicode's property Alphabetic.
func Alphabetic(r rune) bool {
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic, unicode.Other_Lowercase, unicode.Other_Uppercase)
}

// hasInUnicode is like has for the classes of Unicode Technical Standard #18.
func (c class) hasInUnicode(r rune) bool {
	switch c {
	case classAlnum, classWord:
		return Alphabetic(r) || unicode.IsDigit(r) || c == classWord && r == '_'
	case classAlpha:
		return Alphabetic(r)
	case classBlank:
		return r == ' ' || r == '\t'
	case classDigit:
		return unicode.IsDigit(r)
	case classGraph:
		return !unicode.In(r, unicode.Cc, unicode.Cs, unicode.Cn, unicode.White_Space)
	case classLower:
		return unicode.In(r, unicode.Ll, unicode.Other_Lowercase)
	case classPrint:
		return classGraph.hasInUnicode(r) || unicode.Is(unicode.Zs, r)
	case classPunct:
		return unicode.IsPunct(r)
	case classUpper:
		return unicode.In(r, unicode.Lu, unicode.Other_Uppercase)
	}
	return c.has(r, alphabetPOSIX)
}

func (c class) has(r rune, a alphabet) bool {
	if a == alphabetUnicode {
		return c.hasInUnicode(r)
	}
	if a == alphabetASCII && r >= utf8.RuneSelf && c != classCntrl { // the control characters are the same in all collations
		return false
	}
	switch c {
	case classAlnum:
		return isAlnum(r)
	case classAlpha:
		return isAlnum(r) && !isASCIIDigit(r)
	case classASCII:
		return r < utf8.RuneSelf
	case classBlank:
		return r == ' ' || r == '\t' || r >= utf8.RuneSelf && unicode.Is(unicode.Zs, r)
	case classCntrl:
		return unicode.IsControl(r)
	case classDigit:
		return isASCIIDigit(r)
	case classGraph:
		return unicode.IsGraphic(r) && !unicode.IsSpace(r)
	case classLower:
		return unicode.IsLower(r)
	case classPrint:
		return unicode.IsGraphic(r)
	case classPunct:
		return unicode.IsGraphic(r) && !unicode.IsSpace(r) && !isAlnum(r)
	case classSpace:
		return unicode.IsSpace(r)
	case classUpper:
		return unicode.IsUpper(r)
	case classXdigit:
		return isASCIIDigit(r) || r|0x20 >= 'a' && r|0x20 <= 'f'
	}
	return r == '_' || isAlnum(r)
}

func isASCIIDigit(r rune) bool { return r >= '0' && r <= '9' }

// isAlnum reports whether r is a letter or a digit for the GNU C library.
func isAlnum(r rune) bool {
	if r < utf8.RuneSelf {
		return isASCIIDigit(r) || r|0x20 >= 'a' && r|0x20 <= 'z'
	}
	return Alphabetic(r) || unicode.IsDigit(r)
}

func oneChar(r rune) charSet { return charSet{ranges: [][2]rune{{r, r}}} }

func (s *charSet) contains(r rune) bool {
	if s.noLineFeed && r == '\n' {
		return false
	}
	in := s.lists(r)
	if !in && s.fold && (r < utf8.RuneSelf || s.alphabet != alphabetASCII) {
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
		s.classes = append(s.classes, class(i))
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
