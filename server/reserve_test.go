package server

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
)

// startWithFakeDisk starts a node, and connects to it. fillDisk leaves only the reserve of its disk free, and waits until the node refuses
// new rows.
func startWithFakeDisk(t *testing.T) (c sqlclient.Client, fillDisk func()) {
	ctx := t.Context()
	var available atomic.Int64
	available.Store(1 << 30)
	cfg := inMemory()
	cfg.hooks.disk = func() (int64, int64) { return 2 << 30, available.Load() }
	c = sqlclient.Connect(t, ctx, startNode(t, cfg))
	c.Must(ctx, "CREATE TABLE probe ()")
	return c, func() {
		available.Store(100 << 20)
		require.Eventually(t, func() bool { return sqlclient.Code(c.Exec(ctx, "INSERT INTO probe DEFAULT VALUES")) == "53100" }, time.Minute, 10*time.Millisecond)
	}
}

// TestJournalSparesReserve checks that the journal of changes cannot fill the reserve of a disk, and does not prevent deletions.
func TestJournalSparesReserve(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c, fillDisk := startWithFakeDisk(t)
	c.Must(ctx, "CREATE TABLE t (k int PRIMARY KEY, v text); ALTER TABLE t REPLICA IDENTITY FULL; CREATE ROLE anybody")
	c.Must(ctx, "INSERT INTO t SELECT g, repeat('x', 50000) FROM generate_series(1, 5) g")
	c.Must(ctx, "SELECT pg_create_logical_replication_slot('s', 'test_decoding')")

	fillDisk()
	for _, text := range []string{
		"SET LOCAL ROLE anybody; SELECT pg_logical_emit_message(true, 'p', 'refused')",
		"SET LOCAL ROLE anybody; SELECT pg_logical_emit_message(false, 'p', 'refused')",
		"DELETE FROM t WHERE k = 1; SELECT pg_logical_emit_message(true, 'p', repeat('refused', 20000)); DELETE FROM t WHERE k = 2",
		"INSERT INTO t VALUES (6, 'refused'); DELETE FROM t WHERE k = 6",
		"UPDATE t SET v = 'refused' WHERE k = 1; DELETE FROM t WHERE k = 1",
	} {
		assert.Equal(t, "53100", sqlclient.Code(c.Exec(ctx, text)), text)
	}
	c.Must(ctx, "DELETE FROM t WHERE k <= 2")
	c.Must(ctx, `BEGIN; DELETE FROM t WHERE k = 3;
		SAVEPOINT s; SELECT pg_logical_emit_message(true, 'p', 'refused'); ROLLBACK TO s; DELETE FROM t WHERE k = 4; COMMIT`)
	c.Must(ctx, "ALTER TABLE t ADD w int; TRUNCATE t")
	require.Equal(t, "[DELETE] [DELETE] [DELETE] [DELETE] [TRUNCATE]", c.Line(`SELECT split_part(data, ': ', 2)
		FROM pg_logical_slot_get_changes('s', NULL, NULL) WHERE data LIKE 'table public.t:%' OR data LIKE '%refused%'`))
}

// TestCopiesFailOnFullDisk runs the statements that copy rows in jobs. A job that retried would keep the disk full for all clients.
func TestCopiesFailOnFullDisk(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	c, fillDisk := startWithFakeDisk(t)
	c.Must(ctx, "CREATE TABLE t AS SELECT g AS k, repeat('x', 100) AS v FROM generate_series(1, 20000) g")
	c.Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir))

	fillDisk()
	c.Must(ctx, "SET statement_timeout = '20s'")
	for _, text := range []string{
		fmt.Sprintf("RESTORE TABLE t AS u FROM '%s'", dir),
		fmt.Sprintf("RESTORE DATABASE defaultdb AS restored FROM '%s'", dir),
		"CREATE INDEX ON t (k)",
		"CREATE INDEX CONCURRENTLY ON t (v)",
		"ALTER TABLE t ALTER k TYPE text",
		"CREATE TABLE u AS TABLE t",
	} {
		assert.Equal(t, "53100", sqlclient.Code(c.Exec(ctx, text)), text)
	}
}
