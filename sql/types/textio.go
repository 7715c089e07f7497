package types

import (
	"bytes"
	"encoding/hex"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

func appendText(dst []byte, t *T, d Datum, s *Settings) []byte {
	if t.Elem != nil {
		return appendArrayText(dst, t, d.Array(), s)
	}
	switch t.OID {
	case OIDBool:
		if d.Int() != 0 {
			return append(dst, 't')
		}
		return append(dst, 'f')
	case OIDInt2, OIDInt4, OIDInt8, OIDOid, OIDXid, OIDCid:
		return strconv.AppendInt(dst, d.Int(), 10)
	case OIDXid8:
		return strconv.AppendUint(dst, d.Uint64(), 10)
	case OIDFloat4:
		return AppendFloat(dst, d.Float(), 32, s.ExtraFloatDigits)
	case OIDFloat8:
		return AppendFloat(dst, d.Float(), 64, s.ExtraFloatDigits)
	case OIDNumeric:
		return d.Numeric().AppendText(dst)
	case OIDBytea:
		if !s.MeterOrNil().extend(dst, 2*len(d.Bytes())) {
			return dst
		}
		return appendBytea(dst, d.Bytes(), s)
	case OIDXML:
		return appendXML(dst, d.Str())
	case OIDUUID:
		return appendUUID(dst, d.Bytes())
	case OIDMoney:
		return appendMoney(dst, d.Int())
	case OIDMacaddr, OIDMacaddr8:
		return appendMacaddr(dst, d.Bytes())
	case OIDDate:
		return appendDate(dst, d.Int(), s)
	case OIDTime:
		return appendClock(dst, d.Int())
	case OIDTimeTZ:
		return appendTimeTZ(dst, d.TimeTZ())
	case OIDTimestamp:
		return appendTimestamp(dst, d.Int(), nil, s)
	case OIDTimestampTZ:
		return appendTimestamp(dst, d.Int(), s.Location, s)
	case OIDInterval:
		return AppendInterval(dst, d.Interval(), s.IntervalStyle)
	case OIDJSONB:
		return d.JSON().appendText(dst, s.MeterOrNil())
	case OIDInet, OIDCidr:
		return appendInet(dst, d, t.OID == OIDCidr)
	case OIDChar:
		return appendCharType(dst, byte(d.Int()))
	case OIDPgLSN:
		start := len(dst)
		dst = strconv.AppendUint(dst, d.Uint64()>>32, 16)
		dst = strconv.AppendUint(append(dst, '/'), d.Uint64()&0xffffffff, 16)
		return upperHex(dst, start)
	case OIDTid:
		return appendTid(dst, d)
	case OIDTSVector, OIDTSQuery:
		return appendTextSearch(dst, t, d, s)
	case OIDVoid:
		return dst
	}
	switch {
	case t.Domain != nil, t.Like != nil:
		return appendText(dst, t.Form(), d, s)
	case t.hasCodec():
		return appendExtensionText(dst, t, d, s)
	case t.Category == CatGeometric:
		return appendShape(dst, t, d, s)
	case t.IsReg():
		return appendReg(dst, t, d.OID(), s)
	case t.IsRange():
		return appendRangeText(dst, t.Ranges, d.Range(), s)
	case t.IsMultirange():
		return appendMultirangeText(dst, t.Ranges, d.Multirange(), s)
	case t.IsEnum():
		return append(dst, t.labelOfValue(d, s).Name...)
	}
	// t is a pseudo-type, or its family is not that of the value. Use the family of the value.
	switch d.fam {
	case FamRecord:
		return appendRecordText(dst, t, d.Record(), s)
	case FamInt:
		return strconv.AppendInt(dst, d.Int(), 10)
	case FamBool:
		return appendText(dst, Bool, d, s)
	case FamFloat:
		return appendText(dst, Float8, d, s)
	case FamNumeric:
		return d.Numeric().AppendText(dst)
	case FamInterval:
		return appendText(dst, IntervalT, d, s)
	case FamTimeTZ:
		return appendText(dst, TimeTZT, d, s)
	case FamJSONB:
		return d.JSON().appendText(dst, s.MeterOrNil())
	case FamArray:
		return appendArrayText(dst, t, d.Array(), s)
	case FamInet:
		return appendInet(dst, d, false)
	case FamNull:
		return dst
	}
	b := d.Bytes()
	if len(b) >= LargeBytes && !s.MeterOrNil().extend(dst, len(b)) {
		return dst
	}
	return longbytes.Append(dst, b)
}

// upperHex converts the hexadecimal digits from position start to upper case.
func upperHex(b []byte, start int) []byte {
	for i, c := range b[start:] {
		if c >= 'a' && c <= 'f' {
			b[start+i] = c - 32
		}
	}
	return b
}

// appendCharType appends a value of type "char". A byte with the high bit set prints as \ooo, and zero prints as nothing.
func appendCharType(dst []byte, c byte) []byte {
	switch {
	case c == 0:
		return dst
	case c >= 0x80:
		return append(dst, '\\', '0'+c>>6, '0'+c>>3&7, '0'+c&7)
	}
	return append(dst, c)
}

// AppendFloat appends a float as PostgreSQL prints it. If extraDigits is above 0, it appends the shortest text that reads back as
// the same value. Otherwise the text has 15+extraDigits significant digits (6+extraDigits for float4).
func AppendFloat(dst []byte, f float64, bitSize, extraDigits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "NaN"...)
	case math.IsInf(f, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(f, -1):
		return append(dst, "-Infinity"...)
	case f == 0:
		if math.Signbit(f) {
			return append(dst, '-', '0')
		}
		return append(dst, '0')
	}
	digits, expMax := 15, 15
	if bitSize == 32 {
		digits, expMax = 6, 6
	}
	var tmp [32]byte
	var e []byte
	if extraDigits > 0 {
		e = strconv.AppendFloat(tmp[:0], f, 'e', -1, bitSize)
		if fraction, _ := math.Frexp(f); len(e) > 12 && math.Abs(fraction) == 0.5 {
			e = nearestText(e, f, bitSize)
		}
		if a := math.Abs(f); a >= 1<<24 && (bitSize == 32 || a >= 1<<53) && a < midpointsEnd {
			e = offMidpoint(tmp[:0], e, f, bitSize)
		}
	} else {
		digits = max(digits+extraDigits, 1)
		expMax = digits
		e = strconv.AppendFloat(tmp[:0], f, 'e', digits-1, bitSize)
	}
	// The text has the form d.ddde±xx. Choose the fixed or the exponential form as PostgreSQL does.
	at := len(e) - 1
	for e[at] != 'e' {
		at--
	}
	exp, _ := strconv.Atoi(string(e[at+1:]))
	mant := e[:at]
	if extraDigits <= 0 { // %g drops trailing zeros
		for len(mant) > 2 && mant[len(mant)-1] == '0' {
			mant = mant[:len(mant)-1]
		}
		if mant[len(mant)-1] == '.' {
			mant = mant[:len(mant)-1]
		}
	}
	if exp < -4 || exp >= expMax {
		return append(append(dst, mant...), e[at:]...)
	}
	if mant[0] == '-' {
		dst = append(dst, '-')
		mant = mant[1:]
	}
	var ds [32]byte
	d := append(ds[:0], mant[0])
	if len(mant) > 2 {
		d = append(d, mant[2:]...)
	}
	switch {
	case exp < 0:
		dst = append(dst, '0', '.')
		for range -exp - 1 {
			dst = append(dst, '0')
		}
		return append(dst, d...)
	case len(d) <= exp+1:
		dst = append(dst, d...)
		for range exp + 1 - len(d) {
			dst = append(dst, '0')
		}
		return dst
	}
	dst = append(dst, d[:exp+1]...)
	dst = append(dst, '.')
	return append(dst, d[exp+1:]...)
}

