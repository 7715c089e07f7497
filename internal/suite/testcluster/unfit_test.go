package testcluster

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestSessionsOfUnfitNode gives n2 a fault under which n1 treats it as dead, although it may still serve its clients. A client of n1 must see
// the sessions of n2 and their transactions, and be able to end them.
func TestSessionsOfUnfitNode(t *testing.T) {
	for name, fault := range map[string]func(*cluster.Cluster){
		"hanging disk": func(c *cluster.Cluster) { c.Stall(2) },
		"slow":         func(c *cluster.Cluster) { c.Delay(2, 300*time.Millisecond) },
		"broken link":  func(c *cluster.Cluster) { c.Net.Cut(cluster.HostName(1), cluster.HostName(2)) },
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, cluster.Options{})
				admin, victim := connect(t, c, 1), connect(t, c, 2)
				pid := exec(t, victim, "SELECT pg_backend_pid()")[0][0]
				replicated(t, c, 2)
				moveAllLeases(t, c, 2)
				fault(c)
				defer c.Heal()
				defer c.Unstall(2)
				time.Sleep(12 * time.Second)
				// The first calls to a slow node can time out while they connect.
				within(t, 5*time.Second, func() bool { return len(exec(t, admin, "SELECT pid FROM pg_stat_activity WHERE pid = "+pid)) == 1 })
				exec(t, admin, "SELECT pg_current_snapshot()")
				require.Equal(t, [][]string{{"t"}}, exec(t, admin, "SELECT pg_terminate_backend("+pid+")"))
				_, err := victim.Exec(t.Context(), "SELECT")
				require.Error(t, err)
				require.True(t, victim.Broken())
			})
		})
	}
}

// TestConnectionLimitBesideHangingDisk checks that the sessions of a node whose disk hangs count on the other nodes, and the reverse.
func TestConnectionLimitBesideHangingDisk(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		exec(t, connect(t, c, 3), "CREATE ROLE u LOGIN CONNECTION LIMIT 1")
		replicated(t, c, 3)
		moveAllLeases(t, c, 3)
		c.Stall(1)
		defer c.Unstall(1)
		time.Sleep(12 * time.Second)
		logIn := func(node int) (*pgconn.PgConn, error) {
			cfg := ConnConfig(c, node, "defaultdb")
			cfg.User = "u"
			return pgconn.ConnectConfig(t.Context(), cfg)
		}
		for _, nodes := range [][2]int{{1, 3}, {3, 1}} {
			first, err := logIn(nodes[0])
			require.NoError(t, err)
			time.Sleep(5 * time.Second)
			second, err := logIn(nodes[1])
			if err == nil {
				require.NoError(t, second.Close(t.Context()))
			}
			require.NoError(t, first.Close(t.Context()))
			require.Equal(t, "53300", SQLState(err))
			time.Sleep(time.Second)
		}
	})
}

// TestLockLeftBySlowNode checks that the leaseholder releases the lock of a transaction that has ended on a slow node. The last write of a new
// replication slot times out there, and leaves such a lock.
func TestLockLeftBySlowNode(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		well, slow := connect(t, c, 1), connect(t, c, 2)
		replicated(t, c, 2)
		moveAllLeases(t, c, 1)
		c.Delay(2, 300*time.Millisecond)
		defer c.Heal()
		time.Sleep(12 * time.Second)
		exec(t, slow, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
		exec(t, well, "SET statement_timeout = '10s'")
		exec(t, well, "SELECT pg_drop_replication_slot('s')")
	})
}
