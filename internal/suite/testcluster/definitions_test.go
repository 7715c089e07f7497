package testcluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/console"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql/catalog/lease"
)

// TestSnapshotStaysWithItsDefinitions lets a statement wait for a row, while a schema change commits that does not wait for readers. The
// statement must not continue with its old plan at a snapshot after this change.
func TestSnapshotStaysWithItsDefinitions(t *testing.T) {
	const attach = "CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20); UPDATE p SET id = 12 WHERE id = 2"
	for name, tc := range map[string]struct{ query, byHolder, byOther, want string }{
		"partition":   {query: "SELECT sum(v) FROM p", byHolder: attach, want: "[[100]]"},
		"child":       {query: "SELECT sum(v) FROM a", byHolder: "CREATE TABLE child () INHERITS (a); INSERT INTO child TABLE a; DELETE FROM ONLY a", want: "[[100]]"},
		"function":    {query: "SELECT total()", byHolder: "INSERT INTO b TABLE a; DELETE FROM a; CREATE OR REPLACE FUNCTION total() RETURNS int8 STABLE RETURN (SELECT sum(v) FROM b)", want: "[[100]]"},
		"a privilege": {query: "SELECT sum(v) FROM a", byHolder: "SELECT", byOther: "REVOKE readers FROM eve; INSERT INTO a VALUES (7)", want: "permission denied"},
	} {
		for _, level := range []string{"repeatable read", "serializable"} {
			for _, node := range []int{1, 2} {
				t.Run(fmt.Sprint(name, "/", level, "/", node), func(t *testing.T) {
					Simulate(t, func(t *testing.T) {
						c, holder := startHotRow(t)
						exec(t, holder, `CREATE TABLE p (id int, v int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
							INSERT INTO p VALUES (1, 50), (2, 50); CREATE TABLE a AS SELECT 100 AS v; CREATE TABLE b (v int);
							CREATE FUNCTION total() RETURNS int8 STABLE RETURN (SELECT sum(v) FROM a);
							CREATE ROLE readers; CREATE ROLE eve IN ROLE readers; GRANT ALL ON hot TO eve; GRANT SELECT ON p, a, b TO readers`)
						eve := connect(t, c, node)
						exec(t, eve, "SET ROLE eve; SET default_transaction_isolation = '"+level+"'")
						exec(t, holder, "BEGIN; UPDATE hot SET n = n + 1")
						var wg sync.WaitGroup
						wg.Go(func() {
							rows, err := eve.Exec(t.Context(), "UPDATE hot SET n = n + 1 WHERE id = 1 RETURNING ("+tc.query+")")
							assert.Contains(t, fmt.Sprint(rows, err), tc.want)
						})
						time.Sleep(time.Second)
						if tc.byOther != "" {
							exec(t, readCommitted(t, c, 3), tc.byOther)
						}
						exec(t, holder, tc.byHolder+"; COMMIT")
						wg.Wait()
					})
				})
			}
		}
	}
}

// TestSerializableBlockMissesNoPartition attaches a partition to a table that a block has read. No later statement may move the snapshot.
func TestSerializableBlockMissesNoPartition(t *testing.T) {
	for _, text := range []string{"UPDATE hot SET n = n + 1 WHERE id = 1", "TRUNCATE near; SELECT n FROM hot"} {
		Simulate(t, func(t *testing.T) {
			c, other := startHotRow(t)
			exec(t, other, "CREATE TABLE p (id int) PARTITION BY RANGE (id)")
			s := connect(t, c, 1)
			exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM p")
			exec(t, other, "CREATE TABLE p2 AS SELECT 11 AS id; ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20); UPDATE hot SET n = 1")
			_, err := s.Exec(t.Context(), text)
			require.ErrorContains(t, err, "could not serialize", text)
		})
	}
}

// TestEarlierChangeLetsSnapshotMove changes the catalog between two statements of a block. The second is planned afterwards, so it may move
// the snapshot.
func TestEarlierChangeLetsSnapshotMove(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		s := connect(t, c, 1)
		exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM far")
		exec(t, other, "ALTER TABLE near ADD note text; UPDATE hot SET n = 1")
		exec(t, s, "UPDATE hot SET n = n + 1 WHERE id = 1 RETURNING (SELECT count(*) FROM near); COMMIT")
	})
}

// TestCursorMissesNoPartition lets a block with a cursor wait for a transaction that attaches a partition and moves a row into it.
func TestCursorMissesNoPartition(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, holder := startHotRow(t)
		exec(t, holder, `CREATE TABLE p (id int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
			INSERT INTO p VALUES (1)`)
		s := connect(t, c, 2)
		exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; DECLARE c CURSOR FOR SELECT count(*) FROM p")
		exec(t, holder, "BEGIN; UPDATE hot SET n = 1")
		var wg sync.WaitGroup
		wg.Go(func() {
			rows, err := s.Exec(t.Context(), "UPDATE hot SET n = n + 1 WHERE id = 1; FETCH c")
			assert.Regexp(t, `^\[\[1\]\]|could not serialize`, fmt.Sprint(rows, err))
		})
		time.Sleep(time.Second)
		exec(t, holder, "CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20); UPDATE p SET id = 12; COMMIT")
		wg.Wait()
	})
}

// TestCursorMissesRowsAfterRevoke moves the snapshot of a block by a schema change of its own, while a cursor is open.
func TestCursorMissesRowsAfterRevoke(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		exec(t, other, `CREATE TABLE secret AS SELECT 1 AS v; CREATE ROLE readers; CREATE ROLE eve IN ROLE readers;
			GRANT SELECT ON secret TO readers; ALTER TABLE near OWNER TO eve`)
		eve := connect(t, c, 1)
		exec(t, eve, "SET ROLE eve")
		exec(t, eve, "BEGIN ISOLATION LEVEL SERIALIZABLE; DECLARE c CURSOR FOR SELECT sum(v) FROM secret")
		exec(t, other, "REVOKE readers FROM eve; INSERT INTO secret VALUES (7)")
		rows, err := eve.Exec(t.Context(), "TRUNCATE near; FETCH c")
		require.Regexp(t, `^\[\[1\]\]|could not serialize`, fmt.Sprint(rows, err))
	})
}

// TestUpdateFindsRowInNewChild lets an UPDATE of one table wait for a transaction that moves the row into a new child of this table.
func TestUpdateFindsRowInNewChild(t *testing.T) {
	for _, level := range []string{"repeatable read", "serializable"} {
		for _, node := range []int{1, 2} {
			Simulate(t, func(t *testing.T) {
				c, holder := startHotRow(t)
				s := connect(t, c, node)
				exec(t, s, "SET default_transaction_isolation = '"+level+"'")
				exec(t, holder, "BEGIN; UPDATE hot SET n = 100")
				var wg sync.WaitGroup
				wg.Go(func() {
					rows, err := s.Exec(t.Context(), "UPDATE hot SET n = n + 1 WHERE id = 1 RETURNING n")
					assert.Equal(t, "[[101]] <nil>", fmt.Sprint(rows, err), "%s on n%d", level, node)
				})
				time.Sleep(time.Second)
				exec(t, holder, "CREATE TABLE child () INHERITS (hot); INSERT INTO child TABLE hot; DELETE FROM ONLY hot; COMMIT")
				wg.Wait()
			})
		}
	}
}

