package txn_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

var (
	serializable = txn.Options{Isolation: kv.Serializable}
	snapshot     = txn.Options{Isolation: kv.RepeatableRead}
	committed    = txn.Options{Isolation: kv.ReadCommitted}
)

// eventually waits until background work has made cond true.
func eventually(t *testing.T, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, 10*time.Second, time.Millisecond)
}

// TestOwnWritesAndSavepoints checks that reads and scans in both directions see the transaction's own writes before anything was
// sent, and that savepoints undo them.
func TestOwnWritesAndSavepoints(t *testing.T) {
	ctx := context.Background()
	// With a tiny buffer, the same operations use intents.
	for _, bufferMax := range []int64{0, 1, 250} {
		t.Run(fmt.Sprint(bufferMax), func(t *testing.T) {
			c := newCluster(t, txn.Config{BufferBytesMax: bufferMax}, "m")
			c.put("a", "1", "b", "2", "x", "3", "y", "4")
			tx := c.db.Begin(serializable)
			check := func(want string) {
				t.Helper()
				got, err := all(ctx, tx, "a", "z", txn.ScanOptions{})
				require.NoError(t, err)
				require.Equal(t, want, got)
				words := strings.Fields(want)
				reversed := ""
				for i := len(words) - 1; i >= 0; i-- {
					reversed += words[i] + " "
				}
				got, err = all(ctx, tx, "a", "z", txn.ScanOptions{Reverse: true, MaxRows: 2})
				require.NoError(t, err)
				require.Equal(t, reversed, got)
				for _, w := range words {
					k, v, _ := strings.Cut(w, "=")
					got, err := read(ctx, tx, k)
					require.NoError(t, err)
					require.Equal(t, v, got)
				}
			}
			check("a=1 b=2 x=3 y=4 ")
			require.NoError(t, write(ctx, tx, "b", "two"))
			require.NoError(t, write(ctx, tx, "c", "3"))
			require.NoError(t, write(ctx, tx, "x", ""))
			check("a=1 b=two c=3 y=4 ")
			s1 := tx.Savepoint()
			require.NoError(t, write(ctx, tx, "b", "zwei"))
			require.NoError(t, write(ctx, tx, "c", ""))
			s2 := tx.Savepoint()
			require.NoError(t, write(ctx, tx, "x", "drei"))
			require.NoError(t, write(ctx, tx, "b", "deux"))
			check("a=1 b=deux x=drei y=4 ")
			require.NoError(t, tx.RollbackTo(ctx, s2))
			check("a=1 b=zwei y=4 ")
			require.NoError(t, write(ctx, tx, "z0", "5"))
			tx.Release(s2)
			require.NoError(t, tx.RollbackTo(ctx, s1))
			check("a=1 b=two c=3 y=4 ")
			require.NoError(t, write(ctx, tx, "a", ""))
			require.NoError(t, tx.RollbackTo(ctx, s1))
			check("a=1 b=two c=3 y=4 ")
			require.NoError(t, write(ctx, tx, "d", "6"))
			require.NoError(t, tx.Commit(ctx))
			tx.Close()
			require.Equal(t, "a=1 b=two c=3 d=6 y=4 ", c.now("a", "z"))
			eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
		})
	}
}

// TestOnePhase checks that a transaction in one range commits with one batch, without intents and without a record.
func TestOnePhase(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1")
	before := c.sent.Load()
	tx := c.db.Begin(serializable)
	v, _, err := tx.Get(ctx, key("a"), txn.ForUpdate)
	require.NoError(t, err)
	require.Equal(t, "1", string(v))
	require.NoError(t, write(ctx, tx, "a", "2"))
	require.NoError(t, write(ctx, tx, "b", "3"))
	require.NoError(t, tx.Commit(ctx))
	tx.Close()
	require.Equal(t, int64(2), c.sent.Load()-before)
	require.Equal(t, int64(2), c.db.Metrics().OnePhase.Load())
	require.Equal(t, "a=2 b=3 ", c.now("a", "z"))
}

// TestReadOnlyCommit checks that a transaction without writes sends nothing at its end, except the release of its locks.
func TestReadOnlyCommit(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1")
	tx := c.db.Begin(serializable)
	_, err := read(ctx, tx, "a")
	require.NoError(t, err)
	before := c.sent.Load()
	require.NoError(t, tx.Commit(ctx))
	require.Equal(t, before, c.sent.Load())
	tx.Close()

	tx = c.db.Begin(serializable)
	_, _, err = tx.Get(ctx, key("a"), txn.ForUpdate)
	require.NoError(t, err)
	other := c.db.Begin(committed)
	_, _, err = other.Get(ctx, key("a"), txn.Locking{Strength: kv.LockShare, Wait: kv.WaitError})
	require.ErrorAs(t, err, new(*kv.LockNotAvailableError))
	v, ok, err := other.Get(ctx, key("a"), txn.Locking{Strength: kv.LockShare, Wait: kv.WaitSkipLocked})
	require.NoError(t, err)
	require.False(t, ok, "%q", v)
	require.NoError(t, tx.Commit(ctx))
	tx.Close()
	_, ok, err = other.Get(ctx, key("a"), txn.Locking{Strength: kv.LockShare, Wait: kv.WaitError})
	require.NoError(t, err)
	require.True(t, ok)
	other.Close()
	tx = c.db.Begin(serializable)
	defer tx.Close()
	_, _, err = tx.Get(ctx, key("a"), txn.ForUpdate) // Close has released the lock
	require.NoError(t, err)

	ro := c.db.Begin(txn.Options{ReadOnly: true})
	defer ro.Close()
	require.ErrorIs(t, ro.Put(ctx, key("a"), nil), txn.ErrReadOnly)
	_, _, err = ro.Get(ctx, key("a"), txn.ForUpdate)
	require.ErrorIs(t, err, txn.ErrReadOnly)
}

