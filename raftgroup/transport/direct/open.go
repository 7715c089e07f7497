package direct

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
)

// hello is the first message of a client.
type hello struct {
	Method   string      `json:"method"`
	Metadata metadata.MD `json:"metadata"`
}

// Dialer opens streams.
type Dialer struct {
	// Credentials secures the connections. Required.
	Credentials credentials.TransportCredentials
	// Dial opens the network connections. If it is nil, they use TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Open opens a stream to a method of the server at addr, and waits until its handler has accepted it. The handler gets the outgoing
// gRPC metadata of ctx. The stream ends with ctx, but the caller must close it.
func (d Dialer) Open(ctx context.Context, addr, method string) (*Stream, error) {
	md, _ := metadata.FromOutgoingContext(ctx)
	first, err := json.Marshal(hello{method, md})
	if err != nil {
		return nil, err
	}
	var raw net.Conn
	if d.Dial != nil {
		raw, err = d.Dial(ctx, addr)
	} else {
		raw, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	socket := newSocket(raw)
	conn, _, err := d.Credentials.ClientHandshake(ctx, addr, socket)
	if err == nil {
		_, err = conn.Write([]byte{version})
	}
	if err != nil {
		raw.Close()
		return nil, fmt.Errorf("handshake with %s: %w", addr, err)
	}
	s := newStream(ctx, socket, conn)
	if err = s.Send(first); err == nil {
		_, err = s.Recv()
	}
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("open %s at %s: %w", method, addr, err)
	}
	return s, nil
}

// Handler serves a stream until it returns. It must call Accept before it sends. ctx has the incoming gRPC metadata, and ends with
// the stream. The client receives the error.
type Handler func(ctx context.Context, s *Stream) error

// Accept lets the client's Open return.
func (s *Stream) Accept() error { return s.Send(nil) }

// Server serves the streams that arrive at the port of a gRPC server.
type Server struct {
	handlers map[string]Handler
	ctx      context.Context
	cancel   context.CancelFunc
	// mu orders the start of a stream and Close.
	mu sync.Mutex
	wg sync.WaitGroup
}

// NewServer returns a Server without methods. The caller must close it.
func NewServer() *Server {
	s := &Server{handlers: make(map[string]Handler)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Handle adds a method. It must be called before the gRPC server starts.
func (s *Server) Handle(method string, h Handler) { s.handlers[method] = h }

// Close ends all streams and waits for their handlers.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.wg.Wait()
}

// Credentials returns the credentials for the gRPC server. They authenticate all connections with inner, and then pass those of
// this package to s.
func (s *Server) Credentials(inner credentials.TransportCredentials) credentials.TransportCredentials {
	return &dispatcher{inner, s}
}

type dispatcher struct {
	credentials.TransportCredentials
	s *Server
}

// Clone implements credentials.TransportCredentials.
func (d *dispatcher) Clone() credentials.TransportCredentials {
	return &dispatcher{d.TransportCredentials.Clone(), d.s}
}

// ServerHandshake implements credentials.TransportCredentials. gRPC limits its time, and closes the connection after an error.
func (d *dispatcher) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	socket := newSocket(raw)
	conn, info, err := d.TransportCredentials.ServerHandshake(socket)
	if err != nil {
		return nil, nil, err
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, nil, err
	}
	if first[0] != version {
		return &peeked{conn, first}, info, nil
	}
	var h hello
	b, err := readMessage(conn, new([headerLen]byte), helloBytesMax)
	if err == nil {
		err = json.Unmarshal(b, &h)
	}
	if err != nil {
		return nil, nil, err
	}
	d.s.mu.Lock()
	defer d.s.mu.Unlock()
	if d.s.ctx.Err() != nil {
		return nil, nil, net.ErrClosed
	}
	d.s.wg.Go(func() { d.s.serve(newStream(d.s.ctx, socket, conn), h) })
	return nil, nil, credentials.ErrConnDispatched
}

// endTimeout limits the time to send the error of a handler.
const endTimeout = time.Second

func (s *Server) serve(st *Stream, h hello) {
	defer st.Close()
	err := fmt.Errorf("direct: unknown method %q", h.Method)
	if handler := s.handlers[h.Method]; handler != nil {
		err = handler(metadata.NewIncomingContext(st.ctx, h.Metadata), st)
	}
	if err != nil && st.write(kindEnd, []byte(err.Error())) == nil {
		defer time.AfterFunc(endTimeout, func() { st.cancel(err) }).Stop()
		st.socket.awaitUnsent(0)
	}
}

// peeked is a connection whose first bytes have been read already.
type peeked struct {
	net.Conn
	first []byte
}

// Read implements net.Conn.
func (c *peeked) Read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}
