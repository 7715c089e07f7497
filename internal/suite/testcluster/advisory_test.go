package testcluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestLostAdvisoryLock lets a session lose its lock, and another one use and release it. The first session must not continue as its holder.
func TestLostAdvisoryLock(t *testing.T) {
	const turn = "SELECT pg_advisory_lock_shared(1), pg_advisory_lock(1); UPDATE t SET n = n + 1; SELECT pg_advisory_unlock_all()"
	// Each fault runs turn while the session on node 2 has the lock.
	faults := map[string]func(*testing.T, *cluster.Cluster){
		"cut off": func(t *testing.T, c *cluster.Cluster) {
			c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1)})
			exec(t, connect(t, c, 1), turn)
			c.Net.Heal()
		},
		"restart of the only replica": func(t *testing.T, c *cluster.Cluster) {
			c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1)})
			require.NoError(t, c.Stop(1))
			require.NoError(t, c.Restart(t.Context(), 1))
			exec(t, connect(t, c, 1), turn)
			c.Net.Heal()
		},
	}
	for name, fault := range faults {
		for _, tc := range []struct{ before, after, want string }{
			{"BEGIN; SELECT pg_advisory_xact_lock(1)", "UPDATE t SET n = 100; COMMIT", "40001"},
			{"BEGIN; SELECT pg_advisory_xact_lock_shared(1)", "COMMIT", "40001"},
			{"BEGIN; SELECT pg_advisory_xact_lock(1)", "UPDATE t SET n = 100; PREPARE TRANSACTION 'p'", "40001"},
			{"BEGIN; SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_lock_token(1)", "40001"},
			{"SELECT pg_advisory_lock(1)", "UPDATE t SET n = 100 WHERE id = 1", "57P01"},
			{"SELECT pg_advisory_lock(1)", "SELECT pg_advisory_lock_token(1)", "57P01"},
			{"SELECT pg_advisory_lock(1)", "", "57P01"},
			{"BEGIN; SELECT pg_advisory_xact_lock(1)", "NOTIFY work; COMMIT", "40001"},
			{"SELECT pg_advisory_lock(1)", "NOTIFY work", "57P01"},
			{"BEGIN; CREATE TABLE u (); PREPARE TRANSACTION 'p'; SELECT pg_advisory_lock(1)", "COMMIT PREPARED 'p'", "57P01"},
			{"SELECT pg_advisory_lock_shared(1)", "UPDATE t SET n = 100", "57P01"},
			{"SELECT pg_advisory_lock(1)", "UPDATE t SET n = 100; SELECT pg_advisory_unlock(1)", "57P01"},
			{"SELECT pg_advisory_lock(1)", "CREATE INDEX CONCURRENTLY ON t (n)", "57P01"},
		} {
			t.Run(name+"/"+tc.before+"; "+tc.after, func(t *testing.T) {
				Simulate(t, func(t *testing.T) {
					c := cluster.Start(t, cluster.Options{Nodes: 2, Config: func(node int, cfg *server.Config) { cfg.Gateway = node == 2 }})
					exec(t, connect(t, c, 1), "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
					exec(t, connect(t, c, 1), "ALTER SYSTEM SET max_prepared_transactions = 1")
					s := connect(t, c, 2)
					exec(t, s, tc.before)
					fault(t, c)
					if tc.after == "" { // an idle session ends too
						time.Sleep(10 * time.Second)
					}
					_, err := s.Exec(t.Context(), tc.after)
					require.Equal(t, tc.want, SQLState(err), "%v", err)
					require.Equal(t, [][]string{{"1"}}, exec(t, connect(t, c, 1), "SELECT n FROM t"))
				})
			})
		}
	}
}

// TestLostLockStaysLost lets a session on a gateway lose its lock to another one, and then kills the leaseholder that knew of this. The next
// leaseholder must not give the lock back.
func TestLostLockStaysLost(t *testing.T) { soak.Rounds(t, 1, testLostLockStaysLost) }

