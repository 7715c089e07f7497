package run

import (
	"cmp"
	"sync"

	"github.com/spanlite/spanlite/kv"
)

// Page is what the source of a scan returns at a time. An entry with an empty key is a result of pushdown instead of a row.
type Page struct {
	*kv.Rows
	// Keys has entries without values, which come before those of Rows. Packing them would take a third of the time of a search.
	Keys [][]byte
	// Groups is set if the results may include partial aggregates.
	Groups bool
}

// Sizes of the pages of a scan. The first page is small, because the reader may not need more. Later pages grow, so that a long
// scan needs few requests and still holds little memory.
const (
	pageBytesFirst = 64 << 10
	PageBytesMax   = 2 << 20
)

// FirstPageBytes and FullPageBytes return these sizes as the session's settings scale them.
func (r *State) FirstPageBytes() int64 {
	return cmp.Or(max(r.Portions.ScanPageBytes, 0), pageBytesFirst)
}
func (r *State) FullPageBytes() int64 { return r.FirstPageBytes() * (PageBytesMax / pageBytesFirst) }

// pages holds the buffers of finished scans for reuse, because they are large. partPages holds the smaller ones of look-ups.
var (
	PagePool  = sync.Pool{New: func() any { return new(kv.Rows) }}
	partPages = sync.Pool{New: func() any { return new(kv.Rows) }}
)

// EmptyPage returns an empty buffer from pages.
func EmptyPage() *kv.Rows {
	page := PagePool.Get().(*kv.Rows)
	page.Reset()
	return page
}

// RecyclePage returns a buffer, which may be nil, to pages.
func RecyclePage(page *kv.Rows) {
	if page != nil {
		page.Reset()
		PagePool.Put(page)
	}
}

// PageBuffer is a buffer from pages. The zero value takes one when it is first needed.
type PageBuffer struct{ Rows *kv.Rows }

// Empty discards the contents of the buffer and returns it.
func (b *PageBuffer) Empty() *kv.Rows {
	if b.Rows == nil {
		b.Rows = PagePool.Get().(*kv.Rows)
	}
	b.Rows.Reset()
	return b.Rows
}

// Release returns the buffer to the pool.
func (b *PageBuffer) Release() {
	RecyclePage(b.Rows)
	b.Rows = nil
}
