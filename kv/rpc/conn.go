package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/keys"
)

// conn is the gRPC connection to one node for one traffic class, together with the stream that carries its batches.
type conn struct {
	d            *Dialer
	node         keys.NodeID
	addr, ticket string
	cc           *grpc.ClientConn
	// broken means that the connection must be replaced.
	broken atomic.Bool

	mu      sync.Mutex
	st      *clientStream
	opening chan struct{} // closed when the current attempt to open the stream has ended
	openErr error
}

// usable reports whether the connection can carry a new request. It must not be nil or broken. It must also lead to the node's current
// process, which is identified by its address and by the secret (ticket) that it shares with this process.
func (c *conn) usable(addr, ticket string) bool {
	return c != nil && c.addr == addr && c.ticket == ticket && !c.broken.Load()
}

func (c *conn) close(err error) {
	c.broken.Store(true)
	c.mu.Lock()
	st := c.st
	c.st = nil
	c.mu.Unlock()
	if st != nil {
		st.fail(err)
	}
	_ = c.cc.Close()
}

// stream returns the connection's gRPC stream, and opens it if necessary. Concurrent callers share one attempt to open the stream. Each
// caller waits only until its own context ends.
func (c *conn) stream(ctx context.Context) (*clientStream, error) {
	c.mu.Lock()
	st := c.st
	c.mu.Unlock()
	if st != nil && !st.failed() {
		return st, nil
	}
	ctx, done := c.d.attend(ctx, c.node)
	defer done()
	return c.openStream(ctx)
}

func (c *conn) openStream(ctx context.Context) (*clientStream, error) {
	for first := true; ; first = false {
		c.mu.Lock()
		if c.st != nil && !c.st.failed() {
			st := c.st
			c.mu.Unlock()
			return st, nil
		}
		if !first && c.opening == nil && c.openErr != nil {
			err := c.openErr
			c.mu.Unlock()
			return nil, err
		}
		if c.opening == nil {
			if c.broken.Load() {
				c.mu.Unlock()
				return nil, errors.New("rpc: connection closed")
			}
			c.opening, c.openErr = make(chan struct{}), nil
			done := c.opening
			c.d.wg.Go(func() { c.open(done) })
		}
		opening := c.opening
		c.mu.Unlock()
		select {
		case <-opening:
		case <-ctx.Done():
			return nil, endOf(ctx)
		}
	}
}

var streamDesc = &grpc.StreamDesc{StreamName: "Batches", ServerStreams: true, ClientStreams: true}

func (c *conn) open(done chan struct{}) {
	ctx, cancel := context.WithCancel(c.d.outgoing(c.d.ctx, c.node))
	// The timeout applies only until the stream is open.
	timer := time.AfterFunc(c.d.cfg.ConnectTimeout, cancel)
	g, err := c.cc.NewStream(ctx, streamDesc, "/"+serviceName+"/Batches")
	if err == nil {
		err = awaitAccepted(g)
	}
	if !timer.Stop() && err == nil {
		err = fmt.Errorf("rpc: no connection to %s within %s", c.addr, c.d.cfg.ConnectTimeout)
	}
	var st *clientStream
	if err == nil {
		st = &clientStream{c: c, cancel: cancel, done: make(chan struct{}), calls: make(map[uint64]*call)}
		st.w = newWriter(c.d.cfg.Clock, func(b []byte) error { return g.SendMsg(&message{b}) })
		st.heard.Store(time.Now().UnixNano())
		c.d.metrics.Streams.Add(1)
	} else {
		cancel()
	}
	c.mu.Lock()
	if st != nil && c.broken.Load() {
		err = errors.New("rpc: connection closed")
		st.fail(err)
		st = nil
	}
	c.st, c.openErr, c.opening = st, err, nil
	c.mu.Unlock()
	close(done)
	if st != nil {
		st.read(g)
	}
}

// awaitAccepted waits until the other node has accepted a new stream. No request may be sent before that, for two reasons. If the node then
// refused the stream, the outcome of the request would be unknown. Also, gRPC may automatically retry a stream that is not accepted yet,
// and this would block all senders.
func awaitAccepted(g grpc.ClientStream) error {
	header, err := g.Header()
	if err == nil && header == nil {
		var m message
		err = g.RecvMsg(&m) // returns the status
		if err == nil || errors.Is(err, io.EOF) {
			err = errors.New("rpc: the peer has ended the stream")
		}
	}
	return err
}

// clientStream is the client's end of an open gRPC stream to another node. It matches the replies to the waiting requests.
type clientStream struct {
	c      *conn
	cancel context.CancelFunc
	w      *writer
	done   chan struct{} // closed when the stream ends
	// heard is the time at which the last message arrived, as Unix time in ns.
	heard atomic.Int64

	mu     sync.Mutex
	calls  map[uint64]*call
	nextID uint64
	oldest time.Time // time at which calls became non-empty
	err    error
	// scans lists the long scans for which further rows have been requested ahead of their callers (pages.go). A scan leaves the list while
	// its caller is fetching rows. The field taken counts the scans that are out of the list for this reason.
	scans []*scan
	taken int
}

