package txn

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// Read holds the request for one key in a call of ReadKeys, and its result.
type Read struct {
	Key  []byte
	Lock Locking
	// NoValue is true if the caller does not need Value, so the leaseholder need not send it.
	NoValue bool

	// ReadKeys stores its results in this and the following fields. Read.TS is the timestamp of the key's version, or zero if the
	// transaction itself has written or deleted the key. Read.Locked is true if the transaction holds the key's lock. With SKIP LOCKED, a
	// key that another transaction has locked counts as not found.
	Found, Locked bool
	Value         []byte
	TS            hlc.Timestamp
	// Withheld is set if the value was too large for the leaseholder's answer. It is then the size of the value in bytes. To get the value,
	// the caller passes this Read to ReadKeys again.
	Withheld int64
	// Moved is set if another transaction has changed the row's primary key, and the locking read has followed the row. It then points to
	// the results for the new key. In the read of the old key, Read.Found is false.
	Moved *Read
	// Exclusive is set only by reads that lock FOR KEY SHARE. It is true if another transaction has locked the row FOR UPDATE and has
	// updated it, after the time at which the caller first saw the row (Locking.Since).
	Exclusive bool

	// ended is the timestamp at which the row that the caller had seen under Key was deleted, or got another primary key. It is 0 if the
	// row is still there (moved.go).
	ended hlc.Timestamp
	// Read.sent is true if this read is part of the batch for the leaseholders, and Read.seq is then the sequence number of its lock.
	// Read.buffered is true if the result comes from the transaction's own write buffer.
	seq            uint32
	sent, buffered bool
}

// KeyOptions configures ReadKeys.
type KeyOptions struct {
	// Try makes ReadKeys take either all locks or none, without ever waiting. Each read must ask for a lock, and the strengths may differ.
	Try bool
	// Borrow lets ReadKeys return the first value in a buffer that the transaction reuses, which saves an allocation. The value is then
	// valid only until the next call of a method of the transaction.
	Borrow bool
}

// ErrContended means that an attempt to lock several keys without waiting (KeyOptions.Try) has given up, and has taken no locks. Either
// another transaction has locked a key or changed it too recently, or the values are too large for one answer. The caller must try fewer
// keys, or use a read that may wait.
var ErrContended = errors.New("txn: the keys cannot be locked at once")

// shareBytesMin keeps a read of very many small rows within one round trip. ReadKeys limits the size of its answer, and divides this limit
// among the keys. Each key gets at least shareBytesMin bytes, even if the answer then exceeds the limit. That is acceptable, because the
// request itself needs about as much memory for each key.
const shareBytesMin = 1 << 10

// ReadKeys reads keys in one round trip. Either all reads lock or none does. Without opt.Try, their locks may differ only in strength.
// A locking read first takes the lock, even if
// the key does not exist. Then it returns the newest value, and moves the snapshot forward to that value if the isolation level permits
// this.
//
// The size of the answer is limited, because a thousand values of 1 MB must not arrive at once. The limit is DefaultPageBytes, and each
// range gets a part of it in proportion to its number of keys. If a value does not fit, the range reports only its size (Read.Withheld).
// The value of the first key is always returned. All keys are still locked and count as read, so isolation does not depend on the size of
// the values.
func (t *Txn) ReadKeys(ctx context.Context, at Snapshot, reads []Read, opt KeyOptions) (err error) {
	if t.status != statusOpen {
		return ErrFinished
	}
	if len(reads) == 0 {
		return nil
	}
	if err := t.confirmFor(ctx, reads); err != nil {
		return err
	}
	r, before, lock := t.reading(at), t.meta.Seq, reads[0].Lock
	for i := range reads {
		invariant.Check((reads[i].Lock.Strength == kv.LockNone) == (lock.Strength == kv.LockNone), "a read must lock all its keys or none")
	}
	r.acceptNewer = lock.AcceptNewer
	switch {
	case opt.Try:
		err = r.keys(ctx, reads, opt, kv.WaitError)
	case r.presentOnly(lock):
		err = r.lockPresent(ctx, reads, opt)
	default:
		err = r.keys(ctx, reads, opt, lock.Wait)
	}
	if err != nil {
		return err
	}
	var absent [][]byte
	ended := false
	for i := range reads {
		k := &reads[i]
		ended = ended || k.ended != 0
		if k.sent && k.Locked && !k.Found && (r.presentOnly(k.Lock) || k.ended != 0) {
			absent, k.Locked = append(absent, k.Key), false
			if r.isolation() == kv.RepeatableRead {
				r.noteRead(k.Key, nil) // the statement relies on the absence, which no lock shows any more
			}
		}
	}
	if err := t.unlockKeysSince(ctx, absent, before); err != nil || !ended || lock.Wait == kv.WaitSkipLocked {
		return err
	}
	return r.followRows(ctx, reads)
}

