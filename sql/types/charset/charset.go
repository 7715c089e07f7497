// Package charset converts between UTF-8, in which Spanlite keeps all text, and the encodings of clients and files.
//
// It has PostgreSQL's encodings with one byte for each character. Text in these can be converted in arbitrary pieces, and its
// ASCII characters, such as quotes and delimiters, always mean themselves.
package charset

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Encoding is one of PostgreSQL's encodings. The methods treat nil as UTF8. An Encoding is immutable.
type Encoding struct {
	// Name and Number are those of PostgreSQL.
	Name   string
	Number int32

	// table is nil if the text is not converted, or if the encoding is not supported.
	table *charmap.Charmap
	// aliases are further names, in the form of normalize and separated by spaces.
	aliases string
}

// These encodings need no conversion. With SQLASCII, the client says that it does not interpret bytes above 127.
var (
	SQLASCII = &Encoding{"SQL_ASCII", 0, nil, ""}
	UTF8     = &Encoding{"UTF8", 6, nil, "unicode"}
)

// encodings has all of PostgreSQL's encodings, by number.
var encodings = []*Encoding{
	SQLASCII,
	{"EUC_JP", 1, nil, ""},
	{"EUC_CN", 2, nil, ""},
	{"EUC_KR", 3, nil, ""},
	{"EUC_TW", 4, nil, ""},
	{"EUC_JIS_2004", 5, nil, ""},
	UTF8,
	{"MULE_INTERNAL", 7, nil, ""},
	{"LATIN1", 8, charmap.ISO8859_1, "iso88591"},
	{"LATIN2", 9, charmap.ISO8859_2, "iso88592"},
	{"LATIN3", 10, charmap.ISO8859_3, "iso88593"},
	{"LATIN4", 11, charmap.ISO8859_4, "iso88594"},
	{"LATIN5", 12, charmap.ISO8859_9, "iso88599"},
	{"LATIN6", 13, charmap.ISO8859_10, "iso885910"},
	{"LATIN7", 14, charmap.ISO8859_13, "iso885913"},
	{"LATIN8", 15, charmap.ISO8859_14, "iso885914"},
	{"LATIN9", 16, charmap.ISO8859_15, "iso885915"},
	{"LATIN10", 17, charmap.ISO8859_16, "iso885916"},
	{"WIN1256", 18, charmap.Windows1256, "windows1256"},
	{"WIN1258", 19, charmap.Windows1258, "windows1258 abc tcvn tcvn5712 vscii"},
	{"WIN866", 20, charmap.CodePage866, "windows866 alt"},
	{"WIN874", 21, charmap.Windows874, "windows874"},
	{"KOI8R", 22, charmap.KOI8R, "koi8"},
	{"WIN1251", 23, charmap.Windows1251, "windows1251 win"},
	{"WIN1252", 24, charmap.Windows1252, "windows1252"},
	{"ISO_8859_5", 25, charmap.ISO8859_5, ""},
	{"ISO_8859_6", 26, charmap.ISO8859_6, ""},
	{"ISO_8859_7", 27, charmap.ISO8859_7, ""},
	{"ISO_8859_8", 28, charmap.ISO8859_8, ""},
	{"WIN1250", 29, charmap.Windows1250, "windows1250"},
	{"WIN1253", 30, charmap.Windows1253, "windows1253"},
	{"WIN1254", 31, charmap.Windows1254, "windows1254"},
	{"WIN1255", 32, charmap.Windows1255, "windows1255"},
	{"WIN1257", 33, charmap.Windows1257, "windows1257"},
	{"KOI8U", 34, charmap.KOI8U, ""},
	{"SJIS", 35, nil, "shiftjis mskanji win932 windows932"},
	{"BIG5", 36, nil, "win950 windows950"},
	{"GBK", 37, nil, "win936 windows936"},
	{"UHC", 38, nil, "win949 windows949"},
	{"GB18030", 39, nil, ""},
	{"JOHAB", 40, nil, ""},
	{"SHIFT_JIS_2004", 41, nil, ""},
}

// normalize returns the letters and digits of a name, in lower case.
func normalize(name string) string {
	return strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
			return r
		}
		return -1
	}, strings.ToLower(name))
}

// ByName finds an encoding by its name or an alias. It returns nil for an unknown name. The encoding may be unsupported (see Check).
func ByName(name string) *Encoding {
	name = normalize(name)
	for _, e := range encodings {
		if normalize(e.Name) == name || slices.Contains(strings.Fields(e.aliases), name) {
			return e
		}
	}
	return nil
}

