package locktable

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tick"
)

// DefaultProbeAfter is how long a transaction waits before it searches for deadlocks that involve other processes. Nearly all
// waits are shorter. A deadlock must be resolved within one second, so the delay must be much less than that.
const DefaultProbeAfter = 100 * time.Millisecond

// maxPath is the maximum length of a probe's path. A longer cycle is found by another transaction in it, or ends with a lock
// timeout.
const maxPath = 64

// GraphConfig configures a Graph.
type GraphConfig struct {
	// Node is this process.
	Node keys.NodeID
	// Prober sends probes to other processes. It is nil if there are none.
	Prober Prober
	// ProbeAfter replaces DefaultProbeAfter if it is not zero.
	ProbeAfter time.Duration
	// TableLocks has the keys that stand for whole tables. A wait for one of them sends its first probe at once. Such waits are
	// rare, and a deadlock among them stops all users of the table.
	TableLocks keys.Span
	// MaxLocks is the maximum number of locks in all Tables together. Zero means DefaultMaxLocks.
	MaxLocks int
	// Time is the clock for lock timeouts.
	Time *tick.Clock
}

// LockBytes is the approximate memory of a lock, in bytes.
const LockBytes = 250

// DefaultMaxLocks locks need 64 MB.
const DefaultMaxLocks = 1 << 18

// Prober sends deadlock probes to other processes. Its methods must not block for long. A lost message only delays the detection
// until the next probe.
type Prober interface {
	// Probe passes p to Graph.HandleProbe in each process in which target may wait. The gateway of target knows where it has sent
	// requests.
	Probe(ctx context.Context, target *kv.TxnMeta, p *Probe) error
	// Victim passes v to Graph.HandleVictim on a node.
	Victim(ctx context.Context, node keys.NodeID, v *Victim) error
}

// Edge is one wait: the transaction Waiter waits on Node for Key, and its Siblings cannot continue either.
type Edge struct {
	Waiter  kv.TxnID
	StartTS uint64 // start timestamp of Waiter
	Gateway keys.NodeID
	Key     keys.Key
	Node    keys.NodeID
	WaitSeq uint64

	Siblings []kv.TxnID `json:",omitempty"`
	Yields   []keys.Key `json:",omitempty"` // as in Blocker
	// Queued means that no holder conflicts with Waiter, which only waits for earlier requests. It is also set for
	// Blocker.Tentative.
	Queued bool `json:",omitempty"`
}

// ErrYield ends a wait in Graph.Await if the transactions that queue behind it are part of a cycle. The waiter should let them pass,
// and then wait again.
var ErrYield = errors.New("locktable: the queue behind the wait is part of a cycle")

// victimOf chooses the wait that ends a cycle. It prefers waits that can yield, because they need no abort (Waiter.yield). Its
// first choice is the oldest wait that is Queued. The second is the youngest wait that can let its queue pass. Otherwise it
// chooses the youngest of all.
func victimOf(cycle []Edge) (at int, yield bool) {
	for i, e := range cycle {
		if e.Queued && (!yield || younger(cycle[at], e)) {
			at, yield = i, true
		}
	}
	if yield {
		return at, true
	}
	for i, e := range cycle {
		behind := cycle[(i+len(cycle)-1)%len(cycle)]
		yields := slices.ContainsFunc(e.Yields, func(k keys.Key) bool { return bytes.Equal(k, behind.Key) })
		if i == 0 || yields && !yield || yields == yield && younger(e, cycle[at]) {
			at, yield = i, yields
		}
	}
	return at, yield
}

// holdsUp reports whether the transaction id cannot continue because of this wait.
func (e *Edge) holdsUp(id kv.TxnID) bool {
	return id == e.Waiter || len(e.Siblings) > 0 && slices.Contains(e.Siblings, id)
}

// Probe follows the edges of the waits-for graph that leave a process. Path begins with the wait that has started the probe.
type Probe struct{ Path []Edge }

// Victim says which wait must end to break a deadlock.
type Victim struct {
	Edge Edge
	Path []Edge
	// Yield means that the wait ends without an abort (Waiter.yield).
	Yield bool `json:",omitempty"`
}

