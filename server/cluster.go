package server

import (
	"context"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/host"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/txn/participant"
)

// infoTimeout limits the time in which a node must describe its ranges.
const infoTimeout = 2 * time.Second

var _ host.Cluster = (*gateway)(nil)

// settledNodes is like Nodes, but first waits up to infoTimeout for the first heartbeat of each node that has just joined or started.
func (c *cluster) settledNodes(ctx context.Context) ([]NodeInfo, error) {
	unheard := func(s liveness.Status) bool {
		return !s.Down && s.State != liveness.Decommissioned && (!s.Alive || s.StartedMicros == 0)
	}
	const pause = 20 * time.Millisecond
	for waited := time.Duration(0); waited < infoTimeout && c.peers.Others(unheard) != nil; waited += pause {
		if err := kv.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
	return c.Nodes(ctx)
}

// Nodes returns all nodes, ordered by ID, as this node sees them.
func (c *cluster) Nodes(context.Context) ([]NodeInfo, error) {
	var list []NodeInfo
	clocks := c.time.Status()
	for _, s := range c.registry.Snapshot() {
		if s.Gateway && s.State == liveness.Decommissioned {
			continue
		}
		info := NodeInfo{
			Node: s.Node, Addr: s.Addr, SQLAddr: s.SQLAddr, HTTPAddr: s.HTTPAddr, Locality: s.Locality.String(),
			State: s.State.String(), Version: s.Version, Started: time.UnixMicro(s.StartedMicros).UTC(),
			Live: s.Alive, Silent: s.Silent, Capacity: s.Load.CapacityBytes, Available: s.Load.AvailableBytes,
			Used: s.Load.UsedBytes, Ranges: s.Load.Ranges, Leases: s.Load.Leases, QPS: s.Load.QPS, Load: s.Load.CPU,
			Start: c.net.roster.Member(s.Node).Start.Number,
		}
		if s.Alive {
			info.Health = c.store.Host().Liveness().Health().Verdict(s.Store).State.String()
		}
		if clock := clocks[s.Store]; clock.Synchronized {
			info.ClockBound, info.ClockError = &clock.Bound, &clock.Error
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
		if s.Gateway && s.State == liveness.Live {
			info.State, info.Used = "gateway", 0
		}
		list = append(list, info)
	}
	return list, nil
}

// Ranges returns all ranges in key order. The ranges come from the range directory, and their figures from the stores.
func (c *cluster) Ranges(ctx context.Context) ([]RangeInfo, error) {
	figures := c.leaderFigures(ctx)
	nodes := map[keys.StoreID]keys.NodeID{}
	for _, s := range c.registry.Snapshot() {
		nodes[s.Store] = s.Node
	}
	var list []RangeInfo
	err := c.store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		r := RangeInfo{Range: d.RangeID, Start: d.Start, End: d.End, Generation: d.Generation}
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
			r.Load, r.LastChange, r.Crossing = f.Load, f.LastChange, f.Crossing
		} else {
			r.Error = "no leaseholder answers"
		}
		list = append(list, r)
		return true
	})
	return list, err
}

// leaderFigures asks each live store for the ranges of which it is the leaseholder. QPS and Load include the reads of all followers.
func (c *cluster) leaderFigures(ctx context.Context) map[keys.RangeID]store.RangeInfo {
	ctx, cancel := context.WithTimeout(ctx, infoTimeout)
	defer cancel()
	var mu sync.Mutex
	figures := map[keys.RangeID]store.RangeInfo{}
	var replicas []store.RangeInfo
	var wg sync.WaitGroup
	for _, s := range c.registry.DataNodes() {
		if !s.Alive {
			continue
		}
		wg.Go(func() {
			reply, err := c.adminAt(ctx, s.Node, &store.AdminRequest{Verb: store.VerbInfo})
			if err != nil {
				return // its ranges are shown without figures
			}
			mu.Lock()
			defer mu.Unlock()
			replicas = append(replicas, reply.Ranges...)
			for _, r := range reply.Ranges {
				if r.Leads {
					figures[r.Desc.RangeID] = r
				}
			}
		})
	}
	wg.Wait()
	for _, r := range replicas {
		if f, ok := figures[r.Desc.RangeID]; ok {
			f.QPS, f.Load = f.QPS+r.FollowerQPS, f.Load+r.FollowerLoad
			figures[r.Desc.RangeID] = f
		}
	}
	return figures
}

