package backfill

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// portionRows is the maximum number of rows in one transaction of a backfill. After a conflict with a writer, the portions are
	// smaller.
	portionRows = 4096
	// portionBytes is the size of the buffered entries at which a portion ends early. A row can have many entries in an inverted index.
	portionBytes = 2 << 20
	// lockRows is the portion size below which a backfill locks the rows, because it has had repeated conflicts with writers.
	lockRows = 16
	// saveInterval is the interval at which the state of a backfill is saved.
	saveInterval = time.Second
)

// BufferedBytes estimates the memory of an entry in the write buffer of a transaction.
func BufferedBytes(key, value []byte) int64 {
	const overhead = 100
	return overhead + int64(len(key)+len(value))
}

// OnlineHost provides the table and the transactions of an online backfill.
type OnlineHost interface {
	// Version returns the current version of the table and the index. It returns an error if one of them was dropped.
	Version() (*catalog.Table, *catalog.Index, error)
	// Host returns a Host without a transaction, for the expressions of an index of t.
	Host(ctx context.Context, t *catalog.Table) Host
	// Run runs fn in a new SERIALIZABLE transaction that uses t, and commits it. After a conflict it runs fn again.
	// It returns current = false if there is a newer version of t. The transaction has then written nothing.
	Run(ctx context.Context, t *catalog.Table, fn func(ctx context.Context, txn catalog.Txn) error) (current bool, err error)
	// Save saves the state of the job.
	Save(ctx context.Context) error
}

// Online inserts the entries of existing rows into a write-only index, while others read and write the table. It continues at
// j.Next, and updates j.Next and j.Rows.
//
// It inserts the entries in portions. The transaction of a portion reads the rows and writes their entries.
// sql/schemachange/table/indexjob.go explains why the index is then complete.
func Online(ctx context.Context, h OnlineHost, j *job.Job) error {
	b := &online{h: h, job: j}
	return b.run(ctx)
}

type online struct {
	h   OnlineHost
	job *job.Job

	// These fields belong to one version of the table.
	t       *catalog.Table
	ix      *catalog.Index
	decoder *rowenc.Decoder
	// ords are the columns that the index depends on. row has the layout of the table.
	ords    []int
	row     types.Row
	encoder *indexEncoder

	// next is the start of the next portion, or nil at the end.
	next  keys.Key
	limit int
	saved time.Time
}

// version switches to the current version of the table. If another schema change has given the index or the rows new IDs, the
// backfill starts again.
func (b *online) version(ctx context.Context) error {
	t, ix, err := b.h.Version()
	if err != nil || t == b.t {
		return err
	}
	codec := rowenc.Of(t)
	enc, err := newIndexEncoder(b.h.Host(ctx, t), t, codec, ix)
	if err != nil {
		return err
	}
	span := rowenc.RowSpan(t)
	switch {
	case b.t == nil && span.Contains(b.job.Next):
		b.next = b.job.Next
	case b.t == nil || b.t.Primary.ID != t.Primary.ID || b.ix.ID != ix.ID:
		b.next, b.job.Rows = span.Start, 0
	}
	b.t, b.ix, b.encoder = t, ix, enc
	b.row = make(types.Row, len(t.Columns))
	b.ords = b.ords[:0]
	for i := range t.Columns {
		if c := &t.Columns[i]; !c.Dropped && (ix.Uses(c.Num) || t.Primary.Uses(c.Num)) {
			b.ords = append(b.ords, i)
		}
	}
	b.decoder = codec.NewDecoder(&t.Primary, b.ords)
	return nil
}

func (b *online) run(ctx context.Context) error {
	b.limit, b.saved = portionRows, time.Now()
	for {
		if err := b.version(ctx); err != nil || b.next == nil {
			return err
		}
		var resume keys.Key
		var rows int
		attempts := 0
		current, err := b.h.Run(ctx, b.t, func(ctx context.Context, txn catalog.Txn) (err error) {
			if attempts++; attempts > 1 {
				b.limit = max(b.limit/4, 1)
			}
			resume, rows, err = b.portion(ctx, txn)
			return err
		})
		if err != nil {
			return err
		}
		if !current {
			continue
		}
		b.next = resume
		b.job.Rows += uint64(rows)
		if attempts == 1 {
			b.limit = min(2*b.limit, portionRows)
		}
		if b.next != nil && time.Since(b.saved) >= saveInterval {
			b.job.Next, b.saved = b.next, time.Now()
			if err := b.h.Save(ctx); err != nil {
				return err
			}
		}
	}
}

