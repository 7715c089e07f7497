package types

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// intervalUnit is a unit in the text of an interval.
type intervalUnit uint8

const (
	intervalNone intervalUnit = iota
	intervalMicros
	intervalMillis
	intervalSeconds
	intervalMinutes
	intervalHours
	intervalDays
	intervalWeeks
	intervalMonths
	intervalYears
	intervalDecades
	intervalCenturies
	intervalMillennia
)

// intervalWords maps words to units. As in PostgreSQL, only the first ten letters of a word matter.
var intervalWords = func() map[string]intervalUnit {
	words := map[string]intervalUnit{}
	for unit, names := range map[intervalUnit]string{
		intervalMicros: "us usec usecs usecond useconds microsecon", intervalMillis: "ms msec msecs msecond mseconds millisecon",
		intervalSeconds: "s sec secs second seconds", intervalMinutes: "m min mins minute minutes", intervalHours: "h hr hrs hour hours",
		intervalDays: "d day days", intervalWeeks: "w week weeks", intervalMonths: "mon mons month months", intervalYears: "y yr yrs year years",
		intervalDecades: "dec decs decade decades", intervalCenturies: "c cent century centuries", intervalMillennia: "mil mils millennia millennium",
	} {
		for _, name := range strings.Fields(names) {
			words[name] = unit
		}
	}
	return words
}()

// intervalSum adds up the parts of an interval.
type intervalSum struct {
	years, months, days int32
	micros              int64
}

// add adds whole+fraction units. Fractions of years become months, those of months become days, and those of days become time. If
// a part is too large, add returns false.
func (v *intervalSum) add(whole int64, fraction float64, unit intervalUnit) bool {
	years := func(scale int64) bool {
		return addScaled(&v.years, whole, scale) && addScaled(&v.months, int64(math.RoundToEven(fraction*float64(scale*monthsPerYear))), 1)
	}
	micros := func(scale int64) bool {
		return addProduct(&v.micros, whole, scale) && v.addMicros(fraction*float64(scale))
	}
	switch unit {
	case intervalMicros:
		return micros(1)
	case intervalMillis:
		return micros(1000)
	case intervalSeconds:
		return micros(MicrosPerSecond)
	case intervalMinutes:
		return micros(MicrosPerMinute)
	case intervalHours:
		return micros(MicrosPerHour)
	case intervalDays:
		return addScaled(&v.days, whole, 1) && v.addDays(fraction)
	case intervalWeeks:
		return addScaled(&v.days, whole, 7) && v.addDays(7*fraction)
	case intervalMonths:
		return addScaled(&v.months, whole, 1) && v.addDays(daysPerMonth*fraction)
	case intervalYears:
		return years(1)
	case intervalDecades:
		return years(10)
	case intervalCenturies:
		return years(100)
	}
	return years(1000)
}

func (v *intervalSum) addDays(days float64) bool {
	whole := math.Trunc(days)
	return addScaled(&v.days, int64(whole), 1) && v.addMicros((days-whole)*float64(MicrosPerDay))
}

func (v *intervalSum) addMicros(us float64) bool {
	whole := math.Trunc(us)
	switch rest := us - whole; {
	case rest > 0.5:
		whole++
	case rest < -0.5:
		whole--
	}
	return addProduct(&v.micros, int64(whole), 1)
}

// addProduct adds n*scale to sum. It returns false if the result does not fit.
func addProduct(sum *int64, n, scale int64) bool {
	p, ok := mulInt64(n, scale)
	if total := *sum + p; ok && (total > *sum) == (p > 0) {
		*sum = total
		return true
	}
	return ok && p == 0
}

func addScaled(sum *int32, n, scale int64) bool {
	if int64(int32(n)) != n {
		return false
	}
	total := int64(*sum) + n*scale
	if int64(int32(n*scale)) != n*scale || int64(int32(total)) != total {
		return false
	}
	*sum = int32(total)
	return true
}

