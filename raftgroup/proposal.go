package raftgroup

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/spanlite/spanlite/kv/invariant"
)

// proposalState is the part of a Proposal that the group uses while the proposal is in flight. It is reused together with the
// Proposal.
type proposalState struct {
	// wake is signalled when the proposal is done, or when the proposer must take over the processing of the group.
	wake chan struct{}
	done atomic.Bool
	// lead is true if the goroutine that was processing the Raft group has handed this job to the goroutine that waits for this proposal.
	// It has nothing to do with Raft leadership. Guarded by the lock of the group's mailbox (Group.box).
	lead bool
	// The flag abandoned is true if the proposer has stopped waiting. The flag applying is true once the proposal has been passed to the
	// state machine; the proposer must then wait for the result. Both are guarded by the lock of the group's mailbox (Group.box).
	abandoned, applying bool
	err                 error
	// away is true if the proposer has submitted this proposal (Company.Start), but is still busy with other Raft groups and does not wait
	// for the result yet. The goroutine that processes a group can hand the processing over to a waiting proposer. It must not choose a
	// proposer that is away, or the group would stall. Once the proposal is queued, the lock of the group's mailbox (Group.box) guards this
	// flag.
	away bool
	// starter points to the batch of proposals, for several Raft groups, to which this proposal belongs. It is non-nil only while
	// Company.Start submits the proposal. Only the proposer's goroutine uses it.
	starter *Company
	// changes is not empty for a membership change.
	changes []MemberChange
	// group is the Raft group whose limit on bytes in flight this proposal counts against, or nil while it has reserved no bytes. The field
	// size is the number of reserved bytes. They also count against the limit of the whole store.
	group *Group
	size  int64
}

func (p *Proposal) begin(changes []MemberChange) {
	if p.wake == nil {
		p.wake = make(chan struct{}, 1)
	}
	select {
	case <-p.wake:
	default:
	}
	p.done.Store(false)
	p.lead, p.abandoned, p.applying, p.err = false, false, false, nil
	p.changes = changes
	p.Index = 0
}

// signal wakes the proposer.
func (p *Proposal) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// finish sets the outcome of the proposal, and wakes the proposer. It is called once, by the goroutine that processes the group, or when
// the group stops.
func (p *Proposal) finish(index Index, err error) {
	p.release()
	p.Index, p.err = index, err
	p.done.Store(true)
	p.signal()
}

// pendingProposal is a proposal whose entry is in the log but not applied yet.
type pendingProposal struct {
	index, term uint64
	p           *Proposal
}

// Propose appends the command p to the Raft log, and waits until this replica has applied it. If no other goroutine is processing the
// group, the calling goroutine does this work, also for proposals that arrive meanwhile.
//
// If too many bytes are in flight already, Propose first waits. An appended proposal counts against this limit until it is applied, even if
// its proposer no longer waits.
//
// After *NotLeaderError, ErrDropped, ErrTooLarge, ErrStopped or the context's error, the command was not applied and never will be. After
// *AmbiguousError, the outcome is unknown, and p must not be reused.
func (g *Group) Propose(ctx context.Context, p *Proposal) error {
	if invariant.Mutated(invariant.EarlyAck) {
		// A caller may repeat its command until it sees the effect. In virtual time, the command would never be applied meanwhile.
		defer time.Sleep(100 * time.Microsecond)
	}
	if g.lease.Load().configs == nil || p.away {
		return g.submit(ctx, p, nil) // a single node does not pay for the measurement, and a Company has begun earlier
	}
	began := time.Now()
	err := g.submit(ctx, p, nil)
	if err == nil {
		g.h.throttle.proposals.note(time.Since(began))
	}
	return err
}

// ChangeMembers changes the members of the Raft group, and waits until this replica has applied the change. The proposal p gives the
// leader's term, as for Propose. p.Data is an optional command, which the state machine applies together with the change.
//
// A single change takes one log entry. Several changes take two: one enters a joint configuration, and the leader automatically proposes
// another to leave it. The state machine gets Entry.Members with both entries.
//
// ChangeMembers returns the same errors as Propose. It also returns *InvalidChangeError or ErrChangePending, which mean that nothing was
// proposed.
func (g *Group) ChangeMembers(ctx context.Context, p *Proposal, changes []MemberChange) error {
	if len(changes) == 0 {
		return &InvalidChangeError{Group: g.id, Reason: "no changes"}
	}
	return g.submit(ctx, p, changes)
}

func (g *Group) submit(ctx context.Context, p *Proposal, changes []MemberChange) error {
	if p.away {
		g.box.Lock()
		p.away = false
		g.box.Unlock()
		return g.await(ctx, p)
	}
	if len(p.Data) > g.h.cfg.MaxEntrySize {
		return ErrTooLarge
	}
	if err := g.admit(ctx, p); err != nil {
		return err
	}
	turn, err := g.post(p, changes)
	if err != nil {
		return err
	}
	if turn {
		g.runTurn(p)
	}
	return g.await(ctx, p)
}

