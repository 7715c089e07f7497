package txn_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// TestFork checks that a fork reads the snapshot of its transaction, and that its reads count only if the transaction is unchanged.
func TestFork(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "m")
	begin := func(db *txn.DB, level kv.Isolation) *txn.Txn {
		c.put("a", "1", "n", "1", "z", "1")
		x := db.Begin(txn.Options{Isolation: level})
		t.Cleanup(x.Close)
		require.Nil(t, x.Fork(txn.Snapshot{}, key("n"), key("o")), "the first read may still move the snapshot")
		_, err := read(ctx, x, "a")
		require.NoError(t, err)
		return x
	}
	forkRead := func(x *txn.Txn, k string) (fork txn.Fork, got string, err error) {
		fork = x.Fork(txn.Snapshot{}, key(k), keys.Next(key(k)))
		var rows kv.Rows
		_, err = txn.View{From: fork}.ScanKeys(ctx, [][]byte{key(k)}, nil, txn.DefaultPageBytes, &rows)
		_, value, _, _, _ := rows.Next(0)
		return fork, string(value), err
	}

	t.Run("reads are verified at the commit", func(t *testing.T) {
		x := begin(c.db, kv.Serializable)
		c.put("n", "2")
		fork, got, err := forkRead(x, "n")
		require.NoError(t, err)
		require.Equal(t, "1", got)
		require.True(t, fork.Join())
		require.NoError(t, write(ctx, x, "b", "1"))
		c.now("b", "c") // moves the commit above the write of n
		require.True(t, txn.Retryable(x.Commit(ctx)))
	})
	t.Run("own writes", func(t *testing.T) {
		x := begin(c.db, kv.ReadCommitted)
		fork, _, err := forkRead(x, "n")
		require.NoError(t, err)
		require.NoError(t, write(ctx, x, "n", "2"))
		require.False(t, fork.Join())
		require.Nil(t, x.Fork(txn.Snapshot{}, key("n"), key("o")))
	})
	t.Run("uncertainty", func(t *testing.T) {
		db := txn.NewDB(txn.Config{Sender: &uncertain{Sender: c.dist, key: "z", clock: c.clock}, Clock: c.clock, Node: 1, HeartbeatInterval: time.Second})
		defer db.Close()
		x := begin(db, kv.ReadCommitted)
		before := x.ReadTimestamp()
		fork, _, err := forkRead(x, "z")
		require.Error(t, err)
		fork.Discard()
		require.Equal(t, before, x.ReadTimestamp())
	})
	t.Run("moved snapshot", func(t *testing.T) {
		x := begin(c.db, kv.Serializable)
		fork, _, err := forkRead(x, "n")
		require.NoError(t, err)
		c.put("n", "2")
		require.NoError(t, x.Advance(ctx))
		require.False(t, fork.Join())
	})
}

// TestManyLookups checks that each of many reads in one request is protected, although the read set and the timestamp cache join
// them.
func TestManyLookups(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{ReadSpansMax: 20})
	const n = 200
	var ks [][]byte
	var spans []keys.Span
	for i := range n {
		k := fmt.Appendf(keys.IndexPrefix(nil, 1000, 1), "%04d", i)
		ks, spans = append(ks, k), append(spans, keys.Span{Start: k, End: keys.PrefixEnd(k)})
	}
	for _, method := range []string{"ScanMany", "ScanKeys", "GetMany"} {
		for _, i := range []int{0, 1, 31, 32, 100, n - 2, n - 1} {
			writer := c.db.Begin(serializable)
			reader := c.db.Begin(serializable)
			switch method {
			case "ScanMany":
				_, _, err := reader.At(txn.Snapshot{}).ScanMany(ctx, spans, txn.ScanOptions{}, &kv.Rows{}, make([]int, n))
				require.NoError(t, err)
			case "ScanKeys":
				_, err := reader.At(txn.Snapshot{}).ScanKeys(ctx, ks, nil, txn.DefaultPageBytes, &kv.Rows{})
				require.NoError(t, err)
			case "GetMany":
				require.NoError(t, reader.At(txn.Snapshot{}).GetMany(ctx, ks, txn.Locking{}, func(int, []byte, hlc.Timestamp) error { return nil }))
			}
			require.NoError(t, writer.Put(ctx, ks[i], []byte("v")))
			require.NoError(t, writer.Commit(ctx))
			require.Greater(t, writer.CommitTimestamp(), reader.ReadTimestamp(), "key %d", i)
			require.True(t, txn.Retryable(reader.Advance(ctx)), "key %d", i)
			writer.Close()
			reader.Close()
		}
	}
}

// TestScanManyOne checks that ScanMany returns one row of each span that has any, also around the transaction's own writes.
func TestScanManyOne(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "b2", "d")
	c.put("a1", "1", "a2", "1", "b1", "1", "b2", "1", "d1", "1", "d2", "1", "e1", "1", "f1", "1", "g1", "1", "g2", "1")
	for _, maxBytes := range []int64{1, 1 << 20} {
		x := c.db.Begin(serializable)
		require.NoError(t, x.Delete(ctx, key("d1")))
		require.NoError(t, x.Delete(ctx, key("e1")))
		var spans []keys.Span
		for _, k := range "abcdefg" {
			spans = append(spans, keys.Span{Start: key(string(k)), End: key(string(k + 1))})
		}
		counts := make([]int, len(spans))
		for at := 0; at < len(spans); {
			done, resume, err := x.At(txn.Snapshot{}).ScanMany(ctx, spans[at:], txn.ScanOptions{MaxBytes: maxBytes, MaxRows: 1}, &kv.Rows{}, counts[at:])
			require.NoError(t, err)
			if at += done; resume != nil {
				spans[at].Start = keys.Clone(resume)
			}
		}
		require.Equal(t, []int{1, 1, 0, 1, 0, 1, 1}, counts)
		x.Close()
	}
}
