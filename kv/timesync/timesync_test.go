package timesync

// These tests run Synchronizers in virtual time, with a model of the network and of the lease of range 1. Every few milliseconds, a checker
// compares the clocks of all nodes.

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

const (
	ms = time.Millisecond
	// step is the period of the checker.
	step = 7 * ms
)

// node is a machine, its disk and its process.
type node struct {
	id         keys.StoreID
	drift      hlc.PPM
	skew, lost atomic.Int64
	era        atomic.Uint64
	bound      hlc.Timestamp
	// clock and sync are nil while the node is down.
	clock *hlc.Clock
	sync  *Synchronizer
	stop  func()
	// outdated is the view of a node that has not learned of the end of its lease, or nil. world.mu guards it.
	outdated *View
}

func (n *node) Wall() time.Duration    { return time.Duration(time.Now().UnixNano() + n.skew.Load()) }
func (n *node) Nap(time.Duration) bool { return false }
func (n *node) StoreEra(e Era)         { n.era.Store(uint64(e)) }
func (n *node) Era() Era               { return Era(n.era.Load()) }

func (n *node) Now() (wall, monotonic time.Duration) {
	now := time.Duration(time.Now().UnixNano())
	return n.Wall(), now + n.drift.Of(now) - time.Duration(n.lost.Load())
}

func (n *node) synchronized() bool { return n.clock != nil && n.clock.Synchronized() }

type world struct {
	t     *testing.T
	nodes []*node
	wg    sync.WaitGroup
	// highest is the highest clock that a synchronized node has had. held is the highest snapshot whose wait has ended.
	highest, held hlc.Timestamp
	// past has the value of highest at each step.
	past      []hlc.Timestamp
	violation string
	// clients says that all nodes have clients.
	clients bool

	mu sync.Mutex
	// delays has the delay of each direction. Messages of nodes in cut are lost, and those in the directions in deaf.
	delays  [5][5]time.Duration
	deaf    [5][5]bool
	cut     [5]bool
	regions map[keys.StoreID]string
	first   kv.RangeDescriptor
	// leader has the lease of range 1, which was renewed at the time renewed.
	leader  *node
	term    uint64
	until   hlc.Timestamp
	renewed time.Time
}

// simulate calls f with a cluster whose monotonic clocks have the given drifts. Node 0 is the timekeeper.
func simulate(t *testing.T, delay time.Duration, drifts []hlc.PPM, f func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, regions: map[keys.StoreID]string{}}
		for i, drift := range drifts {
			n := &node{id: keys.StoreID(i), drift: drift}
			w.nodes, w.regions[n.id] = append(w.nodes, n), ""
			w.first.Replicas = append(w.first.Replicas, kv.ReplicaDescriptor{Store: n.id})
			w.slow(i, delay)
		}
		defer w.wg.Wait()
		for _, n := range w.nodes {
			w.start(n)
			defer w.kill(n)
		}
		w.run(3 * time.Second)
		f(t, w)
		require.Empty(t, w.violation)
	})
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) slow(n int, delay time.Duration) {
	w.change(func() {
		for i := range w.delays {
			w.delays[n][i], w.delays[i][n] = delay, delay
		}
	})
}

func (w *world) start(n *node) {
	clock := hlc.NewNodeClock(n)
	clock.Adjust(func(i *hlc.Interval) { i.Earliest = time.Duration(n.bound.Time().UnixNano()) })
	var s *Synchronizer
	s = New(Config{
		Store: n.id, Clock: clock, Disk: n, Began: func(time.Duration) {}, Send: func(to keys.StoreID) { w.send(s, to) },
		View: func() (v View) {
			w.change(func() {
				if v.Regions = w.regions; w.leader == n {
					v.First, v.Term, v.Until = &w.first, w.term, w.until
				} else if n.outdated != nil {
					v = *n.outdated
				}
			})
			return v
		},
	})
	ctx, stop := context.WithCancel(w.t.Context())
	w.change(func() { n.clock, n.sync, n.stop = clock, s, stop })
	w.wg.Go(func() { s.Run(ctx) })
	w.wg.Go(func() {
		for kv.Sleep(ctx, period) == nil {
			for _, to := range w.nodes {
				w.send(s, to.id)
			}
		}
	})
}

