package types

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	"github.com/cockroachdb/apd/v3"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

var be = binary.BigEndian

// AppendBinary appends the binary ("send") form of d, a value of type t. d is not NULL.
func AppendBinary(dst []byte, t *T, d Datum) []byte { return appendBinary(dst, t, d, nil) }

func appendBinary(dst []byte, t *T, d Datum, e *textEncoder) []byte {
	switch {
	case t.Elem != nil:
		if s := d.storedArray(); s != nil && e == nil && s.Elem.OID == t.Elem.OID {
			return append(dst, s.data...)
		}
		return appendArrayBinary(dst, t, d.Array(), e)
	case t.Domain != nil, t.Like != nil:
		return appendBinary(dst, t.Form(), d, e)
	case d.fam == FamRecord:
		return appendRecordBinary(dst, t, d.Record(), e)
	case t.IsRange():
		return appendRangeBinary(dst, t.Ranges, d.Range(), e)
	case t.IsMultirange():
		return appendMultirangeBinary(dst, t.Ranges, d.Multirange(), e)
	}
	return e.convert(appendScalarBinary(dst, t, d), len(dst), t, d)
}

func appendScalarBinary(dst []byte, t *T, d Datum) []byte {
	switch t.OID {
	case OIDBool, OIDChar:
		return append(dst, byte(d.Int()))
	case OIDInt2:
		return be.AppendUint16(dst, uint16(d.Int()))
	case OIDInt4, OIDDate, OIDOid, OIDXid, OIDCid:
		return be.AppendUint32(dst, uint32(d.Int()))
	case OIDPgLSN, OIDXid8:
		return be.AppendUint64(dst, d.Uint64())
	case OIDInt8, OIDTime, OIDTimestamp, OIDTimestampTZ, OIDMoney:
		return be.AppendUint64(dst, uint64(d.Int()))
	case OIDFloat4:
		return be.AppendUint32(dst, math.Float32bits(float32(d.Float())))
	case OIDFloat8:
		if d.Float() != d.Float() {
			return be.AppendUint64(dst, floatNaN)
		}
		return be.AppendUint64(dst, math.Float64bits(d.Float()))
	case OIDNumeric:
		return appendNumericBinary(dst, d.Numeric())
	case OIDTimeTZ:
		v := d.TimeTZ()
		return be.AppendUint32(be.AppendUint64(dst, uint64(v.Micros)), uint32(v.Zone))
	case OIDInterval:
		v := d.Interval()
		dst = be.AppendUint64(dst, uint64(v.Micros))
		dst = be.AppendUint32(dst, uint32(v.Days))
		return be.AppendUint32(dst, uint32(v.Months))
	case OIDJSONB:
		return d.JSON().AppendText(append(dst, jsonbVersion))
	case OIDXML:
		return appendXML(dst, d.Str())
	case OIDJSONPath:
		return longbytes.Append(append(dst, jsonPathVersion), d.Bytes())
	case OIDBit, OIDVarbit:
		return appendBitsBinary(dst, d.Bytes())
	case OIDPgSnapshot, OIDTxidSnap:
		return appendSnapshotBinary(dst, SnapshotOf(d))
	case OIDInet, OIDCidr:
		return appendInetBinary(dst, d, t.OID == OIDCidr)
	case OIDTid:
		return appendTidBinary(dst, d)
	case OIDTSVector, OIDTSQuery:
		return appendTextSearchBinary(dst, t, d)
	}
	switch {
	case t.hasCodec():
		return t.Definition.Send(dst, d.Bytes())
	case t.IsReg():
		return be.AppendUint32(dst, uint32(d.Int()))
	case t.IsEnum():
		return appendText(dst, t, d, nil)
	case d.fam.byteHeld():
		return longbytes.Append(dst, d.Bytes())
	}
	return dst
}

// floatNaN is the NaN that PostgreSQL sends. Go's NaN has another payload.
const floatNaN = 0x7ff8000000000000

// jsonbVersion is the first byte of jsonb's binary form.
const jsonbVersion = 1