// TestCommitTimestampMoves checks a transaction that has read a key which another transaction changes before the commit. It moves
// to a later timestamp if its reads are valid there. Otherwise, it must restart.
func TestCommitTimestampMoves(t *testing.T) {
	ctx := context.Background()
	for _, bounds := range [][]string{{}, {"m"}} {
		c := newCluster(t, txn.Config{}, bounds...)
		c.put("a", "1", "b", "1", "x", "1")
		for _, tc := range []struct {
			name  string
			opt   txn.Options
			other string // key that another transaction writes in between
			read  string // key that another transaction reads in between
			retry bool
		}{
			{"blind overwrite", serializable, "b", "", false},
			{"read changed, commit in its past", serializable, "a", "", false},
			{"read changed, commit pushed", serializable, "a", "b", true},
			{"write skew, snapshot", snapshot, "a", "b", false},
			{"lost update, snapshot", snapshot, "b", "", true},
			{"read committed", committed, "b", "", false},
			{"overtaken by a reader", serializable, "", "b", false},
		} {
			t.Run(fmt.Sprintf("%s/%d ranges", tc.name, len(bounds)+1), func(t *testing.T) {
				tx := c.db.Begin(tc.opt)
				defer tx.Close()
				_, err := read(ctx, tx, "a")
				require.NoError(t, err)
				_, err = read(ctx, tx, "x")
				require.NoError(t, err)
				if tc.other != "" {
					c.put(tc.other, "other")
				}
				if tc.read != "" {
					c.now(tc.read, tc.read+"0")
				}
				require.NoError(t, write(ctx, tx, "b", "mine"))
				require.NoError(t, write(ctx, tx, "y", "mine"))
				began := tx.ReadTimestamp()
				err = tx.Commit(ctx)
				if tc.retry {
					var re *kv.RetryError
					require.ErrorAs(t, err, &re)
					require.True(t, txn.Retryable(err))
					require.NoError(t, tx.Restart(ctx, err))
					require.NoError(t, write(ctx, tx, "b", "mine"))
					require.NoError(t, tx.Commit(ctx))
				} else {
					require.NoError(t, err)
				}
				require.GreaterOrEqual(t, tx.CommitTimestamp(), began)
				require.Contains(t, c.now("a", "z"), "b=mine")
			})
		}
		eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
	}
}

// TestLockingReadOfNewerVersion checks a locking read of a row that has changed since the snapshot.
func TestLockingReadOfNewerVersion(t *testing.T) {
	ctx := context.Background()
	for _, tc := range []struct {
		name     string
		opt      txn.Options
		first    string // key that is read first
		conflict bool
	}{
		{"serializable, other read holds", serializable, "b", false},
		{"serializable, the row was read", serializable, "a", true},
		{"serializable, nothing read", serializable, "", false},
		{"snapshot, something read", snapshot, "b", true},
		{"snapshot, nothing read", snapshot, "", false},
		{"read committed", committed, "a", false},
	} {
		for _, scan := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/scan=%v", tc.name, scan), func(t *testing.T) {
				c := newCluster(t, txn.Config{})
				c.put("a", "1", "b", "2")
				tx := c.db.Begin(tc.opt)
				defer tx.Close()
				if tc.first != "" {
					_, err := read(ctx, tx, tc.first)
					require.NoError(t, err)
				}
				c.put("a", "new")
				var got string
				var err error
				if scan {
					got, err = all(ctx, tx, "a", "b", txn.ScanOptions{Lock: txn.ForUpdate})
					got = strings.TrimPrefix(strings.TrimSpace(got), "a=")
				} else {
					var v []byte
					v, _, err = tx.Get(ctx, key("a"), txn.ForUpdate)
					got = string(v)
				}
				if tc.conflict {
					require.ErrorAs(t, err, new(*kv.RetryError))
					return
				}
				require.NoError(t, err)
				require.Equal(t, "new", got)
				require.NoError(t, write(ctx, tx, "a", "newer"))
				require.NoError(t, tx.Commit(ctx))
				require.Equal(t, "a=newer b=2 ", c.now("a", "z"))
			})
		}
	}
}

func TestReadCommittedStatements(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{})
	c.put("a", "1")
	for _, tc := range []struct {
		opt  txn.Options
		want string
	}{{committed, "2"}, {snapshot, "1"}, {serializable, "1"}} {
		c.put("a", "0")
		tx := c.db.Begin(tc.opt)
		c.put("a", "1")
		// The first statement takes the snapshot, not BEGIN.
		tx.StepStatement()
		v, err := read(ctx, tx, "a")
		require.NoError(t, err)
		require.Equal(t, "1", v)
		c.put("a", "2")
		v, err = read(ctx, tx, "a")
		require.NoError(t, err)
		require.Equal(t, "1", v)
		tx.StepStatement()
		v, err = read(ctx, tx, "a")
		require.NoError(t, err)
		require.Equal(t, tc.want, v)
		tx.Close()
	}
	// Read as of a time in the past.
	tx := c.db.Begin(serializable)
	then := tx.ReadTimestamp()
	tx.Close()
	c.put("a", "3")
	tx = c.db.Begin(txn.Options{AsOf: then})
	v, err := read(ctx, tx, "a")
	require.NoError(t, err)
	require.Equal(t, "2", v)
	tx.StepStatement()
	require.Equal(t, then, tx.ReadTimestamp())
	tx.Close()
}

// TestLostLocks checks a lock that was lost with its lease. At every isolation level, the commit must notice that the row has
// changed, whether the transaction has written the row or only locked it (I13).
func TestLostLocks(t *testing.T) {
	ctx := context.Background()
	for _, opt := range []txn.Options{serializable, snapshot, committed} {
		for _, ranges := range []int{1, 2, 3} {
			for _, written := range []bool{false, true} {
				for _, changed := range []bool{false, true} {
					t.Run(fmt.Sprintf("%v/%d/written=%v/changed=%v", opt.Isolation, ranges, written, changed), func(t *testing.T) {
						c := newCluster(t, txn.Config{}, "m")
						locked := "c"
						c.put("a", "1", locked, "1")
						tx := c.db.Begin(opt)
						defer tx.Close()
						_, _, err := tx.Get(ctx, key(locked), txn.ForUpdate)
						require.NoError(t, err)
						c.newLease(locked)
						if changed {
							c.put(locked, "stolen")
						}
						if written {
							require.NoError(t, write(ctx, tx, locked, "mine"))
						}
						if ranges == 3 { // a one-phase commit with a lock in another range
							require.NoError(t, write(ctx, tx, "y", "mine"))
						} else {
							require.NoError(t, write(ctx, tx, "a", "mine"))
						}
						if ranges == 2 {
							require.NoError(t, write(ctx, tx, "y", "mine"))
						}
						err = tx.Commit(ctx)
						if !changed {
							require.NoError(t, err)
							return
						}
						if opt.Isolation == kv.Serializable && !written && err == nil {
							// The reads are valid at the commit timestamp, which is before the other transaction's write.
							require.Less(t, tx.CommitTimestamp(), c.clock.Now())
							return
						}
						var re *kv.RetryError
						require.ErrorAs(t, err, &re)
						// The lost lock does not affect the second attempt.
						require.NoError(t, tx.Restart(ctx, err))
						_, _, err = tx.Get(ctx, key(locked), txn.ForUpdate)
						require.NoError(t, err)
						require.NoError(t, write(ctx, tx, "a", "again"))
						require.NoError(t, tx.Commit(ctx))
						require.Contains(t, c.now("a", "z"), "a=again "+locked+"=stolen ")
					})
				}
			}
		}
	}
}

