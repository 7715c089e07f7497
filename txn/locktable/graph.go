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
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/tick"
)

// DefaultProbeAfter is how long the first waiter in a lock's queue waits before it searches for deadlocks that involve other processes.
// Nearly all waits are shorter, and so send no messages. A deadlock must be resolved within one second, so the delay must be much less than
// that.
const DefaultProbeAfter = 100 * time.Millisecond

// maxPath is the maximum number of waits in the path that a deadlock probe carries from process to process. A longer cycle is found by
// another transaction in it, or ends with a lock timeout.
const maxPath = 64

// GraphConfig configures a Graph.
type GraphConfig struct {
	// Node is the ID of the node on which this process runs.
	Node keys.NodeID
	// Prober sends probes to other processes. It is nil if there are none.
	Prober Prober
	// ProbeAfter replaces DefaultProbeAfter if it is not zero.
	ProbeAfter time.Duration
	// TableLocks is the span of the special keys that represent locks on whole SQL tables. A wait for such a key searches for deadlocks at
	// once, without the usual delay (ProbeAfter). Such waits are rare, and a deadlock among them stops all users of the table.
	TableLocks keys.Span
	// MaxLocks is the maximum number of row locks in the lock tables of all ranges of this process. Zero means DefaultMaxLocks.
	MaxLocks int
	// SpanAfter is the number of keys that a transaction must lock in ascending order before its further locks are stored in a compact form
	// (spans.go). Default 32. math.MaxInt turns the compact form off.
	SpanAfter int
	// Time is the clock for lock timeouts.
	Time *tick.Clock
}

// LockBytes is the approximate memory of one row lock, in bytes. For the limit on the number of locks, a lock whose key is longer than this
// counts as several.
const LockBytes = 250

// DefaultMaxLocks is the default limit on the row locks in a process. This many locks need 64 MB.
const DefaultMaxLocks = 1 << 18

// Prober sends deadlock probes to other processes. Its methods must not block for long. A lost message only delays the detection
// until the next probe.
type Prober interface {
	// Probe continues a search for deadlocks at the given transaction. It delivers the message p to Graph.HandleProbe in each process in
	// which this transaction may be waiting. The transaction's gateway knows these processes, because it has sent the transaction's
	// requests to them.
	Probe(ctx context.Context, target *kv.TxnMeta, p *Probe) error
	// Victim passes v to Graph.HandleVictim on a node.
	Victim(ctx context.Context, node keys.NodeID, v *Victim) error
}

// Edge is one wait in the waits-for graph: a transaction (Edge.Waiter) waits on a node for the lock of a key. Edge.Siblings lists the other
// transactions of the same session, which cannot continue either.
type Edge struct {
	Waiter  kv.TxnID
	StartTS uint64 // start timestamp of Waiter
	Gateway keys.NodeID
	Key     keys.Key
	Node    keys.NodeID
	WaitSeq uint64

	Siblings []kv.TxnID `json:",omitempty"`
	Yields   []keys.Key `json:",omitempty"` // as in Blocker
	// Queued is true if this wait can end without an abort, which makes it the preferred way to break a deadlock. Usually this means that
	// the waiter conflicts with no holder of the lock, only with earlier waiters, and so can overtake them. It is also true if the waiter
	// can simply give up its attempt (Blocker.Tentative).
	Queued bool `json:",omitempty"`

	// holder is the transaction for which Waiter waits. It is not sent to other processes.
	holder *kv.TxnMeta
}

// ErrYield asks the caller of Graph.Await to step aside, so that a deadlock is resolved without an abort. For example, the caller waits for
// T1, T1 waits for T2, and T2 is merely queued behind the caller. The caller should then let T2 go first, and wait again.
var ErrYield = errors.New("locktable: the queue behind the wait is part of a cycle")

// victimOf chooses the wait that must end to break a deadlock, and returns its index in the cycle. If possible, it chooses a wait that can
// end without aborting a transaction, and its second result is then true (Waiter.yield). The choices are, in this order:
//   - A waiter that is blocked only by earlier waiters, and not by a holder (Edge.Queued). The oldest such waiter overtakes its queue.
//   - A waiter that can step aside for the transaction that waits for it (Blocker.Yields). The youngest such waiter does so.
//   - The youngest waiter of all, which fails with a deadlock error.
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

// holdsUp reports whether the transaction id cannot continue because of this wait. That is so for the waiting transaction, and for the
// other transactions of its session.
func (e *Edge) holdsUp(id kv.TxnID) bool {
	return id == e.Waiter || len(e.Siblings) > 0 && slices.Contains(e.Siblings, id)
}

// Probe is the message that continues a search for deadlocks in another process. Path lists the waits that the search has followed so far,
// beginning with the wait that has started it.
type Probe struct{ Path []Edge }

// Victim says which wait must end to break a deadlock.
type Victim struct {
	Edge Edge
	Path []Edge
	// Yield is true if a change in the order of a queue breaks the deadlock, so that no transaction is aborted (Waiter.yield).
	Yield bool `json:",omitempty"`
}

