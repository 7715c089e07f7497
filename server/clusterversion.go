package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/events"
)

// This file finalises upgrades. Package clusterversion explains the cluster version. There are two steps:
//
//  1. Each node raises the format of its store. The earlier release refuses the store from then on, and the node admits no node of
//     that release to the cluster.
//  2. A node raises its cluster version when it knows that all stores have the new format.
//
// A node that has done the first step asks all others to do it, until it can do the second one. So a finalisation that has begun on
// one node ends on all, whatever crashes in between.

// finalizePause is the time between two attempts to finish a finalisation.
const finalizePause = 200 * time.Millisecond

// NodeVersion describes the release of a node and the version that it uses.
type NodeVersion struct {
	Node    keys.NodeID `json:"node"`
	Release string      `json:"release"`
	// Supported is the highest version that the release supports, Format that of the store, and Active the cluster version. All
	// are 0 if the node has not reported them.
	Supported clusterversion.Version `json:"supported"`
	Format    clusterversion.Version `json:"format"`
	Active    clusterversion.Version `json:"active"`
	// Obstacle says why the node prevents the finalisation. It is empty if the node does not.
	Obstacle string `json:"obstacle,omitempty"`
}

func (n *Node) registerUpgradeCalls() {
	handle(n, callNodeVersion, running(n, n.handleVersion))
	handle(n, callUpgradeStatus, running(n, func(ctx context.Context, _ none) ([]NodeVersion, error) { return n.nodeVersions(ctx, 0) }))
	handle(n, callUpgradeFinalize, running(n, func(ctx context.Context, _ none) (none, error) { return none{}, n.FinalizeUpgrade(ctx) }))
}

// handleVersion raises the format of the store to at least format, and describes this node. With format 0, it changes nothing.
func (n *Node) handleVersion(_ context.Context, format clusterversion.Version) (NodeVersion, error) {
	if format > n.cfg.MaxVersion {
		return NodeVersion{}, fmt.Errorf("release %s does not support version %d", release, format)
	}
	if err := n.engine.RaiseFormat(format); err != nil {
		return NodeVersion{}, err
	}
	n.resumeFinalization()
	return NodeVersion{
		Node: n.identity.Node, Release: release, Supported: n.cfg.MaxVersion, Format: n.engine.Format(), Active: n.version.Version(),
	}, nil
}

// nodeVersions calls handleVersion on all nodes that are not decommissioned.
func (n *Node) nodeVersions(ctx context.Context, format clusterversion.Version) ([]NodeVersion, error) {
	if err := n.registry.Refresh(ctx, n.dist); err != nil {
		return nil, err
	}
	var all []NodeVersion
	for _, s := range n.registry.Snapshot() {
		if s.State == liveness.Decommissioned {
			continue
		}
		v, err := n.nodeVersion(ctx, s.Node, format)
		_, answered := errors.AsType[*kv.RemoteError](err)
		switch {
		case err == nil && v.Supported >= n.cfg.MaxVersion:
		case err == nil || answered && s.Version != release:
			v.Obstacle = "has an earlier release"
		case answered:
			v.Obstacle = "fails: " + err.Error()
		default:
			v.Obstacle = "does not answer"
		}
		v.Node, v.Release = s.Node, s.Version
		all = append(all, v)
	}
	return all, nil
}

