package hstore

import (
	"encoding/binary"
	"math"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/unpack"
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
	in, b := unpack.NewReader(buf, types.ErrShort), builder{meter: m}
	n := in.Int32()
	if n < 0 || n > pairsMax {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "number of pairs (%d) exceeds the maximum allowed (%d)", n, pairsMax)
	}
	for i := 0; i < n && in.Err() == nil; i++ {
		key := receiveText(&in)
		if key.IsNull() {
			in.Fail(errNullKey)
		}
		if value := receiveText(&in); in.Err() == nil {
			in.Fail(b.add(pairOf(key.Str(), value)))
		}
	}
	if in.Len() > 0 {
		return nil, types.ErrTrailing
	}
	if err := in.Err(); err != nil {
		return nil, err
	}
	return b.encode()
}

func receiveText(in *unpack.Reader) types.Datum {
	n := in.Int32()
	if n < 0 {
		return types.Null
	}
	text := in.Take(n)
	in.Fail(sqlstate.CheckUTF8(text))
	return types.NewBytes(text)
}
