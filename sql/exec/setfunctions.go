package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// setFunc is one set-returning function in progress.
type setFunc struct {
	n    *plan.PFunc
	iter expr.SetIter
	done bool
	// values is set if each row of the set is a single value, which may be a record. Otherwise a record is returned as its
	// fields.
	values bool
	// columns are the column types that the query expects for the fields of a record. They are nil if no check is necessary.
	columns []*types.T
	// inFrom is set for a function in FROM. As in PostgreSQL, a user-defined one then computes all its rows at once.
	inFrom bool
	// kept has the result of a Fixed function that computes all rows at once, as user-defined functions do.
	kept *expr.RowSet
}

// start evaluates the arguments for a row and starts the set. An expression that is not a set-returning function yields one row.
func (f *setFunc) start(ec *expr.EvalContext, row types.Row) error {
	f.stop()
	f.done = false
	c, ok := f.n.Call.(*expr.Call)
	if !ok || c.Fn.Kind != expr.SetFunction {
		d, err := f.n.Call.Eval(ec, row)
		if err != nil {
			return err
		}
		f.iter, f.values = &oneValue{d: d}, true
		return nil
	}
	f.values = c.Fn.SetOfValues || c.T.Family != types.FamRecord
	if f.kept != nil {
		f.iter, f.values = new(*f.kept), f.values || f.kept.Values
		return nil
	}
	args := make([]types.Datum, len(c.Args))
	for i, a := range c.Args {
		d, err := a.Eval(ec, row)
		if err != nil {
			return err
		}
		if d.IsNull() && !c.Fn.NotStrict {
			f.iter, f.done = nil, true
			return nil
		}
		args[i] = d
	}
	iter, err := c.Fn.Set(ec, c, args)
	if lazy, ok := iter.(expr.LazySet); ok && f.inFrom {
		iter, err = lazy.All()
	} else if ok {
		f.values = true
	}
	if set, ok := iter.(*expr.RowSet); ok && err == nil {
		f.values = f.values || set.Values
		if f.n.Fixed {
			f.kept = new(*set)
		}
	}
	f.iter = iter
	f.done = iter == nil
	return err
}

// stop ends the set, whose rows may not all have been read.
func (f *setFunc) stop() {
	if lazy, ok := f.iter.(expr.LazySet); ok {
		lazy.Close()
	}
	f.iter = nil
}

// oneValue is a set of one row.
type oneValue struct {
	d    types.Datum
	done bool
}

// Next implements expr.SetIter.
func (o *oneValue) Next() (types.Row, bool, error) {
	if o.done {
		return nil, false, nil
	}
	o.done = true
	return types.Row{o.d}, true, nil
}

// next appends the function's next row to dst. If the set has ended, it appends NULLs and returns false.
func (f *setFunc) next(dst types.Row) (types.Row, bool, error) {
	if !f.done {
		row, ok, err := f.iter.Next()
		if err != nil {
			return dst, false, err
		}
		if ok {
			if err := f.check(row); err != nil {
				return dst, false, err
			}
			return f.spread(dst, row), true, nil
		}
		f.done = true
	}
	for range f.n.Width {
		dst = append(dst, types.Null)
	}
	return dst, false, nil
}

// startAll starts the sets of several functions for a row.
func startAll(ec *expr.EvalContext, funcs []setFunc, row types.Row) error {
	for i := range funcs {
		if err := funcs[i].start(ec, row); err != nil {
			return err
		}
	}
	return nil
}

// nextOfAll appends the next row of each function to dst. It returns false if all sets have ended.
func nextOfAll(funcs []setFunc, dst types.Row) (_ types.Row, more bool, err error) {
	for i := range funcs {
		var ok bool
		if dst, ok, err = funcs[i].next(dst); err != nil {
			return dst, false, err
		}
		more = more || ok
	}
	return dst, more, nil
}

// isValue reports whether row contains a single value or a whole record, rather than the fields of a record. A NULL record is
// always a single value.
func (f *setFunc) isValue(row types.Row) bool {
	return f.values || len(row) == 1 && len(f.n.Call.Type().Fields) != 1
}

// check returns an error if the row is a record whose fields do not fit the columns. The fields of the type record are only known
// when the function returns.
func (f *setFunc) check(row types.Row) error {
	if f.columns == nil || f.n.Whole || !f.isValue(row) || row[0].Family() != types.FamRecord {
		return nil
	}
	rec := row[0].Record()
	if len(rec.Types) != len(rec.Fields) {
		return nil
	}
	return types.CheckRowTypes(rec.Types, f.columns)
}

// spread appends a row in the form that the plan expects: a single value or record, or one column for each field.
func (f *setFunc) spread(dst, row types.Row) types.Row {
	fields := f.n.Call.Type().Fields
	value := f.isValue(row)
	if f.n.Whole {
		if value {
			return append(dst, row[0])
		}
		rec := &types.Record{Fields: make([]types.Datum, len(row))}
		for i, d := range row {
			rec.Fields[i] = d.Clone()
		}
		for _, fd := range fields {
			rec.Types = append(rec.Types, fd.Type)
			rec.Names = append(rec.Names, fd.Name)
		}
		return append(dst, types.NewRecordDatum(rec))
	}
	if value && row[0].Family() == types.FamRecord {
		row = row[0].Record().Fields
	}
	for i := range f.n.Width {
		if i < len(row) {
			dst = append(dst, row[i])
		} else {
			dst = append(dst, types.Null)
		}
	}
	return dst
}

