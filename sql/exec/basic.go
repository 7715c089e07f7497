package exec

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// filterOp keeps the rows for which all conditions are true.
type filterOp struct {
	r       *run
	in      operator
	n       *plan.PFilter
	stats   *NodeStats
	rescans rescans
	// rehearsals is nil, or has an element for each condition.
	rehearsals []*rehearsal
	// failure is the error of a row after those that have been returned.
	failure error
}

func (f *filterOp) Open() error {
	f.failure = nil
	if err := f.rescans.open(f.r, f.n); f.rescans.active || err != nil {
		return err
	}
	return f.in.Open()
}

func (f *filterOp) Close() {
	f.rescans.close()
	f.in.Close()
}

// batch returns the next rows that satisfy the conditions, or nil at the end. The batch may be empty.
func (f *filterOp) batch() (*types.Batch, error) {
	if f.failure != nil {
		return nil, f.failure
	}
	if f.rescans.active {
		return f.rescans.stored.next()
	}
	b, err := f.in.Next()
	if err != nil {
		return nil, err
	}
	if b == nil {
		f.rescans.mayFail = false
		return nil, nil
	}
	before := b.Len()
	f.rescans.examined += int64(before)
	for i := 0; i < len(f.n.Conds) && b.Len() > 0; i++ {
		if err := filterRehearsed(f.r.ec, f.n.Conds, f.rehearsals, i, b); err != nil {
			f.failure = err
		}
	}
	if f.stats != nil {
		f.stats.Removed += int64(before - b.Len())
	}
	return b, nil
}

func (f *filterOp) Next() (*types.Batch, error) {
	for {
		b, err := f.batch()
		if b == nil || err != nil {
			return nil, err
		}
		if b.Len() > 0 {
			return b, nil
		}
		if err := f.r.canceled(); err != nil {
			return nil, err
		}
	}
}

// onceOp returns all rows of its input if conditions without columns are true. Otherwise it does not open the input,
// because the conditions may guard against an error in the bounds of a scan.
type onceOp struct {
	r            *run
	in           operator
	conds        []expr.Expr
	tested, pass bool
}

func (o *onceOp) Open() error {
	o.tested = false
	return nil
}

func (o *onceOp) Close() { o.in.Close() }

func (o *onceOp) Next() (*types.Batch, error) {
	if !o.tested {
		o.tested, o.pass = true, false
		if ok, err := allTrue(o.r.ec, o.conds, nil); !ok {
			return nil, err
		}
		if err := o.in.Open(); err != nil {
			return nil, err
		}
		o.pass = true
	}
	if !o.pass {
		return nil, nil
	}
	return o.in.Next()
}

// filterBatch narrows the selection of b to the rows for which all conditions are true.
func filterBatch(ec *expr.EvalContext, conds []expr.Expr, b *types.Batch) error {
	for _, c := range conds {
		if b.Len() == 0 {
			return nil
		}
		if err := expr.Filter(ec, c, b); err != nil {
			return err
		}
	}
	return nil
}

// projectOp evaluates expressions. Columns that are passed on unchanged are shared with the input.
type projectOp struct {
	r     *run
	in    operator
	exprs []expr.Expr
	out   types.Batch
	own   []*types.Vec
	// effects says that the expressions have side effects. rowByRow says that several calls have them.
	effects, rowByRow bool
	// rowsMax is the number of rows that the reader still needs. It is set only if there are effects. 0 means no limit.
	rowsMax int64
	row     types.Row
	// grows is set if the expressions may produce long values. The input batch is then evaluated in pieces of at most pieceRows
	// rows. pending is the input batch if it has further pieces, and next is the first row of the next piece.
	grows     bool
	pieceRows int
	pending   *types.Batch
	next      int
	view      types.Batch
	rehearsal *rehearsal
	// failure is the error of the row after the last returned one.
	failure error
}

const (
	// projectFirstRows is the number of rows for which values are computed before their size is known.
	projectFirstRows = 32
	// projectBytes is the target size of the values in a batch.
	projectBytes = 4 << 20
)

func newProject(r *run, in operator, exprs []expr.Expr) *projectOp {
	p := &projectOp{r: r, in: in, exprs: exprs, rehearsal: newRehearsal(r, exprs...)}
	p.out.Cols = make([]*types.Vec, len(exprs))
	p.own = make([]*types.Vec, len(exprs))
	if t := expr.TraitsOf(exprs...); t.Any(r.plan.Effects()) {
		p.effects, p.rowByRow = true, t.Any(expr.OrdersEffects)
	}
	for i, e := range exprs {
		if _, ok := e.(*expr.ColumnRef); !ok {
			p.own[i] = &types.Vec{}
			p.grows = p.grows || mayGrow(e)
		}
	}
	p.pieceRows = projectFirstRows
	return p
}

