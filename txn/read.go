package txn

import (
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// Reader is the interface for reads within a transaction, by single keys or by spans. Txn implements and documents both methods. View
// offers shorthands for the usual cases.
type Reader interface {
	ReadKeys(ctx context.Context, at Snapshot, reads []Read, opt KeyOptions) error
	ReadSpans(ctx context.Context, at Snapshot, pages []Page, opt SpanOptions) (n int, err error)
}

// Locking says how a read locks the rows that it returns. The zero value takes no locks.
type Locking struct {
	Strength kv.LockStrength
	Wait     kv.WaitPolicy
	// Present makes a locking read lock only the keys that exist in its snapshot. So it does not wait for a transaction that is inserting
	// one of the other keys. The flag is ignored at SERIALIZABLE, and in the first read at REPEATABLE READ if the snapshot can still move.
	Present bool
	// Since is the timestamp at which the caller first saw the rows that it now locks. It matters only at READ COMMITTED. If another
	// transaction has since changed a row's primary key, the read locks the row under its new key (moved.go). It does not return a
	// different row that has taken over the old key. With Locking.Present, the read's own timestamp is used instead of this field.
	Since hlc.Timestamp
	// NoWrite is true if the caller locks the rows without intending to write them, as in SELECT FOR UPDATE (kv.Op.NoWrite).
	NoWrite bool
	// IfAbsent makes ReadKeys lock a key only if the key does not exist. The read still waits for a transaction that writes the key, and
	// returns the newest value. IfAbsent cannot be combined with Locking.Present or with SKIP LOCKED.
	IfAbsent bool
	// AcceptNewer lets a read with IfAbsent report that a key exists, even if the key was written after the snapshot. Without it, such a
	// read fails at REPEATABLE READ.
	AcceptNewer bool
	// Early lets a read of a single row (ReadKeys) skip the wait for an update whose commit is still being replicated.
	//
	// A read with the lock LockNoKeyUpdate then returns the new value, although its commit may still be lost (dependency.go). The caller
	// must reveal nothing about this value before Txn.VerifyClaims or Txn.Commit has succeeded. A non-locking read at READ COMMITTED may
	// ignore the update, and return the previous value.
	Early bool
}

// ForUpdate takes the strongest row lock, as a DELETE or an UPDATE of key columns does. It waits for conflicting locks.
var ForUpdate = Locking{Strength: kv.LockUpdate}

// reading holds the state of one read call: the transaction, the snapshot, and which of the transaction's own writes are visible. The
// transaction must not write until the call has ended.
type reading struct {
	t  *Txn
	at Snapshot
	// These two fields say which of the transaction's own writes the read sees. reading.buf holds the visible writes that are still in the
	// buffer. For the writes that are already stored in ranges, reading.hidden lists the sequence numbers that the read must not see. If
	// the list is nil, the read sees all stored writes that are not rolled back.
	buf    *writeBuffer
	hidden []kv.SeqRange
	// acceptNewer lets a read at REPEATABLE READ report a key that was written after the snapshot, instead of failing
	// (Locking.AcceptNewer).
	acceptNewer bool
}

func (t *Txn) reading(at Snapshot) *reading {
	r := &reading{t: t, at: at, buf: &t.buf}
	if at.Writes != nil {
		r.hideWrites()
	}
	return r
}

func (r *reading) hideWrites() {
	t, m := r.t, r.at.Writes.(*mark)
	if m.t != t {
		return
	}
	r.buf = m.buffer()
	if m.at.seq < t.stored.lastSeq {
		r.hidden = append(slices.Clip(t.meta.IgnoredSeqs), kv.SeqRange{From: m.at.seq + 1, To: t.meta.Seq})
	}
}

func (r *reading) timestamp() hlc.Timestamp { return r.at.Timestamp(&r.t.meta) }
func (r *reading) isolation() kv.Isolation  { return r.at.Isolation(&r.t.meta) }

// meta returns the transaction metadata to send with this read. It differs from the transaction's own metadata if the read has a separate
// timestamp, or must not see some of the transaction's writes.
func (r *reading) meta() kv.TxnMeta {
	m := r.t.meta
	if own := r.at.own; own != nil {
		m.ReadTS, m.UncertaintyLimit, m.Isolation = own.ts, own.limit, kv.ReadCommitted
	}
	if r.hidden != nil {
		m.IgnoredSeqs = r.hidden
	}
	return m
}

// send executes a batch of reads, after it has performed the postponed uniqueness checks of earlier inserts (claim.go). If a read meets a
// version in the uncertainty interval, send moves the snapshot forward and tries again.
func (r *reading) send(ctx context.Context, b *kv.Batch) error {
	if own := r.at.own; own != nil && own.limit != own.ts && r.t.meta.Isolation == kv.Serializable {
		invariant.Failf("%s is SERIALIZABLE, but reads at a separate timestamp that can move", r.t.meta.ID)
	}
	if err := r.t.readClaims(ctx); err != nil {
		return err
	}
	return r.sendNow(ctx, b)
}

// sendNow executes a batch of reads like send, but does not first perform the postponed uniqueness checks of earlier inserts. The caller is
// responsible for them.
func (r *reading) sendNow(ctx context.Context, b *kv.Batch) error {
	t := r.t
	if t.bulk.inFlight(b.Ops) {
		if err := t.bulk.awaitSpill(ctx); err != nil {
			return err
		}
	}
	if t.snapshot.certainty == due && r.at.own == nil && t.reads.empty() {
		if err := t.Settle(ctx, ForOrder); err != nil {
			return err
		}
	}
	if t.parent != nil {
		b.Wait = kv.WaitError
		return r.attempt(ctx, b)
	}
	// A retry must first remove the rows that the failed attempt has appended to the results of scans (kv.Op.Rows). The first scan of the
	// batch may append to rows that were there before, so remember their length. The results of the other scans start empty.
	rows := b.Ops[0].Rows
	var base kv.Rows
	if rows != nil {
		base = *rows
	}
	for range uncertainRetriesMax {
		err := r.attempt(ctx, b)
		u, ok := errors.AsType[*kv.UncertaintyError](err)
		if !ok {
			return t.failed(err)
		}
		if ts := max(u.ValueTS, r.timestamp().Next()); r.at.own != nil {
			t.db.cfg.Clock.Update(ts)
			r.move(max(ts, t.db.cfg.Clock.Now()))
		} else if err := t.moveUp(ctx, ts, kv.RetryUncertain, kv.Conflict{Key: u.Key}); err != nil {
			return err
		}
		if rows != nil {
			rows.Buf, rows.Count = rows.Buf[:len(base.Buf)], base.Count
			for i := range b.Ops[1:] {
				b.Ops[1+i].Rows.Reset()
			}
		}
	}
	return &kv.RetryError{Reason: kv.RetryUncertain, RetryTS: t.db.cfg.Clock.Now()}
}

// uncertainRetriesMax limits how often one request is repeated at a later snapshot because it has met a version in its uncertainty
// interval. Each retry moves past at least one such version. The interval is finite, but can contain many versions.
const uncertainRetriesMax = 100

// attempt sends a batch once, at the present timestamp of the snapshot.
func (r *reading) attempt(ctx context.Context, b *kv.Batch) error {
	t, m, plain := r.t, &r.t.meta, kv.PlainReads(b.Ops)
	if r.at.own != nil || r.hidden != nil {
		m = &t.scratch.meta
		*m = r.meta()
	}
	b.Txn, b.Observed = m, 0
	nearest, leased := t.followers()
	if own := r.at.own; own != nil {
		b.Observations, b.Fresh = &own.observed, plain && !own.used
	} else {
		b.AnyReplica = plain && nearest && m.UncertaintyLimit <= m.ReadTS
		b.Fresh = plain && t.snapshot.binding != fixed && !t.snapshot.stale && t.opts.AsOf.IsZero()
	}
	b.LocalReplica = plain && leased && !b.AnyReplica
	err := t.db.cfg.Sender.Send(ctx, b)
	t.meta.WriteTS = max(t.meta.WriteTS, m.WriteTS)
	if err == nil {
		err = t.heartbeat.confirm(ctx, t.db)
	}
	if err == nil && !plain {
		t.stored.noteCrowd(b.Ops)
	} else if !plain {
		unlockFailed(ctx, t, b, err)
	}
	if err == nil && b.Fresh && b.Observed > m.ReadTS {
		r.move(min(b.Observed, m.UncertaintyLimit))
	}
	return err
}

// followers reports whether follower replicas may serve the transaction's non-locking reads. It has two results:
//   - nearest: the nearest replica may serve them, because the snapshot is in the past.
//   - leased: the replica on this node may serve them, if the leaseholder permits it to serve current reads (a read lease).
//
// Both are false once the transaction has stored writes in ranges, because a follower might not have these writes yet.
func (t *Txn) followers() (nearest, leased bool) {
	return (t.snapshot.stale || t.opts.AnyReplica) && t.stored.empty(), t.opts.LocalReplica && t.stored.empty()
}

// move moves the snapshot forward to ts without verifying any earlier reads. So the read set of the snapshot must be empty.
func (r *reading) move(ts hlc.Timestamp) {
	if own := r.at.own; own != nil {
		own.ts, own.limit, r.t.meta.WriteTS = ts, max(own.limit, ts), max(r.t.meta.WriteTS, ts)
	} else {
		moveReadTS(&r.t.meta, ts)
	}
}

// use records that the caller is about to get a result from the snapshot. From then on, the snapshot can no longer move to a later
// timestamp unless its reads are verified. The method returns true if the read must be added to the read set.
func (r *reading) use() (record bool) {
	if own := r.at.own; own != nil {
		own.used = true
		return false
	}
	r.t.snapshot.binding = fixed
	return !r.at.Unrecorded && r.t.opts.AsOf.IsZero()
}

// MayHaveWritten reports whether t may have written a key in span after the sequence number seq. It sends no request, so only the result
// false is certain. It returns true for all keys of temporary tables, so that their rows stay out of the node's shared caches.
func (t *Txn) MayHaveWritten(span keys.Span, seq uint32) bool {
	return len(t.stored.intents) > 0 || t.stored.mayHaveSpilled(span, seq) || t.buf.any(span.Start, span.End) || t.IsTemporary(span.Start)
}