// Values of the sign field in numeric's binary form. The digits of this form have base 10000.
const (
	numericPos    = 0x0000
	numericNeg    = 0x4000
	numericNaN    = 0xC000
	numericPInf   = 0xD000
	numericNInf   = 0xF000
	numericBase   = 10000
	numericHeader = 8
	// numericInfScale is the display scale that PostgreSQL sends with an infinity.
	numericInfScale = 0x20
)

// appendNumericBinary appends the number of digits, the weight, the sign and the display scale (u16 each), then the digits (u16,
// base 10000).
func appendNumericBinary(dst []byte, v Numeric) []byte {
	header := func(n, weight int, sgn uint16, scale int32) {
		dst = be.AppendUint16(dst, uint16(n))
		dst = be.AppendUint16(dst, uint16(weight))
		dst = be.AppendUint16(dst, sgn)
		dst = be.AppendUint16(dst, uint16(scale))
	}
	switch {
	case v.IsNaN():
		header(0, 0, numericNaN, 0)
		return dst
	case v.IsInf():
		sgn := uint16(numericPInf)
		if v.Sign() < 0 {
			sgn = numericNInf
		}
		header(0, 0, sgn, numericInfScale)
		return dst
	case v.Sign() == 0:
		header(0, 0, numericPos, v.scale)
		return dst
	}
	sgn := uint16(numericPos)
	if v.Sign() < 0 {
		sgn = numericNeg
	}
	var tmp [32]byte
	var text []byte
	if v.big == nil {
		u := v.magnitude()
		text = strconv.AppendUint(tmp[:0], u, 10)
	} else {
		text = v.big.Coeff.Append(tmp[:0], 10)
	}
	// The decimal point lies len(text)-scale digits from the left. Groups of four digits are aligned to it.
	intDigits := len(text) - int(v.scale)
	weight := weightOf(intDigits)
	lead := intDigits - weight*decDigits // decimal digits in the first group, 1..4
	at := len(dst)
	header(0, weight, sgn, v.scale)
	groups, lastNonZero := 0, 0
	group, k := 0, decDigits-lead
	flush := func() {
		dst = be.AppendUint16(dst, uint16(group))
		groups++
		if group != 0 {
			lastNonZero = groups
		}
		group, k = 0, 0
	}
	for _, c := range text {
		group = group*10 + int(c-'0')
		if k++; k == decDigits {
			flush()
		}
	}
	if k > 0 {
		for ; k < decDigits; k++ {
			group *= 10
		}
		flush()
	}
	dst = dst[:len(dst)-2*(groups-lastNonZero)]
	be.PutUint16(dst[at:], uint16(lastNonZero))
	return dst
}

func parseNumericBinary(buf []byte) (Numeric, error) {
	if len(buf) < numericHeader {
		return Numeric{}, ErrShort
	}
	n := int(be.Uint16(buf))
	weight := int(int16(be.Uint16(buf[2:])))
	sgn := be.Uint16(buf[4:])
	scale := int(be.Uint16(buf[6:]))
	switch sgn {
	case numericPos, numericNeg:
	case numericNaN:
		return NumericNaN, nil
	case numericPInf:
		return NumericInf, nil
	case numericNInf:
		return NumericNegInf, nil
	default:
		return Numeric{}, errBinary("invalid sign in external \"numeric\" value")
	}
	if scale > numericMaxScale {
		return Numeric{}, errBinary("invalid scale in external \"numeric\" value")
	}
	if err := CheckSize(buf, numericHeader+2*n); err != nil {
		return Numeric{}, err
	}
	if n > 0 && weight >= numericMaxIntDigits/decDigits {
		return Numeric{}, errNumericOverflow
	}
	// Value = sum digit[i] * 10000^(weight-i); the coefficient is scaled by 10^scale.
	small, fits := int64(0), true
	for i := range n {
		dig := be.Uint16(buf[numericHeader+2*i:])
		if dig >= numericBase {
			return Numeric{}, errBinary("invalid digit in external \"numeric\" value")
		}
		if fits = fits && small < (math.MaxInt64-numericBase)/numericBase; fits {
			small = small*numericBase + int64(dig)
		}
	}
	v := Numeric{coef: small}
	if !fits {
		// Convert the digits to decimal text and parse it, because this does not take quadratic time.
		text := make([]byte, 0, decDigits*n)
		for i := range n {
			dig := int(be.Uint16(buf[numericHeader+2*i:]))
			text = append2(append2(text, dig/100), dig%100)
		}
		c, _ := new(apd.BigInt).SetString(string(text), 10)
		v = numericFromBig(c, 0)
	}
	// The coefficient has the exponent 4*(weight-n+1). Change it to -scale.
	v = v.shift(decDigits * (weight - n + 1))
	v = v.Trunc(int32(scale))
	if sgn == numericNeg {
		v = v.Neg()
	}
	return v.CheckRange()
}

