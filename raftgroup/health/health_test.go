package health

// These tests run the monitors of a cluster in steps of one heartbeat. A function gives the round trip between each pair of stores.

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

const (
	ms   = time.Millisecond
	beat = 190 * ms
	// silent is a round trip that never ends.
	silent = time.Hour
)

type stores = []keys.StoreID

type world struct {
	now      time.Duration
	monitors map[keys.StoreID]*Monitor
	// reports has the reports of the stores, without their suspects.
	reports map[keys.StoreID]Report
}

// newWorld returns stores with the ids 1 and up, which have not heard each other yet.
func newWorld(list ...Member) *world {
	w, members := &world{monitors: map[keys.StoreID]*Monitor{}, reports: map[keys.StoreID]Report{}}, map[keys.StoreID]Member{}
	for i, m := range list {
		members[keys.StoreID(i+1)] = m
	}
	for id := range members {
		w.monitors[id] = NewMonitor(id)
		w.monitors[id].SetMembers(members)
	}
	return w
}

// usual returns a cluster of n stores whose round trips have been 1 ms.
func usual(n int) *world {
	w := newWorld(make([]Member, n)...)
	w.run(time.Second, lateBy(0))
	return w
}

// lateBy returns round trips of 1 ms, or of 1 ms plus d to and from the given stores.
func lateBy(d time.Duration, slow ...keys.StoreID) func(a, b keys.StoreID) time.Duration {
	return func(a, b keys.StoreID) time.Duration {
		if slices.Contains(slow, a) || slices.Contains(slow, b) {
			return ms + d
		}
		return ms
	}
}

