package query

import (
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Past implements AS OF SYSTEM TIME for one session. A transaction or query with this clause reads data and the catalog at one
// timestamp. Tables that have been dropped since then are visible. Indexes that have been built since then are not visible, because
// they do not contain the data of that time.
type Past struct {
	state    *session.State
	planner  *Planner
	executor *Executor
	newScope func() Scope
}

// AsOfQuery returns the query of a statement with AS OF SYSTEM TIME, or nil for other statements.
func AsOfQuery(st ast.Statement) *ast.Select {
	if q, ok := st.(*ast.Select); ok && q.AsOf != nil {
		return q
	}
	return nil
}

// SetTransaction makes the open transaction read at a timestamp in the past.
func (pa *Past) SetTransaction(e ast.Expr) error {
	if pa.state.Txn.Queried || pa.state.Txn.AsOf != 0 || len(pa.state.Txn.Savepoints) > 0 {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "AS OF SYSTEM TIME must be given before any query")
	}
	ts, err := pa.Timestamp(e)
	if err != nil {
		return err
	}
	return pa.state.OpenPast(ts, true)
}

// compileAsOf compiles a query with AS OF SYSTEM TIME. The plan is used only to describe the result. The portal compiles the query
// again for the time at which it runs. The transaction of the session is not affected.
func (pa *Past) compileAsOf(q *ast.Select, declared []*types.T) (c *Plan, err error) {
	err = pa.Within(q, func() (err error) {
		c, err = pa.planner.BindAndOptimize(q, declared)
		return err
	})
	return c, err
}

// Begin opens the transaction for a query with AS OF SYSTEM TIME. It returns an error if a transaction is already open.
func (pa *Past) Begin(q *ast.Select) error {
	if pa.state.Txn.Block == session.BlockOpen || pa.state.Txn.Block == session.BlockImplicit && pa.state.Txn.Queried {
		return sqlstate.Unsupported("AS OF SYSTEM TIME in a query within a transaction").
			WithHint("BEGIN AS OF SYSTEM TIME makes all of a transaction read the past.").At(q.AsOf.Position().Offset())
	}
	ts, err := pa.Timestamp(q.AsOf)
	if err != nil {
		return err
	}
	if err := pa.state.OpenPast(ts, true); err != nil {
		return err
	}
	pa.state.Txn.AsOfClause = q.AsOf
	return nil
}

// Timestamp evaluates the time in AS OF SYSTEM TIME: a timestamp, or an interval that is added to the current time.
func (pa *Past) Timestamp(e ast.Expr) (hlc.Timestamp, error) {
	d, t, err := pa.executor.evalAlone(e)
	if err != nil {
		return 0, err
	}
	return pa.state.PastTimestamp(d, t, e.Position())
}

// BackupTimestamp is like Timestamp, for a moment in a backup.
func (pa *Past) BackupTimestamp(e ast.Expr) (hlc.Timestamp, error) {
	d, t, err := pa.executor.evalAlone(e)
	if err != nil {
		return 0, err
	}
	return pa.state.BackupTimestamp(d, t, e.Position())
}

// Scope has what a session keeps for its transaction outside of session.Txn, such as cursors and advisory locks. A new scope is empty.
type Scope interface {
	// Swap exchanges the contents of the scope with those of the session.
	Swap()
	// Release closes the session's cursors, and releases the locks of its transaction.
	Release()
}

// pastTxn runs the query of INSERT, CREATE TABLE AS or COPY TO if it has AS OF SYSTEM TIME. The query has a second, read-only
// transaction beside that of the session. The session switches to it for each batch of rows, so the functions that the query calls
// also see the past and cannot write.
type pastTxn struct {
	state *session.State
	// txn and scope belong to the inactive transaction: the past one, or the present one after swap.
	txn   session.Txn
	scope Scope
}

// beginPast opens a transaction at a timestamp in the past. The caller must close it.
func (pa *Past) beginPast(ts hlc.Timestamp) (*pastTxn, error) {
	t := pa.state.Node.DB.Begin(txn.Options{Isolation: kv.RepeatableRead, Name: pa.state.Vars.ApplicationName, Session: pa.state.ID, AsOf: ts, AnyReplica: true})
	t.SetLockTimeout(pa.state.Vars.Timeouts.Lock)
	coll, err := pa.state.PastCatalog(t)
	if err != nil {
		t.Rollback(pa.state.Ctx)
		t.Close()
		return nil, err
	}
	pa.state.SetPath(coll)
	return &pastTxn{state: pa.state, scope: pa.newScope(), txn: session.Txn{
		Block: session.BlockOpen, KV: t, Catalog: coll, Isolation: kv.RepeatableRead, IsolationName: "repeatable read",
		ReadOnly: true, Queried: true, Started: pa.state.Txn.Started, Date: pa.state.Txn.Date, AsOf: ts, AnyReplica: true,
	}}, nil
}

