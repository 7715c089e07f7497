package sqltest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/sql/catalog"
)

// These tests change a table while clients use it. The table is too large to be read under a schema lock.

// writeBeside lets clients of all nodes write to table t (k, u, v), in which u is unique. The clients use all isolation levels.
// stop stops the clients and returns the number of their statements.
func writeBeside(t *testing.T, ctx context.Context, nodes []*server.Node) (stop func() int64) {
	var done atomic.Bool
	var written atomic.Int64
	var wg sync.WaitGroup
	for i := range 2 * len(nodes) {
		c := sqlclient.Connect(t, ctx, nodes[i%len(nodes)])
		c.Must(ctx, "SET default_transaction_isolation = '"+[]string{"read committed", "serializable", "repeatable read"}[i%3]+"'")
		c.Must(ctx, "SET extra_float_digits = -10")
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(7, uint64(i)))
			for n := 0; !done.Load(); n++ {
				k := rng.IntN(3000)
				fresh := 10000 + i*1000000 + n
				var text string
				switch rng.IntN(4) {
				case 0:
					text = fmt.Sprintf("INSERT INTO t VALUES (%d, %d, %d)", fresh, fresh, k%10)
				case 1:
					text = fmt.Sprintf("UPDATE t SET v = v + 1 WHERE k = %d", k)
				case 2:
					// The next row gets u = k, with which the deleted row was created. No other row can have this value.
					text = fmt.Sprintf("BEGIN; DELETE FROM t WHERE k = %d; UPDATE t SET u = %d WHERE k = %d; COMMIT", k, k, (k+1)%3000)
				default:
					text = fmt.Sprintf("BEGIN; UPDATE t SET u = %d, v = v - 1 WHERE k = %d; DELETE FROM t WHERE k = %d; INSERT INTO t VALUES (%d, %d, 5); COMMIT",
						fresh, k, fresh, fresh, fresh+500000)
				}
				switch err := c.Exec(ctx, text); sqlclient.Code(err) {
				case "40001", "40P01":
					_ = c.Exec(ctx, "ROLLBACK")
				default:
					if err != nil {
						t.Errorf("writer %d: %s: %v", i, text, err)
						return
					}
					written.Add(1)
				}
			}
		})
	}
	return func() int64 {
		done.Store(true)
		wg.Wait()
		return written.Load()
	}
}

// checkAgree compares the indexes of t with the table.
func checkAgree(t *testing.T, ctx context.Context, n *server.Node, indexes ...string) {
	t.Helper()
	c := sqlclient.Connect(t, ctx, n)
	rows := sqlclient.IndexEntries(t, ctx, n, "t_pkey")
	for _, x := range indexes {
		require.Equal(t, rows, sqlclient.IndexEntries(t, ctx, n, x), "entries of %s", x)
	}
	for _, column := range []string{"u", "v"} {
		plan, err := c.Query(ctx, fmt.Sprintf("EXPLAIN SELECT count(*) FROM t WHERE %s = 5", column))
		require.NoError(t, err)
		require.Contains(t, strings.Join(plan, "\n"), "Index", "column %s", column)
	}
	all, err := c.Query(ctx, "SELECT k, u, v FROM t ORDER BY k")
	require.NoError(t, err)
	byIndex, err := c.Query(ctx, "SELECT k, u, v FROM (SELECT k, u, v FROM t ORDER BY u LIMIT 1000000) x ORDER BY k")
	require.NoError(t, err)
	require.Equal(t, all, byIndex)
}

func makeTable(t *testing.T, ctx context.Context, c sqlclient.Client) {
	t.Helper()
	c.Must(ctx, "CREATE TABLE t (k int PRIMARY KEY, u int NOT NULL, v int NOT NULL)")
	c.Must(ctx, "INSERT INTO t SELECT i, i, i % 10 FROM generate_series(0, 2999) i")
}

