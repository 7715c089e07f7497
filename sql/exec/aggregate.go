package exec

import (
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// aggOp groups and aggregates rows. Plain and hashed aggregation read the whole input first. Sorted aggregation returns a group
// when the next one begins.
type aggOp struct {
	run.NoHints
	r        *run.State
	in       run.Operator
	n        *plan.PAggregate
	aggs     []*aggregator
	keyTs    []*types.T
	outKeys  int        // number of keys that are part of the output
	setID    *types.Vec // mask of the keys that are not in the grouping set, for GROUPING
	setNo    *types.Vec // number of the grouping set, used as a key because a set may occur twice
	nullKeys []*types.Vec
	vecs     []*types.Vec // keys of the current batch
	groups   []uint32     // group numbers by position in the batch
	hashes   []uint64
	out      *types.Batch
	sel      []uint16
	// Hashed aggregation beyond work_mem (spill_aggregate.go).
	spill   *aggSpill
	waiting []waitingPart
	pending []uint32
	aggRun
}

// aggRun is the state of one run.
type aggRun struct {
	table *run.HashTable
	n1    int // number of groups
	next  int
	done  bool
	// State of sorted aggregation.
	cur    int // number of the current group, -1 if none
	curKey *run.RowStore
	eof    bool
}

// aggregator is one aggregate function with its states.
type aggregator struct {
	n     *plan.AggCall
	state expr.AggState
	args  []*types.Vec
	// seen holds the distinct arguments of each group, for DISTINCT. Once it is full, further arguments go to rows, and sorting
	// removes their duplicates.
	seen   *run.HashTable
	full   bool
	hashes []uint64
	// rows buffers the input that must be sorted. Its columns are the group, the sort keys, the arguments and plan.AggCall.Keys.
	rows *run.RowStore
	// runs has the sorted rows that have exceeded work_mem. counts has their numbers by group, for an expr.CountedState.
	runs   []*spillRun
	counts map[int]int
	size   int64
}

func newAgg(r *run.State, in run.Operator, n *plan.PAggregate) *aggOp {
	a := &aggOp{r: r, in: in, n: n, out: run.NewBatch(n.Types()), keyTs: run.AppendTypes(nil, n.Keys)}
	if n.GroupingID {
		a.keyTs = append(a.keyTs, types.Int8)
	}
	a.outKeys = len(a.keyTs)
	if n.Sets != nil {
		a.keyTs = append(a.keyTs, types.Int8)
	}
	for i := range n.Aggs {
		a.aggs = append(a.aggs, &aggregator{n: &n.Aggs[i]})
	}
	return a
}

func (a *aggOp) Open() error {
	a.Reset()
	a.closeParts()
	a.begin()
	if a.n.Strategy != plan.AggSorted {
		a.in.Want(run.AllRows)
	}
	return a.in.Open()
}

// begin creates empty states.
func (a *aggOp) begin() {
	a.aggRun = aggRun{cur: -1}
	for _, g := range a.aggs {
		g.state = g.n.Call.Fn.Agg(g.n.Call)
		if g.n.Distinct {
			ts := run.AppendTypes([]*types.T{types.Int8}, g.n.DistinctKeys())
			g.seen = run.NewKeyTable(a.r.NewStore(ts))
		}
		if len(g.n.OrderBy) > 0 {
			g.rows = a.newBuffer(g)
		}
	}
}

func (a *aggOp) Reset() {
	a.table.Release()
	a.curKey.Reset()
	a.table, a.curKey, a.n1 = nil, nil, 0
	for _, g := range a.aggs {
		g.seen.Release()
		g.rows.Reset()
		a.r.Mem.Shrink(g.size)
		g.closeRuns()
		g.seen, g.full, g.rows, g.state, g.size = nil, false, nil, nil, 0
	}
}

func (a *aggOp) Close() {
	a.Reset()
	a.closeParts()
	a.in.Close()
}

func (a *aggOp) Want(d run.Demand) {
	if a.n.Strategy == plan.AggSorted {
		a.in.Want(run.Demand{All: d.All})
	}
}

func (a *aggOp) Node() *plan.PAggregate { return a.n }

func (a *aggOp) Next() (*types.Batch, error) {
	for {
		b, err := a.emit()
		if b == nil || err != nil {
			return nil, err
		}
		if err := run.FilterBatch(a.r.Eval, a.n.Having, b); err != nil {
			return nil, err
		}
		if b.Len() > 0 {
			return b, nil
		}
	}
}

func (a *aggOp) emit() (*types.Batch, error) {
	if a.n.Strategy == plan.AggSorted {
		return a.emitSorted()
	}
	if !a.done {
		a.done = true
		if err := a.consume(a.in); err != nil {
			return nil, err
		}
	}
	n := min(a.n1-a.next, types.BatchSize)
	if n <= 0 {
		if more, err := a.nextPart(); !more || err != nil {
			return nil, err
		}
		return a.emit()
	}
	a.out.Reset()
	for c := range a.outKeys {
		dst := a.out.Cols[a.keyColumn(c)]
		dst.Resize(n)
		for i := range n {
			chunk, k := a.table.Store.At(a.next + i)
			dst.CopyFrom(i, chunk.Cols[c], k)
		}
	}
	if err := a.results(a.next, n); err != nil {
		return nil, err
	}
	a.out.N = n
	a.next += n
	return a.out, nil
}

// keyColumn returns the output position of key c. The grouping ID comes last.
func (a *aggOp) keyColumn(c int) int {
	if c < len(a.n.Keys) {
		return c
	}
	return len(a.n.Keys) + len(a.aggs)
}

// results fills the aggregates' columns for the groups from to from+n-1.
func (a *aggOp) results(from, n int) error {
	for x, g := range a.aggs {
		dst := a.out.Cols[len(a.n.Keys)+x]
		dst.Resize(n)
		for i := range n {
			d, err := g.state.Result(a.r.Eval, from+i)
			if err != nil {
				return err
			}
			dst.Set(i, d)
		}
	}
	return nil
}

// consume aggregates the whole input.
func (a *aggOp) consume(in run.Operator) error {
	if err := a.prepare(); err != nil {
		return err
	}
	for {
		b, err := in.Next()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if err := a.Take(b); err != nil {
			return err
		}
		a.CheckMemory()
		if err := a.r.Canceled(); err != nil {
			return err
		}
	}
	for _, g := range a.aggs {
		if err := a.finishOrdered(g, noGroup); err != nil {
			return err
		}
	}
	return nil
}

// prepare allocates the table of groups. Without keys and grouping sets there is exactly one group.
func (a *aggOp) prepare() error {
	if len(a.n.Keys) == 0 && a.n.Sets == nil {
		a.n1 = 1
		for _, g := range a.aggs {
			g.state.Grow(1)
		}
		return nil
	}
	a.table = run.NewKeyTable(a.r.NewStore(a.keyTs))
	if a.spill == nil {
		return a.emptySets()
	}
	return nil
}

// Take adds a batch to its groups.
func (a *aggOp) Take(b *types.Batch) error {
	if a.table == nil {
		return a.accumulate(b, nil)
	}
	if a.vecs == nil {
		a.vecs = make([]*types.Vec, len(a.n.Keys))
	}
	owned, err := run.EvalAll(a.r.Eval, a.n.Keys, b, a.vecs)
	if err != nil {
		return err
	}
	if a.n.Sets == nil {
		err = a.groupAndAccumulate(a.vecs, b, 0)
	} else {
		err = a.groupSets(a.vecs, b)
	}
	run.ReturnAll(a.r.Eval, a.vecs, owned)
	return err
}

// emptySets creates the group of each empty grouping set, which exists even without input.
func (a *aggOp) emptySets() error {
	for no, s := range a.n.Sets {
		if len(s) > 0 {
			continue
		}
		one := &types.Batch{N: 1}
		vecs := a.setVecs(nil, no, one)
		if err := a.group(vecs, one); err != nil {
			return err
		}
	}
	return nil
}

// setVecs returns the keys of a grouping set. Keys that are not in the set are NULL, and the set's number is an additional key.
func (a *aggOp) setVecs(vecs []*types.Vec, no int, b *types.Batch) []*types.Vec {
	set := a.n.Sets[no]
	if a.nullKeys == nil {
		a.nullKeys = make([]*types.Vec, len(a.n.Keys))
		for i, k := range a.n.Keys {
			a.nullKeys[i] = new(types.Vec)
			run.FillNull(a.nullKeys[i], k.Type(), types.BatchSize)
		}
		a.setID = types.NewVec(types.Int8)
		a.setID.Resize(types.BatchSize)
		a.setNo = types.NewVec(types.Int8)
		a.setNo.Resize(types.BatchSize)
	}
	id := int64(0)
	out := make([]*types.Vec, 0, len(a.keyTs))
	for i := range a.n.Keys {
		if slices.Contains(set, i) {
			out = append(out, vecs[i])
		} else {
			out = append(out, a.nullKeys[i])
			id |= 1 << i
		}
	}
	if a.n.GroupingID {
		for i := range b.N {
			a.setID.Ints[i] = id
		}
		out = append(out, a.setID)
	}
	for i := range b.N {
		a.setNo.Ints[i] = int64(no)
	}
	return append(out, a.setNo)
}

func (a *aggOp) groupSets(vecs []*types.Vec, b *types.Batch) error {
	for no := range a.n.Sets {
		if a.spill != nil && a.spill.set >= 0 && no != a.spill.set {
			continue
		}
		if err := a.r.Canceled(); err != nil { // with thousands of sets, one batch takes seconds
			return err
		}
		if err := a.groupAndAccumulate(a.setVecs(vecs, no, b), b, no); err != nil {
			return err
		}
	}
	return nil
}

// groupAndAccumulate adds the rows of a batch to their groups in one grouping set.
func (a *aggOp) groupAndAccumulate(vecs []*types.Vec, b *types.Batch, set int) error {
	if a.spill != nil && a.spill.on {
		rest, err := a.spillNew(vecs, b, set)
		if err != nil || rest.Len() == 0 {
			return err
		}
		b = rest
	}
	if err := a.group(vecs, b); err != nil {
		return err
	}
	return a.accumulate(b, a.groups)
}

// group finds or creates the group of each row.
func (a *aggOp) group(vecs []*types.Vec, b *types.Batch) error {
	a.hashes, a.groups = run.HashVecs(vecs, b, a.hashes), run.Sized(a.groups, b.N)
	t := a.table
	if len(vecs) == 1 && vecs[0].T.Family == types.FamInt && !vecs[0].HasNulls {
		return a.groupInts(vecs, b)
	}
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		g := t.Find(a.hashes[i], vecs, i)
		if g < 0 {
			var err error
			if g, err = a.newGroup(vecs, b, i); err != nil {
				return err
			}
		}
		a.groups[i] = uint32(g)
	}
	a.grow()
	return nil
}

