package sql

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements the parts of routine.Host, except for query.RoutinePlanner.

// routineSession implements routine.Session.
type routineSession struct{ s *Session }

func (h routineSession) EvalContext() *expr.EvalContext { return h.s.state.Eval }
func (h routineSession) Memory() *memory.Pool           { return h.s.state.Memory.Pool }
func (h routineSession) Notice(e *sqlstate.Error)       { h.s.state.Notice(e) }

func (h routineSession) Enter(f *catalog.Function, e *write.TriggerEvent, body func() error) error {
	s := h.s.state
	if s.Txn.KV == nil {
		// The planner evaluates constant expressions outside of a transaction. It ignores this error, and the function runs when
		// the statement is executed.
		return sqlstate.New(sqlstate.NoActiveSQLTransaction, "function %s is called outside of a transaction", f.Name)
	}
	if !s.RunsUserCode() {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot call function %s while spanlite.run_user_code is off", f.Name)
	}
	if err := stackdepth.Check(); err != nil {
		return err
	}
	s.FreshenSnapshot()
	s.Txn.Calls++
	if clause, view := s.Txn.AsOfClause, s.Txn.Refreshing; clause != nil || view != 0 { // these concern only the calling statement
		s.Txn.AsOfClause, s.Txn.Refreshing = nil, 0
		defer func() { s.Txn.AsOfClause, s.Txn.Refreshing = clause, view }()
	}
	in := s.Frame
	in.Applying = false
	if e != nil {
		in.Firing = append(slices.Clip(in.Firing), e.Table.ID)
		if e.Author != 0 && e.Author != in.UserID && !s.Args.Subscriber { // applyTriggers has chosen the role
			in = s.WithRole(e.Author, session.FixedRole, in)
		}
	}
	plpgsql := f.Language == catalog.LanguagePLpgSQL
	if f.SecurityDefiner {
		in = s.WithRole(f.Owner, session.FixedRole, in)
	}
	in.MayEndTransaction = in.MayEndTransaction && f.Procedure && plpgsql && !f.SecurityDefiner && len(f.Settings) == 0
	in.Stable = f.Volatility != 'v'
	defer h.s.executor.MarkForCall(in.Stable).Leave()
	outer := s.Txn.KV.EnterCall()
	defer func() { s.Txn.KV.LeaveCall(outer) }() // a procedure may end the transaction
	// PostgreSQL inlines such a function into the query of CREATE TABLE AS, so its names do not find the new table either.
	if s.Filling != 0 && f.ReturnsSet && in.Stable && !plpgsql && len(f.Settings) == 0 {
		defer h.s.planner.SkipInPath(s.Filling)()
	}
	var err error
	if conversion := &s.Vars.Conversion; conversion.SetTentative(false) { // one savepoint covers the nested calls
		defer conversion.SetTentative(true)
		err = h.atomically(func() error { return s.Within(in, f.Settings, body) })
	} else {
		err = s.Within(in, f.Settings, body)
	}
	if run.IsDataError(err) {
		return types.FromUserCode(err)
	}
	return err
}

// atomically undoes the effects of a call if it fails, because the caller may ignore the error (types.Settings.Tentatively).
func (h routineSession) atomically(call func() error) error {
	sub, failed := h.s.block.beginSubtransaction(), true
	defer func() {
		if s := h.s.state; failed && sub.Rollback(nil) != nil {
			s.Txn.KV.Rollback(s.Ctx)
		}
		sub.forget()
	}()
	err := call()
	failed = err != nil
	return err
}

// requireGatewayFor precedes a statement without a plan. NOTIFY is the only one that a remote executor can run.
func (h routineSession) requireGatewayFor(st *parser.Statement) error {
	if _, notifies := st.AST.(*ast.Notify); notifies {
		return nil
	}
	return h.s.state.RequireGateway()
}

