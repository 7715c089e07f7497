package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/tick"
)

// TestHistoryInMemoryIsLimited drops more than the budget of package retention. The data must stay while a transaction may read
// them, and go long before the GC TTL.
func TestHistoryInMemoryIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, Config{ListenAddr: noSocket, SQLAddr: noSocket, Simulation: Simulation{Time: tick.NewClock()}})
		connect := func() func(string) string {
			c, err := pgconn.ConnectConfig(t.Context(), inProcess(t, n))
			require.NoError(t, err)
			t.Cleanup(func() { c.Conn().Close() })
			return func(sql string) (first string) {
				results, err := c.Exec(t.Context(), sql).ReadAll()
				require.NoError(t, err)
				if rows := results[len(results)-1].Rows; len(rows) > 0 {
					first = string(rows[0][0])
				}
				return first
			}
		}
		writer, reader := connect(), connect()
		storedMB := func() (bytes int64) {
			time.Sleep(20 * time.Second)
			for _, r := range n.cluster.store.Infos() {
				bytes += r.Bytes
			}
			return bytes >> 20
		}
		writer("SELECT spanlite.advance_clock('1 hour')")
		writer("CREATE TABLE kept AS SELECT 'old' AS v")
		reader("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
		writer("UPDATE kept SET v = 'new'")
		writer("CREATE TABLE big AS SELECT repeat(md5(i::text), 32768) FROM generate_series(1, 36) i")
		writer("DROP TABLE big")
		require.GreaterOrEqual(t, storedMB(), int64(36))
		require.Equal(t, "old", reader("SELECT v FROM kept"))
		reader("COMMIT")
		require.Zero(t, storedMB())
		require.Less(t, n.disk.engine.Metrics().DiskBytes, uint64(1<<20))
	})
}