// nearestText returns the correctly rounded text of f that is as long as the shortest text e, or e if that text is not exact enough.
// They can differ only for a power of two.
func nearestText(e []byte, f float64, bitSize int) []byte {
	digits := bytes.IndexByte(e, 'e') - bytes.IndexByte(e, '.') - 1
	nearest := strconv.FormatFloat(f, 'e', digits, 64)
	if x, err := strconv.ParseFloat(nearest, bitSize); err != nil || x != f {
		return e
	}
	return append(e[:0], nearest...)
}

// From midpointsEnd on, no number with at most 17 digits lies exactly between two floats.
const midpointsEnd = 1e41

// offMidpoint returns a text for the large number f that does not lie exactly between two floats. The result of reading such a
// text depends on the rule for ties, so PostgreSQL avoids it. e is the shortest text for f. offMidpoint returns e if possible,
// and otherwise a longer text.
func offMidpoint(dst, e []byte, f float64, bitSize int) []byte {
	const exactBits = 256
	// inside reports whether the text is nearer to f than to the next float.
	inside := func(text []byte) bool {
		x, _, _ := big.ParseFloat(string(text), 10, exactBits, big.ToNearestEven)
		side := x.Cmp(big.NewFloat(f))
		next := math.Nextafter(f, math.Inf(side))
		if bitSize == 32 {
			next = float64(math.Nextafter32(float32(f), float32(math.Inf(side))))
		}
		if side == 0 || math.IsInf(next, 0) {
			return true
		}
		midpoint := new(big.Float).SetPrec(exactBits).Add(big.NewFloat(f/2), big.NewFloat(next/2))
		return x.Cmp(midpoint) == -side
	}
	for digits := 1; digits <= 17 && !inside(e); digits++ {
		e = strconv.AppendFloat(dst[:0], f, 'e', digits, 64)
	}
	return e
}

