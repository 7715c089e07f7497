package change

import (
	"cmp"
	"context"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Worker implements the parts of Session for background work, which has no client. It binds the expressions in descriptors with default
// settings.
type Worker struct {
	e    *Node
	coll *catalog.Collection
	ec   *expr.EvalContext
	// OnNotice receives the notices. It may be nil.
	OnNotice func(*sqlstate.Error)
	// owner is the role for which the worker evaluates expressions. If it is 0, the worker may call no function that needs a privilege.
	owner catalog.ID
}

func (w *Worker) Session() *Session { return &Session{Environment: w, Client: w, Databases: w} }

// work returns a statement without a client, for the committed catalog. It reads at the given timestamp and writes nothing. If
// the timestamp is 0, it does not read either.
func (e *Node) work(ctx context.Context, at hlc.Timestamp) *Txn {
	var txn catalog.Txn
	if at != 0 {
		txn = catalog.PastTxn{Sender: e.Config.DB, At: at}
	}
	w := e.NewWorker(ctx, catalog.NewCollection(e.Config.Source, e.Config.DB, txn))
	return e.NewTxn(ctx, w.Session(), w.coll)
}

// NewWorker returns the environment for work without a session.
func (e *Node) NewWorker(ctx context.Context, coll *catalog.Collection) *Worker {
	w := &Worker{e: e, coll: coll, ec: expr.NewEvalContext(ctx, types.DefaultSettings())}
	w.ec.Meter = &types.Meter{Interrupted: func() error { return context.Cause(ctx) }}
	w.ec.Clock = e.Config.Clock
	w.ec.TextSearch = lexicon.New(e.Config.Dictionaries, w.Catalog)
	return w
}

// WorkOn is like work, but for binding the expressions in the descriptor of t. memory counts the values of these expressions. It may
// be nil.
func (e *Node) WorkOn(ctx context.Context, t *catalog.Table, at hlc.Timestamp, memory types.Memory) *Txn {
	x := e.work(ctx, at)
	x.Session.Environment.(*Worker).actFor(t, memory)
	return x
}

// RowHost returns a host that binds and evaluates the expressions of t as background work does. It has no session, so it cannot
// call user-defined functions unless they are inlined. memory is as for WorkOn.
func (e *Node) RowHost(ctx context.Context, coll *catalog.Collection, t *catalog.Table, memory types.Memory) backfill.Host {
	w := e.NewWorker(ctx, catalog.Unrecorded(coll))
	w.actFor(t, memory)
	return e.NewTxn(ctx, w.Session(), w.coll).Rows()
}

// actFor gives the worker the privileges of the owner of t, and a search path with the schema of t and public. A check by the
// statement that starts a job is not enough, because the owner can replace a function afterwards.
func (w *Worker) actFor(t *catalog.Table, memory types.Memory) {
	w.ec.Meter.Memory = memory
	w.coll.Path = catalog.SearchPath{Database: t.Database, Schemas: []string{w.coll.SchemaName(t.Schema), "public"}, Role: t.OwnerID()}
	w.owner, w.ec.Database.Alphabet = t.OwnerID(), w.coll.CollationByID(catalog.CollationIDDefault).Alphabet()
}

// mayExecute implements bind.Authorizer.MayExecute.
func (w *Worker) mayExecute(f *catalog.Function, role catalog.ID) error {
	if have, _ := w.coll.Rights().Privileges(cmp.Or(role, w.owner), f); w.owner == 0 || have&catalog.PrivExecute == 0 {
		return catalog.PermissionDenied(f)
	}
	return nil
}

func (w *Worker) Catalog() *catalog.Collection { return w.coll }

// Notice sends a NOTICE to the client.
func (w *Worker) Notice(e *sqlstate.Error) {
	if w.OnNotice != nil {
		w.OnNotice(e)
	}
}

// PlanContext returns the context in which expressions over t are bound. t may be a version that the catalog does not have yet.
func (w *Worker) PlanContext() *bind.Context {
	skip := bind.Privileges | bind.Policies // the expressions of a table read no other rows
	return &bind.Context{Catalog: bind.CatalogOf(w.coll), Registry: w.e.Config.Registry, Parser: w.e.Config.Parser, Eval: w.ec,
		Auth: bind.Authorizer{Skip: skip, MayExecute: w.mayExecute}}
}

func (w *Worker) Parameters() ([]*types.T, *bind.RoutineScope) { return nil, nil }

func (w *Worker) EvalContext() *expr.EvalContext { return w.ec }

func (w *Worker) UserID() catalog.ID { return catalog.RoleRoot }

func (w *Worker) SessionUserID() catalog.ID { return catalog.RoleRoot }

func (w *Worker) BeforeSeparateCommit() (hlc.Timestamp, error) { return 0, nil }

func (w *Worker) Alone() bool { return false }

func (w *Worker) RunAlone() bool { return false }

func (w *Worker) Fire(*catalog.Table, *catalog.Trigger, catalog.TriggerType) error {
	return sqlstate.Unsupported("triggers in the background")
}

func (w *Worker) TempFile() (backfill.TempFile, error) {
	return nil, sqlstate.Unsupported("temporary files in the background")
}

func (w *Worker) FireEvent(*catalog.Function, *catalog.Event) error {
	return sqlstate.Unsupported("event triggers in the background")
}

func (w *Worker) Setting(*ast.AlterSetting) (name, value string, err error) {
	return "", "", sqlstate.Unsupported("settings in the background")
}

func (w *Worker) With([]catalog.Param, func() error) error {
	return sqlstate.Unsupported("settings in the background")
}

func (w *Worker) Jobs() *job.Runner { return nil }

func (w *Worker) Restricted() bool { return true }

func (w *Worker) Maintain(_ catalog.ID, fn func() error) error { return fn() } // background work calls no user-defined functions

func (w *Worker) Within(*catalog.Schema, func() error) error {
	return sqlstate.Unsupported("schemas in the background")
}

func (w *Worker) Fill(context.Context, *catalog.Table, ast.Statement, *types.Row) error {
	return sqlstate.Unsupported("queries in the background")
}

func (w *Worker) ActiveSlots(context.Context, catalog.ID) (int, error) {
	return 0, sqlstate.Unsupported("replication slots in the background")
}

func (w *Worker) Vacate(context.Context, *catalog.Header, bool) error {
	return sqlstate.Unsupported("DROP DATABASE in the background")
}

// RowHost implements backfill.BuildHost for a statement.
type RowHost struct{ x *Txn }

// Txn implements backfill.Host.
func (h RowHost) Txn() catalog.Txn { return h.x.Catalog.Txn() }

// Table implements backfill.Host.
func (h RowHost) Table(id catalog.ID) *catalog.Table { return h.x.Catalog.Table(id) }

// SchemaName implements backfill.Host.
func (h RowHost) SchemaName(id catalog.ID) string { return h.x.Catalog.SchemaName(id) }

// Rows returns the host that evaluates expressions for package backfill.
func (x *Txn) Rows() RowHost { return RowHost{x} }

func (h RowHost) EvalContext() *expr.EvalContext { return h.x.Session.EvalContext() }

func (h RowHost) Bind(t *catalog.Table, label string, exprs ...string) ([]expr.Expr, error) {
	return h.x.BindStored(t, label, exprs...)
}

func (h RowHost) Exclusion(ix *catalog.Index) (expr.Exclusion, error) {
	return h.x.Session.PlanContext().Exclusion(ix)
}

func (h RowHost) Text(t *catalog.Table, e *catalog.Expr) string { return h.x.StoredText(t, e) }

func (h RowHost) Maintain(owner catalog.ID, fn func() error) error {
	return h.x.Session.Maintain(owner, fn)
}

func (h RowHost) Direct() *backfill.Direct {
	if !h.x.direct {
		return nil
	}
	guard := func(ctx context.Context, spans []keys.Span) error { return h.x.Node.Guard(ctx, h.x.Catalog, spans) }
	return &backfill.Direct{DB: h.x.Node.Config.DB, Guard: guard, CatchUp: h.x.CatchUp}
}

func (h RowHost) TempFile() (backfill.TempFile, error) { return h.x.Session.TempFile() }

func (h RowHost) Vectors() *vectorindex.Store { return h.x.Node.vectors }

func (h RowHost) RowID(ctx context.Context, t *catalog.Table) (int64, error) {
	return h.x.Node.RowID(ctx, h.x.Catalog, t)
}

// RunUsing runs fn in a new transaction that uses t. It returns current = false instead if there is a newer version of t.
// lockTimeout is as in catalog.Collection.
func (e *Node) RunUsing(ctx context.Context, t *catalog.Table, lockTimeout time.Duration, fn func(context.Context, catalog.Txn) error) (current bool, err error) {
	coll, err := e.Run(ctx, func(ctx context.Context, coll *catalog.Collection) (err error) {
		coll.Locks.Timeout = lockTimeout
		if current, err = coll.Use(ctx, t); !current || err != nil {
			return err
		}
		return fn(ctx, coll.Txn())
	})
	if coll != nil {
		coll.Release()
	}
	return current, err
}
