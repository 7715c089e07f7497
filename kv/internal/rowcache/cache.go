package rowcache

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// Cache is the row cache of one store. All keys must be below keys.KeyMax.
type Cache struct {
	blocks Blocks
	dir    atomic.Pointer[directory]
	// The padding keeps the counters below out of the CPU cache line of the field dir. All processors write the counters, which would slow
	// down the readers of that field.
	_ [64]byte
	// misses counts the reads that the cache could not answer (the calls of BeginFill). hits estimates the reads that it has answered since
	// the last call of balance.
	hits, misses atomic.Int64
	// filling is len(mu.fills), the number of loads from the engine in progress. Writers read it without the mutex.
	filling atomic.Int32
	// refusals counts down the cache misses until BeginFill next loads rows from the engine. It limits the rate of loads while the cache is
	// full.
	refusals atomic.Int32

	mu struct {
		sync.Mutex
		fills []*Fill
		// hand is the hand of the CLOCK algorithm: the key at which the next search for pages to evict begins.
		hand    keys.Key
		budget  budget
		metrics Metrics
	}
}

// Blocks is the engine's block cache, with which the row cache shares its memory. The Cache calls only one method at a time.
type Blocks interface {
	// Reserve tells the block cache how many bytes of the shared memory the row cache now uses in total.
	Reserve(bytes int64)
	// Misses returns the number of blocks that were read from files so far.
	Misses() int64
}

// Metrics holds the memory use and the counters of a Cache.
type Metrics struct {
	Bytes   int64 // memory of the pages
	Filled  int64 // pages read from the engine
	Evicted int64 // pages removed for lack of memory
}

// New returns an empty Cache whose pages use at most bytesMax of memory.
func New(bytesMax int64, blocks Blocks) *Cache {
	c := &Cache{blocks: blocks}
	c.mu.budget = budget{bytes: bytesMax, bytesMax: bytesMax}
	c.dir.Store(&directory{newShelf(keys.Span{Start: keys.Key{}, End: keys.KeyMax}, nil)})
	return c
}

// Metrics returns the current memory use and counters of the cache.
func (c *Cache) Metrics() Metrics {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.metrics
}

// HalfEmpty reports whether the cache uses less than half of its memory budget.
func (c *Cache) HalfEmpty() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.halfEmptyLocked()
}

func (c *Cache) halfEmptyLocked() bool { return c.mu.metrics.Bytes < c.mu.budget.bytes/2 }

