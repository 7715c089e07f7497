package raftgroup

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/raftgroup/health"
)

// This file moves leases away from sick stores, which package health finds. A slow leader delays every request of its range. One slow
// follower does not, because the other replicas are a quorum.
//
// A sick store transfers its leases itself, which clients hardly notice. It may be too slow for this. After deposeAfter, its followers
// therefore refuse their support, and elect new leaders as if it had died.

// deposeAfter is the time after which followers refuse their support. Their last promise lasts for a further Config.SupportDuration, and a
// transfer can still succeed in that time. A longer wait would leave the clocks without a timekeeper for longer (kv/timesync).
const deposeAfter = 600 * time.Millisecond

// Health returns the verdicts on all stores. Its owner must tell it the members of the cluster.
func (h *Host) Health() *health.Monitor { return h.health }

// completeReport implements storeliveness.Config.Report.
func (h *Host) completeReport(r *health.Report) {
	mean, synced := h.syncs.take()
	if synced {
		mean = max(mean, time.Millisecond) // zero would mean an idle disk
	}
	late, _ := h.lateBeats.take() // a throttled process is late with each heartbeat, so their intervals do not show it
	r.DiskDelay, r.Pause, r.Backlog = max(mean, h.log.Syncing()), max(r.Pause, late), h.cfg.Backlog()
	for _, id := range h.health.Advance(h.elapsed(), r) {
		if f := h.cfg.Events.HealthChanged; f != nil {
			f(id, h.health.Verdict(id))
		}
	}
}

func (h *Host) elapsed() time.Duration {
	return time.Duration(h.cfg.Clock.Elapsed()) * time.Microsecond
}

// relieveSickStores starts to move the leases of the sick stores.
func (h *Host) relieveSickStores() {
	if invariant.Mutated(invariant.SickKeepsLeases) {
		return
	}
	for id, v := range h.health.Verdicts() {
		if v.State != health.Sick || id != h.cfg.Store && v.For < deposeAfter {
			continue
		}
		for _, g := range h.Groups() {
			switch l := g.lease.Load(); {
			case l.leader.Store != id:
			case id != h.cfg.Store:
				g.call(g.depose)
			case l.held && l.configs != nil:
				g.call(g.shed)
			}
		}
	}
}

// shed starts to transfer the leadership to a voter that is up to date, and as healthy as possible. Called in the group's turn.
func (g *Group) shed() {
	if g.state != raft.StateLeader || g.lettingGo == g.term {
		return
	}
	applied, _ := g.machine.AppliedIndex()
	var byState [health.Sick + 1][]ReplicaID
	g.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr trackerProgress) {
		if m := g.leader(id); m.Kind == Voter && g.h.StoreAlive(m.Store) && pr.State == tracker.StateReplicate && pr.Match >= uint64(applied) {
			state := g.h.health.Verdict(m.Store).State
			byState[state] = append(byState[state], m.Replica)
		}
	})
	targets := byState[health.Well]
	if len(targets) == 0 {
		targets = byState[health.Recovering]
	}
	slices.Sort(targets)
	if len(targets) > 0 && g.beginTransfer(targets[uint64(g.id)%uint64(len(targets))]) == nil {
		g.h.cfg.Metrics.LeasesShed.Add(1)
	}
}

// depose ends the support for a sick leader's store, if the other voters can elect a leader without the sick ones. Support
// belongs to a pair of stores, so a group that needs the sick store for its quorum loses its lease too. It gets a new one when the other groups
// have their leaders, and the calls of Refuse end. Called in the group's turn.
func (g *Group) depose() {
	leader := g.leader(g.lead).Store
	if g.state != raft.StateFollower || !g.selfVoter() || !g.h.health.Sick(leader) || g.h.health.Sick(g.h.cfg.Store) {
		return
	}
	healthy := func(m Member) bool { return g.h.StoreAlive(m.Store) && !g.h.health.Sick(m.Store) }
	if g.joint() || !g.mostVoters(healthy) { // a joint configuration ends soon
		return
	}
	g.h.liveness.Refuse(leader)
	if !g.fortified() && g.fortify.failover == 0 {
		g.supportWithdrawn() // a message of the leader has ended the last campaign
	}
}
