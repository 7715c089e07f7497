package change

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Txn is a transaction as one DDL statement uses it. It resolves names, takes locks, checks rights and follows dependencies.
type Txn struct {
	Node    *Node
	Session *Session
	Catalog *catalog.Collection
	Ctx     context.Context
	// direct means that data of new indexes may be written outside of the transaction. This requires that the transaction's
	// snapshot can move forward to see them.
	direct bool
	mode   Mode
	// Copies in other modes share the following fields.
	Events  *events
	Attempt *Attempt
	// authorized means that the privileges on the named objects have been checked.
	authorized *bool
}

// Mode restricts what a transaction does. The zero value is for ordinary statements.
type Mode struct {
	// Level is the lock that MutableTable takes. The zero value stands for AccessExclusiveLock.
	Level Level
	// NoSchemaLocks means that tables are changed while others use them, as in a step of an online change.
	NoSchemaLocks bool
	// LockWait limits the wait for other users of a table, unless it is 0. lock_timeout applies too.
	LockWait time.Duration
	// NoRoutines makes the binding of a call of a user-defined function fail with ErrNeedsSession. Such a function runs in the
	// session's transaction, so it would wait for the locks of a separate one.
	NoRoutines bool
}

// events is the state of a statement for event triggers.
type events struct {
	// Watched means that event triggers fire for the statement. They belong to the session's transaction, so the statement must not
	// commit parts of its work separately.
	Watched bool
	// Tag is the tag of the statement. Dropped has the objects that DROP has removed, if the statement is watched.
	Tag     string
	Dropped []DroppedPart
	// Scripted means that the statement has run the script of an extension. Its statements have been checked one by one.
	Scripted bool
}

// NewTxn returns the transaction of a catalog for one statement. s is nil if the statement binds no expressions.
func (e *Node) NewTxn(ctx context.Context, s *Session, coll *catalog.Collection) *Txn {
	direct := !catalog.ControlOf(coll.Txn()).KeepsSnapshot()
	x := &Txn{Node: e, Session: s, Catalog: coll, Ctx: ctx, direct: direct, Events: new(events), Attempt: new(Attempt), authorized: new(bool)}
	if s != nil {
		x.Attempt = &s.attempt
	}
	return x
}

// WithMode returns the same transaction in another mode.
func (x *Txn) WithMode(mode Mode) *Txn {
	y := *x
	y.mode = mode
	return &y
}

// AtLevel returns the same transaction with another Mode.Level.
func (x *Txn) AtLevel(level Level) *Txn {
	y := *x
	y.mode.Level = level
	return &y
}

// MarkAuthorized records that the privileges on the objects that the statement names have been checked.
func (x *Txn) MarkAuthorized() { *x.authorized = true }

// InSeparateTxn runs fn in a separate transaction of the same session, and commits it.
func (x *Txn) InSeparateTxn(mode Mode, fn func(*Txn) error) error {
	return x.Node.Transact(x.Ctx, x.Session, func(y *Txn) error { return fn(y.WithMode(mode)) })
}

// InSeparateTxnIfPossible is like InSeparateTxn, but runs fn in this transaction if it calls user-defined functions.
func (x *Txn) InSeparateTxnIfPossible(mode Mode, fn func(*Txn) error) error {
	mode.NoRoutines = true
	if err := x.InSeparateTxn(mode, fn); err != ErrNeedsSession {
		return err
	}
	return fn(x)
}

// Execute runs another statement as a part of this one.
func (x *Txn) Execute(stmt ast.Statement) error { return x.Node.dispatcher.Execute(x, stmt) }

// MayCommitInSteps reports whether the statement may commit parts of its work separately.
func (x *Txn) MayCommitInSteps() bool {
	return !x.Events.Watched && x.Session.Alone() && !x.Attempt.hasLocks
}

// WithoutPosition removes the position from an error, for statements where PostgreSQL reports none.
func WithoutPosition(err error) error {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || e.ByteOffset == 0 {
		return err
	}
	c := *e
	c.ByteOffset = 0
	return &c
}

// Firings maps the words before TRIGGER and RULE to their meaning.
var Firings = map[string]catalog.Firing{
	"enable": catalog.FiringOrigin, "disable": catalog.FiringDisabled, "enable replica": catalog.FiringReplica, "enable always": catalog.FiringAlways,
}

// Warning sends a WARNING to the client.
func (x *Txn) Warning(code sqlstate.Code, format string, args ...any) {
	x.Tell("WARNING", sqlstate.New(code, format, args...))
}

const (
	// smallRows is the maximum size of a table that a statement changes under a schema lock, which is faster. If the lock is not
	// available within SmallSchemaLockWait, the change is made online.
	smallRows           = 1000
	SmallSchemaLockWait = 250 * time.Millisecond
)

// TryUnderSchemaLock runs a statement under a schema lock if the table is small. It returns done = false if the table is too large or stays
// in use. The caller then makes the change online.
func (x *Txn) TryUnderSchemaLock(t *catalog.Table, fn func(x *Txn) error) (done bool, err error) {
	if !t.InRanges() {
		return true, fn(x)
	}
	if small, err := x.IsSmall(t); !small || err != nil {
		return err != nil, err
	}
	err = x.InSeparateTxnIfPossible(Mode{LockWait: SmallSchemaLockWait}, fn)
	if TableInUse(err) {
		return false, nil
	}
	return true, err
}

// TableInUse reports whether a schema lock has failed because the table is in use or a node does not answer. An online change can
// wait in both cases.
func TableInUse(err error) bool {
	_, timedOut := errors.AsType[*kv.LockNotAvailableError](err)
	return timedOut || sqlstate.CodeOf(err) == sqlstate.CannotConnectNow
}

// IsSmall reports whether a table has at most smallRows rows. A temporary table always counts as small, because it has no other users.
func (x *Txn) IsSmall(t *catalog.Table) (bool, error) {
	if !t.InRanges() {
		return true, nil
	}
	b := kv.Batch{ReadTS: x.Node.Config.DB.Now()}
	span := rowenc.RowSpan(t)
	b.Ops = []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, MaxRows: smallRows + 1, Rows: new(kv.Rows)}}
	err := x.Node.Config.DB.Send(x.Ctx, &b)
	return err == nil && b.Ops[0].Rows.Count <= smallRows, err
}

// ErrNeedsSession is the error if a job cannot make a change because it calls user-defined functions. These must run in the
// session's transaction, as the owner of the table. Only CREATE INDEX CONCURRENTLY returns the error to the client.
var ErrNeedsSession = sqlstate.Unsupported("CREATE INDEX CONCURRENTLY with calls of user-defined functions").
	WithHint("Omit CONCURRENTLY. The build then blocks writers.")
