package types

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// This file has the binary forms that clients exchange. Unlike the stored forms, they have their text in the client's encoding.

// AppendClientBinary is like AppendBinary, but converts text to s.ClientEncoding.
func AppendClientBinary(dst []byte, t *T, d Datum, s *Settings) ([]byte, error) {
	if !s.ClientEncoding.Converts() {
		return AppendBinary(dst, t, d), nil
	}
	e := textEncoder{s: s}
	dst = appendBinary(dst, t, d, &e)
	return dst, e.err
}

// ParseClientBinary is like ParseBinary, but converts text from s.ClientEncoding.
func ParseClientBinary(t *T, buf []byte, s *Settings) (Datum, error) {
	if !s.ClientEncoding.Converts() {
		return ParseBinary(t, buf, s)
	}
	own := *s
	own.running.binaryEncoding = s.ClientEncoding
	return ParseBinary(t, buf, &own)
}

// textEncoder converts the text in a binary form, and keeps the first error. A nil textEncoder leaves the text in UTF-8.
type textEncoder struct {
	s   *Settings
	err error
}

// convert converts buf[from:], which is the binary form of d. d has no parts of other types.
func (e *textEncoder) convert(buf []byte, from int, t *T, d Datum) []byte {
	switch {
	case e == nil || e.err != nil:
	case isBinaryText(t):
		buf, e.err = e.s.ClientEncoding.EncodeTail(buf, from)
	default:
		e.err = checkEmbeddedText(t, d, e.s)
	}
	return buf
}

// isBinaryText reports whether the binary form of a type is text, possibly after a version below 128.
func isBinaryText(t *T) bool {
	switch t.OID {
	case OIDJSON, OIDJSONB, OIDJSONPath, OIDXML, OIDUnknown, OIDCstring, OIDRefcursor, OIDPgNodeTree:
		return true
	}
	return t.IsEnum() || t.Family == FamCitext || t.Category == CatString && t.Family.byteHeld() && !t.hasCodec()
}

// embedsText reports whether the binary form of a type may contain text, in a format that only the type knows.
func embedsText(t *T) bool { return t.hasCodec() || t.OID == OIDTSVector || t.OID == OIDTSQuery }

// checkEmbeddedText refuses a value of such a type unless its text is ASCII.
func checkEmbeddedText(t *T, d Datum, s *Settings) error {
	if !embedsText(t) {
		return nil
	}
	text, err := AppendLongText(nil, t, d, s)
	if err == nil && !charset.IsASCII(text) {
		err = sqlstate.Unsupported("the binary format of type %s in encoding %s", t.Name, s.ClientEncoding.Name)
	}
	return err
}

// parseEncodedBinary is ParseBinary for Settings with a binaryEncoding. ok is false if the type has no text of its own.
func parseEncodedBinary(t *T, buf []byte, s *Settings) (d Datum, ok bool, err error) {
	isText := isBinaryText(t)
	if t.Elem != nil || t.Domain != nil || t.Like != nil || !isText && !embedsText(t) {
		return Null, false, nil
	}
	plain := *s
	plain.running.binaryEncoding = nil
	if isText {
		if buf, err = s.running.binaryEncoding.Decode(buf); err != nil {
			return Null, true, err
		}
	}
	if d, err = ParseBinary(t, buf, &plain); err == nil && !isText {
		err = checkEmbeddedText(t, d, &plain)
	}
	return d, true, err
}