// A step is a part of a story of two sessions. See tell.
type step struct {
	// by is "eve", "other" or "holder". "eve, extended" uses the extended protocol, and "eve, with 007" also sends this parameter.
	// "eve, bind" only binds a portal, which "eve, execute" runs.
	by, text string
}

const storySchema = `CREATE ROLE readers; CREATE ROLE eve IN ROLE readers; GRANT ALL ON hot TO eve;
	CREATE TABLE secret (id int PRIMARY KEY, v text); INSERT INTO secret VALUES (1, 'old');
	CREATE TABLE a AS SELECT 100 AS v; CREATE TABLE b (v int); CREATE VIEW w AS TABLE a;
	CREATE TABLE p (id int, v int) PARTITION BY RANGE (id); CREATE TABLE p1 PARTITION OF p FOR VALUES FROM (0) TO (10);
	INSERT INTO p VALUES (1, 50), (2, 50);
	CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE moods (id int PRIMARY KEY, m mood, ms mood[]); INSERT INTO moods VALUES (1, 'sad');
	CREATE FUNCTION ask(query text) RETURNS text LANGUAGE plpgsql AS 'DECLARE r text; BEGIN EXECUTE query INTO r; RETURN r; END';
	CREATE FUNCTION total() RETURNS int8 LANGUAGE sql AS 'SELECT 1; SELECT sum(v) FROM w';
	GRANT ALL ON secret, a, b, w, p, moods TO readers`

const (
	replaceView     = "INSERT INTO b TABLE a; DELETE FROM a; CREATE OR REPLACE VIEW w AS TABLE b"
	attachPartition = "CREATE TABLE p2 (LIKE p); ALTER TABLE p ATTACH PARTITION p2 FOR VALUES FROM (10) TO (20)"
	revoke          = "REVOKE readers FROM eve"
	writeSecret     = "UPDATE secret SET v = 'new'"
)

// tell runs the steps one second apart, and returns the last answer of eve. A statement of eve may wait while the others continue.
func tell(t *testing.T, node int, level string, steps []step) (answer string) {
	c, holder := startHotRow(t)
	exec(t, holder, storySchema)
	eve, other := connect(t, c, node), readCommitted(t, c, 3)
	exec(t, eve, "SET ROLE eve; SET default_transaction_isolation = '"+level+"'")
	var wg sync.WaitGroup
	for _, s := range steps {
		switch s.by {
		case "holder":
			exec(t, holder, s.text)
		case "other":
			exec(t, other, s.text)
		case "eve":
			wg.Wait()
			wg.Go(func() { answer = fmt.Sprint(eve.Exec(t.Context(), s.text)) })
		case "eve, extended":
			wg.Go(func() {
				answer = exchange(t, eve, &pgproto3.Parse{Query: s.text}, &pgproto3.Bind{}, &pgproto3.Execute{})
			})
		case "eve, with 007":
			bind := &pgproto3.Bind{Parameters: [][]byte{[]byte("007")}}
			wg.Go(func() { answer = exchange(t, eve, &pgproto3.Parse{Query: s.text}, bind, &pgproto3.Execute{}) })
		case "eve, bind":
			wg.Wait()
			answer = exchange(t, eve, &pgproto3.Parse{Query: s.text}, &pgproto3.Bind{DestinationPortal: "p"})
		case "eve, execute":
			answer = exchange(t, eve, &pgproto3.Execute{Portal: "p"})
		}
		time.Sleep(time.Second)
	}
	wg.Wait()
	return answer
}

// exchange sends messages and Sync. It returns the rows and errors of the answer.
func exchange(t *testing.T, s *Session, messages ...pgproto3.FrontendMessage) (answer string) {
	for _, m := range append(messages, &pgproto3.Sync{}) {
		s.conn.Frontend().Send(m)
	}
	require.NoError(t, s.conn.Frontend().Flush())
	for {
		m, err := s.conn.ReceiveMessage(t.Context())
		require.NoError(t, err)
		switch m := m.(type) {
		case *pgproto3.DataRow:
			answer += fmt.Sprintf("%s", m.Values)
		case *pgproto3.ErrorResponse:
			answer += m.Message
		case *pgproto3.ReadyForQuery:
			return answer
		}
	}
}

