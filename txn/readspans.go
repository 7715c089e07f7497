package txn

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// ScanOptions configures the read of a span.
type ScanOptions struct {
	Reverse bool
	// AnyOrder lets a scan read from several ranges at the same time, so the rows may not be in key order. It cannot be combined with the
	// options Reverse, MaxRows or Lock.
	AnyOrder bool
	// MaxRows and MaxBytes limit the size of one page of a scan. Without any limit, DefaultPageBytes applies.
	//
	// The limits are not exact if the scan locks, or if the transaction has written keys in the span. A page can then have more or fewer
	// rows, or none, although the scan is not finished. MaxRows applies separately to the rows from the ranges and to those from the write
	// buffer.
	MaxRows  int64
	MaxBytes int64
	Lock     Locking
	// AcceptMoved is a callback that decides what a locking scan does with a row whose primary key another transaction has changed
	// (moved.go). It gets the new key. If it returns true, the scan returns the row at its old position, but with the new key. If it
	// returns false or is nil, the row counts as deleted.
	AcceptMoved func(key []byte) bool
	// Since makes the scan skip the rows that were committed at or before this timestamp.
	Since hlc.Timestamp
	// Changes makes the scan also return the keys that were deleted after the timestamp ScanOptions.Since (kv.ScanChanges). The transaction
	// must have no buffered writes in the span.
	Changes bool
	// Filter is pushed down to the leaseholder, which applies it to the scanned rows. It is not used in a locking scan, or where the
	// transaction's own writes must be merged with the rows. So the caller must also accept rows to which the filter was not applied.
	Filter kv.RowFilter
}

// DefaultPageBytes is the default size of a page of a scan.
const DefaultPageBytes = 4 << 20

// lockedPageBytes is the default page size of a locking scan. It is smaller than that of other scans, so that a statement can be cancelled
// promptly. A cancelled statement waits for its current page, and locking makes each row take several times as long.
const lockedPageBytes = 512 << 10

// Page is one scan in a call of ReadSpans. The caller fills in the span to read, and ReadSpans adds the result: the first rows of the span,
// up to the limits in ScanOptions, and the key at which to continue.
type Page struct {
	keys.Span
	ScanOptions
	// Keys, if set, lists the only keys of the span to read. They must ascend strictly, and MaxBytes must be positive. Such a read has the
	// same isolation as ReadKeys without locks, but its requests and results are smaller.
	Keys [][]byte
	// Rows receives the rows that are read. They include the transaction's own writes, which have the timestamp zero. In one call of
	// ReadSpans, either all pages share one buffer, or each has its own.
	Rows *kv.Rows

	// ReadSpans sets the following fields. Count is the number of rows that it has appended.
	Count int
	// Resume is the key at which the scan must continue, or nil if the scan has reached the end of the span. It is the start key of the
	// next page, or the end key of the next page in a reverse scan. An unordered scan (ScanOptions.AnyOrder) may also leave unread parts
	// before this key, which Page.Rest lists. Both fields are valid until the transaction's next read or write.
	Resume []byte
	Rest   []keys.Span

	own ownWrites
}

// Done reports whether the page has all rows of its span, or MaxRows of them.
func (p *Page) Done() bool { return p.Resume == nil || p.MaxRows > 0 && int64(p.Count) >= p.MaxRows }

// ownWrites says how a scan combines the rows from the ranges with the transaction's buffered writes in its span.
type ownWrites uint8

const (
	noWrites ownWrites = iota
	// mergeWrites merges the transaction's buffered writes with the rows from the ranges. The scan's filter cannot be pushed down to the
	// leaseholder then.
	mergeWrites
	// onlyWrites means that the scan first returns just the transaction's buffered writes in its span, without a request. Later calls read
	// the gaps between the written keys. These gaps need no merge with the buffer, so the leaseholder can apply the scan's filter to them.
	onlyWrites
	// temporaryKeys reads the page from the session's temporary tables (Options.Temporary), without a request.
	temporaryKeys
)

// onlyWritesMax applies to an unordered scan with a pushed-down filter, if the transaction has buffered writes in the scanned span. The
// leaseholder cannot filter rows that must still be merged with such writes. If there are at most onlyWritesMax writes, the scan splits its
// span at the written keys, so that the leaseholder can filter the parts in between (onlyWrites). If there are more, the scan fetches all
// rows unfiltered.
const onlyWritesMax = 32

