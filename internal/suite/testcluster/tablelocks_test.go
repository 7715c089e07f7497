package testcluster

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/txn/locktable"
)

// nearAndFar calls f for sessions on node 1, and for sessions on other nodes. ddl is always on node 1. Each call has its own schema.
func nearAndFar(t *testing.T, f func(t *testing.T, ddl, a, b *Session)) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		for i, nodes := range [][2]int{{1, 1}, {2, 3}} {
			ddl, a, b := connect(t, c, 1), connect(t, c, nodes[0]), connect(t, c, nodes[1])
			exec(t, ddl, fmt.Sprintf("CREATE SCHEMA s%d", i))
			for _, s := range []*Session{ddl, a, b} {
				exec(t, s, fmt.Sprintf("SET search_path = s%d", i))
			}
			f(t, ddl, a, b)
		}
	})
}

// atOnce runs a statement that must succeed without a wait.
func atOnce(t *testing.T, s *Session, text string) {
	t.Helper()
	waits, outcome := begun(t, s, text)
	require.False(t, waits, text)
	require.NotRegexp(t, `^\d`, outcome(), text)
}

// blocked starts a statement that must wait.
func blocked(t *testing.T, s *Session, text string) (outcome func() string) {
	t.Helper()
	waits, outcome := begun(t, s, text)
	require.True(t, waits, text)
	return outcome
}

// TestWriteAfterLightChange lets a transaction read beside a change that excludes only writers. Its write then waits for the
// change, and must obey it. Some of the writes reach the changed table only indirectly.
func TestWriteAfterLightChange(t *testing.T) {
	const schema = `CREATE TABLE r (id int PRIMARY KEY, v int); CREATE TABLE c (id int, u int, r int REFERENCES r ON UPDATE CASCADE);
		CREATE TABLE p (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1, 3);
		CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2, 4); CREATE TABLE rest PARTITION OF p DEFAULT; CREATE TABLE p9 (LIKE p);
		CREATE TABLE below (id int, p int REFERENCES p ON DELETE SET NULL ON UPDATE CASCADE);
		CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''no''; END';
		CREATE FUNCTION rekey() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.id = 7; RETURN new; END';
		CREATE TRIGGER rekey BEFORE UPDATE ON r FOR EACH ROW EXECUTE FUNCTION rekey();
		INSERT INTO r VALUES (1, 1), (2, 2); INSERT INTO c VALUES (1, 1, 1); INSERT INTO p VALUES (1, 1), (2, 1); INSERT INTO below VALUES (1, 2)`
	refuse := func(event, table string) string {
		return "CREATE TRIGGER refuse BEFORE " + event + " ON " + table + " FOR EACH ROW EXECUTE FUNCTION refuse()"
	}
	nearAndFar(t, func(t *testing.T, ddl, a, _ *Session) {
		for _, tc := range []struct{ change, write, want string }{
			{refuse("INSERT", "c"), "INSERT INTO c VALUES (2, 2)", "P0001"},
			{"CREATE UNIQUE INDEX ON c (u)", "INSERT INTO c VALUES (2, 1)", "23505"},
			{"ALTER TABLE c ADD FOREIGN KEY (u) REFERENCES r NOT VALID", "INSERT INTO c VALUES (2, 9)", "23503"},
			{"ALTER TABLE c ADD FOREIGN KEY (u) REFERENCES p", "DELETE FROM p1", "23503"},
			{"CREATE UNIQUE INDEX ON p1 (v)", "INSERT INTO p VALUES (3, 1)", "23505"},
			{"CREATE UNIQUE INDEX ON p2 (v)", "UPDATE p SET id = 4 WHERE id = 1", "23505"},
			{"CREATE UNIQUE INDEX ON p2 (v)", "MERGE INTO p USING r ON p.id = 1 AND r.id = 1 WHEN NOT MATCHED THEN INSERT VALUES (4, 1)", "23505"},
			{refuse("UPDATE", "below"), "DELETE FROM p2", "P0001"},
			{refuse("UPDATE", "c"), "UPDATE r SET v = 5 WHERE id = 1", "P0001"},
			{"ALTER TABLE p ATTACH PARTITION p9 FOR VALUES IN (9)", "INSERT INTO rest VALUES (9, 9)", "23514"},
		} {
			exec(t, ddl, schema)
			exec(t, a, "BEGIN; SELECT FROM r, c, below; SELECT FROM p WHERE id IN (1, 2)")
			atOnce(t, ddl, "BEGIN; "+tc.change)
			outcome := blocked(t, a, tc.write)
			exec(t, ddl, "COMMIT")
			require.Equal(t, tc.want, outcome(), "%s after %s", tc.write, tc.change)
			exec(t, a, "ROLLBACK")
			exec(t, ddl, "DROP TABLE r, c, p, p9, below CASCADE; DROP FUNCTION refuse, rekey")
		}
	})
}

