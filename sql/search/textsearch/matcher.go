package textsearch

import "strings"

// A Matcher compares one query with any number of encoded documents. It decodes only the lexemes that the query needs, and reuses
// its buffers. It is not safe for concurrent use.
type Matcher struct {
	query *Query
	step  Step
	// operands has one operand for each distinct word of the query, sorted by word. prefix[i] is set if the query also searches for
	// the word of operands[i] as a prefix.
	operands []*Query
	prefix   []bool

	// doc has the decoded lexemes of the current document. Their positions are slices of positions.
	doc       Vector
	positions []Position

	eval  evaluator
	err   error        // the first error of step in the current evaluation
	found [][]Position // buffer of rankPairs
	cover *cover       // state of RankCover; nil before its first call
}

// NewMatcher returns a Matcher for q. It reports its work to step.
func NewMatcher(q *Query, step Step) *Matcher {
	m := &Matcher{query: q, step: step, operands: q.operands()}
	m.prefix = make([]bool, len(m.operands))
	for n := range q.Nodes() {
		if n.Op == Operand && n.Prefix {
			m.prefix[indexOfWord(m.operands, n.Word)] = true
		}
	}
	m.eval.find = m.locate
	return m
}

// Matches reports whether an encoded document matches the query.
func (m *Matcher) Matches(doc string) (bool, error) {
	m.err = m.decode(doc, false)
	if m.err != nil {
		return false, m.err
	}
	found := m.eval.matches(m.query)
	return found, m.err
}

// locate is the Finder for the current document.
func (m *Matcher) locate(operand *Query, places *Places) Answer {
	if m.err != nil {
		return No
	}
	answer, work := m.doc.locate(operand, places), 1
	if places != nil {
		work += len(places.At)
	}
	m.err = m.step(work)
	return answer
}

// decode makes doc the current document. Unless all is set, it keeps only the lexemes that match an operand. It always keeps the
// first lexeme, so that the result is empty only if doc is.
func (m *Matcher) decode(doc string, all bool) error {
	m.doc, m.positions = m.doc[:0], m.positions[:0]
	next := 0 // operands before this one cannot match the remaining lexemes
	for rest := doc[vectorHeaderBytes:]; rest != ""; {
		var l EncodedLexeme
		l, rest = cutLexeme(rest)
		wanted := all || len(m.doc) == 0
		for ; !wanted; next++ {
			if next == len(m.operands) {
				return m.step(len(doc) + next)
			}
			word := m.operands[next].Word
			order := strings.Compare(l.Word, word)
			if wanted = order == 0 || m.prefix[next] && strings.HasPrefix(l.Word, word); wanted || order < 0 {
				break
			}
		}
		if wanted {
			start := len(m.positions)
			m.positions = l.appendPositions(m.positions)
			m.doc = append(m.doc, Lexeme{Word: l.Word, Positions: m.positions[start:]})
		}
	}
	return m.step(len(doc) + len(m.operands))
}
