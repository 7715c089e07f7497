package participant

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/txn/locktable"
)

// write writes an intent.
func (c *cluster) write(t *kv.TxnMeta, k, v string) error {
	if t.Anchor == nil {
		t.Anchor = key(k)
	}
	t.Seq++
	b := kv.Batch{Txn: t, Ops: []kv.Op{{Kind: kv.OpPut, Key: key(k), Value: []byte(v), Seq: t.Seq}}}
	return c.Send(bg, &b)
}

// end ends a transaction with its record.
func (c *cluster) end(t *kv.TxnMeta, end kv.EndTxn) (kv.TxnStatus, error) {
	b := kv.Batch{Txn: t, Ops: []kv.Op{{Kind: kv.OpEndTxn, Key: t.Anchor, End: &end}}}
	err := c.Send(bg, &b)
	return b.Ops[0].TxnStatus, err
}

func (c *cluster) resolve(t *kv.TxnMeta, status kv.TxnStatus, ks ...string) error {
	for _, k := range ks {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpResolveIntent, Key: key(k), PushTxn: t, TxnStatus: status}}}
		if err := c.Send(bg, &b); err != nil {
			return err
		}
	}
	return nil
}

func inFlight(t *kv.TxnMeta, ks ...string) (out []kv.InFlightWrite) {
	for i, k := range ks {
		out = append(out, kv.InFlightWrite{Key: key(k), Seq: uint32(i + 1)})
	}
	return out
}

func points(ks ...string) (out []keys.Span) {
	for _, k := range ks {
		out = append(out, point(k))
	}
	return out
}

func (c *cluster) mustGet(k string) string {
	c.t.Helper()
	v, err := c.get(bg, c.begin(kv.ReadCommitted), k)
	require.NoError(c.t, err)
	return v
}

// TestParallelCommit commits in two ranges, marks the record as COMMITTED, and resolves the intents.
func TestParallelCommit(t *testing.T) {
	c := newCluster(t, "m")
	tx := c.begin(kv.Serializable)
	require.NoError(t, c.write(tx, "a", "1"))
	require.NoError(t, c.write(tx, "z", "2"))
	v, err := c.get(bg, tx, "z")
	require.NoError(t, err)
	require.Equal(t, "2", v, "own intent")
	st, err := c.end(tx, kv.EndTxn{Commit: true, Intents: points("a", "z"), InFlight: inFlight(tx, "a", "z"), ReadsComplete: true})
	require.NoError(t, err)
	require.Equal(t, kv.TxnStaging, st)

	// A reader waits until the intents are resolved.
	got := make(chan string, 1)
	r := c.begin(kv.Serializable)
	go func() {
		v, err := c.get(bg, r, "z")
		if err != nil {
			v = err.Error()
		}
		got <- v
	}()
	waitFor(t, func() bool { return len(c.ranges[1].p.locks.Waits()) == 1 })
	st, err = c.end(tx, kv.EndTxn{Commit: true, Intents: points("a", "z")})
	require.NoError(t, err)
	require.Equal(t, kv.TxnCommitted, st)
	require.NoError(t, c.resolve(tx, kv.TxnCommitted, "a", "z"))
	require.Equal(t, "2", <-got)
	require.Equal(t, "1", c.mustGet("a"))
	// The record is removed when no intent needs it.
	_, err = c.end(tx, kv.EndTxn{Commit: true})
	require.NoError(t, err)
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryTxn, Key: tx.Anchor, PushTxn: tx}}}
	require.NoError(t, c.Send(bg, &b))
	require.Nil(t, b.Ops[0].Record)
	for _, r := range c.ranges {
		require.Zero(t, r.Stats().Intents)
		require.Zero(t, r.p.locks.Len())
	}
	// I11: a late copy of an earlier request does not create the record again.
	late := *tx
	_, err = c.end(&late, kv.EndTxn{Commit: true, Intents: points("a"), InFlight: inFlight(tx, "a")})
	var aborted *kv.TxnAbortedError
	require.ErrorAs(t, err, &aborted)
	c.ranges[0].newLease(c)
	_, err = c.end(&late, kv.EndTxn{Commit: true, Intents: points("a"), InFlight: inFlight(tx, "a")})
	require.ErrorAs(t, err, &aborted)
}