func (w *world) kill(n *node) {
	w.change(func() {
		if n.clock != nil {
			n.stop()
			n.bound, n.clock, n.sync = n.clock.Peek().Add(ms), nil, nil
		}
		if w.leader == n {
			w.leader = nil
		}
	})
}

func (w *world) send(s *Synchronizer, to keys.StoreID) {
	from, reading, stamp := s.cfg.Store, s.Reading(to), s.cfg.Clock.Stamp()
	w.change(func() {
		receiver, delay := w.nodes[to].sync, w.delays[from][to]
		if from == to || receiver == nil || w.nodes[from].sync != s || w.cut[from] || w.cut[to] || w.deaf[from][to] {
			return
		}
		w.wg.Go(func() {
			if kv.Sleep(context.Background(), delay) == nil && receiver.cfg.Clock.Receive(stamp) == nil {
				receiver.Receive(from, reading)
			}
		})
	})
}

// elect renews the lease, or gives it to another node when it has expired.
func (w *world) elect() {
	var voters []*node
	supported := false
	for _, n := range w.nodes {
		if n.clock != nil && !w.cut[n.id] && !n.clock.Drifts() {
			voters, supported = append(voters, n), supported || n == w.leader
		}
	}
	if len(voters) <= len(w.nodes)/2 {
		return
	}
	if !supported {
		if time.Since(w.renewed) < silence || voters[0].clock.Peek() <= w.until {
			return
		}
		w.leader, w.term = voters[0], w.term+1
	}
	until := hlc.Max
	for _, n := range voters {
		until = min(until, n.clock.Peek().Add(silence))
	}
	w.until, w.renewed = max(w.until, until), time.Now()
}

// run lets time pass, and returns for how long a running node was not synchronized.
func (w *world) run(d time.Duration) (outage time.Duration) {
	for range d / step {
		_ = kv.Sleep(w.t.Context(), step)
		synctest.Wait()
		w.change(w.elect)
		whole := true
		for _, n := range w.nodes {
			if n.synchronized() {
				if w.clients {
					n.clock.NoteClient()
				}
				w.highest, w.held = max(w.highest, n.clock.Peek()), max(w.held, n.clock.Peek().Add(-n.clock.SnapshotWait()))
			} else if n.clock != nil {
				whole = false
			}
		}
		if !whole {
			outage += step
		}
		for _, n := range w.nodes {
			if n.clock != nil && n.clock.Latest(0) < w.highest && w.violation == "" {
				w.violation = fmt.Sprintf("%s: node %d misses %s", time.Now(), n.id, w.highest.Sub(n.clock.Latest(0)))
			}
		}
		w.checkStaleSnapshots()
		w.checkWaits()
		w.checkKeepers()
	}
	return outage
}

// checkKeepers checks that at most one node with a valid interval keeps the time.
func (w *world) checkKeepers() {
	keepers := 0
	for _, n := range w.nodes {
		if n.clock != nil {
			if i := n.clock.Adjust(func(*hlc.Interval) {}); i.Valid() && i.At < i.KeepsUntil {
				keepers++
			}
		}
	}
	if keepers > 1 && w.violation == "" {
		w.violation = fmt.Sprintf("%s: %d nodes keep the time", time.Now(), keepers)
	}
}

// checkWaits checks that no commit may lag by more than any snapshot waits.
func (w *world) checkWaits() {
	lag, wait := time.Duration(0), hlc.MaxWidth
	for _, n := range w.nodes {
		if n.synchronized() {
			i := n.clock.Adjust(func(*hlc.Interval) {})
			lag, wait = max(lag, i.CommitLag), min(wait, i.SnapshotWait)
		}
	}
	if lag > wait && w.violation == "" {
		w.violation = fmt.Sprintf("%s: commits lag by %s, but snapshots wait for %s", time.Now(), lag, wait)
	}
}

// checkStaleSnapshots checks that a snapshot with the age from AgeWithin is above all timestamps that are older than its bound.
func (w *world) checkStaleSnapshots() {
	w.past = append(w.past, w.highest)
	for _, steps := range []int{50, 400, 2000} {
		for _, n := range w.nodes {
			if !n.synchronized() || steps >= len(w.past) || w.violation != "" {
				continue
			}
			age, old := n.clock.AgeWithin(time.Duration(steps)*step), w.past[len(w.past)-1-steps]
			if snapshot := n.clock.Peek().Add(-age); age > 0 && snapshot < old {
				w.violation = fmt.Sprintf("%s: a stale snapshot of node %d misses %s", time.Now(), n.id, old.Sub(snapshot))
			}
		}
	}
}

