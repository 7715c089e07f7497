package sql

import (
	"slices"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// routineHost implements routine.Host.
type routineHost Session

var _ routine.Host = (*routineHost)(nil)

func (h *routineHost) Catalog() bind.Catalog          { return planCatalog{(*Session)(h).collection()} }
func (h *routineHost) EvalContext() *expr.EvalContext { return &h.eval.ec }
func (h *routineHost) Memory() *exec.Pool             { return h.memory }
func (h *routineHost) Notice(e *sqlstate.Error)       { (*Session)(h).notice(e) }

func (h *routineHost) FunctionOf(g *catalog.Trigger) *catalog.Function {
	return (*Session)(h).collection().FunctionOf(g)
}

// Enter runs the body of a function in its own frame.
func (h *routineHost) Enter(f *catalog.Function, e *exec.TriggerEvent, body func() error) error {
	s := (*Session)(h)
	if s.txn.kv == nil {
		// The planner evaluates constant expressions outside of a transaction. It ignores this error, and the function runs when
		// the statement is executed.
		return sqlstate.New(sqlstate.NoActiveSQLTransaction, "function %s is called outside of a transaction", f.Name)
	}
	if err := stackdepth.Check(); err != nil {
		return err
	}
	in := s.frame
	if e != nil {
		in.firing = append(slices.Clip(in.firing), e.Table.ID)
		if e.Trigger.Type&catalog.TriggerBefore == 0 { // the statement has read all its rows
			in.ownSnapshots = in.outerSnapshots
		}
	}
	plpgsql := f.Language == catalog.LanguagePLpgSQL
	if f.SecurityDefiner {
		in = s.withRole(f.Owner, fixedRole, in)
	}
	in.mayEndTransaction = in.mayEndTransaction && f.Procedure && plpgsql && !f.SecurityDefiner && len(f.Settings) == 0
	in.stable = f.Volatility != 'v'
	if !in.stable {
		defer s.eval.env.ShowWrites()()
	}
	in.ownSnapshots, in.outerSnapshots = in.ownSnapshots && plpgsql && f.Volatility == 'v', false
	return s.within(in, f.Settings, body)
}

func (h *routineHost) Show(st *parser.Statement, args routine.Arguments) (fields []types.Field, rows []types.Row, err error) {
	s := (*Session)(h)
	var columns []Column
	switch a := st.AST.(type) {
	case *ast.Show:
		columns, rows, err = s.show(a)
	case *ast.Explain:
		columns = explainColumns(a)
		rows, err = s.explain(routinePortal(st, args), a)
	}
	for _, c := range columns {
		fields = append(fields, types.Field{Name: c.Name, Type: c.Type})
	}
	return fields, rows, err
}

func (h *routineHost) Utility(st *parser.Statement, args routine.Arguments) error {
	s := (*Session)(h)
	if v, ok := st.AST.(*ast.Vacuum); ok && !v.AnalyzeOnly {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "VACUUM cannot be executed from a function")
	}
	switch st.AST.(type) {
	case *ast.DeclareCursor, *ast.CloseCursor, *ast.Prepare, *ast.Deallocate, *ast.Set, *ast.SetTransaction, *ast.Reset, *ast.Lock, *ast.Notify, *ast.Listen, *ast.Unlisten, *ast.SetConstraints, *ast.Do, *ast.Vacuum, *ast.Load:
	default:
		if !schemachange.Handles(st.AST) {
			return sqlstate.Unsupported("%s in a function", st.AST.Tag())
		}
	}
	if s.needsTxn(st.AST) {
		if err := s.checkWritable(st.AST); err != nil {
			return err
		}
	}
	_, err := s.utility(routinePortal(st, args))
	return err
}

// routinePortal returns the portal for a statement without a plan that a routine runs.
func routinePortal(st *parser.Statement, args routine.Arguments) *portal {
	return &portal{stmt: st, text: st.Text, params: args.Values, scope: args.Scope, ps: &preparedStatement{declared: args.Types}}
}

