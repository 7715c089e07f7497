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

func TestScanMany(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{})
	var spans []keys.Span
	for i := range 50 {
		for j := range i % 4 {
			c.put(fmt.Sprintf("k%02d/%d", i, j), fmt.Sprint(i))
		}
		k := key(fmt.Sprintf("k%02d/", i))
		spans = append(spans, keys.Span{Start: k, End: keys.PrefixEnd(k)})
	}
	tx := c.db.Begin(txn.Options{Isolation: kv.Serializable})
	defer tx.Close()
	// Add an own write and a deletion in the middle.
	require.NoError(t, tx.Put(ctx, key("k20/0"), []byte("own")))
	require.NoError(t, tx.Delete(ctx, key("k21/0")))
	for _, maxBytes := range []int64{1, 100, 1 << 20} {
		var rows kv.Rows
		counts := make([]int, len(spans))
		left, rounds := append([]keys.Span(nil), spans...), 0
		for len(left) > 0 {
			done, resume, err := tx.At(txn.Snapshot{}).ScanMany(ctx, left, txn.ScanOptions{MaxBytes: maxBytes}, &rows, counts[len(spans)-len(left):])
			require.NoError(t, err)
			if left = left[done:]; resume != nil {
				left[0].Start = resume
			}
			rounds++
		}
		for i, n := range counts {
			want := i % 4
			switch i {
			case 20:
				want = 1
			case 21:
				want = 0
			}
			require.Equal(t, want, n, i)
		}
		last := keys.Key(nil)
		for pos := 0; ; {
			k, _, _, next, ok := rows.Next(pos)
			if !ok {
				break
			}
			require.Less(t, string(last), string(k))
			last, pos = append(last[:0], k...), next
		}
		if maxBytes == 1<<20 {
			require.Less(t, rounds, 6)
		}
	}
	// The spans that were read must not change before the commit, even if they had no rows. A read of the written key moves the
	// commit to a later timestamp.
	c.put("k49/7", "new")
	c.now("k20", "k22")
	require.Error(t, tx.Commit(ctx))
}
