package search

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/search/postings"
	"github.com/spanlite/spanlite/txn"
)

// Sizes of the pages of an entryList. The first page shows how long the list is. A page of listPageMax takes about a millisecond. The
// lists of a search share run.PageBytesMax, but each gets at least listPageMin.
const (
	listPageFirst = 8 << 10
	listPageMin   = 1 << 10
	listPageMax   = 512 << 10
)

// entryPages reads a span of an inverted index page by page.
type entryPages struct {
	keys.Span
	// packer is the filter of the pages after the first, or nil.
	packer *entryPacker

	page kv.Rows
	pos  int
	// next is the start of the next page, or nil at the end. bytes is its size, which grows up to bytesMax.
	next            []byte
	bytes, bytesMax int64
	// first is the memory of the first page, and buffer that of the current page after it.
	first, buffer *kv.Rows
	// ahead is the next page, if a task reads it.
	ahead *entryPage
}

// firstPages has buffers for first pages. They are much smaller than those in pages, and a search can need thousands.
var firstPages = sync.Pool{New: func() any { return new(kv.Rows) }}

// firstBuffer returns the empty buffer of the first page.
func (p *entryPages) firstBuffer() *kv.Rows {
	if p.first == nil {
		p.first = firstPages.Get().(*kv.Rows)
	}
	p.first.Reset()
	return p.first
}

// closePages stops reading, and returns the buffers to their pools.
func (p *entryPages) closePages(r *State) {
	p.dropAhead(r)
	run.RecyclePage(p.buffer)
	if p.first != nil && cap(p.first.Buf) <= 2*listPageFirst {
		firstPages.Put(p.first)
	}
}

// entryPage is a page that is being read. Its task owns the other fields while it runs.
type entryPage struct {
	task   *run.Task
	rows   *kv.Rows
	resume []byte
}

// reader returns the function that reads the next page.
func (p *entryPages) reader(into *entryPage) func(context.Context, txn.View) error {
	start, end, opt := p.next, p.End, txn.ScanOptions{MaxBytes: p.bytes}
	if p.packer != nil {
		opt.Filter, opt.MaxBytes = p.packer.Clone(), max(p.bytes/4, 1) // about as many entries as without it
	}
	return func(ctx context.Context, t txn.View) error {
		into.rows.Reset()
		resume, err := t.Scan(ctx, start, end, opt, into.rows)
		into.resume = bytes.Clone(resume)
		return err
	}
}

// read makes the next page the current one. If the pages have become large, the statement's worker pool reads the one after it in the
// meantime. So the lists of a search are read at the same time, and round trips overlap with the work on the entries.
func (p *entryPages) read(r *State) error {
	page := p.ahead
	p.ahead = nil
	if page == nil {
		page = &entryPage{rows: run.EmptyPage()}
	}
	run.RecyclePage(p.buffer)
	p.buffer = page.rows
	if page.task == nil || !r.FinishTask(page.task) {
		if err := p.reader(page)(r.Ctx, r.AtSnapshot().View); err != nil {
			return err
		}
	}
	p.setPage(*page.rows, page.resume)
	if p.next != nil && p.bytes == p.bytesMax && r.MayForkAnywhere() && r.MayGetWorker() {
		p.ahead = &entryPage{rows: run.EmptyPage()}
		p.ahead.task = r.StartTask(p.next, p.End, p.bytes, p.reader(p.ahead))
	}
	return r.Canceled()
}

func (p *entryPages) setPage(page kv.Rows, resume []byte) {
	p.page, p.pos, p.next, p.bytes = page, 0, resume, min(4*p.bytes, p.bytesMax)
}

// dropAhead discards the page that is being read.
func (p *entryPages) dropAhead(r *State) {
	if p.ahead != nil {
		r.DropTask(p.ahead.task)
		run.RecyclePage(p.ahead.rows)
		p.ahead = nil
	}
}

// entryPacker is a kv.RowFilter for the entries of one key. It omits what they have in common, which is about three quarters of their
// bytes. Its program is:
//
//	PackerProgram u8 | length of the common prefix uvarint
//
// The results are rows without a key, whose values have the format of postings.Block.
type entryPacker struct {
	prefix int
	packed postings.Block
}

// PackerProgram differs from all values of programVersion in package scan.
const PackerProgram = 0x80

// DecodePacker decodes a program without its first byte.
func DecodePacker(program []byte) (kv.RowFilter, error) {
	prefix, n := binary.Uvarint(program)
	if n <= 0 || prefix > run.PageBytesMax {
		return nil, run.ErrMalformed
	}
	return &entryPacker{prefix: int(prefix)}, nil
}

// Encode implements kv.RowFilter.
func (p *entryPacker) Encode(dst []byte) []byte {
	return binary.AppendUvarint(append(dst, PackerProgram), uint64(p.prefix))
}

// Clone implements kv.RowFilter.
func (p *entryPacker) Clone() kv.RowFilter { return &entryPacker{prefix: p.prefix} }

// Within implements kv.RowFilter.
func (p *entryPacker) Within(context.Context) {}

// Begin implements kv.RowFilter.
func (p *entryPacker) Begin() { p.packed = p.packed[:0] }

// Next implements kv.RowFilter.
func (p *entryPacker) Next(key keys.Key, value []byte, out *kv.Rows) (bool, error) {
	if len(key) <= p.prefix {
		return false, run.ErrMalformed
	}
	p.packed = p.packed.Append(key[p.prefix:], value)
	if len(p.packed) >= postings.BlockBytes {
		return false, p.Finish(out)
	}
	return false, nil
}

// Finish implements kv.RowFilter.
func (p *entryPacker) Finish(out *kv.Rows) error {
	if len(p.packed) > 0 {
		out.Append(nil, p.packed, 0)
	}
	p.packed = p.packed[:0]
	return nil
}

// RowsIn implements kv.RowPacker.
func (p *entryPacker) RowsIn(result []byte) (n int) {
	for row, _, rest := postings.Block(result).Cut(); row != nil; row, _, rest = rest.Cut() {
		n++
	}
	return n
}
