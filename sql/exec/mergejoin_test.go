package exec_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/explain"
	"github.com/spanlite/spanlite/sql/plan/opt"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// TestMergeJoin compares the results of merge joins with those of hash joins. The tables have several batches, and groups of one
// to thousands of equal keys. The joins run in memory, and with so little memory that large groups go to disk.
func TestMergeJoin(t *testing.T) {
	db := newTestDB()
	r := rand.New(rand.NewPCG(1, 2))
	for i, name := range []string{"l", "r"} {
		large := []int{2, 40}[i] // percentage of the rows that have the same key
		db.must(t, fmt.Sprintf("create table %s (id int primary key, k int, s text, f float8, n numeric, b bigint)", name))
		db.must(t, fmt.Sprintf("create index on %s (k, s desc)", name))
		var rows []string
		for id := range 2500 {
			k := "null"
			switch x := r.IntN(100); {
			case x < large:
				k = "77"
			case x < 90:
				k = fmt.Sprint(r.IntN(6000) - 1000)
			}
			rows = append(rows, fmt.Sprintf("(%d, %s, nullif('text number %d', 'text number 3'), %d / 4.0, %d / 3.0, %d)", id*3/2, k, r.IntN(40), r.IntN(3000)-9, r.IntN(900), r.IntN(5000)))
		}
		db.must(t, fmt.Sprintf("insert into %s values %s", name, strings.Join(rows, ",")))
	}
	merge, hash := opt.Methods{HashJoin: true, NestLoop: true}, opt.Methods{MergeJoin: true, NestLoop: true}
	pool := memory.NewPool(1 << 30)
	for _, on := range []string{
		"l.id = r.id", "l.k = r.id", "l.k = r.k and l.id > r.id + 2000", "l.k = r.k and l.s = r.s and l.id % 50 = r.id % 50", "l.s = r.s and l.k = r.id",
		"l.f = r.f", "l.n = r.n and l.id < 900", "l.b = r.k and r.k <> 77", "l.k + 1 = r.b and l.s < r.s", "l.s || l.k = r.s || r.id", "l.k = r.k and l.k = r.b",
	} {
		for _, q := range []string{
			"select count(*), sum(l.id), sum(r.id), sum(l.id * r.id::bigint), min(l.s), max(r.s) from l join r on " + on,
			"select count(*), sum(l.id), sum(r.id), sum(l.id * r.id::bigint), count(l.s), count(r.s) from l left join r on " + on,
			"select count(*), sum(l.id), sum(r.id), sum(l.id * r.id::bigint), count(l.s), count(r.s) from l right join r on " + on,
			"select count(*), sum(l.id), sum(r.id), sum(l.id * r.id::bigint), count(l.s), count(r.s) from l full join r on " + on,
			"select count(*), sum(l.id) from l where exists (select 1 from r where " + on + ")",
			"select count(*), sum(l.id) from l where not exists (select 1 from r where " + on + ")",
			"select l.id, r.id from l join r on " + on + " order by l.k desc nulls last, l.s desc, l.id, r.id limit 50 offset 10",
		} {
			db.work, db.mem = 0, nil
			if plan := strings.Join(explain.Text(db.planWithout(t, q, merge), explain.Options{}), "\n"); !strings.Contains(plan, "Merge ") {
				t.Errorf("%s: no merge join:\n%s", q, plan)
			}
			want := db.safeSorted(q, hash)
			if got := db.safeSorted(q, merge); got != want {
				t.Errorf("%s: merge join %shash join %s", q, got, want)
			}
			db.work, db.mem = 32<<10, pool.NewAccount().WithLimit(2<<20)
			if got := db.safeSorted(q, merge); got != want {
				t.Errorf("%s: merge join with files %shash join %s", q, got, want)
			}
			if db.mem.Used() != 0 {
				t.Errorf("%s: %d bytes are still accounted for", q, db.mem.Used())
			}
			db.mem.Close()
		}
	}
}

// planWithout plans a query with some planner methods disabled.
func (db *testDB) planWithout(t testing.TB, q string, m opt.Methods) *plan.Physical {
	t.Helper()
	s, err := parser.ParseOne(q)
	if err != nil {
		t.Fatal(err)
	}
	ec := db.eval(t.Context())
	l, err := db.bind(t.Context(), ec, s.AST)
	if err != nil {
		t.Fatal(err)
	}
	p, err := opt.Optimize(&opt.Config{Eval: ec, Registry: builtins.Registry(), Disable: m}, l)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// BenchmarkJoin joins two tables of 100,000 rows by each method, with sorted and unsorted inputs.
func BenchmarkJoin(b *testing.B) {
	db := newTestDB()
	for _, name := range []string{"l", "r"} {
		db.must(b, fmt.Sprintf("create table %s (id int primary key, k int, s text)", name))
		db.must(b, fmt.Sprintf("insert into %s select x, (x * 7919::bigint %% 100003)::int, 'row ' || x from generate_series(1, 100000) x", name))
	}
	for _, c := range []struct {
		name, q string
		without opt.Methods
	}{
		{"scan", "select sum(l.k), sum(length(l.s)) from l", opt.Methods{}},
		{"hash", "select sum(l.k), sum(length(r.s)) from l join r on l.id = r.id", opt.Methods{MergeJoin: true, NestLoop: true}},
		{"merge", "select sum(l.k), sum(length(r.s)) from l join r on l.id = r.id", opt.Methods{HashJoin: true, NestLoop: true}},
		{"merge-sort-one", "select sum(l.k), sum(length(r.s)) from l join r on l.id = r.k", opt.Methods{HashJoin: true, NestLoop: true}},
		{"merge-sort-both", "select sum(l.k), sum(length(r.s)) from l join r on l.k = r.k", opt.Methods{HashJoin: true, NestLoop: true}},
	} {
		b.Run(c.name, func(b *testing.B) {
			p := db.planWithout(b, c.q, c.without)
			b.ReportAllocs()
			for b.Loop() {
				ctx := b.Context()
				if _, err := exec.Run(ctx, p, db.context(db.eval(ctx)), nil); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
