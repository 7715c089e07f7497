package backfill

import (
	"context"

	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
)

// vectorEntry returns the entry in a vector index for a row whose values have been computed.
func (w *indexEncoder) vectorEntry(row types.Row) (none vectorindex.Entry, err error) {
	key, err := w.codec.AppendRowKey(nil, row)
	if err != nil {
		return none, err
	}
	return w.vector.Entry(key, w.values[0])
}

// addToGraphs adds a row to a vector index that nobody else can access.
func (w *indexEncoder) addToGraphs(ctx context.Context, out *Writer, row types.Row) error {
	if ok, err := w.computeAsOwner(row); !ok || err != nil {
		return err
	}
	e, err := w.vectorEntry(row)
	if err != nil {
		return err
	}
	if err := w.graphs.Add(ctx, e); err != nil {
		return err
	}
	return w.keptEntry(row, func() error { return out.Put(ctx, w.ix, w.key, w.value) })
}

// logEntries is like entriesOfValues for a vector index that is built online.
func (w *indexEncoder) logEntries(row types.Row, fn func() error) error {
	e, err := w.vectorEntry(row)
	if err != nil {
		return err
	}
	return w.vector.Backfill(e, func(key, value []byte) error {
		w.key, w.value = key, value
		return fn()
	})
}
