package sim

// These tests make one node slow, and check what the clients of the other nodes and the operator see.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/internal/suite/testcluster"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/raftgroup/health"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/doctor"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/spanlitetest/cluster/network"
)

// reliefGoal is the time after the start of a fault from which the clients of healthy nodes have at most twice their normal latency.
const reliefGoal = 10 * time.Second

// The roles of the nodes in a ward. The last node is a gateway node.
const (
	timekeeper = iota + 1
	leaseholder
	follower
)

var isolationLevels = []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}

// ward is a cluster with a gateway node. Each node has a client for each isolation level, which reads and updates its own row.
type ward struct {
	t *testing.T
	c *cluster.Cluster
	// table is the range of the clients' table.
	table uint64
	// balancer is the host that asks for /health.
	balancer *network.Host

	mu sync.Mutex
	// latencies has the durations of the transactions that have ended, by node and level.
	latencies map[[2]int][]time.Duration
}

// newWard starts a cluster with the given number of nodes with data. configure may be nil.
func newWard(t *testing.T, seed uint64, stores int, configure func(node int, cfg *server.Config)) *ward {
	w := &ward{t: t, latencies: map[[2]int][]time.Duration{}}
	log := slog.New(slog.NewTextHandler(cmp.Or(observed(t, Config{}).Log, io.Discard), nil))
	w.c = cluster.New(t, cluster.Options{Nodes: stores + 1, Seed: seed, Logger: log, Config: func(node int, cfg *server.Config) {
		if cfg.Gateway, cfg.HTTPAddr = node > stores, httpAddr(node); configure != nil {
			configure(node, cfg)
		}
	}})
	w.balancer = w.c.Net.Host("balancer")
	s, err := testcluster.Connect(t.Context(), w.c, 1)
	require.NoError(t, err)
	defer s.Close(t.Context())
	rows, err := s.Exec(t.Context(), "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 99), 0; SELECT 't'::regclass::oid")
	require.NoError(t, err)
	id, err := strconv.ParseUint(rows[0][0], 10, 32)
	require.NoError(t, err)
	w.placeLeases(keys.TablePrefix(nil, uint32(id)))

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	t.Cleanup(func() { stop(); clients.Wait() })
	for node := 1; node <= w.c.Nodes(); node++ {
		for level := range isolationLevels {
			clients.Go(func() { w.client(ctx, node, level) })
		}
	}
	return w
}

func httpAddr(node int) string { return cluster.HostName(node) + ":8080" }

// placeLeases gives the first three nodes their roles. The table begins at the key start.
func (w *ward) placeLeases(start keys.Key) {
	ctx, began := w.t.Context(), time.Now()
	place := func(a *admin.Client) error {
		ranges, err := a.Ranges(ctx)
		i := slices.IndexFunc(ranges, func(r admin.ListedRange) bool { return bytes.Equal(r.Start, start) })
		if i < 0 {
			_, splitErr := a.Split(ctx, 0, start)
			return cmp.Or(err, splitErr, fmt.Errorf("the table had no range"))
		}
		w.table = uint64(ranges[i].Range)
		if extra := slices.Max(ranges[i].Replicas); extra > follower {
			for node := keys.NodeID(timekeeper); node <= follower; node++ {
				if !slices.Contains(ranges[i].Replicas, node) {
					_, err = a.Move(ctx, w.table, uint32(extra), uint32(node))
					return cmp.Or(err, fmt.Errorf("%s had no replica", node))
				}
			}
		}
		if _, err = a.TransferLease(ctx, w.table, leaseholder); err == nil {
			_, err = a.TransferLease(ctx, uint64(keys.MetaRangeID), timekeeper)
		}
		return err
	}
	for err := testcluster.Admin(w.c, 1, place); err != nil; err = testcluster.Admin(w.c, 1, place) {
		require.Less(w.t, time.Since(began), setupTimeout, err)
		pause(ctx, 100*time.Millisecond)
	}
}

// wardThinkTime is no multiple of the cycle of a slow processor. Otherwise a client could always hit the moment at which it runs.
const wardThinkTime = 130 * time.Millisecond

func (w *ward) client(ctx context.Context, node, level int) {
	text := fmt.Sprintf("BEGIN ISOLATION LEVEL %s; SELECT n FROM t WHERE id = %d; UPDATE t SET n = n + 1 WHERE id = %[2]d; COMMIT",
		isolationLevels[level], 10*node+level)
	for ; ctx.Err() == nil; pause(ctx, 100*time.Millisecond) {
		s, err := testcluster.Connect(ctx, w.c, node)
		for ; err == nil; pause(ctx, wardThinkTime) {
			began := time.Now()
			if _, err = s.Exec(ctx, text); err != nil {
				s.Close(ctx)
				break
			}
			w.mu.Lock()
			w.latencies[[2]int{node, level}] = append(w.latencies[[2]int{node, level}], time.Since(began))
			w.mu.Unlock()
		}
	}
}

