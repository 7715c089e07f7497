package sql

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/txn"
)

// This file contains the state machine for a session's transactions. It has four states, which are a subset of PostgreSQL's
// (xact.c).

// blockState is the state of a session's transaction block.
type blockState uint8

const (
	// blockNone means that each statement is a separate transaction.
	blockNone blockState = iota
	// blockImplicit is an implicit transaction of several statements, in one Query message or between two Sync messages.
	blockImplicit
	// blockOpen is a transaction block after BEGIN.
	blockOpen
	// blockFailed is a transaction block after an error. It accepts only statements that end it.
	blockFailed
)

// txnState is the state of a session's transaction.
type txnState struct {
	block blockState
	// oneMessage says in the state blockImplicit that the statements are those of one Query message.
	oneMessage bool
	// claimed says in the state blockImplicit that the transaction ends with the running statement.
	claimed bool
	// heldBytes is the part of Session.retained that the transaction's savepoints and notifications use.
	heldBytes int64
	// kv is the underlying transaction. It is nil until a statement needs one.
	kv *txn.Txn
	// coll is the catalog as the transaction sees it. It is nil if kv is nil.
	coll *catalog.Collection
	// These are the modes of the open transaction. They are unused in the state blockNone.
	isolation kv.Isolation
	// isolationName is the result of SHOW. It can be READ UNCOMMITTED, which behaves like READ COMMITTED.
	isolationName string
	readOnly      bool
	deferrable    bool
	// queried means that the transaction has run a statement for which PostgreSQL takes a snapshot. Its modes cannot change
	// afterwards.
	queried bool
	// apart means that the transaction is a schema change that has committed its work in transactions of its own. Nothing is left
	// to commit.
	apart bool
	// defined means that the transaction has run a statement whose changes of the catalog are logged (changelog.go).
	defined    bool
	started    time.Time
	savepoints []savepoint
	// asOf is the timestamp of AS OF SYSTEM TIME, or 0.
	asOf hlc.Timestamp
	// anyReplica says that the nearest replica may serve the reads at asOf.
	anyReplica bool
	// deferred contains the checks that run at the end of the transaction.
	deferred exec.Deferred
	// changes contains the numbers of written rows.
	changes stats.Changes
	// advisory are the transaction-level advisory locks, in the order of their acquisition.
	advisory []advisoryGrant
	// files are the large objects that lo_open has opened.
	files openFiles
	// statements is the number of finished statements. After the first one, the client has received results, so the server cannot
	// restart the transaction without telling the client.
	statements int
	// readAhead means that a portal has read its rows before its first Execute. A restart would leave it with rows of another
	// transaction.
	readAhead bool
}

// savepoint is an open savepoint.
type savepoint struct {
	// heldBytes is the savepoint's part of txnState.heldBytes.
	heldBytes int64
	name      string
	kv        txn.Savepoint
	settings  int
	notices   notify.Mark
	// readOnly and deferrable are the modes of the transaction at the savepoint. ROLLBACK TO restores them.
	readOnly, deferrable bool
	deferred             exec.Deferred
	advisory             int // length of txnState.advisory
	uses                 catalog.Uses
	audited              int // auditTrail.last
}

// controlsTransaction reports whether a statement begins or ends transactions. Such a statement starts no implicit transaction.
func controlsTransaction(st ast.Statement) bool {
	switch st.(type) {
	case *ast.Begin, *ast.Commit, *ast.Rollback, *ast.CommitPrepared, *ast.RollbackPrepared:
		return true
	}
	return false
}

// checkTxnState returns an error if the transaction has failed and does not accept the statement.
func (s *Session) checkTxnState(st ast.Statement) error {
	if s.txn.block != blockFailed {
		return nil
	}
	switch st.(type) {
	case *ast.Commit, *ast.Rollback, *ast.RollbackTo, *ast.PrepareTransaction:
		return nil
	}
	return sqlstate.New(sqlstate.InFailedSQLTransaction, "current transaction is aborted, commands ignored until end of transaction block")
}

