package builtins

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// dtConvention is a way to name a day. A template must not mix them.
type dtConvention uint8

const (
	anyConvention dtConvention = iota
	gregorian                  // by year, month and day
	isoWeeks                   // by the year, week and weekday of ISO 8601
)

// dtNumbers has the template fields that stand for a number, and the number of digits that they read if another number follows.
var dtNumbers = map[string]int{
	"HH": 2, "HH12": 2, "HH24": 2, "MI": 2, "SS": 2, "MS": 3, "US": 6, "SSSS": 4, "SSSSS": 5, "MM": 2, "DDD": 3, "IDDD": 3, "DD": 2, "D": 1, "ID": 1,
	"WW": 2, "IW": 2, "W": 1, "Q": 1, "CC": 2, "YYYY": 4, "IYYY": 4, "YYY": 3, "IYY": 3, "YY": 2, "IY": 2, "Y": 1, "I": 1, "J": 1, "Y,YYY": 5,
	"FF1": 1, "FF2": 2, "FF3": 3, "FF4": 4, "FF5": 5, "FF6": 6, "TZM": 2,
}

func conventionOf(field string) dtConvention {
	switch field {
	case "IDDD", "ID", "IW", "IYYY", "IYY", "IY", "I":
		return isoWeeks
	case "DDD", "DD", "D", "MM", "MONTH", "MON", "RM", "WW", "W", "Y,YYY", "YYYY", "YYY", "YY", "Y":
		return gregorian
	}
	return anyConvention
}

// dtParsed has the values of the template's fields, as read from a text. 0 means that a field is missing.
type dtParsed struct {
	text                                          string // the whole text, for errors
	convention                                    dtConvention
	year, yearDigits, century, month, day, julian int
	dayOfYear, weekday, week, weekOfMonth         int // Sunday is weekday 1
	hour, minute, second, ofDay, millis, micros   int
	precision                                     int // number of decimals of a second, if the template limits it
	hour12, pm, bc                                bool
	zoneSign, zoneHour, zoneMinute                int
	zone                                          *time.Location // of an abbreviation
	clock                                         types.Clock
}

func errTemplate(format string, a ...any) *sqlstate.Error {
	return errf(sqlstate.InvalidDatetimeFormat, format, a...)
}

func (p *dtParsed) errRange() error {
	return errf(sqlstate.DatetimeFieldOverflow, "date/time field value out of range: \"%s\"", p.text)
}

// dtReader reads a text according to a template.
type dtReader struct {
	dtParsed
	rest   string // what has not been read yet
	tok    dtToken
	next   *dtToken
	strict bool
}