// mayGrow reports whether the values of an expression may be much longer than its operands.
func mayGrow(e expr.Expr) bool {
	switch e.(type) {
	case *expr.Const, *expr.Param, *expr.OuterRef, *expr.ColumnRef:
		return false
	}
	switch e.Type().Family {
	case types.FamInt, types.FamBool, types.FamFloat, types.FamInterval, types.FamTimeTZ, types.FamInet:
		return false
	}
	return true
}

// computes reports whether one of the expressions is more than a column.
func (p *projectOp) computes() bool {
	return slices.ContainsFunc(p.own, func(v *types.Vec) bool { return v != nil })
}

func (p *projectOp) Open() error {
	p.pending, p.failure = nil, nil
	return p.in.Open()
}

func (p *projectOp) Close() { p.in.Close() }

func (p *projectOp) Next() (*types.Batch, error) {
	if p.failure != nil {
		return nil, p.failure
	}
	b := p.pending
	if b == nil {
		var err error
		if b, err = p.in.Next(); b == nil || err != nil {
			return nil, err
		}
		if p.rowsMax > 0 && int64(b.Len()) > p.rowsMax {
			sliceBatch(b, 0, int(p.rowsMax))
		}
		if err := p.rehearsal.prepare(b); err != nil {
			return nil, err
		}
		p.next = 0
	}
	if !p.grows || b.Len()-p.next <= p.pieceRows && p.next == 0 {
		return p.computeAndLearn(b)
	}
	// The input batch stays valid until all of its rows have been computed.
	to := min(p.next+p.pieceRows, b.Len())
	v := &p.view
	v.Cols, v.N = b.Cols, b.N
	sel := v.SelBuffer()
	for k := p.next; k < to; k++ {
		sel = append(sel, uint16(b.RowAt(k)))
	}
	v.Sel = sel
	p.pending, p.next = b, to
	if to == b.Len() {
		p.pending = nil
	}
	for _, own := range p.own {
		if own != nil {
			clear(own.Bytes) // release the values of the previous rows
		}
	}
	return p.computeAndLearn(v)
}

// computeAndLearn is like compute, and also sets pieceRows by the size of the values.
func (p *projectOp) computeAndLearn(b *types.Batch) (*types.Batch, error) {
	out, err := p.compute(b)
	if err != nil {
		return p.rowsBeforeError(b, err)
	}
	if !p.grows {
		return out, nil
	}
	size, n := 0, b.Len()
	for _, v := range p.own {
		if v == nil || len(v.Bytes) == 0 {
			continue
		}
		for k := range n {
			size += len(v.Bytes[b.RowAt(k)])
		}
	}
	p.pieceRows = min(max(projectBytes/max(size/max(n, 1), 1), 1), types.BatchSize)
	return out, nil
}

// compute evaluates the expressions for the rows of b.
func (p *projectOp) compute(b *types.Batch) (*types.Batch, error) {
	p.out.N, p.out.Sel = b.N, b.Sel
	for i, e := range p.exprs {
		if ref, ok := e.(*expr.ColumnRef); ok {
			p.out.Cols[i] = b.Cols[ref.Ordinal]
		} else {
			p.out.Cols[i] = p.own[i]
		}
	}
	if p.rowByRow {
		_, err := p.eachRow(b)
		return &p.out, err
	}
	for i, e := range p.exprs {
		if p.own[i] == nil {
			continue
		}
		if err := e.EvalBatch(p.r.ec, b, p.own[i]); err != nil {
			return nil, err
		}
	}
	return &p.out, nil
}

// roomForCopy returns an error if there is no memory for n more bytes of a batch or a list of keys, or if the statement is cancelled.
// copied is the size of the earlier parts. These may all be copies of one value, so the input does not limit their size.
func (r *run) roomForCopy(copied *int64, n int64) error {
	before := *copied
	if *copied += n; *copied/types.LargeBytes == before/types.LargeBytes {
		return nil
	}
	return r.ec.CanceledOrNoRoom(*copied)
}

