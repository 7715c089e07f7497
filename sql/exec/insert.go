package exec

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// returning evaluates RETURNING and stores the resulting rows.
type returning struct {
	r      *run
	store  *rowStore
	reader storeReader
	// input and row are scratch memory for the input and the result of the expressions.
	input, row types.Row
}

func newReturning(r *run, exprs []expr.Expr, ts []*types.T) *returning {
	if exprs == nil {
		return nil
	}
	if slices.ContainsFunc(exprs, expr.ReadsTables.In) {
		r.writes.hide = true // RETURNING must not see the writes of the statement
	}
	return &returning{r: r, store: newPagedStore(r, ts)}
}

// add evaluates exprs, the RETURNING list for the row's table. Their input is the table row followed by the rest of the input
// row.
func (t *returning) add(exprs []expr.Expr, row types.Row) error {
	if t == nil {
		return nil
	}
	t.row = t.row[:0]
	for _, e := range exprs {
		d, err := e.Eval(t.r.ec, row)
		if err != nil {
			return err
		}
		t.row = append(t.row, d)
	}
	return t.store.addRow(t.row)
}

func (t *returning) next() (*types.Batch, error) {
	if t == nil {
		return nil, nil
	}
	t.reader.s = t.store
	return t.reader.Next(), nil
}

func (t *returning) close() {
	if t != nil {
		t.store.reset()
	}
}

// insertChunk is the number of rows whose keys are checked in one round.
const insertChunk = 256

// insertOp inserts the rows of its input.
type insertOp struct {
	changeOp
	n *plan.PInsert
	// parts holds the partitions of a partitioned table by ID. It is nil for other tables.
	parts map[catalog.ID]insertInto
	// rows are the rows of the current chunk. into holds the table of each row.
	rows []types.Row
	into []insertInto
	// touched holds the keys of rows that this command has inserted or updated, for ON CONFLICT DO UPDATE.
	touched map[string]bool
	// awaited is the key of the row for which the current upsert has waited last.
	awaited []byte
	keys    []uniqueKey
	// rowByRow means that code which runs for a row may depend on the rows before it, or may wait for other transactions.
	rowByRow bool
	// upserts are the rows of the chunk that wait for ON CONFLICT.
	upserts []upsertRow
}

// insertInto is a table into which rows are inserted, with its plan and writer.
type insertInto struct {
	w *writer
	n *plan.PInsert
}

func newInsert(r *run, in operator, n *plan.PInsert) *insertOp {
	o := &insertOp{n: n, changeOp: changeOp{r: r, in: in, w: r.writer(&n.TableWrite), ret: newReturning(r, n.Returning, n.Types())}}
	if c := n.Conflict; c != nil && c.DoUpdate && r.mayReread() || r.readsAfterWrites(nil, n.ViewChecks) {
		r.writes.hide = true
	}
	if n.Table.Partitioned() {
		o.parts = make(map[catalog.ID]insertInto, len(n.Parts))
		for _, p := range n.Parts {
			o.parts[p.Table.ID] = insertInto{r.writer(&p.TableWrite), p}
		}
	}
	return o
}

// triggered reports whether the table or one of its partitions has triggers.
func (o *insertOp) triggered() bool {
	return len(o.w.t.Triggers) > 0 || slices.ContainsFunc(o.n.Parts, func(p *plan.PInsert) bool { return len(p.Table.Triggers) > 0 })
}

// triggeredEarly reports whether the table or one of its partitions has a trigger that runs code between two rows of the statement.
func (o *insertOp) triggeredEarly() bool {
	events := catalog.TriggerInsert
	if c := o.n.Conflict; c != nil && c.DoUpdate {
		events |= catalog.TriggerUpdate
	}
	early := func(p *plan.PInsert) bool {
		return firesBefore(p.Table, events) || slices.ContainsFunc(p.Table.Triggers, func(g catalog.Trigger) bool { return g.When != nil })
	}
	return early(o.n) || slices.ContainsFunc(o.n.Parts, early)
}

