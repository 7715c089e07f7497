package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// filterOp keeps the rows for which all conditions are true.
type filterOp struct {
	run.NoHints
	r       *execution
	in      run.Operator
	n       *plan.PFilter
	stats   *run.NodeStats
	rescans scan.Rescans
	// prefetchers is nil, or has an element for each condition.
	prefetchers []run.Prefetcher
	wanted      run.Demand
	// failure is the error of a row after those that have been returned.
	failure error
}

func (f *filterOp) Open() error {
	f.failure = nil
	if err := f.rescans.Open(&f.r.scans, f.n); f.rescans.Active || err != nil {
		return err
	}
	return f.in.Open()
}

func (f *filterOp) Close() {
	f.rescans.Close()
	f.rescans.MayFail, f.wanted = true, run.Demand{}
	f.in.Close()
}

func (f *filterOp) Want(d run.Demand) {
	f.wanted.Update(d)
	f.in.Want(d.Uncounted())
}

// batch returns the next rows that satisfy the conditions, or nil at the end. The batch may be empty.
func (f *filterOp) batch() (*types.Batch, error) {
	if f.failure != nil {
		return nil, f.failure
	}
	if f.rescans.Active {
		return f.rescans.Stored.Next()
	}
	b, err := f.in.Next()
	if err != nil {
		return nil, err
	}
	if b == nil {
		f.rescans.MayFail = false
		return nil, nil
	}
	before := b.Len()
	f.rescans.Examined += int64(before)
	for i := 0; i < len(f.n.Conds) && b.Len() > 0; i++ {
		if err := run.ApplyCondition(f.r.Eval, f.n.Conds, f.prefetchers, i, b, f.wanted); err != nil {
			f.failure = err
		}
	}
	if f.stats != nil {
		f.stats.Removed += int64(before - b.Len())
	}
	return b, nil
}

func (f *filterOp) Next() (*types.Batch, error) {
	for {
		b, err := f.batch()
		if b == nil || err != nil {
			return nil, err
		}
		if b.Len() > 0 {
			return b, nil
		}
		if err := f.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

// onceOp returns all rows of its input if conditions without columns are true. Otherwise it does not open the input,
// because the conditions may guard against an error in the bounds of a scan.
type onceOp struct {
	r            *execution
	in           run.Operator
	conds        []expr.Expr
	tested, pass bool
}

func (o *onceOp) Open() error {
	o.tested = false
	return nil
}

func (o *onceOp) Close() { o.in.Close() }

func (o *onceOp) Want(d run.Demand) { o.in.Want(d) }

// Accept passes on the only hint that does not need an open input.
func (o *onceOp) Accept(h run.Hint) bool { return h.Groups != nil && o.in.Accept(h) }

func (o *onceOp) Next() (*types.Batch, error) {
	if !o.tested {
		o.tested, o.pass = true, false
		if ok, err := run.AllTrue(o.r.Eval, o.conds, nil); !ok {
			return nil, err
		}
		if err := o.in.Open(); err != nil {
			return nil, err
		}
		o.pass = true
	}
	if !o.pass {
		return nil, nil
	}
	return o.in.Next()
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