func (w *world) requireTime(lead, within time.Duration) {
	w.t.Helper()
	for _, n := range w.nodes {
		if n.clock != nil {
			require.True(w.t, n.synchronized(), "node %d", n.id)
			require.WithinDuration(w.t, time.Now().Add(lead), n.clock.Date(), within, "node %d", n.id)
		}
	}
}

// commitWait returns the time for which a commit waits. It checks that the commit is above the snapshots.
func (w *world) commitWait(n int) time.Duration {
	began := time.Now()
	ts, err := w.nodes[n].clock.CommitTime(w.t.Context())
	require.NoError(w.t, err)
	require.Greater(w.t, ts, w.held)
	return time.Since(began)
}

var extremes = []hlc.PPM{hlc.MaxDrift, -hlc.MaxDrift, 0}

func TestWidthIsRoundTrip(t *testing.T) {
	for _, delay := range []time.Duration{ms / 10, 30 * ms} {
		simulate(t, delay, extremes, func(t *testing.T, w *world) {
			require.Zero(t, w.run(30*time.Second))
			w.requireTime(0, delay+ms)
			require.Less(t, w.nodes[0].clock.Width(), ms/10)
			require.InDelta(t, 2*delay, w.nodes[1].clock.Width(), float64(ms*6/10))
			require.Less(t, w.commitWait(1), ms*3/10, "the first commit of an idle node")
			w.clients = true
			w.run(time.Second)
			for range 40 {
				w.run(step)
				require.Zero(t, w.commitWait(1))
				require.Equal(t, delay < ms, w.nodes[1].clock.Width()+w.nodes[1].clock.SnapshotWait() < hlc.CommitWait, "near snapshots do not wait")
			}
		})
	}
}

func TestFailOverStopsNobody(t *testing.T) {
	simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
		w.kill(w.nodes[0])
		require.Zero(t, w.run(20*time.Second))
		require.Less(t, w.nodes[2].clock.Width(), ms)
	})
}

// TestCatchUp takes the lease from a timekeeper that has been slow for ten seconds. The uncertainty of the others must be normal soon, whether
// the predecessor still answers or not. A predecessor that hears nothing must lose its narrow interval before the time jumps.
func TestCatchUp(t *testing.T) {
	for cut, within := range map[bool]time.Duration{false: 2 * time.Second, true: shortHandover + eraWait + 5*period} {
		simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
			w.slow(0, 100*ms)
			require.Zero(t, w.run(10*time.Second))
			require.Greater(t, w.nodes[2].clock.Width(), 10*ms)
			w.change(func() { w.leader, w.term, w.cut[0] = w.nodes[1], w.term+1, cut })
			for range within / step {
				w.run(step)
				require.True(t, w.nodes[1].synchronized() && w.nodes[2].synchronized())
			}
			require.Less(t, w.nodes[2].clock.Width(), ms)
			require.Greater(t, w.nodes[2].clock.AgeWithin(10*time.Second), 8*time.Second, "stale snapshots stay possible")
		})
	}
}

// TestReplacedKeeperBeginsNoEra has a timekeeper behind a congested link, which hears of its successor's era long before it hears of the
// election. Its uncertainty is then very large, but it must not stop the other nodes to remove it.
func TestReplacedKeeperBeginsNoEra(t *testing.T) {
	simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
		w.slow(0, 400*ms)
		w.change(func() {
			w.nodes[0].outdated, w.cut[0] = &View{Regions: w.regions, First: &w.first, Term: w.term, Until: w.until}, true
		})
		w.run(3 * time.Second)
		w.change(func() { w.cut[0] = false })
		for range 10 * time.Second / step {
			w.run(step)
			require.True(t, w.nodes[1].synchronized() && w.nodes[2].synchronized())
		}
	})
}

