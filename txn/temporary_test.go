package txn_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
	"github.com/spanlite/spanlite/txn/temporary"
)

// TestTemporaryKeys makes the same random writes to temporary keys and to keys of the cluster, and compares all reads. The store has no
// file, so the test also fails if released savepoints keep their memory.
func TestTemporaryKeys(t *testing.T) {
	c, ctx, r := newCluster(t, txn.Config{}), t.Context(), rand.New(rand.NewPCG(1, 2))
	store := temporary.New(temporary.Config{Object: func(k keys.Key) uint32 { return uint32(k[1]) }, Budget: &temporary.Budget{}})
	defer store.Close()
	store.Add('t')
	for range 100 {
		tx := c.db.Begin(txn.Options{Isolation: kv.ReadCommitted, Temporary: store})
		var savepoints []txn.Savepoint
		var at txn.Snapshot
		for step := range 100 {
			name := fmt.Sprint(r.IntN(20))
			pair := [][]byte{key("p" + name), key("t" + name)}
			switch op, i := r.IntN(12), r.IntN(len(savepoints)+1); {
			case op < 7:
				for _, k := range pair {
					require.NoError(t, tx.Write(ctx, txn.Write{Key: k, Value: fmt.Appendf(nil, "%100d", step), Delete: op < 2}))
				}
			case op < 9:
				savepoints = append(savepoints, tx.Savepoint())
			case op == 9 && at.Writes == nil:
				at.Writes = tx.Mark()
			case op == 10 && i < len(savepoints):
				tx.Release(savepoints[i])
				savepoints = slices.Delete(savepoints, i, i+1)
			case i < len(savepoints):
				if at.Writes != nil {
					at.Writes.Close()
				}
				for _, later := range savepoints[i+1:] {
					tx.Release(later)
				}
				require.NoError(t, tx.RollbackTo(ctx, savepoints[i]))
				savepoints, at = savepoints[:i+1], txn.Snapshot{}
			}
			reads := []txn.Read{{Key: pair[0]}, {Key: pair[1]}}
			require.NoError(t, tx.ReadKeys(ctx, at, reads, txn.KeyOptions{}))
			require.Equal(t, reads[0].Value, reads[1].Value)
			require.True(t, !reads[0].Found || (reads[0].TS == 0) == (reads[1].TS == 0))
			lasting, err1 := tx.OwnWrites(ctx, pair[0], 0)
			temporary, err2 := tx.OwnWrites(ctx, pair[1], 0)
			require.NoError(t, errors.Join(err1, err2))
			require.Equal(t, lasting.Changed == 0, temporary.Changed == 0)
			opt := txn.ScanOptions{Reverse: step%2 == 0, MaxRows: r.Int64N(8)}
			want, err := all(ctx, tx, "p", "q", opt)
			require.NoError(t, err)
			got, err := all(ctx, tx, "t", "u", opt)
			require.NoError(t, err)
			require.Equal(t, want, strings.ReplaceAll(got, "t", "p"))
		}
		for range 300 {
			s := tx.Savepoint()
			require.NoError(t, tx.Delete(ctx, key("t")))
			tx.Release(s)
		}
		if r.IntN(3) > 0 {
			require.NoError(t, tx.Commit(ctx))
		}
		tx.Close()
	}
	require.Empty(t, c.now("t", "u"))
}
