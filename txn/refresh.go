package txn

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// moveUp moves the snapshot forward to ts or later (see furthest). Like Txn.moveTo, it first verifies the earlier reads (a refresh).
func (t *Txn) moveUp(ctx context.Context, ts hlc.Timestamp, reason kv.RetryReason, conflict kv.Conflict) error {
	return t.moveTo(ctx, t.furthest(ts, reason), reason, conflict)
}

// furthest returns the target for a snapshot that must move at least to ts. This is usually the present time, because moving further than
// needed may save another refresh at the next conflict.
//
// After an uncertain read, and at READ COMMITTED, it is the end of the uncertainty interval instead. The query may have been running for
// long, and must not see what was committed meanwhile.
func (t *Txn) furthest(ts hlc.Timestamp, reason kv.RetryReason) hlc.Timestamp {
	clock := t.db.cfg.Clock
	clock.Update(ts)
	now := clock.Now()
	if t.meta.Isolation == kv.ReadCommitted || reason == kv.RetryUncertain {
		now = min(now, t.meta.UncertaintyLimit)
	}
	return max(ts, now, t.meta.ReadTS)
}

// PlanCatalog stands for the catalog from which the transaction's running statements were planned. A refresh cannot verify it, because the
// statements do not read it through the transaction.
type PlanCatalog interface {
	// ChangedSince reports whether the running statements may be wrong for a snapshot after ts. The answer must cover all acknowledged
	// changes, and the commits up to awaited, for which the transaction has just waited.
	ChangedSince(ctx context.Context, ts, awaited hlc.Timestamp) (bool, error)
}

// moveWithPlans is like moveTo, but for a transaction whose running statements continue to read at the new snapshot.
//
// For example, a statement waits for a row, and will then sum up a partitioned table. The holder of the row attaches a partition, moves
// rows into it, and commits. The statement's plan lacks this partition, so it would miss these rows at a later snapshot. In the same way,
// it could read rows that were written after a REVOKE. So the snapshot must not move across a change of the catalog.
func (t *Txn) moveWithPlans(ctx context.Context, to, awaited hlc.Timestamp, reason kv.RetryReason, conflict kv.Conflict) error {
	if d := t.opts.PlanCatalog; d != nil && !t.KeepsSnapshot() {
		changed, err := d.ChangedSince(ctx, t.meta.ReadTS, awaited)
		if err != nil {
			return err
		}
		if changed {
			return &kv.RetryError{Reason: reason, RetryTS: to, Conflict: conflict}
		}
	}
	return t.moveTo(ctx, to, reason, conflict)
}

// moveTo moves the snapshot forward to ts. If the transaction has read nothing, this is always possible. Otherwise, no span that it has
// read may have a version between the old and the new timestamp. The ranges verify this, and ensure that no such version is written later.
// If there is such a version, moveTo returns a *kv.RetryError, and the transaction must restart. At READ COMMITTED, only the statement must
// restart.
//
// After its first read, a REPEATABLE READ transaction moves its snapshot only if a read meets a version in the uncertainty interval. If the
// transaction wants to overwrite a version that is newer than its snapshot, moveTo fails.
func (t *Txn) moveTo(ctx context.Context, ts hlc.Timestamp, reason kv.RetryReason, conflict kv.Conflict) error {
	if !t.opts.AsOf.IsZero() {
		return &kv.RetryError{Reason: reason, RetryTS: ts, Conflict: conflict}
	}
	if t.meta.Isolation != kv.Serializable {
		var err error
		if t.snapshot.binding == fixed && reason == kv.RetryUncertain {
			err = t.refresh(ctx, ts)
		}
		if _, changed := errors.AsType[*kv.RetryError](err); changed || t.snapshot.binding == fixed && reason != kv.RetryUncertain {
			if changed {
				t.snapshot.certainty = due // so that the next attempt has no uncertain reads
			}
			return &kv.RetryError{Reason: reason, RetryTS: ts, Conflict: conflict}
		}
		if err == nil {
			moveReadTS(&t.meta, ts)
		}
		return err
	}
	if !invariant.Mutated(invariant.SkipRefresh) {
		if err := t.refresh(ctx, ts); err != nil {
			return err
		}
	}
	moveReadTS(&t.meta, ts)
	return nil
}

// refresh verifies that nothing that was read has changed in (ReadTS, to].
func (t *Txn) refresh(ctx context.Context, to hlc.Timestamp) error {
	return t.refreshSpans(ctx, t.readSpans(), nil, to, kv.WaitBlock)
}

// refreshSpans verifies that the given spans have not changed between the transaction's read timestamp and the target timestamp (the
// parameter to). The leaseholders also record the spans in their timestamp caches, so that no later write can get a timestamp in this
// interval. The spans in checkOnly are verified, but not recorded.
//
// The request also includes all earlier reads that the caches protect only up to a timestamp below the snapshot (lagging.go).
//
// If a span has an uncommitted write of another transaction, the refresh tries to push that transaction above the target. With the wait
// policy kv.WaitError, it normally fails instead.
func (t *Txn) refreshSpans(ctx context.Context, spans, checkOnly []keys.Span, to hlc.Timestamp, wait kv.WaitPolicy) error {
	lagging := t.reads.lagging
	n := len(spans) + len(checkOnly) + len(lagging)
	if n == 0 {
		return nil
	}
	ops := make([]kv.Op, 0, n)
	for _, s := range spans {
		ops = append(ops, kv.Op{Kind: kv.OpRefresh, Key: s.Start, EndKey: s.End, RefreshFrom: t.meta.ReadTS})
	}
	for _, s := range checkOnly {
		ops = append(ops, kv.Op{Kind: kv.OpRefresh, Key: s.Start, EndKey: s.End, RefreshFrom: t.meta.ReadTS, NoWrite: true})
	}
	for _, u := range lagging {
		ops = append(ops, kv.Op{Kind: kv.OpRefresh, Key: u.span.Start, EndKey: u.span.End, RefreshFrom: u.upTo})
	}
	t.db.metrics.Refreshes.Add(1)
	// Allocate a separate batch for the refresh, instead of the transaction's reusable one. A read in the reusable batch may have caused
	// this refresh, and its results are still needed.
	meta := t.meta
	meta.WriteTS = max(meta.WriteTS, to)
	b := kv.Batch{Txn: &meta, GatewayNode: t.db.cfg.Node, Wait: wait, Ops: ops}
	err := t.db.cfg.Sender.Send(ctx, &b)
	if err == nil {
		clear(lagging)
		t.reads.lagging = lagging[:0]
		return nil
	}
	if f, ok := errors.AsType[*kv.RefreshFailedError](err); ok {
		t.db.metrics.RefreshFailures.Add(1)
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: to, Conflict: f.Conflict}
	}
	return t.failed(err)
}

// Advance moves the snapshot to the present time if all earlier reads are still valid at that time. Callers use it to see data that was
// committed after the snapshot, such as the rows that a COPY has written outside of the transaction. It fails if the transaction reads at a
// fixed timestamp (Options.AsOf), or if the catalog has changed under a running plan (moveWithPlans).
func (t *Txn) Advance(ctx context.Context) error {
	now := t.db.cfg.Clock.Now()
	if !t.opts.AsOf.IsZero() {
		return &kv.RetryError{Reason: kv.RetrySerializable}
	}
	if t.meta.Isolation == kv.ReadCommitted {
		t.maybePushEntry()
		t.setReadTS(now)
		return nil
	}
	return t.moveWithPlans(ctx, max(now, t.meta.ReadTS), now, kv.RetryPushed, kv.Conflict{})
}
