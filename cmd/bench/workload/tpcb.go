package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// tpcb runs pgbench's standard transaction on pgbench's tables. So each program can run on the other's data.
type tpcb struct {
	scale int
}

// The number of rows for each unit of scale.
const (
	tpcbTellers  = 10
	tpcbAccounts = 100_000
)

func (b *tpcb) AddFlags(f *pflag.FlagSet) {
	f.IntVar(&b.scale, "scale", b.scale, "number of branches, with 100,000 accounts each")
}

func (b *tpcb) Validate() error {
	if b.scale < 1 || b.scale > 20_000 {
		return fmt.Errorf("--scale=%d: want 1 to 20000", b.scale)
	}
	return nil
}

func (b *tpcb) Init(ctx context.Context, connect Connect) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn,
		"drop table if exists pgbench_accounts, pgbench_branches, pgbench_history, pgbench_tellers",
		"create table pgbench_branches (bid int primary key, bbalance int, filler char(88))",
		"create table pgbench_tellers (tid int primary key, bid int, tbalance int, filler char(84))",
		"create table pgbench_accounts (aid int primary key, bid int, abalance int, filler char(84))",
		"create table pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22))",
	); err != nil {
		return err
	}
	for _, t := range []struct {
		name, key string
		balance   string
		each      int
	}{{"pgbench_branches", "", "bbalance", 1}, {"pgbench_tellers", "tid", "tbalance", tpcbTellers}, {"pgbench_accounts", "aid", "abalance", tpcbAccounts}} {
		columns := []string{"bid", t.balance}
		if t.key != "" {
			columns = append(columns, t.key)
		}
		if err := copyRows(ctx, conn, t.name, columns, b.scale*t.each, func(i int) []any {
			return []any{int32(i/t.each + 1), int32(0), int32(i + 1)}[:len(columns)]
		}); err != nil {
			return err
		}
	}
	return nil
}

func (b *tpcb) Client(_ int, random *rand.Rand) func() Transaction {
	return func() Transaction {
		account, branch, teller := 1+random.IntN(b.scale*tpcbAccounts), 1+random.IntN(b.scale), 1+random.IntN(b.scale*tpcbTellers)
		delta := random.IntN(10_001) - 5000
		return Transaction{"tpcb", func(ctx context.Context, conn *pgx.Conn) error {
			return inTransaction(ctx, conn, func(tx pgx.Tx) error {
				if _, err := tx.Exec(ctx, "update pgbench_accounts set abalance = abalance + $1 where aid = $2", delta, account); err != nil {
					return err
				}
				if err := tx.QueryRow(ctx, "select abalance from pgbench_accounts where aid = $1", account).Scan(new(int)); err != nil {
					return err
				}
				if _, err := tx.Exec(ctx, "update pgbench_tellers set tbalance = tbalance + $1 where tid = $2", delta, teller); err != nil {
					return err
				}
				if _, err := tx.Exec(ctx, "update pgbench_branches set bbalance = bbalance + $1 where bid = $2", delta, branch); err != nil {
					return err
				}
				_, err := tx.Exec(ctx, "insert into pgbench_history (tid, bid, aid, delta, mtime) values ($1, $2, $3, $4, current_timestamp)",
					teller, branch, account, delta)
				return err
			})
		}}
	}
}

func (b *tpcb) Check(ctx context.Context, conn *pgx.Conn) error {
	const sums = `select * from (select
		(select coalesce(sum(abalance), 0) from pgbench_accounts) a, (select coalesce(sum(tbalance), 0) from pgbench_tellers) t,
		(select coalesce(sum(bbalance), 0) from pgbench_branches) b, (select coalesce(sum(delta), 0) from pgbench_history) h) s
		where a <> t or t <> b or b <> h`
	return checkNone(ctx, conn, "accounts, tellers, branches and history have one total", sums)
}
