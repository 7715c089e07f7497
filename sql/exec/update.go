package exec

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// targetRows reads the rows that a statement changes. The operators below have already locked them. Usually it reads all rows
// before the first one is changed. If inPlace is set, rows are changed while the scan continues. This is safe because the scan
// cannot encounter changed rows.
type targetRows struct {
	r       *run
	in      operator
	store   *rowStore
	codec   *tableCodec
	old     []int
	rowKey  int
	joined  bool // the input may return a row more than once
	inPlace bool
	// tables holds the partitions that may contain the rows. codec and old then belong to the partition of the current row. If
	// there is only one table, tables is nil.
	tables map[catalog.ID]*targetTable
	xmin   int // position of xmin in the input, -1 if it is not there
	// input is the current input row. target is the row of the target table that it contains.
	input, target types.Row
}

// targetTable is a partition whose rows are changed.
type targetTable struct {
	codec *tableCodec
	old   []int
}

// lockChunk is the number of rows that are locked in one round.
const lockChunk = 512

// each calls fn for every row to be changed, with its input row, table row and key. It calls fn once for each table row, even if
// the row has several join partners. It skips rows that a WITH query of the statement has changed.
func (t *targetRows) each(fn func(in, old types.Row, key []byte) error) error {
	defer t.store.reset()
	for {
		b, err := t.in.Next()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if err := t.store.add(b); err != nil {
			return err
		}
		if t.inPlace {
			if err := t.eachStored(fn); err != nil {
				return err
			}
			t.store.reset()
		}
		if err := t.r.canceled(); err != nil {
			return err
		}
	}
	return t.eachStored(fn)
}

// row makes row i of the store the current one and returns its key. It returns false if an outer join has found no row of the
// target table for row i.
func (t *targetRows) row(i int) ([]byte, bool) {
	t.input = t.store.row(t.input[:0], i)
	if t.input[t.rowKey].IsNull() {
		return nil, false
	}
	key := t.input[t.rowKey].Bytes()
	if t.tables != nil {
		at := t.tables[tableOf(key)]
		t.codec, t.old = at.codec, at.old
	}
	t.target = sizedRow(t.target, len(t.old))
	for ord, c := range t.old {
		if c >= 0 {
			t.target[ord] = t.input[c]
		}
	}
	return key, true
}

// eachStored calls fn for the rows of the store.
func (t *targetRows) eachStored(fn func(in, old types.Row, key []byte) error) error {
	var seen map[string]bool
	if t.joined {
		seen = make(map[string]bool, t.store.len())
	}
	for i := range t.store.len() {
		if key, ok := t.row(i); ok && !seen[string(key)] && !t.r.writes.hasRow(key) {
			if t.joined {
				seen[string(key)] = true
			}
			if err := fn(t.input, t.target, key); err != nil {
				return err
			}
		}
		if i&1023 == 1023 {
			if err := t.r.canceled(); err != nil {
				return err
			}
		}
	}
	return nil
}

// refresh updates the current row to the version that was found when it was locked. It reports whether this is newer than the
// version that was read. If it is, the caller must test the conditions again. fresh is scratch memory for a row.
func (t *targetRows) refresh(key, value []byte, version hlc.Timestamp, fresh types.Row) (newer bool, err error) {
	if err := t.codec.DecodeRow(fresh, key, value); err != nil {
		return false, err
	}
	if t.xmin >= 0 {
		x, err := t.r.xmin(t.codec, key, value, version)
		if err != nil {
			return false, err
		}
		newer = int64(x) != t.input[t.xmin].Int()
		t.input[t.xmin] = types.NewInt(int64(x))
	}
	if !newer && !changed(t.old, t.target, fresh) {
		return false, nil
	}
	for ord, c := range t.old {
		if c >= 0 {
			t.input[c], t.target[ord] = fresh[ord], fresh[ord]
		}
	}
	return true, nil
}

// changed reports whether two versions of a row are not identical. It ignores column i if read[i] is -1. If read is nil, it
// compares all columns.
func changed(read []int, a, b types.Row) bool {
	for ord := range a {
		if (read == nil || read[ord] >= 0) && !types.Identical(a[ord], b[ord]) {
			return true
		}
	}
	return false
}

