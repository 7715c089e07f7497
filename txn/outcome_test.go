package txn_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/txn"
)

// These tests lose answers. The request may have taken effect or not, and the leaseholder may be lost too. The coordinator must
// find out the outcome, and each write must take effect exactly once.

func has(b *kv.Batch, kind kv.OpKind) bool {
	for i := range b.Ops {
		if b.Ops[i].Kind == kind {
			return true
		}
	}
	return false
}

func TestOnePhaseLostAnswer(t *testing.T) {
	ctx := context.Background()
	for _, f := range []fault{loseSilent, loseAnswer} {
		for _, lease := range []bool{false, true} {
			for _, opts := range []txn.Options{serializable, snapshot, committed} {
				t.Run(fmt.Sprintf("%d/lease=%v/%v", f, lease, opts.Isolation), func(t *testing.T) {
					c := newCluster(t, txn.Config{})
					c.put("a", "1", "b", "1")
					versions := c.ranges[0].Stats().Versions
					var lost, asked atomic.Bool
					c.inject(func(_ *member, b *kv.Batch) fault {
						switch {
						case has(b, kv.OpEndTxn) && lost.CompareAndSwap(false, true):
							return f
						case has(b, kv.OpQueryOutcome) && asked.CompareAndSwap(false, true) && lease:
							c.newLease("a")
						}
						return deliver
					})
					tx := c.db.Begin(opts)
					v, _, err := tx.Get(ctx, key("a"), txn.ForUpdate)
					require.NoError(t, err)
					require.Equal(t, "1", string(v))
					_, err = read(ctx, tx, "b")
					require.NoError(t, err)
					require.NoError(t, write(ctx, tx, "a", "2"))
					require.NoError(t, tx.Commit(ctx))
					require.True(t, asked.Load())
					require.NotZero(t, tx.CommitTimestamp())
					tx.Close()
					c.inject(nil)
					require.Equal(t, "a=2 b=1 ", c.now("a", "z"))
					require.Equal(t, versions+1, c.ranges[0].Stats().Versions)
				})
			}
		}
	}
}

// TestOnePhaseLostAnswerAndLock checks a commit whose first attempt is lost. Another transaction then changes the locked row. The
// commit must fail, because the lost attempt has not taken effect.
func TestOnePhaseLostAnswerAndLock(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{})
	c.put("a", "1")
	var lost atomic.Bool
	c.inject(func(_ *member, b *kv.Batch) fault {
		switch {
		case has(b, kv.OpEndTxn) && lost.CompareAndSwap(false, true):
			return loseSilent
		case has(b, kv.OpQueryOutcome):
			c.newLease("a")
			c.inject(nil)
			c.put("a", "other")
		}
		return deliver
	})
	tx := c.db.Begin(committed)
	_, _, err := tx.Get(ctx, key("a"), txn.ForUpdate)
	require.NoError(t, err)
	require.NoError(t, write(ctx, tx, "a", "2"))
	var retry *kv.RetryError
	require.ErrorAs(t, tx.Commit(ctx), &retry)
	require.Equal(t, kv.RetryLockLost, retry.Reason)
	tx.Close()
	require.Equal(t, "a=other ", c.now("a", "z"))
}

// TestOnePhaseOutcomeUnknown checks that a commit waits while no range knows the outcome, but no longer than the statement may
// run.
func TestOnePhaseOutcomeUnknown(t *testing.T) {
	for _, how := range []string{"wait", "cancel"} {
		ctx, cancel := context.WithCancel(context.Background())
		cfg := txn.Config{OutcomeWait: 100 * time.Millisecond}
		if how == "cancel" {
			cfg.OutcomeWait = time.Hour
		}
		c := newCluster(t, cfg)
		c.inject(func(_ *member, b *kv.Batch) fault {
			switch {
			case has(b, kv.OpEndTxn):
				return loseSilent
			case has(b, kv.OpQueryOutcome):
				if how == "cancel" {
					cancel()
				}
				return loseBefore
			}
			return deliver
		})
		tx := c.db.Begin(serializable)
		require.NoError(t, write(ctx, tx, "a", "2"))
		var ambiguous *kv.AmbiguousError
		require.ErrorAs(t, tx.Commit(ctx), &ambiguous)
		tx.Close()
		cancel()
	}
}

func TestIncrementLostAnswer(t *testing.T) {
	for _, f := range []fault{loseSilent, loseAnswer} {
		c := newCluster(t, txn.Config{})
		var lost atomic.Bool
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpIncrement) && lost.CompareAndSwap(false, true) {
				return f
			}
			return deliver
		})
		seen := map[int64]bool{}
		for range 3 {
			n, _, err := c.db.Increment(context.Background(), key("seq"), 1, 0, false)
			require.NoError(t, err)
			require.False(t, seen[n])
			seen[n] = true
		}
	}
}

// TestIncrementInterrupted checks that a cancelled Increment returns the context's error, not an ambiguous one.
func TestIncrementInterrupted(t *testing.T) {
	c := newCluster(t, txn.Config{})
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	c.inject(func(_ *member, b *kv.Batch) fault {
		if !has(b, kv.OpIncrement) {
			return deliver
		}
		cancel()
		return loseSilent
	})
	_, _, err := c.db.Increment(ctx, key("seq"), 1, 0, false)
	require.Equal(t, context.Canceled, err)
}

