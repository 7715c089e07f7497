package fuzzystrmatch

import (
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// A word is a text in upper case with a position. The rules of both Metaphone algorithms look at the bytes around the position. As in
// PostgreSQL, only ASCII characters are letters.
type word struct {
	text string
	pos  int
}

// padding is the number of blanks that follow the text of a word. A blank in a pattern thus also matches the end.
const padding = 5

func newWord(s string, m *types.Meter) (word, error) {
	if err := m.Room(int64(len(s))); err != nil {
		return word{}, err
	}
	var b strings.Builder
	b.Grow(len(s) + padding)
	for _, c := range []byte(s) {
		b.WriteByte(upper(c))
		if err := m.Step(1); err != nil {
			return word{}, err
		}
	}
	b.WriteString(strings.Repeat(" ", padding))
	return word{text: b.String()}, nil
}

func upper(c byte) byte {
	if 'a' <= c && c <= 'z' {
		return c - 'a' + 'A'
	}
	return c
}

// remaining returns the number of bytes from the position to the end.
func (w *word) remaining() int { return len(w.text) - padding - w.pos }

// byteAt returns the byte at an offset from the position, or 0 if there is none.
func (w *word) byteAt(offset int) byte {
	if i := w.pos + offset; 0 <= i && i < len(w.text) {
		return w.text[i]
	}
	return 0
}

// isOneOf reports whether the byte at an offset from the position is in a set.
func (w *word) isOneOf(offset int, set string) bool {
	return strings.IndexByte(set, w.byteAt(offset)) >= 0
}

func (w *word) isLetter(offset int) bool { return 'A' <= w.byteAt(offset) && w.byteAt(offset) <= 'Z' }

// has reports whether one of the patterns begins at an offset from the position.
func (w *word) has(offset int, patterns ...string) bool {
	i := w.pos + offset
	if i < 0 || i >= len(w.text) {
		return false
	}
	for _, p := range patterns {
		if strings.HasPrefix(w.text[i:], p) {
			return true
		}
	}
	return false
}

// begins reports whether the whole text begins with one of the patterns.
func (w *word) begins(patterns ...string) bool { return w.has(-w.pos, patterns...) }

// lengthWith returns the number of letters that a sound consumes: 2 if the next letter is in a set, and 1 otherwise.
func (w *word) lengthWith(set string) int {
	if w.isOneOf(1, set) {
		return 2
	}
	return 1
}