func allTrue(ec *expr.EvalContext, conds []expr.Expr, row types.Row) (bool, error) {
	for _, c := range conds {
		d, err := c.Eval(ec, row)
		if err != nil || !d.Bool() {
			return false, err
		}
	}
	return true, nil
}

// assign evaluates the expressions of set over the row in, and stores their values in dst.
func assign(ec *expr.EvalContext, dst types.Row, set []plan.Computed, in types.Row) error {
	for _, s := range set {
		if s.Shared != nil {
			d, err := s.Shared.Eval(ec, in)
			if err != nil {
				return err
			}
			in = append(slices.Clip(in), d)
		}
		d, err := s.Expr.Eval(ec, in)
		if err != nil {
			return err
		}
		dst[s.Ord] = d
	}
	return nil
}

// updateOp updates the rows of its input.
type updateOp struct {
	changeOp
	n *plan.PUpdate
	// parts holds the tables in n.Parts by ID. It is nil if there are none.
	parts map[catalog.ID]updateOf
}

// updateOf is a table whose rows are updated, with its plan and writer.
type updateOf struct {
	w *writer
	n *plan.PUpdate
}

func newUpdate(r *run, in operator, n *plan.PUpdate) *updateOp {
	o := &updateOp{n: n, changeOp: changeOp{r: r, in: in, w: r.writer(&n.TableWrite), ret: newReturning(r, n.Returning, n.Types())}}
	if r.readsAfterWrites(n.Set, n.ViewChecks) {
		r.writes.hide = true
	}
	if n.Parts != nil {
		o.parts = make(map[catalog.ID]updateOf, len(n.Parts))
		for _, p := range n.Parts {
			w := r.writer(&p.TableWrite)
			w.noteSetColumns(p.Set)
			o.parts[p.Table.ID] = updateOf{w, p}
		}
	}
	return o
}

// pendingUpdate is an updated row whose new keys must be checked before it is written.
type pendingUpdate struct {
	old, row types.Row
	key      []byte
	// from is the table that contains the row. to is the table for the new version, which may be another partition.
	from, to updateOf
	// returned is the input of RETURNING, if its functions must see the written row.
	returned types.Row
}

// targetTables converts the partitions of a table to the form that targetRows needs.
func targetTables[T any](parts map[catalog.ID]T, of func(T) (*writer, []int)) map[catalog.ID]*targetTable {
	if parts == nil {
		return nil
	}
	out := make(map[catalog.ID]*targetTable, len(parts))
	for id, p := range parts {
		w, old := of(p)
		out[id] = &targetTable{codec: w.codec, old: old}
	}
	return out
}

func (o *updateOp) execute() error {
	if err := o.w.aroundStatement(o.n.Set, catalog.TriggerUpdate); err != nil {
		return err
	}
	t := &targetRows{r: o.r, in: o.in, store: newPagedStore(o.r, o.n.Input.Phys().Types()), codec: o.w.codec,
		old: o.n.Old, rowKey: o.n.RowKey, joined: o.n.Joined, inPlace: o.n.InPlace && !o.r.writes.hide}
	t.tables = targetTables(o.parts, func(p updateOf) (*writer, []int) { return p.w, p.n.Old })
	var full, row types.Row
	var moving []pendingUpdate
	err := t.each(func(in, old types.Row, key []byte) error {
		of := updateOf{o.w, o.n}
		if o.parts != nil {
			of = o.parts[tableOf(key)]
		}
		row = sizedRow(row, len(old))
		copy(row, old)
		if err := assign(o.r.ec, row, of.n.Set, in); err != nil {
			return err
		}
		if ok, err := of.w.beforeRow(catalog.TriggerUpdate, old, row); !ok {
			return err
		}
		to, now := of, row
		if o.parts != nil {
			var err error
			if to, now, err = o.place(of, old, row); now == nil || err != nil {
				return err
			}
		}
		if err := to.w.complete(now, to.n.RowChecks); err != nil {
			return err
		}
		if err := to.w.checkViews(to.n.ViewChecks, now); err != nil {
			return err
		}
		o.affected++
		if o.ret != nil {
			var err error
			was := oldVersion(of.w, &of.n.TableWrite, old, in)
			if full, err = appendReturned(full[:0], in, was, rowVersion{w: to.w, n: &to.n.TableWrite, row: now}); err != nil {
				return err
			}
		}
		if o.n.KeyChanged || to.w != of.w {
			// Write this row later, because the old keys of all rows must be deleted before new ones are written.
			p := pendingUpdate{old: cloneRow(old), row: cloneRow(now), key: bytes.Clone(key), from: of, to: to}
			if o.r.plan.CallsMayWrite {
				p.returned = cloneRow(full)
			} else if err := o.ret.add(to.n.Returning, full); err != nil {
				return err
			}
			moving = append(moving, p)
			return o.r.c.Mem.Grow(rowSize(p.old) + rowSize(p.row) + rowSize(p.returned))
		}
		if err := of.w.unchanged(of.n.Old, old, key); err != nil {
			return err
		}
		if err := of.w.checkKeys(old, row, key); err != nil {
			return err
		}
		if err := of.w.update(old, row, key); err != nil {
			return err
		}
		return o.ret.add(to.n.Returning, full)
	})
	if err != nil || len(moving) == 0 {
		return err
	}
	together := len(moving)
	if slices.ContainsFunc(moving, func(p pendingUpdate) bool { return p.mayConflictMeanwhile() }) {
		together = 1
	}
	for rows := range slices.Chunk(moving, together) {
		if err := o.move(rows); err != nil {
			return err
		}
	}
	if !o.r.plan.CallsMayWrite {
		return nil
	}
	for _, p := range moving {
		if err := o.ret.add(p.to.n.Returning, p.returned); err != nil {
			return err
		}
	}
	return nil
}

