package backfill

import (
	"bytes"
	"context"
	"hash/maphash"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// CompareIndex returns an error if an index does not have exactly the entries that a new build would write, or if the rows violate
// its constraint. The transaction of h must read a fixed snapshot. Of a vector index, it compares only the row entries.
//
// It compares a checksum of the computed entries with one of the stored entries, which needs neither sorting nor memory. Only if
// they differ does it look up each entry.
func CompareIndex(ctx context.Context, h Host, t *catalog.Table, ix *catalog.Index) error {
	w, err := newIndexEncoder(h, t, rowenc.Of(t), ix)
	if err != nil {
		return err
	}
	span := t.IndexSpan(ix)
	if w.vector != nil {
		span = w.vector.RowEntries()
	}
	computed := checksum{seed: maphash.MakeSeed()}
	stored := computed
	err = w.eachEntry(ctx, func() error {
		computed.add(w.key, w.value)
		return w.checkConstraint()
	})
	if err != nil {
		return err
	}
	err = catalog.ScanAll(ctx, h.Txn(), span, func(key, value []byte) error {
		stored.add(key, value)
		return nil
	})
	if err != nil || computed == stored {
		return err
	}
	if err := w.eachEntry(ctx, func() error { return w.lookUp(ctx) }); err != nil {
		return err
	}
	if stored.count == computed.count {
		return sqlstate.New(sqlstate.IndexCorrupted, "index %q has the values of a row that it does not contain", ix.Name)
	}
	return sqlstate.New(sqlstate.IndexCorrupted, "index %q has %d entries instead of %d", ix.Name, stored.count, computed.count)
}

// checksum summarises a multiset of entries, whatever their order.
type checksum struct {
	seed  maphash.Seed
	count int64
	sum   uint64
}

func (c *checksum) add(key, value []byte) {
	if !rowenc.IsKeptKey(key) {
		c.count++
	}
	c.sum += maphash.Comparable(c.seed, [2]uint64{maphash.Bytes(c.seed, key), maphash.Bytes(c.seed, value)})
}

// eachEntry calls fn for the entries of all rows. The entry is in w.key and w.value.
func (w *indexEncoder) eachEntry(ctx context.Context, fn func() error) error {
	return Scan(ctx, w.h.Txn(), w.t, AllColumns, func(row types.Row) error {
		if w.vector == nil {
			return w.entries(row, fn)
		}
		if ok, err := w.computeAsOwner(row); !ok || err != nil {
			return err
		}
		e, err := w.vectorEntry(row)
		if err != nil {
			return err
		}
		key, value, ok := w.vector.RowEntry(e)
		if !ok {
			return nil
		}
		w.row, w.key, w.value = row, key, value
		return fn()
	})
}

// lookUp returns an error unless the index has the present entry.
func (w *indexEncoder) lookUp(ctx context.Context) error {
	value, ok, err := w.h.Txn().Get(ctx, w.key, kv.LockNone)
	if err != nil || ok && bytes.Equal(value, w.value) {
		return err
	}
	problem := "lacks the entry of a row"
	if ok && w.exclusive {
		problem = "has the entry of another row for a unique key"
	} else if ok {
		problem = "has an outdated entry for a row"
	}
	return withRowKey(sqlstate.New(sqlstate.IndexCorrupted, "index %q %s", w.ix.Name, problem), w.h, w.t, w.row)
}

// withRowKey adds the primary key of a row to an error, if the table has one.
func withRowKey(e *sqlstate.Error, h Host, t *catalog.Table, row types.Row) error {
	if t.HasRowID() {
		return e
	}
	var nums []catalog.AttNum
	var values []types.Datum
	for _, c := range t.Primary.Columns {
		nums, values = append(nums, c.Num), append(values, row[t.MustOrdinal(c.Num)])
	}
	names, text := KeyText(t, nums, values, h.EvalContext().Settings)
	return e.WithDetail("The row has the primary key (%s)=(%s).", names, text)
}
