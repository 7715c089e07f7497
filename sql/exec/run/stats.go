package run

import (
	"time"

	"github.com/spanlite/spanlite/sql/plan"
)

// NodeStats holds the statistics of a plan node for EXPLAIN ANALYZE. Times include the nodes below.
type NodeStats struct {
	Loops   int64
	Rows    int64
	Startup time.Duration // time until the first row, summed over all loops
	Total   time.Duration
	// Removed is the number of rows that did not satisfy the node's conditions.
	Removed int64
	// Unjoined is the number of row pairs that did not satisfy the conditions of a join.
	Unjoined int64
	// SortMethod is the method of a sort, as PostgreSQL names it, and SortBytes is its size. SortDisk is set if the bytes are on
	// disk.
	SortMethod string
	SortBytes  int64
	SortDisk   bool
	// Hash describes the hash table of a join.
	Hash HashStats
	// Memo is set for a cache node.
	Memo *MemoStats
	// Merge is set for MERGE.
	Merge *MergeStats
}

// HashStats has the maximum sizes of the hash table of a join. A join begins with one batch, and is divided into more when the
// table exceeds work_mem.
type HashStats struct {
	Buckets, Batches int
	Bytes            int64
}

// NotInPlan is the ID of a node that an operator has made for its own use.
const NotInPlan = -1

// Stat returns the statistics of a node, or nil if none are collected.
func (r *State) Stat(n plan.PhysNode) *NodeStats {
	if r.Stats == nil || n.Phys().ID == NotInPlan {
		return nil
	}
	return &r.Stats[n.Phys().ID]
}

// MemoStats holds the statistics of a cache.
type MemoStats struct {
	Hits, Misses, Evictions, Overflows int64
	PeakBytes                          int64
}

// MergeStats counts the rows that MERGE has changed or skipped.
type MergeStats struct{ Inserted, Updated, Deleted, Skipped int64 }
