package workload

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// ycsb is the Yahoo! Cloud Serving Benchmark (Cooper et al., "Benchmarking Cloud Serving Systems with YCSB", 2010). It has one
// table with ten fields, and six mixes of reads, updates, inserts and scans. The popularity of keys has a Zipf distribution.
type ycsb struct {
	records int
	mix     string
	// inserted counts the records that the clients of this run have inserted. Their numbers follow those of the records from
	// Init.
	inserted atomic.Int64
}

// ycsbMixes has the share of each operation, in percent.
var ycsbMixes = map[string]struct{ read, update, insert, scan, modify int }{
	"A": {read: 50, update: 50},
	"B": {read: 95, update: 5},
	"C": {read: 100},
	"D": {read: 95, insert: 5}, // reads prefer new records
	"E": {scan: 95, insert: 5},
	"F": {read: 50, modify: 50},
}

const (
	ycsbFields     = 10
	ycsbFieldBytes = 100
	ycsbScanMax    = 100
)

func (y *ycsb) AddFlags(f *pflag.FlagSet) {
	f.IntVar(&y.records, "records", y.records, "number of records")
	f.StringVar(&y.mix, "mix", y.mix, "A (half updates), B (5 % updates), C (reads), D (reads of the latest), E (short scans), F (read-modify-write)")
}

func (y *ycsb) Validate() error {
	if y.records < 1 {
		return fmt.Errorf("--records=%d: want at least 1", y.records)
	}
	y.mix = strings.ToUpper(y.mix)
	if _, ok := ycsbMixes[y.mix]; !ok {
		return fmt.Errorf("--mix=%s: want A to F", y.mix)
	}
	return nil
}

func (y *ycsb) Init(ctx context.Context, connect Connect) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	columns := []string{"ycsb_key"}
	table := "create table usertable (ycsb_key bigint primary key"
	for i := range ycsbFields {
		columns = append(columns, fmt.Sprintf("field%d", i))
		table += fmt.Sprintf(", field%d text not null", i)
	}
	if err := execAll(ctx, conn, "drop table if exists usertable", table+")"); err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(0, 0))
	return copyRows(ctx, conn, "usertable", columns, y.records, func(i int) []any {
		return y.record(int64(i), random)
	})
}

// record returns a row.
func (y *ycsb) record(number int64, random *rand.Rand) []any {
	row := []any{scatter(number)}
	for range ycsbFields {
		row = append(row, randomText(random, ycsbFieldBytes))
	}
	return row
}

// scatter maps consecutive numbers to keys that are far apart, so that popular records are not neighbours. The mapping is one to
// one (the finaliser of splitmix64).
func scatter(number int64) int64 {
	x := uint64(number) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int64(x ^ x>>31)
}

func (y *ycsb) Client(_ int, random *rand.Rand) func() Transaction {
	mix := ycsbMixes[y.mix]
	popular := newZipf(random, y.records)
	pick := func() int64 {
		n := popular.next()
		if y.mix == "D" {
			return scatter(int64(y.records) + y.inserted.Load() - 1 - int64(n))
		}
		return scatter(int64(n))
	}
	return func() Transaction {
		p := random.IntN(100)
		field := random.IntN(ycsbFields)
		switch {
		case p < mix.read:
			key := pick()
			return Transaction{"read", func(ctx context.Context, conn *pgx.Conn) error {
				return y.read(ctx, conn, "select * from usertable where ycsb_key = $1", key)
			}}
		case p < mix.read+mix.update:
			key, value := pick(), randomText(random, ycsbFieldBytes)
			return Transaction{"update", func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, fmt.Sprintf("update usertable set field%d = $2 where ycsb_key = $1", field), key, value)
				return err
			}}
		case p < mix.read+mix.update+mix.insert:
			row := y.record(int64(y.records)+y.inserted.Add(1)-1, random)
			return Transaction{"insert", func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, "insert into usertable values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) on conflict do nothing", row...)
				return err
			}}
		case p < mix.read+mix.update+mix.insert+mix.scan:
			key, limit := pick(), 1+random.IntN(ycsbScanMax)
			return Transaction{"scan", func(ctx context.Context, conn *pgx.Conn) error {
				return y.read(ctx, conn, "select * from usertable where ycsb_key >= $1 order by ycsb_key limit $2", key, limit)
			}}
		}
		key, value := pick(), randomText(random, ycsbFieldBytes)
		return Transaction{"read-modify-write", func(ctx context.Context, conn *pgx.Conn) error {
			return inTransaction(ctx, conn, func(tx pgx.Tx) error {
				if err := tx.QueryRow(ctx, "select 1 from usertable where ycsb_key = $1 for update", key).Scan(new(int)); err != nil {
					return err
				}
				_, err := tx.Exec(ctx, fmt.Sprintf("update usertable set field%d = $2 where ycsb_key = $1", field), key, value)
				return err
			})
		}}
	}
}

// read runs a query and reads all its rows.
func (y *ycsb) read(ctx context.Context, conn *pgx.Conn, query string, args ...any) error {
	rows, err := conn.Query(ctx, query, args...)
	if err != nil {
		return err
	}
	rows.Close()
	return rows.Err()
}

func (y *ycsb) Check(ctx context.Context, conn *pgx.Conn) error {
	return checkNone(ctx, conn, "no record is lost", fmt.Sprintf(
		"select count(*) from usertable having count(*) < %d", y.records))
}

// zipf returns random numbers below n with the distribution that YCSB requires (Gray et al., "Quickly Generating Billion-Record
// Synthetic Databases", 1994). rand.Zipf supports only exponents above 1.
type zipf struct {
	random            *rand.Rand
	n                 float64
	zetan, alpha, eta float64
}

// zipfTheta is the exponent of the distribution in YCSB.
const zipfTheta = 0.99

func newZipf(random *rand.Rand, n int) *zipf {
	zeta := func(n int) (sum float64) {
		for i := 1; i <= n; i++ {
			sum += 1 / math.Pow(float64(i), zipfTheta)
		}
		return sum
	}
	z := &zipf{random: random, n: float64(n), zetan: zeta(n), alpha: 1 / (1 - zipfTheta)}
	z.eta = (1 - math.Pow(2/z.n, 1-zipfTheta)) / (1 - zeta(2)/z.zetan)
	return z
}

func (z *zipf) next() int {
	u := z.random.Float64()
	switch uz := u * z.zetan; {
	case uz < 1:
		return 0
	case uz < 1+math.Pow(0.5, zipfTheta):
		return min(1, int(z.n)-1)
	}
	return min(int(z.n*math.Pow(z.eta*u-z.eta+1, z.alpha)), int(z.n)-1)
}
