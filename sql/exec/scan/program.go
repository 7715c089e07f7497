package scan

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/regex"
)

// pushdown is the filter that a gateway sends with the requests of a scan. It contains the conditions, the list of required
// columns and the aggregation above the scan, if any. It is created for each execution, because it contains the values of
// parameters, outer rows and the current time.
//
// A leaseholder on another node runs the filter as a remoteScan, and its pages contain results. The same happens on this node if
// several ranges are read at the same time. If a single range is read and its leaseholder is this node, the page contains plain
// rows, and the operators above the scan do the work. The scan accepts both kinds of pages.
//
// A program never decides that a query fails. If it fails, the scan reads plain rows instead (scanPushdown.abandon).
type pushdown struct {
	resultCounter
	program []byte
	// local runs the filter on this node if several ranges are read at the same time.
	local *RemoteScans
}

// pushable reports whether the leaseholders can process the rows of a scan, and whether that is worthwhile.
func pushable(n *plan.PTableScan, aggregates bool) bool {
	if !n.Covering || n.Lock != nil || slices.Contains(n.Ords, plan.XminOrd) {
		return false
	}
	return aggregates || len(n.Filter) > 0 || len(n.Ords) < len(n.Table.Columns)-len(n.Table.Columns)/4
}

// push returns the filter for a scan with the given conditions, including the aggregation above it if agg is not nil, or else
// the limit of a sort. It returns nil if a part can be evaluated only at the gateway.
func (r *State) push(n *plan.PTableScan, conds []expr.Expr, agg *plan.PAggregate, top run.TopN) *pushdown {
	if !r.PushDown {
		return nil
	}
	w := expr.NewEncoder(r.remote.Registry)
	w.Buf = append(w.Buf, programVersion)
	if !appendSettings(w, r.Eval) {
		return nil
	}
	table := scannedTable(n.Table, n.Index)
	if table == nil {
		return nil
	}
	w.Bytes(table)
	w.Int(int(n.Index.ID))
	w.Int(len(n.Ords))
	for i, o := range n.Ords {
		w.Int(o)
		w.Bool(n.Unread == nil || !n.Unread[i])
	}
	sent := r.bind(conds)
	w.Exprs(sent)
	w.Bool(agg != nil)
	if agg != nil {
		sent = append(sent, r.bind(agg.Keys)...)
		w.Exprs(sent[len(conds):])
		w.Int(len(agg.Aggs))
		for i := range agg.Aggs {
			a := &agg.Aggs[i]
			call := *a.Call
			call.Args = r.bind(a.Call.Args)
			sent = append(sent, &call)
			w.Call(&call)
			w.Bool(a.Filter != nil)
			if a.Filter != nil {
				sent = append(sent, r.bindOne(a.Filter))
				w.Expr(sent[len(sent)-1])
			}
		}
	}
	if agg == nil && top.Limit > 0 {
		encodeTopN(w, top)
	}
	if !w.OK || r.remote.OnlyBounded && (len(w.Buf) > boundedBytesMax || !hasBoundedRows(n) || !isBounded(sent)) {
		return nil
	}
	return &pushdown{program: w.Buf, local: r.remote}
}

// bind replaces subexpressions that are constant during an execution by their values.
func (r *State) bind(es []expr.Expr) []expr.Expr {
	out := make([]expr.Expr, len(es))
	for i, e := range es {
		out[i] = r.bindOne(e)
	}
	return out
}

func (r *State) bindOne(e expr.Expr) expr.Expr {
	switch e.(type) {
	case *expr.Const, *expr.ColumnRef, *expr.CaseOperand:
		return e
	}
	if !expr.Has(e, expr.PerRow|expr.ReadsCaseOperand) {
		defer r.Eval.Tentatively()()
		if d, err := e.Eval(r.Eval, nil); err == nil {
			return expr.NewConst(e.Type(), d)
		}
		return e // if a row gets as far as this expression, its evaluation returns the error
	}
	switch e.(type) {
	case *expr.Case, *expr.Coalesce:
		if expr.Has(e, expr.MayRunUserCode) { // the rows decide whether the function runs
			return e
		}
	}
	kids := e.Children()
	if len(kids) == 0 {
		return e
	}
	return e.WithChildren(r.bind(kids))
}

// Mergeable reports whether the partial states of all aggregates of a node can be merged.
func Mergeable(n *plan.PAggregate) bool {
	if n.Strategy == plan.AggSorted || n.Sets != nil || n.GroupingID {
		return false
	}
	for i := range n.Aggs {
		a := &n.Aggs[i]
		if a.Distinct || len(a.OrderBy) > 0 {
			return false
		}
		s := a.Call.Fn.Agg(a.Call)
		s.Grow(1)
		if _, ok := s.AppendPartial(nil, 0); !ok {
			return false
		}
	}
	return true
}

