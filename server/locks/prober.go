package locks

import (
	"context"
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
}

// Prober sends deadlock probes to other nodes. A transaction can wait on any node, so a probe goes to all other live nodes. This
// is cheap, because probes are small, and a wait for a row sends none before locktable.DefaultProbeAfter.
type Prober struct {
	Peers *peer.Set
	// Graph has the waits on this node.
	Graph *locktable.Graph
	// Spawn runs a function on a goroutine of the node.
	Spawn func(func(context.Context))
}

// Probe implements locktable.Prober. The caller has already searched the waits on this node.
func (p *Prober) Probe(ctx context.Context, target *kv.TxnMeta, probe *locktable.Probe) error {
	peer.Ask(ctx, p.Peers, p.Peers.Live(), probeTimeout, CallProbe, probeMessage{target.ID, probe}, func(keys.NodeID, peer.None) {})
	return nil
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
	if m.Probe == nil || !p.Graph.Waiting(m.Target) {
		return peer.None{}, nil
	}
	p.Spawn(func(ctx context.Context) { p.Graph.HandleProbe(ctx, m.Target, m.Probe) })
	return peer.None{}, nil
}

// HandleVictim ends the wait that another node has chosen as the victim of a deadlock.
func (p *Prober) HandleVictim(_ context.Context, v *locktable.Victim) (peer.None, error) {
	if v != nil {
		p.Graph.HandleVictim(v)
	}
	return peer.None{}, nil
}