// ByNumber is like ByName for PostgreSQL's number of an encoding.
func ByNumber(n int64) *Encoding {
	if n < 0 || n >= int64(len(encodings)) {
		return nil
	}
	return encodings[n]
}

// Check returns error 0A000 if the encoding is not supported.
func (e *Encoding) Check() error {
	if e != nil && e != UTF8 && e != SQLASCII && e.table == nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "conversion between %s and UTF8 is not supported", e.Name)
	}
	return nil
}

// Converts reports whether text in the encoding can differ from UTF-8.
func (e *Encoding) Converts() bool { return e != nil && e.table != nil }

// Verify returns error 22021 if text has a zero byte or is not valid in the encoding, which must not be nil.
func (e *Encoding) Verify(text []byte) error {
	if e == UTF8 {
		return sqlstate.CheckUTF8(text)
	}
	if slices.Contains(text, 0) {
		return sqlstate.New(sqlstate.CharacterNotInRepertoire, "invalid byte sequence for encoding \"%s\": 0x00", e.Name)
	}
	return nil
}

// Decode returns text in UTF-8. The result is text itself if it needs no conversion, so it can still be invalid or contain zero
// bytes. The error has the code 22P05.
func (e *Encoding) Decode(text []byte) ([]byte, error) {
	if !e.Converts() || IsASCII(text) {
		return text, nil
	}
	out := make([]byte, 0, len(text)+len(text)/4)
	for _, b := range text {
		r, ok := e.decodeByte(b)
		if !ok {
			return nil, untranslatable([]byte{b}, e, UTF8)
		}
		out = utf8.AppendRune(out, r)
	}
	return out, nil
}

// EncodeTail converts buf[from:] from UTF-8, in place, and returns the shortened buffer. The error has the code 22P05.
func (e *Encoding) EncodeTail(buf []byte, from int) ([]byte, error) {
	if !e.Converts() {
		return buf, nil
	}
	out := buf[:from]
	for rest := buf[from:]; len(rest) > 0; {
		r, n := utf8.DecodeRune(rest)
		b, ok := e.encodeRune(r)
		if !ok {
			return buf[:from], untranslatable(rest[:n], UTF8, e)
		}
		out, rest = append(out, b), rest[n:]
	}
	return out, nil
}

// AppendLossy appends text in the encoding, with question marks for the characters that it lacks. It is for messages that must
// not fail.
func (e *Encoding) AppendLossy(dst []byte, text string) []byte {
	if !e.Converts() {
		return append(dst, text...)
	}
	for _, r := range text {
		b, ok := e.encodeRune(r)
		if !ok {
			b = '?'
		}
		dst = append(dst, b)
	}
	return dst
}

func (e *Encoding) decodeByte(b byte) (r rune, ok bool) {
	// The tables are those of web browsers, which differ from the standards in a few places.
	switch {
	case b < 0x80, b < 0xa0 && (strings.HasPrefix(e.Name, "LATIN") || strings.HasPrefix(e.Name, "ISO")): // control characters
		return rune(b), true
	case e.table == charmap.KOI8U && (b == 0xae || b == 0xbe):
		return charmap.KOI8R.DecodeByte(b), true
	case e.table == charmap.Windows1255 && b == 0xca:
		return 0, false
	}
	r = e.table.DecodeByte(b)
	return r, r != utf8.RuneError
}

// encodeRune is the inverse of decodeByte.
func (e *Encoding) encodeRune(r rune) (b byte, ok bool) {
	if b, ok = e.table.EncodeRune(r); !ok && e.table == charmap.KOI8U {
		b, _ = charmap.KOI8R.EncodeRune(r)
	} else if !ok {
		b = byte(r)
	}
	decoded, ok := e.decodeByte(b)
	return b, ok && decoded == r
}

// IsASCII reports whether text is the same in all encodings.
func IsASCII(text []byte) bool {
	return !slices.ContainsFunc(text, func(b byte) bool { return b >= utf8.RuneSelf })
}

func untranslatable(char []byte, from, to *Encoding) error {
	return sqlstate.New(sqlstate.UntranslatableCharacter, "character with byte sequence %s in encoding \"%s\" has no equivalent in encoding \"%s\"",
		fmt.Sprintf("% #x", char), from.Name, to.Name)
}
