package txn

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// prepareLock turns the read operation op into a locking read with the given options. It returns an error if the transaction may not take
// locks.
func (t *Txn) prepareLock(op *kv.Op, lock Locking) error {
	if lock.Strength == kv.LockNone {
		return nil
	}
	if t.opts.ReadOnly {
		return ErrReadOnly
	}
	if err := checkDelegate(t); err != nil {
		return err
	}
	t.requestLocks()
	op.Lock, op.Seq, op.NoWrite = lock.Strength, nextSeq(&t.meta), lock.NoWrite
	return nil
}

// requestLocks adds t to the gateway's registry, so that the transactions that wait for its locks can ask this node whether t is alive. It
// must be called before t sends a request for a lock.
func (t *Txn) requestLocks() {
	if !t.locks.requested {
		t.locks.requested = true
		t.db.registry.add(t)
	}
}

// LockKey locks key without reading it. Unlike a read, it does not pin the transaction to its current snapshot. LockKey is permitted in
// read-only transactions.
func (t *Txn) LockKey(ctx context.Context, key []byte, lock Locking) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	if t.IsTemporary(key) {
		return nil
	}
	if err := checkDelegate(t); err != nil {
		return err
	}
	t.requestLocks()
	b := t.newBatch(1)
	b.Wait = lock.Wait
	op := &b.Ops[0]
	op.Kind, op.Key, op.Lock, op.Seq = kv.OpGet, key, lock.Strength, nextSeq(&t.meta)
	if err := t.reading(Snapshot{}).send(ctx, b); err != nil {
		return err
	}
	t.noteLock(key, op.TS, op)
	return nil
}

// noteLock adds a lock that op has taken to the transaction's list of locks. The commit verifies that the lock was not lost (I13), and the
// end of the transaction releases it. versionTS is the timestamp of the key's newest version.
func (t *Txn) noteLock(key []byte, versionTS hlc.Timestamp, op *kv.Op) {
	l := kv.LockedKey{Key: t.mem.copy(key), Strength: op.Lock, ReadTS: versionTS, Seq: op.Seq, Until: op.Until}
	t.locks.mu.Lock()
	if n := len(t.locks.keys); n == cap(t.locks.keys) {
		t.locks.keys = slices.Grow(t.locks.keys, n) // append would copy a long list five times
	}
	t.locks.keys = append(t.locks.keys, l)
	t.locks.mu.Unlock()
	if op.Result&kv.Undecided != 0 {
		t.locks.dependencies = append(t.locks.dependencies, l)
	}
}

const lockSearchMax = 16

// preventsWrites reports whether a lock keeps other transactions from all changes of its key.
func preventsWrites(s kv.LockStrength) bool { return s > kv.LockKeyShare }

// catchUp handles a locking read that has found a version at ts. If ts is above the snapshot, the row has changed since, and the isolation
// level decides:
//
//   - SERIALIZABLE moves to a later snapshot, if all earlier reads are still valid there.
//   - REPEATABLE READ fails, if the transaction has read anything before.
//   - READ COMMITTED continues, because it always uses the newest versions of locked rows.
//
// Call catchUp before the current read is added to the read set.
//
// Normally the snapshot moves only to ts. The caller passes protected as true if its locks prevent any change to the result of the read.
// The snapshot then moves further, to the present time. The caller must then call noteLockedVersion, which keeps the read valid after the
// locks are released.
func (r *reading) catchUp(ctx context.Context, ts hlc.Timestamp, key []byte, protected bool) error {
	t := r.t
	if ts <= r.timestamp() {
		return nil
	}
	t.db.cfg.Clock.Update(ts)
	if r.isolation() == kv.ReadCommitted {
		t.meta.WriteTS = max(t.meta.WriteTS, ts)
		return nil
	}
	to := ts
	if protected {
		to = t.furthest(ts, kv.RetryWriteTooOld)
	}
	return t.moveWithPlans(ctx, to, ts, kv.RetryWriteTooOld, kv.Conflict{Key: keys.Clone(key), Since: ts})
}

