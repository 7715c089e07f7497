package exec

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// Txn is a transaction at one snapshot. *txn.Txn implements and documents all parts, and each can be replaced alone.
type Txn struct {
	txn.View
	Snapshots
	Writer
	Locker
}

// TxnOf returns t at its own snapshot.
func TxnOf(t *txn.Txn) Txn { return Txn{txn.View{From: t}, t, t, t} }

// Snapshots provides the snapshots of a transaction, and shares them with other goroutines and transactions.
type Snapshots interface {
	Meta() *kv.TxnMeta
	Newest() txn.Snapshot
	Mark() txn.Mark
	Local(start, end []byte) bool
	Fork(at txn.Snapshot, start, end []byte) txn.Fork
	SharedSnapshot(start, end []byte) (ts hlc.Timestamp, ok bool)
}

// Writer takes the writes of a transaction.
type Writer interface {
	Write(ctx context.Context, w txn.Write) error
	VerifyClaims(ctx context.Context) error
	Writes() int
	WroteSince(key []byte, seq uint32) bool
	XID() uint32
}

// Locker has the operations on locks that are not reads.
type Locker interface {
	LockKey(ctx context.Context, key []byte, lock txn.Locking) error
	UnlockSince(ctx context.Context, seq uint32) error
	UnlockReads(ctx context.Context, reads []txn.Read) error
	CheckMoved(ctx context.Context, at txn.Snapshot, spans []keys.Span, since hlc.Timestamp) error
}

// ReadTimestamp returns the timestamp of t's snapshot.
func (t Txn) ReadTimestamp() hlc.Timestamp { return t.At.Timestamp(t.Meta()) }

// Isolation returns the level whose rules apply to t's reads.
func (t Txn) Isolation() kv.Isolation { return t.At.Isolation(t.Meta()) }

// atNewest returns t at a snapshot of the values that are committed now. It hides the same writes as t.
func (t Txn) atNewest() Txn {
	writes := t.At.Writes
	t.At = t.Newest()
	t.At.Writes = writes
	return t
}

// txn returns the transaction at the statement snapshot. Nothing else uses it until the next page is read ahead.
func (r *run) txn() Txn {
	t := r.withWrites()
	t.At.Writes, t.At.Unrecorded = r.mark, r.unrecorded
	if r.cache != nil {
		t.From = r.cache
	}
	return t
}

// withWrites is like txn, but its reads see all writes. The checks of keys and constraints must use it.
func (r *run) withWrites() Txn {
	r.awaitPage()
	return r.c.Txn
}

// hideWrites keeps the following writes out of the statement snapshot, which its stable functions share, until end is called.
func (r *run) hideWrites() (end func()) {
	r.mark = r.withWrites().Mark()
	r.c.mark = r.mark
	return func() {
		r.mark.Close()
		r.mark, r.c.mark, r.writes.written = nil, nil, nil
	}
}

// nestAtNewest calls f, whose statements read the values that are committed now.
func (r *run) nestAtNewest(f func() error) error {
	defer func(outer txn.View) { r.c.nested = outer }(r.c.nested)
	r.c.nested = r.withWrites().atNewest().View
	return f()
}

// changedSinceBind reports whether the transaction has changed a row since the query was bound. As in PostgreSQL, a query that locks
// rows skips such a row, because it can neither see the new version nor lock the old one.
func (r *run) changedSinceBind(key []byte) bool {
	return r.c.AtBind != nil && r.c.AtBind.Changed(key)
}

// mayHideWrite reports whether the transaction may have a newer write of a key than the one that the statement reads.
func (r *run) mayHideWrite(key []byte) bool {
	return r.mark != nil && (r.mark != r.c.AtBind || r.mark.Spilled() || r.mark.Changed(key))
}

// ShowWrites lets the following executions see all writes, until restore is called. A volatile function calls it, because the stable
// functions that it calls must see its writes.
func (e *Env) ShowWrites() (restore func()) {
	outer := e.mark
	e.mark = nil
	return func() { e.mark = outer }
}

// HidesWrites reports whether the running statement hides writes from its stable functions.
func (e *Env) HidesWrites() bool { return e.mark != nil }
