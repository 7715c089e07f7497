package sqltest

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// discardClient only counts rows.
type discardClient struct {
	session.Results
	session.OutputBuffer
	rows int
}

func (c *discardClient) client() session.Client {
	client := session.Silent()
	c.Results, c.OutputBuffer = client.Results, client.OutputBuffer
	client.Results, client.OutputBuffer = c, c
	return client
}

func (c *discardClient) Batch(_ *types.Batch, from, to int) error {
	c.rows += to - from
	return nil
}

func (c *discardClient) Row(types.Row) error { c.rows++; return nil }

func (c *discardClient) SyncFollows() bool { return true }

// preparedSession opens a session with a table of 1000 rows. The statements of the hot path are prepared.
func preparedSession(t testing.TB) (*sql.Session, *discardClient) {
	n := startNode(t, inMemory())
	c := new(discardClient)
	s, err := n.SQL().NewSession(t.Context(), session.Args{User: sql.RootUser, Database: sql.DefaultDatabase}, c.client())
	require.NoError(t, err)
	t.Cleanup(s.Close)
	require.NoError(t, s.Query("CREATE TABLE accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84))"))
	require.NoError(t, s.Query("INSERT INTO accounts SELECT g, 1, 0, '' FROM generate_series(1, 1000) g"))
	require.NoError(t, s.Parse("read", "SELECT abalance FROM accounts WHERE aid = $1", nil))
	require.NoError(t, s.Parse("write", "UPDATE accounts SET abalance = abalance + $1 WHERE aid = $2", nil))
	require.NoError(t, s.Parse("join", `SELECT a.aid, b.abalance FROM accounts a JOIN accounts b ON b.aid = a.bid
		WHERE a.aid BETWEEN $1 AND $1 + 9 ORDER BY a.abalance`, nil))
	return s, c
}

// runSQL executes a prepared statement, as the messages Bind, Execute and Sync do.
func runSQL(t testing.TB, s *sql.Session, name []byte, params ...[]byte) {
	err := errors.Join(s.Bind(nil, name, nil, params, nil), s.Execute(nil, 0))
	_, synced := s.Sync()
	if err := errors.Join(err, synced); err != nil {
		t.Fatal(err)
	}
}

// TestAllocations limits the number of allocations of short statements, from the session to the storage engine, without the
// socket. The limits are a budget and not exact measurements.
func TestAllocations(t *testing.T) {
	s, c := preparedSession(t)
	key, delta := []byte("77"), []byte("5")
	keys := [][]byte{key}
	both := [][]byte{delta, key}
	simple := "SELECT abalance FROM accounts WHERE aid = 77"
	// raftAllocations is the cost of the Raft library's messages for one proposal. Each number in them is a pointer.
	const raftAllocations = 43
	for _, tc := range []struct {
		name string
		max  float64
		f    func()
	}{
		{"prepared select", 5, func() { runSQL(t, s, []byte("read"), keys...) }},
		{"simple select", 5, func() {
			if err := s.Query(simple); err != nil {
				t.Fatal(err)
			}
		}},
		{"prepared join", 40, func() { runSQL(t, s, []byte("join"), keys...) }},
		{"prepared update", 20 + raftAllocations, func() { runSQL(t, s, []byte("write"), both...) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.f()
			// The count includes the node's background work, which can only add to it.
			got := math.Inf(1)
			for range 5 {
				got = min(got, testing.AllocsPerRun(500, tc.f))
			}
			t.Logf("%.1f allocations", got)
			require.LessOrEqual(t, got, tc.max)
		})
	}
	require.Positive(t, c.rows)
}

