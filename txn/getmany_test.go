package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/txn"
)

const wideBytes = 512 << 10

// putWide commits 40 rows, most of them wide. It returns their keys, and an absent key after each tenth.
func putWide(c *cluster) (ks [][]byte) {
	for i := range 40 {
		k := fmt.Sprintf("k%02d", i)
		if i%7 == 3 {
			c.put(k, k)
		} else {
			c.put(k, k+strings.Repeat("x", wideBytes))
		}
		if ks = append(ks, key(k)); i%10 == 9 {
			ks = append(ks, key(k+"absent"))
		}
	}
	return ks
}

// rangeForEach returns the bounds that give each of n rows, as putWide names them, its own range.
func rangeForEach(n int) (bounds []string) {
	for i := 1; i < n; i++ {
		bounds = append(bounds, fmt.Sprintf("k%02d", i))
	}
	return bounds
}

// replyMeter is a kv.Sender that counts the replies to OpGets, and remembers the size of the largest.
type replyMeter struct {
	kv.Sender
	rounds, bytesMax int
}

func (m *replyMeter) Send(ctx context.Context, b *kv.Batch) error {
	err := m.Sender.Send(ctx, b)
	if b.Ops[0].Kind == kv.OpGet {
		size := 0
		for i := range b.Ops {
			size += len(b.Ops[i].Value)
		}
		m.rounds, m.bytesMax = m.rounds+1, max(m.bytesMax, size)
	}
	return err
}

func meteredTxn(c *cluster, opts txn.Options) (*txn.Txn, *replyMeter) {
	m := &replyMeter{Sender: c.dist}
	db := txn.NewDB(txn.Config{Sender: m, Clock: c.clock, Node: 1})
	c.t.Cleanup(func() { db.Close() })
	return db.Begin(opts), m
}

// TestGetManyOfWideRows compares GetMany with Get, and checks that no reply is much larger than a page.
func TestGetManyOfWideRows(t *testing.T) {
	ctx := t.Context()
	for _, bounds := range [][]string{nil, rangeForEach(40)} {
		c := newCluster(t, txn.Config{}, bounds...)
		ks := putWide(c)
		slices.Reverse(ks[5:20])
		ks = append(ks, ks[30])
		for _, lock := range []txn.Locking{
			{}, txn.ForUpdate, {Strength: kv.LockKeyShare, Present: true}, {Strength: kv.LockShare, Wait: kv.WaitSkipLocked},
		} {
			x, meter := meteredTxn(c, committed)
			require.NoError(t, write(ctx, x, "k25", "own"))
			require.NoError(t, x.Delete(ctx, key("k26")))
			var got [][]byte
			require.NoError(t, x.At(txn.Snapshot{}).GetMany(ctx, ks, lock, func(i int, value []byte, ts hlc.Timestamp) error {
				require.Len(t, got, i)
				require.Equal(t, value == nil || string(value) == "own", ts == 0, "%q", ks[i])
				got = append(got, value)
				return nil
			}))
			require.Less(t, meter.bytesMax, txn.DefaultPageBytes+2*wideBytes, "%+v", lock)
			require.LessOrEqual(t, meter.rounds, 6)
			for i, k := range ks {
				want, ok, err := x.Get(ctx, k, txn.Locking{})
				require.NoError(t, err)
				require.True(t, ok == (got[i] != nil) && slices.Equal(want, got[i]), "%q", k)
			}
			x.Rollback(ctx)
			x.Close()
		}
	}
}

// TestGetManyInOneRound checks that narrow rows need one round.
func TestGetManyInOneRound(t *testing.T) {
	c := newCluster(t, txn.Config{}, "k20")
	putWide(c)
	x, meter := meteredTxn(c, committed)
	defer x.Close()
	ks := [][]byte{key("k03"), key("k04"), key("k10"), key("k24")}
	require.NoError(t, x.At(txn.Snapshot{}).GetMany(t.Context(), ks, txn.Locking{}, func(int, []byte, hlc.Timestamp) error { return nil }))
	require.Equal(t, 1, meter.rounds)
}

