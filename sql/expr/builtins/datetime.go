package builtins

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// zoneNamed finds the time zone for AT TIME ZONE and similar functions. A bare offset is west of Greenwich, as in a POSIX zone
// name. An abbreviation has its default meaning.
func zoneNamed(_ *ctx, name string) (*time.Location, error) {
	loc, ok := types.LoadZone(name)
	if ok && name != "" && strings.IndexByte("+-0123456789", name[0]) >= 0 {
		off, _ := types.ZoneOffset(0, loc)
		return types.FixedZone(-off), nil
	}
	if !ok {
		return nil, errArgument("time zone \"%s\" not recognized", name)
	}
	return loc, nil
}

// sessionZoneNamed is like zoneNamed, but an abbreviation has the meaning that it has in the session's time zone.
func sessionZoneNamed(ec *ctx, name string) (*time.Location, error) {
	if loc := types.SessionAbbrev(name, ec.Settings); loc != nil {
		return loc, nil
	}
	return zoneNamed(ec, name)
}

// zoneFinder is zoneNamed or sessionZoneNamed.
type zoneFinder func(*ctx, string) (*time.Location, error)

// withZones returns the functions that define makes with zoneNamed. Those with sessionZoneNamed are their variants.
func withZones(define func(zoneFinder) []*expr.Function) []*expr.Function {
	f := define(zoneNamed)
	for i, variant := range define(sessionZoneNamed) {
		f[i].With(expr.SessionAbbreviations, variant)
	}
	return f
}

// isoZoneNamed finds the time zone for make_timestamptz. An offset must have a sign. In contrast to zoneNamed, positive offsets
// are east of Greenwich.
func isoZoneNamed(ec *ctx, name string) (*time.Location, error) {
	if name == "" || strings.IndexByte("+-0123456789", name[0]) < 0 {
		return sessionZoneNamed(ec, name)
	}
	if name[0] != '+' && name[0] != '-' {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid input syntax for type %s: \"%s\"", "numeric time zone", name).
			WithHint("Numeric time zones must have \"-\" or \"+\" as first character.")
	}
	loc, ok := types.LoadZone(name)
	if !ok && len(name) > 1 && name[1] >= '0' && name[1] <= '9' {
		return nil, errArgument("numeric time zone \"%s\" out of range", name)
	}
	if !ok {
		return nil, errArgument("time zone \"%s\" not recognized", name)
	}
	return loc, nil
}

// zoneOfInterval returns the time zone for an offset given as an interval. The interval must not have days or months.
func zoneOfInterval(v types.Interval) (*time.Location, error) {
	if v.Months != 0 || v.Days != 0 {
		s := types.TextOf(interval, types.NewInterval(v), types.DefaultSettings())
		if !v.IsFinite() {
			return nil, errArgument("interval time zone \"%s\" must be finite", s)
		}
		return nil, errArgument("interval time zone \"%s\" must not include months or days", s)
	}
	return types.FixedZone(int(v.Micros / types.MicrosPerSecond)), nil
}

// newTS returns a timestamp, or an error (22008) if it is out of range.
func newTS(ts int64, err error) (datum, error) {
	if err == nil && !types.IsInfinite(ts) {
		err = types.CheckTimestamp(ts)
	}
	if err != nil {
		return null, err
	}
	return types.NewInt(ts), nil
}

func newIV(v types.Interval, err error) (datum, error) {
	if err != nil {
		return null, err
	}
	return types.NewInterval(v), nil
}

// timePlus adds an interval to a time of day and wraps at midnight.
func timePlus(us, add int64) int64 {
	us = (us + add%types.MicrosPerDay) % types.MicrosPerDay
	if us < 0 {
		us += types.MicrosPerDay
	}
	return us
}

// shiftTime adds an interval to a time or timetz, or subtracts it.
func shiftTime(subtract bool) func(*ctx, datum, datum) (datum, error) {
	return func(_ *ctx, a, b datum) (datum, error) {
		by, infinite := b.Interval().Micros%types.MicrosPerDay, "cannot add infinite interval to time"
		if subtract {
			by, infinite = -by, "cannot subtract infinite interval from time"
		}
		if !b.Interval().IsFinite() {
			return null, errf(sqlstate.DatetimeFieldOverflow, "%s", infinite)
		}
		if a.Family() == types.FamInt {
			return types.NewInt(timePlus(a.Int(), by)), nil
		}
		t := a.TimeTZ()
		t.Micros = timePlus(t.Micros, by)
		return types.NewTimeTZ(t), nil
	}
}

