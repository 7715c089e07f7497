package placement

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
)

// runLoadScenario runs a file in testdata/load. It simulates a cluster second by second. All stores decide at the same time, with
// figures that are two seconds old and wrong by up to 4 %. The commands are
//
//	join n... [in=LOCALITY]     stores start
//	short from=MS               sets the load from which a store is short of processor time; default 500
//	restart n                   a store gives its leases away and starts again
//	range on=(n,...) load=MS [count=N] [clients=(n,...)] [hot]
//	                            adds ranges; the first store has the lease; hot ranges have one key, and cannot split
//	clients n...                all load comes from these nodes from now on
//	run seconds=N [quiet]       prints the moves and splits, or only their numbers, and then the load of each store
func runLoadScenario(t *testing.T, path string) {
	m := &loadModel{rnd: rand.New(rand.NewPCG(1, 2)), started: map[keys.StoreID]int{}, changed: map[storeLane]int{}}
	datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
		var ids []int
		for _, arg := range d.CmdArgs {
			if n, err := strconv.Atoi(arg.Key); err == nil {
				ids = append(ids, n)
			}
		}
		switch d.Cmd {
		case "join":
			locality := ""
			d.MaybeScanArgs(t, "in", &locality)
			for _, n := range ids {
				m.stores = append(m.stores, store(keys.StoreID(n), in(strings.ReplaceAll(locality, ":", "="))))
				m.started[keys.StoreID(n)] = m.now
			}
		case "short":
			d.ScanArgs(t, "from", &m.config.BusyLoad)
		case "restart":
			m.restart(keys.StoreID(ids[0]))
		case "range":
			m.addRanges(t, d)
		case "clients":
			for _, r := range m.ranges {
				r.Clients = evenClients(ids)
			}
		case "run":
			var seconds int
			d.ScanArgs(t, "seconds", &seconds)
			return m.run(seconds, d.HasArg("quiet"))
		default:
			d.Fatalf(t, "unknown command")
		}
		return ""
	})
}

type loadModel struct {
	config  Config
	rnd     *rand.Rand
	now     int
	stores  []Store
	started map[keys.StoreID]int
	ranges  []*modelRange
	// changed has the time of the last move or split in each lane of each store.
	changed map[storeLane]int
	// history has the figures of the last two seconds.
	history       [][]Store
	log           []string
	moves, splits int
}

type storeLane struct {
	store keys.StoreID
	lane  Lane
}

type modelRange struct {
	Range
	hot bool
}

func evenClients(nodes []int) (list []Client) {
	for _, n := range nodes {
		list = append(list, Client{keys.NodeID(n), 1 / float64(len(nodes))})
	}
	return list
}

func (m *loadModel) addRanges(t *testing.T, d *datadriven.TestData) {
	var on, clients []int
	var load float64
	count := 1
	d.ScanArgs(t, "on", &on)
	d.ScanArgs(t, "load", &load)
	d.MaybeScanArgs(t, "count", &count)
	d.MaybeScanArgs(t, "clients", &clients)
	for range count {
		r := rng(on...)
		r.Load, r.Clients, r.Samples = load, evenClients(clients), 256
		m.ranges = append(m.ranges, &modelRange{r, d.HasArg("hot")})
	}
}

func (m *loadModel) restart(id keys.StoreID) {
	m.started[id] = m.now
	for _, r := range m.ranges {
		if r.Leaseholder == id {
			r.Leaseholder, r.LeaseAge = p1(r.Desc, id), 0
		}
	}
}

// figures returns the present state of the stores.
func (m *loadModel) figures(noise float64) []Store {
	list := slices.Clone(m.stores)
	for _, r := range m.ranges {
		for _, rd := range r.Desc.Replicas {
			list[rd.Store-1].Load.Ranges++
		}
		list[r.Leaseholder-1].Load.Leases++
		list[r.Leaseholder-1].Load.CPU += r.Load
	}
	for i := range list {
		list[i].CoolingDown = m.now-m.started[list[i].Store] < 30
		list[i].Load.CPU *= 1 + noise*(2*m.rnd.Float64()-1)
	}
	return list
}

func (m *loadModel) run(seconds int, quiet bool) string {
	m.log, m.moves, m.splits = nil, 0, 0
	for range seconds {
		m.now++
		for _, r := range m.ranges {
			r.LeaseAge, r.Steady, r.User = r.LeaseAge+time.Second, r.Steady+time.Second, 0
			if len(r.Clients) == 1 && r.Steady >= 2*time.Second {
				r.User = r.Clients[0].Node
			}
		}
		m.history = append(m.history[max(len(m.history)-2, 0):], m.figures(0.04))
		for i := range m.history[0] {
			view := slices.Clone(m.history[0])
			view[i] = m.figures(0.04)[i]
			m.decide(view[i].Store, view)
		}
	}
	if quiet {
		m.log = []string{fmt.Sprintf("%d moves, %d splits", m.moves, m.splits)}
	}
	for _, s := range m.figures(0) {
		m.log = append(m.log, fmt.Sprintf("%s: load %.1f, %d leases, %d replicas", s.Store, s.Load.CPU, s.Load.Leases, s.Load.Ranges))
	}
	return strings.Join(m.log, "\n")
}

