package store

import (
	"fmt"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/raftgroup"
)

// This file keeps Raft snapshots from overwriting the data of other replicas.

// reservations has the spans that are in use although the table of replicas may not show it. It is safe for concurrent use.
type reservations struct {
	mu     sync.Mutex
	ranges []*kv.RangeDescriptor
}

// add reserves a span that belongs to a replica in the table, before the replica gives it up.
func (r *reservations) add(d *kv.RangeDescriptor) (release func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.addLocked(d)
}

func (r *reservations) addLocked(d *kv.RangeDescriptor) (release func()) {
	r.ranges = append(r.ranges, d)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		i := slices.Index(r.ranges, d)
		r.ranges = slices.Delete(r.ranges, i, i+1)
	}
}

// reserveSnapshot implements raftgroup.Config.ReserveSnapshot. Another replica can overlap the snapshot for three reasons:
//
//   - It was merged into the range, and the snapshot includes the merge. The snapshot is accepted.
//   - It is the left side of a split that this store has not applied yet. The snapshot is refused.
//   - It was removed from its range, and this store has not learned of this yet. The snapshot is refused, and the remove queue
//     checks the replica.
func (s *Store) reserveSnapshot(meta raftgroup.SnapshotMeta) (release func(), err error) {
	d := new(kv.RangeDescriptor)
	if err := d.Decode(meta.Data); err != nil {
		return nil, fmt.Errorf("store: snapshot of %s: %w", meta.Group, err)
	}
	// The mutex keeps spans from moving between the table and the reservations during the checks.
	s.reserved.mu.Lock()
	defer s.reserved.mu.Unlock()
	for _, other := range s.reserved.ranges {
		if overlap(d, other) {
			return nil, fmt.Errorf("store: snapshot of %s overlaps %s, which is being changed", d.RangeID, other.RangeID)
		}
	}
	for _, h := range s.overlapping(d) {
		other := h.r.Desc()
		within := string(other.Start) >= string(d.Start) && string(other.End) <= string(d.End)
		if merged := within && other.Generation < d.Generation && h.r.Frozen(); !merged {
			s.removeQ.add(other.RangeID)
			return nil, fmt.Errorf("store: snapshot of %s overlaps %s", d.RangeID, other.RangeID)
		}
	}
	return s.reserved.addLocked(d), nil
}

// beforeSnapshot removes the replicas that were merged into the range of a Raft snapshot. reserveSnapshot has found no others.
func (s *Store) beforeSnapshot(r *replica.Replica, d *kv.RangeDescriptor) error {
	for _, h := range s.overlapping(d) {
		if err := s.destroy(h, ^keys.ReplicaID(0), true); err != nil {
			return err
		}
	}
	if !r.Initialized() {
		s.metrics.Uninitialized.Add(-1)
		s.metrics.Ranges.Add(1)
	}
	return nil
}

// overlapping returns the replicas of other ranges that overlap d.
func (s *Store) overlapping(d *kv.RangeDescriptor) (found []*handle) {
	s.table.each(func(id keys.RangeID, h *handle) bool {
		if other := h.r.Desc(); id != d.RangeID && other != nil && overlap(d, other) {
			found = append(found, h)
		}
		return true
	})
	return found
}

func overlap(a, b *kv.RangeDescriptor) bool {
	return keys.Span{Start: a.Start, End: a.End}.Overlaps(keys.Span{Start: b.Start, End: b.End})
}
