package server

import (
	"context"
	"time"
)

// renewWait limits how long a skip of the clock waits for a node, which may be cut off from the others.
const renewWait = time.Second

// followSkips makes a node renew its leases after each skip of Simulation.Time, so that the next statement finds it ready. The
// periodic work would do the same, but only in its next turn.
func followSkips(n *Node) {
	stop := n.cfg.Time.Follow(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, renewWait)
		defer cancel()
		n.spawn(func(running context.Context) {
			defer cancel()
			defer context.AfterFunc(running, cancel)()
			if !n.alone() {
				n.store.Host().Liveness().Beat()
				_, _ = n.catalog.Await(ctx) // statements report a missing lease
			}
			n.store.CollectSoon()
		})
		select {
		case <-ctx.Done():
		case <-n.ctx.Done():
		}
	})
	context.AfterFunc(n.ctx, stop)
}