func (h routineSession) Show(st *parser.Statement, args routine.Arguments) (_ []types.Field, rows []types.Row, err error) {
	if err := h.requireGatewayFor(st); err != nil {
		return nil, nil, err
	}
	var columns []session.Column
	switch a := st.AST.(type) {
	case *ast.Show:
		columns, rows, err = h.s.variables.Show(a)
	case *ast.Explain:
		columns = explainColumns(a)
		rows, err = h.s.explain(routinePortal(st, args), a)
	case *ast.Fetch:
		return h.s.portals.fetchAll(a)
	}
	return fieldsOf(columns), rows, err
}

func fieldsOf(columns []session.Column) (fields []types.Field) {
	for _, c := range columns {
		fields = append(fields, types.Field{Name: c.Name, Type: c.Type})
	}
	return fields
}

func (h routineSession) Utility(st *parser.Statement, args routine.Arguments) (int64, error) {
	if v, ok := st.AST.(*ast.Vacuum); ok && !v.AnalyzeOnly {
		return 0, sqlstate.New(sqlstate.ActiveSQLTransaction, "VACUUM cannot be executed from a function")
	}
	if !is(st.AST, inRoutines) {
		return 0, sqlstate.Unsupported("%s in a function", st.AST.Tag())
	}
	if err := h.requireGatewayFor(st); err != nil {
		return 0, err
	}
	if is(st.AST, outlivesRollback) {
		h.s.state.Effects.Irrevocably()
	}
	h.s.executor.ReleaseNumbers()
	tag, err := h.s.utility(routinePortal(st, args))
	return tag.Count, err
}

func (h routineSession) Prepared(st *ast.Execute) (*parser.Statement, routine.Arguments, error) {
	if err := h.s.state.RequireGateway(); err != nil {
		return nil, routine.Arguments{}, err
	}
	ps, err := h.s.prepared.executed(st)
	if err != nil {
		return nil, routine.Arguments{}, err
	}
	if ps.compiled == nil {
		return nil, routine.Arguments{}, sqlstate.Unsupported("EXECUTE of this statement in a function")
	}
	defer h.s.state.Eval.Suspend()()
	h.s.state.Txn.KV.FixSnapshot() // as in routineTransaction.Statement
	args, err := h.s.prepared.arguments(ps, st, true)
	return ps.stmt, args, err
}

// routinePortal returns the portal for a statement without a plan that a routine runs.
func routinePortal(st *parser.Statement, args routine.Arguments) *portal {
	return &portal{stmt: st, text: st.Text, params: args.Values, scope: args.Scope, ps: &preparedStatement{declared: args.Types}}
}

// routineTransaction implements routine.Transaction.
type routineTransaction struct {
	*block
	retrier *retrier
}

func (h routineTransaction) NoteQuery() { h.state.Txn.Queried = true }

func (h routineTransaction) Begin() (routine.Subtransaction, error) {
	// The block must not catch the duplicate key of an earlier statement.
	if t := h.state.Txn.KV; t.HasClaims() {
		if err := t.VerifyClaims(h.state.Ctx); err != nil {
			return nil, err
		}
	}
	t := h.beginSubtransaction()
	h.state.Txn.Savepoints[t.depth].CatchesErrors = true
	return t, nil
}

func (h routineTransaction) EnterBlock() (leave func()) {
	t := &h.state.Txn
	outer := t.Block
	t.Block, t.Queried = session.BlockOpen, true
	return func() { t.Block = outer }
}