// TestGetManyLocksFirst stops GetMany at its first value. Exactly the keys that exist must be locked, and only until the commit.
func TestGetManyLocksFirst(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "k20")
	ks := putWide(c)
	x, other := c.db.Begin(committed), c.db.Begin(committed)
	defer x.Close()
	defer other.Close()
	stop := errors.New("stop")
	require.Equal(t, stop, x.At(txn.Snapshot{}).GetMany(ctx, ks, txn.Locking{Strength: kv.LockUpdate, Present: true}, func(int, []byte, hlc.Timestamp) error { return stop }))
	for _, k := range ks {
		err := other.LockKey(ctx, k, txn.Locking{Strength: kv.LockUpdate, Wait: kv.WaitError})
		require.Equal(t, strings.HasSuffix(string(k), "absent"), err == nil, "%q: %v", k, err)
	}
	require.NoError(t, x.Commit(ctx))
	for _, k := range ks {
		require.NoError(t, other.LockKey(ctx, k, txn.ForUpdate))
	}
}

// TestGetManyWithChangeBetweenRounds changes the last row after the first round. A plain read must keep its snapshot. A locking read
// whose lock was lost must not overwrite the change without having seen it.
func TestGetManyWithChangeBetweenRounds(t *testing.T) {
	ctx := t.Context()
	for _, opts := range []txn.Options{committed, {Isolation: kv.RepeatableRead}, serializable} {
		for _, lock := range []txn.Locking{{}, txn.ForUpdate} {
			c := newCluster(t, txn.Config{}, "k20")
			ks := putWide(c)
			x := c.db.Begin(opts)
			var seen string
			err := x.At(txn.Snapshot{}).GetMany(ctx, ks[:len(ks)-1], lock, func(i int, value []byte, _ hlc.Timestamp) error {
				if i == 0 {
					c.newLease("k39")
					c.put("k39", "new")
				}
				seen = string(value[:min(len(value), 3)])
				return nil
			})
			if lock.Strength == kv.LockNone {
				require.NoError(t, err)
				require.Equal(t, "k39", seen)
			} else {
				if err == nil {
					require.NoError(t, write(ctx, x, "k39", seen+"!"))
					err = x.Commit(ctx)
				}
				require.True(t, txn.Retryable(err) || err == nil && seen == "new" && opts.Isolation != kv.RepeatableRead, "%v, %q", err, seen)
			}
			x.Close()
		}
	}
}

// slowRange is a kv.Sender that calls between after the first operation of its first batch, as if the others were for a slower range.
type slowRange struct {
	kv.Sender
	between func()
}

func (s *slowRange) Send(ctx context.Context, b *kv.Batch) error {
	between := s.between
	if s.between = nil; between == nil {
		return s.Sender.Send(ctx, b)
	}
	if err := s.Sender.Send(ctx, &kv.Batch{Header: b.Header, Ops: b.Ops[:1]}); err != nil {
		return err
	}
	between()
	return s.Sender.Send(ctx, &kv.Batch{Header: b.Header, Ops: b.Ops[1:]})
}

// TestGetManyForKeyShareIsAtomic lets a transaction change two rows after GetMany has read the first. LockKeyShare permits this. The
// second row moves the snapshot, so the result must have both changes.
func TestGetManyForKeyShareIsAtomic(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{}, "b")
	c.put("a", "old")
	c.put("b", "old")
	ks := [][]byte{key("a"), key("b")}
	sender := &slowRange{Sender: c.dist}
	db := txn.NewDB(txn.Config{Sender: sender, Clock: c.clock, Node: 1})
	defer db.Close()
	for _, level := range []kv.Isolation{kv.Serializable, kv.RepeatableRead} {
		want := fmt.Sprint("new at ", level)
		sender.between = func() {
			w := c.db.Begin(committed)
			defer w.Close()
			for _, k := range ks {
				_, _, err := w.Get(ctx, k, txn.Locking{Strength: kv.LockNoKeyUpdate})
				require.NoError(t, err)
				require.NoError(t, w.Put(ctx, k, []byte(want)))
			}
			require.NoError(t, w.Commit(ctx))
		}
		x := db.Begin(txn.Options{Isolation: level})
		var got []string
		require.NoError(t, x.At(txn.Snapshot{}).GetMany(ctx, ks, txn.Locking{Strength: kv.LockKeyShare}, func(_ int, value []byte, _ hlc.Timestamp) error {
			got = append(got, string(value))
			return nil
		}))
		require.Equal(t, []string{want, want}, got)
		require.NoError(t, x.Commit(ctx))
		x.Close()
	}
}
