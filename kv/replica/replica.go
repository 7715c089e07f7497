package replica

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/latch"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tscache"
	"github.com/spanlite/spanlite/raftgroup"
)

// Replica is one replica of one range. Send, the administrative methods and the accessors are safe for concurrent use. Only the
// replica's Group calls the methods of raftgroup.StateMachine.
type Replica struct {
	cfg Config
	p   Participant

	group     atomic.Pointer[groupBox]
	desc      atomic.Pointer[kv.RangeDescriptor]
	latches   latch.Manager
	undecided undecidedSet
	tsc       atomic.Pointer[tscache.Cache]
	// writeList is nil unless this replica has the lease and has recently been asked for its history.
	writeList atomic.Pointer[writeList]
	// watches is nil unless a kv.OpWatch has recently arrived. The list is immutable, and is replaced with mu held.
	watches atomic.Pointer[[]*watch]
	// outcomes has the transactions whose commits this replica has applied since it was opened, as far back as the memory
	// reaches. Earlier commits may be missing: their writes are in the state or in a Raft snapshot, but not their ids.
	outcomes outcome.Memory
	doubts   Doubts
	// grantor is nil unless this replica has the lease.
	grantor  atomic.Pointer[grantor]
	follower follower

	// gcThreshold and intents are copies of state.gcThreshold and state.stats.Intents, which can be read without the mutex.
	gcThreshold atomic.Uint64
	intents     atomic.Int64
	spills      atomic.Pointer[mvcc.Spills]
	// writtenBefore is the highest argument of WrittenBefore.
	writtenBefore hlc.Maximum
	// refuse, if set, is the error for all requests. The replica is destroyed or frozen, or it does not know the outcome of a
	// command that may have moved keys to another range.
	refuse atomic.Pointer[refusal]

	// counting is set while a split counts the data of its right side.
	counting atomic.Pointer[earlyCount]

	// shape is odd while a split or a Raft snapshot changes which data the replica has. See reshape.
	shape atomic.Uint64

	// leaseTerm is the term of the lease with which the timestamp cache starts. Requests under another lease wait for
	// LeaseChanged, which sets leaseTerm.
	leaseTerm atomic.Uint64
	// appliedTerm is set before the first command or Raft snapshot of a term changes the engine.
	appliedTerm atomic.Uint64

	// transferring is true while TransferLease waits for or holds all latches. Reads at closed timestamps do not wait for them.
	transferring atomic.Bool

	// lostCount is len(mu.lost). nextID is the last command id.
	lostCount atomic.Int32
	nextID    atomic.Uint64

	// admin is a semaphore that admits one administrative operation at a time.
	admin chan struct{}

	mu struct {
		sync.Mutex
		state   state
		members []raftgroup.Member
		// leaseChanged is closed and replaced by each call of wakeLeaseWaiters.
		leaseChanged chan struct{}
		destroyed    bool
		// handover has the locks that the leaseholder of handoverTerm has left for the next lease. It is invalid if there was
		// another lease in between. Terms without entries do not count as leases. They occur if a lease transfer fails.
		handover     []byte
		handoverTerm raftgroup.Term
		// termBegan is a time at which the present term had already begun: just before this replica applied the first entry of
		// the term. termBefore is such a time for lastTerm, the previous term with entries.
		termBegan, termBefore hlc.Timestamp
		lastTerm              raftgroup.Term
		// lost has the commands whose outcome is unknown. Each keeps its latches until the outcome is known (see propose).
		lost []lostCommand
		// orphans has the ids of the most recent commands of the present lease that were applied while no proposer was waiting.
		// Their proposers are about to call addLost.
		orphans    [64]uint64
		nextOrphan int
	}

	// applyBuf is the scratch memory of the goroutine that applies entries.
	applyBuf struct {
		state    [stateLen]byte
		stateKey keys.Key
	}
}

type groupBox struct{ g Group }

// refusal is the reason for which no request is served.
type refusal struct {
	err error
}

// New returns a replica with the state in the engine. If there is none, the replica is uninitialised and receives its state with
// a Raft snapshot. Attach sets its group.
func New(cfg Config) (*Replica, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	r := &Replica{cfg: cfg.withDefaults(), admin: make(chan struct{}, 1)}
	r.tsc.Store(tscache.New(hlc.Max)) // until the first lease
	r.mu.leaseChanged = make(chan struct{})
	// Command ids must differ from those of an earlier process in the same term.
	r.nextID.Store(uint64(cfg.Clock.Now()))
	r.applyBuf.stateKey = keys.RangeLocal(cfg.RangeID, suffixState)
	d, members, s, ok, err := load(cfg.Engine, cfg.RangeID)
	if err != nil {
		return nil, err
	}
	if r.spills.Store(new(mvcc.Spills)); ok {
		if err := r.install(d, members, s, 0); err != nil {
			return nil, err
		}
	}
	r.p = cfg.NewParticipant(r)
	r.p.LeaseEnded(r.notLeaseholder(raftgroup.Lease{}))
	return r, nil
}

