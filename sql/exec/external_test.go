package exec_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
)

// TestExternalValues counts the large values that each statement reads and writes, and those that are stored afterwards.
func TestExternalValues(t *testing.T) {
	const size = 100_000
	db := newTestDB()
	db.must(t, "create table doc (id int primary key, n int, body text not null)")
	db.must(t, "create index doc_n on doc (n)")
	for _, c := range []struct {
		sql           string
		moved, stored int
	}{
		{"insert into doc select i, i, repeat('x', 100000) from generate_series(1, 20) i", 20, 20},
		{"select id, n from doc", 0, 20},
		{"select count(*) from doc where body is not null", 0, 20},
		{"select n, count(body) from doc group by n", 0, 20},
		{"select count(body), count(distinct body) from doc", 20, 20},
		{"select length(body) from doc where id % 10 = 0", 2, 20},
		{"update doc set n = n + 1", 0, 20},
		{"update doc set n = 0 where id = 1 returning length(body)", 1, 20},
		{"insert into doc values (1, 1, '') on conflict (id) do update set n = 5", 0, 20},
		{"merge into doc using (values (1)) s (k) on id = k when matched then update set n = 6", 0, 20},
		{"update doc set body = repeat('y', 100000) where id = 2", 1, 20},
		{"update doc set id = 30 where id = 2", 2, 20},
		{"update doc set body = '' where id = 3", 0, 19},
		{"delete from doc", 0, 0},
	} {
		db.kv.traffic = 0
		db.must(t, c.sql)
		require.Equal(t, c.moved, db.kv.traffic/size, c.sql)
		require.Equal(t, c.stored, len(slices.Concat(db.kv.values...))/size, c.sql)
	}
}

func TestDamagedExternalValue(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table doc (id int primary key, body text)")
	db.must(t, "insert into doc values (1, repeat('x', 100000))")
	db.kv.values[slices.IndexFunc(db.kv.keys, rowenc.IsExternalKey)][7]++
	require.Contains(t, db.exec("select length(body) from doc"), "XX001")
	db.must(t, "delete from doc")
}

// TestChecksLoadOnlyKeys checks that a foreign key does not load a value which its lock leaves free to change.
func TestChecksLoadOnlyKeys(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table doc (id int primary key, code int unique, body text unique)")
	db.must(t, "create table link (id int primary key, code int references doc (code))")
	db.must(t, "insert into doc values (1, 1, repeat('x', 5000))")
	db.kv.traffic = 0
	db.must(t, "insert into link values (1, 1)")
	require.Less(t, db.kv.traffic, 5000)
}

func TestAnalyzeUsesOnlySizes(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table doc (id int primary key, body text)")
	db.must(t, "insert into doc select i, repeat('x', 100000) from generate_series(1, 20) i")
	db.kv.traffic = 0
	s, err := exec.Analyze(t.Context(), db.context(db.eval(t.Context())), db.tables["doc"], exec.Sampling{Target: stats.DefaultTarget})
	require.NoError(t, err)
	require.Less(t, db.kv.traffic, 100_000)
	require.InDelta(t, 100_000, s.Columns[2].AvgWidth, 100)
}

// TestManyMediumValues checks that a row stays narrow although none of its values is large.
func TestManyMediumValues(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table form (id int primary key, n int, a text, b text, c text)")
	db.must(t, "insert into form select 1, 0, x, x, x from repeat('x', 3000) x")
	db.kv.traffic = 0
	db.must(t, "update form set n = 1")
	require.Less(t, db.kv.traffic, 1000)
	db.must(t, "update form set a = '', b = b || 'y'")
	require.Contains(t, db.exec("select length(a || b || c) from form"), "6001")
}
