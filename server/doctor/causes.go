package doctor

import (
	"slices"
	"strings"
)

// This file folds consequences into the finding of their cause.
//
// One fault sets off many checks. If the network of n1 is slow, then n1 answers too late, its replicas fall behind, and other nodes
// lose track of the time. A list of all that sends the operator to the wrong machines. So a check marks a finding as a cause, or as a
// possible effect. An effect is reported by itself only if no cause reaches far enough to explain it.

// reach says how far the consequences of a fault spread. Each value includes the previous ones.
type reach int

const (
	// ownNode is the node with the fault.
	ownNode reach = iota + 1
	// allRanges are the ranges of the cluster: they lack a replica, or do not answer for a moment.
	allRanges
	// allPeers is everything that nodes measure through messages: answers, clock uncertainty and the lag of replicas.
	allPeers
	// allMachines is also what each node measures on its own machine. Only overload reaches so far.
	allMachines
)

// role is the place of a finding among causes and effects.
type role struct {
	// reaches is 0 unless the finding is a cause of others.
	reaches reach
	// effect names the finding in the hint of its cause, and is empty if the finding is always reported. A cause on another node
	// explains the finding if it has at least the reach needs.
	effect string
	needs  reach
	// harmsClients is true if the finding can explain slow or failing statements.
	harmsClients bool
}

func (f *Finding) cause(r reach) *Finding {
	f.reaches = r
	return f
}

func (f *Finding) effectOf(r reach, name string) *Finding {
	f.needs, f.effect = r, name
	return f
}

func (f *Finding) harms(yes bool) *Finding {
	f.harmsClients = yes
	return f
}

func (f *Finding) explains(effect *Finding) bool {
	return f != effect && f.reaches != 0 && effect.effect != "" && (f.reaches >= effect.needs || f.Node != 0 && f.Node == effect.Node)
}

// fold removes each finding that another one explains. The cause gets its severity if that is worse, and mentions it.
func (e *exam) fold() {
	folded, effects := make([]bool, len(e.found)), make([][]string, len(e.found))
	for i := range e.found {
		effect := &e.found[i]
		for j := range e.found {
			cause := &e.found[j]
			if folded[j] || !cause.explains(effect) {
				continue
			}
			folded[i] = true
			if effect.Severity.rank() < cause.Severity.rank() {
				cause.Severity = effect.Severity
			}
			if effect.Node == 0 && effect.Severity != Notice && effect.needs == allRanges {
				cause.Message += " " + effect.Message // a risk for the data belongs in the headline
			} else if !slices.Contains(effects[j], effect.effect) {
				effects[j] = append(effects[j], effect.effect)
			}
			break
		}
	}
	kept := e.found[:0]
	for i, f := range e.found {
		if len(effects[i]) > 0 {
			f.Hint += " This finding also explains: " + strings.Join(effects[i], ", ") + "."
		}
		if !folded[i] {
			kept = append(kept, f)
		}
	}
	e.found = kept
}

// Suspects returns the nodes that findings above Notice blame, in ascending order.
func Suspects(findings []Finding) (nodes []NodeID) {
	for _, f := range findings {
		for _, id := range []uint32{f.Node, f.Peer} {
			if id != 0 && f.Severity != Notice {
				nodes = append(nodes, NodeID(id))
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