// eachRow evaluates all expressions for one row before it starts the next row. It returns the number of complete rows.
func (p *projectOp) eachRow(b *types.Batch) (int, error) {
	for i, own := range p.own {
		if own != nil {
			own.Init(p.exprs[i].Type())
			own.Resize(b.N)
		}
	}
	var copied int64
	for k := range b.Len() {
		at := b.RowAt(k)
		p.row = b.ReadRow(p.row[:0], at)
		for i, e := range p.exprs {
			if p.own[i] == nil {
				continue
			}
			d, err := e.Eval(p.r.ec, p.row)
			if err != nil {
				return k, err
			}
			if err := p.r.roomForCopy(&copied, d.Size()); err != nil {
				return k, err
			}
			p.own[i].SetCopy(at, d)
		}
	}
	return b.Len(), nil
}

// valuesOp returns the rows of a VALUES list.
type valuesOp struct {
	r    *run
	n    *plan.PValues
	next int
	out  *types.Batch
}

func newValues(r *run, n *plan.PValues) *valuesOp {
	return &valuesOp{r: r, n: n, out: newBatch(n.Types())}
}

// newBatch returns an empty batch whose vectors allocate memory as they are used.
func newBatch(ts []*types.T) *types.Batch {
	b := &types.Batch{Cols: make([]*types.Vec, len(ts))}
	vecs := make([]types.Vec, len(ts))
	for i, t := range ts {
		b.Cols[i] = &vecs[i]
		b.Cols[i].Init(t)
	}
	return b
}

func (v *valuesOp) Open() error { v.next = 0; return nil }
func (v *valuesOp) Close()      {}

func (v *valuesOp) Next() (*types.Batch, error) {
	if v.next >= len(v.n.Rows) {
		return nil, nil
	}
	v.out.Reset()
	size := types.BatchSize
	if v.r.plan.CallsMayWrite {
		size = 1 // functions in a row may read the rows that were inserted before it
	}
	size = min(size, len(v.n.Rows)-v.next)
	for i, col := range v.out.Cols {
		if i != v.n.Together {
			col.Resize(size)
		}
	}
	var copied int64
	for v.out.N < size {
		for i, e := range v.n.Rows[v.next] {
			if i == v.n.Together {
				continue
			}
			d, err := e.Eval(v.r.ec, nil)
			if err != nil {
				return nil, err
			}
			if err := v.r.roomForCopy(&copied, d.Size()); err != nil {
				return nil, err
			}
			v.out.Cols[i].SetCopy(v.out.N, d)
		}
		v.out.N++
		v.next++
	}
	if i := v.n.Together; i >= 0 {
		return v.out, v.n.Rows[0][i].EvalBatch(v.r.ec, v.out, v.out.Cols[i])
	}
	return v.out, nil
}

// limitOp implements LIMIT and OFFSET.
type limitOp struct {
	r             *run
	in            operator
	count, offset expr.Expr
	ties          []plan.POrder
	keepsSkipped  bool
	left, skip    int64
	unlimited     bool
	last          *rowStore // the last row within the limit, for WITH TIES
	tying         bool
	// project is set if the input is a projection that must not compute more rows than are wanted.
	project *projectOp
	// wanted is the number of rows that the reader will certainly take.
	wanted int64
}

func (l *limitOp) Close() {
	l.last.reset()
	l.last = nil
	l.in.Close()
}

func (l *limitOp) Open() error {
	var err error
	l.unlimited = true
	if l.count != nil {
		n, null, e := evalLimit(l.r, l.count, "LIMIT", sqlstate.InvalidRowCountInLimit)
		if e != nil {
			return e
		}
		l.left, l.unlimited = n, null
	}
	l.skip = 0
	if l.offset != nil {
		if l.skip, _, err = evalLimit(l.r, l.offset, "OFFSET", sqlstate.InvalidRowCountInOffset); err != nil {
			return err
		}
	}
	if l.keepsSkipped {
		l.left, l.skip = l.left+min(l.skip, math.MaxInt64-l.left), 0
	}
	l.tying = false
	if err := l.in.Open(); err != nil {
		return err
	}
	if s := rowsAsScanned(l.in); s != nil {
		s.counts.skip, l.skip = l.skip, 0
	}
	return nil
}

