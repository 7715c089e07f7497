package participant

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn/locktable"
)

var bg = context.Background()

// waitFor polls an internal condition for which there is no event.
func waitFor(t testing.TB, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, 5*time.Second, 100*time.Microsecond)
}

func TestOnePhaseCommit(t *testing.T) {
	c := newCluster(t)
	ts := c.put("a", "1", "b", "2")
	r := c.begin(kv.Serializable)
	v, err := c.get(bg, r, "a")
	require.NoError(t, err)
	require.Equal(t, "1", v)
	require.Greater(t, r.ReadTS, ts)
	c.put("a", "")
	v, err = c.get(bg, r, "a")
	require.NoError(t, err)
	require.Equal(t, "1", v, "the snapshot stands")
	v, err = c.get(bg, c.begin(kv.Serializable), "a")
	require.NoError(t, err)
	require.Equal(t, "", v)
	require.Zero(t, c.ranges[0].p.locks.Len())
	require.EqualValues(t, 3, c.ranges[0].Stats().Versions)
	require.EqualValues(t, 1, c.ranges[0].Stats().Tombstones)
}

// TestCommitAboveReads checks that a commit is above all reads that were served (timestamp cache).
func TestCommitAboveReads(t *testing.T) {
	c := newCluster(t)
	w := c.begin(kv.Serializable)
	r := c.begin(kv.Serializable)
	_, err := c.get(bg, r, "a")
	require.NoError(t, err)
	require.NoError(t, c.commit(bg, w, reads(), "a", "1"))
	require.Greater(t, w.WriteTS, r.ReadTS)
	v, err := c.get(bg, r, "a")
	require.NoError(t, err)
	require.Equal(t, "", v)
}

// TestCommitsInOrder checks keys for which the order of commits matters. A commit must have a later timestamp than all earlier
// commits there. This also applies if its transaction began first, if the commits have no key in common, and if the intents of
// the earlier commit are not resolved yet.
func TestCommitsInOrder(t *testing.T) {
	c := newCluster(t)
	for _, first := range []string{"log/b", "other"} {
		early := c.begin(kv.ReadCommitted)
		ts := c.put(first, "1")
		require.NoError(t, c.commit(bg, early, reads(), "log/a", "1"))
		require.Equal(t, first == "log/b", early.WriteTS > ts)
	}

	early, spread := c.begin(kv.ReadCommitted), c.begin(kv.ReadCommitted)
	spread.Anchor = key("log/c")
	b := kv.Batch{Txn: spread, Ops: []kv.Op{{Kind: kv.OpPut, Key: key("log/c"), Value: []byte("1"), Seq: 1}}}
	require.NoError(t, c.Send(bg, &b))
	require.True(t, b.Ops[0].Found, "the leaseholder wants to hear of the commit at once")
	require.NoError(t, c.commit(bg, early, reads(), "log/d", "1"))
	require.Greater(t, early.WriteTS, spread.WriteTS)

	early = c.begin(kv.ReadCommitted)
	spread.WriteTS = c.clock.Now() // as if another range had moved it
	b = kv.Batch{Ops: []kv.Op{{Kind: kv.OpCommitted, Key: key("log/c"), PushTxn: spread}}}
	require.NoError(t, c.Send(bg, &b))
	require.NoError(t, c.commit(bg, early, reads(), "log/e", "1"))
	require.Greater(t, early.WriteTS, spread.WriteTS)
}