// medians lets the time d pass. For each level, it returns the median latency of the slowest node, apart from the excluded ones.
// So it does not matter which of the nodes has the lease.
func (w *ward) medians(d time.Duration, excluded ...int) []time.Duration {
	w.mu.Lock()
	clear(w.latencies)
	w.mu.Unlock()
	pause(w.t.Context(), d)
	w.mu.Lock()
	defer w.mu.Unlock()
	medians := make([]time.Duration, len(isolationLevels))
	for node := 1; node <= w.c.Nodes(); node++ {
		for level := range isolationLevels {
			if list := append(w.latencies[[2]int{node, level}], d); !slices.Contains(excluded, node) { // d counts if none has ended
				medians[level] = max(medians[level], slices.Sorted(slices.Values(list))[(len(list)-1)/2])
			}
		}
	}
	return medians
}

// others returns the hosts of all nodes but one.
func (w *ward) others(node int) (hosts []string) {
	for other := 1; other <= w.c.Nodes(); other++ {
		if other != node {
			hosts = append(hosts, cluster.HostName(other))
		}
	}
	return hosts
}

// unhealthy returns the nodes that fail /health.
func (w *ward) unhealthy() (nodes []int) {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) { return w.balancer.Dial(ctx, addr) }
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	for node := 1; node <= w.c.Nodes(); node++ {
		answer, err := client.Get("http://" + httpAddr(node) + "/health")
		require.NoError(w.t, err)
		require.NoError(w.t, answer.Body.Close())
		if answer.StatusCode != http.StatusOK {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// blamed returns the nodes that the findings of a node name as a problem, and the findings.
func (w *ward) blamed(asked int) (nodes []int, findings []doctor.Finding) {
	require.NoError(w.t, testcluster.Admin(w.c, asked, func(a *admin.Client) error {
		d, err := a.Diagnose(w.t.Context())
		findings = d.Findings
		return err
	}))
	for _, node := range doctor.Suspects(findings) {
		nodes = append(nodes, int(node))
	}
	return nodes, findings
}

// verdicts returns the nodes that the follower does not find well.
func (w *ward) verdicts() map[keys.StoreID]health.Verdict {
	return w.c.Node(follower).Store().Host().Liveness().Health().Verdicts()
}

func (w *ward) leasesOn(node int) (count int) {
	ranges, err := testcluster.Ranges(w.t.Context(), w.c, follower)
	require.NoError(w.t, err)
	return len(slices.DeleteFunc(ranges, func(r topology.RangeInfo) bool { return int(r.Leaseholder) != node }))
}

// suffer makes one node or one link slow, and returns what has gone wrong. 90 consecutive seeds have all combinations.
func suffer(t *testing.T, seed uint64) (wrong []string) {
	stores, s := 3+2*int(seed%2), sicknesses[seed%uint64(len(sicknesses))]
	w := newWard(t, seed, stores, nil)
	sick := [][]int{{leaseholder}, {timekeeper}, {follower}, {stores + 1}, {timekeeper, leaseholder}}[seed%5]
	peers, failing, healthy := w.others(sick[0]), sick, follower
	if len(sick) == 2 { // the link between them
		peers, failing = []string{cluster.HostName(sick[1])}, nil
	} else if sick[0] == follower {
		healthy = leaseholder
	}
	pause(t.Context(), 10*time.Second)
	normal := w.medians(2*time.Second, sick...)
	s.afflict(w.c.Net, sick[0], peers...)
	pause(t.Context(), reliefGoal)
	for _, d := range []time.Duration{2 * time.Second, 10 * time.Second} {
		after := w.medians(d, sick...)
		t.Logf("%d stores, %v with %s: medians %v, normally %v", stores, sick, s.name, after, normal)
		for level := range after {
			if after[level] > 2*normal[level] {
				wrong = append(wrong, fmt.Sprintf("%s takes %s instead of %s", isolationLevels[level], after[level], normal[level]))
			}
		}
	}
	if nodes := w.unhealthy(); !slices.Equal(nodes, failing) {
		wrong = append(wrong, fmt.Sprintf("the nodes %v fail /health", nodes))
	}
	for _, asked := range []int{healthy, sick[0]} {
		if nodes, findings := w.blamed(asked); !slices.Equal(nodes, sick) {
			wrong = append(wrong, fmt.Sprintf("the doctor of node %d blames %v: %v", asked, nodes, findings))
		}
	}
	w.c.Net.Heal()
	return wrong
}

// TestSickNode checks the latency of the clients of healthy nodes, /health, and the findings of the doctor.
func TestSickNode(t *testing.T) {
	soak.Rounds(t, 9, func(t *testing.T, seed uint64) {
		testcluster.SimulateSeed(t, seed, new(atomic.Bool), func(t *testing.T) { require.Empty(t, suffer(t, seed)) })
	})
}

// TestLateTransfer pauses the timekeeper for longer than two election timeouts, again and again. Its transfer of range 1 must still take
// only one election. All clocks become less certain while the range has no lease.
func TestLateTransfer(t *testing.T) {
	testcluster.Simulate(t, func(t *testing.T) {
		w := newWard(t, 1, 5, nil)
		pause(t.Context(), 12*time.Second)
		first := w.c.Node(follower).Store().Replica(keys.MetaRangeID)
		before := first.Lease().Term
		sickness{in: paused, out: paused}.afflict(w.c.Net, timekeeper, w.others(timekeeper)...)
		pause(t.Context(), reliefGoal)
		require.Zero(t, w.leasesOn(timekeeper))
		require.Equal(t, before+1, first.Lease().Term)
		w.c.Net.Heal()
	})
}

// TestHealthNeedsAMajority leaves a node only its link to the timekeeper. It can still read range 1, but it hears too few nodes to learn
// whether it is sick.
func TestHealthNeedsAMajority(t *testing.T) {
	testcluster.Simulate(t, func(t *testing.T) {
		w := newWard(t, 1, 5, nil)
		require.NoError(t, testcluster.Admin(w.c, timekeeper, func(a *admin.Client) error {
			_, err := a.TransferLease(t.Context(), uint64(keys.MetaRangeID)+1, timekeeper) // the range of the catalog
			return err
		}))
		pause(t.Context(), 10*time.Second)
		w.c.Net.Partition([]string{cluster.HostName(5)}, w.others(5)[timekeeper:])
		pause(t.Context(), reliefGoal)
		require.Equal(t, []int{5}, w.unhealthy())
		w.c.Net.Heal()
	})
}

// TestRelapses makes a node sick in every other minute. It must get leases only after it has been well for longer.
func TestRelapses(t *testing.T) {
	var progress atomic.Bool
	testcluster.SimulateSeed(t, 1, &progress, func(t *testing.T) {
		w := newWard(t, 1, 3, func(node int, cfg *server.Config) { cfg.Locality = fmt.Sprintf("rack=%d", node) })
		s, err := testcluster.Connect(t.Context(), w.c, follower)
		require.NoError(t, err)
		defer s.Close(t.Context())
		_, err = s.Exec(t.Context(), "ALTER TABLE t SET (lease_preferences = 'rack=2')")
		require.NoError(t, err)
		for range 2 {
			sicknesses[0].afflict(w.c.Net, leaseholder, w.others(leaseholder)...)
			pause(t.Context(), time.Minute)
			require.Zero(t, w.leasesOn(leaseholder))
			w.c.Net.Heal()
			pause(t.Context(), time.Minute)
			require.Empty(t, w.unhealthy())
			require.Zero(t, w.leasesOn(leaseholder))
			progress.Store(true)
		}
		pause(t.Context(), 3*time.Minute)
		require.Empty(t, w.verdicts())
		require.NotZero(t, w.leasesOn(leaseholder))
	})
}

// TestNobodyIsSick has conditions in which moving leases would not help.
func TestNobodyIsSick(t *testing.T) {
	for name, between := range map[string]func(from, to int) network.Degradation{
		"a distant region": func(from, to int) network.Degradation {
			return network.Degradation{Delay: time.Duration(from/follower^to/follower) * 30 * time.Millisecond}
		},
		"all are late": func(from, to int) network.Degradation {
			return network.Degradation{Delay: time.Duration(from+to) * 10 * time.Millisecond}
		},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulate(t, func(t *testing.T) {
				w := newWard(t, 1, 3, func(node int, cfg *server.Config) {
					if name == "a distant region" {
						cfg.Locality = region(node / follower)
					}
				})
				for from := 1; from <= w.c.Nodes(); from++ {
					for to := 1; to <= w.c.Nodes(); to++ {
						w.c.Net.Degrade(cluster.HostName(from), cluster.HostName(to), between(from, to))
					}
				}
				pause(t.Context(), 30*time.Second)
				require.Empty(t, w.verdicts())
			})
		})
	}
}