// keys makes one attempt at the reads of ReadKeys, with the given policy for waiting for locks. It sends one batch, records the locks and
// reads in the transaction, and stores the results in reads.
func (r *reading) keys(ctx context.Context, reads []Read, opt KeyOptions, wait kv.WaitPolicy) error {
	b, err := r.requestKeys(ctx, reads, opt)
	if err != nil || len(b.Ops) == 0 {
		return err
	}
	if r.readsEarly(reads, opt) {
		b.Early, r.t.locks.early = true, true
	}
	if b.Wait = wait; opt.Try {
		err = r.try(ctx, b, reads)
	} else if err = r.send(ctx, b); reads[0].Lock.Wait == kv.WaitError && isLocked(err) {
		unlockBatch(ctx, r.t, b)
	}
	if err == nil {
		err = r.noteKeys(ctx, b.Ops, wait)
	}
	if err != nil {
		return err
	}
	if value := b.Ops[0].Value; opt.Borrow && value != nil {
		r.t.scratch.value = value
	}
	for k, op := range answers(reads, b.Ops) {
		k.Locked = k.Lock.Strength != kv.LockNone && !skipped(op, wait) && !leftUnlocked(op)
		if !k.buffered || skipped(op, wait) {
			k.take(op)
		}
		op.Value = nil // free the memory
	}
	return nil
}

// requestKeys answers as many of the given reads as it can from the write buffer and from temporary tables. It returns a batch with the
// remaining reads, which must go to the leaseholders.
func (r *reading) requestKeys(ctx context.Context, reads []Read, opt KeyOptions) (*kv.Batch, error) {
	t, written := r.t, r.mayHaveWritten(reads)
	b, n := t.newBatch(len(reads)), 0
	share := max(DefaultPageBytes/int64(len(reads)), shareBytesMin)
	var temporary kv.ReadBudget
	for i := range reads {
		k := &reads[i]
		size := cmp.Or(k.Withheld, share)
		k.Locked, k.TS, k.Withheld, k.seq, k.sent, k.buffered = false, 0, 0, 0, false, false
		k.Moved, k.Exclusive, k.ended = nil, false, 0
		if t.IsTemporary(k.Key) {
			op := &b.Ops[n] // it is free until the next permanent key
			op.Kind, op.Key, op.MaxBytes = kv.OpGet, k.Key, valueLimit(k, size, i == 0, opt)
			err := r.readTemporary(ctx, &temporary, op)
			k.take(op)
			if k.Locked, *op = k.Lock.Strength != kv.LockNone, (kv.Op{}); err != nil {
				return nil, err
			} else if opt.Try && k.Withheld != 0 && !k.NoValue {
				return nil, ErrContended
			}
			continue
		}
		var own bufferedWrite
		if written {
			own, k.buffered = r.buf.get(k.Key)
		}
		if k.Found, k.Value = own.value != nil, own.value; opt.Try {
			k.Value = bytes.Clone(own.value) // the caller writes while it keeps the results
		}
		if k.buffered && needsNoRequest(own, k.Lock, &t.locks) {
			k.Locked = k.Lock.Strength != kv.LockNone && t.locks.has(k.Key, k.Lock.Strength)
			continue
		}
		op := &b.Ops[n]
		op.Kind, op.Key, op.IfAbsent = kv.OpGet, k.Key, k.Lock.IfAbsent && !k.buffered
		if op.MaxBytes = valueLimit(k, size, n == 0, opt); op.MaxBytes == 0 && opt.Borrow {
			op.Value = t.scratch.value[:0]
		}
		if err := t.prepareLock(op, k.Lock); err != nil {
			return nil, err
		}
		switch {
		case r.isolation() != kv.ReadCommitted || k.buffered:
		case r.presentOnly(k.Lock):
			op.RefreshFrom = r.timestamp()
		default:
			op.RefreshFrom = k.Lock.Since
		}
		k.sent, k.seq, n = true, op.Seq, n+1
	}
	b.Ops = b.Ops[:n]
	return b, nil
}

