package observe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestWindows runs a statement once a minute for two days. Each call is faster than the previous one.
func TestWindows(t *testing.T) {
	var r recentWork
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for left := 48 * 60; left > 0; left-- {
		now = now.Add(time.Minute)
		r.add(now, Work{Calls: 1, Max: float64(left)})
	}
	require.Equal(t, []Work{{Calls: 6, Max: 6}, {Calls: 61, Max: 61}, {Calls: 1441, Max: 1441}}, r.windows(now))
	require.Equal(t, []Work{{}, {}, {Calls: 1321, Max: 1321}}, r.windows(now.Add(2*time.Hour)))
	require.Equal(t, []int{61, 25}, []int{len(r.minutes), len(r.hours)})
}
