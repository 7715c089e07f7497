package testcluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/doctor"
	"github.com/spanlite/spanlite/server/standby"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql/catalog/lease"
)

// This file shows what moves with the role of the primary: slots, change feeds, backup schedules, gateway nodes and load balancers.

// readers has a table with a slot, a change feed and a backup schedule. Each step inserts the next number, and deletes an earlier one.
type readers struct {
	t             *testing.T
	feed, backups string
	steps         int
	// states has the rows after each step, by a time at which the table had them.
	states map[string][]string
}

func newReaders(s *standbySite) *readers {
	r := &readers{t: s.t, feed: s.t.TempDir(), backups: s.t.TempDir(), states: map[string][]string{}}
	s.run("defaultdb", "CREATE TABLE t (k int PRIMARY KEY)", "SELECT pg_create_logical_replication_slot('s', 'test_decoding')",
		"CREATE CHANGEFEED FOR TABLE t INTO '"+r.feed+"'",
		"CREATE SCHEDULE s FOR BACKUP INTO '"+r.backups+"' RECURRING '@every 15s' FULL BACKUP '@yearly' WITH (archive = '2s')")
	return r
}

func (r *readers) step(s *standbySite) {
	r.steps++
	lines := s.run("defaultdb", fmt.Sprintf("INSERT INTO t VALUES (%d); DELETE FROM t WHERE k = %[1]d - 3", r.steps), "SELECT pg_sleep(0.1)",
		"SELECT now()", "SELECT k FROM t ORDER BY k")
	r.states[lines[1]] = lines[2:]
}

const readSlot = "SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data ~ 'public.t: INSERT'"

// checkSlot requires that the slot has exactly the steps from one on.
func (r *readers) checkSlot(s *standbySite, from int) {
	var want []string
	for k := from; k <= r.steps; k++ {
		want = append(want, fmt.Sprint("table public.t: INSERT: k[integer]:", k))
	}
	require.Equal(r.t, want, s.run("defaultdb", readSlot))
}

// checkFeed requires that the feed has sent each step, always with the same message.
func (r *readers) checkFeed(s *standbySite) {
	s.awaitTrue("SELECT high_water > '" + s.run("defaultdb", "SELECT now()")[0] + "' FROM spanlite_jobs WHERE kind = 'changefeed'")
	files, _ := filepath.Glob(filepath.Join(r.feed, "*", "*.ndjson"))
	var inserts []string
	for _, name := range files {
		text, err := os.ReadFile(name)
		require.NoError(r.t, err)
		inserts = append(inserts, regexp.MustCompile(`.*"after": ?\{.*`).FindAllString(string(text), -1)...)
	}
	require.Len(r.t, slices.Compact(slices.Sorted(slices.Values(inserts))), r.steps)
}

// checkBackups restores the time of each step. It returns the number of full backups.
func (r *readers) checkBackups(s *standbySite) (full int) {
	s.awaitTrue("SELECT restorable_to > '" + s.run("defaultdb", "SELECT now()")[0] + "' FROM spanlite_backup_schedules")
	for at, want := range r.states {
		s.run("defaultdb", fmt.Sprintf("RESTORE TABLE t AS copy FROM '%s' AS OF SYSTEM TIME '%s'", r.backups, at))
		require.Equal(r.t, want, s.run("defaultdb", "SELECT k FROM copy ORDER BY k", "DROP TABLE copy"), at)
	}
	loc, err := backup.Open(r.t.Context(), r.backups, nil, nil)
	require.NoError(r.t, err)
	defer loc.Close()
	layers, err := loc.Layers(r.t.Context())
	require.NoError(r.t, err)
	return len(slices.DeleteFunc(layers, func(l backup.Layer) bool { return l.Kind != backup.Full }))
}

func (s *standbySite) awaitTrue(query string) {
	s.t.Helper()
	for range 1000 {
		if lines, _ := s.try(s.t.Context(), 1, "defaultdb", query); slices.Equal(lines, []string{"t"}) {
			return
		}
		_ = kv.Sleep(s.t.Context(), 200*time.Millisecond)
	}
	s.t.Fatal(query, s.run("defaultdb", "SELECT kind, status, error FROM spanlite_jobs"))
}

func (s *standbySite) takeOver() {
	switchRoles(rand.New(rand.NewPCG(1, 1)), s.other.Load(), s, false)
}

