package txn

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file implements PREPARE TRANSACTION. The client decides later whether to commit, possibly on another node, and that commit must not
// fail. So the coordinator now does all steps of a commit that can fail, and makes their results durable.
//
// Preparing works like a commit, except for the status of the transaction record. All writes are stored, the reads are verified at the
// commit timestamp, and the record becomes PREPARED. Such a record needs no heartbeats, and no other transaction can abort it.
//
// A reader that meets a write of a prepared transaction need not wait for the decision. The reader can push the transaction's commit
// timestamp above the reader's own snapshot. At SERIALIZABLE, this is safe only if the prepared transaction's reads are valid at the later
// timestamp. So the record lists the spans that the transaction has read, and the reader verifies them. If a span has changed, the reader
// waits for the decision.
//
// Locks in memory would be lost with their leaseholder or with this process. So the locks on keys that were not written are made durable
// (kv.OpKeepLock).

// lockedMax is the maximum number of locks of a prepared transaction.
const lockedMax = 20_000

// Prepare makes the transaction durable, for PREPARE TRANSACTION. FinishPrepared later commits or aborts it. The transaction must have
// written something.
//
// The callback publish must store what FinishPrepared needs. Prepare calls it before the transaction record becomes PREPARED, and passes it
// the anchor, the key whose range stores this record.
//
// The transaction keeps its locks, except those on the keys in the parameter loose. The caller must protect these keys by other means.
//
// After an error, the transaction is still open, and the caller must roll it back. If the permitted interval of commit timestamps
// (Txn.SetWindow) has passed, the caller can instead try again with a later interval. After a *kv.AmbiguousError, the transaction may or
// may not be prepared.
func (t *Txn) Prepare(ctx context.Context, loose []keys.Key, publish func(ctx context.Context, id kv.TxnID, anchor keys.Key) error) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	if err := t.CheckSnapshot(ctx); err != nil {
		return err
	}
	if err := t.VerifyClaims(ctx); err != nil {
		return err
	}
	if t.meta.Isolation == kv.Serializable {
		if err := t.committer.warnSnapshots(ctx); err != nil {
			return err
		}
	}
	t.committer.reachFloor()
	if err := t.committer.verifyLocks(ctx, nil, 0); err != nil {
		return t.failed(err)
	}
	t.meta.Spilled = t.meta.Spilled || t.buf.len() > inFlightMax
	if err := t.flush(ctx); err != nil {
		return err
	}
	if err := t.committer.recordForCommit(ctx); err != nil {
		return err
	}
	if err := t.committer.keepLocks(ctx, loose); err != nil {
		return err
	}
	if err := publish(ctx, t.meta.ID, keys.Clone(t.meta.Anchor)); err != nil {
		return err
	}
	var lost error // the error of an attempt whose answer was lost
	for attempt := 0; attempt < commitMovesMax; attempt++ {
		t.committer.checkReady(false)
		b := t.newBatch(1)
		t.committer.end = kv.EndTxn{
			Commit: true, Prepare: true, Intents: t.stored.spans(), ReadsComplete: true,
			SentAt: t.db.cfg.Clock.Now(), Deadline: t.deadline,
		}
		if t.meta.Isolation == kv.Serializable {
			t.committer.end.Reads = t.readSpans()
		}
		b.Ops[0] = kv.Op{Kind: kv.OpEndTxn, Key: t.meta.Anchor, End: &t.committer.end}
		err := t.db.cfg.Sender.Send(ctx, b)
		if kv.IsAmbiguous(err) {
			// The answer was lost, so read the record to learn whether it has become PREPARED. If it has not, it is safe to send the
			// request again.
			rec, askErr := t.db.preparedRecord(ctx, t.meta.ID, t.meta.Anchor)
			switch {
			case askErr != nil:
				return t.committer.commitFailed(err)
			case rec != nil && rec.Status == kv.TxnPrepared:
				err = nil
			default:
				lost = err
				continue
			}
		}
		if err == nil {
			// The transaction is prepared, and no longer needs its coordinator. Stop the heartbeats, and release the remaining in-memory
			// locks.
			t.status = statusPrepared
			t.stopHeartbeat()
			t.db.cfg.Clock.Update(t.meta.WriteTS)
			if t.locks.any() {
				j := cleanup{meta: detachedMeta(&t.meta), unlock: unlockOps(t.locks.spans(), false)}
				t.locks.forget()
				t.db.submit(j)
			}
			t.unregister()
			return nil
		}
		retry, ok := errors.AsType[*kv.RetryError](err)
		if !ok && lost != nil {
			// The earlier attempt may have succeeded, and another session may even have committed the transaction and removed its record.
			return t.committer.commitFailed(lost)
		}
		if !ok || retry.Reason == kv.RetryLate || t.meta.Isolation != kv.Serializable || retry.RetryTS <= t.meta.ReadTS {
			return t.committer.commitFailed(err)
		}
		if err := t.moveUp(ctx, retry.RetryTS, retry.Reason, retry.Conflict); err != nil {
			return t.failed(err)
		}
	}
	return t.failed(&kv.RetryError{Reason: kv.RetryPushed, RetryTS: t.db.cfg.Clock.Now()})
}

