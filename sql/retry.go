package sql

import (
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog/largeobject"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/txn"
)

// retrier repeats work after a conflict with other transactions, if the client has not received anything of it. PostgreSQL waits
// for locks in these situations, so the client would not see an error there either. There are three units of repetition:
//
//   - A statement starts over with a later snapshot, at READ COMMITTED. This is necessary if it has read a value that may have been
//     written before it began (txn.NeedsNewSnapshot), or if the row of WHERE CURRENT OF has got a key that its snapshot lacks.
//     The same applies to each query of a volatile function. A statement also starts over if a partition has changed before it
//     gets its first row (write.ErrPartitionChanged).
//   - The first statement of a transaction is repeated in a restarted transaction.
//   - A whole transaction is repeated if all its statements are in one message, or in one pipeline (pipeline.go).
//
// In all other cases, the client gets 40001 and has to repeat the transaction.
type retrier struct {
	state         *session.State
	recorder      *observe.Recorder
	advisory      *advisory.Locks
	files         *largeobject.Files
	notifications *notify.Session
	block         *block
	pipeline      pipeline
	// depth is the number of running statements. All but the first belong to functions.
	depth  int
	forced forcedRetry
}

// retryPolicy says how a statement may be repeated.
type retryPolicy struct {
	// newSnapshot lets the statement start over. undoes extends this to a statement that has written, which costs a savepoint.
	newSnapshot, undoes bool
	// newTxn lets the transaction restart if this is its first statement. alone is execution.alone.
	newTxn, alone bool
	// unlocks makes such a restart release the locks of the transaction. A schema change needs this, because it may use further
	// transactions, which would wait for these locks forever.
	unlocks bool
	// nested means that a function or a trigger runs the statement.
	nested bool
}

// catchUpsMax limits the calls of State.CatchUpAfterLock in one attempt. Each costs a round trip, and a statement can take a lock for each
// of its rows.
const catchUpsMax = 8

// statement calls run, and again after each conflict that the policy lets it repeat. restarted tells run that the transaction is new,
// and so may be its catalog.
func (r *retrier) statement(policy retryPolicy, run func(restarted bool) error) error {
	if !policy.newSnapshot && !policy.newTxn { // such as SAVEPOINT, whose mark in the settings must last
		return r.attempt(run, false, policy.nested)
	}
	restarted := false
	for attempt := 0; ; attempt++ {
		before := r.begin(policy.undoes)
		if attempt == 0 && r.state.Vars.Planner.ForceRetries {
			r.armForced(policy, &before)
		}
		err := r.attempt(run, restarted, policy.nested)
		if err == nil || attempt == query.RetriesMax {
			r.finish(&before)
			return err
		}
		if policy.newSnapshot && r.mayStartOver(&before, err) && r.rewind(&before) {
			if r.startOver(&before, err) != nil {
				return err
			}
			restarted = false
			continue
		}
		restarts := policy.newTxn && r.mayRestart(err, policy.alone) && r.rewind(&before)
		if r.finish(&before); !restarts {
			return err
		}
		r.block.portals.closeSince(before.cursors)
		if t := r.state.Txn.KV; policy.unlocks && t != nil {
			t.Rollback(r.state.Ctx)
		}
		if err := r.restart(err, attempt); err != nil {
			return err
		}
		restarted = true
	}
}

// attempt calls run, and describes the attempt to the session meanwhile. A nested statement is a part of its caller's attempt.
func (r *retrier) attempt(run func(restarted bool) error, restarted, nested bool) error {
	r.depth++
	defer func() {
		if r.forced.depth == r.depth {
			r.forced = forcedRetry{}
		}
		r.depth--
	}()
	if !nested {
		a := &r.state.Txn.Attempt
		*a = session.Attempt{Catalog: r.state.Node.Catalog.Snapshot(), HasCursors: r.block.portals.hasCursors()}
		if restarted {
			a.CatchUps = catchUpsMax
		}
		defer func() { *a = session.Attempt{} }()
		return r.block.blameLostLock(run(restarted))
	}
	return run(restarted)
}

// noteCalls follows a message other than Execute. Such a message can call a user's function, for example to check a literal against its
// domain. A repetition runs only the Execute messages, so it would lose the work of the function. before is Txn.Calls before the message.
//
// After Bind, a first statement may still restart if nothing was written, because the restart checks its parameters again (checkDomainsAgain).
func (r *retrier) noteCalls(before uint64) {
	if t := &r.state.Txn; t.Calls != before {
		r.pipeline.reset()
		t.WorkBeforeExecute = t.WorkBeforeExecute || t.KV.Writes() > 0
	}
}

// noteCallsOfPlanning is like noteCalls, for Parse and Describe. No restart repeats their checks. So a transaction with a single snapshot
// must keep it once a function has read from it.
func (r *retrier) noteCallsOfPlanning(before uint64) {
	r.noteCalls(before)
	if t := &r.state.Txn; t.Calls != before && t.KV != nil && t.KV.Isolation() != kv.ReadCommitted && t.KV.Used() {
		t.WorkBeforeExecute = true
	}
}