// TestSwitchMovesReaders switches three times. In the middle, all readers stand still over two switches and a garbage collection.
func TestSwitchMovesReaders(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 3, 1)
		r := newReaders(a)
		r.step(a)
		require.NoError(t, b.follow(standby.FollowRequest{}))
		r.step(a)
		r.checkSlot(a, 1)
		b.refuses("25006", readSlot)
		require.Empty(t, b.run("defaultdb", "SELECT kind FROM spanlite_jobs", "TABLE pg_replication_slots"))
		r.step(a)

		b.takeOver()
		r.step(b)
		a.refuses("25006", readSlot)
		r.checkSlot(b, 3)
		r.checkFeed(b)

		jobs := b.run("defaultdb", "SELECT job FROM spanlite_jobs WHERE status = 'running'")
		require.Len(t, jobs, 2)
		b.run("defaultdb", "PAUSE JOB "+jobs[0], "PAUSE JOB "+jobs[1])
		r.step(b)
		a.takeOver()
		r.step(a)
		a.run("defaultdb", "CREATE TABLE other AS SELECT 1", "ALTER TABLE t SET (fillfactor = 90)")
		r.step(a)
		b.takeOver()
		r.step(b)
		b.run("defaultdb", "SELECT pg_sleep(15)")
		b.run("defaultdb", "SELECT pg_sleep(15)")
		for _, s := range []*standbySite{a, b} {
			_, err := s.admin(1).Reclaim(s.ctx(), 0)
			require.NoError(t, err)
		}
		b.run("defaultdb", "RESUME JOB "+jobs[0], "RESUME JOB "+jobs[1])
		r.checkSlot(b, 5)
		r.checkFeed(b)
		require.Equal(t, 1, r.checkBackups(b))
	})
}

// TestForcedPromotionEndsReaders shows that no reader continues as if nothing was lost, also after a switch back.
func TestForcedPromotionEndsReaders(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		require.NoError(t, b.follow(standby.FollowRequest{}))
		r := newReaders(a)
		r.step(a)
		r.checkBackups(a)
		b.catchUp()
		a.Net.Partition([]string{"n1"}, []string{"abroad1"})
		b.Net.Partition([]string{"n1"}, []string{"abroad1"})
		a.run("defaultdb", "INSERT INTO t VALUES (100)", readSlot)
		status, err := b.admin(1).Promote(b.ctx(), true)
		require.NoError(t, err)
		require.True(t, status.Origin.Unfenced)

		b.refuses("55000", readSlot)
		b.awaitTrue("SELECT status = 'failed' AND error ~ 'promoted by force' FROM spanlite_jobs WHERE kind = 'changefeed'")
		a.awaitTrue("SELECT error ~ 'belongs to cluster' FROM spanlite_backup_schedules")
		r.step(b)
		require.Equal(t, 2, r.checkBackups(b))

		a.Heal()
		b.Heal()
		a.await(func(s standby.Status) bool { return s.Role == standby.Fenced })
		require.NoError(t, a.follow(standby.FollowRequest{Discard: true}))
		a.takeOver()
		r.step(a)
		a.refuses("55000", readSlot)
		require.Equal(t, 2, r.checkBackups(a))
	})
}

// TestSwitchWithoutFormerPrimary stops the old primary before the readers have its last changes.
func TestSwitchWithoutFormerPrimary(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		r := newReaders(a)
		require.NoError(t, b.follow(standby.FollowRequest{}))
		job := a.run("defaultdb", "SELECT job FROM spanlite_backup_schedules")[0]
		a.run("defaultdb", "PAUSE JOB "+job)
		r.step(a)
		b.takeOver()
		a.crash(1, false)
		b.run("defaultdb", "RESUME JOB "+job)
		require.Equal(t, 2, (&readers{t: t, backups: r.backups}).checkBackups(b), "backups must not wait for the other site")
		_, err := connect(t, b.Cluster, 1).Exec(t.Context(), readSlot)
		require.ErrorContains(t, err, "in the other cluster, which does not answer")
		require.Equal(t, "08006", SQLState(err))
		needsOldPrimary := func() bool {
			d, err := b.admin(1).Diagnose(b.ctx())
			require.NoError(t, err)
			return slices.ContainsFunc(d.Findings, func(f doctor.Finding) bool { return f.Check == "needs-old-primary" })
		}
		require.True(t, needsOldPrimary())

		require.NoError(t, a.restart(1))
		r.step(b)
		r.checkSlot(b, 1)
		r.checkFeed(b)
		pass(t, 20*time.Second)
		require.False(t, needsOldPrimary())

		r.step(b)
		a.catchUp()
		a.takeOver()
		require.NoError(t, a.admin(1).ForgetStandby(a.ctx()))
		a.refuses("55000", readSlot)
		_, err = b.admin(1).Promote(b.ctx(), true)
		require.NoError(t, err)
		require.Empty(t, b.run("defaultdb", "SELECT kind FROM spanlite_jobs WHERE status IN ('running', 'paused')"), "the primary keeps its jobs")
	})
}

