package rowenc

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/types"
)

// A value of a composite type is stored as its attributes that are not NULL,
//
//	+-----------------+----------------+--------------------------+
//	| number, uvarint | bytes, uvarint | value, as in an entry    |   for each, in ascending order
//	+-----------------+----------------+--------------------------+
//
// The value therefore remains valid when the type changes. New attributes are NULL, and dropped ones are ignored. Arrays of such
// values, and of enums, have their own format:
//
//	+---------------------+------------------------------------+--------------------------------------------+
//	| dimensions, uvarint | length, first subscript: varint    | bytes + 1 or 0 for NULL: uvarint, value    |
//	|                     | (for each dimension)               | (for each element)                         |
//	+---------------------+------------------------------------+--------------------------------------------+
//
// Ranges and multiranges of such values have this format:
//
//	+------+---------------------------+-------------------------------------------------+
//	| 0xff | flags u8 (for each range) | lower and upper bound, like elements of arrays  |
//	+------+---------------------------+-------------------------------------------------+
//
// PostgreSQL's binary format has the names of attributes and labels, so a value would become unreadable when one is renamed.

// hasNames reports whether values of a type contain attributes or labels.
func hasNames(t *types.T) bool {
	switch t = t.Basic(); t.Family {
	case types.FamArray:
		return t.Elem != nil && hasNames(t.Elem)
	case types.FamRange, types.FamMultirange:
		return t.Ranges != nil && hasNames(t.Ranges.Subtype)
	}
	return t.Family == types.FamRecord || t.IsEnum()
}

func appendRecord(dst []byte, t *types.T, r *types.Record) []byte {
	t = t.Basic()
	var buf []byte
	for i, f := range t.Fields {
		if i >= len(r.Fields) || r.Fields[i].IsNull() {
			continue
		}
		if i < len(r.Types) && !sameBytes(r.Types[i], f.Type) {
			panic(fmt.Sprintf("rowenc: a value of type %s in attribute %s of type %s", r.Types[i].Name, f.Name, t.Name))
		}
		buf = appendAny(buf[:0], f.Type.Basic(), r.Fields[i])
		dst = binary.AppendUvarint(dst, uint64(f.Num))
		dst = longbytes.Append(binary.AppendUvarint(dst, uint64(len(buf))), buf)
	}
	return dst
}

// sameBytes reports whether a value of type have may be stored as type want. Texts, bytea, jsonb and others share an accessor, so
// only this check keeps a value that has missed a change of its type from being stored as unreadable bytes.
func sameBytes(have, want *types.T) bool {
	switch have, want = have.Form(), want.Form(); want.Family {
	case types.FamString, types.FamBpchar, types.FamCitext, types.FamJSONB:
		return have.OID == want.OID || have.OID == types.OIDUnknown || have.Category == types.CatString && want.Category == types.CatString
	case types.FamInet:
		return have.Family == types.FamInet
	}
	return true
}

// expansion decodes one value, and counts its memory. An attribute that is NULL takes no byte in the store, but a whole Datum in memory.
// So a stored array of 1 MB can need 38 GB if its records have 1,600 attributes.
type expansion struct{ bytes, asked int64 }

// grow returns an error if there is no room for n further Datums.
func (x *expansion) grow(n int) error {
	if x.bytes += int64(n) * types.Null.Size(); x.bytes < x.asked+x.asked/8+types.LargeBytes {
		return nil
	}
	x.asked = x.bytes
	return new(types.Meter).Room(x.bytes)
}

// isNested reports whether b has one of the formats of this file.
func isNested(b []byte, t *types.T) bool {
	switch t.Family {
	case types.FamArray:
		return hasNames(t)
	case types.FamRange, types.FamMultirange:
		return len(b) > 0 && b[0] == ownRanges
	}
	return t.Family == types.FamRecord
}

// getAny decodes a value of any type.
func (x *expansion) getAny(b []byte, t *types.T) (types.Datum, error) {
	switch {
	case !isNested(b, t):
		return getAny(b, t)
	case t.Family == types.FamRecord:
		return x.getRecord(b, t)
	case t.Family == types.FamArray:
		return x.getArray(b, t)
	}
	return x.getRanges(b, t)
}

func (x *expansion) getRecord(b []byte, t *types.T) (types.Datum, error) {
	t = t.Basic()
	if err := x.grow(len(t.Fields)); err != nil {
		return types.Null, err
	}
	fields := make([]types.Datum, len(t.Fields))
	i := 0
	for len(b) > 0 {
		num, n := binary.Uvarint(b)
		if n <= 0 {
			return types.Null, errRecord
		}
		size, m := binary.Uvarint(b[n:])
		if b = b[n:]; m <= 0 || size > uint64(len(b)-m) {
			return types.Null, errRecord
		}
		value := b[m : m+int(size) : m+int(size)]
		b = b[m+int(size):]
		for i < len(t.Fields) && uint64(t.Fields[i].Num) < num {
			i++
		}
		if i == len(t.Fields) || uint64(t.Fields[i].Num) != num {
			continue // dropped, or added by a node with a newer catalog snapshot
		}
		var err error
		if fields[i], err = x.getAny(value, t.Fields[i].Type.Basic()); err != nil {
			return types.Null, err
		}
	}
	return t.Row(fields), nil
}