// TestLockLostAfterVerification checks a lock on a row that is not written. It is lost between its verification and the commit,
// and another transaction then locks the row. Only one of the two transactions may commit.
func TestLockLostAfterVerification(t *testing.T) {
	ctx := context.Background()
	for _, opt := range []txn.Options{snapshot, committed} {
		for _, written := range [][]string{{"a"}, {"a", "h"}} { // one-phase commit, and commit in two ranges
			t.Run(fmt.Sprintf("%v/%v", opt.Isolation, written), func(t *testing.T) {
				c := newCluster(t, txn.Config{}, "f", "m")
				c.put("a", "1", "x", "1")
				x := c.ranges[2]
				l := x.group.Lease()
				l.Until = c.clock.Now().Add(100 * time.Millisecond)
				x.group.setLease(l)
				first, second := c.db.Begin(opt), c.db.Begin(committed)
				defer first.Close()
				defer second.Close()
				_, _, err := first.Get(ctx, key("x"), txn.ForUpdate)
				require.NoError(t, err)
				for _, k := range written {
					require.NoError(t, write(ctx, first, k, "2"))
				}
				var once atomic.Bool
				c.inject(func(r *member, b *kv.Batch) fault {
					if b.Txn == nil || b.Txn.ID != first.ID() || !r.Desc().Contains(key("a")) || !has(b, kv.OpEndTxn) || once.Swap(true) {
						return deliver
					}
					for c.clock.Now() <= l.Until {
						time.Sleep(time.Millisecond)
					}
					l.Until = hlc.Max
					x.group.setLease(l)
					c.newLease("x")
					second.StepStatement()
					_, _, err := second.Get(ctx, key("x"), txn.ForUpdate)
					require.NoError(t, err)
					v, err := read(ctx, second, "a")
					require.NoError(t, err)
					require.Equal(t, "1", v)
					require.NoError(t, write(ctx, second, "b", "2"))
					require.NoError(t, second.Commit(ctx))
					return deliver
				})
				err = first.Commit(ctx)
				require.True(t, once.Load())
				var re *kv.RetryError
				require.ErrorAs(t, err, &re)
				require.Equal(t, kv.RetryLockLost, re.Reason)
			})
		}
	}
}

// TestMoveUpOnLockedRows checks which reads are verified when a transaction moves to a later timestamp. A row that it has locked
// and will write need not be verified, because the write finds out whether the lock was lost. Other reads are verified.
func TestMoveUpOnLockedRows(t *testing.T) {
	ctx := context.Background()
	for _, ranges := range []int{1, 2} {
		for _, tc := range []struct {
			name      string
			plain     bool // b was read without a lock
			savepoint bool // a savepoint could undo the write of a
			stolen    bool // the lock on a is lost and a changes before the move
			asked     bool
		}{
			{name: "locked"},
			{name: "also read", plain: true, asked: true},
			{name: "savepoint", savepoint: true, asked: true},
			{name: "stolen", stolen: true},
		} {
			t.Run(fmt.Sprintf("%s/%d ranges", tc.name, ranges), func(t *testing.T) {
				bounds := []string{"m"}
				c := newCluster(t, txn.Config{}, bounds[:ranges-1]...)
				c.put("a", "1", "b", "1", "x", "1")
				tx := c.db.Begin(serializable)
				defer tx.Close()
				if tc.plain {
					_, err := read(ctx, tx, "b")
					require.NoError(t, err)
				}
				if tc.savepoint {
					tx.Savepoint()
				}
				_, _, err := tx.Get(ctx, key("a"), txn.ForUpdate)
				require.NoError(t, err)
				require.NoError(t, write(ctx, tx, "a", "2"))
				if tc.stolen {
					c.newLease("a")
					c.put("a", "stolen")
				}
				c.put("x", "2")
				var asked atomic.Bool
				c.inject(func(_ *member, b *kv.Batch) fault {
					if has(b, kv.OpRefresh) {
						asked.Store(true)
					}
					return deliver
				})
				v, _, err := tx.Get(ctx, key("x"), txn.ForUpdate)
				require.NoError(t, err)
				require.Equal(t, "2", string(v))
				require.Equal(t, tc.asked, asked.Load())
				require.NoError(t, write(ctx, tx, "x", "3"))
				if err = tx.Commit(ctx); !tc.stolen {
					require.NoError(t, err)
					require.Equal(t, "a=2 b=1 x=3 ", c.now("a", "z"))
					return
				}
				require.ErrorAs(t, err, new(*kv.RetryError))
				tx.Rollback(ctx)
				require.Equal(t, "a=stolen b=1 x=2 ", c.now("a", "z"))
			})
		}
	}
}

