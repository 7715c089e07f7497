package txn

import (
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
)

// Baseline is the state of a transaction's own writes at one moment. A statement reads through it to ignore the later writes, while
// its functions and triggers see them. Unlike a View, it does not fix the snapshot.
//
// It is a savepoint, so the buffer and the intents keep the writes that later ones replace.
type Baseline struct {
	t  *Txn
	at Savepoint
	// buf has the buffered writes of the baseline. A spill sets it to nil, because it frees their memory.
	buf *writeBuffer
}

// Baseline returns the present state in constant time. The caller must close it before a rollback to an earlier savepoint.
func (t *Txn) Baseline() *Baseline {
	b := &Baseline{t: t, at: t.Savepoint(), buf: &writeBuffer{tree: t.buf.index().Clone()}}
	t.baselines = append(t.baselines, b)
	return b
}

// Seq returns the sequence number of the last write or lock before the baseline.
func (b *Baseline) Seq() uint32 { return b.at.seq }

// Close releases the writes that only the baseline needs.
func (b *Baseline) Close() {
	b.t.baselines = slices.DeleteFunc(b.t.baselines, func(other *Baseline) bool { return other == b })
	b.t.Release(b.at)
}

// Enter hides the later writes from the reads of the transaction, until leave is called. The caller must not write or lock meanwhile.
func (b *Baseline) Enter() (leave func()) {
	if b.buf == nil {
		b.buf = new(b.t.buf.asOf(b.at.seq, keys.Span{Start: keys.KeyMin, End: keys.KeyMax}))
	}
	return b.t.hideWritesAfter(b.at.seq, b.buf)
}

// hideWritesAfter hides the intents after the sequence number seq, and replaces the buffer by past, until restore is called.
func (t *Txn) hideWritesAfter(seq uint32, past *writeBuffer) (restore func()) {
	present, ignored := t.buf, t.meta.IgnoredSeqs
	t.buf, t.meta.IgnoredSeqs = *past, t.ignoredAfter(seq)
	return func() { *past, t.buf, t.meta.IgnoredSeqs = t.buf, present, ignored }
}
