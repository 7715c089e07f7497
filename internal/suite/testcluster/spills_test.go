package testcluster

// These tests check that other sessions cannot tell a transaction that has spilled from a small one.

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// startSpilling returns a session on node 1 that spills after 50 keys, and another one on node 2. The table t has 1000 rows in the range id.
func startSpilling(t *testing.T) (c *cluster.Cluster, writer, other *Session, id uint64) {
	c = cluster.Start(t, cluster.Options{Config: func(_ int, cfg *server.Config) { cfg.PauseJobs = true }})
	writer, other = readCommitted(t, c, 1), readCommitted(t, c, 2)
	exec(t, writer, `CREATE TABLE t (id int PRIMARY KEY, v int, code int UNIQUE); CREATE TABLE child (id int REFERENCES t);
		INSERT INTO t SELECT g, 1, g FROM generate_series(1, 1000) g; SET spanlite.write_buffer_keys = 50`)
	replicated(t, c, 1)
	return c, writer, other, splitBefore(t, c, "t")
}

func TestReadsPassSpills(t *testing.T) {
	const before = "[[1000 1000 1]]"
	for write, after := range map[string]string{
		"INSERT INTO t SELECT g, 1 FROM generate_series(1001, 2000) g": "[[2000 2000 1]]",
		"UPDATE t SET v = 2":         "[[1000 2000 2]]",
		"DELETE FROM t WHERE id > 7": "[[7 7 1]]",
	} {
		Simulate(t, func(t *testing.T) {
			c, writer, reader, id := startSpilling(t)
			proposals := func() int64 { return c.Node(1).Proposals() + c.Node(2).Proposals() + c.Node(3).Proposals() }
			read := func(want string) {
				const reads = 20
				began, proposed := time.Now(), proposals()
				for range reads {
					rows := exec(t, reader, "SELECT (SELECT id FROM t ORDER BY id DESC LIMIT 1), sum(v), (SELECT v FROM t WHERE id = 7) FROM t")
					require.Equal(t, want, fmt.Sprint(rows), write)
				}
				require.Less(t, time.Since(began), reads*10*time.Millisecond, "virtual time")
				require.Less(t, proposals()-proposed, int64(reads/2), "only heartbeats and cleanups")
			}
			for _, level := range []string{"READ COMMITTED", "SERIALIZABLE"} {
				exec(t, writer, "BEGIN ISOLATION LEVEL "+level+"; "+write)
				for node := 1; node <= 3; node++ {
					moveLease(t, c, id, node)
					read(before)
				}
				exec(t, writer, "ROLLBACK")
				read(before)
			}
			exec(t, writer, write)
			read(after)
		})
	}
}

