package testcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// execDuringCommit runs text in session s. When it waits for a lock, the open transaction of session other commits.
func execDuringCommit(t *testing.T, s *Session, text string, other *Session) error {
	done := make(chan error)
	go func() {
		_, err := s.Exec(t.Context(), text)
		done <- err
	}()
	require.Eventually(t, func() bool { return len(exec(t, other, "SELECT FROM pg_locks WHERE NOT granted")) > 0 }, time.Minute, time.Millisecond)
	exec(t, other, "COMMIT")
	return <-done
}

// TestHeldCursorPreventsRepetition lets a transaction meet a conflict after it has used the cursor of an earlier one. A rollback does not
// restore that cursor, so a second attempt would skip a row, or miss the cursor.
func TestHeldCursorPreventsRepetition(t *testing.T) {
	const update = "UPDATE t SET v = v + 10"
	for name, text := range map[string]string{
		"message":   "FETCH c; SELECT FROM t; " + update,
		"function":  "DO $$DECLARE c refcursor := 'c'; n int; BEGIN FETCH c INTO n; PERFORM FROM t; UPDATE t SET v = v + n; END$$",
		"close":     "CLOSE c; SELECT FROM t; " + update,
		"close all": "SELECT name FROM pg_cursors; CLOSE ALL; SELECT FROM t; " + update,
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, cluster.Options{Nodes: 1})
				s, other := connect(t, c, 1), connect(t, c, 1)
				exec(t, s, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)")
				exec(t, s, "SET default_transaction_isolation = 'repeatable read'")
				exec(t, s, "DECLARE c CURSOR WITH HOLD FOR VALUES (10), (20)")
				exec(t, other, "BEGIN; UPDATE t SET v = 1")
				err := execDuringCommit(t, s, text, other)
				require.Equal(t, "40001", SQLState(err), "error %v, table %v", err, exec(t, other, "TABLE t"))
			})
		})
	}
}

// TestHeldCursorForgetsSavepoints checks that the savepoints of later transactions do not close a cursor that was declared after a savepoint.
func TestHeldCursorForgetsSavepoints(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		s := connect(t, cluster.Start(t, cluster.Options{Nodes: 1}), 1)
		exec(t, s, "BEGIN; SAVEPOINT a; DECLARE c CURSOR WITH HOLD FOR VALUES (1); COMMIT")
		exec(t, s, "BEGIN; SAVEPOINT b; ROLLBACK TO b; COMMIT")
		require.Equal(t, [][]string{{"1"}}, exec(t, s, "FETCH c"))
	})
}

// TestCursorFailsAfterLosingRows catches the error of a cursor that cannot store its rows. The next fetch must fail, and not skip these rows.
func TestCursorFailsAfterLosingRows(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		s := connect(t, cluster.Start(t, cluster.Options{Nodes: 1}), 1)
		exec(t, s, "SET work_mem = '64kB'; SET temp_file_limit = '64kB'")
		_, err := s.Exec(t.Context(), `DO $$
			DECLARE
				c CURSOR FOR SELECT g, repeat('x', 200) || g FROM generate_series(1, 9000) g WHERE g % 3 <> 0;
				r record; n int := 0;
			BEGIN
				OPEN c;
				LOOP
					BEGIN
						FETCH c INTO r;
						EXIT WHEN NOT FOUND;
						n := n + 1;
					EXCEPTION WHEN configuration_limit_exceeded THEN
						RAISE NOTICE 'the cursor has lost rows';
					END;
				END LOOP;
				RAISE 'the cursor has ended after % of 6000 rows', n;
			END$$`)
		require.Equal(t, "55000", SQLState(err), "%v", err)
	})
}

// TestRepetitionRestoresSession lets a function meet a conflict after it has changed the session. The second attempt must begin like the first.
func TestRepetitionRestoresSession(t *testing.T) {
	for name, c := range map[string]struct{ change, code string }{
		"setting":       {change: "PERFORM set_config('app.busy', 'yes', true)"},
		"whole session": {change: "SET app.busy = 'yes'"},
		"role":          {change: "SET LOCAL ROLE clerk"},
		"search path":   {change: "SET LOCAL search_path = pg_catalog, public"},
		"new setting":   {change: "SET app.new = 1"},
		"currval":       {change: "PERFORM nextval('s')"},
		"setval":        {change: "PERFORM setval('s', 7)", code: "40001"},
		"PREPARE":       {change: "EXECUTE 'PREPARE p AS SELECT'", code: "40001"},
	} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				nodes := cluster.Start(t, cluster.Options{Nodes: 1})
				s, other := connect(t, nodes, 1), connect(t, nodes, 1)
				exec(t, s, "CREATE TABLE t (k int PRIMARY KEY, v text); INSERT INTO t VALUES (1, ''); CREATE ROLE clerk; GRANT ALL ON t TO clerk")
				exec(t, s, "CREATE SEQUENCE s; GRANT ALL ON s TO clerk; SELECT nextval('s')")
				exec(t, s, `CREATE FUNCTION state() RETURNS text RETURN concat(current_user, current_setting('search_path'), current_setting('app.busy'),
					current_setting('app.new', true) IS NULL, currval('s'))`)
				exec(t, s, "SET default_transaction_isolation = 'repeatable read'; SET app.busy = 'no'")
				want := exec(t, s, "SELECT state()")
				exec(t, other, "BEGIN; UPDATE t SET v = 'other'")
				text := "DO $$DECLARE seen text := state(); BEGIN PERFORM FROM t; " + c.change + "; UPDATE t SET v = seen; END$$"
				if err := execDuringCommit(t, s, text, other); c.code != "" {
					require.Equal(t, c.code, SQLState(err), err)
				} else {
					require.NoError(t, err)
					require.Equal(t, want, exec(t, s, "SELECT v FROM t"))
				}
			})
		})
	}
}

// TestCurrentOfFollowsRow gives the row of a cursor another key, and gives its old key to a second row.
func TestCurrentOfFollowsRow(t *testing.T) {
	for text, want := range map[string][][]string{
		"UPDATE t SET v = 7 WHERE CURRENT OF c":                                     {{"1", "0"}, {"10", "7"}},
		"WITH w AS (UPDATE t SET v = 7 WHERE CURRENT OF c RETURNING k) TABLE w":     {{"1", "0"}, {"10", "7"}},
		"WITH w AS (DELETE FROM t WHERE CURRENT OF c) INSERT INTO t VALUES (20, 0)": {{"1", "0"}, {"20", "0"}},
	} {
		Simulate(t, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Nodes: 1})
			s, other := connect(t, c, 1), connect(t, c, 1)
			exec(t, s, "CREATE TABLE t (k int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0)")
			exec(t, s, "BEGIN ISOLATION LEVEL READ COMMITTED; DECLARE c CURSOR FOR SELECT * FROM t WHERE k = 1; FETCH c")
			exec(t, other, "UPDATE t SET k = 10 WHERE k = 1; UPDATE t SET k = 1 WHERE k = 2")
			exec(t, s, text)
			exec(t, s, "COMMIT")
			require.Equal(t, want, exec(t, s, "SELECT k, v FROM t ORDER BY k"), text)
		})
	}
}