// swap switches the session between the present and the past transaction.
func (p *pastTxn) swap() {
	p.state.Txn, p.txn = p.txn, p.state.Txn
	p.scope.Swap()
}

// run calls fn in the past. This is a security-restricted operation, so that code of the past leaves nothing in the session.
func (p *pastTxn) run(fn func() error) error {
	p.swap()
	defer p.swap()
	f := p.state.WithRole(p.state.UserID, session.Restricted, p.state.Frame)
	f.MayEndTransaction = false
	return p.state.Within(f, nil, fn)
}

// close ends the transaction, with the cursors and advisory locks of its functions.
func (p *pastTxn) close() {
	p.swap()
	defer p.swap()
	p.scope.Release()
	_ = p.state.HoldInTxn(-p.state.Txn.HeldBytes)
	p.state.DropPast()
}

// Within calls fn in a transaction at the time of a query with AS OF SYSTEM TIME.
func (pa *Past) Within(q *ast.Select, fn func() error) error {
	ts, err := pa.Timestamp(q.AsOf)
	if err != nil {
		return err
	}
	past, err := pa.beginPast(ts)
	if err != nil {
		return err
	}
	defer past.close()
	past.txn.AsOfClause = q.AsOf
	return past.run(fn)
}

// WithFixedTime replaces the time of AS OF SYSTEM TIME by a constant. The columns and the rows of the table are then those of one
// moment.
func (pa *Past) WithFixedTime(st *ast.CreateTableAs) (ast.Statement, error) {
	q := AsOfQuery(st.Query)
	if q == nil {
		return st, nil
	}
	ts, err := pa.Timestamp(q.AsOf)
	if err != nil {
		return nil, err
	}
	fixed, query := *st, *q
	query.AsOf = &ast.String{Pos: q.AsOf.Position(), Value: time.UnixMicro(ts.Micros()).UTC().Format("2006-01-02 15:04:05.999999-07")}
	fixed.Query = &query
	return &fixed, nil
}

// planPast implements bind.Context.Past.
func (pa *Past) planPast(pc *bind.Context, q *bind.PastQuery) (*catalog.Virtual, []plan.ResultColumn, error) {
	ts, err := pa.timeOf(q)
	if err != nil {
		return nil, nil, err
	}
	physical, err := pa.planAt(ts, pc, q)
	if err != nil {
		return nil, nil, err
	}
	rel := &catalog.Virtual{Name: "*PAST*", Kind: 'v'}
	coll := pa.state.Catalog()
	result := make([]plan.ResultColumn, len(physical.Result))
	columns := make([]pastColumn, len(result))
	for i, r := range physical.Result {
		result[i] = plan.ResultColumn{Name: r.Name, T: presentType(coll, r.T), NoCollation: r.NoCollation}
		// The rows have the base type of a domain, so that the assignment checks the present constraints.
		c := pastColumn{was: r.T.Basic(), is: types.Text}
		switch {
		case result[i].T != nil:
			c.is, c.same = result[i].T.Basic(), true
			if coll.CollationByID(r.Collation) != nil {
				result[i].Collation = r.Collation
			}
		case i < len(q.Targets):
			c.is = q.Targets[i].Basic().WithTypmod(-1)
		case q.Targets == nil:
			result[i].T = types.Text
			pa.state.Notice(sqlstate.New(sqlstate.SuccessfulCompletion, "column %q has the type text, because the type %s has been dropped or changed", r.Name, r.T.Name))
		}
		columns[i] = c
		rel.Columns = append(rel.Columns, catalog.Column{Num: catalog.AttNum(i + 1), Name: r.Name, Type: c.is})
	}
	rel.Stream = func(params []types.Datum) (catalog.Stream, error) {
		if q.Time == nil {
			return nil, sqlstate.Unsupported("a parameter in AS OF SYSTEM TIME of this statement")
		}
		return pa.openPastRows(ts, physical, params, columns)
	}
	return rel, result, nil
}

// timeOf returns the timestamp of a query. It returns the present if the time is not known yet.
func (pa *Past) timeOf(q *bind.PastQuery) (hlc.Timestamp, error) {
	if q.Time == nil {
		return pa.state.Node.DB.Now(), nil
	}
	pa.state.StartClock()
	d, err := q.Time.Eval(pa.state.Eval, nil)
	if err != nil {
		return 0, err
	}
	return pa.state.PastTimestamp(d, q.Time.Type(), q.Pos)
}

// planAt plans a query with the catalog of a timestamp. pc is the context of the statement that contains the query.
func (pa *Past) planAt(ts hlc.Timestamp, pc *bind.Context, q *bind.PastQuery) (physical *plan.Physical, err error) {
	past, err := pa.beginPast(ts)
	if err != nil {
		return nil, err
	}
	defer past.close()
	err = past.run(func() error {
		in, then := *pc, pa.planner.Context(pa.state.Txn.Catalog, nil)
		in.Catalog, in.ViewCatalog, in.SessionCatalog, in.Refresh, in.Partitions = then.Catalog, then.ViewCatalog, then.SessionCatalog, 0, nil
		logical, err := q.Bind(&in)
		if err == nil {
			physical, err = pa.planner.optimizeOne(&in, logical)
		}
		return err
	})
	return physical, err
}

