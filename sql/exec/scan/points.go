package scan

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// pointSource reads single rows by their primary keys. Each page needs one round.
type pointSource struct {
	r    *State
	lock txn.Locking
	// Each of points is a single key. The first done of them have been read.
	points []span
	done   int
	keys   [][]byte
	pager  run.KeyPager
	page   run.PageBuffer
}

// allPoints reports whether every span is a single key of the primary index.
func allPoints(spans []span) bool {
	return !slices.ContainsFunc(spans, func(sp span) bool { return sp.end != nil })
}

func (p *pointSource) open(r *State, points []span, lock txn.Locking) {
	p.r, p.points, p.done, p.lock = r, points, 0, lock
}

func (p *pointSource) Next() (run.Page, error) {
	if p.done == len(p.points) {
		return run.Page{}, nil
	}
	p.keys = p.keys[:0]
	for _, sp := range p.points[p.done:min(len(p.points), p.done+types.BatchSize)] {
		p.keys = append(p.keys, sp.start)
	}
	page := p.page.Empty()
	get := (*run.State).GetEach
	if p.lock.Strength != kv.LockNone {
		get = p.lockEach
	}
	done, err := p.pager.Read(p.r.State, get, p.keys, p.lock, page)
	p.done += done
	return run.Page{Rows: page}, err
}

// lockEach is like run.State.GetEach, but follows a row that has moved to another one of the keys.
func (p *pointSource) lockEach(r *run.State, ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	return r.AtSnapshot().GetFollowing(r.Ctx, ks, lock, following(p.r, p.points), f)
}

// indexJoin reads the table rows of the entries of a secondary index. It looks up at most a batch of them at a time.
type indexJoin struct {
	r      *State
	n      *plan.PTableScan
	in     pageSource
	lock   txn.Locking
	counts *scanCounts

	// entries is the current page of in, or nil. pos is the position of its next entry.
	entries *kv.Rows
	pos     int
	// keys are the row keys of a batch of entries. They alias mem. pending is the end of keys that has not been looked up.
	keys, pending [][]byte
	mem           []byte
	pager         run.KeyPager
	page          run.PageBuffer
}

func (j *indexJoin) open(r *State, n *plan.PTableScan, in pageSource, lock txn.Locking, counts *scanCounts) {
	j.r, j.n, j.in, j.lock, j.counts = r, n, in, lock, counts
	j.entries, j.pending = nil, nil
}

func (j *indexJoin) Next() (run.Page, error) {
	if len(j.pending) == 0 && j.entries != nil {
		if err := j.listKeys(); err != nil {
			return run.Page{}, err
		}
	}
	if len(j.pending) == 0 {
		entries, err := j.in.Next()
		if entries.Rows == nil || err != nil {
			return run.Page{}, err
		}
		j.entries, j.pos = entries.Rows, 0
		return run.Page{Rows: j.page.Empty()}, nil
	}
	page := j.page.Empty()
	done, err := j.pager.Read(j.r.State, (*run.State).GetRows, j.pending, j.lock, page)
	j.pending = j.pending[done:]
	return run.Page{Rows: page}, err
}

// listKeys sets pending to the row keys of the next entries of the page. It leaves out the entries that an OFFSET skips.
func (j *indexJoin) listKeys() error {
	codec := run.CodecOf(j.n.Table)
	j.mem = j.mem[:0]
	ends := make([]int, 0, min(j.entries.Count, types.BatchSize))
	for len(ends) < types.BatchSize {
		key, value, _, next, ok := j.entries.Next(j.pos)
		if !ok {
			j.entries = nil
			break
		}
		j.pos = next
		if j.counts.skips() {
			continue
		}
		var err error
		if j.mem, err = codec.RowKeyOfEntry(j.mem, j.n.Index, key, value); err != nil {
			return err
		}
		ends = append(ends, len(j.mem))
	}
	j.keys = j.keys[:0]
	start := 0
	for _, end := range ends {
		j.keys, start = append(j.keys, j.mem[start:end:end]), end
	}
	if !j.n.Ordered {
		slices.SortFunc(j.keys, bytes.Compare) // neighbouring rows are read together
	}
	j.pending = j.keys
	return nil
}
