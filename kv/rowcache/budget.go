package rowcache

// budget is the memory that the pages may use. The rest belongs to the block cache.
//
// If the data do not fit, a byte is worth more in the block cache: each read that misses the pages needs the filters and index blocks of
// several files. So the budget shrinks while the reads from files cost more time than the hits save, and grows otherwise.
type budget struct {
	bytes, bytesMax int64
	// blockMisses is the result of Blocks.Misses at the last adjustment.
	blockMisses int64
}

const (
	// balanceMisses is the number of misses after which the budget is adjusted.
	balanceMisses = 2048
	// hitsPerBlock is the number of hits that save as much time as one read from a file costs.
	hitsPerBlock = 8
	// budgetSteps is the number of steps from no memory to the maximum. The budget keeps at least one of them.
	budgetSteps = 32
)

// filledBy reports whether pages of this size leave little room for others.
func (b *budget) filledBy(bytes int64) bool { return bytes > b.bytes-b.bytes/16 }

// refusals returns the number of misses for each page that a full cache admits. A small budget shows that the blocks do not fit
// either. A fill then reads several of them from files, and its page is soon evicted.
func (b *budget) refusals() int {
	if b.bytes < b.bytesMax/2 {
		return 4 * refusalsPerPage
	}
	return refusalsPerPage
}

// balance moves the budget by one step. A cache with room to spare keeps its budget, because the first reads after a start all miss.
func (c *Cache) balance() {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := &c.mu.budget
	before, hits := b.blockMisses, c.hits.Swap(0)
	if b.blockMisses = c.blocks.Misses(); !b.filledBy(c.mu.metrics.Bytes) {
		return
	}
	step := b.bytesMax / budgetSteps
	if (b.blockMisses-before)*hitsPerBlock > hits {
		b.bytes = max(b.bytes-step, step)
	} else {
		b.bytes = min(b.bytes+step, b.bytesMax)
	}
	c.trimLocked()
}
