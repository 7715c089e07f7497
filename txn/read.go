package txn

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Locking says how a read locks the rows that it returns. The zero value takes no locks.
type Locking struct {
	Strength kv.LockStrength
	Wait     kv.WaitPolicy
	// Present means that Get and GetMany do not lock absent keys, and do not wait if another transaction has locked them. It has
	// an effect only at READ COMMITTED. It is for rows of tables: the read fails if a row has moved since the snapshot (CheckMoved).
	Present bool
	// NoWrite means that the caller does not lock the rows in order to write them (kv.Op.NoWrite).
	NoWrite bool
	// IfAbsent means that Get does not lock a key that exists. It still waits for a transaction that writes the key, and returns the
	// newest value. It excludes Present and WaitSkipLocked.
	IfAbsent bool
}

// ForUpdate locks rows like a DELETE or an UPDATE of key columns, and waits for other locks.
var ForUpdate = Locking{Strength: kv.LockUpdate}

// Get reads key. With a lock, it first takes the lock, even if the key does not exist. Then it returns the newest value and moves
// the snapshot forward to it, if the isolation level permits this. The value is valid until the next call of a method of t. With
// WaitSkipLocked, a key that another transaction has locked counts as missing.
func (t *Txn) Get(ctx context.Context, key []byte, lock Locking) (value []byte, ok bool, err error) {
	if !presentOnly(&t.meta, lock) {
		return t.get(ctx, key, lock)
	}
	// present.go explains these steps.
	seq := t.meta.Seq
	value, ok, err = t.get(ctx, key, lock.attempt())
	if taken(err) {
		var present []int
		if present, err = t.present(ctx, [][]byte{key}); len(present) == 0 || err != nil {
			return nil, false, err
		}
		value, ok, err = t.get(ctx, key, lock)
	}
	if err == nil && !ok {
		err = t.unlockKeys(ctx, [][]byte{key}, seq)
	}
	return value, ok, err
}

func (t *Txn) get(ctx context.Context, key []byte, lock Locking) (value []byte, ok bool, err error) {
	if t.status != statusOpen {
		return nil, false, ErrFinished
	}
	own, buffered := t.buf.get(key)
	if buffered && needsNoRequest(own, lock, &t.locks) {
		return own.value, own.value != nil, nil
	}
	b := t.newBatch(1)
	b.Wait = lock.Wait
	op := &b.Ops[0]
	op.Kind, op.Key, op.Lock = kv.OpGet, key, lock.Strength
	op.Value = t.scratch.value[:0]
	if lock.Strength != kv.LockNone {
		op.IfAbsent = lock.IfAbsent && !buffered
		if err := t.prepareLock(op, lock); err != nil {
			return nil, false, err
		}
	}
	if err := t.send(ctx, b); err != nil {
		return nil, false, err
	}
	if op.Value != nil {
		t.scratch.value = op.Value
	}
	if lock.Strength != kv.LockNone && skipped(op, lock) {
		return nil, false, nil
	}
	if err := t.noteGet(ctx, op, lock, buffered); err != nil {
		return nil, false, err
	}
	if buffered {
		return own.value, own.value != nil, nil
	}
	return op.Value, op.Found, nil
}

// needsNoRequest reports whether the buffered write own answers a read of its key. A read with Present relies on no lock if the
// transaction has deleted the key: the result is the same with any lock, and the deletion locks the key at the commit.
func needsNoRequest(own bufferedWrite, lock Locking, held *lockSet) bool {
	return lock.Strength == kv.LockNone || lock.IfAbsent && own.value != nil || lock.Present && own.value == nil ||
		held.has(own.key, lock.Strength)
}

// leftUnlocked reports whether an OpGet with IfAbsent has found its key, and has taken no lock.
func leftUnlocked(op *kv.Op) bool { return op.IfAbsent && op.Found && op.Until == 0 }

// noteGet notes the lock and the read of an OpGet that has succeeded. buffered says that the transaction has written the key.
func (t *Txn) noteGet(ctx context.Context, op *kv.Op, lock Locking, buffered bool) error {
	key := op.Key
	if leftUnlocked(op) {
		// The leaseholder has recorded the read at the snapshot, or at the version if that is later. The snapshot moves no
		// further, so the read is as good as a plain one.
		if err := t.catchUp(ctx, op.TS, key, false); err != nil {
			return err
		}
		t.snapshot.used = true
		if t.meta.Isolation != kv.ReadCommitted { // READ COMMITTED uses the newest version, whatever its snapshot is
			t.noteRead(key, nil)
		}
		return nil
	}
	if lock.Strength != kv.LockNone {
		t.noteLock(key, op.TS, op)
		sent := t.meta.ReadTS
		if err := t.catchUp(ctx, op.TS, key, preventsWrites(lock.Strength)); err != nil {
			return err
		}
		t.noteLockedVersion(key, sent, op.TS)
		if follows(&t.meta, lock) && vanished(&t.meta, op) && !buffered {
			if err := t.CheckMoved(ctx, []keys.Span{{Start: key}}, sent); err != nil {
				return err
			}
		}
	}
	t.notePoint(key, lock.Strength)
	return nil
}