// TestUnheardEra lets a timekeeper announce its jump while nobody hears it, and then fail. Its return must not disturb the others.
func TestUnheardEra(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		simulate(t, ms/10, make([]hlc.PPM, 5), func(t *testing.T, w *world) {
			unheard := w.nodes[4]
			w.change(func() { w.leader, w.term, w.cut[0] = unheard, w.term+1, true })
			w.run(shortHandover - period)
			w.change(func() { w.deaf[4] = [5]bool{true, true, true, true} })
			w.run(4 * period)
			require.Greater(t, unheard.Era(), w.nodes[1].Era())
			w.change(func() { w.cut[4], w.deaf[4] = true, [5]bool{} })
			if w.run(10 * time.Second); restarts {
				w.kill(unheard)
				w.start(unheard)
			}
			w.change(func() { w.cut[4] = false })
			for range 5 * time.Second / step {
				w.run(step)
				require.True(t, w.nodes[1].synchronized())
			}
			require.True(t, unheard.synchronized())
		})
	}
}

// TestHandover transfers the lease, and stops the predecessor's synchronizer before it notices. Its clock keeps the time until its last look
// runs out. The successor must wait for this, but not much longer.
func TestHandover(t *testing.T) {
	simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
		w.change(func() {
			w.leader.stop()
			w.cut[w.leader.id] = true
			w.leader, w.term = w.nodes[1], w.term+1
		})
		require.Zero(t, w.run(shortHandover+3*period))
		i := w.nodes[1].clock.Adjust(func(*hlc.Interval) {})
		require.Less(t, i.At, i.KeepsUntil)
	})
}

// TestLostMajority checks that the survivor stops, and that it continues its era without waiting for the third node.
func TestLostMajority(t *testing.T) {
	simulate(t, ms, extremes, func(t *testing.T, w *world) {
		w.kill(w.nodes[0])
		w.kill(w.nodes[1])
		require.InDelta(t, 10*time.Second-hlc.Validity+period, w.run(10*time.Second), float64(period+10*ms))
		w.start(w.nodes[1])
		require.Less(t, w.run(5*time.Second), period)
	})
}

func TestRestartOfAll(t *testing.T) {
	for running, outageMax := range map[int]time.Duration{3: 2 * period, 2: eraWait + 2*period} {
		simulate(t, ms, extremes, func(t *testing.T, w *world) {
			for _, n := range w.nodes {
				w.kill(n)
			}
			w.run(time.Minute)
			w.nodes[0].skew.Store(int64(time.Hour))
			for _, n := range w.nodes[:running] {
				w.start(n)
			}
			require.Less(t, w.run(10*time.Second), outageMax)
			w.requireTime(0, 5*ms)
		})
	}
}

func TestStepOfOneClock(t *testing.T) {
	simulate(t, ms, extremes, func(t *testing.T, w *world) {
		for _, n := range w.nodes {
			for _, skew := range []time.Duration{time.Hour, -time.Hour, 0} {
				n.skew.Store(int64(skew))
				require.Less(t, w.run(8*time.Second), 20*ms)
				w.requireTime(0, 5*ms)
				require.InDelta(t, skew, w.nodes[1].sync.Status()[n.id].Error, float64(5*ms))
			}
		}
	})
}

func TestFollowsMajority(t *testing.T) {
	simulate(t, ms, extremes, func(t *testing.T, w *world) {
		for _, skew := range []time.Duration{3 * ms, time.Hour, time.Hour - 3*time.Second} {
			w.nodes[1].skew.Store(int64(skew))
			w.nodes[2].skew.Store(int64(skew))
			require.Less(t, w.run(40*time.Second), time.Second)
			w.requireTime(skew, 2*ms)
		}
	})
}

// TestNodeAheadInfectsNobody lets a node return that has missed a slow era, while another one has lost its interval.
func TestNodeAheadInfectsNobody(t *testing.T) {
	simulate(t, ms, extremes, func(t *testing.T, w *world) {
		w.change(func() { w.cut[2] = true })
		for _, n := range w.nodes {
			n.skew.Store(int64(-time.Hour))
		}
		w.run(time.Minute)
		w.change(func() { w.cut[2], w.delays[0][1] = false, 50*ms })
		w.nodes[1].skew.Add(int64(time.Second))
		w.run(time.Second)
		require.True(t, w.nodes[1].synchronized())
		require.False(t, w.nodes[2].synchronized())
		w.run(10 * time.Second)
		require.True(t, w.nodes[2].synchronized())
	})
}

