package raftgroup

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/spanlite/spanlite/raftgroup/health"
)

// This file elects a new leader after the leader's store has died. The stores of all followers declare it dead at nearly the same moment,
// because its last heartbeats named the same expiry time. If all followers then campaigned at once, they would split the votes. So each
// follower has a rank. The first campaigns at once, and the others wait for FailoverTicks times their rank.
//
// Two cases need care:
//   - A vote request can arrive before the receiver's store has durably declared the leader's store dead. The receiver may not vote yet, so
//     it keeps the request and answers it afterwards. It then gives the candidate time to win, even if its own rank is the first.
//   - The first candidate can have a shorter log than a waiting follower. That follower cannot vote for the candidate, so it campaigns at
//     once.

// mayCampaign reports whether this replica may campaign.
func (g *Group) mayCampaign() bool { return !g.fortified() }

// maybeCampaign starts a campaign, unless this replica is the leader, or is still bound by its promise to a leader not to campaign
// (fortified).
func (g *Group) maybeCampaign() {
	g.fortify.failover = 0
	if g.state != raft.StateLeader && g.mayCampaign() {
		_ = g.rn.Campaign()
	}
}

// supportWithdrawn starts the failover after this store has stopped considering the leader's store alive. It answers the vote requests that
// it had to postpone. Then it campaigns, at once or after a delay that depends on its rank among the followers.
func (g *Group) supportWithdrawn() {
	if g.state == raft.StateLeader || len(g.members) == 0 {
		return
	}
	g.h.wake(g)
	held := g.fortify.held
	g.fortify.held = nil
	// Followers campaign one after the other, in the order of their ranks. Compute this replica's rank now, while Raft still knows the old
	// leader, on which the rank depends. The postponed vote requests below can start a new term, and Raft then forgets that leader.
	g.fortify.failover = g.rank() * g.h.cfg.FailoverTicks
	if slices.ContainsFunc(held, func(in inbound) bool { return in.raft.GetTerm() > g.term }) {
		// Another follower already campaigns, so let it win. Its request may be old, so still campaign before the next rank does.
		g.fortify.failover = max(g.fortify.failover, g.h.cfg.FailoverTicks/2)
	}
	for i := range held {
		g.receive(&held[i])
	}
	if g.fortify.failover == 0 {
		g.maybeCampaign()
	}
}

// rank returns this replica's place in the order in which the followers of a dead leader campaign. The order varies with the group id, so
// that the leaderships of a dead store spread over several stores.
//
// A replica ranks last if it is not a voter, or if its store is or recently was abnormally slow (package health). The ranking also counts
// followers whose stores seem dead. Without them, two followers that consider each other dead could get the same rank. They would then
// campaign at the same moment, and split the votes.
func (g *Group) rank() int {
	var voters []ReplicaID
	lead := ReplicaID(g.lead)
	if lead == 0 {
		lead = g.fortify.mine.Leader // the leader has sent nothing since this replica restarted
	}
	for _, m := range g.members {
		if m.isVoter() && m.Replica != lead {
			voters = append(voters, m.Replica)
		}
	}
	own := slices.Index(voters, g.replica)
	if own < 0 {
		return len(voters) + 1
	}
	place := (own + int(uint64(g.id)%uint64(len(voters)))) % len(voters)
	if g.h.health.Verdict(g.h.cfg.Store).State != health.Well {
		place += len(voters)
	}
	return place
}

// hold postpones a vote request, because this replica has promised its leader not to vote (it is fortified). If the promise ends soon, the
// candidate gets its answer without asking again. Answering late is safe, because Raft tolerates delayed messages.
func (g *Group) hold(in *inbound) {
	g.fortify.held = slices.DeleteFunc(g.fortify.held, func(h inbound) bool { return h.from == in.from })
	if len(g.fortify.held) < votersMax {
		g.fortify.held = append(g.fortify.held, *in)
	}
}

// overtake speeds up a failover. After the leader has died, the followers campaign one after the other, and this replica may still be
// waiting for its turn. If the vote request m shows that an earlier candidate's log is behind this replica's log, this replica cannot vote
// for that candidate. overtake then campaigns at once, instead of waiting for an election that will probably fail.
func (g *Group) overtake(m *raftpb.Message) {
	if g.fortify.failover == 0 {
		return
	}
	last := g.log.Last()
	term, err := g.log.Term(last)
	if err == nil && cmp.Or(cmp.Compare(term, m.GetLogTerm()), cmp.Compare(last, m.GetIndex())) > 0 {
		g.maybeCampaign()
	}
}

// campaignWhenApplied handles MsgTimeoutNow, with which a leader transfers its leadership to this replica. Raft ignores this request if a
// committed membership change is not applied yet. This is common right after such a change, because the new commit index arrives together
// with the request. So the replica first applies all committed entries, and then passes the request to Raft.
func (g *Group) campaignWhenApplied(m *raftpb.Message) {
	apply := func() bool {
		if err := g.processReady(); err != nil {
			g.fail(err)
		}
		return g.failed == nil
	}
	if !apply() {
		return
	}
	g.afterSync(nil, func() {
		if apply() {
			_ = g.rn.Step(m)
		}
	})
}
