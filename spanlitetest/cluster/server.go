package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server"
)

// Server is a cluster in real time for other processes, which "spanlite test-server --nodes=3" runs. Each node has a TCP port, and
// SQL functions cause the faults.
type Server struct {
	c     *Cluster
	ports []*port
	// common leads to the first node that runs.
	common *port
	// control is a node outside of the cluster. It runs the SQL functions while the cluster cannot.
	control *server.Node
	wg      sync.WaitGroup // waits for the goroutines of the ports
}

// port passes TCP connections on to a node. With node 0, it chooses one for each connection.
type port struct {
	node int
	addr string

	mu       sync.Mutex
	listener net.Listener // nil while the port refuses connections
}

// Serve starts a Server. The nodes get consecutive ports from that of addr, or free ones if it is 0. The next port leads to
// any node. ctx limits only the start.
func Serve(ctx context.Context, addr string, opts Options) (_ *Server, err error) {
	first, err := net.ResolveTCPAddr("tcp", addr)
	if err != nil {
		return nil, err
	}
	if !first.IP.IsLoopback() {
		return nil, fmt.Errorf("%s is not a loopback address, and a cluster for tests has no passwords", addr)
	}
	s := new(Server)
	configure := opts.Config
	opts.Config = func(node int, cfg *server.Config) {
		cfg.Functions, cfg.CacheBytes, cfg.SQLMemoryBytes = s.c.functions(node), 32<<20, 256<<20
		if configure != nil {
			configure(node, cfg)
		}
	}
	if s.c, err = newCluster(opts); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	for _, node := range s.c.all() {
		at := *first
		if at.Port != 0 {
			at.Port += node - 1
		}
		p := &port{node: node, addr: at.String()}
		s.ports = append(s.ports, p)
		if err := s.open(p); err != nil {
			return nil, err
		}
	}
	at := *first
	if at.Port != 0 {
		at.Port += len(s.ports)
	}
	s.common = &port{addr: at.String()}
	if err := s.open(s.common); err != nil {
		return nil, err
	}
	s.c.reachable = func(node int, reachable bool) error {
		if reachable {
			return s.open(s.ports[node-1])
		}
		s.ports[node-1].close()
		return nil
	}
	if err := s.c.start(ctx); err != nil {
		return nil, err
	}
	s.control, err = server.Start(ctx, server.Config{
		Functions: s.c.functions(0), SQLAddr: netip.AddrPortFrom(first.AddrPort().Addr().Unmap(), 0).String(),
		ListenAddr: "none", CacheBytes: 4 << 20, SQLMemoryBytes: 64 << 20, Logger: s.c.opts.Logger,
	})
	if err != nil {
		return nil, err
	}
	return s, s.c.awaitReplicas(ctx)
}

// URL returns a URL with the addresses of all nodes. A client tries them in their order.
func (s *Server) URL() string { return urlOf(s.ports...) }

// CommonURL returns a URL with one address, which leads to the first node that runs. All drivers accept it.
func (s *Server) CommonURL() string { return urlOf(s.common) }

func urlOf(ports ...*port) string {
	var addrs []string
	for _, p := range ports {
		p.mu.Lock()
		addrs = append(addrs, p.addr)
		p.mu.Unlock()
	}
	return fmt.Sprintf("postgresql://root@%s/defaultdb?sslmode=disable&connect_timeout=%d", strings.Join(addrs, ","), connectTimeout/time.Second)
}

// ControlURL returns the URL of a node that no fault strikes. It has the SQL functions for faults, but none of the cluster's data.
func (s *Server) ControlURL() string { return s.control.URL() }

// Close stops the server.
func (s *Server) Close() error {
	s.c.cancel()
	var err error
	if s.control != nil {
		err = s.control.Stop()
	}
	err = errors.Join(err, s.c.close())
	for _, p := range s.ports {
		p.close()
	}
	if s.common != nil {
		s.common.close()
	}
	s.wg.Wait()
	return err
}

// open makes a port accept connections, unless it does already.
func (s *Server) open(p *port) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener != nil {
		return nil
	}
	l, err := net.Listen("tcp", p.addr)
	if err != nil {
		return err
	}
	p.listener, p.addr = l, l.Addr().String()
	s.wg.Go(func() {
		for {
			conn, err := l.Accept()
			switch {
			case err == nil:
				s.wg.Go(func() { s.forward(conn, p.node) })
			case errors.Is(err, net.ErrClosed) || kv.Sleep(s.c.ctx, retryPause) != nil:
				return
			}
		}
	})
	return nil
}

func (p *port) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener != nil {
		p.listener.Close()
		p.listener = nil
	}
}

// dial connects to a node, or to the first one that runs if node is 0.
func (s *Server) dial(ctx context.Context, node int) (net.Conn, error) {
	if node != 0 {
		return s.c.dial(ctx, node)
	}
	running := s.c.Running()
	if len(running) == 0 {
		return nil, errors.New("no node runs")
	}
	return s.c.dial(ctx, running[0])
}

// forward connects a client with a node, until one of them ends. While the node is off or starts, the client hears nothing. It
// then tries the next node after its timeout. If the connection were closed instead, libpq would give up.
func (s *Server) forward(outer net.Conn, node int) {
	defer outer.Close()
	ctx, cancel := context.WithTimeout(s.c.ctx, time.Minute)
	defer cancel()
	inner, err := s.dial(ctx, node)
	for err != nil {
		if kv.Sleep(ctx, retryPause) != nil {
			return
		}
		inner, err = s.dial(ctx, node)
	}
	end := func() {
		outer.Close()
		inner.Close()
	}
	defer context.AfterFunc(s.c.ctx, end)()
	var wg sync.WaitGroup
	for _, pair := range [][2]net.Conn{{inner, outer}, {outer, inner}} {
		wg.Go(func() {
			defer end()
			_, _ = io.Copy(pair[0], pair[1]) // the other side sees an error as the end of the connection
		})
	}
	wg.Wait()
}
