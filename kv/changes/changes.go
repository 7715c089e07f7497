// Package changes reads what was committed between two timestamps. Incremental backups, logical replication and change feeds build on
// it.
//
// A separate log of changes would cost each writer, even while nobody reads it. But MVCC already keeps the old versions, until
// garbage collection removes them. So a reader asks for the versions in one interval after the other: (100, 110], then (110, 120],
// and so on. It keeps garbage collection away from the versions that it still needs (liveness.Protect). A reader can continue on any
// node, and needs only its last timestamp for this.
//
// # Why an interval is final
//
// After a reader has read up to T, no commit may appear at or below T. A read of the history up to T is an ordinary read at T, which
// ensures this. It waits for the writes in progress, and the timestamp cache moves later writes above T (package kv/tscache). If the
// read meets an intent at or below T, there are two cases. Either the intent's transaction has committed, and the intent counts as a
// version. Or the read pushes the transaction, which must then commit above T.
//
// If a reader of changes pushes a SERIALIZABLE transaction to a later timestamp, that transaction must verify its own reads, and fails if
// they have changed. The reader avoids most such failures if it stays a little behind the present. A prepared SERIALIZABLE transaction
// whose reads have changed cannot be pushed, so the reader waits until that transaction commits or aborts.
//
// # Waiting
//
// A reader that has caught up does not poll. It waits at the leaseholders of its spans until one of them has a commit (Await).
//
// # Cost
//
// The reader need not scan all keys. For the last seconds, the leaseholder has a list of the changed keys (kv/replica/writelist.go).
// For earlier times, the engine skips the blocks that have no version in the interval (storage.TimeFilter).
package changes

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// pageBytes is the approximate size of the result of one request. Writers of the span wait while a leaseholder reads a page.
const pageBytes = 1 << 20

// Change is a version of a key, or a range tombstone.
type Change struct {
	Key keys.Key
	// EndKey is set for a range tombstone. It deletes the versions in [Key, EndKey) at or below TS. One tombstone may arrive in
	// several adjacent pieces.
	EndKey keys.Key
	TS     hlc.Timestamp
	// Value is nil if Deleted is set.
	Value   []byte
	Deleted bool
	// Previous is the value that the key had just before TS. It is nil if the key had no value then, or if the change is a range tombstone.
	Previous []byte
}

// Read calls fn for each change in span with a timestamp in (after, upTo]. The changes are in the order of their Key. The versions of one
// key are in the order of their timestamps, and follow the range tombstones with the same Key. The slices of a Change are valid only during
// the call.
//
// The end of the interval (upTo) must not be in the future. If the start of the interval is below the GC threshold, Read returns a
// *kv.BeforeGCError.
func Read(ctx context.Context, sender kv.Sender, span keys.Span, after, upTo hlc.Timestamp, fn func(Change) error) error {
	if after >= upTo {
		return nil
	}
	r := reader{sender: sender, upTo: upTo, fn: fn}
	for start := span.Start; start != nil && bytes.Compare(start, span.End) < 0; {
		resume, err := r.readPage(ctx, keys.Span{Start: start, End: span.End}, after, true)
		if err != nil {
			return err
		}
		start = resume
		if r.partial(resume) {
			start = keys.Next(resume)
			if err := r.finishKey(ctx, resume); err != nil {
				return err
			}
		}
	}
	return nil
}

// AwaitPrepared waits until no prepared transaction (PREPARE TRANSACTION) can still commit in span at or below ts. An ordinary read of
// system rows does not wait for such transactions, so it would miss their writes. The timestamp ts must be neither in the future nor below
// the GC threshold.
func AwaitPrepared(ctx context.Context, sender kv.Sender, span keys.Span, ts hlc.Timestamp) error {
	return Read(ctx, sender, span, ts.Prev(), ts, func(Change) error { return nil })
}

// These constants limit the function Await, which waits for a commit by sending a long-running request to each range. Each request occupies
// a slot on a connection that SQL statements also need, so Await sends at most watchesMax of them. If there are more ranges than that,
// Await misses the commits in the remaining ones. So it then returns after partialWait at the latest, and the caller polls for changes.
const watchesMax, partialWait = 128, 500 * time.Millisecond

