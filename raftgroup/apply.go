package raftgroup

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/spanlite/spanlite/kv/invariant"
)

// apply passes committed entries to the state machine and finishes their proposals.
func (g *Group) apply(ents []*raftpb.Entry) error {
	if n, logged := len(ents), g.log.Last(); n > 0 && ents[n-1].GetIndex() > logged {
		invariant.Failf("raftgroup: %v applies entry %d, but its log ends at %d (I2)", g.id, ents[n-1].GetIndex(), logged)
	}
	for len(ents) > 0 {
		n := 0
		for n < len(ents) && ents[n].GetType() == raftpb.EntryNormal {
			n++
		}
		if n > 0 {
			if err := g.applyRun(ents[:n], nil); err != nil {
				return err
			}
			ents = ents[n:]
			continue
		}
		if err := g.applyChange(ents[0]); err != nil {
			return err
		}
		ents = ents[1:]
	}
	return nil
}

// applyChange applies an entry that changes the configuration.
func (g *Group) applyChange(e *raftpb.Entry) error {
	cc := new(raftpb.ConfChangeV2)
	if err := proto.Unmarshal(e.Data, cc); err != nil {
		return fmt.Errorf("decode membership change at %d: %w", e.GetIndex(), err)
	}
	stores, data, err := decodeChange(cc.Context)
	if err != nil {
		return err
	}
	// Write the commit index to the log, so that this change is known to be committed after a restart. Otherwise, after a crash, this
	// replica could return to the earlier configuration, and wait for a majority of members that are gone.
	g.h.RecordCommit(g.id)
	cs := g.rn.ApplyConfChange(cc)
	members := membersOf(cs, g.members, stores)
	entry := &raftpb.Entry{Term: e.Term, Index: e.Index, Type: e.Type, Data: data}
	if err := g.applyRun([]*raftpb.Entry{entry}, members); err != nil {
		return err
	}
	g.members = members
	if !cs.GetAutoLeave() {
		g.changing = false
	}
	g.membersChanged()
	return nil
}

// applyRun passes consecutive committed entries to the state machine, and then finishes the proposals that waited for them. If members is
// not nil, ents is a single membership change, and members is the configuration after it.
func (g *Group) applyRun(ents []*raftpb.Entry, members []Member) error {
	g.entries = g.entries[:0]
	next := 0
	for _, e := range ents {
		out := Entry{Index: Index(e.GetIndex()), Term: Term(e.GetTerm()), Data: e.Data, Members: members}
		for next < len(g.pending) && g.pending[next].index < e.GetIndex() {
			next++
		}
		if next < len(g.pending) && g.pending[next].index == e.GetIndex() && g.pending[next].term == e.GetTerm() {
			out.Proposal = g.waiting(g.pending[next].p)
		}
		for _, pp := range g.displaced {
			if pp.index == e.GetIndex() && pp.term == e.GetTerm() {
				out.Proposal = g.waiting(pp.p)
			}
		}
		g.entries = append(g.entries, out)
	}
	if err := g.machine.Apply(g.entries); err != nil {
		return fmt.Errorf("apply entries %d to %d: %w", ents[0].GetIndex(), ents[len(ents)-1].GetIndex(), err)
	}
	g.h.cfg.Metrics.EntriesApplied.Add(int64(len(ents)))
	last := ents[len(ents)-1]
	if last.GetTerm() == g.term && g.state == raft.StateLeader && !g.ownTermApplied {
		g.ownTermApplied = true
		// The leader has now applied an entry of its own term, so it may hold the lease. Publish the lease before answering the proposals
		// below, so that a caller whose proposal has succeeded also sees the lease.
		g.publish()
	}
	finish := func(pp pendingProposal) {
		if ents[pp.index-ents[0].GetIndex()].GetTerm() == pp.term {
			pp.p.finish(Index(pp.index), nil)
		} else {
			pp.p.finish(0, ErrDropped)
		}
	}
	n := 0
	for ; n < len(g.pending) && g.pending[n].index <= last.GetIndex(); n++ {
		finish(g.pending[n])
		g.pending[n] = pendingProposal{}
	}
	if len(g.displaced) > 0 {
		g.displaced = slices.DeleteFunc(g.displaced, func(pp pendingProposal) bool {
			if pp.index > last.GetIndex() {
				return false
			}
			finish(pp)
			return true
		})
	}
	if n == len(g.pending) {
		g.pending = g.pending[:0]
	} else {
		g.pending = g.pending[n:]
	}
	clear(g.entries)
	return nil
}

// waiting returns the proposal p if its proposer still waits for the result, and nil if the proposer has given up. It is called just before
// p's entry is applied. If it returns p, it also forbids the proposer to give up from now on, because the state machine is about to write
// the result into p.
func (g *Group) waiting(p *Proposal) *Proposal {
	g.box.Lock()
	defer g.box.Unlock()
	if p.abandoned {
		return nil
	}
	p.applying = true
	return p
}
