package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/placement"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/raftgroup/transport"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/clusterwatch"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/locks"
	"github.com/spanlite/spanlite/server/logfile"
	"github.com/spanlite/spanlite/server/login"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/server/retention"
	"github.com/spanlite/spanlite/server/roster"
	"github.com/spanlite/spanlite/server/schemalock"
	"github.com/spanlite/spanlite/server/upgrade"
	"github.com/spanlite/spanlite/server/wakeup"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/observe/audit"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/txn"
	"github.com/spanlite/spanlite/txn/locktable"
	"github.com/spanlite/spanlite/txn/participant"
)

// Node is a running node. Its methods are safe for concurrent use.
type Node struct {
	cfg         Config
	log         *slog.Logger
	folder      folder
	descriptors descriptors
	identity    storage.Identity
	clock       *hlc.Clock
	version     *clusterversion.Gate

	logs      // see events.go and audit.go
	security  // see certificates.go
	network   // listeners, and connections to other nodes
	storageKV // the layers from the disk to transactions
	sqlLayer  // the layers from the catalog to the clients
	telemetry // metrics and traces; see metrics.go
	lifecycle // start and stop
	diagnosis // see findings.go

	// The parts get their fields in the step of the start that opens the layers which they need.
	clockKeeper clock.Keeper
	peers       peer.Set
	prober      locks.Prober
	lockFinder  locks.Finder
	tableWaits  tableWaits
	witnesses   witnesses
	cluster     cluster
	admin       admin
	upgrader    upgrade.Upgrader
	backups     backupjob.Service
}

// logs has the parts of a node's log, and its audit log.
type logs struct {
	// loggers provides Node.log, and its variants that record no events.
	loggers *events.Log
	// journal stores the events. tally summarises the splits and moves of ranges.
	journal *events.Journal
	tally   *clusterwatch.Tally
	// watcher is set when the store is open.
	watcher atomic.Pointer[clusterwatch.Watcher]
	// audit is nil if there is no audit log.
	audit     *audit.Log
	auditFile *logfile.File
}

// security has what is needed to authenticate nodes and clients.
type security struct {
	// certs is nil without --certs-dir. joinTokens is nil if the node does not have the key of the authority.
	certs      *certificates
	joinTokens *joinTokens
	auth       atomic.Pointer[login.Authenticator]
	secrets    atomic.Pointer[secret.Keyring]
}

// network has the listeners of a node, the servers for them, and the connections to other nodes.
type network struct {
	listen, sqlListen, httpListen net.Listener

	grpc    *grpc.Server
	service *rpc.Service
	dialer  *rpc.Dialer
	// stranger names no cluster in its calls, so the nodes of all clusters answer it.
	stranger  *rpc.Dialer
	roster    *roster.Roster
	transport *transport.GRPC
	wire      *pgwire.Server
	http      *http.Server
	// pages has the HTTP pages of a node that is ready. Until then, clients get the text in waitsFor.
	pages    atomic.Pointer[http.Handler]
	waitsFor atomic.Pointer[string]
}

// storageKV has the layers below SQL, from the bottom up.
type storageKV struct {
	engine      *storage.Engine
	store       *store.Store
	retention   retention.Keeper
	raftMetrics *raftgroup.Metrics
	registry    *liveness.Registry
	graph       *locktable.Graph
	sender      lazySender
	dist        *dist.Sender
	db          *txn.DB
}

// sqlLayer has the SQL layers, from the bottom up.
type sqlLayer struct {
	// memory limits the memory of queries, including work for other nodes.
	memory *memory.Pool
	// tempBytes is the limit of the temporary files. It is 0 until SQL starts.
	tempBytes   atomic.Int64
	scans       *exec.RemoteScans
	catalog     *lease.Source
	schemaLocks atomic.Pointer[schemalock.Manager] // nil until SQL starts
	schema      *schemachange.Executor
	jobs        *job.Runner
	sql         *sql.Server
}

