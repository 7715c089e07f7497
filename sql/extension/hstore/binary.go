package hstore

import (
	"encoding/binary"
	"math"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The binary form is the number of pairs, followed by the keys and values. Each text is preceded by its length, which is negative
// for NULL. All numbers are big-endian and have four bytes.

// pairsMax is the greatest number of pairs that PostgreSQL accepts.
const pairsMax = (1<<30 - 1) / 40

var errNullKey = sqlstate.New(sqlstate.NullValueNotAllowed, "null value not allowed for hstore key")

// send appends the binary form.
func send(dst, value []byte) []byte {
	r := encoded(value).read()
	dst = binary.BigEndian.AppendUint32(dst, uint32(r.len()))
	for i := range 2 * r.len() {
		if s, null := r.text(i); null {
			dst = binary.BigEndian.AppendUint32(dst, math.MaxUint32)
		} else {
			dst = longbytes.AppendString(binary.BigEndian.AppendUint32(dst, uint32(len(s))), s)
		}
	}
	return dst
}

// receive reads the binary form. Its pairs may have any order.
func receive(buf []byte, m *types.Meter) ([]byte, error) {
	in, b := binaryReader(buf), builder{meter: m}
	n, err := in.number()
	if err != nil {
		return nil, err
	}
	if n < 0 || n > pairsMax {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "number of pairs (%d) exceeds the maximum allowed (%d)", n, pairsMax)
	}
	for range n {
		p, err := in.pair()
		if err == nil {
			err = b.add(p)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(in) > 0 {
		return nil, types.ErrTrailing
	}
	return b.encode()
}

// binaryReader is the unread part of a binary form.
type binaryReader []byte

func (r *binaryReader) number() (int, error) {
	if len(*r) < numberBytes {
		return 0, types.ErrShort
	}
	n := int32(binary.BigEndian.Uint32(*r))
	*r = (*r)[numberBytes:]
	return int(n), nil
}

func (r *binaryReader) text() (types.Datum, error) {
	n, err := r.number()
	if n < 0 || err != nil {
		return types.Null, err
	}
	if n > len(*r) {
		return types.Null, types.ErrShort
	}
	text := (*r)[:n]
	*r = (*r)[n:]
	return types.NewBytes(text), sqlstate.CheckUTF8(text)
}

func (r *binaryReader) pair() (pair, error) {
	key, err := r.text()
	if err != nil {
		return pair{}, err
	}
	if key.IsNull() {
		return pair{}, errNullKey
	}
	value, err := r.text()
	return pairOf(key.Str(), value), err
}
