package vectorindex

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/search/hnsw"
)

// Txn is the transaction of a Writer.
type Txn interface {
	Put(key, value []byte) error
	Delete(key []byte) error
	// Share takes a shared lock on a key until the transaction ends.
	Share(key []byte) error
	// Began returns the time at which the transaction began.
	Began() hlc.Timestamp
}

// Writer keeps an index up to date with the rows that one statement changes.
type Writer struct {
	*Index
	store *Store
	txn   Txn
	// position is the common prefix of the statement's keys in the log. It is nil before the first change.
	position []byte
}

// NewWriter returns a Writer for a statement.
func (s *Store) NewWriter(ix *Index, txn Txn) *Writer { return &Writer{Index: ix, store: s, txn: txn} }

// Replace records that a row had the entry old and now has the entry e.
func (w *Writer) Replace(old, e Entry) error {
	sameRow := bytes.Equal(old.primaryKey, e.primaryKey)
	if sameRow && slices.Equal(old.vector, e.vector) {
		return nil
	}
	if err := w.enterLane(); err != nil {
		return err
	}
	if old.vector != nil {
		if err := w.txn.Put(slices.Concat(w.position, []byte{0}, old.primaryKey), []byte{formatVersion}); err != nil {
			return err
		}
		if !sameRow {
			if err := w.txn.Delete(w.rowKey(old.primaryKey)); err != nil {
				return err
			}
		}
	}
	return w.add(w.position, e, w.txn.Put)
}

// laneAt returns the lane of the transactions that begin at a time.
func laneAt(ts hlc.Timestamp) int { return int(ts.Time().Unix() % lanes) }

// enterLane sets w.position. The package comment explains why the lock comes first.
func (w *Writer) enterLane() error {
	if w.position != nil {
		return nil
	}
	lane := laneAt(w.txn.Began())
	if err := w.txn.Share(w.lockKey(lane)); err != nil {
		return err
	}
	now := w.store.cfg.DB.Now()
	w.position = binary.BigEndian.AppendUint32(w.laneKey(lane, timeBytes(now)), rand.Uint32()) // two nodes can read the same time
	w.store.flushes.add(w.indexID, now)
	return nil
}

// Backfill writes the entry of an existing row while an index is built online. It needs no lock, because the floors are zero until
// the backfill is complete.
func (ix *Index) Backfill(e Entry, put func(key, value []byte) error) error {
	return ix.add(ix.laneKey(0, make([]byte, positionBytes)), e, put)
}

func (ix *Index) add(position []byte, e Entry, put func(key, value []byte) error) error {
	if e.vector == nil {
		return nil
	}
	value := hnsw.AppendVector(append(make([]byte, 0, 1+4*len(e.vector)), formatVersion), e.vector)
	if err := put(slices.Concat(position, []byte{1}, e.primaryKey), value); err != nil {
		return err
	}
	return put(ix.rowKey(e.primaryKey), rowValue(e.vector))
}

// RowEntry returns the row entry that a row with the entry e has. ok is false if the index omits the row.
func (ix *Index) RowEntry(e Entry) (key, value []byte, ok bool) {
	if e.vector == nil {
		return nil, nil, false
	}
	return ix.rowKey(e.primaryKey), rowValue(e.vector), true
}

// RowEntries returns the span of all row entries.
func (ix *Index) RowEntries() keys.Span {
	start := ix.rowKey(nil)
	return keys.Span{Start: start, End: keys.PrefixEnd(start)}
}
