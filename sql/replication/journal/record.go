package journal

import (
	"encoding/binary"
	"math"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The records of a transaction are one sequence of bytes. It is cut into chunks without regard to the ends of records. Each chunk is a
// row of catalog.SysJournal:
//
//	key     database u64, time of the first chunk u64, random number u64, number of the chunk u64, [the number again]
//	value   format u8, bytes
//	record  kind u8, number uvarint, count uvarint, {length uvarint, field}
//
// The key repeats the number if the chunk has no part of a new row or of a message (OnlyRemoves).

const (
	format = 1
	// keyFields is the number of fields in a key without the repeated number.
	keyFields = 4
	// chunkBytes is the maximum size of a value.
	chunkBytes = 32 << 10
)

// Kind is the kind of a record. The values are stored.
type Kind uint8

// The kinds of records.
const (
	// KindRow changes a row of the table Number. The fields are the key and the value of the old row, and those of the new one. A key
	// is empty if there is no such row. The old row may lack the columns outside of the replica identity.
	KindRow Kind = iota + 1
	// KindTruncate empties tables. Number has the options. The field has the IDs of the tables, each u32.
	KindTruncate
	// KindMessage is a call of pg_logical_emit_message. Number is 1 if it is transactional. The fields are the prefix and the content.
	KindMessage
	// KindDescriptor changes the object Number. The field is its descriptor, or empty if it was dropped.
	KindDescriptor
	// KindLoad inserts all rows that the table Number has after the commit.
	KindLoad
)

// fieldCounts has the number of fields of each kind.
var fieldCounts = map[Kind]uint64{KindRow: 4, KindTruncate: 1, KindMessage: 2, KindDescriptor: 1, KindLoad: 0}

// The options of a truncation. The values are stored, and are those of pgoutput.
const (
	Cascade = 1 << iota
	RestartIdentity
)

// Record is one step of a transaction.
type Record struct {
	Kind   Kind
	Number uint32
	Fields [4][]byte
}

// Tables returns the tables of a truncation.
func (r *Record) Tables() (ids []catalog.ID) {
	for b := r.Fields[0]; len(b) >= 4; b = b[4:] {
		ids = append(ids, catalog.ID(binary.BigEndian.Uint32(b)))
	}
	return ids
}

// Span returns the keys of a database's journal. They all begin with Span.Start.
func Span(database catalog.ID) keys.Span {
	prefix := catalog.SystemKey(catalog.SysJournal, uint64(database))
	return keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
}

// KeyAt returns the place in a database's journal at which transactions begin to write at a time.
func KeyAt(database catalog.ID, ts hlc.Timestamp) keys.Key {
	return catalog.SystemKey(catalog.SysJournal, uint64(database), uint64(ts))
}

var everything = catalog.SystemSpan(catalog.SysJournal)

// Contains reports whether a key belongs to the journal of any database.
func Contains(key keys.Key) bool { return everything.Contains(key) }

// OnlyRemoves reports whether a key of the journal is that of a chunk with only deletes, truncations and descriptors. A nearly full
// disk must accept such chunks, because users could otherwise not free space in followed tables.
func OnlyRemoves(key keys.Key) bool { return len(key) > len(everything.Start)+8*keyFields }

var errMalformed = sqlstate.New(sqlstate.DataCorrupted, "malformed record in the journal of changes")

// Reader decodes chunks. The zero value is ready to use.
type Reader struct {
	// pending is the start of a record whose end is in a later chunk.
	pending []byte
}

// Begins reports whether the key is that of a transaction's first chunk.
func Begins(key keys.Key) bool {
	return len(key) >= 8 && binary.BigEndian.Uint64(key[len(key)-8:]) == 0
}

// Read calls fn for the records that end in a chunk. The chunks of a transaction must arrive in the order of their keys. A record is
// valid only during the call.
func (r *Reader) Read(chunk []byte, fn func(*Record) error) error {
	if len(chunk) == 0 || chunk[0] != format {
		return errMalformed
	}
	data := chunk[1:]
	if len(r.pending) > 0 {
		r.pending = longbytes.Append(r.pending, data)
		data = r.pending
	}
	var rec Record
	for whole := len(data); ; {
		size, err := rec.decode(data)
		switch {
		case err != nil:
			return err
		case size == 0 && len(data) == whole && len(r.pending) > 0:
			return nil
		case size == 0:
			r.pending = append([]byte(nil), data...)
			return nil
		}
		if err := fn(&rec); err != nil {
			return err
		}
		data = data[size:]
	}
}

// End returns an error if the last chunk has ended within a record.
func (r *Reader) End() error {
	if len(r.pending) > 0 {
		return errMalformed
	}
	return nil
}

// decode sets r to the first record in data, and returns its size. The size is 0 if the record is incomplete.
func (r *Record) decode(data []byte) (size int, err error) {
	if len(data) == 0 {
		return 0, nil
	}
	*r, size = Record{Kind: Kind(data[0])}, 1
	next := func() (uint64, bool) {
		n, width := binary.Uvarint(data[size:])
		if width < 0 || n > math.MaxUint32 {
			err = errMalformed
		}
		size += max(width, 0)
		return n, width > 0 && err == nil
	}
	number, ok := next()
	if !ok {
		return 0, err
	}
	count, ok := next()
	if !ok {
		return 0, err
	}
	if want, known := fieldCounts[r.Kind]; !known || count != want {
		return 0, errMalformed
	}
	r.Number = uint32(number)
	for i := range count {
		length, ok := next()
		if !ok || length > uint64(len(data)-size) {
			return 0, err
		}
		r.Fields[i], size = data[size:size+int(length)], size+int(length)
	}
	return size, nil
}
