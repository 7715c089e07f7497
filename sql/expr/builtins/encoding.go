package builtins

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// charmaps has PostgreSQL's single-byte encodings by name.
var charmaps = map[string]encoding.Encoding{
	"LATIN1": charmap.ISO8859_1, "LATIN2": charmap.ISO8859_2, "LATIN3": charmap.ISO8859_3, "LATIN4": charmap.ISO8859_4, "LATIN5": charmap.ISO8859_9,
	"LATIN6": charmap.ISO8859_10, "LATIN7": charmap.ISO8859_13, "LATIN8": charmap.ISO8859_14, "LATIN9": charmap.ISO8859_15, "LATIN10": charmap.ISO8859_16,
	"ISO_8859_5": charmap.ISO8859_5, "ISO_8859_6": charmap.ISO8859_6, "ISO_8859_7": charmap.ISO8859_7, "ISO_8859_8": charmap.ISO8859_8,
	"KOI8R": charmap.KOI8R, "KOI8U": charmap.KOI8U, "WIN866": charmap.CodePage866, "WIN874": charmap.Windows874,
	"WIN1250": charmap.Windows1250, "WIN1251": charmap.Windows1251, "WIN1252": charmap.Windows1252, "WIN1253": charmap.Windows1253,
	"WIN1254": charmap.Windows1254, "WIN1255": charmap.Windows1255, "WIN1256": charmap.Windows1256, "WIN1257": charmap.Windows1257, "WIN1258": charmap.Windows1258,
}

// encodingAliases maps other names of encodings to PostgreSQL's names. The keys are in lower case, without separators.
var encodingAliases = map[string]string{
	"utf8": "UTF8", "unicode": "UTF8", "iso88591": "LATIN1", "iso88592": "LATIN2", "iso885915": "LATIN9", "koi8": "KOI8R", "windows1252": "WIN1252", "windows1251": "WIN1251",
}

// encodingNamed returns PostgreSQL's name for an encoding that Spanlite supports. role is "source" or "destination", for the
// error message.
func encodingNamed(name, role string) (string, error) {
	key := strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return r
	}, strings.ToLower(name))
	if e := encodingAliases[key]; e != "" {
		return e, nil
	}
	for e := range charmaps {
		if strings.ReplaceAll(strings.ToLower(e), "_", "") == key {
			return e, nil
		}
	}
	switch key {
	case "eucjp", "euccn", "euckr", "euctw", "eucjis2004", "sqlascii", "muleinternal", "sjis", "big5", "gbk", "uhc", "gb18030", "johab", "shiftjis2004":
		return "", sqlstate.Unsupported("encoding %s", name)
	}
	return "", errArgument("invalid %s encoding name \"%s\"", role, name)
}

// toUTF8 converts bytes from another encoding to UTF-8.
func toUTF8(b []byte, from string) ([]byte, error) {
	if from == "UTF8" {
		return b, sqlstate.CheckUTF8(b)
	}
	out, err := charmaps[from].NewDecoder().Bytes(b)
	if err == nil {
		for i, r := range string(out) {
			if r == utf8.RuneError {
				return nil, errf(sqlstate.UntranslatableCharacter, "character with byte sequence 0x%02x in encoding \"%s\" has no equivalent in encoding \"UTF8\"", b[utf8.RuneCount(out[:i])], from)
			}
		}
	}
	return out, err
}

// fromUTF8 converts UTF-8 to another encoding.
func fromUTF8(b []byte, to string) ([]byte, error) {
	if to == "UTF8" {
		return b, nil
	}
	enc := charmaps[to].NewEncoder()
	out := make([]byte, 0, len(b))
	for _, r := range string(b) {
		c, err := enc.Bytes([]byte(string(r)))
		if err != nil {
			return nil, errf(sqlstate.UntranslatableCharacter, "character with byte sequence % #x in encoding \"UTF8\" has no equivalent in encoding \"%s\"", string(r), to)
		}
		out = append(out, c...)
	}
	return out, nil
}

func encodingFunctions() []*expr.Function {
	convert := func(b []byte, from, to string) (datum, error) {
		src, err := encodingNamed(from, "source")
		if err != nil {
			return null, err
		}
		dst, err := encodingNamed(to, "destination")
		if err != nil {
			return null, err
		}
		text, err := toUTF8(b, src)
		if err != nil {
			return null, err
		}
		out, err := fromUTF8(text, dst)
		return types.NewBytes(out), err
	}
	noASCII := errf(sqlstate.FeatureNotSupported, "encoding conversion from UTF8 to ASCII not supported")
	return []*expr.Function{
		stable(fn2("convert_to", bytea, text, name, func(_ *ctx, a, b datum) (datum, error) { return convert(a.Bytes(), "UTF8", b.Str()) })),
		stable(fn2("convert_from", text, bytea, name, func(_ *ctx, a, b datum) (datum, error) { return convert(a.Bytes(), b.Str(), "UTF8") })),
		stable(fnN("convert", bytea, args(bytea, name, name), func(_ *ctx, a []datum) (datum, error) {
			return convert(a[0].Bytes(), a[1].Str(), a[2].Str())
		})),
		// PostgreSQL supports to_ascii only in databases with other encodings than UTF-8.
		fn1("to_ascii", text, text, func(*ctx, datum) (datum, error) { return null, noASCII }),
	}
}

// sendFunctions returns PostgreSQL's functions for the binary form of values, such as int4send and numeric_send.
func sendFunctions() []*expr.Function {
	var out []*expr.Function
	for suffix, ts := range map[string][]*types.T{
		"send": {int2, int4, int8, bytea, text, oid, float4, float8, bpchar, types.Varchar, char, boolean, types.Tid, types.Xid, types.Cid, types.Regproc,
			types.Regprocedure, types.Regoper, types.Regoperator, regclass, regtype, types.Regconfig, types.Regdictionary, types.Regnamespace, types.Regrole,
			types.Regcollation, types.Xid8, tsvector, tsquery},
		"_send": {json, types.Point, types.Bit, types.Varbit, numeric, date, time_, timetz, timestamp, timestamptz, interval, types.Lseg, types.Path, types.Box,
			types.Polygon, types.Line, types.Circle, types.Money, types.Macaddr, types.Macaddr8, inet, cidr, uuid, types.PgLSN, jsonb, types.JSONPath},
	} {
		for _, t := range ts {
			f := fn1(functionPrefix(t)+suffix, bytea, t, func(ec *ctx, a datum) (datum, error) {
				_, size := a.Large()
				if err := ec.Room(2 * size); err != nil {
					return null, err
				}
				return types.NewBytes(types.AppendBinary(nil, t, a)), nil
			})
			if t.Category == types.CatString {
				f = stable(f) // in PostgreSQL, the result depends on the encoding of the client
			}
			out = append(out, f)
		}
	}
	return out
}