// TestIndexBesideWriters creates indexes and adds constraints while clients of all nodes write. No statement may fail, and the
// indexes must match the table.
func TestIndexBesideWriters(t *testing.T) {
	if testing.Short() {
		t.Skip("seconds of concurrent load")
	}
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprintf("%d", nodes), func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			cluster := []*server.Node{startNode(t, inMemory())}
			for len(cluster) < nodes {
				cfg := inMemory()
				cfg.Join = []string{cluster[0].ListenAddr()}
				cluster = append(cluster, startNode(t, cfg))
			}
			ddl := sqlclient.Connect(t, ctx, cluster[0])
			makeTable(t, ctx, ddl)
			ddl.Must(ctx, "CREATE TABLE parent (k int PRIMARY KEY); INSERT INTO parent SELECT generate_series(-1000, 1000)")
			stop := writeBeside(t, ctx, cluster)
			for _, text := range []string{
				"CREATE INDEX t_v ON t (v)",
				"CREATE UNIQUE INDEX t_u ON t (u)",
				"CREATE INDEX CONCURRENTLY t_uv ON t (u DESC, v)",
				// The writers print these numbers with fewer digits than the build.
				"CREATE INDEX CONCURRENTLY t_printed ON t (((v::float8 / 7)::text))",
				"CREATE UNIQUE INDEX CONCURRENTLY t_printed_u ON t (u, ((v::float8 / 7)::text))",
				// This function lies. Each row must still end up with exactly one entry.
				"CREATE FUNCTION blurred(n int) RETURNS float8 IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n + random() / 2; END'",
				"CREATE INDEX t_blurred ON t (blurred(v))",
				"CREATE UNIQUE INDEX t_blurred_u ON t (u, blurred(v))",
				"ALTER TABLE t ADD CONSTRAINT t_uk UNIQUE (k, u)",
				"ALTER TABLE t ADD CONSTRAINT positive CHECK (u >= 0)",
				"ALTER TABLE t ADD CONSTRAINT ref FOREIGN KEY (v) REFERENCES parent",
				"ALTER TABLE t ADD CONSTRAINT later CHECK (k >= 0) NOT VALID",
				"ALTER TABLE t VALIDATE CONSTRAINT later",
				"ALTER TABLE t ALTER u DROP NOT NULL",
				"ALTER TABLE t ADD CONSTRAINT filled NOT NULL u NOT VALID",
				"ALTER TABLE t VALIDATE CONSTRAINT filled",
			} {
				require.NoError(t, ddl.Exec(ctx, text), text)
			}
			t.Logf("%d statements written", stop())
			for _, n := range cluster {
				checkAgree(t, ctx, n, "t_v", "t_u", "t_uv", "t_uk")
				for _, x := range []string{"t_printed", "t_printed_u", "t_blurred", "t_blurred_u"} { // the kept values count too
					require.Equal(t, 2*sqlclient.IndexEntries(t, ctx, n, "t_pkey"), sqlclient.IndexEntries(t, ctx, n, x), "entries of %s", x)
				}
			}
			rows, err := ddl.Query(ctx, "SELECT conname, convalidated FROM pg_constraint WHERE conrelid = 't'::regclass ORDER BY 1")
			require.NoError(t, err)
			require.Equal(t, []string{"[filled t]", "[later t]", "[positive t]", "[ref t]", "[t_k_not_null t]", "[t_pkey t]", "[t_uk t]", "[t_v_not_null t]"}, rows)
			require.Equal(t, "23503", sqlclient.Code(ddl.Exec(ctx, "INSERT INTO t VALUES (1000000001, 1000000000, 2000000)")))
		})
	}
}