// Get returns the cached entry of key. The cache holds whole spans of keys, so it can also tell that a key does not exist: known is then
// true, and e.Key is nil. If key is in no cached span, known is false.
func (c *Cache) Get(key keys.Key) (e Entry, known bool) {
	p := c.dir.Load().candidate(key, at)
	if p == nil {
		return e, false
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	if i, found := p.search(key); found {
		e = p.slots[i].entry(p.records)
	} else if bytes.Compare(key, p.span.End) >= 0 {
		return e, false
	}
	return e, c.read(p)
}

// hitSample is the sampling rate of the hit counter: on average, one in hitSample hits is counted. An exact counter would be a point of
// contention for all readers.
const hitSample = 256

// read records a hit on a page, and marks the page as recently used. It returns false if the page was removed from the cache meanwhile, so
// that its contents may be stale.
func (c *Cache) read(p *page) bool {
	if rand.Uint32()%hitSample == 0 {
		c.hits.Add(hitSample)
	}
	if !p.used.Load() {
		p.used.Store(true)
	}
	return !p.retired.Load()
}

// Read sets r to the cached entries at the start of a span, or at its end if reverse is set. It returns only as many as one page (one
// cached span of keys) holds. It returns false if that end of the span is not cached. The span must not be empty. r.Span may alias span.
func (c *Cache) Read(span keys.Span, reverse bool, r *Run) bool {
	key, where := edge(span, reverse)
	p := c.dir.Load().candidate(key, where)
	if p == nil || where.reaches(p.span.End, key) {
		return false
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	p.copyTo(r, span)
	return c.read(p)
}

// edge returns the position at which a scan of a span begins: at its start key, or just below its end key if reverse is set.
func edge(span keys.Span, reverse bool) (keys.Key, side) {
	if reverse {
		return span.End, below
	}
	return span.Start, at
}

// Put tells the cache that a new version of a key, or a new value of an unversioned key, was written. If the cache already holds a newer
// version, it keeps that version.
func (c *Cache) Put(e Entry) { c.put(&write{Entry: e.stored()}) }

// PutAbove is like Put, for a version that many readers will have to skip, such as an uncommitted one. The cache normally keeps only the
// newest version of a key, but here it also keeps the previous one for these readers (Entry.Older).
func (c *Cache) PutAbove(e Entry) { c.put(&write{Entry: e.stored(), keepsOlder: true}) }

func (c *Cache) put(w *write) {
	if len(w.Key) > KeyBytesMax {
		c.Drop(keys.Span{Start: w.Key, End: keys.Next(w.Key)})
		return
	}
	c.apply(w)
}

// Remove tells the cache that the version of key at ts was removed. If ts is zero, the key is unversioned. The engine must remove all older
// versions of the key too, because the cache then treats the key as absent.
func (c *Cache) Remove(key keys.Key, ts hlc.Timestamp) {
	c.apply(&write{Key: key, TS: ts, removes: true})
}

// apply updates the cache for a write. The key may be cached already, or a concurrent reader may be loading it from the engine. apply first
// hands the write to the loads in progress, and then updates the cached page with the key. In the opposite order, a load could finish
// between the two steps, and its page would never get the write.
func (c *Cache) apply(w *write) {
	if c.filling.Load() > 0 {
		c.mu.Lock()
		for _, f := range c.mu.fills {
			f.noteLocked(w)
		}
		c.mu.Unlock()
	}
	for {
		p := c.dir.Load().candidate(w.Key, at)
		switch {
		case p == nil || bytes.Compare(w.Key, p.span.End) >= 0:
			return
		case !p.used.Load() && c.evict(p): // a page that nobody reads, as on a follower, is not worth its updates
			return
		case c.applyToPage(p, w):
			return
		}
	}
}

// evict removes a page from the cache. It returns false if the page was already removed or replaced.
func (c *Cache) evict(p *page) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.retired.Load() {
		return false
	}
	c.replaceLocked(p.span, nil)
	c.blocks.Reserve(c.mu.metrics.Bytes)
	return true
}

// applyToPage applies a write to the page p, and grows or splits the page if necessary. It returns false if p was removed from the cache
// meanwhile. The caller must then retry, because another page may have replaced p.
func (c *Cache) applyToPage(p *page, w *write) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.retired.Load() && p.tryApply(w) {
		return true
	}
	var buf [pageEntriesMax + 1]Entry
	entries := w.applyTo(p.appendEntries(buf[:0]))
	var halves []*page
	before := cap(p.records)
	if size := recordsLen(entries); len(entries) <= pageEntriesMax && size <= pageBytesMax {
		spare := max(size/4, min(4*w.recordLen(), pageBytesMax))
		if w.keepsOlder {
			spare = max(spare, size) // a large statement will probably write the neighbours too
		}
		p.store(entries, spare)
	} else {
		halves = paginate(p.span, entries)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if p.retired.Load() {
		return false
	}
	grown := int64(cap(p.records) - before)
	p.bytes += grown
	c.mu.metrics.Bytes += grown
	if halves != nil {
		for _, h := range halves {
			h.used.Store(p.used.Load())
		}
		c.replaceLocked(p.span, halves)
	}
	c.trimLocked()
	return true
}

// Drop evicts all cached data that overlaps a span. Call it after a change that Put and Remove cannot describe, such as a range deletion or
// an ingestion.
func (c *Cache) Drop(span keys.Span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.mu.fills {
		f.void = f.void || f.Gap.Overlaps(span)
	}
	for span.Start != nil {
		end := c.removeLocked(span.Start, func(p *page) bool { return p.span.Overlaps(span) })
		span.Start = nil
		if bytes.Compare(end, span.End) < 0 && !bytes.Equal(end, keys.KeyMax) {
			span.Start = end
		}
	}
	c.blocks.Reserve(c.mu.metrics.Bytes)
}

// replaceLocked removes the cached pages that begin in a span, and inserts the given pages instead. The index of pages is partitioned by
// key (see shelf), and the span must lie within one partition.
func (c *Cache) replaceLocked(span keys.Span, added []*page) {
	d := *c.dir.Load()
	i := d.find(span.Start, at)
	pages, from := d[i].find(span.Start, below)
	to := from
	for ; to < len(pages) && span.Contains(pages[to].span.Start); to++ {
		c.retireLocked(pages[to].page)
	}
	free := d[i].span
	if from > 0 {
		free.Start = pages[from-1].span.End
	}
	invariant.Check(within(span, free), "a page overlaps its neighbour or its shelf, so a write would reach only one of them")
	next := append(make([]listed, 0, len(pages)+len(added)), pages[:from]...)
	for _, p := range added {
		next = append(next, listed{head(p.span.Start, d[i].shared), p})
		c.mu.metrics.Bytes += p.bytes
	}
	d = d.with(i, append(next, pages[to:]...))
	c.dir.Store(&d)
}

// removeLocked evicts the cached pages that the given predicate accepts. The index of pages is partitioned by key (see shelf), and one call
// visits only the partition that contains key. It returns the end key of this partition, where the caller can continue.
func (c *Cache) removeLocked(key keys.Key, selects func(*page) bool) (end keys.Key) {
	d := *c.dir.Load()
	i := d.find(key, at)
	end, pages, changed := d[i].span.End, *d[i].pages.Load(), false
	for _, l := range pages {
		if selects(l.page) {
			c.retireLocked(l.page)
			changed = true
		}
	}
	if changed {
		d = d.with(i, slices.DeleteFunc(slices.Clone(pages), func(l listed) bool { return l.retired.Load() }))
		c.dir.Store(&d)
	}
	return end
}

func (c *Cache) retireLocked(p *page) {
	invariant.Check(!p.retired.Swap(true), "a retired page is still in the directory")
	if c.mu.metrics.Bytes -= p.bytes; c.mu.metrics.Bytes < 0 {
		invariant.Failf("the row cache counts %d bytes", c.mu.metrics.Bytes)
	}
}

// trimLocked evicts pages until the cache is within its memory budget. Then it reports the new size to the block cache.
func (c *Cache) trimLocked() {
	m, limit := &c.mu.metrics, c.mu.budget.bytes
	// Evict a little more than necessary, because each round of eviction copies a list of pages. The CLOCK algorithm spares the pages that
	// were read since its last pass. But in a small cache, readers may touch every page between two passes. So after two full passes, evict
	// recently read pages too.
	target := limit - min(limit/32, shelfPagesMax*pageBytesNew/8)
	for turns := 0; m.Bytes > limit; {
		from := c.mu.hand
		c.mu.hand = nil
		end := c.removeLocked(from, func(p *page) bool {
			if m.Bytes <= target || bytes.Compare(p.span.Start, from) < 0 || p.used.Swap(false) && turns < 2 {
				return false
			}
			m.Evicted++
			c.mu.hand = p.span.End
			return true
		})
		if m.Bytes > target {
			c.mu.hand = end
		}
		if bytes.Equal(c.mu.hand, keys.KeyMax) {
			c.mu.hand = nil
			turns++
		}
	}
	c.blocks.Reserve(m.Bytes)
}
