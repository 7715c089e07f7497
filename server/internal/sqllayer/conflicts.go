package sqllayer

import (
	"cmp"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/sql/observe"
)

// These are the names of the RPCs about conflicts between transactions. The comments show their types as "request -> reply".
const (
	callTxnDescribe = "txn.describe"  // kv.TxnID -> *observe.TxnInfo
	callCommitter   = "txn.committer" // hlc.Timestamp -> []observe.TxnInfo with at most one element
	callConflicts   = "txn.conflicts" // -> []observe.ConflictInfo of the node's clients
	callWaits       = "lock.waits"    // -> []observe.WaitInfo of the node
)

// DescribeTxn implements host.Cluster.
func (l *Layer) DescribeTxn(ctx context.Context, node keys.NodeID, id kv.TxnID) (*observe.TxnInfo, error) {
	return peer.Call[*observe.TxnInfo](ctx, l.Cluster.Dialer.CallUnfit, node, callTxnDescribe, id)
}

// TxnInfo asks the node that coordinates a transaction (its gateway) to describe it. The result is empty if that node does not know the
// transaction or does not answer.
func (l *Layer) TxnInfo(ctx context.Context, gateway keys.NodeID, id kv.TxnID) observe.TxnInfo {
	var info *observe.TxnInfo
	if gateway == l.Cluster.Identity.Node {
		info = l.Server.DescribeTxn(id)
	} else if remote, err := l.DescribeTxn(ctx, gateway, id); err == nil {
		info = remote
	}
	return *cmp.Or(info, new(observe.TxnInfo))
}

// Committer implements host.Cluster.
func (l *Layer) Committer(ctx context.Context, ts hlc.Timestamp) (*observe.TxnInfo, error) {
	list := peer.Gather(ctx, l.Cluster.SessionPeers, []observe.TxnInfo(nil), callCommitter, ts)
	if len(list) != 1 {
		return nil, nil // no node remembers it, or several transactions have committed at ts
	}
	return &list[0], nil
}

// Conflicts returns the recent transaction conflicts that the nodes remember, oldest first. It skips nodes that do not answer.
func (l *Layer) Conflicts(ctx context.Context) ([]observe.ConflictInfo, error) {
	list := peer.Gather(ctx, l.Cluster.SessionPeers, l.Server.Observer().Conflicts(), callConflicts, peer.None{})
	slices.SortStableFunc(list, func(a, b observe.ConflictInfo) int { return a.At.Compare(b.At) })
	return list, nil
}

// localWaits returns the transactions that wait for locks on this node.
func localWaits(c *topology.View) []observe.WaitInfo {
	ref := func(t *kv.TxnMeta) observe.TxnRef { return observe.TxnRef{ID: t.ID, Gateway: t.GatewayNode} }
	var out []observe.WaitInfo
	for _, w := range c.Graph.Blocked() {
		info := observe.WaitInfo{Node: c.Identity.Node, Key: w.Key, Strength: w.Strength, Since: w.Since, Waiter: ref(&w.Waiter)}
		for i := range w.Blockers {
			info.Blockers = append(info.Blockers, observe.BlockerRef{
				TxnRef: ref(&w.Blockers[i].Txn), Strength: w.Blockers[i].Strength, Waiting: w.Blockers[i].Waiting})
		}
		out = append(out, info)
	}
	return out
}

// Waits returns the lock waits on all nodes. It asks the gateway of each transaction involved for the PID of its session. Waits implements
// host.Cluster.
func (l *Layer) Waits(ctx context.Context) ([]observe.WaitInfo, error) {
	list := l.AllWaits(ctx)
	pids := map[kv.TxnID]uint32{}
	resolve := func(t *observe.TxnRef) {
		pid, known := pids[t.ID]
		if !known {
			pid = l.TxnInfo(ctx, t.Gateway, t.ID).PID
			pids[t.ID] = pid
		}
		t.PID = pid
	}
	for i := range list {
		resolve(&list[i].Waiter)
		for j := range list[i].Blockers {
			resolve(&list[i].Blockers[j].TxnRef)
		}
	}
	return list, nil
}

// AllWaits is like Waits, but leaves the PIDs zero.
func (l *Layer) AllWaits(ctx context.Context) []observe.WaitInfo {
	return peer.Gather(ctx, l.Cluster.SessionPeers, localWaits(l.Cluster), callWaits, peer.None{})
}
