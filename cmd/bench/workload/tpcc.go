package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// tpcc is TPC-C, revision 5.11, without terminals. Clients do not wait between transactions, so the result is not a tpmC value
// that may be published, and the number of warehouses does not limit it. Clause numbers in comments refer to the specification.
type tpcc struct {
	warehouses  int
	foreignKeys bool
	// items and customers are cardinalities from clause 1.2.1. A district has as many orders as customers. Only tests use smaller
	// values than newTPCC.
	items, customers int
}

// tpccDistricts is the number of districts of a warehouse.
const tpccDistricts = 10

func newTPCC() *tpcc { return &tpcc{warehouses: 1, items: 100_000, customers: 3000} }

// firstPending returns the first undelivered order of a district after Init.
func (c *tpcc) firstPending() int { return c.customers*7/10 + 1 }

// names returns the number of different last names.
func (c *tpcc) names() int { return min(c.customers, 1000) }

func (c *tpcc) AddFlags(f *pflag.FlagSet) {
	f.IntVar(&c.warehouses, "warehouses", c.warehouses, "number of warehouses, about 100 MB each")
	f.BoolVar(&c.foreignKeys, "foreign-keys", c.foreignKeys, "declare the foreign keys (init)")
}

func (c *tpcc) Validate() error {
	if c.warehouses < 1 || c.warehouses > 1_000_000 {
		return fmt.Errorf("--warehouses=%d: want 1 to 1000000", c.warehouses)
	}
	return nil
}

// tpccTables has the tables. Each may refer only to earlier ones.
var tpccTables = []string{
	`create table warehouse (w_id int primary key, w_name varchar(10), w_street_1 varchar(20), w_street_2 varchar(20),
		w_city varchar(20), w_state char(2), w_zip char(9), w_tax numeric(4,4), w_ytd numeric(12,2))`,
	`create table district (d_id int, d_w_id int, d_name varchar(10), d_street_1 varchar(20), d_street_2 varchar(20),
		d_city varchar(20), d_state char(2), d_zip char(9), d_tax numeric(4,4), d_ytd numeric(12,2), d_next_o_id int,
		primary key (d_w_id, d_id))`,
	`create table customer (c_id int, c_d_id int, c_w_id int, c_first varchar(16), c_middle char(2), c_last varchar(16),
		c_street_1 varchar(20), c_street_2 varchar(20), c_city varchar(20), c_state char(2), c_zip char(9), c_phone char(16),
		c_since timestamptz, c_credit char(2), c_credit_lim numeric(12,2), c_discount numeric(4,4), c_balance numeric(12,2),
		c_ytd_payment numeric(12,2), c_payment_cnt int, c_delivery_cnt int, c_data varchar(500),
		primary key (c_w_id, c_d_id, c_id))`,
	`create index customer_name on customer (c_w_id, c_d_id, c_last, c_first)`,
	`create table history (h_c_id int, h_c_d_id int, h_c_w_id int, h_d_id int, h_w_id int, h_date timestamptz,
		h_amount numeric(6,2), h_data varchar(24))`,
	`create table orders (o_id int, o_d_id int, o_w_id int, o_c_id int, o_entry_d timestamptz, o_carrier_id int,
		o_ol_cnt int, o_all_local int, primary key (o_w_id, o_d_id, o_id))`,
	`create index orders_customer on orders (o_w_id, o_d_id, o_c_id, o_id)`,
	`create table new_order (no_o_id int, no_d_id int, no_w_id int, primary key (no_w_id, no_d_id, no_o_id))`,
	`create table item (i_id int primary key, i_im_id int, i_name varchar(24), i_price numeric(5,2), i_data varchar(50))`,
	`create table stock (s_i_id int, s_w_id int, s_quantity int, s_dist_01 char(24), s_dist_02 char(24), s_dist_03 char(24),
		s_dist_04 char(24), s_dist_05 char(24), s_dist_06 char(24), s_dist_07 char(24), s_dist_08 char(24), s_dist_09 char(24),
		s_dist_10 char(24), s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50), primary key (s_w_id, s_i_id))`,
	`create table order_line (ol_o_id int, ol_d_id int, ol_w_id int, ol_number int, ol_i_id int, ol_supply_w_id int,
		ol_delivery_d timestamptz, ol_quantity int, ol_amount numeric(6,2), ol_dist_info char(24),
		primary key (ol_w_id, ol_d_id, ol_o_id, ol_number))`,
}

var tpccForeignKeys = []string{
	"alter table district add foreign key (d_w_id) references warehouse",
	"alter table customer add foreign key (c_w_id, c_d_id) references district",
	"alter table history add foreign key (h_c_w_id, h_c_d_id, h_c_id) references customer",
	"alter table history add foreign key (h_w_id, h_d_id) references district",
	"alter table orders add foreign key (o_w_id, o_d_id, o_c_id) references customer",
	"alter table new_order add foreign key (no_w_id, no_d_id, no_o_id) references orders",
	"alter table stock add foreign key (s_w_id) references warehouse",
	"alter table stock add foreign key (s_i_id) references item",
	"alter table order_line add foreign key (ol_w_id, ol_d_id, ol_o_id) references orders",
	"alter table order_line add foreign key (ol_supply_w_id, ol_i_id) references stock",
}

// tpccCondition is a consistency condition of clause 3.3.2, with a query that finds violations.
type tpccCondition struct{ name, violations string }

