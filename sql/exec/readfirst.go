package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
)

// readFirst reads all rows of a scan before it returns the first one. It is used if functions called by the statement may write,
// because a statement must not see writes made while it runs. It then returns the rows one at a time, so that functions are not
// called for rows that a LIMIT cuts off.
type readFirst struct {
	run.Operator
	r    *run.State
	ts   []*types.T
	rows *run.StoreReader
	// cur is the current batch, and pos is the position of its next row.
	cur *types.Batch
	pos int
	out types.Batch
	sel [1]uint16
}

// Open reads the rows.
func (o *readFirst) Open() error {
	o.forget()
	if err := o.Operator.Open(); err != nil {
		return err
	}
	store := run.NewPagedStore(o.r, o.ts)
	o.rows = &run.StoreReader{Store: store}
	return store.AddAll(o.Operator)
}

func (o *readFirst) Next() (*types.Batch, error) {
	for o.cur == nil || o.pos == o.cur.Len() {
		o.cur, o.pos = o.rows.Next(), 0
		if o.cur == nil {
			return nil, nil
		}
	}
	o.sel[0] = uint16(o.cur.RowAt(o.pos))
	o.pos++
	o.out.Cols, o.out.N, o.out.Sel = o.cur.Cols, o.cur.N, o.sel[:]
	return &o.out, nil
}

func (o *readFirst) Close() {
	o.forget()
	o.Operator.Close()
}

func (o *readFirst) forget() {
	o.cur = nil
	if o.rows != nil {
		o.rows.Store.Reset()
		o.rows = nil
	}
}

// Accept refuses, because Open has read the rows.
func (*readFirst) Accept(run.Hint) bool { return false }
