// Package nodetest has the tests of heaplimit with a node. They have their own folder, because go test would otherwise compile
// all packages of a node again, with the internal tests of heaplimit.
package nodetest

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
	"github.com/spanlite/spanlite/sql/heaplimit"
)

// TestNode reports sizes of the heap to a real node. It cannot share its process with parallel tests.
func TestNode(t *testing.T) {
	db := spanlitetest.New(t)
	conn, err := db.Conn(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	exec := func(statement string) error {
		_, err := conn.ExecContext(t.Context(), statement)
		return err
	}
	require.NoError(t, exec(`CREATE TABLE t (id int);
		CREATE FUNCTION down(n int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN CASE n WHEN 0 THEN 0 ELSE down(n - 1) END; END $$`))
	defer heaplimit.Observe(0, math.MaxInt64)

	for _, statement := range []string{
		"SELECT down(500)",
		"SELECT length(repeat('a', n)) FROM generate_series(5000000, 5000001) n",
	} {
		heaplimit.Observe(1500<<20, 1600<<20)
		require.ErrorContains(t, exec(statement), "53200", statement)
		heaplimit.Observe(100<<20, 1600<<20)
		require.NoError(t, exec(statement), statement)
	}

	// Statements that make only small values end when the heap grows further. One with a smaller account continues.
	const sleep = "pg_sleep(600)"
	start := func(statement string) chan error {
		done := make(chan error, 1)
		go func() {
			_, err := db.ExecContext(t.Context(), statement)
			done <- err
		}()
		return done
	}
	small := start("SELECT " + sleep)
	for i, work := range []string{"PERFORM count(repeat('a', n)) FROM generate_series(10000, 11000) n", "PERFORM -x"} {
		large := start(fmt.Sprintf(`DO $$ DECLARE x numeric = repeat('9', 100000); held text = repeat('a', 3000000);
			BEGIN PERFORM pg_advisory_xact_lock(%d); LOOP %s; END LOOP; END $$`, i, work))
		require.Eventually(t, func() (ready bool) {
			err := conn.QueryRowContext(t.Context(), `SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND objid::int = $1)
				AND EXISTS (SELECT FROM pg_stat_activity WHERE query = $2)`, i, "SELECT "+sleep).Scan(&ready)
			return ready && err == nil
		}, time.Minute, time.Millisecond)
		heaplimit.Observe(1450<<20, 1600<<20)
		heaplimit.Observe(1550<<20, 1600<<20)
		require.ErrorContains(t, <-large, "53200", work)
		heaplimit.Observe(100<<20, 1600<<20)
	}
	require.NoError(t, exec("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query = 'SELECT "+sleep+"'"))
	require.ErrorContains(t, <-small, "57014")

	// A refusal must not leave a part of a catalog in memory.
	heaplimit.Observe(1650<<20, 1600<<20)
	_ = exec("SELECT count(t) FROM pg_description t") // may fail
	heaplimit.Observe(100<<20, 1600<<20)
	var comments int
	require.NoError(t, db.QueryRow("SELECT count(*) FROM pg_description").Scan(&comments))
	require.Greater(t, comments, 4000)

	require.NoError(t, exec("CREATE TABLE measured AS SELECT generate_series(1, 100) AS n; ANALYZE measured"))
	for range 2 { // the statistics return after they were dropped
		var columns int
		require.NoError(t, db.QueryRow("SELECT count(*) FROM pg_stats WHERE tablename = 'measured'").Scan(&columns))
		require.Equal(t, 1, columns)
		heaplimit.Observe(1500<<20, 1600<<20)
		heaplimit.Observe(100<<20, 1600<<20)
	}

	require.NoError(t, exec("BEGIN; INSERT INTO t VALUES (1)"))
	heaplimit.Observe(2000<<20, 1600<<20)
	heaplimit.Observe(100<<20, 1600<<20)
	require.Error(t, exec("COMMIT"))
	var rows int
	db.SetMaxIdleConns(0) // the idle connections have ended, too
	require.NoError(t, db.QueryRow("SELECT count(*) FROM t").Scan(&rows))
	require.Zero(t, rows)
}

// TestWideRecords makes short inputs expand to arrays of records with many attributes.
func TestWideRecords(t *testing.T) {
	db := spanlitetest.New(t)
	exec := func(statement string) error {
		_, err := db.ExecContext(t.Context(), statement)
		return err
	}
	require.NoError(t, exec(`CREATE TYPE wide AS (a int); CREATE TYPE holder AS (list wide[]);
		CREATE TABLE t AS SELECT array_fill(ROW(NULL)::wide, '{2000}') AS list;
		DO $$ BEGIN EXECUTE (SELECT 'ALTER TYPE wide ' || string_agg('ADD ATTRIBUTE c' || n || ' int', ', ') FROM generate_series(1, 500) n); END $$`))
	defer heaplimit.Observe(0, math.MaxInt64)
	const read = "SELECT (list[1]).a FROM t"
	require.NoError(t, exec(read))
	heaplimit.Observe(10<<20, 100<<20)
	require.ErrorContains(t, exec(read), "53200")
	heaplimit.Observe(0, math.MaxInt64)

	// The whole array would take 24 GB.
	require.ErrorContains(t, exec(`SELECT cardinality(list) FROM json_populate_record(NULL::holder,
		('{"list": [' || repeat('{},', 2000000) || '{}]}')::json)`), "53200")
}
