package server

import (
	"cmp"
	"context"
	"time"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/placement"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/kv/timesync"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/internal/locks"
	"github.com/spanlite/spanlite/server/internal/machine"
	"github.com/spanlite/spanlite/server/internal/membership"
	"github.com/spanlite/spanlite/server/internal/nodelog"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/internal/policies"
	"github.com/spanlite/spanlite/server/internal/retention"
	"github.com/spanlite/spanlite/server/internal/sqllayer"
	"github.com/spanlite/spanlite/server/internal/witness"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/server/tracing"
	"github.com/spanlite/spanlite/server/upgrade"
	"github.com/spanlite/spanlite/server/version"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/remote"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/txn/locktable"
	"github.com/spanlite/spanlite/txn/participant"
)

// kvLayer holds this node's part of the distributed key-value store, and its view of the other nodes. It opens without the SQL layer and
// without a quorum.
type kvLayer struct {
	*topology.View
	proc *process
	disk *disk
	net  *network

	member   *membership.Member
	policies *policies.Source
	reporter nodelog.Reporter
	prober   locks.Prober
	// backend executes key-value batches on the local store. It also records traces if tracing is on.
	backend     rpc.Backend
	raftMetrics *raftgroup.Metrics
	retention   retention.Keeper
	witnesses   *witness.Set
	upgrader    upgrade.Upgrader
}

// openKV opens the node's replicas, and the sender that routes batches to leaseholders. Other nodes can reach the replicas only after
// kvLayer.start.
func openKV(nw *network, tracer tracing.Tracer) (_ *kvLayer, err error) {
	p := nw.proc
	c := &kvLayer{proc: p, disk: nw.disk, net: nw, View: &topology.View{
		Identity: nw.entry.Identity, StoresData: !p.traits.gateway, Clock: nw.disk.clock, Roster: nw.roster,
		Calls: nw.service, Dialer: nw.dialer, Stranger: nw.stranger, Catalog: p.upper.catalog,
	}}
	c.policies = policies.New(c.View, p.cfg.TimeUntilStoreDead)
	c.member = &membership.Member{State: p.State, Cluster: c.View, Log: p.log, Record: nw.record, End: p.end, Fatal: p.fatal, Restart: func() { p.restart(nil) }}
	c.reporter = p.reporter()
	c.reporter.Cluster, c.reporter.Withdrawn, c.reporter.Started = c.View, nw.dialer.Suspect, func() bool { return p.upper.kv.Load() != nil }
	c.Time = newSynchronizer(c)
	c.Registry, err = liveness.NewRegistry(liveness.Config{
		Self: c.Identity.Node, Clock: c.Clock, Engine: c.disk.engine, Changed: c.nodesChanged, Removed: c.forget, Heard: nw.roster.Heard,
	})
	if err != nil {
		return nil, err
	}
	c.Peers = &peer.Set{Self: c.Identity.Node, Registry: c.Registry, Send: c.Dialer.Call}
	c.SessionPeers = &peer.Set{Self: c.Identity.Node, Registry: c.Registry, Send: c.Dialer.CallUnfit, Silent: p.upper.silent}
	p.upper.peers.Store(c.Peers)
	for _, r := range nw.entry.Admitted { // the node that has admitted this one has just heard them
		if r.Node != c.Identity.Node {
			c.Registry.Observe(&liveness.Gossip{Record: r})
		}
	}
	c.nodesChanged() // the clock must not be alone when the store is opened
	spanAfter := 0
	if p.cfg.FS != nil {
		spanAfter = 1 // tests have little data
	}
	c.Graph = locktable.NewGraph(locktable.GraphConfig{
		Node: c.Identity.Node, Prober: &c.prober, MaxLocks: int(lockMemory() / locktable.LockBytes),
		TableLocks: catalog.DescriptorSpan(), Time: p.cfg.Time, SpanAfter: spanAfter,
	})
	c.prober = locks.Prober{Requests: new(locks.Requests), Peers: c.Peers, Graph: c.Graph, Spawn: p.Spawn}
	finder := &locks.Finder{Peers: c.Peers, Local: p.upper.heldLocks, Spawn: p.Spawn}
	inMemory := p.cfg.StoreDir == "" || p.cfg.FS != nil
	c.raftMetrics = new(raftgroup.Metrics)
	disk := p.cfg.hooks.disk
	if disk == nil && !inMemory {
		disk = func() (capacity, available int64) { return machine.DiskSpace(p.folder.Dir) }
	}
	c.retention.TTL, c.retention.Now = p.cfg.GCTTL, c.Clock.Date
	c.Store, err = store.Open(store.Config{
		Engine: c.disk.engine, Clock: c.Clock, Raft: c.raftConfig(inMemory), Registry: c.Registry, Record: nw.record(), Mark: nw.clockKeeper.Mark,
		NewParticipant: participant.Factory(participant.Config{
			Graph: c.Graph, Sender: &p.upper, Coordinator: sqllayer.Coordinators{Cluster: c.View, Local: p.upper.sql.Load, Silent: p.upper.silent}.State, FindLocks: finder.Find,
			Spawn: p.Spawn, Unordered: isCatalogKey, InOrder: catalog.InOrder,
		}),
		Replica:             replica.Config{EagerReadLeases: p.cfg.Replication.EagerReadLeases},
		RangeMaxBytes:       p.cfg.RangeMaxBytes,
		GCTTL:               c.retention.GCTTL,
		SpanTTLs:            c.spanTTLs,
		ScanInterval:        min(max(p.cfg.GCTTL, time.Minute), 10*time.Minute), // a short TTL is meant to free space soon
		ConsistencyInterval: consistencyInterval,
		Protected:           c.protected,
		Disk:                disk,
		Essential:           isEssentialKey,
		Unmetered:           catalog.SystemSpan(catalog.SysHistory),
		Placement:           placement.Config{TimeUntilDead: p.cfg.TimeUntilStoreDead},
		Processors:          p.cfg.Processors,
		Borders:             c.policies.Borders,
		Policies:            c.policies.Current,
		Events:              c.reporter.Store(p.Context()),
	})
	if err != nil {
		return nil, p.folder.Wrap(err)
	}
	c.Registry.SetStoreAlive(c.Store.Host().Liveness().StoreAlive)
	local, remote := traced(tracer, c.Store, sqllayer.PriorityTransport{Transport: c.Dialer, Local: p.upper.sql.Load})
	c.Dist = dist.New(dist.Config{
		Clock: c.Clock, LocalStore: c.Identity.Store, Local: local, Followers: c.Store.ReadLeases(), LocalFirstRange: c.Store.FirstRange,
		Transport: c.prober.Requests.Transport(remote), Nodes: c.Registry.Nodes, Distance: c.Registry.Distance, Together: true,
	})
	c.backend = local
	c.upgrader = upgrade.Upgrader{
		Release: version.Release, Supported: p.cfg.MaxVersion, Engine: c.disk.engine, Peers: c.Peers, Sender: c.Dist, Log: p.log, Spawn: p.Spawn,
		Finalized: func(v clusterversion.Version) {
			p.logs.Common().Info("the upgrade is finalised: new features are on, and nodes cannot go back to the earlier release",
				events.About(events.Upgrade, "cluster"), "cluster_version", v)
			p.logs.Journal.Wake()
			c.Store.ClusterChanged()
		},
	}
	return c, nil
}