// TestInsertOverCommittedIntent inserts a key whose newest write has committed after the snapshot, but is still an intent. The insert must
// fail as it would over a version: with a conflict after a deletion, and as a duplicate otherwise.
func TestInsertOverCommittedIntent(t *testing.T) {
	for _, kind := range []kv.OpKind{kv.OpDelete, kv.OpPut} {
		c := newCluster(t)
		if kind == kv.OpDelete {
			c.put("k", "old")
		}
		tx, other := c.begin(kv.RepeatableRead), c.begin(kv.ReadCommitted)
		tx.Anchor, other.Anchor = key("k"), key("k")
		require.NoError(t, c.Send(bg, &kv.Batch{Txn: other, Ops: []kv.Op{{Kind: kind, Key: key("k"), Seq: 1}}}))
		require.NoError(t, c.Send(bg, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpCommitted, Key: key("k"), PushTxn: other}}}))
		b := kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpPut, Key: key("k"), Value: []byte("new"), Seq: 1, IfAbsent: true}}}
		if err := c.Send(bg, &b); kind == kv.OpDelete {
			require.ErrorAs(t, err, new(*kv.RetryError))
		} else {
			require.NoError(t, err)
			require.NotZero(t, b.Ops[0].Result&kv.Exists)
		}
	}
}

// TestWriteSkew checks that the verification of reads detects write skew and phantoms (I12).
func TestWriteSkew(t *testing.T) {
	for _, iso := range []kv.Isolation{kv.ReadCommitted, kv.RepeatableRead, kv.Serializable} {
		t.Run(iso.String(), func(t *testing.T) {
			c := newCluster(t)
			c.put("x", "1", "y", "1")
			t1, t2 := c.begin(iso), c.begin(iso)
			for _, tx := range []*kv.TxnMeta{t1, t2} {
				for _, k := range []string{"x", "y"} {
					_, err := c.get(bg, tx, k)
					require.NoError(t, err)
				}
			}
			require.NoError(t, c.commit(bg, t1, reads(point("x"), point("y")), "x", "0"))
			err := c.commit(bg, t2, reads(point("x"), point("y")), "y", "0")
			if iso < kv.Serializable {
				require.NoError(t, err, "weaker levels allow it")
				return
			}
			var retry *kv.RetryError
			require.ErrorAs(t, err, &retry)
			require.Equal(t, kv.RetrySerializable, retry.Reason)
		})
	}
}

func TestPhantom(t *testing.T) {
	c := newCluster(t)
	t1, t2 := c.begin(kv.Serializable), c.begin(kv.Serializable)
	for _, tx := range []*kv.TxnMeta{t1, t2} {
		b := kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpScan, Key: key("k"), EndKey: key("l"), Rows: new(kv.Rows)}}}
		require.NoError(t, c.Send(bg, &b))
		require.Zero(t, b.Ops[0].Rows.Count)
	}
	require.NoError(t, c.commit(bg, t1, reads(span("k", "l")), "k1", "x"))
	var retry *kv.RetryError
	require.ErrorAs(t, c.commit(bg, t2, reads(span("k", "l")), "k2", "x"), &retry)
}

// TestRepeatableReadTooOld checks that the first committer wins at REPEATABLE READ.
func TestRepeatableReadTooOld(t *testing.T) {
	c := newCluster(t)
	c.put("a", "1")
	tx := c.begin(kv.RepeatableRead)
	c.put("a", "2")
	var retry *kv.RetryError
	require.ErrorAs(t, c.commit(bg, tx, reads(), "a", "3"), &retry)
	require.Equal(t, kv.RetryWriteTooOld, retry.Reason)
}

// TestRepeatableReadBlindWriteWaits checks a write without a previous read that must wait for a lock. It must not fail because of
// the version that was written in the meantime.
func TestRepeatableReadBlindWriteWaits(t *testing.T) {
	c := newCluster(t)
	c.put("a", "1")
	holder, tx := c.begin(kv.ReadCommitted), c.begin(kv.RepeatableRead)
	_, _, err := c.lock(bg, holder, "a", kv.LockUpdate)
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- c.commit(bg, tx, reads(), "a", "3") }()
	waitFor(t, func() bool { return len(c.ranges[0].p.locks.Waits()) == 1 })
	holder.WriteTS = c.clock.Now()
	require.NoError(t, c.commit(bg, holder, reads(), "a", "2"))
	var retry *kv.RetryError
	require.ErrorAs(t, <-done, &retry)
	require.Equal(t, kv.RetryWriteTooOld, retry.Reason)
}