// TestEndOfFencePausesSubscriptions promotes a fenced cluster. The other cluster may have consumed changes of the publisher meanwhile.
func TestEndOfFencePausesSubscriptions(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		a.run("defaultdb", "CREATE SUBSCRIPTION s CONNECTION 'host=publisher' PUBLICATION p WITH (connect = false)", "ALTER SUBSCRIPTION s ENABLE")
		const status = "SELECT status FROM spanlite_jobs WHERE kind = 'subscription'"
		require.Equal(t, []string{"running"}, a.run("defaultdb", status))
		require.NoError(t, b.follow(standby.FollowRequest{}))
		_, err := b.admin(1).Promote(b.ctx(), true)
		require.NoError(t, err)
		b.crash(1, false)
		_, err = a.admin(1).Promote(a.ctx(), true)
		require.NoError(t, err)
		require.Equal(t, []string{"paused"}, a.run("defaultdb", status))
	})
}

// TestScheduleBacksUpAfterSwitch stops the old primary soon after a switch, and long before the next backup or archive is due.
func TestScheduleBacksUpAfterSwitch(t *testing.T) {
	for _, options := range []string{"", " WITH (archive = '1h')"} {
		Simulate(t, func(t *testing.T) {
			a, b := newStandbyPair(t, 2, 1, 1)
			a.run("defaultdb", "CREATE SCHEDULE s FOR BACKUP INTO '"+t.TempDir()+"' RECURRING '@every 2h' FULL BACKUP '@yearly'"+options)
			a.awaitTrue("SELECT restorable_to IS NOT NULL FROM spanlite_backup_schedules")
			require.NoError(t, b.follow(standby.FollowRequest{}))
			before := a.run("defaultdb", "SELECT now()")[0]
			b.takeOver()
			b.run("defaultdb", "SELECT pg_sleep(10)")
			a.crash(1, false)
			b.awaitTrue("SELECT restorable_to > '" + before + "' FROM spanlite_backup_schedules")
			reclaimed, err := b.admin(1).Reclaim(b.ctx(), 0)
			require.NoError(t, err)
			require.NotContains(t, reclaimed.HeldBy, "schedule")
		})
	}
}

// TestFullCopyKeepsHistoryOfSlot collects garbage on the former primary in the middle of a full copy. A slot has not passed the switch.
func TestFullCopyKeepsHistoryOfSlot(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		r := &readers{t: t, states: map[string][]string{}}
		a.run("defaultdb", "CREATE TABLE t (k int PRIMARY KEY)", "SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
		r.step(a)
		a.run("defaultdb", "CREATE TABLE wide AS SELECT repeat(md5(g::text), 30) v FROM generate_series(1, 3000) g", "UPDATE wide SET v = v || 'x'")
		require.NoError(t, b.follow(standby.FollowRequest{}))
		b.takeOver()
		b.run("defaultdb", "SELECT pg_sleep(15)")
		b.run("defaultdb", "SELECT pg_sleep(15)")
		b.Net.Slow("n1", "abroad1", 200*time.Millisecond)
		followed := make(chan error, 1)
		go func() {
			_, err := a.admin(1).Follow(t.Context(), standby.FollowRequest{Addrs: []string{b.addr(1)}, LagMax: time.Hour, Copy: true}, func(string) {})
			followed <- err
		}()
		a.await(func(s standby.Status) bool { return s.Resume != nil })
		b.Net.Partition([]string{"n1"}, []string{"abroad1"})
		_, err := a.admin(1).Reclaim(a.ctx(), 0)
		require.NoError(t, err)
		b.Heal()
		require.NoError(t, <-followed)
		a.catchUp()
		r.checkSlot(b, 1)
	})
}

