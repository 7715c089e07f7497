package txn

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// spill writes the buffered writes as intents and empties the buffer. The transaction then has an anchor, and heartbeats keep its
// record alive.
func (t *Txn) spill(ctx context.Context) error {
	ops, err := t.beginSpill(ctx)
	if len(ops) == 0 || err != nil {
		return err
	}
	writeTS, err := t.db.layIntents(ctx, t.meta, t.opts.LockTimeout.Microseconds(), ops, t.spilled.takeCrowded())
	if err := t.applySpillResults(ctx, ops, writeTS, err); err != nil {
		return err
	}
	// A rollback to a savepoint now undoes intents by their sequence numbers. If the savepoint is older than the spill, the
	// rollback must also restore earlier writes of the same keys. So forgetWrites keeps these in the undo list.
	t.buf.forgetWrites()
	t.bulk.ownsBuffer = t.bulk.first != 0
	return nil
}

// beginSpill returns the operations for the buffered writes, after the previous spill has ended.
func (t *Txn) beginSpill(ctx context.Context) ([]kv.Op, error) {
	if t.entry.delegate {
		return nil, t.opts.delegate.refuse()
	}
	if err := t.collectSpill(ctx); err != nil {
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
	t.noteSpill(&t.buf)
	t.forgetWritten() // while the buffer still has the writes
	t.scratch.spillOps = slices.Grow(t.scratch.spillOps[:0], n)[:n]
	ops := t.scratch.spillOps
	clear(ops)
	t.buf.fill(ops)
	for i := range ops { // an intent would otherwise grow with each spill of its key
		ops[i].UnlockFrom = t.savepoints.last() + 1
	}
	t.locks.relyOn(ops)
	if t.meta.Anchor == nil {
		t.meta.Anchor = keys.Clone(ops[0].Key)
	}
	t.db.registry.add(t)
	if err := t.startHeartbeat(ctx); err != nil {
		return nil, err
	}
	// Remember the keys first, because a request that fails may have written some intents.
	t.spilled.count += n
	t.spilled.bytes += t.buf.size
	if n >= spanOps && t.meta.Isolation != kv.Serializable && t.committer.staging == notStaged && t.deadline == 0 {
		// The commit will take the present time anyway. Earlier readers then ignore these intents, and need not be looked up.
		t.meta.WriteTS = max(t.meta.WriteTS, t.db.cfg.Clock.Now())
	}
	run := 1
	if t.spilled.count >= bufferWritesSpilled {
		run = spanOps
	}
	t.spilled.add(spansOf(ops, run), t.db.cfg.IntentsMax)
	return ops, nil
}

// applySpillResults processes the results of DB.layIntents.
func (t *Txn) applySpillResults(ctx context.Context, ops []kv.Op, writeTS hlc.Timestamp, err error) error {
	t.meta.WriteTS = max(t.meta.WriteTS, writeTS)
	if err != nil {
		return t.failed(err)
	}
	t.spilled.noteCrowd(ops)
	if err := t.checkInserted(ctx, ops); err != nil {
		return err
	}
	// A key with an intent needs no lock. The write has verified that the lock was not lost before.
	written := writeFinder{writes: ops}
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool {
			_, ok := written.find(l.Key)
			return ok
		})
	})
	return nil
}

// spanOps is the number of consecutive writes of a large transaction that are remembered as one span.
const spanOps = 2000

// spansOf returns spans that contain the keys of ops, which are in key order. Each span has at most run keys, and its own memory.
func spansOf(ops []kv.Op, run int) []keys.Span {
	spans := make([]keys.Span, 0, len(ops)/run+1)
	for len(ops) > 0 {
		n := sort.Search(min(run, len(ops)), func(i int) bool { return i > 0 && !sameIndex(ops[0].Key, ops[i].Key) })
		s := keys.Span{Start: keys.Clone(ops[0].Key)}
		if n > 1 {
			s.End = keys.Next(ops[n-1].Key)
		}
		spans, ops = append(spans, s), ops[n:]
	}
	return spans
}

// spillersMax is the number of batches of intents that are sent at the same time. While one is replicated, the next is evaluated.
const spillersMax = 4

