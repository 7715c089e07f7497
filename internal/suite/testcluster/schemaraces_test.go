package testcluster

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// background runs a statement while the test continues. It returns when the statement has had the time to end or to block. The
// result waits for the statement and returns its SQLSTATE, which is empty after success.
func background(t *testing.T, s *Session, text string) (outcome func() string) {
	done := make(chan error, 1)
	go func() {
		_, err := s.Exec(t.Context(), text)
		done <- err
	}()
	time.Sleep(5 * time.Second) // virtual time
	return func() string {
		err := <-done
		if err != nil {
			require.NotEmpty(t, SQLState(err), "%s: %v", text, err)
		}
		return SQLState(err)
	}
}

// TestConcurrentCycles lets two transactions on different nodes add one half of a cycle each. At most one may commit.
func TestConcurrentCycles(t *testing.T) {
	const partitioned = " (x int) PARTITION BY LIST (x);"
	cases := []struct{ setup, first, second, drop string }{
		{"CREATE TABLE a (x int); CREATE TABLE b () INHERITS (a); CREATE TABLE c (x int); CREATE TABLE d () INHERITS (c)",
			"ALTER TABLE c INHERIT b", "ALTER TABLE a INHERIT d", "DROP TABLE a, b, c, d"},
		{"CREATE TABLE a" + partitioned + "CREATE TABLE b" + partitioned + "CREATE TABLE c" + partitioned + "CREATE TABLE d" + partitioned +
			"ALTER TABLE a ATTACH PARTITION b DEFAULT; ALTER TABLE c ATTACH PARTITION d DEFAULT",
			"ALTER TABLE b ATTACH PARTITION c DEFAULT", "ALTER TABLE d ATTACH PARTITION a DEFAULT", "DROP TABLE a, b, c, d"},
		{"CREATE ROLE a; CREATE ROLE b IN ROLE a; CREATE ROLE c; CREATE ROLE d IN ROLE c", "GRANT b TO c", "GRANT d TO a", "DROP ROLE a, b, c, d"},
		{"CREATE ROLE a; CREATE ROLE b", "GRANT a TO b", "ALTER GROUP b ADD USER a", "DROP ROLE a, b"},
		{"CREATE TYPE a AS (); CREATE DOMAIN b AS a[]; CREATE TYPE c AS (); CREATE TYPE d AS (x c)",
			"ALTER TYPE c ADD ATTRIBUTE y b", "ALTER TYPE a ADD ATTRIBUTE y d", "DROP TYPE a, b, c, d CASCADE"},
		{"CREATE VIEW a AS SELECT 1 x; CREATE VIEW b AS SELECT 1 x",
			"CREATE OR REPLACE VIEW a AS SELECT 1 x, NULL::b y", "CREATE OR REPLACE VIEW b AS SELECT 1 x, NULL::a y", "DROP VIEW a, b"},
	}
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		one, two := connect(t, c, 1), connect(t, c, 2)
		for _, level := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
			for _, k := range cases {
				exec(t, one, k.setup)
				for _, s := range []*Session{one, two} {
					exec(t, s, "BEGIN ISOLATION LEVEL "+level+"; SELECT 1")
				}
				exec(t, one, k.first)
				second := background(t, two, k.second)
				exec(t, one, "COMMIT")
				require.Contains(t, []string{"42P07", "0LP01", "42P16", "40001"}, second(), "%s: %s", level, k.second)
				exec(t, two, "ROLLBACK")
				exec(t, one, k.drop)
			}
		}
	})
}

