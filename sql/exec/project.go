package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// projectOp evaluates expressions. Columns that are passed on unchanged are shared with the input.
type projectOp struct {
	r     *execution
	in    run.Operator
	exprs []expr.Expr
	out   types.Batch
	own   []*types.Vec
	// order has the positions of the expressions that need an evaluation. In an INSERT, one with effects comes last unless rowByRow is set,
	// so that it does not run for the rows after an error.
	order []int
	// inserts says that an INSERT reads all rows of the operator. So any error may wait for the earlier rows (run/failure.go).
	inserts bool
	// effects says that the expressions have side effects. rowByRow says that several calls have them.
	effects, rowByRow bool
	// alternates says that the input has effects too, so the operator asks it for one row at a time.
	alternates bool
	// onDemand says that the expressions run only for the rows that the reader wants. They have effects, or call functions that may fail.
	onDemand bool
	wanted   run.Demand
	row      types.Row
	// grows is set if the expressions may produce long values. The input batch is then evaluated in pieces of at most pieceRows
	// rows.
	grows     bool
	pieceRows int
	view      types.Batch
	dryRun    *dryRun
	projectRun
}

// projectRun is the state of one run.
type projectRun struct {
	// pending is the input batch if it has further pieces, and next is the first row of the next piece.
	pending *types.Batch
	next    int
	// failure is the error of the row after the last returned one.
	failure error
}

const (
	// projectFirstRows is the number of rows for which values are computed before their size is known.
	projectFirstRows = 32
	// projectBytes is the target size of the values in a batch.
	projectBytes = 4 << 20
)

func newProject(r *execution, in run.Operator, n *plan.PProject) *projectOp {
	exprs := n.Exprs
	p := &projectOp{r: r, in: in, exprs: exprs, dryRun: newDryRun(r, exprs...)}
	p.out.Cols = make([]*types.Vec, len(exprs))
	p.own = make([]*types.Vec, len(exprs))
	p.inserts = feedsInsert(r.Plan.Root, n)
	effects := r.Plan.EffectsAbove(n.Input)
	if t := expr.TraitsOf(exprs...); t.Any(effects) {
		p.effects, p.rowByRow = true, t.Any(expr.OrdersEffects)
		p.alternates = plan.PhysTraits(n.Input).Any(r.Plan.Effects())
	}
	p.onDemand = p.effects || slices.ContainsFunc(exprs, expr.MayRunUserCode.In)
	p.order = make([]int, 0, len(exprs))
	var last []int
	for i, e := range exprs {
		if _, ok := e.(*expr.ColumnRef); ok {
			continue
		}
		p.own[i], p.grows = &types.Vec{}, p.grows || mayGrow(e)
		if p.inserts && p.effects && !p.rowByRow && effects.In(e) {
			last = append(last, i)
		} else {
			p.order = append(p.order, i)
		}
	}
	p.order = append(p.order, last...)
	p.pieceRows = projectFirstRows
	return p
}

// feedsInsert reports whether root is an INSERT that gets the rows of n through projections only.
func feedsInsert(root plan.PhysNode, n *plan.PProject) bool {
	insert, ok := root.(*plan.PInsert)
	if !ok {
		return false
	}
	above, ok := insert.Input.(*plan.PProject)
	for ok && above != n {
		above, ok = above.Input.(*plan.PProject)
	}
	return ok
}

// mayGrow reports whether the values of an expression may be much longer than its operands.
func mayGrow(e expr.Expr) bool {
	switch e.(type) {
	case *expr.Const, *expr.Param, *expr.OuterRef, *expr.ColumnRef:
		return false
	}
	switch e.Type().Family {
	case types.FamInt, types.FamBool, types.FamFloat, types.FamInterval, types.FamTimeTZ, types.FamInet:
		return false
	}
	return true
}

func (p *projectOp) Open() error {
	p.projectRun = projectRun{}
	if p.alternates {
		p.in.Want(run.Demand{Rows: 1})
	}
	return p.in.Open()
}

func (p *projectOp) Close() {
	p.pieceRows, p.wanted = projectFirstRows, run.Demand{}
	p.in.Close()
}

func (p *projectOp) Want(d run.Demand) {
	p.wanted.Update(d)
	if !p.alternates {
		p.in.Want(d)
	}
}

// Accept passes on the hints that drop rows, unless an expression could fail for such a row.
func (p *projectOp) Accept(h run.Hint) bool {
	for i, own := range p.own {
		if isKey := h.Bound != nil && i == h.Bound.Order.Ord; (own != nil) != isKey {
			return false
		}
	}
	switch {
	case h.Bound != nil && h.Bound.Key == nil:
		h.Bound.Key = p.exprs[h.Bound.Order.Ord]
	case h.Top.Limit > 0:
		h.Top.Keys = slices.Clone(h.Top.Keys)
		for i, k := range h.Top.Keys {
			h.Top.Keys[i].Ord = p.exprs[k.Ord].(*expr.ColumnRef).Ordinal
		}
	case h.Skip == 0:
		return false
	}
	return p.in.Accept(h)
}

