package schemachange

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
)

// rowHost implements backfill.BuildHost for a statement. The collection provides Txn, Table and SchemaName.
type rowHost struct {
	*catalog.Collection
	x *statement
}

func (x *statement) rows() rowHost { return rowHost{x.coll, x} }

func (h rowHost) EvalContext() *expr.EvalContext { return h.x.s.EvalContext() }
func (h rowHost) Bind(t *catalog.Table, label string, exprs ...string) ([]expr.Expr, error) {
	return h.x.bindStored(t, label, exprs...)
}
func (h rowHost) Exclusion(ix *catalog.Index) (expr.Exclusion, error) {
	return h.x.s.PlanContext().Exclusion(ix)
}
func (h rowHost) Text(t *catalog.Table, e *catalog.Expr) string { return h.x.text(t, e) }
func (h rowHost) Maintain(owner catalog.ID, fn func() error) error {
	return h.x.s.Maintain(owner, fn)
}
func (h rowHost) Direct() catalog.DB {
	if !h.x.direct {
		return nil
	}
	return h.x.e.cfg.DB
}
func (h rowHost) Guard(ctx context.Context, spans []keys.Span) error {
	return h.x.e.Guard(ctx, h.x.coll, spans)
}
func (h rowHost) TempFile() (backfill.TempFile, error) { return h.x.s.TempFile() }
func (h rowHost) Vectors() *vectorindex.Store          { return h.x.e.vectors }
func (h rowHost) CatchUp(ts hlc.Timestamp) error       { return h.x.catchUp(ts) }
func (h rowHost) RowID(ctx context.Context, t *catalog.Table) (int64, error) {
	return h.x.e.RowID(ctx, t)
}

// onlineHost implements backfill.OnlineHost for the job of an index.
type onlineHost struct {
	e      *Executor
	job    *job.Job
	memory Share // may be nil
}

func (h onlineHost) Version() (*catalog.Table, *catalog.Index, error) { return h.e.indexOf(h.job) }
func (h onlineHost) Host(ctx context.Context, t *catalog.Table) backfill.Host {
	return h.e.workOn(ctx, t, 0, h.memory).rows()
}
func (h onlineHost) Save(ctx context.Context) error { return h.e.jobs.Save(ctx, h.job) }

func (h onlineHost) Run(ctx context.Context, t *catalog.Table, fn func(context.Context, catalog.Txn) error) (current bool, err error) {
	if h.memory == nil {
		return h.e.runUsing(ctx, t, 0, fn)
	}
	defer h.memory.Close()
	return h.e.runUsing(ctx, t, 0, func(ctx context.Context, txn catalog.Txn) error {
		h.memory.Close() // the writes of an earlier attempt
		return fn(ctx, countedTxn{txn, h.memory})
	})
}

// countedTxn counts the memory of the writes that a transaction buffers.
type countedTxn struct {
	catalog.Txn
	memory Account
}

func (t countedTxn) Put(ctx context.Context, key, value []byte) error {
	if err := t.memory.Grow(backfill.BufferedBytes(key, value)); err != nil {
		return err
	}
	return t.Txn.Put(ctx, key, value)
}

// runUsing runs fn in a new transaction that uses t. It returns current = false instead if there is a newer version of t.
// lockTimeout is as in catalog.Collection.
func (e *Executor) runUsing(ctx context.Context, t *catalog.Table, lockTimeout time.Duration, fn func(context.Context, catalog.Txn) error) (current bool, err error) {
	coll, err := e.run(ctx, func(ctx context.Context, coll *catalog.Collection) (err error) {
		coll.LockTimeout = lockTimeout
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

// rewriteRows writes all rows again, in the layout of the new version of the table. The new data are stored under new index IDs.
func (a *alteration) rewriteRows() error {
	x, t := a.x, a.t
	r := backfill.Rewrite{Old: a.old, New: t, Conditions: &a.check, Compute: map[catalog.AttNum]expr.Expr{}, Generated: map[catalog.AttNum]expr.Expr{}}
	for n, e := range a.compute {
		if c := t.Column(n); c != nil && !c.Dropped {
			r.Compute[n] = e
		}
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Dropped || c.Generated == nil {
			continue
		}
		// An unchanged generated column keeps its values, because the columns that it depends on cannot have changed.
		if was := a.old.Column(c.Num); was != nil && was.Generated != nil && was.Type.Identical(c.Type) {
			continue
		}
		bound, err := x.bindStored(t, "column generation expressions", c.Generated.SQL)
		if err != nil {
			return err
		}
		if r.Generated[c.Num], err = expr.NewAssignment(x.s.EvalContext().Settings, bound[0], c.Type, c.Name); err != nil {
			return err
		}
	}
	// The ordinals of columns may have changed since the checks were bound.
	for i := range a.check.Checks {
		if err := a.rebind(&a.check.Checks[i]); err != nil {
			return err
		}
	}
	if err := x.renumber(t); err != nil {
		return err
	}
	for i := range t.Columns {
		t.Columns[i].Missing = nil
	}
	return r.Run(x.ctx, x.rows())
}
