package txn

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// The first round of GetMany locks and reads all keys, so isolation does not depend on the size of the values. But each key brings
// only its share of DefaultPageBytes to its range. So the sum is bounded, although all ranges are asked at the same time. The ranges
// withhold the values that do not fit, and report their sizes. Later rounds fetch these values when the caller needs them.

// shareBytesMin is the least share of a key, so that a long list of narrow rows needs only one round. It is of the same order as the
// memory that the request needs for each key anyway.
const shareBytesMin = 1 << 10

// GetMany reads several keys and locks them if required. Then it calls f for each key in order, until f returns an error. value is
// nil if the key does not exist, and ts is zero if the transaction itself has written or deleted it.
//
// GetMany needs one round for narrow rows. It holds at most two pages of values, each of about DefaultPageBytes and one more value.
// The caller must bound or count the values that it keeps.
func (t *Txn) GetMany(ctx context.Context, ks [][]byte, lock Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if presentOnly(&t.meta, lock) {
		return t.getManyPresent(ctx, ks, lock, f)
	}
	ops, err := t.getKeys(ctx, ks, lock)
	if err != nil {
		return err
	}
	return t.eachValue(ctx, ops, lock, f)
}

// getKeys is the first round of GetMany. It returns an operation with the results for each key. They are valid until the next call
// of newBatch.
func (t *Txn) getKeys(ctx context.Context, ks [][]byte, lock Locking) ([]kv.Op, error) {
	if t.status != statusOpen {
		return nil, ErrFinished
	}
	if len(ks) == 0 {
		return nil, nil
	}
	share := max(DefaultPageBytes/int64(len(ks)), shareBytesMin)
	b := t.newBatch(len(ks))
	for i, key := range ks {
		b.Ops[i].Key, b.Ops[i].MaxBytes = key, share
	}
	if err := t.sendGets(ctx, b, lock); err != nil {
		return nil, err
	}
	if t.buf.anyOf(ks) {
		for i, key := range ks {
			if own, ok := t.buf.get(key); ok {
				op := &b.Ops[i]
				op.Found, op.Value, op.TS, op.Withheld = own.value != nil, own.value, 0, 0
			}
		}
	}
	return b.Ops, nil
}

// sendGets reads the keys of b's operations, and notes the locks and reads. The first value is never withheld.
func (t *Txn) sendGets(ctx context.Context, b *kv.Batch, lock Locking) error {
	b.Wait, b.Ops[0].MaxBytes = lock.Wait, 0
	for i := range b.Ops {
		op := &b.Ops[i]
		op.Kind, op.Lock = kv.OpGet, lock.Strength
		if lock.Strength != kv.LockNone {
			if err := t.prepareLock(op, lock); err != nil {
				return err
			}
		}
	}
	if err := t.send(ctx, b); err != nil {
		return err
	}
	if lock.Strength == kv.LockNone {
		reads := t.sortedReads(len(b.Ops))
		for i := range b.Ops {
			reads.add(keys.Span{Start: b.Ops[i].Key})
		}
		reads.flush()
		return nil
	}
	return t.noteLockedGets(ctx, b.Ops, lock)
}

// noteLockedGets notes the locks and reads of OpGets that have succeeded, and moves the snapshot to their versions.
func (t *Txn) noteLockedGets(ctx context.Context, ops []kv.Op, lock Locking) error {
	var newest hlc.Timestamp
	var newestKey []byte
	for i := range ops {
		if op := &ops[i]; !skipped(op, lock) {
			t.noteLock(op.Key, op.TS, op)
			if op.TS > newest {
				newest, newestKey = op.TS, op.Key
			}
		}
	}
	snapshot := t.meta.ReadTS
	if err := t.catchUp(ctx, newest, newestKey, preventsWrites(lock.Strength)); err != nil {
		return err
	}
	if !preventsWrites(lock.Strength) && t.meta.ReadTS != snapshot && len(ops) > 1 {
		return t.readAgain(ctx, ops, lock)
	}
	var gone []keys.Span
	for i := range ops {
		op := &ops[i]
		if skipped(op, lock) {
			continue
		}
		t.noteLockedVersion(op.Key, snapshot, op.TS)
		t.notePoint(op.Key, lock.Strength)
		if follows(&t.meta, lock) && vanished(&t.meta, op) {
			gone = append(gone, keys.Span{Start: op.Key})
		}
	}
	return t.CheckMoved(ctx, gone, snapshot)
}

// readAgain replaces the results of locking reads by the versions in the present snapshot, and notes the reads. LockKeyShare permits
// changes, and the ranges have answered at different times. So the results may have only a part of another transaction's writes.
func (t *Txn) readAgain(ctx context.Context, ops []kv.Op, lock Locking) error {
	b := t.extraBatch(0)
	var locked []*kv.Op
	for i := range ops {
		if op := &ops[i]; !skipped(op, lock) {
			op.Value = nil // free the memory
			locked, b.Ops = append(locked, op), append(b.Ops, kv.Op{Key: op.Key, MaxBytes: op.MaxBytes})
		}
	}
	if err := t.sendGets(ctx, b, Locking{}); err != nil {
		return err
	}
	for i, op := range locked {
		*op = b.Ops[i]
	}
	return nil
}

// eachValue calls f for the results of getKeys, as GetMany does.
func (t *Txn) eachValue(ctx context.Context, ops []kv.Op, lock Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	for i := range ops {
		op := &ops[i]
		if op.Withheld != 0 {
			if err := t.fetchWithheld(ctx, ops[i:], lock); err != nil {
				return err
			}
		}
		value, ts := op.Value, op.TS
		op.Value = nil // free the memory
		if !op.Found {
			value = nil
		} else if value == nil {
			value = []byte{}
		}
		if op.Result == kv.OwnWrite {
			ts = 0
		}
		if err := f(i, value, ts); err != nil {
			return err
		}
	}
	return nil
}

// fetchWithheld replaces the results of ops[0], and of as many further withheld values as fit into a page. It repeats their locks.
// So it treats a row that has changed since the first round like any other change. LockKeyShare and lost locks permit such changes.
func (t *Txn) fetchWithheld(ctx context.Context, ops []kv.Op, lock Locking) error {
	var withheld []*kv.Op
	for i, size := 0, 0; i < len(ops) && size < DefaultPageBytes; i++ {
		if op := &ops[i]; op.Withheld != 0 {
			withheld, size = append(withheld, op), size+int(op.Withheld)
		}
	}
	b := t.extraBatch(len(withheld))
	for i, op := range withheld {
		b.Ops[i].Key, b.Ops[i].MaxBytes = op.Key, int64(op.Withheld)
	}
	if err := t.sendGets(ctx, b, lock); err != nil {
		return err
	}
	for i, op := range withheld {
		*op = b.Ops[i]
	}
	return nil
}
