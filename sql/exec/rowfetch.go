package exec

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// rowFetcher reads the table rows that a finder has found. It divides their keys into parts, and each part becomes a page of the
// scan:
//
//	finder ── keys ──> part ─ part ─ part ──> page of the scan
//	                    └── jobs of the crew
//
// The jobs read the next parts while the scan returns the rows of the first. So round trips overlap with the other work. If there
// are several parts, they use the scan's pushdown, so that other nodes send only the rows and columns that the query needs.
//
// The parts start small and few, because the reader may need only some rows. If a part has no job, or if its job fails or stops
// early, the scan reads the remaining keys itself.
type rowFetcher struct {
	// queue has the parts that the scan has not begun, and current the one that it reads. free has parts for reuse.
	queue, free []*fetchPart
	current     *fetchPart
	// taken is the number of parts that the scan has begun. size is the number of keys of the next part.
	taken, size int
	// used is the number of rows of the finder's round that are in parts. ended is set when the finder has no more rows.
	used  int
	ended bool
}

// fetchPart is a list of row keys in ascending order.
type fetchPart struct {
	// keys and their excerpts, if the scan needs them, alias mem. held is the memory that is accounted for the part.
	keys, excerpts [][]byte
	mem            []byte
	held           int64
	// excerptAt is the number of the key whose excerpt was needed last.
	excerptAt int
	// done is the number of keys that have been read. While job runs, it owns done and page.
	job  *job
	done int
	page *kv.Rows
}

// fetchKeysMax is the maximum number of keys of a part that Txn.ScanKeys reads. Reading them takes about a millisecond.
const fetchKeysMax = types.BatchSize / 2

// fetchFound makes the next rows of the search the current page. It returns false at the end.
func (s *scanOp) fetchFound() (bool, error) {
	if s.aside != nil {
		s.aside.ReadAside(true)
		defer s.aside.ReadAside(false)
	}
	f := &s.fetcher
	s.page.Reset()
	s.pos = 0
	if p := f.current; p != nil && p.done < len(p.keys) {
		return true, s.readPart(p)
	}
	if f.current != nil {
		f.free, f.current = append(f.free, f.current), nil
	}
	if err := s.queueParts(); len(f.queue) == 0 || err != nil {
		return false, err
	}
	p := f.queue[0]
	f.queue, f.current = slices.Delete(f.queue, 0, 1), p
	f.taken++
	if p.job == nil || !s.r.finishJob(p.job) {
		p.done = 0
		return true, s.readPart(p)
	}
	s.page, p.page = p.page, s.page
	f.resize(p, len(s.page.Buf))
	return true, s.r.canceled()
}

// resize adapts the size of the next parts to the first page of p, so that their rows fit into one page.
func (f *rowFetcher) resize(p *fetchPart, pageBytes int) {
	if p.done < len(p.keys) {
		f.size = max(p.done/2, 1)
	} else if expectedBytes := pageBytes / len(p.keys) * f.size; expectedBytes < partBytes/2 {
		f.size = min(2*f.size, fetchKeysMax)
	}
}

// readPart reads the next keys of a part into the current page, without a job.
func (s *scanOp) readPart(p *fetchPart) error {
	f, ks, first := &s.fetcher, p.keys[p.done:], p.done == 0
	add := func(i int, value []byte, ts hlc.Timestamp) error {
		if value != nil {
			s.page.Append(ks[i], value, ts)
		}
		return nil
	}
	if s.lock.Strength != kv.LockNone {
		n, err := s.pager.read(s.r, (*run).getEach, ks, s.lock, s.page)
		p.done, f.size = p.done+n, types.BatchSize
		return err
	}
	if first && nearby(ks) {
		if ok, err := s.r.scanNearby(ks, add); ok || err != nil {
			p.done, f.size = len(p.keys), types.BatchSize
			return err
		}
	}
	n, err := s.r.txn().ScanKeys(s.r.ctx, ks, s.partFilter(), pageBytesMax, s.page)
	if s.abandonPushdown(err) {
		return nil // the next page begins at the same key
	}
	if err != nil {
		return err
	}
	if p.done += n; first {
		f.resize(p, len(s.page.Buf))
	}
	return s.r.canceled()
}

