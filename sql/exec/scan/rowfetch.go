package scan

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/search"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// rowFetcher reads the table rows that a finder has found. It divides their keys into parts, and each part becomes a page of the
// scan:
//
//	finder ── keys ──> part ─ part ─ part ──> page of the scan
//	                    └── tasks of the worker pool
//
// The tasks read the next parts while the scan returns the rows of the first. So round trips overlap with the other work. If there
// are several parts, they use the scan's pushdown, so that other nodes send only the rows and columns that the query needs.
//
// The parts start small and few, because the reader may need only some rows. If a part has no task, or if its task fails or stops
// early, readPart reads the remaining keys.
type rowFetcher struct {
	r     *State
	in    *search.FoundKeys
	push  *scanPushdown
	lock  txn.Locking
	pager run.KeyPager
	page  run.PageBuffer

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
	// done is the number of keys that have been read. While task runs, it owns done and page.
	task *run.Task
	done int
	page *kv.Rows
}

// fetchKeysMax is the maximum number of keys of a part that Txn.ScanKeys reads. Reading them takes about a millisecond.
const fetchKeysMax = types.BatchSize / 2

func (f *rowFetcher) Next() (run.Page, error) {
	if p := f.current; p != nil && p.done < len(p.keys) {
		return f.readPart(p)
	}
	if f.current != nil {
		f.free, f.current = append(f.free, f.current), nil
	}
	if err := f.queueParts(); len(f.queue) == 0 || err != nil {
		return run.Page{}, err
	}
	p := f.queue[0]
	f.queue, f.current = slices.Delete(f.queue, 0, 1), p
	f.in.Excerpts = search.ExcerptList{Keys: p.keys, Excerpts: p.excerpts}
	f.taken++
	if p.task == nil || !f.r.FinishTask(p.task) {
		p.done = 0
		return f.readPart(p)
	}
	f.page.Rows, p.page = p.page, f.page.Rows
	f.resize(p, len(f.page.Rows.Buf))
	return run.Page{Rows: f.page.Rows}, nil
}

// resize adapts the size of the next parts to the first page of p, so that their rows fit into one page.
func (f *rowFetcher) resize(p *fetchPart, pageBytes int) {
	if p.done < len(p.keys) {
		f.size = max(p.done/2, 1)
	} else if expectedBytes := pageBytes / len(p.keys) * f.size; expectedBytes < run.PartBytes/2 {
		f.size = min(2*f.size, fetchKeysMax)
	}
}

// readPart reads the next keys of a part without a task.
func (f *rowFetcher) readPart(p *fetchPart) (run.Page, error) {
	page, ks, first := run.Page{Rows: f.page.Empty()}, p.keys[p.done:], p.done == 0
	if f.lock.Strength != kv.LockNone {
		n, err := f.pager.Read(f.r.State, (*run.State).GetEach, ks, f.lock, page.Rows)
		p.done, f.size = p.done+n, types.BatchSize
		return page, err
	}
	if first && run.Nearby(ks) {
		ok, err := f.r.ScanNearby(ks, func(i int, value []byte, ts hlc.Timestamp) error {
			if value != nil {
				page.Append(ks[i], value, ts)
			}
			return nil
		})
		if ok || err != nil {
			p.done, f.size = len(p.keys), types.BatchSize
			return page, err
		}
	}
	n, err := f.r.AtSnapshot().ScanKeys(f.r.Ctx, ks, f.partFilter(), run.PageBytesMax, page.Rows)
	if err != nil {
		page.Reset()
		return page, f.push.abandon(err) // the next page begins at the same key
	}
	p.done += n
	if first {
		f.resize(p, len(page.Buf))
	}
	return page, nil
}

// partFilter returns the pushdown for a part, or nil. A single part is too small to pay for encoding and decoding the program.
func (f *rowFetcher) partFilter() kv.RowFilter {
	if single := f.taken <= 1 && len(f.queue) == 0; single || !f.push.enabled {
		return nil
	}
	return f.push.rowFilter(false)
}