// rowsAsScanned returns the scan whose rows correspond one to one to the rows of op, or nil if there is none. Such a scan can
// skip the rows of an OFFSET without decoding them or looking them up.
func rowsAsScanned(op operator) *scanOp {
	switch op := op.(type) {
	case *timedOp:
		return rowsAsScanned(op.op)
	case *projectOp:
		if op.computes() { // evaluation may fail even for a skipped row
			return nil
		}
		return rowsAsScanned(op.in)
	case *scanOp:
		if len(op.actual.Filter) == 0 && op.actual.Lock == nil && !op.unrecorded && !op.searches() {
			return op
		}
	}
	return nil
}

func evalLimit(r *run, e expr.Expr, name string, code sqlstate.Code) (n int64, null bool, err error) {
	d, err := e.Eval(r.ec, nil)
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
		if !l.unlimited && l.left <= 0 && (l.ties == nil || l.last == nil && !l.tying) {
			return nil, nil
		}
		if l.project != nil && !l.unlimited {
			l.project.rowsMax = l.skip + l.left
		}
		wanted := max(l.wanted, 1)
		if !l.unlimited {
			wanted = min(wanted, max(l.left, 1))
		}
		demand{rows: l.skip + min(wanted, math.MaxInt64-l.skip)}.tell(l.in)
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
		if l.ties != nil && !l.unlimited {
			if to, err = l.extend(b, from, to); err != nil {
				return nil, err
			}
		}
		l.left -= int64(to - from)
		if to == from {
			return nil, nil
		}
		sliceBatch(b, from, to)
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
		c, k := l.last.at(0)
		ref, at = c.Cols, k
	}
	for to < n && arePeers(ref, at, b.Cols, b.RowAt(to), l.ties) {
		to++
	}
	l.tying = to == n
	if !l.tying {
		l.last.reset()
		l.last = nil
		l.left = int64(to - from)
		return to, nil
	}
	last := l.r.newStore(typesOf(b.Cols))
	one := types.Batch{Cols: b.Cols, N: b.N, Sel: []uint16{uint16(b.RowAt(n - 1))}}
	if err := last.add(&one); err != nil {
		return 0, err
	}
	l.last.reset()
	l.last = last
	l.left = int64(to - from)
	return to, nil
}

// sliceBatch narrows the selection of b to its selected rows [from, to).
func sliceBatch(b *types.Batch, from, to int) {
	if from == 0 && to == b.Len() {
		return
	}
	if b.Sel != nil {
		b.Sel = b.Sel[from:to]
		return
	}
	sel := b.SelBuffer()
	for i := from; i < to; i++ {
		sel = append(sel, uint16(i))
	}
	b.Sel = sel
}

// distinctOp removes rows whose values in some columns equal those of an earlier row.
type distinctOp struct {
	r      *run
	in     operator
	on     []int
	ts     []*types.T
	sorted bool
	table  *hashTable
	hashes []uint64
	prev   *rowStore

	// Once work_mem is exceeded, rows that are not in the table are written to files by hash. The files are processed one after
	// the other when the input has ended.
	spills  bool
	level   int
	files   parts
	waiting []waitingPart
	part    *spillReader
}

func (d *distinctOp) Open() error {
	d.release()
	d.begin()
	return d.in.Open()
}

// nextPart starts with the next file. It returns false if there is none.
func (d *distinctOp) nextPart() (bool, error) {
	for _, f := range d.files {
		if f != nil {
			d.waiting = append(d.waiting, waitingPart{run: f, level: d.level + 1})
		}
	}
	d.files = parts{}
	if d.part != nil {
		d.part.Close()
		d.part = nil
	}
	if len(d.waiting) == 0 {
		return false, nil
	}
	p := d.waiting[len(d.waiting)-1]
	d.waiting = d.waiting[:len(d.waiting)-1]
	d.table.store.reset()
	d.begin()
	d.level = p.level
	d.part = &spillReader{r: d.r, run: p.run, b: newBatch(d.ts)}
	return true, d.part.Open()
}

// begin creates an empty table.
func (d *distinctOp) begin() {
	d.spills, d.level = false, 0
	ts := make([]*types.T, len(d.on))
	for i, c := range d.on {
		ts[i] = d.ts[c]
	}
	d.table = newKeyTable(d.r.newStore(ts))
}

func (d *distinctOp) release() {
	d.files.close()
	for _, p := range d.waiting {
		p.run.close()
	}
	d.waiting = nil
	if d.part != nil {
		d.part.Close()
		d.part = nil
	}
	d.table.release()
	d.table = nil
	d.prev.reset()
}

func (d *distinctOp) Close() {
	d.release()
	d.in.Close()
}

