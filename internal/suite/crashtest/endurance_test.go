package crashtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/encryption"
)

const (
	// The table wide has wideRows rows of 3 kB that do not compress. This is four times the cache.
	wideRows       = 44_000
	wideValue      = "gen_random_bytes(1024) || gen_random_bytes(1024) || gen_random_bytes(1024)"
	enduranceCache = "32MiB"
	// settledAfter is the shortest run in whose first quarter memtables, caches and old versions reach their sizes.
	settledAfter = 30 * time.Minute
)

// enduranceChanges are repeated in this order.
var enduranceChanges = []string{
	"ALTER TABLE wide ADD extra int DEFAULT 7", "CREATE INDEX CONCURRENTLY ON wide (balance, extra)", "ALTER TABLE accounts ALTER balance TYPE numeric",
	"CREATE TABLE part AS SELECT * FROM wide WHERE id < 1000", "ALTER TABLE wide DROP extra", "ALTER TABLE accounts ALTER balance TYPE int8", "DROP TABLE part",
}

// TestEndurance runs a primary and its standby for -soak.size minutes, under kills, schema changes and scheduled backups. Each has
// three encrypted nodes. Their first nodes are never killed, so that leaks show. The size of the data is constant, except for the
// small rows of the inserters. So nothing that the test measures may grow.
//
// It ends with a restore, two planned switches and the loss of the primary.
func TestEndurance(t *testing.T) {
	length := time.Duration(soak.Size(0)) * time.Minute
	if length == 0 {
		t.Skip("needs -soak.size; make endurance runs it")
	}
	a, b, location := newEncryptedSite(t, 3), newEncryptedSite(t, 3), filepath.Join(t.TempDir(), "backups")
	schema(t, a)
	require.NoError(t, a.nodes[0].exec("CREATE EXTENSION pgcrypto; CREATE TABLE wide (id int PRIMARY KEY, balance int, filler bytea)"))
	for i := 0; i < wideRows; i += 1000 {
		require.NoError(t, a.nodes[0].exec(fmt.Sprintf("INSERT INTO wide SELECT %d + i, 0, %s FROM generate_series(0, 999) i", i, wideValue)))
	}
	b.operate("standby", "follow", a.nodes[0].listen)
	b.awaitStandby()
	a.operate("backup", "schedule", "create", "all", location, "--recurring=@every 1m", "--full=@every 5m", "--archive=10s", "--retention=5m")
	awaitRestorable(a, time.Time{})

	both := &cluster{t: t, nodes: slices.Concat(a.nodes, b.nodes)}
	e := &endurance{c: both, options: "&target_session_attrs=read-write", every: 200 * time.Millisecond, workers: []*worker{{id: 0}, {id: 1}, {id: 2}}}
	e.start()
	defer e.stop()
	e.endure(a, b, length)
	checkRestore(a, location)
	fmt.Printf("pause of writes: %s in the planned switch, %s in the switch back\n", e.switchTo(b, a), e.switchTo(a, b))
	e.stop()
	fmt.Printf("%d inserted rows checked\n", e.check(t, a.nodes[0]))
	e.start()
	e.awaitInserts(100)
	e.losePrimary(a, b)
}

func newEncryptedSite(t *testing.T, nodes int) *cluster {
	file := filepath.Join(t.TempDir(), "store.key")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "%x\n", encryption.NewKey()), 0o600))
	c := newCluster(t, nodes, "--encryption-key-file="+file, "--cache="+enduranceCache, "--gc-ttl=1m", "--range-max-bytes=64MiB")
	c.awaitReplicas(c.nodes[0], nodes, "", patience)
	return c
}

// operate runs a command that may take long and must succeed.
func (c *cluster) operate(args ...string) string {
	return runProgram(c, append(args, "--host="+c.nodes[0].listen, "--timeout=10m")...)
}

// awaitStandby waits until each node serves all earlier commits of the primary.
func (c *cluster) awaitStandby() {
	query := fmt.Sprintf("SELECT pg_is_in_recovery() AND pg_last_xact_replay_timestamp() > '%s'", time.Now().Format(time.RFC3339Nano))
	for _, p := range c.nodes {
		awaitAnswer(c.t, p.libpqURL(), query, "t\n", patience)
	}
}

// endurance is a load with further clients, which move money between the rows of the table wide.
type endurance struct {
	load
	// latencies has those of the further clients since the last sample. Guarded by load.mu.
	latencies durations
}

func (e *endurance) start() {
	ctx := e.resume(1)
	for i := range 6 {
		e.wg.Go(func() {
			for ; ctx.Err() == nil; pause(ctx) {
				if conn, err := e.connect(ctx, i%3); err == nil {
					e.rewrite(ctx, conn)
				}
			}
		})
	}
}