// TestRecovery checks the STAGING record of a silent coordinator. A request that meets an intent of the transaction decides the
// record. The transaction is committed if all writes exist, and otherwise aborted permanently.
func TestRecovery(t *testing.T) {
	for _, complete := range []bool{true, false} {
		c := newCluster(t, "m")
		tx := c.begin(kv.Serializable)
		require.NoError(t, c.write(tx, "a", "1"))
		if complete {
			require.NoError(t, c.write(tx, "z", "2"))
		}
		_, err := c.end(tx, kv.EndTxn{Commit: true, Intents: points("a", "z"), InFlight: inFlight(tx, "a", "z"), ReadsComplete: true})
		require.NoError(t, err)
		staged := tx.WriteTS
		c.advance(10 * time.Second)
		if complete {
			require.Equal(t, "1", c.mustGet("a"))
			require.Equal(t, "2", c.mustGet("z"))
			continue
		}
		require.Equal(t, "", c.mustGet("a"))
		// The missing write arrives late. It cannot have a timestamp at or below that of the record.
		err = c.write(tx, "z", "2")
		if err == nil {
			require.Greater(t, tx.WriteTS, staged)
		}
		_, err = c.end(tx, kv.EndTxn{Commit: true, Intents: points("a", "z")})
		var aborted *kv.TxnAbortedError
		require.ErrorAs(t, err, &aborted)
		c.advance(10 * time.Second)
		require.Equal(t, "", c.mustGet("z"))
	}
}

// TestPushSilent checks that waiting requests abort a pending transaction that is silent, but not one that sends heartbeats.
func TestPushSilent(t *testing.T) {
	c := newCluster(t)
	tx := c.begin(kv.Serializable)
	require.NoError(t, c.write(tx, "a", "1"))
	c.advance(4 * time.Second)
	beat := kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpHeartbeatTxn, Key: tx.Anchor}}}
	require.NoError(t, c.Send(bg, &beat))
	require.Equal(t, kv.TxnPending, beat.Ops[0].TxnStatus)
	c.advance(4 * time.Second)
	push := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPushTxn, Key: tx.Anchor, PushTxn: tx, PushKind: kv.PushTouch}}}
	require.NoError(t, c.Send(bg, &push))
	require.Equal(t, kv.TxnPending, push.Ops[0].TxnStatus)
	c.advance(4 * time.Second)
	require.Equal(t, "", c.mustGet("a"))
	_, err := c.end(tx, kv.EndTxn{Commit: true, Intents: points("a")})
	var aborted *kv.TxnAbortedError
	require.ErrorAs(t, err, &aborted)
	require.NoError(t, c.Send(bg, &beat))
	require.Equal(t, kv.TxnAborted, beat.Ops[0].TxnStatus)
	require.ErrorAs(t, c.write(tx, "b", "1"), &aborted, "it can not write here again")
}

// TestPushTimestamp checks that a reader moves the commit of a writer above its own timestamp, if the writer is younger or has a
// weaker isolation level.
func TestPushTimestamp(t *testing.T) {
	c := newCluster(t)
	tx := c.begin(kv.RepeatableRead)
	require.NoError(t, c.write(tx, "a", "1"))
	r := c.begin(kv.Serializable)
	v, err := c.get(bg, r, "a")
	require.NoError(t, err)
	require.Equal(t, "", v)
	_, err = c.end(tx, kv.EndTxn{Commit: true, Intents: points("a")})
	require.NoError(t, err)
	require.Greater(t, tx.WriteTS, r.ReadTS)
	require.NoError(t, c.resolve(tx, kv.TxnCommitted, "a"))
	v, err = c.get(bg, r, "a")
	require.NoError(t, err)
	require.Equal(t, "", v)
	require.Equal(t, "1", c.mustGet("a"))
}

// TestPushedSerializable checks that a SERIALIZABLE transaction does not commit above its reads without verifying them.
func TestPushedSerializable(t *testing.T) {
	c := newCluster(t, "m")
	r := c.begin(kv.Serializable)
	tx := c.begin(kv.Serializable)
	r.ReadTS = c.clock.Now() // the older transaction reads at a later snapshot
	require.NoError(t, c.write(tx, "a", "1"))
	_, err := c.get(bg, r, "a")
	require.NoError(t, err)
	_, err = c.end(tx, kv.EndTxn{Commit: true, Intents: points("a"), Reads: points("z"), ReadsComplete: true})
	var retry *kv.RetryError
	require.ErrorAs(t, err, &retry, "its reads are elsewhere")
	require.Greater(t, retry.RetryTS, r.ReadTS)
	tx.ReadTS = tx.WriteTS // as after a refresh
	_, err = c.end(tx, kv.EndTxn{Commit: true, Intents: points("a"), Reads: points("z"), ReadsComplete: true})
	require.NoError(t, err)
}

