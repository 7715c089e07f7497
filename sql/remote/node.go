package remote

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Network connects a node with the others.
type Network struct {
	// Leaseholder returns the node that probably holds the leases of all ranges of a span, or 0 if none is known. ok is false if the ranges
	// have different leaseholders.
	Leaseholder func(keys.Span) (node keys.NodeID, ok bool)
	// Replicas filters a list of nodes, and keeps those that probably have a replica of every range of the span. A nil list stands for all
	// nodes. The function itself may be nil.
	Replicas func(nodes []keys.NodeID, span keys.Span) []keys.NodeID
	// Readers filters a list of nodes, and keeps those over which this node should spread its read-only statements (readers.go). The
	// parameter leaseholder may be 0. Only a node that stores no data spreads its reads, so the function is nil on all other nodes.
	Readers func(nodes []keys.NodeID, leaseholder keys.NodeID) []keys.NodeID
	// Exchange sends a request to Node.Serve on another node, and returns the answer. If ctx ends, Exchange cancels the call, but still
	// waits for the answer for the given grace period. The function is nil on a node without a network.
	Exchange func(ctx context.Context, to keys.NodeID, request []byte, grace time.Duration) (reply []byte, err error)
}

// Session has the parts of a session that a gateway or a remote executor uses.
type Session struct {
	State    *session.State
	Planner  *query.Planner
	Executor *query.Executor
	// CloseCursors closes the cursors, and reports whether there were any.
	CloseCursors func() bool
	// UnnamedCursors counts the cursors that routines have opened without a name.
	UnnamedCursors *int
	// Notify runs NOTIFY. TakeNotifications removes the notifications of the transaction, and returns their channels and payloads.
	Notify            func(channel, payload string) error
	TakeNotifications func() [][2]string
	// Do runs DO.
	Do func(*ast.Do) error
}

// Config configures a Node.
type Config struct {
	Network
	Shared  *session.Node
	Metrics *observe.Metrics
	// Tracer may be nil.
	Tracer observe.Tracer
	// NewRemoteExecutor logs in a remote executor. State.Close ends it.
	NewRemoteExecutor func(context.Context, session.Args) (Session, error)
}

// Node has the remote executors of a node. It is safe for concurrent use.
type Node struct {
	cfg Config
	// pools holds the reusable sessions that run statements for other nodes (remote executors). The requests of one client session always
	// go to the same pool. So they usually get an executor that already has the client's settings, and the plans of its SQL functions.
	pools    [32]pool
	profiles profiles
	// sessions counts the client sessions that have started on this node. Each session uses its number to pick a replica for its reads, so
	// consecutive sessions read from different replicas.
	sessions atomic.Uint32
}

type pool struct {
	mu sync.Mutex
	// idle lists the unused sessions for statements of other nodes (remote executors), with the most recently used one last. The map named
	// working holds the busy ones, each with the node that it serves.
	idle    []*agent
	working map[*agent]keys.NodeID
}

// idleMax limits the idle remote executors of a pool.
const idleMax = 8

// NewNode returns a Node. The caller must call CloseIdle after the last call of Serve.
func NewNode(cfg Config) *Node {
	n := &Node{cfg: cfg}
	for i := range n.pools {
		n.pools[i].working = map[*agent]keys.NodeID{}
	}
	return n
}

// NewGateway returns the gateway of a session.
func (n *Node) NewGateway(s Session) *Gateway {
	return &Gateway{Session: s, node: n, replicaChoice: n.sessions.Add(1)}
}

// Serve runs a statement, or a part of its plan, for another node (the gateway), and appends the answer to dst. It keeps no reference to
// the encoded request.
func (n *Node) Serve(ctx context.Context, gateway keys.NodeID, encoded, dst []byte) []byte {
	if len(encoded) == 0 || encoded[0] != version {
		return dst
	}
	req, c := new(request), kv.NewDecoder(bytes.Clone(encoded[1:]))
	if req.code(c); c.Done() != nil {
		return dst
	}
	snapshot := n.cfg.Shared.Catalog.Snapshot()
	if snapshot.Fingerprint(req.database) != req.fingerprint {
		return dst
	}
	p := &n.pools[(req.pid+uint32(gateway)*11)%uint32(len(n.pools))]
	a := p.take(req)
	if a != nil && a.isRenamed(snapshot) {
		a.State.Close()
		a = nil
	}
	if a == nil {
		if a = n.newRemoteExecutor(snapshot, req.login); a == nil {
			return dst
		}
	}
	p.mu.Lock()
	p.working[a] = gateway
	p.mu.Unlock()
	dst, reusable := a.serve(ctx, req, dst)
	if surplus := p.put(a, reusable); surplus != nil {
		surplus.State.Close()
	}
	return dst
}

// take removes the best idle remote executor for a request, or returns nil.
func (p *pool) take(req *request) (best *agent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.idle {
		if a.login == req.login && (best == nil || best.pid != req.pid) {
			best = a
		}
	}
	p.idle = slices.DeleteFunc(p.idle, func(a *agent) bool { return a == best })
	return best
}

// put returns a remote executor, a session that runs statements for other nodes, to the pool. The result is a session that the caller must
// close, or nil. It is the given session if that is not reusable, or the oldest idle session if the pool is full.
func (p *pool) put(a *agent, reusable bool) (surplus *agent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if delete(p.working, a); !reusable {
		return a
	}
	if p.idle = append(p.idle, a); len(p.idle) > idleMax {
		surplus = p.idle[0]
		p.idle = slices.Delete(p.idle, 0, 1)
	}
	return surplus
}

// EachRemoteExecutor calls f for each session that is currently running a statement for another node. Such a session does not begin another
// request while f runs.
func (n *Node) EachRemoteExecutor(f func(s *session.State, gateway keys.NodeID)) {
	for i := range n.pools {
		p := &n.pools[i]
		p.mu.Lock()
		for a, gateway := range p.working {
			f(a.State, gateway)
		}
		p.mu.Unlock()
	}
}

// CloseIdle closes the idle remote executors.
func (n *Node) CloseIdle() {
	for i := range n.pools {
		p := &n.pools[i]
		p.mu.Lock()
		idle := p.idle
		p.idle = nil
		p.mu.Unlock()
		for _, a := range idle {
			a.State.Close()
		}
	}
}
