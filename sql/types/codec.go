package types

import (
	"cmp"
	"strings"
	"unsafe"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/heaplimit"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// AppendText appends the text form of d, a value of type t that is not NULL, as PostgreSQL's output function prints it. Scalars
// do not allocate beyond growing dst. The text is always complete: AppendText ignores cancellation, and panics with heaplimit.Refusal
// if memory is short. Use AppendLongText for values from users, and ShownText for messages.
func AppendText(dst []byte, t *T, d Datum, s *Settings) []byte {
	out, err := AppendLongText(dst, t, d, s)
	if err != nil && s.MeterOrNil() != nil && s.Meter.Interrupted != nil {
		patient := *s
		patient.Meter = &Meter{Memory: s.Meter.Memory}
		out, err = AppendLongText(dst, t, d, &patient)
	}
	if err != nil {
		panic(heaplimit.Refusal{})
	}
	return out
}

// ShownText returns about the first n bytes of the text form of d, for a message. Dots mark an incomplete text.
func ShownText(t *T, d Datum, s *Settings, n int) string {
	text, err := AppendLongText(nil, t, d, s)
	if err != nil {
		return strings.ToValidUTF8(string(sqlstate.Clip(text, n)), "") + "..."
	}
	return sqlstate.Shorten(text, n)
}

// AppendLongText is like AppendText but returns an error if the text exceeds the limits of s.Meter.
func AppendLongText(dst []byte, t *T, d Datum, s *Settings) ([]byte, error) {
	if nests := d.fam == FamArray || d.fam == FamRecord || d.fam == FamRange || d.fam == FamMultirange; (nests || d.NeedsKeep()) && s.MeterOrNil() == nil {
		s = new(*cmp.Or(s, DefaultSettings()))
		s.Meter = &Meter{} // each level of nesting can double the quotes, so a small value can have a text of any size
	}
	dst = appendText(dst, t, d, s)
	return dst, s.MeterOrNil().failure()
}

// ParseNullable is ParseText for a text that may be NULL. A domain may refuse NULL.
func ParseNullable(t *T, text Datum, s *Settings) (Datum, error) {
	if text.IsNull() {
		return Null, s.CheckDomain(t, Null)
	}
	return ParseText(t, text.Str(), s)
}

// TextOf is like AppendText, but returns a new string.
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
	return t.OID != OIDBytea && t.OID != OIDTSVector && t.OID != OIDTSQuery && t.OID != OIDXML && !t.hasCodec()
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
