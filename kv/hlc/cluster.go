package hlc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv/invariant"
)

// This file contains the parts of a Clock that are needed only if the cluster has more than one node.

// NewNodeClock returns a Clock for a node, which does not know the cluster's time yet. The clock learns the time from other nodes, unless
// SetAlone is called.
func NewNodeClock(m Machine) *Clock {
	c := NewClock(func() int64 { return m.Wall().Microseconds() }, 0)
	c.machine, c.doubts = m, make(chan struct{}, 1)
	wall, now := m.Now()
	c.interval.Store(&Interval{At: now, Since: now, WallLead: wall - now})
	c.wallLead.Store(int64(wall - now))
	return c
}

// SetAlone makes the clock follow the machine's wall clock. The node must be the only one of its cluster.
func (c *Clock) SetAlone() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.interval.Store(nil)
	c.steadySince.Raise(c.Peek()) // the clock may have been set back while the node was down
}

// Alone reports whether the clock simply follows its local time source, as in a single-node cluster, instead of synchronizing with other
// nodes.
func (c *Clock) Alone() bool { return c.interval.Load() == nil }

// Validity is how long a node may rely on its bounds on the cluster's time (Interval) without a message from the timekeeper, the node that
// defines this time. It is longer than a failover, so that nodes keep serving while a new timekeeper is elected. It should not be much
// longer, because the timekeeper cannot set the time forward until the bounds of all unreachable nodes have expired.
const Validity = 3 * time.Second

// firstKeep is a grace period that begins when a single-node cluster gets its second node. During this period, the first node's clock still
// defines the cluster's time. To keep this role (the timekeeper) for longer, the node must be confirmed by package timesync.
const firstKeep = 500 * time.Millisecond

// Adjust lets f modify the node's lower and upper bounds on the cluster's time, and returns the new bounds. If the cluster has had only
// this node so far, both bounds start at the node's current time. The clock must come from NewNodeClock.
func (c *Clock) Adjust(f func(*Interval)) Interval {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Update(c.Peek()) // f may set physical time back
	var i Interval
	if old := c.interval.Load(); old != nil {
		i = *old
		i.advance(c.machine.Now())
	} else {
		wall, now := c.machine.Now()
		t := c.Unskipped(c.Peek())
		i = Interval{At: now, Since: now, WallLead: wall - now, Earliest: t, Latest: t, Expires: now + Validity, KeepsUntil: now + firstKeep,
			Waits: Waits{FirstWait, FirstWait}}
		c.doubt()
	}
	valid, steady := i.Valid(), i.steady
	if i.Latest != 0 { // even if the interval has just expired, or grown too wide
		c.earlierLatest.Raise(c.skipped(min(i.Latest, i.Earliest+MaxWidth)).Add(slack))
	}
	switch f(&i); {
	case !valid && i.Valid():
		i.Guess, i.issued = 0, c.Unskipped(c.Peek())
	case i.Valid(): // f may have replaced the interval, but the time cannot have stood still between two valid ones
		i.steady = steady
	}
	if i.Valid() && !i.steady {
		i.steady = true
		c.steadySince.Raise(c.skipped(i.Latest))
	}
	c.interval.Store(&i)
	return i
}

// Doubts returns a channel that receives a value when the node should synchronize its clock at once, for example because the machine may
// have been suspended. Package timesync waits on it between its periodic synchronizations.
func (c *Clock) Doubts() <-chan struct{} { return c.doubts }

func (c *Clock) doubt() {
	select {
	case c.doubts <- struct{}{}:
	default:
	}
}

// Unskipped converts a timestamp to a duration since 1970, the form that an Interval uses. Tests can make the clock skip ahead, and
// Unskipped subtracts the skipped time.
func (c *Clock) Unskipped(ts Timestamp) time.Duration {
	return time.Duration(ts.Micros())*time.Microsecond - c.skips.Skipped()
}

// skipped is the inverse of Unskipped.
func (c *Clock) skipped(t time.Duration) Timestamp {
	return FromMicros(max(0, t+c.skips.Skipped()).Microseconds())
}

