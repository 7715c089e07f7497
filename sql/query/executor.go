package query

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Executor starts the executions of one session.
type Executor struct {
	node     *Node
	state    *session.State
	access   *access.Checker
	recorder *observe.Recorder
	planner  *Planner
	views    system.Host
	// env is the part of the context that all executions share.
	env       exec.Env
	point     pointPath
	sequences sequences
	// Watch, if not nil, is called for each query with tables that a function runs.
	Watch func(*Plan)
}

// RetriesMax is the maximum number of times that the server repeats a statement.
const RetriesMax = 50

// RunOptions has the rare parameters of Run.
type RunOptions struct {
	// At, if set, is the snapshot of the query. It is a result of EvalArguments.
	At txn.Snapshot
	// Show is exec.Context.Show.
	Show func(*plan.Physical) (exec.Sink, error)
}

// Run executes a plan to its end, and returns the number of its rows. text is the statement, for auto_explain. sink may be nil. The
// caller must have called Enter.
func (ex *Executor) Run(c *Plan, params []types.Datum, text string, sink exec.Sink, opt RunOptions) (int64, error) {
	mem := ex.state.Memory.NewAccount()
	defer mem.Close()
	x := ex.Context(params, mem)
	if x.Show = opt.Show; opt.At.Writes != nil {
		defer ex.resume(opt.At, c, x)()
	}
	return exec.Run(ex.state.Ctx, c.Plan, ex.Observed(x, c, text), sink)
}

// resume gives the execution x the snapshot at, which is a result of EvalArguments, until leave is called. x keeps the active snapshot
// if at is zero, or if the plan may need indexes that are newer than at.
func (ex *Executor) resume(at txn.Snapshot, c *Plan, x *exec.Context) (leave func()) {
	t, coll := ex.state.Txn.KV, ex.state.Txn.Catalog
	altered := func(d *catalog.Table) bool { return d.ID != ex.state.Filling && coll.Original(d.ID) != coll.ByID(d.ID) }
	if at.Writes == nil || at.Writes.Precedes(ex.state.Txn.LastDefinition) && slices.ContainsFunc(c.Plan.Tables, altered) ||
		c.validFrom > at.Timestamp(t.Meta()) {
		return func() {}
	}
	outer := t.Resume(at)
	x.Txn.At.Writes = at.Writes
	return func() { t.LeaveCall(outer) }
}

// OpenOptions has the fields of exec.Context that a portal sets.
type OpenOptions struct {
	Show func(step *plan.Physical) (exec.Sink, error)
	Last bool
	// Rest, if not nil, runs instead of the plan. It has the results of the parts that other nodes have run.
	Rest *plan.Physical
}

// Open is like Run, but returns a cursor. The caller must close it, and then its memory.
func (ex *Executor) Open(c *Plan, params []types.Datum, text string, opt OpenOptions) (*exec.Cursor, *memory.Account, error) {
	mem := ex.state.Memory.NewAccount()
	x := ex.Observed(ex.Context(params, mem), c, text)
	x.Show, x.Last = opt.Show, opt.Last
	cursor, err := exec.Open(ex.state.Ctx, cmp.Or(opt.Rest, c.Plan), x)
	if err != nil {
		mem.Close()
		return nil, nil, err
	}
	return cursor, mem, nil
}

// Observed lets the planner and auto_explain observe the execution of c with the context x. It returns x.
func (ex *Executor) Observed(x *exec.Context, c *Plan, text string) *exec.Context {
	if c.Call {
		return x
	}
	x.Observer = ex.planner.records.observerOf(c)
	return ex.recorder.Observe(x, c.Plan, cmp.Or(c.source, text))
}

// MarkForCall calls exec.Env.MarkForCall for the open transaction.
func (ex *Executor) MarkForCall(stable bool) run.Call {
	return ex.env.MarkForCall(ex.state.Txn.KV, stable)
}

// CallProcedure runs a CALL without an execution, so that the procedure can end the transaction.
//
// As in a query, the stable functions in the arguments must not see the writes of the volatile ones. The write mark that ensures this must end
// before the procedure begins.
func (ex *Executor) CallProcedure(ec *expr.EvalContext, f *plan.PFunc) (types.Datum, error) {
	call, ok := f.Call.(*expr.Call)
	if !ok {
		return f.Call.Eval(ec, nil)
	}
	if traits := expr.TraitsOf(call.Args...); traits.Any(expr.MayWrite) && traits.Any(expr.ReadsSnapshot|expr.ChecksDomain) {
		args, err := ex.evalAtOneMark(ec, call.Args)
		if err != nil {
			return types.Null, err
		}
		call = new(*call)
		call.Args = args
	}
	return call.Eval(ec, nil)
}

