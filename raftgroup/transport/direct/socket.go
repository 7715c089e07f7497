package direct

import (
	"bytes"
	"net"
	"slices"
	"sync"
	"sync/atomic"
)

// TryWriter is a connection that can write without waiting. Other connections work too, but another goroutine writes to them.
type TryWriter interface {
	// TryWrite writes the part of b that the connection accepts at once, and returns its length. It leaves errors to the next Write.
	TryWrite(b []byte) int
}

const (
	// backlogBytesMax is the size of the backlog above which senders wait.
	backlogBytesMax = 1 << 20
	// pieceBytes limits a piece of the backlog, because the Go runtime cannot stop a goroutine during a copy.
	pieceBytes = 256 << 10
)

// socket is a connection whose writes can be made not to wait. Bytes that the network does not accept at once go to a backlog. It
// is below TLS, which cannot continue after a partial write.
type socket struct {
	net.Conn
	// try is nil if Conn is not a TryWriter.
	try TryWriter
	// queues is true after stopWaiting.
	queues atomic.Bool

	mu sync.Mutex
	// changed is signalled after each change of the following fields.
	changed sync.Cond
	backlog [][]byte
	// unsent is the size of the backlog and of the piece that flush is writing.
	unsent int
	closed bool
}

func newSocket(c net.Conn) *socket {
	s := &socket{Conn: c}
	s.try, _ = c.(TryWriter)
	s.changed.L = &s.mu
	return s
}

// stopWaiting makes later writes return at once. The caller must run flush.
func (s *socket) stopWaiting() { s.queues.Store(true) }

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	if !s.queues.Load() {
		return s.Conn.Write(b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, net.ErrClosed
	}
	rest := b
	if s.unsent == 0 && s.try != nil {
		rest = b[s.try.TryWrite(b):]
	}
	for piece := range slices.Chunk(rest, pieceBytes) {
		s.backlog = append(s.backlog, bytes.Clone(piece))
		s.unsent += len(piece)
		s.changed.Broadcast()
	}
	return len(b), nil
}

// flush writes the backlog until the connection fails or is closed.
func (s *socket) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.closed {
		if len(s.backlog) == 0 {
			s.changed.Wait()
			continue
		}
		piece := s.backlog[0]
		s.backlog[0], s.backlog = nil, s.backlog[1:]
		s.mu.Unlock()
		_, err := s.Conn.Write(piece)
		s.mu.Lock()
		if err != nil {
			return err
		}
		s.unsent -= len(piece)
		s.changed.Broadcast()
	}
	return net.ErrClosed
}

func (s *socket) hasRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsent <= backlogBytesMax
}

func (s *socket) awaitRoom() { s.awaitUnsent(backlogBytesMax) }

// awaitUnsent waits until at most n bytes are unsent, or the connection is closed.
func (s *socket) awaitUnsent(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.unsent > n && !s.closed {
		s.changed.Wait()
	}
}

// Close implements net.Conn.
func (s *socket) Close() error {
	s.mu.Lock()
	s.closed, s.backlog = true, nil
	s.changed.Broadcast()
	s.mu.Unlock()
	return s.Conn.Close()
}
