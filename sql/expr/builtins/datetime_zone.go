package builtins

import (
	"time"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// zonedFunctions returns timezone(time), which implements AT LOCAL, and date_add and date_subtract.
func zonedFunctions() []*expr.Function {
	var f []*expr.Function
	for _, at := range atTimeZone(text, func(ec *ctx, _ datum) (*time.Location, error) { return ec.Location, nil }) {
		f = append(f, bySettings(fn1(at.Name, at.Ret, at.Args[1], func(ec *ctx, a datum) (datum, error) { return at.Fn2(ec, null, a) })))
	}
	for name, subtract := range map[string]bool{"date_add": false, "date_subtract": true} {
		add := func(ec *ctx, a []datum, find zoneFinder) (_ datum, err error) {
			settings, v := *ec.Settings, a[1].Interval()
			if len(a) > 2 {
				settings.Location, err = find(ec, a[2].Str())
			}
			if err == nil && subtract {
				v, err = v.Neg()
			}
			if err != nil {
				return null, err
			}
			return newTS(types.AddIntervalTZ(a[0].Int(), v, &settings))
		}
		f = append(f, bySettings(fnN(name, timestamptz, args(timestamptz, interval), func(ec *ctx, a []datum) (datum, error) { return add(ec, a, nil) })))
		f = append(f, withZones(func(find zoneFinder) []*expr.Function {
			return []*expr.Function{fnN(name, timestamptz, args(timestamptz, interval, text), func(ec *ctx, a []datum) (datum, error) { return add(ec, a, find) })}
		})...)
	}
	return f
}
