package txn

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// finisher does the remaining work after a transaction is decided. It changes STAGING records to COMMITTED, resolves intents, and
// releases locks that could not be released at once. This work is not needed for correctness.
//
// If the leaseholders know that a transaction has committed (kv.OpCommitted), other transactions need not wait for its intents.
// So the finisher first tells the leaseholders that do not know yet. This costs a message, but no log entry. Then it lets cleanups
// rest until there are many, and combines their requests. So all of them together cost three rounds of consensus, which leaves
// more capacity for commits.
//
// The queues are bounded. If one is full, the committing goroutine does the work itself, which slows writers down.
type finisher struct {
	cleanups chan cleanup
	resting  chan cleanup
	groups   chan []cleanup // groups of cleanups that have rested
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	// mu guards closed. Goroutines that send to the channels cleanups or resting hold its read lock.
	mu     sync.RWMutex
	closed bool
	// closing is closed together with the queues. Then cleanups no longer rest.
	closing chan struct{}
	// While a worker processes cleanups, a timer watches it. If the worker is blocked, the timer starts a new one. reliefs has an
	// element for each such timer, and its capacity is finisherReliefs.
	reliefs chan struct{}
}

const finisherQueue = 4096

// finisherGroup is the maximum number of cleanups that one worker processes together. Each step of a group is one request, and so one
// log entry for each range. With one log entry for each transaction, resolution would be slower than commits, and readers would
// wait for intents of transactions that committed long ago.
const finisherGroup = 128

// finisherRest is how long cleanups rest. It must be short for two reasons. The intent on a contended row lists all transactions that
// have written the row in the meantime (mvcc.Intent.Passed). And if the leaseholder is lost, readers at the next leaseholder must
// ask the transaction records.
const finisherRest = 100 * time.Millisecond

// A range that does not answer can block a worker for as long as package dist retries. After finisherPatience, a new worker
// replaces the blocked one, which exits after its current group. At most finisherReliefs workers can be replaced at the same
// time.
const (
	finisherPatience = time.Second
	finisherReliefs  = 64
)

// cleanup is the remaining work for one transaction. It does not share memory with the Txn.
type cleanup struct {
	meta    kv.TxnMeta
	status  kv.TxnStatus
	intents []keys.Span
	// batchKeys is the maximum number of intents in one request. 0 means resolveBatchKeys.
	batchKeys int
	// explicit is true if the record must be set to the final status before intents are resolved.
	explicit bool
	// record is true if there may be a record to remove although there are no intents.
	record bool
	// unlock has the spans in which to release in-memory locks. undone is true if the transaction was certainly rolled back.
	unlock []keys.Span
	undone bool
	// untold has the spans of intents whose leaseholders do not know of the commit yet.
	untold []keys.Span
	// resolved is not nil if the client waits for the cleanup. It is closed when the cleanup ends.
	resolved chan struct{}
	// crowded is intentSet.crowded.
	crowded bool
}

func (c *cleanup) keysMax() int { return cmp.Or(c.batchKeys, resolveBatchKeys) }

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

// work is the main loop of a worker.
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

// do processes cleanups. It returns false if another worker has replaced the caller.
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

// gather lets c rest, and returns it together with the cleanups that have arrived in the meantime.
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

// tellCommitted tells the leaseholders of the spans in cleanup.untold that the transaction of the cleanup has committed. It reports
// whether it was successful.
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
	b := kv.Batch{Header: kv.Header{GatewayNode: db.cfg.Node}, Ops: ops}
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

// submit gives c to the workers.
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

// completeTimeout limits one request of a cleanup. If it fails, readers resolve the intents when they meet them.
const completeTimeout = 30 * time.Second

