package ltree

import (
	"strings"

	"github.com/spanlite/spanlite/sql/extension/boolquery"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// word is a pattern for one label. It is a part of both query types. Its text is a label that is followed by modifiers.
type word struct {
	label    string
	byParts  bool // %: each part between underscores must match some part of the label
	caseless bool // @
	prefix   bool // *
}

// modifiers are the characters that may follow the label of a word, in the order of the canonical text.
const modifiers = "%@*"

// word reads a word. The label may be empty. text is the canonical text.
func (s *scanner) word() (label token, text string, err error) {
	if label, err = s.label(); err != nil {
		return label, "", err
	}
	written, err := s.while(func(c rune) bool { return strings.ContainsRune(modifiers, c) })
	text = storeHyphens(label.text)
	for _, c := range modifiers {
		if strings.ContainsRune(written.text, c) {
			text += string(c)
		}
	}
	return label, text, err
}

// wordOf returns the word for a canonical text.
func wordOf(text string) (w word) {
	text, w.prefix = strings.CutSuffix(text, "*")
	text, w.caseless = strings.CutSuffix(text, "@")
	w.label, w.byParts = strings.CutSuffix(text, "%")
	return w
}

// matches reports whether a label matches the word.
func (w word) matches(label string, m *types.Meter) (bool, error) {
	pattern := w.label
	if w.caseless {
		pattern, label = strings.ToLower(pattern), strings.ToLower(label)
	}
	if !w.byParts {
		return w.equal(pattern, label), m.Step(1 + len(label))
	}
	steps := 1 + len(pattern)*len(label)
	for part := range fields(pattern, '_') {
		if !w.isPartOf(part, label) {
			return false, m.Step(steps)
		}
	}
	return true, m.Step(steps)
}

func (w word) isPartOf(pattern, label string) bool {
	for part := range fields(label, '_') {
		if w.equal(pattern, part) {
			return true
		}
	}
	return false
}

func (w word) equal(pattern, s string) bool {
	return s == pattern || w.prefix && strings.HasPrefix(s, pattern)
}

// textQuerySyntax is the syntax of the type ltxtquery. The code of an operand is the canonical text of a word.
var textQuerySyntax = &boolquery.Syntax{Spaces: " \t\n\v\f\r", Operand: textQueryOperand}

func textQueryOperand(text string, m *types.Meter) (o boolquery.Operand, rest string, err error) {
	s := scanner{rest: text, meter: m}
	label, text, err := s.word()
	if err != nil {
		return o, "", err
	}
	switch more, err := s.label(); {
	case err != nil:
		return o, "", err
	case label.chars == 0:
		return o, "", sqlstate.New(sqlstate.SyntaxError, "operand syntax error")
	case more.chars > 0:
		return o, "", sqlstate.New(sqlstate.SyntaxError, "modifiers syntax error")
	case len(label.text) > operandBytesMax:
		return o, "", sqlstate.New(sqlstate.InvalidParameterValue, "operand is too long")
	}
	return boolquery.Operand{Text: string(appendText(nil, []byte(text))), Code: text}, s.rest, nil
}

// satisfies reports whether an ltxtquery holds for the labels of p.
func (p path) satisfies(q boolquery.Query, m *types.Meter) (bool, error) {
	return q.Holds(func(code []byte) (bool, error) {
		w := wordOf(string(code))
		for label := range p.labels() {
			if ok, err := w.matches(label, m); ok || err != nil {
				return ok, err
			}
		}
		return false, m.Step(1)
	})
}