func appendBytea(dst, b []byte, s *Settings) []byte {
	if !s.ByteaEscape {
		return hex.AppendEncode(append(longbytes.Grow(dst, 2+2*len(b)), '\\', 'x'), b)
	}
	for piece := range slices.Chunk(b, LargeBytes) {
		dst = longbytes.Grow(dst, 4*len(piece))
		for _, c := range piece {
			switch {
			case c == '\\':
				dst = append(dst, '\\', '\\')
			case c < 0x20 || c > 0x7e:
				dst = append(dst, '\\', '0'+c>>6, '0'+c>>3&7, '0'+c&7)
			default:
				dst = append(dst, c)
			}
		}
	}
	return dst
}

func appendUUID(dst, b []byte) []byte {
	for i, r := range [...][2]int{{0, 4}, {4, 6}, {6, 8}, {8, 10}, {10, 16}} {
		if i > 0 {
			dst = append(dst, '-')
		}
		dst = hex.AppendEncode(dst, b[r[0]:r[1]])
	}
	return dst
}

func appendReg(dst []byte, t *T, oid OID, s *Settings) []byte {
	if oid == 0 && !t.isOperator() {
		return append(dst, '-')
	}
	if s.Names != nil {
		if name, ok := s.Names.RegName(t, oid); ok {
			return append(dst, name...)
		}
	}
	if t.OID == OIDRegtype {
		if bt := ByOID(oid); bt != nil {
			return append(dst, FormatType(bt, -1, false)...)
		}
	}
	return strconv.AppendUint(dst, uint64(oid), 10)
}

