package catalog

import (
	"bytes"
	"context"
	"encoding/binary"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// LargeObject describes a large object. A database can have millions of them, so they are not part of the catalog snapshot. They
// are rows of their own system table, and transactions read them when they need them. The data are stored apart, in chunks
// (largechunk.go).
type LargeObject struct {
	Header `d:"1"`
}

// DescKind returns KindLargeObject.
func (*LargeObject) DescKind() Kind { return KindLargeObject }

func largeObjectKey(db, id ID) keys.Key {
	return SystemKey(sysLargeObjects, uint64(db), uint64(id))
}

// LargeObjects reads and writes the rows that describe the large objects of a database, in one transaction.
type LargeObjects struct {
	db       DB
	txn      Txn
	database ID
	catalog  interface {
		NewID(context.Context) (ID, error)
		initialGrants(Descriptor) []Grant
	}
	roles roleLocks
}

// LargeObjects returns the large objects of the current database.
func (c *Collection) LargeObjects() LargeObjects {
	return LargeObjects{c.db, c.txn, c.Path.Database, c, roleLocks{c}}
}

// In returns the same objects, as another view of the transaction shows them.
func (lo LargeObjects) In(txn Txn) LargeObjects {
	lo.txn = txn
	return lo
}

// Get returns a large object of the session's database. Without a lock, it reads the transaction's snapshot, so that the
// object agrees with its data and with the rows that refer to it. With a lock, it reads the newest version, and nobody else can
// change or delete the object until the transaction ends.
func (lo LargeObjects) Get(ctx context.Context, id ID, lock kv.LockStrength) (*LargeObject, error) {
	o, err := lo.Lookup(ctx, id, lock)
	if err == nil && o == nil {
		err = sqlstate.New(sqlstate.UndefinedObject, "large object %d does not exist", id)
	}
	return o, err
}

// Lookup is like Get, but returns nil if the object does not exist.
func (lo LargeObjects) Lookup(ctx context.Context, id ID, lock kv.LockStrength) (*LargeObject, error) {
	if lo.txn == nil {
		return nil, nil
	}
	txn := lo.txn
	if lock == kv.LockNone {
		txn = txn.AtSnapshot()
	}
	value, ok, err := txn.Get(ctx, largeObjectKey(lo.database, id), lock)
	if err != nil || !ok {
		return nil, err
	}
	if lock != kv.LockNone {
		value = bytes.Clone(value)
		if err := lo.checkSnapshot(ctx, id, value); err != nil {
			return nil, err
		}
	}
	return decodeLargeObject(value)
}

// checkSnapshot returns a *kv.RetryError unless the snapshot has the newest row of a large object, which is nil if there is none.
// Data are read at the snapshot. They could otherwise belong to a deleted object of another owner, which had the same ID.
func (lo LargeObjects) checkSnapshot(ctx context.Context, id ID, newest []byte) error {
	key := largeObjectKey(lo.database, id)
	visible, _, err := lo.txn.AtSnapshot().Get(ctx, key, kv.LockNone)
	if err == nil && !bytes.Equal(visible, newest) {
		return &kv.RetryError{Reason: kv.RetryWriteTooOld, RetryTS: lo.db.Now(), Conflict: kv.Conflict{Key: key}}
	}
	return err
}

func decodeLargeObject(value []byte) (*LargeObject, error) {
	d, err := DecodeDescriptor(value)
	if err != nil {
		return nil, err
	}
	o, ok := d.(*LargeObject)
	if !ok {
		return nil, errDescriptor
	}
	return o, nil
}

// Create creates an empty large object. If id is 0, it chooses an unused one.
func (lo LargeObjects) Create(ctx context.Context, id, owner ID) (*LargeObject, error) {
	for chosen := id; ; {
		if id == 0 {
			var err error
			if chosen, err = lo.catalog.NewID(ctx); err != nil {
				return nil, err
			}
		}
		_, exists, err := lo.txn.Get(ctx, largeObjectKey(lo.database, chosen), kv.LockUpdate)
		switch {
		case err != nil:
			return nil, err
		case exists && id == 0:
			continue
		case exists:
			return nil, sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint \"pg_largeobject_metadata_oid_index\"").
				WithDetail("Key (oid)=(%d) already exists.", id)
		}
		if err := lo.checkSnapshot(ctx, chosen, nil); err != nil {
			return nil, err
		}
		o := &LargeObject{Header{ID: chosen, Name: strconv.FormatUint(uint64(chosen), 10), Database: lo.database, Owner: owner}}
		o.Grants = lo.catalog.initialGrants(o)
		return o, lo.Put(ctx, o)
	}
}

// Put stores a changed large object. It keeps its owner and grantees from being dropped meanwhile.
func (lo LargeObjects) Put(ctx context.Context, o *LargeObject) error {
	if err := lo.roles.share(ctx, rolesOf(o)); err != nil {
		return err
	}
	return lo.txn.Put(ctx, largeObjectKey(o.Database, o.ID), EncodeDescriptor(o))
}

