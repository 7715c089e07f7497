package replica

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/latch"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/raftgroup"
)

var errInconsistentWrite = errors.New("replica: only plain reads may be inconsistent")

// lostCommand is a command whose outcome is unknown, and whose proposer has stopped waiting. The command may still be applied, at the
// timestamp that it already has. A later read of its keys must not miss it. So the command keeps its latches until it is applied, or
// until its term has ended.
type lostCommand struct {
	id     uint64
	term   raftgroup.Term
	guard  *latch.Guard
	early  *earlyCommit
	recall recall
}

// release lets requests for the keys of the command proceed.
func (l lostCommand) release(r *Replica) {
	r.release(l.guard)
	l.early.end()
}

// cancelGrace is how long a cancelled request still waits for its proposal. If it is too short, a cancellation makes the outcome of a healthy
// commit unknown. If it is too long, the timeouts of clients come late while a range has no quorum.
const cancelGrace = time.Second

// propose proposes the request's writes to Raft, and waits until this replica has applied them. A proposed command cannot be cancelled. So
// the wait outlasts the client's context by cancelGrace, and takes at most Config.ProposalWait. A single voter waits without a limit.
//
// The Raft group reports whether a failed proposal has certainly had no effect. Neither the group nor this package proposes a command
// twice. So a command takes effect at most once, and the caller may send the request again if nothing was done (I10).
func (r *Replica) propose(ctx context.Context, req *Request) error {
	p := r.cfg.Pools.newPending()
	p.batch, p.recall = req.Writes(), req.recall
	if req.joint != nil {
		p.part = req
	}
	p.proposal.Company, p.proposal.Routine = req.Batch.Parts, true
	c := command{kind: cmdWrite, stats: req.Stats, spills: req.SpillChanges, writes: req.writes.Repr(), resolves: req.Resolves}
	if len(req.Outcomes) > 0 {
		req.trigger = appendOutcomes(req.trigger[:0], req.Outcomes)
		c.trigger = req.trigger
	}
	req.proposed = len(c.writes)
	r.noteWrites(c.writes)
	// If the writes are suitable for ingestion, build their SSTable now, before the proposal. Building it later, while the entry is being
	// applied, would delay all other commands of the range.
	if len(c.writes) <= r.cfg.MaxCommandBytes {
		p.bulk.Store(r.newBulkWrite(c.writes))
	}
	if p.early = req.early; p.early != nil {
		p.early.guard, req.guard, p.proposal.Appended = req.guard, nil, p.early.appended
	} else if req.Passes() {
		invariant.Failf("replica: %s: a command follows an undecided version, but does not replace it", r.cfg.RangeID)
	}
	var began time.Time
	if req.Batch.Early && req.Lease.Until != hlc.Max {
		began = time.Now()
	}
	err := r.run(ctx, p, &c, req.Lease.Term, req.guard, nil)
	if !began.IsZero() {
		r.undecided.round.Store(int64(time.Since(began)))
	}
	p.bulk.Swap(nil).Discard()
	if _, ambiguous := err.(*kv.AmbiguousError); ambiguous {
		req.keep = true
		return err
	}
	r.cfg.Pools.freePending(p)
	return err
}

func (ps *Pools) newPending() *pending {
	p, ok := ps.pendings.Get().(*pending)
	if !ok {
		p = new(pending)
		p.proposal.Owner = p
	}
	return p
}

func (ps *Pools) freePending(p *pending) {
	if cap(p.buf) > 256<<10 {
		p.buf = nil
	}
	p.proposal.Data, p.proposal.Appended, p.early, p.recall = nil, nil, nil, recall{}
	p.batch, p.desc, p.right, p.part, p.rejected = nil, nil, nil, nil, false
	ps.pendings.Put(p)
}

// run proposes c and waits until it is applied. term is the term of the lease under which c was evaluated. After an
// AmbiguousError, the caller must neither reuse p nor release guard, because the command may still take effect.
func (r *Replica) run(ctx context.Context, p *pending, c *command, term raftgroup.Term, guard *latch.Guard, changes []raftgroup.MemberChange) error {
	if size := len(c.writes) + len(c.trigger); size > r.cfg.MaxCommandBytes {
		return &kv.TooLargeError{What: "command", Size: int64(size), Limit: int64(r.cfg.MaxCommandBytes)}
	}
	p.id = r.nextID.Add(1)
	c.term, c.id = term, p.id
	p.buf = c.encode(p.buf[:0])
	p.proposal.Data, p.proposal.Term = p.buf, term
	g := r.group.Load().g

	wait := ctx
	if g.Lease().Until != hlc.Max {
		// The range has several voters, so the proposal may never be decided if the quorum is lost. Limit the wait.
		detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.cfg.ProposalWait)
		defer kv.CancelAfter(ctx, cancelGrace, cancel)()
		wait = detached
	} else if ctx.Done() != nil {
		wait = context.WithoutCancel(ctx)
	}
	if p.part != nil {
		p.part.joint.start(ctx, g, &p.proposal)
	}
	var err error
	if changes == nil {
		err = g.Propose(wait, &p.proposal)
		if invariant.Mutated(invariant.IgnoreTerm) {
			err = r.proposeAgain(ctx, p, c, err)
		}
	} else {
		err = g.ChangeMembers(wait, &p.proposal, changes)
	}
	switch e := err.(type) {
	case nil:
		if p.rejected {
			return r.notLeaseholder(r.Lease())
		}
		return nil
	case *raftgroup.NotLeaderError:
		return r.notLeaseholder(raftgroup.Lease{Term: e.Term, Leader: e.Leader})
	case *raftgroup.AmbiguousError:
		if p.part != nil {
			p.part.leaveInDoubt() // addLost may release the latches
		}
		r.addLost(lostCommand{p.id, term, guard, p.early, p.recall})
		return &kv.AmbiguousError{Cause: e.Cause}
	}
	switch {
	case errors.Is(err, raftgroup.ErrDropped), errors.Is(err, raftgroup.ErrStopped):
		return r.notLeaseholder(r.Lease())
	}
	return err
}

