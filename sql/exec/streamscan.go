package exec

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// streamScanOp reads a virtual relation that has a Stream. It keeps no rows. The plan must have no conditions for the relation.
type streamScanOp struct {
	run.Eager
	r      *run.State
	n      *plan.PVirtualScan
	stream catalog.Stream
	out    types.Batch
}

func (o *streamScanOp) Open() (err error) {
	o.Close()
	if len(o.n.Filter) > 0 {
		return run.InternalError("conditions on the stream %s", o.n.Rel.Head().Name)
	}
	o.stream, err = o.n.Rel.(*catalog.Virtual).Stream(o.r.Eval.Params)
	return err
}

func (o *streamScanOp) Next() (*types.Batch, error) {
	b, err := o.stream.Next()
	if b == nil || err != nil {
		return nil, err
	}
	o.out.Cols, o.out.N, o.out.Sel = o.out.Cols[:0], b.N, b.Sel
	for _, ord := range o.n.Ords {
		o.out.Cols = append(o.out.Cols, b.Cols[ord])
	}
	return &o.out, nil
}

func (o *streamScanOp) Close() {
	if o.stream != nil {
		o.stream.Close()
		o.stream = nil
	}
}
