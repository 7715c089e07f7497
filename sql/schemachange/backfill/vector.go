package backfill

import (
	"context"

	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
)

// vectorEntry returns the entry of a row in a vector index.
func (w *indexEncoder) vectorEntry(row types.Row) (none vectorindex.Entry, err error) {
	if ok, err := w.computeAsOwner(row); !ok || err != nil {
		return none, err
	}
	key, err := w.codec.AppendRowKey(nil, row)
	if err != nil {
		return none, err
	}
	return w.vector.Entry(key, w.values[0])
}

// addToGraphs adds a row to a vector index that nobody else can access.
func (w *indexEncoder) addToGraphs(ctx context.Context, row types.Row) error {
	e, err := w.vectorEntry(row)
	if err != nil {
		return err
	}
	return w.graphs.Add(ctx, e)
}

// logEntries is like entries for a vector index that is built online.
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
