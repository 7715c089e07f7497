package txn

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

// TestIntentSetCovers checks that the set covers every key that was added, for any number and order of keys.
func TestIntentSetCovers(t *testing.T) {
	key := func(i int) []byte { return fmt.Appendf(keys.TableMin[:1:1], "%05d", i) }
	for _, limit := range []int{10, 1000} {
		var s intentSet
		covers := func(key []byte) bool {
			return slices.ContainsFunc(s.spans, func(sp keys.Span) bool { return sp.Contains(key) })
		}
		require.False(t, covers(key(0)))
		for i := range 500 {
			n := i * 7 % 500 * 2
			s.add([]keys.Span{{Start: key(n)}}, limit)
			require.True(t, covers(key(n)))
		}
		for i := range 1000 {
			require.True(t, i%2 == 1 || covers(key(i)))
			require.False(t, limit > 500 && i%2 == 1 && covers(key(i)))
		}
		require.False(t, covers(key(2000)))
	}
}
