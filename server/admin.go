package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/server/peer"
)

// admin executes the commands of administrators about nodes and ranges.
type admin struct {
	*cluster
	wire *pgwire.Server
	// drainRequests counts the running calls of handleDrain for this node.
	drainRequests atomic.Int32
	// drained is closed when the drain is complete.
	drained chan struct{}
}

func newAdmin(c *cluster, wire *pgwire.Server) *admin {
	a := &admin{cluster: c, wire: wire, drained: make(chan struct{})}
	a.registerCalls()
	return a
}

// nodeRequest has the id of the node that a call is about. 0 means the node that receives the call.
type nodeRequest struct {
	Node keys.NodeID `json:"node"`
}

// NodeState describes the state of a node after a call.
type NodeState struct {
	Node  keys.NodeID `json:"node"`
	State string      `json:"state"`
	// Replicas and Leases are the numbers of replicas and leases that the node still has.
	Replicas int `json:"replicas"`
	Leases   int `json:"leases"`
	// Waiting says what a drain or a decommission waits for. It is empty if there is no obstacle.
	Waiting string `json:"waiting,omitempty"`
	// Warning says which guarantee ends with a decommission. Only the first call of the command sets it.
	Warning string `json:"warning,omitempty"`
}

// drainCallTimeout limits one call of a drain. Callers repeat the call until the drain is complete.
const drainCallTimeout = 10 * time.Second

// handleDrain drains a node, which keeps running until it is stopped. It refuses the drain if the cluster would not survive the
// stop that follows.
func (a *admin) handleDrain(ctx context.Context, req nodeRequest) (NodeState, error) {
	if req.Node != 0 && req.Node != a.identity.Node {
		if _, err := a.peers.StoreOf(req.Node); err != nil {
			return NodeState{}, err
		}
		return peer.Call[NodeState](ctx, a.dialer.Call, req.Node, callNodeDrain, req)
	}
	if !a.proc.ready.Load() {
		return NodeState{}, peer.ErrStarting
	}
	// The node counts itself out before it asks. Otherwise, two nodes that drain at once could each rely on the other.
	a.drainRequests.Add(1)
	defer a.drainRequests.Add(-1)
	if a.sharesData() && !a.proc.draining.Load() {
		if err := a.checkStop(ctx, a.identity.Node); err != nil {
			return NodeState{}, fmt.Errorf("%s cannot be drained: %w", a.identity.Node, err)
		}
	}
	if err := a.registry.SetState(ctx, a.dist, a.identity.Node, liveness.Draining); err != nil {
		return NodeState{}, err
	}
	if !a.proc.draining.Load() {
		auditAction(a.proc.auditLog(), "node drain", a.identity.Node)
	}
	_ = a.tellNodes(ctx) // ignore the error: a node that does not answer reads the states later
	waitCtx, cancel := context.WithTimeout(ctx, drainCallTimeout)
	defer cancel()
	unfinished := a.awaitDrain(waitCtx)
	reply, err := a.nodeState(ctx, a.identity.Node)
	if unfinished != nil {
		reply.Waiting = fmt.Sprintf("%d sessions and %d leases are left", a.wire.Connections(), reply.Leases)
	}
	return reply, err
}

// decommissionRequest asks to begin or to continue the decommission of a node.
type decommissionRequest struct {
	nodeRequest
	// Begun means that the caller has begun the decommission. It is not begun again if somebody has taken it back.
	Begun bool `json:"begun,omitempty"`
}

