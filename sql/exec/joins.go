package exec

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// joinOutput assembles the rows of a join from pairs. A pair is a left row (its position in the current left batch) and a right
// row (its number in the right store). Either row may be missing.
type joinOutput struct {
	r      *run
	kind   plan.JoinKind
	on     []expr.Expr
	out    []int
	nLeft  int
	ts     []*types.T // types of the left columns, then the right ones
	batch  *types.Batch
	pairs  *types.Batch // all columns of both sides, as input of the join conditions
	lIdx   []uint16
	rIdx   []uint32
	onCols []bool // columns that the join conditions refer to
	stats  *NodeStats
	// lastL[i] is the position in the left batch of row i of the last output. It is nil if the output consists of right rows
	// without a partner.
	lastL []uint16
	// rowBytes is the memory for a row of batch and pairs. rows is the number of rows for which memory is accounted. With
	// hundreds of joins, these batches can need more memory than the stored rows.
	rowBytes int64
	rows     int
}

// valueBytes is the approximate memory for a value in a batch.
const valueBytes = 8

func newJoinOutput(r *run, n plan.PhysNode, kind plan.JoinKind, left, right []*types.T, on []expr.Expr, out []int) *joinOutput {
	j := &joinOutput{r: r, kind: kind, on: on, out: out, nLeft: len(left), stats: r.stat(n)}
	j.ts = slices.Concat(left, right)
	ts := make([]*types.T, len(out))
	for i, c := range out {
		ts[i] = j.ts[c]
	}
	j.batch = newBatch(ts)
	if len(on) > 0 {
		j.pairs = newBatch(j.ts)
		j.onCols = columnsOf(on, len(j.ts))
		for _, used := range j.onCols {
			if used {
				j.rowBytes += valueBytes
			}
		}
	}
	j.rowBytes += int64(len(out)) * valueBytes
	return j
}

// reserve accounts for batches with n rows. The operator's Close calls unreserve.
func (j *joinOutput) reserve(n int) error {
	if n <= j.rows {
		return nil
	}
	if err := j.r.c.Mem.Grow(int64(n-j.rows) * j.rowBytes); err != nil {
		return err
	}
	j.rows = n
	return nil
}

func (j *joinOutput) unreserve() {
	j.r.c.Mem.Shrink(int64(j.rows) * j.rowBytes)
	j.rows = 0
}

// columnsOf marks the columns that expressions refer to. A subquery may refer to all of them.
func columnsOf(es []expr.Expr, n int) []bool {
	cols := make([]bool, n)
	for _, e := range es {
		expr.Walk(e, func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.ColumnRef:
				cols[e.Ordinal] = true
			case *expr.Subquery:
				for i := range cols {
					cols[i] = true
				}
			}
			return true
		})
	}
	return cols
}

// gatherLeft copies the values of src at the positions in idx to dst, in that order.
func gatherLeft(dst, src *types.Vec, idx []uint16) {
	dst.Init(src.T)
	dst.Resize(len(idx))
	switch src.T.Family {
	case types.FamInt, types.FamBool:
		for i, k := range idx {
			dst.Ints[i] = src.Ints[k]
		}
		if src.HasNulls {
			for i, k := range idx {
				if src.Nulls.Get(int(k)) {
					dst.SetNull(i)
				}
			}
		}
	default:
		for i, k := range idx {
			dst.CopyFrom(i, src, int(k))
		}
	}
}

func fillNull(dst *types.Vec, t *types.T, n int) {
	dst.Init(t)
	dst.Resize(n)
	for i := range n {
		dst.SetNull(i)
	}
}

