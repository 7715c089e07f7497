// Package hlc implements Spanlite's hybrid logical clock. Its 64-bit timestamps follow physical time, and respect causality.
//
// Physical time alone cannot order events. Two events can happen in the same microsecond, and a message that was sent at 105 µs can
// arrive at a node whose clock shows 103 µs. So a timestamp also has a logical counter, and a clock moves forward to the timestamps
// that it sees (Update). In the example, the receiver's next timestamp is above 105 µs.
//
// # Timestamp layout
//
//	63                              12 11          0
//	+---------------------------------+-------------+
//	|  microseconds since 1970, UTC   |   logical   |
//	+---------------------------------+-------------+
//
// Timestamps compare with <. 52 bits of microseconds last until the year 2112. The logical counter permits 4,096 timestamps per
// microsecond, far more than one node needs.
//
// # Physical time
//
// A clock is "alone" if its node is the only one of the cluster. Its physical time is then the machine's wall clock.
//
// In a cluster, no node knows the time exactly. Each has an Interval that contains the cluster's time, and package timesync maintains
// this interval. Its length is the node's clock uncertainty (Clock.Width). Physical time is the earlier end of the interval, so no
// timestamp is in the future. The later end (Clock.Latest) is above the timestamps of all nodes. A node that has a recent and narrow
// enough interval is "synchronized".
//
// # Rules
//
//   - Now never returns a timestamp twice, and never goes back within a process. Its result is always above all timestamps that were
//     passed to Update.
//   - Physical time comes only from the arguments of the constructor and of SetTime, so tests and simulations control it.
//   - After a restart, a node must not issue a timestamp again. So the server stores an upper limit for its timestamps, and raises
//     this limit before the clock reaches it (Bound). After a restart, the server passes the limit to Update.
//
// Source: Kulkarni et al., "Logical Physical Clocks and Consistent Snapshots in Globally Distributed Databases", 2014.
package hlc

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/tick"
)

// Timestamp is a hybrid logical timestamp. Zero is before all others and means "none".
type Timestamp uint64

// LogicalBits is the number of low bits that hold the logical counter.
const LogicalBits = 12

// Max is the largest Timestamp.
const Max = Timestamp(^uint64(0))

// FromTime returns the first Timestamp of t's microsecond.
func FromTime(t time.Time) Timestamp { return FromMicros(t.UnixMicro()) }