// start starts the store, and makes it reachable for other nodes and for the components of this node that opened earlier.
func (c *kvLayer) start() error {
	p := c.proc
	p.upper.kv.Store(c)
	c.Registry.Seed(c.Roster.Records()) // from now on, upper.met does this
	peer.Handle(c.Calls, locks.CallProbe, c.prober.HandleProbe)
	peer.Handle(c.Calls, locks.CallVictim, c.prober.HandleVictim)
	peer.Handle(c.Calls, clock.Call, func(context.Context, peer.None) (hlc.Stamp, error) { return c.Clock.Stamp(), nil })
	peer.Handle(c.Calls, upgrade.Call, c.upgrader.HandleVersion)
	sqllayer.AnswerWaits(c.View)
	c.member.RegisterCalls()
	c.witnesses = witness.New(c.View)
	c.Calls.SetStore(sqllayer.PriorityBackend{Backend: c.backend, Scheduler: p.scheduler})
	if err := c.Store.Start(store.Cluster{Sender: c.Dist, Learn: c.Dist.Learn, Peers: c.Dialer, Transport: c.Dialer}); err != nil {
		return err
	}
	p.Spawn(c.Time.Run)
	if p.folder.Encrypted != nil {
		p.Spawn(p.folder.ConvertFiles)
		p.folder.Encrypted.SetKeyMissing(p.cfg.Encryption.keyMissing)
		p.Spawn(p.folder.WatchKey)
	}
	return nil
}

// join waits until the cluster has a quorum, and then registers this node by writing its row in the cluster's table of nodes (its liveness
// record). It also starts a goroutine that keeps this node's cached copy of that table up to date.
func (c *kvLayer) join(ctx context.Context) error {
	if err := c.member.Register(ctx); err != nil {
		return err
	}
	c.nodesChanged()
	c.proc.Spawn(func(ctx context.Context) { c.Registry.Run(ctx, c.Dist) })
	return nil
}

