package sim

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sim/history"
	"github.com/spanlite/spanlite/internal/suite/testcluster"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// Config describes a run.
type Config struct {
	// Seed determines the faults and the work of the clients.
	Seed uint64
	// Nodes is the number of nodes. Default 3.
	Nodes int
	// Duration is the virtual time of a burst, in which clients are busy and faults follow each other. Default 30 s.
	Duration time.Duration
	// Bursts is the number of bursts. Default 1.
	Bursts int
	// Quiet is the virtual time after each burst. It has a few transactions, and at most one fault, which lasts for minutes.
	Quiet time.Duration
	// Clients is the number of clients for each workload. Default 3.
	Clients int
	// Scans runs the workloads scans, queue and search instead of the others. With fewer tables, each one gets more faults.
	Scans bool
	// Pairs runs only the workloads bank and pairs, whose commits span ranges.
	Pairs bool
	// Relay runs only the workloads relay, registers and stale, which depend most on clocks.
	Relay bool
	// Privileges runs only the workload privileges, and Turns only the workload turns.
	Privileges, Turns bool
	// NoFastPaths turns spanlite.fast_paths off. All commits in several ranges then have intents.
	NoFastPaths bool
	// Spills makes most sessions spill their writes after a few keys, as large transactions do.
	Spills bool
	// ReadLeases gives followers read leases for all tables that clients read. Without it, only a few tables have enough reads.
	ReadLeases bool
	// Level is the isolation level of the transactions.
	Level history.Level
	// Faults has the kinds of faults to choose from. Default: AllFaults.
	Faults []Fault
	// Regions is the number of regions in which the nodes are. With 0, they have no localities.
	Regions int
	// Distance delays all messages of other nodes to the last one, so that its clock lags. The way back takes at most as long.
	Distance time.Duration
	// Previous starts all nodes as the previous release, so that Upgrade has an effect.
	Previous bool
	// Node changes the configuration of a node.
	Node func(node int, cfg *server.Config)
	// Log receives the logs of the nodes, and Trace all traffic in the network. They may be nil, and do not change the course.
	Log, Trace io.Writer
}

// Result has the observations of a run.
type Result struct {
	Anomalies []history.Anomaly
	// Committed, Aborted and Unknown count transactions.
	Committed, Aborted, Unknown int
	// Faults counts the faults that were attempted, by kind.
	Faults map[Fault]int
	// Events counts some things that the cluster has done, such as splits by load.
	Events map[string]int
	// Fingerprint identifies the course of the run: see network.Network.Fingerprint.
	Fingerprint uint64
	// Schedule has the faults in order, and their results.
	Schedule []string
	// Replicas describes all replicas and their Raft groups. It is set only if a failure was found during the run, before the
	// histories are checked.
	Replicas []string
	// LongestGap is the longest time in a burst without any commit.
	LongestGap time.Duration
}

// String describes the run in a few lines.
func (r *Result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d committed, %d aborted, %d unknown, %d faults, longest gap %s, fingerprint %016x",
		r.Committed, r.Aborted, r.Unknown, sum(r.Faults), r.LongestGap, r.Fingerprint)
	for i, a := range r.Anomalies {
		if i == 5 {
			fmt.Fprintf(&b, "\nand %d more", len(r.Anomalies)-i)
			break
		}
		fmt.Fprintf(&b, "\n%s", a)
	}
	return b.String()
}

func sum(faults map[Fault]int) (n int) {
	for _, count := range faults {
		n += count
	}
	return n
}

