package run

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// A task looks up about PartKeys keys, and stops at about PartBytes of rows. The statement's goroutine reads the rest.
const (
	PartKeys  = 128
	PartBytes = 256 << 10
)

// LookupPart is a part of a list of keys in ascending order. It has the keys From..To-1.
type LookupPart struct {
	From, To int
	task     *Task
	// The task has read the rows of the first Done keys. If Resume is set, it has also read those of the next key before Resume.
	// Look-ups of prefixes set Counts to the number of rows for each key.
	Rows   *kv.Rows
	Counts []int
	Done   int
	Resume []byte
}

// partReader reads a part in a task, on any goroutine. It may stop early.
type partReader func(ctx context.Context, t txn.View, p *LookupPart) error

// partsOf returns the number of tasks for the look-ups of ks. It is 1 if tasks are not worthwhile.
func (r *State) partsOf(ks [][]byte) int {
	n := len(ks) / PartKeys
	if r.ForceParallel {
		n = max(n, min(len(ks), 3))
	}
	if n < 2 || !r.MayForkAnywhere() || !r.MayGetWorker() {
		return 1
	}
	return n
}

// ascends reports whether each key is greater than the one before.
func ascends(ks [][]byte) bool {
	for i := 1; i < len(ks); i++ {
		if bytes.Compare(ks[i-1], ks[i]) >= 0 {
			return false
		}
	}
	return true
}

// StartKeysTask is like StartTask for the look-ups of ascending keys. Each key also stands for all keys that begin with it.
func (r *State) StartKeysTask(ks [][]byte, work func(ctx context.Context, t txn.View) error) *Task {
	return r.StartTask(ks[0], keys.PrefixEnd(ks[len(ks)-1]), PartBytes, work)
}

// InParts lets tasks read the parts of ks, which must ascend, and calls take for each part in order. take must read whatever the task
// has not read. If tasks are not worthwhile, take gets a single part of which nothing has been read.
func (r *State) InParts(ks [][]byte, read partReader, take func(p *LookupPart) error) error {
	n := r.partsOf(ks)
	if n < 2 || !r.MayFork(ks[0], keys.PrefixEnd(ks[len(ks)-1])) {
		return take(&LookupPart{To: len(ks)})
	}
	parts := make([]LookupPart, n)
	defer r.dropParts(parts)
	for i := range parts {
		p := &parts[i]
		p.From, p.To = i*len(ks)/n, (i+1)*len(ks)/n
		p.task = r.StartKeysTask(ks[p.From:p.To], func(ctx context.Context, t txn.View) error {
			p.Rows = partPages.Get().(*kv.Rows)
			return read(ctx, t, p)
		})
	}
	for i := range parts {
		p := &parts[i]
		if p.task == nil || !r.FinishTask(p.task) {
			p = &LookupPart{From: p.From, To: p.To}
		}
		if err := take(p); err != nil {
			return err
		}
		if err := r.Canceled(); err != nil {
			return err
		}
	}
	return nil
}

// dropParts stops the tasks of parts, and returns their buffers to the pool.
func (r *State) dropParts(parts []LookupPart) {
	for i := range slices.Backward(parts) { // so that a worker does not go on to the next one
		p := &parts[i]
		r.DropTask(p.task)
		if p.Rows != nil {
			p.Rows.Reset()
			partPages.Put(p.Rows)
		}
	}
}

// scanKeysMin is the number of keys from which Txn.ScanKeys is faster than Txn.GetMany.
const scanKeysMin = 3

// GetMany is like Txn.GetMany, but idle processors may help. A value is valid only during the call of f.
func (r *State) GetMany(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if lock.Strength != kv.LockNone || len(ks) == 0 || len(ks) < scanKeysMin && !r.ForceParallel || !ascends(ks) {
		return r.AtSnapshot().GetMany(r.Ctx, ks, lock, f)
	}
	read := func(ctx context.Context, t txn.View, p *LookupPart) (err error) {
		p.Done, err = t.ScanKeys(ctx, ks[p.From:p.To], nil, PartBytes, p.Rows)
		return err
	}
	page := EmptyPage()
	defer RecyclePage(page)
	return r.InParts(ks, read, func(p *LookupPart) error {
		for {
			err := p.eachValue(ks, f)
			if p.From+p.Done == p.To || err != nil {
				return err
			}
			page.Reset()
			p = &LookupPart{From: p.From + p.Done, To: p.To, Rows: page}
			if p.Done, err = r.AtSnapshot().ScanKeys(r.Ctx, ks[p.From:p.To], nil, PageBytesMax, page); err != nil {
				return err
			}
		}
	})
}

// eachValue calls f for the keys that have been read, as Txn.GetMany does.
func (p *LookupPart) eachValue(ks [][]byte, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	pos := 0
	for i := p.From; i < p.From+p.Done; i++ {
		key, value, ts, next, ok := p.Rows.Next(pos)
		if ok && bytes.Equal(key, ks[i]) {
			pos = next
		} else {
			value, ts = nil, 0
		}
		if err := f(i, value, ts); err != nil {
			return err
		}
	}
	return nil
}

// FullBatches gathers the small batches of an operator into full ones. A look-up join then needs fewer requests, and has enough keys
// to divide them. It is used only if all rows are read anyway.
type FullBatches struct {
	Store *RowStore
	// pending and err are the result of the input's last call, if next has not returned them yet. ended is set once the input has
	// ended or failed.
	pending *types.Batch
	err     error
	ended   bool
	// off is set if there was no memory for the store.
	off bool
	out types.Batch
}

// gatheredBytesMax is the size of the gathered rows at which a batch counts as full.
const gatheredBytesMax = 256 << 10

// Reset starts a new run of the input.
func (g *FullBatches) Reset() {
	if g.Store != nil {
		g.Store.Recycle()
	}
	g.pending, g.err, g.ended = nil, nil, false
}

// Next returns the next batch of rows from in. If in fails, next first returns the rows that it has gathered, and then the error.
func (g *FullBatches) Next(in Operator) (*types.Batch, error) {
	g.Store.Recycle()
	n := 0
	for g.Store.Held < gatheredBytesMax {
		if g.pending == nil && !g.ended {
			g.pending, g.err = in.Next()
			g.ended = g.pending == nil || g.err != nil
		}
		b := g.pending
		if g.ended || n+b.Len() > types.BatchSize {
			break
		}
		if !g.off && (n > 0 || b.Len() < types.BatchSize/2) {
			g.off = g.Store.Add(b) != nil
			if !g.off {
				g.pending, n = nil, n+b.Len()
				continue
			}
		}
		if n > 0 {
			break
		}
		g.pending = nil
		return b, nil
	}
	if n == 0 {
		return nil, g.err
	}
	g.out.Cols, g.out.N, g.out.Sel = g.Store.chunk(0).Cols, n, nil
	return &g.out, nil
}