// ParseText reads the text form of a value of type t, as PostgreSQL's input function does. It applies t's modifier: '1.005' as
// numeric(4,2) is 1.01, and 'abcd' as varchar(3) is an error (22001). The result may alias text.
func ParseText(t *T, text string, s *Settings) (Datum, error) {
	if t.Domain != nil || t.Like != nil {
		d, err := ParseText(t.Form(), text, s)
		if err != nil {
			return Null, err
		}
		return d, s.CheckDomain(t, d)
	}
	if t.Elem != nil {
		return parseArrayText(t, text, s)
	}
	if len(text) > shortTextMax && t.hasShortText() {
		if text = trimSpace(text); len(text) > shortTextMax { // the parsers below would read the long text several times
			return Null, errInvalidInput(t.WithTypmod(-1).String(), text)
		}
	}
	switch t.OID {
	case OIDBool:
		b, ok := parseBool(text)
		if !ok {
			return Null, errInvalidInput("boolean", text)
		}
		return NewBool(b), nil
	case OIDInt2:
		return parseInt(text, "smallint", math.MinInt16, math.MaxInt16)
	case OIDInt4:
		return parseInt(text, "integer", math.MinInt32, math.MaxInt32)
	case OIDInt8:
		return parseInt(text, "bigint", math.MinInt64, math.MaxInt64)
	case OIDOid, OIDXid, OIDCid, OIDXid8:
		return parseUnsigned(t, text)
	case OIDMoney:
		return parseMoney(text)
	case OIDFloat4:
		f, err := parseFloat(text, 32)
		return NewFloat(f), err
	case OIDFloat8:
		f, err := parseFloat(text, 64)
		return NewFloat(f), err
	case OIDNumeric:
		v, err := ParseNumeric(text)
		if err == nil && t.Typmod != -1 {
			v, err = applyNumericTypmod(v, t.Typmod)
		}
		if err != nil {
			return Null, err
		}
		d := NewNumeric(v)
		return d, s.MeterOrNil().KeepGrown(d, int64(len(text))) // an exponent stands for up to 131,071 digits
	case OIDBytea:
		b, err := parseBytea(text)
		return NewBytes(b), err
	case OIDUUID:
		return parseUUID(text)
	case OIDDate:
		d, err := parseDate(text, s)
		return NewInt(d), err
	case OIDTime:
		us, err := parseTime(text, s)
		return NewInt(roundMicros(us, t.Typmod)), err
	case OIDTimeTZ:
		v, err := parseTimeTZ(text, s)
		v.Micros = roundMicros(v.Micros, t.Typmod)
		return NewTimeTZ(v), err
	case OIDTimestamp, OIDTimestampTZ:
		ts, err := parseTimestamp(text, s, t.OID == OIDTimestampTZ)
		if !IsInfinite(ts) {
			ts = roundMicros(ts, t.Typmod)
		}
		return NewInt(ts), err
	case OIDInterval:
		v, err := ParseInterval(text, t.Typmod, s.IntervalStyle)
		if err != nil {
			return Null, err
		}
		return applyIntervalTypmod(v, t.Typmod)
	case OIDJSON:
		return NewString(text), ValidateJSON(text, s.MeterOrNil())
	case OIDJSONB:
		v, err := ParseLongJSONB(text, s.MeterOrNil())
		return NewBytesOf(FamJSONB, v), err
	case OIDXML:
		return parseXML(text, s)
	case OIDJSONPath:
		return parseJSONPath(text, s.MeterOrNil())
	case OIDBit, OIDVarbit:
		d, err := parseBits(text)
		if err != nil {
			return Null, err
		}
		return s.CoerceTypmod(d, t, false)
	case OIDMacaddr:
		return parseMacaddr(text)
	case OIDMacaddr8:
		return parseMacaddr8(text)
	case OIDInet, OIDCidr:
		return parseInet(text, t.OID == OIDCidr)
	case OIDChar:
		return parseCharType(text), nil
	case OIDName:
		return NewString(TruncateName(text)), nil
	case OIDVarchar, OIDBpchar:
		return s.CoerceTypmod(NewBytesOf(t.Family, NewString(text).Bytes()), t, false)
	case OIDAclitem:
		return s.parseACLItem(text)
	case OIDPgLSN:
		return parseLSN(text)
	case OIDPgSnapshot, OIDTxidSnap:
		v, ok := parseSnapshot(text)
		if !ok {
			return Null, errInvalidInput("pg_snapshot", text)
		}
		return v.Datum(), nil
	case OIDTid:
		return parseTid(text)
	case OIDTSVector, OIDTSQuery:
		return parseTextSearch(t, text, s)
	case OIDRecord:
		return Null, errAnonymousRecord
	case OIDCstring, OIDUnknown:
		return NewString(text), nil
	case OIDVoid:
		return NewString(""), nil
	}
	switch {
	case t.Kind == 'p', t.OID == OIDPgNodeTree:
		return Null, sqlstate.New(sqlstate.FeatureNotSupported, "cannot accept a value of type %s", t.Name)
	case t.hasCodec():
		value, err := t.Definition.Parse(text, s.MeterOrNil())
		return extensionDatum(t, value, err)
	case t.Definition != nil:
		return NewBytesOf(t.Family, NewString(text).Bytes()), nil
	case t.Category == CatGeometric:
		return parseShape(t, text, s)
	case t.IsReg():
		return parseReg(t, text, s)
	case t.IsEnum():
		if order, ok := s.label(t, text); ok {
			return NewInt(order), nil
		}
		return Null, sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input value for enum %s: \"%s\"", quote.Ident(t.Name), text)
	case t.Family == FamRecord:
		return parseRecordText(t, text, s)
	case t.IsRange():
		return parseRange(t, text, s)
	case t.IsMultirange():
		return parseMultirange(t, text, s)
	}
	return NewString(text), nil
}

