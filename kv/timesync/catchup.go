package timesync

import (
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

// This file removes the clock uncertainty that a new timekeeper inherits.
//
// While the timekeeper is slow or dead, the uncertainty of all other nodes grows by 1.4 ms a second. Say that it has reached 10 ms when the
// successor takes over. Each commit then waits for 10 ms. By only adjusting its clock rate, the successor could remove 0.6 ms of
// uncertainty a second, which would take 17 s.
//
// Instead, the successor makes the cluster's time jump forward to Latest, its own upper bound on the time. But another node may have a
// lower Latest, which would be wrong after the jump. So the successor first makes all nodes derive their Latest from its own:
//
//	timekeeper                                     any other node
//	starts a new era, but keeps its interval ----> replaces its interval by the one in the reading
//	waits for all nodes, or for eraWait      <---- has stored the era
//	sets Earliest to Latest                  ----> narrows its interval to the round trip
//
// No node stops serving, because the reading that ends its old interval also gives it the new one.
//
// Each new timekeeper starts a new era, even if it has little uncertainty to remove. The reason is that its predecessor may have announced
// an era that no node has heard of. If the predecessor returns, that announcement would make all nodes discard their intervals. Nodes that
// are already in a higher era ignore it.

// catchUp is the state of a node that has just become the timekeeper, the node that defines the cluster's time. Clock uncertainty has built
// up during the failover, and the node removes it with one forward jump of the time.
type catchUp struct {
	done bool
	// era is the number that this node has announced for the period after its planned jump of the cluster's time. It is zero before the
	// announcement. The field announced is the time of the announcement, on the monotonic clock.
	era       Era
	announced time.Duration
}

// catchUpLocked removes the clock uncertainty that has built up during a failover of the timekeeper, the node that defines the cluster's
// time. If the new timekeeper knows only that the time is between 100 and 110 ms, it makes the time jump to 110 ms. This takes two calls.
// The first announces the jump (a new era). A later one makes the jump, once no node still uses bounds on the time from before the
// announcement.
//
// Call catchUpLocked before this node renews its role as the timekeeper (Interval.KeepsUntil). Otherwise it could not notice that the role
// had lapsed. The parameter informed is true if a quorum has answered this node, so that this node knows of all jumps that were announced
// earlier.
func (s *Synchronizer) catchUpLocked(i *hlc.Interval, informed bool) {
	c := &s.keeper.catchUp
	if c.done {
		return
	}
	// The cluster's time must not jump beyond any other node's upper bound on the time. Start over, and announce the jump again, in two
	// cases: this node's role as the timekeeper has lapsed since the announcement, or another jump was announced meanwhile.
	if i.At >= i.KeepsUntil || c.era != s.era {
		*c = catchUp{}
	}
	switch {
	case c.era == 0 && informed && s.eraIsDurableLocked(i) && !s.wouldWidenLocked(i):
		s.era = s.era.next(s.keeper.term)
		s.cfg.Disk.StoreEra(s.era)
		*c = catchUp{era: s.era, announced: i.At}
	case c.era != 0 && s.earlierErasEndedLocked(i, c.announced):
		i.Earliest, *c = i.Latest, catchUp{done: true}
	}
}

// wouldWidenLocked reports whether this node must postpone a new era, because the era would make its peers far more uncertain.
//
// In a new era, each peer derives its interval from this node's, and adds the round trip. For example, a congested node wins the lease of
// range 1. Its peers have an uncertainty of 2 ms, and would get one of 300 ms. So the node waits, and loses the lease meanwhile (package
// health). A node that still has the lease after eraWait is distant rather than slow, and proceeds.
func (s *Synchronizer) wouldWidenLocked(i *hlc.Interval) bool {
	losesLittle := func(p *peer) bool {
		present, future := p.last.latest-p.last.earliest, i.Width()+p.last.age(p.arrived)
		return !p.last.valid || future <= 2*present+outageUncertainty
	}
	return i.At-s.keeper.since < eraWait && !s.quorumLocked(i, losesLittle)
}
