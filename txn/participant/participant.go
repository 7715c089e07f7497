package participant

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/txn/locktable"
)

// The default values of Config.
const (
	// DefaultExpireAfter is how long a transaction may go without a heartbeat before other transactions may abort it. It spans several
	// heartbeats, and is short enough that users do not wait long for a stuck lock.
	DefaultExpireAfter = 5 * time.Second
	// DefaultPushAfter is how long a request waits for an intent or lock before it checks whether the holder is still alive. It is longer
	// than a commit usually takes.
	DefaultPushAfter = 20 * time.Millisecond
	// DefaultPushMax limits the back-off of a request that waits for a lock or intent. The request checks at least this often whether the
	// holder is still alive.
	DefaultPushMax = time.Second
)

// Config configures all participants of a process.
type Config struct {
	// Graph is the waits-for graph of the process. Required.
	Graph *locktable.Graph
	// Sender sends requests to any range, to push transactions and resolve intents. Required, unless each transaction stays in
	// one range.
	Sender kv.Sender
	// Coordinator, if set, is a callback that asks the gateway of a transaction whether it still runs the transaction. The parameter lock
	// is the key of the lock that has caused the question, or nil if the question is about the transaction record. Without the callback,
	// the answer is always CoordinatorUnknown.
	Coordinator func(txn *kv.TxnMeta, lock keys.Key) CoordinatorState
	// FindLocks, if set, is called when a lease begins without the locks of the previous leaseholder. It asks the gateways which locks
	// their transactions have in span, and passes the result to the given callback, exactly once. It must not block.
	FindLocks func(span keys.Span, found func([]locktable.Lock))
	// Spawn, if set, runs a function on a goroutine of the node. Without it, a lock does not survive a failover after another change of the lease.
	Spawn func(func(context.Context))
	// Unordered, if set, returns true for keys whose readers must never wait for a prepared transaction, such as the keys of the catalog. A
	// reader of such a key moves the prepared write above its own read timestamp, even if the transaction's commit timestamp cannot move.
	// So SERIALIZABLE is not guaranteed for these keys.
	Unordered func(keys.Key) bool
	// InOrder, if set, returns a span around key in which commit timestamps must follow real time. If one transaction has written in this
	// span and was acknowledged before another one begins, the second one gets a later timestamp there, whatever the clocks of their
	// gateways say. For ordinary keys, only conflicting transactions have such an order, and InOrder returns an empty span.
	InOrder func(keys.Key) keys.Span
	// These durations control when a waiting request checks the holder of a lock or intent, and when it may abort a silent holder. See
	// DefaultExpireAfter, DefaultPushAfter and DefaultPushMax, which apply if they are zero.
	ExpireAfter, PushAfter, PushMax time.Duration
}

// CoordinatorState says whether a gateway still runs a transaction.
type CoordinatorState uint8

// These are the values of CoordinatorState.
const (
	// CoordinatorUnknown means that the gateway has not answered.
	CoordinatorUnknown CoordinatorState = iota
	// These are the answers of a gateway to the question whether it still runs a transaction. CoordinatorAlive means yes, and
	// CoordinatorEnded means no. The answer also moves this node's clock up to the gateway's. So if the transaction has ended with a
	// commit, this node's clock has reached the commit timestamp.
	CoordinatorAlive
	CoordinatorEnded
	// CoordinatorSilent means that the gateway has not answered and seems to be dead. It may still run the transaction.
	CoordinatorSilent
)

// gone reports whether the gateway has ended the transaction or seems to be dead, so that other transactions may abort it.
func (s CoordinatorState) gone() bool { return s == CoordinatorEnded || s == CoordinatorSilent }