// completeAll processes cleanups. It combines those of committed transactions.
func (db *DB) completeAll(ctx context.Context, cleanups []cleanup) {
	var together, alone []*cleanup
	for i := range cleanups {
		c := &cleanups[i]
		if c.status != kv.TxnCommitted || len(c.unlock) > 0 || len(c.intents) > c.keysMax() || c.resolved != nil || len(cleanups) == 1 {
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
		// One of the cleanups needs special treatment, so process each separately. It is safe to repeat what was done already.
		db.completeEach(ctx, together)
	}
}

// completeParallel is the maximum number of cleanups of a group that are processed separately at the same time.
const completeParallel = 8

// completeEach processes cleanups separately, and continues if some of them get no answer.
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

// concludeAll is like conclude, for several committed transactions together.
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
	if err := cmp.Or(db.resolveOps(ctx, once, resolveBatchKeys), db.resolveOps(ctx, repeated, resolveBatchKeys)); err != nil {
		return err
	}
	return db.decideAll(ctx, cleanups, &kv.EndTxn{Commit: true})
}

// divideRepeated sorts ops by key, and separates those whose key is that of the previous one. A leaseholder evaluates ascending keys
// several times as fast, because no operation has to see the writes of another.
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

// decideAll changes STAGING records to COMMITTED. If end is not nil, it removes the COMMITTED records instead.
func (db *DB) decideAll(ctx context.Context, cleanups []*cleanup, end *kv.EndTxn) error {
	b := kv.Batch{Header: kv.Header{GatewayNode: db.cfg.Node}}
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

// complete processes one cleanup.
func (db *DB) complete(ctx context.Context, c *cleanup) {
	if c.resolved != nil {
		defer close(c.resolved)
	}
	if len(c.unlock) > 0 {
		if err := db.unlock(ctx, &c.meta, c.unlock, c.undone); err != nil {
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
	if c.explicit {
		if err := db.endRecord(ctx, c, c.intents); err != nil {
			return err
		}
	}
	if err := db.resolve(ctx, c); err != nil {
		return err
	}
	return db.endRecord(ctx, c, nil)
}

// endRecord sets the record to its final status. If intents is empty, it removes the record.
func (db *DB) endRecord(ctx context.Context, c *cleanup, intents []keys.Span) error {
	meta := c.meta // a copy, because the reply may change its timestamps
	end := kv.EndTxn{Commit: c.status == kv.TxnCommitted, Intents: intents, ReadsComplete: true}
	b := kv.Batch{
		Header: kv.Header{Txn: &meta, GatewayNode: db.cfg.Node},
		Ops:    []kv.Op{{Kind: kv.OpEndTxn, Key: meta.Anchor, End: &end}},
	}
	err := db.cfg.Sender.Send(ctx, &b)
	if _, aborted := asAborted(err); aborted && c.status == kv.TxnAborted {
		return nil
	}
	if err == nil && b.Ops[0].TxnStatus != c.status {
		// A record is decided only once (I11), and another transaction has decided this record differently. The coordinator was
		// wrong. Readers of the intents will ask the record.
		return fmt.Errorf("txn: record is %s, not %s", b.Ops[0].TxnStatus, c.status)
	}
	return err
}

// These constants limit one request that resolves intents. A span can have many intents. A range resolves a limited number at a
// time and returns where to continue.
const (
	resolveBatchKeys  = 500
	resolveBatchSpans = 50
	// If a client waits for a cleanup, the cleanup sends up to resolversPerCleanup requests at the same time. Each has at most awaitedBatchSpans
	// spans, so that a range can usually complete it in one attempt.
	resolversPerCleanup = 4
	awaitedBatchSpans   = 8
	// resolveTries limits how often one request is sent.
	resolveTries = 5
)

// resolve resolves all intents of a cleanup. It returns nil only if none is left. This matters because the record is removed
// afterwards, and an intent without a record counts as aborted.
func (db *DB) resolve(ctx context.Context, c *cleanup) error {
	ops := appendResolve(make([]kv.Op, 0, len(c.intents)), c)
	if c.resolved == nil {
		return db.resolveOps(ctx, ops, c.keysMax())
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(resolversPerCleanup)
	if c.crowded {
		group.SetLimit(1)
	}
	for part := range resolveBatches(ops, c.keysMax(), awaitedBatchSpans) {
		group.Go(func() error { return db.resolveCompletely(ctx, part, atFullSpeed) })
	}
	return group.Wait()
}

// appendResolve appends operations that resolve a cleanup's intents.
func appendResolve(ops []kv.Op, c *cleanup) []kv.Op {
	for _, s := range c.intents {
		ops = append(ops, kv.Op{Kind: kv.OpResolveIntent, Key: s.Start, EndKey: s.End, PushTxn: &c.meta, TxnStatus: c.status})
	}
	return ops
}

// pace says whether a resolution leaves time to other requests.
type pace bool

const (
	withPauses  pace = false
	atFullSpeed pace = true
)

// resolveOps sends the operations in requests of limited size, one after the other.
func (db *DB) resolveOps(ctx context.Context, ops []kv.Op, keysMax int) error {
	for part := range resolveBatches(ops, keysMax, resolveBatchSpans) {
		if err := db.resolveCompletely(ctx, part, withPauses); err != nil {
			return err
		}
	}
	return nil
}

// resolveBatches divides ops into parts of at most keysMax operations, of which at most spansMax are on spans.
func resolveBatches(ops []kv.Op, keysMax, spansMax int) iter.Seq[[]kv.Op] {
	return func(yield func([]kv.Op) bool) {
		for len(ops) > 0 {
			n := 0
			for spans := 0; n < min(len(ops), keysMax) && spans < spansMax; n++ {
				if ops[n].EndKey != nil {
					spans++
				}
			}
			if !yield(ops[:n]) {
				return
			}
			ops = ops[n:]
		}
	}
}

// resolveCompletely sends ops, and sends the unfinished ones again until all are complete. It overwrites ops.
func (db *DB) resolveCompletely(ctx context.Context, ops []kv.Op, p pace) error {
	for len(ops) > 0 {
		began := time.Now()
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
		if len(ops) > 0 && p == withPauses {
			// Pause for as long as the request took, so that readers of the rows get half of the time.
			if err := kv.Sleep(ctx, time.Since(began)); err != nil {
				return err
			}
		}
	}
	return nil
}

// resolveBatch sends one request, with a separate timeout for each attempt.
func (db *DB) resolveBatch(ctx context.Context, ops []kv.Op) error {
	var err error
	for try := range resolveTries {
		if err = backoff(ctx, 2+try); err != nil {
			return err
		}
		b := kv.Batch{Header: kv.Header{GatewayNode: db.cfg.Node}, Ops: ops}
		sendCtx, cancel := context.WithTimeout(ctx, completeTimeout)
		err = db.cfg.Sender.Send(sendCtx, &b)
		cancel()
		if err == nil {
			return nil
		}
	}
	return err
}

// unlock releases in-memory locks. undone says that the transaction was rolled back.
func (db *DB) unlock(ctx context.Context, meta *kv.TxnMeta, spans []keys.Span, undone bool) error {
	ops := make([]kv.Op, len(spans))
	for i, s := range spans {
		ops[i] = kv.Op{Kind: kv.OpUnlock, Key: s.Start, EndKey: s.End, Commit: !undone}
	}
	b := kv.Batch{Header: kv.Header{Txn: meta, GatewayNode: db.cfg.Node}, Ops: ops}
	return db.cfg.Sender.Send(ctx, &b)
}

// unlockSpansMax is the maximum number of keys that are unlocked separately.
const unlockSpansMax = 1000

// unlockNow is the maximum number of locks that a cancelled transaction releases while its client waits. If the transaction has
// more locks, all of them are released in the background, like intents.
const unlockNow = 10_000

// release releases locks and removes intents, after a rollback or a commit without writes. The transaction's status is final.
func (t *Txn) release(ctx context.Context) {
	t.abandonBulk()
	t.stopHeartbeat()
	interrupted := ctx.Err() != nil
	if t.spilled.empty() && !(interrupted && len(t.locks.keys) > unlockNow) {
		if t.locks.any() {
			spans := t.locks.spans()
			t.locks.forget()
			undone := t.status == statusAborted
			if t.db.unlock(context.WithoutCancel(ctx), &t.meta, spans, undone) != nil {
				t.db.submit(cleanup{meta: detachedMeta(&t.meta), unlock: spans, undone: undone})
			}
		}
		t.unregister()
		return
	}
	t.releaseAsync()
}

// releaseAsync leaves the work of release to the finisher.
func (t *Txn) releaseAsync() {
	t.abandonBulk()
	t.stopHeartbeat()
	c := cleanup{meta: detachedMeta(&t.meta), status: kv.TxnAborted, undone: t.status == statusAborted}
	if t.status == statusAborted && !t.spilled.empty() {
		c.explicit = true
		c.intents = cloneSpans(t.spilled.spans)
	}
	if t.locks.any() {
		c.unlock = t.locks.spans()
		t.locks.forget()
	}
	if len(c.intents) > 0 || len(c.unlock) > 0 {
		t.db.submit(c)
	}
	t.unregister()
}

// finishAsync leaves the remaining work of a parallel commit to the finisher. explicit says that the record is still STAGING. The
// leaseholders of the keys in untold do not know of the commit yet.
func (m *committer) finishAsync(explicit bool, untold []keys.Key) {
	t := m.txn
	t.stopHeartbeat()
	c := cleanup{meta: detachedMeta(&t.meta), status: kv.TxnCommitted, intents: cloneSpans(t.spilled.spans), explicit: explicit}
	c.meta.WriteTS, c.batchKeys, c.crowded = t.commitTS, t.spilled.keysPerResolve(), t.spilled.crowded
	// Do not release locks on written keys separately. They are released when their intents are resolved, and other transactions
	// could not continue before that anyway.
	t.locks.change(func(locks []kv.LockedKey) []kv.LockedKey {
		return slices.DeleteFunc(locks, func(l kv.LockedKey) bool {
			_, written := t.buf.get(l.Key)
			return written
		})
	})
	if t.locks.any() {
		t.db.submit(cleanup{meta: c.meta, unlock: t.locks.spans()})
		t.locks.forget()
	}
	t.unregister()
	if len(c.intents) > passOnMax || len(c.intents) != t.buf.len() {
		// There are many intents. Tell the leaseholders about spans instead of single keys, and do not let the cleanup rest.
		c.untold = joinSpans(slices.Clone(c.intents), untoldSpansMax)
		for i := range c.untold {
			c.untold[i].End = endOf(c.untold[i])
		}
		if t.spilled.count >= awaitedIntents {
			c.intents, c.resolved = joinSpans(c.intents, len(c.intents)), make(chan struct{})
			t.resolution = Resolution{c.resolved, t.db.Now().Sub(t.meta.StartTS)}
		}
		t.db.submit(c)
		return
	}
	for _, key := range untold {
		c.untold = append(c.untold, keys.Span{Start: keys.Clone(key)})
	}
	t.db.enqueue(t.db.finisher.resting, c)
}

// awaitedIntents is the number of intents from which the client waits for their resolution. Otherwise, its next query would take
// several times as long, and loads could outrun the resolution.
const awaitedIntents = 100_000

// Resolution is the resolution of the intents of a committed transaction. The zero value has nothing to wait for.
type Resolution struct {
	done    <-chan struct{}
	waitMax time.Duration
}

// Resolution returns the resolution for which the client should wait after Commit. It stays valid after Close.
func (t *Txn) Resolution() Resolution { return t.resolution }

// Await waits for the resolution. The transaction has committed in any case. So the wait also ends with ctx, or when it has taken as
// long as the transaction itself.
func (r Resolution) Await(ctx context.Context) {
	if r.done == nil {
		return
	}
	timer := time.NewTimer(r.waitMax)
	defer timer.Stop()
	select {
	case <-r.done:
	case <-timer.C:
	case <-ctx.Done():
	}
}

// untoldSpansMax is the maximum length of cleanup.untold for a large transaction.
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
