package txn

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file follows a row whose primary key changes while a statement waits to lock the row.
//
// At READ COMMITTED, a statement that waits for a row continues with the newest version of that row. PostgreSQL finds this version by a
// chain of pointers. Here a row is stored under its primary key, and the newest version of the key may belong to another row:
//
//	the other transaction                             the statement that waits for key 1
//	DELETE ... WHERE id = 1; INSERT ... VALUES (1)    must skip the row, although key 1 has a value
//	UPDATE ... SET id = 2 WHERE id = 1                must continue with key 2
//	UPDATE ... moves the row to another partition     must fail, as in PostgreSQL
//
// So a locking read tells the leaseholder at which timestamp the statement has seen the row (Locking.Since). If the row has since been
// deleted or has got another key, we say that the row has "ended", and the leaseholder returns the timestamp of that change. The
// leaseholder recognizes the change by a tombstone, or by a version that is flagged as a new row (kv.Op.Replaces). After an ordinary
// update, no further work is needed.
//
// To find the new key, the statement needs a forwarding address, which is called a marker. A marker is a special key that encodes the old
// and the new primary key. The transaction that moves the row writes a deletion of this marker, so the marker exists only as a tombstone.
// The tombstone commits together with the move, ordinary reads do not see it, and garbage collection removes it like any other. If a row
// has ended at 20, the read looks for a marker with the timestamp 20, and then locks the new key in the same way.
//
// One transaction can put several rows under the same key, one after the other. Take "delete row 1, insert a new row 1, change its key to
// 7". The deletion usually leaves no marker, so the only marker of key 1 points to 7. A statement that has waited for the original row must
// not follow it. So a marker also says when its row got the old key (move.began). In one case, a deletion does write a marker: if the
// transaction may have moved the row before. This marker ends the chain of moves.
//
// Only READ COMMITTED follows rows that other transactions have moved. At the other isolation levels, a locking read fails if the row has
// any newer version. But at all levels, WHERE CURRENT OF follows the rows that the transaction itself has moved (FindRow).

// move records that a transaction has changed the primary key of a row, or has deleted the row. A statement that has waited for the row's
// lock needs this to find the row again.
//
// The record is stored as a special tombstone, the "marker", whose key holds all the information. The transaction ID in this key keeps the
// markers of different transactions apart:
//
//	keys.Moved(old key) | transaction ID 16 | left u32 | arrived u32 | began u32 | new key
type move struct {
	// at is the commit timestamp of the transaction that has changed the row's primary key or deleted the row. It is 0 if this was the
	// reading transaction itself.
	at hlc.Timestamp
	// These two sequence numbers say when, within its transaction, the row got a new primary key. The old key was deleted at move.left, and
	// the new key was written at move.arrived. Their order matters if one transaction moves several rows through the same key. For a
	// deleted row, move.arrived is 0.
	left, arrived uint32
	// began distinguishes the moved row from an earlier row with the same primary key. Suppose that a transaction deletes row 1, inserts a
	// new row 1, and changes its key to 7. Then began is the sequence number of the insert, and shows that the original row 1 did not move
	// to 7. began is 0 if the row has not replaced another one (kv.Lineage.Replaced).
	began uint32
	// to is the row's new primary key. It is empty if the row was deleted, or has left its partition.
	to keys.Key
}

// ends reports whether a row that a statement is following has been deleted. The row had a certain primary key at the sequence number seq.
// The receiver m is the next change after seq that removed a row from this key.
//
// There are two cases. Either m is itself the deletion. Or m moves a different row, which got the key only after seq, so the original row
// must have been deleted before. An example is "delete row 1, insert a new row 1, change its key to 7".
func (m move) ends(seq uint32) bool { return m.arrived == 0 || m.began > seq }

// Departure describes how a row has left its primary key From, because an UPDATE has changed the key or a DELETE has removed the row.
type Departure struct {
	From keys.Key
	// These two fields are sequence numbers of the transaction's writes (kv.TxnMeta.Seq). Departure.Left is the number just after the row
	// was removed from its old primary key. Departure.Began is usually 0. It is set if the transaction had deleted an earlier row with that
	// key, and had then inserted this row. It is then the number of that insert.
	Began, Left uint32
}

