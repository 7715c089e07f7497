package hlc

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMachine checks that the monotonic clock of this computer advances, and that calibrations do not set it back.
func TestMachine(t *testing.T) {
	m := NewMachine()
	_, first := m.Now()
	require.Positive(t, first)
	for last := first; last-first < 20*calibrationLife; {
		_, now := m.Now()
		require.Greater(t, now, last-slack)
		last = now
	}
	require.False(t, m.Nap(time.Hour))
}
