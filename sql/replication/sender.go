package replication

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The stream has these messages. Integers are big-endian, and times are microseconds since 2000.
//
//	data        server   'w' position u64, position u64, time i64, message of the plug-in
//	keep-alive  server   'k' position u64, time i64, wants a reply u8
//	feedback    client   'r' written u64, flushed u64, applied u64, time i64, wants a reply u8

// Conn is a client connection in the mode CopyBoth. One goroutine may send while another receives.
type Conn interface {
	// Send adds a message of two parts to the output. Flush writes the output.
	Send(header, data []byte) error
	Flush() error
	// Receive returns the next message, which is valid until the next call. The error is io.EOF if the client has ended the stream.
	Receive() ([]byte, error)
	// Interrupt makes Receive return, and limits the time for which Send and Flush block. Any goroutine may call it.
	Interrupt()
}

// Status describes a running stream. It is a row of pg_stat_replication.
type Status struct {
	// CaughtUp says that the stream has reached the present at least once.
	CaughtUp bool     `json:"caught_up"`
	Sent     slot.LSN `json:"sent"`
	// Written, Flushed and Applied are the last positions that the consumer has reported.
	Written Report `json:"written"`
	Flushed Report `json:"flushed"`
	Applied Report `json:"applied"`
	// Replied is the time of the last report, or zero.
	Replied time.Time `json:"replied,omitzero"`
}

// Report is a position of the consumer. Lag is its age at the time when it was first reported.
type Report struct {
	LSN slot.LSN      `json:"lsn"`
	Lag time.Duration `json:"lag"`
}

// Status returns the state of the running stream, or nil if there is none.
func (s *Session) Status() *Status {
	w := s.sender.Load()
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return new(w.mu.Status)
}

// Stream executes START_REPLICATION. open switches the connection to the mode CopyBoth. Stream returns nil if the client has ended
// the stream. It fails if the client is silent for longer than timeout, unless this is 0.
func (s *Session) Stream(ctx context.Context, c *Start, timeout time.Duration, open func() (Conn, error)) error {
	now, err := s.cfg.Host.Present()
	if err != nil {
		return err
	}
	if c.From > slot.After(now) {
		return sqlstate.New(sqlstate.InvalidParameterValue, "requested starting point %s is ahead of the position of this server %s", c.From, slot.After(now))
	}
	return s.use(ctx, c.Slot, func(l *slot.Lease) (err error) {
		w := &sender{session: s, timeout: timeout, pinged: make(chan struct{}, 1)}
		if w.cursor, err = s.newCursor(l, c.From, c.Options); err != nil {
			return err
		}
		defer w.decoder.close()
		w.selection = w.decoder.plugin.selection()
		w.mu.Sent, w.mu.confirmed, w.mu.heard = w.position(), l.Slot().Confirmed, time.Now()
		if c.From > l.Slot().Start(w.selection) {
			w.mu.awaited = c.From // the consumer has the transactions before it, but may still lose them
		}
		if w.conn, err = open(); err != nil {
			return err
		}
		s.sender.Store(w)
		defer s.sender.Store(nil)
		return w.run(ctx)
	})
}

// sender sends the changes of a slot to a consumer. The goroutine of the session decodes and sends. It can block on a range or on
// the consumer for a long time. So other goroutines receive feedback, send keep-alives, and check the timeout.
type sender struct {
	*cursor
	session   *Session
	conn      Conn
	selection string
	timeout   time.Duration
	// pinged gets a value when the consumer wants a reply.
	pinged chan struct{}

	// sending is held during writes to conn, and protects header. It is locked before mu.
	sending sync.Mutex
	header  []byte

	mu struct {
		sync.Mutex
		// Invariant: all transactions before Status.Sent are in the output of conn.
		Status
		// confirmed is the highest position that the consumer has flushed. awaited is the end of the last transaction sent to it.
		confirmed, awaited slot.LSN
		// heard is the time of the consumer's last message.
		heard time.Time
	}
}

// run sends until one of the goroutines ends.
func (w *sender) run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop(nil)
	wg.Go(func() { stop(w.receive()) })
	wg.Go(func() { stop(w.repeat(ctx, w.pinged, w.sendKeepAlive)) })
	wg.Go(func() {
		stop(w.repeat(ctx, nil, w.checkSilence))
		w.conn.Interrupt()
	})
	stop(w.follow(ctx))
	if err := context.Cause(ctx); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// caughtUpLag is the distance from the present below which a stream has caught up.
const caughtUpLag = 2 * time.Second

// idleInterval is the time after which the position of a stream without changes advances.
const idleInterval = time.Second