// TestChecksAfterWait runs a schema change that waits for another transaction. Its checks must include that transaction's work.
func TestChecksAfterWait(t *testing.T) {
	const setup = `CREATE SCHEMA s; SET search_path = s;
		CREATE TABLE p (id int PRIMARY KEY, v int) PARTITION BY LIST (id); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
		CREATE TABLE q (id int NOT NULL, v int) PARTITION BY LIST (id); CREATE TABLE free (id int NOT NULL, v int);
		CREATE TABLE base (id int PRIMARY KEY); CREATE TABLE c (p int REFERENCES p); CREATE TABLE loose (b int);
		CREATE TYPE one AS (a int); CREATE TABLE of_one OF one; CREATE DOMAIN d AS int; CREATE TABLE of_d (a d);
		CREATE TABLE large (id int) PARTITION BY LIST (id); CREATE TABLE l1 PARTITION OF large FOR VALUES IN (1); CREATE TABLE l2 PARTITION OF large DEFAULT;
		CREATE INDEX ON large (id); INSERT INTO large SELECT 1 FROM generate_series(1, 1100);
		INSERT INTO p VALUES (1); INSERT INTO base VALUES (1); INSERT INTO loose VALUES (1); CREATE INDEX by_b ON loose (b)`
	cases := []struct{ first, second, code, then string }{
		{"INSERT INTO c VALUES (1)", "ALTER TABLE p DETACH PARTITION p1 CONCURRENTLY", "23503", "SELECT FROM p"},
		{"INSERT INTO c VALUES (1)", "ALTER TABLE p DETACH PARTITION p1", "23503", "SELECT FROM p"},
		{"ALTER TABLE p DETACH PARTITION p1", "ALTER TABLE p DETACH PARTITION p1", "42P01", ""},
		{"ALTER TABLE loose ADD FOREIGN KEY (b) REFERENCES base", "TRUNCATE base", "0A000", ""},
		{"ALTER TABLE loose ADD FOREIGN KEY (b) REFERENCES base", "DROP TABLE base", "2BP01", ""},
		{"CREATE TABLE heir () INHERITS (base)", "DROP TABLE base", "2BP01", ""},
		{"CREATE TABLE q1 PARTITION OF q DEFAULT", "DROP TABLE q", "", "SELECT WHERE to_regclass('q1') IS NULL"},
		{"CREATE TABLE q1 PARTITION OF q DEFAULT; INSERT INTO q VALUES (1)", "TRUNCATE q", "", "SELECT WHERE NOT EXISTS (TABLE q1)"},
		{"CREATE TABLE q1 PARTITION OF q DEFAULT", "ALTER TABLE q RENAME v TO w", "", "SELECT count(w) FROM q1"},
		{"ALTER TABLE q ADD more int", "ALTER TABLE q ATTACH PARTITION free DEFAULT", "42804", ""},
		{"ALTER TABLE p ATTACH PARTITION free FOR VALUES IN (2)", "ALTER TABLE q ATTACH PARTITION free DEFAULT", "42809", ""},
		{"ALTER TABLE base ADD more int", "ALTER TABLE free INHERIT base", "42804", ""},
		{"ALTER TABLE base ADD more int", "CREATE TABLE heir () INHERITS (base)", "", "SELECT count(more) FROM heir"},
		{"DROP TABLE of_one", "ALTER TYPE one ADD ATTRIBUTE b int CASCADE", "", "SELECT (NULL::one).b"},
		{"DROP TABLE of_d", "ALTER DOMAIN d SET NOT NULL", "", ""},
		{"DROP TABLE l2", "REINDEX TABLE CONCURRENTLY large", "", ""},
		{"ALTER TABLE large RENAME TO old", "CREATE INDEX ON large (id DESC)", "42P01", ""},
		{"DROP INDEX by_b", "COMMENT ON INDEX by_b IS 'x'", "42P01", ""},
		{"DROP INDEX by_b", "ALTER INDEX by_b SET (fillfactor = 50)", "42P01", ""},
	}
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		one, two := connect(t, c, 1), connect(t, c, 2)
		exec(t, two, "SET search_path = s; SET default_transaction_isolation = 'read committed'")
		for _, k := range cases {
			exec(t, one, setup)
			exec(t, two, "TABLE loose")
			exec(t, one, "BEGIN; "+k.first)
			second := background(t, two, k.second)
			exec(t, one, "COMMIT")
			require.Equal(t, k.code, second(), "%s, then %s", k.first, k.second)
			if k.then != "" {
				require.Len(t, exec(t, two, k.then), 1, k.then)
			}
			exec(t, one, "DROP SCHEMA s CASCADE")
		}
	})
}

// TestLostRoleDuringWait revokes a role from a user whose schema change waits. The statement must restart at once.
func TestLostRoleDuringWait(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Nodes: 1})
		one, two, admin := connect(t, c, 1), connect(t, c, 1), connect(t, c, 1)
		exec(t, one, `CREATE ROLE m; CREATE ROLE other; GRANT CREATE ON SCHEMA public TO m;
			CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT g, g FROM generate_series(1, 1100) g; ALTER TABLE t OWNER TO m`)
		exec(t, two, "SET ROLE m")
		for _, text := range []string{"ALTER TABLE t ADD CHECK (v > 0)", "ALTER TABLE t ADD UNIQUE (v)", "REINDEX TABLE CONCURRENTLY t"} {
			exec(t, admin, "GRANT other TO m")
			exec(t, one, "BEGIN; LOCK t")
			second := background(t, two, text)
			exec(t, admin, "REVOKE other FROM m")
			exec(t, one, "COMMIT")
			start := time.Now()
			require.Empty(t, second(), text)
			require.Less(t, time.Since(start), 2*time.Second, text) // virtual time
		}
	})
}

