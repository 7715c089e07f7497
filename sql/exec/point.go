package exec

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Point is the compiled form of a statement on one row by primary key. CompilePoint precomputes everything that does not depend
// on the parameters. A Point is immutable and shared. The state of an execution is in a PointState.
//
// A point statement is one of
//
//	SELECT expressions FROM t WHERE pk = ... [AND conditions] [FOR UPDATE]
//	INSERT INTO t VALUES (one row)            without ON CONFLICT
//	UPDATE t SET ... WHERE pk = ...           that does not change unique keys
//	DELETE FROM t WHERE pk = ...
//
// with or without RETURNING, and without subqueries.
type Point struct {
	plan  *plan.Physical
	table *catalog.Table
	codec *rowenc.Codec
	// prefix is the key prefix of the primary index. key holds the expressions of its columns.
	prefix []byte
	key    []expr.Expr
	lock   txn.Locking
	xmin   bool // the statement needs the system column xmin of the row

	// For SELECT: scan has the columns to read and the conditions on them. project is the select list, or nil for the columns
	// themselves.
	scan    *plan.PTableScan
	dec     *rowenc.Decoder
	decPos  []int // for each column of the scan, its position in the decoder, or -1 for a hidden column
	project []expr.Expr

	write *plan.TableWrite
	// set computes the new row. The volatile values of an INSERT come last, so that an invalid value uses up no sequence numbers.
	set   []plan.Computed
	event catalog.TriggerType
}

// PointState holds the reusable memory for executions of one Point in one session. The zero value is ready to use.
type PointState struct {
	r      execution
	write  *write.SingleRow
	key    []byte
	keys   [1][]byte
	batch  *types.Batch
	out    *types.Batch
	in     types.Row
	memory []byte
	xmin   uint32
}

// CompilePoint returns the compiled form of a plan, or nil if it is not a point statement.
func CompilePoint(p *plan.Physical) *Point {
	if p.Subqueries > 0 || len(p.CTEs) > 0 || p.AsOf != nil || p.Failure != nil {
		return nil
	}
	pt := &Point{plan: p}
	if !pt.setRoot(p.Root) {
		return nil
	}
	return pt
}

// setRoot fills in pt, and reports whether the plan is that of a point statement. The other set methods do the same for a part.
func (pt *Point) setRoot(root plan.PhysNode) bool {
	switch n := root.(type) {
	case *plan.PTableScan:
		return pt.setScan(n)
	case *plan.PProject:
		if l, ok := n.Input.(*plan.PLockRows); ok {
			return pt.setLockRows(n.Exprs, l)
		}
		pt.project = n.Exprs
		s, ok := n.Input.(*plan.PTableScan)
		return ok && pt.setScan(s)
	case *plan.PInsert:
		return pt.setInsert(n)
	case *plan.PUpdate:
		pt.event, pt.set = catalog.TriggerUpdate, n.Set
		return n.Parts == nil && !n.KeyChanged && pt.setLocked(n.Input) && pt.setTable(&n.TableWrite)
	case *plan.PDelete:
		pt.event = catalog.TriggerDelete
		return n.Parts == nil && pt.setLocked(n.Input) && pt.setTable(&n.TableWrite)
	}
	return false
}

func (pt *Point) setScan(s *plan.PTableScan) bool {
	b := s.Bounds
	if b == nil || b.Ctid || s.Index != &s.Table.Primary || !s.SingleKey() {
		return false
	}
	for _, k := range b.Prefix {
		pt.key = append(pt.key, k.Values[0])
	}
	pt.scan, pt.table = s, s.Table
	pt.codec = rowenc.Of(s.Table)
	pt.prefix = keys.IndexPrefix(nil, uint32(s.Table.ID), s.Index.ID)
	if s.Lock != nil {
		pt.lock = run.LockingRead(s.Lock)
	}
	var ords []int
	for _, o := range s.Ords {
		if o < 0 {
			pt.decPos = append(pt.decPos, -1)
			pt.xmin = pt.xmin || o == plan.XminOrd
			continue
		}
		pt.decPos = append(pt.decPos, len(ords))
		ords = append(ords, o)
	}
	pt.dec = pt.codec.NewDecoder(s.Index, ords)
	return true
}

// setLockRows handles a SELECT FOR UPDATE that has other conditions in addition to the one on the key.
func (pt *Point) setLockRows(exprs []expr.Expr, l *plan.PLockRows) bool {
	in := l.Input
	if p, ok := in.(*plan.PProject); ok {
		out := make([]expr.Expr, len(exprs))
		for i, e := range exprs {
			ref, ok := e.(*expr.ColumnRef)
			if !ok {
				return false
			}
			out[i] = p.Exprs[ref.Ordinal]
		}
		exprs, in = out, p.Input
	}
	pt.project = exprs
	return !slices.ContainsFunc(exprs, expr.MayWrite.In) && pt.setLockedScan(in, l) // a call could change the row before its lock
}

