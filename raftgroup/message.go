package raftgroup

import (
	"bytes"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/spanlite/spanlite/raftgroup/transport"
)

// campaignTransfer is the context with which Raft marks the vote requests of a candidate to which the leader is transferring its
// leadership.
var campaignTransfer = []byte("CampaignTransfer")

// receive processes one message from another replica. Only the goroutine that is processing the group may call it.
func (g *Group) receive(in *inbound) {
	switch in.kind {
	case kindFortify:
		g.receiveFortify(in)
		return
	case kindSnapshot:
		g.receiveSnapshot(in)
		return
	case kindGone:
		if f := g.h.cfg.OnReplicaGone; f != nil {
			f(g.id, g.replica)
		}
		return
	}
	m := in.raft
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		// This follower has promised its leader not to vote (it is fortified). The leader itself lifts this promise for a leadership
		// transfer, so the follower may vote for the transfer's target. Postpone other vote requests until the promise ends. Do not pass
		// them to Raft, because Raft would raise this replica's term at once.
		if bytes.Equal(m.Context, campaignTransfer) {
			break
		}
		if g.fortified() && m.GetFrom() != uint64(g.fortify.mine.Leader) {
			g.hold(in)
			return
		}
		// A leader with a valid lease ignores the request, instead of stepping down. The candidate cannot win, because a quorum has
		// promised not to vote.
		if l := g.Lease(); l.Held && l.Until > g.h.cfg.Clock.Peek() {
			if g.member(m.GetFrom()).Store == 0 {
				// The candidate is not a member. It was probably removed from the group and has not learned this, so tell it.
				g.h.sendGone(g.id, g.replica, in.from)
			}
			return
		}
	case raftpb.MsgHeartbeat:
		if g.lostEntries(m) {
			return
		}
	case raftpb.MsgAppResp:
		if m.GetReject() && g.rejectsAcknowledged(m) {
			return
		}
		if !m.GetReject() && m.GetTerm() == g.term {
			g.notices.race.acknowledged(g.members, m.GetFrom(), m.GetIndex())
		}
	case raftpb.MsgTimeoutNow:
		if g.fortified() && m.GetFrom() != uint64(g.fortify.mine.Leader) {
			return
		}
		g.campaignWhenApplied(m)
		return
	case raftpb.MsgProp, raftpb.MsgHup, raftpb.MsgBeat, raftpb.MsgCheckQuorum, raftpb.MsgUnreachable, raftpb.MsgSnapStatus,
		raftpb.MsgStorageAppend, raftpb.MsgStorageAppendResp, raftpb.MsgStorageApply, raftpb.MsgStorageApplyResp,
		raftpb.MsgForgetLeader, raftpb.MsgSnap, raftpb.MsgTransferLeader:
		return // these messages are only local
	}
	// Ignore the error. It only means that Raft cannot use the message, for example because the sender is unknown.
	_ = g.rn.Step(m)
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		g.overtake(m)
	}
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgVote, raftpb.MsgPreVote:
		if !g.follows() {
			g.h.wake(g)
		}
	}
}

// lostEntries reports whether a Raft heartbeat proves that this store's disk has lost entries after their sync. If so, it stops the store.
//
// A leader never sends a commit index above the last entry that this replica has acknowledged, and the replica acknowledges only synced
// entries (I1). So if the log ends before the commit index, the disk has lost synced writes. Fetching the entries again would not be
// enough, because the lost writes may include the votes of any group on this store.
func (g *Group) lostEntries(heartbeat *raftpb.Message) bool {
	if heartbeat.GetCommit() <= g.log.Last() {
		return false
	}
	// The heartbeat's commit index is beyond the end of this replica's log. That normally proves that the disk has lost entries, but there
	// are two exceptions. The heartbeat may be from an earlier term, and Raft then ignores it. Or Raft may have just accepted a snapshot
	// that covers the index, and that is not recorded in the log yet.
	if st := g.rn.BasicStatus(); heartbeat.GetTerm() < st.GetTerm() || heartbeat.GetCommit() <= st.GetCommit() {
		return false
	}
	err := &CorruptionError{File: g.h.cfg.Dir, Reason: fmt.Sprintf(
		"the disk has lost synced writes: the log of %s ends at entry %d, but this store has acknowledged entry %d", g.id, g.log.Last(), heartbeat.GetCommit())}
	g.h.onFatal(err)
	g.fail(err)
	return true
}

// rejectsAcknowledged reports whether a follower rejects an entry that it has already acknowledged to this leader. Then either the
// rejection is an old message, or the follower's disk has lost synced writes. Raft would send the same entry again at once, and
// leader and follower would loop at the speed of the network. So the caller ignores the rejection, and the next heartbeat repeats the
// attempt.
func (g *Group) rejectsAcknowledged(rejection *raftpb.Message) (found bool) {
	if g.state == raft.StateLeader && rejection.GetTerm() == g.term {
		g.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
			found = found || id == rejection.GetFrom() && rejection.GetIndex() <= pr.Match
		})
	}
	return found
}

func (g *Group) send(m *raftpb.Message) {
	to := g.member(m.GetTo())
	if to.Store == 0 {
		// The message is addressed to a replica that is not in the local list of members, so the recipient's store is unknown. This happens
		// when this replica answers a newly added member, and has not applied that membership change yet. Take the recipient's store from
		// the message that is being answered.
		to = g.correspondent(m.GetTo())
	}
	if to.Store == 0 || g.h.cfg.Transport == nil {
		return
	}
	if m.GetType() == raftpb.MsgSnap {
		g.startSnapshot(to, m)
		return
	}
	if m.GetType() == raftpb.MsgHeartbeat && g.h.liveness != nil && (!g.h.liveness.Hears(to.Store) || g.h.cfg.Clock.Impaired()) {
		// This leader cannot get a lease, because it receives nothing from the follower's store, or because its own clock is unreliable. So
		// do not send the Raft heartbeat. It would only reset the follower's election timer, and keep the follower from replacing this
		// leader.
		return
	}
	out := outbound{group: g.id, from: g.self(), to: ReplicaID(m.GetTo()), kind: kindRaft, raft: m, mayWait: g.mayWait(m)}
	if c := g.notices.company; c != nil && !out.mayWait {
		out.mayWait = true
		if !slices.Contains(c.stores, to.Store) {
			c.stores = append(c.stores, to.Store)
		}
	}
	if err := g.h.cfg.Transport.Send(to.Store, transport.Raft, &out); err != nil && g.state == raft.StateLeader {
		g.rn.ReportUnreachable(m.GetTo())
	}
}

// correspondent returns the member with the given replica id, if that member has sent one of the messages that the group is currently
// processing. Otherwise it returns the zero Member.
func (g *Group) correspondent(id uint64) Member {
	for i := range g.messages {
		if uint64(g.messages[i].from.Replica) == id {
			return g.messages[i].from
		}
	}
	return Member{}
}

func (g *Group) self() Member { return Member{Replica: g.replica, Store: g.h.cfg.Store} }

func (g *Group) sendFortify(to Member, m fortifyMessage) {
	if to.Store == 0 || g.h.cfg.Transport == nil {
		return
	}
	out := outbound{group: g.id, from: g.self(), to: to.Replica, kind: kindFortify, fort: m}
	_ = g.h.cfg.Transport.Send(to.Store, transport.Raft, &out)
}
