package raftgroup

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// This file handles the Ready structs of the Raft library: it sends their messages, appends their entries and applies committed entries.

// processReady processes raft's Ready structs until there are none: it sends messages, appends to the log and applies committed
// entries. It does not wait for the log to be durable. See deliver.
func (g *Group) processReady() error {
	for g.rn.HasReady() {
		if err := g.handleReady(g.rn.Ready()); err != nil {
			return err
		}
	}
	if g.fortify.ask {
		// Ask the followers for their promises not to vote only now, after the first messages of the term have been sent. These messages
		// tell the followers who the leader is, and a follower gives its promise only to its known leader.
		g.fortify.ask = false
		if g.state == raft.StateLeader {
			g.askForFortification()
		}
	}
	g.publish()
	return nil
}

// handleReady processes one Ready struct.
func (g *Group) handleReady(rd raft.Ready) error {
	if rd.SoftState != nil || !raft.IsEmptyHardState(rd.HardState) {
		g.noteState()
	}
	var toAppend, toApply *raftpb.Message
	var votes []*raftpb.Message
	for _, m := range rd.Messages {
		switch m.GetType() {
		case raftpb.MsgStorageAppend:
			toAppend = m
		case raftpb.MsgStorageApply:
			toApply = m
		case raftpb.MsgVote:
			votes = append(votes, m)
		case raftpb.MsgAppResp, raftpb.MsgVoteResp:
			invariant.Failf("raftgroup: %v: a %v does not wait for the log (I1)", g.id, m.GetType())
		default:
			// These messages may be sent before the local sync, because Raft itself delays those that must wait for the log. So the
			// leader writes its log in parallel with its followers (Ongaro's thesis, section 10.2.1).
			if !g.holdBack(m) {
				g.send(m)
			}
		}
	}
	if toAppend != nil {
		if err := g.append(toAppend); err != nil {
			return err
		}
	}
	if votes != nil {
		// Send vote requests only after the log is durable, although Raft permits sending them at once. Otherwise a candidate could
		// announce that its log ends at entry 50, crash, and restart without that entry. The votes that it had won with entry 50 could
		// then still elect it.
		g.afterSync(votes, nil)
	}
	if toApply != nil {
		if err := g.apply(toApply.Entries); err != nil {
			return err
		}
		for _, m := range toApply.Responses {
			_ = g.rn.Step(m)
		}
	}
	return nil
}

// append writes entries, the hard state or a Raft snapshot to the log, without a sync. Messages that must wait for the sync are
// passed to afterSync.
func (g *Group) append(m *raftpb.Message) error {
	st := g.log.State()
	hs := st.Hard
	if hard := (logstore.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}); hard != (logstore.HardState{}) {
		hs = hard
	}
	switch {
	case m.Snapshot != nil:
		if err := g.installSnapshot(m.Snapshot, hs); err != nil {
			return err
		}
		if len(m.Entries) > 0 {
			g.appended = g.log.Append(g.log.State().Hard, m.Entries)
		}
	case len(m.Entries) > 0:
		g.displace(m.Entries)
		g.appended = g.log.Append(hs, m.Entries)
		g.h.cfg.Metrics.Appends.Add(1)
		g.h.cfg.Metrics.Entries.Add(int64(len(m.Entries)))
	case hs.Term != st.Hard.Term || hs.Vote != st.Hard.Vote:
		g.appended = g.log.Append(hs, nil)
	default:
		g.log.SetCommit(hs.Commit)
	}
	if len(m.Responses) > 0 {
		g.afterSync(m.Responses, nil)
	}
	return nil
}

// noteState updates the group after a change of its Raft role, leader or term. If this replica has lost its lease, noteState makes it stop
// serving requests before any message is sent.
//
// The replica must give up its lease before it sends a vote. A vote carries a reading of this store's clock, and the next leader starts its
// lease above that reading. If the replica served a later timestamp after its vote, the two leases would overlap.
func (g *Group) noteState() {
	st := g.rn.BasicStatus()
	if st.RaftState == raft.StatePreCandidate && g.state != raft.StatePreCandidate ||
		st.RaftState == raft.StateCandidate && g.state != raft.StateCandidate && g.state != raft.StatePreCandidate {
		g.h.cfg.Metrics.Campaigns.Add(1)
	}
	changed := st.RaftState != g.state || st.Lead != g.lead || st.GetTerm() != g.term
	if st.GetTerm() != g.term {
		g.ownTermApplied = false
		g.fortify.newTerm(st.GetTerm())
	}
	if st.RaftState == raft.StateLeader && (g.state != raft.StateLeader || st.GetTerm() != g.term) {
		g.h.cfg.Metrics.ElectionsWon.Add(1)
		// This replica has won an election, so its lease starts now. Its clock has already moved past the clocks that the voters sent with
		// their votes. So the start is above all timestamps that earlier leaders have served (I7).
		g.leaseStart = uint64(g.h.cfg.Clock.Now())
		g.fortify.ask = true
		g.ownTermApplied = false
		g.transferTerm = 0
	}
	if st.RaftState != raft.StateLeader {
		g.changing = false
	}
	if st.Lead != 0 && (st.Lead != g.lead || st.GetTerm() != g.term) {
		g.fortify.failover, g.fortify.held = 0, nil
	}
	g.state, g.lead, g.term = st.RaftState, st.Lead, st.GetTerm()
	if changed {
		g.releaseSuperseded()
		g.publish()
	}
	if changed || !g.alone() && !g.follows() {
		g.h.wake(g)
	}
}
