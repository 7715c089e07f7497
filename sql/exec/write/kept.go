package write

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file maintains the kept values of indexes. sql/catalog/rowenc/kept.go explains why they exist.

// rowImage is the old or the new row of a change. The zero value stands for no row.
type rowImage struct {
	row types.Row
	// kept has an element for each of Table.Indexes, or is nil. Only those of indexes that keep values are used.
	kept []keptValues
}

// keptValues are the values of a row in an index, or nil if it has no entries there. Those of an old row are always known. Those of a new row
// are computed only once, except for the text of an error. A function could otherwise give another result for the write than for the check of the key.
type keptValues struct {
	values []types.Datum
	known  bool
}

// maintainsKept reports whether writers must maintain kept values in an index.
func maintainsKept(x *catalog.Index) bool { return x.KeepsValues && x.State != catalog.IndexInvalid }

// before returns the old row. It seems to have no entries in the indexes with kept values until readKept has run.
func (c *change) before() rowImage {
	if c.oldKept == nil && c.from != nil {
		return rowImage{c.old, c.from.w.noneKept}
	}
	return rowImage{c.old, c.oldKept}
}

// after returns the new row.
func (c *change) after() rowImage {
	if c.newKept == nil && c.to != nil && c.to.w.noneKept != nil {
		c.newKept = make([]keptValues, len(c.to.w.noneKept))
	}
	return rowImage{c.row, c.newKept}
}

// computeKept computes the kept values of the new row. A function that claims to be immutable can still write to the table, through a volatile
// one. So the functions must run before the last checks of the change, and never between its writes.
func (c *change) computeKept() error {
	if c.to == nil || c.to.w.noneKept == nil {
		return nil
	}
	w := c.to.w
	for i := range w.t.Indexes {
		if x := &w.t.Indexes[i]; x.KeepsValues && x.State.WritesInserts() && !w.unaffected(i, c.replaced().row, c.row) {
			if _, err := w.cachedValues(i, c.after()); err != nil {
				return err
			}
		}
	}
	return nil
}

// cachedValues is indexedValues for an index that keeps values.
func (w *writer) cachedValues(i int, v rowImage) ([]types.Datum, error) {
	k := &v.kept[i]
	if !k.known {
		values, err := w.indexedValues(i, rowImage{row: v.row}, nil)
		if err != nil {
			return nil, err
		}
		*k = keptValues{types.CloneRow(values), true}
	}
	for j := range k.values {
		if c := &w.t.Indexes[i].Columns[j]; c.Expr == nil {
			k.values[j] = v.row[w.t.MustOrdinal(c.Num)]
		}
	}
	return k.values, nil
}

// storedImage returns a row that t sees, with its kept values in index i.
func (w *writer) storedImage(t run.Txn, i int, row types.Row, rowKey []byte) (rowImage, error) {
	x := &w.t.Indexes[i]
	v := rowImage{row, slices.Clone(w.noneKept)}
	kept, ok, err := t.Get(w.r.Ctx, w.codec.KeptKey(x, rowKey), txn.Locking{})
	if ok && err == nil {
		v.kept[i].values, err = rowenc.DecodeKept(x, kept)
	}
	return v, err
}

// needsKept reports whether the change affects an index whose kept values have not been read.
func (c *change) needsKept() bool {
	if c.from == nil || c.from.w.noneKept == nil || c.oldKept != nil {
		return false
	}
	w := c.from.w
	for i := range w.t.Indexes {
		if maintainsKept(&w.t.Indexes[i]) && (c.from != c.to || !w.unaffected(i, c.old, c.row)) {
			return true
		}
	}
	return false
}

// readKept reads the kept values of the old rows in one round, or in two while an index is being built.
//
// Only a writer of the row or a build of the index writes them, and the statement has locked the row. So the newest values belong to the old
// row. While the index is being built, readKept also locks the keys. The build could otherwise add entries that this writer does not remove.
func (r *State) readKept(changes ...*change) (err error) {
	var reads keptReads
	for _, c := range changes {
		w := c.from.w
		if w.noneKept == nil || c.oldKept != nil {
			continue
		}
		if c.oldKept, err = w.prefetchedKept(c.key); err != nil {
			return err
		}
		if c.oldKept == nil {
			c.oldKept = reads.addRow(w, c.key)
		}
	}
	return reads.run(r)
}