// TestSnapshotBesideNewIndex creates indexes while a transaction keeps an older snapshot of the table. It must neither fail nor
// miss rows.
func TestSnapshotBesideNewIndex(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, _ *Session) {
		exec(t, ddl, "CREATE TABLE t (id int PRIMARY KEY, v int, w int); INSERT INTO t SELECT g, g, g FROM generate_series(1, 1100) g; ANALYZE t")
		exec(t, a, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t")
		exec(t, ddl, "DELETE FROM t WHERE id = 5")
		for column, create := range map[string]string{"v": "CREATE INDEX", "w": "CREATE INDEX CONCURRENTLY"} {
			exec(t, ddl, create+" ON t ("+column+")")
			query := "SELECT id FROM t WHERE " + column + " = 5"
			require.Empty(t, exec(t, ddl, query))
			require.Equal(t, [][]string{{"5"}}, exec(t, a, query), create)
		}
		exec(t, a, "COMMIT")
	})
}

// TestValidateBesideWriters validates constraints while another transaction writes. It must see the writes of its own transaction.
func TestValidateBesideWriters(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, _ *Session) {
		exec(t, ddl, "CREATE TABLE r (id int PRIMARY KEY); CREATE TABLE t (v int); INSERT INTO r VALUES (1); INSERT INTO t VALUES (1), (-1)")
		exec(t, ddl, "ALTER TABLE t ADD CONSTRAINT k CHECK (v > 0) NOT VALID, ADD CONSTRAINT f FOREIGN KEY (v) REFERENCES r NOT VALID")
		for name, code := range map[string]string{"k": "23514", "f": "23503"} {
			validate := "ALTER TABLE t VALIDATE CONSTRAINT " + name
			exec(t, a, "BEGIN; DELETE FROM t WHERE v < 0")
			waits, outcome := begun(t, ddl, "BEGIN; "+validate)
			require.False(t, waits)
			require.Equal(t, code, outcome())
			exec(t, a, "ROLLBACK")
			exec(t, ddl, "ROLLBACK")
			atOnce(t, ddl, "BEGIN; COMMENT ON TABLE t IS 'x'; DELETE FROM t WHERE v < 0; "+validate)
			exec(t, ddl, "ROLLBACK")
		}
	})
}

// TestNoQueueBehindWaitingChange checks that others use a table while a change waits for it, but not while LOCK TABLE does.
func TestNoQueueBehindWaitingChange(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE t (id int)")
		for _, s := range []*Session{ddl, a} {
			exec(t, s, "SET default_transaction_isolation = 'read committed'")
		}
		exec(t, a, "BEGIN; TABLE t")
		exec(t, ddl, "BEGIN; SELECT 1") // so that the server cannot repeat the next statement
		changed := blocked(t, ddl, "ALTER TABLE t ADD v int")
		atOnce(t, b, "TABLE t")
		atOnce(t, b, "INSERT INTO t VALUES (1)")
		atOnce(t, a, "CREATE INDEX ON t (id)")
		exec(t, a, "COMMIT")
		require.Equal(t, "ALTER TABLE", changed())
		read := blocked(t, b, "TABLE t")
		exec(t, ddl, "COMMIT")
		require.Equal(t, "SELECT 1", read())

		exec(t, a, "BEGIN; TABLE t")
		exec(t, ddl, "BEGIN; SAVEPOINT s")
		locked := blocked(t, ddl, "LOCK t")
		read = blocked(t, b, "TABLE t")
		atOnce(t, a, "INSERT INTO t VALUES (2)")
		exec(t, a, "ALTER TABLE t ADD w int; COMMIT") // the lock lets its holder pass
		require.Equal(t, "LOCK TABLE", locked())
		exec(t, ddl, "ROLLBACK")
		require.Regexp(t, "^SELECT", read())

		exec(t, ddl, "BEGIN; SAVEPOINT s; TRUNCATE t; ROLLBACK TO s")
		atOnce(t, b, "TABLE t")
		exec(t, ddl, "COMMIT")
	})
}

