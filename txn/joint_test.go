package txn_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/txn"
)

// newJointCluster returns three ranges that permit joint commits. They have the rows a, n and x. wait is Config.OutcomeWait.
func newJointCluster(t *testing.T, wait time.Duration) *cluster {
	c := startCluster(t, txn.Config{OutcomeWait: wait}, true, "m", "t")
	for _, k := range []string{"a", "n", "x"} {
		c.put(k, "0")
	}
	return c
}

// TestJointCommitWritesOnce counts the requests and the logged bytes of a commit with claims in two ranges and a lock in a third.
func TestJointCommitWritesOnce(t *testing.T) {
	ctx, c := t.Context(), newJointCluster(t, 0)
	x, value := c.db.Begin(committed), strings.Repeat("v", 10_000)
	_, _, err := x.Get(ctx, key("x"), txn.ForUpdate)
	require.NoError(t, errors.Join(err, write(ctx, x, "a", value), write(ctx, x, "n", value)))
	claim(t, x, "b o")
	var requests atomic.Int64
	c.inject(func(_ *member, b *kv.Batch) fault {
		if has(b, kv.OpPut) || !b.Ops[0].Kind.IsWrite() {
			requests.Add(1)
		}
		return deliver
	})
	locked := c.ranges[2].group.logged.Load()
	require.NoError(t, x.Commit(ctx))
	eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
	require.EqualValues(t, 1, requests.Load())
	require.Equal(t, locked, c.ranges[2].group.logged.Load())
	for _, r := range c.ranges {
		require.Less(t, r.group.logged.Load(), int64(len(value)*5/4))
		require.Equal(t, hlc.Max, r.OldestHolder())
	}

	x = c.db.Begin(committed)
	claim(t, x, "c o")
	require.Equal(t, duplicate("o"), x.Commit(ctx))
	x.Close()
	require.Empty(t, c.now("c", "d"))
}

// TestJointCommitMoves lets a reader move the timestamp of the last part. The first part must verify its reads there.
func TestJointCommitMoves(t *testing.T) {
	for _, changed := range []bool{false, true} {
		ctx, c := t.Context(), newJointCluster(t, 0)
		x := c.db.Begin(serializable)
		_, err := all(ctx, x, "b", "p", txn.ScanOptions{})
		require.NoError(t, errors.Join(err, write(ctx, x, "a", "1"), write(ctx, x, "x", "1")))
		c.inject(func(_ *member, b *kv.Batch) fault {
			if b.Ranges != nil {
				if c.inject(nil); changed {
					c.put("o", "new")
				}
				c.now("x", "y")
			}
			return deliver
		})
		if err = x.Commit(ctx); changed {
			require.ErrorAs(t, err, new(*kv.RetryError))
			continue
		}
		require.NoError(t, err)
		require.EqualValues(t, 1, c.db.Metrics().JointCommits.Load())
		before, err := all(ctx, c.db.Begin(txn.Options{AsOf: x.CommitTimestamp().Prev()}), "a", "z", txn.ScanOptions{})
		require.NoError(t, err)
		require.Equal(t, "a=0 n=0 x=0 ", before)
	}
}

// TestJointCommitInPart loses the entry of one range, or only the answer. Then each of several parties is the first to meet the rest.
func TestJointCommitInPart(t *testing.T) {
	for lost := range 4 {
		for _, first := range []string{"coordinator", "reader", "new lease", "garbage collection"} {
			t.Run(fmt.Sprint(lost, " ", first), func(t *testing.T) {
				wait := time.Millisecond
				if first == "coordinator" {
					wait = 0
				}
				ctx, c := t.Context(), newJointCluster(t, wait)
				want := c.now("a", "z")
				if lost < len(c.ranges) {
					c.ranges[lost].group.drop.Store(true)
				} else {
					want = "a=1 b=1 o=1 x=1 "
				}
				c.inject(func(_ *member, b *kv.Batch) fault {
					if has(b, kv.OpQueryOutcome) && first != "coordinator" {
						return loseSilent
					} else if b.Ranges != nil {
						return loseAnswer
					}
					return deliver
				})
				x := c.db.Begin(committed)
				for k, v := range map[string]string{"a": "1", "b": "1", "n": "", "o": "1", "x": "1"} {
					require.NoError(t, write(ctx, x, k, v))
				}
				err := x.Commit(ctx)
				require.Equal(t, first != "coordinator", kv.IsAmbiguous(err), "%v", err)
				require.Equal(t, first == "coordinator" && lost == len(c.ranges), err == nil)
				for i, k := range []string{"a", "n", "x"} {
					switch first {
					case "new lease":
						c.newLease(k)
					case "garbage collection":
						require.NoError(t, c.ranges[i].SetGCThreshold(ctx, c.clock.Now()))
						require.Equal(t, lost < len(c.ranges), c.ranges[i].Stats().Versions == 1)
					}
				}
				require.Equal(t, lost < len(c.ranges), c.now("o", "p") == "")
				require.Equal(t, want, c.now("a", "z"))
				for _, r := range c.ranges {
					stats, err := mvcc.ComputeStats(c.engine, r.Desc().Start, r.Desc().End)
					require.NoError(t, err)
					require.Equal(t, stats, r.Stats())
				}
			})
		}
	}
}

// TestCommitsAfterIntents checks that commits need no intents on rows whose last intents are committed but not resolved.
func TestCommitsAfterIntents(t *testing.T) {
	ctx, c := t.Context(), newJointCluster(t, 0)
	first := c.db.Begin(txn.Options{NoJointCommit: true})
	require.NoError(t, errors.Join(write(ctx, first, "a", "1"), write(ctx, first, "n", ""), write(ctx, first, "x", "1"), first.Commit(ctx)))
	c.put("a", "2")
	c.put("n", "2", "x", "2")
	require.Equal(t, "a=2 n=2 x=2 ", c.now("a", "z"))
	require.EqualValues(t, 1, c.db.Metrics().ParallelCommits.Load())
	rows, err := all(ctx, c.db.Begin(txn.Options{AsOf: first.CommitTimestamp()}), "a", "z", txn.ScanOptions{})
	require.NoError(t, err)
	require.Equal(t, "a=1 x=1 ", rows)
	out, _, err := c.db.RangesOutcome(ctx, first.Handle(), [][]byte{key("a")}, true)
	require.NoError(t, err)
	require.Equal(t, txn.Committed, out)
}