// ParseInterval reads an interval in any of PostgreSQL's forms. The fields in the type modifier determine what a bare number
// means.
func ParseInterval(text string, typmod int32, style IntervalStyle) (Interval, error) {
	if v, ok := parseInfiniteInterval(text); ok {
		return v, nil
	}
	v, err := parseIntervalWords(text, typmod, style)
	if err == errIntervalSyntax {
		v, err = parseISOInterval(text)
	}
	switch err {
	case nil:
		months := int64(v.years)*monthsPerYear + int64(v.months)
		if int64(int32(months)) != months {
			return Interval{}, errIntervalRange
		}
		return Interval{Months: int32(months), Days: v.days, Micros: v.micros}, nil
	case errIntervalSyntax:
		return Interval{}, sqlstate.New(sqlstate.InvalidDatetimeFormat, "invalid input syntax for type interval: \"%s\"", text)
	}
	return Interval{}, sqlstate.New(sqlstate.IntervalFieldOverflow, "interval field value out of range: \"%s\"", text)
}

// The reasons why a text is not an interval. ParseInterval converts them to user errors that contain the text.
var (
	errIntervalSyntax = errors.New("syntax")
	errIntervalField  = errors.New("field out of range")
)

// intervalTokensMax is the maximum number of words and numbers.
const intervalTokensMax = 25

// parseIntervalWords reads the forms that begin with a number, such as 1 year 2 days 03:04:05, 1-2 or @ 5 minutes ago. It reads
// them backwards, so that the unit of each number is known.
func parseIntervalWords(text string, typmod int32, style IntervalStyle) (v intervalSum, err error) {
	tokens, ok := dtTokens(nil, text)
	if !ok || len(tokens) > intervalTokensMax {
		return v, errIntervalSyntax
	}
	// In the style of the SQL standard, a leading sign applies to all fields without a sign of their own.
	signs := 0
	for _, t := range tokens {
		if t.text[0] == '-' || t.text[0] == '+' {
			signs++
		}
	}
	negative := style == IntervalStyleSQLStandard && signs == 1 && tokens[0].text[0] == '-'
	var unit intervalUnit
	bare, ago := true, false // bare is true before the last unit is known
	seen := 0                // the bits of the units
	needsNumber := false     // the last word was a unit
	for i := len(tokens) - 1; i >= 0; i-- {
		t := tokens[i].text
		has := 0
		switch kind := tokens[i].kind; {
		case kind == dtTokenWord:
			bare = false
			if t == "ago" && i == len(tokens)-1 {
				ago, unit = true, intervalNone
				continue
			}
			if unit = intervalWords[t[:min(len(t), 10)]]; unit == intervalNone || needsNumber {
				return v, errIntervalSyntax
			}
			needsNumber = true
			continue
		case kind == dtTokenTime || kind == dtTokenOffset && strings.Contains(t, ":"):
			us, err := parseIntervalClock(strings.TrimLeft(t, "+-"), typmod)
			if err != nil && kind == dtTokenOffset {
				_, _, _, err = parseIntervalNumber(t) // this also fails, and its error is the one to report
			}
			if err != nil {
				return v, err
			}
			if t[0] == '-' || negative {
				us = -us
			}
			v.micros = us
			has = 1<<intervalHours | 1<<intervalMinutes | 1<<intervalSeconds | 1<<intervalMillis | 1<<intervalMicros
			unit, bare = intervalDays, false
		default:
			if bare {
				unit, bare = bareUnit(typmod), false
			}
			whole, fraction, months, err := parseIntervalNumber(t)
			if err != nil {
				return v, err
			}
			if months {
				unit = intervalMonths
			}
			if negative {
				whole, fraction = -max(whole, -whole), -math.Abs(fraction)
			}
			switch {
			case unit == intervalNone:
				return v, errIntervalSyntax
			case !v.add(whole, fraction, unit):
				return v, errIntervalField
			}
			has = 1 << unit
			if unit == intervalSeconds && fraction != 0 {
				has |= 1<<intervalMillis | 1<<intervalMicros
			}
			if unit == intervalHours {
				unit = intervalDays
			}
		}
		if seen&has != 0 {
			return v, errIntervalSyntax
		}
		seen, needsNumber = seen|has, false
	}
	switch {
	case seen == 0 || needsNumber:
		return v, errIntervalSyntax
	case !ago:
		return v, nil
	case v.years == math.MinInt32 || v.months == math.MinInt32 || v.days == math.MinInt32 || v.micros == math.MinInt64:
		return v, errIntervalField
	}
	return intervalSum{-v.years, -v.months, -v.days, -v.micros}, nil
}