// TestCycleThroughQueue closes a cycle in which a request only queues behind another one. Nobody must be aborted.
func TestCycleThroughQueue(t *testing.T) {
	nearAndFar(t, func(t *testing.T, strong, a, b *Session) {
		exec(t, strong, "CREATE TABLE t (id int); CREATE TABLE u (id int)")
		for _, lock := range []struct{ shared, exclusive string }{
			{"TABLE t", "LOCK t"},
			{"SELECT pg_advisory_xact_lock_shared(1)", "SELECT pg_advisory_xact_lock(1)"},
		} {
			exec(t, a, "BEGIN; "+lock.shared)
			exec(t, b, "BEGIN; LOCK u")
			exec(t, strong, "BEGIN; SELECT 1") // so that the server cannot repeat the next statement
			locked := blocked(t, strong, lock.exclusive)
			read := blocked(t, a, "TABLE u")
			exec(t, b, lock.shared+"; COMMIT")
			require.Equal(t, "SELECT 0", read())
			exec(t, a, "COMMIT")
			require.NotRegexp(t, `^\d`, locked())
			exec(t, strong, "COMMIT")
		}
	})
}

// TestCycleOfUpgrades lets two holders of a shared lock ask for the exclusive one. PostgreSQL fails the second request before it waits. Across
// nodes, it waits for a probe, but not for the delay that precedes the probes of row locks.
func TestCycleOfUpgrades(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE t (id int)")
		for _, pair := range [][2]*Session{{a, b}, {b, a}, {ddl, a}, {b, ddl}} {
			older, younger := pair[0], pair[1]
			exec(t, older, "BEGIN; LOCK t IN ACCESS SHARE MODE")
			exec(t, younger, "BEGIN; LOCK t IN ACCESS SHARE MODE")
			locked := blocked(t, older, "LOCK t")
			began := time.Now()
			_, err := younger.Exec(t.Context(), "LOCK t")
			require.Equal(t, "40P01", SQLState(err))
			require.Less(t, time.Since(began), locktable.DefaultProbeAfter) // virtual time
			require.Equal(t, "LOCK TABLE", locked())
			exec(t, older, "COMMIT")
			exec(t, younger, "ROLLBACK")
		}
	})
}

// TestChangeAmongOverlappingReaders checks that a change gets its lock although the table is never free.
func TestChangeAmongOverlappingReaders(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE t (id int)")
		var done atomic.Bool
		var wg sync.WaitGroup
		for _, s := range []*Session{a, b} {
			wg.Go(func() {
				for !done.Load() {
					if _, err := s.Exec(t.Context(), "BEGIN; TABLE t; SELECT pg_sleep(0.6); COMMIT"); err != nil {
						t.Error(err)
						return
					}
				}
			})
			time.Sleep(300 * time.Millisecond) // virtual time
		}
		_, err := ddl.Exec(t.Context(), "SET lock_timeout = '10s'; ALTER TABLE t ADD v int")
		done.Store(true)
		wg.Wait()
		require.NoError(t, err)
	})
}

// TestConcurrentLightChanges checks that two changes of one table both take effect.
func TestConcurrentLightChanges(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE t (u int, v int)")
		exec(t, ddl, "BEGIN; CREATE INDEX ON t (u)")
		second := blocked(t, a, "BEGIN; CREATE INDEX ON t (v)")
		exec(t, ddl, "COMMIT")
		require.Equal(t, "CREATE INDEX", second())
		exec(t, a, "COMMIT")
		require.Equal(t, [][]string{{"2"}}, exec(t, b, "SELECT count(*) FROM pg_index WHERE indrelid = 't'::regclass"))
	})
}