// call is the channel on which one request receives its reply.
type call struct{ reply chan reply }

// reply is the answer to one request. The field frame is the received buffer that contains payload, so that the caller can recycle it. It
// is nil if other replies share that buffer.
type reply struct {
	payload, frame []byte
	arg            uint64
}

// request is a request that has been sent on the stream, and whose reply is outstanding. The caller must pass it to either await or
// cancelRequest.
type request struct {
	id uint64
	w  *call
}

func (st *clientStream) failed() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.err != nil
}

// fail ends the stream. All waiting calls return err.
func (st *clientStream) fail(err error) {
	st.mu.Lock()
	first := st.err == nil
	if first {
		st.err = err
		close(st.done)
	}
	st.mu.Unlock()
	if first {
		st.c.d.metrics.BrokenStreams.Add(1)
		st.cancel()
		st.w.fail(err)
	}
}

// read passes replies to their callers until the stream ends.
func (st *clientStream) read(g grpc.ClientStream) {
	for {
		var m message
		err := g.RecvMsg(&m)
		if err == nil {
			st.heard.Store(time.Now().UnixNano())
			err = readFrame(m.b, st.c.d.cfg.Clock.Receive, func(r record) error { return st.deliver(r, m.b) })
		}
		if err != nil {
			st.fail(fmt.Errorf("rpc: stream to %s: %w", st.c.node, err))
			return
		}
	}
}

// deliver passes a reply to the call that waits for it. frame is the buffer that contains r.
func (st *clientStream) deliver(r record, frame []byte) error {
	switch r.kind {
	case recordReply:
		st.mu.Lock()
		c := st.calls[r.id]
		delete(st.calls, r.id)
		st.mu.Unlock()
		if len(frame) > frameHeaderLen+recordLen+len(r.payload) {
			frame = nil
		}
		if c != nil {
			c.reply <- reply{r.payload, frame, r.arg}
		}
		return nil
	case recordPong:
		return nil
	}
	return errFrame
}

// send sends one batch and waits for its results.
func (c *conn) send(ctx context.Context, b *kv.Batch) error {
	if mayStream(b) {
		st, err := c.stream(ctx)
		if err != nil {
			return &dist.SendError{Node: c.node, Cause: err}
		}
		return st.sendPage(ctx, b)
	}
	var grace time.Duration
	for i := range b.Ops {
		if o := &b.Ops[i]; o.Lock != kv.LockNone && o.Kind.Effect() == kv.ReadsRows {
			grace = lockGrace
		}
	}
	r, err := c.roundTrip(ctx, recordRequest, grace, func(dst []byte) []byte { return c.d.cfg.Codec.AppendBatch(dst, b) })
	if err != nil {
		return err
	}
	if grace > 0 && ctx.Err() != nil { // the wait has only ordered the read before the release
		return &dist.SendError{Node: c.node, Sent: true, Cause: ctx.Err()}
	}
	return c.d.result(ctx, c.node, r, b)
}

// lockGrace limits how long a cancelled locking read waits for the other node's reply. The caller releases its locks next. If the release
// overtook the read, the read could get a lock that nobody releases.
const lockGrace = 75 * time.Millisecond

// result decodes the reply r into the batch b. It returns the batch's error, or a *dist.SendError if the reply is malformed.
func (d *Dialer) result(ctx context.Context, node keys.NodeID, r reply, b *kv.Batch) error {
	result, err := d.cfg.Codec.DecodeReply(r.payload, b)
	if err != nil {
		return &dist.SendError{Node: node, Sent: true, Cause: err}
	}
	if result == nil {
		r.release(b)
	}
	if deadline, ok := ctx.Deadline(); ok && errors.Is(result, context.DeadlineExceeded) && !time.Now().Before(deadline) {
		<-ctx.Done() // the other node's timer fired earlier; wait, because the caller reads the reason from ctx
	}
	return result
}

// roundTrip sends one request of the given kind on the stream, and waits for the reply. The callback appends the request's payload to a
// buffer. If ctx ends, roundTrip cancels the request, but still waits for the reply during the given grace period. The error is a
// *dist.SendError.
func (c *conn) roundTrip(ctx context.Context, kind uint8, grace time.Duration, fill func([]byte) []byte) (reply, error) {
	st, err := c.stream(ctx)
	if err != nil {
		return reply{}, &dist.SendError{Node: c.node, Cause: err}
	}
	q, err := st.start(kind, timeLeft(ctx), fill)
	if err != nil {
		return reply{}, err
	}
	if grace > 0 {
		select {
		case r := <-q.w.reply:
			return st.received(q, r)
		case <-st.done:
		case <-ctx.Done():
			_, _ = st.w.add(recordCancel, q.id, 0, nil)
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(context.Background(), grace)
			defer cancel()
		}
	}
	return st.await(ctx, q)
}

// timeLeft returns the time until the deadline of ctx, but at least 1 µs. It returns 0 if there is no deadline.
func timeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return max(time.Until(deadline), time.Microsecond)
	}
	return 0
}

