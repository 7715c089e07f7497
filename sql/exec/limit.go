package exec

import (
	"math"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// limitOp implements LIMIT and OFFSET.
type limitOp struct {
	run.NoHints
	r      *run.State
	in     run.Operator
	n      *plan.PLimit
	wanted run.Demand
	limitRun
}

// limitRun is the state of one run.
type limitRun struct {
	// skip is the rest of the offset, and left that of the limit.
	skip, left int64
	unlimited  bool
	// last is the last returned row, as long as further rows may tie with it.
	last *run.RowStore
}

func (l *limitOp) Close() {
	l.last.Reset()
	l.limitRun, l.wanted = limitRun{}, run.Demand{}
	l.in.Close()
}

func (l *limitOp) Want(d run.Demand) { l.wanted.Update(d) }
func (l *limitOp) Open() (err error) {
	l.last.Reset()
	l.limitRun = limitRun{}
	if l.left, l.unlimited, err = evalLimit(l.r, l.n.Count, "LIMIT", sqlstate.InvalidRowCountInLimit); err != nil {
		return err
	}
	if l.skip, _, err = evalLimit(l.r, l.n.Offset, "OFFSET", sqlstate.InvalidRowCountInOffset); err != nil {
		return err
	}
	if l.n.KeepsSkipped {
		l.left, l.skip = l.left+min(l.skip, math.MaxInt64-l.left), 0
	}
	l.in.Want(run.Demand{All: l.n.Count == nil && l.wanted.All, OnlyFirst: l.left == 1 && l.n.Offset == nil && plan.Is[*expr.Const](l.n.Count)})
	if err := l.in.Open(); err != nil {
		return err
	}
	if l.skip > 0 && l.in.Accept(run.Hint{Skip: l.skip}) {
		l.skip = 0
	}
	return nil
}

func evalLimit(r *run.State, e expr.Expr, name string, code sqlstate.Code) (n int64, null bool, err error) {
	if e == nil {
		return 0, true, nil
	}
	d, err := e.Eval(r.Eval, nil)
	if err != nil || d.IsNull() {
		return 0, true, err
	}
	if d.Int() < 0 {
		return 0, false, sqlstate.New(code, "%s must not be negative", name)
	}
	return d.Int(), false, nil
}

func (l *limitOp) Next() (*types.Batch, error) {
	for {
		if !l.unlimited && l.left <= 0 && l.last == nil {
			return nil, nil
		}
		wanted := l.wanted.Certain()
		if !l.unlimited {
			wanted = min(wanted, max(l.left, 1))
		}
		l.in.Want(run.Demand{Rows: l.skip + min(wanted, math.MaxInt64-l.skip)})
		b, err := l.in.Next()
		if b == nil || err != nil {
			return nil, err
		}
		n := int64(b.Len())
		if l.skip >= n {
			l.skip -= n
			continue
		}
		from := int(l.skip)
		l.skip = 0
		to := int(n)
		if !l.unlimited && int64(to-from) > l.left {
			to = from + int(l.left)
		}
		if l.n.TieKeys != nil && !l.unlimited {
			if to, err = l.extend(b, from, to); err != nil {
				return nil, err
			}
		}
		l.left -= int64(to - from)
		if to == from {
			return nil, nil
		}
		run.SliceBatch(b, from, to)
		return b, nil
	}
}

// extend moves the end of the range from..to-1 past the rows that tie with the last row within the limit. It returns the new end.
func (l *limitOp) extend(b *types.Batch, from, to int) (int, error) {
	n := b.Len()
	if l.left > int64(n-from) {
		return to, nil
	}
	ref, at := b.Cols, -1
	if l.left > 0 {
		at = b.RowAt(to - 1)
	} else {
		c, k := l.last.At(0)
		ref, at = c.Cols, k
	}
	for to < n && run.ArePeers(ref, at, b.Cols, b.RowAt(to), l.n.TieKeys) {
		to++
	}
	if to < n {
		l.last.Reset()
		l.last = nil
		l.left = int64(to - from)
		return to, nil
	}
	last := l.r.NewStore(run.TypesOf(b.Cols))
	one := types.Batch{Cols: b.Cols, N: b.N, Sel: []uint16{uint16(b.RowAt(n - 1))}}
	if err := last.Add(&one); err != nil {
		return 0, err
	}
	l.last.Reset()
	l.last = last
	l.left = int64(to - from)
	return to, nil
}
