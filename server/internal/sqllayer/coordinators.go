package sqllayer

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/txn/participant"
)

// advisoryPatience is how long a node may send no heartbeats before other nodes release the advisory locks of its sessions. Row locks are
// released sooner, because their loss only restarts a transaction. The loss of an advisory lock can end a session, whose client may also rely on
// the lock outside of the database.
const advisoryPatience = 5 * time.Second

// gatewayTimeout limits the time to ask a gateway about one of its transactions.
const gatewayTimeout = time.Second

// Coordinators lets a leaseholder find out whether a transaction that holds one of its locks is still running. It asks the node that
// coordinates the transaction.
type Coordinators struct {
	Cluster *topology.View
	// Local returns nil until this node's SQL layer is open.
	Local func() *Layer
	// Silent reports whether this node has received heartbeats from another node in the past, but no longer does.
	Silent func(keys.NodeID) bool
}

// State reports whether a transaction is still running, by asking its gateway (the node that coordinates it). It implements
// participant.Config.Coordinator.
//
// If the heartbeats of a transaction's gateway (its coordinating node) stop, the transaction's locks are released. This is safe even if the
// transaction is still alive, because it then only has to restart.
func (co Coordinators) State(t *kv.TxnMeta, lock keys.Key) participant.CoordinatorState {
	c := co.Cluster
	answer := func(alive bool) participant.CoordinatorState {
		if alive {
			return participant.CoordinatorAlive
		}
		return participant.CoordinatorEnded
	}
	if t.GatewayNode == 0 { // a request without a transaction
		return participant.CoordinatorUnknown
	}
	if t.GatewayNode == c.Identity.Node {
		l := co.Local()
		if l == nil {
			return participant.CoordinatorUnknown
		}
		_, ok := l.DB.Lookup(t.ID)
		return answer(ok)
	}
	ctx, cancel := context.WithTimeout(context.Background(), gatewayTimeout)
	defer cancel()
	call := c.Dialer.Call
	if catalog.IsAdvisoryKey(lock) {
		// A gateway whose disk hangs loses its row locks, but keeps its advisory locks. So ask it whether their transaction has ended.
		call = c.Dialer.CallUnfit
	}
	alive, err := peer.Call[bool](ctx, call, t.GatewayNode, callTxnAlive, t.ID)
	if err == nil && !alive {
		var now hlc.Stamp
		// This call has its own timeout. A slow gateway can use up most of ctx for the first call. With a shared timeout, this call would
		// then always fail, and the gateway's locks would never be released.
		if now, err = peer.CallWithin[hlc.Stamp](context.Background(), gatewayTimeout, call, t.GatewayNode, clock.Call, peer.None{}); err == nil {
			err = c.Clock.Receive(now)
		}
	}
	if err == nil {
		return answer(alive)
	}
	if _, ok := c.Registry.Node(t.GatewayNode); !ok && c.Registry.Refresh(ctx, c.Dist) != nil {
		return participant.CoordinatorUnknown // the gateway may have just joined
	}
	// The call to the node that coordinates the transaction (its gateway) has failed. If that node's heartbeats have stopped too, treat it
	// as down. A single broken network link cannot be the cause, because the RPC layer then also tries to relay the call through other
	// nodes (kv/rpc).
	if co.Silent(t.GatewayNode) && !catalog.IsAdvisoryKey(lock) || c.Registry.SilentFor(t.GatewayNode) > advisoryPatience {
		return participant.CoordinatorSilent
	}
	return participant.CoordinatorUnknown
}
