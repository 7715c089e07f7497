package session

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn/temporary"
)

// The reasons for which a statement's context ends.
var (
	ErrCancelRequest = sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request")
	errStatementTime = sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to statement timeout")
	ErrTxnTime       = &sqlstate.Error{Code: sqlstate.TransactionTimeout, Severity: "FATAL", Message: "terminating connection due to transaction timeout"}
	ErrSessionClosed = &sqlstate.Error{Code: sqlstate.AdminShutdown, Severity: "FATAL", Message: "terminating connection due to administrator command"}
)

// Context is the context.Context of the session's running statement. All statements of a session use the same object,
// because a new context costs more allocations than a point read. A statement without a timeout allocates nothing here unless it
// is cancelled.
//
// The session's goroutine calls begin and finish. Other goroutines may call cancel at any time, which affects only a running
// statement.
type Context struct {
	parent context.Context
	// store is the result of storeOf.
	store *temporary.Store
	// turn measures the statements.
	turn *priority.Turn
	// clock is the clock for timeouts.
	clock *tick.Clock
	// onCancel is called when a running statement is cancelled. It may be nil.
	onCancel func()
	// span is the current span of a traced statement, or nil.
	span atomic.Pointer[kv.TraceSpan]

	mu        sync.Mutex
	running   bool
	done      chan struct{} // created on first use, and replaced after it has been closed
	closed    bool
	err       error
	deadline  time.Time
	stopTimer func() bool
	// timeoutErr is the cause of the cancellation at the deadline.
	timeoutErr error
	// inMessage is true between BeginMessage and EndMessage. early means that a cancel request has arrived meanwhile, while no statement ran.
	inMessage, early bool
	// generation lets a timer detect that its statement has already ended.
	generation uint64

	// after contains the functions to call when a statement is cancelled (AfterFunc). notifying is the number of these functions
	// that are running. notified is signalled when one of them returns.
	after     map[*func()]struct{}
	notifying int
	notified  *sync.Cond
}

// Begin starts a statement. If timeout is positive, the statement is cancelled with timeoutErr after this time.
func (c *Context) Begin(timeout time.Duration, timeoutErr error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.notifying > 0 { // functions of the previous statement are still running and may call Err
		if c.notified == nil {
			c.notified = sync.NewCond(&c.mu)
		}
		c.notified.Wait()
	}
	c.running = true
	c.generation++
	c.err = nil
	c.deadline = time.Time{}
	if c.closed {
		c.done, c.closed = nil, false
	}
	if timeout > 0 {
		c.deadline, c.timeoutErr = time.Now().Add(timeout), timeoutErr
		generation := c.generation
		c.stopTimer = c.clock.At(c.clock.Now().Add(timeout), func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.generation == generation {
				c.cancelLocked(timeoutErr)
			}
		})
	}
	if c.parent.Err() != nil {
		c.cancelLocked(ErrSessionClosed)
	}
	if c.early {
		c.cancelLocked(ErrCancelRequest)
	}
}

// BeginMessage makes a cancel request count even before and between the statements of a message, until EndMessage is called. The client
// already waits then, for example while the session plans a shared statement. The request cancels the next statement of the message.
func (c *Context) BeginMessage() { c.setInMessage(true) }

// EndMessage undoes BeginMessage, and forgets a request that has found no statement.
func (c *Context) EndMessage() { c.setInMessage(false) }

func (c *Context) setInMessage(in bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inMessage, c.early = in, false
}

// Finish ends the statement. Later cancel requests have no effect on it.
func (c *Context) Finish() {
	c.turn.End()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = false
	c.stopTimeoutLocked()
}

// StopTimeout lets the running statement continue without a timeout.
func (c *Context) StopTimeout() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = time.Time{}
	c.stopTimeoutLocked()
}

func (c *Context) stopTimeoutLocked() {
	c.generation++
	if c.stopTimer != nil {
		c.stopTimer()
		c.stopTimer = nil
	}
}

// Running reports whether a statement has begun and not finished.
func (c *Context) Running() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running
}

// Cancel cancels the running statement. If a client's cancel request arrives between two statements of a message, it cancels the
// next one (BeginMessage).
func (c *Context) Cancel(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.early = c.early || c.inMessage && !c.running && cause == ErrCancelRequest
	c.cancelLocked(cause)
}

// CancelIfExpired cancels the running statement if its deadline has passed. A request to another node has its own timer, which can fire first.
func (c *Context) CancelIfExpired() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.deadline.IsZero() && !time.Now().Before(c.deadline) {
		c.cancelLocked(c.timeoutErr)
	}
}

func (c *Context) cancelLocked(cause error) {
	if !c.running || c.err != nil {
		return
	}
	c.err = cause
	if c.done == nil {
		c.done = make(chan struct{})
	}
	close(c.done)
	c.closed = true
	for f := range c.after {
		c.notifyLocked(*f)
	}
	clear(c.after)
	if c.onCancel != nil {
		c.onCancel()
	}
}

// Cause returns the reason why the statement was cancelled, or nil.
func (c *Context) Cause() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Deadline implements context.Context.
func (c *Context) Deadline() (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.deadline, !c.deadline.IsZero()
}

// Done implements context.Context.
func (c *Context) Done() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil {
		c.done = make(chan struct{})
	}
	return c.done
}

// AfterFunc calls f in its own goroutine once the statement is cancelled, unless stop is called first. Package context uses it
// for contexts derived from this one. Without AfterFunc, package context would wait for Done and then call Err, which might
// already belong to the next statement. Package context panics if Err then returns nil.
func (c *Context) AfterFunc(f func()) (stop func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		c.notifyLocked(f)
		return func() bool { return false }
	}
	if c.after == nil {
		c.after = map[*func()]struct{}{}
	}
	c.after[&f] = struct{}{}
	return func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		_, waiting := c.after[&f]
		delete(c.after, &f)
		return waiting
	}
}

// notifyLocked calls f without holding the mutex. The next statement does not begin before f has returned.
func (c *Context) notifyLocked(f func()) {
	c.notifying++
	go func() {
		f()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.notifying--
		if c.notified != nil {
			c.notified.Broadcast()
		}
	}()
}

// Err implements context.Context. It returns context.Canceled, which callers expect. cause returns the SQL error.
func (c *Context) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return context.Canceled
	}
	return nil
}

// Value implements context.Context.
func (c *Context) Value(key any) any {
	if span := c.span.Load(); span != nil && key == (kv.TraceSpanKey{}) {
		return *span
	}
	if key == (priority.TurnKey{}) {
		return c.turn
	}
	if key == (storeKey{}) {
		return c.store
	}
	return c.parent.Value(key)
}

// SetSpan sets the result of kv.CurrentTraceSpan. span may be nil.
func (c *Context) SetSpan(span kv.TraceSpan) { c.span.Store(new(span)) }
