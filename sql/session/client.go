package session

import (
	"context"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Setting is a run-time parameter with its value as text.
type Setting struct{ Name, Value string }

// Args are the parameters of a new connection.
type Args struct {
	User, Database string
	// RemoteAddr is the client's end of the connection, and LocalAddr the server's.
	RemoteAddr, LocalAddr string
	// SystemUser is the method of authentication and the identity that it has proved, such as "scram-sha-256:ann". It is empty if
	// the client was trusted.
	SystemUser string
	// Encrypted means that the connection uses TLS.
	Encrypted bool
	// PID is the process ID that was sent to the client.
	PID uint32
	// Settings are the settings in the startup packet, in the same order.
	Settings []Setting
	// Subscriber means that the session applies the changes of a subscription.
	Subscriber bool
	// Maintenance means that the session runs a statement of the node itself.
	Maintenance bool
	// RemoteExecutor means that the session runs statements for other sessions (remote.go).
	RemoteExecutor bool
	// Replication means that the session also accepts the commands of package replication.
	Replication bool
	// BuiltinSettings means that the session ignores the settings of the cluster, the database and the role.
	BuiltinSettings bool
	// BeforeCommit, if not nil, is called before each commit with writes. An error rolls the transaction back. Such a session
	// cannot prepare a transaction.
	BeforeCommit func(context.Context, catalog.Txn) error
}

// Column describes a column of a result.
type Column struct {
	Name string
	// TableOID and Attnum identify the table column of a result column. They are 0 if there is none.
	TableOID uint32
	Attnum   int16
	Type     *types.T
}

// Tag is a command tag. HasCount means that it includes Count.
type Tag struct {
	Name     string
	Count    int64
	HasCount bool
}

// Client receives the output of a session. Package pgwire implements its parts for connections. The goroutine of the session calls
// all methods. An error means that the client is gone.
type Client struct {
	Results
	Messages
	CopyStream
	OutputBuffer
}

// Silent returns a client that discards all output and sends no data.
func Silent() Client { return Client{silent{}, silent{}, silent{}, silent{}} }

type silent struct{}

func (silent) SetConversion(*types.Settings)              {}
func (silent) BeginRows([]Column, []int16) error          { return nil }
func (silent) Batch(*types.Batch, int, int) error         { return nil }
func (silent) Row(types.Row) error                        { return nil }
func (silent) DiscardRows(bool)                           {}
func (silent) Complete(Tag) error                         { return nil }
func (silent) Suspended() error                           { return nil }
func (silent) Empty() error                               { return nil }
func (silent) Notice(*sqlstate.Error)                     {}
func (silent) ParameterStatus(string, string)             {}
func (silent) Notification(uint32, string, string)        {}
func (silent) CopyIn(bool, int) (CopySource, error)       { return nil, errNoClient }
func (silent) CopyOut(bool, int) error                    { return nil }
func (silent) CopyData([]byte) error                      { return nil }
func (silent) CopyDone() error                            { return nil }
func (silent) CopyBoth() (Duplex, error)                  { return nil, errNoClient }
func (silent) Mark() OutputMark                           { return OutputMark{} }
func (silent) Rewind(OutputMark) bool                     { return true }
func (silent) Output(_, _ OutputMark) (_ []byte, ok bool) { return nil, true }
func (silent) Resend([]byte)                              {}
func (silent) SyncFollows() bool                          { return false }

var errNoClient = sqlstate.Unsupported("data from the client in a session without one")

// SendRows sends a whole result.
func (c *Client) SendRows(columns []Column, formats []int16, rows []types.Row) error {
	if err := c.BeginRows(columns, formats); err != nil {
		return err
	}
	for _, r := range rows {
		if err := c.Row(r); err != nil {
			return err
		}
	}
	return nil
}

// Rows implements exec.Sink.
func (c *Client) Rows(b *types.Batch) error { return c.Batch(b, 0, b.Len()) }

// Results receives the rows and the ends of statements.
type Results interface {
	// SetConversion sets the settings with which values are converted to text. The session changes them in place.
	SetConversion(s *types.Settings)
	// BeginRows announces a result set. Formats are the wire formats (0 text, 1 binary): none, one for all columns, or one for
	// each column.
	BeginRows(columns []Column, formats []int16) error
	// Batch sends the rows [from, to) of b. It does not keep b.
	Batch(b *types.Batch, from, to int) error
	Row(row types.Row) error
	// DiscardRows removes the rows of the current result that have not been sent, and also their description if described is set. It
	// keeps the notices between them.
	DiscardRows(described bool)
	// Complete reports the end of a statement. Suspended reports that an Execute has reached its row limit. Empty reports an
	// empty statement.
	Complete(tag Tag) error
	Suspended() error
	Empty() error
}

// Messages receives messages that are not part of a result.
type Messages interface {
	// Notice sends a notice, warning or another message that is not an error.
	Notice(e *sqlstate.Error)
	// ParameterStatus reports a change of a setting that the client watches.
	ParameterStatus(name, value string)
	// Notification delivers a NOTIFY.
	Notification(pid uint32, channel, payload string)
}

// CopyStream transfers the data of COPY.
type CopyStream interface {
	// CopyIn requests data from the client. columns is the number of columns.
	CopyIn(binary bool, columns int) (CopySource, error)
	// CopyOut begins to send data, CopyData sends a piece, and CopyDone ends it.
	CopyOut(binary bool, columns int) error
	CopyData(data []byte) error
	CopyDone() error
	// CopyBoth begins to transfer data in both directions. The caller must close the result before it uses the client again.
	CopyBoth() (Duplex, error)
}

// Duplex is the connection during a replication stream.
type Duplex interface {
	replication.Conn
	// Close returns to the normal protocol. All calls of the other methods must have returned.
	Close()
}

// OutputBuffer undoes and repeats output, so that the session can repeat a transaction that the client has not seen.
type OutputBuffer interface {
	// Mark returns the current position. Rewind removes the output since a position. It returns false if a part has already been
	// sent.
	Mark() OutputMark
	Rewind(m OutputMark) bool
	// Output returns a copy of the output between two positions. ok is false if a part has already been sent. Resend appends such
	// a copy to the output.
	Output(from, to OutputMark) (answers []byte, ok bool)
	Resend(answers []byte)
	// SyncFollows reports whether the next message of the client is a Sync. Then nothing else can belong to the implicit
	// transaction.
	SyncFollows() bool
}

// OutputMark is a position in a client's output.
type OutputMark struct {
	Bytes   int
	Flushes uint64
}

// CopySource yields the data of a COPY FROM STDIN piece by piece.
type CopySource interface {
	// Next returns the next piece of data, which is valid until the following call. The error is io.EOF after CopyDone, and an
	// *sqlstate.Error (57014) if the client has cancelled the transfer.
	Next() ([]byte, error)
}

// Warning sends a WARNING if client_min_messages allows it.
func (s *State) Warning(code sqlstate.Code, format string, args ...any) {
	e := sqlstate.New(code, format, args...)
	e.Severity = "WARNING"
	s.Notice(e)
}

// Notice sends a message that is not an error.
func (s *State) Notice(e *sqlstate.Error) {
	if e.Severity == "" {
		e.Severity = "NOTICE"
	}
	if e.Severity == "WARNING" && s.OnWarning != nil {
		s.OnWarning(e)
	}
	s.Tell(e)
}

// Tell sends a message to the client if client_min_messages allows it.
func (s *State) Tell(e *sqlstate.Error) {
	// INFO messages are always sent, because the client has requested them.
	if e.Severity == "INFO" || severityRank(e.Severity) >= severityRank(s.Vars.ClientMinMessages) {
		s.Client.Notice(e)
	}
}

// severityRank returns the order of message levels in client_min_messages.
func severityRank(severity string) int {
	switch strings.ToLower(severity) {
	case "error":
		return 5
	case "warning":
		return 4
	case "notice":
		return 3
	case "log":
		return 2
	}
	return 1
}
