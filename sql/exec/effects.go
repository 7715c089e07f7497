package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// eachRowOp filters rows by conditions with side effects. It tests a row only when its reader asks for one. For example, WHERE
// pg_try_advisory_lock(id) LIMIT 1 takes only one lock.
type eachRowOp struct {
	run.NoHints
	r     *execution
	in    run.Operator
	conds []expr.Expr
	stats *run.NodeStats
	b     *types.Batch // current input batch, of which k rows have been tested
	k     int
	out   types.Batch
}

func (o *eachRowOp) Open() error {
	o.b = nil
	return o.in.Open()
}

func (o *eachRowOp) Close() { o.in.Close() }

func (o *eachRowOp) Want(d run.Demand) { o.in.Want(d.Uncounted()) }

func (o *eachRowOp) Next() (*types.Batch, error) {
	for {
		if o.b == nil || o.k == o.b.Len() {
			var err error
			if o.b, err = o.in.Next(); o.b == nil || err != nil {
				return nil, err
			}
			o.k = 0
			continue
		}
		o.out.Cols, o.out.N = o.b.Cols, o.b.N
		o.out.Sel = append(o.out.SelBuffer(), uint16(o.b.RowAt(o.k)))
		o.k++
		if err := run.FilterBatch(o.r.Eval, o.conds, &o.out); err != nil {
			return nil, err
		}
		if o.out.Len() > 0 {
			return &o.out, nil
		}
		if o.stats != nil {
			o.stats.Removed++
		}
		if err := o.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

func (r *execution) newFilter(n *plan.PFilter, in run.Operator) run.Operator {
	if n.Once {
		return &onceOp{r: r, in: in, conds: n.Conds}
	}
	if slices.ContainsFunc(n.Conds, r.Plan.Effects().In) {
		return &eachRowOp{r: r, in: in, conds: n.Conds, stats: r.Stat(n)}
	}
	return &filterOp{r: r, in: in, n: n, stats: r.Stat(n), rescans: scan.Rescans{MayFail: true}, prefetchers: r.Prefetchers(n.Conds)}
}

// buildScan creates the operators of a scan. Conditions with side effects are tested above the scan, after all others.
func (r *execution) buildScan(n *plan.PTableScan) run.Operator {
	var late []expr.Expr
	if n.Lock == nil && slices.ContainsFunc(n.Filter, r.Plan.Effects().In) {
		early := *n
		early.Filter, early.Unread = nil, nil
		for _, e := range n.Filter {
			if expr.Has(e, r.Plan.Effects()) {
				late = append(late, e)
			} else {
				early.Filter = append(early.Filter, e)
			}
		}
		n = &early
	}
	op := scan.New(&r.scans, n)
	if r.Plan.CallsMayWrite {
		op = &readFirst{Operator: op, run: &r.State, ts: n.Types()}
	}
	if late != nil {
		op = &eachRowOp{r: r, in: op, conds: late, stats: r.Stat(n)}
	}
	return op
}