func TestRefresh(t *testing.T) {
	c := newCluster(t)
	tx := c.begin(kv.Serializable)
	from := tx.ReadTS
	c.put("k5", "x")
	tx.WriteTS = c.clock.Now()
	send := func(s keys.Span) error {
		b := kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpRefresh, Key: s.Start, EndKey: s.End, RefreshFrom: from}}}
		return c.Send(bg, &b)
	}
	var failed *kv.RefreshFailedError
	require.ErrorAs(t, send(span("k", "l")), &failed)
	require.ErrorAs(t, send(point("k5")), &failed)
	require.NoError(t, send(span("k6", "l")))
	w := c.begin(kv.ReadCommitted)
	w.ReadTS, w.WriteTS = from, from
	require.NoError(t, c.commit(bg, w, reads(), "k7", "y"))
	require.Greater(t, w.WriteTS, tx.WriteTS, "the refreshed span is remembered")
}

// TestIgnoredSeqsAndEpochs checks ROLLBACK TO SAVEPOINT with intents, and a later epoch.
func TestIgnoredSeqsAndEpochs(t *testing.T) {
	c := newCluster(t)
	tx := c.begin(kv.Serializable)
	require.NoError(t, c.write(tx, "a", "1"))
	require.NoError(t, c.write(tx, "a", "2"))
	tx.IgnoredSeqs = []kv.SeqRange{{From: 2, To: 2}}
	v, err := c.get(bg, tx, "a")
	require.NoError(t, err)
	require.Equal(t, "1", v)
	tx.Epoch++
	v, err = c.get(bg, tx, "a")
	require.NoError(t, err)
	require.Equal(t, "", v, "intents of an earlier epoch are void")
	require.NoError(t, c.write(tx, "b", "3"))
	_, err = c.end(tx, kv.EndTxn{Commit: true, Intents: points("a", "b"), ReadsComplete: true})
	require.NoError(t, err)
	require.NoError(t, c.resolve(tx, kv.TxnCommitted, "a", "b"))
	require.Equal(t, "", c.mustGet("a"))
	require.Equal(t, "3", c.mustGet("b"))
}

func TestNonTransactional(t *testing.T) {
	c := newCluster(t)
	inc := func() int64 {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpIncrement, Key: key("n"), Delta: 5}}}
		require.NoError(t, c.Send(bg, &b))
		return b.Ops[0].Result
	}
	require.EqualValues(t, 5, inc())
	require.EqualValues(t, 10, inc())
	cput := func(expected, value []byte) error {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpCompareAndPut, Key: key("c"), Value: value, Expected: expected}}}
		return c.Send(bg, &b)
	}
	require.NoError(t, cput(nil, []byte("1")))
	var failed *kv.ConditionFailedError
	require.ErrorAs(t, cput(nil, []byte("2")), &failed)
	require.Equal(t, "1", string(failed.Actual))
	require.NoError(t, cput([]byte("1"), nil))
	require.NoError(t, cput(nil, []byte("3")))

	b := kv.Batch{Ops: []kv.Op{
		{Kind: kv.OpPut, Key: key("x"), Value: []byte("1")},
		{Kind: kv.OpCompareAndPut, Key: key("x"), Value: []byte("2"), Expected: []byte("1")},
		{Kind: kv.OpGet, Key: key("x")},
	}}
	require.NoError(t, c.Send(bg, &b), "later operations see earlier ones")

	before := c.begin(kv.Serializable)
	b = kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: key("a"), EndKey: key("zz")}}}
	require.NoError(t, c.Send(bg, &b))
	require.Equal(t, "", c.mustGet("n"))
	v, err := c.get(bg, before, "n")
	require.NoError(t, err)
	require.Equal(t, "10", v)
}

// TestPutRows checks OpPutRows, also on keys that an earlier attempt has written and deleted.
func TestPutRows(t *testing.T) {
	c := newCluster(t)
	var rows kv.Rows
	for _, k := range []string{"a", "b", "c"} {
		rows.Append(key(k), []byte("of "+k), 0)
	}
	for range 2 {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPutRows, Key: key("a"), EndKey: key("d"), Value: rows.Buf}}}
		require.NoError(t, c.Send(bg, &b))
		require.Equal(t, "of a", c.mustGet("a"))
		require.Equal(t, "of c", c.mustGet("c"))
		b = kv.Batch{Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: key("a"), EndKey: key("d")}}}
		require.NoError(t, c.Send(bg, &b))
		require.Equal(t, "", c.mustGet("a"))
	}
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPutRows, Key: key("a"), EndKey: key("b"), Value: rows.Buf}}}
	require.ErrorContains(t, c.Send(bg, &b), "malformed rows")
	require.Equal(t, "", c.mustGet("a"), "nothing is written")
}

