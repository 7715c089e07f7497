package regex

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/lists"
)

// lang is a language: the set of texts that a part of the expression can match. It has no information about groups.
type lang struct {
	op       langOp
	subs     []*lang // operands; repeated has one
	set      int     // index in parser.sets
	cond     int     // index in parser.conds
	min, max int     // counts of repeated; a negative max means unbounded
}

type langOp uint8

const (
	sequence langOp = iota // a sequence without operands is the empty text
	character
	choice
	repeated
	constraint
)

// condKind is the kind of a constraint. A constraint is a condition on a position in the text.
type condKind uint8

const (
	textStart condKind = iota
	textEnd
	lineStart
	lineEnd
	wordStart
	wordEnd
	wordBoundary
	notWordBoundary
	ahead
	notAhead
	behind
	notBehind
)

type cond struct {
	kind condKind
	lang *lang // set for look-around
}

// traits describe the preference of a part and what it contains.
type traits uint8

const (
	long  traits = 1 << iota // prefers the longest match
	short                    // prefers the shortest
	mixed                    // has parts with different preferences
	captures
	backrefs
)

const preference = long | short

// inner returns the traits that an enclosing part inherits: all except the preference. Parts with both preferences are mixed.
func (t traits) inner() traits {
	if t&preference == preference {
		t |= mixed
	}
	return t &^ preference
}

// combine returns the traits of a followed by b. The preference of a has priority.
func combine(a, b traits) traits {
	p := cmp.Or(a&preference, b&preference)
	return (a | b).inner() | p
}

// structured reports whether finding a match requires a dissection of the part.
func (t traits) structured() bool { return t&(mixed|captures|backrefs) != 0 }

// part is a node of the tree that dissect uses to divide a match.
type part struct {
	op partOp
	traits
	lang     *lang
	kids     []*part
	capture  int // number of the group that this part captures, or 0
	group    int // number of the group that a back reference refers to
	min, max int // counts of loops and back references
	machine  int // index in Regexp.programs
}

type partOp uint8

const (
	leaf partOp = iota // needs no dissection
	pair               // the first kid followed by the second
	either
	loop
	backref
)

type parser struct {
	lexer
	meter *meter
	tok   token
	sets  []charSet
	conds []cond
	// closed has the groups that back references can refer to.
	closed map[int]*part
	looks  int // nesting of look-around, in which groups do not capture
	parens int
	depth  int
	tokens int
	// atoms counts the parts that need at least one instruction.
	atoms int
}

// fail ends parsing. Compile recovers from the panic.
func fail(err SyntaxError) { panic(err) }

// depthMax is the maximum nesting of parentheses.
const depthMax = 1000

// tokensMax limits the syntax tree, also if it has few atoms. An atom comes with a quantifier, a parenthesis and a bar at most.
const tokensMax = 4 * instsMax

func (p *parser) advance() {
	if p.tokens++; p.tokens > tokensMax {
		fail(errTooBig)
	}
	p.meter.grow(tokenBytes)
	p.tok = p.next()
}

// setsMax is the maximum number of character sets. The time to determine the color of a character is proportional to it.
const setsMax = 10_000

func (p *parser) set(s charSet) *lang {
	s.fold, s.alphabet = p.f.Fold, p.f.Alphabet
	for i := range p.sets {
		if p.sets[i].equal(&s) {
			return &lang{op: character, set: i}
		}
	}
	if len(p.sets) == setsMax {
		fail(errTooBig)
	}
	p.sets = append(p.sets, s)
	return &lang{op: character, set: len(p.sets) - 1}
}

// condsMax is the maximum number of constraints in an expression. A machine stores their truth values in a 64-bit word.
const condsMax = 64

func (p *parser) constraint(c cond) *lang {
	if c.lang == nil {
		for i := range p.conds {
			if p.conds[i] == c {
				return &lang{op: constraint, cond: i}
			}
		}
	}
	if len(p.conds) == condsMax {
		fail(errTooBig)
	}
	p.conds = append(p.conds, c)
	return &lang{op: constraint, cond: len(p.conds) - 1}
}

// alternatives parses branches up to a closing parenthesis or the end.
func (p *parser) alternatives() *part {
	p.depth++
	if p.depth > depthMax {
		fail(errTooBig)
	}
	defer func() { p.depth-- }()
	all := &part{op: either, traits: long, lang: &lang{op: choice}}
	for {
		b := p.branch()
		all.kids = append(all.kids, b)
		all.lang.subs = append(all.lang.subs, b.lang)
		all.traits |= (all.traits | b.traits).inner()
		if p.tok.kind != tokOr {
			break
		}
		p.advance()
	}
	switch {
	case len(all.kids) == 1:
		return all.kids[0]
	case !all.structured():
		all.op, all.kids = leaf, nil
	}
	return all
}

func (p *parser) branchEnds() bool {
	switch p.tok.kind {
	case tokEnd, tokOr:
		return true
	case tokClose:
		return p.parens > 0 || p.f.Syntax != Extended // an unmatched ) is a character in Extended
	}
	return false
}