// groupInts is like group, for a single integer key without NULLs.
func (a *aggOp) groupInts(vecs []*types.Vec, b *types.Batch) error {
	t := a.table
	keys := vecs[0].Ints
rows:
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		h, x := a.hashes[i], keys[i]
		for r := t.First(h); r != run.NoRow; r = t.Next[r-1] {
			if t.Hashes[r-1] != h {
				continue
			}
			v := t.Store.Chunks[(r-1)>>10].Cols[0]
			j := int(r-1) & (types.BatchSize - 1)
			if v.Ints[j] == x && !(v.HasNulls && v.Nulls.Get(j)) {
				a.groups[i] = r - 1
				continue rows
			}
		}
		g, err := a.newGroup(vecs, b, i)
		if err != nil {
			return err
		}
		a.groups[i] = uint32(g)
	}
	a.grow()
	return nil
}

func (a *aggOp) newGroup(vecs []*types.Vec, b *types.Batch, i int) (int, error) {
	a.n1++
	return a.n1 - 1, a.table.Add(a.hashes[i], vecs, b.N, i)
}

func (a *aggOp) grow() {
	for _, g := range a.aggs {
		g.state.Grow(a.n1)
	}
}

// accumulate adds a batch to all aggregates. If groups is nil, all rows belong to one group.
func (a *aggOp) accumulate(b *types.Batch, groups []uint32) error {
	for _, g := range a.aggs {
		if err := a.feed(g, b, groups); err != nil {
			return err
		}
		if err := a.account(g); err != nil {
			return err
		}
	}
	return nil
}