// Run creates a cluster, runs clients and faults, and checks the observations of the clients. It also reports failures that no
// history shows: a node that does not come back, and data that cannot be read at the end.
func Run(t *testing.T, cfg Config) *Result {
	t.Helper()
	if cfg.Nodes == 0 {
		cfg.Nodes = 3
	}
	if cfg.Duration == 0 {
		cfg.Duration = 30 * time.Second
	}
	if cfg.Bursts == 0 {
		cfg.Bursts = 1
	}
	if cfg.Clients == 0 {
		cfg.Clients = 3
	}
	if cfg.Faults == nil {
		cfg.Faults = AllFaults
	}
	r := &run{cfg: cfg, workloads: []workload{newLists("lists", listKeys), new(registers), new(bank), new(groups), new(marks), new(tickets), new(stale), newTriangles(), new(late), newRelay()}}
	if cfg.Scans {
		r.workloads = []workload{new(scans), new(queue), new(search)}
	}
	if cfg.Pairs {
		r.workloads = []workload{new(bank), new(pairs)}
	}
	if cfg.Relay {
		r.workloads = []workload{newRelay(), new(registers), new(stale)}
	}
	if cfg.Privileges {
		r.workloads = []workload{new(privileges)}
	}
	if cfg.Turns {
		r.workloads = []workload{new(turns)}
	}
	r.starts = make([]atomic.Int32, cfg.Nodes)
	r.releases.previous = slices.Repeat([]bool{cfg.Previous}, cfg.Nodes)
	testcluster.SimulateSeed(t, cfg.Seed, &r.progress, r.simulate)
	for _, w := range r.workloads {
		r.result.Anomalies = append(r.result.Anomalies, w.check(cfg.Level)...)
	}
	return &r.result
}

// run is the state of one run. Everything except the checks happens in virtual time.
type run struct {
	cfg       Config
	c         *cluster.Cluster
	members   *redundancy
	workloads []workload
	events    eventCounts
	releases  releases
	starts    []atomic.Int32 // by node - 1
	progress  atomic.Bool    // set while virtual time passes, until the clients end
	frozen    atomic.Int64   // the node whose clocks stand still, or 0
	began     time.Time      // start of the first burst

	mu         sync.Mutex
	result     Result
	lastCommit time.Time
}

// workload is a kind of client, with a check of its observations.
type workload interface {
	// setup creates the tables.
	setup(s *testcluster.Session) error
	// step does one unit of work. A broken session is replaced afterwards.
	step(cl *client)
	// finish reads the final state after all faults have ended.
	finish(s *testcluster.Session) error
	// check returns all violations. It is called after the simulation.
	check(level history.Level) []history.Anomaly
	// tables returns a table of the workload and the number of its keys, for splits.
	tables() (name string, keys int)
}

// dividedWorkload is a workload whose table has two ranges from the start. The nemesis splits any one table too rarely.
type dividedWorkload interface {
	// firstSplit returns the first key of the second range.
	firstSplit() int
}

// setupTimeout limits each phase without faults.
const setupTimeout = 2 * time.Minute

func (r *run) simulate(t *testing.T) {
	log := slog.DiscardHandler
	if r.cfg.Log != nil {
		log = slog.NewTextHandler(r.cfg.Log, &slog.HandlerOptions{Level: slog.LevelDebug})
	}
	r.c = cluster.Start(t, cluster.Options{
		Nodes: r.cfg.Nodes, Seed: r.cfg.Seed, Config: r.configure,
		Logger: slog.New(logHandler{log, r}), Trace: r.cfg.Trace,
		Fatal: func(node int, err error) { r.fail("node %d: %v", node, err) },
	})
	ctx, cancel := context.WithTimeout(t.Context(), setupTimeout)
	defer cancel()
	s, err := testcluster.Connect(ctx, r.c, 1)
	require.NoError(t, err)
	nem := newNemesis(r)
	for _, w := range r.workloads {
		require.NoError(t, w.setup(s))
		if d, ok := w.(dividedWorkload); ok {
			table, _ := w.tables()
			require.NoError(t, testcluster.Admin(r.c, 1, func(a *admin.Client) error { return nem.split(ctx, a, 1, table, d.firstSplit()) }))
		}
	}
	s.Close(ctx)
	r.began = time.Now()

	r.members = newRedundancy(r)
	watched, unwatch := context.WithCancel(t.Context())
	var watch sync.WaitGroup
	watch.Go(func() { r.members.watch(watched) })
	defer watch.Wait()
	defer unwatch()

	until, stop := context.WithTimeout(t.Context(), time.Duration(r.cfg.Bursts)*(r.cfg.Duration+r.cfg.Quiet))
	defer stop()
	var clients sync.WaitGroup
	for i, w := range r.workloads {
		for n := range r.cfg.Clients {
			cl := &client{
				r: r, id: i*r.cfg.Clients + n + 1,
				rng: rand.New(rand.NewPCG(r.cfg.Seed, uint64(1000+i*100+n))),
			}
			clients.Go(func() { cl.run(until, w) })
		}
	}
	clients.Go(func() { r.watchIntervals(until) })
	nem.prepareClocks(until)
	nem.run(until)
	nem.calm(t)
	clients.Wait()
	r.result.Schedule, r.result.Faults = nem.schedule, nem.counts
	r.final(t)
	r.result.Fingerprint, r.result.Events = r.c.Net.Fingerprint(), r.events.all()
}

