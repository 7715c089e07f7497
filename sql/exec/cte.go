package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// cteState is the state of a WITH query in an execution. The query runs only as far as its readers need. Its rows are stored for
// all of them.
type cteState struct {
	r     *execution
	n     *plan.PCTE
	store *run.RowStore
	// op is the operator that is being read: the query itself or, if it is recursive, its non-recursive term and then its
	// recursive term.
	op      run.Operator
	started bool
	done    bool
	all     bool // a reader takes all rows
	// For a recursive query, work holds the rows from the previous round, and next those from the current round. seen holds the
	// distinct rows of UNION.
	work, next *run.RowStore
	seen       *run.HashTable
	rec        run.Operator
	hashes     []uint64
}

// cte returns the state of a WITH query.
func (r *execution) cte(n *plan.PCTE) *cteState {
	s := r.ctes[n]
	if s == nil {
		if r.ctes == nil {
			r.ctes = make(map[*plan.PCTE]*cteState)
		}
		s = &cteState{r: r, n: n}
		r.ctes[n] = s
	}
	return s
}

// modifyingCTEs runs the WITH queries that write, either those that have a reader or the others. The order matters if two of them
// change the same row, because the first change wins. As in PostgreSQL, those without a reader run after the main query, last to first.
func (r *execution) modifyingCTEs(read bool) error {
	for i, n := range r.Plan.CTEs {
		if !read {
			n = r.Plan.CTEs[len(r.Plan.CTEs)-1-i]
		}
		if n.Modifies && n.Read == read {
			if err := r.cte(n).fill(); err != nil {
				return err
			}
		}
	}
	return nil
}

// ChangedBeforeLock reports whether a locking clause must skip a row, because the statement or one of its functions has changed the row.
// As in PostgreSQL, the query can neither see the new version, nor lock the old one.
func (r *execution) ChangedBeforeLock(key []byte, lock *plan.RowLock) (bool, error) {
	if part := r.writes.PartWithRow(key); part != nil {
		return r.Plan.WritesBeforeLock(part, lock), nil
	}
	return r.ChangedSinceMark(key)
}

// fill runs the query to its end.
func (s *cteState) fill() error {
	s.all = true
	for {
		more, err := s.advance()
		if !more || err != nil {
			return err
		}
	}
}

// advance runs the query until its store has another batch. It returns false if the query has ended. A reader may stop early, so
// even an infinite recursive query works with a LIMIT.
func (s *cteState) advance() (bool, error) {
	if s.done {
		return false, nil
	}
	if !s.n.Correlated {
		// This WITH query uses no outer rows. ec.Outer has the outer rows of the reader that called advance, so hide them.
		ec := s.r.Eval
		outer := ec.Outer
		ec.Outer = nil
		defer func() { ec.Outer = outer }()
	}
	if !s.started {
		if err := s.start(); err != nil {
			return false, err
		}
	}
	if s.all {
		s.op.Want(run.AllRows)
	}
	for {
		if err := s.r.Canceled(); err != nil {
			return false, err
		}
		b, err := s.op.Next()
		if err != nil {
			return false, err
		}
		if b != nil {
			kept, err := s.keep(b)
			if err != nil {
				return false, err
			}
			if kept {
				return true, nil
			}
			continue
		}
		if more, err := s.nextRound(); !more || err != nil {
			s.done = true
			return false, err
		}
	}
}

func (s *cteState) start() error {
	s.started = true
	s.store = run.NewPagedStore(&s.r.State, s.n.Types)
	if s.n.Rec != nil {
		s.next = run.NewPagedStore(&s.r.State, s.n.Types)
		if len(s.n.Keys) > 0 {
			s.seen = run.NewKeyTable(run.NewPagedStore(&s.r.State, run.AppendTypes(nil, s.n.Keys)))
		} else if !s.n.UnionAll {
			s.seen = run.NewKeyTable(run.NewPagedStore(&s.r.State, s.n.Types))
		}
	}
	var err error
	if s.op, err = s.r.build(s.n.Plan); err != nil {
		return err
	}
	if err := s.op.Open(); err != nil {
		return err
	}
	if d, ok := s.op.(write.Operator); ok {
		s.r.writes.Part = s.n.Plan
		return d.Execute()
	}
	return nil
}

