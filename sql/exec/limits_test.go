package exec_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// TestSpill sorts with so little memory that every few batches become a run on disk. It compares the result with that of a sort
// in memory.
func TestSpill(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table s (id int primary key, k int, v numeric, t text, f float8, i interval, a int[])")
	db.must(t, `insert into s select g, g * 7919 % 1000, g / 7.0, case when g % 13 = 0 then null else 'text ' || g % 500 end,
		g * 1.5, g * interval '1 minute', array[g, null] from generate_series(1, 6000) g`)
	for _, order := range []string{"k, id", "t desc nulls last, id", "v, id", "f desc", "i desc, id", "a"} {
		q := "select * from s order by " + order
		db.work = 0
		want := db.must(t, q)
		db.work = 64 << 10
		if got := db.must(t, q); got != want {
			t.Errorf("order by %s: a sort on disk differs from one in memory", order)
		}
	}
}

// TestSpillWithFewFiles writes more sorted runs than the node may open files. The equal arguments of an aggregate must keep their order.
func TestSpillWithFewFiles(t *testing.T) {
	db := newTestDB()
	const rows = "(select i, i % 7 k, i * 7919 % 50000 v from generate_series(1, 110000) i) r"
	for _, q := range []string{
		"select md5(string_agg(i::text, ',')) from (select * from " + rows + " order by k, i desc offset 0) s",
		"select count(distinct v), percentile_cont(0.4) within group (order by i) from " + rows,
		"select k, md5(string_agg(v::text, ',' order by v / 100)) from " + rows + " group by k order by k",
	} {
		db.work, db.temp = 0, run.NewTempSpace("", 64<<20, 90)
		want := db.must(t, q)
		db.work = 1 << 10
		if got := db.must(t, q); got != want || db.temp.Used() != 0 {
			t.Errorf("%s: with files %s, without %s; %d bytes are still counted", q, got, want, db.temp.Used())
		}
	}
}

// TestSpillResults runs queries whose operators store many times work_mem. The memory limit is too low to keep the rows in
// memory. The results must equal those computed in memory.
func TestSpillResults(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table s (id int primary key, k int, t text)")
	db.must(t, "insert into s select g, g % 3000, case when g % 17 > 0 then repeat('x', 50) || g % 4000 end from generate_series(1, 12000) g")
	pool := memory.NewPool(1 << 30)
	for _, q := range []string{
		"select count(*), sum(length(t)) from (select t, k from s union select t, k + 1 from s) u",
		"select count(*), sum(id) from (select distinct on (id, t) id, t from s) u",
		"select count(*), min(t), max(k) from (select t, k from s where id < 9000 intersect all select t, k from s where id > 2000) u",
		"select count(*), min(t), sum(k) from (select id, t, k from s except select id, t, k from s where id % 5 = 0) u",
		"with w as materialized (select * from s) select (select count(*) from w), (select sum(k) from w where t > 'x'), max(t) from w",
		"select sum(a), sum(b), count(c) from (select sum(k) over (order by id rows 10 preceding) a, rank() over (order by id) b, lag(t, 3) over (order by id) c from s) u",
		"select sum(b) from (select rank() over (order by t, k) b from s) u",
		"select count(*) from s a, (select t, k from s offset 0) b where a.id < 4 and a.k <> b.k",
		"with recursive r(n, t) as (select 1, repeat('y', 60) union select n + 1, t from r where n < 6000) select count(*), sum(n) from r",
		"with recursive r(n, t) as (select id, t from s union all select n + 100000, t from r where n < 200000) select count(*), sum(n) from r",
		"select count(distinct t || id / 2), count(distinct (t, id)), mode() within group (order by t) from s",
		"select percentile_cont(0.3) within group (order by k * g), percentile_disc(0.5) within group (order by t) from s, generate_series(1, 3) g",
		"select id in (select k from s) as x, count(*) from s where id < 20 group by 1 order by 1",
	} {
		db.work, db.mem = 0, nil
		want := db.must(t, q)
		db.work, db.mem = 32<<10, pool.NewAccount().WithLimit(1200<<10)
		if got := db.must(t, q); got != want {
			t.Errorf("%s: with files %s, without %s", q, got, want)
		}
		if db.mem.Used() != 0 {
			t.Errorf("%s: %d bytes are still accounted for", q, db.mem.Used())
		}
		db.mem.Close()
	}
}

