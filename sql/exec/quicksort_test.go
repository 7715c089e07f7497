package exec

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestQuicksort sorts random elements and elements for which the pivots are bad.
func TestQuicksort(t *testing.T) {
	type element struct{ key, at int }
	check := func(keys []int) {
		s := make([]element, len(keys))
		for i, k := range keys {
			s[i] = element{k, i}
		}
		compared := 0
		quicksort(s, func(a, b element) int {
			compared++
			return cmp.Compare(a.key, b.key)
		}, nil)
		require.Less(t, compared, 200*(len(keys)+1))
		seen := map[int]bool{}
		for i, e := range s {
			require.Equal(t, keys[e.at], e.key)
			require.True(t, i == 0 || s[i-1].key <= e.key)
			seen[e.at] = true
		}
		require.Len(t, seen, len(keys))
	}
	for n := range 300 {
		keys := make([]int, n)
		for _, distinct := range []int{1, 2, 10, 1000} {
			for i := range keys {
				keys[i] = rand.IntN(distinct)
			}
			check(keys)
		}
	}
	// An adversary decides each comparison such that the pivot is among the smallest elements (McIlroy, "A Killer Adversary for
	// Quicksort", 1999).
	const n = 1 << 14
	keys, items := make([]int, n), make([]int, n)
	for i := range keys {
		keys[i], items[i] = n, i
	}
	solid, candidate := 0, 0
	quicksort(items, func(a, b int) int {
		if keys[a] == n && keys[b] == n {
			if a == candidate {
				keys[a] = solid
			} else {
				keys[b] = solid
			}
			solid++
		}
		if keys[a] == n {
			candidate = a
		} else if keys[b] == n {
			candidate = b
		}
		return cmp.Compare(keys[a], keys[b])
	}, nil)
	check(slices.Clone(keys))
}