// startModes sets the modes of a new transaction to the session's defaults.
func (s *Session) startModes() {
	s.txn.isolation, s.txn.isolationName = s.vars.DefaultIsolation, s.vars.DefaultIsolationName
	s.txn.readOnly = s.vars.DefaultReadOnly
	s.txn.deferrable = s.vars.DefaultDeferrable
	s.txn.started = time.Now()
	s.txn.statements, s.txn.queried, s.txn.apart = 0, false, false
}

// inBlock reports whether statements such as LOCK TABLE are permitted, which have no effect after the end of the transaction.
func (t *txnState) inBlock() bool {
	return t.block == blockOpen || t.block == blockImplicit && t.oneMessage
}

// claim reports whether a statement that is not allowed in a transaction block may run. As in PostgreSQL, it must be alone in its
// Query message, or the first of a pipeline. In a pipeline it commits at once, so that no later error can undo only a part of it.
func (t *txnState) claim() bool {
	t.claimed = t.block == blockImplicit && !t.oneMessage && t.statements == 0
	return t.block == blockNone || t.claimed
}

// ensureTxn opens the underlying transaction if there is none yet.
func (s *Session) ensureTxn() *txn.Txn {
	if s.txn.kv == nil {
		if s.txn.block == blockNone {
			s.startModes()
		}
		s.txn.kv = s.srv.cfg.DB.Begin(txn.Options{
			Isolation:  s.txn.isolation,
			Name:       s.vars.ApplicationName,
			Session:    s.id,
			AsOf:       s.safeSnapshot(),
			AnyReplica: s.txn.anyReplica,
			Reserve:    s.reserveWrites,
		})
		if s.txn.isolation == kv.RepeatableRead && s.txn.block != blockNone {
			s.txn.kv.SettleNext() // the snapshot cannot move once the client has received results
		}
		if s.holdsAdvisory() {
			s.tellSiblings()
		}
		s.txn.coll = catalog.NewCollection(s.srv.cfg.Catalog, s.srv.catalogDB(), catalogTxn{s.txn.kv})
		s.txn.coll.Waits = s.srv.cfg.Waits
		s.view.Store(s.txn.coll)
		s.setPath(s.txn.coll)
		s.eval.startTransaction(s.txn.started, s.endedInside)
	}
	// SET may have changed the timeout since the last statement.
	s.txn.coll.LockTimeout = s.vars.LockTimeout
	s.txn.kv.SetLockTimeout(s.vars.LockTimeout)
	return s.txn.kv
}

// txnTimeLeft returns the remaining time until transaction_timeout, for the open transaction or for a statement that starts now.
func (s *Session) txnTimeLeft() (time.Duration, bool) {
	bound := s.vars.TransactionTimeout
	if bound == 0 {
		return 0, false
	}
	if s.txn.block == blockNone || s.txn.started.IsZero() {
		return bound, true
	}
	return max(time.Nanosecond, bound-time.Since(s.txn.started)), true
}

// begin executes BEGIN.
func (s *Session) begin(st *ast.Begin) error {
	switch s.txn.block {
	case blockOpen:
		s.warning(sqlstate.ActiveSQLTransaction, "there is already a transaction in progress")
		return s.setModes(&st.Modes)
	default:
		if s.txn.started.IsZero() {
			s.startModes()
		}
	}
	// If there is an implicit transaction, it becomes the explicit one.
	s.txn.block = blockOpen
	return s.setModes(&st.Modes)
}

// commitStatement executes COMMIT and returns the command tag. The tag is ROLLBACK if the transaction had failed.
func (s *Session) commitStatement(chain bool) (Tag, error) {
	switch s.txn.block {
	case blockNone, blockImplicit:
		if chain {
			return Tag{}, noTransactionBlock("COMMIT AND CHAIN")
		}
		s.warning(sqlstate.NoActiveSQLTransaction, "there is no transaction in progress")
		return Tag{Name: "COMMIT"}, s.commitTransaction()
	case blockFailed:
		s.abortTransaction()
		s.chain(chain)
		return Tag{Name: "ROLLBACK"}, nil
	}
	if err := s.commitTransaction(); err != nil {
		return Tag{}, err
	}
	s.chain(chain)
	return Tag{Name: "COMMIT"}, nil
}

