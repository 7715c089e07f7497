package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/store"
)

// nodeRequest has the id of the node that a call is about. 0 means the node that receives the call.
type nodeRequest struct {
	Node keys.NodeID `json:"node"`
}

// nodeReply describes the state of a node after a call.
type nodeReply struct {
	Node  keys.NodeID `json:"node"`
	State string      `json:"state"`
	// Replicas and Leases are the numbers of replicas and leases that the node still has.
	Replicas int `json:"replicas"`
	Leases   int `json:"leases"`
	// Waiting says what a drain or a decommission waits for. It is empty if there is no obstacle.
	Waiting string `json:"waiting,omitempty"`
}

// drainCallTimeout limits one call of a drain. Callers repeat the call until the drain is complete.
const drainCallTimeout = 10 * time.Second

// handleDrain drains a node, which keeps running until it is stopped. It refuses the drain if the cluster would not survive the
// stop that follows.
func (n *Node) handleDrain(ctx context.Context, req nodeRequest) (nodeReply, error) {
	if req.Node != 0 && req.Node != n.identity.Node {
		if _, err := n.storeOf(req.Node); err != nil {
			return nodeReply{}, err
		}
		return call[nodeReply](ctx, n.dialer, req.Node, callNodeDrain, req)
	}
	if !n.ready.Load() {
		return nodeReply{}, errStarting
	}
	if !n.alone() && !n.draining.Load() {
		if err := n.registry.Refresh(ctx, n.dist); err != nil {
			return nodeReply{}, err
		}
		if err := n.store.CheckStop(ctx); err != nil {
			return nodeReply{}, fmt.Errorf("%s cannot be drained: %w", n.identity.Node, err)
		}
	}
	if err := n.registry.SetState(ctx, n.dist, n.identity.Node, liveness.Draining); err != nil {
		return nodeReply{}, err
	}
	if !n.draining.Load() {
		n.auditAction("node drain", n.identity.Node)
	}
	_ = n.tellNodes(ctx) // ignore the error: a node that does not answer reads the states later
	waitCtx, cancel := context.WithTimeout(ctx, drainCallTimeout)
	defer cancel()
	unfinished := n.Drain(waitCtx)
	reply, err := n.nodeReply(ctx, n.identity.Node)
	if unfinished != nil {
		reply.Waiting = fmt.Sprintf("%d sessions and %d leases are left", n.wire.Connections(), reply.Leases)
	}
	return reply, err
}

// handleDecommission starts to move all replicas away from a node. Callers repeat the call. When the node has no replicas left,
// handleDecommission marks it as decommissioned.
//
// It refuses the decommission if the other nodes cannot take the replicas. If another node fails later, the decommission
// continues. Replicas without another place then stay, and the reply says what is missing.
func (n *Node) handleDecommission(ctx context.Context, req nodeRequest) (reply nodeReply, err error) {
	id := req.Node
	if id == 0 {
		return reply, errors.New("name the node to decommission")
	}
	if err := n.registry.Refresh(ctx, n.dist); err != nil {
		return reply, err
	}
	rec, ok := n.registry.Node(id)
	if !ok {
		return reply, fmt.Errorf("%s: %w", id, liveness.ErrUnknownNode)
	}
	if rec.State == liveness.Decommissioned {
		return n.nodeReply(ctx, id)
	}
	if rec.State != liveness.Decommissioning {
		obstacle := n.checkDecommission(rec.Store)
		if obstacle == nil {
			// Another node may be decommissioned at the same time. Write the state first and then check, so that each sees the
			// other's state.
			if err := n.setState(ctx, id, liveness.Decommissioning); err != nil {
				return reply, err
			}
			if obstacle = n.checkDecommission(rec.Store); obstacle != nil {
				if err := n.setState(ctx, id, rec.State); err != nil {
					return reply, err
				}
			}
		}
		if obstacle != nil {
			return reply, fmt.Errorf("%s cannot be decommissioned: %w", id, obstacle)
		}
		n.auditAction("node decommission", id)
	}
	return n.continueDecommission(ctx, rec)
}

// continueDecommission marks a node that is being decommissioned as decommissioned, if it has no replicas left.
func (n *Node) continueDecommission(ctx context.Context, rec liveness.Record) (reply nodeReply, err error) {
	id, obstacle := rec.Node, n.checkDecommission(rec.Store)
	// Until every node knows the new state, one of them may still place replicas on the node that is being decommissioned.
	known := n.tellNodes(ctx)
	held := true
	if known == nil {
		if held, err = n.store.Holds(ctx, id, n.isDown(id)); err != nil {
			return reply, err
		}
	}
	if !held {
		if err := n.setState(ctx, id, liveness.Decommissioned); err != nil {
			return reply, err
		}
		_ = n.tellNodes(ctx) // ignore the error: a node that does not answer reads the states later
	}
	reply, err = n.nodeReply(ctx, id)
	if reply.State != liveness.Decommissioned.String() {
		if obstacle == nil {
			obstacle = known
		}
		if obstacle != nil {
			reply.Waiting = obstacle.Error()
		}
	}
	return reply, err
}

func (n *Node) isDown(id keys.NodeID) bool {
	return slices.ContainsFunc(n.registry.Snapshot(), func(s liveness.Status) bool { return s.Node == id && s.Down })
}

