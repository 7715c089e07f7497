package txn

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// finisher does the cleanup after a transaction has committed or aborted, so that the client need not wait for it. It changes STAGING
// transaction records to COMMITTED, resolves intents, removes records, and releases locks that could not be released at once. Correctness
// does not depend on this work: a request that meets a leftover intent looks up the outcome in the record.
//
// These steps take three rounds of consensus, which compete with new commits. So the finisher collects the cleanups of many transactions
// for a short time, and combines their requests. The whole group then costs three rounds.
//
// Other transactions need not wait during this delay, as long as the leaseholders know of the commit (kv.OpCommitted). So the finisher
// first tells the leaseholders that do not know yet. This costs a message, but no log entry.
//
// The queues are bounded. If a queue is full, the committing goroutine does the work itself, which slows writers down.
type finisher struct {
	cleanups chan cleanup
	resting  chan cleanup
	groups   chan []cleanup // groups that gather has formed from the queue resting
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	// mu guards the flag finisher.closed. A goroutine holds the read lock while it sends to one of the queues (finisher.cleanups,
	// finisher.resting), so that the queue is not closed meanwhile.
	mu     sync.RWMutex
	closed bool
	// closing is a channel that is closed when the background cleanup stops, at the same time as its queues. From then on, workers process
	// each cleanup at once, instead of waiting for more to batch with it.
	closing chan struct{}
	// reliefs is a semaphore that limits how many stuck cleanup workers can be replaced by new goroutines. A worker tries to take a slot
	// before each group of cleanups. If it has got a slot, and the group takes longer than finisherPatience, a new worker starts in its
	// place.
	reliefs chan struct{}
}

const finisherQueue = 4096

// finisherGroup is the maximum number of ended transactions whose intents and records one worker cleans up together. Each step of the
// cleanup is one request for the whole group, and so one log entry for each range. With one log entry for each transaction, resolution
// would be slower than commits. Readers would then wait for intents of transactions that committed long ago.
const finisherGroup = 128

// finisherRest is how long the resolution of a committed transaction's intents is delayed, so that several transactions can share its
// requests. A long delay would have two costs:
//   - A contended row keeps the ids of all its writers that are not resolved yet (mvcc.Intent.Passed), and this list would grow.
//   - After a failover, readers must look up the transaction record of each unresolved transaction.
const finisherRest = 100 * time.Millisecond

// These constants keep an unavailable range from blocking the cleanup of all transactions. A cleanup worker waits for such a range as long
// as package dist retries. So after the time finisherPatience, a new worker is started, and the blocked one exits once it has finished its
// current work. At most finisherReliefs workers can be replaced at the same time.
const (
	finisherPatience = time.Second
	finisherReliefs  = 64
)

// cleanup describes the work that remains after a transaction has ended: resolving its intents, removing its record and releasing its
// locks. It does not share memory with the Txn.
type cleanup struct {
	meta    kv.TxnMeta
	status  kv.TxnStatus
	intents []keys.Span
	// explicit is true if the cleanup must first write the final status to the transaction record, for example because the record is still
	// STAGING. The intents may be resolved only after that.
	explicit bool
	// record is true if a transaction record may exist and must be removed, even if there are no intents to resolve.
	record bool
	// unlock has operations that release in-memory locks. Send can modify operations, so a retry needs a fresh copy. After a failed
	// Txn.Unlock, the transaction may still be open.
	unlock []kv.Op
	// untold lists the spans of the intents whose leaseholders have not been told yet that the transaction has committed.
	untold []keys.Span
}

func (f *finisher) start(db *DB) {
	f.cleanups = make(chan cleanup, finisherQueue)
	f.resting = make(chan cleanup, finisherQueue)
	f.groups = make(chan []cleanup)
	f.closing = make(chan struct{})
	f.reliefs = make(chan struct{}, finisherReliefs)
	f.ctx, f.cancel = context.WithCancel(context.Background())
	f.wg.Go(func() {
		defer close(f.groups)
		for c := range f.resting {
			f.groups <- f.gather(db, c)
		}
	})
	for range db.cfg.Resolvers {
		f.wg.Go(func() { f.work(db) })
	}
}