// TestPlanFitsSnapshot lets others change rows and definitions between the plan of a statement and its reads.
func TestPlanFitsSnapshot(t *testing.T) {
	const (
		committed, repeatable, serializable = "read committed", "repeatable read", "serializable"
		denied                              = "permission denied"
		upsert                              = "INSERT INTO hot VALUES (1, 0), (2, 0) ON CONFLICT (id) DO UPDATE SET n = hot.n + 1"
	)
	afterLock := func(table, query, change string) []step {
		return []step{{"holder", "BEGIN; LOCK " + table}, {"eve", query}, {"holder", change + "; COMMIT"}}
	}
	for name, tc := range map[string]struct {
		levels []string
		steps  []step
		want   string // a regular expression
	}{
		"SELECT after a table lock": {[]string{committed},
			afterLock("secret", "SELECT max(id) FROM secret", "INSERT INTO secret VALUES (2)"), `\[\[2\]\]`},
		"DELETE after a table lock": {[]string{committed},
			afterLock("secret", "DELETE FROM secret RETURNING id", "INSERT INTO secret VALUES (2)"), `\[\[1\] \[2\]\]`},
		"an earlier snapshot after a table lock": {[]string{repeatable},
			afterLock("secret", "SELECT max(id) FROM secret", "INSERT INTO secret VALUES (2)"), `\[\[1\]\]`},
		"a view after a table lock": {[]string{committed},
			afterLock("w", "SELECT sum(v) FROM w", replaceView+"; UPDATE b SET v = 200"), `\[\[200\]\]`},
		"a view after a table lock in PL/pgSQL": {[]string{committed}, afterLock("w", "SELECT ask('SELECT sum(v) FROM w')", replaceView), `\[\[100\]\]`},
		"a view after a table lock in SQL":      {[]string{committed}, afterLock("w", "SELECT total()", replaceView), `\[\[100\]\]`},
		"a privilege after a table lock": {[]string{committed, serializable},
			afterLock("secret", "TABLE secret", revoke+"; "+writeSecret), denied},
		"an assumed role after a table lock": {[]string{committed, serializable}, append([]step{{"eve", "SET SESSION AUTHORIZATION eve; SET ROLE readers"}},
			afterLock("secret", "TABLE secret", revoke+"; "+writeSecret)...), denied},
		"a privilege after Bind": {[]string{committed, repeatable, serializable}, []step{
			{"eve", "BEGIN"}, {"eve, bind", "DELETE FROM secret RETURNING v"}, {"other", revoke + "; " + writeSecret}, {"eve, execute", ""}}, denied},
		"a view after Bind": {[]string{committed}, []step{
			{"eve", "BEGIN"}, {"eve, bind", "UPDATE hot SET n = (SELECT sum(v) FROM w) RETURNING n"}, {"other", replaceView}, {"eve, execute", ""}}, `\[100\]`},
		"a privilege while an upsert waits": {[]string{repeatable, serializable}, []step{
			{"holder", "BEGIN; UPDATE secret SET v = v"}, {"eve", "INSERT INTO secret VALUES (1) ON CONFLICT (id) DO UPDATE SET v = secret.v RETURNING v"},
			{"other", revoke}, {"holder", writeSecret + "; COMMIT"}}, denied},
		"a partition from the holder of an upsert's row": {[]string{serializable}, []step{
			{"eve", "BEGIN; SELECT sum(v) FROM p"}, {"holder", "BEGIN; UPDATE hot SET n = 5"}, {"eve", upsert},
			{"holder", attachPartition + "; INSERT INTO p VALUES (11, 1); COMMIT"}}, "could not serialize"},
		"a partition while an upsert waits": {[]string{serializable}, []step{
			{"eve", "BEGIN; SELECT sum(v) FROM p"}, {"holder", "BEGIN; UPDATE hot SET n = 5"}, {"eve", upsert},
			{"other", attachPartition + "; INSERT INTO p VALUES (11, 1)"}, {"holder", "COMMIT"}}, "could not serialize"},
		"a privilege while a function has a cursor": {[]string{serializable}, []step{
			{"eve", `CREATE TEMPORARY TABLE own (); CREATE FUNCTION pg_temp.peek() RETURNS text LANGUAGE plpgsql AS
				'DECLARE c CURSOR FOR SELECT v FROM secret; r text; BEGIN OPEN c; PERFORM pg_sleep(2); TRUNCATE own; FETCH c INTO r; RETURN r; END'`},
			{"eve", "SELECT pg_temp.peek()"}, {"other", revoke + "; " + writeSecret}}, `\[\[old\]\]|` + denied},
		"CREATE TABLE AS after a dropped column": {[]string{committed}, append(
			afterLock("secret", "CREATE TEMPORARY TABLE x AS TABLE secret", "ALTER TABLE secret DROP id"), step{"eve", "SELECT to_json(x) FROM x"}),
			`\{"v":"old"\}`},
		"CREATE TABLE AS after a new view": {[]string{committed}, append(
			afterLock("w", "CREATE TEMPORARY TABLE x AS TABLE w", "DROP VIEW w; CREATE VIEW w AS SELECT 1.5 AS n FROM a; GRANT SELECT ON w TO eve"),
			step{"eve", "SELECT to_json(x) FROM x"}), `\{"n":1.5\}`},
		"CREATE TABLE AS in a block after a table lock": {[]string{committed}, append(
			afterLock("secret", "BEGIN; CREATE TEMPORARY TABLE x AS TABLE secret", writeSecret), step{"eve", "SELECT v FROM x"}), `\[new\]`},
		"a materialized view after a refresh": {[]string{repeatable, serializable}, []step{
			{"other", "CREATE MATERIALIZED VIEW m AS TABLE a; GRANT SELECT ON m TO eve"}, {"eve", "BEGIN; SELECT"},
			{"other", "REFRESH MATERIALIZED VIEW m"}, {"eve", "TABLE m"}}, `\[\[100\]\]|could not serialize`},
		"catalogs and rows after a wait": {[]string{committed}, []step{
			{"eve", "SELECT pg_sleep(2), (SELECT count(*) FROM pg_class WHERE relname = 'x'), n FROM hot"}, {"other", "CREATE TABLE x ()"}}, ` 0 0\]`},
		"functions of catalogs after a wait": {[]string{committed}, []step{
			{"eve", `CREATE TEMPORARY TABLE own (); CREATE FUNCTION pg_temp.xs() RETURNS int8 STABLE LANGUAGE plpgsql AS
				'BEGIN RETURN (SELECT count(*) FROM pg_class WHERE relname = ''x''); END'; SELECT pg_sleep(2), pg_temp.xs(), obj_description(tableoid) IS NULL FROM hot`},
			{"other", "CREATE TABLE x (); COMMENT ON TABLE hot IS 'new'"}}, ` 0 t\]`},
		"a comment after a wait in a read by key": {[]string{committed}, []step{
			{"eve", "SELECT pg_sleep(2), obj_description('hot'::regclass) IS NULL FROM hot WHERE id = 1"}, {"other", "COMMENT ON TABLE hot IS 'new'"}}, ` t\]`},
		"a comment after a wait without tables": {[]string{committed}, []step{
			{"eve", "SELECT pg_sleep(2), obj_description('hot'::regclass) IS NULL"}, {"other", "COMMENT ON TABLE hot IS 'new'"}}, ` t\]`},
		"a comment in the arguments of EXECUTE": {[]string{committed}, []step{
			{"eve", "BEGIN; PREPARE p(text) AS SELECT $1; TABLE hot"}, {"other", "COMMENT ON TABLE hot IS 'new'"},
			{"eve", "EXECUTE p(obj_description('hot'::regclass))"}}, `\[new\]`},
		"a domain of a constant after a wait in DO": {[]string{committed}, []step{
			{"holder", `CREATE FUNCTION filled() RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN EXISTS (TABLE b); END';
				CREATE DOMAIN code AS text CHECK (filled())`},
			{"eve", "DO $$BEGIN PERFORM FROM b; PERFORM pg_sleep(2); PERFORM 'a'::code; END$$"},
			{"other", "INSERT INTO b VALUES (1)"}}, `^\[\] <nil>$`},
		"a comment in an expression of a volatile function": {[]string{committed}, []step{
			{"eve", `CREATE TEMPORARY TABLE own (); CREATE FUNCTION pg_temp.later() RETURNS text LANGUAGE plpgsql AS
				'BEGIN PERFORM pg_sleep(2); RETURN obj_description(''hot''::regclass); END'; SELECT pg_temp.later()`},
			{"other", "COMMENT ON TABLE hot IS 'new'"}}, `\[new\]`},
		"a renamed role beside a new large object": {[]string{committed}, []step{
			{"holder", "BEGIN; ALTER ROLE eve RENAME TO ada"}, {"eve", "BEGIN; SELECT lo_create(7)"}, {"holder", "COMMIT"}}, `\[\[7\]\]`},
		"an existing role beside a grant": {[]string{committed}, []step{
			{"other", "ALTER ROLE eve CREATEROLE"}, {"holder", "BEGIN; GRANT SELECT ON near TO readers"}, {"eve", "CREATE ROLE readers"}}, "already exists"},
		"a dropped role beside a new large object": {[]string{committed}, []step{
			{"other", "ALTER ROLE eve CREATEROLE; CREATE ROLE r; GRANT r TO eve WITH ADMIN OPTION"},
			{"holder", "BEGIN; SET LOCAL ROLE r; SELECT lo_create(7)"}, {"eve", "DROP ROLE r"}, {"holder", "COMMIT"}}, "objects depend on it"},
		"Parse beside ADD COLUMN": {[]string{committed}, []step{
			{"holder", "BEGIN; ALTER TABLE secret ADD n int DEFAULT 7"}, {"eve, extended", "TABLE secret"}, {"holder", "COMMIT"}}, `^\[1 old 7\]$`},
		"a privilege while a function's query starts over": {[]string{committed}, []step{
			{"eve", `CREATE FUNCTION pg_temp.peek() RETURNS text LANGUAGE plpgsql AS 'DECLARE c CURSOR FOR TABLE hot; r text; BEGIN OPEN c; MOVE c;
				UPDATE hot SET n = 1 WHERE CURRENT OF c RETURNING (SELECT v FROM secret) INTO r; RETURN r; END'`},
			{"holder", "BEGIN; UPDATE hot SET id = 11"}, {"eve", "SELECT pg_temp.peek()"}, {"holder", revoke + "; " + writeSecret + "; COMMIT"}},
			`\[\[old\]\]|` + denied},
		"a parameter beside a new type": {[]string{committed}, []step{
			{"holder", "BEGIN; ALTER TABLE b ALTER v TYPE text"}, {"eve, with 007", "INSERT INTO b VALUES ($1)"}, {"holder", "COMMIT"}, {"eve", "TABLE b"}}, "007"},
		"a privilege before the first FETCH of a write": {[]string{committed}, []step{
			{"eve", "BEGIN; DO 'DECLARE c refcursor := ''c''; BEGIN OPEN c FOR DELETE FROM secret RETURNING v; END'"},
			{"other", revoke + "; " + writeSecret}, {"eve", "FETCH c"}}, "could not serialize"},
		"a label while an UPDATE waits": {[]string{committed}, []step{
			{"holder", "BEGIN; SELECT FROM moods FOR UPDATE"}, {"eve", "UPDATE moods SET id = id RETURNING m, m::text, ms, m::text::mood, enum_range(m)"},
			{"other", "ALTER TYPE mood ADD VALUE 'ok'"}, {"other", "ALTER TYPE mood ADD VALUE 'glad'"},
			{"holder", "UPDATE moods SET m = 'glad', ms = '{ok}'; COMMIT"}}, `\[\[glad glad \{ok\} glad \{sad,ok,glad\}\]\]`},
	} {
		for _, level := range tc.levels {
			for _, node := range []int{1, 2} {
				t.Run(fmt.Sprint(name, "/", level, "/", node), func(t *testing.T) {
					Simulate(t, func(t *testing.T) { require.Regexp(t, tc.want, tell(t, node, level, tc.steps)) })
				})
			}
		}
	}
}