var tpccConditions = []tpccCondition{
	{"1: W_YTD is the sum of the districts' D_YTD",
		`select w_id, w_ytd, sum(d_ytd) from warehouse join district on d_w_id = w_id group by w_id, w_ytd having w_ytd <> sum(d_ytd)`},
	{"2: D_NEXT_O_ID follows the largest order and the largest new order",
		`select d_w_id, d_id, d_next_o_id, o, n from district
			join (select o_w_id, o_d_id, max(o_id) o from orders group by 1, 2) orders on o_w_id = d_w_id and o_d_id = d_id
			left join (select no_w_id, no_d_id, max(no_o_id) n from new_order group by 1, 2) new_order on no_w_id = d_w_id and no_d_id = d_id
			where d_next_o_id - 1 <> o or o <> n`},
	{"3: new orders have no gaps",
		`select no_w_id, no_d_id, max(no_o_id) - min(no_o_id) + 1, count(*) from new_order group by 1, 2
			having max(no_o_id) - min(no_o_id) + 1 <> count(*)`},
	{"4: O_OL_CNT adds up to the number of order lines of a district",
		`select * from (select o_w_id, o_d_id, sum(o_ol_cnt) cnt from orders group by 1, 2) o
			join (select ol_w_id, ol_d_id, count(*) lines from order_line group by 1, 2) l on ol_w_id = o_w_id and ol_d_id = o_d_id
			where cnt <> lines`},
	{"5: an order has no carrier just if it is a new order",
		`select o_w_id, o_d_id, o_id, o_carrier_id, no_o_id from orders
			left join new_order on no_w_id = o_w_id and no_d_id = o_d_id and no_o_id = o_id
			where (o_carrier_id is null) <> (no_o_id is not null)`},
	{"6: O_OL_CNT is the number of lines of the order",
		`select o_w_id, o_d_id, o_id, o_ol_cnt, lines from orders
			left join (select ol_w_id, ol_d_id, ol_o_id, count(*) lines from order_line group by 1, 2, 3) l
			on ol_w_id = o_w_id and ol_d_id = o_d_id and ol_o_id = o_id where o_ol_cnt is distinct from lines`},
	{"7: a line has a delivery date just if its order has a carrier",
		`select o_w_id, o_d_id, o_id, ol_number from orders join order_line on ol_w_id = o_w_id and ol_d_id = o_d_id and ol_o_id = o_id
			where (ol_delivery_d is null) <> (o_carrier_id is null)`},
	{"8: W_YTD is the sum of the history",
		`select w_id, w_ytd, sum from warehouse join (select h_w_id, sum(h_amount) from history group by 1) h on h_w_id = w_id where w_ytd <> sum`},
	{"9: D_YTD is the sum of the history",
		`select d_w_id, d_id, d_ytd, sum from district join (select h_w_id, h_d_id, sum(h_amount) from history group by 1, 2) h
			on h_w_id = d_w_id and h_d_id = d_id where d_ytd <> sum`},
	{"10: C_BALANCE is what was delivered less what was paid",
		`select c_w_id, c_d_id, c_id, c_balance, delivered, paid from customer
			left join (select o_w_id, o_d_id, o_c_id, sum(ol_amount) delivered from orders
				join order_line on ol_w_id = o_w_id and ol_d_id = o_d_id and ol_o_id = o_id
				where ol_delivery_d is not null group by 1, 2, 3) o on o_w_id = c_w_id and o_d_id = c_d_id and o_c_id = c_id
			left join (select h_c_w_id, h_c_d_id, h_c_id, sum(h_amount) paid from history group by 1, 2, 3) h
				on h_c_w_id = c_w_id and h_c_d_id = c_d_id and h_c_id = c_id
			where c_balance <> coalesce(delivered, 0) - coalesce(paid, 0)`},
	{"12: C_BALANCE and C_YTD_PAYMENT add up to what was delivered",
		`select c_w_id, c_d_id, c_id, c_balance, c_ytd_payment, delivered from customer
			left join (select o_w_id, o_d_id, o_c_id, sum(ol_amount) delivered from orders
				join order_line on ol_w_id = o_w_id and ol_d_id = o_d_id and ol_o_id = o_id
				where ol_delivery_d is not null group by 1, 2, 3) o on o_w_id = c_w_id and o_d_id = c_d_id and o_c_id = c_id
			where c_balance + c_ytd_payment <> coalesce(delivered, 0)`},
}

// Check checks the consistency conditions. It skips the eleventh, which applies only to new tables; see tpcc_load.go.
func (c *tpcc) Check(ctx context.Context, conn *pgx.Conn) error {
	for _, condition := range tpccConditions {
		if err := checkNone(ctx, conn, "consistency condition "+condition.name, condition.violations); err != nil {
			return err
		}
	}
	return nil
}

// nuRand returns a random number with the non-uniform distribution of clause 2.1.6. The parameter a is 255 for last names, 1023
// for customers and 8191 for items.
func nuRand(random *rand.Rand, a, low, high int) int {
	constant := map[int]int{255: 173, 1023: 259, 8191: 5171}[a]
	return ((random.IntN(a+1)|between(random, low, high))+constant)%(high-low+1) + low
}

// between returns a random number from low to high, both included.
func between(random *rand.Rand, low, high int) int { return low + random.IntN(high-low+1) }

var tpccSyllables = []string{"BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"}

// lastName returns the last name for a number up to 999 (clause 4.3.2.3).
func lastName(n int) string {
	return tpccSyllables[n/100] + tpccSyllables[n/10%10] + tpccSyllables[n%10]
}

// randomText returns n letters and digits.
func randomText(random *rand.Rand, n int) string {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	b := make([]byte, n)
	for i := range b {
		b[i] = letters[random.IntN(len(letters))]
	}
	return string(b)
}
