package exec

import "github.com/spanlite/spanlite/sql/types"

// changeOp is the common part of the operators that change the rows of a table or view. They do all their work in execute, before
// the first call of Next. Next returns the rows that RETURNING has produced.
type changeOp struct {
	r        *run
	in       operator
	w        *writer
	ret      *returning
	affected int64
}

func (o *changeOp) Open() error                 { return o.in.Open() }
func (o *changeOp) Next() (*types.Batch, error) { return o.ret.next() }
func (o *changeOp) count() int64                { return o.affected }

func (o *changeOp) Close() {
	o.ret.close()
	o.in.Close()
}