// Participant evaluates the requests of transactions on one replica, and holds their locks. It implements replica.Participant.
type Participant struct {
	cfg   Config
	r     *replica.Replica
	locks *locktable.Table
	crowd *crowd
	// search is the running request to the gateways for the locks that were lost with the previous leaseholder, or nil (lostlocks.go).
	search atomic.Pointer[lockSearch]
	// finished remembers the outcomes of recent transactions that have ended without a commit entry in this range's Raft log, such as
	// aborted ones. The replica itself remembers the commits that it has applied. Participant.ended looks in both places.
	finished outcome.Memory
	// committed lists the unresolved intents whose transactions are known to have committed (committed.go).
	committed committedIntents
	// progress caches the answers to recent pushes: the outcome of each pushed transaction, or the earliest timestamp at which it can still
	// commit (progress.go).
	progress progress
	// kept lists the locks of prepared transactions in this range, which are also stored on disk (kept.go).
	kept keptLocks
	// suspects lists the locks that requests with NOWAIT or SKIP LOCKED have met, and whose holders may be dead. A later request of this
	// kind checks whether these holders are alive (suspects.go).
	suspects suspects
	// counters holds the last returned number of each sequence that has reserved further numbers in advance (counter.go).
	counters counters
	// resolutions counts the intent resolutions that this replica has applied. A request that is blocked by an intent reads the count
	// before and after it pushes the intent's transaction. If the count has changed, the intent may be gone, so the request tries again
	// without a pause.
	resolutions atomic.Uint64
}

var _ replica.Participant = (*Participant)(nil)

// Factory returns a function for kv/replica.Config.NewParticipant.
func Factory(cfg Config) func(*replica.Replica) replica.Participant {
	shared := new(crowd)
	return func(r *replica.Replica) replica.Participant {
		p := New(cfg, r)
		p.crowd = shared
		return p
	}
}

// New returns the participant of r.
func New(cfg Config, r *replica.Replica) *Participant {
	if cfg.Graph == nil {
		panic(errors.New("participant: Config.Graph is not set"))
	}
	cfg.ExpireAfter = cmp.Or(cfg.ExpireAfter, DefaultExpireAfter)
	cfg.PushAfter = cmp.Or(cfg.PushAfter, DefaultPushAfter)
	cfg.PushMax = cmp.Or(cfg.PushMax, DefaultPushMax)
	return &Participant{cfg: cfg, r: r, locks: locktable.New(cfg.Graph), crowd: new(crowd)}
}

// Locks returns the lock table, for display.
func (p *Participant) Locks() *locktable.Table { return p.locks }

// LeaseStarted implements replica.LockKeeper.
func (p *Participant) LeaseStarted(start hlc.Timestamp, previous replica.PreviousLease) <-chan struct{} {
	p.locks.Open(start, previous.IntactSince)
	p.r.Doubts().Reset(p.loadKept())
	if previous.Handover == nil {
		return p.findLocks(previous)
	}
	locks, memory, err := decodeLocks(previous.Handover)
	if err != nil {
		return nil // the locks count as lost
	}
	p.importLocks(locks)
	p.locks.Recall(memory)
	p.announceLocks()
	return nil
}

// LeaseEnded implements replica.LockKeeper.
func (p *Participant) LeaseEnded(err error) {
	p.dropSearch()
	p.locks.Clear(err)
	p.finished.Reset()
	p.progress.txns.Store(nil)
	p.committed.drop(everything)
	p.kept.drop(everything)
	p.counters.drop(everything)
}

// DropLocks implements replica.LockKeeper.
func (p *Participant) DropLocks(span keys.Span, err error) {
	p.locks.DropSpan(span, err)
	p.committed.drop(span)
	p.kept.drop(span)
	p.counters.drop(span)
}

// LockCount implements replica.LockKeeper.
func (p *Participant) LockCount() int { return p.locks.Len() }

// OldestHolder implements replica.LockKeeper.
func (p *Participant) OldestHolder() hlc.Timestamp { return p.locks.OldestHolder() }

// ended returns the outcome of a transaction, if this replica has it in memory. It is a fast way to answer a repeated one-phase commit, and
// to refuse the writes of an aborted transaction (I11). If the outcome is forgotten, the slower checks of the transaction record and the
// timestamp cache give the same result.
func (p *Participant) ended(id kv.TxnID) (outcome.Outcome, bool) {
	if o, ok := p.r.Outcomes().Get(id); ok {
		return o, true
	}
	return p.finished.Get(id)
}

// finish remembers the outcome of a transaction until the end of the lease. It is needed for outcomes that no log entry reports to the
// replica, such as aborts. ts is the commit timestamp, or zero if the transaction was aborted.
func (p *Participant) finish(id kv.TxnID, ts hlc.Timestamp) {
	p.finished.Add(outcome.Outcome{ID: id, TS: ts, At: p.r.Clock().Peek()})
}