// Await waits until a transaction commits a write in one of the spans, above the given timestamp. It returns a timestamp up to which the
// caller should read the changes, or 0 after the timeout. Its second result is the number of parts into which range boundaries divide the
// spans.
//
// The wait can end without a commit, and can miss a commit (kv.OpWatch). So the caller must also read after the timeout.
func Await(ctx context.Context, sender kv.Sender, spans []keys.Span, after hlc.Timestamp, timeout time.Duration) (ts hlc.Timestamp, parts int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var first sync.Once
	finish := func(at hlc.Timestamp, failure error) {
		first.Do(func() { ts, err = at, failure })
		cancel()
	}
	var wg sync.WaitGroup
	var count atomic.Int64
	count.Store(int64(len(spans)))
	var watch func(keys.Span)
	watch = func(span keys.Span) {
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpWatch, Key: span.Start, EndKey: span.End, RefreshFrom: after}}}
		err := sender.Send(ctx, &b)
		if cross, ok := errors.AsType[*kv.CrossRangeError](err); ok && cross.Within != nil && cross.Within.Contains(span.Start) {
			wg.Go(func() {
				if count.Add(1) > watchesMax {
					finish(0, kv.Sleep(ctx, partialWait))
					return
				}
				watch(keys.Span{Start: cross.Within.End, End: span.End})
			})
			watch(keys.Span{Start: span.Start, End: cross.Within.End})
			return
		}
		finish(b.Ops[0].TS, err)
	}
	for _, span := range spans {
		wg.Go(func() { watch(span) })
	}
	finish(0, kv.Sleep(ctx, timeout))
	wg.Wait()
	return ts, int(count.Load()), err
}

// Impatient is a kv.Sender that sets a lock timeout on each batch. A batch that waits longer than Wait for another transaction fails with a
// *kv.LockNotAvailableError. This error contains the first key that blocked the batch.
type Impatient struct {
	Sender kv.Sender
	Wait   time.Duration
}

// Send implements kv.Sender.
func (s Impatient) Send(ctx context.Context, b *kv.Batch) error {
	b.LockTimeoutMicros = s.Wait.Microseconds()
	return s.Sender.Send(ctx, b)
}

// reader is the state of one call of Read.
type reader struct {
	sender kv.Sender
	upTo   hlc.Timestamp
	fn     func(Change) error
	rows   kv.Rows
	// lastKey and lastTS are the key and timestamp of the last version in the page that was read most recently.
	lastKey keys.Key
	lastTS  hlc.Timestamp
}

// partial reports whether the latest page ended between two versions of one key. The parameter resume is the resume key of that page.
func (r *reader) partial(resume keys.Key) bool {
	return resume != nil && bytes.Equal(resume, r.lastKey)
}

// finishKey reads the remaining versions of the last key of a page.
func (r *reader) finishKey(ctx context.Context, key keys.Key) error {
	for {
		resume, err := r.readPage(ctx, keys.Span{Start: key, End: keys.Next(key)}, r.lastTS, false)
		if err != nil || !r.partial(resume) {
			return err
		}
	}
}

var errMalformed = errors.New("changes: malformed page")

// readPage reads one page of changes from the start of span, and passes them to r.fn. It omits range tombstones unless the parameter
// tombstones is true. It returns the key at which to resume, or nil at the end of span.
func (r *reader) readPage(ctx context.Context, span keys.Span, after hlc.Timestamp, tombstones bool) (resume keys.Key, err error) {
	r.rows.Reset()
	b := kv.Batch{ReadTS: r.upTo, Ops: []kv.Op{{
		Kind: kv.OpScan, Mode: kv.ScanHistory, Key: span.Start, EndKey: span.End, RefreshFrom: after, MaxBytes: pageBytes, Rows: &r.rows,
	}}}
	if err := r.sender.Send(ctx, &b); err != nil {
		return nil, err
	}
	if err := r.findLast(); err != nil {
		return nil, err
	}
	end := span.End
	if b.Ops[0].Resume != nil {
		resume = keys.Clone(b.Ops[0].Resume)
		end = resume
		if r.partial(resume) {
			end = keys.Next(resume)
		}
	}
	var previous []byte
	for key, value, ts, pos, ok := r.rows.Next(0); ok && err == nil; key, value, ts, pos, ok = r.rows.Next(pos) {
		payload, flags, _ := kv.SplitHistory(value)
		c := Change{Key: key, TS: ts, Deleted: flags&(kv.HistoryDeleted|kv.HistorySpan) != 0}
		switch {
		case flags&kv.HistorySpan != 0:
			c.EndKey = payload
			if bytes.Compare(end, payload) < 0 {
				c.EndKey = end
			}
			if tombstones {
				err = r.fn(c)
			}
		case flags&kv.HistoryBase == 0:
			if !c.Deleted {
				c.Value = payload
			}
			if flags&kv.HistoryReplaces != 0 {
				c.Previous = previous
			}
			err = r.fn(c)
		}
		previous = payload
	}
	return resume, err
}

// findLast validates the page in r.rows, and stores the key and timestamp of its last version in lastKey and lastTS.
func (r *reader) findLast() error {
	r.lastKey = nil
	for key, value, ts, pos, ok := r.rows.Next(0); ok; key, value, ts, pos, ok = r.rows.Next(pos) {
		_, flags, valid := kv.SplitHistory(value)
		if !valid {
			return errMalformed
		}
		if flags&kv.HistorySpan == 0 {
			r.lastKey, r.lastTS = key, ts
		}
	}
	return nil
}