// BenchmarkSession measures statements without a socket.
func BenchmarkSession(b *testing.B) {
	s, _ := preparedSession(b)
	var key []byte
	b.Run("prepared select", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			key = strconv.AppendInt(key[:0], int64(i%1000+1), 10)
			runSQL(b, s, []byte("read"), key)
		}
	})
	b.Run("simple select", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			if err := s.Query("SELECT abalance FROM accounts WHERE aid = " + strconv.Itoa(i%1000+1)); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("prepared update", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			key = strconv.AppendInt(key[:0], int64(i%1000+1), 10)
			runSQL(b, s, []byte("write"), []byte("5"), key)
		}
	})
}

// TestSharedPlans runs simple queries that differ only in their literals, and some whose literals have the wrong type. Errors
// must refer to positions in the client's own text.
func TestSharedPlans(t *testing.T) {
	const anywhere = -1
	s, c := preparedSession(t)
	rows := func(text string) int {
		before := c.rows
		require.NoError(t, s.Query(text), text)
		return c.rows - before
	}
	for range 2 { // the first run creates the plan, and the second one uses it
		require.Equal(t, 1, rows("SELECT abalance FROM accounts WHERE aid = 7"))
		require.Equal(t, 0, rows("SELECT abalance FROM accounts WHERE aid = 7000"))
		require.Equal(t, 0, rows("SELECT abalance FROM accounts WHERE aid = 7000000000"))
		require.Equal(t, 1, rows("SELECT abalance FROM accounts WHERE aid = '7'"))
		require.Equal(t, 1, rows("UPDATE accounts SET abalance = abalance + -5 WHERE aid = 7 RETURNING aid"))
		require.Equal(t, 0, rows("SELECT aid FROM accounts WHERE aid = 7 AND filler = 'x'"))
		for text, want := range map[string]struct {
			code     sqlstate.Code
			position int
		}{
			"SELECT aid FROM accounts WHERE aid = 'x'":                  {sqlstate.InvalidTextRepresentation, anywhere},
			"SELECT aid FROM accounts WHERE  ad = 7":                    {sqlstate.UndefinedColumn, 33},
			"UPDATE accounts SET abalance = abalance / 0 WHERE aid = 7": {sqlstate.DivisionByZero, 0},
		} {
			e, ok := errors.AsType[*sqlstate.Error](s.Query(text))
			require.True(t, ok, text)
			require.Equal(t, want.code, e.Code, text)
			if want.position == anywhere {
				require.Positive(t, e.Position, text)
			} else {
				require.Equal(t, want.position, e.Position, text)
			}
		}
	}
	require.NoError(t, s.Query("BEGIN"))
	status, err := s.Sync()
	require.NoError(t, err)
	require.Equal(t, sql.TxnOpen, status)
	require.Equal(t, 1, rows("SELECT abalance FROM accounts WHERE aid = 8"))
	require.Error(t, s.Query("SELECT abalance / 0 FROM accounts WHERE aid = 8"))
	err = s.Query("SELECT abalance FROM accounts WHERE aid = 8")
	require.Equal(t, sqlstate.InFailedSQLTransaction, sqlstate.CodeOf(err))
	require.NoError(t, s.Query("END;"))
	require.NoError(t, s.Query("ALTER TABLE accounts DROP COLUMN filler"))
	require.Equal(t, 1, rows("SELECT * FROM accounts WHERE aid = 7"))
}

// TestNewTextsArePlannedOnce sends queries with fresh literals, as an ORM without prepared statements does.
func TestNewTextsArePlannedOnce(t *testing.T) {
	ctx, n := t.Context(), startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, `CREATE TABLE t (id int PRIMARY KEY, parent int, name text); CREATE INDEX ON t (parent);
		INSERT INTO t SELECT g, g / 4, g FROM generate_series(1, 400) g; ANALYZE t`)
	for _, form := range []string{
		"SELECT c.name, p.name FROM t c JOIN t p ON p.id = c.parent WHERE c.parent = %d ORDER BY c.id LIMIT 3",
		"SELECT parent, count(DISTINCT name) FROM t WHERE parent IN (%d, 1) GROUP BY parent",
	} {
		before := n.SQL().Observer().Metrics.PlanMisses.Load()
		for i := range 50 {
			c.Must(ctx, fmt.Sprintf(form, 10+i))
		}
		require.Less(t, n.SQL().Observer().Metrics.PlanMisses.Load()-before, int64(5), form)
	}
}

