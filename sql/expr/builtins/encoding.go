package builtins

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// encodingNamed returns a supported encoding. role is "source ", "destination " or empty, for the error message.
func encodingNamed(name, role string) (*charset.Encoding, error) {
	e := charset.ByName(name)
	if e == nil {
		return nil, errArgument("invalid %sencoding name \"%s\"", role, name)
	}
	return e, e.Check()
}

func encodingFunctions() []*expr.Function {
	convert := func(b []byte, from, to string) (datum, error) {
		src, err := encodingNamed(from, "source ")
		if err != nil {
			return null, err
		}
		dst, err := encodingNamed(to, "destination ")
		if err != nil {
			return null, err
		}
		switch err := src.Verify(b); {
		case err != nil || src == dst || dst == charset.SQLASCII:
			return types.NewBytes(b), err
		case src == charset.SQLASCII:
			return types.NewBytes(b), dst.Verify(b)
		}
		text, err := src.Decode(b)
		if err != nil {
			return null, err
		}
		out, err := dst.EncodeTail(slices.Clone(text), 0)
		return types.NewBytes(out), err
	}
	noASCII := errf(sqlstate.FeatureNotSupported, "encoding conversion from UTF8 to ASCII not supported")
	return []*expr.Function{
		stable(fn2("convert_to", bytea, text, name, func(_ *ctx, a, b datum) (datum, error) { return convert(a.Bytes(), "UTF8", b.Str()) })),
		stable(fn2("convert_from", text, bytea, name, func(_ *ctx, a, b datum) (datum, error) { return convert(a.Bytes(), b.Str(), "UTF8") })),
		stable(fnN("convert", bytea, args(bytea, name, name), func(_ *ctx, a []datum) (datum, error) {
			return convert(a[0].Bytes(), a[1].Str(), a[2].Str())
		})),
		stable(fn2("length", int4, bytea, name, func(_ *ctx, a, b datum) (datum, error) {
			e, err := encodingNamed(b.Str(), "")
			if err != nil {
				return null, err
			}
			n, err := e.Length(a.Bytes())
			return types.NewInt(int64(n)), err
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
