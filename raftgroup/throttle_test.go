package raftgroup

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestThrottle runs a Raft snapshot on a disk that can take it only up to some rate without delaying proposals.
func TestThrottle(t *testing.T) {
	const mb, period = 1 << 20, 200 * time.Millisecond
	for _, c := range []struct {
		name             string
		spare, low, high int64 // in MB/s
	}{{"idle disk", 1000, 120, 128}, {"busy disk", 40, 24, 40}, {"saturated disk", 0, 8, 12}} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				th := &throttle{rateMax: 128 * mb, steps: firstSteps}
				for range 100 {
					th.proposals.note(2 * time.Millisecond)
					th.adjust(0)
				}
				var total int64
				began := time.Now()
				for time.Since(began) < 30*time.Second {
					var sent int64
					for at := time.Now(); time.Since(at) < period; sent += snapshotChunk {
						require.NoError(t, th.pace(t.Context(), snapshotsOut, snapshotChunk, false))
					}
					total += sent
					overload := max(0, sent*int64(time.Second/period)/mb-c.spare)
					th.proposals.note(2*time.Millisecond + time.Duration(overload)*time.Millisecond)
					th.adjust(0)
				}
				rate := total / mb / int64(time.Since(began).Seconds())
				require.GreaterOrEqual(t, rate, c.low)
				require.LessOrEqual(t, rate, c.high)
			})
		})
	}
}

// behindCluster returns a cluster in which the store late has missed 8 MB. The leader sends old entries at 1 MB/s at most.
func behindCluster(t *testing.T) (c *testCluster, leader, other, late *testStore, want []string) {
	c = newTestCluster(t, 3, 3)
	leader = c.leader()
	other, late = c.stores[leader.id%3], c.stores[(leader.id+1)%3]
	leader.host.throttle.mu.Lock()
	leader.host.throttle.rateMax = 1 << 20
	leader.host.throttle.mu.Unlock()
	c.net.Isolate(late.id)
	time.Sleep(time.Second)
	for range 128 {
		want = append(want, strings.Repeat("x", 64<<10))
		c.propose(leader, want[0])
	}
	time.Sleep(time.Second)
	require.True(t, leader.group().Status().Asleep, "the leader waits for a store that does not answer")
	require.True(t, late.group().Status().Asleep, "a replica without a quorum campaigns")
	c.net.Heal()
	time.Sleep(2 * time.Second)
	require.NotEmpty(t, late.m.list())
	require.Less(t, len(late.m.list()), len(want)/2)
	return c, leader, other, late, want
}

func TestCatchUpIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, _, late, want := behindCluster(t)
		time.Sleep(30 * time.Second)
		require.Len(t, late.m.list(), len(want))
	})
}

// TestCatchUpForQuorum makes the quorum depend on the replica that is behind. It must catch up at once.
func TestCatchUpForQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, leader, other, _, _ := behindCluster(t)
		c.net.Isolate(other.id)
		began := time.Now()
		c.propose(leader, "needs the late replica")
		require.Less(t, time.Since(began), time.Second)
	})
}
