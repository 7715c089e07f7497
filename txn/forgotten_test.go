package txn_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// In these tests, a request that ends a transaction, or its answer, is delayed until the ranges have forgotten what happened meanwhile.

// losingSender loses the answer to the first OpEndTxn, and calls pause before it reports the loss.
type losingSender struct {
	kv.Sender
	pause func(*kv.TxnMeta)
	lost  atomic.Bool
}

func (s *losingSender) Send(ctx context.Context, b *kv.Batch) error {
	err := s.Sender.Send(ctx, b)
	if err != nil || !has(b, kv.OpEndTxn) || s.lost.Swap(true) {
		return err
	}
	s.pause(b.Txn)
	return &kv.AmbiguousError{Cause: errLost}
}

// losingNode returns a node that seems dead to the ranges, and that uses a losingSender. Its transactions spill each write.
func (c *cluster) losingNode(pause func(*kv.TxnMeta)) *txn.DB {
	sender := &losingSender{Sender: c.dist, pause: pause}
	db := txn.NewDB(txn.Config{Sender: sender, Clock: c.clock, Node: 2, BufferBytesMax: 1, HeartbeatInterval: time.Hour})
	c.t.Cleanup(db.Close)
	return db
}

// record returns the record of a transaction.
func (c *cluster) record(meta *kv.TxnMeta) *kv.TxnRecord {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryTxn, Key: meta.Anchor, PushTxn: meta}}}
	require.NoError(c.t, c.dist.Send(context.Background(), &b))
	require.NotNil(c.t, b.Ops[0].Record)
	return b.Ops[0].Record
}

// conclude resolves the intents of a committed transaction and removes its record, as the GC queue of a store does.
func (c *cluster) conclude(meta *kv.TxnMeta) {
	ctx, rec := context.Background(), c.record(meta)
	for _, s := range rec.Intents {
		op := kv.Op{Kind: kv.OpResolveIntent, Key: s.Start, EndKey: s.End, PushTxn: &rec.Txn, TxnStatus: rec.Status}
		require.NoError(c.t, c.dist.Send(ctx, &kv.Batch{Ops: []kv.Op{op}}))
	}
	op := kv.Op{Kind: kv.OpRecoverTxn, Key: meta.Anchor, PushTxn: &rec.Txn, Commit: true, End: &kv.EndTxn{Commit: true}}
	require.NoError(c.t, c.dist.Send(ctx, &kv.Batch{Ops: []kv.Op{op}}))
}

// forgetOutcomes makes the first range forget how transactions have ended, as after a restart of its node.
func (c *cluster) forgetOutcomes() {
	c.ranges[0].Outcomes().Reset()
	c.ranges[0].Outcomes().Forget(c.clock.Now())
	c.newLease("a")
}

// TestPushAfterCommitIsForgotten checks that a coordinator does not trust an ABORTED record that a waiter has created after the commit.
func TestPushAfterCommitIsForgotten(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{}, "m")
	tx := c.losingNode(func(meta *kv.TxnMeta) {
		c.conclude(meta)
		c.forgetOutcomes()
		c.put("z", "other") // meets the lock, and finds no record
	}).Begin(committed)
	defer tx.Close()
	require.NoError(t, errors.Join(write(ctx, tx, "a", "x"), write(ctx, tx, "b", "x")))
	_, _, err := tx.Get(ctx, key("z"), txn.Locking{Strength: kv.LockUpdate})
	require.NoError(t, err)
	err = tx.Commit(ctx)
	require.Equal(t, "a=x b=x z=other ", c.now("a", "zz"))
	require.ErrorAs(t, err, new(*txn.UnknownOutcomeError))
}

// deleteAndCollect deletes the key k of the first range, lets an hour pass, and collects all versions of k.
func (c *cluster) deleteAndCollect(k string) {
	ctx, r := context.Background(), c.ranges[0]
	c.put(k, "")
	c.clock.Update(c.clock.Now().Add(time.Hour))
	threshold := c.clock.Now()
	require.NoError(c.t, r.SetGCThreshold(ctx, threshold))
	gc := kv.GCRequest{Threshold: threshold, Keys: []kv.GCKey{{Key: key(k), TS: threshold}}}
	op := kv.Op{Kind: kv.OpGC, Key: key(k), EndKey: keys.Next(key(k)), GC: &gc}
	require.NoError(c.t, r.Send(ctx, &kv.Batch{RangeID: r.Desc().RangeID, Ops: []kv.Op{op}}))
	c.clock.Update(c.clock.Now().Add(time.Second))
}

