package difftest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
)

// This file sends random sequences of protocol messages to both servers. It compares the replies, and the rows and locks that a
// second connection sees. protocolgen_test.go generates the sequences. A failing sequence is reduced before it is printed.

const protocolSchema = `
	create table t(id int primary key, n int, ref int references t deferrable initially deferred);
	create function total() returns bigint stable language plpgsql as $$ begin return (select sum(id + n) from t); end $$;
	create function newest_total() returns bigint language plpgsql as $$ begin return total(); end $$;
	create function adds() returns int language sql as $$ insert into t values (7, 7) returning id $$;
	create procedure commits(k int) language plpgsql as $$ begin insert into t values (k, 0) on conflict do nothing; commit; end $$`

// protocolReset restores the rows between two sequences.
const protocolReset = `drop table if exists u; delete from t; insert into t select i, 0 from generate_series(1, 4) i`

// protocolSequences is the number of sequences in a round.
const protocolSequences = 500

// TestProtocol compares the replies, rows and locks after random sequences of messages.
func TestProtocol(t *testing.T) { soak.Rounds(t, 1, testProtocol) }

func testProtocol(t *testing.T, seed uint64) {
	p := newPair(t, "protocol")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("protocol")), newPeer(t, p.spanlite, shared.spanlite("protocol"))
	soak.Count(t, protocolSequences, "sequences")
	failures := 0
	for i := uint64(1); i <= protocolSequences && failures < 10; i++ {
		// Half of the sequences run without fast paths. PostgreSQL ignores the setting.
		setUp := fmt.Sprintf("set spanlite.fast_paths = %t", i%2 == 0)
		differ := func(steps []protocolStep) string {
			return firstDifference(postgres.play(setUp, steps), spanlite.play(setUp, steps))
		}
		steps := randomSteps(rand.New(rand.NewPCG(i, seed-1)))
		if d := differ(steps); d != "" {
			steps, d = reduce(steps, d, differ)
			t.Errorf("sequence %d, %s:\n%s\n%s", i, setUp, describeSteps(steps), d)
			failures++
		}
	}
}

// TestConflictAfterSuspendedPortal shows that a session does not retry a transaction in which a suspended portal has written. The
// retry would repeat only the statement with the conflict.
func TestConflictAfterSuspendedPortal(t *testing.T) {
	p := newPair(t, "suspended")
	steps := []protocolStep{
		send(&pgproto3.Query{String: "begin isolation level repeatable read"}),
		send(&pgproto3.Parse{Query: "insert into t select max(id) + 1, 0 from t returning id"}, &pgproto3.Bind{}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{}),
		{action: interfere},
		send(&pgproto3.Query{String: "update t set n = n + 1 where id = 1"}),
	}
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("suspended")), newPeer(t, p.spanlite, shared.spanlite("suspended"))
	require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)))
}

// TestMissingPrivilege shows that a query fails at Bind, and a write at Execute.
func TestMissingPrivilege(t *testing.T) {
	p := newPair(t, "denied")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("denied")), newPeer(t, p.spanlite, shared.spanlite("denied"))
	for _, query := range []string{"select id from t", "update t set n = 1", "insert into t values (9, 9) returning id"} {
		for _, portal := range []string{"", "p"} {
			steps := []protocolStep{
				send(&pgproto3.Query{String: "begin; set local role pg_signal_backend"}),
				send(&pgproto3.Parse{Query: query}, &pgproto3.Bind{DestinationPortal: portal}, &pgproto3.Describe{ObjectType: 'P', Name: portal},
					&pgproto3.Execute{Portal: portal}, &pgproto3.Sync{}),
			}
			require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)), describeSteps(steps))
		}
	}
}