func (e *endurance) rewrite(ctx context.Context, conn *pgx.Conn) {
	defer closeConn(conn)
	for ctx.Err() == nil && !conn.IsClosed() {
		began := time.Now()
		_, err := conn.Exec(ctx, "UPDATE wide SET balance = balance + (id = $1)::int - (id = $2)::int, filler = "+wideValue+" WHERE id IN ($1, $2)",
			rand.IntN(wideRows), rand.IntN(wideRows))
		e.judge(err)
		if err == nil {
			e.mu.Lock()
			e.latencies = append(e.latencies, time.Since(began))
			e.mu.Unlock()
		}
		e.pace(ctx, began)
	}
}

// endure kills nodes and changes the schema for a time. Then it prints and checks the measurements.
func (e *endurance) endure(a, b *cluster, length time.Duration) {
	t, kills, changes, rng := a.t, 0, 0, rand.New(rand.NewPCG(1, 0))
	ctx, cancel := context.WithTimeout(t.Context(), length)
	var samples []sample
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		for began := time.Now(); kv.Sleep(ctx, time.Second) == nil; {
			s, err := measure(a.nodes[0], b.nodes[0])
			if !assert.NoError(t, err) {
				return
			}
			e.mu.Lock()
			s.at, s.latencies, e.latencies = time.Since(began), e.latencies, nil
			e.mu.Unlock()
			samples = append(samples, s)
		}
	})
	wg.Go(func() {
		for kv.Sleep(ctx, rand.N(30*time.Second)) == nil {
			change := enduranceChanges[changes%len(enduranceChanges)]
			if got := answer(a.nodes[0].libpqURL(), change); !strings.HasPrefix(got, "40001") && assert.Empty(t, got, change) {
				changes++
			}
		}
	})
	for i := 0; kv.Sleep(ctx, rand.N(time.Minute)) == nil && !t.Failed(); i++ {
		n, _ := killAndRestart(&e.load, []*cluster{a, b}[i%2].nodes[1+rng.IntN(2)], rng)
		kills += n
	}
	cancel()
	wg.Wait()
	printSamples(samples)
	fmt.Printf("%d kills, %d schema changes, longest pause of writes %s\n", kills, changes, e.longestGap().Round(time.Millisecond))
	if length >= settledAfter {
		assert.Empty(t, growth(samples))
	} else {
		fmt.Printf("growth is an error only in a run of at least %s: %q\n", settledAfter, growth(samples))
	}
}

// digest checks the sums of the balances, and returns checksums of the tables. It reads the present if moment is empty.
func (p *process) digest(moment string) string {
	if moment != "" {
		moment = "AS OF SYSTEM TIME '" + moment + "'"
	}
	got := answer(p.libpqURL(), "BEGIN "+moment+`;
		SELECT count(*), sum(balance), sum(hashtext(id || md5(filler) || balance)) FROM wide;
		SELECT count(*), sum(balance), sum(hashtext(r::text)) FROM accounts r;
		SELECT count(*), sum(hashtext(r::text)) FROM rows r`)
	require.Regexp(p.c.t, fmt.Sprintf(`^%d\|0\|\S+\n%d\|%d\|\S+\n\S+\n$`, wideRows, accounts, accounts*balance), got)
	return got
}

// checkRestore restores the present moment from the scheduled backups, and compares it with the cluster.
func checkRestore(c *cluster, location string) {
	now := time.Now().Add(-time.Second)
	moment := now.Format(time.RFC3339)
	want := c.nodes[0].digest(moment)
	awaitRestorable(c, now)
	c.operate("backup", "schedule", "drop", "all")
	p := (&cluster{t: c.t, bin: c.bin, dir: c.t.TempDir()}).add()
	runProgram(c, "restore", location, "--store="+p.store, "--as-of="+moment, "--allow-unencrypted")
	p.start()
	defer p.kill()
	p.awaitSQL(patience)
	require.Equal(c.t, want, p.digest(""), "the restored cluster")
}

// switchTo promotes the standby as planned, and returns the longest time without an acknowledged insert.
func (e *endurance) switchTo(standby, primary *cluster) time.Duration {
	standby.awaitStandby()
	e.resetGap()
	standby.operate("standby", "promote")
	e.armWorkers()
	e.awaitAll(patience)
	primary.awaitStandby()
	return e.longestGap().Round(time.Millisecond)
}

// losePrimary kills all nodes of the primary under load. The promoted standby must equal it at the moment that the command names.
func (e *endurance) losePrimary(primary, standby *cluster) {
	t, killed := primary.t, time.Now()
	for _, p := range primary.nodes {
		p.kill()
	}
	e.stop()
	moment := regexp.MustCompile(`\d\S+Z`).FindString(standby.operate("standby", "promote", "--force"))
	at, err := time.Parse(time.RFC3339, moment)
	require.NoError(t, err)
	fmt.Printf("the forced promotion lacks the last %s\n", killed.Sub(at).Round(time.Millisecond))
	for _, p := range primary.nodes {
		p.start()
	}
	for _, p := range primary.nodes {
		p.awaitSQL(patience)
		require.ErrorContains(t, p.exec("DELETE FROM accounts"), "25006")
	}
	require.Equal(t, primary.nodes[0].digest(moment), standby.nodes[0].digest(""), "the promoted cluster")
	standby.operate("debug", "check")
}