// subTimestamps returns a - b in days and time, without months.
func subTimestamps(a, b int64) (types.Interval, error) {
	if types.IsInfinite(a) || types.IsInfinite(b) {
		return types.InfiniteSum(types.InfinityOf(a), -types.InfinityOf(b))
	}
	d := a - b
	if (d < a) != (b > 0) && b != 0 {
		return types.Interval{}, errf(sqlstate.DatetimeFieldOverflow, "interval out of range")
	}
	return types.Interval{Micros: d}.JustifyHours()
}

func errDateRange() error { return errf(sqlstate.DatetimeFieldOverflow, "date out of range") }

func dateInfinite(d int64) bool { return d == types.DateInfinity || d == types.DateNegInfinity }

func addDays(d, n int64) (datum, error) {
	if dateInfinite(d) {
		return types.NewInt(d), nil
	}
	s := d + n
	if s < types.MinDate || s >= types.EndDate {
		return null, errDateRange()
	}
	return types.NewInt(s), nil
}

// dateTime adds a time of day to a date.
func dateTime(_ *ctx, a, b datum) (datum, error) {
	ts, err := types.DateToTimestamp(a.Int())
	if err != nil || types.IsInfinite(ts) {
		return newTS(ts, err)
	}
	return newTS(ts+b.Int(), nil)
}

// dateTimeTZ adds a time of day with a time zone to a date.
func dateTimeTZ(_ *ctx, a, b datum) (datum, error) {
	ts, err := types.DateToTimestamp(a.Int())
	if err != nil || types.IsInfinite(ts) {
		return newTS(ts, err)
	}
	t := b.TimeTZ()
	return newTS(ts+t.Micros+int64(t.Zone)*types.MicrosPerSecond, nil)
}

