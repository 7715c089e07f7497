package clock

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Watch stops this node from serving requests while its clock is wrong. Statements then fail with 57P03, and the leases move
// to other nodes. Watch returns when ctx ends.
func (k *Keeper) Watch(ctx context.Context, s Service) {
	stopped := false
	for {
		select {
		case <-tick.After(watchEvery):
		case <-k.Clock.Jumped():
		case <-ctx.Done():
			return
		}
		c, current := k.compareWithOthers(ctx, s.Others())
		e, follows := c.refusal(k.MaxOffset), k.Clock.Follows()
		s.Refuse(e)
		unconfirmedJump := !follows && !(current && c.confirms())
		switch {
		case e != nil:
			if current {
				c.correct(k.Clock)
			}
			if !stopped {
				k.Log.Error("this node refuses statements and gives its leases away until its clock is right; check NTP", aboutClock,
					"reason", e.Message, "detail", e.Detail)
			}
			stopped = true
			// Drain again at each check, because the node can get new leases while its clock is wrong.
			ctx, cancel := context.WithTimeout(ctx, watchEvery)
			_ = s.Drain(ctx)
			cancel()
		case len(s.Others()) > 0 && (c.fresh == 0 || unconfirmedJump): // wait for the next measurement
		default:
			if !follows {
				k.Log.Warn("the machine's clock has jumped, and so have those of the other nodes; the node follows it", aboutClock)
				k.Clock.Follow()
			}
			if stopped {
				stopped = false
				s.Undrain()
				k.Log.Info("the clock agrees with the other nodes, so this node serves statements again", aboutClock)
			}
		}
	}
}

var aboutClock = events.About(events.Clock, nil)

// Reads are correct as long as the clocks of any two nodes differ by at most MaxOffset. A node stops serving requests
// before its clock differs from most others by this limit.
const (
	// strayPercent is the part of MaxOffset up to which a node still serves requests.
	strayPercent = 80
	// watchEvery is the time between two checks of the clock. Package rpc measures the offsets equally often.
	watchEvery = 2 * time.Second
	// ClockReadingAge is the age at which a measurement is no longer used.
	ClockReadingAge = 5 * watchEvery
)

// compareWithOthers compares the machine's clock with those of the other nodes. current is true if the clock has not jumped since
// the measurements. Only then may they correct it, because a correction is added to the present time of the machine.
func (k *Keeper) compareWithOthers(ctx context.Context, others []string) (c clockComparison, current bool) {
	earlier := compareClocks(k.Dialer.Offsets(), k.Clock.Wall(), k.MaxOffset)
	if k.Clock.Follows() && earlier.refusal(k.MaxOffset) == nil {
		return earlier, false
	}
	// Measure again, because the earlier measurements may refer to the clock before a jump.
	began, wall := time.Now(), k.Clock.Wall()
	c = compareClocks(k.readClocks(ctx, others, watchEvery, nil), k.Clock.Wall(), k.MaxOffset)
	if c.fresh == 0 && k.Clock.Follows() {
		return earlier, false
	}
	jump := time.Duration(k.Clock.Wall()-wall)*time.Microsecond - time.Since(began)
	return c, jump.Abs() <= k.MaxOffset-allowedOffset(k.MaxOffset)
}

// readClocks measures the clocks of the nodes at addrs. It ignores nodes that do not answer in time. It returns early if enough
// returns true for a measurement. enough may be nil.
func (k *Keeper) readClocks(ctx context.Context, addrs []string, timeout time.Duration, enough func(rpc.Offset) bool) []rpc.Offset {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var readings []rpc.Offset
	var wg sync.WaitGroup
	for _, addr := range addrs {
		wg.Go(func() {
			o, err := k.Dialer.MeasureOffsetAt(ctx, addr)
			if err != nil {
				return
			}
			// A slow measurement is inexact. It may have waited for the connection, and then a second one is better.
			if o.RoundTrip > k.MaxOffset {
				if again, err := k.Dialer.MeasureOffsetAt(ctx, addr); err == nil {
					o = again
				}
			}
			mu.Lock()
			defer mu.Unlock()
			readings = append(readings, o)
			if enough != nil && enough(o) {
				cancel()
			}
		})
	}
	wg.Wait()
	return readings
}

const (
	// compareWait is how long a starting node waits for the clocks of other nodes, to compare its own clock with them. If
	// the node was down for longer than downMost, it waits for compareWaitLong, because its clock may have been changed
	// in the meantime.
	compareWait     = 200 * time.Millisecond
	compareWaitLong = 3 * time.Second
	downMost        = time.Minute
	// hopeless is the clock difference at which nodes refuse each other's messages.
	hopeless = 10 * time.Second
)

