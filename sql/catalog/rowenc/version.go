package rowenc

import (
	"bytes"
	"encoding/binary"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/types"
)

// # System columns
//
// The system columns ctid and xmin usually need no space in a row.
//
// ctid is the primary key as a number. It identifies the same row until the key changes, and rows can be looked up by it. It has the six
// bytes that PostgreSQL's clients expect if the key has at most five bytes, or is one bigint from 0 to 2^46. This includes hidden row IDs
// and the keys of most tables. Other keys give longer values. No ctid looks like a position in a page (types.OrderTids).
//
// xmin must change with every update. If a client writes a row and requests xmin at once (RETURNING xmin), the value must be the
// same after the commit, although the commit timestamp is not known yet. In this case the row contains a stamp: four bytes at the
// end, derived from the transaction's ID. For all other rows, xmin is derived from the timestamp of their version. In both cases,
// two versions have the same xmin with a probability of one in four billion.

// A ctid has one of three forms:
//
//	bigint      the lowest six bytes of the number, with intTid added to the first
//	short key   shortTid plus the length of the key, zeros, and the key; six bytes in all
//	other key   longTid and the key
const (
	tidBytes = 6
	intTid   = 0x80
	shortTid = 0xc0
	longTid  = 0x01
)

// intKey is the prefix of the key of an int8 from 0 to 2^48.
var intKey = []byte{markValue, 0x80, 0}

// Tid returns the ctid of the row with a key.
func (c *Codec) Tid(key []byte) types.Datum {
	pk := key[len(c.primary.prefix):]
	var n [tidBytes]byte
	switch rest, ok := bytes.CutPrefix(pk, intKey); {
	case ok && len(rest) == tidBytes && rest[0] < shortTid-intTid:
		copy(n[:], rest)
		n[0] += intTid
	case len(pk) < tidBytes:
		n[0] = shortTid + byte(len(pk))
		copy(n[tidBytes-len(pk):], pk)
	default:
		return types.NewTid(append([]byte{longTid}, pk...))
	}
	return types.NewTid(n[:])
}

// AppendTidKey appends the key of the row with a ctid. If no row can have the ctid, no row has the key.
func (c *Codec) AppendTidKey(dst []byte, tid types.Datum) ([]byte, error) {
	start := len(dst)
	dst = append(dst, c.primary.prefix...)
	empty := len(dst)
	switch n := types.TidNumber(tid); {
	case len(n) > tidBytes:
		dst = append(dst, n[1:]...)
	case len(n) < tidBytes || n[0] < intTid:
		return dst, types.CheckRowTid(tid)
	case n[0] < shortTid:
		dst = append(append(append(dst, intKey...), n[0]-intTid), n[1:]...)
	default:
		dst = append(dst, n[tidBytes-min(n[0]-shortTid, tidBytes):]...)
	}
	if !types.Equal(c.Tid(dst[start:]), tid) {
		dst = dst[:empty]
	}
	return dst, nil
}

// VersionXID returns the xmin of rows without a stamp. The multiplier is 2^64 divided by the golden ratio. It distributes similar
// timestamps evenly.
func VersionXID(ts hlc.Timestamp) uint32 { return max(uint32(uint64(ts)*0x9e3779b97f4a7c15>>32), 3) }

// AppendStamp appends a stamp to the value of a row.
func AppendStamp(value []byte, xid uint32) []byte {
	return binary.LittleEndian.AppendUint32(value, xid)
}

// Stamp returns the stamp of a row, if it has one.
func (c *Codec) Stamp(value []byte) (xid uint32, ok bool, err error) {
	h, err := c.header(value)
	if err != nil {
		return 0, false, err
	}
	end := h.data
	if h.data > h.ends {
		end += int(binary.LittleEndian.Uint32(value[h.data-4:]) &^ referenceBit)
	}
	if len(value) != end+4 {
		return 0, false, nil
	}
	return binary.LittleEndian.Uint32(value[end:]), true, nil
}
