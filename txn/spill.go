package txn

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file handles transactions whose writes do not fit in memory.
//
// An UPDATE of a million rows cannot keep them all in its buffer. So at 16,000 keys or 16 MB by default, the buffer spills: its writes go
// to their ranges before the commit. The ranges store them as provisional versions, which count only if the transaction record says
// COMMITTED. The first spill creates this record, and starts heartbeats that show other transactions that the coordinator is alive. See
// "Large transactions" in DESIGN.md.

// spill sends the buffered writes to their ranges before the commit, and empties the buffer. The ranges store them as provisional versions,
// which count only if the transaction commits.
func (t *Txn) spill(ctx context.Context) error {
	if t.entry.delegate {
		return t.opts.delegate.refuse()
	}
	t.meta.Spilled = t.meta.Spilled || t.buf.len() > 0
	return t.flush(ctx)
}

// flush sends the buffered writes to their ranges, and empties the buffer. If meta.Spilled is set, the ranges store them as provisional
// versions, and otherwise as intents. Afterwards the transaction has a record, which heartbeats keep alive.
func (t *Txn) flush(ctx context.Context) error {
	ops, err := t.beginSpill(ctx)
	if len(ops) == 0 || err != nil {
		return err
	}
	writeTS, err := t.db.sendWrites(ctx, t.meta, t.opts.LockTimeout.Microseconds(), ops, t.stored.takeCrowded())
	if err := t.applySpillResults(ctx, ops, writeTS, err); err != nil {
		return err
	}
	// The writes are now in the ranges, so drop them from the buffer. Keep the overwritten values that a rollback to a savepoint may have
	// to restore, because these values have never reached a range (see forgetWrites).
	t.buf.forgetWrites()
	t.bulk.ownsBuffer = t.bulk.first != 0
	return nil
}

// beginSpill prepares to send the buffered writes to their ranges before the commit, and returns their operations. It first waits until the
// previous buffer has been sent, and performs the transaction's postponed checks, such as those for duplicate keys. It also creates the
// transaction record if there is none yet.
func (t *Txn) beginSpill(ctx context.Context) ([]kv.Op, error) {
	if err := t.collectSpill(ctx); err != nil {
		return nil, err
	}
	if err := t.confirm(ctx); err != nil {
		return nil, err
	}
	if err := t.readClaims(ctx); err != nil {
		return nil, err
	}
	n := t.buf.len()
	if n == 0 {
		return nil, nil
	}
	t.db.metrics.Spills.Add(1)
	for _, m := range t.marks {
		m.past = nil
	}
	t.forgetWritten() // while the buffer still has the writes
	t.scratch.spillOps = slices.Grow(t.scratch.spillOps[:0], n)[:n]
	ops := t.scratch.spillOps
	clear(ops)
	t.buf.fill(ops)
	t.locks.relyOn(ops, t.meta.Spilled)
	t.locks.markExclusive(ops)
	nextSeq(&t.meta) // the ranges then refuse late copies of earlier spills
	if t.meta.Anchor == nil {
		t.meta.Anchor = keys.Clone(ops[0].Key)
	}
	t.db.registry.add(t)
	if err := t.startHeartbeat(ctx); err != nil {
		return nil, err
	}
	// Record the keys for the cleanup before sending the writes, because even a request that fails may have written some of them.
	if t.meta.Spilled {
		t.locks.markSuperseded(ops, t.savepoints)
		t.stored.addSpill(ops, t.savepoints)
	} else {
		t.stored.addIntents(ops, &t.mem)
	}
	if t.meta.Isolation != kv.Serializable && t.committer.staging == notStaged && t.deadline == 0 {
		// Move the write timestamp to the present time, which the commit will take anyway. Readers with earlier snapshots can then ignore
		// these writes without pushing this transaction. And the leaseholders need not look for earlier reads of each key.
		t.meta.WriteTS = max(t.meta.WriteTS, t.db.cfg.Clock.Now())
	}
	return ops, nil
}