// TestPreparedLightChange checks that a prepared transaction keeps the level of its lock, and the entries of its index.
func TestPreparedLightChange(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "ALTER SYSTEM SET max_prepared_transactions = 5")
		exec(t, ddl, "CREATE TABLE t (v int); INSERT INTO t VALUES (1)")
		exec(t, ddl, "BEGIN; CREATE UNIQUE INDEX ON t (v); PREPARE TRANSACTION 'x'")
		atOnce(t, a, "BEGIN; TABLE t")
		outcome := blocked(t, a, "INSERT INTO t VALUES (1)")
		time.Sleep(20 * time.Second) // virtual time, in which the nodes look for abandoned data
		exec(t, b, "COMMIT PREPARED 'x'")
		require.Equal(t, "23505", outcome())
		exec(t, a, "ROLLBACK")
	})
}

// copyIn runs COPY FROM STDIN. PgConn.CopyFrom would wait for a mutex, which stops virtual time.
func copyIn(t *testing.T, s *Session, text, data string) (err error) {
	f := s.conn.Frontend()
	f.Send(&pgproto3.Query{String: text})
	require.NoError(t, f.Flush())
	for {
		msg, failure := s.conn.ReceiveMessage(t.Context())
		require.NoError(t, failure)
		switch msg := msg.(type) {
		case *pgproto3.CopyInResponse:
			f.Send(&pgproto3.CopyData{Data: []byte(data)})
			f.Send(&pgproto3.CopyDone{})
			require.NoError(t, f.Flush())
		case *pgproto3.ErrorResponse:
			err = pgconn.ErrorResponseToPgError(msg)
		case *pgproto3.ReadyForQuery:
			return err
		}
	}
}

// TestRoutineAndCopyAfterChange lets statements of a routine, and COPY, wait for a change. They must continue with the new version.
func TestRoutineAndCopyAfterChange(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, _ *Session) {
		exec(t, ddl, `CREATE TABLE t (v int); CREATE TABLE log (v int); INSERT INTO log VALUES (1);
			CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (new.v); RETURN new; END';
			CREATE TRIGGER note BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION note()`)
		for _, write := range []string{"INSERT INTO t VALUES (1)", "DO 'BEGIN EXECUTE ''INSERT INTO log VALUES (1)''; END'", "COPY"} {
			exec(t, a, "BEGIN; TABLE log")
			exec(t, ddl, "BEGIN; CREATE UNIQUE INDEX i ON log (v)")
			var wg sync.WaitGroup
			wg.Go(func() {
				time.Sleep(time.Second) // virtual time
				_, err := ddl.Exec(t.Context(), "COMMIT")
				assert.NoError(t, err)
			})
			var err error
			if write == "COPY" {
				err = copyIn(t, a, "COPY log FROM STDIN", "1\n")
			} else {
				_, err = a.Exec(t.Context(), write)
			}
			wg.Wait()
			assert.Equal(t, "23505", SQLState(err), write)
			exec(t, a, "ROLLBACK")
			exec(t, ddl, "DROP INDEX i")
		}
	})
}

// TestCycleThroughPause closes a cycle while a change blocks new users for a moment. Nobody must be aborted.
func TestCycleThroughPause(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		for node := 1; node <= 3; node++ { // one of them has the locks on rows
			ddl, first, a, b := connect(t, c, 1), connect(t, c, 1), connect(t, c, node), connect(t, c, node)
			exec(t, ddl, "CREATE TABLE t (id int); CREATE TABLE u (id int); INSERT INTO u VALUES (1)")
			exec(t, first, "BEGIN; TABLE t")
			exec(t, ddl, "BEGIN; SELECT 1") // so that the server cannot repeat the next statement
			changed := blocked(t, ddl, "ALTER TABLE t ADD v int")
			exec(t, a, "BEGIN; TABLE t")
			exec(t, b, "BEGIN; SELECT FROM u FOR UPDATE")
			exec(t, first, "COMMIT")
			var wg sync.WaitGroup
			for s, text := range map[*Session]string{b: "SELECT pg_sleep(0.02); TABLE t", a: "SELECT pg_sleep(0.03); SELECT FROM u FOR UPDATE"} {
				wg.Go(func() {
					_, err := s.Exec(t.Context(), text+"; COMMIT")
					assert.NoError(t, err)
				})
			}
			wg.Wait()
			require.Equal(t, "ALTER TABLE", changed())
			exec(t, ddl, "DROP TABLE t, u; COMMIT")
		}
	})
}

