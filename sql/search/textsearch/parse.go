package textsearch

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
)

// Syntax is the language of a query.
type Syntax uint8

const (
	// Standard has the operators ! & | <-> <N>, parentheses, and :*ABCD after a word.
	Standard Syntax = iota
	// Web is what search engines accept: "a phrase", -word, and the word "or". It never fails.
	Web
)

// An Interpreter turns a word of a query into lexemes. It returns nil if the word is to be ignored. The Query that it gets is an
// Operand. Words in double quotes (Web) can contain white space.
type Interpreter func(word *Query) (*Query, error)

// ParseQuery reads the text form of a query. Its words are taken as they are.
func ParseQuery(text string) (*Query, error) {
	return Parse(text, Standard, func(word *Query) (*Query, error) { return word, nil })
}

// operatorCharacters are the first characters of operators and parentheses. They end a word.
const operatorCharacters = "!&|()<"

// Parse reads a query whose words still need dictionaries. Operators without arguments disappear with the words that interpret
// ignores, and phrases keep the distances between the others. A nil result has no lexemes.
func Parse(text string, syntax Syntax, interpret Interpreter) (*Query, error) {
	p := parser{text: text, typeName: "tsquery", delimiters: operatorCharacters, interpret: interpret}
	if syntax == Web {
		p.scanner.delimiters += `"`
		p.scanner.plain = true
		return p.web()
	}
	q, err := p.expression(true)
	if err != nil {
		return nil, err
	}
	return finish(q)
}

func finish(q *Query) (*Query, error) {
	if err := q.checkDepth(); err != nil {
		return nil, err
	}
	q, _, _ = removeStops(q)
	return q, nil
}

// checkDepth returns an error if q is too deep for the functions that walk it. The parser needs no recursion for 'a & b & c ...'.
func (q *Query) checkDepth() error {
	if q == nil || q.Op == Operand {
		return nil
	}
	if err := stackdepth.Check(); err != nil {
		return err
	}
	if err := q.Left.checkDepth(); err != nil {
		return err
	}
	return q.Right.checkDepth()
}

type parser struct {
	scanner
	interpret Interpreter
	depth     int // of parentheses
	wordBytes int // total length of the lexemes, with an end mark for each
}

// pending has the operators that wait for their right argument, and the arguments found so far.
type pending struct {
	operators []Query
	arguments []*Query
}

// operatorsMax is the maximum number of operators that wait for an argument. PostgreSQL has the same limit.
const operatorsMax = 32

func (s *pending) push(op Op, distance int) error {
	s.reduce(op)
	if len(s.operators) == operatorsMax {
		return sqlstate.New(sqlstate.InternalError, "tsquery stack too small")
	}
	s.operators = append(s.operators, Query{Op: op, Distance: distance})
	return nil
}

// reduce gives waiting operators their arguments, down to the first that binds less than next.
func (s *pending) reduce(next Op) {
	for len(s.operators) > 0 {
		q := s.operators[len(s.operators)-1]
		if next == Not || next.priority() > q.Op.priority() {
			return
		}
		s.operators = s.operators[:len(s.operators)-1]
		q.Right = s.pop()
		if q.Op != Not {
			q.Left = s.pop()
		}
		s.arguments = append(s.arguments, &q)
	}
}

func (s *pending) pop() *Query {
	last := len(s.arguments) - 1
	q := s.arguments[last]
	s.arguments = s.arguments[:last]
	return q
}

// result returns the whole expression.
func (s *pending) result() *Query {
	s.reduce(Or)
	return s.arguments[0]
}

// operand adds a word.
func (p *parser) operand(s *pending, word *Query) error {
	q, err := p.interpret(word)
	if err != nil {
		return err
	}
	if q == nil {
		q = &Query{Op: stop}
	}
	for n := range q.Nodes() {
		if len(n.Word) > WordBytesMax {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, `word is too long in tsquery: "%s"`, p.text)
		}
		if p.wordBytes >= vectorBytesMax {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, `value is too big in tsquery: "%s"`, p.text)
		}
		if n.Op == Operand {
			p.wordBytes += len(n.Word) + 1
		}
	}
	s.arguments = append(s.arguments, q)
	return nil
}

// expression reads up to the end or a closing parenthesis. Only the whole text may be empty.
func (p *parser) expression(first bool) (*Query, error) {
	if err := stackdepth.Check(); err != nil {
		return nil, err
	}
	var s pending
	for {
		// Before an argument.
		p.skipSpace()
		switch p.peek() {
		case '!':
			p.at++
			first = false
			if err := s.push(Not, 0); err != nil {
				return nil, err
			}
			continue
		case '(':
			p.at++
			p.depth++
			q, err := p.expression(false)
			if err != nil {
				return nil, err
			}
			s.arguments = append(s.arguments, q)
		case ':':
			return nil, p.errSyntax()
		case 0:
			if first {
				return nil, nil
			}
			return nil, sqlstate.New(sqlstate.SyntaxError, `no operand in tsquery: "%s"`, p.text)
		default:
			word, _, err := p.word()
			if err != nil {
				return nil, err
			}
			q := &Query{Word: word}
			p.modifiers(q)
			if err := p.operand(&s, q); err != nil {
				return nil, err
			}
		}
		first = false
		// After an argument.
		p.skipSpace()
		op, distance := Phrase, 0
		switch c := p.peek(); c {
		case '&':
			op = And
			p.at++
		case '|':
			op = Or
			p.at++
		case 0, ')':
			if (c == ')') != (p.depth > 0) {
				return nil, p.errSyntax()
			}
			if c == ')' {
				p.at++
				p.depth--
			}
			return s.result(), nil
		default:
			var err error
			if distance, err = p.phrase(); err != nil {
				return nil, err
			}
		}
		if err := s.push(op, distance); err != nil {
			return nil, err
		}
	}
}