// TestPortalOfFailedBind shows that a Bind that fails in a transaction block leaves a portal until the rollback.
func TestPortalOfFailedBind(t *testing.T) {
	p := newPair(t, "unbound")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("unbound")), newPeer(t, p.spanlite, shared.spanlite("unbound"))
	for _, tc := range []struct {
		query string
		bind  pgproto3.Bind
	}{
		{"select id from t", pgproto3.Bind{}}, // needs a privilege
		{"select 1", pgproto3.Bind{ResultFormatCodes: []int16{0, 0}}},
		{"select $1::int", pgproto3.Bind{Parameters: [][]byte{[]byte("x")}}},
		{"select $1::int", pgproto3.Bind{}},
	} {
		for _, portal := range []string{"", "p"} {
			tc.bind.DestinationPortal = portal
			execute := send(&pgproto3.Execute{Portal: portal}, &pgproto3.Sync{})
			steps := []protocolStep{
				send(&pgproto3.Query{String: "begin; set local role pg_signal_backend; savepoint s"}),
				send(&pgproto3.Parse{Query: tc.query}, &tc.bind, &pgproto3.Sync{}),
				execute, send(&pgproto3.Describe{ObjectType: 'P', Name: portal}, &pgproto3.Sync{}),
				send(&pgproto3.Query{String: "rollback to s"}), execute,
			}
			require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)), describeSteps(steps))
		}
	}
}

// TestCursorStartsPipeline shows that an Execute message for a held cursor is a statement of the implicit transaction.
func TestCursorStartsPipeline(t *testing.T) {
	p := newPair(t, "held")
	steps := []protocolStep{
		send(&pgproto3.Query{String: "declare c cursor with hold for select id from t order by id"}),
		send(&pgproto3.Execute{Portal: "c"}),
		send(&pgproto3.Query{String: "vacuum t"}, &pgproto3.Sync{}),
	}
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("held")), newPeer(t, p.spanlite, shared.spanlite("held"))
	require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)))
}

// TestFunctionsUsePortals lets a function move or close a portal: the one that runs the function, and another one in a repeated statement.
func TestFunctionsUsePortals(t *testing.T) {
	p := newPair(t, "used_portals")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("used_portals")), newPeer(t, p.spanlite, shared.spanlite("used_portals"))
	query := func(text string) protocolStep { return send(&pgproto3.Query{String: text}) }
	for _, use := range []string{"move c", "close c"} {
		begin := query("begin isolation level read committed; create function uses(c refcursor) returns int language plpgsql as 'begin " + use + "; return 1; end'")
		for _, steps := range [][]protocolStep{
			{begin, bindPortal("select uses('p'), id from t"), send(&pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}), query("rollback")},
			{begin, bindPortal("select id from t order by id"), query("select uses('p')"), query("fetch all p"), query("rollback")},
		} {
			require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("set spanlite.force_retries = on", steps)), describeSteps(steps))
		}
	}
}

// TestDomainWritesAtBind repeats statements whose parameter has a domain that writes. The restart must neither lose nor double this row.
func TestDomainWritesAtBind(t *testing.T) {
	p := newPair(t, "bind_domains")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("bind_domains")), newPeer(t, p.spanlite, shared.spanlite("bind_domains"))
	query := func(text string) protocolStep { return send(&pgproto3.Query{String: text}) }
	create := query(`create table log (x int);
		create function logs(i int) returns bool language plpgsql as 'begin insert into log values (i); return true; end';
		create domain logged as int check (logs(value)); create table kept (v logged, list logged[]);
		create procedure takes(v logged) language sql as 'insert into kept values (v)'`)
	drop := query("drop table log, kept; drop function logs cascade; drop domain logged cascade")
	for statement, value := range map[string]string{
		"insert into kept (v) values ($1)": "5", "insert into kept (list) values ($1)": "{6,7}", "call takes($1)": "8", "select $1::logged, id from t where id = 1": "9",
	} {
		parse, bind := &pgproto3.Parse{Query: statement}, &pgproto3.Bind{DestinationPortal: "p", Parameters: [][]byte{[]byte(value)}}
		execute := &pgproto3.Execute{Portal: "p"}
		for _, run := range [][]protocolStep{
			{send(parse, bind, execute, &pgproto3.Sync{})},
			{query("begin"), send(parse, bind, execute, &pgproto3.Sync{}), query("commit")},
			{query("begin"), send(parse, bind, &pgproto3.Sync{}), query("update t set n = n"), send(execute, &pgproto3.Sync{}), query("commit")},
		} {
			steps := slices.Concat([]protocolStep{create}, run, []protocolStep{query("select x from log order by x"), drop})
			require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("set spanlite.force_retries = on", steps)), describeSteps(steps))
		}
	}
}