// TestChangeByLateUser lets a transaction change a table that it has begun to use while another change was waiting.
func TestChangeByLateUser(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE t (id int)")
		exec(t, b, "BEGIN; TABLE t")
		exec(t, ddl, "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT 1") // so that the server cannot repeat the next statement
		changed := blocked(t, ddl, "ALTER TABLE t ADD v int")
		exec(t, a, "BEGIN; TABLE t")
		exec(t, b, "COMMIT; SELECT pg_sleep(1)")
		atOnce(t, a, "CREATE INDEX ON t (id)")
		exec(t, a, "COMMIT")
		require.Equal(t, "ALTER TABLE", changed())
		exec(t, ddl, "COMMIT")
		require.Equal(t, [][]string{{"1"}}, exec(t, b, "SELECT count(v) + (SELECT count(*) FROM pg_index WHERE indrelid = 't'::regclass) FROM t"))
	})
}

// TestForeignKeyWaitsWithoutLock checks that ADD FOREIGN KEY blocks neither table while it waits for the other.
func TestForeignKeyWaitsWithoutLock(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE r (id int PRIMARY KEY); CREATE TABLE t (id int)")
		for i, order := range [][2]string{{"r", "t"}, {"t", "r"}} {
			insert := func(table string, n int) string { return fmt.Sprintf("INSERT INTO %s VALUES (%d)", table, 10*i+n) }
			exec(t, a, "BEGIN; "+insert(order[0], 1))
			exec(t, ddl, "BEGIN; SELECT 1") // so that the server cannot repeat the next statement
			added := blocked(t, ddl, "ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES r NOT VALID")
			atOnce(t, b, insert(order[1], 2))
			atOnce(t, a, insert(order[1], 1))
			exec(t, a, "COMMIT")
			require.Equal(t, "ALTER TABLE", added())
			exec(t, ddl, "ROLLBACK")
		}
	})
}

// TestForeignKeyAmongOverlappingWriters checks that ADD FOREIGN KEY gets its locks and aborts nobody, although the tables are never
// free. The writers need the second table to end.
func TestForeignKeyAmongOverlappingWriters(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE r (id int PRIMARY KEY); CREATE TABLE t (id int)")
		var done atomic.Bool
		var wg sync.WaitGroup
		for _, s := range []*Session{a, b} {
			wg.Go(func() {
				for !done.Load() {
					for _, text := range []string{"BEGIN; DELETE FROM r", "SELECT pg_sleep(0.04)", "DELETE FROM t", "COMMIT"} {
						_, err := s.Exec(t.Context(), text)
						assert.NoError(t, err)
					}
				}
			})
			time.Sleep(20 * time.Millisecond) // virtual time
		}
		exec(t, ddl, "BEGIN; SET LOCAL lock_timeout = '2s'; SELECT 1")
		_, err := ddl.Exec(t.Context(), "ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES r NOT VALID")
		done.Store(true)
		exec(t, ddl, "ROLLBACK")
		wg.Wait()
		require.NoError(t, err)
	})
}

// TestChangeAfterLockTable checks that a change sees the rows that were committed between its snapshot and LOCK TABLE.
func TestChangeAfterLockTable(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, _ *Session) {
		exec(t, ddl, "CREATE TABLE t (v int); CREATE TABLE u (v int)")
		for _, level := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
			exec(t, ddl, "BEGIN ISOLATION LEVEL "+level+"; TABLE u")
			exec(t, a, "INSERT INTO t VALUES (-1)")
			exec(t, ddl, "LOCK t")
			_, err := ddl.Exec(t.Context(), "ALTER TABLE t ADD CHECK (v > 0)")
			assert.Equal(t, "23514", SQLState(err), level)
			exec(t, ddl, "ROLLBACK; DELETE FROM t")
		}
	})
}

// TestValidateWaitsForEarlierWriter validates a foreign key that a writer of the referenced table does not know.
func TestValidateWaitsForEarlierWriter(t *testing.T) {
	nearAndFar(t, func(t *testing.T, ddl, a, b *Session) {
		exec(t, ddl, "CREATE TABLE r (id int PRIMARY KEY); CREATE TABLE t (id int); INSERT INTO r VALUES (1); INSERT INTO t VALUES (1)")
		exec(t, a, "BEGIN ISOLATION LEVEL READ COMMITTED; DELETE FROM r WHERE id = 2")
		added := blocked(t, ddl, "ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES r")
		exec(t, b, "BEGIN; INSERT INTO t VALUES (NULL)")
		validated := blocked(t, b, "ALTER TABLE t VALIDATE CONSTRAINT f")
		exec(t, a, "COMMIT")
		require.Equal(t, "ALTER TABLE", validated())
		exec(t, b, "COMMIT")
		require.Equal(t, "ALTER TABLE", added())
	})
}

