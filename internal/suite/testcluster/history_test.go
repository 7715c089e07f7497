package testcluster

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// These tests show which old versions a cluster keeps, and when it gives their space back.

func withGCTTL(nodes int, ttl time.Duration) cluster.Options {
	return cluster.Options{Nodes: nodes, Config: func(_ int, cfg *server.Config) { cfg.GCTTL = ttl }}
}

// storedMB returns the size of all versions on a node.
func storedMB(c *cluster.Cluster, node int) (size int64) {
	for _, r := range c.Node(node).Store().Infos() {
		size += r.Bytes
	}
	return size >> 20
}

// TestFewLargeVersionsAreCollected deletes rows that are a small part of a range by their number, and most of it by their size.
func TestFewLargeVersionsAreCollected(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, withGCTTL(1, 20*time.Second))
		s := connect(t, c, 1)
		exec(t, s, `CREATE TABLE small AS SELECT generate_series(1, 5000) i;
			CREATE TABLE large AS SELECT repeat(md5(i::text), 32768) FROM generate_series(1, 4) i`)
		exec(t, s, "DELETE FROM large")
		require.EqualValues(t, 4, storedMB(c, 1))
		within(t, 3*time.Minute, func() bool { return storedMB(c, 1) == 0 })
	})
}

// TestOpenSnapshotsKeepTheirVersions reads through one node while the leaseholder collects garbage.
func TestOpenSnapshotsKeepTheirVersions(t *testing.T) {
	for name, begin := range map[string]string{
		"own":  "BEGIN ISOLATION LEVEL REPEATABLE READ",
		"past": "BEGIN AS OF SYSTEM TIME '-10s'",
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, withGCTTL(2, 20*time.Second))
				writer, reader := connect(t, c, 1), connect(t, c, 2)
				exec(t, writer, "ALTER SYSTEM SET spanlite.max_snapshot_age = '100s'")
				exec(t, writer, "CREATE TABLE t AS SELECT 'old' v")
				time.Sleep(11 * time.Second)
				exec(t, reader, begin+"; SELECT 1")
				exec(t, writer, "UPDATE t SET v = 'new'")
				collect := func(after time.Duration) {
					time.Sleep(after)
					ranges, err := Ranges(t.Context(), c, 1)
					require.NoError(t, err)
					for _, r := range ranges {
						_, _, err := c.Node(int(r.Leaseholder)).Store().AdminGC(t.Context(), r.Range)
						require.NoError(t, err)
					}
				}
				collect(70 * time.Second)
				require.Equal(t, "old", exec(t, reader, "TABLE t")[0][0])
				require.Contains(t, strings.Join(problems(t, c, 1), "\n"), "gc-held")
				collect(40 * time.Second)
				_, err := reader.Exec(t.Context(), "TABLE t")
				require.Equal(t, "22023", SQLState(err), "beyond the limit")
			})
		})
	}
}

// TestReclaim frees dropped data long before the GC TTL, but not while a transaction can read it.
func TestReclaim(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		s, reader := connect(t, c, 1), connect(t, c, 2)
		replicated(t, c, 1)
		reclaim := func(keep time.Duration) (r admin.Reclaimed) {
			require.NoError(t, Admin(c, 3, func(a *admin.Client) (err error) {
				r, err = a.Reclaim(t.Context(), keep)
				return err
			}))
			return r
		}
		exec(t, s, `CREATE TABLE kept AS SELECT 'old' v; CREATE TABLE dropped AS SELECT repeat(md5(i::text), 32768) FROM generate_series(1, 2) i;
			CREATE TABLE truncated AS TABLE dropped`)
		exec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
		exec(t, s, "UPDATE kept SET v = 'new'; DROP TABLE dropped; TRUNCATE truncated")

		held := reclaim(0)
		require.Zero(t, held.Bytes)
		require.Contains(t, held.HeldBy, exec(t, reader, "SELECT pg_backend_pid()")[0][0])
		require.Equal(t, "old", exec(t, reader, "TABLE kept")[0][0])
		exec(t, reader, "COMMIT")
		require.Zero(t, reclaim(time.Hour).Bytes)
		require.NotContains(t, strings.Join(problems(t, c, 1), "\n"), "history-lost")

		require.EqualValues(t, 4, reclaim(0).Bytes>>20)
		eventually(t, func() bool { return storedMB(c, 1)+storedMB(c, 2)+storedMB(c, 3) == 0 })
		require.Equal(t, "new", exec(t, s, "TABLE kept")[0][0])
		require.Error(t, try(t, c, 1, "UNDROP TABLE dropped"))
		eventually(t, func() bool { return strings.Contains(strings.Join(problems(t, c, 1), "\n"), "history-lost") })
		eventually(t, func() bool {
			return len(exec(t, s, "SELECT 1 FROM spanlite_events WHERE kind = 'disk' AND message LIKE 'old versions are removed%'")) > 0
		})

		// The rows of a dropped table are deleted after its statement has returned.
		for range 3 {
			exec(t, s, "INSERT INTO truncated SELECT repeat(md5(i::text), 32768) FROM generate_series(1, 2) i")
			exec(t, s, "TRUNCATE truncated")
			require.EqualValues(t, 2, reclaim(0).Bytes>>20)
		}
	})
}

