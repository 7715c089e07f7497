package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file keeps reads valid after the locks that stood in for them are gone (I12).
//
// A read is valid at ReadTS if its keys have no version between the one that was read and ReadTS, and never will. Usually the
// leaseholder guarantees the second part: it records the read in its timestamp cache, at ReadTS. A refresh does the same at a later
// timestamp. So a commit at ReadTS verifies nothing, and a later commit verifies only the interval above ReadTS.
//
// A locking read can move the snapshot after the leaseholder has recorded it (catchUp). Then only the lock keeps writers out of the
// interval between the record and ReadTS. A writer that waits for the lock may have a timestamp in this interval. So such a read is
// lagging until one of these happens:
//
//   - The transaction commits a write of the key. All later writers get timestamps above this version.
//   - A refresh verifies the read, starting at the timestamp of its record. Each refresh includes all lagging reads.
//
// recordReads forces the refresh before a commit, before PREPARE TRANSACTION, and before a savepoint releases locks. The refresh
// does not trust the lock. If the lock was lost and the key has changed, it fails.
//
// Most locked rows are written. They need no further request, so contended updates are as fast as without this protection.

// laggingRead is a read that is known to be valid only up to a timestamp below the snapshot.
type laggingRead struct {
	span keys.Span
	upTo hlc.Timestamp
	// locked means that span is a single key, which the transaction has locked against all writes since the read.
	locked bool
}

// noteLagging remembers a read, unless it is guaranteed up to the snapshot. It copies the keys.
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

// noteLockedVersion is called after catchUp for each key that a locking read has returned. The leaseholder has recorded the read at
// the snapshot with which it was sent, or at the version if that is later.
func (r *reading) noteLockedVersion(key []byte, sent, version hlc.Timestamp) {
	if r.at.own == nil {
		r.t.noteLagging(laggingRead{span: keys.Span{Start: key}, upTo: max(sent, version), locked: true})
	}
}

// recordReads makes the leaseholders record all lagging reads. It sends nothing if there are none.
func (t *Txn) recordReads(ctx context.Context) error {
	if len(t.reads.lagging) == 0 {
		return nil
	}
	return t.refreshSpans(ctx, nil, nil, t.meta.ReadTS, kv.WaitBlock)
}

// recordForCommit is like recordReads, for a transaction that is about to end. Only SERIALIZABLE needs its reads afterwards.
func (m *committer) recordForCommit(ctx context.Context) error {
	t := m.txn
	if t.meta.Isolation != kv.Serializable {
		return nil
	}
	t.forgetWritten()
	return t.recordReads(ctx)
}

// keepReadsSince is called before the locks and writes after the sequence number seq are undone. The client has seen the results of the
// statements since then, so their reads must stay valid without these locks and writes.
func (t *Txn) keepReadsSince(ctx context.Context, seq uint32) error {
	r := &t.reads
	r.locked = slices.DeleteFunc(r.locked, func(l lockedRead) bool {
		if l.seq > seq {
			r.add(&t.mem, l.key, nil, t.db.cfg.ReadSpansMax)
		}
		return l.seq > seq
	})
	if r.inserted > seq && t.meta.Isolation == kv.Serializable {
		// Bulk claims have found their keys absent, and only their versions say which keys these are. These have kept other writers
		// away so far. So the refresh only has to record the read, for which the shortest interval is enough.
		for _, s := range t.stored.spilledFrom(seq + 1) {
			r.add(&t.mem, s.Start, s.End, t.db.cfg.ReadSpansMax)
			t.noteLagging(laggingRead{span: s, upTo: t.meta.ReadTS.Prev()})
		}
		r.inserted = seq
	}
	return t.recordReads(ctx)
}