// TestProposalOutcomes checks invariant I10. An increment whose entry was dropped may be sent again. One whose outcome is unknown
// returns an ambiguous error, and readers wait until the outcome is known.
func TestProposalOutcomes(t *testing.T) {
	c := newCluster(t)
	g := c.ranges[0].group
	inc := kv.Batch{Ops: []kv.Op{{Kind: kv.OpIncrement, Key: key("n"), Delta: 1}}}
	g.fail = func() error { return errDropped }
	err := c.Send(bg, &inc)
	var notLeader *kv.NotLeaseholderError
	require.ErrorAs(t, err, &notLeader, "nothing was done")
	g.fail = nil
	require.Equal(t, "", c.mustGet("n"))

	// The entry is applied, but the answer is lost.
	g.fail, g.applyFirst = func() error { return errAmbiguous }, true
	var ambiguous *kv.AmbiguousError
	require.ErrorAs(t, c.Send(bg, &inc), &ambiguous)
	g.fail, g.applyFirst = nil, false
	require.Equal(t, "1", c.mustGet("n"), "it is known to be applied, so readers go ahead")

	// The entry is not applied yet, so no read may be served.
	g.fail = func() error { return errAmbiguous }
	require.ErrorAs(t, c.Send(bg, &inc), &ambiguous)
	g.fail = nil
	_, err = c.get(bg, c.begin(kv.ReadCommitted), "n")
	var unavailable *kv.UnavailableError
	require.ErrorAs(t, err, &unavailable)
	require.Equal(t, "", c.mustGet("other"))
	// A new leaseholder has applied all earlier entries, so it knows the outcome.
	c.ranges[0].newLease(c)
	require.Equal(t, "1", c.mustGet("n"))
}

func TestLockingScan(t *testing.T) {
	c := newCluster(t)
	c.put("k1", "a", "k2", "b", "k3", "c")
	holder := c.begin(kv.ReadCommitted)
	_, _, err := c.lock(bg, holder, "k2", kv.LockUpdate)
	require.NoError(t, err)
	scan := func(tx *kv.TxnMeta, wait kv.WaitPolicy, limit int64) ([]string, hlc.Timestamp, error) {
		b := kv.Batch{Txn: tx, Wait: wait, Ops: []kv.Op{{Kind: kv.OpScan, Key: key("k"), EndKey: key("l"),
			Lock: kv.LockNoKeyUpdate, Rows: new(kv.Rows), Seq: 1, MaxRows: limit}}}
		if err := c.Send(bg, &b); err != nil {
			return nil, 0, err
		}
		var got []string
		for pos := 0; ; {
			k, _, _, next, ok := b.Ops[0].Rows.Next(pos)
			if !ok {
				return got, b.Ops[0].TS, nil
			}
			got = append(got, string(k[1:]))
			pos = next
		}
	}
	var busy *kv.LockNotAvailableError
	skip := c.begin(kv.ReadCommitted)
	_, _, err = scan(skip, kv.WaitError, 0)
	require.ErrorAs(t, err, &busy)
	got, _, err := scan(skip, kv.WaitSkipLocked, 2)
	require.NoError(t, err)
	require.Equal(t, []string{"k1", "k3"}, got)
	unlock := kv.Batch{Txn: skip, Ops: []kv.Op{{Kind: kv.OpUnlock, Key: key("k"), EndKey: key("l")}}}
	require.NoError(t, c.Send(bg, &unlock))

	// This scan waits, and then sees everything that the holder has done, including deletions.
	done := make(chan []string, 1)
	var ts hlc.Timestamp
	go func() {
		got, at, err := scan(c.begin(kv.ReadCommitted), kv.WaitBlock, 0)
		if err != nil {
			got = []string{err.Error()}
		}
		ts = at
		done <- got
	}()
	waitFor(t, func() bool { return len(c.ranges[0].p.locks.Waits()) == 1 })
	holder.WriteTS = c.clock.Now()
	require.NoError(t, c.commit(bg, holder, reads(), "k2", ""))
	require.Equal(t, []string{"k1", "k3"}, <-done)
	require.Equal(t, holder.WriteTS, ts, "the tombstone is part of what was read")
}

