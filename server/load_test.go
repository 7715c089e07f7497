package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// numbers returns the data of a COPY with the numbers from first to last.
func numbers(first, last int) string {
	var b strings.Builder
	for i := first; i <= last; i++ {
		fmt.Fprintln(&b, i)
	}
	return b.String()
}

// TestLargeCopy copies enough rows that their keys are checked late, through a node that does not have the lease.
func TestLargeCopy(t *testing.T) {
	if testing.Short() {
		t.Skip("a large load")
	}
	ctx := t.Context()
	c := connectTo(t, ctx, threeNodes(t)[2])
	c.must(ctx, "CREATE TABLE t (id int PRIMARY KEY)")
	for _, data := range []string{numbers(1, 20_000) + "7\n", numbers(1, 55_000) + "7\n" + numbers(55_001, 120_000)} {
		_, err := c.c.CopyFrom(ctx, strings.NewReader(data), "COPY t FROM STDIN")
		var e *pgconn.PgError
		require.ErrorAs(t, err, &e)
		require.Equal(t, []string{"23505", "Key (id)=(7) already exists.", "COPY t"}, []string{e.Code, e.Detail, e.Where})
	}
	_, err := c.c.CopyFrom(ctx, strings.NewReader(numbers(1, 110_000)), "COPY t FROM STDIN")
	require.NoError(t, err)
	rows, err := c.query(ctx, "SELECT count(*), max(id) FROM t")
	require.NoError(t, err)
	require.Equal(t, []string{"[110000 110000]"}, rows)
}

// TestSnapshotDuringLoad takes a snapshot after a COPY has written outside of its transaction, and before the commit. The snapshot
// must not show any of the rows.
func TestSnapshotDuringLoad(t *testing.T) {
	ctx := t.Context()
	n := startNode(t, inMemory())
	loader, reader := connectTo(t, ctx, n), connectTo(t, ctx, n)
	loader.must(ctx, "CREATE TABLE other (id int)")
	loader.must(ctx, "BEGIN; CREATE TABLE t (id int)")
	_, err := loader.c.CopyFrom(ctx, strings.NewReader(numbers(1, 2000)), "COPY t FROM STDIN")
	require.NoError(t, err)
	reader.must(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM other")
	loader.must(ctx, "SELECT FROM other; COMMIT")
	rows, err := reader.query(ctx, "SELECT count(*) FROM t")
	if code(err) != "40001" {
		require.Equal(t, []string{"[0]"}, rows)
	}
}

// TestOldSnapshotAndNewIndex reads an index that was built after the snapshot, at each isolation level of the build.
func TestOldSnapshotAndNewIndex(t *testing.T) {
	ctx := t.Context()
	n := startNode(t, inMemory())
	ddl, reader := connectTo(t, ctx, n), connectTo(t, ctx, n)
	makeTable(t, ctx, ddl)
	ddl.must(ctx, "CREATE TABLE other (id int)")
	for _, level := range []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"} {
		reader.must(ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM other")
		ddl.must(ctx, "BEGIN ISOLATION LEVEL "+level+"; SELECT FROM other; CREATE INDEX t_u ON t (u); COMMIT")
		rows, err := reader.query(ctx, "SELECT k FROM t WHERE u = 7")
		if code(err) != "40001" {
			require.Equal(t, []string{"[7]"}, rows, level)
		}
		reader.must(ctx, "ROLLBACK")
		ddl.must(ctx, "DROP INDEX t_u")
	}
}

// TestLoadOfLargeIntents writes intents that are much larger than their keys and values, and a row above the limit.
func TestLoadOfLargeIntents(t *testing.T) {
	ctx := t.Context()
	cfg := inMemory()
	cfg.SQLMemoryBytes = 1 << 30
	c := connectTo(t, ctx, startNode(t, cfg))
	c.must(ctx, "CREATE TABLE anchor (id text PRIMARY KEY); CREATE TABLE t (id int PRIMARY KEY)")
	c.must(ctx, "INSERT INTO anchor VALUES (repeat('x', 3200)); INSERT INTO t SELECT generate_series(1, 17000)")
	err := c.exec(ctx, "CREATE TABLE wide AS SELECT repeat('x', CASE g WHEN 1500 THEN 20000000 ELSE 1 END) FROM generate_series(1, 2000) g")
	require.Equal(t, "54000", code(err))
}

// TestWriteDuringCopy lets the check of a domain update a row that is a duplicate, before COPY has checked its key.
func TestWriteDuringCopy(t *testing.T) {
	ctx := t.Context()
	c := connectTo(t, ctx, startNode(t, inMemory()))
	c.must(ctx, `CREATE FUNCTION touch(n int) RETURNS bool LANGUAGE plpgsql AS $$
		BEGIN
			IF n = 19000 THEN UPDATE t SET v = 1 WHERE id = 18000; END IF;
			RETURN true;
		END $$;
		CREATE DOMAIN touching AS int CHECK (touch(value));
		CREATE TABLE t (id touching PRIMARY KEY, v int);
		INSERT INTO t VALUES (18000, 0)`)
	_, err := c.c.CopyFrom(ctx, strings.NewReader(numbers(1, 20_000)), "COPY t (id) FROM STDIN")
	require.Equal(t, "23505", code(err))
}
