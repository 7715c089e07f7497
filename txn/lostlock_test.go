package txn_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/txn"
)

// TestLostLockWasTaken checks a lock that is lost and then taken and released by another transaction, which does not change the
// row. Two transactions have held the lock, so only one of them may commit. If no other transaction has taken the lock, both the
// lock and the commit are valid.
func TestLostLockWasTaken(t *testing.T) {
	ctx := context.Background()
	share := txn.Locking{Strength: kv.LockShare}
	for _, opt := range []txn.Options{serializable, snapshot, committed} {
		for _, test := range []struct {
			name    string
			writes  []string
			lock    txn.Locking
			between func(t *testing.T, c *cluster)
			lost    bool
		}{
			{"nobody", []string{"a"}, txn.ForUpdate, nil, false},
			{"nobody, and the next lease moves on", []string{"a"}, txn.ForUpdate, func(t *testing.T, c *cluster) {
				c.put("z", "1")
				c.moveLease("x")
			}, false},
			{"committed", []string{"a"}, txn.ForUpdate, takeAndCommit("x", txn.ForUpdate), true},
			{"locked row written", []string{"x"}, txn.ForUpdate, takeAndCommit("x", txn.ForUpdate), true},
			{"same range", []string{"y"}, txn.ForUpdate, takeAndCommit("x", txn.ForUpdate), true},
			{"two ranges", []string{"a", "h"}, txn.ForUpdate, takeAndCommit("x", txn.ForUpdate), true},
			{"two ranges, locked row written", []string{"a", "x"}, txn.ForUpdate, takeAndCommit("x", txn.ForUpdate), true},
			{"nothing written", nil, txn.ForUpdate, takeAndCommit("x", txn.ForUpdate), true},
			{"nothing written, nobody", nil, txn.ForUpdate, nil, false},
			{"shared", []string{"a"}, share, takeAndCommit("x", share), false},
			{"shared, then exclusive", []string{"a"}, share, takeAndCommit("x", txn.ForUpdate), true},
			{"another row", []string{"a"}, txn.ForUpdate, takeAndCommit("y", txn.ForUpdate), false},
			{"still held", []string{"a"}, txn.ForUpdate, func(t *testing.T, c *cluster) {
				other := c.db.Begin(committed)
				t.Cleanup(other.Close)
				_, _, err := other.Get(ctx, key("x"), txn.ForUpdate)
				require.NoError(t, err)
			}, true},
			{"under a lease of which nothing is left", []string{"a"}, txn.ForUpdate, func(t *testing.T, c *cluster) {
				takeAndCommit("x", txn.ForUpdate)(t, c)
				c.put("z", "1")
				c.newLease("x")
			}, true},
		} {
			t.Run(fmt.Sprintf("%v/%s", opt.Isolation, test.name), func(t *testing.T) {
				c := newCluster(t, txn.Config{}, "f", "m")
				c.put("a", "1", "x", "1", "y", "1")
				tx := c.db.Begin(opt)
				defer tx.Close()
				_, _, err := tx.Get(ctx, key("x"), test.lock)
				require.NoError(t, err)
				c.newLease("x")
				if test.between != nil {
					test.between(t, c)
				}
				for _, k := range test.writes {
					require.NoError(t, write(ctx, tx, k, "2"))
				}
				err = tx.Commit(ctx)
				if !test.lost {
					require.NoError(t, err)
					return
				}
				var retry *kv.RetryError
				require.ErrorAs(t, err, &retry)
				require.Equal(t, kv.RetryLockLost, retry.Reason)
				require.Equal(t, "x", string(retry.Conflict.Key[len(key("")):]))
			})
		}
	}
}

// takeAndCommit locks a row, writes another one, and commits.
func takeAndCommit(k string, lock txn.Locking) func(*testing.T, *cluster) {
	return func(t *testing.T, c *cluster) {
		ctx := context.Background()
		other := c.db.Begin(committed)
		defer other.Close()
		_, _, err := other.Get(ctx, key(k), lock)
		require.NoError(t, err)
		require.NoError(t, write(ctx, other, "b", "other"))
		require.NoError(t, other.Commit(ctx))
		// Locks in other ranges are released in the background.
		require.Eventually(t, func() bool {
			probe := c.db.Begin(committed)
			defer probe.Close()
			_, _, err := probe.Get(ctx, key(k), txn.Locking{Strength: kv.LockUpdate, Wait: kv.WaitError})
			return err == nil
		}, 5*time.Second, time.Millisecond)
	}
}

