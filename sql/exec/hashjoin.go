package exec

import (
	"math"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// hashJoinOp builds a hash table of the right side and probes it with the left side.
type hashJoinOp struct {
	joinState
	n       *plan.PHashJoin
	leftOp  run.Operator
	rightOp run.Operator
	hashes  []uint64
	keys    []*types.Vec
	// level is the number of times that the input has been partitioned.
	level int
	hashJoinRun
}

// hashJoinRun is the state of one run.
type hashJoinRun struct {
	table     *run.HashTable
	built     bool
	rightNull bool // a right key is NULL (for NOT IN)
	owned     uint64
	chain     uint32 // next candidate of the current left row
	inRow     bool
	leftEnd   bool
	anyRight  bool
	// spilled runs the join if the right side does not fit in memory. Otherwise it is nil.
	spilled *spilledJoin
}

func newHashJoin(r *run.State, n *plan.PHashJoin, left, right run.Operator) *hashJoinOp {
	h := &hashJoinOp{n: n, leftOp: left, rightOp: right}
	h.joinState.joinOutput = newJoinOutput(r, n, n.Kind, n.Left.Phys().Types(), n.Right.Phys().Types(), n.On, n.Out)
	h.keys = make([]*types.Vec, len(n.LeftKeys))
	return h
}

func (h *hashJoinOp) Open() error {
	h.reset()
	h.rightOp.Want(run.AllRows)
	return h.leftOp.Open()
}

func (h *hashJoinOp) reset() {
	if h.left != nil {
		h.releaseKeys()
	}
	h.right.Reset()
	h.right = nil
	if h.spilled != nil {
		h.spilled.close()
	}
	h.restart()
	h.hashJoinRun = hashJoinRun{}
}

func (h *hashJoinOp) releaseKeys() {
	run.ReturnAll(h.r.Eval, h.keys, h.owned)
	h.owned = 0
}

func (h *hashJoinOp) Close() {
	h.unreserve()
	h.reset()
	h.leftOp.Close()
	h.rightOp.Close()
}

func (h *hashJoinOp) Want(d run.Demand) { h.leftOp.Want(d.Uncounted()) }

// build reads the right side. Key expressions that are not plain columns are stored as additional columns.
func (h *hashJoinOp) build() error {
	if err := h.rightOp.Open(); err != nil {
		return err
	}
	ts := h.n.Right.Phys().Types()
	width := len(ts)
	var extra []expr.Expr
	keyCols := make([]int, len(h.n.RightKeys))
	for i, k := range h.n.RightKeys {
		if ref, ok := k.(*expr.ColumnRef); ok {
			keyCols[i] = ref.Ordinal
			continue
		}
		keyCols[i] = width + len(extra)
		extra = append(extra, k)
		ts = append(ts[:len(ts):len(ts)], k.Type())
	}
	h.right = h.r.NewStore(ts)
	h.table = run.NewHashTable(h.right, keyCols)
	cols := make([]*types.Vec, len(ts))
	keys := make([]*types.Vec, len(keyCols))
	keepNull := h.kind == plan.FullJoin
	for {
		b, err := h.rightOp.Next()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		h.anyRight = true
		copy(cols, b.Cols)
		owned, err := run.EvalAll(h.r.Eval, extra, b, cols[width:])
		if err != nil {
			return err
		}
		for i, c := range keyCols {
			keys[i] = cols[c]
		}
		if !keepNull && run.DropNullKeys(b, keys) {
			h.rightNull = true
		}
		h.hashes = run.HashVecs(keys, b, h.hashes)
		if h.spilled != nil {
			err = h.spilled.addRight(cols[:width], b, h.hashes)
		} else {
			err = h.right.AddVecs(cols, b)
		}
		if err == nil && h.spilled == nil {
			for k, n := 0, b.Len(); k < n && err == nil; k++ {
				err = h.table.Link(h.hashes[b.RowAt(k)])
			}
		}
		run.ReturnAll(h.r.Eval, cols[width:], owned)
		if err == nil && h.spilled == nil && h.right.Held > h.r.WorkMemBytes() && h.level < maxSpillLevel {
			err = h.spill(width)
		}
		if err != nil {
			return err
		}
		if err := h.r.Canceled(); err != nil {
			return err
		}
	}
	h.measure()
	if h.kind == plan.FullJoin {
		h.used = make([]bool, h.right.Len())
	}
	return nil
}

func (h *hashJoinOp) Next() (*types.Batch, error) {
	if !h.built {
		h.built = true
		if err := h.build(); err != nil {
			return nil, err
		}
		h.offerKeys()
	}
	if h.n.NullAware && h.rightNull {
		return nil, nil // x NOT IN (..., NULL, ...) is never true
	}
	if h.spilled != nil {
		return h.spilled.Next()
	}
	if h.right.Len() == 0 && (h.kind == plan.InnerJoin || h.kind == plan.SemiJoin) {
		return nil, nil // the result is empty, so do not read the left side
	}
	for !h.leftEnd {
		if h.left == nil {
			b, err := h.leftOp.Next()
			if err != nil {
				return nil, err
			}
			if b == nil {
				h.leftEnd = true
				break
			}
			if err := h.begin(b); err != nil {
				return nil, err
			}
		}
		out, err := h.probe()
		if out != nil || err != nil {
			return out, err
		}
		if err := h.r.Canceled(); err != nil {
			return nil, err
		}
	}
	return h.unusedRight(), nil
}

// begin starts with a left batch.
func (h *hashJoinOp) begin(b *types.Batch) error {
	owned, err := run.EvalAll(h.r.Eval, h.n.LeftKeys, b, h.keys)
	if err != nil {
		return err
	}
	h.owned = owned
	if h.n.NullAware && h.anyRight {
		// NULL IN (...) and NULL NOT IN (...) are both NULL if the list is not empty.
		run.DropNullKeys(b, h.keys)
	}
	h.hashes = run.HashVecs(h.keys, b, h.hashes)
	h.joinState.begin(b)
	h.inRow = false
	return nil
}

// probe continues with the current left batch until there are rows to return.
func (h *hashJoinOp) probe() (*types.Batch, error) {
	if b := h.drain(); b != nil {
		return b, nil
	}
	n := h.left.Len()
	first := h.onlyLeft()
	single := first && len(h.on) == 0
	for h.k < n {
		i := h.left.RowAt(h.k)
		if !h.inRow {
			h.chain, h.inRow = h.table.First(h.hashes[i]), true
			for _, v := range h.keys {
				if v.HasNulls && v.Nulls.Get(i) {
					h.chain = run.NoRow
				}
			}
		}
		for h.chain != run.NoRow {
			r := h.chain - 1
			h.chain = h.table.Next[r]
			if !h.table.Match(r, h.hashes[i], h.keys, i) {
				continue
			}
			if single {
				h.matched.Set(i)
				h.chain = run.NoRow
				break
			}
			h.lIdx, h.rIdx = append(h.lIdx, uint16(i)), append(h.rIdx, r)
			if len(h.lIdx) == types.BatchSize {
				out, err := h.flush(h.k)
				if out != nil || err != nil {
					return out, err
				}
				if first && h.matched.Get(i) {
					h.chain = run.NoRow
				}
			}
		}
		h.k++
		h.inRow = false
	}
	out, err := h.finishLeft()
	if h.left == nil {
		h.releaseKeys()
	}
	return out, err
}

// measure records the size of the hash table after it has been filled or has become too large.
func (h *hashJoinOp) measure() {
	if st := h.r.Stat(h.n); st != nil && h.table != nil {
		s := &st.Hash
		s.Buckets, s.Bytes = max(s.Buckets, len(h.table.Heads)), max(s.Bytes, h.right.Held)
		s.Batches = max(s.Batches, int(math.Pow(spillParts, float64(h.level))))
	}
}