// TestSchemaChangeAfterLockWait lets a schema change wait for a transaction that changes the same object. It must then behave as if it had
// begun after that transaction, alone and as a later statement of a block.
func TestSchemaChangeAfterLockWait(t *testing.T) {
	const (
		setUp = `GRANT CREATE ON SCHEMA public TO eve; GRANT CREATE ON DATABASE defaultdb TO eve; SET ROLE eve; CREATE TABLE t (id int PRIMARY KEY, v int);
			CREATE TABLE parent (id int, v int); CREATE VIEW tv AS TABLE parent; CREATE SCHEMA s; CREATE TYPE e AS ENUM ('a');
			CREATE TYPE pair AS (a int); CREATE TABLE u (e e); CREATE SEQUENCE owned OWNED BY t.v; CREATE INDEX tx ON t (v); CREATE INDEX ux ON u (e);
			RESET ROLE`
		swap     = "ALTER TABLE t RENAME TO old; CREATE TABLE t (id int, v int); ALTER TABLE t OWNER TO eve"
		takeOver = "LOCK t; ALTER TABLE t OWNER TO CURRENT_USER"
		dropV    = "ALTER TABLE t DROP v"
	)
	for _, tc := range []struct{ holder, waiter, want string }{
		{swap, "DROP TABLE t; SELECT to_regclass('old'), to_regclass('t') IS NULL", `\[old t\]`},
		{swap, "ALTER TABLE t DROP v; SELECT count(v) FROM old", `\[0\]`},
		{swap, "CREATE INDEX i ON t (v); SELECT tablename FROM pg_indexes WHERE indexname = 'i'", `\[t\]`},
		{swap, "GRANT SELECT ON t TO readers; SELECT has_table_privilege('readers', 't', 'SELECT')", `\[t\]`},
		{swap, "LOCK t; SELECT count(*) FROM pg_locks WHERE relation = 't'::regclass AND mode = 'AccessExclusiveLock'", `\[1\]`},
		{"ALTER TABLE t RENAME TO kept", "DROP TABLE IF EXISTS t; SELECT to_regclass('kept')", `\[kept\]`},
		{"DROP TABLE t; CREATE TABLE t (); ALTER TABLE t OWNER TO eve", "ALTER TABLE t ADD n int; SELECT count(n) FROM t", `\[0\]`},
		{takeOver, "ALTER TABLE t INHERIT parent", "must be owner"},
		{takeOver, "DROP TABLE t", "must be owner"},
		{takeOver, "LOCK t; SELECT 1", "permission denied"},
		{takeOver, "CREATE TABLE c (id int REFERENCES t)", "permission denied|could not serialize"},
		{"ALTER VIEW tv OWNER TO CURRENT_USER", "CREATE OR REPLACE VIEW tv AS TABLE t", "must be owner"},
		{"CREATE RULE r AS ON DELETE TO tv DO INSTEAD NOTHING",
			"CREATE OR REPLACE VIEW tv AS TABLE t; SELECT count(*) FROM pg_rules WHERE tablename = 'tv'", `\[1\]`},
		{dropV, "CREATE STATISTICS st ON id, v FROM t", "does not exist"},
		{dropV, "CREATE POLICY p ON t USING (v > 0)", "does not exist"},
		{dropV, "CREATE SEQUENCE q OWNED BY t.v", "does not exist"},
		{"ALTER TABLE t ALTER v TYPE numeric", "CREATE TABLE c (LIKE t); SELECT pg_typeof((NULL::c).v)", "numeric"},
		{"CREATE TABLE s.k ()", "DROP SCHEMA s", "other objects depend"},
		{"CREATE TABLE k (e e)", "DROP TABLE u; DROP TYPE e", "other objects depend"},
		{"ALTER TABLE u ALTER e TYPE text", "DROP TYPE e CASCADE; SELECT count(e) FROM u", `\[0\]`},
		{"ALTER SEQUENCE owned OWNED BY NONE", "DROP TABLE t; SELECT nextval('owned')", `\[1\]`},
		{"SET LOCAL ROLE eve; CREATE SEQUENCE q OWNED BY u.e", "DROP TABLE u; SELECT to_regclass('q') IS NULL", `\[t\]|could not serialize`},
		{"ALTER TABLE t OWNER TO CURRENT_USER", "DROP OWNED BY eve CASCADE; SELECT to_regclass('t')", `\[t\]`},
		{swap, "CREATE VIEW n AS TABLE t; SELECT pg_get_viewdef('n')", "FROM t;|could not serialize"},
		{"ALTER TYPE pair ADD ATTRIBUTE b int", "CREATE TABLE k OF pair; SELECT count(b) FROM k", `\[0\]`},
		{"DROP INDEX ux", "DROP INDEX IF EXISTS tx, ux; SELECT 1", `\[1\]`},
		{dropV, "CREATE TABLE c (n serial, id int REFERENCES t); SELECT 1", `\[1\]`},
	} {
		for _, before := range []string{"SELECT", "BEGIN; SELECT"} {
			t.Run(tc.waiter+"/"+before, func(t *testing.T) {
				steps := []step{{"other", setUp}, {"eve", before}, {"holder", "BEGIN; " + tc.holder}, {"eve", tc.waiter}, {"holder", "COMMIT"}}
				Simulate(t, func(t *testing.T) { require.Regexp(t, tc.want, tell(t, 2, "read committed", steps)) })
			})
		}
	}
}

