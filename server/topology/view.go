// Package topology describes the nodes and ranges of a cluster from the position of one node.
//
// No node has the whole picture. The range directory says where the replicas are, only a leaseholder knows the size and load of its
// range, and only heartbeats show which nodes run. For example, a row of spanlite_ranges needs all three. View combines these sources
// for system views, administrative commands and findings.
//
// Answers about nodes need no quorum, and may be as old as the last heartbeat. Answers about ranges read the directory, which needs one.
package topology

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/kv/timesync"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/roster"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/txn/locktable"
)

// View is the cluster as one node sees it. It holds the components through which the node reaches the cluster, such as its store and its
// RPC connections. Package server sets the fields while it opens these components, and never changes them afterwards.
type View struct {
	Identity storage.Identity
	// StoresData is false on a gateway node, whose store stays empty.
	StoresData bool
	Clock      *hlc.Clock
	Time       *timesync.Synchronizer

	// Registry holds the liveness records and the latest heartbeats of all nodes. Roster knows the nodes' addresses, and rejects processes
	// that run on outdated copies of their stores.
	Registry *liveness.Registry
	Roster   *roster.Roster
	Peers    *peer.Set
	// SessionPeers is for calls about sessions and their transactions. It also reaches the nodes that get no other work from this node, but
	// may still serve their own clients: those with a hanging disk, slow ones, and those behind a broken link.
	SessionPeers *peer.Set
	// Calls answers the RPCs of other nodes, and Dialer sends this node's RPCs. Stranger is a second dialer, for nodes that may belong to
	// another cluster. It sends no cluster id, so such nodes do not reject its calls.
	Calls            *rpc.Service
	Dialer, Stranger *rpc.Dialer

	// Store holds this node's replicas. Graph is the wait-for graph of the locks on these replicas. Dist sends a batch to the leaseholder
	// of any range.
	Store *store.Store
	Graph *locktable.Graph
	Dist  *dist.Sender
	// Catalog returns nil until the node's SQL layer is open.
	Catalog func() *lease.Source
}

// Alone reports whether this is the only node of its cluster.
func (c *View) Alone() bool { return c.Registry.Alone() }

// SharesData reports whether this node stores data and the cluster has another node that does, so that leases could move there. Gateway
// nodes and decommissioned nodes do not count.
func (c *View) SharesData() bool {
	return c.StoresData && len(c.Peers.Others(func(s liveness.Status) bool { return !s.Gateway && s.State != liveness.Decommissioned })) > 0
}

// CutOff reports whether this node cannot reach a majority of the replicas of range 1, which holds the cluster's metadata. The node then
// usually cannot commit anything.
func (c *View) CutOff() bool {
	d := c.Store.FirstRange()
	if d == nil {
		return false
	}
	voters, alive := 0, 0
	for _, r := range d.Replicas {
		if r.Role != kv.Voter {
			continue
		}
		voters++
		if c.Store.Host().Liveness().StoreAlive(r.Store) {
			alive++
		}
	}
	return alive <= voters/2
}

// FirstLiveNode reports whether this node has the lowest id among the live nodes with data, as far as it can tell from heartbeats. Callers
// use it to choose one node for cluster-wide maintenance. It is false on a gateway node.
func (c *View) FirstLiveNode() bool {
	for _, s := range c.Registry.DataNodes() {
		if s.Alive && s.State != liveness.Decommissioned && s.Node < c.Identity.Node {
			return false
		}
	}
	return c.StoresData
}

// jobSilenceMax is how long a node may send no heartbeats before other nodes take over its jobs. It can be short, because a takeover from a
// node that is still alive only repeats some work.
const jobSilenceMax = 1500 * time.Millisecond

// SeemsLive reports whether another node is probably alive, judging by its recent heartbeats. The job runner uses it to decide whether to
// take over that node's jobs.
func (c *View) SeemsLive(node keys.NodeID) bool {
	all := c.Registry.Snapshot()
	i := slices.IndexFunc(all, func(s liveness.Status) bool { return s.Node == node })
	if i < 0 {
		// The registry does not know the node, so it has either just joined or been removed. Node ids grow in the order of joining. So an
		// id above all known ids belongs to a new node, which counts as alive.
		return len(all) > 0 && node > all[len(all)-1].Node
	}
	return all[i].Supports || all[i].Silent < jobSilenceMax
}

// DiskFull reports whether a live node has so little free disk space that its store accepts no new data (store.SpaceReserve).
func (c *View) DiskFull() bool {
	return slices.ContainsFunc(c.Registry.DataNodes(), func(s liveness.Status) bool {
		return s.Alive && s.Load.AvailableBytes < store.SpaceReserve(s.Load.CapacityBytes)
	})
}

var storeName = regexp.MustCompile(`\bs\d+\b`)

// WithNodeNames formats a value as text, and replaces each store name in it, such as s3, with the name of the store's node. The lower
// layers speak of stores, but operators know only nodes.
func (c *View) WithNodeNames(text any) string {
	return storeName.ReplaceAllStringFunc(fmt.Sprint(text), func(name string) string {
		id, _ := strconv.ParseUint(name[1:], 10, 32)
		if node, ok := c.Registry.StoreNode(keys.StoreID(id)); ok {
			return node.String()
		}
		return name
	})
}
