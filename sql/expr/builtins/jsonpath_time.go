package builtins

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/jsonpath"
)

// pathTime is the result of datetime() for a string: a date, time or timestamp.
type pathTime struct {
	t *types.T
	// local is the value without its time zone, in microseconds since 2000-01-01. For times of day, it is in microseconds since
	// midnight. For dates, it is in days, because they reach further than timestamps.
	local int64
	// offset is the offset in seconds east of Greenwich, for types with a time zone.
	offset int
}

// isoTime matches the formats that datetime() accepts without a template.
var isoTime = regexp.MustCompile(`^(?:([+-]?\d{1,9})-(\d\d?)-(\d\d?))?(?:(^|[ T])(\d\d?):(\d\d?):(\d\d?)(\.\d{1,6})?( ?[+-]\d\d?(?::?\d\d)?|[A-Za-z]{1,5})?)?$`)

func (r *pathRun) parseTime(n *jsonpath.Node, s string) (*pathTime, error) {
	if n.HasTemplate {
		return r.parseTimeBy(n.Text, s)
	}
	m := isoTime.FindStringSubmatch(s)
	if m == nil || s == "" || m[1] != "" && m[5] != "" && m[4] == "" || slices.Contains([]string{"am", "pm", "ad", "bc", "t", "at", "on"}, strings.ToLower(m[9])) {
		return nil, errTimeFormat(n, s)
	}
	t, zone := timeType(m[1] != "", m[5] != "", m[9] != ""), m[9]
	local, era := s[:len(s)-len(zone)], ""
	if m[1] != "" {
		// The input of timestamps would take a short year for a month or a day.
		year, _ := strconv.Atoi(m[1]) // digits
		if year <= 0 {
			year, era = max(-year, 1), " BC"
		}
		local = fmt.Sprintf("%04d", year) + strings.Replace(local[len(m[1]):], "T", " ", 1)
	}
	d, err := types.ParseText(t, local+zone+era, r.ec.Settings)
	if err != nil {
		return nil, errTimeFormat(n, s)
	}
	out := pathTimeOf(t, d)
	if t == timestamptz {
		withoutZone, err := types.ParseText(timestamp, local+era, r.ec.Settings)
		if err != nil {
			return nil, softError{err}
		}
		out.local = withoutZone.Int()
		out.offset = int((out.local - d.Int()) / types.MicrosPerSecond)
	}
	return out, nil
}

// errTimeFormat returns the error for a string that the method n cannot convert.
func errTimeFormat(n *jsonpath.Node, s string) error {
	err := errf(sqlstate.InvalidJSONDatetime, "%s format is not recognized: \"%s\"", n.Op, s)
	if n.Op == jsonpath.Datetime {
		err = err.WithHint("Use a datetime template argument to specify the input data format.")
	}
	return softError{err}
}

func errNeedsZone(from, to *types.T) error {
	return errf(sqlstate.FeatureNotSupported, "cannot convert value from %s to %s without time zone usage", from.Name, to.Name).
		WithHint("Use *_tz() function for time zone support.")
}

// timeType returns the type of a value with the given parts.
func timeType(hasDate, hasTime, hasZone bool) *types.T {
	switch {
	case !hasTime:
		return date
	case hasDate && hasZone:
		return timestamptz
	case hasDate:
		return timestamp
	case hasZone:
		return timetz
	}
	return time_
}

func (r *pathRun) parseTimeBy(template, s string) (*pathTime, error) {
	var hasDate, hasTime, hasZone bool
	tokens, err := parseTemplate(r.ec.Meter, template)
	if err != nil {
		return nil, err
	}
	for _, t := range tokens {
		switch t.field {
		case "":
			if !t.quoted && !strings.Contains("-./,':; ", t.literal) {
				return nil, errTemplate("invalid datetime format separator: \"%s\"", t.literal)
			}
		case "FX":
		case "TZ", "TZH", "TZM", "OF":
			hasZone = true
		case "HH", "HH12", "HH24", "MI", "SS", "MS", "US", "FF1", "FF2", "FF3", "FF4", "FF5", "FF6", "SSSS", "SSSSS", "AM", "PM", "A.M.", "P.M.":
			hasTime = true
		default:
			hasDate = true
		}
	}
	p, err := parseByTemplate(r.ec.Settings, s, template, true)
	if err != nil {
		return nil, softError{err}
	}
	if !hasTime {
		days, err := types.CheckDate(types.DaysFromCivil(p.clock.Year, p.clock.Month, p.clock.Day), p.text)
		if err != nil {
			return nil, softError{err}
		}
		return &pathTime{t: date, local: days}, nil
	}
	local, err := p.local()
	if err != nil {
		return nil, softError{err}
	}
	if !hasDate {
		_, local = types.SplitTimestamp(local)
	}
	offset, _ := p.offset()
	return &pathTime{t: timeType(hasDate, hasTime, hasZone), local: local, offset: offset}, nil
}

