package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tscache"
	"github.com/spanlite/spanlite/raftgroup"
)

var _ raftgroup.StateMachine = (*Replica)(nil)

// pending is the proposer's state for a command that it has proposed to Raft. The Raft proposal points back to this object
// (Proposal.Owner), so that Apply can find it. The object is not reused if the command's outcome is unknown, because the Raft group may
// still refer to it.
type pending struct {
	proposal raftgroup.Proposal
	id       uint64
	buf      []byte // memory of proposal.Data
	// batch holds the same writes that are encoded in buf. The proposing replica can commit this batch directly, without decoding the
	// entry. It is nil for some administrative commands.
	batch *storage.Batch
	// bulk holds the writes of a large command as an SSTable for ingestion, or is nil. The goroutine that swaps the pointer out must ingest
	// or discard the SSTable.
	bulk atomic.Pointer[storage.BulkWrite]
	// early is set if the command is a commit that releases its latches as soon as it is in the leader's log, before it is replicated. The
	// latches then belong to the earlyCommit, and no longer to the request.
	early *earlyCommit
	// recall identifies the message that has announced these writes to the followers with read leases.
	recall recall
	// locks holds the encoded row locks of the right range, if the command is a merge (command.locks).
	locks []byte
	// part is the proposing request, if that request is one range's part of a multi-range (joint) commit. Otherwise it is nil.
	part *Request

	// Apply sets the fields below.
	rejected bool
	desc     *kv.RangeDescriptor // descriptor after a trigger
	right    *kv.RangeDescriptor
}

// AppliedIndex implements raftgroup.StateMachine.
func (r *Replica) AppliedIndex() (raftgroup.Index, raftgroup.Term) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.state.index, r.mu.state.term
}

// applier collects the effects of consecutive entries in one engine batch.
type applier struct {
	r      *Replica
	state  state
	spills *mvcc.Spills
	batch  *storage.Batch
	// borrowed is true if the engine batch that is being applied belongs to the request that proposed the command. That request will close
	// the batch, so the applier must not.
	borrowed bool
	// orphans lists the commands in this batch whose proposers on this replica have timed out. Such a command may still hold latches, which
	// the applier releases after it has committed the batch.
	orphans []lostCommand
}

// Apply implements raftgroup.StateMachine. It commits consecutive ordinary writes in one engine batch. A command that changes the range
// itself, such as a split, gets a batch of its own. Each batch includes the applied index (invariants I2 to I4).
//
// The result depends only on the entries and the replica's state. Effects that are specific to this process, such as hooks and results,
// follow after the commit.
func (r *Replica) Apply(entries []raftgroup.Entry) error {
	r.mu.Lock()
	a := applier{r: r, state: r.mu.state, spills: r.Spills()}
	r.mu.Unlock()
	for i := range entries {
		e := &entries[i]
		if e.Index != a.state.index+1 || e.Term < a.state.term {
			a.drop()
			return fmt.Errorf("replica: %s: entry %d of term %d cannot follow entry %d of term %d",
				r.cfg.RangeID, e.Index, e.Term, a.state.index, a.state.term)
		}
		if e.Term > a.state.term {
			r.appliedTerm.Store(uint64(e.Term))
			r.newTerm(a.state.term)
		}
		if err := a.applyEntry(e, len(entries) == 1); err != nil {
			a.drop()
			return fmt.Errorf("replica: %s: apply entry %d: %w", r.cfg.RangeID, e.Index, err)
		}
	}
	return a.commit()
}

// newTerm records the time at which this replica has first seen a new Raft term. It is called before the first entry of that term is
// applied. The parameter last is the previous term that had entries.
func (r *Replica) newTerm(last raftgroup.Term) {
	now := r.cfg.Clock.Now()
	r.mu.Lock()
	r.mu.lastTerm, r.mu.intactBefore, r.mu.intactSince = last, r.mu.intactSince, now
	if r.mu.heldTerm != last {
		r.mu.held = nil
	}
	r.mu.Unlock()
}