// read returns this node's current timestamp (like Clock.Peek), and an upper bound on the clocks of all nodes (like Clock.Latest). The
// upper bound is Max if this node does not know the cluster's time.
func (c *Clock) read() (peek, latest Timestamp) {
	// The order of these two loads matters. Between them, the node may lose its synchronization, and then adopt a future timestamp from
	// another node. If the bounds on the cluster's time were loaded first, they would still look valid. This method would then return the
	// future timestamp as if the node were synchronized.
	last := c.last.Load()
	i := c.interval.Load()
	if i == nil {
		peek = c.Peek()
		return peek, peek.Add(c.MaxOffset())
	}
	wall, now := c.machine.Now()
	low, high, guess := i.ends(now)
	peek = max(last, c.skipped(max(low, guess)))
	switch {
	case i.suspended(wall, now):
		c.doubt()
		return peek, Max
	case !i.validAt(now) || low < i.issued || high-low > MaxWidth:
		return peek, Max
	case invariant.Mutated(invariant.NarrowInterval):
		high -= (high - low) * 3 / 4
	}
	return peek, max(peek, c.skipped(high)).Add(slack)
}

// Latest returns a timestamp at or above all timestamps that any synchronized node has issued so far. It returns Max if this node is not
// synchronized.
//
// The parameter now must be a fresh result of Clock.Now. The result covers the timestamps that were issued before that call. In a
// single-node cluster, Latest computes its result from now, which saves a second reading of the clock.
func (c *Clock) Latest(now Timestamp) Timestamp {
	if c.Alone() {
		return now.Add(c.MaxOffset())
	}
	_, latest := c.read()
	return max(now, latest)
}

// CommitWait is the minimum time between a write's timestamp and the moment at which the leaseholder reveals the write to any client. Most
// writes take this long anyway, for their replication. A single-node cluster does not wait.
//
// So a snapshot may be CommitWait below the upper bound on all clocks (Clock.Latest), and still see every acknowledged commit. Within one
// data centre, the clock uncertainty is below CommitWait. Such a snapshot is then already in the past on all nodes, and need not wait for
// their clocks.
const CommitWait = time.Millisecond

// NoteClient records that this node is running a client's transaction. Transactions wait longer if the clock uncertainty is large. So
// package timesync then synchronizes the clock more often, to keep the uncertainty small.
func (c *Clock) NoteClient() {
	if !c.clients.Load() {
		c.clients.Store(true)
	}
}

// TakeClients reports whether the node has run a client's transaction (NoteClient) since the last call of TakeClients.
func (c *Clock) TakeClients() bool { return c.clients.Swap(false) }

// Synchronized reports whether the node knows the cluster's time.
func (c *Clock) Synchronized() bool { return c.Latest(0) != Max }

// Width returns the clock uncertainty: how far another node's clock may be ahead of this one. It returns MaxWidth if this node is not
// synchronized.
func (c *Clock) Width() time.Duration {
	if c.Alone() {
		return c.MaxOffset()
	}
	peek, latest := c.read()
	return min(latest.Sub(peek), MaxWidth)
}

// UncertainFor returns how long it takes until all earlier results of Latest, other than Max, are in the past. A snapshot with such a limit
// cannot see a commit that begins after this time. The result exceeds Width if the uncertainty has just become smaller. It is at most MaxWidth.
func (c *Clock) UncertainFor() time.Duration {
	width := c.Width() // first, because Adjust raises earlierLatest before it narrows the interval
	return max(width, min(c.earlierLatest.Load().Sub(c.Peek()), MaxWidth))
}

// AgeWithin returns how far in the past a snapshot may be, if it must see all commits that ended more than d ago in real time. The result
// is a little less than d, because clocks differ and can run slowly. It is not positive if no snapshot in the past gives this guarantee.
func (c *Clock) AgeWithin(d time.Duration) time.Duration {
	if d <= 0 || !c.Synchronized() {
		return 0
	}
	if c.watchWall(); !c.Alone() {
		d -= (slowdown + Spread).Of(d)
	}
	d -= c.Width() // the clock of a writer may be ahead, so its commit may look more recent than it is
	return min(d, c.Now().Sub(c.steadySince.Load().Add(slack)))
}