// pathTimeOf is the inverse of datum. A timestamp with time zone gets the offset 0.
func pathTimeOf(t *types.T, d datum) *pathTime {
	if t == timetz {
		return &pathTime{t: t, local: d.TimeTZ().Micros, offset: -int(d.TimeTZ().Zone)}
	}
	return &pathTime{t: t, local: d.Int()}
}

// micros returns local in microseconds. A date after the last timestamp becomes a time that is later than all timestamps.
func (t *pathTime) micros() int64 {
	const lateDay = math.MaxInt64/types.MicrosPerDay - 2 // leaves room for the offset of a zone
	if t.t == date {
		return max(min(t.local, lateDay), -lateDay) * types.MicrosPerDay
	}
	return t.local
}

// datum returns the time as a value of its type.
func (t *pathTime) datum() datum {
	if t.t == timetz {
		return types.NewTimeTZ(types.TimeTZ{Micros: t.local, Zone: int32(-t.offset)})
	}
	return types.NewInt(t.local - int64(t.offset)*types.MicrosPerSecond)
}

// json returns the time as a string in ISO 8601.
func (t *pathTime) json(ec *ctx) types.JSONValue {
	s := *ec.Settings
	s.DateStyle, s.Location = types.DateStyleISO, types.FixedZone(t.offset)
	local := *ec
	local.Settings = &s
	d := t.datum()
	switch t.t {
	case timetz:
		text := types.TextOf(time_, types.NewInt(t.local), &s) + types.TextOf(timetz, types.NewTimeTZ(types.TimeTZ{Zone: int32(-t.offset)}), &s)[8:]
		if t.offset%3600 == 0 {
			text += ":00"
		}
		return types.JSONFromString(text)
	case time_:
		return types.JSONFromString(types.TextOf(time_, d, &s))
	}
	return types.JSONFromString(isoText(&local, t.t, d))
}

// compareTimes orders two times. If their types cannot be compared, ok is false. If only one has a time zone, the other is in the
// session's time zone. Only the functions named *_tz allow this.
func (r *pathRun) compareTimes(a, b *pathTime) (order int, ok bool, err error) {
	clock := func(t *pathTime) bool { return t.t == time_ || t.t == timetz }
	zoned := func(t *pathTime) bool { return t.t == timetz || t.t == timestamptz }
	if clock(a) != clock(b) {
		return 0, false, nil
	}
	if a.t == date && b.t == date {
		return cmp.Compare(a.local, b.local), true, nil
	}
	if !zoned(a) && !zoned(b) {
		return cmp.Compare(a.micros(), b.micros()), true, nil
	}
	offset := func(t *pathTime) int {
		if zoned(t) {
			return t.offset
		}
		east, _ := types.ZoneOffset(r.ec.Now, r.ec.Location)
		return east
	}
	utc := func(t *pathTime) int64 {
		if zoned(t) || clock(t) {
			return t.local - int64(offset(t))*types.MicrosPerSecond
		}
		return types.FromLocal(t.micros(), r.ec.Location)
	}
	for _, pair := range [][2]*pathTime{{a, b}, {b, a}} {
		if !zoned(pair[0]) && !r.tz {
			return 0, false, errNeedsZone(pair[0].t, pair[1].t)
		}
	}
	order = cmp.Compare(utc(a), utc(b))
	if order == 0 && clock(a) {
		order = cmp.Compare(offset(b), offset(a))
	}
	return order, true, nil
}
