package store

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/raftgroup"
)

// A store that has missed splits needs a Raft snapshot of the left range before it can accept those of the right ranges. These
// must not keep it from receiving the left one.
func TestSnapshotsAfterMissedSplits(t *testing.T) {
	c := newRealCluster(t, 3, func(cfg *Config) { cfg.Raft.SnapshotReceives = 1 })
	require.NoError(t, c.nodes[0].put(0, "first"))
	c.eventually("three replicas", func() bool { return c.settled(3) })
	behind := c.nodes[2]
	behind.stop()
	for i := 10; i < 100; i += 10 {
		require.NoError(t, c.nodes[0].put(i, "missed"))
		c.split(tkey(i))
	}
	for _, n := range c.live() {
		c.eventually("the store is missed", func() bool { return !n.store.host.StoreAlive(behind.id.Store) })
		require.NoError(t, n.store.host.TruncateLog(true))
	}
	behind.restart()
	c.eventually("the store has caught up", func() bool { return c.settled(3) })
	require.Zero(t, behind.store.Metrics().FailedReplicas.Load())
}

// Two ranges that a store does not have yet can overlap, if one snapshot was made before a split and the other after it.
func TestOverlappingSnapshotsExcludeEachOther(t *testing.T) {
	c := newCluster(t, 1)
	_, right := c.split(tkey(10))
	s := c.nodes[0].store
	reserve := func(id keys.RangeID, start, end int) (func(), error) {
		d := kv.RangeDescriptor{RangeID: id, Start: tkey(start), End: tkey(end), Generation: 100}
		return s.reserveSnapshot(raftgroup.SnapshotMeta{Group: id, Data: d.Encode(nil)})
	}
	_, err := reserve(100, 10, 30)
	require.ErrorContains(t, err, "overlaps "+right.RangeID.String())
	require.NoError(t, s.destroy(s.table.get(right.RangeID), ^keys.ReplicaID(0), false))

	release, err := reserve(100, 10, 30)
	require.NoError(t, err)
	_, err = reserve(101, 20, 30)
	require.ErrorContains(t, err, "overlaps r100")
	_, err = reserve(102, 30, 40)
	require.NoError(t, err)
	release()
	_, err = reserve(101, 20, 30)
	require.NoError(t, err)
}
