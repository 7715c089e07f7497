package exec

import (
	"time"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/types"
)

// timedOp measures the time and rows of an operator.
type timedOp struct {
	op    run.Operator
	s     *run.NodeStats
	first bool
}

func (t *timedOp) Open() error {
	start := time.Now()
	t.s.Loops++
	t.first = true
	err := t.op.Open()
	d := time.Since(start)
	t.s.Total += d
	t.s.Startup += d
	return err
}

func (t *timedOp) Next() (*types.Batch, error) {
	start := time.Now()
	b, err := t.op.Next()
	d := time.Since(start)
	t.s.Total += d
	if t.first {
		t.s.Startup += d
		t.first = false
	}
	if b != nil {
		t.s.Rows += int64(b.Len())
	}
	return b, err
}

func (t *timedOp) Close() { t.op.Close() }

func (t *timedOp) Want(d run.Demand)      { t.op.Want(d) }
func (t *timedOp) Accept(h run.Hint) bool { return t.op.Accept(h) }

// timedWrite is like timedOp, but for operators that write.
type timedWrite struct {
	timedOp
	d write.Operator
}

func (t *timedWrite) Execute() error {
	start := time.Now()
	err := t.d.Execute()
	t.s.Total += time.Since(start)
	return err
}

func (t *timedWrite) Count() int64 { return t.d.Count() }