// shift returns v (scale 0) times 10^exp.
func (v Numeric) shift(exp int) Numeric {
	if v.Sign() == 0 {
		return Numeric{}
	}
	if exp <= 0 {
		if v.big == nil {
			return Numeric{coef: v.coef, scale: int32(-exp)}
		}
		return numericFromBig(v.bigCoef(), int32(-exp))
	}
	if v.big == nil {
		if c, ok := mulPow10(v.coef, int32(exp)); ok {
			return Numeric{coef: c}
		}
	}
	c := v.bigCoef()
	return numericFromBig(c.Mul(c, bigPow10(exp)), 0)
}

// appendArrayBinary appends the number of dimensions, whether there are NULLs, and the element OID. Then it appends the length
// and lower bound of each dimension, and each element after its length (i32 each).
func appendArrayBinary(dst []byte, t *T, a *Array, enc *textEncoder) []byte {
	dst = be.AppendUint32(dst, uint32(len(a.Dims)))
	hasNull := uint32(0)
	for _, e := range a.Elems {
		if e.IsNull() {
			hasNull = 1
		}
	}
	elem := t.Elem
	if t.OID == OIDAnyArray || elem == nil {
		elem = a.Elem
	}
	dst = be.AppendUint32(dst, hasNull)
	dst = be.AppendUint32(dst, uint32(elem.OID))
	for _, d := range a.Dims {
		dst = be.AppendUint32(dst, uint32(d.Len))
		dst = be.AppendUint32(dst, uint32(d.Lower))
	}
	for _, e := range a.Elems {
		dst = appendSized(dst, elem, e, enc)
	}
	return dst
}