// keep adds a batch to the rows of the query. For a recursive query it also adds the batch to the next round. It returns false if
// UNION has seen all of the rows before.
func (s *cteState) keep(b *types.Batch) (bool, error) {
	if s.seen != nil {
		keys := b.Cols
		if len(s.n.Keys) > 0 {
			keys = make([]*types.Vec, len(s.n.Keys))
			owned, err := run.EvalAll(s.r.Eval, s.n.Keys, b, keys)
			if err != nil {
				return false, err
			}
			defer run.ReturnAll(s.r.Eval, keys, owned)
		}
		s.hashes = run.HashVecs(keys, b, s.hashes)
		sel, err := s.seen.AddNew(s.hashes, keys, b)
		if len(sel) == 0 || err != nil {
			return false, err
		}
		b = &types.Batch{Cols: b.Cols, N: b.N, Sel: sel}
	}
	if err := s.store.Add(b); err != nil {
		return false, err
	}
	if s.next != nil {
		return true, s.next.Add(b)
	}
	return true, nil
}

// nextRound starts the recursive term over the rows of the previous round. It returns false if there were none.
func (s *cteState) nextRound() (bool, error) {
	if s.next == nil || s.next.Len() == 0 {
		return false, nil
	}
	if s.rec == nil {
		rec, err := s.r.build(s.n.Rec)
		if err != nil {
			return false, err
		}
		s.rec = rec
		s.op.Close()
		s.op = rec
	}
	s.work.Reset()
	s.work, s.next = s.next, run.NewPagedStore(&s.r.State, s.n.Types)
	for _, inner := range s.r.ctes {
		if slices.Contains(inner.n.WorkTables, s.n) {
			inner.restart()
		}
	}
	return true, s.rec.Open()
}

// restart forgets the result, so that the query runs again for the next reader.
func (s *cteState) restart() {
	s.close()
	*s = cteState{r: s.r, n: s.n}
}

func (s *cteState) close() {
	if s.op != nil {
		s.op.Close()
	}
	s.store.Reset()
	s.work.Reset()
	s.next.Reset()
	s.seen.Release()
}

// cteScanOp reads the rows of a WITH query.
type cteScanOp struct {
	run.NoHints
	s    *cteState
	next int // number of the next row
	b    types.Batch
}

func (c *cteScanOp) Open() error {
	c.next = 0
	if c.s.n.Correlated && c.s.started {
		c.s.restart()
	}
	return nil
}

func (c *cteScanOp) Close() {}

func (c *cteScanOp) Want(d run.Demand) { c.s.all = c.s.all || d.All }

func (c *cteScanOp) Next() (*types.Batch, error) {
	for c.s.store == nil || c.next >= c.s.store.Len() {
		more, err := c.s.advance()
		if !more || err != nil {
			return nil, err
		}
	}
	// The last chunk of the store may still grow, so only the rows that exist now are returned.
	chunk, first := c.s.store.At(c.next)
	c.b.Cols, c.b.N, c.b.Sel = chunk.Cols, chunk.N, nil
	run.SliceBatch(&c.b, first, chunk.N)
	c.next += chunk.N - first
	return &c.b, nil
}

// workTableOp reads the rows from the previous round of a recursive query.
type workTableOp struct {
	run.Eager
	s      *cteState
	reader run.StoreReader
}

func (w *workTableOp) Open() error {
	w.reader = run.StoreReader{Store: w.s.work}
	return nil
}

func (w *workTableOp) Close() {}

func (w *workTableOp) Next() (*types.Batch, error) { return w.reader.Next(), nil }