// test evaluates the join conditions on the collected pairs. It returns the positions of the pairs that satisfy them.
func (j *joinOutput) test(left *types.Batch, right *rowStore) ([]uint16, error) {
	p := j.pairs
	p.N, p.Sel = len(j.lIdx), nil
	for c := range j.ts {
		if !j.onCols[c] {
			continue
		}
		if c < j.nLeft {
			gatherLeft(p.Cols[c], left.Cols[c], j.lIdx)
		} else {
			right.gather(p.Cols[c:c+1], []int{c - j.nLeft}, j.rIdx)
		}
	}
	if err := filterBatch(j.r.ec, j.on, p); err != nil {
		return nil, err
	}
	if p.Sel == nil {
		p.Sel = append(p.SelBuffer(), expr.Selected(nil, p.N)...)
	}
	if j.stats != nil {
		j.stats.Unjoined += int64(p.N - len(p.Sel))
	}
	return p.Sel, nil
}

// emit returns the output batch of the pairs (lIdx, rIdx).
func (j *joinOutput) emit(left *types.Batch, right *rowStore, lIdx []uint16, rIdx []uint32) *types.Batch {
	b := j.batch
	b.N, b.Sel, j.lastL = len(lIdx), nil, lIdx
	for o, c := range j.out {
		if c < j.nLeft {
			gatherLeft(b.Cols[o], left.Cols[c], lIdx)
		} else {
			right.gather(b.Cols[o:o+1], []int{c - j.nLeft}, rIdx)
		}
	}
	return b
}

// emitLeft returns a batch of left rows without a partner.
func (j *joinOutput) emitLeft(left *types.Batch, lIdx []uint16) *types.Batch {
	b := j.batch
	b.N, b.Sel, j.lastL = len(lIdx), nil, lIdx
	for o, c := range j.out {
		if c < j.nLeft {
			gatherLeft(b.Cols[o], left.Cols[c], lIdx)
		} else {
			fillNull(b.Cols[o], j.ts[c], len(lIdx))
		}
	}
	return b
}

// emitRight returns a batch of right rows without a partner.
func (j *joinOutput) emitRight(right *rowStore, rIdx []uint32) *types.Batch {
	b := j.batch
	b.N, b.Sel, j.lastL = len(rIdx), nil, nil
	for o, c := range j.out {
		if c < j.nLeft {
			fillNull(b.Cols[o], j.ts[c], len(rIdx))
		} else {
			right.gather(b.Cols[o:o+1], []int{c - j.nLeft}, rIdx)
		}
	}
	return b
}

// joinState joins left batches with a store of right rows. The join operators collect candidate pairs. joinState applies the join
// conditions and the kind of the join.
type joinState struct {
	*joinOutput
	right *rowStore
	left  *types.Batch
	// matched has a bit for each position of the left batch.
	matched types.Bitmap
	// For full joins, used marks the right rows that have a partner. The others are returned at the end, and tail is the next row
	// to check for this.
	used []bool
	tail int
	// k is the next selected left row.
	k     int
	keepL []uint16
	keepR []uint32
	// An outer join keeps the order of the left side, so a row without a partner is returned in its place. complete is the number
	// of selected left rows that have no more pairs. queueL and queueR hold the pairs that are still to be returned.
	complete int
	queueL   []uint16
	queueR   []uint32
}

// noPartner represents the missing right row in a pair of an outer join.
const noPartner = math.MaxUint32

// begin starts with a left batch.
func (s *joinState) begin(b *types.Batch) {
	s.left, s.k, s.complete = b, 0, 0
	s.matched = types.Bitmap{}
}

// restart prepares for a new run of the join.
func (s *joinState) restart() {
	s.left, s.tail = nil, 0
	s.lIdx, s.rIdx, s.queueL, s.queueR = s.lIdx[:0], s.rIdx[:0], nil, nil
}

// finishLeft returns the remaining output of a left batch whose candidates have all been collected. The caller must call it until
// it has set left to nil.
func (s *joinState) finishLeft() (*types.Batch, error) {
	if n := s.left.Len(); s.complete < n || len(s.lIdx) > 0 {
		if out, err := s.flush(n); out != nil || err != nil {
			return out, err
		}
	}
	out := s.leftovers()
	s.left = nil
	return out, nil
}

// onlyLeft reports whether the join is a semi or anti join. It then needs at most one partner of each left row.
func (s *joinState) onlyLeft() bool { return s.kind == plan.SemiJoin || s.kind == plan.AntiJoin }

