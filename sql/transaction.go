package sql

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/largeobject"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/txn"
)

// block begins and ends the transactions and savepoints of a session. It tells all parts that keep something for them. The states of
// a transaction block (session.Txn.Block) are a subset of PostgreSQL's (xact.c).
type block struct {
	srv           *Server
	state         *session.State
	recorder      *observe.Recorder
	executor      *query.Executor
	past          *query.Past
	routines      *routine.Runner
	advisory      *advisory.Locks
	files         *largeobject.Files
	notifications *notify.Session
	portals       *portals
}

// checkTxnState returns an error if the transaction has failed and does not accept the statement. st is nil for other work.
func checkTxnState(s *session.State, st ast.Statement) error {
	if s.Txn.Block != session.BlockFailed || is(st, endsFailure) {
		return nil
	}
	return sqlstate.New(sqlstate.InFailedSQLTransaction, "current transaction is aborted, commands ignored until end of transaction block")
}

// admit precedes the planning or the execution of a client's statement. It calls checkTxnState, and waits for the catalog lease, because planning
// checks privileges. Call it after beginStatement, so that the wait can be cancelled.
func admit(s *session.State, st ast.Statement) error {
	if err := checkTxnState(s, st); err != nil || is(st, endsFailure) { // a rollback must always work, and a commit has its own wait
		return err
	}
	return s.AwaitLeaseUnlessRoot()
}

// begin executes BEGIN.
func (b *block) begin(st *ast.Begin) error {
	if b.state.Txn.Block == session.BlockOpen {
		b.state.Warning(sqlstate.ActiveSQLTransaction, "there is already a transaction in progress")
	} else if b.state.Txn.Started.IsZero() {
		b.state.StartModes()
	}
	// If there is an implicit transaction, it becomes the explicit one.
	b.state.Txn.Block = session.BlockOpen
	return b.setModes(&st.Modes)
}

// commitStatement executes COMMIT and returns the command tag. The tag is ROLLBACK if the transaction had failed.
func (b *block) commitStatement(chain bool) (session.Tag, error) {
	switch b.state.Txn.Block {
	case session.BlockNone, session.BlockImplicit:
		if chain {
			return session.Tag{}, session.NoTransactionBlock("COMMIT AND CHAIN")
		}
		b.state.Warning(sqlstate.NoActiveSQLTransaction, "there is no transaction in progress")
		return session.Tag{Name: "COMMIT"}, b.commit()
	case session.BlockFailed:
		b.abort()
		b.chain(chain)
		return session.Tag{Name: "ROLLBACK"}, nil
	}
	if err := b.commit(); err != nil {
		return session.Tag{}, err
	}
	b.chain(chain)
	return session.Tag{Name: "COMMIT"}, nil
}

// rollbackStatement executes ROLLBACK.
func (b *block) rollbackStatement(chain bool) (session.Tag, error) {
	if b.state.Txn.Block == session.BlockNone || b.state.Txn.Block == session.BlockImplicit {
		if chain {
			return session.Tag{}, session.NoTransactionBlock("ROLLBACK AND CHAIN")
		}
		b.state.Warning(sqlstate.NoActiveSQLTransaction, "there is no transaction in progress")
	}
	if t := &b.state.Txn; len(t.Savepoints) > 0 { // a chained transaction does not get the modes of a savepoint
		t.ReadOnly, t.Deferrable = t.Savepoints[0].ReadOnly, t.Savepoints[0].Deferrable
	}
	b.abort()
	b.chain(chain)
	return session.Tag{Name: "ROLLBACK"}, nil
}

// chain implements the option AND CHAIN, if it is set: it starts a transaction with the modes of the one that has just ended.
func (b *block) chain(chain bool) {
	if chain {
		b.state.Txn.Block = session.BlockOpen
		b.state.Txn.Start(b.state.Eval.Clock)
		b.state.Txn.Statements, b.state.Txn.Queried = 0, false
	}
}

