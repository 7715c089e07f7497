package sql

import "github.com/spanlite/spanlite/sql/syntax/ast"

// This file owns the implicit transaction, which contains the statements outside of a transaction block.
//
// The connection calls Sync before each ReadyForQuery, whatever message has led to it. Sync commits everything that is open outside
// of a block. So the status "idle" is always true, and no other code has to know whether it is the last one to run.
//
// A statement that is known to be the last one commits earlier, in finishStatement. This is only an optimisation: the session can
// still retry the statement if the commit fails.

// execution describes the place of a statement in its transaction.
type execution struct {
	// alone means that no other statement can be part of the implicit transaction. The statement can be retried as a whole.
	alone bool
	// last means that the statement is the last one before ReadyForQuery.
	last bool
	// extended means that an Execute message runs the statement.
	extended bool
}

// enterImplicit starts an implicit transaction of several statements, unless a transaction is open or st itself starts or ends
// one.
func (s *Session) enterImplicit(st ast.Statement) {
	if s.txn.block != blockNone || controlsTransaction(st) {
		return
	}
	if s.txn.kv == nil {
		s.startModes()
	}
	s.txn.block, s.txn.oneMessage = blockImplicit, false
}

// isAlone reports whether the client has already sent the Sync that ends the transaction of an Execute message.
func (s *Session) isAlone(st ast.Statement) bool {
	if ex, ok := st.(*ast.Execute); ok {
		if ps, err := s.executed(ex); err == nil && ps.stmt != nil {
			st = ps.stmt.AST
		}
	}
	if c, ok := st.(*ast.Copy); ok && c.From {
		return false // Sync has no effect while COPY reads its data
	}
	return s.fastPaths() && s.client.SyncFollows()
}

// finishStatement sends the command tag of a statement. It also commits if the implicit transaction ends with the statement.
func (s *Session) finishStatement(tag Tag, x execution) error {
	return s.conclude(x, func() error { return s.client.Complete(tag) })
}

// suspend tells the client that a portal has reached its row limit. The statement has made all its changes by now.
func (s *Session) suspend(p *portal, x execution) error {
	if x.alone { // Sync will close the portal
		p.release()
	} else if err := s.BeforeOutput(); err != nil {
		return err
	}
	return s.conclude(x, s.client.Suspended)
}

// conclude ends the answer to a statement with send, and commits if the implicit transaction ends here. As in PostgreSQL, an error
// of the commit replaces the tag of a simple query, but follows the answer to an Execute message.
func (s *Session) conclude(x execution, send func() error) error {
	if !s.txn.endsWith(x) {
		s.txn.statements++
		return send()
	}
	if x.extended && !s.txn.claimed {
		if err := send(); err != nil {
			return err
		}
		return s.commitTransaction()
	}
	if err := s.commitTransaction(); err != nil {
		return err
	}
	return send()
}

// endsWith reports whether the implicit transaction ends with a statement.
func (t *txnState) endsWith(x execution) bool {
	return t.block == blockNone && x.alone || t.block == blockImplicit && (x.last || t.claimed)
}

// Sync commits the implicit transaction, and returns the status for ReadyForQuery. The status is valid even if there is an error.
func (s *Session) Sync() (status byte, err error) {
	if s.txn.block == blockImplicit || s.txn.block == blockNone && s.txn.kv != nil {
		err = s.commitImplicit()
	}
	s.pipeline.reset()
	switch s.txn.block {
	case blockOpen:
		return TxnOpen, err
	case blockFailed:
		return TxnFailed, err
	}
	s.closeCursors() // portals that have not started need no transaction, but end with it
	return TxnIdle, err
}

func (s *Session) commitImplicit() error {
	s.beginMessage(stepSync, "")
	defer s.endMessage()
	if s.traceMessage("COMMIT", "") {
		defer s.endTrace()
	}
	defer s.endActivity()
	s.beginStatement()
	defer s.ctx.finish()
	err := s.commitTransaction()
	if err != nil {
		err = s.repeatPipeline(err, true)
	}
	if err != nil {
		return s.failed(err, "")
	}
	return nil
}