// mayBatch reports whether a statement with ON CONFLICT or triggers may prepare several rows before it writes the first.
func (o *insertOp) mayBatch() bool {
	ok := (o.n.Conflict != nil || o.triggered() && o.n.ViewChecks == nil) && o.r.c.Batches && !o.r.plan.Traits.Any(expr.MayWrite)
	return ok && !plan.OwnPhysTraits(o.n).Any(o.r.plan.Effects())
}

func (o *insertOp) execute() error {
	events, set := []catalog.TriggerType{catalog.TriggerInsert}, []plan.Computed(nil)
	if c := o.n.Conflict; c != nil && c.DoUpdate {
		events, set = append(events, catalog.TriggerUpdate), c.Set
	}
	if err := o.w.aroundStatement(set, events...); err != nil {
		return err
	}
	mayBatch := o.mayBatch()
	triggered := o.triggered() && (!mayBatch || o.triggeredEarly())
	o.rowByRow = triggered || o.n.Conflict != nil && !mayBatch
	if !triggered && o.r.mayClaim(o.n) {
		o.r.writes.keyCheck = checkByClaim
	}
	if _, values := o.n.Input.(*plan.PValues); values {
		return o.each(o.in.Next)
	}
	in, from := o.in, o.n.Input
	var late *projectOp
	if triggered {
		// Call functions such as nextval row by row. The triggers of a row see its sequence numbers, but not yet those of the
		// next row.
		late, in, from = lastEffects(in, from)
	}
	// The input may read the table that is written, so read all of it first.
	store := newPagedStore(o.r, from.Phys().Types())
	defer store.reset()
	if err := store.addAll(in); err != nil {
		return err
	}
	reader := storeReader{s: store}
	if late == nil {
		return o.each(func() (*types.Batch, error) { return reader.Next(), nil })
	}
	late.in = &eachRowOp{r: o.r, in: &storedOp{reader}}
	defer func() { late.in = in }()
	return o.each(o.in.Next)
}

func (o *insertOp) each(next func() (*types.Batch, error)) error {
	size := insertChunk
	if o.rowByRow {
		size = 1
	}
	for {
		b, err := next()
		if b == nil || err != nil {
			return o.finishKeys(err)
		}
		for k, n := 0, b.Len(); k < n; {
			m := min(n-k, size)
			if err := o.chunk(b, k, m); err != nil {
				return o.finishKeys(err)
			}
			k += m
		}
		if err := o.r.canceled(); err != nil {
			return err
		}
	}
}

// row creates row j of the chunk from input row i, and finds the table or partition that it belongs to.
func (o *insertOp) row(b *types.Batch, i, j int) (insertInto, error) {
	to := insertInto{o.w, o.n}
	row := sizedRow(o.rows[j], len(o.w.t.Columns))
	fill := func(from []int) {
		for ord, c := range from {
			row[ord] = types.Null
			if c >= 0 {
				row[ord] = b.Cols[c].Get(i)
			}
		}
	}
	fill(o.n.From)
	if o.parts != nil {
		id, err := o.w.route(row)
		if err != nil {
			return to, err
		}
		to = o.parts[id]
		if err := to.w.usePartition(); err != nil {
			return to, err
		}
		row = sizedRow(row, len(to.w.t.Columns))
		fill(to.n.From)
	}
	o.rows[j], o.into[j] = row, to
	return to, to.w.assignRowID(row)
}

// checkNotMoved returns an error if a BEFORE trigger has moved a new row out of its partition. It considers only the triggers that
// the partition has from its parent.
func (o *insertOp) checkNotMoved(w *writer, row types.Row) error {
	for g := range w.t.TriggersFor(catalog.TriggerBefore|catalog.TriggerRow|catalog.TriggerInsert, o.r.c.Replica) {
		if g.Parent == 0 {
			continue
		}
		if ok, err := w.belongs(row); ok || err != nil || o.parts == nil {
			return err
		}
		return sqlstate.New(sqlstate.FeatureNotSupported, "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported").
			WithDetail("Before executing trigger %q, the row was to be in partition \"%s.%s\".", g.Name, o.r.c.Host.SchemaName(w.t.Schema), w.t.Name)
	}
	return nil
}