// commit commits the open transaction, whether explicit or implicit. Afterwards no transaction is open, even if it
// returns an error.
func (b *block) commit() error {
	if err := b.finishUserCode(); err != nil {
		b.abort()
		return err
	}
	b.portals.closeCursors()
	if b.notifications.Pending() {
		if err := b.notifications.Prepare(b.state.Ctx); err != nil {
			b.abort()
			return err
		}
	}
	if b.notifications.Sends() {
		b.state.EnsureTxn()
	}
	t := b.state.Txn.KV
	if t == nil {
		b.ended(true)
		return nil
	}
	if err := b.prepareCommit(); err != nil {
		b.abort()
		return err
	}
	if hook, client := b.srv.cfg.BeforeCommit.Run, b.state.Args.RemoteAddr; hook != nil && client != "" && t.HasWrites() {
		after, err := hook(client)
		if err != nil {
			b.abort()
			return err
		}
		if after != nil {
			defer after()
		}
	}
	wrote, wroteTemporary, step := t.HasWrites(), t.WroteTemporary(), b.recorder.BeginStep("commit")
	var err error
	switch {
	case b.notifications.Sends():
		err = b.notifications.Commit(b.state.Ctx, t, b.advisory.Any(), b.prepareAttempt)
	case wrote:
		err = b.endLeased(t, b.prepareAttempt, func() error { return t.Commit(b.state.Ctx) })
	default:
		err = t.Commit(b.state.Ctx)
	}
	b.recorder.EndStep(step, err)
	if err != nil {
		if kv.IsAmbiguous(err) {
			b.srv.cfg.Schema.AfterUnknown(b.state.Txn.Catalog)
			b.recorder.AuditOutcome(observe.AuditUnknown, 0)
			if wroteTemporary || b.state.Txn.Catalog.HasChanges() && b.state.Txn.Catalog.UsesTemporary() {
				defer b.state.LoseTemporary(err)
			}
		}
		b.abort()
		return err
	}
	b.committed(wrote, wroteTemporary)
	return nil
}

// blameLostLock replaces an error by a conflict if a lost lock may have caused it. For example, A locks a counter and takes the number 6.
// A failover loses the lock, and B inserts an invoice with the same number. A could not commit anymore (I13), but its INSERT fails first,
// with a violation that the lock should have ruled out. The client must get 40001 instead, so that it tries again.
func (b *block) blameLostLock(err error) error {
	s := b.state
	if err == nil || s.Txn.KV == nil || !s.Txn.KV.Open() || !sqlstate.CodeOf(err).DependsOnRows() {
		return err
	}
	_, lost := s.Txn.KV.VerifyLocks(s.Ctx)
	if lost == nil {
		_, lost = b.advisory.Verify(s.Ctx)
	}
	if txn.Retryable(lost) {
		return lost
	}
	return err
}

// finishUserCode runs the deferred triggers and checks, and reads the cursors WITH HOLD to their end. A trigger can declare such a cursor, and
// the query of a cursor can queue a trigger. So finishUserCode repeats both steps until neither has work. The transaction must not call
// user-defined functions afterwards.
func (b *block) finishUserCode() error {
	for {
		if err := b.checkDeferred(); err != nil {
			return b.blameLostLock(err)
		}
		cursors := b.portals.toHold()
		if len(cursors) == 0 {
			return nil
		}
		if err := b.portals.hold(cursors); err != nil {
			return b.blameLostLock(err)
		}
	}
}

func (b *block) checkDeferred() (err error) {
	if !b.state.Txn.Deferred.Pending() {
		return nil
	}
	defer guard.Values(&err)
	return b.executor.CheckDeferred((*write.Deferred).Check)
}

// committed ends the open transaction after its commit.
func (b *block) committed(wrote, wroteTemporary bool) {
	t := b.state.Txn.KV
	if wrote {
		b.recorder.NoteCommit(t.CommitTimestamp())
	}
	coll := b.state.Txn.Catalog
	if b.state.Txn.Defined {
		b.recorder.LogChanges(coll)
	}
	b.ended(true)
	t.Close()
	b.afterCommit(coll, wrote)
	b.state.TidyTemporary(wroteTemporary)
}

// abort rolls back the open transaction. It never fails. Locks that it cannot release now are released later.
func (b *block) abort() {
	b.portals.each(func(p *portal) {
		if !p.outlivesTransaction() {
			b.portals.close(p)
		}
	})
	if t := b.state.Txn.KV; t != nil {
		t.Rollback(b.state.Ctx)
		b.state.Txn.Catalog.Release()
		t.Close()
		b.state.TidyTemporary(false)
	}
	b.ended(false)
}

