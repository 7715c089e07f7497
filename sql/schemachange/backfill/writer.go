package backfill

import (
	"bytes"
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
)

const (
	// writeBytes is the size at which rows of new data are sent. The leaseholder writes them as one sorted table, unless they
	// overlap earlier ones.
	writeBytes = 2 << 20
	// sortBytes is the maximum size of the pairs that one statement collects in order to sort them.
	sortBytes = 32 << 20
	// writesInFlight is the maximum number of concurrent writes of one statement.
	writesInFlight = 4
)

// Writer writes the data of new indexes, which can be the primary index of a new table. Nobody else can access these indexes
// yet. One goroutine at a time may use it.
type Writer struct {
	h BuildHost
	// db is nil if the sorted pairs are written in the transaction.
	db      *Direct
	buffers map[keySpace]*sortBuffer
	pacer   pacer
	group   *errgroup.Group
	ctx     context.Context // ends when a write has failed
	// buffered is the size of all buffers. room is their limit.
	buffered, room int
	// spans are the spans to write. They are nil once Guard protects them.
	spans []keys.Span
}

// keySpace identifies a buffer. External values and kept values have their own, so that keys in row order need no sort.
type keySpace struct {
	index *catalog.Index
	apart bool
}

// NewWriter returns a Writer for indexes of t. The caller must close it.
func NewWriter(ctx context.Context, h BuildHost, t *catalog.Table, indexes ...*catalog.Index) *Writer {
	w := &Writer{h: h, buffers: map[keySpace]*sortBuffer{}, room: writeBytes}
	if t.InRanges() {
		w.db = h.Direct()
	}
	for _, ix := range indexes {
		w.spans = append(w.spans, t.IndexSpan(ix))
	}
	if w.db != nil {
		w.pacer = pacer{began: w.db.Now(), turn: make(chan struct{}, 1)}
	}
	w.group, w.ctx = errgroup.WithContext(ctx)
	w.group.SetLimit(writesInFlight)
	return w
}

// Put writes an entry of ix. It copies key and value.
func (w *Writer) Put(ctx context.Context, ix *catalog.Index, key, value []byte) error {
	space := keySpace{ix, rowenc.IsExternalKey(key) || rowenc.IsKeptKey(key)}
	b := w.buffers[space]
	if b == nil {
		b = new(sortBuffer)
		w.buffers[space] = b
	}
	w.buffered += b.add(key, value)
	if !b.unsorted && b.size >= writeBytes {
		return w.flush(ctx, b)
	}
	if w.buffered <= w.room || w.grow() {
		return nil
	}
	for _, other := range w.buffers {
		if other.size > b.size {
			b = other
		}
	}
	return w.spill(ctx, b)
}

// grow doubles the room for the buffers, if the session has enough free memory at this moment.
func (w *Writer) grow() bool {
	// The sorts and the spare capacity of the buffers need up to as much memory as the pairs.
	if w.room >= sortBytes || w.h.EvalContext().Settings.Meter.Room(4*int64(w.room)) != nil {
		return false
	}
	w.room *= 2
	return true
}

// spill empties b. If the keys do not ascend, it keeps the pairs in a temporary file for a later merge. If there is no space for
// that, it writes them at once.
func (w *Writer) spill(ctx context.Context, b *sortBuffer) error {
	if !b.unsorted {
		return w.flush(ctx, b)
	}
	if b.spilled == nil {
		file, err := w.h.TempFile()
		if err != nil {
			return w.flush(ctx, b)
		}
		b.spilled = &runFile{file: file}
	}
	if b.spilled.add(b) != nil {
		return cmp.Or(w.flush(ctx, b), w.merge(ctx, b))
	}
	w.empty(b)
	if b.spilled.memory > w.room/2 {
		return w.merge(ctx, b)
	}
	return nil
}

// merge starts to write the spilled pairs of b, and removes their file.
func (w *Writer) merge(ctx context.Context, b *sortBuffer) error {
	if b.spilled == nil {
		return nil
	}
	defer b.dropSpilled()
	return b.spilled.merge(func(portion []byte) error { return w.send(ctx, portion) })
}

// flush starts to write the pairs in the memory of b, and empties it.
func (w *Writer) flush(ctx context.Context, b *sortBuffer) error {
	if err := b.portions(writeBytes, func(portion []byte) error { return w.send(ctx, portion) }); err != nil {
		return err
	}
	w.empty(b)
	return nil
}

func (w *Writer) empty(b *sortBuffer) {
	w.buffered -= b.size
	*b = sortBuffer{rows: kv.Rows{Buf: make([]byte, 0, min(b.size, writeBytes)+writeBytes/8)}, spilled: b.spilled}
}

// guard passes the spans of the writer to Direct.Guard, once. It must be called before the first write.
func (w *Writer) guard(ctx context.Context) error {
	if w.spans != nil {
		if err := w.db.Guard(ctx, w.spans); err != nil {
			return w.db.retryIfAmbiguous(err)
		}
		w.spans = nil
	}
	return nil
}

// send starts to write pairs that are in key order.
func (w *Writer) send(ctx context.Context, portion []byte) error {
	if w.db == nil {
		for key, value := range (&kv.Rows{Buf: bytes.Clone(portion)}).Pairs {
			if err := w.h.Txn().Put(ctx, key, value); err != nil {
				return err
			}
		}
		return ctx.Err()
	}
	if err := w.guard(ctx); err != nil {
		return err
	}
	if w.ctx.Err() != nil {
		return cmp.Or(w.group.Wait(), context.Cause(w.ctx))
	}
	w.group.Go(func() error { return w.db.retryIfAmbiguous(w.pacer.send(w.ctx, w.db, portion)) })
	return nil
}

// complete starts to write all remaining pairs of b.
func (w *Writer) complete(ctx context.Context, b *sortBuffer) (err error) {
	switch {
	case b.size == 0:
	case b.spilled == nil:
		err = w.flush(ctx, b)
	default:
		err = w.spill(ctx, b)
	}
	if err != nil {
		return err
	}
	return w.merge(ctx, b)
}

// retryIfAmbiguous converts an ambiguous write error to an error that retries the transaction. This is safe because the transaction has
// not committed, and the next attempt uses new index IDs.
func (d *Direct) retryIfAmbiguous(err error) error {
	if kv.IsAmbiguous(err) {
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: d.Now()}
	}
	return err
}

// Finish completes the writes, so that the transaction sees them. It returns the timestamp for Table.ValidFrom, or zero if nothing
// was written outside of the transaction.
func (w *Writer) Finish(ctx context.Context) (validFrom hlc.Timestamp, err error) {
	for _, b := range w.buffers {
		if err == nil {
			err = w.complete(ctx, b)
		}
		b.dropSpilled()
	}
	if err = cmp.Or(err, w.group.Wait()); err != nil || len(w.buffers) == 0 || w.db == nil {
		return 0, err
	}
	validFrom = w.db.Now()
	return validFrom, w.db.CatchUp(validFrom)
}

// Close waits for the writes in progress, and removes temporary files.
func (w *Writer) Close() {
	_ = w.group.Wait()
	for _, b := range w.buffers {
		b.dropSpilled()
	}
}