// TestStatementsBetweenBindAndExecute shows that a bound query does not see the later writes of its transaction, and takes no row or
// advisory locks before its Execute.
func TestStatementsBetweenBindAndExecute(t *testing.T) {
	p := newPair(t, "bound")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("bound")), newPeer(t, p.spanlite, shared.spanlite("bound"))
	queries := []string{
		"select id, n from t order by id",
		"select id, n from t order by id for update",
		"select id, n from t where n < 5 order by id for key share",
		"select id, n from t order by id offset 2 for update",
		"select n from t where id = 2",
		"select n from t where id = 2 for update",
		"select n from t where id = 7 for update",
		"select total()",
		"select id, total(), newest_total(), random() < 2 from t order by id",
		fmt.Sprintf("select id, pg_advisory_xact_lock(%d) from t order by id", takenKey),
		"with w as (update t set n = n + 1 returning id, n) select * from w order by id",
	}
	between := []string{
		"insert into t values (7, 7)",
		"update t set n = n + 1 where id in (2, 3)",
		"delete from t where id = 2",
		"savepoint s; update t set n = 9; rollback to s",
		"fetch from adding",
	}
	readers := []message{&pgproto3.Execute{Portal: "p"}, &pgproto3.Execute{Portal: "p", MaxRows: 1}, &pgproto3.Query{String: "fetch all from p"}}
	for _, query := range queries {
		for _, change := range between {
			for _, read := range readers {
				steps := []protocolStep{send(&pgproto3.Query{String: "begin; update t set n = 3 where id = 3"})}
				if strings.HasPrefix(change, "fetch") {
					steps = append(steps, send(&pgproto3.Query{String: "declare adding cursor for select adds()"}))
				}
				steps = append(steps, bindPortal(query), send(&pgproto3.Query{String: change}), protocolStep{action: awaitAndLook}, send(read))
				for _, setUp := range []string{"set spanlite.fast_paths = on", "set spanlite.fast_paths = off"} {
					if d := firstDifference(postgres.play(setUp, steps), spanlite.play(setUp, steps)); d != "" {
						t.Errorf("%s:\n%s\n%s", setUp, describeSteps(steps), d)
					}
				}
			}
		}
	}
}

// TestCommitBetweenBindAndExecute shows that a bound query keeps its snapshot while the transaction runs other statements.
func TestCommitBetweenBindAndExecute(t *testing.T) {
	p := newPair(t, "bound_commit")
	steps := []protocolStep{
		send(&pgproto3.Query{String: "begin"}), bindPortal("select id, n from t order by id"), send(&pgproto3.Query{String: "select 1"}),
		{action: interfere}, send(&pgproto3.Execute{Portal: "p"}),
	}
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("bound_commit")), newPeer(t, p.spanlite, shared.spanlite("bound_commit"))
	require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)))
}

