package exec

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// sortOp sorts its input. With a limit, it keeps only the rows that can still be in the result. Without one, it writes sorted
// runs to disk when it exceeds work_mem (spill.go).
//
// If the input is ordered by the first keys (plan.PSort.Prefix), the sort reads and returns it in parts. A part ends where these keys
// change.
type sortOp struct {
	run.NoHints
	r    *run.State
	in   run.Operator
	n    *plan.PSort
	out  *types.Batch
	cols []int
	idx  []uint32
	sortRun
}

// sortRun is the state of one run.
type sortRun struct {
	store  *run.RowStore
	order  []sortEntry
	next   int
	limit  int // number of rows needed, -1 for all
	sorted bool
	runs   []*spillRun
	merge  *merger
	// more is set if another part follows. rest has its first rows, which are the end of the last input batch.
	more bool
	rest types.Batch
}

// sortEntry has the number of a stored row and the head of its first sort key (see headOf).
type sortEntry struct {
	head uint64
	row  uint32
	// tail is 0 unless head is the whole first key. Then it orders the rows with this key as far as it can (see tailOf).
	tail uint32
}

func newSort(r *run.State, in run.Operator, n *plan.PSort) *sortOp {
	return &sortOp{r: r, in: in, n: n, out: run.NewBatch(n.Types()), cols: run.Ordinals(len(n.Cols))}
}

func (s *sortOp) Open() error {
	s.reset()
	s.sortRun = sortRun{limit: -1}
	if s.n.Prefix == 0 {
		s.in.Want(run.AllRows)
	}
	if s.n.LimitCount != nil {
		count, err := s.n.LimitCount.Eval(s.r.Eval, nil)
		if err != nil {
			return err
		}
		var offset types.Datum
		if s.n.LimitOffset != nil {
			if offset, err = s.n.LimitOffset.Eval(s.r.Eval, nil); err != nil {
				return err
			}
		}
		if !count.IsNull() && count.Int() >= 0 {
			total := count.Int()
			if !offset.IsNull() && offset.Int() > 0 {
				total += offset.Int()
			}
			if total >= 0 && total <= topNMax {
				s.limit = int(total)
			}
		}
	}
	if err := s.in.Open(); err != nil {
		return err
	}
	if s.limit > 0 && s.n.Prefix == 0 && !s.n.Nearest {
		s.in.Accept(run.Hint{Top: run.TopN{Limit: s.limit, Keys: s.n.Keys}})
	}
	return nil
}

// topNMax is the largest limit for which keeping only the best rows is faster than sorting all rows.
const topNMax = 1 << 16

func (s *sortOp) reset() {
	s.store.Reset()
	s.order = nil
	for _, r := range s.runs {
		r.close()
	}
	s.runs, s.merge = nil, nil
}

func (s *sortOp) Close() {
	s.reset()
	s.sortRun = sortRun{}
	s.in.Close()
}

func (s *sortOp) Want(d run.Demand) { s.in.Want(run.Demand{All: d.All}) }

// sortOnce reads and sorts the input, unless it has done so since Open.
func (s *sortOp) sortOnce() error {
	if s.sorted {
		return nil
	}
	s.sorted = true
	if err := s.fill(); err != nil {
		return err
	}
	if st := s.r.Stat(s.n); st != nil {
		s.measure(st)
	}
	return nil
}

// rewind makes a sort with a limit return its rows again.
func (s *sortOp) rewind() { s.next = 0 }

func (s *sortOp) Next() (*types.Batch, error) {
	for {
		b, err := s.nextOfPart()
		if b != nil || err != nil || !s.more || s.limit == len(s.order) {
			return b, err
		}
		if s.limit > 0 {
			s.limit -= len(s.order)
		}
		s.reset()
		s.sorted, s.next = false, 0
	}
}

// nextOfPart returns the next rows of the current part, or nil at its end.
func (s *sortOp) nextOfPart() (*types.Batch, error) {
	if err := s.sortOnce(); err != nil {
		return nil, err
	}
	if s.merge != nil {
		return s.merge.next()
	}
	if s.next >= len(s.order) {
		return nil, nil
	}
	n := min(types.BatchSize, len(s.order)-s.next)
	s.gather(s.out, s.order[s.next:s.next+n])
	s.next += n
	return s.out, nil
}

// gather sets b to the rows of the entries.
func (s *sortOp) gather(b *types.Batch, entries []sortEntry) {
	s.idx = s.idx[:0]
	for _, e := range entries {
		s.idx = append(s.idx, e.row)
	}
	b.N, b.Sel = len(entries), nil
	s.store.Gather(b.Cols, s.cols, s.idx)
}

