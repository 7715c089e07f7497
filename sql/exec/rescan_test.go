package exec_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/memory"
)

// TestRescans checks that correlated queries read the inner table only a few times. Without the memory for a hash table, they must
// return the same rows.
func TestRescans(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table a (id int primary key, k int)")
	db.must(t, "create table b (id int primary key, k int, s text)")
	db.must(t, "insert into a select i, nullif(i, 7) from generate_series(1, 200) i")
	db.must(t, "insert into b select i, nullif(i % 150 * 2, 4), 's' || i from generate_series(1, 2000) i")
	pool := memory.NewPool(1 << 30)
	for _, q := range []string{
		"select id from a where id % 10 = 0 or exists (select from b where b.k = a.k + 2)",
		"select id, (select s from b where b.k = a.k and b.id % 300 > a.id limit 1 offset 1) from a",
		"select id, array(select s from b where b.k + 1 = a.k) from a",
		"select id, exists (select from (select k from b order by s limit 1500) c where c.k = a.k + 2) from a",
	} {
		var answers []string
		var reads []int
		for _, work := range []int64{0, 1 << 10} {
			db.work, db.mem, db.kv.reads = work, pool.NewAccount(), 0
			answers, reads = append(answers, db.exec(q)), append(reads, db.kv.reads)
			require.Zero(t, db.mem.Used(), q)
		}
		require.NotContains(t, answers[0], "ERROR")
		require.Equal(t, answers[1], answers[0], q)
		require.Less(t, reads[0], 30, q)
		require.Greater(t, reads[1], 100, q)
	}
}