// proposeAgain implements a deliberate bug for mutation tests (invariant.IgnoreTerm). If a command was dropped because its Raft term has
// ended, it proposes the command again in a later term, without evaluating it again.
func (r *Replica) proposeAgain(ctx context.Context, p *pending, c *command, err error) error {
	for {
		_, refused := err.(*raftgroup.NotLeaderError)
		if !refused && !errors.Is(err, raftgroup.ErrDropped) || c.kind != cmdWrite {
			return err
		}
		for l := r.Lease(); !l.Held || r.leaseTerm.Load() != uint64(l.Term); l = r.Lease() {
			select {
			case <-time.After(leasePoll):
			case <-ctx.Done():
				return err
			}
		}
		c.term = r.Lease().Term
		p.buf = c.encode(p.buf[:0])
		p.proposal.Data, p.proposal.Term = p.buf, c.term
		err = r.group.Load().g.Propose(context.WithoutCancel(ctx), &p.proposal)
	}
}

// addLost records a proposed command whose outcome is unknown and whose proposer has stopped waiting. The command keeps its latches until
// it is applied or its term ends. If one of these has happened already, addLost releases the latches at once.
func (r *Replica) addLost(c lostCommand) {
	r.mu.Lock()
	applied := false
	for _, o := range r.mu.orphans {
		applied = applied || o == c.id
	}
	if !applied {
		r.mu.lost = append(r.mu.lost, c)
		r.lostCount.Store(int32(len(r.mu.lost)))
	}
	r.mu.Unlock()
	if applied {
		c.release(r)
		c.recall.end()
	} else if f := r.refuse.Load(); f != nil && !isFrozenError(f.err) {
		// The replica was shut down before this command entered the list of commands with an unknown outcome. The shutdown has therefore
		// not released the command's latches, so release them here. The outcome is still unknown, but no read can miss the command's
		// writes, because the replica now refuses all requests.
		r.releaseLostBefore(forever)
	} else if l := r.Lease(); l.Term != c.term {
		// The command's Raft term ended before the command entered the list of commands with an unknown outcome. The lease change has
		// therefore not released the command's latches, so release them here.
		r.releaseLostBefore(l.Term)
	}
}

// releaseLost releases the latches of a command that was applied after its proposer had timed out. A proposer that times out puts its
// latches into the list mu.lost (addLost), where releaseLost normally finds them. But releaseLost can run just before the proposer has done
// so. It then notes the command's id in mu.orphans. The proposer finds the id there, and releases the latches itself.
func (r *Replica) releaseLost(id uint64) {
	var ended recall
	defer func() { ended.end() }() // grantor.mu comes before Replica.mu
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.mu.lost {
		if r.mu.lost[i].id == id {
			r.mu.lost[i].release(r)
			ended = r.mu.lost[i].recall
			r.mu.lost = append(r.mu.lost[:i], r.mu.lost[i+1:]...)
			r.lostCount.Store(int32(len(r.mu.lost)))
			return
		}
	}
	r.mu.orphans[r.mu.nextOrphan%len(r.mu.orphans)] = id
	r.mu.nextOrphan++
}

// releaseLostBefore releases the latches of the timed-out commands that were proposed before the given Raft term. These latches have kept
// reads from missing a command that might still be applied. They are no longer needed once the command's term has ended, because this
// replica then serves no reads until it has a new lease. It gets a new lease only after it has applied all entries of earlier terms that
// will ever commit.
//
// Followers with read leases were told not to serve the keys that these commands write. releaseLostBefore does not lift this block, because
// the next leaseholder may still commit the commands.
func (r *Replica) releaseLostBefore(term raftgroup.Term) {
	if r.lostCount.Load() == 0 {
		return
	}
	r.mu.Lock()
	kept := r.mu.lost[:0]
	for _, l := range r.mu.lost {
		if l.term < term {
			l.release(r)
		} else {
			kept = append(kept, l)
		}
	}
	r.mu.lost = kept
	r.lostCount.Store(int32(len(kept)))
	r.mu.Unlock()
}

// forever is greater than any term.
const forever = raftgroup.Term(math.MaxUint64)