// chunk inserts rows k..k+m-1 of the batch.
func (o *insertOp) chunk(b *types.Batch, k, m int) error {
	if more, width := m-len(o.rows), len(o.w.t.Columns); more > 0 {
		o.rows, o.into = slices.Grow(o.rows, more), append(o.into, make([]insertInto, more)...)
		for mem := make(types.Row, more*width); len(o.rows) < m; mem = mem[width:] {
			o.rows = append(o.rows, mem[:0:width])
		}
	}
	o.keys, o.upserts = o.keys[:0], o.upserts[:0]
	o.maybeCheckByIntent()
	checkLate := o.r.writes.keyCheck != checkFirst
	var err error
	for j, ok := 0, true; j < m && err == nil; j++ {
		if ok, err = o.prepare(b, b.RowAt(k+j), j, checkLate); !ok && err == nil {
			return nil // there is no other row in the chunk
		}
		if checkLate && err == nil {
			err = o.insert(o.into[j], o.rows[j])
		}
	}
	if checkLate {
		return err
	}
	// If a row has failed, the error of an earlier row comes first.
	if o.n.Conflict != nil {
		return cmp.Or(inHalves(o.upserts, o.upsertSome), err)
	}
	if err := cmp.Or(o.w.checkAbsent(o.keys, func(i int) types.Row { return o.rows[i] }), err); err != nil {
		return err
	}
	for j := range m {
		if err := o.insert(o.into[j], o.rows[j]); err != nil {
			return err
		}
	}
	return nil
}

// prepare creates row j of the chunk from input row i, checks it, and adds its unique keys to o.keys. ok is false if a trigger drops
// the row.
func (o *insertOp) prepare(b *types.Batch, i, j int, checkLate bool) (ok bool, err error) {
	to, err := o.row(b, i, j)
	if err != nil {
		return false, err
	}
	row := o.rows[j]
	if ok, err := to.w.beforeRow(catalog.TriggerInsert, nil, row); !ok {
		return false, err
	}
	if err := o.checkNotMoved(to.w, row); err != nil {
		return false, err
	}
	if err := to.w.complete(row, to.n.RowChecks); err != nil || checkLate {
		return true, err
	}
	ks, err := to.w.uniqueKeys(o.keys, j, row, nil)
	if err != nil {
		return true, err
	}
	if o.n.Conflict != nil {
		o.upserts = append(o.upserts, upsertRow{to, row, ks[len(o.keys):]})
	}
	o.keys = ks
	return true, nil
}

func (o *insertOp) insert(to insertInto, row types.Row) error {
	if err := to.w.checkViews(to.n.ViewChecks, row); err != nil {
		return err
	}
	if err := to.w.insert(row); err != nil {
		return err
	}
	o.affected++
	return o.ret.addChange(nil, rowVersion{}, rowVersion{w: to.w, n: &to.n.TableWrite, row: row})
}

// updatedXmax is the xmax of a row that ON CONFLICT has updated. PostgreSQL returns the ID of the locking transaction there.
// Clients only test whether it is zero.
const updatedXmax = 3

// upsertRow is a row for ON CONFLICT, with its table and its unique keys.
type upsertRow struct {
	to   insertInto
	row  types.Row
	keys []uniqueKey
}

// upsertSome prefetches the keys of rows, and upserts them as long as the prefetch lasts. A single row can do without it.
func (o *insertOp) upsertSome(rows []upsertRow) (done int, err error) {
	s := &o.r.writes
	if err = o.prefetch(rows); len(rows) == 1 || !s.prefetch.stopped {
		for ; done < len(rows) && err == nil && (done == 0 || !s.prefetch.stopped); done++ {
			err = o.upsert(&rows[done])
		}
	}
	return done, s.endPrefetch(err)
}

// mayPrefetch reports whether upsert can wait for no other locks than those of unique keys and conflicting rows.
func (o *insertOp) mayPrefetch(w *writer) bool {
	for i := range w.t.Indexes {
		if !w.t.Indexes[i].State.Readable() {
			return false
		}
	}
	return !w.excludes && !o.rowByRow
}