// TestRoleBetweenBindAndExecute shows that a write has the privileges of its Execute, and a query those of its Bind.
func TestRoleBetweenBindAndExecute(t *testing.T) {
	p := newPair(t, "bound_role")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("bound_role")), newPeer(t, p.spanlite, shared.spanlite("bound_role"))
	for _, text := range []string{"update t set n = 1", "delete from t where id = 2 returning n", "select n from t", "select n from t for update"} {
		steps := []protocolStep{
			send(&pgproto3.Query{String: "begin"}), bindPortal(text), send(&pgproto3.Query{String: "set local role pg_monitor"}),
			send(&pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}), send(&pgproto3.Query{String: "rollback"}),
		}
		require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)), text)
	}
}

// TestResultsOfRules shows that only the simple protocol sends a result for each SELECT of a rule.
func TestResultsOfRules(t *testing.T) {
	p := newPair(t, "rule_results")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("rule_results")), newPeer(t, p.spanlite, shared.spanlite("rule_results"))
	const setUp = `begin; deallocate all; create table u (v int); prepare adding as insert into u values (1);
		create rule shown as on insert to u do also (select 1 as a; select 2 as b where false; select 'x' as c, 3 as d)`
	for _, text := range []string{"insert into u values (1)", "insert into u values (1) returning v", "execute adding"} {
		steps := []protocolStep{
			send(&pgproto3.Query{String: setUp}), send(&pgproto3.Query{String: text}),
			bindPortal(text), send(&pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}), send(&pgproto3.Query{String: "rollback"}),
		}
		require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)), text)
	}
}

// TestDefinitionsBetweenBindAndExecute shows that a bound query does not see the later definitions of another session.
func TestDefinitionsBetweenBindAndExecute(t *testing.T) {
	p := newPair(t, "bound_definitions")
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("bound_definitions")), newPeer(t, p.spanlite, shared.spanlite("bound_definitions"))
	const setUp = `drop view if exists shown, later; create view shown as select 1 as a;
		create or replace function count_later() returns bigint stable language plpgsql as
		$$ begin return (select count(*) from pg_class where relname = 'later'); end $$`
	for _, text := range []string{
		"select pg_get_viewdef(to_regclass('shown'))",
		"select count_later()",
		"select pg_try_advisory_xact_lock(81) from pg_class where relname = 'later'",
	} {
		steps := []protocolStep{
			{action: interfere, interference: setUp}, send(&pgproto3.Query{String: "begin"}), bindPortal(text),
			{action: interfere, interference: "create view later as select 1; create or replace view shown as select 2 as a"},
			send(&pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}), send(&pgproto3.Query{String: "rollback"}),
		}
		require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)), text)
	}
}

// bindPortal binds a query to the portal p.
func bindPortal(query string) protocolStep {
	return send(&pgproto3.Parse{Query: query}, &pgproto3.Bind{DestinationPortal: "p"}, &pgproto3.Sync{})
}

// TestSnapshotsOfBoundQueries shows that a bound query keeps its snapshot after large writes and schema changes, and that its xmin lasts.
func TestSnapshotsOfBoundQueries(t *testing.T) {
	pair := newPair(t, "bound_snapshots")
	postgres, spanlite := newPeer(t, pair.postgres, shared.postgres("bound_snapshots")), newPeer(t, pair.spanlite, shared.spanlite("bound_snapshots"))
	steps := func(query, between, after string) []protocolStep {
		return []protocolStep{
			send(&pgproto3.Query{String: "begin; update t set n = 3 where id = 3"}), bindPortal(query), send(&pgproto3.Query{String: between}),
			send(&pgproto3.Execute{Portal: "p"}, &pgproto3.Sync{}), send(&pgproto3.Query{String: after}),
		}
	}
	play := func(query, between, after string) []string { return spanlite.play("", steps(query, between, after)) }
	const large = "update t set n = 9 where id > 1; insert into t select generate_series(10, 60000)"
	const replace = "alter table t rename to old; create table t as select generate_series(1, 2000) as id"
	for _, tc := range [][2]string{
		{"select count(*), sum(n) from t", large},
		{"select id from t order by id for update", large},
		{"select id from t order by id for update", "update t set n = 1 where id = 2; fetch from p; " + large + "; fetch all from p"},
		{"select id from t", "truncate t"},
		{"select total()", "create index on t (n); update t set n = 7"},
		{"select total()", "select 1; fetch all from p; truncate t"},
		{"select count(*) from t", replace},
		{"select id from t order by id for update", replace},
	} {
		all := steps(tc[0], tc[1], "rollback")
		require.Equal(t, postgres.play("", all), spanlite.play("", all), "%q", tc)
	}

	const xmin = "select xmin from t where id = 3"
	rows := slices.DeleteFunc(play(xmin, "savepoint s", "commit; "+xmin), func(line string) bool { return !strings.HasPrefix(line, "row ") })
	require.Len(t, rows, 2)
	require.Equal(t, rows[0], rows[1])
	require.Contains(t, play(xmin, "update t set n = 8", "commit; select n from t where id = 3"), `row ["8"]`)
}

