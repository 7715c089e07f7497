package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// valuesOp returns the rows of a VALUES list.
type valuesOp struct {
	run.Eager
	r    *run.State
	n    *plan.PValues
	next int
	out  *types.Batch
}

func newValues(r *run.State, n *plan.PValues) *valuesOp {
	return &valuesOp{r: r, n: n, out: run.NewBatch(n.Types())}
}

func (v *valuesOp) Open() error { v.next = 0; return nil }
func (v *valuesOp) Close()      {}

func (v *valuesOp) Next() (*types.Batch, error) {
	if v.next >= len(v.n.Rows) {
		return nil, nil
	}
	v.out.Reset()
	size := min(run.ValuesBatchRows(v.r), len(v.n.Rows)-v.next)
	for i, col := range v.out.Cols {
		if i != v.n.Together {
			col.Resize(size)
		}
	}
	var copied int64
	for v.out.N < size {
		for i, e := range v.n.Rows[v.next] {
			if i == v.n.Together {
				continue
			}
			d, err := e.Eval(v.r.Eval, nil)
			if err != nil {
				return nil, err
			}
			if err := v.r.RoomForCopy(&copied, d.Size()); err != nil {
				return nil, err
			}
			v.out.Cols[i].SetCopy(v.out.N, d)
		}
		v.out.N++
		v.next++
	}
	if i := v.n.Together; i >= 0 {
		return v.out, v.n.Rows[0][i].EvalBatch(v.r.Eval, v.out, v.out.Cols[i])
	}
	return v.out, nil
}