// TestRowKeysBesideOldSnapshot uses the keys of rows with an old snapshot and with a new one after CREATE INDEX. Either may be the
// first to use the new version.
func TestRowKeysBesideOldSnapshot(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		ddl, old, fresh := connect(t, c, 1), connect(t, c, 2), connect(t, c, 2)
		exec(t, ddl, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 2)")
		const query = "SELECT ctid, * FROM t"
		for _, order := range [][]*Session{{old, fresh}, {fresh, old}} {
			want := exec(t, old, "BEGIN ISOLATION LEVEL REPEATABLE READ; "+query)
			exec(t, ddl, "CREATE INDEX ON t (v)")
			for _, s := range order {
				assert.Equal(t, want, exec(t, s, query))
			}
			require.Equal(t, [][]string{{"1"}}, exec(t, fresh, "UPDATE t SET v = v + 1 RETURNING id"))
			exec(t, old, "COMMIT")
		}
	})
}

// remoteCalls starts a cluster whose gateway node sends calls of append_count to node 2. The function reads the table other, waits for the row of
// gate, and then adds the number of rows to log. The plan of a call shows none of these tables.
func remoteCalls(t *testing.T) (c *cluster.Cluster, caller *Session) {
	c, caller = withGatewayNode(t, cluster.Options{})
	exec(t, caller, `CREATE TABLE gate AS SELECT 0 AS v; CREATE TABLE other AS SELECT 0 AS v; CREATE TABLE log (n bigint);
		CREATE FUNCTION append_count() RETURNS int LANGUAGE plpgsql AS $$
		DECLARE seen int := (SELECT v FROM other);
		BEGIN
			PERFORM FROM gate FOR UPDATE;
			INSERT INTO log SELECT count(*) FROM log;
			RETURN seen;
		END $$`)
	replicated(t, c, 2)
	tables := splitBefore(t, c, "gate")
	moveAllLeases(t, c, 1)
	moveLease(t, c, tables, 2)
	exec(t, caller, "SET default_transaction_isolation = 'read committed'")
	for range 5 {
		exec(t, caller, "BEGIN; SELECT append_count(); ROLLBACK")
	}
	return c, caller
}

// TestTableLockBehindAnswer lets another transaction lock a table, use it and commit while the answer of a remote executor is on its way.
// One of the two must see the row of the other.
func TestTableLockBehindAnswer(t *testing.T) {
	for _, lockerNode := range []int{1, 2} {
		Simulate(t, func(t *testing.T) {
			c, caller := remoteCalls(t)
			locker := connect(t, c, lockerNode)
			exec(t, caller, "BEGIN")
			c.Net.Slow(cluster.HostName(2), cluster.HostName(gatewayNode), 200*time.Millisecond)
			var wg sync.WaitGroup
			wg.Go(func() {
				_, err := caller.Exec(t.Context(), "SELECT append_count(); COMMIT")
				assert.NoError(t, err)
			})
			time.Sleep(20 * time.Millisecond)
			exec(t, locker, "BEGIN; LOCK log IN SHARE ROW EXCLUSIVE MODE; INSERT INTO log SELECT count(*) FROM log; COMMIT")
			wg.Wait()
			require.Equal(t, [][]string{{"0"}, {"1"}}, exec(t, locker, "SELECT n FROM log ORDER BY n"))
		})
	}
}