// Graph is the waits-for graph of a process. It has the transactions that wait in any Table or in Await. The edges are not
// stored: they follow from the queues. A session that holds advisory locks has several transactions. While one of them waits, its
// siblings count as waiting too. Graph is safe for concurrent use.
type Graph struct {
	cfg   GraphConfig
	locks atomic.Int64 // number of locks in all Tables
	mu    struct {
		sync.Mutex
		waits map[kv.TxnID][]*Waiter // the keys are the waiting transaction and its siblings
		seq   uint64
	}
}

// NewGraph returns an empty Graph.
func NewGraph(cfg GraphConfig) *Graph {
	cfg.ProbeAfter = cmp.Or(cfg.ProbeAfter, DefaultProbeAfter)
	cfg.MaxLocks = cmp.Or(cfg.MaxLocks, DefaultMaxLocks)
	g := &Graph{cfg: cfg}
	g.mu.waits = make(map[kv.TxnID][]*Waiter)
	return g
}

// Locks returns the number of locks in all Tables.
func (g *Graph) Locks() int { return int(g.locks.Load()) }

// An eighth of MaxLocks is reserved for transactions with fewer than fewLocks locks in a Table. So no transaction can take all
// locks.
const fewLocks = 64

// full reports whether a transaction that has this number of locks in a Table can take no more.
func (g *Graph) full(held int) bool {
	most := g.cfg.MaxLocks
	if held >= fewLocks {
		most -= most / 8
	}
	return g.locks.Load() >= int64(most)
}

func (g *Graph) fullError() error {
	return &kv.TooLargeError{What: "lock table", Size: g.locks.Load(), Limit: int64(g.cfg.MaxLocks), Unit: "locks"}
}

// Waiting reports whether the transaction or one of its siblings waits in this process.
func (g *Graph) Waiting(id kv.TxnID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.mu.waits[id]) > 0
}

// Await calls wait and returns its error. During this call, txn waits for something other than a lock of a Table. blockers
// returns the transactions for which txn waits. Other goroutines call blockers at any time, so it must not block. If txn is
// chosen to break a deadlock, the context of wait ends, and Await returns a *kv.DeadlockError.
func (g *Graph) Await(ctx context.Context, txn *kv.TxnMeta, blockers func() []Blocker, wait func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &Waiter{id: txn.ID, siblings: txn.Siblings, age: *txn, awaited: blockers, cancel: cancel}
	g.add(w)
	var probes sync.WaitGroup
	probes.Go(func() {
		for after := g.cfg.ProbeAfter; ; after *= 2 {
			timer := time.NewTimer(after)
			select {
			case <-timer.C:
				g.probe(ctx, w)
			case <-ctx.Done():
				timer.Stop()
				return
			}
		}
	})
	err := wait(ctx)
	g.remove(w)
	if deadlock, ok := errors.AsType[*kv.DeadlockError](context.Cause(ctx)); ok && err != nil {
		err = deadlock
	}
	cancel(nil)
	probes.Wait()
	return err
}

func (g *Graph) add(w *Waiter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.seq++
	w.waitSeq, w.since = g.mu.seq, time.Now()
	g.mu.waits[w.id] = append(g.mu.waits[w.id], w)
	for _, id := range w.siblings {
		g.mu.waits[id] = append(g.mu.waits[id], w)
	}
}

func (g *Graph) remove(w *Waiter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.removeLocked(w, w.id)
	for _, id := range w.siblings {
		g.removeLocked(w, id)
	}
}

func (g *Graph) removeLocked(w *Waiter, id kv.TxnID) {
	l := g.mu.waits[id]
	if i := slices.Index(l, w); i >= 0 {
		l = slices.Delete(l, i, i+1)
	}
	if len(l) == 0 {
		delete(g.mu.waits, id)
	} else {
		g.mu.waits[id] = l
	}
}

// Blocked describes a wait in this process, for display.
type Blocked struct {
	Waiter   kv.TxnMeta
	Key      keys.Key
	Strength kv.LockStrength
	Since    time.Time
	// Blockers has the transactions in the way. The transactions that hold a lock come before those that wait.
	Blockers []Blocker
}

