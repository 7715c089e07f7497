package write

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// updateKeys replaces the entries of old in inverted index i by those of row. Either may be missing. Entries that both rows have
// are not written.
func (w *writer) updateKeys(i int, old, row rowImage) error {
	was, err := w.keyEntries(i, old)
	if err != nil {
		return err
	}
	now, err := w.keyEntries(i, row)
	if err != nil {
		return err
	}
	for len(was) > 0 || len(now) > 0 {
		if err := w.r.Eval.Step(1); err != nil {
			return err
		}
		c := 0
		switch {
		case len(was) == 0:
			c = 1
		case len(now) == 0:
			c = -1
		default:
			c = bytes.Compare(was[0].key, now[0].key)
		}
		if c < 0 {
			err = w.removeEntry(was[0].key)
		} else if c > 0 || !bytes.Equal(was[0].value, now[0].value) {
			err = w.send(txn.Write{Key: now[0].key, Value: now[0].value, Blind: c != 0})
		}
		if err != nil {
			return err
		}
		if c <= 0 {
			was = was[1:]
		}
		if c >= 0 {
			now = now[1:]
		}
	}
	return nil
}

// keyEntry is an encoded entry of an inverted index.
type keyEntry struct{ key, value []byte }

// keyEntries returns the entries of a row in inverted index i, in the order of their keys.
func (w *writer) keyEntries(i int, v rowImage) ([]keyEntry, error) {
	var buf [8]types.Datum
	values, err := w.indexedValues(i, v, buf[:0])
	if values == nil || err != nil {
		return nil, err
	}
	x := &w.t.Indexes[i]
	entries, err := inverted.Entries(w.r.Eval.Meter, x, values)
	if err != nil {
		return nil, err
	}
	out := make([]keyEntry, len(entries))
	ks, vs := make([]byte, 0, 32*len(entries)), make([]byte, 0, 8*len(entries))
	for j, e := range entries {
		key, value, room := len(ks), len(vs), cap(ks)
		if ks, vs, _, err = w.codec.Entry(ks, vs, x, []types.Datum{types.NewBytes(e.Key)}, v.row); err != nil {
			return nil, err
		}
		vs = append(vs, e.Payload...)
		out[j] = keyEntry{ks[key:], vs[value:]}
		if err = w.r.Eval.Step(len(ks) - key); err == nil && cap(ks) > room {
			err = w.r.Eval.Meter.Keep(types.NewBytes(ks[:cap(ks)])) // each entry repeats the primary key, which may be long
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// updateSideEntries replaces the side entries of old in index i by those of row. Either may be missing. Entries that both rows
// have are not written.
func (w *writer) updateSideEntries(i int, old, row rowImage) error {
	x := &w.t.Indexes[i]
	if !x.HasTrees() {
		return nil
	}
	was, _, err := w.sideEntries(i, old)
	if err != nil {
		return err
	}
	now, value, err := w.sideEntries(i, row)
	if err != nil {
		return err
	}
	has := func(entries [][]byte, key []byte) bool {
		return slices.ContainsFunc(entries, func(e []byte) bool { return bytes.Equal(e, key) })
	}
	for _, key := range was {
		if !has(now, key) {
			if err := w.removeEntry(key); err != nil {
				return err
			}
		}
	}
	for _, key := range now {
		if !has(was, key) {
			if err := w.insertKey(key, value, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// sideEntries returns the keys of the side entries of a row in index i, and their common value (see sql/catalog/rowenc/rangetree.go).
func (w *writer) sideEntries(i int, v rowImage) (entries [][]byte, value []byte, err error) {
	values, err := w.indexedValues(i, v, nil)
	if values == nil || err != nil {
		return nil, nil, err
	}
	return w.codec.SideEntries(&w.t.Indexes[i], values, v.row)
}
