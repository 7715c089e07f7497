package pgwire

import (
	"cmp"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// pipeBytesMax is the maximum number of unread bytes in one direction. A write usually returns at once, as with a socket and
// unlike with net.Pipe. Otherwise, a client that sends a pipeline before it reads could deadlock with a server that answers.
const pipeBytesMax = 256 << 10

// Dial returns a connection that needs no socket. The server treats it like any other connection from peer. The zero Peer is the
// process itself.
func (s *Server) Dial(peer Peer) *Pipe {
	client, server := newPipe()
	server.peer = peer
	s.serveConn(server)
	return client
}

// newPipe returns the two ends of a buffered connection in memory.
func newPipe() (a, b *Pipe) {
	x, y := newPipeBuffer(), newPipeBuffer()
	return &Pipe{in: x, out: y}, &Pipe{in: y, out: x}
}

// pipeBuffer is one direction of a pipe: a bounded buffer of bytes.
type pipeBuffer struct {
	mu     sync.Mutex
	buf    []byte
	start  int        // start of the unread bytes in buf
	closed bool       // closed by either side
	cond   *sync.Cond // signalled after each change; uses mu
	// readBy and writeBy are the deadlines of the two sides.
	readBy, writeBy deadline
}

func newPipeBuffer() *pipeBuffer {
	s := new(pipeBuffer)
	s.cond = sync.NewCond(&s.mu)
	return s
}

// deadline is a point in time after which one side's calls fail.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

// set changes a deadline of s.
func (s *pipeBuffer) set(d *deadline, t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d.at = t
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	if !t.IsZero() && !s.closed {
		d.timer = time.AfterFunc(time.Until(t), func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.cond.Broadcast()
		})
	}
	s.cond.Broadcast()
}

func (s *pipeBuffer) read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.readBy.passed():
			return 0, os.ErrDeadlineExceeded
		case s.start < len(s.buf):
			n := copy(p, s.buf[s.start:])
			s.start += n
			if s.start == len(s.buf) {
				s.buf, s.start = s.buf[:0], 0
			}
			s.cond.Broadcast()
			return n, nil
		case s.closed:
			return 0, io.EOF
		case len(p) == 0:
			return 0, nil
		}
		s.cond.Wait()
	}
}

func (s *pipeBuffer) write(p []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch room := pipeBytesMax - (len(s.buf) - s.start); {
		case s.closed:
			return n, io.ErrClosedPipe
		case s.writeBy.passed():
			return n, os.ErrDeadlineExceeded
		case len(p) == 0:
			return n, nil
		case room > 0:
			if s.start > 0 && len(s.buf)+len(p) > cap(s.buf) {
				s.buf, s.start = s.buf[:copy(s.buf, s.buf[s.start:])], 0
			}
			k := min(room, len(p))
			s.buf = append(s.buf, p[:k]...)
			p, n = p[k:], n+k
			s.cond.Broadcast()
			continue
		}
		s.cond.Wait()
	}
}

func (s *pipeBuffer) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.closed = true
	for _, d := range []*deadline{&s.readBy, &s.writeBy} {
		if d.timer != nil {
			d.timer.Stop()
			d.timer = nil
		}
	}
	s.cond.Broadcast()
}

// Pipe is one end of a connection in memory.
type Pipe struct {
	in, out *pipeBuffer
	peer    Peer
}

var _ net.Conn = (*Pipe)(nil)

// Read implements net.Conn.
func (c *Pipe) Read(p []byte) (int, error) { return c.in.read(p) }

// Write implements net.Conn.
func (c *Pipe) Write(p []byte) (int, error) { return c.out.write(p) }

// Close implements net.Conn. The other end may still read what was written.
func (c *Pipe) Close() error {
	c.in.close()
	c.out.close()
	return nil
}

// Closed reports whether either end has been closed.
func (c *Pipe) Closed() bool {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	return c.in.closed
}

// LocalAddr implements net.Conn.
func (c *Pipe) LocalAddr() net.Addr { return pipeAddr{} }

// RemoteAddr implements net.Conn.
func (c *Pipe) RemoteAddr() net.Addr { return cmp.Or[net.Addr](c.peer.Addr, pipeAddr{}) }

// SetDeadline implements net.Conn.
func (c *Pipe) SetDeadline(t time.Time) error {
	c.in.set(&c.in.readBy, t)
	c.out.set(&c.out.writeBy, t)
	return nil
}

// SetReadDeadline implements net.Conn.
func (c *Pipe) SetReadDeadline(t time.Time) error { c.in.set(&c.in.readBy, t); return nil }

// SetWriteDeadline implements net.Conn.
func (c *Pipe) SetWriteDeadline(t time.Time) error { c.out.set(&c.out.writeBy, t); return nil }

// pipeAddr is the address of both ends.
type pipeAddr struct{}

// Network implements net.Addr.
func (pipeAddr) Network() string { return "pipe" }

// String implements net.Addr.
func (pipeAddr) String() string { return "pipe" }
