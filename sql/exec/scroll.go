package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/types"
)

// Scroll gives access to the rows of a query by position. It reads only as many rows as needed. An error may lose rows, so the
// caller must not read after one.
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

// Len returns the number of rows read so far.
func (s *Scroll) Len() int { return s.rows.Len() }

// Complete reports whether the query has ended. The rows then no longer depend on its transaction.
func (s *Scroll) Complete() bool { return s.done }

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