// prefetch makes the reads of tryUpsert for several rows. One round reads the unique keys. A second one reads the rows that conflict in
// a secondary index.
func (o *insertOp) prefetch(rows []upsertRow) error {
	s, update := &o.r.writes, o.n.Conflict.DoUpdate
	p := &s.prefetch
	if len(rows) == 1 && len(rows[0].keys) < 2 {
		return nil
	}
	for i := range rows {
		if (i == 0 || rows[i].to.w != rows[i-1].to.w) && !o.mayPrefetch(rows[i].to.w) {
			return nil
		}
	}
	p.reads = slices.Grow(p.reads, len(rows)*len(rows[0].keys))
	for _, u := range rows {
		for _, k := range u.keys {
			p.want(txn.Read{Key: k.key, Lock: u.to.keyLock(k.index), NoValue: !update && k.index == &u.to.w.t.Primary})
		}
	}
	if ok, err := s.fetch(); !ok {
		return err
	}
	var conflicting []txn.Read
	for _, u := range rows {
		at := slices.IndexFunc(u.keys, func(k uniqueKey) bool { return u.to.isArbiter(k.index) && p.reads[p.find(k.key)].Found })
		if at < 0 || u.keys[at].index == &u.to.w.t.Primary {
			continue
		}
		hit := &u.keys[at]
		rowKey, err := u.to.w.codec.RowKeyOfEntry(nil, hit.index, hit.key, p.reads[p.find(hit.key)].Value)
		if err != nil {
			return err
		}
		conflicting = append(conflicting, txn.Read{Key: rowKey, Lock: u.to.rowLock(), NoValue: !update})
	}
	if conflicting == nil {
		return nil
	}
	for _, r := range conflicting {
		p.want(r)
	}
	if ok, err := s.fetch(); !ok || update {
		return err
	}
	// DO NOTHING has not locked the entries, and skip reads each again after its row. The first read is as good if the row is
	// not newer than the snapshot: a transaction that removes the entry after that read also writes the row, above the snapshot.
	for _, c := range conflicting {
		if r := &p.reads[p.find(c.Key)]; !r.Found || r.TS > o.r.withWrites().ReadTimestamp() {
			return s.stopPrefetch()
		}
	}
	return nil
}

// upsert inserts one row under ON CONFLICT. If DO NOTHING skips the row, no lock remains.
//
// It locks an index entry before the entry's row. Other writers lock the row first, and need the entry when they commit a deletion
// or a new key. So upsert releases its locks before it waits for a row, and looks for conflicts again afterwards.
func (o *insertOp) upsert(u *upsertRow) error {
	t, to, p := o.r.txn(), u.to, &o.r.writes.prefetch
	for o.awaited = nil; ; {
		seq := t.Meta().Seq
		p.beginRow()
		outcome := o.tryUpsert(to, u.row, u.keys)
		if outcome != errSkipped && outcome != errRowIsLocked && outcome != errNotPrefetched {
			return outcome
		}
		if p.abandonRow(); p.active() && outcome != errSkipped {
			if err := o.r.writes.stopPrefetch(); err != nil {
				return err
			}
			o.awaited = nil
			continue
		}
		if err := t.UnlockSince(o.r.ctx, seq); err != nil || outcome == errSkipped {
			return err
		}
		_, exists, err := o.get(o.awaited, to.rowLock())
		if err == nil && !exists {
			o.awaited, err = nil, t.UnlockSince(o.r.ctx, seq)
		}
		if err != nil {
			return err
		}
	}
}

var (
	// errRowIsLocked means that another transaction has locked or just changed the conflicting row. insertOp.awaited is its key.
	errRowIsLocked = errors.New("exec: the conflicting row is locked")
	// errSkipped means that DO NOTHING applies.
	errSkipped = errors.New("exec: the row is skipped")
	// errNotPrefetched means that the row needs a request of its own, so it must start over without the prefetch.
	errNotPrefetched = errors.New("exec: the key is not prefetched")
)

// lockIfAbsent reserves a key for a new row. It leaves an existing key unlocked, and waits only for the key's writer.
var lockIfAbsent = txn.Locking{Strength: kv.LockUpdate, IfAbsent: true}