// SpanOptions configures ReadSpans.
type SpanOptions struct {
	// MaxBytes, if not 0, limits the total size of the rows that the ranges return for all scans of a ReadSpans call. The ranges are then
	// asked one after the other, so the scans should be in key order. Once the limit is reached, the remaining scans return no rows, and
	// report their start as the key at which to continue.
	MaxBytes int64
	// InOrder makes ReadSpans stop after the first scan that has not reached the end of its span (Page.Done). So the rows of all results,
	// one after the other, have no gaps. The call may also stop earlier.
	InOrder bool
}

// These constants limit the memory that a Txn keeps for reuse. ReadSpans needs a temporary row buffer for each span except the first.
// partKept is the largest capacity, in bytes, of a buffer that is kept for the next call. partsKept is the largest number of buffers that a
// closed, pooled Txn keeps. If it has more, it drops all of them.
const (
	partKept  = 4 << 10
	partsKept = 256
)

// ReadSpans reads a page of rows from each of several spans, in one round trip and at the same timestamp. A page that locks its rows must
// be the only page of the call.
//
// It returns the number of pages that have results. With opt.InOrder, these may be only the first few pages, but at least one. Otherwise
// all pages have results.
func (t *Txn) ReadSpans(ctx context.Context, at Snapshot, pages []Page, opt SpanOptions) (n int, err error) {
	if t.status != statusOpen {
		return 0, ErrFinished
	}
	if len(pages) == 0 {
		return 0, nil
	}
	for i := 0; i < len(pages) && len(t.locks.dependencies) > 0; i++ {
		if t.locks.hasDependencyNear(pages[i].Start) {
			if err := t.confirm(ctx); err != nil {
				return 0, err
			}
		}
	}
	r := t.reading(at)
	pages = r.findWrites(pages, opt)
	before, seq := *pages[0].Rows, t.meta.Seq
	b, err := r.requestPages(pages, opt)
	if err == nil && len(b.Ops) > 0 {
		err = r.send(ctx, b)
	}
	if err != nil {
		return 0, err
	}
	reads := r.sortedReads(max(len(pages), len(pages[0].Keys)))
	temporary := kv.NewReadBudget(0, opt.MaxBytes)
	for ops, more := b.Ops, true; n < len(pages) && more; n++ {
		p := &pages[n]
		if p.own == temporaryKeys {
			op, had := new(kv.Op), p.Rows.Count
			p.describe(op, opt)
			if err := r.readTemporary(ctx, &temporary, op); err != nil {
				return 0, err
			}
			p.Count, p.Resume, p.Rest = p.Rows.Count-had, op.Resume, nil
			more = !opt.InOrder || p.Done()
			continue
		}
		if p.own == onlyWrites {
			r.takeWrites(p)
			continue
		}
		op, had := &ops[0], kv.Rows{}
		if ops = ops[1:]; n == 0 && op.Rows == p.Rows {
			had = before
		}
		p.Count, p.Resume, p.Rest = op.Rows.Count-had.Count, op.Resume, op.Rest
		if op.Lock != kv.LockNone {
			invariant.Check(len(pages) == 1, "a locking page can move the snapshot past the other pages")
			if r.presentOnly(p.Lock) && op.TS > r.timestamp() {
				return 1, r.lockRowsOfSnapshot(ctx, p, op, had, before, seq)
			}
			if err := r.noteLockedPage(ctx, p, op, len(had.Buf)); err != nil {
				return 0, err
			}
		} else {
			reads.addPage(p)
		}
		if op.Rows != p.Rows {
			r.takeRows(p, op.Rows)
		}
		full := opt.MaxBytes > 0 && p.own == mergeWrites && int64(len(p.Rows.Buf)-len(before.Buf)) >= opt.MaxBytes
		more = !opt.InOrder || p.Done() && !full
	}
	reads.flush()
	for i := 1; i < len(pages); i++ {
		if part := &t.scratch.parts[i]; cap(part.Buf) > partKept {
			part.Buf = nil
		}
	}
	return n, nil
}

// findWrites prepares the scans of a ReadSpans call. For each requested span, it looks for buffered writes of the transaction, and chooses
// how to combine them with the stored rows (Page.own). It returns the scans to send now. With opt.InOrder, it omits those after a scan that
// will probably be incomplete, because their results would be thrown away.
func (r *reading) findWrites(pages []Page, opt SpanOptions) []Page {
	for i := range pages {
		p := &pages[i]
		if r.t.IsTemporary(p.Start) {
			p.own = temporaryKeys
			continue
		}
		first, written := r.buf.first(p.Start, p.End)
		if p.own = noWrites; !written {
			continue
		}
		if p.own = mergeWrites; p.AnyOrder {
			n := 0
			r.buf.ascend(p.Start, p.End, func(bufferedWrite) bool { n++; return n <= onlyWritesMax })
			if n <= onlyWritesMax {
				p.own = onlyWrites
			}
		}
		if opt.InOrder && p.MaxRows > 0 && first.value == nil {
			return pages[:i+1] // the deletion probably leaves the page short of MaxRows
		}
	}
	return pages
}