// appendSized appends a value after its length. The length of NULL is -1.
func appendSized(dst []byte, t *T, d Datum, e *textEncoder) []byte {
	if d.IsNull() {
		return be.AppendUint32(dst, math.MaxUint32)
	}
	at := len(dst)
	dst = appendBinary(append(dst, 0, 0, 0, 0), t, d, e)
	be.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

func appendRecordBinary(dst []byte, t *T, r *Record, e *textEncoder) []byte {
	dst = be.AppendUint32(dst, uint32(len(r.Fields)))
	for i, f := range r.Fields {
		ft := r.FieldType(t, i)
		dst = be.AppendUint32(dst, uint32(ft.OID))
		dst = appendSized(dst, ft, f, e)
	}
	return dst
}

// ErrTrailing reports bytes after the end of a value. Callers compare errors with it, and replace it by one that names the value.
var ErrTrailing = sqlstate.New(sqlstate.InvalidBinaryRepr, "incorrect binary data format")

// ErrShort reports a binary form that ends too early.
var ErrShort = sqlstate.New(sqlstate.ProtocolViolation, "insufficient data left in message")

// CheckSize returns ErrShort or ErrTrailing unless a binary form, or its last part, has n bytes.
func CheckSize(data []byte, n int) error {
	switch {
	case len(data) < n:
		return ErrShort
	case len(data) > n:
		return ErrTrailing
	}
	return nil
}

func errNoByte() error { return sqlstate.New(sqlstate.ProtocolViolation, "no data left in message") }

// errBinaryLength returns the error for a value of n bytes if the type has another length.
func errBinaryLength(t *T, n int) error {
	switch {
	case n > int(t.Len):
		return ErrTrailing
	case t.OID == OIDBool, t.OID == OIDChar, t.OID == OIDMacaddr, t.OID == OIDMacaddr8: // read byte by byte
		return errNoByte()
	}
	return ErrShort
}

// hasFixedBinary reports whether the binary form of each value has t.Len bytes. Shapes check their length themselves.
func (t *T) hasFixedBinary() bool {
	return t.Kind == 'b' && t.Len > 0 && t.Category != CatGeometric && t.OID != OIDName && t.OID != OIDTid && t.OID != OIDAclitem
}

// ParseBinary reads the binary ("receive") form of a value of type t and applies t's modifier. The result may alias buf.
// Malformed input gives the error 22P03 or an error specific to the type.
func ParseBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	if s != nil && s.running.binaryEncoding != nil {
		if d, ok, err := parseEncodedBinary(t, buf, s); ok {
			return d, err
		}
	}
	if t.Domain != nil || t.Like != nil {
		d, err := ParseBinary(t.Form(), buf, s)
		if err != nil {
			return Null, err
		}
		return d, s.CheckDomain(t, d)
	}
	if t.Elem != nil {
		return parseArrayBinary(t, buf, s)
	}
	if len(buf) != int(t.Len) && t.hasFixedBinary() {
		return Null, errBinaryLength(t, len(buf))
	}
	switch t.OID {
	case OIDBool:
		return NewBool(buf[0] != 0), nil
	case OIDChar:
		return NewInt(int64(buf[0])), nil
	case OIDInt2:
		return NewInt(int64(int16(be.Uint16(buf)))), nil
	case OIDInt4:
		return NewInt(int64(int32(be.Uint32(buf)))), nil
	case OIDDate:
		d := int64(int32(be.Uint32(buf)))
		if d != DateInfinity && d != DateNegInfinity && (d < MinDate || d >= EndDate) {
			return Null, sqlstate.New(sqlstate.DatetimeFieldOverflow, "date out of range")
		}
		return NewInt(d), nil
	case OIDOid, OIDXid, OIDCid:
		return NewInt(int64(be.Uint32(buf))), nil
	case OIDPgLSN, OIDXid8:
		return NewUint64(be.Uint64(buf)), nil
	case OIDInt8, OIDMoney:
		return NewInt(int64(be.Uint64(buf))), nil
	case OIDTime:
		us := int64(be.Uint64(buf))
		if us < 0 || us > MicrosPerDay {
			return Null, sqlstate.New(sqlstate.DatetimeFieldOverflow, "time out of range")
		}
		return NewInt(roundMicros(us, t.Typmod)), nil
	case OIDTimestamp, OIDTimestampTZ:
		ts := int64(be.Uint64(buf))
		if IsInfinite(ts) {
			return NewInt(ts), nil
		}
		if err := CheckTimestamp(ts); err != nil {
			return Null, err
		}
		return NewInt(roundMicros(ts, t.Typmod)), nil
	case OIDTimeTZ:
		v := TimeTZ{Micros: int64(be.Uint64(buf)), Zone: int32(be.Uint32(buf[8:]))}
		if v.Micros < 0 || v.Micros > MicrosPerDay {
			return Null, sqlstate.New(sqlstate.DatetimeFieldOverflow, "time out of range")
		}
		if v.Zone <= -16*3600 || v.Zone >= 16*3600 {
			return Null, sqlstate.New(sqlstate.InvalidTimeZone, "time zone displacement out of range")
		}
		v.Micros = roundMicros(v.Micros, t.Typmod)
		return NewTimeTZ(v), nil
	case OIDInterval:
		v := Interval{Micros: int64(be.Uint64(buf)), Days: int32(be.Uint32(buf[8:])), Months: int32(be.Uint32(buf[12:]))}
		return applyIntervalTypmod(v, t.Typmod)
	case OIDFloat4:
		return NewFloat(float64(math.Float32frombits(be.Uint32(buf)))), nil
	case OIDFloat8:
		return NewFloat(math.Float64frombits(be.Uint64(buf))), nil
	case OIDNumeric:
		v, err := parseNumericBinary(buf)
		if err == nil && t.Typmod != -1 {
			v, err = applyNumericTypmod(v, t.Typmod)
		}
		return NewNumeric(v), err
	case OIDBytea, OIDUUID, OIDMacaddr, OIDMacaddr8:
		return NewBytes(buf), nil
	case OIDXML:
		if err := sqlstate.CheckUTF8(buf); err != nil {
			return Null, err
		}
		return parseXML(string(buf), s)
	case OIDJSON:
		if err := sqlstate.CheckUTF8(buf); err != nil {
			return Null, err
		}
		return NewBytes(buf), ValidateJSON(string(buf), s.MeterOrNil())
	case OIDJSONB:
		if len(buf) == 0 {
			return Null, ErrShort
		}
		if buf[0] != jsonbVersion {
			return Null, sqlstate.New(sqlstate.InternalError, "unsupported jsonb version number %d", buf[0])
		}
		if err := sqlstate.CheckUTF8(buf); err != nil {
			return Null, err
		}
		v, err := ParseLongJSONB(string(buf[1:]), s.MeterOrNil())
		return NewBytesOf(FamJSONB, v), err
	case OIDJSONPath:
		if len(buf) == 0 {
			return Null, ErrShort
		}
		if buf[0] != jsonPathVersion {
			return Null, sqlstate.New(sqlstate.InternalError, "unsupported jsonpath version number: %d", buf[0])
		}
		if err := sqlstate.CheckUTF8(buf); err != nil {
			return Null, err
		}
		return parseJSONPath(string(buf[1:]), nil)
	case OIDPgSnapshot, OIDTxidSnap:
		v, ok := snapshotFromBinary(buf)
		if !ok {
			return Null, sqlstate.New(sqlstate.InvalidBinaryRepr, "invalid external pg_snapshot data")
		}
		return v.Datum(), nil
	case OIDBit, OIDVarbit:
		d, err := parseBitsBinary(buf)
		if err != nil {
			return Null, err
		}
		return s.CoerceTypmod(d, t, false)
	case OIDInet, OIDCidr:
		return parseInetBinary(buf, t.OID == OIDCidr)
	case OIDTSVector, OIDTSQuery:
		return parseTextSearchBinary(t, buf, s)
	case OIDTid:
		if len(buf) < 6 {
			return Null, errBinaryLength(t, len(buf))
		}
		return NewTid(buf), nil
	case OIDVoid:
		return NewBytes(nil), nil
	}
	switch {
	case t.hasCodec():
		value, err := t.Definition.Receive(buf, s.MeterOrNil())
		return extensionDatum(t, value, err)
	case t.Category == CatGeometric:
		return parseShapeBinary(t, buf)
	case t.IsReg():
		return NewInt(int64(be.Uint32(buf))), nil
	case t.IsEnum():
		if err := sqlstate.CheckUTF8(buf); err != nil {
			return Null, err
		}
		return ParseText(t, string(buf), s)
	case t.Family == FamRecord:
		return parseRecordBinary(t, buf, s)
	case t.IsRange():
		return parseRangeBinary(t, buf, s)
	case t.IsMultirange():
		return parseMultirangeBinary(t, buf, s)
	}
	if err := sqlstate.CheckUTF8(buf); err != nil {
		return Null, err
	}
	if t.OID == OIDName {
		return NewString(TruncateName(string(buf))), nil
	}
	return s.CoerceTypmod(NewBytesOf(t.Family, buf), t, false)
}

func parseArrayBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	const firstUnpinnedOID = 10000
	in := unpack.NewReader(buf, ErrShort)
	ndim, flags, oid := in.Int32(), uint32(in.Int32()), OID(in.Int32())
	if ndim < 0 {
		return Null, errBinary("invalid number of dimensions: " + strconv.Itoa(ndim))
	}
	if err := in.Err(); err != nil {
		return Null, err
	}
	if ndim > arrayMaxDims {
		return Null, errDimensions(ndim)
	}
	if flags > 1 {
		return Null, errBinary("invalid array flags")
	}
	// Only built-in types have the same OID in all databases.
	if oid != t.Elem.OID && oid < firstUnpinnedOID && t.Elem.OID < firstUnpinnedOID {
		return Null, sqlstate.New(sqlstate.DatatypeMismatch, "binary data has array element type %d (%s) instead of expected %d (%s)",
			oid, FormatType(ByOID(oid), -1, false), t.Elem.OID, FormatType(t.Elem, -1, false))
	}
	a := &Array{Elem: t.Elem}
	for range ndim {
		a.Dims = append(a.Dims, ArrayDim{Len: int32(in.Int32()), Lower: int32(in.Int32())})
	}
	n, err := CheckDims(a.Dims)
	in.Fail(err)
	if n > in.Len()/4 {
		in.Fail(ErrShort)
	}
	if err := in.Err(); err != nil {
		return Null, err
	}
	a.Elems = make([]Datum, n)
	for i := range n {
		if a.Elems[i], err = parseSized(t.Elem, &in, "array element", i, s); err != nil {
			return Null, err
		}
	}
	if in.Len() != 0 {
		return Null, ErrTrailing
	}
	if n == 0 {
		a.Dims = nil
	}
	if t.OID == OIDInt2Vector || t.OID == OIDOidVector {
		return NewArrayDatum(NewVector(t.Elem, a.Elems)), nil
	}
	return NewArrayDatum(a), nil
}

