package textsearch

import "slices"

// Answer says whether a document has an operand.
type Answer uint8

// The answers. Maybe means that the document has it, but not its positions.
const (
	No Answer = iota
	Maybe
	Yes
)

// Places are the positions at which a part of a phrase matches.
type Places struct {
	// At has numbers in ascending order without duplicates. If the match has several words, they are the positions of the last one.
	At []int
	// Except says that the part matches everywhere except At.
	Except bool
	// width is the distance from the first to the last word of the match.
	width int
}

// A Finder looks for an operand of a query in a document. If places is not nil, the caller also needs the positions. The Finder then
// appends them to places.At and returns Yes, or returns Maybe if it does not know them.
type Finder func(operand *Query, places *Places) Answer

// Evaluate reports whether a document matches the query. Phrases do not match if positions are missing.
func (q *Query) Evaluate(find Finder) bool { return (&evaluator{find: find}).matches(q) }

// evaluator evaluates queries. It reuses the memory of positions.
type evaluator struct {
	find Finder
	// places[:used] is a stack. The remaining elements are kept for reuse.
	places []*Places
	used   int
}

// push puts empty Places on the stack and returns them.
func (e *evaluator) push() *Places {
	if e.used == len(e.places) {
		e.places = append(e.places, new(Places))
	}
	p := e.places[e.used]
	e.used++
	p.clear()
	return p
}

func (p *Places) clear() { *p = Places{At: p.At[:0]} }

func (e *evaluator) matches(q *Query) bool {
	if q == nil {
		return false
	}
	switch q.Op {
	case Operand:
		return e.find(q, nil) != No
	case Not:
		return !e.matches(q.Right)
	case And:
		return e.matches(q.Left) && e.matches(q.Right)
	case Or:
		return e.matches(q.Left) || e.matches(q.Right)
	}
	e.used = 0
	return e.locate(q, e.push()) == Yes
}

// locate finds the places at which a part of a phrase matches. If the answer is No, places is empty except for its width, which
// counts in PostgreSQL if the part is negated.
func (e *evaluator) locate(q *Query, places *Places) Answer {
	if q.Op == Operand {
		return e.find(q, places)
	}
	if q.Op == Not {
		if e.locate(q.Right, places) == Maybe {
			return Maybe
		}
		places.Except = !places.Except
		return places.answer()
	}
	left, right := e.push(), e.push()
	defer func() { e.used -= 2 }()
	inLeft := e.locate(q.Left, left)
	if inLeft == No && q.Op != Or {
		return No
	}
	inRight := e.locate(q.Right, right)
	switch {
	case inRight == No && (q.Op != Or || inLeft == No):
		return No
	case inLeft == Maybe || inRight == Maybe:
		return Maybe
	}
	if inLeft == No {
		left.clear()
	}
	if inRight == No {
		right.clear()
	}
	// Positions are compared at the end of the wider match, or at the end of the phrase.
	width := max(left.width, right.width)
	moveLeft, moveRight := width-left.width, width-right.width
	if q.Op == Phrase {
		width = q.Distance + left.width + right.width
		moveLeft, moveRight = q.Distance+right.width, 0
	}
	if q.Op == Or { // left | right = !(!left & !right)
		left.Except, right.Except = !left.Except, !right.Except
	}
	places.intersect(left, right, moveLeft, moveRight)
	if q.Op == Or {
		places.Except = !places.Except
	}
	places.width = width
	return places.answer()
}

// answer returns No if there are no places.
func (p *Places) answer() Answer {
	if len(p.At) == 0 && !p.Except {
		return No
	}
	return Yes
}

// intersect shifts left and right by the given distances, and sets p to the places where both match. p must be empty.
func (p *Places) intersect(left, right *Places, moveLeft, moveRight int) {
	p.Except = left.Except && right.Except
	i, j := 0, 0
	for i < len(left.At) || j < len(right.At) {
		order := 1 // of the next two positions
		switch {
		case j == len(right.At):
			order = -1
		case i < len(left.At):
			order = left.At[i] + moveLeft - right.At[j] - moveRight
		}
		var at int
		var keep bool
		switch {
		case order < 0:
			at, keep = left.At[i]+moveLeft, right.Except
			i++
		case order > 0:
			at, keep = right.At[j]+moveRight, left.Except
			j++
		default:
			at, keep = right.At[j]+moveRight, left.Except == right.Except
			i++
			j++
		}
		if keep {
			p.At = append(p.At, at)
		}
	}
}

// locate is a Finder for v.
func (v Vector) locate(operand *Query, places *Places) Answer {
	answer := No
	for _, l := range v.lexemes(operand) {
		if len(l.Positions) == 0 { // such a lexeme has all weights
			if places == nil {
				return Yes
			}
			places.clear()
			return Maybe
		}
		for _, p := range l.Positions {
			if !operand.Weights.Has(p.Weight()) {
				continue
			}
			if places == nil {
				return Yes
			}
			answer = Yes
			places.At = append(places.At, p.Number())
		}
	}
	if places != nil && operand.Prefix {
		slices.Sort(places.At)
		places.At = slices.Compact(places.At)
	}
	return answer
}
