package sql

import (
	"math"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements AS OF SYSTEM TIME for transactions (BEGIN, SET TRANSACTION) and for queries outside of transaction blocks.
// Both read data and the catalog at one timestamp in the past. Tables that have been dropped since then are visible. Indexes that
// have been built since then are not visible, because they do not contain the data of that time. pastquery.go has the statements
// that write or export the result of such a query.

// asOfQuery returns the query of a statement with AS OF SYSTEM TIME, or nil for other statements.
func asOfQuery(st ast.Statement) *ast.Select {
	if q, ok := st.(*ast.Select); ok && q.AsOf != nil {
		return q
	}
	return nil
}

// setAsOf makes the open transaction read at a timestamp in the past.
func (s *Session) setAsOf(e ast.Expr) error {
	if s.txn.queried || s.txn.asOf != 0 || len(s.txn.savepoints) > 0 {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "AS OF SYSTEM TIME must be given before any query")
	}
	ts, err := s.asOfTimestamp(e)
	if err != nil {
		return err
	}
	return s.openPast(ts, true)
}

// openPast opens a read-only transaction at a timestamp in the past. anyReplica permits follower reads.
func (s *Session) openPast(ts hlc.Timestamp, anyReplica bool) error {
	s.dropPast() // safe, because an open transaction has not read anything yet
	if s.txn.block == blockNone || s.txn.started.IsZero() {
		s.startModes()
	}
	s.txn.asOf, s.txn.readOnly, s.txn.anyReplica = ts, true, anyReplica
	t := s.ensureTxn()
	coll, err := s.pastCatalog(t)
	if err != nil {
		return err
	}
	s.txn.coll.Release()
	s.txn.coll = coll
	s.setPath(coll)
	return nil
}

// pastCatalog returns the catalog as of the timestamp of a transaction in the past.
func (s *Session) pastCatalog(t *txn.Txn) (*catalog.Collection, error) {
	// Each such transaction has its own copy of the catalog. Its size is likely to be that of the present one.
	mem, expected := exec.NewMonitor(s.memory, 0), s.srv.cfg.Catalog.Snapshot().MemoryBytes()
	if err := mem.Grow(expected); err != nil {
		return nil, err
	}
	coll, err := catalog.NewHistorical(&s.ctx, s.srv.cfg.Catalog, catalogTxn{t})
	if err == nil && coll.ByID(s.database) == nil {
		err = sqlstate.New(sqlstate.InvalidParameterValue, "the requested time is before the database was created")
	}
	if err == nil {
		mem.Close()
		err = mem.Grow(coll.MemoryBytes())
	}
	if err != nil {
		mem.Close()
		return nil, err
	}
	coll.AtRelease(mem.Close)
	return coll, nil
}

// dropPast closes the underlying transaction and leaves the state of the transaction block unchanged.
func (s *Session) dropPast() {
	if s.txn.kv == nil {
		return
	}
	s.txn.kv.Rollback(&s.ctx)
	s.txn.coll.Release()
	s.txn.kv.Close()
	s.txn.kv, s.txn.coll, s.txn.asOf, s.txn.anyReplica = nil, nil, 0, false
}

// compileAsOf compiles a query with AS OF SYSTEM TIME. The plan is used only to describe the result. openAsOf compiles the query
// again for the time at which it runs. The transaction of the session is not affected.
func (s *Session) compileAsOf(q *ast.Select, declared []*types.T) (c *compiled, err error) {
	err = s.inPast(q, func() (err error) {
		c, err = s.bindAndOptimize(q, declared)
		return err
	})
	return c, err
}

// openAsOf opens the transaction for a query with AS OF SYSTEM TIME, and sets the portal's plan.
func (s *Session) openAsOf(p *portal, q *ast.Select) error {
	if err := s.beginAsOf(q); err != nil {
		return err
	}
	var declared []*types.T
	if p.ps != nil {
		declared = p.ps.declared
	}
	c, err := s.bindAndOptimize(q, declared)
	if err != nil {
		return err
	}
	if p.columns != nil && !sameColumns(p.columns, c.columns) && p.ps != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type")
	}
	p.compiled, p.columns = c, c.columns
	return nil
}

// beginAsOf opens the transaction for a query with AS OF SYSTEM TIME. It returns an error if a transaction is already open.
func (s *Session) beginAsOf(q *ast.Select) error {
	if s.txn.block == blockOpen || s.txn.block == blockImplicit && s.txn.queried {
		return sqlstate.Unsupported("AS OF SYSTEM TIME in a query within a transaction").
			WithHint("BEGIN AS OF SYSTEM TIME makes all of a transaction read the past.").At(q.AsOf.Position().Offset())
	}
	ts, err := s.asOfTimestamp(q.AsOf)
	if err != nil {
		return err
	}
	return s.openPast(ts, true)
}

