package regex

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"
)

// Regexp is a compiled regular expression. It can be used concurrently.
type Regexp struct {
	root     *part
	groups   int
	fold     bool
	sets     []charSet
	conds    []cond
	alphabet Alphabet
	// programs contains the automata: first those of the look-around constraints, by number, then those of the parts, by
	// part.machine.
	programs []*program
	// colors are the colors of ASCII characters. Two characters have the same color if they belong to the same sets. A matcher
	// adds colors for other characters when it reads them.
	colors []color
	ascii  [utf8.RuneSelf]uint16
	// literal is the only text that the expression matches, if hasLiteral is set.
	literal    string
	hasLiteral bool
	// anchored says that a match must begin at the start of the text.
	anchored bool

	size     int
	matchers sync.Pool // of *matcher
}

// color is the set of character sets that contain a character, as a bit set.
type color []uint64

func (c color) has(set int) bool { return c[set/64]&(1<<(set%64)) != 0 }

// colorOf returns the number of the character's color. It adds the color to colors if it is new.
func colorOf(sets []charSet, colors []color, r rune) (uint16, []color) {
	c := make(color, (len(sets)+63)/64)
	for i := range sets {
		if sets[i].contains(r) {
			c[i/64] |= 1 << (i % 64)
		}
	}
	for i := range colors {
		if slices.Equal(colors[i], c) {
			return uint16(i), colors
		}
	}
	return uint16(len(colors)), append(colors, c)
}

// patternBytesMax limits the memory of bracket expressions, each of which is only one token.
const patternBytesMax = 1 << 20

// meter calls the Interrupt of Compile while the memory grows.
type meter struct {
	interrupt Interrupt
	bytes     int64
}

// interrupted carries the error of an Interrupt to Compile by a panic.
type interrupted struct{ error }

func (m *meter) grow(n int64) {
	const interval = 256 << 10
	if m.bytes += n; m.bytes%interval < n && m.interrupt != nil {
		if err := m.interrupt(m.bytes); err != nil {
			panic(interrupted{err})
		}
	}
}

// Compile parses and compiles a regular expression. An error has the type SyntaxError, or comes from interrupt, which may be nil.
func Compile(pattern string, f Flags, interrupt Interrupt) (re *Regexp, err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case SyntaxError:
			re, err = nil, r
		case interrupted:
			re, err = nil, r.error
		default:
			panic(r)
		}
	}()
	if len(pattern) > patternBytesMax {
		return nil, errTooBig
	}
	m := &meter{interrupt: interrupt}
	p := &parser{s: pattern, f: f, meter: m, closed: map[int]*part{}}
	p.prefix()
	p.advance()
	root := p.alternatives()
	if p.tok.kind != tokEnd {
		fail(errParens)
	}
	re = &Regexp{root: root, groups: p.groups, fold: p.f.Fold, alphabet: f.Alphabet, sets: p.sets, conds: p.conds}
	c := compiler{meter: m}
	for _, cond := range re.conds {
		var prog *program
		if cond.lang != nil {
			prog = c.compileLang(cond.lang)
		}
		re.programs = append(re.programs, prog)
	}
	re.number(&c, root)
	for _, p := range c.programs {
		re.size += instBytes * len(p.insts)
	}
	re.size += charBytes * len(pattern)
	for r := range rune(utf8.RuneSelf) {
		re.ascii[r], re.colors = colorOf(re.sets, re.colors, r)
	}
	re.findShortcuts()
	return re, nil
}

// number compiles the automata that dissect uses, for x and all parts in it, and sets part.machine.
func (re *Regexp) number(c *compiler, x *part) {
	x.machine = len(re.programs)
	re.programs = append(re.programs, c.compileLang(x.lang))
	for _, k := range x.kids {
		re.number(c, k)
	}
}

const (
	// instBytes is the size of an inst in bytes.
	instBytes = 16
	// charBytes is the approximate memory for the syntax tree in bytes for each byte of the pattern.
	charBytes = 96
	// tokenBytes is the same for each token.
	tokenBytes = 2 * charBytes
)

// Size returns the approximate memory use of the expression in bytes.
func (re *Regexp) Size() int { return re.size }

// findShortcuts detects expressions that match a single text or are anchored.
func (re *Regexp) findShortcuts() {
	first := re.root.lang
	for first.op == sequence && len(first.subs) > 0 {
		first = first.subs[0]
	}
	re.anchored = first.op == constraint && re.conds[first.cond].kind == textStart
	if re.groups > 0 || re.fold {
		return
	}
	var b strings.Builder
	re.hasLiteral = re.spell(re.root.lang, &b)
	re.literal = b.String()
}

// spell appends the only text that l matches to b. It returns false if l can match other texts.
func (re *Regexp) spell(l *lang, b *strings.Builder) bool {
	switch l.op {
	case sequence:
		return !slices.ContainsFunc(l.subs, func(s *lang) bool { return !re.spell(s, b) })
	case character:
		s := &re.sets[l.set]
		if s.negated || len(s.classes)+len(s.except) > 0 || len(s.ranges) != 1 || s.ranges[0][0] != s.ranges[0][1] {
			return false
		}
		b.WriteRune(s.ranges[0][0])
		return true
	}
	return false
}
