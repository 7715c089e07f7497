package exec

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

// A task looks up about partKeys keys, and stops at about partBytes of rows. The statement's goroutine reads the rest.
const (
	partKeys  = 128
	partBytes = 256 << 10
)

// lookupPart is a part of a list of keys in ascending order. It has the keys from..to-1.
type lookupPart struct {
	from, to int
	task     *task
	// The task has read the rows of the first done keys. If resume is set, it has also read those of the next key before resume.
	// Look-ups of prefixes set counts to the number of rows for each key.
	rows   *kv.Rows
	counts []int
	done   int
	resume []byte
}

// partReader reads a part in a task, on any goroutine. It may stop early.
type partReader func(ctx context.Context, t txn.View, p *lookupPart) error

// partsOf returns the number of tasks for the look-ups of ks. It is 1 if tasks are not worthwhile.
func (r *run) partsOf(ks [][]byte) int {
	n := len(ks) / partKeys
	if r.c.ForceParallel {
		n = max(n, min(len(ks), 3))
	}
	if n < 2 || !r.mayForkAnywhere() || !r.hasHelp() {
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

// startKeysTask is like startTask for the look-ups of ascending keys. Each key also stands for all keys that begin with it.
func (r *run) startKeysTask(ks [][]byte, work func(ctx context.Context, t txn.View) error) *task {
	return r.startTask(ks[0], keys.PrefixEnd(ks[len(ks)-1]), partBytes, work)
}

// inParts lets tasks read the parts of ks, which must ascend, and calls take for each part in order. take must read whatever the task
// has not read. If tasks are not worthwhile, take gets a single part of which nothing has been read.
func (r *run) inParts(ks [][]byte, read partReader, take func(p *lookupPart) error) error {
	n := r.partsOf(ks)
	if n < 2 || !r.mayFork(ks[0], keys.PrefixEnd(ks[len(ks)-1])) {
		return take(&lookupPart{to: len(ks)})
	}
	parts := make([]lookupPart, n)
	defer r.dropParts(parts)
	for i := range parts {
		p := &parts[i]
		p.from, p.to = i*len(ks)/n, (i+1)*len(ks)/n
		p.task = r.startKeysTask(ks[p.from:p.to], func(ctx context.Context, t txn.View) error {
			p.rows = partPages.Get().(*kv.Rows)
			return read(ctx, t, p)
		})
	}
	for i := range parts {
		p := &parts[i]
		if p.task == nil || !r.finishTask(p.task) {
			p = &lookupPart{from: p.from, to: p.to}
		}
		if err := take(p); err != nil {
			return err
		}
		if err := r.canceled(); err != nil {
			return err
		}
	}
	return nil
}

// dropParts stops the tasks of parts, and returns their buffers to the pool.
func (r *run) dropParts(parts []lookupPart) {
	for i := range slices.Backward(parts) { // so that a helper does not go on to the next one
		p := &parts[i]
		r.dropTask(p.task)
		if p.rows != nil {
			p.rows.Reset()
			partPages.Put(p.rows)
		}
	}
}

// scanKeysMin is the number of keys from which Txn.ScanKeys is faster than Txn.GetMany.
const scanKeysMin = 3

// getMany is like Txn.GetMany, but idle processors may help. A value is valid only during the call of f.
func (r *run) getMany(ks [][]byte, lock txn.Locking, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	if lock.Strength != kv.LockNone || len(ks) == 0 || len(ks) < scanKeysMin && !r.c.ForceParallel || !ascends(ks) {
		return r.txn().GetMany(r.ctx, ks, lock, f)
	}
	read := func(ctx context.Context, t txn.View, p *lookupPart) (err error) {
		p.done, err = t.ScanKeys(ctx, ks[p.from:p.to], nil, partBytes, p.rows)
		return err
	}
	page := emptyPage()
	defer recycle(page)
	return r.inParts(ks, read, func(p *lookupPart) error {
		for {
			err := p.eachValue(ks, f)
			if p.from+p.done == p.to || err != nil {
				return err
			}
			page.Reset()
			p = &lookupPart{from: p.from + p.done, to: p.to, rows: page}
			if p.done, err = r.txn().ScanKeys(r.ctx, ks[p.from:p.to], nil, pageBytesMax, page); err != nil {
				return err
			}
		}
	})
}

// eachValue calls f for the keys that have been read, as Txn.GetMany does.
func (p *lookupPart) eachValue(ks [][]byte, f func(i int, value []byte, ts hlc.Timestamp) error) error {
	pos := 0
	for i := p.from; i < p.from+p.done; i++ {
		key, value, ts, next, ok := p.rows.Next(pos)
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

// fullBatches gathers the small batches of an operator into full ones. A look-up join then needs fewer requests, and has enough keys
// to divide them. It is used only if all rows are read anyway.
type fullBatches struct {
	store *rowStore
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

func (g *fullBatches) reset() {
	if g.store != nil {
		g.store.recycle()
	}
	g.pending, g.err, g.ended = nil, nil, false
}

// next returns the next batch of rows from in. If in fails, next first returns the rows that it has gathered, and then the error.
func (g *fullBatches) next(in operator) (*types.Batch, error) {
	g.store.recycle()
	n := 0
	for g.store.held < gatheredBytesMax {
		if g.pending == nil && !g.ended {
			g.pending, g.err = in.Next()
			g.ended = g.pending == nil || g.err != nil
		}
		b := g.pending
		if g.ended || n+b.Len() > types.BatchSize {
			break
		}
		if !g.off && (n > 0 || b.Len() < types.BatchSize/2) {
			g.off = g.store.add(b) != nil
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
	g.out.Cols, g.out.N, g.out.Sel = g.store.chunk(0).Cols, n, nil
	return &g.out, nil
}
