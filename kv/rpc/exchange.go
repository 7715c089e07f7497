package rpc

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/longbytes"
)

// An Exchanger answers an exchange: a request of a higher layer that travels on the stream of batches. It appends its answer to
// reply. Both slices are valid only during the call. It may block until ctx ends.
type Exchanger func(ctx context.Context, from keys.NodeID, request, reply []byte) []byte

// These are the values of arg in the reply to an exchange.
const (
	answered    = iota
	refused     // no Exchanger has seen the request
	interrupted // StopExchanges has cancelled the Exchanger
)

var (
	errRefused     = errors.New("rpc: the node is starting, stopping or overloaded")
	errInterrupted = errors.New("rpc: the node is stopping")
)

// Exchange sends a request to the Exchanger of a node. It does not keep request, and the caller owns the reply. The error is a
// *dist.SendError.
//
// The end of ctx cancels the Exchanger. Exchange then waits up to grace for its answer, unless the request was relayed.
func (d *Dialer) Exchange(ctx context.Context, node keys.NodeID, request []byte, grace time.Duration) ([]byte, error) {
	fill := func(dst []byte) []byte { return longbytes.Append(dst, request) }
	c, err := d.conn(node, ClassKV)
	if err == errSilent {
		return d.relay(ctx, node, relayExchange, fill)
	}
	if err != nil {
		return nil, &dist.SendError{Node: node, Cause: err}
	}
	d.metrics.Requests.Add(1)
	r, err := c.roundTrip(ctx, recordExchange, grace, fill)
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		<-ctx.Done() // the other node's timer may have fired earlier, and the caller reads the reason from ctx
	}
	return r.payload, err
}

// ServeExchanges sets the Exchanger. Until then, exchanges are refused.
func (s *Service) ServeExchanges(e Exchanger) { s.exchanger.Store(&e) }

// StopExchanges refuses further exchanges, cancels those that run, and waits for them. To their callers, this looks like a broken
// connection.
func (s *Service) StopExchanges() {
	s.exchanger.Store(nil)
	s.mu.RLock()
	for ss := range s.streams {
		ss.mu.Lock()
		for _, w := range ss.exchanges {
			w.cancel()
		}
		ss.mu.Unlock()
	}
	s.mu.RUnlock()
	s.exchanging.Wait()
}

// keptReplyBytesMax limits the buffer for replies that an idle worker keeps.
const keptReplyBytesMax = 64 << 10

// serveExchange executes and answers an exchange.
func (ss *serverStream) serveExchange(ctx context.Context, w *worker, r task) {
	timed, cancel := r.withDeadline(ctx)
	out := (*r.exchanger)(timed, ss.from, r.payload, w.reply[:0])
	cancel()
	ss.s.exchanging.Done()
	ss.leave(r)
	// Ignore errors: if the stream has ended, no caller waits for the reply.
	if ctx.Err() != nil && ss.s.exchanger.Load() == nil {
		_, _ = ss.w.add(recordReply, r.id, interrupted, nil)
		return
	}
	_, _ = ss.w.add(recordReply, r.id, answered, func(dst []byte) []byte { return longbytes.Append(dst, out) })
	if cap(out) <= keptReplyBytesMax {
		w.reply = out
	}
}
