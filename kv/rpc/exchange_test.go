package rpc

// These tests send exchanges between the two nodes of a pair.

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/keys"
)

// exchange answers with the calling node and the request. The request "wait" blocks until the context ends.
func (e *echo) exchange(ctx context.Context, from keys.NodeID, request, reply []byte) []byte {
	if string(request) == "wait" {
		e.waiting <- struct{}{}
		<-ctx.Done()
		e.ended <- ctx.Err()
	}
	return append(append(reply, byte(from)), request...)
}

func requireSendError(t *testing.T, err error, sent bool) {
	t.Helper()
	e, ok := errors.AsType[*dist.SendError](err)
	require.True(t, ok, "%v", err)
	require.Equal(t, sent, e.Sent)
}

func TestExchange(t *testing.T) {
	p := newPair(t)
	_, err := p.d.Exchange(t.Context(), 2, nil, 0)
	requireSendError(t, err, false)

	p.svc.ServeExchanges(p.echo.exchange)
	for _, size := range []int{0, 10, 6 << 20, 10} {
		request := bytes.Repeat([]byte{'x'}, size)
		reply, err := p.d.Exchange(t.Context(), 2, request, 0)
		require.NoError(t, err)
		require.True(t, bytes.Equal(append([]byte{1}, request...), reply))
	}
	require.EqualValues(t, 5, p.d.Metrics().Requests.Load())
}

func TestBlockedExchange(t *testing.T) {
	for name, end := range map[string]func(*pair, context.CancelFunc){
		"cancelled": func(_ *pair, cancel context.CancelFunc) { cancel() },
		"cut":       func(p *pair, _ context.CancelFunc) { p.conns.cut() },
		"stopped":   func(p *pair, _ context.CancelFunc) { p.svc.StopExchanges() },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			p.svc.cfg.MaxInFlight = 1
			p.svc.ServeExchanges(p.echo.exchange)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result := make(chan error)
			go func() {
				_, err := p.d.Exchange(ctx, 2, []byte("wait"), 0)
				result <- err
			}()
			<-p.echo.waiting

			_, err := p.d.Exchange(ctx, 2, nil, 0)
			requireSendError(t, err, false)
			require.NoError(t, p.d.Send(ctx, 2, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpGet, Key: keys.Key("a")}}}), "batches have their own limit")

			end(p, cancel)
			requireSendError(t, <-result, true)
			require.ErrorIs(t, <-p.echo.ended, context.Canceled)
		})
	}
}