func TestSpilledLocks(t *testing.T) {
	const update, insert = "UPDATE t SET v = 2;", "INSERT INTO t SELECT g, 1, g FROM generate_series(1001, 4000) g;"
	Simulate(t, func(t *testing.T) {
		c, writer, other, id := startSpilling(t)
		for i, tc := range []struct {
			write, probe string
			// release is the statement that ends the wait of the probe, or "" if the probe must not wait.
			release, want string
		}{
			{update, "INSERT INTO child VALUES (1)", "", "INSERT 0 1"},
			{update, "SELECT FROM t WHERE id = 1 FOR SHARE NOWAIT", "", "55P03"},
			{update, "SELECT FROM t FOR UPDATE SKIP LOCKED", "", "SELECT 0"},
			{update, "SELECT FROM t FOR KEY SHARE SKIP LOCKED", "", "SELECT 1000"},
			{"SELECT FROM t WHERE id = 1 FOR KEY SHARE", "UPDATE t SET v = 3 WHERE id = 1; SELECT FROM t FOR UPDATE SKIP LOCKED", "", "SELECT 999"},
			{update, "UPDATE t SET v = 3 WHERE id = 1 AND v = 1", "ROLLBACK TO s", "UPDATE 1"},
			{update + "ROLLBACK TO s", "SELECT FROM t FOR UPDATE NOWAIT", "", "SELECT 1000"},
			{"SELECT FROM t FOR SHARE; SAVEPOINT u; DELETE FROM t; ROLLBACK TO u", "SELECT FROM t FOR SHARE", "", "SELECT 1000"},
			{"SELECT FROM t FOR SHARE; SAVEPOINT u; DELETE FROM t; ROLLBACK TO u", update, "ROLLBACK", "UPDATE 1000"},
			{insert + "ROLLBACK TO s", "TRUNCATE t CASCADE", "", "TRUNCATE TABLE"},
			{"DELETE FROM t", "INSERT INTO child VALUES (1)", "ROLLBACK TO s", "INSERT 0 1"},
			{insert, update, "", "UPDATE 1000"},
			{insert, "INSERT INTO child VALUES (1001)", "", "23503"},
			{insert, "INSERT INTO t VALUES (1001)", "ROLLBACK TO s", "INSERT 0 1"},
			// A large INSERT does not wait for a transaction that has only locked the duplicate.
			{"INSERT INTO child VALUES (1000)", "INSERT INTO t SELECT g, 1, -g FROM generate_series(21000, 1000, -1) g", "", "23505"},
			{"SELECT FROM t WHERE id = 1000 FOR SHARE", "INSERT INTO t SELECT g, 1, -g FROM generate_series(1000, 21000) g", "", "23505"},
			{"DELETE FROM t WHERE id = 1000", "INSERT INTO t SELECT g, 1, -g FROM generate_series(1000, 21000) g", "COMMIT", "INSERT 0 20001"},
			{"INSERT INTO t VALUES (1000)", "INSERT INTO t SELECT g, 1, -g FROM generate_series(1000, 21000) g", "COMMIT", "23505"},
			{insert, "INSERT INTO t VALUES (0, 0, 1001)", "COMMIT", "23505"},
			// A large INSERT also waits for the transaction that removes a duplicate, and reports a duplicate before a later error.
			{"DELETE FROM t WHERE id = 4000", "INSERT INTO t SELECT -g, 1, g FROM generate_series(24000, 4000, -1) g", "COMMIT", "INSERT 0 20001"},
			{"", "INSERT INTO t SELECT nullif(g, 3990) FROM generate_series(24000, 0, -1) g", "", "23505"},
		} {
			exec(t, writer, "BEGIN; SAVEPOINT s; "+tc.write)
			moveLease(t, c, id, 1+i%3)
			exec(t, other, "BEGIN")
			waits, outcome := begun(t, other, tc.probe)
			require.Equal(t, tc.release != "", waits, tc)
			exec(t, writer, tc.release)
			require.Equal(t, tc.want, outcome(), tc)
			exec(t, writer, "ROLLBACK")
			exec(t, other, "ROLLBACK")
		}
	})
}

// TestUniqueIndexInBatches builds a unique index at a distant node.
func TestUniqueIndexInBatches(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		s := connect(t, c, 2)
		exec(t, s, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT g, -g FROM generate_series(1, 5000) g")
		replicated(t, c, 1)
		separate(c, func(int, int) time.Duration { return time.Millisecond })
		moveLease(t, c, splitBefore(t, c, "t"), 3)
		plain := durationOf(t, s, "CREATE INDEX CONCURRENTLY ON t (v)")
		require.Less(t, durationOf(t, s, "CREATE UNIQUE INDEX CONCURRENTLY ON t (v)"), 2*plain, "virtual time")
		for _, rows := range []string{"1, 2", "1, 5000"} { // in one portion, and in two
			_, err := s.Exec(t.Context(), "CREATE UNIQUE INDEX CONCURRENTLY ON t ((id > 0)) WHERE id IN ("+rows+")")
			require.Equal(t, "23505", SQLState(err))
		}
	})
}

// TestLocksOfSpilledRowsMove moves the lease while a transaction has locks on rows that it has spilled before.
func TestLocksOfSpilledRowsMove(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, writer, _, id := startSpilling(t)
		for i, rest := range []string{"UPDATE t SET v = 3", "SELECT", "DELETE FROM t"} {
			exec(t, writer, "BEGIN; UPDATE t SET v = 2; SELECT FROM t FOR UPDATE")
			moveLease(t, c, id, 1+(i+1)%3)
			exec(t, writer, rest+"; COMMIT")
		}
	})
}

