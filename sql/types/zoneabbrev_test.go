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
		{"Asia/Jakarta", "01/02/2020 12:00 WIB", "2020-01-02 12:00:00+07"}, // not among the default abbreviations
		{"Asia/Kolkata", "2020-01-01 10:00 HMT", "2020-01-01 09:36:40+05:30"},
		{"Europe/Berlin", "2020-01-01 12:00 CST", "2020-01-01 19:00:00+01"},
	} {
		s := DefaultSettings()
		s.Location, _ = LoadZone(c.zone)
		d, err := ParseText(TimestampTZ, c.text, s)
		require.NoError(t, err)
		require.Equal(t, c.want, TextOf(TimestampTZ, d, s), c.zone)
	}
}

// TestPrintedAbbrevsAreRead checks that a session reads the abbreviations that it prints.
func TestPrintedAbbrevsAreRead(t *testing.T) {
	for _, zone := range []string{"Africa/Maputo", "America/Adak", "Asia/Jayapura", "Asia/Makassar", "Europe/Lisbon", "Pacific/Pago_Pago", "XYZ3"} {
		s := DefaultSettings()
		s.Location, _ = LoadZone(zone)
		s.DateStyle = DateStyleSQL
		for _, text := range []string{"2020-01-15 12:00Z", "2020-07-15 12:00Z", "1850-01-15 12:00Z"} {
			want, err := ParseText(TimestampTZ, text, s)
			require.NoError(t, err)
			got, err := ParseText(TimestampTZ, TextOf(TimestampTZ, want, s), s)
			require.NoError(t, err, zone)
			require.Equal(t, want, got, zone)
		}
	}
}