func datetimeOperators() []*expr.Operator {
	dateInterval := func(sign bool) func(*ctx, datum, datum) (datum, error) {
		return func(_ *ctx, a, b datum) (datum, error) {
			ts, err := types.DateToTimestamp(a.Int())
			if err != nil {
				return null, err
			}
			v := b.Interval()
			if sign {
				if v, err = v.Neg(); err != nil {
					return null, err
				}
			}
			return newTS(types.AddInterval(ts, v))
		}
	}
	swap := func(f func(*ctx, datum, datum) (datum, error)) func(*ctx, datum, datum) (datum, error) {
		return func(ec *ctx, a, b datum) (datum, error) { return f(ec, b, a) }
	}
	datePlus := func(_ *ctx, a, b datum) (datum, error) { return addDays(a.Int(), b.Int()) }
	timeInterval := shiftTime(false)
	tsInterval := func(_ *ctx, a, b datum) (datum, error) { return newTS(types.AddInterval(a.Int(), b.Interval())) }
	tzInterval := func(ec *ctx, a, b datum) (datum, error) {
		return newTS(types.AddIntervalTZ(a.Int(), b.Interval(), ec.Settings))
	}
	ivFloat := func(_ *ctx, a, b datum) (datum, error) { return newIV(a.Interval().Mul(b.Float())) }
	stableOp := func(o *expr.Operator) *expr.Operator {
		bySettings(o.Fn)
		return o
	}
	return []*expr.Operator{
		op2("+", date, int4, date, datePlus), op2("+", int4, date, date, swap(datePlus)),
		op2("-", date, int4, date, func(_ *ctx, a, b datum) (datum, error) { return addDays(a.Int(), -b.Int()) }),
		op2("-", date, date, int4, func(_ *ctx, a, b datum) (datum, error) {
			if dateInfinite(a.Int()) || dateInfinite(b.Int()) {
				return null, errf(sqlstate.DatetimeFieldOverflow, "cannot subtract infinite dates")
			}
			return types.NewInt(a.Int() - b.Int()), nil
		}),
		op2("+", date, interval, timestamp, dateInterval(false)), op2("+", interval, date, timestamp, swap(dateInterval(false))),
		op2("-", date, interval, timestamp, dateInterval(true)),
		op2("+", date, time_, timestamp, dateTime), op2("+", time_, date, timestamp, swap(dateTime)),
		op2("+", date, timetz, timestamptz, dateTimeTZ), op2("+", timetz, date, timestamptz, swap(dateTimeTZ)),
		op2("+", time_, interval, time_, timeInterval), op2("+", interval, time_, time_, swap(timeInterval)),
		op2("-", time_, interval, time_, shiftTime(true)),
		op2("-", time_, time_, interval, func(_ *ctx, a, b datum) (datum, error) {
			return types.NewInterval(types.Interval{Micros: a.Int() - b.Int()}), nil
		}),
		op2("+", timetz, interval, timetz, timeInterval), op2("+", interval, timetz, timetz, swap(timeInterval)),
		op2("-", timetz, interval, timetz, shiftTime(true)),
		op2("+", timestamp, interval, timestamp, tsInterval), op2("+", interval, timestamp, timestamp, swap(tsInterval)),
		op2("-", timestamp, interval, timestamp, func(_ *ctx, a, b datum) (datum, error) {
			v, err := b.Interval().Neg()
			if err != nil {
				return null, err
			}
			return newTS(types.AddInterval(a.Int(), v))
		}),
		op2("-", timestamp, timestamp, interval, func(_ *ctx, a, b datum) (datum, error) { return newIV(subTimestamps(a.Int(), b.Int())) }),
		stableOp(op2("+", timestamptz, interval, timestamptz, tzInterval)), stableOp(op2("+", interval, timestamptz, timestamptz, swap(tzInterval))),
		stableOp(op2("-", timestamptz, interval, timestamptz, func(ec *ctx, a, b datum) (datum, error) {
			v, err := b.Interval().Neg()
			if err != nil {
				return null, err
			}
			return newTS(types.AddIntervalTZ(a.Int(), v, ec.Settings))
		})),
		op2("-", timestamptz, timestamptz, interval, func(_ *ctx, a, b datum) (datum, error) { return newIV(subTimestamps(a.Int(), b.Int())) }),
		op2("+", interval, interval, interval, func(_ *ctx, a, b datum) (datum, error) { return newIV(a.Interval().Add(b.Interval())) }),
		op2("-", interval, interval, interval, func(_ *ctx, a, b datum) (datum, error) { return newIV(a.Interval().Sub(b.Interval())) }),
		op1("-", interval, interval, func(_ *ctx, a datum) (datum, error) { return newIV(a.Interval().Neg()) }),
		op2("*", interval, float8, interval, ivFloat), op2("*", float8, interval, interval, swap(ivFloat)),
		op2("/", interval, float8, interval, func(_ *ctx, a, b datum) (datum, error) { return newIV(a.Interval().Div(b.Float())) }),
	}
}

// age returns the difference of two local times in years, months, days and time.
func age(a, b int64) (types.Interval, error) {
	if types.IsInfinite(a) || types.IsInfinite(b) {
		return subTimestamps(a, b)
	}
	neg := a < b
	if neg {
		a, b = b, a
	}
	x, y := types.ClockOf(a), types.ClockOf(b)
	_, us1 := types.SplitTimestamp(a)
	_, us2 := types.SplitTimestamp(b)
	us := us1 - us2
	days := x.Day - y.Day
	months := (x.Year-y.Year)*12 + x.Month - y.Month
	if us < 0 {
		us += types.MicrosPerDay
		days--
	}
	for days < 0 {
		// Borrow as many days as the month of the earlier time has.
		days += types.DaysInMonth(y.Year, y.Month)
		months--
	}
	v := types.Interval{Months: int32(months), Days: int32(days), Micros: us}
	if neg {
		return v.Neg()
	}
	return v, nil
}

// overlaps implements (start1, end1) OVERLAPS (start2, end2). The result is NULL only if a missing end could change it.
func overlaps(_ *ctx, _ *expr.Call, a []datum) (datum, error) {
	for i := 0; i < 4; i += 2 {
		// The ends of a period may be in either order, and one of them may be NULL.
		if a[i].IsNull() {
			a[i], a[i+1] = a[i+1], null
		} else if !a[i+1].IsNull() && types.Compare(a[i], a[i+1]) > 0 {
			a[i], a[i+1] = a[i+1], a[i]
		}
	}
	s1, e1, s2, e2 := a[0], a[1], a[2], a[3]
	if s1.IsNull() || s2.IsNull() {
		return null, nil
	}
	if types.Compare(s1, s2) > 0 {
		s1, e1, s2, e2 = s2, e2, s1, e1
	}
	if types.Compare(s1, s2) == 0 {
		if e1.IsNull() || e2.IsNull() {
			return null, nil
		}
		return types.True, nil
	}

	if e1.IsNull() {
		return null, nil
	}
	return types.NewBool(types.Compare(s2, e1) < 0), nil
}

