package store

import (
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
)

func fullDisk(err error) bool {
	_, ok := errors.AsType[*kv.DiskFullError](err)
	return ok
}

// TestNearlyFullDisk checks that the reserve accepts only deletions, and that new data is accepted again once there is enough
// space.
func TestNearlyFullDisk(t *testing.T) {
	var available atomic.Int64
	available.Store(1 << 40)
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Disk = func() (int64, int64) { return 1 << 41, available.Load() }
	})
	n := c.nodes[0]
	require.NoError(t, n.put(1, "a"))
	available.Store(100 << 20)
	c.eventually("new data are refused", func() bool { return fullDisk(n.put(1, "b")) })
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpDelete, Key: tkey(1)}}}
	require.NoError(t, n.sender.Send(context.Background(), &b))
	v, err := n.get(1)
	require.NoError(t, err)
	require.Empty(t, v)
	_, d := c.leaderOf(tkey(1))
	require.Greater(t, n.store.gc.threshold(d), n.clock.Now().Add(-time.Hour), "old versions are kept")
	available.Store(1 << 40)
	c.eventually("new data are taken", func() bool { return n.put(1, "c") == nil })
}

// TestNearlyFullDiskOfAFollower checks three stores. If one disk is nearly full, writes continue and placement moves replicas. If
// two are, writes are refused, and the history is shortened.
func TestNearlyFullDiskOfAFollower(t *testing.T) {
	var full atomic.Int64
	var opened atomic.Int64
	c := newCluster(t, 3, func(cfg *Config) {
		i := opened.Add(1)
		cfg.Disk = func() (int64, int64) {
			if i <= full.Load() {
				return 1 << 41, 100 << 20
			}
			return 1 << 41, 1 << 40
		}
	})
	c.eventually("three replicas", func() bool { return c.converged(3) })
	last := c.nodes[2]
	full.Store(1)
	c.eventually("n3 knows of a nearly full disk", func() bool { return last.store.scarce.Load() != nil })
	require.NoError(t, last.put(1, "a"))
	_, d := c.leaderOf(tkey(1))
	shortened := func(n *node) bool { return n.store.gc.threshold(d) > n.clock.Now().Add(-time.Hour) }
	for _, n := range c.nodes {
		require.False(t, shortened(n), "one disk has cost the history")
	}
	full.Store(2)
	c.eventually("new data are refused", func() bool { return fullDisk(last.put(1, "b")) })
	c.eventually("the history is shortened", func() bool { return shortened(last) })
}

func TestShortage(t *testing.T) {
	for _, c := range []struct {
		shortage
		refuses, shortens bool
	}{
		{shortage{}, false, false},
		{shortage{voters: 1, full: 1}, true, true},
		{shortage{voters: 3, silent: 2}, false, false},
		{shortage{voters: 3, full: 1}, false, false},
		{shortage{voters: 3, full: 1, silent: 1}, true, false},
		{shortage{voters: 3, full: 2}, true, true},
		{shortage{voters: 5, full: 2}, false, false},
	} {
		require.Equal(t, c.refuses, c.refusesData(), "%+v", c)
		require.Equal(t, c.shortens, c.shortensHistory(), "%+v", c)
	}
}

// TestCollectionFreesTheDisk removes large values from an idle store, which has no other reason for a compaction.
func TestCollectionFreesTheDisk(t *testing.T) {
	c := newCluster(t, 1)
	n := c.nodes[0]
	value := make([]byte, 1<<20)
	for range 20 {
		_, _ = rand.Read(value) // cannot fail
		require.NoError(t, n.put(1, string(value)))
	}
	engine := n.store.cfg.Engine
	require.NoError(t, engine.Flush())
	require.Greater(t, engine.Metrics().DiskBytes, uint64(19<<20))
	_, d := c.leaderOf(tkey(1))
	reply, err := n.store.Admin(t.Context(), &AdminRequest{Verb: VerbReclaim, Range: d.RangeID, Threshold: n.clock.Now()})
	require.NoError(t, err)
	require.GreaterOrEqual(t, reply.Versions, 19)
	c.eventually("the space is free", func() bool { return engine.Metrics().DiskBytes < 3<<20 })
}
