package trigram

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOfLike checks the trigrams that a pattern requires, and that matching texts contain them.
func TestOfLike(t *testing.T) {
	for _, c := range []struct {
		pattern string
		want    []string
		match   string
	}{
		{"cat", []string{"  c", " ca", "at ", "cat"}, "Cat"},
		{"%cat%", []string{"cat"}, "concatenate"},
		{"cat%", []string{"  c", " ca", "cat"}, "cats"},
		{"%big cat", []string{"  c", " ca", "at ", "big", "cat", "ig "}, "a big cat"},
		{"c_t", []string{"  c"}, "cut"},
		{`100\%%`, []string{"  1", " 10", "00 ", "100"}, "100% sure"},
		{"%at%", nil, "cat"},
	} {
		require.Equal(t, c.want, OfLike(c.pattern), c.pattern)
		for _, tri := range OfLike(c.pattern) {
			require.Contains(t, Of(c.match), tri, c.pattern)
		}
	}
}