// ended resets the state of the transaction.
func (b *block) ended(committed bool) {
	if !committed && b.state.Txn.Catalog != nil && b.state.Txn.Catalog.HasChanges() {
		b.routines.Forget()
	}
	for _, p := range b.portals.named {
		switch {
		case p.cursor == nil:
		case p.cursor.held && p.cursor.rows.Complete():
			p.cursor.kept, p.savepoints = true, 0
		default: // its query refers to the txn.Txn, which another session reuses next
			b.portals.close(p)
		}
	}
	b.state.Vars.EndTxn(committed)
	b.notifications.End(committed)
	b.advisory.ReleaseTxn(0)
	b.files.Reset()
	b.recorder.EndTransaction(committed)
	b.state.ResetTxn()
}

// statementFailed updates the state of the transaction after an error.
func (b *block) statementFailed() {
	switch b.state.Txn.Block {
	case session.BlockNone, session.BlockImplicit:
		b.abort()
	case session.BlockOpen:
		b.state.Txn.Block = session.BlockFailed
		b.portals.each(func(p *portal) {
			if p.savepoints == len(b.state.Txn.Savepoints) && !p.outlivesTransaction() {
				p.fail()
			}
		})
		// Undo the work since the last savepoint now, because it cannot be kept. This releases its locks before the client sends
		// ROLLBACK.
		settings := 0
		switch n := len(b.state.Txn.Savepoints); {
		case b.state.Txn.KV == nil:
		case n == 0:
			b.state.Txn.KV.Rollback(b.state.Ctx)
			b.state.Txn.Catalog.Release()
			b.state.Journal.End()
			b.state.MayPrecede.Store(false)
			b.advisory.ReleaseTxn(0)
		default:
			sp := &b.state.Txn.Savepoints[n-1]
			if b.state.Txn.KV.RollbackTo(b.state.Ctx, sp.KV) == nil {
				b.releaseTables(sp)
			}
			b.advisory.ReleaseTxn(sp.Advisory)
			settings = sp.Settings
		}
		b.state.Vars.RollbackTo(settings)
		b.state.UseRole()
	}
}

// savepoint executes SAVEPOINT.
func (b *block) savepoint(name string) error {
	if b.state.Txn.Block != session.BlockOpen {
		return session.NoTransactionBlock("SAVEPOINT")
	}
	i := len(b.state.Txn.Savepoints)
	b.pushSavepoint(name)
	sp := &b.state.Txn.Savepoints[i]
	size := session.SavepointBytes + sp.Changes.MemoryBytes() + sp.Uses.MemoryBytes()
	if err := b.state.HoldInTxn(size); err != nil {
		b.forgetSavepoints(i)
		return err
	}
	sp.HeldBytes = size
	return nil
}

func (b *block) pushSavepoint(name string) {
	t := b.state.EnsureTxnWithoutSnapshot()
	b.state.Txn.Savepoints = append(b.state.Txn.Savepoints, session.Savepoint{
		Name: name, KV: t.Savepoint(), Settings: b.state.Vars.Mark(), Notices: b.notifications.Mark(), ReadOnly: b.state.Txn.ReadOnly, Deferrable: b.state.Txn.Deferrable,
		Deferred: b.state.Txn.Deferred.Mark(), Advisory: len(b.advisory.Txn), Journal: b.state.Journal.Mark(), Changes: b.state.Txn.Changes.Mark(),
		Uses: b.state.Txn.Catalog.Locks.MarkUses(), Audited: b.recorder.AuditMark(), CatchesErrors: b.state.Txn.CatchesErrors(),
	})
}

// releaseTables releases the table locks that were acquired after sp. It is called after a rollback to this savepoint, once the
// portals that are newer than sp have ended.
//
// An older cursor survives the rollback. A FETCH since sp may have started a set function in it, whose query goes on reading its tables.
func (b *block) releaseTables(sp *session.Savepoint) {
	locks, kept := &b.state.Txn.Catalog.Locks, sp.Uses
	for _, p := range b.routines.Suspended() {
		modes, tables := p.UsesAtStart(false)
		kept = locks.Keeping(kept, modes, tables)
	}
	locks.RollbackTableLocks(kept)
	locks.RollbackUses(kept)
}

// findSavepoint returns the index of the innermost savepoint with a name.
func (b *block) findSavepoint(name string) (int, error) {
	for i := len(b.state.Txn.Savepoints) - 1; i >= 0; i-- {
		if b.state.Txn.Savepoints[i].Name == name {
			return i, nil
		}
	}
	return 0, sqlstate.New(sqlstate.InvalidSavepointSpecification, "savepoint \"%s\" does not exist", name)
}

