package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
)

// Fork is a read-only copy of a transaction, with which another goroutine reads the same snapshot. Only one goroutine may use a Txn, so a
// parallel scan has one copy for each of its goroutines. A copy takes no locks. The transaction's own goroutine ends the copy with Join or
// Discard.
type Fork interface {
	Reader
	// Join ends the read-only copy, and adds its reads to the read set of the original transaction. All these reads must have succeeded. If
	// Join returns false, the caller must not use their results.
	Join() bool
	// Discard ends a fork whose results are not used.
	Discard()
}

// fork implements Fork. It wraps a read-only Txn whose field parent points to the original transaction.
type fork struct{ t *Txn }

// Fork returns a read-only copy of t, with which another goroutine can read the keys in [start, end). It returns nil if only t itself can
// read these keys now, for example because t has buffered writes among them.
//
// The reads of the copy are speculative. They fail if they meet a version in the uncertainty interval, or would have to wait for another
// transaction. Fork.Join rejects them if t has changed in the meantime. In each of these cases, the caller reads the keys again with t. So
// a copy never has to move the snapshot, wait for a lock or report an error to the client.
func (t *Txn) Fork(at Snapshot, start, end []byte) Fork {
	if t.status != statusOpen || at.own != nil || at.Unrecorded || t.snapshot.binding != fixed || t.snapshot.certainty == due ||
		t.bulk.spilling != nil || t.locks.hasDependencyNear(start) || t.IsTemporary(start) {
		return nil
	}
	if r := t.reading(at); r.hidden != nil || r.buf.any(start, end) {
		return nil
	}
	f := t.db.pool.Get().(*Txn)
	f.opts = Options{ReadOnly: true, AsOf: t.opts.AsOf}
	f.opts.AnyReplica, f.opts.LocalReplica = t.followers()
	f.meta = t.meta
	f.meta.Anchor, f.meta.IgnoredSeqs, f.meta.Siblings = slices.Clone(t.meta.Anchor), slices.Clone(t.meta.IgnoredSeqs), nil
	f.snapshot.observed.Reset(t.snapshot.observed.Own())
	f.status, f.parent, f.snapshot.binding, f.trace = statusOpen, t, fixed, t.trace
	f.reads.coarse = t.reads.coarse
	return fork{f}
}

func (f fork) ReadKeys(ctx context.Context, at Snapshot, reads []Read, opt KeyOptions) error {
	return f.t.ReadKeys(ctx, at, reads, opt)
}

func (f fork) ReadSpans(ctx context.Context, at Snapshot, pages []Page, opt SpanOptions) (int, error) {
	return f.t.ReadSpans(ctx, at, pages, opt)
}

func (f fork) Join() bool {
	defer f.Discard()
	t, m := f.t.parent, &f.t.meta
	if t.status != statusOpen || m.ID != t.meta.ID || m.Epoch != t.meta.Epoch || m.ReadTS != t.meta.ReadTS || m.Seq != t.meta.Seq ||
		t.heartbeat.overdue(t.db) {
		return false
	}
	t.meta.WriteTS = max(t.meta.WriteTS, m.WriteTS)
	for _, s := range f.t.reads.spans {
		t.reading(Snapshot{}).noteRead(s.Start, s.End)
	}
	return true
}

func (f fork) Discard() {
	f.t.parent, f.t.status = nil, statusAborted
	f.t.Close()
}

// Local reports whether this node is probably the leaseholder of all keys in [start, end). If the parameter reads is true, the caller needs
// only non-locking reads. Then a follower on this node also counts, if the leaseholder permits it to serve current reads (a read lease).
func (t *Txn) Local(start, end []byte, reads bool) bool {
	s, ok := t.db.cfg.Sender.(kv.Locator)
	_, leased := t.followers()
	return t.IsTemporary(start) || ok && s.Local(start, end, reads && leased)
}
