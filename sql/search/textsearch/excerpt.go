package textsearch

import (
	"iter"
	"slices"
	"strings"
)

// EncodedLexeme is a lexeme whose positions are still encoded as in a stored Vector, with two bytes each.
type EncodedLexeme struct{ Word, Positions string }

// EncodedLexemes returns the lexemes of an encoded Vector in order.
func EncodedLexemes(doc string) iter.Seq[EncodedLexeme] {
	return func(yield func(EncodedLexeme) bool) {
		for rest := doc[vectorHeaderBytes:]; rest != ""; {
			var l EncodedLexeme
			if l, rest = cutLexeme(rest); !yield(l) {
				return
			}
		}
	}
}

// vectorHeaderBytes is the size of an encoded Vector without lexemes.
const vectorHeaderBytes = 9

// cutLexeme splits encoded lexemes after the first one.
func cutLexeme(b string) (l EncodedLexeme, rest string) {
	end := 1 + strings.IndexByte(b[1:], 0)
	l.Word, rest = b[1:end], b[end+1:]
	if b[0] == 0 {
		end = 2 + 2*int(^readUint16(rest))
		l.Positions, rest = rest[2:end], rest[end:]
	}
	return l, rest
}

// appendPositions decodes the positions of l.
func (l EncodedLexeme) appendPositions(dst []Position) []Position {
	for b := l.Positions; len(b) > 1; b = b[2:] {
		p := ^readUint16(b)
		dst = append(dst, Position(p>>2|p<<14))
	}
	return dst
}

// AppendExcerpt appends an excerpt: an encoded Vector with only some lexemes of a document. The lexemes may repeat and have any
// order. AppendExcerpt sorts the slice in place.
//
// A Matcher gives the same answers for an excerpt as for its document, under three conditions:
//
//   - The excerpt has all lexemes that match an operand of the query.
//   - The excerpt is empty only if the document is.
//   - A rank does not depend on the length of the document (Normalization.UsesLength).
//
// The size in the header of an excerpt is 0, so it must not be compared with other documents.
func AppendExcerpt(dst []byte, lexemes []EncodedLexeme) []byte {
	if len(lexemes) > 1 {
		slices.SortFunc(lexemes, func(a, b EncodedLexeme) int { return strings.Compare(a.Word, b.Word) })
		lexemes = slices.CompactFunc(lexemes, func(a, b EncodedLexeme) bool { return a.Word == b.Word })
	}
	dst = be.AppendUint32(append(dst, encodingVersion, 0, 0, 0, 0), uint32(len(lexemes)))
	for _, l := range lexemes {
		if l.Positions == "" {
			dst = append(append(append(dst, 1), l.Word...), 0)
			continue
		}
		dst = append(append(append(dst, 0), l.Word...), 0)
		n := min(len(l.Positions)/2, positionsMax)
		dst = append(be.AppendUint16(dst, ^uint16(n)), l.Positions[:2*n]...)
	}
	return dst
}