// prefetchedKept returns the kept values of a row that the prefetch has locked, or nil if the caller must read them. Upserts and the actions of
// foreign keys write one row at a time. So one call also reads the values of the following rows of the table.
func (w *writer) prefetchedKept(rowKey []byte) ([]keptValues, error) {
	r, p := w.r, &w.r.prefetch
	unchanged := func(i int) bool { return p.answers(i, lockFor(false)) && p.Reads[i].Found && p.uses[i] != keyWritten }
	own := p.Find(rowKey)
	if w.incomplete || !unchanged(own) || !r.prefetchValid() {
		return nil, nil
	}
	if kept, asked := p.kept[own]; asked {
		return kept, nil
	}
	if p.HeldBytes >= run.EarlyBytesMax {
		return nil, nil
	}
	var reads keptReads
	found := map[int][]keptValues{}
	for i := own; i < len(p.uses) && len(found) < queueRows; i++ {
		key := p.Reads[i].Key
		if _, asked := p.kept[i]; !asked && unchanged(i) && bytes.HasPrefix(key, rowKey[:keys.IndexPrefixLen]) {
			found[i] = reads.addRow(w, key)
		}
	}
	if err := reads.run(r); err != nil {
		return nil, err
	}
	if p.kept == nil {
		p.kept = make(map[int][]keptValues, len(found))
	}
	fits := p.Charge(r.Mem, len(reads.complete.keys), reads.complete.bytes)
	for i, kept := range found {
		if !fits {
			kept = nil
		}
		p.kept[i] = kept
	}
	return found[own], nil
}

// keptReads collects the reads of kept values, separately for complete indexes and for those that are being built.
type keptReads struct{ complete, incomplete keptRound }

// addRow adds the reads for a row of w. It returns their destination, which run fills.
func (k *keptReads) addRow(w *writer, rowKey []byte) []keptValues {
	kept := slices.Clone(w.noneKept)
	for i := range w.t.Indexes {
		switch x := &w.t.Indexes[i]; {
		case !maintainsKept(x):
		case x.State.Readable():
			k.complete.add(w.codec.KeptKey(x, rowKey), x, &kept[i])
		default:
			k.incomplete.add(w.codec.KeptKey(x, rowKey), x, &kept[i])
		}
	}
	return kept
}

func (k *keptReads) run(r *State) error {
	if err := k.complete.run(r, txn.Locking{}); err != nil {
		return err
	}
	return k.incomplete.run(r, txn.ForUpdate)
}

// keptRound lists the keys of one request, with the index and the destination of each.
type keptRound struct {
	keys    [][]byte
	indexes []*catalog.Index
	into    []*keptValues
	// bytes is the size of the values that run has read.
	bytes int
}

func (k *keptRound) add(key []byte, x *catalog.Index, into *keptValues) {
	k.keys, k.indexes, k.into = append(k.keys, key), append(k.indexes, x), append(k.into, into)
}

func (k *keptRound) run(r *State, lock txn.Locking) error {
	if k.keys == nil {
		return nil
	}
	return r.WithWrites().AtNewest().GetMany(r.Ctx, k.keys, lock, func(i int, kept []byte, _ hlc.Timestamp) (err error) {
		k.bytes += len(kept)
		if kept != nil {
			k.into[i].values, err = rowenc.DecodeKept(k.indexes[i], kept)
		}
		return err
	})
}

// readKeptOfBatch calls readKept for the changes that need it. findNewKeys has run before this read, and has taken the present keys of a row
// for new ones. So readKeptOfBatch removes these from change.newKeys.
func (r *State) readKeptOfBatch(changes []change) error {
	var unread []*change
	for i := range changes {
		if changes[i].needsKept() {
			unread = append(unread, &changes[i])
		}
	}
	if err := r.readKept(unread...); err != nil {
		return err
	}
	for _, c := range unread {
		for i, kept := range c.oldKept {
			if kept.values == nil || len(c.newKeys) == 0 || c.moves() || !c.from.w.t.Indexes[i].Unique {
				continue
			}
			own, err := c.from.w.entry(i, c.before())
			if err != nil {
				return err
			}
			c.newKeys = slices.DeleteFunc(c.newKeys, func(k uniqueKey) bool { return bytes.Equal(k.key, own.key) })
		}
	}
	return nil
}

// updateKept replaces the kept values of old in index i by those of row, whose key is w.key.
func (w *writer) updateKept(i int, old rowImage, oldKey []byte, row rowImage) error {
	x := &w.t.Indexes[i]
	values, err := w.indexedValues(i, row, nil)
	had := old.row != nil && old.kept[i].values != nil
	stays := old.row != nil && values != nil && bytes.Equal(oldKey, w.key)
	// During a build, the deletion is necessary even if there are no values (sql/schemachange/table/indexjob.go).
	if err == nil && old.row != nil && !stays && (had || !x.State.Readable()) {
		err = w.removeEntry(w.codec.KeptKey(x, oldKey))
	}
	if err == nil && values != nil {
		err = w.send(txn.Write{Key: w.codec.KeptKey(x, w.key), Value: rowenc.EncodeKept(x, values), Blind: !stays || !had})
	}
	return err
}
