package testcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestLostAdvisoryLock lets a session lose its lock, and another one use and release it. The first session must not continue as its holder.
func TestLostAdvisoryLock(t *testing.T) {
	const turn = "SELECT pg_advisory_xact_lock(1); UPDATE t SET n = n + 1"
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