// rowsMax returns the number of rows that the next batch may have.
func (p *projectOp) rowsMax() int {
	n := types.BatchSize
	if p.grows {
		n = p.pieceRows
	}
	if p.onDemand && p.wanted.Rows > 0 {
		n = int(min(int64(n), p.wanted.Certain()))
	}
	return n
}

func (p *projectOp) Next() (*types.Batch, error) {
	if p.failure != nil {
		return nil, p.failure
	}
	b := p.pending
	if b == nil {
		var err error
		if b, err = p.in.Next(); b == nil || err != nil {
			return nil, err
		}
		if err := p.dryRun.prepare(b); err != nil {
			return nil, err
		}
		p.next = 0
	}
	if p.next == 0 && b.Len() <= p.rowsMax() {
		return p.computeAndLearn(b)
	}
	// The input batch stays valid until all of its rows have been computed.
	to := min(p.next+p.rowsMax(), b.Len())
	v := &p.view
	v.Cols, v.N = b.Cols, b.N
	sel := v.SelBuffer()
	for k := p.next; k < to; k++ {
		sel = append(sel, uint16(b.RowAt(k)))
	}
	v.Sel = sel
	p.pending, p.next = b, to
	if to == b.Len() {
		p.pending = nil
	}
	for _, own := range p.own {
		if own != nil {
			clear(own.Bytes) // release the values of the previous rows
		}
	}
	return p.computeAndLearn(v)
}

// computeAndLearn is like compute, and also sets pieceRows by the size of the values.
func (p *projectOp) computeAndLearn(b *types.Batch) (*types.Batch, error) {
	out, err := p.compute(b)
	if err != nil {
		return nil, err
	}
	if !p.grows {
		return out, nil
	}
	size, n := 0, out.Len()
	for _, v := range p.own {
		if v == nil || len(v.Bytes) == 0 {
			continue
		}
		for k := range n {
			size += len(v.Bytes[out.RowAt(k)])
		}
	}
	p.pieceRows = min(max(projectBytes/max(size/max(n, 1), 1), 1), types.BatchSize)
	return out, nil
}

// compute evaluates the expressions for the rows of b. If a row fails, it returns the earlier rows and sets p.failure, because their
// consumer may have an error that comes first. For example, an INSERT may find a duplicate among them.
func (p *projectOp) compute(b *types.Batch) (*types.Batch, error) {
	for i, e := range p.exprs {
		if ref, ok := e.(*expr.ColumnRef); ok {
			p.out.Cols[i] = b.Cols[ref.Ordinal]
		} else {
			p.out.Cols[i] = p.own[i]
		}
	}
	good, err := p.evaluate(b)
	if err != nil {
		if good == 0 || p.effects && !p.inserts || !sqlstate.CodeOf(err).DependsOnRows() {
			return nil, err
		}
		p.failure, b = err, firstRowsOf(b, good)
	}
	p.out.N, p.out.Sel = b.N, b.Sel
	return &p.out, nil
}

// evaluate fills p.own. After an error, it returns the number of rows that are complete.
func (p *projectOp) evaluate(b *types.Batch) (good int, failure error) {
	if p.rowByRow {
		return p.eachRow(b, p.order)
	}
	rows, failed := b, 0
	for k, i := range p.order {
		if failure != nil { // PostgreSQL evaluates the earlier expressions of the failing row
			if rows = firstRowsOf(b, good); i < failed {
				rows = firstRowsOf(b, good+1)
			}
			if rows.Len() == 0 {
				continue
			}
		}
		e := p.exprs[i]
		// A function or a subquery cannot run again to find the failing row. Only an INSERT pays for knowing it anyway.
		if !p.inserts || !expr.Has(e, expr.CallsUserCode|expr.RunsSubquery) {
			err := e.EvalBatch(p.r.Eval, rows, p.own[i])
			if err == nil {
				continue
			}
			if !run.MayEvaluateAgain(err, e) || !p.inserts && !run.MayEvaluateAgain(err, p.exprs...) {
				return 0, err
			}
		}
		if n, err := p.eachRow(rows, p.order[k:k+1]); err != nil {
			if good, failure, failed = n, err, i; !sqlstate.CodeOf(err).DependsOnRows() {
				break
			}
		}
	}
	return good, failure
}

// firstRowsOf returns a view of the first n rows of b.
func firstRowsOf(b *types.Batch, n int) *types.Batch {
	view := &types.Batch{Cols: b.Cols, N: b.N, Sel: make([]uint16, n)}
	for k := range n {
		view.Sel[k] = uint16(b.RowAt(k))
	}
	return view
}

// eachRow evaluates some expressions for one row before it starts the next row. It returns the number of complete rows.
func (p *projectOp) eachRow(b *types.Batch, which []int) (int, error) {
	for _, i := range which {
		p.own[i].Init(p.exprs[i].Type())
		p.own[i].Resize(b.N)
	}
	var copied int64
	for k := range b.Len() {
		at := b.RowAt(k)
		p.row = b.ReadRow(p.row[:0], at)
		for _, i := range which {
			d, err := p.exprs[i].Eval(p.r.Eval, p.row)
			if err != nil {
				return k, err
			}
			if err := p.r.RoomForCopy(&copied, d.Size()); err != nil {
				return k, err
			}
			p.own[i].SetCopy(at, d)
		}
	}
	return b.Len(), nil
}
