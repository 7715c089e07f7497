package rowenc

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/types"
)

// fixedWidth returns the size of a value in the fixed section, or 0 for variable types.
func fixedWidth(t *types.T) int {
	t = t.Form()
	switch t.Family {
	case types.FamBool:
		return 1
	case types.FamInt:
		switch t.OID {
		case types.OIDInt2:
			return 2
		case types.OIDInt4, types.OIDDate:
			return 4
		}
		return 8
	case types.FamFloat:
		if t.OID == types.OIDFloat4 {
			return 4
		}
		return 8
	case types.FamString:
		if t.OID == types.OIDUUID {
			return 16
		}
	case types.FamInterval:
		return 16
	case types.FamTimeTZ:
		return 12
	}
	return 0
}

// SameWidth reports whether a column can change between two types without moving the later columns in stored rows.
func SameWidth(a, b *types.T) bool { return fixedWidth(a) == fixedWidth(b) }

// LikeStored returns a built-in type whose values have the same width in a row as those of t. A dropped column gets this type,
// because its own type may be dropped later.
func LikeStored(t *types.T) *types.T {
	switch {
	case types.ByOID(t.OID) != nil:
		return t.WithTypmod(-1)
	case fixedWidth(t) == 0:
		return types.Bytea
	case t.IsEnum():
		return types.Int8
	}
	return LikeStored(t.Form())
}

// putFixed writes a value of fixed width.
func putFixed(b []byte, t *types.T, d types.Datum) {
	le := binary.LittleEndian
	switch t.Family {
	case types.FamBool:
		b[0] = byte(d.Int() & 1)
	case types.FamInt:
		switch len(b) {
		case 2:
			le.PutUint16(b, uint16(d.Int()))
		case 4:
			le.PutUint32(b, uint32(d.Int()))
		default:
			le.PutUint64(b, uint64(d.Int()))
		}
	case types.FamFloat:
		if len(b) == 4 {
			le.PutUint32(b, math.Float32bits(float32(d.Float())))
		} else {
			le.PutUint64(b, math.Float64bits(d.Float()))
		}
	case types.FamString:
		copy(b, d.Bytes())
	case types.FamInterval:
		v := d.Interval()
		le.PutUint32(b, uint32(v.Months))
		le.PutUint32(b[4:], uint32(v.Days))
		le.PutUint64(b[8:], uint64(v.Micros))
	case types.FamTimeTZ:
		v := d.TimeTZ()
		le.PutUint64(b, uint64(v.Micros))
		le.PutUint32(b[8:], uint32(v.Zone))
	}
}

// getFixed reads a value of fixed width.
func getFixed(b []byte, t *types.T) types.Datum {
	le := binary.LittleEndian
	switch t.Family {
	case types.FamBool:
		return types.NewBool(b[0] != 0)
	case types.FamInt:
		return types.NewInt(fixedInt(b))
	case types.FamFloat:
		return types.NewFloat(fixedFloat(b))
	case types.FamString:
		return types.NewBytesOf(types.FamString, b)
	case types.FamInterval:
		return types.NewInterval(types.Interval{Months: int32(le.Uint32(b)), Days: int32(le.Uint32(b[4:])), Micros: int64(le.Uint64(b[8:]))})
	}
	return types.NewTimeTZ(types.TimeTZ{Micros: int64(le.Uint64(b)), Zone: int32(le.Uint32(b[8:]))})
}

func fixedInt(b []byte) int64 {
	switch len(b) {
	case 1:
		return int64(b[0])
	case 2:
		return int64(int16(binary.LittleEndian.Uint16(b)))
	case 4:
		return int64(int32(binary.LittleEndian.Uint32(b)))
	}
	return int64(binary.LittleEndian.Uint64(b))
}

func fixedFloat(b []byte) float64 {
	if len(b) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(b))
}

// These are the first bytes of stored numerics.
const (
	numericSmall = 0 // scale (uvarint), coefficient (varint)
	numericText  = 1 // the text; only NaN and the infinities are written in this way
	numericWide  = 2 // scale (uvarint), 1 if negative and otherwise 0, magnitude of the coefficient (big-endian)
)