// EarlierDeadline returns the earlier of two deadlines. Zero means no limit.
func EarlierDeadline(a, b Timestamp) Timestamp {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// FromMicros returns the first Timestamp of a microsecond since 1970.
func FromMicros(us int64) Timestamp { return Timestamp(us) << LogicalBits }

// Micros returns the physical part, in microseconds since 1970.
func (t Timestamp) Micros() int64 { return int64(t >> LogicalBits) }

// Logical returns the logical part.
func (t Timestamp) Logical() uint32 { return uint32(t & (1<<LogicalBits - 1)) }

// Time returns the physical part as a time.Time in UTC.
func (t Timestamp) Time() time.Time { return time.UnixMicro(t.Micros()).UTC() }

// IsZero reports whether t is the zero Timestamp.
func (t Timestamp) IsZero() bool { return t == 0 }

// Next returns the next Timestamp after t.
func (t Timestamp) Next() Timestamp { return t + 1 }

// Prev returns the last Timestamp before t, which must not be zero.
func (t Timestamp) Prev() Timestamp { return t - 1 }

// Add returns t plus d, rounded down to microseconds.
func (t Timestamp) Add(d time.Duration) Timestamp {
	return Timestamp(int64(t) + d.Microseconds()<<LogicalBits)
}

// Sub returns the time from u to t. It ignores the logical parts.
func (t Timestamp) Sub(u Timestamp) time.Duration {
	return time.Duration(t.Micros()-u.Micros()) * time.Microsecond
}

// String formats t as "seconds.microseconds,logical".
func (t Timestamp) String() string {
	us := t.Micros()
	return fmt.Sprintf("%d.%06d,%d", us/1e6, us%1e6, t.Logical())
}

// Source returns physical time in microseconds since 1970. It may jump.
type Source func() int64

// WallSource returns the time of the machine's clock.
func WallSource() int64 { return time.Now().UnixMicro() }

// Clock issues Timestamps. All methods are safe for concurrent use.
type Clock struct {
	source    Source
	skips     *tick.Clock  // set before the clock is shared
	maxOffset atomic.Int64 // time.Duration
	last      Maximum
	bound     atomic.Uint64
	// steadySince is the timestamp since which the clock has kept pace with real time. Before it, the clock may have stood still: while the
	// cluster had no agreed time, or after the wall clock of a single node was set back. So the real age of an earlier timestamp is
	// unknown.
	steadySince Maximum
	// wallLead lets a single-node cluster notice that its wall clock was set back. Wall time minus monotonic time is normally constant, and
	// drops if the wall clock is set back. The field holds the highest value of this difference since the time steadySince, as a
	// time.Duration.
	wallLead atomic.Int64
	// earlierLatest is at least each result of Latest, other than Max, under the intervals before the present one.
	earlierLatest Maximum
	// clients is true if a client's transaction has used the clock since the last call of TakeClients.
	clients atomic.Bool

	// machine reads the computer's clocks, and the channel doubts requests an immediate synchronization. NewNodeClock sets both. The field
	// interval holds the bounds on the cluster's time. It is nil in a single-node cluster, and changes only under mu.
	machine  Machine
	doubts   chan struct{}
	mu       sync.Mutex
	interval atomic.Pointer[Interval]
}

// NewClock returns a Clock that follows source, for tools and tests. It assumes that no other clock is ahead by more than maxOffset.
func NewClock(source Source, maxOffset time.Duration) *Clock {
	c := &Clock{source: source}
	c.SetMaxOffset(maxOffset)
	c.SetBound(Max)
	return c
}

// SetTime connects this clock to a test's clock t. Whenever the test skips time on t, this clock moves forward by the same amount. Call
// SetTime before the clock is shared.
func (c *Clock) SetTime(t *tick.Clock) { c.skips = t }

// Time returns the clock for timeouts. It is nil, which means the machine's clock, unless SetTime was called.
func (c *Clock) Time() *tick.Clock {
	if c == nil {
		return nil
	}
	return c.skips
}

// Now returns a new Timestamp. It is above all results of Now and all arguments of Update, and not below physical time.
func (c *Clock) Now() Timestamp {
	phys := uint64(FromMicros(c.Physical()))
	for {
		last := c.last.value.Load()
		next := max(last+1, phys)
		if c.last.value.CompareAndSwap(last, next) {
			if Timestamp(next).Sub(Timestamp(phys)) > contradiction && c.standsStill(Timestamp(next)) {
				c.steadySince.Raise(Timestamp(next))
			} else if Timestamp(phys).Sub(Timestamp(last)) > contradiction { // the wall clock may have jumped
				c.watchWall()
			}
			return Timestamp(next)
		}
	}
}

// standsStill reports whether the wall clock of a single-node cluster is behind the timestamp ts, for example because it was set back. The
// physical part of new timestamps then does not advance. standsStill reads the wall clock again, because the caller's reading may be older
// than ts.
func (c *Clock) standsStill(ts Timestamp) bool {
	return c.Alone() && ts.Sub(FromMicros(c.Physical())) > contradiction
}

// watchWall detects that the wall clock of a single-node cluster has been set back. It then records the current timestamp in
// Clock.steadySince, because all earlier timestamps now look more recent than they are.
//
// Suppose that a node commits at 12:00, is idle for ten minutes, and its wall clock is set back by five. Its timestamps still rise, so they
// do not reveal the step. But the commit now looks five minutes younger than it is. Only a comparison with the monotonic clock shows this.
func (c *Clock) watchWall() {
	if c.machine == nil || !c.Alone() {
		return
	}
	wall, now := c.machine.Now()
	switch lead, highest := wall-now, time.Duration(c.wallLead.Load()); {
	case lead < highest-contradiction:
		c.steadySince.Raise(c.Peek())
		fallthrough
	case lead > highest:
		c.wallLead.CompareAndSwap(int64(highest), int64(lead))
	}
}

// Update moves the clock forward, so that later Timestamps are above ts. The cluster's time must have reached ts.
func (c *Clock) Update(ts Timestamp) { c.last.Raise(ts) }

// Peek returns the largest Timestamp that was issued or passed to Update, or physical time if that is later. It does not issue a
// new one.
func (c *Clock) Peek() Timestamp {
	return max(c.last.Load(), FromMicros(c.Physical()))
}

// Physical returns physical time in microseconds since 1970.
func (c *Clock) Physical() int64 {
	i := c.interval.Load()
	if i == nil {
		return c.source() + c.skips.Skipped().Microseconds()
	}
	_, now := c.machine.Now()
	earliest, _, guess := i.ends(now)
	return c.skipped(max(earliest, guess)).Micros()
}

// Date returns the current time as SQL clients see it. If the cluster has several nodes, the result never goes back. A nil Clock returns
// the machine's time.
func (c *Clock) Date() time.Time {
	switch {
	case c == nil:
		return time.Now()
	case c.Alone():
		return time.UnixMicro(c.Physical())
	}
	return c.Now().Time()
}

// Elapsed returns a clock reading in microseconds for measuring durations. Only the difference between two results has a meaning. It does
// not include the time that a test has skipped.
func (c *Clock) Elapsed() int64 {
	if c.machine == nil {
		return c.source()
	}
	_, now := c.machine.Now()
	return now.Microseconds() + 1<<48
}

// MaxOffset returns the most by which the clock of a node that serves requests can be behind this one.
func (c *Clock) MaxOffset() time.Duration {
	if c.Alone() {
		return time.Duration(c.maxOffset.Load())
	}
	return MaxWidth
}

// SetMaxOffset changes the assumed maximum offset between this clock and others, which NewClock has set.
func (c *Clock) SetMaxOffset(d time.Duration) { c.maxOffset.Store(int64(d)) }

// Bound returns the upper limit for this node's timestamps that is stored on disk. After a restart, the node's clock begins above this
// limit. This makes it safe to keep short promises only in memory, such as "no other transaction gets this lock before t". A restart makes
// the node forget the promise. But if t is at most Bound, the restarted clock is already past t, so the promise has expired. Bound returns
// Max for a node that never restarts, and so stores no limit.
func (c *Clock) Bound() Timestamp { return Timestamp(c.bound.Load()) }

// SetBound tells the clock that ts is now stored on disk as the upper limit for this node's timestamps (Bound).
func (c *Clock) SetBound(ts Timestamp) { c.bound.Store(uint64(ts)) }