func testLostLockStaysLost(t *testing.T, seed uint64) {
	data := []string{cluster.HostName(1), cluster.HostName(2), cluster.HostName(3)}
	for _, lock := range []string{"SELECT pg_advisory_xact_lock(1)", "SELECT FROM guard FOR UPDATE"} {
		for _, byFailover := range []bool{false, true} {
			t.Run(fmt.Sprint(lock, "/", byFailover), func(t *testing.T) {
				Simulate(t, func(t *testing.T) {
					c, s := withGatewayNode(t, cluster.Options{Seed: seed})
					other := connect(t, c, 2)
					exec(t, other, "CREATE TABLE guard AS SELECT 1; CREATE TABLE t AS SELECT 0 AS n")
					replicated(t, c, 2)
					moveAllLeases(t, c, 3)
					time.Sleep(time.Second)
					exec(t, s, "BEGIN; "+lock)
					c.Net.Partition([]string{cluster.HostName(gatewayNode)}, data)
					if byFailover {
						c.Kill(3)
					}
					exec(t, other, "BEGIN; "+lock+"; UPDATE t SET n = 1; COMMIT")
					if byFailover {
						require.NoError(t, c.Restart(t.Context(), 3))
						c.Net.Heal()
						time.Sleep(3 * time.Second)
						moveAllLeases(t, c, 3)
					}
					c.Kill(3)
					c.Net.Heal()
					time.Sleep(3 * time.Second)
					_, err := s.Exec(t.Context(), "UPDATE t SET n = 100; COMMIT")
					require.Equal(t, "40001", SQLState(err), "%v", err)
				})
			})
		}
	}
}

// TestErrorAfterLostLock checks that a client is not told of a violation that its lock should have ruled out.
func TestErrorAfterLostLock(t *testing.T) {
	data := []string{cluster.HostName(1), cluster.HostName(2), cluster.HostName(3)}
	for _, lock := range []string{"SELECT pg_advisory_xact_lock(1)", "SELECT FROM guard FOR UPDATE"} {
		for _, write := range []string{"INSERT INTO t VALUES (1)", "SELECT 1 / (1 - count(*)) FROM t", "INSERT INTO deferred VALUES (1); COMMIT"} {
			t.Run(lock+"/"+write, func(t *testing.T) {
				Simulate(t, func(t *testing.T) {
					c, s := withGatewayNode(t, cluster.Options{})
					other := connect(t, c, 2)
					exec(t, other, `CREATE TABLE guard AS SELECT 1; CREATE TABLE t (n int UNIQUE);
						CREATE TABLE deferred (n int UNIQUE INITIALLY DEFERRED)`)
					exec(t, s, "BEGIN ISOLATION LEVEL READ COMMITTED; "+lock)
					c.Net.Partition([]string{cluster.HostName(gatewayNode)}, data)
					exec(t, other, "BEGIN; "+lock+"; INSERT INTO t VALUES (1); INSERT INTO deferred VALUES (1); COMMIT")
					c.Net.Heal()
					_, err := s.Exec(t.Context(), write)
					require.Equal(t, "40001", SQLState(err), "%v", err)
				})
			})
		}
	}
}

