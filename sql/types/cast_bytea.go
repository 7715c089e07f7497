package types

import "encoding/binary"

// castIntToBytea returns the two's complement of an integer, with the most significant byte first.
func castIntToBytea(_ *Settings, d Datum, from, _ *T, _ bool) (Datum, error) {
	return NewBytes(binary.BigEndian.AppendUint64(nil, uint64(d.Int()))[8-from.Len:]), nil
}

// castByteaToInt is the inverse of castIntToBytea. Missing bytes are leading zeros.
func castByteaToInt(_ *Settings, d Datum, _, to *T, _ bool) (Datum, error) {
	if len(d.Bytes()) > int(to.Len) {
		_, _, name := intLimits(to)
		return Null, errOutOfRange(name)
	}
	n := int64(0)
	for _, b := range d.Bytes() {
		n = n<<8 | int64(b)
	}
	unused := 64 - 8*to.Len
	return NewInt(n << unused >> unused), nil
}
