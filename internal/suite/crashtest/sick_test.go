package crashtest

// These tests repeat the main cases of the simulator's TestSickNode with real processes, and measure the gap of a fail-over. They assert
// times, so they need an idle machine.

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/doctor"
)

// sicknesses has the slow faults. Their number is odd, so 56 consecutive seeds have each of them for each role and size of the cluster.
var sicknesses = []struct {
	name             string
	in, out          damage
	stopped, running time.Duration
}{
	{name: "a slow processor", stopped: 90 * time.Millisecond, running: 10 * time.Millisecond},
	{name: "repeated pauses", stopped: 900 * time.Millisecond, running: 100 * time.Millisecond},
	{name: "a delay inwards", in: damage{delay: 300 * time.Millisecond}},
	{name: "a delay outwards", out: damage{delay: 600 * time.Millisecond}},
	{name: "loss", in: damage{loss: 0.15}, out: damage{loss: 0.15}},
	{name: "loss outwards", out: damage{loss: 0.25}},
	{name: "little bandwidth", in: damage{bandwidth: 8000}, out: damage{bandwidth: 8000}},
}

// stutter stops a process again and again, until heal.
func (p *process) stutter(stopped, running time.Duration) (heal func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(running) {
			_ = p.cmd.Process.Signal(syscall.SIGSTOP)
			time.Sleep(stopped)
			_ = p.cmd.Process.Signal(syscall.SIGCONT)
		}
	})
	return func() { cancel(); wg.Wait() }
}

// number returns the id of a node.
func (p *process) number() uint32 {
	id, err := strconv.ParseUint(strings.TrimPrefix(p.id(), "n"), 10, 32)
	require.NoError(p.c.t, err)
	return uint32(id)
}

// tableOnThree creates the table t in a range of its own, with replicas on the first three nodes. The result moves its lease, and
// that of range 1.
func (c *cluster) tableOnThree() (place func(timekeeper, leaseholder *process)) {
	t, ctx := c.t, c.t.Context()
	conn, err := pgx.Connect(ctx, c.nodes[0].url())
	require.NoError(t, err)
	defer closeConn(conn)
	_, err = conn.Exec(ctx, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 999), 0")
	require.NoError(t, err)
	var table uint32
	require.NoError(t, conn.QueryRow(ctx, "SELECT 't'::regclass::oid").Scan(&table))
	client, err := admin.NewClient(c.nodes[0].listen, "")
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	start, wanted := keys.TablePrefix(nil, table), []uint32{c.nodes[0].number(), c.nodes[1].number(), c.nodes[2].number()}
	return func(timekeeper, leaseholder *process) {
		c.eventually(time.Minute, "the leases", func() error {
			ranges, err := client.Ranges(ctx)
			i := slices.IndexFunc(ranges, func(r admin.ListedRange) bool { return bytes.Equal(r.Start, start) })
			if i < 0 {
				_, splitErr := client.Split(ctx, 0, start)
				return fmt.Errorf("the table had no range: %v, %v", err, splitErr)
			}
			r := ranges[i]
			if missing := slices.IndexFunc(wanted, func(n uint32) bool { return !slices.Contains(r.Replicas, keys.NodeID(n)) }); missing >= 0 {
				if extra := slices.IndexFunc(r.Replicas, func(n keys.NodeID) bool { return !slices.Contains(wanted, uint32(n)) }); extra >= 0 {
					_, err = client.Move(ctx, uint64(r.Range), uint32(r.Replicas[extra]), wanted[missing])
				}
				return fmt.Errorf("the replicas were on %v: %v", r.Replicas, err)
			}
			if _, err = client.TransferLease(ctx, uint64(r.Range), leaseholder.number()); err == nil {
				_, err = client.TransferLease(ctx, uint64(keys.MetaRangeID), timekeeper.number())
			}
			return err
		})
	}
}

var isolationLevels = []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}

// patients are clients that read and update their own row of the table t.
type patients struct {
	mu sync.Mutex
	// latencies has the durations of the transactions that have ended, by node and level. A duration includes failed attempts.
	latencies map[[2]int]durations
}