// reduce removes all steps that the difference d does not need.
func reduce(steps []protocolStep, d string, differ func([]protocolStep) string) ([]protocolStep, string) {
	for i := len(steps) - 1; i >= 0; i-- {
		fewer := slices.Delete(slices.Clone(steps), i, i+1)
		if still := differ(fewer); still != "" {
			steps, d = fewer, still
		}
	}
	return steps, d
}

func firstDifference(postgres, spanlite []string) string {
	i := 0
	for i < len(postgres) && i < len(spanlite) && postgres[i] == spanlite[i] {
		i++
	}
	if i == len(postgres) && i == len(spanlite) {
		return ""
	}
	next := func(lines []string) string { return strings.Join(lines[i:min(i+4, len(lines))], " | ") }
	return fmt.Sprintf("after: %s\nPostgreSQL: %s\nSpanlite:   %s", strings.Join(postgres[max(i-4, 0):i], " | "), next(postgres), next(spanlite))
}

// peer plays sequences on one server.
type peer struct {
	t      *testing.T
	config *pgconn.Config
	// observer looks at rows and locks. It holds the advisory lock blockingKey.
	observer *pgconn.PgConn
	// conn sends the sequences. It is nil after a disconnect.
	conn *pgconn.PgConn
	// pending has the types of the messages whose replies are not complete.
	pending []byte
	// skipping means that the server ignores messages until the next Sync.
	skipping bool
	// aborting means that the last reply was an error. PostgreSQL releases its locks only after it has sent the error.
	aborting bool
	// failed means that the last ReadyForQuery has reported a failed transaction.
	failed bool
	log    []string
}

func newPeer(t *testing.T, observer *client, config *pgconn.Config) *peer {
	p := &peer{t: t, config: config, observer: observer.conn}
	p.observe(protocolSchema)
	p.observe(fmt.Sprintf("select pg_advisory_lock(%d)", blockingKey))
	t.Cleanup(func() {
		if p.conn != nil {
			p.conn.Conn().Close()
		}
	})
	return p
}

// observe runs statements on the second connection, and returns the rows of the last one.
func (p *peer) observe(sql string) string {
	ctx, cancel := context.WithTimeout(p.t.Context(), statementTimeout)
	defer cancel()
	results, err := p.observer.Exec(ctx, sql).ReadAll()
	require.NoError(p.t, err, "%s\nafter %q", sql, p.log)
	return fmt.Sprintf("%s", results[len(results)-1].Rows)
}

