package sqltest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
)

// TestFencing checks that a session's fencing token is valid as long as the session has the advisory lock, and that the session
// cannot commit any more after another session has got the lock.
func TestFencing(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	nodes := threeNodes(t)
	a, b := sqlclient.Connect(t, ctx, nodes[0]), sqlclient.Connect(t, ctx, nodes[1])
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY)")
	token := func(c sqlclient.Client) (n int64) {
		rows, err := c.Query(ctx, "SELECT pg_advisory_lock_token(42)")
		require.NoError(t, err)
		_, err = fmt.Sscanf(rows[0], "[%d]", &n)
		require.NoError(t, err)
		return n
	}
	require.Equal(t, "55000", sqlclient.Code(a.Exec(ctx, "SELECT pg_advisory_lock_token(42)")))
	require.NoError(t, a.Exec(ctx, "SELECT pg_advisory_lock(42)"))
	first := token(a)
	require.Equal(t, first, token(a))
	require.NoError(t, a.Exec(ctx, fmt.Sprintf("SET spanlite.fence = '42:%d'; INSERT INTO t VALUES (1)", first)))

	// Session a releases the lock, but keeps the token, as if it still had the lock.
	require.NoError(t, a.Exec(ctx, "BEGIN; INSERT INTO t VALUES (2); SELECT pg_advisory_unlock(42)"))
	require.NoError(t, b.Exec(ctx, "SELECT pg_advisory_lock(42)"))
	require.Greater(t, token(b), first)
	err := a.Exec(ctx, "COMMIT")
	require.Equal(t, "55000", sqlclient.Code(err))
	require.ErrorContains(t, err, "fencing token")
	require.Equal(t, "55000", sqlclient.Code(a.Exec(ctx, "INSERT INTO t VALUES (3)")))
	for _, text := range []string{"CREATE INDEX ON t (id)", "CREATE INDEX CONCURRENTLY ON t (id)", "ALTER TABLE t ADD CHECK (id > 0)", "NOTIFY c"} {
		require.Equal(t, "55000", sqlclient.Code(a.Exec(ctx, text)), text)
	}
	require.NoError(t, a.Exec(ctx, "SELECT * FROM t")) // reads are still permitted
	require.NoError(t, a.Exec(ctx, "RESET spanlite.fence; INSERT INTO t VALUES (4)"))
	require.Equal(t, "22023", sqlclient.Code(a.Exec(ctx, "SET spanlite.fence = 'x'")))

	// Shared and exclusive advisory locks of the same session do not conflict.
	require.NoError(t, b.Exec(ctx, "SELECT pg_advisory_unlock_all(); SELECT pg_advisory_lock_shared(7); SELECT pg_advisory_lock(7)"))
	rows, err := a.Query(ctx, "SELECT pg_try_advisory_lock_shared(7)")
	require.NoError(t, err)
	require.Equal(t, []string{"[f]"}, rows)
}