// presentType returns the type that stands for a type of the past, or nil if there is none. The base type stands for a dropped
// domain.
func presentType(coll *catalog.Collection, t *types.T) *types.T {
	if catalog.ID(t.OID) < catalog.FirstUserID {
		return t
	}
	if now := coll.TypeByOID(t.OID); now != nil && readsAs(t, now) {
		return now.WithTypmod(t.Typmod)
	}
	if t.IsDomain() {
		return presentType(coll, t.Domain.Base)
	}
	return nil
}

// readsAs reports whether a later version of a type can decode the stored values of an earlier one. Only an attribute whose type
// has changed prevents this.
func readsAs(was, is *types.T) bool {
	was, is = was.Basic(), is.Basic()
	switch {
	case !was.Identical(is):
		return false
	case was.Elem != nil:
		return readsAs(was.Elem, is.Elem)
	case was.Ranges != nil:
		return readsAs(was.Ranges.Subtype, is.Ranges.Subtype)
	}
	for _, f := range was.Fields {
		if slices.ContainsFunc(is.Fields, func(g types.Field) bool { return f.Num == g.Num && !readsAs(f.Type, g.Type) }) {
			return false
		}
	}
	return true
}

// pastColumn converts the values of a result column from a type of the past to one of the present.
type pastColumn struct {
	was, is *types.T
	// same means that both are versions of one type. Other types are converted through their text.
	same bool
}

// changes reports whether the values need a conversion.
func (c *pastColumn) changes() bool { return !c.same || catalog.ID(c.is.OID) >= catalog.FirstUserID }

// convert returns the present form of a value that is not NULL. The stored form follows renamed labels and attributes.
func (c *pastColumn) convert(d types.Datum, s *types.Settings) (types.Datum, error) {
	if !c.same {
		return types.ParseText(c.is, string(types.AppendText(nil, c.was, d, s)), s)
	}
	d, err := rowenc.DecodeMissing(c.is, rowenc.EncodeMissing(c.was, d))
	if err != nil {
		return types.Null, err
	}
	return d, s.CheckDomainsIn(c.is, d)
}

// pastRows implements catalog.Stream for a query in the past.
type pastRows struct {
	past    *pastTxn
	mem     *memory.Account
	cursor  *exec.Cursor
	columns []pastColumn
	// converted has a vector for each column. out is the last batch.
	converted []types.Vec
	out       types.Batch
}

// openPastRows starts the execution of a plan that planAt has returned.
func (pa *Past) openPastRows(ts hlc.Timestamp, p *plan.Physical, params []types.Datum, columns []pastColumn) (catalog.Stream, error) {
	past, err := pa.beginPast(ts)
	if err != nil {
		return nil, err
	}
	r := &pastRows{past: past, mem: pa.state.Memory.NewAccount(), columns: columns, converted: make([]types.Vec, len(columns))}
	for i, c := range columns {
		r.converted[i].Init(c.is)
	}
	err = past.run(func() (err error) {
		r.cursor, err = exec.Open(pa.state.Ctx, p, pa.executor.nestedContext(pa.state.Eval, params, r.mem))
		return err
	})
	if err != nil {
		r.mem.Close()
		past.close()
		return nil, err
	}
	r.cursor.Wants(0)
	return r, nil
}

// Next implements catalog.Stream.
func (r *pastRows) Next() (*types.Batch, error) {
	var b *types.Batch
	err := r.past.run(func() (err error) {
		b, err = r.cursor.Next()
		return err
	})
	if b == nil || err != nil {
		return nil, err
	}
	r.out.Cols, r.out.N, r.out.Sel = append(r.out.Cols[:0], b.Cols...), b.N, b.Sel
	for i := range r.columns {
		if r.columns[i].changes() {
			if r.out.Cols[i], err = r.convert(b, i); err != nil {
				return nil, err
			}
		}
	}
	return &r.out, nil
}

// convert returns the present form of a column of b.
func (r *pastRows) convert(b *types.Batch, col int) (*types.Vec, error) {
	out := &r.converted[col]
	out.Reset()
	for i := range b.Len() {
		row := b.RowAt(i)
		for out.Len() < row {
			out.AppendNull()
		}
		d := b.Cols[col].Get(row)
		if !d.IsNull() {
			var err error
			if d, err = r.columns[col].convert(d, &r.past.state.Vars.Conversion); err != nil {
				return nil, err
			}
		}
		out.Append(d)
	}
	for out.Len() < b.N {
		out.AppendNull()
	}
	return out, nil
}

// Close implements catalog.Stream.
func (r *pastRows) Close() {
	r.past.swap()
	r.cursor.Close()
	r.past.swap()
	r.mem.Close()
	r.past.close()
}
