package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// clockFile is the file with an upper bound of all timestamps that this node has issued. It has eight bytes, little-endian. After
// a restart, the clock starts above the bound, even if the machine's clock was set back.
const clockFile = "clock-bound"

// Every clockEvery, the node stores a bound that is clockAhead in the future. Both times are short, because a restart after a
// crash waits until the bound has passed.
const (
	clockAhead = 900 * time.Millisecond
	clockEvery = 400 * time.Millisecond
)

// supportDuration returns how long a store's promise of support lasts (raftgroup.Config). A lease lasts as long, but it is not
// used during its last maxOffset (package replica, "Real time").
func supportDuration(maxOffset time.Duration) time.Duration {
	return max(1200*time.Millisecond, 950*time.Millisecond+maxOffset)
}

// supportInterval is the time between two renewals of support. It does not depend on maxOffset, so the usable time of a lease is
// always the same.
const supportInterval = 200 * time.Millisecond

// openClock starts the clock above all timestamps that the node has used before.
func (n *Node) openClock(ctx context.Context) error {
	bound, err := readClockBound(n.fs, n.dir)
	if err != nil {
		return fmt.Errorf("--store=%s: %w", n.dir, err)
	}
	if err := n.compareClock(ctx, bound); err != nil {
		return err
	}
	if bound, err = n.checkClockBound(ctx, bound); err != nil {
		return err
	}
	if err := n.passClockBound(ctx, bound); err != nil {
		return err
	}
	if err := writeClockBound(n.fs, n.dir, n.clock.Peek()); err != nil {
		return fmt.Errorf("--store=%s: %w", n.dir, err)
	}
	f, err := n.fs.OpenReadWrite(n.fs.PathJoin(n.dir, clockFile), vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("--store=%s: %w", n.dir, err)
	}
	if err := n.raiseClockBound(f); err != nil {
		return fmt.Errorf("--store=%s: %w", n.dir, errors.Join(err, f.Close()))
	}
	n.wg.Go(func() { n.keepClockBound(f) })
	return nil
}

var aboutClock = events.About(events.Clock, nil)