// TestLockSurvivesFailover kills the leaseholder of a lock whose holder is healthy, but has not renewed the lock since an earlier event.
func TestLockSurvivesFailover(t *testing.T) {
	events := map[string]func(*testing.T, *cluster.Cluster){
		"transfer": func(t *testing.T, c *cluster.Cluster) { moveAllLeases(t, c, 2) },
		"split":    func(t *testing.T, c *cluster.Cluster) { splitBefore(t, c, "guard") },
		"loss of another lock": func(t *testing.T, c *cluster.Cluster) {
			exec(t, connect(t, c, 2), "SELECT pg_advisory_lock(2)")
			c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3), cluster.HostName(gatewayNode)})
			exec(t, connect(t, c, 1), "SELECT pg_advisory_xact_lock(2)")
			c.Net.Heal()
			time.Sleep(5 * time.Second)
		},
		"failover": func(t *testing.T, c *cluster.Cluster) {
			c.Kill(3)
			time.Sleep(5 * time.Second)
			require.NoError(t, c.Restart(t.Context(), 3))
			time.Sleep(5 * time.Second)
		},
	}
	for name, event := range events {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c, s := withGatewayNode(t, cluster.Options{})
				other := connect(t, c, 1)
				exec(t, other, "CREATE TABLE guard (id int PRIMARY KEY); INSERT INTO guard VALUES (1); CREATE TABLE t AS SELECT 0 AS n")
				replicated(t, c, 2)
				moveAllLeases(t, c, 3)
				time.Sleep(time.Second)
				done := make(chan error, 1)
				go func() {
					_, err := s.Exec(t.Context(), "SELECT pg_advisory_lock(1); SELECT FROM guard FOR UPDATE; SELECT pg_sleep(100); UPDATE t SET n = 1")
					done <- err
				}()
				time.Sleep(3 * time.Second)
				event(t, c)
				if name != "split" {
					moveAllLeases(t, c, 3)
				}
				time.Sleep(3 * time.Second)
				c.Kill(3)
				time.Sleep(5 * time.Second)
				require.Equal(t, [][]string{{"f"}}, exec(t, other, "SELECT pg_try_advisory_lock(1)"))
				require.Empty(t, exec(t, other, "SELECT id FROM guard FOR UPDATE SKIP LOCKED"))
				require.NoError(t, <-done)
			})
		})
	}
}

// TestLockAfterRefusedTransfer takes a lock after a transfer of the lease has failed, and then kills the leaseholder. The next one must not
// rely on the locks that were exported for the transfer.
func TestLockAfterRefusedTransfer(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := withGatewayNode(t, cluster.Options{})
		replicated(t, c, 2)
		moveAllLeases(t, c, 3)
		ranges, err := Ranges(t.Context(), c, 1)
		require.NoError(t, err)
		c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3), cluster.HostName(gatewayNode)})
		time.Sleep(5 * time.Second)
		for _, r := range ranges {
			require.Error(t, Admin(c, 3, func(a *admin.Client) error {
				_, err := a.TransferLease(t.Context(), uint64(r.Range), 2)
				return err
			}))
		}
		c.Net.Heal()
		time.Sleep(5 * time.Second)
		exec(t, s, "SELECT pg_advisory_lock(1)")
		c.Kill(3)
		require.Equal(t, [][]string{{"f"}}, exec(t, connect(t, c, 1), "SELECT pg_try_advisory_lock(1)"))
	})
}

// TestSmallHoldersBesideLargeOne kills a leaseholder while a gateway has more locks than it reports. Its small transactions must keep theirs.
func TestSmallHoldersBesideLargeOne(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, large := withGatewayNode(t, cluster.Options{})
		exec(t, large, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 11000)")
		replicated(t, c, 2)
		moveAllLeases(t, c, 3)
		time.Sleep(time.Second)
		exec(t, large, "BEGIN; SELECT count(*) FROM (SELECT FROM t WHERE id > 20 FOR UPDATE)")
		for id := 1; id <= 20; id++ {
			exec(t, connect(t, c, gatewayNode), fmt.Sprintf("BEGIN; SELECT FROM t WHERE id = %d FOR UPDATE", id))
		}
		c.Kill(3)
		require.Empty(t, exec(t, connect(t, c, 1), "SELECT id FROM t WHERE id <= 20 FOR UPDATE SKIP LOCKED"))
	})
}

// TestTransferOfManyLocks moves a lease whose row locks do not fit into one Raft command.
func TestTransferOfManyLocks(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, holder := withGatewayNode(t, cluster.Options{})
		exec(t, holder, "CREATE TABLE t (id text PRIMARY KEY); INSERT INTO t SELECT lpad(i::text, 2000, '0') FROM generate_series(1, 13000) i")
		replicated(t, c, 2)
		moveAllLeases(t, c, 3)
		exec(t, holder, "BEGIN; SELECT count(*) FROM (SELECT FROM t FOR UPDATE)")
		moveAllLeases(t, c, 2)
		require.Equal(t, [][]string{{"0"}}, exec(t, connect(t, c, 1), "SELECT count(*) FROM (SELECT FROM t FOR UPDATE SKIP LOCKED)"))
		exec(t, holder, "COMMIT")
	})
}