func (d *distinctOp) Next() (*types.Batch, error) {
	vecs := make([]*types.Vec, len(d.on))
	for {
		in := d.in
		if d.part != nil {
			in = d.part
		}
		b, err := in.Next()
		if err != nil {
			return nil, err
		}
		if b == nil {
			if more, err := d.nextPart(); !more || err != nil {
				return nil, err
			}
			continue
		}
		for i, c := range d.on {
			vecs[i] = b.Cols[c]
		}
		if d.sorted {
			if err := d.adjacent(b, vecs); err != nil {
				return nil, err
			}
			if b.Len() > 0 {
				return b, nil
			}
			continue
		}
		d.hashes = hashVecs(vecs, b, d.hashes)
		n := b.Len()
		kept := make([]uint16, 0, n)
		for k := range n {
			i := b.RowAt(k)
			if d.table.find(d.hashes[i], vecs, i) >= 0 {
				continue
			}
			if d.spills {
				if err := d.files.write(d.r, d.hashes[i], d.level, b.Cols, i); err != nil {
					return nil, err
				}
				continue
			}
			if err := d.table.add(d.hashes[i], vecs, b.N, i); err != nil {
				return nil, err
			}
			kept = append(kept, uint16(i))
		}
		d.spills = d.spills || d.table.store.held > d.r.workMemBytes() && d.level < maxSpillLevel
		if len(kept) == n {
			return b, nil
		}
		if len(kept) > 0 {
			b.Sel = append(b.SelBuffer(), kept...)
			return b, nil
		}
		if err := d.r.canceled(); err != nil {
			return nil, err
		}
	}
}

// adjacent drops the rows that equal the row before them. This removes all duplicates if the input is ordered by the columns.
func (d *distinctOp) adjacent(b *types.Batch, vecs []*types.Vec) error {
	prev, at := vecs, -1
	if d.prev != nil && d.prev.len() > 0 {
		c, k := d.prev.at(0)
		prev, at = c.Cols, k
	}
	kept := make([]uint16, 0, b.Len())
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if at >= 0 && rowsEqual(vecs, i, prev, at) {
			continue
		}
		kept = append(kept, uint16(i))
		prev, at = vecs, i
	}
	b.Sel = append(b.SelBuffer(), kept...)
	if len(kept) == 0 {
		return nil
	}
	if d.prev == nil {
		d.prev = d.r.newStore(typesOf(vecs))
	}
	d.prev.reset()
	last := types.Batch{N: b.N, Sel: kept[len(kept)-1:]}
	return d.prev.addVecs(vecs, &last)
}

// appendOp returns the rows of its inputs one after the other. It implements UNION ALL and scans of partitioned tables.
type appendOp struct {
	r *run
	n *plan.PAppend
	// ins holds the inputs that have been opened so far. A query may need only a few of many partitions.
	ins  []operator
	next int
	open bool
	// skip marks the partitions that the current run does not read.
	skip []bool
}

// input builds input i if necessary, and opens it.
func (a *appendOp) input(i int) (operator, error) {
	if a.ins[i] == nil {
		var err error
		if a.ins[i], err = a.r.build(a.n.Kids()[i]); err != nil {
			return nil, err
		}
	}
	return a.ins[i], a.ins[i].Open()
}

func (a *appendOp) Open() error {
	a.next, a.open = 0, false
	if a.n.Prune == nil {
		return nil
	}
	wanted, err := selectPartitions(a.r.ec, a.n.Prune)
	if err != nil {
		return err
	}
	a.skip = a.skip[:0]
	for _, at := range a.n.Prune.At {
		a.skip = append(a.skip, !wanted[at])
	}
	return nil
}

func (a *appendOp) Close() {
	for _, in := range a.ins {
		if in != nil {
			in.Close()
		}
	}
}

func (a *appendOp) Next() (*types.Batch, error) {
	for a.next < len(a.ins) {
		if a.skip != nil && a.skip[a.next] {
			a.next++
			continue
		}
		if !a.open {
			if _, err := a.input(a.next); err != nil {
				return nil, err
			}
			a.open = true
		}
		b, err := a.ins[a.next].Next()
		if b != nil || err != nil {
			return b, err
		}
		a.next++
		a.open = false
	}
	return nil, nil
}

// setOp implements INTERSECT and EXCEPT. It counts how often each row occurs on both sides.
type setOp struct {
	r           *run
	n           *plan.PSetOp
	left, right operator
	table       *hashTable
	counts      [][2]int64
	started     bool
	next        int
	out         *types.Batch
	hashes      []uint64

	// Once work_mem is exceeded, rows that are not in the table are written to files by hash, separately for the left and the
	// right side. Each pair of files is then processed as a set operation of its own.
	spills bool
	level  int
	files  [2]parts
	rest   []*setOp
}