// noteSpillAnswers processes the answers after writes were sent to their ranges before the commit (DB.sendWrites). It raises the
// transaction's write timestamp to writeTS, and passes any error to Txn.failed. It ignores inserts that were refused because their key
// exists. checkInserted handles those.
func (t *Txn) noteSpillAnswers(ops []kv.Op, writeTS hlc.Timestamp, err error) error {
	t.meta.WriteTS = max(t.meta.WriteTS, writeTS)
	if err != nil {
		return t.failed(err)
	}
	t.stored.noteCrowd(ops)
	return nil
}

// applySpillResults processes the answers after a write buffer was sent to the ranges (DB.sendWrites). It reports duplicate keys, and
// forgets the in-memory locks that the stored writes have replaced.
func (t *Txn) applySpillResults(ctx context.Context, ops []kv.Op, writeTS hlc.Timestamp, err error) error {
	if err := t.noteSpillAnswers(ops, writeTS, err); err != nil {
		return err
	}
	if err := t.reading(Snapshot{}).checkInserted(ctx, ops); err != nil {
		return err
	}
	if t.bulk.by != nil { // the ranges have searched for duplicates, also among the transaction's own versions
		if err := t.heartbeat.confirm(ctx, t.db); err != nil {
			return t.failed(err)
		}
	}
	// Remove from the transaction's list the in-memory locks that the stored writes have replaced, since each stored write now locks its
	// key itself. The commit need not verify these locks, because the leaseholders have done so with the writes.
	written := writeFinder{writes: ops}
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool {
			at, ok := written.find(l.Key)
			return ok && (!t.meta.Spilled || ops[at].UnlockFrom > 0 && l.Strength <= ops[at].SpilledStrength())
		})
	})
	return nil
}

// rollBackStored undoes the writes after the sequence number seq that were already sent to their ranges, and unlocks their keys. After an
// error, the keys may stay locked, but the writes never take effect.
func (t *Txn) rollBackStored(ctx context.Context, seq uint32) error {
	t.meta.Ignore(kv.SeqRange{From: seq + 1, To: t.meta.Seq})
	if err := t.keepReadsSince(ctx, seq); err != nil || !t.meta.Spilled {
		return err
	}
	b := t.extraBatch(0)
	for _, s := range t.stored.spilledFrom(seq + 1) {
		b.Ops = append(b.Ops, kv.Op{Kind: kv.OpRollBack, Key: s.Start, EndKey: s.End, UnlockFrom: seq + 1})
	}
	nextSeq(&t.meta) // the ranges then refuse late copies of the writes
	err := t.db.cfg.Sender.Send(ctx, b)
	// After an error, the list of stored writes stays. So the next rollback to this savepoint sends the request again.
	switch {
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil && !kv.IsAmbiguous(err):
		return err
	}
	t.stored.rollback(seq)
	return nil
}

// spillersMax is the number of batches of writes that a large transaction sends at the same time. A leaseholder can then evaluate the next
// batch while the previous one is being replicated.
const spillersMax = 4

// sendWrites sends writes to their ranges before the commit, in several concurrent batches. It returns the highest timestamp that a write
// has got, even after an error. If crowded is true, small transactions use the same store, and sendWrites sends only one small batch at a
// time.
func (db *DB) sendWrites(ctx context.Context, txn kv.TxnMeta, lockTimeout int64, ops []kv.Op, crowded bool) (writeTS hlc.Timestamp, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	var first error // later errors may be consequences of the first
	spillers, opsMax := spillersMax, spillBatchOps
	if crowded {
		spillers, opsMax = 1, crowdedBatchOps
	}
	slots := make(chan struct{}, spillers)
	for part := range spillBatches(ops, opsMax) {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			meta := txn
			b := kv.Batch{Txn: &meta, GatewayNode: db.cfg.Node, LockTimeoutMicros: lockTimeout, Ops: part}
			err := db.sendBatch(ctx, &b)
			mu.Lock()
			defer mu.Unlock()
			writeTS = max(writeTS, meta.WriteTS)
			if err != nil && first == nil {
				first = err
				cancel() // do not wait for the locks of the other batches
			}
			<-slots
		})
	}
	wg.Wait()
	if first == nil && ctx.Err() != nil {
		return writeTS, context.Cause(ctx)
	}
	return writeTS, first
}

// ingestedOpsMin is the minimum number of writes in a batch that the storage engine may ingest as a sorted file.
const ingestedOpsMin = 2000