// TestBrokenClock also shows that the checker notices a broken assumption.
func TestBrokenClock(t *testing.T) {
	for bad := range 2 {
		for _, drift := range []hlc.PPM{2000, -2000, 100_000} {
			drifts := make([]hlc.PPM, 3)
			drifts[bad] = drift
			simulate(t, ms/10, drifts, func(t *testing.T, w *world) {
				w.run(10 * time.Second)
				w.violation = ""
				w.run(30 * time.Second)
				for i, n := range w.nodes {
					require.Equal(t, i == bad, n.clock.Drifts(), "%v, node %d", drifts, i)
					require.Equal(t, i != bad, n.synchronized(), "%v, node %d", drifts, i)
				}
			})
		}
		for _, wallStops := range []bool{false, true} {
			simulate(t, ms, extremes, func(t *testing.T, w *world) {
				w.run(50 * ms) // between two heartbeats
				for n := w.nodes[bad]; n.lost.Load() < int64(400*ms); w.run(7 * ms) {
					if !wallStops {
						n.lost.Add(int64(400 * ms))
						continue
					}
					n.lost.Add(int64(7 * ms))
					n.skew.Add(int64(-7 * ms))
				}
				require.Equal(t, wallStops, w.violation != "")
				w.run(time.Second)
				w.violation = ""
				w.run(20 * time.Second)
				w.requireTime(0, 10*ms)
			})
		}
	}
}

// TestWhoWaits checks that a slow node delays its own commits, while a distant region delays snapshots.
func TestWhoWaits(t *testing.T) {
	simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
		w.clients = true
		w.slow(2, 30*ms)
		w.run(2 * time.Minute)
		require.Less(t, w.nodes[1].clock.SnapshotWait(), 2*ms)
		require.Zero(t, w.commitWait(1))
		require.InDelta(t, 60*ms, w.commitWait(2), float64(2*ms))

		w.change(func() { w.regions = map[keys.StoreID]string{0: "eu", 1: "eu", 2: "us"} })
		w.run(2 * eraWait)
		require.InDelta(t, 60*ms, w.nodes[1].clock.SnapshotWait(), float64(2*ms))
		require.Zero(t, w.commitWait(2))
	})
}

// TestSnapshotsOfIsolatedNode checks that commits stay above the snapshots of a node that is cut off, but still synchronized. Without this
// node, the width of the slow one becomes usual.
func TestSnapshotsOfIsolatedNode(t *testing.T) {
	for isolated := range 2 {
		for _, restarts := range []bool{false, true} {
			simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
				w.slow(2, 30*ms)
				w.run(2 * time.Minute)
				w.change(func() { w.cut[isolated] = true })
				if restarts { // the new process never hears the isolated node
					w.kill(w.nodes[2])
					w.start(w.nodes[2])
				}
				for range 60 {
					if w.run(100 * ms); w.nodes[2].synchronized() {
						w.commitWait(2)
					}
				}
				w.run(6 * eraWait)
				require.Zero(t, w.commitWait(2), "the isolated node no longer counts")
			})
		}
	}
}

// TestWaitsAcrossPartialPartitions lets four nodes hear only their neighbours in a chain, while distances and timekeepers change. The
// checker compares the waits of all nodes.
func TestWaitsAcrossPartialPartitions(t *testing.T) {
	simulate(t, ms/10, make([]hlc.PPM, 5), func(t *testing.T, w *world) {
		w.change(func() {
			w.regions = map[keys.StoreID]string{0: "a", 1: "b", 2: "c", 3: "d", 4: "e"}
			w.deaf[0][4], w.deaf[4][0], w.deaf[1][3], w.deaf[3][1], w.deaf[1][4], w.deaf[4][1] = true, true, true, true, true, true
		})
		rng, longest := rand.New(rand.NewPCG(1, 0)), time.Duration(0)
		for range 60 {
			n := w.nodes[rng.IntN(len(w.nodes))]
			w.kill(n)
			w.slow(int(n.id), 40*ms>>rng.IntN(8))
			w.run(time.Duration(rng.Int64N(int64(2 * time.Second))))
			w.start(n)
			w.run(time.Duration(rng.Int64N(int64(12 * time.Second))))
			longest = max(longest, w.nodes[2].clock.Adjust(func(*hlc.Interval) {}).CommitLag)
		}
		require.Greater(t, longest, 40*ms)
	})
}