// TestRowsArriveWithTheirDefinitions reads on all nodes while a transaction commits both definitions and rows. The nodes learn of the
// definitions after the commit, but no statement may combine the new rows with the old definitions.
func TestRowsArriveWithTheirDefinitions(t *testing.T) {
	for name, tc := range map[string]struct{ query, change, want string }{
		"view":         {"SELECT sum(v) FROM w", replaceView, `^\[\[100\]\]`},
		"in PL/pgSQL":  {"SELECT ask('SELECT v FROM secret')", revoke + "; " + writeSecret, `^\[\[old\]\]|permission denied`},
		"in SQL":       {"SELECT total()", replaceView, `^\[\[100\]\]`},
		"large object": {"SELECT peek()", revoke + "; SELECT lo_put(7, 0, 'new')", `^\[\[old\]\]|permission denied`},
		"partition":    {"SELECT sum(v) FROM p", attachPartition + "; UPDATE p SET id = 12 WHERE id = 2", `^\[\[100\]\]`},
		"prepared": {"SELECT v FROM secret", "BEGIN; " + revoke + "; " + writeSecret + "; PREPARE TRANSACTION 'p'\nCOMMIT PREPARED 'p'",
			`^\[\[old\]\]|permission denied`},
		"catalogs":  {"SELECT n, (SELECT count(*) FROM pg_class WHERE relname = 'x') FROM hot", "CREATE TABLE x (); UPDATE hot SET n = 1", `^\[\[(0 0|1 1)\]\]`},
		"privilege": {"SELECT v FROM secret", revoke + "; " + writeSecret, `^\[\[old\]\]|permission denied`},
	} {
		for _, level := range []string{"read committed", "serializable"} {
			if level == "serializable" && strings.HasPrefix(name, "in ") {
				continue // as in PostgreSQL, a function plans with the newest definitions, even if its snapshot is older
			}
			t.Run(name+"/"+level, func(t *testing.T) {
				Simulate(t, func(t *testing.T) {
					c, writer := startHotRow(t)
					exec(t, writer, storySchema)
					exec(t, writer, `SELECT lo_from_bytea(7, 'old'); CREATE FUNCTION peek() RETURNS text STABLE SECURITY DEFINER
						RETURN encode(lo_get(7), 'escape'); REVOKE ALL ON FUNCTION peek FROM PUBLIC; GRANT ALL ON FUNCTION peek TO readers`)
					exec(t, writer, "ALTER SYSTEM SET max_prepared_transactions = 1")
					c.Net.SetDelay(2*time.Millisecond, 2*time.Millisecond)
					var wg sync.WaitGroup
					var changed atomic.Bool
					for i := range 12 {
						eve := connect(t, c, 1+i%3)
						exec(t, eve, "SET ROLE eve; SET default_transaction_isolation = '"+level+"'")
						wg.Go(func() {
							for !changed.Load() && assert.Regexp(t, tc.want, fmt.Sprint(eve.Exec(t.Context(), tc.query))) {
							}
						})
					}
					for message := range strings.Lines(tc.change) {
						exec(t, writer, message)
					}
					changed.Store(true)
					wg.Wait()
				})
			})
		}
	}
}

// TestStartingNodeExpectsCommit starts a node after the others were told to expect a commit of definitions and rows.
func TestStartingNodeExpectsCommit(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, _ := startHotRow(t)
		source := func(node int) *lease.Source {
			_, s := c.Node(node).Catalog()
			return s.(*lease.Source)
		}
		require.NoError(t, c.Stop(2))
		source(1).Expect(kv.TxnID{1}, c.Node(1).Clock().Now().Add(time.Minute))
		require.NoError(t, c.Restart(t.Context(), 2))
		require.True(t, source(2).ExpectsChange())
	})
}

// TestExpiredLeaseUsesNoPrivileges cuts a node off until the others have revoked privileges without it. The node must not use these privileges,
// even if the transaction never commits.
func TestExpiredLeaseUsesNoPrivileges(t *testing.T) {
	// A session runs before ahead of the partition, and refused shortly before its end.
	type attempt struct{ user, before, refused string }
	attempts := []attempt{
		{"eve", "SET ROLE readers", "TABLE secret"},
		{"eve", "SET ROLE readers; SELECT v FROM secret WHERE id = 1", "SELECT v FROM secret WHERE id = 2"},
		{"eve", "BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT setval('q', 7)", "COMMIT"},
		{"historian", "BEGIN AS OF SYSTEM TIME '-1 microsecond'; TABLE secret", "TABLE secret"},
		{"boss", "", "COMMIT PREPARED 'p'"},
		{"boss", "SET ROLE root", "COMMIT PREPARED 'p'"},
		{"boss", "SET ROLE root; BEGIN", "SELECT count(*) FROM pg_authid"},
		{"boss", "SET SESSION AUTHORIZATION readers", "TABLE secret"},
	}
	for _, level := range []string{"read committed", "repeatable read", "serializable"} {
		for _, text := range []string{"TABLE secret", "SELECT setval('q', 7)", "SET ROLE readers"} {
			attempts = append(attempts, attempt{"eve", "BEGIN ISOLATION LEVEL " + level, text})
		}
	}
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		exec(t, other, storySchema+"; CREATE SEQUENCE q; GRANT ALL ON q TO readers; ALTER ROLE eve LOGIN; CREATE ROLE leaver LOGIN")
		exec(t, other, "CREATE ROLE boss SUPERUSER LOGIN; CREATE USER historian IN ROLE pg_read_past; GRANT SELECT ON secret TO historian")
		exec(t, other, "ALTER SYSTEM SET max_prepared_transactions = 1")
		exec(t, other, "BEGIN; INSERT INTO hot (id) VALUES (77); PREPARE TRANSACTION 'p'")
		logIn := func(user string) (*pgconn.PgConn, error) {
			config := ConnConfig(c, 2, "defaultdb")
			config.User = user
			return pgconn.ConnectConfig(t.Context(), config)
		}
		waiting := map[*pgconn.PgConn]attempt{}
		for _, a := range attempts {
			conn, err := logIn(a.user)
			require.NoError(t, err)
			defer conn.Close(t.Context())
			require.NoError(t, conn.Exec(t.Context(), a.before).Close())
			waiting[conn] = a
		}
		running, err := logIn("eve")
		require.NoError(t, err)
		defer running.Close(t.Context())
		var wg sync.WaitGroup
		const outage = 20 * time.Second
		healed := time.Now().Add(outage)
		wg.Go(func() {
			text := fmt.Sprintf("DO 'BEGIN PERFORM pg_sleep(%f); PERFORM setval(''q'', 7); END'", outage.Seconds()-0.05)
			assert.ErrorContains(t, running.Exec(t.Context(), text).Close(), "permission denied")
		})
		c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3)})
		exec(t, other, revoke+"; ALTER ROLE leaver NOLOGIN; ALTER ROLE boss NOSUPERUSER; REVOKE ALL ON secret FROM historian")
		exec(t, other, writeSecret)
		time.Sleep(time.Until(healed) - 100*time.Millisecond)
		for conn, a := range waiting {
			wg.Go(func() {
				assert.ErrorContains(t, conn.Exec(t.Context(), a.refused).Close(), "permission denied", "%+v", a)
			})
		}
		wg.Go(func() {
			_, err := logIn("leaver")
			assert.ErrorContains(t, err, "not permitted to log in")
		})
		time.Sleep(100 * time.Millisecond)
		c.Net.Heal()
		wg.Wait()
	})
}