// handleDecommission starts to move all replicas away from a node. Callers repeat the call. When the node has no replicas left,
// handleDecommission marks it as decommissioned.
//
// It refuses the decommission if the other nodes cannot take the replicas. If another node fails later, the decommission
// continues. Replicas without another place then stay, and the reply says what is missing.
func (a *admin) handleDecommission(ctx context.Context, req decommissionRequest) (reply NodeState, err error) {
	id := req.Node
	if id == 0 {
		return reply, errors.New("name the node to decommission")
	}
	if err := a.registry.Refresh(ctx, a.dist); err != nil {
		return reply, err
	}
	rec, ok := a.registry.Node(id)
	if !ok {
		return reply, fmt.Errorf("%s: %w", id, liveness.ErrUnknownNode)
	}
	if rec.State == liveness.Decommissioned {
		return a.nodeState(ctx, id)
	}
	if rec.Gateway {
		return reply, fmt.Errorf("%s is a gateway node: stop it, and it leaves the cluster by itself", id)
	}
	if rec.State != liveness.Decommissioning {
		if req.Begun {
			return reply, fmt.Errorf("the decommission of %s has been taken back", id)
		}
		obstacle := a.checkDecommission(rec.Store)
		if obstacle == nil {
			// Another node may be decommissioned at the same time. Write the state first and then check, so that each sees the
			// other's state.
			if err := a.setState(ctx, id, liveness.Decommissioning); err != nil {
				return reply, err
			}
			obstacle = a.checkDecommission(rec.Store)
			if obstacle != nil {
				if err := a.setState(ctx, id, rec.State); err != nil {
					return reply, err
				}
			}
		}
		if obstacle != nil {
			return reply, fmt.Errorf("%s cannot be decommissioned: %w", id, obstacle)
		}
		auditAction(a.proc.auditLog(), "node decommission", id)
	}
	reply, err = a.continueDecommission(ctx, rec)
	if !req.Begun {
		reply.Warning = a.unsatisfiedPolicies()
	}
	return reply, err
}

// continueDecommission marks a node that is being decommissioned as decommissioned, if it has no replicas left.
func (a *admin) continueDecommission(ctx context.Context, rec liveness.Record) (reply NodeState, err error) {
	id, obstacle := rec.Node, a.checkDecommission(rec.Store)
	// Until every node knows the new state, one of them may still place replicas on the node that is being decommissioned.
	known := a.tellNodes(ctx)
	held := true
	if known == nil {
		if held, err = a.store.Holds(ctx, id, a.peers.IsDown(id)); err != nil {
			return reply, err
		}
	}
	if !held {
		if err := a.setState(ctx, id, liveness.Decommissioned); err != nil {
			return reply, err
		}
		_ = a.tellNodes(ctx) // ignore the error: a node that does not answer reads the states later
	}
	reply, err = a.nodeState(ctx, id)
	obstacle = cmp.Or(obstacle, known)
	if obstacle != nil && reply.State != liveness.Decommissioned.String() {
		reply.Waiting = obstacle.Error()
	}
	return reply, err
}

// setState writes the wanted state of a node, and then refreshes this node's registry.
func (a *admin) setState(ctx context.Context, id keys.NodeID, st liveness.State) error {
	if err := a.registry.SetState(ctx, a.dist, id, st); err != nil {
		return err
	}
	return a.registry.Refresh(ctx, a.dist)
}

// tellNodes makes the other nodes refresh their registries, so that they know a new state. It returns an error if one does not
// answer, unless it is down.
func (a *admin) tellNodes(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peer.Timeout)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	for _, s := range a.registry.Snapshot() {
		if s.Node == a.identity.Node || s.Down || s.State == liveness.Decommissioned {
			continue
		}
		group.Go(func() error {
			if _, err := peer.Call[none](ctx, a.dialer.Call, s.Node, callNodesChanged, none{}); err != nil {
				return fmt.Errorf("%s does not answer", s.Node)
			}
			return nil
		})
	}
	return group.Wait()
}

// handleNodesChanged refreshes this node's registry.
func (a *admin) handleNodesChanged(ctx context.Context, _ none) (none, error) {
	return none{}, a.registry.Refresh(ctx, a.dist)
}

// handleRecommission cancels a decommission that has not finished. It cannot undo a drain: a drained node refuses clients until
// it is restarted.
func (a *admin) handleRecommission(ctx context.Context, req nodeRequest) (NodeState, error) {
	id := cmp.Or(req.Node, a.identity.Node)
	if err := a.registry.Refresh(ctx, a.dist); err != nil {
		return NodeState{}, err
	}
	if rec, ok := a.registry.Node(id); ok && rec.State == liveness.Draining {
		return NodeState{}, fmt.Errorf("%s is drained: restart it to bring it back", id)
	}
	if err := a.setState(ctx, id, liveness.Live); err != nil {
		return NodeState{}, err
	}
	auditAction(a.proc.auditLog(), "node recommission", id)
	_ = a.tellNodes(ctx) // ignore the error: a node that does not answer reads the states later
	return a.nodeState(ctx, id)
}

