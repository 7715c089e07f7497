package store

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestAbandonedTransactions checks that the intents and records of dead coordinators disappear even if nobody reads the keys.
func TestAbandonedTransactions(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.IntentAge = time.Millisecond })
	n := c.nodes[0]
	c.split(tkey(5))
	ctx := context.Background()
	send := func(b *kv.Batch) {
		t.Helper()
		require.NoError(t, n.sender.Send(ctx, b))
	}
	begin := func(id byte) *kv.TxnMeta {
		// Use an old timestamp, so that no request waits for a heartbeat.
		ts := n.clock.Now()
		return &kv.TxnMeta{ID: kv.TxnID{id}, Anchor: tkey(1), StartTS: ts.Add(-time.Minute), ReadTS: ts, WriteTS: ts, Isolation: kv.ReadCommitted, GatewayNode: 1}
	}
	put := func(tx *kv.TxnMeta, i int, value string) kv.Op {
		tx.Seq++
		return kv.Op{Kind: kv.OpPut, Key: tkey(i), Value: []byte(value), Seq: tx.Seq}
	}

	// This transaction has committed, but its intents are not resolved.
	tx := begin(1)
	send(&kv.Batch{Txn: tx, Ops: []kv.Op{put(tx, 1, "one"), put(tx, 7, "seven")}})
	intents := []keys.Span{{Start: tkey(1)}, {Start: tkey(7)}}
	send(&kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpEndTxn, Key: tx.Anchor,
		End: &kv.EndTxn{Commit: true, ReadsComplete: true, Intents: intents, SentAt: n.clock.Now()}}}})
	// This transaction has no record, because it never tried to commit.
	lost := begin(2)
	lost.WriteTS = lost.StartTS
	lost.Anchor = tkey(8)
	send(&kv.Batch{Txn: lost, Ops: []kv.Op{put(lost, 8, "never")}})

	sweep := func() (left int64) {
		for _, d := range c.directory() {
			h := n.store.table.get(d.RangeID)
			require.NoError(t, n.store.cleanIntents(ctx, h))
			require.NoError(t, n.store.cleanRecords(ctx, h))
			left += h.r.Stats().Intents
			records, err := n.store.gc.hasRecords(d)
			require.NoError(t, err)
			if records {
				left++
			}
		}
		return left
	}
	// A transaction without a record is aborted once it counts as abandoned.
	c.eventually("intents and records are gone", func() bool { return sweep() <= 1 })
	for i, want := range map[int]string{1: "one", 7: "seven", 8: ""} {
		got, err := n.get(i)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	c.eventually("the committed record is gone", func() bool {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryTxn, Key: tx.Anchor, PushTxn: tx}}}
		send(&b)
		return b.Ops[0].Record == nil
	})
}