// measure records how the rows were sorted, in PostgreSQL's terms.
func (s *sortOp) measure(st *run.NodeStats) {
	st.SortMethod, st.SortBytes, st.SortDisk = "quicksort", s.store.Held, false
	if s.limit >= 0 {
		st.SortMethod = "top-N heapsort"
	}
	if len(s.runs) > 0 {
		st.SortMethod, st.SortBytes, st.SortDisk = "external merge", 0, true
		for _, r := range s.runs {
			st.SortBytes += r.f.Bytes
		}
	}
}

func (s *sortOp) fill() error {
	s.store = s.r.NewStore(s.n.Types())
	if s.limit == 0 {
		return nil
	}
	var worst uint64
	haveWorst := false
	for first := true; first || !s.more; first = false {
		b, err := s.read()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if haveWorst {
			s.dropWorse(b, worst)
			if b.Len() == 0 {
				continue
			}
		}
		base := s.store.Len()
		if err := s.store.Add(b); err != nil {
			return err
		}
		s.entries(base)
		if s.limit > 0 && s.needsCompaction() {
			s.sortEntries()
			s.order = s.order[:s.limit]
			if err := s.compact(); err != nil {
				return err
			}
			worst, haveWorst = s.order[s.limit-1].head, true
			s.in.Accept(run.Hint{Bound: &run.SortBound{Order: s.n.Keys[0], Worst: s.store.Get(s.limit-1, s.n.Keys[0].Ord)}})
		}
		if s.limit < 0 && s.store.Held > s.r.WorkMemBytes() {
			s.sortEntries()
			if err := s.spill(); err != nil {
				return err
			}
		}
		if err := s.r.Canceled(); err != nil {
			return err
		}
	}
	s.sortEntries()
	if s.limit > 0 && len(s.order) > s.limit {
		s.order = s.order[:s.limit]
	}
	if len(s.runs) > 0 {
		return s.mergeRuns()
	}
	return nil
}

// read returns the next input rows of the current part. It sets more if they are its last ones. It returns nil if there are none.
func (s *sortOp) read() (*types.Batch, error) {
	if s.more {
		s.more = false
		return &s.rest, nil
	}
	b, err := s.in.Next()
	if b == nil || err != nil || s.n.Prefix == 0 {
		return b, err
	}
	// The last group of equal rows in b may continue in the next batch, so a part can only end before it.
	prefix, n := s.n.Keys[:s.n.Prefix], b.Len()
	if n == 0 {
		return b, nil
	}
	last := b.RowAt(n - 1)
	cut := sort.Search(n, func(k int) bool { return run.CompareRows(b.Cols, b.RowAt(k), b.Cols, last, prefix) == 0 })
	if cut == 0 {
		if s.store.Len() == 0 { // the part is new, or has just been spilled
			return b, nil
		}
		if c, at := s.store.At(0); run.CompareRows(c.Cols, at, b.Cols, last, prefix) == 0 {
			return b, nil
		}
	}
	s.more, s.rest.Cols, s.rest.N = true, b.Cols, b.N
	s.rest.Sel = s.rest.SelBuffer()
	for k := cut; k < n; k++ {
		s.rest.Sel = append(s.rest.Sel, uint16(b.RowAt(k)))
	}
	if cut == 0 {
		return nil, nil
	}
	run.SliceBatch(b, 0, cut)
	return b, nil
}

// mergeRuns spills the remaining rows, and starts to merge all runs.
func (s *sortOp) mergeRuns() (err error) {
	if len(s.order) > 0 {
		if err := s.spill(); err != nil {
			return err
		}
		s.order = nil
	}
	s.merge, err = newRunMerger(s.r, s.runs, s.store.Types, s.n.Keys)
	return err
}

// needsCompaction reports whether a sort with a limit should drop the rows beyond it.
func (s *sortOp) needsCompaction() bool {
	n := len(s.order)
	return n >= 4*s.limit+8*types.BatchSize || n >= 2*s.limit && s.store.Held > s.r.WorkMemBytes()
}

// dropWorse deselects the rows of b that sort after the worst row that is still needed.
func (s *sortOp) dropWorse(b *types.Batch, worst uint64) {
	k := s.n.Keys[0]
	v := b.Cols[k.Ord]
	sel := b.SelBuffer()
	for x, n := 0, b.Len(); x < n; x++ {
		i := b.RowAt(x)
		if headOf(v, i, k) <= worst {
			sel = append(sel, uint16(i))
		}
	}
	b.Sel = sel
}

// entries adds entries for the stored rows to s.order, beginning with row number base.
func (s *sortOp) entries(base int) {
	k := s.n.Keys[0]
	s.order = slices.Grow(s.order, s.store.Len()-base)
	for i := base; i < s.store.Len(); i++ {
		c, at := s.store.At(i)
		e := sortEntry{head: headOf(c.Cols[k.Ord], at, k), row: uint32(i)}
		if headIsAll(c.Cols[k.Ord], at) {
			e.tail = tailOf(c, at, s.n.Keys[1:])
		}
		s.order = append(s.order, e)
	}
}