// TestReclaimWithSchedule frees a dropped table long before the next backup. The backups must still have its rows.
func TestReclaimWithSchedule(t *testing.T) {
	for name, clauses := range map[string]string{
		"incremental":  "FULL BACKUP '@yearly'",
		"archive":      "FULL BACKUP '@yearly' WITH (archive = '5s')",
		"rare archive": "WITH (archive = '1h')",
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, cluster.Options{Nodes: 2})
				s, dir := connect(t, c, 1), t.TempDir()
				value := func(query string) string { return exec(t, s, query)[0][0] }
				reclaim := func() (r admin.Reclaimed) {
					require.NoError(t, Admin(c, 2, func(a *admin.Client) (err error) {
						r, err = a.Reclaim(t.Context(), 0)
						return err
					}))
					return r
				}
				exec(t, s, "CREATE SCHEDULE main FOR BACKUP INTO '"+dir+"' RECURRING '@every 24h' "+clauses)
				eventually(t, func() bool { return value("SELECT last_backup IS NOT NULL FROM spanlite_backup_schedules") == "t" })
				exec(t, s, "CREATE TABLE large AS SELECT repeat(md5(i::text), 32768) FROM generate_series(1, 2) i")
				time.Sleep(10 * time.Second)
				before, job := value("SELECT now()"), value("SELECT job FROM spanlite_backup_schedules")
				time.Sleep(time.Second)
				exec(t, s, "DROP TABLE large")
				exec(t, s, "PAUSE JOB "+job)
				held := reclaim()
				require.Zero(t, held.Bytes)
				require.Contains(t, held.HeldBy, `schedule "main" (job `+job+", paused)")
				require.Greater(t, held.HeldBack, time.Second)

				exec(t, s, "RESUME JOB "+job)
				freed := reclaim()
				require.Empty(t, freed.HeldBy)
				require.Zero(t, freed.HeldBack)
				require.EqualValues(t, 2, freed.Bytes>>20)
				exec(t, s, "RESTORE TABLE large FROM '"+dir+"' AS OF SYSTEM TIME '"+before+"'")
				require.Equal(t, "2", value("SELECT count(*) FROM large"))
				if name == "archive" {
					files, _ := filepath.Glob(filepath.Join(dir, "manifests", "*_archive_*"))
					require.Greater(t, len(files), 1, "the early backup does not copy the archived changes again")
				}

				time.Sleep(2 * time.Minute) // the schedule checks its backups
				require.NotContains(t, strings.Join(problems(t, c, 1), "\n"), "backup-")
			})
		})
	}
}

// TestSizeAfterTruncate checks that the estimated size follows the statements that replace all rows.
func TestSizeAfterTruncate(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Nodes: 2})
		s, other := connect(t, c, 1), connect(t, c, 2)
		exec(t, s, "CREATE TABLE t AS SELECT generate_series(1, 2000) i; CREATE MATERIALIZED VIEW v AS TABLE t; ANALYZE")
		isEmpty := func(s *Session, table string) bool {
			return exec(t, s, "SELECT pg_table_size('"+table+"') + bytes FROM spanlite_tables WHERE name = '"+table+"'")[0][0] == "0"
		}
		exec(t, other, "TABLE t")
		eventually(t, func() bool { return !isEmpty(other, "t") })
		exec(t, s, "BEGIN; TRUNCATE t; ROLLBACK")
		require.False(t, isEmpty(s, "t"))
		exec(t, s, "BEGIN; INSERT INTO t VALUES (0); TRUNCATE t; COMMIT; REFRESH MATERIALIZED VIEW v")
		require.True(t, isEmpty(s, "t"))
		require.True(t, isEmpty(s, "v"))
		within(t, time.Minute, func() bool { return isEmpty(other, "t") })
	})
}

// TestStalenessNeedsPermission deletes a key that a SECURITY DEFINER function and a policy read.
func TestStalenessNeedsPermission(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Nodes: 1})
		root := connect(t, c, 1)
		exec(t, root, `CREATE ROLE app; CREATE TABLE keys AS SELECT 'k' k; CREATE TABLE doc AS SELECT 'secret' body; GRANT SELECT ON keys, doc TO app;
			CREATE FUNCTION valid() RETURNS bool SECURITY DEFINER LANGUAGE plpgsql AS 'BEGIN RETURN EXISTS (TABLE keys); END';
			ALTER TABLE doc ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON doc USING (EXISTS (TABLE keys))`)
		time.Sleep(2 * time.Minute)
		exec(t, root, "DELETE FROM keys")
		time.Sleep(10 * time.Second)
		accepted := func(limit string) (times int) {
			s := connect(t, c, 1)
			exec(t, s, "SET spanlite.staleness_limit = '"+limit+"'; SET spanlite.max_staleness = '1min'; SET ROLE app")
			for _, query := range []string{
				"SELECT 1 FROM doc",
				"BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; SELECT 1 WHERE valid()",
				"BEGIN READ ONLY; SELECT 1 WHERE valid()",
			} {
				times += len(exec(t, s, query))
				exec(t, s, "ROLLBACK")
			}
			_, err := s.Exec(t.Context(), "SET spanlite.staleness_limit = '1min'")
			require.Equal(t, "42501", SQLState(err))
			return times
		}
		require.Zero(t, accepted("0"))
		require.Zero(t, accepted("5s"))
		require.NotZero(t, accepted("1min"))
	})
}