// TestSpillWithoutRoom runs queries with a work_mem that is larger than the session's share of the memory. They must use
// temporary files instead of failing.
func TestSpillWithoutRoom(t *testing.T) {
	if testing.Short() {
		t.Skip("moves hundreds of megabytes")
	}
	db := newTestDB()
	const rows = "(select i, repeat('x', 100) || i % 50000 t from generate_series(1, 60000) i) r"
	for _, q := range []string{
		"select i from (select * from " + rows + " order by t, i offset 59990) s",
		"select count(*), sum(n) from (select t, count(*) n from " + rows + " group by t) s",
		"select count(*) from (select distinct t from " + rows + ") s",
		"select count(*) from " + rows + " join (select repeat('x', 100) || i t from generate_series(1, 60000) i) b using (t)",
		"select sum(n) from (select rank() over (order by t) n from " + rows + ") s",
		"with w as materialized (select * from " + rows + ") select (select count(*) from w), max(t) from w",
	} {
		db.mem = nil
		want := db.must(t, q)
		db.mem = memory.NewPool(12 << 20).RoleShare().SessionShare().NewAccount()
		if got := db.must(t, q); got != want {
			t.Errorf("%s: with little memory %s, else %s", q, got, want)
		}
		db.mem.Close()
	}
}

// TestMemoryLimit runs queries that need more memory than their limit. They must fail with 53200 and release all memory.
func TestMemoryLimit(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table m (id int primary key, t text)")
	db.must(t, "insert into m select g, repeat('x', 100) from generate_series(1, 5000) g")
	pool := memory.NewPool(1 << 30)
	for _, q := range []string{
		"select t || id, count(*) from m group by 1",
		"select distinct t || id from m",
		"select count(*) from m a join m b on a.t || a.id = b.t || b.id",
		"select string_agg(t, ',') from m",
		"with w as materialized (select * from m) select count(*) from w",
		"select id, row_number() over (order by t) from m",
	} {
		db.mem = pool.NewAccount().WithLimit(128 << 10)
		_, err := db.run(q, nil)
		if sqlstate.CodeOf(err) != sqlstate.OutOfMemory {
			t.Errorf("%s: %v, want 53200", q, err)
		}
		db.mem.Close()
	}
	if pool.Used() != 0 {
		t.Errorf("the pool still counts %d bytes", pool.Used())
	}
}

// TestWriteInPlace changes more rows than the query may keep in memory, so rows are written as they are read. If a statement also
// reads its target elsewhere, it must see the table as it was before.
func TestWriteInPlace(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table w (id int primary key, n int, t text)")
	db.must(t, "insert into w select g, 1, repeat('x', 100) from generate_series(1, 5000) g")
	limited := func(q string) error {
		db.mem = memory.NewPool(1 << 30).NewAccount().WithLimit(256 << 10)
		defer func() { db.mem = nil }()
		_, err := db.run(q, nil)
		return err
	}
	if err := limited("update w set t = t || 'y', n = n + 1"); err != nil {
		t.Errorf("update: %v", err)
	}
	db.must(t, "update w set n = (select sum(n) from w)")
	if got, want := db.must(t, "select count(*), min(n), max(n), min(length(t)) from w"), db.must(t, "select 5000, 10000, 10000, 101"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if err := limited("delete from w"); err != nil {
		t.Errorf("delete: %v", err)
	}
	if got, want := db.must(t, "select count(*) from w"), db.must(t, "select 0"); got != want {
		t.Errorf("%s rows are left", got)
	}
}

// TestCancel runs endless queries with a context that is cancelled when the first row arrives.
func TestCancel(t *testing.T) {
	db := newTestDB()
	for _, q := range []string{
		"with recursive r(n) as (select 1 union all select n + 1 from r) select count(*) from r",
		"select count(*) from generate_series(1, 1000000) a, generate_series(1, 1000000) b",
	} {
		p, _, ec := db.prepare(t, q)
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_, err := exec.Run(ctx, p, db.context(ec), nil)
		if sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
			t.Errorf("%s: %v, want 57014", q, err)
		}
	}
}

// TestSharedPlan executes one plan on several goroutines at once, which works because plans are immutable.
func TestSharedPlan(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table p (id int primary key, k int)")
	db.must(t, "insert into p select g, g % 10 from generate_series(1, 3000) g")
	for _, q := range []string{
		"select k, count(*) from p where id > $1 group by k order by k",
		"select a.id from p a join p b on a.k = b.id where exists (select 1 from p c where c.id = a.id and c.k > $1) order by 1 limit 5",
		"select id, (select count(*) from p b where b.id < a.k) from p a where id = $1",
	} {
		p, pt, _ := db.prepare(t, q)
		var wg sync.WaitGroup
		results := make([]string, 8)
		for i := range results {
			wg.Go(func() {
				ec := db.eval(context.Background())
				ec.Params = []types.Datum{types.NewInt(5)}
				sink := &rowsText{cols: p.Result, s: ec.Settings}
				c := db.context(ec)
				c.Txn = db.kv.clone().txn()
				for range 5 {
					var err error
					if pt != nil {
						_, err = pt.Run(context.Background(), &exec.PointState{}, c, sink)
					} else {
						_, err = exec.Run(context.Background(), p, c, sink)
					}
					if err != nil {
						results[i] = err.Error()
						return
					}
				}
				results[i] = strings.Join(sink.rows, "\n")
			})
		}
		wg.Wait()
		for i, r := range results {
			if r != results[0] || r == "" {
				t.Errorf("%s: goroutine %d got %q, goroutine 0 %q", q, i, r, results[0])
			}
		}
	}
}

