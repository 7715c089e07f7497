package cluster

import (
	"context"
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

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster/network"
)

// Options configures a cluster. The zero value is three nodes without faults.
type Options struct {
	// Nodes is the number of nodes. Default 3.
	Nodes int
	// Seed determines delays, and which unsynced data survives a crash.
	Seed uint64
	// MaxOffset is the maximum clock offset in the configuration of the nodes. Default 250 ms.
	MaxOffset time.Duration
	// Config changes the configuration of a node before each of its starts.
	Config func(node int, cfg *server.Config)
	// Fatal is called when a node reports a fatal error. By default, the test fails.
	Fatal func(node int, err error)
	// Logger receives the logs of the nodes. By default, they are discarded.
	Logger *slog.Logger
	// Trace receives a line for each write to the network, if it is not nil.
	Trace io.Writer
}

// Cluster has several nodes in this process, with the numbers 1 to Nodes. It is safe for concurrent use, but only one goroutine
// at a time may start and stop a node.
type Cluster struct {
	// Net has the faults of single links. HostName and ClientName return the names of its hosts.
	Net *network.Network

	tb    testing.TB
	opts  Options
	rng   *rand.Rand // guarded by mu
	mu    sync.Mutex
	nodes []*member
	// dying waits for crashed instances that have not ended yet.
	dying sync.WaitGroup
	// clients has the hosts of the clients, one for each node.
	clients []*network.Host
}

// member is one node, including its restarts.
type member struct {
	clock clock

	// The following fields are guarded by Cluster.mu.
	fs   *vfs.MemFS
	disk *disk        // disk of the current instance
	node *server.Node // nil while the node is down
	host *network.Host
	stop context.CancelFunc // stops watching node
	// replaced is true if the node has a new disk. This matters for node 1, which has created the cluster on its first disk.
	replaced bool
}

// Start starts a cluster and stops it at the end of the test.
func Start(tb testing.TB, opts Options) *Cluster {
	tb.Helper()
	if opts.Nodes == 0 {
		opts.Nodes = 3
	}
	if opts.MaxOffset == 0 {
		opts.MaxOffset = 250 * time.Millisecond
	}
	if opts.Fatal == nil {
		opts.Fatal = func(node int, err error) { tb.Errorf("node %d: %v", node, err) }
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	c := &Cluster{Net: network.New(opts.Seed), tb: tb, opts: opts, rng: rand.New(rand.NewPCG(opts.Seed, 0x6e6f6465))}
	c.Net.Trace(opts.Trace)
	tb.Cleanup(c.Close)
	for range opts.Nodes {
		c.addMember()
	}
	for i := range opts.Nodes {
		if err := c.Restart(context.Background(), i+1); err != nil {
			tb.Fatal(err)
		}
	}
	return c
}

func (c *Cluster) addMember() {
	c.nodes = append(c.nodes, &member{fs: vfs.NewCrashableMem()})
	c.clients = append(c.clients, c.Net.Host(ClientName(len(c.nodes))))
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

func listenAddr(node int) string { return HostName(node) + ":" + server.DefaultListenPort }
func sqlAddr(node int) string    { return HostName(node) + ":" + server.DefaultSQLPort }

// Nodes returns the number of nodes, running or not.
func (c *Cluster) Nodes() int { return len(c.nodes) }

// Node returns a node, or nil if it is down.
func (c *Cluster) Node(node int) *server.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[node-1].node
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

// Restart starts a node that is down. It returns when the node serves SQL or ctx ends. Without a quorum, the node cannot start
// and stays down.
func (c *Cluster) Restart(ctx context.Context, node int) error {
	c.mu.Lock()
	m := c.nodes[node-1]
	if m.node != nil {
		c.mu.Unlock()
		return fmt.Errorf("cluster: node %d is running", node)
	}
	host := c.Net.Host(HostName(node))
	m.disk = new(disk)
	cfg := server.Config{
		Simulation: server.Simulation{FS: errorfs.Wrap(m.fs, m.disk), Network: host, ClockSource: m.clock.now}, MaxOffset: c.opts.MaxOffset,
		ListenAddr: listenAddr(node), SQLAddr: sqlAddr(node), Insecure: true,
		CacheBytes: 4 << 20, SQLMemoryBytes: 64 << 20,
		Logger: c.opts.Logger.With("process", node),
	}
	if node > 1 || m.replaced {
		for other := range c.nodes {
			if other+1 != node {
				cfg.Join = append(cfg.Join, listenAddr(other+1))
			}
		}
	}
	if c.opts.Config != nil {
		c.opts.Config(node, &cfg)
	}
	m.host = host
	c.mu.Unlock()

	n, err := server.Start(ctx, cfg)
	if err != nil {
		host.Kill(false)
		return fmt.Errorf("start node %d: %w", node, err)
	}
	watch, stop := context.WithCancel(context.Background())
	c.mu.Lock()
	m.node, m.stop = n, stop
	c.mu.Unlock()
	c.dying.Go(func() {
		select {
		case err := <-n.Fatal():
			c.opts.Fatal(node, err)
		case <-watch.Done():
		}
	})
	return nil
}

// take marks a node as down and returns its current instance.
func (c *Cluster) take(node int) (*member, *server.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[node-1]
	n := m.node
	m.node = nil
	if n != nil {
		m.stop()
	}
	return m, n
}

// Stop stops a node gracefully.
func (c *Cluster) Stop(node int) error {
	m, n := c.take(node)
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
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[node-1]
	if m.node != nil {
		panic(fmt.Sprintf("cluster: node %d is running", node))
	}
	m.fs, m.replaced = vfs.NewCrashableMem(), true
}

// SaveDisk copies the synced data of a node's disk. restore replaces the disk by this copy, and needs the node to be down.
func (c *Cluster) SaveDisk(node int) (restore func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.nodes[node-1]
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
	m, n := c.take(node)
	if n == nil {
		return
	}
	// Disconnect the network before the disk is copied. Everything that the node has promised until then is synced. Other nodes
	// hear nothing of what the dying instance still does.
	m.host.Kill(mode.Silent)
	c.mu.Lock()
	cfg := vfs.CrashCloneCfg{UnsyncedDataPercent: mode.UnsyncedPercent, RNG: rand.New(rand.NewPCG(c.rng.Uint64(), 1))}
	m.fs = m.fs.CrashClone(cfg)
	c.mu.Unlock()
	m.disk.end()
	c.dying.Go(func() { _ = n.Stop() }) // n still uses the old file system
}

// Close stops all nodes. It may be called more than once.
func (c *Cluster) Close() {
	c.Net.Heal()
	var wg sync.WaitGroup
	var mu sync.Mutex
	var errs []error
	for i := range c.nodes {
		wg.Go(func() {
			if err := c.Stop(i + 1); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, fmt.Errorf("stop node %d: %w", i+1, err))
			}
		})
	}
	wg.Wait()
	c.dying.Wait()
	for _, h := range c.clients {
		h.Kill(false)
	}
	if err := errors.Join(errs...); err != nil {
		c.tb.Error(err)
	}
}