// MoveMarker returns the key of a forwarding address for a row whose primary key the transaction m has changed. This key encodes the old
// and the new primary key, and the transaction must write a tombstone under it. A statement that has waited for the row's lock reads the
// tombstone to find the row again. The new primary key (the parameter to) is nil if the row has gone to another partition.
func (d Departure) MoveMarker(m *kv.TxnMeta, to keys.Key) keys.Key {
	return append(d.marker(m.ID, m.Seq), to...)
}

// DeletionMarker returns a key that records that a row was deleted. The transaction writes a tombstone under this key, as with MoveMarker.
// This is needed only if the transaction may have changed the row's primary key before. For example, after "move row 1 to 7, delete row 7",
// a waiting statement follows the row to key 7, and learns there that it is gone.
func (d Departure) DeletionMarker(m *kv.TxnMeta) keys.Key { return d.marker(m.ID, 0) }

func (d Departure) marker(id kv.TxnID, arrived uint32) keys.Key {
	key := append(keys.Moved(d.From), id[:]...)
	for _, seq := range []uint32{d.Left, arrived, d.Began} {
		key = binary.BigEndian.AppendUint32(key, seq)
	}
	return key
}

// decodeMove decodes a change of a primary key. Such a change is stored as a tombstone whose key (marker) contains the old and the new
// primary key. The parameter at is the tombstone's timestamp, and span is the result of markersOf for the old primary key.
func decodeMove(span keys.Span, marker []byte, at hlc.Timestamp) move {
	rest, u32 := marker[len(span.Start)+len(kv.TxnID{}):], binary.BigEndian.Uint32
	return move{at: at, left: u32(rest), arrived: u32(rest[4:]), began: u32(rest[8:]), to: bytes.Clone(rest[12:])}
}

func markersOf(row keys.Key) keys.Span {
	prefix := keys.Moved(row)
	return keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
}

// nextMove finds the next change of a row's primary key in a list of such changes. It considers only the changes that have committed at the
// given timestamp. Of these, it returns the first whose sequence number is above seq.
func nextMove(moves []move, at hlc.Timestamp, seq uint32) (move, bool) {
	i := slices.IndexFunc(moves, func(m move) bool { return m.at == at && m.left > seq }) // the keys of markers are in this order
	if i < 0 {
		return move{}, false
	}
	return moves[i], true
}

// storedMoves reads the recorded changes of primary keys from the ranges. For each of the given row keys, it returns the changes that took
// a row away from this key, and that have committed at or after the given timestamp. It includes the changes that the reading transaction
// itself has already sent to the ranges.
func (v View) storedMoves(ctx context.Context, rows []keys.Key, from hlc.Timestamp) ([][]move, error) {
	moves := make([][]move, len(rows))
	pages, found := make([]Page, len(rows)), make([]kv.Rows, len(rows))
	for i, row := range rows {
		pages[i] = Page{Span: markersOf(row), Changes: true, Since: from.Prev(), Rows: &found[i]}
	}
	if _, err := v.From.ReadSpans(ctx, v.At, pages, SpanOptions{}); err != nil {
		return nil, err
	}
	for i := range pages {
		for key, _, ts, next, ok := found[i].Next(0); ok; key, _, ts, next, ok = found[i].Next(next) {
			moves[i] = append(moves[i], decodeMove(pages[i].Span, key, ts))
		}
	}
	return moves, nil
}

// followRows handles the locking reads whose rows have got a new primary key since the statement first saw them. It finds each row under
// its new key, locks it there, and stores the result in the Read.
func (r *reading) followRows(ctx context.Context, reads []Read) error {
	var ended []*Read
	var rows []keys.Key
	first := hlc.Max
	for i := range reads {
		if k := &reads[i]; k.ended != 0 {
			ended, rows, first = append(ended, k), append(rows, k.Key), min(first, k.ended)
		}
	}
	moves, err := r.t.At(r.t.Newest()).storedMoves(ctx, rows, first)
	for i := 0; i < len(ended) && err == nil; i++ {
		err = r.followRow(ctx, ended[i], moves[i])
	}
	return err
}

