package raftgroup

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// This file batches a leader's appends to its slower followers.
//
// With three replicas, a commit needs only the faster follower. We call a follower "spare" if the faster ones form a quorum without it.
// Each append still costs a spare follower a wake-up, a sync and an answer. So a busy leader delays its appends to spare followers by a few
// milliseconds, and the transport sends them in batches (transport.Patient). To Raft, this looks like a slower network link. If a fast
// follower fails, commits take these few milliseconds longer until a spare follower has taken its place.
//
// A follower whose appends are always delayed could never show that it has become the faster one. So the first appends after each tick go
// to all followers at once, and the order of the answers decides which followers are spare.

// raceAppends is the number of appends after each Raft tick with which a leader measures how fast its followers answer. These appends go to
// all followers without delay. For the rest of the tick, the leader batches its appends to the slower followers, which it does not need for
// a quorum. A group with fewer appends per tick would gain little from batching.
const raceAppends = 3

// race ranks the followers of a leader by how fast they acknowledge appends. The leader can then delay and batch its appends to the
// followers that it does not need for a quorum. Only the goroutine that is processing the group uses it.
type race struct {
	// ranked lists the followers that have acknowledged entries since the last Raft tick, fastest first. A follower counts as faster if it
	// has acknowledged a higher index, or the same index earlier.
	ranked []runner
	// appends counts the messages with entries since the last tick.
	appends int
}

// runner is a follower with the last index that it has acknowledged.
type runner struct{ id, index uint64 }

// restart discards the ranking of the followers, so that they are measured anew. It is called at each tick.
func (r *race) restart() { r.ranked, r.appends = r.ranked[:0], 0 }

// acknowledged records that the follower id has stored the log up to index, and moves it up in the ranking. It ignores followers that are
// not ordinary voters.
func (r *race) acknowledged(members []Member, id, index uint64) {
	if !slices.ContainsFunc(members, func(m Member) bool { return uint64(m.Replica) == id && m.Kind == Voter }) {
		return
	}
	at := slices.IndexFunc(r.ranked, func(f runner) bool { return f.id == id })
	if at < 0 {
		at, r.ranked = len(r.ranked), append(r.ranked, runner{id: id})
	}
	r.ranked[at].index = max(r.ranked[at].index, index)
	for ; at > 0 && r.ranked[at-1].index < r.ranked[at].index; at-- {
		r.ranked[at-1], r.ranked[at] = r.ranked[at], r.ranked[at-1]
	}
}

// isSpare reports whether the leader can commit without the follower id, because the faster followers form a quorum. The leader may then
// delay its append to this follower, to batch it with later ones. Call isSpare once for each append, because it counts the appends since
// the last tick.
//
// isSpare returns false for the first appends after each tick, which measure the speed of the followers. It also returns false if the group
// has a learner or a joint configuration.
func (r *race) isSpare(members []Member, id uint64) bool {
	r.appends++
	needed := len(members) / 2
	return r.appends > raceAppends*(len(members)-1) && len(r.ranked) >= needed &&
		!slices.ContainsFunc(members, func(m Member) bool { return m.Kind != Voter }) &&
		!slices.ContainsFunc(r.ranked[:needed], func(f runner) bool { return f.id == id })
}

// mayWait reports whether the transport may delay m by a few milliseconds, to batch it with later messages. This is so for an append of
// non-urgent entries (Proposal.Routine) to a follower that the leader does not need for a quorum.
func (g *Group) mayWait(m *raftpb.Message) bool {
	n := &g.notices
	return m.GetType() == raftpb.MsgApp && len(m.Entries) > 0 && n.race.isSpare(g.members, m.GetTo()) &&
		n.routineAfter <= m.GetIndex() && m.GetIndex()+uint64(len(m.Entries)) <= n.routineTo && g.transferTerm != g.term
}