// evalAtOneMark returns the values of expressions as constants. Their stable functions share a write mark.
func (ex *Executor) evalAtOneMark(ec *expr.EvalContext, list []expr.Expr) (values []expr.Expr, err error) {
	defer ex.MarkForCall(true).Leave()
	for _, e := range list {
		d, err := e.Eval(ec, nil)
		if err != nil {
			return nil, err
		}
		values = append(values, expr.NewConst(e.Type(), d.Clone()))
	}
	return values, nil
}

// InnermostMark returns the write mark of the running query, or nil.
func (ex *Executor) InnermostMark() txn.Mark { return ex.env.InnermostMark() }

// QueryCatalog calls exec.Env.QueryCatalog.
func (ex *Executor) QueryCatalog() (*catalog.Collection, error) {
	ex.state.FreshenSnapshot()
	return ex.env.QueryCatalog(ex.state.Ctx, ex.state.Txn.KV, ex.state.Catalog())
}

// ReleaseNumbers gives back the numbers that triggers have reserved, so that a schema change sees the exact counters of sequences.
func (ex *Executor) ReleaseNumbers() { ex.sequences.release() }

// ForgetSequences discards the values for currval and lastval, and the draws of a remote executor.
func (ex *Executor) ForgetSequences() {
	q := &ex.sequences
	q.drawn = q.drawn[:0]
	q.currvals.forget()
}

// Currvals returns the session's results of currval and lastval.
func (ex *Executor) Currvals() *Currvals { return &ex.sequences.currvals }

// Enter prepares the transaction for the execution of a plan, and returns this plan. Portals and all statements that contain a
// query start here. It checks that the transaction may write if the plan does, takes the snapshot, and registers the transaction
// as a user of the plan's tables.
//
// compile returns the plan of st. Executor.Enter calls it again if a schema change has come between the plan and the snapshot, for example
// during the wait for a table lock, or between Bind and Execute.
func (ex *Executor) Enter(st ast.Statement, compile func(again bool) (*Plan, error)) (*Plan, error) {
	return ex.EnterLate(st, false, compile)
}

// EnterLate is like Enter. If late is set, the statement registers a partition only when it routes a row there. The caller must then be
// able to repeat the statement after write.ErrPartitionChanged.
func (ex *Executor) EnterLate(st ast.Statement, late bool, compile func(again bool) (*Plan, error)) (*Plan, error) {
	if err := ex.state.Node.Refused(); err != nil {
		return nil, err
	}
	for attempt := 0; ; attempt++ {
		c, err := compile(attempt > 0)
		if err != nil {
			return nil, err
		}
		if err := ex.state.CheckWritablePlan(c.Plan, st); err != nil {
			return nil, err
		}
		ex.state.EnsureTxn()
		ex.state.Txn.Queried = true
		if len(ex.state.Active) > 0 {
			ex.state.Txn.KV.FixSnapshot()
		}
		takeSnapshot := func() error { return ex.state.TakeSnapshot(c.Plan, c.staleness, c.validFrom) }
		if ok, err := ex.lockAndTakeSnapshot(c, late, attempt, takeSnapshot); ok || err != nil {
			return c, err
		}
		if attempt == RetriesMax {
			return nil, catalog.ErrBeingChanged()
		}
	}
}

// snapshotsMax is the number of attempts in which a query takes a new snapshot after it has been planned. A stream of schema changes can
// outdate each of these plans. So later attempts keep the last snapshot unless they wait for a lock. Their plans are then newer than the snapshot,
// and need no check.
const snapshotsMax = 8

// lockAndTakeSnapshot registers the transaction as a user of a plan's tables and views, and calls takeSnapshot. ok is false if the plan is
// outdated. attempt is the number of earlier plans.
func (ex *Executor) lockAndTakeSnapshot(c *Plan, late bool, attempt int, takeSnapshot func() error) (ok bool, err error) {
	s, renews := ex.state, attempt < snapshotsMax
	if renews {
		if err := takeSnapshot(); err != nil {
			return false, err
		}
	}
	waits := s.Txn.Catalog.Locks.Waited()
	modes, tables := c.Plan.UsesAtStart(late)
	current, err := s.Txn.Catalog.UseAs(s.Ctx, modes, tables)
	waited := s.Txn.Catalog.Locks.Waited() != waits
	if err != nil || !renews && !waited {
		return current, err
	}
	// As in PostgreSQL, READ COMMITTED sees what the holder of a table lock has committed. The other levels keep the earlier snapshot.
	// The holder may also commit between the snapshot and UseAs, so that UseAs does not wait. A read-only statement is then ordered before the
	// holder. A statement that writes must see the holder's rows.
	if (waited || !c.Plan.ReadOnly) && s.Txn.SnapshotMoves() {
		if err := takeSnapshot(); err != nil {
			return false, err
		}
	}
	fits, err := ex.planner.FitsSnapshot(c)
	return current && fits, err
}

