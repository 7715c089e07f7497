package exec

import (
	"bytes"
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/txn"
)

// earlyReads has the keys and pages that a statement has read before it needs them, so that many rows share a round trip. A prefetch
// fills it with locking reads, and a readCache with plain ones. The zero value is empty.
type earlyReads struct {
	reads []txn.Read
	// byKey has the latest read of each key. It is nil if there are at most earlySearchMax reads.
	byKey map[string]int
	pages map[pageKey]earlyPage
	// heldBytes is the memory that is accounted for the results.
	heldBytes int64
}

// pageKey identifies the first page of a scan.
type pageKey struct {
	start, end string
	reverse    bool
}

func keyOfPage(p *txn.Page) pageKey { return pageKey{string(p.Start), string(p.End), p.Reverse} }

type earlyPage struct {
	rows   kv.Rows
	resume []byte
}

const (
	// earlySearchMax is the number of reads up to which a search is faster than a map.
	earlySearchMax = 8
	// earlyBytesMax is the size of the results at which an earlyReads takes no more.
	earlyBytesMax = 16 << 20
	// earlyEntryBytes is the estimated memory of a read or page without its keys and values.
	earlyEntryBytes = 128
)

// find returns the position of the latest read of key, or -1.
func (e *earlyReads) find(key []byte) int {
	if e.byKey != nil {
		if i, ok := e.byKey[string(key)]; ok {
			return i
		}
		return -1
	}
	i := len(e.reads) - 1
	for i >= 0 && !bytes.Equal(e.reads[i].Key, key) {
		i--
	}
	return i
}

// add appends a read, and keeps its key.
func (e *earlyReads) add(r txn.Read) {
	e.reads = append(e.reads, r)
	switch n := len(e.reads); {
	case e.byKey != nil:
		e.byKey[string(r.Key)] = n - 1
	case n > earlySearchMax:
		e.byKey = make(map[string]int, cap(e.reads))
		for i := range e.reads {
			e.byKey[string(e.reads[i].Key)] = i
		}
	}
}

// charge accounts for entries with keys and values of a total size. It returns false if memory is short, which is no error.
func (e *earlyReads) charge(mem *memory.Account, entries, size int) bool {
	n := int64(entries*earlyEntryBytes + size)
	if mem.Grow(n) != nil {
		return false
	}
	e.heldBytes += n
	return true
}

// release removes all results.
func (e *earlyReads) release(mem *memory.Account) {
	mem.Shrink(e.heldBytes)
	clear(e.reads)
	clear(e.pages)
	e.reads, e.byKey, e.heldBytes = e.reads[:0], nil, 0
}

// readFirstPages reads pages in key order, each with a positive MaxBytes. wide says that a single row may be much larger than its page.
// The pages then share a further limit, so some may stay empty.
func readFirstPages(ctx context.Context, from txn.View, pages []txn.Page, wide bool) error {
	var opt txn.SpanOptions
	for i := 0; wide && i < len(pages); i++ {
		opt.MaxBytes = max(opt.MaxBytes, txn.DefaultPageBytes) + pages[i].MaxBytes
	}
	_, err := from.From.ReadSpans(ctx, from.At, pages, opt)
	for i := range pages {
		pages[i].Resume = bytes.Clone(pages[i].Resume)
	}
	return err
}
