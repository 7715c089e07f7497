package txn

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// View reads from a transaction (a Reader) at a given snapshot, and offers shorthands for common reads. Its methods only build the
// arguments of ReadKeys and ReadSpans, and contain no transaction logic.
type View struct {
	From Reader
	At   Snapshot
}

// At returns the view of t at a snapshot.
func (t *Txn) At(s Snapshot) View { return View{t, s} }

// Get reads one key at the snapshot of the running query. See View.Get.
func (t *Txn) Get(ctx context.Context, key []byte, lock Locking) (value []byte, ok bool, err error) {
	return View{From: t}.Get(ctx, key, lock)
}

// Scan reads one page of [start, end) at the snapshot of the running query. See View.Scan.
func (t *Txn) Scan(ctx context.Context, start, end []byte, opt ScanOptions, dst *kv.Rows) (resume []byte, err error) {
	return View{From: t}.Scan(ctx, start, end, opt, dst)
}

// lists is a pool of the argument slices for reads through the interface Reader. Arguments of an interface method escape to the heap, so
// each read would otherwise allocate its slice.
type lists[T any] struct{ pool sync.Pool }

var (
	readLists lists[Read]
	pageLists lists[Page]
)

// get returns a list of n zero elements.
func (l *lists[T]) get(n int) *[]T {
	list, ok := l.pool.Get().(*[]T)
	if !ok {
		list = new([]T)
	}
	*list = slices.Grow((*list)[:0], n)[:n]
	return list
}

func (l *lists[T]) put(list *[]T) {
	clear(*list)
	l.pool.Put(list)
}

// Get reads one key. The value is valid until the next call of the transaction.
func (v View) Get(ctx context.Context, key []byte, lock Locking) (value []byte, ok bool, err error) {
	list := readLists.get(1)
	defer readLists.put(list)
	k := &(*list)[0]
	k.Key, k.Lock = key, lock
	if err := v.From.ReadKeys(ctx, v.At, *list, KeyOptions{Borrow: true}); err != nil {
		return nil, false, err
	}
	return k.Value, k.Found, nil
}

// GetMany reads the keys ks, and then calls f with the value and the timestamp of each (Read.Value, Read.TS), until f returns an error. f
// may use the transaction.
//
// GetMany limits its memory to about two answers of DefaultPageBytes. Values that do not fit into the first answer are fetched when f needs
// them, by a second read with the same lock. A row can change between the two reads if its lock is only FOR KEY SHARE, or was lost. The
// second read then treats the change like any locking read that finds a newer version.
func (v View) GetMany(ctx context.Context, ks [][]byte, lock Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	return v.GetFollowing(ctx, ks, lock, nil, f)
}

// GetFollowing is like GetMany, but can follow a row whose primary key another transaction has changed. A callback (the parameter wanted)
// decides this for each new key. If the callback returns true, GetFollowing stores the new key in ks, and passes the row to f. If it
// returns false or is nil, the row counts as deleted.
func (v View) GetFollowing(
	ctx context.Context, ks [][]byte, lock Locking, wanted func(key []byte) bool, f func(i int, value []byte, ts hlc.Timestamp) error,
) error {
	return v.GetEach(ctx, ks, func(int) Locking { return lock }, wanted, f)
}

// GetEach is like GetFollowing, with a separate lock for each key. Either all keys or none must be locked.
func (v View) GetEach(
	ctx context.Context, ks [][]byte, lock func(i int) Locking, wanted func(key []byte) bool, f func(i int, value []byte, ts hlc.Timestamp) error,
) error {
	list := readLists.get(len(ks))
	defer readLists.put(list)
	reads := *list
	for i, key := range ks {
		reads[i].Key, reads[i].Lock = key, lock(i)
	}
	read := func(reads []Read) error { return v.From.ReadKeys(ctx, v.At, reads, KeyOptions{}) }
	err := read(reads)
	for i := 0; i < len(reads) && err == nil; i++ {
		k := &reads[i]
		if k.Withheld != 0 {
			if err := repeatSome(reads[i:], withheldPage(reads[i:]), read); err != nil {
				return err
			}
		}
		if m := k.Moved; m != nil && m.Found && wanted != nil && wanted(m.Key) {
			ks[i], k = m.Key, m
		}
		err = f(i, k.Value, k.TS)
		k.Value = nil // free the memory
	}
	return err
}

