package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/peer"
)

const (
	// joinInterval is the pause between two attempts to reach the join addresses.
	joinInterval = 200 * time.Millisecond
	// joinTimeout limits one attempt at one address.
	joinTimeout = 5 * time.Second
	// joinLogPause is the least time between two lines about what a node is waiting for.
	joinLogPause = 5 * time.Second
)

// identify finds out the identity of this node. The engine has it if the node was part of a cluster before. Otherwise, the node
// becomes the first one of a new cluster, if it has no join addresses or init was called. In all other cases, it joins the
// cluster of a join address.
func (n *Node) identify(ctx context.Context) error {
	defer close(n.identified)
	id, ok, err := n.engine.Identity()
	switch {
	case err != nil:
		return fmt.Errorf("--store=%s: %w", n.folder.dir, err)
	case ok:
		n.identity = id
		return nil
	case len(n.cfg.Join) == 0:
		return n.bootstrap()
	}
	return n.awaitCluster(ctx)
}

// bootstrap makes this node the first one of a new cluster.
func (n *Node) bootstrap() error {
	id, err := store.Bootstrap(n.engine, n.clock)
	if err == nil {
		err = n.engine.RaiseClusterVersion(n.cfg.MaxVersion)
	}
	if err != nil {
		return fmt.Errorf("initialise the cluster: %w", err)
	}
	n.identity = id
	n.nameInLog(id.Node)
	n.log.Info(fmt.Sprintf("%s has created a new cluster", id.Node), events.About(events.Node, nil), "cluster", id.Cluster)
	return nil
}

// awaitCluster asks the join addresses until one of them belongs to a cluster, or until init makes this node the first one of a
// new cluster. After init, it asks all addresses once more, so that init on two nodes does not create two clusters.
func (n *Node) awaitCluster(ctx context.Context) error {
	n.waitFor("The node waits for a cluster to join, or for \"spanlite init\" to make one.")
	var lastLog time.Time
	var logged []string
	for {
		initialise := false
		select {
		case <-n.initialise:
			initialise = true
		default:
		}
		joined, problems, err := n.tryJoin(ctx)
		if joined || err != nil {
			return err
		}
		if initialise {
			return n.bootstrap()
		}
		if lastLog.IsZero() || time.Since(lastLog) >= joinLogPause && !slices.Equal(problems, logged) {
			lastLog, logged = time.Now(), problems
			n.loggers.Verbatim().Info("this node waits for a cluster to join, or for 'spanlite init' to create one", "tried", problems)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-n.initialise:
		case <-time.After(joinInterval):
		}
	}
}

// tryJoin asks each join address once. problems says for each address why the node could not join there. err is set only if
// further attempts are useless.
func (n *Node) tryJoin(ctx context.Context) (joined bool, problems []string, err error) {
	for _, addr := range n.joinAddrs() {
		callCtx, cancel := context.WithTimeout(ctx, joinTimeout)
		reply, err := n.dialer.Join(callCtx, addr, store.JoinRequest{Record: n.record(), Supported: n.cfg.MaxVersion})
		cancel()
		if ctx.Err() != nil {
			return false, nil, ctx.Err()
		}
		if err != nil {
			problems = append(problems, describeJoinError(addr, err))
			continue
		}
		if err := n.storeAdmission(reply); err != nil {
			return false, nil, fmt.Errorf("--store=%s: %w", n.folder.dir, err)
		}
		n.identity, n.admitted = reply.Identity, reply.Nodes
		n.nameInLog(n.identity.Node)
		n.log.Info(fmt.Sprintf("%s has joined the cluster", n.identity.Node), events.About(events.Node, nil), "cluster", n.identity.Cluster, "through", addr)
		return true, nil, nil
	}
	return false, problems, nil
}

// storeAdmission writes the versions of the cluster and the identity of this node to the engine. The identity comes last, because
// it marks the engine as complete.
func (n *Node) storeAdmission(reply store.JoinReply) error {
	if err := n.engine.RaiseFormat(reply.Format); err != nil {
		return err
	}
	if err := n.engine.RaiseClusterVersion(reply.Active); err != nil {
		return err
	}
	return n.engine.SetIdentity(reply.Identity)
}

// describeJoinError says briefly why the node at addr did not accept this node.
func describeJoinError(addr string, err error) string {
	if e, ok := errors.AsType[*rpc.CallError](err); ok {
		return addr + " is unreachable: " + e.Cause.Error()
	}
	return addr + ": " + err.Error()
}

// joinAddrs returns the join addresses without this node's own.
func (n *Node) joinAddrs() []string { return slices.DeleteFunc(slices.Clone(n.cfg.Join), n.isSelf) }

// isSelf reports whether a join address is this node's own. If it does not recognise the address, the node calls itself and
// refuses the call, which is harmless.
func (n *Node) isSelf(addr string) bool {
	own := []string{n.cfg.ListenAddr, n.cfg.AdvertiseAddr}
	if n.listen != nil {
		own = append(own, n.listen.Addr().String())
	}
	if slices.Contains(own, addr) {
		return true
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil || n.listen == nil {
		return false
	}
	listen, ok := n.listen.Addr().(*net.TCPAddr)
	return ok && listen.IP.IsLoopback() && isLoopback(host) && port == fmt.Sprint(listen.Port)
}

// adoptPeers adds the peers to the registry, except those that it already knows. The registry then has their addresses.
func (n *Node) adoptPeers(peers []liveness.Record) {
	for _, r := range peers {
		if _, known := n.registry.Node(r.Node); !known && r.Node != n.identity.Node {
			n.registry.Observe(&liveness.Gossip{Record: r})
		}
	}
}

// findPeers asks the join addresses for the nodes of the cluster. This is needed if the node was stopped after it had joined and
// before it had stored the other nodes, or if all of them have new addresses.
func (n *Node) findPeers(ctx context.Context) {
	for _, addr := range n.joinAddrs() {
		records, err := peer.CallWithin[[]liveness.Record](ctx, joinTimeout, n.dialer.CallAddr, addr, callNodeRecords, nil)
		if err != nil {
			n.log.Debug("join address does not answer", "address", addr, "error", err)
			continue
		}
		n.adoptPeers(records)
		return
	}
}

// clusterAddrs returns the addresses of the other nodes from the stored records, because the registry is not open yet.
func (n *Node) clusterAddrs() ([]string, error) {
	id, ok, err := n.engine.Identity()
	if err != nil {
		return nil, err
	}
	saved, err := liveness.Saved(n.engine)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for _, r := range saved {
		if r.Node != id.Node && r.Addr != "" && r.State != liveness.Decommissioned {
			addrs = append(addrs, r.Addr)
		}
	}
	if !ok {
		addrs = append(addrs, n.joinAddrs()...)
	}
	return addrs, nil
}
