package rpc

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
)

// TestRelay checks messages from n1 to n3, which n1 can no longer reach. n2 forwards them as long as it can reach n3. If it
// cannot, n1 learns that nothing was sent. If only the answer is lost, n1 learns that the message may have arrived.
func TestRelay(t *testing.T) {
	var gone atomic.Bool
	third := newPair(t, func(c *Config) { c.Silent = func(keys.NodeID) bool { return gone.Load() } })
	third.echo.id.Node = 3
	p := newPair(t, func(c *Config) {
		c.Silent = func(n keys.NodeID) bool { return n == 3 }
		c.Nodes = func() []keys.NodeID { return []keys.NodeID{1, 2, 3} }
	})
	p.svc.Handle(CallRelay, third.d.Relay)
	ctx := context.Background()

	b := get("hello")
	b.Txn = &kv.TxnMeta{WriteTS: 10}
	require.NoError(t, p.d.Send(ctx, 3, b))
	require.Equal(t, "echo hello", string(b.Ops[0].Value))
	require.EqualValues(t, 11, b.Txn.WriteTS)
	_, ok := errors.AsType[*kv.RetryError](p.d.Send(ctx, 3, get("fail")))
	require.True(t, ok, "errors keep their types")
	d, err := p.d.FirstRange(ctx, 3)
	require.NoError(t, err)
	require.Equal(t, keys.MetaRangeID, d.RangeID)

	done := make(chan error, 1)
	go func() { done <- p.d.Send(ctx, 3, get("wait")) }()
	<-third.echo.waiting
	gone.Store(true)
	third.conns.cut()
	se, ok := errors.AsType[*dist.SendError](<-done)
	require.True(t, ok)
	require.True(t, se.Sent)

	third.d.probe(time.Now())
	se, ok = errors.AsType[*dist.SendError](p.d.Send(ctx, 3, get("x")))
	require.True(t, ok)
	require.False(t, se.Sent)
	_, err = p.d.FirstRange(ctx, 3)
	_, ok = errors.AsType[*CallError](err)
	require.True(t, ok)
}

// TestRelayIsDown checks that a message does not count as sent if the relaying node is known to refuse connections.
func TestRelayIsDown(t *testing.T) {
	p := newPair(t, func(c *Config) {
		c.Silent = func(n keys.NodeID) bool { return n == 3 }
		c.Nodes = func() []keys.NodeID { return []keys.NodeID{1, 2, 3} }
		c.Dial = func(context.Context, string) (net.Conn, error) { return nil, errors.New("refused") }
	})
	require.Error(t, p.d.Send(t.Context(), 3, get("x"))) // the first attempt to connect fails
	require.Eventually(t, func() bool {
		se, ok := errors.AsType[*dist.SendError](p.d.Send(t.Context(), 3, get("x")))
		return ok && !se.Sent
	}, 20*time.Second, time.Millisecond)
}

// TestRelayIsLimited fills the room for forwarded requests, on the forwarding node and on the target.
func TestRelayIsLimited(t *testing.T) {
	const small, large = 1 << 20, 1 << 30
	for _, room := range []struct{ via, target int64 }{{small, large}, {large, small}} {
		third := newPair(t)
		third.echo.id.Node = 3
		p := newPair(t, func(c *Config) {
			c.Silent = func(n keys.NodeID) bool { return n == 3 }
			c.Nodes = func() []keys.NodeID { return []keys.NodeID{1, 2, 3} }
		})
		p.svc.cfg.Limited = func(keys.NodeID) bool { return true }
		p.svc.forwarded, third.svc.forwarded = replica.NewAllowance(room.via), replica.NewAllowance(room.target)
		p.svc.Handle(CallRelay, third.d.Relay)
		put := func(key string) *kv.Batch {
			return &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: keys.Key(key), Value: make([]byte, small)}}}
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- p.d.Send(ctx, 3, put("wait")) }()
		<-third.echo.waiting
		require.Error(t, p.d.Send(ctx, 3, put("x")), room)
		require.NoError(t, p.d.Send(ctx, 3, get("x")), "small requests need no room")
		cancel()
		<-done
		require.Eventually(t, func() bool { return p.d.Send(t.Context(), 3, put("x")) == nil }, 20*time.Second, time.Millisecond)
	}
}