// partOf returns the implementation of date_part. It converts the numeric result of extract to float8.
func partOf(f func(*ctx, datum, datum) (datum, error)) func(*ctx, datum, datum) (datum, error) {
	return func(ec *ctx, a, b datum) (datum, error) {
		d, err := f(ec, a, b)
		if err != nil || d.IsNull() {
			return null, err
		}
		x, _ := d.Numeric().Float64()
		return types.NewFloat(x), nil
	}
}

// makeTime returns the microseconds of a time of day. It accepts 24:00:00 and a leap second.
func makeTime(h, m int64, sec float64) (int64, error) {
	if h < 0 || h > 24 || m < 0 || m > 59 || sec < 0 || sec > 60 || math.IsNaN(sec) || h == 24 && (m > 0 || sec > 0) {
		return 0, errf(sqlstate.DatetimeFieldOverflow, "time field value out of range: %d:%02d:%02g", h, m, sec)
	}
	return h*types.MicrosPerHour + m*types.MicrosPerMinute + int64(math.RoundToEven(sec*1e6)), nil
}

// makeDate returns the days of a date. A negative year is a year BC.
func makeDate(y, m, d int64) (int64, error) {
	year := y
	if y < 0 {
		year = y + 1
	}
	if y == 0 || y > 5874897 || y < -4714 || m < 1 || m > 12 || d < 1 || d > int64(types.DaysInMonth(int(year), int(min(max(m, 1), 12)))) {
		return 0, errf(sqlstate.DatetimeFieldOverflow, "date field value out of range: %d-%02d-%02d", y, m, d)
	}
	return types.DaysFromCivil(int(year), int(m), int(d)), nil
}

func makeTimestamp(a []datum) (int64, error) {
	d, err := makeDate(a[0].Int(), a[1].Int(), a[2].Int())
	if err != nil {
		return 0, err
	}
	us, err := makeTime(a[3].Int(), a[4].Int(), a[5].Float())
	if err != nil {
		return 0, err
	}
	ts := d*types.MicrosPerDay + us
	return ts, types.CheckTimestamp(ts)
}

// makeInterval implements make_interval(years, months, weeks, days, hours, mins, secs).
func makeInterval(_ *ctx, a []datum) (datum, error) {
	months, days, micros := a[0].Int()*12, a[2].Int()*7, math.RoundToEven(a[6].Float()*1e6)
	if math.IsInf(micros, 0) && !math.IsInf(a[6].Float(), 0) {
		return null, errOverflow
	}
	if int64(int32(months)) != months || int64(int32(days)) != days || !(micros >= math.MinInt64 && micros < math.MaxInt64) {
		return null, errf(sqlstate.DatetimeFieldOverflow, "interval out of range")
	}
	v := types.Interval{Months: int32(months), Days: int32(days), Micros: int64(micros)}
	return newIV(v.Add(types.Interval{
		Months: int32(a[1].Int()), Days: int32(a[3].Int()), Micros: a[4].Int()*types.MicrosPerHour + a[5].Int()*types.MicrosPerMinute,
	}))
}

func nowFn(name string) *expr.Function {
	return stable(fn0(name, timestamptz, func(ec *ctx) (datum, error) { return types.NewInt(ec.TxnTime), nil }))
}

// clockNow returns the present time of the node.
func clockNow(ec *ctx) int64 {
	return types.TimestampFromTime(ec.Clock.Date())
}