// Unlock releases locks before the end of the transaction, which must not have written the keys. keep has a sequence number for each key.
// The key keeps the weaker lock that it had at this number, or none if the number is 0. The leaseholders remember the locks like those of
// a commit, so an earlier holder that has lost one cannot get it back (locktable.Memory).
//
// Like RollbackTo, Unlock continues briefly after ctx has ended. If a leaseholder does not answer, Unlock returns an error, and the locks are
// released in the background. The transaction must then never lock a fully released key again, because the request can arrive late. The
// caller should also call Unlock again later. The background attempt may fail too, and the leaseholder ignores a downgrade that a later
// request has overtaken (locktable.Table.ReleaseSince).
func (t *Txn) Unlock(ctx context.Context, keep map[string]uint32) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool {
			seq, listed := keep[string(l.Key)]
			return listed && (seq == 0 || l.Seq > seq)
		})
	})
	return t.db.unlockNowOrLater(ctx, &t.meta, func() (ops []kv.Op) {
		for _, key := range slices.Sorted(maps.Keys(keep)) {
			op := kv.Op{Kind: kv.OpUnlock, Key: keys.Key(key), Commit: true}
			if seq := keep[key]; seq != 0 {
				op.UnlockFrom = seq + 1
			}
			ops = append(ops, op)
		}
		return ops
	})
}

// UnlockSince releases all locks taken after the sequence number seq. The transaction must have no writes after seq.
func (t *Txn) UnlockSince(ctx context.Context, seq uint32) error {
	if n := len(t.locks.dependencies); n > 0 && t.locks.dependencies[n-1].Seq > seq {
		if err := t.confirm(ctx); err != nil { // this needs the locks
			return err
		}
	}
	if err := t.keepReadsSince(ctx, seq); err != nil {
		return err // the locks stay, and the commit verifies the reads again
	}
	n := len(t.locks.keys)
	for n > 0 && t.locks.keys[n-1].Seq > seq {
		n--
	}
	undone := t.locks.keys[n:]
	if len(undone) == 0 {
		return nil
	}
	b := t.newBatch(len(undone))
	for i := range undone {
		b.Ops[i] = kv.Op{Kind: kv.OpUnlock, Key: undone[i].Key, UnlockFrom: seq + 1}
	}
	t.locks.change(func(l []kv.LockedKey) []kv.LockedKey { return l[:n] })
	err := t.db.cfg.Sender.Send(ctx, b)
	if err != nil { // the locks may still exist, so the rollback that follows must release them
		t.locks.change(func(l []kv.LockedKey) []kv.LockedKey { return append(l, undone...) })
		nextSeq(&t.meta) // a late copy must not release what the next request locks
	}
	return err
}

// unlockKeysSince releases those locks on the keys ks that the transaction has taken after the sequence number seq. If a key had a weaker
// lock before seq, it keeps that lock. The transaction must be open, and must not have written these keys after seq.
func (t *Txn) unlockKeysSince(ctx context.Context, ks [][]byte, seq uint32) error {
	if len(ks) == 0 || t.meta.Seq == seq {
		return nil
	}
	if !slices.IsSortedFunc(ks, bytes.Compare) {
		ks = slices.SortedFunc(slices.Values(ks), bytes.Compare)
	}
	listed := func(key []byte) bool {
		_, found := slices.BinarySearchFunc(ks, key, bytes.Compare)
		return found
	}
	// If a read of these keys has moved the snapshot, only the locks keep earlier writers out of the snapshot (lagging.go).
	if slices.ContainsFunc(t.reads.lagging, func(u laggingRead) bool { return u.locked && listed(u.span.Start) }) {
		if err := t.recordReads(ctx); err != nil {
			return err
		}
	}
	released := func(l kv.LockedKey) bool { return l.Seq > seq && listed(l.Key) }
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey { return slices.DeleteFunc(locks, released) })
	// A remaining commit dependency would make confirm lock the key again. It is not needed: only updates of existing rows create one, and
	// the caller does not use a row that it unlocks.
	t.locks.dependencies = slices.DeleteFunc(t.locks.dependencies, released)
	b := t.extraBatch(len(ks))
	for i, key := range ks {
		b.Ops[i] = kv.Op{Kind: kv.OpUnlock, Key: key, UnlockFrom: seq + 1}
	}
	return t.db.cfg.Sender.Send(ctx, b)
}

