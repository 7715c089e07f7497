package cluster

import (
	"sync/atomic"
	"time"
)

// clock is the clock of a node. It shows the time of the test plus a skew.
type clock struct{ skewMicros atomic.Int64 }

// now implements hlc.Source.
func (c *clock) now() int64 { return time.Now().UnixMicro() + c.skewMicros.Load() }

// SkewClock sets the clock of a node to the time of the test plus skew. The clocks of two nodes may differ by Options.MaxOffset.
func (c *Cluster) SkewClock(node int, skew time.Duration) {
	c.nodes[node-1].clock.skewMicros.Store(skew.Microseconds())
}
