package storage

import (
	"hash/maphash"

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
	slots [recentSlots]recentSlot
	// floor applies to all keys.
	floor hlc.Maximum
}

// recentSlot has the bound for all versions, and the bound for those that may end a row (Engine.EndBound).
type recentSlot struct{ all, ends hlc.Maximum }

func (r *recentVersions) slot(key keys.Key) *recentSlot {
	return &r.slots[maphash.Bytes(r.seed, key)%recentSlots]
}

func (r *recentVersions) add(key keys.Key, ts hlc.Timestamp, value []byte) {
	s := r.slot(key)
	s.all.Raise(ts)
	if len(value) > 0 && value[0] != 0 && value[0] != ExclusiveHead {
		s.ends.Raise(ts)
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
	return max(e.recent.slot(key).all.Load(), e.recent.floor.Load())
}

// ExclusiveHead is the first byte of a version that was written under the strongest lock (package mvcc).
const ExclusiveHead = 3

// EndBound is like VersionBound, but covers only the versions whose first byte is neither 0 nor ExclusiveHead. In package mvcc, these are
// tombstones, replacements and spilled versions.
func (e *Engine) EndBound(key keys.Key) hlc.Timestamp {
	if e.rows == nil {
		return hlc.Max
	}
	return max(e.recent.slot(key).ends.Load(), e.recent.floor.Load())
}
