package raftgroup

import (
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/raftgroup/internal/storeliveness"
	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// This file implements the leader's lease. A leader may serve reads on its own only while no other leader can be elected. Two promises
// ensure this:
//   - A store "supports" another store: it promises to consider that store alive until a timestamp. Heartbeats renew this promise (package
//     storeliveness).
//   - A follower "fortifies" its leader: it promises neither to vote nor to campaign while its own store supports the leader's store.
//
// For example, the stores of two fortified followers support the leader's store until 11.1 s and 10.9 s. The leader itself does not vote
// while it has the lease. So a new leader needs the votes of both followers, and cannot be elected before 11.1 s. That is the end of the
// lease. See DESIGN.md, sections 3 and 4.

// leaseState holds the data from which Group.Lease computes the lease. It is immutable once published.
type leaseState struct {
	term   Term
	leader Member
	held   bool
	start  hlc.Timestamp
	// configs lists the voters whose promises not to elect another leader determine the end of the lease. It normally has one list. During
	// a membership change (Raft's joint configuration), it has the old and the new voters in two lists. It is nil if the replica is the
	// only voter.
	configs [][]supporter
}

// supporter describes one voter's promise not to elect another leader. The leader computes the end of its lease from these promises. A
// promise lasts as long as the voter's store considers the leader's store alive. The field peer provides the time at which this ends, and
// is nil for the leader itself. The flag absent is true if the voter has promised nothing.
type supporter struct {
	peer   *storeliveness.Peer
	epoch  uint64
	absent bool
}

// Lease returns the current lease. It costs a few atomic loads.
func (g *Group) Lease() Lease {
	s := g.lease.Load()
	l := Lease{Term: s.term, Leader: s.leader}
	if !s.held {
		return l
	}
	l.Held, l.Start, l.Until = true, s.start, s.until()
	if l.Until == 0 {
		l.Held = false
	}
	return l
}

// votersMax limits the voters of one configuration, so that the quorum can be computed without allocation.
const votersMax = 15

// until returns the end of the lease. This is the largest timestamp up to which a quorum of voters has promised not to elect another
// leader. A joint configuration needs a quorum in both of its halves.
func (s *leaseState) until() hlc.Timestamp {
	least := hlc.Max
	for _, config := range s.configs {
		var support [votersMax]hlc.Timestamp
		n := 0
		for _, v := range config {
			var t hlc.Timestamp
			switch {
			case v.absent:
			case v.peer == nil:
				t = hlc.Max
			default:
				t = v.peer.Until(v.epoch)
			}
			// Insertion sort, largest timestamp first.
			i := n
			for ; i > 0 && support[i-1] < t; i-- {
				support[i] = support[i-1]
			}
			support[i] = t
			n++
		}
		least = min(least, support[n/2])
	}
	return least
}

// publish recomputes the lease from the Raft state, and stores it for Group.Lease. If the leader, the term or the ownership of the lease
// has changed, it notifies the state machine.
func (g *Group) publish() {
	st := g.rn.BasicStatus()
	next := leaseState{term: Term(st.GetTerm()), leader: g.member(st.Lead)}
	if st.RaftState == raft.StateLeader && g.ownTermApplied && g.transferTerm != st.GetTerm() && g.failed == nil && g.selfVoter() {
		next.held = true
		next.start = hlc.Timestamp(g.leaseStart)
		next.configs = g.supporters(st.GetTerm())
	}
	old := g.lease.Load()
	if old != nil && old.equal(&next) {
		return
	}
	if next.held {
		_, applied := g.machine.AppliedIndex()
		invariant.Check(applied == next.term, "raftgroup: %v has a lease in term %d, but has applied only term %d (I8)", g.id, next.term, applied)
	}
	changed := next
	g.lease.Store(&changed)
	if old == nil {
		return
	}
	if !g.leadsAt(old.term) {
		// This replica is no longer the leader. Some proposals may still be waiting because too many bytes were in flight. They can never be
		// appended now, so fail them.
		g.inflight.refuse(g)
		g.h.inflight.refuse(g)
	}
	if old.held && !next.held && g.transferTerm != uint64(old.term) {
		g.h.cfg.Metrics.LeasesLost.Add(1)
	}
	if old.held != next.held || old.term != next.term || old.leader != next.leader {
		l := g.Lease()
		l.Held = next.held
		g.machine.LeaseChanged(l)
		if f := g.h.cfg.Events.LeaderChanged; f != nil && (old.leader != next.leader || old.term != next.term) {
			f(g.id, l)
		}
	}
}

func (s *leaseState) equal(o *leaseState) bool {
	return s.term == o.term && s.leader == o.leader && s.held == o.held && s.start == o.start &&
		slices.EqualFunc(s.configs, o.configs, slices.Equal[[]supporter])
}

// supporters lists the voters from which the end of the lease is computed, each with its promise not to elect another leader. A voter is
// marked as absent if it has given no promise in this term, or if its store has declared the leader's store dead since then. In a joint
// configuration, the old and the new voters are in two lists. The result is nil if this replica is the only voter.
func (g *Group) supporters(term uint64) [][]supporter {
	voters := 0
	joint := false
	for _, m := range g.members {
		if m.isVoter() {
			voters++
		}
		joint = joint || m.isJoint()
	}
	if voters <= 1 || g.h.liveness == nil {
		return nil
	}
	one := func(in func(MemberKind) bool) []supporter {
		var out []supporter
		for _, m := range g.members {
			if !in(m.Kind) {
				continue
			}
			if m.Replica == g.replica {
				out = append(out, supporter{})
				continue
			}
			peer := g.h.liveness.Peer(m.Store)
			if epoch := peer.Epoch(); g.fortify.term == term && g.fortify.followers[m.Replica] == epoch {
				out = append(out, supporter{peer: peer, epoch: epoch})
			} else {
				out = append(out, supporter{absent: true})
			}
		}
		return out
	}
	configs := [][]supporter{one(func(k MemberKind) bool { return k == Voter || k == VoterIncoming })}
	if joint {
		configs = append(configs, one(func(k MemberKind) bool { return k == Voter || k == VoterOutgoing || k == VoterDemoting }))
	}
	return configs
}

// fortification holds a replica's state for leader leases. A follower "fortifies" a leader by promising neither to vote nor to campaign
// while the leader's store is alive. Only the goroutine that is processing the group uses this state.
type fortification struct {
	// The field mine holds this replica's own promise to a leader: that the replica will neither vote nor campaign. The promise is also
	// stored in the Raft log.
	mine logstore.Fortification
	// The map followers has an entry for each follower that has promised this leader not to vote or campaign. The value is the incarnation
	// number (epoch) that the leader's store had at the time of the promise. If the follower's store declares the leader's store dead, the
	// leader's store needs a new epoch, and the promise is void. The field term is the Raft term of these promises.
	term      uint64
	followers map[ReplicaID]uint64
	// ask is true if this replica has just been elected, and must still ask its followers for their promises not to vote or campaign.
	ask bool
	// failover is the number of ticks until this replica campaigns, after its store has declared the leader's store dead. It is 0 if no
	// campaign is planned. The field held stores the vote requests that arrived while this replica was still bound by its promise to the
	// old leader not to vote. It answers them when that promise ends (election.go).
	failover int
	held     []inbound
}

func (f *fortification) restore(rec logstore.Fortification) { f.mine = rec }

func (f *fortification) newTerm(term uint64) {
	f.term = term
	f.followers = nil
}

func (f *fortification) has(r ReplicaID, term uint64) bool {
	return f.term == term && f.followers[r] != 0
}

// fortified reports whether this replica must neither vote nor campaign. This is so if it has promised that to a leader, and its store
// still considers that leader's store alive.
//
// The promise does not end just because this replica's term rises. A failed candidate can raise the term without the leader's knowledge, so
// the leader would still count on the promise for its lease. Only the election of a later leader ends the promise early
// (releaseSuperseded).
func (g *Group) fortified() bool {
	f := g.fortify.mine
	if f.Term == 0 || f.Leader == g.replica || g.h.liveness == nil {
		return false
	}
	store := g.member(uint64(f.Leader)).Store
	return store != 0 && g.h.liveness.Supports(store, f.Epoch)
}

// follows reports whether this replica is a follower that knows its leader and has promised not to campaign. Such a replica needs no
// election timer.
func (g *Group) follows() bool { return g.state == raft.StateFollower && g.lead != 0 && g.fortified() }

// releaseSuperseded cancels this replica's promise to a leader not to vote or campaign, if a later leader exists. The replica knows this if
// it has heard from that leader, or if the last entry of its log has a later term. This is safe: a quorum has elected the later leader, so
// the earlier lease has ended.
func (g *Group) releaseSuperseded() {
	f := g.fortify.mine
	if f.Term == 0 {
		return
	}
	last, err := g.log.Term(g.log.Last())
	if g.term > f.Term && g.lead != 0 || err == nil && last > f.Term {
		g.fortify.mine = logstore.Fortification{}
	}
}

// askForFortification asks each other member to promise neither to vote nor to campaign while this leader's store is alive. It skips a
// member that has already promised this, unless the member's store has declared the leader's store dead since then. It returns true if all
// voters on reachable stores have promised.
func (g *Group) askForFortification() (complete bool) {
	if g.h.liveness == nil {
		return true
	}
	complete = true
	for _, m := range g.members {
		if m.Replica == g.replica {
			continue
		}
		epoch := g.h.liveness.EpochFor(m.Store)
		if g.fortify.followers[m.Replica] == epoch {
			continue
		}
		complete = complete && !(m.isVoter() && g.reaches(m))
		g.sendFortify(m, fortifyMessage{term: g.term, epoch: epoch})
	}
	return complete
}

// receiveFortify handles the messages about a follower's promise not to vote or campaign (its fortification of the leader). There are
// three: the leader's request, the follower's answer, and the notice that the leader has failed. A follower makes its promise durable
// before it answers.
func (g *Group) receiveFortify(in *inbound) {
	m := in.fort
	st := g.rn.BasicStatus()
	if g.h.liveness == nil {
		return
	}
	if m.letGo {
		if f := &g.fortify.mine; f.Leader == in.from.Replica && f.Term <= m.term {
			*f = logstore.Fortification{}
			g.supportWithdrawn()
		}
		return
	}
	if m.response {
		if st.RaftState == raft.StateLeader && m.term == st.GetTerm() && m.ok && m.epoch == g.h.liveness.EpochFor(in.from.Store) {
			if g.fortify.followers == nil {
				g.fortify.followers = map[ReplicaID]uint64{}
			}
			g.fortify.followers[in.from.Replica] = m.epoch
		}
		if st.RaftState == raft.StateLeader && m.term == st.GetTerm() && !m.ok {
			g.h.wake(g) // the follower has restarted and needs a heartbeat; see tick
		}
		return
	}
	answer := fortifyMessage{term: m.term, epoch: m.epoch, response: true}
	if m.term == st.GetTerm() && st.Lead == uint64(in.from.Replica) && g.h.liveness.Supports(in.from.Store, m.epoch) {
		rec := logstore.Fortification{Term: m.term, Leader: in.from.Replica, Epoch: m.epoch}
		if g.fortify.mine != rec {
			state := g.log.State()
			state.Fortified = rec
			g.appended = g.log.SetState(state)
			g.fortify.mine = rec
		}
		answer.ok = true
	}
	// Answer only after the promise and its term are durable. Otherwise this replica could forget the promise in a crash, and vote during
	// the leader's lease.
	to := in.from
	g.afterSync(nil, func() { g.sendFortify(to, answer) })
}

// tick handles one timer tick of a group. It drives Raft's heartbeats and elections, and stops the timer once the group has no more use for
// it.
func (g *Group) tick() {
	g.sendNotices()
	g.notices.race.restart()
	if g.fortify.failover > 0 {
		g.fortify.failover--
		if g.fortify.failover == 0 {
			g.maybeCampaign()
		}
	}
	switch {
	case len(g.members) == 0:
		g.h.sleep(g)
	case g.state == raft.StateLeader:
		if g.alone() {
			g.h.sleep(g)
			return
		}
		idle := g.askForFortification() && g.caughtUp()
		g.rn.Tick()
		if g.transferTerm == g.term {
			idle = false
			g.ticksInTransfer++
			if g.ticksInTransfer >= g.h.transferTicks() {
				g.campaignAgain(g.term)
				return
			}
		}
		if !idle {
			g.idleTicks = 0
		} else {
			g.idleTicks++
			if g.idleTicks > 3*g.h.cfg.HeartbeatTicks {
				g.h.sleep(g)
			}
		}
	case g.fortified():
		// This replica has promised its leader not to campaign, so it needs no timer. The Host wakes the group if the leader's store is
		// declared dead.
		switch f := g.fortify.mine; {
		case g.fortify.failover > 0:
		case g.lead == 0 && g.rn.BasicStatus().GetTerm() == f.Term:
			// This follower has restarted, and has forgotten its leader and the commit index. No heartbeat will bring this information,
			// because the leader of an idle group sends none. The follower cannot start an election either, because it has promised the
			// leader not to campaign.
			//
			// So provoke a message from the leader: send it the reply "I have not promised". This only makes the leader ask for the promise
			// again. The follower still keeps its promise.
			if g.idleTicks%g.h.cfg.HeartbeatTicks == 0 {
				g.sendFortify(g.member(uint64(f.Leader)), fortifyMessage{term: f.Term, epoch: f.Epoch, response: true})
			}
			g.idleTicks++
		default:
			g.h.sleep(g)
		}
	case g.alone() && g.state == raft.StateFollower && g.selfVoter():
		_ = g.rn.Campaign()
	case g.fortify.failover == 0 && !g.reachesQuorum():
		// Most voters are unreachable, so an election could not give this replica a lease. Stop the timer until one of their stores
		// returns.
		g.h.sleep(g)
	default:
		g.rn.Tick()
	}
}

// reaches reports whether a member of the group is reachable. It is reachable if it is this replica, or if its store answers this store's
// heartbeats with a promise to consider this store alive.
//
// A group may stop its timer although it has work for an unreachable member. Host.supportGained restarts the timer when that member's store
// returns.
func (g *Group) reaches(m Member) bool {
	return m.Replica == g.replica || g.h.liveness == nil || g.h.liveness.Supported(m.Store)
}

// reachesQuorum reports whether a majority of the voters is reachable from this replica. In a joint configuration, it always returns true.
func (g *Group) reachesQuorum() bool { return g.joint() || g.mostVoters(g.reaches) }

// joint reports whether the group is between two configurations.
func (g *Group) joint() bool { return slices.ContainsFunc(g.members, Member.isJoint) }

// mostVoters reports whether a majority of the voters meets a condition. The configuration must not be joint.
func (g *Group) mostVoters(meets func(Member) bool) bool {
	balance := 0
	for _, m := range g.members {
		switch {
		case !m.isVoter():
		case meets(m):
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// selfVoter reports whether this replica is a voter.
func (g *Group) selfVoter() bool {
	return slices.ContainsFunc(g.members, func(m Member) bool { return m.Replica == g.replica && m.isVoter() })
}

// alone reports whether this replica is the only member.
func (g *Group) alone() bool { return len(g.members) == 1 }

// caughtUp reports whether this leader has nothing to replicate: no proposal is pending, and every reachable member has the whole log.
func (g *Group) caughtUp() bool {
	if len(g.pending) > 0 {
		return false
	}
	last := g.log.Last()
	ok := true
	g.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr trackerProgress) {
		if id != uint64(g.replica) && pr.Match < last && g.reaches(g.member(id)) {
			ok = false
		}
	})
	return ok
}

// membersChanged reacts to a new configuration. It starts store heartbeats to the stores of all members, restarts the group's timer, and
// recomputes the lease.
func (g *Group) membersChanged() {
	for _, m := range g.members {
		if m.Replica != g.replica && g.h.liveness != nil && m.Store != 0 {
			g.h.liveness.Peer(m.Store)
		}
	}
	g.h.wake(g)
	g.publish()
}