// requestPages returns a batch with an operation for each page that needs one.
func (r *reading) requestPages(pages []Page, opt SpanOptions) (*kv.Batch, error) {
	t := r.t
	b, n := t.newBatch(len(pages)), 0
	b.Wait, b.MaxBytes = pages[0].Lock.Wait, opt.MaxBytes
	if len(t.scratch.parts) < len(pages) {
		t.scratch.parts = make([]kv.Rows, len(pages))
	}
	for i := range pages {
		p := &pages[i]
		if p.own == onlyWrites || p.own == temporaryKeys {
			continue
		}
		op := &b.Ops[n]
		n++
		p.describe(op, opt)
		if p.own == mergeWrites || i > 0 && (p.Rows == pages[0].Rows || p.Rows.Count > 0) {
			op.Rows = &t.scratch.parts[i]
			op.Rows.Reset()
		}
		if err := t.prepareLock(op, p.Lock); err != nil {
			return nil, err
		}
	}
	b.Ops = b.Ops[:n]
	return b, nil
}

// describe makes op the scan for the page.
func (p *Page) describe(op *kv.Op, opt SpanOptions) {
	op.Kind, op.Key, op.EndKey, op.Reverse, op.Rows = kv.OpScan, p.Start, p.End, p.Reverse, p.Rows
	op.MaxRows, op.MaxBytes, op.RefreshFrom, op.KeyList = p.MaxRows, p.MaxBytes, p.Since, p.Keys
	if p.MaxRows == 0 && p.MaxBytes == 0 && opt.MaxBytes == 0 {
		op.MaxBytes = DefaultPageBytes
	}
	if p.Keys != nil {
		op.Mode = kv.ScanKeys
	} else if p.Changes {
		op.Mode = kv.ScanChanges
	}
	if p.Lock.Strength != kv.LockNone {
		op.MaxBytes = min(op.MaxBytes, lockedPageBytes)
	} else if p.own != mergeWrites {
		op.Filter, op.AnyOrder = p.Filter, p.AnyOrder
	}
}

// covered returns the part of the page's span that the scan has read. This part ends at the resume key (Page.Resume), or begins there in a
// reverse scan.
func (p *Page) covered() keys.Span {
	switch {
	case p.Resume == nil:
		return p.Span
	case p.Reverse:
		return keys.Span{Start: p.Resume, End: p.End}
	}
	return keys.Span{Start: p.Start, End: p.Resume}
}

// coveredKeys returns the elements of p.Keys that the scan has read, which are those before Resume.
func (p *Page) coveredKeys() [][]byte {
	if p.Resume == nil {
		return p.Keys
	}
	n, _ := slices.BinarySearchFunc(p.Keys, p.Resume, bytes.Compare)
	return p.Keys[:n]
}

// addPage adds to the read set the part of a span that the scan p has really read. If the scan has stopped at a limit, the rest of its span
// is left out.
func (r *sortedReads) addPage(p *Page) {
	if p.Keys != nil {
		for _, key := range p.coveredKeys() {
			r.add(keys.Span{Start: key})
		}
		return
	}
	left := p.covered()
	for _, unread := range p.Rest {
		if bytes.Compare(left.Start, unread.Start) < 0 {
			r.add(keys.Span{Start: left.Start, End: unread.Start})
		}
		left.Start = unread.End
	}
	if bytes.Compare(left.Start, left.End) < 0 {
		r.add(left)
	}
}

// noteLockedPage records the results of one page of a locking scan. It adds the rows to the transaction's list of locks, and updates the
// read set. The page's rows begin at the given offset in op.Rows.
//
// If the scan has met a version above the snapshot, noteLockedPage moves the snapshot or fails, as the isolation level requires (catchUp).
// That version may be the tombstone of a deleted row.
func (r *reading) noteLockedPage(ctx context.Context, p *Page, op *kv.Op, offset int) error {
	t, skips := r.t, p.Lock.Wait == kv.WaitSkipLocked
	newest, sent, first := op.TS, r.timestamp(), len(t.locks.keys)
	for key, _, ts, next, ok := op.Rows.Next(offset); ok; key, _, ts, next, ok = op.Rows.Next(next) {
		t.noteLock(key, ts, op)
		newest = max(newest, ts)
	}
	// Find out whether the locks keep the result of this scan from changing. Usually they do not, because the scan locks only rows, and
	// other transactions can insert new rows between them. A scan with SKIP LOCKED is the exception: only the returned rows count as read,
	// so their locks protect the whole result.
	protected := skips && preventsWrites(op.Lock)
	if err := r.catchUp(ctx, newest, op.Key, protected); err != nil {
		return err
	}
	if skips {
		for _, l := range t.locks.keys[first:] {
			if protected {
				r.noteLockedVersion(l.Key, sent, l.ReadTS)
			}
			r.noteRead(l.Key, nil)
		}
		return r.verifyIfUnguarded(ctx, sent, op.Until)
	}
	read := p.covered()
	r.noteRead(read.Start, read.End)
	return nil
}

