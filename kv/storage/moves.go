package storage

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// A batch that turns intents into versions repeats values that each replica has already. Moves are a shorter form of its Repr, which
// refers to these values ("Each row is logged once" in txn/DESIGN.md). Fixed integers are little-endian, and a string begins with its
// length as a uvarint.
//
//	moves    | length of the Repr u32 | CRC-32 of the Repr u32 | literal or move ...
//	literal  | 0 | bytes of the Repr, string |
//	move     | 1 + shared, uvarint | rest of the key, string | ts XOR previous ts, uvarint | head + 256 * n, uvarint |
//
// A move stands for a call of PutVersion. Its key begins with shared bytes of the previous move's key. Its value is the last n bytes
// of the key's intent.
const movesHeaderLen = 8

// Batches of at least 1/movesPerBulk of Options.BulkBytes are worth the reads of ExpandMoves.
const movesPerBulk = 16

// NoteMove says that the value of the last PutVersion is the end of the key's intent in the engine. The batch must remove this
// intent, and nothing else may change it before.
func (b *Batch) NoteMove() { b.moves++ }

// Moves returns the batch as moves. It returns nil if the batch is small, or has a version without NoteMove.
func (b *Batch) Moves() []byte {
	if b.moves == 0 || b.moves != b.versions || b.Len() < b.e.bulkBytes/movesPerBulk {
		return nil
	}
	repr := b.Repr()
	out := binary.LittleEndian.AppendUint32(make([]byte, 0, 8*b.Count()), uint32(len(repr)))
	out = binary.LittleEndian.AppendUint32(out, crc32.ChecksumIEEE(repr))
	var lastKey keys.Key
	var lastTS hlc.Timestamp
	for r, done := batchrepr.Read(repr), 0; ; {
		at := len(repr) - len(r)
		kind, ek, value, more, err := r.Next()
		must(err)
		if more && (kind != pebble.InternalKeyKindSet || split(ek) == len(ek)) {
			continue
		}
		if done < at {
			out = appendString(append(out, 0), repr[done:at])
		}
		if !more {
			return out
		}
		key, ts, _, _ := DecodeKey(ek)
		shared := 0
		for shared < min(len(key), len(lastKey)) && key[shared] == lastKey[shared] {
			shared++
		}
		out = appendString(binary.AppendUvarint(out, uint64(1+shared)), key[shared:])
		out = binary.AppendUvarint(out, uint64(ts^lastTS))
		out = binary.AppendUvarint(out, uint64(value[0])|uint64(len(value)-1)<<8)
		lastKey, lastTS, done = key, ts, len(repr)-len(r)
	}
}

func appendString(dst, s []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func takeUvarint(b []byte) (v uint64, rest []byte, ok bool) {
	v, n := binary.Uvarint(b)
	return v, b[max(n, 0):], n > 0
}

// ExpandMoves returns the Repr of the batch whose Moves are given. It returns a *CorruptionError if the engine has other intents than
// the engine of this batch had.
func (e *Engine) ExpandMoves(moves []byte) (repr []byte, err error) {
	malformed := &CorruptionError{Path: "batch", Cause: errors.New("malformed moves")}
	if len(moves) < movesHeaderLen {
		return nil, malformed
	}
	it, err := e.db.NewIter(nil)
	if err != nil {
		return nil, readError(err)
	}
	defer func() { err = cmp.Or(readError(it.Close()), err) }()
	const reservedMax = 32 << 20 // the length may be damaged
	repr = make([]byte, 0, min(binary.LittleEndian.Uint32(moves), reservedMax))
	var key, ek []byte
	var ts hlc.Timestamp
	for todo := moves[movesHeaderLen:]; len(todo) > 0; {
		tag, rest, hasTag := takeUvarint(todo)
		s, rest, hasString := takeString(rest)
		if !hasTag || !hasString {
			return nil, malformed
		}
		if tag == 0 {
			repr, todo = append(repr, s...), rest
			continue
		}
		change, rest, hasTS := takeUvarint(rest)
		head, rest, hasHead := takeUvarint(rest)
		if !hasTS || !hasHead || tag-1 > uint64(len(key)) {
			return nil, malformed
		}
		key, ts, todo = append(key[:tag-1], s...), ts^hlc.Timestamp(change), rest
		ek = append(keys.Intent(ek[:0], key), sentinel)
		value, err := valueEnd(it, ek, head>>8)
		if err != nil {
			return nil, err
		}
		ek = AppendSuffix(AppendKey(ek[:0], key), ts)
		repr = appendString(append(repr, byte(pebble.InternalKeyKindSet)), ek)
		repr = append(append(binary.AppendUvarint(repr, uint64(1+len(value))), byte(head)), value...)
	}
	if crc32.ChecksumIEEE(repr) != binary.LittleEndian.Uint32(moves[4:]) {
		return nil, &CorruptionError{Path: e.dir, Cause: fmt.Errorf("the intents up to %x differ from the leaseholder's", key)}
	}
	return repr, nil
}

// valueEnd returns the last n bytes of the value at an engine key. They are valid until the iterator moves.
func valueEnd(it *pebble.Iterator, ek []byte, n uint64) (value []byte, err error) {
	if n > 0 && it.SeekGE(ek) && bytes.Equal(it.Key(), ek) {
		value, err = it.ValueAndErr()
	}
	if err := cmp.Or(err, it.Error()); err != nil {
		return nil, readError(err)
	}
	if n > uint64(len(value)) {
		return nil, &CorruptionError{Path: "state engine", Cause: fmt.Errorf("the intent %x of a move is missing or too short", ek)}
	}
	return value[len(value)-int(n):], nil
}
