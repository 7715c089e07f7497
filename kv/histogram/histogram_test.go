package histogram

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDurations(t *testing.T) {
	require.True(t, slices.IsSorted(durationBounds[:]))
	var h Durations
	for _, d := range []time.Duration{120 * time.Microsecond, time.Millisecond, time.Hour} {
		h.Observe(d)
	}
	count, sum, cumulative := h.Load()
	require.EqualValues(t, 3, count)
	require.InDelta(t, 3600.00112, sum, 1e-6)
	require.EqualValues(t, 0, cumulative[100e-6])
	require.EqualValues(t, 1, cumulative[150e-6])
	require.EqualValues(t, 2, cumulative[1e-3], "a bound belongs to its bucket")
	require.EqualValues(t, 2, cumulative[100])
}

func TestCounts(t *testing.T) {
	var h Counts
	for _, n := range []int64{1, 3, 5000} {
		h.Observe(n)
	}
	count, sum, cumulative := h.Load()
	require.EqualValues(t, 3, count)
	require.EqualValues(t, 5004, sum)
	require.EqualValues(t, 2, cumulative[4])
}
