// Package invertedtest helps to test operator classes without an index.
package invertedtest

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/search/inverted"
)

// Finds reports whether a search finds a row with the given keys.
func Finds(s inverted.Search, keys [][]byte) bool {
	switch {
	case s.Span:
		return slices.ContainsFunc(keys, func(key []byte) bool {
			return bytes.Compare(key, s.Key) >= 0 && (s.End == nil || bytes.Compare(key, s.End) < 0)
		})
	case s.Key != nil:
		return slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, s.Key) })
	case s.Any:
		return slices.ContainsFunc(s.Parts, func(part inverted.Search) bool { return Finds(part, keys) })
	}
	return !slices.ContainsFunc(s.Parts, func(part inverted.Search) bool { return !Finds(part, keys) })
}
