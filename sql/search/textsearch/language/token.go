package language

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
)

// TokenType is the number of a type of tokens, from 1 to len(TokenTypes).
type TokenType uint8

// TokenTypes are the types of tokens in the order of their numbers.
var TokenTypes = [...]struct{ Alias, Description string }{
	{"asciiword", "Word, all ASCII"},
	{"word", "Word, all letters"},
	{"numword", "Word, letters and digits"},
	{"email", "Email address"},
	{"url", "URL"},
	{"host", "Host"},
	{"sfloat", "Scientific notation"},
	{"version", "Version number"},
	{"hword_numpart", "Hyphenated word part, letters and digits"},
	{"hword_part", "Hyphenated word part, all letters"},
	{"hword_asciipart", "Hyphenated word part, all ASCII"},
	{"blank", "Space symbols"},
	{"tag", "XML tag"},
	{"protocol", "Protocol head"},
	{"numhword", "Hyphenated word, letters and digits"},
	{"asciihword", "Hyphenated word, all ASCII"},
	{"hword", "Hyphenated word, all letters"},
	{"url_path", "URL path"},
	{"file", "File or path name"},
	{"float", "Decimal notation"},
	{"int", "Signed integer"},
	{"uint", "Unsigned integer"},
	{"entity", "XML entity"},
}

// The types that the code refers to.
const (
	typeURL              TokenType = 5
	typeHost             TokenType = 6
	typeBlank            TokenType = 12
	typeTag              TokenType = 13
	typeNumberHyphenated TokenType = 15
	typeASCIIHyphenated  TokenType = 16
	typeHyphenated       TokenType = 17
)

// TypeNamed returns the type with an alias. It returns 0 if there is none.
func TypeNamed(alias string) TokenType {
	for i, t := range TokenTypes {
		if t.Alias == alias {
			return TokenType(i + 1)
		}
	}
	return 0
}

// Token is a part of a text. A compound such as foo-bar or example.com/path is followed by tokens for its parts, which have the
// same text once more.
type Token struct {
	Type TokenType
	Text string
}

// Parser divides a text into tokens.
type Parser struct {
	text  string
	at    int
	state state
	step  textsearch.Step
	// hidden says that the text is within <script> or <style>.
	hidden bool
	// hostOnly says that the next host ends before its path, because the whole URL has been a token.
	hostOnly bool
	tries    []try
	// deadEnds are places from which an earlier attempt has found no token. Without them, each word of a_a_a... would read the rest of
	// the text. Only the first character of each block can be a dead end.
	deadEnds map[place]bool
}

// try is a place to which the parser returns if an attempt fails.
type try struct {
	at    int
	state state
	rule  uint8
}

// place is a position in the text with the state of the parser.
type place struct {
	at    int
	state state
}

// passed is the rule of a try that only records a place. If the parser returns to it, the place is a dead end.
const passed = math.MaxUint8

// blockBytes is the distance of the positions that can be dead ends.
const blockBytes = 64

// triesMax limits the attempts within each other, and so the memory of the parser.
const triesMax = 1 << 20

// NewParser returns a parser of a text. It reports the number of characters read to step, which may be nil.
func NewParser(text string, step textsearch.Step) *Parser {
	return &Parser{text: text, state: stateStart, step: step}
}

// Next returns the next token. It returns the zero Token at the end of the text.
func (p *Parser) Next() (Token, error) {
	if p.at >= len(p.text) {
		return Token{}, nil
	}
	p.tries = p.tries[:0]
	start, at, next := p.at, p.at, 0
	for steps := 0; ; steps++ {
		if steps&1023 == 0 && p.step != nil {
			if err := p.step(1024); err != nil {
				return Token{}, err
			}
		}
		block := at / blockBytes
		char, size := utf8.DecodeRuneInString(p.text[at:])
		rules := machine[p.state]
		var r *rule
		for ; next < len(rules); next++ {
			in, skipped, err := p.in(rules[next].class, char, size, at)
			if err != nil {
				return Token{}, err
			}
			if in {
				r = &rules[next]
				at += skipped
				break
			}
		}
		if r == nil {
			t := p.back()
			at, p.state, next = t.at, t.state, int(t.rule)+1
			continue
		}
		if p.state == stateTagName && (r.kind == typeTag || r.class == classSpace) {
			p.hide(p.text[start:at])
		}
		switch r.verb {
		case '?':
			if len(p.tries) == triesMax {
				return Token{}, sqlstate.New(sqlstate.ProgramLimitExceeded, "text is too complex for text search")
			}
			p.tries = append(p.tries, try{at, p.state, uint8(next)})
			at += size
		case ' ':
			at += size
		case '=', '+', '&':
			if r.verb == '+' {
				at += size
			}
			token := Token{r.kind, p.text[start:at]}
			if r.kind == typeSign {
				token = Token{typeBlank, p.text[start : start+1]}
			}
			p.hostOnly = p.hostOnly || r.kind == typeURL
			p.state = r.next
			if r.verb != '&' {
				p.at = start + len(token.Text)
			}
			return token, nil
		}
		p.state, next = r.next, 0
		if at/blockBytes != block && p.isDeadEnd(at) {
			next = len(machine[p.state])
		}
	}
}

