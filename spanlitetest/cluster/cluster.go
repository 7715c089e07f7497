package cluster

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/jackc/pgx/v5"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster/network"
)

// Options configures a cluster. The zero value is three nodes without faults.
type Options struct {
	// Nodes is the number of nodes. Default 3.
	Nodes int
	// Seed determines the faults of InjectFaults, the delays of messages, and which unsynced data survives a crash.
	Seed uint64
	// Config changes the configuration of a node before each of its starts.
	Config func(node int, cfg *server.Config)
	// Fatal is called when a node reports a fatal error. By default, the test fails.
	Fatal func(node int, err error)
	// Logger receives the logs of the nodes. By default, they are discarded.
	Logger *slog.Logger
	// Trace receives a line for each write to the network, if it is not nil.
	Trace io.Writer
}

// Cluster has several nodes in this process, with the numbers 1 to Nodes. It is safe for concurrent use.
type Cluster struct {
	// Net has the faults of single links. HostName and ClientName return the names of its hosts.
	Net *network.Network

	opts   Options
	time   *tick.Clock
	client *pgx.ConnConfig
	nodes  []*member
	// ctx ends when the cluster closes.
	ctx    context.Context
	cancel context.CancelFunc
	// dying waits for crashed instances that have not ended yet.
	dying sync.WaitGroup
	// close runs stopAll once.
	close func() error
	logf  func(format string, args ...any)
	// reachable learns when the machine of a node starts and stops to refuse connections.
	reachable func(node int, reachable bool) error

	// mu guards the following fields.
	mu    sync.Mutex
	rng   *rand.Rand
	plan  plan
	pools []*sql.DB
	// copies counts the calls of Copy.
	copies int
}

// member is one node, including its restarts.
type member struct {
	clock clock
	// clients is the host of the node's clients.
	clients *network.Host
	// starting has an element while the node starts. It is not a mutex, because virtual time must pass for its waiters.
	starting chan struct{}

	// The following fields are guarded by Cluster.mu.
	fs   *vfs.MemFS
	disk *disk        // disk of the current instance
	node *server.Node // nil while the node is down
	host *network.Host
	stop context.CancelFunc // stops watching node
	// joins is true if the node needs --join, also if it is node 1, which has created the cluster. moves counts the calls of Move.
	joins bool
	moves int
}

// New starts a cluster and stops it at the end of the test. It returns when all data has its replicas, so that a cluster of
// three nodes survives the loss of any one.
func New(tb testing.TB, opts Options) *Cluster {
	tb.Helper()
	c := Start(tb, opts)
	if err := c.awaitReplicas(tb.Context()); err != nil {
		tb.Fatal(err)
	}
	return c
}

// Start is like New, but returns as soon as the nodes serve SQL. At first, only node 1 has the data.
func Start(tb testing.TB, opts Options) *Cluster {
	tb.Helper()
	if opts.Fatal == nil {
		opts.Fatal = func(node int, err error) { tb.Errorf("node %d: %v", node, err) }
	}
	c, err := newCluster(opts)
	if err != nil {
		tb.Fatal(err)
	}
	c.logf = tb.Logf
	tb.Cleanup(func() {
		if err := c.close(); err != nil {
			tb.Error(err)
		}
	})
	if err := c.start(context.Background()); err != nil {
		tb.Fatal(err)
	}
	return c
}