// portion inserts the entries of the next rows. It returns the number of rows and the start of the next portion, or nil at the end.
func (b *online) portion(ctx context.Context, txn catalog.Txn) (resume keys.Key, n int, err error) {
	span := rowenc.RowSpan(b.t)
	var rows kv.Rows
	if resume, err = txn.ScanPage(ctx, b.next, span.End, int64(b.limit), &rows); err != nil {
		return nil, 0, err
	}
	resume = slices.Clone(resume)
	indexed, err := b.indexedByWriters(ctx, txn, &rows)
	if err != nil {
		return nil, 0, err
	}
	var unique []uniqueEntry
	var buffered int64
	for key, value := range rows.Pairs {
		if buffered >= portionBytes {
			b.limit = min(b.limit, max(n, lockRows+1)) // so that the next portion reads few rows in vain
			resume = bytes.Clone(key)
			break
		}
		if n++; indexed[n-1] {
			continue
		}
		if b.limit <= lockRows {
			locked, ok, err := txn.Get(ctx, key, kv.LockShare)
			if err != nil {
				return nil, 0, err
			}
			if value = bytes.Clone(locked); !ok {
				continue
			}
		}
		err := b.entries(ctx, txn, key, value, func() error {
			w := b.encoder
			if buffered += BufferedBytes(w.key, w.value); w.exclusive {
				unique = append(unique, uniqueEntry{bytes.Clone(w.key), bytes.Clone(w.value), key, value})
				return nil
			}
			return txn.Put(ctx, bytes.Clone(w.key), bytes.Clone(w.value))
		})
		if err != nil {
			return nil, 0, err
		}
	}
	return resume, n, b.insertUnique(ctx, txn, unique)
}

// indexedByWriters reports for each row whether a writer has stored its kept values, and thus its entries. The backfill must skip such a row.
// Its own calls of the functions may give other results, and nobody would then remove the entries of the writer.
func (b *online) indexedByWriters(ctx context.Context, txn catalog.Txn, rows *kv.Rows) ([]bool, error) {
	indexed := make([]bool, rows.Count)
	if !b.ix.KeepsValues {
		return indexed, nil
	}
	var ks [][]byte
	for key := range rows.Pairs {
		ks = append(ks, b.encoder.codec.KeptKey(b.ix, key))
	}
	return indexed, txn.GetMany(ctx, ks, kv.LockNone, func(i int, kept []byte) error {
		indexed[i] = kept != nil
		return nil
	})
}

// entries is indexEncoder.entries for a stored row.
func (b *online) entries(ctx context.Context, txn catalog.Txn, key, value []byte, fn func() error) (err error) {
	for i, ord := range b.ords {
		if b.row[ord], err = b.decoder.Datum(i, key, value); err != nil {
			return err
		}
	}
	if err := rowenc.Of(b.t).LoadRow(ctx, txn, b.row); err != nil {
		return err
	}
	return b.encoder.entries(b.row, fn)
}

// uniqueEntry is an entry whose key no other row may have.
type uniqueEntry struct{ key, value, rowKey, rowValue []byte }

// insertUnique writes the entries that the index lacks. It locks and reads all keys in one round. Without the locks, the commit would have to
// verify thousands of scattered reads, as spans that cover most of the index.
func (b *online) insertUnique(ctx context.Context, txn catalog.Txn, entries []uniqueEntry) error {
	slices.SortFunc(entries, func(a, b uniqueEntry) int { return bytes.Compare(a.key, b.key) })
	ks := make([][]byte, len(entries))
	for i := range entries {
		ks[i] = entries[i].key
	}
	return txn.GetMany(ctx, ks, kv.LockUpdate, func(i int, held []byte) error {
		switch e := &entries[i]; {
		case held != nil && !bytes.Equal(held, e.value), i > 0 && bytes.Equal(ks[i-1], e.key):
			return b.entries(ctx, txn, e.rowKey, e.rowValue, func() error { return b.encoder.duplicate(b.encoder.values) })
		case held == nil:
			return txn.Put(ctx, e.key, e.value)
		}
		return nil
	})
}
