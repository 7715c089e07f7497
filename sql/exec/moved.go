package exec

import (
	"bytes"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// An UPDATE of the primary key or the partition key deletes the row's old key. A statement that has waited for the row must not
// take this for a DELETE. So the writer marks the old key, and each operator that drops a row after locking it looks for the mark.
// The statement then starts over, or fails as in PostgreSQL if the row has left its partition. txn/moved.go has the protocol.

// markMoved marks the key that a row gives up. to is the writer of the table that has the row afterwards.
func (w *writer) markMoved(oldKey []byte, to *writer) error {
	how := keys.ToOtherKey
	if to.t.ID != w.t.ID {
		how = keys.ToOtherPartition
	}
	return w.r.writes.delete(keys.Moved(oldKey, how))
}

// lostRows collects the rows that a statement has read and locked, but drops because of their newest versions.
type lostRows []keys.Span

func (l *lostRows) add(key []byte) { *l = append(*l, keys.Span{Start: bytes.Clone(key)}) }

// check returns an error if one of the rows has moved after the snapshot at which it was read.
func (l lostRows) check(r *run, snapshot hlc.Timestamp) error {
	if len(l) == 0 {
		return nil
	}
	return r.txn().CheckMoved(r.ctx, l, snapshot)
}