// work is the main loop of a worker, which cleans up after ended transactions. It returns when the queues are closed, or when a new worker
// has replaced it.
func (f *finisher) work(db *DB) {
	group := make([]cleanup, 0, finisherGroup)
	cleanups, groups := f.cleanups, f.groups
	for cleanups != nil || groups != nil {
		select {
		case g, ok := <-groups:
			if !ok {
				groups = nil
				continue
			}
			if !f.do(db, g) {
				return
			}
		case c, ok := <-cleanups:
			if !ok {
				cleanups = nil
				continue
			}
			group = appendWaiting(append(group[:0], c), cleanups)
			if !f.do(db, group) {
				return
			}
			clear(group)
		}
	}
}

// do cleans up after a group of ended transactions. If this takes longer than finisherPatience, it starts a new worker goroutine to replace
// the calling one. It then returns false, and the calling worker must exit.
func (f *finisher) do(db *DB, cleanups []cleanup) bool {
	select {
	case f.reliefs <- struct{}{}:
	default:
		db.completeAll(f.ctx, cleanups)
		return true
	}
	defer func() { <-f.reliefs }()
	f.wg.Add(1) // for the new worker, before the blocked one can exit
	relief := time.AfterFunc(finisherPatience, func() {
		defer f.wg.Done()
		f.work(db)
	})
	db.completeAll(f.ctx, cleanups)
	if !relief.Stop() {
		return false
	}
	f.wg.Done()
	return true
}

// appendWaiting appends cleanups from the queue until the queue is empty or the group is full.
func appendWaiting(group []cleanup, queue <-chan cleanup) []cleanup {
	for len(group) < finisherGroup {
		select {
		case c, ok := <-queue:
			if !ok {
				return group
			}
			group = append(group, c)
		default:
			return group
		}
	}
	return group
}

// gather forms a group of cleanups that can share requests. It waits up to finisherRest for further cleanups, and returns them together
// with c. Meanwhile it tells the leaseholders that these transactions have committed, so that the delay blocks no other transaction.
func (f *finisher) gather(db *DB, c cleanup) []cleanup {
	group := append(make([]cleanup, 0, 16), c)
	rest := time.NewTimer(finisherRest)
	defer rest.Stop()
	for told := 0; ; {
		group = appendWaiting(group, f.resting)
		if !db.tellCommitted(f.ctx, group[told:]) || len(group) == finisherGroup {
			return group
		}
		told = len(group)
		select {
		case c, ok := <-f.resting:
			if !ok {
				return group
			}
			group = append(group, c)
		case <-rest.C:
			return group
		case <-f.closing:
			return group
		}
	}
}

// tellCommitted announces the commits of the given transactions to the leaseholders of their intents, so that waiting transactions can
// continue. It tells only the leaseholders that do not know yet (cleanup.untold). It reports whether it was successful.
func (db *DB) tellCommitted(ctx context.Context, cleanups []cleanup) bool {
	var ops []kv.Op
	for i := range cleanups {
		for _, s := range cleanups[i].untold {
			ops = append(ops, kv.Op{Kind: kv.OpCommitted, Key: s.Start, EndKey: s.End, PushTxn: &cleanups[i].meta})
		}
		cleanups[i].untold = nil
	}
	if len(ops) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, passOnTimeout)
	defer cancel()
	b := kv.Batch{GatewayNode: db.cfg.Node, Ops: ops}
	return db.cfg.Sender.Send(ctx, &b) == nil
}

// stop processes the remaining cleanups for up to 5 s and stops the workers.
func (f *finisher) stop() {
	f.mu.Lock()
	if !f.closed {
		f.closed = true
		close(f.closing)
		close(f.cleanups)
		close(f.resting)
	}
	f.mu.Unlock()
	timer := time.AfterFunc(5*time.Second, f.cancel)
	f.wg.Wait()
	timer.Stop()
	f.cancel()
}

// submit queues the cleanup of an ended transaction for the background workers. If the queue is full or closed, submit does the work
// itself.
func (db *DB) submit(c cleanup) { db.enqueue(db.finisher.cleanups, c) }

