package txn

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file keeps a snapshot from seeing a transaction that commits after the snapshot was taken.
//
// Suppose that W begins at 10, R takes its snapshot at 20, and W then writes k and commits. If W committed at 10, R would see k, which
// never happens in PostgreSQL. The timestamp cache does not prevent this, because it protects only the keys that R has already read. So a
// later commit needs a later timestamp, even on a node whose clock is behind. Two rules provide this:
//
//   - A commit takes the present time of its node (approachPresent).
//   - A transaction that keeps its snapshot for several statements first waits until the clocks of all nodes have passed the snapshot
//     (excludeLaterCommits). Within one data center, they already have, because the snapshot is slightly in the past (skipHiddenWrites).
//
// A SERIALIZABLE transaction W cannot always commit at the present time, because its reads must still be valid at its commit timestamp
// (I12). If W has read x, and x has changed at 15, W commits just below 15. This puts W before the writer of x in the serial order. A
// SERIALIZABLE snapshot at 20 may then see W, which agrees with that order. But such a commit in the past fails in two cases:
//
//   - Some REPEATABLE READ snapshot is at or above the commit timestamp, and would suddenly see the commit. Each such snapshot reads the
//     key keys.Snapshots, so the timestamp cache of this key knows the latest one (latestSnapshot).
//   - The commit timestamp is earlier than a table definition or a number from a sequence that the transaction has used (CommitNotBefore).
//     This includes numbers that its client may have got from another session (Sequences).
//
// Committing as late as possible also avoids serialization failures. A transaction W must commit above each transaction R that has read a
// key which W writes. W must also commit below each transaction U that has updated a key which W has read. If U has committed as late as
// possible, W fails only if U has committed before R. That is the "dangerous structure" at which PostgreSQL fails, too (Ports and Grittner,
// "Serializable Snapshot Isolation in PostgreSQL", VLDB 2012, section 3.3).

// Sequences tells a committing transaction when the counters of SQL sequences were last raised, so that it does not commit below that
// timestamp. This matters for numbers that another session has drawn.
//
// For example, a connection pool calls nextval on one connection, and inserts the row on another. The insert must not commit below the
// write of the sequence's counter. Otherwise a backup of a timestamp in between would contain the row, and its sequence would return the
// same number again.
type Sequences interface {
	// CoveredSince returns a timestamp from which the stored counters of the sequences include all numbers that have been drawn so far.
	CoveredSince(ctx context.Context) (hlc.Timestamp, error)
}

// nearWaitMax limits how long a transaction waits until the clocks of other nodes have passed its snapshot. This wait keeps later commits
// on those nodes out of the snapshot. If it would take longer than the limit, it is skipped.
//
// REPEATABLE READ always waits, however long it takes, because its isolation depends on the wait. The other levels are correct without it.
// They wait only to behave more like PostgreSQL, whose snapshots never see a later commit.
const nearWaitMax = 10 * time.Millisecond

// skipHiddenWrites moves a client transaction's new snapshot slightly into the past. The clocks of the other nodes have then usually passed
// the snapshot already, so the transaction need not wait for them. It does nothing at READ COMMITTED, or in a cluster of one node.
//
// A leaseholder reveals a write to clients only when its timestamp is at least hlc.CommitWait old. So a snapshot that is hlc.CommitWait in
// the past still sees each commit that any client knows of. The transaction's write timestamp moves back too, but stays at or above the
// timestamp that is passed as floor.
func (db *DB) skipHiddenWrites(m *kv.TxnMeta, opts *Options, floor hlc.Timestamp) {
	if m.Isolation == kv.ReadCommitted || !opts.ForClient || m.UncertaintyLimit == hlc.Max || db.cfg.Clock.Alone() {
		return
	}
	m.UncertaintyLimit = m.UncertaintyLimit.Add(-hlc.CommitWait)
	m.ReadTS = min(m.ReadTS, m.UncertaintyLimit)
	m.WriteTS = max(floor, m.ReadTS)
}

// excludeLaterCommits keeps the snapshot from seeing transactions that commit from now on. It waits until new commits on all nodes get
// timestamps above the snapshot. Only REPEATABLE READ depends on this, so the other levels skip a wait that is longer than nearWaitMax.
//
// The wait alone is not enough, because a SERIALIZABLE transaction can commit at a timestamp in the past. So a REPEATABLE READ transaction
// also reads a special key (keys.Snapshots). SERIALIZABLE transactions find this read in the timestamp cache, and do not commit below it.
func (t *Txn) excludeLaterCommits(ctx context.Context) error {
	db := t.db
	if t.meta.Isolation != kv.RepeatableRead {
		return t.awaitClocks(ctx, nearWaitMax)
	}
	err := t.endUncertainty(ctx)
	if err == nil && !invariant.Mutated(invariant.HideSnapshots) {
		b := t.extraBatch(1)
		b.Ops[0], b.LocalReplica, b.Trace = kv.Op{Kind: kv.OpGet, Key: keys.Snapshots}, t.opts.LocalReplica, nil
		err = db.cfg.Sender.Send(ctx, b)
		t.late.possible = b.Ops[0].Found
	}
	if err == nil {
		err = t.awaitClocks(ctx, math.MaxInt64)
	}
	if db.lastRepeatableRead.Raise(t.meta.ReadTS); err == nil {
		t.late.excludedAbove = t.meta.ReadTS
	}
	return err
}

