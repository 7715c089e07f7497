package locks

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/txn/locktable"
)

// probeTimeout limits the delivery of a deadlock probe. A lost probe does no harm, because another one follows soon.
const probeTimeout = time.Second

// probeMessage asks about the waits of a transaction.
type probeMessage struct {
	Target kv.TxnID         `json:"target"`
	Probe  *locktable.Probe `json:"probe"`
	// Forward asks the receiver to pass the probe on.
	Forward bool `json:"forward,omitempty"`
	// FromGateway says that the gateway has forwarded the probe.
	FromGateway bool `json:"fromGateway,omitempty"`
}

// Prober sends deadlock probes to other nodes. A probe goes to the gateway of its target. The gateway forwards it to the nodes at which
// the target has unanswered requests.
type Prober struct {
	// Requests must count the batches and the calls for table locks that this node sends.
	Requests *Requests
	Peers    *peer.Set
	// Graph has the waits on this node.
	Graph *locktable.Graph
	// Spawn runs a function on a goroutine of the node.
	Spawn func(func(context.Context))
}

// Probe implements locktable.Prober. The caller has already searched the waits on this node.
func (p *Prober) Probe(ctx context.Context, target *kv.TxnMeta, probe *locktable.Probe) error {
	m := probeMessage{Target: target.ID, Probe: probe}
	switch gateway := target.GatewayNode; {
	case gateway == 0:
		p.send(ctx, p.Peers.Live(), m)
	case gateway == p.Peers.Self:
		p.forward(ctx, m)
	default:
		m.Forward = true
		p.send(ctx, []keys.NodeID{gateway}, m)
	}
	return nil
}

// forward sends a probe to the other nodes at which a transaction of this node may wait. One of them may run its statement. So each passes
// the probe on once more, to the nodes at which its own delegate has requests.
func (p *Prober) forward(ctx context.Context, m probeMessage) {
	atGateway := !m.FromGateway
	m.Forward, m.FromGateway = atGateway, true
	p.send(ctx, slices.DeleteFunc(p.Peers.Live(), func(node keys.NodeID) bool {
		return !p.Requests.has(destination{m.Target, node}) && !(atGateway && p.Requests.mayWaitAt(m.Target, node))
	}), m)
}

func (p *Prober) send(ctx context.Context, nodes []keys.NodeID, m probeMessage) {
	peer.Ask(ctx, p.Peers, nodes, probeTimeout, CallProbe, m, func(keys.NodeID, peer.None) {})
}

// Victim implements locktable.Prober.
func (p *Prober) Victim(ctx context.Context, node keys.NodeID, v *locktable.Victim) error {
	if node == p.Peers.Self {
		p.Graph.HandleVictim(v)
		return nil
	}
	_, err := peer.CallWithin[peer.None](ctx, probeTimeout, p.Peers.Send, node, CallVictim, v)
	return err
}

// HandleProbe searches the waits on this node. The sender does not wait for the result, because the search can continue on
// further nodes.
func (p *Prober) HandleProbe(_ context.Context, m probeMessage) (peer.None, error) {
	if m.Probe != nil && m.Forward {
		p.Spawn(func(ctx context.Context) { p.forward(ctx, m) })
	}
	if m.Probe != nil && p.Graph.Waiting(m.Target) {
		p.Spawn(func(ctx context.Context) { p.Graph.HandleProbe(ctx, m.Target, m.Probe) })
	}
	return peer.None{}, nil
}

// HandleVictim ends the wait that another node has chosen as the victim of a deadlock.
func (p *Prober) HandleVictim(_ context.Context, v *locktable.Victim) (peer.None, error) {
	if v != nil {
		p.Graph.HandleVictim(v)
	}
	return peer.None{}, nil
}
