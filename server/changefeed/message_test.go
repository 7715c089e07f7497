package changefeed

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
)

// FuzzTimestamp checks that only the texts of timestamps are accepted as such.
func FuzzTimestamp(f *testing.F) {
	ts := hlc.FromMicros(1_800_000_000_123_456).Next()
	parsed, ok := parseTimestamp("1800000000123456000.0000000001")
	require.True(f, ok)
	require.Equal(f, ts, parsed)
	f.Add(formatTimestamp(ts))
	f.Add("-10s")
	f.Fuzz(func(t *testing.T, text string) {
		if ts, ok := parseTimestamp(text); ok {
			require.Equal(t, text, formatTimestamp(ts))
			require.NotZero(t, ts)
		}
	})
}