// headIsAll reports whether headOf represents all of a key. Two such keys with the same head are equal.
func headIsAll(v *types.Vec, i int) bool {
	if v.IsNull(i) {
		return false
	}
	switch v.T.Family {
	case types.FamInt, types.FamBool, types.FamFloat:
		return true
	case types.FamString, types.FamBpchar:
		b := v.Bytes[i]
		if v.T.Family == types.FamBpchar {
			b = bytes.TrimRight(b, " ")
		}
		return len(b) == 0 || len(b) <= 8 && b[len(b)-1] != 0 // the head is filled with zeros
	}
	return false
}

// tailOf is like headOf for the first of the remaining keys, but has 32 bits and is never 0. It saves most accesses to the stored
// rows, which miss the processor's caches.
func tailOf(c *types.Batch, i int, rest []plan.POrder) uint32 {
	if len(rest) == 0 {
		return 1
	}
	v := c.Cols[rest[0].Ord]
	h := headOf(v, i, rest[0])
	if v.T.Family == types.FamInt || v.T.Family == types.FamBool {
		// Most integers are small, so keep the low bits.
		const low, high = 1<<63 - 1<<31, 1<<63 + 1<<31 - 1
		return max(uint32(min(max(h, low), high)-low), 1)
	}
	return max(uint32(h>>32), 1)
}

// headOf returns an integer for the first eight bytes of a key. If the integers of two keys differ, they have the order of the
// keys. If they are equal, the keys must be compared.
func headOf(v *types.Vec, i int, k plan.POrder) uint64 {
	if v.IsNull(i) {
		if k.NullsFirst {
			return 0
		}
		return math.MaxUint64
	}
	var h uint64
	switch v.T.Family {
	case types.FamInt, types.FamBool:
		h = uint64(v.Ints[i]) ^ 1<<63
	case types.FamFloat:
		h = floatHead(v.Floats[i])
	case types.FamNumeric:
		f, _ := v.Datums[i].Numeric().Float64() // rounding keeps the order
		h = floatHead(f)
	case types.FamString:
		h = run.BytesHead(v.Bytes[i])
	case types.FamBpchar:
		h = run.BytesHead(bytes.TrimRight(v.Bytes[i], " "))
	default:
		h = 1 << 63
	}
	if k.Desc {
		h = ^h
	}
	return h
}

func floatHead(f float64) uint64 {
	switch h := math.Float64bits(f); {
	case f != f:
		return math.MaxUint64
	case f == 0:
		return 1 << 63
	case h&(1<<63) != 0:
		return ^h
	default:
		return h | 1<<63
	}
}

func (s *sortOp) sortEntries() {
	switch {
	case s.limit >= 0:
		// Keep the order of equal rows, so that queries with different limits and offsets return each row once.
		compare := s.comparison(s.r.Eval)
		slices.SortFunc(s.order, func(a, b sortEntry) int { return cmp.Or(compare(a, b), int(a.row)-int(b.row)) })
	case len(s.order) > 2*sortPartMin || s.r.ForceParallel:
		(&parallelSort{op: s}).sort()
	default:
		quicksort(s.order, s.comparison(s.r.Eval), nil)
	}
}

// comparison returns the function with which the goroutine of ec compares entries. It aborts if the statement is cancelled.
func (s *sortOp) comparison(ec *expr.EvalContext) func(a, b sortEntry) int {
	compared := 0
	return func(a, b sortEntry) int {
		compared++
		if compared&(1<<16-1) == 0 {
			if err := ec.Canceled(); err != nil {
				run.Abort(err)
			}
		}
		if a.head != b.head {
			if a.head < b.head {
				return -1
			}
			return 1
		}
		if a.tail != 0 && b.tail != 0 && (a.tail != b.tail || len(s.n.Keys) == 1) {
			return cmp.Compare(a.tail, b.tail)
		}
		ca, ia := s.store.At(int(a.row))
		cb, ib := s.store.At(int(b.row))
		return run.CompareRows(ca.Cols, ia, cb.Cols, ib, s.n.Keys)
	}
}

// compact reduces the store to the rows that s.order lists.
func (s *sortOp) compact() error {
	kept := s.r.NewStore(s.store.Types)
	tmp := run.NewBatch(s.store.Types)
	for part := range slices.Chunk(s.order, types.BatchSize) {
		s.gather(tmp, part)
		if err := kept.Add(tmp); err != nil {
			return err
		}
	}
	s.store.Reset()
	s.store = kept
	for i := range s.order {
		s.order[i].row = uint32(i)
	}
	return nil
}