// keepLocks stores the transaction's row locks on disk in their ranges, so that they survive a failover while the transaction is prepared.
// The parameter loose lists the keys whose locks are not stored, because the caller will release them. Afterwards, the transaction's list
// of in-memory locks has only these keys.
func (m *committer) keepLocks(ctx context.Context, loose []keys.Key) error {
	t := m.txn
	fall := make(map[string]bool, len(loose))
	for _, key := range loose {
		fall[string(key)] = true
	}
	var rest []kv.LockedKey
	var ops []kv.Op
	at := make(map[string]int, len(t.locks.keys)) // index in ops
	for i := range t.locks.keys {
		l := &t.locks.keys[i]
		if fall[string(l.Key)] {
			rest = append(rest, *l)
			continue
		}
		if i, again := at[string(l.Key)]; again {
			o := &ops[i]
			o.Lock, o.RefreshFrom, o.Until = max(o.Lock, l.Strength), min(o.RefreshFrom, l.ReadTS), min(o.Until, l.Until)
			continue
		}
		at[string(l.Key)] = len(ops)
		key := keys.Clone(l.Key)
		ops = append(ops, kv.Op{Kind: kv.OpKeepLock, Key: key, Lock: l.Strength, Seq: l.Seq, RefreshFrom: l.ReadTS, Until: l.Until})
	}
	if len(ops) > lockedMax {
		return &kv.TooLargeError{What: "set of locks of a prepared transaction", Size: int64(len(ops)), Limit: lockedMax}
	}
	// Treat the locks like intents, so that they are released when the transaction is decided or rolled back.
	t.stored.addIntents(ops, &t.mem)
	writeTS, err := t.db.sendWrites(ctx, t.meta, t.opts.LockTimeout.Microseconds(), ops, false)
	t.meta.WriteTS = max(t.meta.WriteTS, writeTS)
	if err != nil {
		return t.failed(err)
	}
	t.locks.forget()
	t.locks.change(func(l []kv.LockedKey) []kv.LockedKey { return append(l, rest...) })
	return nil
}

// preparedRecord reads the record of a transaction after an attempt to prepare it. The record's status shows what has happened. The result
// is nil if the transaction was never prepared, or if it was decided and cleaned up.
func (db *DB) preparedRecord(ctx context.Context, id kv.TxnID, anchor keys.Key) (*kv.TxnRecord, error) {
	b := kv.Batch{
		GatewayNode: db.cfg.Node,
		Ops:         []kv.Op{{Kind: kv.OpQueryTxn, Key: anchor, PushTxn: &kv.TxnMeta{ID: id, Anchor: anchor}}},
	}
	if err := db.cfg.Sender.Send(ctx, &b); err != nil {
		return nil, err
	}
	return b.Ops[0].Record, nil
}