func (a *admin) nodeState(ctx context.Context, id keys.NodeID) (NodeState, error) {
	rec, ok := a.registry.Node(id)
	if !ok {
		return NodeState{}, fmt.Errorf("%s: %w", id, liveness.ErrUnknownNode)
	}
	replicas, err := a.store.ReplicasOn(ctx, id)
	if err != nil {
		return NodeState{}, err
	}
	r := NodeState{Node: id, State: rec.State.String(), Replicas: replicas}
	if id == a.identity.Node {
		r.Leases = int(a.store.Metrics().Leases.Load())
	} else {
		for _, s := range a.registry.Snapshot() {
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
func (a *admin) handleRange(ctx context.Context, req rangeRequest) (*store.AdminReply, error) {
	switch req.Verb {
	case store.VerbSplit, store.VerbMerge, store.VerbMove, store.VerbTransferLease, store.VerbGC, store.VerbCheck, store.VerbInfo:
	default:
		return nil, fmt.Errorf("unknown operation %q", req.Verb)
	}
	admin := &store.AdminRequest{Verb: req.Verb, Range: req.Range, Key: req.Key}
	var err error
	if admin.From, err = a.peers.StoreOf(req.From); err != nil {
		return nil, err
	}
	if admin.Store, err = a.peers.StoreOf(req.To); err != nil {
		return nil, err
	}
	if req.Range == 0 {
		return a.askAtKey(ctx, admin)
	}
	var desc *kv.RangeDescriptor
	if err := a.store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		if d.RangeID == req.Range {
			desc = d
		}
		return desc == nil
	}); err != nil {
		return nil, err
	}
	if desc == nil {
		return nil, fmt.Errorf("there is no range %s", req.Range)
	}
	return store.AskLeader(ctx, desc, admin, a.adminAt)
}

// directoryPause is the time in which a split or a merge usually reaches the range directory.
const directoryPause = 50 * time.Millisecond

// askAtKey sends a request to the leaseholder of the range that has req.Key. It follows a split or a merge of this range.
func (a *admin) askAtKey(ctx context.Context, req *store.AdminRequest) (reply *store.AdminReply, failure error) {
	for asked := (*kv.RangeDescriptor)(nil); ; {
		desc, err := a.store.DirectoryRow(ctx, req.Key)
		switch {
		case err != nil:
			return nil, err
		case desc == nil: // the directory has only one half of a split
		case asked != nil && desc.RangeID == asked.RangeID && bytes.Equal(desc.End, asked.End) && (failure != nil || covers(reply, req)):
			return reply, failure
		default:
			asked, req.Range = desc, desc.RangeID
			reply, failure = store.AskLeader(ctx, desc, req, a.adminAt)
			if failure == nil && covers(reply, req) && len(reply.Silent) == 0 {
				return reply, nil
			}
		}
		if err := kv.Sleep(ctx, directoryPause); err != nil {
			return nil, cmp.Or(failure, err)
		}
	}
}

// covers reports whether the range that has answered a VerbCheck still had the key of the request. It is true for all other verbs.
func covers(reply *store.AdminReply, req *store.AdminRequest) bool {
	return req.Verb != store.VerbCheck || reply.Ranges[0].Desc.Contains(req.Key)
}

// adminAt sends an administrative request to a node, which may be this one.
func (c *cluster) adminAt(ctx context.Context, id keys.NodeID, req *store.AdminRequest) (*store.AdminReply, error) {
	if id == c.identity.Node {
		return c.store.Admin(ctx, req)
	}
	return c.dialer.Admin(ctx, id, req)
}

// decommissionPoll is how often finishDecommission checks whether replicas are left.
const decommissionPoll = time.Second

// finishDecommission continues a decommission until it is complete or taken back. So the operator may close the console.
func (a *admin) finishDecommission(ctx context.Context, id keys.NodeID) {
	for kv.Sleep(ctx, decommissionPoll) == nil {
		if a.registry.Refresh(ctx, a.dist) != nil {
			continue
		}
		rec, _ := a.registry.Node(id)
		if rec.State != liveness.Decommissioning {
			return
		}
		_, _ = a.continueDecommission(ctx, rec) // the next round tries again
	}
}