// TestSuccessorTakesOver checks a transaction that waits for a row. It continues as soon as the holder has committed, before the
// intents are resolved, and it reads and overwrites the holder's write.
func TestSuccessorTakesOver(t *testing.T) {
	ctx := context.Background()
	for i, opt := range []txn.Options{serializable, snapshot, committed, serializable, snapshot, committed} {
		for _, deleted := range []bool{false, true} {
			onePhase := i < 3
			t.Run(fmt.Sprintf("%v/deleted=%v/one phase=%v", opt.Isolation, deleted, onePhase), func(t *testing.T) {
				c := newCluster(t, txn.Config{}, "m")
				c.put("a", "1", "x", "1")
				eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
				first, second := c.db.Begin(serializable), c.db.Begin(opt)
				defer first.Close()
				defer second.Close()
				_, _, err := first.Get(ctx, key("a"), txn.ForUpdate)
				require.NoError(t, err)
				if deleted {
					require.NoError(t, first.Delete(ctx, key("a")))
				} else {
					require.NoError(t, write(ctx, first, "a", "2"))
				}
				require.NoError(t, write(ctx, first, "x", "2"))
				type result struct {
					value string
					ok    bool
					err   error
				}
				got := make(chan result, 1)
				go func() {
					v, ok, err := second.Get(ctx, key("a"), txn.ForUpdate)
					got <- result{string(v), ok, err}
				}()
				eventually(t, func() bool { return c.graph.Waiting(second.ID()) })

				// Delay everything that is sent after the commit.
				var hold atomic.Bool
				hold.Store(true)
				c.inject(func(_ *member, b *kv.Batch) fault {
					if k := b.Ops[0].Kind; hold.Load() && (k == kv.OpResolveIntent || k == kv.OpRecoverTxn || k == kv.OpEndTxn || k == kv.OpPushTxn) {
						return loseBefore
					}
					return deliver
				})
				require.NoError(t, first.Commit(ctx))
				want := result{value: "2", ok: true}
				if deleted {
					want = result{}
				}
				require.Equal(t, want, <-got)
				intents, _ := c.leftovers()
				require.Equal(t, 2, intents)
				require.NoError(t, write(ctx, second, "a", "3"))
				if !onePhase {
					require.NoError(t, write(ctx, second, "y", "3"))
				}
				require.NoError(t, second.Commit(ctx))
				require.Greater(t, second.CommitTimestamp(), first.CommitTimestamp())
				hold.Store(false)
				if onePhase {
					require.Equal(t, "a=3 x=2 ", c.now("a", "z"))
				} else {
					require.Equal(t, "a=3 x=2 y=3 ", c.now("a", "z"))
				}
				eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
			})
		}
	}
}

// TestSnapshotAndCommittedIntent checks that a transaction does not overwrite a committed value that its snapshot does not see,
// whether it is a version or still an intent.
func TestSnapshotAndCommittedIntent(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1", "x", "1")
	eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
	first, second := c.db.Begin(serializable), c.db.Begin(snapshot)
	defer first.Close()
	defer second.Close()
	_, _, err := second.Get(ctx, key("x"), txn.Locking{})
	require.NoError(t, err)
	c.inject(func(_ *member, b *kv.Batch) fault {
		if o := &b.Ops[0]; o.Kind == kv.OpResolveIntent || o.Kind == kv.OpRecoverTxn || o.Kind == kv.OpEndTxn && len(o.End.InFlight) == 0 {
			return loseBefore
		}
		return deliver
	})
	require.NoError(t, write(ctx, first, "a", "2"))
	require.NoError(t, write(ctx, first, "x", "2"))
	require.NoError(t, first.Commit(ctx))
	require.NoError(t, write(ctx, second, "a", "3"))
	require.NoError(t, write(ctx, second, "y", "3"))
	var re *kv.RetryError
	require.ErrorAs(t, second.Commit(ctx), &re)
	require.Equal(t, kv.RetryWriteTooOld, re.Reason)
	c.inject(nil)
}

// TestLeasesMove checks that moving leases do not end a transaction, for each way to commit and each place of the record, if no
// other transaction interferes.
func TestLeasesMove(t *testing.T) {
	ctx := context.Background()
	for _, opt := range []txn.Options{serializable, snapshot, committed} {
		for _, buffer := range []int64{0, 100} { // the second buffer spills
			t.Run(fmt.Sprintf("%v/%d", opt.Isolation, buffer), func(t *testing.T) {
				c := newCluster(t, txn.Config{BufferBytesMax: buffer}, "m")
				c.put("a", "0", "x", "0")
				tx := c.db.Begin(opt)
				defer tx.Close()
				for i, k := range []string{"a", "x", "b", "y"} {
					_, _, err := tx.Get(ctx, key(k), txn.ForUpdate)
					require.NoError(t, err)
					c.moveLease("a")
					c.moveLease("x")
					require.NoError(t, write(ctx, tx, k, fmt.Sprint(i)))
				}
				c.moveLease("a")
				c.moveLease("x")
				require.NoError(t, tx.Commit(ctx))
				require.Equal(t, "a=0 b=2 x=1 y=3 ", c.now("a", "z"))
			})
		}
	}
}

// TestParallelCommitFaults loses messages during parallel commits. What the client is told must be true in all cases, and no
// intents or records may remain.
func TestParallelCommitFaults(t *testing.T) {
	ctx := context.Background()
	isCommit := func(b *kv.Batch) bool {
		for i := range b.Ops {
			if b.Ops[i].Kind == kv.OpEndTxn {
				return true
			}
		}
		return false
	}
	isWrite := func(b *kv.Batch) bool { return b.Ops[0].Kind == kv.OpPut || b.Ops[0].Kind == kv.OpDelete }
	for _, f := range []fault{loseBefore, loseSilent, loseAnswer} {
		for _, where := range []string{"anchor", "other"} {
			for _, recoverable := range []bool{true, false} {
				t.Run(fmt.Sprintf("%d/%s/recoverable=%v", f, where, recoverable), func(t *testing.T) {
					config := txn.Config{}
					if !recoverable {
						config.OutcomeWait = 200 * time.Millisecond
					}
					c := newCluster(t, config, "m")
					c.put("a", "0", "x", "0")
					eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
					var mu sync.Mutex
					lost := false
					c.inject(func(_ *member, b *kv.Batch) fault {
						mu.Lock()
						defer mu.Unlock()
						switch {
						case lost && !recoverable && slices.Contains([]kv.OpKind{kv.OpPushTxn, kv.OpRecoverTxn, kv.OpQueryOutcome}, b.Ops[0].Kind):
							return loseBefore
						case !lost && (where == "anchor" && isCommit(b) || where == "other" && isWrite(b) && !isCommit(b)):
							lost = true
							return f
						}
						return deliver
					})
					tx := c.db.Begin(serializable)
					require.NoError(t, write(ctx, tx, "a", "1"))
					require.NoError(t, write(ctx, tx, "x", "1"))
					err := tx.Commit(ctx)
					ambiguous := false
					if err != nil {
						var ae *kv.AmbiguousError
						if ambiguous = asErr(err, &ae); ambiguous {
							require.False(t, recoverable, "%v", err)
							require.NotEqual(t, loseBefore, f)
						}
					}
					c.inject(nil)
					tx.Close()
					got := c.now("a", "z")
					switch {
					case err == nil:
						require.Equal(t, "a=1 x=1 ", got)
					case !ambiguous:
						require.Equal(t, "a=0 x=0 ", got)
					default:
						require.Contains(t, []string{"a=0 x=0 ", "a=1 x=1 "}, got)
					}
					if f == loseAnswer && recoverable {
						require.NoError(t, err)
					}
					require.True(t, lost)
					eventually(t, func() bool { i, _ := c.leftovers(); return i == 0 })
				})
			}
		}
	}
}