// setState writes the wanted state of a node, and then refreshes this node's registry.
func (n *Node) setState(ctx context.Context, id keys.NodeID, st liveness.State) error {
	if err := n.registry.SetState(ctx, n.dist, id, st); err != nil {
		return err
	}
	return n.registry.Refresh(ctx, n.dist)
}

// tellNodes makes the other nodes refresh their registries, so that they know a new state. It returns an error if one does not
// answer, unless it is down.
func (n *Node) tellNodes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range n.registry.Snapshot() {
		if s.Node == n.identity.Node || s.Down || s.State == liveness.Decommissioned {
			continue
		}
		group.Go(func() error {
			if _, err := call[none](ctx, n.dialer, s.Node, callNodesChanged, none{}); err != nil {
				return fmt.Errorf("%s does not answer", s.Node)
			}
			return nil
		})
	}
	return group.Wait()
}

// handleNodesChanged refreshes this node's registry.
func (n *Node) handleNodesChanged(ctx context.Context, _ none) (none, error) {
	return none{}, n.registry.Refresh(ctx, n.dist)
}

// handleRecommission cancels a decommission that has not finished. It cannot undo a drain: a drained node refuses clients until
// it is restarted.
func (n *Node) handleRecommission(ctx context.Context, req nodeRequest) (nodeReply, error) {
	id := req.Node
	if id == 0 {
		id = n.identity.Node
	}
	if err := n.registry.Refresh(ctx, n.dist); err != nil {
		return nodeReply{}, err
	}
	if rec, ok := n.registry.Node(id); ok && rec.State == liveness.Draining {
		return nodeReply{}, fmt.Errorf("%s is drained: restart it to bring it back", id)
	}
	if err := n.setState(ctx, id, liveness.Live); err != nil {
		return nodeReply{}, err
	}
	n.auditAction("node recommission", id)
	_ = n.tellNodes(ctx) // ignore the error: a node that does not answer reads the states later
	return n.nodeReply(ctx, id)
}

func (n *Node) nodeReply(ctx context.Context, id keys.NodeID) (nodeReply, error) {
	rec, ok := n.registry.Node(id)
	if !ok {
		return nodeReply{}, fmt.Errorf("%s: %w", id, liveness.ErrUnknownNode)
	}
	replicas, err := n.store.ReplicasOn(ctx, id)
	if err != nil {
		return nodeReply{}, err
	}
	r := nodeReply{Node: id, State: rec.State.String(), Replicas: replicas}
	if id == n.identity.Node {
		r.Leases = int(n.store.Metrics().Leases.Load())
	} else {
		for _, s := range n.registry.Snapshot() {
			if s.Node == id {
				r.Leases = int(s.Load.Leases)
			}
		}
	}
	return r, nil
}

// rangeRequest is an operation on a range. It identifies nodes, where store.AdminRequest identifies stores.
type rangeRequest struct {
	Verb  store.Verb   `json:"verb"`
	Range keys.RangeID `json:"range"`
	Key   keys.Key     `json:"key,omitempty"`
	From  keys.NodeID  `json:"from,omitempty"`
	To    keys.NodeID  `json:"to,omitempty"`
}

// handleRange sends an operation to the leaseholder of a range.
func (n *Node) handleRange(ctx context.Context, req rangeRequest) (*store.AdminReply, error) {
	switch req.Verb {
	case store.VerbSplit, store.VerbMerge, store.VerbMove, store.VerbTransferLease, store.VerbGC, store.VerbCheck, store.VerbInfo:
	default:
		return nil, fmt.Errorf("unknown operation %q", req.Verb)
	}
	admin := &store.AdminRequest{Verb: req.Verb, Range: req.Range, Key: req.Key}
	var err error
	if admin.From, err = n.storeOf(req.From); err != nil {
		return nil, err
	}
	if admin.Store, err = n.storeOf(req.To); err != nil {
		return nil, err
	}
	var desc *kv.RangeDescriptor
	if req.Range == 0 {
		desc, err = n.store.DirectoryRow(ctx, req.Key)
	} else {
		err = n.store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
			if d.RangeID == req.Range {
				desc = d
			}
			return desc == nil
		})
	}
	if err != nil {
		return nil, err
	}
	if desc == nil {
		return nil, fmt.Errorf("there is no range %s", req.Range)
	}
	admin.Range = desc.RangeID
	return store.AskLeader(ctx, desc, admin, n.adminAt)
}

// adminAt sends an administrative request to a node, which may be this one.
func (n *Node) adminAt(ctx context.Context, id keys.NodeID, req *store.AdminRequest) (*store.AdminReply, error) {
	if id == n.identity.Node {
		return n.store.Admin(ctx, req)
	}
	return n.dialer.Admin(ctx, id, req)
}

// storeOf returns the store of a node. For node 0, it returns store 0.
func (n *Node) storeOf(id keys.NodeID) (keys.StoreID, error) {
	if id == 0 {
		return 0, nil
	}
	rec, ok := n.registry.Node(id)
	if !ok {
		return 0, fmt.Errorf("%s: %w", id, liveness.ErrUnknownNode)
	}
	return rec.Store, nil
}
