package textsearch

import "cmp"

// The functions below change the positions of their receiver. DecodeVector returns a new Vector, so its callers may use them.

// Strip removes the positions.
func (v Vector) Strip() Vector {
	for i := range v {
		v[i].Positions = nil
	}
	return v
}

// SetWeight gives a weight to all positions of the lexemes that selected returns true for.
func (v Vector) SetWeight(w Weight, selected func(word string) bool) Vector {
	for _, l := range v {
		if len(l.Positions) > 0 && selected(l.Word) {
			for j, p := range l.Positions {
				l.Positions[j] = NewPosition(p.Number(), w)
			}
		}
	}
	return v
}

// Filter keeps the positions whose weight is in the set, and the lexemes that have such a position. Here, an empty set has no
// weights.
func (v Vector) Filter(weights Weights) Vector {
	out := v[:0]
	for _, l := range v {
		kept := l.Positions[:0]
		for _, p := range l.Positions {
			if weights != 0 && weights.Has(p.Weight()) {
				kept = append(kept, p)
			}
		}
		if len(kept) > 0 {
			out = append(out, Lexeme{Word: l.Word, Positions: kept})
		}
	}
	return out
}

// Concat returns the document that consists of v and after it w.
func (v Vector) Concat(w Vector) (Vector, error) {
	last := 0
	for _, l := range v {
		if n := len(l.Positions); n > 0 {
			last = max(last, l.Positions[n-1].Number())
		}
	}
	out := make(Vector, 0, len(v)+len(w))
	for len(v) > 0 || len(w) > 0 {
		order := 1
		switch {
		case len(w) == 0:
			order = -1
		case len(v) > 0:
			order = cmp.Compare(v[0].Word, w[0].Word)
		}
		var l Lexeme
		if order <= 0 {
			l, v = v[0], v[1:]
		}
		if order >= 0 {
			l.Word = w[0].Word
			l.Positions = appendMoved(l.Positions, w[0].Positions, last)
			w = w[1:]
		}
		out = append(out, l)
	}
	return out, out.check()
}

// appendMoved appends positions after adding a distance to them.
func appendMoved(dst, ps []Position, by int) []Position {
	dst = dst[:len(dst):len(dst)]
	for _, p := range ps {
		if n := len(dst); n == positionsMax || n > 0 && dst[n-1].Number() == PositionMax {
			break
		}
		dst = append(dst, NewPosition(p.Number()+by, p.Weight()))
	}
	return dst
}