// startPatients gives each node a client for each level. think is the pause after each transaction.
func (c *cluster) startPatients(think time.Duration) *patients {
	w := &patients{latencies: map[[2]int]durations{}}
	ctx, stop := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	c.t.Cleanup(func() { stop(); wg.Wait() })
	for _, p := range c.nodes {
		for level, name := range isolationLevels {
			text := fmt.Sprintf("BEGIN ISOLATION LEVEL %s; SELECT n FROM t WHERE id = %d; UPDATE t SET n = n + 1 WHERE id = %[2]d; COMMIT", name, 10*p.i+level)
			wg.Go(func() {
				for began := time.Now(); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
					conn, err := pgx.Connect(ctx, p.url())
					for err == nil {
						if _, err = conn.Exec(ctx, text); err != nil {
							closeConn(conn)
							break
						}
						w.mu.Lock()
						w.latencies[[2]int{p.i, level}] = append(w.latencies[[2]int{p.i, level}], time.Since(began))
						w.mu.Unlock()
						time.Sleep(think + time.Duration(time.Now().Nanosecond())%think/4)
						began = time.Now()
					}
				}
			})
		}
	}
	return w
}

// take lets the time d pass. It returns the latencies since the last call for each level, without those of one node.
func (w *patients) take(d time.Duration, excluded *process) []durations {
	time.Sleep(d)
	w.mu.Lock()
	defer w.mu.Unlock()
	levels := make([]durations, len(isolationLevels))
	for key, list := range w.latencies {
		if key[0] != excluded.i {
			levels[key[1]] = append(levels[key[1]], list...)
		}
	}
	clear(w.latencies)
	return levels
}

// unhealthy returns the numbers of the processes that fail /health.
func (c *cluster) unhealthy() (nodes []int) {
	for _, p := range c.nodes {
		answer, err := http.Get("http://" + p.web + "/health")
		require.NoError(c.t, err)
		reason, err := io.ReadAll(answer.Body)
		require.NoError(c.t, cmp.Or(err, answer.Body.Close()))
		if answer.StatusCode != http.StatusOK {
			c.t.Logf("process %d fails /health: %s", p.i, bytes.TrimSpace(reason))
			nodes = append(nodes, p.i)
		}
	}
	return nodes
}

// inNamespace is soak.Rounds in a network namespace.
func inNamespace(t *testing.T, round func(t *testing.T, seed uint64)) {
	if !soak.Long() {
		t.Skip("runs only in make sickness")
	}
	if isolate(t) {
		soak.Rounds(t, 0, round)
	}
}

// TestSickProcesses makes one node slow. After 10 s, the clients of the others must have at most twice their normal median. Only
// this node may fail /health, and the doctor must name it.
func TestSickProcesses(t *testing.T) {
	inNamespace(t, func(t *testing.T, seed uint64) {
		stores, s := 3+2*int(seed/4%2), sicknesses[seed%uint64(len(sicknesses))]
		c, r := newRoutedCluster(t, stores, nil)
		c.tableOnThree()(c.nodes[0], c.nodes[1])
		role := int(seed % 4)
		sick, healthy := c.nodes[[]int{0, 1, 2, stores}[role]], c.nodes[(role+1)%3]
		id, w := sick.number(), c.startPatients(80*time.Millisecond)
		w.take(3*time.Second, sick)
		normal := w.take(2*time.Second, sick)
		if s.stopped > 0 {
			defer sick.stutter(s.stopped, s.running)()
		} else {
			defer r.afflict(sick, s.in, s.out)()
		}
		w.take(10*time.Second, sick)
		after := w.take(2*time.Second, sick)
		line := fmt.Sprintf("%d nodes, the %s has %s:", stores, []string{"timekeeper", "leaseholder", "follower", "gateway"}[role], s.name)
		for level, name := range isolationLevels {
			require.Greater(t, len(after[level]), len(normal[level])*3/4, "clients at %s still wait", name)
			assert.LessOrEqual(t, after[level].percentile(50), 2*normal[level].percentile(50), name)
			line += fmt.Sprintf(" %.1f to %.1f ms;", normal[level].percentile(50).Seconds()*1000, after[level].percentile(50).Seconds()*1000)
		}
		t.Log(line)
		assert.Equal(t, []int{sick.i}, c.unhealthy())
		findings := c.diagnose(healthy)
		assert.Equal(t, []keys.NodeID{keys.NodeID(id)}, doctor.Suspects(findings), "%v", findings)
		assert.Equal(t, s.stopped == 0, strings.Contains(findings[0].Message, "its network is slow"), findings[0].Message)
	})
}