// asOfTimestamp evaluates the time in AS OF SYSTEM TIME: a timestamp, or an interval that is added to the current time.
func (s *Session) asOfTimestamp(e ast.Expr) (hlc.Timestamp, error) {
	d, t, err := s.evalAlone(e)
	if err != nil {
		return 0, err
	}
	return s.pastTimestamp(d, t, e.Position())
}

// pastTimestamp returns the timestamp for the value of AS OF SYSTEM TIME at a position in the statement.
func (s *Session) pastTimestamp(d types.Datum, t *types.T, pos ast.Pos) (_ hlc.Timestamp, err error) {
	if !s.mayReadPast() {
		return 0, errReadPast()
	}
	if d.IsNull() {
		return 0, sqlstate.New(sqlstate.NullValueNotAllowed, "AS OF SYSTEM TIME must not be null").At(pos.Offset())
	}
	now := s.srv.cfg.DB.Now()
	if t.OID == types.OIDText || t.OID == types.OIDUnknown || t.OID == types.OIDVarchar {
		text := d.Str()
		if d, err = types.ParseText(types.TimestampTZ, text, &s.vars.Conversion); err == nil {
			t = types.TimestampTZ
		} else {
			if d, err = types.ParseText(types.IntervalT, text, &s.vars.Conversion); err != nil {
				return 0, err
			}
			t = types.IntervalT
		}
	}
	var micros int64
	switch t.OID {
	case types.IntervalT.OID:
		iv := d.Interval()
		micros = now.Time().UnixMicro() + (int64(iv.Months)*30+int64(iv.Days))*24*3600*1e6 + iv.Micros
	case types.TimestampTZ.OID:
		if micros = d.Int(); micros != math.MaxInt64 && micros != math.MinInt64 {
			micros -= types.UnixEpochMicros
		}
	case types.Timestamp.OID:
		// A timestamp without a time zone is local time of the session, as in a cast to timestamptz.
		local := types.TimeFromTimestamp(d.Int())
		micros = time.Date(local.Year(), local.Month(), local.Day(), local.Hour(), local.Minute(), local.Second(), local.Nanosecond(), s.vars.Conversion.Location).UnixMicro()
	default:
		return 0, sqlstate.New(sqlstate.DatatypeMismatch, "AS OF SYSTEM TIME must be a time stamp or an interval, not %s", t.Name).At(pos.Offset())
	}
	switch {
	case micros <= 0:
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "the requested time is before the oldest that is kept").At(pos.Offset())
	case micros > now.Time().UnixMicro():
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "AS OF SYSTEM TIME lies in the future").At(pos.Offset())
	}
	return hlc.FromMicros(micros), nil
}

// evalAlone evaluates an expression without column references.
func (s *Session) evalAlone(e ast.Expr) (types.Datum, *types.T, error) {
	s.startClock()
	q := &ast.SelectCore{Pos: ast.NoPos, Targets: []*ast.Target{{Pos: ast.NoPos, Expr: e}}}
	c, err := s.bindAndOptimize(&ast.Select{Pos: ast.NoPos, Body: q}, nil)
	if err != nil {
		return types.Null, nil, err
	}
	if len(c.plan.Tables) > 0 || len(c.columns) != 1 {
		return types.Null, nil, sqlstate.New(sqlstate.FeatureNotSupported, "AS OF SYSTEM TIME must be a simple expression").At(e.Position().Offset())
	}
	mem := exec.NewMonitor(s.memory, 0)
	defer mem.Close()
	t := s.srv.cfg.DB.Begin(txn.Options{}) // the session's transaction cannot begin before its timestamp is known
	defer t.Close()
	sink, x := &oneRow{}, s.newExecContext(t, s.evalContext(nil), mem)
	if _, err := exec.Run(&s.ctx, c.plan, &x, sink); err != nil {
		return types.Null, nil, err
	}
	if len(sink.row) != 1 {
		return types.Null, c.columns[0].Type, nil
	}
	return sink.row[0], c.columns[0].Type, nil
}

// startClock sets the result of now() for an expression that is evaluated before the transaction is open.
func (s *Session) startClock() {
	if s.txn.kv == nil {
		s.eval.startTransaction(time.Now(), false)
	}
}
