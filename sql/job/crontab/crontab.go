// Package crontab parses the schedules of backups and of scheduled SQL, and computes their times.
//
//	30 2 * * mon-fri   minute, hour, day of the month, month, day of the week; with lists, ranges and steps
//	0 12 $ * *         $ is the last day of the month
//	@daily             also @hourly, @midnight, @weekly, @monthly, @yearly and @annually
//	10 seconds         an interval of 1 to 59 seconds
//	@every 90m         any interval of at least one second
//
// As in Vixie's cron, a day must match only one of the two fields for days, unless one of them begins with a star.
package crontab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Schedule is a set of times, or an interval.
type Schedule struct {
	every time.Duration
	// Each field has a bit for each of its values. Day 0 is the last day of the month.
	minutes, hours, days, months, weekdays set
	eitherDay                              bool
}

type set uint64

func (s set) has(n int) bool { return s>>n&1 != 0 }

const allHours set = 1<<24 - 1

var abbreviations = map[string]string{
	"@hourly": "0 * * * *", "@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@weekly": "0 0 * * 0", "@monthly": "0 0 1 * *",
	"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *",
}

// field describes a field. names stand for the values from first on.
type field struct {
	first, last int
	names       string
}

var fields = [...]field{
	{0, 59, ""}, {0, 23, ""}, {1, 31, ""}, {1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"}, {0, 7, "sun mon tue wed thu fri sat"},
}

// textBytesMax is enough for a list of all values of all fields.
const textBytesMax = 500

// Parse parses a schedule.
func Parse(text string) (s Schedule, err error) {
	if len(text) > textBytesMax {
		return s, errors.New("it is too long")
	}
	text = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(text)), "?", "*")
	words := strings.Fields(cmp.Or(abbreviations[text], text))
	switch {
	case len(words) == 2 && words[0] == "@every":
		if s.every, err = time.ParseDuration(words[1]); err == nil && s.every < time.Second {
			err = errors.New("the interval must be at least 1s")
		}
		return s, err
	case len(words) == 2 && strings.TrimSuffix(words[1], "s") == "second":
		n, err := field{first: 1, last: 59}.value(words[0])
		return Schedule{every: time.Duration(n) * time.Second}, err
	case len(words) != len(fields):
		return s, fmt.Errorf("expected exactly 5 fields, found %d", len(words))
	}
	for i, into := range []*set{&s.minutes, &s.hours, &s.days, &s.months, &s.weekdays} {
		for element := range strings.SplitSeq(words[i], ",") {
			if element == "$" && into == &s.days {
				s.days |= 1
			} else if err := fields[i].add(into, element); err != nil {
				return s, err
			}
		}
	}
	s.weekdays |= s.weekdays >> 7 // both 0 and 7 are Sunday
	s.eitherDay = words[2][0] != '*' && words[4][0] != '*'
	return s, nil
}

func (f field) value(text string) (int, error) {
	if i := slices.Index(strings.Fields(f.names), text); i >= 0 {
		return f.first + i, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < f.first || n > f.last {
		return 0, fmt.Errorf("%q is not between %d and %d", text, f.first, f.last)
	}
	return n, nil
}

// add adds the values of an element of a list.
func (f field) add(into *set, element string) (err error) {
	span, stepText, stepped := strings.Cut(element, "/")
	from, to, step := f.first, f.last, 1
	if stepped {
		if step, err = (field{first: 1, last: 9999}).value(stepText); err != nil {
			return err
		}
	}
	if low, high, ranged := strings.Cut(span, "-"); span != "*" {
		if from, err = f.value(low); err == nil && ranged {
			to, err = f.value(high)
		} else if !stepped {
			to = from
		}
	}
	if err == nil && from > to {
		err = fmt.Errorf("the range %s is empty", span)
	}
	for n := from; n <= to; n += step {
		*into |= 1 << n
	}
	return err
}

// yearsMax is the longest distance between two leap days on the same day of the week.
const yearsMax = 40

// Next returns the first time after t in UTC, or the zero time if there is none.
func (s Schedule) Next(t time.Time) time.Time {
	return s.NextIn(t, t.AddDate(yearsMax+1, 0, 0), time.UTC)
}

// NextIn is like Next for a time zone. A schedule with fixed hours has each time once, also if the zone's clocks skip or repeat it.
// It gives up soon after until, so a schedule without times costs no more than another one.
func (s Schedule) NextIn(t, until time.Time, zone *time.Location) time.Time {
	if t = t.In(zone); s.every > 0 {
		return t.Add(s.every).Truncate(time.Second)
	}
	until = until.Add(48 * time.Hour) // day has the zone's date, but is in UTC
	for day := time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC); day.Before(until); day = day.Add(24 * time.Hour) {
		if !s.months.has(int(day.Month())) {
			day = day.AddDate(0, 0, max(0, 28-day.Day()))
		} else if next := s.nextOn(day, t); !next.IsZero() {
			return next
		}
	}
	return time.Time{}
}

// nextOn returns the first time of a day that is after t, in the zone of t.
func (s Schedule) nextOn(day, t time.Time) time.Time {
	ofMonth, ofWeek := s.days.has(day.Day()) || s.days.has(0) && day.Add(24*time.Hour).Day() == 1, s.weekdays.has(int(day.Weekday()))
	if matches := ofMonth && ofWeek || s.eitherDay && (ofMonth || ofWeek); !matches {
		return time.Time{}
	}
	at := func(minute int) time.Time {
		return time.Date(day.Year(), day.Month(), day.Day(), 0, minute, 0, 0, t.Location())
	}
	if s.hours == allHours { // the day can have 23 or 25 of them
		for next, end := at(0), at(24*60); next.Before(end); next = next.Add(time.Minute) {
			if next.After(t) && s.minutes.has(next.Minute()) {
				return next
			}
		}
	}
	for minute := range 24 * 60 {
		if s.hours.has(minute/60) && s.minutes.has(minute%60) && at(minute).After(t) {
			return at(minute)
		}
	}
	return time.Time{}
}