func (n *Node) nodeVersion(ctx context.Context, id keys.NodeID, format clusterversion.Version) (NodeVersion, error) {
	if id == n.identity.Node {
		return n.handleVersion(ctx, format)
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return call[NodeVersion](ctx, n.dialer, id, callNodeVersion, format)
}

// ClusterVersion returns the cluster version that the node uses.
func (n *Node) ClusterVersion() clusterversion.Version { return n.version.Version() }

// FinalizeUpgrade raises the cluster version to that of this node's release. No node can go back to the earlier release afterwards.
// It returns an error and changes nothing if a node has an earlier release or does not answer. Otherwise it returns when all nodes
// use the new version. If ctx ends first, the nodes finish the work in the background.
func (n *Node) FinalizeUpgrade(ctx context.Context) error {
	target := n.cfg.MaxVersion
	all, err := n.nodeVersions(ctx, 0)
	if err != nil {
		return err
	}
	if obstacles := obstaclesTo(target, all); obstacles != "" && n.engine.Format() < target {
		return fmt.Errorf("the upgrade cannot be finalised: %s; start each node with the new release, or decommission it", obstacles)
	}
	if _, err := n.handleVersion(ctx, target); err != nil {
		return err
	}
	for {
		if now, err := n.nodeVersions(ctx, target); err == nil {
			all = now
		}
		done := true
		for _, v := range all {
			done = done && v.Active >= target
		}
		if done {
			return nil
		}
		if err := kv.Sleep(ctx, finalizePause); err != nil {
			return fmt.Errorf("the finalisation has begun and continues in the background: %s: %w", obstaclesTo(target, all), err)
		}
	}
}

// obstaclesTo describes the nodes that prevent the version target. It returns "" if there are none.
func obstaclesTo(target clusterversion.Version, all []NodeVersion) string {
	var texts []string
	for _, v := range all {
		if v.Obstacle != "" && v.Format < target {
			texts = append(texts, fmt.Sprintf("%s %s", v.Node, v.Obstacle))
		}
	}
	return strings.Join(texts, ", ")
}

// resumeFinalization starts a goroutine that finishes the finalisation, if this node has done only the first step.
func (n *Node) resumeFinalization() {
	target := n.engine.Format()
	if n.version.Version() >= target || n.finalizing.Swap(true) {
		return
	}
	n.spawn(func(ctx context.Context) {
		for !n.allHaveFormat(ctx, target) || n.engine.RaiseClusterVersion(target) != nil {
			if kv.Sleep(ctx, finalizePause) != nil {
				return
			}
		}
		n.commonLog().Info("the upgrade is finalised: new features are on, and nodes cannot go back to the earlier release",
			events.About(events.Upgrade, "cluster"), "cluster_version", target)
		n.journal.Wake()
		n.store.ClusterChanged()
	})
}

// allHaveFormat raises the format of all stores to target. It reports whether all have it now, including those that join later.
func (n *Node) allHaveFormat(ctx context.Context, target clusterversion.Version) bool {
	all, err := n.nodeVersions(ctx, target)
	if err != nil {
		return false
	}
	raised := make(map[keys.NodeID]bool)
	for _, v := range all {
		if v.Active >= target {
			return true
		}
		raised[v.Node] = v.Format >= target
	}
	// A node may have admitted another one before it raised its format. So read the records again.
	if n.registry.Refresh(ctx, n.dist) != nil {
		return false
	}
	for _, id := range n.registry.Nodes() {
		if !raised[id] {
			return false
		}
	}
	return true
}

// checkVersion continues an interrupted finalisation, or reminds the operator of one that has not begun.
func (n *Node) checkVersion(context.Context) error {
	if n.engine.Format() < n.cfg.MaxVersion {
		n.log.Info("new features are off until 'spanlite upgrade finalize'; until then, nodes can go back to the earlier release",
			"cluster_version", n.version.Version(), "supported", n.cfg.MaxVersion)
	}
	n.resumeFinalization()
	return nil
}

// Versions describes the releases and versions of all nodes that are not decommissioned.
func (c *AdminClient) Versions(ctx context.Context) ([]NodeVersion, error) {
	return adminCall[[]NodeVersion](ctx, c, callUpgradeStatus, none{})
}

// FinalizeUpgrade calls Node.FinalizeUpgrade.
func (c *AdminClient) FinalizeUpgrade(ctx context.Context) error {
	_, err := adminCall[none](ctx, c, callUpgradeFinalize, none{})
	return err
}