// Blocked returns the waits of this process.
func (g *Graph) Blocked() []Blocked {
	g.mu.Lock()
	defer g.mu.Unlock()
	var out []Blocked
	for id, list := range g.mu.waits {
		for _, w := range list {
			if id != w.id {
				continue
			}
			if b := w.blockers(); len(b) > 0 {
				out = append(out, Blocked{Waiter: w.age, Key: b[0].Key, Strength: w.strength, Since: w.since, Blockers: b})
			}
		}
	}
	return out
}

// edge is a wait in this process, as part of a search path.
type edge struct {
	w *Waiter
	Edge
	holder kv.TxnMeta
}

// edgeLocked returns the edge from w to b. all has all blockers of w, with the holders first.
func (g *Graph) edgeLocked(w *Waiter, b *Blocker, all []Blocker) edge {
	return edge{w: w, Edge: Edge{Waiter: w.id, Siblings: w.siblings, StartTS: uint64(w.age.StartTS), Gateway: w.age.GatewayNode, Key: b.Key,
		Node: g.cfg.Node, WaitSeq: w.waitSeq, Yields: b.Yields, Queued: all[0].Waiting || b.Tentative}}
}

// breakCycles finds the cycles in this process that include w. It ends one wait of each cycle with an error.
func (g *Graph) breakCycles(w *Waiter) {
	for {
		if victim := g.breakCycle(w); victim == nil || victim == w {
			return
		}
	}
}

// breakCycle ends a wait of one cycle that includes w, and returns it. It holds the mutex until the wait has ended,
// because a Waiter in waits cannot be reused.
func (g *Graph) breakCycle(w *Waiter) *Waiter {
	g.mu.Lock()
	defer g.mu.Unlock()
	path := g.searchLocked(w, w, nil, map[kv.TxnID]bool{})
	if path == nil {
		return nil
	}
	var cycle []Edge
	deadlock := &kv.DeadlockError{}
	for _, e := range path {
		cycle = append(cycle, e.Edge)
		deadlock.Path = append(deadlock.Path, kv.Conflict{Key: e.Key, Holder: e.holder})
	}
	at, yield := victimOf(cycle)
	if yield {
		path[at].w.yield()
	} else {
		path[at].w.fail(deadlock)
	}
	return path[at].w
}

// searchLocked extends path by a depth-first search from w until it returns to origin.
func (g *Graph) searchLocked(w, origin *Waiter, path []edge, seen map[kv.TxnID]bool) []edge {
	blockers := w.blockers()
	for _, b := range blockers {
		e := g.edgeLocked(w, &b, blockers)
		e.holder = b.Txn
		if e.holdsUp(b.Txn.ID) {
			continue // a transaction does not wait for itself
		}
		if b.Txn.ID == origin.id || slices.Contains(origin.siblings, b.Txn.ID) {
			return append(path, e)
		}
		if seen[b.Txn.ID] {
			continue
		}
		seen[b.Txn.ID] = true
		for _, next := range g.mu.waits[b.Txn.ID] {
			if p := g.searchLocked(next, origin, append(path, e), seen); p != nil {
				return p
			}
		}
	}
	return nil
}

// younger orders waits by the age of their transactions. If the ages are equal, the ids decide. So all processes that find a
// cycle choose the same wait.
func younger(a, b Edge) bool {
	if a.StartTS != b.StartTS {
		return a.StartTS > b.StartTS
	}
	return slices.Compare(a.Waiter[:], b.Waiter[:]) > 0
}

// probe sends a probe along each edge that leaves this process from the waits of w's transaction.
func (g *Graph) probe(ctx context.Context, w *Waiter) {
	g.mu.Lock()
	out := g.extendLocked([]*Waiter{w}, nil)
	g.mu.Unlock()
	g.send(ctx, out)
}

// outgoing is a result of a search: a probe to send, or a cycle.
type outgoing struct {
	target kv.TxnMeta
	path   []Edge
	cycle  bool
}

// hop is a wait in a search path.
type hop struct {
	edge   Edge
	before int // index of the previous hop; -1 for the first one
	length int // length of the path up to this hop
}

