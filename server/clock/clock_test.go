package clock

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
)

// TestRestartKeepsTime checks that a restart after a crash waits until the stored bound has passed. So the clock is never ahead,
// however often the node is killed. If the machine's clock was set back, the node's clock must be above the bound at once.
func TestRestartKeepsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		restart := func(bound hlc.Timestamp) (*hlc.Clock, time.Duration) {
			k := &Keeper{Clock: hlc.NewClock(hlc.WallSource, 0), Log: slog.New(slog.DiscardHandler)}
			began := time.Now()
			require.NoError(t, k.passClockBound(t.Context(), bound))
			require.Greater(t, k.Clock.Now(), bound)
			return k.Clock, time.Since(began)
		}
		for range 10 {
			clock, took := restart(hlc.FromMicros(hlc.WallSource()).Add(boundAhead))
			require.LessOrEqual(t, took, boundAhead)
			require.LessOrEqual(t, clock.Peek().Micros(), hlc.WallSource())
		}
		clock, took := restart(hlc.FromMicros(hlc.WallSource()).Add(time.Hour))
		require.Zero(t, took)
		require.Greater(t, clock.Peek().Micros(), hlc.WallSource())
	})
}

// TestUnreadableClockFile checks that only a missing file means a new store.
func TestUnreadableClockFile(t *testing.T) {
	bound, err := readClockFile(vfs.NewMem(), "")
	require.NoError(t, err)
	require.Zero(t, bound)
	_, err = readClockFile(errorfs.Wrap(vfs.NewMem(), errorfs.ErrInjected), "")
	require.ErrorIs(t, err, errorfs.ErrInjected)
}
