package raftgroup

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"
)

// TestLostLeaseIsCounted checks that LeasesLost counts a leader that hears of a later term, but not one that transfers its
// leadership.
func TestLostLeaseIsCounted(t *testing.T) {
	for _, transfer := range []bool{false, true} {
		h, g, _ := openRecorded(t, &recorder{})
		elect(t, h, g)
		m := h.cfg.Metrics
		require.EqualValues(t, 1, m.Campaigns.Load())
		require.EqualValues(t, 1, m.ElectionsWon.Load())
		want := 1
		if transfer {
			inTurn(t, g, func() { require.NoError(t, g.beginTransfer(2)) })
			want = 0
		}
		deliver(t, g, 3, &raftpb.Message{Type: new(raftpb.MsgHeartbeat), Term: new(uint64(g.Lease().Term) + 1)})
		require.False(t, g.Lease().Held)
		require.EqualValues(t, want, m.LeasesLost.Load())
		count, _, _ := m.SyncSeconds.Load()
		require.NotZero(t, count)
		entries, sum, _ := m.SyncEntries.Load()
		require.Equal(t, count, entries)
		require.Equal(t, float64(m.Entries.Load()), sum, "every entry is synced once")
	}
}
