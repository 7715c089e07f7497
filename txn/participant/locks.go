package participant

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/txn/locktable"
)

// This file verifies that a transaction still has its locks (I13).
//
// Locks are in memory, and are lost with the lease. Suppose that T1 locks k, the leaseholder crashes, and T2 gets the lock of k from the
// next leaseholder. T1 does not know this, and must not commit as if it had held the lock all along. There are two protections.
//
// The first protection is a guarantee: a transaction that gets a lock is told a time before which no other transaction can get that lock.
// This time is never later than the promised end of the lease, so no other leaseholder can give the lock away earlier. A transaction that
// commits before this time need not verify the lock (EndTxn.Deadline). The next holder of the lock reads the key at a later timestamp, and
// the timestamp cache then forces later writes of the key above the first transaction's commit.
//
// The second protection applies if a transaction commits after the guarantee of its locks has expired: the leaseholder verifies these
// locks. If the leaseholder has lost no locks since the transaction began, all of them still exist (locktable.Table.Whole). So one request
// is usually enough for any number of locks. Otherwise, each lock is checked. A lock is valid if it still exists. A lost lock is also valid
// if no other transaction has had a conflicting lock (locktable.Memory), and the row has no newer version. For any other lock, the error is
// RetryLockLost.

// lockGood is the maximum time for which a leaseholder guarantees that no other transaction gets a granted lock. A transaction that commits
// within this time need not verify the lock.
//
// The lease lasts longer than this time, but it can end early in two ways. Neither breaks the guarantee:
//   - A planned transfer hands the locks over to the next leaseholder, whose lease also lasts for at least lockGood.
//   - A restarted leaseholder grants no locks until its clock has passed a limit that it had stored on disk before the restart
//     (hlc.Clock.Bound). No guarantee extends beyond that limit.
//
// The guarantee can fail in one case: the lease is transferred, and the new leaseholder crashes before the guarantee has expired. The next
// leaseholder then receives no locks, and asks the gateways for them (lostlocks.go). If a gateway does not report its lock, two
// transactions may have the same lock for less than lockGood. If both write the row, one of them still fails, because the write verifies
// the lock (lockStatus). But if both have locked the row in order to write something else, both may commit.
const lockGood = 800 * time.Millisecond

// guarantee promises a transaction that no other transaction gets its locks before the returned time, even if this leaseholder fails. The
// result is never later than leaseUntil, the time until which this replica's lease is certain to last.
//
// Call this method before the locks are taken or verified, and not afterwards. Locks without a guarantee can be released by a concurrent
// request that suspects their gateway to be dead (releaseSilent). So a guarantee that is given afterwards could cover locks that are
// already gone.
func (p *Participant) guarantee(id kv.TxnID, leaseUntil hlc.Timestamp) hlc.Timestamp {
	clock := p.r.Clock()
	until := min(leaseUntil, clock.Peek().Add(lockGood), clock.Bound())
	p.locks.Guarantee(id, until)
	return until
}

// importLocks adds locks that a previous leaseholder has granted. That leaseholder may just have promised their holders that they keep the
// locks for lockGood, so importLocks repeats this promise.
func (p *Participant) importLocks(locks []locktable.Lock) {
	p.locks.Import(locks, p.r.Clock().Peek().Add(lockGood))
}

// releaseSilent releases the locks of a transaction that has no intents, and whose gateway does not answer.
//
// The gateway may still be alive. Each lock came with a promise that it lasts until a certain time, and the transaction may commit before
// that time without asking again. So the locks stay until the promise has expired. releaseSilent also records the locked keys in the
// timestamp cache as read now. So if the transaction has committed after all, the next writers of these keys get later timestamps.
//
// The other replicas must learn of the release first. If that fails, the locks stay, and the waiting request tries again.
func (p *Participant) releaseSilent(ctx context.Context, id kv.TxnID) {
	expiry := p.r.Clock().Now()
	release := func() {
		now := p.r.Clock().Now()
		p.noteHeld(id, everything, now)
		p.locks.ReleaseExpired(id, expiry, now)
	}
	switch {
	case !p.locks.Expired(id, expiry):
	case invariant.Mutated(invariant.ReviveLocks):
		release()
	case p.r.AnnounceLostLocks(ctx, expiry, release) == nil:
		p.announceLocks()
	}
}

// releaseEnded releases the locks of a transaction that is known to have ended, without waiting for its own request to release them. If the
// transaction has committed, the next writers of its locked keys must commit after it (see heldUntilCommit). So releaseEnded records these
// keys in the timestamp cache as read at the current time. The caller must first have moved this node's clock up to the commit timestamp.
func (p *Participant) releaseEnded(id kv.TxnID) {
	now := p.r.Clock().Now()
	p.noteHeld(id, everything, now)
	p.locks.ReleaseGone(id, now)
}

