// Package boolquery implements queries that combine operands with & (and), | (or), ! (not) and parentheses. The types ltxtquery and
// query_int are such queries. They differ only in their operands, which a Syntax describes.
//
// A query is parsed once and then tested against many rows. So its value has two parts: the text in PostgreSQL's layout, and a program
// in postfix order. Only the parser is recursive.
//
//	+------------------------------+------+---------+
//	| length of the text (uvarint) | text | program |
//	+------------------------------+------+---------+
//
// An instruction of the program is one of the bytes '&', '|' and '!', or an operand. Its code is any encoding that the Syntax chooses:
//
//	+-----+------------------+------+
//	| 'v' | length (uvarint) | code |
//	+-----+------------------+------+
package boolquery

import (
	"encoding/binary"

	"github.com/spanlite/spanlite/sql/search/inverted"
)

// The instructions of a program.
const (
	opOperand = 'v'
	opNot     = '!'
	opAnd     = '&'
	opOr      = '|'
)

// Query is a value that Syntax.Parse has returned.
type Query []byte

// Format appends the text of a query.
func Format(dst, query []byte) []byte {
	text, _ := cutField(query)
	return append(dst, text...)
}

// appendField appends a length and a text.
func appendField(dst []byte, field string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(field))), field...)
}

// cutField reads a field that appendField has written.
func cutField(b []byte) (field, rest []byte) {
	n, size := binary.Uvarint(b)
	return b[size:][:n], b[size:][n:]
}

// instructions iterates over the program. Only operands have a code.
func (q Query) instructions(yield func(op byte, code []byte) bool) {
	for _, program := cutField(q); len(program) > 0; {
		var code []byte
		op := program[0]
		program = program[1:]
		if op == opOperand {
			code, program = cutField(program)
		}
		if !yield(op, code) {
			return
		}
	}
}

// Holds reports whether the query is true. It calls has for the code of each operand, and has must report its work to a types.Meter.
func (q Query) Holds(has func(code []byte) (bool, error)) (bool, error) {
	stack := make([]bool, 0, 32)
	for op, code := range q.instructions {
		switch top := len(stack) - 1; op {
		case opOperand:
			found, err := has(code)
			if err != nil {
				return false, err
			}
			stack = append(stack, found)
		case opNot:
			stack[top] = !stack[top]
		case opAnd:
			stack = append(stack[:top-1], stack[top-1] && stack[top])
		case opOr:
			stack = append(stack[:top-1], stack[top-1] || stack[top])
		}
	}
	return stack[0], nil
}

// searchOperandsMax limits the time of Search, which is quadratic and cannot be canceled. A longer query reads all rows.
const searchOperandsMax = 1000

// Search returns a search that finds at least the rows for which the query holds. find returns such a search for an operand.
func (q Query) Search(find func(code []byte) inverted.Search) inverted.Search {
	var stack []inverted.Search
	operands := 0
	for op, code := range q.instructions {
		switch top := len(stack) - 1; op {
		case opOperand:
			operands++
			if operands > searchOperandsMax {
				return inverted.Everything
			}
			stack = append(stack, find(code))
		case opNot: // an index does not list the rows that lack a key
			stack[top] = inverted.Everything
		case opAnd:
			stack = append(stack[:top-1], inverted.All(stack[top-1:]...))
		case opOr:
			stack = append(stack[:top-1], inverted.Any(stack[top-1:]...))
		}
	}
	return stack[0]
}
