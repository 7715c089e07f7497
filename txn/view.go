package txn

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// View reads what a transaction saw at an earlier moment. It sees neither the later writes of the transaction, nor the later
// snapshots of READ COMMITTED. A rollback to an earlier savepoint makes it invalid, and so does Restart.
type View struct {
	t *Txn
	// at keeps the writes that the view sees, even if the transaction replaces them.
	at     Savepoint
	readTS hlc.Timestamp
}

// View returns a view of the present state. At READ COMMITTED, its reads are never uncertain. So the caller must call Settle
// first, unless the statement has already read the same keys.
func (t *Txn) View() *View { return &View{t, t.Savepoint(), t.meta.ReadTS} }

// Close releases the writes that only the view needs. The end of the transaction does this, too.
func (v *View) Close() { v.t.Release(v.at) }

// Scan is like Txn.Scan. opt must not ask for locks.
func (v *View) Scan(ctx context.Context, start, end []byte, opt ScanOptions, dst *kv.Rows) (resume []byte, err error) {
	t := v.t
	if t.meta.Isolation == kv.ReadCommitted {
		readTS, limit, aside, used := t.meta.ReadTS, t.meta.UncertaintyLimit, t.aside, t.snapshot.used
		t.meta.ReadTS, t.meta.UncertaintyLimit, t.aside, t.snapshot.used = v.readTS, v.readTS, true, true
		defer func() { t.meta.ReadTS, t.meta.UncertaintyLimit, t.aside, t.snapshot.used = readTS, limit, aside, used }()
	}
	if t.meta.Seq != v.at.seq {
		past := t.buf.asOf(v.at.seq, keys.Span{Start: start, End: end})
		defer t.hideWritesAfter(v.at.seq, &past)()
	}
	return t.Scan(ctx, start, end, opt, dst)
}

// asOf returns the writes in a span that a rollback to the savepoint seq would leave in the buffer. They share the memory of b.
func (b *writeBuffer) asOf(seq uint32, s keys.Span) (past writeBuffer) {
	b.ascend(s.Start, s.End, func(w bufferedWrite) bool {
		if w.seq <= seq {
			past.adopt(w, nil)
		}
		return true
	})
	for _, u := range slices.Backward(b.undo[b.undoAfter(seq):]) {
		if u.exists && u.write.seq <= seq && s.Contains(u.write.key) {
			past.adopt(u.write, nil)
		}
	}
	return past
}
