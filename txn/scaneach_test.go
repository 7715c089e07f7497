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

// TestScanEach checks that each span has its own limit, and that exactly the keys of the pages count as read.
func TestScanEach(t *testing.T) {
	for changed, conflicts := range map[string]bool{"a/0": true, "a/1": false, "b/0": true, "c/5": true, "d/00": true, "d/1": true} {
		t.Run(changed, func(t *testing.T) {
			ctx := context.Background()
			c := newCluster(t, txn.Config{})
			for i := range 3 {
				c.put(fmt.Sprint("a/", i), "old")
				c.put(fmt.Sprint("d/", i), "old")
			}
			tx := c.db.Begin(txn.Options{Isolation: kv.Serializable})
			defer tx.Close()
			require.NoError(t, tx.Put(ctx, key("c/0"), []byte("own")))
			page := func(prefix string, maxBytes int64) txn.FirstPage {
				return txn.FirstPage{Span: keys.Span{Start: key(prefix), End: keys.PrefixEnd(key(prefix))}, MaxBytes: maxBytes, Rows: &kv.Rows{}}
			}
			pages := []txn.FirstPage{page("a/", 1), page("b/", 1), page("c/", 1000), page("d/", 1000)}
			require.NoError(t, tx.ScanEach(ctx, pages))
			for i, want := range []int{1, 0, 1, 3} {
				require.Equal(t, want, pages[i].Rows.Count, i)
				require.Equal(t, i == 0, pages[i].Resume != nil, i)
			}
			c.put(changed, "new")
			c.now("c/0", "c/1") // moves the commit to a later timestamp
			require.Equal(t, conflicts, tx.Commit(ctx) != nil)
		})
	}
}