// Drifts reports whether the rate of this machine's monotonic clock disagrees with the clocks of most other nodes (Interval.Drifts).
func (c *Clock) Drifts() bool {
	i := c.interval.Load()
	return i != nil && i.Drifts
}

// Impaired reports whether the node is unsynchronized by its own fault: its clock drifts, or its uncertainty is too large. Other
// nodes should then take over its leases.
func (c *Clock) Impaired() bool {
	i := c.interval.Load()
	return i != nil && (i.Drifts || i.Valid() && i.Width() > MaxWidth)
}

// SnapshotWait returns how long a new snapshot must wait until later commits on all nodes get timestamps above it (Waits.SnapshotWait). It
// is 0 in a single-node cluster.
func (c *Clock) SnapshotWait() time.Duration {
	if i := c.interval.Load(); i != nil {
		return i.SnapshotWait
	}
	return 0
}

// ErrUnsynchronized means that a node has waited in vain for the cluster's time.
var ErrUnsynchronized = errors.New("this node does not know the time of the cluster")

const (
	// synchronizeWait is how long a request waits for the node to learn the cluster's time. It is long enough to elect the node that
	// defines this time, and for that node to establish it.
	synchronizeWait = 15 * time.Second
	synchronizePoll = 5 * time.Millisecond
)

// synchronize waits until the node knows the cluster's time. It then returns the current timestamp, and an upper bound on the clocks of all
// nodes. It gives up with ErrUnsynchronized after synchronizeWait.
func (c *Clock) synchronize(ctx context.Context) (peek, latest Timestamp, err error) {
	for waited := time.Duration(0); err == nil; waited += synchronizePoll {
		if peek, latest = c.read(); latest != Max {
			return peek, latest, nil
		}
		if waited > synchronizeWait {
			return 0, 0, ErrUnsynchronized
		}
		err = c.sleep(ctx, synchronizePoll)
	}
	return 0, 0, err
}

// WaitUntil waits until the cluster's time has certainly reached ts. Later results of Now are above ts. The error is the cause of ctx, or
// ErrUnsynchronized.
func (c *Clock) WaitUntil(ctx context.Context, ts Timestamp) error {
	for {
		peek, _, err := c.synchronize(ctx)
		if err != nil {
			return err
		}
		if peek.Micros() >= ts.Micros() {
			c.Update(ts)
			return nil
		}
		if err := c.sleep(ctx, ts.Sub(peek)); err != nil {
			return err
		}
	}
}

// Reach makes sure that all later readings of the clock are at least ts. The timestamp ts must be at most slightly in the future. The node
// of a single-node cluster simply moves its clock forward. A node with peers must not get ahead of the cluster's time, so it waits until ts
// has passed.
func (c *Clock) Reach(ts Timestamp) {
	if c.Alone() {
		c.Update(ts)
	} else {
		c.Pass(ts)
	}
}

// Pass waits until this node's clock has reached ts, even if the node is not synchronized. The wait cannot be cancelled, so ts must be at
// most slightly in the future.
func (c *Clock) Pass(ts Timestamp) {
	for ts.Sub(c.Peek()) > 0 {
		if c.Alone() {
			time.Sleep(ts.Sub(c.Peek()))
			break // its source may stand still
		}
		_ = c.sleep(context.Background(), min(ts.Sub(FromMicros(c.Physical())), leadMax))
	}
	c.Update(ts)
}

// Present returns a timestamp above all commits that have ended on any node. It waits for as long as the clock uncertainty. Its
// errors are those of WaitUntil.
func (c *Clock) Present(ctx context.Context) (Timestamp, error) {
	_, latest, err := c.synchronize(ctx)
	if err == nil {
		err = c.WaitUntil(ctx, latest)
	}
	return c.Now(), err
}

// CommitTime returns a new timestamp that is at most Interval.CommitLag behind the cluster's time at the call. It has to wait only if
// this node's clock uncertainty is larger than CommitLag. Its errors are those of WaitUntil.
func (c *Clock) CommitTime(ctx context.Context) (Timestamp, error) {
	if c.Alone() {
		return c.Now(), nil
	}
	peek, latest, err := c.synchronize(ctx)
	if from := latest.Add(-c.interval.Load().CommitLag); err == nil && from > peek {
		err = c.WaitUntil(ctx, from)
	}
	return c.Now(), err
}