// TestSwitchEndsReadersOfBranch reads a slot of a branch that is behind a switch.
func TestSwitchEndsReadersOfBranch(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		a.run("defaultdb", "CREATE DATABASE origin")
		a.run("origin", "CREATE TABLE t AS SELECT generate_series(1, 3000) k")
		a.run("defaultdb", "CREATE DATABASE branch TEMPLATE origin")
		a.run("branch", "SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
		require.NoError(t, b.follow(standby.FollowRequest{}))
		b.takeOver()
		_, err := b.try(t.Context(), 1, "branch", readSlot)
		require.Equal(t, "55000", SQLState(err), "%v", err)
	})
}

// httpClient returns a client in the simulated network of a cluster.
func httpClient(c *cluster.Cluster) *http.Client {
	host := c.Net.Host("balancer")
	return &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return host.Dial(ctx, addr) },
	}}
}

// primaryPath returns the status of /primary on a node, or 0.
func (s *standbySite) primaryPath(node int) int {
	resp, err := httpClient(s.Cluster).Get("http://" + cluster.HostName(node) + ":7480/primary")
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// TestPrimaryPath asks both sites as a load balancer does.
func TestPrimaryPath(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		require.Equal(t, []int{200, 200}, []int{a.primaryPath(1), b.primaryPath(1)})
		require.NoError(t, b.follow(standby.FollowRequest{}))
		require.Equal(t, []int{200, 503}, []int{a.primaryPath(1), b.primaryPath(1)})
		b.takeOver()
		require.Equal(t, []int{503, 200}, []int{a.primaryPath(1), b.primaryPath(1)})
		_, err := a.admin(1).Promote(a.ctx(), true)
		require.NoError(t, err)
		require.Equal(t, []int{200, 503}, []int{a.primaryPath(1), b.primaryPath(1)})
	})
}

// TestGatewayFollowsSwitch writes through one gateway node after planned switches, after its own restart, and after a disaster.
func TestGatewayFollowsSwitch(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		a.gatewayMoves.Store(true)
		require.NoError(t, a.Add(a.ctx()))
		a.run("defaultdb", "CREATE TABLE t (k int)")
		require.NoError(t, b.follow(standby.FollowRequest{}))
		writes := func(primary *standbySite) {
			t.Helper()
			began := time.Now()
			for err := errors.New("no attempt"); err != nil; _, err = a.try(t.Context(), 2, "defaultdb", "INSERT INTO t VALUES (1)") {
				require.Less(t, time.Since(began), 5*time.Second, "%v", err)
				_ = kv.Sleep(t.Context(), 50*time.Millisecond)
			}
			require.Equal(t, primary.Node(1).ClusterID(), a.Node(2).ClusterID())
		}
		promote := func(s *standbySite, force bool) {
			_, err := s.admin(1).Promote(s.ctx(), force)
			require.NoError(t, err)
		}
		follows := func(s *standbySite) {
			s.awaitTrue("SELECT pg_last_xact_replay_timestamp() > '" + s.other.Load().run("defaultdb", "SELECT now()")[0] + "'")
		}
		promote(b, false)
		writes(b)
		follows(a)

		require.NoError(t, a.Stop(2))
		a.moved.Store(nil) // a new process has the first addresses
		require.NoError(t, a.restart(2))
		writes(b)

		promote(a, false)
		writes(a)
		follows(b)
		a.crash(1, true)
		promote(b, true)
		writes(b)
	})
}

// TestFormerPrimaryKeepsServing reads from the old primary during a switch. At each time, at least one of its nodes must answer promptly.
func TestFormerPrimaryKeepsServing(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 3, 1)
		a.run("defaultdb", "CREATE TABLE t AS SELECT 1")
		require.NoError(t, b.follow(standby.FollowRequest{}))
		_, err := b.admin(1).Promote(b.ctx(), false)
		require.NoError(t, err)
		b.run("defaultdb", "INSERT INTO t VALUES (2)")
		began := time.Now()
		for served, current := began, 0; current < 3; _ = kv.Sleep(t.Context(), 20*time.Millisecond) {
			current = 0
			for node := 1; node <= 3; node++ {
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				if lines, err := a.try(ctx, node, "defaultdb", "TABLE t"); err == nil {
					served, current = time.Now(), current+len(lines)-1
				}
				cancel()
			}
			require.Less(t, time.Since(served), 500*time.Millisecond)
			require.Less(t, time.Since(began), 15*time.Second)
		}
		a.catchUp()
	})
}

