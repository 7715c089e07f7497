package sql

import (
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file runs the query of INSERT, CREATE TABLE AS or COPY TO if it has AS OF SYSTEM TIME. The query has a second, read-only
// transaction beside that of the session. The session switches to it for each batch of rows, so the functions that the query calls
// also see the past and cannot write.

// pastTxn is a transaction in the past. Its fields hold the state of the inactive transaction: the past one, or the present one
// after swap.
type pastTxn struct {
	s        *Session
	txn      txnState
	routines *routine.Runner
	portals  map[string]*portal
}

// beginPast opens a transaction at a timestamp in the past. The caller must close it.
func (s *Session) beginPast(ts hlc.Timestamp) (*pastTxn, error) {
	t := s.srv.cfg.DB.Begin(txn.Options{Isolation: kv.RepeatableRead, Name: s.vars.ApplicationName, Session: s.id, AsOf: ts, AnyReplica: true})
	t.SetLockTimeout(s.vars.LockTimeout)
	if s.txn.kv != nil {
		t.ReadFor(s.txn.kv)
	}
	coll, err := s.pastCatalog(t)
	if err != nil {
		t.Rollback(&s.ctx)
		t.Close()
		return nil, err
	}
	s.setPath(coll)
	return &pastTxn{s: s, routines: routine.NewRunner((*routineHost)(s)), portals: map[string]*portal{}, txn: txnState{
		block: blockOpen, kv: t, coll: coll, isolation: kv.RepeatableRead, isolationName: "repeatable read",
		readOnly: true, queried: true, started: s.txn.started, asOf: ts, anyReplica: true,
	}}, nil
}

// swap switches the session between the present and the past transaction.
func (p *pastTxn) swap() {
	s := p.s
	s.txn, p.txn = p.txn, s.txn
	s.routines, p.routines = p.routines, s.routines
	s.portals, p.portals = p.portals, s.portals
	s.eval.ec.Routines = s.routines
}

// run calls fn in the past. This is a security-restricted operation, so that code of the past leaves nothing in the session.
func (p *pastTxn) run(fn func() error) error {
	p.swap()
	defer p.swap()
	f := p.s.withRole(p.s.userID, restricted, p.s.frame)
	f.ownSnapshots, f.outerSnapshots, f.mayEndTransaction = false, false, false
	return p.s.within(f, nil, fn)
}

// close ends the transaction, with the cursors and advisory locks of its functions.
func (p *pastTxn) close() {
	s := p.s
	p.swap()
	defer p.swap()
	for _, portal := range s.portals {
		s.closePortal(portal)
	}
	s.releaseTxnAdvisory(0)
	_ = s.holdInTxn(-s.txn.heldBytes)
	s.dropPast()
}

// inPast calls fn in a transaction at the time of a query with AS OF SYSTEM TIME.
func (s *Session) inPast(q *ast.Select, fn func() error) error {
	ts, err := s.asOfTimestamp(q.AsOf)
	if err != nil {
		return err
	}
	past, err := s.beginPast(ts)
	if err != nil {
		return err
	}
	defer past.close()
	return past.run(fn)
}

// copyPast executes COPY TO for a query with AS OF SYSTEM TIME.
func (s *Session) copyPast(st *ast.Copy, q *ast.Select) (tag Tag, err error) {
	err = s.inPast(q, func() (err error) {
		tag, err = s.copyTo(st)
		return err
	})
	return tag, err
}

// withFixedTime replaces the time of AS OF SYSTEM TIME by a constant. The columns and the rows of the table are then those of one
// moment.
func (s *Session) withFixedTime(st *ast.CreateTableAs) (ast.Statement, error) {
	q := asOfQuery(st.Query)
	if q == nil {
		return st, nil
	}
	ts, err := s.asOfTimestamp(q.AsOf)
	if err != nil {
		return nil, err
	}
	fixed, query := *st, *q
	query.AsOf = &ast.String{Pos: q.AsOf.Position(), Value: time.UnixMicro(ts.Micros()).UTC().Format("2006-01-02 15:04:05.999999-07")}
	fixed.Query = &query
	return &fixed, nil
}

// planPast implements bind.Context.Past.
func (s *Session) planPast(pc *bind.Context, q *bind.PastQuery) (*catalog.Virtual, []plan.ResultColumn, error) {
	ts, err := s.timeOf(q)
	if err != nil {
		return nil, nil, err
	}
	physical, err := s.planAt(ts, pc, q)
	if err != nil {
		return nil, nil, err
	}
	rel := &catalog.Virtual{Header: catalog.Header{Name: "*PAST*"}, Kind: 'v'}
	coll := s.collection()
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
			s.notice(sqlstate.New(sqlstate.SuccessfulCompletion, "column %q has the type text, because the type %s has been dropped or changed", r.Name, r.T.Name))
		}
		columns[i] = c
		rel.Columns = append(rel.Columns, catalog.Column{Num: catalog.AttNum(i + 1), Name: r.Name, Type: c.is})
	}
	rel.Stream = func(params []types.Datum) (catalog.Stream, error) {
		if q.Time == nil {
			return nil, sqlstate.Unsupported("a parameter in AS OF SYSTEM TIME of this statement")
		}
		return s.openPastRows(ts, physical, params, columns)
	}
	return rel, result, nil
}

// timeOf returns the timestamp of a query. It returns the present if the time is not known yet.
func (s *Session) timeOf(q *bind.PastQuery) (hlc.Timestamp, error) {
	if q.Time == nil {
		return s.srv.cfg.DB.Now(), nil
	}
	s.startClock()
	d, err := q.Time.Eval(&s.eval.ec, nil)
	if err != nil {
		return 0, err
	}
	return s.pastTimestamp(d, q.Time.Type(), q.Pos)
}

// planAt plans a query with the catalog of a timestamp. pc is the context of the statement that contains the query.
func (s *Session) planAt(ts hlc.Timestamp, pc *bind.Context, q *bind.PastQuery) (physical *plan.Physical, err error) {
	past, err := s.beginPast(ts)
	if err != nil {
		return nil, err
	}
	defer past.close()
	err = past.run(func() error {
		in, then := *pc, s.planContext(s.txn.coll, nil)
		in.Catalog, in.ViewCatalog, in.Refresh = then.Catalog, then.ViewCatalog, 0
		logical, err := q.Bind(&in)
		if err == nil {
			physical, err = s.optimizeOne(&in, logical)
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
		for _, g := range is.Fields {
			if f.Num == g.Num && !readsAs(f.Type, g.Type) {
				return false
			}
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
	mem     *exec.Monitor
	cursor  *exec.Cursor
	columns []pastColumn
	// converted has a vector for each column. out is the last batch.
	converted []types.Vec
	out       types.Batch
}

// openPastRows starts the execution of a plan that planAt has returned.
func (s *Session) openPastRows(ts hlc.Timestamp, p *plan.Physical, params []types.Datum, columns []pastColumn) (catalog.Stream, error) {
	past, err := s.beginPast(ts)
	if err != nil {
		return nil, err
	}
	r := &pastRows{past: past, mem: exec.NewMonitor(s.memory, 0), columns: columns, converted: make([]types.Vec, len(columns))}
	for i, c := range columns {
		r.converted[i].Init(c.is)
	}
	err = past.run(func() (err error) {
		r.cursor, err = exec.Open(&s.ctx, p, s.nestedExecContext(&s.eval.ec, params, r.mem))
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
			if d, err = r.columns[col].convert(d, &r.past.s.vars.Conversion); err != nil {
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