// TestSpillLostAnswer checks that a spill is sent again if its answer is lost.
func TestSpillLostAnswer(t *testing.T) {
	ctx := context.Background()
	for _, f := range []fault{loseSilent, loseAnswer} {
		c := newCluster(t, txn.Config{BufferBytesMax: 100}, "m")
		var lost atomic.Bool
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpPut) && !has(b, kv.OpEndTxn) && lost.CompareAndSwap(false, true) {
				return f
			}
			return deliver
		})
		tx := c.db.Begin(committed)
		want := ""
		for i := range 20 {
			k := fmt.Sprintf("k%02d", i)
			want += k + "=0123456789 "
			require.NoError(t, write(ctx, tx, k, "0123456789"))
		}
		require.NoError(t, tx.Commit(ctx))
		tx.Close()
		require.True(t, lost.Load())
		require.Equal(t, want, c.now("a", "z"))
	}
}

// TestSpillWithoutAnswers checks that a transaction gives up if no answer to its spill arrives. It has not tried to commit, so its error
// must not be ambiguous.
func TestSpillWithoutAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, txn.Config{BufferBytesMax: 100}, "m")
		c.inject(func(_ *member, b *kv.Batch) fault {
			if has(b, kv.OpPut) {
				return loseAnswer
			}
			return deliver
		})
		tx := c.db.Begin(committed)
		var err error
		for i := 0; i < 20 && err == nil; i++ {
			err = write(t.Context(), tx, fmt.Sprintf("k%02d", i), "0123456789")
		}
		require.ErrorAs(t, err, new(*kv.TxnAbortedError))
		require.False(t, kv.IsAmbiguous(err))
		require.Error(t, tx.Commit(t.Context()))
		tx.Close()
		require.Empty(t, c.now("a", "z"))
	})
}

// oldLeaseholders is a kv.Sender whose replies lack the timestamp of a transaction record, and that refuses conditions in a one-phase
// commit.
type oldLeaseholders struct{ kv.Sender }

func (s oldLeaseholders) Send(ctx context.Context, b *kv.Batch) error {
	if o := &b.Ops[0]; o.Kind == kv.OpEndTxn && !o.End.Commit {
		return errors.New("the rollback is delayed")
	}
	if end := b.Ops[len(b.Ops)-1].End; end != nil && end.OnePhase && b.Ops[0].IfAbsent {
		return errors.New("a one-phase commit has only plain writes")
	}
	err := s.Sender.Send(ctx, b)
	if o := &b.Ops[len(b.Ops)-1]; o.Kind == kv.OpEndTxn {
		o.TS = 0
	}
	return err
}

// TestFailedCommitStaysFailed lets the range of the record move a parallel commit, which is then complete. The transaction's read is
// valid at this timestamp, but not at the present. The answer must agree with what other transactions see.
func TestFailedCommitStaysFailed(t *testing.T) {
	for _, old := range []bool{false, true} {
		ctx, c := t.Context(), newCluster(t, txn.Config{}, "m")
		db := c.db
		if old {
			db = txn.NewDB(txn.Config{Sender: oldLeaseholders{c.dist}, Clock: c.clock, Node: 1})
			t.Cleanup(db.Close)
		}
		x := db.Begin(serializable)
		_, err := read(ctx, x, "b")
		require.NoError(t, errors.Join(err, write(ctx, x, "a", "x"), write(ctx, x, "z", "x")))
		c.now("a", "b")
		c.put("b", "later")
		err = x.Commit(ctx)
		x.Close()
		require.Equal(t, err == nil, c.now("a", "b") == "a=x ", "%v", err)
	}
}

// TestReadAfterUnnoticedAbort checks that a large transaction fails instead of missing its own writes, if another transaction has aborted
// it and the range has already removed these writes.
func TestReadAfterUnnoticedAbort(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{})
	paused := txn.NewDB(txn.Config{Sender: c.dist, Clock: c.clock, Node: 2, BufferBytesMax: 100, HeartbeatInterval: 40 * time.Millisecond})
	defer paused.Close()
	tx := paused.Begin(committed)
	defer tx.Close()
	for i := range 20 {
		require.NoError(t, write(ctx, tx, fmt.Sprintf("k%02d", i), "0123456789"))
	}

	// The heartbeats stop, as in a paused process. A writer of the same row then aborts the transaction.
	id := tx.ID()
	c.inject(func(_ *member, b *kv.Batch) fault {
		if has(b, kv.OpHeartbeatTxn) && b.Txn.ID == id {
			return loseBefore
		}
		return deliver
	})
	c.put("k00", "other")
	r := c.ranges[0]
	for len(r.Spills().All()) > 0 {
		require.NoError(t, r.Send(ctx, &kv.Batch{RangeID: r.Desc().RangeID, Ops: []kv.Op{{Kind: kv.OpTidy, Key: key("a"), EndKey: key("z")}}}))
	}
	c.inject(nil)

	_, err := read(ctx, tx, "k01")
	require.ErrorAs(t, err, new(*kv.TxnAbortedError))
}
