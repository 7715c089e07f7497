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
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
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

// TestInsertAfterManyWriters loads keys that are freed one by one, each during the wait for it. The repeated writes must not be quadratic.
func TestInsertAfterManyWriters(t *testing.T) {
	const n = 64
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	by := &freeingClaimant{free: func(k []byte) error {
		other := c.db.Begin(committed)
		defer other.Close()
		if err := other.Delete(ctx, k); err != nil {
			return err
		}
		return other.Commit(ctx)
	}}
	old, tx := c.db.Begin(committed), c.db.Begin(committed)
	defer old.Close()
	defer tx.Close()
	var want strings.Builder
	for i := range n {
		require.NoError(t, write(ctx, old, fmt.Sprintf("k%02d", i), "old"))
		fmt.Fprintf(&want, "k%02d=own ", i)
	}
	require.NoError(t, old.Commit(ctx))
	var puts atomic.Int64
	c.inject(func(_ *member, b *kv.Batch) fault {
		for i := range b.Ops {
			if b.Ops[i].Kind == kv.OpPut {
				puts.Add(1)
			}
		}
		return deliver
	})
	for i := range n {
		require.NoError(t, tx.Write(ctx, txn.Write{Key: key(fmt.Sprintf("k%02d", n-1-i)), Value: []byte("own"), Claimant: by, Bulk: true}))
	}
	require.NoError(t, tx.VerifyClaims(ctx))
	require.NoError(t, tx.Commit(ctx))
	require.Equal(t, want.String(), c.now("a", "z"))
	require.Less(t, puts.Load(), int64(10*n))
}

// freeingClaimant lets another transaction delete each existing key, at the moment when the claim waits for the key's row.
type freeingClaimant struct {
	existsError
	free func(key []byte) error
}

func (f *freeingClaimant) RowKeyOf(entry, _ []byte) ([]byte, error) {
	return key("row"), f.free(entry)
}

// existsError is the claimant of bulkClaim, and also its error.
type existsError struct{ Key, Value []byte }

func (e *existsError) Error() string { return fmt.Sprintf("key %q exists", e.Key) }

func (*existsError) RowKeyOf(_, _ []byte) ([]byte, error) { return nil, nil }

func (*existsError) Duplicate(_ context.Context, key, value []byte) error {
	return &existsError{key, value}
}

func bulkClaim(key, value []byte) txn.Write {
	return txn.Write{Key: key, Value: value, Claimant: &existsError{}, Bulk: true}
}

// TestBulkChanges runs statements that lock, read and write random keys while their earlier writes spill in the background.
func TestBulkChanges(t *testing.T) {
	ctx := t.Context()
	soak.Rounds(t, 12, func(t *testing.T, seed uint64) {
		rng := rand.New(rand.NewPCG(seed, 0))
		c := newCluster(t, txn.Config{BufferBytesMax: 500}, "k30")
		var batches atomic.Int64
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpPut) && !has(b, kv.OpEndTxn) && batches.Add(1)%40 == 0 {
				return loseAnswer
			}
			return deliver
		})
		model, tx := map[string]string{}, c.db.Begin([]txn.Options{committed, serializable, snapshot}[seed%3])
		defer tx.Close()
		for step := range 8 {
			tx.StepStatement()
			savepoint, changed := tx.Savepoint(), maps.Clone(model)
			for n := range rng.IntN(60) {
				k := fmt.Sprintf("k%02d", rng.IntN(60))
				value, _, err := tx.Get(ctx, key(k), txn.ForUpdate)
				require.NoError(t, err)
				require.Equal(t, changed[k], string(value))
				changed[k] = fmt.Sprint(step, ".", n)
				require.NoError(t, tx.Write(ctx, txn.Write{Key: key(k), Value: []byte(changed[k]), Bulk: true}))
			}
			if rng.IntN(3) == 0 {
				require.NoError(t, tx.RollbackTo(ctx, savepoint))
			} else {
				require.NoError(t, tx.VerifyClaims(ctx))
				model = changed
			}
			tx.Release(savepoint)
		}
		require.NoError(t, tx.Commit(ctx))
		var want strings.Builder
		for _, k := range slices.Sorted(maps.Keys(model)) {
			want.WriteString(k + "=" + model[k] + " ")
		}
		require.Equal(t, want.String(), c.now("a", "z"))
	})
}

