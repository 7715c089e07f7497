package write

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file maintains the kept values of indexes. sql/catalog/rowenc/kept.go explains why they exist.

// version is the old or the new row of a change. The zero value stands for no row.
type version struct {
	row types.Row
	// kept has the values of the row in each index that keeps them, by position in Table.Indexes. An element is nil if the row has no
	// entries there. If kept itself is nil, the values are computed, which only a new row permits.
	kept [][]types.Datum
}

// keepsValues reports whether writers must maintain kept values in an index.
func keepsValues(x *catalog.Index) bool { return x.KeepsValues && x.State != catalog.IndexInvalid }

// before returns the old row. It seems to have no entries in the indexes with kept values until readKept has run.
func (c *change) before() version {
	if c.kept == nil && c.from != nil {
		return version{c.old, c.from.w.noneKept}
	}
	return version{c.old, c.kept}
}

// needsKept reports whether the change affects an index whose kept values have not been read.
func (c *change) needsKept() bool {
	if c.from == nil || c.from.w.noneKept == nil || c.kept != nil {
		return false
	}
	w := c.from.w
	for i := range w.t.Indexes {
		if keepsValues(&w.t.Indexes[i]) && (c.from != c.to || !w.unaffected(i, c.old, c.row)) {
			return true
		}
	}
	return false
}

// readKept reads the kept values of the old rows in one round.
//
// Only a writer of the row or a build of the index writes them, and the statement has locked the row. So the newest values belong to the old
// row. While the index is being built, readKept also locks the keys. The build could otherwise add entries that this writer does not remove.
func (r *State) readKept(changes ...*change) error {
	type owner struct {
		c     *change
		index int
	}
	var ks [][]byte
	var owners []owner
	for _, c := range changes {
		w := c.from.w
		if w.noneKept == nil || c.kept != nil {
			continue
		}
		c.kept = slices.Clone(w.noneKept)
		for i := range w.t.Indexes {
			if x := &w.t.Indexes[i]; keepsValues(x) {
				ks, owners = append(ks, w.codec.KeptKey(x, c.key)), append(owners, owner{c, i})
			}
		}
	}
	if ks == nil {
		return nil
	}
	lock := func(n int) txn.Locking {
		if o := owners[n]; !o.c.from.w.t.Indexes[o.index].State.Readable() {
			return txn.ForUpdate
		}
		return txn.Locking{}
	}
	return r.WithWrites().AtNewest().GetEach(r.Ctx, ks, lock, nil, func(n int, kept []byte, _ hlc.Timestamp) (err error) {
		if c, i := owners[n].c, owners[n].index; kept != nil {
			c.kept[i], err = rowenc.DecodeKept(&c.from.w.t.Indexes[i], kept)
		}
		return err
	})
}

// readKeptOfBatch calls readKept for the changes that need it. It then removes the keys that a row already has from its new keys.
func (r *State) readKeptOfBatch(changes []change) error {
	var needy []*change
	for i := range changes {
		if changes[i].needsKept() {
			needy = append(needy, &changes[i])
		}
	}
	if err := r.readKept(needy...); err != nil {
		return err
	}
	for _, c := range needy {
		for i, values := range c.kept {
			if values == nil || len(c.newKeys) == 0 || c.moves() || !c.from.w.t.Indexes[i].Unique {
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

// updateKept replaces the kept values of old in index i by those of row, whose key is w.key. It returns row with these values, so that
// its entries agree with them even if a function gives another result in each call.
func (w *writer) updateKept(i int, old version, oldKey []byte, row types.Row) (now version, err error) {
	x := &w.t.Indexes[i]
	now = version{row, slices.Clone(w.noneKept)}
	if x.State.WritesInserts() {
		if now.kept[i], err = w.indexedValues(i, version{row: row}, nil); err != nil {
			return now, err
		}
	}
	stays := old.row != nil && now.kept[i] != nil && bytes.Equal(oldKey, w.key)
	// During a build, the deletion is necessary even if there are no values (see "Why no entry is left over" in indexjob.go).
	if old.row != nil && !stays && (old.kept[i] != nil || !x.State.Readable()) {
		err = w.removeEntry(w.codec.KeptKey(x, oldKey))
	}
	if now.kept[i] != nil && err == nil {
		err = w.send(txn.Write{Key: w.codec.KeptKey(x, w.key), Value: rowenc.EncodeKept(x, now.kept[i]), Blind: !stays || old.kept[i] == nil})
	}
	return now, err
}