// lifecycle has the state for the start, the goroutines and the stop of a node.
type lifecycle struct {
	// ctx ends when the node stops. The goroutines in wg run until then.
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	// spawning makes sure that no goroutine is started after ctx has ended.
	spawning sync.Mutex
	// stage says which fields are set, so that calls of other nodes can use them.
	stage atomic.Int32

	// initialise is closed by 'spanlite init'. identified is closed when the node knows its id. admitted has the nodes of the
	// cluster at the time when this node joined it.
	initialise, identified chan struct{}
	initOnce               sync.Once
	admitted               []liveness.Record

	// reloaded is the configuration after the last call of Reload, or nil.
	reloaded atomic.Pointer[Config]

	ready    atomic.Bool
	draining atomic.Bool
	// drained is closed when the drain is complete.
	drained chan struct{}

	failure chan error
	// abortStart makes Start return an error. It does nothing during a restore.
	abortStart context.CancelCauseFunc

	stopOnce sync.Once
	stopErr  error
}

// The stages of the start, with the fields that each sets.
const (
	stageStore int32 = 1 + iota // identity, registry, graph, store, dist
	stageSQL                    // db, catalog, sql
)

// lazySender is a kv.Sender that can be passed on before its target exists.
type lazySender struct{ s atomic.Pointer[dist.Sender] }

// Send implements kv.Sender.
func (l *lazySender) Send(ctx context.Context, b *kv.Batch) error {
	s := l.s.Load()
	if s == nil {
		return errors.New("server: node is starting")
	}
	return s.Send(ctx, b)
}

// Start starts a node. It returns when the node serves SQL. If the node has join addresses, it first waits until its cluster is
// initialised. ctx limits only the start. If the error is ErrRestart, the caller must call Start again.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	limitsHistory := cfg.GCTTL == 0 && cfg.StoreDir == "" && cfg.FS == nil && cfg.ListenAddr == noSocket
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	n := newNode(cfg)
	ctx, n.abortStart = context.WithCancelCause(ctx)
	defer n.abortStart(nil)
	if err := n.start(ctx); err != nil {
		if errors.Is(err, context.Canceled) {
			err = cmp.Or(context.Cause(ctx), err)
		}
		n.cancel()
		return nil, errors.Join(n.withRemedy(err), n.Stop())
	}
	if limitsHistory {
		n.spawn(func(ctx context.Context) {
			n.retention.Run(ctx, n.store, n.engine, n.sql.Activities, func(err error) {
				n.log.Info("old versions cannot be removed now; the node tries again when its store has grown", "error", err)
			})
		})
	}
	n.ready.Store(true)
	return n, nil
}

func newNode(cfg Config) *Node {
	n := &Node{cfg: cfg, descriptors: shareDescriptors(descriptorLimit())}
	n.failure, n.initialise, n.identified = make(chan error, 1), make(chan struct{}), make(chan struct{})
	n.abortStart = func(error) {}
	n.drained = make(chan struct{})
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.openLog()
	n.folder.log = n.log
	n.cpuWatch.Observe(time.Now(), 0, 0) // the process has just started
	n.cluster.stage, n.cluster.storageKV, n.cluster.sqlLayer = &n.stage, &n.storageKV, &n.sqlLayer
	n.admin = admin{cluster: &n.cluster, node: n, ready: &n.ready, draining: &n.draining, connections: func() int { return n.wire.Connections() }}
	return n
}