// partFilter returns the pushdown for a part, or nil. A single part is too small to pay for encoding and decoding the program.
func (s *scanOp) partFilter() kv.RowFilter {
	if single := s.fetcher.taken <= 1 && len(s.fetcher.queue) == 0; single || !s.pushes {
		return nil
	}
	if f := s.filter(false); f != nil {
		return f
	}
	return nil
}

// queueParts adds parts to the queue, and starts their jobs. It adds at least one to an empty queue, unless the search has ended.
func (s *scanOp) queueParts() error {
	f := &s.fetcher
	for lenMax := s.queueLenMax(); len(f.queue) < lenMax && !f.ended; {
		p, err := s.nextPart()
		if p == nil || err != nil {
			return err
		}
		if len(f.queue) > 0 && !nearby(p.keys) { // the scan itself reads a part that it needs at once
			s.startPart(p)
		}
		f.queue = append(f.queue, p)
	}
	return nil
}

// queueLenMax returns the number of parts that the queue should have. Only the parts after the first get jobs.
func (s *scanOp) queueLenMax() int {
	if s.lock.Strength != kv.LockNone || s.aside != nil || !s.r.mayForkAnywhere() || !s.r.hasHelp() {
		return 1
	}
	n := min(1+s.fetcher.taken, 2*(s.r.c.Workers+1))
	if s.planned.Limit == 0 {
		return max(n, 2)
	}
	return n
}

// startPart queues the job of a part, if that is possible now.
func (s *scanOp) startPart(p *fetchPart) {
	filter := s.partFilter()
	if p.page == nil {
		p.page = emptyPage()
	}
	p.page.Reset()
	p.job = s.r.startKeysJob(p.keys, func(ctx context.Context, t txn.Reader) (err error) {
		p.done, err = t.ScanKeys(ctx, p.keys, filter, partBytes, p.page)
		return err
	})
}

// nextPart returns a part with the next keys of the finder, or nil if there are none.
func (s *scanOp) nextPart() (*fetchPart, error) {
	f, found := &s.fetcher, s.found
	p := &fetchPart{}
	if n := len(f.free); n > 0 {
		old := f.free[n-1]
		*p = fetchPart{keys: old.keys[:0], excerpts: old.excerpts[:0], mem: old.mem[:0], held: old.held, page: old.page}
		f.free = f.free[:n-1]
	}
	size := min(f.size, s.foundRows)
	for len(p.keys) < size && len(p.mem) < partBytes {
		if f.used == len(found.rows) {
			if err := found.next(s.foundRows); err != nil {
				return nil, err
			}
			if f.used, f.ended = 0, len(found.rows) == 0; f.ended {
				break
			}
		}
		if len(p.keys) == 0 {
			n := min(size, len(found.rows)-f.used)
			p.keys, p.mem = slices.Grow(p.keys, n), slices.Grow(p.mem, min(n*len(found.rows[f.used]), partBytes))
		}
		p.keys = append(p.keys, p.copy(found.rows[f.used]))
		if s.dec.wantsExcerpts {
			p.excerpts = append(p.excerpts, p.copy(found.excerpts[f.used]))
		}
		f.used++
	}
	s.growRounds()
	if len(p.keys) == 0 {
		recycle(p.page)
		return nil, nil
	}
	const sliceBytes = 24
	more := int64(cap(p.mem)+sliceBytes*(cap(p.keys)+cap(p.excerpts))) - p.held
	p.held += more
	return p, found.grow(more)
}

func (p *fetchPart) copy(b []byte) []byte {
	p.mem = append(p.mem, b...)
	return slices.Clip(p.mem[len(p.mem)-len(b):])
}

// excerpt returns the excerpt of a row of the part. The keys of successive calls must ascend.
func (p *fetchPart) excerpt(key []byte) []byte {
	for !bytes.Equal(p.keys[p.excerptAt], key) {
		p.excerptAt++
	}
	return p.excerpts[p.excerptAt]
}

// closeFetcher stops the jobs and discards their pages.
func (s *scanOp) closeFetcher() {
	f := &s.fetcher
	for _, p := range slices.Backward(f.queue) { // so that a helper does not go on to the next one
		s.r.dropJob(p.job)
	}
	if f.current != nil {
		recycle(f.current.page)
	}
	for _, p := range slices.Concat(f.queue, f.free) {
		recycle(p.page)
	}
	*f = rowFetcher{}
}