// WakeListeners implements host.Cluster.
func (g *gateway) WakeListeners(ctx context.Context) { g.wakeups.WakeOthers(ctx) }

// SubscribeListeners implements host.Cluster.
func (g *gateway) SubscribeListeners(ctx context.Context) bool { return g.wakeups.Subscribe(ctx) }

// Sessions implements host.Cluster.
func (g *gateway) Sessions(ctx context.Context) (all []observe.Activity) {
	askOthers(ctx, g.cluster, callSessions, none{}, func(reply []observe.Activity) { all = append(all, reply...) })
	return all
}

// AllSessions implements host.Cluster.
func (g *gateway) AllSessions(ctx context.Context) (all []observe.Activity, err error) {
	nodes, err := g.catalogUsers(ctx)
	peer.Ask(ctx, g.cluster.peers, nodes, peer.Timeout, callSessions, none{}, func(_ keys.NodeID, reply []observe.Activity) { all = append(all, reply...) })
	return all, err
}

// Statistics implements host.Cluster.
func (g *gateway) Statistics(ctx context.Context, req observe.StatisticsRequest) (all []observe.Statistics) {
	askOthers(ctx, g.cluster, callStats, req, func(reply observe.Statistics) { all = append(all, reply) })
	return all
}

// Signal implements host.Cluster.
func (g *gateway) Signal(ctx context.Context, req host.SignalRequest, nodes ...keys.NodeID) (result host.SignalResult, at keys.NodeID) {
	if len(nodes) == 0 {
		nodes = g.cluster.peers.Live()
	}
	peer.Ask(ctx, g.cluster.peers, nodes, peer.Timeout, callSignal, req, func(node keys.NodeID, reply host.SignalResult) {
		if reply >= result {
			result, at = reply, node
		}
	})
	return result, at
}

// askOthers sends a call to all other live nodes. It calls f for each reply that arrives in time, one after the other.
func askOthers[Reply any](ctx context.Context, c *cluster, name string, req any, f func(Reply)) {
	peer.Ask(ctx, c.peers, c.peers.Live(), peer.Timeout, name, req, func(_ keys.NodeID, reply Reply) { f(reply) })
}

// fromAll is like askOthers for a call that returns a list. It appends the replies to out, which has the list of this node.
func fromAll[T any](ctx context.Context, c *cluster, out []T, name string, req any) []T {
	peer.Ask(ctx, c.peers, c.peers.Live(), infoTimeout, name, req, func(_ keys.NodeID, list []T) { out = append(out, list...) })
	return out
}

// catalogUsers returns the other nodes that may use the catalog.
func (g *gateway) catalogUsers(ctx context.Context) ([]keys.NodeID, error) {
	return g.schemaLocks.CatalogUsers(ctx, g.catalog)
}

// NodeInfo is a row of spanlite_nodes.
type NodeInfo struct {
	Node     keys.NodeID   `json:"node"`
	Addr     string        `json:"addr"`
	SQLAddr  string        `json:"sql_addr"`
	HTTPAddr string        `json:"http_addr"`
	Locality string        `json:"locality"`
	State    string        `json:"state"`
	Version  string        `json:"version"`
	Started  time.Time     `json:"started"`
	Live     bool          `json:"live"`
	Silent   time.Duration `json:"silent_ns"`
	// Health is "well", "sick" or "recovering". It is empty unless the node is live.
	Health string `json:"health"`
	// Start is the number of the node's latest known start.
	Start uint64 `json:"start"`
	// These fields describe the node's store as of its last heartbeat.
	Capacity  int64   `json:"capacity_bytes"`
	Available int64   `json:"available_bytes"`
	Used      int64   `json:"used_bytes"`
	Ranges    int32   `json:"ranges"`
	Leases    int32   `json:"leases"`
	QPS       float64 `json:"qps"`
	// Load is the estimated CPU time of the requests that the node serves as a leaseholder, in ms per second.
	Load float64 `json:"load"`
	// ClockBound and ClockError are those of timesync.Status, or nil if the node is not synchronized.
	ClockBound *time.Duration `json:"clock_bound_ns"`
	ClockError *time.Duration `json:"clock_error_ns"`
}