// parseSized reads a length and the value after it. Error messages call the value "kind i+1", such as "array element 1".
func parseSized(t *T, in *unpack.Reader, kind string, i int, s *Settings) (Datum, error) {
	n := in.Int32()
	switch {
	case in.Err() != nil:
		return Null, in.Err()
	case n == -1:
		return Null, checkNull(t, s)
	case n < 0 || n > in.Len():
		return Null, errBinary("insufficient data left in message")
	}
	d, err := ParseBinary(t, in.Take(n), s)
	if errors.Is(err, ErrTrailing) {
		err = sqlstate.New(sqlstate.InvalidBinaryRepr, "improper binary format in %s %d", kind, i+1)
	}
	return d, err
}

func parseRecordBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	in := unpack.NewReader(buf, ErrShort)
	n := int(in.Uint(4))
	if in.Err() != nil || n > in.Len()/8 {
		return Null, ErrShort
	}
	if len(t.Fields) > 0 && n != len(t.Fields) {
		return Null, sqlstate.New(sqlstate.DatatypeMismatch, "wrong number of columns: %d, expected %d", n, len(t.Fields))
	}
	r := &Record{}
	for i := range n {
		oid := OID(in.Int32())
		if err := in.Err(); err != nil {
			return Null, err
		}
		ft := ByOID(oid)
		if i < len(t.Fields) {
			ft = t.Fields[i].Type
			if ft.OID != oid {
				return Null, sqlstate.New(sqlstate.DatatypeMismatch, "binary data has type %d instead of expected %d in record column %d", oid, ft.OID, i+1)
			}
		}
		if ft == nil && s.Names != nil {
			ft = s.Names.LookupType(oid)
		}
		if ft == nil {
			return Null, sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", oid)
		}
		d, err := parseSized(ft, &in, "record column", i, s)
		if err != nil {
			return Null, err
		}
		r.Types = append(r.Types, ft)
		r.Fields = append(r.Fields, d)
		if i < len(t.Fields) {
			r.Names = append(r.Names, t.Fields[i].Name)
		}
	}
	if in.Len() != 0 {
		return Null, ErrTrailing
	}
	return NewRecordDatum(r), nil
}