func asErr[T error](err error, target *T) bool {
	for ; err != nil; err = unwrap(err) {
		if e, ok := err.(T); ok {
			*target = e
			return true
		}
	}
	return false
}

func unwrap(err error) error {
	if u, ok := err.(interface{ Unwrap() error }); ok {
		return u.Unwrap()
	}
	return nil
}

// TestDeadCoordinator checks a coordinator that dies after it has written the STAGING record. Other transactions that meet its
// intents finish it, and reads are correct in the meantime.
func TestDeadCoordinator(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "0", "x", "0")
	eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
	// The commit succeeds, but all later messages are lost.
	c.inject(func(_ *member, b *kv.Batch) fault {
		for i := range b.Ops {
			o := &b.Ops[i]
			if o.Kind == kv.OpResolveIntent || o.Kind == kv.OpEndTxn && len(o.End.InFlight) == 0 {
				return loseBefore
			}
		}
		return deliver
	})
	tx := c.db.Begin(serializable)
	require.NoError(t, write(ctx, tx, "a", "1"))
	require.NoError(t, write(ctx, tx, "x", "1"))
	require.NoError(t, tx.Commit(ctx))
	tx.Close()
	eventually(t, func() bool { return c.db.Metrics().ResolveErrors.Load() > 0 })
	c.inject(nil)
	intents, records := c.leftovers()
	require.Equal(t, 2, intents)
	require.Equal(t, 1, records)
	// This read waits until the STAGING record counts as abandoned.
	require.Equal(t, "a=1 x=1 ", c.now("a", "z"))
}

// TestBank transfers money between accounts in three ranges, with contention, restarts, lost messages and lease changes. The
// total must stay the same at each isolation level that guarantees this.
func TestBank(t *testing.T) {
	for _, tc := range []struct {
		name   string
		opt    txn.Options
		lock   txn.Locking
		faults bool
		buffer int64
	}{
		{"serializable", serializable, txn.Locking{}, false, 0},
		{"serializable, locking", serializable, txn.ForUpdate, false, 0},
		{"snapshot, locking", snapshot, txn.ForUpdate, false, 0},
		{"read committed, locking", committed, txn.ForUpdate, false, 0},
		{"serializable, faults", serializable, txn.Locking{}, true, 0},
		{"read committed, locking, faults", committed, txn.ForUpdate, true, 0},
		{"serializable, spilling", serializable, txn.ForUpdate, false, 1},
	} {
		t.Run(tc.name, func(t *testing.T) { bank(t, tc.opt, tc.lock, tc.faults, false, tc.buffer) })
		if tc.buffer == 0 {
			t.Run(tc.name+", joint", func(t *testing.T) { bank(t, tc.opt, tc.lock, tc.faults, true, 0) })
		}
	}
}

func bank(t *testing.T, opt txn.Options, lock txn.Locking, faults, joint bool, buffer int64) {
	const accounts, workers, transfers = 9, 4, 40
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	c := startCluster(t, txn.Config{BufferBytesMax: buffer}, joint, "d", "g")
	name := func(i int) string { return string(rune('a' + i)) }
	for i := range accounts {
		c.put(name(i), "100")
	}
	if faults {
		var mu sync.Mutex
		rng := rand.New(rand.NewPCG(1, 2))
		c.inject(func(_ *member, b *kv.Batch) fault {
			mu.Lock()
			defer mu.Unlock()
			if b.Ranges != nil && rng.IntN(10) == 0 {
				c.ranges[rng.IntN(len(c.ranges))].group.drop.Store(true)
			}
			if b.Txn == nil || !b.Ops[0].Kind.IsWrite() || rng.IntN(20) != 0 {
				return deliver
			}
			return fault(rng.IntN(4))
		})
	}
	var wg sync.WaitGroup
	stop := make(chan struct{})
	checks := 0
	wg.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
			}
			total := 0
			err := c.db.Run(ctx, serializable, func(ctx context.Context, tx *txn.Txn) error {
				total = 0
				rows, err := all(ctx, tx, "a", "z", txn.ScanOptions{})
				for _, w := range strings.Fields(rows) {
					var n int
					_, _ = fmt.Sscanf(w[2:], "%d", &n)
					total += n
				}
				return err
			})
			if err != nil && ctx.Err() == nil && !faults {
				t.Errorf("check: %v", err)
			}
			if err == nil {
				checks++
				if total != accounts*100 {
					t.Errorf("total is %d", total)
					return
				}
			}
		}
	})
	var workersWG sync.WaitGroup
	for w := range workers {
		workersWG.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(w), 9))
			for n := range transfers {
				if faults && n%10 == 5 {
					c.newLease(name(rng.IntN(accounts)))
				}
				from, to := rng.IntN(accounts), rng.IntN(accounts)
				if from == to {
					continue
				}
				err := c.db.Run(ctx, opt, func(ctx context.Context, tx *txn.Txn) error {
					tx.StepStatement()
					var balance [2]int
					for i, a := range []int{from, to} {
						v, _, err := tx.Get(ctx, key(name(a)), lock)
						if err != nil {
							return err
						}
						_, _ = fmt.Sscanf(string(v), "%d", &balance[i])
					}
					amount := rng.IntN(10)
					if err := write(ctx, tx, name(from), fmt.Sprint(balance[0]-amount)); err != nil {
						return err
					}
					return write(ctx, tx, name(to), fmt.Sprint(balance[1]+amount))
				})
				if err != nil && !faults {
					t.Errorf("transfer: %v", err)
					return
				}
			}
		})
	}
	workersWG.Wait()
	close(stop)
	wg.Wait()
	c.inject(nil)
	m := c.db.Metrics()
	t.Logf("committed %d (one phase %d, joint %d, parallel %d), restarts %d, refreshes %d failed %d, ambiguous %d, checks %d",
		m.Committed.Load(), m.OnePhase.Load(), m.JointCommits.Load(), m.ParallelCommits.Load(),
		m.Restarts.Load(), m.Refreshes.Load(), m.RefreshFailures.Load(), m.Ambiguous.Load(), checks)
	total := 0
	for _, w := range strings.Fields(c.now("a", "z")) {
		var n int
		_, _ = fmt.Sscanf(w[2:], "%d", &n)
		total += n
	}
	require.Equal(t, accounts*100, total)
	if !faults {
		defer func() {
			if t.Failed() {
				c.describeLeftovers()
			}
		}()
		eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
	}
}

