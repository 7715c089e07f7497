package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"golang.org/x/sync/errgroup"
)

// tpccLoaders is the number of warehouses that are loaded at the same time.
const tpccLoaders = 4

func (c *tpcc) Init(ctx context.Context, connect Connect) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn, "drop table if exists order_line, stock, item, new_order, orders, history, customer, district, warehouse cascade"); err != nil {
		return err
	}
	if err := execAll(ctx, conn, tpccTables...); err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(0, 0))
	if err := copyRows(ctx, conn, "item", []string{"i_id", "i_im_id", "i_name", "i_price", "i_data"}, c.items, func(i int) []any {
		return []any{i + 1, between(random, 1, 10_000), randomText(random, between(random, 14, 24)), cents(between(random, 100, 10_000)), tpccData(random)}
	}); err != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(tpccLoaders)
	for w := 1; w <= c.warehouses; w++ {
		g.Go(func() error {
			conn, err := connect(gctx)
			if err != nil {
				return err
			}
			defer conn.Close(ctx)
			if err := c.loadWarehouse(gctx, conn, w); err != nil {
				return fmt.Errorf("warehouse %d: %w", w, err)
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if c.foreignKeys {
		return execAll(ctx, conn, tpccForeignKeys...)
	}
	return nil
}

// loadWarehouse inserts all rows of one warehouse (clause 4.3.3.1).
func (c *tpcc) loadWarehouse(ctx context.Context, conn *pgx.Conn, w int) error {
	random := rand.New(rand.NewPCG(0, uint64(w)))
	now := time.Now()
	address := func() []any {
		return []any{randomText(random, between(random, 10, 20)), randomText(random, between(random, 10, 20)), randomText(random, between(random, 10, 20)),
			randomText(random, 2), fmt.Sprintf("%04d11111", random.IntN(10_000))}
	}
	row := func(parts ...any) (all []any) {
		for _, p := range parts {
			if list, ok := p.([]any); ok {
				all = append(all, list...)
			} else {
				all = append(all, p)
			}
		}
		return all
	}
	if err := copyRows(ctx, conn, "warehouse", []string{"w_id", "w_name", "w_street_1", "w_street_2", "w_city", "w_state", "w_zip", "w_tax", "w_ytd"}, 1, func(int) []any {
		return row(w, randomText(random, between(random, 6, 10)), address(), fraction(random.IntN(2001)), cents(tpccDistricts*c.customers*10_00))
	}); err != nil {
		return err
	}
	stock := []string{"s_w_id", "s_i_id", "s_quantity", "s_ytd", "s_order_cnt", "s_remote_cnt", "s_data"}
	for d := 1; d <= tpccDistricts; d++ {
		stock = append(stock, fmt.Sprintf("s_dist_%02d", d))
	}
	if err := copyRows(ctx, conn, "stock", stock, c.items, func(i int) []any {
		r := []any{w, i + 1, between(random, 10, 100), 0, 0, 0, tpccData(random)}
		for range tpccDistricts {
			r = append(r, randomText(random, 24))
		}
		return r
	}); err != nil {
		return err
	}
	if err := copyRows(ctx, conn, "district", []string{"d_w_id", "d_id", "d_name", "d_street_1", "d_street_2", "d_city", "d_state", "d_zip", "d_tax", "d_ytd", "d_next_o_id"},
		tpccDistricts, func(i int) []any {
			return row(w, i+1, randomText(random, between(random, 6, 10)), address(), fraction(random.IntN(2001)), cents(c.customers*10_00), c.customers+1)
		}); err != nil {
		return err
	}
	for d := 1; d <= tpccDistricts; d++ {
		if err := copyRows(ctx, conn, "customer", []string{"c_w_id", "c_d_id", "c_id", "c_last", "c_middle", "c_first", "c_street_1", "c_street_2", "c_city", "c_state", "c_zip",
			"c_phone", "c_since", "c_credit", "c_credit_lim", "c_discount", "c_balance", "c_ytd_payment", "c_payment_cnt", "c_delivery_cnt", "c_data"},
			c.customers, func(i int) []any {
				name := i
				if i >= c.names() {
					name = nuRand(random, 255, 0, c.names()-1)
				}
				credit := "GC"
				if random.IntN(10) == 0 {
					credit = "BC"
				}
				return row(w, d, i+1, lastName(name), "OE", randomText(random, between(random, 8, 16)), address(),
					fmt.Sprintf("%016d", random.Int64N(1e16)), now, credit, cents(50_000_00), fraction(random.IntN(5001)), cents(-10_00), cents(10_00), 1, 0,
					randomText(random, between(random, 300, 500)))
			}); err != nil {
			return err
		}
		if err := copyRows(ctx, conn, "history", []string{"h_c_w_id", "h_c_d_id", "h_c_id", "h_w_id", "h_d_id", "h_date", "h_amount", "h_data"}, c.customers, func(i int) []any {
			return []any{w, d, i + 1, w, d, now, cents(10_00), randomText(random, between(random, 12, 24))}
		}); err != nil {
			return err
		}
		if err := c.loadOrders(ctx, conn, random, w, d, now); err != nil {
			return err
		}
	}
	return nil
}

// loadOrders gives each customer of a district one order, in random order. The last 30 % are not delivered yet, which is
// consistency condition 11.
func (c *tpcc) loadOrders(ctx context.Context, conn *pgx.Conn, random *rand.Rand, w, d int, now time.Time) error {
	customers, lines := random.Perm(c.customers), make([]int, c.customers)
	all := 0
	for i := range lines {
		lines[i] = between(random, 5, 15)
		all += lines[i]
	}
	delivered := func(order int) bool { return order < c.firstPending() }
	if err := copyRows(ctx, conn, "orders", []string{"o_w_id", "o_d_id", "o_id", "o_c_id", "o_entry_d", "o_carrier_id", "o_ol_cnt", "o_all_local"}, c.customers, func(i int) []any {
		var carrier any
		if delivered(i + 1) {
			carrier = between(random, 1, 10)
		}
		return []any{w, d, i + 1, customers[i] + 1, now, carrier, lines[i], 1}
	}); err != nil {
		return err
	}
	order, line := 1, 0
	if err := copyRows(ctx, conn, "order_line", []string{"ol_w_id", "ol_d_id", "ol_o_id", "ol_number", "ol_i_id", "ol_supply_w_id", "ol_delivery_d", "ol_quantity", "ol_amount", "ol_dist_info"},
		all, func(int) []any {
			line++
			if line > lines[order-1] {
				order, line = order+1, 1
			}
			var date any
			amount := between(random, 1, 9_999_99)
			if delivered(order) {
				date, amount = now, 0
			}
			return []any{w, d, order, line, between(random, 1, c.items), w, date, 5, cents(amount), randomText(random, 24)}
		}); err != nil {
		return err
	}
	return copyRows(ctx, conn, "new_order", []string{"no_w_id", "no_d_id", "no_o_id"}, c.customers-c.firstPending()+1, func(i int) []any {
		return []any{w, d, c.firstPending() + i}
	})
}

// tpccData returns the data of an item or stock. One in ten contains ORIGINAL (clause 4.3.3.1).
func tpccData(random *rand.Rand) string {
	s := randomText(random, between(random, 26, 50))
	if random.IntN(10) > 0 {
		return s
	}
	const original = "ORIGINAL"
	at := random.IntN(len(s) - len(original))
	return s[:at] + original + s[at+len(original):]
}

// cents converts an amount of money in cents for a numeric column.
func cents(n int) pgtype.Numeric { return decimal(n, -2) }

// fraction returns n/10000.
func fraction(n int) pgtype.Numeric { return decimal(n, -4) }
