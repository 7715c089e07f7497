package txn

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// A statement locks its rows one after the other, and its waits can only form the deadlocks that this order permits. A batch has no
// order, because its ranges work at the same time. So TryGetMany never waits: it gets all its locks at once, or it keeps none.
//
// It also gives up at each result that would move the snapshot or fail the statement. Otherwise it notes each key exactly as Get
// does. So a batch that succeeds leaves the transaction in the same state as a Get for each key that has met no other transaction. A
// batch that gives up shows no result, so nothing relies on its reads.

// Read is one locking read of TryGetMany.
type Read struct {
	Key []byte
	// Lock must have a strength. Its wait policy is ignored.
	Lock Locking
	// NoValue says that the caller does not use Value.
	NoValue bool

	// TryGetMany sets the following fields. TS is zero if the transaction itself has written or deleted the key. Locked says that
	// the transaction has the lock.
	Found, Locked bool
	Value         []byte
	TS            hlc.Timestamp
	// seq is the sequence number of the request for the lock, or zero if no request was needed.
	seq uint32
}

// TryGetMany is like a Get for each of reads, but needs one round and does not wait for locks. It returns false if another transaction
// has locked a key or changed it too recently, or if the values do not fit into a page. It has then taken no locks, and the caller
// must try fewer keys or call Get. The same round verifies the claims of the transaction, so the error may be that of a Claimant.
func (t *Txn) TryGetMany(ctx context.Context, reads []Read) (ok bool, err error) {
	if t.status != statusOpen {
		return false, ErrFinished
	}
	before := t.meta.Seq
	b := t.newBatch(len(reads))
	b.Wait, b.Ops = kv.WaitError, b.Ops[:0]
	for i := range reads {
		r := &reads[i]
		own, buffered := t.buf.get(r.Key)
		r.Found, r.Value, r.TS, r.seq = own.value != nil, bytes.Clone(own.value), 0, 0
		if buffered && needsNoRequest(own, r.Lock, &t.locks) {
			r.Locked = t.locks.has(r.Key, r.Lock.Strength)
			continue
		}
		b.Ops = b.Ops[:len(b.Ops)+1]
		op := &b.Ops[len(b.Ops)-1]
		op.Kind, op.Key, op.Lock, op.IfAbsent = kv.OpGet, r.Key, r.Lock.Strength, r.Lock.IfAbsent && !buffered
		if op.MaxBytes = 1; !r.NoValue && !buffered {
			op.MaxBytes = max(DefaultPageBytes/int64(len(reads)), shareBytesMin)
		}
		if err := t.prepareLock(op, r.Lock); err != nil {
			return false, err
		}
		r.seq, r.Locked = op.Seq, buffered // until the answer, Locked says that the buffer has the result
	}
	if len(b.Ops) == 0 {
		return true, nil
	}
	if ok, err := t.trySend(ctx, b, reads, before); !ok || err != nil {
		return false, err
	}
	var absent [][]byte
	ops := b.Ops
	for i := range reads {
		r := &reads[i]
		if r.seq == 0 {
			continue
		}
		op, buffered := &ops[0], r.Locked
		ops = ops[1:]
		if err := t.noteGet(ctx, op, r.Lock, buffered); err != nil {
			return false, err
		}
		if !buffered {
			r.Found, r.Value = op.Found, op.Value
			if op.Result != kv.OwnWrite {
				r.TS = op.TS
			}
		}
		op.Value, r.Locked = nil, !leftUnlocked(op)
		if !r.Found && presentOnly(&t.meta, r.Lock) {
			absent, r.Locked = append(absent, r.Key), false
		}
	}
	return true, t.unlockKeys(ctx, absent, before)
}

// trySend sends the batch of TryGetMany, together with the reads of the claims. If it gives up, it releases the locks of the claims, and
// those after the sequence number before.
func (t *Txn) trySend(ctx context.Context, b *kv.Batch, reads []Read, before uint32) (ok bool, err error) {
	n := len(b.Ops)
	if t.mayCarryClaims() {
		b.Ops = t.appendClaimReads(b.Ops)
		err = t.sendNow(ctx, b)
	} else {
		err = t.send(ctx, b)
	}
	if err != nil && !taken(err) {
		return false, err
	}
	claimed := b.Ops[n:]
	if err == nil && usable(&t.meta, reads, b.Ops) && claimsHold(claimed, t.meta.ReadTS) {
		if len(claimed) == 0 {
			return true, nil
		}
		return true, t.noteClaimReads(ctx, claimed)
	}
	unlock := t.extraBatch(len(b.Ops))
	for i := range b.Ops {
		unlock.Ops[i] = kv.Op{Kind: kv.OpUnlock, Key: b.Ops[i].Key, UnlockFrom: min(b.Ops[i].Seq, before+1)}
	}
	return false, t.db.cfg.Sender.Send(ctx, unlock)
}

// usable reports whether TryGetMany can accept the results in ops without a further request.
func usable(m *kv.TxnMeta, reads []Read, ops []kv.Op) bool {
	for i := range reads {
		r := &reads[i]
		if r.seq == 0 {
			continue
		}
		op, buffered := &ops[0], r.Locked
		ops = ops[1:]
		switch {
		case op.Withheld != 0 && !r.NoValue && !buffered,
			op.TS > m.ReadTS && m.Isolation != kv.ReadCommitted,
			follows(m, r.Lock) && vanished(m, op):
			return false
		}
	}
	return true
}

// UnlockReads releases the locks that TryGetMany has taken for reads. The transaction must not have written these keys since. A key
// keeps its lock if an earlier or a later request has asked for it, too.
func (t *Txn) UnlockReads(ctx context.Context, reads []Read) error {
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
