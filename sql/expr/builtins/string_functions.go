package builtins

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"hash/crc32"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

func stringFunctions() []*expr.Function {
	length := func(_ *ctx, a datum) (datum, error) { return types.NewInt(int64(charLen(a.Str()))), nil }
	bpLength := func(_ *ctx, a datum) (datum, error) {
		return types.NewInt(int64(charLen(strings.TrimRight(a.Str(), " ")))), nil
	}
	octets := func(_ *ctx, a datum) (datum, error) { return types.NewInt(int64(len(a.Bytes()))), nil }
	bits := func(_ *ctx, a datum) (datum, error) { return types.NewInt(8 * int64(len(a.Bytes()))), nil }
	substr2 := func(_ *ctx, a, b datum) (datum, error) {
		s, err := substring(a.Str(), b.Int(), 0, false)
		return str(s), err
	}
	substr3 := func(_ *ctx, a []datum) (datum, error) {
		s, err := substring(a[0].Str(), a[1].Int(), a[2].Int(), true)
		return str(s), err
	}
	bsubstr2 := func(_ *ctx, a, b datum) (datum, error) {
		s, err := substrBytes(a.Bytes(), b.Int(), 0, false)
		return types.NewBytes(s), err
	}
	bsubstr3 := func(_ *ctx, a []datum) (datum, error) {
		s, err := substrBytes(a[0].Bytes(), a[1].Int(), a[2].Int(), true)
		return types.NewBytes(s), err
	}
	position := func(_ *ctx, a, b datum) (datum, error) {
		i := strings.Index(a.Str(), b.Str())
		if i < 0 {
			return types.NewInt(0), nil
		}
		return types.NewInt(int64(charLen(a.Str()[:i])) + 1), nil
	}
	md5Text := func(ec *ctx, a datum) (datum, error) {
		h, err := sum(ec, md5.New(), a.Bytes())
		return str(hex.EncodeToString(h)), err
	}
	quoteAny := func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
		if a[0].IsNull() {
			return str("NULL"), nil
		}
		s, err := castText(ec, c.Args[0].Type(), a[0])
		if err != nil {
			return null, err
		}
		return quotedDatum(ec, s)
	}
	f := []*expr.Function{
		fn1("length", int4, text, length), fn1("length", int4, bpchar, bpLength), fn1("length", int4, bytea, octets),
		fn1("textlen", int4, text, length), fn1("char_length", int4, text, length), fn1("char_length", int4, bpchar, bpLength),
		fn1("character_length", int4, text, length), fn1("character_length", int4, bpchar, bpLength),
		fn1("octet_length", int4, text, octets), fn1("octet_length", int4, bpchar, octets), fn1("octet_length", int4, bytea, octets),
		fn1("bit_length", int4, text, bits), fn1("bit_length", int4, bytea, bits),
		collated(expr.ConvertsCase, "spanlite_lower", textMap("lower", strings.ToLower).With(expr.ASCIILetters, textMap("lower", lowerASCII))),
		collated(expr.ConvertsCase, "spanlite_upper", textMap("upper", strings.ToUpper).With(expr.ASCIILetters, textMap("upper", upperASCII))),
		collated(expr.ConvertsCase, "spanlite_initcap", initcapFunction(unicode.MaxRune).With(expr.ASCIILetters, initcapFunction(unicode.MaxASCII))), fn1("reverse", text, text, reverse),
		fn2("substring", text, text, int4, substr2), fn2("substr", text, text, int4, substr2),
		fnN("substring", text, args(text, int4, int4), substr3), fnN("substr", text, args(text, int4, int4), substr3),
		fn2("substring", bytea, bytea, int4, bsubstr2), fn2("substr", bytea, bytea, int4, bsubstr2),
		fnN("substring", bytea, args(bytea, int4, int4), bsubstr3), fnN("substr", bytea, args(bytea, int4, int4), bsubstr3),
		collated(expr.SearchesText, "spanlite_strpos", fn2("strpos", int4, text, text, position)),
		collated(expr.SearchesText, "spanlite_strpos", fn2("position", int4, text, text, position)),
		fn2("position", int4, bytea, bytea, func(_ *ctx, a, b datum) (datum, error) {
			return types.NewInt(int64(bytes.Index(a.Bytes(), b.Bytes()) + 1)), nil
		}),
		fn2("left", text, text, int4, func(_ *ctx, a, b datum) (datum, error) {
			n := b.Int()
			if n < 0 {
				n = max(int64(charLen(a.Str()))+n, 0)
			}
			s, err := substring(a.Str(), 1, n, true)
			return str(s), err
		}),
		fn2("right", text, text, int4, func(_ *ctx, a, b datum) (datum, error) {
			n, have := b.Int(), int64(charLen(a.Str()))
			from := have - n + 1
			if n < 0 {
				from = -n + 1
			}
			s, err := substring(a.Str(), from, 0, false)
			return str(s), err
		}),
		fnN("lpad", text, args(text, int4, text), func(ec *ctx, a []datum) (datum, error) { return pad(ec, a[0].Str(), a[1].Int(), a[2].Str(), true) }),
		fn2("lpad", text, text, int4, func(ec *ctx, a, b datum) (datum, error) { return pad(ec, a.Str(), b.Int(), " ", true) }),
		fnN("rpad", text, args(text, int4, text), func(ec *ctx, a []datum) (datum, error) { return pad(ec, a[0].Str(), a[1].Int(), a[2].Str(), false) }),
		fn2("rpad", text, text, int4, func(ec *ctx, a, b datum) (datum, error) { return pad(ec, a.Str(), b.Int(), " ", false) }),
		fn2("repeat", text, text, int4, func(ec *ctx, a, b datum) (datum, error) {
			n := max(b.Int(), 0)
			if err := checkRoom(ec, n*int64(len(a.Str()))); err != nil {
				return null, err
			}
			out, err := appendRepeated(ec, nil, a.Str(), int(n))
			return types.NewBytes(out), err
		}),
		collated(expr.SearchesText, "spanlite_replace", fnN("replace", text, args(text, text, text), func(ec *ctx, a []datum) (datum, error) {
			if a[1].Str() == "" {
				return a[0], nil
			}
			s, from, to := a[0].Str(), a[1].Str(), a[2].Str()
			if len(s) <= pieceBytes && len(to) <= len(from) {
				return str(strings.ReplaceAll(s, from, to)), nil
			}
			var out []byte
			for {
				i := strings.Index(s, from)
				if i < 0 {
					return types.NewBytes(longbytes.AppendString(out, s)), checkSize(ec, int64(len(out)+len(s)))
				}
				out = longbytes.AppendString(longbytes.AppendString(out, s[:i]), to)
				s = s[i+len(from):]
				if err := checkSize(ec, int64(len(out))); err != nil {
					return null, err
				}
			}
		})),
		fnN("translate", text, args(text, text, text), func(ec *ctx, a []datum) (datum, error) {
			return translate(ec, a[0].Str(), a[1].Str(), a[2].Str())
		}),
		collated(expr.SearchesText, "spanlite_split_part", fnN("split_part", text, args(text, text, int4), func(ec *ctx, a []datum) (datum, error) {
			s, err := splitPart(ec, a[0].Str(), a[1].Str(), a[2].Int())
			return str(s), err
		})),
		fnN("overlay", text, args(text, text, int4, int4), func(_ *ctx, a []datum) (datum, error) {
			return overlay(a[0].Str(), a[1].Str(), a[2].Int(), a[3].Int())
		}),
		fnN("overlay", text, args(text, text, int4), func(_ *ctx, a []datum) (datum, error) {
			return overlay(a[0].Str(), a[1].Str(), a[2].Int(), int64(charLen(a[1].Str())))
		}),
		fnN("overlay", bytea, args(bytea, bytea, int4, int4), overlayBytes), fnN("overlay", bytea, args(bytea, bytea, int4), overlayBytes),
		with(testsPrefix, fn2("starts_with", boolean, text, text, func(_ *ctx, a, b datum) (datum, error) {
			return types.NewBool(strings.HasPrefix(a.Str(), b.Str())), nil
		})),
		fn1("ascii", int4, text, func(_ *ctx, a datum) (datum, error) {
			r, n := utf8.DecodeRuneInString(a.Str())
			if n == 0 {
				r = 0
			}
			return types.NewInt(int64(r)), nil
		}),
		fn1("chr", text, int4, func(_ *ctx, a datum) (datum, error) {
			n := a.Int()
			switch {
			case n == 0:
				return null, errf(sqlstate.ProgramLimitExceeded, "null character not permitted")
			case n < 0:
				return null, errArgument("character number must be positive")
			case n > unicode.MaxRune:
				return null, errf(sqlstate.ProgramLimitExceeded, "requested character too large for encoding: %d", n)
			case n >= 0xd800 && n < 0xe000:
				return null, errf(sqlstate.ProgramLimitExceeded, "requested character not valid for encoding: %d", n)
			}
			return str(string(rune(n))), nil
		}),
		text1("quote_ident", quote.Ident), fn1("quote_literal", text, text, func(ec *ctx, a datum) (datum, error) {
			return quotedDatum(ec, a.Str())
		}),
		stable(fnC("quote_literal", text, args(anyelement), quoteAny)),
		nullable(fn1("quote_nullable", text, text, func(ec *ctx, a datum) (datum, error) {
			if a.IsNull() {
				return str("NULL"), nil
			}
			return quotedDatum(ec, a.Str())
		})),
		stable(nullable(fnC("quote_nullable", text, args(anyelement), quoteAny))),
		bySettings(nullable(variadic(fnC("concat", text, args(any_), concatAll)))),
		bySettings(nullable(variadic(fnC("concat_ws", text, args(text, any_), concatWS)))),
		stable(nullable(variadic(fnC("format", text, args(text, any_), formatString)))),
		stable(nullable(fnC("format", text, args(text), formatString))),
		nullable(variadic(fnC("num_nulls", int4, args(any_), countNulls(true)))),
		nullable(variadic(fnC("num_nonnulls", int4, args(any_), countNulls(false)))),
		fn1("md5", text, text, md5Text), fn1("md5", text, bytea, md5Text),
		digest("sha224", sha256.New224),
		digest("sha256", sha256.New),
		digest("sha384", sha512.New384),
		digest("sha512", sha512.New),
		fn2("encode", text, bytea, text, func(ec *ctx, a, b datum) (datum, error) {
			if err := checkRoom(ec, 2*int64(len(a.Bytes()))); err != nil {
				return null, err
			}
			out, err := encode(a.Bytes(), b.Str())
			return types.NewBytes(out), err
		}),
		fn2("decode", bytea, text, text, func(ec *ctx, a, b datum) (datum, error) {
			if err := ec.Room(2 * int64(len(a.Bytes()))); err != nil {
				return null, err
			}
			out, err := decode(a.Str(), b.Str())
			return types.NewBytes(out), err
		}),
		inBase("to_hex", int4, 16), inBase("to_hex", int8, 16), inBase("to_oct", int4, 8), inBase("to_oct", int8, 8),
		inBase("to_bin", int4, 2), inBase("to_bin", int8, 2),
		checksum("crc32", crc32.IEEE), checksum("crc32c", crc32.Castagnoli), fn1("reverse", bytea, bytea, reverseBytes),
		fn1("unistr", text, text, func(_ *ctx, a datum) (datum, error) {
			s, err := unistr(a.Str())
			return str(s), err
		}),
		defaults(fn2("normalize", text, text, text, func(ec *ctx, a, b datum) (datum, error) {
			form, err := normalForm(b.Str())
			if err != nil {
				return null, err
			}
			s, err := normalize(ec, form, a.Str())
			return str(s), err
		}), str("NFC")),
		defaults(fn2("is_normalized", boolean, text, text, func(ec *ctx, a, b datum) (datum, error) {
			form, err := normalForm(b.Str())
			if err != nil {
				return null, err
			}
			if form.QuickSpanString(a.Str()) == len(a.Str()) {
				return types.NewBool(true), nil
			}
			s, err := normalize(ec, form, a.Str())
			return types.NewBool(s == a.Str()), err
		}), str("NFC")),
		fn2("get_byte", int4, bytea, int4, func(_ *ctx, a, b datum) (datum, error) {
			if b.Int() < 0 || b.Int() >= int64(len(a.Bytes())) {
				return null, errf(sqlstate.ArraySubscriptError, "index %d out of valid range, 0..%d", b.Int(), len(a.Bytes())-1)
			}
			return types.NewInt(int64(a.Bytes()[b.Int()])), nil
		}),
		fnN("set_byte", bytea, args(bytea, int4, int4), func(_ *ctx, a []datum) (datum, error) {
			b, i := longbytes.Clone(a[0].Bytes()), a[1].Int()
			if i < 0 || i >= int64(len(b)) {
				return null, errf(sqlstate.ArraySubscriptError, "index %d out of valid range, 0..%d", i, len(b)-1)
			}
			b[i] = byte(a[2].Int())
			return types.NewBytes(b), nil
		}),
		fn2("get_bit", int4, bytea, int8, func(_ *ctx, a, b datum) (datum, error) {
			i := b.Int()
			if i < 0 || i >= 8*int64(len(a.Bytes())) {
				return null, errf(sqlstate.ArraySubscriptError, "index %d out of valid range, 0..%d", i, 8*len(a.Bytes())-1)
			}
			return types.NewInt(int64(a.Bytes()[i/8] >> (i % 8) & 1)), nil
		}),
		fnN("set_bit", bytea, args(bytea, int8, int4), func(_ *ctx, a []datum) (datum, error) {
			b, i := longbytes.Clone(a[0].Bytes()), a[1].Int()
			if i < 0 || i >= 8*int64(len(b)) {
				return null, errf(sqlstate.ArraySubscriptError, "index %d out of valid range, 0..%d", i, 8*len(b)-1)
			}
			if a[2].Int() != 0 && a[2].Int() != 1 {
				return null, errArgument("new bit must be 0 or 1")
			}
			b[i/8] = b[i/8]&^(1<<(i%8)) | byte(a[2].Int())<<(i%8)
			return types.NewBytes(b), nil
		}),
		fn1("bit_count", int8, bytea, func(_ *ctx, a datum) (datum, error) {
			n := int64(0)
			for _, c := range a.Bytes() {
				for ; c != 0; c &= c - 1 {
					n++
				}
			}
			return types.NewInt(n), nil
		}),
		defaults(named(fnN("parse_ident", textArray, args(text, boolean), func(_ *ctx, a []datum) (datum, error) {
			return parseIdent(a[0].Str(), a[1].Bool())
		}), "str", "strict"), types.True),
	}
	return append(append(f, trimFns()...), splitFunctions()...)
}

// inBase defines a function that prints the two's complement of an integer.
func inBase(name string, t *types.T, base int) *expr.Function {
	mask := ^uint64(0) >> (64 - 8*t.Len)
	return fn1(name, text, t, func(_ *ctx, a datum) (datum, error) { return str(strconv.FormatUint(uint64(a.Int())&mask, base)), nil })
}

func checksum(name string, polynomial uint32) *expr.Function {
	return fn1(name, int8, bytea, func(ec *ctx, a datum) (datum, error) {
		h := crc32.New(crc32.MakeTable(polynomial))
		_, err := sum(ec, h, a.Bytes())
		return types.NewInt(int64(h.Sum32())), err
	})
}

func reverseBytes(ec *ctx, a datum) (datum, error) {
	in := a.Bytes()
	if err := checkRoom(ec, int64(len(in))); err != nil {
		return null, err
	}
	out := make([]byte, len(in))
	for i, b := range in {
		out[len(in)-1-i] = b
		if err := ec.Step(1); err != nil {
			return null, err
		}
	}
	return types.NewBytes(out), nil
}

var testsPrefix = expr.Properties{TestsPrefix: true, UsesCollation: expr.SearchesText}
