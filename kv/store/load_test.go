package store

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/placement"
)

// TestIdleRangesAreMerged checks that the boundaries that stores have made disappear, and that those of operators stay.
func TestIdleRangesAreMerged(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.Placement.NoBalance, cfg.Placement.Cooldown, cfg.Placement.IdleTime = false, time.Hour, 100*time.Millisecond
		cfg.Placement.MinLoad = 1e6 // all ranges are idle
		cfg.ScanInterval = 100 * time.Millisecond
	})
	c.eventually("three replicas", func() bool { return c.converged(3) })
	c.split(tkey(20))
	_, pinned := c.split(tkey(40))
	// The range at 40 is a store's at first. An operator then splits at the same key, before the range has been idle for long.
	n, _ := c.leaderOf(tkey(40))
	h := n.store.table.get(pinned.RangeID)
	h.meter.busyAt.Store(time.Now().Add(time.Hour).UnixMicro())
	require.NoError(t, n.store.setAutomatic(t.Context(), pinned.RangeID, true))
	c.split(tkey(40))
	automatic, err := liveness.IsAutomatic(t.Context(), n.sender, pinned.RangeID)
	require.NoError(t, err)
	require.False(t, automatic)
	h.meter.busyAt.Store(0)

	for _, at := range []int{10, 30, 50, 60} {
		c.eventually("split", func() bool {
			n, d := c.leaderOf(tkey(at))
			left, _, _ := n.store.split(t.Context(), d.RangeID, tkey(at), true)
			return left != nil
		})
	}
	var starts []keys.Key
	c.eventually("merges", func() bool {
		starts = nil
		for _, d := range c.directory()[1:] {
			starts = append(starts, d.Start)
		}
		return len(starts) == 3 && c.converged(3)
	})
	require.Equal(t, []keys.Key{keys.SystemEnd, tkey(20), tkey(40)}, starts)
}

// TestOffers checks that a store counts the leases that it expects, so that two stores cannot both rely on its old figure.
func TestOffers(t *testing.T) {
	s := newCluster(t, 1).nodes[0].store
	refused := func(id keys.RangeID, limit placement.Limit) bool {
		reply, err := s.Admin(context.Background(), &AdminRequest{Verb: VerbOffer, Range: id, Offer: &Offer{Lease: true, Load: 1000, Limit: limit}})
		require.NoError(t, err)
		return reply.Refused
	}
	require.False(t, refused(7, placement.Limit{Load: 900}))
	require.False(t, refused(7, placement.Limit{Load: 900}), "the same offer again")
	require.True(t, refused(8, placement.Limit{Load: 900}))
	// The store has two ranges, and expects a third.
	require.True(t, refused(8, placement.Limit{Ranges: 3}))
	require.True(t, refused(8, placement.Limit{Leases: 3}))
	require.False(t, refused(8, placement.Limit{Ranges: 4}))
}

// TestMeter checks the average of a load, and that a burst does not count as steady.
func TestMeter(t *testing.T) {
	var m meter
	m.rate.at = time.Unix(0, 0)
	second := func(work time.Duration) {
		m.nanos.Add(int64(work))
		m.update(m.rate.at.Add(time.Second), 2)
	}
	for range 3 {
		second(10 * time.Millisecond)
	}
	require.InDelta(t, 10, m.rate.load, 0.01)
	require.Equal(t, 3*time.Second, m.rate.steady)
	second(time.Second)
	second(10 * time.Millisecond)
	require.Zero(t, m.rate.steady)
	for range 150 {
		second(0)
	}
	require.Less(t, m.rate.load, negligibleLoad)
}

func TestBounds(t *testing.T) {
	for _, c := range []struct {
		ops         []kv.Op
		first, last int
	}{
		{[]kv.Op{{Kind: kv.OpGet, Key: tkey(5)}, {Kind: kv.OpGet, Key: tkey(3)}}, 3, 5},
		{[]kv.Op{{Kind: kv.OpScan, Key: tkey(1), EndKey: tkey(9), Resume: tkey(4)}}, 1, 4},
		{[]kv.Op{{Kind: kv.OpScan, Key: tkey(1), EndKey: tkey(9), Resume: tkey(4), Reverse: true}}, 4, 9},
		{[]kv.Op{{Kind: kv.OpEndTxn, Key: tkey(5), End: &kv.EndTxn{OnePhase: true, Reads: []keys.Span{{Start: tkey(8)}}}}}, 5, 8},
	} {
		first, last := bounds(&kv.Batch{Ops: c.ops})
		require.Equal(t, []keys.Key{tkey(c.first), tkey(c.last)}, []keys.Key{first, last})
	}
}

// TestSoleUser checks which gateway counts as the sole user after some seconds. Each digit is a batch of 1 ms from that node.
func TestSoleUser(t *testing.T) {
	for _, c := range []struct {
		name    string
		seconds []string
		want    keys.NodeID
	}{
		{"one burst", []string{"2222"}, 0},
		{"two seconds", []string{"2222", "2222"}, 2},
		{"too little load", []string{"2", "2"}, 0},
		{"a pause", []string{"2222", "2222", "", "2222"}, 0},
		{"a rare other gateway", []string{"122222222222", "222222222221"}, 2},
		{"two gateways", []string{"1222222", "1222222"}, 0},
		{"one after the other", []string{"1111", "1111", "2222"}, 0},
		{"a new user", []string{"1111", "1111", "2222", "2222"}, 2},
	} {
		var m meter
		m.rate.at = time.Unix(0, 0)
		for _, second := range c.seconds {
			for _, digit := range second {
				m.vote(keys.NodeID(digit-'0'), time.Millisecond)
				m.nanos.Add(int64(time.Millisecond))
			}
			m.update(m.rate.at.Add(time.Second), 2)
		}
		require.Equal(t, c.want, m.rate.soleUser(), c.name)
	}
}
