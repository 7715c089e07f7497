package txn

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
)

// This file ends the uncertainty of a snapshot before it can do harm.
//
// Clocks differ. If a snapshot is at 10 and its uncertainty interval ends at 12, a version at 11 may have committed before the snapshot was
// taken. A read that meets this version must move the snapshot, and if earlier reads have changed, the statement must start over. That is
// impossible once the client has received rows.
//
// The remedy is to "settle" the snapshot: wait until the end of its uncertainty interval (12 in the example) has passed, and move the
// snapshot to that end. No later read can then meet an uncertain version. The package comment draws the states of a snapshot.

// binding says whether a snapshot may still move freely to a later timestamp. Once results depend on the timestamp, the snapshot may move
// only after its reads have been verified (a refresh).
type binding uint8

const (
	provisional binding = iota // no statement has begun
	taken                      // a statement has begun, but the snapshot can still move freely
	fixed                      // the snapshot can only move after a refresh
)

// certainty says how a snapshot deals with clock uncertainty. Normally, a read moves the snapshot forward if it meets a version in the
// uncertainty interval. Alternatively, the first read waits until the interval has passed, so that no later read can meet such a version.
type certainty uint8

const (
	open          certainty = iota // an uncertain read moves the snapshot
	due                            // the next read settles the snapshot first
	laterExcluded                  // the snapshot is settled, and later commits on all nodes are above it
)

// renew resets the state for a new snapshot. One request survives the reset: that the next read must first wait until the snapshot's
// uncertainty interval has passed.
func (s *snapshotState) renew(b binding) {
	if s.binding, s.stale, s.shared = b, false, false; s.certainty == laterExcluded {
		s.certainty = open
	}
}

// StepStatement starts a new query, and reports whether it has taken a new snapshot. At READ COMMITTED, each query gets a new snapshot. At
// the other levels, a query gets one only if nothing was read yet, because the first statement takes the snapshot, and not BEGIN.
func (t *Txn) StepStatement() bool {
	if t.status != statusOpen || !t.opts.AsOf.IsZero() || t.meta.Isolation != kv.ReadCommitted && t.snapshot.binding == fixed {
		return false
	}
	floor := t.meta.WriteTS
	t.beginTimestamp(t.db.cfg.Clock.Now())
	t.db.skipHiddenWrites(&t.meta, &t.opts, floor)
	return true
}

// BeforeFirstSnapshot reports whether the transaction belongs to a client, and no statement has taken a snapshot yet.
func (t *Txn) BeforeFirstSnapshot() bool {
	return t.opts.ForClient && t.snapshot.binding == provisional
}

// Freshen is like StepStatement, but does not count as the first statement of the transaction.
func (t *Txn) Freshen() {
	if was := t.snapshot.binding; t.StepStatement() && was == provisional {
		t.snapshot.binding = provisional
	}
}

// StepStale starts a new query like StepStatement, but takes the new snapshot at ts, which is in the past. This snapshot has no uncertainty
// interval, and the nearest replica may serve its reads. A transaction with writes or locks takes a snapshot of the present instead.
func (t *Txn) StepStale(ts hlc.Timestamp) {
	if t.StepStatement() && !t.Used() {
		t.meta.ReadTS, t.meta.UncertaintyLimit, t.snapshot.stale = ts, ts, true
	}
}

// FixSnapshot makes the snapshot of a transaction's first statement the snapshot of the whole transaction, even if that statement has read
// nothing. Before the call, a transaction without reads may still take a new snapshot, for example to get past a conflict. Call FixSnapshot
// when the first statement ends, or when it starts a nested statement. It does nothing at READ COMMITTED, or before the first statement.
func (t *Txn) FixSnapshot() {
	if t.snapshot.binding == taken && t.meta.Isolation != kv.ReadCommitted {
		t.snapshot.binding = fixed
	}
}

// KeepsSnapshot reports whether later queries must use the snapshot of an earlier statement. At REPEATABLE READ, this is the case
// from the first statement on.
func (t *Txn) KeepsSnapshot() bool {
	return t.snapshot.binding == fixed && t.meta.Isolation == kv.RepeatableRead
}

// TimestampWasShared reports whether a caller has stored the timestamp of the snapshot for later use (ForTimestamp), as a suspended query does.
func (t *Txn) TimestampWasShared() bool { return t.snapshot.shared }

// Purpose tells Txn.Settle why the caller needs a snapshot without clock uncertainty. It determines how much Settle waits for, and when.
type Purpose uint8