// RangeInfo is a row of spanlite_ranges.
type RangeInfo struct {
	Range      keys.RangeID `json:"range"`
	Start      keys.Key     `json:"start"`
	End        keys.Key     `json:"end"`
	Generation uint64       `json:"generation"`
	// Replicas are the nodes with voting replicas. Learners are the nodes with learners.
	Replicas []keys.NodeID `json:"replicas"`
	Learners []keys.NodeID `json:"learners,omitempty"`
	// Leaseholder is 0 if it has not answered. The statistics are then 0, too.
	Leaseholder keys.NodeID `json:"leaseholder"`
	Bytes       int64       `json:"bytes"`
	Keys        int64       `json:"keys"`
	Intents     int64       `json:"intents"`
	Locks       int         `json:"locks"`
	QPS         float64     `json:"qps"`
	Error       string      `json:"error,omitempty"`
	// Load is the estimated CPU time of the requests, in ms per second. LastChange is the last move or split, with its reason.
	Load       float64 `json:"load"`
	LastChange string  `json:"last_change,omitempty"`
	// Crossing describes the commits that also write on other nodes.
	Crossing store.Crossing `json:"crossing,omitzero"`
}

// Table returns the ID of the table to which all keys of the range belong, or 0 if there is none.
func (r *RangeInfo) Table() uint32 {
	start, _, ok := keys.DecodeTable(r.Start)
	if !ok {
		return 0
	}
	end, rest, ok := keys.DecodeTable(r.End)
	if ok && (end == start || end == start+1 && len(rest) == 0) {
		return start
	}
	return 0
}

// advisoryPatience is how long a gateway must be silent before the advisory locks of its sessions are released. It is longer than
// for other locks, because no commit verifies advisory locks.
const advisoryPatience = 5 * time.Second

// gatewayTimeout limits the time to ask a gateway about one of its transactions.
const gatewayTimeout = time.Second

// coordinatorState implements participant.Config.Coordinator. A silent gateway has lost its leases, and the locks of its
// transactions are released too. If one of these transactions is still alive, it only has to restart.
func (c *cluster) coordinatorState(t *kv.TxnMeta, lock keys.Key) participant.CoordinatorState {
	answer := func(alive bool) participant.CoordinatorState {
		if alive {
			return participant.CoordinatorAlive
		}
		return participant.CoordinatorEnded
	}
	if t.GatewayNode == c.identity.Node {
		g := c.proc.upper.gateway.Load()
		if g == nil {
			return participant.CoordinatorUnknown
		}
		_, ok := g.db.Lookup(t.ID)
		return answer(ok)
	}
	ctx, cancel := context.WithTimeout(context.Background(), gatewayTimeout)
	defer cancel()
	alive, err := peer.Call[bool](ctx, c.dialer.Call, t.GatewayNode, callTxnAlive, t.ID)
	if err == nil && !alive {
		var now hlc.Stamp
		if now, err = peer.Call[hlc.Stamp](ctx, c.dialer.Call, t.GatewayNode, clock.Call, none{}); err == nil {
			err = c.clock.Receive(now)
		}
	}
	if err == nil {
		return answer(alive)
	}
	if _, ok := c.registry.Node(t.GatewayNode); !ok && c.registry.Refresh(ctx, c.dist) != nil {
		return participant.CoordinatorUnknown // the gateway may have just joined
	}
	// If the gateway is silent, the call was sent through other nodes (kv/rpc), and they could not reach the gateway either.
	if c.proc.upper.silent(t.GatewayNode) && !catalog.IsAdvisoryKey(lock) || c.registry.SilentFor(t.GatewayNode) > advisoryPatience {
		return participant.CoordinatorSilent
	}
	return participant.CoordinatorUnknown
}

// rangeDescriptors reads the whole range directory.
func rangeDescriptors(ctx context.Context, s *store.Store) (list []*kv.RangeDescriptor, err error) {
	err = s.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		list = append(list, d)
		return true
	})
	return list, err
}
