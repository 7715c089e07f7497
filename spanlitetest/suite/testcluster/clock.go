package testcluster

import (
	"sync/atomic"
	"time"
)

// Clock is the clock of a node. It shows the time of the test plus an offset that the test sets. Clock is safe for concurrent
// use.
type Clock struct{ offset atomic.Int64 }

// Set sets the offset, so the clock jumps. The clocks of two nodes may differ by Options.MaxOffset.
func (c *Clock) Set(offset time.Duration) { c.offset.Store(offset.Microseconds()) }

// Offset returns the offset.
func (c *Clock) Offset() time.Duration { return time.Duration(c.offset.Load()) * time.Microsecond }

// Now implements hlc.Source.
func (c *Clock) Now() int64 { return time.Now().UnixMicro() + c.offset.Load() }