// dateBin implements date_bin. It returns the start of the bin that contains ts, where bins have the length v.
func dateBin(v types.Interval, ts, origin int64) (datum, error) {
	if types.IsInfinite(ts) {
		return types.NewInt(ts), nil
	}
	if types.IsInfinite(origin) {
		return null, errf(sqlstate.DatetimeFieldOverflow, "origin out of range")
	}
	if !v.IsFinite() {
		return null, errf(sqlstate.DatetimeFieldOverflow, "timestamps cannot be binned into infinite intervals")
	}
	if v.Months != 0 {
		return null, errf(sqlstate.FeatureNotSupported, "timestamps cannot be binned into intervals containing months or years")
	}
	stride, ok := addInt(int64(v.Days)*types.MicrosPerDay, v.Micros)
	if !ok {
		return null, errf(sqlstate.DatetimeFieldOverflow, "interval out of range")
	}
	if stride <= 0 {
		return null, errf(sqlstate.DatetimeFieldOverflow, "stride must be greater than zero")
	}
	diff, ok := addInt(ts, -origin)
	if !ok {
		return null, errf(sqlstate.DatetimeFieldOverflow, "interval out of range")
	}
	bin := origin + diff/stride*stride
	if diff%stride < 0 {
		if bin, ok = addInt(bin, -stride); !ok {
			bin = types.TimestampNegInfinity
		}
		if err := types.CheckTimestamp(bin); err != nil {
			return null, err
		}
	}
	return types.NewInt(bin), nil
}

// atTimeZone returns the overloads of timezone(zone, time), which implements AT TIME ZONE, for one type of zones.
func atTimeZone(zone *types.T, locate func(*ctx, datum) (*time.Location, error)) []*expr.Function {
	define := func(ret, t *types.T, convert func(*ctx, *time.Location, datum) (datum, error)) *expr.Function {
		return fn2("timezone", ret, zone, t, func(ec *ctx, a, b datum) (datum, error) {
			loc, err := locate(ec, a)
			if err != nil {
				return null, err
			}
			return convert(ec, loc, b)
		})
	}
	ofTime := define(timetz, timetz, func(ec *ctx, loc *time.Location, d datum) (datum, error) {
		off, _ := types.ZoneOffset(ec.Settings.Now, loc)
		us := timePlus(d.TimeTZ().Micros, (int64(d.TimeTZ().Zone)+int64(off))*types.MicrosPerSecond)
		return types.NewTimeTZ(types.TimeTZ{Micros: us, Zone: int32(-off)}), nil
	})
	if zone == text {
		bySettings(ofTime) // the offset of a named zone depends on the date
	}
	return []*expr.Function{
		define(timestamptz, timestamp, func(_ *ctx, loc *time.Location, d datum) (datum, error) {
			return newTS(types.FromLocal(d.Int(), loc), nil)
		}),
		define(timestamp, timestamptz, func(_ *ctx, loc *time.Location, d datum) (datum, error) {
			return newTS(types.ToLocal(d.Int(), loc), nil)
		}),
		ofTime,
	}
}

