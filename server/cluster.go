package server

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
)

// infoTimeout limits the time in which a node must describe its ranges.
const infoTimeout = 2 * time.Second

// cluster gives the SQL layer information about the cluster.
type cluster Node

var _ sql.Cluster = (*cluster)(nil)

// Nodes implements sql.Cluster.
func (c *cluster) Nodes(context.Context) ([]sql.NodeInfo, error) {
	var list []sql.NodeInfo
	for _, s := range c.registry.Snapshot() {
		info := sql.NodeInfo{
			Node: s.Node, Addr: s.Addr, SQLAddr: s.SQLAddr, HTTPAddr: s.HTTPAddr, Locality: s.Locality.String(),
			State: s.State.String(), Version: s.Version, Started: time.UnixMicro(s.StartedMicros).UTC(),
			Live: s.Alive, Silent: s.Silent, Capacity: s.Load.CapacityBytes, Available: s.Load.AvailableBytes,
			Used: s.Load.UsedBytes, Ranges: s.Load.Ranges, Leases: s.Load.Leases, QPS: s.Load.QPS, Load: s.Load.CPU,
		}
		if s.Node == c.identity.Node {
			m := c.store.Metrics()
			info.Ranges, info.Leases = int32(m.Ranges.Load()), int32(m.Leases.Load())
		} else if !s.Alive {
			info.Leases, info.QPS, info.Load = 0, 0, 0 // its leases have expired since its last heartbeat
			switch s.State {
			case liveness.Live:
				info.State = "silent"
			case liveness.Decommissioned:
				info.Ranges = 0 // its last figure is older than the moves of its replicas
			}
		}
		list = append(list, info)
	}
	return list, nil
}

// Ranges implements sql.Cluster. The ranges come from the range directory, and their figures from the stores.
func (c *cluster) Ranges(ctx context.Context) ([]sql.RangeInfo, error) {
	figures := c.leaderFigures(ctx)
	nodes := map[keys.StoreID]keys.NodeID{}
	for _, s := range c.registry.Snapshot() {
		nodes[s.Store] = s.Node
	}
	var list []sql.RangeInfo
	err := c.store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		r := sql.RangeInfo{Range: d.RangeID, Start: d.Start, End: d.End, Generation: d.Generation}
		for _, rep := range d.Replicas {
			if rep.Role == kv.Learner {
				r.Learners = append(r.Learners, rep.Node)
			} else {
				r.Replicas = append(r.Replicas, rep.Node)
			}
		}
		if f, ok := figures[d.RangeID]; ok {
			r.Leaseholder = nodes[f.Store]
			r.Bytes, r.Keys, r.Intents, r.Locks, r.QPS, r.Error = f.Bytes, f.Keys, f.Intents, f.Locks, f.QPS, f.Error
			r.Load, r.LastChange = f.Load, f.LastChange
		} else {
			r.Error = "no leaseholder answers"
		}
		list = append(list, r)
		return true
	})
	return list, err
}

// leaderFigures asks each live store for the ranges of which it is the leaseholder.
func (c *cluster) leaderFigures(ctx context.Context) map[keys.RangeID]store.RangeInfo {
	ctx, cancel := context.WithTimeout(ctx, infoTimeout)
	defer cancel()
	var mu sync.Mutex
	figures := map[keys.RangeID]store.RangeInfo{}
	var wg sync.WaitGroup
	for _, s := range c.registry.Snapshot() {
		if !s.Alive {
			continue
		}
		wg.Go(func() {
			reply, err := (*Node)(c).adminAt(ctx, s.Node, &store.AdminRequest{Verb: store.VerbInfo})
			if err != nil {
				return // its ranges are shown without figures
			}
			mu.Lock()
			defer mu.Unlock()
			for _, r := range reply.Ranges {
				if r.Leads {
					figures[r.Desc.RangeID] = r
				}
			}
		})
	}
	wg.Wait()
	return figures
}

// peerTimeout limits one request of the SQL layer to another node.
const peerTimeout = time.Second

// WakeListeners implements sql.Cluster.
func (c *cluster) WakeListeners(ctx context.Context) {
	askOthers(ctx, (*Node)(c), callNotify, none{}, func(none) {})
}

// Sessions implements sql.Cluster.
func (c *cluster) Sessions(ctx context.Context) (all []sql.Activity) {
	askOthers(ctx, (*Node)(c), callSessions, none{}, func(reply []sql.Activity) { all = append(all, reply...) })
	return all
}

// AllSessions implements sql.Cluster.
func (c *cluster) AllSessions(ctx context.Context) (all []sql.Activity, err error) {
	n := (*Node)(c)
	nodes, err := n.catalogUsers(ctx)
	askNodes(ctx, n, nodes, callSessions, none{}, func(reply []sql.Activity) { all = append(all, reply...) })
	return all, err
}

// Statistics implements sql.Cluster.
func (c *cluster) Statistics(ctx context.Context, req sql.StatisticsRequest) (all []sql.Statistics) {
	askOthers(ctx, (*Node)(c), callStats, req, func(reply sql.Statistics) { all = append(all, reply) })
	return all
}

// Signal implements sql.Cluster.
func (c *cluster) Signal(ctx context.Context, req sql.SignalRequest) (result sql.SignalResult) {
	askOthers(ctx, (*Node)(c), callSignal, req, func(reply sql.SignalResult) { result = max(result, reply) })
	return result
}

// askOthers sends a call to all other live nodes. It calls f for each reply that arrives in time, one after the other.
func askOthers[Reply any](ctx context.Context, n *Node, name string, req any, f func(Reply)) {
	askNodes(ctx, n, n.addLive(nil), name, req, f)
}

// askNodes is like askOthers for the given nodes.
func askNodes[Reply any](ctx context.Context, n *Node, nodes []keys.NodeID, name string, req any, f func(Reply)) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, to := range nodes {
		wg.Go(func() {
			reply, err := call[Reply](ctx, n.dialer, to, name, req)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			f(reply)
		})
	}
	wg.Wait()
}

// Clock returns the node's clock.
func (n *Node) Clock() *hlc.Clock { return n.clock }

// Catalog returns the node's access to the store, and its catalog. It is for tests.
func (n *Node) Catalog() (catalog.DB, catalog.Source) { return sql.CatalogDB(n.db), n.catalog }

// RangeDescriptors returns the descriptors of all ranges with a replica on this node, as the replicas know them. It is for tests.
func (n *Node) RangeDescriptors() []*kv.RangeDescriptor { return n.store.Descriptors() }

// DescribeReplicas returns a line for each replica of this node, with the state of the replica and of its Raft group. Use it to
// look for errors.
func (n *Node) DescribeReplicas() []string { return n.store.Describe() }

// addLive adds the other live nodes to a list.
func (n *Node) addLive(out []keys.NodeID) []keys.NodeID {
	for _, s := range n.registry.Snapshot() {
		if s.Node != n.identity.Node && s.Alive && s.State != liveness.Decommissioned && !slices.Contains(out, s.Node) {
			out = append(out, s.Node)
		}
	}
	return out
}

// catalogUsers returns the other nodes that may use the catalog. The node must serve SQL.
func (n *Node) catalogUsers(ctx context.Context) ([]keys.NodeID, error) {
	return n.schemaLocks.Load().CatalogUsers(ctx, n.catalog)
}