const (
	// With the purpose ForOutput, Txn.Settle waits until the snapshot's uncertainty interval has passed. Call it before the first rows go
	// to the client. Otherwise a later read could meet a version in that interval, and the statement would have to restart. A restart is
	// impossible once the client has received rows. Inside an SQL function, this also applies to the snapshots of the calling queries.
	ForOutput Purpose = iota
	// With the purpose ForOrder, Txn.Settle waits until the snapshot's uncertainty interval has passed, and moves the snapshot to its end.
	// The snapshot is then above all commits that had ended before it was taken, as strict serializability requires. Unlike ForOutput, this
	// purpose does not also wait to keep later commits out of the snapshot.
	ForOrder
	// With the purpose ForLaterOutput, Txn.Settle returns at once, and cannot fail. It only makes the transaction's next read first wait
	// until the snapshot's uncertainty interval has passed. This applies even if the transaction takes a new snapshot before that read.
	ForLaterOutput
	// With the purpose ForStatements, Txn.Settle prepares the snapshot for use by several statements. The snapshot then sees all earlier
	// commits, and no later one (realtime.go). At READ COMMITTED and for snapshots in the past, nothing happens.
	ForStatements
	// The purpose ForTimestamp is for a caller that wants to show or store the snapshot's timestamp. At all isolation levels, Txn.Settle
	// then waits until the uncertainty interval has passed. Afterwards, the snapshot can move to a later timestamp only if its reads are
	// verified there.
	ForTimestamp
)

// Settle removes the clock uncertainty of the snapshot, as far as the given purpose needs it. Afterwards, no read can meet an uncertain
// version, one that is above the snapshot but may have been committed before it was taken.
//
// For this, Settle waits until the end of the uncertainty interval has passed, and moves the snapshot there. It asks no other node for the
// time. If an earlier read is not valid at the new snapshot, Settle returns an error for which NeedsNewSnapshot is true.
func (t *Txn) Settle(ctx context.Context, why Purpose) (err error) {
	switch s := t.snapshot; {
	case t.status != statusOpen:
	case why == ForLaterOutput:
		s.certainty = max(s.certainty, due)
	case why == ForOrder:
		s.noLongerDue()
		err = t.endUncertainty(ctx)
	case why == ForOutput:
		err = t.settleActive(ctx)
		for caller := s.caller; caller != nil && err == nil; caller = caller.caller {
			t.activate(caller)
			err = t.settleActive(ctx)
			t.activate(s)
		}
	case why == ForTimestamp:
		if err = t.settleActive(ctx); err == nil {
			s.binding, s.shared = fixed, true
		}
	case (s.certainty != laterExcluded || t.movedAboveExclusion()) && !s.stale && t.meta.Isolation != kv.ReadCommitted && t.opts.AsOf.IsZero():
		if err = t.excludeLaterCommits(ctx); err == nil {
			s.certainty = laterExcluded
		}
	}
	return err
}

// settleActive waits until the uncertainty interval of the running query's snapshot has passed, and moves the snapshot to its end. It then
// waits until later commits on all nodes get timestamps above the snapshot, unless that would take longer than nearWaitMax.
func (t *Txn) settleActive(ctx context.Context) error {
	t.snapshot.noLongerDue()
	// Return early if the clocks of all nodes have certainly passed the snapshot, so that no later commit can get a timestamp below it. An
	// empty uncertainty interval proves this only at READ COMMITTED, and for a snapshot in the past. For other snapshots, skipHiddenWrites
	// has cut off the end of the interval. So their interval can be empty although another node's clock is still behind the snapshot.
	if t.meta.UncertaintyLimit <= t.meta.ReadTS && (t.meta.Isolation == kv.ReadCommitted || t.snapshot.stale || !t.opts.AsOf.IsZero()) {
		return nil
	}
	return t.awaitClocks(ctx, nearWaitMax)
}

func (s *snapshotState) noLongerDue() {
	if s.certainty == due {
		s.certainty = open
	}
}

// Settled reports whether the snapshots of the running query and of all its calling queries have empty uncertainty intervals. No read can
// then be uncertain, so rows may go to the client without a call of Settle.
func (t *Txn) Settled() bool {
	settled := t.meta.UncertaintyLimit <= t.meta.ReadTS
	for s := t.snapshot.caller; s != nil; s = s.caller {
		settled = settled && s.limit <= s.ts
	}
	return settled || t.status != statusOpen
}

// endUncertainty waits until the snapshot's uncertainty interval has passed, and moves the snapshot to the end of that interval. No later
// read is then uncertain.
func (t *Txn) endUncertainty(ctx context.Context) (err error) {
	clock, limit := t.db.cfg.Clock, t.meta.UncertaintyLimit
	switch {
	case limit <= t.meta.ReadTS:
		return nil
	case invariant.Mutated(invariant.SkipWait):
		limit = t.meta.ReadTS
	case limit == hlc.Max: // the node was not synchronized
		limit, err = clock.Present(ctx)
	default:
		err = clock.WaitUntil(ctx, limit)
	}
	if err == nil {
		err = t.moveTo(ctx, limit, kv.RetryUncertain, kv.Conflict{})
	}
	if err == nil {
		t.meta.UncertaintyLimit = limit
	}
	return err
}

// Present returns a timestamp above all commits that have ended on any node. To ensure this, it waits for the duration of the clock
// uncertainty (hlc.Clock.Present).
func (db *DB) Present(ctx context.Context) (hlc.Timestamp, error) { return db.cfg.Clock.Present(ctx) }