// extendLocked follows the waits in this process, beginning with those of the transaction at the end of path. It returns the
// places where paths leave the process, and at most one cycle. It is a breadth-first search that visits each transaction once.
// The shortest path to each transaction is enough. In a long queue, the number of all paths doubles with each waiter.
func (g *Graph) extendLocked(from []*Waiter, path []Edge) (out []outgoing) {
	if len(from) == 0 {
		return nil
	}
	origin := Edge{Waiter: from[0].id, Siblings: from[0].siblings}
	seen := map[kv.TxnID]bool{origin.Waiter: true}
	if len(path) > 0 {
		origin = path[0]
	}
	for _, e := range path {
		seen[e.Waiter] = true // transactions in another cycle find that cycle themselves
	}
	type visit struct {
		w      *Waiter
		before int
	}
	var hops []hop
	var next []visit
	for _, w := range from {
		next = append(next, visit{w, -1})
	}
	trace := func(h hop) []Edge {
		p := make([]Edge, h.length)
		for i := h.length - 1; ; i-- {
			p[i] = h.edge
			if h.before < 0 {
				copy(p, path)
				return p
			}
			h = hops[h.before]
		}
	}
	closed := false
	for len(next) > 0 {
		v := next[0]
		next = next[1:]
		length := len(path) + 1
		if v.before >= 0 {
			length = hops[v.before].length + 1
		}
		if length > maxPath {
			break
		}
		blockers := v.w.blockers()
		for _, b := range blockers {
			h := hop{edge: g.edgeLocked(v.w, &b, blockers).Edge, before: v.before, length: length}
			switch {
			case h.edge.holdsUp(b.Txn.ID):
				continue
			case origin.holdsUp(b.Txn.ID):
				if !closed {
					closed = true
					out = append(out, outgoing{path: trace(h), cycle: true})
				}
				continue
			case seen[b.Txn.ID]:
				continue
			}
			seen[b.Txn.ID] = true
			local := g.mu.waits[b.Txn.ID]
			if len(local) == 0 {
				out = append(out, outgoing{target: b.Txn, path: trace(h)})
				continue
			}
			hops = append(hops, h)
			for _, w := range local {
				next = append(next, visit{w, len(hops) - 1})
			}
		}
	}
	return out
}

func (g *Graph) send(ctx context.Context, out []outgoing) {
	for _, o := range out {
		if !o.cycle {
			if g.cfg.Prober != nil {
				_ = g.cfg.Prober.Probe(ctx, &o.target, &Probe{Path: o.path}) // the probe will be repeated
			}
			continue
		}
		at, yield := victimOf(o.path)
		e := o.path[at]
		v := &Victim{Edge: e, Path: o.path, Yield: yield}
		if e.Node == g.cfg.Node {
			g.HandleVictim(v)
		} else if g.cfg.Prober != nil {
			_ = g.cfg.Prober.Victim(ctx, e.Node, v)
		}
	}
}

// HandleProbe handles a probe that has reached the transaction target, which may wait in this process.
func (g *Graph) HandleProbe(ctx context.Context, target kv.TxnID, p *Probe) {
	if len(p.Path) == 0 || len(p.Path) >= maxPath {
		return
	}
	g.mu.Lock()
	out := g.extendLocked(g.mu.waits[target], p.Path)
	g.mu.Unlock()
	g.send(ctx, out)
}

// If the wait that v names has not ended yet, HandleVictim ends it with an error.
func (g *Graph) HandleVictim(v *Victim) {
	g.mu.Lock()
	defer g.mu.Unlock()
	i := slices.IndexFunc(g.mu.waits[v.Edge.Waiter], func(w *Waiter) bool { return w.waitSeq == v.Edge.WaitSeq })
	if i < 0 {
		return
	}
	if v.Yield {
		g.mu.waits[v.Edge.Waiter][i].yield()
		return
	}
	err := &kv.DeadlockError{}
	for i, e := range v.Path {
		next := v.Path[(i+1)%len(v.Path)]
		holder := kv.TxnMeta{ID: next.Waiter, StartTS: hlc.Timestamp(next.StartTS), GatewayNode: next.Gateway}
		err.Path = append(err.Path, kv.Conflict{Key: e.Key, Holder: holder})
	}
	g.mu.waits[v.Edge.Waiter][i].fail(err)
}
