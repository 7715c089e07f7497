package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/kv/tick"
)

// Class is a traffic class. Each class has its own connection, so that large replies do not delay small ones.
type Class uint8

// The classes.
const (
	// ClassMeta carries the batches for range 1 (the range directory and node records), and the unary calls of Dialer.Call.
	ClassMeta Class = iota
	// ClassKV carries all other requests.
	ClassKV
	numClasses
)

// classUnfit is the class of the connection over which Dialer.CallUnfit reaches an unfit node. It carries no batches, and is never relayed.
const classUnfit = numClasses

// Config configures a Dialer.
type Config struct {
	// Clock is the node's clock. Required.
	Clock *hlc.Clock
	// Identity returns the identity of this node. It is zero before the node has joined a cluster. Required.
	Identity func() storage.Identity
	// Resolve returns the address of a node. Required.
	Resolve func(keys.NodeID) (addr string, ok bool)
	// Ticket returns the secret that this process shares with the current process of a node, or "" if there is none. Each request presents
	// it, which proves to the node that this process belongs to the cluster. Ticket is required unless Resolve knows no node.
	Ticket func(keys.NodeID) string
	// Credentials secures the connections. If it is nil, they are not encrypted (loopback, --insecure).
	Credentials credentials.TransportCredentials
	// Codec encodes and decodes errors and row filters of higher layers.
	Codec kv.Codec
	// Dial opens the network connections. If it is nil, gRPC uses TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// Options lists further gRPC dial options, for tests.
	Options []grpc.DialOption

	// ConnectTimeout limits the time to open a connection. Default 3 s.
	ConnectTimeout time.Duration
	// SilentAfter is how long requests may wait on a stream on which nothing arrives, before the Dialer closes the connection. Default 4 s.
	SilentAfter time.Duration
	// Silent reports whether the store heartbeats of a node have stopped. The Dialer then sends new messages for this node only through
	// other nodes (relay.go). It also fails the requests that already wait for the node, because the node's ranges will get new
	// leaseholders. An unfit node can count as silent too, although its heartbeats still arrive (Config.Unfit).
	//
	// This function is called often. Call Dialer.Suspect when its answer may have changed. May be nil.
	Silent func(keys.NodeID) bool
	// Impaired reports whether a node's last heartbeat said that the node cannot lead ranges, for example because its disk hangs. Such a
	// node may still answer pings, although it will not answer requests. So if its heartbeats have stopped too (Config.Silent), the Dialer
	// fails the requests that wait for it. May be nil.
	Impaired func(keys.NodeID) bool
	// SickFor returns for how long the cluster has judged a node abnormally slow (raftgroup/health), or zero. Such a node loses its leases,
	// but may learn of this very late. Until then, it answers pings, and waits for writes that it can no longer replicate. So the Dialer
	// fails the requests that still wait for the node after its leases have moved. May be nil.
	SickFor func(keys.NodeID) time.Duration
	// Unfit reports whether a node still sends heartbeats, although it is impaired (Config.Impaired) or abnormally slow (Config.SickFor).
	// Raft treats such a node as dead, so Config.Silent can be true for it. But the node may still serve its own clients, so Dialer.CallUnfit
	// reaches it. May be nil.
	Unfit func(keys.NodeID) bool
	// Nodes returns the nodes that the Dialer may ask to forward a message to a node that it cannot reach itself. May be nil.
	Nodes func() []keys.NodeID
	// CallTimeout limits calls whose context has no deadline. Default 30 s.
	CallTimeout time.Duration
}

func (c Config) withDefaults() Config {
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 3*time.Second)
	c.SilentAfter = cmp.Or(c.SilentAfter, 4*time.Second)
	c.CallTimeout = cmp.Or(c.CallTimeout, 30*time.Second)
	if c.Nodes == nil {
		c.Nodes = func() []keys.NodeID { return nil }
	}
	if c.SickFor == nil {
		c.SickFor = func(keys.NodeID) time.Duration { return 0 }
	}
	if c.Credentials == nil {
		c.Credentials = insecure.NewCredentials()
	}
	return c
}

// ErrClosed means that the Dialer is closed.
var ErrClosed = errors.New("rpc: closed")

// Dialer sends batches and calls to other nodes. It is safe for concurrent use.
type Dialer struct {
	cfg    Config
	ctx    context.Context // parent of all streams; canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // waits for readers, openers and the monitor
	// suspect makes the monitor goroutine check the connections at once (see Suspect).
	suspect chan struct{}
	// calls is a pool of reusable call objects, which contain channels. It belongs to the Dialer instead of being global, because a channel
	// from one testing/synctest bubble must not be used in another.
	calls sync.Pool

	mu struct {
		sync.Mutex
		conns   map[connKey]*conn
		waiting map[*waiter]struct{}
		closed  bool
	}

	metrics DialerMetrics
}

