package exec

import (
	"math"
	"sort"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// windowOp computes window functions. Its input is sorted by partition and order. It holds one partition at a time, and
// reads it only as far as the functions need it.
type windowOp struct {
	run.NoHints
	r      *run.State
	in     run.Operator
	n      *plan.PWindow
	funcs  []*windowFunc
	out    *types.Batch
	idx    []uint32
	cols   []int
	inTs   []*types.T
	added  types.Batch
	groups []int // first row of each peer group, for GROUPS frames
	windowRun
}

// windowRun is the state of one run.
type windowRun struct {
	part *run.RowStore
	b    *types.Batch // the current input batch
	k    int
	eof  bool
	next int // next row of the partition to return
	// complete is set once part has all rows of the partition. added has the rows that read has added last.
	complete bool
	// The rows peerStart to peerEnd-1 are the peers of the current row. peerEnd is outdated unless it is greater than row.
	row, peerStart, peerEnd int
}

// windowFunc is one function with its frame in the current partition.
type windowFunc struct {
	w      *windowOp
	n      *plan.PWindowFunc
	eval   expr.WindowEval
	state  expr.AggState
	args   *run.RowStore // evaluated arguments for all rows of the partition
	argT   []*types.T
	row    int
	offset [2]types.Datum
	// The frame consists of the rows start to end-1 without the excluded ones.
	start, end         int
	framed             bool // whether needFrame has run for the current row
	exclStart, exclEnd int
	tieRow             int // with EXCLUDE TIES, the current row, which is not excluded; otherwise -1
	// For incremental aggregation: the state contains the rows aggStart to aggEnd-1.
	aggStart, aggEnd int
	// suffixes[i] is the partial state of the i+1 rows before aggStart (slidingframe.go).
	suffixes [][]byte
	filter   []bool
	inRange  *rangeFrame
}

func newWindow(r *run.State, in run.Operator, n *plan.PWindow) *windowOp {
	w := &windowOp{r: r, in: in, n: n, out: run.NewBatch(n.Types()), inTs: n.Input.Phys().Types()}
	w.cols = run.Ordinals(len(w.inTs))
	for i := range n.Funcs {
		f := &n.Funcs[i]
		w.funcs = append(w.funcs, &windowFunc{w: w, n: f, argT: run.AppendTypes(nil, f.Call.Call.Args)})
	}
	return w
}

func (w *windowOp) Open() error {
	w.reset()
	w.windowRun = windowRun{}
	for _, f := range w.funcs {
		for i, e := range f.n.Offset {
			if e == nil {
				continue
			}
			d, err := e.Eval(w.r.Eval, nil)
			if err != nil {
				return err
			}
			which := [...]string{"starting", "ending"}[i]
			if d.IsNull() {
				return sqlstate.New(sqlstate.NullValueNotAllowed, "frame %s offset must not be null", which)
			}
			if f.n.Frame.Mode != uint8(ast.FrameRange) && d.Int() < 0 {
				return sqlstate.New(sqlstate.InvalidPrecedingFollowing, "frame %s offset must not be negative", which)
			}
			f.offset[i] = d
		}
		if f.n.Frame.Mode == uint8(ast.FrameRange) && (f.n.Offset[0] != nil || f.n.Offset[1] != nil) {
			var err error
			if f.inRange, err = newRangeFrame(w, f); err != nil {
				return err
			}
		}
	}
	return w.in.Open()
}

func (w *windowOp) reset() {
	w.part.Reset()
	for _, f := range w.funcs {
		f.args.Reset()
	}
}

func (w *windowOp) Close() {
	w.reset()
	w.windowRun = windowRun{}
	for _, f := range w.funcs {
		*f = windowFunc{w: w, n: f.n, argT: f.argT}
	}
	w.in.Close()
}

func (w *windowOp) Want(d run.Demand) { w.in.Want(run.Demand{All: d.All}) }

func (w *windowOp) Next() (_ *types.Batch, err error) {
	defer run.RecoverAbort(&err) // see rowsUpTo
	for w.part == nil || !w.has(w.next) {
		ok, err := w.partition()
		if !ok || err != nil {
			return nil, err
		}
	}
	w.idx = w.idx[:0]
	for i := w.next; i < w.part.Len() && !w.part.FillsBatch(w.idx); i++ {
		w.idx = append(w.idx, uint32(i))
	}
	n := len(w.idx)
	w.out.Reset()
	w.part.Gather(w.out.Cols[:len(w.cols)], w.cols, w.idx)
	var copied int64
	for i := range n {
		w.moveTo(w.next + i)
		for x, f := range w.funcs {
			d, err := f.value(w.next + i)
			if err != nil {
				return nil, err
			}
			if err := w.r.RoomForCopy(&copied, d.Size()); err != nil {
				return nil, err
			}
			w.out.Cols[len(w.cols)+x].AppendCopy(d)
		}
		if i&255 == 255 {
			if err := w.r.Canceled(); err != nil {
				return nil, err
			}
		}
	}
	w.next += n
	w.out.N, w.out.Sel = n, nil
	return w.out, nil
}

// partition begins the next partition. It returns false at the end of the input.
func (w *windowOp) partition() (bool, error) {
	w.reset()
	w.part, w.next, w.complete = run.NewPagedStore(w.r, w.inTs), 0, false
	w.peerStart, w.peerEnd, w.groups = 0, 0, nil
	for _, f := range w.funcs {
		f.begin()
	}
	for w.part.Len() == 0 && !w.complete {
		if err := w.read(); err != nil {
			return false, err
		}
	}
	return w.part.Len() > 0, nil
}

// read adds the rows of one input batch to the current partition, as far as they belong to it.
func (w *windowOp) read() error {
	if w.b == nil && !w.eof {
		b, err := w.in.Next()
		if err != nil {
			return err
		}
		w.b, w.k, w.eof = b, 0, b == nil
	}
	if w.eof {
		w.complete = true
		return nil
	}
	from := w.k
	for w.k < w.b.Len() && w.samePartition(from) {
		w.k++
	}
	if w.k > from {
		w.added.Cols, w.added.N, w.added.Sel = w.b.Cols, w.b.N, w.b.Sel
		run.SliceBatch(&w.added, from, w.k)
		if err := w.part.Add(&w.added); err != nil {
			return err
		}
		for _, f := range w.funcs {
			if err := f.add(&w.added); err != nil {
				return err
			}
		}
	}
	w.complete = w.k < w.b.Len()
	if !w.complete {
		w.b = nil
	}
	return w.r.Canceled()
}

// rowsUpTo reads until the partition has n rows or is complete. It returns the lesser of n and its number of rows. It aborts if the
// input fails.
func (w *windowOp) rowsUpTo(n int) int {
	for w.part.Len() < n && !w.complete {
		if err := w.read(); err != nil {
			run.Abort(err)
		}
	}
	return min(n, w.part.Len())
}

// has reports whether the partition has the row i.
func (w *windowOp) has(i int) bool { return w.rowsUpTo(i+1) > i }

// size returns the number of rows in the partition.
func (w *windowOp) size() int { return w.rowsUpTo(math.MaxInt) }

// samePartition reports whether row w.k of the batch belongs to the current partition. It compares the row with the first one in
// the store or, if the store is empty, with the row at position start of the batch.
func (w *windowOp) samePartition(start int) bool {
	i := w.b.RowAt(w.k)
	cols, j := w.b.Cols, w.b.RowAt(start)
	if w.part.Len() > 0 {
		c, k := w.part.At(0)
		cols, j = c.Cols, k
	}
	for _, p := range w.n.Partition {
		if !run.VecEqual(w.b.Cols[p], i, cols[p], j) {
			return false
		}
	}
	return true
}

func (w *windowOp) samePeer(i, j int) bool {
	a, x := w.part.At(i)
	b, y := w.part.At(j)
	return run.ArePeers(a.Cols, x, b.Cols, y, w.n.OrderBy)
}

// moveTo makes i the current row. It must be called for the rows in order.
func (w *windowOp) moveTo(i int) {
	w.row = i
	if i == w.peerEnd || i > w.peerEnd && !w.samePeer(i-1, i) {
		w.peerStart = i
	}
}

// endOfPeers returns the row after the last peer of the current row.
func (w *windowOp) endOfPeers() int {
	if w.peerEnd <= w.row {
		w.peerEnd = w.row + 1
		for w.has(w.peerEnd) && w.samePeer(w.row, w.peerEnd) {
			w.peerEnd++
		}
	}
	return w.peerEnd
}

// groupStarts returns the first row of each peer group, followed by the end of the partition.
func (w *windowOp) groupStarts() []int {
	if w.groups == nil {
		for i := range w.size() {
			if i == 0 || !w.samePeer(i-1, i) {
				w.groups = append(w.groups, i)
			}
		}
		w.groups = append(w.groups, w.part.Len())
	}
	return w.groups
}

// begin starts a partition.
func (f *windowFunc) begin() {
	call := f.n.Call.Call
	f.args = run.NewPagedStore(f.w.r, f.argT)
	f.filter = f.filter[:0]
	f.aggStart, f.aggEnd, f.suffixes = 0, 0, nil
	if call.Fn.Kind == expr.WindowFunction {
		f.eval = call.Fn.Window(call)
		f.eval.Begin()
		return
	}
	f.state = call.Fn.Agg(call)
	f.state.Grow(1)
}

// add evaluates the arguments for further rows of the partition.
func (f *windowFunc) add(b *types.Batch) error {
	ec := f.w.r.Eval
	if args := f.n.Call.Call.Args; len(args) > 0 {
		vecs := make([]*types.Vec, len(args))
		owned, err := run.EvalAll(ec, args, b, vecs)
		if err != nil {
			return err
		}
		err = f.args.AddVecs(vecs, b)
		run.ReturnAll(ec, vecs, owned)
		if err != nil {
			return err
		}
	}
	if f.n.Call.Filter == nil {
		return nil
	}
	v, owned, err := expr.EvalVec(ec, f.n.Call.Filter, b)
	if err != nil {
		return err
	}
	for k := range b.Len() {
		i := b.RowAt(k)
		f.filter = append(f.filter, !v.IsNull(i) && v.Ints[i] != 0)
	}
	if owned {
		ec.ReturnVec(v)
	}
	return nil
}

// value computes the function for a row.
func (f *windowFunc) value(row int) (types.Datum, error) {
	f.row, f.framed = row, false
	if f.eval != nil {
		return f.eval.Eval(f.w.r.Eval, f)
	}
	if err := f.setFrame(); err != nil {
		return types.Null, err
	}
	return f.aggregate()
}

// needFrame computes the frame when a window function first asks for it. Most functions never do, so they need not wait for its rows.
func (f *windowFunc) needFrame() {
	if f.framed {
		return
	}
	f.framed = true
	if err := f.setFrame(); err != nil {
		run.Abort(err)
	}
}

// aggregate computes an aggregate over the frame. If the frame has only grown since the previous row, it adds only the new rows.
// A moving state also follows the start of the frame.
func (f *windowFunc) aggregate() (types.Datum, error) {
	args := make([]types.Datum, len(f.argT))
	if err := f.retreat(args); err != nil {
		return types.Null, err
	}
	if err := f.slide(args); err != nil {
		return types.Null, err
	}
	if f.start > f.aggStart || f.start < f.aggStart-len(f.suffixes) || f.end < f.aggEnd || f.exclStart < f.exclEnd {
		f.state.Reset(0)
		f.aggStart, f.aggEnd, f.suffixes = f.start, f.start, nil
	}
	for ; f.aggEnd < f.end; f.aggEnd++ {
		if err := f.addRow(f.aggEnd, args); err != nil {
			return types.Null, err
		}
	}
	if f.exclStart < f.exclEnd {
		f.aggStart = -1 // the state lacks the excluded rows, so compute the next row from the start
	}
	if f.start < f.aggStart {
		return f.resultWithSuffix()
	}
	return f.state.Result(f.w.r.Eval, 0)
}

// addRow adds a row of the frame to the state. args is room for its arguments.
func (f *windowFunc) addRow(i int, args []types.Datum) error {
	if f.excluded(i) || f.n.Call.Filter != nil && !f.filter[i] {
		return nil
	}
	for a := range args {
		args[a] = f.args.Get(i, a)
	}
	return f.state.Add(f.w.r.Eval, 0, args)
}

// retreat removes the rows before the frame from a moving state, as far as it can. args is room for the arguments of a row.
func (f *windowFunc) retreat(args []types.Datum) error {
	state, ok := f.state.(expr.MovingState)
	if !ok || f.aggStart < 0 || f.aggEnd <= f.start {
		return nil
	}
	for ; f.aggStart < f.start; f.aggStart++ {
		if f.n.Call.Filter != nil && !f.filter[f.aggStart] {
			continue
		}
		for a := range args {
			args[a] = f.args.Get(f.aggStart, a)
		}
		if ok, err := state.Remove(f.w.r.Eval, 0, args); !ok {
			return err
		}
	}
	return nil
}

func (f *windowFunc) excluded(i int) bool {
	return i >= f.exclStart && i < f.exclEnd && i != f.tieRow
}

// setFrame computes the frame of the current row.
func (f *windowFunc) setFrame() error {
	w := f.w
	fr := f.n.Frame
	var err error
	switch ast.BoundKind(fr.Start) {
	case ast.UnboundedPreceding:
		f.start = 0
	case ast.CurrentRow:
		f.start = f.row
		if fr.Mode != uint8(ast.FrameRows) {
			f.start = w.peerStart
		}
	default:
		if f.start, err = f.bound(0, ast.BoundKind(fr.Start) == ast.OffsetPreceding, true); err != nil {
			return err
		}
	}
	switch ast.BoundKind(fr.End) {
	case ast.UnboundedFollowing:
		f.end = w.size()
	case ast.CurrentRow:
		f.end = f.row + 1
		if fr.Mode != uint8(ast.FrameRows) {
			f.end = w.endOfPeers()
		}
	default:
		if f.end, err = f.bound(1, ast.BoundKind(fr.End) == ast.OffsetPreceding, false); err != nil {
			return err
		}
	}
	f.end = max(f.end, f.start)
	f.exclStart, f.exclEnd, f.tieRow = 0, 0, -1
	switch ast.FrameExclusion(fr.Exclude) {
	case ast.ExcludeCurrentRow:
		f.exclStart, f.exclEnd = f.row, f.row+1
	case ast.ExcludeGroup:
		f.exclStart, f.exclEnd = w.peerStart, w.endOfPeers()
	case ast.ExcludeTies:
		f.exclStart, f.exclEnd, f.tieRow = w.peerStart, w.endOfPeers(), f.row
	}
	return nil
}

// bound returns a frame bound with an offset. For the start this is the first row of the frame, for the end the row after the
// last.
func (f *windowFunc) bound(which int, preceding, start bool) (int, error) {
	switch ast.FrameMode(f.n.Frame.Mode) {
	case ast.FrameRows:
		off := min(f.offset[which].Int(), math.MaxInt/2)
		if preceding {
			off = -off
		}
		pos := int64(f.row) + off
		if !start {
			pos++
		}
		return f.w.rowsUpTo(int(max(pos, 0))), nil
	case ast.FrameGroups:
		starts := f.w.groupStarts()
		g := sort.SearchInts(starts, f.row+1) - 1
		off := int(min(f.offset[which].Int(), int64(len(starts))))
		if preceding {
			g -= off
		} else {
			g += off
		}
		if !start {
			g++
		}
		return starts[min(max(g, 0), len(starts)-1)], nil
	}
	return f.inRange.bound(f, which, preceding, start)
}

// Rows implements expr.WindowFrame.
func (f *windowFunc) Rows() int { return f.w.size() }

// Has implements expr.WindowFrame.
func (f *windowFunc) Has(row int64) bool { return row >= 0 && f.w.has(int(row)) }

// Row implements expr.WindowFrame.
func (f *windowFunc) Row() int { return f.row }

// Arg implements expr.WindowFrame.
func (f *windowFunc) Arg(_ *expr.EvalContext, arg, row int) (types.Datum, error) {
	return f.args.Get(row, arg), nil
}

// Peers implements expr.WindowFrame.
func (f *windowFunc) Peers() (start, end int) { return f.w.peerStart, f.w.endOfPeers() }

// FrameLen implements expr.WindowFrame.
func (f *windowFunc) FrameLen() int {
	f.needFrame()
	n := f.end - f.start
	lo, hi := max(f.start, f.exclStart), min(f.end, f.exclEnd)
	if lo < hi {
		n -= hi - lo
		if f.tieRow >= lo && f.tieRow < hi {
			n++
		}
	}
	return n
}

// FrameRow implements expr.WindowFrame.
func (f *windowFunc) FrameRow(i int) int {
	f.needFrame()
	if f.exclStart >= f.exclEnd {
		return f.start + i
	}
	for r := f.start; r < f.end; r++ {
		if f.excluded(r) {
			continue
		}
		if i == 0 {
			return r
		}
		i--
	}
	return -1
}

// rangeFrame finds the bounds of RANGE frames with an offset. Such a frame contains the rows whose key differs from that of the
// current row by at most the offset.
type rangeFrame struct {
	key plan.POrder
	// plus[0] and plus[1] compute the start and end of the frame from the row (key, offset), as key + offset or key - offset.
	// compared converts a key to the type of these results. All are nil for integers and floats.
	plus     [2]expr.Expr
	compared expr.Expr
}

func newRangeFrame(w *windowOp, f *windowFunc) (*rangeFrame, error) {
	if len(w.n.OrderBy) != 1 {
		return nil, run.InternalError("RANGE frame without a single sort key")
	}
	rf := &rangeFrame{key: w.n.OrderBy[0]}
	kt := w.inTs[rf.key.Ord]
	if f := kt.Family; kt.Category == types.CatNumeric && (f == types.FamInt || f == types.FamFloat) {
		return rf, nil
	}
	if w.n.RangeArith == nil {
		return nil, sqlstate.Unsupported("RANGE with an offset for type %s", kt)
	}
	rf.compared = w.n.RangeArith[2]
	for i, bound := range []uint8{f.n.Frame.Start, f.n.Frame.End} {
		rf.plus[i] = w.n.RangeArith[1]
		if (ast.BoundKind(bound) == ast.OffsetPreceding) != rf.key.Desc {
			rf.plus[i] = w.n.RangeArith[0]
		}
	}
	return rf, nil
}

func (rf *rangeFrame) bound(f *windowFunc, which int, preceding, start bool) (int, error) {
	w := f.w
	n := w.size()
	cur := w.part.Get(f.row, rf.key.Ord)
	if cur.IsNull() {
		// The frame of a NULL consists of all NULLs, which are its peers.
		if start {
			return w.peerStart, nil
		}
		return w.endOfPeers(), nil
	}
	if invalidDistance(f.offset[which]) {
		return 0, sqlstate.New(sqlstate.InvalidPrecedingFollowing, "invalid preceding or following size in window function")
	}
	minus := preceding != rf.key.Desc
	everything, err := rf.cancelsInfinity(f, cur, which, minus)
	limit, beyond := cur, 0
	if err == nil && !everything {
		limit, beyond, err = rf.limit(f, cur, which, minus)
	}
	if err != nil {
		return 0, err
	}
	// The rows without NULL are contiguous and sorted. Find the first one with key >= limit (start) or key > limit (end).
	lo, hi := 0, n
	for lo < hi && w.part.Get(lo, rf.key.Ord).IsNull() {
		lo++
	}
	for hi > lo && w.part.Get(hi-1, rf.key.Ord).IsNull() {
		hi--
	}
	everything = everything || isNaN(limit) && !isNaN(cur) // infinity minus infinity: the frame has no bound on this side, but excludes NaN
	return lo + sort.Search(hi-lo, func(i int) bool {
		c := -beyond
		if c == 0 {
			key := w.part.Get(lo+i, rf.key.Ord)
			if rf.compared != nil && err == nil {
				key, err = rf.compared.Eval(w.r.Eval, types.Row{key})
			}
			if err != nil {
				return true
			}
			c = types.Compare(key, limit)
			if everything && !isNaN(key) {
				c = 0
			} else if everything {
				c = 1
			}
		}
		if rf.key.Desc {
			c = -c
		}
		if start {
			return c >= 0
		}
		return c > 0
	}), err
}

// cancelsInfinity reports whether the offset is an infinite interval that leads away from an infinite key. Their sum is undefined.
func (rf *rangeFrame) cancelsInfinity(f *windowFunc, cur types.Datum, which int, minus bool) (bool, error) {
	if !isInfiniteInterval(f.offset[which]) || cur.Family() == types.FamTimeTZ {
		return false, nil
	}
	key, err := rf.compared.Eval(f.w.r.Eval, types.Row{cur})
	if err != nil {
		return false, err
	}
	var sign int
	if key.Family() == types.FamInterval {
		sign = key.Interval().Infinity()
	} else {
		sign = types.InfinityOf(key.Int())
	}
	return sign != 0 && (sign > 0) == minus, nil
}

func isInfiniteInterval(d types.Datum) bool {
	return d.Family() == types.FamInterval && !d.Interval().IsFinite()
}

// invalidDistance reports whether an offset is negative or NaN.
func invalidDistance(offset types.Datum) bool {
	switch offset.Family() {
	case types.FamInt:
		return offset.Int() < 0
	case types.FamFloat:
		return isNaN(offset) || offset.Float() < 0
	case types.FamNumeric:
		return isNaN(offset) || offset.Numeric().Sign() < 0
	case types.FamInterval:
		return types.Compare(offset, types.NewInterval(types.Interval{})) < 0
	}
	return false
}

func isNaN(d types.Datum) bool {
	switch d.Family() {
	case types.FamFloat:
		return math.IsNaN(d.Float())
	case types.FamNumeric:
		return d.Numeric().IsNaN()
	}
	return false
}

// limit returns the key of the current row plus or minus the offset. beyond is 1 or -1 if the result is greater or smaller than
// all values of the type, and otherwise 0.
func (rf *rangeFrame) limit(f *windowFunc, cur types.Datum, which int, minus bool) (limit types.Datum, beyond int, err error) {
	off := f.offset[which]
	if cur.Family() == types.FamTimeTZ && isInfiniteInterval(off) {
		if minus {
			return types.Null, -1, nil
		}
		return types.Null, 1, nil
	}
	if rf.plus[which] != nil {
		limit, err = rf.plus[which].Eval(f.w.r.Eval, types.Row{cur, off})
		return limit, 0, err
	}
	if cur.Family() == types.FamFloat {
		if minus {
			return types.NewFloat(cur.Float() - off.Float()), 0, nil
		}
		return types.NewFloat(cur.Float() + off.Float()), 0, nil
	}
	x, d := cur.Int(), off.Int()
	switch {
	case minus && x < math.MinInt64+d:
		return types.Null, -1, nil
	case minus:
		return types.NewInt(x - d), 0, nil
	case x > math.MaxInt64-d:
		return types.Null, 1, nil
	}
	return types.NewInt(x + d), 0, nil
}
