package sqltest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
)

// TestMessageIsRepeated checks a conflict in a later statement of a message. The server must repeat the message, and the client
// must not notice, under three conditions: the whole transaction is in the message, no part of the answer was sent, and a
// rollback undoes everything. Each message first reads, and then changes a row that another transaction has changed in the
// meantime.
func TestMessageIsRepeated(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	a, b := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0); CREATE TABLE log (v int)")
	b.Must(ctx, "SET default_transaction_isolation = 'repeatable read'; SET TimeZone = 'UTC'")
	update := "UPDATE t SET v = v + 10 WHERE id = 2"
	for i, c := range []struct {
		before, message string
		code            string
		answers         []string // rows of the statements
	}{
		{"", "SELECT v FROM t WHERE id = 2; INSERT INTO log VALUES (1); " + update, "", []string{"[[V]]", "[]", "[]"}},
		{"", "CREATE TABLE new (a int); SELECT count(*) FROM t; " + update, "", []string{"[]", "[[2]]", "[]"}},
		{"", "BEGIN; SELECT v FROM t WHERE id = 2; " + update + "; COMMIT", "", []string{"[]", "[[V]]", "[]", "[]"}},
		// Earlier transactions in the message are not repeated.
		{"", "INSERT INTO log VALUES (2); COMMIT; SELECT v FROM t WHERE id = 2; " + update, "", []string{"[]", "[]", "[[V]]", "[]"}},
		{"", "SET TimeZone = 'Asia/Tokyo'; SHOW TimeZone; SELECT 1 FROM t LIMIT 1; " + update, "", []string{"[]", "[[Asia/Tokyo]]", "[[1]]", "[]"}},
		// The second attempt finds no trace of the first one, although a rollback would leave these.
		{"CREATE SEQUENCE s; SELECT nextval('s')", "SELECT currval('s'), lastval(); SELECT nextval('s') > 1 FROM t LIMIT 1; " + update, "", []string{"[[1 1]]", "[[t]]", "[]"}},
		{"", "SELECT current_setting('app.x', true) IS NULL FROM t LIMIT 1; SET app.x = 1; " + update, "", []string{"[[t]]", "[]", "[]"}},
		// The following messages are not repeated: the client has seen a part of the transaction, or a rollback does not undo
		// everything.
		{"BEGIN; SELECT v FROM t", "SELECT v FROM t; " + update, "40001", nil},
		{"", "SELECT v FROM t; COMMIT AND CHAIN; SELECT v FROM t; " + update, "25P01", nil},
		{"", "BEGIN; COMMIT AND CHAIN; SELECT v FROM t; " + update + "; COMMIT", "40001", nil},
		{"", "SELECT pg_advisory_lock(1) FROM t; " + update, "40001", nil},
		{"", "SELECT setval('s', currval('s') + 100) FROM t; " + update, "40001", nil},
		{"", "PREPARE p AS SELECT v FROM t; SELECT v FROM t; " + update, "40001", nil},
		{"", "SELECT repeat('x', 1000000) FROM t; " + update, "40001", nil},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			if c.before != "" {
				require.NoError(t, b.Exec(ctx, c.before))
			}
			a.Must(ctx, "BEGIN; UPDATE t SET v = v + 1 WHERE id = 2")
			type answer struct {
				rows []string
				err  error
			}
			done := make(chan answer, 1)
			go func() {
				results, err := b.Conn.Exec(ctx, c.message).ReadAll()
				var rows []string
				for _, r := range results {
					rows = append(rows, fmt.Sprintf("%s", r.Rows))
				}
				done <- answer{rows, err}
			}()
			var got *answer
			require.Eventually(t, func() bool {
				select {
				case g := <-done: // the message has ended before it reached the row
					got = &g
					return true
				default:
				}
				waits, err := a.Query(ctx, "SELECT count(*) FROM pg_locks WHERE NOT granted")
				return err == nil && waits[0] == "[1]"
			}, 20*time.Second, time.Millisecond)
			v, err := a.Query(ctx, "SELECT v FROM t WHERE id = 2")
			require.NoError(t, err)
			a.Must(ctx, "COMMIT")
			if got == nil {
				g := <-done
				got = &g
			}
			require.Equal(t, c.code, sqlclient.Code(got.err), "%v", got.err)
			if c.code != "" {
				require.NoError(t, b.Exec(ctx, "ROLLBACK"))
				return
			}
			for i, rows := range c.answers {
				if rows == "[[V]]" {
					c.answers[i] = fmt.Sprint([]string{v[0]})
				}
			}
			require.Equal(t, c.answers, got.rows)
		})
	}
	rows, err := a.Query(ctx, "SELECT v, count(*) FROM log GROUP BY v ORDER BY v")
	require.NoError(t, err)
	require.Equal(t, []string{"[1 1]", "[2 1]"}, rows)
}