// verifyLock evaluates an OpVerifyLock, which checks that a transaction has not lost its locks. It sets o.TS to the time until which the
// locks are now guaranteed. For a span, o.TS is zero if any lock may have been lost. For a single key, a lock that is no longer valid
// causes an error.
func (e *evaluation) verifyLock(o *kv.Op) error {
	t := e.b.Txn
	if t == nil {
		return errNeedsTxn
	}
	o.TS = e.p.guarantee(t.ID, e.req.Lease.Until)
	if o.EndKey != nil {
		if !e.p.locks.Whole(o.RefreshFrom) {
			o.TS = 0
		}
		return nil
	}
	l := kv.LockedKey{Key: o.Key, Strength: o.Lock, ReadTS: o.RefreshFrom, Seq: o.Seq, Until: o.Until}
	s, err := e.lockStatus(&l, o.Seq)
	if err == nil && !s.Held {
		err = e.unchanged(&l)
	}
	return err
}

// lockStatus checks that a transaction has not lost a lock on which it relies. It returns an error if another transaction may have held a
// conflicting lock in the meantime. If the lock was lost, but without such a conflict, lockStatus takes the lock again with the sequence
// number seq. With a seq of 0, it does not take the lock. If the result's field Held is false, the caller must still check whether the key
// has changed.
func (e *evaluation) lockStatus(l *kv.LockedKey, seq uint32) (locktable.Status, error) {
	s, taken := e.p.locks.Verify(l.Key, e.b.Txn, l.Strength, l.Until, seq)
	if !taken || invariant.Mutated(invariant.ForgetLocks) {
		s.Held = s.Held && e.p.sameLock(&s, l.Until)
		return s, nil
	}
	// The lock table cannot prove that no other transaction has had the lock. But if the transaction has already stored a write of the key,
	// that write serves as a lock too, and cannot be lost. So look for the transaction's provisional version (spills.go) or its intent.
	if spilled, err := e.c.SpilledLock(l.Key, kv.TxnID{}); err != nil || spilled.Strength >= l.Strength && spilled.Txn.ID == e.b.Txn.ID {
		return s, err
	}
	if !e.req.NoIntents {
		i, err := mvcc.GetIntent(e.c, l.Key)
		if err != nil || i != nil && i.Txn.ID == e.b.Txn.ID && i.Txn.Epoch == e.b.Txn.Epoch && len(i.Writes) > 0 {
			return s, err
		}
	}
	return s, lockLost(l.Key, 0)
}

// sameLock reports whether a transaction has certainly held its lock on a key without a break. It returns false if a failover may have
// dropped the lock, and the transaction may then have locked the key again under the present lease.
//
// The parameter until is the end of the guarantee that came with the original lock. A guarantee lasts for at most lockGood. So if it ends
// more than lockGood after the start of the present lease, the original lock was granted under this lease, and no failover has happened
// since.
func (p *Participant) sameLock(s *locktable.Status, until hlc.Timestamp) bool {
	return until > s.Since.Add(lockGood+p.r.Clock().MaxOffset())
}

// lockLost returns the error for a transaction that has lost its lock on key. The parameter since is the timestamp of a version that
// another transaction has written to the row, or 0 if none is known. This timestamp must not be in the future, because the coordinator
// moves its clock forward to it.
func lockLost(key keys.Key, since hlc.Timestamp) error {
	return &kv.RetryError{Reason: kv.RetryLockLost, RetryTS: since, Conflict: kv.Conflict{Key: keys.Clone(key), Since: since}}
}

// unchanged returns an error if another transaction has written the key of the lock l since the key was read under that lock. Only writes
// that the lock should have prevented count.
func (e *evaluation) unchanged(l *kv.LockedKey) error {
	if spilled, err := e.c.SpilledLock(l.Key, e.b.Txn.ID); err != nil || l.Strength.Conflicts(spilled.Strength) {
		return cmp.Or(err, lockLost(l.Key, 0))
	}
	n, err := e.newest(l.Key)
	if err != nil {
		return err
	}
	since, live := n.TS, n.Live
	if !e.req.NoIntents {
		i, err := mvcc.GetIntent(e.c, l.Key)
		if err != nil {
			return err
		}
		// Check whether another transaction has written an intent on the key since the lock was taken. l.ReadTS is the timestamp of the
		// value that was read under the lock. An intent at or below this timestamp is no conflict: it is the committed but unresolved write
		// that was read.
		if i != nil && i.Txn.ID != e.b.Txn.ID && len(i.Writes) > 0 && i.Txn.WriteTS > max(since, l.ReadTS) {
			since = i.Txn.WriteTS
			live = !slices.ContainsFunc(i.Writes, func(w mvcc.IntentWrite) bool { return w.Deleted })
		}
	}
	if since <= l.ReadTS || invariant.Mutated(invariant.ForgetLocks) {
		return nil
	}
	if l.Strength == kv.LockKeyShare && live {
		// A lock FOR KEY SHARE permits updates of the row, except its key. So only check that the row existed and still exists.
		res, err := e.c.Get(l.Key, &mvcc.ReadOptions{TS: l.ReadTS, NoIntents: true})
		if err != nil || res.Found {
			return err
		}
	}
	return e.changedUnderLock(l.Key, l.Seq, since)
}

