package run

import (
	"slices"

	"github.com/spanlite/spanlite/sql/types"
)

const (
	// reuseBytesMax is the most memory that an execution may have needed if its operators are reused.
	reuseBytesMax = 256 << 10
	// reuseChunksMax is the number of chunks of stores that an execution keeps for reuse.
	reuseChunksMax = 32
)

// chunkCache has the first chunks of an execution's stores. The next execution usually needs the same ones in the same order.
type chunkCache struct {
	all []*types.Batch
	// used is the number of chunks that this execution has taken.
	used int
	// bytes is the size of all rows that this execution has stored.
	bytes int64
}

// grow notes that a store has added rows. No Monitor counts a chunk after its store has released it, so the cache gives up all chunks
// once the rows exceed reuseBytesMax. c may be nil.
func (c *chunkCache) grow(size int64) {
	if c == nil {
		return
	}
	if c.bytes += size; c.bytes > reuseBytesMax {
		c.all, c.used = nil, reuseChunksMax
	}
}

// take returns an empty batch. c may be nil.
func (c *chunkCache) take(ts []*types.T) *types.Batch {
	if c == nil || c.used == reuseChunksMax {
		return NewBatch(ts)
	}
	if c.used == len(c.all) {
		c.all = append(c.all, NewBatch(ts))
	} else if b := c.all[c.used]; slices.EqualFunc(b.Cols, ts, func(v *types.Vec, t *types.T) bool { return v.T == t }) {
		b.Reset()
	} else {
		c.all[c.used] = NewBatch(ts)
	}
	c.used++
	return c.all[c.used-1]
}
