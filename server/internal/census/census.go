// Package census enforces CONNECTION LIMIT across the nodes of a cluster.
//
// A role with CONNECTION LIMIT 10 may have six sessions on n1 and four on n2, so no node can decide about the next log-in alone. Asking all
// nodes would make log-ins slow in a large cluster. Instead, one node counts for all: the live node with the lowest ID. Each log-in
// of a limited role or database costs two calls.
//
// The other nodes send their session counts to the counting node at each such log-in and log-out, and once a second. They report only the
// roles and databases that have a limit. So when a limit is new, the counting node asks all nodes once for their counts. It stores nothing
// on disk, and forgets the counts of a node that has gone silent. Concurrent log-ins may exceed a limit, as in PostgreSQL.
package census

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/catalog"
)

// These are the names of the RPCs of this package. The comments show their types as "request -> reply".
const (
	CallCount  = "census.count"  // Request -> Counts
	CallReport = "census.report" // -> Report
)

const (
	reportEvery = time.Second
	reportLife  = 3 * reportEvery
)

// Counts maps the id of a role or database to its number of sessions.
type Counts = map[catalog.ID]int32

// Report contains one node's session counts for the roles and databases that have a connection limit.
type Report struct {
	Node   keys.NodeID
	At     hlc.Timestamp
	Counts Counts
	// arrived is the time at which this report reached the node that counts the sessions of the cluster. It is a reading of that node's
	// monotonic clock (hlc.Clock.Elapsed).
	arrived int64
}

// Request is the message from a node to the node that counts sessions for the whole cluster. It reports the sender's sessions, and asks how
// many sessions the other nodes have.
type Request struct {
	Report
	// Limited names the roles and databases whose session counts the sender wants. It maps each id to the version of its descriptor, so
	// that the counting node notices a new limit.
	Limited map[catalog.ID]uint32
}

// Census is one node's part in counting sessions across the cluster. It is safe for concurrent use.
type Census struct {
	peers   *peer.Set
	clock   *hlc.Clock
	local   func() Counts
	changed chan struct{}

	mu      sync.Mutex
	reports map[keys.NodeID]Report
	// known is used only on the node that counts sessions for the whole cluster. When that node first learns that a role or database has a
	// connection limit, it asks all nodes for their session counts. The map holds the roles and databases for which it has asked. Each
	// value is the version of the descriptor, so that the node asks again after the limit has changed.
	known map[catalog.ID]uint32
}

// New returns a Census. The callback must return a new map with this node's session counts for the roles and databases that have a
// connection limit. The caller must call Run.
func New(peers *peer.Set, clock *hlc.Clock, local func() Counts) *Census {
	return &Census{peers: peers, clock: clock, local: local, changed: make(chan struct{}, 1), reports: map[keys.NodeID]Report{}, known: map[catalog.ID]uint32{}}
}

// Changed makes Run send a new report at once. Call it when a session of a role or database with a connection limit has begun, has ended or
// was refused.
func (c *Census) Changed() {
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// Run sends this node's session counts to the node that counts sessions for the whole cluster. It does so once a second and after each
// change, until ctx ends. It sends no periodic reports while none of this node's sessions is subject to a connection limit.
func (c *Census) Run(ctx context.Context) {
	for due := false; ; {
		select {
		case <-tick.After(reportEvery):
		case <-c.changed:
			due = true
		case <-ctx.Done():
			return
		}
		if !c.peers.Registry.Alone() {
			r, counter := c.Report(), c.findCounter()
			if due || len(r.Counts) > 0 {
				_, _ = c.send(ctx, counter, Request{Report: r}) // the next report follows soon
			}
			due = len(r.Counts) > 0
		}
	}
}

// Report answers CallReport.
func (c *Census) Report() Report {
	return Report{Node: c.peers.Self, At: c.clock.Now(), Counts: c.local()}
}

// Others returns how many sessions the other nodes have for the given roles and databases. It is called during a log-in, to check
// connection limits. The request also tells the node that keeps the cluster-wide counts about the new session, although the log-in may
// still be refused. So the caller must call Changed afterwards, which sends the true counts.
func (c *Census) Others(ctx context.Context, limited map[catalog.ID]uint32) Counts {
	if c.peers.Registry.Alone() {
		return nil
	}
	req := Request{c.Report(), limited}
	for id := range limited {
		req.Counts[id]++
	}
	counts, err := c.send(ctx, c.findCounter(), req)
	if err != nil {
		c.askAll(ctx)
		return c.sum(&req)
	}
	return counts
}

// findCounter returns the node that counts sessions for the whole cluster: the live node with the lowest id. If that is another node, the
// counts that this node has collected earlier get no more updates. So findCounter marks them as unknown (Census.known). If this node
// becomes the counting node again, it then asks all nodes for fresh counts.
func (c *Census) findCounter() keys.NodeID {
	live := c.peers.Others(func(s liveness.Status) bool { return s.Supports && s.State != liveness.Decommissioned })
	counter := slices.Min(append(live, c.peers.Self))
	if len(live) == 0 {
		// No other node supports this node, for example because this node's disk hangs. The others then choose the counting node among
		// themselves. This node must report there too, even if its own id is lower. Otherwise a role could use its limit twice.
		if heard := c.peers.Others(func(s liveness.Status) bool { return s.Alive && s.State != liveness.Decommissioned }); len(heard) > 0 {
			counter = slices.Min(heard)
		}
	}
	if counter != c.peers.Self {
		c.mu.Lock()
		defer c.mu.Unlock()
		clear(c.known)
	}
	return counter
}

func (c *Census) send(ctx context.Context, counter keys.NodeID, req Request) (Counts, error) {
	if counter == c.peers.Self {
		return c.Count(ctx, req)
	}
	return peer.CallWithin[Counts](ctx, 2*peer.Timeout, c.peers.Send, counter, CallCount, req)
}

// Count answers CallCount.
func (c *Census) Count(ctx context.Context, req Request) (Counts, error) {
	if !c.knows(req.Limited) {
		if c.askAll(ctx); ctx.Err() != nil {
			return nil, ctx.Err()
		}
		c.mu.Lock()
		maps.Copy(c.known, req.Limited)
		delete(c.reports, req.Node) // its answer is later than its request, but lacks the new session
		c.mu.Unlock()
	}
	c.note(req.Report)
	return c.sum(&req), nil
}

func (c *Census) knows(limited map[catalog.ID]uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, version := range limited {
		if v, ok := c.known[id]; !ok || v < version {
			return false
		}
	}
	return true
}

func (c *Census) askAll(ctx context.Context) {
	c.note(c.Report())
	peer.Ask(ctx, c.peers, c.peers.Live(), peer.Timeout, CallReport, peer.None{}, func(_ keys.NodeID, r Report) { c.note(r) })
}

func (c *Census) note(r Report) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.arrived = c.clock.Elapsed(); r.At >= c.reports[r.Node].At {
		c.reports[r.Node] = r
	}
}

func (c *Census) sum(req *Request) Counts {
	c.mu.Lock()
	defer c.mu.Unlock()
	sum, oldest := Counts{}, c.clock.Elapsed()-reportLife.Microseconds()
	for id := range req.Limited {
		for node, r := range c.reports {
			if node != req.Node && r.arrived >= oldest {
				sum[id] += r.Counts[id]
			}
		}
	}
	return sum
}
