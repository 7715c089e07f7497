package direct

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// These tests connect a Dialer and a Server with pipes, in virtual time. Package server tests TLS and real sockets.

// link is the client's end of a pipe. If cut is set, writes are lost.
type link struct {
	net.Conn
	cut *atomic.Bool
}

func (l link) Write(b []byte) (int, error) {
	if l.cut.Load() {
		return len(b), nil
	}
	return l.Conn.Write(b)
}

// connect returns a Dialer whose connections lead to a Server with the method "m".
func connect(t *testing.T, h Handler, cut *atomic.Bool) Dialer {
	s := NewServer()
	s.Handle("m", h)
	var wg sync.WaitGroup
	t.Cleanup(func() { wg.Wait(); s.Close() })
	return Dialer{Credentials: insecure.NewCredentials(), Dial: func(context.Context, string) (net.Conn, error) {
		near, far := net.Pipe()
		wg.Go(func() {
			if _, _, err := s.Credentials(insecure.NewCredentials()).ServerHandshake(far); err != credentials.ErrConnDispatched {
				t.Errorf("handshake: %v", err)
			}
		})
		return link{near, cut}, nil
	}}
}

func echo(_ context.Context, s *Stream) error {
	for err := s.Accept(); ; {
		var b []byte
		if err == nil {
			b, err = s.Recv()
		}
		if err != nil {
			return err
		}
		err = s.Send(b)
	}
}

func open(t *testing.T, d Dialer) *Stream {
	s, err := d.Open(t.Context(), "addr", "m")
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, connect(t, echo, new(atomic.Bool)))
		for _, n := range []int{0, 1, bufferBytes, bufferBytes + 1, 3 * backlogBytesMax} {
			b := make([]byte, n)
			_, _ = rand.NewChaCha8([32]byte{}).Read(b)
			require.NoError(t, s.Send(b))
			got, err := s.Recv()
			require.NoError(t, err)
			require.True(t, bytes.Equal(b, got), "%d bytes", n)
		}
	})
}

func TestRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := connect(t, func(ctx context.Context, _ *Stream) error {
			return errors.New("not " + metadata.ValueFromIncomingContext(ctx, "to")[0])
		}, new(atomic.Bool))
		_, err := d.Open(metadata.AppendToOutgoingContext(t.Context(), "to", "n3"), "addr", "m")
		require.ErrorContains(t, err, "not n3")
		_, err = d.Open(t.Context(), "addr", "other")
		require.ErrorContains(t, err, "unknown method")
	})
}

// TestSilence checks that an idle stream stays open, and that both sides end it if one direction loses its data.
func TestSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		ended := make(chan error, 1)
		s := open(t, connect(t, func(ctx context.Context, s *Stream) error { ended <- echo(ctx, s); return nil }, &cut))
		began := time.Now()
		time.AfterFunc(time.Hour, func() { cut.Store(true) })
		_, err := s.Recv()
		require.Error(t, err)
		require.ErrorIs(t, <-ended, errSilent)
		require.InDelta(t, silentPings*pingInterval, time.Since(began)-time.Hour, float64(pingInterval))
	})
}

// TestSlowReceiver checks that the backlog is bounded, and that the end of the stream wakes a sender.
func TestSlowReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, connect(t, func(ctx context.Context, s *Stream) error {
			err := s.Accept()
			<-ctx.Done()
			return err
		}, new(atomic.Bool)))
		sent := 0
		for s.TrySend(make([]byte, 1000)) {
			sent += 1000
		}
		require.InEpsilon(t, backlogBytesMax, sent, 0.1)
		time.AfterFunc(time.Minute, s.Close)
		require.ErrorIs(t, s.Send(nil), net.ErrClosed)
	})
}

// moody is a connection whose TryWrite accepts a random part of the bytes.
type moody struct {
	net.Conn
	got bytes.Buffer
}

func (c *moody) TryWrite(b []byte) int {
	n, _ := c.got.Write(b[:min(len(b), rand.IntN(4*len(b)))])
	return n
}

func (c *moody) Write(b []byte) (int, error) { return c.got.Write(b) }
func (c *moody) Close() error                { return nil }

// TestPartialWrites checks that later bytes never overtake the backlog.
func TestPartialWrites(t *testing.T) {
	var c moody
	s := newSocket(&c)
	s.stopWaiting()
	flushed := make(chan error)
	go func() { flushed <- s.flush() }()
	var want []byte
	for i := range 10000 {
		b := []byte{byte(i), byte(i >> 8), 0xff}
		_, err := s.Write(b)
		require.NoError(t, err)
		want = append(want, b...)
		if i%10 == 0 {
			s.awaitUnsent(0)
		}
	}
	s.awaitUnsent(0)
	require.NoError(t, s.Close())
	require.ErrorIs(t, <-flushed, net.ErrClosed)
	require.Equal(t, want, c.got.Bytes())
}

// TestOtherProtocol checks that gRPC gets all bytes of its own connections.
func TestOtherProtocol(t *testing.T) {
	near, far := net.Pipe()
	go func() {
		_, _ = io.WriteString(near, "PRI * HTTP/2.0")
		near.Close()
	}()
	conn, _, err := NewServer().Credentials(insecure.NewCredentials()).ServerHandshake(far)
	require.NoError(t, err)
	got, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Equal(t, "PRI * HTTP/2.0", string(got))
}

func FuzzReadMessage(f *testing.F) {
	f.Add([]byte{kindPing, 0, 0, 0, 0, kindMessage, 1, 0, 0, 0, 'x'})
	f.Add([]byte{kindEnd, 1, 0, 0, 0, 'x'})
	f.Fuzz(func(t *testing.T, in []byte) {
		if b, err := readMessage(bytes.NewReader(in), new([headerLen]byte), helloBytesMax); err == nil {
			require.True(t, bytes.Contains(in, b))
		}
	})
}