func isSpaceByte(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func isSeparator(c byte) bool { return c > ' ' && c < 0x7f && !isAlnum(c) }

func isAlnum(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }

// spaces skips spaces and returns their number.
func (r *dtReader) spaces() int {
	n := 0
	for n < len(r.rest) && isSpaceByte(r.rest[n]) {
		n++
	}
	r.rest = r.rest[n:]
	return n
}

// char skips a character.
func (r *dtReader) char() {
	_, n := utf8.DecodeRuneInString(r.rest)
	r.rest = r.rest[n:]
}

// parseByTemplate reads a text according to a template, as to_timestamp and to_date do. If strict is set, the text must match the
// template exactly, as for datetime() in JSON paths.
func parseByTemplate(settings *types.Settings, text, f string, strict bool) (*dtParsed, error) {
	m := settings.Meter
	toks, err := parseTemplate(m, f)
	if err != nil {
		return nil, err
	}
	r := &dtReader{text: text, rest: text, strict: strict}
	fixed := strict // FX: the template determines the position of each field
	extra := 0      // number of characters that were skipped beyond those in the template
	i := 0
	for ; i < len(toks) && r.rest != ""; i++ {
		if err := m.Step(200); err != nil {
			return nil, err
		}
		r.tok, r.next = toks[i], nil
		if i+1 < len(toks) {
			r.next = &toks[i+1]
		}
		if !fixed && r.tok.field != "FX" && (r.tok.field != "" || i == 0) {
			extra += r.spaces()
		}
		switch {
		case r.tok.field == "FX":
			fixed = true
		case r.tok.space:
			if strict {
				if r.rest == "" || r.rest[:1] != r.tok.literal {
					return nil, errTemplate("unmatched format separator \"%s\"", r.tok.literal)
				}
				r.rest = r.rest[1:]
			} else if fixed {
				r.char()
			} else if r.rest != "" && (isSpaceByte(r.rest[0]) || isSeparator(r.rest[0])) {
				r.rest = r.rest[1:]
			} else {
				extra--
			}
		case r.tok.field == "":
			for _, c := range r.tok.literal {
				switch {
				case r.rest == "":
				case strict && !strings.HasPrefix(r.rest, string(c)):
					return nil, errTemplate("unmatched format character \"%c\"", c)
				case !fixed && extra > 0:
					extra--
				default:
					r.char()
				}
			}
		default:
			if c := conventionOf(r.tok.field); c != anyConvention {
				if r.convention != anyConvention && r.convention != c {
					return nil, errTemplate("invalid combination of date conventions").
						WithHint("Do not mix Gregorian and ISO week date conventions in a formatting template.")
				}
				r.convention = c
			}
			if err := r.field(settings, extra); err != nil {
				return nil, err
			}
			if !fixed {
				extra = r.spaces()
			}
		}
	}
	if strict {
		if i < len(toks) {
			return nil, errTemplate("input string is too short for datetime format")
		}
		if r.spaces(); r.rest != "" {
			return nil, errTemplate("trailing characters remain in input string after datetime format")
		}
	}
	return &r.dtParsed, r.complete()
}

// set stores the value of a field. It returns an error if another field has set another value.
func (r *dtReader) set(to *int, value int) error {
	if *to != 0 && *to != value {
		return errTemplate("conflicting values for \"%s\" field in formatting string", r.tok.spelled).
			WithDetail("This value contradicts a previous setting for the same field type.")
	}
	*to = value
	return nil
}

// endsAtText reports whether the field is not directly followed by a number, so that all digits belong to it.
func (r *dtReader) endsAtText() bool {
	switch {
	case r.tok.fillMode || r.tok.ordinal != 0 || r.next == nil:
		return true
	case r.next.field != "":
		return dtNumbers[r.next.field] == 0
	}
	return r.next.literal == "" || r.next.literal[0] < '0' || r.next.literal[0] > '9'
}

// number reads an integer into a field that has the given width. It returns the number of characters.
func (r *dtReader) number(to *int, width int) (int, error) {
	before := len(r.rest)
	r.spaces()
	head := r.rest[:min(width, len(r.rest))]
	digits := func(s string) int {
		n := 0
		if s != "" && (s[0] == '-' || s[0] == '+') {
			n++
		}
		start := n
		for n < len(s) && s[n] >= '0' && s[n] <= '9' {
			n++
		}
		if n == start {
			return 0
		}
		return n
	}
	const hint = "If your source string is not fixed-width, try using the \"FM\" modifier."
	var n int
	if r.endsAtText() {
		n = digits(r.rest)
	} else {
		if len(head) < width {
			return 0, errTemplate("source string too short for \"%s\" formatting field", r.tok.spelled).
				WithDetail("Field requires %d characters, but only %d remain.", width, len(head)).WithHint(hint)
		}
		if n = digits(head); n > 0 && n < width {
			return 0, errTemplate("invalid value \"%s\" for \"%s\"", head, r.tok.spelled).
				WithDetail("Field requires %d characters, but only %d could be parsed.", width, n).WithHint(hint)
		}
	}
	if n == 0 {
		return 0, errTemplate("invalid value \"%s\" for \"%s\"", head, r.tok.spelled).WithDetail("Value must be an integer.")
	}
	v, err := strconv.ParseInt(r.rest[:n], 10, 32)
	if err != nil {
		return 0, errf(sqlstate.DatetimeFieldOverflow, "value for \"%s\" in source string is out of range", r.tok.spelled).
			WithDetail("Value must be in the range %d to %d.", math.MinInt32, math.MaxInt32)
	}
	r.rest = r.rest[n:]
	return before - len(r.rest), r.set(to, int(v))
}

// word reads one of the given words, in any letter case, and returns its index.
func (r *dtReader) word(words []string) (int, error) {
	for i, w := range words {
		if len(r.rest) >= len(w) && strings.EqualFold(r.rest[:len(w)], w) {
			r.rest = r.rest[len(w):]
			return i, nil
		}
	}
	found, _, _ := strings.Cut(r.rest, " ")
	return 0, errTemplate("invalid value \"%s\" for \"%s\"", found, r.tok.spelled).
		WithDetail("The given value did not match any of the allowed values for this field.")
}

// half reads a word of which the first means false and the second means true. have says whether the value has been set to true.
func (r *dtReader) half(to *bool, words ...string) error {
	i, err := r.word(words)
	if err != nil {
		return err
	}
	value := 0
	if *to {
		value = 1
	}
	err = r.set(&value, i)
	*to = value != 0
	return err
}

func shortNames(names []string) []string {
	return lists.Map(names, func(n string) string { return n[:3] })
}

// field reads the text of a field. extra is the number of characters that were skipped before it and are not in the template.
func (r *dtReader) field(settings *types.Settings, extra int) error {
	var err error
	var n int
	switch f := r.tok.field; f {
	case "A.M.", "P.M.":
		r.hour12 = true
		return r.half(&r.pm, "a.m.", "p.m.")
	case "AM", "PM":
		r.hour12 = true
		return r.half(&r.pm, "am", "pm")
	case "A.D.", "B.C.":
		return r.half(&r.bc, "a.d.", "b.c.")
	case "AD", "BC":
		return r.half(&r.bc, "ad", "bc")
	case "MONTH", "MON":
		names := fullMonths
		if f == "MON" {
			names = shortNames(names)
		}
		if n, err = r.word(names); err != nil {
			return err
		}
		return r.set(&r.month, n+1)
	case "DAY", "DY":
		names := fullDays
		if f == "DY" {
			names = shortNames(names)
		}
		if n, err = r.word(names); err != nil {
			return err
		}
		return r.set(&r.weekday, n+1)
	case "RM":
		names := slices.Clone(romanMonth)
		slices.Reverse(names) // so that VIII is tried before VII
		if n, err = r.word(names); err != nil {
			return err
		}
		return r.set(&r.month, 12-n)
	case "TZ", "OF", "TZH":
		return r.timeZone(settings, extra)
	case "TZM":
		if r.zoneSign == 0 {
			r.zoneSign = 1
		}
		_, err = r.number(&r.zoneMinute, 2)
		return err
	case "Y,YYY":
		var millennia, years int
		if k, _ := fmt.Sscanf(r.rest, "%d,%3d", &millennia, &years); k < 2 {
			return errTemplate("invalid input string for \"Y,YYY\"")
		}
		_, rest, _ := strings.Cut(r.rest, ",")
		r.rest = strings.TrimLeft(rest[:min(3, len(rest))], "0123456789") + rest[min(3, len(rest)):]
		r.yearDigits = 4
		err = r.set(&r.year, millennia*1000+years)
	case "MS":
		if n, err = r.number(&r.millis, 3); err == nil {
			for ; n < 3; n++ { // 25 and 250 are 0.25 seconds, and 025 is 0.025
				r.millis *= 10
			}
		}
	case "US", "FF1", "FF2", "FF3", "FF4", "FF5", "FF6":
		if f != "US" {
			r.precision = int(f[2] - '0')
		}
		if n, err = r.number(&r.micros, dtNumbers[f]); err == nil {
			for ; n < 6; n++ {
				r.micros *= 10
			}
		}
	case "YYYY", "IYYY", "YYY", "IYY", "YY", "IY", "Y", "I":
		r.yearDigits = dtNumbers[f]
		if n, err = r.number(&r.year, r.yearDigits); err == nil && r.yearDigits < 4 && n < 4 {
			r.year = adjustYear(r.year)
		}
	case "ID":
		if _, err = r.number(&r.weekday, 1); err == nil {
			r.weekday++
			if r.weekday > 7 {
				r.weekday = 1
			}
		}
	default:
		r.hour12 = r.hour12 || f == "HH" || f == "HH12"
		_, err = r.number(r.target(f), dtNumbers[f])
	}
	if r.tok.ordinal != 0 {
		r.char()
		r.char()
	}
	return err
}

// target returns the place for the number of a field that needs no conversion.
func (r *dtReader) target(field string) *int {
	switch field {
	case "HH", "HH12", "HH24":
		return &r.hour
	case "MI":
		return &r.minute
	case "SS":
		return &r.second
	case "SSSS", "SSSSS":
		return &r.ofDay
	case "MM":
		return &r.month
	case "DDD", "IDDD":
		return &r.dayOfYear
	case "DD":
		return &r.day
	case "D":
		return &r.weekday
	case "WW", "IW":
		return &r.week
	case "W":
		return &r.weekOfMonth
	case "CC":
		return &r.century
	case "J":
		return &r.julian
	}
	return new(int) // PostgreSQL reads Q, and ignores it
}

// timeZone reads the hours of an offset for TZH. For OF, minutes may follow. TZ also accepts an abbreviation.
func (r *dtReader) timeZone(settings *types.Settings, extra int) error {
	if r.strict && r.tok.field != "TZH" {
		return errf(sqlstate.FeatureNotSupported, "formatting field \"%s\" is only supported in to_char", r.tok.spelled)
	}
	if r.tok.field == "TZ" && r.rest != "" && r.rest[0] > '9' && isAlnum(r.rest[0]) {
		r.zoneSign = 0
		if r.zone, r.rest = types.CutZoneAbbrev(r.rest, settings); r.zone == nil {
			return errTemplate("invalid value \"%s\" for \"%s\"", r.rest, r.tok.spelled).WithDetail("Time zone abbreviation is not recognized.")
		}
		return nil
	}
	// The minus may have been skipped as a separator.
	r.zoneSign = 1
	if r.rest != "" && strings.IndexByte("+- ", r.rest[0]) >= 0 {
		if r.rest[0] == '-' {
			r.zoneSign = -1
		}
		r.rest = r.rest[1:]
	} else if at := len(r.text) - len(r.rest); extra > 0 && r.text[at-1] == '-' {
		r.zoneSign = -1
	}
	_, err := r.number(&r.zoneHour, 2)
	if err == nil && r.tok.field != "TZH" && strings.HasPrefix(r.rest, ":") {
		r.rest = r.rest[1:]
		_, err = r.number(&r.zoneMinute, 2)
	}
	return err
}

// adjustYear completes a year of less than four digits to the one closest to 2020, as PostgreSQL does.
func adjustYear(y int) int {
	switch {
	case y < 70:
		return y + 2000
	case y < 100:
		return y + 1900
	case y < 520:
		return y + 2000
	case y < 1000:
		return y + 1000
	}
	return y
}

// fullYear returns the year, where 0 is 1 BC, and whether the text has one.
func (p *dtParsed) fullYear() (int, bool) {
	century := p.century
	if p.bc {
		century = -century
	}
	switch {
	case p.year != 0 && century != 0 && p.yearDigits <= 2:
		// The last two digits come from the year, and the others from the century. The 21st century begins with 2001.
		switch y := p.year % 100; {
		case y == 0 && century > 0:
			return century * 100, true
		case y == 0:
			return century*100 + 1, true
		case century > 0:
			return (century-1)*100 + y, true
		default:
			return (century+1)*100 - y + 1, true
		}
	case p.year != 0:
		y := p.year
		if p.bc {
			y = -y
		}
		if y < 0 {
			y++
		}
		return y, true
	case century > 0:
		return (century-1)*100 + 1, true
	case century < 0:
		return century*100 + 1, true
	}
	return 0, false
}

// complete computes the time that the fields describe together. Missing fields default to midnight on January 1, 1 BC.
func (p *dtParsed) complete() error {
	c := types.Clock{Month: 1, Day: 1, Hour: p.ofDay / 3600, Minute: p.ofDay / 60 % 60, Second: p.ofDay % 60}
	override := func(to *int, value int) {
		if value != 0 {
			*to = value
		}
	}
	override(&c.Second, p.second)
	override(&c.Minute, p.minute)
	override(&c.Hour, p.hour)
	if p.hour12 {
		switch {
		case c.Hour < 1 || c.Hour > 12:
			return errTemplate("hour \"%d\" is invalid for the 12-hour clock", c.Hour).
				WithHint("Use the 24-hour clock, or give an hour between 1 and 12.")
		case p.pm && c.Hour < 12:
			c.Hour += 12
		case !p.pm && c.Hour == 12:
			c.Hour = 0
		}
	}
	year, haveYear := p.fullYear()
	c.Year = year
	on := func(days int64) { c.Year, c.Month, c.Day = types.CivilFromDays(days) }
	if p.julian != 0 {
		on(int64(p.julian) - 2451545)
	}
	firstMonday := func() int64 {
		jan4 := types.DaysFromCivil(c.Year, 1, 4)
		return jan4 - int64(isoDow(jan4)) + 1
	}
	dayOfYear, day := p.dayOfYear, p.day
	if p.week != 0 {
		if p.convention == isoWeeks {
			weekday := 0 // days after Monday
			if p.weekday != 0 {
				weekday = (p.weekday + 5) % 7
			}
			on(firstMonday() + int64(p.week-1)*7 + int64(weekday))
		} else {
			dayOfYear = (p.week-1)*7 + 1
		}
	}
	if p.weekOfMonth != 0 {
		day = (p.weekOfMonth-1)*7 + 1
	}
	override(&c.Day, day)
	override(&c.Month, p.month)
	if dayOfYear != 0 && (c.Month <= 1 || c.Day <= 1) {
		switch {
		case c.Year == 0 && !p.bc:
			return errTemplate("cannot calculate day of year without year information")
		case p.convention == isoWeeks:
			on(firstMonday() + int64(dayOfYear) - 1)
		default:
			length := 365
			if types.DaysInMonth(c.Year, 2) == 29 {
				length = 366
			}
			if dayOfYear < 1 || dayOfYear > length {
				return p.errRange()
			}
			_, month, day := types.CivilFromDays(types.DaysFromCivil(c.Year, 1, 1) + int64(dayOfYear) - 1)
			if c.Month <= 1 {
				c.Month = month
			}
			if c.Day <= 1 {
				c.Day = day
			}
		}
	}
	c.Micros = p.millis*1000 + p.micros
	inDate := c.Month >= 1 && c.Month <= 12 && c.Day >= 1 && c.Day <= 31
	if inDate && haveYear {
		inDate = c.Day <= types.DaysInMonth(c.Year, c.Month)
	}
	if !inDate || c.Hour < 0 || c.Hour >= 24 || c.Minute < 0 || c.Minute >= 60 || c.Second < 0 || c.Second >= 60 || c.Micros < 0 || c.Micros >= 1e6 ||
		p.zoneHour < 0 || p.zoneHour > 15 || p.zoneMinute < 0 || p.zoneMinute >= 60 {
		return p.errRange()
	}
	p.clock = c
	return nil
}

// offset returns the time zone in seconds east of Greenwich. ok is false if the text has none.
func (p *dtParsed) offset() (seconds int, ok bool) {
	return p.zoneSign * (p.zoneHour*3600 + p.zoneMinute*60), p.zoneSign != 0
}

// local returns the time without its zone.
func (p *dtParsed) local() (int64, error) {
	const lastYear = 294276 // later years would overflow below
	ts := types.TimestampInfinity
	if p.clock.Year >= -lastYear && p.clock.Year <= lastYear {
		ts = p.clock.Timestamp()
	}
	if err := types.CheckTimestamp(ts); err != nil {
		return 0, err
	}
	if p.precision == 0 {
		return ts, nil
	}
	d, err := types.Cast(nil, types.NewInt(ts), timestamp, timestamp.WithTypmod(int32(p.precision)))
	return d.Int(), err
}