// canRepeat reports whether the next statement can be repeated even after it has written.
func (r *retrier) canRepeat(policy retryPolicy) bool {
	s, t := r.state, &r.state.Txn
	switch {
	case len(s.Active) > 0:
		return false
	case s.IsFirst():
		return policy.newTxn && (t.Block != session.BlockNone || policy.alone) && (t.KV == nil || !t.Catalog.HasChanges())
	}
	return policy.undoes && t.KV != nil && t.KV.Isolation() == kv.ReadCommitted
}

// beginning is the state before a statement.
type beginning struct {
	output   session.OutputMark
	notices  notify.Mark
	advisory advisory.Mark
	writes   int
	files    largeobject.Time
	cursors  cursorMark
	settings settings.Checkpoint
	traces   traces
	// savepoint undoes the writes of the statement, if undoes is true. Otherwise only a statement without writes can start over.
	savepoint subtransaction
	undoes    bool
	// ended is State.EndedInside.
	ended bool
}

// traces is the state of a session that a rollback does not restore, but a repetition does.
type traces struct {
	currvals query.CurrvalCheckpoint
	// customs is settings.Set.Created.
	customs        int
	seed           expr.Seed
	unnamedCursors int
}

// tracesAt returns the present traces, with a checkpoint of currval.
func (r *retrier) tracesAt(currvals query.CurrvalCheckpoint) traces {
	return traces{currvals, r.state.Vars.Created(), *r.state.Eval.Seed, r.block.routines.UnnamedCursors}
}

// removeTraces restores such state. The caller has rolled back the settings.
func (r *retrier) removeTraces(t traces) {
	r.block.executor.Currvals().RollbackTo(t.currvals)
	r.state.Vars.ForgetCreated(t.customs)
	*r.state.Eval.Seed, r.block.routines.UnnamedCursors = t.seed, t.unnamedCursors
}

func (r *retrier) begin(undoes bool) beginning {
	s, t := r.state, r.state.Txn.KV
	b := beginning{
		output: s.Client.Mark(), notices: r.notifications.Mark(), advisory: r.advisory.Mark(), writes: t.Writes(), files: r.files.Now(),
		undoes: undoes && t != nil && t.Isolation() == kv.ReadCommitted, ended: s.EndedInside, cursors: r.block.portals.mark(),
		settings: s.Vars.Checkpoint(), traces: r.tracesAt(r.block.executor.Currvals().Checkpoint()),
	}
	if b.undoes {
		b.savepoint = r.block.beginSubtransaction()
	}
	return b
}

// finish releases the savepoint and the checkpoints. The statement can no longer be undone.
func (r *retrier) finish(b *beginning) {
	if b.undoes {
		b.savepoint.forget()
	}
	r.release(b)
}

func (r *retrier) release(b *beginning) {
	r.state.Vars.Release(b.settings)
	r.block.executor.Currvals().Release(b.traces.currvals)
}

// rewind removes the answers and the session-level advisory locks of the statement, and restores the settings, the role and the traces. It
// returns false if this is impossible.
func (r *retrier) rewind(b *beginning) bool {
	s := r.state
	if !s.Client.Rewind(b.output) || !r.advisory.Undo(b.advisory) {
		return false
	}
	if s.Txn.KV != nil { // a failed commit has already restored them
		s.Vars.RollbackTo(b.settings.Mark)
		s.UseRole()
	}
	if !invariant.Mutated(invariant.KeepTraces) {
		r.removeTraces(b.traces)
	}
	return true
}

// mayStartOver reports whether a later snapshot helps against err, and the effects of the statement can be undone.
func (r *retrier) mayStartOver(b *beginning, err error) bool {
	s, t := r.state, r.state.Txn.KV
	helps := txn.NeedsNewSnapshot(err) || errors.Is(err, write.ErrPartitionChanged)
	return helps && s.Ctx.Cause() == nil && s.EndedInside == b.ended && s.Txn.AsOf == 0 &&
		t != nil && t.Open() && t.Isolation() == kv.ReadCommitted && (b.undoes || t.Writes() == b.writes) &&
		!r.files.MovedSince(b.files) && !r.block.portals.changedSince(b.cursors)
}

// startOver undoes the effects of a statement within its transaction.
func (r *retrier) startOver(b *beginning, cause error) error {
	defer r.release(b)
	r.recorder.CountRetry(cause)
	r.notifications.RollbackTo(b.notices)
	r.files.CloseSince(b.files)
	r.block.portals.closeSince(b.cursors)
	if !b.undoes {
		return nil
	}
	return b.savepoint.Rollback(cause)
}

