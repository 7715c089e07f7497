package backfill

import (
	"bytes"
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Copier writes pairs that are mostly sorted, outside of transactions. Nobody else may access their keys yet. Its caller can read
// the next pairs while others are being written. One goroutine at a time may use it.
type Copier struct {
	db    catalog.DB
	group *errgroup.Group
	ctx   context.Context // ends when a write has failed
	// ops are the operations of the next write. Small tables share one write. size is the number of bytes in ops and run.
	ops  []kv.Op
	size int
	// run has the pairs of the next operation. They are in one table, and their keys ascend to last.
	run  kv.Rows
	last keys.Key
}

// NewCopier returns a Copier. The caller must call Finish.
func NewCopier(ctx context.Context, db catalog.DB) *Copier {
	c := &Copier{db: db}
	c.group, c.ctx = errgroup.WithContext(ctx)
	c.group.SetLimit(writesInFlight)
	return c
}

// Put writes a pair. It copies key and value.
func (c *Copier) Put(key keys.Key, value []byte) error {
	table, _, _ := keys.DecodeTable(key)
	if before, _, _ := keys.DecodeTable(c.last); before != table || bytes.Compare(key, c.last) <= 0 {
		c.endRun()
	}
	c.size -= len(c.run.Buf)
	c.run.Append(key, value, 0)
	c.size += len(c.run.Buf)
	c.last = append(c.last[:0], key...)
	if c.size < writeBytes {
		return nil
	}
	c.write()
	return context.Cause(c.ctx)
}

func (c *Copier) endRun() {
	if c.run.Count > 0 {
		c.ops, c.run = append(c.ops, putRows(c.run.Buf)), kv.Rows{}
	}
}

// write starts to write the collected pairs.
func (c *Copier) write() {
	room := min(len(c.run.Buf), writeBytes)
	if c.endRun(); len(c.ops) == 0 {
		return
	}
	b := &kv.Batch{Ops: c.ops}
	c.ops, c.size, c.run.Buf = nil, 0, make([]byte, 0, room+room/8)
	c.group.Go(func() error { return c.db.Send(c.ctx, b) })
}

// Finish waits for all writes and returns the first error. failure is the caller's own error. If it is nil, Finish first writes
// the remaining pairs.
func (c *Copier) Finish(failure error) error {
	if failure == nil {
		c.write()
	}
	return cmp.Or(c.group.Wait(), failure)
}
