package storeliveness

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/raftgroup/health"
)

// starve lets the time d pass while store 1 does not run. Then the store continues.
func (w *world) starve(d time.Duration) {
	s := w.stores[1]
	m := s.m
	s.m = nil
	w.run(d)
	s.m = m
}

func TestPatience(t *testing.T) {
	for _, c := range []struct {
		name string
		// before is an earlier pause of store 1. Store 2 must withdraw its support in the second pause after the time want.
		before, want time.Duration
		disconnect   bool
	}{
		{"punctual", 0, duration, false},
		{"late before", duration / 5, 8 * duration / 5, false},
		{"very late before", 3 * duration / 5, 2 * duration, false},
		{"reports a pause that has ended the support", 2 * duration, 2 * duration, false},
		{"late before, then dead", 3 * duration / 5, duration, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(2)
			w.start(t, 1, duration)
			other := w.start(t, 2, duration)
			w.run(3 * duration)
			w.starve(c.before)
			w.run(3 * duration)
			if c.disconnect {
				other.Disconnected(1)
			}
			w.starve(c.want - duration/5)
			require.False(t, other.Silent(1))
			w.starve(2 * duration / 5)
			require.True(t, other.Silent(1))
		})
	}
}

func TestPatienceEnds(t *testing.T) {
	w := newWorld(2)
	w.start(t, 1, duration)
	other := w.start(t, 2, duration)
	w.run(3 * duration)
	w.starve(3 * duration / 5)
	w.run(4 * lateMemory)
	w.starve(6 * duration / 5)
	require.True(t, other.Silent(1))
}

// TestExpiredHeartbeatsGainNoTime delays the heartbeats of store 1 until they have expired, as a congested link does. They give store 1
// no lease, so they must not prevent the election of other leaders.
func TestExpiredHeartbeatsGainNoTime(t *testing.T) {
	w := newWorld(2)
	w.start(t, 1, duration)
	other := w.start(t, 2, duration)
	w.run(3 * duration)
	w.starve(3 * duration / 5)
	w.run(3 * duration)
	w.stores[1].m.Beat()
	heartbeat := w.queue[0].m
	w.deliver()
	w.starve(8 * duration / 5)
	other.Receive(1, &heartbeat)
	require.False(t, other.Silent(1))
	w.starve(3 * duration / 5)
	require.True(t, other.Silent(1))
}

// TestLongPauseCausesNoPatience checks that the fail-over after a long pause is as fast as the first.
func TestLongPauseCausesNoPatience(t *testing.T) {
	w := newWorld(2)
	w.start(t, 1, duration)
	other := w.start(t, 2, duration)
	for range 2 {
		w.run(3 * duration)
		w.starve(6 * duration / 5)
		require.True(t, other.Silent(1))
		w.starve(2 * duration)
	}
}

func TestReportRoundTrip(t *testing.T) {
	report := health.Report{DiskDelay: time.Second, Pause: 3 * time.Millisecond, Backlog: time.Minute, Shortest: time.Millisecond, Suspects: []keys.StoreID{2, 5}}
	report.Doubted = []keys.StoreID{7}
	sent := Message{Kind: Impaired, Sent: 7, Report: &report, Payload: []byte("x")}
	var received Message
	require.NoError(t, received.Decode(sent.AppendTo(nil)))
	require.Equal(t, sent, received)
}