// play runs a sequence from the initial state, and returns what both connections have seen.
func (p *peer) play(setUp string, steps []protocolStep) []string {
	if p.conn == nil {
		var err error
		p.conn, err = pgconn.ConnectConfig(p.t.Context(), p.config)
		require.NoError(p.t, err)
	}
	require.NoError(p.t, p.conn.Conn().SetDeadline(time.Now().Add(statementTimeout)))
	p.observe(protocolReset)
	p.send(&pgproto3.Query{String: setUp})
	p.await()
	p.log = nil
	for _, s := range steps {
		switch s.action {
		case onlySend:
			p.send(s.messages...)
		case awaitAndLook:
			p.await()
			p.look()
		case interfere:
			p.await()
			p.observe(cmp.Or(s.interference, "update t set n = -1 where id = 1"))
		case cancelWait:
			p.cancel(s.messages)
		case disconnect:
			p.disconnect(s.messages, s.partial)
			return p.log
		}
	}
	p.send(&pgproto3.Sync{})
	p.await()
	p.look()
	p.send(&pgproto3.Query{String: "commit"})
	p.await()
	p.look()
	log := p.log
	p.send(&pgproto3.Query{String: "discard all"})
	p.await()
	return log
}

// send queues messages. They go out together when await is called.
func (p *peer) send(messages ...message) {
	for _, m := range messages {
		encoded, err := m.Encode(nil)
		require.NoError(p.t, err)
		p.pending = append(p.pending, encoded[0])
		p.conn.Frontend().Send(m)
	}
}

// await sends the queued messages and reads all their replies.
func (p *peer) await() {
	p.flush()
	require.NoError(p.t, p.receive(), "after %q", p.log)
}

func (p *peer) flush() {
	if n := len(p.pending); n > 0 && p.pending[n-1] != 'S' && p.pending[n-1] != 'Q' {
		p.send(&pgproto3.Flush{})
	}
	require.NoError(p.t, p.conn.Frontend().Flush())
}

// receive reads replies until no message is pending, or until the server waits for the data of a COPY.
func (p *peer) receive() error {
	described := false // the last reply has described the result of a Query
	for len(p.pending) > 0 {
		sent := p.pending[0]
		if strings.IndexByte("Hdcf", sent) >= 0 || p.skipping && sent != 'S' {
			p.pending = p.pending[1:]
			continue
		}
		reply, err := p.conn.Frontend().Receive()
		if err != nil {
			return err
		}
		if n, ok := reply.(*pgproto3.NoticeResponse); ok && strings.HasPrefix(n.Message, "skipping cleanup for portal") {
			continue // a remark of PostgreSQL about its own resources
		}
		line := describeReply(reply)
		if p.failed && line == "ERROR 55000" {
			line = "ERROR 25P02" // both are true of a failed portal in a failed transaction, and the servers may choose differently
		}
		p.log = append(p.log, line)
		simple, done := sent == 'Q' || sent == 'F' || sent == 'S', false
		switch reply := reply.(type) {
		case *pgproto3.ReadyForQuery:
			done, p.skipping, p.aborting, p.failed = true, false, false, reply.TxStatus == 'E'
		case *pgproto3.ErrorResponse:
			done, p.skipping, p.aborting = !simple, !simple, true
			// PostgreSQL describes the result of a Query before it runs a SELECT, but after it has run any other statement.
			if described {
				p.log = slices.Delete(p.log, len(p.log)-2, len(p.log)-1)
			}
		case *pgproto3.CopyInResponse:
			end := slices.IndexFunc(p.pending, func(m byte) bool { return m == 'c' || m == 'f' })
			if end < 0 {
				p.pending = nil
				return nil
			}
			p.pending = slices.Delete(p.pending, 1, end) // the server ignores Sync during COPY
		case *pgproto3.ParseComplete, *pgproto3.BindComplete, *pgproto3.CloseComplete, *pgproto3.RowDescription, *pgproto3.NoData,
			*pgproto3.CommandComplete, *pgproto3.PortalSuspended, *pgproto3.EmptyQueryResponse:
			done = !simple
		}
		_, isDescription := reply.(*pgproto3.RowDescription)
		described = isDescription && sent == 'Q'
		if done {
			p.pending = p.pending[1:]
		}
	}
	return nil
}