func datetimeFunctions() []*expr.Function {
	extracts := []struct {
		t      *types.T
		f      func(*ctx, datum, datum) (datum, error)
		stable bool
	}{
		{timestamp, func(ec *ctx, a, b datum) (datum, error) {
			return extractTimestamp(a.Str(), b.Int(), false, ec.Settings)
		}, false},
		{timestamptz, func(ec *ctx, a, b datum) (datum, error) { return extractTimestamp(a.Str(), b.Int(), true, ec.Settings) }, true},
		{date, func(_ *ctx, a, b datum) (datum, error) { return extractDate(a.Str(), b.Int()) }, false},
		{time_, func(_ *ctx, a, b datum) (datum, error) { return extractTime(a.Str(), b.Int(), nil) }, false},
		{timetz, func(_ *ctx, a, b datum) (datum, error) {
			t := b.TimeTZ()
			return extractTime(a.Str(), t.Micros, &t.Zone)
		}, false},
		{interval, func(_ *ctx, a, b datum) (datum, error) { return extractInterval(a.Str(), b.Interval()) }, false},
	}
	f := slices.Concat(
		withZones(func(find zoneFinder) []*expr.Function {
			return append(atTimeZone(text, func(ec *ctx, d datum) (*time.Location, error) { return find(ec, d.Str()) }),
				fnN("date_trunc", timestamptz, args(text, timestamptz, text), func(ec *ctx, a []datum) (datum, error) {
					loc, err := find(ec, a[2].Str())
					if err != nil {
						return null, err
					}
					return truncTimestamp(a[0].Str(), a[1].Int(), loc, true)
				}))
		}),
		atTimeZone(interval, func(_ *ctx, d datum) (*time.Location, error) { return zoneOfInterval(d.Interval()) }),
	)
	for _, e := range extracts {
		x := fn2("extract", numeric, text, e.t, e.f)
		p := fn2("date_part", float8, text, e.t, partOf(e.f))
		if e.stable {
			bySettings(x)
			bySettings(p)
		}
		f = append(f, x, p)
	}
	ageTS := func(_ *ctx, a, b datum) (datum, error) { return newIV(age(a.Int(), b.Int())) }
	overlapTypes := [][]*types.T{
		{timestamp, timestamp, timestamp, timestamp}, {timestamptz, timestamptz, timestamptz, timestamptz},
		{time_, time_, time_, time_}, {timetz, timetz, timetz, timetz},
	}
	for _, ts := range overlapTypes {
		f = append(f, nullable(fnC("overlaps", boolean, ts, overlaps)))
	}
	// These variants take a start and an interval. They convert the interval to the end of the period.
	for _, t := range args(timestamp, timestamptz, time_) {
		for mask := 1; mask < 4; mask++ {
			as := args(t, t, t, t)
			if mask&1 != 0 {
				as[1] = interval
			}
			if mask&2 != 0 {
				as[3] = interval
			}
			f = append(f, volatility(t, nullable(fnC("overlaps", boolean, as, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
				b := append([]datum(nil), a...)
				for i := 0; i < 4; i += 2 {
					if as[i+1] != interval || b[i+1].IsNull() {
						continue
					}
					if b[i].IsNull() {
						b[i+1] = null
						continue
					}
					if t == time_ {
						end, err := shiftTime(false)(ec, b[i], b[i+1])
						if err != nil {
							return null, err
						}
						b[i+1] = end
						continue
					}
					ts, err := types.AddIntervalTZ(b[i].Int(), b[i+1].Interval(), zoneless(ec, t))
					if err != nil {
						return null, err
					}
					b[i+1] = types.NewInt(ts)
				}
				return overlaps(ec, c, b)
			}))))
		}
	}
	return append(f,
		fn2("date_trunc", timestamp, text, timestamp, func(_ *ctx, a, b datum) (datum, error) {
			return truncTimestamp(a.Str(), b.Int(), nil, false)
		}),
		bySettings(fn2("date_trunc", timestamptz, text, timestamptz, func(ec *ctx, a, b datum) (datum, error) {
			return truncTimestamp(a.Str(), b.Int(), ec.Location, true)
		})),
		fn2("date_trunc", interval, text, interval, func(_ *ctx, a, b datum) (datum, error) { return truncInterval(a.Str(), b.Interval()) }),
		fnN("date_bin", timestamp, args(interval, timestamp, timestamp), func(_ *ctx, a []datum) (datum, error) {
			return dateBin(a[0].Interval(), a[1].Int(), a[2].Int())
		}),
		fnN("date_bin", timestamptz, args(interval, timestamptz, timestamptz), func(_ *ctx, a []datum) (datum, error) {
			return dateBin(a[0].Interval(), a[1].Int(), a[2].Int())
		}),
		fn2("age", interval, timestamp, timestamp, ageTS),
		// Spanlite does not freeze rows, so the age of a transaction has no meaning and is 0.
		bySettings(fn1("age", int4, types.Xid, func(*ctx, datum) (datum, error) { return types.NewInt(0), nil })),
		fn2("age", interval, timestamptz, timestamptz, func(ec *ctx, a, b datum) (datum, error) {
			return newIV(age(types.ToLocal(a.Int(), ec.Location), types.ToLocal(b.Int(), ec.Location)))
		}),
		bySettings(fn1("age", interval, timestamp, func(ec *ctx, a datum) (datum, error) {
			return newIV(age(midnight(ec), a.Int()))
		})),
		bySettings(fn1("age", interval, timestamptz, func(ec *ctx, a datum) (datum, error) {
			return newIV(age(midnight(ec), types.ToLocal(a.Int(), ec.Location)))
		})),
		nowFn("now"), nowFn("transaction_timestamp"), nowFn("current_timestamp"),
		stable(fn1("current_timestamp", timestamptz, int4, func(ec *ctx, a datum) (datum, error) {
			return ec.CoerceTypmod(types.NewInt(ec.TxnTime), timestamptz.WithTypmod(int32(a.Int())), true)
		})),
		stable(fn0("statement_timestamp", timestamptz, func(ec *ctx) (datum, error) { return types.NewInt(ec.StmtTime), nil })),
		expr.Nondeterministic(fn0("clock_timestamp", timestamptz, func(ec *ctx) (datum, error) { return types.NewInt(clockNow(ec)), nil })),
		expr.Nondeterministic(fn0("timeofday", text, func(ec *ctx) (datum, error) {
			return str(types.TimeFromTimestamp(clockNow(ec)).In(ec.Location).Format("Mon Jan 02 15:04:05.000000 2006 MST")), nil
		})),
		stable(fn0("current_date", date, func(ec *ctx) (datum, error) {
			return types.NewInt(types.TimestampToDate(types.ToLocal(ec.TxnTime, ec.Location))), nil
		})),
		stable(fn0("localtimestamp", timestamp, func(ec *ctx) (datum, error) { return types.NewInt(types.ToLocal(ec.TxnTime, ec.Location)), nil })),
		stable(fn1("localtimestamp", timestamp, int4, func(ec *ctx, a datum) (datum, error) {
			return ec.CoerceTypmod(types.NewInt(types.ToLocal(ec.TxnTime, ec.Location)), timestamp.WithTypmod(int32(a.Int())), true)
		})),
		stable(fn0("localtime", time_, func(ec *ctx) (datum, error) {
			_, us := types.SplitTimestamp(types.ToLocal(ec.TxnTime, ec.Location))
			return types.NewInt(us), nil
		})),
		stable(fn1("localtime", time_, int4, func(ec *ctx, a datum) (datum, error) {
			_, us := types.SplitTimestamp(types.ToLocal(ec.TxnTime, ec.Location))
			return ec.CoerceTypmod(types.NewInt(us), time_.WithTypmod(int32(a.Int())), true)
		})),
		stable(fn0("current_time", timetz, func(ec *ctx) (datum, error) { return currentTime(ec, -1) })),
		stable(fn1("current_time", timetz, int4, func(ec *ctx, a datum) (datum, error) { return currentTime(ec, int32(a.Int())) })),
		fn1("justify_hours", interval, interval, func(_ *ctx, a datum) (datum, error) { return newIV(a.Interval().JustifyHours()) }),
		fn1("justify_days", interval, interval, func(_ *ctx, a datum) (datum, error) { return newIV(a.Interval().JustifyDays()) }),
		fn1("justify_interval", interval, interval, func(_ *ctx, a datum) (datum, error) { return newIV(a.Interval().Justify()) }),
		fn1("isfinite", boolean, timestamp, func(_ *ctx, a datum) (datum, error) { return types.NewBool(!types.IsInfinite(a.Int())), nil }),
		fn1("isfinite", boolean, timestamptz, func(_ *ctx, a datum) (datum, error) { return types.NewBool(!types.IsInfinite(a.Int())), nil }),
		fn1("isfinite", boolean, date, func(_ *ctx, a datum) (datum, error) { return types.NewBool(!dateInfinite(a.Int())), nil }),
		fn1("isfinite", boolean, interval, func(_ *ctx, a datum) (datum, error) { return types.NewBool(a.Interval().IsFinite()), nil }),
		named(fnN("make_date", date, args(int4, int4, int4), func(_ *ctx, a []datum) (datum, error) {
			return newTS(makeDate(a[0].Int(), a[1].Int(), a[2].Int()))
		}), "year", "month", "day"),
		named(fnN("make_time", time_, args(int4, int4, float8), func(_ *ctx, a []datum) (datum, error) {
			return newTS(makeTime(a[0].Int(), a[1].Int(), a[2].Float()))
		}), "hour", "min", "sec"),
		named(fnN("make_timestamp", timestamp, args(int4, int4, int4, int4, int4, float8), func(_ *ctx, a []datum) (datum, error) {
			return newTS(makeTimestamp(a))
		}), "year", "month", "mday", "hour", "min", "sec"),
		stable(fn2("timestamptz", timestamptz, date, time_, func(ec *ctx, a, b datum) (datum, error) {
			ts, err := dateTime(ec, a, b)
			if err != nil {
				return null, err
			}
			return types.NewInt(types.FromLocal(ts.Int(), ec.Location)), nil
		})),
		fn2("timestamptz", timestamptz, date, timetz, dateTimeTZ),
		stable(named(fnN("make_timestamptz", timestamptz, args(int4, int4, int4, int4, int4, float8), func(ec *ctx, a []datum) (datum, error) {
			ts, err := makeTimestamp(a)
			return newTS(types.FromLocal(ts, ec.Location), err)
		}), "year", "month", "mday", "hour", "min", "sec")),
		stable(named(fnN("make_timestamptz", timestamptz, args(int4, int4, int4, int4, int4, float8, text), func(ec *ctx, a []datum) (datum, error) {
			loc, err := isoZoneNamed(ec, a[6].Str())
			if err != nil {
				return null, err
			}
			ts, err := makeTimestamp(a[:6])
			return newTS(types.FromLocal(ts, loc), err)
		}), "year", "month", "mday", "hour", "min", "sec", "timezone")),
		defaults(named(fnN("make_interval", interval, args(int4, int4, int4, int4, int4, int4, float8), makeInterval),
			"years", "months", "weeks", "days", "hours", "mins", "secs"),
			types.NewInt(0), types.NewInt(0), types.NewInt(0), types.NewInt(0), types.NewInt(0), types.NewInt(0), types.NewFloat(0)),
		fn1("to_timestamp", timestamptz, float8, func(_ *ctx, a datum) (datum, error) {
			x := a.Float()
			switch {
			case math.IsNaN(x):
				return null, errf(sqlstate.DatetimeFieldOverflow, "timestamp cannot be NaN")
			case math.IsInf(x, 1):
				return types.NewInt(types.TimestampInfinity), nil
			case math.IsInf(x, -1):
				return types.NewInt(types.TimestampNegInfinity), nil
			case x < -210866803200 || x >= 9224318016000:
				return null, errf(sqlstate.DatetimeFieldOverflow, "timestamp out of range: \"%g\"", x)
			}
			return types.NewInt(int64(math.RoundToEven((x - 946684800) * 1e6))), nil
		}),
		volatile(fn1("pg_sleep", void, float8, func(ec *ctx, a datum) (datum, error) { return sleep(ec, a.Float()) })),
		volatile(fn1("pg_sleep_for", void, interval, func(ec *ctx, a datum) (datum, error) {
			v := a.Interval()
			return sleep(ec, float64(int64(v.Months)*30*86400+int64(v.Days)*86400)+float64(v.Micros)/1e6)
		})),
		volatile(fn1("pg_sleep_until", void, timestamptz, func(ec *ctx, a datum) (datum, error) {
			return sleep(ec, float64(a.Int()-clockNow(ec))/1e6)
		})),
	)
}

