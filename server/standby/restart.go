package standby

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server/peer"
)

// A node must restart after its cluster has discarded rows, because its caches assume that IDs and versions of objects are never used
// twice. If all nodes restarted together, the cluster would lose its quorum, and serve nothing until it has leases and a time again. So
// the nodes restart in the order of their IDs. Until its turn, a node serves reads at the last timestamp before the rows were discarded.

// turnTimeout limits the wait for the restart of one other node, which may never return.
const turnTimeout = 10 * time.Second

// servesOldRows reports whether a node that must restart can still serve the rows that its caches describe.
func (n *Node) servesOldRows(s *State) bool {
	site := n.catalog.Site()
	return s.Copies != n.copies && s.Role == Standby && site.At != 0 && !site.Copying
}

// restartInTurn restarts this node after the live nodes with data that have lower IDs. A node that serves nothing does not wait.
func (n *Node) restartInTurn(ctx context.Context) error {
	peers := n.cfg.Peers
	for _, other := range peers.LiveWithData() {
		for end := time.Now().Add(turnTimeout); other < peers.Self && n.servesOldRows(n.state.Load()) && time.Now().Before(end); {
			s, err := peer.CallWithin[Status](ctx, askTimeout, peers.Send, other, CallStatus, peer.None{})
			if err == nil && s.Copies > n.copies && s.Role != Copying {
				break
			}
			if err := kv.Sleep(ctx, roundPause); err != nil {
				return err
			}
		}
	}
	n.cfg.Restart(ctx)
	<-ctx.Done()
	return nil
}