// TestDelayedCommitMissesNoDeletion delays a commit until a row that it has read is deleted, and the tombstone is collected.
func TestDelayedCommitMissesNoDeletion(t *testing.T) {
	for name, written := range map[string][]string{"one phase": {"b"}, "parallel": {"b", "z"}} {
		t.Run(name, func(t *testing.T) {
			ctx, c := t.Context(), newCluster(t, txn.Config{}, "m")
			c.put("a", "1")
			tx := c.db.Begin(serializable)
			defer tx.Close()
			_, err := read(ctx, tx, "a")
			require.NoError(t, err)
			for _, k := range written {
				require.NoError(t, write(ctx, tx, k, "x"))
			}
			var delayed atomic.Bool
			c.inject(func(_ *member, b *kv.Batch) fault {
				if has(b, kv.OpEndTxn) && !delayed.Swap(true) {
					c.deleteAndCollect("a")
					require.Empty(t, c.now("a", "c")) // so the commit must follow the deletion
				}
				return deliver
			})
			require.ErrorAs(t, tx.Commit(ctx), new(*kv.BeforeGCError))
			require.Empty(t, c.now("a", "c"))
		})
	}
}

// prepare prepares a write of the key "a" on db.
func (c *cluster) prepare(db *txn.DB) (*kv.TxnMeta, error) {
	ctx, tx := context.Background(), db.Begin(committed)
	c.t.Cleanup(tx.Close)
	require.NoError(c.t, write(ctx, tx, "a", "x"))
	return tx.Meta(), tx.Prepare(ctx, nil, func(context.Context, kv.TxnID, keys.Key) error { return nil })
}

// TestRollbackAfterCommitPrepared checks that a decision fails if another session has committed since the record was read.
func TestRollbackAfterCommitPrepared(t *testing.T) {
	for _, forgotten := range []bool{false, true} {
		ctx, c := t.Context(), newCluster(t, txn.Config{})
		meta, err := c.prepare(c.db)
		require.NoError(t, err)
		rec := c.record(meta)
		require.NoError(t, c.db.FinishPrepared(ctx, rec, true, 0))
		if forgotten {
			c.forgetOutcomes()
		}
		for _, commit := range []bool{false, true} {
			require.ErrorAs(t, c.db.FinishPrepared(ctx, rec, commit, 0), new(*kv.TxnAbortedError))
		}
		require.Equal(t, "a=x ", c.now("a", "b"))
	}
}

// TestLostAnswerOfCommitPrepared checks that COMMIT PREPARED does not report a failure if its first attempt has committed.
func TestLostAnswerOfCommitPrepared(t *testing.T) {
	for _, forgotten := range []bool{false, true} {
		c := newCluster(t, txn.Config{})
		meta, err := c.prepare(c.db)
		require.NoError(t, err)
		err = c.losingNode(func(meta *kv.TxnMeta) {
			if c.conclude(meta); forgotten {
				c.forgetOutcomes()
			}
		}).FinishPrepared(t.Context(), c.record(meta), true, 0)
		require.Equal(t, "a=x ", c.now("a", "b"))
		require.ErrorAs(t, err, new(*kv.AmbiguousError))
	}
}

// TestLostAnswerOfPrepare checks that PREPARE TRANSACTION does not report an abort if another session has already committed.
func TestLostAnswerOfPrepare(t *testing.T) {
	c := newCluster(t, txn.Config{})
	_, err := c.prepare(c.losingNode(func(meta *kv.TxnMeta) {
		require.NoError(t, c.db.FinishPrepared(t.Context(), c.record(meta), true, 0))
	}))
	require.Equal(t, "a=x ", c.now("a", "b"))
	require.ErrorAs(t, err, new(*kv.AmbiguousError))
}

// slowLockSender calls pause before it returns the answer to a locking read.
type slowLockSender struct {
	kv.Sender
	pause func()
}

func (s slowLockSender) Send(ctx context.Context, b *kv.Batch) error {
	err := s.Sender.Send(ctx, b)
	if o := &b.Ops[0]; err == nil && o.Kind == kv.OpGet && o.Lock != kv.LockNone {
		s.pause()
	}
	return err
}

// TestDelayedLockMissesNoDeletion checks that a locking read does not move its snapshot past a collected deletion of its row.
func TestDelayedLockMissesNoDeletion(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	db := txn.NewDB(txn.Config{Sender: slowLockSender{c.dist, func() { c.deleteAndCollect("a") }}, Clock: c.clock, Node: 2})
	defer db.Close()
	tx := db.Begin(serializable)
	defer tx.Close()
	c.put("a", "1") // above the snapshot
	_, _, err := tx.Get(ctx, key("a"), txn.Locking{Strength: kv.LockUpdate})
	require.ErrorAs(t, err, new(*kv.BeforeGCError))
}

// TestDuplicateBelowThreshold checks that a transaction can continue after a large INSERT has met a row from below the GC threshold.
func TestDuplicateBelowThreshold(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{BufferBytesMax: 1})
	c.put("b", "old")
	c.deleteAndCollect("a")
	tx := c.db.Begin(serializable)
	defer tx.Close()
	before := tx.Savepoint()
	require.ErrorAs(t, errors.Join(tx.Write(ctx, bulkClaim(key("b"), []byte("x"))), tx.VerifyClaims(ctx)), new(*existsError))
	require.NoError(t, errors.Join(tx.RollbackTo(ctx, before), tx.Commit(ctx)))
}