// releaseSavepoint executes RELEASE.
func (b *block) releaseSavepoint(name string) error {
	if b.state.Txn.Block != session.BlockOpen {
		return session.NoTransactionBlock("RELEASE SAVEPOINT")
	}
	i, err := b.findSavepoint(name)
	if err != nil {
		return err
	}
	b.keepSince(i)
	return nil
}

// keepSince releases the savepoints from index i on, and keeps the work since then. It restores the modes that the transaction
// had at savepoint i.
func (b *block) keepSince(i int) {
	b.state.Txn.ReadOnly, b.state.Txn.Deferrable = b.state.Txn.Savepoints[i].ReadOnly, b.state.Txn.Savepoints[i].Deferrable
	b.forgetSavepoints(i)
}

// forgetSavepoints removes the savepoints from index i on.
func (b *block) forgetSavepoints(i int) {
	for _, sp := range b.state.Txn.Savepoints[i:] {
		_ = b.state.HoldInTxn(-sp.HeldBytes)
		b.state.Txn.KV.Release(sp.KV)
	}
	b.state.Txn.Savepoints = b.state.Txn.Savepoints[:i]
	b.portals.unnamed.savepoints = min(b.portals.unnamed.savepoints, i)
	b.files.Release(i)
	for _, p := range b.portals.named {
		p.savepoints = min(p.savepoints, i)
	}
}

// revertTo rolls back to the savepoint with index i, which stays open. It closes the portals that were created since then.
func (b *block) revertTo(ctx context.Context, i int) error {
	sp := b.state.Txn.Savepoints[i]
	if b.state.Txn.Catalog.HasChanges() {
		b.routines.Forget()
	}
	// A rollback that fails has already dropped the writes, but not their notifications and their entries in the journal. A rollback to a later
	// savepoint would let the transaction commit in this state. So these savepoints end in any case.
	defer b.forgetSavepoints(i + 1)
	// Unlike ctx, the context of the statement ends with a cancellation. The rollback then gives up on a range that does not answer.
	if err := b.state.Txn.KV.RollbackTo(b.state.Ctx, sp.KV); err != nil {
		return err
	}
	b.state.Journal.RollbackTo(sp.Journal)
	b.state.Txn.Changes.RollbackTo(sp.Changes)
	b.portals.each(func(p *portal) {
		if p.savepoints > i {
			b.portals.close(p)
		}
	})
	b.releaseTables(&sp)
	b.advisory.ReleaseTxn(sp.Advisory)
	if err := b.state.Txn.Catalog.RolledBackTo(ctx); err != nil {
		return err
	}
	b.recorder.AuditOutcome(observe.AuditRollback, sp.Audited)
	b.state.Vars.RollbackTo(sp.Settings)
	b.state.Txn.Deferred = sp.Deferred.Mark()
	b.notifications.RollbackTo(sp.Notices)
	b.state.Txn.ReadOnly, b.state.Txn.Deferrable = sp.ReadOnly, sp.Deferrable
	b.state.UseRole()
	b.files.RollBack(i)
	return nil
}

// rollbackTo executes ROLLBACK TO SAVEPOINT. It also ends the failed state.
func (b *block) rollbackTo(name string) error {
	if b.state.Txn.Block != session.BlockOpen && b.state.Txn.Block != session.BlockFailed {
		return session.NoTransactionBlock("ROLLBACK TO SAVEPOINT")
	}
	i, err := b.findSavepoint(name)
	if err != nil {
		return err
	}
	if err := b.revertTo(b.state.Ctx, i); err != nil {
		if errors.Is(err, txn.ErrFinished) {
			// A conflict has ended the whole transaction, including its savepoints.
			return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to concurrent transactions").
				WithDetail("The transaction was aborted, not just the part since savepoint \"%s\".", name).
				WithHint("The transaction might succeed if retried.")
		}
		return err
	}
	b.state.Txn.Block = session.BlockOpen
	return nil
}

// subtransaction is a part of a transaction that can be rolled back separately within a statement. PL/pgSQL blocks with exception
// handlers use it.
type subtransaction struct {
	b     *block
	depth int
}

func (b *block) beginSubtransaction() subtransaction {
	t := subtransaction{b, len(b.state.Txn.Savepoints)}
	b.pushSavepoint(session.InternalSavepoint)
	return t
}