// volatility marks a function as stable if it uses the session's time zone.
func volatility(t *types.T, f *expr.Function) *expr.Function {
	if t == timestamptz {
		return stable(f)
	}
	return f
}

// midnight returns the local time at which the day of the transaction begins.
func midnight(ec *ctx) int64 {
	days, _ := types.SplitTimestamp(types.ToLocal(ec.TxnTime, ec.Location))
	return days * types.MicrosPerDay
}

// zoneless returns the settings for adding intervals to t. For timestamp, they have no time zone.
func zoneless(ec *ctx, t *types.T) *types.Settings {
	if t == timestamptz {
		return ec.Settings
	}
	return types.DefaultSettings()
}

func currentTime(ec *ctx, precision int32) (datum, error) {
	off, _ := types.ZoneOffset(ec.TxnTime, ec.Location)
	_, us := types.SplitTimestamp(ec.TxnTime + int64(off)*types.MicrosPerSecond)
	return ec.CoerceTypmod(types.NewTimeTZ(types.TimeTZ{Micros: us, Zone: int32(-off)}), timetz.WithTypmod(precision), true)
}

// sleep waits for the given number of seconds, or until the statement is cancelled.
func sleep(ec *ctx, seconds float64) (datum, error) {
	d := time.Duration(min(seconds, math.MaxInt64/2/1e9) * float64(time.Second))
	// The cluster's time may pass more slowly than the timer's.
	for timer, end := ec.Clock.Time(), ec.Clock.Date().Add(d); d > 0; d = min(d/2, end.Sub(ec.Clock.Date())) {
		if timer.SleepUntil(ec.Ctx, timer.Now().Add(d)) != nil {
			return null, ec.Canceled()
		}
	}
	return str(""), nil
}
