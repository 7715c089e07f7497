package exec

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// baselineTxn is a transaction whose reads do not see the writes of the running statement.
type baselineTxn struct {
	Txn
	baseline txn.Baseline
}

// txn returns the transaction as the statement's queries see it. Nothing else uses it until the next page is read ahead.
func (r *run) txn() Txn {
	t := r.withWrites()
	if r.baseline != nil {
		t = baselineTxn{t, r.baseline}
	}
	if r.cache != nil {
		r.cache.Txn = t
		return r.cache
	}
	return t
}

// withWrites is like txn, but its reads see all writes. The checks of keys and constraints must use it.
func (r *run) withWrites() Txn {
	r.awaitPage()
	return r.c.Txn
}

// setBaseline hides the following writes from the statement, and from its stable functions, until end is called.
func (r *run) setBaseline() (end func()) {
	r.baseline = r.withWrites().Baseline()
	r.c.baseline = r.baseline
	return func() {
		r.baseline.Close()
		r.baseline, r.c.baseline, r.writes.written = nil, nil, nil
	}
}

// changedSinceBind reports whether the transaction has changed a row since the query was bound. As in PostgreSQL, a query that locks
// rows skips such a row, because it can neither see the new version nor lock the old one.
func (r *run) changedSinceBind(key []byte) bool {
	return r.c.AtBind != nil && r.c.AtBind.Changed(key)
}

// mayHideWrite reports whether the transaction may have a newer write of a key than the one that the statement reads.
func (r *run) mayHideWrite(key []byte) bool {
	return r.baseline != nil && (r.baseline != r.c.AtBind || r.baseline.Spilled() || r.baseline.Changed(key))
}

// ShowWrites lets the following executions see all writes, until restore is called. A volatile function calls it, because the stable
// functions that it calls must see its writes.
func (e *Env) ShowWrites() (restore func()) {
	outer := e.baseline
	e.baseline = nil
	return func() { e.baseline = outer }
}

// HidesWrites reports whether the running statement hides writes from its stable functions.
func (e *Env) HidesWrites() bool { return e.baseline != nil }

func (t baselineTxn) Get(ctx context.Context, key []byte, lock txn.Locking) ([]byte, bool, error) {
	defer t.baseline.Enter()()
	return t.Txn.Get(ctx, key, lock)
}

// GetMany leaves the baseline while it calls f, because f may evaluate a function that writes.
func (t baselineTxn) GetMany(ctx context.Context, ks [][]byte, lock txn.Locking, f func(int, []byte, hlc.Timestamp) error) error {
	leave := t.baseline.Enter()
	defer func() { leave() }()
	return t.Txn.GetMany(ctx, ks, lock, func(i int, value []byte, ts hlc.Timestamp) error {
		leave()
		defer func() { leave = t.baseline.Enter() }()
		return f(i, value, ts)
	})
}

func (t baselineTxn) TryGetMany(ctx context.Context, reads []txn.Read) (bool, error) {
	defer t.baseline.Enter()()
	return t.Txn.TryGetMany(ctx, reads)
}

func (t baselineTxn) Scan(ctx context.Context, start, end []byte, opt txn.ScanOptions, dst *kv.Rows) ([]byte, error) {
	defer t.baseline.Enter()()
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
