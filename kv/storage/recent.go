package storage

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// recentSlots is the size of recentVersions. A commit usually has a later timestamp than all but a few hundred versions, so few slots
// are above it.
const recentSlots = 1 << 14

// recentVersions has an upper bound for the timestamps of each key's versions. Keys with the same hash share one. It is safe for
// concurrent use.
type recentVersions struct {
	seed  maphash.Seed
	slots [recentSlots]atomic.Uint64
	// floor applies to all keys.
	floor atomic.Uint64
}

func (r *recentVersions) slot(key keys.Key) *atomic.Uint64 {
	return &r.slots[maphash.Bytes(r.seed, key)%recentSlots]
}

func raise(bound *atomic.Uint64, ts hlc.Timestamp) {
	for old := bound.Load(); old < uint64(ts) && !bound.CompareAndSwap(old, uint64(ts)); old = bound.Load() {
	}
}

// VersionBound returns a timestamp at or above all versions of key, and all range tombstones, that batches and bulk writes have added
// since Open. It needs no read, and is often higher than necessary. It does not cover the tables of Ingest and Replace. Without a row
// cache, it returns hlc.Max.
//
// The result can lack a commit that has not returned yet.
func (e *Engine) VersionBound(key keys.Key) hlc.Timestamp {
	if e.rows == nil {
		return hlc.Max
	}
	return hlc.Timestamp(max(e.recent.slot(key).Load(), e.recent.floor.Load()))
}