// open creates a batch if there is none.
func (a *applier) open() {
	if a.batch == nil {
		a.batch, a.borrowed = a.r.cfg.Engine.NewBatch(), false
	}
}

func (a *applier) drop() {
	if a.batch != nil && !a.borrowed {
		a.batch.Close()
	}
	a.batch = nil
}

// commit commits the collected writes to the engine, in one batch with the applied index and the statistics. Then it publishes the new
// state in the Replica's fields.
func (a *applier) commit() error {
	r := a.r
	if a.batch == nil && a.state == r.mu.state { // no mutex needed, as only this goroutine writes mu.state
		return nil
	}
	a.open()
	a.state.encode(&r.applyBuf.state)
	a.batch.Put(r.applyBuf.stateKey, r.applyBuf.state[:])
	err := a.batch.Commit()
	a.drop()
	if err != nil {
		return err
	}
	// Publish the states of large transactions (Spills) before the applied index. A follower read that sees the new index may meet
	// provisional versions of such a transaction, and must be able to look up whether it has committed.
	if old := r.spills.Swap(a.spills); old != a.spills && r.cfg.Hooks.SpillsChanged != nil {
		r.cfg.Hooks.SpillsChanged(r)
	}
	r.mu.Lock()
	r.mu.state = a.state
	r.mu.Unlock()
	r.intents.Store(a.state.stats.Intents)
	for _, o := range a.orphans {
		r.releaseLost(o.id)
	}
	a.orphans = nil
	return nil
}

// applyEntry applies one Raft entry. If no other entries are being applied with it (the parameter alone), the applier can commit the
// proposer's own engine batch, instead of copying the writes into a new batch.
func (a *applier) applyEntry(e *raftgroup.Entry, alone bool) error {
	r := a.r
	var p *pending
	if e.Proposal != nil {
		p, _ = e.Proposal.Owner.(*pending)
	}
	if len(e.Data) == 0 {
		a.state.index, a.state.term = e.Index, e.Term
		if e.Members != nil {
			return a.applyMembers(e.Members, nil, p)
		}
		return nil
	}
	var c command
	if err := c.decode(e.Data); err != nil {
		return err
	}
	bulk := c.kind == cmdWrite && r.cfg.Engine.IsBulk(c.writes)
	if bulk || c.kind != cmdWrite {
		// Commit the earlier entries first. An SSTable ingestion, and the hooks of commands such as splits, expect the engine to be at
		// exactly the previous index.
		if err := a.commit(); err != nil {
			return err
		}
	}
	a.state.index, a.state.term = e.Index, e.Term
	if p == nil {
		if r.leaseTerm.Load() == uint64(c.term) {
			a.orphans = append(a.orphans, lostCommand{id: c.id, term: c.term})
		}
	}
	// Reject the command if the Raft term has changed between its evaluation and its append to the log (I9). Another leaseholder may have
	// changed the data in between. The Raft group should never append such a command, so this is only a safety net. Also reject most
	// commands while the range is frozen for a merge. Both tests use only replicated state, so all replicas decide alike.
	rejected := c.term != e.Term ||
		a.state.frozen && c.kind != cmdUnfreeze && c.kind != cmdChecksum && c.kind != cmdMembers
	if rejected {
		if e.Members != nil {
			return fmt.Errorf("membership change evaluated in term %d", c.term)
		}
		if p != nil {
			p.rejected = true
		}
		return nil
	}
	a.state.stats.Add(c.stats)
	if c.kind != cmdWrite || len(c.trigger) == 0 || c.resolves || c.stats.Intents != 0 || len(c.spills) > 0 { // it is no plain one-phase commit
		r.follower.lastRewrite.Store(uint64(e.Index))
	}
	if c.kind == cmdWrite {
		if f := r.cfg.Hooks.VersionsRemoved; c.stats.Versions < 0 && f != nil {
			f(r, -c.stats.Bytes())
		}
		if len(c.trigger) > 0 {
			if err := remember(&r.outcomes, c.trigger); err != nil {
				return err
			}
		}
		err := a.applyWrites(&c, p, alone)
		a.changeSpills(c.spills)
		return err
	}
	return a.applyTrigger(e, &c, p)
}

