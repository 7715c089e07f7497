package exec_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// newOrders creates a table with two indexes. The one on the time column has the same order as the primary key, the other does
// not.
func newOrders(t testing.TB, rows int) *testDB {
	db := newTestDB()
	db.must(t, "create table orders (id int primary key, at int, customer int, total int, note text)")
	db.must(t, "create index orders_at on orders (at)")
	db.must(t, "create index orders_customer on orders (customer)")
	db.must(t, fmt.Sprintf("insert into orders select i, i * 10, i * 7919 %% 1000, i * 31 %% 100, 'note ' || i from generate_series(1, %d) i", rows))
	return db
}

// TestReads counts the keys and scans that queries request from the store. Rows skipped by an OFFSET must not be looked up, and
// adjacent rows must be read together.
func TestReads(t *testing.T) {
	db := newOrders(t, 5000)
	for _, c := range []struct {
		query, want string
		most        int
	}{
		{"select id from orders order by at limit 2 offset 3000", "3001\n3002\n", 8},
		{"select note, total from orders order by at limit 2 offset 3000", "note 3001|31\nnote 3002|62\n", 8},
		{"select note from orders order by at desc limit 2 offset 4000", "note 1000\nnote 999\n", 8},
		{"select note from orders order by id limit 2 offset 4998", "note 4999\nnote 5000\n", 8},

		{"select note from orders order by at limit 2 offset 5000", "", 8},
		{"select count(note) from (select note from orders order by at limit 100) o", "100\n", 2},
		{"select count(note) from (select note from orders order by at desc limit 100) o", "100\n", 2},
		{"select count(note), sum(total) from orders where at between 1000 and 3000", "201|9900\n", 2},
		// Rows that are far apart are read by their keys, because a scan would read too many others.
		{"select count(note) from orders where customer = 5", "5\n", 6},
		// Skipped rows are evaluated if that can fail.
		{"select 10 / (id - 1) from orders order by id limit 1 offset 1", "ERROR 22012: division by zero\n", 8},
	} {
		db.kv.reads = 0
		if got := db.exec(c.query); got != c.want {
			t.Errorf("%s:\n%swant\n%s", c.query, got, c.want)
		}
		if db.kv.reads > c.most {
			t.Errorf("%s: %d reads, want at most %d", c.query, db.kv.reads, c.most)
		}
	}
}

// BenchmarkSmall runs queries that read few rows, like most queries of applications. Much of their time is spent on building
// operators.
func BenchmarkSmall(b *testing.B) {
	db := newOrders(b, 5000)
	db.must(b, "create table customer (id int primary key, name text)")
	db.must(b, "insert into customer select i, 'customer ' || i from generate_series(0, 999) i")
	// Only published tables cache their row codecs.
	edit := catalog.NewSnapshot().Edit()
	for _, t := range db.tables {
		edit.Put(t)
	}
	for _, q := range []string{
		"select * from orders order by at desc limit 20",
		"select * from orders order by at limit 20 offset 1000",
		"select o.*, c.name from orders o join customer c on c.id = o.customer where o.customer = $1",
		"select o.note, c.name, p.id from orders o join customer c on c.id = o.customer join orders p on p.id = o.total where o.id = $1",
		"select customer, count(*), sum(total) from orders where id between $1 and $1 + 10 group by customer order by 3 desc",
		"select exists (select 1 from orders where customer = $1 and total > 90)",
	} {
		b.Run(q, func(b *testing.B) {
			p, _, ec := db.prepare(b, q)
			ec.Params = []types.Datum{types.NewInt(77)}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := exec.Run(context.Background(), p, db.context(ec), &discard{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// TestLongListUsesIndex checks that a query reads only the listed rows, however long the list is, unless they are much of the table.
func TestLongListUsesIndex(t *testing.T) {
	db := newOrders(t, 10)
	ids := make([]string, 5000)
	for i := range ids {
		ids[i] = fmt.Sprint(3 * i)
	}
	for rows, want := range map[float64]bool{1e8: true, 1e4: false} {
		db.stats[db.tables["orders"].ID] = &stats.Table{Rows: rows}
		p, _, _ := db.prepare(t, "select * from orders where id in ("+strings.Join(ids, ",")+")")
		if got := p.Root.(*plan.PTableScan).Bounds != nil; got != want {
			t.Errorf("%g rows: the scan has bounds: %t, want %t", rows, got, want)
		}
	}
}