// setLocked handles the rows of an UPDATE or DELETE.
func (pt *Point) setLocked(in plan.PhysNode) bool {
	if l, ok := in.(*plan.PLockRows); ok {
		return pt.setLockedScan(l.Input, l)
	}
	s, ok := in.(*plan.PTableScan)
	return ok && pt.setScan(s)
}

// setLockedScan handles a scan whose rows l locks if they satisfy all conditions. The conditions are evaluated twice, so they
// must not be volatile.
func (pt *Point) setLockedScan(in plan.PhysNode, l *plan.PLockRows) bool {
	s, ok := in.(*plan.PTableScan)
	if !ok || len(l.Targets) > 1 || l.Targets[0].Strength == kv.LockKeyShare || slices.ContainsFunc(s.Filter, expr.Immovable.In) || !pt.setScan(s) {
		return false
	}
	pt.lock = run.LockingRead(&l.Targets[0].RowLock)
	return true
}

func (pt *Point) setTable(w *plan.TableWrite) bool {
	if len(w.Table.Triggers) > 0 || w.Table.Partitioned() {
		return false
	}
	if slices.ContainsFunc(w.Returning, expr.ReadsTables.In) || w.ViewChecks != nil {
		return false // the queries of their functions must not see the write
	}
	pt.write, pt.table = w, w.Table
	pt.codec = rowenc.Of(w.Table)
	return true
}

func (pt *Point) setInsert(n *plan.PInsert) bool {
	v, ok := n.Input.(*plan.PValues)
	if !ok || len(v.Rows) != 1 || n.Conflict != nil {
		return false
	}
	pt.event = catalog.TriggerInsert
	if !pt.setTable(&n.TableWrite) {
		return false
	}
	early := 0
	for ord, c := range n.From {
		if c < 0 {
			continue
		}
		if value := (plan.Computed{Ord: ord, Expr: v.Rows[0][c]}); expr.Has(value.Expr, expr.Immovable) {
			pt.set = append(pt.set, value)
		} else {
			pt.set = slices.Insert(pt.set, early, value)
			early++
		}
	}
	return true
}

// ReadsAfterWrite reports whether the statement may read at its snapshot, or wait for a row, after it has written. It can then start
// over only with a savepoint. The checks of foreign keys do not count, because they read the newest rows.
func (pt *Point) ReadsAfterWrite() bool {
	w := pt.write
	return pt.plan.CallsMayWrite || w != nil && (pt.plan.Traits.Any(expr.ReadsSnapshot) ||
		pt.event == catalog.TriggerDelete && len(w.Table.Inbound)+len(w.Above) > 0 || len(w.Exclusions) > 0)
}

// Run executes the statement and returns the number of rows returned or changed. It passes the rows to sink, which may be nil if
// the statement returns none.
func (pt *Point) Run(ctx context.Context, st *PointState, c *Context, sink Sink) (_ int64, err error) {
	r := &st.r
	r.start(ctx, c, pt.plan)
	r.ChooseMark(false)
	defer r.CloseMark()
	defer r.Leave(r.Enter())
	defer run.RecoverAbort(&err)
	if pt.write != nil {
		return pt.runWrite(st, sink)
	}
	return pt.runSelect(st, sink)
}

// makeKey evaluates the primary key. ok is false if no row can have this key.
func (pt *Point) makeKey(st *PointState) (ok bool, err error) {
	st.key = append(st.key[:0], pt.prefix...)
	x := &pt.table.Primary
	for i, e := range pt.key {
		d, err := e.Eval(st.r.Eval, nil)
		if err != nil {
			return false, err
		}
		if d.IsNull() || run.OutOfRange(x.Columns[i].Type, pt.table, x.Columns[i].Num, d) != 0 {
			return false, nil
		}
		if st.key, err = pt.codec.AppendKeyColumn(st.key, x, i, d); err != nil {
			return false, err
		}
	}
	return true, nil
}

// read reads the row. It returns nil if the row does not exist.
func (pt *Point) read(st *PointState, lock txn.Locking) ([]byte, error) {
	ok, err := pt.makeKey(st)
	if !ok || err != nil {
		return nil, err
	}
	var value []byte
	if pt.xmin {
		value, err = pt.readVersion(st, lock)
		ok = value != nil
	} else {
		value, ok, err = st.r.AtSnapshot().Get(st.r.Ctx, st.key, lock)
	}
	read := stats.Index{Table: pt.table.ID, Index: pt.table.Primary.ID}
	if !ok || err != nil {
		st.r.Changes.Scan(read, false, 1, 0)
		return nil, err
	}
	st.r.Changes.Scan(read, false, 1, 1)
	return value, nil
}

// readVersion is like read, and also computes the xmin of the row.
func (pt *Point) readVersion(st *PointState, lock txn.Locking) ([]byte, error) {
	var version hlc.Timestamp
	found := false
	st.keys[0] = st.key
	err := st.r.AtSnapshot().GetMany(st.r.Ctx, st.keys[:], lock, func(_ int, value []byte, ts hlc.Timestamp) error {
		found, version = value != nil, ts
		st.memory = longbytes.Append(st.memory[:0], value)
		return nil
	})
	if err != nil || !found {
		return nil, err
	}
	st.xmin, err = st.r.Xmin(&run.TableCodec{Codec: pt.codec}, st.key, st.memory, version)
	return st.memory, err
}

