package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file keeps a read valid after the lock that protected it is gone (I12).
//
// A read at ReadTS stays valid only if no other transaction can later commit its keys at or below ReadTS. Usually the leaseholder ensures
// this: it records the read in its timestamp cache, and later writers must commit above the recorded timestamp. So a transaction that
// commits at ReadTS need not verify its reads. One that commits later need only check for changes above ReadTS.
//
// A locking read can move the snapshot further than the leaseholder has recorded (catchUp):
//
//	T locks k, and finds k@20. The leaseholder records a read at 20.
//	T moves its snapshot to the present time, 30. Only the lock keeps writers of k out of (20, 30].
//	W waits for the lock, with the timestamp 25.
//	T commits at 30 without writing k. W could now commit k@25, which T should have seen.
//
// Such a read is called lagging, because its record lags behind the snapshot. It stops lagging in one of two ways:
//
//   - The transaction commits a write of the key. All later writers get timestamps above this version.
//   - A refresh checks that the key has not changed since the timestamp in the timestamp cache (20 in the example), and records the read
//     again. Each refresh does this for all lagging reads.
//
// recordReads verifies and records all such reads again at three points: before a commit, before PREPARE TRANSACTION, and before a lock is
// released early, as by a rollback to a savepoint or because its key is absent. It does not assume that the lock has held. If the lock was
// lost and the key has changed, recordReads fails.
//
// Most locked rows are also written, and need no further request. So this protection does not slow down contended updates.

// laggingRead is a read that is not fully protected against later writers. For example, the leaseholder's timestamp cache has recorded the
// read at 20 (laggingRead.upTo), and the transaction has since moved its snapshot to 30. The cache would let another transaction write the
// key at 25. So the transaction must verify and record the read again before it commits.
type laggingRead struct {
	span keys.Span
	upTo hlc.Timestamp
	// locked is true if span is a single key, which the transaction has locked against all writes since the read.
	locked bool
}

// noteLagging remembers a read that the leaseholder's timestamp cache has recorded below the transaction's snapshot. Suppose that the read
// is recorded at 20 (laggingRead.upTo), and that the snapshot is 30. Another transaction could then still write the key at 25. So the next
// refresh also checks that the key has not changed since 20, and records the read in the cache again.
//
// noteLagging copies the keys. It does nothing if u.upTo is at or above the snapshot, or at READ COMMITTED.
func (t *Txn) noteLagging(u laggingRead) {
	if u.upTo >= t.meta.ReadTS || t.meta.Isolation == kv.ReadCommitted || invariant.Mutated(invariant.TrustLocks) {
		return
	}
	u.span.Start = t.mem.copy(u.span.Start)
	if u.span.End != nil {
		u.span.End = t.mem.copy(u.span.End)
	}
	t.reads.lagging = append(t.reads.lagging, u)
}

// noteLockedVersion keeps a locking read valid after its lock is released. Suppose that the leaseholder has recorded the read at 20 in its
// timestamp cache, and that the snapshot has then moved to 30. Only the lock now keeps another transaction from writing the key at 25. So
// noteLockedVersion adds the read to a list. Before the transaction releases the lock, it records the listed reads in the timestamp cache
// again, at its new snapshot.
//
// The parameter sent is the snapshot with which the read was sent, and version is the timestamp of the key's newest version. The
// leaseholder's timestamp cache has recorded the read at the later of the two.
func (r *reading) noteLockedVersion(key []byte, sent, version hlc.Timestamp) {
	if r.at.own == nil {
		r.t.noteLagging(laggingRead{span: keys.Span{Start: key}, upTo: max(sent, version), locked: true})
	}
}

// recordReads protects the transaction's reads against later writes, up to its snapshot. For example, a leaseholder's timestamp cache has
// recorded a read at 20, and the snapshot has since moved to 30. recordReads verifies that the key is unchanged, and records the read at
// 30. It sends nothing if all reads are already protected.
func (t *Txn) recordReads(ctx context.Context) error {
	if len(t.reads.lagging) == 0 {
		return nil
	}
	return t.refreshSpans(ctx, nil, nil, t.meta.ReadTS, kv.WaitBlock)
}

// verifyIfUnguarded keeps the snapshot repeatable if a locking read has moved it beyond the guarantee of its locks (kv.Op.Until).
//
// For example, T locks k, and finds k@20. The reply is delayed. A failover loses the lock, and W commits k@40. T then moves its snapshot to
// the present time, 50, and its next read of k would return another value. So T verifies its lagging reads at once, and fails. The
// parameter sent is the snapshot with which the read was sent.
func (r *reading) verifyIfUnguarded(ctx context.Context, sent, until hlc.Timestamp) error {
	if ts := r.timestamp(); ts == sent || ts < until {
		return nil
	}
	return r.t.recordReads(ctx)
}

// recordForCommit keeps the reads of a SERIALIZABLE transaction valid after the commit has released their locks. Without it, a waiting
// transaction could write such a row below the commit timestamp. So it adds these reads to the timestamp caches (recordReads). It skips the
// keys that the transaction has written, because later writers must commit above the new versions anyway. It does nothing at the other
// isolation levels.
func (m *committer) recordForCommit(ctx context.Context) error {
	t := m.txn
	if t.meta.Isolation != kv.Serializable {
		return nil
	}
	t.forgetWritten()
	return t.recordReads(ctx)
}

// keepReadsSince is called before a rollback undoes the locks and writes after the sequence number seq. So far, these locks and writes have
// kept other transactions from changing the rows that were read under them. The client has seen these rows, so the reads must stay valid
// after the rollback. keepReadsSince therefore adds them to the read set, and to the leaseholders' timestamp caches.
func (t *Txn) keepReadsSince(ctx context.Context, seq uint32) error {
	r := &t.reads
	r.locked = slices.DeleteFunc(r.locked, func(l lockedRead) bool {
		if l.seq > seq {
			r.add(&t.mem, l.key, nil, t.db.cfg.ReadSpansMax)
		}
		return l.seq > seq
	})
	if r.inserted > seq && t.meta.Isolation == kv.Serializable {
		// A large INSERT (Write.Bulk) is being rolled back. Its uniqueness checks were reads, which the commit must still verify. The
		// transaction has kept no list of their keys, so add all spans that the INSERT has written to the read set.
		//
		// No other transaction can have changed the inserted keys so far, because the INSERT's uncommitted versions have locked them. But
		// the spans must be entered in the timestamp cache, to protect them after the rollback. A refresh makes these entries. It need not
		// look for past changes, so let it start just below the snapshot.
		for _, s := range t.stored.spilledFrom(seq + 1) {
			r.add(&t.mem, s.Start, s.End, t.db.cfg.ReadSpansMax)
			t.noteLagging(laggingRead{span: s, upTo: t.meta.ReadTS.Prev()})
		}
		r.inserted = seq
	}
	return t.recordReads(ctx)
}