// forget ends the subtransaction and keeps all its effects. It does nothing if the transaction has ended.
func (t subtransaction) forget() {
	if t.depth < len(t.b.state.Txn.Savepoints) {
		t.b.forgetSavepoints(t.depth)
	}
}

// Release implements routine.Subtransaction. An outer savepoint may still undo the changes.
func (t subtransaction) Release() {
	if t.depth < len(t.b.state.Txn.Savepoints) {
		t.b.keepSince(t.depth)
	}
}

// Rollback implements routine.Subtransaction.
func (t subtransaction) Rollback(cause error) error {
	b := t.b
	b.recorder.AuditRefusal(cause, "") // the client does not get the error
	if err := b.revertTo(context.WithoutCancel(b.state.Ctx), t.depth); err != nil {
		return err
	}
	b.forgetSavepoints(t.depth)
	return nil
}

// setTransaction executes SET TRANSACTION and SET SESSION CHARACTERISTICS.
func (b *block) setTransaction(st *ast.SetTransaction) error {
	if !st.Session {
		if !b.state.Txn.InBlock() {
			b.state.Warning(sqlstate.NoActiveSQLTransaction, "SET TRANSACTION can only be used in transaction blocks")
		}
		if b.state.Txn.Block == session.BlockNone {
			return nil
		}
		if st.Snapshot != "" {
			return b.importSnapshot(st)
		}
		return b.setModes(&st.Modes)
	}
	set := func(name, value string) error { return b.state.Vars.Assign(name, value, false) }
	if st.Modes.AsOf != nil {
		return sqlstate.Unsupported("AS OF SYSTEM TIME as a session characteristic")
	}
	if st.Modes.Isolation != ast.IsolationDefault {
		if err := set("default_transaction_isolation", st.Modes.Isolation.String()); err != nil {
			return err
		}
	}
	if st.Modes.ReadOnly != nil {
		if err := set("default_transaction_read_only", settings.OnOff(*st.Modes.ReadOnly)); err != nil {
			return err
		}
	}
	if st.Modes.Deferrable != nil {
		return set("default_transaction_deferrable", settings.OnOff(*st.Modes.Deferrable))
	}
	return nil
}

// prepareCommit runs the checks that are only possible at the end of a transaction. The deferred triggers must have run.
func (b *block) prepareCommit() (err error) {
	defer guard.Values(&err)
	if err := b.state.Node.Refused(); err != nil {
		return err
	}
	if err := b.finishJournal(); err != nil {
		return err
	}
	hasEffects := b.state.Txn.KV.HasWrites() || b.notifications.Sends()
	if hook := b.state.Args.BeforeCommit; hook != nil && hasEffects {
		if err := hook(b.state.Ctx, b.state.Txn.Catalog.Txn()); err != nil {
			return err
		}
	}
	if hasEffects {
		if err := b.advisory.CheckFence(); err != nil {
			return err
		}
	} else if len(b.advisory.Txn) > 0 { // the reads may rely on the locks; commitDeadline does the same for writes
		if _, err := b.advisory.Verify(b.state.Ctx); err != nil {
			return err
		}
	}
	if _, err := b.state.AwaitLeaseForCommit(); err != nil {
		return err
	}
	if b.state.Txn.Catalog.HasChanges() {
		if err := b.srv.cfg.Schema.BeforeCommit(b.state.Ctx, b.state.Txn.Catalog); err != nil {
			return err
		}
	}
	b.state.Txn.Catalog.CommitAfterDefinitions()
	return nil
}

// prepareAttempt prepares one attempt to commit. It returns the last timestamp at which the transaction may commit, or 0 if there is no limit.
func (b *block) prepareAttempt() (hlc.Timestamp, error) {
	expected, err := b.srv.cfg.Schema.ExpectCommit(b.state.Ctx, b.state.Txn.Catalog)
	if err != nil {
		return 0, err
	}
	deadline, err := b.commitDeadline()
	return hlc.EarlierDeadline(expected, deadline), err
}

// commitDeadline returns the last timestamp at which the node certainly has its catalog lease, and the session its advisory locks. The result is 0
// if there is no limit.
func (b *block) commitDeadline() (hlc.Timestamp, error) {
	leased, err := b.state.AwaitLeaseForCommit()
	if err != nil {
		return 0, err
	}
	locked, err := b.advisory.Verify(b.state.Ctx)
	return hlc.EarlierDeadline(leased, locked), err
}

