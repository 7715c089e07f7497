package txn

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file finds rows that have moved to another key while a statement was on its way to lock them.
//
// At READ COMMITTED, a statement that waits for a row continues with the row's newest version. If the other transaction has
// changed the primary key or the partition, the old key is empty or holds another row. The statement must not take this for a
// deletion, because it would skip the row. The other levels fail at any newer version, so they need none of this.
//
// So a transaction that moves a row also deletes the key keys.Moved of the row's old key. This marker never has a value. Its
// tombstone commits together with the move, readers do not see it, and garbage collection removes it like any other.
//
// A statement looks for markers only if it has met a newer version, which may be a deletion or another row. The mover held the
// row's lock until its commit, and this node's clock has passed that commit (catchUp). So a refresh of the marker from the
// statement's snapshot to the present fails if the row has moved.

// CheckMoved returns an error if a row in one of the spans has moved after the timestamp since. The result stays true only if
// the caller has locked the rows. A *kv.RetryError with kv.RetryRowMoved means that the statement finds the row with a new snapshot.
// A *kv.LeftPartitionError means that the row is in another partition.
func (t *Txn) CheckMoved(ctx context.Context, at Snapshot, spans []keys.Span, since hlc.Timestamp) error {
	return t.reading(at).checkMoved(ctx, spans, since)
}

func (r *reading) checkMoved(ctx context.Context, spans []keys.Span, since hlc.Timestamp) error {
	if len(spans) == 0 || r.isolation() != kv.ReadCommitted {
		return nil
	}
	t, meta := r.t, r.meta()
	meta.WriteTS = max(meta.WriteTS, t.db.cfg.Clock.Now())
	b := kv.Batch{Header: kv.Header{Txn: &meta, GatewayNode: t.db.cfg.Node}, Ops: make([]kv.Op, 0, 2*len(spans))}
	for _, how := range [...]keys.Move{keys.ToOtherPartition, keys.ToOtherKey} {
		for _, s := range spans {
			op := kv.Op{Kind: kv.OpRefresh, Key: keys.Moved(s.Start, how), RefreshFrom: since}
			if s.End != nil {
				op.EndKey = keys.Moved(s.End, how)
			}
			b.Ops = append(b.Ops, op)
		}
	}
	err := t.db.cfg.Sender.Send(ctx, &b)
	marker, found := errors.AsType[*kv.RefreshFailedError](err)
	if !found {
		return t.failed(err)
	}
	row, how := keys.DecodeMoved(marker.Conflict.Key)
	if how == keys.ToOtherPartition {
		return &kv.LeftPartitionError{}
	}
	return &kv.RetryError{Reason: kv.RetryRowMoved, RetryTS: meta.WriteTS, Conflict: kv.Conflict{Key: row, Since: marker.Conflict.Since}}
}

// HasMoved reports whether this transaction has moved the row with a key after its write with the number seq. It has the limits of
// WroteSince.
func (t *Txn) HasMoved(key keys.Key, seq uint32) bool {
	return t.WroteSince(keys.Moved(key, keys.ToOtherKey), seq) || t.WroteSince(keys.Moved(key, keys.ToOtherPartition), seq)
}

// vanished reports whether the row of a locking OpGet may have moved: another transaction has deleted it after the snapshot. A read
// with SKIP LOCKED may skip such a row.
func (r *reading) vanished(lock Locking, op *kv.Op) bool {
	return !op.Found && op.TS > r.timestamp() && op.Result&kv.OwnWrite == 0 && r.presentOnly(lock) && lock.Wait != kv.WaitSkipLocked
}
