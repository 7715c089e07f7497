package crontab

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
)

func TestNext(t *testing.T) {
	from := time.Date(2028, 1, 30, 10, 0, 0, 0, time.UTC) // a Sunday
	for text, want := range map[string]string{
		"* * * * *":         "01-30 10:01:00, 01-30 10:02:00",
		"5/30 9-10 * * *":   "01-30 10:05:00, 01-30 10:35:00, 01-31 09:05:00",
		"0 12 $ * *":        "01-31 12:00:00, 02-29 12:00:00",
		"0 0 * * 6-7":       "02-05 00:00:00, 02-06 00:00:00, 02-12 00:00:00",
		"0 0 2 * MON":       "01-31 00:00:00, 02-02 00:00:00",
		"0 0 */2 feb,dec 1": "02-07 00:00:00, 02-21 00:00:00, 12-11 00:00:00",
		" @monthly":         "02-01 00:00:00, 03-01 00:00:00",
		"45 Seconds":        "01-30 10:00:45, 01-30 10:01:30",
		"@every 90m":        "01-30 11:30:00",
		"0 0 30 2 *":        "01-01 00:00:00",
	} {
		s, err := Parse(text)
		require.NoError(t, err, text)
		at := from
		for next := range strings.SplitSeq(want, ", ") {
			at = s.Next(at)
			require.Equal(t, next, at.Format("01-02 15:04:05"), text)
		}
	}
}

func TestSearchEnds(t *testing.T) {
	s, err := Parse("@yearly")
	require.NoError(t, err)
	east := time.FixedZone("", 14*3600)
	from, next := time.Date(2028, 1, 30, 0, 0, 0, 0, east), time.Date(2029, 1, 1, 0, 0, 0, 0, east)
	require.Zero(t, s.NextIn(from, from, east))
	require.Equal(t, next, s.NextIn(from, next, east))
}

func TestChangesOfClocks(t *testing.T) {
	zone, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	count := func(text string, month time.Month, day int) (n int) {
		s, err := Parse(text)
		require.NoError(t, err)
		from := time.Date(2027, month, day, 0, 0, 0, 0, zone)
		for at := s.NextIn(from, from, zone); at.Day() == day; at = s.NextIn(at, at, zone) {
			n++
		}
		return n
	}
	require.Equal(t, []int{1, 1, 23, 25}, []int{count("30 2 * * *", 3, 28), count("30 2 * * *", 10, 31), count("30 * * * *", 3, 28), count("30 * * * *", 10, 31)})
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{"", "60 seconds", "0 seconds", "@every 1ms", "@reboot", "* * * *", "*/0 * * * *", "5-1 * * * *", "$ * * * *", "1, * * * *", "* * * * 8"} {
		_, err := Parse(text)
		require.Error(f, err, text)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := Parse(text); err == nil {
			from := time.Unix(1e9, 5e8)
			require.True(t, s.Next(from).IsZero() || s.Next(from).After(from))
		}
	})
}
