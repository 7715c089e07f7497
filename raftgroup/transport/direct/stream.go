// Package direct carries a stream of messages on a connection of its own, without HTTP/2. The connection uses the port and the
// credentials of the node's gRPC server.
//
// gRPC passes each message to a writing goroutine, and each received one from a reading goroutine. Each of these steps wakes a
// thread, which costs more than the read of a row. Here, the sender writes to the socket itself, and the receiver reads from it.
// Batches and Raft messages use such streams. Rare messages use gRPC.
//
// # Format
//
// After the TLS handshake, if any, the client sends the byte 1. HTTP/2 begins with "P" instead. Then both sides send records.
// Integers are little-endian.
//
//	 0      1         5
//	+------+---------+---------+
//	| kind | len u32 | payload |
//	+------+---------+---------+
//
//	kind 1  message
//	     2  ping: no payload
//	     3  end:  the payload is the text of the handler's error
//
// The first message of the client is a hello in JSON. The server accepts the stream with an empty message, or ends it.
//
// # Failures
//
// Both sides send a ping every two seconds. A side closes the connection if it has waited in vain during four of its own pings.
package direct

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/tick"
)

const (
	version   = 1
	headerLen = 5

	kindMessage = 1
	kindPing    = 2
	kindEnd     = 3

	// messageBytesMax limits a message, and helloBytesMax the first one.
	messageBytesMax = 256 << 20
	helloBytesMax   = 4 << 10
	// bufferBytes is the size of the buffers for reading and writing. Longer messages bypass them.
	bufferBytes = 32 << 10

	pingInterval = 2 * time.Second
	silentPings  = 4
)

var (
	errRecord = errors.New("direct: malformed record")
	errSilent = errors.New("direct: the peer is silent")
)

// Stream is one end of a stream. One goroutine at a time may call Recv. The other methods are safe for concurrent use.
type Stream struct {
	socket *socket
	// conn is socket, or the TLS connection on it.
	conn   net.Conn
	in     *bufio.Reader
	header [headerLen]byte
	// reads counts the beginnings and the ends of reads from conn. It is odd while Recv waits for the peer.
	reads atomic.Uint64

	// ctx ends with the stream, and has the reason as its cause.
	ctx    context.Context
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup

	// mu is held while a record is written to conn, which does not wait.
	mu  sync.Mutex
	out []byte
}

// newStream starts the goroutines of a stream, which end with ctx. The caller must call Close.
func newStream(ctx context.Context, socket *socket, conn net.Conn) *Stream {
	s := &Stream{socket: socket, conn: conn}
	s.in = bufio.NewReaderSize((*reader)(s), bufferBytes)
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	socket.stopWaiting()
	s.wg.Go(func() { s.cancel(socket.flush()) })
	s.wg.Go(s.watch)
	return s
}

// reader counts the reads of a Stream.
type reader Stream

func (r *reader) Read(b []byte) (int, error) {
	r.reads.Add(1)
	defer r.reads.Add(1)
	return r.conn.Read(b)
}

// watch sends pings, and closes the connection when the stream ends.
func (s *Stream) watch() {
	defer s.socket.Close()
	var last uint64
	for silent := 0; silent < silentPings; {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.After(pingInterval):
		}
		if reads := s.reads.Load(); reads != last || reads%2 == 0 {
			last, silent = reads, 0
		} else {
			silent++
		}
		if s.Ready() {
			_ = s.write(kindPing, nil) // an error ends the stream
		}
	}
	s.cancel(errSilent)
}

// Ready reports whether Send would return without waiting.
func (s *Stream) Ready() bool { return s.socket.hasRoom() }

// Send sends a message. It waits only while much of the earlier ones is still unsent. It does not keep b.
func (s *Stream) Send(b []byte) error {
	if len(b) > messageBytesMax {
		return fmt.Errorf("direct: message of %d bytes is too long", len(b))
	}
	s.socket.awaitRoom()
	return s.write(kindMessage, b)
}

// TrySend is like Send, but never waits. It returns false if it has not sent the message. It refuses long messages.
func (s *Stream) TrySend(b []byte) bool {
	return len(b) <= bufferBytes && s.Ready() && s.write(kindMessage, b) == nil
}

func (s *Stream) write(kind byte, b []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := min(len(b), bufferBytes)
	s.out = binary.LittleEndian.AppendUint32(append(s.out[:0], kind), uint32(len(b)))
	s.out = append(s.out, b[:first]...)
	_, err := s.conn.Write(s.out)
	if err == nil && first < len(b) {
		_, err = s.conn.Write(b[first:])
	}
	return s.fail(err)
}

// fail ends the stream if err is not nil. It then returns the first reason for the end.
func (s *Stream) fail(err error) error {
	if err == nil {
		return nil
	}
	s.cancel(err)
	return context.Cause(s.ctx)
}

// Recv returns the next message, which the caller may keep. It returns io.EOF if the peer has closed the stream.
func (s *Stream) Recv() ([]byte, error) {
	b, err := readMessage(s.in, &s.header, messageBytesMax)
	return b, s.fail(err)
}

// readMessage reads records up to the next message.
func readMessage(in io.Reader, header *[headerLen]byte, bytesMax uint32) ([]byte, error) {
	for {
		if _, err := io.ReadFull(in, header[:]); err != nil {
			return nil, err
		}
		kind, n := header[0], binary.LittleEndian.Uint32(header[1:])
		if kind < kindMessage || kind > kindEnd || n > bytesMax {
			return nil, errRecord
		}
		b := make([]byte, n)
		if _, err := io.ReadFull(in, b); err == io.EOF {
			return nil, io.ErrUnexpectedEOF
		} else if err != nil {
			return nil, err
		}
		switch kind {
		case kindMessage:
			return b, nil
		case kindEnd:
			return nil, errors.New(string(b))
		}
	}
}

// Close ends the stream at once, and waits for its goroutines. Unsent messages are lost.
func (s *Stream) Close() {
	s.cancel(net.ErrClosed)
	s.wg.Wait()
}