// newContext returns the context for one execution in the open transaction.
func (ex *Executor) newContext(t *txn.Txn, ec *expr.EvalContext, mem *memory.Account) exec.Context {
	st := run.Statement{
		Txn: run.TxnOf(t), Eval: ec, Mem: mem, Virtual: catalog.VirtualEnv{Catalog: ex.state.Txn.Catalog, Settings: ec.Settings, Host: ex.views},
		Role: ex.state.UserID, Restricted: ex.state.Limits&session.Restricted != 0, Stable: ex.state.Stable, Replica: ex.state.Vars.Planner.Replica,
		CatchesErrors: ex.state.Txn.CatchesErrors(), WorkMem: ex.state.Vars.WorkMemBytes,
		Portions: run.Portions{ScanPageBytes: ex.state.Vars.ScanPageBytes, BufferKeys: int64(ex.state.Vars.WriteBufferKeys)},
	}
	if st.Stable {
		st.Virtual.Hidden = ex.filledTable()
	}
	if ex.state.FastPaths() {
		st.FastPaths = run.FastPaths{
			PushDown: ex.state.Vars.PushDown, CachePostings: true, LateChecks: true, BlindWrites: true, Reuse: true,
			Batches: true, Workers: ex.state.Vars.Parallel.Workers, ForceParallel: ex.state.Vars.Parallel.Force,
		}
	}
	return ex.env.NewContext(st)
}

// Context returns the context for a statement of the client. Each statement needs a new one, because suspended portals keep
// theirs.
func (ex *Executor) Context(params []types.Datum, mem *memory.Account) *exec.Context {
	x := new(ex.newContext(ex.state.Txn.KV, ex.state.EvalContext(params), mem))
	x.Virtual.Hidden = ex.filledTable()
	return x
}

// filledTable returns the table that CREATE TABLE AS fills, or 0. In PostgreSQL, the snapshot of the query is older than this table. So only
// volatile functions find it in the catalogs.
func (ex *Executor) filledTable() catalog.ID {
	if id := ex.state.Filling; id != 0 {
		if t := ex.state.Txn.Catalog.Table(id); t != nil && !t.Materialized() {
			return id
		}
	}
	return 0
}

// nestedContext is like Context, but for a statement that runs during the evaluation of ec. It has its own parameters.
func (ex *Executor) nestedContext(ec *expr.EvalContext, params []types.Datum, mem *memory.Account) *exec.Context {
	ec = ec.Nested(params)
	ex.state.UpdateNested(ec)
	return new(ex.newContext(ex.state.Txn.KV, ec, mem))
}

// execHost implements write.Host.
type execHost struct{ *Executor }

func (h execHost) MaySelect(t *catalog.Table, num catalog.AttNum) bool {
	return h.access.MaySelect(t, num)
}

func (h execHost) HidesRows(t *catalog.Table) bool { return h.access.HidesRows(t) }

func (h execHost) UseLate(w *plan.TableWrite, routed bool) (bool, error) {
	modes, tables := w.LateUses(routed)
	coll := h.state.Txn.Catalog
	if slices.ContainsFunc(tables, func(t *catalog.Table) bool { return coll.Locks.Alters(t.ID) && coll.Table(t.ID) != t }) {
		return false, nil // a function of the statement has changed the table
	}
	return coll.UseAs(h.state.Ctx, modes, tables)
}

func (h execHost) UseForCheck(t *catalog.Table) (*catalog.Table, error) {
	return h.state.Txn.Catalog.UseForCheck(h.state.Ctx, t)
}

