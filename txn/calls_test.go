package txn_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// sees returns the value of the key a at a snapshot.
func sees(t *testing.T, x *txn.Txn, at txn.Snapshot) string {
	value, _, err := x.At(at).Get(t.Context(), key("a"), txn.Locking{})
	require.NoError(t, err)
	return string(value)
}

func TestCallsKeepSnapshots(t *testing.T) {
	for level, want := range map[kv.Isolation]string{kv.ReadCommitted: "1 1 2 3 2 1 3 1", kv.RepeatableRead: "1 1 1 1 1 1 1 1"} {
		c := newCluster(t, txn.Config{})
		c.put("a", "1")
		x := c.db.Begin(txn.Options{Isolation: level})
		var got []string
		look := func() { got = append(got, sees(t, x, txn.Snapshot{})) }
		x.StepStatement()
		look()
		c.put("a", "2")
		outer := x.EnterCall()
		look() // a stable function
		x.StepStatement()
		look()
		c.put("a", "3")
		inner := x.EnterCall()
		x.StepStatement()
		look()
		x.LeaveCall(inner)
		look()
		x.LeaveCall(outer)
		look()

		require.NoError(t, x.Settle(t.Context(), txn.ForTimestamp))
		cursor := x.Frozen()
		x.StepStatement()
		look()
		outer = x.Resume(cursor)
		look()
		x.LeaveCall(outer)
		require.Equal(t, want, strings.Join(got, " "), "%v", level)
		x.Close()
	}
}

// TestMarkKnowsChanges runs with writes that stay in the buffer, and with writes that spill.
func TestMarkKnowsChanges(t *testing.T) {
	ctx := t.Context()
	for _, filler := range []string{"small", strings.Repeat("x", 2000)} {
		c := newCluster(t, txn.Config{BufferBytesMax: 1000})
		c.put("a", "old", "b", "old", "c", "old")
		x := c.db.Begin(committed)
		for _, k := range []string{"d", "e", "f"} {
			require.NoError(t, write(ctx, x, k, "own"))
		}
		mark := x.Mark()
		for _, w := range [][2]string{{"a", "new"}, {"b", ""}, {"d", "new"}, {"e", ""}, {"z", filler}} {
			require.NoError(t, write(ctx, x, w[0], w[1]))
		}
		mark.Share().Close()
		require.Equal(t, "old", sees(t, x, txn.Snapshot{Writes: mark}))
		for _, k := range strings.Fields("a b c d e f") {
			changed, err := mark.Changed(ctx, key(k))
			require.NoError(t, err)
			require.Equal(t, k != "c" && k != "f", changed, k)
		}
		mark.Close()
		require.False(t, x.HasMarks())
		x.Close()
	}
}

// TestLockKeepsRow changes the row a after a snapshot, in each way of committing. A lock must then find the same row.
func TestLockKeepsRow(t *testing.T) {
	ctx := t.Context()
	cases := []struct {
		name string
		// Each element of commits is a transaction. "a=1" writes, "a=" deletes, and "a>b" moves a row.
		commits []string
		want    string
	}{
		{"updated", []string{"a=1", "a=2"}, "a=2"},
		{"deleted", []string{"a="}, "a="},
		{"replaced", []string{"a= a=1"}, "a="},
		{"replaced and updated", []string{"a= a=1", "a=2"}, "a="},
		{"inserted later", []string{"a=", "a=1"}, "a="},
		{"moved", []string{"a>y a=1"}, "y=moved"},
		{"moved twice", []string{"a>y y>b", "b>z", "z=1"}, "z=1"},
		{"moved back", []string{"a>y", "y>a"}, "a=moved"},
		{"moved and deleted", []string{"a>y", "y= y=1"}, "a="},
	}
	for _, tc := range cases {
		for _, cfg := range []txn.Config{{}, {BufferBytesMax: 1}} {
			for _, bounds := range [][]string{nil, {"m"}} {
				c := newCluster(t, cfg, bounds...)
				c.put("a", "old")
				x := c.db.Begin(committed)
				x.StepStatement()
				require.Equal(t, "old", sees(t, x, txn.Snapshot{}))
				for _, steps := range tc.commits {
					commitSteps(t, c, steps)
				}
				ks, lock := [][]byte{key("a")}, txn.Locking{Strength: kv.LockUpdate, Since: x.ReadTimestamp()}
				all := func([]byte) bool { return true }
				require.NoError(t, x.At(txn.Snapshot{}).GetFollowing(ctx, ks, lock, all, func(i int, value []byte, _ hlc.Timestamp) error {
					require.Equal(t, tc.want, string(ks[i][len(key("")):])+"="+string(value), "%s, %d, %v", tc.name, cfg.BufferBytesMax, bounds)
					return nil
				}))
				x.Close()
			}
		}
	}
}

// commitSteps commits a transaction of TestLockKeepsRow.
func commitSteps(t *testing.T, c *cluster, steps string) {
	ctx, x := t.Context(), c.db.Begin(committed)
	defer x.Close()
	for step := range strings.FieldsSeq(steps) {
		if from, to, moves := strings.Cut(step, ">"); moves {
			require.NoError(t, write(ctx, x, from, ""))
			require.NoError(t, write(ctx, x, to, "moved"))
			require.NoError(t, x.Write(ctx, txn.Write{Key: txn.Departure{From: key(from), Left: x.Meta().Seq}.MoveMarker(x.Meta(), key(to)), Delete: true}))
		} else {
			k, v, _ := strings.Cut(step, "=")
			require.NoError(t, write(ctx, x, k, v))
		}
	}
	require.NoError(t, x.Commit(ctx))
}

// TestFindRowAfterSpill checks that FindRow never returns the key of another row.
func TestFindRowAfterSpill(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{BufferBytesMax: 1000})
	const moved, updated, kept = "one index a", "one index b", "one index c"
	c.put(moved, "old", updated, "old", kept, "old")
	x := c.db.Begin(committed)
	defer x.Close()
	mark := x.Mark()
	find := func(k string) keys.Key {
		found, err := x.FindRow(ctx, key(k), mark, txn.Locking{})
		require.NoError(t, err)
		return found
	}
	require.NoError(t, write(ctx, x, updated, strings.Repeat("x", 2000)))
	require.Equal(t, key(updated), find(updated))
	require.NoError(t, write(ctx, x, moved, ""))
	require.NoError(t, write(ctx, x, moved, strings.Repeat("x", 2000)))
	require.Nil(t, find(moved))
	require.Equal(t, key(kept), find(kept))
}
