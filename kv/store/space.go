package store

import (
	"bytes"
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/tick"
)

// This file keeps a reserve on each disk, because a database on a full disk cannot recover: deletions are writes, and so are the
// compactions that free the space.
//
// A range accepts no new user data if it would lose its quorum without the stores that have reached their reserve. Users can
// still delete rows and drop tables, and old versions are kept only for a short time.

const (
	// spaceReserveMax is the reserve in bytes, except on very small disks. A few sorted tables of the engine fit into it.
	spaceReserveMax = 256 << 20
	// spaceWatchMin is the interval between two checks of the free space when it approaches the reserve. Otherwise, the interval
	// is spaceWatchMax. At 500 MB/s, 25 MB can be written in 50 ms.
	spaceWatchMin, spaceWatchMax = 50 * time.Millisecond, time.Second
	// scarceGCTTL is how long old versions are kept when disks are nearly full.
	scarceGCTTL = 10 * time.Minute
)

// SpaceReserve returns the free space in bytes below which a store on a disk of this capacity accepts no new data.
func SpaceReserve(capacity int64) int64 { return min(spaceReserveMax, capacity/4) }

// scarceSpace has the stores that cannot accept new data. The value is the free space of the disk in bytes, or -1 if the store is
// silent.
type scarceSpace map[keys.StoreID]int64

// watchSpace checks the free space of this store's disk. The other stores report theirs with their heartbeats.
func (s *Store) watchSpace(ctx context.Context) {
	t := time.NewTimer(0)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		capacity, available := s.cfg.Disk()
		s.findScarceSpace(capacity, available)
		// Truncate the log early. Garbage collection also writes to the log, which could otherwise use up the reserve.
		if scarce := s.scarce.Load(); scarce != nil && s.host.LogBytes() > SpaceReserve(capacity)/4 {
			if _, own := (*scarce)[s.id.Store]; own {
				_ = s.host.TruncateLog(true) // ignore the error: if the disk is full, a write will report it
			}
		}
		wait := spaceWatchMax
		if available < 8*SpaceReserve(capacity) {
			wait = spaceWatchMin
		}
		t.Reset(tick.Until(min(wait, s.cfg.PulseInterval)))
	}
}

func (s *Store) findScarceSpace(capacity, available int64) {
	scarce, any := scarceSpace{}, false
	for _, st := range s.cfg.Registry.Snapshot() {
		load := st.Load
		if st.Store == s.id.Store {
			load = liveness.Load{CapacityBytes: capacity, AvailableBytes: available}
		}
		switch {
		case !st.Alive:
			scarce[st.Store] = -1
		case load.CapacityBytes > 0 && load.AvailableBytes < SpaceReserve(load.CapacityBytes):
			scarce[st.Store], any = load.AvailableBytes, true
		}
	}
	if !any {
		s.scarce.Store(nil)
		return
	}
	before := s.scarce.Swap(&scarce)
	if left, ok := scarce[s.id.Store]; ok && s.cfg.Events.DiskNearlyFull != nil {
		if before == nil || (*before)[s.id.Store] == 0 {
			s.cfg.Events.DiskNearlyFull(left)
		}
	}
	if before == nil { // old versions may be removed earlier from now on
		s.table.each(func(id keys.RangeID, h *handle) bool {
			if h.leased.Load() {
				s.queues.gc.add(id)
			}
			return true
		})
	}
}

// admit implements replica.Config.Admit. It refuses new data that could cost the range its quorum.
func (s *Store) admit(d *kv.RangeDescriptor, b *kv.Batch) error {
	scarce := s.scarce.Load()
	if scarce == nil || d == nil || !s.adds(b) {
		return nil
	}
	var voters, lost int
	var full kv.DiskFullError
	for _, r := range d.Replicas {
		if r.Role == kv.Learner || r.Role == kv.VoterOutgoing {
			continue
		}
		voters++
		if left, ok := (*scarce)[r.Store]; ok {
			lost++
			if left >= 0 {
				full = kv.DiskFullError{Node: r.Node, Available: left}
			}
		}
	}
	if full.Node == 0 || voters-lost > voters/2 {
		return nil
	}
	return &full
}

// adds reports whether a batch adds user data. Deletions do not count.
func (s *Store) adds(b *kv.Batch) bool {
	for i := range b.Ops {
		o := &b.Ops[i]
		if o.Kind.Effect() != kv.AddsRows || bytes.Compare(o.Key, keys.TableMin) < 0 {
			continue
		}
		if s.cfg.Essential == nil || !s.cfg.Essential(o.Key) {
			return true
		}
	}
	return false
}