// appendVariable appends a value of a variable type.
func appendVariable(dst []byte, t *types.T, d types.Datum) []byte {
	switch t.Family {
	case types.FamString, types.FamBpchar, types.FamJSONB, types.FamInet, types.FamCitext:
		return longbytes.Append(dst, d.Bytes())
	case types.FamNumeric:
		v := d.Numeric()
		if coef, scale, ok := v.Small(); ok {
			dst = append(dst, numericSmall)
			dst = binary.AppendUvarint(dst, uint64(scale))
			return binary.AppendVarint(dst, coef)
		}
		if !v.IsFinite() {
			return v.AppendText(append(dst, numericText))
		}
		dst = binary.AppendUvarint(append(dst, numericWide), uint64(v.Scale()))
		return v.AppendMagnitude(append(dst, byte(max(0, -v.Sign()))))
	case types.FamRecord:
		return appendRecord(dst, t, d.Record())
	case types.FamArray:
		if hasNames(t) {
			return appendArray(dst, t, d.Array())
		}
	case types.FamRange:
		if hasNames(t) {
			return appendRanges(dst, t, *d.Range())
		}
	case types.FamMultirange:
		if hasNames(t) {
			return appendRanges(dst, t, d.Multirange().Ranges...)
		}
	}
	return types.AppendBinary(dst, t, d)
}

// defaultSettings has no Meter, so all goroutines can share it.
var defaultSettings = types.DefaultSettings()

// getVariable decodes a value of a variable type. Byte slices refer to the memory of b.
func getVariable(b []byte, t *types.T) (types.Datum, error) {
	switch t.Family {
	case types.FamString, types.FamBpchar, types.FamJSONB, types.FamInet, types.FamCitext:
		return types.NewBytesOf(t.Family, b), nil
	case types.FamNumeric:
		if v, ok := getSmallNumeric(b); ok {
			return types.NewNumeric(v), nil
		}
		if v, ok := getWideNumeric(b); ok {
			return types.NewNumeric(v), nil
		}
		if len(b) > 1 && b[0] == numericText {
			v, err := types.ParseNumeric(string(b[1:]))
			return types.NewNumeric(v), err
		}
		return types.Null, fmt.Errorf("rowenc: malformed numeric of %d bytes", len(b))
	}
	if isNested(b, t) {
		return new(expansion).getAny(b, t)
	}
	if d, ok := types.StoredArray(t, b); ok {
		return d, nil
	}
	return types.ParseBinary(t, b, defaultSettings)
}

// getSmallNumeric decodes a numeric that begins with numericSmall. It returns false for all other bytes.
func getSmallNumeric(b []byte) (types.Numeric, bool) {
	if len(b) == 0 || b[0] != numericSmall {
		return types.Numeric{}, false
	}
	scale, n := binary.Uvarint(b[1:])
	if n <= 0 || scale > math.MaxInt32 {
		return types.Numeric{}, false
	}
	coef, m := binary.Varint(b[1+n:])
	return types.NumericFromParts(coef, int32(scale)), m > 0 && 1+n+m == len(b)
}

// getWideNumeric is like getSmallNumeric for numericWide.
func getWideNumeric(b []byte) (types.Numeric, bool) {
	if len(b) == 0 || b[0] != numericWide {
		return types.Numeric{}, false
	}
	scale, n := binary.Uvarint(b[1:])
	if n <= 0 || scale > math.MaxInt32 || len(b) < n+3 {
		return types.Numeric{}, false
	}
	return types.NumericFromMagnitude(b[n+2:], b[n+1] != 0, int32(scale)), true
}

// appendAny appends a value of any type. The length must be stored separately.
func appendAny(dst []byte, t *types.T, d types.Datum) []byte {
	if w := fixedWidth(t); w > 0 {
		var b [16]byte
		putFixed(b[:w], t, d)
		return append(dst, b[:w]...)
	}
	return appendVariable(dst, t, d)
}

func getAny(b []byte, t *types.T) (types.Datum, error) {
	if w := fixedWidth(t); w > 0 {
		if len(b) != w {
			return types.Null, fmt.Errorf("rowenc: %d bytes of type %s, want %d", len(b), t, w)
		}
		return getFixed(b, t), nil
	}
	return getVariable(b, t)
}

// FitsCatalog reports whether a descriptor may hold d, whose encoding is given. The catalog counts only the encoding, but each node also
// keeps the decoded value. A decoded array can be many times as large.
func FitsCatalog(d types.Datum, encoded []byte) bool { return d.Size() <= 4<<10+2*int64(len(encoded)) }

// EncodeMissing returns the encoding of catalog.Column.Missing. This is the value of a column in rows that were written before
// the column was added. nil is NULL.
func EncodeMissing(t *types.T, d types.Datum) []byte {
	if d.IsNull() {
		return nil
	}
	return appendAny([]byte{1}, t, d)
}

// DecodeMissing is the inverse of EncodeMissing.
func DecodeMissing(t *types.T, b []byte) (types.Datum, error) {
	if len(b) == 0 {
		return types.Null, nil
	}
	if b[0] != 1 {
		return types.Null, fmt.Errorf("rowenc: missing value of unknown version %d", b[0])
	}
	return getAny(b[1:], t)
}