// valueLimit returns the size limit for the value that the read k fetches (kv.Op.MaxBytes), or 0 for no limit. Usually this is the
// parameter size, which is one read's share of the limit for the whole answer. If k is the first read of its batch, it normally has no
// limit, so that each request returns at least one value.
func valueLimit(k *Read, size int64, first bool, opt KeyOptions) int64 {
	switch {
	case k.NoValue || k.buffered:
		return 1
	case first && !opt.Try:
		return 0
	}
	return size
}

// mayHaveWritten reports whether the write buffer may contain one of the keys in reads. For a long sorted list, one search often shows that
// it contains none, which saves a look-up for each key.
func (r *reading) mayHaveWritten(reads []Read) bool {
	const long = 8
	if r.buf.len() == 0 || len(reads) < long {
		return r.buf.len() > 0
	}
	sorted := slices.IsSortedFunc(reads, func(a, b Read) int { return bytes.Compare(a.Key, b.Key) })
	return !sorted || r.buf.any(reads[0].Key, keys.Next(reads[len(reads)-1].Key))
}

// answers iterates over the reads that were sent to leaseholders, and pairs each with the operation that holds its answer.
func answers(reads []Read, ops []kv.Op) iter.Seq2[*Read, *kv.Op] {
	return func(yield func(*Read, *kv.Op) bool) {
		for i, n := 0, 0; i < len(reads); i++ {
			if reads[i].sent {
				if n++; !yield(&reads[i], &ops[n-1]) {
					return
				}
			}
		}
	}
}

// take copies the leaseholder's answer from op into the results of k. Afterwards, k.Value is nil only if the key does not exist.
func (k *Read) take(op *kv.Op) {
	k.Found, k.Value, k.Withheld = op.Found, op.Value, int64(op.Withheld)
	if !op.Found {
		k.Value = nil
	} else if op.Value == nil {
		k.Value = []byte{}
	}
	if op.Result&kv.OwnWrite == 0 {
		k.TS = op.TS
	}
	k.Exclusive = op.Result&kv.Exclusive != 0
	if k.ended = op.PushedTS; k.ended != 0 {
		k.miss()
	}
}

// miss makes k a read that has found nothing.
func (k *Read) miss() { k.Found, k.Value, k.Withheld = false, nil, 0 }

// needsNoRequest reports whether a read of a key that the transaction has already written can be answered from the write buffer, without
// asking the leaseholder for a lock. The first parameter is the buffered write.
//
// The buffer suffices if the read wants no lock, or if the transaction already has the lock. It also suffices if the read would not lock
// the key anyway. For example, the transaction has deleted the key, and the read locks only rows that exist (Locking.Present).
func needsNoRequest(own bufferedWrite, lock Locking, held *lockSet) bool {
	return lock.Strength == kv.LockNone || lock.IfAbsent && own.value != nil || lock.Present && own.value == nil ||
		held.has(own.key, lock.Strength)
}

