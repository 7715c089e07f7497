package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A short query needs more time to allocate its operators and their buffers than to read its rows. So a small execution leaves them
// in its plan, for the next execution by any session. The garbage collector removes those that nobody takes.

const (
	// reuseBytesMax is the most memory that an execution may have needed if its operators are reused.
	reuseBytesMax = 256 << 10
	// reuseChunksMax is the number of chunks of stores that an execution keeps for reuse.
	reuseChunksMax = 32
)

// Recycle is like Close, but a later execution of the plan may reuse the cursor. The caller must not use the cursor or its rows
// afterwards.
func (c *Cursor) Recycle() {
	r := &c.run
	small := c.err == nil && c.root != nil && r.mayReuse() && r.crew == nil && !c.materialized && !c.held &&
		r.c.Mem.Peak() <= reuseBytesMax && r.ec.Meter.LargeValues() == c.largeValues
	c.Close()
	// The pool is not worth its memory for a plan that runs only once.
	if !small || !r.plan.Spare.Wanted.Load() && !r.plan.Spare.Wanted.Swap(true) || !renew(c.root) {
		return
	}
	for _, s := range r.subs {
		if s != nil {
			op := s.op
			*s = subState{}
			if op != nil && renew(op) {
				s.op = op
			}
		}
	}
	*c = Cursor{root: c.root, run: run{plan: r.plan, subs: r.subs, chunks: chunkCache{all: r.chunks.all}}}
	r.plan.Spare.Put(c)
}

// mayReuse reports whether the operators are those that any other such execution of the plan would build.
func (r *run) mayReuse() bool {
	p := r.plan
	return p.Spare != nil && r.c.Reuse && r.c.PushDown && !r.c.Analyze && p.Kind == plan.KindSelect && len(p.CTEs) == 0 && !p.Ruled
}

// spareCursor returns a recycled cursor for the execution r, or nil.
func spareCursor(r *run) (c *Cursor) {
	if r.mayReuse() && r.plan.Spare.Wanted.Load() {
		c, _ = r.plan.Spare.Get().(*Cursor)
	}
	return c
}

// renew returns closed operators to their state after build, except that they keep their buffers. It returns false if one of them is
// not of a kind that is listed here.
//
// Open resets whatever depends on outer rows. So renew only removes what lasts for a statement: stores, which belong to its memory.Account,
// and what the operators have learnt or were told about the number of rows.
func renew(op operator) bool {
	switch op := op.(type) {
	case *scanOp:
		op.rescans, op.points.pager, op.join.pager = rescans{}, keyPager{}, keyPager{}
		return op.planned.Index.StoredAsBTree()
	case *valuesOp:
		return true
	case *filterOp:
		op.rescans = rescans{mayFail: true}
		return renew(op.in)
	case *projectOp:
		op.pieceRows, op.rowsMax = projectFirstRows, 0
		return renew(op.in)
	case *limitOp:
		op.last, op.wanted = nil, 0
		return renew(op.in)
	case *distinctOp:
		op.prev = nil
		return renew(op.in)
	case *memoizeOp:
		op.store, op.useless, *op.stats = nil, false, MemoStats{}
		return renew(op.in)
	case *sortOp:
		op.store = nil
		return renewInput(op.n, op.in)
	case *aggOp:
		return renewInput(op.n, op.in)
	case *onceOp:
		return renew(op.in)
	case *lookupJoinOp:
		op.right, op.all, op.gathered, op.pager = nil, false, fullBatches{}, keyPager{}
		return renew(op.leftOp)
	case *hashJoinOp:
		op.left = nil
		return renew(op.leftOp) && renewAllRead(op.rightOp)
	case *nestLoopOp:
		op.right = nil
		return renew(op.leftOp) && renew(op.rightOp)
	}
	return false
}

// renewInput is like renew for the input of a sort or an aggregation.
func renewInput(n plan.PhysNode, in operator) bool {
	if stopsEarly(n) {
		return renew(in)
	}
	return renewAllRead(in)
}

// renewAllRead is like renew for the input of an operator that reads all rows.
func renewAllRead(in operator) bool {
	defer readsAll(in)
	return renew(in)
}

// chunkCache has the first chunks of an execution's stores. The next execution usually needs the same ones in the same order.
type chunkCache struct {
	all []*types.Batch
	// used is the number of chunks that this execution has taken.
	used int
	// bytes is the size of all rows that this execution has stored.
	bytes int64
}

// grow notes that a store has added rows. No Monitor counts a chunk after its store has released it, so the cache gives up all chunks
// once the rows exceed reuseBytesMax. c may be nil.
func (c *chunkCache) grow(size int64) {
	if c == nil {
		return
	}
	if c.bytes += size; c.bytes > reuseBytesMax {
		c.all, c.used = nil, reuseChunksMax
	}
}

// take returns an empty batch. c may be nil.
func (c *chunkCache) take(ts []*types.T) *types.Batch {
	if c == nil || c.used == reuseChunksMax {
		return newBatch(ts)
	}
	if c.used == len(c.all) {
		c.all = append(c.all, newBatch(ts))
	} else if b := c.all[c.used]; slices.EqualFunc(b.Cols, ts, func(v *types.Vec, t *types.T) bool { return v.T == t }) {
		b.Reset()
	} else {
		c.all[c.used] = newBatch(ts)
	}
	c.used++
	return c.all[c.used-1]
}