// TestRelapsingProcess makes a node sick in every other minute, although the table prefers it as its leaseholder. The node must get no
// lease between the faults.
func TestRelapsingProcess(t *testing.T) {
	inNamespace(t, func(t *testing.T, _ uint64) {
		c, _ := newRoutedCluster(t, 3, func(node int) []string { return []string{fmt.Sprintf("--locality=rack=%d", node)} })
		sick := c.nodes[1]
		c.tableOnThree()(c.nodes[0], sick)
		require.NoError(t, sick.command(fmt.Sprintf("ALTER TABLE t SET (lease_preferences = 'rack=%d')", sick.i)))
		c.startPatients(80 * time.Millisecond)
		id := keys.NodeID(sick.number())
		client, err := admin.NewClient(c.nodes[0].listen, "")
		require.NoError(t, err)
		defer client.Close()
		hasLease := func() bool {
			ranges, err := client.Ranges(t.Context())
			return assert.NoError(t, err) && slices.ContainsFunc(ranges, func(r admin.ListedRange) bool { return r.Leaseholder == id })
		}
		require.True(t, hasLease())
		for range 3 {
			heal := sick.stutter(90*time.Millisecond, 10*time.Millisecond)
			time.Sleep(10 * time.Second)
			assert.Never(t, hasLease, 50*time.Second, time.Second)
			heal()
			require.Never(t, hasLease, time.Minute, time.Second)
		}
		require.Eventually(t, hasLease, 7*time.Minute, time.Second, "the node never gets its lease back")
	})
}

// TestFailoverGap kills, pauses or isolates the leaseholder. The gap is the longest transaction of a client of another node. -soak.size
// is the number of faults.
func TestFailoverGap(t *testing.T) {
	inNamespace(t, func(t *testing.T, _ uint64) {
		c, r := newRoutedCluster(t, 3, nil)
		place, w := c.tableOnThree(), c.startPatients(20*time.Millisecond)
		var gaps durations
		for i := range soak.Size(21) {
			victim := c.nodes[1+i%2]
			place(c.nodes[i/3%3], victim)
			w.take(2*time.Second, victim)
			var heal func()
			switch i % 3 {
			case 0:
				victim.kill()
				heal = func() { victim.start(); victim.awaitSQL(patience) }
			case 1:
				heal = victim.stutter(3*time.Second, 0)
			case 2:
				heal = r.afflict(victim, damage{loss: 1}, damage{loss: 1})
			}
			levels := w.take(2900*time.Millisecond, victim)
			heal()
			gaps = append(gaps, slices.Max(slices.Concat(append(levels, w.take(3*time.Second, victim)...)...)))
			t.Logf("%s: %s", []string{"kill", "pause", "partition"}[i%3], gaps[i].Round(time.Millisecond))
		}
		require.LessOrEqual(t, gaps.percentile(50), 1200*time.Millisecond, gaps.String())
		require.LessOrEqual(t, slices.Max(gaps), 2500*time.Millisecond, gaps.String())
	})
}

// TestOverloadIsNoSickness gives the leaseholder far more work than the processors can do. With an odd seed, the nodes are in regions that are
// 60 ms apart. -soak.size is the time in seconds.
func TestOverloadIsNoSickness(t *testing.T) {
	inNamespace(t, func(t *testing.T, seed uint64) {
		c, r := newRoutedCluster(t, 3, func(node int) []string {
			return []string{fmt.Sprintf("--locality=region=r%d", uint64(node)/3*(seed%2))}
		})
		c.tableOnThree()(c.nodes[0], c.nodes[1])
		apart := func(from, to int) damage {
			return damage{delay: time.Duration(uint64(from/3^to/3)*(seed%2)) * 30 * time.Millisecond}
		}
		r.faults.Store(&apart)
		ctx, stop := context.WithTimeout(t.Context(), time.Duration(soak.Size(60))*time.Second)
		defer stop()
		var wg sync.WaitGroup
		for client := range 200 {
			p, text := c.nodes[1], fmt.Sprintf("UPDATE t SET n = n + 1 WHERE id = %d", client+1)
			if client%2 == 0 {
				text = "SELECT count(*) FROM t a, t b WHERE a.id + b.id = 7"
			} else if client%4 == 1 {
				p = c.nodes[client/4%len(c.nodes)]
			}
			wg.Go(func() {
				for ctx.Err() == nil {
					conn, err := pgx.Connect(ctx, p.url())
					for err == nil {
						if _, err = conn.Exec(ctx, text); err != nil {
							closeConn(conn)
						}
					}
				}
			})
		}
		wg.Wait()
		for _, p := range c.nodes {
			log, err := os.ReadFile(p.log)
			require.NoError(t, err)
			for line := range strings.Lines(string(log)) {
				assert.NotContains(t, line, "is sick")
			}
		}
	})
}
