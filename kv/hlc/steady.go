package hlc

import "time"

// A steady clock follows its source only while the source advances evenly. A machine's clock can jump by hours, because of a
// mistyped date or a wrong time server. If a hybrid logical clock followed such a jump, it could not go back. The node would be
// unusable until real time has caught up, and a restart would start above the stored bound.
//
// So a steady clock compares its source with the monotonic time since its last reading. If the two differ by more than MaxOffset,
// the clock ignores its source. Physical time then continues from before the jump, at the speed of the monotonic clock. It
// follows the source again when the jump has been reversed, or when Follow says that the jump was right, for example because the
// machine was suspended. The caller finds this out by comparing Wall with other machines.
//
// Safety does not depend on physical time (raftgroup/DESIGN.md, section 4). But a clock that ignores its source may be behind the
// others, so a leaseholder must not serve requests while Unsure returns true.

// drift is how far the source and the monotonic clock may move apart before lead is updated, in microseconds.
const drift = 1000

// KeepSteady makes the clock steady. Call it before the clock is shared.
func (c *Clock) KeepSteady() {
	c.began = time.Now()
	c.jumped = make(chan struct{}, 1)
	c.lead.Store(c.source())
}

// Wall returns the time of the source in microseconds since 1970, even while the clock ignores it.
func (c *Clock) Wall() int64 { return c.source() }

// The states of a steady clock.
const (
	// following means that physical time is that of the source.
	following int32 = iota
	// unsure means that the source has jumped, and it is not known yet whether the new time is right.
	unsure
	// corrected means that the source is wrong, and that Correct has set physical time.
	corrected
)

// Physical returns physical time in microseconds since 1970.
func (c *Clock) Physical() int64 { return c.Unskipped() + c.skips.Skipped().Microseconds() }

// Unskipped is Physical without the time that a test has skipped. It measures delays.
func (c *Clock) Unskipped() int64 {
	if c.jumped == nil {
		return c.source()
	}
	bound := c.MaxOffset().Microseconds()
	for attempt := 0; ; attempt++ {
		elapsed, wall := time.Since(c.began).Microseconds(), c.source()
		lead, state := c.lead.Load(), c.state.Load()
		switch d := wall - elapsed - lead; {
		case state == following && -drift <= d && d <= drift:
			return wall
		case bound == 0 || -bound <= d && d <= bound:
			c.lead.Store(wall - elapsed)
			c.state.Store(following)
			return wall
		case attempt == 0: // the goroutine may have been suspended between the two readings
		default:
			if state == following && c.state.CompareAndSwap(following, unsure) {
				select {
				case c.jumped <- struct{}{}:
				default:
				}
			}
			return lead + elapsed
		}
	}
}

// Unsure reports whether the source has jumped, and neither Follow nor Correct was called since. It refers to the last reading.
func (c *Clock) Unsure() bool { return c.state.Load() == unsure }

// Follows reports whether physical time was that of the source at the last reading.
func (c *Clock) Follows() bool { return c.state.Load() == following }

// Jumped returns a channel that receives a value when the clock becomes unsure. It is nil if the clock is not steady.
func (c *Clock) Jumped() <-chan struct{} { return c.jumped }

// Follow makes a steady clock follow its source again.
func (c *Clock) Follow() { c.set(following, 0) }

// Correct sets the physical time of a steady clock to its source plus d. The clock follows its source again when the two differ
// by less than MaxOffset.
func (c *Clock) Correct(d time.Duration) { c.set(corrected, d) }

func (c *Clock) set(state int32, d time.Duration) {
	if c.jumped != nil {
		c.lead.Store(c.source() - time.Since(c.began).Microseconds() + d.Microseconds())
		c.state.Store(state)
	}
}
