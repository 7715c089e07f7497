package txn

import (
	"bytes"
	"cmp"
	"context"
	"math/bits"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file lets a large statement fill the next write buffer while the previous one is sent to the ranges (a spill).
//
// If a spill in the background fails, its writes are lost. That is harmless if they all belong to the running statement, because the
// statement then fails and is rolled back. But the writes of earlier statements must not be lost, since these statements have already
// succeeded. So a statement waits for its first spill, which sends all those earlier writes. Only its later spills run in the background.
// See "Large statements" in DESIGN.md.

// bulkWrites is the state of a statement that writes very many keys (Write.Bulk), such as a large INSERT. Such a statement sends a full
// write buffer to the ranges in the background, while it fills the next one. If the sending fails, these writes are lost. That is safe
// because the statement then fails too, and all its writes are rolled back.
//
// Txn.VerifyClaims resets the state at the end of the statement.
type bulkWrites struct {
	// first is the sequence number at which the current large statement began its bulk writes (Write.Bulk), or 0 if no such statement is
	// running.
	first uint32
	by    Claimant // nil if there are no claims
	// ownsBuffer is true if the write buffer holds only bulk writes of the current large statement, and no earlier writes. The buffer may
	// then be sent to the ranges in the background, because a failure would lose only writes of this statement.
	ownsBuffer bool
	// spilling is the goroutine that sends the previous write buffer to the ranges, or nil.
	spilling *backgroundSpill
	// spillingBytes is the size of the last full write buffer that was handed to a background goroutine for sending. That buffer uses
	// memory beside the current one, so it counts towards the transaction's memory.
	spillingBytes int64
}

// backgroundSpill is a goroutine that sends a full write buffer to the ranges while the statement continues. It stores its results in the
// fields writeTS and err, and then closes the channel done.
type backgroundSpill struct {
	ops []kv.Op
	// spans covers the keys of the writes that are being sent. A read checks these spans to find out whether it must wait. It must not look
	// at the writes themselves, because the sending goroutine owns them until it is done.
	spans   []keys.Span
	cancel  context.CancelFunc
	done    chan struct{}
	writeTS hlc.Timestamp
	err     error
}

// checkInserted looks for duplicate keys after a large INSERT has sent its writes to the ranges. It returns the duplicate-key error for the
// earliest write whose key exists, or nil.
//
// A range refuses an inserted key that already exists. But this is not a duplicate if another transaction is just deleting the existing
// row. So checkInserted takes the first refused write, and waits for the writer of the existing row, if there is one. If the key is then
// gone, checkInserted sends the write again, and goes on to the next refused write.
//
// Often one transaction has deleted all the conflicting rows. After waiting for it once, all refused writes can be sent again together. But
// resending all of them for each key that is checked could take quadratic time. So checkInserted resends all of them only in its 1st, 2nd,
// 4th, 8th, ... round.
func (r *reading) checkInserted(ctx context.Context, ops []kv.Op) error {
	t, refused := r.t, refusedWrites(ops)
	for waits := uint(1); len(refused) > 0; waits++ {
		first := refused[0]
		read := kv.Op{Key: first.Key, Seq: first.Seq}
		if err := r.awaitClaimedKey(ctx, &read, t.bulk.by); err != nil {
			return err
		}
		if read.Found {
			if first.TS != 0 { // the key may have got a newer version since the refusal
				first.TS = max(first.TS, read.TS)
			}
			return r.duplicate(ctx, &first)
		}
		// The read has locked the key, so the leaseholder no longer compares the deletion with the snapshot (mayOverwrite). A snapshot before
		// the deletion would show the deleted row beside the new one.
		if err := r.catchUp(ctx, read.TS, first.Key, false); err != nil {
			return err
		}
		again := refused[:1]
		if bits.OnesCount(waits) == 1 {
			again = refused
		}
		slices.SortFunc(again, func(a, b kv.Op) int { return bytes.Compare(a.Key, b.Key) })
		writeTS, err := t.db.sendWrites(ctx, t.meta, t.opts.LockTimeout.Microseconds(), again, false)
		if err := t.noteSpillAnswers(again, writeTS, err); err != nil {
			return err
		}
		still := refusedWrites(again)
		refused = refused[len(again)-len(still):]
		copy(refused, still)
	}
	return nil
}

// refusedWrites returns copies of the writes that their ranges have refused because the key exists. They are sorted by sequence number.
func refusedWrites(ops []kv.Op) (refused []kv.Op) {
	for i := range ops {
		if ops[i].Result&kv.Exists != 0 {
			refused = append(refused, ops[i])
		}
	}
	slices.SortFunc(refused, func(a, b kv.Op) int { return cmp.Compare(a.Seq, b.Seq) })
	return refused
}

// duplicate returns the duplicate-key error for the write w, which its range has refused because the key exists.
func (r *reading) duplicate(ctx context.Context, w *kv.Op) error {
	t := r.t
	// The error reveals that the key exists, and the client may act on this after a rollback to a savepoint. So the refused write counts as
	// a read. Only REPEATABLE READ may see a row that is newer than its snapshot in this way, as with Locking.AcceptNewer.
	if r.isolation() != kv.RepeatableRead || w.TS <= r.timestamp() {
		// A SERIALIZABLE transaction must move its snapshot to the row or fail, as after a locking read.
		if err := r.catchUp(ctx, w.TS, w.Key, false); err != nil {
			return err
		}
		// A real read would also be in the leaseholder's timestamp cache. noteLagging makes the next refresh of the reads add this one there.
		if w.TS != 0 && t.meta.Isolation != kv.ReadCommitted {
			r.noteRead(w.Key, nil)
			t.noteLagging(laggingRead{span: keys.Span{Start: w.Key}, upTo: w.TS})
		}
	}
	return t.duplicateError(ctx, t.bulk.by, w.Seq, bytes.Clone(w.Key), bytes.Clone(w.Value))
}

// spillInBackground starts a goroutine that sends the buffered writes to their ranges, and empties the buffer. It does not wait for the
// answers. Txn.collectSpill does that later.
func (t *Txn) spillInBackground(ctx context.Context) error {
	ops, err := t.beginSpill(ctx)
	if err != nil {
		return err
	}
	invariant.Check(t.bulk.spilling == nil, "two spills run at once, so the writes of a key may arrive out of order")
	t.bulk.spillingBytes = t.buf.size
	t.buf.mem = arena{} // ops refers to the old memory
	t.buf.forgetWrites()
	// Do not use the statement's context. The goroutine may outlive a failed statement, and runs until the rollback stops it.
	ctx, cancel := context.WithCancel(context.Background())
	s := &backgroundSpill{ops: ops, spans: indexSpans(ops), cancel: cancel, done: make(chan struct{})}
	t.bulk.spilling = s
	db, meta, lockTimeout, crowded := t.db, detachedMeta(&t.meta), t.opts.LockTimeout.Microseconds(), t.stored.takeCrowded()
	go func() {
		defer close(s.done)
		defer cancel()
		s.writeTS, s.err = db.sendWrites(ctx, meta, lockTimeout, ops, crowded)
	}()
	return nil
}

// inFlight reports whether the reads in ops may touch a key whose write a background goroutine is still sending to its range. Such a read
// must wait until these writes have arrived.
func (u *bulkWrites) inFlight(ops []kv.Op) bool {
	for i := 0; u.spilling != nil && i < len(ops); i++ {
		if ops[i].Span().OverlapsAny(u.spilling.spans) {
			return true
		}
	}
	return false
}

// awaitSpill waits until the writes that are being sent in the background have been answered, so that a read can see them. It does not
// return the error of these writes. The read may be inside a SQL function with an exception handler, which could swallow the error.
// collectSpill reports the error instead.
func (u *bulkWrites) awaitSpill(ctx context.Context) error {
	s := u.spilling
	if s == nil {
		return nil
	}
	select {
	case <-s.done:
		return nil
	case <-ctx.Done():
		s.cancel()
		return context.Cause(ctx)
	}
}

// collectSpill waits until the writes that are being sent in the background have been answered, and processes the answers. If the writes
// have failed, it returns their error, and so do later calls.
func (t *Txn) collectSpill(ctx context.Context) error {
	s := t.bulk.spilling
	if err := t.bulk.awaitSpill(ctx); s == nil || err != nil {
		return err
	}
	if err := t.applySpillResults(ctx, s.ops, s.writeTS, s.err); err != nil {
		return err
	}
	t.bulk.spilling = nil
	return nil
}

// abandonBulk resets the state of a large statement (Write.Bulk) whose writes are being rolled back. If a goroutine is still sending some
// of them to the ranges, abandonBulk stops it and waits for it.
func (t *Txn) abandonBulk() {
	if s := t.bulk.spilling; s != nil {
		s.cancel()
		<-s.done
		t.meta.WriteTS = max(t.meta.WriteTS, s.writeTS)
	}
	t.bulk = bulkWrites{}
}