// readsAfterWrites reports whether new values or the checks of views may read the table that the statement writes.
func (r *run) readsAfterWrites(set []plan.Computed, views []plan.Check) bool {
	return r.mayReread() && (slices.ContainsFunc(set, func(s plan.Computed) bool { return s.Shared != nil || expr.Has(s.Expr, expr.ReadsTables) }) ||
		slices.ContainsFunc(views, func(k plan.Check) bool { return expr.Has(k.Expr, expr.ReadsTables) }))
}

// mayReread reports whether stable functions or subqueries may read what the statement writes.
func (r *run) mayReread() bool { return r.plan.Traits.Any(expr.ReadsSnapshot) || r.plan.RereadsWritten }

// place returns the partition to which an updated row belongs, and the row with the columns of that partition. The row is nil if
// a trigger prevents the move.
func (o *updateOp) place(of updateOf, old, row types.Row) (updateOf, types.Row, error) {
	if ok, err := of.w.belongs(row); ok || err != nil {
		return of, row, err
	}
	to, now, err := of.w.leave(o.w, old, row, func(id catalog.ID) *writer { return o.parts[id].w })
	if now == nil || err != nil {
		return of, nil, err
	}
	return o.parts[to.t.ID], now, nil
}

func cloneRow(r types.Row) types.Row {
	c := make(types.Row, len(r))
	for i, d := range r {
		c[i] = d.Clone()
	}
	return c
}

func rowSize(r types.Row) int64 {
	var n int64
	for _, d := range r {
		n += d.Size()
	}
	return n
}

