package sql

import (
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/txn"
)

// This file repeats transactions whose statements are all in one message. advancePortal handles conflicts of the first statement.
// After a conflict of a later statement, the whole transaction must start again. This is possible if no answer has been sent to
// the client. PostgreSQL waits for locks in this situation, so the client would not see an error there either.
//
// pipeline.go handles pipelines of the extended protocol. Other transactions with several messages are not repeated, because the
// client has already received answers.

// attempt is the current transaction in a simple query message.
type attempt struct {
	// first is the index of the transaction's first statement, or -1 if the transaction is older than the message.
	first int
	// repeats is the number of times that the transaction was repeated. began is the time of the first attempt.
	repeats int
	began   time.Time
	// mark is the position of the transaction's first answer. locks is the value of Session.lastingCalls at that time.
	mark  OutputMark
	locks int
}

// repeatsMax is the maximum number of repetitions of a transaction. Retries of its first statement alone are not counted.
const repeatsMax = 10

// enter records that statement i of the message is about to run.
func (a *attempt) enter(s *Session, i int) {
	if s.txn.block != blockNone {
		return
	}
	if a.first != i || a.began.IsZero() {
		a.first, a.repeats, a.began = i, 0, time.Now()
	}
	a.mark, a.locks = s.client.Mark(), s.lastingCalls
}

// leave records that the statement st of the message has run.
func (a *attempt) leave(st ast.Statement) {
	if isTransactionEnd(st) {
		a.first = -1
	}
}

// isTransactionEnd reports whether a statement ends a transaction without starting another one. The transaction that begins after
// AND CHAIN cannot be repeated, because no statement in the message starts it.
func isTransactionEnd(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Commit, *ast.Rollback:
		return true
	}
	return false
}

// startOver rolls back the transaction so that it can run again, after the last of the statements has failed with err. If the
// transaction cannot be repeated, startOver returns false and changes nothing.
func (s *Session) startOver(a *attempt, statements []parser.Statement, err error) bool {
	if a.first < 0 || len(statements)-a.first < 2 || a.repeats == repeatsMax || !s.isConflict(err) || a.locks != s.lastingCalls {
		return false
	}
	if limit := s.vars.StatementTimeout; limit != 0 && time.Since(a.began) > limit {
		return false
	}
	for i := range statements[a.first:] {
		if outlivesRollback(statements[a.first+i].AST) {
			return false
		}
	}
	if !s.client.Rewind(a.mark) {
		return false
	}
	s.countRetry(err)
	s.abortTransaction()
	a.repeats++
	return true
}

// isConflict reports whether an error was caused by other transactions. The transaction may succeed when it runs again.
func (s *Session) isConflict(err error) bool {
	if s.ctx.cause() != nil || !txn.Retryable(err) {
		return false
	}
	// Session-level advisory locks survive the rollback. After a deadlock, the repeated transaction would therefore block the
	// other transactions again.
	_, deadlock := errors.AsType[*kv.DeadlockError](err)
	return !deadlock || !s.holdsAdvisory()
}

// outlivesRollback reports whether a statement has effects that a rollback does not undo, or reads data from the client.
func outlivesRollback(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Copy, *ast.Prepare, *ast.Deallocate, *ast.Discard, *ast.PrepareTransaction, *ast.CommitPrepared, *ast.RollbackPrepared:
		return true
	}
	return false
}
