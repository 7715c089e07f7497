package types

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLocalAbbrevs checks that input prefers the abbreviations of the session's time zone.
func TestLocalAbbrevs(t *testing.T) {
	for _, c := range []struct{ zone, text, want string }{
		{"Asia/Kolkata", "2020-01-01 12:00 IST", "2020-01-01 12:00:00+05:30"},
		{"Asia/Shanghai", "2020-01-01 12:00 CST", "2020-01-01 12:00:00+08"},
		{"Europe/Dublin", "2024-07-01 12:00 IST", "2024-07-01 12:00:00+01"},
		{"America/Havana", "2024-12-31 12:00 CST", "2024-12-31 12:00:00-05"},
		{"America/New_York", "2024-07-01 12:00 EST", "2024-07-01 13:00:00-04"},
		{"Europe/Berlin", "2020-01-01 12:00 CST", "2020-01-01 19:00:00+01"},
	} {
		s := DefaultSettings()
		s.Location, _ = LoadZone(c.zone)
		d, err := ParseText(TimestampTZ, c.text, s)
		require.NoError(t, err)
		require.Equal(t, c.want, TextOf(TimestampTZ, d, s), c.zone)
	}
}
