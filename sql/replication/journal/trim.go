package journal

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
)

// trimAge is the age from which Trim deletes records. Only a long transaction still writes keys that are so old. Its records get
// a later timestamp than the tombstone.
const trimAge = time.Minute

// Trim deletes the old records of all databases. It leaves those of a database alone while an open transaction has writes among them.
// empty says that there were no records at all.
func Trim(ctx context.Context, db catalog.DB) (empty bool, err error) {
	empty = true
	for start := everything.Start; ; empty = false {
		first, err := firstKey(ctx, db, start)
		if first == nil || err != nil {
			return empty && err == nil, err
		}
		if len(first) < len(everything.Start)+8 {
			return false, errMalformed
		}
		database := catalog.ID(binary.BigEndian.Uint64(first[len(everything.Start):]))
		if end := KeyAt(database, db.Now().Add(-trimAge)); bytes.Compare(first, end) < 0 {
			// The tombstone begins at the first record, so it rarely overlaps earlier ones.
			err := db.Send(ctx, &kv.Batch{Wait: kv.WaitError, Ops: []kv.Op{{Kind: kv.OpDeleteRange, Key: first, EndKey: end}}})
			if _, busy := errors.AsType[*kv.LockNotAvailableError](err); err != nil && !busy {
				return false, err
			}
		}
		start = Span(database).End
	}
}

// firstKey returns the first key from start on, or nil. It disturbs no transaction, and may miss the latest changes.
func firstKey(ctx context.Context, db catalog.DB, start keys.Key) (keys.Key, error) {
	for start != nil {
		var rows kv.Rows
		b := kv.Batch{
			ReadTS: db.Now(), Inconsistent: true,
			Ops: []kv.Op{{Kind: kv.OpScan, Key: start, EndKey: everything.End, MaxRows: 1, Rows: &rows}},
		}
		if err := db.Send(ctx, &b); err != nil {
			return nil, err
		}
		for key := range rows.Pairs {
			return key, nil
		}
		start = b.Ops[0].Resume
	}
	return nil, nil
}
