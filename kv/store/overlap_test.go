package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/raftgroup"
)

// A store that has missed splits needs a Raft snapshot of the left range before it can accept those of the right ranges. These
// must not keep it from receiving the left one.
func TestSnapshotsAfterMissedSplits(t *testing.T) {
	c := newRealCluster(t, 3, func(cfg *Config) { cfg.Raft.SnapshotReceives = 1 })
	require.NoError(t, c.nodes[0].put(0, "first"))
	c.eventually("three replicas", func() bool { return c.converged(3) })
	behind := c.nodes[2]
	behind.stop()
	for i := 10; i < 100; i += 10 {
		require.NoError(t, c.nodes[0].put(i, "missed"))
		c.split(tkey(i))
	}
	c.truncateLogs(behind)
	behind.restart()
	c.eventually("the store has caught up", func() bool { return c.converged(3) })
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
	require.NoError(t, s.destroyLocked(right.RangeID, s.table.get(right.RangeID), ^keys.ReplicaID(0), false))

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

// A store can miss a merge after it has frozen the right side, and then a split of the merged range.
func TestMissedMergeAndSplit(t *testing.T) {
	for _, splitAt := range []int{10, 30, 50} {
		for _, bySnapshot := range []bool{false, true} {
			t.Run(fmt.Sprintf("split at %d, by snapshot %t", splitAt, bySnapshot), func(t *testing.T) {
				t.Parallel()
				missMergeAndSplit(t, splitAt, bySnapshot)
			})
		}
	}
}

func missMergeAndSplit(t *testing.T, splitAt int, bySnapshot bool) {
	ctx := t.Context()
	c := newRealCluster(t, 3)
	for i := 0; i < 70; i += 20 {
		require.NoError(t, c.nodes[0].put(i, "old"))
	}
	c.eventually("three replicas", func() bool { return c.converged(3) })
	left, right := c.split(tkey(30))
	c.eventually("split everywhere", func() bool { return c.converged(3) })
	leader, merge := c.freeze(left, right)
	behind := c.nodes[(slices.Index(c.nodes, leader)+2)%3]
	behind.stop()
	require.NoError(t, merge())
	leader.store.endMerge(leader.store.table.get(left.RangeID))
	_, split := c.split(tkey(splitAt))
	require.NoError(t, leader.put(60, "new"))
	if bySnapshot {
		c.truncateLogs(behind)
	}

	// Until the left replica has caught up, it needs the frozen one.
	behind.openEngine()
	behind.open()
	_, err := behind.store.reserveSnapshot(raftgroup.SnapshotMeta{Group: split.RangeID, Data: split.Encode(nil)})
	require.ErrorContains(t, err, "overlaps")
	behind.store.cluster.Store(&Cluster{Sender: leader.sender, Peers: wire{leader}})
	_, err = behind.store.processRemove(ctx, right.RangeID, behind.store.table.get(right.RangeID))
	require.NoError(t, err)
	require.NotNil(t, behind.store.Replica(right.RangeID))
	behind.stop()

	behind.restart()
	c.eventually("the store has caught up", func() bool { return c.converged(3) })
	require.Zero(t, behind.store.Metrics().FailedReplicas.Load())
	behind.crash(rand.New(rand.NewPCG(1, 2)))
	behind.restart()
	require.Nil(t, behind.store.Replica(right.RangeID))
	c.eventually("the store has restarted", func() bool { return c.converged(3) })
	for _, d := range c.directory() {
		n, _ := c.leaderOf(d.Start)
		bad, _, err := n.store.AdminCheck(ctx, d.RangeID)
		require.NoError(t, err)
		require.Empty(t, bad)
	}
}

// truncateLogs makes a stopped store need Raft snapshots.
func (c *cluster) truncateLogs(stopped *node) {
	for _, n := range c.live() {
		c.eventually("the store is missed", func() bool { return !n.store.host.Liveness().StoreAlive(stopped.id.Store) })
		require.NoError(c.t, n.store.host.TruncateLog(true))
	}
}

// A store can miss the removal of its replica, and find the next one in the range directory.
func TestTombstonePermitsTheNextReplica(t *testing.T) {
	c := newCluster(t, 1)
	_, right := c.split(tkey(10))
	s := c.nodes[0].store
	now := *right
	now.Replicas = []kv.ReplicaDescriptor{{Node: s.id.Node, Store: s.id.Store, Replica: 5}}
	now.NextReplicaID, now.Generation = 6, right.Generation+2
	require.NoError(t, s.publish(t.Context(), &now))
	_, err := s.processRemove(t.Context(), right.RangeID, s.table.get(right.RangeID))
	require.NoError(t, err)
	least, err := replica.Tombstone(s.cfg.Engine, right.RangeID)
	require.NoError(t, err)
	require.EqualValues(t, 5, least)
}

// A crash can come between the tombstone of a replica and the removal of its log.
func TestOrphanedLogIsRemoved(t *testing.T) {
	c := newRealCluster(t, 1)
	n := c.nodes[0]
	_, right := c.split(tkey(10))
	h := n.store.table.get(right.RangeID)
	h.stop()
	require.NoError(t, h.r.Destroy(0, false))
	require.NoError(t, n.eng.Flush())
	require.Contains(t, n.store.host.Logged(), right.RangeID)
	n.crash(rand.New(rand.NewPCG(1, 2)))
	n.restart()
	require.NotContains(t, n.store.host.Logged(), right.RangeID)
}
