package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/events"
)

// This file stops a node. Each step has a time limit, and the log says what the node is waiting for. Time limits are needed if an
// operator stops all nodes of a cluster at once. The last nodes then have no quorum, so no transaction can end and no lease can
// move.

const (
	// cutOffPatience is how long a draining node without a quorum waits for the other nodes to return.
	cutOffPatience = 1500 * time.Millisecond
	// leasesPatience is how long a draining node tries to transfer its leases.
	leasesPatience = 15 * time.Second
	// stopPatience is how long the upper layers may take to finish their work. After that, the lower layers stop anyway.
	stopPatience = 5 * time.Second
)

var errCutOff = errors.New("most other nodes are gone")

// Drain takes the node out of service. It returns when the drain is complete or ctx ends. The drain itself continues until the node
// stops. Its steps are:
//
//  1. /health fails, but the node still serves clients for Config.DrainWait.
//  2. The node refuses new clients, and ends each session after its transaction. After Config.DrainTimeout, it ends the others.
//  3. The node transfers its leases.
//
// The drain ends early if most other nodes cannot be reached.
func (n *Node) Drain(ctx context.Context) error {
	if !n.draining.Swap(true) {
		n.spawn(n.drain)
	}
	select {
	case <-n.drained:
		return nil
	case <-n.ctx.Done():
		return n.ctx.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *Node) drain(ctx context.Context) {
	defer close(n.drained)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	n.spawn(func(context.Context) { n.watchPeers(ctx, cancel) })
	cfg := n.currentConfig()
	n.log.Info(fmt.Sprintf("%s is draining: its clients and leases move to other nodes", n.identity.Node), events.About(events.Node, nil),
		"wait", cfg.DrainWait, "connections", n.wire.Connections())
	_ = kv.Sleep(ctx, cfg.DrainWait)

	clientsCtx, done := context.WithTimeout(ctx, cfg.DrainTimeout)
	defer done()
	if err := n.wire.Drain(clientsCtx); err != nil {
		n.log.Warn("the drain has ended sessions with open transactions, which are rolled back; --drain-timeout gives them more time",
			"connections", n.wire.Connections(), "cause", context.Cause(clientsCtx))
	}
	if n.alone() {
		return
	}
	leasesCtx, done := context.WithTimeout(ctx, leasesPatience)
	defer done()
	if err := n.store.Drain(leasesCtx); err != nil {
		n.log.Warn("the drain has not transferred all leases, so their ranges pause until other nodes take them",
			"error", n.withNodeNames(err), "cause", context.Cause(leasesCtx))
	}
}

// watchPeers ends a drain when the node has had no quorum for cutOffPatience.
func (n *Node) watchPeers(ctx context.Context, cancel context.CancelCauseFunc) {
	since := time.Now()
	for ctx.Err() == nil {
		if !n.CutOff() {
			since = time.Now()
		} else if time.Since(since) >= cutOffPatience {
			cancel(errCutOff)
			return
		}
		_ = kv.Sleep(ctx, cutOffPatience/10)
	}
}

// alone reports whether this is the only node of its cluster.
func (n *Node) alone() bool { return n.registry == nil || len(n.registry.Nodes()) <= 1 }

// CutOff reports whether most replicas of range 1 cannot be reached. Nothing can be committed then.
func (n *Node) CutOff() bool {
	if n.stage.Load() < stageStore {
		return false
	}
	d := n.store.FirstRange()
	if d == nil {
		return false
	}
	voters, alive := 0, 0
	for _, r := range d.Replicas {
		if r.Role != kv.Voter {
			continue
		}
		voters++
		if n.store.Host().Liveness().StoreAlive(r.Store) {
			alive++
		}
	}
	return alive <= voters/2
}

// Stop stops the node and waits for everything that it has started. It may be called more than once.
func (n *Node) Stop() error {
	n.stopOnce.Do(func() { n.stopErr = n.stop() })
	return n.stopErr
}

func (n *Node) stop() error {
	n.closeLog(n.ready.Swap(false))
	var errs []error
	add := func(err error) { errs = append(errs, err) }
	patience := stopPatience
	if n.CutOff() {
		patience /= 10
	}
	late := time.AfterFunc(patience, n.forceStop)
	defer late.Stop()
	if n.http != nil {
		add(n.http.Close())
	}
	if n.wire != nil {
		add(n.wire.Close())
	}
	if n.jobs != nil {
		n.jobs.Close()
	}
	if n.sql != nil {
		n.sql.Close()
	}
	if n.schema != nil {
		n.schema.Close()
	}
	if n.catalog != nil {
		n.catalog.Close()
	}
	if n.db != nil {
		n.db.Close()
	}
	n.spawning.Lock()
	n.cancel()
	n.spawning.Unlock()
	if n.dialer != nil {
		add(n.dialer.Close())
		add(n.stranger.Close())
	}
	if n.store != nil {
		add(n.store.Close())
	}
	if n.transport != nil {
		add(n.transport.Close())
	}
	if n.grpc != nil {
		n.grpc.Stop()
	}
	n.wg.Wait()
	if n.tracer != nil {
		n.tracer.Close()
	}
	if n.engine != nil {
		if n.registry != nil && n.alone() {
			// The clock bound also protects promises to other nodes that last until a timestamp, such as support. There are none,
			// because this is the only node. Lower the clock bound, so that the next start need not wait until it has passed.
			add(clock.WriteBound(n.folder.fs, n.folder.dir, n.clock.Peek()))
		}
		if err := n.engine.Flush(); !errors.Is(err, storage.ErrAbandoned) { // after ErrAbandoned, the next start reads the log instead
			add(err)
		}
		add(n.engine.Close())
	}
	if n.auditFile != nil {
		add(n.closeAudit())
	}
	for _, l := range []net.Listener{n.listen, n.sqlListen, n.httpListen} {
		if l != nil {
			l.Close()
		}
	}
	return errors.Join(errs...)
}

// forceStop stops the layers below SQL although an upper layer still waits for them.
func (n *Node) forceStop() {
	if n.engine != nil {
		n.engine.Abandon() // a flush could wait for a full disk
	}
	connections := 0
	if n.wire != nil {
		connections = n.wire.Connections()
	}
	n.log.Warn("the stop takes too long, so requests to other nodes and ranges are cancelled; committed data are safe", "connections", connections)
	if n.dist != nil {
		n.dist.Close()
	}
	if n.dialer != nil {
		_ = n.dialer.Close()
	}
	if n.store != nil {
		_ = n.store.Close()
	}
}