// ScanOptions configures a Scan.
type ScanOptions struct {
	Reverse bool
	// MaxRows and MaxBytes limit how much a page reads. If both are 0, DefaultPageBytes applies. If the transaction has written
	// keys in the span, or if the scan locks, a page can have more or fewer rows, or none, and still have a resume key.
	// MaxRows applies separately to the stored rows and to the buffered ones.
	MaxRows  int64
	MaxBytes int64
	Lock     Locking
	// Since skips rows that were committed at or before this timestamp.
	Since hlc.Timestamp
	// Changes also returns the keys that were deleted after Since; see kv.ScanChanges. SharedSnapshot must have accepted the span.
	Changes bool
	// Filter runs at the leaseholder. It is not used in a locking scan, or where the transaction's own writes must be merged
	// with the rows. So the caller must also accept rows to which Filter was not applied.
	Filter kv.RowFilter
}

// DefaultPageBytes is the default size of a page of a scan.
const DefaultPageBytes = 4 << 20

// lockedPageBytes is the default size of a page of a locking scan. It is smaller so that cancellation is prompt: each row takes
// several times as long, and a cancelled statement waits for its page.
const lockedPageBytes = 512 << 10

// Scan appends one page of [start, end) to dst. The page includes the transaction's own writes, whose timestamp is zero. resume
// is nil at the end of the span. Otherwise, it is the start of the next page, or the end of the next page of a reverse scan.
func (t *Txn) Scan(ctx context.Context, start, end []byte, opt ScanOptions, dst *kv.Rows) (resume []byte, err error) {
	if t.status != statusOpen {
		return nil, ErrFinished
	}
	overlay := t.buf.any(start, end)
	out := dst
	if overlay {
		t.scratch.rows.Reset()
		out = &t.scratch.rows
	}
	b := t.newBatch(1)
	b.Wait = opt.Lock.Wait
	op := &b.Ops[0]
	op.Kind, op.Key, op.EndKey, op.Reverse = kv.OpScan, start, end, opt.Reverse
	op.MaxRows, op.MaxBytes = opt.MaxRows, opt.MaxBytes
	if op.MaxRows == 0 && op.MaxBytes == 0 {
		op.MaxBytes = DefaultPageBytes
	}
	if opt.Lock.Strength != kv.LockNone && op.MaxBytes > 0 {
		op.MaxBytes = min(op.MaxBytes, lockedPageBytes)
	}
	op.Rows, op.Lock, op.RefreshFrom = out, opt.Lock.Strength, opt.Since
	if opt.Changes {
		op.Mode = kv.ScanChanges
	}
	if !overlay && op.Lock == kv.LockNone {
		op.Filter = opt.Filter
	}
	if opt.Lock.Strength != kv.LockNone {
		if err := t.prepareLock(op, opt.Lock); err != nil {
			return nil, err
		}
	}
	at := len(out.Buf)
	if err := t.send(ctx, b); err != nil {
		return nil, err
	}
	resume = op.Resume
	if opt.Lock.Strength != kv.LockNone {
		if err := t.scanLocked(ctx, op, opt.Lock.Wait, at); err != nil {
			return nil, err
		}
	}
	// Only the span of this page was read.
	from, to := start, end
	if resume != nil {
		if opt.Reverse {
			from = resume
		} else {
			to = resume
		}
	}
	if follows(&t.meta, opt.Lock) && op.TS > t.meta.ReadTS {
		if err := t.CheckMoved(ctx, []keys.Span{{Start: from, End: to}}, t.meta.ReadTS); err != nil {
			return nil, err
		}
	}
	if opt.Lock.Wait == kv.WaitSkipLocked && opt.Lock.Strength != kv.LockNone {
		for {
			key, _, _, next, ok := out.Next(at)
			if !ok {
				break
			}
			t.noteRead(key, nil)
			at = next
		}
	} else {
		t.noteRead(from, to)
	}
	if overlay {
		if early := t.buf.mergeSpan(dst, &t.scratch.rows, from, to, opt.Reverse, opt.MaxRows); early != nil {
			resume = early
		}
	}
	return resume, nil
}

// SharedSnapshot returns the timestamp of t's reads, and whether other transactions may reuse its reads of [start, end). ok is
// false if t may have written in the span. A read can move the timestamp,
// so call SharedSnapshot after the read.
//
// The read prevents new versions below ts. But t itself can still write in the span and commit at ts. So an update of the result
// needs the changes since ts.Prev().
func (t *Txn) SharedSnapshot(start, end []byte) (ts hlc.Timestamp, ok bool) {
	return t.meta.ReadTS, t.spilled.empty() && !t.buf.any(start, end)
}

// skipped reports whether a locking read has skipped the row because another transaction has locked it (SKIP LOCKED).
func skipped(op *kv.Op, lock Locking) bool {
	return lock.Wait == kv.WaitSkipLocked && !op.Found && op.TS == hlc.Max
}
