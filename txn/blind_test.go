package txn_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/txn"
)

// TestBlindWrites adds and removes keys in transactions that have begun before the last write of these keys. The range must order the
// versions and count the keys as if it had read them. With two ranges, most commits write intents.
func TestBlindWrites(t *testing.T) {
	ctx, rng := t.Context(), rand.New(rand.NewPCG(1, 1))
	for i := range 4 {
		opts, c := []txn.Options{committed, serializable}[i%2], newCluster(t, txn.Config{}, []string{"c"}[:i/2]...)
		present := map[string]bool{}
		next := c.db.Begin(opts)
		for range 300 {
			x := next
			next = c.db.Begin(opts)
			if rng.IntN(10) == 0 {
				c.moveLease("a")
			}
			for range 1 + rng.IntN(3) {
				k := string(rune('a' + rng.IntN(4)))
				switch {
				case rng.IntN(4) == 0:
					_, _, err := x.Get(ctx, key(k), txn.ForUpdate)
					require.NoError(t, err)
					require.NoError(t, x.Put(ctx, key(k), []byte("v")))
					present[k] = false
				case present[k]:
					require.NoError(t, x.Write(ctx, txn.Write{Key: key(k), Delete: true, Blind: true}))
				default:
					require.NoError(t, x.Write(ctx, txn.Write{Key: key(k), Value: []byte("v"), Blind: true}))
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
			var stats mvcc.Stats
			require.Eventually(t, func() bool {
				stats = mvcc.Stats{}
				for _, r := range c.ranges {
					stats.Add(r.Stats())
				}
				return stats.Intents == 0
			}, time.Minute, time.Millisecond)
			require.Equal(t, stats.Versions-live, stats.Garbage())
		}
		next.Close()
	}
}
