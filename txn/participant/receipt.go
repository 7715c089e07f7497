package participant

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
)

// A joint commit writes versions, and one receipt in each range. For the transaction record, a receipt is like an intent on its first
// key: recovery finds it, and a resolution removes it. See "Joint commits" in txn/DESIGN.md.

// receiptKey returns the engine key of a receipt. It is that of a lock record without a strength.
func receiptKey(first keys.Key, id kv.TxnID) keys.Key {
	return keys.LockRecord(first, id, uint8(kv.LockNone))
}

// writeReceipt completes a part of a joint commit, whose last operation is o. The part with the anchor also stages the record.
func (e *evaluation) writeReceipt(o *kv.Op) {
	t := e.b.Txn
	e.write().Put(receiptKey(e.b.Ops[0].Key, t.ID), e.req.Receipt().Encode(nil))
	if bytes.Equal(o.Key, t.Anchor) {
		e.writeRecord(o.Key, &kv.TxnRecord{Txn: *t, Status: kv.TxnStaging, LastHeartbeat: e.req.Now, InFlight: o.End.InFlight, Memo: o.End.Memo})
	}
}

// resolveReceipt removes the receipt at the key of an OpResolveIntent, if there is one. After an abort, it also removes the versions.
// Their keys need no latches, because they are in doubt.
func (e *evaluation) resolveReceipt(o *kv.Op) error {
	var r storage.Reader = e.p.r.Engine()
	if e.indexed {
		r = e.w
	}
	key := receiptKey(o.Key, o.PushTxn.ID)
	v, found, err := r.Get(nil, key)
	if err != nil || !found {
		return err
	}
	if e.write().Clear(key); o.TxnStatus == kv.TxnCommitted || invariant.Mutated(invariant.TrustReceipts) {
		return nil
	}
	var receipt kv.TxnRecord
	if err := receipt.Decode(v); err != nil {
		return &storage.CorruptionError{Path: "state engine", Cause: err}
	}
	c := mvcc.NewCursor(e.p.r.Engine(), e.req.Spills)
	for _, s := range receipt.Intents {
		if err == nil && e.p.r.ContainsKey(s.Start) { // only the recovery of a lost quorum can abort a receipt after a split
			err = mvcc.Undo(c, e.write(), s.Start, receipt.Txn.WriteTS, &e.req.Stats)
		}
	}
	return cmp.Or(err, c.Close())
}

// awaitsReceipts reports whether a request uses keys that are in doubt. The operations that end a transaction use no versions.
func awaitsReceipts(req *replica.Request) bool {
	if req.InDoubt() == nil {
		return false
	}
	for i := range req.Batch.Ops {
		switch req.Batch.Ops[i].Kind {
		case kv.OpQueryIntent, kv.OpResolveIntent, kv.OpUnlock, kv.OpCommitted:
		default:
			return true
		}
	}
	return false
}

// awaitReceipts pushes the transactions whose receipts are in the way of a request, until they are resolved.
func (p *Participant) awaitReceipts(ctx context.Context, req *replica.Request, st *request) error {
	st.pushTS = 0 // versions cannot move
	began, timeout := time.Now(), time.Duration(req.Batch.LockTimeoutMicros)*time.Microsecond
	for {
		if _, err := p.pushAll(ctx, req, st, req.InDoubt()); err != nil {
			return cmp.Or(p.r.CheckLease(ctx), err)
		}
		switch left := req.InDoubt(); {
		case left == nil:
			return nil
		case req.Batch.Wait == kv.WaitError:
			return &kv.LockNotAvailableError{Conflict: left[0]}
		case timeout > 0 && time.Since(began) > timeout:
			return &kv.LockNotAvailableError{Conflict: left[0], TimedOut: true}
		}
		if err := kv.Sleep(ctx, p.cfg.PushAfter); err != nil {
			return err
		}
	}
}