func (db *DB) enqueue(queue chan<- cleanup, c cleanup) {
	f := &db.finisher
	f.mu.RLock()
	if !f.closed {
		select {
		case queue <- c:
			f.mu.RUnlock()
			return
		default:
		}
	}
	f.mu.RUnlock()
	db.complete(f.ctx, &c)
}

// completeTimeout limits one request of the cleanup after a transaction. If the request fails, readers resolve the intents when they meet
// them.
const completeTimeout = 30 * time.Second

// completeAll cleans up after several ended transactions. Committed transactions with few intents share their requests. The others are
// processed separately.
func (db *DB) completeAll(ctx context.Context, cleanups []cleanup) {
	var together, alone []*cleanup
	for i := range cleanups {
		c := &cleanups[i]
		if c.status != kv.TxnCommitted || len(c.unlock) > 0 || len(c.intents) > resolveBatchKeys || c.record || len(cleanups) == 1 {
			alone = append(alone, c)
		} else if len(c.intents) > 0 {
			together = append(together, c)
		}
	}
	db.completeEach(ctx, alone)
	if len(together) == 0 {
		return
	}
	if err := db.concludeAll(ctx, together); err != nil {
		// The combined requests have failed, perhaps because of a single transaction. So clean up each transaction separately. It is safe
		// to repeat the steps that have succeeded.
		db.completeEach(ctx, together)
	}
}

// completeParallel is the maximum number of goroutines with which completeEach cleans up after the transactions of one group.
const completeParallel = 8

// completeEach cleans up after each transaction with separate requests. It uses several goroutines, so that one range that does not answer
// does not delay the other transactions.
func (db *DB) completeEach(ctx context.Context, cleanups []*cleanup) {
	var next atomic.Int64
	run := func() {
		for i := next.Add(1) - 1; i < int64(len(cleanups)); i = next.Add(1) - 1 {
			db.complete(ctx, cleanups[i])
		}
	}
	var wg sync.WaitGroup
	for range min(len(cleanups), completeParallel) - 1 {
		wg.Go(run)
	}
	run()
	wg.Wait()
}

// concludeAll cleans up after several committed transactions. It marks their records as COMMITTED, resolves their intents, and then removes
// the records. Unlike in DB.conclude, the transactions share the requests of each step.
func (db *DB) concludeAll(ctx context.Context, cleanups []*cleanup) error {
	if err := db.decideAll(ctx, cleanups, nil); err != nil {
		return err
	}
	n := 0
	for _, c := range cleanups {
		n += len(c.intents)
	}
	ops := make([]kv.Op, 0, n)
	for _, c := range cleanups {
		ops = appendResolve(ops, c)
	}
	once, repeated := divideRepeated(ops)
	if err := cmp.Or(db.resolveOps(ctx, once), db.resolveOps(ctx, repeated)); err != nil {
		return err
	}
	return db.decideAll(ctx, cleanups, &kv.EndTxn{Commit: true})
}

// divideRepeated splits the operations that resolve intents into two lists, to be sent separately. The first list has one operation for
// each key, in key order. The second has the further operations for keys that several transactions have written. The split pays because a
// leaseholder evaluates a batch several times as fast if no key occurs twice in it.
func divideRepeated(ops []kv.Op) (once, repeated []kv.Op) {
	order := make([]*kv.Op, len(ops))
	for i := range ops {
		order[i] = &ops[i]
	}
	slices.SortFunc(order, func(a, b *kv.Op) int { return bytes.Compare(a.Key, b.Key) })
	once = make([]kv.Op, 0, len(ops))
	for i, o := range order {
		if i > 0 && bytes.Equal(order[i-1].Key, o.Key) {
			repeated = append(repeated, *o)
		} else {
			once = append(once, *o)
		}
	}
	return once, repeated
}

