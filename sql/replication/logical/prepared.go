package logical

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
)

// A prepared SERIALIZABLE transaction cannot commit later once its reads are stale. If it has changed the catalog, the history of
// its descriptors is unknown until it is decided. This must not stop the streams of other databases.
//
// So a stream leaves out the descriptors that such a transaction of another database has written. They belong to that database, or
// to roles and databases, and no row of the stream depends on them. When the transaction has ended, the stream loads its catalog again.

// foreignWait is how long a read of descriptors waits for a transaction before it asks which one this is.
const foreignWait = 10 * time.Millisecond

// foreignWrites has the descriptors that a stream leaves out.
type foreignWrites struct {
	keys []keys.Key // in order
	txns []kv.TxnID
}

// spans returns the spans of all other descriptors.
func (f *foreignWrites) spans() []keys.Span {
	rest := catalog.DescriptorSpan()
	var spans []keys.Span
	for _, key := range f.keys {
		spans = append(spans, keys.Span{Start: rest.Start, End: key})
		rest.Start = keys.Next(key)
	}
	return append(spans, rest)
}

// readDescriptors calls read until no transaction is in its way. read must read the history of the given spans with the sender.
func (s *Stream) readDescriptors(ctx context.Context, read func(kv.Sender, []keys.Span) error) error {
	for wait := foreignWait; ; {
		err := read(changes.Impatient{Sender: s.sender, Wait: wait}, s.foreign.spans())
		busy, ok := errors.AsType[*kv.LockNotAvailableError](err)
		if !ok {
			return err
		}
		prepared, err := s.foreignPrepared(ctx)
		if err != nil {
			return err
		}
		f, c := &s.foreign, &busy.Conflict
		if !slices.Contains(prepared, c.Holder.ID) {
			wait = min(2*wait, time.Second)
			continue
		}
		at, _ := slices.BinarySearchFunc(f.keys, c.Key, bytes.Compare)
		f.keys = slices.Insert(f.keys, at, keys.Clone(c.Key))
		if !slices.Contains(f.txns, c.Holder.ID) {
			f.txns = append(f.txns, c.Holder.ID)
		}
	}
}

// forgetForeign discards the stream's catalog if it lacks the changes of a transaction that has ended.
func (s *Stream) forgetForeign(ctx context.Context) error {
	if len(s.foreign.txns) == 0 {
		return nil
	}
	prepared, err := s.foreignPrepared(ctx)
	if err == nil && slices.ContainsFunc(s.foreign.txns, func(id kv.TxnID) bool { return !slices.Contains(prepared, id) }) {
		s.foreign, s.epoch = foreignWrites{}, nil
	}
	return err
}

// foreignPrepared returns the prepared transactions of other databases.
func (s *Stream) foreignPrepared(ctx context.Context) (ids []kv.TxnID, err error) {
	list, err := catalog.PreparedTransactions(ctx, s.cfg.DB)
	for _, p := range list {
		if p.Database != s.cfg.Database {
			ids = append(ids, p.ID)
		}
	}
	return ids, err
}