// rowLock returns the lock for a conflicting row. As in PostgreSQL, it depends on the columns that DO UPDATE sets, not on their
// values.
func (to insertInto) rowLock() txn.Locking {
	c, t := to.n.Conflict, to.w.t
	if !c.DoUpdate {
		return lockIfAbsent
	}
	isKey := func(s plan.Computed) bool { return t.InKey(t.Columns[s.Ord].Num) }
	return lockFor(slices.ContainsFunc(c.Set, isKey) || slices.ContainsFunc(to.w.w.Generated, isKey))
}

// keyLock returns the lock for a new row's key in the unique index x. Each of these locks excludes other inserters of an absent key.
func (to insertInto) keyLock(x *catalog.Index) txn.Locking {
	switch {
	case !to.n.Conflict.DoUpdate || !to.isArbiter(x):
		return lockIfAbsent
	case x == &to.w.t.Primary:
		return to.rowLock()
	}
	return txn.ForUpdate
}

func (o *insertOp) tryUpsert(to insertInto, row types.Row, ks []uniqueKey) error {
	c := to.n.Conflict
	var taken []*uniqueKey // existing keys of other constraints than that of ON CONFLICT
	for i := range ks {
		k := &ks[i]
		value, ok, err := o.get(k.key, to.keyLock(k.index))
		switch {
		case err != nil:
			return err
		case !ok:
		case !to.isArbiter(k.index):
			taken = append(taken, k)
		case c.DoUpdate:
			return o.conflict(to, k, longbytes.Clone(value), row)
		default:
			return o.skip(to, k, value)
		}
	}
	// These keys are not locked, so read them again. Their row may have been the conflicting one, and another transaction may
	// have deleted it between the two reads above.
	if len(taken) > 0 && o.r.writes.prefetch.active() {
		return errNotPrefetched
	}
	for _, k := range taken {
		if _, ok, err := o.get(k.key, lockIfAbsent); err != nil {
			return err
		} else if ok {
			return to.w.duplicate(k.index, row)
		}
	}
	for i := range to.w.t.Indexes {
		if x := &to.w.t.Indexes[i]; x.Deferrable && to.isArbiter(x) {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters")
		}
	}
	if c.DoUpdate {
		o.touch(to, row)
	} else if excluded, err := to.excluded(row); err != nil {
		return err
	} else if excluded {
		return errSkipped
	}
	return o.insert(to, row)
}

// skip decides DO NOTHING for the existing key hit, which has the given value. It returns errSkipped if the key still exists
// after the present writer of its row has ended. A writer locks only the row, and changes the index entries when it commits.
func (o *insertOp) skip(to insertInto, hit *uniqueKey, value []byte) error {
	if hit.index == &to.w.t.Primary {
		return errSkipped
	}
	rowKey, err := to.w.codec.RowKeyOfEntry(nil, hit.index, hit.key, longbytes.Clone(value))
	if err != nil {
		return err
	}
	if bytes.Equal(rowKey, o.awaited) {
		return errSkipped // the entry was read after the wait for the writer
	}
	if _, _, err := o.rowOfEntry(to, rowKey); err != nil {
		return err
	}
	value, ok, err := o.get(hit.key, lockIfAbsent)
	if err != nil {
		return err
	}
	if ok {
		now, err := to.w.codec.RowKeyOfEntry(nil, hit.index, hit.key, value)
		if err != nil {
			return err
		}
		if bytes.Equal(now, rowKey) {
			return errSkipped
		}
	}
	o.awaited = rowKey
	return errRowIsLocked
}

func (o *insertOp) get(key []byte, lock txn.Locking) ([]byte, bool, error) {
	s := &o.r.writes
	if !s.prefetch.active() {
		return o.r.withWrites().Get(o.r.ctx, key, lock)
	}
	if !s.prefetched(lock, key) {
		return nil, false, errNotPrefetched
	}
	value, ok, _, err := s.usePrefetched(key)
	return value, ok, err
}

// rowOfEntry reads a conflicting row. It returns errRowIsLocked instead of waiting for a row for the first time.
func (o *insertOp) rowOfEntry(to insertInto, key []byte) ([]byte, bool, error) {
	lock := to.rowLock()
	if bytes.Equal(key, o.awaited) {
		return o.get(key, lock)
	}
	lock.Wait = kv.WaitError
	value, ok, err := o.get(key, lock)
	if _, taken := errors.AsType[*kv.LockNotAvailableError](err); taken {
		o.awaited, err = key, errRowIsLocked
	}
	return value, ok, err
}