// TestIndexBesideLongTransaction checks that the creation of an index waits for an open transaction, while other transactions
// continue.
func TestIndexBesideLongTransaction(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	nodes := threeNodes(t)
	ddl, long, other := sqlclient.Connect(t, ctx, nodes[0]), sqlclient.Connect(t, ctx, nodes[1]), sqlclient.Connect(t, ctx, nodes[2])
	makeTable(t, ctx, ddl)
	require.NoError(t, long.Exec(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ; DELETE FROM t WHERE k = 1"))
	built := make(chan error, 1)
	go func() { built <- ddl.Exec(ctx, "CREATE UNIQUE INDEX t_u ON t (u)") }()
	indexState := func() (state catalog.IndexState) {
		state = 99
		for d := range catalogOf(nodes[0]).All {
			if table, ok := d.(*catalog.Table); ok && table.IndexByName("t_u") != nil {
				state = table.IndexByName("t_u").State
			}
		}
		return state
	}
	require.Eventually(t, func() bool { return indexState() == catalog.IndexDeleteOnly }, time.Minute, time.Millisecond)
	for k := range 100 {
		require.NoError(t, other.Exec(ctx, fmt.Sprintf("UPDATE t SET u = u + 100000 WHERE k = %d", k+100)))
	}
	require.Equal(t, catalog.IndexDeleteOnly, indexState())
	for _, text := range []string{"UPDATE t SET u = -5 WHERE k = 2", "SELECT v FROM t WHERE k = 3", "COMMIT"} {
		require.NoError(t, long.Exec(ctx, text), text)
	}
	require.NoError(t, <-built)
	rows, err := other.Query(ctx, "SELECT k FROM t WHERE u = -5")
	require.NoError(t, err)
	require.Equal(t, []string{"[2]"}, rows)
	require.Equal(t, 2999, sqlclient.IndexEntries(t, ctx, nodes[2], "t_u"))
}

// TestFailedOnlineChanges checks schema changes that fail or are cancelled. The errors must be those of PostgreSQL, and nothing
// may remain.
func TestFailedOnlineChanges(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	c, other := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	makeTable(t, ctx, c)
	c.Must(ctx, "INSERT INTO t VALUES (5000, 77, 12)")
	for text, want := range map[string]string{
		"CREATE UNIQUE INDEX x ON t (u)":                                            `23505 could not create unique index "x" / Key (u)=(77) is duplicated.`,
		"CREATE UNIQUE INDEX CONCURRENTLY x ON t (u)":                               `23505 could not create unique index "x" / Key (u)=(77) is duplicated.`,
		"ALTER TABLE t ADD CONSTRAINT x UNIQUE (u)":                                 `23505 could not create unique index "x" / Key (u)=(77) is duplicated.`,
		"ALTER TABLE t ADD CONSTRAINT x CHECK (v < 12)":                             `23514 check constraint "x" of relation "t" is violated by some row / `,
		"ALTER TABLE t ADD CONSTRAINT x FOREIGN KEY (v) REFERENCES t (k)":           ``,
		"ALTER TABLE t ADD CONSTRAINT x FOREIGN KEY (u) REFERENCES t (nosuch)":      `42703 column "nosuch" referenced in foreign key constraint does not exist / `,
		"ALTER TABLE t DROP CONSTRAINT IF EXISTS x, ADD COLUMN IF NOT EXISTS v int": ``,
	} {
		err := c.Exec(ctx, text)
		got := ""
		if e, ok := errors.AsType[*pgconn.PgError](err); ok {
			got = e.Code + " " + e.Message + " / " + e.Detail
		}
		require.Equal(t, want, got, text)
		c.Must(ctx, "ALTER TABLE t DROP CONSTRAINT IF EXISTS x")
		if strings.Contains(text, "CONCURRENTLY") {
			c.Must(ctx, "DROP INDEX x") // it remains as an invalid index
		}
	}

	// Cancel the creation of an index.
	require.NoError(t, other.Exec(ctx, "BEGIN; DELETE FROM t WHERE k = 1"))
	built := make(chan error, 1)
	go func() { built <- c.Exec(ctx, "CREATE INDEX x ON t (v)") }()
	watch := sqlclient.Connect(t, ctx, n)
	require.Eventually(t, func() bool {
		rows, err := watch.Query(ctx, "SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('x')")
		return err == nil && len(rows) == 1 && rows[0] == "[f]"
	}, time.Minute, time.Millisecond)
	require.NoError(t, c.Conn.CancelRequest(ctx))
	require.Equal(t, "57014", sqlclient.Code(<-built))
	require.NoError(t, other.Exec(ctx, "ROLLBACK"))

	rows, err := c.Query(ctx, "SELECT relname FROM pg_class WHERE relname = 'x'")
	require.NoError(t, err)
	require.Empty(t, rows)
	c.Must(ctx, "CREATE INDEX x ON t (v)")
	require.Equal(t, 3001, sqlclient.IndexEntries(t, ctx, n, "x"))
}

// TestJobsCheckPrivileges replaces a function after a statement has checked it, and before its job inlines it. The new body calls a
// function that the owner may not use, and would show the result in an error.
func TestJobsCheckPrivileges(t *testing.T) {
	ctx, n := t.Context(), startNode(t, inMemory())
	root, ddl, other := sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n), sqlclient.Connect(t, ctx, n)
	makeTable(t, ctx, root)
	root.Must(ctx, `CREATE ROLE owner; GRANT CREATE ON SCHEMA public TO owner; ALTER TABLE t OWNER TO owner;
		CREATE FUNCTION closed(int) RETURNS text IMMUTABLE RETURN 'secret';
		REVOKE EXECUTE ON FUNCTION closed FROM public;
		CREATE SCHEMA private;
		CREATE FUNCTION private.hidden(int) RETURNS text IMMUTABLE RETURN 'secret'`)
	ddl.Must(ctx, "SET ROLE owner")
	other.Must(ctx, "SET ROLE owner; SET check_function_bodies = off")
	const define = "CREATE OR REPLACE FUNCTION wrapper(int) RETURNS int IMMUTABLE LANGUAGE sql AS "
	for _, text := range []string{"CREATE INDEX CONCURRENTLY ON t (wrapper(v))", "ALTER TABLE t ADD CHECK (wrapper(v) >= 0)"} {
		for _, forbidden := range []string{"closed", "private.hidden"} {
			other.Must(ctx, define+"'SELECT $1'")
			other.Must(ctx, "BEGIN; UPDATE t SET v = v WHERE k = 1") // the job waits for this transaction
			result := make(chan error, 1)
			go func() { result <- ddl.Exec(ctx, text) }()
			root.Await("SELECT count(*) FROM spanlite_jobs WHERE finished IS NULL", "[1]")
			other.Must(ctx, define+"'SELECT "+forbidden+"($1)::int'; COMMIT")
			err := <-result
			require.Error(t, err)
			require.NotContains(t, err.Error(), "secret")
		}
	}

	// A role may validate a constraint with a function that only the owner may not use.
	root.Must(ctx, "ALTER TABLE t ADD CHECK (closed(v) <> '')")

	// A stored call needs no privilege on the schema.
	root.Must(ctx, "CREATE INDEX CONCURRENTLY ON t (private.hidden(v))")
	root.Must(ctx, "CREATE EXTENSION fuzzystrmatch SCHEMA private")
	root.Must(ctx, "CREATE INDEX CONCURRENTLY ON t (private.soundex(v::text))")
}