func (h execHost) PlanActions(t *catalog.Table) (*plan.TableWrite, error) {
	// The plan of a DELETE has all tables that actions can reach. It never runs, so it needs no rights on t.
	coll := h.state.Catalog()
	if now := coll.Table(t.ID); now != nil {
		t = now
	}
	pc := h.planner.ContextExempting(coll, nil, t.ID)
	pc.Purpose, pc.Auth.MayExecute = bind.Load, h.planner.Context(coll, nil).Auth.MayExecute
	name := ast.ObjectName{Pos: ast.NoPos, Schema: coll.SchemaName(t.Schema), Name: t.Name}
	c, err := h.planner.Optimize(coll, pc, &ast.Delete{Pos: ast.NoPos, Table: &ast.TableRef{Pos: ast.NoPos, Name: name, Only: true}})
	if err != nil {
		return nil, err
	}
	return &c.Plan.Root.(*plan.PDelete).TableWrite, nil
}

func (h execHost) Firing(done, left int) {
	if h.state.FastPaths() || left == 0 {
		h.sequences.firing(done, left)
	}
}

func (h execHost) SchemaName(id catalog.ID) string { return h.state.Catalog().SchemaName(id) }

func (h execHost) RowID(ctx context.Context, t *catalog.Table) (int64, error) {
	return h.node.Schema.RowID(ctx, h.state.Txn.Catalog, t)
}

func (h execHost) SequenceRow(ctx context.Context, seq *catalog.Sequence) (types.Row, error) {
	coll := h.state.Catalog()
	if err := coll.UseRelation(ctx, seq.ID, catalog.UseRead); err != nil {
		return nil, err
	}
	current, ok := coll.ByID(seq.ID).(*catalog.Sequence) // the wait for the lock may have ended with a change
	if !ok {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", seq.Name)
	}
	if sequence.OfOtherSession(coll, current) {
		return nil, catalog.ErrOtherTemp()
	}
	return h.node.Schema.SequenceRow(ctx, current)
}

func (h execHost) IndexColumn(t *catalog.Table, x *catalog.Index, n int) string {
	return system.IndexColumnDef(h.state.Ctx, h.state.Catalog(), h.views.Definer(), t, x, n, true)
}

func (h execHost) AsOwner(ec *expr.EvalContext, t *catalog.Table, fn func() error) error {
	frame := h.state.WithRole(t.OwnerID(), session.FixedRole, h.state.Frame)
	frame.Firing = append(slices.Clip(frame.Firing), t.ID)
	return h.state.Within(frame, nil, func() error {
		user := ec.User
		ec.User = h.state.User
		defer func() { ec.User = user }()
		return fn()
	})
}

func (h execHost) RunAction(ec *expr.EvalContext, a *write.Action) error {
	defer h.state.Txn.KV.LeaveCall(h.state.Txn.KV.EnterCall())
	text, args := actionStatement(h.SchemaName(a.Table.Schema), a)
	st, err := parser.ParseOne(text)
	if err != nil {
		return err
	}
	c, err := h.Enter(st.AST, func(bool) (*Plan, error) {
		coll := h.state.Catalog()
		pc := h.planner.Context(coll, args.Types)
		// As in PostgreSQL, the policies of the referencing table do not hide rows from the action.
		pc.Auth.Policies = func(t *catalog.Table, role catalog.ID) ([]*catalog.Policy, bool, error) {
			if t.ID == a.Table.ID {
				return nil, false, nil
			}
			return h.access.Policies(t, role)
		}
		return h.planner.Optimize(coll, pc, st.AST)
	})
	if err != nil {
		return err
	}
	mem := h.state.Memory.NewAccount()
	defer mem.Close()
	_, err = exec.Run(ec.Ctx, c.Plan, h.nestedContext(ec, args.Values, mem), nil)
	return err
}

