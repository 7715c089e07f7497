package types

import (
	"unsafe"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// AppendText appends the text form of d, a value of type t that is not NULL, as PostgreSQL's output function prints it. Scalars
// do not allocate beyond growing dst. If the text exceeds the limits of s.Meter, it is incomplete and there is no error. Use
// AppendLongText for values from users.
func AppendText(dst []byte, t *T, d Datum, s *Settings) []byte {
	dst, _ = AppendLongText(dst, t, d, s)
	return dst
}

// AppendLongText is like AppendText but returns an error if the text exceeds the limits of s.Meter.
func AppendLongText(dst []byte, t *T, d Datum, s *Settings) ([]byte, error) {
	dst = appendText(dst, t, d, s)
	return dst, s.meter().failure()
}

// AppendBinary appends the binary ("send") form of d, a value of type t. d is not NULL.
func AppendBinary(dst []byte, t *T, d Datum) []byte {
	return appendBinary(dst, t, d)
}

// ParseText reads the text form of a value of type t, as PostgreSQL's input function does. It applies t's modifier: '1.005' as
// numeric(4,2) is 1.01, and 'abcd' as varchar(3) is an error (22001). The result may alias text.
func ParseText(t *T, text string, s *Settings) (Datum, error) {
	return parseText(t, text, s)
}

// ParseNullable is ParseText for a text that may be NULL. A domain may refuse NULL.
func ParseNullable(t *T, text Datum, s *Settings) (Datum, error) {
	if text.IsNull() {
		return Null, s.CheckDomain(t, Null)
	}
	return parseText(t, text.Str(), s)
}

// ParseBinary reads the binary ("receive") form of a value of type t and applies t's modifier. The result may alias buf.
// Malformed input gives the error 22P03 or an error specific to the type.
func ParseBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	return parseBinary(t, buf, s)
}

// TextOf returns the text form of d as a new string.
func TextOf(t *T, d Datum, s *Settings) string {
	if t.isPlainText() {
		return longbytes.CloneString(d.Str())
	}
	return string(AppendText(nil, t, d, s))
}

// isPlainText reports whether a Datum holds the text form of the value.
func (t *T) isPlainText() bool {
	if t.Family != FamString || t.Len >= 0 || t.Category == CatGeometric {
		return false
	}
	t = t.Form()
	return t.OID != OIDBytea && t.OID != OIDTSVector && t.OID != OIDTSQuery && !t.hasCodec()
}

// LongTextOf is like TextOf but returns an error if the text exceeds the limits of s.Meter.
func LongTextOf(t *T, d Datum, s *Settings) (string, error) {
	if t.isPlainText() {
		return d.Str(), nil
	}
	b, err := AppendLongText(nil, t, d, s)
	return stringOf(b), err
}

// stringOf returns b as a string without a copy.
func stringOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func errInvalidInput(typeName, text string) error {
	return sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", typeName, text)
}

func errOutOfRange(typeName string) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "%s out of range", typeName)
}

func errBinary(what string) error {
	return sqlstate.New(sqlstate.InvalidBinaryRepr, "%s", what)
}
