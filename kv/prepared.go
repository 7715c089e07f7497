package kv

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/kv/hlc"
)

// MovePrepared tries to push the commit timestamp of a prepared SERIALIZABLE transaction beyond the given timestamp. This is allowed only
// if everything that the transaction has read is still unchanged at the new timestamp. MovePrepared verifies these reads itself, because a
// prepared transaction has no coordinator and can stay prepared for days.
//
// It returns the new commit timestamp, or zero if the transaction cannot move. A read counts as changed if garbage collection may have
// removed a change.
func MovePrepared(ctx context.Context, s Sender, rec *TxnRecord, above hlc.Timestamp) (hlc.Timestamp, error) {
	to := above.Next()
	if len(rec.Reads) > 0 {
		meta := rec.Txn
		// Garbage collection does not spare the snapshot of a prepared transaction, so the request must not carry it. The ranges still check
		// their history since Op.RefreshFrom.
		meta.ReadTS, meta.WriteTS = to, to
		// If the refresh meets another transaction's write, it must fail at once (WaitError) instead of pushing that transaction too.
		batch := Batch{Txn: &meta, Wait: WaitError, Ops: make([]Op, len(rec.Reads))}
		for i, read := range rec.Reads {
			batch.Ops[i] = Op{Kind: OpRefresh, Key: read.Start, EndKey: read.End, RefreshFrom: rec.Txn.WriteTS}
		}
		err := s.Send(ctx, &batch)
		_, changed := errors.AsType[*RefreshFailedError](err)
		if _, forgotten := errors.AsType[*BeforeGCError](err); changed || forgotten {
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
	}
	batch := Batch{Ops: []Op{{Kind: OpPushTxn, Key: rec.Txn.Anchor, PushTxn: &rec.Txn, PushKind: PushPrepared, TS: to}}}
	if err := s.Send(ctx, &batch); err != nil {
		return 0, err
	}
	return batch.Ops[0].PushedTS, nil
}