// DialerMetrics has counters that are updated continuously.
type DialerMetrics struct {
	Requests      atomic.Uint64 `help:"Batches and parts of plans sent to other nodes."`
	PagesAhead    atomic.Uint64 `help:"Pages of scans that were requested before their callers asked for them."`
	Calls         atomic.Uint64 `help:"Calls to nodes, without batches and parts of plans."`
	Streams       atomic.Uint64 `help:"Streams for batches opened to other nodes. Those of Raft do not count."`
	BrokenStreams atomic.Uint64 `help:"Streams to other nodes that have failed."`
}

type connKey struct {
	node  keys.NodeID
	class Class
}

var (
	_ dist.Transport = (*Dialer)(nil)
	_ store.Peers    = (*Dialer)(nil)
)

// NewDialer returns a Dialer. The caller must close it.
func NewDialer(cfg Config) *Dialer {
	d := &Dialer{cfg: cfg.withDefaults(), suspect: make(chan struct{}, 1)}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	d.mu.conns = make(map[connKey]*conn)
	d.mu.waiting = make(map[*waiter]struct{})
	d.wg.Go(d.monitor)
	return d
}

// Metrics returns the counters. They are updated continuously.
func (d *Dialer) Metrics() *DialerMetrics { return &d.metrics }

// Close closes all connections and waits for the Dialer's goroutines. Running requests fail.
func (d *Dialer) Close() error {
	d.mu.Lock()
	d.mu.closed = true
	conns := d.mu.conns
	d.mu.conns = make(map[connKey]*conn)
	d.mu.Unlock()
	d.cancel()
	for _, c := range conns {
		c.close(ErrClosed)
	}
	d.wg.Wait()
	return nil
}

// conn returns the connection to a node for a traffic class. It opens a new connection if there is no usable one, for example because the
// node has restarted. But if the node's heartbeats have stopped, it returns errSilent instead of opening one.
func (d *Dialer) conn(node keys.NodeID, class Class) (*conn, error) {
	addr, ok := d.cfg.Resolve(node)
	if !ok {
		if d.silent(node) {
			return nil, errSilent
		}
		return nil, fmt.Errorf("rpc: the address of %s is not known", node)
	}
	k, ticket := connKey{node, class}, d.cfg.Ticket(node)
	d.mu.Lock()
	c, closed := d.mu.conns[k], d.mu.closed
	d.mu.Unlock()
	switch {
	case closed:
		return nil, ErrClosed
	case c.usable(addr, ticket):
		return c, nil
	case d.silentFor(k):
		return nil, errSilent
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.closed {
		return nil, ErrClosed
	}
	c = d.mu.conns[k]
	if c.usable(addr, ticket) {
		return c, nil
	}
	if c != nil {
		defer c.close(errors.New("rpc: connection replaced"))
	}
	cc, err := d.dial(addr)
	if err != nil {
		return nil, err
	}
	c = &conn{d: d, node: node, addr: addr, ticket: ticket, cc: cc}
	d.mu.conns[k] = c
	return c, nil
}

// Suspect makes the Dialer check its connections at once. Call it when a node's heartbeats may have stopped (Config.Silent), so that the
// requests to this node fail sooner. It does not block.
func (d *Dialer) Suspect() {
	select {
	case d.suspect <- struct{}{}:
	default:
	}
}

// silent reports whether the heartbeats of a node have stopped.
func (d *Dialer) silent(node keys.NodeID) bool { return d.cfg.Silent != nil && d.cfg.Silent(node) }

// unfit reports whether a node is impaired or sick, but still sends heartbeats.
func (d *Dialer) unfit(node keys.NodeID) bool { return d.cfg.Unfit != nil && d.cfg.Unfit(node) }

// silentFor reports whether a connection must treat its node as dead. A connection of classUnfit does not while the node is only unfit.
func (d *Dialer) silentFor(k connKey) bool {
	return d.silent(k.node) && (k.class != classUnfit || !d.unfit(k.node))
}

// waiter is a goroutine that waits for a connection to a node, or for the answer to a call.
type waiter struct {
	node   keys.NodeID
	began  time.Time
	cancel context.CancelCauseFunc
}

// errSilent means that the store heartbeats of the target node have stopped, so the node is probably dead or cut off.
var errSilent = errors.New("rpc: the node has fallen silent")

// errSick means that a request has waited for a node that has lost its leases because it is abnormally slow.
var errSick = errors.New("rpc: the node is sick, and has not answered in time")

// leasesMoveWithin is the time after which an abnormally slow node has given up its leases, or the other nodes have taken them. It keeps
// only the leases that no healthy node can take.
const leasesMoveWithin = 2 * time.Second

// attend derives a context for a request to a node. The Dialer's monitor cancels this context with errSilent if the node's heartbeats stop.
// The caller must call the returned function when the request ends.
func (d *Dialer) attend(ctx context.Context, node keys.NodeID) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &waiter{node, time.Now(), cancel}
	d.mu.Lock()
	d.mu.waiting[w] = struct{}{}
	d.mu.Unlock()
	return ctx, func() {
		d.mu.Lock()
		delete(d.mu.waiting, w)
		d.mu.Unlock()
		cancel(nil)
	}
}

