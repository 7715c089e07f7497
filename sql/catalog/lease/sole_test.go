package lease

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
)

// TestRefreshIfBehind checks after which events a single node must read the catalog.
func TestRefreshIfBehind(t *testing.T) {
	s := newStore()
	n := open(t, s, 1, true)
	reads := func() (read bool) {
		s.Refuse(func(kv.OpKind) error { read = true; return nil })
		defer s.Refuse(nil)
		require.NoError(t, n.RefreshIfBehind(t.Context()))
		return read
	}
	twice := func() [2]bool { return [2]bool{reads(), reads()} }
	never, once, always := [2]bool{}, [2]bool{true, false}, [2]bool{true, true}

	n.addSchema(t, "a")
	require.Equal(t, never, twice(), "after a published commit")

	done := n.Committing()
	require.Equal(t, always, twice(), "during a commit")
	done()
	require.Equal(t, once, twice(), "after a commit that was not published")

	done = n.Committing()
	n.addSchema(t, "b")
	require.NoError(t, n.Publish(t.Context(), nil))
	done()
	require.Equal(t, once, twice(), "after overlapping commits")

	n.alone = false
	require.Equal(t, always, twice(), "with another node")
	n.alone = true
	require.Equal(t, always, twice(), "after the other node has left")
}

// TestSoleAfterRestart checks that a process does not overlook the prepared transactions of an earlier one.
func TestSoleAfterRestart(t *testing.T) {
	s := newStore()
	require.True(t, open(t, s, 1, true).Sole(t.Context()))
	put := kv.Op{Kind: kv.OpPut, Key: catalog.PreparedKey("p"), Value: new(catalog.Prepared).Encode()}
	require.NoError(t, s.Send(t.Context(), &kv.Batch{Ops: []kv.Op{put}}))
	require.False(t, open(t, s, 1, true).Sole(t.Context()))
}