// Physical implements routine.Plan.
func (c *compiled) Physical() *plan.Physical { return c.plan }

func (h *routineHost) PlanContext() *bind.Context {
	s := (*Session)(h)
	return s.planContext(s.collection(), nil)
}

func (h *routineHost) Plan(pc *bind.Context, st ast.Statement) (routine.Plan, error) {
	s := (*Session)(h)
	c, err := s.optimize(s.collection(), pc, st)
	if err != nil {
		return nil, err
	}
	c.source = st
	return c, nil
}

func (h *routineHost) Fresh(p routine.Plan) bool { return (*Session)(h).fresh(p.(*compiled)) }

func (h *routineHost) Choose(p routine.Plan, custom func() (routine.Plan, error)) (routine.Plan, error) {
	return (*Session)(h).choosePlan(p.(*compiled), func() (*compiled, error) {
		p, err := custom()
		if err != nil {
			return nil, err
		}
		return p.(*compiled), nil
	})
}

func (h *routineHost) PlanKey() string { return (*Session)(h).pathKey() }

func (h *routineHost) Use(p routine.Plan) (ok bool, err error) {
	return h.txn.coll.UseAs(&h.ctx, p.Physical().Uses, p.Physical().Tables)
}

func (h *routineHost) CheckWritable(p *plan.Physical, st ast.Statement) error {
	return (*Session)(h).mayWritePlan(p, st)
}

func (h *routineHost) ExecContext(ec *expr.EvalContext, p routine.Plan, params []types.Datum, mem *exec.Monitor) *exec.Context {
	s := (*Session)(h)
	return s.observe(s.nestedExecContext(ec, params, mem), p.(*compiled), "")
}

func (h *routineHost) UpdateNested(ec *expr.EvalContext) { (*Session)(h).updateNested(ec) }

func (h *routineHost) EnterBlock() (leave func()) {
	block := h.txn.block
	h.txn.block, h.txn.queried = blockOpen, true
	return func() { h.txn.block = block }
}

func (h *routineHost) NoteQuery() { h.txn.queried = true }

func (h *routineHost) Statement(p routine.Plan, run func() error) error {
	s := (*Session)(h)
	s.settleCursors()
	if !s.ownSnapshots {
		return run()
	}
	for attempt := 0; ; attempt++ {
		before := s.beforeStatement(mayWrite(p.Physical()))
		s.txn.kv.StepStatement()
		err := run()
		if err == nil {
			before.finished()
			return nil
		}
		if !before.startOver(err, attempt) {
			return err
		}
	}
}

func (h *routineHost) SettleNext() { h.txn.kv.SettleNext() }

func (h *routineHost) KeepSnapshot(reads bool) (end func()) { return h.keepSnapshot(reads) }
func (h *routineHost) Begin() routine.Subtransaction        { return (*Session)(h).beginSubtransaction() }

func (h *routineHost) MayEnd(commit bool) error {
	verb := "roll back"
	if commit {
		verb = "commit"
	}
	switch {
	case !h.mayEndTransaction:
		return sqlstate.New(sqlstate.InvalidTransactionTermination, "invalid transaction termination")
	case len(h.txn.savepoints) > 0:
		return sqlstate.New(sqlstate.InvalidTransactionTermination, "cannot %s while a subtransaction is active", verb)
	}
	return nil
}

func (h *routineHost) End(commit, chain bool) error {
	s := (*Session)(h)
	for _, p := range s.portals {
		if p.cursor != nil && p.cursor.looped && !p.cursor.kept {
			if err := p.cursor.keep(s); err != nil {
				return err
			}
		}
	}
	s.endedInside = true
	s.pipeline.reset()
	if commit {
		if err := s.commitTransaction(); err != nil {
			return err
		}
	} else {
		s.abortTransaction()
	}
	if chain {
		s.txn.started = time.Now()
	} else {
		s.startModes()
	}
	s.txn.block = blockOpen
	s.ensureTxn()
	s.txn.statements = 1 // the client's statement cannot be repeated from now on
	return nil
}

