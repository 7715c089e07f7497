package exec

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// readCache is a transaction that answers plain reads from the results that rehearsals have fetched (rehearse.go). It passes all
// other requests on. It never applies the filter of a scan, which callers must accept anyway.
type readCache struct {
	Txn
	r     *run
	rows  map[string]cachedRow
	pages map[pageKey]cachedPage
	// heldBytes is the memory that is accounted for the results. bytesMax limits it.
	heldBytes, bytesMax int64
}

// cachedRow is the version of a key. value is nil if the key does not exist.
type cachedRow struct {
	value []byte
	ts    hlc.Timestamp
}

// pageKey identifies the first page of a scan.
type pageKey struct {
	start, end string
	reverse    bool
}

type cachedPage struct {
	rows   kv.Rows
	resume []byte
}

const (
	// readCacheBytesMax limits the size of a readCache, besides work_mem.
	readCacheBytesMax = 16 << 20
	// cacheEntryBytes is the estimated memory of an entry without its keys and values.
	cacheEntryBytes = 128
)

func newReadCache(r *run) *readCache {
	const room = 8 // leave most of the free memory to the operators that need it
	return &readCache{
		r: r, rows: make(map[string]cachedRow), pages: make(map[pageKey]cachedPage),
		bytesMax: min(readCacheBytesMax, r.workMemBytes(), r.c.Mem.room()/room),
	}
}

// makeRoom empties the cache if it is half full.
func (c *readCache) makeRoom() {
	if c.heldBytes > c.bytesMax/2 {
		c.release()
	}
}

func (c *readCache) release() {
	clear(c.rows)
	clear(c.pages)
	c.r.c.Mem.Shrink(c.heldBytes)
	c.heldBytes = 0
}

// admit accounts for an entry. It returns false if the cache is full.
func (c *readCache) admit(size int) bool {
	n := cacheEntryBytes + int64(size)
	if c.heldBytes+n > c.bytesMax || c.r.c.Mem.Grow(n) != nil {
		return false
	}
	c.heldBytes += n
	return true
}

// has reports whether the cache answers a read of the keys.
func (c *readCache) has(lock txn.Locking, ks ...[]byte) bool {
	for _, key := range ks {
		if _, ok := c.rows[string(key)]; !ok {
			return false
		}
	}
	return lock.Strength == kv.LockNone
}

func (c *readCache) Get(ctx context.Context, key []byte, lock txn.Locking) ([]byte, bool, error) {
	if !c.has(lock, key) {
		return c.Txn.Get(ctx, key, lock)
	}
	value := c.rows[string(key)].value
	return value, value != nil, nil
}

func (c *readCache) GetMany(ctx context.Context, ks [][]byte, lock txn.Locking, f func(int, []byte, hlc.Timestamp) error) error {
	if !c.has(lock, ks...) {
		return c.Txn.GetMany(ctx, ks, lock, f)
	}
	return c.eachRow(ks, f)
}

// eachRow is GetMany on the cached rows alone.
func (c *readCache) eachRow(ks [][]byte, f func(int, []byte, hlc.Timestamp) error) error {
	for i, key := range ks {
		row := c.rows[string(key)]
		if err := f(i, row.value, row.ts); err != nil {
			return err
		}
	}
	return nil
}

func (c *readCache) ScanKeys(ctx context.Context, ks [][]byte, filter kv.RowFilter, maxBytes int64, dst *kv.Rows) (int, error) {
	if !c.has(txn.Locking{}, ks...) {
		return c.Txn.ScanKeys(ctx, ks, filter, maxBytes, dst)
	}
	return c.appendRows(ks, maxBytes, dst), nil
}

// appendRows is ScanKeys on the cached rows alone.
func (c *readCache) appendRows(ks [][]byte, maxBytes int64, dst *kv.Rows) (done int) {
	for start := len(dst.Buf); done < len(ks) && int64(len(dst.Buf)-start) < maxBytes; done++ {
		if row := c.rows[string(ks[done])]; row.value != nil {
			dst.Append(ks[done], row.value, row.ts)
		}
	}
	return done
}

// appendPage appends the first page of a scan to dst. It returns false if the cache does not have it.
func (c *readCache) appendPage(start, end []byte, reverse bool, dst *kv.Rows) (resume []byte, ok bool) {
	p, ok := c.pages[pageKey{string(start), string(end), reverse}]
	dst.Buf, dst.Count = append(dst.Buf, p.rows.Buf...), dst.Count+p.rows.Count
	return p.resume, ok
}

func (c *readCache) Scan(ctx context.Context, start, end []byte, opt txn.ScanOptions, dst *kv.Rows) ([]byte, error) {
	if opt.Lock.Strength == kv.LockNone && opt.Since == 0 && !opt.Changes {
		if resume, ok := c.appendPage(start, end, opt.Reverse, dst); ok {
			return resume, nil
		}
	}
	return c.Txn.Scan(ctx, start, end, opt, dst)
}

func (c *readCache) ScanMany(ctx context.Context, spans []keys.Span, opt txn.ManyOptions, dst *kv.Rows, counts []int) (done int, resume []byte, err error) {
	for start := len(dst.Buf); done < len(spans) && (done == 0 || int64(len(dst.Buf)-start) < opt.MaxBytes); done++ {
		before := dst.Count
		resume, ok := c.appendPage(spans[done].Start, spans[done].End, false, dst)
		if !ok && done == 0 {
			return c.Txn.ScanMany(ctx, spans, opt, dst, counts)
		}
		counts[done] += dst.Count - before
		if !ok || resume != nil && !(opt.One && dst.Count > before) {
			return done, resume, nil
		}
	}
	return done, nil, nil
}