// TestWorkWithoutLease shows what a node answers at once while it is cut off, and that an unaffected transaction survives the outage.
func TestWorkWithoutLease(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		exec(t, other, storySchema)
		root, eve, patient := connect(t, c, 2), connect(t, c, 2), connect(t, c, 2)
		exec(t, eve, "SET ROLE eve; BEGIN; SAVEPOINT s")
		exec(t, patient, "SET ROLE eve")
		exec(t, patient, "SELECT n FROM hot WHERE id = 1")
		exec(t, patient, "BEGIN; SELECT")
		c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3)})
		time.Sleep(20 * time.Second)

		began := time.Now()
		for _, text := range []string{"SET application_name = 'operator'", "SHOW application_name", "BEGIN", "ROLLBACK"} {
			exec(t, root, text)
		}
		exec(t, eve, "ROLLBACK TO s; ROLLBACK")
		require.Less(t, time.Since(began), time.Second)

		time.AfterFunc(100*time.Millisecond, c.Net.Heal)
		exec(t, patient, "SELECT n FROM hot WHERE id = 2") // with a shared plan
		exec(t, patient, "COMMIT")
	})
}

// TestLostTableLockEndsTransaction lets others truncate a table while the node of its reader is cut off. The reader must not find it empty.
func TestLostTableLockEndsTransaction(t *testing.T) {
	for _, level := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
		for _, first := range []string{"TABLE hot", "SELECT FROM hot WHERE false", "LOCK hot IN ACCESS SHARE MODE"} {
			t.Run(level+"/"+first, func(t *testing.T) {
				Simulate(t, func(t *testing.T) {
					c, other := startHotRow(t)
					reader := connect(t, c, 2)
					exec(t, reader, "BEGIN ISOLATION LEVEL "+level+"; "+first)
					c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3)})
					exec(t, other, "TRUNCATE hot")
					c.Net.Heal()
					_, err := reader.Exec(t.Context(), "TABLE hot")
					require.Equal(t, "40001", SQLState(err))
				})
			})
		}
	}
}

// TestConsoleAwaitsPrivileges revokes the right to view the console while its node is cut off. A query that waits there must return no rows.
func TestConsoleAwaitsPrivileges(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Config: func(node int, cfg *server.Config) {
			cfg.HTTPAddr, cfg.Console = cluster.HostName(node)+":7480", console.Routes
		}})
		other := connect(t, c, 1)
		exec(t, other, "CREATE USER mona IN ROLE pg_monitor")
		replicated(t, c, 1)
		browser, api := httpClient(c), "http://"+cluster.HostName(2)+":7480/api/"
		resp, err := browser.Post(api+"login", "application/json", strings.NewReader(`{"role": "mona"}`))
		require.NoError(t, err)
		defer resp.Body.Close()
		var session struct{ Token string }
		require.NoError(t, json.NewDecoder(resp.Body).Decode(&session))

		c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3)})
		exec(t, other, "REVOKE pg_monitor FROM mona")
		time.AfterFunc(100*time.Millisecond, c.Net.Heal)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, api+"queries/settings", nil)
		require.NoError(t, err)
		req.Header.Set("Authorization", "Bearer "+session.Token)
		resp, err = browser.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		require.Equal(t, http.StatusForbidden, resp.StatusCode)
	})
}

// TestSuspendedNodeUsesNoPrivileges suspends a machine during a REVOKE. Its monotonic clock stands still, so its catalog lease still looks valid.
func TestSuspendedNodeUsesNoPrivileges(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		exec(t, other, storySchema)
		eve := connect(t, c, 2)
		exec(t, eve, "BEGIN; SET ROLE eve")
		c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3)})
		resume := c.StopClocks(2, true)
		exec(t, other, revoke)
		resume()
		time.AfterFunc(100*time.Millisecond, c.Net.Heal)
		require.Equal(t, [][]string{{"f"}}, exec(t, eve, "SELECT has_table_privilege('secret', 'SELECT')"))
	})
}

// TestEarlyFunctionsSeeCommits runs a stable function at each place where a statement can call one before its own query begins. The function
// must see the commits since the previous statement, unless that statement has fixed the snapshot of the transaction.
func TestEarlyFunctionsSeeCommits(t *testing.T) {
	const schema = `CREATE TABLE codes (c text); CREATE TABLE log (n int8); GRANT ALL ON codes, log TO eve; GRANT CREATE ON SCHEMA public TO eve;
		CREATE FUNCTION codes() RETURNS int8 STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM codes); END';
		CREATE DOMAIN code AS text CHECK (codes() > 0); CREATE TABLE coded (c code); GRANT ALL ON coded TO eve`
	for _, s := range []step{
		{"eve", "EXECUTE p(1 / codes())"},
		{"eve", "EXECUTE q(1 / codes())"},
		{"eve", "EXPLAIN EXECUTE q(1 / codes())"},
		{"eve", "CREATE TABLE made AS EXECUTE q(1 / codes())"},
		{"eve", "SELECT 'a'::code"},
		{"eve", "SELECT '{a}'::code[]"},
		{"eve", "DECLARE c CURSOR FOR SELECT '(a)'::coded"},
		{"eve, with 007", "INSERT INTO coded VALUES ($1)"},
		{"eve, with 007", "SELECT $1::code"},
	} {
		for level, first := range map[string]string{"read committed": "TABLE codes", "repeatable read": "LOCK log", "serializable": "LOCK log"} {
			steps := []step{
				{"holder", schema}, {"eve", "PREPARE p(int8) AS INSERT INTO log VALUES ($1); PREPARE q(int8) AS SELECT $1"},
				{"eve", "BEGIN; " + first}, {"other", "INSERT INTO codes VALUES ('a')"}, s,
			}
			t.Run(level+"/"+s.text, func(t *testing.T) {
				Simulate(t, func(t *testing.T) { require.NotRegexp(t, "violates|ERROR", tell(t, 2, level, steps)) })
			})
		}
	}
}