// leftUnlocked reports whether the leaseholder has answered a locking OpGet without taking the lock (kv.Unlocked). For example, a read with
// IfAbsent does not lock a key that exists.
func leftUnlocked(op *kv.Op) bool { return op.Result&kv.Unlocked != 0 }

// skipped reports whether a locking read has skipped the row because another transaction has locked it (SKIP LOCKED).
func skipped(op *kv.Op, wait kv.WaitPolicy) bool {
	return wait == kv.WaitSkipLocked && !op.Found && op.TS == hlc.Max
}

// isLocked reports whether err means that another transaction has locked a key.
func isLocked(err error) bool {
	_, ok := errors.AsType[*kv.LockNotAvailableError](err)
	return ok
}

// noteKeys processes OpGets that have succeeded. It adds their locks to the transaction's list of locks, and their keys to the read set. If
// a locked key has a version above the snapshot, it moves the snapshot or fails, as the isolation level requires (catchUp).
func (r *reading) noteKeys(ctx context.Context, ops []kv.Op, wait kv.WaitPolicy) error {
	if ops[0].Lock == kv.LockNone {
		reads := r.sortedReads(len(ops))
		for i := range ops {
			reads.add(keys.Span{Start: ops[i].Key})
		}
		reads.flush()
		return nil
	}
	var newest hlc.Timestamp
	var newestKey []byte
	sent, protected := r.timestamp(), true
	for i := range ops {
		op := &ops[i]
		if skipped(op, wait) {
			continue
		}
		if !leftUnlocked(op) {
			r.t.noteLock(op.Key, op.TS, op)
		}
		protected = protected && preventsWrites(op.Lock) && !leftUnlocked(op)
		if op.TS > newest && !(r.acceptNewer && op.Found && r.isolation() == kv.RepeatableRead) {
			newest, newestKey = op.TS, op.Key
		}
	}
	if err := r.catchUp(ctx, newest, newestKey, protected); err != nil {
		return err
	}
	if !protected && r.timestamp() != sent && len(ops) > 1 {
		return r.readAgain(ctx, ops, wait)
	}
	until := hlc.Max
	for i := range ops {
		switch op := &ops[i]; {
		case skipped(op, wait):
		case !leftUnlocked(op):
			r.noteLockedVersion(op.Key, sent, op.TS)
			r.notePoint(op.Key, op.Lock)
			until = min(until, op.Until)
		case r.isolation() == kv.ReadCommitted: // it uses the newest version, whatever its snapshot is
			r.use()
		default: // the snapshot has moved no further than the version, so the read is as good as a plain one
			r.noteRead(op.Key, nil)
		}
	}
	return r.verifyIfUnguarded(ctx, sent, until)
}

// readAgain reads the keys of a batch of locking reads a second time, without locks, and adds them to the read set. It is needed if the
// locks are FOR KEY SHARE, and the first answer has moved the snapshot forward.
//
// Locks FOR KEY SHARE do not prevent updates. So another transaction may have updated the keys a and b while the batch was running, and the
// batch may have returned the old value of a, but the new value of b. The second read sees both keys at the new snapshot.
func (r *reading) readAgain(ctx context.Context, ops []kv.Op, wait kv.WaitPolicy) error {
	b := r.t.extraBatch(0)
	var locked, taken []*kv.Op
	for i := range ops {
		if op := &ops[i]; leftUnlocked(op) && op.Found && op.TS > r.timestamp() {
			taken = append(taken, op) // the key is taken, although the snapshot does not show it (Locking.AcceptNewer)
		} else if !skipped(op, wait) {
			op.Value = nil // free the memory
			locked, b.Ops = append(locked, op), append(b.Ops, kv.Op{Kind: kv.OpGet, Key: op.Key, MaxBytes: op.MaxBytes})
		}
	}
	if err := r.send(ctx, b); err != nil {
		return err
	}
	for i, op := range locked {
		b.Ops[i].Result |= op.Result & kv.Unlocked
		*op = b.Ops[i]
	}
	for _, op := range taken {
		r.noteRead(op.Key, nil)
	}
	return r.noteKeys(ctx, b.Ops, kv.WaitBlock)
}