// nodesChanged informs the clock synchronizer, the store and the log that the set of nodes, or the state of a node, has changed.
func (c *kvLayer) nodesChanged() {
	if c.Registry == nil {
		return
	}
	if len(c.Registry.Nodes()) > 1 {
		c.Time.Share()
	}
	if c.Store != nil {
		c.Store.ClusterChanged()
	}
	c.proc.logs.NodesChanged()
}

// forget frees the heartbeat state and the Raft connection that this node keeps for another node. It is called when the cluster has removed
// that node, which is a SQL-only gateway node. It implements liveness.Config.Removed.
func (c *kvLayer) forget(rec liveness.Record) {
	if rec.Gateway {
		c.Store.Host().Liveness().ForgetStore(rec.Store)
		c.net.transport.Forget(rec.Store)
	}
}

// remoteNetwork returns the functions with which a session finds another node to run a statement, and sends the statement there.
func (c *kvLayer) remoteNetwork() remote.Network {
	network := remote.Network{Leaseholder: c.StatementNode, Replicas: c.Dist.Replicas}
	if c.proc.sockets.Nodes != nil {
		network.Exchange = c.prober.Requests.Exchanges(c.Dialer.Exchange)
	}
	return network
}

func (c *kvLayer) raftConfig(inMemory bool) raftgroup.Config {
	f := c.proc.folder
	raft := raftgroup.Config{
		FS: f.Data, Dir: f.Path("log"), SnapshotDir: f.Path("snapshots"), Metrics: c.raftMetrics,
		SupportDuration: supportDuration, SupportInterval: supportInterval,
		Events: c.reporter.Raft(), LivenessPayload: c.Time.Reading, OnLivenessPayload: c.Time.Receive, Backlog: c.proc.cfg.Processors.Backlog,
	}
	if inMemory {
		raft.SegmentSize, raft.CacheBytes = 1<<20, 2<<20
		if c.proc.cfg.FS == nil {
			raft.MaxLogBytes = 12 << 20 // each truncation flushes the engine, and every few flushes rewrite a small store
		}
	} else if capacity, _ := machine.DiskSpace(f.Dir); capacity > 0 && capacity < 4<<30 {
		raft.SegmentSize = max(1<<20, capacity/64) // use a small log on a small disk
	}
	raft.SegmentSize = cmp.Or(c.proc.cfg.Replication.LogSegmentBytes, raft.SegmentSize)
	if c.proc.sockets.Nodes != nil {
		c.net.transport.Identify(c.Identity.Store)
		raft.Transport = c.net.transport
	}
	return raft
}

// consistencyInterval is the time between two consistency checks of a range, which compare the data of its replicas.
const consistencyInterval = 24 * time.Hour

// isCatalogKey reports whether a key belongs to a system table that holds metadata. The change log of logical replication (package journal)
// does not count, because this system table holds user data.
func isCatalogKey(k keys.Key) bool { return catalog.IsSystemKey(k) && !journal.Contains(k) }

// isEssentialKey reports whether a key may be written even when the disk is nearly full. Users need these writes to delete data and so free
// space. They are the writes to the catalog, and the entries that record deletions in the change log of logical replication (package
// journal).
func isEssentialKey(k keys.Key) bool {
	return isCatalogKey(k) || journal.Contains(k) && journal.OnlyRemoves(k)
}

// Stores detect failures with heartbeats (store liveness). In reply to a heartbeat, a store promises to consider the sender alive for
// supportDuration. The sender renews this promise every supportInterval. Package timesync relies on both values.
const (
	supportDuration = 1100 * time.Millisecond
	supportInterval = 200 * time.Millisecond
)

// newSynchronizer returns the component that synchronizes this node's clock with the cluster's time. The node's store is not open yet, so
// only the callbacks may use c.Store.
func newSynchronizer(c *kvLayer) *timesync.Synchronizer {
	return timesync.New(timesync.Config{
		Store: c.Identity.Store, Clock: c.Clock, Disk: &c.net.clockKeeper, Began: c.net.clockKeeper.LogEra,
		Send: func(to keys.StoreID) { c.Store.Host().Liveness().Notify(to) },
		View: func() timesync.View {
			v := timesync.View{Regions: map[keys.StoreID]string{c.Identity.Store: ""}, Ignored: map[keys.StoreID]bool{}}
			health := c.Store.Host().Liveness().Health()
			for _, r := range c.Registry.Records() {
				if r.State != liveness.Decommissioned {
					v.Regions[r.Store], v.Ignored[r.Store] = r.Locality.Region(), r.Gateway || health.Sick(r.Store)
				}
			}
			if r := c.Store.Replica(keys.MetaRangeID); r != nil {
				if l := r.Lease(); l.Held {
					v.First, v.Term, v.Until = r.Desc(), uint64(l.Term), l.Until
				}
			}
			return v
		},
	})
}
