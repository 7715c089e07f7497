package txn

import (
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
)

// Baseline is the state of a transaction's own writes at one moment. A statement reads through it to ignore the later writes, while
// its functions and triggers see them. Unlike a View, it does not fix the snapshot.
type Baseline interface {
	// Enter hides the later writes from the reads of the transaction, until leave is called. Meanwhile, the transaction behaves as
	// after a rollback to the baseline that has kept all locks. It may take locks, but must not write.
	Enter() (leave func())
	// Changed reports whether the transaction has written a key since the baseline, but it misses spilled writes. The caller must
	// not have entered the baseline.
	Changed(key []byte) bool
	// Spilled reports whether writes have left the buffer since the baseline.
	Spilled() bool
	// Close releases the writes that only the baseline needs.
	Close()
}

// baseline is a savepoint, so the buffer and the intents keep the writes that later ones replace.
type baseline struct {
	t  *Txn
	at Savepoint
	// buf has the buffered writes of the baseline. A spill sets it to nil, because it frees their memory.
	buf     *writeBuffer
	spilled bool
}

// Baseline returns the present state, without a copy of the writes. The caller must close it before a rollback to an earlier savepoint.
func (t *Txn) Baseline() Baseline {
	b := &baseline{t: t, at: t.Savepoint(), buf: &writeBuffer{}}
	if t.buf.len() > 0 {
		b.buf.tree = t.buf.index().Clone()
	}
	t.baselines = append(t.baselines, b)
	return b
}

func (b *baseline) Close() {
	b.t.baselines = slices.DeleteFunc(b.t.baselines, func(other *baseline) bool { return other == b })
	b.t.Release(b.at)
}

func (b *baseline) Changed(key []byte) bool { return b.t.WroteSince(key, b.at.seq) }

func (b *baseline) Spilled() bool { return b.spilled }

func (b *baseline) Enter() (leave func()) {
	if b.buf == nil {
		b.buf = new(b.t.buf.asOf(b.at.seq, keys.Span{Start: keys.KeyMin, End: keys.KeyMax}))
	}
	return b.t.hideWritesAfter(b.at.seq, b.buf)
}

// hideWritesAfter hides the intents after the sequence number seq, and replaces the buffer by past, until restore is called.
func (t *Txn) hideWritesAfter(seq uint32, past *writeBuffer) (restore func()) {
	present, ignored := t.buf, t.meta.IgnoredSeqs
	t.buf, t.meta.IgnoredSeqs = *past, ignoredAfter(&t.meta, seq)
	return func() { *past, t.buf, t.meta.IgnoredSeqs = t.buf, present, ignored }
}