// compareClock compares the machine's clock with those of the other nodes. This happens before the first timestamp is issued or
// stored, because the node's clock cannot go back afterwards. If most other nodes agree that the clock is wrong, this node uses
// their time.
func (k *Keeper) compareClock(ctx context.Context, bound hlc.Timestamp) error {
	addrs := k.Known
	if len(addrs) > 0 || k.Joins {
		k.Clock.SetMaxOffset(k.MaxOffset)
	}
	if len(addrs) == 0 {
		return nil
	}
	wait := compareWaitLong
	if down := time.Duration(k.Clock.Wall()-bound.Micros()) * time.Microsecond; bound != 0 && down.Abs() < downMost {
		wait = compareWait
	}
	agrees := func(o rpc.Offset) bool { return o.Offset.Abs() <= allowedOffset(k.MaxOffset) }
	for began, warned := time.Now(), false; ; {
		c := compareClocks(k.readClocks(ctx, addrs, wait, agrees), k.Clock.Wall(), k.MaxOffset)
		switch late := time.Since(began) >= wait; {
		case c.stray < c.fresh, c.fresh == 0 && late, late && c.worst.Abs() < hopeless:
			return nil
		case c.correct(k.Clock):
			k.Log.Error("the machine's clock is wrong, so the node uses the time of the other nodes; check NTP", aboutClock, "ahead", c.worst)
			return nil
		case late && !warned:
			// Without a third node, it is unknown which of the two clocks is wrong. Do not start, because the two nodes would
			// refuse each other's messages.
			warned = true
			k.WaitFor(fmt.Sprintf("The clock of this node is %s another's, and no third node answers.", c.lead()))
			k.Log.Warn("this node cannot start, because its clock differs from another node's and no third node answers; check NTP on both",
				aboutClock, "ahead", c.worst)
		}
		if kv.Sleep(ctx, 50*time.Millisecond) != nil {
			return context.Cause(ctx)
		}
	}
}

// clockComparison compares the machine's clock with those of other nodes.
type clockComparison struct {
	// fresh counts the measurements that are recent enough. stray counts those of them that differ by more than the allowed
	// offset, and near those that are within MaxOffset. An inexact measurement may be neither.
	fresh, stray, near int
	// worst is how far this clock is ahead of the clock that differs most from it. middle is how far it is ahead of the median. A
	// negative value means that it is behind.
	worst, middle time.Duration
	// agree counts the clocks that are close to the median.
	agree int
}

// allowedOffset returns the largest difference of two clocks at which their nodes serve requests.
func allowedOffset(bound time.Duration) time.Duration { return bound * strayPercent / 100 }

// compareClocks evaluates measurements of other clocks. Each is exact to half of its round-trip time.
func compareClocks(readings []rpc.Offset, nowMicros int64, bound time.Duration) (c clockComparison) {
	allowed := allowedOffset(bound)
	var leads []time.Duration
	for _, r := range readings {
		if age := time.Duration(nowMicros-r.AtMicros) * time.Microsecond; age.Abs() > ClockReadingAge {
			continue
		}
		c.fresh++
		leads = append(leads, -r.Offset)
		if r.Offset.Abs()-r.RoundTrip/2 > allowed {
			c.stray++
			if r.Offset.Abs() > c.worst.Abs() {
				c.worst = -r.Offset
			}
		} else if r.Offset.Abs()+r.RoundTrip/2 <= bound {
			c.near++
		}
	}
	if c.fresh > 0 {
		slices.Sort(leads)
		c.middle = leads[len(leads)/2]
	}
	for _, l := range leads {
		if (l - c.middle).Abs() <= allowed {
			c.agree++
		}
	}
	return c
}

// confirms reports whether the other clocks show that the machine's clock is right.
func (c *clockComparison) confirms() bool { return c.near > 0 && c.near >= c.stray }

// correct sets the clock to the time of the other nodes if most of them, and at least two, agree with each other and differ from
// this clock. It reports whether it has done so.
func (c *clockComparison) correct(clock *hlc.Clock) bool {
	if c.stray <= c.fresh/2 || c.agree < 2 || c.agree <= c.fresh/2 {
		return false
	}
	clock.Correct(-c.middle)
	return true
}

// lead describes worst, for example as "3s ahead of" or "3s behind". Measurements are inaccurate by a few milliseconds, so a
// large difference is rounded to 10 ms.
func (c *clockComparison) lead() string {
	d, unit := c.worst.Abs(), time.Millisecond
	if d >= 100*time.Millisecond {
		unit = 10 * time.Millisecond
	}
	if c.worst < 0 {
		return d.Round(unit).String() + " behind"
	}
	return d.Round(unit).String() + " ahead of"
}

// refusal returns the error with which the node must refuse requests if its clock differs from most others. Otherwise, it returns
// nil.
func (c *clockComparison) refusal(bound time.Duration) *sqlstate.Error {
	if c.stray <= c.fresh/2 {
		return nil
	}
	return sqlstate.New(sqlstate.CannotConnectNow, "the clock of this node is %s the others'", c.lead()).
		WithDetail("It differs from %d of %d nodes by more than %s; clocks may be %s apart (--max-offset).", c.stray, c.fresh, allowedOffset(bound), bound).
		WithHint("Use another node. This one serves again when its clock has been set right.")
}