// account updates the accounted size of the states.
func (a *aggOp) account(g *aggregator) error {
	size := g.state.Size()
	if size > g.size {
		if err := a.r.Mem.Grow(size - g.size); err != nil {
			return err
		}
	} else {
		a.r.Mem.Shrink(g.size - size)
	}
	g.size = size
	return nil
}

// Merge adds groups that a leaseholder has computed (scan/remote.go). It returns the number of rows that they aggregate.
func (a *aggOp) Merge(src []byte) (rows int64, err error) {
	grouped, k := binary.Uvarint(src)
	n, m := binary.Uvarint(src[max(k, 0):])
	if k <= 0 || m <= 0 || n > types.BatchSize {
		return 0, run.ErrMalformed
	}
	src = src[k+m:]
	if a.table != nil {
		b := types.NewBatch(a.keyTs)
		for _, v := range b.Cols {
			if src, err = run.ReadVec(src, v, int(n), a.r.Eval.Settings); err != nil {
				return 0, err
			}
		}
		b.N = int(n)
		if err := a.group(b.Cols, b); err != nil {
			return 0, err
		}
	}
	for i := range int(n) {
		to := 0
		if a.table != nil {
			to = int(a.groups[i])
		}
		for _, g := range a.aggs {
			if src, err = g.state.MergePartial(a.r.Eval, to, src); err != nil {
				return 0, err
			}
		}
	}
	for _, g := range a.aggs {
		if err := a.account(g); err != nil {
			return 0, err
		}
	}
	return int64(grouped), nil
}

