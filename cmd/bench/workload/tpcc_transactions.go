package workload

import (
	"context"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// Client returns the mix of transactions of clause 5.2.3. Like a terminal, each client belongs to one district of one warehouse.
func (c *tpcc) Client(number int, random *rand.Rand) func() Transaction {
	home := number%c.warehouses + 1
	district := number/c.warehouses%tpccDistricts + 1
	return func() Transaction {
		switch p := random.IntN(100); {
		case p < 45:
			return Transaction{"new-order", c.newOrder(random, home)}
		case p < 88:
			return Transaction{"payment", c.payment(random, home)}
		case p < 92:
			return Transaction{"order-status", c.orderStatus(random, home)}
		case p < 96:
			return Transaction{"delivery", c.delivery(random, home)}
		}
		return Transaction{"stock-level", c.stockLevel(home, district, between(random, 10, 20))}
	}
}

// otherWarehouse returns a random warehouse that is not home. If home is the only warehouse, it returns home.
func (c *tpcc) otherWarehouse(random *rand.Rand, home int) int {
	if c.warehouses == 1 {
		return home
	}
	return (home+random.IntN(c.warehouses-1))%c.warehouses + 1
}

type orderLine struct{ item, supplier, quantity int }

// newOrder enters an order of 5 to 15 items (clause 2.4).
func (c *tpcc) newOrder(random *rand.Rand, w int) func(context.Context, *pgx.Conn) error {
	d, customer := between(random, 1, tpccDistricts), nuRand(random, 1023, 1, c.customers)
	lines := make([]orderLine, between(random, 5, 15))
	allLocal := 1
	for i := range lines {
		lines[i] = orderLine{nuRand(random, 8191, 1, c.items), w, between(random, 1, 10)}
		if random.IntN(100) == 0 && c.warehouses > 1 {
			lines[i].supplier, allLocal = c.otherWarehouse(random, w), 0
		}
	}
	// All transactions lock the stock in the same order, so that they do not deadlock.
	slices.SortFunc(lines, func(a, b orderLine) int {
		if a.supplier != b.supplier {
			return a.supplier - b.supplier
		}
		return a.item - b.item
	})
	if random.IntN(100) == 0 {
		lines[len(lines)-1].item = c.items + 1 // an unused item, so the order is rolled back (clause 2.4.1.4)
	}
	return func(ctx context.Context, conn *pgx.Conn) error {
		return inTransaction(ctx, conn, func(tx pgx.Tx) error {
			var order int
			if err := tx.QueryRow(ctx, "update district set d_next_o_id = d_next_o_id + 1 where d_w_id = $1 and d_id = $2 returning d_next_o_id - 1", w, d).Scan(&order); err != nil {
				return err
			}
			if err := tx.QueryRow(ctx, `select c_discount, c_last, c_credit, w_tax from customer join warehouse on w_id = c_w_id
				where c_w_id = $1 and c_d_id = $2 and c_id = $3`, w, d, customer).Scan(nil, nil, nil, nil); err != nil {
				return err
			}
			b := &pgx.Batch{}
			b.Queue("insert into orders (o_id, o_d_id, o_w_id, o_c_id, o_entry_d, o_ol_cnt, o_all_local) values ($1, $2, $3, $4, now(), $5, $6)",
				order, d, w, customer, len(lines), allLocal)
			b.Queue("insert into new_order (no_o_id, no_d_id, no_w_id) values ($1, $2, $3)", order, d, w)
			if err := tx.SendBatch(ctx, b).Close(); err != nil {
				return err
			}
			for i, l := range lines {
				var price pgtype.Numeric
				err := tx.QueryRow(ctx, "select i_price from item where i_id = $1", l.item).Scan(&price)
				if err == pgx.ErrNoRows && l.item > c.items {
					return ErrRolledBack
				} else if err != nil {
					return err
				}
				remote := 0
				if l.supplier != w {
					remote = 1
				}
				var info string
				if err := tx.QueryRow(ctx, fmt.Sprintf(`update stock set s_quantity = s_quantity - $3 + case when s_quantity - $3 < 10 then 91 else 0 end,
					s_ytd = s_ytd + $3, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + $4
					where s_w_id = $1 and s_i_id = $2 returning s_dist_%02d`, d), l.supplier, l.item, l.quantity, remote).Scan(&info); err != nil {
					return err
				}
				if _, err := tx.Exec(ctx, `insert into order_line (ol_o_id, ol_d_id, ol_w_id, ol_number, ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_dist_info)
					values ($1, $2, $3, $4, $5, $6, $7::int, $7::int * $8::numeric, $9)`, order, d, w, i+1, l.item, l.supplier, l.quantity, price, info); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// customerChoice selects a customer by number or, in 60 % of cases, by last name.
type customerChoice struct {
	warehouse, district, number int
	last                        string
}

func (c *tpcc) chooseCustomer(random *rand.Rand, w, d int) customerChoice {
	if random.IntN(100) < 60 {
		return customerChoice{w, d, 0, lastName(nuRand(random, 255, 0, c.names()-1))}
	}
	return customerChoice{w, d, nuRand(random, 1023, 1, c.customers), ""}
}

// find returns the customer's number. If several customers have the name, it returns the one in the middle (clause 2.5.2.2).
func (c customerChoice) find(ctx context.Context, tx pgx.Tx) (int, error) {
	if c.last == "" {
		return c.number, nil
	}
	rows, err := tx.Query(ctx, "select c_id from customer where c_w_id = $1 and c_d_id = $2 and c_last = $3 order by c_first", c.warehouse, c.district, c.last)
	if err != nil {
		return 0, err
	}
	numbers, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return 0, err
	}
	if len(numbers) == 0 {
		return 0, fmt.Errorf("no customer of district %d/%d has the name %s", c.warehouse, c.district, c.last)
	}
	return numbers[(len(numbers)-1)/2], nil
}

// payment records a payment of a customer (clause 2.5).
func (c *tpcc) payment(random *rand.Rand, w int) func(context.Context, *pgx.Conn) error {
	d := between(random, 1, tpccDistricts)
	customerW, customerD := w, d
	if random.IntN(100) < 15 {
		customerW, customerD = c.otherWarehouse(random, w), between(random, 1, tpccDistricts)
	}
	choice := c.chooseCustomer(random, customerW, customerD)
	amount := cents(between(random, 1_00, 5000_00))
	return func(ctx context.Context, conn *pgx.Conn) error {
		return inTransaction(ctx, conn, func(tx pgx.Tx) error {
			var warehouse, district string
			if err := tx.QueryRow(ctx, "update warehouse set w_ytd = w_ytd + $2 where w_id = $1 returning w_name", w, amount).Scan(&warehouse); err != nil {
				return err
			}
			if err := tx.QueryRow(ctx, "update district set d_ytd = d_ytd + $3 where d_w_id = $1 and d_id = $2 returning d_name", w, d, amount).Scan(&district); err != nil {
				return err
			}
			number, err := choice.find(ctx, tx)
			if err != nil {
				return err
			}
			// If the customer has bad credit, the payment is added at the start of c_data (clause 2.5.2.2).
			var credit string
			if err := tx.QueryRow(ctx, `update customer set c_balance = c_balance - $4, c_ytd_payment = c_ytd_payment + $4, c_payment_cnt = c_payment_cnt + 1,
				c_data = case c_credit when 'BC' then left(concat_ws(' ', c_id, c_d_id, c_w_id, $5::int, $6::int, $4) || c_data, 500) else c_data end
				where c_w_id = $1 and c_d_id = $2 and c_id = $3 returning c_credit`, choice.warehouse, choice.district, number, amount, d, w).Scan(&credit); err != nil {
				return err
			}
			_, err = tx.Exec(ctx, "insert into history (h_c_id, h_c_d_id, h_c_w_id, h_d_id, h_w_id, h_date, h_amount, h_data) values ($1, $2, $3, $4, $5, now(), $6, $7)",
				number, choice.district, choice.warehouse, d, w, amount, warehouse+"    "+district)
			return err
		})
	}
}

// orderStatus reads a customer's last order (clause 2.6).
func (c *tpcc) orderStatus(random *rand.Rand, w int) func(context.Context, *pgx.Conn) error {
	choice := c.chooseCustomer(random, w, between(random, 1, tpccDistricts))
	return func(ctx context.Context, conn *pgx.Conn) error {
		return inTransaction(ctx, conn, func(tx pgx.Tx) error {
			number, err := choice.find(ctx, tx)
			if err != nil {
				return err
			}
			var order int
			if err := tx.QueryRow(ctx, `select o_id, o_entry_d, o_carrier_id from orders where o_w_id = $1 and o_d_id = $2 and o_c_id = $3
				order by o_id desc limit 1`, choice.warehouse, choice.district, number).Scan(&order, nil, nil); err != nil {
				return err
			}
			_, err = tx.Exec(ctx, `select ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d from order_line
				where ol_w_id = $1 and ol_d_id = $2 and ol_o_id = $3`, choice.warehouse, choice.district, order)
			return err
		})
	}
}

// delivery delivers the oldest new order of every district (clause 2.7).
func (c *tpcc) delivery(random *rand.Rand, w int) func(context.Context, *pgx.Conn) error {
	carrier := between(random, 1, 10)
	return func(ctx context.Context, conn *pgx.Conn) error {
		return inTransaction(ctx, conn, func(tx pgx.Tx) error {
			for d := 1; d <= tpccDistricts; d++ {
				var order, customer int
				err := tx.QueryRow(ctx, `select no_o_id from new_order where no_w_id = $1 and no_d_id = $2 order by no_o_id limit 1 for update`, w, d).Scan(&order)
				if err == pgx.ErrNoRows {
					continue // nothing to deliver (clause 2.7.4.2)
				} else if err != nil {
					return err
				}
				if _, err := tx.Exec(ctx, "delete from new_order where no_w_id = $1 and no_d_id = $2 and no_o_id = $3", w, d, order); err != nil {
					return err
				}
				if err := tx.QueryRow(ctx, "update orders set o_carrier_id = $4 where o_w_id = $1 and o_d_id = $2 and o_id = $3 returning o_c_id", w, d, order, carrier).Scan(&customer); err != nil {
					return err
				}
				if _, err := tx.Exec(ctx, "update order_line set ol_delivery_d = $4 where ol_w_id = $1 and ol_d_id = $2 and ol_o_id = $3", w, d, order, time.Now()); err != nil {
					return err
				}
				if _, err := tx.Exec(ctx, `update customer set c_delivery_cnt = c_delivery_cnt + 1,
					c_balance = c_balance + (select sum(ol_amount) from order_line where ol_w_id = $1 and ol_d_id = $2 and ol_o_id = $3)
					where c_w_id = $1 and c_d_id = $2 and c_id = $4`, w, d, order, customer); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// stockLevel counts the items that occur in the last twenty orders and have a stock below the threshold (clause 2.8).
func (c *tpcc) stockLevel(w, d, threshold int) func(context.Context, *pgx.Conn) error {
	return func(ctx context.Context, conn *pgx.Conn) error {
		return inTransaction(ctx, conn, func(tx pgx.Tx) error {
			var next int
			if err := tx.QueryRow(ctx, "select d_next_o_id from district where d_w_id = $1 and d_id = $2", w, d).Scan(&next); err != nil {
				return err
			}
			return tx.QueryRow(ctx, `select count(distinct s_i_id) from order_line join stock on s_w_id = $1 and s_i_id = ol_i_id
				where ol_w_id = $1 and ol_d_id = $2 and ol_o_id >= $3 - 20 and ol_o_id < $3 and s_quantity < $4`, w, d, next, threshold).Scan(new(int))
		})
	}
}

// decimal returns n * 10^exponent.
func decimal(n int, exponent int32) pgtype.Numeric {
	return pgtype.Numeric{Int: big.NewInt(int64(n)), Exp: exponent, Valid: true}
}
