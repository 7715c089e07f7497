package txn_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// TestScanAny checks that each row is returned exactly once, however the spans are divided by pages, ranges and own writes. It
// also checks that unread spans are not copied each time, which takes seconds for a list of a hundred thousand values.
func TestScanAny(t *testing.T) {
	ctx := context.Background()
	for _, test := range []struct {
		maxBytes int64
		writes   bool
	}{{1, true}, {100, true}, {1 << 20, true}, {1 << 20, false}} {
		c := newCluster(t, txn.Config{}, "k15/1", "k33")
		want := map[string]string{}
		var spans []keys.Span
		for i := range 60 {
			for j := range i % 4 {
				k := fmt.Sprintf("k%02d/%d", i, j)
				c.put(k, "old")
				want[string(key(k))] = "old"
			}
			k := key(fmt.Sprintf("k%02d/", i))
			spans = append(spans, keys.Span{Start: k, End: keys.PrefixEnd(k)})
		}
		tx := c.db.Begin(txn.Options{})
		defer tx.Close()
		if test.writes {
			for _, k := range []string{"k00/0", "k21/0", "k27/1", "k59/5"} {
				require.NoError(t, tx.Put(ctx, key(k), []byte("own")))
				want[string(key(k))] = "own"
			}
			require.NoError(t, tx.Delete(ctx, key("k22/1")))
			delete(want, string(key("k22/1")))
		}
		got := map[string]string{}
		last := &spans[len(spans)-1]
		for len(spans) > 0 {
			var rows kv.Rows
			var err error
			spans, err = tx.At(txn.Snapshot{}).ScanAny(ctx, spans, nil, test.maxBytes, &rows)
			require.NoError(t, err)
			for pos := 0; ; {
				k, v, _, next, ok := rows.Next(pos)
				if !ok {
					break
				}
				require.NotContains(t, got, string(k))
				got[string(k)], pos = string(v), next
			}
			if !test.writes && len(spans) > 0 {
				require.Same(t, last, &spans[len(spans)-1])
			}
		}
		require.Equal(t, want, got)
	}
}