// sleep waits until the clock has advanced by about d.
func (c *Clock) sleep(ctx context.Context, d time.Duration) error {
	d += Spread.Of(2*d) + time.Microsecond
	if !c.Alone() && c.machine.Nap(d) {
		return nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Stamp is the reading of the sender's clock that a message carries. It is a Timestamp whose lowest bit tells whether the sender's clock
// was synchronized with the cluster: 0 for yes, and 1 for no. To set this bit, the timestamp is rounded up, so a Stamp is never below the
// sender's clock.
type Stamp uint64

// Synchronized reports whether the sender knew the cluster's time when it made the stamp. If so, the stamp is not ahead of the cluster's
// time.
func (s Stamp) Synchronized() bool { return s&1 == 0 }

// Stamp returns the clock reading to put into an outgoing message. It is at or above all timestamps that the node has issued or seen.
func (c *Clock) Stamp() Stamp {
	peek, latest := c.read()
	if latest == Max {
		return Stamp(peek | 1)
	}
	return Stamp(peek+1) &^ 1
}

const (
	// leadMax is the longest time that a node waits for its own clock to catch up with the clock in a received message. A node that has
	// just restarted can be ahead of the others, but by less than leadMax.
	leadMax = 1500 * time.Millisecond
	// contradiction is the tolerance for rounding errors when two clock readings are compared. Suppose that a synchronized node sends a
	// clock reading that is above this node's upper bound on the time (Interval.Latest). If the difference exceeds the tolerance, the bound
	// must be wrong.
	contradiction = time.Millisecond
	// followsFor is how long a node ignores the clocks of unsynchronized nodes after it has received a message from a synchronized one. It
	// spans several heartbeats.
	followsFor = time.Second
)

// Receive moves the clock forward to the sender's clock. Call it before a message is handled, and drop the message after an error.
//
// The clock of an unsynchronized sender may be ahead of the cluster's time. A node that knows the time must not follow such a clock.
// So Receive waits until its own clock has passed the sender's. It returns an error if this would take more than 1.5 s.
func (c *Clock) Receive(s Stamp) error {
	for !c.tryReceive(s) {
		lead := Timestamp(s).Sub(FromMicros(c.Physical()))
		if lead > leadMax {
			return fmt.Errorf("the sender's clock is %s ahead", lead)
		}
		_ = c.sleep(context.Background(), lead)
	}
	return nil
}

func (c *Clock) tryReceive(s Stamp) (ok bool) {
	ts := Timestamp(s)
	switch peek, latest := c.read(); {
	case c.Alone():
		ok = ts.Sub(peek) <= leadMax
	case latest != Max && ts.Micros() <= peek.Micros(): // the usual case
		ok = true
	default:
		c.Adjust(func(i *Interval) {
			// Check and update the clock in one step, under the clock's mutex. An unsynchronized node may adopt the sender's timestamp even
			// if it is in the future, but a synchronized node must not. Without the mutex, the node could become synchronized between the
			// check and the update.
			if ok = s.Synchronized() || i.guesses() || ts.Micros() <= peek.Micros(); ok {
				c.follow(i, s)
				c.Update(ts)
			}
		})
	}
	if ok {
		c.Update(ts)
	}
	return ok
}

// follow moves this node's physical time forward to the clock reading in a received message. If the sender is synchronized, the reading
// raises this node's lower bound on the cluster's time (Interval.Earliest). Otherwise the reading raises only this node's unconfirmed
// estimate (Interval.Guess), and only if this node has no better source of time.
func (c *Clock) follow(i *Interval, s Stamp) {
	t := c.Unskipped(Timestamp(s))
	if !s.Synchronized() {
		if i.guesses() {
			i.Guess = max(i.Guess, t)
		}
		return
	}
	if i.Latest != 0 && t > i.Latest+contradiction { // a new era has begun, or a monotonic clock is wrong
		i.Forget()
		c.doubt()
	}
	if i.Latest != 0 {
		t = max(i.Earliest, min(t, i.Latest))
	}
	i.Earliest, i.Guess, i.followsUntil = t, 0, i.At+followsFor
}