// decide makes the splits and moves of a store in one second, with at most one move in each lane.
func (m *loadModel) decide(id keys.StoreID, view []Store) {
	order := slices.DeleteFunc(slices.Clone(m.ranges), func(r *modelRange) bool { return r.Leaseholder != id })
	slices.SortStableFunc(order, func(a, b *modelRange) int { return cmp.Compare(b.Load, a.Load) })
	var pieces []float64
	for _, r := range order {
		pieces = append(pieces, r.Load)
	}
	note := func(r *modelRange, what string) {
		m.log = append(m.log, fmt.Sprintf("%3d s: r%d %s", m.now, slices.Index(m.ranges, r)+1, what))
	}
	pacer := Pacer{Interval: time.Second, Busy: view[id-1].Load.CPU >= Config{}.WithDefaults().BusyLoad}
	isOpen := func(lane Lane, pause time.Duration) bool {
		last, ok := m.changed[storeLane{id, lane}]
		return !ok || time.Duration(m.now-last)*time.Second >= pause
	}
	for i, r := range slices.Backward(order) {
		if split, ok := ShouldSplit(m.config, view, r.Range, pieces); ok && !r.hot && isOpen(pacer.Split()) {
			m.changed[storeLane{id, SplitLane}] = m.now
			right := *r
			r.Load, r.Steady = r.Load*(0.45+0.1*m.rnd.Float64()), 0
			right.Load, right.Steady, right.LeaseAge = right.Load-r.Load, 0, 0
			pieces[i] = r.Load
			m.ranges, pieces = append(m.ranges, &right), append(pieces, right.Load)
			m.splits++
			note(r, "split: "+split.Reason)
		}
	}
	for _, r := range order {
		moves := Plan(m.config, view, r.Range)
		if len(moves) == 0 {
			continue
		}
		if lane, pause := pacer.Move(moves[0]); isOpen(lane, pause) && m.carryOut(r, moves[0]) {
			m.changed[storeLane{id, lane}] = m.now
			m.moves++
			note(r, moves[0].String())
			view[id-1] = m.figures(0.04)[id-1]
		}
	}
}

// carryOut makes a move, unless its target refuses.
func (m *loadModel) carryOut(r *modelRange, move Move) bool {
	if !move.Limit.Permits(m.figures(0)[move.To-1].Load) {
		return false
	}
	before := r.Leaseholder
	if apply(&r.Range, move); r.Leaseholder != before {
		r.LeaseAge, r.Steady, r.Hold = 0, 0, move.Hold
	}
	return true
}

func TestSplitKey(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	key := func(index uint32, n int) keys.Key {
		return fmt.Appendf(keys.IndexPrefix(nil, keys.FirstUserTable, index), "%04d", n)
	}
	read := func(k keys.Key) Sample { return Sample{First: k, Last: k, Load: 1, Extra: 1} }
	indexedWrite := func() Sample {
		return Sample{First: key(1, rnd.IntN(1000)), Last: key(2, rnd.IntN(1000)), Load: 1, Extra: 2.8}
	}
	mix := func(percent int, a, b func(int) Sample) func(int) Sample {
		return func(i int) Sample {
			if i*percent%100 < percent {
				return a(i)
			}
			return b(i)
		}
	}
	uniform := func(int) Sample { return read(key(1, rnd.IntN(1000))) }
	hot := func(int) Sample { return read(key(1, 500)) }
	for _, c := range []struct {
		name     string
		sample   func(i int) Sample
		from, to keys.Key // nil for no split
	}{
		{"uniform", uniform, key(1, 400), key(1, 600)},
		{"one key", hot, nil, nil},
		{"mostly one key", mix(90, hot, uniform), nil, nil},
		{"ascending keys", func(i int) Sample { return read(key(1, i)) }, nil, nil},
		{"descending keys", func(i int) Sample { return read(key(1, 1000-i)) }, nil, nil},
		{"a window of recent keys", func(i int) Sample { return read(key(1, i+rnd.IntN(30))) }, nil, nil},
		{"two tails", func(i int) Sample { return read(key(uint32(1+i%2), i)) }, key(1, 200), key(2, 60)},
		{"rows with index entries", func(int) Sample { return indexedWrite() }, nil, nil},
		{"half of the load has index entries", mix(50, func(int) Sample { return indexedWrite() }, uniform), nil, nil},
		{"a few writes with index entries", mix(10, func(int) Sample { return indexedWrite() }, uniform), key(1, 400), key(1, 700)},
		{"scans of everything", func(int) Sample { return Sample{First: key(1, 0), Last: key(2, 0), Load: 1} }, nil, nil},
		{"the catalog", func(i int) Sample { return read(keys.TablePrefix(nil, uint32(rnd.IntN(100)))) }, nil, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var samples []Sample
			for i := range 256 {
				samples = append(samples, c.sample(i))
			}
			require.Nil(t, SplitKey(samples[:10], nil, true))
			if got := SplitKey(samples, nil, true); c.from == nil {
				require.Nil(t, got)
			} else {
				require.True(t, keys.Span{Start: c.from, End: c.to}.Contains(got), "%q", got)
			}
		})
	}
}

func TestShouldMerge(t *testing.T) {
	idle := Neighbour{Bytes: 100, Idle: time.Hour}
	require.True(t, ShouldMerge(Config{}, 800, idle, idle))
	require.False(t, ShouldMerge(Config{}, 799, idle, idle), "the result would be too large")
	require.False(t, ShouldMerge(Config{}, 800, idle, Neighbour{Idle: time.Minute}), "a short pause")
}