// rollbackStatement executes ROLLBACK.
func (s *Session) rollbackStatement(chain bool) (Tag, error) {
	if s.txn.block == blockNone || s.txn.block == blockImplicit {
		if chain {
			return Tag{}, noTransactionBlock("ROLLBACK AND CHAIN")
		}
		s.warning(sqlstate.NoActiveSQLTransaction, "there is no transaction in progress")
	}
	s.abortTransaction()
	s.chain(chain)
	return Tag{Name: "ROLLBACK"}, nil
}

// chain implements the option AND CHAIN, if it is set: it starts a transaction with the modes of the one that has just ended.
func (s *Session) chain(chain bool) {
	if chain {
		s.txn.block = blockOpen
		s.txn.started = time.Now()
		s.txn.statements, s.txn.queried = 0, false
	}
}

// commitTransaction commits the open transaction, whether explicit or implicit. Afterwards no transaction is open, even if it
// returns an error.
func (s *Session) commitTransaction() error {
	if err := s.holdCursors(); err != nil {
		s.abortTransaction()
		return err
	}
	s.closeCursors()
	if s.notices.Pending() {
		if err := s.notices.Prepare(&s.ctx); err != nil {
			s.abortTransaction()
			return err
		}
	}
	if s.notices.Sends() {
		s.ensureTxn()
	}
	t := s.txn.kv
	if t == nil {
		s.transactionEnded(true)
		return nil
	}
	if err := s.prepareCommit(); err != nil {
		s.abortTransaction()
		return err
	}
	wrote, step := t.HasWrites(), s.beginStep("commit")
	var err error
	switch {
	case s.notices.Sends():
		err = s.notices.Commit(&s.ctx, t, s.leased)
	case wrote:
		err = s.endLeased(t, func() error { return t.Commit(&s.ctx) })
	default:
		err = t.Commit(&s.ctx)
	}
	s.endStep(step, err)
	if err != nil {
		if kv.IsAmbiguous(err) {
			s.srv.cfg.Schema.AfterUnknown(s.txn.coll)
			s.auditOutcome(auditUnknown, 0)
		}
		s.abortTransaction()
		return err
	}
	if wrote {
		s.noteCommit(t.CommitTimestamp())
	}
	coll := s.txn.coll
	if s.txn.defined {
		s.logChanges(coll)
	}
	s.transactionEnded(true)
	resolution := t.Resolution()
	t.Close()
	err = s.afterCommit(coll, wrote)
	resolution.Await(&s.ctx)
	return err
}

// abortTransaction rolls back the open transaction. It never fails. Locks that it cannot release now are released later.
func (s *Session) abortTransaction() {
	s.eachPortal(func(p *portal) {
		if !p.outlivesTransaction() {
			s.closePortal(p)
		}
	})
	if t := s.txn.kv; t != nil {
		t.Rollback(&s.ctx)
		s.txn.coll.Release()
		t.Close()
	}
	s.transactionEnded(false)
}

// transactionEnded resets the state of the transaction.
func (s *Session) transactionEnded(committed bool) {
	if !committed && s.txn.coll != nil && s.txn.coll.HasChanges() {
		s.routines.Forget()
	}
	for _, p := range s.portals {
		if p.cursor != nil {
			p.cursor.kept = true
		}
	}
	s.auditEnd(committed)
	s.vars.EndTxn(committed)
	s.notices.End(&s.ctx, committed)
	s.releaseTxnAdvisory(0)
	s.txn.kv, s.txn.coll = nil, nil
	s.view.Store(nil)
	s.number.Store(0)
	s.activity.endExports()
	s.tempBytes.endTransaction()
	s.txn.asOf, s.txn.anyReplica = 0, false
	s.txn.deferred.Reset()
	s.srv.cfg.Stats.Record(&s.txn.changes, committed, s.usage)
	if committed {
		s.usage.Commits.Add(1)
		s.srv.metrics.Commits.Add(1)
	} else {
		s.usage.Rollbacks.Add(1)
		s.srv.metrics.Rollbacks.Add(1)
	}
	s.txn.block, s.txn.claimed, s.txn.readAhead = blockNone, false, false
	s.txn.started = time.Time{}
	s.txn.statements, s.txn.queried, s.txn.defined = 0, false, false
	s.txn.savepoints, s.txn.files = s.txn.savepoints[:0], openFiles{}
	_ = s.holdInTxn(-s.txn.heldBytes)
	s.useRole()
}

