package write

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Operator is an operator that writes. Execute performs all writes, and Next returns the rows of RETURNING.
type Operator interface {
	run.Operator
	Execute() error
	// Count returns the number of rows for the command tag.
	Count() int64
}

// changeOp is the common part of the operators that produce changes. They do all their work in Execute, before the first call of Next.
// Next returns the rows of RETURNING.
type changeOp struct {
	run.Eager
	pipeline
	in run.Operator
	// input has the rows of in that are being processed.
	input *run.RowStore
	// streams says that each batch of the input is written before the next one is read. rowByRow also limits the batches to one row.
	streams, rowByRow bool
	results           run.StoreReader
	// inputRow and oldRow are the memory of changeAt.
	inputRow, oldRow types.Row
}

// init completes an operator whose pipeline has its targets. events are the kinds of changes that n makes.
func (o *changeOp) init(n plan.PhysNode, in run.Operator, events catalog.TriggerType) {
	r, source, returning := o.r, n.Kids()[0], o.root.w.plan.Returning
	o.in, o.input = in, run.NewPagedStore(r.State, source.Phys().Types())
	if returning != nil {
		o.results.Store = run.NewPagedStore(r.State, n.Phys().Types())
		o.returning.emit = o.results.Store.AddRow
	}
	if o.parts != nil && events&catalog.TriggerUpdate != 0 {
		events |= catalog.TriggerDelete | catalog.TriggerInsert // rows may move to other partitions
	}
	calls := r.Plan.Traits.Any(expr.MayWrite)
	callsFirst := calls && r.Batches && len(r.Plan.CTEs) == 0 && callsBeforeRows(n)
	// As in PostgreSQL, code that runs for a row sees the changes of the earlier rows, and no effects of later ones.
	observed := calls && !callsFirst || o.instead || slices.ContainsFunc(returning, r.Plan.EffectsAbove(source).In) ||
		o.anyTable(func(t *catalog.Table) bool { return firesBetweenRows(t, events) })
	o.batches = !observed && (r.Batches || !o.anyTable(hasTriggers))
	_, isList := source.(*plan.PValues)
	o.rowByRow = observed && !isList && plan.PhysTraits(source).Any(r.Plan.Effects())
	// The queries and stable functions of a statement must not see its writes.
	if o.rowByRow || slices.ContainsFunc(returning, expr.ReadsTables.In) || r.readsAfterWrites(o.root.set, o.root.views) {
		r.Hide = true
	}
}

// callsBeforeRows reports whether all volatile user-defined functions of n have returned before its first row exists, as in
// INSERT ... SELECT * FROM f(). They cannot observe the order of the writes. In a select list, only a function in SQL computes its
// rows on demand. The result says nothing about WITH queries.
func callsBeforeRows(n plan.PhysNode) bool {
	switch n := n.(type) {
	case *plan.PFuncScan:
		return true
	case *plan.PProjectSet:
		list, isList := n.Input.(*plan.PValues)
		return isList && len(list.Rows) == 1 && !slices.ContainsFunc(n.Funcs, callsSQLFunction)
	case *plan.PInsert, *plan.PProject, *plan.PFilter:
		return !plan.OwnPhysTraits(n).Any(expr.MayWrite|expr.ChecksDomain) && callsBeforeRows(n.Kids()[0])
	}
	return false
}

func callsSQLFunction(f plan.PFunc) bool {
	call, ok := f.Call.(*expr.Call)
	if !ok {
		return false
	}
	routine, ok := call.Fn.Routine.(*catalog.Function)
	return ok && routine.Language == catalog.LanguageSQL
}

// Open does nothing. The input can call functions when it opens, so it must wait for the triggers (changeOp.start).
func (o *changeOp) Open() error { return nil }

// start begins the statement, which fires its BEFORE STATEMENT triggers, and then opens the input.
func (o *changeOp) start(events ...catalog.TriggerType) error {
	if err := o.begin(events...); err != nil {
		return err
	}
	if o.rowByRow {
		o.in.Want(run.Demand{Rows: 1})
	} else {
		o.in.Want(run.AllRows)
	}
	return o.in.Open()
}

func (o *changeOp) Next() (*types.Batch, error) {
	if o.results.Store == nil {
		return nil, nil
	}
	return o.results.Next(), nil
}

func (o *changeOp) Count() int64 { return o.affected() }

func (o *changeOp) Close() {
	o.input.Reset()
	o.results.Store.Reset()
	o.in.Close()
}

// eachPortion fills o.input and calls process, until the input ends. Without streams and rowByRow, the only portion is the whole input,
// so that the query cannot meet the writes (the Halloween problem). The last portion stays in o.input.
func (o *changeOp) eachPortion(process func() error) error {
	for {
		b, err := o.in.Next()
		if sqlstate.CodeOf(err).DependsOnRows() { // an earlier row may fail first
			return cmp.Or(process(), err)
		}
		if err != nil {
			return err
		}
		if b == nil {
			return process()
		}
		if o.streams || o.rowByRow {
			err = o.processBatch(b, process)
		} else {
			err = o.input.Add(b)
		}
		if err := cmp.Or(err, o.r.Canceled()); err != nil {
			return err
		}
	}
}

// processBatch processes a batch in small portions, which need little memory.
func (o *changeOp) processBatch(b *types.Batch, process func() error) error {
	for from, sel, n := 0, b.Sel, b.Len(); from < n; from += queueRows {
		b.Sel = sel
		run.SliceBatch(b, from, min(from+queueRows, n))
		if err := o.input.Add(b); err != nil {
			return err
		}
		if err := process(); err != nil {
			return err
		}
		o.input.Reset()
	}
	return nil
}

// changeAt returns the old side of the change for row i of o.input. It is valid until the next call. at.Key may be -1 for a view. The
// change has no old row if the key is NULL.
func (o *changeOp) changeAt(i int, at plan.StoredRow) (c change, err error) {
	o.inputRow = o.input.Row(o.inputRow[:0], i)
	c = change{input: o.inputRow, position: i}
	if at.Key >= 0 && c.input[at.Key].IsNull() {
		return c, nil
	}
	if o.instead {
		c.from, c.old = o.root, raised(o.root.oldAt, c.input)
		return c, nil
	}
	c.key = c.input[at.Key].Bytes()
	c.from = o.targetOf(c.key)
	o.oldRow = run.SizedRow(o.oldRow, len(c.from.w.t.Columns))
	err = c.setOld(o.oldRow, c.input[at.Value].Bytes())
	return c, err
}

// readsAfterWrites reports whether new values or the checks of views may read the table that the statement writes.
func (r *State) readsAfterWrites(set []plan.Computed, views []plan.Check) bool {
	return r.mayReread() && (slices.ContainsFunc(set, func(s plan.Computed) bool { return s.Shared != nil || expr.Has(s.Expr, expr.ReadsTables) }) ||
		slices.ContainsFunc(views, func(k plan.Check) bool { return expr.Has(k.Expr, expr.ReadsTables) }))
}

// mayReread reports whether stable functions or subqueries may read what the statement writes.
func (r *State) mayReread() bool {
	return r.Plan.Traits.Any(expr.ReadsSnapshot) || r.Plan.RereadsWritten
}