// withheldPage chooses the next values to fetch among those that did not fit into an earlier answer (Read.Withheld). It returns the indexes
// of the first such reads, up to a total size of about DefaultPageBytes.
func withheldPage(reads []Read) (positions []int) {
	for i, size := 0, int64(0); i < len(reads) && size < DefaultPageBytes; i++ {
		if n := reads[i].Withheld; n != 0 {
			positions, size = append(positions, i), size+n
		}
	}
	return positions
}

// readPage reads a single page.
func (v View) readPage(ctx context.Context, p *Page) error {
	list := pageLists.get(1)
	defer pageLists.put(list)
	(*list)[0] = *p
	_, err := v.From.ReadSpans(ctx, v.At, *list, SpanOptions{})
	p.Resume = (*list)[0].Resume
	return err
}

// Scan appends one page of the rows in [start, end) to dst. It returns the key at which to continue, or nil at the end (Page.Resume).
// opt.AnyOrder must not be set.
func (v View) Scan(ctx context.Context, start, end []byte, opt ScanOptions, dst *kv.Rows) (resume []byte, err error) {
	p := Page{Start: start, End: end, ScanOptions: opt, Rows: dst}
	err = v.readPage(ctx, &p)
	return p.Resume, err
}

// ScanKeys reads the sorted keys ks without locks, and appends their rows to dst, up to about maxBytes (see Page.Keys). ks must not be
// empty. It returns the number of keys that it has read, which is at least one.
func (v View) ScanKeys(ctx context.Context, ks [][]byte, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) (done int, err error) {
	p := Page{Start: ks[0], End: keys.Next(ks[len(ks)-1]), Keys: ks, Rows: dst}
	p.Filter, p.MaxBytes = filter, maxBytes
	if err := v.readPage(ctx, &p); err != nil {
		return 0, err
	}
	return len(p.coveredKeys()), nil
}

// ScanMany appends the rows of one span after the other to dst, until it has appended about opt.MaxBytes. It adds the number of rows of
// spans[i] to counts[i]. It returns the number of spans that it has read completely. If it has read a part of the next span, it also
// returns the key at which to continue that span.
func (v View) ScanMany(ctx context.Context, spans []keys.Span, opt ScanOptions, dst *kv.Rows, counts []int) (done int, resume []byte, err error) {
	all := SpanOptions{MaxBytes: opt.MaxBytes, InOrder: true}
	opt.MaxBytes = 0
	err = v.readEach(ctx, spans, opt, all, dst, func(p *Page) {
		if counts[done] += p.Count; p.Done() {
			done++
		} else {
			resume = bytes.Clone(p.Resume)
		}
	})
	return done, resume, err
}

// scanAnySpans is the maximum number of spans in one round of ScanAny.
const scanAnySpans = 16

// ScanAny reads a page from each of the first few spans, and appends the rows to dst in no particular order (ScanOptions.AnyOrder). It
// returns the spans that remain to be read. The result may reuse the memory of the parameter spans.
func (v View) ScanAny(ctx context.Context, spans []keys.Span, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) (rest []keys.Span, err error) {
	n, opt := min(len(spans), scanAnySpans), ScanOptions{AnyOrder: true, Filter: filter, MaxBytes: maxBytes}
	err = v.readEach(ctx, spans[:n], opt, SpanOptions{}, dst, func(p *Page) {
		if rest = append(rest, p.Rest...); p.Resume != nil {
			rest = append(rest, keys.Span{Start: p.Resume, End: p.End})
		}
	})
	if rest = cloneSpans(rest); err != nil || len(rest) > n {
		return append(rest, spans[n:]...), err
	}
	copy(spans[n-len(rest):], rest) // the other spans stay in place, because there can be a hundred thousand of them
	return spans[n-len(rest):], nil
}

// readEach reads a page of each span into dst, and calls f for each page that has results.
func (v View) readEach(ctx context.Context, spans []keys.Span, each ScanOptions, all SpanOptions, dst *kv.Rows, f func(*Page)) error {
	list := pageLists.get(len(spans))
	defer pageLists.put(list)
	for i, s := range spans {
		p := &(*list)[i]
		p.Span, p.ScanOptions, p.Rows = s, each, dst
	}
	n, err := v.From.ReadSpans(ctx, v.At, *list, all)
	for i := range n {
		f(&(*list)[i])
	}
	return err
}
