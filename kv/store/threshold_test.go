package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

// TestMergeKeepsGCThreshold reads at a timestamp whose versions the right range has removed before a merge.
func TestMergeKeepsGCThreshold(t *testing.T) {
	c := newNodeWithoutHistory(t)
	n := c.nodes[0]
	_, right := c.split(tkey(5))
	require.NoError(t, n.put(7, "old"))
	then := n.clock.Now()
	require.NoError(t, n.put(7, "new"))
	versions, _, err := n.store.AdminGC(t.Context(), right.RangeID)
	require.NoError(t, err)
	require.Equal(t, 1, versions)
	c.merge(tkey(1))
	b := kv.Batch{ReadTS: then, Ops: []kv.Op{{Kind: kv.OpGet, Key: tkey(7)}}}
	require.ErrorAs(t, n.sender.Send(t.Context(), &b), new(*kv.BeforeGCError))
}