func (n *Node) start(ctx context.Context) error {
	for _, step := range []func(context.Context) error{
		n.openListeners, n.openCertificates, n.greetClients, n.openEngine, n.serveRPC, n.resume, n.openClock, n.identify,
		n.openTracer, n.openStore, n.fork, n.startWatcher, n.watchMembership, n.joinCluster, n.upgrader.Resume, n.openSQL, n.recordHistory,
		n.admitClients, n.startJournal,
	} {
		if err := step(ctx); err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// openListeners opens the sockets.
func (n *Node) openListeners(context.Context) error {
	d := &n.descriptors
	if n.cfg.MaxConnections > d.sql {
		n.log.Warn("the limit of open files permits fewer SQL connections than --max-connections; raise it with ulimit -n or LimitNOFILE", "wanted", n.cfg.MaxConnections, "allowed", d.sql)
		n.cfg.MaxConnections = d.sql
	}
	for _, l := range []struct {
		flag, addr string
		to         *net.Listener
		openMax    int
		turns      *turns
	}{
		{"--listen-addr", n.cfg.ListenAddr, &n.listen, d.nodes, nil},
		{"--sql-addr", n.cfg.SQLAddr, &n.sqlListen, n.cfg.MaxConnections + d.pending, new(turns)},
		{"--http-addr", n.cfg.HTTPAddr, &n.httpListen, d.web, nil},
	} {
		if l.addr == "" || l.addr == noSocket {
			continue
		}
		s, err := n.cfg.Network.Listen(l.addr)
		if err != nil {
			return fmt.Errorf("%s=%s: %w", l.flag, l.addr, err)
		}
		if _, ok := s.(*net.TCPListener); ok {
			s = newBoundedListener(s, l.openMax, l.turns, n.log)
		}
		*l.to = s
	}
	return nil
}

// openEngine opens the folder and the engine, and creates the clock.
func (n *Node) openEngine(context.Context) error {
	n.folder.fs, n.folder.dir = n.cfg.FS, n.cfg.StoreDir
	opts := storage.Options{
		CacheBytes: n.cfg.CacheBytes, NoRowCache: n.cfg.NoRowCache, MaxOpenFiles: n.descriptors.tables, MaxVersion: n.cfg.MaxVersion, Log: n.log,
	}
	switch {
	case n.folder.fs == nil && n.folder.dir == "":
		n.folder.fs, n.folder.dir = vfs.NewMem(), "store"
		opts.CacheBytes, opts.MemTableBytes = min(n.cfg.CacheBytes, 16<<20), 16<<20
	case n.folder.fs == nil:
		n.folder.fs = diskFS
	case n.folder.dir == "":
		n.folder.dir = "store"
	}
	if n.cfg.FS != nil {
		opts.MemTableBytes = 16 << 20
		opts.BulkBytes = 4 << 10 // tests have little data
	}
	if err := makeDir(n.folder.fs, n.folder.dir); err != nil {
		return fmt.Errorf("--store=%s: %w", n.folder.dir, err)
	}
	if len(n.cfg.Join) == 0 {
		n.cfg.Join = readJoinFile(n.folder.fs, n.folder.dir)
	}
	if err := n.folder.makeRoom(); err != nil {
		return err
	}
	if n.folder.onDisk() {
		if err := n.folder.makePrivate(); err != nil {
			return fmt.Errorf("--store=%s: %w", n.folder.dir, err)
		}
	}
	if _, err := n.folder.fs.Stat(n.folder.fs.PathJoin(n.folder.dir, restoringFile)); err == nil {
		return fmt.Errorf("--store=%s: %w", n.folder.dir, errRestoring)
	}
	opts.FS, opts.Dir = n.folder.fs, n.folder.fs.PathJoin(n.folder.dir, "state")
	opts.Events = n.engineEvents()
	engine, err := storage.Open(opts)
	if err != nil {
		return fmt.Errorf("--store=%s: %w", n.folder.dir, err)
	}
	n.engine, n.version = engine, engine.ClusterVersion()
	if id, ok, _ := engine.Identity(); ok { // identify reports an error
		n.nameInLog(id.Node)
	}
	n.clock = hlc.NewClock(n.cfg.clockSource(), 0)
	n.clock.KeepSteady()
	n.clock.SetTime(n.cfg.Time)
	if n.folder.onDisk() {
		n.spawn(n.folder.keepBallast)
		n.spawn(n.folder.watchFreeSpace)
	}
	return nil
}

func (n *Node) openCertificates(context.Context) (err error) {
	if n.cfg.CertsDir != "" {
		n.certs, err = openCertificates(n.cfg.CertsDir, "node", n.log)
	}
	return err
}

// serveRPC starts the server for other nodes.
func (n *Node) serveRPC(context.Context) error {
	var clientCreds credentials.TransportCredentials
	opts := rpc.ServerOptions()
	if n.certs != nil {
		opts = append(opts, grpc.Creds(n.answererCredentials()))
		clientCreds = newCallerCredentials(n.certs.nodeClient)
	}
	n.memory = memory.NewPool(n.cfg.SQLMemoryBytes)
	n.scans = exec.NewRemoteScans(n.cfg.registry(), n.memory, n.log)
	n.stranger = anonymousDialer(n.cfg.Network, clientCreds)
	n.roster = roster.New(roster.Config{FS: n.folder.fs, Dir: n.folder.dir, Join: n.joinAddrs(), Send: n.stranger.CallAddr, Met: n.cluster.met, Log: n.log})
	n.service = rpc.NewService(rpc.ServiceConfig{Clock: n.clock, Ticket: n.roster.NodeTicket, Codec: n.scans.Codec()})
	n.registerCalls()
	n.transport = transport.NewGRPC(transport.GRPCConfig{
		Clock: n.clock, Credentials: clientCreds, Dial: n.cfg.Network.Dial,
		Resolve: n.roster.StoreAddr, Ticket: n.roster.StoreTicket,
	})
	n.dialer = rpc.NewDialer(rpc.Config{
		Clock: n.clock, Credentials: clientCreds, Dial: dialSocket(n.cfg.Network), Codec: n.scans.Codec(),
		Identity: func() storage.Identity { return n.identity }, Silent: n.cluster.silent, Impaired: n.cluster.impaired, Nodes: n.cluster.otherNodes,
		Resolve: n.roster.NodeAddr, Ticket: n.roster.NodeTicket,
	})
	n.service.Handle(rpc.CallRelay, n.dialer.Relay)
	n.grpc = grpc.NewServer(opts...)
	n.service.Register(n.grpc)
	n.transport.Register(n.grpc)
	if n.listen != nil {
		n.wg.Go(func() {
			if err := n.grpc.Serve(n.listen); err != nil && n.ctx.Err() == nil {
				n.fatal(fmt.Errorf("serve nodes: %w", err))
			}
		})
	}
	return nil
}

// openClock starts the clock above all timestamps that the node has used before.
func (n *Node) openClock(ctx context.Context) error {
	known, err := n.clusterAddrs()
	if err != nil {
		return fmt.Errorf("--store=%s: %w", n.folder.dir, err)
	}
	n.clockKeeper = clock.Keeper{
		Clock: n.clock, MaxOffset: n.cfg.MaxOffset, FS: n.folder.fs, Dir: n.folder.dir, DiskWatch: &n.diskWatch, Engine: n.engine, Dialer: n.dialer,
		Log: n.log, Known: known, Joins: len(n.cfg.Join) > 0, WaitFor: n.waitFor, RebuildCommand: n.rebuildCommand,
	}
	if err := n.clockKeeper.Open(ctx); err != nil {
		return err
	}
	n.wg.Go(func() {
		if err := n.clockKeeper.KeepBound(n.ctx); err != nil {
			n.fatal(err)
		}
	})
	return nil
}

// openStore opens the replicas and the routing of batches.
func (n *Node) openStore(context.Context) error {
	var err error
	n.registry, err = liveness.NewRegistry(liveness.Config{
		Self: n.identity.Node, Clock: n.clock, Engine: n.engine, Changed: n.nodesChanged, Heard: n.roster.Heard,
	})
	if err != nil {
		return err
	}
	n.peers = peer.Set{Self: n.identity.Node, Registry: n.registry, Send: n.dialer.Call}
	for _, r := range n.admitted { // the node that has admitted this one has just heard them
		if r.Node != n.identity.Node {
			n.registry.Observe(&liveness.Gossip{Record: r})
		}
	}
	n.nodesChanged() // sets the clock's maximum offset before the store is opened
	n.graph = locktable.NewGraph(locktable.GraphConfig{
		Node: n.identity.Node, Prober: &n.prober, MaxLocks: int(memoryShare(8, 64<<20) / locktable.LockBytes),
		TableLocks: catalog.DescriptorSpan(), Time: n.cfg.Time,
	})
	n.prober = locks.Prober{Requests: new(locks.Requests), Peers: &n.peers, Graph: n.graph, Spawn: n.spawn}
	n.tableWaits.graph = n.graph
	n.lockFinder = locks.Finder{Peers: &n.peers, Local: n.cluster.heldLocks, Spawn: n.spawn}
	inMemory := n.cfg.StoreDir == "" || n.cfg.FS != nil
	n.raftMetrics = new(raftgroup.Metrics)
	raft := raftgroup.Config{
		FS: n.folder.fs, Dir: n.folder.fs.PathJoin(n.folder.dir, "log"), SnapshotDir: n.folder.fs.PathJoin(n.folder.dir, "snapshots"), Metrics: n.raftMetrics,
		Timing: raftgroup.Timing{SupportDuration: supportDuration(n.cfg.MaxOffset), SupportInterval: supportInterval},
		Events: n.raftEvents(),
	}
	if inMemory {
		raft.SegmentSize, raft.CacheBytes = 1<<20, 2<<20
		if n.cfg.FS == nil {
			raft.MaxLogBytes = 12 << 20 // each truncation flushes the engine, and every few flushes rewrite a small store
		}
	} else if capacity, _ := diskSpace(n.folder.dir); capacity > 0 && capacity < 4<<30 {
		raft.SegmentSize = max(1<<20, capacity/64) // use a small log on a small disk
	}
	raft.SegmentSize = cmp.Or(n.cfg.LogSegmentBytes, raft.SegmentSize)
	if n.listen != nil {
		n.transport.Identify(n.identity.Store)
		raft.Transport = n.transport
	}
	disk := n.cfg.disk
	if disk == nil && !inMemory {
		disk = func() (capacity, available int64) { return diskSpace(n.folder.dir) }
	}
	n.retention.TTL, n.retention.Now = n.cfg.GCTTL, n.cfg.Time.Now
	n.store, err = store.Open(store.Config{
		Engine: n.engine, Clock: n.clock, Raft: raft, Registry: n.registry, Record: n.record(), Mark: n.clockKeeper.Mark,
		NewParticipant: participant.Factory(participant.Config{
			Graph: n.graph, Sender: &n.sender, Coordinator: n.cluster.coordinatorState, FindLocks: n.lockFinder.Find,
			Unordered: isCatalogKey, InOrder: catalog.InOrder,
		}),
		RangeMaxBytes:       n.cfg.RangeMaxBytes,
		GCTTL:               n.retention.GCTTL,
		ScanInterval:        min(max(n.cfg.GCTTL, time.Minute), 10*time.Minute), // a short TTL is meant to free space soon
		ConsistencyInterval: consistencyInterval,
		Protected:           n.protected,
		Disk:                disk,
		Essential:           isEssentialKey,
		Unmetered:           catalog.SystemSpan(catalog.SysHistory),
		Placement:           placement.Config{TimeUntilDead: n.cfg.TimeUntilStoreDead},
		Policies:            n.cluster.Policies,
		Events:              n.storeEvents(),
	})
	if err != nil {
		return fmt.Errorf("--store=%s: %w", n.folder.dir, err)
	}
	n.registry.SetStoreAlive(n.store.Host().Liveness().StoreAlive)
	local, remote := traced(n.tracer, n.store, n.dialer)
	n.dist = dist.New(dist.Config{
		Clock: n.clock, LocalStore: n.identity.Store, Local: local, LocalFirstRange: n.store.FirstRange,
		Transport: n.prober.Requests.Transport(remote), Nodes: n.registry.Nodes, Distance: n.registry.Distance,
	})
	n.sender.s.Store(n.dist)
	n.connectParts()
	n.stage.Store(stageStore)
	n.registry.Seed(n.roster.Records()) // from now on, cluster.met does this
	n.service.SetStore(local)
	return n.store.Start(store.Cluster{Sender: n.dist, Learn: n.dist.Learn, Peers: n.dialer})
}

// connectParts gives the parts of the node the layers up to the store.
func (n *Node) connectParts() {
	c := &n.cluster
	c.identity, c.cfg, c.clock, c.journal, c.peers, c.dialer = n.identity, &n.cfg, n.clock, n.journal, &n.peers, n.dialer
	c.roster, c.wakeups = n.roster, wakeup.New(&n.peers)
	n.witnesses = witnesses{peers: &n.peers, store: n.store, self: n.identity.Store, clock: n.clock}
	n.upgrader = upgrade.Upgrader{
		Release: release, Supported: n.cfg.MaxVersion, Engine: n.engine, Peers: &n.peers, Sender: n.dist, Log: n.log, Spawn: n.spawn,
		Finalized: func(v clusterversion.Version) {
			n.commonLog().Info("the upgrade is finalised: new features are on, and nodes cannot go back to the earlier release",
				events.About(events.Upgrade, "cluster"), "cluster_version", v)
			n.journal.Wake()
			n.store.ClusterChanged()
		},
	}
}

// consistencyInterval is the time between two comparisons of a range's replicas.
const consistencyInterval = 24 * time.Hour

// record returns the record with which this node describes itself to others.
func (n *Node) record() liveness.Record {
	locality, _ := liveness.ParseLocality(n.cfg.Locality) // Config.Validate has checked it
	r := liveness.Record{
		Node: n.identity.Node, Store: n.identity.Store, Locality: locality, State: liveness.Live,
		Version: release, StartedMicros: n.clock.Physical(),
	}
	if n.listen != nil {
		r.Addr = n.advertised()
	}
	r.SQLAddr, r.HTTPAddr = n.SQLAddr(), n.announced(n.httpListen, n.cfg.HTTPAddr)
	return r
}

func (n *Node) advertised() string {
	if n.cfg.AdvertiseAddr != "" {
		return n.cfg.AdvertiseAddr
	}
	return reachable(n.listen, n.cfg.ListenAddr)
}

// nodesChanged is called when the nodes or their states have changed.
func (n *Node) nodesChanged() {
	if n.registry == nil {
		return
	}
	if len(n.registry.Nodes()) > 1 {
		n.clock.SetMaxOffset(n.cfg.MaxOffset)
	}
	if n.store != nil {
		n.store.ClusterChanged()
	}
	if w := n.watcher.Load(); w != nil {
		w.NodesChanged()
	}
	n.journal.Wake()
}

// joinCluster writes the record of this node. This needs range 1.
func (n *Node) joinCluster(ctx context.Context) error {
	n.waitFor("The node waits for the rest of its cluster: most of the nodes have to run.")
	for {
		err := n.registry.Register(ctx, n.dist, n.record())
		if err == nil {
			break
		}
		if errors.Is(err, liveness.ErrDecommissioned) {
			return err
		}
		remedy := "start the other nodes"
		if slices.ContainsFunc(n.registry.Nodes(), n.roster.Unfound) {
			remedy = "this node has a new address, so start the other nodes and name them in --join"
		}
		n.log.Warn("this node cannot start until a majority of the nodes runs and is reachable; "+remedy, "error", err)
		if err := kv.Sleep(ctx, joinInterval); err != nil {
			return err
		}
	}
	n.nodesChanged()
	n.wg.Go(func() { n.registry.Run(n.ctx, n.dist) })
	return nil
}

// maxTempBytes limits the default value of Config.TempBytes.
const maxTempBytes = 32 << 30

// tempSpace returns the space for temporary files of queries.
func (n *Node) tempSpace() (*exec.TempSpace, error) {
	dir := os.TempDir()
	if n.folder.onDisk() {
		dir = filepath.Join(n.folder.dir, "temp")
		if err := n.folder.fs.MkdirAll(dir, privateFolder); err != nil {
			return nil, fmt.Errorf("--store=%s: %w", n.folder.dir, err)
		}
	}
	limit := n.cfg.TempBytes
	if limit == 0 {
		limit = maxTempBytes
		if _, available := diskSpace(dir); available > 0 {
			limit = min(limit, available/4)
		}
	}
	n.tempBytes.Store(limit)
	return exec.NewTempSpace(dir, limit, n.descriptors.spill), nil
}

// openSQL opens the transaction layer and the SQL layer.
func (n *Node) openSQL(ctx context.Context) error {
	if err := n.openAudit(); err != nil {
		return err
	}
	if err := openSecrets(n); err != nil {
		return err
	}
	n.cluster.clocks = &clock.Rounds{Ask: n.cluster.askClocks, Go: n.spawn, Timeout: n.cfg.MaxOffset}
	// The catalog is loaded before any table of a user is read.
	rows := &branch.Sender{Next: n.dist, Clock: n.clock, Find: func(table uint32) *branch.Branch { return n.catalog.Snapshot().BranchOf(table) }}
	n.db = txn.NewDB(txn.Config{Sender: rows, Clock: n.clock, LatestClock: n.cluster.latestClock, Node: n.identity.Node, Logger: n.log})
	catalogDB := session.CatalogDB(n.db)
	schemaLocks := schemalock.New(n.ctx, schemalock.Config{
		Node: n.identity.Node, Clock: n.clock, DB: catalogDB, Logger: n.log, Spawn: n.spawn,
		Writers: func(database catalog.ID, generation uint64) []kv.TxnMeta {
			return n.sql.UnjournaledWriters(database, generation)
		},
		Serializable: func(database catalog.ID, before hlc.Timestamp) []kv.TxnMeta {
			return n.sql.SerializableWriters(database, before)
		},
		Call: n.prober.Requests.Calls(n.dialer.Call), AddLive: n.peers.AddLive, Silent: n.cluster.silent, Waits: &n.tableWaits,
	})
	n.schemaLocks.Store(schemaLocks)
	var err error
	n.catalog, err = lease.Open(ctx, lease.Config{
		DB: catalogDB, Node: n.identity.Node, Virtual: system.NewSchemas(n.clusterViews()...), Logger: n.log,
		Alone:    n.alone,
		Acquired: schemaLocks.Acquired, Witnesses: &n.witnesses,
	})
	if err != nil {
		return err
	}
	schemaLocks.SetCatalog(n.catalog)
	temp, err := n.tempSpace()
	if err != nil {
		return err
	}
	registry := n.cfg.registry()
	dictionaries := lexicon.NewLibrary(catalogDB, n.cfg.DictionaryDir)
	n.schema = schemachange.New(change.Config{
		DB: catalogDB, Source: n.catalog, Registry: registry, Parser: query.CatalogParser(), CheckProcedure: query.CheckProcedure,
		Postgres: query.PostgresNames{}, Present: n.db.Present, Peers: schemaLocks, Placer: &n.cluster, Logger: n.log,
		GCTTL: n.cfg.GCTTL, Dictionaries: dictionaries, Extensions: control.Folder(n.cfg.ExtensionDir), Memory: n.schemaAccount,
		Clock: n.clock, VectorBytes: n.cfg.SQLMemoryBytes / 2, JobMemory: n.jobMemory,
		Start: job.Start{Culprit: job.Culprit(n.cfg.LastCrash), PauseAll: n.cfg.PauseJobs},
	})
	n.jobs = n.newJobRunner()
	rehearse, err := rehearser(&n.folder)
	if err != nil {
		return err
	}
	n.backups = backupjob.Service{
		Cluster: n.ClusterID(), Release: release, Format: n.engine.Format, Clock: n.clock, Sender: n.dist, DB: catalogDB, Peers: &n.peers,
		Ranges: n.cluster.backupRanges, Jobs: n.jobs, Schema: n.schema.Node, Rehearse: rehearse, Buckets: n.cfg.Buckets, Log: n.log,
		Recovered: n.identity.Cluster.SameFamily,
	}
	n.sql = sql.NewServer(sql.Config{
		DB: n.db, Catalog: n.catalog, Registry: registry, Schema: n.schema, Jobs: n.jobs, Node: n.identity.Node,
		Memory: n.memory, PostingBytes: n.cfg.SQLMemoryBytes / 16, Scans: n.scans, PauseStatistics: n.cfg.PauseJobs,
		Version: release, Temp: temp, MaxConnections: n.cfg.MaxConnections, Settings: n.cfg.settings(),
		GCTTL: n.cfg.GCTTL, Cluster: &n.cluster, Logger: n.log, StatementLog: n.loggers.Verbatim(), Audit: n.audit, Backups: &n.backups,
		Waits: &n.tableWaits, Changefeeds: n.changefeeds(), Tracer: n.tracer, Dictionaries: dictionaries,
		BeforeCommit: n.cfg.BeforeCommit, ClockSkew: n.cfg.ClockSkew,
		AwaitWriters: schemaLocks.AwaitWriters, AwaitSerializable: schemaLocks.AwaitSerializable,
		ClusterID: binary.BigEndian.Uint64(n.identity.Cluster[:]) >> 1, // some clients read it as a signed number
	})
	n.tableWaits.sessions = n.sql
	n.openMetrics()
	schemaLocks.Serve()
	n.spawn(n.sql.KeepJournals)
	n.stage.Store(stageSQL)
	n.jobs.Serve(n.jobWorkers())
	if n.cfg.Time != nil {
		followSkips(n)
	}
	return nil
}

// isCatalogKey reports whether a key belongs to a system table that describes the cluster. The journal of changes has the data of
// users.
func isCatalogKey(k keys.Key) bool { return catalog.IsSystemKey(k) && !journal.Contains(k) }

// isEssentialKey reports whether a key may be written in the reserve of a disk.
func isEssentialKey(k keys.Key) bool {
	return isCatalogKey(k) || journal.Contains(k) && journal.OnlyRemoves(k)
}

// spawn runs f on a goroutine for which Stop waits. It does nothing if the node is already stopping.
func (n *Node) spawn(f func(ctx context.Context)) {
	n.spawning.Lock()
	defer n.spawning.Unlock()
	if n.ctx.Err() == nil {
		n.wg.Go(func() { f(n.ctx) })
	}
}

// fatal reports an error after which the node must stop. It also ends a start in progress.
func (n *Node) fatal(err error) {
	n.abortStart(err)
	n.sayFarewell(err)
	err = n.withRemedy(err)
	n.log.Error("this node ends because of an error; start it again when the cause is removed", events.About(events.Node, nil), "error", err)
	if n.cfg.FlushLog != nil {
		n.cfg.FlushLog() // the caller may panic next
	}
	n.end(err)
}

// end makes the owner of the node stop it, whether or not Start has returned.
func (n *Node) end(cause error) {
	n.abortStart(cause)
	select {
	case n.failure <- cause:
	default:
	}
}

// Fatal returns a channel with the error after which the process must end without flushing anything. The exception is ErrRestart.
func (n *Node) Fatal() <-chan error { return n.failure }

// ID returns the node's id.
func (n *Node) ID() uint32 { return uint32(n.identity.Node) }

// ClusterID returns the id of the cluster.
func (n *Node) ClusterID() string { return n.identity.Cluster.String() }

// ClusterName returns the name of the cluster.
func (n *Node) ClusterName() string { return n.identity.ClusterName() }

// SQL returns the SQL layer, for embedding.
func (n *Node) SQL() *sql.Server { return n.sql }

// Wire returns the server for client connections, for embedding.
func (n *Node) Wire() *pgwire.Server { return n.wire }

// ListenAddr returns the address for other nodes, or "" if there is none.
func (n *Node) ListenAddr() string { return reachable(n.listen, n.cfg.ListenAddr) }

// SQLAddr returns the address of the SQL listener, or "" if there is none.
func (n *Node) SQLAddr() string { return n.announced(n.sqlListen, n.cfg.SQLAddr) }

// URL returns the URL with which a client connects as root.
func (n *Node) URL() string {
	mode := "disable"
	if n.cfg.CertsDir != "" {
		mode = "verify-full"
	}
	return fmt.Sprintf("postgresql://%s@%s/%s?sslmode=%s", sql.RootUser, n.SQLAddr(), sql.DefaultDatabase, mode)
}

// ConsoleURL returns the address of the console, or "" if there is none.
func (n *Node) ConsoleURL() string {
	if n.httpListen == nil || n.cfg.Console == nil {
		return ""
	}
	scheme := "http"
	if n.cfg.CertsDir != "" {
		scheme = "https"
	}
	return scheme + "://" + n.announced(n.httpListen, n.cfg.HTTPAddr) + "/"
}

// supportDuration returns how long a store's promise of support lasts (raftgroup.Config). A lease lasts as long, but it is not
// used during its last maxOffset (package replica, "Real time").
func supportDuration(maxOffset time.Duration) time.Duration {
	return max(1200*time.Millisecond, 950*time.Millisecond+maxOffset)
}

// supportInterval is the time between two renewals of support. It does not depend on maxOffset, so the usable time of a lease is
// always the same.
const supportInterval = 200 * time.Millisecond

// ClusterVersion returns the cluster version that the node uses.
func (n *Node) ClusterVersion() clusterversion.Version { return n.version.Version() }

// FinalizeUpgrade calls upgrade.Upgrader.Finalize.
func (n *Node) FinalizeUpgrade(ctx context.Context) error { return n.upgrader.Finalize(ctx) }

// Policies returns the placement policies, or nil while they are unknown.
func (n *Node) Policies() *placement.Policies { return n.cluster.Policies() }
