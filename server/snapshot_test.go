package server

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestSnapshots exports a snapshot on one node and uses it on the others, as parallel dumps do.
func TestSnapshots(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	nodes := threeNodes(t)
	main := connectTo(t, ctx, nodes[0])
	main.must(ctx, "CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1)")
	main.must(ctx, "BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
	ids, err := main.query(ctx, "SELECT pg_export_snapshot()")
	require.NoError(t, err)
	id := ids[0][1 : len(ids[0])-1] // without the brackets
	for _, n := range nodes {
		c := connectTo(t, ctx, n)
		c.must(ctx, "INSERT INTO t SELECT max(k) + 1 FROM t")
		c.must(ctx, "BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY; SET TRANSACTION SNAPSHOT '"+id+"'")
		for _, s := range []client{c, main} {
			rows, err := s.query(ctx, "SELECT count(*) FROM t")
			require.NoError(t, err)
			require.Equal(t, []string{"[1]"}, rows)
		}
		c.must(ctx, "COMMIT")
		for begin, want := range map[string]string{
			"BEGIN; SET TRANSACTION SNAPSHOT '" + id + "'":                                                          "0A000",
			"BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '" + id + "'; CREATE TABLE written ()": "25006",
			"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT 'x'":                         "22023",
			"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT 'FFFFFFFF-00000000-1'":       "22023",
			"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT 1; SET TRANSACTION SNAPSHOT '" + id + "'":      "25001",
			"BEGIN; SAVEPOINT s; SELECT pg_export_snapshot()":                                                       "25001",
		} {
			require.Equal(t, want, code(c.exec(ctx, begin)), begin)
			c.must(ctx, "ROLLBACK")
		}
	}
}
