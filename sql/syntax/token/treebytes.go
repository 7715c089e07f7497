package token

const (
	// tokenBytes is the estimated memory of a token in a syntax tree, including the memory that the parser needs.
	tokenBytes = 100
	// longTextMin is the minimum length in bytes of a text whose syntax trees are accounted for.
	longTextMin = 64 << 10
)

// NameTextBytesMax limits a text that names a type or another object. No memory is reserved for its parts.
const NameTextBytesMax = 64 << 10

// TreeBytes returns the estimated memory of the syntax trees of a text. It uses the scanner, because a text could hide its tokens
// from any simpler way to count them. A string is one token, so the body of a routine needs its own estimate when it is parsed.
func TreeBytes(text string) (n int64) {
	for s := (Scanner{Src: text}); ; n += tokenBytes {
		if t := s.Next(); t.Kind == Error || t.Kind == EOF {
			return n
		}
	}
}

// LongTreeBytes is like TreeBytes, but returns 0 for a text that is too short to be accounted for.
func LongTreeBytes(text string) int64 {
	if len(text) < longTextMin {
		return 0
	}
	return TreeBytes(text)
}