var errAnonymousRecord = sqlstate.New(sqlstate.FeatureNotSupported, "input of anonymous composite types is not implemented")

// shortTextMax is the longest text that is accepted for a value of fixed length. It leaves room for redundant zeros.
const shortTextMax = 1 << 20

// hasShortText reports whether values of the type have a short text and never alias it.
func (t *T) hasShortText() bool {
	switch t.OID {
	case OIDChar, OIDName, OIDAclitem:
		return false
	}
	return t.Kind == 'b' && (t.Len > 0 && !t.IsReg() || t.Family == FamInet)
}

// nameMax is the longest identifier in bytes.
const nameMax = 63

// TruncateName truncates an identifier to the maximum length of a name, which is 63 bytes. It does not split a character.
func TruncateName(s string) string { return sqlstate.Clip(s, nameMax) }

func parseBool(text string) (value, ok bool) {
	s := trimSpace(text)
	prefix := func(word string, least int) bool {
		return len(s) >= least && len(s) <= len(word) && equalFold(s, word[:len(s)])
	}
	switch {
	case prefix("true", 1), prefix("yes", 1), s == "1", prefix("on", 2):
		return true, true
	case prefix("false", 1), prefix("no", 1), s == "0", prefix("off", 2):
		return false, true
	}
	return false, false
}

func parseFloat(text string, bits int) (float64, error) {
	name := "double precision"
	if bits == 32 {
		name = "real"
	}
	s := trimSpace(text)
	if s == "" || strings.Contains(s, "_") { // Go accepts underscores, PostgreSQL does not
		return 0, errInvalidInput(name, text)
	}
	if strings.ContainsAny(s, "xX") && !strings.ContainsAny(s, "pP") {
		s += "p0" // Go requires an exponent in hexadecimal floats, C does not
	}
	f, err := strconv.ParseFloat(s, bits)
	if err != nil {
		if ne, ok := err.(*strconv.NumError); ok && ne.Err == strconv.ErrRange {
			return 0, sqlstate.New(sqlstate.NumericOutOfRange, "\"%s\" is out of range for type %s", s, name)
		}
		return 0, errInvalidInput(name, text)
	}
	if f == 0 && strings.ContainsAny(strings.FieldsFunc(s, func(r rune) bool { return r == 'e' || r == 'E' })[0], "123456789") {
		return 0, sqlstate.New(sqlstate.NumericOutOfRange, "\"%s\" is out of range for type %s", s, name)
	}
	return f, nil
}

func parseBytea(text string) ([]byte, error) {
	if strings.HasPrefix(text, `\x`) {
		out := make([]byte, 0, len(text)/2)
		hi := -1
		for i := 2; i < len(text); i++ {
			c := text[i]
			if hi < 0 && isSpace(c) {
				continue
			}
			h := quote.HexDigit(c)
			if h < 0 {
				r, _ := utf8.DecodeRuneInString(text[i:])
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid hexadecimal digit: \"%c\"", r)
			}
			if hi < 0 {
				hi = h
				continue
			}
			out = append(out, byte(hi<<4|h))
			hi = -1
		}
		if hi >= 0 {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid hexadecimal data: odd number of digits")
		}
		return out, nil
	}
	if strings.IndexByte(text, '\\') < 0 {
		return longbytes.AppendString(nil, text), nil
	}
	out := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c != '\\' {
			out = append(out, c)
			continue
		}
		octal := func(k int, high byte) bool { return i+k < len(text) && text[i+k] >= '0' && text[i+k] <= high }
		switch {
		case i+1 < len(text) && text[i+1] == '\\':
			out = append(out, '\\')
			i++
		case octal(1, '3') && octal(2, '7') && octal(3, '7'):
			out = append(out, (text[i+1]-'0')<<6|(text[i+2]-'0')<<3|(text[i+3]-'0'))
			i += 3
		default:
			return nil, sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type bytea")
		}
	}
	return out, nil
}

