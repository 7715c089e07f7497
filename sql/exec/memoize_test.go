package exec_test

import (
	"testing"

	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan/opt"
)

// TestMemoize runs queries that repeat the same values, with and without a cache. The caches hold all results, a few of them, or
// less than one.
func TestMemoize(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table o (id int primary key, k int, n numeric, s text)")
	db.must(t, "create table i (id int primary key, k int, s text)")
	db.must(t, "create index on i (k)")
	db.must(t, "insert into o select x, nullif(x * 7 % 40, 3), case when x % 2 = 0 then 1.5 else 1.50 end, repeat('k', x % 5) from generate_series(1, 1500) x")
	db.must(t, "insert into i select x, x % 50, 'a text that takes some room ' || x from generate_series(1, 5000) x")
	pool := memory.NewPool(1 << 30)
	for _, q := range []string{
		"select o.id, (select count(*) from i where i.k = o.k) from o",
		"select o.id, (select string_agg(i.s, ',' order by i.id) from i where i.k = o.k and i.id < 300) from o",
		"select o.id, array(select i.s from i where i.k = o.k order by i.id limit 7) from o where id < 1000",
		"select o.id from o where exists (select 1 from i where i.k = o.k and length(i.s) > length(o.s) group by i.k having count(*) > 3)",
		"select o.id from o where o.id < any (select i.id from i where i.k = o.k offset 2)",
		"select o.id, x.id, x.s from o, lateral (select * from i where i.k = o.k order by i.id desc limit 3) x",
		"select o.id, x.id, x.s from o left join lateral (select * from i where i.k = o.k and i.id % 7 = length(o.s) order by i.id limit 2) x on x.id < 600",
		"select (select o.n::text || count(*) from i where i.id = length(o.s)), count(*) from o group by 1",
		"select o.id, (select max((select count(*) from i j where j.id < i.id and j.k = o.k and j.id < 20)) from i where i.k = length(o.s) and i.id < 400) from o where id < 500",
	} {
		db.work, db.mem = 0, nil
		want := db.safeSorted(q, opt.Methods{Memoize: true})
		for _, work := range []int64{0, 64 << 10, 1 << 10} {
			db.work, db.mem = work, pool.NewAccount().WithLimit(8<<20)
			if got := db.safeSorted(q, opt.Methods{}); got != want {
				t.Errorf("%s: with work_mem %d: %.300s\nwithout a cache: %.300s", q, work, got, want)
			}
			if db.mem.Used() != 0 {
				t.Errorf("%s: %d bytes are still accounted for", q, db.mem.Used())
			}
			db.mem.Close()
		}
	}
}