// TestStandingLocksAreNotVerified checks that a short transaction whose locks are still guaranteed sends no request to verify
// them, at any isolation level.
func TestStandingLocksAreNotVerified(t *testing.T) {
	ctx := context.Background()
	for _, opt := range []txn.Options{serializable, snapshot, committed} {
		c := newCluster(t, txn.Config{}, "f", "m")
		c.put("a", "1", "x", "1")
		tx := c.db.Begin(opt)
		defer tx.Close()
		_, _, err := tx.Get(ctx, key("x"), txn.ForUpdate)
		require.NoError(t, err)
		require.NoError(t, write(ctx, tx, "a", "2"))
		c.inject(func(_ *member, b *kv.Batch) fault {
			require.False(t, has(b, kv.OpVerifyLock))
			return deliver
		})
		require.NoError(t, tx.Commit(ctx))
	}
}

// TestLostKeyShareLock checks lost locks FOR KEY SHARE, which foreign keys use. Other transactions may update such a row, so a
// newer version does not show that the lock was violated. It was violated if the row was deleted, or if the writer had locked it
// FOR UPDATE, which it does to change a key.
func TestLostKeyShareLock(t *testing.T) {
	ctx := context.Background()
	keyShare := txn.Locking{Strength: kv.LockKeyShare}
	update := txn.Locking{Strength: kv.LockNoKeyUpdate}
	for _, opt := range []txn.Options{snapshot, committed} {
		for _, lease := range []string{"old", "new"} {
			for _, test := range []struct {
				name   string
				value  string // value that the other transaction writes
				lock   txn.Locking
				then   *txn.Locking // second lock on the same row
				writes []string
				lost   bool
			}{
				{"updated", "2", update, nil, []string{"a"}, false},
				{"updated, same range", "2", update, nil, []string{"y"}, false},
				{"updated, two ranges", "2", update, nil, []string{"a", "h"}, false},
				{"updated, nothing written", "2", update, nil, nil, false},
				{"updated by both", "2", update, &update, []string{"x"}, false},
				{"updated by both, two ranges", "2", update, &update, []string{"a", "x"}, false},
				{"key updated", "2", txn.ForUpdate, nil, []string{"a"}, true},
				{"key updated, two ranges", "2", txn.ForUpdate, nil, []string{"a", "h"}, true},
				{"deleted", "", txn.ForUpdate, nil, []string{"a"}, true},
				{"deleted, same range", "", txn.ForUpdate, nil, []string{"y"}, true},
				{"deleted, two ranges", "", txn.ForUpdate, nil, []string{"a", "h"}, true},
			} {
				if lease == "old" && test.lost || opt.Isolation == kv.RepeatableRead && test.then != nil {
					continue // the other transaction would wait, or its write would be too late for the snapshot
				}
				t.Run(fmt.Sprintf("%v/%s lease/%s", opt.Isolation, lease, test.name), func(t *testing.T) {
					c := newCluster(t, txn.Config{}, "f", "m")
					c.put("a", "1", "x", "1", "y", "1")
					tx := c.db.Begin(opt)
					defer tx.Close()
					_, _, err := tx.Get(ctx, key("x"), keyShare)
					require.NoError(t, err)
					if lease == "new" {
						c.newLease("x")
					}
					other := c.db.Begin(committed)
					defer other.Close()
					_, _, err = other.Get(ctx, key("x"), test.lock)
					require.NoError(t, err)
					require.NoError(t, write(ctx, other, "x", test.value))
					require.NoError(t, other.Commit(ctx))
					if test.then != nil {
						_, _, err := tx.Get(ctx, key("x"), *test.then)
						require.NoError(t, err)
					}
					for _, k := range test.writes {
						require.NoError(t, write(ctx, tx, k, "3"))
					}
					err = tx.Commit(ctx)
					if !test.lost {
						require.NoError(t, err)
						return
					}
					var retry *kv.RetryError
					require.ErrorAs(t, err, &retry)
					require.Equal(t, kv.RetryLockLost, retry.Reason)
				})
			}
		}
	}
}

// TestRestartAfterLostLock checks that a lock which another transaction has taken fails only one epoch.
func TestRestartAfterLostLock(t *testing.T) {
	c, runs := newCluster(t, txn.Config{}), 0
	var update func(context.Context, *txn.Txn) error
	update = func(ctx context.Context, x *txn.Txn) error {
		_, _, err := x.Get(ctx, key("a"), txn.ForUpdate)
		if runs++; runs == 1 {
			c.newLease("a")
			require.NoError(t, c.db.Run(ctx, committed, update))
		}
		return errors.Join(err, write(ctx, x, "a", "1"))
	}
	require.NoError(t, c.db.Run(t.Context(), committed, update))
	require.Equal(t, 3, runs)
}
