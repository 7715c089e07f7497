package exec_test

import (
	"context"
	"log/slog"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// TestParallelScans checks that parallel scans return the same rows in the same order, also with little memory. Errors must be those
// of the first failing row, and no memory may stay in use.
func TestParallelScans(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table t (id int primary key, a int, s text, n numeric, f float8)")
	db.must(t, "insert into t select i, nullif(i * 7 % 11, 3), 's' || i / 9, round(i % 5, i % 3), 1.0 / i from generate_series(1, 4000) i")
	// The keys of u are dense in some places and sparse in others.
	db.must(t, "create table u (s text, k int8, a int, primary key (s, k))")
	db.must(t, "insert into u select repeat('x', i / 1500 * 70) || i / 400, case when i % 400 < 50 then i::int8 * i * i + 5000 else i end, i from generate_series(1, 4000) i")
	db.must(t, "create index on u (a)")
	pool := memory.NewPool(1 << 30)
	for _, c := range []struct {
		query string
		// spills is set if the order of the rows depends on work_mem.
		spills bool
	}{
		{query: "select * from t where a = 5"},
		{query: "select id from t where s like '%7' order by id desc"},
		{query: "select id from t where a > 1 offset 2900"},
		{query: "select id from t order by a, n desc", spills: true},
		{query: "select count(*), count(a), sum(n), avg(a), min(n), max(n), min(s), max(f) from t"},
		{query: "select count(*), sum(a) from t where a > 100"},
		{query: "select sum(f), avg(f), stddev(f) from t where a > 2"},
		{query: "select string_agg(s, ',') from t where a = 2"},
		{query: "select n, count(*), sum(id) filter (where a = 1) from t group by n", spills: true},
		{query: "select s, count(*), max(id) from t group by s", spills: true},
		{query: "select x.id, y.id from t x join t y on x.s = y.s and y.a = 1 where x.a = 2", spills: true},
		{query: "select id, (select count(*) from t y where y.id % 100 > x.id) from t x where id < 9"},
		{query: "select sum(1 / (id - 3000) + (case id when 2000 then s else '1' end)::int) from t"},
		{query: "select k from u where a % 3 = 0"},
		{query: "select k from u where s in ('0', '2', '3') and a % 3 = 0"},
		{query: "select id, k from t left join u on u.a = id * 2 where t.a = 1 and id < 900", spills: true},
		{query: "select count(*), sum(y.a) from t x join t y on y.id = x.id * 3 where x.a = 1 and x.id < 900"},
		{query: "select id from t where a = 1 and id < 900 and not exists (select from u where u.s = (id / 11)::text)", spills: true},
		{query: "select id from t where 1 / (id - 3000) = 0 limit (select 5)"},
	} {
		db.scans, db.workers, db.work, db.mem = nil, 0, 0, nil
		want := db.exec(c.query)
		db.scans = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default())
		for _, db.workers = range []int{1, 4} {
			db.forking.flaky = db.workers == 1
			for _, db.work = range []int64{0, 4 << 10} {
				db.mem = pool.NewAccount()
				if got := db.exec(c.query); c.spills && db.work > 0 {
					require.ElementsMatch(t, strings.Split(want, "\n"), strings.Split(got, "\n"), c.query)
				} else {
					require.Equal(t, want, got, c.query)
				}
				require.Zero(t, db.mem.Used(), c.query)
				require.Equal(t, db.forking.forks, db.forking.ended, c.query)
				db.mem.Close()
				require.Zero(t, pool.Used(), c.query)
			}
		}
	}

	require.NotZero(t, db.forking.joins)

	// Without memory for tasks, the scan processes its pages itself.
	db.work, db.mem = 0, pool.NewAccount().WithLimit(1000)
	require.Equal(t, "3636\n", db.exec("select count(*) from t where a >= 0"))
}

// TestParallelScanEnds checks that a cancelled statement stops its goroutines. Each row takes them long.
func TestParallelScanEnds(t *testing.T) {
	db := newOrders(t, 1000)
	db.scans, db.workers = exec.NewRemoteScans(builtins.Registry(), memory.NewPool(1<<32), slog.Default()), 3
	p, _, ec := db.prepare(t, "select count(*) from orders where md5(repeat(note, 100000)) = note")
	requireStops(t, db, p, ec, "remoteScan).process")
}

// TestParallelSortEnds cancels a statement while other goroutines sort.
func TestParallelSortEnds(t *testing.T) {
	db := newTestDB()
	db.workers = 3
	p, _, ec := db.prepare(t, "select i from generate_series(1, 300000) i order by i % 2, i::int8 * 7919 % 100003")
	requireStops(t, db, p, ec, "exec.quicksortPart")
}

// requireStops runs a plan and cancels it once a goroutine is in the given function. No goroutine may be there afterwards.
func requireStops(t *testing.T, db *testDB, p *plan.Physical, ec *expr.EvalContext, function string) {
	working := func() bool {
		stacks := make([]byte, 1<<20)
		return strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), function)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for ctx.Err() == nil && !working() {
			runtime.Gosched()
		}
		cancel()
	}()
	_, err := exec.Run(ctx, p, db.context(ec), &discard{})
	require.Equal(t, sqlstate.QueryCanceled, sqlstate.CodeOf(err))
	require.False(t, working())
}