// follow sends one window after the other, each with a keep-alive for its end.
func (w *sender) follow(ctx context.Context) error {
	w.decoder.sink = func(m *Message) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return w.sendData(m)
	}
	for {
		if err := w.sendKeepAlive(); err != nil {
			return err
		}
		if err := w.lease.Check(ctx); err != nil {
			return err
		}
		resolved, err := w.stream.Next(ctx, &w.decoder, idleInterval)
		if err != nil {
			return w.explain(ctx, err)
		}
		w.mu.Lock()
		w.mu.Sent, w.mu.CaughtUp = slot.After(resolved), w.mu.CaughtUp || w.session.cfg.Slots.DB.Now().Sub(resolved) < caughtUpLag
		w.advanceLocked()
		w.mu.Unlock()
	}
}

// advanceLocked moves the slot. If the consumer has confirmed all of its transactions, it needs nothing before Sent.
func (w *sender) advanceLocked() {
	p := slot.Progress{Confirmed: w.mu.confirmed}
	if w.mu.confirmed >= w.mu.awaited {
		p.Needed, p.Selection = w.mu.Sent, w.selection
	}
	w.lease.Advance(p)
}

func (w *sender) sendData(m *Message) error {
	w.sending.Lock()
	defer w.sending.Unlock()
	at := uint64(m.LSN)
	switch m.Kind {
	case MessageDescription:
		at = 0 // consumers must not take a description for progress
	case MessageCommit:
		// Send may write the output, and the consumer may answer before it returns.
		w.mu.Lock()
		w.mu.Sent, w.mu.awaited = m.LSN, m.LSN
		w.mu.Unlock()
	}
	if m.Data == nil {
		return nil // the next keep-alive tells the consumer the position
	}
	w.header = appendTime(be.AppendUint64(be.AppendUint64(append(w.header[:0], 'w'), at), at), time.Now())
	return w.conn.Send(w.header, m.Data)
}

// sendKeepAlive sends the position and writes the output. It asks for a reply after half of the timeout.
func (w *sender) sendKeepAlive() error {
	w.sending.Lock()
	defer w.sending.Unlock()
	w.mu.Lock()
	sent, silence := w.mu.Sent, time.Since(w.mu.heard)
	w.mu.Unlock()
	wantsReply := byte(0)
	if w.timeout > 0 && silence > w.timeout/2 {
		wantsReply = 1
	}
	w.header = append(appendTime(be.AppendUint64(append(w.header[:0], 'k'), uint64(sent)), time.Now()), wantsReply)
	if err := w.conn.Send(w.header, nil); err != nil {
		return err
	}
	return w.conn.Flush()
}

// repeat calls step regularly, and after each value from now. It returns when ctx ends or step fails.
func (w *sender) repeat(ctx context.Context, now <-chan struct{}, step func() error) error {
	interval := time.Second
	if w.timeout != 0 {
		interval = min(max(w.timeout/4, time.Millisecond), time.Second)
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		case <-now:
		}
		if err := step(); err != nil {
			return err
		}
	}
}

// checkSilence returns an error if the consumer has been silent for too long.
func (w *sender) checkSilence() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timeout > 0 && time.Since(w.mu.heard) > w.timeout {
		return fatal(sqlstate.ConnectionFailure, "terminating walsender process due to replication timeout")
	}
	return nil
}

func fatal(code sqlstate.Code, message string) error {
	return &sqlstate.Error{Severity: "FATAL", Code: code, Message: message}
}

func (w *sender) receive() error {
	for {
		m, err := w.conn.Receive()
		if err != nil {
			return err
		}
		f, err := decodeFeedback(m)
		if err != nil {
			return err
		}
		w.note(f)
		if f.wantsReply {
			select {
			case w.pinged <- struct{}{}:
			default:
			}
		}
	}
}

// feedback is a message of the consumer. A position is 0 if the consumer does not report it.
type feedback struct {
	written, flushed, applied slot.LSN
	wantsReply                bool
}

const feedbackBytes = 34

func decodeFeedback(m []byte) (feedback, error) {
	switch {
	case len(m) >= feedbackBytes && m[0] == 'r':
		at := func(i int) slot.LSN { return slot.LSN(be.Uint64(m[1+8*i:])) }
		return feedback{at(0), at(1), at(2), m[feedbackBytes-1] != 0}, nil
	case len(m) > 0 && m[0] == 'h': // feedback of a hot standby, which is only a sign of life
		return feedback{}, nil
	}
	return feedback{}, fatal(sqlstate.ProtocolViolation, "invalid standby message")
}

func (w *sender) note(f feedback) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.heard, w.mu.Replied = now, now
	for report, at := range map[*Report]slot.LSN{&w.mu.Written: f.written, &w.mu.Flushed: f.flushed, &w.mu.Applied: f.applied} {
		at = min(at, w.mu.Sent)
		if at > report.LSN {
			*report = Report{at, max(now.Sub(at.Snapshot().Time()), 0)}
		}
	}
	w.mu.confirmed = max(w.mu.confirmed, w.mu.Flushed.LSN)
	w.advanceLocked()
}
