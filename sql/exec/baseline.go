package exec

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// baselineTxn is a transaction whose plain reads do not see the writes of the running statement. Locking reads see all writes,
// because the checks of keys rely on them.
type baselineTxn struct {
	Txn
	baseline *txn.Baseline
}

// enter starts a read with a lock, which may be none.
func (t baselineTxn) enter(lock txn.Locking) (leave func()) {
	if lock.Strength != kv.LockNone {
		return func() {}
	}
	return t.baseline.Enter()
}

func (t baselineTxn) Get(ctx context.Context, key []byte, lock txn.Locking) ([]byte, bool, error) {
	defer t.enter(lock)()
	return t.Txn.Get(ctx, key, lock)
}

// GetMany leaves the baseline while it calls f, because f may evaluate a function that writes.
func (t baselineTxn) GetMany(ctx context.Context, ks [][]byte, lock txn.Locking, f func(int, []byte, hlc.Timestamp) error) error {
	leave := t.enter(lock)
	defer func() { leave() }()
	return t.Txn.GetMany(ctx, ks, lock, func(i int, value []byte, ts hlc.Timestamp) error {
		leave()
		defer func() { leave = t.enter(lock) }()
		return f(i, value, ts)
	})
}

func (t baselineTxn) Scan(ctx context.Context, start, end []byte, opt txn.ScanOptions, dst *kv.Rows) ([]byte, error) {
	defer t.enter(opt.Lock)()
	return t.Txn.Scan(ctx, start, end, opt, dst)
}

func (t baselineTxn) ScanKeys(ctx context.Context, ks [][]byte, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) (int, error) {
	defer t.baseline.Enter()()
	return t.Txn.ScanKeys(ctx, ks, filter, maxBytes, dst)
}

func (t baselineTxn) ScanMany(ctx context.Context, spans []keys.Span, opt txn.ManyOptions, dst *kv.Rows, counts []int) (int, []byte, error) {
	defer t.baseline.Enter()()
	return t.Txn.ScanMany(ctx, spans, opt, dst, counts)
}

func (t baselineTxn) ScanAny(ctx context.Context, spans []keys.Span, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) ([]keys.Span, error) {
	defer t.baseline.Enter()()
	return t.Txn.ScanAny(ctx, spans, filter, maxBytes, dst)
}

func (t baselineTxn) ScanEach(ctx context.Context, pages []txn.FirstPage) error {
	defer t.baseline.Enter()()
	return t.Txn.ScanEach(ctx, pages)
}

// Fork refuses, because a fork would see the present writes.
func (baselineTxn) Fork(_, _ []byte) txn.Reader { return nil }
