package txn

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

func indexKey(index, n int) []byte {
	return binary.BigEndian.AppendUint64(keys.TablePrefix(nil, keys.FirstUserTable), uint64(index)<<32|uint64(n))
}

// TestBufferWithIndexes writes ascending rows with random index entries, and compares the buffer with a map. Unless other
// accesses disturb them, the rows must stay out of the tree.
func TestBufferWithIndexes(t *testing.T) {
	for seed := range 12 {
		rng, disturbs := rand.New(rand.NewPCG(uint64(seed), 0)), seed > 2
		var b writeBuffer
		model, seq := map[string]uint32{}, uint32(0)
		put := func(key []byte) {
			seq++
			model[string(key)] = seq
			b.put(bufferedWrite{key: key, seq: seq}, nil)
		}
		for row := range 2000 {
			put(indexKey(1, row))
			for index := range 1 + seed%3 {
				put(indexKey(2+index, rng.IntN(1<<20)))
			}
			require.False(t, b.any(indexKey(1, row+1), indexKey(2, 0)[:keys.IndexPrefixLen]))
			switch key := indexKey(1+rng.IntN(2), rng.IntN(row+1)); {
			case !disturbs || rng.IntN(100) > 0:
			case row%3 == 0:
				put(key)
			case row%3 == 1:
				w, _ := b.get(key)
				require.Equal(t, model[string(key)], w.seq)
			default:
				require.True(t, b.any(indexKey(1, row+1), indexKey(3, 0)))
			}
		}
		require.True(t, disturbs || len(b.tail) > 2000-fenceWrites, "%d rows in the tail", len(b.tail))
		var got []string
		for w := range b.all {
			require.Equal(t, model[string(w.key)], w.seq)
			got = append(got, string(w.key))
		}
		require.Equal(t, slices.Sorted(maps.Keys(model)), got)
	}
}