// mayRestart reports whether err is a conflict of a transaction from which the client has not received anything.
func (r *retrier) mayRestart(err error, alone bool) bool {
	t := &r.state.Txn
	if t.AsOf != 0 || r.state.EndedInside || !r.isConflict(err) {
		return false
	}
	switch t.Block {
	case session.BlockNone:
		return alone
	case session.BlockImplicit, session.BlockOpen:
		return r.state.IsFirst() && t.KV != nil && !t.Catalog.HasChanges()
	}
	return false
}

// restart resets the transaction for another attempt. The first few attempts are immediate. Later ones wait.
func (r *retrier) restart(cause error, attempt int) error {
	r.recorder.CountRetry(cause)
	if r.state.Txn.KV != nil { // a failed commit has closed the transaction
		if err := r.reset(cause); err != nil {
			return err
		}
	}
	if attempt >= 3 {
		return kv.Sleep(r.state.Ctx, min(time.Millisecond<<min(attempt-3, 6), 50*time.Millisecond))
	}
	return nil
}

// reset undoes all effects of the open transaction, and gives it a later snapshot.
func (r *retrier) reset(cause error) error {
	s, t := r.state, &r.state.Txn
	r.recorder.AuditEnd(false)
	if t.Catalog.HasChanges() {
		r.block.routines.Forget()
	}
	t.Catalog.Release()
	t.Deferred.Reset()
	r.notifications.RollbackTo(notify.Mark{})
	r.files.CloseSince(0)
	if err := t.KV.Restart(s.Ctx, cause); err != nil {
		return err
	}
	s.MaybeReadStandby()
	t.Catalog.Reset(session.CatalogTxn{Txn: t.KV})
	s.SetPath(t.Catalog)
	s.Journal.Begin(t.KV, t.Catalog, s.Node.DB)
	return nil
}

// isConflict reports whether an error was caused by other transactions. The transaction may succeed when it runs again.
func (r *retrier) isConflict(err error) bool {
	if r.state.Ctx.Cause() != nil || !txn.Retryable(err) {
		return false
	}
	// Session-level advisory locks survive the rollback. After a deadlock, the repeated transaction would therefore block the
	// other transactions again.
	_, deadlock := errors.AsType[*kv.DeadlockError](err)
	return !deadlock || !r.advisory.Any()
}

// repetition is the state of a transaction of several statements that may be repeated as a whole.
type repetition struct {
	// count is the number of repetitions. began is the time of the first attempt.
	count int
	began time.Time
	// mark is the position of the transaction's first answer. lasting is the value of Effects.Lasting at that time.
	mark    session.OutputMark
	lasting int
	traces  traces
}

// beginTransaction records the state before an attempt at a transaction.
func (r *retrier) beginTransaction(t *repetition) {
	t.mark, t.lasting = r.state.Client.Mark(), r.state.Effects.Lasting
	t.traces = r.tracesAt(r.block.executor.Currvals().BeginTransaction())
}

// repeatsMax is the maximum number of repetitions of a transaction. Retries of its first statement alone are not counted.
const repeatsMax = 10

// repeat rolls back a transaction that has failed with err, so that it can run again. If it cannot be repeated, repeat returns false
// and changes nothing.
func (r *retrier) repeat(t *repetition, err error) bool {
	s := r.state
	timedOut := s.Vars.Timeouts.Statement != 0 && time.Since(t.began) > s.Vars.Timeouts.Statement
	if t.count == repeatsMax || t.lasting != s.Effects.Lasting || timedOut || !r.isConflict(err) || !s.Client.Rewind(t.mark) {
		return false
	}
	r.recorder.CountRetry(err)
	if s.Txn.Block != session.BlockNone { // a failed commit has already closed the transaction
		r.block.abort()
	}
	r.removeTraces(t.traces)
	t.count++
	return true
}

// message is the current transaction in a simple query message.
type message struct {
	repetition
	// first is the index of the transaction's first statement. It is -1 if no statement of the message has started the transaction.
	first int
}

// enterStatement records that statement i of a message is about to run.
func (r *retrier) enterStatement(m *message, i int) {
	if r.state.Txn.Block != session.BlockNone {
		return
	}
	if m.first != i {
		m.first, m.count, m.began = i, 0, time.Now()
	}
	r.beginTransaction(&m.repetition)
}

// leave records that a statement has run. The transaction that begins after AND CHAIN cannot be repeated.
func (m *message) leave(st ast.Statement) {
	if is(st, endsTxn) {
		m.first = -1
	}
}

// repeatMessage is like repeat, after the last of the statements has failed.
func (r *retrier) repeatMessage(m *message, statements []parser.Statement, err error) bool {
	return m.first >= 0 && len(statements)-m.first >= 2 &&
		!slices.ContainsFunc(statements[m.first:], func(st parser.Statement) bool { return is(st.AST, outlivesRollback) }) &&
		r.repeat(&m.repetition, err)
}