// sinceBurst returns the time since the start of the latest burst.
func (r *run) sinceBurst() time.Duration {
	if r.cfg.Quiet == 0 {
		return time.Since(r.began)
	}
	return time.Since(r.began) % (r.cfg.Duration + r.cfg.Quiet)
}

// quietLeft returns the time until the next burst, or 0 during a burst.
func (r *run) quietLeft() time.Duration {
	if since := r.sinceBurst(); r.cfg.Quiet > 0 && since >= r.cfg.Duration {
		return r.cfg.Duration + r.cfg.Quiet - since
	}
	return 0
}

// pace waits for busy during a burst. Otherwise, it waits for quiet or until the next burst.
func (r *run) pace(ctx context.Context, busy, quiet time.Duration) {
	pause(ctx, max(busy, min(quiet, r.quietLeft())))
}

// The times between two checks of clocks and replicas.
const (
	watchEvery      = 5 * time.Millisecond
	watchEveryQuiet = time.Second
)

// final lets each workload read its final state. The workloads use the nodes in turn.
func (r *run) final(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), setupTimeout)
	defer cancel()
	for i, w := range r.workloads {
		var err error
		for ctx.Err() == nil {
			var s *testcluster.Session
			if s, err = testcluster.Connect(ctx, r.c, i%r.cfg.Nodes+1); err == nil {
				err = w.finish(s)
				s.Close(ctx)
			}
			if err == nil {
				break
			}
			pause(ctx, 100*time.Millisecond)
		}
		if err != nil {
			r.fail("the cluster has not recovered: %v", err)
		}
	}
	replicas := r.replicas()
	for _, line := range replicas {
		if strings.Contains(line, ", failed: ") {
			r.fail("a replica has failed: %s", line)
		}
	}
	if len(r.result.Anomalies) > 0 {
		r.result.Replicas = replicas
	}
}

// replicas describes the replicas of all nodes, grouped by range.
func (r *run) replicas() []string {
	var lines []string
	for _, node := range r.c.Running() {
		if n := r.c.Node(node); n != nil {
			lines = append(lines, n.Store().Describe()...)
		}
	}
	slices.Sort(lines)
	return lines
}

// fail reports a failure that no history shows. It does not fail the test at once, because Simulate would end it before the
// schedule is printed.
func (r *run) fail(format string, args ...any) { r.anomaly("failure", format, args...) }

func (r *run) anomaly(name, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Anomalies = append(r.result.Anomalies, history.Anomaly{Name: name, Detail: fmt.Sprintf(format, args...)})
}

// note counts an outcome.
func (r *run) note(o history.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch o {
	case history.Committed:
		r.result.Committed++
		if r.quietLeft() == 0 {
			r.result.LongestGap = max(r.result.LongestGap, min(time.Since(r.lastCommit), r.sinceBurst()))
		}
		r.lastCommit = time.Now()
	case history.Aborted:
		r.result.Aborted++
	case history.Unknown:
		r.result.Unknown++
	}
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