// modifiers reads the prefix flag and the weights of a word, such as :*AB.
func (p *parser) modifiers(q *Query) {
	if p.peek() != ':' {
		return
	}
	for p.at++; ; p.at++ {
		if w, ok := ParseWeight(p.peek()); ok {
			q.Weights |= 1 << w
		} else if p.peek() == '*' {
			q.Prefix = true
		} else {
			return
		}
	}
}

// phrase reads the operator <-> or <N> and returns its distance.
func (p *parser) phrase() (distance int, err error) {
	rest, ok := strings.CutPrefix(p.text[p.at:], "<")
	inner, after, closed := strings.Cut(rest, ">")
	if !ok || !closed || after == "" || inner == "" || inner != "-" && strings.Trim(inner, "0123456789") != "" {
		return 0, p.errSyntax()
	}
	distance = 1
	if inner != "-" {
		if distance, err = strconv.Atoi(inner); err != nil || distance > DistanceMax {
			return 0, ErrDistance()
		}
	}
	p.at += len(inner) + 2
	return distance, nil
}

// DistanceMax is the maximum distance in a phrase.
const DistanceMax = PositionMax + 1

// ErrDistance is the error for a distance that is negative or above DistanceMax.
func ErrDistance() error {
	return sqlstate.New(sqlstate.InvalidParameterValue,
		"distance in phrase operator must be an integer value between zero and %d inclusive", DistanceMax)
}

// web reads a query in the syntax of search engines.
func (p *parser) web() (*Query, error) {
	var s pending
	skip := func(characters string) {
		for p.peek() != 0 && (isSpace(p.peek()) || strings.IndexByte(characters, p.peek()) >= 0) {
			p.at++
		}
	}
	for first := true; ; first = false {
		// Before an argument.
		for {
			skip(operatorCharacters)
			if p.peek() != '-' {
				break
			}
			p.at++
			first = false
			if err := s.push(Not, 0); err != nil {
				return nil, err
			}
		}
		q := &Query{}
		switch p.peek() {
		case 0:
			if first {
				return nil, nil
			}
			s.arguments = append(s.arguments, &Query{Op: stop})
			return finish(s.result())
		case '"':
			quoted, _, _ := strings.Cut(p.text[p.at+1:], `"`)
			p.at = min(p.at+len(quoted)+2, len(p.text))
			q.Word = quoted
		default:
			word, _, err := p.word()
			if err != nil {
				return nil, err
			}
			q.Word = word
		}
		if err := p.operand(&s, q); err != nil {
			return nil, err
		}
		// After an argument.
		op := And
		for skip(""); ; skip("") {
			if p.or() {
				op = Or
				break
			}
			if c := p.peek(); c == 0 || strings.IndexByte(operatorCharacters, c) < 0 {
				break
			}
			p.at++
		}
		if p.peek() == 0 {
			return finish(s.result())
		}
		if err := s.push(op, 0); err != nil {
			return nil, err
		}
	}
}

// or skips the word "or" if it is an operator: something follows it that does not belong to the word.
func (p *parser) or() bool {
	rest := p.text[p.at:]
	if len(rest) < 3 || !strings.EqualFold(rest[:2], "or") {
		return false
	}
	c, size := utf8.DecodeRuneInString(rest[2:])
	if c == '-' || c == '_' || unicode.IsLetter(c) || unicode.IsDigit(c) || strings.TrimLeft(rest[2+size:], " \t\n\v\f\r") == "" {
		return false
	}
	p.at += 2
	return true
}

// removeStops removes ignored words and the operators that lose an argument. addLeft and addRight are the distances that the phrases
// to the left and right of q must add, so that 'a <-> the <-> b' becomes 'a <2> b'. If nothing remains of q, both are equal and
// stand for the same words.
func removeStops(q *Query) (rest *Query, addLeft, addRight int) {
	if q == nil || q.Op == Operand {
		return q, 0, 0
	}
	if q.Op == stop {
		return nil, 0, 0
	}
	right, rightBefore, rightAfter := removeStops(q.Right)
	if q.Op == Not {
		return Negate(right), rightBefore, rightAfter
	}
	left, leftBefore, leftAfter := removeStops(q.Left)
	phrase := q.Op == Phrase
	switch {
	case left == nil && right == nil:
		if phrase {
			n := leftBefore + q.Distance + rightBefore
			return nil, n, n
		}
		n := max(leftBefore, rightBefore)
		return nil, n, n
	case left == nil:
		if phrase {
			rightBefore += leftBefore + q.Distance
		}
		return right, rightBefore, rightAfter
	case right == nil:
		if phrase {
			leftAfter += q.Distance + rightAfter
		}
		return left, leftBefore, leftAfter
	case phrase:
		return Join(Phrase, left, right, q.Distance+leftAfter+rightBefore), leftBefore, rightAfter
	}
	return Join(q.Op, left, right, 0), 0, 0
}
