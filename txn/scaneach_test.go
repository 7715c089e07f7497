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

// TestScanEachReverse checks that a reverse page counts as read from its last row to the end of the span.
func TestScanEachReverse(t *testing.T) {
	for changed, conflicts := range map[string]bool{"a/0": false, "a/2": true, "a/3": true} {
		ctx := t.Context()
		c := newCluster(t, txn.Config{})
		c.put("a/0", "old", "a/1", "old", "a/2", "old")
		tx := c.db.Begin(serializable)
		pages := []txn.FirstPage{{Span: keys.Span{Start: key("a/"), End: key("b")}, MaxBytes: 1000, MaxRows: 1, Reverse: true, Rows: &kv.Rows{}}}
		require.NoError(t, tx.ScanEach(ctx, pages))
		first, _, _, _, _ := pages[0].Rows.Next(0)
		require.Equal(t, key("a/2"), first)
		require.Equal(t, 1, pages[0].Rows.Count)
		require.NoError(t, write(ctx, tx, "c/0", "own"))
		c.put(changed, "new")
		c.now("c/0", "c/1") // moves the commit to a later timestamp
		require.Equal(t, conflicts, tx.Commit(ctx) != nil, changed)
		tx.Close()
	}
}

// TestScanEachOfWideRows checks that wide pages share a limit.
func TestScanEachOfWideRows(t *testing.T) {
	c := newCluster(t, txn.Config{}, "k20")
	var pages []txn.FirstPage
	for _, k := range putWide(c) {
		pages = append(pages, txn.FirstPage{Span: keys.Span{Start: k, End: keys.Next(k)}, MaxBytes: 1, Wide: true, Rows: &kv.Rows{}})
	}
	tx := c.db.Begin(committed)
	defer tx.Close()
	require.NoError(t, tx.ScanEach(t.Context(), pages))
	size := 0
	for _, p := range pages {
		size += len(p.Rows.Buf)
	}
	require.Less(t, size, txn.DefaultPageBytes+2*wideBytes)
	last := pages[len(pages)-1]
	require.EqualValues(t, last.Start, last.Resume)
}
