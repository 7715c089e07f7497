package sqllayer

import (
	"context"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/host"
	"github.com/spanlite/spanlite/sql/observe"
)

var _ host.Cluster = (*Layer)(nil)

// WakeListeners implements host.Cluster.
func (l *Layer) WakeListeners(ctx context.Context) { l.Wakeups.WakeOthers(ctx) }

// SubscribeListeners implements host.Cluster.
func (l *Layer) SubscribeListeners(ctx context.Context) bool { return l.Wakeups.Subscribe(ctx) }

// Sessions implements host.Cluster.
func (l *Layer) Sessions(ctx context.Context) (all []observe.Activity) {
	peer.AskLive(ctx, l.Cluster.SessionPeers, callSessions, peer.None{}, func(reply []observe.Activity) { all = append(all, reply...) })
	return all
}

// AllSessions implements host.Cluster.
func (l *Layer) AllSessions(ctx context.Context) (all []observe.Activity, err error) {
	nodes, err := l.CatalogUsers(ctx)
	peer.Ask(ctx, l.Cluster.SessionPeers, nodes, peer.Timeout, callSessions, peer.None{}, func(_ keys.NodeID, reply []observe.Activity) { all = append(all, reply...) })
	return all, err
}

// Statistics implements host.Cluster.
func (l *Layer) Statistics(ctx context.Context, req observe.StatisticsRequest) (all []observe.Statistics) {
	peer.AskLive(ctx, l.Cluster.SessionPeers, callStats, req, func(reply observe.Statistics) { all = append(all, reply) })
	return all
}

// Signal implements host.Cluster.
func (l *Layer) Signal(ctx context.Context, req host.SignalRequest, nodes ...keys.NodeID) (result host.SignalResult, at keys.NodeID) {
	if len(nodes) == 0 {
		nodes = l.Cluster.SessionPeers.Live()
	}
	peer.Ask(ctx, l.Cluster.SessionPeers, nodes, peer.Timeout, callSignal, req, func(node keys.NodeID, reply host.SignalResult) {
		if reply >= result {
			result, at = reply, node
		}
	})
	return result, at
}

// CatalogUsers returns the other nodes that may be running statements: those that are alive, and those that hold a catalog lease.
func (l *Layer) CatalogUsers(ctx context.Context) ([]keys.NodeID, error) {
	return l.SchemaLocks.CatalogUsers(ctx, l.Catalog)
}
