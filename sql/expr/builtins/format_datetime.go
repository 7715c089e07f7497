package builtins

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/types"
)

// dtToken is a part of a date/time template: a field with its modifiers, or literal text.
type dtToken struct {
	field    string // upper-case name; empty for literal text
	spelled  string // as written; determines the case of names
	literal  string
	fillMode bool // FM: no padding
	ordinal  byte // 't' or 'T' for th, TH
	space    bool // the literal text is a space or separator outside of quotes
	quoted   bool // the literal text is in quotes
}

// inCase returns s in lower case if the field begins with a small letter.
func (t dtToken) inCase(s string) string {
	if t.spelled[0] >= 'a' {
		return strings.ToLower(s)
	}
	return s
}

// either returns one of two abbreviations of two letters, in the case of the field and with its dots.
func (t dtToken) either(s, second string, useSecond bool) string {
	if useSecond {
		s = second
	}
	if strings.Contains(t.field, ".") {
		s = s[:1] + "." + s[1:] + "."
	}
	return t.inCase(s)
}

// dtFieldNames lists the template fields. Longer names come before their prefixes.
var dtFieldNames = []string{
	"A.D.", "A.M.", "AD", "AM", "B.C.", "BC", "CC", "DAY", "DDD", "DD", "DY", "D",
	"FF1", "FF2", "FF3", "FF4", "FF5", "FF6", "FX", "HH24", "HH12", "HH", "IDDD", "ID", "IW", "IYYY", "IYY", "IY", "I", "J",
	"MI", "MM", "MONTH", "MON", "MS", "OF", "P.M.", "PM", "Q", "RM", "SSSSS", "SSSS", "SS", "TZH", "TZM", "TZ", "US", "WW", "W",
	"Y,YYY", "YYYY", "YYY", "YY", "Y",
}

// dtTokenBytes is the size of a dtToken.
const dtTokenBytes = 64

// quotedText reads the text in double quotes that begins at position i of a template. It returns the position after it. A backslash
// escapes the next character.
func quotedText(f string, i int) (text string, end int) {
	var b []byte
	for i++; i < len(f) && f[i] != '"'; i++ {
		if f[i] == '\\' && i+1 < len(f) {
			i++
		}
		b = append(b, f[i])
	}
	return string(b), min(i+1, len(f))
}

var timeTemplates templateCache[[]dtToken]

// parseTemplate splits a template for dates and times into fields and literal text. The caller must not change the result.
func parseTemplate(m *types.Meter, f string) ([]dtToken, error) {
	return timeTemplates.get(m, f, splitTemplate)
}

func splitTemplate(m *types.Meter, f string) ([]dtToken, error) {
	var out []dtToken
	if err := m.Room(2 * dtTokenBytes * int64(len(f))); err != nil {
		return nil, err
	}
	for i := 0; i < len(f); {
		if err := m.Step(100); err != nil {
			return nil, err
		}
		if f[i] == '"' {
			var text string
			text, i = quotedText(f, i)
			if text != "" {
				out = append(out, dtToken{literal: text, quoted: true})
			}
			continue
		}
		if f[i] == '\\' && i+1 < len(f) && f[i+1] == '"' {
			out = append(out, dtToken{literal: `"`, space: true})
			i += 2
			continue
		}
		fill := false
		j := i
		for j+2 <= len(f) {
			p := strings.ToUpper(f[j : j+2])
			if p != "FM" && p != "TM" { // as with FM, names in the session's language (TM) are not padded
				break
			}
			fill = true
			j += 2
		}
		name := ""
		for _, n := range dtFieldNames {
			if len(f)-j >= len(n) && strings.EqualFold(f[j:j+len(n)], n) {
				name = n
				break
			}
		}
		if name == "" {
			if j > i {
				i = j
				continue
			}
			_, n := utf8.DecodeRuneInString(f[i:])
			out = append(out, dtToken{literal: f[i : i+n], space: isSpaceByte(f[i]) || isSeparator(f[i])})
			i += n
			continue
		}
		t := dtToken{field: name, spelled: f[j : j+len(name)], fillMode: fill}
		j += len(name)
		if j+2 <= len(f) && strings.EqualFold(f[j:j+2], "TH") {
			t.ordinal = f[j]
			j += 2
		}
		if j+2 <= len(f) && strings.EqualFold(f[j:j+2], "SP") {
			j += 2
		}
		out = append(out, t)
		i = j
	}
	return out, nil
}