func TestLockQueue(t *testing.T) {
	c := newCluster(t)
	c.put("a", "0")
	p := c.ranges[0].p
	t1 := c.begin(kv.Serializable)
	_, l1, err := c.lock(bg, t1, "a", kv.LockUpdate)
	require.NoError(t, err)
	order := make(chan int, 3)
	done := make(chan error, 3)
	for i := range 3 {
		tx := c.begin(kv.Serializable)
		go func() {
			v, l, err := c.lock(bg, tx, "a", kv.LockUpdate)
			if err == nil {
				order <- i
				end := reads(point("a"))
				end.Locks = []kv.LockedKey{l}
				err = c.commit(bg, tx, end, "a", v+"+")
			}
			done <- err
		}()
		waitFor(t, func() bool { return len(p.locks.Waits()) == i+1 })
	}
	// A plain read does not wait for locks.
	_, err = c.get(bg, c.begin(kv.Serializable), "a")
	require.NoError(t, err)
	// NOWAIT and SKIP LOCKED.
	var busy *kv.LockNotAvailableError
	_, _, err = c.lockWait(bg, c.begin(kv.Serializable), "a", kv.LockShare, kv.WaitError)
	require.ErrorAs(t, err, &busy)
	end := reads(point("a"))
	end.Locks = []kv.LockedKey{l1}
	require.NoError(t, c.commit(bg, t1, end, "a", "1"))
	for i := range 3 {
		require.NoError(t, <-done)
		require.Equal(t, i, <-order, "first come, first served")
	}
	v, err := c.get(bg, c.begin(kv.Serializable), "a")
	require.NoError(t, err)
	require.Equal(t, "1+++", v, "no lost update")
	require.Zero(t, p.locks.Len())
}

// TestLockLostWithLease checks that a lock that was lost with the lease is replaced by a check of the key (I13).
func TestLockLostWithLease(t *testing.T) {
	for _, changed := range []bool{false, true} {
		c := newCluster(t)
		c.put("a", "0")
		tx := c.begin(kv.ReadCommitted)
		_, l, err := c.lock(bg, tx, "a", kv.LockUpdate)
		require.NoError(t, err)
		c.ranges[0].newLease(c)
		require.Zero(t, c.ranges[0].p.locks.Len())
		if changed {
			c.put("a", "stolen")
		}
		end := reads()
		end.Locks = []kv.LockedKey{l}
		err = c.commit(bg, tx, end, "a", "1")
		if !changed {
			require.NoError(t, err)
			continue
		}
		var retry *kv.RetryError
		require.ErrorAs(t, err, &retry)
		require.Equal(t, kv.RetryLockLost, retry.Reason)
	}
}

// TestLostLockKeepsClock loses a lock to another transaction while it is still guaranteed. The coordinator moves its clock to the
// timestamp in the error, so this timestamp must not be the end of the guarantee.
func TestLostLockKeepsClock(t *testing.T) {
	c := newCluster(t)
	c.put("a", "0")
	tx := c.begin(kv.Serializable)
	_, l, err := c.lock(bg, tx, "a", kv.LockUpdate)
	require.NoError(t, err)
	c.ranges[0].newLease(c)
	l.Until = c.clock.Now().Add(lockGood / 2) // as if the new lease had begun early
	_, _, err = c.lock(bg, c.begin(kv.Serializable), "a", kv.LockUpdate)
	require.NoError(t, err)
	end := reads()
	end.Locks = []kv.LockedKey{l}
	var retry *kv.RetryError
	require.ErrorAs(t, c.commit(bg, tx, end, "b", "1"), &retry)
	require.Equal(t, kv.RetryLockLost, retry.Reason)
	require.LessOrEqual(t, retry.RetryTS, c.clock.Now())
}