// outer reports whether the result includes left rows without a partner.
func (s *joinState) outer() bool { return s.kind == plan.LeftJoin || s.kind == plan.FullJoin }

// drain returns the next batch of queued pairs, or nil if there are none.
func (s *joinState) drain() *types.Batch {
	n := min(len(s.queueL), types.BatchSize)
	if n == 0 {
		return nil
	}
	b := s.emit(s.left, s.right, s.queueL[:n], s.queueR[:n])
	s.queueL, s.queueR = s.queueL[n:], s.queueR[n:]
	return b
}

// queuePairs queues the pairs of an outer join in the order of the left rows. It includes those of the first n left rows that have no
// partner.
func (s *joinState) queuePairs(lIdx []uint16, rIdx []uint32, n int) {
	s.queueL, s.queueR = s.queueL[:0], s.queueR[:0]
	p := 0
	for ; s.complete < n; s.complete++ {
		i := uint16(s.left.RowAt(s.complete))
		if p == len(lIdx) || lIdx[p] != i {
			if !s.matched.Get(int(i)) {
				s.queueL, s.queueR = append(s.queueL, i), append(s.queueR, noPartner)
			}
			continue
		}
		for p < len(lIdx) && lIdx[p] == i {
			s.queueL, s.queueR = append(s.queueL, i), append(s.queueR, rIdx[p])
			p++
		}
	}
	s.queueL, s.queueR = append(s.queueL, lIdx[p:]...), append(s.queueR, rIdx[p:]...)
}

// flush turns the collected pairs into an output batch. It returns nil if there is nothing to return. All candidates of the first
// n left rows must have been collected.
func (s *joinState) flush(n int) (*types.Batch, error) {
	if len(s.lIdx) == 0 && !s.outer() {
		return nil, nil
	}
	if err := s.r.canceled(); err != nil {
		return nil, err // many successive pairs may fail the condition
	}
	if err := s.reserve(len(s.lIdx)); err != nil {
		return nil, err
	}
	lIdx, rIdx := s.lIdx, s.rIdx
	if len(s.on) > 0 && len(lIdx) > 0 {
		sel, err := s.test(s.left, s.right)
		if err != nil {
			return nil, err
		}
		s.keepL, s.keepR = s.keepL[:0], s.keepR[:0]
		for _, p := range sel {
			s.keepL = append(s.keepL, lIdx[p])
			s.keepR = append(s.keepR, rIdx[p])
		}
		lIdx, rIdx = s.keepL, s.keepR
	}
	for _, l := range lIdx {
		s.matched.Set(int(l))
	}
	if s.used != nil {
		for _, r := range rIdx {
			s.used[r] = true
		}
	}
	if s.outer() {
		s.queuePairs(lIdx, rIdx, n)
		s.lIdx, s.rIdx = s.lIdx[:0], s.rIdx[:0]
		return s.drain(), nil
	}
	s.lIdx, s.rIdx = s.lIdx[:0], s.rIdx[:0]
	if len(lIdx) == 0 || s.onlyLeft() {
		return nil, nil
	}
	return s.emit(s.left, s.right, lIdx, rIdx), nil
}

// leftovers returns the result rows of a semi or anti join when all candidates of the left batch have been tested. These are the
// left rows with a partner for a semi join, and those without one for an anti join.
func (s *joinState) leftovers() *types.Batch {
	if !s.onlyLeft() {
		return nil
	}
	want := s.kind == plan.SemiJoin
	s.keepL = s.keepL[:0]
	for k, n := 0, s.left.Len(); k < n; k++ {
		i := s.left.RowAt(k)
		if s.matched.Get(i) == want {
			s.keepL = append(s.keepL, uint16(i))
		}
	}
	if len(s.keepL) == 0 {
		return nil
	}
	return s.emitLeft(s.left, s.keepL)
}