// applyWrites applies the writes of a cmdWrite.
func (a *applier) applyWrites(c *command, p *pending, alone bool) error {
	if w := a.r.takeBulkWrite(p, c.writes); w != nil && w.Ingest() {
		// The ingested SSTable is durable at once, but the applied index is not. After a crash, the Raft group may apply this entry again,
		// which has the same result.
		return nil
	}
	if alone && p != nil && p.batch != nil && a.batch == nil {
		if invariant.Expensive && string(p.batch.Repr()) != string(c.writes) {
			invariant.Failf("replica: %s: proposal and entry %d differ", a.r.cfg.RangeID, a.state.index)
		}
		a.batch, a.borrowed = p.batch, true
		return nil
	}
	return a.writes(c.writes)
}

// newBulkWrite writes the batch repr of a command into an SSTable, which the engine can ingest. It returns nil if the writes are not
// suitable for ingestion.
func (r *Replica) newBulkWrite(repr []byte) *storage.BulkWrite {
	if !r.cfg.Engine.IsBulk(repr) {
		return nil
	}
	return r.cfg.Engine.NewBulkWrite(repr, r.tempFile("bulk", rand.Uint64(), 0))
}

// takeBulkWrite returns the writes of a command as an SSTable for ingestion, or nil if they are not suitable. If this replica has proposed
// the command, it takes over the SSTable that the proposer has already built.
func (r *Replica) takeBulkWrite(p *pending, repr []byte) *storage.BulkWrite {
	if p != nil {
		return p.bulk.Swap(nil)
	}
	return r.newBulkWrite(repr)
}

func (a *applier) writes(repr []byte) error {
	if len(repr) == 0 {
		return nil
	}
	a.open()
	return a.batch.Apply(repr)
}

// applyTrigger applies a command that changes the range itself, such as a split, a merge or a membership change. All earlier entries must
// already be committed to the engine.
func (a *applier) applyTrigger(e *raftgroup.Entry, c *command, p *pending) error {
	if err := a.writes(c.writes); err != nil {
		return err
	}
	switch c.kind {
	case cmdSplit:
		return a.split(c, p)
	case cmdMerge:
		return a.merge(c, p)
	case cmdMembers:
		var d kv.RangeDescriptor
		if err := d.Decode(c.trigger); err != nil {
			return err
		}
		if e.Members == nil {
			return errors.New("members command without a membership change")
		}
		return a.applyMembers(e.Members, &d, p)
	case cmdFreeze, cmdUnfreeze:
		return a.freeze(c)
	case cmdThreshold:
		ts, err := decodeNumber[hlc.Timestamp](c.trigger)
		if err != nil {
			return err
		}
		a.state.gcThreshold = max(a.state.gcThreshold, ts)
		if err := a.commit(); err != nil {
			return err
		}
		a.r.gcThreshold.Store(uint64(a.state.gcThreshold))
		return nil
	case cmdChecksum:
		id, err := decodeNumber[uint64](c.trigger)
		if err != nil {
			return err
		}
		if err := a.commit(); err != nil {
			return err
		}
		if f := a.r.cfg.Hooks.Checksum; f != nil {
			f(a.r, id, a.state.index, a.r.desc.Load(), a.r.cfg.Engine.NewSnapshot())
		}
		return nil
	case cmdHandover:
		piece, err := decodeHandoverPiece(c.trigger)
		if err != nil {
			return err
		}
		if err := a.commit(); err != nil {
			return err
		}
		a.r.mu.Lock()
		a.r.mu.handover.add(c.term, piece)
		a.r.mu.Unlock()
		return nil
	case cmdLostLocks:
		ts, err := decodeNumber[hlc.Timestamp](c.trigger)
		if err != nil {
			return err
		}
		a.r.mu.Lock()
		a.r.mu.intactSince = max(a.r.mu.intactSince, ts)
		a.r.mu.handover, a.r.mu.held = lockHandover{}, nil // they may list these locks
		a.r.mu.Unlock()
		return a.commit()
	case cmdHeldLocks:
		a.r.mu.Lock()
		a.r.mu.held, a.r.mu.heldTerm = append([]byte(nil), c.trigger...), c.term
		a.r.mu.Unlock()
		return a.commit()
	}
	return fmt.Errorf("no trigger for command %s", c.kind)
}