// TestLocksSurviveTransfers moves the leases without a pause, so that some move while a session verifies its lock.
func TestLocksSurviveTransfers(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, _ := withGatewayNode(t, cluster.Options{})
		replicated(t, c, 2)
		var holders []*Session
		for i := range 20 {
			holders = append(holders, connect(t, c, gatewayNode))
			exec(t, holders[i], fmt.Sprintf("SELECT pg_advisory_lock(%d)", i))
			time.Sleep(50 * time.Millisecond)
		}
		for i := range 90 {
			moveAllLeases(t, c, 1+i%3)
		}
		for i, s := range holders {
			require.Equal(t, [][]string{{"t"}}, exec(t, s, fmt.Sprintf("SELECT pg_advisory_unlock(%d)", i)))
		}
	})
}

// TestCommitDuringLockSearch commits while the new leaseholder still waits for the report of a slow gateway.
func TestCommitDuringLockSearch(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.New(t, cluster.Options{Nodes: 5, Config: func(node int, cfg *server.Config) { cfg.Gateway = node > 3 }})
		s := connect(t, c, 4)
		exec(t, s, "CREATE TABLE guard AS SELECT 1; CREATE TABLE t AS SELECT 0 AS n")
		moveAllLeases(t, c, 2)
		exec(t, s, "BEGIN; SELECT FROM guard FOR UPDATE; INSERT INTO t VALUES (1)")
		time.Sleep(2 * time.Second)
		moveAllLeases(t, c, 3)
		time.Sleep(2 * time.Second)
		c.Delay(5, 120*time.Millisecond)
		c.Kill(3)
		exec(t, s, "COMMIT")
	})
}

// TestRequestsDuringLockSearch sends requests to a new leaseholder that has the report of one gateway, and still waits for that of a slow one.
func TestRequestsDuringLockSearch(t *testing.T) {
	for name, test := range map[string]func(t *testing.T, holder, other *Session, failOver func()){
		"unlock": func(t *testing.T, holder, other *Session, failOver func()) {
			exec(t, holder, "SELECT pg_advisory_lock(1), pg_advisory_lock(2), pg_advisory_lock(3)")
			failOver()
			exec(t, holder, "SELECT pg_advisory_unlock(1), pg_advisory_unlock(2)") // the first call waits for the new lease
			require.Equal(t, [][]string{{"t", "t", "f"}}, exec(t, other, "SELECT pg_try_advisory_lock(1), pg_try_advisory_lock(2), pg_try_advisory_lock(3)"))
		},
		"insert": func(t *testing.T, holder, other *Session, failOver func()) {
			exec(t, holder, "BEGIN; INSERT INTO t VALUES (1)")
			exec(t, other, "SET lock_timeout = '1s'")
			failOver()
			_, err := other.Exec(t.Context(), "INSERT INTO t VALUES (1)")
			require.Equal(t, "55P03", SQLState(err), "%v", err)
			exec(t, holder, "COMMIT")
		},
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.New(t, cluster.Options{Nodes: 5, Config: func(node int, cfg *server.Config) { cfg.Gateway = node > 3 }})
				holder, other := connect(t, c, 4), connect(t, c, 4)
				exec(t, holder, "CREATE TABLE t (id int PRIMARY KEY)")
				moveAllLeases(t, c, 3)
				test(t, holder, other, func() {
					c.Delay(5, 120*time.Millisecond)
					c.Kill(3)
				})
			})
		})
	}
}

// moveAllLeases gives the leases of all ranges to one node.
func moveAllLeases(t *testing.T, c *cluster.Cluster, to int) {
	ranges, err := Ranges(t.Context(), c, 2)
	require.NoError(t, err)
	for _, r := range ranges {
		moveLease(t, c, uint64(r.Range), to)
	}
}
