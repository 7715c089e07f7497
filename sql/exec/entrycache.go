package exec

import (
	"bytes"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/postings"
	"github.com/spanlite/spanlite/txn"
)

// This file connects an entryList with the node's cache. Package postings explains the model.

const (
	// cachedBytesMin is the size from which a list is cached. A shorter one takes only one or two requests anyway.
	cachedBytesMin = 8 << 10
	// A search stores its updated copy only if it has applied at least renewChanges changes, or if the cached list is at least
	// renewAge old. If each search stored it, the list would often be too new for the snapshots of concurrent searches.
	renewChanges = 32
	renewAge     = 10 * time.Second
	// changesBytesMax limits the changes that a search reads for a cached list. It drops the part of the list beyond them.
	changesBytesMax = 1 << 20
	// The free memory must be at least copiesRoom times the memory of all copies of the statement. Copies are optional, so they must
	// not take the memory that operators need.
	copiesRoom = 8
)

// snapshotTxn is a transaction whose reads other transactions can reuse.
type snapshotTxn interface {
	SharedSnapshot(start, end []byte) (ts hlc.Timestamp, ok bool)
}

// listCopy is a search's copy of a list, from the first entry on.
type listCopy struct {
	postings.List
	// cached means that the list came from the cache. dirty means that the cache should get it.
	cached, dirty bool
}

// sharedSnapshot returns the timestamp of the list's reads. ok is false if the list cannot be exchanged with the cache.
func (l *entryList) sharedSnapshot() (ts hlc.Timestamp, ok bool) {
	t, ok := l.r.txn().(snapshotTxn)
	if !ok || l.r.c.Postings == nil {
		return 0, false
	}
	return t.SharedSnapshot(l.Start, l.End)
}

// reserve accounts for n more bytes of the copy. It returns false if memory is scarce.
func (l *entryList) reserve(n int64) bool {
	r := l.r
	if r.c.Mem.room() < copiesRoom*(r.listCopyBytes+n) || r.c.Mem.Grow(n) != nil {
		return false
	}
	l.reserved += n
	r.listCopyBytes += n
	return true
}

// release returns the memory that reserve has taken.
func (l *entryList) release() {
	l.r.c.Mem.Shrink(l.reserved)
	l.r.listCopyBytes -= l.reserved
	l.reserved = 0
}

// findCached takes the list from the cache if the search can use it. The caller must then read and apply its changes.
func (l *entryList) findCached() {
	ts, ok := l.sharedSnapshot()
	if !ok {
		return
	}
	if list, ok := l.r.c.Postings.Get(l.Start); ok && list.At <= ts && l.reserve(list.Bytes()) {
		l.copy = &listCopy{List: list, cached: true}
	}
}

// firstRead describes the first read of the list. For a cached list, this is a read of the span's changes after since. Otherwise
// since is zero.
func (l *entryList) firstRead() (span keys.Span, since hlc.Timestamp) {
	span = l.Span
	if l.copy == nil {
		return span, 0
	}
	if !l.copy.Complete {
		span.End = slices.Concat(l.Start, l.copy.End)
	}
	return span, l.copy.At.Prev() // see postings.List.At
}

// begin takes the page of the first read, and moves to the first entry. resume is nil if the page is the last. The transaction must
// not have read anything after the page.
func (l *entryList) begin(page kv.Rows, resume []byte) error {
	ts, shared := l.sharedSnapshot()
	if l.copy != nil {
		if err := l.catchUp(page, resume, ts); err != nil {
			return err
		}
	} else if l.setPage(page, resume); resume != nil && shared {
		l.copy = &listCopy{List: postings.List{At: ts}}
		l.extendCopy()
	}
	l.step()
	return nil
}

// catchUp applies changes to a cached list, and lets the cursor read it. page has the first changes, which were read at ts. If the
// list has grown too large for the statement's memory, the cursor reads the store instead.
func (l *entryList) catchUp(page kv.Rows, resume []byte, ts hlc.Timestamp) (err error) {
	c := l.copy
	span, since := l.firstRead()
	if resume != nil {
		page.Buf = slices.Clone(page.Buf) // other lists share the buffer
		opt := txn.ScanOptions{Since: since, Changes: true, MaxBytes: changesBytesMax}
		if resume, err = l.r.txn().Scan(l.r.ctx, resume, span.End, opt, &page); err != nil {
			return err
		}
	}
	changes, err := l.decodeChanges(&page)
	if err != nil {
		return err
	}
	before := c.Bytes()
	if c.Apply(changes); resume != nil {
		c.Truncate(resume[len(l.Start):])
	}
	c.At, c.dirty = ts, len(changes) >= renewChanges || resume != nil || ts.Sub(since) >= renewAge
	if now, ok := l.sharedSnapshot(); !ok || now != ts {
		l.copy = nil // the second read has moved the snapshot, so the list has no single timestamp
	}
	if grown := c.Bytes() - before; grown > 0 && !l.reserve(grown) {
		l.endCopy()
		l.release()
		return nil
	}
	if l.blocks, l.next = c.Blocks, nil; !c.Complete {
		l.next = slices.Concat(l.Start, c.End)
	}
	return nil
}

func (l *entryList) decodeChanges(page *kv.Rows) ([]postings.Change, error) {
	changes := make([]postings.Change, 0, page.Count)
	for pos := 0; pos < len(page.Buf); {
		key, change, _, next, ok := page.Next(pos)
		value, flags, valid := kv.SplitHistory(change)
		if !ok || !valid || len(key) <= len(l.Start) {
			return nil, errResult
		}
		if flags&kv.HistoryDeleted != 0 {
			value = nil
		}
		changes, pos = append(changes, postings.Change{Row: key[len(l.Start):], Value: value}), next
	}
	return changes, nil
}

// extendCopy adds the current page to the copy of the list. It ends the copy if that is not possible.
func (l *entryList) extendCopy() {
	c := l.copy
	if ts, ok := l.sharedSnapshot(); !ok || ts != c.At || c.Bytes() >= l.r.c.Postings.ListBytesMax() {
		l.endCopy()
		return
	}
	var b postings.Builder
	entries := entryList{entryPages: entryPages{Span: l.Span, page: l.page}}
	for entries.step(); entries.row != nil; entries.step() {
		b.Add(entries.row, entries.value)
	}
	if entries.err != nil || !l.reserve(postings.Size(b.Blocks())) {
		l.endCopy()
		return
	}
	var end []byte
	if l.next != nil {
		end = bytes.Clone(l.next[len(l.Start):])
	}
	c.Extend(b.Blocks(), end)
	c.dirty = c.cached || c.Bytes() >= cachedBytesMin
}

// endCopy stops copying the list. It gives a dirty copy to the cache.
func (l *entryList) endCopy() {
	if c := l.copy; c != nil && c.dirty {
		l.r.c.Postings.Put(l.Start, c.List)
	}
	l.copy = nil
}
