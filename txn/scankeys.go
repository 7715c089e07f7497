package txn

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// ScanKeys appends the rows with the keys ks to dst, including the transaction's own writes. ks must ascend strictly and must not
// be empty. done is the number of keys that ScanKeys has read, at least one. It may stop early if a range has returned about maxBytes,
// which must be positive.
//
// ScanKeys has the same isolation as GetMany without locks, but its requests and results are smaller. filter may be nil; see
// ScanOptions.Filter.
func (t *Txn) ScanKeys(ctx context.Context, ks [][]byte, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) (done int, err error) {
	if t.status != statusOpen {
		return 0, ErrFinished
	}
	b := t.newBatch(1)
	op := &b.Ops[0]
	op.Kind, op.Mode, op.Key, op.EndKey, op.KeyList = kv.OpScan, kv.ScanKeys, ks[0], keys.Next(ks[len(ks)-1]), ks
	op.Rows, op.Filter, op.MaxBytes = dst, filter, maxBytes
	overlay := t.buf.anyOf(ks)
	if overlay {
		t.scratch.rows.Reset()
		op.Rows, op.Filter = &t.scratch.rows, nil
	}
	if err := t.send(ctx, b); err != nil {
		return 0, err
	}
	done = len(ks)
	if op.Resume != nil {
		done, _ = slices.BinarySearchFunc(ks, op.Resume, bytes.Compare)
	}
	if overlay {
		done = t.buf.mergeKeys(dst, &t.scratch.rows, ks[:done], maxBytes)
	}
	reads := t.sortedReads(done)
	for _, key := range ks[:done] {
		reads.add(keys.Span{Start: key})
	}
	reads.flush()
	return done, nil
}