// passClockBound waits until the clock is above the stored bound. Setting the clock forward instead would also move the clocks of
// other nodes forward, and promises that last until a timestamp, such as support, would last longer. passClockBound does this
// only if the machine's clock was set back, because the wait could then be very long.
func (n *Node) passClockBound(ctx context.Context, bound hlc.Timestamp) error {
	ahead := time.Duration(bound.Micros()-n.clock.Physical()) * time.Microsecond
	switch {
	case ahead <= 0:
	case ahead > clockAhead+n.cfg.MaxOffset:
		n.log.Warn("the machine's clock was set back since the last run, so the node continues from its last timestamp; check NTP", aboutClock, "by", ahead)
	default:
		timer := time.NewTimer(ahead)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	n.clock.Update(bound)
	return nil
}

// readClockBound returns the stored bound, or zero if there is none.
func readClockBound(fs vfs.FS, dir string) (hlc.Timestamp, error) {
	f, err := fs.Open(fs.PathJoin(dir, clockFile))
	if err != nil {
		return 0, nil // a new store
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("%s is damaged: %d bytes", clockFile, len(b))
	}
	return hlc.Timestamp(binary.LittleEndian.Uint64(b)), nil
}

// writeClockBound stores a bound durably.
func writeClockBound(fs vfs.FS, dir string, ts hlc.Timestamp) error {
	tmp := fs.PathJoin(dir, clockFile+".tmp")
	f, err := fs.Create(tmp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(binary.LittleEndian.AppendUint64(nil, uint64(ts)))
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := fs.Rename(tmp, fs.PathJoin(dir, clockFile)); err != nil {
		return err
	}
	return syncDir(fs, dir)
}

// syncDir makes the entries of a folder durable.
func syncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// makeDir creates a folder. It makes the folder and its parents durable, so that they exist after a crash.
func makeDir(fs vfs.FS, dir string) error {
	if _, err := fs.Stat(dir); err == nil {
		return nil
	}
	parent := fs.PathDir(dir)
	if parent != dir {
		if err := makeDir(fs, parent); err != nil {
			return err
		}
	}
	if err := fs.MkdirAll(dir, privateFolder); err != nil {
		return err
	}
	return syncDir(fs, parent)
}

// raiseClockBound stores a bound that is clockAhead in the future. It overwrites the open file f, which costs much less than a new
// file. A crash leaves the old or the new bytes, because they are in one sector.
func (n *Node) raiseClockBound(f vfs.File) error {
	n.diskWatch.Begin(time.Now())
	defer func() { n.diskWatch.End(time.Now()) }()
	bound := n.clock.Peek().Add(clockAhead)
	if _, err := f.WriteAt(binary.LittleEndian.AppendUint64(nil, uint64(bound)), 0); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return err
	}
	n.clock.SetBound(bound)
	return nil
}

// keepClockBound updates the stored bound until the node stops. Then it closes f.
func (n *Node) keepClockBound(f vfs.File) {
	defer f.Close()
	for next := tick.After(clockEvery); ; {
		select {
		case <-next:
			next = tick.After(clockEvery) // before the sync, so that the next one follows a slow one at once
			if err := n.raiseClockBound(f); err != nil {
				n.fatal(fmt.Errorf("store the clock bound: %w", err))
				return
			}
		case <-n.ctx.Done():
			return
		}
	}
}

// Reads are correct as long as the clocks of any two nodes differ by at most Config.MaxOffset. A node stops serving requests
// before its clock differs from most others by this limit.
const (
	// clockStrayPercent is the part of Config.MaxOffset up to which a node still serves requests.
	clockStrayPercent = 80
	// clockWatchEvery is the time between two checks of the clock. Package rpc measures the offsets equally often.
	clockWatchEvery = 2 * time.Second
	// clockReadingAge is the age at which a measurement is no longer used.
	clockReadingAge = 5 * clockWatchEvery
)

// watchClock stops this node from serving requests while its clock is wrong. Statements then fail with 57P03, and the leases move
// to other nodes.
func (n *Node) watchClock() {
	defer n.wg.Done()
	stopped := false
	for {
		select {
		case <-tick.After(clockWatchEvery):
		case <-n.clock.Jumped():
		case <-n.ctx.Done():
			return
		}
		c, current := n.compareWithOthers()
		e, follows := c.refusal(n.cfg.MaxOffset), n.clock.Follows()
		n.sql.Refuse(e)
		unconfirmedJump := !follows && !(current && c.confirms())
		switch {
		case e != nil:
			if current {
				c.correct(n.clock)
			}
			if !stopped {
				n.log.Error("this node refuses statements and gives its leases away until its clock is right; check NTP", aboutClock,
					"reason", e.Message, "detail", e.Detail)
			}
			stopped = true
			// Drain again at each check, because the node can get new leases while its clock is wrong.
			ctx, cancel := context.WithTimeout(n.ctx, clockWatchEvery)
			_ = n.store.Drain(ctx)
			cancel()
		case len(n.otherAddrs()) > 0 && (c.fresh == 0 || unconfirmedJump): // wait for the next measurement
		default:
			if !follows {
				n.log.Warn("the machine's clock has jumped, and so have those of the other nodes; the node follows it", aboutClock)
				n.clock.Follow()
			}
			if stopped {
				stopped = false
				if !n.draining.Load() {
					n.store.Undrain()
				}
				n.log.Info("the clock agrees with the other nodes, so this node serves statements again", aboutClock)
			}
		}
	}
}

// compareWithOthers compares the machine's clock with those of the other nodes. current is true if the clock has not jumped since
// the measurements. Only then may they correct it, because a correction is added to the present time of the machine.
func (n *Node) compareWithOthers() (c clockComparison, current bool) {
	earlier := compareClocks(n.dialer.Offsets(), n.clock.Wall(), n.cfg.MaxOffset)
	if n.clock.Follows() && earlier.refusal(n.cfg.MaxOffset) == nil {
		return earlier, false
	}
	// Measure again, because the earlier measurements may refer to the clock before a jump.
	began, wall := time.Now(), n.clock.Wall()
	c = compareClocks(n.readClocks(n.ctx, n.otherAddrs(), clockWatchEvery, nil), n.clock.Wall(), n.cfg.MaxOffset)
	if c.fresh == 0 && n.clock.Follows() {
		return earlier, false
	}
	jump := time.Duration(n.clock.Wall()-wall)*time.Microsecond - time.Since(began)
	return c, jump.Abs() <= n.cfg.MaxOffset-allowedOffset(n.cfg.MaxOffset)
}

// otherAddrs returns the addresses of the other nodes of the cluster.
func (n *Node) otherAddrs() []string {
	var addrs []string
	for _, id := range n.registry.Nodes() {
		if addr, ok := n.registry.NodeAddr(id); ok && id != n.identity.Node {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// latestClock implements txn.Config.LatestClock. It ignores a silent node only if the node has no catalog lease, without which it
// cannot commit. Silence alone proves nothing: this node may be cut off, or may have just started.
func (n *Node) latestClock(ctx context.Context) (hlc.Timestamp, error) {
	others := n.addLive(nil)
	if len(others) < len(n.registry.Nodes())-1 {
		var err error
		if others, err = n.catalogUsers(ctx); err != nil {
			return 0, err
		}
	}
	readings := make([]hlc.Timestamp, len(others))
	g, ctx := errgroup.WithContext(ctx)
	for i, to := range others {
		g.Go(func() (err error) {
			readings[i], err = call[hlc.Timestamp](ctx, n.dialer, to, callClock, none{})
			return err
		})
	}
	if err := g.Wait(); err != nil || len(others) == 0 {
		return 0, err
	}
	return slices.Max(readings), nil
}

// readClocks measures the clocks of the nodes at addrs. It ignores nodes that do not answer in time. It returns early if enough
// returns true for a measurement. enough may be nil.
func (n *Node) readClocks(ctx context.Context, addrs []string, timeout time.Duration, enough func(rpc.Offset) bool) []rpc.Offset {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var readings []rpc.Offset
	var wg sync.WaitGroup
	for _, addr := range addrs {
		wg.Go(func() {
			o, err := n.dialer.MeasureOffsetAt(ctx, addr)
			if err != nil {
				return
			}
			// A slow measurement is inexact. It may have waited for the connection, and then a second one is better.
			if o.RoundTrip > n.cfg.MaxOffset {
				if again, err := n.dialer.MeasureOffsetAt(ctx, addr); err == nil {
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
	// clockCompareWait is how long a starting node waits for the clocks of other nodes, to compare its own clock with them. If
	// the node was down for longer than clockDownMost, it waits for clockCompareWaitLong, because its clock may have been changed
	// in the meantime.
	clockCompareWait     = 200 * time.Millisecond
	clockCompareWaitLong = 3 * time.Second
	clockDownMost        = time.Minute
	// clockHopeless is the clock difference at which nodes refuse each other's messages.
	clockHopeless = 10 * time.Second
)

// compareClock compares the machine's clock with those of the other nodes. This happens before the first timestamp is issued or
// stored, because the node's clock cannot go back afterwards. If most other nodes agree that the clock is wrong, this node uses
// their time.
func (n *Node) compareClock(ctx context.Context, bound hlc.Timestamp) error {
	addrs, err := n.clusterAddrs()
	if err != nil {
		return fmt.Errorf("--store=%s: %w", n.dir, err)
	}
	if len(addrs) > 0 || len(n.cfg.Join) > 0 {
		n.clock.SetMaxOffset(n.cfg.MaxOffset)
	}
	if len(addrs) == 0 {
		return nil
	}
	wait := clockCompareWaitLong
	if down := time.Duration(n.clock.Wall()-bound.Micros()) * time.Microsecond; bound != 0 && down.Abs() < clockDownMost {
		wait = clockCompareWait
	}
	agrees := func(o rpc.Offset) bool { return o.Offset.Abs() <= allowedOffset(n.cfg.MaxOffset) }
	for began, warned := time.Now(), false; ; {
		c := compareClocks(n.readClocks(ctx, addrs, wait, agrees), n.clock.Wall(), n.cfg.MaxOffset)
		switch late := time.Since(began) >= wait; {
		case c.stray < c.fresh, c.fresh == 0 && late, late && c.worst.Abs() < clockHopeless:
			return nil
		case c.correct(n.clock):
			n.log.Error("the machine's clock is wrong, so the node uses the time of the other nodes; check NTP", aboutClock, "ahead", c.worst)
			return nil
		case late && !warned:
			// Without a third node, it is unknown which of the two clocks is wrong. Do not start, because the two nodes would
			// refuse each other's messages.
			warned = true
			n.waitFor(fmt.Sprintf("The clock of this node is %s another's, and no third node answers.", c.lead()))
			n.log.Warn("this node cannot start, because its clock differs from another node's and no third node answers; check NTP on both",
				aboutClock, "ahead", c.worst)
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// clusterAddrs returns the addresses of the other nodes from the stored records, because the registry is not open yet.
func (n *Node) clusterAddrs() ([]string, error) {
	id, ok, err := n.engine.Identity()
	if err != nil {
		return nil, err
	}
	saved, err := liveness.Saved(n.engine)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for _, r := range saved {
		if r.Node != id.Node && r.Addr != "" && r.State != liveness.Decommissioned {
			addrs = append(addrs, r.Addr)
		}
	}
	if !ok {
		for _, addr := range n.cfg.Join {
			if !n.isSelf(addr) {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs, nil
}

// clockComparison compares the machine's clock with those of other nodes.
type clockComparison struct {
	// fresh counts the measurements that are recent enough. stray counts those of them that differ by more than the allowed
	// offset, and near those that are within Config.MaxOffset. An inexact measurement may be neither.
	fresh, stray, near int
	// worst is how far this clock is ahead of the clock that differs most from it. middle is how far it is ahead of the median. A
	// negative value means that it is behind.
	worst, middle time.Duration
	// agree counts the clocks that are close to the median.
	agree int
}

// allowedOffset returns the largest difference of two clocks at which their nodes serve requests.
func allowedOffset(bound time.Duration) time.Duration { return bound * clockStrayPercent / 100 }

// compareClocks evaluates measurements of other clocks. Each is exact to half of its round-trip time.
func compareClocks(readings []rpc.Offset, nowMicros int64, bound time.Duration) (c clockComparison) {
	allowed := allowedOffset(bound)
	var leads []time.Duration
	for _, r := range readings {
		if age := time.Duration(nowMicros-r.AtMicros) * time.Microsecond; age.Abs() > clockReadingAge {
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