// TestTableLockAfterRowLock lets a remote executor wait for a row, and then meet a table lock. The statement must not start again, because it
// would then see a commit that came after its first read.
func TestTableLockAfterRowLock(t *testing.T) {
	const lock = "LOCK log IN SHARE MODE"
	for name, tc := range map[string]struct {
		// The caller runs before, and the holder of the row runs holds. A third session begins queues, and commits last.
		before, holds, queues string
	}{
		"of the row's holder":       {holds: lock},
		"of a third transaction":    {queues: lock},
		"of the caller":             {before: lock},
		"that waits for the caller": {before: "DELETE FROM log", queues: lock},
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c, caller := remoteCalls(t)
				holder, third := connect(t, c, 1), connect(t, c, 3)
				c.Net.Slow(cluster.HostName(1), cluster.HostName(gatewayNode), 20*time.Millisecond) // the gateway learns of a release last
				exec(t, caller, "BEGIN; "+tc.before)
				exec(t, holder, "BEGIN; UPDATE other SET v = 1; UPDATE gate SET v = 1; "+tc.holds)
				var wg sync.WaitGroup
				wg.Go(func() {
					rows, err := caller.Exec(t.Context(), "SELECT append_count()")
					assert.NoError(t, err)
					assert.Equal(t, [][]string{{"0"}}, rows)
					_, err = caller.Exec(t.Context(), "COMMIT")
					assert.NoError(t, err)
				})
				time.Sleep(time.Second)
				_, queued := begun(t, third, "BEGIN; "+tc.queues)
				exec(t, holder, "COMMIT")
				time.Sleep(3 * time.Second)
				require.NotRegexp(t, `^\d`, queued())
				exec(t, third, "COMMIT")
				wg.Wait()
			})
		})
	}
}

// TestDeadlockAtRemoteExecutor lets a remote executor wait for a table whose holder waits for the executor's row. Neither may wait forever.
func TestDeadlockAtRemoteExecutor(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, caller := remoteCalls(t)
		locker := connect(t, c, 1)
		exec(t, locker, "BEGIN; LOCK log IN SHARE MODE")
		exec(t, caller, "BEGIN")
		called := blocked(t, caller, "SELECT append_count()")
		_, err := locker.Exec(t.Context(), "UPDATE gate SET v = 1; COMMIT")
		if err != nil { // the statement has started again on its gateway, and closed the same cycle there
			require.Equal(t, "40P01", SQLState(err))
		}
		require.Contains(t, []string{"SELECT 1", "40P01"}, called())
	})
}

// TestDiscardedAnswerKeepsNoTable lets a table lock come while the answer of a remote executor is on its way. The statement starts again, and
// waits for log. It must not keep the lock on a table that it would write only afterwards.
func TestDiscardedAnswerKeepsNoTable(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, caller := remoteCalls(t)
		const call = "DO 'BEGIN PERFORM append_count(); UPDATE other SET v = 1; END'"
		exec(t, caller, "BEGIN")
		exec(t, caller, call)
		exec(t, caller, "ROLLBACK; BEGIN")
		locker := connect(t, c, 1)
		c.Net.Slow(cluster.HostName(2), cluster.HostName(gatewayNode), 200*time.Millisecond)
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() {
			_, err := caller.Exec(t.Context(), call)
			assert.NoError(t, err)
		})
		time.Sleep(20 * time.Millisecond)
		exec(t, locker, "BEGIN; LOCK log IN SHARE MODE")
		time.Sleep(3 * time.Second)
		_, err := locker.Exec(t.Context(), "LOCK other IN SHARE MODE; COMMIT")
		assert.NoError(t, err)
	})
}

// TestLockTimeoutBehindAnswer checks that a gateway obeys lock_timeout while it waits to take over the tables of a remote executor.
func TestLockTimeoutBehindAnswer(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, caller := remoteCalls(t)
		holder, locker := connect(t, c, 1), connect(t, c, 3)
		exec(t, holder, "BEGIN; UPDATE gate SET v = 1")
		exec(t, caller, "BEGIN; SET LOCAL lock_timeout = '50ms'")
		start := time.Now()
		var wg sync.WaitGroup
		wg.Go(func() {
			time.Sleep(10 * time.Millisecond)
			_, err := locker.Exec(t.Context(), "BEGIN; LOCK other")
			assert.NoError(t, err)
		})
		wg.Go(func() {
			time.Sleep(30 * time.Millisecond)
			_, err := holder.Exec(t.Context(), "COMMIT")
			assert.NoError(t, err)
		})
		_, err := caller.Exec(t.Context(), "SELECT append_count()")
		assert.Equal(t, "55P03", SQLState(err))
		assert.Less(t, time.Since(start), 200*time.Millisecond)
		wg.Wait()
	})
}

