package pgwire

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/xdg-go/scram"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// conn is a client connection. It belongs to the goroutine that runs serve. Other goroutines access only the atomic fields and
// raw.
type conn struct {
	srv *Server
	// backend is the Backend of the server. It is set when the client may log in.
	backend *Backend
	nc      net.Conn
	// raw is the socket below TLS. It never changes, so other goroutines may use it.
	raw net.Conn
	log *slog.Logger
	rd  *reader
	wr  writer
	// binding is the channel binding for SCRAM.
	binding scram.ChannelBinding

	ctx     context.Context
	stop    context.CancelFunc
	session atomic.Pointer[sql.Session]
	pid     uint32 // protected by Server.mu until the end of startup
	secret  []byte

	// describeRows makes BeginRows send a RowDescription. It is true during a simple Query.
	describeRows bool
	// calling is true during a FunctionCall. Its result is a single value without a row.
	calling bool
	// skipToSync is set after an error in the extended protocol. Messages until the next Sync are ignored.
	skipToSync bool
	// pipelining means that the last message belongs to the extended protocol. The client then requests the answers with Sync or
	// Flush.
	pipelining bool
	// busy means that a transaction may be open: the last ReadyForQuery has said so, or the client has sent a message since.
	busy bool
	// rowColumns and rowFormats describe the current result set.
	rowColumns []session.Column
	rowFormats []int16
	bind       bindBuffers
	// reports are the changed settings that will be sent before the next ReadyForQuery.
	reports []session.Setting
	// reported has the values that the client knows. A rollback may restore one before the change was sent.
	reported map[string]string

	// keepAlive contains the current keep-alive settings of the socket.
	keepAlive settings.KeepAlive
	watch     watch

	draining atomic.Bool
	killed   atomic.Bool
}

// errClientGone ends a connection without a message.
var errClientGone = errors.New("client closed the connection")

func (c *conn) setConn(nc net.Conn) {
	c.nc = nc
	c.wr.conn = nc
	c.rd.src = nc
}

// serve runs the connection to its end.
func (c *conn) serve() {
	c.rd = newReader(c.nc, c.srv.cfg.MessageBytesMax)
	c.setConn(c.nc)
	c.reported = map[string]string{}
	c.ctx, c.stop = context.WithCancel(context.Background())
	defer c.stop()
	defer func() { c.nc.Close() }()
	defer func() {
		if s := c.session.Load(); s != nil {
			guard.Log(c.log, guard.Run(func() error { s.Close(); return nil }), "the end of a session")
		}
	}()
	err := guard.Run(func() error {
		if err := c.startup(); err != nil {
			return err
		}
		return c.run()
	})
	if guard.Panicked(err) {
		guard.Log(c.log, err, "a session, which is closed and rolled back")
		c.wr.abandon()
		e := sqlstate.From(err)
		err = fatal(e.Code, "%s", e.Message)
	}
	c.fail(err)
	if errors.Is(err, errDrained) {
		c.linger()
	}
}

// lingerTime is how long a drained connection waits for the client to close it.
const lingerTime = 500 * time.Millisecond

// linger discards input until the client closes the connection. Closing a socket with unread input resets the connection. A
// proxy could then drop the last answers, and the client would not know whether its transaction has committed.
func (c *conn) linger() {
	if half, ok := c.nc.(halfCloser); ok && half.CloseWrite() == nil {
		c.raw.SetReadDeadline(time.Now().Add(lingerTime))
		_, _ = io.Copy(io.Discard, c.raw)
	}
}

// fail sends the client the error with which the connection ends, if the client is still connected.
func (c *conn) fail(err error) {
	switch {
	case err == nil || errors.Is(err, errNoSession) || errors.Is(err, errClientGone):
		return
	case c.killed.Load():
		err = errShutdown
	case isTimeout(err) && c.session.Load() == nil:
		return
	}
	if tooLarge, ok := errors.AsType[*messageTooLargeError](err); ok {
		err = fatal(sqlstate.ProtocolViolation, "%s", tooLarge.Error())
	}
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		if !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, net.ErrClosed) {
			c.log.Debug("connection ended", "error", err)
		}
		return
	}
	if e.Severity != "FATAL" {
		copied := *e
		copied.Severity = "FATAL"
		e = &copied
	}
	c.wr.errorMessage('E', e)
	c.nc.SetWriteDeadline(time.Now().Add(time.Second))
	c.wr.flush()
}

// kill ends the connection immediately and cancels the running statement. Other goroutines call it.
func (c *conn) kill() {
	c.killed.Store(true)
	if s := c.session.Load(); s != nil {
		s.Cancel()
	}
	c.wake()
}

// drain ends the connection as soon as no transaction is open. Other goroutines call it.
func (c *conn) drain() {
	c.draining.Store(true)
	c.wake()
}