// endLeased commits or prepares a transaction while the node has a catalog lease. After the lease ends, other nodes may change
// the tables. If this process was suspended before this point, it must not write with outdated versions of the tables.
// prepare runs before each attempt, and returns its deadline.
func (b *block) endLeased(t *txn.Txn, prepare func() (hlc.Timestamp, error), end func() error) error {
	for attempt := 0; ; attempt++ {
		deadline, err := prepare()
		if err != nil {
			return err
		}
		t.SetWindow(0, deadline)
		err = end()
		if !kv.IsLate(err) || !t.Open() || attempt == query.RetriesMax {
			return err
		}
		// The commit came too late for the deadline, for example because a range was unavailable. Try again with the renewed
		// lease.
	}
}

// afterCommit publishes committed schema changes and completes them.
func (b *block) afterCommit(coll *catalog.Collection, wrote bool) {
	defer coll.Release()
	if wrote || b.state.Txn.CommittedSeparately {
		defer b.state.NoteWrite()
	}
	if coll.HasChanges() {
		if warning := b.srv.cfg.Schema.AfterCommit(b.state.Ctx, coll); warning != nil {
			b.state.Notice(warning)
		}
		b.reviewSlots(coll)
	}
}

// reviewSlots applies committed changes of the catalog to the slots: a dropped database, and the settings of the cluster.
func (b *block) reviewSlots(coll *catalog.Collection) {
	concerned := false
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		concerned = is == nil && was != nil && was.DescKind() == catalog.KindDatabase ||
			catalog.SystemSetting(was, settings.MaxSlotAge) != catalog.SystemSetting(is, settings.MaxSlotAge)
		return !concerned
	})
	if !concerned {
		return
	}
	if err := b.srv.slots.Review(b.state.Ctx); err != nil {
		b.state.Node.Logger.Warn("the replication slots cannot be adapted to a dropped database or a new setting, so they may keep old versions longer; check pg_replication_slots", "error", err)
	}
}

// importSnapshot executes SET TRANSACTION SNAPSHOT. The transaction becomes read-only.
func (b *block) importSnapshot(st *ast.SetTransaction) error {
	switch {
	case b.state.Txn.Queried || b.state.Txn.AsOf != 0 || len(b.state.Txn.Savepoints) > 0:
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "SET TRANSACTION SNAPSHOT must be called before any query")
	case b.state.Txn.Isolation == kv.ReadCommitted:
		return sqlstate.New(sqlstate.FeatureNotSupported, "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ")
	}
	m := snapshotID.FindStringSubmatch(st.Snapshot)
	if m == nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", st.Snapshot)
	}
	n, err := strconv.ParseUint(m[1]+m[2], 16, 64)
	if err != nil {
		return err
	}
	ts := hlc.Timestamp(n)
	if clock := b.state.Node.DB.Clock(); ts.Sub(clock.Now()) > clock.MaxOffset() {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", st.Snapshot)
	}
	mayChoose := b.state.MayReadPast() || b.state.Catalog().Rights().MayReplicate(b.state.UserID)
	if (!mayChoose || b.state.Node.CheckPast(ts) != nil) && !b.isExported(ts) {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", st.Snapshot).
			WithDetail("No open transaction has exported this snapshot.")
	}
	if err := b.state.Node.DB.Clock().WaitUntil(b.state.Ctx, ts); err != nil {
		return err
	}
	if err := b.state.OpenPast(ts, false); err != nil {
		return err
	}
	b.state.Txn.KV.ImportSnapshot()
	return nil
}

// isExported reports whether an open transaction in the session's database has exported a snapshot.
func (b *block) isExported(ts hlc.Timestamp) bool {
	return slices.ContainsFunc(b.srv.host.AllActivities(b.state.Ctx), func(a observe.Activity) bool {
		return a.DatabaseID == b.state.Database && slices.Contains(a.Snapshots, ts)
	})
}

// setModes applies the modes in BEGIN and SET TRANSACTION.
func (b *block) setModes(m *ast.TransactionModes) error {
	if err := b.state.SetModes(m); err != nil || m.AsOf == nil {
		return err
	}
	return b.past.SetTransaction(m.AsOf)
}

// snapshotID matches the result of session.SnapshotName.
var snapshotID = regexp.MustCompile(`^([0-9A-F]{8})-([0-9A-F]{8})-1$`)
