package txn_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/txn"
)

// TestScanLimitsOwnWrites reads stored rows, own writes and own deletions in small pages.
func TestScanLimitsOwnWrites(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{})
	for i := 0; i < 100; i += 7 {
		c.put(fmt.Sprintf("k%02d", i), "stored")
	}
	tx := c.db.Begin(txn.Options{Isolation: kv.Serializable})
	defer tx.Close()
	for i := range 100 {
		if value := []string{"own", "own", "", "own"}[i%4]; i%21 != 0 {
			require.NoError(t, write(ctx, tx, fmt.Sprintf("k%02d", i), value))
		}
	}
	for _, reverse := range []bool{false, true} {
		want, err := all(ctx, tx, "k", "l", txn.ScanOptions{Reverse: reverse})
		require.NoError(t, err)
		for _, opt := range []txn.ScanOptions{{MaxRows: 1}, {MaxRows: 2}, {MaxRows: 20}, {MaxRows: 3, Lock: txn.ForUpdate}} {
			opt.Reverse = reverse
			var page kv.Rows
			_, err := tx.Scan(ctx, key("k"), key("l"), opt, &page)
			require.NoError(t, err)
			require.LessOrEqual(t, int64(page.Count), 2*opt.MaxRows, "%+v", opt)
			got, err := all(ctx, tx, "k", "l", opt)
			require.NoError(t, err)
			require.Equal(t, want, got, "%+v", opt)
		}
	}
}
