package cluster

import (
	"fmt"
	"sync/atomic"
	"time"
)

// clock is the clock of a node. It shows the time of the test plus a skew.
type clock struct{ skew atomic.Int64 }

func (c *clock) get() time.Duration { return time.Duration(c.skew.Load()) }

// SkewClock sets the clock of a node to the time of the test plus skew. The clocks of two nodes may differ by Options.MaxOffset.
func (c *Cluster) SkewClock(node int, skew time.Duration) {
	c.member(node).clock.skew.Store(int64(skew))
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
