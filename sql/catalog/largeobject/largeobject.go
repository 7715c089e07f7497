// Package largeobject reads and writes the data of large objects, for the functions lo_open, loread, lo_put and similar.
//
// The data are divided into chunks of 256 kB, which are rows of the transactional store (catalog.LargeObjectChunk). So they are
// part of the transaction like rows of a table: others see changes after the commit, and a rollback undoes them. A write locks
// the chunks that it changes.
//
// Clients transfer objects in small pieces, and psql uses 8 kB. Two mechanisms keep such a piece from costing a whole chunk:
//
//   - A write changes the chunk in the write buffer of the transaction (txn.Txn.Update). This package has no buffer of its own,
//     so savepoints, errors and other readers in the transaction need no special care.
//   - A read keeps the rest of its chunk in a Cache, for the read that continues it.
//
// Package catalog has the owner and the privileges of an object, and the format of chunks. The callers check the privileges.
//
// # Chunks and external values
//
// A chunk is stored like an external value of a table (package rowenc): as an ordinary key apart from the small row of its owner. The
// transaction, the log and the store treat both alike. But the owner has no reference to a chunk, for three reasons:
//
//   - A reference has the hash of its value, so each write changes the owner. Writers of different parts of an object would wait for each
//     other, which they do not in PostgreSQL. The row of an object of 1 GB would have 48 kB of references.
//   - With a row for each chunk instead, each access would need two keys and two round trips. Nobody reads such a row without its data.
//   - Each piece of 8 kB would hash its whole chunk again.
//
// PostgreSQL does not store large objects in TOAST tables either.
package largeobject

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/txn"
)

// SizeMax is the maximum size of a large object, as in PostgreSQL.
const SizeMax = catalog.LargeObjectPage * (1<<31 - 1)

// Object is an open large object in a transaction.
type Object struct {
	desc  *catalog.LargeObject
	txn   *txn.Txn
	cache *Cache
	// at is the snapshot of the reads. After Freeze, the object owns its mark, and size is the size in this snapshot.
	at     txn.Snapshot
	frozen bool
	size   int64
}

// Open returns an object whose reads see the snapshot of the present statement and all writes of t. All objects of a transaction
// must have the same cache.
func Open(t *txn.Txn, cache *Cache, desc *catalog.LargeObject) *Object {
	return &Object{desc: desc, txn: t, cache: cache}
}

// ID returns the ID of the object.
func (o *Object) ID() catalog.ID { return o.desc.ID }

// Freeze makes all later reads see the object as it is now, whatever this or another transaction writes. PostgreSQL does this for
// objects that are opened only for reading. The caller must not write through o afterwards. After a rollback to an earlier
// savepoint, it may only call Close.
func (o *Object) Freeze(ctx context.Context) error {
	size, err := o.Size(ctx)
	if err != nil {
		return err
	}
	if size >= catalog.LargeObjectChunk { // Size has not read all chunks
		if err := o.txn.Settle(ctx, txn.ForTimestamp); err != nil {
			return err
		}
	}
	mark := o.at.Writes
	if o.at, o.frozen, o.size = o.txn.Frozen(), true, size; mark != nil {
		o.at.Writes = mark.Share()
	} else {
		o.at.Writes = o.txn.Mark()
	}
	return nil
}

// Close releases the resources of the object. The end of the transaction does this, too.
func (o *Object) Close() {
	o.cache.forget(func(w *window) bool { return w.reader == o })
	if o.frozen {
		o.at.Writes.Close()
	}
}

// scan reads one page of rows into the cache's scratch memory.
func (o *Object) scan(ctx context.Context, start, end []byte, opt txn.ScanOptions) (rows *kv.Rows, resume []byte, err error) {
	rows = &o.cache.rows
	rows.Reset()
	resume, err = o.txn.At(o.at).Scan(ctx, start, end, opt, rows)
	return rows, resume, err
}