// decideAll changes the records of several transactions from STAGING to COMMITTED. If the parameter end is not nil, the records are already
// COMMITTED, and decideAll removes them instead.
func (db *DB) decideAll(ctx context.Context, cleanups []*cleanup, end *kv.EndTxn) error {
	b := kv.Batch{GatewayNode: db.cfg.Node}
	for _, c := range cleanups {
		if c.explicit || end != nil {
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpRecoverTxn, Key: c.meta.Anchor, PushTxn: &c.meta, Commit: true, End: end})
		}
	}
	if len(b.Ops) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, completeTimeout)
	defer cancel()
	if err := db.cfg.Sender.Send(ctx, &b); err != nil {
		return err
	}
	for i := range b.Ops {
		if o := &b.Ops[i]; o.TxnStatus != kv.TxnCommitted {
			return fmt.Errorf("txn: record of %s is %s, not committed", o.PushTxn.ID.Short(), o.TxnStatus)
		}
	}
	return nil
}

// complete cleans up after one ended transaction: it releases the locks, resolves the intents and removes the record. It only logs errors.
func (db *DB) complete(ctx context.Context, c *cleanup) {
	if len(c.unlock) > 0 {
		if err := db.unlock(ctx, &c.meta, c.unlock); err != nil {
			db.cfg.Logger.Debug("release of locks", "txn", c.meta.ID.Short(), "error", err)
		}
	}
	db.tellCommitted(ctx, []cleanup{*c})
	if err := db.conclude(ctx, c); err != nil {
		db.metrics.ResolveErrors.Add(1)
		db.cfg.Logger.Debug("resolution of intents", "txn", c.meta.ID.Short(), "error", err)
	}
}

// conclude sets the record to its final status, resolves the intents, and then removes the record. The order matters: while there
// are intents, the record must say what happened to their transaction.
func (db *DB) conclude(ctx context.Context, c *cleanup) error {
	if len(c.intents) == 0 && !c.record {
		return nil
	}
	if err := db.resolve(ctx, c); err != nil {
		return err
	}
	return db.endRecord(ctx, c, nil)
}

// endRecord sets the transaction record of c to its final status. The parameter intents lists the intents that are not resolved yet. If
// there are none, endRecord removes the record.
func (db *DB) endRecord(ctx context.Context, c *cleanup, intents []keys.Span) error {
	meta := c.meta // a copy, because the reply may change its timestamps
	end := kv.EndTxn{Commit: c.status == kv.TxnCommitted, Intents: intents, ReadsComplete: true}
	b := kv.Batch{
		Txn: &meta, GatewayNode: db.cfg.Node,
		Ops: []kv.Op{{Kind: kv.OpEndTxn, Key: meta.Anchor, End: &end}},
	}
	err := db.cfg.Sender.Send(ctx, &b)
	if _, aborted := asAborted(err); aborted && c.status == kv.TxnAborted {
		return nil
	}
	if err == nil && b.Ops[0].TxnStatus != c.status {
		// The record has a different outcome than the coordinator has assumed, because another transaction has decided it first. The record
		// is authoritative (I11), so do not resolve the intents with the wrong outcome. Requests that meet them will ask the record.
		return fmt.Errorf("txn: record is %s, not %s", b.Ops[0].TxnStatus, c.status)
	}
	return err
}

const (
	// resolveBatchKeys limits the operations of one request that resolves intents.
	resolveBatchKeys = 500
	// resolveTries limits how often one request that resolves intents is sent.
	resolveTries = 5
)

// resolve sets the transaction record to its final status if necessary, and resolves the intents. It returns nil only if no intent is left.
// This matters because the record is removed afterwards, and an intent without a record counts as aborted.
func (db *DB) resolve(ctx context.Context, c *cleanup) error {
	if c.explicit {
		if err := db.endRecord(ctx, c, c.intents); err != nil {
			return err
		}
	}
	return db.resolveOps(ctx, appendResolve(make([]kv.Op, 0, len(c.intents)), c))
}

// resolveThenSubmit cleans up after a large transaction that has sent its writes to the ranges before its end (spill.go). It stores the
// outcome in these ranges at once, which costs one log entry in each, and leaves the rest to the background workers. So the rows are
// unlocked when the client gets its answer, as after a small transaction.
func (db *DB) resolveThenSubmit(ctx context.Context, c cleanup) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), concludeWait)
	defer cancel()
	if db.resolve(ctx, &c) == nil {
		c.intents, c.explicit, c.record = nil, false, true
	}
	if meta := c.meta; len(c.unlock) > 0 && db.unlock(ctx, &meta, slices.Clone(c.unlock)) == nil {
		c.unlock = nil
	}
	db.submit(c)
}

