package peer

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
)

// Set is the cluster as one node sees it. It is safe for concurrent use.
type Set struct {
	Self     keys.NodeID
	Registry *liveness.Registry
	Send     Transport[keys.NodeID]
	// Silent reports whether the heartbeats of a node have stopped. If Silent is set, Live and AddLive include the silent nodes, because
	// perhaps only their links to this node are broken. Send reaches such a node through other nodes. If the node is really dead, Send fails
	// after a round trip. May be nil.
	Silent func(keys.NodeID) bool
}

// Others returns the other nodes whose status satisfies a condition.
func (p *Set) Others(cond func(liveness.Status) bool) (nodes []keys.NodeID) {
	for _, s := range p.Registry.Snapshot() {
		if s.Node != p.Self && cond(s) {
			nodes = append(nodes, s.Node)
		}
	}
	return nodes
}

// Live returns the other nodes that are alive and not decommissioned. See also Set.Silent.
func (p *Set) Live() []keys.NodeID { return p.AddLive(nil) }

// LiveWithData returns the other nodes that are alive, not decommissioned, and not gateway nodes.
func (p *Set) LiveWithData() []keys.NodeID {
	return p.Others(func(s liveness.Status) bool { return s.Alive && s.State != liveness.Decommissioned && !s.Gateway })
}

// AddLive adds the other live nodes to a list.
func (p *Set) AddLive(out []keys.NodeID) []keys.NodeID {
	for _, s := range p.Registry.Snapshot() {
		live := s.Alive || p.Silent != nil && p.Silent(s.Node)
		if s.Node != p.Self && live && s.State != liveness.Decommissioned && !slices.Contains(out, s.Node) {
			out = append(out, s.Node)
		}
	}
	return out
}

// OtherAddrs returns the addresses of the other nodes of the cluster.
func (p *Set) OtherAddrs() []string {
	var addrs []string
	for _, id := range p.Registry.Nodes() {
		if addr, ok := p.Registry.NodeAddr(id); ok && id != p.Self {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// IsDown reports whether a node is known to be down.
func (p *Set) IsDown(id keys.NodeID) bool {
	return slices.ContainsFunc(p.Registry.Snapshot(), func(s liveness.Status) bool { return s.Node == id && s.Down })
}

// StoreOf returns the store of a node. For node 0, it returns store 0.
func (p *Set) StoreOf(id keys.NodeID) (keys.StoreID, error) {
	if id == 0 {
		return 0, nil
	}
	rec, ok := p.Registry.Node(id)
	if !ok {
		return 0, fmt.Errorf("%s: %w", id, liveness.ErrUnknownNode)
	}
	return rec.Store, nil
}

// IsGone reports whether a node is decommissioned, or has no liveness record in this node's registry.
func (p *Set) IsGone(id keys.NodeID) bool {
	rec, ok := p.Registry.Node(id)
	return !ok || rec.State == liveness.Decommissioned
}

// IsDecommissioned reports whether a node is known to be decommissioned.
func (p *Set) IsDecommissioned(id keys.NodeID) bool {
	rec, _ := p.Registry.Node(id)
	return rec.State == liveness.Decommissioned
}
