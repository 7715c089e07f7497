package txn_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/txn"
)

// TestScanKeys compares ScanKeys with Get, however the keys are divided by pages, ranges and own writes. One range has no listed
// key. The reader must not even ask it.
func TestScanKeys(t *testing.T) {
	ctx := t.Context()
	for _, maxBytes := range []int64{1, 100, 1 << 20} {
		for _, writes := range []bool{false, true} {
			c := newCluster(t, txn.Config{}, "k15", "k30", "k40")
			var ks [][]byte
			for i := range 60 {
				k := fmt.Sprintf("k%02d", i)
				if i%5 != 0 {
					c.put(k, "old "+k)
				}
				if i%2 == 0 && i/10 != 3 {
					ks = append(ks, key(k))
				}
			}
			x := c.db.Begin(txn.Options{})
			defer x.Close()
			if writes {
				require.NoError(t, write(ctx, x, "k10", "listed"))
				require.NoError(t, write(ctx, x, "k11", "not listed"))
				require.NoError(t, x.Delete(ctx, key("k22")))
			}
			c.inject(func(_ *member, b *kv.Batch) (none fault) {
				if o := &b.Ops[0]; o.KeyList != nil && len(o.KeysInSpan()) == 0 {
					t.Errorf("a request for [%q, %q) has no keys", o.Key, o.EndKey)
				}
				return none
			})
			var want, got []string
			for _, k := range ks {
				value, ok, err := x.Get(ctx, k, txn.Locking{})
				if require.NoError(t, err); ok {
					want = append(want, string(k)+string(value))
				}
			}
			var rows kv.Rows
			for len(ks) > 0 {
				done, err := x.At(txn.Snapshot{}).ScanKeys(ctx, ks, nil, maxBytes, &rows)
				require.NoError(t, err)
				require.Positive(t, done)
				ks = ks[done:]
			}
			for k, value, _, next, ok := rows.Next(0); ok; k, value, _, next, ok = rows.Next(next) {
				got = append(got, string(k)+string(value))
			}
			require.Equal(t, want, got)
		}
	}
}

// TestScanKeysProtectsItsKeys writes a key after a few keys have been read. Only a listed key may invalidate the read.
func TestScanKeysProtectsItsKeys(t *testing.T) {
	ctx := t.Context()
	for written, listed := range map[string]bool{"a": true, "b": false, "c": true, "m": false, "x": true} {
		c := newCluster(t, txn.Config{}, "k")
		c.put("a", "1", "b", "1")
		writer, reader := c.db.Begin(serializable), c.db.Begin(serializable)
		_, err := reader.At(txn.Snapshot{}).ScanKeys(ctx, [][]byte{key("a"), key("c"), key("x")}, nil, txn.DefaultPageBytes, &kv.Rows{})
		require.NoError(t, err)
		require.NoError(t, write(ctx, writer, written, "2"))
		require.NoError(t, writer.Commit(ctx))
		if listed {
			require.Greater(t, writer.CommitTimestamp(), reader.ReadTimestamp(), written)
		}
		require.Equal(t, listed, txn.Retryable(reader.Advance(ctx)), written)
		writer.Close()
		reader.Close()
	}
}

// TestScanKeysInManyRanges checks that the size of a page does not grow with the number of ranges.
func TestScanKeysInManyRanges(t *testing.T) {
	const rows, rowBytes = 90, 1000
	c := newCluster(t, txn.Config{}, rangeForEach(rows)...)
	var ks [][]byte
	for i := range rows {
		k := fmt.Sprintf("k%02d", i)
		c.put(k, fmt.Sprintf("%*d", rowBytes, i))
		ks = append(ks, key(k))
	}
	x := c.db.Begin(txn.Options{})
	defer x.Close()
	for len(ks) > 0 {
		var page kv.Rows
		done, err := x.At(txn.Snapshot{}).ScanKeys(t.Context(), ks, nil, 2*rowBytes, &page)
		require.NoError(t, err)
		require.Positive(t, done)
		require.Equal(t, done, page.Count)
		require.LessOrEqual(t, done, 2+16+1, "the page, and the parts that were in flight")
		ks = ks[done:]
	}
}
