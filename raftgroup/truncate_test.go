package raftgroup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestTruncationPace counts the truncations of a large log in ten minutes.
func TestTruncationPace(t *testing.T) {
	const segment = 64 << 20
	var pace truncationPace
	now, size := time.Now(), int64(3*segment)
	count := func(growth int64) (n int) {
		for range 600 {
			now, size = now.Add(time.Second), size+growth
			if pace.due(now, size, segment) {
				n++
			}
		}
		return n
	}
	require.Equal(t, 9, count(100), "at rest")
	require.Equal(t, 600, count(segment/8), "under load")
	size = segment
	require.Zero(t, count(100), "a small log")
}

// TestKeptLogIsFlushedRarely grows a log that truncations cannot shorten, as while a store is down.
func TestKeptLogIsFlushedRarely(t *testing.T) {
	const limit = 100
	var pace truncationPace
	var flushes []int64
	for size := int64(0); size < 2*limit; size++ {
		flush := pace.needsFlush(size, limit)
		if pace.truncated(size, flush); flush {
			flushes = append(flushes, size)
		}
	}
	require.Equal(t, []int64{101, 127, 153, 179}, flushes)
	pace.truncated(10, false)
	require.True(t, pace.needsFlush(limit+1, limit))
}

// TestLogWaitsForStore truncates the logs while a store is down. The store must catch up without a snapshot, also from a new leader,
// unless it has missed more than the budget.
func TestLogWaitsForStore(t *testing.T) {
	for _, k := range []struct {
		budget    int64
		newLeader bool
		snapshots int64
	}{{1 << 30, false, 0}, {1 << 30, true, 0}, {100, false, 1}} {
		c := newTestCluster(t, 3, 3)
		leader, want := c.leader(), []string{"first"}
		c.propose(leader, want[0])
		others := slices.DeleteFunc(slices.Clone(c.stores), func(s *testStore) bool { return s == leader })
		down, follower := others[0], others[1]
		c.awaitList(down, want)
		c.crash(down)
		for i := range 50 {
			want = append(want, fmt.Sprint("c", i))
			c.propose(leader, want[i+1])
		}
		for _, s := range []*testStore{leader, follower} {
			c.awaitList(s, want)
			require.Eventually(t, func() bool { return !s.host.StoreAlive(down.id) }, time.Minute, time.Millisecond)
			s.m.flush()
			require.NoError(t, s.host.truncateLog(false, k.budget))
		}
		if k.newLeader {
			c.crash(leader)
		}
		c.restart(down)
		c.awaitList(down, want)
		received := &down.host.cfg.Metrics.SnapshotsReceived
		require.Eventually(t, func() bool { return received.Load() == k.snapshots }, time.Second, time.Millisecond, "%+v", k)
	}
}
