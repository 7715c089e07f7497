package query

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/types"
)

// TestCurrvals compares random nested checkpoints with copies of all values.
func TestCurrvals(t *testing.T) {
	const sequences, depthMax = 4, 4
	rng := rand.New(rand.NewPCG(1, 2))
	c, want := &Currvals{values: map[types.OID]currval{}}, map[types.OID]int64{}
	var work func(depth int)
	work = func(depth int) {
		at, copied, last := c.Checkpoint(), maps.Clone(want), c.last
		for range rng.IntN(6) {
			switch seq := types.OID(1 + rng.IntN(sequences)); {
			case rng.IntN(5) == 0:
				c.RollbackTo(at)
				want = maps.Clone(copied)
				require.Equal(t, last, c.last)
			case depth < depthMax && rng.IntN(2) == 0:
				work(depth + 1)
			default:
				want[seq] = rng.Int64()
				c.draw(seq, want[seq])
			}
			require.Len(t, c.values, len(want))
			for seq, value := range want {
				require.Equal(t, value, c.values[seq].value)
			}
		}
		c.Release(at)
		require.LessOrEqual(t, len(c.undo), sequences*depth)
	}
	for i := range 2000 {
		if work(1); i%10 == 0 {
			c.forget()
			clear(want)
		}
	}
}
