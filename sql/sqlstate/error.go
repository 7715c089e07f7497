// Package sqlstate defines the errors that SQL clients receive, and the codes of PostgreSQL that Spanlite uses.
//
// Every error that package sql returns to a client is an *Error. From (map.go) converts other errors. An Error has a
// five-character SQLSTATE, a message with PostgreSQL's text, and the optional fields of the protocol's ErrorResponse. Package
// pgwire encodes it.
package sqlstate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Code is a five-character SQLSTATE.
type Code string

// Error is an error for a PostgreSQL client. The function that creates it may call the With methods. After it has been returned,
// it is immutable.
type Error struct {
	Code     Code
	Severity string // "ERROR" if empty; FATAL ends the session
	Message  string
	Detail   string
	Hint     string
	// Position is the position in the statement's text, in characters from 1. It is 0 if it is unknown, and NoPosition if the
	// error has none. Layers that only know a byte offset set ByteOffset, and the session converts it.
	Position int
	// ByteOffset is the byte offset in the statement's text plus 1, or 0 if it is unknown.
	ByteOffset int
	Schema     string
	Table      string
	Column     string
	DataType   string
	Constraint string
	Where      string
	// Routine is the function of PostgreSQL that raises this error. It is set only if drivers inspect it.
	Routine string
	// InUserCode means that the constraint of a domain or a user-defined function has failed. It may have done a part of its work, so
	// only a rollback can handle the error. It is set only for errors that could be taken for invalid values.
	InUserCode bool
	// Cause is the wrapped error, for logs and errors.Is. It is not sent to clients.
	Cause error
}

// NoPosition is the Position of errors in expressions for which PostgreSQL reports no position.
const NoPosition = -1

// Error returns "message (SQLSTATE code)".
func (e *Error) Error() string {
	return fmt.Sprintf("%s (SQLSTATE %s)", e.Message, e.Code)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// New returns an error with a formatted message.
func New(code Code, format string, args ...any) *Error {
	if len(args) == 0 {
		return &Error{Code: code, Message: format}
	}
	return &Error{Code: code, Message: sprintf(format, args...)}
}

// argumentBytesMax is the maximum length of a value that a message quotes. Errors are copied, logged and sent, so they must be
// short.
const argumentBytesMax = 64 << 10

// sprintf formats a part of an error. The result is valid UTF-8 even if an argument is a part of a character, because PL/pgSQL can
// store it.
func sprintf(format string, args ...any) string {
	return strings.ToValidUTF8(fmt.Sprintf(format, shortenArgs(args)...), "?")
}

// shortenArgs cuts long strings among the arguments of a message.
func shortenArgs(args []any) []any {
	cloned := false
	for i, a := range args {
		if s, ok := a.(string); ok && len(s) > argumentBytesMax {
			if !cloned {
				args, cloned = slices.Clone(args), true
			}
			args[i] = Shorten(s, argumentBytesMax)
		}
	}
	return args
}

// Unsupported returns a 0A000 error that names the construct.
func Unsupported(format string, args ...any) *Error {
	return New(FeatureNotSupported, format+" is not supported", args...)
}

// WithDetail sets the detail line and returns e.
func (e *Error) WithDetail(format string, args ...any) *Error {
	e.Detail = sprintf(format, args...)
	return e
}

// WithHint sets the hint line and returns e.
func (e *Error) WithHint(format string, args ...any) *Error {
	e.Hint = sprintf(format, args...)
	return e
}

// In sets Routine and returns e.
func (e *Error) In(routine string) *Error {
	e.Routine = routine
	return e
}

// At sets the byte offset in the statement's text, counted from 0, and returns e. A negative offset is unknown and is ignored.
func (e *Error) At(byteOffset int) *Error {
	if byteOffset >= 0 {
		e.ByteOffset = byteOffset + 1
	}
	return e
}

// CodeOf returns the code of err, or InternalError if err is not an *Error.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return InternalError
}

// DependsOnRows reports whether the rows of a statement cause the error: by their number or their values, a constraint, the check of a
// view, a conflict with a trigger, or an exception that PL/pgSQL has raised.
func (c Code) DependsOnRows() bool {
	return len(c) == 5 && slices.Contains([]Code{"21", "22", "23", "27", "44", "P0"}, c[:2])
}

// Transient reports whether an operation that has failed with c may succeed later. This is the case if it was cancelled or a
// resource was exhausted.
func (c Code) Transient() bool {
	return len(c) == 5 && (c[:2] == "53" || c[:2] == "57" || c[:2] == "58") || c == StatementTooComplex
}

// DependsOnCluster reports whether the cause of the error is outside of the statement: a connection, another transaction, a resource,
// a cancellation or an internal fault.
func (c Code) DependsOnCluster() bool {
	return c.Transient() || c == LockNotAvailable || len(c) == 5 && slices.Contains([]Code{"08", "40", "XX"}, c[:2])
}

// Shifted moves the position of an error forward by the given number of bytes. It is for an error in a part of a larger text.
func Shifted(err error, by int) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.ByteOffset == 0 {
		return err
	}
	c := *e
	c.ByteOffset = max(c.ByteOffset+by, 1)
	return &c
}