var (
	fullMonths = []string{"January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"}
	fullDays   = []string{"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"}
	romanMonth = []string{"I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"}
)

// inCaseOf returns name in the letter case of spelled: MONTH, Month or month.
func inCaseOf(name, spelled string) string {
	switch {
	case spelled == strings.ToUpper(spelled):
		return strings.ToUpper(name)
	case spelled[0] >= 'A' && spelled[0] <= 'Z':
		return name
	}
	return strings.ToLower(name)
}

// ordinalSuffix returns the English suffix of an ordinal number, such as "nd" for 22.
func ordinalSuffix(n int64) string {
	if n < 0 {
		n = -n
	}
	if n%100 >= 11 && n%100 <= 13 {
		return "th"
	}
	switch n % 10 {
	case 1:
		return "st"
	case 2:
		return "nd"
	case 3:
		return "rd"
	}
	return "th"
}

// dtValue is the time or interval that a template prints, split into its parts.
type dtValue struct {
	year                     int64 // for times, 0 is the year 1 BC
	month, day               int64
	hour, minute, second, us int64
	days                     int64 // days since 2000-01-01, for calendar fields
	dayOfYear                int64
	interval                 bool
	offset                   int
	zone                     string
	hasZone                  bool
}

func valueOfTimestamp(ec *ctx, ts int64, tz bool) dtValue {
	v := dtValue{hasZone: tz}
	if tz {
		v.offset, v.zone = types.ZoneOffset(ts, ec.Location)
		ts += int64(v.offset) * types.MicrosPerSecond
	}
	c := types.ClockOf(ts)
	v.year, v.month, v.day = int64(c.Year), int64(c.Month), int64(c.Day)
	v.hour, v.minute, v.second, v.us = int64(c.Hour), int64(c.Minute), int64(c.Second), int64(c.Micros)
	v.days, _ = types.SplitTimestamp(ts)
	v.dayOfYear = v.days - types.DaysFromCivil(c.Year, 1, 1) + 1
	return v
}

func valueOfInterval(i types.Interval) dtValue {
	v := dtValue{interval: true, year: int64(i.Months / 12), month: int64(i.Months % 12), day: int64(i.Days)}
	us := i.Micros
	v.hour, v.minute, v.second, v.us = us/types.MicrosPerHour, us/types.MicrosPerMinute%60, us/types.MicrosPerSecond%60, us%types.MicrosPerSecond
	v.dayOfYear = int64(i.Months)*30 + int64(i.Days)
	v.days = types.DaysFromCivil(int(v.year), int(v.month), int(v.day))
	return v
}

// writePadded writes n like the format %0*d, which takes several times longer.
func writePadded(b *strings.Builder, n int64, width int) {
	var buf [20]byte
	text := strconv.AppendInt(buf[:0], n, 10)
	zeros := width - len(text)
	if n < 0 {
		b.WriteByte('-')
		text = text[1:]
	}
	for range zeros {
		b.WriteByte('0')
	}
	b.Write(text)
}