// endOf returns the reason why a request's context from Dialer.attend has ended. It is errSilent if the target node's heartbeats have
// stopped, and ctx.Err() otherwise.
func endOf(ctx context.Context) error {
	if context.Cause(ctx) == errSilent {
		return errSilent
	}
	return ctx.Err()
}

// replyWindow is gRPC's flow-control window for replies, in bytes. If it were too small, the server would stall while it sends the rows
// that long scans have requested in advance (pages.go). gRPC tells the server of free space only once a quarter of the window has been
// used. So these rows must fit into three quarters of the window.
const replyWindow = 16 << 20

// dial prepares a connection. gRPC opens it when it is first used.
func (d *Dialer) dial(addr string) (*grpc.ClientConn, error) {
	b := backoff.DefaultConfig
	b.BaseDelay, b.MaxDelay = 50*time.Millisecond, time.Second
	opts := append([]grpc.DialOption{
		grpc.WithTransportCredentials(d.cfg.Credentials),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: b, MinConnectTimeout: d.cfg.ConnectTimeout}),
		grpc.WithInitialWindowSize(replyWindow), grpc.WithInitialConnWindowSize(replyWindow),
		grpc.WithIdleTimeout(0),
		grpc.WithDefaultCallOptions(grpc.CallContentSubtype(codecName), grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
	}, d.cfg.Options...)
	if d.cfg.Dial != nil {
		opts = append(opts, grpc.WithContextDialer(d.cfg.Dial))
	}
	// Use the address as it is, without a resolver or proxy.
	return grpc.NewClient("passthrough:///"+addr, append(opts, grpc.WithNoProxy())...)
}

// Send implements dist.Transport.
func (d *Dialer) Send(ctx context.Context, node keys.NodeID, b *kv.Batch) error {
	class := ClassKV
	if b.RangeID == keys.MetaRangeID {
		class = ClassMeta
	}
	c, err := d.conn(node, class)
	if err == errSilent {
		payload, err := d.relay(ctx, node, byte(class), func(dst []byte) []byte { return d.cfg.Codec.AppendBatch(dst, b) })
		if err != nil {
			return err
		}
		return d.result(ctx, node, reply{payload: payload}, b)
	}
	if err != nil {
		return &dist.SendError{Node: node, Cause: err}
	}
	d.metrics.Requests.Add(1)
	return c.send(ctx, b)
}

// CallError means that a call did not reach its handler, or that the answer was lost.
type CallError struct {
	Target string
	Cause  error
}

func (e *CallError) Error() string { return fmt.Sprintf("call %s: %v", e.Target, e.Cause) }

// Unwrap returns the cause.
func (e *CallError) Unwrap() error { return e.Cause }

// Unreachable always returns true. It marks the error as a network failure for callers that test for this method, such as store.AskLeader.
func (e *CallError) Unreachable() bool { return true }

// Call runs the handler with the given name on a node, as a unary RPC, and returns its reply. A *CallError means that the connection has
// failed. Other errors come from the handler.
func (d *Dialer) Call(ctx context.Context, node keys.NodeID, name string, payload []byte) ([]byte, error) {
	c, err := d.conn(node, ClassMeta)
	if err == errSilent {
		var reply []byte
		if reply, err = d.relay(ctx, node, relayCall, func(dst []byte) []byte { return append(dst, encodeCall(name, payload)...) }); err == nil {
			return decodeResult(d.cfg.Codec, reply)
		}
	}
	if err != nil {
		return nil, &CallError{Target: node.String(), Cause: err}
	}
	return d.invoke(ctx, c.cc, node, node.String(), name, payload)
}

// CallUnfit is like Call, but also reaches a node that counts as dead only because its disk hangs or it is slow (Config.Unfit). The handler
// must need neither the disk nor a lease of that node.
func (d *Dialer) CallUnfit(ctx context.Context, node keys.NodeID, name string, payload []byte) ([]byte, error) {
	if !d.silent(node) || !d.unfit(node) {
		return d.Call(ctx, node, name, payload)
	}
	c, err := d.conn(node, classUnfit)
	if err != nil {
		return nil, &CallError{Target: node.String(), Cause: err}
	}
	// Pass no node to invoke, or the monitor would cancel the call. If the node dies, the monitor closes the connection.
	return d.invoke(d.outgoing(ctx, node), c.cc, 0, node.String(), name, payload)
}

