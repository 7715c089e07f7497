package raftgroup

import (
	"go.etcd.io/raft/v3/raftpb"
)

// This file tracks proposals whose entries are in the log. See DESIGN.md, section 6.

// displace finds the waiting proposals whose log entries are about to be overwritten by the new entries ents. It moves these proposals to a
// separate list (g.displaced). They must not fail yet, because they can still commit. Another replica may have the original entry, win an
// election, and overwrite the new entries in turn (the Raft paper, section 5.4.2).
func (g *Group) displace(ents []*raftpb.Entry) {
	first := ents[0].GetIndex()
	n := len(g.pending)
	for n > 0 && g.pending[n-1].index >= first {
		n--
	}
	keep := n
	for _, pp := range g.pending[n:] {
		if i := pp.index - first; i < uint64(len(ents)) && ents[i].GetTerm() == pp.term {
			g.pending[keep] = pp
			keep++
		} else {
			g.displaced = append(g.displaced, pp)
		}
	}
	clear(g.pending[keep:])
	g.pending = g.pending[:keep]
}

// overtaken handles the proposals that are still waiting when the replica installs a Raft snapshot up to index. Proposals up to index fail
// with an *AmbiguousError, because the snapshot does not tell whether they committed. Proposals above index keep waiting (in g.displaced).
// The snapshot has removed their entries from the local log, but another replica may still have and commit them.
func (g *Group) overtaken(index uint64) {
	all := append(g.displaced, g.pending...)
	g.pending, g.displaced = nil, nil
	for _, pp := range all {
		if pp.index > index {
			g.displaced = append(g.displaced, pp)
			continue
		}
		pp.p.finish(0, &AmbiguousError{Group: g.id, Cause: errOvertaken})
	}
}

// abandonPending ends all proposals in the log as ambiguous.
func (g *Group) abandonPending(cause error) {
	for _, pp := range g.pending {
		pp.p.finish(0, &AmbiguousError{Group: g.id, Cause: cause})
	}
	for _, pp := range g.displaced {
		pp.p.finish(0, &AmbiguousError{Group: g.id, Cause: cause})
	}
	g.pending, g.displaced = nil, nil
}
