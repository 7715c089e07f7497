package run

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/types"
)

// TestChunkCacheIsBounded fills and releases stores one after the other, as a correlated subquery does. The peak of the statement's
// memory stays low, but the released chunks must not add up.
func TestChunkCacheIsBounded(t *testing.T) {
	const valueBytes = reuseBytesMax / 4
	r := &State{Context: &Context{Mem: memory.NewPool(1 << 32).NewAccount()}}
	ts := []*types.T{types.Bytea}
	row := NewBatch(ts)
	row.Cols[0].AppendCopy(types.NewBytes(make([]byte, valueBytes)))
	row.N = 1
	for range reuseChunksMax {
		s := r.NewStore(ts)
		require.NoError(t, s.Add(row))
		s.Reset()
		require.LessOrEqual(t, len(r.chunks.all)*valueBytes, reuseBytesMax)
	}
}
