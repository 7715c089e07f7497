package txn_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/txn"
)

// TestBlindWrites adds and removes keys in transactions that have begun before the last write of these keys. The range must order the
// versions and count the keys as if it had read them.
func TestBlindWrites(t *testing.T) {
	ctx, rng := t.Context(), rand.New(rand.NewPCG(1, 1))
	for _, opts := range []txn.Options{committed, serializable} {
		c := newCluster(t, txn.Config{})
		present := map[string]bool{}
		next := c.db.Begin(opts)
		for range 300 {
			x := next
			next = c.db.Begin(opts)
			for range 1 + rng.IntN(3) {
				k := string(rune('a' + rng.IntN(4)))
				switch {
				case rng.IntN(4) == 0:
					_, _, err := x.Get(ctx, key(k), txn.ForUpdate)
					require.NoError(t, err)
					require.NoError(t, x.Put(ctx, key(k), []byte("v")))
					present[k] = false
				case present[k]:
					require.NoError(t, x.Remove(ctx, key(k)))
				default:
					require.NoError(t, x.Add(ctx, key(k), []byte("v")))
				}
				present[k] = !present[k]
			}
			require.NoError(t, x.Commit(ctx))
			x.Close()
			want, live := "", int64(0)
			for _, k := range []string{"a", "b", "c", "d"} {
				if present[k] {
					want, live = want+k+"=v ", live+1
				}
			}
			require.Equal(t, want, c.now("a", "z"))
			stats := c.ranges[0].Stats()
			require.Equal(t, stats.Versions-live, stats.Garbage())
		}
		next.Close()
	}
}