func newCluster(opts Options) (c *Cluster, err error) {
	if opts.Nodes < 0 {
		return nil, fmt.Errorf("cluster: Options.Nodes is %d", opts.Nodes)
	}
	opts.Nodes = cmp.Or(opts.Nodes, 3)
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	if opts.Fatal == nil {
		opts.Fatal = func(node int, err error) { opts.Logger.Error("a node has failed", "node", node, "error", err) }
	}
	c = &Cluster{
		Net: network.New(opts.Seed), opts: opts, time: tick.NewClock(), rng: rand.New(rand.NewPCG(opts.Seed, 0x6e6f6465)),
		logf: func(string, ...any) {}, reachable: func(int, bool) error { return nil },
	}
	if c.client, err = c.newClientConfig(); err != nil {
		return nil, err
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.close = sync.OnceValue(c.stopAll)
	c.Net.Trace(opts.Trace)
	for range opts.Nodes {
		c.addMember()
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context) error {
	for _, node := range c.all() {
		if err := c.Restart(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// retryPause is the time between two looks at something that sends no signal.
const retryPause = 20 * time.Millisecond

// awaitReplicas waits until each range has three replicas, or one on each node of a smaller cluster.
func (c *Cluster) awaitReplicas(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	admin := c.Node(1).Admin()
	defer admin.Close()
	for {
		ranges, err := admin.Ranges(ctx)
		ready := err == nil
		for _, r := range ranges {
			ready = ready && len(r.Replicas) >= min(3, c.Nodes())
		}
		if ready {
			return nil
		}
		if ended := kv.Sleep(ctx, retryPause); ended != nil {
			return fmt.Errorf("wait for replicas: %w", errors.Join(err, ended))
		}
	}
}

func (c *Cluster) addMember() {
	clients := c.Net.Host(ClientName(len(c.nodes) + 1))
	c.nodes = append(c.nodes, &member{clients: clients, starting: make(chan struct{}, 1), fs: vfs.NewCrashableMem()})
}

// member panics if the node does not exist.
func (c *Cluster) member(node int) *member {
	if node < 1 || node > len(c.nodes) {
		panic(fmt.Sprintf("cluster: there is no node %d, only 1 to %d", node, len(c.nodes)))
	}
	return c.nodes[node-1]
}

// all returns the numbers of all nodes.
func (c *Cluster) all() []int {
	nodes := make([]int, len(c.nodes))
	for i := range nodes {
		nodes[i] = i + 1
	}
	return nodes
}

// Add starts another node, which joins the cluster. No other goroutine may call methods of c meanwhile.
func (c *Cluster) Add(ctx context.Context) error {
	c.addMember()
	return c.Restart(ctx, len(c.nodes))
}

// HostName returns the name of a node's host in the network. The node's clients have another host, ClientName.
func HostName(node int) string { return fmt.Sprintf("n%d", node) }

// ClientName returns the name of the host of a node's clients.
func ClientName(node int) string { return fmt.Sprintf("client%d", node) }

func sqlAddr(node int) string { return HostName(node) + ":" + server.DefaultSQLPort }

// Nodes returns the number of nodes, running or not.
func (c *Cluster) Nodes() int { return len(c.nodes) }

// Node returns a node, or nil if it is down.
func (c *Cluster) Node(node int) *server.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.member(node).node
}

// Running returns the numbers of the running nodes.
func (c *Cluster) Running() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	var up []int
	for i, m := range c.nodes {
		if m.node != nil {
			up = append(up, i+1)
		}
	}
	return up
}

// config returns the part of the configuration that all processes share.
func (c *Cluster) config(fs vfs.FS, host *network.Host) server.Config {
	return server.Config{
		FS: fs, Network: host, Time: c.time, Clocks: new(clock),
		Insecure: true, CacheBytes: 4 << 20, SQLMemoryBytes: 64 << 20,
	}
}

var errRunning = errors.New("it is running")

// Restart starts a node that is down. It returns when the node serves SQL or ctx ends. Without a quorum, the node cannot start
// and stays down.
func (c *Cluster) Restart(ctx context.Context, node int) error {
	m := c.member(node)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	select {
	case m.starting <- struct{}{}:
		defer func() { <-m.starting }()
	case <-ctx.Done():
		return fmt.Errorf("start node %d: %w", node, ctx.Err())
	}
	c.mu.Lock()
	if m.node != nil {
		c.mu.Unlock()
		return fmt.Errorf("start node %d: %w", node, errRunning)
	}
	host := c.Net.Host(HostName(node))
	m.disk = new(disk)
	cfg := c.config(errorfs.Wrap(m.fs, m.disk), host)
	cfg.ListenAddr, cfg.SQLAddr, cfg.Clocks, cfg.Logger = c.listenAddrLocked(node), sqlAddr(node), &m.clock, c.opts.Logger.With("process", node)
	cfg.BeforeCommit.Idle = c.plansNoFault
	cfg.BeforeCommit.Run = func(client string) (func(), error) {
		c.mu.Lock()
		alive := m.host == host && m.node != nil
		c.mu.Unlock()
		if !alive {
			return nil, nil // a crashed instance must not use up a fault
		}
		return c.beforeCommit(commit{node, client})
	}
	if node > 1 || m.joins {
		for other := range c.nodes {
			if other+1 != node {
				cfg.Join = append(cfg.Join, c.listenAddrLocked(other+1))
			}
		}
	}
	m.host = host
	c.mu.Unlock()
	if c.opts.Config != nil {
		c.opts.Config(node, &cfg)
	}

	n, err := server.Start(ctx, cfg)
	if err != nil {
		host.Kill(false)
		return fmt.Errorf("start node %d: %w", node, err)
	}
	watch, stop := context.WithCancel(context.Background())
	c.mu.Lock()
	defer c.mu.Unlock()
	m.node, m.stop = n, stop
	c.dying.Go(func() {
		select {
		case err := <-n.Fatal():
			c.opts.Fatal(node, err)
		case <-watch.Done():
		}
	})
	return c.reachable(node, true)
}

// takeLocked marks a node as down and returns its current instance.
func (m *member) takeLocked() *server.Node {
	n := m.node
	m.node = nil
	if n != nil {
		m.stop()
	}
	return n
}

// Stop stops a node gracefully. The node must not be restarted before Stop returns.
func (c *Cluster) Stop(node int) error {
	m := c.member(node)
	c.mu.Lock()
	n := m.takeLocked()
	c.mu.Unlock()
	if n == nil {
		return nil
	}
	m.disk.end()
	err := n.Stop()
	m.host.Kill(false)
	return err
}

// Wipe replaces the disk of a stopped node by an empty one. At its next start, the node joins the cluster as a new node.
func (c *Cluster) Wipe(node int) {
	m := c.member(node)
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.node != nil {
		panic(fmt.Sprintf("cluster: node %d is running", node))
	}
	m.fs, m.joins = vfs.NewCrashableMem(), true
}

// SaveDisk copies the synced data of a node's disk. restore replaces the disk by this copy, and needs the node to be down.
func (c *Cluster) SaveDisk(node int) (restore func()) {
	m := c.member(node)
	c.mu.Lock()
	defer c.mu.Unlock()
	saved := m.fs.CrashClone(vfs.CrashCloneCfg{})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		m.fs = saved
	}
}

// Kill ends the process of a node at once. Its connections are reset, and it loses the data that it has not synced.
func (c *Cluster) Kill(node int) { c.Crash(node, CrashMode{}) }

// PowerOff is like Kill, but the connections of the node stay open and silent until it restarts.
func (c *Cluster) PowerOff(node int) { c.Crash(node, CrashMode{Silent: true}) }

// CrashMode describes a crash.
type CrashMode struct {
	// Silent simulates a power failure: other nodes get no message. Otherwise, only the process dies, and its connections are
	// reset.
	Silent bool
	// UnsyncedPercent is the probability with which each piece of unsynced data survives.
	UnsyncedPercent int
}

// Crash stops a node at once. It loses its unsynced data, except a part that UnsyncedPercent determines. Messages that it has
// sent still arrive.
func (c *Cluster) Crash(node int, mode CrashMode) {
	m := c.member(node)
	c.mu.Lock()
	defer c.mu.Unlock()
	n := m.takeLocked()
	if n == nil {
		return
	}
	if !mode.Silent {
		_ = c.reachable(node, false) // cannot fail
	}
	// Disconnect the network before the disk is copied. Everything that the node has promised until then is synced. Other nodes
	// hear nothing of what the dying instance still does.
	m.host.Kill(mode.Silent)
	cfg := vfs.CrashCloneCfg{UnsyncedDataPercent: mode.UnsyncedPercent, RNG: rand.New(rand.NewPCG(c.rng.Uint64(), 1))}
	m.fs = m.fs.CrashClone(cfg)
	m.disk.end()
	c.dying.Go(func() { _ = n.Stop() }) // n still uses the old file system
}

// Close stops all nodes before the end of the test. It may be called more than once.
func (c *Cluster) Close() error { return c.close() }

func (c *Cluster) stopAll() error {
	c.cancel()
	_ = c.cancelPlan().end(context.Background()) // cannot fail
	c.Net.Heal()
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, m := range c.nodes {
		wg.Go(func() {
			m.starting <- struct{}{} // for ever
			if err := c.Stop(i + 1); err != nil {
				errs[i] = fmt.Errorf("stop node %d: %w", i+1, err)
			}
		})
	}
	c.mu.Lock()
	pools := c.pools
	c.mu.Unlock()
	wg.Wait()
	c.dying.Wait()
	for _, m := range c.nodes {
		m.clients.Kill(false)
	}
	for _, db := range pools {
		db.Close()
	}
	return errors.Join(errs...)
}