// start sends a request on the stream, and returns without waiting for the reply. The timeout is passed to the other node; 0 means none.
// The error is a *dist.SendError.
func (st *clientStream) start(kind uint8, timeout time.Duration, fill func([]byte) []byte) (request, error) {
	w, ok := st.c.d.calls.Get().(*call)
	if !ok {
		w = &call{reply: make(chan reply, 1)}
	}
	st.mu.Lock()
	if st.err != nil {
		err := st.err
		st.mu.Unlock()
		st.c.d.calls.Put(w)
		return request{}, &dist.SendError{Node: st.c.node, Cause: err}
	}
	st.nextID++
	id := st.nextID
	if len(st.calls) == 0 {
		st.oldest = time.Now()
	}
	st.calls[id] = w
	st.mu.Unlock()

	accepted, err := st.w.add(kind, id, uint64(timeout.Microseconds()), fill)
	if err != nil {
		st.fail(err)
		if !accepted {
			st.abandon(id, w)
			return request{}, &dist.SendError{Node: st.c.node, Cause: err}
		}
	}
	return request{id, w}, nil
}

// await waits for the reply to a request. The error is a *dist.SendError.
func (st *clientStream) await(ctx context.Context, q request) (reply, error) {
	select {
	case r := <-q.w.reply:
		return st.received(q, r)
	case <-ctx.Done():
		st.cancelRequest(q)
		return reply{}, &dist.SendError{Node: st.c.node, Sent: true, Cause: ctx.Err()}
	case <-st.done:
		st.abandon(q.id, q.w)
		return reply{}, &dist.SendError{Node: st.c.node, Sent: true, Cause: st.err}
	}
}

// received completes a request whose reply has arrived. If the reply reports that the other node refused or interrupted the request,
// received returns a *dist.SendError.
func (st *clientStream) received(q request, r reply) (reply, error) {
	st.c.d.calls.Put(q.w)
	switch r.arg {
	case refused:
		return reply{}, &dist.SendError{Node: st.c.node, Cause: errRefused}
	case interrupted:
		return reply{}, &dist.SendError{Node: st.c.node, Sent: true, Cause: errInterrupted}
	}
	return r, nil
}

// cancelRequest stops waiting for the reply to q, and tells the other node to cancel the request.
func (st *clientStream) cancelRequest(q request) {
	st.abandon(q.id, q.w)
	_, _ = st.w.add(recordCancel, q.id, 0, nil)
}

// abandon unregisters a request whose caller no longer waits for the reply. It returns the reply channel w to the pool only if the request
// was still registered. Otherwise the reply has just arrived, and the goroutine that reads the stream may still send it on w.
func (st *clientStream) abandon(id uint64, w *call) {
	st.mu.Lock()
	_, waiting := st.calls[id]
	delete(st.calls, id)
	st.mu.Unlock()
	if waiting {
		st.c.d.calls.Put(w)
	}
}

// watch closes the connection if the other node seems dead, and pings the node if it is quiet. The Dialer's monitor calls it regularly.
// Normally, the node seems dead if requests have waited for Config.SilentAfter and nothing has arrived. Two flags shorten this time:
//
//   - silent means that the node's store heartbeats have stopped (Config.Silent). One unanswered ping then closes the connection. An idle
//     connection is closed at once, because a new one will recover faster when the node returns.
//   - impaired means that the node has also reported a fault, such as a hanging disk (Config.Impaired). Such a node may answer pings, but
//     not requests. So the connection is closed if requests are waiting.
//
// It also closes the connection to a sick node (Config.SickFor) if it has had waiting requests ever since that node's leases should have
// moved. Requests on the next connection may take as long as they need.
func (c *conn) watch(now time.Time, silent, impaired bool) {
	c.mu.Lock()
	st := c.st
	c.mu.Unlock()
	if st == nil || st.failed() {
		if silent {
			c.close(errSilent)
		}
		return
	}
	st.expireScans(now)
	st.mu.Lock()
	waiting, oldest := len(st.calls) > 0, st.oldest
	st.mu.Unlock()
	heard, probeEvery := time.Unix(0, st.heard.Load()), c.d.probeEvery()
	sinceLeasesMoved := c.d.cfg.SickFor(c.node) - leasesMoveWithin
	switch quiet := now.Sub(heard); {
	case !waiting:
		if silent {
			c.close(errSilent)
		}
	case impaired && now.Sub(oldest) >= probeEvery:
		c.close(errSilent)
	case sinceLeasesMoved > 0 && now.Sub(oldest) >= max(sinceLeasesMoved, probeEvery):
		c.close(errSick)
	case silent && quiet >= 3*probeEvery && now.Sub(oldest) >= probeEvery, min(quiet, now.Sub(oldest)) >= c.d.cfg.SilentAfter:
		c.close(fmt.Errorf("rpc: nothing heard from %s for %s", c.node, quiet.Round(time.Millisecond)))
	case quiet >= probeEvery:
		// Send the ping without blocking, because the other node may have stopped reading, and the monitor must not get stuck. The ping is
		// dropped if another write to the stream is in progress. That does no harm: if the node is dead, nothing arrives from it, and the
		// timeout closes the connection with or without a ping.
		st.w.tryAdd(recordPing, 0)
	}
}
