package roster

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/storage"
)

// start begins a process of a node whose store has the given mark. The process greets no other.
func start(t *testing.T, fs vfs.FS, node keys.NodeID, mark uint64) *Roster {
	r := New(Config{FS: fs, Met: func(liveness.Record) {}, Log: slog.New(slog.DiscardHandler)})
	id := storage.Identity{Node: node, Store: keys.StoreID(node)}
	require.NoError(t, r.Begin(t.Context(), Self{Identity: id, Record: liveness.Record{Node: id.Node, Store: id.Store}, Mark: mark}))
	return r
}

// TestReportKeepsEvidence lets n2 accept a restart of n3, and tell n1 about it. Only n1 knows how far n3 had come before.
func TestReportKeepsEvidence(t *testing.T) {
	for mark, want := range map[uint64]relation{10: refused, 50: fellow} {
		disk := vfs.NewMem()
		n1, n2, n3 := start(t, vfs.NewMem(), 1, 0), start(t, vfs.NewMem(), 2, 0), start(t, disk, 3, 0)
		require.NoError(t, n1.meet(t.Context(), n3.Card()))
		n1.Heard(3, 50)
		n1.saveMarks(t.Context(), 0)
		n1, n3 = start(t, n1.cfg.FS, 1, 0), start(t, disk, 3, mark)
		require.NoError(t, n2.meet(t.Context(), n3.Card()))
		require.NoError(t, n1.meet(t.Context(), n2.Card()))
		require.Equal(t, uint64(2), n1.Member(3).Start.Number)
		require.Equal(t, want, n1.Card().relationTo(n3.Card()), "mark %d", mark)
	}
}

// TestMeetsRegisteredNode lets n3 join while n1 has pruned the gateway n2, which has not written its record yet. So neither hears about
// the other from n1.
func TestMeetsRegisteredNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listening := map[string]*Roster{}
		send := func(ctx context.Context, addr, _ string, payload []byte) ([]byte, error) {
			var caller *Card
			if err := json.Unmarshal(payload, &caller); err != nil {
				return nil, err
			}
			card, err := listening[addr].Handle(ctx, caller)
			if err != nil {
				return nil, err
			}
			return json.Marshal(card)
		}
		join := func(node keys.NodeID, through ...string) *Roster {
			r := New(Config{FS: vfs.NewMem(), Join: through, Send: send, Met: func(liveness.Record) {}, Log: slog.New(slog.DiscardHandler)})
			rec := liveness.Record{Node: node, Store: keys.StoreID(node), Addr: node.String(), Gateway: node == 2}
			listening[rec.Addr] = r
			require.NoError(t, r.Begin(t.Context(), Self{Identity: storage.Identity{Node: node, Store: rec.Store}, Record: rec}))
			return r
		}
		n1, n2 := join(1), join(2, "n1")
		require.NoError(t, n1.Prune(t.Context(), func(keys.NodeID) bool { return true }))
		n3 := join(3, "n1")
		require.NoError(t, n1.meet(t.Context(), n2.Card()))
		n2.Heard(1, 1)
		require.Empty(t, n2.NodeTicket(3))

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, n2.Run(ctx, func() []keys.NodeID { return []keys.NodeID{1, 2, 3} }, func(keys.NodeID) bool { return false }))
		require.NotEmpty(t, n2.NodeTicket(3))
		require.Equal(t, n2.NodeTicket(3), n3.NodeTicket(2))
	})
}
