package run

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// ReadCache is a txn.Reader that answers plain reads from the results that dry runs have fetched (sql/exec/dryrun.go). It passes all
// other reads on. It never applies the filter of a scan, which callers must accept anyway.
type ReadCache struct {
	EarlyReads
	r        *State
	bytesMax int64
	// missing is set during a dry run. The cache then passes nothing on: a read that it lacks finds nothing, and a scan ends with its
	// first page.
	missing *missingReads
}

// missingReads collects the reads that a ReadCache lacks.
type missingReads struct {
	keys  map[string]bool
	pages map[pageKey]txn.ScanOptions
}

// NewReadCache returns an empty cache for an execution.
func NewReadCache(r *State) *ReadCache {
	const room = 8 // leave most of the free memory to the operators that need it
	c := &ReadCache{r: r, bytesMax: min(EarlyBytesMax, r.WorkMemBytes(), r.Mem.Available()/room)}
	c.pages = make(map[pageKey]earlyPage)
	return c
}

// MakeRoom empties the cache if it is half full.
func (c *ReadCache) MakeRoom() {
	if c.HeldBytes > c.bytesMax/2 {
		c.Release(c.r.Mem)
	}
}

// admit accounts for an entry. It returns false if the cache is full.
func (c *ReadCache) admit(size int) bool {
	return c.HeldBytes+earlyEntryBytes+int64(size) <= c.bytesMax && c.Charge(c.r.Mem, 1, size)
}

// collects reports whether a dry run runs, and the cache could take the result of a further read.
func (c *ReadCache) collects() bool {
	m := c.missing
	return m != nil && c.HeldBytes+int64(len(m.keys)+len(m.pages))*2*earlyEntryBytes <= c.bytesMax
}

// key returns the result for a key, or false if the read must be passed on.
func (c *ReadCache) key(key []byte) (txn.Read, bool) {
	if i := c.Find(key); i >= 0 {
		return c.Reads[i], true
	}
	if c.collects() {
		c.missing.keys[string(key)] = true
	}
	return txn.Read{Key: key}, c.missing != nil
}

// ReadKeys implements txn.Reader.
func (c *ReadCache) ReadKeys(ctx context.Context, at txn.Snapshot, reads []txn.Read, opt txn.KeyOptions) error {
	for i := range reads {
		k, ok := c.key(reads[i].Key)
		if !ok || reads[i].Lock.Strength != kv.LockNone && c.missing == nil {
			return c.r.Txn.From.ReadKeys(ctx, at, reads, opt)
		}
		reads[i] = k
	}
	return nil
}

// ReadSpans implements txn.Reader.
func (c *ReadCache) ReadSpans(ctx context.Context, at txn.Snapshot, pages []txn.Page, opt txn.SpanOptions) (int, error) {
	var size int64
	for i := range pages {
		p := &pages[i]
		before := *p.Rows
		if !c.fill(p, cmp.Or(p.MaxBytes, opt.MaxBytes)) {
			if *p.Rows = before; opt.InOrder && i > 0 {
				return i, nil
			}
			n, err := c.r.Txn.From.ReadSpans(ctx, at, pages[i:], opt)
			return i + n, err
		}
		p.Count, size = p.Rows.Count-before.Count, size+int64(len(p.Rows.Buf)-len(before.Buf))
		if opt.InOrder && (!p.Done() || size >= opt.MaxBytes) {
			return i + 1, nil
		}
	}
	return len(pages), nil
}

// fill appends the rows of a page, and sets its Resume. It returns false if the read must be passed on.
func (c *ReadCache) fill(p *txn.Page, maxBytes int64) bool {
	if p.Resume = nil; p.Keys != nil {
		start := len(p.Rows.Buf)
		for _, key := range p.Keys {
			if int64(len(p.Rows.Buf)-start) >= maxBytes {
				p.Resume = key
				break
			}
			if k, ok := c.key(key); !ok {
				return false
			} else if k.Found {
				p.Rows.Append(key, k.Value, k.TS)
			}
		}
		return true
	}
	early, ok := c.pages[keyOfPage(p)]
	if c.missing == nil {
		if !ok || p.Lock.Strength != kv.LockNone || p.Since != 0 || p.Changes {
			return false
		}
		p.Resume = early.resume
	} else if !ok && c.collects() {
		c.missing.pages[keyOfPage(p)] = txn.ScanOptions{Reverse: p.Reverse, MaxRows: p.MaxRows, MaxBytes: max(maxBytes, 1)}
	}
	p.Rows.Buf, p.Rows.Count = append(p.Rows.Buf, early.rows.Buf...), p.Rows.Count+early.rows.Count
	return true
}

var errCacheFull = errors.New("exec: the cache of reads is full")

// Collect calls dryRun, and then fetches the reads of tables that it has missed. more is false if there were none, or if the cache is full.
func (c *ReadCache) Collect(tables []TableSpans, dryRun func() error) (more bool, err error) {
	from := txn.View{From: c.r.Txn.From, At: c.r.AtSnapshot().At}
	m := &missingReads{map[string]bool{}, map[pageKey]txn.ScanOptions{}}
	c.missing = m
	defer func() { c.missing = nil }()
	if err = dryRun(); err == nil {
		err = c.fetchPages(from, tables)
	}
	if err == nil {
		err = c.fetchKeys(from)
	}
	if err == errCacheFull {
		return false, nil
	}
	return len(m.keys)+len(m.pages) > 0, err
}

func (c *ReadCache) fetchKeys(from txn.View) error {
	ks := make([][]byte, 0, len(c.missing.keys))
	for _, key := range slices.Sorted(maps.Keys(c.missing.keys)) {
		ks = append(ks, []byte(key))
	}
	return from.GetMany(c.r.Ctx, ks, txn.Locking{}, func(i int, value []byte, ts hlc.Timestamp) error {
		if !c.admit(2*len(ks[i]) + len(value)) {
			return errCacheFull
		}
		c.Add(txn.Read{Key: ks[i], Found: value != nil, Value: bytes.Clone(value), TS: ts})
		return nil
	})
}

// fetchPages reads the missing pages. They share half of the free memory.
func (c *ReadCache) fetchPages(from txn.View, tables []TableSpans) error {
	n, wide := len(c.missing.pages), false
	pages, rows := make([]txn.Page, 0, n), make([]kv.Rows, n)
	for k, opt := range c.missing.pages {
		span := keys.Span{Start: keys.Key(k.start), End: keys.Key(k.end)}
		opt.MaxBytes = min(opt.MaxBytes, max((c.bytesMax-c.HeldBytes)/2/int64(n), 1))
		wide = wide || slices.ContainsFunc(tables, func(t TableSpans) bool { return t.Rows.Contains(span.Start) })
		pages = append(pages, txn.Page{Span: span, ScanOptions: opt, Rows: &rows[len(pages)]})
	}
	slices.SortFunc(pages, func(a, b txn.Page) int { return bytes.Compare(a.Start, b.Start) })
	if err := ReadFirstPages(c.r.Ctx, from, pages, wide); err != nil {
		return err
	}
	for _, p := range pages {
		if p.Count == 0 && p.Resume != nil {
			continue // the page may not have been begun, and would send its scan back to itself
		}
		if !c.admit(len(p.Start) + len(p.End) + cap(p.Rows.Buf)) {
			return errCacheFull
		}
		c.pages[keyOfPage(&p)] = earlyPage{*p.Rows, p.Resume}
	}
	return nil
}

// TableSpans has the keys of a table with its indexes, and those of its rows alone.
type TableSpans struct{ All, Rows keys.Span }