func parseUUID(text string) (Datum, error) {
	bad := func() (Datum, error) { return Null, errInvalidInput("uuid", text) }
	s := text
	braces := strings.HasPrefix(s, "{")
	if braces {
		if !strings.HasSuffix(s, "}") {
			return bad()
		}
		s = s[1 : len(s)-1]
	}
	out := make([]byte, 0, 16)
	for i := 0; i < len(s); {
		if i+1 >= len(s) || len(out) == 16 {
			return bad()
		}
		hi, lo := quote.HexDigit(s[i]), quote.HexDigit(s[i+1])
		if hi < 0 || lo < 0 {
			return bad()
		}
		out = append(out, byte(hi<<4|lo))
		i += 2
		// A hyphen is allowed after every group of four digits.
		if i < len(s) && s[i] == '-' && len(out)%2 == 0 && len(out) < 16 {
			i++
		}
	}
	if len(out) != 16 {
		return bad()
	}
	return NewBytes(out), nil
}

func parseCharType(text string) Datum {
	if len(text) == 4 && text[0] == '\\' && text[1] >= '0' && text[1] <= '3' && text[2] >= '0' && text[2] <= '7' && text[3] >= '0' && text[3] <= '7' {
		return NewInt(int64((text[1]-'0')<<6 | (text[2]-'0')<<3 | (text[3] - '0')))
	}
	if text == "" {
		return NewInt(0)
	}
	return NewInt(int64(text[0]))
}

func parseLSN(text string) (Datum, error) {
	hi, lo, ok := strings.Cut(text, "/")
	h, err1 := strconv.ParseUint(hi, 16, 32)
	l, err2 := strconv.ParseUint(lo, 16, 32)
	if !ok || err1 != nil || err2 != nil {
		return Null, errInvalidInput("pg_lsn", text)
	}
	return NewUint64(h<<32 | l), nil
}

// isOperator reports whether t is regoper or regoperator. A minus is an operator, so their text for 0 is "0".
func (t *T) isOperator() bool { return t.OID == OIDRegoper || t.OID == OIDRegoperator }

func parseReg(t *T, text string, s *Settings) (Datum, error) {
	if text == "-" && !t.isOperator() {
		return NewOID(0), nil
	}
	if text != "" && strings.Trim(text, "0123456789") == "" {
		if d, err := parseUnsigned(Oid, text); err == nil {
			return d, nil
		}
	}
	if s.Names != nil {
		oid, err := s.Names.LookupReg(t, text)
		return NewOID(oid), err
	}
	if t.OID == OIDRegtype {
		if bt := ByName(strings.TrimPrefix(strings.ToLower(text), "pg_catalog.")); bt != nil {
			return NewOID(bt.OID), nil
		}
		if elem, ok := strings.CutSuffix(strings.ToLower(text), "[]"); ok {
			if bt := ByName(strings.TrimPrefix(elem, "pg_catalog.")); bt != nil && bt.ArrayOID != 0 {
				return NewOID(bt.ArrayOID), nil
			}
		}
		return Null, sqlstate.New(sqlstate.UndefinedObject, "type \"%s\" does not exist", text)
	}
	if t.OID == OIDRegclass {
		return Null, sqlstate.New(sqlstate.UndefinedTable, "relation \"%s\" does not exist", text)
	}
	return Null, sqlstate.New(sqlstate.UndefinedObject, "%s \"%s\" does not exist", strings.TrimPrefix(t.Name, "reg"), text)
}
