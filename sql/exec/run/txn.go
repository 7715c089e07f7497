package run

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/txn"
)

// Txn is a transaction at one snapshot. *txn.Txn implements and documents all parts, and each can be replaced alone.
type Txn struct {
	txn.View
	Snapshots
	Writer
	Locker
}

// TxnOf returns t at its active timestamp.
func TxnOf(t *txn.Txn) Txn { return Txn{txn.View{From: t}, t, t, t} }

// Snapshots provides the snapshots of a transaction, and shares them with other goroutines and transactions.
type Snapshots interface {
	Meta() *kv.TxnMeta
	Newest() txn.Snapshot
	Mark() txn.Mark
	StepStatement() bool
	Settle(ctx context.Context, why txn.Purpose) error
	Frozen() txn.Snapshot
	Resume(frozen txn.Snapshot) txn.Depth
	LeaveCall(outer txn.Depth)
	Local(start, end []byte, reads bool) bool
	Fork(at txn.Snapshot, start, end []byte) txn.Fork
	MayHaveWritten(span keys.Span, seq uint32) bool
}

// Writer takes the writes of a transaction.
type Writer interface {
	Write(ctx context.Context, w txn.Write) error
	VerifyClaims(ctx context.Context) error
	VerifyKeys(ctx context.Context) error
	Writes() int
	FindRow(ctx context.Context, key keys.Key, since txn.Mark, lock txn.Locking) (keys.Key, error)
	OwnWrites(ctx context.Context, key []byte, since uint32) (kv.OwnWrites, error)
	XID() uint32
}

// Locker has the operations on locks that are not reads.
type Locker interface {
	LockKey(ctx context.Context, key []byte, lock txn.Locking) error
	AwaitRowWriter(ctx context.Context, row []byte, reread func() (row []byte, err error)) error
	UnlockSince(ctx context.Context, seq uint32) error
	UnlockReads(ctx context.Context, reads []txn.Read) error
}

// ReadTimestamp returns the timestamp of t's snapshot.
func (t Txn) ReadTimestamp() hlc.Timestamp { return t.At.Timestamp(t.Meta()) }

// Isolation returns the level whose rules apply to t's reads.
func (t Txn) Isolation() kv.Isolation { return t.At.Isolation(t.Meta()) }

// AtNewest returns t at a snapshot of the values that are committed now. It hides the same writes as t.
func (t Txn) AtNewest() Txn {
	writes := t.At.Writes
	t.At = t.Newest()
	t.At.Writes = writes
	return t
}

// NestAtNewest calls f, whose statements read the values that are committed now.
func (r *State) NestAtNewest(f func() error) error {
	defer func(outer txn.View) { r.nested = outer }(r.nested)
	r.nested = r.WithWrites().AtNewest().View
	return f()
}

// LockingRead returns the lock of a read that finds and locks rows in one request. It does not lock absent keys.
func LockingRead(l *plan.RowLock) txn.Locking {
	return txn.Locking{Strength: l.Strength, Wait: l.Wait, NoWrite: l.NoWrite, Present: true}
}

// LockBatchRows is the number of rows that are locked in one round.
const LockBatchRows = 512