// TestRepeatedStatementLocksOnce checks that a repeated statement only keeps the locks of its last attempt.
func TestRepeatedStatementLocksOnce(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	a, b := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0); CREATE TABLE log (v int)")
	a.Must(ctx, "SELECT pg_advisory_lock(1)")
	b.Must(ctx, "SET default_transaction_isolation = 'serializable'")
	done := make(chan error, 1)
	go func() { done <- b.Exec(ctx, "INSERT INTO log SELECT v FROM t WHERE pg_advisory_lock(1) IS NOT NULL") }()
	sqlclient.AwaitBlocked(t, ctx, a, b)
	// The statement of b has read t before this update. When it gets the advisory lock, it writes to log.
	a.Must(ctx, "UPDATE t SET v = 7")
	a.Must(ctx, "SELECT * FROM log") // so b cannot commit before the update
	a.Must(ctx, "SELECT pg_advisory_unlock(1)")
	require.NoError(t, <-done)
	rows, err := a.Query(ctx, "SELECT v FROM log")
	require.NoError(t, err)
	require.Equal(t, []string{"[7]"}, rows, "it was repeated")
	b.Must(ctx, "SELECT pg_advisory_unlock(1)")
	rows, err = a.Query(ctx, "SELECT pg_try_advisory_lock(1)")
	require.NoError(t, err)
	require.Equal(t, []string{"[t]"}, rows)
}

// TestPipelineIsRepeated is like TestMessageIsRepeated, but for a pipeline in the extended protocol. The conflict is in a later
// statement or at the commit.
func TestPipelineIsRepeated(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	a, b, other := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0), (2, 0); CREATE TABLE log (v int)")
	for _, c := range []struct {
		name, level string
		statements  []string
		code        string
		answers     string
	}{
		{"statement", "repeatable read", []string{
			"SELECT v FROM t WHERE id = $1", "INSERT INTO log SELECT v FROM t WHERE id = $1", "UPDATE t SET v = v + 10 WHERE id = $1 RETURNING v",
		}, "", "[[1]] SELECT 1, [] INSERT 0 1, [[11]] UPDATE 1"},
		{"block", "repeatable read", []string{
			"BEGIN", "SELECT v FROM t WHERE id = $1", "UPDATE t SET v = v + 10 WHERE id = $1 RETURNING v", "COMMIT",
		}, "", "[] BEGIN, [[12]] SELECT 1, [[22]] UPDATE 1, [] COMMIT"},
		{"at_commit", "serializable", []string{
			"INSERT INTO log SELECT v FROM t WHERE id = $1", "SELECT v FROM t WHERE id = 1 FOR UPDATE",
		}, "", "[] INSERT 0 1, [[3]] SELECT 1"},
		{"seen", "repeatable read", []string{
			"SELECT v, repeat('x', 1000000) FROM t WHERE id = $1", "UPDATE t SET v = v + 10 WHERE id = $1",
		}, "40001", ""},
		{"defined", "repeatable read", []string{ // the parameter could be the OID of the new table
			"CREATE TABLE new ()", "SELECT v FROM t WHERE id = $1", "UPDATE t SET v = v + 10 WHERE id = $1",
		}, "40001", ""},
		{"chained", "repeatable read", []string{
			"BEGIN", "INSERT INTO log VALUES (100)", "COMMIT AND CHAIN", "SELECT v FROM t WHERE id = $1", "UPDATE t SET v = v + 10 WHERE id = $1",
		}, "40001", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b.Must(ctx, "ROLLBACK; SET default_transaction_isolation = '"+c.level+"'")
			a.Must(ctx, "BEGIN; UPDATE t SET v = v + 1")
			batch := new(pgconn.Batch)
			for _, text := range c.statements {
				var params [][]byte
				if strings.Contains(text, "$1") {
					params = [][]byte{[]byte("2")}
				}
				batch.ExecParams(text, params, nil, nil, nil)
			}
			type answer struct {
				results string
				err     error
			}
			done := make(chan answer, 1)
			go func() {
				results, err := b.Conn.ExecBatch(ctx, batch).ReadAll()
				var all []string
				for _, r := range results {
					all = append(all, fmt.Sprintf("%s %s", r.Rows, r.CommandTag))
				}
				done <- answer{strings.Join(all, ", "), err}
			}()
			sqlclient.AwaitBlocked(t, ctx, a, b)
			other.Must(ctx, "CREATE TABLE "+c.name+" ()") // makes all cached plans invalid
			a.Must(ctx, "COMMIT; SELECT * FROM log")
			got := <-done
			require.Equal(t, c.code, sqlclient.Code(got.err), "%v", got.err)
			if c.code == "" {
				require.Equal(t, c.answers, got.results)
			}
		})
	}
	rows, err := a.Query(ctx, "SELECT v FROM log ORDER BY v")
	require.NoError(t, err)
	require.Equal(t, []string{"[1]", "[23]", "[100]"}, rows)
}