// Remove deletes a large object and its data.
func (lo LargeObjects) Remove(ctx context.Context, o *LargeObject) error {
	if err := lo.txn.Delete(ctx, largeObjectKey(o.Database, o.ID)); err != nil {
		return err
	}
	return lo.RemoveChunks(ctx, o, 0)
}

// blindDeletesMax is the maximum number of consecutive chunks that RemoveChunks deletes after it has found the first of them.
const blindDeletesMax = 64

// RemoveChunks deletes the chunks of a large object, beginning with the given one. It reads only few of them. Most objects have no
// gaps, and it costs less to delete a missing chunk than to read one that exists.
func (lo LargeObjects) RemoveChunks(ctx context.Context, o *LargeObject, chunk int64) error {
	var rows kv.Rows
	end := o.DataSpan().End
	for start, run := o.ChunkKey(chunk), int64(1); start != nil; {
		rows.Reset()
		resume, err := lo.txn.ScanPage(ctx, start, end, 1, &rows)
		if err != nil {
			return err
		}
		key, _, _, _, ok := rows.Next(0)
		if !ok {
			start = resume
			continue
		}
		found := o.ChunkOfKey(key)
		if found != chunk {
			run = 1 // there was a gap
		}
		for chunk = found; chunk < found+run; chunk++ {
			if err := lo.txn.Delete(ctx, o.ChunkKey(chunk)); err != nil {
				return err
			}
		}
		start, run = o.ChunkKey(chunk), min(2*run, blindDeletesMax)
	}
	return nil
}

// All calls f for the newest version of every large object of a database, or of all databases if db is 0, in order of ID.
func (lo LargeObjects) All(ctx context.Context, db ID, f func(*LargeObject) error) error {
	if lo.txn == nil {
		return nil
	}
	return scanLargeObjects(ctx, lo.txn, db, f)
}

// Visible is like LargeObjects, but reads the transaction's snapshot.
func (lo LargeObjects) Visible(ctx context.Context, db ID, f func(*LargeObject) error) error {
	if lo.txn == nil {
		return nil
	}
	return scanLargeObjects(ctx, lo.txn.AtSnapshot(), db, f)
}

func scanLargeObjects(ctx context.Context, txn Txn, db ID, f func(*LargeObject) error) error {
	span := SystemSpan(sysLargeObjects)
	if db != 0 {
		span.Start = SystemKey(sysLargeObjects, uint64(db))
		span.End = keys.PrefixEnd(span.Start)
	}
	return ScanAll(ctx, txn, span, func(_, value []byte) error {
		o, err := decodeLargeObject(value)
		if err != nil {
			return err
		}
		return f(o)
	})
}

// Pages calls f for every page of a large object. It reads the transaction's snapshot. data is valid only during the
// call.
func (lo LargeObjects) Pages(ctx context.Context, o *LargeObject, f func(page int64, data []byte) error) error {
	return ScanAll(ctx, lo.txn.AtSnapshot(), o.DataSpan(), func(key, value []byte) error {
		return o.EachPage(o.ChunkOfKey(key), value, f)
	})
}

// LargeObjectSpans returns the spans of the descriptors and the data of all large objects of a database.
func LargeObjectSpans(db ID) (spans []keys.Span) {
	for _, table := range []uint32{sysLargeObjects, chunkTable} {
		p := largeObjectPrefix(table, db)
		spans = append(spans, keys.Span{Start: p, End: keys.PrefixEnd(p)})
	}
	return spans
}

// largeObjectPrefix returns the prefix of the keys of a database in one of the tables of large objects.
func largeObjectPrefix(table uint32, db ID) keys.Key {
	if table == chunkTable {
		return binary.BigEndian.AppendUint32(keys.IndexPrefix(nil, chunkTable, 1), uint32(db))
	}
	return SystemKey(table, uint64(db))
}

// LargeObjectDatabase returns the database of a key in LargeObjectSpans. ok is false for other keys.
func LargeObjectDatabase(key keys.Key) (db ID, ok bool) {
	table, _, _ := keys.DecodeTable(key)
	end := len(largeObjectPrefix(table, 0))
	if table != sysLargeObjects && table != chunkTable || len(key) < end {
		return 0, false
	}
	return ID(binary.BigEndian.Uint32(key[end-4:])), true
}

// MoveLargeObjectRow returns a row of LargeObjectSpans as it would be in another database. If the row is the descriptor of an
// object, adapt may change it.
func MoveLargeObjectRow(key, value []byte, to ID, adapt func(Descriptor) error) (newKey, newValue []byte, err error) {
	table, _, _ := keys.DecodeTable(key)
	prefix := largeObjectPrefix(table, to)
	newKey = append(prefix, key[len(prefix):]...)
	if table != sysLargeObjects {
		return newKey, value, nil
	}
	o, err := decodeLargeObject(value)
	if err != nil {
		return nil, nil, err
	}
	o.Database = to
	err = adapt(o)
	return newKey, EncodeDescriptor(o), err
}