// TestNewLeaseCoversReads checks that a new lease treats every key as read at its start (I8).
func TestNewLeaseCoversReads(t *testing.T) {
	c := newCluster(t)
	old := c.begin(kv.ReadCommitted)
	r := c.begin(kv.Serializable)
	_, err := c.get(bg, r, "a")
	require.NoError(t, err)
	c.ranges[0].newLease(c)
	require.NoError(t, c.commit(bg, old, reads(), "a", "1"))
	require.Greater(t, old.WriteTS, r.ReadTS)
	require.Greater(t, old.WriteTS, c.ranges[0].Lease().Start)
}

// TestLeaseBound checks that no request is served at a timestamp that the lease does not cover (I6).
func TestLeaseBound(t *testing.T) {
	c := newCluster(t)
	l := c.ranges[0].group.Lease()
	l.Until = c.clock.Now().Add(time.Second)
	c.ranges[0].group.setLease(l)
	_, err := c.get(bg, c.begin(kv.Serializable), "a")
	require.NoError(t, err)
	c.advance(2 * time.Second)
	_, err = c.get(bg, c.begin(kv.Serializable), "a")
	var unavailable *kv.UnavailableError
	require.ErrorAs(t, err, &unavailable)
	c.ranges[0].group.setLease(kvLease(l.Term+1, 2))
	_, err = c.get(bg, c.begin(kv.Serializable), "a")
	var other *kv.NotLeaseholderError
	require.ErrorAs(t, err, &other)
}

// TestOnePhaseReplay checks that a repeated one-phase commit gets an answer, but is not applied again.
func TestOnePhaseReplay(t *testing.T) {
	c := newCluster(t)
	tx := c.begin(kv.Serializable)
	require.NoError(t, c.commit(bg, tx, reads(), "a", "1"))
	ts := tx.WriteTS
	require.NoError(t, c.commit(bg, tx, reads(), "a", "1"))
	require.Equal(t, ts, tx.WriteTS)
	require.EqualValues(t, 1, c.ranges[0].Stats().Versions)
}

func TestDeadlock(t *testing.T) {
	c := newCluster(t)
	older, younger := c.begin(kv.Serializable), c.begin(kv.Serializable)
	_, _, err := c.lock(bg, older, "a", kv.LockUpdate)
	require.NoError(t, err)
	_, _, err = c.lock(bg, younger, "b", kv.LockUpdate)
	require.NoError(t, err)
	victim := make(chan error, 1)
	go func() {
		_, _, err := c.lock(bg, younger, "a", kv.LockUpdate)
		victim <- err
		c.ranges[0].p.locks.ReleaseTxn(younger.ID)
	}()
	waitFor(t, func() bool { return len(c.ranges[0].p.locks.Waits()) == 1 })
	_, _, err = c.lock(bg, older, "b", kv.LockUpdate)
	require.NoError(t, err)
	var dead *kv.DeadlockError
	require.ErrorAs(t, <-victim, &dead)
	require.Len(t, dead.Path, 2)
}

// TestLockWaitEndsWithQuorum checks that a wait for a lock ends when the lease is no longer supported. No transaction can commit
// then, so the lock would never be released.
func TestLockWaitEndsWithQuorum(t *testing.T) {
	c := newCluster(t)
	l := c.ranges[0].group.Lease()
	l.Until = c.clock.Now().Add(time.Second)
	c.ranges[0].group.setLease(l)
	_, _, err := c.lock(bg, c.begin(kv.Serializable), "a", kv.LockUpdate)
	require.NoError(t, err)
	waiter := c.begin(kv.Serializable)
	done := make(chan error, 1)
	go func() {
		_, _, err := c.lock(bg, waiter, "a", kv.LockUpdate)
		done <- err
	}()
	waitFor(t, func() bool { return len(c.ranges[0].p.locks.Waits()) == 1 })
	c.advance(2 * time.Second)
	var unavailable *kv.UnavailableError
	require.ErrorAs(t, <-done, &unavailable)
	require.Empty(t, c.ranges[0].p.locks.Waits())
}

