package write

import (
	"bytes"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// An UPDATE of the primary key or the partition key deletes the row's old key. A statement that has waited for the row must not
// take this for a DELETE. So the writer marks the old key, and each operator that locks a newer version looks for the mark.
// The statement then starts over, or fails as in PostgreSQL if the row has left its partition. txn/moved.go has the protocol.

// changesPrimaryKey reports whether an update changes the primary key of a row.
func (w *writer) changesPrimaryKey(old, row types.Row) bool {
	return slices.ContainsFunc(w.t.Primary.Columns, func(c catalog.IndexColumn) bool {
		ord := w.t.MustOrdinal(c.Num)
		return differ(old[ord], row[ord])
	})
}

// markMoved marks the key that a row gives up. to is the writer of the table that has the row afterwards.
func (w *writer) markMoved(oldKey []byte, to *writer) error {
	how := keys.ToOtherKey
	if to.t.ID != w.t.ID {
		how = keys.ToOtherPartition
	}
	return w.delete(keys.Moved(oldKey, how))
}

// ChangedKeys collects the keys that have changed between a statement's read and its lock. The row of such a key may have moved even
// if the newest version satisfies the statement's conditions, because another row can have taken the key.
type ChangedKeys []keys.Span

// Add adds a copy of a key.
func (l *ChangedKeys) Add(key []byte) { *l = append(*l, keys.Span{Start: bytes.Clone(key)}) }

// Check returns an error if one of the rows has moved after the snapshot at which it was read.
func (l ChangedKeys) Check(r *State, snapshot hlc.Timestamp) error {
	if len(l) == 0 {
		return nil
	}
	t := r.AtSnapshot()
	return t.CheckMoved(r.Ctx, t.At, l, snapshot)
}

// rowHasMoved reports whether a locking read has failed because its row has another primary key by now.
func rowHasMoved(err error) bool {
	retry, ok := errors.AsType[*kv.RetryError](err)
	return ok && retry.Reason == kv.RetryRowMoved
}
