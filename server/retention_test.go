package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server/internal/socket"
)

// TestHistoryInMemoryIsLimited drops more than the budget of package retention. The data must stay while a transaction may read
// them, and go long before the GC TTL.
func TestHistoryInMemoryIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, Config{ListenAddr: socket.None, SQLAddr: socket.None, Time: tick.NewClock()})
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
			for _, r := range n.kv.Store.Infos() {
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

// TestTablesHaveTheirOwnHistory overwrites tables with different TTLs in one range, and lets time pass.
func TestTablesHaveTheirOwnHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startNode(t, Config{ListenAddr: socket.None, SQLAddr: socket.None, GCTTL: 8 * time.Minute})
		conn, err := pgconn.ConnectConfig(t.Context(), inProcess(t, n))
		require.NoError(t, err)
		t.Cleanup(func() { conn.Conn().Close() })
		// run returns the first value of the last result, or the SQLSTATE.
		run := func(sql string) string {
			results, err := conn.Exec(t.Context(), sql).ReadAll()
			if err != nil || len(results[len(results)-1].Rows) == 0 {
				return sqlclient.Code(err)
			}
			return string(results[len(results)-1].Rows[0][0])
		}
		const rows = "SELECT i, string_agg(md5(random()::text), '') AS v FROM generate_series(1, 1000) i, generate_series(1, 64) GROUP BY i"
		require.Empty(t, run(`CREATE TABLE long (i int, v text) PARTITION BY LIST (i); CREATE TABLE part PARTITION OF long DEFAULT;
			ALTER TABLE long SET (gc_ttl = '1d'); CREATE TABLE usual (i int, v text); CREATE UNLOGGED TABLE unlogged (i int, v text);
			CREATE TABLE short (i int, v text) WITH (gc_ttl = '2min'); CREATE MATERIALIZED VIEW matview AS `+rows))
		for _, wrong := range []string{"'soon'", "'1min'", "3600", "'30d'"} {
			require.Equal(t, "22023", run("ALTER TABLE usual SET (gc_ttl = "+wrong+")"), wrong)
		}
		overwrite := func() (before string) {
			time.Sleep(time.Second)
			before = run("SELECT now()")
			time.Sleep(time.Second)
			for range 5 {
				require.Empty(t, run("REFRESH MATERIALIZED VIEW matview"))
				for _, table := range []string{"long", "usual", "unlogged", "short"} {
					require.Empty(t, run("DELETE FROM "+table+"; INSERT INTO "+table+" TABLE matview"))
				}
			}
			require.NoError(t, n.disk.engine.Flush())
			return before
		}
		readable := func(at string) (tables []string) {
			for _, table := range []string{"long", "usual", "unlogged", "short", "matview"} {
				if run("SELECT 'ok' FROM (SELECT count(*) FROM "+table+") s AS OF SYSTEM TIME '"+at+"'") == "ok" {
					tables = append(tables, table)
				}
			}
			return tables
		}
		const large = "SELECT string_agg(name, ' ' ORDER BY name) FROM spanlite_tables WHERE bytes > 4e6 AND bytes = pg_total_relation_size(relid)"

		first := overwrite()
		require.Equal(t, "matview part short unlogged usual", run(large))
		time.Sleep(5 * time.Minute)
		require.Equal(t, []string{"long", "usual"}, readable(first))
		time.Sleep(13 * time.Minute)
		require.Equal(t, []string{"long"}, readable(first))
		require.NoError(t, n.disk.engine.Flush())
		require.NoError(t, n.disk.engine.Compact(t.Context(), keys.Span{Start: keys.KeyMin, End: keys.KeyMax}))
		require.Equal(t, "part", run(large))

		// Each TRUNCATE leaves an index behind. They count although each of them is small.
		require.Empty(t, run("CREATE TABLE truncated (i int, v text)"))
		for range 40 {
			require.Empty(t, run("INSERT INTO truncated SELECT * FROM matview LIMIT 150"))
			require.Empty(t, run("TRUNCATE truncated"))
		}
		require.NoError(t, n.disk.engine.Flush())
		time.Sleep(time.Minute) // the node keeps its measurements for some time
		require.Equal(t, "part truncated", run(large))

		// A short history does not prevent an incremental backup.
		location := t.TempDir()
		run("BACKUP INTO '" + location + "'")
		overwrite()
		time.Sleep(5 * time.Minute)
		run("BACKUP INTO LATEST IN '" + location + "'")
		require.Equal(t, "2", run("SELECT count(*) FROM spanlite_jobs WHERE kind = 'backup' AND status = 'succeeded'"))
	})
}
