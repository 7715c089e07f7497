package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// Reader has the methods of a Txn that read many rows.
type Reader interface {
	ScanKeys(ctx context.Context, keys [][]byte, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) (done int, err error)
	Scan(ctx context.Context, start, end []byte, opt ScanOptions, dst *kv.Rows) (resume []byte, err error)
	ScanMany(ctx context.Context, spans []keys.Span, opt ManyOptions, dst *kv.Rows, counts []int) (done int, resume []byte, err error)
}

// Fork returns a Reader for the keys in [start, end) at the present snapshot. Another goroutine may use it while t goes on. The
// caller must pass it to Join or Discard. Fork returns nil if only t itself can read these keys now.
//
// The reads of a fork are speculative. They fail if they are uncertain or would have to wait for another transaction. Join
// rejects them if t has changed in the meantime. In each of these cases, the caller reads the keys again with t. So only t moves
// the snapshot, waits in queues and reports errors.
func (t *Txn) Fork(start, end []byte) Reader {
	if t.status != statusOpen || !t.snapshot.used || t.aside || t.snapshot.settleNext || t.snapshot.observing != nil || t.inserts.spilling != nil || t.buf.any(start, end) {
		return nil
	}
	f := t.db.pool.Get().(*Txn)
	f.opts = Options{ReadOnly: true, AsOf: t.opts.AsOf}
	f.opts.AnyReplica = (t.snapshot.stale || t.opts.AnyReplica) && t.spilled.empty()
	f.meta = t.meta
	f.meta.Anchor, f.meta.IgnoredSeqs, f.meta.Siblings = slices.Clone(t.meta.Anchor), slices.Clone(t.meta.IgnoredSeqs), nil
	f.snapshot.observed.Reset(t.snapshot.observed.Own())
	f.status, f.forked, f.snapshot.used, f.trace, f.lockTimeout = statusOpen, true, true, t.trace, 0
	f.reads.coarse = t.reads.coarse
	return f
}

// Join ends a fork whose reads have succeeded, and makes them reads of t. If it returns false, the caller must not use their
// results.
func (t *Txn) Join(fork Reader) bool {
	f := fork.(*Txn)
	defer t.Discard(f)
	m := &f.meta
	if t.status != statusOpen || m.ID != t.meta.ID || m.Epoch != t.meta.Epoch || m.ReadTS != t.meta.ReadTS ||
		m.Seq != t.meta.Seq || len(m.IgnoredSeqs) != len(t.meta.IgnoredSeqs) {
		return false
	}
	t.meta.WriteTS = max(t.meta.WriteTS, m.WriteTS)
	for _, s := range f.reads.spans {
		t.noteRead(s.Start, s.End)
	}
	return true
}

// Discard ends a fork whose results are not used.
func (t *Txn) Discard(fork Reader) {
	f := fork.(*Txn)
	f.forked, f.status = false, statusAborted
	f.Close()
}

// localSender is a kv.Sender that knows where ranges are.
type localSender interface {
	Local(start, end keys.Key) bool
}

// Local reports whether this node is probably the leaseholder of all keys in [start, end). If so, the reads run on this node's
// processors.
func (t *Txn) Local(start, end []byte) bool {
	s, ok := t.db.cfg.Sender.(localSender)
	return ok && s.Local(start, end)
}