// bareUnit returns the unit of a number without one.
func bareUnit(typmod int32) intervalUnit {
	if typmod >= 0 {
		switch f := typmod >> 16 & intervalFullRange; {
		case f == intervalFullRange, f&intervalSecond != 0:
		case f&intervalMinute != 0:
			return intervalMinutes
		case f&intervalHour != 0:
			return intervalHours
		case f&intervalDay != 0:
			return intervalDays
		case f&intervalMonth != 0:
			return intervalMonths
		case f&intervalYear != 0:
			return intervalYears
		}
	}
	return intervalSeconds
}

// leadingInt reads the integer at the start of s, which may be missing.
func leadingInt(s string) (n int64, rest string, err error) {
	i := 0
	if s != "" && (s[0] == '-' || s[0] == '+') {
		i++
	}
	start := i
	for i < len(s) && isDigit(s[i]) {
		i++
	}
	if i == start {
		return 0, s[start:], nil
	}
	if n, err = strconv.ParseInt(s[:i], 10, 64); err != nil {
		return 0, "", errIntervalField
	}
	return n, s[i:], nil
}

// parseIntervalNumber reads a number or years-months. For the latter, it returns the months, and true.
func parseIntervalNumber(s string) (whole int64, fraction float64, months bool, err error) {
	whole, rest, err := leadingInt(s)
	switch {
	case err != nil || rest == "":
		return whole, 0, false, err
	case rest[0] == '-':
		more, rest, err := leadingInt(rest[1:])
		if err != nil || more < 0 || more >= monthsPerYear {
			return 0, 0, false, errIntervalField
		}
		if rest != "" {
			return 0, 0, false, errIntervalSyntax
		}
		if s[0] == '-' {
			more = -more
		}
		if !addProduct(&more, whole, monthsPerYear) {
			return 0, 0, false, errIntervalField
		}
		return more, 0, true, nil
	}
	if fraction, err = parseIntervalFraction(rest); s[0] == '-' {
		fraction = -fraction
	}
	return whole, fraction, false, err
}

// parseIntervalFraction reads a point and digits.
func parseIntervalFraction(s string) (float64, error) {
	if s[0] != '.' || strings.Trim(s[1:], "0123456789") != "" {
		return 0, errIntervalSyntax
	}
	f, _ := strconv.ParseFloat("0"+s, 64)
	return f, nil
}

// parseIntervalClock reads h:mm[:ss[.f]] or mm:ss[.f].
func parseIntervalClock(s string, typmod int32) (us int64, err error) {
	var fields [3]int64
	n := 0
	for ; ; n++ {
		fields[n], s, err = leadingInt(s)
		if err != nil || n > 0 && fields[n] > math.MaxInt32 {
			return 0, errIntervalField
		}
		if s == "" || s[0] != ':' || n == 2 {
			break
		}
		s = s[1:]
	}
	if n == 0 {
		return 0, errIntervalSyntax
	}
	fraction := 0.0
	if s != "" {
		if fraction, err = parseIntervalFraction(s); err != nil {
			return 0, err
		}
	}
	if n == 1 && (s != "" || typmod >= 0 && typmod>>16&intervalFullRange == intervalMinute|intervalSecond) {
		fields = [3]int64{0, fields[0], fields[1]}
	}
	us = int64(math.RoundToEven(fraction * float64(MicrosPerSecond)))
	if fields[1] > 59 || fields[2] > 60 || !addProduct(&us, fields[0], MicrosPerHour) ||
		!addProduct(&us, fields[1], MicrosPerMinute) || !addProduct(&us, fields[2], MicrosPerSecond) {
		return 0, errIntervalField
	}
	return us, nil
}