// queueParts adds parts to the queue, and starts their tasks. It adds at least one to an empty queue, unless the search has ended.
func (f *rowFetcher) queueParts() error {
	for lenMax := f.queueLenMax(); len(f.queue) < lenMax && !f.ended; {
		p, err := f.nextPart()
		if p == nil || err != nil {
			return err
		}
		if len(f.queue) > 0 && !run.Nearby(p.keys) { // the scan itself reads a part that it needs at once
			f.startPart(p)
		}
		f.queue = append(f.queue, p)
	}
	return nil
}

// queueLenMax returns the number of parts that the queue should have. Only the parts after the first get tasks.
func (f *rowFetcher) queueLenMax() int {
	if f.lock.Strength != kv.LockNone || !f.r.MayForkAnywhere() || !f.r.MayGetWorker() {
		return 1
	}
	n := min(1+f.taken, 2*(f.r.Workers+1))
	if f.in.Node.Limit == 0 {
		return max(n, 2)
	}
	return n
}

// startPart queues the task of a part, if that is possible now.
func (f *rowFetcher) startPart(p *fetchPart) {
	filter := f.partFilter()
	if p.page == nil {
		p.page = run.EmptyPage()
	}
	p.page.Reset()
	p.task = f.r.StartKeysTask(p.keys, func(ctx context.Context, t txn.View) (err error) {
		p.done, err = t.ScanKeys(ctx, p.keys, filter, run.PartBytes, p.page)
		return err
	})
}

// nextPart returns a part with the next keys of the finder, or nil if there are none.
func (f *rowFetcher) nextPart() (*fetchPart, error) {
	found := f.in.Finder
	p := &fetchPart{}
	if n := len(f.free); n > 0 {
		old := f.free[n-1]
		*p = fetchPart{keys: old.keys[:0], excerpts: old.excerpts[:0], mem: old.mem[:0], held: old.held, page: old.page}
		f.free = f.free[:n-1]
	}
	size := min(f.size, f.in.RoundRows)
	for len(p.keys) < size && len(p.mem) < run.PartBytes {
		if f.used == len(found.Rows) {
			if err := found.Next(f.in.RoundRows); err != nil {
				return nil, err
			}
			f.used, f.ended = 0, len(found.Rows) == 0
			if f.ended {
				break
			}
		}
		if len(p.keys) == 0 {
			n := min(size, len(found.Rows)-f.used)
			p.keys, p.mem = slices.Grow(p.keys, n), slices.Grow(p.mem, min(n*len(found.Rows[f.used]), run.PartBytes))
		}
		p.keys = append(p.keys, p.copy(found.Rows[f.used]))
		if f.in.WantsExcerpts {
			p.excerpts = append(p.excerpts, p.copy(found.Excerpts[f.used]))
		}
		f.used++
	}
	f.in.GrowRounds()
	if len(p.keys) == 0 {
		run.RecyclePage(p.page)
		return nil, nil
	}
	const sliceBytes = 24
	more := int64(cap(p.mem)+sliceBytes*(cap(p.keys)+cap(p.excerpts))) - p.held
	p.held += more
	return p, found.Grow(more)
}

func (p *fetchPart) copy(b []byte) []byte {
	p.mem = append(p.mem, b...)
	return slices.Clip(p.mem[len(p.mem)-len(b):])
}

// close stops the tasks and discards their pages.
func (f *rowFetcher) close() {
	if f.in == nil {
		return
	}
	f.page.Release()
	for _, p := range slices.Backward(f.queue) { // so that a worker does not go on to the next one
		f.r.DropTask(p.task)
	}
	if f.current != nil {
		run.RecyclePage(f.current.page)
	}
	for _, p := range slices.Concat(f.queue, f.free) {
		run.RecyclePage(p.page)
	}
	*f = rowFetcher{}
}