// actionStatement returns the DELETE or UPDATE for the action of a foreign key, with its parameters. All names are qualified,
// because the statement runs as the table's owner with the search path of another role.
func actionStatement(schema string, a *write.Action) (text string, args routine.Arguments) {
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

// evalAlone evaluates an expression without column references.
func (ex *Executor) evalAlone(e ast.Expr) (types.Datum, *types.T, error) {
	ex.state.StartClock()
	q := &ast.SelectCore{Pos: ast.NoPos, Targets: []*ast.Target{{Pos: ast.NoPos, Expr: e}}}
	c, err := ex.planner.BindAndOptimize(&ast.Select{Pos: ast.NoPos, Body: q}, nil)
	if err != nil {
		return types.Null, nil, err
	}
	if len(c.Plan.Tables) > 0 || len(c.Columns) != 1 {
		return types.Null, nil, sqlstate.New(sqlstate.FeatureNotSupported, "AS OF SYSTEM TIME must be a simple expression").At(e.Position().Offset())
	}
	mem := ex.state.Memory.NewAccount()
	defer mem.Close()
	t := ex.state.Node.DB.Begin(txn.Options{AsOf: ex.state.Node.Catalog.Site().At}) // the session's transaction cannot begin before its timestamp is known
	defer t.Close()
	sink, x := &oneRow{}, ex.newContext(t, ex.state.EvalContext(nil), mem)
	if _, err := exec.Run(ex.state.Ctx, c.Plan, &x, sink); err != nil {
		return types.Null, nil, err
	}
	if len(sink.row) != 1 {
		return types.Null, c.Columns[0].Type, nil
	}
	return sink.row[0], c.Columns[0].Type, nil
}

// EvalArguments evaluates the arguments of EXECUTE and converts them to the given types. The caller must close the result.
//
// As in PostgreSQL, a query does not see what happens while the functions in its arguments run. If keep is set and such a function may
// write or wait, the result has a snapshot from before the evaluation.
func (ex *Executor) EvalArguments(list []ast.Expr, ts []*types.T, keep bool) (args routine.Arguments, err error) {
	args.Types = slices.Clone(ts)
	if len(list) == 0 {
		return args, nil
	}
	q := &ast.SelectCore{Pos: ast.NoPos}
	casts := make([]*ast.Cast, len(list))
	for i, a := range list {
		casts[i] = &ast.Cast{Pos: ast.NoPos, X: a, Type: typeNameOf(ts[i])}
		q.Targets = append(q.Targets, &ast.Target{Pos: ast.NoPos, Expr: casts[i]})
	}
	t := ex.state.EnsureTxn()
	ex.state.SetPath(ex.state.Txn.Catalog)
	var mark txn.Mark
	if keep { // the planner already runs functions, such as those in the CHECK of a domain for a constant
		if ex.state.Txn.SnapshotMoves() {
			t.StepStatement()
		}
		mark = t.Mark()
		defer mark.Close()
	}
	calls, coll := ex.state.Txn.Calls, ex.state.Catalog()
	pc := ex.planner.Context(coll, nil)
	pc.ImplicitCasts, pc.Arguments = true, casts
	c, err := ex.planner.Optimize(coll, pc, &ast.Select{Pos: ast.NoPos, Body: q})
	if err != nil {
		return args, err
	}
	called := ex.state.Txn.Calls != calls
	if keep = keep && (called || c.Plan.MayCallUserCode() || c.Plan.Traits.Any(c.Plan.Effects())); keep {
		if !called {
			err = ex.state.TakeSnapshot(&plan.Physical{}, 0, 0)
		}
		if err == nil {
			err = t.Settle(ex.state.Ctx, txn.ForTimestamp)
		}
		if err != nil {
			return args, err
		}
		args.At = t.Frozen()
	}
	mem := ex.state.Memory.NewAccount()
	defer mem.Close()
	sink := &oneRow{}
	if _, err := exec.Run(ex.state.Ctx, c.Plan, ex.Context(nil, mem), sink); err != nil {
		return args, err
	}
	if args.Values = sink.row; keep {
		args.At.Writes = mark.Share()
	}
	return args, nil
}

// typeNameOf returns the name of a type as syntax.
func typeNameOf(t *types.T) *ast.TypeName {
	n := &ast.TypeName{Pos: ast.NoPos, Name: ast.ObjectName{Pos: ast.NoPos, Schema: t.Schema, Name: t.Name}}
	if t.Elem != nil && t.Family == types.FamArray {
		n.Name.Schema, n.Name.Name = t.Elem.Schema, t.Elem.Name
		n.ArrayBounds = []int32{-1}
	}
	return n
}

// oneRow is a sink that keeps the only row of a result.
type oneRow struct{ row types.Row }

// Rows implements exec.Sink.
func (o *oneRow) Rows(b *types.Batch) error {
	for col := range b.Cols {
		o.row = append(o.row, b.Cols[col].Get(b.RowAt(0)).Clone())
	}
	return nil
}

// CheckDeferred runs deferred checks of constraints. check selects them: it is write.Deferred.Check or CheckImmediate.
//
// As in PostgreSQL, all stable trigger functions share one snapshot. So they do not see the writes of the other deferred triggers.
func (ex *Executor) CheckDeferred(check func(*write.Deferred, *write.State) error) error {
	mem := ex.state.Memory.NewAccount()
	defer mem.Close()
	ex.state.Txn.KV.StepStatement()
	defer ex.MarkForCall(true).Leave()
	return check(&ex.state.Txn.Deferred, ex.Context(nil, mem).Writes(ex.state.Ctx))
}