func (a *aggOp) feed(g *aggregator, b *types.Batch, groups []uint32) error {
	ec := a.r.Eval
	in := b
	if g.n.Filter != nil {
		f := types.Batch{Cols: b.Cols, N: b.N, Sel: b.Sel}
		if f.Sel != nil {
			a.sel = append(a.sel[:0], b.Sel...)
			f.Sel = a.sel
		}
		if err := expr.Filter(ec, g.n.Filter, &f); err != nil {
			return err
		}
		if f.Len() == 0 {
			return nil
		}
		in = &f
	}
	if len(g.args) != len(g.n.Call.Args) {
		g.args = make([]*types.Vec, len(g.n.Call.Args))
	}
	owned, err := run.EvalAll(ec, g.n.Call.Args, in, g.args)
	if err != nil {
		return err
	}
	defer run.ReturnAll(ec, g.args, owned)
	if g.n.Distinct {
		sel, err := a.distinct(g, in, groups)
		if len(sel) == 0 || err != nil {
			return err
		}
		in = &types.Batch{Cols: in.Cols, N: in.N, Sel: sel}
	}
	if g.rows != nil {
		return a.buffer(g, in, groups)
	}
	return g.state.AddBatch(ec, groups, g.args, in.Sel, in.N)
}

// distinct returns the positions of the rows whose arguments are not in g.seen.
func (a *aggOp) distinct(g *aggregator, in *types.Batch, groups []uint32) ([]uint16, error) {
	gv := a.groupColumn(in, groups)
	defer a.r.Eval.ReturnVec(gv)
	vecs := append([]*types.Vec{gv}, g.args...)
	owned, err := run.EvalAll(a.r.Eval, g.n.Keys, in, vecs[1:])
	if err != nil {
		return nil, err
	}
	defer run.ReturnAll(a.r.Eval, vecs[1:], owned)
	g.hashes = run.HashVecs(vecs, in, g.hashes)
	// The table keeps its memory until the aggregate ends. So it stops early if memory is scarce, and leaves room for statements that begin later.
	if g.full = g.full || g.seen.Store.Held > min(a.r.WorkMemBytes(), max(a.r.Mem.Available()/8, memory.SmallShareBytes/8)); !g.full {
		return g.seen.AddNew(g.hashes, vecs, in)
	}
	if g.rows == nil {
		g.rows = a.newBuffer(g)
	}
	seen := func(i uint16) bool { return g.seen.Find(g.hashes[i], vecs, int(i)) >= 0 }
	return slices.DeleteFunc(slices.Clone(expr.Selected(in.Sel, in.N)), seen), nil
}