// UnlockReads releases the locks that ReadKeys has taken for the given reads. The transaction must not have written these keys since. A key
// stays locked if an earlier or a later request of the transaction has locked it, too.
func (t *Txn) UnlockReads(ctx context.Context, reads []Read) error {
	if len(reads) == 0 {
		return nil
	}
	seqs, first := make(map[string]uint32, len(reads)), t.meta.Seq
	for i := range reads {
		if r := &reads[i]; r.Locked && r.seq != 0 {
			seqs[string(r.Key)], first = r.seq, min(first, r.seq)
		}
	}
	for i := len(t.locks.keys) - 1; i >= 0 && t.locks.keys[i].Seq > first; i-- {
		if l := &t.locks.keys[i]; l.Seq > seqs[string(l.Key)] {
			delete(seqs, string(l.Key))
		}
	}
	if len(seqs) == 0 {
		return nil
	}
	if err := t.confirm(ctx); err != nil { // this needs the locks
		return err
	}
	if err := t.keepReadsSince(ctx, first-1); err != nil {
		return err
	}
	b := t.extraBatch(0)
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		from := len(locks)
		for from > 0 && locks[from-1].Seq >= first {
			from--
		}
		kept := slices.DeleteFunc(locks[from:], func(l kv.LockedKey) bool {
			if l.Seq != seqs[string(l.Key)] {
				return false
			}
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpUnlock, Key: l.Key, UnlockFrom: l.Seq})
			return true
		})
		return locks[:from+len(kept)]
	})
	return t.db.cfg.Sender.Send(ctx, b)
}

// unlockFailed cleans up after a batch whose wait for a lock has ended with err. The batch may have taken other locks before that wait.
// If ctx has ended, it may also have got the lock that it waited for. These locks are not in the transaction's list, so unlockFailed releases them.
func unlockFailed(ctx context.Context, t *Txn, b *kv.Batch, err error) {
	lock, refused := errors.AsType[*kv.LockNotAvailableError](err)
	_, deadlock := errors.AsType[*kv.DeadlockError](err)
	scans := b.Ops[0].Kind == kv.OpScan
	switch {
	case ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded):
		unlockBriefly(ctx, t, unlockOpsOf(b))
	case deadlock || refused && (lock.TimedOut || scans):
		unlockBatch(ctx, t, b)
	}
}

// unlockBatch releases the locks that a batch may have taken before one was refused.
func unlockBatch(ctx context.Context, t *Txn, b *kv.Batch) {
	if len(b.Ops) > 1 || b.Ops[0].Kind == kv.OpScan {
		unlockBriefly(ctx, t, unlockOpsOf(b))
	}
}

// unlockOpsOf returns the operations that release the locks of a batch.
func unlockOpsOf(b *kv.Batch) (ops []kv.Op) {
	for i := range b.Ops {
		if o := &b.Ops[i]; o.Lock != kv.LockNone && o.Seq != 0 {
			ops = append(ops, kv.Op{Kind: kv.OpUnlock, Key: o.Key, EndKey: o.EndKey, UnlockFrom: o.Seq})
		}
	}
	return ops
}

// unlockBriefly makes one quick attempt to release some of the transaction's locks, by sending the OpUnlocks in ops. It tries even if ctx
// has ended, and gives up after outcomeGrace. Waiting for the election of a new leaseholder would be useless, because that leaseholder
// would not have these locks.
func unlockBriefly(ctx context.Context, t *Txn, ops []kv.Op) {
	if len(ops) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), outcomeGrace)
	defer cancel()
	_ = t.db.cfg.Sender.Send(ctx, &kv.Batch{Header: t.header(), Ops: ops})
	nextSeq(&t.meta) // a late copy must not release what the next request locks
}