// followRow handles the locking read k, whose row is no longer under its primary key. The row may have moved several times, say from 1 to 5
// and then to 7. followRow finds the final key, and locks the row there. The parameter moves lists the recorded moves away from k.Key. If
// the row was deleted, k reports that nothing was found.
func (r *reading) followRow(ctx context.Context, k *Read, moves []move) error {
	var last move
	for {
		m, ok := nextMove(moves, k.ended, last.arrived)
		if !ok {
			break
		}
		if m.ends(last.arrived) {
			return nil
		}
		if last = m; len(m.to) == 0 {
			return &kv.LeftPartitionError{}
		}
		further, err := r.t.At(r.t.Newest()).storedMoves(ctx, []keys.Key{m.to}, k.ended)
		if err != nil {
			return err
		}
		moves = further[0]
	}
	if last.to == nil {
		return nil // the row was deleted
	}
	lock := Locking{Strength: k.Lock.Strength, Wait: k.Lock.Wait, NoWrite: k.Lock.NoWrite, Since: k.ended}
	there := []Read{{Key: last.to, Lock: lock, NoValue: k.NoValue}}
	if err := r.t.ReadKeys(ctx, r.at, there, KeyOptions{}); err != nil { // this follows the moves of later transactions
		return err
	}
	if row := cmp.Or(there[0].Moved, &there[0]); bytes.Equal(row.Key, k.Key) {
		k.Found, k.Locked, k.Value, k.TS, k.Exclusive = row.Found, row.Locked, row.Value, row.TS, true
	} else {
		k.Moved = row
	}
	return nil
}

// ownMoves returns the changes of primary keys with which this transaction has moved rows away from key. It may leave out the changes up to
// the sequence number since.
func (t *Txn) ownMoves(ctx context.Context, key keys.Key, since uint32) (moves []move, err error) {
	span := markersOf(key)
	add := func(marker []byte) bool {
		moves = append(moves, decodeMove(span, marker, 0))
		return true
	}
	if t.IsTemporary(key) {
		err = t.temp.eachWritten(span, add)
	} else if t.stored.mayHaveSpilled(span, since) {
		stored, err := t.At(pinned(t.meta.ReadTS)).storedMoves(ctx, []keys.Key{key}, t.meta.ReadTS.Next())
		if err != nil {
			return nil, err
		}
		moves = stored[0]
	}
	t.buf.ascend(span.Start, span.End, func(w bufferedWrite) bool { return add(w.key) })
	return moves, err
}

// FindRow returns the current primary key of a row, following the changes that this transaction has made to it. The row had the given key
// at an earlier point in the transaction, which the Mark identifies. FindRow returns nil if this transaction has since replaced the row, or
// has moved it to another partition. After a deletion, the result is nil or a key without a value.
//
// With a lock, FindRow also follows the changes that other transactions have made after the timestamp lock.Since. It fails with
// kv.RetryRowMoved if the active snapshot cannot see the row under its new key.
func (t *Txn) FindRow(ctx context.Context, key keys.Key, since Mark, lock Locking) (keys.Key, error) {
	if lock.Strength != kv.LockNone {
		read := []Read{{Key: key, Lock: lock, NoValue: true}}
		if err := t.ReadKeys(ctx, Snapshot{Writes: since}, read, KeyOptions{}); err != nil { // a later own write may belong to another row
			return nil, err
		}
		switch k := &read[0]; {
		case k.Moved != nil && !k.Moved.Found:
			return nil, nil
		case k.Moved != nil && k.Moved.TS > t.meta.ReadTS:
			return nil, &kv.RetryError{Reason: kv.RetryRowMoved, RetryTS: k.Moved.TS, Conflict: kv.Conflict{Key: key}}
		case k.Moved != nil:
			key = k.Moved.Key
		case k.ended != 0 && !k.Found:
			return nil, nil
		}
	}
	seq := since.(*mark).at.seq
	for {
		moves, err := t.ownMoves(ctx, key, seq)
		if err != nil {
			return nil, err
		}
		m, ok := nextMove(moves, 0, seq)
		if !ok {
			break
		}
		if m.ends(seq) || len(m.to) == 0 {
			return nil, nil
		}
		key, seq = m.to, m.arrived
	}
	if own, err := t.OwnWrites(ctx, key, seq); own.Replaced > seq || err != nil {
		return nil, err
	}
	return key, nil
}
