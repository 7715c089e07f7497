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
// ctid is the primary key as a number. It identifies the same row until the key changes, and rows can be looked up by it. If the
// key is one integer from 0 to 2^47, ctid has the six bytes that PostgreSQL's clients expect. This includes hidden row IDs and
// the keys of most tables. Other keys give longer values.
//
// xmin must change with every update. If a client writes a row and requests xmin at once (RETURNING xmin), the value must be the
// same after the commit, although the commit timestamp is not known yet. In this case the row contains a stamp: four bytes at the
// end, derived from the transaction's ID. For all other rows, xmin is derived from the timestamp of their version. In both cases,
// two versions have the same xmin with a probability of one in four billion.

// intTid is a bit in the short form of integer keys. It distinguishes them from other keys of six bytes, which begin with a
// marker.
const intTid = 0x80

// intKey is the prefix of the key of an int8 from 0 to 2^47.
var intKey = []byte{markValue, 0x80, 0}

// Tid returns the ctid of the row with a key.
func (c *Codec) Tid(key []byte) types.Datum {
	pk := key[len(c.primary.prefix):]
	if rest, ok := bytes.CutPrefix(pk, intKey); ok && len(pk) == 9 && rest[0] < intTid {
		n := bytes.Clone(rest)
		n[0] |= intTid
		return types.NewTid(n)
	}
	return types.NewTid(pk)
}

// AppendTidKey appends the key of the row with a ctid.
func (c *Codec) AppendTidKey(dst []byte, tid types.Datum) []byte {
	dst = append(dst, c.primary.prefix...)
	n := types.TidNumber(tid)
	if len(n) == 6 && n[0] >= intTid {
		dst = append(append(dst, intKey...), n...)
		dst[len(dst)-6] &^= intTid
		return dst
	}
	return append(dst, n...)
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
		end += int(binary.LittleEndian.Uint32(value[h.data-4:]))
	}
	if len(value) != end+4 {
		return 0, false, nil
	}
	return binary.LittleEndian.Uint32(value[end:]), true, nil
}