// statementFailed updates the state of the transaction after an error.
func (s *Session) statementFailed(e *sqlstate.Error) {
	switch s.txn.block {
	case blockNone, blockImplicit:
		s.abortTransaction()
	case blockOpen:
		s.txn.block = blockFailed
		s.eachPortal(func(p *portal) {
			if p.savepoints == len(s.txn.savepoints) && !p.outlivesTransaction() {
				p.fail()
			}
		})
		// Undo the work since the last savepoint now, because it cannot be kept. This releases its locks before the client sends
		// ROLLBACK.
		settings := 0
		switch n := len(s.txn.savepoints); {
		case s.txn.kv == nil:
		case n == 0:
			s.txn.kv.Rollback(&s.ctx)
			s.txn.coll.Release()
			s.releaseTxnAdvisory(0)
		default:
			sp := &s.txn.savepoints[n-1]
			if s.txn.kv.RollbackTo(context.WithoutCancel(&s.ctx), sp.kv) == nil {
				s.releaseTables(sp)
			}
			s.releaseTxnAdvisory(sp.advisory)
			settings = sp.settings
		}
		s.vars.RollbackTo(settings)
		s.useRole()
	}
}

// savepoint executes SAVEPOINT.
func (s *Session) savepoint(name string) error {
	if s.txn.block != blockOpen {
		return noTransactionBlock("SAVEPOINT")
	}
	if err := s.holdInTxn(savepointBytes); err != nil {
		return err
	}
	s.pushSavepoint(name)
	s.txn.savepoints[len(s.txn.savepoints)-1].heldBytes = savepointBytes
	return nil
}

func (s *Session) pushSavepoint(name string) {
	t := s.ensureTxn()
	s.txn.savepoints = append(s.txn.savepoints, savepoint{
		name: name, kv: t.Savepoint(), settings: s.vars.Mark(), notices: s.notices.Mark(), readOnly: s.txn.readOnly, deferrable: s.txn.deferrable,
		deferred: s.txn.deferred.Mark(), advisory: len(s.txn.advisory),
		uses: s.txn.coll.MarkUses(), audited: s.trail.last,
	})
}

// releaseTables releases the table locks that were acquired after sp. It is called after a rollback to this savepoint.
func (s *Session) releaseTables(sp *savepoint) {
	s.txn.coll.ReleaseTableLocks(sp.kv.Seq() + 1)
	if len(s.txn.kv.Meta().IgnoredSeqs) > 0 {
		return // the transaction may have left intents in the tables, which would block schema changes
	}
	s.txn.coll.RollbackUses(sp.uses)
}

func noTransactionBlock(what string) error {
	return sqlstate.New(sqlstate.NoActiveSQLTransaction, "%s can only be used in transaction blocks", what)
}

// findSavepoint returns the index of the innermost savepoint with a name.
func (s *Session) findSavepoint(name string) (int, error) {
	for i := len(s.txn.savepoints) - 1; i >= 0; i-- {
		if s.txn.savepoints[i].name == name {
			return i, nil
		}
	}
	return 0, sqlstate.New(sqlstate.InvalidSavepointSpecification, "savepoint \"%s\" does not exist", name)
}

// releaseSavepoint executes RELEASE.
func (s *Session) releaseSavepoint(name string) error {
	if s.txn.block != blockOpen {
		return noTransactionBlock("RELEASE SAVEPOINT")
	}
	i, err := s.findSavepoint(name)
	if err != nil {
		return err
	}
	s.keepSince(i)
	return nil
}

