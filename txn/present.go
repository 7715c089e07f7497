package txn

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// A locking read locks its key before it knows whether the key exists, because a separate check would cost another round trip.
// But a statement that finds no row must not wait for a transaction that inserts one, and must not make such a transaction wait.
// Otherwise, two transactions could deadlock although they do not touch the same row in PostgreSQL. Therefore reads with
// Locking.Present do not wait at first. If another transaction has locked a key, they check whether the key exists before they
// wait. Afterwards, they release the locks that they have taken on absent keys.

// presentOnly reports whether a read locks only the keys that exist. At levels above READ COMMITTED, absent keys stay locked, so
// that they stay absent.
func presentOnly(m *kv.TxnMeta, lock Locking) bool {
	return lock.Present && lock.Strength != kv.LockNone && m.Isolation == kv.ReadCommitted
}

// attempt returns the lock for the first attempt, which does not wait.
func (l Locking) attempt() Locking {
	if l.Wait == kv.WaitBlock {
		l.Wait = kv.WaitError
	}
	return l
}

// taken reports whether err means that another transaction has locked a key.
func taken(err error) bool {
	_, ok := errors.AsType[*kv.LockNotAvailableError](err)
	return ok
}

// getManyPresent implements GetMany for presentOnly.
func (t *Txn) getManyPresent(ctx context.Context, ks [][]byte, lock Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	seq := t.meta.Seq
	ops, err := t.getKeys(ctx, ks, lock.attempt())
	if taken(err) {
		return t.getManyTaken(ctx, ks, lock, seq, f)
	}
	if err != nil {
		return err
	}
	if err := t.unlockKeys(ctx, absentKeys(ops), seq); err != nil {
		return err
	}
	return t.eachValue(ctx, ops, lock, f)
}

// getManyTaken continues getManyPresent if another transaction has locked a key. It waits only for the keys that exist.
func (t *Txn) getManyTaken(ctx context.Context, ks [][]byte, lock Locking, seq uint32, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if err := t.unlockKeys(ctx, ks, seq); err != nil {
		return err
	}
	present, err := t.present(ctx, ks)
	if err != nil {
		return err
	}
	found := make([][]byte, len(present))
	for i, at := range present {
		found[i] = ks[at]
	}
	ops, err := t.getKeys(ctx, found, lock)
	if err != nil {
		return err
	}
	if err := t.unlockKeys(ctx, absentKeys(ops), seq); err != nil {
		return err
	}
	next := 0 // the first key for which f has not been called
	skip := func(to int) (err error) {
		for ; next < to && err == nil; next++ {
			err = f(next, nil, 0)
		}
		return err
	}
	if err := t.eachValue(ctx, ops, lock, func(i int, value []byte, ts hlc.Timestamp) error {
		if err := skip(present[i]); err != nil {
			return err
		}
		next++
		return f(present[i], value, ts)
	}); err != nil {
		return err
	}
	return skip(len(ks))
}

// absentKeys returns the keys that getKeys has not found.
func absentKeys(ops []kv.Op) (absent [][]byte) {
	for i := range ops {
		if !ops[i].Found {
			absent = append(absent, ops[i].Key)
		}
	}
	return absent
}

// present returns the positions of the keys that exist in the snapshot. Only the absent keys count as read, because the statement
// relies on their absence.
func (t *Txn) present(ctx context.Context, ks [][]byte) (found []int, err error) {
	aside := t.aside
	t.aside = true
	ops, err := t.getKeys(ctx, ks, Locking{})
	t.aside = aside
	for i := range ops {
		if ops[i].Found {
			found = append(found, i)
		} else {
			t.noteRead(ks[i], nil)
		}
	}
	return found, err
}

// unlockKeys releases the locks on keys that were taken after seq. The keys are in the order in which they were locked.
func (t *Txn) unlockKeys(ctx context.Context, ks [][]byte, seq uint32) error {
	if len(ks) == 0 || t.meta.Seq == seq {
		return nil
	}
	left := ks
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool {
			if l.Seq <= seq || len(left) == 0 || !bytes.Equal(l.Key, left[0]) {
				return false
			}
			left = left[1:]
			return true
		})
	})
	b := t.extraBatch(len(ks))
	for i, key := range ks {
		b.Ops[i] = kv.Op{Kind: kv.OpUnlock, Key: key, UnlockFrom: seq + 1}
	}
	return t.db.cfg.Sender.Send(ctx, b)
}
