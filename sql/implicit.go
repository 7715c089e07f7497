package sql

import (
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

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
func (b *block) enterImplicit(st ast.Statement) {
	if b.state.Txn.Block != session.BlockNone || is(st, controlsTxn) {
		return
	}
	if b.state.Txn.KV == nil {
		b.state.StartModes()
	}
	b.state.Txn.Block, b.state.Txn.Implicit.OneMessage = session.BlockImplicit, false
}

// isAlone reports whether the client has already sent the Sync that ends the transaction of an Execute message.
func (s *Session) isAlone(st ast.Statement) bool {
	if ex, ok := st.(*ast.Execute); ok {
		if ps, err := s.prepared.executed(ex); err == nil && ps.stmt != nil {
			st = ps.stmt.AST
		}
	}
	if c, ok := st.(*ast.Copy); ok && c.From {
		return false // Sync has no effect while COPY reads its data
	}
	return s.state.FastPaths() && s.state.Client.SyncFollows()
}

// finishStatement sends the command tag of a statement. It also commits if the implicit transaction ends with the statement.
func (s *Session) finishStatement(tag session.Tag, x execution) error {
	if s.remote.Watches() {
		s.remote.Finished(s.portals.hasCursors())
	}
	return s.conclude(x, func() error { return s.state.Client.Complete(tag) })
}

// suspend tells the client that a portal has reached its row limit. The statement has made all its changes by now.
func (s *Session) suspend(p *portal, x execution) error {
	if x.alone { // Sync will close the portal
		p.release()
	} else if err := s.BeforeOutput(); err != nil {
		return err
	} else if p.run != nil { // a statement without a plan has computed all its rows
		if err := p.run.cursor.Suspend(); err != nil {
			return err
		}
	}
	return s.conclude(x, s.state.Client.Suspended)
}

// conclude ends the answer to a statement with send, and commits if the implicit transaction ends here. As in PostgreSQL, an error
// of the commit replaces the tag of a simple query, but follows the answer to an Execute message.
func (s *Session) conclude(x execution, send func() error) error {
	if err := s.state.Txn.KV.CheckSnapshot(s.state.Ctx); err != nil {
		return err
	}
	if err := s.retrier.forcedConflict(); err != nil {
		return err
	}
	if !x.endsTransaction(&s.state.Txn) {
		if t := s.state.Txn.KV; t != nil {
			t.FixSnapshot()
		}
		s.state.Txn.Statements++
		return send()
	}
	claims := s.state.Txn.KV.HasClaims() // the commit checks the keys of the statement, so its error is that of the statement
	if x.extended && !s.state.Txn.Implicit.EndsWithStatement && !claims {
		if err := send(); err != nil {
			return err
		}
		return s.block.commit()
	}
	if err := s.block.commit(); err != nil {
		if claims {
			s.state.Client.DiscardRows(false)
		}
		return err
	}
	return send()
}

// endsTransaction reports whether the implicit transaction ends with the statement.
func (x execution) endsTransaction(t *session.Txn) bool {
	return t.Block == session.BlockNone && x.alone || t.Block == session.BlockImplicit && (x.last || t.Implicit.EndsWithStatement)
}

// Sync commits the implicit transaction, and returns the status for ReadyForQuery. The status is valid even if there is an error.
func (s *Session) Sync() (status byte, err error) {
	if s.state.Txn.Block == session.BlockImplicit || s.state.Txn.Block == session.BlockNone && s.state.Txn.KV != nil {
		err = s.commitImplicit()
	}
	s.retrier.pipeline.reset()
	switch s.state.Txn.Block {
	case session.BlockOpen:
		s.BeforePause()
		return TxnOpen, err
	case session.BlockFailed:
		return TxnFailed, err
	}
	s.portals.closeCursors() // portals that have not started need no transaction, but end with it
	s.notifications.CatchUp()
	return TxnIdle, err
}

// BeforePause starts the bound queries, because the client may pause after Flush or Sync. They must not see the commits of that pause.
// It begins no transaction, because the next statement may have to run alone, as VACUUM does.
func (s *Session) BeforePause() {
	bound := false
	s.portals.eachUnstarted(func(p *portal) { bound = bound || p.awaitsSnapshot() })
	if !bound || s.state.Txn.Block == session.BlockNone {
		return
	}
	s.beginStatement()
	defer s.state.Ctx.Finish()
	defer s.state.DropTimeout()
	s.retrier.pipeline.reset()
	s.portals.startBound(nil)
}

func (s *Session) commitImplicit() error {
	s.beginMessage(observe.StepSync, "")
	defer s.recorder.EndMessage()
	if s.recorder.TraceMessage("COMMIT", "") {
		defer s.recorder.EndTrace()
	}
	defer s.endActivity()
	s.beginStatement()
	defer s.state.Ctx.Finish()
	err := s.block.commit()
	if err != nil {
		err = s.repeatPipeline(err, true)
	}
	if err != nil {
		return s.failed(err, "")
	}
	return nil
}
