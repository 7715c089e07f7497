package catalog

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// PastTxn is a Txn that reads committed data at one timestamp, without locks. It cannot write.
type PastTxn struct {
	Sender kv.Sender
	At     hlc.Timestamp
}

// pastPageBytes is the approximate size of a page of PastTxn.ScanPage.
const pastPageBytes = 1 << 20

var errPast = sqlstate.New(sqlstate.ReadOnlySQLTransaction, "cannot write to the past")

// Get implements Txn.
func (t PastTxn) Get(ctx context.Context, key []byte, _ kv.LockStrength) ([]byte, bool, error) {
	b := kv.Batch{ReadTS: t.At, Ops: []kv.Op{{Kind: kv.OpGet, Key: key}}}
	err := t.Sender.Send(ctx, &b)
	return b.Ops[0].Value, b.Ops[0].Found, err
}

// GetMany implements Txn.
func (t PastTxn) GetMany(ctx context.Context, keys [][]byte, _ kv.LockStrength, fn func(int, []byte) error) error {
	b := kv.Batch{ReadTS: t.At, Ops: make([]kv.Op, len(keys))}
	for i, key := range keys {
		b.Ops[i] = kv.Op{Kind: kv.OpGet, Key: key}
	}
	err := t.Sender.Send(ctx, &b)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = fn(i, b.Ops[i].Value)
	}
	return err
}

// ScanPage implements Txn.
func (t PastTxn) ScanPage(ctx context.Context, start, end []byte, maxRows int64, dst *kv.Rows) ([]byte, error) {
	b := kv.Batch{ReadTS: t.At, Ops: []kv.Op{{Kind: kv.OpScan, Key: start, EndKey: end, MaxRows: maxRows, Rows: dst}}}
	if maxRows == 0 {
		b.Ops[0].MaxBytes = pastPageBytes
	}
	err := t.Sender.Send(ctx, &b)
	return slices.Clone(b.Ops[0].Resume), err
}

// ScanChanges implements ChangeScanner.
func (t PastTxn) ScanChanges(ctx context.Context, start, end []byte, since hlc.Timestamp, dst *kv.Rows) ([]byte, error) {
	op := kv.Op{Kind: kv.OpScan, Key: start, EndKey: end, Mode: kv.ScanChanges, RefreshFrom: since, MaxBytes: pastPageBytes, Rows: dst}
	b := kv.Batch{ReadTS: t.At, Ops: []kv.Op{op}}
	err := t.Sender.Send(ctx, &b)
	return slices.Clone(b.Ops[0].Resume), err
}

// Put implements Txn. It always fails.
func (PastTxn) Put(context.Context, []byte, []byte) error { return errPast }

// Delete implements Txn. It always fails.
func (PastTxn) Delete(context.Context, []byte) error { return errPast }

// ReadTimestamp implements Txn.
func (t PastTxn) ReadTimestamp() hlc.Timestamp { return t.At }

// CommitNotBefore implements Txn. A PastTxn does not commit.
func (PastTxn) CommitNotBefore(hlc.Timestamp) {}

// AtSnapshot implements Txn.
func (t PastTxn) AtSnapshot() Txn { return t }

// Control implements Txn.
func (PastTxn) Control() Control { return NoControl{} }
