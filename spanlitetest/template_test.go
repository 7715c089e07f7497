package spanlitetest_test

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
)

var accounts = spanlitetest.NewTemplate(func(db *sql.DB) error {
	_, err := db.Exec("CREATE TABLE account (id serial PRIMARY KEY, name text); INSERT INTO account (name) VALUES ('ann'), ('bob')")
	return err
})

func TestTemplate(t *testing.T) {
	for range 2 {
		db := accounts.New(t)
		var id int
		require.NoError(t, db.QueryRow("INSERT INTO account (name) VALUES ('eve') RETURNING id").Scan(&id))
		require.Equal(t, 3, id)
	}
}

// large has a hundred tables and ten thousand rows.
var large = spanlitetest.NewTemplate(func(db *sql.DB) error {
	var script strings.Builder
	for i := range 100 {
		fmt.Fprintf(&script, "CREATE TABLE t%d (id serial PRIMARY KEY, name text NOT NULL, email text UNIQUE, created timestamptz DEFAULT now(), other int REFERENCES t%d);", i, max(i-1, 0))
		fmt.Fprintf(&script, "CREATE INDEX ON t%d (created);", i)
		fmt.Fprintf(&script, "INSERT INTO t%d (name, email, other) SELECT 'name ' || g, 'user' || g || '@example.com', g FROM generate_series(1, 100) g;", i)
	}
	_, err := db.Exec(script.String())
	return err
})

// BenchmarkTemplate measures the time to copy a large database for a test.
func BenchmarkTemplate(b *testing.B) {
	large.New(b)
	for b.Loop() {
		large.New(b)
	}
}

var million = spanlitetest.NewTemplate(fillMillion)

func fillMillion(db *sql.DB) error {
	_, err := db.Exec(`CREATE TABLE t (id int PRIMARY KEY, kind int, name text); CREATE INDEX ON t (kind);
		INSERT INTO t SELECT i, i % 10000, 'name ' || i FROM generate_series(1, 1000000) i; ANALYZE t`)
	return err
}

// BenchmarkBranchReads compares reads in a new copy with those in a database that has its own rows.
func BenchmarkBranchReads(b *testing.B) {
	original := spanlitetest.New(b)
	require.NoError(b, fillMillion(original))
	copied := million.New(b)
	for _, q := range [][2]string{
		{"key", "SELECT length(name) FROM t WHERE id = $1"},
		{"range", "SELECT sum(length(name)) FROM t WHERE id BETWEEN $1 AND $1 + 100"},
		{"index", "SELECT sum(length(name)) FROM t WHERE kind = $1 % 10000"},
		{"table", "SELECT count(*) FROM t WHERE kind < $1 AND name <> ''"},
	} {
		b.Run(q[0], func(b *testing.B) {
			var took [2]time.Duration
			for i := 0; b.Loop(); i++ {
				for k, db := range []*sql.DB{original, copied} {
					began := time.Now()
					require.NoError(b, db.QueryRow(q[1], 1+i*7919%999000).Scan(new(int)))
					took[k] += time.Since(began)
				}
			}
			b.ReportMetric(float64(took[0])/float64(took[1]), "of-original")
		})
	}
}
