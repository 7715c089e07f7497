package server

import (
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/timesync"
)

// newSynchronizer returns the synchronizer of a node whose store is not open yet.
func newSynchronizer(c *cluster) *timesync.Synchronizer {
	return timesync.New(timesync.Config{
		Store: c.identity.Store, Clock: c.clock, Disk: &c.net.clockKeeper, Began: c.net.clockKeeper.LogEra,
		Send: func(to keys.StoreID) { c.store.Host().Liveness().Notify(to) },
		View: func() timesync.View {
			v := timesync.View{Regions: map[keys.StoreID]string{c.identity.Store: ""}, Ignored: map[keys.StoreID]bool{}}
			health := c.store.Host().Liveness().Health()
			for _, r := range c.registry.Records() {
				if r.State != liveness.Decommissioned {
					v.Regions[r.Store], v.Ignored[r.Store] = r.Locality.Region(), r.Gateway || health.Sick(r.Store)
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