// presentOnly reports whether a read must lock only the keys that exist.
//
// Take UPDATE ... WHERE id = 7 if there is no such row. In PostgreSQL, the statement does not wait for a transaction that inserts row 7,
// and does not make that transaction wait. Here, a read locks its key before it knows whether the key exists, because a separate check
// would cost another round trip. If the read waited for the lock of an absent key, or kept such a lock, it could cause deadlocks that
// PostgreSQL does not have. So the read first tries to lock its keys without waiting, and then releases the locks on those that turn out to
// be absent.
//
// presentOnly returns false in two cases, so that the read locks absent keys too. The first is SERIALIZABLE, where the lock keeps the key
// absent until the commit. The second is the first read of a REPEATABLE READ transaction. That read may wait for a row that is being
// inserted, because the snapshot can still move forward to include the row.
func (r *reading) presentOnly(lock Locking) bool {
	level := r.isolation()
	return lock.Present && lock.Strength != kv.LockNone && (level == kv.ReadCommitted || level == kv.RepeatableRead && r.t.snapshot.binding == fixed)
}

// lockPresent implements ReadKeys for a read that must lock only the keys that exist in its snapshot (presentOnly). It first tries to lock
// all keys without waiting. If that meets a conflict, it finds out which keys exist, and waits only for their locks.
func (r *reading) lockPresent(ctx context.Context, reads []Read, opt KeyOptions) error {
	before, lock, sent := r.t.meta.Seq, reads[0].Lock, r.timestamp()
	wait := lock.Wait
	if wait == kv.WaitBlock {
		wait = kv.WaitError
	}
	err := r.keys(ctx, reads, opt, wait)
	retry, _ := errors.AsType[*kv.RetryError](err)
	if tooOld := retry != nil && retry.Reason == kv.RetryWriteTooOld; tooOld || isLocked(err) {
		return r.awaitPresent(ctx, reads, before, tooOld || len(reads) > 1)
	} else if err != nil {
		return err
	}
	// Some of the keys that were just locked may have a version above the snapshot. Such a row may have been updated since the snapshot, or
	// newly inserted. The statement must not see a newly inserted row. So check whether these keys exist in the snapshot.
	//
	// A read with the flag Locking.Early may return a row that was inserted after the snapshot, so it skips the check. It is the first read
	// of its statement, and has not waited for a lock. So its result is the same as if the statement had taken its snapshot a moment later,
	// after the insert.
	var newer []int
	for i := range reads {
		if k := &reads[i]; k.TS > sent && (k.ended != 0 || k.Locked && k.Found && !lock.Early) {
			newer = append(newer, i)
		}
	}
	return repeatSome(reads, newer, func(some []Read) error {
		found, err := r.inSnapshot(ctx, some)
		if err != nil || r.timestamp() == sent {
			return err
		}
		return r.lockAgain(ctx, some, found) // the probe was uncertain, so the rows are those of a later snapshot
	})
}

// inSnapshot reads the keys without locks, and returns the indexes of the reads whose keys exist in the snapshot. It marks the other reads
// as not found, and adds their keys to the read set.
func (r *reading) inSnapshot(ctx context.Context, reads []Read) (found []int, err error) {
	probes := make([]Read, len(reads))
	for i, k := range reads {
		probes[i] = Read{Key: k.Key, Lock: Locking{Early: k.Lock.Early}, NoValue: true}
	}
	probing := *r
	probing.at.Unrecorded = true
	if err := probing.keys(ctx, probes, KeyOptions{}, kv.WaitBlock); err != nil {
		return nil, err
	}
	for i := range probes {
		if k := &reads[i]; probes[i].Found {
			found = append(found, i)
		} else {
			k.ended = 0
			k.miss()
			r.noteRead(k.Key, nil) // the statement relies on the absence
		}
	}
	return found, nil
}

