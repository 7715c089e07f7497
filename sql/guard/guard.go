// Package guard limits the damage of a bug to one piece of work.
//
// A panic that nobody recovers ends the process. If the work is durable, as a job is, it would end each node that takes the work over.
// So every goroutine that evaluates a user's expression, or reads a user's values, does its work within [Run]. The owner of the work
// treats the result like any other error, and passes it to [Log].
//
// Code that uses panics for its own control flow, such as a parser, recovers them itself. It must pass all others on.
package guard

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"

	"github.com/spanlite/spanlite/sql/heaplimit"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// recovered is the cause of an error that was a panic.
type recovered struct {
	value any
	stack []byte
}

func (r *recovered) Error() string { return fmt.Sprint("panic: ", r.value) }

// Run calls work and returns its error. If work panics, Run returns an error with the SQLSTATE XX000. The state that work has changed
// may then be inconsistent, so the caller must discard it.
func Run(work func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = errorOf(p)
		}
	}()
	return work()
}

// Values is like Run, but only for the panics of operations on values: types.Mismatch, types.UnknownLabel and heaplimit.Refusal. It must be
// deferred. These operations have changed nothing, so only the statement fails, and its session can continue.
func Values(err *error) {
	switch p := recover().(type) {
	case nil:
	case types.Mismatch, types.UnknownLabel, heaplimit.Refusal:
		*err = errorOf(p)
	default:
		panic(p)
	}
}

// errorOf must be called while the goroutine panics, because the stack still has the source of the panic then.
func errorOf(p any) error {
	if l, ok := p.(types.UnknownLabel); ok {
		return sqlstate.New(sqlstate.InvalidBinaryRepr, "invalid internal value for enum %s", l.Type).
			WithHint("If the type has just got a new label, repeat the statement.")
	}
	err := sqlstate.New(sqlstate.InternalError, "internal error: %v", p)
	if _, ok := p.(heaplimit.Refusal); ok {
		err = heaplimit.Err()
	}
	err.Cause = &recovered{p, debug.Stack()}
	return err
}

// Panicked reports whether err, or an error that it wraps, was a panic.
func Panicked(err error) bool {
	_, ok := errors.AsType[*recovered](err)
	return ok
}

// Log logs the stack of an error that was a panic, and reports whether it did. It ignores heaplimit.Refusal, which is no bug. work names
// the work and the consequence, as in "a job, which is paused". attrs are passed to the logger.
func Log(log *slog.Logger, err error, work string, attrs ...any) bool {
	r, ok := errors.AsType[*recovered](err)
	if !ok || r.value == (heaplimit.Refusal{}) {
		return false
	}
	log.Error("a bug has caused a panic in "+work+"; please report this", append(attrs, "panic", r.value, "stack", string(r.stack))...)
	return true
}