// Size returns the number of bytes up to the end of the last page.
func (o *Object) Size(ctx context.Context) (size int64, err error) {
	if o.frozen {
		return o.size, nil
	}
	span := o.desc.DataSpan()
	for end := span.End; end != nil; {
		rows, resume, err := o.scan(ctx, span.Start, end, txn.ScanOptions{Reverse: true, MaxRows: 1})
		if err != nil {
			return 0, err
		}
		if key, value, _, _, ok := rows.Next(0); ok {
			err := o.desc.EachPage(o.desc.ChunkOfKey(key), value, func(page int64, data []byte) error {
				size = page*catalog.LargeObjectPage + int64(len(data))
				return nil
			})
			return size, err
		}
		end = resume
	}
	return 0, nil
}

// Read fills b with the data at an offset. It returns less than len(b) only at the end of the object.
func (o *Object) Read(ctx context.Context, b []byte, offset int64) (n int, err error) {
	for n < len(b) && offset < SizeMax {
		w := o.cache.continued(o, offset)
		loads := w == nil
		if loads {
			w = o.cache.claim(o)
			if err := o.load(ctx, w, offset, offset+int64(len(b)-n)); err != nil {
				return 0, err
			}
		}
		copied := copy(b[n:], w.data[min(offset-w.start, int64(len(w.data))):])
		n, offset = n+copied, offset+int64(copied)
		w.next = offset
		if loads && len(w.data) < windowBytes {
			break
		}
	}
	return n, nil
}

// load reads the window that contains an offset. If the window ends before the offset until, it is full or the object ends there.
func (o *Object) load(ctx context.Context, w *window, offset, until int64) error {
	w.start, w.data = offset-offset%windowBytes, w.data[:0]
	w.next = -1 // nothing continues a read that has failed
	if o.frozen && offset >= o.size {
		return nil
	}
	addPage := func(page int64, data []byte) error {
		w.fillTo(page * catalog.LargeObjectPage)
		w.data = append(w.data, data...)
		return nil
	}
	end := o.desc.ChunkKey((w.start + windowBytes) / catalog.LargeObjectChunk)
	for start := o.desc.ChunkKey(w.start / catalog.LargeObjectChunk); start != nil; {
		rows, resume, err := o.scan(ctx, start, end, txn.ScanOptions{})
		if err != nil {
			return err
		}
		for key, value := range rows.Pairs {
			if err := o.desc.EachPage(o.desc.ChunkOfKey(key), value, addPage); err != nil {
				return err
			}
		}
		start = resume
	}
	if len(w.data) == windowBytes || w.start+int64(len(w.data)) >= until {
		return nil
	}
	// Pages are missing at the end of the window, or the object ends there.
	size, err := o.Size(ctx)
	w.fillTo(min(size, w.start+windowBytes))
	return err
}

// Write replaces the data at an offset. The object grows if necessary. coll is the catalog of the transaction.
func (o *Object) Write(ctx context.Context, coll *catalog.Collection, b []byte, offset int64) error {
	o.cache.changed(o.desc.ID)
	coll.Locks.NoteLargeObjectWrite()
	for size := int64(catalog.LargeObjectChunk); len(b) > 0; {
		from := offset % size
		n := min(int64(len(b)), size-from)
		if err := o.txn.Update(ctx, o.desc.ChunkKey(offset/size), func(value []byte) []byte {
			return o.desc.WriteChunk(value, int(from), b[:n])
		}); err != nil {
			return err
		}
		b, offset = b[n:], offset+n
	}
	return nil
}

// Truncate sets the size of the object. New bytes are zero. coll is the catalog of the transaction.
func (o *Object) Truncate(ctx context.Context, coll *catalog.Collection, size int64) error {
	o.cache.changed(o.desc.ID)
	coll.Locks.NoteLargeObjectWrite()
	last, rest := size/catalog.LargeObjectChunk, size%catalog.LargeObjectChunk
	if err := o.txn.Update(ctx, o.desc.ChunkKey(last), func(value []byte) []byte {
		return o.desc.TruncateChunk(value, int(rest))
	}); err != nil {
		return err
	}
	return coll.LargeObjects().RemoveChunks(ctx, o.desc, last+1)
}
