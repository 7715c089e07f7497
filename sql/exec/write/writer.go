package write

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// writer writes the rows and index entries of one table. The values of a row are indexed by column ordinal.
type writer struct {
	r     *State
	plan  *plan.TableWrite
	t     *catalog.Table
	codec *run.TableCodec
	key   []byte
	value []byte
	// named is t, or the ancestor through which it is written. Errors show rows with its columns.
	named *catalog.Table
	// indexOrds[i] lists the ordinals of the columns on which the entries of Table.Indexes[i] depend, including those of the
	// primary key.
	indexOrds [][]int
	// noneKept is rowImage.kept for a row without entries. It is nil if no index keeps values.
	noneKept []keptValues
	// deferrable is set if the table has a deferrable unique constraint. excludes is set if it has an exclusion constraint.
	deferrable, excludes bool
	// excludesByKept is set if the index of an exclusion constraint keeps its values.
	excludesByKept bool
	// pinned has the functions that triggerReads has chosen in this execution, by trigger.
	pinned map[catalog.ID]*catalog.Function
	// incomplete is set if an index of the table is being built or dropped.
	incomplete bool
	// primaryOrds are the ordinals of the primary key. keyOrds are those of all keys that a foreign key may reference.
	primaryOrds, keyOrds []int
	// stamps is set if RETURNING or a trigger uses the xmin of the written rows.
	stamps bool
	// xminAsked are the events whose triggers oldXmin has examined. xminRead are those for which a trigger reads xmin.
	xminAsked, xminRead catalog.TriggerType
	// vectors has the writers of the vector indexes by position in Table.Indexes. They last for one statement.
	vectors []*vectorindex.Writer
	// following caches the result of isFollowed for one statement.
	following following
	// used is set when usePartition has registered the table.
	used bool
	// asAction caches writingPlan for the actions of foreign keys.
	asAction *plan.Physical
	// bulk sets txn.Write.Bulk for all writes.
	bulk bool
}

// send passes the write of one key to the transaction.
func (w *writer) send(write txn.Write) error {
	w.r.writeCounts.own++
	write.Bulk = write.Bulk || w.bulk
	if w.r.prefetch.active() {
		w.r.prefetch.wrote(write.Key)
	}
	write.Blind = write.Blind && w.r.BlindWrites && !w.incomplete // an incomplete index may have or lack any entry
	return w.r.WithWrites().Write(w.r.Ctx, write)
}

func (w *writer) put(key, value []byte) error { return w.send(txn.Write{Key: key, Value: value}) }
func (w *writer) delete(key []byte) error     { return w.send(txn.Write{Key: key, Delete: true}) }

// removeEntry deletes an index entry of a row that the statement has read.
func (w *writer) removeEntry(key []byte) error {
	return w.send(txn.Write{Key: key, Delete: true, Blind: true})
}

// insertKey writes a key that its row did not have. unique says that another row could have it.
func (w *writer) insertKey(key, value []byte, unique bool) error {
	write := txn.Write{Key: key, Value: value}
	switch {
	case w.r.keyCheck == checkFirst || !unique:
		write.Blind = true
	case w.r.keyCheck == checkBySpill:
		write.Claimant, write.Bulk = w.r, true
	default:
		write.Claimant, w.r.claimed = w, true
	}
	return w.send(write)
}

// ownRow returns an error if the key of a row that the statement has read is not one of the table. Only a bug can cause this. But the
// rows of a branch are read from the keys of its template, so such a bug would change another database.
func (w *writer) ownRow(key []byte) error {
	if id := run.TableOf(key); id != w.t.ID {
		return run.InternalError("a change of table %d has the key of a row in table %d", w.t.ID, id)
	}
	return nil
}

// dependencies computes the fields that describe the indexes.
func (w *writer) dependencies() {
	for x := range w.t.AllIndexes {
		for _, c := range x.Columns {
			if x.IsReferenceable() || x == &w.t.Primary {
				w.keyOrds = append(w.keyOrds, w.t.MustOrdinal(c.Num))
			}
		}
	}
	w.primaryOrds = w.keyOrds[:len(w.t.Primary.Columns)] // the primary index comes first
	w.indexOrds = make([][]int, len(w.t.Indexes))
	for i := range w.t.Indexes {
		x := &w.t.Indexes[i]
		w.deferrable, w.incomplete = w.deferrable || x.Deferrable, w.incomplete || !x.State.Readable()
		w.excludes, w.excludesByKept = w.excludes || x.Excludes(), w.excludesByKept || x.Excludes() && x.KeepsValues
		if maintainsKept(x) && w.noneKept == nil {
			w.noneKept = slices.Repeat([]keptValues{{known: true}}, len(w.t.Indexes))
		}
		var ords []int
		for ord, c := range w.t.Live {
			if x.Uses(c.Num) {
				ords = append(ords, ord)
			}
		}
		w.indexOrds[i] = append(ords, w.primaryOrds...)
	}
}