// post queues a proposal for the goroutine that processes the Raft group. If no goroutine is processing the group, post may return true.
// The caller must then process the group itself. The proposal's bytes must already be counted in the limits on bytes in flight (Group.admit
// or Group.tryAdmit).
func (g *Group) post(p *Proposal, changes []MemberChange) (turn bool, err error) {
	p.begin(changes)
	g.box.Lock()
	if err := g.box.closed; err != nil {
		g.box.Unlock()
		p.release()
		return false, err
	}
	g.box.proposals = append(g.box.proposals, p)
	// If a sync of the group's log is running, only queue the proposal. Its entry would have to wait for the next sync anyway, and appending
	// all queued proposals together takes far less processor time (DESIGN.md, section 8).
	//
	// The exception is a proposal with a Proposal.Appended callback, such as the commit of a contended row. The next transaction on that row
	// can proceed as soon as the entry is appended, so append it at once.
	if g.box.busy || g.box.syncing && p.Appended == nil {
		g.box.Unlock()
		return false, nil
	}
	g.box.busy = true
	g.box.Unlock()
	return true, nil
}

// await waits until the proposal p is done. A Raft group has no goroutine of its own, so the goroutine that is processing the group may
// hand this job to the waiting caller. await then processes the group, and afterwards goes on waiting.
func (g *Group) await(ctx context.Context, p *Proposal) error {
	for {
		if p.done.Load() {
			return p.err
		}
		select {
		case <-p.wake:
			if p.done.Load() {
				return p.err
			}
			g.box.Lock()
			lead := p.lead
			p.lead = false
			g.box.Unlock()
			if lead {
				g.runTurn(p)
			}
		case <-ctx.Done():
			return g.leave(ctx, p)
		}
	}
}

// leave stops waiting for p because the proposer's context has ended. It returns the context's error if p was still queued, and usually an
// *AmbiguousError if p may be in the log. If the state machine is already applying p, leave still waits: the result will come soon, and the
// state machine writes it into p.
func (g *Group) leave(ctx context.Context, p *Proposal) error {
	g.box.Lock()
	if p.applying {
		g.box.Unlock()
		return g.await(context.WithoutCancel(ctx), p)
	}
	lead := p.lead
	p.lead = false
	if i := slices.Index(g.box.proposals, p); i >= 0 {
		g.box.proposals = slices.Delete(g.box.proposals, i, i+1)
		g.box.Unlock()
		p.release()
		if lead {
			g.passOn()
		}
		return context.Cause(ctx)
	}
	p.abandoned = true
	g.box.Unlock()
	if lead {
		g.passOn()
	}
	if p.done.Load() && p.err != nil {
		return p.err
	}
	// The proposer has given up, and the state machine may have applied the entry without storing a result for it. So the outcome is
	// unknown.
	return &AmbiguousError{Group: g.id, Cause: context.Cause(ctx)}
}

// propose passes the proposals that were taken from the group's mailbox (g.taken) to Raft, in a single MsgProp. A proposal fails if this
// replica is not the leader of the proposal's term.
func (g *Group) propose() error {
	if len(g.taken) == 0 {
		return nil
	}
	st := g.rn.BasicStatus()
	var ents []*raftpb.Entry
	batch := g.taken[:0]
	for _, p := range g.taken {
		if st.RaftState != raft.StateLeader || uint64(p.Term) != st.GetTerm() || g.transferTerm == st.GetTerm() {
			p.finish(0, &NotLeaderError{Group: g.id, Term: Term(st.GetTerm()), Leader: g.member(st.Lead)})
			continue
		}
		e := &raftpb.Entry{Data: p.Data}
		if p.changes != nil {
			if err := g.checkChange(p.changes); err != nil {
				p.finish(0, err)
				continue
			}
			data, err := proto.Marshal(encodeChange(p.changes, p.Data))
			if err != nil {
				p.finish(0, err)
				continue
			}
			g.changing = true
			e.Type, e.Data = new(raftpb.EntryConfChangeV2), data
		}
		ents = append(ents, e)
		batch = append(batch, p)
	}
	if len(ents) == 0 {
		return nil
	}
	if g.rn.Step(&raftpb.Message{Type: new(raftpb.MsgProp), From: new(uint64(g.replica)), Entries: ents}) != nil {
		for _, p := range batch {
			g.changing = g.changing && p.changes == nil
			p.finish(0, &NotLeaderError{Group: g.id, Term: Term(st.GetTerm()), Leader: g.member(st.Lead)})
		}
		return nil
	}
	// Raft has appended copies of the entries, with their indexes and terms. These copies are now the last entries of its log.
	rd := g.rn.Ready()
	for i, e := range rd.Entries[len(rd.Entries)-len(ents):] {
		g.appendedProposal(batch[i], e)
	}
	g.h.cfg.Metrics.Proposals.Add(int64(len(batch)))
	if !g.alone() {
		// Start the group's timer, because Raft needs ticks to resend lost appends.
		g.h.wake(g)
	}
	return g.handleReady(rd)
}

// appendedProposal records that Raft has appended the entry e for the proposal p.
func (g *Group) appendedProposal(p *Proposal, e *raftpb.Entry) {
	switch {
	case p.changes != nil && e.GetType() != raftpb.EntryConfChangeV2:
		// Raft permits only one unapplied membership change, and one from an earlier term is not applied yet. So Raft has replaced the
		// new change with an empty entry.
		g.changing = false
		p.finish(0, ErrChangePending)
	case p.changes == nil && !g.alone() && invariant.Mutated(invariant.EarlyAck):
		p.finish(Index(e.GetIndex()), nil)
	default:
		g.pending = append(g.pending, pendingProposal{index: e.GetIndex(), term: e.GetTerm(), p: p})
		if p.Appended != nil {
			p.Appended()
		}
		if p.Routine && p.changes == nil {
			g.notices.proposed(e.GetIndex())
		}
	}
}
