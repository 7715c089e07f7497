package store

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file connects the read leases of the replicas with the other nodes (kv/replica/DESIGN.md).

// nearRoundTrip is the longest round trip to the holder of a read lease. Each write of a leased table waits for one. This includes
// the zones of one region, and excludes other regions.
const nearRoundTrip = 5 * time.Millisecond

// ReadAsFollower implements dist.Followers.
func (s *Store) ReadAsFollower(ctx context.Context, b *kv.Batch) (served bool, err error) {
	h := s.table.get(b.RangeID)
	if h == nil || h.leased.Load() {
		return false, nil
	}
	if served, err = h.r.ReadAsFollower(ctx, b); served && err == nil {
		s.metrics.Reads.Add(1)
	}
	return served, err
}

// HasReadLease implements dist.Followers.
func (s *Store) HasReadLease(id keys.RangeID, key keys.Key) bool {
	h := s.table.get(id)
	return h != nil && (h.leased.Load() || h.r.HasReadLease(key))
}

// mayGrant implements replica.Hooks.MayGrant. A holder must be near and well, because writes wait for it. A sick leaseholder grants
// nothing, because its successor would have to wait for these leases.
func (s *Store) mayGrant(d *kv.RangeDescriptor, to keys.NodeID) bool {
	c, health, eager := s.cluster.Load(), s.host.Liveness().Health(), s.cfg.Replica.EagerReadLeases
	return c != nil && c.Transport != nil && !health.Sick(s.id.Store) && slices.ContainsFunc(d.Replicas, func(r kv.ReplicaDescriptor) bool {
		return r.Node == to && r.Store != s.id.Store && (eager || health.AnswersWithin(r.Store, nearRoundTrip))
	})
}

// recall implements replica.Hooks.Recall.
func (s *Store) recall(ctx context.Context, to keys.NodeID, b *kv.Batch) error {
	s.metrics.Recalls.Add(1)
	return s.cluster.Load().Transport.Send(ctx, to, b)
}
