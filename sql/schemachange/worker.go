package schemachange

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/syntax/ast"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// worker implements Session for background work, which has no client. It binds the expressions in descriptors with default
// settings.
type worker struct {
	e    *Executor
	coll *catalog.Collection
	ec   *expr.EvalContext
	// notice receives the notices. It may be nil.
	notice func(*sqlstate.Error)
	// mayExecute is bind.Context.MayExecute. It is nil unless the worker evaluates the expressions of a table.
	mayExecute func(*catalog.Function, catalog.ID) error
}

var _ Session = (*worker)(nil)

// work returns a statement without a client, for the committed catalog. It reads at the given timestamp and writes nothing. If
// the timestamp is 0, it does not read either.
func (e *Executor) work(ctx context.Context, at hlc.Timestamp) *statement {
	var txn catalog.Txn
	if at != 0 {
		txn = catalog.PastTxn{Sender: e.cfg.DB, At: at}
	}
	w := e.newWorker(ctx, catalog.NewCollection(e.cfg.Source, e.cfg.DB, txn))
	return &statement{e: e, s: w, coll: w.coll, ctx: ctx}
}

func (e *Executor) newWorker(ctx context.Context, coll *catalog.Collection) *worker {
	w := &worker{e: e, coll: coll, ec: expr.NewEvalContext(ctx, types.DefaultSettings())}
	w.ec.Meter = &types.Meter{Interrupted: func() error { return context.Cause(ctx) }}
	w.ec.TextSearch = lexicon.New(e.cfg.Dictionaries, w.Catalog)
	return w
}

// workOn is like work, but for binding the expressions in the descriptor of t. memory counts the values of these expressions. It may
// be nil.
func (e *Executor) workOn(ctx context.Context, t *catalog.Table, at hlc.Timestamp, memory types.Memory) *statement {
	x := e.work(ctx, at)
	x.s.(*worker).actFor(t, memory)
	return x
}

// RowHost returns a host that binds and evaluates the expressions of t as background work does. It has no session, so it cannot
// call user-defined functions unless they are inlined. memory is as for workOn.
func (e *Executor) RowHost(ctx context.Context, coll *catalog.Collection, t *catalog.Table, memory types.Memory) backfill.Host {
	w := e.newWorker(ctx, coll.WithPath(coll.Path))
	w.actFor(t, memory)
	return (&statement{e: e, s: w, coll: w.coll, ctx: ctx}).rows()
}

// actFor gives the worker the privileges of the owner of t, and a search path with the schema of t and public. A check by the
// statement that starts a job is not enough, because the owner can replace a function afterwards.
func (w *worker) actFor(t *catalog.Table, memory types.Memory) {
	w.ec.Meter.Memory = memory
	w.coll.Path = catalog.SearchPath{Database: t.Database, Schemas: []string{w.coll.SchemaName(t.Schema), "public"}, Role: t.OwnerID()}
	w.mayExecute = func(f *catalog.Function, role catalog.ID) error {
		if have, _ := w.coll.Privileges(cmp.Or(role, t.OwnerID()), f); have&catalog.PrivExecute == 0 {
			return catalog.PermissionDenied(f)
		}
		return nil
	}
}

func (w *worker) Catalog() *catalog.Collection { return w.coll }
func (w *worker) Notice(e *sqlstate.Error) {
	if w.notice != nil {
		w.notice(e)
	}
}
func (w *worker) PlanContext() *bind.Context {
	return &bind.Context{Catalog: w.coll, Registry: w.e.cfg.Registry, Parser: w.e.cfg.Parser, Eval: w.ec,
		MayExecute: w.mayExecute}
}
func (w *worker) Parameters() ([]*types.T, *bind.RoutineScope) { return nil, nil }
func (w *worker) EvalContext() *expr.EvalContext               { return w.ec }
func (w *worker) UserID() catalog.ID                           { return catalog.RoleRoot }
func (w *worker) SessionUserID() catalog.ID                    { return catalog.RoleRoot }
func (w *worker) BeforeSeparateCommit()                        {}
func (w *worker) Alone() bool                                  { return false }
func (w *worker) ClaimTransaction() bool                       { return false }
func (w *worker) Fire(*catalog.Table, *catalog.Trigger, catalog.TriggerType) error {
	return sqlstate.Unsupported("triggers in the background")
}
func (w *worker) TempFile() (backfill.TempFile, error) {
	return nil, sqlstate.Unsupported("temporary files in the background")
}
func (w *worker) FireEvent(*catalog.Function, *catalog.Event) error {
	return sqlstate.Unsupported("event triggers in the background")
}
func (w *worker) Setting(*ast.AlterSetting) (name, value string, err error) {
	return "", "", sqlstate.Unsupported("settings in the background")
}
func (w *worker) With([]catalog.Param, func() error) error {
	return sqlstate.Unsupported("settings in the background")
}
func (w *worker) Jobs() *job.Runner                            { return nil }
func (w *worker) Restricted() bool                             { return true }
func (w *worker) Maintain(_ catalog.ID, fn func() error) error { return fn() } // background work calls no user-defined functions
func (w *worker) Within(*catalog.Schema, func() error) error {
	return sqlstate.Unsupported("schemas in the background")
}
func (w *worker) Fill(context.Context, *catalog.Table, *ast.Insert) error {
	return sqlstate.Unsupported("queries in the background")
}
func (w *worker) ActiveSlots(context.Context, catalog.ID) (int, error) {
	return 0, sqlstate.Unsupported("replication slots in the background")
}

func (w *worker) Vacate(context.Context, *catalog.Header, bool) error {
	return sqlstate.Unsupported("DROP DATABASE in the background")
}