// keepSince releases the savepoints from index i on, and keeps the work since then. It restores the modes that the transaction
// had at savepoint i.
func (s *Session) keepSince(i int) {
	s.txn.readOnly, s.txn.deferrable = s.txn.savepoints[i].readOnly, s.txn.savepoints[i].deferrable
	s.forgetSavepoints(i)
}

// forgetSavepoints removes the savepoints from index i on.
func (s *Session) forgetSavepoints(i int) {
	for _, sp := range s.txn.savepoints[i:] {
		_ = s.holdInTxn(-sp.heldBytes)
		s.txn.kv.Release(sp.kv)
	}
	s.txn.savepoints = s.txn.savepoints[:i]
	s.unnamedPortal.savepoints = min(s.unnamedPortal.savepoints, i)
	for _, f := range s.txn.files.list {
		if f != nil {
			f.savepoints = min(f.savepoints, i)
		}
	}
	for _, p := range s.portals {
		p.savepoints = min(p.savepoints, i)
	}
}

// revertTo rolls back to the savepoint with index i, which stays open. It closes the portals that were created since then.
func (s *Session) revertTo(ctx context.Context, i int) error {
	sp := s.txn.savepoints[i]
	if s.txn.coll.HasChanges() {
		s.routines.Forget()
	}
	if err := s.txn.kv.RollbackTo(ctx, sp.kv); err != nil {
		return err
	}
	s.releaseTables(&sp)
	s.releaseTxnAdvisory(sp.advisory)
	if err := s.txn.coll.RolledBackTo(ctx); err != nil {
		return err
	}
	s.auditOutcome(auditRollback, sp.audited)
	s.vars.RollbackTo(sp.settings)
	s.txn.deferred = sp.deferred.Mark()
	s.notices.RollbackTo(sp.notices)
	s.txn.readOnly, s.txn.deferrable = sp.readOnly, sp.deferrable
	s.useRole()
	s.rollBackFiles(i)
	s.eachPortal(func(p *portal) {
		if p.savepoints > i {
			s.closePortal(p)
		}
	})
	s.forgetSavepoints(i + 1)
	return nil
}

// rollbackTo executes ROLLBACK TO SAVEPOINT. It also ends the failed state.
func (s *Session) rollbackTo(name string) error {
	if s.txn.block != blockOpen && s.txn.block != blockFailed {
		return noTransactionBlock("ROLLBACK TO SAVEPOINT")
	}
	i, err := s.findSavepoint(name)
	if err != nil {
		return err
	}
	if err := s.revertTo(&s.ctx, i); err != nil {
		if errors.Is(err, txn.ErrFinished) {
			// A conflict has ended the whole transaction, including its savepoints.
			return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to concurrent transactions").
				WithDetail("The transaction was aborted, not just the part since savepoint \"%s\".", name).
				WithHint("The transaction might succeed if retried.")
		}
		return err
	}
	s.txn.block = blockOpen
	return nil
}

// subtransaction is a part of a transaction that can be rolled back separately within a statement. PL/pgSQL blocks with exception
// handlers use it.
type subtransaction struct {
	s     *Session
	depth int
}

const subtransactionName = "\x00subtransaction"

func (s *Session) beginSubtransaction() subtransaction {
	t := subtransaction{s, len(s.txn.savepoints)}
	s.pushSavepoint(subtransactionName)
	return t
}

// forget ends the subtransaction and keeps all its effects. It does nothing if the transaction has ended.
func (t subtransaction) forget() {
	if t.depth < len(t.s.txn.savepoints) {
		t.s.forgetSavepoints(t.depth)
	}
}

// Release implements routine.Subtransaction. An outer savepoint may still undo the changes.
func (t subtransaction) Release() {
	if t.depth < len(t.s.txn.savepoints) {
		t.s.keepSince(t.depth)
	}
}

// Rollback implements routine.Subtransaction.
func (t subtransaction) Rollback(cause error) error {
	s := t.s
	s.auditRefusal(cause, s.activity.query) // the client does not get the error
	s.settleCursors()
	if err := s.revertTo(context.WithoutCancel(&s.ctx), t.depth); err != nil {
		return err
	}
	s.forgetSavepoints(t.depth)
	return nil
}