// unaffected reports whether two rows, which may be nil, certainly have the same entries in index i.
func (w *writer) unaffected(i int, a, b types.Row) bool {
	return a != nil && b != nil && identicalIn(w.indexOrds[i], a, b)
}

// identicalIn reports whether two rows are identical in some columns. Equal values such as 1.0 and 1.00 have different index entries.
func identicalIn(ords []int, a, b types.Row) bool {
	return !slices.ContainsFunc(ords, func(ord int) bool { return !types.Identical(a[ord], b[ord]) })
}

// writer returns the statement's writer for the plan of a table.
func (r *State) writer(n *plan.TableWrite) *writer { return r.writerBelow(cmp.Or(n.Whole, n.Table), n) }

// writerKey identifies a writer.
type writerKey struct {
	plan  *plan.TableWrite
	named *catalog.Table
}

// writerBelow is like writer, for a statement or an action that names the given table.
func (r *State) writerBelow(named *catalog.Table, n *plan.TableWrite) *writer {
	if r.writers == nil {
		r.writers = make(map[writerKey]*writer)
	}
	w := r.writers[writerKey{n, named}]
	if w == nil {
		w = &writer{r: r, plan: n, t: n.Table, named: named, codec: run.CodecOf(n.Table)}
		w.stamps = slices.Contains(n.System, plan.XminOrd) || slices.Contains(n.Versions.New, plan.XminOrd)
		w.dependencies()
		r.writers[writerKey{n, named}] = w
	}
	return w
}

// entryWanted reports whether index i has an entry for a row. A partial index does not have entries for all rows.
func (w *writer) entryWanted(i int, row types.Row) (bool, error) {
	if w.t.Indexes[i].State == catalog.IndexInvalid {
		return false, nil
	}
	if i >= len(w.plan.PartialPredicates) || w.plan.PartialPredicates[i] == nil {
		return true, nil
	}
	d, err := w.evalIndexed(w.plan.PartialPredicates[i], row)
	return d.Bool(), err
}

// evalIndexed evaluates an expression or the predicate of an index.
func (w *writer) evalIndexed(e expr.Expr, row types.Row) (types.Datum, error) {
	if err := w.plan.Refusals.Indexes.Of(w.r.owner); err != nil {
		return types.Null, err
	}
	return e.Eval(w.r.Eval, row)
}

// keyValues evaluates the key columns of secondary index i.
func (w *writer) keyValues(i int, row types.Row, dst []types.Datum) ([]types.Datum, error) {
	x := &w.t.Indexes[i]
	for j, c := range x.Columns {
		if c.Expr == nil {
			dst = append(dst, row[w.t.MustOrdinal(c.Num)])
			continue
		}
		d, err := w.evalIndexed(w.plan.IndexExprs[i][j], row)
		if err != nil {
			return nil, err
		}
		dst = append(dst, d)
	}
	return dst, nil
}

// indexEntry is the entry of a row in a secondary index. exclusive says that no other row may have an entry with this key.
type indexEntry struct {
	key, value []byte
	exclusive  bool
}

// entry returns the entry of a row in B-tree index i. It is the zero value if there is no row, or if a partial index omits it.
func (w *writer) entry(i int, v rowImage) (e indexEntry, err error) {
	var buf [8]types.Datum
	values, err := w.indexedValues(i, v, buf[:0])
	if values != nil && err == nil {
		e.key, e.value, e.exclusive, err = w.codec.Entry(nil, nil, &w.t.Indexes[i], values, v.row)
	}
	return e, err
}

// indexedValues is like keyValues, but returns nil if there is no row, or if it has no entries in index i.
func (w *writer) indexedValues(i int, v rowImage, buf []types.Datum) ([]types.Datum, error) {
	if v.row == nil {
		return nil, nil
	}
	if v.kept != nil && w.t.Indexes[i].KeepsValues {
		return w.cachedValues(i, v)
	}
	if ok, err := w.entryWanted(i, v.row); !ok || err != nil {
		return nil, err
	}
	return w.keyValues(i, v.row, buf)
}

// encode sets w.key and w.value to the encoded row, and returns its new external values. The key of nil is empty.
func (w *writer) encode(row types.Row) (external []rowenc.ExternalValue, err error) {
	if w.key = w.key[:0]; row == nil {
		return nil, nil
	}
	if w.key, err = w.codec.AppendRowKey(w.key, row); err != nil {
		return nil, err
	}
	if err := w.r.Eval.Meter.RoomForParts(row); err != nil {
		return nil, err
	}
	row, external = w.codec.Externalize(w.key, row)
	w.value = w.codec.AppendRow(w.value[:0], row)
	if w.stamps {
		w.value = rowenc.AppendStamp(w.value, w.r.AtSnapshot().XID())
	}
	return external, nil
}

// assignRowID sets the hidden row ID of a new row, if the table has one.
func (w *writer) assignRowID(row types.Row) error {
	if !w.t.HasRowID() {
		return nil
	}
	id, err := w.r.Host.RowID(w.r.Ctx, w.t)
	row[len(w.t.Columns)-1] = types.NewInt(id)
	return err
}

