package timesync

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file has what nodes must know of each other, so that a snapshot of REPEATABLE READ sees no later commit (DESIGN.md).

const (
	// waitMargin is more than an interval grows between two heartbeats. A new wait reaches all nodes after waitPeriods of them.
	waitMargin  = 300 * time.Microsecond
	waitPeriods = 3
	// waitMemory is the least time for which a node keeps to a wait that it has announced. Others rely on it for eraWait.
	waitMemory = eraWait + silence
	// An interval is unusual if it is wider than twice the median of its region, plus usualExtra.
	usualExtra = 2 * time.Millisecond
	// holdsFor is the time after its last snapshot in which a node says that it holds some.
	holdsFor = 10 * time.Minute
	// announceWait limits the wait for answers. A node that has missed the announcement for this long counts its sender as silent.
	announceWait = silence + period
)

// snapshots has times on the monotonic clock.
type snapshots struct {
	// wait is reading.wait. peaks has its maxima since peakBegan, and in the waitMemory before.
	wait, peakBegan time.Duration
	peaks           [2]time.Duration
	// widest is the last width from which wait was computed.
	widest time.Duration

	holdsSince, holdsUntil time.Duration
	// announced is closed and set to nil when all peers know that this node holds snapshots.
	announced chan struct{}
}

// agreeOnWaitLocked sets the SnapshotWait and the CommitLag of the interval. Snapshots wait for the widest usual interval. So only a
// slow node delays its own commits, and it delays nobody else if most nodes of its region are fast.
func (s *Synchronizer) agreeOnWaitLocked(i *hlc.Interval) {
	w := &s.snapshots
	widths := map[string][]time.Duration{s.view.Regions[s.cfg.Store]: {i.Width()}}
	var waits []time.Duration
	for id, p := range s.heardLocked(i.At) {
		if region, status := s.view.Regions[id], p.last.status(); status.Synchronized {
			widths[region] = append(widths[region], status.Bound)
		}
		if p.last.wait != 0 {
			waits = append(waits, p.last.wait)
		}
	}
	w.wait = 0
	if !i.Valid() {
		return
	}
	var widest time.Duration
	for _, list := range widths {
		slices.Sort(list)
		usual, _ := slices.BinarySearch(list, 2*list[len(list)/2]+usualExtra)
		widest = max(widest, min(list[usual-1], hlc.MaxWidth))
	}
	growth := min(max(0, widest-w.widest), waitMargin)
	w.wait, w.widest = widest+waitMargin+waitPeriods*growth, widest
	for _, p := range s.peers {
		// A silent node may take snapshots until its interval expires. It would not learn of a longer wait.
		if age := i.At - p.arrived; age >= silence && age < eraWait && p.last.wait != 0 {
			w.wait = min(w.wait, p.last.wait)
		}
	}
	if i.At-w.peakBegan >= waitMemory {
		w.peakBegan, w.peaks = i.At, [2]time.Duration{0, w.peaks[0]}
	}
	least := waitMargin
	if len(waits) > 0 {
		least = slices.Min(waits) // a node that does not hear this one keeps to the waits of the others
	}
	w.peaks[0] = max(w.peaks[0], w.wait, least)
	i.CommitLag, i.SnapshotWait = min(w.wait, least), max(w.peaks[0], w.peaks[1])
}

// Announce adds this store to the Holders of the others. Calls wait only at the start, and after ten minutes without one.
func (s *Synchronizer) Announce(ctx context.Context) {
	if s.cfg.Clock.Alone() {
		return
	}
	var announced chan struct{}
	var left time.Duration
	s.adjust(func(i *hlc.Interval) {
		w := &s.snapshots
		if i.At >= w.holdsUntil {
			w.holdsSince, w.announced = i.At, make(chan struct{})
			s.noteAnswerLocked(i.At)
		}
		w.holdsUntil, announced, left = i.At+holdsFor, w.announced, w.holdsSince+announceWait-i.At
	})
	if announced != nil && left > 0 {
		select {
		case <-announced:
		case <-time.After(left):
		case <-ctx.Done():
		}
	}
}

func (s *Synchronizer) noteAnswerLocked(now time.Duration) {
	w := &s.snapshots
	if w.announced == nil {
		return
	}
	for _, p := range s.peers {
		if now-p.arrived < eraWait && p.answered < w.holdsSince { // a silent peer may have heard this node more recently
			return
		}
	}
	close(w.announced)
	w.announced = nil
}

// Holders returns the other stores that may have taken a snapshot of REPEATABLE READ within the given time. silent has the
// remaining stores without a recent reading. Nothing is known about them, but most of them are dead.
func (s *Synchronizer) Holders(within time.Duration) (stores, silent []keys.StoreID) {
	if s.cfg.Clock.Alone() {
		return nil, nil
	}
	s.adjust(func(i *hlc.Interval) {
		for id, p := range s.peers {
			// A node that is cut off can take snapshots for eraWait, and cannot announce them.
			if age := i.At - p.arrived; age < eraWait+within && (p.last.holds || age >= silence || within > holdsFor/2) {
				stores = append(stores, id)
			}
		}
		silent = slices.DeleteFunc(s.silentLocked(i.At), func(id keys.StoreID) bool { return slices.Contains(stores, id) })
	})
	slices.Sort(stores)
	return stores, silent
}
