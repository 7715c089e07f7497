package textsearch

import (
	"math"
	"slices"
	"sort"
)

// Terms has the places of the parts of a query that must all occur in a match. A part is a word, a phrase, or a choice of these.
type Terms []Places

// Terms returns the terms of the query in a document, or nil if the document does not match. Negations have no terms. step is
// called before each look-up in the document, and with the size of each new term.
func (q *Query) Terms(find Finder, step Step) (Terms, error) {
	if q == nil {
		return nil, nil
	}
	terms, _, err := (&evaluator{find: find}).terms(q, step)
	return terms, err
}

// terms converts the query to a conjunction of choices.
func (e *evaluator) terms(q *Query, step Step) (_ Terms, matches bool, _ error) {
	if err := step(1); err != nil {
		return nil, false, err
	}
	switch q.Op {
	case Not:
		return nil, !e.matches(q.Right), nil
	case Operand, Phrase:
		var p Places
		if matches = e.locate(q, &p) == Yes; !matches || p.Except {
			return nil, matches, nil
		}
		return Terms{p}, true, nil
	}
	left, inLeft, err := e.terms(q.Left, step)
	if err != nil {
		return nil, false, err
	}
	right, inRight, err := e.terms(q.Right, step)
	switch {
	case err != nil || q.Op == And && !(inLeft && inRight):
		return nil, false, err
	case q.Op == And || left == nil || right == nil:
		return append(left, right...), inLeft || inRight, nil
	}
	// (a & b) | c is (a | c) & (b | c).
	var choices Terms
	for _, l := range left {
		for _, r := range right {
			if len(choices) == termsMax {
				return choices, true, nil
			}
			if err := step(len(l.At) + len(r.At)); err != nil {
				return nil, false, err
			}
			at := slices.Concat(l.At, r.At)
			slices.Sort(at)
			choices = append(choices, Places{At: slices.Compact(at), width: max(l.width, r.width)})
		}
	}
	return choices, true, nil
}

// termsMax limits the terms of a choice, whose number can grow exponentially. Without the further ones, a span may fail to match.
const termsMax = 256

// Span returns the earliest and shortest range of positions from start on in which each term occurs. ok is false if there is none.
func (terms Terms) Span(start int) (first, last int, ok bool) {
	for _, t := range terms {
		i := sort.SearchInts(t.At, start)
		if i == len(t.At) {
			return 0, 0, false
		}
		last = max(last, t.At[i])
	}
	first = math.MaxInt
	for _, t := range terms {
		i := sort.SearchInts(t.At, last+t.width+1) - 1 // the last occurrence that begins in the range
		first = min(first, t.At[i]-t.width)
	}
	return max(first, start), last, len(terms) > 0
}
