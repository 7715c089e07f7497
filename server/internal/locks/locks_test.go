package locks

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/txn"
	"github.com/spanlite/spanlite/txn/locktable"
)

// TestFinder checks that one request serves all waiting searches, and that each search gets the locks of its span from all gateways.
func TestFinder(t *testing.T) {
	registry, err := liveness.NewRegistry(liveness.Config{Self: 1, Clock: hlc.NewClock(hlc.WallSource, 0)})
	require.NoError(t, err)
	registry.Observe(&liveness.Gossip{Record: liveness.Record{Node: 2, Store: 2}})
	held := func(key string, gateway keys.NodeID) []txn.HeldLock {
		return []txn.HeldLock{{Gateway: gateway, Key: keys.Key(key), Strength: kv.LockUpdate}}
	}
	calls := 0
	send := func(ctx context.Context, _ keys.NodeID, _ string, payload []byte) ([]byte, error) {
		calls++
		return peer.Answer(ctx, payload, func(context.Context, []keys.Span) ([]txn.HeldLock, error) { return held("n", 2), nil })
	}
	var tasks []func(context.Context)
	f := &Finder{
		Peers: &peer.Set{Self: 1, Registry: registry, Send: send},
		Local: func([]keys.Span) []txn.HeldLock { return held("b", 1) },
		Spawn: func(task func(context.Context)) { tasks = append(tasks, task) },
	}

	gateways := map[string][]keys.NodeID{}
	for _, bounds := range []string{"am", "mx", "xz"} {
		f.Find(keys.Span{Start: keys.Key(bounds[:1]), End: keys.Key(bounds[1:])}, func(locks []locktable.Lock) {
			gateways[bounds] = nil
			for _, l := range locks {
				require.NotZero(t, l.Since, "the commit must verify a restored lock")
				gateways[bounds] = append(gateways[bounds], l.Txn.GatewayNode)
			}
		})
	}
	require.Len(t, tasks, 1)
	tasks[0](t.Context())
	require.Equal(t, map[string][]keys.NodeID{"am": {1}, "mx": {2}, "xz": nil}, gateways)
	require.Equal(t, 1, calls)
}
