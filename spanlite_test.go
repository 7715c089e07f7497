package spanlite_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite"
)

func start(tb testing.TB, opts spanlite.Options) *spanlite.Server {
	tb.Helper()
	srv, err := spanlite.Start(tb.Context(), opts)
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, srv.Close()) })
	return srv
}

func TestInMemory(t *testing.T) {
	srv := start(t, spanlite.Options{})
	var one int
	require.NoError(t, srv.DB().QueryRow("SELECT 1").Scan(&one))
	require.Equal(t, 1, one)

	db, err := sql.Open("pgx", srv.URL())
	require.NoError(t, err)
	defer db.Close()
	require.NoError(t, db.Ping())
}

func TestEnvironmentIsIgnored(t *testing.T) {
	t.Setenv("PGTZ", "Asia/Tokyo")
	t.Setenv("TZ", "Asia/Tokyo")
	t.Setenv("PGOPTIONS", "-c search_path=elsewhere")
	t.Setenv("PGTARGETSESSIONATTRS", "standby")
	for _, name := range strings.Fields(`HOST PORT DATABASE USER PASSWORD PASSFILE APPNAME CONNECT_TIMEOUT SSLMODE SSLKEY SSLCERT
		SSLCERTMODE SSLSNI SSLROOTCERT SSLPASSWORD SSLNEGOTIATION SERVICEFILE MINPROTOCOLVERSION MAXPROTOCOLVERSION CHANNELBINDING
		REQUIREAUTH`) {
		t.Setenv("PG"+name, "nosuch")
	}
	for _, service := range []string{"", "nosuch"} {
		t.Setenv("PGSERVICE", service)
		var session string
		require.NoError(t, start(t, spanlite.Options{NoSocket: true}).DB().QueryRow(`SELECT concat_ws('|', current_user,
			current_database(), current_setting('TimeZone'), current_setting('search_path'), current_setting('application_name'))`).Scan(&session))
		require.Equal(t, `root|defaultdb|UTC|"$user", public|`, session)
	}
}

func TestFolderKeepsData(t *testing.T) {
	dir := t.TempDir()
	ctx := context.Background()
	srv, err := spanlite.Start(ctx, spanlite.Options{Dir: dir, NoSocket: true})
	require.NoError(t, err)
	require.Empty(t, srv.URL())
	_, err = srv.DB().Exec("CREATE TABLE t (id int PRIMARY KEY, v text)")
	require.NoError(t, err)
	_, err = srv.DB().Exec("INSERT INTO t VALUES (1, 'kept')")
	require.NoError(t, err)
	require.NoError(t, srv.Close())
	require.NoError(t, srv.Close(), "Close is idempotent")

	srv = start(t, spanlite.Options{Dir: dir, NoSocket: true})
	var v string
	require.NoError(t, srv.DB().QueryRow("SELECT v FROM t WHERE id = $1", 1).Scan(&v))
	require.Equal(t, "kept", v)
}

// TestTemplateDatabase copies a database while other sessions use it.
func TestTemplateDatabase(t *testing.T) {
	srv := start(t, spanlite.Options{NoSocket: true})
	_, err := srv.DB().Exec("CREATE DATABASE shop")
	require.NoError(t, err)
	shop := srv.OpenDB("shop")
	_, err = shop.Exec(`
		CREATE SCHEMA stock;
		CREATE TYPE stock.size AS ENUM ('small', 'large');
		CREATE TABLE stock.item (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, sizes stock.size[] DEFAULT '{small}', name text UNIQUE);
		CREATE TABLE part (item int NOT NULL REFERENCES stock.item ON DELETE CASCADE, name text);
		CREATE INDEX part_upper ON part (upper(name)) WHERE name IS NOT NULL;
		CREATE VIEW large AS SELECT * FROM stock.item WHERE sizes = '{large}';
		CREATE MATERIALIZED VIEW counts AS SELECT item, count(*) FROM part GROUP BY item;
		INSERT INTO stock.item (name) VALUES ('chair'), ('table');
		INSERT INTO part VALUES (1, 'leg'), (1, 'seat'), (2, 'top');
		REFRESH MATERIALIZED VIEW counts;
		ANALYZE`)
	require.NoError(t, err)

	open, err := shop.Begin()
	require.NoError(t, err)
	defer open.Rollback()
	_, err = open.Exec("INSERT INTO part VALUES (2, 'not yet'); UPDATE stock.item SET name = 'not yet' WHERE id = 1")
	require.NoError(t, err)

	_, err = srv.DB().Exec("CREATE DATABASE copied TEMPLATE shop")
	require.NoError(t, err)
	require.NoError(t, open.Commit())
	copied := srv.OpenDB("copied")
	query := func(db *sql.DB, query string) (v string) {
		t.Helper()
		require.NoError(t, db.QueryRow(query).Scan(&v), "%s", query)
		return v
	}
	require.Equal(t, "chair table", query(copied, "SELECT string_agg(name, ' ' ORDER BY id) FROM stock.item"))
	require.Equal(t, "leg seat top", query(copied, "SELECT string_agg(name, ' ' ORDER BY name) FROM part"))
	require.Equal(t, "2", query(copied, "SELECT count FROM counts WHERE item = 1"))

	// Sequences, foreign keys and types of the copy are independent of the original.
	require.Equal(t, "3", query(copied, "INSERT INTO stock.item (sizes, name) VALUES ('{large}', 'shelf') RETURNING id"))
	require.Equal(t, "shelf", query(copied, "SELECT name FROM large"))
	_, err = copied.Exec("INSERT INTO part VALUES (3, 'board'), (3, 'board')")
	require.NoError(t, err)
	_, err = copied.Exec("INSERT INTO part VALUES (4, 'no item')")
	require.ErrorContains(t, err, "part_item_fkey")
	_, err = copied.Exec("DELETE FROM stock.item WHERE id = 1; ALTER TYPE stock.size ADD VALUE 'huge'")
	require.NoError(t, err)
	require.Equal(t, "0", query(copied, "SELECT count(*) FROM part WHERE upper(name) = 'LEG'"))
	require.Equal(t, "1", query(shop, "SELECT count(*) FROM part WHERE upper(name) = 'LEG'"))

	require.NoError(t, shop.Close())
	_, err = srv.DB().Exec("DROP DATABASE shop WITH (FORCE)")
	require.NoError(t, err)
	require.Equal(t, "table", query(copied, "SELECT name FROM stock.item WHERE id = 2"))

	for statement, message := range map[string]string{
		"CREATE DATABASE x TEMPLATE nosuch":        "template database",
		"BEGIN; CREATE DATABASE x TEMPLATE copied": "transaction block",
	} {
		_, err = srv.DB().Exec(statement)
		require.ErrorContains(t, err, message)
	}
}

func TestConflictingOptions(t *testing.T) {
	_, err := spanlite.Start(t.Context(), spanlite.Options{NoSocket: true, SQLAddr: "127.0.0.1:0"})
	require.Error(t, err)
	_, err = spanlite.Start(t.Context(), spanlite.Options{SQLAddr: "0.0.0.0:0"})
	require.ErrorContains(t, err, "loopback")
}

// BenchmarkStartToFirstQuery measures how long a test waits for its own node.
func BenchmarkStartToFirstQuery(b *testing.B) {
	for b.Loop() {
		srv, err := spanlite.Start(b.Context(), spanlite.Options{NoSocket: true})
		if err != nil {
			b.Fatal(err)
		}
		if err := srv.DB().Ping(); err != nil {
			b.Fatal(err)
		}
		if err := srv.Close(); err != nil {
			b.Fatal(err)
		}
	}
}