// Begin implements kv.RowFilter.
func (p *pushdown) Begin() {}

// Within implements kv.RowFilter.
func (p *pushdown) Within(context.Context) {}

// Next implements kv.RowFilter. It is called if the range is on this node, and returns the row unchanged.
func (p *pushdown) Next(key keys.Key, value []byte, out *kv.Rows) (bool, error) {
	out.Append(key, value, 0)
	return false, nil
}

// Finish implements kv.RowFilter.
func (p *pushdown) Finish(*kv.Rows) error { return nil }

// Encode implements kv.RowFilter.
func (p *pushdown) Encode(dst []byte) []byte { return append(dst, p.program...) }

// Clone implements kv.RowFilter. It is called for each range that is read at the same time as others. It returns a remoteScan, so
// that the ranges are also processed in parallel.
func (p *pushdown) Clone() kv.RowFilter {
	f, err := p.local.decode(p.program)
	if err != nil {
		return p // the scan accepts plain rows as well
	}
	return f
}

// scannedTable encodes the parts of a table's definition that are needed to read an index: the columns and keys. It returns nil
// if reading a column requires the catalog.
func scannedTable(t *catalog.Table, x *catalog.Index) []byte {
	ok := true
	// The leaseholder does not know user-defined types. It can read enums and domains over integers as the integers that they store.
	builtIn := func(t *types.T) *types.T {
		if t == nil || types.ByOID(t.OID) != nil {
			return t
		}
		ok = ok && t.Family == types.FamInt
		return rowenc.LikeStored(t)
	}
	c := catalog.Table{ID: t.ID, Name: t.Name, Columns: make([]catalog.Column, len(t.Columns))}
	for i := range t.Columns {
		col := &t.Columns[i]
		c.Columns[i] = catalog.Column{Num: col.Num, Type: builtIn(col.Type), Dropped: col.Dropped, Missing: col.Missing}
	}
	keys := func(x *catalog.Index) catalog.Index {
		k := catalog.Index{ID: x.ID, Unique: x.Unique, Include: x.Include, NullsNotDistinct: x.NullsNotDistinct}
		for _, col := range x.Columns {
			col.Type = builtIn(col.Type)
			if col.Expr != nil {
				col.Expr = &catalog.Expr{} // a reader needs only the type, but a descriptor without an expression is invalid
			}
			k.Columns = append(k.Columns, col)
		}
		return k
	}
	c.Primary = keys(&t.Primary)
	if x != &t.Primary {
		c.Indexes = []catalog.Index{keys(x)}
	}
	if !ok {
		return nil
	}
	return catalog.EncodeDescriptor(&c)
}

// zones caches the time zones that filters refer to.
var zones types.ZoneCache

func loadZone(name string) (l *time.Location, err error) {
	l, ok := zones.Get(name, func() (*time.Location, bool) {
		l, err = time.LoadLocation(name)
		return l, err == nil
	})
	if !ok {
		return nil, err
	}
	return l, nil
}

// appendSettings writes the settings on which evaluation may depend. It returns false if the time zone has no name.
func appendSettings(w *expr.Encoder, ec *expr.EvalContext) bool {
	s := ec.Settings
	name := s.Location.String()
	if l, err := loadZone(name); err != nil || name == "Local" || l.String() != name {
		return false
	}
	w.Bytes([]byte(name))
	for _, n := range []int{int(s.DateStyle), int(s.DateOrder), int(s.IntervalStyle), s.ExtraFloatDigits, int(s.Now), int(ec.TxnTime), int(ec.StmtTime), int(ec.Database.Alphabet)} {
		w.Int(n)
	}
	w.Bool(s.ByteaEscape)
	return true
}

func readSettings(d *expr.Decoder) (*expr.EvalContext, error) {
	s := types.DefaultSettings()
	l, err := loadZone(string(d.Bytes()))
	if err != nil {
		return nil, err
	}
	s.Location = l
	s.DateStyle, s.DateOrder, s.IntervalStyle = types.DateStyle(d.Int()), types.DateOrder(d.Int()), types.IntervalStyle(d.Int())
	s.ExtraFloatDigits, s.Now = d.Int(), int64(d.Int())
	ec := expr.NewEvalContext(context.Background(), s)
	ec.TxnTime, ec.StmtTime, ec.Database.Alphabet = int64(d.Int()), int64(d.Int()), regex.Alphabet(d.Int())
	s.ByteaEscape = d.Bool()
	return ec, nil
}