// TestCascadeAfterSpill checks that the actions of a foreign key still share their round trips.
func TestCascadeAfterSpill(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, writer, _, id := startSpilling(t)
		exec(t, writer, `DROP TABLE child; CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE); CREATE INDEX ON child (id);
			INSERT INTO child SELECT generate_series(1, 1000, 10); SET spanlite.write_buffer_keys = 500`)
		separate(c, func(int, int) time.Duration { return time.Millisecond })
		moveLease(t, c, id, 3)
		moveLease(t, c, splitBefore(t, c, "child"), 3)
		require.Less(t, durationOf(t, writer, "DELETE FROM t"), 300*time.Millisecond, "virtual time")
		require.Empty(t, exec(t, writer, "SELECT id FROM child"))
	})
}

// TestNoActionAfterSpill checks that the removed keys share their round trips, although the statement can no longer read its own writes locally.
func TestNoActionAfterSpill(t *testing.T) {
	for _, k := range []struct{ child, statement string }{
		{"(id int REFERENCES t)", "DELETE FROM t"},
		{"(id int UNIQUE REFERENCES t)", "UPDATE t SET id = -id"},
		{"(id int REFERENCES t (code) INITIALLY DEFERRED)", "DELETE FROM t"},
		{"(id int REFERENCES t) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF child DEFAULT", "DELETE FROM t"},
	} {
		Simulate(t, func(t *testing.T) {
			c, writer, _, id := startSpilling(t)
			exec(t, writer, "DROP TABLE child; CREATE TABLE child "+k.child)
			exec(t, writer, "SET spanlite.write_buffer_keys = 500; SET spanlite.remote_execution = off")
			separate(c, func(int, int) time.Duration { return time.Millisecond })
			moveLease(t, c, id, 3)
			require.Less(t, durationOf(t, writer, k.statement), 300*time.Millisecond, "virtual time of %v", k)
		})
	}
}

// TestDeferredChecksAfterSpill checks that deferred foreign keys read their rows together, and skip those that have changed since.
func TestDeferredChecksAfterSpill(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, writer, _, id := startSpilling(t)
		exec(t, writer, `DROP TABLE child; CREATE TABLE child (id int PRIMARY KEY, a int REFERENCES t INITIALLY DEFERRED, b int REFERENCES t INITIALLY DEFERRED);
			SET spanlite.write_buffer_keys = 500; SET spanlite.remote_execution = off`)
		separate(c, func(int, int) time.Duration { return time.Millisecond })
		moveLease(t, c, id, 3)
		moveLease(t, c, splitBefore(t, c, "child"), 3)
		const fill = `BEGIN; INSERT INTO child SELECT g, g, 1001 - g FROM generate_series(1, 1200) g;
			UPDATE child SET a = 1, b = 1 WHERE id BETWEEN 1001 AND 1100; DELETE FROM child WHERE id > `
		exec(t, writer, fill+"1101")
		_, err := writer.Exec(t.Context(), "COMMIT")
		require.Equal(t, `Key (a)=(1101) is not present in table "t".`, Detail(err))
		exec(t, writer, fill+"1100")
		require.Less(t, durationOf(t, writer, "COMMIT"), 300*time.Millisecond, "virtual time")
	})
}

// TestReferenceAfterEarlySearch lets a trigger insert a deleted key again, with a reference, after the early search has found none.
// The DELETE must succeed.
func TestReferenceAfterEarlySearch(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		s := connect(t, cluster.Start(t, cluster.Options{Nodes: 1}), 1)
		exec(t, s, `CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2);
			CREATE TABLE c (id int REFERENCES p); CREATE INDEX ON c (id); CREATE TABLE other (id int REFERENCES p ON DELETE CASCADE); INSERT INTO other VALUES (1);
			CREATE FUNCTION again() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO p VALUES (2); INSERT INTO c VALUES (2); RETURN old; END';
			CREATE TRIGGER again BEFORE DELETE ON other FOR EACH ROW EXECUTE FUNCTION again()`)
		exec(t, s, "DELETE FROM p")
		require.Equal(t, "[[2]]", fmt.Sprint(exec(t, s, "SELECT id FROM p JOIN c USING (id)")))
	})
}

func TestSizeAfterRollbackTo(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		_, s, _, _ := startSpilling(t)
		exec(t, s, "ANALYZE t")
		for i, undone := range []string{"DELETE FROM t", "TRUNCATE t CASCADE", "INSERT INTO t VALUES (0)"} {
			exec(t, s, fmt.Sprintf("BEGIN; DELETE FROM t WHERE id = %d; SAVEPOINT s; %s; ROLLBACK TO s; COMMIT", i+1, undone))
			require.Equal(t, fmt.Sprintf("[[%d]]", 999-i), fmt.Sprint(exec(t, s, "SELECT n_live_tup FROM pg_stat_user_tables WHERE relname = 't'")))
		}
	})
}