// unusedRight returns the next right rows of a full join that have no partner, or nil at the end. All left rows must have been
// joined.
func (s *joinState) unusedRight() *types.Batch {
	if s.kind != plan.FullJoin {
		return nil
	}
	s.rIdx = s.rIdx[:0]
	for ; s.tail < len(s.used) && !s.right.fillsBatch(s.rIdx); s.tail++ {
		if !s.used[s.tail] {
			s.rIdx = append(s.rIdx, uint32(s.tail))
		}
	}
	if len(s.rIdx) == 0 {
		return nil
	}
	return s.emitRight(s.right, s.rIdx)
}

// hashJoinOp builds a hash table of the right side and probes it with the left side.
type hashJoinOp struct {
	joinState
	n         *plan.PHashJoin
	leftOp    operator
	rightOp   operator
	table     *hashTable
	built     bool
	rightNull bool // a right key is NULL (for NOT IN)
	hashes    []uint64
	keys      []*types.Vec
	owned     uint64
	chain     uint32 // next candidate of the current left row
	inRow     bool
	leftEnd   bool
	anyRight  bool
	// level is the number of times that the input has been partitioned. If the right side does not fit in memory, spilled runs
	// the join. Otherwise it is nil.
	level   int
	spilled *spilledJoin
}

func newHashJoin(r *run, n *plan.PHashJoin, left, right operator) *hashJoinOp {
	h := &hashJoinOp{n: n, leftOp: left, rightOp: right}
	h.joinState.joinOutput = newJoinOutput(r, n, n.Kind, n.Left.Phys().Types(), n.Right.Phys().Types(), n.On, n.Out)
	h.keys = make([]*types.Vec, len(n.LeftKeys))
	return h
}

func (h *hashJoinOp) Open() error {
	h.reset()
	h.restart()
	h.built, h.leftEnd = false, false
	return h.leftOp.Open()
}

func (h *hashJoinOp) reset() {
	if h.left != nil {
		h.releaseKeys()
	}
	h.right.reset()
	h.right = nil
	if h.spilled != nil {
		h.spilled.close()
		h.spilled = nil
	}
	h.table, h.used = nil, nil
	h.rightNull, h.anyRight = false, false
}

func (h *hashJoinOp) releaseKeys() {
	returnAll(h.r.ec, h.keys, h.owned)
	h.owned = 0
}

func (h *hashJoinOp) Close() {
	h.unreserve()
	h.reset()
	h.leftOp.Close()
	h.rightOp.Close()
}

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
	h.right = h.r.newStore(ts)
	h.table = newHashTable(h.right, keyCols)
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
		owned, err := evalAll(h.r.ec, extra, b, cols[width:])
		if err != nil {
			return err
		}
		for i, c := range keyCols {
			keys[i] = cols[c]
		}
		if !keepNull && dropNullKeys(b, keys) {
			h.rightNull = true
		}
		h.hashes = hashVecs(keys, b, h.hashes)
		if h.spilled != nil {
			err = h.spilled.addRight(cols[:width], b, h.hashes)
		} else {
			err = h.right.addVecs(cols, b)
		}
		if err == nil && h.spilled == nil {
			for k, n := 0, b.Len(); k < n && err == nil; k++ {
				err = h.table.link(h.hashes[b.RowAt(k)])
			}
		}
		returnAll(h.r.ec, cols[width:], owned)
		if err == nil && h.spilled == nil && h.right.held > h.r.workMemBytes() && h.level < maxSpillLevel {
			err = h.spill(width)
		}
		if err != nil {
			return err
		}
		if err := h.r.canceled(); err != nil {
			return err
		}
	}
	h.measure()
	if h.kind == plan.FullJoin {
		h.used = make([]bool, h.right.len())
	}
	return nil
}

// dropNullKeys deselects the rows with a NULL in their keys, which match nothing. It reports whether there were any.
func dropNullKeys(b *types.Batch, keys []*types.Vec) bool {
	if !slices.ContainsFunc(keys, func(v *types.Vec) bool { return v.HasNulls }) {
		return false
	}
	found := false
	sel := b.SelBuffer()
rows:
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		for _, v := range keys {
			if v.IsNull(i) {
				found = true
				continue rows
			}
		}
		sel = append(sel, uint16(i))
	}
	b.Sel = sel
	return found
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
	if h.right.len() == 0 && (h.kind == plan.InnerJoin || h.kind == plan.SemiJoin) {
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
		if err := h.r.canceled(); err != nil {
			return nil, err
		}
	}
	return h.unusedRight(), nil
}