// branch parses one alternative. It combines leading atoms that need no dissection into one leaf. If other atoms follow, the
// result is a pair of this leaf and the rest.
func (p *parser) branch() *part {
	head := &part{lang: &lang{op: sequence}}
	for !p.branchEnds() {
		if p.tok.kind == tokAssert || p.tok.kind == tokLook {
			head.lang.subs = append(head.lang.subs, p.assertion())
			continue
		}
		x := p.atom()
		lo, hi, prefer := 1, 1, traits(0)
		if p.tok.kind == tokRepeat {
			lo, hi, prefer = p.tok.min, p.tok.max, p.tok.prefer
			p.advance()
		}
		if hi == 0 { // x{0} matches the empty text, but its groups can still be referred to
			continue
		}
		t := head.traits | prefer | x.traits
		if x.capture == 0 && x.op != backref && !t.inner().structured() {
			head.lang.subs = append(head.lang.subs, repeat(x.lang, lo, hi))
			head.traits = t
			continue
		}
		return p.rest(head, quantified(x, lo, hi, prefer))
	}
	return head
}

// rest parses the branch after x. It returns the complete branch: head, x and the rest.
func (p *parser) rest(head, x *part) *part {
	if !p.branchEnds() {
		r := p.branch()
		if x.op == leaf && x.capture == 0 && r.op == leaf && !(x.traits | r.traits).inner().structured() {
			x = &part{traits: combine(x.traits, r.traits), lang: follow(x.lang, r.lang)}
		} else {
			x = pairOf(x, r)
		}
	}
	if len(head.lang.subs) == 0 {
		return x
	}
	return pairOf(head, x)
}

func pairOf(a, b *part) *part {
	return &part{op: pair, traits: combine(a.traits, b.traits), lang: follow(a.lang, b.lang), kids: []*part{a, b}}
}

func follow(a, b *lang) *lang { return &lang{op: sequence, subs: []*lang{a, b}} }

func repeat(l *lang, lo, hi int) *lang {
	if lo == 1 && hi == 1 {
		return l
	}
	return &lang{op: repeated, subs: []*lang{l}, min: lo, max: hi}
}

// quantified returns the repetition of x.
func quantified(x *part, lo, hi int, prefer traits) *part {
	t := combine(prefer, x.traits)
	wants := x.traits & (preference | mixed)
	switch {
	case x.op == backref && x.capture == 0:
		x.min, x.max, x.traits, x.lang = lo, hi, x.traits|t, repeat(x.lang, lo, hi)
		return x
	case lo == 1 && hi == 1 && (prefer == 0 || wants == 0 || prefer == wants):
		return x
	case x.traits&(captures|backrefs) == 0:
		return &part{traits: t, lang: repeat(x.lang, lo, hi)}
	case lo > 0 && x.traits&backrefs == 0:
		// Only the groups of the last iteration count, so the iterations before it form a leaf.
		others := hi
		if hi > 0 {
			others--
		}
		before := &part{traits: t & preference, lang: repeat(x.lang, lo-1, others)}
		both := pairOf(before, x)
		both.traits = t
		return both
	}
	return &part{op: loop, traits: t, lang: repeat(x.lang, lo, hi), kids: []*part{x}, min: lo, max: hi}
}

// assertion parses a constraint.
func (p *parser) assertion() *lang {
	t := p.tok
	if t.kind == tokAssert {
		p.advance()
		return p.constraint(cond{kind: t.cond})
	}
	p.looks++
	p.parens++
	p.advance()
	l := p.alternatives().lang
	p.closeParen()
	p.looks--
	return p.constraint(cond{kind: t.cond, lang: l})
}

func (p *parser) closeParen() {
	if p.tok.kind != tokClose {
		fail(errParens)
	}
	p.parens--
	p.advance()
}

// count adds one to the number of atoms. It fails if there are too many. The number grows exponentially if groups with back
// references are themselves referred to.
func (p *parser) count() {
	p.atoms++
	if p.atoms > instsMax {
		fail(errTooBig)
	}
}

// atom parses an expression that a quantifier can follow.
func (p *parser) atom() *part {
	p.count()
	t := p.tok
	switch t.kind {
	case tokSet:
		p.advance()
		return &part{lang: p.set(t.set)}
	case tokClose: // an unmatched parenthesis in the extended syntax
		p.advance()
		return &part{lang: p.set(oneChar(')'))}
	case tokOpen:
		group := 0
		if t.capture && p.looks == 0 {
			p.groups++
			group = p.groups
		}
		p.parens++
		p.advance()
		x := p.alternatives()
		p.closeParen()
		if group == 0 {
			return x
		}
		if x.capture != 0 || x.op == backref { // ((x)) has two groups
			x = &part{op: either, traits: x.traits, lang: x.lang, kids: []*part{x}}
		}
		x.capture = group
		x.traits |= captures
		p.closed[group] = x
		return x
	case tokBackref:
		g := p.closed[t.group]
		if g == nil || p.looks > 0 {
			fail(errBackref)
		}
		p.advance()
		return &part{op: backref, traits: backrefs, lang: p.unconstrained(g.lang), group: t.group, min: 1, max: 1}
	}
	fail(errOperand)
	return nil
}

// unconstrained returns the language without constraints. A back reference repeats the text of a group, but not its position.
func (p *parser) unconstrained(l *lang) *lang {
	p.count()
	if l.op == constraint {
		return &lang{op: sequence}
	}
	c := *l
	c.subs = lists.Map(l.subs, p.unconstrained)
	return &c
}
