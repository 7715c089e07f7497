package testcluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestPreparedBeyondHistory checks that a prepared SERIALIZABLE transaction blocks no more readers once it is older than the GC TTL.
func TestPreparedBeyondHistory(t *testing.T) {
	for name, test := range map[string]struct{ prepared, other string }{
		"catalog": {"SELECT count(*) FROM t; CREATE TABLE first ()", "CREATE TABLE second ()"},
		"rows":    {"SELECT v FROM t WHERE k = 1; UPDATE t SET v = 1 WHERE k = 2", "TABLE t"},
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, withGCTTL(1, 20*time.Second))
				s := connect(t, c, 1)
				exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 1")
				exec(t, s, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0); SET statement_timeout = '30s'")
				exec(t, s, "UPDATE t SET v = 2") // so that the range has garbage
				exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; "+test.prepared+"; PREPARE TRANSACTION 'p'")
				time.Sleep(time.Minute)
				for _, d := range c.Node(1).Store().Descriptors() {
					_, _, err := c.Node(1).Store().AdminGC(t.Context(), d.RangeID)
					require.NoError(t, err)
				}
				exec(t, s, test.other)
				time.Sleep(time.Minute) // the node must keep its catalog lease
				exec(t, s, "SELECT count(*) FROM pg_class")
				exec(t, s, "COMMIT PREPARED 'p'")
			})
		})
	}
}

// TestTimeoutOfCommitPrepared lets the statement time out at each step. It must not report a failure after it has committed.
func TestTimeoutOfCommitPrepared(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		s, hasty := connect(t, c, 1), connect(t, c, 2)
		exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 100")
		exec(t, s, "CREATE TABLE t (k int PRIMARY KEY)")
		replicated(t, c, 1)
		c.Net.SetDelay(time.Millisecond, 0)
		gid := "'p'" // a successful commit must free it
		for timeout := 1; timeout <= 40; timeout++ {
			exec(t, s, fmt.Sprintf("BEGIN; INSERT INTO t VALUES (%d); PREPARE TRANSACTION %s", timeout, gid))
			exec(t, hasty, fmt.Sprint("SET statement_timeout = ", timeout))
			_, err := hasty.Exec(t.Context(), "COMMIT PREPARED "+gid)
			exec(t, hasty, "SET statement_timeout = 0")
			if err == nil {
				continue
			}
			if SQLState(err) != "40003" {
				require.Empty(t, exec(t, s, fmt.Sprint("SELECT FROM t WHERE k = ", timeout)), "committed despite %v", err)
			}
			_, _ = s.Exec(t.Context(), "COMMIT PREPARED "+gid) // fails if the first one has committed
			gid = fmt.Sprintf("'p%d'", timeout)
		}
		require.Equal(t, [][]string{{"40"}}, exec(t, s, "SELECT count(*) FROM t"))
	})
}