// funcScanOp returns the rows of functions in FROM. Several functions (ROWS FROM) are combined row by row.
type funcScanOp struct {
	run.Eager
	r     *run.State
	n     *plan.PFuncScan
	funcs []setFunc
	count int64
	out   *types.Batch
	row   types.Row
	done  bool
}

func newFuncScan(r *run.State, n *plan.PFuncScan) *funcScanOp {
	f := &funcScanOp{r: r, n: n, out: run.NewBatch(n.Types()), funcs: make([]setFunc, len(n.Funcs))}
	columns := n.Types()
	for i := range n.Funcs {
		f.funcs[i] = setFunc{n: &n.Funcs[i], columns: columns[:n.Funcs[i].Width], inFrom: true}
		columns = columns[n.Funcs[i].Width:]
	}
	return f
}

func (f *funcScanOp) Open() error {
	f.count, f.done = 0, false
	return startAll(f.r.Eval, f.funcs, nil)
}

func (f *funcScanOp) Close() { closeAll(f.funcs) }

// closeAll drops the results of functions.
func closeAll(funcs []setFunc) {
	for i, f := range funcs {
		f.stop()
		funcs[i] = setFunc{n: f.n, columns: f.columns, inFrom: f.inFrom}
	}
}

func (f *funcScanOp) Next() (*types.Batch, error) {
	if f.done {
		return nil, nil
	}
	f.out.Reset()
	for !f.out.Full() {
		row, more, err := nextOfAll(f.funcs, f.row[:0])
		if err != nil {
			return nil, err
		}
		f.row = row
		if !more {
			f.done = true
			break
		}
		f.count++
		if f.n.Ordinality {
			f.row = append(f.row, types.NewInt(f.count))
		}
		f.out.AppendRow(f.row)
	}
	if f.out.N == 0 {
		return nil, nil
	}
	return f.out, f.r.Canceled()
}

// projectSetOp evaluates set-returning functions in a select list. It repeats each input row until the longest set has ended.
type projectSetOp struct {
	run.NoHints
	r       *run.State
	in      run.Operator
	funcs   []setFunc
	out     *types.Batch
	b       *types.Batch
	k       int
	row     types.Row
	started bool
	// effects says that the functions have side effects.
	effects bool
	// failure is the error of the row after the last returned one.
	failure error
}

func newProjectSet(r *run.State, in run.Operator, n *plan.PProjectSet) *projectSetOp {
	p := &projectSetOp{r: r, in: in, out: run.NewBatch(n.Types()), funcs: make([]setFunc, len(n.Funcs))}
	for i := range n.Funcs {
		p.funcs[i].n = &n.Funcs[i]
	}
	p.effects = plan.OwnPhysTraits(n).Any(r.Plan.Effects())
	return p
}

func (p *projectSetOp) Open() error {
	p.b, p.started, p.failure = nil, false, nil
	return p.in.Open()
}

func (p *projectSetOp) Close() {
	closeAll(p.funcs)
	p.in.Close()
}

func (p *projectSetOp) Want(d run.Demand) { p.in.Want(d.Uncounted()) }

func (p *projectSetOp) Next() (*types.Batch, error) {
	p.out.Reset()
	if p.failure == nil {
		p.failure = p.fill()
	}
	if p.out.N == 0 || txn.Retryable(p.failure) {
		return nil, p.failure
	}
	return p.out, p.r.Canceled()
}

// nextHasEffects reports whether computing the next row can have effects. These must wait until the reader asks for the row.
func (p *projectSetOp) nextHasEffects() bool {
	return p.effects && (!p.started || slices.ContainsFunc(p.funcs, func(f setFunc) bool {
		_, lazy := f.iter.(expr.LazySet)
		return lazy
	}))
}

// fill appends the next rows to p.out.
func (p *projectSetOp) fill() error {
	for !p.out.Full() && (p.out.N == 0 || !p.nextHasEffects()) {
		if p.b == nil {
			b, err := p.in.Next()
			if b == nil || err != nil {
				return err
			}
			p.b, p.k, p.started = b, 0, false
		}
		if p.k >= p.b.Len() {
			p.b = nil
			if p.out.N > 0 {
				break
			}
			continue
		}
		width := len(p.b.Cols)
		if !p.started {
			p.row = p.b.ReadRow(p.row[:0], p.b.RowAt(p.k))
			if err := startAll(p.r.Eval, p.funcs, p.row); err != nil {
				return err
			}
			p.started = true
		}
		row, more, err := nextOfAll(p.funcs, p.row[:width])
		if err != nil {
			return err
		}
		p.row = row
		if !more {
			p.k++
			p.started = false
			continue
		}
		// The input batch outlives the output. To copy its values would take quadratic time for unnest of a long array.
		for i, v := range p.out.Cols {
			if i < width {
				v.Append(p.row[i])
			} else {
				v.AppendCopy(p.row[i])
			}
		}
		p.out.N++
	}
	return nil
}
