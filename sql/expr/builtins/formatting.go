package builtins

import (
	"cmp"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// formattingFunctions returns to_char, to_date, to_timestamp and to_number.
func formattingFunctions() []*expr.Function {
	numberFn := func(t *types.T, f func(datum) types.Numeric) *expr.Function {
		return bySettings(fn2("to_char", text, t, text, func(ec *ctx, a, b datum) (datum, error) {
			s, err := formatNumber(ec.Meter, f(a), longbytes.CloneString(b.Str()))
			return str(s), err
		}))
	}
	floatFn := func(t *types.T, digits int) *expr.Function {
		return bySettings(fn2("to_char", text, t, text, func(ec *ctx, a, b datum) (datum, error) {
			s, err := formatFloat(ec.Meter, a.Float(), digits, longbytes.CloneString(b.Str()))
			return str(s), err
		}))
	}
	timeFn := func(t *types.T, tz bool) *expr.Function {
		return bySettings(fn2("to_char", text, t, text, func(ec *ctx, a, b datum) (datum, error) {
			if b.Str() == "" || types.IsInfinite(a.Int()) {
				return null, nil
			}
			s, err := printTemplate(ec.Meter, longbytes.CloneString(b.Str()), valueOfTimestamp(ec, a.Int(), tz))
			return str(s), err
		}))
	}
	return []*expr.Function{
		// As in PostgreSQL, the exponent form (EEEE) of an integer is that of a float. For example, 485 becomes 4.8e+02, because
		// a float rounds to even.
		bySettings(fn2("to_char", text, int4, text, func(ec *ctx, a, b datum) (datum, error) {
			f := longbytes.CloneString(b.Str())
			if t, err := parseNumberTemplate(ec.Meter, f); err == nil && t.scientific {
				s, err := formatFloat(ec.Meter, float64(a.Int()), 15, f)
				return str(s), err
			}
			s, err := formatNumber(ec.Meter, types.NumericFromInt(a.Int()), f)
			return str(s), err
		})),
		numberFn(int8, func(a datum) types.Numeric { return types.NumericFromInt(a.Int()) }),
		numberFn(numeric, datum.Numeric), floatFn(float4, 6), floatFn(float8, 15),
		timeFn(timestamp, false), timeFn(timestamptz, true),
		bySettings(fn2("to_char", text, interval, text, func(ec *ctx, a, b datum) (datum, error) {
			if b.Str() == "" || !a.Interval().IsFinite() {
				return null, nil
			}
			s, err := printTemplate(ec.Meter, longbytes.CloneString(b.Str()), valueOfInterval(a.Interval()))
			return str(s), err
		})),
		bySettings(fn2("to_timestamp", timestamptz, text, text, func(ec *ctx, a, b datum) (datum, error) {
			p, err := parseByTemplate(ec.Settings, longbytes.CloneString(a.Str()), longbytes.CloneString(b.Str()), false)
			if err != nil {
				return null, err
			}
			ts, err := p.local()
			if err != nil {
				return null, err
			}
			if offset, ok := p.offset(); ok {
				return newTS(ts-int64(offset)*types.MicrosPerSecond, nil)
			}
			return newTS(types.FromLocal(ts, cmp.Or(p.zone, ec.Location)), nil)
		})),
		bySettings(fn2("to_date", date, text, text, func(ec *ctx, a, b datum) (datum, error) {
			p, err := parseByTemplate(ec.Settings, longbytes.CloneString(a.Str()), longbytes.CloneString(b.Str()), false)
			if err != nil {
				return null, err
			}
			days, err := types.CheckDate(types.DaysFromCivil(p.clock.Year, p.clock.Month, p.clock.Day), p.text)
			return types.NewInt(days), err
		})),
		bySettings(fn2("to_number", numeric, text, text, func(ec *ctx, a, b datum) (datum, error) {
			if b.Str() == "" {
				return types.Null, nil
			}
			v, err := parseNumber(ec.Meter, longbytes.CloneString(a.Str()), longbytes.CloneString(b.Str()))
			return types.NewNumeric(v), err
		})),
	}
}