// TestSchemaChangeLosesRights takes a right away while a schema change waits for its lock.
func TestSchemaChangeLosesRights(t *testing.T) {
	for _, way := range []struct{ before, revoke string }{
		{"SELECT", revoke}, {"SET SESSION AUTHORIZATION eve; SET ROLE readers", revoke},
		{"RESET ROLE; ALTER ROLE eve SUPERUSER; " + revoke + "; SET ROLE eve", "ALTER ROLE eve NOSUPERUSER"},
	} {
		for _, text := range []string{
			"TRUNCATE secret", "DROP TABLE secret", "ALTER TABLE secret ADD n int", "ALTER TABLE secret DISABLE ROW LEVEL SECURITY",
			"CREATE INDEX ON secret (v)", "GRANT ALL ON secret TO eve", "BEGIN; LOCK secret",
		} {
			steps := []step{
				{"holder", "ALTER TABLE secret OWNER TO readers; GRANT CREATE ON SCHEMA public TO readers"}, {"eve", way.before},
				{"holder", "BEGIN; LOCK secret"}, {"eve", text}, {"other", way.revoke}, {"holder", "COMMIT"},
			}
			t.Run(way.before+"/"+text, func(t *testing.T) {
				Simulate(t, func(t *testing.T) { require.Regexp(t, "42501|40001", tell(t, 2, "read committed", steps)) })
			})
		}
	}
}

// TestMissingNameBeginsNoSnapshot looks up names that do not exist before the first query of a block. That query must see all commits so far.
func TestMissingNameBeginsNoSnapshot(t *testing.T) {
	for _, early := range []string{"LOCK secret", "LOCK public.secret", "SAVEPOINT s", "SAVEPOINT s; SET LOCAL ROLE pg_read_all_data"} {
		for _, level := range []string{"repeatable read", "serializable"} {
			steps := []step{
				{"holder", "CREATE SCHEMA tenant; GRANT USAGE ON SCHEMA tenant TO eve"}, {"holder", "BEGIN; LOCK secret; INSERT INTO secret VALUES (2)"},
				{"eve", "RESET ROLE; SET search_path = missing, tenant, public"}, {"eve", "BEGIN; " + early},
				{"holder", "COMMIT"}, {"eve", "SELECT max(id) FROM secret"},
			}
			t.Run(level+"/"+early, func(t *testing.T) {
				Simulate(t, func(t *testing.T) { require.Equal(t, "[[2]] <nil>", tell(t, 2, level, steps)) })
			})
		}
	}
}

// TestSlotOutlastsLease interrupts the catalog lease of a node during a statement that consumes the changes of a slot. The statement must not
// fail, because its client would then discard the changes.
func TestSlotOutlastsLease(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, other := startHotRow(t)
		exec(t, other, "SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
		exec(t, other, "INSERT INTO hot (id) VALUES (77)")
		consumer := connect(t, c, 2)
		var wg sync.WaitGroup
		wg.Go(func() {
			rows, err := consumer.Exec(t.Context(), "SELECT count(*), pg_sleep(40) FROM pg_logical_slot_get_changes('s', NULL, NULL)")
			assert.NoError(t, err)
			assert.Equal(t, [][]string{{"3", ""}}, rows)
		})
		time.Sleep(5 * time.Second)
		c.Net.Partition([]string{cluster.HostName(2)}, []string{cluster.HostName(1), cluster.HostName(3)})
		exec(t, other, "CREATE TABLE unrelated ()")
		time.Sleep(10 * time.Second)
		c.Net.Heal()
		wg.Wait()
	})
}

// TestViewStaysForTransaction replaces a view that an open transaction has read. The change must wait for this transaction.
func TestViewStaysForTransaction(t *testing.T) {
	for _, query := range []string{"SELECT sum(v) FROM w", "SELECT ask('SELECT sum(v) FROM w')", "SELECT total()"} {
		for _, node := range []int{1, 2} {
			Simulate(t, func(t *testing.T) {
				c, reader := startHotRow(t)
				exec(t, reader, storySchema)
				exec(t, reader, "BEGIN; "+query)
				other := connect(t, c, node)
				var wg sync.WaitGroup
				wg.Go(func() { exec(t, other, "CREATE OR REPLACE VIEW w AS SELECT 7 AS v") })
				time.Sleep(time.Second)
				require.Equal(t, [][]string{{"100"}}, exec(t, reader, query), query)
				exec(t, reader, "COMMIT")
				wg.Wait()
				require.Equal(t, [][]string{{"7"}}, exec(t, reader, query), query)
			})
		}
	}
}

// TestMigrationOfViewHasNoDeadlock lets a reader of a view wait for a migration that locks the view and its table, in either order.
func TestMigrationOfViewHasNoDeadlock(t *testing.T) {
	const alter, create = "ALTER TABLE a ADD n int DEFAULT 7", "CREATE OR REPLACE VIEW w AS SELECT n AS v FROM a; GRANT SELECT ON w TO eve"
	for _, migration := range [][2]string{{alter, create}, {"DROP VIEW w", alter + "; " + create}} {
		for _, node := range []int{1, 2} {
			steps := []step{{"eve", "BEGIN; SELECT"}, {"holder", "BEGIN; " + migration[0]}, {"eve", "TABLE w"}, {"holder", migration[1] + "; COMMIT"}}
			Simulate(t, func(t *testing.T) { require.Equal(t, "[[7]] <nil>", tell(t, node, "read committed", steps)) })
		}
	}
}

// TestCatalogsObeyIsolation lets another session change definitions after the first statement of a block. Above READ COMMITTED, the system catalogs
// must show those of the snapshot, together with the session's own.
func TestCatalogsObeyIsolation(t *testing.T) {
	const (
		list = `SELECT string_agg(relname || '.' || attname, ' ' ORDER BY relname) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
			WHERE relname LIKE 'x_' AND attnum > 0`
		setUp  = "CREATE TABLE x1 (a int); CREATE TABLE x2 (a int); GRANT CREATE ON SCHEMA public TO eve"
		change = "DROP TABLE x1; ALTER TABLE x2 RENAME a TO b; CREATE TABLE x3 (a int); GRANT ALL ON x3 TO eve"
		own    = "CREATE VIEW x5 AS SELECT 1 AS a; CREATE TEMPORARY TABLE x6 (a int); "
	)
	for _, tc := range []struct{ level, own, want string }{
		{"read committed", own, "x2.b x3.a x4.a x5.a x6.a"},
		{"repeatable read", own, "x1.a x2.a x4.a x5.a x6.a"},
		{"serializable", "", "x1.a x2.a x4.a"}, // a schema change of its own may move its snapshot
	} {
		for first, query := range map[string]string{"SELECT FROM hot": "SELECT ask($$" + list + "$$)", "SELECT": list, list: list} {
			steps := []step{{"other", setUp}, {"eve", "CREATE TEMPORARY TABLE x4 (a int)"}, {"eve", "BEGIN; " + first}, {"other", change}, {"eve", tc.own + query}}
			Simulate(t, func(t *testing.T) {
				require.Equal(t, "[["+tc.want+"]] <nil>", tell(t, 2, tc.level, steps), "%s after %s", tc.level, first)
			})
		}
	}
}