// describeReply returns the parts of a reply that both servers must agree on.
func describeReply(m pgproto3.BackendMessage) string {
	switch m := m.(type) {
	case *pgproto3.ErrorResponse:
		return m.Severity + " " + m.Code
	case *pgproto3.NoticeResponse:
		return m.Severity + " " + m.Code
	case *pgproto3.ReadyForQuery:
		return "ready " + string(m.TxStatus)
	case *pgproto3.CommandComplete:
		return "complete " + string(m.CommandTag)
	case *pgproto3.DataRow:
		return fmt.Sprintf("row %q", m.Values)
	case *pgproto3.CopyData:
		return fmt.Sprintf("data %q", m.Data)
	case *pgproto3.RowDescription:
		line := "columns"
		for _, f := range m.Fields {
			line += fmt.Sprintf(" %s:%d:%d", f.Name, f.DataTypeOID, f.Format)
		}
		return line
	}
	return strings.Replace(fmt.Sprintf("%T%v", m, m), "*pgproto3.", "", 1)
}

// look records the committed rows and the locks, as the second connection sees them.
func (p *peer) look() {
	p.log = append(p.log, "rows "+p.observe("select id, n, ref, to_regclass('u') is null from t order by id"))
	if !p.aborting {
		p.log = append(p.log, "unlocked "+p.observe(fmt.Sprintf(
			"select array(select id from t order by id for update skip locked), pg_try_advisory_xact_lock(%d)", takenKey)))
	}
}

// cancel sends messages with a statement that blocks, and cancels this statement once it waits.
func (p *peer) cancel(messages []message) {
	p.await()
	p.send(messages...)
	p.flush()
	received := make(chan error, 1)
	go func() { received <- p.receive() }()
	for len(received) == 0 { // an earlier error may prevent the statement
		results, err := p.observer.Exec(p.t.Context(), "select from pg_locks where locktype = 'advisory' and not granted").ReadAll()
		if err != nil || len(results[0].Rows) > 0 {
			err = cmp.Or(err, p.conn.CancelRequest(p.t.Context()))
			require.NoError(p.t, cmp.Or(<-received, err))
			return
		}
	}
	require.NoError(p.t, <-received)
}

// disconnect closes the connection after the replies to the last messages, and in the middle of a message if partial has one.
func (p *peer) disconnect(last []message, partial []byte) {
	p.send(last...)
	p.await()
	_, err := p.conn.Conn().Write(partial)
	require.NoError(p.t, err)
	pid := p.conn.PID()
	require.NoError(p.t, p.conn.Conn().Close())
	p.conn, p.pending, p.skipping, p.aborting = nil, nil, false, false
	for began := time.Now(); p.observe(fmt.Sprintf("select 1 from pg_stat_activity where pid = %d", pid)) != "[]"; {
		require.Less(p.t, time.Since(began), statementTimeout, "the session has not ended")
	}
	p.look()
	p.observe("begin; lock table t; commit") // it waits, because the collection of statistics may be reading t
}

// TestPrepareEndsPipeline prepares the earlier statements of a pipeline without BEGIN.
func TestPrepareEndsPipeline(t *testing.T) {
	p := newPair(t, "pipeline")
	var pipeline []pgproto3.FrontendMessage
	for _, text := range []string{"delete from t", "prepare transaction 'pipeline'"} {
		pipeline = append(pipeline, &pgproto3.Parse{Query: text}, &pgproto3.Bind{}, &pgproto3.Execute{})
	}
	steps := []protocolStep{
		send(append(pipeline, &pgproto3.Sync{})...),
		send(&pgproto3.Query{String: "rollback prepared 'pipeline'"}),
		send(&pgproto3.Query{String: "select count(*) from t"}),
	}
	postgres, spanlite := newPeer(t, p.postgres, shared.postgres("pipeline")), newPeer(t, p.spanlite, shared.spanlite("pipeline"))
	require.Empty(t, firstDifference(postgres.play("", steps), spanlite.play("", steps)))
}
