package boolquery

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/types"
)

// Syntax describes the operands of a query language.
type Syntax struct {
	// Spaces are the characters that may precede an operand. Only blanks may follow it.
	Spaces string
	// Operand reads the operand at the beginning of s, and returns the rest of s. It returns an error if there is no operand.
	Operand func(s string, m *types.Meter) (o Operand, rest string, err error)
}

// Operand is an operand in two forms. Format prints Text, and the methods of Query pass Code to their callers.
type Operand struct{ Text, Code string }

// SyntaxError returns the error for a malformed query.
func SyntaxError() error { return sqlstate.New(sqlstate.SyntaxError, "syntax error") }

// node is a node of a syntax tree. A negation has only a right child.
type node struct {
	op          byte
	operand     Operand
	left, right *node
}

// treeBytesPerByte is the memory that a tree may need for each byte of its text.
const treeBytesPerByte = 80

// Parse returns the Query for a text. The operator ! has the highest precedence, and | the lowest.
func (s *Syntax) Parse(text string, m *types.Meter) ([]byte, error) {
	if err := m.Room(treeBytesPerByte * int64(len(text))); err != nil {
		return nil, err
	}
	p := parser{syntax: s, rest: text, meter: m}
	tree, err := p.disjunction()
	if err != nil {
		return nil, err
	}
	if p.rest != "" {
		return nil, SyntaxError()
	}
	w := writer{meter: m}
	if err := w.write(tree, false); err != nil {
		return nil, err
	}
	return append(appendField(nil, w.text.String()), w.program...), nil
}

type parser struct {
	syntax *Syntax
	rest   string
	meter  *types.Meter
}

// accept skips spaces. It then consumes c and returns true if c is the next character.
func (p *parser) accept(spaces string, c byte) (found bool) {
	p.rest, found = strings.CutPrefix(strings.TrimLeft(p.rest, spaces), string(c))
	return found
}

func (p *parser) disjunction() (*node, error) { return p.chain(opOr, p.conjunction) }
func (p *parser) conjunction() (*node, error) { return p.chain(opAnd, p.factor) }

// chain reads part {op part} as a left-associative tree.
func (p *parser) chain(op byte, part func() (*node, error)) (*node, error) {
	n, err := part()
	for err == nil && p.accept(" ", op) {
		n = &node{op: op, left: n}
		n.right, err = part()
	}
	return n, err
}

// factor reads an operand, a negation or a query in parentheses.
func (p *parser) factor() (n *node, err error) {
	if err := checkLimits(p.meter); err != nil {
		return nil, err
	}
	switch {
	case p.accept(p.syntax.Spaces, opNot):
		n = &node{op: opNot}
		n.right, err = p.factor()
	case p.accept(p.syntax.Spaces, '('):
		if n, err = p.disjunction(); err == nil && !p.accept(" ", ')') {
			err = SyntaxError()
		}
	default:
		n = &node{op: opOperand}
		n.operand, p.rest, err = p.syntax.Operand(p.rest, p.meter)
	}
	return n, err
}

// checkLimits limits the depth and the time of a recursive function.
func checkLimits(m *types.Meter) error {
	if err := stackdepth.Check(); err != nil {
		return err
	}
	return m.Step(1)
}

// writer makes the text and the program of a tree.
type writer struct {
	text    strings.Builder
	program []byte
	meter   *types.Meter
}

func (w *writer) write(n *node, parenthesized bool) error {
	if err := checkLimits(w.meter); err != nil {
		return err
	}
	if n.op == opOperand {
		w.text.WriteString(n.operand.Text)
		w.program = appendField(append(w.program, opOperand), n.operand.Code)
		return nil
	}
	if parenthesized {
		w.text.WriteString("( ")
	}
	if n.op == opNot {
		w.text.WriteByte(opNot)
	} else {
		if err := w.write(n.left, n.left.op == opOr); err != nil {
			return err
		}
		w.text.Write([]byte{' ', n.op, ' '})
	}
	if err := w.write(n.right, n.op == opNot || n.right.op == opOr); err != nil {
		return err
	}
	if parenthesized {
		w.text.WriteString(" )")
	}
	w.program = append(w.program, n.op)
	return nil
}
