package raftgroup

import (
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// This file moves leases away from a slow disk. A leader applies an entry only after its own sync (I2), so its disk delays every
// write. The disk of one follower does not.

const (
	// A store is slow if its syncs take at least slowSyncTime, and slowFactor times as long as those of another store.
	slowSyncTime = 100 * time.Millisecond
	slowFactor   = 4
	// starvedFactor is the ratio between the delays that starvation may cause for a sync and for a heartbeat.
	starvedFactor = 4
	// slowMemory is how long a store reports a delay of its disk. So leases do not return between two slow periods.
	slowMemory = 10 * time.Second
)

// diskWatch estimates how long a sync of the log takes. It ignores delays that last for less than five heartbeats.
type diskWatch struct {
	syncs meter
	// delay is the estimate and latest the longest of the last samples, in ns.
	delay, latest atomic.Int64
	// samples has the last samples, and sampled is the time of the newest. raised is the time at which delay was last set. Only
	// sample uses them.
	samples         [5]time.Duration
	sampled, raised time.Time
}

// sample updates the estimate before a heartbeat. running is the duration of the present sync. Delays below excused do not
// make the store slow.
func (w *diskWatch) sample(running, excused time.Duration) {
	var lasting time.Duration
	if mean, ok := w.syncs.take(); ok || running > 0 {
		copy(w.samples[1:], w.samples[:])
		w.samples[0], w.sampled = max(mean, running), time.Now()
		w.latest.Store(int64(slices.Max(w.samples[:])))
		if least := slices.Min(w.samples[:]); least > excused {
			lasting = least
		}
	} else if time.Since(w.sampled) > slowMemory {
		// An idle store gets no new samples that could replace a slow one.
		clear(w.samples[:])
		w.latest.Store(0)
	}
	if lasting >= time.Duration(w.delay.Load()) || time.Since(w.raised) > slowMemory {
		w.delay.Store(int64(lasting))
		w.raised = time.Now()
	}
}

// reported returns the delay for other stores. It rises at once: if all disks become slow, no store must seem to be fast.
func (w *diskWatch) reported() time.Duration {
	return time.Duration(max(w.delay.Load(), w.latest.Load()))
}

// starvation returns the longest delay of the disk that a lack of processor time may explain. A goroutine that returns from a sync
// waits for a processor, as a heartbeat does.
func (h *Host) starvation() time.Duration { return starvedFactor * h.liveness.Lateness() }

// slower reports whether syncs that take a are slow in comparison with syncs that take b.
func slower(a, b time.Duration) bool { return a >= slowSyncTime && a >= slowFactor*b }

// StoreSlow reports whether the disk of a store is much slower than that of another live store. Such a store should not get leases.
func (h *Host) StoreSlow(id StoreID) bool {
	if h.liveness == nil {
		return false
	}
	delays := h.liveness.DiskDelays()
	delays[h.cfg.Store] = time.Duration(h.disk.delay.Load())
	for _, other := range delays {
		if slower(delays[id], other) {
			return true
		}
	}
	return false
}

// shedLeases starts to transfer all leases if this store is slow.
func (h *Host) shedLeases() {
	own := time.Duration(h.disk.delay.Load())
	if own < slowSyncTime || !h.StoreSlow(h.cfg.Store) {
		return
	}
	delays := h.liveness.DiskDelays()
	fast := func(store StoreID) bool {
		delay, ok := delays[store]
		return ok && slower(own, delay)
	}
	for _, g := range h.Groups() {
		if l := g.lease.Load(); l.held && l.configs != nil {
			g.call(func() { g.shed(fast) })
		}
	}
}

// shed starts to transfer the leadership to a voter that is up to date and on a fast store. Called in the group's turn.
func (g *Group) shed(fast func(StoreID) bool) {
	if g.state != raft.StateLeader || g.lettingGo == g.term {
		return
	}
	applied, _ := g.machine.AppliedIndex()
	var targets []ReplicaID
	g.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr trackerProgress) {
		if m := g.leader(id); m.Kind == Voter && fast(m.Store) && pr.State == tracker.StateReplicate && pr.Match >= uint64(applied) {
			targets = append(targets, m.Replica)
		}
	})
	if len(targets) > 0 && g.beginTransfer(targets[uint64(g.id)%uint64(len(targets))]) == nil {
		g.h.cfg.Metrics.LeasesShed.Add(1)
	}
}