func (h *routineHost) CursorExists(name string) bool { return h.portals[name] != nil }
func (h *routineHost) SettleCursors()                { (*Session)(h).settleCursors() }

func (h *routineHost) OpenCursor(n *routine.NewCursor) routine.Cursor {
	s, c := (*Session)(h), n.Plan.(*compiled)
	cur := s.newCursor(n.Rows, n.Mem)
	cur.reads, cur.tables, cur.locks = c.plan.ReadsTables(), c.plan.CurrentRows, n.Locks
	cur.noScroll, cur.looped = n.NoScroll, n.Loop
	p := &portal{name: n.Name, open: true, text: n.Text, columns: c.columns, cursor: cur, savepoints: len(s.txn.savepoints)}
	s.portals[n.Name] = p
	return routineCursor{s, p}
}

func (h *routineHost) Cursor(name string) (routine.Cursor, error) {
	p, err := (*Session)(h).cursorNamed(name)
	return routineCursor{(*Session)(h), p}, err
}

// routineCursor implements routine.Cursor.
type routineCursor struct {
	s *Session
	p *portal
}

func (c routineCursor) Name() string { return c.p.name }
func (c routineCursor) Open() bool   { return c.p.cursor != nil }
func (c routineCursor) Close()       { c.s.closePortal(c.p) }

func (c routineCursor) Columns() []types.Field {
	out := make([]types.Field, len(c.p.columns))
	for i, col := range c.p.columns {
		out[i] = types.Field{Name: col.Name, Type: col.Type}
	}
	return out
}

func (c routineCursor) Move(st *ast.Fetch, emit func(types.Row) error) error {
	return c.p.cursor.move(c.s, st, emit)
}

// do executes DO. Its block is treated as a function without a name, arguments and result.
func (s *Session) do(st *ast.Do) (Tag, error) {
	tag := Tag{Name: st.Tag()}
	if err := s.collection().CheckLanguage(s.userID, st.Language); err != nil {
		return tag, err
	}
	if st.Language != "plpgsql" {
		return tag, sqlstate.New(sqlstate.FeatureNotSupported, "language %q does not support inline code execution", st.Language)
	}
	code, err := plpgsql.Parse(st.Code, "", nil, plpgsql.ReturnsVoid)
	if err != nil {
		return tag, sqlstate.Shifted(err, int(st.CodePos))
	}
	s.ensureTxn()
	own := s.ownSnapshots
	s.ownSnapshots = true
	defer func() { s.ownSnapshots = own }()
	return tag, s.routines.Do(s.evalContext(nil), code)
}

// A procedure or DO block may end transactions if the client calls it outside of a transaction block. The same applies to
// procedures that it calls. Such a CALL does not run as a query, because a query must end in the transaction in which it began.

// allowTransactionEnd determines whether a CALL or DO of the client may end transactions. This applies until end is called.
func (s *Session) allowTransactionEnd() (end func()) {
	s.mayEndTransaction = !s.txn.inBlock()
	return func() { s.mayEndTransaction = false }
}

// callOutside runs the CALL of a client outside of a transaction block.
func (s *Session) callOutside(p *portal, call *plan.PFunc, x execution) error {
	s.ownSnapshots, s.outerSnapshots = !p.compiled.plan.ReadsTables(), true
	result, err := call.Call.Eval(s.evalContext(p.params), nil)
	s.ownSnapshots, s.outerSnapshots = false, false
	if err != nil {
		return err
	}
	if p.columns != nil {
		if err := s.client.BeginRows(p.columns, p.formats); err != nil {
			return err
		}
		if err := s.client.Row(call.Outputs(result)); err != nil {
			return err
		}
	}
	p.done, p.tag = true, Tag{Name: "CALL"}
	return s.finishStatement(p.tag, x)
}
