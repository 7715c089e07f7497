package types

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	_ "time/tzdata" // makes time zones independent of the machine

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Units of time in microseconds, and days between epochs.
const (
	MicrosPerSecond = int64(1_000_000)
	MicrosPerMinute = 60 * MicrosPerSecond
	MicrosPerHour   = 60 * MicrosPerMinute
	MicrosPerDay    = 24 * MicrosPerHour

	secondsPerDay = 86400
	// UnixEpochDays is 1970-01-01 in days since 2000-01-01.
	UnixEpochDays = -10957
	// UnixEpochMicros is 1970-01-01 in microseconds since 2000-01-01.
	UnixEpochMicros = UnixEpochDays * MicrosPerDay
	julianOf2000    = 2451545

	monthsPerYear = 12
	daysPerMonth  = 30 // for comparing and estimating intervals only
)

// The limits of date and timestamp, as in PostgreSQL. Both begin at 4714-11-24 BC. date ends at 5874897-12-31, and timestamp at
// 294276-12-31.
const (
	DateInfinity         = int64(math.MaxInt32)
	DateNegInfinity      = int64(math.MinInt32)
	TimestampInfinity    = int64(math.MaxInt64)
	TimestampNegInfinity = int64(math.MinInt64)

	// MinDate is the first finite date, and EndDate the day after the last one.
	MinDate = int64(-julianOf2000)
	EndDate = int64(2147483494 - julianOf2000)

	minTimestamp = int64(-211813488000000000)
	endTimestamp = int64(9223371331200000000)
)

// DaysFromCivil returns the days from 2000-01-01 to a date in the proleptic Gregorian calendar. Year 0 is 1 BC.
func DaysFromCivil(year, month, day int) int64 {
	y, m := int64(year), int64(month)
	if m <= 2 {
		y--
	}
	era := floorDiv(y, 400)
	yoe := y - era*400
	mp := (m + 9) % 12
	doy := (153*mp+2)/5 + int64(day) - 1
	doe := yoe*365 + yoe/4 - yoe/100 + doy
	return era*146097 + doe - 730425
}

// CivilFromDays is the inverse of DaysFromCivil.
func CivilFromDays(days int64) (year, month, day int) {
	z := days + 730425
	era := floorDiv(z, 146097)
	doe := z - era*146097
	yoe := (doe - doe/1460 + doe/36524 - doe/146096) / 365
	doy := doe - (365*yoe + yoe/4 - yoe/100)
	mp := (5*doy + 2) / 153
	day = int(doy - (153*mp+2)/5 + 1)
	month = int(mp + 3)
	y := yoe + era*400
	if month > 12 {
		month -= 12
		y++
	}
	return int(y), month, day
}

func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b != 0 && (a < 0) != (b < 0) {
		q--
	}
	return q
}

func isLeap(year int) bool { return year%4 == 0 && (year%100 != 0 || year%400 == 0) }

// DaysInMonth returns the number of days of a month.
func DaysInMonth(year, month int) int {
	if month == 2 && isLeap(year) {
		return 29
	}
	return [...]int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}[month-1]
}

// Weekday returns the day of the week of a date, from 0 for Sunday to 6 for Saturday.
func Weekday(days int64) int { return int(((days+6)%7 + 7) % 7) }

// SplitTimestamp splits a timestamp into its date and the microseconds since midnight.
func SplitTimestamp(ts int64) (days, micros int64) {
	days = floorDiv(ts, MicrosPerDay)
	return days, ts - days*MicrosPerDay
}

// Clock is a local time that is split into its parts.
type Clock struct {
	Year, Month, Day     int // year 0 is 1 BC
	Hour, Minute, Second int
	Micros               int
}

// ClockOf splits a timestamp without time zone into its parts.
func ClockOf(ts int64) Clock {
	days, us := SplitTimestamp(ts)
	var c Clock
	c.Year, c.Month, c.Day = CivilFromDays(days)
	c.setTime(us)
	return c
}