// CallAddr is like Call, but reaches the node at addr over a temporary connection. A node uses it while it does not know the cluster's
// nodes yet, for example to join.
func (d *Dialer) CallAddr(ctx context.Context, addr, name string, payload []byte) ([]byte, error) {
	l, err := d.Line(addr)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	return l.Call(ctx, name, payload)
}

// Line is a dedicated connection to an address, for several unary calls. It is safe for concurrent use.
type Line struct {
	d    *Dialer
	cc   *grpc.ClientConn
	addr string
}

// Line returns a Line, which connects at its first call. The caller must close it.
func (d *Dialer) Line(addr string) (*Line, error) {
	cc, err := d.dial(addr)
	if err != nil {
		return nil, &CallError{Target: addr, Cause: err}
	}
	return &Line{d, cc, addr}, nil
}

// Call runs the handler with the given name on the node at the Line's address, and returns its reply. The errors are those of Dialer.Call.
func (l *Line) Call(ctx context.Context, name string, payload []byte) ([]byte, error) {
	return l.d.invoke(ctx, l.cc, 0, l.addr, name, payload)
}

// Close ends the connection and its calls.
func (l *Line) Close() { _ = l.cc.Close() }

// CallSilent is like Call, but contacts the node directly even if its heartbeats have stopped (Config.Silent). It uses a temporary
// connection.
func (d *Dialer) CallSilent(ctx context.Context, node keys.NodeID, name string, payload []byte) ([]byte, error) {
	addr, ok := d.cfg.Resolve(node)
	if !ok {
		return nil, &CallError{Target: node.String(), Cause: errSilent}
	}
	// Put the target's node id into the gRPC metadata. If another node now listens at this address, it then refuses the call.
	return d.CallAddr(d.outgoing(ctx, node), addr, name, payload)
}

func (d *Dialer) invoke(ctx context.Context, cc *grpc.ClientConn, to keys.NodeID, target, name string, payload []byte) ([]byte, error) {
	out, err := d.sendCall(ctx, cc, to, encodeCall(name, payload))
	if err != nil {
		return nil, &CallError{Target: target, Cause: err}
	}
	return decodeResult(d.cfg.Codec, out)
}

// sendCall sends an encoded call and returns the encoded result.
func (d *Dialer) sendCall(ctx context.Context, cc *grpc.ClientConn, to keys.NodeID, encoded []byte) ([]byte, error) {
	d.metrics.Calls.Add(1)
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.cfg.CallTimeout)
		defer cancel()
	}
	var out message
	ctx, done := d.attend(ctx, to)
	defer done()
	err := cc.Invoke(d.outgoing(ctx, to), "/"+serviceName+"/Call", &message{encoded}, &out)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		err = errors.Join(endOf(ctx), err)
	case d.silent(to): // the monitor has already closed the connection
		err = errors.Join(errSilent, err)
	}
	return out.b, err
}

// monitor is the Dialer's background goroutine. It checks all connections periodically, and after each call of Suspect.
func (d *Dialer) monitor() {
	for {
		select {
		case <-d.ctx.Done():
			return
		case <-tick.After(d.probeEvery()):
			d.probe(time.Now())
		case <-d.suspect:
			d.probe(time.Now())
		}
	}
}

// probeEvery returns the interval at which the Dialer checks its streams. If requests are waiting on a stream, and it has received nothing
// for one interval, the Dialer pings the node. So a stream to a healthy node is never quiet for much longer than two intervals.
func (d *Dialer) probeEvery() time.Duration { return max(d.cfg.SilentAfter/20, time.Millisecond) }

// probe checks all connections. It also cancels the calls and connection attempts that wait for nodes whose heartbeats have stopped.
func (d *Dialer) probe(now time.Time) {
	d.mu.Lock()
	all := maps.Clone(d.mu.conns)
	waiting := slices.Collect(maps.Keys(d.mu.waiting))
	d.mu.Unlock()
	for k, c := range all {
		if _, ok := d.cfg.Resolve(c.node); !ok {
			d.forget(c)
			continue
		}
		silent := d.silentFor(k)
		c.watch(now, silent, silent && d.cfg.Impaired != nil && d.cfg.Impaired(c.node))
	}
	for _, w := range waiting {
		if now.Sub(w.began) >= d.probeEvery() && d.silent(w.node) {
			w.cancel(errSilent)
		}
	}
}

// forget closes the connection to a node that has left the cluster.
func (d *Dialer) forget(c *conn) {
	d.mu.Lock()
	maps.DeleteFunc(d.mu.conns, func(_ connKey, other *conn) bool { return other == c })
	d.mu.Unlock()
	c.close(errSilent)
}