// wake interrupts the wait for the client's next message, so that the state of the session is checked. Other goroutines call it.
func (c *conn) wake() { c.raw.SetReadDeadline(time.Unix(1, 0)) }

// answer writes the output if the client is waiting for it. In the middle of a pipeline, the client is not waiting. The output
// then stays in the buffer as long as it fits, because a transaction can only be repeated if nothing was sent (sql/pipeline.go).
func (c *conn) answer() error {
	if c.pipelining {
		return c.wr.maybeFlush()
	}
	return c.wr.flush()
}

// read returns the next message. If the client has sent nothing more, read first writes the output.
func (c *conn) read() (typ byte, body []byte, err error) {
	s := c.session.Load()
	if err := c.wr.maybeFlush(); err != nil { // a client may send requests without ever waiting
		return 0, nil, errClientGone
	}
	var deadline time.Time
	expired := func() bool { return !deadline.IsZero() && s.Time().Since(deadline) >= 0 }
	stopTimer := func() bool { return false }
	defer func() { stopTimer() }()
	for {
		if !c.rd.buffered() {
			// The time starts before the client has the answer, so that it includes whatever the client skips next.
			if idle := s.IdleTimeout(); idle > 0 && deadline.IsZero() {
				deadline = s.Time().Now().Add(idle)
				stopTimer = s.Time().At(deadline, c.wake)
			}
			s.DeliverNotifications()
			if err := c.answer(); err != nil {
				return 0, nil, errClientGone
			}
			s.CheckIdle()
		}
		if err := c.interrupted(s); err != nil {
			return 0, nil, err
		}
		if expired() {
			return 0, nil, s.IdleTimeoutError()
		}
		typ, body, err = c.rd.next()
		switch {
		case err == nil && expired():
			return 0, nil, s.IdleTimeoutError()
		case err == nil && !c.pipelining && s.Ended() != nil: // the message has arrived before the read noticed the wake
			return 0, nil, s.Ended()
		case err == nil:
			return typ, body, nil
		case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed):
			return 0, nil, errClientGone
		case !isTimeout(err):
			return 0, nil, err
		}
		// The read has timed out, because kill, drain or wake has set a deadline in the past. The next round finds out why.
		if err := c.interrupted(s); err != nil {
			return 0, nil, err
		}
		c.nc.SetReadDeadline(time.Time{})
	}
}

// interrupted returns an error if the server wants to end the connection now.
func (c *conn) interrupted(s *sql.Session) error {
	// The last Execute may have committed. The client learns this only from the answer to its Sync.
	if err := s.Ended(); err != nil && !(c.pipelining && c.SyncFollows()) {
		return err
	}
	switch {
	case c.killed.Load():
		return errShutdown
	case c.draining.Load() && !c.busy:
		return errDrained
	}
	return nil
}

// run handles messages until the client disconnects.
func (c *conn) run() error {
	s := c.session.Load()
	c.rd.reserve = s.ReserveMessage
	defer c.unwatchClient()
	for {
		typ, body, err := c.read()
		refused, isRefused := errors.AsType[*refusedMessageError](err)
		if isRefused {
			typ, body = refused.typ, nil
		} else if err != nil {
			return err
		}
		if c.skipToSync && typ != 'S' && typ != 'X' {
			continue
		}
		c.busy = c.busy || typ != 'd' && typ != 'c' && typ != 'f' // no ReadyForQuery follows the rest of a failed COPY
		c.watchClient(s.ClientCheckInterval())
		if err = c.checkTimeout(s, typ); isRefused {
			err = refused.err
		}
		if err != nil {
			if typ == 'Q' || typ == 'F' || typ == 'S' && !isRefused {
				s.Reject(err)
				err = c.answered(s, err)
			}
			typ = 0
		}
		switch typ {
		case 0:
		case 'X':
			// The buffer may still contain answers.
			c.nc.SetWriteDeadline(time.Now().Add(time.Second))
			c.wr.flush()
			return nil
		case 'S':
			c.skipToSync = false
			c.ready(s)
		case 'Q':
			err = c.simpleQuery(s, body)
		case 'P':
			err = c.parse(s, body)
		case 'B':
			err = c.bindMessage(s, body)
		case 'D':
			err = c.describe(s, body)
		case 'E':
			err = c.execute(s, body)
		case 'C':
			err = c.close(s, body)
		case 'H':
			s.BeforePause()
			err = c.wr.flush()
		case 'd', 'c', 'f':
			// These messages belong to a COPY that has failed.
		case 'F':
			err = c.functionCall(s, body)
		default:
			return fatal(sqlstate.ProtocolViolation, "invalid frontend message type %d", typ)
		}
		c.unwatchClient()
		c.pipelining = err == nil && (typ == 'P' || typ == 'B' || typ == 'D' || typ == 'E' || typ == 'C')
		if err != nil {
			if c.wr.err != nil {
				return errClientGone
			}
			e, ok := errors.AsType[*sqlstate.Error](err)
			if ok && e.Severity == "FATAL" {
				return err
			}
			if c.killed.Load() {
				return errShutdown
			}
			s.Reject(err)
			c.wr.errorMessage('E', err)
			c.skipToSync = true
		}
	}
}