// spillBatches divides sorted writes into batches that each fit into one Raft command.
//
// Once a batch has ingestedOpsMin writes, it ends at the next boundary between two table indexes. This lets the storage engine ingest the
// batch as a sorted file. Ingestion requires that no recent writes lie between the batch's keys, which is unlikely if the batch spans
// several indexes.
func spillBatches(ops []kv.Op, opsMax int) iter.Seq[[]kv.Op] {
	return func(yield func([]kv.Op) bool) {
		for len(ops) > 0 {
			n, size := 0, 0
			for n < len(ops) && n < opsMax {
				size += len(ops[n].Key) + len(ops[n].Value)
				if n > 0 && size > spillBatchBytes || n >= ingestedOpsMin && !keys.SameIndex(ops[n-1].Key, ops[n].Key) {
					break
				}
				n++
			}
			if !yield(ops[:n]) {
				return
			}
			ops = ops[n:]
		}
	}
}

// sendBatch sends one batch of writes or a heartbeat before the commit, and sends it again if the answer is lost. Repeating is safe because the
// coordinator has not tried to commit yet, so no recovery can have committed the transaction. If another transaction has aborted this one,
// the range refuses the batch.
func (db *DB) sendBatch(ctx context.Context, b *kv.Batch) error {
	for attempt := 0; ; attempt++ {
		err := db.cfg.Sender.Send(ctx, b)
		if _, large := errors.AsType[*kv.TooLargeError](err); large && len(b.Ops) > 1 {
			// The batch is too large, so send it in two halves. The coordinator cannot compute the size in advance, because an intent also
			// stores the key of the transaction record and earlier writes of its own key.
			first, second := *b, *b
			first.Ops, second.Ops = b.Ops[:len(b.Ops)/2], b.Ops[len(b.Ops)/2:]
			if err := db.sendBatch(ctx, &first); err != nil {
				return err
			}
			return db.sendBatch(ctx, &second)
		}
		// The outcome of the batch may stay unknown, but the transaction has certainly not committed. So no caller gets an ambiguous error.
		switch {
		case !kv.IsAmbiguous(err):
			return err
		case kv.Sleep(ctx, outcomePause) != nil:
			return context.Cause(ctx)
		case attempt == attemptsMax:
			return &kv.TxnAbortedError{ID: b.Txn.ID, Reason: "a range has not answered its writes"}
		}
	}
}

// forgetWrites empties the buffer after its writes were sent to the ranges, but keeps what a rollback to a savepoint needs.
//
// Suppose that the transaction writes k=1, sets a savepoint, writes k=2, and sends its buffer. Only k=2 has reached the range. A rollback
// makes the range ignore k=2, and must put k=1 back into the buffer. So the undo entries stay for each key that has such an overwritten
// value. All other undo entries are dropped.
func (b *writeBuffer) forgetWrites() {
	restorable := map[string]bool{}
	for i := range b.undo {
		if u := &b.undo[i]; u.exists {
			restorable[string(u.write.key)] = true
		}
	}
	b.undo = slices.DeleteFunc(b.undo, func(u undoEntry) bool { return !restorable[string(u.write.key)] })
	if len(b.undo) == 0 {
		b.reset()
		return
	}
	b.clearWrites()
	b.undoSize = 0
	for i := range b.undo {
		b.undoSize += b.undo[i].size()
	}
}

// heartbeat keeps a transaction's record alive while the session waits for its client.
type heartbeat struct {
	cancel context.CancelFunc
	done   chan struct{}
	meta   kv.TxnMeta
	// confirmed is the send time (an hlc.Timestamp) of a recent successful heartbeat. The transaction had not been aborted by then.
	confirmed atomic.Uint64
}

// sendFunc sends a heartbeat. A statement uses DB.sendBatch, because it must not report an unknown outcome. The background goroutine uses
// the plain sender: it ignores such errors, and continues during the commit.
type sendFunc func(context.Context, *kv.Batch) error

