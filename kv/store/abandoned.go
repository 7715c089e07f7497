package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
)

// This file cleans up after transaction coordinators that have died. A reader resolves the intents that it meets (package participant). The
// GC queue uses the functions in this file to resolve the intents that no reader meets, and to remove leftover transaction records.

// maxAbandoned limits how many abandoned intents, and how many abandoned transaction records, the GC queue cleans up in one run on a range.
const maxAbandoned = 1000

// cleanIntents resolves old intents, by reading the key of each with a non-transactional read that does not wait. Such a read makes the
// leaseholder look up the intent's transaction, and recover it if its coordinator is dead. If the transaction has ended, the intent is
// resolved. If it is still running, the read fails and the intent stays.
func (s *Store) cleanIntents(ctx context.Context, h *handle) error {
	c := s.cluster.Load()
	if c == nil {
		return nil
	}
	d := h.r.Desc()
	old := s.abandonedBefore()
	var found []keys.Key
	cur := mvcc.NewCursor(s.cfg.Engine, h.r.Spills())
	err := mvcc.ScanIntents(cur, d.Start, d.End, func(i *mvcc.Intent) bool {
		if len(i.Writes) > 0 && i.Txn.WriteTS < old {
			found = append(found, keys.Clone(i.Key))
		}
		return len(found) < maxAbandoned
	})
	if err = errors.Join(err, cur.Close()); err != nil {
		return err
	}
	for _, key := range found {
		b := kv.Batch{Wait: kv.WaitError, Ops: []kv.Op{{Kind: kv.OpGet, Key: key}}}
		err := c.Sender.Send(ctx, &b)
		if _, held := errors.AsType[*kv.LockNotAvailableError](err); held {
			continue
		}
		if err != nil {
			return fmt.Errorf("clean up intents: %w", err)
		}
		s.metrics.IntentsCleaned.Add(1)
	}
	return nil
}

// cleanSpills cleans up after large transactions whose coordinator may have died. It considers the pending transactions whose last
// provisional version in this range is older than the given timestamp. It reads the transaction record of each, and if the transaction has
// ended, stores the outcome in the range. Readers of these versions find out the outcome too, but they do not store it.
func (h *handle) cleanSpills(ctx context.Context, sender kv.Sender, old hlc.Timestamp) error {
	for _, spill := range h.r.Spills().Pending() {
		if spill.Last >= old {
			continue
		}
		txn := spill.Txn
		push := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPushTxn, Key: txn.Anchor, PushTxn: &txn, PushKind: kv.PushTouch}}}
		err := sender.Send(ctx, &push)
		if o := &push.Ops[0]; err == nil && o.TxnStatus.Final() {
			if o.Record != nil {
				txn = o.Record.Txn
			}
			err = h.r.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpResolveIntent, Key: spill.Spans[0].Start, PushTxn: &txn, TxnStatus: o.TxnStatus}}})
		}
		if err != nil {
			return fmt.Errorf("decide the spilled versions of %s: %w", txn.ID.Short(), err)
		}
	}
	return nil
}

// abandonedBefore returns the timestamp Config.IntentAge ago. The GC queue treats a transaction as abandoned if its last write or heartbeat
// is older than this.
func (s *Store) abandonedBefore() hlc.Timestamp {
	return s.cfg.Clock.Peek().Add(-s.cfg.IntentAge)
}

// cleanRecords removes the COMMITTED transaction records that dead coordinators have left behind. Before it removes a record, it resolves
// all intents that the record lists, because only the record proves that they are committed.
//
// If a record is STAGING (a parallel commit), cleanRecords only runs the recovery that decides whether the transaction has committed. The
// next run removes the record. Usually a reader starts this recovery when it meets one of the transaction's intents. But later writers may
// have replaced all these intents (mvcc.Intent.Passed), and without cleanRecords the record would stay forever.
//
// Other records are left alone. Garbage collection removes ABORTED records without resolving their intents, because an intent without a
// record counts as aborted.
func (s *Store) cleanRecords(ctx context.Context, h *handle) error {
	c := s.cluster.Load()
	if c == nil {
		return nil
	}
	d := h.r.Desc()
	old := s.abandonedBefore()
	var found []*kv.TxnRecord
	err := storage.ScanUnversioned(s.cfg.Engine, keys.TxnRecordSpan(d.Start, d.End), func(_ keys.Key, value []byte) error {
		rec := new(kv.TxnRecord)
		if err := rec.Decode(keys.Clone(value)); err != nil {
			return &storage.CorruptionError{Path: "state engine", Cause: err}
		}
		if (rec.Status == kv.TxnCommitted || rec.Status == kv.TxnStaging) && max(rec.LastHeartbeat, rec.Txn.WriteTS) < old {
			found = append(found, rec)
			if len(found) == maxAbandoned {
				return errFound
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, errFound) {
		return err
	}
	for _, rec := range found {
		if rec.Status == kv.TxnStaging {
			if err := decideRecord(ctx, c.Sender, rec); err != nil {
				return fmt.Errorf("decide the record of %s: %w", rec.Txn.ID.Short(), err)
			}
			continue // the next run removes the record
		}
		if err := concludeRecord(ctx, c.Sender, rec); err != nil {
			return fmt.Errorf("finish the record of %s: %w", rec.Txn.ID.Short(), err)
		}
	}
	return nil
}

// decideRecord recovers the parallel commit of a transaction whose record is STAGING and whose coordinator is dead. The transaction is
// committed if all its in-flight writes exist.
func decideRecord(ctx context.Context, sender kv.Sender, rec *kv.TxnRecord) error {
	commit := true
	if n := len(rec.InFlight); n > 0 {
		query := kv.Batch{Ops: make([]kv.Op, n)}
		for i, w := range rec.InFlight {
			query.Ops[i] = kv.Op{Kind: kv.OpQueryIntent, Key: w.Key, Seq: w.Seq, PushTxn: &rec.Txn}
		}
		if err := sender.Send(ctx, &query); err != nil {
			return err
		}
		for i := range query.Ops {
			commit = commit && query.Ops[i].Found
		}
	}
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpRecoverTxn, Key: rec.Txn.Anchor, PushTxn: &rec.Txn, Commit: commit}}}
	return sender.Send(ctx, &b)
}

// concludeRecord resolves the intents of a committed transaction and removes its record, as its coordinator would have done.
func concludeRecord(ctx context.Context, sender kv.Sender, rec *kv.TxnRecord) error {
	for _, span := range rec.Intents {
		for span.Start != nil {
			b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpResolveIntent, Key: span.Start, EndKey: span.End,
				PushTxn: &rec.Txn, TxnStatus: kv.TxnCommitted}}}
			if err := sender.Send(ctx, &b); err != nil {
				return err
			}
			span.Start = b.Ops[0].Resume
		}
	}
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpRecoverTxn, Key: rec.Txn.Anchor, PushTxn: &rec.Txn, Commit: true, End: &kv.EndTxn{Commit: true}}}}
	return sender.Send(ctx, &b)
}
