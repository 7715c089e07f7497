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
	"github.com/spanlite/spanlite/kv/rpc"
)

// TestRestartKeepsTime checks that a restart after a crash waits until the stored bound has passed. So the clock is never ahead,
// however often the node is killed. If the machine's clock was set back, the node's clock must be above the bound at once.
func TestRestartKeepsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		restart := func(bound hlc.Timestamp) (*hlc.Clock, time.Duration) {
			k := &Keeper{Clock: hlc.NewClock(hlc.WallSource, 0), Log: slog.New(slog.DiscardHandler), MaxOffset: 250 * time.Millisecond}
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
	bound, _, err := readClockFile(vfs.NewMem(), "")
	require.NoError(t, err)
	require.Zero(t, bound)
	_, _, err = readClockFile(errorfs.Wrap(vfs.NewMem(), errorfs.ErrInjected), "")
	require.ErrorIs(t, err, errorfs.ErrInjected)
}

// TestStrayClock checks that a node stops serving if its clock differs from most others, but not if only one other clock differs.
// Old and slow measurements must not count.
func TestStrayClock(t *testing.T) {
	const now = int64(1e12)
	reading := func(offset, trip, age time.Duration) rpc.Offset {
		return rpc.Offset{Offset: offset, RoundTrip: trip, AtMicros: now - age.Microseconds()}
	}
	ms := time.Millisecond
	stray := func(readings []rpc.Offset) bool {
		c := compareClocks(readings, now, 250*ms)
		return c.refusal(250*ms) != nil
	}
	for name, c := range map[string]struct {
		readings []rpc.Offset
		stray    bool
	}{
		"alone":             {nil, false},
		"in order":          {[]rpc.Offset{reading(100*ms, ms, 0), reading(-150*ms, ms, 0)}, false},
		"behind all":        {[]rpc.Offset{reading(300*ms, ms, 0), reading(320*ms, ms, 0)}, true},
		"ahead of all":      {[]rpc.Offset{reading(-210*ms, ms, 0), reading(-220*ms, ms, 0)}, true},
		"the other strays":  {[]rpc.Offset{reading(300*ms, ms, 0), reading(5*ms, ms, 0)}, false},
		"a slow reading":    {[]rpc.Offset{reading(300*ms, 400*ms, 0)}, false},
		"an old reading":    {[]rpc.Offset{reading(300*ms, ms, time.Minute)}, false},
		"most of the fresh": {[]rpc.Offset{reading(300*ms, ms, 0), reading(0, ms, time.Minute)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.stray, stray(c.readings))
		})
	}
}