// parseISOInterval reads the forms of ISO 8601: P1Y2M3W4DT5H6M7S, P0001-02-03T04:05:06 and P00010203T040506.
func parseISOInterval(s string) (v intervalSum, err error) {
	if len(s) < 2 || s[0] != 'P' {
		return v, errIntervalSyntax
	}
	s = s[1:]
	var whole int64
	var fraction float64
	// number reads the next number and counts the digits before its decimal point.
	number := func() (digits int, err error) {
		start := strings.TrimPrefix(s, "-")
		digits = len(start) - len(strings.TrimLeft(start, "0123456789"))
		whole, fraction, s, err = isoNumber(s)
		return digits, err
	}
	add := func(whole int64, fraction float64, unit intervalUnit) {
		if err == nil && !v.add(whole, fraction, unit) {
			err = errIntervalField
		}
	}
	dateUnits := map[byte]intervalUnit{'Y': intervalYears, 'M': intervalMonths, 'W': intervalWeeks, 'D': intervalDays}
	timeUnits := map[byte]intervalUnit{'H': intervalHours, 'M': intervalMinutes, 'S': intervalSeconds}
	units, separator, order, digitsMax := dateUnits, "-", []intervalUnit{intervalYears, intervalMonths, intervalDays}, 8
	first := true
	for s != "" && err == nil {
		if s[0] == 'T' {
			units, separator, order, digitsMax = timeUnits, ":", []intervalUnit{intervalHours, intervalMinutes, intervalSeconds}, 6
			first = true
			s = s[1:]
			continue
		}
		digits, err := number()
		if err != nil {
			return v, err
		}
		atEnd := s == "" || separator == "-" && s[0] == 'T'
		if !atEnd && units[s[0]] != intervalNone {
			add(whole, fraction, units[s[0]])
			s = s[1:]
			first = false
			continue
		}
		switch {
		case !first || !atEnd && !strings.HasPrefix(s, separator):
			return v, errIntervalSyntax
		case atEnd && digits == digitsMax: // the fields have no separators
			add(whole/10000, 0, order[0])
			add(whole/100%100, 0, order[1])
			if separator == "-" {
				add(whole%100, fraction, order[2])
			} else {
				add(whole%100, 0, order[2])
				add(0, fraction, intervalMicros) // PostgreSQL takes the fraction of a second for one of a microsecond
			}
			continue
		}
		for i, unit := range order {
			add(whole, fraction, unit)
			if s == "" || separator == "-" && s[0] == 'T' {
				break
			}
			if i == len(order)-1 || !strings.HasPrefix(s, separator) {
				return v, errIntervalSyntax
			}
			s = s[1:]
			if _, err := number(); err != nil {
				return v, err
			}
		}
	}
	return v, err
}

// isoNumber reads the number at the start of s, which may have an exponent.
func isoNumber(s string) (whole int64, fraction float64, rest string, err error) {
	end := 0
	digits := func() {
		for end < len(s) && isDigit(s[end]) {
			end++
		}
	}
	if strings.HasPrefix(s, "-") {
		end++
	}
	digits()
	if end < len(s) && s[end] == '.' {
		end++
		digits()
	}
	if exponent := end; end < len(s) && s[end]|0x20 == 'e' {
		if end++; end < len(s) && (s[end] == '-' || s[end] == '+') {
			end++
		}
		if end == len(s) || !isDigit(s[end]) {
			end = exponent
		}
		digits()
	}
	f, err := strconv.ParseFloat(s[:end], 64)
	switch {
	case err != nil:
		return 0, 0, s, errIntervalSyntax
	case math.Abs(f) > 1e15:
		return 0, 0, s, errIntervalField
	}
	return int64(f), f - math.Trunc(f), s[end:], nil
}