// printTemplate implements to_char for times and intervals.
func printTemplate(m *types.Meter, f string, v dtValue) (string, error) {
	var b strings.Builder
	tokens, err := parseTemplate(m, f)
	if err != nil {
		return "", err
	}
	b.Grow(len(f) + 8)
	for i := range tokens {
		t := &tokens[i]
		if err := m.Step(200); err != nil {
			return "", err
		}
		if t.field == "" {
			b.WriteString(t.literal)
			continue
		}
		num := func(n int64, width int) {
			if t.fillMode {
				width = 0
			}
			if n < 0 && width > 0 && t.field != "DD" && t.field != "DDD" {
				width++ // for the sign
			}
			writePadded(&b, n, width)
			if t.ordinal != 0 {
				s := ordinalSuffix(n)
				if t.ordinal == 'T' {
					s = strings.ToUpper(s)
				}
				b.WriteString(s)
			}
		}
		word := func(s string, width int) {
			b.WriteString(s)
			if !t.fillMode {
				b.WriteString(strings.Repeat(" ", max(width-len(s), 0)))
			}
		}
		year := v.year
		if year <= 0 && !v.interval {
			year = 1 - year
		}
		if v.interval {
			switch t.field {
			case "DAY", "DY", "MONTH", "MON", "D", "ID", "BC", "B.C.", "AD", "A.D.", "TZ", "TZH", "TZM", "OF":
				return "", errTemplate("invalid format specification for an interval value").
					WithHint("Intervals are not tied to specific calendar dates.")
			}
		}
		switch t.field {
		case "AM", "PM", "A.M.", "P.M.":
			b.WriteString(t.either("AM", "PM", v.hour%24 >= 12))
		case "AD", "BC", "A.D.", "B.C.":
			b.WriteString(t.either("AD", "BC", v.year <= 0))
		case "HH", "HH12":
			h := v.hour % 12
			if h == 0 {
				h = 12
			}
			num(h, 2)
		case "HH24":
			num(v.hour, 2)
		case "MI":
			num(v.minute, 2)
		case "SS":
			num(v.second, 2)
		case "MS":
			num(v.us/1000, 3)
		case "US":
			num(v.us, 6)
		case "FF1", "FF2", "FF3", "FF4", "FF5", "FF6":
			n := int(t.field[2] - '0')
			s := fmt.Sprintf("%06d", v.us)
			b.WriteString(s[:n])
		case "SSSS", "SSSSS":
			num(v.hour*3600+v.minute*60+v.second, 0)
		case "TZ":
			if v.hasZone {
				b.WriteString(t.inCase(v.zone))
			}
		case "TZM":
			fmt.Fprintf(&b, "%02d", abs(v.offset)/60%60)
		case "TZH", "OF":
			sign := '+'
			if v.offset < 0 {
				sign = '-'
			}
			fmt.Fprintf(&b, "%c%02d", sign, abs(v.offset)/3600)
			if m := abs(v.offset) / 60 % 60; m != 0 && t.field == "OF" {
				fmt.Fprintf(&b, ":%02d", m)
			}
		case "MONTH":
			word(inCaseOf(fullMonths[v.month-1], t.spelled), 9)
		case "MON":
			b.WriteString(inCaseOf(fullMonths[v.month-1][:3], t.spelled))
		case "MM":
			num(v.month, 2)
		case "RM":
			if v.month == 0 && v.year == 0 && v.interval {
				continue
			}
			at := v.month - 1
			switch {
			case v.month < 0:
				at = 12 + v.month
			case v.month == 0 && v.year > 0:
				at = 11
			case v.month == 0:
				at = 0
			}
			word(t.inCase(romanMonth[at]), 4)
		case "DAY":
			word(inCaseOf(fullDays[types.Weekday(v.days)], t.spelled), 9)
		case "DY":
			b.WriteString(inCaseOf(fullDays[types.Weekday(v.days)][:3], t.spelled))
		case "DDD":
			num(v.dayOfYear, 3)
		case "IDDD":
			_, w := isoWeek(v.days)
			num(int64((w-1)*7+isoDow(v.days)), 3)
		case "DD":
			num(v.day, 2)
		case "D":
			num(int64(types.Weekday(v.days))+1, 1)
		case "ID":
			num(int64(isoDow(v.days)), 1)
		case "WW":
			num((v.dayOfYear-1)/7+1, 2)
		case "IW":
			_, w := isoWeek(v.days)
			num(int64(w), 2)
		case "W":
			num((v.day-1)/7+1, 1)
		case "Q":
			if v.month == 0 {
				continue
			}
			num((v.month-1)/3+1, 1)
		case "CC":
			if v.interval {
				num(v.year/100, 2)
			} else {
				num(era(int(v.year), 100), 2)
			}
		case "Y,YYY":
			s := fmt.Sprintf("%d,%03d", year/1000, year%1000)
			b.WriteString(s)
		case "YYYY", "IYYY":
			num(isoYear(t.field, year, v), 4)
		case "YYY", "IYY", "YY", "IY", "Y", "I":
			y := isoYear(t.field, year, v)
			n := strings.Count(t.field, "Y")
			if t.field[0] == 'I' {
				n++
			}
			num(y%[...]int64{1, 10, 100, 1000}[n], n)
		case "J":
			num(v.days+2451545, 0)
		}
	}
	return b.String(), nil
}

// isoYear returns the year for a field. If the field begins with I, it is the year to which the ISO week belongs. Years BC count
// from 1.
func isoYear(field string, year int64, v dtValue) int64 {
	if field[0] != 'I' {
		return year
	}
	y, _ := isoWeek(v.days)
	if y <= 0 && !v.interval {
		y = 1 - y
	}
	return int64(y)
}

func abs(n int) int {
	if n < 0 {
		return -n
	}
	return n
}