// TestSerializableCommitBesideOldReader has a reader whose transaction is older than the writer's, but whose snapshots are always new.
func TestSerializableCommitBesideOldReader(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, writer, reader, id := startSpilling(t)
		splitBefore(t, c, "child")
		separate(c, func(int, int) time.Duration { return 5 * time.Millisecond })
		moveLease(t, c, id, 2)
		exec(t, reader, "BEGIN; SELECT FROM t")
		exec(t, writer, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM child; UPDATE t SET v = 2")
		committed := make(chan error, 1)
		go func() {
			_, err := writer.Exec(t.Context(), "COMMIT")
			committed <- err
		}()
		for len(committed) == 0 {
			exec(t, reader, "SELECT v, pg_sleep(0.001) FROM t WHERE id = 1")
		}
		require.NoError(t, <-committed)
	})
}

// TestSpilledLocksEndTogether wakes a statement by the end of a large transaction. It must then find none of the transaction's rows locked.
func TestSpilledLocksEndTogether(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, writer, other, id := startSpilling(t)
		moveLease(t, c, id, 2) // the statement is faster than a round of consensus
		separate(c, func(int, int) time.Duration { return 10 * time.Millisecond })
		exec(t, other, `CREATE FUNCTION lock_rest() RETURNS bigint LANGUAGE sql AS $$
			SELECT FROM t WHERE id = 1 FOR UPDATE; SELECT count(*) FROM (SELECT FROM t FOR UPDATE NOWAIT) $$`)
		for _, end := range []string{"COMMIT", "ROLLBACK"} {
			exec(t, writer, "BEGIN; UPDATE t SET v = v + 1 WHERE id > 1; SELECT FROM t WHERE id = 1 FOR SHARE")
			waits, outcome := begun(t, other, "SELECT lock_rest()")
			require.True(t, waits)
			exec(t, writer, end)
			require.Equal(t, "SELECT 1", outcome(), end)
		}
	})
}

// TestConflictOfCopyNamesItsRow checks that the line of a COPY does not replace the explanation of its conflict.
func TestConflictOfCopyNamesItsRow(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		_, writer, other, _ := startSpilling(t)
		exec(t, writer, "BEGIN; INSERT INTO t VALUES (0)")
		exec(t, other, "SET lock_timeout = '1s'")
		var e *pgconn.PgError
		require.ErrorAs(t, copyIn(t, other, "COPY t (id) FROM STDIN", "0\n"), &e)
		require.Contains(t, e.Detail, `row (id)=(0) of table "t"`)
		require.Equal(t, "COPY t, line 1", e.Where)
	})
}

// TestSpilledInsertAfterWaitForDeletion inserts a key whose deletion commits while the statement waits for it. The transaction must not see
// the deleted row beside the new one.
func TestSpilledInsertAfterWaitForDeletion(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		_, writer, other, _ := startSpilling(t)
		for _, level := range []string{"REPEATABLE READ", "SERIALIZABLE"} {
			for _, row := range []string{"7, 0, -7", "-7, 0, 7"} { // it has the primary key or the code of the deleted row
				exec(t, writer, "BEGIN ISOLATION LEVEL "+level+"; SELECT FROM t WHERE id = 1")
				exec(t, other, "BEGIN; DELETE FROM t WHERE id = 7")
				waits, outcome := begun(t, writer, "INSERT INTO t SELECT g, 0, g FROM generate_series(2000, 4000) g UNION ALL SELECT "+row)
				require.True(t, waits)
				exec(t, other, "COMMIT")
				if tag := outcome(); tag != "40001" {
					require.Equal(t, "SERIALIZABLE INSERT 0 2002", level+" "+tag, row)
					require.Equal(t, [][]string{{"1"}}, exec(t, writer, "SELECT count(*) FROM t WHERE abs(id) = 7"), row)
					require.Equal(t, exec(t, writer, "SELECT id FROM t WHERE code + 0 = 7"), exec(t, writer, "SELECT id FROM t WHERE code = 7"), row)
				}
				exec(t, writer, "ROLLBACK")
				exec(t, other, "INSERT INTO t VALUES (7, 1, 7)")
			}
		}
	})
}