func (c *Clock) setTime(us int64) {
	c.Hour = int(us / MicrosPerHour)
	c.Minute = int(us / MicrosPerMinute % 60)
	c.Second = int(us / MicrosPerSecond % 60)
	c.Micros = int(us % MicrosPerSecond)
}

// Timestamp is the inverse of ClockOf. It does not check ranges.
func (c Clock) Timestamp() int64 {
	return DaysFromCivil(c.Year, c.Month, c.Day)*MicrosPerDay + c.timeMicros()
}

func (c Clock) timeMicros() int64 {
	return int64(c.Hour)*MicrosPerHour + int64(c.Minute)*MicrosPerMinute + int64(c.Second)*MicrosPerSecond + int64(c.Micros)
}

// ZoneOffset returns a location's offset in seconds east of Greenwich, and the abbreviation of its zone, at an absolute time in
// microseconds since 2000-01-01 UTC.
func ZoneOffset(ts int64, loc *time.Location) (seconds int, abbrev string) {
	if loc == time.UTC {
		return 0, "UTC"
	}
	abbrev, seconds = time.Unix(floorDiv(ts, MicrosPerSecond)-UnixEpochMicros/MicrosPerSecond, 0).In(loc).Zone()
	return seconds, abbrev
}

// ToLocal converts an absolute time to local time of the location.
func ToLocal(ts int64, loc *time.Location) int64 {
	if loc == time.UTC || IsInfinite(ts) {
		return ts
	}
	off, _ := ZoneOffset(ts, loc)
	return ts + int64(off)*MicrosPerSecond
}

// FromLocal converts a local time of the location to absolute time, as PostgreSQL does. If clocks skip the time, the offset
// before the change applies. If the time occurs twice, the offset after the change applies.
func FromLocal(ts int64, loc *time.Location) int64 {
	if loc == time.UTC || IsInfinite(ts) {
		return ts
	}
	before, _ := ZoneOffset(ts-MicrosPerDay, loc)
	after, _ := ZoneOffset(ts+MicrosPerDay, loc)
	t1, t2 := ts-int64(before)*MicrosPerSecond, ts-int64(after)*MicrosPerSecond
	if before == after {
		return t1
	}
	if off, _ := ZoneOffset(t2, loc); off == after {
		return t2
	}
	if zoneAbbrevs[strings.ToLower(loc.String())].zone != "" {
		off, _ := ZoneOffset(t1, loc) // differs from before if clocks skip the time
		return ts - int64(off)*MicrosPerSecond
	}
	return t1
}

// IsInfinite reports whether a timestamp is one of the infinities.
func IsInfinite(ts int64) bool { return ts == TimestampInfinity || ts == TimestampNegInfinity }

// CheckTimestamp returns an error (22008) if a finite timestamp is out of range.
func CheckTimestamp(ts int64) error {
	if ts < minTimestamp || ts >= endTimestamp {
		return sqlstate.New(sqlstate.DatetimeFieldOverflow, "timestamp out of range")
	}
	return nil
}

// TimestampFromTime converts to microseconds since 2000-01-01 UTC.
func TimestampFromTime(t time.Time) int64 { return t.UnixMicro() + UnixEpochMicros }

// TimeFromTimestamp is the inverse of TimestampFromTime for finite values.
func TimeFromTimestamp(ts int64) time.Time { return time.UnixMicro(ts - UnixEpochMicros).UTC() }

// ZoneCache remembers time zones by name. It is safe for concurrent use. The zero value is an empty cache.
type ZoneCache = zoneCacheOf[*time.Location]

// zoneCacheOf has a value for each name of a time zone.
type zoneCacheOf[V any] struct {
	zones sync.Map // string -> V
	size  atomic.Int32
}

// zoneCacheMax is the maximum number of names in a ZoneCache. There are about 600 zones, but users can spell them in many ways.
const zoneCacheMax = 2000

// Get returns the value for a name. If the cache does not have it, Get calls load.
func (c *zoneCacheOf[V]) Get(name string, load func() (V, bool)) (V, bool) {
	if v, ok := c.zones.Load(name); ok {
		return v.(V), true
	}
	v, ok := load()
	if ok && c.size.Load() < zoneCacheMax {
		c.size.Add(1)
		c.zones.Store(strings.Clone(name), v)
	}
	return v, ok
}