// TestCascadeToDroppedObject lets DROP ... CASCADE wait for a transaction that drops a dependent object.
func TestCascadeToDroppedObject(t *testing.T) {
	const setup = `CREATE SCHEMA s; CREATE TYPE s.e AS ENUM (); CREATE TABLE s.base (id int PRIMARY KEY);
		CREATE FUNCTION s.f(int) RETURNS int IMMUTABLE RETURN 1;
		CREATE FUNCTION s.g() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END';`
	cases := []struct{ create, dependent, target string }{
		{"TABLE t (); CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION s.g()", "TABLE t", "FUNCTION s.g"},
		{"TEMPORARY TABLE t (); CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION s.g()", "TABLE t", "FUNCTION s.g"},
		{"VIEW t AS SELECT 1; CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION s.g()", "VIEW t", "FUNCTION s.g"},
		{"TABLE t (a int DEFAULT s.f(1) CHECK (s.f(a) > 0)); CREATE INDEX ON t (s.f(a))", "TABLE t", "FUNCTION s.f"},
		{"TEMPORARY TABLE t (a s.e) PARTITION BY LIST (a)", "TABLE t", "TYPE s.e"},
		{"TABLE t (a s.e)", "TABLE t", "TYPE s.e"},
		{"TYPE t AS (a s.e)", "TYPE t", "TYPE s.e"},
		{"DOMAIN t int CHECK (s.f(VALUE) > 0)", "DOMAIN t", "FUNCTION s.f"},
		{"TABLE t (a int REFERENCES s.base)", "TABLE t", "TABLE s.base"},
		{"VIEW t AS TABLE s.base", "VIEW t", "TABLE s.base"},
		{"SEQUENCE s.t", "SEQUENCE s.t", "SCHEMA s"},
	}
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		one := connect(t, c, 1)
		for node := 1; node <= 2; node++ {
			two := connect(t, c, node)
			for _, k := range cases {
				exec(t, one, setup+"CREATE "+k.create)
				exec(t, one, "BEGIN; DROP "+k.dependent)
				cascade := background(t, two, "DROP "+k.target+" CASCADE")
				exec(t, one, "COMMIT")
				assert.Empty(t, cascade(), "n%d: %s", node, k.create)
				exec(t, one, "DROP SCHEMA IF EXISTS s CASCADE")
			}
		}
	})
}

// TestDetachConcurrently interrupts the statement while it waits for a reader, and completes it with FINALIZE.
func TestDetachConcurrently(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		admin, other := connect(t, c, 1), connect(t, c, 2)
		code := func(s *Session, text string) string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := s.Exec(ctx, text)
			require.Error(t, err, text)
			return SQLState(err)
		}
		const count, pending = "SELECT count(*) FROM p", "SELECT inhdetachpending FROM pg_inherits WHERE inhrelid = 'p1'::regclass"
		for _, level := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
			exec(t, admin, `CREATE TABLE p (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE c (p int REFERENCES p);
				CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2); INSERT INTO p VALUES (1), (2)`)
			reader := connect(t, c, 2)
			exec(t, reader, "BEGIN ISOLATION LEVEL "+level)
			require.Equal(t, [][]string{{"2"}}, exec(t, reader, count))

			exec(t, admin, "SET statement_timeout = '5s'")
			require.Equal(t, "57014", code(admin, "ALTER TABLE p DETACH PARTITION p1 CONCURRENTLY"))
			exec(t, admin, "RESET statement_timeout")
			require.Equal(t, [][]string{{"t"}}, exec(t, other, pending))
			require.Equal(t, [][]string{{"1"}}, exec(t, other, count))
			want := "2"
			if level == "READ COMMITTED" {
				want = "1"
			}
			require.Equal(t, [][]string{{want}}, exec(t, reader, count), level)
			require.Equal(t, [][]string{{"1"}}, exec(t, other, count), "the reader's plan is not shared")
			require.Equal(t, "23514", code(other, "INSERT INTO p VALUES (1)"))
			require.Equal(t, "23503", code(other, "INSERT INTO c VALUES (1)"))
			require.Equal(t, "55000", code(other, "ALTER TABLE p DETACH PARTITION p2 CONCURRENTLY"))

			finalize := background(t, admin, "ALTER TABLE p DETACH PARTITION p1 FINALIZE")
			require.Equal(t, [][]string{{want}}, exec(t, reader, count), level)
			exec(t, reader, "COMMIT")
			require.Empty(t, finalize())
			require.Empty(t, exec(t, other, pending))
			require.Equal(t, [][]string{{"1"}}, exec(t, other, "TABLE p1"))
			exec(t, admin, "DROP TABLE p, p1, c")
		}
	})
}
