package run

import (
	"bytes"
	"cmp"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// All selects each value for LoadValues.
func All(int) bool { return true }

// LoadValues replaces the wanted references among values by their external values (package rowenc).
//
// Most rows come from the snapshot of the query. The others come from locking reads and from the checks of constraints, which see the
// newest versions. So LoadValues tries both.
func (r *State) LoadValues(values []types.Datum, wanted func(i int) bool) error {
	var size int64
	for i, d := range values {
		if d.IsExternal() && wanted(i) {
			size += int64(d.External().Size)
		}
	}
	if size == 0 {
		return nil
	}
	if err := r.Eval.Meter.Room(size); err != nil {
		return err
	}
	missing, err := r.loadFrom(r.AtSnapshot(), values, wanted)
	if missing == nil || err != nil {
		return err
	}
	newest := r.WithWrites().AtNewest()
	if missing, err = r.loadFrom(newest, values, wanted); missing == nil || err != nil {
		return err
	}
	// Either the value is damaged, or the row was newer than the snapshot and has changed again. FOR KEY SHARE permits that.
	key := rowenc.RowKeyOfExternal(missing.Key)
	row, _, err := newest.Get(r.Ctx, key, txn.Locking{})
	if bytes.Contains(row, rowenc.AppendReference(nil, missing)) {
		return rowenc.ErrDamaged(missing)
	}
	return cmp.Or[error](err, &kv.RetryError{Reason: kv.RetryWriteTooOld, Conflict: kv.Conflict{Key: key}})
}

func (r *State) loadFrom(t Txn, values []types.Datum, wanted func(int) bool) (missing *types.External, err error) {
	t.At.Unrecorded = true // a value changes only with its row
	return rowenc.Load(values, wanted, func(refs []*types.External, f func(int, []byte) error) error {
		reads := make([]txn.Read, len(refs))
		for i, e := range refs {
			reads[i].Key, reads[i].Withheld = e.Key, int64(e.Size) // a larger value is another version
		}
		err := t.From.ReadKeys(r.Ctx, t.At, reads, txn.KeyOptions{})
		for i := 0; i < len(reads) && err == nil; i++ {
			value := reads[i].Value
			if reads[i].TS == 0 { // the memory belongs to the write buffer
				value = longbytes.Clone(value)
			}
			err = f(i, value)
		}
		return err
	})
}

// DecodeKeys decodes a row for the check of a constraint. It loads the external values only of the columns that the check uses, because
// the lock of the check may not keep the others from changing.
func (r *State) DecodeKeys(t *catalog.Table, row types.Row, key, value []byte, uses func(catalog.AttNum) bool) error {
	if !rowenc.HasReferences(value) {
		return rowenc.Of(t).DecodeRow(row, key, value)
	}
	if err := rowenc.Of(t).DecodeRow(row, key, bytes.Clone(value)); err != nil { // the next request may reuse value
		return err
	}
	return r.LoadValues(row, func(ord int) bool { return uses(t.Columns[ord].Num) })
}
