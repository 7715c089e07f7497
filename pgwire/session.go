package pgwire

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/settings"
)

// NewSession opens the session for a connection that has logged in. The session ends when ctx is cancelled.
type NewSession func(ctx context.Context, args sql.SessionArgs, client sql.Client) (Session, error)

// Session is the database session of a connection. Package sql implements it. A session sends its output to the sql.Client of the
// connection. Only the goroutine of the connection calls its methods, except for Cancel, which any goroutine may call.
type Session interface {
	Statements
	Interrupts

	// ParameterStatuses returns the settings that are reported to the client when it connects.
	ParameterStatuses() []sql.Setting
	// KeepAlive returns the TCP keep-alive settings.
	KeepAlive() settings.KeepAlive
	// ReserveMessage accounts for the memory of a message with n bytes. A call with 0 releases the memory.
	ReserveMessage(n int) error
	// Reject makes the transaction fail because of a malformed message.
	Reject(err error)
	// BeforeOutput is called before rows of an unfinished statement are sent for the first time.
	BeforeOutput() error
	// OutputIsCostly reports whether BeforeOutput would take long.
	OutputIsCostly() bool
	Close()
}

// Statements has a method for each message about a statement.
type Statements interface {
	Query(text string) error
	Parse(name, text string, paramTypes []uint32) error
	Bind(portal, statement []byte, paramFormats []int16, params [][]byte, resultFormats []int16) error
	DescribeStatement(name []byte) (sql.StatementDescription, error)
	DescribePortal(name []byte) ([]sql.Column, []int16, error)
	Execute(portal []byte, rowsMax int64) error
	CloseStatement(name []byte)
	ClosePortal(name []byte)
	CallFunction(f *sql.FunctionCall) error
	// Sync ends the implicit transaction and returns the status for ReadyForQuery. It is the only source of this status.
	Sync() (status byte, err error)
}

// Interrupts ends statements and sessions, and wakes a connection that waits for its client.
type Interrupts interface {
	// Cancel ends the running statement.
	Cancel()
	// Interrupted returns the error with which the running statement must end, or nil.
	Interrupted() error
	// Ended returns the error with which the session must end, or nil.
	Ended() error
	// SetWake sets the function that wakes the connection while it waits for the client. The connection then calls Ended and
	// DeliverNotifications.
	SetWake(wake func())
	DeliverNotifications()
	// IdleTimeout returns the time after which an idle session ends with IdleTimeoutError. 0 means never.
	IdleTimeout() time.Duration
	IdleTimeoutError() error
	// ClientCheckInterval returns the interval at which the connection is checked while a statement runs. 0 means never.
	ClientCheckInterval() time.Duration
}

// loadSession returns the session, or nil before the client has logged in.
func (c *conn) loadSession() Session {
	if s := c.session.Load(); s != nil {
		return *s
	}
	return nil
}
