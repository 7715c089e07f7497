package spanlitetest_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
)

func TestDatabasesAreSeparate(t *testing.T) {
	for range 2 {
		db := spanlitetest.New(t)
		_, err := db.Exec("CREATE TABLE t (id int PRIMARY KEY)")
		require.NoError(t, err)
	}
}

// TestOpen reaches one database in all three ways. The connections stay open, and must not keep it from being dropped.
func TestOpen(t *testing.T) {
	d := accounts.Open(t)
	_, err := d.DB().Exec("INSERT INTO account (name) VALUES ('eve')")
	require.NoError(t, err)
	fromURL, err := pgx.ParseConfig(d.URL())
	require.NoError(t, err)
	for _, cfg := range []*pgx.ConnConfig{d.Config(), fromURL} {
		conn, err := pgx.ConnectConfig(t.Context(), cfg)
		require.NoError(t, err)
		var count int
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT count(*) FROM account").Scan(&count))
		require.Equal(t, 3, count)
	}
}