// newPairWithBranch returns a primary with the database branch, whose rows only its origin's old versions have, and its standby.
func newPairWithBranch(t *testing.T) (a, b *standbySite) {
	a, b = newStandbyPair(t, 2, 1, 1)
	a.run("defaultdb", "CREATE DATABASE origin")
	a.run("origin", "CREATE TABLE t AS SELECT generate_series(1, 3000) k")
	a.run("defaultdb", "CREATE DATABASE branch TEMPLATE origin")
	a.run("origin", "DELETE FROM t")
	require.NoError(t, b.follow(standby.FollowRequest{}))
	return a, b
}

// TestSwitchKeepsPastOfBranch requires that the old primary keeps the rows of a branch while a backup can read the time before the switch.
func TestSwitchKeepsPastOfBranch(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newPairWithBranch(t)
		before := a.Node(1).Clock().Now()
		b.takeOver()
		db, _ := a.Node(1).Catalog()
		pins, err := branch.Pins(t.Context(), db, before)
		require.NoError(t, err)
		require.NotEmpty(t, pins)
		pins, err = branch.Pins(t.Context(), db, db.Now())
		require.NoError(t, err)
		require.Empty(t, pins)
	})
}

// TestBackupOfBranchAfterEndOfFence backs up a branch that is older than the cluster's timeline.
func TestBackupOfBranchAfterEndOfFence(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newPairWithBranch(t)
		_, err := b.admin(1).Promote(b.ctx(), true)
		require.NoError(t, err)
		b.crash(1, false)
		_, err = a.admin(1).Promote(a.ctx(), true)
		require.NoError(t, err)
		location := t.TempDir()
		a.run("defaultdb", "BACKUP INTO '"+location+"'", "DROP DATABASE branch", "RESTORE DATABASE branch FROM '"+location+"'")
		require.Equal(t, []string{"3000"}, a.run("branch", "SELECT count(*) FROM t"))
	})
}

// TestFollowEndsTransactionsOfFencedCluster has a transaction that would see the undoing of rows, and then incomplete rounds.
func TestFollowEndsTransactionsOfFencedCluster(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 3, 1)
		a.run("defaultdb", "CREATE TABLE t (k int)")
		require.NoError(t, b.follow(standby.FollowRequest{}))
		_, err := b.admin(1).Promote(b.ctx(), true)
		require.NoError(t, err)
		a.await(func(s standby.Status) bool { return s.Role == standby.Fenced })
		conn, err := pgconn.ConnectConfig(t.Context(), ConnConfig(a.Cluster, 3, "defaultdb"))
		require.NoError(t, err)
		defer conn.Close(t.Context())
		require.NoError(t, conn.Exec(t.Context(), "BEGIN; TABLE t").Close())
		_, source := a.Node(3).Catalog()

		var follow errgroup.Group
		follow.Go(func() error { return a.follow(standby.FollowRequest{Discard: true}) })
		for source.(*lease.Source).Site().At == 0 {
			pass(t, time.Millisecond)
		}
		pass(t, time.Millisecond)
		assert.Error(t, conn.Exec(t.Context(), "TABLE t").Close())
		require.NoError(t, follow.Wait())
	})
}

// TestRecoveredStandbyNeedsCopy recovers a standby from a lost quorum, in which it can lose rows that it counts as copied.
func TestRecoveredStandbyNeedsCopy(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 3)
		a.run("defaultdb", "CREATE TABLE t AS SELECT generate_series(1, 30) k")
		require.NoError(t, b.follow(standby.FollowRequest{}))
		lost := []keys.NodeID{keys.NodeID(b.Node(2).ID()), keys.NodeID(b.Node(3).ID())}
		b.crash(2, false)
		b.crash(3, false)
		admin := b.admin(1)
		eventually(t, func() bool {
			plan, err := admin.PlanRecovery(b.ctx(), lost)
			return err == nil && admin.Recover(b.ctx(), plan) == nil
		})
		follow := func(full bool) error {
			_, err := admin.Follow(b.ctx(), standby.FollowRequest{Addrs: []string{a.addr(1)}, LagMax: time.Hour, Copy: full}, func(string) {})
			return err
		}
		eventually(t, func() bool {
			_, err := b.try(t.Context(), 1, "defaultdb", "TABLE t")
			return err == nil
		})
		require.ErrorContains(t, follow(false), "add --copy")
		require.NoError(t, follow(true))
		require.Equal(t, []string{"30"}, b.run("defaultdb", "SELECT count(*) FROM t"))
	})
}
