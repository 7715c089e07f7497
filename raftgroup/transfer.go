package raftgroup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// This file transfers leaderships. See DESIGN.md, section 4.

// TransferLeader transfers the leadership to another voter and waits until it has moved. After two election timeouts, it returns
// ErrTransferFailed. This replica gives up its lease for the current term before the other replica may campaign.
func (g *Group) TransferLeader(ctx context.Context, to ReplicaID) error {
	var term uint64
	err := g.callAndWait(ctx, func() error {
		term = g.term
		return g.beginTransfer(to)
	})
	if err != nil {
		return err
	}
	timeout := time.NewTimer(2 * time.Duration(g.h.cfg.ElectionTicks) * g.h.cfg.TickInterval)
	defer timeout.Stop()
	ticker := time.NewTicker(g.h.cfg.TickInterval / 4)
	defer ticker.Stop()
	for {
		l := g.lease.Load()
		if uint64(l.term) > term && l.leader.Replica != g.replica && l.leader.Replica != 0 {
			return nil
		}
		select {
		case <-ticker.C:
		case <-timeout.C:
			// The transfer has failed. This replica may still be the leader, but it has given up its lease for this term. So it campaigns
			// for a new term, to get a new lease.
			g.call(func() { g.campaignAgain(term) })
			return ErrTransferFailed
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// CheckTransfer returns the error with which TransferLeader would refuse to begin now, or nil.
func (g *Group) CheckTransfer(ctx context.Context, to ReplicaID) error {
	return g.callAndWait(ctx, func() error { return g.checkTransfer(to) })
}

// EndLease ends the lease of the given term, if this replica still has it, and campaigns for a new one. The lease is over when EndLease returns.
func (g *Group) EndLease(term Term) {
	_ = g.callAndWait(context.Background(), func() error { // a stopped group has no lease
		if g.term == uint64(term) && g.transferTerm != g.term {
			g.giveUpLease(g.term)
			g.campaignAgain(g.term)
		}
		return nil
	})
}

// giveUpLease ends this leader's lease for the rest of its term.
func (g *Group) giveUpLease(term uint64) {
	g.transferTerm, g.ticksInTransfer = term, 0
	g.publish()
}

func (g *Group) checkTransfer(to ReplicaID) error {
	st := g.rn.BasicStatus()
	if st.RaftState != raft.StateLeader {
		return &NotLeaderError{Group: g.id, Term: Term(st.GetTerm()), Leader: g.member(st.Lead)}
	}
	target := slices.IndexFunc(g.members, func(m Member) bool { return m.Replica == to && m.isVoter() })
	if target < 0 || to == g.replica {
		return ErrTransferFailed
	}
	if s := g.members[target].Store; !g.h.StoreAlive(s) {
		// Refuse a target whose store is unreachable. It would not receive the request, and the range would have no leaseholder for two
		// election timeouts.
		return fmt.Errorf("%w: %s is silent", ErrTransferFailed, s)
	}
	if g.outgoing[to] != nil && g.rn.Status().Progress[uint64(to)].State != tracker.StateReplicate {
		// Refuse to transfer the leadership to a replica that still waits for a Raft snapshot. The replica would probably not catch up
		// before the transfer times out. This leader would then start a new term to regain its lease, and the snapshot would have to be
		// sent again from the beginning.
		return fmt.Errorf("%w: %s waits for a Raft snapshot", ErrTransferFailed, g.members[target].Store)
	}
	return nil
}

// beginTransfer gives up the lease, and starts the transfer of the leadership to a voter. Only the goroutine that is processing the group
// may call it.
func (g *Group) beginTransfer(to ReplicaID) error {
	if err := g.checkTransfer(to); err != nil {
		return err
	}
	// Give up the lease before Raft tells the target to campaign. That message carries a reading of this store's clock, which is then above
	// all timestamps that this replica has served. The target starts its lease above that reading, so the two leases do not overlap.
	g.giveUpLease(g.rn.BasicStatus().GetTerm())
	g.sendNotices()
	g.rn.TransferLeader(uint64(to))
	g.h.wake(g)
	return nil
}

// transferTicks returns the number of ticks after which a leader gives up a leadership transfer, and campaigns again.
//
// If this store is abnormally slow, its request to transfer the leadership is probably only late, not lost. If the old leader gave up the
// transfer and campaigned again, it would compete with the transfer's target, and could win the lease back. So a slow store waits longer,
// until the other stores have stopped renewing its leases.
func (h *Host) transferTicks() int {
	ticks := 2 * h.cfg.ElectionTicks
	if h.health.Sick(h.cfg.Store) {
		ticks = max(ticks, int((deposeAfter+h.cfg.SupportDuration)/h.cfg.TickInterval))
	}
	return ticks
}

// campaignAgain makes the leader of term campaign for a new term after a failed leadership transfer. The leader has given up its lease for
// the old term, so it needs a new term to get one.
func (g *Group) campaignAgain(term uint64) {
	st := g.rn.BasicStatus()
	if st.RaftState == raft.StateLeader && st.GetTerm() == term {
		// Raft does not let a leader campaign. So first make this replica step down, by passing it a made-up append response with a higher
		// term.
		_ = g.rn.Step(&raftpb.Message{Type: new(raftpb.MsgAppResp), From: new(uint64(g.replica)), To: new(uint64(g.replica)), Term: new(term + 1)})
		_ = g.rn.Campaign()
	}
}
