package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// eachRowOp filters rows by conditions with side effects. It tests a row only when its reader asks for one. For example, WHERE
// pg_try_advisory_lock(id) LIMIT 1 takes only one lock. It returns one row at a time, also without conditions.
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