// changedUnderLock returns the error for a locked key whose newest version is newer than the version that was read under the lock. The
// caller passes the sequence number of the lock, and the timestamp of the newest version.
//
// changedUnderLock returns nil in one case: a large transaction has first stored a write of the key, and has locked the key only later. Its
// locking read has then returned its own write, without the timestamp of the newest committed version. So that version wrongly looks newer
// than the lock. In fact, the stored write has kept all other writers away.
func (e *evaluation) changedUnderLock(key keys.Key, seq uint32, since hlc.Timestamp) error {
	l, err := e.c.SpilledLock(key, kv.TxnID{})
	earlier := func(s uint32) bool { return s != 0 && s <= seq && !e.b.Txn.Ignored(s) }
	if err != nil || l.Txn != nil && l.Txn.ID == e.b.Txn.ID && slices.ContainsFunc(l.Seqs[:], earlier) {
		return err
	}
	return lockLost(key, since)
}

// verifyLocks verifies the locks in this range on which a commit relies.
func (e *evaluation) verifyLocks(end *kv.EndTxn) error {
	if e.p.locks.Whole(e.b.Txn.StartTS) {
		return nil
	}
	for i := range end.Locks {
		l := &end.Locks[i]
		if l.ReadTS == hlc.Max || !e.p.r.ContainsKey(l.Key) {
			continue // the lock is from an earlier epoch, or in another range
		}
		s, err := e.lockStatus(l, 0)
		if err != nil {
			return err
		}
		if s.Held {
			continue
		}
		if !e.st.widened && !e.writes(l.Key) {
			return e.widen(end)
		}
		if err := e.unchanged(l); err != nil {
			return err
		}
	}
	return nil
}

// heldUntilCommit records the keys that t has locked in span as read at t's commit timestamp. It is called before the locks are released.
// So a transaction that waits for such a lock and then writes the key commits later than t.
//
// Without this order of commits, a foreign key could be violated. Suppose that t locks a parent row, inserts a child row, and commits at
// 30. A SERIALIZABLE transaction with a snapshot at 20 then gets the lock, sees no child, and deletes the parent. This second transaction
// must not commit at 20. The entry in the timestamp cache forces its commit above 30, so it refreshes its reads and finds the child.
//
// If t is SERIALIZABLE, heldUntilCommit does nothing, because the reads of t are recorded at its commit timestamp anyway.
func (p *Participant) heldUntilCommit(t *kv.TxnMeta, span keys.Span) {
	if t.Isolation != kv.Serializable {
		p.noteHeld(t.ID, span, t.WriteTS)
	}
}

// noteHeld records each key that the transaction has locked in span as read at ts, in the timestamp cache. If there are very many locks, it
// records the whole span instead.
func (p *Participant) noteHeld(id kv.TxnID, span keys.Span, ts hlc.Timestamp) {
	cache := p.r.TimestampCache()
	if !p.locks.EachHeld(id, span, func(key keys.Key) { cache.AddPoint(key, ts, id) }) {
		cache.AddSpan(span.Start, span.End, ts, id)
	}
}

// unlock evaluates an OpUnlock.
func (p *Participant) unlock(t *kv.TxnMeta, o *kv.Op) {
	id, span := t.ID, o.Span()
	switch {
	case o.Commit && o.UnlockFrom != 0:
		p.locks.Remember(id, span, p.r.Clock().Peek())
		p.locks.ReleaseSince(t, span, o.UnlockFrom)
	case o.Commit:
		p.heldUntilCommit(t, span)
		p.locks.ReleaseUnwritten(id, span, p.r.Clock().Peek())
	case o.UnlockFrom != 0:
		p.locks.ReleaseSince(t, span, o.UnlockFrom)
	case span.IsPoint():
		p.locks.ReleaseKey(id, o.Key)
	default:
		p.locks.ReleaseSpan(id, span, 0)
	}
}