// send sends one heartbeat, and notes its success. Only the first heartbeat may create the record.
func (h *heartbeat) send(ctx context.Context, db *DB, via sendFunc, first bool) error {
	meta, now := h.meta, db.cfg.Clock.Now()
	var sent hlc.Timestamp
	if first {
		sent = now
	}
	err := db.beat(ctx, via, &meta, sent)
	if err == nil {
		h.confirmed.Store(uint64(now))
	}
	return err
}

// overdue reports whether the heartbeats have been missing for so long that another transaction may have aborted this one. The ranges then
// remove its spilled versions and forget it. So a read can succeed without the transaction's own writes, and its result needs a new heartbeat.
// h is nil if the transaction has stored nothing.
func (h *heartbeat) overdue(db *DB) bool {
	return h != nil && db.cfg.Clock.Now().Sub(hlc.Timestamp(h.confirmed.Load())) > overdueAfter(db.cfg.HeartbeatInterval)
}

// overdueAfter returns the age from which a heartbeat counts as missing.
//
// If this node seems dead, the abort can come 1.25 s after the last heartbeat (a quarter of participant.DefaultExpireAfter). The limit
// here is 1.2 s with the default interval. A higher limit could miss an abort. A limit of one interval would cause needless heartbeats.
func overdueAfter(interval time.Duration) time.Duration { return interval * 6 / 5 }

// confirm must follow each request whose answer depends on the transaction's spilled versions. If a heartbeat is overdue, confirm sends one,
// and returns its error. h may be nil.
func (h *heartbeat) confirm(ctx context.Context, db *DB) error {
	if !h.overdue(db) {
		return nil
	}
	return h.send(ctx, db, db.sendBatch, false)
}

// firstBeatTries limits the attempts to send the first heartbeat, which creates the transaction record.
const firstBeatTries = 3

// startHeartbeat creates the record and starts a goroutine that sends heartbeats.
func (t *Txn) startHeartbeat(ctx context.Context) error {
	if t.heartbeat != nil {
		return nil
	}
	h := &heartbeat{meta: t.meta, done: make(chan struct{})}
	h.meta.Anchor = keys.Clone(t.meta.Anchor)
	h.meta.IgnoredSeqs = nil
	for try := 1; ; try++ {
		err := h.send(ctx, t.db, t.db.sendBatch, true)
		if err == nil {
			break
		}
		// Try again if the range has refused to create the transaction record. The range does so if the request's send time is before the
		// start of its lease, because the request could then be a delayed copy. A new request can look like this if this node's clock is
		// behind. The reply has moved the clock forward, so the next attempt has a later send time.
		if _, aborted := asAborted(err); !aborted || try == firstBeatTries {
			return t.failed(err)
		}
	}
	hctx, cancel := context.WithCancel(context.Background())
	h.cancel, t.heartbeat = cancel, h
	db := t.db
	go func() {
		defer close(h.done)
		ticker := time.NewTicker(db.cfg.HeartbeatInterval)
		defer ticker.Stop()
		for {
			select {
			case <-hctx.Done():
				return
			case <-ticker.C:
			}
			if err := h.send(hctx, db, db.cfg.Sender.Send, false); err != nil {
				// The transaction was aborted, so heartbeats are useless. The next request or the commit will find out.
				if _, aborted := asAborted(err); aborted {
					return
				}
			}
		}
	}()
	return nil
}

// beat sends one heartbeat to the transaction record. The first heartbeat creates the record, and must pass the present time as its send
// time. Later heartbeats pass 0.
func (db *DB) beat(ctx context.Context, via sendFunc, meta *kv.TxnMeta, sent hlc.Timestamp) error {
	b := kv.Batch{
		Txn: meta, GatewayNode: db.cfg.Node,
		Ops: []kv.Op{{Kind: kv.OpHeartbeatTxn, Key: meta.Anchor, TS: sent}},
	}
	if err := via(ctx, &b); err != nil {
		return err
	}
	if b.Ops[0].TxnStatus == kv.TxnAborted {
		return &kv.TxnAbortedError{ID: meta.ID, Reason: "its record was aborted"}
	}
	return nil
}

// stopHeartbeat stops the goroutine and waits for it.
func (t *Txn) stopHeartbeat() {
	if t.heartbeat != nil {
		t.heartbeat.cancel()
		<-t.heartbeat.done
		t.heartbeat = nil
	}
}