func TestRandomFaults(t *testing.T) {
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 0))
		drifts := make([]hlc.PPM, 3+2*rng.IntN(2))
		for i := range drifts {
			drifts[i] = extremes[rng.IntN(2)]
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, ms/10, drifts, func(t *testing.T, w *world) {
				for range 40 {
					w.disturb(rng)
					w.run(time.Duration(rng.Int64N(int64(5*time.Second))) >> rng.IntN(6))
				}
				w.change(func() { clear(w.cut[:]) })
				for _, n := range w.nodes {
					if n.clock == nil {
						w.start(n)
					}
				}
				w.run(20 * time.Second)
				require.Less(t, w.run(5*time.Second), time.Second)
			})
		})
	}
}

func (w *world) disturb(rng *rand.Rand) {
	n := w.nodes[rng.IntN(len(w.nodes))]
	switch fault := rng.IntN(5); {
	case n.clock == nil:
		w.start(n)
	case fault == 0:
		w.kill(n)
	case fault == 1 || w.cut[n.id]:
		w.change(func() { w.cut[n.id] = !w.cut[n.id] })
	case fault == 2:
		n.skew.Store(int64([]time.Duration{0, 0, 100 * ms, -100 * ms, 2 * time.Second, -2 * time.Second, time.Hour, -time.Hour}[rng.IntN(8)]))
	default:
		w.change(func() { w.delays[n.id][rng.IntN(len(w.nodes))] = 100 * ms >> rng.IntN(16) })
	}
}

// The cluster's time can stand still between two eras. So an age on the clock says nothing about the real age of an earlier era.
func TestStaleSnapshotsAcrossEras(t *testing.T) {
	for name, restart := range map[string]bool{"slow era": false, "restart": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 60*ms, []hlc.PPM{0, 0, 0}, func(t *testing.T, w *world) {
				for _, n := range w.nodes {
					if n.skew.Store(int64(-time.Hour)); restart {
						w.kill(n)
					}
				}
				if w.run(5 * time.Second); restart {
					for _, n := range w.nodes {
						w.start(n)
					}
				}
				w.run(20 * time.Second)
				require.Greater(t, w.nodes[1].clock.AgeWithin(10*time.Second), 8*time.Second)
			})
		})
	}
}

// TestCongestedLeaseholder gives a new term of the lease to a node behind a congested link, and takes the lease away after two seconds,
// as package health does. The healthy nodes must keep their time.
func TestCongestedLeaseholder(t *testing.T) {
	for name, holder := range map[string]int{"re-elected": 0, "successor": 1} {
		for _, delay := range []time.Duration{100 * ms, 300 * ms} {
			for _, before := range []time.Duration{0, 2 * time.Second} {
				t.Run(fmt.Sprint(name, "/", delay, "/", before), func(t *testing.T) {
					simulate(t, ms/10, extremes, func(t *testing.T, w *world) {
						w.slow(holder, delay)
						w.run(before)
						var outage, widest time.Duration
						watch := func(d time.Duration) {
							for range d / step {
								if w.run(step); !w.nodes[2].synchronized() {
									outage += step
								} else {
									widest = max(widest, w.nodes[2].clock.Width())
								}
							}
						}
						w.change(func() { w.leader, w.term = w.nodes[holder], w.term+1 })
						watch(2 * time.Second)
						w.change(func() { w.leader, w.term = w.nodes[2], w.term+1 })
						watch(10 * time.Second)
						require.Zero(t, outage)
						require.Less(t, widest, 20*ms)
					})
				})
			}
		}
	}
}

// TestWideSuccessor lets a node that has restarted behind a congested link succeed a dead timekeeper.
func TestWideSuccessor(t *testing.T) {
	simulate(t, ms/10, make([]hlc.PPM, 5), func(t *testing.T, w *world) {
		w.slow(1, 150*ms)
		w.kill(w.nodes[1])
		w.start(w.nodes[1])
		w.run(3 * time.Second)
		w.kill(w.nodes[0])
		var outage time.Duration
		for i := range 10 * time.Second / step {
			if i == 3500*ms/step { // package health takes the lease away
				w.change(func() { w.leader, w.term = w.nodes[2], w.term+1 })
			}
			if w.run(step); !w.nodes[2].synchronized() {
				outage += step
			}
		}
		require.Zero(t, outage)
	})
}
