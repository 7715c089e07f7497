package write

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/txn"
)

// updateVector replaces the entry of old in vector index i by that of row. Either may be missing.
func (w *writer) updateVector(i int, old, row rowImage) error {
	x := &w.t.Indexes[i]
	if w.vectors == nil {
		w.vectors = make([]*vectorindex.Writer, len(w.t.Indexes))
	}
	if w.vectors[i] == nil {
		w.vectors[i] = w.r.Vectors.NewWriter(vectorindex.Of(w.t, x), vectorTxn{w.r, w})
	}
	was, err := w.vectorEntry(i, old)
	if err != nil {
		return err
	}
	now, err := w.vectorEntry(i, row)
	if err != nil {
		return err
	}
	return w.vectors[i].Replace(was, now)
}

// vectorEntry returns the entry of a row in vector index i. It is the zero Entry if the row has none.
func (w *writer) vectorEntry(i int, v rowImage) (none vectorindex.Entry, err error) {
	values, err := w.indexedValues(i, v, nil)
	if values == nil || err != nil {
		return none, err
	}
	key, err := w.codec.AppendRowKey(nil, v.row)
	if err != nil {
		return none, err
	}
	return w.vectors[i].Entry(key, values[0])
}

// vectorTxn implements vectorindex.Txn for a statement.
type vectorTxn struct {
	r *State
	w *writer
}

func (t vectorTxn) Put(key, value []byte) error { return t.w.put(key, value) }
func (t vectorTxn) Delete(key []byte) error     { return t.w.delete(key) }
func (t vectorTxn) Began() hlc.Timestamp        { return t.r.AtSnapshot().Meta().StartTS }
func (t vectorTxn) Share(key []byte) error {
	return t.r.AtSnapshot().LockKey(t.r.Ctx, key, txn.Locking{Strength: kv.LockKeyShare})
}
