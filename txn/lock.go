package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// prepareLock makes op a locking read.
func (t *Txn) prepareLock(op *kv.Op, lock Locking) error {
	if t.opts.ReadOnly {
		return ErrReadOnly
	}
	t.requestLocks()
	op.Seq, op.NoWrite = nextSeq(&t.meta), lock.NoWrite
	return nil
}

// requestLocks must precede a request for a lock. Other transactions can then ask this node whether t is alive.
func (t *Txn) requestLocks() {
	if !t.locks.requested {
		t.locks.requested = true
		t.db.registry.add(t)
	}
}

// LockKey locks key without reading it, so it does not fix the transaction's snapshot. LockKey is permitted in read-only
// transactions.
func (t *Txn) LockKey(ctx context.Context, key []byte, lock Locking) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	t.requestLocks()
	b := t.newBatch(1)
	b.Wait = lock.Wait
	op := &b.Ops[0]
	op.Kind, op.Key, op.Lock, op.Seq = kv.OpGet, key, lock.Strength, nextSeq(&t.meta)
	if err := t.send(ctx, b); err != nil {
		return err
	}
	t.noteLock(key, op.TS, op)
	return nil
}

// noteLock remembers a lock that op has taken. The commit verifies it (I13), and the end of the transaction releases it.
// versionTS is the timestamp of the key's newest version.
func (t *Txn) noteLock(key []byte, versionTS hlc.Timestamp, op *kv.Op) {
	l := kv.LockedKey{Key: t.mem.copy(key), Strength: op.Lock, ReadTS: versionTS, Seq: op.Seq, Until: op.Until}
	t.locks.mu.Lock()
	t.locks.keys = append(t.locks.keys, l)
	t.locks.mu.Unlock()
}

const lockSearchMax = 16

// scanLocked remembers the locks that a locking scan has taken on the rows from the given offset on. It also moves the snapshot
// to the newest version that the scan has read in the span. That version may belong to a deleted row.
func (t *Txn) scanLocked(ctx context.Context, op *kv.Op, wait kv.WaitPolicy, offset int) error {
	newest, sent, first := op.TS, t.meta.ReadTS, len(t.locks.keys)
	for {
		key, _, ts, next, ok := op.Rows.Next(offset)
		if !ok {
			break
		}
		t.noteLock(key, ts, op)
		newest = max(newest, ts)
		offset = next
	}
	// No lock protects the gaps between the rows. They count as read, unless the scan skips locked rows.
	protected := wait == kv.WaitSkipLocked && preventsWrites(op.Lock)
	if err := t.catchUp(ctx, newest, op.Key, protected); err != nil || !protected {
		return err
	}
	for _, l := range t.locks.keys[first:] {
		t.noteLockedVersion(l.Key, sent, l.ReadTS)
	}
	return nil
}

// preventsWrites reports whether a lock keeps other transactions from all changes of its key.
func preventsWrites(s kv.LockStrength) bool { return s > kv.LockKeyShare }

// catchUp is called when a locked key has a version at ts. If ts is above the snapshot, the isolation level decides. SERIALIZABLE
// moves to a later snapshot if all earlier reads are still valid there. REPEATABLE READ fails if the transaction has read
// anything before. READ COMMITTED continues, because it always uses the newest versions of locked rows. Call catchUp before the
// current read is added to the transaction's reads.
//
// protected means that locks keep the result of the current read from changing, so it is valid at any later snapshot. This lasts only
// as long as the locks, so the caller must call noteLockedVersion. Otherwise the leaseholder guarantees the read only up to ts, and the
// snapshot moves no further.
func (t *Txn) catchUp(ctx context.Context, ts hlc.Timestamp, key []byte, protected bool) error {
	if ts <= t.meta.ReadTS {
		return nil
	}
	t.db.cfg.Clock.Update(ts)
	if t.meta.Isolation == kv.ReadCommitted {
		t.meta.WriteTS = max(t.meta.WriteTS, ts)
		return nil
	}
	conflict := kv.Conflict{Key: keys.Clone(key), Since: ts}
	if protected {
		return t.moveUp(ctx, ts, kv.RetryWriteTooOld, conflict)
	}
	return t.moveTo(ctx, ts, kv.RetryWriteTooOld, conflict)
}

// Unlock releases locks before the end of the transaction, which must not have written the keys. If a leaseholder does not
// answer, Unlock returns an error, and the locks are released in the background. The transaction must then not lock these keys
// again.
func (t *Txn) Unlock(ctx context.Context, ks []keys.Key) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	gone := make(map[string]bool, len(ks))
	spans := make([]keys.Span, len(ks))
	for i, key := range ks {
		gone[string(key)] = true
		spans[i].Start = key
	}
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool { return gone[string(l.Key)] })
	})
	err := t.db.unlock(context.WithoutCancel(ctx), &t.meta, spans, true)
	if err != nil {
		t.db.submit(cleanup{meta: detachedMeta(&t.meta), unlock: spans, undone: true})
	}
	return err
}

// UnlockSince releases all locks taken after the sequence number seq. The transaction must have no writes after seq.
func (t *Txn) UnlockSince(ctx context.Context, seq uint32) error {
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
	return t.db.cfg.Sender.Send(ctx, b)
}