// TestCatalogsBesideOwnChanges combines the snapshot of a block with its own changes, and with other ways to read definitions.
func TestCatalogsBesideOwnChanges(t *testing.T) {
	const (
		setUp = `GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve; CREATE TYPE old AS (a int); CREATE TABLE typed OF old; CREATE VIEW v AS SELECT 1 AS n;
			CREATE TABLE own (); CREATE FUNCTION lists(t name) RETURNS bool STABLE LANGUAGE plpgsql AS 'BEGIN RETURN EXISTS (SELECT FROM pg_class WHERE relname = t); END';
			RESET ROLE; CREATE SEQUENCE q; GRANT SELECT ON q TO readers`
		count    = "; SELECT count(*) > 0 FROM information_schema.tables"
		conflict = "could not serialize"
	)
	for _, tc := range []struct{ other, own, want string }{
		{"CREATE TYPE new AS (a int)", "CREATE TABLE t OF new" + count, conflict},
		{"DROP TABLE typed", "DROP TYPE old" + count, conflict},
		{"ALTER TABLE own ADD a int", "COMMENT ON TABLE own IS 'c'" + count, conflict},
		{"CREATE TABLE new ()", "DROP TYPE old CASCADE; ALTER TABLE own ADD a int" + count, `\[t\]`},
		{"CREATE TABLE new ()", "CREATE TEMPORARY TABLE t (); SELECT table_type FROM information_schema.tables WHERE table_name = 't'", "LOCAL TEMPORARY"},
		{"CREATE TABLE new ()", "ALTER TABLE own OWNER TO eve; REVOKE ALL ON own FROM eve; SELECT has_table_privilege(oid, 'SELECT') FROM pg_class WHERE relname = 'own'", `\[f\]`},
		{"CREATE TABLE new ()", "DECLARE c CURSOR FOR SELECT lists('new'); FETCH c", `\[f\]`},
		{"REVOKE ALL ON q FROM readers; SELECT setval('q', 7); DROP SEQUENCE q", "SELECT count(*), max(last_value) IS NULL FROM pg_sequences", `\[1 t\]`},
		{"CREATE DATABASE new", "SELECT count(*) FROM pg_database WHERE datname = 'new'", `\[0\]`},
		{"DROP DATABASE postgres", "SELECT count(*) FROM pg_database WHERE datname = 'postgres'", `\[1\]`},
		{"COMMENT ON VIEW v IS 'new'", "SELECT obj_description('v'::regclass) IS NULL", `\[t\]`},
		{"REVOKE ALL ON secret FROM readers; INSERT INTO secret SELECT generate_series(2, 9), 'new'; ANALYZE secret",
			"SELECT count(*) FROM pg_stats WHERE tablename = 'secret'", `\[0\]`},
		{"CREATE OR REPLACE VIEW v AS SELECT 2 AS n", "SELECT pg_get_viewdef('v')", "SELECT 1"},
	} {
		for _, first := range []string{"SELECT", "SELECT FROM pg_class"} {
			steps := []step{{"other", setUp}, {"eve", "BEGIN; " + first}, {"other", tc.other}, {"eve", tc.own}}
			Simulate(t, func(t *testing.T) {
				require.Regexp(t, tc.want, tell(t, 2, "repeatable read", steps), "%s; %s", first, tc.own)
			})
		}
	}
	Simulate(t, func(t *testing.T) {
		const list = "BEGIN; CREATE ROLE r; GRANT SELECT ON hot TO r; SET ROLE r; SELECT table_name FROM information_schema.tables WHERE table_schema = 'public'"
		_, s := startHotRow(t)
		require.Equal(t, [][]string{{"hot"}}, exec(t, s, list))
	})
}

// TestEarlierSnapshotAfterCopyFreeze must not find a table empty that PostgreSQL shows with its new rows.
func TestEarlierSnapshotAfterCopyFreeze(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startHotRow(t)
		reader := connect(t, c, 2)
		exec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT")
		exec(t, s, "BEGIN ISOLATION LEVEL REPEATABLE READ; TRUNCATE far")
		require.Empty(t, exchange(t, s, &pgproto3.Parse{Query: "COPY far FROM STDIN (FREEZE)"}, &pgproto3.Bind{}, &pgproto3.Execute{},
			&pgproto3.CopyData{Data: []byte("1\n")}, &pgproto3.CopyDone{}))
		require.Equal(t, [][]string{{"1"}}, exec(t, s, "TABLE far"))
		exec(t, s, "COMMIT")
		require.Regexp(t, `\[\[1\]\]|could not serialize`, fmt.Sprint(reader.Exec(t.Context(), "TABLE far")))
	})
}

// TestLatePreparedChangeIsRefused prepares a transaction that might commit in the past, below plans with the old privileges.
func TestLatePreparedChangeIsRefused(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		_, s := startHotRow(t)
		exec(t, s, storySchema)
		exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 1")
		_, err := s.Exec(t.Context(), "BEGIN ISOLATION LEVEL SERIALIZABLE; "+revoke+"; "+writeSecret+"; PREPARE TRANSACTION 'p'")
		require.Equal(t, "0A000", SQLState(err))
	})
}

// TestEventTriggerSeesOnlineChange reads the catalogs before and after a statement that commits in several transactions.
func TestEventTriggerSeesOnlineChange(t *testing.T) {
	for _, level := range []string{"repeatable read", "serializable"} {
		Simulate(t, func(t *testing.T) {
			_, s := startHotRow(t)
			exec(t, s, `CREATE TABLE seen (event text, n int); CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS
				'BEGIN INSERT INTO seen SELECT tg_event, count(*) FROM pg_class WHERE relname = ''i''; END';
				CREATE EVENT TRIGGER before ON ddl_command_start EXECUTE FUNCTION note(); CREATE EVENT TRIGGER after ON ddl_command_end EXECUTE FUNCTION note()`)
			exec(t, s, "SET default_transaction_isolation = '"+level+"'")
			exec(t, s, "CREATE INDEX CONCURRENTLY i ON hot (n)")
			require.Equal(t, [][]string{{"ddl_command_start", "0"}, {"ddl_command_end", "1"}}, exec(t, s, "SELECT * FROM seen ORDER BY n"))
		})
	}
}
