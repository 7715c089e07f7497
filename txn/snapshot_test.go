package txn_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/txn"
)

// uncertain is a sender that returns an UncertaintyError once for a key.
type uncertain struct {
	kv.Sender
	key   string
	clock *hlc.Clock
	met   bool
}

func (u *uncertain) Send(ctx context.Context, b *kv.Batch) error {
	if o := &b.Ops[0]; !u.met && (o.Kind == kv.OpGet || o.KeyList != nil) && string(o.Key) == string(key(u.key)) {
		u.met = true
		return &kv.UncertaintyError{Key: o.Key, ValueTS: u.clock.Now()}
	}
	return u.Sender.Send(ctx, b)
}

// TestUncertainReadMovesSnapshot checks that a statement continues after an uncertain read, at every isolation level, unless a
// row that it has read has changed.
func TestUncertainReadMovesSnapshot(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "m")
	for _, level := range []kv.Isolation{kv.ReadCommitted, kv.RepeatableRead, kv.Serializable} {
		for _, changed := range []bool{false, true} {
			c.put("a", "1", "z", "1")
			sender := &uncertain{Sender: c.dist, key: "z", clock: c.clock}
			db := txn.NewDB(txn.Config{Sender: sender, Clock: c.clock, Node: 1, HeartbeatInterval: time.Second})
			x := db.Begin(txn.Options{Isolation: level})
			x.StepStatement()
			_, _, err := x.Get(ctx, key("a"), txn.Locking{})
			require.NoError(t, err)
			before := x.ReadTimestamp()
			if changed {
				c.put("a", "2")
			}
			value, _, err := x.Get(ctx, key("z"), txn.Locking{})
			if changed {
				require.True(t, txn.Retryable(err), "%v: %v", level, err)
				require.Equal(t, level != kv.Serializable, txn.NeedsNewSnapshot(err), "%v", level)
			} else {
				require.NoError(t, err, "%v", level)
				require.Equal(t, "1", string(value))
				require.Greater(t, x.ReadTimestamp(), before)
			}
			x.Close()
			db.Close()
		}
	}
}

// TestNewest checks that schema changes read and replace the newest committed values, while the snapshot of the transaction's
// queries stays the same.
func TestNewest(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1")
	x := c.db.Begin(txn.Options{Isolation: kv.RepeatableRead})
	defer x.Close()
	get := func(lock txn.Locking) string {
		value, _, err := x.Get(ctx, key("a"), lock)
		require.NoError(t, err)
		return string(value)
	}
	newest := func(lock txn.Locking) string {
		value, _, err := x.At(x.Newest()).Get(ctx, key("a"), lock)
		require.NoError(t, err)
		return string(value)
	}
	require.Equal(t, "1", newest(txn.Locking{}))
	require.False(t, x.KeepsSnapshot())
	require.Equal(t, "1", get(txn.Locking{}))
	require.True(t, x.KeepsSnapshot())
	c.put("a", "2")
	require.Equal(t, "2", newest(txn.Locking{}))
	require.Equal(t, "1", get(txn.Locking{}))
	require.Equal(t, "2", newest(txn.ForUpdate))
	require.Equal(t, "1", get(txn.Locking{}))
	require.NoError(t, x.Put(ctx, key("a"), []byte("3")))
	require.NoError(t, x.Commit(ctx))
}

// TestSettleWaits checks that a settled snapshot is at the later end of the interval. Then it includes every commit that has ended before.
func TestSettleWaits(t *testing.T) {
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1")
	c.clock.SetMaxOffset(10 * time.Millisecond)
	x := c.db.Begin(committed)
	defer x.Close()
	_, _, err := x.Get(t.Context(), key("a"), txn.Locking{})
	require.NoError(t, err)
	limit := x.Meta().UncertaintyLimit
	require.NoError(t, x.Settle(t.Context(), txn.ForOutput))
	require.Equal(t, limit, x.ReadTimestamp())
	require.GreaterOrEqual(t, c.clock.Physical(), limit.Micros())
}

// TestLocksCountUntilCommit checks that a transaction which waits for a lock commits at a later timestamp than the previous
// holder. A SERIALIZABLE transaction then notices that it has not seen the holder's writes.
func TestLocksCountUntilCommit(t *testing.T) {
	ctx := t.Context()
	for _, tc := range []struct {
		name, written string
		unlock        fault
	}{
		{"write in the range of the lock", "y", deliver},
		{"write in another range", "a", deliver},
		{"the waiter finds that the holder has ended", "a", loseBefore},
	} {
		for _, opt := range []txn.Options{committed, snapshot} {
			c := newCluster(t, txn.Config{}, "m")
			c.put("x", "1")
			c.inject(func(_ *member, b *kv.Batch) fault {
				if op := &b.Ops[0]; op.Kind == kv.OpUnlock && op.Commit {
					return tc.unlock
				}
				return deliver
			})
			late := c.db.Begin(serializable)
			defer late.Close()
			_, found, err := late.Get(ctx, key(tc.written), txn.Locking{})
			require.NoError(t, err)
			require.False(t, found)
			first := c.db.Begin(opt)
			defer first.Close()
			_, _, err = first.Get(ctx, key("x"), txn.Locking{Strength: kv.LockKeyShare})
			require.NoError(t, err)
			first.SetWindow(c.clock.Now().Add(time.Millisecond), 0) // as a later statement would
			require.NoError(t, write(ctx, first, tc.written, "2"))
			require.NoError(t, first.Commit(ctx))
			_, _, err = late.Get(ctx, key("x"), txn.ForUpdate)
			require.NoError(t, err)
			require.NoError(t, write(ctx, late, "x", ""))
			require.True(t, txn.Retryable(late.Commit(ctx)), "%v, %s", opt.Isolation, tc.name)
		}
	}
}