// move writes updated rows whose unique keys change. Uniqueness is checked for the result of the whole statement. So a row may
// take a key that another row of the statement gives up.
func (o *updateOp) move(rows []pendingUpdate) error {
	for chunk := range slices.Chunk(rows, lockChunk) {
		var changed [][]byte
		for _, p := range chunk {
			if p.from.w != p.to.w || changesKeys(p.from.w.t, p.old, p.row) {
				changed = append(changed, p.key)
			}
		}
		if err := o.r.txn().GetMany(o.r.ctx, changed, txn.ForUpdate, func(int, []byte, hlc.Timestamp) error { return nil }); err != nil {
			return err
		}
	}
	freed := make(map[string]int) // the row that gives up each key
	var ks []uniqueKey
	for i, p := range rows {
		was, is := p.row, p.old
		if p.from.w != p.to.w {
			was, is = nil, nil // the row moves to another partition, so all of its keys change
		}
		olds, err := p.from.w.uniqueKeys(nil, i, p.old, was)
		if err != nil {
			return err
		}
		for _, k := range olds {
			freed[string(k.key)] = i
		}
		if ks, err = p.to.w.uniqueKeys(ks, i, p.row, is); err != nil {
			return err
		}
	}
	rowOf := func(i int) types.Row { return rows[i].row }
	var check []uniqueKey
	seen, givers := make(map[string]bool), make(map[int][]int)
	for _, k := range ks {
		if seen[string(k.key)] {
			return k.w.duplicate(k.index, rowOf(k.row))
		}
		seen[string(k.key)] = true
		if giver, ok := freed[string(k.key)]; ok {
			givers[k.row] = append(givers[k.row], giver)
		} else {
			check = append(check, k)
		}
	}
	if err := o.w.checkAbsent(check, rowOf); err != nil {
		return err
	}
	for _, p := range rows {
		if err := p.from.w.unchanged(p.from.n.Old, p.old, p.key); err != nil {
			return err
		}
	}
	for _, p := range rows {
		if err := p.from.w.deleteRow(p.old, p.key); err != nil {
			return err
		}
	}
	for _, p := range rows {
		key, err := p.to.w.codec.AppendRowKey(p.to.w.key[:0], p.row)
		if err == nil && !bytes.Equal(key, p.key) {
			err = p.from.w.markMoved(p.key, p.to.w)
		}
		if err != nil {
			return err
		}
		if err := p.to.w.putRow(p.row); err != nil {
			return err
		}
	}
	if err := recordMoves(rows, givers); err != nil {
		return err
	}
	return o.announce(rows)
}

// announce informs triggers and foreign keys about the rows that move has written. It runs after the last write, because the WHEN
// condition of a trigger may call a function that uses the table.
func (o *updateOp) announce(rows []pendingUpdate) error {
	fk := &o.r.writes.fk
	var actions [][]fkAction // of each row
	for _, p := range rows {
		before := len(fk.actions)
		var err error
		if p.from.w != p.to.w {
			err = p.from.w.moved(p.to.w, p.old, p.row)
		} else if err = p.from.w.afterRow(catalog.TriggerUpdate, p.old, p.row); err == nil {
			err = fk.updated(p.from.w, p.old, p.row)
		}
		if err != nil {
			return err
		}
		if len(fk.actions) > before {
			actions = append(actions, fk.actions[before:])
		}
	}
	return fk.order(actions)
}

// deleteOp deletes the rows of its input.
type deleteOp struct {
	changeOp
	n *plan.PDelete
	// parts holds the tables in n.Parts by ID. It is nil if there are none.
	parts map[catalog.ID]deleteFrom
}

// deleteFrom is a table whose rows are deleted, with its plan and writer.
type deleteFrom struct {
	w *writer
	n *plan.PDelete
}

func newDelete(r *run, in operator, n *plan.PDelete) *deleteOp {
	o := &deleteOp{n: n, changeOp: changeOp{r: r, in: in, w: r.writer(&n.TableWrite), ret: newReturning(r, n.Returning, n.Types())}}
	if n.Parts != nil {
		o.parts = make(map[catalog.ID]deleteFrom, len(n.Parts))
		for _, p := range n.Parts {
			o.parts[p.Table.ID] = deleteFrom{r.writer(&p.TableWrite), p}
		}
	}
	return o
}

func (o *deleteOp) execute() error {
	if err := o.w.aroundStatement(nil, catalog.TriggerDelete); err != nil {
		return err
	}
	t := &targetRows{r: o.r, in: o.in, store: newPagedStore(o.r, o.n.Input.Phys().Types()), codec: o.w.codec,
		old: o.n.Old, rowKey: o.n.RowKey, joined: o.n.Joined, inPlace: o.n.InPlace && !o.r.writes.hide}
	t.tables = targetTables(o.parts, func(p deleteFrom) (*writer, []int) { return p.w, p.n.Old })
	return t.each(func(in, old types.Row, key []byte) error {
		from := deleteFrom{o.w, o.n}
		if o.parts != nil {
			from = o.parts[tableOf(key)]
		}
		if ok, err := from.w.discard(from.n.Old, old, key); !ok || err != nil {
			return err
		}
		o.affected++
		return o.ret.addChange(in, oldVersion(from.w, &from.n.TableWrite, old, in), rowVersion{})
	})
}
