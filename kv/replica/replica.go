package replica

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/latch"
	"github.com/spanlite/spanlite/kv/keys"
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
	// writeList lists the recently written keys, to speed up the reads of change feeds. It is nil unless this replica has the lease and has
	// recently served such a read.
	writeList atomic.Pointer[writeList]
	// watches lists the spans in which kv.OpWatch requests wait for commits. It is nil unless such a request has recently arrived. The
	// slice is immutable, and is replaced while mu is held.
	watches atomic.Pointer[[]*watch]
	// outcomes remembers the most recent transactions whose commits this replica has applied since it was opened. A coordinator that has
	// lost the reply to a commit asks for this information. Older commits may be missing, because the stored state and Raft snapshots
	// contain their writes but not their transaction ids.
	outcomes outcome.Memory
	doubts   Doubts
	// grantor manages the read leases that this replica has granted to followers. It is nil unless this replica has the range's lease.
	grantor  atomic.Pointer[grantor]
	follower follower

	// gcThreshold and intents are copies of state.gcThreshold and state.stats.Intents, which can be read without the mutex.
	gcThreshold atomic.Uint64
	intents     atomic.Int64
	spills      atomic.Pointer[mvcc.Spills]
	// writtenBefore is at or above all timestamps in this range that came from another node's clock, such as those of an earlier
	// leaseholder. A reader can normally ignore a value that is above this node's clock reading at the transaction's first visit (an
	// observed timestamp). That holds only for timestamps from this node's clock, so values up to writtenBefore stay uncertain (see
	// WrittenBefore).
	writtenBefore hlc.Maximum
	// refuse, if not nil, holds the error with which the replica rejects all requests. It is set if the replica is destroyed, shut down, or
	// frozen for a merge.
	refuse atomic.Pointer[refusal]

	// counting is set while a planned split computes the statistics of its right side. Requests add their writes to it meanwhile.
	counting atomic.Pointer[earlyCount]

	// shape is a sequence counter, which is odd while a split or a Raft snapshot removes or replaces the replica's data (reshape). A
	// follower read discards its result if the counter was odd, or has changed during the read.
	shape atomic.Uint64

	// leaseTerm is the Raft term of the lease for which LeaseChanged has prepared the timestamp cache and the lock table, or 0. If the Raft
	// group reports a lease with another term, requests wait until LeaseChanged has run.
	leaseTerm atomic.Uint64
	// appliedTerm is the latest Raft term whose commands or snapshot may have changed the engine. It is set before the first such change,
	// so that a running read can detect that a later leaseholder's writes have overlapped with it.
	appliedTerm atomic.Uint64

	// transferring is true while TransferLease waits for or holds the latches of all keys. Bounded-staleness reads then use a closed
	// timestamp, as on a follower, so that they need not wait for these latches.
	transferring atomic.Bool

	// lostCount is len(mu.lost), the number of commands with an unknown outcome, for use without the mutex. nextID is the id of the last
	// proposed command.
	lostCount atomic.Int32
	nextID    atomic.Uint64

	// admin is a semaphore that admits one administrative operation at a time.
	admin chan struct{}
	// rowLocks orders the operations that pass on the row locks.
	rowLocks struct {
		// announcing is a semaphore for Replica.announce.
		announcing chan struct{}
		// restored is the last channel that LockKeeper.LeaseStarted has returned.
		restored atomic.Pointer[<-chan struct{}]
	}

	mu struct {
		sync.Mutex
		state   state
		members []raftgroup.Member
		// leaseChanged is a channel on which requests wait for a change of the lease. wakeLeaseWaiters closes and replaces it.
		leaseChanged chan struct{}
		destroyed    bool
		// handover holds the row locks that a leaseholder has passed on through the Raft log.
		handover lockHandover
		// intactSince is the time after which no row lock was lost, as far as this replica knows. It is the time at which the replica has first
		// seen the present Raft term. A merge, a Raft snapshot and AnnounceLostLocks raise it. intactBefore is its last value in lastTerm, the
		// previous term that had entries.
		intactSince, intactBefore hlc.Timestamp
		lastTerm                  raftgroup.Term
		// held holds the encoded locks that the leaseholder of heldTerm has announced (AnnounceHeldLocks). Each loss of locks clears it.
		held     []byte
		heldTerm raftgroup.Term
		// lost lists the proposed commands whose outcome is unknown, and whose proposers have stopped waiting. Each keeps its latches until
		// it is applied or its term ends, so that no read misses its writes.
		lost []lostCommand
		// orphans holds the ids of recent commands that were applied just as their proposers timed out. Normally, a proposer that times out
		// puts the command's latches into a list (addLost), and the goroutine that applies the command releases them. If that goroutine
		// comes first, it finds no latches, and puts the command's id into this ring buffer. The proposer then finds the id, and releases
		// the latches itself.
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

// refusal holds the error with which a replica rejects all requests, for example because it is destroyed or frozen for a merge.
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
	r.rowLocks.announcing = make(chan struct{}, 1)
	r.tsc.Store(tscache.New(hlc.Max)) // until the first lease
	r.mu.leaseChanged = make(chan struct{})
	// Start the command ids at the present timestamp. They must differ from the ids that this replica used before a restart, possibly in
	// the same Raft term.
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

// install sets the replica's in-memory fields from its stored state, after a start or a Raft snapshot.
//
// The replica remembers recent commits, for coordinators that have lost a reply. But the stored state does not say which transactions have
// committed, so the replica cannot answer for the commits that this state includes. The parameter lastOutcome is the time of the last such
// commit, or zero if that time is unknown.
func (r *Replica) install(d *kv.RangeDescriptor, members []raftgroup.Member, s state, lastOutcome hlc.Timestamp) error {
	spills, err := loadSpills(r.cfg.Engine, r.cfg.RangeID)
	if err != nil {
		return err
	}
	r.spills.Store(spills)
	r.mu.Lock()
	r.mu.state, r.mu.members = s, members
	r.mu.intactSince = r.cfg.Clock.Now()
	r.mu.intactBefore, r.mu.handover, r.mu.held = r.mu.intactSince, lockHandover{}, nil
	r.mu.Unlock()
	r.gcThreshold.Store(uint64(s.gcThreshold))
	r.intents.Store(s.stats.Intents)
	r.desc.Store(d)
	r.setFrozen(s.frozen)
	r.cfg.Clock.Update(s.floor)
	if lastOutcome == 0 {
		// The time of the last commit is unknown, so use an upper bound: the present time plus the clock uncertainty. All applied entries
		// were proposed before this timestamp, by the clock of any node.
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

// Attach connects the replica to its Raft group. The group may already have called the methods of raftgroup.StateMachine.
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

// Outcomes returns the in-memory list of the transactions that have recently committed in this range. If the replica has the lease, the
// list also covers the commits of earlier leaseholders, because their entries were applied first (I8).
func (r *Replica) Outcomes() *outcome.Memory { return &r.outcomes }

// GCThreshold returns the timestamp at or below which reads are refused.
func (r *Replica) GCThreshold() hlc.Timestamp { return hlc.Timestamp(r.gcThreshold.Load()) }

// Frozen reports whether the range is waiting to be merged into its left neighbour.
func (r *Replica) Frozen() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.state.frozen
}

// Destroy removes the replica, whose Raft group must have stopped. From now on, requests fail with RangeNotFoundError.
//
// One batch deletes the replica's data and writes a tombstone. The tombstone keeps this store from creating a replica of the range with an
// id below the given one (I5). If the given id is 0, it forbids all ids up to this replica's own. If keepData is true, the range's rows
// stay, because a merge has given them to the left neighbour.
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