// TestLargeTransaction reads, locks and writes more rows than fit into the write buffer and the lock tables. There are also own
// writes, missing keys, locks of other transactions, and a row that has changed since the snapshot.
func TestLargeTransaction(t *testing.T) {
	const rows = 2 * testMaxLocks
	ctx := t.Context()
	c := newCluster(t, txn.Config{BufferBytesMax: 256 << 10}, "m")
	name := func(i int) string { return fmt.Sprintf("%c%07d", 'a'+i%26, i) }
	require.NoError(t, c.db.Run(ctx, serializable, func(ctx context.Context, tx *txn.Txn) error {
		for i := range rows {
			if _, _, err := tx.Get(ctx, key(name(i)), txn.ForUpdate); err != nil {
				return err
			}
			if err := write(ctx, tx, name(i), "v"); err != nil {
				return err
			}
		}
		return nil
	}))
	n := 0
	require.NoError(t, c.db.Run(ctx, serializable, func(ctx context.Context, tx *txn.Txn) error {
		found, err := all(ctx, tx, "a", "zz", txn.ScanOptions{MaxBytes: 1 << 30})
		n = len(strings.Fields(found))
		return err
	}))
	require.Equal(t, rows, n)
}

// TestResolutionOverRanges checks a transaction that has spilled in several ranges. All must store the outcome before the record is removed.
func TestResolutionOverRanges(t *testing.T) {
	const rows = 24_000
	ctx := t.Context()
	c := newCluster(t, txn.Config{BufferBytesMax: 256 << 10}, "tablk", "tablr")
	require.NoError(t, c.db.Run(ctx, serializable, func(ctx context.Context, tx *txn.Txn) error {
		for i := range rows {
			if err := write(ctx, tx, fmt.Sprintf("tabl%c%07d", 'a'+i%26, i), "v"); err != nil {
				return err
			}
		}
		return nil
	}))
	count := func() (n int) {
		require.NoError(t, c.db.Run(ctx, serializable, func(ctx context.Context, tx *txn.Txn) error {
			found, err := all(ctx, tx, "tabl", "tablzz", txn.ScanOptions{MaxBytes: 1 << 30})
			n = len(strings.Fields(found))
			return err
		}))
		return n
	}
	require.Equal(t, rows, count())
	eventually(t, func() bool { i, r := c.leftovers(); return i+r == 0 })
	require.Equal(t, rows, count())
}

func TestGetMany(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1", "b", "2", "x", "3")
	holder := c.db.Begin(committed)
	_, _, err := holder.Get(ctx, key("b"), txn.ForUpdate)
	require.NoError(t, err)
	tx := c.db.Begin(serializable)
	defer tx.Close()
	require.NoError(t, write(ctx, tx, "a", "own"))
	get := func(lock txn.Locking) (out string) {
		ks := [][]byte{key("x"), key("a"), key("b"), key("nope")}
		require.NoError(t, tx.At(txn.Snapshot{}).GetMany(ctx, ks, lock, func(i int, v []byte, _ hlc.Timestamp) error {
			out += fmt.Sprintf("%s=%s,%v ", ks[i][1:], v, v != nil)
			return nil
		}))
		return out
	}
	require.Equal(t, "x=3,true a=own,true b=2,true nope=,false ", get(txn.Locking{}))
	require.Equal(t, "x=3,true a=own,true b=,false nope=,false ", get(txn.Locking{Strength: kv.LockUpdate, Wait: kv.WaitSkipLocked}))
	require.NoError(t, write(ctx, holder, "b", "new"))
	require.NoError(t, holder.Commit(ctx))
	holder.Close()
	require.NoError(t, tx.Commit(ctx))
	require.Equal(t, "a=own b=new x=3 ", c.now("a", "z"))
}

// TestDeleteRange checks that dropped data disappears at once in all its ranges, and that reads in the past still see it.
func TestDeleteRange(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1", "b", "2", "x", "3", "y", "4")
	then := c.clock.Now()
	require.NoError(t, c.db.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: key("b"), EndKey: key("y")}}}))
	require.Equal(t, "a=1 y=4 ", c.now("a", "z"))
	past := c.db.Begin(txn.Options{AsOf: then})
	defer past.Close()
	got, err := all(ctx, past, "a", "z", txn.ScanOptions{Reverse: true})
	require.NoError(t, err)
	require.Equal(t, "y=4 x=3 b=2 a=1 ", got)
}

