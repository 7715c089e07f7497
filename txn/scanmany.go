package txn

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// ScanMany reuses one buffer for each span. It keeps buffers of at most partKept bytes. A closed Txn keeps at most partsKept
// buffers.
const (
	partKept  = 4 << 10
	partsKept = 256
)

// ManyOptions configures a ScanMany.
type ManyOptions struct {
	// MaxBytes limits the total size of the rows of all spans.
	MaxBytes int64
	// One says that the caller needs only the first row of each span. A span counts as done after that row, even if it has more.
	One bool
}

// ScanMany appends the rows of spans to dst, including the transaction's own writes. It reads one span after the other until it
// has about opt.MaxBytes. It adds the number of rows of spans[i] to counts[i]. done is the number of spans that it has read
// completely, and resume is where to continue in the next one, if it was read in part. One round trip serves many spans, for
// example the index entries for each row of a join.
func (t *Txn) ScanMany(ctx context.Context, spans []keys.Span, opt ManyOptions, dst *kv.Rows, counts []int) (done int, resume []byte, err error) {
	if t.status != statusOpen {
		return 0, nil, ErrFinished
	}
	var rowsEach int64
	if opt.One {
		rowsEach = 1
	}
	n := 0
	for n < len(spans) && !t.buf.any(spans[n].Start, spans[n].End) {
		n++
	}
	if n < 2 { // the transaction has written in the first or the second span, or there is no second one
		if len(spans) == 0 {
			return 0, nil, nil
		}
		before := dst.Count
		resume, err = t.Scan(ctx, spans[0].Start, spans[0].End, ScanOptions{MaxRows: rowsEach, MaxBytes: opt.MaxBytes}, dst)
		counts[0] += dst.Count - before
		if opt.One && dst.Count > before {
			resume = nil
		}
		if resume == nil && err == nil {
			done = 1
		}
		return done, resume, err
	}
	b := t.newBatch(n)
	b.MaxBytes = opt.MaxBytes
	if cap(t.scratch.parts) < n {
		t.scratch.parts = make([]kv.Rows, n)
	}
	parts := t.scratch.parts[:n]
	for i, s := range spans[:n] {
		parts[i].Reset()
		op := &b.Ops[i]
		op.Kind, op.Key, op.EndKey, op.Rows, op.MaxRows = kv.OpScan, s.Start, s.End, &parts[i], rowsEach
	}
	if err := t.send(ctx, b); err != nil {
		return 0, nil, err
	}
	reads := t.sortedReads(n)
	defer reads.flush()
	for i, s := range spans[:n] {
		op := &b.Ops[i]
		dst.Buf = append(dst.Buf, parts[i].Buf...)
		dst.Count += parts[i].Count
		counts[i] += parts[i].Count
		if cap(parts[i].Buf) > partKept {
			parts[i].Buf = nil
		}
		if op.Resume == nil {
			reads.add(s)
			continue
		}
		if string(s.Start) < string(op.Resume) {
			reads.add(keys.Span{Start: s.Start, End: op.Resume})
		}
		if !opt.One || parts[i].Count == 0 {
			return i, keys.Clone(op.Resume), nil
		}
	}
	return n, nil, nil
}
