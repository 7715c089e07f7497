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

// In these tests, the node of a transaction pauses. Another transaction aborts it, and the ranges clean up before the node continues.

// beginElsewhere begins a transaction on a node that seems dead to the ranges, and that sends no heartbeats in the background. Its write
// buffer spills at bufferBytes, or at the default size if that is 0.
func (c *cluster) beginElsewhere(bufferBytes int64) *txn.Txn {
	db := txn.NewDB(txn.Config{Sender: c.dist, Clock: c.clock, Node: 2, BufferBytesMax: bufferBytes, HeartbeatInterval: time.Hour})
	c.t.Cleanup(db.Close)
	tx := db.Begin(committed)
	c.t.Cleanup(tx.Close)
	return tx
}

// abortAndForget lets two hours pass, and writes the key k, which aborts the transaction that has written it. It then removes the versions
// and records of aborted transactions, as the queues of a store do.
func (c *cluster) abortAndForget(k string) {
	ctx := context.Background()
	c.clock.Update(c.clock.Now().Add(2 * time.Hour))
	c.put(k, "other")
	threshold := c.clock.Now()
	for _, r := range c.ranges {
		d := r.Desc()
		require.NoError(c.t, r.SetGCThreshold(ctx, threshold))
		for _, op := range []kv.Op{{Kind: kv.OpTidy}, {Kind: kv.OpGC, GC: &kv.GCRequest{Threshold: threshold}}} {
			op.Key, op.EndKey = d.Start, d.End
			require.NoError(c.t, r.Send(ctx, &kv.Batch{RangeID: d.RangeID, Ops: []kv.Op{op}}))
		}
	}
	c.clock.Update(c.clock.Now().Add(time.Second))
}

// TestCommitAfterRecordIsCollected checks that an aborted transaction cannot commit a part of its writes by creating a new record.
func TestCommitAfterRecordIsCollected(t *testing.T) {
	for name, test := range map[string]struct {
		bufferBytes int64
		prepare     bool
	}{"large": {1, false}, "large prepared": {1, true}, "small prepared": {0, true}} {
		t.Run(name, func(t *testing.T) {
			ctx, c := t.Context(), newCluster(t, txn.Config{}, "m")
			tx := c.beginElsewhere(test.bufferBytes)
			require.NoError(t, errors.Join(write(ctx, tx, "a", "x"), write(ctx, tx, "z", "x")))
			var err error
			if !test.prepare {
				c.abortAndForget("z")
				err = tx.Commit(ctx)
			} else {
				err = tx.Prepare(ctx, nil, func(context.Context, kv.TxnID, keys.Key) error {
					c.abortAndForget("z")
					return nil
				})
			}
			require.ErrorAs(t, err, new(*kv.TxnAbortedError))
			require.Equal(t, "z=other ", c.now("a", "zz"))
		})
	}
}

// pausingSender calls pause before it returns the answer to the first commit request.
type pausingSender struct {
	kv.Sender
	pause func()
}

func (s pausingSender) Send(ctx context.Context, b *kv.Batch) error {
	err := s.Sender.Send(ctx, b)
	if err == nil && has(b, kv.OpEndTxn) && has(b, kv.OpPut) {
		s.pause()
	}
	return err
}

// TestSecondStagingAfterRecordIsCollected pauses a parallel commit before it moves its STAGING record to the timestamp of a late intent.
func TestSecondStagingAfterRecordIsCollected(t *testing.T) {
	for name, opts := range map[string]txn.Options{"read committed": committed, "serializable": serializable} {
		t.Run(name, func(t *testing.T) {
			ctx, c := t.Context(), newCluster(t, txn.Config{}, "m")
			db := txn.NewDB(txn.Config{Sender: pausingSender{c.dist, func() { c.abortAndForget("z") }}, Clock: c.clock, Node: 2})
			defer db.Close()
			tx := db.Begin(opts)
			defer tx.Close()
			require.NoError(t, errors.Join(write(ctx, tx, "a", "x"), write(ctx, tx, "z", "x")))
			var read atomic.Bool
			c.inject(func(r *member, b *kv.Batch) fault {
				if r == c.ranges[1] && has(b, kv.OpPut) && !read.Swap(true) {
					c.clock.Update(c.clock.Now().Add(time.Millisecond))
					c.now("z", "zz") // the intent must be written above this read
				}
				return deliver
			})
			require.Error(t, tx.Commit(ctx))
			require.Equal(t, "z=other ", c.now("a", "zz"))
		})
	}
}

// TestOwnWritesAfterUnnoticedAbort checks that a large transaction fails instead of learning that it has not written one of its rows.
func TestOwnWritesAfterUnnoticedAbort(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	tx := c.beginElsewhere(1)
	require.NoError(t, errors.Join(write(ctx, tx, "a", "x"), write(ctx, tx, "b", "x")))
	c.abortAndForget("a")
	_, err := tx.OwnWrites(ctx, key("b"), 0)
	require.ErrorAs(t, err, new(*kv.TxnAbortedError))
}

// TestBulkInsertAfterUnnoticedAbort checks that a large INSERT does not succeed with a key that its transaction has inserted before.
func TestBulkInsertAfterUnnoticedAbort(t *testing.T) {
	ctx, c := t.Context(), newCluster(t, txn.Config{})
	tx := c.beginElsewhere(1)
	require.NoError(t, errors.Join(write(ctx, tx, "a", "x"), write(ctx, tx, "b", "x")))
	c.abortAndForget("a")
	c.newLease("b") // the previous leaseholder remembers the abort
	err := errors.Join(tx.Write(ctx, bulkClaim(key("b"), []byte("again"))), tx.VerifyClaims(ctx))
	require.ErrorAs(t, err, new(*kv.TxnAbortedError))
}
