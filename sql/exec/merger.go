package exec

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// merger merges sorted inputs with a binary heap. Of two equal rows, it returns that of the earlier input first.
type merger struct {
	r     *run.State
	keys  []plan.POrder
	heads []*mergeHead
	out   *types.Batch
	// rowsMax limits the next batch, unless it is 0. It doubles with each batch.
	rowsMax int
}

// mergeHead is an input of a merger: an operator, or else a run of a sort. Its current row is selected row k of b.
type mergeHead struct {
	in  run.Operator
	run *spillRun
	b   *types.Batch
	k   int
	seq int
}

// newRunMerger ends the writing of sorted runs, and starts to merge them.
func newRunMerger(r *run.State, runs []*spillRun, ts []*types.T, keys []plan.POrder) (*merger, error) {
	m := &merger{r: r, keys: keys, out: run.NewBatch(ts)}
	for _, file := range runs {
		if err := file.rewind(); err != nil {
			return nil, err
		}
		if err := m.add(&mergeHead{run: file, b: run.NewBatch(ts)}); err != nil {
			return nil, err
		}
	}
	m.start()
	return m, nil
}

// mergeOrder is the number of runs that limitRuns merges at once. Each run has a file and a buffer, which no account counts. A smaller
// number would copy the rows of large sorts more often.
const mergeOrder = 32

// limitRuns follows the addition of a sorted run. Without it, a large sort with little memory would open thousands of files. It merges the
// last mergeOrder runs if they have passed equally many merges. So the number of runs grows with the logarithm of the input, and equal rows
// keep their order. The caller must close the result, even after an error.
func limitRuns(r *run.State, runs []*spillRun, ts []*types.T, keys []plan.POrder) ([]*spillRun, error) {
	first := len(runs) - mergeOrder
	if first < 0 || runs[first].merges != runs[len(runs)-1].merges {
		return runs, nil
	}
	merged, err := newSpillRun(r, partBufferBytes)
	if err != nil {
		return runs, err
	}
	merged.merges = runs[first].merges + 1
	m, err := newRunMerger(r, runs[first:], ts, keys)
	if err == nil {
		err = m.eachRow(func(b *types.Batch, i int) error { return merged.write(b.Cols, i) }, r.Canceled)
	}
	for _, file := range runs[first:] {
		file.close()
	}
	if runs = append(runs[:first], merged); err != nil {
		return runs, err
	}
	return limitRuns(r, runs, ts, keys)
}

// add adds an input, unless it has no rows. After the last one, the caller must call start.
func (m *merger) add(h *mergeHead) error {
	ok, err := m.advance(h)
	if ok {
		h.seq, m.heads = len(m.heads), append(m.heads, h)
	}
	return err
}

// start orders the heap.
func (m *merger) start() {
	for i := len(m.heads)/2 - 1; i >= 0; i-- {
		m.down(i)
	}
}

// advance moves to the next row of an input. It returns false at the end.
func (m *merger) advance(h *mergeHead) (bool, error) {
	if h.run != nil {
		return h.run.read(h.b, m.r.Eval.Settings)
	}
	h.k++
	for h.b == nil || h.k >= h.b.Len() {
		b, err := h.in.Next()
		if b == nil || err != nil {
			return false, err
		}
		h.b, h.k = b, 0
	}
	return true, nil
}

func (m *merger) less(a, b *mergeHead) bool {
	c := run.CompareRows(a.b.Cols, a.b.RowAt(a.k), b.b.Cols, b.b.RowAt(b.k), m.keys)
	return c < 0 || c == 0 && a.seq < b.seq
}

func (m *merger) down(i int) {
	for {
		least := i
		for c := 2*i + 1; c <= 2*i+2 && c < len(m.heads); c++ {
			if m.less(m.heads[c], m.heads[least]) {
				least = c
			}
		}
		if least == i {
			return
		}
		m.heads[i], m.heads[least] = m.heads[least], m.heads[i]
		i = least
	}
}

// eachRow calls visit for all remaining rows in order, and afterBatch after each batch of them. It stops at the first error.
func (m *merger) eachRow(visit func(b *types.Batch, i int) error, afterBatch func() error) error {
	for {
		b, err := m.next()
		if b == nil {
			return err
		}
		for i := 0; i < b.N && err == nil; i++ {
			err = visit(b, i)
		}
		if err = cmp.Or(err, afterBatch()); err != nil {
			return err
		}
	}
}

// next returns the next rows, or nil at the end.
func (m *merger) next() (*types.Batch, error) {
	m.out.Reset()
	for size := int64(0); run.HasRoom(m.out, size) && len(m.heads) > 0; size += run.RowBytes(m.out.Cols, m.out.N-1) {
		h := m.heads[0]
		i := h.b.RowAt(h.k)
		for c, v := range m.out.Cols {
			v.AppendCopy(h.b.Cols[c].Get(i))
		}
		m.out.N++
		ok, err := m.advance(h)
		if err != nil {
			return nil, err
		}
		if !ok {
			last := len(m.heads) - 1
			m.heads[0] = m.heads[last]
			m.heads = m.heads[:last]
		}
		m.down(0)
		if m.out.N == m.rowsMax {
			m.rowsMax = min(2*m.rowsMax, types.BatchSize)
			break
		}
	}
	if m.out.N == 0 {
		return nil, nil
	}
	return m.out, nil
}