// TestDeadlock checks that a deadlock ends with exactly one aborted transaction, which succeeds when it is retried.
func TestDeadlock(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "0", "x", "0")
	var wg sync.WaitGroup
	var met sync.WaitGroup
	met.Add(2)
	for _, order := range [][2]string{{"a", "x"}, {"x", "a"}} {
		wg.Go(func() {
			first := true
			err := c.db.Run(ctx, committed, func(ctx context.Context, tx *txn.Txn) error {
				for _, k := range order {
					v, _, err := tx.Get(ctx, key(k), txn.ForUpdate)
					if err != nil {
						return err
					}
					if err := write(ctx, tx, k, string(v)+"+"); err != nil {
						return err
					}
					if first {
						first = false
						met.Done()
						met.Wait()
					}
				}
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	require.Equal(t, "a=0++ x=0++ ", c.now("a", "z"))
	require.NotZero(t, c.db.Metrics().Restarts.Load())
}

// TestAllocations limits the allocations on the hot paths.
func TestAllocations(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{})
	c.put("k", "v")
	k := key("k")
	reads := testing.AllocsPerRun(500, func() {
		tx := c.db.Begin(serializable)
		if _, ok, err := tx.Get(ctx, k, txn.Locking{}); err != nil || !ok {
			t.Fatal(err)
		}
		if err := tx.Commit(ctx); err != nil {
			t.Fatal(err)
		}
		tx.Close()
	})
	writes := testing.AllocsPerRun(500, func() {
		tx := c.db.Begin(serializable)
		if _, _, err := tx.Get(ctx, k, txn.ForUpdate); err != nil {
			t.Fatal(err)
		}
		if err := tx.Put(ctx, k, k); err != nil {
			t.Fatal(err)
		}
		if err := tx.Commit(ctx); err != nil {
			t.Fatal(err)
		}
		tx.Close()
	})
	if !invariant.Expensive && !invariant.Race {
		require.LessOrEqual(t, reads, 1.0)
		require.LessOrEqual(t, writes, 4.0)
	}
}

func TestIncrement(t *testing.T) {
	c := newCluster(t, txn.Config{})
	for i := range int64(3) {
		n, _, err := c.db.Increment(context.Background(), key("seq"), 5, 0, false)
		require.NoError(t, err)
		require.Equal(t, 5*(i+1), n)
	}

	// A backdated number is stored in the past, but above each read of the counter.
	reader := c.db.Begin(serializable)
	defer reader.Close()
	_, _, err := reader.Get(t.Context(), key("seq"), txn.Locking{})
	require.NoError(t, err)
	_, since, err := c.db.Increment(t.Context(), key("seq"), 5, 0, true)
	require.NoError(t, err)
	require.Equal(t, reader.ReadTimestamp().Next(), since)
}

func benchCluster(b *testing.B) *cluster {
	c := newCluster(b, txn.Config{})
	for i := range 1000 {
		c.put(fmt.Sprintf("k%04d", i), strings.Repeat("v", 100))
	}
	require.NoError(b, c.engine.Flush())
	b.ReportAllocs()
	b.ResetTimer()
	return c
}

func BenchmarkPointRead(b *testing.B) {
	c := benchCluster(b)
	ctx := context.Background()
	k := key("k0500")
	for b.Loop() {
		tx := c.db.Begin(serializable)
		if _, ok, err := tx.Get(ctx, k, txn.Locking{}); err != nil || !ok {
			b.Fatal(err)
		}
		if err := tx.Commit(ctx); err != nil {
			b.Fatal(err)
		}
		tx.Close()
	}
}

func BenchmarkReadModifyWrite(b *testing.B) {
	c := benchCluster(b)
	ctx := context.Background()
	k := key("k0500")
	value := make([]byte, 100)
	for b.Loop() {
		tx := c.db.Begin(serializable)
		if _, ok, err := tx.Get(ctx, k, txn.ForUpdate); err != nil || !ok {
			b.Fatal(err)
		}
		if err := tx.Put(ctx, k, value); err != nil {
			b.Fatal(err)
		}
		if err := tx.Commit(ctx); err != nil {
			b.Fatal(err)
		}
		tx.Close()
	}
}

// TestDeadline checks that a commit after its deadline has no effect, in one range and in two. The transaction must stay open and
// accept another deadline.
func TestDeadline(t *testing.T) {
	ctx := context.Background()
	for _, second := range []string{"b", "x"} {
		c := newCluster(t, txn.Config{}, "m")
		tx := c.db.Begin(snapshot)
		require.NoError(t, write(ctx, tx, "a", "1"))
		require.NoError(t, write(ctx, tx, second, "2"))
		tx.SetWindow(0, tx.ReadTimestamp().Prev())
		var late *kv.RetryError
		require.ErrorAs(t, tx.Commit(ctx), &late)
		require.Equal(t, kv.RetryLate, late.Reason)
		require.Empty(t, c.now("a", "l"))
		require.True(t, tx.Open())
		require.NoError(t, write(ctx, tx, "a", ""))
		require.NoError(t, write(ctx, tx, "c", "3"))
		tx.SetWindow(0, c.db.Now().Add(time.Minute))
		require.NoError(t, tx.Commit(ctx))
		tx.Close()
		require.Equal(t, map[string]string{"b": "b=2 c=3 ", "x": "c=3 x=2 "}[second], c.now("a", "z"))
	}
}

// TestPrepareDeadline is like TestDeadline, but for PREPARE TRANSACTION and the later decision.
func TestPrepareDeadline(t *testing.T) {
	ctx := context.Background()
	for _, o := range []txn.Options{snapshot, serializable} {
		c := newCluster(t, txn.Config{}, "m")
		tx := c.db.Begin(o)
		require.NoError(t, write(ctx, tx, "a", "1"))
		require.NoError(t, write(ctx, tx, "x", "2"))
		tx.SetWindow(0, tx.ReadTimestamp().Prev())
		var anchor keys.Key
		publish := func(_ context.Context, _ kv.TxnID, a keys.Key) error {
			anchor = a
			return nil
		}
		var late *kv.RetryError
		require.ErrorAs(t, tx.Prepare(ctx, nil, publish), &late)
		require.Equal(t, kv.RetryLate, late.Reason)
		require.True(t, tx.Open())
		tx.SetWindow(0, c.db.Now().Add(time.Minute))
		require.NoError(t, tx.Prepare(ctx, nil, publish))
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryTxn, Key: anchor, PushTxn: &kv.TxnMeta{ID: tx.ID(), Anchor: anchor}}}}
		require.NoError(t, c.db.Send(ctx, &b))
		for _, commit := range []bool{true, false} {
			require.True(t, kv.IsLate(c.db.FinishPrepared(ctx, b.Ops[0].Record, commit, c.db.Now())))
		}
		require.NoError(t, c.db.FinishPrepared(ctx, b.Ops[0].Record, true, c.db.Now().Add(time.Minute)))
		tx.Close()
		require.Equal(t, "a=1 x=2 ", c.now("a", "z"))
	}
}

// TestScatteredInserts checks that transactions which insert thousands of scattered rows do not conflict. Each has searched for
// its keys first, and commits at a later timestamp than that of its reads.
func TestScatteredInserts(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{ReadSpansMax: 100})
	const rows, chunk = 1500, 300 // all locks together must fit the lock table without its reserve
	var txns []*txn.Txn
	for n := range 2 {
		tx := c.db.Begin(serializable)
		defer tx.Close()
		for from := 0; from < rows; from += chunk {
			ks := make([][]byte, chunk)
			for i := range ks {
				ks[i] = key(fmt.Sprintf("k%06d", ((from+i)*7919%rows)*2+n))
			}
			require.NoError(t, tx.At(txn.Snapshot{}).GetMany(ctx, ks, txn.ForUpdate, func(_ int, value []byte, _ hlc.Timestamp) error {
				require.Nil(t, value)
				return nil
			}))
			for _, k := range ks {
				require.NoError(t, tx.Put(ctx, k, []byte("v")))
			}
		}
		txns = append(txns, tx)
	}
	for _, tx := range txns {
		c.now("k", "z") // this read moves both commits to a later timestamp
		require.NoError(t, tx.Commit(ctx))
	}
	require.Len(t, strings.Fields(c.now("k", "z")), 2*rows)
}

