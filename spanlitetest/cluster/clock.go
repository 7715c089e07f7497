package cluster

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

// clock implements hlc.Machine with the time of the test. Its zero value is right.
type clock struct {
	mu     sync.Mutex // serializes changes
	errors atomic.Pointer[clockErrors]
}

// clockErrors describes a machine's clocks. At the time since, the monotonic clock was ahead by gained.
type clockErrors struct {
	skew, since, gained time.Duration
	drift               hlc.PPM
	// stopped says that both clocks stand still at since.
	stopped bool
}

func (c *clock) Wall() time.Duration {
	wall, _ := c.Now()
	return wall
}

func (c *clock) Now() (wall, monotonic time.Duration) {
	now, e := time.Duration(time.Now().UnixNano()), c.errors.Load()
	if e == nil {
		return now, now
	}
	if e.stopped {
		now = e.since
	}
	return now + e.skew, now + e.gained + e.drift.Of(now-e.since)
}

// Nap keeps a node from polling a stopped clock each microsecond.
func (c *clock) Nap(time.Duration) bool {
	if e := c.errors.Load(); e == nil || !e.stopped {
		return false
	}
	time.Sleep(retryPause)
	return true
}

func (c *clock) change(f func(*clockErrors)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, now := *cmp.Or(c.errors.Load(), new(clockErrors)), time.Duration(time.Now().UnixNano())
	e.since, e.gained = now, e.gained+e.drift.Of(now-e.since)
	f(&e)
	c.errors.Store(&e)
}

// SkewClock sets the wall clock of a node's machine to the time of the test plus skew. The cluster follows the majority of these clocks.
func (c *Cluster) SkewClock(node int, skew time.Duration) {
	c.member(node).clock.change(func(e *clockErrors) { e.skew = skew })
}

// DriftClock makes the monotonic clock of a node's machine too fast by ppm parts per million, or too slow if ppm is negative. The cluster
// tolerates 200. A node stops serving if it differs from most others by more than twice as much.
func (c *Cluster) DriftClock(node, ppm int) {
	c.member(node).clock.change(func(e *clockErrors) { e.drift = hlc.PPM(ppm) })
}

// StopClocks stops both clocks of a node's machine until resume, which makes them jump to the present. If suspended is true, only the wall
// clock jumps. To imitate a paused machine, also cut the node off from all others and from its clients. Do not change its clocks meanwhile.
func (c *Cluster) StopClocks(node int, suspended bool) (resume func()) {
	clock, began := &c.member(node).clock, time.Now()
	clock.change(func(e *clockErrors) { e.stopped = true })
	return func() {
		clock.change(func(e *clockErrors) {
			if e.stopped = false; suspended {
				lost := time.Since(began)
				e.gained -= lost + e.drift.Of(lost)
			}
		})
	}
}

// Advance moves the clocks of all nodes forward at the same instant, also of those that are down. Unlike time.Sleep in virtual
// time, it costs the same for any duration. It returns when the nodes have renewed their leases, or after a second if some cannot.
// The SQL function spanlite.advance_clock does the same. Advance panics if d is negative or leads beyond the year 2100.
func (c *Cluster) Advance(d time.Duration) {
	if err := c.time.Advance(c.ctx, d); err != nil {
		panic(fmt.Sprintf("cluster: %v", err))
	}
}

// Now returns the time of the test plus what Advance has skipped. Give it to the application in place of time.Now.
func (c *Cluster) Now() time.Time { return c.time.Now() }
