package txn_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/txn"
)

func readsOf(lock txn.Locking, ks string) (reads []txn.Read) {
	for k := range strings.FieldsSeq(ks) {
		reads = append(reads, txn.Read{Key: key(k), Lock: lock})
	}
	return reads
}

// lockedOf returns those of the keys that some transaction has locked.
func lockedOf(t *testing.T, c *cluster, ks string) string {
	x := c.db.Begin(committed)
	defer x.Close()
	defer x.Rollback(t.Context())
	var locked []string
	for k := range strings.FieldsSeq(ks) {
		if _, _, err := x.Get(t.Context(), key(k), txn.Locking{Strength: kv.LockUpdate, Wait: kv.WaitError}); err != nil {
			require.ErrorAs(t, err, new(*kv.LockNotAvailableError))
			locked = append(locked, k)
		}
	}
	return strings.Join(locked, " ")
}

// TestTryKeysLocks checks that each key gets the lock that Get would take.
func TestTryKeysLocks(t *testing.T) {
	for _, k := range []struct {
		lock   txn.Locking
		locked string
	}{
		{txn.ForUpdate, "a b x y"},
		{txn.Locking{Strength: kv.LockUpdate, IfAbsent: true}, "b y"},
		{txn.Locking{Strength: kv.LockKeyShare, Present: true}, "a x"},
	} {
		c := newCluster(t, txn.Config{}, "m")
		c.put("a", "1", "x", "2")
		x := c.db.Begin(committed)
		reads := readsOf(k.lock, "a b x y")
		ok, err := tryKeys(t.Context(), x, reads)
		require.NoError(t, err)
		require.True(t, ok)
		require.Equal(t, k.locked, lockedOf(t, c, "a b x y"))
		for i, want := range []string{"1", "", "2", ""} {
			require.Equal(t, want, string(reads[i].Value))
			require.Equal(t, want != "", reads[i].Found)
			require.Equal(t, strings.Contains(k.locked, "abxy"[i:i+1]), reads[i].Locked)
		}
		x.Close()
	}
}

// TestTryKeysGivesUp checks that a batch keeps no new lock if it meets a lock, a newer version or wide rows.
func TestTryKeysGivesUp(t *testing.T) {
	ctx := t.Context()
	for name, obstacle := range map[string]func(c *cluster, other *txn.Txn){
		"lock": func(_ *cluster, other *txn.Txn) {
			_, _, err := other.Get(ctx, key("c"), txn.ForUpdate)
			require.NoError(t, err)
		},
		"newer": func(c *cluster, _ *txn.Txn) { c.put("c", "new") },
		"wide":  func(*cluster, *txn.Txn) {},
	} {
		c := newCluster(t, txn.Config{})
		if name == "wide" {
			c.put("c", strings.Repeat("x", txn.DefaultPageBytes+1))
		}
		x, other := c.db.Begin(snapshot), c.db.Begin(committed)
		_, _, err := x.Get(ctx, key("a"), txn.ForUpdate)
		require.NoError(t, err)
		obstacle(c, other)
		ok, err := tryKeys(ctx, x, readsOf(txn.ForUpdate, "a b c d"))
		require.NoError(t, err, name)
		require.False(t, ok, name)
		require.Equal(t, "a", lockedOf(t, c, "a b d"), name)
		x.Close()
		other.Close()
	}
}

// TestUnlockReads checks that a key stays locked if another request relies on its lock, and that a released key counts as read.
func TestUnlockReads(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "c")
	x := c.db.Begin(serializable)
	defer x.Close()
	_, _, err := x.Get(ctx, key("a"), txn.ForUpdate)
	require.NoError(t, err)
	reads := readsOf(txn.ForUpdate, "a b c d e")
	ok, err := tryKeys(ctx, x, reads)
	require.NoError(t, err)
	require.True(t, ok)
	_, _, err = x.Get(ctx, key("c"), txn.ForUpdate)
	require.NoError(t, err)
	require.NoError(t, x.UnlockReads(ctx, reads[:4]))
	require.Equal(t, "a c e", lockedOf(t, c, "a b c d e"))

	require.NoError(t, write(ctx, x, "f", "own"))
	c.put("b", "new")
	c.now("f", "g") // moves the commit to a later timestamp
	require.Error(t, x.Commit(ctx))
}

// tryKeys reads with KeyOptions.Try. ok is false if the read has given up.
func tryKeys(ctx context.Context, x *txn.Txn, reads []txn.Read) (ok bool, err error) {
	if err = x.ReadKeys(ctx, txn.Snapshot{}, reads, txn.KeyOptions{Try: true}); err == txn.ErrContended {
		return false, nil
	}
	return err == nil, err
}

// TestUniquenessCheckMovesSnapshot checks two new keys at once. The first was deleted after the snapshot, which moves the snapshot. The
// second was inserted even later. It must be reported as taken, or be locked.
func TestUniquenessCheckMovesSnapshot(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	c.put("a", "old")
	x := c.db.Begin(txn.Options{Isolation: kv.RepeatableRead})
	defer x.Close()
	c.put("a", "")
	c.put("b", "taken")
	reads := readsOf(txn.Locking{Strength: kv.LockUpdate, IfAbsent: true, AcceptNewer: true}, "a b")
	require.NoError(t, x.ReadKeys(ctx, txn.Snapshot{}, reads, txn.KeyOptions{}))
	require.True(t, reads[1].Found)
	require.False(t, reads[1].Locked)
	require.Equal(t, "a", lockedOf(t, c, "a b"))
}
