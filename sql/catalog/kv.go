package catalog

import (
	"context"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Txn is the part of a transaction that the catalog needs.
type Txn interface {
	// Get reads the newest visible value of key, including the transaction's own writes. If lock is not LockNone, it locks the
	// key first. The value is valid until the next call.
	Get(ctx context.Context, key []byte, lock kv.LockStrength) (value []byte, ok bool, err error)
	// GetMany is like Get, but reads all keys in one round. It calls fn for each key in order. value is nil if the
	// key does not exist, and is valid only during the call.
	GetMany(ctx context.Context, keys [][]byte, lock kv.LockStrength, fn func(i int, value []byte) error) error
	// ScanPage appends pairs of [start, end) to dst, including the transaction's own writes. It returns the start of the next
	// page, or nil at the end. If maxRows is 0, the implementation chooses the size of a page.
	ScanPage(ctx context.Context, start, end []byte, maxRows int64, dst *kv.Rows) (resume []byte, err error)
	// Put and Delete write a key. The caller must not modify key and value afterwards, because the implementation may keep them.
	Put(ctx context.Context, key, value []byte) error
	Delete(ctx context.Context, key []byte) error
	// ReadTimestamp is the timestamp of the transaction's reads.
	ReadTimestamp() hlc.Timestamp
	// CommitNotBefore says that the writes depend on something that exists since ts. It is safe for concurrent use.
	CommitNotBefore(ts hlc.Timestamp)
	// AtSnapshot returns the same transaction, with reads that see its snapshot instead of the newest values.
	AtSnapshot() Txn
	// Control returns the settings and timestamps of the transaction.
	Control() Control
}

// Control has the settings and timestamps of a transaction. *txn.Txn implements it, and describes the methods.
type Control interface {
	Meta() *kv.TxnMeta
	Isolation() kv.Isolation
	KeepsSnapshot() bool
	BeforeFirstSnapshot() bool
	Advance(ctx context.Context) error
	SetAsOf(ts hlc.Timestamp)
	SetWindow(from, until hlc.Timestamp)
	SetLockTimeout(time.Duration)
	IsTemporary(key []byte) bool
}

// NoControl is the Control of a reader that has a fixed timestamp, takes no locks and never commits.
type NoControl struct{}

// The methods of Control. Such a reader belongs to no session, so it counts the keys of all temporary tables as its own.

func (NoControl) Meta() *kv.TxnMeta             { return new(kv.TxnMeta) }
func (NoControl) Isolation() kv.Isolation       { return kv.RepeatableRead }
func (NoControl) KeepsSnapshot() bool           { return true }
func (NoControl) BeforeFirstSnapshot() bool     { return false }
func (NoControl) Advance(context.Context) error { return nil }
func (NoControl) SetAsOf(hlc.Timestamp)         {}
func (NoControl) SetWindow(_, _ hlc.Timestamp)  {}
func (NoControl) SetLockTimeout(time.Duration)  {}
func (NoControl) IsTemporary([]byte) bool       { return true }

// ControlOf returns txn.Control, or NoControl if txn is nil.
func ControlOf(txn Txn) Control {
	if txn == nil {
		return NoControl{}
	}
	return txn.Control()
}

// ChangeScanner is a Txn that can read the history of keys.
type ChangeScanner interface {
	// ScanChanges is like ScanPage, but returns only the keys that have changed after since, in the format of kv.ScanChanges.
	ScanChanges(ctx context.Context, start, end []byte, since hlc.Timestamp, dst *kv.Rows) (resume []byte, err error)
}

// DB is the part of the transactional store that the catalog and schema changes need in addition to the user's transaction.
type DB interface {
	// Run executes fn in a new transaction and commits it. After a conflict it runs fn again.
	Run(ctx context.Context, fn func(context.Context, Txn) error) error
	// Increment adds to a counter outside of transactions and returns the sum. If ahead is not 0, one write reserves this many
	// numbers. The counter may skip reserved numbers if a node dies. The stored counter covers the sum from since on. With
	// backdate, since is as early as the readers of the counter permit.
	Increment(ctx context.Context, key []byte, by, ahead int64, backdate bool) (sum int64, since hlc.Timestamp, err error)
	// Send executes a batch outside of transactions. It is used for bulk writes to spans that nobody else can access, and to
	// delete the data of dropped objects.
	Send(ctx context.Context, b *kv.Batch) error
	// Now returns the node's clock.
	Now() hlc.Timestamp
}

// GetEach implements Txn.GetMany with Txn.Get, for stores that need no round trips.
func GetEach(ctx context.Context, txn Txn, keys [][]byte, lock kv.LockStrength, fn func(i int, value []byte) error) error {
	for i, key := range keys {
		value, _, err := txn.Get(ctx, key, lock)
		if err == nil {
			err = fn(i, value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ScanAll reads all pairs of span.
func ScanAll(ctx context.Context, txn Txn, span keys.Span, fn func(key, value []byte) error) error {
	var rows kv.Rows
	start := []byte(span.Start)
	for start != nil {
		rows.Reset()
		resume, err := txn.ScanPage(ctx, start, span.End, 0, &rows)
		if err != nil {
			return err
		}
		for key, value := range rows.Pairs {
			if err := fn(key, value); err != nil {
				return err
			}
		}
		start = resume
	}
	return nil
}

// ScanChanges calls fn for the keys of span that have changed after since. value is nil for a deleted key. The error is a
// *kv.BeforeGCError if this part of the history no longer exists.
func ScanChanges(ctx context.Context, txn ChangeScanner, span keys.Span, since hlc.Timestamp, fn func(key, value []byte) error) error {
	var rows kv.Rows
	for start := []byte(span.Start); start != nil; {
		rows.Reset()
		resume, err := txn.ScanChanges(ctx, start, span.End, since, &rows)
		if err != nil {
			return err
		}
		for key, stored := range rows.Pairs {
			value, flags, ok := kv.SplitHistory(stored)
			if !ok {
				return fmt.Errorf("catalog: malformed change of key %x", key)
			}
			if flags&kv.HistoryDeleted != 0 {
				value = nil
			}
			if err := fn(key, value); err != nil {
				return err
			}
		}
		start = resume
	}
	return nil
}