// appendResolve appends operations that resolve a cleanup's intents.
func appendResolve(ops []kv.Op, c *cleanup) []kv.Op {
	for _, s := range c.intents {
		ops = append(ops, kv.Op{Kind: kv.OpResolveIntent, Key: s.Start, EndKey: s.End, PushTxn: &c.meta, TxnStatus: c.status})
	}
	return ops
}

// resolveOps sends the operations in requests of limited size, one after the other.
func (db *DB) resolveOps(ctx context.Context, ops []kv.Op) error {
	for part := range slices.Chunk(ops, resolveBatchKeys) {
		if err := db.resolveCompletely(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

// resolveCompletely sends ops, and sends the unfinished ones again until all are complete. It overwrites ops.
func (db *DB) resolveCompletely(ctx context.Context, ops []kv.Op) error {
	for len(ops) > 0 {
		if err := db.resolveBatch(ctx, ops); err != nil {
			return err
		}
		// Keep the operations that a range has not completed. They continue where the range has stopped.
		left := ops[:0]
		for _, o := range ops {
			if o.Resume != nil {
				left = append(left, kv.Op{Kind: kv.OpResolveIntent, Key: o.Resume, EndKey: o.EndKey, PushTxn: o.PushTxn, TxnStatus: o.TxnStatus})
			}
		}
		ops = left
	}
	return nil
}

// resolveBatch sends one request that resolves intents. After an error, it tries again, up to resolveTries times in all. Each attempt has
// its own timeout.
func (db *DB) resolveBatch(ctx context.Context, ops []kv.Op) error {
	var err error
	for try := range resolveTries {
		if err = backoff(ctx, 2+try); err != nil {
			return err
		}
		b := kv.Batch{GatewayNode: db.cfg.Node, Ops: ops}
		sendCtx, cancel := context.WithTimeout(ctx, completeTimeout)
		err = db.cfg.Sender.Send(sendCtx, &b)
		cancel()
		if err == nil {
			return nil
		}
	}
	return err
}

// unlock sends operations of the kind OpUnlock.
func (db *DB) unlock(ctx context.Context, meta *kv.TxnMeta, ops []kv.Op) error {
	return db.cfg.Sender.Send(ctx, &kv.Batch{Txn: meta, GatewayNode: db.cfg.Node, Ops: ops})
}

// unlockOps returns the operations that release the in-memory locks in spans. undone is true if the transaction is known to have rolled back.
func unlockOps(spans []keys.Span, undone bool) []kv.Op {
	ops := make([]kv.Op, len(spans))
	for i, s := range spans {
		ops[i] = kv.Op{Kind: kv.OpUnlock, Key: s.Start, EndKey: s.End, Commit: !undone}
	}
	return ops
}

// unlockNowOrLater sends the operations that ops returns, even shortly after ctx has ended. If this fails, it leaves them to the background
// workers, and returns the error. It calls ops again for that, so that the usual case needs no copy.
func (db *DB) unlockNowOrLater(ctx context.Context, meta *kv.TxnMeta, ops func() []kv.Op) error {
	ctx, cancel := withGrace(ctx)
	defer cancel()
	err := db.unlock(ctx, meta, ops())
	if err != nil {
		db.submit(cleanup{meta: detachedMeta(meta), unlock: ops()})
	}
	return err
}

// unlockSpansMax is the maximum number of locks that a transaction releases key by key. If it has more locks, it releases whole spans
// instead.
const unlockSpansMax = 1000

// unlockNow is the maximum number of locks that a cancelled transaction releases while its client waits. If the transaction has
// more locks, all of them are released in the background, like intents.
const unlockNow = 10_000

// release releases the locks of a transaction that has ended, and resolves the writes that it has stored in ranges. It is called after a
// rollback, after a commit without writes, and after the commit of a large transaction that has sent its writes to the ranges early
// (spill.go).
func (t *Txn) release(ctx context.Context) {
	t.abandonBulk()
	t.stopHeartbeat()
	interrupted := ctx.Err() != nil
	if t.stored.empty() && !(interrupted && len(t.locks.keys) > unlockNow) {
		if t.locks.any() {
			spans := t.locks.spans()
			t.locks.forget()
			_ = t.db.unlockNowOrLater(ctx, &t.meta, func() []kv.Op { return unlockOps(spans, t.status == statusAborted) })
		}
		t.unregister()
		return
	}
	if t.meta.Spilled && !t.stored.empty() {
		t.db.resolveThenSubmit(ctx, t.committer.takeCleanup())
		t.unregister()
		return
	}
	t.releaseAsync()
}

// releaseAsync hands the release of an ended transaction's locks and intents to the background workers. It also removes the transaction
// from this node's list of running transactions.
func (t *Txn) releaseAsync() {
	if c := t.committer.takeCleanup(); len(c.intents) > 0 || len(c.unlock) > 0 {
		t.db.submit(c)
	}
	t.unregister()
}

// takeCleanup stops the goroutines of a transaction that has ended. It returns a description of the locks that must still be released, and
// of the intents that must still be resolved.
func (m *committer) takeCleanup() cleanup {
	t := m.txn
	t.abandonBulk()
	t.stopHeartbeat()
	c, undone := cleanup{meta: detachedMeta(&t.meta), status: kv.TxnAborted}, t.status == statusAborted
	if t.status != statusAmbiguous && !t.stored.empty() {
		c.intents, c.explicit = cloneSpans(t.stored.spans()), undone
	}
	if t.status == statusCommitted && !t.stored.empty() {
		c.status, c.meta.WriteTS = kv.TxnCommitted, t.commitTS
	}
	if t.locks.any() {
		c.unlock = unlockOps(t.locks.spans(), undone)
		t.locks.forget()
	}
	return c
}

// cleanUp starts the work that follows a commit with a transaction record: resolving the intents, removing the record and releasing the
// locks. If explicit is true, the record is still STAGING, and must first become COMMITTED. The parameter untold lists the keys whose
// leaseholders do not know of the commit yet.
func (m *committer) cleanUp(ctx context.Context, explicit bool, untold []keys.Key) {
	t := m.txn
	if t.meta.Spilled {
		t.release(ctx)
		return
	}
	// Leave the written keys out of the locks to release. Their intents block other transactions anyway, and resolving an intent also
	// releases the lock of its key.
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool {
			_, written := t.buf.get(l.Key)
			return written
		})
	})
	c := m.takeCleanup()
	if len(c.unlock) > 0 {
		t.db.submit(cleanup{meta: c.meta, unlock: c.unlock})
	}
	c.explicit, c.unlock = explicit, nil
	t.unregister()
	if len(c.intents) > passOnMax || len(c.intents) != t.buf.len() {
		// The transaction has too many intents to name each key. So tell the leaseholders of the commit with a few spans that cover the
		// keys. Start the cleanup at once. It is too large to gain from sharing requests with the cleanups of other transactions.
		c.untold = joinSpans(slices.Clone(c.intents), untoldSpansMax)
		for i := range c.untold {
			c.untold[i].End = endOf(c.untold[i])
		}
		t.db.submit(c)
		return
	}
	for _, key := range untold {
		c.untold = append(c.untold, keys.Span{Start: keys.Clone(key)})
	}
	t.db.enqueue(t.db.finisher.resting, c)
}

// untoldSpansMax limits the message that tells leaseholders that a transaction with many intents has committed. The keys of the intents are
// merged into about this many spans (cleanup.untold).
const untoldSpansMax = 100

// detachedMeta returns a copy of the metadata that shares no memory with the Txn.
func detachedMeta(meta *kv.TxnMeta) kv.TxnMeta {
	m := *meta
	m.Anchor = keys.Clone(m.Anchor)
	m.IgnoredSeqs = append([]kv.SeqRange(nil), m.IgnoredSeqs...)
	return m
}

func cloneSpans(spans []keys.Span) []keys.Span {
	out := make([]keys.Span, len(spans))
	for i, s := range spans {
		out[i] = keys.Span{Start: keys.Clone(s.Start)}
		if s.End != nil {
			out[i].End = keys.Clone(s.End)
		}
	}
	return out
}