// FinishPrepared commits or aborts a prepared transaction. It can be called on any node. The effects are visible when it returns.
//
// If deadline is not zero, a decision that arrives after it leaves the transaction prepared, and returns an error for which kv.IsLate is true.
func (db *DB) FinishPrepared(ctx context.Context, rec *kv.TxnRecord, commit bool, deadline hlc.Timestamp) error {
	j := cleanup{meta: rec.Txn, status: kv.TxnAborted, intents: rec.Intents, record: true}
	if commit {
		j.status = kv.TxnCommitted
		// Move the commit to the present time, because earlier snapshots must not see it (realtime.go). This is impossible for a
		// SERIALIZABLE transaction if a row that it has read has changed. Such a transaction commits at its old timestamp. It first
		// announces this, so that the REPEATABLE READ transactions that would wrongly see its writes fail (latecommit.go).
		now, err := db.cfg.Clock.CommitTime(ctx)
		if err != nil {
			return err
		}
		if rec.Txn.Isolation != kv.Serializable {
			j.meta.WriteTS = max(j.meta.WriteTS, now)
		} else if moved, err := kv.MovePrepared(ctx, db.cfg.Sender, rec, now); (moved == 0 || err != nil) && rec.Status == kv.TxnPrepared {
			if err := db.announceLateCommit(ctx, rec); err != nil {
				return err
			}
		}
	}
	var lost error // the error of an attempt whose answer was lost
	for attempt := 0; ; attempt++ {
		meta := j.meta // a copy, because the reply may change its timestamp
		end := kv.EndTxn{Commit: commit, NeedsRecord: true, Intents: rec.Intents, ReadsComplete: true, Deadline: deadline}
		b := kv.Batch{
			Txn: &meta, GatewayNode: db.cfg.Node,
			Ops: []kv.Op{{Kind: kv.OpEndTxn, Key: meta.Anchor, End: &end}},
		}
		err := db.cfg.Sender.Send(ctx, &b)
		if _, removed := errors.AsType[*kv.StaleCommitError](err); removed || err == nil && b.Ops[0].TxnStatus != j.status {
			err = &kv.TxnAbortedError{ID: meta.ID, Reason: "another session has decided it"}
		}
		if err == nil {
			j.meta.WriteTS = meta.WriteTS
			db.cfg.Clock.Update(meta.WriteTS)
			break
		}
		// A transaction is decided only once, so it is safe to send the request again. If the repeated request is too late, the outcome
		// is known: the record is still PREPARED, and the earlier request has the same deadline.
		switch {
		case kv.IsAmbiguous(err):
			lost = err
		case lost != nil && !kv.IsLate(err):
			return lost // the earlier attempt may have succeeded, and the record may be gone for this reason
		case !commit && unanswered(err):
			// An abort is safe to repeat, so the sender does not report its lost answer as ambiguous. It may still have taken effect.
			return &kv.AmbiguousError{Cause: err}
		default:
			return err
		}
		if attempt == attemptsMax || kv.Sleep(ctx, outcomePause) != nil {
			return lost
		}
	}
	// Resolve the intents now, so that the rows are free when the client gets the answer. If there are many intents, or if a range does not
	// answer, the background workers resolve them later. Until then, readers must ask the record.
	if len(j.intents) <= resolveBatchKeys {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), concludeWait)
		defer cancel()
		if db.conclude(ctx, &j) == nil {
			return nil
		}
	}
	db.submit(j)
	return nil
}

// concludeWait limits how long a client waits for the release of its row locks after a commit, a rollback or a cancellation.
const concludeWait = time.Second

// unanswered reports whether a request has failed because its sender has stopped waiting.
func unanswered(err error) bool {
	_, unavailable := errors.AsType[*kv.UnavailableError](err)
	return unavailable || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
