package replica

import (
	"encoding/binary"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup"
)

// This file has the writes of a recovery from a lost quorum. They bypass Raft, so the groups must be stopped.

// WriteRemoval adds the removal of a replica to b. It deletes only the data in spans. The tombstone forbids replica ids below
// minID.
func WriteRemoval(b *storage.Batch, id keys.RangeID, minID keys.ReplicaID, spans []keys.Span) {
	clearReplica(b, id, nil, true)
	putTombstone(b, id, minID)
	for _, span := range spans {
		for _, data := range replicatedData(span.Start, span.End) {
			b.ClearSpan(data)
		}
	}
}

// WriteRecoveredState adds a new range to b. The range takes over the data in e between its bounds, and refuses reads at or below
// gcThreshold. WriteRecoveredState reads all of this data. old has the ranges to which the data may have belonged.
func WriteRecoveredState(b *storage.Batch, e storage.Reader, desc *kv.RangeDescriptor, old []keys.RangeID, gcThreshold hlc.Timestamp) error {
	inherited := new(mvcc.Spills)
	for _, id := range old {
		spills, err := loadSpills(e, id)
		if err != nil {
			return err
		}
		inherited = writeSpills(b, desc.RangeID, inherited, spills.Within(keys.Span{Start: desc.Start, End: desc.End}))
	}
	stats, err := mvcc.ComputeStats(e, desc.Start, desc.End)
	if err != nil {
		return err
	}
	writeRange(b, desc, membersOf(desc), &state{
		index: raftgroup.InitialIndex, term: raftgroup.InitialTerm, gcThreshold: gcThreshold, stats: stats,
	})
	return nil
}

// HighestRangeID returns the highest range id of which the engine has a replica or a tombstone.
func HighestRangeID(e storage.Reader) (highest keys.RangeID, err error) {
	prefix := keys.RangeLocalPrefix(nil, 0)[:1]
	err = storage.ScanUnversioned(e, keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}, func(key keys.Key, _ []byte) error {
		if len(key) > 9 {
			highest = keys.RangeID(binary.BigEndian.Uint64(key[1:9]))
		}
		return nil
	})
	return highest, err
}
