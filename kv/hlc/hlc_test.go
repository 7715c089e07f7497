package hlc

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimestamp(t *testing.T) {
	now := time.Date(2030, 5, 6, 7, 8, 9, 123456000, time.UTC)
	ts := FromTime(now)
	if !ts.Time().Equal(now) || ts.Logical() != 0 {
		t.Errorf("%s is not %s", ts, now)
	}
	if got := ts.Next().Next().String(); got != "1904281689.123456,2" {
		t.Error(got)
	}
	if ts.Next().Prev() != ts || !(ts < ts.Next()) {
		t.Error("Next and Prev")
	}
	if d := ts.Add(1500 * time.Microsecond).Sub(ts); d != 1500*time.Microsecond {
		t.Error(d)
	}
	if d := ts.Add(-time.Hour).Sub(ts); d != -time.Hour {
		t.Error(d)
	}
}

// TestClockFollowsAndNeverRepeats checks that the clock continues if physical time stands still or goes back.
func TestClockFollowsAndNeverRepeats(t *testing.T) {
	phys := int64(100)
	c := NewClock(func() int64 { return phys }, time.Millisecond)
	a := c.Now()
	b := c.Now()
	if a != FromMicros(100) || b != a+1 {
		t.Errorf("%s, %s", a, b)
	}
	phys = 50
	if d := c.Now(); d != b+1 {
		t.Error(d)
	}
	phys = 200
	if d := c.Now(); d != FromMicros(200) {
		t.Error(d)
	}
	c.Update(FromMicros(300))
	if d := c.Now(); d != FromMicros(300)+1 {
		t.Error(d)
	}
	c.Update(FromMicros(10))
	if d := c.Peek(); d != FromMicros(300)+1 {
		t.Error(d)
	}
	if c.MaxOffset() != time.Millisecond || c.Physical() != 200 {
		t.Error("accessors")
	}
}

func TestClockConcurrent(t *testing.T) {
	c := NewClock(func() int64 { return 1 }, 0)
	var mu sync.Mutex
	seen := map[Timestamp]bool{}
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			var mine []Timestamp
			for range 2000 {
				mine = append(mine, c.Now())
			}
			mu.Lock()
			defer mu.Unlock()
			for i, ts := range mine {
				if seen[ts] || i > 0 && ts <= mine[i-1] {
					t.Errorf("%s was issued before", ts)
				}
				seen[ts] = true
			}
		})
	}
	wg.Wait()
}

func BenchmarkNow(b *testing.B) {
	c := NewClock(WallSource, 0)
	for b.Loop() {
		c.Now()
	}
}

func TestAgeWithinAfterSourceIsSetBack(t *testing.T) {
	wall := 2 * time.Hour
	c := NewClock(func() int64 { return wall.Microseconds() }, 0)
	require.Equal(t, time.Minute, c.AgeWithin(time.Minute))
	wall -= time.Hour
	commit := c.Now()
	require.Negative(t, c.AgeWithin(time.Minute))
	wall += time.Hour + time.Second
	age := c.AgeWithin(time.Minute)
	require.InDelta(t, time.Second, age, float64(time.Millisecond))
	require.Greater(t, FromMicros(wall.Microseconds()).Add(-age), commit)
	wall += time.Hour
	require.Equal(t, time.Minute, c.AgeWithin(time.Minute))
}

// handMachine has clocks that move only when a test sets them.
type handMachine struct{ wall, monotonic time.Duration }

func (m *handMachine) Wall() time.Duration                  { return m.wall }
func (m *handMachine) Now() (wall, monotonic time.Duration) { return m.wall, m.monotonic }
func (m *handMachine) Nap(time.Duration) bool               { return false }

// TestAgeWithinAfterIdleStep sets the clock back by less than the node has been idle or down. A commit is then older than it looks.
func TestAgeWithinAfterIdleStep(t *testing.T) {
	for _, name := range []string{"idle", "down", "after a step forward"} {
		m := &handMachine{wall: 24 * time.Hour, monotonic: time.Second}
		pass := func(d time.Duration) { m.wall, m.monotonic = m.wall+d, m.monotonic+d }
		start := func() *Clock {
			c := NewNodeClock(m)
			c.SetAlone()
			return c
		}
		c := start()
		pass(time.Hour)
		require.Equal(t, 5*time.Second, c.AgeWithin(5*time.Second), name)
		if name == "after a step forward" {
			m.wall += 58 * time.Second
		}
		commit := c.Now()
		pass(time.Minute)
		m.wall -= 58 * time.Second
		if name == "down" {
			c = start()
		}
		require.GreaterOrEqual(t, c.Now().Add(-max(0, c.AgeWithin(5*time.Second))), commit, name)
		pass(time.Minute)
		require.Equal(t, 5*time.Second, c.AgeWithin(5*time.Second), name)
	}
}

// TestUncertainFor narrows the interval after a snapshot has got a wide one. The snapshot can still see commits until its old limit.
func TestUncertainFor(t *testing.T) {
	for name, validity := range map[string]time.Duration{"valid": Validity, "just expired": time.Millisecond} {
		m := &handMachine{wall: 24 * time.Hour, monotonic: time.Second}
		pass := func(d time.Duration) { m.wall, m.monotonic = m.wall+d, m.monotonic+d }
		c := NewNodeClock(m)
		c.Adjust(func(i *Interval) {
			i.Earliest, i.Latest, i.Expires = m.wall, m.wall+200*time.Millisecond, i.At+validity
		})
		limit := c.Latest(c.Now())
		pass(2 * time.Millisecond)
		c.Adjust(func(i *Interval) { i.Earliest, i.Latest, i.Expires = m.wall, m.wall+time.Millisecond, i.At+Validity })
		require.Less(t, c.Width(), 2*time.Millisecond, name)
		require.GreaterOrEqual(t, c.UncertainFor(), limit.Sub(c.Now()), name)

		pass(time.Second)
		require.Equal(t, c.Width(), c.UncertainFor(), name)
	}
}