// lockRowsOfSnapshot corrects a locking scan whose span has changed since the snapshot. The scan has locked and returned the rows that are
// in the span now. But the statement must get the rows that were there in its snapshot, each in its newest version, even if it has another
// key by now. So lockRowsOfSnapshot scans the snapshot, locks these rows, and unlocks the others.
//
// The last three parameters save the state from before the first scan, so that its results can be undone. They are the values of op.Rows
// and p.Rows, and the transaction's sequence number.
func (r *reading) lockRowsOfSnapshot(ctx context.Context, p *Page, op *kv.Op, had, before kv.Rows, seq uint32) error {
	t, view := r.t, r.t.At(r.at)
	surplus := map[string]bool{}
	for key, _, ts, next, ok := op.Rows.Next(len(had.Buf)); ok; key, _, ts, next, ok = op.Rows.Next(next) {
		t.noteLock(key, ts, op)
		surplus[string(key)] = true
	}
	t.db.cfg.Clock.Update(op.TS)
	p.Resume = bytes.Clone(p.Resume)
	var seen kv.Rows
	span := p.covered()
	resume, err := view.Scan(ctx, span.Start, span.End, ScanOptions{Reverse: p.Reverse, MaxRows: p.MaxRows, MaxBytes: p.MaxBytes}, &seen)
	if err != nil {
		return err
	}
	if resume != nil {
		p.Resume = bytes.Clone(resume)
	}
	ks := make([][]byte, 0, seen.Count)
	for key := range seen.Pairs {
		ks = append(ks, key)
	}
	lock := p.Lock
	lock.Present, lock.Since = false, r.timestamp()
	p.Rows.Buf, p.Rows.Count = p.Rows.Buf[:len(before.Buf)], before.Count
	err = view.GetFollowing(ctx, ks, lock, p.AcceptMoved, func(i int, value []byte, ts hlc.Timestamp) error {
		if value != nil {
			p.Rows.Append(ks[i], value, ts)
			delete(surplus, string(ks[i]))
		}
		return nil
	})
	if p.Count = p.Rows.Count - before.Count; err != nil {
		return err
	}
	ks = ks[:0]
	for key := range surplus {
		ks = append(ks, []byte(key))
	}
	return t.unlockKeysSince(ctx, ks, seq)
}

// takeRows appends the rows that the ranges have returned to the page, merged with the transaction's buffered writes.
func (r *reading) takeRows(p *Page, stored *kv.Rows) {
	before := p.Rows.Count
	switch read := p.covered(); {
	case p.own == noWrites:
		p.Rows.Buf, p.Rows.Count = append(p.Rows.Buf, stored.Buf...), before+stored.Count
	case p.Keys != nil:
		if n := r.buf.mergeKeys(p.Rows, stored, p.coveredKeys(), p.MaxBytes); n < len(p.Keys) {
			p.Resume = p.Keys[n]
		}
	default:
		if early := r.buf.mergeSpan(p.Rows, stored, read.Start, read.End, p.Reverse, p.MaxRows); early != nil {
			p.Resume = early
		}
	}
	p.Count = p.Rows.Count - before
}

// takeWrites answers the scan p with only the transaction's buffered writes in its span, without asking any range (onlyWrites). It reports
// the gaps between these keys as still to be read, in p.Rest and p.Resume.
func (r *reading) takeWrites(p *Page) {
	p.Count, p.Resume, p.Rest = 0, p.Start, nil
	r.buf.ascend(p.Start, p.End, func(w bufferedWrite) bool {
		if bytes.Compare(p.Resume, w.key) < 0 {
			p.Rest = append(p.Rest, keys.Span{Start: p.Resume, End: w.key})
		}
		if p.Resume = keys.Next(w.key); w.value != nil {
			p.Rows.Append(w.key, w.value, 0)
			p.Count++
		}
		return true
	})
	if bytes.Compare(p.Resume, p.End) >= 0 {
		p.Resume = nil
	}
}