func TestDecodeLocks(t *testing.T) {
	c := newCluster(t)
	tx := c.begin(kv.Serializable)
	_, _, err := c.lock(bg, tx, "a", kv.LockShare)
	require.NoError(t, err)
	_, _, err = c.lock(bg, tx, "b", kv.LockUpdate)
	require.NoError(t, err)
	p := c.ranges[0].p
	data := p.ExportLocks(keys.Span{Start: key(""), End: keys.KeyMax})
	p.LeaseEnded(errors.New("over"))
	p.LeaseStarted(c.clock.Now(), replica.PreviousLease{})
	require.Zero(t, p.locks.Len())
	p.ImportLocks(data)
	require.Equal(t, 2, p.locks.Len())
	require.True(t, p.locks.Check(key("b"), tx, kv.LockUpdate).Held)
}

func FuzzDecodeLocks(f *testing.F) {
	f.Add(encodeLocks(nil, &locktable.Memory{Forgotten: 3, Released: map[uint64]kv.LockStrength{7: kv.LockShare}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		locks, memory, err := decodeLocks(b)
		if err == nil && len(b) > 0 {
			again, recalled, err := decodeLocks(encodeLocks(locks, &memory))
			require.NoError(t, err)
			require.Equal(t, len(locks), len(again))
			require.Equal(t, memory, recalled)
		}
	})
}

// TestLargeTransactionIsCleared checks a large transaction that has committed. A request that meets its intents resolves all of
// them with a few requests, not a few intents at a time. A read does not resolve them if the transaction is known to have
// committed.
func TestLargeTransactionIsCleared(t *testing.T) {
	const rows = 6000
	single := func(kind kv.OpKind, lock kv.LockStrength) (ops []kv.Op) {
		for i := range 2000 {
			ops = append(ops, kv.Op{Kind: kind, Key: key(fmt.Sprintf("a%06d", i)), Value: []byte("w"), Seq: uint32(i + 1), Lock: lock})
		}
		return ops
	}
	for _, test := range []struct {
		name  string
		heard bool
		ops   []kv.Op
		left  int64
	}{
		{"scan", false, []kv.Op{{Kind: kv.OpScan, Key: key("a"), EndKey: key("b")}}, 0},
		{"scan, heard", true, []kv.Op{{Kind: kv.OpScan, Key: key("a"), EndKey: key("b")}}, rows},
		{"locking scan", false, []kv.Op{{Kind: kv.OpScan, Key: key("a"), EndKey: key("b"), Lock: kv.LockUpdate, Seq: 1}}, 0},
		{"locking scan, heard", true, []kv.Op{{Kind: kv.OpScan, Key: key("a"), EndKey: key("b"), Lock: kv.LockUpdate, Seq: 1}}, rows},
		{"locking gets", false, single(kv.OpGet, kv.LockUpdate), rows - 2000},
		{"writes", false, single(kv.OpPut, kv.LockNone), rows},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			tx := c.begin(kv.Serializable)
			tx.Anchor = key("a")
			b := kv.Batch{Txn: tx}
			for i := range rows {
				b.Ops = append(b.Ops, kv.Op{Kind: kv.OpPut, Key: key(fmt.Sprintf("a%06d", i)), Value: []byte("v"), Seq: uint32(i + 1)})
			}
			require.NoError(t, c.Send(bg, &b))
			_, err := c.end(tx, kv.EndTxn{Commit: true, Intents: []keys.Span{span("a", "b")}, ReadsComplete: true})
			require.NoError(t, err)
			r := c.ranges[0]
			if test.heard {
				r.p.markLargeCommitted(tx)
			}
			before, _ := r.AppliedIndex()
			met := kv.Batch{Txn: c.begin(kv.ReadCommitted), Ops: test.ops}
			met.Txn.Anchor = key("a")
			require.NoError(t, c.Send(bg, &met))
			if o := &met.Ops[0]; o.Kind == kv.OpScan {
				require.Equal(t, rows, o.Rows.Count)
			}
			after, _ := r.AppliedIndex()
			require.Less(t, after-before, raftgroup.Index(10), "log entries")
			require.Equal(t, test.left, r.Stats().Intents)
		})
	}
}