func (s *setOp) Open() error {
	s.reset()
	s.started, s.next = false, 0
	s.counts = nil
	if err := s.left.Open(); err != nil {
		return err
	}
	return s.right.Open()
}

func (s *setOp) reset() {
	for i := range s.files {
		s.files[i].close()
	}
	for _, o := range s.rest {
		o.Close()
	}
	s.rest, s.spills = nil, false
	s.table.release()
	s.table = nil
}

func (s *setOp) Close() {
	s.reset()
	s.left.Close()
	s.right.Close()
}

func (s *setOp) Next() (*types.Batch, error) {
	if !s.started {
		s.started = true
		ts := s.n.Types()
		s.table = newKeyTable(s.r.newStore(ts))
		s.out = newBatch(ts)
		if err := s.count(s.left, 0); err != nil {
			return nil, err
		}
		if err := s.count(s.right, 1); err != nil {
			return nil, err
		}
	}
	if s.next >= len(s.counts) {
		return s.nextPart()
	}
	s.out.Reset()
	var row types.Row
	for s.next < len(s.counts) && s.out.N < types.BatchSize {
		c := &s.counts[s.next]
		times := int64(0)
		switch {
		case s.n.Kind == plan.Intersect && s.n.All:
			times = min(c[0], c[1])
		case s.n.Kind == plan.Intersect:
			if c[0] > 0 && c[1] > 0 {
				times = 1
			}
		case s.n.All:
			times = max(c[0]-c[1], 0)
		case c[0] > 0 && c[1] == 0:
			times = 1
		}
		row = s.table.store.row(row[:0], s.next)
		for times > 0 && s.out.N < types.BatchSize {
			s.out.AppendRow(row)
			times--
		}
		if times > 0 {
			// The remaining copies of this row are returned in the next batch.
			if s.n.Kind == plan.Intersect {
				c[0], c[1] = times, times
			} else {
				c[0], c[1] = times, 0
			}
			break
		}
		s.next++
	}
	if s.out.N == 0 {
		return s.nextPart()
	}
	return s.out, nil
}

// nextPart returns rows from the spilled pairs of files.
func (s *setOp) nextPart() (*types.Batch, error) {
	for k, l := range s.files[0] {
		if l == nil {
			continue // without left rows the result is empty
		}
		reader := func(run *spillRun) operator {
			return &spillReader{r: s.r, run: run, b: newBatch(s.n.Types())}
		}
		right := s.files[1][k]
		if right == nil {
			var err error
			if right, err = s.r.newSpillRun(partBufferBytes); err != nil {
				return nil, err
			}
		}
		s.rest = append(s.rest, &setOp{r: s.r, n: s.n, left: reader(l), right: reader(right), level: s.level + 1})
		s.files[0][k], s.files[1][k] = nil, nil
	}
	for len(s.rest) > 0 {
		o := s.rest[0]
		if !o.started {
			s.table.release()
			if err := o.Open(); err != nil {
				return nil, err
			}
		}
		b, err := o.Next()
		if b != nil || err != nil {
			return b, err
		}
		o.Close()
		s.rest = s.rest[1:]
	}
	return nil, nil
}

func (s *setOp) count(in operator, side int) error {
	for {
		b, err := in.Next()
		if b == nil || err != nil {
			return err
		}
		s.hashes = hashVecs(b.Cols, b, s.hashes)
		for k, n := 0, b.Len(); k < n; k++ {
			i := b.RowAt(k)
			g := s.table.find(s.hashes[i], b.Cols, i)
			if g < 0 {
				if s.spills {
					if err := s.files[side].write(s.r, s.hashes[i], s.level, b.Cols, i); err != nil {
						return err
					}
					continue
				}
				if side == 1 {
					continue // rows that occur only on the right side are not in the result
				}
				g = len(s.counts)
				if err := s.table.add(s.hashes[i], b.Cols, b.N, i); err != nil {
					return err
				}
				s.counts = append(s.counts, [2]int64{})
			}
			s.counts[g][side]++
		}
		s.spills = s.spills || side == 0 && s.level < maxSpillLevel && s.table.store.held > s.r.workMemBytes()
		if err := s.r.canceled(); err != nil {
			return err
		}
	}
}