// TestWideRows checks transactions whose rows do not fit into one command, both when they are written and when their intents are
// resolved.
func TestWideRows(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	counts := []int{4, 800}
	if testing.Short() { // the race detector checks each byte, which is slow
		counts = counts[:1]
	}
	for _, rows := range counts {
		for _, cfg := range []txn.Config{{}, {}} {
			c := newCluster(t, cfg)
			wide := strings.Repeat("v", 52<<20/rows)
			for range 2 { // the second transaction meets intents that are being resolved
				tx := c.db.Begin(committed)
				for i := range rows {
					require.NoError(t, write(ctx, tx, fmt.Sprintf("a%04d", i), wide))
				}
				require.NoError(t, tx.Commit(ctx))
				tx.Close()
			}
			tx := c.db.Begin(committed)
			for i := range rows {
				v, err := read(ctx, tx, fmt.Sprintf("a%04d", i))
				require.NoError(t, err)
				require.Len(t, v, len(wide))
			}
			require.NoError(t, tx.Commit(ctx))
			tx.Close()
			require.Eventually(t, func() bool { return c.ranges[0].Stats().Intents == 0 }, time.Minute, time.Millisecond)
		}
	}
}

// TestCommitBesidePrepared checks a transaction that has read a row which a prepared transaction has changed. It can commit at a
// later timestamp while the prepared one is undecided.
func TestCommitBesidePrepared(t *testing.T) {
	ctx := context.Background()
	for _, bounds := range [][]string{{}, {"m"}, {"az"}} {
		for _, o := range []txn.Options{committed, snapshot, serializable} {
			c := newCluster(t, txn.Config{}, bounds...)
			c.put("a0", "1", "a1", "1", "a2", "1", "b", "1", "x", "1")
			prepared := c.db.Begin(o)
			_, err := read(ctx, prepared, "x")
			require.NoError(t, err)
			for _, k := range []string{"a0", "a1", "a2"} {
				require.NoError(t, write(ctx, prepared, k, "2"))
			}
			var anchor keys.Key
			require.NoError(t, prepared.Prepare(ctx, nil, func(_ context.Context, _ kv.TxnID, a keys.Key) error {
				anchor = a
				return nil
			}))
			for _, scan := range []bool{false, true} {
				tx := c.db.Begin(serializable)
				if scan {
					rows, err := all(ctx, tx, "a", "b", txn.ScanOptions{})
					require.NoError(t, err)
					require.Equal(t, "a0=1 a1=1 a2=1 ", rows)
				} else {
					v, err := read(ctx, tx, "a1")
					require.NoError(t, err)
					require.Equal(t, "1", v)
				}
				c.now("b", "c")
				require.NoError(t, write(ctx, tx, "b", "1"))
				require.NoError(t, tx.Commit(ctx))
				tx.Close()
			}
			b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryTxn, Key: anchor, PushTxn: &kv.TxnMeta{ID: prepared.ID(), Anchor: anchor}}}}
			require.NoError(t, c.db.Send(ctx, &b))
			require.NoError(t, c.db.FinishPrepared(ctx, b.Ops[0].Record, true, 0))
			prepared.Close()
			require.Equal(t, "a0=2 a1=2 a2=2 b=1 x=1 ", c.now("a", "z"))
		}
	}
}

// TestSinceAndClear checks scans that skip rows which an earlier scan has seen, and the removal of keys with their history.
func TestSinceAndClear(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{}, "m")
	c.put("a", "1", "b", "2", "x", "3")
	seen := c.db.Now()
	c.put("b", "4", "y", "5")
	tx := c.db.Begin(snapshot)
	defer tx.Close()
	for _, reverse := range []bool{false, true} {
		got, err := all(ctx, tx, "a", "z", txn.ScanOptions{Since: seen, Reverse: reverse})
		require.NoError(t, err)
		require.ElementsMatch(t, []string{"b=4", "y=5"}, strings.Fields(got))
	}
	require.NoError(t, c.db.Clear(ctx, key("b"), key("y")))
	require.Equal(t, "a=1 y=5 ", c.now("a", "z"))
	got, err := all(ctx, tx, "a", "z", txn.ScanOptions{})
	require.NoError(t, err)
	require.Equal(t, "a=1 y=5 ", got, "history goes too")
}

// TestUndoMemory writes many rows after a savepoint. Once they have spilled, a rollback needs no memory for them.
func TestUndoMemory(t *testing.T) {
	ctx := context.Background()
	c := newCluster(t, txn.Config{BufferBytesMax: 10_000}, "m")
	reserved := int64(0)
	tx := c.db.Begin(txn.Options{Reserve: func(n int64) error { reserved += n; return nil }})
	require.NoError(t, write(ctx, tx, "a", "1"))
	s := tx.Savepoint()
	require.NoError(t, write(ctx, tx, "a", "2"))
	for i := range 5000 {
		require.NoError(t, write(ctx, tx, fmt.Sprintf("b%d", i), "3"))
	}
	require.Zero(t, reserved)
	require.NoError(t, tx.RollbackTo(ctx, s))
	require.NoError(t, tx.Commit(ctx))
	tx.Close()
	require.Equal(t, "a=1 ", c.now("a", "z"))
}

// TestLockBetweenOwnIntents checks that a locking read tells own writes from the rows between them. Otherwise, an UPDATE would not
// notice that another transaction has changed such a row.
func TestLockBetweenOwnIntents(t *testing.T) {
	ctx := t.Context()
	c := newCluster(t, txn.Config{BufferBytesMax: 1})
	tableKey := func(s string) []byte { return append(keys.TablePrefix(nil, keys.FirstUserTable), s...) }
	c.put(string(tableKey("a")[1:]), "old")
	tx := c.db.Begin(committed)
	defer tx.Close()
	for _, k := range []string{"a", "z"} { // the transaction remembers these intents as one span
		require.NoError(t, tx.Put(ctx, tableKey(k), []byte("own")))
	}
	snapshot := tx.ReadTimestamp()
	c.put(string(tableKey("m")[1:]), "other")
	require.NoError(t, tx.At(txn.Snapshot{}).GetMany(ctx, [][]byte{tableKey("a"), tableKey("m")}, txn.ForUpdate, func(_ int, value []byte, ts hlc.Timestamp) error {
		if string(value) == "own" {
			require.Zero(t, ts)
		} else {
			require.Greater(t, ts, snapshot)
		}
		return nil
	}))
}