// TestMissedCommitLeavesOthersLocked checks a scan that meets several intents, one of which has just been committed. The locks of
// the other transactions must stay.
func TestMissedCommitLeavesOthersLocked(t *testing.T) {
	c := newCluster(t)
	p := c.ranges[0].p
	done, open := c.begin(kv.ReadCommitted), c.begin(kv.ReadCommitted)
	require.NoError(t, c.write(done, "a", "1"))
	_, _, err := c.lock(bg, open, "b", kv.LockUpdate)
	require.NoError(t, err)
	require.NoError(t, c.write(open, "b", "1"))
	p.markLargeCommitted(done)

	b := kv.Batch{Txn: c.begin(kv.ReadCommitted)}
	e := evaluation{p: p, req: &replica.Request{Batch: &b, Cache: p.r.TimestampCache()}, b: &b, st: &request{pushTS: c.clock.Now()}}
	err = e.conflict(&kv.IntentError{Intents: []kv.Conflict{{Key: key("a"), Holder: *done}, {Key: key("b"), Holder: *open}}})
	require.ErrorIs(t, err, replica.ErrConflict)
	require.False(t, e.st.waiting)
	require.False(t, p.locks.Check(key("a"), done, kv.LockUpdate).Held)
	require.True(t, p.locks.Check(key("b"), open, kv.LockUpdate).Held)
}

// TestLargeCommitIsForgotten checks that the state of a large transaction is removed after its end, so that it does not slow down
// later writes.
func TestLargeCommitIsForgotten(t *testing.T) {
	c := newCluster(t)
	p := c.ranges[0].p
	large := c.begin(kv.ReadCommitted)
	p.markLargeCommitted(large)
	require.NotZero(t, p.committed.count.Load())
	c.advance(2 * p.cfg.ExpireAfter)
	small := c.begin(kv.ReadCommitted)
	require.NoError(t, c.write(small, "a", "1"))
	require.NoError(t, c.resolve(small, kv.TxnCommitted, "a"))
	require.Zero(t, p.committed.count.Load())
}

// TestIntentsOverLock checks what the lock table remembers of a locked key: that there is no intent, and which version is the
// newest. This is valid only for the first write. Later writes, and a repetition of the first, must find the intent.
func TestIntentsOverLock(t *testing.T) {
	c := newCluster(t)
	c.put("a", "0", "b", "0")
	r := c.ranges[0]
	other := c.begin(kv.ReadCommitted)
	require.NoError(t, c.write(other, "c", "keeps the range from having no intents"))
	tx := c.begin(kv.ReadCommitted)
	for _, scan := range []bool{false, true} {
		k := "a"
		if scan {
			k = "b"
		}
		lock := kv.Op{Kind: kv.OpGet, Key: key(k), Lock: kv.LockUpdate, Seq: 1}
		if scan {
			lock.Kind, lock.EndKey = kv.OpScan, key(k+"x")
		}
		tx.Anchor = key("a")
		b := kv.Batch{Txn: tx, Ops: []kv.Op{lock}}
		require.NoError(t, c.Send(bg, &b))
		require.False(t, tx.ReadTS < b.Ops[0].TS)
		for _, w := range []struct {
			seq   uint32
			value string
		}{{2, "first"}, {2, "first"}, {3, "second"}} {
			b := kv.Batch{Txn: tx, Ops: []kv.Op{{Kind: kv.OpPut, Key: key(k), Value: []byte(w.value), Seq: w.seq,
				Lock: kv.LockUpdate, TS: b.Ops[0].TS, Until: b.Ops[0].Until}}}
			require.NoError(t, c.Send(bg, &b))
		}
	}
	stats, err := mvcc.ComputeStats(c.engine, r.Desc().Start, r.Desc().End)
	require.NoError(t, err)
	require.Equal(t, stats, r.Stats())
	require.Equal(t, int64(3), stats.Intents)
	// Only the second write is undone.
	tx.IgnoredSeqs = []kv.SeqRange{{From: 3, To: 3}}
	status, err := c.end(tx, kv.EndTxn{Commit: true, Intents: points("a", "b")})
	require.NoError(t, err)
	require.Equal(t, kv.TxnCommitted, status)
	require.NoError(t, c.resolve(tx, kv.TxnCommitted, "a", "b"))
	require.Equal(t, "first first", c.mustGet("a")+" "+c.mustGet("b"))
	stats, err = mvcc.ComputeStats(c.engine, r.Desc().Start, r.Desc().End)
	require.NoError(t, err)
	require.Equal(t, stats, r.Stats())
}
