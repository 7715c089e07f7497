package server

import (
	"context"
	"time"
)

// renewWait limits how long a skip of the clock waits for a node, which may be cut off from the others.
const renewWait = time.Second

// followSkips makes a node renew its leases after each skip of Simulation.Time, so that the next statement finds it ready. The
// periodic work would do the same, but only in its next turn.
func (g *gateway) followSkips() {
	stop := g.proc.cfg.Time.Follow(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, renewWait)
		defer cancel()
		g.proc.spawn(func(running context.Context) {
			defer cancel()
			defer context.AfterFunc(running, cancel)()
			if !g.cluster.alone() {
				g.cluster.store.Host().Liveness().Beat()
				_, _ = g.catalog.Await(ctx) // statements report a missing lease
			}
			g.cluster.store.CollectSoon()
		})
		select {
		case <-ctx.Done():
		case <-g.proc.ctx.Done():
		}
	})
	context.AfterFunc(g.proc.ctx, stop)
}
