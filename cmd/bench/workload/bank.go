package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// bank moves money between accounts, and sometimes checks the total.
type bank struct {
	accounts, initial int
}

func (b *bank) AddFlags(f *pflag.FlagSet) {
	f.IntVar(&b.accounts, "accounts", b.accounts, "number of accounts; few of them make conflicts")
}

func (b *bank) Validate() error {
	if b.accounts < 2 {
		return fmt.Errorf("--accounts=%d: want at least 2", b.accounts)
	}
	return nil
}

func (b *bank) Init(ctx context.Context, connect Connect) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn, "drop table if exists bank",
		"create table bank (id bigint primary key, balance bigint not null check (balance >= 0))"); err != nil {
		return err
	}
	return copyRows(ctx, conn, "bank", []string{"id", "balance"}, b.accounts, func(i int) []any {
		return []any{int64(i), int64(b.initial)}
	})
}

// One in auditEvery transactions reads all accounts.
const auditEvery = 100

func (b *bank) Client(_ int, random *rand.Rand) func() Transaction {
	return func() Transaction {
		if random.IntN(auditEvery) == 0 {
			return Transaction{"audit", b.Check}
		}
		from, to, amount := random.IntN(b.accounts), random.IntN(b.accounts-1), 1+random.IntN(10)
		if to >= from {
			to++
		}
		return Transaction{"transfer", func(ctx context.Context, conn *pgx.Conn) error {
			return inTransaction(ctx, conn, func(tx pgx.Tx) error {
				tag, err := tx.Exec(ctx, "update bank set balance = balance - $2 where id = $1 and balance >= $2", from, amount)
				if err != nil || tag.RowsAffected() == 0 {
					return err // the account is empty, so the transaction does nothing
				}
				_, err = tx.Exec(ctx, "update bank set balance = balance + $2 where id = $1", to, amount)
				return err
			})
		}}
	}
}

func (b *bank) Check(ctx context.Context, conn *pgx.Conn) error {
	return checkNone(ctx, conn, "no money is made or lost", fmt.Sprintf(
		"select count(*), sum(balance) from bank having sum(balance) <> %d * count(*)", b.initial))
}
