package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// nestLoopOp joins each left row with all right rows.
type nestLoopOp struct {
	joinState
	n               *plan.PNestLoop
	leftOp, rightOp run.Operator
	row             types.Row
	dryRun          *dryRun
	nestLoopRun
}

// nestLoopRun is the state of one run.
type nestLoopRun struct {
	built   bool
	rNext   int
	leftEnd bool
	// running is set if the store holds the rows of a lateral right side for the current left row.
	running bool
}

func newNestLoop(r *execution, n *plan.PNestLoop, left, right run.Operator) *nestLoopOp {
	l := &nestLoopOp{n: n, leftOp: left, rightOp: right}
	l.joinState.joinOutput = newJoinOutput(&r.State, n, n.Kind, n.Left.Phys().Types(), n.Right.Phys().Types(), n.On, n.Out)
	if n.Lateral {
		l.dryRun = lateralDryRun(r, n.Right)
	}
	return l
}

func (l *nestLoopOp) Open() error {
	l.right.Reset()
	l.right = nil
	l.restart()
	l.nestLoopRun = nestLoopRun{}
	return l.leftOp.Open()
}

func (l *nestLoopOp) Close() {
	l.unreserve()
	l.right.Reset()
	l.right = nil
	l.leftOp.Close()
	l.rightOp.Close()
}

func (l *nestLoopOp) Want(d run.Demand) { l.leftOp.Want(d.Uncounted()) }

// fill reads the right side into the store.
func (l *nestLoopOp) fill() error {
	if l.right == nil {
		l.right = run.NewPagedStore(l.r, l.n.Right.Phys().Types())
	} else {
		l.right.Reset()
	}
	if err := l.rightOp.Open(); err != nil {
		return err
	}
	return l.right.AddAll(l.rightOp)
}

// fillFor runs a lateral right side for the left row at position i.
func (l *nestLoopOp) fillFor(i int) error {
	l.row = l.left.ReadRow(l.row[:0], i)
	ec := l.r.Eval
	ec.Outer = append(ec.Outer, l.row)
	err := l.fill()
	ec.Outer = ec.Outer[:len(ec.Outer)-1]
	return err
}

func (l *nestLoopOp) Next() (*types.Batch, error) {
	if !l.built && !l.n.Lateral {
		if err := l.fill(); err != nil {
			return nil, err
		}
		if l.kind == plan.FullJoin {
			l.used = make([]bool, l.right.Len())
		}
	}
	l.built = true
	for !l.leftEnd {
		if l.left == nil {
			b, err := l.leftOp.Next()
			if err != nil {
				return nil, err
			}
			if b == nil {
				l.leftEnd = true
				break
			}
			if err := l.dryRun.prepare(b); err != nil {
				return nil, err
			}
			l.begin(b)
			l.rNext, l.running = 0, false
		}
		out, err := l.step()
		if out != nil || err != nil {
			return out, err
		}
	}
	return l.unusedRight(), nil
}

func (l *nestLoopOp) step() (*types.Batch, error) {
	if b := l.drain(); b != nil {
		return b, nil
	}
	n := l.left.Len()
	first := l.onlyLeft()
	for l.k < n {
		i := l.left.RowAt(l.k)
		if l.n.Lateral && !l.running {
			if err := l.fillFor(i); err != nil {
				return nil, err
			}
			l.running, l.rNext = true, 0
		}
		for l.rNext < l.right.Len() {
			l.lIdx, l.rIdx = append(l.lIdx, uint16(i)), append(l.rIdx, uint32(l.rNext))
			l.rNext++
			if l.right.FillsBatch(l.rIdx) {
				out, err := l.flush(l.k)
				if err == nil {
					err = l.r.Canceled()
				}
				if out != nil || err != nil {
					return out, err
				}
				if first && l.matched.Get(i) {
					l.rNext = l.right.Len()
				}
			}
		}
		l.k++
		l.rNext, l.running = 0, false
		if l.n.Lateral || first {
			// Return the collected pairs now. The next left row replaces the store of a lateral join, and a semi or anti join
			// needs to know whether this row has a partner.
			out, err := l.flush(l.k)
			if out != nil || err != nil {
				return out, err
			}
		}
	}
	return l.finishLeft()
}
