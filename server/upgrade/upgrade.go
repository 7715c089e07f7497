package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/server/peer"
)

// Call passes a format to Upgrader.HandleVersion of another node.
const Call = "node.version"

// Upgrader finalises upgrades for one node. It is safe for concurrent use.
type Upgrader struct {
	// Release names the program. Supported is its highest version.
	Release   string
	Supported clusterversion.Version
	Engine    *storage.Engine
	Peers     *peer.Set
	// Sender reaches the records of the nodes.
	Sender kv.Sender
	Log    *slog.Logger
	// Spawn runs a function on a goroutine of the node.
	Spawn func(func(context.Context))
	// Finalized is called when the node has raised its cluster version.
	Finalized func(clusterversion.Version)

	// finalizing is true once a goroutine finalises the upgrade.
	finalizing atomic.Bool
}

// Finalize raises the cluster version to that of this node's release. No node can go back to the earlier release afterwards.
// It returns an error and changes nothing if a node has an earlier release or does not answer. Otherwise it returns when all nodes
// use the new version. If ctx ends first, the nodes finish the work in the background.
func (u *Upgrader) Finalize(ctx context.Context) error {
	target := u.Supported
	all, err := u.Versions(ctx, 0)
	if err != nil {
		return err
	}
	if obstacles := obstaclesTo(target, all); obstacles != "" && u.Engine.Format() < target {
		return fmt.Errorf("the upgrade cannot be finalised: %s; start each node with the new release, or decommission it", obstacles)
	}
	if _, err := u.HandleVersion(ctx, target); err != nil {
		return err
	}
	for {
		if now, err := u.Versions(ctx, target); err == nil {
			all = now
		}
		if !slices.ContainsFunc(all, func(v NodeVersion) bool { return v.Active < target }) {
			return nil
		}
		if err := kv.Sleep(ctx, finalizePause); err != nil {
			return fmt.Errorf("the finalisation has begun and continues in the background: %s: %w", obstaclesTo(target, all), err)
		}
	}
}

// Resume continues an interrupted finalisation, or reminds the operator of one that has not begun.
func (u *Upgrader) Resume() {
	if u.Engine.Format() < u.Supported {
		u.Log.Info("new features are off until 'spanlite upgrade finalize'; until then, nodes can go back to the earlier release",
			"cluster_version", u.Engine.ClusterVersion().Version(), "supported", u.Supported)
	}
	u.resumeFinalization()
}

// Versions calls HandleVersion on all nodes that are not decommissioned.
func (u *Upgrader) Versions(ctx context.Context, format clusterversion.Version) ([]NodeVersion, error) {
	if err := u.Peers.Registry.Refresh(ctx, u.Sender); err != nil {
		return nil, err
	}
	var all []NodeVersion
	for _, s := range u.Peers.Registry.Snapshot() {
		if s.State == liveness.Decommissioned {
			continue
		}
		v, err := u.nodeVersion(ctx, s.Node, format)
		_, answered := errors.AsType[*kv.RemoteError](err)
		switch {
		case err == nil && v.Supported >= u.Supported:
		case err == nil || answered && s.Version != u.Release:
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

// HandleVersion raises the format of the store to at least format, and describes this node. With format 0, it changes nothing.
func (u *Upgrader) HandleVersion(_ context.Context, format clusterversion.Version) (NodeVersion, error) {
	if format > u.Supported {
		return NodeVersion{}, fmt.Errorf("release %s does not support version %d", u.Release, format)
	}
	if err := u.Engine.RaiseFormat(format); err != nil {
		return NodeVersion{}, err
	}
	u.resumeFinalization()
	return NodeVersion{
		Node: u.Peers.Self, Release: u.Release, Supported: u.Supported, Format: u.Engine.Format(), Active: u.Engine.ClusterVersion().Version(),
	}, nil
}

func (u *Upgrader) nodeVersion(ctx context.Context, id keys.NodeID, format clusterversion.Version) (NodeVersion, error) {
	if id == u.Peers.Self {
		return u.HandleVersion(ctx, format)
	}
	return peer.CallWithin[NodeVersion](ctx, peer.Timeout, u.Peers.Send, id, Call, format)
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
func (u *Upgrader) resumeFinalization() {
	target := u.Engine.Format()
	if u.Engine.ClusterVersion().Version() >= target || u.finalizing.Swap(true) {
		return
	}
	u.Spawn(func(ctx context.Context) {
		for !u.allHaveFormat(ctx, target) || u.Engine.RaiseClusterVersion(target) != nil {
			if kv.Sleep(ctx, finalizePause) != nil {
				return
			}
		}
		u.Finalized(target)
	})
}

// allHaveFormat raises the format of all stores to target. It reports whether all have it now, including those that join later.
func (u *Upgrader) allHaveFormat(ctx context.Context, target clusterversion.Version) bool {
	all, err := u.Versions(ctx, target)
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
	if u.Peers.Registry.Refresh(ctx, u.Sender) != nil {
		return false
	}
	for _, id := range u.Peers.Registry.Nodes() {
		if !raised[id] {
			return false
		}
	}
	return true
}
