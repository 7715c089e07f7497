package rowcache

import (
	"bytes"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// Fill adds pages with entries from the engine. The engine must be read after BeginFill has returned, so the Fill learns of all
// writes that this read may miss. One goroutine uses a Fill.
type Fill struct {
	c *Cache
	// Gap is the span that the Fill may cover. It has no pages.
	Gap keys.Span
	// pagesMin is the least number of pages that the Fill should have.
	pagesMin int
	// entries alias records. size includes the withheld values.
	entries []Entry
	records []byte
	size    int

	// writes lists the writes in Gap since BeginFill, whose size is writeBytes. void is set if the list is incomplete. Guarded by
	// Cache.mu.
	writes     []write
	writeBytes int
	void       bool
}

const (
	// fillPagesMax is the maximum number of pages of a Fill. It bounds the work that is done with Cache.mu held.
	fillPagesMax = 8
	// warmingPages is the least number of pages of a Fill while the cache has much room. The search for the first entry costs more than a
	// page, so larger fills warm the cache sooner.
	warmingPages = 4
	// fillWriteBytesMax limits the writes that a Fill remembers.
	fillWriteBytesMax = 256 << 10
	// refusalsPerPage is the number of misses for each page that a full cache admits. To read a page costs as much as several misses.
	// So fills take only a few percent of the time if the data do not fit, and the pages that are missed most often still arrive.
	refusalsPerPage = 64
)

var fills = sync.Pool{New: func() any { return new(Fill) }}

// BeginFill begins a Fill at the place where Read has failed. The Fill stays within limit. BeginFill returns nil if the caller should
// not fill the cache now. Otherwise, the caller must call Finish.
func (c *Cache) BeginFill(span keys.Span, reverse bool, limit keys.Span) *Fill {
	if c.misses.Add(1)%balanceMisses == 0 {
		c.balance()
	}
	if c.refusals.Load() > 0 {
		c.refusals.Add(-1)
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	gap, ok := c.dir.Load().gap(edge(span, reverse))
	gap = keys.Span{Start: maxKey(gap.Start, limit.Start), End: minKey(gap.End, limit.End)}
	if !ok || slices.ContainsFunc(c.mu.fills, func(f *Fill) bool { return f.Gap.Overlaps(gap) }) {
		return nil
	}
	f := fills.Get().(*Fill)
	f.c, f.Gap = c, gap
	if c.halfEmptyLocked() {
		f.pagesMin = warmingPages
	}
	c.mu.fills = append(c.mu.fills, f)
	c.filling.Add(1)
	return f
}

func within(s, outer keys.Span) bool {
	return bytes.Compare(outer.Start, s.Start) <= 0 && bytes.Compare(s.End, outer.End) <= 0
}

func minKey(a, b keys.Key) keys.Key { return slices.MinFunc([]keys.Key{a, b}, bytes.Compare) }
func maxKey(a, b keys.Key) keys.Key { return slices.MaxFunc([]keys.Key{a, b}, bytes.Compare) }

// Add appends a copy of the next entry. The keys must ascend, and have at most KeyBytesMax bytes. It returns the copy of the key.
func (f *Fill) Add(e Entry) keys.Key {
	f.size += e.recordLen()
	start := len(f.records)
	f.records = appendRecord(f.records, e.stored())
	f.entries = append(f.entries, slot(0).entry(f.records[start:]))
	return f.entries[len(f.entries)-1].Key
}

// AddOlder gives the last entry its next older version. The zero Entry says that there is none.
func (f *Fill) AddOlder(older Entry) {
	last := &f.entries[len(f.entries)-1]
	f.records = slices.Grow(f.records, ValueBytesMax)
	*last = last.above(older, f.records[len(f.records):])
	f.records, f.size = f.records[:len(f.records)+len(last.older)], f.size+len(last.older)
}

// Has reports whether the entries are enough for this number of pages, or for as many as a Fill may have.
func (f *Fill) Has(pages int) bool {
	pages = min(max(pages, f.pagesMin), fillPagesMax)
	return len(f.entries) >= pages*pageEntriesNew || f.size >= pages*pageBytesNew-ValueBytesMax
}

// Margin is the number of entries before a missed key at which a Fill should begin, and MarginBytes limits their size. The page then
// has the key in its middle, so that random misses leave few small gaps.
const (
	Margin      = pageEntriesNew / 2
	MarginBytes = pageBytesNew / 4
)

func (f *Fill) noteLocked(w *write) {
	if f.void || !f.Gap.Contains(w.Key) {
		return
	}
	f.writeBytes += w.recordLen()
	f.void = f.writeBytes > fillWriteBytesMax
	f.writes = append(f.writes, write{Entry{Key: keys.Clone(w.Key), Value: bytes.Clone(w.Value), TS: w.TS}, w.removes, w.keepsOlder})
}

// Finish ends the Fill, whose entries are all those in span. The span must lie within Gap. If it is empty, the Fill has failed.
func (f *Fill) Finish(span keys.Span) {
	c := f.c
	var pages []*page
	if bytes.Compare(span.Start, span.End) < 0 {
		invariant.Check(within(span, f.Gap), "a fill exceeds its gap, so it may have missed writes")
		pages = paginate(span, f.entries)
	}
	c.mu.Lock()
	if pages == nil || f.void {
		c.refusals.Store(refusalsPerPage)
	} else {
		f.publishLocked(span, pages)
	}
	// Writers must find the Fill until they can find its pages.
	c.mu.fills = slices.DeleteFunc(c.mu.fills, func(other *Fill) bool { return other == f })
	c.filling.Add(-1)
	c.mu.Unlock()
	clear(f.entries)
	*f = Fill{entries: f.entries[:0], records: f.records[:0]}
	fills.Put(f)
}

// publishLocked adds the pages to the directory, after it has brought them up to date.
func (f *Fill) publishLocked(span keys.Span, pages []*page) {
	c, changed := f.c, false
	for i := range f.writes {
		if w := &f.writes[i]; span.Contains(w.Key) {
			f.entries, changed = w.applyTo(f.entries), true
		}
	}
	if changed {
		pages = paginate(span, f.entries)
	}
	c.replaceLocked(span, pages)
	c.mu.metrics.Filled += int64(len(pages))
	if c.mu.budget.filledBy(c.mu.metrics.Bytes) {
		c.refusals.Store(int32(c.mu.budget.refusals() * len(pages)))
	}
	c.trimLocked()
}
