package rowcache

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/keys"
)

// directory divides the whole key space into shelves, in key order. It never changes. Only the division or the removal of a shelf
// needs a new directory, so the cost of most changes does not depend on the size of the cache.
type directory []*shelf

// shelf has the pages within a span. No page crosses its bounds.
type shelf struct {
	span keys.Span
	// shared is sharedLen(span).
	shared int
	// pages is in key order. A change replaces the slice.
	pages atomic.Pointer[[]listed]
}

// listed is a page with the head of its start key.
type listed struct {
	head uint64
	*page
}

// shelfPagesMax is the number of pages above which a shelf is divided.
const shelfPagesMax = 256

func newShelf(span keys.Span, pages []listed) *shelf {
	s := &shelf{span: span, shared: sharedLen(span)}
	pages = slices.Clone(pages)
	for i := range pages {
		pages[i].head = head(pages[i].span.Start, s.shared)
	}
	s.pages.Store(&pages)
	return s
}

// side selects whether a search looks for a key itself, or for the keys just below it.
type side int

const (
	at    side = 1
	below side = 0
)

// reaches reports whether a span that begins at start can contain the searched keys.
func (where side) reaches(start, key keys.Key) bool { return bytes.Compare(start, key) < int(where) }

// find returns the position of the shelf for key.
func (d directory) find(key keys.Key, where side) int {
	i, end := 1, len(d)
	for i < end {
		if mid := int(uint(i+end) >> 1); where.reaches(d[mid].span.Start, key) {
			i = mid + 1
		} else {
			end = mid
		}
	}
	return i - 1
}

// find returns the pages of the shelf, and the number of those that begin early enough to contain key.
func (s *shelf) find(key keys.Key, where side) (pages []listed, n int) {
	pages = *s.pages.Load()
	h := head(key, s.shared)
	for end := len(pages); n < end; {
		mid := int(uint(n+end) >> 1)
		if l := &pages[mid]; l.head < h || l.head == h && where.reaches(l.span.Start, key) {
			n = mid + 1
		} else {
			end = mid
		}
	}
	return pages, n
}

// candidate returns the only page that can contain key, or nil. The page may end too early.
func (d directory) candidate(key keys.Key, where side) *page {
	if pages, n := d[d.find(key, where)].find(key, where); n > 0 {
		return pages[n-1].page
	}
	return nil
}

// gap returns the largest span around key that has no page and lies within one shelf. ok is false if a page contains key.
func (d directory) gap(key keys.Key, where side) (gap keys.Span, ok bool) {
	s := d[d.find(key, where)]
	pages, n := s.find(key, where)
	gap = s.span
	if n > 0 {
		gap.Start = pages[n-1].span.End
	}
	if n < len(pages) {
		gap.End = pages[n].span.Start
	}
	return gap, where.reaches(gap.Start, key)
}

// with returns the directory in which shelf i has these pages. It divides a large shelf, and adds an empty one to a neighbour.
func (d directory) with(i int, pages []listed) directory {
	span := d[i].span
	switch {
	case len(pages) > shelfPagesMax:
		half := len(pages) / 2
		mid := pages[half].span.Start
		left, right := newShelf(keys.Span{Start: span.Start, End: mid}, pages[:half]), newShelf(keys.Span{Start: mid, End: span.End}, pages[half:])
		return slices.Concat(d[:i], directory{left, right}, d[i+1:])
	case len(pages) == 0 && len(d) > 1:
		left, other := i-1, i-1
		if i == 0 {
			left, other = 0, 1
		}
		joined := newShelf(keys.Span{Start: d[left].span.Start, End: d[left+1].span.End}, *d[other].pages.Load())
		return slices.Concat(d[:left], directory{joined}, d[left+2:])
	}
	d[i].pages.Store(&pages)
	return d
}