// back ends the failed attempt and returns the place at which it began.
func (p *Parser) back() try {
	for {
		last := len(p.tries) - 1
		t := p.tries[last]
		p.tries = p.tries[:last]
		if t.rule != passed {
			return t
		}
		if p.deadEnds == nil {
			p.deadEnds = map[place]bool{}
		}
		p.deadEnds[place{t.at, t.state}] = true
	}
}

// isDeadEnd reports whether an attempt has already failed from here. If not, it records that the current attempt has passed.
func (p *Parser) isDeadEnd(at int) bool {
	if len(p.tries) == 0 || p.hostOnly { // hostOnly changes which rules apply
		return false
	}
	if p.deadEnds[place{at, p.state}] {
		return true
	}
	if len(p.tries) < triesMax/2 {
		p.tries = append(p.tries, try{at, p.state, passed})
	}
	return false
}

// in reports whether a class contains the character at a position. The size of the character is 0 at the end of the text. skipped
// is the length of a host name.
func (p *Parser) in(c class, char rune, size, at int) (in bool, skipped int, err error) {
	switch c {
	case classAny:
		return true, 0, nil
	case classStop:
		in, p.hostOnly = p.hostOnly, false
		return in, 0, nil
	case classHostname:
		skipped, err = p.host(at)
		return skipped > 0, skipped, err
	}
	if size == 0 {
		return false, 0, nil
	}
	switch c {
	case classASCII:
		in = char < 0x80 && isLetter(char)
	case classLetter:
		in = isLetter(char)
	case classDigit:
		in = isDigit(char)
	case classAlnum:
		in = isLetter(char) || isDigit(char)
	case classHex:
		in = isDigit(char) || 'a' <= char|0x20 && char|0x20 <= 'f'
	case classMark:
		in = char == 0 || char >= 0x80 && unicode.IsMark(char)
	case classSpace:
		in = isSpace(char)
	case classURL:
		in = ' ' < char && char < 0x7F && !strings.ContainsRune("\"<>\\^`{|}", char)
	case classChar:
		in = true
	case classHidden:
		in = p.hidden
	default:
		in = char == rune(c)
	}
	return in, 0, nil
}

// host returns the length of the host name that begins at a position, or 0.
func (p *Parser) host(at int) (int, error) {
	if err := stackdepth.Check(); err != nil {
		return 0, err
	}
	inner := NewParser(p.text[at:], p.step)
	inner.hostOnly = true
	t, err := inner.Next()
	if t.Type != typeHost {
		return 0, err
	}
	return len(t.Text), nil
}

// hide notes whether a tag begins or ends a text that is not for readers.
func (p *Parser) hide(tag string) {
	switch strings.ToLower(tag) {
	case "<script", "<style":
		p.hidden = true
	case "</script", "</style":
		p.hidden = false
	}
}

// isLetter reports whether the C library of a PostgreSQL server counts a character among the letters. Digits of other scripts are
// letters, too.
func isLetter(r rune) bool {
	if r < 0x80 {
		return 'a' <= r|0x20 && r|0x20 <= 'z'
	}
	return unicode.In(r, unicode.L, unicode.Nl, unicode.Other_Alphabetic, unicode.Nd)
}

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

func isSpace(r rune) bool {
	switch r {
	case 0x85, 0xA0, 0x2007, 0x202F:
		return false
	}
	return unicode.IsSpace(r)
}