// replace replaces the stored row was by now, with their index entries. Either may be missing. The caller
// has checked the new keys, unless they are checked late. stored is as in change. Afterwards, w.key is the key of now.
func (w *writer) replace(was rowImage, stored types.Row, oldKey []byte, now rowImage) error {
	old, row := was.row, now.row
	if old == nil {
		stored = nil
	} else if err := w.ownRow(oldKey); err != nil {
		return err
	}
	external, err := w.encode(row)
	if err != nil {
		return err
	}
	if old != nil && !bytes.Equal(w.key, oldKey) {
		if err := cmp.Or(w.r.noteRow(oldKey), w.delete(oldKey)); err != nil {
			return err
		}
	}
	switch {
	case old == nil:
		err = w.insertKey(w.key, w.value, !w.t.HasRowID())
	case row != nil:
		err = w.put(w.key, w.value)
	}
	if row != nil && err == nil {
		err = w.r.noteRow(w.key)
	}
	if err == nil {
		err = w.writeExternal(old, stored, row, external)
	}
	for i := 0; i < len(w.t.Indexes) && err == nil; i++ {
		if !w.unaffected(i, old, row) && (old != nil || w.t.Indexes[i].State.WritesInserts()) {
			err = w.updateIndex(i, was, oldKey, now)
		}
	}
	return err
}

// updateIndex is the part of replace for index i.
func (w *writer) updateIndex(i int, old rowImage, oldKey []byte, now rowImage) error {
	x := &w.t.Indexes[i]
	if !x.State.WritesInserts() {
		now = rowImage{}
	}
	if maintainsKept(x) {
		if err := w.updateKept(i, old, oldKey, now); err != nil {
			return err
		}
	}
	switch {
	case x.Vector():
		return w.updateVector(i, old, now)
	case x.Inverted():
		return w.updateKeys(i, old, now)
	}
	return w.updateEntry(i, old, now)
}

// updateEntry replaces the entry of old in B-tree index i by that of row. Either may be missing.
func (w *writer) updateEntry(i int, old, row rowImage) error {
	x := &w.t.Indexes[i]
	if err := w.updateSideEntries(i, old, row); err != nil {
		return err
	}
	was, err := w.entry(i, old)
	if err != nil {
		return err
	}
	now, err := w.entry(i, row)
	same := bytes.Equal(was.key, now.key)
	if err != nil || same && bytes.Equal(was.value, now.value) {
		return err
	}
	removes, inserts := was.key != nil, now.key != nil
	if was.exclusive && !x.State.Readable() {
		if removes, err = w.ownsEntry(i, was.key, was.value); err != nil || same && !removes {
			return err // the index build will report the duplicate, if the other row still exists then
		}
	}
	if same && inserts {
		return w.put(now.key, now.value)
	}
	if removes {
		err = w.removeEntry(was.key)
	}
	if !inserts || err != nil {
		return err
	}
	if now.exclusive && !x.State.Readable() { // a row that has given up this key may not have owned its entry
		if held, err := w.lockEntry(now.key); err != nil {
			return err
		} else if held != nil {
			return w.duplicate(x, row.row)
		}
	}
	return w.insertKey(now.key, now.value, now.exclusive && x.Unique)
}

// ownsEntry reports whether a changing row must write the key of its index entry. While a unique index is being built, another
// row with the same values may have its entry at this key. That entry must stay, because otherwise the index would lack the other
// row. ownsEntry locks the key, so that the result remains valid.
//
// If there is no entry at the key, the result is true, and the caller writes an entry or a deletion. This write is necessary
// because the index build may have read the row before the change. Without it, the build could insert an entry for the old row at
// a timestamp before the change. Only SERIALIZABLE would detect that, because it checks at the commit that the key is still free.
func (w *writer) ownsEntry(i int, key, value []byte) (bool, error) {
	held, err := w.lockEntry(key)
	if held == nil || err != nil {
		return err == nil, err
	}
	x := &w.t.Indexes[i]
	has, err := w.codec.RowKeyOfEntry(nil, x, key, held)
	if err != nil {
		return false, err
	}
	own, err := w.codec.RowKeyOfEntry(nil, x, key, value)
	return bytes.Equal(has, own), err
}

// lockEntry locks a key and returns its value, or nil if there is none.
func (w *writer) lockEntry(key []byte) ([]byte, error) {
	value, ok, err := w.r.WithWrites().Get(w.r.Ctx, key, txn.ForUpdate)
	if err != nil || !ok {
		return nil, err
	}
	return value, nil
}

// lockFor returns the lock for changing a row. Deletions and changes of the key need a stronger lock than other updates.
func lockFor(keyChanged bool) txn.Locking {
	if keyChanged {
		return txn.Locking{Strength: kv.LockUpdate}
	}
	return txn.Locking{Strength: kv.LockNoKeyUpdate}
}