// layIntents sends writes in batches. They become intents. It returns the latest timestamp of an intent, also with an error. If
// crowded is true, it sends one small batch at a time.
func (db *DB) layIntents(ctx context.Context, txn kv.TxnMeta, lockTimeout int64, ops []kv.Op, crowded bool) (writeTS hlc.Timestamp, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	var first error // later errors may be consequences of the first
	spillers, opsMax := spillersMax, intentBatchOps
	if crowded {
		spillers, opsMax = 1, crowdedBatchOps
	}
	slots := make(chan struct{}, spillers)
	for part := range intentBatches(ops, opsMax) {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		wg.Go(func() {
			meta := txn
			b := kv.Batch{Header: kv.Header{Txn: &meta, GatewayNode: db.cfg.Node, LockTimeoutMicros: lockTimeout}, Ops: part}
			err := db.layBatch(ctx, &b)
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

// intentBatches divides writes into batches. Each fits into one command. A large batch ends with its index, because the engine
// can ingest it only if no other intents lie between its keys.
func intentBatches(ops []kv.Op, opsMax int) iter.Seq[[]kv.Op] {
	return func(yield func([]kv.Op) bool) {
		for len(ops) > 0 {
			n, size := 0, 0
			for n < len(ops) && n < opsMax {
				size += len(ops[n].Key) + len(ops[n].Value)
				if n > 0 && size > intentBatchBytes || n >= spanOps && !sameIndex(ops[n-1].Key, ops[n].Key) {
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

// layBatch sends one batch, and sends it again if the answer is lost. This is safe before the coordinator tries to commit: no
// other transaction can have turned the intents into versions. If another transaction has aborted this one, the range refuses the
// batch.
func (db *DB) layBatch(ctx context.Context, b *kv.Batch) error {
	for attempt := 0; ; attempt++ {
		err := db.cfg.Sender.Send(ctx, b)
		if _, large := errors.AsType[*kv.TooLargeError](err); large && len(b.Ops) > 1 {
			// Intents also contain the anchor and earlier writes of their keys, so only the leaseholder knows their size.
			first, second := *b, *b
			first.Ops, second.Ops = b.Ops[:len(b.Ops)/2], b.Ops[len(b.Ops)/2:]
			if err := db.layBatch(ctx, &first); err != nil {
				return err
			}
			return db.layBatch(ctx, &second)
		}
		if !kv.IsAmbiguous(err) || attempt == attemptsMax {
			return err
		}
		if kv.Sleep(ctx, outcomePause) != nil {
			return err
		}
	}
}

// forgetWrites empties the buffer, but keeps the earlier writes in the undo list. A rollback to an earlier savepoint then
// restores the previous write of a key to the buffer, and the sequence number of the key's intent is ignored. A key that no
// rollback can restore to the buffer needs no undo entry any more.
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
}

// firstBeatTries limits the attempts to create the record.
const firstBeatTries = 3

// startHeartbeat creates the record and starts a goroutine that sends heartbeats.
func (t *Txn) startHeartbeat(ctx context.Context) error {
	if t.heartbeat != nil {
		return nil
	}
	meta := t.meta
	meta.Anchor = keys.Clone(t.meta.Anchor)
	meta.IgnoredSeqs = nil
	for try := 1; ; try++ {
		err := t.db.beat(ctx, &meta, t.db.cfg.Clock.Now())
		if err == nil {
			break
		}
		// If the lease of the range began after the request was sent, according to the leaseholder's clock, the range treats the
		// request as a late copy. Its answer has moved our clock forward, so try again.
		if _, aborted := asAborted(err); !aborted || try == firstBeatTries {
			return t.failed(err)
		}
	}
	hctx, cancel := context.WithCancel(context.Background())
	h := &heartbeat{cancel: cancel, done: make(chan struct{})}
	t.heartbeat = h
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
			m := meta
			if err := db.beat(hctx, &m, 0); err != nil {
				// The transaction was aborted, so heartbeats are useless. The next request or the commit will find out.
				if _, aborted := asAborted(err); aborted {
					return
				}
			}
		}
	}()
	return nil
}

// beat sends a heartbeat. The first one creates the record and must say when it was sent.
func (db *DB) beat(ctx context.Context, meta *kv.TxnMeta, sent hlc.Timestamp) error {
	b := kv.Batch{
		Header: kv.Header{Txn: meta, GatewayNode: db.cfg.Node},
		Ops:    []kv.Op{{Kind: kv.OpHeartbeatTxn, Key: meta.Anchor, TS: sent}},
	}
	if err := db.cfg.Sender.Send(ctx, &b); err != nil {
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
