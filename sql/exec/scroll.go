package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/types"
)

// Materialize reads all remaining rows now, and later calls of Next return them. So the result no longer changes if the transaction
// takes a new snapshot, writes or ends.
//
// kept is the part of the last batch that the caller has not used yet, or nil. Next returns it again. If Materialize fails, later
// calls of Next return the same error.
func (c *Cursor) Materialize(kept *types.Batch) error {
	if l := lazyLocker(c.root); l != nil && c.err == nil && (!c.done || kept != nil) {
		return c.hold(l, kept)
	}
	return c.Detach(kept)
}

// Detach is like Materialize, but it also locks the remaining rows at once. The Cursor can then outlive its transaction.
func (c *Cursor) Detach(kept *types.Batch) error {
	if c.materialized || c.err != nil || c.done && kept == nil {
		return c.err
	}
	rest := run.NewPagedStore(&c.r.State, c.types())
	var err error
	if kept != nil {
		err = rest.Add(kept)
	}
	for err == nil {
		var b *types.Batch
		if b, err = c.Next(); b == nil {
			break
		}
		err = rest.Add(b)
	}
	if err != nil {
		rest.Reset()
		c.err = err
		return err
	}
	c.release()
	c.root, c.rows, c.materialized, c.held, c.done = nil, &run.StoreReader{Store: rest}, true, false, false
	return nil
}

// Locking reports whether Next may still lock rows after Materialize.
func (c *Cursor) Locking() bool { return c.held && !c.done }

// hold implements Materialize for a query that locks its rows as they are fetched. The rows are read now, but are still locked one by
// one later.
func (c *Cursor) hold(l *lockRowsOp, kept *types.Batch) error {
	if kept != nil && (c.rows == nil || kept != &c.rows.Batch) {
		rest := run.NewPagedStore(&c.r.State, c.types())
		if err := rest.Add(kept); err != nil {
			return err
		}
		c.rows = &run.StoreReader{Store: rest}
	}
	if c.held {
		return nil
	}
	c.held = true
	_, err := c.within(func() (*types.Batch, error) {
		if !c.opened {
			c.opened = true
			if err := c.begin(); err != nil {
				return nil, err
			}
		}
		return nil, l.hold()
	})
	return err
}

// Scroll gives access to the rows of a query by position. It reads only as many rows as needed.
type Scroll struct {
	cursor *Cursor
	rows   *run.RowStore
	done   bool
}

// NewScroll returns a Scroll of the remaining rows of an execution. It takes ownership of c. If c is nil, the Scroll is empty.
func NewScroll(c *Cursor) *Scroll {
	if c == nil {
		return &Scroll{rows: &run.RowStore{Mem: memory.NewPool(1).NewAccount()}, done: true} // it never has rows
	}
	return &Scroll{cursor: c, rows: run.NewPagedStore(&c.r.State, c.types())}
}

// Row returns row i, counted from 0. ok is false if there are not that many rows.
func (s *Scroll) Row(i int) (row types.Row, ok bool, err error) {
	for !s.done && s.rows.Len() <= i {
		s.cursor.Wants(int64(i-s.rows.Len()) + 1)
		if err := s.read(); err != nil {
			return nil, false, err
		}
	}
	if i >= s.rows.Len() {
		return nil, false, nil
	}
	defer run.RecoverAbort(&err)
	b, k := s.rows.At(i)
	return b.ReadRow(nil, k), true, nil
}

// Materialize reads all rows. The Scroll can then outlive its transaction, and Len is the total number of rows.
func (s *Scroll) Materialize() error {
	for !s.done {
		if err := s.read(); err != nil {
			return err
		}
	}
	return nil
}

// Materialized reports whether Hold has nothing left to read.
func (s *Scroll) Materialized() bool { return s.done || s.cursor.held }

// Hold makes the remaining rows independent of later statements of the transaction by reading them. If the query locks rows, each
// row is still locked only when it is fetched.
func (s *Scroll) Hold() error {
	if !s.done && s.cursor.err == nil {
		if l := lazyLocker(s.cursor.root); l != nil {
			return s.cursor.hold(l, nil)
		}
	}
	return s.Materialize()
}

// Len returns the number of rows read so far.
func (s *Scroll) Len() int { return s.rows.Len() }

func (s *Scroll) read() error {
	b, err := s.cursor.Next()
	if err != nil {
		return err
	}
	if b == nil {
		s.done = true
		s.cursor.Close()
		return nil
	}
	return s.rows.Add(b)
}

// Close releases memory and files.
func (s *Scroll) Close() {
	if !s.done {
		s.done = true
		s.cursor.Close()
	}
	s.rows.Reset()
}

// types returns the types of the result's columns.
func (c *Cursor) types() []*types.T {
	if c.returned != nil {
		return c.returned.types()
	}
	return c.r.Plan.Root.Phys().Types()
}