// TestLocksOfDeadGateway checks that locks are released if the gateway of their transaction is gone, and kept if it is alive,
// however long it is silent.
func TestLocksOfDeadGateway(t *testing.T) {
	c := newCluster(t)
	p := c.ranges[0].p
	var dead atomic.Bool
	p.cfg.Coordinator = func(*kv.TxnMeta, keys.Key) CoordinatorState { return endedIf(dead.Load()) }
	holder := c.begin(kv.Serializable)
	v, l, err := c.lock(bg, holder, "a", kv.LockUpdate)
	require.NoError(t, err)
	require.Equal(t, "", v)
	c.advance(time.Minute)
	busy := c.begin(kv.Serializable)
	got := make(chan error, 1)
	go func() {
		_, l2, err := c.lock(bg, busy, "a", kv.LockUpdate)
		if err == nil {
			end := reads(point("a"))
			end.Locks = []kv.LockedKey{l2}
			err = c.commit(bg, busy, end, "a", "new")
		}
		got <- err
	}()
	waitFor(t, func() bool { return len(p.locks.Waits()) == 1 })
	time.AfterFunc(30*time.Millisecond, func() { dead.Store(true) })
	require.NoError(t, <-got)
	require.True(t, dead.Load(), "not before its gateway was gone")
	// The coordinator comes back and must learn that its transaction was aborted (I13).
	end := reads(point("a"))
	end.Locks = []kv.LockedKey{l}
	var aborted *kv.TxnAbortedError
	require.ErrorAs(t, c.commit(bg, holder, end, "a", "lost update"), &aborted)
	require.Equal(t, "new", c.mustGet("a"))
}

// TestLocksOfSilentGateway checks that a gateway that does not answer keeps its locks as long as they are guaranteed. Its own
// requests may still arrive, and its commit would not verify these locks.
func TestLocksOfSilentGateway(t *testing.T) {
	for name, renew := range map[string]*kv.Op{
		"new lock":     nil,
		"locked again": {Kind: kv.OpGet, Key: key("a"), Lock: kv.LockShare, Seq: 2},
		"scanned":      {Kind: kv.OpScan, Key: key("a"), EndKey: key("b"), Lock: kv.LockShare, Seq: 2, Rows: new(kv.Rows)},
		"verified":     {Kind: kv.OpVerifyLock, Key: key("a"), EndKey: key("b"), RefreshFrom: hlc.Max},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.put("a", "old")
			p := c.ranges[0].p
			p.cfg.Coordinator = func(*kv.TxnMeta, keys.Key) CoordinatorState { return CoordinatorSilent }
			writer, holder := c.begin(kv.ReadCommitted), c.begin(kv.ReadCommitted)
			send := func(o kv.Op) (until hlc.Timestamp) {
				b := kv.Batch{Txn: holder, Ops: []kv.Op{o}}
				require.NoError(t, c.Send(bg, &b))
				return max(b.Ops[0].Until, b.Ops[0].TS)
			}
			until := send(kv.Op{Kind: kv.OpGet, Key: key("a"), Lock: kv.LockShare, Seq: 1})
			if renew != nil {
				c.advance(time.Minute)
				until = send(*renew)
			}
			push := func() {
				_, err := p.push(bg, nil, nil, locktable.Blocker{Key: key("a"), Txn: *holder})
				require.NoError(t, err)
			}
			c.advance(lockGood / 2)
			push()
			require.Equal(t, 1, p.locks.Len())
			c.advance(lockGood)
			push()
			require.Zero(t, p.locks.Len())

			// The clock of the gateway may be behind, so the holder may still commit below the guaranteed time.
			require.NoError(t, c.write(writer, "a", "new"))
			require.Greater(t, writer.WriteTS, until)
		})
	}
}
