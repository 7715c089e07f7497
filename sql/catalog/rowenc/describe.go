package rowenc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// KeyDatum returns the value of the i-th column of an index key. For the primary index, key is the key of a row. ok is false if
// the key belongs to another index, ends before the column, or does not contain the exact value. The result refers to the memory
// of key.
func (c *Codec) KeyDatum(x *catalog.Index, i int, key []byte) (d types.Datum, ok bool) {
	l := c.index(x)
	if !bytes.HasPrefix(key, l.prefix) || !x.StoredAsBTree() || i >= len(l.cols) || !l.cols[i].kind.exact() {
		return types.Null, false
	}
	d, err := l.keyColumn(key, i, 0)
	return d, err == nil
}

// KeyValue is the value of a column in a key.
type KeyValue struct {
	Type  *types.T
	Datum types.Datum
}

// KeyValues returns the values at the start of a key of an index, for people to read. The key may end anywhere, as the boundary of
// a range can. In an entry of a secondary index, the values of the primary key may follow those of the index.
//
// Unlike KeyDatum, it accepts values that are only equal to the original ones, such as 1.5 for 1.50. It stops at the first column
// that it cannot decode, such as an array. rest reports whether the key has further bytes.
func (c *Codec) KeyValues(x *catalog.Index, key []byte) (values []KeyValue, rest bool) {
	l := c.index(x)
	key, ok := bytes.CutPrefix(key, l.prefix)
	if !ok || !x.StoredAsBTree() {
		return nil, len(key) > 0
	}
	cols := l.cols
	if l != c.primary {
		cols = slices.Concat(cols, c.primary.cols)
	}
	for i := range cols {
		if i < len(x.Columns) && x.Columns[i].Num != 0 && x.Columns[i].Expr != nil {
			break // the key has the weights of a collation
		}
		d, n, ok := cols[i].decodeEqual(key)
		if !ok {
			break
		}
		values, key = append(values, KeyValue{cols[i].t, d}), key[n:]
	}
	return values, len(key) > 0
}

// decodeEqual returns a value that is equal to the one at the start of b, and its length in b.
func (k *keyColumn) decodeEqual(b []byte) (d types.Datum, n int, ok bool) {
	n, err := skipKey(b, k.t, k.kind, k.desc)
	if err != nil || b[0] != markValue {
		return types.Null, n, err == nil && (b[0] == markNullFirst || b[0] == markNullLast)
	}
	v := bytes.Clone(b[1:n])
	if k.desc {
		invert(v)
	}
	switch {
	case k.kind.exact():
		d, _, err = decodeKey(b, k.t, k.kind, k.desc)
	case k.kind == keyBpchar || k.kind == keyCitext:
		d, _, err = decodeKey(b, k.t, keyBytes, k.desc)
	case k.kind == keyCollated:
		if d, _, err = decodeKey(b, k.t, keyBytes, k.desc); err == nil {
			d = k.order.Text(d)
		}
	case k.kind == keyFloat:
		d = decodeFloatKey(k.t, v)
	case k.kind == keyNumeric:
		d, err = decodeNumericKey(v)
	default:
		return types.Null, 0, false
	}
	return d, n, err == nil
}

// decodeFloatKey is the inverse of floatOrder.
func decodeFloatKey(t *types.T, v []byte) types.Datum {
	bits := binary.BigEndian.Uint64(v)
	if bits>>63 == 0 {
		bits = ^bits
	} else {
		bits &^= 1 << 63
	}
	f := math.Float64frombits(bits)
	if t.Form().OID == types.OIDFloat4 {
		f = float64(float32(f)) // a boundary can lie between two values
	}
	return types.NewFloat(f)
}

// decodeNumericKey is the inverse of appendNumericKey, except for the scale. It modifies v.
func decodeNumericKey(v []byte) (types.Datum, error) {
	var text string
	switch v[0] {
	case numNegInf:
		text = "-Infinity"
	case numZero:
		text = "0"
	case numInf:
		text = "Infinity"
	case numNaN:
		text = "NaN"
	case numNeg:
		invert(v[1:])
		text = "-" + numericKeyText(v[1:])
	case numPos:
		text = numericKeyText(v[1:])
	}
	n, err := types.ParseNumeric(text)
	return types.NewNumeric(n), err
}

// numericKeyText converts the exponent, the pairs of digits and the terminator of a numeric key to a text such as 0.125e3.
func numericKeyText(v []byte) string {
	digits := []byte("0.")
	for _, pair := range v[4 : len(v)-1] {
		digits = fmt.Appendf(digits, "%02d", pair-1)
	}
	return fmt.Sprintf("%se%d", bytes.TrimRight(digits, "0"), int32(binary.BigEndian.Uint32(v)^1<<31))
}