func (a *applier) split(c *command, p *pending) error {
	r := a.r
	var s SplitTrigger
	if err := s.decode(c.trigger); err != nil {
		return err
	}
	defer r.reshape()()
	keep := true
	a.open()
	if f := r.cfg.Hooks.PrepareSplit; f != nil {
		var err error
		if keep, err = f(r, &s, a.batch); err != nil {
			return err
		}
	}
	a.batch.Put(keys.RangeLocal(r.cfg.RangeID, suffixDesc), s.Left.Encode(nil))
	a.state.stats.Sub(s.RightStats)
	a.state.floor = max(a.state.floor, s.Floor)
	if moved := a.splitSpills(&s.Right); keep {
		writeSpills(a.batch, s.Right.RangeID, new(mvcc.Spills), moved)
		writeRange(a.batch, &s.Right, membersOf(&s.Right), &state{
			index: raftgroup.InitialIndex, term: raftgroup.InitialTerm,
			gcThreshold: a.state.gcThreshold, floor: s.Floor, stats: s.RightStats,
		})
	} else {
		for _, span := range replicatedData(s.Right.Start, s.Right.End) {
			a.batch.ClearSpan(span)
		}
	}
	if err := a.commit(); err != nil {
		return err
	}
	r.cfg.Clock.Update(s.Floor)
	left := s.Left
	r.desc.Store(&left)
	r.wakeLeaseWaiters()
	r.mu.Lock()
	s.Handover = &Handover{Outcomes: &r.outcomes, IntactSince: r.mu.intactSince}
	r.mu.Unlock()
	if r.Lease().Held {
		span := keys.Span{Start: s.Right.Start, End: s.Right.End}
		s.Handover.Locks = r.p.ExportLocks(span)
		r.p.DropLocks(span, &kv.RangeMismatchError{RangeID: r.cfg.RangeID, Descs: []*kv.RangeDescriptor{&left}})
	}
	if p != nil {
		right := s.Right
		p.desc, p.right = &left, &right
	}
	if f := r.cfg.Hooks.AfterSplit; f != nil {
		if err := f(r, &s, keep); err != nil {
			return err
		}
	}
	if f := r.cfg.Hooks.DescriptorChanged; f != nil {
		f(r, &left)
	}
	return nil
}