// TestDomainCallsBeforeConflict lets a domain write a row or send a notice at Parse or Bind, before the UPDATE meets a conflict. A
// repetition must not lose the row or double the notice. So the transaction fails as in PostgreSQL, unless a single statement has not written.
func TestDomainCallsBeforeConflict(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	cfg, err := pgconn.ParseConfig(n.URL())
	require.NoError(t, err)
	notices := 0
	cfg.OnNotice = func(*pgconn.PgConn, *pgconn.Notice) { notices++ }
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	require.NoError(t, err)
	defer conn.Close(ctx)
	a, b := sqlclient.Connect(t, ctx, n), sqlclient.Client{T: t, Conn: conn}
	a.Must(ctx, `CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0); CREATE TABLE log (v int);
		CREATE FUNCTION logs(v int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN PERFORM FROM t; INSERT INTO log VALUES (v); RETURN true; END';
		CREATE FUNCTION tells() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''checked''; RETURN true; END';
		CREATE DOMAIN logged AS int CHECK (logs(VALUE)); CREATE DOMAIN told AS int CHECK (tells())`)
	b.Must(ctx, "SET default_transaction_isolation = 'repeatable read'")
	const withParameter, withLiteral = "UPDATE t SET v = v + $1::logged", "UPDATE t SET v = v + ('{10}'::logged[])[1]"
	for _, tc := range []struct {
		statements []string
		code, rows string
	}{
		{[]string{"UPDATE t SET v = v + $1::told"}, "", "[11 0]"},
		{[]string{withParameter}, "40001", "[1 0]"},
		{[]string{withLiteral}, "", "[11 1]"}, // without a transaction, Parse leaves the check to Execute
		{[]string{"SELECT v FROM t", withParameter}, "40001", "[1 0]"},
		{[]string{"SELECT v FROM t", withLiteral}, "40001", "[1 0]"},
	} {
		a.Must(ctx, "DELETE FROM log")
		a.Must(ctx, "BEGIN; UPDATE t SET v = 1")
		notices = 0
		pipeline := b.Conn.StartPipeline(ctx)
		for _, text := range tc.statements {
			var params [][]byte
			if strings.Contains(text, "$1") {
				params = [][]byte{[]byte("10")}
			}
			pipeline.SendQueryParams(text, params, nil, nil, nil)
		}
		require.NoError(t, pipeline.Sync())
		sqlclient.AwaitBlocked(t, ctx, a, b)
		a.Must(ctx, "COMMIT")
		require.Equal(t, tc.code, sqlclient.Code(pipeline.Close()), tc.statements)
		sqlclient.RequireRows(t, ctx, a, "SELECT v, (SELECT count(*) FROM log) FROM t", tc.rows)
		require.Equal(t, strings.Count(tc.statements[0], "told"), notices)
	}
}

// TestReadAtParseIsNotForgotten lets a domain read a row during Parse. The client has learnt that the check has passed, so the first statement
// must not move the transaction to a snapshot at which the check fails.
func TestReadAtParseIsNotForgotten(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	a, b := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	a.Must(ctx, `CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0);
		CREATE FUNCTION untouched() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT v FROM t) = 0; END';
		CREATE DOMAIN checked AS int CHECK (untouched()); CREATE DOMAIN positive AS int CHECK (VALUE > 0)`)
	for level, code := range map[string]string{"SERIALIZABLE": "40001", "REPEATABLE READ": "40001", "READ COMMITTED": ""} {
		a.Must(ctx, "UPDATE t SET v = 0")
		b.Must(ctx, "BEGIN ISOLATION LEVEL "+level)
		// Parse calls functions only once the transaction has begun its work. The Bind begins it, without being a statement.
		frontend := b.Conn.Frontend()
		frontend.Send(&pgproto3.Parse{Query: "SELECT $1::positive"})
		frontend.Send(&pgproto3.Bind{Parameters: [][]byte{[]byte("1")}})
		frontend.Send(&pgproto3.Close{ObjectType: 'P'})
		_, err := b.Conn.Prepare(ctx, "", "SELECT '{1}'::checked[]", nil)
		require.NoError(t, err)
		a.Must(ctx, "UPDATE t SET v = 1")
		require.Equal(t, code, sqlclient.Code(b.Exec(ctx, "UPDATE t SET v = v + 1")), level)
		b.Must(ctx, "ROLLBACK")
	}
}

// TestPipelineWithCloseIsNotRepeated closes a statement that an earlier step has used. A second attempt would miss it, or run its successor.
func TestPipelineWithCloseIsNotRepeated(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	a, b := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)")
	b.Must(ctx, "SET default_transaction_isolation = 'repeatable read'; PREPARE p AS SELECT v FROM t")
	a.Must(ctx, "BEGIN; UPDATE t SET v = 1")
	pipeline := b.Conn.StartPipeline(ctx)
	pipeline.SendQueryParams("EXECUTE p", nil, nil, nil, nil)
	pipeline.SendDeallocate("p")
	pipeline.SendQueryParams("UPDATE t SET v = v + 10", nil, nil, nil, nil)
	require.NoError(t, pipeline.Sync())
	sqlclient.AwaitBlocked(t, ctx, a, b)
	a.Must(ctx, "COMMIT")
	require.Equal(t, "40001", sqlclient.Code(pipeline.Close()))
}