func (h routineTransaction) Statement(p routine.Plan, run func() error) error {
	h.state.Txn.KV.FixSnapshot() // above READ COMMITTED, the snapshot of a calling query must last
	if !h.state.Txn.SnapshotMoves() {
		h.state.Txn.KV.StepStatement()                  // the first query of a DO block takes the snapshot of the transaction
		if h.state.Txn.Isolation == kv.RepeatableRead { // later queries must see no later commit, as in a transaction block
			if err := h.state.Txn.KV.Settle(h.state.Ctx, txn.ForStatements); err != nil {
				return err
			}
		}
		return run()
	}
	t, attempts := &h.state.Txn, 0
	err := h.retrier.statement(retryPolicy{newSnapshot: true, undoes: session.MayWrite(p.Physical()), nested: true}, func(bool) error {
		if t.Attempt.SnapshotTakenFor != p.Physical() {
			t.KV.StepStatement()
		}
		t.Attempt.SnapshotTakenFor = nil
		if attempts++; attempts > 1 {
			if fits, err := h.portals.planner.FitsSnapshot(p.(*query.Plan)); !fits {
				return cmp.Or(err, errOutdated)
			}
		}
		if err := run(); err != nil {
			return err
		}
		return h.retrier.forcedConflict()
	})
	if err == errOutdated { // only a new call of the function can plan the query again, so the caller must start over
		return &kv.RetryError{Reason: kv.RetryPlanOutdated}
	}
	return err
}

// errOutdated ends the attempts at a function's query, because its plan is too old for another snapshot.
var errOutdated = errors.New("sql: the plan of the query is outdated")

func (h routineTransaction) MayEnd(commit bool) error {
	verb := "roll back"
	if commit {
		verb = "commit"
	}
	switch {
	case !h.state.MayEndTransaction, len(h.state.Active) > 0: // a running execution, such as that of a cursor, needs its transaction
		return routine.ErrAtomic()
	case len(h.state.Txn.Savepoints) > 0:
		return sqlstate.New(sqlstate.InvalidTransactionTermination, "cannot %s while a subtransaction is active", verb)
	}
	return nil
}

func (h routineTransaction) End(commit, chain bool) error {
	if err := h.state.RequireGateway(); err != nil {
		return err
	}
	for _, p := range h.portals.named {
		if p.cursor != nil && p.cursor.looped && !p.cursor.kept {
			if p.cursor.run.Plan().Writes() {
				return routine.ErrLoopWrites()
			}
			if err := p.cursor.keep(); err != nil {
				return err
			}
		}
	}
	s := h.state
	h.retrier.pipeline.reset()
	if !commit {
		h.abort()
	} else if err := h.commit(); err != nil {
		return err // if this was the first transaction, the session may repeat the whole call
	}
	s.EndedInside = true
	if chain {
		s.Txn.Start(s.Eval.Clock)
	} else {
		s.StartModes()
	}
	s.Txn.Block = session.BlockOpen
	s.EnsureTxn()
	s.Txn.Statements = 1 // the client's statement cannot be repeated from now on
	return nil
}

// routineCursors implements routine.Cursors.
type routineCursors struct{ *portals }

func (h routineCursors) OpenCursor(n *routine.NewCursor) (routine.Cursor, error) {
	c, cur := n.Plan.(*query.Plan), h.newCursor(n.Rows, n.Mem)
	cur.allowCurrentOf(c.Plan, n.Locks)
	cur.noScroll, cur.looped = n.NoScroll, n.Loop
	if c.Plan.Writes() || c.Plan.Ruled {
		cur.unstarted = c
	}
	p := &portal{name: n.Name, text: n.Text, columns: c.Columns, cursor: cur}
	return routineCursor{h.portals, p}, h.add(p)
}

func (h routineCursors) Cursor(name string) routine.Cursor {
	if p := h.named[name]; p != nil {
		return routineCursor{h.portals, p}
	}
	return nil
}

// routineCursor implements routine.Cursor.
type routineCursor struct {
	portals *portals
	p       *portal
}

func (c routineCursor) Name() string           { return c.p.name }
func (c routineCursor) EndLoop()               { c.portals.close(c.p) }
func (c routineCursor) Close() error           { return c.portals.drop(c.p) }
func (c routineCursor) Columns() []types.Field { return fieldsOf(c.p.columns) }

func (c routineCursor) Move(st *ast.Fetch, emit func(types.Row) error) error {
	if err := c.portals.ensureCursor(c.p); err != nil {
		return err
	}
	return c.p.move(st, emit)
}