// excluded reports whether ON CONFLICT DO NOTHING must skip a row because of an exclusion constraint.
func (to insertInto) excluded(row types.Row) (bool, error) {
	for i := range to.w.t.Indexes {
		x := &to.w.t.Indexes[i]
		if !x.Excludes() || !to.isArbiter(x) || !x.State.WritesInserts() {
			continue
		}
		values, err := to.w.excluding(i, row)
		if err != nil {
			return false, err
		}
		if values == nil {
			continue
		}
		key, err := to.w.codec.ExclusionLock(x, values)
		if err != nil {
			return false, err
		}
		if _, _, err := to.w.r.withWrites().Get(to.w.r.ctx, key, txn.ForUpdate); err != nil {
			return false, err
		}
		if other, err := to.w.conflicting(i, nil, values); other != nil || err != nil {
			return other != nil, err
		}
	}
	return false, nil
}

func (to insertInto) isArbiter(x *catalog.Index) bool {
	arbiters := to.n.Conflict.Arbiters
	return arbiters == nil || slices.ContainsFunc(arbiters, func(a *catalog.Index) bool { return a.ID == x.ID })
}

func (o *insertOp) touch(to insertInto, row types.Row) {
	if o.touched == nil {
		o.touched = make(map[string]bool)
	}
	if k, err := to.w.codec.AppendRowKey(nil, row); err == nil {
		o.touched[string(k)] = true
	}
}

// conflict updates the existing row that conflicts with the new one.
func (o *insertOp) conflict(to insertInto, hit *uniqueKey, value []byte, row types.Row) error {
	rowKey := hit.key
	if hit.index != &to.w.t.Primary {
		var err error
		if rowKey, err = to.w.codec.RowKeyOfEntry(nil, hit.index, hit.key, value); err != nil {
			return err
		}
		v, ok, err := o.rowOfEntry(to, rowKey)
		if err != nil {
			return err
		}
		if !ok {
			return internalError("index %q points to a missing row", hit.index.Name)
		}
		value = longbytes.Clone(v)
	}
	if o.touched[string(rowKey)] || o.r.writes.hasRow(rowKey) {
		return sqlstate.New(sqlstate.CardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time").
			WithHint("Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")
	}
	width := len(to.w.t.Columns)
	both := make(types.Row, 2*width)
	if err := to.w.codec.DecodeRow(both[:width], rowKey, value); err != nil {
		return err
	}
	old := append(types.Row(nil), both[:width]...)
	copy(both[width:], row)
	violation, err := to.w.policyViolation(to.n.Conflict.Using, both, "new row", " (USING expression)")
	if err != nil {
		return err
	}
	if violation != nil {
		if hidden, err := to.w.policyViolation(to.n.Conflict.Visible, both, "", ""); err != nil {
			return err
		} else if hidden != nil {
			clear(both[:width]) // the result of WHERE, or its error, would reveal the row
		}
	}
	if to.n.Conflict.Where != nil {
		d, err := to.n.Conflict.Where.Eval(o.r.ec, both)
		if err != nil || d.IsNull() || !d.Bool() {
			return err
		}
	}
	if violation != nil {
		return violation
	}
	next := append(types.Row(nil), old...)
	if err := assign(o.r.ec, next, to.n.Conflict.Set, both); err != nil {
		return err
	}
	if ok, err := to.w.belongs(next); err != nil {
		return err
	} else if !ok && to.n != o.n {
		return sqlstate.New(sqlstate.FeatureNotSupported, "invalid ON UPDATE specification").
			WithDetail("The result tuple would appear in a different partition than the original tuple.")
	}
	if ok, err := to.w.replace(old, next, rowKey, to.n.Conflict.RowChecks, to.n.ViewChecks); !ok || err != nil {
		return err
	}
	o.touch(to, next)
	o.affected++
	n := &to.n.TableWrite
	return o.ret.addChange(nil, rowVersion{w: to.w, n: n, row: old}, rowVersion{w: to.w, n: n, row: next, xmax: updatedXmax})
}
