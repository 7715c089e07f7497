package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"
)

// kv reads and upserts random keys, one in each transaction.
type kv struct {
	keys, readPercent, valueBytes int
}

func (k *kv) AddFlags(f *pflag.FlagSet) {
	f.IntVar(&k.keys, "keys", k.keys, "number of keys")
	f.IntVar(&k.readPercent, "read-percent", k.readPercent, "share of reads")
	f.IntVar(&k.valueBytes, "value-bytes", k.valueBytes, "size of a value")
}

func (k *kv) Validate() error {
	switch {
	case k.keys < 1:
		return fmt.Errorf("--keys=%d: want at least 1", k.keys)
	case k.readPercent < 0 || k.readPercent > 100:
		return fmt.Errorf("--read-percent=%d: want 0 to 100", k.readPercent)
	case k.valueBytes < 0 || k.valueBytes > 1<<20:
		return fmt.Errorf("--value-bytes=%d: want 0 to %d", k.valueBytes, 1<<20)
	}
	return nil
}

func (k *kv) Init(ctx context.Context, connect Connect) error {
	conn, err := connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn, "drop table if exists kv", "create table kv (k bigint primary key, v bytea not null)"); err != nil {
		return err
	}
	random := rand.New(rand.NewPCG(0, 0))
	return copyRows(ctx, conn, "kv", []string{"k", "v"}, k.keys, func(i int) []any {
		return []any{int64(i), randomBytes(random, k.valueBytes)}
	})
}

func (k *kv) Client(_ int, random *rand.Rand) func() Transaction {
	return func() Transaction {
		key := random.IntN(k.keys)
		if random.IntN(100) < k.readPercent {
			return Transaction{"read", func(ctx context.Context, conn *pgx.Conn) error {
				var v []byte
				return conn.QueryRow(ctx, "select v from kv where k = $1", key).Scan(&v)
			}}
		}
		value := randomBytes(random, k.valueBytes)
		return Transaction{"write", func(ctx context.Context, conn *pgx.Conn) error {
			_, err := conn.Exec(ctx, "insert into kv values ($1, $2) on conflict (k) do update set v = excluded.v", key, value)
			return err
		}}
	}
}

func (k *kv) Check(ctx context.Context, conn *pgx.Conn) error {
	return checkNone(ctx, conn, "every key is there", fmt.Sprintf("select count(*) from kv having count(*) <> %d", k.keys))
}

// randomBytes returns n bytes that do not compress.
func randomBytes(random *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}