// install sets the replica's fields from the state in the engine. The outcomes of the commits in this state count as forgotten.
// lastOutcome is the time of the last one, or zero if that is unknown.
func (r *Replica) install(d *kv.RangeDescriptor, members []raftgroup.Member, s state, lastOutcome hlc.Timestamp) error {
	spills, err := loadSpills(r.cfg.Engine, r.cfg.RangeID)
	if err != nil {
		return err
	}
	r.spills.Store(spills)
	r.mu.Lock()
	r.mu.state, r.mu.members = s, members
	r.mu.termBegan = r.cfg.Clock.Now()
	r.mu.termBefore = r.mu.termBegan
	r.mu.Unlock()
	r.gcThreshold.Store(uint64(s.gcThreshold))
	r.intents.Store(s.stats.Intents)
	r.desc.Store(d)
	r.setFrozen(s.frozen)
	r.cfg.Clock.Update(s.floor)
	if lastOutcome == 0 {
		// All applied entries were proposed before this timestamp, by the clock of any node.
		lastOutcome = r.cfg.Clock.Now().Add(r.cfg.Clock.Width())
	}
	r.outcomes.Forget(lastOutcome)
	return nil
}

func (r *Replica) setFrozen(frozen bool) {
	if frozen {
		r.refuse.CompareAndSwap(nil, &refusal{err: &kv.UnavailableError{RangeID: r.cfg.RangeID, Cause: errFrozen}})
	} else if old := r.refuse.Load(); old != nil && isFrozenError(old.err) {
		r.refuse.CompareAndSwap(old, nil)
	}
}

var errFrozen = fmt.Errorf("range is being merged into its left neighbour")

// Attach sets the replica's group. The group may already have called the methods of raftgroup.StateMachine.
func (r *Replica) Attach(g Group) {
	r.group.Store(&groupBox{g})
	r.LeaseChanged(g.Lease())
}

// Engine returns the state engine.
func (r *Replica) Engine() *storage.Engine { return r.cfg.Engine }

// Clock returns the node's clock.
func (r *Replica) Clock() *hlc.Clock { return r.cfg.Clock }

// TimestampCache returns the timestamp cache of the current lease.
func (r *Replica) TimestampCache() *tscache.Cache { return r.tsc.Load() }

// Desc returns the replica's descriptor, which is immutable. It is nil while the replica is uninitialised.
func (r *Replica) Desc() *kv.RangeDescriptor { return r.desc.Load() }

// RangeID returns the range's id.
func (r *Replica) RangeID() keys.RangeID { return r.cfg.RangeID }

// ReplicaID returns the replica's id.
func (r *Replica) ReplicaID() keys.ReplicaID { return r.cfg.ReplicaID }

// Initialized reports whether the replica has state.
func (r *Replica) Initialized() bool { return r.desc.Load() != nil }

// Members returns the Raft configuration at the applied index, for raftgroup.OpenOptions. It is nil while the replica is
// uninitialised.
func (r *Replica) Members() []raftgroup.Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.members
}

// Lease returns the group's lease. Before Attach it returns the zero Lease.
func (r *Replica) Lease() raftgroup.Lease {
	if b := r.group.Load(); b != nil {
		return b.g.Lease()
	}
	return raftgroup.Lease{}
}

// IsLeaseholder reports whether the replica may serve requests now.
func (r *Replica) IsLeaseholder() bool { return r.Lease().Covers(r.cfg.Clock.Peek()) }

// Stats returns the range's statistics at the applied index.
func (r *Replica) Stats() Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.state.stats
}

// Outcomes returns the memory of transactions that have committed here. Once the replica has the lease, the memory includes all
// entries of earlier terms (I8).
func (r *Replica) Outcomes() *outcome.Memory { return &r.outcomes }

// GCThreshold returns the timestamp at or below which reads are refused.
func (r *Replica) GCThreshold() hlc.Timestamp { return hlc.Timestamp(r.gcThreshold.Load()) }

// Frozen reports whether the range is waiting to be merged into its left neighbour.
func (r *Replica) Frozen() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.state.frozen
}

// Destroy removes the replica. From now on, requests fail with RangeNotFoundError. One batch deletes the replica's data and
// writes a tombstone, which forbids replica ids below next (I5). If next is 0, the tombstone forbids all ids up to this replica's
// own. The group must have stopped. If keepData is set, the data of the range's keys stays, because a merge has given it to the
// left neighbour.
func (r *Replica) Destroy(next keys.ReplicaID, keepData bool) error {
	r.shut(&kv.RangeNotFoundError{RangeID: r.cfg.RangeID, Store: r.cfg.Store})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.destroyed {
		return nil
	}
	b := r.cfg.Engine.NewBatch()
	defer b.Close()
	clearReplica(b, r.cfg.RangeID, r.desc.Load(), keepData)
	putTombstone(b, r.cfg.RangeID, max(next, r.cfg.ReplicaID+1))
	if err := b.Commit(); err != nil {
		return fmt.Errorf("destroy replica of %s: %w", r.cfg.RangeID, err)
	}
	r.mu.destroyed = true
	return nil
}

// Shut makes all requests fail, including waiting ones. It is called when the store closes.
func (r *Replica) Shut() {
	r.shut(&kv.NotLeaseholderError{RangeID: r.cfg.RangeID})
}

func (r *Replica) shut(err error) {
	r.refuse.Store(&refusal{err: err})
	r.p.LeaseEnded(err)
	r.releaseLostBefore(forever)
	r.wakeLeaseWaiters()
}

// clearReplica deletes the replica's state, which is stored under its range ID. Unless keepData is set, it also deletes the data
// of the keys in desc. desc is nil for an uninitialised replica, which has no data.
func clearReplica(b *storage.Batch, id keys.RangeID, desc *kv.RangeDescriptor, keepData bool) {
	local := keys.RangeLocalPrefix(nil, id)
	b.ClearSpan(keys.Span{Start: local, End: keys.PrefixEnd(local)})
	if desc == nil || keepData {
		return
	}
	for _, s := range replicatedData(desc.Start, desc.End) {
		b.ClearSpan(s)
	}
}