// missingReads is the transaction of a rehearsal. It answers only from the cache, and collects the reads that this lacks. A scan ends
// with its first page.
type missingReads struct {
	*readCache
	tables []tableSpans
	keys   map[string]bool
	// scans has the limits of each page.
	scans map[pageKey]txn.ScanOptions
}

func (m *missingReads) wantKeys(ks ...[]byte) {
	for _, key := range ks {
		if m.has(txn.Locking{}, key) || m.full() {
			continue
		}
		if m.keys == nil {
			m.keys = make(map[string]bool)
		}
		m.keys[string(key)] = true
	}
}

// full reports whether the cache could not take further results.
func (m *missingReads) full() bool {
	return m.heldBytes+int64(len(m.keys)+len(m.scans))*2*cacheEntryBytes > m.bytesMax
}

func (m *missingReads) Get(_ context.Context, key []byte, _ txn.Locking) ([]byte, bool, error) {
	m.wantKeys(key)
	value := m.rows[string(key)].value
	return value, value != nil, nil
}

func (m *missingReads) GetMany(_ context.Context, ks [][]byte, _ txn.Locking, f func(int, []byte, hlc.Timestamp) error) error {
	m.wantKeys(ks...)
	return m.eachRow(ks, f)
}

func (m *missingReads) ScanKeys(_ context.Context, ks [][]byte, _ kv.RowFilter, maxBytes int64, dst *kv.Rows) (int, error) {
	m.wantKeys(ks...)
	return m.appendRows(ks, maxBytes, dst), nil
}

func (m *missingReads) Scan(_ context.Context, start, end []byte, opt txn.ScanOptions, dst *kv.Rows) ([]byte, error) {
	if _, ok := m.appendPage(start, end, opt.Reverse, dst); !ok && !m.full() {
		if m.scans == nil {
			m.scans = make(map[pageKey]txn.ScanOptions)
		}
		m.scans[pageKey{string(start), string(end), opt.Reverse}] = opt
	}
	return nil, nil
}

func (m *missingReads) ScanMany(ctx context.Context, spans []keys.Span, many txn.ManyOptions, dst *kv.Rows, counts []int) (int, []byte, error) {
	opt := txn.ScanOptions{MaxBytes: many.MaxBytes}
	if many.One {
		opt.MaxRows = 1
	}
	for i, s := range spans {
		before := dst.Count
		_, _ = m.Scan(ctx, s.Start, s.End, opt, dst)
		counts[i] += dst.Count - before
	}
	return len(spans), nil, nil
}

var errCacheFull = errors.New("exec: the cache of reads is full")

// fetch adds the missing reads to the cache. more is false if there were none, or if the cache is full.
func (m *missingReads) fetch() (more bool, err error) {
	if err = m.fetchPages(); err == nil {
		err = m.fetchRows()
	}
	if err == errCacheFull {
		return false, nil
	}
	return len(m.keys)+len(m.scans) > 0, err
}

func (m *missingReads) fetchRows() error {
	ks := make([][]byte, 0, len(m.keys))
	for _, key := range slices.Sorted(maps.Keys(m.keys)) {
		ks = append(ks, []byte(key))
	}
	return m.Txn.GetMany(m.r.ctx, ks, txn.Locking{}, func(i int, value []byte, ts hlc.Timestamp) error {
		if !m.admit(len(ks[i]) + len(value)) {
			return errCacheFull
		}
		m.rows[string(ks[i])] = cachedRow{bytes.Clone(value), ts}
		return nil
	})
}

// fetchPages reads the missing pages. They share half of the free memory.
func (m *missingReads) fetchPages() error {
	if len(m.scans) == 0 {
		return nil
	}
	share := max((m.bytesMax-m.heldBytes)/2/int64(len(m.scans)), 1)
	pages, rows := make([]txn.FirstPage, 0, len(m.scans)), make([]kv.Rows, len(m.scans))
	for k, opt := range m.scans {
		span := keys.Span{Start: keys.Key(k.start), End: keys.Key(k.end)}
		pages = append(pages, txn.FirstPage{
			Span: span, Wide: slices.ContainsFunc(m.tables, func(t tableSpans) bool { return t.rows.Contains(span.Start) }),
			Reverse: k.reverse, MaxRows: opt.MaxRows, MaxBytes: min(max(opt.MaxBytes, 1), share), Rows: &rows[len(pages)],
		})
	}
	slices.SortFunc(pages, func(a, b txn.FirstPage) int { return bytes.Compare(a.Start, b.Start) })
	if err := m.Txn.ScanEach(m.r.ctx, pages); err != nil {
		return err
	}
	for _, p := range pages {
		if p.Rows.Count == 0 && p.Resume != nil {
			continue // the page may not have been begun, and would send its scan back to itself
		}
		if !m.admit(len(p.Start) + len(p.End) + cap(p.Rows.Buf)) {
			return errCacheFull
		}
		m.pages[pageKey{string(p.Start), string(p.End), p.Reverse}] = cachedPage{*p.Rows, p.Resume}
	}
	return nil
}