// TestAsOfIsNeverIgnored checks that a query reads at the time that it names, or at the present without a clause. Otherwise, it must fail.
func TestAsOfIsNeverIgnored(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		s := connect(t, cluster.Start(t, cluster.Options{Nodes: 1}), 1)
		const query = "SELECT count(*) FROM t AS OF SYSTEM TIME '-2s'"
		exec(t, s, `CREATE TABLE t (); CREATE FUNCTION static() RETURNS bigint LANGUAGE sql AS $$`+query+`$$;
			CREATE FUNCTION dynamic() RETURNS bigint LANGUAGE plpgsql AS $f$ DECLARE n bigint; BEGIN EXECUTE $$`+query+`$$ INTO n; RETURN n; END $f$`)
		exec(t, s, `CREATE TABLE copy (n bigint); CREATE FUNCTION again() RETURNS void LANGUAGE plpgsql AS $$BEGIN EXECUTE 'EXECUTE nested'; END$$`)
		time.Sleep(5 * time.Second) // virtual time
		exec(t, s, "PREPARE nested AS SELECT again() AS OF SYSTEM TIME '-1s'")
		exec(t, s, "INSERT INTO t DEFAULT VALUES")
		require.Equal(t, [][]string{{"0"}}, exec(t, s, "INSERT INTO copy VALUES ((SELECT count(*) FROM t)) AS OF SYSTEM TIME '-2s' RETURNING n"))
		exec(t, s, "DO $$ DECLARE more int = 7; BEGIN CREATE TABLE made AS SELECT count(*) + more FROM t AS OF SYSTEM TIME '-2s'; END $$")
		require.Equal(t, [][]string{{"7"}}, exec(t, s, "TABLE made"))
		const begin = "BEGIN AS OF SYSTEM TIME '-1s'; "
		for _, text := range []string{
			begin + "SELECT static()", begin + "SELECT dynamic()", begin + "DECLARE c CURSOR FOR " + query, "SELECT dynamic() AS OF SYSTEM TIME '-1s'",
			"EXECUTE nested", query + "; SELECT count(*) FROM t", query + "; DO 'BEGIN PERFORM FROM t; END'", query + "; COPY t TO STDOUT",
			"WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r, t WHERE n < 3 AS OF SYSTEM TIME '-2s') TABLE r",
			"WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL (SELECT n FROM r, t AS OF SYSTEM TIME '-2s')) CYCLE n SET c USING p TABLE r",
			"WITH w AS (SELECT) INSERT INTO copy VALUES (1) AS OF SYSTEM TIME '-2s'",
		} {
			_, err := s.Exec(t.Context(), text)
			require.Equal(t, "0A000", SQLState(err), text)
			exec(t, s, "ROLLBACK")
		}
	})
}

// TestFunctionsOfPastQuery checks that the functions of a lone query with AS OF SYSTEM TIME cannot write, and cannot choose another time.
func TestFunctionsOfPastQuery(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		s := connect(t, cluster.Start(t, cluster.Options{Nodes: 1}), 1)
		exec(t, s, `CREATE TABLE t (v int); CREATE SEQUENCE numbers;
			CREATE FUNCTION run(command text) RETURNS text LANGUAGE plpgsql AS 'DECLARE x text; BEGIN EXECUTE command INTO x; RETURN x; END';
			CREATE FUNCTION inlined() RETURNS text LANGUAGE sql AS $$SELECT run('SELECT count(*) FROM t') AS OF SYSTEM TIME '-1s'$$`)
		time.Sleep(2 * time.Second)
		past := func(command string) string { return "SELECT run($$" + command + "$$) AS OF SYSTEM TIME '-1s'" }
		for _, command := range []string{"SELECT lo_create(0)", "SELECT nextval('numbers')", "SELECT setval('numbers', 7)", "INSERT INTO t VALUES (1) RETURNING v"} {
			_, err := s.Exec(t.Context(), past(command))
			require.Equal(t, "25006", SQLState(err), "%s: %v", command, err)
		}
		require.Equal(t, [][]string{{"on"}}, exec(t, s, past("SHOW transaction_read_only")))
		_, err := s.Exec(t.Context(), "SELECT inlined()")
		require.Equal(t, "0A000", SQLState(err), err)
	})
}
