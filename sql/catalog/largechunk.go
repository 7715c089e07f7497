package catalog

import (
	"encoding/binary"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The data of a large object are divided into pages, as in PostgreSQL, and pg_largeobject shows them. A page may be missing or
// short. Its other bytes are zero. The object ends with its last page.
//
// A chunk is a row with up to chunkPages consecutive pages. Chunks have a key space of their own, after all tables. So they are
// split, balanced and replicated like the rows of users. The key and the value are:
//
//	+----------------------------+--------------+------------+-----------+
//	| index prefix of chunkTable | database u32 | object u32 | chunk u32 |
//	+----------------------------+--------------+------------+-----------+
//	+-----------+------------+-------------------------+------------+-----
//	| format u8 | length u16 | LargeObjectPage bytes   | length u16 | ...
//	+-----------+------------+-------------------------+------------+-----
//
// Integers are big-endian. length is 0 for a missing page, and otherwise one more than the length of the page. The unused bytes of
// a page are zero. The value ends after the data of the last page, so a write at the end of an object only appends.
const (
	// LargeObjectPage is the size of a page of a large object.
	LargeObjectPage = 2048
	// LargeObjectChunk is the number of bytes of an object in a full chunk.
	LargeObjectChunk = chunkPages * LargeObjectPage

	chunkPages = 128
	// chunkTable is above all IDs that AllocateIDs returns.
	chunkTable    uint32 = 1 << 31
	chunkFormat          = 1
	slotBytes            = 2 + LargeObjectPage
	chunkBytesMax        = 1 + chunkPages*slotBytes
)

// DataSpan returns the span of the object's chunks.
func (o *LargeObject) DataSpan() keys.Span {
	p := o.chunkPrefix()
	return keys.Span{Start: p, End: keys.PrefixEnd(p)}
}

func (o *LargeObject) chunkPrefix() keys.Key {
	k := keys.IndexPrefix(make([]byte, 0, 21), chunkTable, 1)
	k = binary.BigEndian.AppendUint32(k, uint32(o.Database))
	return binary.BigEndian.AppendUint32(k, uint32(o.ID))
}

// ChunkKey returns the key of a chunk.
func (o *LargeObject) ChunkKey(chunk int64) keys.Key {
	return binary.BigEndian.AppendUint32(o.chunkPrefix(), uint32(chunk))
}

// ChunkOfKey returns the number of the chunk with a key.
func (*LargeObject) ChunkOfKey(key keys.Key) int64 {
	return int64(binary.BigEndian.Uint32(key[len(key)-4:]))
}

// EachPage calls f for the pages in the value of a chunk, with their numbers in the object. data is a part of value.
func (o *LargeObject) EachPage(chunk int64, value []byte, f func(page int64, data []byte) error) error {
	damaged := func() error {
		return sqlstate.New(sqlstate.DataCorrupted, "chunk %d of large object %d is damaged", chunk, o.ID)
	}
	if len(value) == 0 || len(value) > chunkBytesMax || value[0] != chunkFormat {
		return damaged()
	}
	for page, rest := chunk*chunkPages, value[1:]; len(rest) > 0; page++ {
		slot := rest[:min(slotBytes, len(rest))]
		if len(slot) < 2 || pageLength(slot) > len(slot)-2 {
			return damaged()
		}
		if n := pageLength(slot); n >= 0 {
			if err := f(page, slot[2:2+n]); err != nil {
				return err
			}
		}
		rest = rest[len(slot):]
	}
	return nil
}

// pageLength returns the length of the page in a slot, or -1 if the page is missing.
func pageLength(slot []byte) int { return int(binary.BigEndian.Uint16(slot)) - 1 }

func setPageLength(slot []byte, n int) { binary.BigEndian.PutUint16(slot, uint16(n+1)) }

// WriteChunk writes data at an offset in a chunk, and returns the new value. It modifies value, which is nil for a new chunk. data
// must end within the chunk.
func (o *LargeObject) WriteChunk(value []byte, offset int, data []byte) []byte {
	if len(data) > 0 {
		last := offset + len(data) - 1
		value = extended(value, slotOf(last)+2+last%LargeObjectPage+1)
		value[0] = chunkFormat
	}
	for len(data) > 0 {
		slot, from := value[slotOf(offset):], offset%LargeObjectPage
		n := copy(slot[2+from:], data[:min(len(data), LargeObjectPage-from)])
		setPageLength(slot, max(pageLength(slot), from+n))
		data, offset = data[n:], offset+n
	}
	return value
}

// TruncateChunk makes a chunk end at an offset within it, and returns the new value. It modifies value, which is nil for a new
// chunk. As in PostgreSQL, the last page is empty if the offset is at its start.
func (o *LargeObject) TruncateChunk(value []byte, offset int) []byte {
	slot, n := slotOf(offset), offset%LargeObjectPage
	value = extended(value, slot+2+n)[:slot+2+n]
	value[0] = chunkFormat
	setPageLength(value[slot:], n)
	return value
}

// slotOf returns where the slot for an offset in a chunk begins in the value.
func slotOf(offset int) int { return 1 + offset/LargeObjectPage*slotBytes }

// extended returns value with zeros up to at least n bytes. The result is never nil. The capacity doubles, so that a chunk that
// grows in small steps is copied only a few times.
func extended(value []byte, n int) []byte {
	if value == nil || cap(value) < n {
		value = append(make([]byte, 0, max(n, min(2*cap(value), chunkBytesMax))), value...)
	}
	if old := len(value); old < n {
		value = value[:n]
		clear(value[old:])
	}
	return value
}
