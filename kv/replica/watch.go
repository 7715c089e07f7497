package replica

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

const (
	// watchWait is the longest wait of a kv.OpWatch.
	watchWait = 15 * time.Second
	// watchAge is how long a watch exists after its last request. It must exceed watchWait.
	watchAge = 20 * time.Second
)

// watch has the last commit in a span, for kv.OpWatch. It is safe for concurrent use.
type watch struct {
	span keys.Span

	mu sync.Mutex
	// newest is the timestamp of the last commit, or the time at which the watch began. asked is the time of the last request.
	newest, asked hlc.Timestamp
	// changed is closed when newest grows. It is nil while no request waits.
	changed chan struct{}
}

// awaitCommit executes a batch with one kv.OpWatch. It takes no latches.
func (r *Replica) awaitCommit(ctx context.Context, b *kv.Batch) error {
	r.mu.Lock()
	leaseChanged := r.mu.leaseChanged
	r.mu.Unlock()
	if f := r.refuse.Load(); f != nil {
		return f.err
	}
	if err := r.checkBounds(b); err != nil {
		return err
	}
	now, o := r.cfg.Clock.Now(), &b.Ops[0]
	if _, ok := r.lease(now, 0); !ok {
		if err := r.awaitLease(ctx, now, 0); err != nil {
			return err
		}
	}
	w := r.watchOf(o.Span(), now)
	timeout := time.NewTimer(watchWait)
	defer timeout.Stop()
	for o.TS = 0; o.TS == 0; {
		newest, changed := w.next(now)
		if newest > o.RefreshFrom {
			o.TS = newest
			break
		}
		select {
		case <-changed:
		case <-leaseChanged:
			o.TS = r.cfg.Clock.Now()
		case <-timeout.C:
			o.TS = r.cfg.Clock.Now()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	b.Now = max(o.TS, r.cfg.Clock.Now())
	return nil
}

// watchOf returns the watch for a span. The first request creates the watch.
func (r *Replica) watchOf(span keys.Span, now hlc.Timestamp) *watch {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []*watch
	if p := r.watches.Load(); p != nil {
		list = *p
	}
	for _, w := range list {
		if bytes.Equal(w.span.Start, span.Start) && bytes.Equal(w.span.End, span.End) {
			return w
		}
	}
	w := &watch{span: keys.Span{Start: keys.Clone(span.Start), End: keys.Clone(span.End)}, newest: now, asked: now}
	r.watches.Store(new(append(slices.Clip(list), w)))
	return w
}

// next returns the timestamp of the last commit, and a channel that is closed after a later one.
func (w *watch) next(now hlc.Timestamp) (hlc.Timestamp, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	w.asked = max(w.asked, now)
	return w.newest, w.changed
}

// note records a commit at ts, unless ts is 0. It reports whether the watch is still in use.
func (w *watch) note(ts, now hlc.Timestamp) (used bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ts > w.newest {
		if w.newest = ts; w.changed != nil {
			close(w.changed)
			w.changed = nil
		}
	}
	return now.Sub(w.asked) < watchAge
}

// noteCommits tells the watches about a batch that has succeeded.
func (r *Replica) noteCommits(b *kv.Batch) {
	list := r.watches.Load()
	if list == nil || lastCommit(b, keys.Span{End: keys.KeyMax}) == 0 {
		return
	}
	for _, w := range *list {
		if !w.note(lastCommit(b, w.span), r.cfg.Clock.Peek()) {
			r.dropWatch(w)
		}
	}
}

func (r *Replica) dropWatch(w *watch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if list := r.watches.Load(); list != nil {
		rest := slices.DeleteFunc(slices.Clone(*list), func(x *watch) bool { return x == w })
		if r.watches.Store(&rest); len(rest) == 0 {
			r.watches.Store(nil)
		}
	}
}

// lastCommit returns the highest commit timestamp of the writes in span that a batch commits or resolves, or 0.
func lastCommit(b *kv.Batch, span keys.Span) (newest hlc.Timestamp) {
	for i := range b.Ops {
		var txn *kv.TxnMeta
		o, end := &b.Ops[i], b.Ops[len(b.Ops)-1].End
		switch {
		case o.Kind == kv.OpCommitted, o.Kind == kv.OpResolveIntent && o.TxnStatus == kv.TxnCommitted:
			txn = o.PushTxn
		case end != nil && end.OnePhase && o.End == nil:
			txn = b.Txn
		}
		if txn != nil && span.Overlaps(o.Span()) {
			newest = max(newest, txn.WriteTS)
		}
	}
	return newest
}
