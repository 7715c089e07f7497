package search

import (
	"bytes"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/search/postings"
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

// listCopy is a search's copy of a list, from the first entry on.
type listCopy struct {
	postings.List
	// cached means that the list came from the cache. dirty means that the cache should get it.
	cached, dirty bool
}

// sharedSnapshot returns the timestamp of the list's reads. It returns 0 if the list cannot be exchanged with the cache.
func (l *entryList) sharedSnapshot() hlc.Timestamp {
	if l.span == nil && l.r.CachePostings {
		// The read prevents new versions below ts. But the transaction itself can still write in the span and commit at ts. So an
		// update of the entry needs the changes since ts.Prev().
		if ts := l.r.Txn.Meta().ReadTS; !l.r.Txn.MayHaveWritten(keys.Span{Start: l.Start, End: l.End}, 0) {
			return ts
		}
	}
	return 0
}

// reserve accounts for n more bytes of the copy. It returns false if memory is scarce.
func (l *entryList) reserve(n int64) bool {
	r := l.r
	if r.Mem.Available() < copiesRoom*(r.listCopyBytes+n) || r.Mem.Grow(n) != nil {
		return false
	}
	l.reserved += n
	r.listCopyBytes += n
	return true
}

// release returns the memory that reserve has taken.
func (l *entryList) release() {
	l.r.Mem.Shrink(l.reserved)
	l.r.listCopyBytes -= l.reserved
	l.reserved = 0
}

// findCached takes the list from the cache if the search can use it. The caller must then read and apply its changes.
func (l *entryList) findCached() {
	ts := l.sharedSnapshot()
	if ts == 0 {
		return
	}
	if list, ok := l.r.Postings.Get(l.Start); ok && list.At <= ts && l.reserve(list.Bytes()) {
		l.copy = &listCopy{List: list, cached: true}
	}
}

// firstPage describes the first read of the list. For a cached list, this is a read of its changes.
func (l *entryList) firstPage() txn.Page {
	p := txn.Page{Span: l.Span, MaxBytes: l.bytes, Rows: l.firstBuffer()}
	if c := l.copy; c != nil {
		p.Changes, p.Since = true, c.At.Prev() // see postings.List.At
		if !c.Complete {
			p.End = slices.Concat(l.Start, c.End)
		}
	}
	return p
}

// begin takes the result of the first read, and moves to the first entry. ts is the result of sharedSnapshot after this read.
func (l *entryList) begin(first *txn.Page, ts hlc.Timestamp) error {
	if l.copy != nil {
		if err := l.catchUp(first, ts); err != nil {
			return err
		}
	} else {
		l.setPage(*first.Rows, first.Resume)
		if first.Resume != nil && ts != 0 {
			l.copy = &listCopy{At: ts}
			l.extendCopy()
		}
	}
	l.step()
	return nil
}

// catchUp applies changes to a cached list, and lets the cursor read it. first has the first changes, which were read at ts. If the
// list has grown too large for the statement's memory, the cursor reads the store instead.
func (l *entryList) catchUp(first *txn.Page, ts hlc.Timestamp) (err error) {
	c, page, resume, since := l.copy, *first.Rows, first.Resume, first.Since
	if resume != nil {
		opt := txn.ScanOptions{Since: since, Changes: true, MaxBytes: changesBytesMax}
		if resume, err = l.r.AtSnapshot().Scan(l.r.Ctx, resume, first.End, opt, &page); err != nil {
			return err
		}
	}
	changes, err := l.decodeChanges(&page)
	if err != nil {
		return err
	}
	before := c.Bytes()
	c.Apply(changes)
	if resume != nil {
		c.Truncate(resume[len(l.Start):])
	}
	c.At, c.dirty = ts, len(changes) >= renewChanges || resume != nil || ts.Sub(since) >= renewAge
	if ts == 0 || l.sharedSnapshot() != ts {
		l.copy = nil // a second read has moved the snapshot, so the list may have no single timestamp
	}
	if grown := c.Bytes() - before; grown > 0 && !l.reserve(grown) {
		l.endCopy()
		l.release()
		return nil
	}
	l.blocks, l.next = c.Blocks, nil
	if !c.Complete {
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
			return nil, run.ErrMalformed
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
	if l.sharedSnapshot() != c.At || c.Bytes() >= l.r.Postings.ListBytesMax() {
		l.endCopy()
		return
	}
	var b postings.Builder
	for key, value, _, pos, ok := l.page.Next(0); ok; key, value, _, pos, ok = l.page.Next(pos) {
		if len(key) > 0 {
			b.Add(key[len(l.Start):], value)
		} else if !b.AddBlock(value) {
			l.endCopy()
			return
		}
	}
	if !l.reserve(postings.Size(b.Blocks())) {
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
		l.r.Postings.Put(l.Start, c.List)
	}
	l.copy = nil
}