// begin starts with a left batch.
func (h *hashJoinOp) begin(b *types.Batch) error {
	owned, err := evalAll(h.r.ec, h.n.LeftKeys, b, h.keys)
	if err != nil {
		return err
	}
	h.owned = owned
	if h.n.NullAware && h.anyRight {
		// NULL IN (...) and NULL NOT IN (...) are both NULL if the list is not empty.
		dropNullKeys(b, h.keys)
	}
	h.hashes = hashVecs(h.keys, b, h.hashes)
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
			h.chain, h.inRow = h.table.first(h.hashes[i]), true
			for _, v := range h.keys {
				if v.HasNulls && v.Nulls.Get(i) {
					h.chain = noRow
				}
			}
		}
		for h.chain != noRow {
			r := h.chain - 1
			h.chain = h.table.next[r]
			if !h.table.match(r, h.hashes[i], h.keys, i) {
				continue
			}
			if single {
				h.matched.Set(i)
				h.chain = noRow
				break
			}
			h.lIdx, h.rIdx = append(h.lIdx, uint16(i)), append(h.rIdx, r)
			if len(h.lIdx) == types.BatchSize {
				out, err := h.flush(h.k)
				if out != nil || err != nil {
					return out, err
				}
				if first && h.matched.Get(i) {
					h.chain = noRow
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

// nestLoopOp joins each left row with all right rows.
type nestLoopOp struct {
	joinState
	n               *plan.PNestLoop
	leftOp, rightOp operator
	built           bool
	rNext           int
	leftEnd         bool
	row             types.Row
	// running is set if the store holds the rows of a lateral right side for the current left row.
	running   bool
	rehearsal *rehearsal
}

func newNestLoop(r *run, n *plan.PNestLoop, left, right operator) *nestLoopOp {
	l := &nestLoopOp{n: n, leftOp: left, rightOp: right}
	l.joinState.joinOutput = newJoinOutput(r, n, n.Kind, n.Left.Phys().Types(), n.Right.Phys().Types(), n.On, n.Out)
	if n.Lateral {
		l.rehearsal = lateralRehearsal(r, n.Right)
	}
	return l
}

func (l *nestLoopOp) Open() error {
	l.right.reset()
	l.right = nil
	l.restart()
	l.built, l.leftEnd, l.used, l.running = false, false, nil, false
	return l.leftOp.Open()
}

func (l *nestLoopOp) Close() {
	l.unreserve()
	l.right.reset()
	l.leftOp.Close()
	l.rightOp.Close()
}

// fill reads the right side into the store.
func (l *nestLoopOp) fill() error {
	if l.right == nil {
		l.right = newPagedStore(l.r, l.n.Right.Phys().Types())
	} else {
		l.right.reset()
	}
	if err := l.rightOp.Open(); err != nil {
		return err
	}
	return l.right.addAll(l.rightOp)
}

// fillFor runs a lateral right side for the left row at position i.
func (l *nestLoopOp) fillFor(i int) error {
	l.row = l.left.ReadRow(l.row[:0], i)
	ec := l.r.ec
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
			l.used = make([]bool, l.right.len())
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
			if err := l.rehearsal.prepare(b); err != nil {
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
		for l.rNext < l.right.len() {
			l.lIdx, l.rIdx = append(l.lIdx, uint16(i)), append(l.rIdx, uint32(l.rNext))
			l.rNext++
			if l.right.fillsBatch(l.rIdx) {
				out, err := l.flush(l.k)
				if err == nil {
					err = l.r.canceled()
				}
				if out != nil || err != nil {
					return out, err
				}
				if first && l.matched.Get(i) {
					l.rNext = l.right.len()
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
