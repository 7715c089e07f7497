package raftgroup

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// This file saves messages by delaying the announcement of a new commit index.
//
// After each commit, Raft sends the followers a "notice": an append that has the new commit index, but no entries. Each follower answers
// it. If commands arrive one by one, the notices and their answers are half of all messages. So a leader holds a notice back until the next
// tick, and drops it if another append carries the commit index before then. For Raft, this is like a slow or lost message.
//
// If the leader announces a new commit index late, its followers apply the entry late. So the leader delays the announcement only if nobody
// waits for a follower to apply the entry (Proposal.Routine).

// notices holds a leader's state for two optimizations that reduce the number of messages to its followers. First, the leader delays
// messages that only announce a new commit index (this file). Second, it batches the appends to followers that it does not need for a
// quorum (spare.go). Both apply only to entries that are marked as not urgent (Proposal.Routine). Only the goroutine that is processing the
// group uses it.
type notices struct {
	// All entries with an index in (routineAfter, routineTo] were proposed with Proposal.Routine, so messages about them may be delayed.
	routineAfter, routineTo uint64
	// held stores the delayed messages that only announce a new commit index, at most one for each follower.
	held []*raftpb.Message
	race race
	// company is set while a caller submits a batch of proposals to several Raft groups (Company.Start). The transport may then hold back
	// this group's messages until Company.Flush, and send them together with those of the other groups.
	company *Company
}

// proposed records that the entry at index was proposed with Proposal.Routine, so that messages about it may be delayed.
func (n *notices) proposed(index uint64) {
	if index != n.routineTo+1 {
		n.routineAfter = index - 1
	}
	n.routineTo = index
}

// holdBack delays the message m if it only announces a new commit index, and no follower needs that index urgently. It returns true if it
// has kept m for later. The caller must send all other messages.
func (g *Group) holdBack(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp {
		return false
	}
	n := &g.notices
	n.held = slices.DeleteFunc(n.held, func(held *raftpb.Message) bool { return held.GetTo() == m.GetTo() })
	if len(m.Entries) > 0 || m.GetIndex() < m.GetCommit() || m.GetCommit() <= n.routineAfter || m.GetCommit() > n.routineTo || g.transferTerm == g.term {
		return false
	}
	// The leader may delay a new commit index only if nobody waits for the followers to apply the committed entries. The entries after
	// n.routineAfter are marked as not urgent, but earlier ones may be urgent. So the followers must already have been sent a commit index
	// that covers n.routineAfter. Check this with the applied index: a leader always sends a commit index before it applies the entries.
	if applied, _ := g.machine.AppliedIndex(); uint64(applied) < n.routineAfter {
		return false
	}
	n.held = append(n.held, m)
	g.h.wake(g)
	return true
}

// SendNotices makes a leader send the commit index to its followers now, if it has delayed this (Proposal.Routine). Call it when something
// waits for a follower to apply the latest entries. It does not block.
func (g *Group) SendNotices() { g.call(g.sendNotices) }

// sendNotices sends the messages with the commit index that holdBack has delayed.
func (g *Group) sendNotices() {
	for _, m := range g.notices.held {
		g.send(m)
	}
	g.notices.held = g.notices.held[:0]
}