// TestAnalyzeChangesPlans checks that the planner uses the statistics of ANALYZE.
func TestAnalyzeChangesPlans(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table z (id int primary key, k int, t text)")
	db.must(t, "create index z_k on z (k)")
	db.must(t, "insert into z select g, case when g <= 10 then g else 0 end, 'x' from generate_series(1, 5000) g")
	table := db.tables["z"]
	s, err := exec.Analyze(context.Background(), db.context(db.eval(context.Background())), table, exec.Sampling{Target: stats.DefaultTarget, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	db.stats[table.ID] = s
	if s.Rows != 5000 {
		t.Errorf("ANALYZE counted %v rows", s.Rows)
	}
	rare := db.explain("select * from z where k = 5")
	frequent := db.explain("select * from z where k = 0")
	if !strings.Contains(rare, "Index Scan using z_k") || !strings.HasPrefix(frequent, "Seq Scan") {
		t.Errorf("a rare value is read by\n%sand a frequent one by\n%s", rare, frequent)
	}
}

// TestDeferred checks a deferred foreign key at the end of the transaction.
func TestDeferred(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table parent (id int primary key)")
	db.must(t, "create table child (id int primary key, p int references parent (id) deferrable initially deferred)")
	d := &db.deferred
	run := func(q string) error {
		p, _, ec := db.prepare(t, q)
		_, err := exec.Run(context.Background(), p, db.context(ec), nil)
		return err
	}
	check := func() error {
		c := db.context(db.eval(context.Background()))
		return d.Check(c.Writes(context.Background()))
	}
	if err := run("insert into child values (1, 7)"); err != nil || !d.Pending() {
		t.Fatalf("insert before the parent: %v, pending %v", err, d.Pending())
	}
	if err := run("insert into parent values (7)"); err != nil {
		t.Fatal(err)
	}
	if err := check(); err != nil {
		t.Errorf("check with the parent in place: %v", err)
	}
	if err := run("insert into child values (2, 8)"); err != nil {
		t.Fatal(err)
	}
	if err := check(); sqlstate.CodeOf(err) != sqlstate.ForeignKeyViolation {
		t.Errorf("check without the parent: %v", err)
	}
}

func BenchmarkInsertRows(b *testing.B) {
	db := newTestDB()
	db.must(b, "create table i (id int primary key, a int, b text)")
	var sql strings.Builder
	sql.WriteString("insert into i values ")
	for i := range 1000 {
		if i > 0 {
			sql.WriteString(", ")
		}
		fmt.Fprintf(&sql, "(%d, %d, 'text %d')", i, i, i)
	}
	p, _, ec := db.prepare(b, sql.String())
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		db.kv = &memTxn{}
		b.StartTimer()
		if _, err := exec.Run(context.Background(), p, db.context(ec), nil); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/1000, "ns/row")
}

// TestTempSpace runs queries that need more temporary files than the node allows. They must fail with 53400 and release all
// space.
func TestTempSpace(t *testing.T) {
	db := newTestDB()
	db.must(t, "create table s (id int primary key, t text)")
	db.must(t, "insert into s select g, repeat('x', 200) || g from generate_series(1, 5000) g")
	db.work = 64 << 10
	for _, q := range []string{
		"select t from s order by t desc",
		"select t, count(*) from s group by t",
		"select count(*) from s a join s b on a.t = b.t",
	} {
		db.temp = run.NewTempSpace("", 256<<10, 1<<20)
		_, err := db.run(q, nil)
		if sqlstate.CodeOf(err) != sqlstate.ConfigurationLimitExceeded {
			t.Errorf("%s: %v, want 53400", q, err)
		}
		if used := db.temp.Used(); used != 0 {
			t.Errorf("%s: %d bytes are still counted", q, used)
		}
		db.temp = run.NewTempSpace("", 64<<20, 1<<20)
		db.must(t, q)
		if used := db.temp.Used(); used != 0 {
			t.Errorf("%s: %d bytes are still counted after success", q, used)
		}
	}
}