func (pt *Point) runSelect(st *PointState, sink Sink) (int64, error) {
	if pt.lock.Strength != kv.LockNone && len(pt.scan.Filter) > 0 {
		// Lock the row only if it satisfies the conditions. They are tested again under the lock.
		if ok, err := pt.readRow(st, txn.Locking{}); !ok || err != nil {
			return 0, err
		}
	}
	if ok, err := pt.readRow(st, pt.lock); !ok || err != nil {
		return 0, err
	}
	b := st.batch
	if pt.project == nil {
		return 1, sink.Rows(b)
	}
	out := st.out
	out.N, out.Sel = 1, nil
	for i, e := range pt.project {
		if ref, ok := e.(*expr.ColumnRef); ok {
			out.Cols[i] = b.Cols[ref.Ordinal]
			continue
		}
		if err := e.EvalBatch(st.r.Eval, b, out.Cols[i]); err != nil {
			return 0, err
		}
	}
	return 1, sink.Rows(out)
}

// readRow reads the row into the batch of the scan. It reports whether the row exists and satisfies the conditions.
func (pt *Point) readRow(st *PointState, lock txn.Locking) (bool, error) {
	value, err := pt.read(st, lock)
	if value == nil || err != nil {
		return false, err
	}
	if rowenc.HasReferences(value) {
		value = bytes.Clone(value) // it is valid only until the next request
	}
	if err := pt.decode(st, value); err != nil {
		return false, err
	}
	if st.batch == nil {
		st.batch = run.NewBatch(pt.scan.Types())
		if pt.project != nil {
			st.out = run.NewBatch(pt.plan.Root.Phys().Types())
		}
	}
	b := st.batch
	b.N, b.Sel = 1, nil
	for i, v := range b.Cols {
		v.Reset()
		v.Resize(1)
		v.Set(0, st.in[i])
	}
	if err := run.FilterBatch(st.r.Eval, pt.scan.Filter, b); err != nil {
		return false, err
	}
	return b.Len() > 0, nil
}

// decode sets st.in to the row that a scan would have returned.
func (pt *Point) decode(st *PointState, value []byte) (err error) {
	st.in = run.SizedRow(st.in, len(pt.scan.Ords))
	for i, ord := range pt.scan.Ords {
		switch {
		case ord >= 0:
			if st.in[i], err = pt.dec.Datum(pt.decPos[i], st.key, value); err != nil {
				return err
			}
		case ord == plan.XminOrd:
			st.in[i] = types.NewInt(int64(st.xmin))
		case ord != plan.RowValueOrd: // SingleRow gets it directly
			st.in[i] = (&run.TableCodec{Codec: pt.codec}).Hidden(ord, st.key)
		}
	}
	return st.r.LoadValues(st.in, run.All)
}

// lockRow locks and decodes the row to change. It returns false if there is none, or if it does not satisfy the conditions. As in
// PostgreSQL, such a row is neither locked nor waited for.
func (pt *Point) lockRow(st *PointState) (bool, error) {
	lock := pt.lock
	lock.Early = !pt.xmin && st.r.writes.ReadEarly()
	if len(pt.scan.Filter) > 0 {
		if ok, err := pt.readOld(st, txn.Locking{Early: lock.Early}); !ok || err != nil {
			return false, err
		}
	}
	return pt.readOld(st, lock)
}

// readOld reads the row into st.memory and st.in. It reports whether the row exists and satisfies the conditions.
func (pt *Point) readOld(st *PointState, lock txn.Locking) (bool, error) {
	value, err := pt.read(st, lock)
	if value == nil || err != nil {
		return false, err
	}
	if lock == (txn.Locking{Early: true}) && rowenc.HasReferences(value) {
		return pt.readOld(st, txn.Locking{}) // the large values of an old version may be gone in the snapshot
	}
	st.memory = longbytes.Append(st.memory[:0], value) // value is valid only until the next request
	if err := pt.decode(st, st.memory); err != nil {
		return false, err
	}
	return run.AllTrue(st.r.Eval, pt.scan.Filter, st.in)
}

// runWrite changes the row.
func (pt *Point) runWrite(st *PointState, sink Sink) (int64, error) {
	if st.write == nil {
		st.write = write.NewSingleRow(&st.r.writes, pt.write, pt.event, pt.set)
	}
	if err := st.write.Start(); err != nil {
		return 0, err
	}
	if pt.event != catalog.TriggerInsert {
		if ok, err := pt.lockRow(st); !ok || err != nil {
			return 0, st.write.Skip(err)
		}
	}
	n, returned, err := st.write.Change(st.key, st.memory, st.in)
	if returned == nil || sink == nil || err != nil {
		return n, err
	}
	return n, sink.Rows(returned)
}
