package run

import (
	"bytes"
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/txn"
)

// EarlyReads has the keys and pages that a statement has read before it needs them, so that many rows share a round trip. A prefetch
// fills it with locking reads, and a ReadCache with plain ones. The zero value is empty.
type EarlyReads struct {
	Reads []txn.Read
	// ByKey has the latest read of each key. It is nil if there are at most earlySearchMax reads.
	ByKey map[string]int
	pages map[pageKey]earlyPage
	// HeldBytes is the memory that is accounted for the results.
	HeldBytes int64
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
	// EarlyBytesMax is the size of the results at which an EarlyReads takes no more.
	EarlyBytesMax = 16 << 20
	// earlyEntryBytes is the estimated memory of a read or page without its keys and values.
	earlyEntryBytes = 128
)

// Find returns the position of the latest read of key, or -1.
func (e *EarlyReads) Find(key []byte) int {
	if e.ByKey != nil {
		if i, ok := e.ByKey[string(key)]; ok {
			return i
		}
		return -1
	}
	i := len(e.Reads) - 1
	for i >= 0 && !bytes.Equal(e.Reads[i].Key, key) {
		i--
	}
	return i
}

// Add appends a read, and keeps its key.
func (e *EarlyReads) Add(r txn.Read) {
	e.Reads = append(e.Reads, r)
	switch n := len(e.Reads); {
	case e.ByKey != nil:
		e.ByKey[string(r.Key)] = n - 1
	case n > earlySearchMax:
		e.ByKey = make(map[string]int, cap(e.Reads))
		for i := range e.Reads {
			e.ByKey[string(e.Reads[i].Key)] = i
		}
	}
}

// Charge accounts for entries with keys and values of a total size. It returns false if memory is short, which is no error.
func (e *EarlyReads) Charge(mem *memory.Account, entries, size int) bool {
	n := int64(entries*earlyEntryBytes + size)
	if mem.Grow(n) != nil {
		return false
	}
	e.HeldBytes += n
	return true
}

// Release removes all results.
func (e *EarlyReads) Release(mem *memory.Account) {
	mem.Shrink(e.HeldBytes)
	clear(e.Reads)
	clear(e.pages)
	e.Reads, e.ByKey, e.HeldBytes = e.Reads[:0], nil, 0
}

// ReadFirstPages reads pages in key order, each with a positive MaxBytes. wide says that a single row may be much larger than its page.
// The pages then share a further limit, so some may stay empty.
func ReadFirstPages(ctx context.Context, from txn.View, pages []txn.Page, wide bool) error {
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
