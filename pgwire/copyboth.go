package pgwire

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// feedbackBytesMax is the maximum size of a client's message during CopyBoth. Such messages only report positions.
	feedbackBytesMax = 1 << 10
	// interruptPatience is how long an interrupted stream waits for the client to read the pending output.
	interruptPatience = 5 * time.Second
)

// CopyBoth implements session.Client.
func (c *conn) CopyBoth() (session.Duplex, error) {
	if e := c.wr.encoding(); e.Converts() {
		return nil, sqlstate.Unsupported("replication in encoding %s", e.Name)
	}
	c.unwatchClient() // Receive notices the end of the connection
	c.copyResponse('W', false, 0)
	if err := c.wr.flush(); err != nil {
		return nil, err
	}
	// Receive does not run on the session's goroutine, so it must not account for memory.
	d := &duplex{c: c, reserved: c.rd.reserved}
	c.rd.limit, c.rd.reserved = feedbackBytesMax, false
	return d, nil
}

// duplex is a connection in the mode CopyBoth. The caller of Receive owns the reader, and the caller of Send the writer.
type duplex struct {
	c           *conn
	reserved    bool
	interrupted atomic.Bool
	// gone says that Receive has reached the end of the connection.
	gone bool
}

var errStreamLost = fatal(sqlstate.ConnectionFailure, "unexpected EOF on standby connection")

// Send implements session.Duplex.
func (d *duplex) Send(header, data []byte) error {
	w := &d.c.wr
	m := w.begin('d')
	w.out = longbytes.Append(append(w.out, header...), data)
	w.end(m)
	if w.maybeFlush() != nil {
		return errStreamLost
	}
	return nil
}

// Flush implements session.Duplex.
func (d *duplex) Flush() error {
	if d.c.wr.flush() != nil {
		return errStreamLost
	}
	return nil
}

// Receive implements session.Duplex. A stream has no transaction, so a drain ends it at once.
func (d *duplex) Receive() ([]byte, error) {
	c := d.c
	for {
		switch {
		case c.killed.Load():
			return nil, errShutdown
		case c.draining.Load():
			return nil, errDrained
		case d.interrupted.Load():
			return nil, io.ErrClosedPipe
		}
		switch typ, body, err := c.rd.next(); {
		case isTimeout(err): // somebody has woken the connection
			c.nc.SetReadDeadline(time.Time{})
		case err != nil || typ == 'X':
			d.gone = true
			return nil, errStreamLost
		case typ == 'd':
			return body, nil
		case typ == 'c':
			return nil, io.EOF
		default:
			return nil, fatal(sqlstate.ProtocolViolation, "invalid standby message type \"%c\"", typ)
		}
	}
}

// Interrupt implements session.Duplex.
func (d *duplex) Interrupt() {
	d.interrupted.Store(true)
	d.c.wake()
	d.c.raw.SetWriteDeadline(time.Now().Add(interruptPatience))
}

// Close implements session.Duplex.
func (d *duplex) Close() {
	c := d.c
	c.rd.limit, c.rd.reserved = c.srv.cfg.MessageBytesMax, d.reserved
	c.raw.SetWriteDeadline(time.Time{})
	if d.gone && c.wr.err == nil {
		c.wr.err = errClientGone
	}
}
