package roster

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/storage"
)

// Start is one start of a node.
type Start struct {
	// Number counts the starts of the node, from 1. Token is random, so it tells the starts of two copies apart.
	Number uint64 `json:"number"`
	Token  string `json:"token"`
	// Mark is the last mark that the process has stored, or that another node has heard.
	Mark uint64 `json:"mark"`
}

// Member is what a node knows about another one.
type Member struct {
	Node  keys.NodeID  `json:"node"`
	Store keys.StoreID `json:"store"`
	// Addr is empty if this node has moved and has not found the other one since. Former is the address before the move.
	Addr   string `json:"addr,omitempty"`
	Former string `json:"former,omitempty"`
	// Start is the latest known start, or zero.
	Start Start `json:"start"`
	// Earlier is the start that this node knew before other nodes reported later ones, or zero. A store must continue both, because
	// those nodes may have known less. A meeting with the node clears it.
	Earlier Start `json:"earlier,omitzero"`
	// Gateway is liveness.Record.Gateway.
	Gateway bool `json:"gateway,omitempty"`
	// Running means that a heartbeat of this start has just arrived. Only cards have it.
	Running bool `json:"running,omitempty"`
}

// Phase says how far a process has come with its start.
type Phase string

// The phases. A process without an identity has none.
const (
	// Asking means that the process has not stored its start.
	Asking Phase = "asking"
	// Started means that the process has stored its start, and meets others.
	Started Phase = "started"
	// Forking means that the process leaves its cluster.
	Forking Phase = "forking"
)

// Card describes a process. It is the request and the reply of Call.
type Card struct {
	Identity storage.Identity `json:"identity"`
	Record   liveness.Record  `json:"record"`
	Token    string           `json:"token"`
	Phase    Phase            `json:"phase"`
	// Empty means that the store is new, and waits for a cluster.
	Empty bool `json:"empty,omitempty"`
	// Moved means that the last start had another address.
	Moved bool `json:"moved,omitempty"`
	// Starts has the starts of the store, oldest first. From the phase Started on, the last one is that of this process.
	Starts  []Start  `json:"starts"`
	Members []Member `json:"members"`
}

// member returns what the process knows about a node, or zero.
func (c *Card) member(node keys.NodeID) Member {
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Node == node }); i >= 0 {
		return c.Members[i]
	}
	return Member{}
}

// continues reports whether the store of c has everything that the process of a known start had stored.
func (c *Card) continues(known Start) bool {
	if invariant.Mutated(invariant.TrustStores) || known.Number == 0 || len(c.Starts) > 0 && known.Number < c.Starts[0].Number {
		return true
	}
	return slices.ContainsFunc(c.Starts, func(s Start) bool { return s.Token == known.Token && s.Mark >= known.Mark })
}

// lacks returns m.Start or m.Earlier if the store of c does not continue it.
func (c *Card) lacks(m Member) (known Start, found bool) {
	if !c.continues(m.Start) {
		return m.Start, true
	}
	return m.Earlier, !c.continues(m.Earlier)
}

// Had reports whether the store has had a start with one of the tokens.
func (c *Card) Had(tokens []string) bool {
	return slices.ContainsFunc(c.Starts, func(s Start) bool { return slices.Contains(tokens, s.Token) })
}

// Cluster describes the cluster of the process for messages.
func (c *Card) Cluster() string {
	return fmt.Sprintf("%q (%s)", c.Identity.ClusterName(), c.Identity.Cluster)
}

// relation classifies another process from the view of this one.
type relation int

const (
	// unrelated is this process itself, or one that has no identity, forks, or is on the other side of a recovery.
	unrelated relation = iota
	// foreign belongs to another cluster.
	foreign
	// diverged belongs to a set of copies with a separate history: each process refuses the other.
	diverged
	// twin is another process of the same node.
	twin
	// refusing knows a start that this store does not continue.
	refusing
	// refused does not continue a start that this process knows.
	refused
	// fellow is a node that this process may meet.
	fellow
)

// relationTo classifies other from the view of c.
func (c *Card) relationTo(other *Card) relation {
	switch {
	case other.Phase == "" || other.Phase == Forking || other.Token == c.Token:
		return unrelated
	case other.Identity.Cluster.Family() != c.Identity.Cluster.Family():
		return foreign
	case other.Identity.Cluster != c.Identity.Cluster:
		return unrelated
	case other.Identity.Node == c.Identity.Node:
		return twin
	}
	_, refuses := other.lacks(c.member(other.Identity.Node))
	_, isRefused := c.lacks(other.member(c.Identity.Node))
	switch {
	case !refuses && !isRefused:
		return fellow
	case !refuses:
		return refusing
	case !isRefused:
		return refused
	}
	return diverged
}

// hearsAnother reports whether c still hears another process of the node of other.
func (c *Card) hearsAnother(other *Card) bool {
	m := c.member(other.Identity.Node)
	return m.Running && m.Start.Token != other.Token
}

// CopyError means that the store is a copy, or has gone back in time.
type CopyError struct {
	// Reason says how this is known.
	Reason string
	// Witness is the address of another node of the cluster. It is empty if the store's own node runs.
	Witness string
}

func (e *CopyError) Error() string { return e.Reason }

// staleError returns the error for a refusal of c by the node that has given an answer.
func (c *Card) staleError(a Answer) error {
	node := c.Identity.Node
	known, _ := c.lacks(a.member(node))
	lacks := fmt.Sprintf("start %d of %s, which this store has not made", known.Number, node)
	if c.Had([]string{known.Token}) {
		lacks = fmt.Sprintf("that start %d of %s has run for longer than this store remembers", known.Number, node)
	}
	return &CopyError{Witness: a.Addr, Reason: fmt.Sprintf("the store is a copy, or has gone back in time: %s at %s knows %s", a.Identity.Node, a.Addr, lacks)}
}

// ForeignError means that --join names another cluster.
type ForeignError struct {
	// Own and Other describe the two clusters. Addr is the address of the other one.
	Own, Other, Addr string
}

func (e *ForeignError) Error() string {
	return fmt.Sprintf("--join names another cluster: this store belongs to %s, but the node at %s to %s", e.Own, e.Addr, e.Other)
}

func (c *Card) foreignError(a Answer) error {
	e := &ForeignError{Own: c.Cluster(), Other: a.Cluster(), Addr: a.Addr}
	if a.Identity.Cluster == c.Identity.Cluster {
		e.Other = "a copy of this cluster that has run separately"
	}
	return e
}