// checkTimeout returns an error if statement_timeout has expired between earlier messages and one of type typ.
func (c *conn) checkTimeout(s *sql.Session, typ byte) error {
	switch typ {
	case 'P', 'B', 'D', 'E':
		return s.CarryTimeout(true)
	case 'S', 'Q', 'F':
		if err := s.CarryTimeout(false); !c.skipToSync { // otherwise the client has an error already
			return err
		}
	}
	return nil
}

// simpleQuery handles a Query message. It sends the answer and ReadyForQuery.
func (c *conn) simpleQuery(s *sql.Session, body []byte) error {
	d := c.fieldsOf(body)
	text := d.cstring()
	if !d.ok() {
		return c.malformed(s, d.failure("Query"))
	}
	c.describeRows = true
	err := s.Query(longbytes.String(text))
	c.describeRows = false
	return c.answered(s, err)
}

// malformed answers an invalid Query or FunctionCall message with an error. It also sends ReadyForQuery, because no Sync follows
// these messages.
func (c *conn) malformed(s *sql.Session, err error) error {
	s.Reject(err)
	return c.answered(s, err)
}

// answered sends the error, if any, and ReadyForQuery after a Query or FunctionCall message.
func (c *conn) answered(s *sql.Session, err error) error {
	if err != nil {
		if e, ok := errors.AsType[*sqlstate.Error](err); (ok && e.Severity == "FATAL") || c.wr.err != nil || c.killed.Load() {
			return err
		}
		c.wr.errorMessage('E', err)
	}
	c.ready(s)
	return nil
}

// functionCall handles a FunctionCall message. It sends the answer and ReadyForQuery.
func (c *conn) functionCall(s *sql.Session, body []byte) error {
	d := fields{b: body}
	call := sql.FunctionCall{Function: uint32(d.int32())}
	for range d.count(2) {
		call.ArgFormats = append(call.ArgFormats, d.int16())
	}
	for range d.count(4) {
		if n := d.int32(); n >= 0 {
			call.Args = append(call.Args, append([]byte{}, d.take(int(n))...))
		} else {
			call.Args = append(call.Args, nil)
		}
	}
	call.ResultFormat = d.int16()
	if !d.ok() {
		return c.malformed(s, d.failure("FunctionCall"))
	}
	c.calling = true
	err := s.CallFunction(&call)
	c.calling = false
	return c.answered(s, err)
}

// ready ends the implicit transaction. It then sends notifications, changed settings and ReadyForQuery.
func (c *conn) ready(s *sql.Session) {
	status, err := s.Sync()
	if err != nil {
		c.wr.errorMessage('E', err)
	}
	s.DeliverNotifications()
	if k := s.KeepAlive(); k != c.keepAlive {
		c.setKeepAlive(k)
	}
	c.sendReports()
	c.busy = status != sql.TxnIdle
	c.wr.readyForQuery(status)
}

// sendReports sends the settings whose values the client does not know yet.
func (c *conn) sendReports() {
	for _, r := range c.reports {
		if known, ok := c.reported[r.Name]; !ok || known != r.Value {
			c.reported[r.Name] = r.Value
			c.wr.parameterStatus(r.Name, r.Value)
		}
	}
	c.reports = c.reports[:0]
}

// setKeepAlive sets the keep-alive options of the socket.
func (c *conn) setKeepAlive(k settings.KeepAlive) {
	c.keepAlive = k
	if tcp, ok := c.raw.(keepAliver); ok {
		// In the settings, 0 means the default of the operating system. In Go, this is -1. Options that the system does not
		// support are ignored.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: true, Idle: cmp.Or(k.Idle, -1), Interval: cmp.Or(k.Interval, -1), Count: cmp.Or(k.Count, -1),
		})
	}
}

// fieldsOf returns a decoder for a message whose strings are in the client's encoding.
func (c *conn) fieldsOf(body []byte) fields { return fields{b: body, encoding: c.wr.encoding()} }

// failure returns the error for a message for which ok is false.
func (d *fields) failure(name string) error {
	if d.untranslatable != nil {
		return d.untranslatable
	}
	return sqlstate.New(sqlstate.ProtocolViolation, "invalid message format of %s message", name)
}

// TCP connections have these methods. Unix sockets lack the second one, and the connections of tests may lack both.
type (
	halfCloser interface{ CloseWrite() error }
	keepAliver interface {
		SetKeepAliveConfig(net.KeepAliveConfig) error
	}
)
