package locktable

import (
	"bytes"
	"context"
	"math"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// Waiter is the place of one request in a queue. It can be reused after Wait or Cancel has returned.
type Waiter struct {
	// ch has capacity for the single signal that ends a wait.
	ch    chan struct{}
	timer *time.Timer

	// The following fields are guarded by table.mu while the Waiter is in use.
	table    *Table
	key      *keyState
	txn      *txnState
	strength kv.LockStrength
	seq      uint32
	upgrade  bool
	writers  bool // the wait is that of WatchWriters
	done     bool
	err      error

	// id and age are copies from txn, for use without table.mu. siblings are those of the waiting request (kv.TxnMeta).
	id       kv.TxnID
	age      kv.TxnMeta
	siblings []kv.TxnID
	// awaited and cancel are set only by Graph.Await, which waits for something other than a lock. awaited returns the
	// transactions that block the Waiter, and cancel ends the wait. Of the fields above, such a Waiter uses only id, age and
	// siblings.
	awaited func() []Blocker
	cancel  context.CancelCauseFunc
	// waitSeq distinguishes this wait from later ones of the same Waiter. So a message about a wait that has ended has no effect.
	// Guarded by graph.mu.
	waitSeq uint64
	since   time.Time // start of the wait; guarded by graph.mu
}

// WaitOptions says how long to wait and what to do in the meantime.
type WaitOptions struct {
	// LockTimeout limits the wait. 0 means no limit.
	LockTimeout time.Duration
	// Push, if set, is called with the first transaction in the way. It finds out whether that transaction is still alive, and
	// otherwise removes its lock or intent. It is called after PushAfter, and then at intervals that double up to PushMax. No
	// mutex is held. An error ends the wait.
	Push      func(ctx context.Context, b Blocker) error
	PushAfter time.Duration
	PushMax   time.Duration
}

// Blocker is a transaction for which a Waiter waits.
type Blocker struct {
	Key keys.Key
	Txn kv.TxnMeta
	// Strength is the strength of the lock that Txn has or waits for.
	Strength kv.LockStrength
	// Intent is true if Txn has a durable intent on Key.
	Intent bool
	// Waiting is true if Txn does not have the lock either, but waits for it earlier in the queue.
	Waiting bool
	// Yields has the keys whose locks the Waiter can release, so that the transactions behind it pass. See ErrYield.
	Yields []keys.Key
	// Tentative is true if the Waiter of a Graph.Await can give up without an abort. Any cycle then ends its wait with ErrYield.
	Tentative bool
}

func (w *Waiter) start(t *Table, k *keyState, x *txnState, s kv.LockStrength, seq uint32, upgrade bool) {
	if w.ch == nil {
		w.ch = make(chan struct{}, 1)
	}
	select {
	case <-w.ch:
	default:
	}
	w.table, w.key, w.txn = t, k, x
	w.strength, w.seq, w.upgrade = s, max(seq, 1), upgrade
	w.writers, w.done, w.err = false, false, nil
	w.id, w.age = x.meta.ID, x.meta
	w.age.Anchor = nil
}

// finishLocked ends the wait. w is no longer in the queue.
func (w *Waiter) finishLocked(err error) {
	w.done, w.err = true, err
	w.ch <- struct{}{}
}

// Wait blocks until the lock is granted, and then returns nil. The package comment lists the errors. After an error, the Waiter
// is no longer in the queue and has no lock.
func (w *Waiter) Wait(ctx context.Context, opt WaitOptions) error {
	select {
	case <-w.ch:
		return w.err
	default:
	}
	g := w.table.graph
	g.add(w)
	defer g.remove(w)
	g.breakCycles(w)

	var timedOut chan struct{}
	if opt.LockTimeout > 0 {
		due := make(chan struct{})
		defer g.cfg.Time.At(g.cfg.Time.Now().Add(opt.LockTimeout), func() { close(due) })()
		timedOut = due
	}
	start := time.Now()
	pushAt, pushEvery := opt.PushAfter, opt.PushAfter
	probeAt := g.cfg.ProbeAfter
	if w.waitsWithin(g.cfg.TableLocks) {
		probeAt = 0
	}
	for {
		// next is the time after start at which the next action is due.
		next := time.Duration(1<<63 - 1)
		if opt.Push != nil {
			next = min(next, pushAt)
		}
		if g.cfg.Prober != nil {
			next = min(next, probeAt)
		}
		if w.timer == nil {
			w.timer = time.NewTimer(next - time.Since(start))
		} else {
			w.timer.Reset(next - time.Since(start))
		}
		select {
		case <-w.ch:
			w.timer.Stop()
			return w.err
		case <-ctx.Done():
			w.timer.Stop()
			return w.abandon(context.Cause(ctx))
		case <-timedOut:
			w.timer.Stop()
			b, _ := w.blocker()
			return w.abandon(&kv.LockNotAvailableError{
				Conflict: kv.Conflict{Key: b.Key, Holder: b.Txn}, TimedOut: true})
		case <-w.timer.C:
		}
		waited := time.Since(start)
		if g.cfg.Prober != nil && waited >= probeAt {
			g.probe(ctx, w)
			probeAt = waited + max(g.cfg.ProbeAfter, waited) // increasing intervals: 100, 200, 400 ms ...
		}
		if opt.Push != nil && waited >= pushAt {
			if b, ok := w.blocker(); ok && !b.Waiting {
				if err := opt.Push(ctx, b); err != nil {
					return w.abandon(err)
				}
			}
			pushEvery = min(2*pushEvery, max(opt.PushMax, opt.PushAfter))
			pushAt = time.Since(start) + pushEvery
		}
	}
}

// waitsWithin reports whether the Waiter still waits, for a key in s.
func (w *Waiter) waitsWithin(s keys.Span) bool {
	w.table.mu.Lock()
	defer w.table.mu.Unlock()
	return !w.done && s.Contains(w.key.key)
}

// Cancel removes the Waiter from the queue. If the lock has been granted in the meantime, the transaction keeps it.
func (w *Waiter) Cancel() { _ = w.abandon(context.Canceled) }

// abandon removes the Waiter from the queue and returns err. If the wait has already ended, it returns the result of the wait.
func (w *Waiter) abandon(err error) error {
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if w.done {
		return w.err
	}
	w.done = true
	t.removeLocked(w)
	return err
}

// fail ends the wait with err, unless it has already ended.
func (w *Waiter) fail(err error) {
	if w.awaited != nil {
		w.cancel(err)
		return
	}
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if !w.done {
		t.removeLocked(w)
		w.finishLocked(err)
	}
}

// yield ends a cycle without an abort. A request for a lock of a Table passes its queue, if no holder conflicts with it. A wait in
// Graph.Await ends with ErrYield.
func (w *Waiter) yield() {
	if w.awaited != nil {
		w.cancel(ErrYield)
		return
	}
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := w.key; !w.done && !k.blocked(w.id, w.strength, w.upgrade, 0) {
		i := slices.Index(k.queue, w)
		copy(k.queue[1:], k.queue[:i])
		k.queue[0] = w
		t.grantLocked(k)
	}
}

// blockers returns the transactions in the way, holders first.
func (w *Waiter) blockers() []Blocker { return w.firstBlockers(math.MaxInt) }

// firstBlockers returns at most n blockers. Callers use it because the queue for a contended row can be long.
func (w *Waiter) firstBlockers(n int) []Blocker {
	if w.awaited != nil {
		return w.awaited()
	}
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if w.done {
		return nil
	}
	k := w.key
	var out []Blocker
	for i := range k.holders {
		if h := &k.holders[i]; len(out) < n && (h.blocks(w.id, w.strength) || w.writers && h == k.writer(w.id)) {
			out = append(out, Blocker{Txn: h.txn.meta, Strength: h.strength, Intent: h.intent})
		}
	}
	for _, o := range k.queue {
		if o == w || len(out) >= n {
			break
		}
		if o.precedes(w.id, w.strength, w.upgrade) {
			out = append(out, Blocker{Txn: o.txn.meta, Strength: o.strength, Waiting: true})
		}
	}
	key := bytes.Clone(k.key)
	for i := range out {
		out[i].Key = key
		out[i].Txn.Anchor = bytes.Clone(out[i].Txn.Anchor)
	}
	return out
}

func (w *Waiter) blocker() (Blocker, bool) {
	if b := w.firstBlockers(1); len(b) > 0 {
		return b[0], true
	}
	return Blocker{}, false
}