// groupColumn returns the group of each row in a borrowed vector. If groups is nil, all rows belong to group 0.
func (a *aggOp) groupColumn(in *types.Batch, groups []uint32) *types.Vec {
	gv := a.r.Eval.BorrowVec(types.Int8)
	gv.Resize(in.N)
	for _, i := range expr.Selected(in.Sel, in.N) {
		gv.Ints[i] = 0
		if groups != nil {
			gv.Ints[i] = int64(groups[i])
		}
	}
	return gv
}

// noGroup stands for the current group if there is none.
const noGroup = -1

// splitGroup divides the row numbers of s. members has those of the rows in the given group, and others has the rest. The first
// column of s is the group.
func splitGroup(s *run.RowStore, group int) (others, members []uint32) {
	others = make([]uint32, 0, s.Len())
	for i := range s.Len() {
		if c, k := s.At(i); c.Cols[0].Ints[k] == int64(group) {
			members = append(members, uint32(i))
		} else {
			others = append(others, uint32(i))
		}
	}
	return others, members
}

// onlyRows moves the given rows of s to a new store and empties s.
func onlyRows(s *run.RowStore, rows []uint32) (*run.RowStore, error) {
	if len(rows) == 0 {
		s.Reset()
		return s, nil
	}
	kept, tmp, cols := &run.RowStore{Types: s.Types, Mem: s.Mem}, run.NewBatch(s.Types), run.Ordinals(len(s.Types))
	for part := range slices.Chunk(rows, types.BatchSize) {
		s.Gather(tmp.Cols, cols, part)
		tmp.N = len(part)
		if err := kept.Add(tmp); err != nil {
			kept.Reset()
			return s, err
		}
	}
	s.Reset()
	return kept, nil
}

// forget removes the DISTINCT arguments of all groups except the current one. The other groups have ended, and their numbers are
// reused.
func (g *aggregator) forget(current int) error {
	old := g.seen
	_, rest := splitGroup(old.Store, current)
	store, err := onlyRows(old.Store, rest)
	g.seen = run.NewHashTable(store, old.Keys)
	for _, i := range rest {
		if err == nil {
			err = g.seen.Link(old.Hashes[i])
		}
	}
	return err
}

// sortedGroups is the maximum number of groups that sorted aggregation holds: those that end in one batch, and the current one.
const sortedGroups = types.BatchSize + 1