// zoneCache has zones by their lower-case names.
var zoneCache ZoneCache

// zoneNameMax is the maximum length of a time zone's name, in bytes.
const zoneNameMax = 255

// LoadZone finds a time zone by its name, its abbreviation or an offset. Case does not matter. Offsets such as '+02' and '-03:30'
// are east of Greenwich, as in ISO 8601. Offsets in POSIX form, such as 'UTC+3' or 'XYZ3', are west of Greenwich (see FullZone).
func LoadZone(name string) (*time.Location, bool) {
	if len(name) > zoneNameMax {
		return nil, false
	}
	key := strings.ToLower(trimSpace(name))
	if key == "" {
		return nil, false
	}
	return zoneCache.Get(key, func() (*time.Location, bool) { return loadZone(key) })
}

func loadZone(key string) (*time.Location, bool) {
	if key == "utc" || key == "z" || key == "zulu" {
		return time.UTC, true
	}
	if c := key[0]; c == '+' || c == '-' || c >= '0' && c <= '9' {
		secs, rest, ok := parseOffset(key)
		if !ok || rest != "" {
			return nil, false
		}
		return FixedZone(secs), true
	}
	// Abbreviations come first, as some of them, such as CET, are also names of zones with daylight saving time.
	if loc, ok := abbrevZone(key); ok {
		return loc, true
	}
	return FullZone(key)
}

// FixedZone returns the location of an offset in seconds east of Greenwich. Its name is the offset as PostgreSQL prints it in
// TimeZone, such as <+02>-02.
func FixedZone(secs int) *time.Location {
	if secs == 0 {
		return time.FixedZone("<+00>-00", 0)
	}
	text := string(appendOffset(nil, secs))
	inverse := string(appendOffset(nil, -secs))
	return time.FixedZone("<"+text+">"+inverse, secs)
}

// appendOffset appends an offset east of Greenwich as +hh[:mm[:ss]].
func appendOffset(dst []byte, secs int) []byte {
	if secs < 0 {
		dst = append(dst, '-')
		secs = -secs
	} else {
		dst = append(dst, '+')
	}
	if secs >= 100*3600 { // a POSIX zone can have up to 167 hours
		dst = append(dst, '1')
	}
	dst = append2(dst, secs/3600)
	if secs%3600 != 0 {
		dst = append2(append(dst, ':'), secs/60%60)
		if secs%60 != 0 {
			dst = append2(append(dst, ':'), secs%60)
		}
	}
	return dst
}

func append2(dst []byte, n int) []byte {
	return append(dst, byte('0'+n/10%10), byte('0'+n%10))
}

// parseOffset reads [+-]h, hh, hhmm, hh:mm or hh:mm:ss at the start of s.
func parseOffset(s string) (secs int, rest string, ok bool) {
	neg := false
	if s != "" && (s[0] == '+' || s[0] == '-') {
		neg = s[0] == '-'
		s = s[1:]
	}
	number := func(maxDigits int) (n, digits int) {
		for digits < len(s) && digits < maxDigits && s[digits] >= '0' && s[digits] <= '9' {
			n = n*10 + int(s[digits]-'0')
			digits++
		}
		s = s[digits:]
		return n, digits
	}
	h, digits := number(6)
	m, sec := 0, 0
	switch digits {
	case 1, 2:
		if s != "" && s[0] == ':' {
			s = s[1:]
			m, _ = number(2) // as in PostgreSQL, the digits may be missing
			if s != "" && s[0] == ':' {
				s = s[1:]
				sec, _ = number(2)
			}
		}
	case 3, 4:
		h, m = h/100, h%100
	case 5, 6:
		h, m, sec = h/10000, h/100%100, h%100
	default:
		return 0, s, false
	}
	if h > 15 || m > 59 || sec > 59 {
		return 0, s, false
	}
	secs = h*3600 + m*60 + sec
	if neg {
		secs = -secs
	}
	return secs, s, true
}