// TestExecutorWithoutCatalogLease leaves a remote executor only a slow link to its gateway, so that its node loses the catalog lease. LOCK TABLE
// does not wait for such a node. The gateway must not use the answer.
func TestExecutorWithoutCatalogLease(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, caller := remoteCalls(t)
		exec(t, caller, `CREATE FUNCTION slow_count(seconds int) RETURNS void LANGUAGE plpgsql AS
			'BEGIN INSERT INTO log SELECT count(*) FROM log; PERFORM pg_sleep(seconds); END'`)
		for range 5 {
			exec(t, caller, "BEGIN; SELECT slow_count(0); ROLLBACK")
		}
		locker := connect(t, c, 1)
		exec(t, caller, "BEGIN")
		called := blocked(t, caller, "SELECT slow_count(20)")
		executor, gateway := cluster.HostName(2), cluster.HostName(gatewayNode)
		c.Net.Partition([]string{executor}, []string{cluster.HostName(1), cluster.HostName(3)})
		c.Net.Slow(executor, gateway, 800*time.Millisecond)
		c.Net.Slow(gateway, executor, 800*time.Millisecond)
		time.Sleep(12 * time.Second)
		atOnce(t, locker, "BEGIN; LOCK log IN SHARE ROW EXCLUSIVE MODE; INSERT INTO log SELECT count(*) FROM log; COMMIT")
		require.Equal(t, "SELECT 1", called())
		exec(t, caller, "COMMIT")
		c.Heal()
		require.Equal(t, [][]string{{"0"}, {"1"}}, exec(t, locker, "SELECT n FROM log ORDER BY n"))
	})
}

// TestTablesOfRemotePart lets the check of a domain read a table, in a part of a plan that would otherwise run on another node. The transaction
// must keep its lock on that table.
func TestTablesOfRemotePart(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, reader := withGatewayNode(t, cluster.Options{})
		exec(t, reader, `CREATE TABLE a AS SELECT generate_series(1, 5000) v; CREATE TABLE b AS TABLE a; CREATE TABLE bound AS SELECT 0 AS v; ANALYZE;
			CREATE FUNCTION allowed(x int) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN x > 1 OR x > (SELECT v FROM bound); END';
			CREATE DOMAIN checked AS int CHECK (allowed(VALUE))`)
		replicated(t, c, 2)
		splitBefore(t, c, "a")
		b := splitBefore(t, c, "b")
		moveAllLeases(t, c, 1)
		moveLease(t, c, b, 2)
		const query = "SELECT sum(v) FROM a UNION ALL SELECT sum(v::checked) FROM b"
		exec(t, reader, "BEGIN; SET LOCAL spanlite.remote_execution = off; "+query+"; COMMIT") // finds the leaseholders
		exec(t, reader, "BEGIN; INSERT INTO a VALUES (1)")                                     // otherwise a follower would run the whole query
		require.Contains(t, exec(t, reader, "EXPLAIN SELECT sum(v) FROM a UNION ALL SELECT sum(v) FROM b"), []string{"        Runs On: n2"})
		exec(t, reader, query)
		_, err := connect(t, c, 1).Exec(t.Context(), "BEGIN; LOCK bound NOWAIT; COMMIT")
		require.Equal(t, "55P03", SQLState(err))
	})
}

// TestTableLockBesideHangingDisk locks a table while the disk of another node hangs. That node keeps its catalog lease and serves its clients,
// so it must get the lock, and the lock must not wait for the disk.
func TestTableLockBesideHangingDisk(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		ddl, stalled := connect(t, c, 1), connect(t, c, 2)
		exec(t, ddl, "CREATE TABLE t (id int)")
		exec(t, stalled, "SET default_transaction_isolation = 'read committed'")
		replicated(t, c, 2)
		moveAllLeases(t, c, 1)
		c.Stall(2)
		defer c.Unstall(2)
		time.Sleep(12 * time.Second)
		atOnce(t, ddl, "BEGIN; LOCK t")
		read := blocked(t, stalled, "TABLE t")
		atOnce(t, ddl, "INSERT INTO t VALUES (1); COMMIT")
		require.Equal(t, "SELECT 1", read())
		atOnce(t, ddl, "ALTER TABLE t ADD w int")
		atOnce(t, stalled, "SELECT w FROM t")
	})
}