// run lets time pass, and returns the stores that any monitor has called sick meanwhile.
func (w *world) run(d time.Duration, roundTrip func(a, b keys.StoreID) time.Duration) stores {
	sick := map[keys.StoreID]bool{}
	for end := w.now + d; w.now < end; {
		w.now += beat
		for _, from := range slices.Sorted(maps.Keys(w.monitors)) {
			m, r := w.monitors[from], w.reports[from]
			m.Advance(w.now, &r)
			for to, other := range w.monitors {
				if took := roundTrip(from, to); to != from && took < silent {
					r.Shortest = m.Shortest(to)
					other.NoteReport(w.now, from, r)
					m.NoteAnswer(to, took)
				}
				if m.Verdict(to).State == Sick {
					sick[to] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(sick))
}

// disks returns the reports of stores whose syncs take the given numbers of ms.
func disks(syncs ...time.Duration) map[keys.StoreID]Report {
	reports := map[keys.StoreID]Report{}
	for i, d := range syncs {
		reports[keys.StoreID(i+1)] = Report{DiskDelay: d * ms}
	}
	return reports
}

func TestWhoIsSick(t *testing.T) {
	for name, tc := range map[string]struct {
		stores     int
		roundTrips func(a, b keys.StoreID) time.Duration
		reports    map[keys.StoreID]Report
		want       stores
	}{
		"one of three":     {stores: 3, roundTrips: lateBy(30*ms, 1), want: stores{1}},
		"two of five":      {stores: 5, roundTrips: lateBy(300*ms, 2, 4), want: stores{2, 4}},
		"two of three":     {stores: 3, roundTrips: lateBy(300*ms, 1, 2)},
		"three of five":    {stores: 5, roundTrips: lateBy(300*ms, 1, 2, 3)},
		"one of two":       {stores: 2, roundTrips: lateBy(300*ms, 1)},
		"a little late":    {stores: 3, roundTrips: lateBy(15*ms, 1)},
		"dead":             {stores: 3, roundTrips: lateBy(silent, 1)},
		"busy":             {stores: 3, roundTrips: lateBy(300*ms, 1), reports: map[keys.StoreID]Report{1: {Backlog: 400 * ms}}},
		"busy and late":    {stores: 3, roundTrips: lateBy(300*ms, 1), reports: map[keys.StoreID]Report{1: {Backlog: 40 * ms}}, want: stores{1}},
		"a slow disk":      {stores: 3, reports: disks(1, 1, 150), want: stores{3}},
		"beside idle ones": {stores: 5, reports: disks(1, 1, 150), want: stores{3}},
		"a hot range":      {stores: 7, reports: disks(150, 150, 150)},
		"a tolerable one":  {stores: 3, reports: disks(1, 1, 80)},
		"all disks slow":   {stores: 3, reports: disks(90, 120, 300)},
	} {
		t.Run(name, func(t *testing.T) {
			w := usual(tc.stores)
			if w.reports = tc.reports; tc.roundTrips == nil {
				tc.roundTrips = lateBy(0)
			}
			require.Equal(t, tc.want, w.run(2500*ms, tc.roundTrips))
			require.Equal(t, tc.want, w.run(time.Minute, tc.roundTrips))
		})
	}
}

func TestOnePauseIsNoSickness(t *testing.T) {
	w := usual(3)
	for range 5 {
		w.run(3*time.Second, lateBy(silent, 1))
		require.Empty(t, w.run(2*beat, lateBy(3*time.Second, 1)))
		require.Empty(t, w.run(10*time.Second, lateBy(0)))
	}
}

// TestCongestedLink stalls the connections of s1 to one judge, and then to both for some time.
func TestCongestedLink(t *testing.T) {
	w := usual(3)
	stalled := func(a, b keys.StoreID) time.Duration {
		if a+b == 3 {
			return silent
		}
		return lateBy(300*ms, 1)(a, b)
	}
	require.Equal(t, stores{1}, w.run(2500*ms, stalled))
	w.run(10*time.Second, lateBy(silent, 1))
	require.True(t, w.monitors[2].Sick(1) && w.monitors[3].Sick(1))
	w.run(amnesty, lateBy(silent, 1))
	require.Empty(t, w.run(beat, lateBy(silent, 1)), "it is dead")
}

// TestSickStoreKeepsItsVerdict stalls the connections to the judges after the verdict. The sick store must not conclude that it is well.
func TestSickStoreKeepsItsVerdict(t *testing.T) {
	w := usual(3)
	w.run(2500*ms, lateBy(300*ms, 1))
	w.run(10*time.Second, func(a, b keys.StoreID) time.Duration {
		return cmp.Or(map[keys.StoreID]time.Duration{3: silent}[a+b], lateBy(300*ms, 1)(a, b))
	})
	require.True(t, w.monitors[1].Sick(1))
	w.run(8*time.Second, lateBy(silent, 1))
	require.True(t, w.monitors[1].Sick(1), "it hears no judge")
}

// TestLateAnswerKeepsTheVote has a judge that gets one very late answer from a sick store, and no others.
func TestLateAnswerKeepsTheVote(t *testing.T) {
	toJudge := func(d time.Duration) func(a, b keys.StoreID) time.Duration {
		return func(a, b keys.StoreID) time.Duration {
			return cmp.Or(map[keys.StoreID]time.Duration{3: d}[a+b], lateBy(300*ms, 1)(a, b))
		}
	}
	w := usual(3)
	w.run(10*time.Second, toJudge(silent))
	w.run(beat, toJudge(7*time.Second))
	for range 20 {
		require.Equal(t, stores{1}, w.run(beat, toJudge(silent)))
		require.True(t, w.monitors[2].Sick(1) && w.monitors[3].Sick(1))
	}
}

// TestLostPackets delays random answers of s1, as TCP does when it sends a segment again. Each judge sees other delays. The verdict must
// not wait for the judge that happens to see the fewest.
func TestLostPackets(t *testing.T) {
	rng, late := rand.New(rand.NewPCG(1, 1)), 0
	for range 1000 {
		sick := usual(3).run(9*time.Second, func(a, b keys.StoreID) time.Duration {
			if rng.Float64() < 0.2 {
				return lateBy(200*ms, 1)(a, b)
			}
			return ms
		})
		require.Subset(t, stores{1}, sick)
		if len(sick) == 0 {
			late++
		}
	}
	require.Less(t, late, 10)
}

func TestCutOffJudgeDoesNotVote(t *testing.T) {
	w := usual(5)
	require.Empty(t, w.run(time.Minute, func(a, b keys.StoreID) time.Duration {
		return cmp.Or(map[keys.StoreID]time.Duration{3: 300 * ms}[a+b], lateBy(silent, 5)(a, b))
	}))
}

func TestRegularPauses(t *testing.T) {
	w := usual(3)
	for range 4 {
		w.run(2*beat, lateBy(400*ms, 1))
		w.run(4*time.Second, lateBy(0))
	}
	require.Equal(t, Sick, w.monitors[2].Verdict(1).State)
}

func TestVerdictSurvivesRestarts(t *testing.T) {
	w := usual(3)
	for _, restarted := range (stores{3, 1, 2}) {
		w.monitors[restarted] = newWorld(make([]Member, 3)...).monitors[restarted]
		w.run(10*time.Second, lateBy(200*ms, 1))
		require.Equal(t, stores{1}, w.run(beat, lateBy(200*ms, 1)))
	}
}

func TestDistance(t *testing.T) {
	require.Empty(t, newWorld(make([]Member, 3)...).run(time.Minute, lateBy(100*ms, 3)), "it has always been distant")
	require.Equal(t, stores{3}, newWorld(make([]Member, 3)...).run(time.Minute, lateBy(600*ms, 3)), "no place is that distant")

	eu, us := Member{Region: "eu"}, Member{Region: "us"}
	require.Equal(t, stores{3}, newWorld(eu, eu, eu).run(time.Minute, lateBy(100*ms, 3)), "its neighbours are near")
	w := newWorld(eu, eu, eu, us, us, us)
	apart := func(a, b keys.StoreID) time.Duration { return time.Duration(a/4^b/4) * 60 * ms }
	w.run(time.Second, lateBy(0))
	require.Empty(t, w.run(time.Minute, func(a, b keys.StoreID) time.Duration { return ms + apart(a, b) }))
	require.Equal(t, stores{5}, w.run(time.Minute, func(a, b keys.StoreID) time.Duration { return lateBy(40*ms, 5)(a, b) + apart(a, b) }),
		"only its region notices")
}

func TestGatewaysDoNotVote(t *testing.T) {
	gateway := Member{Diskless: true}
	w := newWorld(Member{}, Member{}, Member{}, gateway, gateway, gateway, gateway)
	w.run(time.Second, lateBy(0))
	require.Empty(t, w.run(time.Minute, func(a, b keys.StoreID) time.Duration {
		if min(a, b) == 1 && max(a, b) > 3 {
			return 300 * ms
		}
		return ms
	}))
	require.Equal(t, stores{4, 5, 6, 7}, w.run(time.Minute, lateBy(300*ms, 4, 5, 6, 7)))
}

func TestSlowLink(t *testing.T) {
	for _, n := range []int{3, 5} {
		w := usual(n)
		require.Empty(t, w.run(time.Minute, func(a, b keys.StoreID) time.Duration {
			return cmp.Or(map[keys.StoreID]time.Duration{3: 300 * ms}[a+b], ms)
		}))
		require.Equal(t, [][2]keys.StoreID{{1, 2}}, w.monitors[3].SlowLinks())
	}
}

func TestProbationDoubles(t *testing.T) {
	w := usual(3)
	for _, probation := range []time.Duration{probationMin, 2 * probationMin, 4 * probationMin} {
		w.run(10*time.Second, lateBy(300*ms, 1))
		w.run(probation, lateBy(0))
		require.Equal(t, Recovering, w.monitors[2].Verdict(1).State)
		w.run(10*time.Second, lateBy(0))
		require.Empty(t, w.monitors[2].Verdicts())
	}
	w.run(probationMax, lateBy(0))
	w.run(10*time.Second, lateBy(300*ms, 1))
	w.run(probationMin+10*time.Second, lateBy(0))
	require.Empty(t, w.monitors[2].Verdicts())
}

// TestDiskThatStopsTheWrites has a disk that is so slow that the clients wait, and the other disks get no more work.
func TestDiskThatStopsTheWrites(t *testing.T) {
	w := usual(3)
	w.reports = disks(1, 1, 200)
	w.run(beat, lateBy(0))
	w.reports = disks(0, 0, 1000)
	require.Equal(t, stores{3}, w.run(2*time.Second, lateBy(0)))

	// Syncs from before the fault do not show that the other disks are still fast.
	w = usual(3)
	w.reports = disks(1, 1, 1)
	w.run(time.Second, lateBy(0))
	w.reports = disks(0, 0, 1)
	w.run(2*time.Second, lateBy(0))
	w.reports = disks(0, 0, 1000)
	require.Empty(t, w.run(10*time.Second, lateBy(0)))
}
