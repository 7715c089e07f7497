package timesync

import (
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

const (
	// These durations keep two nodes from acting at once as the timekeeper, which defines the cluster's time ("Only one timekeeper at a
	// time" in DESIGN.md).
	//
	//   - keepsFor is how long a node acts as the timekeeper after it has last checked its lease of range 1.
	//   - handover is how long the next leaseholder waits before it acts as the timekeeper. The wait ends early if all other nodes confirm
	//     that they do not have the lease.
	//   - shortHandover is used instead of handover if the next leaseholder's clock is synchronized when it gets the lease.
	keepsFor      = 3 * period
	shortHandover = keepsFor + period
	handover      = shortHandover + silence
	// eraWait is how long to wait after announcing a jump of the cluster's time, until no node can still use its earlier bounds on the
	// time. This includes nodes that cannot be reached, because their bounds expire within this time.
	eraWait = hlc.Validity + silence + period
	// outageUncertainty decides how the cluster reduces its clock uncertainty after an outage. Above this value, the cluster resets its
	// time in one jump (a new era), provided that all nodes answer. The reset stops all transactions briefly. Below this value, the nodes
	// reduce the uncertainty gradually while they serve requests. This much uncertainty builds up in about 13 s without a timekeeper, the
	// node that defines the cluster's time.
	outageUncertainty = 18 * time.Millisecond
	// errorMax is the largest difference between the cluster's time and the machines' wall clocks that is corrected by a small change of
	// rate. A larger difference makes the cluster's time jump forward, or run much more slowly, in a new era (see Era).
	errorMax = 500 * time.Millisecond
)

// keeper is the state of the node that holds the lease of range 1, and so is or becomes the timekeeper, which defines the cluster's time.
// The times in this struct are readings of the monotonic clock.
type keeper struct {
	term uint64
	// since is the time at which this node noticed that it has the lease of range 1, or at which it last proposed a jump of the time (a new
	// era).
	since time.Duration
	// handover is how long this node must wait before it defines the cluster's time, because the previous timekeeper may still be active.
	// The wait begins at the time keeper.since.
	handover time.Duration
	// proposed is the number (Era) of the jump of the cluster's time that this node has announced but not yet made. It is zero if there is
	// none.
	proposed Era
	// lag is how far the cluster's time was behind the machines' wall clocks when this node announced its jump. It is reported to the
	// callback Config.Began.
	lag     time.Duration
	waits   waitChoice
	catchUp catchUp
}

// keepTimeLocked does the periodic work of the timekeeper, which defines the cluster's time, if this node has the lease of range 1. Its
// last argument is a reading of the monotonic clock from before that lease was checked. The result is true if the node has just begun a new
// era, a period that starts with a jump of the time.
func (s *Synchronizer) keepTimeLocked(i *hlc.Interval, asked time.Duration) (began bool) {
	k := &s.keeper
	lag, byMajority := s.lagLocked(i)
	if i.Latest == 0 && byMajority && lag > errorMax && s.allHeardLocked(i, func(p *peer) bool { return p.last.latest == 0 }) {
		// No node knows the cluster's time, so the whole cluster is starting. Set this node's estimate of the time from the machines' wall
		// clocks now, before the ranges elect their leaders. If the time jumped forward after the elections, all the new leases would
		// expire.
		i.Guess, lag = max(i.Earliest, i.Guess)+lag, 0
	}
	if s.view.First == nil || i.Drifts {
		i.KeepsUntil = 0
		return false
	}
	if k.term != s.view.Term {
		*k = keeper{term: s.view.Term, since: i.At, handover: handover}
		if i.Valid() && s.cfg.Clock.Synchronized() {
			k.handover = shortHandover
		}
	}
	// Find out whether this node knows of all jumps of the cluster's time. A quorum of range 1 stores each jump before it happens, so
	// answers from any quorum reveal all jumps. Only recent answers count: those since this node got the lease, and since it last announced
	// a jump itself.
	informed := s.quorumLocked(i, func(p *peer) bool { return p.answered >= max(k.since, i.Since) })
	// Only a node whose lease has not expired may propose a jump, because the proposal stops all nodes. A node behind a congested link can
	// hear of its successor's era long before it hears of the election, and then has a very large uncertainty.
	leased := s.coversLocked(s.cfg.Clock.Unskipped(s.cfg.Clock.Peek()))
	switch {
	case k.proposed != 0 && k.proposed == s.era:
		if began = s.tryBeginLocked(i, lag); !began {
			return false
		}
	case leased && informed && s.needsEraLocked(i, lag):
		s.enterLocked(i, s.era.next(k.term))
		k.proposed, k.since, k.lag = s.era, i.At, lag
		return false
	case i.Latest == 0 || !informed && !i.Valid() || !s.coversLocked(i.Latest):
		return false
	}
	s.chooseWaitsLocked(i, began)
	i.Expires = max(i.Expires, asked+hlc.Validity)
	resigned := func(p *peer) bool { return p.answered >= k.since && !p.last.leased }
	if began || i.At < i.KeepsUntil || asked-k.since >= k.handover || s.allLocked(i, resigned) {
		s.catchUpLocked(i, informed)
		i.KeepsUntil, i.Slew = asked+keepsFor, hlc.MaxSlew
		if i.Width() == 0 && !began {
			i.Slew = min(max(hlc.PPM(lag.Microseconds()), -hlc.MaxSlew), hlc.MaxSlew) // this rate ends the lag in a second
		}
	}
	return began
}

// needsEraLocked reports whether the timekeeper must make the time jump, or change its rate.
func (s *Synchronizer) needsEraLocked(i *hlc.Interval, lag time.Duration) bool {
	switch {
	case i.Latest == 0:
		return s.allHeardLocked(i, func(p *peer) bool { return !p.last.valid })
	case i.Width() > hlc.MaxWidth/2:
		return !s.wouldWidenLocked(i)
	case i.Width() > outageUncertainty && !i.Valid() && s.allLocked(i, func(*peer) bool { return true }):
		return true // after an outage, and if no node is missing, an era costs less than a wide interval
	case i.Slow:
		return lag > 0 // zero may mean that the lag is unknown
	}
	return lag.Abs() > errorMax
}

// tryBeginLocked makes the jump of the cluster's time that this node has announced, and reports whether it has done so. The jump must wait
// until no node can still use its bounds on the time from before the announcement.
func (s *Synchronizer) tryBeginLocked(i *hlc.Interval, lag time.Duration) bool {
	k := &s.keeper
	if !s.earlierErasEndedLocked(i, k.since) {
		return false
	}
	issued := s.cfg.Clock.Unskipped(s.cfg.Clock.Peek())
	i.Guess = max(issued, max(i.Earliest, i.Guess)+max(0, lag))
	// Wait with the jump until this node's lease of range 1 extends beyond the new time. Otherwise a failover could undo the jump. The
	// lease can only be extended beyond the new time if a quorum has moved its clocks forward too. The next leaseholder hears from at least
	// one node of that quorum, so its clock begins above the new time.
	if !s.coversLocked(i.Guess) {
		return false
	}
	i.Earliest, i.Latest, i.Slow, k.proposed = i.Guess, i.Guess, lag < -errorMax*9/10, 0
	k.catchUp = catchUp{done: true}
	return true
}

// earlierErasEndedLocked reports whether all nodes have stopped using the bounds on the time that they had before this node announced a
// jump (a new era). Either all nodes have stored the announcement, or their old bounds have expired. The last argument is the time of the
// announcement.
func (s *Synchronizer) earlierErasEndedLocked(i *hlc.Interval, proposed time.Duration) bool {
	return s.eraIsDurableLocked(i) && (s.allLocked(i, s.hasStoredEraLocked) || i.At-proposed >= eraWait)
}

// eraIsDurableLocked reports whether this node and a quorum of range 1 have stored the current era on disk. An era is a numbered period
// between two jumps of the cluster's time. Any later timekeeper asks a quorum, and so learns of this era.
func (s *Synchronizer) eraIsDurableLocked(i *hlc.Interval) bool {
	return s.cfg.Disk.Era() == s.era && s.quorumLocked(i, s.hasStoredEraLocked)
}

func (s *Synchronizer) hasStoredEraLocked(p *peer) bool { return p.last.stored == s.era }

// coversLocked reports whether this node's lease of range 1 is valid beyond the cluster time t.
func (s *Synchronizer) coversLocked(t time.Duration) bool {
	return t < s.cfg.Clock.Unskipped(s.view.Until)
}

// quorumLocked reports whether this store and the peers that meet a condition are a quorum of range 1.
func (s *Synchronizer) quorumLocked(i *hlc.Interval, cond func(*peer) bool) bool {
	stores := map[keys.StoreID]bool{s.cfg.Store: true}
	for id, p := range s.heardLocked(i.At) {
		stores[id] = cond(p)
	}
	return s.view.First.HasQuorum(stores)
}

// allLocked reports whether all other stores have sent a recent clock reading, and all of them meet the condition.
func (s *Synchronizer) allLocked(i *hlc.Interval, cond func(*peer) bool) bool {
	for id := range s.view.Regions {
		if p := s.peers[id]; id != s.cfg.Store && (p == nil || i.At-p.arrived >= silence) {
			return false
		}
	}
	return s.allHeardLocked(i, cond)
}

func (s *Synchronizer) allHeardLocked(i *hlc.Interval, cond func(*peer) bool) bool {
	for _, p := range s.heardLocked(i.At) {
		if !cond(p) {
			return false
		}
	}
	return true
}

// lagLocked returns how far this node's time is behind the wall clocks of the cluster's machines. To ignore wrong wall clocks, it returns
// only as much as a majority agrees on. For example, if three wall clocks are ahead by 1 s, 2 s and 1 h, the result is 2 s. It is negative
// if a majority is behind.
//
// byMajority is true if this node hears a majority of all nodes. If it hears only a quorum of range 1, lag is the amount on which all the
// wall clocks that it hears agree. If it does not even hear such a quorum, lag is zero.
func (s *Synchronizer) lagLocked(i *hlc.Interval) (lag time.Duration, byMajority bool) {
	if i.Latest != 0 && s.view.First == nil {
		return 0, false // the result would not be used
	}
	now := max(i.Earliest, i.Guess)
	leads := []time.Duration{i.At + i.WallLead - now}
	for _, p := range s.heardLocked(i.At) {
		if wall, ok := p.wall(i); ok {
			leads = append(leads, wall-now)
		}
	}
	majority := max(len(leads), len(s.view.Regions))/2 + 1
	if byMajority = len(leads) >= max(majority, 2); !byMajority {
		if s.view.First == nil || !s.quorumLocked(i, func(p *peer) bool { _, ok := p.wall(i); return ok }) {
			return 0, false
		}
		majority = len(leads)
	}
	slices.Sort(leads)
	return max(0, leads[len(leads)-majority]) + min(0, leads[majority-1]), byMajority
}
