package builtins

import (
	"cmp"
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// ServerVersion is the version of PostgreSQL that Spanlite reports. Clients choose their queries by it.
const ServerVersion = "18.6"

// VersionText is the result of version(). Clients search it for "PostgreSQL (\d+)\.(\d+)".
const VersionText = "PostgreSQL " + ServerVersion + " (Spanlite) on x86_64-pc-linux-gnu, compiled by go, 64-bit"

func settingFunctions() []*expr.Function {
	get := func(ec *ctx, a []datum) (datum, error) {
		if ec.Session == nil {
			return null, expr.NotAvailable("current_setting")
		}
		v, ok := ec.Session.Setting(a[0].Str())
		switch {
		case ok:
			return str(v), nil
		case len(a) > 1 && a[1].Bool():
			return null, nil
		}
		return null, errf(sqlstate.UndefinedObject, "unrecognized configuration parameter \"%s\"", a[0].Str())
	}
	set := volatile(nullable(fnN("set_config", text, args(text, text, boolean), func(ec *ctx, a []datum) (datum, error) {
		if a[0].IsNull() {
			return null, errf(sqlstate.NullValueNotAllowed, "SET requires parameter name")
		}
		if ec.Session == nil {
			return null, expr.NotAvailable("set_config")
		}
		name, local := string(a[0].Bytes()), a[2].Bool()
		if a[1].IsNull() {
			v, err := ec.Session.ResetSetting(name, local)
			return str(v), err
		}
		v, err := ec.Session.SetSetting(name, a[1].Str(), local)
		return str(v), err
	})))
	set.Calls = expr.SetsConfig
	return []*expr.Function{
		stable(fnN("current_setting", text, args(text), get)),
		stable(fnN("current_setting", text, args(text, boolean), get)),
		set,
	}
}

// needSequences returns an error if sequences are not available.
func needSequences(ec *ctx) error {
	if ec.Sequences == nil {
		return expr.NotAvailable("nextval")
	}
	return nil
}

// nextNumber defines nextval or its variant for identity columns.
func nextNumber(next func(expr.Sequences, context.Context, types.OID, []int64) error) *expr.Function {
	f := volatile(fn1("nextval", int8, regclass, func(ec *ctx, a datum) (datum, error) {
		if err := needSequences(ec); err != nil {
			return null, err
		}
		var n [1]int64
		if err := next(ec.Sequences, ec.Ctx, a.OID(), n[:]); err != nil {
			return null, err
		}
		return types.NewInt(n[0]), nil
	}))
	f.SetsSequence = true
	// If all rows use the same sequence, the kernel takes their numbers with a single call.
	f.Batch = func(ec *ctx, args []*types.Vec, sel []uint16, n int, out *types.Vec) error {
		if err := needSequences(ec); err != nil {
			return err
		}
		seqs, rows := args[0], n
		if sel != nil {
			rows = len(sel)
		}
		if seqs.Const && rows > 0 {
			if err := next(ec.Sequences, ec.Ctx, seqs.Get(0).OID(), out.Ints[:rows]); err != nil {
				return err
			}
			for k, i := range slices.Backward(sel) { // backwards, so that no number is overwritten: sel is in ascending order
				out.Ints[i] = out.Ints[k]
			}
			return nil
		}
		for _, row := range expr.Selected(sel, n) {
			i := int(row)
			if seqs.IsNull(i) {
				continue
			}
			if err := next(ec.Sequences, ec.Ctx, seqs.Get(i).OID(), out.Ints[i:i+1]); err != nil {
				return err
			}
		}
		return nil
	}
	return f
}

func sequenceFunctions() []*expr.Function {
	intOf := func(n int64, err error) (datum, error) {
		if err != nil {
			return null, err
		}
		return types.NewInt(n), nil
	}
	set := func(ec *ctx, a []datum) (datum, error) {
		if err := needSequences(ec); err != nil {
			return null, err
		}
		called := len(a) < 3 || a[2].Bool()
		return a[1], ec.Sequences.Setval(ec.Ctx, a[0].OID(), a[1].Int(), called)
	}
	nextval := nextNumber(expr.Sequences.Nextval)
	nextval.Variants.Identity = nextNumber(expr.Sequences.NextIdentity)
	currval := volatile(with(expr.Properties{ReadsSequence: true}, fn1("currval", int8, regclass, func(ec *ctx, a datum) (datum, error) {
		if err := needSequences(ec); err != nil {
			return null, err
		}
		return intOf(ec.Sequences.Currval(ec.Ctx, a.OID()))
	})))
	// If the sequence is the same for all rows, one call suffices, because nextval does not run between the rows of a batch.
	currval.Batch = func(ec *ctx, args []*types.Vec, sel []uint16, n int, out *types.Vec) error {
		var last datum
		for _, row := range expr.Selected(sel, n) {
			i := int(row)
			if args[0].IsNull(i) {
				continue
			}
			if last.IsNull() || !args[0].Const {
				var err error
				if last, err = currval.Fn1(ec, args[0].Get(i)); err != nil {
					return err
				}
			}
			out.Ints[i] = last.Int()
		}
		return nil
	}
	return []*expr.Function{
		nextval,
		currval,
		volatile(with(expr.Properties{ReadsSequence: true}, fn0("lastval", int8, func(ec *ctx) (datum, error) {
			if err := needSequences(ec); err != nil {
				return null, err
			}
			return intOf(ec.Sequences.Lastval(ec.Ctx))
		}))),
		volatile(with(expr.Properties{SetsSequence: true}, fnN("setval", int8, args(regclass, int8), set))),
		volatile(with(expr.Properties{SetsSequence: true}, fnN("setval", int8, args(regclass, int8, boolean), set))),
	}
}

// sizeUnits are the units of pg_size_pretty.
var sizeUnits = []string{"kB", "MB", "GB", "TB", "PB"}

// sizePretty implements pg_size_pretty. It uses a larger unit from 10,240 on, and rounds half away from zero.
func sizePretty(n int64) string {
	abs := n
	if n < 0 {
		abs = -n
	}
	if n == math.MinInt64 {
		abs = math.MaxInt64
	}
	if abs < 10*1024 {
		return strconv.Itoa(int(n)) + " bytes"
	}
	// Keep one additional bit, so that the last division can round.
	half := abs >> 9
	i := 0
	for ; half >= 20*1024-1 && i < len(sizeUnits)-1; i++ {
		half >>= 10
	}
	v := (half + 1) / 2
	if n < 0 {
		v = -v
	}
	return strconv.Itoa(int(v)) + " " + sizeUnits[i]
}

var sizeSyntax = regexp.MustCompile(`^\s*([+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?)\s*([a-zA-Z]*)\s*$`)

// sizeBytes implements pg_size_bytes.
func sizeBytes(s string) (int64, error) {
	bad := errArgument("invalid size: \"%s\"", s)
	if len(s) > types.LargeBytes { // the time of the conversion grows with the square of the length
		return 0, bad
	}
	m := sizeSyntax.FindStringSubmatch(s)
	if m == nil {
		return 0, bad
	}
	n, err := types.ParseNumeric(m[1])
	if err != nil {
		return 0, err
	}
	factor := int64(1)
	switch u := strings.ToUpper(m[2]); u {
	case "", "B", "BYTES":
	default:
		found := false
		for i, name := range sizeUnits {
			if strings.ToUpper(name) == u {
				factor, found = 1<<(10*(i+1)), true
			}
		}
		if !found {
			return 0, bad.WithDetail("Invalid size unit: \"%s\".", m[2]).
				WithHint("Valid units are \"bytes\", \"B\", \"kB\", \"MB\", \"GB\", \"TB\", and \"PB\".")
		}
	}
	p, err := n.Mul(types.NumericFromInt(factor))
	if err != nil {
		return 0, err
	}
	out, ok := p.Int64()
	if !ok {
		return 0, errInt8Range
	}
	return out, nil
}

func typeOf(ec *ctx, o types.OID) *types.T {
	if t := types.ByOID(o); t != nil {
		return t
	}
	if ec.Settings.Names != nil {
		return ec.Settings.Names.LookupType(o)
	}
	return nil
}

// toReg defines to_regclass or a similar function. It returns NULL for an unknown name.
func toReg(name string, t *types.T) *expr.Function {
	return stable(fn1(name, t, text, func(ec *ctx, a datum) (datum, error) {
		d, err := types.ParseText(t, string(a.Bytes()), ec.Settings)
		if err != nil {
			switch sqlstate.CodeOf(err) {
			case sqlstate.UndefinedTable, sqlstate.UndefinedObject, sqlstate.UndefinedFunction, sqlstate.InvalidSchemaName, sqlstate.AmbiguousFunction,
				sqlstate.InvalidName, sqlstate.InvalidTextRepresentation, sqlstate.NumericOutOfRange:
				return null, nil
			}
			if strings.TrimSpace(a.Str()) == "" {
				return null, nil
			}
			return null, err
		}
		return d, nil
	}))
}

func systemFunctions() []*expr.Function {
	ident := func(name string, f func(ec *ctx) string) *expr.Function {
		return stable(fn0(name, types.Name, func(ec *ctx) (datum, error) { return str(f(ec)), nil }))
	}
	user := func(ec *ctx) string { return ec.User }
	return []*expr.Function{
		stable(fn0("version", text, func(*ctx) (datum, error) { return str(VersionText), nil })),
		ident("current_database", func(ec *ctx) string { return ec.Database.Name }),
		ident("current_catalog", func(ec *ctx) string { return ec.Database.Name }),
		ident("current_user", user), ident("current_role", user), ident("user", user), ident("getpgusername", user),
		ident("session_user", func(ec *ctx) string { return ec.SessionUser }),
		ident("getdatabaseencoding", func(*ctx) string { return "UTF8" }),
		ident("pg_client_encoding", func(ec *ctx) string { return cmp.Or(ec.Settings.ClientEncoding, charset.UTF8).Name }),
		stable(fn0("pg_backend_pid", int4, func(ec *ctx) (datum, error) { return types.NewInt(int64(ec.BackendPID)), nil })),
		nullable(stable(fnC("pg_typeof", regtype, args(any_), func(_ *ctx, c *expr.Call, _ []datum) (datum, error) {
			return types.NewOID(c.Args[0].Type().OID), nil
		}))),
		stable(nullable(fn2("format_type", text, oid, int4, func(ec *ctx, a, b datum) (datum, error) {
			if a.IsNull() {
				return null, nil
			}
			if a.OID() == 0 {
				return str("-"), nil
			}
			mod := int32(-1)
			if !b.IsNull() {
				mod = int32(b.Int())
			}
			if t := types.ByOID(a.OID()); (t == nil || types.OfExtension(t) != "") && ec.Settings.Names != nil {
				// The name of a user-defined type or an extension's type may need a schema. Only an extension's type has a modifier.
				if name, ok := ec.Settings.Names.RegName(types.Regtype, a.OID()); ok {
					if t != nil {
						name = strings.TrimSuffix(name, types.FormatType(t, -1, false)) + types.FormatType(t, mod, true)
					}
					return str(name), nil
				}
			}
			return str(types.FormatType(typeOf(ec, a.OID()), mod, !b.IsNull())), nil
		}))),
		stable(fn1("oidvectortypes", text, types.OidVector, func(ec *ctx, a datum) (datum, error) {
			parts := lists.Join(a.Array().Elems, ", ", func(e types.Datum) string { return types.FormatType(typeOf(ec, e.OID()), -1, false) })
			return str(parts), nil
		})),
		fn1("pg_size_pretty", text, int8, func(_ *ctx, a datum) (datum, error) { return str(sizePretty(a.Int())), nil }),
		fn1("pg_size_pretty", text, numeric, func(_ *ctx, a datum) (datum, error) {
			if n, ok := a.Numeric().Int64(); ok {
				if n > -10*1024 && n < 10*1024 {
					return str(a.Numeric().String() + " bytes"), nil
				}
				return str(sizePretty(n)), nil
			}
			perByte, err := types.ParseNumeric("8.8817841970012523233890533447265625e-16") // exactly 2^-50; a division would round
			if err != nil {
				return null, err
			}
			petabytes, err := a.Numeric().Mul(perByte)
			return str(petabytes.Round(0).String() + " PB"), err
		}),
		fn1("pg_size_bytes", int8, text, func(_ *ctx, a datum) (datum, error) {
			n, err := sizeBytes(a.Str())
			return types.NewInt(n), err
		}),
		stable(fnC("pg_column_size", int4, args(any_), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			return types.NewInt(int64(len(types.AppendBinary(nil, c.Args[0].Type(), a[0])))), nil
		})),
		stable(nullable(collated(expr.NamesCollation, "", fnC("pg_collation_for", text, args(any_), func(_ *ctx, c *expr.Call, _ []datum) (datum, error) {
			// If the statement uses a collation other than the default, the binder replaces this call by its result.
			switch t := c.Args[0].Type(); {
			case t.OID == types.OIDUnknown:
				return null, nil
			case t.CollationOf() == types.CollationDefault:
				return str(`"default"`), nil
			case t.CollationOf() != 0:
				return str(`"C"`), nil
			default:
				return null, sqlstate.New(sqlstate.DatatypeMismatch, "collations are not supported by type %s", t.Plain())
			}
		})))),
		stable(fn1("pg_encoding_to_char", name, int4, func(_ *ctx, a datum) (datum, error) {
			if e := charset.ByNumber(a.Int()); e != nil {
				return str(e.Name), nil
			}
			return str(""), nil
		})),
		stable(fn1("pg_char_to_encoding", int4, name, func(_ *ctx, a datum) (datum, error) {
			if e := charset.ByName(a.Str()); e != nil {
				return types.NewInt(int64(e.Number)), nil
			}
			return types.NewInt(-1), nil
		})),
		fn2("pg_wal_lsn_diff", numeric, types.PgLSN, types.PgLSN, distanceOfLSNs),
		toReg("to_regclass", regclass), toReg("to_regtype", regtype), toReg("to_regproc", types.Regproc),
		toReg("to_regprocedure", types.Regprocedure), toReg("to_regnamespace", types.Regnamespace), toReg("to_regrole", types.Regrole),
		toReg("to_regoper", types.Regoper), toReg("to_regoperator", types.Regoperator), toReg("to_regcollation", types.Regcollation),
	}
}