// Graph is the waits-for graph of a process. It lists the transactions that wait in the lock table of any range, and those that wait for
// something else through Graph.Await. The edges are not stored: they follow from the queues. Graph is safe for concurrent use.
//
// A session holds each of its advisory locks in a separate transaction. The transactions of one session are called siblings. While one of
// them waits, the Graph treats all of them as waiting.
type Graph struct {
	cfg   GraphConfig
	locks atomic.Int64 // number of locks in all Tables
	// waryUntil is the Unix time in nanoseconds until which searches for deadlocks start sooner than usual, because a deadlock was just
	// found (waryFactor).
	waryUntil atomic.Int64
	mu        struct {
		sync.Mutex
		waits map[kv.TxnID][]*Waiter // the keys are the waiting transaction and its siblings
		seq   uint64
		// probed lets many waiters for one table lock share a search for deadlocks (Graph.Await, needsProbe). It maps each blocking
		// transaction to the last time at which a search has examined it. The times are values of the counter Graph.mu.seq.
		probed map[kv.TxnID]uint64
		// steps counts the edges that searches have followed, for tests.
		steps int
	}
}

// NewGraph returns an empty Graph.
func NewGraph(cfg GraphConfig) *Graph {
	cfg.ProbeAfter = cmp.Or(cfg.ProbeAfter, DefaultProbeAfter)
	cfg.MaxLocks = cmp.Or(cfg.MaxLocks, DefaultMaxLocks)
	cfg.SpanAfter = cmp.Or(cfg.SpanAfter, defaultSpanAfter)
	g := &Graph{cfg: cfg}
	g.mu.waits = make(map[kv.TxnID][]*Waiter)
	g.mu.probed = make(map[kv.TxnID]uint64)
	return g
}

// Locks returns the number of locks in all Tables.
func (g *Graph) Locks() int { return int(g.locks.Load()) }

// fewLocks is the number of row locks in one range below which a transaction counts as small. Only small transactions may use the last
// eighth of the process's limit on locks (GraphConfig.MaxLocks). So they keep running even if a large transaction has taken all the locks
// that it can get.
const fewLocks = 64

// full reports whether a transaction must be refused a further row lock because the process has too many. The limit is higher for small
// transactions, so the caller passes the number of locks that the transaction already holds in the range.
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

// Waiting reports whether the transaction, or another transaction of its session, waits in this process.
func (g *Graph) Waiting(id kv.TxnID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.mu.waits[id]) > 0
}

// Await lets the deadlock detector see a wait for something other than a row lock, such as a table lock. The caller provides two callbacks:
//   - wait does the actual waiting on behalf of txn. Await returns its error.
//   - blockers returns the transactions for which txn waits. Other goroutines call it at any time, so it must not block.
//
// If txn is chosen to break a deadlock, Await cancels the context of the wait, and returns a *kv.DeadlockError.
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
				if g.needsProbe(w) {
					g.probe(ctx, w.id, nil, nil)
				}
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

// add registers the wait w in the waits-for graph. It reports whether the wait may have closed a cycle in this process.
func (g *Graph) add(w *Waiter) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.seq++
	w.waitSeq, w.probeSeq, w.since = g.mu.seq, g.mu.seq, time.Now()
	g.mu.waits[w.id] = append(g.mu.waits[w.id], w)
	for _, id := range w.siblings {
		g.mu.waits[id] = append(g.mu.waits[id], w)
	}
	return w.awaited != nil || g.leadsOnLocked(w)
}

// leadsOnLocked is a cheap test of whether a search for deadlocks from the wait w is worthwhile. It returns false in the most common case:
// the key has a single holder, and that holder is not waiting for anything in this process. No cycle can then go through w here.
func (g *Graph) leadsOnLocked(w *Waiter) bool {
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	return !w.done && (len(w.key.holders) != 1 || len(g.mu.waits[w.key.holders[0].txn.meta.ID]) > 0)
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
	// Blockers lists the transactions for which Waiter waits. The holders of the lock come first, and then the earlier waiters.
	Blockers []Blocker
}

// These constants limit the output of Graph.Blocked, which lists for each waiter the transactions that block it. In a queue of n waiters,
// each is blocked by all earlier ones, so a full list would have n*n/2 entries. The output therefore names about shownHolders lock holders
// and shownWaiters earlier waiters in all, divided evenly among the waiters. It is complete for queues of up to 100 waiters.
const shownHolders, shownWaiters = 50_000, 20_000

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
			if b := w.blockers(shownHolders/len(g.mu.waits)+1, shownWaiters/len(g.mu.waits)+1); len(b) > 0 {
				out = append(out, Blocked{Waiter: w.age, Key: b[0].Key, Strength: w.strength, Since: w.since, Blockers: b})
			}
		}
	}
	return out
}

// younger reports whether the waiting transaction of the edge a began later than that of the edge b. If both began at the same time, their
// ids decide. So all processes that find a deadlock choose the same victim.
func younger(a, b Edge) bool {
	if a.StartTS != b.StartTS {
		return a.StartTS > b.StartTS
	}
	return slices.Compare(a.Waiter[:], b.Waiter[:]) > 0
}
