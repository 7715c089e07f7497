package hlc

import "time"

// PPM is a deviation from a rate, in parts per million.
type PPM int64

// Of returns the deviation that accumulates in d.
func (p PPM) Of(d time.Duration) time.Duration {
	return d/1e6*time.Duration(p) + d%1e6*time.Duration(p)/1e6
}

const (
	// MaxDrift is the one assumption about machines: the rate of a monotonic clock is wrong by at most this much.
	MaxDrift PPM = 200
	// MaxSlew limits how much the timekeeper changes its rate to follow the machines' wall clocks.
	MaxSlew PPM = 300
	// Spread is the rate at which each end of an interval moves away from its middle. The 1 covers the products of the other terms.
	Spread = MaxSlew + 2*MaxDrift + 1
	// slowdown is the rate by which time passes more slowly if Interval.Slow is set.
	slowdown PPM = 100_000

	// MaxWidth is the width of the widest interval with which a node serves requests.
	MaxWidth = 500 * time.Millisecond
	// suspension is the shortest forward jump of a wall clock that may mean that the monotonic clock has stood still.
	suspension = 250 * time.Millisecond
	// slack covers rounding, and logical counters that overflow into the next microsecond.
	slack = 20 * time.Microsecond
)

// Interval is a node's knowledge of the cluster's time at one moment. kv/timesync/DESIGN.md has the rules and their proof.
//
// At, Expires, KeepsUntil and Since are readings of the monotonic clock. Earliest, Latest and Guess are times since 1970, without the
// time that a test has skipped.
type Interval struct {
	At time.Duration
	// The cluster's time is in [Earliest, Latest], unless a new era has begun. Latest is zero if it is unknown.
	Earliest, Latest time.Duration
	// No new era begins before Expires.
	Expires time.Duration
	// Guess moves the node's clock above Earliest while the interval is not valid. Elections need this. It is zero otherwise.
	Guess time.Duration
	// Slow says that the cluster lets the machines' wall clocks catch up in this era.
	Slow bool
	// The node is the timekeeper until KeepsUntil. Its clock then deviates from the monotonic clock by Slew.
	KeepsUntil time.Duration
	Slew       PPM
	// WallLead is the wall clock minus the monotonic clock.
	WallLead time.Duration
	// Since is the last time at which the monotonic clock may have stood still. Earlier measurements are useless.
	Since time.Duration
	// Drifts says that the monotonic clock disagrees with those of most other nodes.
	Drifts bool
	// Waits is valid for as long as the interval.
	Waits

	// issued was the node's clock when the interval became valid. The node waits until Earliest has passed it.
	issued time.Duration
	// steady says that the interval has been valid at some time after the last Forget.
	steady bool
	// Until followsUntil, a synchronized node counts as being in reach.
	followsUntil time.Duration
}

// Waits keeps commits above the snapshots that were taken before them. The timekeeper chooses it for all nodes.
type Waits struct {
	// CommitLag is the most by which a commit of this node may be behind the cluster's time. SnapshotWait is at least the CommitLag of each
	// other node.
	CommitLag, SnapshotWait time.Duration
}

// FirstWait is the value of both Waits until the timekeeper knows the distances. It suits one site.
const FirstWait = 600 * time.Microsecond

// Valid reports whether the interval certainly contains the cluster's time.
func (i *Interval) Valid() bool { return i.validAt(i.At) }

func (i *Interval) validAt(now time.Duration) bool { return i.Latest != 0 && now < i.Expires }

// Width returns Latest minus Earliest, or zero if Latest is unknown.
func (i *Interval) Width() time.Duration { return max(0, i.Latest-i.Earliest) }

// Forget makes Latest unknown.
func (i *Interval) Forget() {
	i.Latest, i.Expires, i.KeepsUntil, i.followsUntil, i.steady = 0, 0, 0, 0, false
}

// guesses reports whether the node accepts the stamps of unsynchronized nodes.
func (i *Interval) guesses() bool { return !i.Valid() && i.At >= i.followsUntil }

// ends returns Earliest, Latest and Guess for another reading of the monotonic clock.
func (i *Interval) ends(now time.Duration) (earliest, latest, guess time.Duration) {
	elapsed := now - i.At
	kept := max(0, min(now, i.KeepsUntil)-i.At)
	spread := Spread.Of(elapsed - kept)
	if i.Slow {
		elapsed -= slowdown.Of(elapsed)
	}
	earliest = i.Earliest + elapsed + i.Slew.Of(kept)
	if i.Latest != 0 {
		// While this node keeps the time, all other clocks are slower than its slowest rate. So its interval shrinks to a point.
		latest = max(earliest, i.Latest+elapsed-MaxSlew.Of(kept)) + spread
	}
	if i.Guess != 0 {
		guess = i.Guess + elapsed
	}
	return earliest - spread, latest, guess
}

// suspended reports whether the machine may have been suspended since At.
func (i *Interval) suspended(wall, now time.Duration) bool { return wall-now-i.WallLead > suspension }

// advance moves At to the present.
func (i *Interval) advance(wall, now time.Duration) {
	now = max(now, i.At)
	i.Earliest, i.Latest, i.Guess = i.ends(now)
	if i.suspended(wall, now) {
		i.Forget()
		i.Since, i.followsUntil = now, now+followsFor
	}
	i.At, i.WallLead = now, wall-now
}