func (a *applier) merge(c *command, p *pending) error {
	r := a.r
	var m MergeTrigger
	if err := m.decode(c.trigger); err != nil {
		return err
	}
	a.open()
	if f := r.cfg.Hooks.PrepareMerge; f != nil {
		if err := f(r, &m, a.batch); err != nil {
			return err
		}
	}
	spills, err := loadSpills(r.cfg.Engine, m.Right.RangeID)
	if err != nil {
		return err
	}
	a.changeSpills(spills.Within(everything))
	// Delete the right range's metadata, but keep its rows, which now belong to this range. The tombstone forbids all replica ids, because
	// the right range no longer exists and must never return to this store.
	clearReplica(a.batch, m.Right.RangeID, &m.Right, true)
	putTombstone(a.batch, m.Right.RangeID, ^keys.ReplicaID(0))
	a.batch.Put(keys.RangeLocal(r.cfg.RangeID, suffixDesc), m.Left.Encode(nil))
	a.state.stats.Add(m.RightStats)
	a.state.floor = max(a.state.floor, m.Floor)
	if err := a.commit(); err != nil {
		return err
	}
	r.cfg.Clock.Update(m.Floor)
	r.tsc.Load().AddSpan(m.Right.Start, m.Right.End, m.Floor, kv.TxnID{})
	r.tsc.Load().RaiseRecordFloor(m.Floor)
	r.WrittenBefore(m.Floor)
	if m.RightOutcomes != nil {
		r.outcomes.Absorb(m.RightOutcomes)
	} else { // without a store, there is no right replica
		r.outcomes.Forget(m.Floor.Add(r.cfg.Clock.MaxOffset()))
	}
	left := m.Left
	r.desc.Store(&left)
	// Row locks exist only in the leaseholder's memory, so a change of the lease can lose them. To tell which transactions may be affected,
	// a new leaseholder uses the time at which its predecessor's Raft term began. After a merge, this replica does not know when the right
	// range's Raft terms began, so record the present time instead. This is the safe choice: the next leaseholder then assumes that any
	// lock from before the merge may have been lost.
	now := r.cfg.Clock.Now()
	r.mu.Lock()
	r.mu.intactSince, r.mu.intactBefore, r.mu.handover, r.mu.held = now, now, lockHandover{}, nil
	r.mu.Unlock()
	var locks []byte
	if p != nil {
		p.desc, locks = &left, p.locks
	}
	if r.Lease().Held {
		r.p.ImportLocks(locks)
	}
	if f := r.cfg.Hooks.AfterMerge; f != nil {
		if err := f(r, &m); err != nil {
			return err
		}
	}
	if f := r.cfg.Hooks.DescriptorChanged; f != nil {
		f(r, &left)
	}
	return nil
}

// applyMembers applies a Raft membership change, and updates the range descriptor to match. The descriptor argument names the nodes of the
// replicas that are being added. It is nil if the Raft group has made the change itself, to leave a joint configuration.
func (a *applier) applyMembers(members []raftgroup.Member, added *kv.RangeDescriptor, p *pending) error {
	r := a.r
	old := r.desc.Load()
	if old == nil {
		return errors.New("membership change on an uninitialised replica")
	}
	d := *old
	d.Generation++
	d.Replicas = make([]kv.ReplicaDescriptor, 0, len(members))
	here := false
	for _, m := range members {
		rd, ok := findReplica(old, m.Replica)
		if !ok && added != nil {
			rd, ok = findReplica(added, m.Replica)
		}
		if !ok {
			return fmt.Errorf("member %s is missing in the range descriptor", m)
		}
		switch m.Kind {
		case raftgroup.Voter:
			rd.Role = kv.Voter
		case raftgroup.Learner:
			rd.Role = kv.Learner
		case raftgroup.VoterIncoming:
			rd.Role = kv.VoterIncoming
		case raftgroup.VoterOutgoing, raftgroup.VoterDemoting:
			rd.Role = kv.VoterOutgoing
		}
		d.Replicas = append(d.Replicas, rd)
		here = here || m.Replica == r.cfg.ReplicaID
	}
	if added != nil {
		d.NextReplicaID = max(d.NextReplicaID, added.NextReplicaID)
	}
	a.open()
	a.batch.Put(keys.RangeLocal(r.cfg.RangeID, suffixDesc), d.Encode(nil))
	a.batch.Put(keys.RangeLocal(r.cfg.RangeID, suffixMembers), encodeMembers(nil, members))
	if err := a.commit(); err != nil {
		return err
	}
	r.mu.Lock()
	r.mu.members = append([]raftgroup.Member(nil), members...)
	r.mu.Unlock()
	r.desc.Store(&d)
	if p != nil {
		p.desc = &d
	}
	if f := r.cfg.Hooks.DescriptorChanged; f != nil {
		f(r, &d)
	}
	if f := r.cfg.Hooks.Removed; f != nil && !here {
		f(r)
	}
	return nil
}

