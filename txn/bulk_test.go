package txn_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/spanlitetest/suite/soak"
	"github.com/spanlite/spanlite/txn"
)

// TestInsert runs random loads, deletions and rollbacks against a map. The buffer holds a few writes, so loads spill in the
// background. Some answers to writes are lost.
func TestInsert(t *testing.T) {
	ctx := t.Context()
	soak.Rounds(t, 30, func(t *testing.T, seed uint64) {
		rng := rand.New(rand.NewPCG(seed, 0))
		c := newCluster(t, txn.Config{BufferBytesMax: 500}, "k100")
		var batches atomic.Int64
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpPut) && !has(b, kv.OpEndTxn) && batches.Add(1)%40 == 0 {
				return loseAnswer
			}
			return deliver
		})
		model := map[string]string{}
		text := func() string {
			var b strings.Builder
			for _, k := range slices.Sorted(maps.Keys(model)) {
				b.WriteString(k + "=" + model[k] + " ")
			}
			return b.String()
		}
		for range 4 {
			tx := c.db.Begin([]txn.Options{committed, serializable, snapshot}[seed%3])
			for step := range 6 {
				tx.StepStatement()
				for range rng.IntN(30) {
					k := fmt.Sprintf("k%03d", rng.IntN(200))
					require.NoError(t, tx.Delete(ctx, key(k)))
					delete(model, k)
				}
				savepoint, loaded, duplicate := tx.Savepoint(), maps.Clone(model), false
				var err error
				for n := rng.IntN(30); n > 0 && err == nil; n-- {
					k := fmt.Sprintf("k%03d", rng.IntN(200))
					if loaded[k] != "" && rng.IntN(10) > 0 {
						continue
					}
					duplicate, loaded[k] = duplicate || loaded[k] != "", fmt.Sprint(step)
					if err = tx.Write(ctx, bulkClaim(key(k), []byte(loaded[k]))); err == nil && !duplicate && rng.IntN(5) == 0 {
						got, err := all(ctx, tx, "a", "z", txn.ScanOptions{})
						require.NoError(t, err)
						require.Equal(t, len(loaded), strings.Count(got, "="))
					}
				}
				if err == nil {
					err = tx.VerifyClaims(ctx)
				}
				_, exists := errors.AsType[*existsError](err)
				require.Equal(t, duplicate, exists, "seed %d: %v", seed, err)
				if duplicate || rng.IntN(4) == 0 {
					require.NoError(t, tx.RollbackTo(ctx, savepoint))
				} else {
					require.NoError(t, err)
					model = loaded
				}
				tx.Release(savepoint)
			}
			require.NoError(t, tx.Commit(ctx))
			tx.Close()
			require.Equal(t, text(), c.now("a", "z"))
		}
	})
}

// TestInsertMeetsOthers inserts a key that another transaction has written. The outcome of that transaction decides.
func TestInsertMeetsOthers(t *testing.T) {
	ctx := t.Context()
	for _, commits := range []bool{false, true} {
		c := newCluster(t, txn.Config{BufferBytesMax: 1})
		other, tx := c.db.Begin(committed), c.db.Begin(committed)
		require.NoError(t, write(ctx, other, "k", "other"))
		inserted := make(chan error)
		go func() { inserted <- tx.Write(ctx, bulkClaim(key("k"), []byte("own"))) }()
		if commits {
			require.NoError(t, other.Commit(ctx))
			require.Equal(t, &existsError{Key: key("k"), Value: []byte("own")}, <-inserted)
			require.Error(t, tx.Commit(ctx))
			tx.Rollback(ctx)
			require.Equal(t, "k=other ", c.now("a", "z"))
		} else {
			other.Rollback(ctx)
			require.NoError(t, <-inserted)
			require.NoError(t, tx.Commit(ctx))
			require.Equal(t, "k=own ", c.now("a", "z"))
		}
		other.Close()
		tx.Close()
	}
}

// existsError is the claimant of bulkClaim, and also its error.
type existsError struct{ Key, Value []byte }

func (e *existsError) Error() string { return fmt.Sprintf("key %q exists", e.Key) }

func (*existsError) Duplicate(_ context.Context, key, value []byte) error {
	return &existsError{key, value}
}

func bulkClaim(key, value []byte) txn.Write {
	return txn.Write{Key: key, Value: value, Claimant: &existsError{}, Bulk: true}
}