// TestSharedPlanBesideNewColumn lets a simple query wait for a schema change that alters its result. Only a prepared statement may fail for this.
func TestSharedPlanBesideNewColumn(t *testing.T) {
	ctx, n := t.Context(), startNode(t, inMemory())
	reader, changer := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	changer.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
	reader.Must(ctx, "SELECT * FROM t WHERE id = 1")
	changer.Must(ctx, "BEGIN; ALTER TABLE t ADD v int DEFAULT 7")
	done := make(chan error, 1)
	go func() { done <- reader.Exec(ctx, "SELECT * FROM t WHERE id = 1") }()
	require.Eventually(t, func() bool { return changer.Line("SELECT count(*) FROM pg_locks WHERE NOT granted") == "[1]" }, time.Minute, time.Millisecond)
	changer.Must(ctx, "COMMIT")
	require.NoError(t, <-done)
}

// TestNowAsParameter converts 'now' in the first statement of a session, before any transaction has set the clock.
func TestNowAsParameter(t *testing.T) {
	ctx, n := t.Context(), startNode(t, inMemory())
	sqlclient.Connect(t, ctx, n).Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, given timestamptz, began timestamptz DEFAULT now())")
	for i, begin := range []string{"", "BEGIN"} {
		for j, run := range []func(s *sql.Session, id string){
			func(s *sql.Session, id string) { require.NoError(t, s.Query("INSERT INTO t VALUES ("+id+", 'now')")) },
			func(s *sql.Session, id string) {
				require.NoError(t, s.Parse("p", "INSERT INTO t VALUES ($1, $2)", nil))
				runSQL(t, s, []byte("p"), []byte(id), []byte("now"))
			},
		} {
			s, err := n.SQL().NewSession(ctx, session.Args{User: sql.RootUser, Database: sql.DefaultDatabase}, new(discardClient).client())
			require.NoError(t, err)
			require.NoError(t, s.Query(begin))
			run(s, fmt.Sprint(10*i+j))
			require.NoError(t, s.Query("COMMIT"))
			s.Close()
		}
	}
	require.Equal(t, "[4]", sqlclient.Connect(t, ctx, n).Line("SELECT count(*) FROM t WHERE given = began"))
}

// TestCopyIsOneStatement copies more rows than are inserted at a time. Triggers must still see a single statement.
func TestCopyIsOneStatement(t *testing.T) {
	ctx := t.Context()
	n := startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, `CREATE TABLE item (id int); CREATE TABLE seen (what text, rows int);
		CREATE FUNCTION look() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN
			INSERT INTO seen VALUES (tg_when || ' ' || tg_level, (SELECT count(*) FROM item));
			RETURN new;
		END $$;
		CREATE TRIGGER a BEFORE INSERT ON item EXECUTE FUNCTION look();
		CREATE TRIGGER b AFTER INSERT ON item FOR EACH ROW EXECUTE FUNCTION look();
		CREATE TRIGGER c AFTER INSERT ON item EXECUTE FUNCTION look()`)
	_, err := c.Conn.CopyFrom(ctx, strings.NewReader(strings.Repeat("1\n", 1000)), "COPY item FROM STDIN")
	require.NoError(t, err)
	rows, err := c.Query(ctx, "SELECT what, min(rows), max(rows), count(*) FROM seen GROUP BY 1 ORDER BY 1")
	require.NoError(t, err)
	require.Equal(t, []string{"[AFTER ROW 1000 1000 1000]", "[AFTER STATEMENT 1000 1000 1]", "[BEFORE STATEMENT 0 0 1]"}, rows)
}
