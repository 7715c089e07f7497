package sql

import (
	"context"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file creates the contexts of the executor. All plans of a session run in a context from newExecContext.

// execEnv returns the node's part of an environment. The caller sets the fields that belong to its session.
func (srv *Server) execEnv() exec.Env {
	return exec.Env{
		Remote: srv.cfg.Scans, PushdownFallbacks: &srv.metrics.PushdownFallbacks, Vectors: srv.cfg.Schema.Vectors(), Postings: srv.postings,
	}
}

// initExecution sets the environment that all executions of the session share.
func (s *Session) initExecution() {
	e := s.srv.execEnv()
	e.Host, e.Triggers, e.Temp = execHost{s}, s.routines, s.temp
	e.Active, e.Deferred, e.Changes = &s.active, &s.txn.deferred, &s.txn.changes
	s.eval.env = e
}

// newExecContext returns the context for one execution in the open transaction.
func (s *Session) newExecContext(t exec.Txn, ec *expr.EvalContext, mem *exec.Monitor) exec.Context {
	st := exec.Statement{
		Txn: t, Eval: ec, Mem: mem, Virtual: catalog.VirtualEnv{Catalog: s.txn.coll, Host: (*viewHost)(s)},
		Restricted: s.limits&restricted != 0, Stable: s.stable, Replica: s.vars.Planner.Replica,
		WorkMem: s.vars.WorkMemBytes, ScanPageBytes: s.vars.ScanPageBytes,
	}
	if s.fastPaths() {
		st.FastPaths = exec.FastPaths{
			PushDown: s.vars.PushDown, ReadAhead: true, CachePostings: true, LateChecks: true,
			Workers: s.vars.ParallelWorkers, ForceParallel: s.vars.ForceParallel,
		}
	}
	return s.eval.env.NewContext(st)
}

// execContext returns the context for a statement of the client. Each statement needs a new one, because suspended portals keep
// theirs.
func (s *Session) execContext(params []types.Datum, mem *exec.Monitor) *exec.Context {
	return new(s.newExecContext(s.txn.kv, s.evalContext(params), mem))
}

// nestedExecContext is like execContext, but for a statement that runs during the evaluation of ec. It has its own parameters.
func (s *Session) nestedExecContext(ec *expr.EvalContext, params []types.Datum, mem *exec.Monitor) *exec.Context {
	ec = ec.Nested(params)
	s.updateNested(ec)
	return new(s.newExecContext(s.txn.kv, ec, mem))
}

// fastPaths reports whether the session may take optional shortcuts. Each shortcut asks here (spanlite.fast_paths).
func (s *Session) fastPaths() bool { return !s.vars.Planner.NoFastPaths }

// execHost implements exec.Host.
type execHost struct{ s *Session }

func (h execHost) MaySelect(t *catalog.Table, num catalog.AttNum) bool { return h.s.maySelect(t, num) }
func (h execHost) HidesRows(t *catalog.Table) bool                     { return h.s.hidesRows(t) }
func (h execHost) SchemaName(id catalog.ID) string                     { return h.s.collection().SchemaName(id) }

func (h execHost) RowID(ctx context.Context, t *catalog.Table) (int64, error) {
	return h.s.srv.cfg.Schema.RowID(ctx, t)
}

func (h execHost) SequenceRow(ctx context.Context, seq *catalog.Sequence) (types.Row, error) {
	return h.s.srv.cfg.Schema.SequenceRow(ctx, seq)
}

func (h execHost) IndexColumn(t *catalog.Table, x *catalog.Index, n int) string {
	s := h.s
	return system.IndexColumnDef(&s.ctx, s.collection(), (*viewHost)(s).Definer(), t, x, n, true)
}

func (h execHost) AsOwner(ec *expr.EvalContext, owner catalog.ID, fn func() error) error {
	s := h.s
	return s.within(s.withRole(owner, fixedRole, s.frame), nil, func() error {
		user := ec.User
		ec.User = s.user
		defer func() { ec.User = user }()
		return fn()
	})
}

func (h execHost) RunAction(ec *expr.EvalContext, a *exec.Action) error {
	s := h.s
	defer s.keepSnapshot(true)()
	text, args := actionStatement(h.SchemaName(a.Table.Schema), a)
	st, err := parser.ParseOne(text)
	if err != nil {
		return err
	}
	c, err := s.enterQuery(st.AST, func(bool) (*compiled, error) {
		coll := s.collection()
		pc := s.planContext(coll, args.Types)
		// As in PostgreSQL, the policies of the referencing table do not hide rows from the action.
		pc.Policies = func(t *catalog.Table, role catalog.ID) ([]*catalog.Policy, bool, error) {
			if t.ID == a.Table.ID {
				return nil, false, nil
			}
			return s.policies(t, role)
		}
		return s.optimize(coll, pc, st.AST)
	})
	if err != nil {
		return err
	}
	mem := exec.NewMonitor(s.memory, 0)
	defer mem.Close()
	_, err = exec.Run(ec.Ctx, c.plan, s.nestedExecContext(ec, args.Values, mem), nil)
	return err
}

// actionStatement returns the DELETE or UPDATE for the action of a foreign key, with its parameters. All names are qualified,
// because the statement runs as the table's owner with the search path of another role.
func actionStatement(schema string, a *exec.Action) (text string, args routine.Arguments) {
	param := func(t *types.T, d types.Datum) string {
		args.Values, args.Types = append(args.Values, d), append(args.Types, t)
		return "$" + strconv.Itoa(len(args.Values))
	}
	table := quote.Ident(schema) + "." + quote.Ident(a.Table.Name)
	if !a.Table.Partitioned() {
		table = "ONLY " + table
	}
	where := " WHERE tableoid OPERATOR(pg_catalog.=) " + param(types.Oid, types.NewOID(types.OID(a.Part.ID))) +
		" AND ctid OPERATOR(pg_catalog.=) ANY (" + param(types.ArrayOf(types.Tid), types.NewArrayDatum(types.NewArray(types.Tid, a.Rows))) + ")"
	if len(a.Set) == 0 {
		return "DELETE FROM " + table + where, args
	}
	var set []string
	for _, to := range a.Set {
		value := "DEFAULT"
		if !to.Default {
			value = param(to.Column.Type.Basic(), to.Value)
		}
		set = append(set, quote.Ident(to.Column.Name)+" = "+value)
	}
	return "UPDATE " + table + " SET " + strings.Join(set, ", ") + where, args
}

// noSession implements exec.Host and exec.Triggers for background work that only reads a table. It permits nothing.
type noSession struct{}

// backgroundEnv returns the environment for one execution without a session.
func (srv *Server) backgroundEnv() *exec.Env {
	e := srv.execEnv()
	e.Host, e.Triggers, e.Temp = noSession{}, noSession{}, srv.cfg.Temp
	e.Active, e.Deferred, e.Changes = new([]*plan.Physical), new(exec.Deferred), new(stats.Changes)
	return &e
}

var errNoSession = sqlstate.New(sqlstate.InternalError, "a background execution needs a session")

func (noSession) MaySelect(*catalog.Table, catalog.AttNum) bool             { return false }
func (noSession) HidesRows(*catalog.Table) bool                             { return true }
func (noSession) SchemaName(catalog.ID) string                              { return "" }
func (noSession) IndexColumn(*catalog.Table, *catalog.Index, int) string    { return "" }
func (noSession) RowID(context.Context, *catalog.Table) (int64, error)      { return 0, errNoSession }
func (noSession) AsOwner(*expr.EvalContext, catalog.ID, func() error) error { return errNoSession }
func (noSession) RunAction(*expr.EvalContext, *exec.Action) error           { return errNoSession }
func (noSession) Wants(*exec.TriggerEvent) (bool, error)                    { return false, errNoSession }
func (noSession) Fire(*exec.TriggerEvent) (types.Row, error)                { return nil, errNoSession }
func (noSession) SequenceRow(context.Context, *catalog.Sequence) (types.Row, error) {
	return nil, errNoSession
}
