package journal

import (
	"context"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// Txn is the transaction that writes the records. *txn.Txn implements and documents the methods.
type Txn interface {
	Put(ctx context.Context, key, value []byte) error
	Amend(ctx context.Context, key, value []byte) error
}

// Clock gives the times in the keys.
type Clock interface{ Now() hlc.Timestamp }

// Writer writes the records of a session's transactions. It keeps the last chunk in memory until Flush. The zero value follows no
// table. Only SkippedBefore is safe for concurrent use.
type Writer struct {
	txn      Txn
	coll     *catalog.Collection
	clock    Clock
	database catalog.ID
	at       Mark
	// prefix begins the keys of the transaction. It is nil before the first chunk is written.
	prefix keys.Key
	// noted has the last recorded version of each object, or nil if it was dropped.
	noted map[catalog.ID]catalog.Descriptor
	// skipped is the generation of the catalog with which the transaction has first left out a change, or 0.
	skipped atomic.Uint64

	// followed and published are valid for this generation of the committed catalog.
	generation uint64
	followed   catalog.Followed
	published  map[catalog.ID]bool

	// These fields are scratch memory.
	fields   [4][]byte
	identity types.Row
}

// Mark is a position in the records of a transaction.
type Mark struct {
	// chunk has the bytes so far of the chunk with the given number. They never change, so a rollback can continue with them.
	chunk  []byte
	number uint64
	// adds says that the chunk has a part of a new row or of a message.
	adds bool
	// descriptors counts the records of descriptors.
	descriptors int
}

// Begin starts a transaction, or starts it again. coll is its catalog.
func (w *Writer) Begin(txn Txn, coll *catalog.Collection, clock Clock) {
	w.End()
	w.txn, w.coll, w.clock, w.database = txn, coll, clock, coll.Path.Database
}

// End is called when the transaction has committed or rolled back, or has been prepared.
func (w *Writer) End() {
	w.txn, w.coll, w.at, w.prefix, w.noted = nil, nil, Mark{}, nil, nil
	if w.skipped.Load() != 0 {
		w.skipped.Store(0)
	}
}

// SkippedBefore reports whether the open transaction has left out changes because of a catalog before the given generation.
func (w *Writer) SkippedBefore(generation uint64) bool {
	g := w.skipped.Load()
	return g != 0 && g < generation
}

// Mark returns the present position, for a savepoint.
func (w *Writer) Mark() Mark { return w.at }

// RollbackTo removes the records after a position. The transaction must have undone its writes since then.
func (w *Writer) RollbackTo(m Mark) {
	if m.descriptors != w.at.descriptors {
		for id := range w.noted {
			w.noted[id] = undone
		}
	}
	w.at = m
}

// undone stands for a version whose record may have been rolled back.
var undone catalog.Descriptor = new(catalog.Unreadable)

// FollowedIn returns which tables of the current database are followed.
func FollowedIn(coll *catalog.Collection) catalog.Followed {
	if d, ok := coll.ByID(coll.Path.Database).(*catalog.Database); ok {
		return d.Followed
	}
	return catalog.FollowedNone
}

func inAnyPublication(coll *catalog.Collection, t *catalog.Table) bool {
	return slices.ContainsFunc(coll.Publications(), func(p *catalog.Publication) bool {
		_, ok := coll.Published(p, t)
		return ok
	})
}

// Followed reports whether the database has a slot.
func (w *Writer) Followed() bool {
	if w.coll == nil {
		return false
	}
	if g := w.coll.Generation(); g != w.generation {
		w.generation, w.followed, w.published = g, FollowedIn(w.coll), nil
	}
	return w.followed != catalog.FollowedNone
}

// Loan is the position of a Writer. With it, the Writer of another node continues the records for one statement (package remote).
type Loan struct {
	at     Mark
	prefix keys.Key
	// skipped says that the transaction has left out a change.
	skipped bool
}

// Code encodes or decodes l.
func (l *Loan) Code(c *kv.Coder) {
	c.Bytes(&l.at.chunk)
	c.Bytes((*[]byte)(&l.prefix))
	kv.CodeInts(c, &l.at.number)
	c.Bools(&l.at.adds, &l.skipped)
}

// MayLend reports whether a Loan can describe w. It cannot once the transaction has recorded descriptors.
func (w *Writer) MayLend() bool { return w.noted == nil }

// Lend returns the position for another node. That node may leave out changes, so a new slot waits for the transaction until Resume.
// The other node must use a catalog that is at least as new as this node's after the call.
func (w *Writer) Lend() Loan {
	l := w.Return(Loan{})
	if !l.skipped {
		w.skipped.Store(w.coll.Generation())
	}
	return l
}

// Return returns the position of a Writer that has continued from borrowed.
func (w *Writer) Return(borrowed Loan) Loan {
	return Loan{w.at, w.prefix, borrowed.skipped || w.skipped.Load() != 0}
}

// Resume continues from the result of Lend or Return.
func (w *Writer) Resume(l Loan) {
	w.at, w.prefix = l.at, slices.Clip(slices.Clone(l.prefix))
	if w.at.chunk = slices.Clone(l.at.chunk); !l.skipped {
		w.skipped.Store(0)
	}
}

// wants reports whether the slots want the changes of t, or messages if t is nil.
func (w *Writer) wants(t *catalog.Table) bool {
	if w.coll == nil || t != nil && !t.Publishable() {
		return false
	}
	// A new slot first changes the catalog, and then calls SkippedBefore. The transaction first sets skipped, and then reads the
	// catalog. So the slot sees the transaction, or the transaction sees the slot.
	first := w.skipped.Load() == 0
	if first {
		w.skipped.Store(w.coll.Generation())
	}
	wanted := w.Followed() && (t == nil || w.followed == catalog.FollowedAll || w.isPublished(t))
	if wanted && first {
		w.skipped.Store(0)
	}
	return wanted
}

func (w *Writer) isPublished(t *catalog.Table) bool {
	if w.coll.HasChanges() {
		return inAnyPublication(w.coll, t)
	}
	is, known := w.published[t.ID]
	if !known {
		if w.published == nil {
			w.published = map[catalog.ID]bool{}
		}
		is = inAnyPublication(w.coll, t)
		w.published[t.ID] = is
	}
	return is
}

// Follows reports whether a statement must pass its changes of a table to Row. The statement calls it before its first change.
func (w *Writer) Follows(ctx context.Context, t *catalog.Table) (bool, error) {
	if !w.wants(t) {
		return false, nil
	}
	return true, w.noteCatalog(ctx)
}

// noteCatalog records the objects that the transaction has changed since the last call.
func (w *Writer) noteCatalog(ctx context.Context) error {
	if !w.coll.HasChanges() && w.noted == nil {
		return nil
	}
	if w.noted == nil {
		w.noted = map[catalog.ID]catalog.Descriptor{}
	}
	for was, is := range w.coll.EachChange {
		if is == nil {
			is = was
		}
		if _, ok := w.noted[is.Head().ID]; !ok && is.Head().Database == w.database {
			w.noted[is.Head().ID] = undone
		}
	}
	for _, id := range slices.Sorted(maps.Keys(w.noted)) {
		d := w.coll.ByID(id)
		if _, unreadable := d.(*catalog.Unreadable); unreadable || d == w.noted[id] {
			continue
		}
		var encoded []byte
		if d != nil {
			encoded = catalog.EncodeDescriptor(d)
		}
		w.at.descriptors++
		if err := w.append(ctx, KindDescriptor, uint32(id), encoded); err != nil {
			return err
		}
		w.noted[id] = d
	}
	return nil
}

// scratchBytesMax is the capacity of the largest field whose memory is reused.
const scratchBytesMax = 16 << 10

// Row records the change of a row. old is nil for an insert, and row for a delete.
func (w *Writer) Row(ctx context.Context, t *catalog.Table, old, row types.Row) (err error) {
	codec, f := rowenc.Of(t), &w.fields
	for i := range f {
		f[i] = f[i][:0]
	}
	if old != nil {
		if f[0], err = codec.AppendRowKey(f[0], old); err != nil {
			return err
		}
		f[1] = codec.AppendRow(f[1], w.identityOf(t, old))
		clear(w.identity)
	}
	if row != nil {
		if f[2], err = codec.AppendRowKey(f[2], row); err != nil {
			return err
		}
		f[3] = codec.AppendRow(f[3], row)
	}
	err = w.append(ctx, KindRow, uint32(t.ID), f[:]...)
	for i := range f {
		if cap(f[i]) > scratchBytesMax {
			f[i] = nil
		}
	}
	return err
}

// identityOf returns the part of an old row that consumers get. A partition may be published with the identity of an ancestor, so
// its rows stay complete.
func (w *Writer) identityOf(t *catalog.Table, old types.Row) types.Row {
	x := t.IdentityKey()
	if x == nil || t.Parent != 0 {
		return old
	}
	w.identity = w.identity[:0]
	for range old {
		w.identity = append(w.identity, types.Null)
	}
	for _, c := range x.Columns {
		ord := t.MustOrdinal(c.Num)
		w.identity[ord] = old[ord]
	}
	return w.identity
}

// Truncate records the truncation of the followed ones among the tables.
func (w *Writer) Truncate(ctx context.Context, tables []*catalog.Table, options uint32) error {
	var ids []byte
	for _, t := range tables {
		if w.wants(t) {
			ids = binary.BigEndian.AppendUint32(ids, uint32(t.ID))
		}
	}
	if ids == nil {
		return nil
	}
	if err := w.noteCatalog(ctx); err != nil {
		return err
	}
	return w.append(ctx, KindTruncate, options, ids)
}

// Message records a transactional message, if the database has a slot.
func (w *Writer) Message(ctx context.Context, prefix, content []byte) error {
	if !w.wants(nil) {
		return nil
	}
	if err := w.append(ctx, KindMessage, 1, prefix, content); err != nil {
		return err
	}
	// The message must count as a write. Otherwise its statement could start over without a rollback.
	return w.flush(ctx, w.txn.Put)
}

// Used reports whether the transaction has records.
func (w *Writer) Used() bool { return w.at.number > 0 || len(w.at.chunk) > 0 }

// Flush writes the last chunk. It must be called before the commit.
func (w *Writer) Flush(ctx context.Context) error {
	if len(w.at.chunk) == 0 {
		return nil
	}
	// With Put, a statement would mistake this for a write of its triggers or functions, and repeat its checks.
	return w.flush(ctx, w.txn.Amend)
}

func (w *Writer) flush(ctx context.Context, put func(ctx context.Context, key, value []byte) error) error {
	if w.prefix == nil {
		w.prefix = slices.Clip(binary.BigEndian.AppendUint64(KeyAt(w.database, w.clock.Now()), rand.Uint64()))
	}
	key := binary.BigEndian.AppendUint64(w.prefix, w.at.number)
	if !w.at.adds {
		key = binary.BigEndian.AppendUint64(key, w.at.number)
	}
	err := put(ctx, key, w.at.chunk)
	w.at.chunk, w.at.number, w.at.adds = nil, w.at.number+1, false
	return err
}

func (w *Writer) append(ctx context.Context, kind Kind, number uint32, fields ...[]byte) error {
	removes := kind == KindTruncate || kind == KindDescriptor || kind == KindRow && len(fields[2]) == 0
	var buf [16]byte
	err := w.write(ctx, !removes, append(binary.AppendUvarint(append(buf[:0], byte(kind)), uint64(number)), byte(len(fields))))
	for i := 0; i < len(fields) && err == nil; i++ {
		if err = w.write(ctx, !removes, binary.AppendUvarint(buf[:0], uint64(len(fields[i])))); err == nil {
			err = w.write(ctx, !removes, fields[i])
		}
	}
	return err
}

// firstChunkBytes is the initial capacity of a chunk.
const firstChunkBytes = 256

// write appends bytes. A full chunk stays in memory until more bytes follow. adds says that the bytes belong to a new
// row or to a message.
func (w *Writer) write(ctx context.Context, adds bool, data []byte) error {
	for len(data) > 0 {
		if len(w.at.chunk) == chunkBytes {
			if err := w.Flush(ctx); err != nil {
				return err
			}
		}
		if w.at.chunk == nil {
			w.at.chunk = append(make([]byte, 0, firstChunkBytes), format)
		}
		n := min(len(data), chunkBytes-len(w.at.chunk))
		w.at.chunk, data = append(w.at.chunk, data[:n]...), data[n:]
		w.at.adds = w.at.adds || adds
	}
	return nil
}

// PutMessage records a message that is not transactional, in a transaction that writes nothing else.
func PutMessage(ctx context.Context, txn catalog.Txn, clock Clock, database catalog.ID, prefix, content []byte) error {
	return putRecord(ctx, txn, clock, database, KindMessage, 0, prefix, content)
}

// PutLoad records that a transaction creates a table with rows that no statement has written. The transaction must not change them.
func PutLoad(ctx context.Context, txn catalog.Txn, clock Clock, t *catalog.Table) error {
	return putRecord(ctx, txn, clock, t.Database, KindLoad, uint32(t.ID))
}

// putRecord writes one record in a transaction that belongs to no session.
func putRecord(ctx context.Context, txn catalog.Txn, clock Clock, database catalog.ID, kind Kind, number uint32, fields ...[]byte) error {
	w := Writer{txn: backgroundTxn{txn}, clock: clock, database: database}
	if err := w.append(ctx, kind, number, fields...); err != nil {
		return err
	}
	return w.Flush(ctx)
}

type backgroundTxn struct{ catalog.Txn }

func (t backgroundTxn) Amend(ctx context.Context, key, value []byte) error {
	return t.Put(ctx, key, value)
}