var errRecord = fmt.Errorf("rowenc: malformed value of a composite type")

func appendArray(dst []byte, t *types.T, a *types.Array) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(a.Dims)))
	for _, d := range a.Dims {
		dst = binary.AppendVarint(binary.AppendVarint(dst, int64(d.Len)), int64(d.Lower))
	}
	return appendElements(dst, t.Elem, a.Elems...)
}

func appendElements(dst []byte, t *types.T, elems ...types.Datum) []byte {
	var buf []byte
	for _, e := range elems {
		if e.IsNull() {
			dst = append(dst, 0)
			continue
		}
		buf = appendAny(buf[:0], t.Basic(), e)
		dst = longbytes.Append(binary.AppendUvarint(dst, uint64(len(buf))+1), buf)
	}
	return dst
}

// getElement decodes the first element in b.
func (x *expansion) getElement(b []byte, t *types.T) (e types.Datum, rest []byte, err error) {
	if err := x.grow(1); err != nil {
		return types.Null, nil, err
	}
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n)+1 {
		return types.Null, nil, errRecord
	}
	if b = b[n:]; size == 0 {
		return types.Null, b, nil
	}
	e, err = x.getAny(b[:size-1:size-1], t.Basic())
	return e, b[size-1:], err
}

func (x *expansion) getArray(b []byte, t *types.T) (types.Datum, error) {
	a := &types.Array{Elem: t.Elem}
	dims, n := binary.Uvarint(b)
	if n <= 0 || dims > uint64(len(b)) {
		return types.Null, errRecord
	}
	b = b[n:]
	want := 1
	for range dims {
		size, n := binary.Varint(b)
		lower, m := binary.Varint(b[max(n, 0):])
		if n <= 0 || m <= 0 || size < 0 || size > int64(len(b)) || lower != int64(int32(lower)) {
			return types.Null, errRecord
		}
		b = b[n+m:]
		if want *= int(size); want > math.MaxInt32 {
			return types.Null, errRecord
		}
		a.Dims = append(a.Dims, types.ArrayDim{Len: int32(size), Lower: int32(lower)})
	}
	for len(b) > 0 {
		e, rest, err := x.getElement(b, t.Elem)
		if err != nil {
			return types.Null, err
		}
		a.Elems, b = append(a.Elems, e), rest
	}
	if dims == 0 {
		want = 0
	}
	if len(a.Elems) != want {
		return types.Null, errRecord
	}
	return types.NewArrayDatum(a), nil
}

// ownRanges is the first byte of the format above. PostgreSQL's binary format has other first bytes.
const ownRanges = 0xff

// The flags of a range.
const (
	flagEmpty = 1 << iota
	flagLowerInc
	flagUpperInc
)

func appendRanges(dst []byte, t *types.T, ranges ...types.Range) []byte {
	dst = append(dst, ownRanges)
	flag := func(set bool, bit byte) byte {
		if set {
			return bit
		}
		return 0
	}
	for _, r := range ranges {
		dst = append(dst, flag(r.Empty, flagEmpty)|flag(r.LowerInc, flagLowerInc)|flag(r.UpperInc, flagUpperInc))
		dst = appendElements(dst, t.Basic().Ranges.Subtype, r.Lower, r.Upper)
	}
	return dst
}

func (x *expansion) getRanges(b []byte, t *types.T) (_ types.Datum, err error) {
	var ranges []types.Range
	subtype := t.Basic().Ranges.Subtype
	for b = b[1:]; len(b) > 0; {
		r := types.Range{Empty: b[0]&flagEmpty != 0, LowerInc: b[0]&flagLowerInc != 0, UpperInc: b[0]&flagUpperInc != 0}
		if r.Lower, b, err = x.getElement(b[1:], subtype); err != nil {
			return types.Null, err
		}
		if r.Upper, b, err = x.getElement(b, subtype); err != nil {
			return types.Null, err
		}
		ranges = append(ranges, r)
	}
	switch {
	case t.Family == types.FamMultirange:
		return types.NewMultirange(&types.Multirange{Ranges: ranges}), nil
	case len(ranges) != 1:
		return types.Null, errRecord
	}
	return types.NewRangeDatum(&ranges[0]), nil
}
