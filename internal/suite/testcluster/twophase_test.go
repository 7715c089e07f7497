package testcluster

import (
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
