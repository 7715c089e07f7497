package backfill

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

// TestSortBuffer sorts keys that share prefixes of various lengths, and that differ only in trailing zeros.
func TestSortBuffer(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 50 {
		var b sortBuffer
		var want, got []string
		value := make([]byte, round%2*writeBytes/50)
		for range 1 + rng.IntN(150) {
			key := strings.Repeat("p", round%12)
			for range 1 + rng.IntN(12) {
				key += []string{"\x00", "\x00", "a"}[rng.IntN(3)]
			}
			b.add([]byte(key), value)
			want = append(want, key)
		}
		require.Less(t, len(b.rows.Buf), writeBytes*11/10, "all but one run is sorted during the scan")
		require.NoError(t, b.portions(writeBytes, func(portion []byte) error {
			op := putRows(portion)
			rows := kv.Rows{Buf: op.Value}
			for key, _, _, next, ok := rows.Next(0); ok; key, _, _, next, ok = rows.Next(next) {
				require.True(t, op.Span().Contains(key))
				got = append(got, string(key))
			}
			return nil
		}))
		slices.Sort(want)
		require.Equal(t, want, got)
	}
}
