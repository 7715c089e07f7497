package builtins

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/jsonpath"
)

// pathTime is the result of datetime() for a string: a date, time or timestamp.
type pathTime struct {
	t *types.T
	// local is the value without its time zone, in microseconds since 2000-01-01. For times of day, it is in microseconds since
	// midnight.
	local int64
	// offset is the offset in seconds east of Greenwich, for types with a time zone.
	offset int
}

// isoTime matches the formats that datetime() accepts without a template.
var isoTime = regexp.MustCompile(`^(?:(\d{4})-(\d\d?)-(\d\d?))?(?:(^|[ T])(\d\d?):(\d\d?):(\d\d?)(\.\d{1,6})?( ?[+-]\d\d?(?::?\d\d)?)?)?$`)

func (r *pathRun) parseTime(n *jsonpath.Node, s string) (*pathTime, error) {
	if n.HasTemplate {
		return r.parseTimeBy(n.Text, s)
	}
	m := isoTime.FindStringSubmatch(s)
	if m == nil || s == "" || m[1] != "" && m[5] != "" && m[4] == "" {
		return nil, softError{errf(sqlstate.InvalidJSONDatetime, "datetime format is not recognized: \"%s\"", s).
			WithHint("Use a datetime template argument to specify the input data format.")}
	}
	t := timeType(m[1] != "", m[5] != "", m[9] != "")
	d, err := types.ParseText(t, strings.Replace(s, "T", " ", 1), r.ec.Settings)
	if err != nil {
		return nil, softError{err}
	}
	out := &pathTime{t: t}
	switch t {
	case date:
		out.local = d.Int() * types.MicrosPerDay
	case timetz:
		out.local, out.offset = d.TimeTZ().Micros, -int(d.TimeTZ().Zone)
	case timestamptz:
		withoutZone, err := types.ParseText(timestamp, s[:len(s)-len(m[9])], r.ec.Settings)
		if err != nil {
			return nil, softError{err}
		}
		out.local = withoutZone.Int()
		out.offset = int((out.local - d.Int()) / types.MicrosPerSecond)
	default:
		out.local = d.Int()
	}
	return out, nil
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
	p, err := parseByTemplate(r.ec.Meter, s, template, true)
	if err != nil {
		return nil, softError{err}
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

// json returns the time as a string in ISO 8601.
func (t *pathTime) json(ec *ctx) types.JSONValue {
	s := *ec.Settings
	s.DateStyle, s.Location = types.DateStyleISO, types.FixedZone(t.offset)
	local := *ec
	local.Settings = &s
	d := types.NewInt(t.local)
	switch t.t {
	case date:
		d = types.NewInt(t.local / types.MicrosPerDay)
	case timestamptz:
		d = types.NewInt(t.local - int64(t.offset)*types.MicrosPerSecond)
	case timetz:
		text := types.TextOf(time_, d, &s) + types.TextOf(timetz, types.NewTimeTZ(types.TimeTZ{Zone: int32(-t.offset)}), &s)[8:]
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
	if !zoned(a) && !zoned(b) {
		return cmp.Compare(a.local, b.local), true, nil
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
		return types.FromLocal(t.local, r.ec.Location)
	}
	for _, pair := range [][2]*pathTime{{a, b}, {b, a}} {
		if !zoned(pair[0]) && !r.tz {
			return 0, false, errf(sqlstate.FeatureNotSupported, "cannot convert value from %s to %s without time zone usage", pair[0].t.Name, pair[1].t.Name).
				WithHint("Use *_tz() function for time zone support.")
		}
	}
	order = cmp.Compare(utc(a), utc(b))
	if order == 0 && clock(a) {
		order = cmp.Compare(offset(b), offset(a))
	}
	return order, true, nil
}
