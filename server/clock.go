package server

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/timesync"
	"github.com/spanlite/spanlite/server/peer"
)

// newSynchronizer returns the synchronizer of a node whose store is not open yet.
func newSynchronizer(c *cluster) *timesync.Synchronizer {
	return timesync.New(timesync.Config{
		Store: c.identity.Store, Clock: c.clock, Disk: &c.net.clockKeeper, Began: c.net.clockKeeper.LogEra,
		Send: func(to keys.StoreID) { c.store.Host().Liveness().Notify(to) },
		View: func() timesync.View {
			v := timesync.View{Regions: map[keys.StoreID]string{c.identity.Store: ""}}
			for _, r := range c.registry.Records() {
				if r.State != liveness.Decommissioned {
					v.Regions[r.Store] = r.Locality.Region()
				}
			}
			if r := c.store.Replica(keys.MetaRangeID); r != nil {
				if l := r.Lease(); l.Held {
					v.First, v.Term, v.Until = r.Desc(), uint64(l.Term), l.Until
				}
			}
			return v
		},
	})
}

// otherSnapshots implements txn.OtherSnapshots.
type otherSnapshots struct {
	*timesync.Synchronizer
	peers *peer.Set
	clock *hlc.Clock
}

// snapshotTimeout limits the question for a node's latest snapshot.
const snapshotTimeout = time.Second

func (o otherSnapshots) Latest(ctx context.Context, from hlc.Timestamp) (latest hlc.Timestamp) {
	holders, silent := o.Holders(o.clock.Peek().Sub(from))
	var nodes []keys.NodeID
	for _, s := range append(silent, holders...) { // other nodes may be able to forward the call to a silent one
		n, _ := o.peers.Registry.StoreNode(s)
		nodes = append(nodes, n)
	}
	missing := len(holders)
	peer.Ask(ctx, o.peers, nodes, snapshotTimeout, callSnapshot, none{}, func(n keys.NodeID, held hlc.Timestamp) {
		if latest = max(latest, held); slices.Index(nodes, n) >= len(silent) {
			missing--
		}
	})
	if missing > 0 {
		return hlc.Max
	}
	return latest
}