func findReplica(d *kv.RangeDescriptor, id keys.ReplicaID) (kv.ReplicaDescriptor, bool) {
	for _, rd := range d.Replicas {
		if rd.Replica == id {
			return rd, true
		}
	}
	return kv.ReplicaDescriptor{}, false
}

func (a *applier) freeze(c *command) error {
	r := a.r
	if c.kind == cmdFreeze {
		floor, err := decodeNumber[hlc.Timestamp](c.trigger)
		if err != nil {
			return err
		}
		a.state.floor = max(a.state.floor, floor)
	}
	a.state.frozen = c.kind == cmdFreeze
	if err := a.commit(); err != nil {
		return err
	}
	r.cfg.Clock.Update(a.state.floor)
	r.setFrozen(a.state.frozen)
	return nil
}

// Seed passes the in-memory state of the left replica of a split to r, the right replica. Call it before the right range's Raft group is
// opened. The state includes the list of recent commits and, if the left replica was the leaseholder, the row locks. h may be nil.
func (r *Replica) Seed(h *Handover) {
	if h == nil {
		return
	}
	if h.Outcomes != nil {
		r.outcomes.Reset()
		r.outcomes.Absorb(h.Outcomes)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if h.IntactSince != 0 {
		r.mu.intactSince = h.IntactSince
	}
	if h.Locks != nil {
		r.mu.handover.add(raftgroup.InitialTerm, handoverPiece{total: len(h.Locks), data: h.Locks}) // only for the first leaseholder
	}
}

// LeaseChanged implements raftgroup.StateMachine.
//
// A new lease starts with the row locks that the previous leaseholder has handed over, or else with an empty lock table. It also gets a new
// timestamp cache, in which every key counts as read at the start of the lease (I8). If a split or merge has a later timestamp
// (state.floor), the cache starts there instead.
func (r *Replica) LeaseChanged(l raftgroup.Lease) {
	old := raftgroup.Term(r.leaseTerm.Load())
	if old != 0 && (!l.Held || old != l.Term) {
		r.leaseTerm.Store(0)
		r.writeList.Store(nil)
		r.grantor.Store(nil)
		r.p.LeaseEnded(r.notLeaseholder(l))
	}
	if l.Held && old != l.Term {
		r.mu.Lock()
		start := max(l.Start, r.mu.state.floor)
		previous := r.takePreviousLeaseLocked(l.Term)
		r.mu.Unlock()
		r.cfg.Clock.Update(start)
		r.WrittenBefore(start)
		floor := start
		if invariant.Mutated(invariant.ForgetReads) {
			floor = 0
		}
		cache := tscache.New(floor)
		r.tsc.Store(cache)
		r.grantor.Store(r.newGrantor(start, cache))
		if restored := r.p.LeaseStarted(start, previous); restored != nil {
			r.rowLocks.restored.Store(&restored)
		}
		r.leaseTerm.Store(uint64(l.Term))
	}
	r.releaseLostBefore(l.Term)
	r.wakeLeaseWaiters()
	if f := r.cfg.Hooks.LeaseChanged; f != nil {
		f(r, l)
	}
}

// takePreviousLeaseLocked returns what this replica knows about the locks of the last lease before the given term.
func (r *Replica) takePreviousLeaseLocked(term raftgroup.Term) PreviousLease {
	last, previous := r.mu.state.term, PreviousLease{IntactSince: r.mu.intactSince}
	if last == term {
		last, previous.IntactSince = r.mu.lastTerm, r.mu.intactBefore
	}
	previous.Handover = r.mu.handover.locksOf(last)
	if r.mu.heldTerm == last {
		previous.Held = r.mu.held
	}
	r.mu.handover, r.mu.held = lockHandover{}, nil
	return previous
}