// TestReadsPassSpill holds up a spill in the background. The statement must be able to lock its next row meanwhile. The spill then
// finds that another transaction has taken a lost lock, and the statement fails.
func TestReadsPassSpill(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{BufferBytesMax: 1})
	tx, held := c.db.Begin(committed), make(chan struct{})
	defer tx.Close()
	c.inject(func(_ *member, b *kv.Batch) fault {
		if b.Ops[0].Kind == kv.OpPut && string(b.Ops[0].Value) == "b" {
			<-held
		}
		return deliver
	})
	for _, k := range []string{"a", "b", "c"} {
		_, _, err := tx.Get(ctx, key(k), txn.ForUpdate)
		require.NoError(t, err)
		if k != "c" {
			require.NoError(t, tx.Write(ctx, txn.Write{Key: key(k), Value: []byte(k), Bulk: true}))
		}
	}
	c.newLease("b")
	require.NoError(t, c.dist.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: key("b"), Value: []byte("other")}}}))
	close(held)
	require.Error(t, tx.VerifyClaims(ctx))
	require.Error(t, tx.Commit(ctx))
}

// TestBulkYields counts the operations in the batches of a load, alone and beside small transactions.
func TestBulkYields(t *testing.T) {
	for crowded, want := range map[bool]int64{false: 8000, true: 4000} {
		ctx, c := t.Context(), newCluster(t, txn.Config{})
		row := func(n int) []byte { return fmt.Appendf(keys.TablePrefix(nil, keys.FirstUserTable), "%012d", n) }
		c.clock.Update(c.clock.Now().Add(time.Hour)) // the clock stands still from here on
		tx := c.db.Begin(committed)
		for i := 0; crowded && i < 2; i++ {
			c.clock.Update(c.clock.Now().Add(20 * time.Millisecond))
			small := c.db.Begin(committed)
			_, _, err := small.Get(ctx, row(1e6), txn.Locking{})
			require.NoError(t, err)
			small.Close()
		}
		var rows kv.Rows
		rows.Append(row(2e6), nil, 0)
		backfill := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPutRows, Key: row(2e6), EndKey: row(3e6), Value: rows.Buf}}}
		require.NoError(t, c.dist.Send(ctx, &backfill))
		require.Equal(t, crowded, backfill.Ops[0].Result == kv.Crowded)
		var last atomic.Int64
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpPut) {
				last.Store(int64(len(b.Ops)))
			}
			return deliver
		})
		for n := 1; n <= 16_000; n++ {
			require.NoError(t, tx.Write(ctx, bulkClaim(row(n), nil)))
			if n%8000 == 0 {
				require.NoError(t, tx.VerifyClaims(ctx))
			}
		}
		require.Equal(t, want, last.Load())
		tx.Close()
	}
}

// TestRowsAreLoggedOnce counts the bytes in the log for a transaction that spills.
func TestRowsAreLoggedOnce(t *testing.T) {
	const rows, rowBytes = 2000, 1000
	ctx, c := t.Context(), newCluster(t, txn.Config{BufferBytesMax: 200 * rowBytes})
	tx := c.db.Begin(committed)
	for n := range rows {
		require.NoError(t, tx.Put(ctx, fmt.Appendf(keys.TablePrefix(nil, keys.FirstUserTable), "%012d", n), make([]byte, rowBytes)))
	}
	require.NoError(t, tx.Commit(ctx))
	tx.Close()
	c.db.Close() // waits for the resolution
	require.EqualValues(t, rows, c.ranges[0].Stats().Versions)
	require.Less(t, c.ranges[0].group.logged.Load(), int64(rows*rowBytes*12/10))
}

// TestNoWriteLockAfterSpill checks that a lock for SELECT FOR UPDATE does not block uniqueness checks, even if it had to wait for a spilled
// version.
func TestNoWriteLockAfterSpill(t *testing.T) { synctest.Test(t, testNoWriteLockAfterSpill) }

func testNoWriteLockAfterSpill(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{BufferBytesMax: 100})
	large, locker, inserter := c.db.Begin(committed), c.db.Begin(committed), c.db.Begin(committed)
	defer large.Close()
	defer locker.Close()
	defer inserter.Close()
	for i := range 20 {
		require.NoError(t, write(ctx, large, fmt.Sprintf("k%02d", i), "0123456789"))
	}
	locked := make(chan error, 1)
	go func() {
		_, _, err := locker.Get(ctx, key("k00"), txn.Locking{Strength: kv.LockNoKeyUpdate, NoWrite: true})
		locked <- err
	}()
	synctest.Wait()

	// The locks in memory can end before the range has stored the outcome. The locker then has the lock, and meets the version again.
	meta := *large.Meta()
	require.NoError(t, c.dist.Send(ctx, &kv.Batch{Txn: &meta, Ops: []kv.Op{{Kind: kv.OpUnlock, Key: key("k00")}}}))
	synctest.Wait()
	require.NoError(t, large.Commit(ctx))
	require.NoError(t, <-locked)

	reads := readsOf(txn.Locking{Strength: kv.LockUpdate, IfAbsent: true, Wait: kv.WaitError}, "k00")
	require.NoError(t, inserter.ReadKeys(ctx, txn.Snapshot{}, reads, txn.KeyOptions{}))
}
