package txn

import (
	"bytes"
	"context"
	"sort"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file verifies that the transaction still has its locks when it commits (I13).
//
// Locks are only in the memory of their leaseholders. If a leaseholder crashes, another transaction may get the same lock from its
// successor. But an extra round trip to check the locks would slow down every commit.
//
// So each lock comes with a guarantee: no other transaction can get it before a time that is somewhat less than a second ahead
// (kv.Op.Until). A transaction that commits before this time need not verify the lock. A one-phase commit verifies the locks in its own
// range as part of the commit request. Any other lock whose guarantee has expired is verified in a separate request, before the commit is
// sent. Verifying it later would be too late, because a parallel commit has succeeded once its record and intents exist.

// verifySlack is the time that a commit is assumed to need. A leaseholder promises each row lock only until some time (kv.Op.Until), and
// the transaction must commit before then. If less than verifySlack is left, the coordinator first verifies the lock, which also extends
// the promise.
const verifySlack = 100 * time.Millisecond

// VerifyLocks returns a *kv.RetryError if a lock may have been lost. If the locks protect the writes of another transaction, deadline is the last
// timestamp at which that one may commit. It is 0 if t has no locks. VerifyLocks usually sends at most one request within the guarantee of a lock.
func (t *Txn) VerifyLocks(ctx context.Context) (deadline hlc.Timestamp, err error) {
	if t.status != statusOpen {
		return 0, ErrFinished
	}
	// A leaseholder cannot extend the guarantee while its lease or the stored bound of its clock is overdue, for example after a slow sync.
	for waited := time.Duration(0); ; waited += verifySlack {
		if err := t.committer.verifyLocks(ctx, nil, 0); err != nil {
			return 0, err
		}
		if t.locks.validUntil > t.db.Now() || waited >= guaranteeWaitMax {
			return t.locks.commitDeadline(0), nil
		}
		select {
		case <-time.After(verifySlack):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// guaranteeWaitMax limits how long VerifyLocks waits for a guarantee that has not expired yet.
const guaranteeWaitMax = 5 * time.Second

// verifyLocks asks the leaseholders whether the transaction still holds its locks, which a failover can lose. Afterwards, the transaction
// must commit before t.locks.validUntil.
//
// Two kinds of locks need no question. Each lock is guaranteed until some time, even across a failover (kv.Op.Until), and verifyLocks skips
// it if that time is far enough ahead. It also skips the locks in the given range, if any, because the one-phase commit in that range
// checks them.
//
// The parameter late is usually zero. It is set if an earlier attempt to commit has failed because its timestamp was beyond the guarantee
// of the locks. late is then that timestamp, and the new guarantee must cover it.
func (m *committer) verifyLocks(ctx context.Context, within *kv.RangeDescriptor, late hlc.Timestamp) error {
	t := m.txn
	t.locks.validUntil = hlc.Max
	if len(t.locks.keys) == 0 {
		return nil
	}
	least := max(t.db.cfg.Clock.Now(), t.meta.WriteTS, late).Add(verifySlack)
	var old []keys.Span
	for i := range t.locks.keys {
		l := &t.locks.keys[i]
		switch {
		case l.ReadTS == hlc.Max || within != nil && within.Contains(l.Key):
		case l.Until > least:
			t.locks.validUntil = min(t.locks.validUntil, l.Until)
		default:
			old = addPoint(old, l.Key, lockSpansMax)
		}
	}
	if len(old) == 0 {
		return nil
	}
	old = joinSpans(old, lockSpansMax)
	good, err := m.verifySpans(ctx, old)
	for attempt := 0; good == 0 && err == nil && attempt < verifyAttemptsMax; attempt++ {
		if err = m.verifyEach(ctx); err == nil {
			good, err = m.verifySpans(ctx, old)
		}
	}
	if err != nil {
		return err
	}
	if good == 0 {
		return &kv.RetryError{Reason: kv.RetryLockLost, RetryTS: t.db.cfg.Clock.Now()}
	}
	t.locks.validUntil = min(t.locks.validUntil, good)
	t.locks.mu.Lock()
	defer t.locks.mu.Unlock()
	for i := range t.locks.keys {
		if l := &t.locks.keys[i]; l.Until <= least && l.ReadTS != hlc.Max && (within == nil || !within.Contains(l.Key)) {
			l.Until = good
		}
	}
	return nil
}

const (
	// lockSpansMax is the number of spans into which a commit merges its locked keys, so that it can verify many locks with a few
	// operations.
	lockSpansMax = 16
	// verifyBatchOps is the maximum number of locks in one batch when the locks must be verified one by one (verifyEach).
	verifyBatchOps = 5000
	// verifyAttemptsMax limits how often a verification starts again because another lease has begun while it ran.
	verifyAttemptsMax = 10
)

// verifySpans asks the leaseholders whether the transaction still holds all its locks in spans. Locks can be lost when a range gets a new
// leaseholder. verifySpans returns the time until which no other transaction can get these locks, or zero if some of them may have been
// lost.
func (m *committer) verifySpans(ctx context.Context, spans []keys.Span) (hlc.Timestamp, error) {
	t := m.txn
	ops := make([]kv.Op, len(spans))
	for i, s := range spans {
		ops[i] = kv.Op{Kind: kv.OpVerifyLock, Key: s.Start, EndKey: endOf(s), RefreshFrom: max(t.meta.StartTS, t.locks.verifiedAt)}
	}
	meta := t.meta
	b := kv.Batch{Txn: &meta, GatewayNode: t.db.cfg.Node, Ops: ops}
	if err := t.db.cfg.Sender.Send(ctx, &b); err != nil {
		return 0, err
	}
	good := hlc.Max
	for i := range ops {
		good = min(good, ops[i].TS)
	}
	return good, nil
}

// verifyEach verifies each lock separately. A lost lock is taken again if no other transaction has had it.
func (m *committer) verifyEach(ctx context.Context) error {
	t := m.txn
	meta := t.meta
	// Note the time before the locks are verified one by one. Locks are lost only when a range gets a new lease. So the next verification
	// (verifySpans) need not look at each lock again. It only has to check that no new lease has begun since this time.
	from := t.db.cfg.Clock.Now()
	meta.WriteTS = max(meta.WriteTS, from)
	ops := make([]kv.Op, 0, min(len(t.locks.keys), verifyBatchOps))
	for i := range t.locks.keys {
		if l := &t.locks.keys[i]; l.ReadTS != hlc.Max {
			ops = append(ops, kv.Op{Kind: kv.OpVerifyLock, Key: l.Key, Lock: l.Strength, Seq: l.Seq, RefreshFrom: l.ReadTS, Until: l.Until})
		}
		if len(ops) == verifyBatchOps || i == len(t.locks.keys)-1 && len(ops) > 0 {
			b := kv.Batch{Txn: &meta, GatewayNode: t.db.cfg.Node, Ops: ops}
			if err := t.db.cfg.Sender.Send(ctx, &b); err != nil {
				return err
			}
			ops = ops[:0]
		}
	}
	t.locks.verifiedAt = from
	return nil
}

// writeFinder looks up keys in a list of writes that is sorted by key. It remembers its last position, so it is fastest if the keys are
// looked up in ascending order, as in a bulk load.
type writeFinder struct {
	writes []kv.Op
	next   int
}

func (f *writeFinder) find(key []byte) (at int, ok bool) {
	n := len(f.writes)
	if f.next == n || !bytes.Equal(f.writes[f.next].Key, key) {
		if (f.next == 0 || bytes.Compare(f.writes[f.next-1].Key, key) < 0) && (f.next == n || bytes.Compare(key, f.writes[f.next].Key) < 0) {
			return 0, false // fast, because there can be a million locks in one gap
		}
		f.next = sort.Search(n, func(i int) bool { return bytes.Compare(f.writes[i].Key, key) >= 0 })
		if f.next == n || !bytes.Equal(f.writes[f.next].Key, key) {
			return 0, false
		}
	}
	f.next++
	return f.next - 1, true
}