// emitSorted returns the groups that have ended. The current group keeps its number. The numbers of ended groups are reused.
func (a *aggOp) emitSorted() (*types.Batch, error) {
	if a.eof {
		return nil, nil
	}
	if a.curKey == nil {
		a.curKey = a.r.NewStore(a.keyTs)
		for _, g := range a.aggs {
			g.state.Grow(sortedGroups)
		}
	}
	vecs := make([]*types.Vec, len(a.n.Keys))
	for {
		b, err := a.in.Next()
		if err != nil {
			return nil, err
		}
		a.out.Reset()
		a.pending = a.pending[:0]
		if b == nil {
			a.eof = true
			if a.cur < 0 {
				return nil, nil
			}
			a.emitKey()
			a.pending = append(a.pending, uint32(a.cur))
			return a.emitPending()
		}
		owned, err := run.EvalAll(a.r.Eval, a.n.Keys, b, vecs)
		if err != nil {
			return nil, err
		}
		// Number the groups of the batch.
		last := -1 // position in this batch of the last row of the current group
		free, initial := uint32(0), a.cur
		a.groups = run.Sized(a.groups, b.N)
		for k, n := 0, b.Len(); k < n; k++ {
			i := b.RowAt(k)
			if a.cur >= 0 && a.sameKey(vecs, i, last) {
				a.groups[i] = uint32(a.cur)
				last = i
				continue
			}
			if a.cur >= 0 {
				if last >= 0 {
					for c := range vecs {
						a.out.Cols[c].AppendCopy(vecs[c].Get(last))
					}
				} else {
					a.emitKey()
				}
				a.pending = append(a.pending, uint32(a.cur))
			}
			if int(free) == initial {
				free++
			}
			a.cur = int(free)
			free++
			a.groups[i] = uint32(a.cur)
			last = i
		}
		if err := a.accumulate(b, a.groups); err != nil {
			run.ReturnAll(a.r.Eval, vecs, owned)
			return nil, err
		}
		if last >= 0 {
			a.curKey.Reset()
			one := types.Batch{N: b.N, Sel: []uint16{uint16(last)}}
			err = a.curKey.AddVecs(vecs, &one)
		}
		run.ReturnAll(a.r.Eval, vecs, owned)
		if err != nil {
			return nil, err
		}
		if len(a.pending) > 0 {
			return a.emitPending()
		}
		if err := a.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

// emitKey appends the key of the current group, as saved at the end of the last batch.
func (a *aggOp) emitKey() {
	c, k := a.curKey.At(0)
	for i := range a.n.Keys {
		a.out.Cols[i].AppendCopy(c.Cols[i].Get(k))
	}
}

func (a *aggOp) sameKey(vecs []*types.Vec, i, last int) bool {
	if last >= 0 {
		return run.RowsEqual(vecs, i, vecs, last)
	}
	c, k := a.curKey.At(0)
	return run.RowsEqual(vecs, i, c.Cols, k)
}

func (a *aggOp) emitPending() (*types.Batch, error) {
	current := a.cur
	if a.eof {
		current = noGroup
	}
	for x, g := range a.aggs {
		if err := a.finishOrdered(g, current); err != nil {
			return nil, err
		}
		if g.seen != nil {
			if err := g.forget(current); err != nil {
				return nil, err
			}
		}
		dst := a.out.Cols[len(a.n.Keys)+x]
		for _, p := range a.pending {
			d, err := g.state.Result(a.r.Eval, int(p))
			if err != nil {
				return nil, err
			}
			dst.AppendCopy(d)
			g.state.Reset(int(p))
		}
	}
	a.out.N, a.out.Sel = len(a.pending), nil
	return a.out, nil
}

// Restart implements scan.Grouper.
func (a *aggOp) Restart() error {
	a.Reset()
	a.begin()
	return a.prepare()
}

func (a *aggOp) GroupCount() int { return a.n1 }

func (a *aggOp) AppendGroups(buf []byte, from, n int) []byte {
	if a.table != nil {
		chunk, _ := a.table.Store.At(from)
		for _, v := range chunk.Cols {
			buf = run.AppendVec(buf, v, chunk)
		}
	}
	for g := from; g < from+n; g++ {
		for _, x := range a.aggs {
			buf, _ = x.state.AppendPartial(buf, g)
		}
	}
	return buf
}