// awaitClocks first waits until the snapshot's uncertainty interval has passed. Then it waits until new commits on all nodes get timestamps
// above the snapshot. It skips the second wait if that would take more than waitMax.
func (t *Txn) awaitClocks(ctx context.Context, waitMax time.Duration) error {
	err := t.endUncertainty(ctx)
	clock := t.db.cfg.Clock
	if wait := clock.SnapshotWait(); err == nil && 0 < wait && wait <= waitMax && !invariant.Mutated(invariant.SkipSnapshotWait) {
		return clock.WaitUntil(ctx, t.meta.ReadTS.Add(wait))
	}
	return err
}

// latestSnapshot returns a timestamp at or above the snapshots of all REPEATABLE READ transactions, on all nodes. Each of them reads the
// key keys.Snapshots, so latestSnapshot asks the timestamp cache for the last read of that key.
func (db *DB) latestSnapshot(ctx context.Context) (hlc.Timestamp, error) {
	b := kv.Batch{GatewayNode: db.cfg.Node, Ops: []kv.Op{{Kind: kv.OpLastRead, Key: keys.Snapshots}}}
	err := db.cfg.Sender.Send(ctx, &b)
	return b.Ops[0].TS, err
}

// approachesMax limits how many commit timestamps a SERIALIZABLE transaction tries, in search of the latest one at which its reads are
// still valid (approachPresent). For example, an attempt at 30 fails because a row has changed at 25, so the next attempt is at 24. That
// one can fail too, because a failure reports only one of the changes, and not always the earliest.
const approachesMax = 3

// approachPresent moves the commit timestamp to the present time, so that earlier snapshots do not see the commit. If a SERIALIZABLE
// transaction has read a row that has changed since, the timestamp moves only to just below that change. To verify the reads,
// approachPresent neither waits for other transactions nor pushes them. The exception is a commit that must move further to get above a
// REPEATABLE READ snapshot.
func (m *committer) approachPresent(ctx context.Context) error {
	t := m.txn
	if t.meta.Isolation == kv.Serializable && t.opts.ForClient { // most statements have done this
		if err := t.endUncertainty(ctx); err != nil {
			return err
		}
	}
	lastSnapshot := t.db.lastRepeatableRead.Load()
	now, err := t.db.cfg.Clock.CommitTime(ctx)
	if err != nil || t.meta.Isolation != kv.Serializable {
		t.meta.WriteTS = max(t.meta.WriteTS, now)
		return err
	}
	to := now
	others, written := divideReads(t.readSpans(), &t.buf, t.locks.keys, t.meta.ReadTS)
	for i := 0; i < approachesMax && to > max(t.meta.ReadTS, t.meta.WriteTS); i++ {
		// Verify the reads at the candidate commit timestamp, say 30. If a row that was read has changed at 25, the next candidate is 24,
		// just below the change. But verifying a span normally also records a read at 30 in the timestamp cache. That read would force the
		// transaction's own writes in the span above 24, so that it could not commit at 24.
		//
		// So verify the reads with two requests. The first checks all spans. It records a span in the timestamp cache only if the
		// transaction has no writes there. If no read has changed, the second request records the remaining spans.
		var err error
		if len(others) > 0 || len(written) > 1 || len(written) == 1 && !written[0].IsPoint() { // a span may be in several ranges
			err = t.refreshSpans(ctx, others, written, to, kv.WaitError)
		}
		if err == nil {
			err = t.refreshSpans(ctx, written, nil, to, kv.WaitError)
		}
		if err == nil {
			moveReadTS(&t.meta, to)
			break
		}
		retry, changed := errors.AsType[*kv.RetryError](err)
		if !changed {
			return err
		}
		to = max(min(to, retry.Conflict.Since), t.meta.ReadTS).Prev()
	}
	if to < now && t.opts.Sequences != nil {
		since, err := t.opts.Sequences.CoveredSince(ctx)
		if err != nil {
			return err
		}
		t.db.cfg.Clock.Update(since)
		t.CommitNotBefore(since)
		m.reachFloor()
	}
	if to < now && !t.db.cfg.Clock.Alone() {
		latest, err := t.db.latestSnapshot(ctx)
		if err != nil {
			return err
		}
		lastSnapshot = max(lastSnapshot, min(now, latest))
	}
	if lastSnapshot >= t.meta.ReadTS {
		return t.moveTo(ctx, lastSnapshot.Next(), kv.RetryPushed, kv.Conflict{})
	}
	return nil
}

// divideReads splits the spans that the transaction has read into two lists. The first has the spans without buffered writes of the
// transaction, and the second has those with such writes. It leaves out the single keys that the transaction has written under a lock.
// These reads need not be verified, because the write itself verifies the lock (see readSet.locked).
func divideReads(reads []keys.Span, buf *writeBuffer, locks []kv.LockedKey, readTS hlc.Timestamp) (others, written []keys.Span) {
	var locked map[string]bool
	for _, s := range reads {
		if !buf.any(s.Start, endOf(s)) {
			others = append(others, s)
			continue
		}
		if s.IsPoint() && locked == nil {
			locked = make(map[string]bool, len(locks))
			for _, l := range locks {
				if preventsWrites(l.Strength) && l.ReadTS <= readTS {
					locked[string(l.Key)] = true
				}
			}
		}
		if !s.IsPoint() || !locked[string(s.Start)] {
			written = append(written, s)
		}
	}
	return others, written
}
