package txn

import (
	"bytes"
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// FirstPage is the first page of a span, as ScanEach reads it.
type FirstPage struct {
	keys.Span
	// MaxBytes is the size at which the page ends. It must be positive. MaxRows and Reverse are as in ScanOptions.
	MaxBytes, MaxRows int64
	Reverse           bool
	// Wide says that a single row may be much larger than MaxBytes. All pages then share a further limit, so ScanEach may leave some
	// empty, with Resume at their beginning. It asks one range after the other, so the pages should be in key order.
	Wide bool
	// ChangesSince, if not zero, asks for the changes after this timestamp; see ScanOptions.Changes.
	ChangesSince hlc.Timestamp

	// ScanEach appends the rows to Rows, which no other page may share. It sets Resume to the result of Scan.
	Rows   *kv.Rows
	Resume []byte
}

// ScanEach reads the first page of each span, including the transaction's own writes. Unlike in ScanMany, each span has its own
// limit. So the spans need only one round trip, even if they are long or in different ranges. Only a span in which the transaction
// has written needs a request of its own. All other pages are read last, at the snapshot that t has when ScanEach returns.
func (t *Txn) ScanEach(ctx context.Context, pages []FirstPage) (err error) {
	if t.status != statusOpen {
		return ErrFinished
	}
	together := make([]*FirstPage, 0, len(pages))
	for i := range pages {
		p := &pages[i]
		if !t.buf.any(p.Start, p.End) {
			together = append(together, p)
			continue
		}
		opt := ScanOptions{MaxBytes: p.MaxBytes, MaxRows: p.MaxRows, Reverse: p.Reverse, Since: p.ChangesSince, Changes: p.ChangesSince != 0}
		if p.Resume, err = t.Scan(ctx, p.Start, p.End, opt, p.Rows); err != nil {
			return err
		}
		p.Resume = bytes.Clone(p.Resume)
	}
	if len(together) == 0 {
		return nil
	}
	b := t.newBatch(len(together))
	total, wide := int64(DefaultPageBytes), false
	for i, p := range together {
		total, wide = total+p.MaxBytes, wide || p.Wide
		op := &b.Ops[i]
		op.Kind, op.Key, op.EndKey, op.Rows, op.MaxBytes = kv.OpScan, p.Start, p.End, p.Rows, p.MaxBytes
		op.MaxRows, op.Reverse = p.MaxRows, p.Reverse
		if p.ChangesSince != 0 {
			op.Mode, op.RefreshFrom = kv.ScanChanges, p.ChangesSince
		}
	}
	if wide {
		b.MaxBytes = total
	}
	if err := t.send(ctx, b); err != nil {
		return err
	}
	reads := t.sortedReads(len(together))
	for i, p := range together {
		read := p.Span
		p.Resume = bytes.Clone(b.Ops[i].Resume)
		if p.Resume != nil && p.Reverse {
			read.Start = p.Resume
		} else if p.Resume != nil {
			read.End = p.Resume
		}
		if bytes.Compare(read.Start, read.End) < 0 {
			reads.add(read)
		}
	}
	reads.flush()
	return nil
}