// lockAgain repeats the locking reads at the given indexes. This time, they wait for conflicting locks if their own wait policy says so.
func (r *reading) lockAgain(ctx context.Context, reads []Read, positions []int) error {
	return repeatSome(reads, positions, func(some []Read) error { return r.keys(ctx, some, KeyOptions{}, some[0].Lock.Wait) })
}

// awaitPresent is the slow path of a read that locks only the keys that exist in its snapshot (lockPresent). It runs if the first attempt
// has met a lock, or a version that is too new for REPEATABLE READ. awaitPresent finds out which keys exist in the snapshot, and waits only
// for their locks.
//
// If the parameter unlock is true, the first attempt may have taken some locks, and awaitPresent first releases them. To identify them, the
// caller passes the sequence number that the transaction had before that attempt.
func (r *reading) awaitPresent(ctx context.Context, reads []Read, before uint32, unlock bool) error {
	if unlock {
		ks := make([][]byte, len(reads))
		for i := range reads {
			ks[i] = reads[i].Key
		}
		if err := r.t.unlockKeysSince(ctx, ks, before); err != nil {
			return err
		}
	}
	found, err := r.inSnapshot(ctx, reads)
	if err != nil {
		return err
	}
	return r.lockAgain(ctx, reads, found)
}

// repeatSome repeats some of the reads. It copies the reads at the given positions, passes the copies to the callback, and then copies the
// results back.
func repeatSome(reads []Read, positions []int, read func([]Read) error) error {
	if len(positions) == 0 {
		return nil
	}
	some := make([]Read, len(positions))
	for i, at := range positions {
		some[i] = reads[at]
	}
	err := read(some)
	for i, at := range positions {
		reads[at] = some[i]
	}
	return err
}

// try sends a batch of locking reads that takes all its locks or none (KeyOptions.Try). If it gives up, it returns ErrContended. If
// possible, the same round trip performs the postponed uniqueness checks of earlier inserts (claim.go).
//
// A statement normally locks its rows one after the other, so it can only get into the deadlocks that this order permits. But the ranges of
// a batch take their locks at the same time, in no defined order. If such a batch waited, it could get into a deadlock that the statement
// would not have in PostgreSQL. So try never waits. It also gives up at each result that would move the snapshot or fail the statement.
//
// If the batch succeeds, it has met no conflict. So the result is the same as if the keys had been locked and read one by one. If the batch
// gives up, it returns no results, so nothing relies on its reads.
func (r *reading) try(ctx context.Context, b *kv.Batch, reads []Read) error {
	t, n := r.t, len(b.Ops)
	if t.mayCarryClaims() && r.hidden == nil && r.isolation() == t.meta.Isolation {
		b.Ops = t.appendClaimReads(b.Ops)
	} else if err := t.readClaims(ctx); err != nil {
		return err
	}
	err := r.sendNow(ctx, b)
	if err != nil && !isLocked(err) {
		return err
	}
	ok := err == nil && claimsHold(b.Ops[n:], r.timestamp())
	for k, op := range answers(reads, b.Ops) {
		tooLarge := op.Withheld != 0 && !k.NoValue && !k.buffered
		tooNew := op.TS > r.timestamp() && r.isolation() != kv.ReadCommitted
		ok = ok && !tooLarge && !tooNew && op.PushedTS == 0
	}
	if claimed := b.Ops[n:]; ok {
		b.Ops = b.Ops[:n]
		return t.noteClaimReads(ctx, claimed)
	}
	unlock := t.extraBatch(len(b.Ops))
	for i := range b.Ops {
		unlock.Ops[i] = kv.Op{Kind: kv.OpUnlock, Key: b.Ops[i].Key, UnlockFrom: min(b.Ops[i].Seq, b.Ops[0].Seq)}
	}
	return cmp.Or(t.db.cfg.Sender.Send(ctx, unlock), ErrContended)
}
