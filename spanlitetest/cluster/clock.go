package cluster

import (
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
